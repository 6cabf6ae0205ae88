//! Region predicates follow a feature across the origin of a circular contig. The functions of two intervals and the
//! table functions do not.
//!
//! ```sql
//! SELECT overlap_bp(a.interval, b.interval) FROM plasmid a, plasmid b -- at overlap_bp(a.interval, b.interval)
//! SELECT overlap_bp(a.interval, b.interval) FROM peaks a, peaks b
//! SELECT count(*) FROM merge(plasmid) -- at
//! ```

use datafusion::common::Result;

use super::BoundPlan;
use crate::{ColumnMetadata, Warning, WarningCode, bind::calls::OF_TWO_INTERVALS};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    for marked in &bound.record.marked {
        let Some(call) =
            marked.call().filter(|call| call.args.len() == 6 && OF_TWO_INTERVALS.contains(&call.name()))
        else {
            continue;
        };
        for chrom in call.args.iter().step_by(3) {
            let warning = of_function(call.name(), bound.binder.metadata(chrom, &marked.schema))?;
            bound.report(warning.map(|warning| warning.at(marked.span)))?;
        }
    }
    Ok(())
}

/// Returns the warning for a function that takes contigs for linear, given the metadata of its `chrom`.
pub(crate) fn of_function(function: &str, chrom: Option<ColumnMetadata>) -> Result<Option<Warning>> {
    let Some(contigs) = chrom.and_then(|metadata| metadata.contigs) else { return Ok(None) };
    Ok(contigs.circular()?.first_key_value().map(|(contig, length)| {
        let message = format!(
            "a feature crosses the origin of the circular contig `{contig}`, and `{function}` does not follow it there"
        );
        let hint = format!("give such a feature two rows: from its start to {length}, and from 0 to end - {length}");
        Warning::new(WarningCode::CircularContig, message).with_hint(hint)
    }))
}
