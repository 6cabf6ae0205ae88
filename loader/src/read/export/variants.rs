//! The variants of a block as the lines of a VCF.

use std::collections::hash_map::Entry;

use arrow_array::{Array, StringArray};
use foldhash::HashMap;
use genomdb_formats::{packed_line, put_site};
use genomdb_genome::{
    Contigs, Line, Lines,
    variant::{Calls, Section},
};
use genomdb_kernels::{append, append_range};
use genomdb_layout::block::{BlockReader, Column, NamedColumn, RowRanges, SampleParts};

use super::lines::text_of;
use crate::LoadError;

/// Appends variants of a source with so many `samples`; if `is_packed`, those with only GT may be packed lines.
pub(super) fn put_variants(
    (block, rows): (&BlockReader, &RowRanges),
    contigs: &Contigs,
    (samples, is_packed): (usize, bool),
    lines: &mut Lines,
) -> Result<(), LoadError> {
    let texts = |position| block.text(position, rows);
    let fixed = [texts(0)?, texts(1)?, texts(2)?, texts(3)?, texts(4)?, texts(5)?, texts(6)?, texts(7)?];
    let (starts, ends, contig) = (block.start(rows)?, block.end(rows)?, block.entry().contig);
    let name = contig.and_then(|id| contigs.get(id)).map_or("", |contig| &*contig.name);
    let ([.., keys, formats, _], parts) = (&fixed, block.parts(samples));
    let info = Fields::read((block, rows), keys, Section::Info, 1)?;
    let calls = Fields::read((block, rows), formats, Section::Format, samples)?;
    let genotypes = formats
        .iter()
        .flatten()
        .any(|format| format.split(':').next() == Some("GT"))
        .then(|| block.calls(samples))
        .transpose()?;
    let is_packed = is_packed && samples >= packed_line::SAMPLES_MIN;
    let of_genotypes = genotypes
        .filter(|_| is_packed && calls.pages.is_empty())
        .map_or(4 * samples, |all| 2 * all.value_data().len() / all.len().max(1));
    let pages = fixed.iter().chain(&info.pages).chain(&calls.pages);
    lines.reserve(
        pages.map(|page| page.value_data().len() + page.len()).sum::<usize>()
            + rows.len() * (of_genotypes + 64),
    );
    let [info_pages, call_pages] = [&info, &calls].map(|fields| {
        Vec::from_iter(fields.pages.iter().map(|page| Page(page.value_offsets(), page.value_data())))
    });
    for (row, index) in rows.iter().enumerate() {
        // A position before the first base is NULL.
        let (start, end) = if starts.is_valid(row) { (starts.value(row), ends.value(row)) } else { (-1, 0) };
        let texts @ [.., keys, format, whole] = fixed.each_ref().map(|texts| text_of(texts, row));
        let packed = genotypes.map_or(&[][..], |all| all.value(index));
        lines.push(&Line { contig, start, end, text: b"" });
        lines.extend_last(|out| {
            put_site(
                name.as_bytes(),
                start,
                &texts,
                |out| put_info(info.of(keys), &info_pages, row, out),
                out,
            );
            match (format, whole) {
                (b"GT", b"") if is_packed => packed_line::put(packed, out),
                (b"GT", b"") => Calls::of(packed).put_columns(out),
                ([_, ..], b"") => {
                    put_calls((calls.of(format), &call_pages), (Calls::of(packed), parts), row, out)
                }
                _ => {}
            }
        });
    }
    Ok(())
}

/// A key as the line has it, and the index of the first page of its values. A leading GT has none: it is read packed.
type Key<'a> = (&'a [u8], Option<usize>);

/// The fields of INFO or of FORMAT that the variants of a block have.
struct Fields<'a> {
    /// For each field, the values of each part of the samples.
    pages: Vec<StringArray>,
    lists: HashMap<&'a [u8], Vec<Key<'a>>>,
}

impl<'a> Fields<'a> {
    /// Reads the fields that the `lists` of the rows name.
    fn read(
        (block, rows): (&BlockReader, &RowRanges),
        lists: &'a StringArray,
        section: Section,
        samples: usize,
    ) -> Result<Self, LoadError> {
        let (mut fields, mut firsts) =
            (Self { pages: Vec::new(), lists: HashMap::default() }, HashMap::default());
        let (parts, is_info) = (block.parts(samples), section == Section::Info);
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
                    let column = NamedColumn::of(section, id);
                    for part in 0..parts.count() {
                        let width = parts.samples(part).len();
                        let values = RowRanges::from_ranges(
                            rows.total() * width,
                            rows.ranges().iter().map(|rows| rows.start * width..rows.end * width),
                        );
                        fields.pages.push(
                            block
                                .texts(Column::Named(NamedColumn { part: part as u16, ..column }), &values)?,
                        );
                    }
                }
                keys.push((key.as_bytes(), id.and_then(|id| firsts.get(id)).copied()));
            }
        }
        Ok(fields)
    }

    fn of(&self, list: &[u8]) -> &[Key<'a>] {
        self.lists.get(list).map_or(&[], Vec::as_slice)
    }
}

/// The offsets and the bytes of some strings.
struct Page<'a>(&'a [i32], &'a [u8]);

impl Page<'_> {
    #[inline(always)]
    fn put(&self, index: usize, out: &mut Vec<u8>) {
        if let Some(&[start, end]) = self.0.get(index..index + 2) {
            append_range(self.1, start as usize..end as usize, out);
        }
    }
}

fn put_info(keys: &[Key<'_>], pages: &[Page<'_>], row: usize, out: &mut Vec<u8>) {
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

fn put_calls(
    (keys, pages): (&[Key<'_>], &[Page<'_>]),
    (genotypes, parts): (Calls<'_>, SampleParts),
    row: usize,
    out: &mut Vec<u8>,
) {
    let texts = Vec::from_iter(Calls::texts_of(genotypes.palette()));
    let text = |code: usize| texts.get(code).copied().unwrap_or_default();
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
