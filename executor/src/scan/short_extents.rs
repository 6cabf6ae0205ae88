//! Finds the sources in which an earlier release stored a `<DEL>` without END as one base long.
//!
//! Those releases took the extent from SVLEN only in VCF 4.4 and later. They cut blocks by length, which tells their
//! sources from newer ones.

use std::sync::Arc;

use arrow::array::{Array as _, StringArray};
use datafusion::common::Result;
use genomdb_genome::{
    schema::variant::fields,
    variant::{Section, spans_bases},
};
use genomdb_layout::{
    block::{BlockReader, Column, Field, NamedColumn, RowRanges},
    catalog::TableKind,
};
use genomdb_planner::{Pruning, Warning, WarningCode, Warnings};

use super::selection::{BlockCursor, Selection};
use crate::dataset::Dataset;

/// The most blocks with SVLEN that are searched in one source: more than a call set of structural variants has.
const BLOCKS_MAX: usize = 64;
/// The index of ALT among the strings of a variant.
const ALT: u16 = 2;

/// Warns of the first such source among those of a selection. Blocks.
pub(crate) fn check(selection: &Selection, warnings: &Warnings) -> Result<()> {
    let dataset = &selection.dataset;
    let is_stored = dataset.entry.kind == TableKind::Variants && dataset.files.is_none();
    if !is_stored || fields(&dataset.entry.schema, Section::Info).find("SVLEN").is_none() {
        return Ok(());
    }
    for source in selection.names().0.iter() {
        let known = dataset.short_extents.lock().get(source).copied();
        let found = known.map_or_else(|| has_short_extent(dataset, *source), Ok)?;
        dataset.short_extents.lock().insert(*source, found);
        let verb = match found {
            Some(false) => continue,
            Some(true) => "has",
            None => "may have",
        };
        let (name, table) = (dataset.source(*source).map_or("", |own| &own.name), &dataset.entry.name);
        let message = format!(
            "'{name}' in `{table}` {verb} structural variants with SVLEN and no END, which an earlier release stored as one base long"
        );
        let warning = Warning::new(WarningCode::FileFormat, message);
        return warnings.report(warning.with_hint("load the file again, with `genomdb load --replace`"));
    }
    Ok(())
}

/// Returns `None` if the source is too large to tell.
fn has_short_extent(dataset: &Arc<Dataset>, source: usize) -> Result<Option<bool>> {
    let named @ [lengths, _] = ["SVLEN", "END"].map(|id| NamedColumn::of(Section::Info, id));
    let of = |column: NamedColumn| Field::Named(column.name, Some(0));
    let selection = Selection::new(Arc::clone(dataset), Pruning::default()).of_source(source);
    let (mut cursor, mut searched) = (BlockCursor::by_source(selection, (0, 1)).caching(), 0);
    while let Some(blocks) = cursor.next_blocks()? {
        for block in blocks.iter().filter(|block| block.part.is_none_or(|part| part == 0)) {
            match block.entry() {
                Some(entry) if entry.directory.is_cut_by_pages() => return Ok(Some(false)),
                Some(entry) if !entry.pieces([of(lengths)]).is_empty() => searched += 1,
                _ => continue,
            }
            if searched > BLOCKS_MAX {
                return Ok(None);
            }
            let fields = [Field::Start, Field::End, Field::Value(ALT)].into_iter().chain(named.map(of));
            if dataset.read_block(block, fields, |reader| is_any_short(reader, named))? == Some(true) {
                return Ok(Some(true));
            }
        }
    }
    Ok(Some(false))
}

fn is_any_short(
    reader: &BlockReader,
    [lengths, ends]: [NamedColumn; 2],
) -> Result<bool, genomdb_layout::LayoutError> {
    fn text(strings: &StringArray, row: usize) -> &str {
        if strings.is_valid(row) { strings.value(row) } else { "" }
    }
    let rows = &RowRanges::all(reader.rows());
    let (lengths, stated) =
        (reader.strings(Column::Named(lengths), rows)?, reader.strings(Column::Named(ends), rows)?);
    let (alternatives, starts, ends) = (reader.text(ALT, rows)?, reader.start(rows)?, reader.end(rows)?);
    Ok((0..reader.rows()).filter(|row| matches!(text(&stated, *row), "" | ".")).any(|row| {
        let alleles = text(&alternatives, row).split(',').zip(text(&lengths, row).split(','));
        let mut lengths = alleles
            .filter(|(allele, _)| spans_bases(allele.as_bytes()))
            .flat_map(|(_, own)| own.parse::<i64>());
        lengths.any(|length| length.saturating_abs() >= ends.value(row) - starts.value(row))
    }))
}
