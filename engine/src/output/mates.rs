//! Rows that are pairs of reads, with `seq1` and `seq2`, as the rows of single reads.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch},
    compute::{cast, interleave},
    datatypes::{DataType, Int64Type, Schema},
};

use super::{OutputError, ResultFileFormat, ResultFormat, ResultWriter, sequences::NOT_PRIMARY};

/// Returns the paths of R1 and R2, if a FASTQ or FASTA file has `{1,2}` in its name.
pub(crate) fn paths(path: &Path, format: Option<ResultFormat>) -> Option<[PathBuf; 2]> {
    let (before, after) = path.file_name()?.to_str()?.split_once("{1,2}")?;
    let format = format.or_else(|| ResultFileFormat::parse(path, None).ok()?.format)?;
    matches!(format, ResultFormat::Fasta | ResultFormat::Fastq)
        .then(|| [1, 2].map(|mate| path.with_file_name(format!("{before}{mate}{after}"))))
}

pub(crate) fn are_pairs(schema: &Schema) -> bool {
    ["seq", "seq1", "seq2"].map(|name| schema.index_of(name).is_ok()) == [false, true, true]
}

/// Returns the first and the second mates, with the same columns. A column without a suffix applies to both.
pub(crate) fn split(pairs: &RecordBatch) -> Result<[RecordBatch; 2], OutputError> {
    let mut mates: [Vec<(&str, ArrayRef)>; 2] = Default::default();
    for (field, column) in pairs.schema_ref().fields().iter().zip(pairs.columns()) {
        let name = field.name().as_str();
        let stem = name.strip_suffix(['1', '2']).unwrap_or(name);
        let own = ["1", "2"].map(|suffix| pairs.column_by_name(&[stem, suffix].concat()));
        let (stem, columns) = match own {
            [Some(first), Some(second)] => (stem, [Arc::clone(first), cast(second, first.data_type())?]),
            _ => (name, [column; 2].map(Arc::clone)),
        };
        if mates[0].iter().all(|(known, _)| *known != stem) {
            mates.iter_mut().zip(columns).for_each(|(mate, column)| mate.push((stem, column)));
        }
    }
    let [first, second] = mates.map(|columns| {
        let mates = RecordBatch::try_from_iter_with_nullable(
            columns.into_iter().map(|(name, own)| (name, own, true)),
        )?;
        check_primary(&mates).map(|()| mates)
    });
    Ok([first?, second?])
}

/// Refuses an alignment that a file of sequences would leave out, because its mate would then be out of step.
fn check_primary(reads: &RecordBatch) -> Result<(), OutputError> {
    let Some(flags) = reads.column_by_name("flag") else { return Ok(()) };
    let flags = cast(flags, &DataType::Int64)?;
    if flags.as_primitive::<Int64Type>().iter().flatten().any(|flag| flag & NOT_PRIMARY != 0) {
        let reason =
            "a mate is a secondary or supplementary alignment; pair only the rows with is_primary(flag)";
        return Err(arrow::error::ArrowError::ExternalError(reason.into()).into());
    }
    Ok(())
}

/// Writes the first and the second mate of each row in turn, to a writer of single reads.
pub(super) struct Interleaved<W>(pub(super) W);

impl<W: ResultWriter> ResultWriter for Interleaved<W> {
    fn write(&mut self, pairs: &RecordBatch) -> Result<(), OutputError> {
        let [first, second] = split(pairs)?;
        let indexes = Vec::from_iter((0..pairs.num_rows()).flat_map(|row| [(0, row), (1, row)]));
        let columns = first.columns().iter().zip(second.columns());
        let columns = columns.map(|(first, second)| interleave(&[first, second], &indexes));
        self.0.write(&RecordBatch::try_new(first.schema(), columns.collect::<Result<_, _>>()?)?)
    }

    fn finish(self: Box<Self>) -> Result<(), OutputError> {
        Box::new(self.0).finish()
    }
}
