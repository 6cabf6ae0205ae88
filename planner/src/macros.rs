//! Macros: those that a database stores, and the functions of DuckDB that are other functions in other words.

use std::borrow::Cow;

use datafusion::{common::Result, execution::SessionState};
use genomdb_grammar::ast::{Name, Query};
use genomdb_layout::catalog::ViewEntry;

use crate::{HeaderTable, PlanError, TableName, table_functions};

/// A macro that every database has.
#[derive(Debug)]
#[non_exhaustive]
pub struct BuiltIn {
    /// Its name, and then its other names.
    pub names: &'static [&'static str],
    /// The parameters, with commas between them.
    pub parameters: &'static str,
    /// The expression that a call stands for.
    pub body: &'static str,
}

const fn built_in(names: &'static [&'static str], parameters: &'static str, body: &'static str) -> BuiltIn {
    BuiltIn { names, parameters, body }
}

/// The functions that came after macros. A release allowed macros with their names, so these stay free.
#[rustfmt::skip]
const REPLACEABLE: &[&str] = &[
    "approx_count_distinct", "avg_quality", table_functions::CALLS, "ceiling", "date_add", "date_diff", "datediff",
    "dayname", "epoch", "is_deletion", "is_insertion", "is_mapped", "is_reverse_strand", "is_snp", "mean_quality", "mod",
    "list_min", "monthname", "regexp_full_match", "trim_alleles",
    "allele_support", "count_reads", "fragments", "methylation", "read_stats", "signal_by", "transcripts",
    "consensus", "genotype_bases", "join_multiallelic",
];

/// The macros that every database has.
#[rustfmt::skip]
pub const BUILT_IN: &[BuiltIn] = &[
    built_in(&["approx_count_distinct"], "value", "approx_distinct(value)"),
    built_in(&["arg_max", "argmax", "max_by"], "value, key", "first_value(value ORDER BY key DESC NULLS LAST) FILTER (WHERE value IS NOT NULL AND key IS NOT NULL)"),
    built_in(&["arg_min", "argmin", "min_by"], "value, key", "first_value(value ORDER BY key) FILTER (WHERE value IS NOT NULL AND key IS NOT NULL)"),
    built_in(&["ceiling"], "number", "ceil(number)"),
    built_in(&["count_if", "countif"], "condition", "count(CASE WHEN condition THEN 1 END)"),
    built_in(&["date_add"], "time, span", "time + span"),
    built_in(&["day", "dayofmonth"], "time", "date_part('day', time)"),
    built_in(&["dayname"], "time", "to_char(time, '%A')"),
    built_in(&["dayofweek"], "time", "date_part('dow', time)"),
    built_in(&["dayofyear"], "time", "date_part('doy', time)"),
    built_in(&["epoch"], "time", "date_part('epoch', time)"),
    built_in(&["first"], "value", "first_value(value)"),
    built_in(&["group_concat", "listagg"], "value, separator := ','", "string_agg(value::TEXT, separator)"),
    built_in(&["hour"], "time", "date_part('hour', time)"),
    built_in(&["if", "iif"], "condition, yes, no", "CASE WHEN condition THEN yes ELSE no END"),
    built_in(&["is_deletion"], "ref, alt", "variant_type(ref, alt) = 'deletion'"),
    built_in(&["is_insertion"], "ref, alt", "variant_type(ref, alt) = 'insertion'"),
    built_in(&["is_mapped"], "flag", "NOT is_unmapped(flag)"),
    built_in(&["last"], "value", "last_value(value)"),
    built_in(&["len"], "value", "length(value)"),
    built_in(&["list"], "value", "array_agg(value)"),
    built_in(&["list_min"], "list", "array_min(list)"),
    built_in(&["minute"], "time", "date_part('minute', time)"),
    built_in(&["mod"], "dividend, divisor", "dividend % divisor"),
    built_in(&["month"], "time", "date_part('month', time)"),
    built_in(&["monthname"], "time", "to_char(time, '%B')"),
    built_in(&["quarter"], "time", "date_part('quarter', time)"),
    built_in(&["regexp_full_match"], "text, pattern", "regexp_like(text, '^(?:' || pattern || ')$')"),
    built_in(&["regexp_matches"], "text, pattern", "regexp_like(text, pattern)"),
    built_in(&["second"], "time", "date_part('second', time)"),
    built_in(&["sign"], "number", "signum(number)"),
    built_in(&["strftime"], "time, format", "to_char(time, format)"),
    built_in(&["string_split", "str_split", "split"], "text, separator", "CASE WHEN text = '' THEN [''] ELSE string_to_array(text, nullif(separator, '')) END"),
    built_in(&["strptime"], "text, format", "to_timestamp_micros(text, format)"),
    built_in(&["variance"], "number", "var_samp(number)"),
    built_in(&["week"], "time", "date_part('week', time)"),
    built_in(&["year"], "time", "date_part('year', time)"),
];

/// Returns the name under which the views of a catalog hold a macro.
fn entry_name(name: &Name) -> Option<TableName> {
    TableName::resolve(name).map(|name| TableName { name: ViewEntry::name_of_macro(&name.name), ..name })
}

/// Returns a query with the bodies of macros instead of their calls. `stored` returns the text of a catalog's entry.
///
/// # Errors
///
/// If a call has wrong arguments, or the query grows beyond the limits of a statement.
pub fn expanded<'q>(
    query: &'q Query,
    text: &str,
    stored: &dyn Fn(TableName) -> Option<String>,
) -> Result<Cow<'q, Query>> {
    let find = |name: &Name| {
        // A stored macro keeps its meaning if a later release builds one of its name in.
        entry_name(name).and_then(stored).filter(|text| ViewEntry::defines_macro(text)).or_else(|| {
            let [name] = name.parts.as_slice() else { return None };
            let name = name.folded();
            let BuiltIn { parameters, body, .. } =
                BUILT_IN.iter().find(|known| known.names.contains(&&*name))?;
            Some(format!("CREATE MACRO m({parameters}) AS {body}"))
        })
    };
    match genomdb_grammar::expand(query, text, &find) {
        Ok(expanded) => Ok(expanded.map_or(Cow::Borrowed(query), Cow::Owned)),
        Err(error) => {
            Err(PlanError::Mistake { message: error.message(), at: error.span, hint: error.hint }.into())
        }
    }
}

/// Returns the names of all functions of values, sorted.
pub(crate) fn function_names(state: &SessionState) -> Vec<&str> {
    let registered = state.scalar_functions().keys().chain(state.aggregate_functions().keys());
    let registered =
        registered.chain(state.window_functions().keys()).chain(state.higher_order_functions().keys());
    let others = BUILT_IN.iter().flat_map(|known| known.names).chain(&["columns", "getvariable", "unnest"]);
    let mut names: Vec<&str> = registered.map(String::as_str).chain(others.copied()).collect();
    names.sort_unstable();
    names
}

/// Whether a name is that of a function or a table function, which no macro may take.
pub fn is_built_in(name: &Name, state: &SessionState) -> bool {
    let Some(own) = name.last().map(|last| Name { parts: vec![last.clone()], at: name.at }) else {
        return false;
    };
    let folded = own.folded().concat();
    if REPLACEABLE.contains(&folded.as_str()) {
        return false;
    }
    function_names(state).contains(&folded.as_str())
        || state.table_functions().contains_key(&folded)
        || table_functions::TableFunctionDef::find(&folded).is_some()
        || HeaderTable::named(&own).is_some()
        || folded == "read_file"
        || ["normalize", "split_multiallelic", "consequences"].contains(&folded.as_str())
}
