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
use foldhash::{HashSet, quality::FixedState};

/// The most names that EXPLAIN shows.
const SHOWN_MAX: usize = 4;

/// Names of samples; cheap to clone.
#[derive(Clone, Default)]
pub struct SampleSet {
    names: Arc<HashSet<String>>,
    /// The same in every process of one build.
    hash: u64,
}

impl SampleSet {
    /// Whether the set has a name.
    pub fn has(&self, name: &str) -> bool {
        self.names.contains(name)
    }

    /// Returns the names, in no order.
    pub fn names(&self) -> impl ExactSizeIterator<Item = &str> {
        self.names.iter().map(String::as_str)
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
        match (self.names.is_empty() || self == other, other.names.is_empty()) {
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
        let names: HashSet<String> = names.into_iter().map(str::to_owned).collect();
        let hashes = names.iter().map(|name| FixedState::default().hash_one(name));
        Self { hash: hashes.fold(0, u64::wrapping_add), names: Arc::new(names) }
    }
}

impl PartialEq for SampleSet {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash && (Arc::ptr_eq(&self.names, &other.names) || self.names == other.names)
    }
}

impl Eq for SampleSet {}

impl Hash for SampleSet {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.hash.hash(state);
    }
}

impl fmt::Debug for SampleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The text identifies the set: workers compare their plans by it.
impl fmt::Display for SampleSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.names.len() {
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
