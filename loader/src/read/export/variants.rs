//! The variants of a block as the lines of a VCF.

use std::collections::hash_map::Entry;

use arrow_array::{Array, Int64Array, LargeBinaryArray, StringArray};
use foldhash::HashMap;
use genomdb_formats::{PlinkEncoder, packed_line, put_site};
use genomdb_genome::{
    Contigs, Line, Lines,
    variant::{Calls, STRING_COLUMNS, Section},
};
use genomdb_kernels::append;
use genomdb_layout::{
    LayoutError,
    block::{BlockReader, Column, FieldStrings, NamedColumn, RowRanges, SampleParts},
};

use super::lines::text_of;
use crate::LoadError;

/// Some variants of a block, without the calls that are not GT.
pub(super) struct Sites<'a> {
    block: &'a BlockReader,
    rows: &'a RowRanges,
    name: &'a str,
    fixed: [StringArray; STRING_COLUMNS],
    bounds: [Int64Array; 2],
    /// The packed genotypes of all variants of the block, if a line needs them.
    genotypes: Option<&'a LargeBinaryArray>,
}

/// One of the [`Sites`].
pub(super) struct Site<'a> {
    /// Its index among the chosen rows, and that in the block.
    pub(super) row: usize,
    pub(super) index: usize,
    /// Its position, without a text.
    pub(super) line: Line<'static>,
    pub(super) format: &'a [u8],
    /// Whether its line is stored as a whole.
    pub(super) is_whole: bool,
    pub(super) genotypes: &'a [u8],
    /// Appends its line up to FORMAT, or else the whole one.
    pub(super) put: &'a dyn Fn(&mut Vec<u8>),
}

/// Reads the eight columns of strings that each line of a variant or a feature has.
pub(super) fn fixed_strings(block: &BlockReader, rows: &RowRanges) -> Result<[StringArray; 8], LoadError> {
    let text = |position| block.text(position, rows);
    Ok([text(0)?, text(1)?, text(2)?, text(3)?, text(4)?, text(5)?, text(6)?, text(7)?])
}

impl<'a> Sites<'a> {
    pub(super) fn read(
        (block, rows): (&'a BlockReader, &'a RowRanges),
        contigs: &'a Contigs,
        (samples, shortcut): (usize, Shortcut),
    ) -> Result<Self, LoadError> {
        let fixed = fixed_strings(block, rows)?;
        let name = block.entry().contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
        let [.., formats, _] = &fixed;
        let has_genotypes = shortcut != Shortcut::Site
            && formats.iter().flatten().any(|format| format == "GT" || format.starts_with("GT:"));
        let genotypes = has_genotypes.then(|| block.calls(samples)).transpose()?;
        Ok(Self { block, rows, name, fixed, bounds: [block.start(rows)?, block.end(rows)?], genotypes })
    }

    /// Returns FORMAT of each variant.
    pub(super) const fn formats(&self) -> &StringArray {
        let [.., formats, _] = &self.fixed;
        formats
    }

    /// Reads INFO, and hands over each variant. Before, it makes room in `lines` for them, and for `call_bytes` more.
    pub(super) fn each(
        &self,
        (lines, call_bytes): (&mut Lines, usize),
        mut take: impl FnMut(Site<'_>, &mut Lines),
    ) -> Result<(), LoadError> {
        let ([.., keys, _, _], [starts, ends]) = (&self.fixed, &self.bounds);
        let info = Fields::read(keys, Section::Info, |id| {
            self.read_parts((Section::Info, id), 1, BlockReader::field_strings)
        })?;
        let strings = self.fixed.iter().map(|page| page.value_data().len() + page.len());
        let strings = strings.chain(info.pages.iter().map(FieldStrings::size));
        lines.reserve(strings.sum::<usize>() + 64 * self.rows.len() + call_bytes);
        for (row, index) in self.rows.iter().enumerate() {
            // A position before the first base is NULL.
            let (start, end) =
                if starts.is_valid(row) { (starts.value(row), ends.value(row)) } else { (-1, 0) };
            let strings @ [.., keys, format, whole] =
                self.fixed.each_ref().map(|strings| text_of(strings, row));
            let put = |out: &mut Vec<u8>| {
                put_site(
                    self.name.as_bytes(),
                    start,
                    &strings,
                    |out| put_info(info.get(keys), &info.pages, row, out),
                    out,
                );
            };
            let (line, is_whole) =
                (Line { contig: self.block.entry().contig, start, end, text: b"" }, !whole.is_empty());
            let genotypes = self.genotypes.map_or(&[][..], |all| all.value(index));
            take(Site { row, index, line, format, is_whole, genotypes, put: &put }, lines);
        }
        Ok(())
    }

    /// Reads the values of a field in each part of so many `samples`.
    pub(super) fn read_parts<T>(
        &self,
        field: (Section, &str),
        samples: usize,
        read: impl Fn(&BlockReader, Column, &RowRanges) -> Result<T, LayoutError>,
    ) -> Result<Vec<T>, LoadError> {
        let parts = pages_of(self.block, field, samples).map(|(column, width)| {
            let ranges = self.rows.ranges().iter().map(|rows| rows.start * width..rows.end * width);
            Ok(read(self.block, column, &RowRanges::from_ranges(self.rows.total() * width, ranges))?)
        });
        parts.collect()
    }
}

/// Returns the column of a field in each part of so many `samples`, with the number of its samples.
pub(super) fn pages_of(
    block: &BlockReader,
    (section, id): (Section, &str),
    samples: usize,
) -> impl Iterator<Item = (Column, usize)> {
    let (parts, first) = (block.parts(samples), NamedColumn::of(section, id));
    (0..parts.count()).map(move |part| {
        (Column::Named(NamedColumn { part: part as u16, ..first }), parts.samples(part).len())
    })
}

/// The form that a variant with only GT may take instead of its line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shortcut {
    None,
    PackedLine,
    /// That of [`PlinkEncoder::encode`], or else a packed line.
    Plink,
    /// The line up to FORMAT, which any variant may take, for a writer that does not need its calls.
    Site,
}

/// Appends variants of a source with so many `samples`.
pub(super) fn put_variants(
    (block, rows): (&BlockReader, &RowRanges),
    contigs: &Contigs,
    (samples, shortcut): (usize, Shortcut),
    lines: &mut Lines,
) -> Result<(), LoadError> {
    let (sites, parts) = (Sites::read((block, rows), contigs, (samples, shortcut))?, block.parts(samples));
    if shortcut == Shortcut::Site {
        return sites.each((lines, 0), |site, lines| {
            lines.push(&site.line);
            lines.extend_last(|out| (site.put)(out));
        });
    }
    let calls = Fields::read(sites.formats(), Section::Format, |id| {
        sites.read_parts((Section::Format, id), samples, BlockReader::field_strings)
    })?;
    let is_packed = shortcut != Shortcut::None && samples >= packed_line::SAMPLES_MIN;
    let of_genotypes = sites
        .genotypes
        .filter(|_| is_packed && calls.pages.is_empty())
        .map_or(4 * samples, |all| 3 * all.value_data().len() / all.len().max(1) / 2);
    let strings: usize = calls.pages.iter().map(FieldStrings::size).sum();
    let (mut plink, mut line) = (PlinkEncoder::default(), Vec::new());
    sites.each((lines, strings + rows.len() * of_genotypes), |site, lines| {
        lines.push(&site.line);
        lines.extend_last(|out| {
            if shortcut == Shortcut::Plink && site.format == b"GT" && !site.is_whole {
                line.clear();
                (site.put)(&mut line);
                if plink.encode(&line, site.genotypes, out) {
                    return;
                }
            }
            (site.put)(out);
            match site.format {
                _ if site.is_whole => {}
                b"" => {}
                b"GT" if is_packed => packed_line::put(site.genotypes, out),
                b"GT" => Calls::of(site.genotypes).put_columns(out),
                format => put_calls(
                    (calls.get(format), &calls.pages),
                    (Calls::of(site.genotypes), parts),
                    site.row,
                    out,
                ),
            }
        });
    })
}

/// A key as the line has it, and the index of the first page of its values. A leading GT has none: it is read packed.
pub(super) type Key<'a> = (&'a [u8], Option<usize>);

/// The fields of INFO or of FORMAT that the variants of a block have.
pub(super) struct Fields<'a, P> {
    /// The pages of one field after the other.
    pub(super) pages: Vec<P>,
    lists: HashMap<&'a [u8], Vec<Key<'a>>>,
}

impl<'a, P> Fields<'a, P> {
    /// Takes the `pages` of each field that the `lists` of the rows name.
    pub(super) fn read(
        lists: &'a StringArray,
        section: Section,
        pages: impl Fn(&str) -> Result<Vec<P>, LoadError>,
    ) -> Result<Self, LoadError> {
        let (mut fields, mut firsts) =
            (Self { pages: Vec::new(), lists: HashMap::default() }, HashMap::default());
        let is_info = section == Section::Info;
        for list in lists.iter().flatten() {
            let Entry::Vacant(entry) = fields.lists.entry(list.as_bytes()) else { continue };
            let keys = entry.insert(Vec::new());
            for key in list.split(if is_info { ';' } else { ':' }) {
                let id = if is_info {
                    key.strip_suffix('=')
                } else {
                    Some(key).filter(|id| *id != "GT" || !keys.is_empty())
                };
                if let Some(id) = id
                    && let Entry::Vacant(first) = firsts.entry(id)
                {
                    first.insert(fields.pages.len());
                    fields.pages.extend(pages(id)?);
                }
                keys.push((key.as_bytes(), id.and_then(|id| firsts.get(id)).copied()));
            }
        }
        Ok(fields)
    }

    pub(super) fn get(&self, list: &[u8]) -> &[Key<'a>] {
        self.lists.get(list).map_or(&[], Vec::as_slice)
    }
}

fn put_info(keys: &[Key<'_>], pages: &[FieldStrings], row: usize, out: &mut Vec<u8>) {
    for (index, (key, page)) in keys.iter().enumerate() {
        if index > 0 {
            out.push(b';');
        }
        append(key, out);
        if let Some(page) = page.and_then(|page| pages.get(page)) {
            page.put(row, out);
        }
    }
}

#[inline(never)]
fn put_calls(
    (keys, pages): (&[Key<'_>], &[FieldStrings]),
    (genotypes, parts): (Calls<'_>, SampleParts),
    row: usize,
    out: &mut Vec<u8>,
) {
    let strings = Vec::from_iter(Calls::palette_genotypes(genotypes.palette()));
    let text = |code: usize| strings.get(code).copied().unwrap_or_default();
    let (mut of_samples, mut fields) = (vec![text(0); parts.samples(parts.count()).end], Vec::new());
    genotypes.each(|sample, code| of_samples.get_mut(sample).into_iter().for_each(|own| *own = text(code)));
    for (part, of_samples) in of_samples.chunks(parts.samples(0).len().max(1)).enumerate() {
        fields.clear();
        fields.extend(keys.iter().map(|(_, first)| pages.get((*first)? + part)));
        for (genotype, call) in of_samples.iter().zip(row * of_samples.len()..) {
            out.push(b'\t');
            let mut end = out.len();
            for field in &fields {
                let start = out.len();
                match field {
                    Some(page) => page.put(call, out),
                    None => append(genotype, out),
                }
                // Fields that are left out at the end have no colon either.
                end = if out.len() == start { end } else { out.len() };
                out.push(b':');
            }
            out.truncate(end);
        }
    }
}
