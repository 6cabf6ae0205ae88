//! The files of a statement that writes one for each value of a column: their names, and which rows they take.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray, UInt32Array},
    compute::{cast, take_record_batch},
};
use genomdb_formats::Renames;
use genomdb_genome::schema::ROW_SOURCE;
use genomdb_planner::PARTITION;

use super::{refused, seen::strings};
use crate::{
    QueryError,
    files::{escaped, is_url},
    output,
};

/// The paths of the files, none of which may be given twice.
pub(super) struct Names<'a> {
    path: &'a Path,
    taken: HashSet<PathBuf>,
}

impl<'a> Names<'a> {
    pub(super) fn new(path: &'a Path) -> Self {
        Self { path, taken: HashSet::new() }
    }

    /// Returns the path of the file for a value of a column.
    pub(super) fn of(&mut self, column: &str, value: Option<&str>) -> Result<PathBuf, QueryError> {
        let shown = value.unwrap_or("none");
        let path =
            named(self.path, if column == "source" { divided(Path::new(shown)).0 } else { shown.to_owned() });
        match self.taken.insert(path.clone()) {
            true => Ok(path),
            false => Err(refused(format!("two values would be written to the same file {}", path.display()))),
        }
    }
}

/// Returns the name of the file for a value, which comes before the extension: `calls.NA12878.vcf.gz`.
fn named(path: &Path, value: String) -> PathBuf {
    let (stem, ending) = divided(path);
    let value: String = value.chars().map(|c| if c == '/' || c.is_control() { '_' } else { c }).collect();
    let value = if path.to_str().is_some_and(is_url) { escaped(&value) } else { value };
    path.with_file_name(format!("{stem}.{value}{ending}"))
}

/// Divides the name of a file: `calls`, and `.vcf.gz`.
fn divided(path: &Path) -> (String, String) {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let (ending, is_compressed) = output::extension(path);
    let packed = if is_compressed { name.rsplit('.').next().map_or(0, |ending| ending.len() + 1) } else { 0 };
    let length = packed + ending.map_or(0, |ending| ending.len() + 1);
    let (stem, ending) = name.split_at_checked(name.len().saturating_sub(length)).unwrap_or((&name, ""));
    (stem.to_owned(), ending.to_owned())
}

/// Divides rows by the IDs that read groups have in a merged header: different groups of two sources may share an ID.
pub(super) fn with_renamed_groups(
    batch: RecordBatch,
    renamed: &HashMap<String, Renames>,
) -> Result<RecordBatch, QueryError> {
    if renamed.is_empty() {
        return Ok(batch);
    }
    let Some((sources, groups)) = strings(&batch, ROW_SOURCE)?.zip(strings(&batch, PARTITION)?) else {
        return Ok(batch);
    };
    let new = |source: Option<&str>, id: Option<&str>| {
        renamed.get(source?)?.read_groups.get(id?).map(String::as_str)
    };
    let groups: ArrayRef = Arc::new(
        sources.iter().zip(&groups).map(|(source, id)| new(source, id).or(id)).collect::<StringArray>(),
    );
    let columns = batch.schema_ref().fields().iter().zip(batch.columns());
    let columns = columns
        .map(|(field, own)| cast(if field.name() == PARTITION { &groups } else { own }, field.data_type()));
    columns
        .collect::<Result<_, _>>()
        .and_then(|columns| RecordBatch::try_new(batch.schema(), columns))
        .map_err(refused)
}

/// Divides rows by the values of a column.
pub(super) fn divide(
    batch: &RecordBatch,
    column: &str,
) -> Result<Vec<(Option<String>, RecordBatch)>, QueryError> {
    divide_by(batch, column, |value| value.map(str::to_owned))
}

/// Divides rows by a function of the values of a column.
pub(super) fn divide_by<Key: Ord>(
    batch: &RecordBatch,
    column: &str,
    mut key: impl FnMut(Option<&str>) -> Key,
) -> Result<Vec<(Key, RecordBatch)>, QueryError> {
    let values =
        strings(batch, column)?.ok_or_else(|| refused(format!("the rows have no column `{column}`")))?;
    let mut of_values: BTreeMap<Option<&str>, Vec<u32>> = BTreeMap::new();
    values.iter().zip(0..).for_each(|(value, row)| of_values.entry(value).or_default().push(row));
    let mut of_keys = BTreeMap::<Key, Vec<u32>>::new();
    of_values.into_iter().for_each(|(value, rows)| of_keys.entry(key(value)).or_default().extend(rows));
    let part = |(key, rows): (Key, Vec<u32>)| {
        let is_all = rows.len() == batch.num_rows();
        let part =
            if is_all { Ok(batch.clone()) } else { take_record_batch(batch, &UInt32Array::from(rows)) };
        Ok((key, part.map_err(refused)?))
    };
    of_keys.into_iter().map(part).collect()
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
        let mut names = Names::new(Path::new("x.bam"));
        names.of("lib", Some("a/b")).unwrap();
        assert!(names.of("lib", Some("a_b")).unwrap_err().to_string().contains("x.a_b.bam"));
    }
}
