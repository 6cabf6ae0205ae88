//! Table functions that write the records of variants anew: `normalize(t, reference => 'r')`,
//! `split_multiallelic(t)` and `trim_alleles(t)`.
//!
//! Each becomes a query on its table, so that it reads only the columns that are requested:
//!
//! `SELECT …, coalesce(r.alt, alt), follow_alleles(info, r) FROM (SELECT *, unnest(split_alleles(…)) AS r FROM t)`

use arrow::datatypes::DataType;
use datafusion::sql::sqlparser::ast as sql;
use genomdb_genome::variant::Section;
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, Expr, TableFactor, TableKind},
};

use super::{
    Lower, LowerError, Result,
    scope::{Scope, unplanned},
    syntax::{all_of, derived, table_alias},
};
use crate::{
    WarningCode,
    alleles::{
        FieldRules, follow,
        records::{READ, REPLACED},
        split, trim,
    },
    bind::{Site, field_rules::rules_of, scope_column::ScopeColumn},
    functions::{internal::Internal, references::LEFT_ALIGNED},
};

/// The column that the inner query adds: the new record.
const ADDED: &str = "__added";

/// A change of the records.
#[derive(Clone, Copy)]
enum Step<'a> {
    SplitAlleles,
    SplitMnvs,
    TrimAlleles,
    /// With the name of the reference.
    LeftAlign(&'a Expr),
}

/// The columns of a table, each with its rules if it holds INFO or FORMAT.
type Columns = [(ScopeColumn, Option<FieldRules>)];

impl Lower<'_> {
    /// Lowers one of these table functions; `None` for any other table.
    pub(super) fn records_anew(&self, factor: &TableFactor) -> Result<Option<sql::TableFactor>> {
        let TableKind::Function(name, arguments, false) = &factor.kind else { return Ok(None) };
        let [function] = name.parts.as_slice() else { return Ok(None) };
        let Some((name, usage)) = USAGES.into_iter().find(|(name, _)| !factor.lateral && function.is(name))
        else {
            return Ok(None);
        };
        let span = factor.at.0;
        let [table, rest @ ..] = arguments.as_slice() else {
            return Err(LowerError::unsupported(usage, span));
        };
        let named = match (&table.value, &table.name) {
            (ArgumentValue::Expr(expr), None) => TableFactor::of_argument(expr),
            _ => None,
        };
        let Some(table) = named else {
            return Err(LowerError::unsupported(usage, table.at.0));
        };
        let table = self.factor(&table)?;
        // Without the columns, the names of the tables are all that is requested.
        let Some(scope) = &self.scope else {
            self.note_reference(rest.iter().find(|argument| is_named(argument, "reference")));
            return Ok(Some(table));
        };
        let steps = steps(name, rest).ok_or_else(|| LowerError::unsupported(usage, span))?;
        let columns = self.columns_of_variants(&table, scope, span)?;
        if name == "trim_alleles" && columns.iter().all(|(column, _)| column.name != "genotypes") {
            return Err(LowerError::unsupported(usage, span));
        }
        self.watch(WarningCode::FieldLength, span);
        let rewritten =
            |table, step| Ok(derived(self.rewritten((table, &columns), step, scope, span)?, None));
        let select = all_of(steps.into_iter().try_fold(table, rewritten)?);
        let alias = match &factor.alias {
            Some(alias) => self.alias(alias)?,
            None => table_alias(self.ident(function), []),
        };
        Ok(Some(derived(select, Some(alias))))
    }

    fn columns_of_variants(
        &self,
        table: &sql::TableFactor,
        scope: &Scope<'_>,
        span: Span,
    ) -> Result<Box<Columns>> {
        let columns = self.columns_of(scope, all_of(table.clone()), span)?;
        if !["chrom"].iter().chain(&REPLACED).all(|name| columns.iter().any(|column| column.name == *name)) {
            return Err(LowerError::unsupported(
                "a table here that lacks one of chrom, start, end, pos, ref and alt",
                span,
            ));
        }
        let with_rules = |column: ScopeColumn| {
            let rules = rules_of((&column.name, &column.data_type), column.metadata.as_ref(), scope.binder());
            Ok((column, rules.map_err(unplanned(span))?))
        };
        columns.into_iter().map(with_rules).collect()
    }

    /// Returns the query of a table's records after a step. Columns that it cannot change stay columns, so that
    /// filters on them reach the scan.
    fn rewritten(
        &self,
        (table, columns): (sql::TableFactor, &Columns),
        step: Step<'_>,
        scope: &Scope<'_>,
        span: Span,
    ) -> Result<sql::Select> {
        let column = |name: &str| self.column_named(name, span);
        let item = |expr, name: &str| self.item(expr, name, span);
        let call = |function: Internal, arguments| {
            self.call(&scope.binder().name_of(function.into()), arguments, span)
        };
        let parts =
            |function, read: [sql::Expr; 4]| self.call("unnest", vec![call(function, read.into())], span);
        let has_lengths = |(own, rules): &(ScopeColumn, Option<FieldRules>)| {
            own.name == "info"
                && rules.as_ref().is_some_and(|rules| rules.of("SVLEN", None).number().is_some())
        };
        let (record, replaced): (_, &[&str]) = match step {
            Step::SplitAlleles if columns.iter().any(has_lengths) => {
                let [start, end, reference, alt] = READ.map(column);
                let alt = self.mark_with(Site::Alleles, alt, vec![column("info")], span);
                (parts(split::by_allele(true), [start, end, reference, alt]), &["end", "alt"])
            }
            Step::SplitAlleles => (parts(split::by_allele(false), READ.map(column)), &["alt"]),
            Step::TrimAlleles => {
                let read = READ.into_iter().chain(["genotypes"]).map(column).collect();
                (self.call("unnest", vec![call(trim::by_calls(), read)], span), &["alt"])
            }
            Step::SplitMnvs => (parts(split::by_base(), READ.map(column)), &REPLACED),
            Step::LeftAlign(reference) => {
                let arguments = [self.expr(reference)?, column("chrom")].into_iter().chain(READ.map(column));
                (self.call(LEFT_ALIGNED, arguments.collect(), span), &REPLACED)
            }
        };
        let own = columns.iter().map(|(own, _)| sql::SelectItem::UnnamedExpr(column(&own.name)));
        let inner = sql::Select { projection: own.chain([item(record, ADDED)]).collect(), ..all_of(table) };
        let has_source = columns.iter().any(|(own, _)| own.name == "source");
        let projection = columns.iter().map(|(ScopeColumn { name, data_type, .. }, rules)| {
            let expr = match rules {
                Some(rules)
                    if !matches!(step, Step::LeftAlign(_)) || depends_on_position(rules, data_type) =>
                {
                    let source = (has_source && rules.declared.depend_on_source()).then_some("source");
                    call(
                        follow::function(rules.clone()),
                        [name, ADDED].into_iter().chain(source).map(column).collect(),
                    )
                }
                _ if replaced.contains(&name.as_str()) => {
                    let new = self.call("get_field", vec![column(ADDED), self.string(name, span)], span);
                    self.call("coalesce", vec![new, column(name)], span)
                }
                _ => column(name),
            };
            item(expr, name)
        });
        Ok(sql::Select { projection: projection.collect(), ..all_of(derived(inner, None)) })
    }
}

/// The functions, each with the refusal of other arguments.
const USAGES: [(&str, &str); 3] = [
    (
        "normalize",
        "normalize without a table and a reference, as `normalize(t, reference => 'grch38', split_mnvs => false)`,",
    ),
    ("split_multiallelic", "split_multiallelic with anything but a table, as `split_multiallelic(t)`,"),
    ("trim_alleles", "trim_alleles with anything but a table that has genotypes, as `trim_alleles(t)`,"),
];

fn is_named(argument: &Argument, name: &str) -> bool {
    argument.name.as_ref().is_none_or(|(own, _)| own.is(name))
}

/// Returns the steps of a call by its arguments after the table.
fn steps<'a>(function: &str, arguments: &'a [Argument]) -> Option<Vec<Step<'a>>> {
    fn value<'e>(argument: &'e Argument, name: &str) -> Option<&'e Expr> {
        let ArgumentValue::Expr(expr) = &argument.value else { return None };
        is_named(argument, name).then_some(expr)
    }
    let (reference, split) = match (function == "normalize", arguments) {
        (false, []) if function == "trim_alleles" => return Some(vec![Step::TrimAlleles]),
        (false, []) => return Some(vec![Step::SplitAlleles]),
        (true, [reference]) => (reference, None),
        (true, [reference, split] | [split, reference]) if is_named(reference, "reference") => {
            (reference, Some(value(split, "split_mnvs")?))
        }
        _ => return None,
    };
    let splits = split.map_or(Ok(false), |split| split.to_string().to_lowercase().parse()).ok()?;
    Some(
        splits
            .then_some(Step::SplitMnvs)
            .into_iter()
            .chain([Step::LeftAlign(value(reference, "reference")?)])
            .collect(),
    )
}

/// Whether a struct has a field that changes when alleles keep their numbers, but are written otherwise.
fn depends_on_position(rules: &FieldRules, fields: &DataType) -> bool {
    let has_end = matches!(fields, DataType::Struct(fields) if fields.find("END").is_some());
    rules.section == Section::Info && (has_end || rules.names_alleles(fields))
}
