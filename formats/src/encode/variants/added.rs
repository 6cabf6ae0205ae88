//! The FORMAT fields that a query adds to the calls of a VCF, changes or removes.

use std::{collections::HashMap, ops::Range};

use arrow_array::RecordBatch;
use genomdb_genome::{schema::ROW_FORMATS, variant::Number};

use super::{Field, alt_count, calls::put_column, check_count, samples::Samples};
use crate::{Fault, encode::cells::Maps, packed_line};

/// The added fields of a batch.
pub(super) struct AddedFields<'a> {
    samples: &'a Samples,
    maps: Maps,
    fields: Vec<Field>,
}

/// The origin of some fields of the new calls.
enum Origin<'a> {
    /// The indexes in the old FORMAT.
    Line(Range<usize>),
    Added(&'a Field),
}

impl<'a> AddedFields<'a> {
    pub(super) fn new(batch: &RecordBatch, samples: &'a Samples) -> Result<Option<Self>, Fault> {
        let column = batch.column_by_name(ROW_FORMATS).filter(|_| !samples.is_empty());
        let Some(maps) = column.map_or(Ok(None), |column| Maps::new("format", column))? else {
            return Ok(None);
        };
        Ok(Some(Self { samples, fields: Field::all("format", maps.maps.values())?, maps }))
    }

    /// Refuses a list that does not fit its `numbers` and the alleles of the row's `line`, and a GT of other alleles.
    pub(super) fn check(
        &self,
        row: usize,
        line: &[u8],
        numbers: &HashMap<String, Number>,
    ) -> Result<(), Fault> {
        let (alleles, mut text) = (alt_count(line), Vec::new());
        for field in &self.fields {
            let (number, mut checked) = (numbers.get(&field.id), None);
            let fault = |reason| Err(Fault::new(format!("FORMAT/{}", field.id), reason));
            for entry in self.maps.entries(row).take_while(|_| number.is_some() || field.id == "GT") {
                let Some(cells) = field.view(|cells| !cells.is_missing(entry)) else { continue };
                let count = cells.items(entry).1.len();
                if let Some(number) = number {
                    if checked.replace(count) != Some(count) {
                        check_count(*number, alleles, count).or_else(fault)?;
                    }
                    continue;
                }
                text.clear();
                cells.put(entry, b":", &mut text).or_else(fault)?;
                let called = text.split(|byte| matches!(byte, b'/' | b'|')).flat_map(str::from_utf8);
                if let Some(allele) = called.flat_map(str::parse::<usize>).find(|allele| *allele > alleles) {
                    return fault(format!("the record has no allele {allele}"));
                }
            }
        }
        Ok(())
    }

    /// Appends a `line` with the fields of a row. A field that no call has a value for is left out.
    pub(super) fn put_line(&self, row: usize, line: &[u8], out: &mut Vec<u8>) -> Result<(), Fault> {
        let mut buffer = Vec::new();
        let line = packed_line::unpacked(line, self.samples.len(), &mut buffer);
        let mut tabs = genomdb_kernels::positions(line, *b"\t").skip(7);
        let [site, format] = [(); 2].map(|()| tabs.next().unwrap_or(line.len()));
        let (ids, origins) = self.fields_of(row, line.get(site + 1..format).unwrap_or_default());
        out.extend_from_slice(line.split_at(site).0);
        put_column(if ids.is_empty() { b"." } else { &ids }, out);
        let has_added = origins.iter().any(|origin| matches!(origin, Origin::Added(_)));
        let named = self
            .maps
            .entries(row)
            .take_while(|_| has_added)
            .map(|entry| (self.maps.keys.value(entry), entry));
        let mut entries = self.samples.indexes(named)?.into_iter();
        let Some(calls) = line.get(format + 1..) else { return Ok(()) };
        let mut starts = vec![0];
        for end in genomdb_kernels::positions(calls, *b":\t").chain([calls.len()]) {
            starts.push(end + 1);
            if calls.get(end) != Some(&b':') {
                put_call(&origins, (calls, &starts), entries.next().flatten(), out)?;
                starts.clear();
                starts.push(end + 1);
            }
        }
        Ok(())
    }

    /// Returns the new FORMAT of a row and the origins of its fields, given the FORMAT of its line.
    fn fields_of(&self, row: usize, format: &[u8]) -> (Vec<u8>, Vec<Origin<'_>>) {
        let old = format.split(|byte| *byte == b':').enumerate().filter(|(_, id)| !matches!(*id, b"" | b"."));
        let mut fields: Vec<_> = old.map(|(index, id)| (id, Origin::Line(index..index + 1))).collect();
        for field in &self.fields {
            let id = field.id.as_bytes();
            let known = fields.iter().position(|(known, _)| *known == id);
            let index = known.unwrap_or(if id == b"GT" { 0 } else { fields.len() });
            let has_value =
                self.maps.entries(row).any(|entry| field.view(|cells| !cells.is_missing(entry)).is_some());
            fields.splice(
                index..index + usize::from(known.is_some()),
                has_value.then_some((id, Origin::Added(field))),
            );
        }
        let (ids, mut origins): (Vec<_>, Vec<_>) = fields.into_iter().unzip();
        origins.dedup_by(|next, last| match (last, next) {
            (Origin::Line(last), Origin::Line(next)) if last.end == next.start => {
                last.end = next.end;
                true
            }
            _ => false,
        });
        (ids.join(&b':'), origins)
    }
}

/// Appends a tab and a call. `starts` are the offsets of its old fields in `calls`, and that of the next call.
#[inline]
fn put_call(
    origins: &[Origin<'_>],
    (calls, starts): (&[u8], &[usize]),
    entry: Option<usize>,
    out: &mut Vec<u8>,
) -> Result<(), Fault> {
    // Missing fields at the end of a call are left out, unless the line has them.
    let (mut separator, mut missing) = (b'\t', 0);
    let mut begin_field = |missing: &mut usize, out: &mut Vec<u8>| {
        (0..std::mem::take(missing))
            .for_each(|_| out.extend([std::mem::replace(&mut separator, b':'), b'.']));
        out.push(std::mem::replace(&mut separator, b':'));
    };
    for origin in origins {
        match origin {
            Origin::Line(indexes) => {
                let own = starts.get(indexes.start..starts.len().min(indexes.end + 1)).unwrap_or_default();
                if let [start, .., end] = *own {
                    begin_field(&mut missing, out);
                    genomdb_kernels::append_range(calls, start..end - 1, out);
                }
                missing += indexes.len() - own.len().saturating_sub(1);
            }
            Origin::Added(field)
                if let Some(entry) = entry
                    && let Some(cells) = field.view(|cells| !cells.is_missing(entry)) =>
            {
                begin_field(&mut missing, out);
                cells
                    .put(entry, b":", out)
                    .map_err(|reason| Fault::new(format!("FORMAT/{}", field.id), reason))?;
            }
            Origin::Added(_) => missing += 1,
        }
    }
    if separator == b'\t' {
        out.extend_from_slice(b"\t.");
    }
    Ok(())
}
