//! The attributes of GFF3 and GTF, and the further columns of BED: the map `attributes` and the columns that a query adds.

use std::io::Write as _;

use arrow_array::RecordBatch;
use genomdb_genome::feature::FeatureFormat;

use crate::{
    Fault,
    encode::{
        RowLayout,
        cells::{Cells, Maps, put_string},
    },
};

/// Keys and values in their order.
type Pairs = Vec<(String, String)>;

/// The attributes of a batch.
pub(super) struct Attributes {
    /// Whether the line has the attributes.
    are_spelled: bool,
    maps: Option<(Maps, Cells)>,
    added: Vec<(String, Cells)>,
}

impl Attributes {
    pub(super) fn of(layout: &RowLayout, batch: &RecordBatch) -> Result<Self, Fault> {
        let maps = layout.changed(batch, "attributes").map(|column| Maps::of("attributes", column));
        let maps = maps
            .transpose()?
            .flatten()
            .map(|maps| Cells::of("attributes", maps.maps.values()).map(|values| (maps, values)));
        let are_spelled = layout.unchanged.contains("attributes");
        Ok(Self { are_spelled, maps: maps.transpose()?, added: layout.added_cells(batch)? })
    }

    /// Returns the attributes of a row with a name and a type; `line` has the format and the attributes of its line.
    pub(super) fn text(
        &self,
        row: usize,
        format: FeatureFormat,
        (name, kind): (&[u8], &[u8]),
        line: Option<(FeatureFormat, &[u8])>,
    ) -> Result<Vec<u8>, Fault> {
        let mut spelled = Pairs::new();
        if let Some((source, text)) = line.filter(|(_, text)| *text != b".") {
            source.attributes(&String::from_utf8_lossy(text), |key, value| {
                spelled.push((key.into(), value.into()))
            });
        }
        let mut pairs = if self.are_spelled { spelled.clone() } else { Pairs::new() };
        if let Some((maps, values)) = &self.maps {
            maps.entries(row).for_each(|entry| push(maps.keys.value(entry), (values, entry), &mut pairs));
        }
        let own = line.filter(|(source, _)| *source == format).map(|(_, text)| text);
        match format {
            FeatureFormat::IntervalList => return Ok(Vec::new()),
            FeatureFormat::Paf => {
                let reason = "PAF needs the unchanged attributes of a PAF record";
                let own = own.filter(|_| pairs == spelled);
                return own.map(<[u8]>::to_vec).ok_or_else(|| Fault::new("attributes", reason));
            }
            _ => {}
        }
        if !format.is_bed() {
            for (key, cells) in &self.added {
                pairs.retain(|(known, _)| known != key);
                if !cells.is_missing(row) {
                    push(key, (cells, row), &mut pairs);
                }
            }
            if name != b"." && value(&pairs, "Name").is_none() {
                pairs.push(("Name".to_owned(), String::from_utf8_lossy(name).into_owned()));
            }
            if own.is_none() {
                link(format, kind, &mut pairs)?;
            }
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

fn value<'a>(pairs: &'a Pairs, key: &str) -> Option<&'a String> {
    pairs.iter().find(|(known, _)| known == key).map(|(_, value)| value)
}

/// Gives a feature of another format the attributes by which this one links genes, transcripts and their parts.
fn link(format: FeatureFormat, kind: &[u8], pairs: &mut Pairs) -> Result<(), Fault> {
    let [gene, transcript] = ["gene_id", "transcript_id"].map(|key| value(pairs, key).cloned());
    if format == FeatureFormat::Gtf {
        let reason = "GTF needs the attribute `gene_id`; add a column of that name";
        return gene.map(|_| ()).ok_or_else(|| Fault::new("attributes", reason));
    }
    if value(pairs, "ID").or(value(pairs, "Parent")).is_none() {
        let (id, parent) = match kind {
            b"gene" => (gene, None),
            b"transcript" | b"mRNA" => (transcript, gene),
            _ => (None, transcript),
        };
        let links = [("ID", id), ("Parent", parent)].into_iter();
        pairs.splice(
            ..0,
            links.filter_map(|(key, value)| Some((key.to_owned(), value.filter(|id| !id.is_empty())?))),
        );
    }
    Ok(())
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
