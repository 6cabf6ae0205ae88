//! Matches the contigs of two tables that name them differently, as `chr1` and `1`.
//!
//! Where both tables list their contigs, the planner compares the lists, and tables that agree cost nothing.
//! The names in any other column, as that of a CSV file, are seen only while the query runs.

use std::{
    collections::HashMap,
    hash::{Hash, Hasher},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray, StringArray},
    compute::cast,
    datatypes::{DataType, Int32Type},
};
use datafusion::{
    common::{Result, plan_err, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
    },
};
use genomdb_genome::{alias_key, schema::dictionary};
use genomdb_grammar::Span;
use parking_lot::Mutex;

use crate::{
    ColumnMetadata, ContigNames, Warning, WarningCode, Warnings, contig_names::Aliases,
    expressions::name_of_conversion,
};

/// The most names that are remembered of columns without a list of contigs, to word a warning.
const SEEN_MAX: usize = 1 << 14;

/// Refuses contig names that are floating-point numbers: as text, `20.0` would match no contig.
pub(crate) fn expect_names(data_type: &DataType) -> Result<()> {
    if data_type.is_floating() {
        return plan_err!("`chrom` has floating-point numbers; write chrom::INT AS chrom");
    }
    Ok(())
}

/// An expression that names contigs.
pub(crate) struct ContigColumn {
    expr: Expr,
    contigs: Option<Arc<ContigNames>>,
    is_complete: bool,
}

impl ContigColumn {
    pub(crate) fn new(metadata: Option<ColumnMetadata>, expr: Expr) -> Self {
        let ColumnMetadata { contigs, is_complete, .. } = metadata.unwrap_or_default();
        Self { expr, contigs, is_complete }
    }

    /// Returns the contigs, if the column can have no others.
    fn listed(&self) -> Option<Arc<ContigNames>> {
        self.contigs.clone().filter(|_| self.is_complete)
    }

    fn bytes(&self) -> u64 {
        self.contigs.iter().flat_map(|contigs| &contigs.table().sources).map(|source| source.bytes).sum()
    }
}

impl Aliases {
    pub(crate) fn warning(self, name: &str, other: &str) -> Warning {
        match self {
            Self::Match => Warning::new(
                WarningCode::ContigAlias,
                format!("contig names differ and are matched as aliases, such as `{name}` and `{other}`"),
            )
            .with_hint(
                "check that both are of one assembly; SET query.warnings = 'contig_alias=off' hides this",
            ),
            Self::Differ => Warning::new(
                WarningCode::ContigNames,
                format!("contig names are compared as strings, so `{name}` does not equal `{other}`"),
            )
            .with_hint("INTERSECTS and MATCHES match aliases, and so does contig_key(a) = contig_key(b)"),
        }
    }
}

/// Returns two expressions that are equal where the given ones name the same contig.
///
/// The larger table keeps its names, so that an interval join can still use its index.
pub(crate) fn match_contigs(
    [left, right]: [ContigColumn; 2],
    warnings: &Warnings,
    span: Option<Span>,
) -> Result<[Expr; 2]> {
    if left.bytes() >= right.bytes() {
        return compare_contigs([left, right], Aliases::Match, warnings, span);
    }
    compare_contigs([right, left], Aliases::Match, warnings, span).map(|[right, left]| [left, right])
}

/// Prepares two columns for a comparison, and reports how their contigs differ. If it can, the first stays as it is.
pub(crate) fn compare_contigs(
    [first, second]: [ContigColumn; 2],
    aliases: Aliases,
    warnings: &Warnings,
    span: Option<Span>,
) -> Result<[Expr; 2]> {
    let renamed = |expr, target| {
        let signature = Signature::any(1, Volatility::Immutable);
        ScalarUDF::from(Rename { target, aliases, span, signature }).call(vec![expr])
    };
    let pairs = match first.contigs.as_ref().zip(second.contigs.as_ref()) {
        Some((first, second)) if !Arc::ptr_eq(first, second) => compare_lists(first, second, warnings, span)?,
        _ => Vec::new(),
    };
    Ok(match (first.listed(), second.listed()) {
        (Some(_), Some(_)) => {
            let Some((name, other)) = pairs.first() else { return Ok([first.expr, second.expr]) };
            warnings.report(aliases.warning(name, other).at(span))?;
            match aliases {
                Aliases::Match => {
                    [first.expr, renamed(second.expr, Target::Pairs(pairs.into_iter().collect()))]
                }
                Aliases::Differ => [first.expr, second.expr],
            }
        }
        (Some(table), None) => [first.expr, renamed(second.expr, Target::table(table)?)],
        (None, Some(table)) => [renamed(first.expr, Target::table(table)?), second.expr],
        (None, None) => {
            let seen = Arc::default();
            [first.expr, second.expr].map(|expr| renamed(expr, Target::Keys(Arc::clone(&seen))))
        }
    })
}

/// Returns the names of `second` that `first` spells differently, each with that spelling.
///
/// Warns of contradicting lengths, and of tables without a common contig.
fn compare_lists(
    first: &ContigNames,
    second: &ContigNames,
    warnings: &Warnings,
    span: Option<Span>,
) -> Result<Vec<(String, String)>> {
    let common = first.common_contigs(second)?;
    let tables = [first, second].map(|names| &names.table().name);
    let mut lengths = common.iter().filter_map(|(own, other)| Some((&own.name, own.length?, other.length?)));
    if let Some((name, length, other)) = lengths.find(|(_, length, other)| length != other) {
        let message =
            format!("contig `{name}` has {length} bases in `{}` and {other} in `{}`", tables[0], tables[1]);
        let hint = "the tables are probably of different assemblies, whose positions cannot be compared";
        warnings.report(Warning::new(WarningCode::ContigLengths, message).with_hint(hint).at(span))?;
    }
    if common.is_empty()
        && let Some((own, other)) = first.listed_contigs().next().zip(second.listed_contigs().next())
    {
        let message = format!(
            "`{}` and `{}` have no contig in common; their first are `{}` and `{}`",
            tables[0], tables[1], own.name, other.name
        );
        let hint = "a table that names a REFERENCE knows the aliases of that reference";
        warnings.report(Warning::new(WarningCode::ContigNames, message).with_hint(hint).at(span))?;
    }
    let renamed = common.into_iter().filter(|(own, other)| own.name != other.name);
    Ok(renamed.map(|(own, other)| (other.name.to_string(), own.name.to_string())).collect())
}

/// The names into which a column's are translated.
#[derive(Debug)]
enum Target {
    /// Names that the planner has paired, and reported.
    Pairs(HashMap<String, String>),
    /// The names of a table.
    Table(Arc<ContigNames>),
    /// Alias keys. Both columns share the first name that was seen for each key.
    Keys(Arc<Mutex<HashMap<String, String>>>),
}

impl Target {
    fn table(table: Arc<ContigNames>) -> Result<Self> {
        // The function must not wait for the store while the query runs.
        table.others()?;
        Ok(Self::Table(table))
    }

    /// Returns the new name, and another spelling of the contig if there is one to report.
    fn translate(&self, name: &str) -> Result<(String, Option<String>)> {
        let (new, other) = match self {
            Self::Pairs(pairs) => (pairs.get(name).cloned(), None),
            Self::Table(table) => {
                let listed = table.find(name)?.map(|contig| contig.name.to_string());
                (listed.clone(), listed)
            }
            Self::Keys(seen) => {
                let (key, mut seen) = (alias_key(name), seen.lock());
                if seen.len() < SEEN_MAX && !seen.contains_key(key) {
                    seen.insert(key.to_owned(), name.to_owned());
                }
                (Some(key.to_owned()), seen.get(key).cloned())
            }
        };
        Ok((new.unwrap_or_else(|| name.to_owned()), other.filter(|other| other != name)))
    }
}

/// The function that translates contig names; with [`Aliases::Differ`] it only reports them.
#[derive(Debug)]
pub(crate) struct Rename {
    target: Target,
    aliases: Aliases,
    span: Option<Span>,
    signature: Signature,
}

// A predicate that is written twice, as in SELECT and in GROUP BY, must be one expression.
impl PartialEq for Rename {
    fn eq(&self, other: &Self) -> bool {
        self.aliases == other.aliases
            && match (&self.target, &other.target) {
                (Target::Pairs(own), Target::Pairs(other)) => own == other,
                (Target::Table(own), Target::Table(other)) => Arc::ptr_eq(own, other),
                (Target::Keys(_), Target::Keys(_)) => true,
                _ => false,
            }
    }
}

impl Eq for Rename {}

impl Hash for Rename {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.aliases.hash(state);
    }
}

impl ScalarUDFImpl for Rename {
    fn name(&self) -> &str {
        if self.aliases == Aliases::Match { "match_contig" } else { "check_contig" }
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(match (self.aliases, args) {
            // One join may have a column as a key with and without a cast, which a schema name omits.
            (Aliases::Differ, [names]) => format!("{}({names})", self.name()),
            _ => name_of_conversion(args),
        })
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        types.iter().try_for_each(expect_names)?;
        Ok(types.first().filter(|_| self.aliases == Aliases::Differ).cloned().unwrap_or_else(dictionary))
    }

    fn is_strict(&self) -> bool {
        true
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [given] = take_function_args(self.name(), args.args)?;
        let mut names = given.to_array(args.number_rows)?;
        if *names.data_type() != dictionary() {
            names = cast(&names, &DataType::Utf8)?;
            if self.aliases == Aliases::Differ {
                // A check needs each name once, and the rows of a contig usually follow one another.
                let mut last = None;
                let firsts = names
                    .as_string::<i32>()
                    .iter()
                    .flatten()
                    .filter(|name| last.replace(*name) != Some(name));
                names = Arc::new(StringArray::from_iter_values(Vec::from_iter(firsts)));
            }
            names = cast(&names, &dictionary())?;
        }
        let names = names.as_dictionary::<Int32Type>();
        let (mut translated, mut example) = (Vec::new(), None);
        // A dictionary may list thousands of contigs, of which a batch uses one.
        for (name, is_used) in names.values().as_string::<i32>().iter().zip(&names.occupancy()) {
            let Some(name) = name.filter(|_| is_used) else {
                translated.push(name.map(|_| String::new()));
                continue;
            };
            let (new, other) = self.target.translate(name)?;
            example = example.or_else(|| Some(self.aliases.warning(name, &other?)));
            translated.push(Some(new));
        }
        if let Some(warning) = example {
            Warnings::from_options(&args.config_options).report(warning.at(self.span))?;
        }
        let translated: ArrayRef = Arc::new(StringArray::from(translated));
        Ok(match self.aliases {
            Aliases::Match => ColumnarValue::Array(Arc::new(names.with_values(translated))),
            Aliases::Differ => given,
        })
    }
}
