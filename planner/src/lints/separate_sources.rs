//! Each file of a table of variants has rows of its own, so a row has only the samples of one file.
//!
//! ```sql
//! SELECT genotypes['A'].GT, genotypes['B'].GT FROM singles -- at genotypes['B'].GT
//! SELECT 1 FROM singles WHERE ANY SAMPLE (sample = 'A') AND ANY SAMPLE (sample = 'B') -- at ANY SAMPLE (sample = 'B')
//! SELECT allele_count(genotypes) FROM singles -- at allele_count(genotypes)
//! SELECT sum(allele_count(genotypes)) FROM singles
//! SELECT genotypes['kid'].GT, genotypes['dad'].GT, allele_count(genotypes) FROM trio
//! ```

use std::collections::HashMap;

use datafusion::common::Result;

use super::{
    BoundPlan,
    unknown_sample::{function_of_samples, read_samples},
};
use crate::{ColumnMetadata, Warning, WarningCode, bind::Site, functions::MASK_CALLS};

pub(super) fn check(bound: &BoundPlan<'_>) -> Result<()> {
    let mut first_samples = HashMap::new();
    for marked in &bound.record.marked {
        let report = |warning: Option<Warning>| bound.report(warning.map(|own| own.at(marked.span)));
        for (genotypes, sample) in read_samples(marked) {
            let metadata = bound.binder.metadata(genotypes, &marked.schema).unwrap_or_default();
            let (Some(sources), Some(column)) = (metadata.samples(), genotypes.try_as_col()) else {
                continue;
            };
            let has = |sample: &str, names: &[String]| names.iter().any(|name| name == sample);
            if sources.len() < 2 || !sources.iter().any(|names| has(sample, names)) {
                continue;
            }
            let first = *first_samples.entry(column).or_insert(sample);
            let mut with_first = sources.iter().filter(|names| has(first, names)).peekable();
            let is_apart = with_first.peek().is_some() && !with_first.any(|names| has(sample, names));
            let message =
                || format!("samples `{first}` and `{sample}` are in different files, so no row has both");
            report(is_apart.then(|| warning(message())))?;
        }
        // A sum over rows, and the search for any sample, cover all sources.
        if let Some((function, [genotypes, ..])) = function_of_samples(marked)
            && !matches!(marked.site, Site::Call { is_aggregated: true })
            && !matches!(function, "any_sample" | MASK_CALLS)
        {
            report(
                bound.binder.metadata(genotypes, &marked.schema).and_then(|own| of_function(function, &own)),
            )?;
        }
    }
    Ok(())
}

/// Returns the warning for a function of all samples that sees those of one source in each row.
pub(crate) fn of_function(function: &str, genotypes: &ColumnMetadata) -> Option<Warning> {
    let sources = genotypes.samples().filter(|sources| sources.len() > 1)?;
    let all = genotypes.sample_names().map_or(0, |names| names.len());
    sources.iter().any(|names| !names.is_empty() && names.len() != all).then(|| {
        warning(format!(
            "the table's {all} samples are in different files, each with its own rows; `{function}` sees one file at a time"
        ))
    })
}

fn warning(message: String) -> Warning {
    Warning::new(WarningCode::SeparateSources, message)
        .with_hint("cohort(table) has one row for each site, with all samples")
}
