//! The karyotype of a table.

use std::sync::Arc;

use arrow::{array::BooleanArray, datatypes::DataType};
use datafusion::{common::Result, logical_expr::Expr};
use genomdb_genome::{Karyotype, variant::Inheritance};

use crate::{ContigNames, Warning, WarningCode, Warnings, functions::internal::Internal};

pub(crate) const IS_AUTOSOME: &str = "is_autosome";

/// Recognises the karyotype by the contigs. If these leave it unclear, a header decides, or there is a warning.
pub(crate) fn karyotype_of(contigs: &ContigNames, warnings: &Warnings) -> Result<Karyotype> {
    let karyotype = Karyotype::of(&contigs.table().contigs);
    let Some(doubt) = karyotype.doubt() else { return Ok(karyotype) };
    if let Some(declared) = contigs.headers()?.iter().find_map(|header| Karyotype::in_header(header)) {
        return Ok(declared);
    }
    let hint = "give the analysis karyotype => 'GRCh38', 'GRCh37', 'XY', 'ZW' or 'none'";
    warnings.report(Warning::new(WarningCode::UnclearKaryotype, doubt).with_hint(hint)).map(|()| karyotype)
}

/// Returns the call of `is_autosome` for the contigs of a karyotype.
pub(crate) fn is_autosome(karyotype: Karyotype, chrom: Expr) -> Expr {
    let key = karyotype.clone();
    let function = Internal::new(IS_AUTOSOME, move |batch| {
        let is_autosome = |name| karyotype.of_contig(name) == Inheritance::Autosomal;
        Ok(Arc::new(BooleanArray::from_unary(&batch.strings(0)?, is_autosome)))
    });
    function.with_key(key).returning(DataType::Boolean).call([chrom])
}
