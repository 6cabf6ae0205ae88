//! The order of contigs in a coordinate-sorted file.

use std::{collections::HashMap, sync::Arc};

use arrow::{array::UInt32Array, datatypes::DataType};
use datafusion::logical_expr::Expr;
use genomdb_genome::Contigs;
use parking_lot::Mutex;

use crate::functions::internal::{Internal, value};

/// Returns the number of a row's contig in a list; the largest number for one that is not listed. A renamed contig has
/// the number of its `old` name.
pub(super) fn contig_number(contigs: Contigs, chrom: Expr, old: Option<Expr>) -> Expr {
    // If several contigs get one name, their rows must still have one number.
    let renamed = Mutex::new(HashMap::<String, u32>::new());
    let function = Internal::new("contig_number", move |batch| {
        let (names, old) =
            (batch.strings(0)?, (batch.columns.len() > 1).then(|| batch.strings(1)).transpose()?);
        let listed = |name| {
            contigs.id(name).or_else(|| contigs.id(&contigs.alias(name)?.name)).map_or(u32::MAX, |id| id.0)
        };
        let number = |name, row| match &old {
            Some(old) => *renamed
                .lock()
                .entry(str::to_owned(name))
                .or_insert_with(|| listed(value(old, row).unwrap_or(name))),
            None => listed(name),
        };
        let mut last = None;
        let numbers = names.iter().enumerate().map(|(row, name)| {
            let name = name?;
            last = last.filter(|(known, _)| *known == name).or_else(|| Some((name, number(name, row))));
            last.map(|(_, number)| number)
        });
        Ok(Arc::new(numbers.collect::<UInt32Array>()))
    });
    function.returning(DataType::UInt32).call([chrom].into_iter().chain(old))
}
