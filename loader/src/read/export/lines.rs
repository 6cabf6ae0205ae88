//! Writes variants and features line by line, in the order of their file.

use std::{
    collections::{BTreeSet, HashMap},
    io::Write,
    sync::Arc,
};

use arrow_array::{Array as _, StringArray, builder::StringBuilder};
use genomdb_formats::{
    Beside, Format, IndexedFormat, LineEnds, LineFile, LineWriter, UsedNames, put_feature, put_variant,
};
use genomdb_genome::{
    Contigs, Line, LineHead, Lines,
    feature::{FeatureFormat, FeatureTexts},
    notes::without_notes,
    variant::{Calls, Section},
};
use genomdb_layout::{
    block::{BlockReader, Column, Field, NamedColumn, RowRanges, SampleParts},
    catalog::{SourceSummary, TableEntry, TableKind},
};

use super::{Export, ExportError, SourceForm, named_header};
use crate::{
    CancelToken, Config, LoadError,
    read::{Decode, InFileOrder, stored::Stored},
};

/// Writes a source of variants or features, with the lines before and behind them; returns their index.
pub(super) fn write(
    stored: Stored,
    (table, summary): (&TableEntry, &SourceSummary),
    (Export { form, has_index, samples, has_program, .. }, has_notes): (&Export, bool),
    (config, cancel): (&Config, &CancelToken),
    output: &mut dyn Write,
) -> Result<Option<Beside>, ExportError> {
    let (entry, line_ends) = stored.entry_of_text(summary)?;
    let contigs = entry.contigs_as_named(&table.contigs);
    // A NUL stands between the lines before the first and those behind the last feature.
    let mut around =
        entry.header.splitn(if table.kind == TableKind::Variants { 1 } else { 2 }, |&byte| byte == 0);
    let format = indexed(summary, matches!(form, SourceForm::Bcf));
    let header = named_header(table.kind, summary, around.next().unwrap_or_default());
    let header = if has_notes { header.as_ref().into() } else { without_notes(&header) };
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
    let line_ends = if samples.is_none() { line_ends } else { LineEnds::default() };
    let records = trailer.is_empty().then_some(summary.records);
    let mut writer = LineWriter::with_line_ends(output, file, line_ends, records)?;
    let (names, known) = (contigs.clone(), summary.clone());
    let decode: Decode<LineHead> = Arc::new(move |block, rows, lines, ordinals| {
        ordinals.extend_from_slice(block.ordinal(rows)?.values());
        put(&known, &names, (block, rows), lines)
    });
    let mut lines = InFileOrder::open(stored, summary, config.clone(), decode)?;
    while let Some(batch) = lines.next_batch()? {
        cancel.check()?;
        for line in batch.iter() {
            let contig = line.contig.and_then(|id| Some((id, &*contigs.get(id)?.name)));
            writer.write(line.text, contig.map(|(id, name)| (id, name, line.start, line.end)))?;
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
    let mut lines = Lines::default();
    put(source, &table.contigs, (block, rows), &mut lines)?;
    // The strict check is several times as fast as the lossy one.
    let text = |bytes| str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Into::into);
    let mut texts = StringBuilder::with_capacity(lines.len(), lines.byte_count());
    lines.iter().for_each(|line| texts.append_value(text(line.text)));
    Ok(texts.finish())
}

/// Appends rows of a block as lines.
fn put(
    source: &SourceSummary,
    contigs: &Contigs,
    block: (&BlockReader, &RowRanges),
    lines: &mut Lines,
) -> Result<(), LoadError> {
    match FeatureFormat::of_name(&source.format) {
        Some(format) => features(block, format, contigs, lines),
        None => variants(block, contigs, source.samples.len(), lines),
    }
}

/// Reads the names that the variants of a source use.
pub(super) fn used_names(stored: &Stored, summary: &SourceSummary) -> Result<UsedNames, LoadError> {
    /// The indexes of FILTER, of the keys of INFO, and of FORMAT among the texts of a variant.
    const INDEXES: [u16; 3] = [4, 5, 6];
    let mut used = UsedNames::default();
    for line in stored.root(summary)?.lines {
        for entry in stored.page(&line)?.entries() {
            let block = stored.fields(entry, INDEXES.map(Field::Value))?;
            let names = [(&mut used.filters, ';'), (&mut used.info, ';'), (&mut used.format, ':')];
            for (position, (names, separator)) in INDEXES.into_iter().zip(names) {
                let texts = block.text(position, &RowRanges::all(block.rows()))?;
                let distinct: BTreeSet<&str> = texts.iter().flatten().collect();
                let found = distinct.into_iter().flat_map(|text| text.split(separator));
                let found = found.map(|name| name.trim_end_matches('='));
                names.extend(found.filter(|name| !matches!(*name, "" | ".")).map(str::to_owned));
            }
        }
    }
    Ok(used)
}

fn text_of(texts: &StringArray, row: usize) -> &[u8] {
    if texts.is_valid(row) { texts.value(row).as_bytes() } else { b"" }
}

/// Appends features of a block as lines.
fn features(
    (block, rows): (&BlockReader, &RowRanges),
    format: FeatureFormat,
    contigs: &Contigs,
    lines: &mut Lines,
) -> Result<(), LoadError> {
    let texts = |position| block.text(position, rows);
    let texts = [texts(0)?, texts(1)?, texts(2)?, texts(3)?, texts(4)?, texts(5)?, texts(6)?, texts(7)?];
    let (starts, ends) = (block.start(rows)?, block.end(rows)?);
    let contig = block.entry().contig;
    let name = contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
    let mut text = Vec::new();
    for row in 0..rows.len() {
        let [name_of, score, strand, kind, source, phase, attributes, line] =
            texts.each_ref().map(|texts| text_of(texts, row));
        let attributes = attributes.into();
        let parts = FeatureTexts { name: name_of, score, strand, kind, source, phase, attributes, line };
        let (start, end) = (starts.value(row), ends.value(row));
        text.clear();
        put_feature(format, name.as_bytes(), (start, end), &parts, &mut text);
        lines.push(&Line { contig, start, end, text: &text });
    }
    Ok(())
}

/// Appends variants of a block as lines.
fn variants(
    (block, rows): (&BlockReader, &RowRanges),
    contigs: &Contigs,
    samples: usize,
    lines: &mut Lines,
) -> Result<(), LoadError> {
    let texts = |position| block.text(position, rows);
    let fixed = [texts(0)?, texts(1)?, texts(2)?, texts(3)?, texts(4)?, texts(5)?, texts(6)?, texts(7)?];
    let (starts, ends) = (block.start(rows)?, block.end(rows)?);
    let contig = block.entry().contig;
    let name = contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
    let fields = Fields::read((block, rows), &fixed, samples)?;
    let mut text = Vec::new();
    // A diploid call takes four bytes, and the other columns seldom more than this.
    lines.reserve(rows.len() * (4 * samples + 128));
    for (row, index) in rows.iter().enumerate() {
        // A position before the first base is NULL.
        let (start, end) = if starts.is_valid(row) { (starts.value(row), ends.value(row)) } else { (-1, 0) };
        text.clear();
        let texts = fixed.each_ref().map(|texts| text_of(texts, row));
        let is_packed = matches!(texts, [.., b"GT", b""]);
        put_variant(
            name.as_bytes(),
            start,
            &texts,
            |id| fields.info(id, row).to_vec(),
            (0, |_, _: &[u8]| b""),
            &mut text,
        );
        lines.push(&Line { contig, start, end, text: &text });
        if is_packed {
            let calls = Calls::of(block.calls(samples)?.value(index));
            lines.extend_last(|text| calls.put_columns(text));
        } else if let [.., format @ [_, ..], b""] = texts {
            lines.extend_last(|text| fields.put_calls(format, row, text));
        }
    }
    Ok(())
}

/// The fields of INFO and FORMAT that the variants of a block have.
struct Fields {
    info: HashMap<Vec<u8>, StringArray>,
    /// The values of each part of the samples.
    format: Vec<(Vec<u8>, Vec<StringArray>)>,
    parts: SampleParts,
}

impl Fields {
    /// The positions of the texts that list the keys of INFO and those of FORMAT.
    const KEYS: [usize; 2] = [5, 6];

    fn read(
        (block, rows): (&BlockReader, &RowRanges),
        fixed: &[StringArray; 8],
        samples: usize,
    ) -> Result<Self, LoadError> {
        let parts = SampleParts::new(samples);
        let mut fields = Self { info: HashMap::new(), format: Vec::new(), parts };
        let [info, format] = Self::KEYS.map(|position| fixed.get(position));
        let column = |section, id: &[u8]| NamedColumn::of(section, &String::from_utf8_lossy(id));
        let mut seen = std::collections::HashSet::new();
        for row in
            (0..rows.len()).filter(|row| seen.insert([info, format].map(|texts| Some(text_of(texts?, *row)))))
        {
            let keys = info.map_or(&b""[..], |texts| text_of(texts, row));
            for id in keys.split(|&byte| byte == b';').filter_map(|key| key.strip_suffix(b"=")) {
                if !fields.info.contains_key(id) {
                    let texts = block.texts(Column::Named(column(Section::Info, id)), rows)?;
                    fields.info.insert(id.to_vec(), texts);
                }
            }
            // Genotypes without other fields are written from their packed form.
            let keys =
                format.map(|texts| text_of(texts, row)).filter(|keys| *keys != b"GT").unwrap_or_default();
            for id in keys.split(|&byte| byte == b':').filter(|id| !id.is_empty()) {
                if !fields.format.iter().any(|(known, _)| known == id) {
                    let column = column(Section::Format, id);
                    let read = |part: usize| {
                        let width = parts.samples(part).len();
                        let calls = rows.ranges().iter().map(|rows| rows.start * width..rows.end * width);
                        let calls = RowRanges::from_ranges(rows.total() * width, calls);
                        block.texts(Column::Named(NamedColumn { part: part as u16, ..column }), &calls)
                    };
                    let texts = (0..parts.count()).map(read).collect::<Result<_, _>>()?;
                    fields.format.push((id.to_vec(), texts));
                }
            }
        }
        Ok(fields)
    }

    fn info(&self, id: &[u8], row: usize) -> &[u8] {
        self.info.get(id).map_or(b"", |texts| text_of(texts, row))
    }

    /// Appends the call of each sample, after a tab.
    fn put_calls(&self, format: &[u8], row: usize, out: &mut Vec<u8>) {
        let find = |id| self.format.iter().find(|(known, _)| known == id).map(|(_, parts)| parts);
        let fields: Vec<_> = format.split(|byte| *byte == b':').map(find).collect();
        for part in 0..self.parts.count() {
            let width = self.parts.samples(part).len();
            for call in row * width..(row + 1) * width {
                out.push(b'\t');
                let mut end = out.len();
                for parts in &fields {
                    let value = parts
                        .and_then(|parts| parts.get(part))
                        .map_or(&b""[..], |texts| text_of(texts, call));
                    out.extend_from_slice(value);
                    // Fields that are left out at the end have no colon either.
                    end = if value.is_empty() { end } else { out.len() };
                    out.push(b':');
                }
                out.truncate(end);
            }
        }
    }
}
