//! A test for a value that a file may have in another spelling, or that a table has in another form.
//!
//! ```sql
//! SELECT 1 FROM trio WHERE id = '.' OR filter <> 'PASS' -- at id = '.' -- at filter <> 'PASS'
//! SELECT 1 FROM (SELECT format.GT AS call FROM trio_calls) WHERE call = '0/1' -- at call = '0/1'
//! SELECT 1 FROM reads WHERE chrom <> 'chrM' OR rnext = '=' -- at chrom <> 'chrM' -- at rnext = '='
//! SELECT 1 FROM trio_calls WHERE id <> '.' OR chrom <> 'chrM' OR format.GT IN ('0/1', '0|1', '1|0')
//! ```

use datafusion::{
    common::Result,
    logical_expr::{Expr, LogicalPlan, Operator},
};

use super::{BoundPlan, file_value::FileValue};
use crate::{FileCall, Warning, WarningCode, bind::Binder, expressions::compared_strings};

/// The sign of a missing value, the columns that are NULL for it, and a nested column that tells the kind of their table.
const MISSING: [(&str, &[&str], &str); 3] = [
    ("*", &["qname", "chrom", "cigar", "mate_chrom", "seq", "qual"], "tags"),
    (".", &["id", "ref", "filter"], "info"),
    (".", &["name", "strand", "type", "feature_source"], "attributes"),
];

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    bound.each_expr(&mut |test, node| {
        let warning = of_test(test, node).or_else(|| of_source(test, node, bound.binder));
        bound.report(warning.or_else(|| of_flag(test, node)).map(|warning| warning.at(bound.span_of(test))))
    })
}

/// GTF and GFF3 call their second column "source".
fn of_source(test: &Expr, node: &LogicalPlan, binder: &Binder) -> Option<Warning> {
    let (value, names) = compared_strings(test)?;
    let value = FileValue::from_expr(value, node).filter(|value| value.column == FileCall::SOURCE)?;
    let metadata = binder.metadata_of_field(value.sibling("feature_source").and(value.sibling("chrom"))?)?;
    // The rows of a copy or of a UNION may name other sources.
    let sources = &metadata.contigs().filter(|own| !own.is_copy() && value.is_scanned())?.table().sources;
    let unknown = names.into_iter().find(|name| sources.iter().all(|source| source.name != *name))?;
    Some(warning(
        format!("`source` is the name of the loaded file, and none is called '{unknown}'"),
        "write feature_source for the second column of a GTF or GFF3",
    ))
}

fn of_test(test: &Expr, node: &LogicalPlan) -> Option<Warning> {
    let is_genotype = |side| FileValue::from_expr(side, node).is_some_and(|value| value.name() == "GT");
    if matches!(test, Expr::BinaryExpr(test) if matches!(test.op, Operator::Eq | Operator::NotEq)
        && is_genotype(&test.right) && is_genotype(&test.left))
    {
        return Some(warning(
            "genotypes are compared as strings, so '0/1' equals neither '1/0' nor '0|1'",
            "compare array_sort(string_split(replace(gt, '|', '/'), '/')) of both",
        ));
    }
    let (value, strings) = compared_strings(test)?;
    let value = FileValue::from_expr(value, node)?;
    match value.name() {
        "GT" => of_phase(&strings),
        "mate_chrom" if strings.contains(&"=") => Some(warning(
            "`mate_chrom` has the name of the contig, never the `=` of SAM",
            "compare it with chrom",
        )),
        "filter" if is_negated(test) && strings == ["PASS"] && value.has_sibling("info") => Some(warning(
            "`filter <> 'PASS'` also drops the records whose FILTER is `.`, because it is NULL",
            "write filter IS DISTINCT FROM 'PASS' to keep them, as bcftools does",
        )),
        "chrom" if is_negated(test) && !strings.contains(&"*") && value.has_sibling("tags") => Some(warning(
            "this condition also drops the unplaced reads, because their `chrom` is NULL",
            "write IS DISTINCT FROM, or add OR chrom IS NULL, to keep them",
        )),
        // `id <> '.'` leaves out the rows that it is meant to.
        _ if !is_negated(test) => of_missing(&value, &strings),
        _ => None,
    }
}

fn of_flag(test: &Expr, node: &LogicalPlan) -> Option<Warning> {
    let (Expr::IsNull(value) | Expr::IsNotNull(value)) = test else { return None };
    let name = FileValue::from_expr(value, node).filter(FileValue::is_flag)?.name();
    Some(warning(
        format!("the flag `{name}` is false, not NULL, in a record that lacks it"),
        format!("write info.{name}, or NOT info.{name}"),
    ))
}

fn warning(message: impl Into<String>, hint: impl Into<String>) -> Warning {
    Warning::new(WarningCode::FileSpelling, message).with_hint(hint)
}

fn is_negated(test: &Expr) -> bool {
    matches!(test, Expr::BinaryExpr(test) if test.op == Operator::NotEq)
        || matches!(test, Expr::InList(test) if test.negated)
}

/// A list with a phased genotype shows that its author has thought of them.
fn of_phase(genotypes: &[&str]) -> Option<Warning> {
    let is_called = |genotype: &&&str| genotype.contains('/') && !genotype.contains('.');
    let unphased = genotypes.iter().find(is_called).filter(|_| !genotypes.concat().contains('|'))?;
    let function = match *unphased {
        "0/0" => "is_hom_ref",
        _ if unphased.split_once('/').is_some_and(|(first, second)| first == second) => "is_hom_alt",
        _ => "is_het",
    };
    let reversed = Vec::from_iter(unphased.rsplit('/')).join("/");
    let or_reversed =
        if genotypes.contains(&&*reversed) { String::new() } else { format!(", or '{reversed}'") };
    Some(warning(
        format!(
            "a genotype is compared as a string, so '{unphased}' does not equal a phased '{}'{or_reversed}",
            unphased.replace('/', "|")
        ),
        format!("write {function}(…), or list the phased spellings too"),
    ))
}

fn of_missing(value: &FileValue<'_>, strings: &[&str]) -> Option<Warning> {
    let name = value.column;
    let (sign, ..) = MISSING.iter().find(|(sign, columns, kind)| {
        strings.contains(sign) && columns.contains(&name) && value.has_sibling(kind)
    })?;
    Some(warning(format!("`{name}` is NULL where its file has `{sign}`"), format!("write {name} IS NULL")))
}
