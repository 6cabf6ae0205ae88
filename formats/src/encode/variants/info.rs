//! The column INFO of a VCF, of the struct `info` and the columns that a query adds.

use std::collections::HashMap;

use arrow_array::RecordBatch;
use genomdb_genome::variant::Number;

use super::{Field, alt_count, check_count};
use crate::{
    Fault,
    encode::{RowLayout, cells::Cells},
};

/// The INFO fields of a batch.
pub(super) struct Info {
    fields: Vec<Field>,
    by_id: foldhash::HashMap<Vec<u8>, usize>,
    /// Whether the fields of a line that are not among `fields` are part of the row.
    is_spelled: bool,
    /// Which of `fields` the current line has named.
    named: Vec<bool>,
}

impl Info {
    pub(super) fn new(layout: &RowLayout, batch: &RecordBatch) -> Result<Self, Fault> {
        let own = layout.changed(batch, "info").map(|info| Field::all("info", info)).transpose()?;
        let mut fields = own.unwrap_or_default();
        fields.retain(|field| !layout.added.contains(&field.id));
        fields.extend(
            layout.added_cells(batch)?.into_iter().map(|(id, cells)| Field { id, views: vec![cells] }),
        );
        let by_id = fields.iter().map(|field| field.id.clone().into_bytes()).zip(0..).collect();
        Ok(Self { fields, by_id, is_spelled: layout.unchanged.contains("info"), named: Vec::new() })
    }

    /// Checks that the fields with these `numbers` have a value for each allele of a line, which is written up to INFO.
    pub(super) fn check_numbers(
        &self,
        row: usize,
        line: &[u8],
        numbers: &HashMap<String, Number>,
    ) -> Result<(), Fault> {
        for (id, number) in numbers {
            let field = self.by_id.get(id.as_bytes()).and_then(|index| self.fields.get(*index));
            let Some(cells) = field.and_then(|field| field.view(|cells| !cells.is_missing(row))) else {
                continue;
            };
            check_count(*number, alt_count(line), cells.items(row).1.len()).map_err(|reason| {
                Fault::new(format!("INFO/{id}"), format!("{reason}; split_multiallelic gives each a record"))
            })?;
        }
        Ok(())
    }

    /// Appends the fields in the order of the line, and then those that the line lacks.
    pub(super) fn put(&mut self, row: usize, spelled: Option<&[u8]>, out: &mut Vec<u8>) -> Result<(), Fault> {
        if let Some(spelled) = spelled.filter(|_| self.is_spelled && self.fields.is_empty()) {
            out.extend_from_slice(spelled);
            return Ok(());
        }
        let start = out.len();
        self.named.clear();
        self.named.resize(self.fields.len(), false);
        let entries = spelled.unwrap_or_default().split(|byte| *byte == b';');
        for entry in entries.filter(|entry| !matches!(*entry, b"" | b".")) {
            let mut parts = entry.splitn(2, |byte| *byte == b'=');
            let (id, value) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
            match self.by_id.get(id).and_then(|index| self.fields.get(*index).zip(self.named.get_mut(*index)))
            {
                Some((field, is_named @ false)) => {
                    *is_named = true;
                    put_field(field, row, Some((entry, value)), out)?;
                }
                None if self.is_spelled => put_entry(entry, out),
                _ => {}
            }
        }
        for (field, _) in self.fields.iter().zip(&self.named).filter(|(_, is_named)| !**is_named) {
            put_field(field, row, None, out)?;
        }
        if out.len() == start {
            out.push(b'.');
        } else {
            out.pop();
        }
        Ok(())
    }
}

fn put_entry(entry: &[u8], out: &mut Vec<u8>) {
    out.extend_from_slice(entry);
    out.push(b';');
}

/// Appends a field and a semicolon, if the row has it; `spelled` is its entry in the line, and the value of that.
fn put_field(
    field: &Field,
    row: usize,
    spelled: Option<(&[u8], &[u8])>,
    out: &mut Vec<u8>,
) -> Result<(), Fault> {
    let is_set =
        |cells: &Cells| !cells.is_missing(row) && !matches!(cells, Cells::Flags(flags) if !flags.value(row));
    match (field.view(is_set), spelled) {
        (Some(Cells::Flags(_)), _) => put_entry(spelled.map_or(field.id.as_bytes(), |(entry, _)| entry), out),
        (Some(cells), _) => {
            out.extend_from_slice(field.id.as_bytes());
            out.push(b'=');
            let value = spelled.map(|(_, value)| value).filter(|value| !value.is_empty());
            let put = cells.put_as(row, value, b";", out);
            put.map_err(|reason| Fault::new(format!("INFO/{}", field.id), reason))?;
            out.push(b';');
        }
        // `DP=.` is read as NULL.
        (None, Some((entry, b".")))
            if !matches!(field.views.first(), Some(Cells::Flags(_) | Cells::Lists(..))) =>
        {
            put_entry(entry, out);
        }
        (None, _) => {}
    }
    Ok(())
}
