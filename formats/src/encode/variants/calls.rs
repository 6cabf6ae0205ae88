//! FORMAT and the sample columns of a VCF, of the map `genotypes`.

use arrow_array::RecordBatch;

use super::{Field, packed::Packed, samples::Samples};
use crate::packed_line;
use crate::{
    Fault,
    encode::{RowLayout, cells::Maps},
};

/// Where the lines of a source have the samples of the file.
#[derive(Debug)]
pub(super) struct Columns {
    /// For each sample of the file that the source has: its index in the file, and its column in the source.
    of_samples: Vec<[usize; 2]>,
    /// Whether the source has exactly the samples of the file, in their order.
    are_same: bool,
    /// The number of samples of the source, and that of the file.
    count: usize,
    file_count: usize,
}

impl Columns {
    pub(super) fn new(own: &[String], samples: &Samples) -> Self {
        let (are_same, mut of_samples) = (own == samples.names(), Vec::new());
        for (column, name) in own.iter().enumerate() {
            of_samples.extend(
                if are_same { Some(column) } else { samples.index(name) }.map(|index| [index, column]),
            );
        }
        Self { of_samples, are_same, count: own.len(), file_count: samples.len() }
    }
}

/// The calls of a batch.
pub(super) struct Calls<'a> {
    samples: &'a Samples,
    /// Whether the line has the calls.
    are_spelled: bool,
    genotypes: Option<Maps>,
    packed: Option<Packed>,
    fields: Vec<Field>,
}

/// FORMAT and the calls of a line.
#[derive(Default)]
pub(super) struct Spelled<'a> {
    pub(super) format: &'a [u8],
    /// The call of each sample of the file.
    pub(super) calls: Vec<Option<&'a [u8]>>,
}

impl<'a> Spelled<'a> {
    pub(super) fn new((text, columns): (&'a [u8], &Columns)) -> Self {
        let mut strings = genomdb_kernels::split(text, b'\t');
        let (format, own) = (strings.next().unwrap_or_default(), strings.collect::<Vec<_>>());
        let mut calls = vec![None; columns.file_count];
        for [index, column] in &columns.of_samples {
            calls.get_mut(*index).into_iter().for_each(|call| *call = own.get(*column).copied());
        }
        Self { format, calls }
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.format.split(|byte| *byte == b':')
    }
}

/// Returns the call of a sample that a record does not have; `first` is the first ID of FORMAT.
pub(super) fn no_call(first: Option<&[u8]>) -> &'static [u8] {
    if first == Some(b"GT") { b"./." } else { b"." }
}

impl<'a> Calls<'a> {
    pub(super) fn new(layout: &RowLayout, batch: &RecordBatch, samples: &'a Samples) -> Result<Self, Fault> {
        let column = layout.changed(batch, "genotypes");
        let packed = column.map_or(Ok(None), |column| Packed::new(column, samples))?;
        let genotypes = column.filter(|_| packed.is_none()).map(|column| Maps::new("genotypes", column));
        let genotypes = genotypes.transpose()?.flatten();
        let fields = genotypes.as_ref().map(|genotypes| Field::all("genotypes", genotypes.maps.values()));
        let are_spelled = layout.unchanged.contains("genotypes");
        Ok(Self { samples, are_spelled, fields: fields.transpose()?.unwrap_or_default(), genotypes, packed })
    }

    /// Returns a line as [`Calls::put`] needs it: a packed one is unpacked only if its calls are read one by one.
    pub(super) fn readable<'l>(
        &self,
        line: &'l [u8],
        columns: Option<&Columns>,
        buffer: &'l mut Vec<u8>,
    ) -> &'l [u8] {
        match columns.filter(|columns| !(self.are_spelled && columns.are_same)) {
            Some(columns) if self.packed.is_none() && !self.samples.is_empty() => {
                packed_line::unpacked(line, columns.count, buffer)
            }
            Some(columns) => packed_line::split(line, columns.count).map_or(line, |(site, _)| site),
            None => line,
        }
    }

    /// Appends FORMAT and the calls, each after a tab; `line` has those of the row's line.
    pub(super) fn put(
        &self,
        row: usize,
        line: Option<(&[u8], &Columns)>,
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        if let Some((text, _)) = line.filter(|(_, columns)| self.are_spelled && columns.are_same) {
            put_column(text, out);
            return Ok(());
        }
        if let Some(packed) = self.packed.as_ref().filter(|_| !self.samples.is_empty()) {
            packed.put((row, self.samples.len()), line, out);
            return Ok(());
        }
        let entries = self.entries(row)?;
        let spelled = line.map(Spelled::new).unwrap_or_default();
        match self.are_spelled && line.is_some() {
            _ if self.samples.is_empty() => {}
            true => {
                put_column(spelled.format, out);
                spelled
                    .calls
                    .iter()
                    .for_each(|call| put_column(call.unwrap_or(no_call(spelled.ids().next())), out));
            }
            false => return self.put_values(&entries, &spelled, out),
        }
        Ok(())
    }

    /// Returns the entry of the map for each sample of the file.
    fn entries(&self, row: usize) -> Result<Vec<Option<usize>>, Fault> {
        let entries = self
            .genotypes
            .iter()
            .flat_map(|own| own.entries(row).map(|entry| (own.keys.value(entry), entry)));
        self.samples.indexes(entries)
    }

    fn put_values(
        &self,
        entries: &[Option<usize>],
        spelled: &Spelled<'_>,
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        let has_value = |field: &Field| {
            entries.iter().flatten().any(|entry| field.view(|cells| !cells.is_missing(*entry)).is_some())
        };
        // The fields of the record, each with its index in the line's FORMAT.
        let fields =
            self.fields.iter().map(|field| (field, spelled.ids().position(|id| id == field.id.as_bytes())));
        let mut fields: Vec<_> =
            fields.filter(|(field, index)| index.is_some() || has_value(field)).collect();
        fields.sort_by_key(|(field, index)| (field.id != "GT", index.unwrap_or(usize::MAX)));
        let ids: Vec<&str> = fields.iter().map(|(field, _)| field.id.as_str()).collect();
        put_column(if ids.is_empty() { ".".to_owned() } else { ids.join(":") }.as_bytes(), out);
        let mut strings = Vec::new();
        for (sample, entry) in entries.iter().enumerate() {
            let Some(entry) = entry.filter(|_| !fields.is_empty()) else {
                put_column(no_call(ids.first().map(|id| id.as_bytes())), out);
                continue;
            };
            let call = spelled.calls.get(sample).copied().flatten();
            strings.clear();
            strings.extend(call.into_iter().flat_map(|call| call.split(|byte| *byte == b':')));
            let mut end = None;
            for (field, index) in &fields {
                out.push(if end.is_none() { b'\t' } else { b':' });
                let text =
                    index.and_then(|index| strings.get(index)).copied().filter(|text| !text.is_empty());
                let cells = field.view(|cells| !cells.is_missing(entry));
                match cells {
                    Some(cells) => cells
                        .put_as(entry, text, b":", out)
                        .map_err(|reason| Fault::new(format!("FORMAT/{}", field.id), reason))?,
                    None => out.push(b'.'),
                }
                // Missing fields at the end of a call are left out, unless the line has them.
                if cells.is_some() || text.is_some() || end.is_none() {
                    end = Some(out.len());
                }
            }
            out.truncate(end.unwrap_or(out.len()));
        }
        Ok(())
    }
}

#[inline]
pub(super) fn put_column(text: &[u8], out: &mut Vec<u8>) {
    out.push(b'\t');
    genomdb_kernels::append(text, out);
}
