//! A set of sample names within a plan. It may have many, so it is not a list of literals.

use std::{
    fmt,
    hash::{BuildHasher as _, Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, BooleanArray},
    compute::{cast, take},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, utils::take_function_args},
    logical_expr::{ColumnarValue, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility},
};
use foldhash::quality::FixedState;
use hashbrown::HashTable;

/// The most names that EXPLAIN shows.
const SHOWN_MAX: usize = 4;

/// Names of samples; cheap to clone.
#[derive(Clone, Default, derive_more::Debug)]
#[debug("{self}")]
pub struct SampleSet {
    names: Arc<Names>,
    /// The same in every process of one build.
    hash: u64,
}

/// Distinct names in one buffer: 100,000 strings of their own would not stay in the processor's cache.
#[derive(Default)]
struct Names {
    text: Vec<u8>,
    /// The end of each name in the text.
    ends: Vec<u32>,
    indexes: HashTable<u32>,
}

fn hash(name: &[u8]) -> u64 {
    FixedState::default().hash_one(name)
}

fn name<'a>(text: &'a [u8], ends: &[u32], index: u32) -> &'a [u8] {
    let end =
        |index: Option<u32>| index.and_then(|index| ends.get(index as usize)).map_or(0, |end| *end as usize);
    text.get(end(index.checked_sub(1))..end(Some(index))).unwrap_or_default()
}

impl SampleSet {
    /// Whether the set has a name.
    pub fn has(&self, name: &str) -> bool {
        self.index_of(name).is_some()
    }

    /// Returns the index of a name among [`SampleSet::names`].
    pub(crate) fn index_of(&self, wanted: &str) -> Option<usize> {
        let (Names { text, ends, indexes }, wanted) = (&*self.names, wanted.as_bytes());
        indexes.find(hash(wanted), |index| name(text, ends, *index) == wanted).map(|index| *index as usize)
    }

    /// Returns the names, in the order in which they were first given.
    pub fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        let Names { text, ends, .. } = &*self.names;
        (0..ends.len() as u32).map(|index| str::from_utf8(name(text, ends, index)).unwrap_or_default())
    }

    /// Returns the names, sorted.
    pub(crate) fn sorted(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.names().collect();
        names.sort_unstable();
        names
    }

    /// Returns the names of either set.
    #[must_use]
    pub fn or(&self, other: &Self) -> Self {
        match (self.names.ends.is_empty() || self == other, other.names.ends.is_empty()) {
            (true, _) => other.clone(),
            (_, true) => self.clone(),
            _ => self.names().chain(other.names()).collect(),
        }
    }

    /// Returns the names that another set has, too.
    pub(crate) fn and(&self, other: &Self) -> Self {
        self.names().filter(|name| other.has(name)).collect()
    }

    /// Returns the function `sample IN (…)`; `has_null` if that list also has a NULL.
    pub(crate) fn test(&self, has_null: bool) -> ScalarUDF {
        let (name, signature) = (format!("is_among[{self}]"), Signature::any(1, Volatility::Immutable));
        IsAmong { name, signature, set: self.clone(), has_null }.into()
    }
}

impl<'a> FromIterator<&'a str> for SampleSet {
    fn from_iter<I: IntoIterator<Item = &'a str>>(names: I) -> Self {
        let names: Vec<&str> = names.into_iter().collect();
        let (mut text, mut ends, mut sum) = (Vec::new(), Vec::with_capacity(names.len()), 0_u64);
        let mut indexes = HashTable::with_capacity(names.len());
        for new in names.into_iter().map(str::as_bytes) {
            let (own, known) = (hash(new), |index: &u32| name(&text, &ends, *index));
            if indexes.find(own, |index| known(index) == new).is_none() {
                indexes.insert_unique(own, ends.len() as u32, |index| hash(known(index)));
                text.extend_from_slice(new);
                ends.push(text.len() as u32);
                sum = sum.wrapping_add(own);
            }
        }
        Self { hash: sum, names: Arc::new(Names { text, ends, indexes }) }
    }
}

impl PartialEq for SampleSet {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash
            && (Arc::ptr_eq(&self.names, &other.names)
                || self.names().len() == other.names().len() && self.names().all(|name| other.has(name)))
    }
}

impl Eq for SampleSet {}

impl Hash for SampleSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.hash.hash(state);
    }
}

/// The text identifies the set: workers compare their plans by it.
impl fmt::Display for SampleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.names().len() {
            ..=SHOWN_MAX => f.write_str(
                &self.sorted().iter().map(|name| format!("{name:?}")).collect::<Vec<_>>().join(", "),
            ),
            count => write!(f, "{count} samples, {:016x}", self.hash),
        }
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct IsAmong {
    name: String,
    signature: Signature,
    set: SampleSet,
    has_null: bool,
}

impl IsAmong {
    fn test(&self, names: &ArrayRef) -> Result<ArrayRef> {
        if let Some(names) = names.as_any_dictionary_opt().filter(|names| names.values().len() <= names.len())
        {
            return Ok(take(&self.test(names.values())?, names.keys(), None)?);
        }
        let names = cast(names, &DataType::Utf8)?;
        let is_among =
            |name: Option<&str>| Some(self.set.has(name?)).filter(|is_among| *is_among || !self.has_null);
        Ok(Arc::new(names.as_string::<i32>().iter().map(is_among).collect::<BooleanArray>()))
    }
}

impl ScalarUDFImpl for IsAmong {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Boolean)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [names] = take_function_args(self.name(), args.args)?;
        self.test(&names.into_array(args.number_rows)?).map(ColumnarValue::Array)
    }
}
