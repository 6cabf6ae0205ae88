//! Reports the variants whose alleles do not show whether their provisional REF is right.

use datafusion::common::Result;

use crate::{Warning, WarningCode, Warnings};

/// The numbers of such variants that an operation has compared with other variants, or with a reference.
#[derive(Clone, Copy, Debug, Default)]
#[doc(hidden)]
pub struct Ambiguous {
    /// A/T and C/G variants.
    pub strands: u64,
    /// Indels that are valid with either allele as REF.
    pub indels: u64,
}

impl Ambiguous {
    /// Reports a warning for each kind that has occurred.
    ///
    /// # Errors
    ///
    /// If the warning is an error.
    pub fn report(self, warnings: &Warnings) -> Result<()> {
        let strands = Warning::new(
            WarningCode::AssumedInput,
            "strand-ambiguous variants (A/T or C/G) with an uncertain REF were taken to be on the forward strand",
        );
        let hint =
            "if the strand is unknown, leave them out: WHERE ref || alt[1] NOT IN ('AT', 'TA', 'CG', 'GC')";
        warnings.report(strands.with_hint(hint).with_count(self.strands))?;
        let indels = Warning::new(
            WarningCode::AssumedInput,
            "indels with a provisional REF may be either an insertion or a deletion",
        );
        warnings.report(indels.with_hint("WHERE is_snv(ref, alt) leaves them out").with_count(self.indels))
    }
}
