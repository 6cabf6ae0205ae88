//! The files of a statement that writes one for each value of a column: their names, and which rows they take.

use std::{
    collections::{HashMap, HashSet},
    path::{Path, PathBuf},
};

use arrow::{
    array::{Array as _, AsArray as _, BooleanArray, RecordBatch},
    compute::{cast, filter_record_batch},
    datatypes::DataType,
};

use super::refused;
use crate::{
    QueryError,
    files::{escaped, is_url},
    output,
};

/// One of the files.
#[derive(Clone, Debug, Default)]
pub(super) struct Part {
    pub(super) path: PathBuf,
    /// The value of the column.
    pub(super) value: Option<String>,
    /// The places of the samples whose calls are written, if not all.
    pub(super) samples: Option<Vec<usize>>,
}

/// The files that rows go to.
pub(super) enum Route {
    /// All rows go to every file.
    All(usize),
    /// The rows with a value go to its file; rows with other values are for other files.
    ByValue { column: String, files: HashMap<Option<String>, usize> },
}

/// Returns a file for each value of a column.
pub(super) fn parts(path: &Path, column: &str, values: Vec<Option<String>>) -> Result<Vec<Part>, QueryError> {
    let mut names = HashSet::new();
    let part = |value: Option<String>| {
        let shown = value.as_deref().unwrap_or("none");
        let path =
            named(path, if column == "source" { divided(Path::new(shown)).0 } else { shown.to_owned() });
        if !names.insert(path.clone()) {
            return Err(QueryError::invalid(format!(
                "two values would be written to the same file {}",
                path.display()
            )));
        }
        Ok(Part { path, value, samples: None })
    };
    values.into_iter().map(part).collect()
}

/// Returns the name of the file for a value, which comes before the ending: `calls.NA12878.vcf.gz`.
fn named(path: &Path, value: String) -> PathBuf {
    let (stem, ending) = divided(path);
    let value: String = value.chars().map(|c| if c == '/' || c.is_control() { '_' } else { c }).collect();
    let value = if path.to_str().is_some_and(is_url) { escaped(&value) } else { value };
    path.with_file_name(format!("{stem}.{value}{ending}"))
}

/// Divides the name of a file: `calls`, and `.vcf.gz`.
fn divided(path: &Path) -> (String, String) {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let (ending, is_compressed) = output::ending(path);
    let packed = if is_compressed { name.rsplit('.').next().map_or(0, |ending| ending.len() + 1) } else { 0 };
    let length = packed + ending.map_or(0, |ending| ending.len() + 1);
    let (stem, ending) = name.split_at_checked(name.len().saturating_sub(length)).unwrap_or((&name, ""));
    (stem.to_owned(), ending.to_owned())
}

impl Route {
    /// Divides rows among the files.
    pub(super) fn divide(&self, batch: RecordBatch) -> Result<Vec<(usize, RecordBatch)>, QueryError> {
        let (column, files) = match self {
            Self::All(files) => return Ok((0..*files).map(|file| (file, batch.clone())).collect()),
            Self::ByValue { column, files } => (column, files),
        };
        let missing = || QueryError::invalid(format!("the rows have no column `{column}`"));
        let values =
            cast(batch.column_by_name(column).ok_or_else(missing)?, &DataType::Utf8).map_err(refused)?;
        let values = values.as_string::<i32>();
        let mut of_rows = Vec::with_capacity(values.len());
        let mut last: Option<(Option<&str>, Option<usize>)> = None;
        for value in values {
            // Most rows have the value of the row before.
            let file = match last {
                Some((known, file)) if known == value => file,
                _ => files.get(&value.map(str::to_owned)).copied(),
            };
            last = Some((value, file));
            of_rows.push(file);
        }
        let mut wanted: Vec<usize> = of_rows.iter().flatten().copied().collect();
        wanted.sort_unstable();
        wanted.dedup();
        let of_file = |file: usize| {
            let mask: BooleanArray = of_rows.iter().map(|found| Some(*found == Some(file))).collect();
            filter_record_batch(&batch, &mask).map(|batch| (file, batch)).map_err(refused)
        };
        wanted.into_iter().map(of_file).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_stands_before_the_ending() {
        for (path, value, expected) in [
            ("a/calls.vcf.gz", "NA1", "a/calls.NA1.vcf.gz"),
            ("x.bam", "lib/1", "x.lib_1.bam"),
            ("x.GZ", "1", "x.1.GZ"),
            ("out", "chr1", "out.chr1"),
            ("s3://b/x.bam", "5%41?", "s3://b/x.5%2541%3F.bam"),
        ] {
            assert_eq!(named(Path::new(path), value.to_owned()), Path::new(expected));
        }
        let values = ["a/b", "a_b"].map(|value| Some(value.to_owned())).to_vec();
        assert!(parts(Path::new("x.bam"), "lib", values).unwrap_err().to_string().contains("x.a_b.bam"));
    }
}
