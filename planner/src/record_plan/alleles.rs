//! The values that a VCF needs besides the columns of its query, so that no allele changes its meaning.

use std::sync::Arc;

use arrow::datatypes::Field;
use datafusion::{
    common::{Column, Result, tree_node::TreeNode as _},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, lit, when},
    prelude::{character_length, get_field, named_struct},
};
use genomdb_genome::{
    schema::{ROW_CONTIG, ROW_COUNTS, ROW_LENGTH},
    variant::Section,
};

use super::{RecordPlan, carried::call_of, column};
use crate::{
    Bound, PickSamples,
    alleles::{FieldRules, follow, records::READ},
    bind::{
        joined_alleles::{Values, carry, follow_in_result, mapping, own_variant, variant_of_row},
        union::conformed,
    },
    column_metadata::field_numbers::FieldNumbers,
    contigs::origin::table_of_expression,
    expressions::{has_expr, value_type},
    functions::has_genotypes,
    genotype_functions::pack::PackCalls,
    lineage::shown,
};

/// Returns the variant of whose INFO a projection shows a field.
fn variant_of_field(node: &LogicalPlan, index: usize) -> Option<Vec<Expr>> {
    let ("get_field", [Expr::Column(info), _]) = call_of(node, index)? else { return None };
    variant_of_row(node.inputs().first()?, info)
}

/// Returns the input of a projection, and its column of a `name` in the same table as one that the projection shows.
fn beside<'a>(node: &'a LogicalPlan, index: usize, name: &str) -> Option<(&'a LogicalPlan, Expr)> {
    let input = *node.inputs().first()?;
    let column = Column::new(input.schema().qualified_field(shown(node, index)?.1).0.cloned(), name);
    input.schema().has_column(&column).then(|| (input, column.into()))
}

/// Reorders an `info` or `genotypes` that a join takes from another record than ALT, for the alleles of each row.
pub(super) fn follow_joined_columns(bound: &mut Bound) -> Result<()> {
    let schema = Arc::clone(bound.plan.schema());
    let rules = |name: &str, _: &Field| {
        let metadata = schema.index_of_column_by_name(None, name).and_then(|index| bound.metadata.get(index));
        let definitions = metadata.and_then(|metadata| metadata.as_ref()?.definitions.as_ref());
        let declared = definitions.map(|own| own.numbers()).transpose()?.unwrap_or_default();
        Ok(Some(FieldRules {
            declared,
            section: if name == "info" { Section::Info } else { Section::Format },
        }))
    };
    bound.plan = follow_in_result(std::mem::take(&mut bound.plan), &rules)?;
    Ok(())
}

impl RecordPlan {
    /// Adds the `values` on the way of a column to the carried ones; returns them if they are found.
    fn carry(&mut self, name: &str, names: &[String], values: &Values<'_>) -> Result<Option<Vec<Expr>>> {
        let Some(index) = self.carrying.schema().index_of_column_by_name(None, name) else { return Ok(None) };
        let Some(carrying) = carry(&self.carrying, index, names, values)? else { return Ok(None) };
        self.carrying = carrying;
        names.iter().map(|name| column(&self.carrying, name).map(Some)).collect()
    }

    /// Gives rows without INFO the length of each variant that reaches beyond its REF.
    pub(super) fn carry_lengths(&mut self) -> Result<()> {
        let length = |node: &LogicalPlan, index| {
            let [start, end, reference, _] = own_variant(node, index)?.try_into().ok()?;
            Some(vec![
                when((end.clone() - start.clone()).gt(character_length(reference)), end - start)
                    .end()
                    .ok()?,
            ])
        };
        if self.schema().index_of("info").is_err() {
            self.carry("alt", &[ROW_LENGTH.to_owned()], &length)?;
        }
        Ok(())
    }

    /// Gives rows whose query computes `chrom` the contig that their position is on.
    pub(super) fn carry_old_contigs(&mut self) -> Result<()> {
        let is_loaded = |chrom: Expr| table_of_expression(&chrom, &self.query).is_some();
        if self.is_lifted() || column(&self.query, "chrom").is_ok_and(is_loaded) {
            return Ok(());
        }
        let old = |node: &LogicalPlan, index| {
            let (input, chrom) = beside(node, index, "chrom")?;
            table_of_expression(&chrom, input).map(|_| vec![chrom])
        };
        let position = if self.schema().index_of("pos").is_ok() { "pos" } else { "start" };
        self.carry(position, &[ROW_CONTIG.to_owned()], &old).map(|_| ())
    }

    /// Gives rows without genotypes the counts of those that a choice of samples has left.
    pub(super) fn carry_counts(&mut self) -> Result<()> {
        let is_pick =
            |expr: &Expr| matches!(expr, Expr::ScalarFunction(call) if call.func.inner().is::<PickSamples>());
        let counts = |node: &LogicalPlan, index| {
            let (input, genotypes) = beside(node, index, "genotypes")?;
            let is_chosen = input.exists(|node| has_expr(node, &is_pick)).ok()?;
            (is_chosen && has_genotypes(&value_type(&genotypes, input.schema())))
                .then(|| vec![PackCalls::new(false).call(&genotypes, &[])])
        };
        if self.schema().index_of("genotypes").is_err() {
            self.carry("info", &[ROW_COUNTS.to_owned()], &counts)?;
        }
        Ok(())
    }

    /// Reorders the INFO fields that a join takes from other records, for the alleles of each row. `definitions` are
    /// their header lines, under the names of their columns.
    ///
    /// # Errors
    ///
    /// If a node cannot be built again, which is a bug.
    pub fn follow_alleles(&mut self, definitions: &[String]) -> Result<()> {
        let names = |number: usize| READ.map(|name| format!("__{name}{number}"));
        let is_needed = !definitions.is_empty()
            && self.query.exists(|node| Ok(matches!(node, LogicalPlan::Join(_) | LogicalPlan::Unnest(_))))?;
        let Some(own) = (if is_needed { self.carry("alt", &names(0), &own_variant)? } else { None }) else {
            return Ok(());
        };
        let mut new = Vec::new();
        for (name, id) in Vec::from_iter(self.info_fields.values().flatten().cloned()) {
            let (renamed, original) = (format!("<ID={name},"), format!("<ID={id},"));
            let Some(line) = definitions.iter().find(|line| line.contains(&renamed)) else { continue };
            let Some(other) = self.carry(&name, &names(new.len() + 1), &variant_of_field)? else { continue };
            let declared = FieldNumbers::from_headers(
                [("", &line.replacen(&renamed, &original, 1).into_bytes())].into_iter(),
                Section::Info,
            );
            let (old, rules) = (column(&self.query, &name)?, FieldRules { declared, section: Section::Info });
            let own_struct = named_struct(vec![lit(&id), old.clone()]);
            // A single frequency becomes a list, since the row may have more ALTs than the record that it comes from.
            let widened = rules.widened(&value_type(&own_struct, self.query.schema()));
            let followed = follow::function(rules)
                .call([conformed(own_struct, widened), mapping().call([other, own.clone()].concat())]);
            new.push((old, get_field(followed, id)));
        }
        self.replace(&new)
    }

    /// Gives some columns of the query new values.
    fn replace(&mut self, new: &[(Expr, Expr)]) -> Result<()> {
        let columns = self.carrying.schema().columns().into_iter().map(|own| {
            match new.iter().find(|(old, _)| old.try_as_col() == Some(&own)) {
                Some((_, value)) => value.clone().alias_qualified(own.relation, own.name),
                None => own.into(),
            }
        });
        self.carrying = LogicalPlanBuilder::from(self.carrying.clone()).project(columns)?.build()?;
        Ok(())
    }
}
