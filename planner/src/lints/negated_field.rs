//! `WHERE NOT (info.QD < 2)` drops the records without the field, whereas `bcftools view -e` keeps them.
//!
//! ```sql
//! SELECT 1 FROM reads WHERE NOT is_unmapped(flag) AND NOT (tags.NM > 2) -- at NOT (tags.NM > 2)
//! SELECT 1 FROM trio_calls WHERE NOT is_hom_ref(format.GT) -- at NOT is_hom_ref(format.GT)
//! SELECT 1 FROM reads WHERE tags.NM IS NULL OR NOT (tags.NM > 2) OR (tags.MQ > 2) IS NOT TRUE
//! ```

use std::collections::BTreeSet;

use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, Operator},
};

use super::{BoundPlan, file_value::FileValue};
use crate::{Warning, WarningCode, bind::Site, expressions::is_ordering};

/// The columns whose fields a record may lack.
const OPTIONAL: [&str; 4] = ["info", "format", "genotypes", "tags"];

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    if !bound.record.marked.iter().any(|marked| matches!(marked.site, Site::Negation)) {
        return Ok(());
    }
    let report = |message: &str, hint: &str, negation: &Expr| {
        let warning = Warning::new(WarningCode::NegatedField, message).with_hint(hint);
        bound.report(Some(warning.at(bound.span_of(negation))))
    };
    bound.each_node(&mut |node| {
        let LogicalPlan::Filter(filter) = node else { return Ok(()) };
        let mut parts = Vec::new();
        filter.predicate.apply(|part| {
            parts.push(part);
            Ok(TreeNodeRecursion::Continue)
        })?;
        let fields = dropping_fields(&parts, node);
        if let Some((_, negation)) = fields.first() {
            let names =
                Vec::from_iter(BTreeSet::from_iter(fields.iter().map(|(name, _)| *name))).join("` or no `");
            report(
                &format!("NOT also drops the rows that have no `{names}`, because their condition is NULL"),
                "write (…) IS NOT TRUE to keep them, as bcftools view -e does, or (…) IS FALSE to drop them",
                negation,
            )?;
        }
        let calls = |expr: &Expr, name| matches!(expr, Expr::ScalarFunction(call) if call.name() == name);
        let negation = parts.iter().find(|part| matches!(part, Expr::Not(own) if calls(own, "is_hom_ref")));
        negation.filter(|_| !parts.iter().any(|part| calls(part, "is_missing"))).map_or(Ok(()), |negation| {
            let hint = "write allele_count(…) > 0 for the carriers of an ALT";
            report("NOT is_hom_ref(…) is true for a missing call, too", hint, negation)
        })
    })
}

/// Returns the fields that a condition compares under NOT and never tests for NULL, each with its NOT. The whole
/// condition is the first of its `parts`.
fn dropping_fields<'a>(parts: &[&'a Expr], node: &'a LogicalPlan) -> Vec<(&'a str, &'a Expr)> {
    let tested = Vec::from_iter(parts.iter().filter_map(|part| match part {
        Expr::IsNull(value) | Expr::IsNotNull(value) => FileValue::from_expr(value, node),
        _ => None,
    }));
    let may_lack = |value: &FileValue<'_>| OPTIONAL.contains(&value.column) && !value.path.is_empty();
    let compared = parts.first().into_iter().flat_map(|condition| negated_operands(condition, None));
    let fields = compared.filter_map(|(operand, negation)| {
        let value =
            FileValue::from_expr(operand, node).filter(|own| may_lack(own) && !tested.contains(own))?;
        Some((value.name(), negation))
    });
    fields.collect()
}

/// Returns the operands of the comparisons that are under an odd number of NOTs, each with the innermost.
fn negated_operands<'a>(condition: &'a Expr, negation: Option<&'a Expr>) -> Vec<(&'a Expr, &'a Expr)> {
    let operands: Vec<&Expr> = match condition {
        Expr::Not(inner) => return negated_operands(inner, negation.xor(Some(condition))),
        Expr::BinaryExpr(own) if matches!(own.op, Operator::And | Operator::Or) => {
            return [&own.left, &own.right].map(|term| negated_operands(term, negation)).concat();
        }
        Expr::BinaryExpr(own) if is_ordering(own.op) || matches!(own.op, Operator::Eq | Operator::NotEq) => {
            vec![&own.left, &own.right]
        }
        Expr::Between(own) => vec![&own.expr],
        Expr::InList(own) => vec![&own.expr],
        _ => Vec::new(),
    };
    operands.into_iter().filter_map(|operand| Some((operand, negation?))).collect()
}
