//! Exact two-sided tests: of Hardy-Weinberg equilibrium, and Fisher's.

use std::sync::Arc;

use arrow::{array::Float64Array, datatypes::DataType};
use datafusion::common::exec_err;
use genomdb_genome::variant::{Genotype, alleles};

use super::{Function, Parameter, genotype::each_variant};

pub(super) const HWE: Function = Function {
    name: "hwe",
    aliases: &[],
    forms: &[&[Parameter::Genotypes], &[Parameter::Genotypes, Parameter::Allele]],
    variadic: false,
    returns: DataType::Float64,
    purpose: "Returns the p-value of the exact Hardy-Weinberg test of one allele (by default REF) against all others. Only called diploid genotypes are used. NULL if there are none.",
    example: ("hwe(MAP {'a': {GT: '0/1'}, 'b': {GT: '0/0'}})", "1.0"),
    evaluate: |arguments| {
        let mut skipped = 0;
        let tests = each_variant(arguments, |calls, allele| {
            let mut by_copies = [0; 3];
            for &(text, count) in calls {
                let Genotype { ploidy, missing, .. } = Genotype::of(text);
                skipped += count * i64::from(ploidy != 2 && missing == 0);
                if (ploidy, missing) == (2, 0) {
                    let copies = alleles(text).filter(|own| *own == allele.unwrap_or(0)).count();
                    by_copies.get_mut(copies).into_iter().for_each(|total| *total += count);
                }
            }
            (by_copies != [0; 3]).then(|| hardy_weinberg(by_copies.map(|count| count as f64)))
        });
        arguments.warnings.skipped("`hwe` skipped calls whose ploidy is not two", skipped as u64, None)?;
        Ok(Arc::new(Float64Array::from(tests?)))
    },
};

pub(super) const FUNCTIONS: &[Function] = &[Function {
    name: "fisher_exact",
    aliases: &[],
    forms: &[&[Parameter::Count; 4]],
    variadic: false,
    returns: DataType::Float64,
    purpose: "Returns the two-sided p-value of Fisher's exact test. The arguments are the cells of a 2 × 2 table, row by row.",
    example: ("fisher_exact(1, 1, 1, 1)", "1.0"),
    evaluate: |arguments| {
        let [a, b, c, d] = [0, 1, 2, 3].map(|index| arguments.integers(index));
        let (a, b, c, d) = (a?, b?, c?, d?);
        let tests = a.iter().zip(&b).zip(&c).zip(&d).map(|(((a, b), c), d)| match [a, b, c, d] {
            [Some(a), Some(b), Some(c), Some(d)]
                if [a, b, c, d].iter().all(|count| (0..=COUNT_MAX).contains(count)) =>
            {
                Ok(Some(fisher([a, b, c, d].map(|count| count as f64))))
            }
            [Some(_), Some(_), Some(_), Some(_)] => {
                exec_err!("`fisher_exact` takes counts from 0 to {COUNT_MAX}")
            }
            _ => Ok(None),
        });
        Ok(Arc::new(tests.collect::<Result<Float64Array, _>>()?))
    },
}];

/// The time of a test grows with the square root of its counts.
const COUNT_MAX: i64 = 10_000_000_000;

#[multiversion::multiversion(targets("x86_64+avx2"))]
fn hardy_weinberg([none, one, two]: [f64; 3]) -> f64 {
    // Two heterozygotes replace one homozygote of each kind.
    let more = |step: f64| {
        4.0 * (none - step) * (two - step) / ((one + 2.0 * step + 1.0) * (one + 2.0 * step + 2.0))
    };
    let fewer = |step: f64| {
        (one - 2.0 * step) * (one - 2.0 * step - 1.0) / (4.0 * (none + step + 1.0) * (two + step + 1.0))
    };
    two_sided(more, fewer)
}

fn fisher([a, b, c, d]: [f64; 4]) -> f64 {
    let more = |step: f64| (b - step) * (c - step) / ((a + step + 1.0) * (d + step + 1.0));
    let fewer = |step: f64| (a - step) * (d - step) / ((b + step + 1.0) * (c + step + 1.0));
    two_sided(more, fewer)
}

/// Returns a p-value from the ratios of the probabilities of neighbouring tables, on both sides of the observed one.
/// A ratio is 0 after the last table.
#[inline(always)]
fn two_sided(up: impl Fn(f64) -> f64, down: impl Fn(f64) -> f64) -> f64 {
    #[inline(always)]
    fn add(ratio: impl Fn(f64) -> f64, (mut tail, mut likelier): (f64, f64)) -> (f64, f64) {
        /// Equal probabilities may differ by their rounding.
        const TIE: f64 = 1.0 + 1e-10;
        // Four divisions take one instruction. The tail is at least 1, so smaller terms would not change it.
        let (mut relative, mut steps) = (1.0_f64, [0.0, 1.0, 2.0, 3.0]);
        while relative > f64::EPSILON / 4.0 && likelier.is_finite() {
            for ratio in steps.map(&ratio) {
                relative *= ratio;
                if relative <= TIE { tail += relative } else { likelier += relative }
            }
            steps = steps.map(|step| step + 4.0);
        }
        (tail, likelier)
    }
    let (tail, likelier) = add(down, add(up, (1.0, 0.0)));
    if likelier.is_finite() { tail / (tail + likelier) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_near(found: f64, expected: f64) -> bool {
        (found / expected - 1.0).abs() < 1e-5
    }

    #[test]
    fn equilibrium_is_tested_as_by_plink2() {
        assert!(is_near(hardy_weinberg([5.0, 0.0, 5.0]), 0.001_363_96));
        assert!(is_near(hardy_weinberg([0.0, 9.0, 0.0]), 512.0 / 48_620.0));
        assert_eq!(hardy_weinberg([100.0, 0.0, 0.0]), 1.0);
        assert_eq!(hardy_weinberg([50_000.0, 0.0, 50_000.0]), 0.0);
    }

    /// The probabilities rise up to the last table, and overflow at each of the steps before it.
    #[test]
    fn a_p_value_below_the_smallest_float_is_zero() {
        let tests = Vec::from_iter((1..2000).map(|count| fisher([0.0, f64::from(count), 1e6, 0.0])));
        assert!(tests.is_sorted_by(|one, next| one >= next) && tests.ends_with(&[0.0]));
        assert!((1..2000).all(|count| fisher([f64::from(count), 0.0, 0.0, 1e6]) >= 0.0));
    }

    #[test]
    fn the_tea_tasting_has_both_tails() {
        assert!(is_near(fisher([3.0, 1.0, 1.0, 3.0]), 34.0 / 70.0));
        assert!(is_near(fisher([4.0, 0.0, 0.0, 4.0]), 2.0 / 70.0));
        assert_eq!(fisher([0.0; 4]), 1.0);
    }
}
