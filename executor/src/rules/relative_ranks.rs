//! `ntile`, `percent_rank` and `cume_dist` as arithmetic on a rank and the size of its partition.
//!
//! DataFusion's functions hold a whole partition in memory. A rank holds nothing, and the size is an aggregate of the
//! partition, which spills.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::Result,
    functions_aggregate::count::count_udaf,
    functions_window::{rank::rank_udwf, row_number::row_number_udwf},
    logical_expr::{Expr, LogicalPlan, Projection, Window, cast, expr::WindowFunction, ident, lit, when},
};

/// The column with the number of rows in the partition.
const ROWS: &str = "__partition_rows";
/// The column with the number of rows that have the same rank.
const PEERS: &str = "__peer_rows";

#[derive(Clone, Copy)]
enum Function {
    Ntile { tiles: u64 },
    PercentRank,
    CumeDist,
}

fn relative(expr: &Expr) -> Option<(Function, &WindowFunction)> {
    let call = match expr {
        Expr::Alias(alias) => return relative(&alias.expr),
        // The keys are computed more than once.
        Expr::WindowFunction(call) if !expr.is_volatile() => call,
        _ => return None,
    };
    let function = match (call.fun.name(), call.params.args.as_slice()) {
        ("ntile", [Expr::Literal(tiles, _)]) if tiles.data_type().is_integer() => {
            let tiles = u64::try_from(tiles.cast_to(&DataType::UInt64).ok()?).ok();
            Function::Ntile { tiles: tiles.filter(|tiles| *tiles > 0)? }
        }
        ("percent_rank", []) => Function::PercentRank,
        ("cume_dist", []) => Function::CumeDist,
        _ => return None,
    };
    Some((function, call))
}

/// Returns a plan for a window without these functions; `None` if it has no such call.
pub(crate) fn replaced(window: &Window) -> Result<Option<LogicalPlan>> {
    // The calls of one node have the same keys.
    let Some((_, first)) = window.window_expr.iter().find_map(relative) else { return Ok(None) };
    let (partition, order) = (&first.params.partition_by, &first.params.order_by);
    let peers = Vec::from_iter(partition.iter().chain(order.iter().map(|sort| &sort.expr)).cloned());

    let mut columns = Vec::from_iter(window.schema.columns().into_iter().map(Expr::Column));
    let (mut calls, mut of_peers) = (window.window_expr.clone(), None);
    for (index, (call, column)) in calls.iter_mut().rev().zip(columns.iter_mut().rev()).enumerate() {
        let Some((function, original)) = relative(call) else { continue };
        let rank = format!("__rank_{index}");
        let (counter, value) = match function {
            Function::Ntile { tiles } => (row_number_udwf(), tile(ident(&rank), tiles)?),
            Function::PercentRank => (rank_udwf(), percent_rank(ident(&rank))?),
            Function::CumeDist => {
                of_peers = Some(count(&peers).alias(PEERS));
                (rank_udwf(), (float(ident(&rank) - lit(1_u64)) + float(ident(PEERS))) / float(ident(ROWS)))
            }
        };
        let mut counter = WindowFunction { fun: counter.into(), params: original.params.clone() };
        counter.params.args.clear();
        let (table, name) = column.qualified_name();
        (*call, *column) = (Expr::from(counter).alias(rank), value.alias_qualified(table, name));
    }

    let mut plan = Arc::clone(&window.input);
    for calls in
        [calls, vec![count(partition).alias(ROWS)]].into_iter().chain(of_peers.map(|call| vec![call]))
    {
        plan = Arc::new(LogicalPlan::Window(Window::try_new(calls, plan)?));
    }
    let projection = Projection::try_new_with_schema(columns, plan, Arc::clone(&window.schema))?;
    Ok(Some(LogicalPlan::Projection(projection)))
}

/// Returns the number of rows with the same keys.
fn count(keys: &[Expr]) -> Expr {
    let mut call = WindowFunction::new(count_udaf(), vec![lit(1_i64)]);
    call.params.partition_by = keys.to_vec();
    call.into()
}

fn float(number: Expr) -> Expr {
    cast(number, DataType::Float64)
}

fn percent_rank(rank: Expr) -> Result<Expr> {
    let others = when(ident(ROWS).gt(lit(1_i64)), ident(ROWS) - lit(1_i64)).otherwise(lit(1_i64))?;
    Ok(float(rank - lit(1_u64)) / float(others))
}

/// Returns the tile of a row by its number. If the rows do not divide evenly, the first tiles have one more.
fn tile(number: Expr, tiles: u64) -> Result<Expr> {
    let (rows, one) = (cast(ident(ROWS), DataType::UInt64), || lit(1_u64));
    let (size, large_tiles, before) = (rows.clone() / lit(tiles), rows % lit(tiles), number - one());
    let is_in_large = before.clone().lt(large_tiles.clone() * (size.clone() + one()));
    let tile = when(is_in_large, before.clone() / (size.clone() + one()))
        .otherwise((before - large_tiles) / size)?;
    Ok(tile + one())
}
