//! Table functions that write the records of variants anew: `normalize(t, reference => 'r')`,
//! `split_multiallelic(t)` and `trim_alleles(t)`.
//!
//! Each becomes a query on its table, so that it reads only the columns that are requested:
//!
//! `SELECT …, coalesce(r.alt, alt), follow_alleles(info, r) FROM (SELECT *, unnest(split_alleles(…)) AS r FROM t)`

use arrow::datatypes::DataType;
use datafusion::sql::sqlparser::ast as sql;
use genomdb_genome::variant::{PROVISIONAL, Section};
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, Expr, ExprKind, Literal, LiteralKind, TableFactor, TableKind},
};

use super::{
    Lower, LowerError, Result,
    scope::{Scope, unplanned},
    syntax::{all_of, derived, table_alias},
};
use crate::{
    WarningCode,
    alleles::{
        FieldRules,
        describe::has_provisional,
        follow,
        normalize::CheckRef,
        records::{READ, REPLACED},
        split, trim,
    },
    bind::{Site, field_rules::rules_of, scope_column::ScopeColumn},
    functions::{
        internal::Internal,
        references::{LEFT_ALIGNED, LEFT_ALIGNED_OR_SKIPPED},
    },
};

/// The column that the inner query adds: the new record.
const ADDED: &str = "__added";

/// A change of the records.
#[derive(Clone, Copy)]
enum Step<'a> {
    SplitAlleles,
    SplitMnvs,
    TrimAlleles,
    /// With the name of the reference, and the argument `check_ref`.
    LeftAlign(&'a Expr, &'a str),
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
            self.note_reference(by_parameter(rest).and_then(|[reference, ..]| reference));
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

    /// Returns the new record of each row after a step, and the columns that it replaces.
    fn new_record(
        &self,
        columns: &Columns,
        step: Step<'_>,
        call: &dyn Fn(Internal, Vec<sql::Expr>) -> sql::Expr,
        span: Span,
    ) -> Result<(sql::Expr, &'static [&'static str])> {
        let column = |name: &str| self.column_named(name, span);
        let unnest = |lists| self.call("unnest", vec![lists], span);
        let has_lengths = |(own, _): &(ScopeColumn, Option<FieldRules>)| {
            own.name == "info"
                && matches!(&own.data_type, DataType::Struct(fields) if fields.find("SVLEN").is_some())
        };
        Ok(match step {
            Step::SplitAlleles if columns.iter().any(has_lengths) => {
                let [start, end, reference, alt] = READ.map(column);
                let alt = self.mark_with(Site::Alleles, alt, vec![column("info")], span);
                (unnest(call(split::by_allele(true), vec![start, end, reference, alt])), &["end", "alt"])
            }
            Step::SplitAlleles => (unnest(call(split::by_allele(false), READ.map(column).into())), &["alt"]),
            Step::TrimAlleles => {
                let read = READ.into_iter().chain(["genotypes"]).map(column).collect();
                (unnest(call(trim::by_calls(), read)), &["alt"])
            }
            Step::SplitMnvs => (unnest(call(split::by_base(), READ.map(column).into())), &REPLACED),
            Step::LeftAlign(reference, check) => {
                let is_provisional = match may_be_provisional(columns) {
                    true => {
                        self.call("get_field", vec![column("info"), self.string(PROVISIONAL, span)], span)
                    }
                    false => sql::Expr::value(sql::Value::Boolean(false)),
                };
                let arguments = [self.expr(reference)?, column("chrom")].into_iter().chain(READ.map(column));
                let arguments = arguments.chain([self.string(check, span), is_provisional]).collect();
                match CheckRef::parse(check) {
                    Some(CheckRef::Skip) => {
                        (unnest(self.call(LEFT_ALIGNED_OR_SKIPPED, arguments, span)), &REPLACED)
                    }
                    _ => (self.call(LEFT_ALIGNED, arguments, span), &REPLACED),
                }
            }
        })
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
        let (record, replaced) = self.new_record(columns, step, &call, span)?;
        let own = columns.iter().map(|(own, _)| sql::SelectItem::UnnamedExpr(column(&own.name)));
        let inner = sql::Select { projection: own.chain([item(record, ADDED)]).collect(), ..all_of(table) };
        let confirms = matches!(step, Step::LeftAlign(..)) && may_be_provisional(columns);
        let renumbers = match step {
            Step::LeftAlign(_, check) => confirms || CheckRef::parse(check) == Some(CheckRef::Swap),
            _ => true,
        };
        let has_source = columns.iter().any(|(own, _)| own.name == "source");
        let projection = columns.iter().map(|(ScopeColumn { name, data_type, .. }, rules)| {
            let expr = match rules {
                Some(rules) if renumbers || depends_on_position(rules, data_type) => {
                    let source = (has_source && rules.declared.depend_on_source()).then_some("source");
                    let function =
                        if confirms && name == "info" { follow::confirming } else { follow::function };
                    call(
                        function(rules.clone()),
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
        "normalize without a table and a reference, as `normalize(t, reference => 'grch38', split_mnvs => false)` with \
         check_ref => 'error', 'warn', 'skip' or 'swap',",
    ),
    ("split_multiallelic", "split_multiallelic with anything but a table, as `split_multiallelic(t)`,"),
    ("trim_alleles", "trim_alleles with anything but a table that has genotypes, as `trim_alleles(t)`,"),
];

/// Returns the arguments of `normalize` after its table, in the order of the parameters; `None` if they do not fit.
fn by_parameter(arguments: &[Argument]) -> Option<[Option<&Argument>; 3]> {
    const NAMES: [&str; 3] = ["reference", "split_mnvs", "check_ref"];
    let mut found = [None; 3];
    for argument in arguments
        .iter()
        .filter(|own| own.name.is_some())
        .chain(arguments.iter().filter(|own| own.name.is_none()))
    {
        let index = match &argument.name {
            Some((name, _)) => NAMES.iter().position(|known| name.is(known))?,
            None => found.iter().position(Option::is_none)?,
        };
        found.get_mut(index)?.replace(argument).is_none().then_some(())?;
    }
    Some(found)
}

/// Returns the steps of a call by its arguments after the table.
fn steps<'a>(function: &str, arguments: &'a [Argument]) -> Option<Vec<Step<'a>>> {
    if function != "normalize" {
        let step = if function == "trim_alleles" { Step::TrimAlleles } else { Step::SplitAlleles };
        return arguments.is_empty().then(|| vec![step]);
    }
    let value = |argument: &'a Argument| match &argument.value {
        ArgumentValue::Expr(expr) => Some(expr),
        _ => None,
    };
    let [reference, split, check] = by_parameter(arguments)?;
    let splits = split.map_or(Some(false), |split| value(split)?.to_string().to_lowercase().parse().ok())?;
    let check = check.map_or(Some("error"), |check| match &value(check)?.kind {
        ExprKind::Literal(Literal { kind: LiteralKind::String(word), .. }) => {
            CheckRef::parse(word).map(|_| word.as_str())
        }
        _ => None,
    })?;
    Some(
        splits
            .then_some(Step::SplitMnvs)
            .into_iter()
            .chain([Step::LeftAlign(value(reference?)?, check)])
            .collect(),
    )
}

/// Whether the INFO of a table can mark a REF as provisional.
fn may_be_provisional(columns: &Columns) -> bool {
    let has_flag =
        |data_type: &DataType| matches!(data_type, DataType::Struct(fields) if has_provisional(fields));
    columns.iter().any(|(own, _)| own.name == "info" && has_flag(&own.data_type))
}

/// Whether a struct has a field that changes when alleles keep their numbers, but are written otherwise.
fn depends_on_position(rules: &FieldRules, fields: &DataType) -> bool {
    let has_end = matches!(fields, DataType::Struct(fields) if fields.find("END").is_some());
    rules.section == Section::Info && (has_end || rules.names_alleles(fields))
}
