//! `ERASE SAMPLE`: afterwards, the person's names and private allele are only in places that the report names (ERASE-1).

use std::{collections::BTreeSet, fs};

use genomdb_layout::access::{AuditEntry, SampleSet};
use zstd::zstd_safe::find_frame_compressed_size;

use crate::model::{
    Outcome,
    state::{Kind, Row, State, Table},
    step::{Step, pick},
    world::{Setting, World},
};

const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// Returns bytes as text, with the content of each compressed frame in its place: the literals of a frame may spell the
/// allele of somebody else.
fn decoded(mut bytes: &[u8]) -> String {
    let mut plain = Vec::new();
    while let Some((first, mut rest)) = bytes.split_first() {
        let length = bytes.starts_with(&ZSTD_MAGIC).then(|| find_frame_compressed_size(bytes).ok()).flatten();
        if let Some((frame, after)) = length.map(|length| bytes.split_at(length))
            && let Ok(content) = zstd::decode_all(frame)
        {
            plain.extend(decoded(&content).bytes());
            rest = after;
        } else {
            plain.push(*first);
        }
        bytes = rest;
    }
    String::from_utf8_lossy(&plain).into_owned()
}

impl Table {
    /// Erases a person. A copy knows only the name that the person had when it was made.
    pub(crate) fn erase(&mut self, erased: &Row) {
        let is_copy = self.is_copy;
        self.retain(|row| row.sample != erased.sample && (is_copy || row.person != erased.person));
    }
}

impl State {
    /// Applies the erasures that the newest backup has to an earlier one.
    pub(crate) fn erase_as(&mut self, newest: &Self) {
        for row in newest.erased.iter().filter(|row| !self.erased.contains(row)).cloned().collect::<Vec<_>>()
        {
            self.tables.values_mut().for_each(|table| table.erase(&row));
            self.erased.push(row);
        }
    }
}

impl World {
    /// Returns the places whose decoded values have a trace of a person.
    fn places_with(&self, row: &Row) -> Outcome<BTreeSet<(String, String)>> {
        let mut values = Vec::new();
        for (key, value) in self.database.stored()? {
            let is_audit =
                [AuditEntry::prefix(), SampleSet::prefix()].iter().any(|prefix| key.starts_with(prefix));
            let place = if is_audit { "audit log".to_owned() } else { format!("key {}", key.escape_ascii()) };
            values.push((place, decoded(&[key, value].concat())));
        }
        for archive in self.archives.iter().filter(|_| self.setting != Setting::S3 && !self.has_orphans) {
            for (name, _) in archive.own_files()? {
                values.push((name.clone(), decoded(&fs::read(name)?)));
            }
        }
        let traces = row.traces();
        let found = values.iter().flat_map(|(place, text)| {
            traces.iter().filter(|trace| text.contains(*trace)).map(|trace| (place.clone(), trace.clone()))
        });
        Ok(found.collect())
    }

    pub(crate) fn erase(&mut self, step: Step) -> Outcome {
        let has_samples = |table: &Table| {
            [Kind::Variants, Kind::Alignments].contains(&table.kind)
                && !table.is_copy
                && table.rows().count() > 0
        };
        let Some(name) = self.table_where(step, has_samples) else { return Ok(()) };
        let table = self.state.tables.get(&name).unwrap();
        let row = pick(table.rows(), step.value).unwrap().clone();
        // The search must find what is there.
        let (before, has_allele) =
            (self.places_with(&row)?, table.rows().any(|own| own.person == row.person && own.is_private));
        let finds = |text: &str| before.iter().any(|(_, trace)| trace == text);
        let was_archived = self.log.iter().any(|line| line.starts_with("ARCHIVE"));
        if !finds(&row.sample) || has_allele && !was_archived && !finds(&row.private_allele()) {
            return Err(format!("of {row:?}, the search finds only {before:?}").into());
        }
        let statement = format!("ERASE SAMPLE '{}'", row.sample);
        let planned = self.database.run(&format!("{statement} DRY RUN"))?;
        if step.form.is_multiple_of(3) {
            self.database.check(&self.state)?;
        }
        self.log.push(statement.clone());
        let report = self.database.run(&statement)?;
        let has = |lines: &[String], start: &str| lines.iter().any(|line| line.starts_with(start));
        if !has(&planned, &format!("to erase,table,{name},"))
            || !has(&report, &format!("erased,table,{name},"))
        {
            return Err(format!("the reports are {planned:?} and {report:?}").into());
        }
        self.dropped.clear();
        self.state.tables.values_mut().for_each(|table| table.erase(&row));
        self.state.erased.push(row.clone());

        let holds = |table: &Table| table.rows().any(|own| own.person == row.person);
        let copies =
            self.state.tables.iter().filter(|(_, table)| holds(table)).map(|(name, _)| format!(",{name},"));
        let snapshots = self.state.snapshots.iter().filter(|(_, tables)| tables.values().any(holds));
        let holders = Vec::from_iter(copies.chain(snapshots.map(|(name, _)| format!("snapshot,{name},"))));
        let is_named =
            |place: &str| report.iter().any(|line| line.starts_with("may remain") && line.contains(place));
        let mut places = Vec::from_iter(self.places_with(&row)?.into_iter().map(|(place, _)| place));
        // The data of a snapshot or a copy has no key that tells it from the rest.
        places.retain(|place| place == "audit log" || holders.is_empty() && self.state.snapshots.is_empty());
        places.extend(
            self.backups.iter().any(|backups| !backups.retained.is_empty()).then(|| "backups".to_owned()),
        );
        places.extend(self.state.has_publication.then(|| "publication".to_owned()));
        match holders.iter().chain(&places).find(|place| !is_named(place)) {
            Some(place) => Err(format!("{place} has {row:?}, but the report is {report:?}").into()),
            None => Ok(()),
        }
    }
}
