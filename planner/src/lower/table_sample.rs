//! `TABLESAMPLE`

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::ast::{Sample, TableFactor};

use super::{Lower, LowerError, Result};

/// The methods by name. All of them decide on each fragment or row by itself.
const METHODS: [&str; 3] = ["bernoulli", "system", "reservoir"];

impl Lower<'_> {
    /// Lowers a table of FROM.
    pub(super) fn sampled_factor(&self, factor: &TableFactor) -> Result<sql::TableFactor> {
        let mut lowered = self.factor(factor)?;
        let Some(sample) = &factor.sample else { return Ok(lowered) };
        match &mut lowered {
            sql::TableFactor::Table { sample: slot, .. } | sql::TableFactor::Derived { sample: slot, .. } => {
                *slot = Some(sql::TableSampleKind::AfterTableAlias(Box::new(self.sample(sample)?)));
                Ok(lowered)
            }
            _ => {
                Err(LowerError::unsupported("TABLESAMPLE after anything but a table or a query", sample.at.0))
            }
        }
    }

    fn sample(&self, sample: &Sample) -> Result<sql::TableSample> {
        let span = sample.at.0;
        if let Some(method) =
            sample.method.as_ref().filter(|method| !METHODS.iter().any(|known| method.is(known)))
        {
            return Err(LowerError::unsupported(
                format!("the method `{}` of TABLESAMPLE", method.value),
                span,
            ));
        }
        let is_whole = |text: &str| text.parse::<u32>().is_ok();
        let is_percentage = |text: &str| text.parse().is_ok_and(|percent: f64| percent <= 100.0);
        let fits = if sample.is_rows { is_whole(&sample.size) } else { is_percentage(&sample.size) };
        let wrong =
            if fits { sample.seed.as_ref().filter(|seed| !is_whole(seed)) } else { Some(&sample.size) };
        if let Some(text) = wrong {
            return Err(LowerError::NotANumber { text: text.clone(), span });
        }
        let number = |text: &str| sql::Value::Number(text.to_owned(), false);
        Ok(sql::TableSample {
            modifier: sql::TableSampleModifier::TableSample,
            name: sample.method.as_ref().map(|_| sql::TableSampleMethod::Bernoulli),
            quantity: Some(sql::TableSampleQuantity {
                parenthesized: true,
                value: sql::Expr::Value(number(&sample.size).into()),
                unit: sample.is_rows.then_some(sql::TableSampleUnit::Rows),
            }),
            seed: sample.seed.as_ref().map(|seed| sql::TableSampleSeed {
                modifier: sql::TableSampleSeedModifier::Repeatable,
                value: number(seed).into(),
            }),
            bucket: None,
            offset: None,
        })
    }
}
