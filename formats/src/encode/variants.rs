//! Rows as the lines of a VCF.

mod added;
mod calls;
mod info;
mod packed;
mod samples;

use std::collections::HashMap;

use arrow_array::{Array as _, Int64Array, LargeBinaryArray, RecordBatch, cast::AsArray as _};
use arrow_schema::{DataType, Fields, Schema};
use genomdb_genome::{
    Line, Lines, put_integer,
    schema::{ROW_COUNTS, ROW_FORMATS, ROW_LENGTH, variant::field_id},
    variant::{Number, Section, ValueKind, VariantField, numbers},
};

use super::{
    Loaded, RowLayout, Strings, Values,
    cells::{self, Cells, Positions},
    lines_of, row_error,
};
use crate::{
    Fault, FormatError,
    variants::{COUNTED_FIELDS, info_end, interval_of, put_recounted},
};
use added::AddedFields;
use calls::Calls;
use info::Info;
use samples::Samples;

/// The columns between POS and INFO.
const FIXED: [&str; 5] = ["id", "ref", "alt", "qual", "filter"];

const SET_END: &str = "a column named \"END\" sets that field";

/// Encodes rows as the lines of one VCF.
#[derive(Debug)]
pub struct VariantEncoder {
    layout: RowLayout,
    header: crate::variants::Version,
    /// The added fields that have a value for each allele.
    numbers: HashMap<String, Number>,
    /// The FORMAT fields that have a value for each allele or genotype.
    format_numbers: HashMap<String, Number>,
    samples: Samples,
    /// For each source, the column of its lines that each sample of the file has.
    sources: HashMap<String, calls::Columns>,
    /// The keys of AC and AN, if these are counted anew.
    recounted: Vec<&'static [u8]>,
}

impl VariantEncoder {
    /// Creates the encoder for a file with a `header` and its `samples`; `sources` have the samples of their lines.
    pub fn new<'a>(
        layout: RowLayout,
        (header, samples): (&[u8], &[String]),
        sources: impl Iterator<Item = (&'a str, &'a [String])>,
    ) -> Self {
        let samples = Samples::new(samples);
        let sources =
            sources.map(|(name, own)| (name.to_owned(), calls::Columns::new(own, &samples))).collect();
        let is_added = |id: &str| layout.added.iter().any(|added| added == id);
        let of = |wanted| {
            numbers(header).filter(move |own| own.0 == wanted).map(|(_, id, number)| (id.to_owned(), number))
        };
        Self {
            numbers: of(Section::Info).filter(|(id, _)| is_added(id)).collect(),
            format_numbers: of(Section::Format).collect(),
            layout,
            header: crate::variants::Version::parse(header),
            sources,
            samples,
            recounted: Vec::new(),
        }
    }

    /// Makes AC and AN count the calls that are written, unless the rows have a column of that name.
    #[doc(hidden)]
    #[must_use]
    pub fn recounting(self) -> Self {
        let is_added =
            |key: &[u8]| self.layout.added.iter().any(|id| key.strip_suffix(b"=") == Some(id.as_bytes()));
        Self { recounted: COUNTED_FIELDS.into_iter().filter(|key| !is_added(key)).collect(), ..self }
    }

    /// Encodes a batch, whose first row has this `number` among all.
    ///
    /// # Errors
    ///
    /// If VCF cannot hold a value; the error names the row and the field.
    pub fn encode(&self, batch: &RecordBatch, number: u64) -> Result<Lines, FormatError> {
        let mut rows = Rows::new(self, batch).map_err(|fault| row_error(number, None, fault))?;
        lines_of(batch, number, |row, text| rows.line(row, text))
    }
}

/// The columns of one batch.
struct Rows<'a> {
    encoder: &'a VariantEncoder,
    loaded: Loaded,
    contigs: Strings,
    positions: Positions,
    ends: Option<Int64Array>,
    /// Without INFO, the lengths of the variants that reach beyond their REF.
    lengths: Option<Int64Array>,
    fixed: Vec<Values>,
    info: Info,
    calls: Calls<'a>,
    added: Option<AddedFields<'a>>,
    /// The counts of the genotypes, if the file has no calls.
    counts: Option<LargeBinaryArray>,
    /// The line before its latest change.
    previous: Vec<u8>,
}

impl<'a> Rows<'a> {
    fn new(encoder: &'a VariantEncoder, batch: &RecordBatch) -> Result<Self, Fault> {
        let layout = &encoder.layout;
        Ok(Self {
            encoder,
            loaded: Loaded::new(batch)?,
            contigs: Strings::new(batch, "chrom")?,
            positions: Positions::new(["pos", "start"], batch, |batch, name| layout.changed(batch, name))?,
            ends: layout.changed(batch, "end").map(|ends| cells::integers("end", ends)).transpose()?,
            lengths: batch
                .column_by_name(ROW_LENGTH)
                .map(|lengths| cells::integers("end", lengths))
                .transpose()?,
            fixed: FIXED.iter().map(|name| layout.values(batch, name)).collect::<Result<_, _>>()?,
            info: Info::new(layout, batch)?,
            calls: Calls::new(layout, batch, &encoder.samples)?,
            added: AddedFields::new(batch, &encoder.samples)?,
            counts: batch.column_by_name(ROW_COUNTS).and_then(|counts| counts.as_binary_opt().cloned()),
            previous: Vec::new(),
        })
    }

    /// Adds END to the INFO that begins at an `offset`, if the line would otherwise lose the extent of its variant.
    fn put_end(&self, row: usize, offset: usize, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Some(lengths) = self.lengths.as_ref().filter(|lengths| lengths.is_valid(row)) else {
            return Ok(());
        };
        let ((start, end), info) =
            (interval_of(out, (self.encoder.header, 0))?, out.get(offset..).unwrap_or_default());
        if info_end(info).is_none() && end - start < lengths.value(row) {
            if info == b"." {
                out.truncate(offset)
            } else {
                out.push(b';')
            }
            out.extend_from_slice(b"END=");
            put_integer(start.saturating_add(lengths.value(row)), out);
        }
        Ok(())
    }

    /// Gives a finished line its added FORMAT fields, and its new counts of alleles.
    fn revise(&self, row: usize, line: &mut Vec<u8>, previous: &mut Vec<u8>) -> Result<(), Fault> {
        let VariantEncoder { samples, recounted, .. } = self.encoder;
        if let Some(added) = &self.added {
            std::mem::swap(line, previous);
            line.clear();
            added.check(row, previous, &self.encoder.format_numbers)?;
            added.put_line(row, previous, line)?;
        }
        let counts =
            self.counts.as_ref().filter(|counts| counts.is_valid(row)).map(|counts| counts.value(row));
        if !recounted.is_empty() && (!samples.is_empty() || counts.is_some()) {
            std::mem::swap(line, previous);
            line.clear();
            put_recounted(previous, (samples.len(), counts), recounted, line);
        }
        Ok(())
    }

    fn line<'t>(&mut self, row: usize, out: &'t mut Vec<u8>) -> Result<Line<'t>, Fault> {
        let (columns, mut buffer) = (self.loaded.for_source(row, &self.encoder.sources), Vec::new());
        let line =
            self.loaded.lines.get(row).map(|line| self.calls.readable(line.as_bytes(), columns, &mut buffer));
        let (mut tabs, mut start) = (genomdb_kernels::positions(line.unwrap_or_default(), *b"\t").take(8), 0);
        let mut spelled = std::iter::from_fn(|| {
            let end = tabs.next().unwrap_or(line?.len());
            line?.get(std::mem::replace(&mut start, end + 1)..end)
        });
        let (contig, name) =
            self.encoder.layout.contig(self.contigs.get(row), spelled.next().unwrap_or_default())?;
        out.extend_from_slice(name);
        out.push(b'\t');
        let (pos, spelled_pos) = (self.positions.get(row)?, spelled.next());
        match pos {
            Some(pos) => put_integer(pos, out),
            None => out.extend_from_slice(spelled_pos.unwrap_or_default()),
        }
        let has_moved = spelled_pos.is_some_and(|old| out.rsplit(|byte| *byte == b'\t').next() != Some(old));
        for (name, values) in FIXED.iter().zip(&self.fixed) {
            out.push(b'\t');
            values.put(row, spelled.next(), out).map_err(|reason| Fault::new(*name, reason))?;
        }
        out.push(b'\t');
        self.info.check_numbers(row, out, &self.encoder.numbers)?;
        let info = out.len();
        self.info.put(row, spelled.next(), out)?;
        if has_moved
            && pos.zip(info_end(out.get(info..).unwrap_or_default())).is_some_and(|(pos, end)| end < pos)
        {
            return Err(Fault::new("INFO/END", format!("it is before the new position; {SET_END}")));
        }
        self.put_end(row, info, out)?;
        self.calls.put(row, spelled.next().zip(columns), out)?;
        let mut previous = std::mem::take(&mut self.previous);
        self.revise(row, out, &mut previous)?;
        self.previous = previous;
        let (start, end) = interval_of(out, (self.encoder.header, self.encoder.samples.len()))?;
        match self.ends.as_ref().filter(|ends| ends.is_valid(row) && ends.value(row) != end) {
            Some(ends) => {
                let reason =
                    format!("it is {}, but POS, REF and INFO give {end}; {SET_END}", ends.value(row));
                Err(Fault::new("end", reason))
            }
            None => Ok(Line { contig: Some(contig), start, end, text: out }),
        }
    }
}

/// Returns the number of ALT alleles of a line.
fn alt_count(line: &[u8]) -> usize {
    let alt = line.split(|byte| *byte == b'\t').nth(4).filter(|alt| *alt != b".");
    alt.map_or(0, |alt| alt.split(|byte| *byte == b',').count())
}

/// Refuses a `count` of values that does not fit a record with so many ALT `alleles`, if it has any.
fn check_count(number: Number, alleles: usize, count: usize) -> Result<(), String> {
    if alleles > 0 && number.value_indexes(1, alleles, count).is_none() {
        return Err(format!(
            "{count} values do not fit Number={} with {alleles} alternate alleles",
            number.letter()
        ));
    }
    Ok(())
}

/// An INFO or FORMAT field, which has one column for each type that its sources give it.
struct Field {
    id: String,
    views: Vec<Cells>,
}

impl Field {
    /// Returns the fields of a struct.
    fn all(name: &str, column: &arrow_array::ArrayRef) -> Result<Vec<Self>, Fault> {
        let mut fields: Vec<Self> = Vec::new();
        for (view, values) in cells::fields(name, column)? {
            let (id, cells) = (field_id(&view), Cells::new(&format!("{name}.{view}"), &values)?);
            match fields.iter_mut().filter(|_| id != view).find(|field| field.id == id) {
                Some(field) => field.views.push(cells),
                None => fields.push(Self { id: id.to_owned(), views: vec![cells] }),
            }
        }
        Ok(fields)
    }

    /// Returns the first column with a value that `counts`.
    fn view(&self, counts: impl Fn(&Cells) -> bool) -> Option<&Cells> {
        self.views.iter().find(|cells| counts(cells))
    }
}

/// Returns the INFO and FORMAT fields that rows of a schema may have and their lines may not.
pub fn variant_fields(schema: &Schema, layout: &RowLayout) -> Vec<VariantField> {
    let changed = |name: &str| schema.field_with_name(name).ok().filter(|_| !layout.unchanged.contains(name));
    let of_struct = |data_type: &DataType| match data_type {
        DataType::Struct(fields) => fields.clone(),
        _ => Fields::empty(),
    };
    let info = changed("info").map(|info| of_struct(info.data_type())).unwrap_or_default();
    let of_calls = |name| match changed(name).map(arrow_schema::Field::data_type) {
        Some(DataType::Map(entries, _)) => {
            of_struct(entries.data_type()).get(1).map(|call| of_struct(call.data_type()))
        }
        _ => None,
    };
    let [format, added] = ["genotypes", ROW_FORMATS].map(|name| of_calls(name).unwrap_or_default());
    let format = format.iter().filter(|field| added.find(field_id(field.name())).is_none()).chain(&added);
    let is_kept = |name: &str| !layout.added.iter().any(|added| added == field_id(name));
    let info = info.iter().map(AsRef::as_ref).filter(|field| is_kept(field.name()));
    let info = info.chain(layout.added.iter().filter_map(|name| schema.field_with_name(name).ok()));
    let all = info.map(|field| (Section::Info, field));
    let all = all.chain(format.map(|field| (Section::Format, field.as_ref())));
    // A NULL without a type only removes its field.
    let all = all.filter(|(_, field)| !field.data_type().is_null());
    let described = all.filter_map(|(section, field)| {
        let mut shape = Cells::shape(field.data_type())?;
        if section == Section::Format {
            shape.kind = shape.kind.max(ValueKind::Integer);
        }
        Some(VariantField { section, id: field_id(field.name()).to_owned(), shape })
    });
    described.collect()
}
