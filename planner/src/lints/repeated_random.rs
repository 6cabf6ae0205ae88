//! A random query of WITH is computed once for all its uses, unless one of them runs during planning, or it reads
//! columns of an outer query.
//!
//! ```sql
//! WITH one AS (SELECT 'kid' ORDER BY random()) SELECT count(*) FROM trio SAMPLES (FROM one), one -- at one
//! WITH one AS MATERIALIZED (SELECT 'kid' ORDER BY random()) SELECT count(*) FROM trio SAMPLES (FROM one), one -- at one
//! WITH one AS (SELECT 'kid' ORDER BY random()) SELECT count(*) FROM trio SAMPLES (FROM one)
//! WITH one AS (SELECT random() AS r) SELECT a.r = b.r FROM one a, one b
//! ```

use datafusion::{common::Result, logical_expr::LogicalPlan};

use super::BoundPlan;
use crate::{Warning, WarningCode};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    for (rows, span) in &bound.record.volatile_queries {
        let LogicalPlan::SubqueryAlias(query) = rows else { continue };
        let mut runs = 0;
        bound.each_node(&mut |node| {
            let is_named = matches!(node, LogicalPlan::SubqueryAlias(own) if own.alias == query.alias);
            runs += usize::from(is_named && bound.binder.is_volatile(node)?);
            Ok(())
        })?;
        let message = format!("`{}` is random, and has other rows in each of its uses", query.alias.table());
        let warning = Warning::new(WarningCode::RepeatedRandom, message).at(*span);
        bound.report(
            (runs > 1).then(|| warning.with_hint("store its rows first, with CREATE TEMP TABLE … AS")),
        )?;
    }
    Ok(())
}
