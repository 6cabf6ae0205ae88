//! Predicates: IS, IN, BETWEEN, LIKE and its kin, comparisons with ANY and ALL.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Expr, ExprKind, LikeKind, Literal, Quantifier, TruthTest},
};

use super::{
    Lower, LowerError, Result,
    operator::binary_operator,
    syntax::{binary, nested, not_if},
};
use crate::{functions::pattern::Pattern, names::file_call::text_of};

/// The most values of an IN list: DataFusion plans some 50,000 a second, and a plan must take less than one.
const IN_LIST_MAX: usize = 32_768;

impl Lower<'_> {
    pub(super) fn predicate(&self, expr: &Expr) -> Result<sql::Expr> {
        let span = expr.at.0;
        match &expr.kind {
            ExprKind::Compared { left, operator, quantifier, right } => {
                let (left, right) = (self.boxed(left)?, self.boxed(right)?);
                let compare_op = binary_operator(*operator, span)?;
                Ok(match quantifier {
                    Quantifier::All => sql::Expr::AllOp { left, compare_op, right },
                    some => sql::Expr::AnyOp { left, compare_op, right, is_some: *some == Quantifier::Some },
                })
            }
            ExprKind::Is { operand, negated, test } => self.is(operand, *negated, *test),
            ExprKind::IsDistinct { left, negated, right } => {
                let (left, right) = (self.boxed(left)?, self.boxed(right)?);
                Ok(if *negated {
                    sql::Expr::IsNotDistinctFrom(left, right)
                } else {
                    sql::Expr::IsDistinctFrom(left, right)
                })
            }
            ExprKind::InList { list, .. } if list.len() > IN_LIST_MAX => {
                let what = format!(
                    "an IN list of {} values (the maximum is {IN_LIST_MAX}; join with VALUES or a table \
                     instead)",
                    list.len()
                );
                Err(LowerError::unsupported(what, span))
            }
            ExprKind::InList { operand, negated, list } => Ok(sql::Expr::InList {
                expr: self.boxed(operand)?,
                list: self.exprs(list)?,
                negated: *negated,
            }),
            ExprKind::InQuery { operand, negated, query }
                if let Some(test) = self.sample_in(operand, query)? =>
            {
                Ok(not_if(*negated, test))
            }
            ExprKind::InQuery { operand, negated, query } => Ok(sql::Expr::InSubquery {
                expr: self.boxed(operand)?,
                subquery: Box::new(self.query(query)?),
                negated: *negated,
            }),
            ExprKind::InUnnest { operand, negated, array } => {
                let (left, right) = (self.boxed(operand)?, self.boxed(array)?);
                let compare_op = sql::BinaryOperator::Eq;
                Ok(not_if(*negated, sql::Expr::AnyOp { left, compare_op, right, is_some: false }))
            }
            ExprKind::Between { operand, negated, symmetric: true, low, high } => {
                let between = self.between_symmetric(operand, low, high, span)?;
                Ok(not_if(*negated, between))
            }
            ExprKind::Between { operand, negated, symmetric: false, low, high } => Ok(sql::Expr::Between {
                expr: self.boxed(operand)?,
                negated: *negated,
                low: self.boxed(low)?,
                high: self.boxed(high)?,
            }),
            ExprKind::Like { operand, negated, kind, pattern, escape } => {
                self.like(operand, *negated, *kind, pattern, escape.as_ref())
            }
            ExprKind::Region { operand, negated, operator, distance, target } => {
                Ok(not_if(*negated, self.region(operand, *operator, distance.as_deref(), target, span)?))
            }
            _ => Err(LowerError::unsupported("this expression", span)),
        }
    }

    fn is(&self, operand: &Expr, negated: bool, test: TruthTest) -> Result<sql::Expr> {
        // The test for an attribute uses none of its values.
        let base = if let ExprKind::Access(base, _) = &operand.kind { base } else { operand };
        let is_attribute =
            matches!(&base.kind, ExprKind::Column(parts) if parts.iter().any(|part| part.is("attributes")));
        let operand = if is_attribute { Box::new(self.expr_kind(operand)?) } else { self.boxed(operand)? };
        Ok(match (test, negated) {
            (TruthTest::Null, false) => sql::Expr::IsNull(operand),
            (TruthTest::Null, true) => sql::Expr::IsNotNull(operand),
            (TruthTest::True, false) => sql::Expr::IsTrue(operand),
            (TruthTest::True, true) => sql::Expr::IsNotTrue(operand),
            (TruthTest::False, false) => sql::Expr::IsFalse(operand),
            (TruthTest::False, true) => sql::Expr::IsNotFalse(operand),
            (TruthTest::Unknown, false) => sql::Expr::IsUnknown(operand),
            (TruthTest::Unknown, true) => sql::Expr::IsNotUnknown(operand),
        })
    }

    /// `x BETWEEN a AND b OR x BETWEEN b AND a`, as the standard defines it.
    fn between_symmetric(&self, operand: &Expr, low: &Expr, high: &Expr, span: Span) -> Result<sql::Expr> {
        // The operands are written twice, those of a nested BETWEEN SYMMETRIC four times, and so on.
        if self.is_in_symmetric.replace(true) {
            return Err(LowerError::unsupported("BETWEEN SYMMETRIC within another", span));
        }
        let (operand, low, high) = (self.boxed(operand)?, self.boxed(low)?, self.boxed(high)?);
        self.is_in_symmetric.set(false);
        let between = |low: &sql::Expr, high: &sql::Expr| {
            let (low, high) = (Box::new(low.clone()), Box::new(high.clone()));
            let between = sql::Expr::Between { expr: operand.clone(), negated: false, low, high };
            self.mark(crate::bind::Site::Comparison, between, span)
        };
        Ok(nested(binary(between(&low, &high), sql::BinaryOperator::Or, between(&high, &low))))
    }

    fn like(
        &self,
        operand: &Expr,
        negated: bool,
        kind: LikeKind,
        pattern: &Expr,
        escape: Option<&Literal>,
    ) -> Result<sql::Expr> {
        let expr = self.boxed(operand)?;
        // The planner has its own idea of an escape and of SIMILAR TO.
        let written = match (kind, escape) {
            _ if self.scope.is_none() => self.boxed(pattern)?,
            (LikeKind::Like | LikeKind::ILike, Some(escape)) => {
                self.written(Pattern::Like, pattern, Some(escape))?
            }
            (LikeKind::SimilarTo, escape) => self.written(Pattern::Similar, pattern, escape)?,
            _ => self.boxed(pattern)?,
        };
        let escape_char = escape.filter(|_| self.scope.is_none());
        let escape_char = escape_char.map(|literal| Box::new(sql::Expr::Value(self.literal(literal))));
        let matches = |pattern| {
            let op = if negated {
                sql::BinaryOperator::PGRegexNotMatch
            } else {
                sql::BinaryOperator::PGRegexMatch
            };
            sql::Expr::BinaryOp { left: expr.clone(), op, right: pattern }
        };
        Ok(match kind {
            LikeKind::Like => sql::Expr::Like { negated, any: false, expr, pattern: written, escape_char },
            LikeKind::ILike => sql::Expr::ILike { negated, any: false, expr, pattern: written, escape_char },
            LikeKind::SimilarTo if self.scope.is_none() => {
                sql::Expr::SimilarTo { negated, expr, pattern: written, escape_char }
            }
            LikeKind::SimilarTo => matches(written),
            LikeKind::RLike | LikeKind::Regexp => match escape {
                Some(escape) => {
                    return Err(LowerError::unsupported("ESCAPE after a regular expression", escape.at.0));
                }
                None => matches(written),
            },
        })
    }

    /// Returns a pattern in DataFusion's language; a pattern that is no literal is rewritten for each row.
    fn written(&self, kind: Pattern, pattern: &Expr, escape: Option<&Literal>) -> Result<Box<sql::Expr>> {
        let escape = escape.and_then(text_of).unwrap_or("\\");
        let span = pattern.at.0;
        Ok(Box::new(match &pattern.kind {
            ExprKind::Literal(literal) if let Some(text) = text_of(literal) => {
                let text = kind.rewrite(text, escape).map_err(|error| LowerError::Pattern { error, span })?;
                self.string(&text, span)
            }
            _ => self.call(kind.function(), vec![self.expr(pattern)?, self.string(escape, span)], span),
        }))
    }
}
