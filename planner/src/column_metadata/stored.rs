//! Column metadata as text in the schema of a plain table; `docs/internals/on-disk-format.md` has the syntax.

use std::sync::Arc;

use arrow::datatypes::{DataType, Metadata};
use datafusion::common::Result;
use genomdb_genome::{Contig, Contigs, header_lines, variant::Section};
use genomdb_layout::catalog::{COLUMN_METADATA_PREFIX, TableEntry, TableKind};

use super::{ColumnMetadata, Definitions, TableMetadata};
use crate::{ContigNames, column_metadata::field_numbers::FieldNumbers};

/// The most bytes of metadata of a table: half of what the catalog allows a schema.
const BYTES_MAX: usize = 512 << 10;

const KINDS: [TableKind; 4] =
    [TableKind::Alignments, TableKind::Variants, TableKind::Features, TableKind::Sequences];

fn key(column: usize, part: &str) -> String {
    format!("{COLUMN_METADATA_PREFIX}{column}.{part}")
}

/// Returns the schema metadata with which a table keeps the metadata of its columns; may block on the store.
///
/// Beyond 512 KiB, the longest lists are left out.
///
/// # Errors
///
/// If a header cannot be read.
pub fn stored_metadata(columns: &[Option<ColumnMetadata>]) -> Result<Metadata> {
    let mut entries = Vec::new();
    for (index, column) in columns.iter().enumerate() {
        let Some(column) = column else { continue };
        if let Some(contigs) = &column.contigs {
            entries.push((key(index, "kind"), contigs.table().kind.name().to_owned()));
            entries.push((key(index, "contigs"), sequence_dictionary(contigs)));
            let circular = contigs.circular()?.iter().map(|(name, length)| format!("{name}\t{length}\n"));
            entries.extend((circular.len() > 0).then(|| (key(index, "circular"), circular.collect())));
        }
        // The names in a column `sample` are its values; those of rows that were filtered out must not be copied.
        if let Some(definitions) = &column.definitions {
            let numbers = definitions.numbers()?;
            entries.push((key(index, "numbers"), numbers.to_string()));
            entries.push((key(index, "header"), numbers.lines().flat_map(|line| [line, "\n"]).collect()));
            entries.extend(column.is_subset.then(|| (key(index, "subset"), String::new())));
            if let Some(samples) = column.samples() {
                let sources = samples.iter().map(|names| names.join("\t") + "\n");
                entries.push((key(index, "samples"), sources.collect()));
            }
        }
    }
    entries.sort_by_key(|(_, value)| value.len());
    let mut bytes = 0;
    let fits = |(key, value): &(String, String)| {
        bytes += key.len() + value.len();
        bytes <= BYTES_MAX
    };
    Ok(entries.into_iter().take_while(fits).collect())
}

fn sequence_dictionary(contigs: &ContigNames) -> String {
    let line = |Contig { name, length, md5 }: &Contig| {
        let length = length.map(|length| format!("\tLN:{length}")).unwrap_or_default();
        let md5 = md5.as_ref().map(|md5| format!("\tM5:{md5}")).unwrap_or_default();
        format!("@SQ\tSN:{name}{length}{md5}\n")
    };
    contigs.listed_contigs().map(line).collect()
}

/// Reads the metadata of a plain table. A client may have written the text, so invalid entries are ignored.
pub(super) fn parse(table: &TableEntry) -> TableMetadata {
    let columns = (0..table.schema.fields().len()).map(|index| {
        let text = |part| table.schema.metadata().get(&key(index, part));
        let contigs = text("kind").zip(text("contigs")).and_then(|(kind, text)| contigs(table, kind, text));
        let circular = text("circular").into_iter().flat_map(|text| text.lines()).filter_map(|line| {
            line.split_once('\t').and_then(|(name, length)| Some((name.to_owned(), length.parse().ok()?)))
        });
        let contigs = contigs.map(|entry| Arc::new(ContigNames::from_copy(entry, circular.collect())));
        let is_info = table.schema.field(index).name() != "format"
            && matches!(table.schema.field(index).data_type(), DataType::Struct(fields) if fields.find("GT").is_none());
        let header = (text("header").map_or("", String::as_str), if is_info { Section::Info } else { Section::Format });
        let definitions = text("numbers").map(|text| Definitions::Known(FieldNumbers::parse(text, header)));
        let is_subset = text("subset").is_some();
        let names = |line: &str| line.split_terminator('\t').map(str::to_owned).collect();
        // A later INSERT may have added samples.
        let samples = text("samples").filter(|_| table.sources.len() <= 1);
        let samples = samples.map(|text| text.lines().map(names).collect());
        let is_known = contigs.is_some() || definitions.is_some();
        is_known.then_some(ColumnMetadata { contigs, samples, definitions, is_complete: false, is_subset })
    });
    columns.collect()
}

fn contigs(table: &TableEntry, kind: &str, text: &str) -> Option<TableEntry> {
    let kind = KINDS.into_iter().find(|known| known.name() == kind)?;
    let contigs = header_lines(text.as_bytes(), "@SQ").filter_map(|field| {
        let length = field("LN").and_then(|length| length.parse().ok());
        Some(Contig { name: field("SN")?.into(), length, md5: field("M5").map(Into::into) })
    });
    let mut entry = TableEntry::new(table.id, &table.dataset, &table.name, kind);
    entry.contigs = Contigs::new(contigs).ok()?;
    Some(entry)
}
