//! A misspelled sample gives NULL or no rows, and no error.
//!
//! ```sql
//! SELECT genotypes['Dad'].GT, genotypes['dad'].GT FROM trio -- at genotypes['Dad'].GT
//! SELECT pos FROM trio_calls WHERE sample IN ('kid', 'mom') -- at sample IN ('kid', 'mom')
//! SELECT count_samples(sample = 'Kid') FROM trio -- at count_samples(sample = 'Kid')
//! SELECT pos FROM trio_calls WHERE sample = 'kid'
//! ```

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::Expr,
};
use genomdb_grammar::suggest;

use super::BoundPlan;
use crate::{
    ColumnMetadata, Warning, WarningCode,
    bind::{Site, record::Marked},
    column_metadata::sample_set::SampleSet,
    expressions::{compared_strings, unaliased},
    functions::{attribute_access::is_string_map, counts_alleles, takes_condition},
};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    for marked in &bound.record.marked {
        let compared = compared_strings(&marked.expr)
            .filter(|(value, _)| matches!((&marked.site, value), (Site::Comparison, Expr::Column(_))));
        let read = subscripts(marked).map(|(genotypes, name)| (genotypes, vec![name]));
        for (column, names) in read.chain(compared).chain(conditions(marked)) {
            let metadata = bound.binder.metadata(column, &marked.schema);
            let warning = metadata.and_then(|own| of_names(&own, &SampleSet::from_iter(names)));
            bound.report(warning.map(|warning| warning.at(marked.span)))?;
        }
    }
    Ok(())
}

/// Returns the warning for names that are not among the samples of a column.
pub(crate) fn of_names(metadata: &ColumnMetadata, names: &SampleSet) -> Option<Warning> {
    metadata.samples_by_source().next()?;
    let known = || metadata.samples_by_source().flatten().map(String::as_str);
    let mut unknown: Vec<_> = names.names().map(Some).collect();
    let found = known().filter_map(|name| unknown.get_mut(names.index_of(name)?)?.take());
    found.take(names.names().len()).for_each(drop);
    let unknown = Vec::from_iter(unknown.into_iter().flatten());
    let name = unknown.iter().min()?;
    let hint = match suggest(name, known()) {
        Some(near) => format!("did you mean `{near}`?"),
        None => "SHOW SAMPLES FROM table lists the samples".to_owned(),
    };
    let more = if unknown.len() > 1 { format!(", and {} more", unknown.len() - 1) } else { String::new() };
    Some(Warning::new(WarningCode::UnknownSample, format!("unknown sample `{name}`{more}")).with_hint(hint))
}

/// Returns the name and the arguments of a call that takes the genotypes of all samples.
pub(super) fn function_of_samples(marked: &Marked) -> Option<(&str, &[Expr])> {
    let (name, arguments) = match (&marked.site, unaliased(&marked.expr)) {
        (Site::Call { .. }, Expr::ScalarFunction(call)) => (call.name(), &call.args),
        (Site::Call { .. }, Expr::HigherOrderFunction(call)) => (call.func.name(), &call.args),
        _ => return None,
    };
    (takes_condition(name) || counts_alleles(name)).then_some((name, arguments))
}

/// Returns the samples that an expression needs in its row, each with its genotypes.
pub(super) fn read_samples(marked: &Marked) -> impl Iterator<Item = (&Expr, &str)> {
    let is_search = matches!(function_of_samples(marked), Some(("any_sample", _)));
    let searched = conditions(marked).into_iter().filter(move |(_, names)| is_search && names.len() == 1);
    subscripts(marked).chain(searched.filter_map(|(genotypes, names)| Some((genotypes, *names.first()?))))
}

fn subscripts(marked: &Marked) -> impl Iterator<Item = (&Expr, &str)> {
    let entries =
        marked.fields().filter(|(_, own, _)| matches!(own, DataType::Map(..)) && !is_string_map(own));
    entries.map(|(genotypes, _, name)| (genotypes, name))
}

/// Returns the names with which a condition on samples compares `sample`, with the genotypes.
fn conditions(marked: &Marked) -> Vec<(&Expr, Vec<&str>)> {
    let mut found = Vec::new();
    if let Some((_, [genotypes, Expr::Lambda(condition)])) = function_of_samples(marked) {
        let _infallible = condition.body.apply(|expr| {
            if let Some((Expr::LambdaVariable(variable), names)) = compared_strings(expr)
                && condition.params.first() == Some(&variable.name)
            {
                found.push((genotypes, names));
            }
            Ok(TreeNodeRecursion::Continue)
        });
    }
    found
}
