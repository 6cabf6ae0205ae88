//! An export in which only GT differs between the calls of a row and those of its line: the writer needs no maps.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::Result,
    logical_expr::{Expr, LogicalPlan, Projection, expr::ScalarFunction},
};
use genomdb_genome::{
    schema::{ROW_FORMATS, ROW_LINE},
    variant::Section,
};

use super::RecordPlan;
use crate::{
    PickSamples,
    alleles::{
        FieldRules,
        follow::{FOLLOW_ALLELES, of_line},
        lines::can_follow,
    },
    functions::{MASK_CALLS, calls_of},
    interval_node::IntervalNode,
    lineage::shown,
    traversal::with_input,
};

impl RecordPlan {
    /// Whether the writer takes anything from the calls of a line. It does not if it writes no calls, or gets GT,
    /// their only field, packed.
    #[doc(hidden)]
    pub fn needs_calls_of_lines(&self) -> bool {
        let Some((_, genotypes)) = self.schema().column_with_name("genotypes") else { return false };
        let calls = calls_of(genotypes.data_type());
        let has_only_gt =
            matches!(calls.map(|calls| calls.data_type()), Some(DataType::Struct(own)) if own.len() == 1);
        !(self.is_packed && self.changes("genotypes") && has_only_gt)
    }

    /// Returns the IDs of the FORMAT fields that the query sets or removes, whatever a line has for them.
    #[doc(hidden)]
    pub fn replaced_fields(&self) -> Vec<String> {
        let added = self.schema().field_with_name(ROW_FORMATS).ok().and_then(|own| calls_of(own.data_type()));
        match added.map(|call| call.data_type()) {
            Some(DataType::Struct(fields)) => fields.iter().map(|field| field.name().clone()).collect(),
            _ => Vec::new(),
        }
    }

    /// Gives the writer packed genotypes, if the calls are those of the scan at the end of a `path`.
    pub(super) fn pack_genotypes(&mut self, path: &[usize]) -> Result<()> {
        let Some((column, field)) = self.schema().column_with_name("genotypes") else { return Ok(()) };
        let Some(DataType::Struct(fields)) = calls_of(field.data_type()).map(|calls| calls.data_type())
        else {
            return Ok(());
        };
        let has_gt = fields.find("GT").is_some_and(|(_, own)| *own.data_type() == DataType::Utf8);
        let Some(mappings) = mappings(&self.query, column, path).filter(|_| has_gt) else { return Ok(()) };
        if mappings > 0 && fields.len() > 1 {
            let definitions = self.metadata("genotypes").and_then(|own| own.definitions.as_ref());
            let declared = definitions.map(|own| own.numbers()).transpose()?;
            let rules = declared.map(|declared| FieldRules { declared, section: Section::Format });
            let followed = rules
                .filter(|rules| can_follow(fields, rules))
                .and_then(|_| self.carrying.schema().index_of_column_by_name(None, "genotypes"));
            let Some(column) = followed else { return Ok(()) };
            self.carrying = with_followed_lines(&self.carrying, column)?;
        }
        self.is_packed = true;
        Ok(())
    }
}

/// The calls that a column of a node is made of, by a choice of samples, masks and mappings of alleles.
struct Below<'a> {
    /// The number of the input, and its column.
    origin: (usize, usize),
    /// The outermost first.
    mappings: Vec<&'a ScalarFunction>,
}

impl<'a> Below<'a> {
    fn new(node: &'a LogicalPlan, column: usize) -> Option<Self> {
        let mut mappings = Vec::new();
        let LogicalPlan::Projection(projection) = node else {
            let joined = IntervalNode::joined_genotypes(node, column).map(|column| (0, column));
            return Some(Self { origin: joined.or_else(|| shown(node, column))?, mappings });
        };
        let mut expr = projection.expr.get(column)?;
        loop {
            expr = match expr {
                Expr::Alias(alias) => &alias.expr,
                Expr::HigherOrderFunction(call) if call.func.name() == MASK_CALLS => call.args.first()?,
                Expr::ScalarFunction(call) if call.func.inner().is::<PickSamples>() => call.args.first()?,
                Expr::ScalarFunction(call) if call.name() == FOLLOW_ALLELES => {
                    mappings.push(call);
                    call.args.first()?
                }
                _ => break,
            };
        }
        Some(Self {
            origin: (0, projection.input.schema().maybe_index_of_column(expr.try_as_col()?)?),
            mappings,
        })
    }
}

/// If a column is made of the calls of the scan at the end of a `path`, returns how often their alleles are mapped.
fn mappings(node: &LogicalPlan, column: usize, path: &[usize]) -> Option<usize> {
    let Some((side, rest)) = path.split_first() else {
        let is_loaded = node.schema().fields().get(column)?.name() == "genotypes";
        return (is_loaded && matches!(node, LogicalPlan::TableScan(_))).then_some(0);
    };
    let below = Below::new(node, column).filter(|below| below.origin.0 == *side)?;
    // The operator that joins records also joins their lines.
    let own = below.mappings.len() + usize::from(IntervalNode::joined_genotypes(node, column).is_some());
    Some(own + mappings(node.inputs().get(*side)?, below.origin.1, rest)?)
}

/// Returns a plan in which the carried lines pass through the same mappings as a column of calls.
fn with_followed_lines(node: &LogicalPlan, column: usize) -> Result<LogicalPlan> {
    let below = Below::new(node, column).and_then(|below| Some((*node.inputs().get(below.origin.0)?, below)));
    let Some((input, Below { origin: (side, column), mappings })) = below else { return Ok(node.clone()) };
    let input = with_followed_lines(input, column)?;
    let LogicalPlan::Projection(projection) = node else { return with_input(node.clone(), side, input) };
    let exprs = projection.expr.iter().map(|expr| match expr.try_as_col() {
        Some(line) if line.name == ROW_LINE && !mappings.is_empty() => {
            let followed = mappings.iter().rfold(expr.clone(), |line, call| of_line(line, call));
            followed.alias_qualified(line.relation.clone(), ROW_LINE)
        }
        _ => expr.clone(),
    });
    Projection::try_new(exprs.collect(), Arc::new(input)).map(LogicalPlan::Projection)
}
