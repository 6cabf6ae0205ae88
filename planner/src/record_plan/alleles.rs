//! The values that a VCF needs beside the columns of its query, so that no allele changes its meaning.

use datafusion::{
    common::{Column, Result, tree_node::TreeNode as _},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, lit, when},
    prelude::{character_length, get_field, named_struct},
};
use genomdb_genome::{
    schema::ROW_LENGTH,
    variant::{Renumbering, Section},
};

use super::{RecordPlan, column, lineage::call_of, shown};
use crate::{
    alleles::{
        FieldRules,
        describe::described,
        follow,
        records::{NewRecord, OldRecords, READ, record_type},
    },
    column_metadata::field_numbers::FieldNumbers,
    functions::internal::Internal,
    genotypes::with_input,
};

/// Returns values of the input of a projection, given the index of one of its columns.
type Values<'a> = dyn Fn(&LogicalPlan, usize) -> Option<Vec<Expr>> + 'a;

/// Returns a plan with more columns of some `names`: the `values` at the last projection on the way of a column that
/// has them.
fn carry(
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

/// Returns the start, the end, REF and the described ALT of the table that a column of some rows belongs to.
fn variant_beside(rows: &LogicalPlan, own: &Column) -> Option<Vec<Expr>> {
    let of = |name: &str| {
        let column = Column::new(own.relation.clone(), name);
        rows.schema().has_column(&column).then(|| Expr::Column(column))
    };
    let [start, end, reference, alt] = READ.map(of);
    Some(vec![start?, end?, reference?, described(alt?, of("info"), rows.schema())])
}

/// Returns the variant whose ALT a projection shows.
fn own_variant(node: &LogicalPlan, index: usize) -> Option<Vec<Expr>> {
    let input = *node.inputs().first()?;
    variant_beside(input, &input.schema().qualified_field(shown(node, index)?.1).into())
}

/// Whether two columns of a plan come from different sides of a join.
fn are_joined(node: &LogicalPlan, [one, other]: [usize; 2]) -> bool {
    let Some(((side, one), (other_side, other))) = shown(node, one).zip(shown(node, other)) else {
        return false;
    };
    side != other_side || node.inputs().get(side).is_some_and(|input| are_joined(input, [one, other]))
}

/// Returns the variant whose `info` or `genotypes` a projection shows.
fn variant_of_column(node: &LogicalPlan, index: usize) -> Option<Vec<Expr>> {
    let (input, from) = (*node.inputs().first()?, shown(node, index)?.1);
    let own = Column::from(input.schema().qualified_field(from));
    let alt = input.schema().maybe_index_of_column(&Column::new(own.relation.clone(), "alt"))?;
    variant_beside(input, &own).filter(|_| !are_joined(input, [alt, from]))
}

/// Returns the variant of whose INFO a projection shows a field.
fn variant_of_field(node: &LogicalPlan, index: usize) -> Option<Vec<Expr>> {
    let ("get_field", [Expr::Column(info), _]) = call_of(node, index)? else { return None };
    variant_beside(node.inputs().first()?, info)
}

/// Returns the function that maps the alleles of one variant to those of another. Variants without a common allele
/// were not joined by it, and their values stay.
fn mapping() -> Internal {
    let function = Internal::new("matching_alleles", |batch| {
        let (old, new) = (OldRecords::of(batch, 0)?, OldRecords::of(batch, READ.len())?);
        let records = (0..batch.rows).map(|row| {
            let (old, new) = (old.get(row), new.get(row));
            let numbers = Renumbering::between(&old.alleles, &new.alleles).numbers().to_vec();
            let differs = numbers.iter().flatten().count() > 1 && old.texts() != new.texts();
            differs.then(|| old.rewritten((old.site.start, old.site.end), new.texts(), numbers))
        });
        NewRecord::column(&Vec::from_iter(records))
    });
    function.returning(record_type())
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

    /// Reorders an `info` or `genotypes` that a join takes from another record than ALT, for the alleles of each row.
    pub(super) fn follow_joined_columns(&mut self) -> Result<()> {
        for (name, section) in [("info", Section::Info), ("genotypes", Section::Format)] {
            let [Ok(alt), Ok(index)] = ["alt", name].map(|name| self.schema().index_of(name)) else {
                continue;
            };
            if !are_joined(&self.query, [alt, index]) {
                continue;
            }
            let names = |side: &str| READ.map(|read| format!("__{read}_{side}_{name}"));
            let Some(old) = self.carry(name, &names("of"), &variant_of_column)? else { continue };
            let Some(new) = self.carry("alt", &names("for"), &own_variant)? else { continue };
            let definitions = self.metadata(name).and_then(|metadata| metadata.definitions.as_ref());
            let declared = definitions.map(|own| own.numbers()).transpose()?.unwrap_or_default();
            let values = column(&self.query, name)?;
            let function = follow::function(FieldRules { declared, section });
            let followed = function.call([values.clone(), mapping().call([old, new].concat())]);
            self.replace(&[(values, followed)])?;
            self.unchanged.remove(name);
            self.is_packed &= section == Section::Info;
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
            let (old, function) = (
                column(&self.query, &name)?,
                follow::function(FieldRules { declared, section: Section::Info }),
            );
            let followed = function.call([
                named_struct(vec![lit(&id), old.clone()]),
                mapping().call([other, own.clone()].concat()),
            ]);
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
