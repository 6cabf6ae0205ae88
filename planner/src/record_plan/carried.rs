//! The columns that an export carries from their scan to the result of a plan.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use datafusion::{
    common::{Column, Result, tree_node::Transformed},
    logical_expr::{
        Expr, LogicalPlan, LogicalPlanBuilder, MaterializedCte, MaterializedCteId, MaterializedCtePlan,
        MaterializedCteScan, Operator, Projection, TableScan, Union, utils::split_conjunction,
    },
};
use genomdb_genome::schema::{LINE, LONG_FIELDS, RECORD, ROW_LINE, ROW_LONG_FIELDS, ROW_SOURCE};

use super::{ForFile, RecordTable, column};
use crate::{
    TableName,
    alleles::follow::FOLLOW_ALLELES,
    bind::plain_schema,
    expressions::{compared_strings, string_literal},
    interval_node::IntervalNode,
    lineage::{Trace, shown},
    traversal::{Traversal as _, with_input},
};

/// The column with the number of a row's record in its source.
pub(super) const ROW_RECORD: &str = "__record";

/// The columns of a scan that are carried, with their names on the way.
const CARRIED: [(&str, &str); 4] =
    [("source", ROW_SOURCE), (RECORD, ROW_RECORD), (LINE, ROW_LINE), (LONG_FIELDS, ROW_LONG_FIELDS)];

/// Returns the way down to the `cohort(…)` whose column `name` a column of a result shows.
pub(super) fn path_to_cohort(mut node: &LogicalPlan, mut column: usize, name: &str) -> Option<Vec<usize>> {
    let mut path = Vec::new();
    loop {
        if let [LogicalPlan::Extension(below)] = node.inputs()[..]
            && below.node.as_any().downcast_ref().is_some_and(IntervalNode::is_cohort)
        {
            return (node.schema().fields().get(column)?.name() == name).then_some(path);
        }
        let (input, from) = shown(node, column)?;
        path.push(input);
        (node, column) = (*node.inputs().get(input)?, from);
    }
}

/// Returns the function and the arguments of the call that a projection has as a column.
pub(super) fn call_of(node: &LogicalPlan, column: usize) -> Option<(&str, &[Expr])> {
    let LogicalPlan::Projection(projection) = node else { return None };
    let mut expr = projection.expr.get(column)?;
    while let Expr::Alias(alias) = expr {
        expr = &alias.expr;
    }
    let Expr::ScalarFunction(call) = expr else { return None };
    Some((call.name(), &call.args))
}

/// Returns the scan and the ID of the INFO field that a column of a result shows, as for `known.info.AF`.
pub(super) fn info_field(mut node: &LogicalPlan, mut column: usize) -> Option<(&TableScan, &str)> {
    let mut id = None;
    loop {
        if let Some((id, trace)) = id.and_then(|id| Some((id, Trace::new(node, column)?))) {
            return (trace.name == "info").then_some((trace.scan, id));
        }
        let (input, from) = match (call_of(node, column), id) {
            (Some(("get_field", [Expr::Column(info), rest @ ..])), None)
            | (Some((FOLLOW_ALLELES, [Expr::Column(info), rest @ ..])), Some(_)) => {
                id = Some(id.or_else(|| string_literal(rest.first().filter(|_| rest.len() == 1)?))?);
                (0, node.inputs().first()?.schema().maybe_index_of_column(info)?)
            }
            _ => shown(node, column)?,
        };
        (node, column) = (*node.inputs().get(input)?, from);
    }
}

/// Returns the values to which the filters on a path limit a column of its scan, if they do.
pub(super) fn selected(node: &LogicalPlan, path: &[usize], name: &str) -> Option<BTreeSet<String>> {
    let (input, rest) = path.split_first()?;
    let below = *node.inputs().get(*input)?;
    let LogicalPlan::Filter(filter) = node else { return selected(below, rest, name) };
    let of_term = |term: &Expr| {
        let (operand, values) = compared_strings(term)?;
        let is_equality = match term {
            Expr::InList(test) => !test.negated && test.list.len() == values.len(),
            Expr::BinaryExpr(test) => test.op == Operator::Eq,
            _ => false,
        };
        let trace = Trace::new(below, below.schema().maybe_index_of_column(operand.try_as_col()?)?)?;
        (is_equality && trace.is(rest, name)).then(|| values.into_iter().map(str::to_owned).collect())
    };
    split_conjunction(&filter.predicate).into_iter().find_map(of_term).or_else(|| selected(below, rest, name))
}

/// Adds the carried columns to the nodes between a result and its scans.
pub(super) struct Carrier<'a> {
    pub(super) for_file: &'a ForFile<'a>,
    /// The tables of the scans.
    pub(super) tables: BTreeSet<TableName>,
    /// The materialized queries around the current node, each also with the carried columns once a scan needs them.
    pub(super) materialized: HashMap<MaterializedCteId, (Arc<LogicalPlan>, Option<LogicalPlan>)>,
}

impl Carrier<'_> {
    /// Returns a node that also has the carried columns of the scans which one of its columns comes from.
    pub(super) fn carry(&mut self, node: &LogicalPlan, column: usize) -> Result<Option<LogicalPlan>> {
        match node {
            LogicalPlan::TableScan(scan) => return self.scan(scan),
            LogicalPlan::Union(union) => return self.union(union, column),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) => return self.with(with, column),
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)) => {
                return self.materialized_scan(scan, column);
            }
            _ => {}
        }
        let inputs = node.inputs();
        let below = shown(node, column).and_then(|(input, from)| Some((input, *inputs.get(input)?, from)));
        let Some((input, below, from)) = below else { return Ok(None) };
        let Some(below) = self.carry(below, from)? else { return Ok(None) };
        if let LogicalPlan::Projection(projection) = node {
            return with_carried(projection.expr.clone(), below).map(Some);
        }
        with_input(node.clone(), input, below).map(Some)
    }

    fn scan(&mut self, scan: &TableScan) -> Result<Option<LogicalPlan>> {
        let has_calls = scan.projected_schema.has_column_with_unqualified_name("format");
        let table = (self.for_file)(&scan.source)
            .filter(|_| !has_calls && scan.filters.is_empty() && scan.fetch.is_none());
        let Some(RecordTable { name, source }) = table else { return Ok(None) };
        self.tables.insert(name);
        let rows = LogicalPlanBuilder::scan(scan.table_name.clone(), source, None)?.build()?;
        let own = scan.projected_schema.columns().into_iter().map(Expr::Column);
        let carried =
            CARRIED.iter().filter_map(|(name, alias)| Some(column(&rows, name).ok()?.alias(*alias)));
        let exprs = own.chain(carried).collect();
        Ok(Some(LogicalPlan::Projection(Projection::try_new(exprs, Arc::new(rows))?)))
    }

    fn with(&mut self, with: &MaterializedCte, column: usize) -> Result<Option<LogicalPlan>> {
        self.materialized.insert(with.id, (Arc::clone(&with.cte), None));
        let Some(reader) = self.carry(&with.continuation, column)? else { return Ok(None) };
        let carrying = self.materialized.remove(&with.id).and_then(|(_, carrying)| carrying);
        let query = carrying.map_or_else(|| Arc::clone(&with.cte), Arc::new);
        // The other scans of the query leave its carried columns out.
        let reader = reader.rewrite_up(|node| match node {
            LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan))
                if scan.id == with.id && scan.schema.fields().len() < query.schema().fields().len() =>
            {
                let own = scan.schema.columns().into_iter().map(Expr::Column);
                LogicalPlanBuilder::from(scan_of(&scan, &query)?).project(own)?.build().map(Transformed::yes)
            }
            node => Ok(Transformed::no(node)),
        })?;
        let with = MaterializedCte { cte: query, continuation: Arc::new(reader.data), ..with.clone() };
        Ok(Some(LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with))))
    }

    fn materialized_scan(
        &mut self,
        scan: &MaterializedCteScan,
        column: usize,
    ) -> Result<Option<LogicalPlan>> {
        let Some((query, earlier)) = self.materialized.get(&scan.id).cloned() else { return Ok(None) };
        let fits = |carrying: &LogicalPlan| earlier.is_none_or(|earlier| earlier == *carrying);
        let Some(carrying) = self.carry(&query, column)?.filter(fits) else { return Ok(None) };
        let rows = scan_of(scan, &carrying)?;
        self.materialized.insert(scan.id, (query, Some(carrying)));
        Ok(Some(rows))
    }

    fn union(&mut self, union: &Union, column: usize) -> Result<Option<LogicalPlan>> {
        let mut inputs = Vec::new();
        for input in &union.inputs {
            let Some(carrying) = self.carry(input, column)? else { return Ok(None) };
            // A union matches columns by their indexes.
            let own = input.schema().iter().map(|field| Column::from(field).into()).collect();
            inputs.push(Arc::new(with_carried(own, carrying)?));
        }
        Ok(Some(LogicalPlan::Union(Union::try_new_with_loose_types(inputs)?)))
    }
}

/// Returns a scan with the columns that its materialized query has now.
fn scan_of(scan: &MaterializedCteScan, query: &LogicalPlan) -> Result<LogicalPlan> {
    let scan = MaterializedCteScan { schema: plain_schema(query.schema())?, ..scan.clone() };
    Ok(LogicalPlan::MaterializedCte(MaterializedCtePlan::Scan(scan)))
}

/// Returns a projection that also has the carried columns of its input.
fn with_carried(mut exprs: Vec<Expr>, input: LogicalPlan) -> Result<LogicalPlan> {
    exprs.extend(CARRIED.iter().filter_map(|(_, name)| column(&input, name).ok()));
    Ok(LogicalPlan::Projection(Projection::try_new(exprs, Arc::new(input))?))
}
