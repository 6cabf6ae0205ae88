//! The header and the samples of a file of variants. Every export of a query gets them here, whatever its rows come from.

use std::{collections::HashMap, sync::Arc};

use arrow::datatypes::Schema;
use genomdb_formats::{
    RowLayout, VariantEncoder, VariantHeader, variant_fields, with_allele_numbers, with_definitions,
};
use genomdb_genome::{
    Contig,
    notes::Note,
    schema::ROW_LENGTH,
    variant::{FieldRule, Number, Section, Shape, ValueKind, VariantField, declared_numbers},
};
use genomdb_planner::ColumnMetadata;

use super::{
    super::{
        origins::Origin,
        refused,
        seen::{Distinct, Seen},
    },
    Encoder, Records,
};
use crate::QueryError;

/// The treatment of AC and AN.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum AlleleCounts {
    Kept,
    /// AC and AN count the calls that are written.
    Recounted,
    /// AC and AN keep their old values in a copy, whose header gets a note that makes its exports recount them.
    Noted,
}

impl Records {
    /// Returns the samples of a file of variants.
    pub(super) fn samples(&self, files: &[&Origin], seen: &Seen, value: Option<&str>) -> Vec<String> {
        let mut samples = Distinct::default();
        if self.plan.unchanged.contains("genotypes") {
            samples.add(files.iter().flat_map(|file| &file.summary.samples).map(String::as_str));
        } else if let Some(own) =
            seen.samples_by_source.as_ref().zip(value).and_then(|(all, source)| all.get(source))
        {
            samples.add(own.in_order.iter().map(String::as_str));
        } else if seen.rows == 0 && !self.is_copy_of_view() {
            let known = self.plan.metadata("genotypes").and_then(ColumnMetadata::samples);
            samples.add(known.into_iter().flatten().flatten().map(String::as_str));
        } else {
            // A sample of the tables belongs to the files of its own sources.
            let has = |file: &Origin, name: &String| file.summary.samples.contains(name);
            let is_foreign = |name: &String| {
                files.len() < self.origins.files.len()
                    && !files.iter().any(|file| has(file, name))
                    && self.origins.files.iter().any(|file| has(file, name))
            };
            let mut names: Vec<_> = seen.samples.in_order.iter().filter(|name| !is_foreign(name)).collect();
            // Which source's rows come first must not decide on the order of the columns.
            if self.plan.is_of_calls {
                let places: HashMap<_, _> =
                    files.iter().flat_map(|file| &file.summary.samples).zip(0..).collect();
                names.sort_by_key(|name| places.get(name));
            } else if files.len() > 1 {
                names.sort_by_cached_key(|name| files.iter().position(|file| has(file, name)));
            }
            samples.add(names.into_iter().map(String::as_str));
        }
        samples.in_order
    }

    /// Returns the header and the encoder of a file with these `samples`, in which these `contigs` need a line.
    pub(super) fn of_variants(
        &self,
        (files, contigs, samples): (&[&Origin], &[Contig], &[String]),
        seen: &Seen,
        (schema, rows): (&Schema, RowLayout),
    ) -> Result<(Vec<u8>, Encoder), QueryError> {
        if let Some(name) = samples.iter().find(|name| name.is_empty() || name.contains(['\t', '\n', '\r'])) {
            return Err(refused(format!("`{}` is not a valid name of a sample", name.escape_debug())));
        }
        let mut of_columns = Distinct::default();
        for metadata in ["info", "genotypes"].into_iter().filter_map(|name| self.changed_metadata(name)) {
            of_columns.add(metadata.header_lines()?.iter().map(String::as_str));
        }
        let of_columns = of_columns.in_order;
        let sources: Vec<_> = match files {
            // A plain table keeps these lines of the header that it was copied from.
            [] => of_columns.iter().map(String::as_bytes).chain([&b""[..]; 2]).collect(),
            files => files.iter().map(|file| file.header.as_slice()).collect(),
        };
        let defined = Vec::from_iter(sources.iter().flat_map(|header| declared_numbers(header)));
        let needs_end = seen.filled.contains(ROW_LENGTH)
            || schema.index_of(ROW_LENGTH).is_ok()
                && defined.iter().any(|(_, id, _)| matches!(*id, "SVLEN" | "LEN"));
        let is_new = |line: &&String| {
            let is_defined =
                |(section, id, _)| defined.iter().any(|known| (known.0, known.1) == (section, id));
            declared_numbers(line.as_bytes()).any(|field| !is_defined(field))
        };
        let definitions =
            self.origins.undefined.iter().chain(&of_columns).filter(is_new).chain(&self.definitions);
        let filters = seen.filters.in_order.iter().filter(|name| !matches!(name.as_str(), "" | "."));
        let header = VariantHeader {
            sources: &sources,
            contigs,
            filters: &filters.cloned().collect(),
            definitions: &Vec::from_iter(definitions.cloned()),
            fields: &self.fields((schema, &rows), needs_end)?,
            samples,
        };
        let text = self.with_note(&header.merge());
        let header = if self.plan.joins_records() { with_allele_numbers(&text, header.fields) } else { text };
        let sources = files.iter().map(|file| (&*file.summary.name, &*file.summary.samples));
        let encoder = VariantEncoder::new(rows, (&header, samples), sources);
        let encoder =
            if self.allele_counts == AlleleCounts::Recounted { encoder.recounting() } else { encoder };
        Ok((header, Encoder::Variants(encoder)))
    }

    fn changed_metadata(&self, name: &str) -> Option<&ColumnMetadata> {
        self.plan.metadata(name).filter(|_| self.plan.changes(name))
    }

    /// Returns the fields whose values the query computes, each with its `Number` if that depends on the alleles.
    fn fields(
        &self,
        (schema, rows): (&Schema, &RowLayout),
        needs_end: bool,
    ) -> Result<Vec<(VariantField, Option<char>)>, QueryError> {
        let [info, format] = ["info", "genotypes"]
            .map(|name| self.changed_metadata(name).map(ColumnMetadata::numbers).transpose());
        let (info, format) = (info?, format?);
        // Packed genotypes do not tell the fields of their calls.
        let map = self.plan.schema().fields().find("genotypes").map(|(_, map)| map);
        let unpacked = schema
            .fields()
            .iter()
            .map(|own| Arc::clone(map.filter(|_| own.name() == "genotypes").unwrap_or(own)));
        let fields = variant_fields(&Schema::new(Vec::from_iter(unpacked)), rows).into_iter().map(|field| {
            let VariantField { section, id, .. } = &field;
            let declared = if *section == Section::Info { &info } else { &format }
                .as_ref()
                .and_then(|numbers| numbers(id));
            // A new list such as "gnomAD_AF" may be one of anything, unless the specification reserves its name.
            let is_new = *section == Section::Info && self.added.contains(id) && !self.plan.is_info_field(id);
            let by_name = FieldRule::Independent.or_reserved(*section, id).number();
            let by_name = by_name.filter(|_| !is_new || genomdb_formats::is_reserved_field(*section, id));
            (field.clone(), declared.or(by_name).map(Number::letter))
        });
        let shape = Shape { kind: ValueKind::Integer, is_list: false };
        let end = needs_end.then(|| (VariantField { section: Section::Info, id: "END".into(), shape }, None));
        Ok(fields.chain(end).collect())
    }

    /// Returns a header that has [`Note::Subset`] only if AC and AN need it.
    fn with_note(&self, header: &[u8]) -> Vec<u8> {
        let lines =
            header.split_inclusive(|byte| *byte == b'\n').filter(|line| Note::Subset.of(line).is_none());
        let has_counts =
            declared_numbers(header).any(|field| matches!(field, (Section::Info, "AC" | "AN", _)));
        let note = (has_counts && self.allele_counts == AlleleCounts::Noted).then(|| Note::Subset.line(&[]));
        with_definitions(&Vec::from_iter(lines.flatten().copied()), note.as_slice())
    }
}
