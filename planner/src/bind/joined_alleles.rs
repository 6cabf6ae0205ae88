//! The `info` and `genotypes` that a join takes from another record than ALT.
//!
//! Wherever a query puts them into one row with a position, `ref` and `alt`, they are reordered for those alleles.
//! So everything that reads the row later sees one consistent record.

use std::{collections::HashSet, sync::Arc};

use arrow::datatypes::{DataType, Field};
use datafusion::{
    common::{Column, DFSchema, ExprSchema as _, Result, tree_node::Transformed},
    logical_expr::{Distinct, Expr, LogicalPlan, LogicalPlanBuilder, Projection, cast, lit},
    prelude::character_length,
};
use genomdb_genome::variant::Renumbering;

use super::{Binder, field_rules::rules_of};
use crate::{
    Warning, WarningCode,
    alleles::{
        FieldRules,
        describe::described,
        follow,
        records::{NewRecord, OldRecords, READ, record_type},
    },
    expressions::column_named as column,
    functions::internal::Internal,
    lineage::shown,
    traversal::{Traversal as _, with_input},
};

/// The columns of a variant whose values depend on its alleles.
const DEPENDENTS: [&str; 2] = ["info", "genotypes"];

/// Returns values of the input of a projection, given the index of one of its columns.
pub(crate) type Values<'a> = dyn Fn(&LogicalPlan, usize) -> Option<Vec<Expr>> + 'a;

/// Returns the rules of one of [`DEPENDENTS`], given its name and its field in the input.
type Rules<'a> = dyn Fn(&str, &Field) -> Result<Option<FieldRules>> + 'a;

/// Tells whether to reorder a column, given the ALT of its row and the column.
type ColumnFilter<'a> = dyn Fn(&Column, &Column) -> bool + 'a;

/// Returns a plan with more columns of some `names`: the `values` at the last projection on the way of a column that
/// has them.
pub(crate) fn carry(
    node: &LogicalPlan,
    index: usize,
    names: &[String],
    values: &Values<'_>,
) -> Result<Option<LogicalPlan>> {
    let project = |own: &[Expr], input, more: Vec<Expr>| {
        LogicalPlanBuilder::new(input).project([own, &more].concat())?.build().map(Some)
    };
    if let LogicalPlan::Projection(own) = node
        && let Some(values) = values(node, index)
    {
        return project(
            &own.expr,
            LogicalPlan::clone(&own.input),
            values.into_iter().zip(names).map(|(value, name)| value.alias(name)).collect(),
        );
    }
    let Some((side, from)) = shown(node, index) else { return Ok(None) };
    let Some(below) = node.inputs().get(side).map_or(Ok(None), |input| carry(input, from, names, values))?
    else {
        return Ok(None);
    };
    let LogicalPlan::Projection(own) = node else { return with_input(node.clone(), side, below).map(Some) };
    let more = names.iter().map(|name| column(&below, name)).collect::<Result<_>>()?;
    project(&own.expr, below, more)
}

/// Returns the start, the end, REF and ALT of a variant, given its columns by name.
fn variant_of(named: &dyn Fn(&str) -> Option<Expr>) -> Option<[Expr; 4]> {
    let start = named("start").or_else(|| Some(cast(named("pos")?, DataType::Int64) - lit(1_i64)))?;
    let reference = named("ref")?;
    let end = named("end").unwrap_or_else(|| start.clone() + character_length(reference.clone()));
    Some([start, end, reference, named("alt")?])
}

/// Returns the start, the end, REF and the described ALT of the table that a column of some rows belongs to.
pub(crate) fn variant_of_row(rows: &LogicalPlan, own: &Column) -> Option<Vec<Expr>> {
    let named = |name: &str| {
        let column = Column::new(own.relation.clone(), name);
        rows.schema().has_column(&column).then(|| Expr::Column(column))
    };
    let [start, end, reference, alt] = variant_of(&named)?;
    Some(vec![start, end, reference, described(alt, named("info"), rows.schema())])
}

/// Returns the column of its input that a projection shows.
fn input_column(node: &LogicalPlan, index: usize) -> Option<(&LogicalPlan, Column)> {
    let input = *node.inputs().first()?;
    Some((input, input.schema().qualified_field(shown(node, index)?.1).into()))
}

/// Returns the variant whose ALT a projection shows.
pub(crate) fn own_variant(node: &LogicalPlan, index: usize) -> Option<Vec<Expr>> {
    let (input, own) = input_column(node, index)?;
    variant_of_row(input, &own)
}

/// Returns the variant whose `info` or `genotypes`, as `name` says, a projection shows.
fn variant_of_dependent(node: &LogicalPlan, index: usize, name: &str) -> Option<Vec<Expr>> {
    let (input, own) = input_column(node, index).filter(|(_, own)| own.name == name)?;
    let alt = Column::new(own.relation.clone(), "alt");
    variant_of_row(input, &own).filter(|_| !are_joined(input, &alt, &own))
}

/// Whether two columns of a plan come from different sides of a join.
fn are_joined(rows: &LogicalPlan, one: &Column, other: &Column) -> bool {
    fn by_index(node: &LogicalPlan, one: usize, other: usize) -> bool {
        shown(node, one).zip(shown(node, other)).is_some_and(|((side, one), (other_side, other))| {
            side != other_side || node.inputs().get(side).is_some_and(|input| by_index(input, one, other))
        })
    }
    let [one, other] = [one, other].map(|column| rows.schema().maybe_index_of_column(column));
    one.zip(other).is_some_and(|(one, other)| by_index(rows, one, other))
}

/// Returns the function that maps the alleles of one variant to those of another. Variants that have neither an
/// ALT nor their start and REF in common were not joined by their alleles, and their values stay.
pub(crate) fn mapping() -> Internal {
    let function = Internal::new("matching_alleles", |batch| {
        let (old, new) = (OldRecords::from_batch(batch, 0)?, OldRecords::from_batch(batch, READ.len())?);
        let records = (0..batch.rows).map(|row| {
            let (old, new) = (old.get(row), new.get(row));
            let numbers = Renumbering::between(&old.alleles, &new.alleles).numbers().to_vec();
            let is_same_site = (old.site.start, old.site.reference) == (new.site.start, new.site.reference);
            let differs = (is_same_site || numbers.iter().flatten().count() > 1)
                && old.allele_strings() != new.allele_strings();
            differs.then(|| old.rewritten((old.site.start, old.site.end), new.allele_strings(), numbers))
        });
        NewRecord::column(&Vec::from_iter(records))
    });
    function.returning(record_type())
}

/// Returns a projection that shows all columns of a plan.
fn all_columns(rows: &Arc<LogicalPlan>) -> Projection {
    Projection::new_from_schema(Arc::clone(rows), Arc::clone(rows.schema()))
}

/// A select list with its input.
struct Selection<'a> {
    exprs: &'a mut Vec<Expr>,
    schema: &'a DFSchema,
    input: &'a mut Arc<LogicalPlan>,
}

impl<'a> Selection<'a> {
    fn from_node(node: &'a mut LogicalPlan) -> Option<Self> {
        match node {
            LogicalPlan::Projection(own) => {
                Some(Self { exprs: &mut own.expr, schema: &own.schema, input: &mut own.input })
            }
            LogicalPlan::Distinct(Distinct::On(own)) => {
                Some(Self { exprs: &mut own.select_expr, schema: &own.schema, input: &mut own.input })
            }
            _ => None,
        }
    }

    /// Returns the index and the value of the only column of a name.
    fn named(&self, name: &str) -> Option<(usize, Expr)> {
        let mut found = self.schema.fields().iter().enumerate().filter(|(_, field)| field.name() == name);
        let (index, _) = found.next().filter(|_| found.next().is_none())?;
        Some((index, self.exprs.get(index)?.clone().unalias_nested().data))
    }

    /// Returns the variant of each row, if the rows are records.
    fn variant(&self) -> Option<[Expr; 4]> {
        variant_of(&|name| Some(self.named(name)?.1))
    }

    /// Gives the input the variant that one of its columns belongs to, and returns it.
    fn carry_variant(&mut self, own: &Column, values: &Values<'_>) -> Result<Option<Vec<Expr>>> {
        let names = READ.map(|name| format!("__{name}_{}", self.input.schema().fields().len()));
        let index = self.input.schema().index_of_column(own)?;
        let Some(input) = carry(&LogicalPlan::Projection(all_columns(self.input)), index, &names, values)?
        else {
            return Ok(None);
        };
        *self.input = Arc::new(input);
        names.iter().map(|name| column(self.input, name).map(Some)).collect()
    }

    /// Reorders the joined columns within the values of `info` and `genotypes`; returns whether there were any.
    fn follow(&mut self, is_wanted: &ColumnFilter<'_>, rules: &Rules<'_>) -> Result<bool> {
        let Some(row) = self.variant() else { return Ok(false) };
        let [.., alt] = &row;
        let alts = Vec::from_iter(
            alt.column_refs().into_iter().filter(|own| own.name == "alt" || alt.try_as_col().is_some()),
        );
        let mut is_changed = false;
        for name in DEPENDENTS {
            let Some((index, value)) = self.named(name) else { continue };
            let followed = value.rewrite_up(|expr| {
                let is_joined = |own: &&Column| {
                    alts.iter().any(|alt| is_wanted(alt, own) && are_joined(self.input, alt, own))
                };
                let Some(own) = expr.try_as_col().filter(is_joined) else { return Ok(Transformed::no(expr)) };
                let old = self.carry_variant(own, &|node, index| variant_of_dependent(node, index, name))?;
                let rules = rules(name, self.input.schema().field_from_column(own)?)?;
                let Some((old, rules)) = old.zip(rules) else { return Ok(Transformed::no(expr)) };
                // Only the record of an ALT knows its symbolic alleles.
                let new = alt.try_as_col().map_or(Ok(None), |alt| self.carry_variant(alt, &own_variant))?;
                let records = mapping().call([old, new.unwrap_or_else(|| row.to_vec())].concat());
                Ok(Transformed::yes(follow::function(rules).call([expr, records])))
            })?;
            if let Some(expr) = self.exprs.get_mut(index).filter(|_| followed.transformed) {
                *expr = followed.data.alias_qualified(self.schema.qualified_field(index).0.cloned(), name);
                is_changed = true;
            }
        }
        Ok(is_changed)
    }
}

/// Whether some rows are those of a join, with no select list after it.
fn is_join(rows: &LogicalPlan) -> bool {
    match rows.inputs()[..] {
        [input] => !matches!(rows, LogicalPlan::Projection(_)) && is_join(input),
        ref inputs => !inputs.is_empty(),
    }
}

/// Whether a select list makes a record of values whose own alleles are out of reach, after all others are followed.
fn has_unknown_alleles(selection: &Selection<'_>, is_wanted: &ColumnFilter<'_>) -> bool {
    let Some([.., alt]) = selection.variant() else { return false };
    DEPENDENTS.into_iter().filter_map(|name| selection.named(name)).any(|(index, value)| {
        selection.schema.field(index).data_type().is_nested()
            && match (&alt, &value) {
                (Expr::Column(alt), Expr::Column(own)) => {
                    is_wanted(alt, own) && are_joined(selection.input, alt, own)
                }
                (_, value) => matches!(value, Expr::ScalarSubquery(_)),
            }
    })
}

/// Returns the columns that a node reads.
fn read_columns(exprs: &[Expr]) -> HashSet<Column> {
    exprs.iter().flat_map(Expr::column_refs).cloned().collect()
}

/// Whether the columns that a node reads have the ALT of the table of one of them.
fn has_alt_of(read: &HashSet<Column>, own: &Column) -> bool {
    read.contains(&Column::new(own.relation.clone(), "alt"))
}

/// Whether a node reads `genotypes`, or passes on a whole `info`, next to the ALT of another record alone.
fn parts_values_from_alleles(node: &LogicalPlan) -> bool {
    let ([input], LogicalPlan::Projection(_) | LogicalPlan::Aggregate(_) | LogicalPlan::Distinct(_)) =
        (&node.inputs()[..], node)
    else {
        return false;
    };
    let read = read_columns(&node.expressions());
    let is_passed_on = |own: &Column| {
        let field = input.schema().field_from_column(own);
        field.is_ok_and(|own| node.schema().fields().iter().any(|field| field.data_type() == own.data_type()))
    };
    let mut dependents =
        read.iter().filter(|own| DEPENDENTS.contains(&&*own.name) && !has_alt_of(&read, own));
    dependents.any(|own| {
        (own.name == "genotypes" || is_passed_on(own))
            && read.iter().any(|alt| alt.name == "alt" && are_joined(input, alt, own))
    })
}

/// Reorders the joined values of a select list of records, or warns that it cannot; returns whether it has changed.
///
/// One that also shows the ALT of those values keeps their order, since the query may rely on it.
fn follow_selection(mut selection: Selection<'_>, binder: &Binder) -> Result<bool> {
    let alt = selection.named("alt").map(|(index, _)| index);
    let others = selection.exprs.iter().enumerate().filter(|(index, _)| Some(*index) != alt);
    let read = read_columns(&Vec::from_iter(others.map(|(_, expr)| expr.clone())));
    // Columns that an earlier select list has put together under these names stay as they are.
    let is_first = is_join(selection.input);
    let is_wanted = |alt: &Column, own: &Column| {
        (is_first || alt.name != "alt" || !DEPENDENTS.contains(&&*own.name)) && !has_alt_of(&read, own)
    };
    let is_changed = selection.follow(&is_wanted, &|name, field| {
        rules_of((name, field.data_type()), binder.metadata_of_field(field).as_ref(), binder)
    })?;
    if has_unknown_alleles(&selection, &is_wanted) {
        let message = "`info` or `genotypes` comes from a query that does not show its alleles, so it is not reordered for this ALT";
        let hint = "join a table or query that also has `pos`, `ref` and `alt`";
        binder.warnings.report(Warning::new(WarningCode::OtherAllele, message).with_hint(hint))?;
    }
    Ok(is_changed)
}

/// Makes the joined values of every record that a query puts together follow its alleles.
pub(crate) fn follow_joins(plan: LogicalPlan, binder: &Binder) -> Result<LogicalPlan> {
    let followed = plan.rewrite_up(|mut node| {
        let selection = Selection::from_node(&mut node).filter(|selection| selection.variant().is_some());
        let is_changed = selection.map_or(Ok(false), |selection| follow_selection(selection, binder))?;
        if !is_changed && parts_values_from_alleles(&node) {
            binder.warnings.watch(WarningCode::OtherAllele, "", None);
        }
        Ok(Transformed::new_transformed(node, is_changed))
    })?;
    Ok(followed.data)
}

/// Makes the joined values of the result of a query follow its alleles, whatever else it shows: a file has one ALT.
pub(crate) fn follow_in_result(query: LogicalPlan, rules: &Rules<'_>) -> Result<LogicalPlan> {
    let query = Arc::new(query);
    let mut result = all_columns(&query);
    let mut selection =
        Selection { exprs: &mut result.expr, schema: &result.schema, input: &mut result.input };
    Ok(match selection.follow(&|_, _| true, rules)? {
        true => LogicalPlan::Projection(result),
        false => Arc::unwrap_or_clone(query),
    })
}
