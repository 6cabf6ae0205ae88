//! The attributes of GFF3 and GTF, and the further columns of BED: the map `attributes` and the columns that a query adds.

use std::io::Write as _;

use arrow_array::RecordBatch;
use genomdb_genome::feature::{FeatureFormat, attribute};

use crate::{
    Fault,
    encode::{
        RowLayout,
        cells::{Cells, Maps, put_string},
    },
};

/// Keys and values in their order.
pub(super) type Pairs = Vec<(String, String)>;

/// The attributes of a batch.
pub(super) struct Attributes {
    /// Whether the line has the attributes.
    are_spelled: bool,
    maps: Option<(Maps, Cells)>,
    added: Vec<(String, Cells)>,
}

impl Attributes {
    pub(super) fn new(layout: &RowLayout, batch: &RecordBatch) -> Result<Self, Fault> {
        let maps = layout.changed(batch, "attributes").map(|column| Maps::new("attributes", column));
        let maps = maps
            .transpose()?
            .flatten()
            .map(|maps| Cells::new("attributes", maps.maps.values()).map(|values| (maps, values)));
        let are_spelled = layout.unchanged.contains("attributes");
        Ok(Self { are_spelled, maps: maps.transpose()?, added: layout.added_cells(batch)? })
    }

    /// Returns the attributes of a row with a name, whose line has the `spelled` ones.
    pub(super) fn pairs(&self, row: usize, format: FeatureFormat, name: &[u8], spelled: &Pairs) -> Pairs {
        let mut pairs = if self.are_spelled { spelled.clone() } else { Pairs::new() };
        if let Some((maps, values)) = &self.maps {
            maps.entries(row).for_each(|entry| push(maps.keys.value(entry), (values, entry), &mut pairs));
        }
        for (key, cells) in self.added.iter().filter(|_| format.is_gff()) {
            pairs.retain(|(known, _)| known != key);
            if !cells.is_missing(row) {
                push(key, (cells, row), &mut pairs);
            }
        }
        if format.is_gff() && name != b"." && attribute(&pairs, "Name").is_none() {
            pairs.push(("Name".to_owned(), String::from_utf8_lossy(name).into_owned()));
        }
        pairs
    }

    /// Appends the added columns of a BED line.
    pub(super) fn put_columns(&self, row: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
        self.added.iter().try_for_each(|(name, cells)| {
            out.push(b'\t');
            cells.put(row, b"", out).map_err(|reason| Fault::new(name, reason))
        })
    }
}

/// Adds a value under a key, or each value of a list.
fn push(key: &str, (cells, row): (&Cells, usize), pairs: &mut Pairs) {
    let (cells, items) = cells.items(row);
    pairs.extend(items.is_empty().then(|| (key.to_owned(), String::new())));
    for item in items {
        let mut text = Vec::new();
        match cells {
            Cells::Strings(strings) if !cells.is_missing(item) => text.extend(strings.value(item).bytes()),
            // Only strings can have characters that are refused.
            _ => _ = cells.put(item, b"", &mut text),
        }
        pairs.push((key.to_owned(), String::from_utf8_lossy(&text).into_owned()));
    }
}

/// Returns attributes as text. Their line has the `spelled` ones, and their `own` text if it is of this format.
pub(super) fn text(
    pairs: &Pairs,
    format: FeatureFormat,
    (spelled, own): (&Pairs, Option<&[u8]>),
) -> Result<Vec<u8>, Fault> {
    match format {
        FeatureFormat::IntervalList => return Ok(Vec::new()),
        FeatureFormat::Paf => {
            let reason = "PAF needs the unchanged attributes of a PAF record";
            return own
                .filter(|_| pairs == spelled)
                .map(<[u8]>::to_vec)
                .ok_or_else(|| Fault::new("attributes", reason));
        }
        _ => {}
    }
    // The text of the line stays, as long as the row begins with all of its attributes.
    let (mut out, new) = match own.zip(pairs.strip_prefix(spelled.as_slice())) {
        Some((text, [])) => return Ok(text.to_vec()),
        Some((text, new)) if !spelled.is_empty() && !format.is_bed() => (ended(text, format), new),
        _ => (Vec::new(), pairs.as_slice()),
    };
    match format {
        FeatureFormat::Gff3 => put_gff3(new, &mut out),
        FeatureFormat::Gtf => put_gtf(new, &mut out)?,
        _ => put_bed(new, &mut out)?,
    }
    out.extend((out.is_empty() && !format.is_bed()).then_some(b'.'));
    Ok(out)
}

/// Returns attributes to which more can be appended.
fn ended(text: &[u8], format: FeatureFormat) -> Vec<u8> {
    let text = text.trim_ascii_end();
    let end: &[u8] = if format == FeatureFormat::Gtf { b"; " } else { b";" };
    [text.strip_suffix(b";").unwrap_or(text), end].concat()
}

/// GFF3 has each key once, with commas between its values.
fn put_gff3(pairs: &[(String, String)], out: &mut Vec<u8>) {
    let escaped = |text: &str, out: &mut Vec<u8>| {
        for byte in text.bytes() {
            match byte {
                // Writing into memory does not fail.
                b'%' | b';' | b'=' | b'&' | b',' | ..b' ' | 0x7f => _ = write!(out, "%{byte:02X}"),
                _ => out.push(byte),
            }
        }
    };
    for (index, (key, _)) in pairs.iter().enumerate() {
        if pairs.iter().take(index).any(|(known, _)| known == key) {
            continue;
        }
        out.extend((index > 0).then_some(b';'));
        escaped(key, out);
        for (number, (_, value)) in pairs.iter().filter(|(known, _)| known == key).enumerate() {
            out.push(if number == 0 { b'=' } else { b',' });
            escaped(value, out);
        }
    }
}

fn put_gtf(pairs: &[(String, String)], out: &mut Vec<u8>) -> Result<(), Fault> {
    for (index, (key, value)) in pairs.iter().enumerate() {
        let fault = |reason| Fault::new(format!("attribute {key}"), reason);
        out.extend((index > 0).then_some(b' '));
        put_string(key.as_bytes(), b" ;", out).map_err(fault)?;
        out.extend_from_slice(b" \"");
        put_string(value.as_bytes(), b"\"", out).map_err(fault)?;
        out.extend_from_slice(b"\";");
    }
    Ok(())
}

fn put_bed(pairs: &[(String, String)], out: &mut Vec<u8>) -> Result<(), Fault> {
    pairs.iter().enumerate().try_for_each(|(index, (key, value))| {
        out.extend((index > 0).then_some(b'\t'));
        let value = if value.is_empty() { "." } else { value };
        put_string(value.as_bytes(), b"", out).map_err(|reason| Fault::new(key, reason))
    })
}
