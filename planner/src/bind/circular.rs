//! Features that cross the origin of a circular contig. As in GFF3, their `end` is beyond its length.

use std::sync::Arc;

use arrow::{array::Int64Array, datatypes::DataType};
use datafusion::{
    common::{
        DFSchema, Result,
        tree_node::{Transformed, TreeNode as _},
    },
    logical_expr::{Expr, Operator, binary_expr, expr::ScalarFunction, lit, when},
};

use super::Binder;
use crate::functions::internal::Internal;

/// Returns an expression with other values for some columns.
fn with(expr: &Expr, values: &[(&Expr, Expr)]) -> Result<Expr> {
    let new = |old: Expr| match values.iter().find(|(column, _)| **column == old) {
        Some((_, value)) => Transformed::yes(value.clone()),
        None => Transformed::no(old),
    };
    Ok(expr.clone().transform_up(|old| Ok(new(old)))?.data)
}

impl Binder {
    /// Returns the number of each row's bases after the origin; `None` if no feature of the table crosses one.
    fn after_origin(&self, [chrom, end]: [&Expr; 2], schema: &DFSchema) -> Result<Option<Expr>> {
        let Some(contigs) = self.metadata(chrom, schema).and_then(|metadata| metadata.contigs) else {
            return Ok(None);
        };
        let lengths = contigs.circular()?.clone();
        if lengths.is_empty() {
            return Ok(None);
        }
        let function = Internal::new("after_origin", move |batch| {
            let beyond = |(contig, end): (Option<&str>, Option<i64>)| {
                Some(end?.saturating_sub(*lengths.get(contig?)?).max(0))
            };
            Ok(Arc::new(Int64Array::from_iter_values(
                batch.strings(0)?.iter().zip(&batch.integers(1)?).map(|row| beyond(row).unwrap_or(0)),
            )))
        });
        Ok(Some(
            function
                .with_key(contigs.circular()?)
                .returning(DataType::Int64)
                .call([chrom.clone(), end.clone()]),
        ))
    }

    /// Makes a region predicate true also if it is for the part of a feature after the origin. `sides` has the `chrom`,
    /// `start` and `end` of each side for which a part is enough.
    pub(super) fn across_origin(&self, predicate: Expr, sides: &[Expr], schema: &DFSchema) -> Result<Expr> {
        let (mut parts, mut widened) = (Vec::new(), Vec::new());
        for [chrom, start, end] in sides.as_chunks().0 {
            let Some(bases) = self.after_origin([chrom, end], schema)? else { continue };
            let crosses = bases.clone().gt(lit(0_i64));
            parts.push(crosses.clone().and(with(&predicate, &[(start, lit(0_i64)), (end, bases)])?));
            widened.push((start, when(crosses, lit(0_i64)).otherwise(start.clone())?));
        }
        if parts.is_empty() {
            return Ok(predicate);
        }
        // The first condition has the form by which an interval join finds the candidates.
        Ok(with(&predicate, &widened)?.and(parts.into_iter().fold(predicate, Expr::or)))
    }

    /// Returns a call of `sequence` that goes on after the origin, if its rows may cross one.
    pub(super) fn sequence_across_origin(
        &self,
        call: &ScalarFunction,
        schema: &DFSchema,
    ) -> Result<Option<Expr>> {
        let ("sequence", [reference, chrom, start, end]) = (call.name(), &call.args[..]) else {
            return Ok(None);
        };
        let bounds = self.after_origin([chrom, start], schema)?.zip(self.after_origin([chrom, end], schema)?);
        let rest =
            bounds.map(|(start, end)| call.func.call(vec![reference.clone(), chrom.clone(), start, end]));
        Ok(rest.map(|rest| binary_expr(Expr::ScalarFunction(call.clone()), Operator::StringConcat, rest)))
    }
}
