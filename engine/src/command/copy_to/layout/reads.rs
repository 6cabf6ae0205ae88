//! The header and the encoder of a file of alignments.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use genomdb_formats::{
    AlignmentEncoder, AlignmentHeader, RecordFormat, Renames, RowLayout, with_read_groups,
};

use super::{Encoder, Options, Origin, Records, Seen, refused};
use crate::QueryError;

/// A source of reads: a file of a table, or a value of the column `source` of a copied table.
struct Source<'a> {
    name: Option<&'a str>,
    file: Option<&'a Origin>,
}

impl Records {
    /// Returns the header and the encoder of the file for a `value` of the column that divides the rows.
    pub(super) fn of_reads(
        &self,
        (files, seen): (&[&Origin], &Seen),
        (options, value): (&Options, Option<&str>),
        rows: RowLayout,
    ) -> Result<(Vec<u8>, Encoder), QueryError> {
        let (text, renames) = self.merged_header((files, seen), (options, value))?;
        Ok((text, Encoder::Alignments(AlignmentEncoder::new(rows, renames))))
    }

    /// Returns the new IDs of each source's read groups, if these divide the rows.
    pub(in super::super) fn renamed_groups(
        &self,
        seen: &Seen,
        options: &Options,
    ) -> Result<HashMap<String, Renames>, QueryError> {
        if self.format != RecordFormat::Alignments || options.partition.as_deref() != Some("read_group") {
            return Ok(HashMap::new());
        }
        Ok(self.merged_header((&Vec::from_iter(&self.origins.files), seen), (options, None))?.1)
    }

    fn merged_header(
        &self,
        (files, seen): (&[&Origin], &Seen),
        (options, value): (&Options, Option<&str>),
    ) -> Result<(Vec<u8>, HashMap<String, Renames>), QueryError> {
        let of_rows = seen.read_groups.iter().map(|(source, ..)| source.as_deref());
        let is_own =
            |source: &Option<&str>| options.partition.as_deref() != Some("source") || *source == value;
        let of_rows: BTreeSet<_> = of_rows.filter(is_own).collect();
        let sources: Vec<_> = match files {
            [] => of_rows.into_iter().map(|name| Source { name, file: None }).collect(),
            _ => {
                files.iter().map(|file| Source { name: Some(&file.summary.name), file: Some(file) }).collect()
            }
        };
        let headers =
            sources.iter().map(|source| self.header_of(source, seen)).collect::<Result<Vec<_>, _>>()?;
        let mut keys = [("sample", "SM:"), ("read_group", "ID:")].into_iter();
        let key = keys.find(|(column, _)| options.partition.as_deref() == Some(column));
        let header = AlignmentHeader {
            sources: &headers,
            contigs: &self.origins.contigs,
            is_sorted: self.is_sorted,
            has_program: options.has_program,
            group: key.map(|(_, key)| (key, value.unwrap_or_default())),
        };
        let (text, renames) = header.merge();
        let names: BTreeSet<&str> = sources.iter().filter_map(|source| source.name).collect();
        let are_known = names.len() == sources.len()
            && (seen.rows == 0 || names.iter().any(|name| seen.sources.has(name)));
        if let Some(id) =
            renames.iter().flat_map(|renames| renames.read_groups.keys()).next().filter(|_| !are_known)
        {
            let message = format!(
                "several files have a read group `{id}`, and the rows do not tell which one they are from"
            );
            return Err(QueryError::invalid(message)
                .with_hint("select `source`, and give the sources different names"));
        }
        let renames =
            sources.iter().map(|source| source.name.unwrap_or_default().to_owned()).zip(renames).collect();
        Ok((text, renames))
    }

    /// Returns the header of a source, with the read groups and samples of the rows if a query has changed these.
    fn header_of(&self, Source { name, file }: &Source<'_>, seen: &Seen) -> Result<Vec<u8>, QueryError> {
        let header = file.map_or(&[][..], |file| &file.header);
        let [has_samples, has_groups] =
            ["sample", "read_group"].map(|name| self.plan.schema().index_of(name).is_ok());
        if self.plan.changes("sample") && !has_groups {
            return Err(refused(
                "a header gives the sample by read group, and the rows have no `read_group`",
            ));
        }
        if !self.hides_others && !self.plan.changes("read_group") && !self.plan.changes("sample") {
            return Ok(header.to_vec());
        }
        // Rows that name no file of the tables may be from any.
        let is_known = |source| self.origins.files.iter().any(|file| Some(&*file.summary.name) == source);
        let is_own = |source| source == *name || (file.is_some() && !is_known(source));
        let mut groups = BTreeMap::new();
        for (_, id, sample) in seen.read_groups.iter().filter(|(source, ..)| is_own(source.as_deref())) {
            let loaded = file.and_then(|file| file.summary.read_groups.iter().find(|group| group.id == *id));
            let sample = if has_samples {
                sample.as_deref()
            } else {
                loaded.and_then(|group| group.sample.as_deref())
            };
            if [Some(id.as_str()), sample].into_iter().flatten().any(|text| text.contains(char::is_control)) {
                return Err(refused(format!(
                    "read group `{}` or its sample has a control character",
                    id.escape_debug()
                )));
            }
            if groups.insert(id.as_str(), sample).is_some_and(|other| other != sample) {
                return Err(refused(format!("the rows give read group `{id}` several samples")));
            }
        }
        Ok(with_read_groups(header, &groups))
    }

    /// Returns a sample that the query gives only to reads without a read group, so that no header line can name it.
    pub(in super::super) fn sample_without_group<'a>(&self, seen: &'a Seen) -> Option<&'a String> {
        let has_group =
            |name: &String| seen.read_groups.iter().any(|(.., sample)| sample.as_ref() == Some(name));
        seen.samples_of_reads
            .in_order
            .iter()
            .filter(|_| self.plan.changes("sample"))
            .find(|name| !has_group(name))
    }
}
