//! The function that packs genotypes. A scan that finds it around its column never makes the map.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, BinaryArray, BooleanArray, MapArray},
    datatypes::DataType,
};
use datafusion::{
    common::Result,
    logical_expr::{
        ColumnarValue, Expr, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
    },
};
use genomdb_genome::variant::{CallsBuilder, LEFT_OUT, Roster, put_masked};

use super::{count_samples::arguments, mask::MaskCalls};
use crate::{
    CountSamples, PickSamples,
    alleles::follow,
    column_metadata::sample_set::SampleSet,
    packed_genotypes::{PackedArray, counts_type, packed_type},
};

/// The effect of a condition on the calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Those that do not pass it are left out.
    Keep,
    /// Those that pass it become no-calls.
    Mask,
}

impl Effect {
    /// Returns the number of the genotype that a call has afterwards, by that of its own.
    #[inline]
    pub fn apply(self, passes: bool, number: u32, builder: &mut CallsBuilder) -> u32 {
        let dictionary = &mut builder.dictionary;
        match (self, passes) {
            (Self::Keep, true) | (Self::Mask, false) => number,
            (Self::Keep, false) => dictionary.number(LEFT_OUT),
            (Self::Mask, true) => match dictionary.text(number) {
                [] => number,
                [_, b'/' | b'|', _] => dictionary.number(b"./."),
                text => {
                    let mut masked = Vec::new();
                    put_masked(text, &mut masked);
                    dictionary.number(&masked)
                }
            },
        }
    }
}

/// Packs its first argument, genotypes in any form. The others are the values of the variant that the condition reads.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PackCalls {
    name: String,
    signature: Signature,
    has_codes: bool,
    samples: Option<SampleSet>,
    condition: Option<(Arc<CountSamples>, Effect)>,
}

impl PackCalls {
    /// Packs all calls; without `has_codes`, only their counts.
    pub(crate) fn new(has_codes: bool) -> Self {
        let signature = Signature::variadic_any(Volatility::Immutable);
        Self { name: String::new(), signature, has_codes, samples: None, condition: None }
    }

    pub(crate) fn with_condition(self, condition: CountSamples, effect: Effect) -> Self {
        Self { condition: Some((Arc::new(condition), effect)), ..self }
    }

    /// Whether the result tells the samples apart.
    pub const fn has_codes(&self) -> bool {
        self.has_codes
    }

    /// Returns the samples that are kept, if not all.
    pub const fn samples(&self) -> Option<&SampleSet> {
        self.samples.as_ref()
    }

    /// Returns the condition on the calls.
    pub fn condition(&self) -> Option<(&CountSamples, Effect)> {
        self.condition.as_ref().map(|(condition, effect)| (&**condition, *effect))
    }

    /// Returns the call of an expression, if it packs.
    pub(crate) fn from_expr(expr: &Expr) -> Option<(&Self, &Expr, &[Expr])> {
        let Expr::ScalarFunction(call) = expr else { return None };
        let (genotypes, outer) = call.args.split_first()?;
        Some((call.func.inner().downcast_ref()?, genotypes, outer))
    }

    /// Returns the expression that packs `genotypes`, and takes over the functions around their column where it can.
    pub(crate) fn call(mut self, genotypes: &Expr, outer: &[Expr]) -> Expr {
        if let Expr::ScalarFunction(call) = genotypes
            && let Some((inner, rest)) = call.args.split_first()
        {
            let function = call.func.inner();
            if let Some(pick) = function.downcast_ref::<PickSamples>() {
                let picked = pick.samples();
                self.samples = Some(self.samples.map_or_else(|| picked.clone(), |own| own.and(picked)));
                return self.call(inner, outer);
            }
            let mask = function.downcast_ref::<MaskCalls>().map(MaskCalls::condition);
            match (&self.condition, mask.filter(|mask| mask.can_move()), rest) {
                (None, Some(mask), _) => {
                    return self.with_condition(mask.clone(), Effect::Mask).call(inner, rest);
                }
                (None, _, [records, ..]) if call.name() == follow::FOLLOW_ALLELES => {
                    return follow::of_packed(self.call(inner, outer), records.clone());
                }
                _ => {}
            }
        }
        let samples = self.samples.iter().map(|samples| format!("[{samples}]"));
        let condition =
            self.condition().map(|(condition, effect)| format!("[{effect:?} {}]", condition.text()));
        let name = if self.has_codes { "packed" } else { "counted" };
        self.name = std::iter::once(name.to_owned()).chain(samples).chain(condition).collect();
        ScalarUDF::from(self).call(std::iter::once(genotypes).chain(outer).cloned().collect())
    }

    /// Returns the roster of some samples without those that are not kept.
    pub fn roster<'a>(&self, names: impl Iterator<Item = Option<&'a str>>) -> Roster {
        names
            .map(|name| name.filter(|name| self.samples.as_ref().is_none_or(|kept| kept.has(name))))
            .collect()
    }

    /// Leaves out the samples that are not kept.
    fn of_packed(&self, packed: PackedArray) -> PackedArray {
        if self.samples.is_none() {
            return packed;
        }
        let rosters =
            packed.rosters.iter().map(|names| self.roster(Roster::names_of(names.unwrap_or_default())));
        let rosters: Vec<Roster> = rosters.collect();
        let calls = PackedArray::rows(packed.calls.len(), |row, out| {
            let row = packed.get(row).and_then(|(key, calls)| Some((rosters.get(key)?, calls)));
            row.inspect(|(roster, calls)| calls.put_among(roster, self.has_codes, out)).is_some()
        });
        PackedArray {
            rosters: BinaryArray::from_iter_values(rosters.iter().map(Roster::bytes)),
            calls,
            ..packed
        }
    }

    pub(super) fn of_map(&self, genotypes: &MapArray, outer: &[ArrayRef]) -> Result<PackedArray> {
        let passed = self.condition().map(|(condition, effect)| {
            Ok::<_, datafusion::common::DataFusionError>((
                BooleanArray::from(condition.passed_in(genotypes, outer)?),
                effect,
            ))
        });
        let (passed, first) = (passed.transpose()?, genotypes.offsets().first() as usize);
        PackedArray::from_map(genotypes, |entry, number, builder| match &passed {
            Some((passed, effect)) => effect.apply(passed.value(entry - first), number, builder),
            None => number,
        })
    }
}

impl ScalarUDFImpl for PackCalls {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(if self.has_codes { packed_type() } else { counts_type() })
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (genotypes, outer) = &arguments(&args)?;
        let packed = genotypes
            .as_map_opt()
            .map_or_else(|| PackedArray::of(genotypes), |map| self.of_map(map, outer))?;
        self.of_packed(packed).into_array(self.has_codes).map(ColumnarValue::Array)
    }
}
