//! Columns of packed genotypes: bytes for each variant, and, if these have the samples' codes, the roster of the samples.

use std::sync::Arc;

use arrow::{
    array::{
        Array, ArrayRef, AsArray as _, BinaryArray, DictionaryArray, Int32Array, LargeBinaryArray, MapArray,
        StringArray, StructArray,
    },
    buffer::{NullBuffer, OffsetBuffer},
    compute::cast,
    datatypes::{DataType, Field, Fields, Int32Type},
};
use datafusion::common::{Result, exec_err, internal_datafusion_err};
use genomdb_genome::variant::{Calls, CallsBuilder, NO_VALUE, Roster};

fn fields() -> Fields {
    let rosters = DataType::Dictionary(DataType::Int32.into(), DataType::Binary.into());
    vec![Field::new("samples", rosters, true), Field::new("calls", counts_type(), true)].into()
}

/// Returns the type of packed genotypes with their samples.
pub(crate) fn packed_type() -> DataType {
    DataType::Struct(fields())
}

/// Returns the type of packed genotypes of which only the counts are read.
pub(crate) const fn counts_type() -> DataType {
    DataType::LargeBinary
}

/// A column of packed genotypes with their samples.
#[derive(Clone, Debug)]
pub struct PackedArray {
    /// The roster of each row.
    pub keys: Int32Array,
    /// The bytes of [rosters](genomdb_genome::variant::Roster).
    pub rosters: BinaryArray,
    /// The genotypes of each row.
    pub calls: LargeBinaryArray,
}

impl PackedArray {
    /// Reads a column, which may also be the map `genotypes`.
    ///
    /// # Errors
    ///
    /// If it is neither.
    pub fn of(array: &ArrayRef) -> Result<Self> {
        if let Some(genotypes) = array.as_map_opt() {
            return Self::from_map(genotypes, |_, number, _| number);
        }
        let read = || {
            let [samples, calls] = array.as_struct_opt()?.columns() else { return None };
            let (samples, calls) = (samples.as_dictionary_opt::<Int32Type>()?, calls.as_binary_opt::<i64>()?);
            let nulls = NullBuffer::union(array.nulls(), calls.nulls());
            let calls = LargeBinaryArray::new(calls.offsets().clone(), calls.values().clone(), nulls);
            Some(Self {
                keys: samples.keys().clone(),
                rosters: samples.values().as_binary_opt()?.clone(),
                calls,
            })
        };
        read().ok_or_else(|| internal_datafusion_err!("{} is not the type of genotypes", array.data_type()))
    }

    /// Returns the rows of one roster, which is the only value of `rosters`.
    pub fn of_one_roster(rosters: BinaryArray, calls: LargeBinaryArray) -> Self {
        Self { keys: Int32Array::from_value(0, calls.len()), rosters, calls }
    }

    /// Returns the bytes that `put` appends for each of so many rows; a row for which it returns false is NULL.
    pub fn rows(count: usize, mut put: impl FnMut(usize, &mut Vec<u8>) -> bool) -> LargeBinaryArray {
        let (mut bytes, mut ends) = (Vec::new(), Vec::with_capacity(count + 1));
        ends.push(0);
        let valid = (0..count).map(|row| {
            let is_valid = put(row, &mut bytes);
            ends.push(bytes.len() as i64);
            is_valid
        });
        let nulls = Some(valid.collect::<NullBuffer>()).filter(|nulls| nulls.null_count() > 0);
        LargeBinaryArray::new(OffsetBuffer::new(ends.into()), bytes.into(), nulls)
    }

    /// Returns the key of a row's roster, and its genotypes.
    #[inline]
    pub fn get(&self, row: usize) -> Option<(usize, Calls<'_>)> {
        self.calls.is_valid(row).then(|| (self.keys.value(row) as usize, Calls::of(self.calls.value(row))))
    }

    /// Returns the column; without `has_codes`, that of the counts.
    ///
    /// # Errors
    ///
    /// If a key has no roster.
    pub fn into_array(self, has_codes: bool) -> Result<ArrayRef> {
        let (nulls, calls) = (self.calls.nulls().cloned(), Arc::new(self.calls));
        if !has_codes {
            return Ok(calls);
        }
        let samples = Arc::new(DictionaryArray::try_new(self.keys, Arc::new(self.rosters))?);
        Ok(Arc::new(StructArray::try_new(fields(), vec![samples, calls], nulls)?))
    }
}

/// Returns packed genotypes that have at least their counts, of a column of genotypes in any form.
///
/// # Errors
///
/// If the column has no genotypes.
pub fn counts_of(array: &ArrayRef) -> Result<LargeBinaryArray> {
    array.as_binary_opt().map_or_else(|| Ok(PackedArray::of(array)?.calls), |counts| Ok(counts.clone()))
}

/// Returns genotypes of palettes as values of the field GT.
pub fn gt_array<'a>(texts: impl Iterator<Item = &'a [u8]>) -> StringArray {
    texts
        .map(|text| (!matches!(text, b"" | b"." | NO_VALUE)).then(|| String::from_utf8_lossy(text)))
        .collect()
}

/// The name of a column of packed genotypes that an operator takes or returns.
pub const PACKED: &str = "__calls";

impl PackedArray {
    /// Packs the map `genotypes`. `change` gets the index of each call and the number of its GT, and returns another.
    pub(crate) fn from_map(
        genotypes: &MapArray,
        change: impl Fn(usize, u32, &mut CallsBuilder) -> u32,
    ) -> Result<Self> {
        let texts = genotypes.values().as_struct_opt().and_then(|calls| calls.column_by_name("GT"));
        let Some(texts) = texts.and_then(|texts| texts.as_string_opt::<i32>()) else {
            return exec_err!("the genotypes have no GT field of string type");
        };
        let names = cast(genotypes.keys(), &DataType::Utf8)?;
        let (names, mut builder) = (names.as_string::<i32>(), CallsBuilder::default());
        let (mut rosters, mut keys, mut last) =
            (Vec::<Roster>::new(), Vec::new(), None::<std::ops::Range<usize>>);
        let calls = Self::rows(genotypes.len(), |row, out| {
            let start = genotypes.value_offsets().get(row).map_or(0, |start| *start as usize);
            let entries = start..start + genotypes.value_length(row) as usize;
            let own = |entries: std::ops::Range<usize>| entries.map(|entry| names.value(entry));
            if !last.replace(entries.clone()).is_some_and(|last| own(last).eq(own(entries.clone()))) {
                rosters.push(own(entries.clone()).map(Some).collect());
            }
            keys.push(rosters.len() as i32 - 1);
            for entry in entries.clone() {
                let number = builder.dictionary.number(if texts.is_valid(entry) {
                    texts.value(entry).as_bytes()
                } else {
                    b""
                });
                let number = change(entry, number, &mut builder);
                builder.set_number(entry - start, number);
            }
            builder.finish(entries.len(), out);
            genotypes.is_valid(row)
        });
        let rosters = BinaryArray::from_iter_values(rosters.iter().map(Roster::bytes));
        Ok(Self { keys: keys.into(), rosters, calls })
    }
}
