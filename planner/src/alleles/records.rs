//! A column of new records, each with the mapping from its old alleles. NULL stands for a record that stays.

use std::sync::Arc;

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, Int64Array, ListArray, ListBuilder, StringArray, StringBuilder,
        StructArray,
    },
    datatypes::{DataType, Field, Fields, Int64Type},
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::variant::{Allele, Renumbering, Site};

use crate::functions::{
    internal::{Batch, value},
    list::{elements, strings},
};

/// The columns of a variant that a new record replaces.
pub(crate) const REPLACED: [&str; 5] = ["start", "end", "pos", "ref", "alt"];
/// The columns that [`OldRecords`] reads.
pub(crate) const READ: [&str; 4] = ["start", "end", "ref", "alt"];

fn fields() -> Fields {
    use DataType::{Int64, Utf8};
    let list = |element| DataType::new_list(element, true);
    let types = [Int64, Int64, Int64, Utf8, list(Utf8), Int64, list(Utf8), list(Int64)];
    let names = REPLACED.into_iter().chain(["old_end", "old_alleles", "numbers"]);
    names.zip(types).map(|(name, data_type)| Field::new(name, data_type, true)).collect()
}

pub(crate) fn record_type() -> DataType {
    DataType::Struct(fields())
}

/// Whether a column has the new records that a split has made.
pub fn is_new_record(data_type: &DataType) -> bool {
    *data_type == record_type()
}

/// The records of a batch before the change.
pub(crate) struct OldRecords {
    starts: Int64Array,
    ends: Int64Array,
    references: StringArray,
    pub(crate) alternatives: ListArray,
}

impl OldRecords {
    /// Reads four arguments from the `first` on: the columns [`READ`].
    pub(crate) fn from_batch(batch: &Batch, first: usize) -> Result<Self> {
        let (starts, ends) = (batch.integers(first)?, batch.integers(first + 1)?);
        Ok(Self {
            starts,
            ends,
            references: batch.strings(first + 2)?,
            alternatives: batch.lists(first + 3)?,
        })
    }

    /// Whether a record has a position and a REF.
    pub(crate) fn has_position(&self, row: usize) -> bool {
        self.starts.is_valid(row) && self.references.is_valid(row)
    }

    pub(crate) fn get(&self, row: usize) -> OldRecord<'_> {
        let [start, end] = [&self.starts, &self.ends].map(|column| value(column, row).unwrap_or(-1));
        let site = Site::new(start, end, value(&self.references, row).unwrap_or("."));
        OldRecord { site, alleles: site.alleles(strings(&self.alternatives, row)).collect() }
    }
}

pub(crate) struct OldRecord<'a> {
    pub(crate) site: Site<'a>,
    pub(crate) alleles: Vec<Allele<'a>>,
}

impl OldRecord<'_> {
    /// Returns REF and the ALTs.
    pub(crate) fn allele_strings(&self) -> Vec<String> {
        [self.site.reference]
            .into_iter()
            .chain(self.alleles.iter().map(|allele| allele.text))
            .map(str::to_owned)
            .collect()
    }

    /// Returns the record with other `alleles`, REF first, and the new number of each old one.
    pub(crate) fn rewritten(
        &self,
        (start, end): (i64, i64),
        alleles: Vec<String>,
        numbers: Vec<Option<usize>>,
    ) -> NewRecord {
        let renumbering =
            Renumbering::new(numbers, alleles.len()).with_alleles(self.allele_strings(), alleles);
        NewRecord { start, end, old_end: self.site.end, renumbering }
    }
}

pub(crate) struct NewRecord {
    pub(crate) start: i64,
    pub(crate) end: i64,
    pub(super) old_end: i64,
    pub(super) renumbering: Renumbering,
}

impl NewRecord {
    pub(crate) fn column(records: &[Option<Self>]) -> Result<ArrayRef> {
        let all = || records.iter().map(Option::as_ref);
        let integers = |of: fn(&Self) -> i64| -> ArrayRef {
            Arc::new(
                all().map(|record| record.map(of).filter(|position| *position >= 0)).collect::<Int64Array>(),
            )
        };
        let alleles = |side: usize, skipped: usize| -> ArrayRef {
            let mut lists = ListBuilder::new(StringBuilder::new());
            for alleles in
                all().map(|record| record?.renumbering.alleles().get(side).filter(|own| own.len() > skipped))
            {
                lists.append_option(
                    alleles
                        .map(|own| own.iter().skip(skipped).map(|allele| (allele != ".").then_some(allele))),
                );
            }
            Arc::new(lists.finish())
        };
        let numbers = all()
            .map(|record| Some(record?.renumbering.numbers().iter().map(|number| Some((*number)? as i64))));
        let columns = vec![
            integers(|record| record.start),
            integers(|record| record.end),
            integers(|record| record.start.saturating_add(1)),
            Arc::new(all().map(|record| record?.renumbering.alleles()[1].first()).collect::<StringArray>()),
            alleles(1, 1),
            integers(|record| record.old_end),
            alleles(0, 0),
            Arc::new(ListArray::from_iter_primitive::<Int64Type, _, _>(numbers)),
        ];
        Ok(Arc::new(StructArray::try_new(
            fields(),
            columns,
            Some(all().map(|record| record.is_some()).collect()),
        )?))
    }

    /// Reads a [`NewRecord::column`].
    pub(super) fn all(column: &ArrayRef) -> Result<Vec<Option<Self>>> {
        let columns =
            column.as_struct_opt().filter(|own| *own.fields() == fields()).map(StructArray::columns);
        let Some([starts, ends, _, references, alternatives, old_ends, old, numbers]) = columns else {
            return exec_err!("the argument is no column of records");
        };
        let (numbers, references) = (numbers.as_list::<i32>(), references.as_string::<i32>());
        let record = |row: usize| {
            let [start, end, old_end] =
                [starts, ends, old_ends].map(|own| value(own.as_primitive::<Int64Type>(), row).unwrap_or(-1));
            let new = [references.value(row)].into_iter().chain(strings(alternatives.as_list(), row));
            let (old, new): (_, Vec<_>) =
                (strings(old.as_list(), row).map(str::to_owned).collect(), new.map(str::to_owned).collect());
            let numbers = elements(numbers, row)
                .map(|index| Some(value(numbers.values().as_primitive::<Int64Type>(), index)? as usize));
            let renumbering = Renumbering::new(numbers.collect(), new.len())
                .without_shared_values()
                .with_alleles(old, new)
                .with_position(start.saturating_add(1));
            Self { start, end, old_end, renumbering }
        };
        Ok((0..column.len())
            .map(|row| (column.is_valid(row) && numbers.is_valid(row)).then(|| record(row)))
            .collect())
    }
}
