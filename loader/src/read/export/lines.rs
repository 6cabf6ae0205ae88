//! Writes variants and features line by line, in the order of their file.

use std::{collections::BTreeSet, io::Write, sync::Arc};

use arrow_array::{Array as _, StringArray};
use genomdb_formats::{
    Format, IndexedFormat, LineEnds, LineFile, LineWriter, SidecarFile, UsedNames, missing_definitions,
    put_feature, with_definitions,
};
use genomdb_genome::{
    Contigs, Line, LineHead, Lines,
    feature::{FeatureColumns, FeatureFormat},
    notes::{Note, without_notes},
    pseudonyms::Pseudonyms,
};
use genomdb_layout::{
    block::{BlockReader, Field, RowRanges},
    catalog::{SourceSummary, TableEntry, TableKind},
};

use super::{
    Export, ExportError, Recipient, SourceForm, bcf, named_header_within,
    variants::{Shortcut, fixed_strings, put_variants},
};
use crate::{
    CancelToken, Config, LoadError,
    read::{Decode, InFileOrder},
    stored::Stored,
};

/// Writes a source of variants or features, with the lines before and after them; returns their index.
pub(super) fn write(
    stored: Stored,
    (table, summary, pseudonyms): (&TableEntry, &SourceSummary, &Pseudonyms<'_>),
    (Export { form, has_index, samples, has_program, .. }, recipient): (&Export, Recipient),
    (config, cancel): (&Config, &CancelToken),
    output: &mut dyn Write,
) -> Result<Option<SidecarFile>, ExportError> {
    let (entry, line_ends) = stored.entry_of_text(summary)?;
    let contigs = entry.contigs_as_named(&table.contigs);
    // A NUL appears between the lines before the first and those after the last feature.
    let mut around =
        entry.header.splitn(if table.kind == TableKind::Variants { 1 } else { 2 }, |&byte| byte == 0);
    let format = indexed(summary, matches!(form, SourceForm::Bcf));
    let header = named_header_within(pseudonyms, table.kind, summary, around.next().unwrap_or_default());
    let recounts = recipient == Recipient::User && Note::Subset.all(&header).next().is_some();
    let mut header =
        if recipient != Recipient::User { header.as_ref().into() } else { without_notes(&header) };
    if format == Some(IndexedFormat::Bcf) {
        header = with_definitions(&header, &missing_definitions(&[&header], &table.schema)).into();
    }
    let file = LineFile {
        format,
        header: &header,
        contigs: Some(&contigs),
        listed: &entry.contigs,
        used: match format {
            Some(IndexedFormat::Bcf) => used_names(&stored, summary)?,
            _ => UsedNames::default(),
        },
        has_program: *has_program && samples.is_some(),
        samples: samples.clone(),
        has_index: *has_index,
    };
    let trailer = around.next().unwrap_or_default();
    let is_plink = recipient == Recipient::Plink;
    let is_packed = is_plink || recipient == Recipient::Copy;
    let line_ends = if samples.is_none() && !is_packed { line_ends } else { LineEnds::default() };
    let shortcut = if is_plink && samples.is_none() { Shortcut::Plink } else { Shortcut::PackedLine };
    let records = trailer.is_empty().then_some(summary.records);
    let mut writer = LineWriter::with_line_ends(output, file, line_ends, records)?
        .keeping_packed_lines(is_packed)
        .recounting(recounts);
    let (names, known, encoder) = (contigs.clone(), summary.clone(), writer.bcf_encoder());
    let is_encoded = encoder.is_some();
    let decode: Decode<LineHead> = Arc::new(move |block, rows, lines, ordinals| {
        ordinals.extend_from_slice(block.ordinal(rows)?.values());
        match encoder.clone() {
            Some(encoder) => bcf::put_records((block, rows), (&names, known.samples.len()), encoder, lines),
            None => put((&known, shortcut), &names, (block, rows), lines),
        }
    });
    let mut lines = InFileOrder::open(stored, summary, config.clone(), decode)?;
    while let Some(batch) = lines.next_batch()? {
        cancel.check()?;
        for line in batch.iter() {
            let contig = line.contig.and_then(|id| Some((id, &*contigs.get(id)?.name)));
            let locus = contig.map(|(id, name)| (id, name, line.start, line.end));
            match is_encoded {
                true => writer.write_encoded(bcf::record(line.text)?, locus)?,
                false => writer.write(line.text, locus)?,
            }
        }
    }
    Ok(writer.finish(trailer)?)
}

/// Returns the format by which an index finds the lines of a source; `None` if it has no index.
pub fn indexed(source: &SourceSummary, is_bcf: bool) -> Option<IndexedFormat> {
    let variants = if is_bcf { Format::Bcf } else { Format::Vcf };
    FeatureFormat::of_name(&source.format).map_or(variants, Format::Features).indexed()
}

/// Returns rows of a block, which are variants or features, as lines, with the table's names of contigs.
///
/// # Errors
///
/// If the block is damaged.
pub fn lines_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray, LoadError> {
    strings(table, (source, Shortcut::None), (block, rows))
}

/// As [`lines_of`], but some may be [packed lines](genomdb_formats::packed_line).
///
/// # Errors
///
/// If the block is damaged.
pub fn packed_lines_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray, LoadError> {
    strings(table, (source, Shortcut::PackedLine), (block, rows))
}

/// As [`lines_of`], but a variant may end with its FORMAT.
///
/// # Errors
///
/// If the block is damaged.
#[doc(hidden)]
pub fn sites_of(
    table: &TableEntry,
    source: &SourceSummary,
    block: &BlockReader,
    rows: &RowRanges,
) -> Result<StringArray, LoadError> {
    strings(table, (source, Shortcut::Site), (block, rows))
}

fn strings(
    table: &TableEntry,
    source: (&SourceSummary, Shortcut),
    block: (&BlockReader, &RowRanges),
) -> Result<StringArray, LoadError> {
    // A file that is queried directly has whole lines.
    let whole = block.0.text(7, block.1)?;
    if whole.null_count() == 0 {
        return Ok(whole);
    }
    let mut lines = Lines::default();
    put(source, &table.contigs, block, &mut lines)?;
    let ends = arrow_buffer::OffsetBuffer::from_lengths(lines.iter().map(|line| line.text.len()));
    let bytes = arrow_array::BinaryArray::new(ends, lines.into_bytes().into(), None);
    let lossy = |_| StringArray::from_iter_values(bytes.iter().flatten().map(String::from_utf8_lossy));
    Ok(StringArray::try_from_binary(bytes.clone()).unwrap_or_else(lossy))
}

/// Appends rows of a block as lines.
fn put(
    (source, shortcut): (&SourceSummary, Shortcut),
    contigs: &Contigs,
    block: (&BlockReader, &RowRanges),
    lines: &mut Lines,
) -> Result<(), LoadError> {
    match FeatureFormat::of_name(&source.format) {
        Some(format) => features(block, format, contigs, lines),
        None => put_variants(block, contigs, (source.samples.len(), shortcut), lines),
    }
}

/// Returns a function that reads the variants of a block as they were loaded.
pub(crate) fn variant_decoder(contigs: Contigs, samples: usize) -> Decode<LineHead> {
    Arc::new(move |block, rows, lines, ordinals| {
        let mut texts = Lines::default();
        put_variants((block, rows), &contigs, (samples, Shortcut::None), &mut texts)?;
        // Only these have the end of a variant before the first base.
        let (starts, ends) = (block.start(rows)?, block.end(rows)?);
        let bounds = starts.values().iter().zip(ends.values());
        texts.iter().zip(bounds).for_each(|(line, (&start, &end))| lines.push(&Line { start, end, ..line }));
        ordinals.extend_from_slice(block.ordinal(rows)?.values());
        Ok(())
    })
}

/// Reads the names that the variants of a source use.
pub(super) fn used_names(stored: &Stored, summary: &SourceSummary) -> Result<UsedNames, LoadError> {
    /// The indexes of FILTER, of the keys of INFO, and of FORMAT among the columns of a variant.
    const INDEXES: [u16; 3] = [4, 5, 6];
    let mut used = UsedNames::default();
    for line in stored.root(summary)?.lines {
        for entry in stored.page(&line)?.entries() {
            let block = stored.fields(entry, INDEXES.map(Field::Value))?;
            let names = [(&mut used.filters, ';'), (&mut used.info, ';'), (&mut used.format, ':')];
            for (position, (names, separator)) in INDEXES.into_iter().zip(names) {
                let strings = block.text(position, &RowRanges::all(block.rows()))?;
                let distinct: BTreeSet<&str> = strings.iter().flatten().collect();
                let found = distinct.into_iter().flat_map(|text| text.split(separator));
                let found = found.map(|name| name.trim_end_matches('='));
                names.extend(found.filter(|name| !matches!(*name, "" | ".")).map(str::to_owned));
            }
        }
    }
    Ok(used)
}

#[inline]
pub(super) fn text_of(strings: &StringArray, row: usize) -> &[u8] {
    if strings.is_valid(row) { strings.value(row).as_bytes() } else { b"" }
}

/// Appends features of a block as lines.
fn features(
    (block, rows): (&BlockReader, &RowRanges),
    format: FeatureFormat,
    contigs: &Contigs,
    lines: &mut Lines,
) -> Result<(), LoadError> {
    let strings = fixed_strings(block, rows)?;
    let (starts, ends) = (block.start(rows)?, block.end(rows)?);
    let contig = block.entry().contig;
    let name = contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
    let mut text = Vec::new();
    for row in 0..rows.len() {
        let [name_of, score, strand, kind, source, phase, attributes, line] =
            strings.each_ref().map(|strings| text_of(strings, row));
        let attributes = attributes.into();
        let parts = FeatureColumns { name: name_of, score, strand, kind, source, phase, attributes, line };
        let (start, end) = (starts.value(row), ends.value(row));
        text.clear();
        put_feature(format, name.as_bytes(), (start, end), &parts, &mut text);
        lines.push(&Line { contig, start, end, text: &text });
    }
    Ok(())
}
