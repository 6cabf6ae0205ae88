//! The hint for a function that does not exist: the same for every run, and none rather than an unrelated one.

use datafusion::execution::SessionState;
use genomdb_grammar::suggest;

use crate::{
    did_you_mean,
    macros::function_names,
    table_functions::{FUNCTIONS, TableFunctionDef},
};

/// Functions of other databases, and what to write instead.
const INSTEAD: &[(&[&str], &str)] = &[
    (&["date_sub", "age", "timestampdiff"], "write date_diff('day', first, last), or subtract an interval"),
    (&["dateadd"], "add an interval, as in day + INTERVAL '1' MONTH"),
    (&["format"], "printf formats values, and || joins strings"),
    (&["quantile", "quantile_disc", "percentile_disc"], "quantile_cont(x, 0.25) interpolates a quantile"),
    (&["is_transversion"], "write is_snv(ref, alt[1]) AND NOT is_transition(ref, alt[1])"),
    (&["is_hom", "is_homozygous"], "write is_hom_alt(gt), or is_hom_ref(gt)"),
    (
        &["dosage", "alt_count"],
        "dosages(genotypes) lists them for all samples; for one call, write is_het(gt)::INT + 2 * is_hom_alt(gt)::INT",
    ),
    (&["geomean"], "write exp(avg(ln(x)))"),
    (&["typeof"], "write arrow_typeof(x), or DESCRIBE the query"),
    (&["product"], "write exp(sum(ln(x)))"),
    (&["list_aggregate", "list_aggr"], "write list_sum, list_avg, list_min or list_max"),
    (&["struct_pack"], "write {a: 1, b: 2}"),
    (&["revcomp", "reverse_comp"], "write reverse_complement(seq)"),
    (&["isnull"], "write x IS NULL, or coalesce(x, y)"),
];

/// The same for table functions.
const INSTEAD_OF_TABLES: &[(&[&str], &str)] = &[
    (
        &["genotypes", "unnest_genotypes", "genotype_calls"],
        "calls(variants) has a row for each call, with `sample` and `format.GT`",
    ),
    (&["idxstats"], "write flagstat(reads, by => chrom)"),
    (&["closest"], "write FROM peaks p CROSS JOIN LATERAL nearest(genes, p.interval)"),
    (&["genomecov"], "write depth(reads)"),
    (&["makewindows", "make_windows", "windows"], "write tile(contigs(reads), 1000)"),
];

fn instead(advice: &[(&[&str], &str)], name: &str) -> Option<String> {
    advice.iter().find(|(names, _)| names.contains(&name)).map(|(_, instead)| (*instead).to_owned())
}

/// Returns what to do about an unknown table function.
pub(crate) fn hint_of_table(name: &str) -> String {
    instead(INSTEAD_OF_TABLES, name)
        .or_else(|| suggest(name, FUNCTIONS.iter().map(|function| function.name)).map(did_you_mean))
        .unwrap_or_else(|| "SHOW FUNCTIONS lists them".to_owned())
}

/// Returns what to do about an unknown function.
pub(crate) fn hint(name: &str, state: &SessionState) -> String {
    /// Shorter beginnings of names are related by chance.
    const BEGINNING_MIN: usize = 4;
    if let Some(instead) = instead(INSTEAD, name) {
        return instead;
    }
    if let Some(function) = TableFunctionDef::find(name) {
        return format!("`{name}` gives a table: SELECT * FROM {}", function.example);
    }
    let names = function_names(state);
    // In a short name, one wrong letter makes another word.
    let misspelt = suggest(name, names.iter().copied()).filter(|_| name.len() >= BEGINNING_MIN);
    let longer =
        || names.iter().copied().find(|known| name.len() >= BEGINNING_MIN && known.starts_with(name));
    misspelt
        .or_else(longer)
        .map_or_else(|| "SHOW FUNCTIONS and SHOW MACROS list the functions".to_owned(), did_you_mean)
}
