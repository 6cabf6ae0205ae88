//! Warns of comparisons with a string that a file may have in another spelling, or that a table has as NULL.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Column, DFSchema, Result},
    logical_expr::{Expr, Operator},
};
use genomdb_grammar::Span;

use super::Binder;
use crate::{
    Warning, WarningCode,
    expressions::{compared_strings, string_literal},
};

/// The sign of a missing value, the columns that are NULL for it, and a nested column that tells the kind of their table.
const MISSING: [(&str, &[&str], &str); 3] = [
    ("*", &["qname", "chrom", "cigar", "mate_chrom", "seq", "qual"], "tags"),
    (".", &["id", "ref", "filter"], "info"),
    (".", &["name", "strand", "type", "feature_source"], "attributes"),
];

impl Binder {
    /// Checks `=`, `<>` and IN with constant strings, or between genotypes.
    pub(super) fn check_spellings(&self, test: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        if matches!(test, Expr::BinaryExpr(test) if is_genotype(&test.left) && is_genotype(&test.right)) {
            let message = "genotypes are compared as strings, so '0/1' equals neither '1/0' nor '0|1'";
            let hint = "compare array_sort(string_split(replace(gt, '|', '/'), '/')) of both";
            return self.warnings.report(warning(message, hint).at(span));
        }
        let Some((value, strings)) = compared_strings(test) else { return Ok(()) };
        let warning = match value {
            _ if is_genotype(value) => of_phase(&strings),
            Expr::Column(column) if column.name == "mate_chrom" && strings.contains(&"=") => Some(warning(
                "`mate_chrom` has the name of the contig, never the `=` of SAM",
                "compare it with chrom",
            )),
            // `id <> '.'` leaves out the rows that it is meant to.
            Expr::Column(column) if !is_negated(test) => of_missing(column, &strings, schema),
            _ => None,
        };
        warning.map_or(Ok(()), |warning| self.warnings.report(warning.at(span)))
    }
}

fn warning(message: impl Into<String>, hint: impl Into<String>) -> Warning {
    Warning::new(WarningCode::FileSpelling, message).with_hint(hint)
}

fn is_negated(test: &Expr) -> bool {
    matches!(test, Expr::BinaryExpr(test) if test.op == Operator::NotEq)
        || matches!(test, Expr::InList(test) if test.negated)
}

fn is_genotype(value: &Expr) -> bool {
    match value {
        Expr::Column(column) => column.name == "GT",
        Expr::ScalarFunction(call) => {
            call.name() == "get_field" && call.args.last().and_then(string_literal) == Some("GT")
        }
        _ => false,
    }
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
    Some(warning(
        format!(
            "a genotype is compared as a string, so '{unphased}' does not equal a phased '{}'",
            unphased.replace('/', "|")
        ),
        format!("write {function}(…), or list the phased spellings too"),
    ))
}

fn of_missing(column: &Column, strings: &[&str], schema: &DFSchema) -> Option<Warning> {
    let (table, _) = schema.qualified_field_from_column(column).ok()?;
    let is_nested = |name: &str| {
        let field = schema.field_with_name(table, name);
        field.is_ok_and(|field| matches!(field.data_type(), DataType::Struct(_) | DataType::Map(..)))
    };
    let (sign, ..) = MISSING.iter().find(|(sign, columns, kind)| {
        strings.contains(sign) && columns.contains(&column.name.as_str()) && is_nested(kind)
    })?;
    let name = &column.name;
    Some(warning(format!("`{name}` is NULL where its file has `{sign}`"), format!("write {name} IS NULL")))
}
