//! Rows as alignment records.

use std::collections::HashMap;

use arrow_array::{Array as _, BinaryArray, Int64Array, RecordBatch, cast::AsArray as _};
use genomdb_genome::{
    alignment::{
        Cigar, CigarOperation, Record, Records,
        tag::{self, TagKey, TagType},
    },
    schema::{ROW_LONG_FIELDS, alignment::RAW_TAGS},
    variant::ValueKind,
};

use super::{
    Loaded, RowLayout, Strings,
    cells::{self, Cells, Positions, put_string},
    needed_integers, row_error,
};
use crate::{
    Fault, FormatError, Header, Renames,
    sam::{Numbers, Parser, parse_optional_field},
};

/// The fields that are strings, in the order in which the parser takes them.
const STRINGS: [&str; 6] = ["qname", "chrom", "cigar", "mate_chrom", "seq", "qual"];
/// The indexes of `chrom` and `mate_chrom` among them.
const CONTIGS: [usize; 2] = [1, 3];
const READ_GROUP: TagKey = TagKey(*b"RG");

/// Encodes rows as the alignments of one file.
#[derive(Debug)]
pub struct AlignmentEncoder {
    layout: RowLayout,
    header: Header,
    renames: HashMap<String, Renames>,
}

impl AlignmentEncoder {
    /// Creates the encoder; `renames` are those of the file's header, by source.
    pub fn new(layout: RowLayout, mut renames: HashMap<String, Renames>) -> Self {
        renames.retain(|_, own| own.by_tag().into_iter().any(|(_, renamed)| !renamed.is_empty()));
        Self { header: Header { contigs: layout.contigs.clone(), ..Header::default() }, layout, renames }
    }

    /// Encodes a batch, whose first row has this `number` among all.
    ///
    /// # Errors
    ///
    /// If a row is no valid alignment; the error names the row and the field.
    pub fn encode(&self, batch: &RecordBatch, number: u64) -> Result<Records, FormatError> {
        let columns = Columns::new(&self.layout, batch).map_err(|fault| row_error(number, None, fault))?;
        let loaded = batch.column_by_name(ROW_LONG_FIELDS).and_then(|long| long.as_binary_opt::<i32>());
        let strings = ["qname", "seq", "qual"]
            .into_iter()
            .filter_map(|name| Some(batch.column_by_name(name)?.as_string_opt::<i32>()?.offsets()));
        let long = strings.chain(columns.raw.iter().chain(loaded).map(BinaryArray::offsets));
        let mut out = Output::default();
        out.records.reserve(long.flat_map(|offsets| offsets.lengths()).sum());
        for (row, number) in (0..batch.num_rows()).zip(number..) {
            let record =
                loaded.map(|long| Record::of_long_fields(long.value(row)).filter(|_| long.is_valid(row)));
            let pushed = match record {
                Some(Some(record)) => self.push_loaded((&columns, row), record, &mut out),
                Some(None) => Err(Fault::new("qname", "the row has no record")),
                None => self.push((&columns, row), &mut out),
            };
            pushed.map_err(|fault| {
                let name = record.flatten().and_then(|record| std::str::from_utf8(record.name).ok());
                row_error(
                    number,
                    name.filter(|name| !name.is_empty()).or_else(|| columns.string(0, row)),
                    fault,
                )
            })?;
        }
        Ok(out.records)
    }

    /// Appends a row that has a column for each field.
    fn push(&self, (columns, row): (&Columns, usize), out: &mut Output) -> Result<(), Fault> {
        let strings: [_; STRINGS.len()] = std::array::from_fn(|index| columns.string(index, row));
        let raw = columns.raw.as_ref().filter(|raw| raw.is_valid(row)).map(|raw| raw.value(row));
        columns.tags(row, (raw.unwrap_or_default(), self.renames_of(columns, row)), &mut out.tags)?;
        columns.check_end(row, strings[2])?;
        let cells = strings.map(|text| text.unwrap_or("*").as_bytes());
        out.parser.push_values(columns.numbers(row)?, cells, &out.tags, &self.header, &mut out.records)
    }

    /// Appends a row whose long fields are those of a loaded `record`.
    fn push_loaded(
        &self,
        (columns, row): (&Columns, usize),
        record: Record<'_>,
        out: &mut Output,
    ) -> Result<(), Fault> {
        let renames = self.renames_of(columns, row);
        let has_new_tags = renames.is_some() || !columns.added.is_empty() || columns.read_groups.is_some();
        if has_new_tags {
            columns.tags(row, (record.tags, renames), &mut out.tags)?;
        }
        let contigs = CONTIGS.map(|index| columns.string(index, row).unwrap_or("*").as_bytes());
        let long = (record, has_new_tags.then_some(&out.tags[..]));
        out.parser.push_checked(columns.numbers(row)?, contigs, long, &self.header, &mut out.records)
    }

    /// Returns the new names of the read groups and programs of a row's source, if there are any.
    fn renames_of(&self, columns: &Columns, row: usize) -> Option<&Renames> {
        if self.renames.is_empty() { None } else { columns.loaded.for_source(row, &self.renames) }
    }
}

/// The records of one batch, and the buffers that make them.
#[derive(Default)]
struct Output {
    records: Records,
    parser: Parser,
    tags: Vec<u8>,
}

/// The columns of one batch.
struct Columns {
    loaded: Loaded,
    strings: Vec<Strings>,
    /// FLAG, MAPQ and TLEN.
    integers: [Int64Array; 3],
    positions: [Positions; 2],
    /// The ends, if a query has changed those of loaded reads.
    ends: Option<Int64Array>,
    /// The tags as BAM stores them, or else their `views`.
    raw: Option<BinaryArray>,
    views: Vec<(String, Cells)>,
    /// The tags that replace those of the same key.
    added: Vec<(String, Cells)>,
    read_groups: Option<Strings>,
}

impl Columns {
    /// Returns one of the [`STRINGS`], unless it is NULL or empty.
    fn string(&self, index: usize, row: usize) -> Option<&str> {
        self.strings.get(index)?.get(row).filter(|text| !text.is_empty())
    }

    fn new(layout: &RowLayout, batch: &RecordBatch) -> Result<Self, Fault> {
        let [flag, mapq, tlen] = ["flag", "mapq", "tlen"].map(|name| needed_integers(batch, name));
        let [own, mate] = [["pos", "start"], ["mate_pos", "mate_start"]]
            .map(|names| Positions::new(names, batch, RecordBatch::column_by_name));
        let tags = batch.column_by_name("tags").map(|tags| cells::fields("tags", tags)).transpose()?;
        let tags = tags.unwrap_or_default();
        let raw =
            tags.iter().find(|(name, _)| name == RAW_TAGS).and_then(|(_, raw)| raw.as_binary_opt().cloned());
        let views = tags.iter().filter(|_| raw.is_none());
        let views = views.map(|(name, values)| Ok((name.clone(), Cells::new(name, values)?)));
        Ok(Self {
            loaded: Loaded::new(batch)?,
            strings: STRINGS.iter().map(|name| Strings::new(batch, name)).collect::<Result<_, _>>()?,
            integers: [flag?, mapq?, tlen?],
            positions: [own?, mate?],
            ends: layout
                .changed(batch, "end")
                .filter(|_| !layout.unchanged.is_empty())
                .map(|ends| cells::integers("end", ends))
                .transpose()?,
            views: views.collect::<Result<_, Fault>>()?,
            raw,
            added: layout.added_cells(batch)?,
            read_groups: batch
                .column_by_name("read_group")
                .map(|_| Strings::new(batch, "read_group"))
                .transpose()?,
        })
    }

    fn numbers(&self, row: usize) -> Result<Numbers, Fault> {
        let [flag, mapq, tlen] =
            self.integers.each_ref().map(|column| column.is_valid(row).then(|| column.value(row)));
        let (flag, mapq) = (flag.ok_or_else(|| Fault::new("flag", "it is NULL"))?, mapq.unwrap_or(255));
        let [own, mate] = &self.positions;
        Ok(Numbers {
            flag: flag
                .try_into()
                .map_err(|_| Fault::new("flag", format!("{flag} is not from 0 to 65535")))?,
            start: own.get(row)?.unwrap_or(0) - 1,
            mapping_quality: mapq
                .try_into()
                .map_err(|_| Fault::new("mapq", format!("{mapq} is not from 0 to 255")))?,
            mate_start: mate.get(row)?.unwrap_or(0) - 1,
            template_length: tlen.unwrap_or(0),
        })
    }

    /// Refuses a mapped read whose CIGAR does not lead to its `end` (INTERVAL-1).
    fn check_end(&self, row: usize, cigar: Option<&str>) -> Result<(), Fault> {
        let Some((ends, cigar)) = self.ends.as_ref().filter(|ends| ends.is_valid(row)).zip(cigar) else {
            return Ok(());
        };
        let (Numbers { flag, start, .. }, mut bytes) = (self.numbers(row)?, Vec::new());
        let is_mapped = flag & 4 == 0 && CigarOperation::parse_into(cigar.as_bytes(), &mut bytes).is_ok();
        let end = start.saturating_add_unsigned(Cigar::from_bytes(&bytes).reference_length().max(1));
        match is_mapped && end != ends.value(row) {
            true => Err(Fault::new(
                "end",
                format!("it is {}, but POS and CIGAR give {end}; `subtract` clips reads", ends.value(row)),
            )),
            false => Ok(()),
        }
    }

    /// Replaces `out` by the tags of a row, as BAM stores them; it was loaded with the `raw` ones.
    fn tags(
        &self,
        row: usize,
        (raw, renames): (&[u8], Option<&Renames>),
        out: &mut Vec<u8>,
    ) -> Result<(), Fault> {
        out.clear();
        out.extend_from_slice(raw);
        self.views.iter().try_for_each(|(name, cells)| put_tag((name, None), cells, row, out))?;
        for (name, cells) in &self.added {
            let replaced =
                tag::tags(out).flatten().find(|old| old.key.0 == name.as_bytes()).map(|old| old.kind);
            remove(name.as_bytes(), out);
            put_tag((name, replaced), cells, row, out)?;
        }
        if let Some(groups) = &self.read_groups {
            replace(READ_GROUP, groups.get(row), out)?;
        }
        let by_tag = renames.iter().flat_map(|renames| renames.by_tag());
        for (key, renamed) in by_tag.filter(|(_, renamed)| !renamed.is_empty()) {
            let old = value(key, out).and_then(|old| std::str::from_utf8(old).ok());
            if let Some(new) = old.and_then(|old| renamed.get(old)) {
                replace(key, Some(new), out)?;
            }
        }
        Ok(())
    }
}

fn value(key: TagKey, tags: &[u8]) -> Option<&[u8]> {
    tag::tags(tags).flatten().find(|tag| tag.key == key).map(|tag| tag.value)
}

fn remove(key: &[u8], tags: &mut Vec<u8>) {
    let others: Vec<TagKey> =
        tag::tags(tags).flatten().map(|tag| tag.key).filter(|other| other.0 != key).collect();
    tag::keep(&std::mem::take(tags), &others, tags);
}

/// Gives a tag of type `Z` another value, or none.
fn replace(key: TagKey, new: Option<&str>, tags: &mut Vec<u8>) -> Result<(), Fault> {
    if value(key, tags) == new.map(str::as_bytes) {
        return Ok(());
    }
    remove(&key.0, tags);
    let Some(new) = new else { return Ok(()) };
    let mut text = format!("{key}:Z:").into_bytes();
    put_string(new.as_bytes(), b"", &mut text).map_err(|reason| Fault::new(key.to_string(), reason))?;
    parse_optional_field(&text, tags)
}

/// Appends a tag, unless its value is NULL.
fn put_tag(name: (&str, Option<TagType>), cells: &Cells, row: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
    tag_text(name, cells, row)?.map_or(Ok(()), |text| parse_optional_field(&text, out))
}

/// Returns a tag as SAM writes it. If the value fits, it has the type in its `name`, as `XS:A`, or that of the tag that
/// it has `replaced`, or the one that the specification or aligners give it.
fn tag_text(
    (name, replaced): (&str, Option<TagType>),
    cells: &Cells,
    row: usize,
) -> Result<Option<Vec<u8>>, Fault> {
    let (key, named) = name.split_once(':').unwrap_or((name, ""));
    let general = match (cells, cells.kind()) {
        (Cells::Strings(strings), _) if strings.is_valid(row) => "Z:",
        (Cells::Lists(lists, _), kind) if lists.is_valid(row) => match kind {
            ValueKind::Text => "Z:",
            ValueKind::Float => "B:f",
            ValueKind::Flag | ValueKind::Integer => "B:i",
        },
        _ if cells.is_missing(row) => return Ok(None),
        (_, ValueKind::Float) => "f:",
        _ => "i:",
    };
    let special = match (general, named, replaced, key) {
        ("Z:", "A", ..)
        | ("Z:", _, Some(TagType::Single(b'A')), _)
        | ("Z:", "", None, "RE" | "XS" | "XT" | "TS" | "ts" | "tp") => "A:".into(),
        ("Z:", "H", ..) | ("Z:", _, Some(TagType::Single(b'H')), _) => "H:".into(),
        ("i:", _, Some(TagType::Single(b'f')), _) => "f:".into(),
        ("B:i", _, Some(TagType::Array(element)), _) => format!("B:{}", char::from(element)),
        ("B:i", _, _, "ML") => "B:C".into(),
        _ => String::new(),
    };
    let mut value = Vec::new();
    if !cells.is_missing(row) {
        value.extend(general.starts_with('B').then_some(b','));
        cells.put(row, b"", &mut value).map_err(|reason| Fault::new(key, reason))?;
    }
    let text = |kind: &str| [key.as_bytes(), b":", kind.as_bytes(), &value].concat();
    let special = (!special.is_empty() && (special != "A:" || value.len() == 1)).then(|| text(&special));
    Ok(special
        .filter(|text| parse_optional_field(text, &mut Vec::new()).is_ok())
        .or_else(|| Some(text(general))))
}

/// Returns for each row the columns with a name of two characters as the tags of a SAM line, each after a tab.
///
/// # Errors
///
/// If a tag cannot hold a value; the first row has this `number` among all.
pub fn tags_as_text(batch: &RecordBatch, number: u64) -> Result<Vec<String>, FormatError> {
    let mut strings = vec![String::new(); batch.num_rows()];
    let columns = batch.schema_ref().fields().iter().zip(batch.columns());
    for (field, column) in columns.filter(|(field, _)| super::RecordFormat::Alignments.can_add(field)) {
        let cells = Cells::new(field.name(), column).map_err(|fault| row_error(number, None, fault))?;
        for (row, text) in strings.iter_mut().enumerate() {
            let tag = tag_text((field.name(), None), &cells, row)
                .map_err(|fault| row_error(number + row as u64, None, fault))?;
            text.extend(tag.map(|tag| format!("\t{}", String::from_utf8_lossy(&tag))));
        }
    }
    Ok(strings)
}
