//! Warnings about the samples, VCF fields and attributes that a query names.

use std::collections::BTreeMap;

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        DFSchema, Result, ScalarValue,
        tree_node::{TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Distinct, Expr, LogicalPlan, SortExpr, utils::merge_schema},
    logical_expr::{GetFieldAccess, planner::RawFieldAccessExpr},
};
use genomdb_genome::schema::variant::field_id;
use genomdb_grammar::{Span, suggest};

use super::Binder;
use crate::{
    ColumnMetadata, Warning, WarningCode,
    column_metadata::sample_set::SampleSet,
    expressions::{compared_strings, is_ordering, string_literal, value_type},
    functions::attribute_access,
};

const CALLS_HINT: &str = "cohort(table) has one row for each site, with all samples";

impl Binder {
    /// Checks each step of a path such as `genotypes['kid'].AD[2]`.
    pub(super) fn check_access(&self, mut expr: &Expr, schema: &DFSchema, span: Option<Span>) -> Result<()> {
        while let Expr::ScalarFunction(call) = expr
            && let [base, key, ..] = call.args.as_slice()
        {
            expr = base;
            if call.name() == "array_element" && matches!(key, Expr::Literal(ScalarValue::Int64(Some(0)), _))
            {
                let warning =
                    Warning::new(WarningCode::ZeroIndex, "lists start at 1, so element 0 is always NULL");
                self.warnings.report(warning.with_hint("write [1] for the first element").at(span))?;
            }
            let Some(key) = string_literal(key).filter(|_| call.name() == "get_field") else { continue };
            match value_type(base, schema) {
                known if attribute_access::is_string_map(&known) => {
                    self.warnings.watch(WarningCode::RepeatedAttribute, key, span);
                    self.state.lock().attributes.insert(key.to_owned(), span);
                }
                DataType::Map(..) => self.check_genotype(base, key, schema, span)?,
                DataType::Struct(fields) => {
                    let is_info = base.try_as_col().is_some_and(|column| column.name == "info");
                    match fields.find(key).filter(|_| is_info).map(|(_, field)| field.data_type()) {
                        Some(DataType::Boolean) => self.warnings.watch(WarningCode::FileSpelling, "", None),
                        Some(own) if own.is_list() => self.warnings.watch(WarningCode::OtherAllele, "", span),
                        _ => {}
                    }
                    let mut names = fields.iter().map(|field| field.name());
                    if let Some(view) = names.rfind(|name| *name != key && field_id(name) == key) {
                        let message = format!(
                            "sources differ in the type of `{key}`; it has that of the first, and other values may be NULL"
                        );
                        let hint = format!("the field ['{view}'] has those values");
                        let warning = Warning::new(WarningCode::FieldTypes, message).with_hint(hint);
                        self.warnings.report(warning.at(span))?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Checks a sample that the query reads of a column of genotypes.
    pub(super) fn check_genotype(
        &self,
        genotypes: &Expr,
        sample: &str,
        schema: &DFSchema,
        span: Option<Span>,
    ) -> Result<()> {
        let Some(metadata) = self.metadata(genotypes, schema) else { return Ok(()) };
        let is_known = self.check_samples(&metadata, &SampleSet::from_iter([sample]), span)?;
        let (true, Some(sources), Some(column)) = (is_known, metadata.samples(), genotypes.try_as_col())
        else {
            return Ok(());
        };
        let first =
            self.state.lock().samples.entry(column.clone()).or_insert_with(|| sample.to_owned()).clone();
        let mut with_first = sources.iter().filter(|names| names.contains(&first)).peekable();
        if with_first.peek().is_none() || with_first.any(|names| names.iter().any(|name| name == sample)) {
            return Ok(());
        }
        let message = format!("samples `{first}` and `{sample}` are in different files, so no row has both");
        self.warnings
            .report(Warning::new(WarningCode::SeparateSources, message).with_hint(CALLS_HINT).at(span))
    }

    /// Warns of names that are not among the samples of a column; returns whether all are.
    pub(crate) fn check_samples(
        &self,
        metadata: &ColumnMetadata,
        names: &SampleSet,
        span: Option<Span>,
    ) -> Result<bool> {
        if metadata.samples_by_source().next().is_none() {
            return Ok(true);
        }
        let known = || metadata.samples_by_source().flatten().map(String::as_str);
        let mut is_known = vec![false; names.names().len()];
        let mut missing = is_known.len();
        for index in known().filter_map(|name| names.index_of(name)) {
            missing -= usize::from(is_known.get_mut(index).is_some_and(|own| !std::mem::replace(own, true)));
            if missing == 0 {
                break;
            }
        }
        let unknown: Vec<&str> =
            names.names().zip(is_known).filter_map(|(name, is_known)| (!is_known).then_some(name)).collect();
        let Some(name) = unknown.iter().min() else { return Ok(true) };
        let hint = match suggest(name, known()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "SHOW SAMPLES FROM table lists the samples".to_owned(),
        };
        let more =
            if unknown.len() > 1 { format!(", and {} more", unknown.len() - 1) } else { String::new() };
        let warning = Warning::new(WarningCode::UnknownSample, format!("unknown sample `{name}`{more}"));
        self.warnings.report(warning.with_hint(hint).at(span)).map(|()| false)
    }

    /// Checks `sample = 'x'` and `sample IN ('x', 'y')`.
    pub(super) fn check_compared_samples(
        &self,
        expr: &Expr,
        schema: &DFSchema,
        span: Option<Span>,
    ) -> Result<()> {
        if let Some((column @ Expr::Column(_), names)) = compared_strings(expr)
            && let Some(metadata) = self.metadata(column, schema)
        {
            self.check_samples(&metadata, &SampleSet::from_iter(names), span)?;
        }
        Ok(())
    }

    /// Warns that a function of all samples sees those of one source in each row.
    pub(crate) fn check_cohort(
        &self,
        function: &str,
        metadata: &ColumnMetadata,
        span: Option<Span>,
    ) -> Result<()> {
        let Some(sources) = metadata.samples().filter(|sources| sources.len() > 1) else {
            return Ok(());
        };
        let all = metadata.sample_names().map_or(0, |names| names.len());
        if sources.iter().all(|names| names.is_empty() || names.len() == all) {
            return Ok(());
        }
        let message = format!(
            "the table's {all} samples are in different files, each with its own rows; `{function}` sees one file at a time"
        );
        self.warnings
            .report(Warning::new(WarningCode::SeparateSources, message).with_hint(CALLS_HINT).at(span))
    }

    /// Watches the attributes that a plan puts in order as strings.
    pub(super) fn watch_ordered_attributes(&self, plan: &LogicalPlan) -> Result<()> {
        let attributes = &self.state.lock().attributes;
        if attributes.is_empty() {
            return Ok(());
        }
        plan.apply_with_subqueries(|node| {
            let schema = merge_schema(&node.inputs());
            let watch = |expr: &Expr| {
                if let Some(name) = attribute_access::name(expr, &schema) {
                    self.warnings.watch(
                        WarningCode::StringOrder,
                        &name,
                        attributes.get(&name).copied().flatten(),
                    );
                }
            };
            match node {
                LogicalPlan::Sort(sort) => sort.expr.iter().for_each(|key| watch(&key.expr)),
                LogicalPlan::Distinct(Distinct::On(on)) => {
                    on.sort_expr.iter().flatten().for_each(|key| watch(&key.expr));
                }
                _ => {}
            }
            node.apply_expressions(|expr| {
                expr.apply(|expr| {
                    ordered_operands(expr).into_iter().for_each(watch);
                    Ok(TreeNodeRecursion::Continue)
                })
            })
        })?;
        Ok(())
    }
}

/// Returns the operands whose order decides the value of an expression.
fn ordered_operands(expr: &Expr) -> Vec<&Expr> {
    fn of_call<'e>(function: &str, arguments: &'e [Expr], keys: &'e [SortExpr]) -> Vec<&'e Expr> {
        let orders = matches!(function, "min" | "max" | "least" | "greatest");
        arguments.iter().filter(|_| orders).chain(keys.iter().map(|key| &key.expr)).collect()
    }
    match expr {
        Expr::BinaryExpr(binary) if is_ordering(binary.op) => vec![&binary.left, &binary.right],
        Expr::Between(between) => vec![&between.expr],
        Expr::ScalarFunction(call) => of_call(call.name(), &call.args, &[]),
        Expr::AggregateFunction(call) => of_call(call.func.name(), &call.params.args, &call.params.order_by),
        Expr::WindowFunction(call) => of_call(call.fun.name(), &call.params.args, &call.params.order_by),
        _ => Vec::new(),
    }
}

/// The key in the metadata of a field's name that tells that the query wrote it without quotes.
const ANY_CASE: &str = "any_case";

/// Marks the name of a field, until the type of its struct is known.
pub(super) fn in_any_case(name: Expr) -> Expr {
    let Expr::Literal(name, _) = name else { return name };
    Expr::Literal(name, Some(BTreeMap::from([(ANY_CASE.to_owned(), String::new())]).into()))
}

/// Gives such a name the case of its field.
pub(super) fn with_own_case(mut access: RawFieldAccessExpr, schema: &DFSchema) -> RawFieldAccessExpr {
    if let GetFieldAccess::ListIndex { key } = &access.field_access
        && let Expr::Literal(ScalarValue::Utf8(Some(name)), Some(metadata)) = &**key
        && metadata.inner().contains_key(ANY_CASE)
    {
        let name = field_named(&value_type(&access.expr, schema), name).into();
        access.field_access = GetFieldAccess::NamedStructField { name };
    }
    access
}

/// Returns the field that a name without quotes means: that of the same spelling, or else that in lower case, or else
/// the only one of another case.
pub(crate) fn field_named(data_type: &DataType, written: &str) -> String {
    let folded = written.to_lowercase();
    let DataType::Struct(fields) = data_type else { return folded };
    let alike = fields.iter().map(|field| field.name()).filter(|name| name.to_lowercase() == folded);
    match Vec::from_iter(alike).as_slice() {
        [only] => (*only).clone(),
        several if several.iter().any(|name| *name == written) => written.to_owned(),
        _ => folded,
    }
}
