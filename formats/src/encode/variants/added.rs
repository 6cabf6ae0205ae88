//! The FORMAT fields that a query adds to the calls of a VCF, changes or removes.

use std::collections::HashMap;

use arrow_array::RecordBatch;
use genomdb_genome::{schema::ROW_FORMATS, variant::Number};

use super::{Field, calls::put_column, samples::Samples};
use crate::{Fault, encode::cells::Maps, packed_line};

/// The added fields of a batch.
pub(super) struct AddedFields<'a> {
    samples: &'a Samples,
    maps: Maps,
    fields: Vec<Field>,
}

/// The origin of one field of the new calls.
enum Origin<'a> {
    /// The index in the old FORMAT.
    Line(usize),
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
        let alt = genomdb_kernels::split(line, b'\t').nth(4).filter(|alt| *alt != b".");
        let (alleles, mut text) =
            (alt.map_or(0, |alt| genomdb_kernels::split(alt, b',').count()), Vec::new());
        for field in &self.fields {
            let (number, mut checked) = (numbers.get(&field.id).filter(|_| alleles > 0), None);
            let fault = |reason| Err(Fault::new(format!("FORMAT/{}", field.id), reason));
            for entry in self.maps.entries(row).take_while(|_| number.is_some() || field.id == "GT") {
                let Some(cells) = field.view(|cells| !cells.is_missing(entry)) else { continue };
                let count = cells.items(entry).1.len();
                if let Some(number) = number {
                    if checked.replace(count) != Some(count)
                        && number.value_indexes(1, alleles, count).is_none()
                    {
                        let letter = number.letter();
                        return fault(format!(
                            "{count} values do not fit Number={letter} with {alleles} alternate alleles"
                        ));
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
        let site = genomdb_kernels::positions(line, *b"\t").nth(7).unwrap_or(line.len());
        let mut columns = genomdb_kernels::split(line.get(site + 1..).unwrap_or_default(), b'\t');
        let fields = self.fields_of(row, columns.next().unwrap_or_default());
        out.extend_from_slice(line.split_at(site).0);
        let ids = Vec::from_iter(fields.iter().map(|(id, _)| *id)).join(&b':');
        put_column(if ids.is_empty() { b"." } else { &ids }, out);
        let entries =
            self.samples.indexes(self.maps.entries(row).map(|entry| (self.maps.keys.value(entry), entry)))?;
        let mut values = Vec::new();
        for (entry, call) in entries.into_iter().zip(columns) {
            values.clear();
            values.extend(genomdb_kernels::split(call, b':'));
            out.push(b'\t');
            // Missing fields at the end of a call are left out, unless the line has them.
            let mut end = out.len() + 1;
            for (_, origin) in &fields {
                match origin {
                    Origin::Line(index) if let Some(value) = values.get(*index) => {
                        genomdb_kernels::append(value, out)
                    }
                    Origin::Added(field)
                        if let Some(entry) = entry
                            && let Some(cells) = field.view(|cells| !cells.is_missing(entry)) =>
                    {
                        cells
                            .put(entry, b":", out)
                            .map_err(|reason| Fault::new(format!("FORMAT/{}", field.id), reason))?;
                    }
                    _ => {
                        out.extend_from_slice(b".:");
                        continue;
                    }
                }
                end = out.len();
                out.push(b':');
            }
            out.resize(end, b'.');
        }
        Ok(())
    }

    /// Returns the IDs and the origins of a row's fields, given the FORMAT of its line.
    fn fields_of<'f>(&'f self, row: usize, format: &'f [u8]) -> Vec<(&'f [u8], Origin<'f>)> {
        let old = format.split(|byte| *byte == b':').enumerate().filter(|(_, id)| !matches!(*id, b"" | b"."));
        let mut fields: Vec<_> = old.map(|(index, id)| (id, Origin::Line(index))).collect();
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
        fields
    }
}
