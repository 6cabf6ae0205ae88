//! `ERASE SAMPLE`: afterwards, the person's names and private allele are only in places that a message names (ERASE-1,
//! ERASE-2).

use std::{collections::BTreeSet, fs};

use genomdb_layout::access::{AuditEntry, SampleSet};
use zstd::zstd_safe::find_frame_compressed_size;

use crate::model::{
    Outcome,
    state::{State, Table},
    step::{Step, pick},
    world::{Setting, World},
};

const AUDIT_LOG: &str = "audit log";
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// Returns bytes as text, with the content of each compressed frame in its place: the literals of a frame may spell the
/// allele of somebody else.
pub(crate) fn decoded(mut bytes: &[u8]) -> String {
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

pub(crate) fn expect_warning(warnings: &[String], text: &str) -> Outcome {
    match warnings.iter().any(|warning| warning.contains(text)) {
        true => Ok(()),
        false => Err(format!("none of the warnings {warnings:?} says: {text}").into()),
    }
}

/// Whether a report names a place among those that may still hold a person.
pub(crate) fn names(report: &[String], place: &str) -> bool {
    report.iter().any(|line| line.starts_with(&format!("may remain,{place},")))
}

impl State {
    /// Erases some people; returns whether a table had one.
    pub(crate) fn erase(&mut self, people: &BTreeSet<usize>) -> bool {
        let had_one = self.tables.values().flat_map(Table::rows).any(|row| people.contains(&row.person));
        self.tables.values_mut().for_each(|table| table.retain(|row| !people.contains(&row.person)));
        self.erased.extend(people);
        had_one
    }
}

impl World {
    /// Returns the places whose decoded values have one of some traces, each with that trace.
    fn places_with(&self, traces: &[String]) -> Outcome<BTreeSet<(String, String)>> {
        let mut values = Vec::new();
        for (key, value) in self.database.stored()? {
            let is_audit =
                [AuditEntry::prefix(), SampleSet::prefix()].iter().any(|prefix| key.starts_with(prefix));
            let place = if is_audit { AUDIT_LOG.to_owned() } else { format!("key {}", key.escape_ascii()) };
            values.push((place, decoded(&[key, value].concat())));
        }
        for archive in self.archives.iter().filter(|_| self.setting != Setting::S3 && !self.has_orphans) {
            for (name, _) in archive.own_files()? {
                values.push((name.clone(), decoded(&fs::read(name)?)));
            }
        }
        let found = values.iter().flat_map(|(place, text)| {
            traces.iter().filter(|trace| text.contains(*trace)).map(|trace| (place.clone(), trace.clone()))
        });
        Ok(found.collect())
    }

    /// Checks that no erased person has come back to a stored value or an archive.
    pub(crate) fn check_erased(&mut self) -> Outcome {
        // The data of a snapshot has no key that tells it from the rest.
        self.may_keep_erased |= !self.state.snapshots.is_empty();
        let traces = Vec::from_iter(self.state.erased.iter().flat_map(|person| self.traces(*person)));
        if traces.is_empty() || self.may_keep_erased {
            return Ok(());
        }
        match self.places_with(&traces)?.into_iter().find(|(place, _)| place != AUDIT_LOG) {
            Some((place, trace)) => Err(format!("{place} has {trace}, of a person who was erased").into()),
            None => Ok(()),
        }
    }

    /// Applies the erasures of the newest backup, which a restore or a takeover must have reported.
    pub(crate) fn erase_again(&mut self, newest: &State, warnings: &[String]) -> Outcome {
        if !newest.erased.is_subset(&self.state.erased) {
            self.dropped.clear();
        }
        if self.state.erase(&newest.erased) { expect_warning(warnings, "were erased again") } else { Ok(()) }
    }

    pub(crate) fn erase(&mut self, step: Step) -> Outcome {
        let Some(name) = self.table_where(step, Table::has_samples) else { return Ok(()) };
        let table = self.state.tables.get(&name).unwrap();
        let row = pick(table.rows(), step.value).unwrap().clone();
        let Some(statement) = self.erasure_of(row.person, step) else { return Ok(()) };
        // The search must find what is there.
        let before = self.places_with(&[row.sample.clone(), row.private_allele()])?;
        let has_allele = table.rows().any(|own| own.person == row.person && own.is_private);
        let finds = |text: &str| before.iter().any(|(_, trace)| trace == text);
        let was_archived = self.log.iter().any(|line| line.starts_with("ARCHIVE"));
        if !finds(&row.sample) || has_allele && !was_archived && !finds(&row.private_allele()) {
            return Err(format!("of {row:?}, the search finds only {before:?}").into());
        }
        let planned = self.database.run(&format!("{statement} DRY RUN"))?;
        if step.form.is_multiple_of(3) {
            self.database.check(&self.state)?;
        }
        let report = self.reply(statement)?.rows;
        let has = |lines: &[String], start: &str| lines.iter().any(|line| line.starts_with(start));
        if !has(&planned, &format!("to erase,table,{name},"))
            || !has(&report, &format!("erased,table,{name},"))
        {
            return Err(format!("the reports are {planned:?} and {report:?}").into());
        }
        self.dropped.clear();
        self.state.erase(&[row.person].into());
        self.may_keep_erased = self.has_transaction && names(&report, "dropped data");
        match self.places_outside(row.person)?.iter().find(|place| !names(&report, place)) {
            Some(place) => Err(format!("{place} has {row:?}, but the report is {report:?}").into()),
            None => self.check_erased().and_then(|()| self.check_blob_files(row.person)),
        }
    }

    /// Checks that no blob file has the bytes of a person who has just been erased.
    fn check_blob_files(&self, person: usize) -> Outcome {
        if self.setting != Setting::Plain || self.may_keep_erased {
            return Ok(());
        }
        for path in genomdb_test_support::blob_files(&self.directory)? {
            let text = decoded(&fs::read(&path)?);
            if let Some(trace) = self.traces(person).iter().find(|trace| text.contains(*trace)) {
                return Err(format!("{} has {trace}, of a person who was erased", path.display()).into());
            }
        }
        Ok(())
    }

    /// Returns the places that an erasure leaves to the user, as its report must name them.
    fn places_outside(&self, person: usize) -> Outcome<Vec<String>> {
        let snapshots = self.state.snapshots.iter();
        let holding = snapshots.filter(|(_, tables)| tables.values().any(|table| table.holds(person)));
        let others = [
            (AUDIT_LOG, self.places_with(&self.traces(person))?.iter().any(|(place, _)| place == AUDIT_LOG)),
            ("backups", self.backups.iter().any(|backups| !backups.retained.is_empty())),
            ("publication", self.state.has_publication),
            ("attached dataset", self.is_attached),
        ];
        let others = others.into_iter().filter(|(_, exists)| *exists).map(|(place, _)| place.to_owned());
        Ok(holding.map(|(name, _)| format!("snapshot,{name}")).chain(others).collect())
    }
}
