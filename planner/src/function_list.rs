//! The list of every function that a query can call, as `SHOW FUNCTIONS` prints it.

use datafusion::{execution::SessionState, logical_expr::Documentation};

use crate::{call_errors::accepted_types::argument_names, functions, macros, table_functions};

/// One name of a function. A field that does not apply, or that depends on the arguments, is empty.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct ListedFunction {
    /// The call with the names of its parameters, as `bin(position, bases)`.
    pub usage: String,
    /// The type of the result.
    pub returns: String,
    /// The purpose, in a sentence or two.
    pub purpose: String,
    /// A call.
    pub example: &'static str,
    /// The value of the example, or the columns of a table function.
    pub gives: &'static str,
}

impl ListedFunction {
    /// The value of `returns` for a table function.
    pub const TABLE: &str = "Table";

    /// Returns the name of the function.
    fn name(&self) -> &str {
        self.usage.split('(').next().unwrap_or_default()
    }

    /// Returns the entry of another name of this function.
    fn alias(&self, alias: &str) -> Self {
        let name = self.name();
        Self {
            usage: self.usage.replace(&format!("{name}("), &format!("{alias}(")),
            returns: self.returns.clone(),
            purpose: format!("Is another name for `{name}`."),
            ..Self::default()
        }
    }
}

/// Table functions that the planner rewrites as queries or as scans: usage, purpose, example and columns.
const REWRITTEN_TABLES: [[&str; 4]; 9] = [
    [
        "generate_series(start => 0, stop, step => 1)",
        "Returns a row for each value from `start` up to and including `stop`.",
        "generate_series(1, 10)",
        "value",
    ],
    [
        "normalize(table, reference, split_mnvs => false, check_ref => 'error')",
        "Left-aligns and trims variants, as `bcftools norm -f` does.",
        "normalize(calls, reference => 'grch38')",
        "all of the table",
    ],
    [
        "programs(table)",
        "Returns the programs that the headers of a table's files list (`@PG`).",
        "programs(reads)",
        "source, id, name, version, command, previous, description",
    ],
    [
        "range(start => 0, stop, step => 1)",
        "Returns a row for each value from `start` up to, but not including, `stop`.",
        "range(0, 10)",
        "value",
    ],
    [
        "read_file(path, option => value, …)",
        "Returns the rows of files, whose format is detected.",
        "read_file('samples.csv', header => true)",
        "those of the files",
    ],
    [
        "read_groups(table)",
        "Returns the read groups that the headers of a table's files list (`@RG`).",
        "read_groups(reads)",
        "source, read_group, sample, library, platform, unit, center, description",
    ],
    ["samples(table)", "Returns the samples of a table's files.", "samples(reads)", "source, sample"],
    [
        "split_multiallelic(table)",
        "Returns one record for each ALT allele, as `bcftools norm -m -` does.",
        "split_multiallelic(calls)",
        "all of the table",
    ],
    [
        "trim_alleles(table)",
        "Removes the ALT alleles that no sample has, and the records that are left without one.",
        "trim_alleles(calls)",
        "all of the table",
    ],
];

/// Other calls that the planner rewrites: usage, purpose and example.
const REWRITTEN_VALUES: [[&str; 3]; 4] = [
    [
        "columns(pattern)",
        "Repeats an item of the select list for each column whose name matches a regular expression.",
        "max(COLUMNS('^qual'))",
    ],
    [
        "consequences(table) or consequences(table, field)",
        "Lists the entries of VEP's CSQ, SnpEff's ANN or BCSQ as structs.",
        "unnest(consequences(calls))",
    ],
    ["getvariable(name)", "Returns the value that SET VARIABLE has stored.", "getvariable('contig')"],
    ["unnest(list)", "Returns a row for each element of a list.", "unnest(alt)"],
];

/// DataFusion's functions of types that no column has, and of files that a query does not read.
#[doc(hidden)]
pub const UNREACHABLE: [&str; 4] = ["file_row_index", "input_file_name", "union_extract", "union_tag"];

/// Descriptions of functions for which DataFusion has a wrong one.
const PURPOSES: [(&str, &str); 1] =
    [("round", "Rounds a number to the nearest integer, or to `decimal_places` digits after the point.")];

/// Lists GQL's functions, then its table functions, then all other names in alphabetical order.
///
/// The readers of single formats, such as `read_csv`, are not included: the planner has no list of formats.
#[doc(hidden)]
pub fn list(state: &SessionState) -> Vec<ListedFunction> {
    let (mut listed, mut others) = (Vec::new(), Vec::new());
    for function in functions::all() {
        let entry = ListedFunction {
            usage: functions::usage(function),
            returns: function.returns.to_string(),
            purpose: function.purpose.to_owned(),
            example: function.example.0,
            gives: function.example.1,
        };
        others.extend(function.aliases.iter().map(|alias| entry.alias(alias)));
        listed.push(entry);
    }
    let table = |usage: String, purpose: &str, example, gives| ListedFunction {
        usage,
        returns: ListedFunction::TABLE.to_owned(),
        purpose: purpose.to_owned(),
        example,
        gives,
    };
    let tables = table_functions::FUNCTIONS.iter();
    listed.extend(tables.map(|own| table(own.usage(), own.purpose, own.example, own.columns)));
    others.extend(
        REWRITTEN_TABLES.map(|[usage, purpose, example, gives]| table(usage.into(), purpose, example, gives)),
    );
    others.extend(rewritten_values().chain(built_in_macros()).chain(registered(state)));
    others.sort_by(|a, b| a.name().cmp(b.name()));
    // Some names, such as `first_value`, are both an aggregate and a window function.
    others.dedup_by(|a, b| a.usage == b.usage);
    listed.extend(others);
    listed
}

/// Lists the calls that look like functions, but that the planner rewrites.
#[doc(hidden)]
pub fn rewritten_values() -> impl Iterator<Item = ListedFunction> {
    REWRITTEN_VALUES.into_iter().map(|[usage, purpose, example]| ListedFunction {
        usage: usage.to_owned(),
        purpose: purpose.to_owned(),
        example,
        ..ListedFunction::default()
    })
}

fn built_in_macros() -> impl Iterator<Item = ListedFunction> {
    macros::BUILT_IN.iter().flat_map(|known| {
        known.names.iter().map(|name| ListedFunction {
            usage: format!("{name}({})", known.parameters),
            purpose: format!("Stands for `{}`.", known.body),
            ..ListedFunction::default()
        })
    })
}

/// Lists the session's other functions: DataFusion's, GQL's aggregates, and those of the embedding program.
fn registered(state: &SessionState) -> impl Iterator<Item = ListedFunction> {
    let scalars = state.scalar_functions().iter().map(|(name, own)| (name, own.name(), own.documentation()));
    let aggregates =
        state.aggregate_functions().iter().map(|(name, own)| (name, own.name(), own.documentation()));
    let windows = state.window_functions().iter().map(|(name, own)| (name, own.name(), own.documentation()));
    let with_lambdas =
        state.higher_order_functions().iter().map(|(name, own)| (name, own.name(), own.documentation()));
    let all = scalars.chain(aggregates).chain(windows).chain(with_lambdas);
    let left_out = Vec::from_iter(functions::all().iter().map(|function| function.name).chain(UNREACHABLE));
    let others = all.filter(move |(_, main, _)| !left_out.contains(main));
    others.map(|(name, main, documentation)| {
        let arguments = documentation.map_or_else(|| "…".to_owned(), |own| argument_names(own).join(", "));
        let entry = ListedFunction {
            usage: format!("{main}({arguments})"),
            purpose: documentation.map(|own| purpose(main, own)).unwrap_or_default(),
            ..ListedFunction::default()
        };
        if name == main { entry } else { entry.alias(name) }
    })
}

/// Returns the first paragraph of the documentation of a function as one line, without its links.
#[doc(hidden)]
pub fn purpose(name: &str, documentation: &Documentation) -> String {
    if let Some((_, own)) = PURPOSES.iter().find(|(function, _)| *function == name) {
        return (*own).to_owned();
    }
    let mut rest = documentation.description.trim().split("\n\n").next().unwrap_or_default();
    let mut text = String::new();
    while let Some((before, after)) = rest.split_once("](") {
        let (before, linked) = before.rsplit_once('[').unwrap_or((before, ""));
        text.extend([before, linked]);
        rest = after.split_once(')').map_or("", |(_, after)| after);
    }
    text.push_str(rest);
    format!("{}.", Vec::from_iter(text.split_whitespace()).join(" ").trim_end_matches(['.', ':']))
}
