//! Finds the calls of a block that can pass the filters, once for all parts of its samples, and without a row for each
//! call: conditions on variants are evaluated for each variant, and those on GT for each distinct genotype (PLAN-1).

use std::sync::Arc;

use arrow::{
    array::{AsArray as _, RecordBatch, StructArray},
    datatypes::DataType,
};
use genomdb_genome::variant::{Calls, GenotypeDictionary};
use genomdb_layout::block::RowRanges;
use genomdb_planner::genotypes::gt_array;

use super::{Block, ReadPlan, Stage};

/// Returns whether each row passes all filters of a stage.
fn passed(stage: &Stage, batch: &RecordBatch) -> Option<Vec<bool>> {
    let mut passed = vec![true; batch.num_rows()];
    for expr in &stage.exprs {
        let mask = expr.evaluate(batch).ok()?.into_array(batch.num_rows()).ok()?;
        passed.iter_mut().zip(mask.as_boolean_opt()?).for_each(|(passed, own)| *passed &= own == Some(true));
    }
    Some(passed)
}

impl ReadPlan {
    /// Narrows the rows of a block, which are still one range.
    pub(super) fn keep_carriers(&self, block: &mut Block<'_>) {
        let Some((stages, shared)) = self.carriers.as_ref().zip(block.shared.clone()) else { return };
        let rows = block.rows.clone();
        // After an error, the filters decide whether a row that they reach has it.
        let parts = shared.carriers.get_or_init(|| self.carriers(block, stages));
        block.columns.clear();
        block.rows =
            match (parts.as_ref().and_then(|parts| parts.get(usize::from(block.get.part?))), rows.ranges()) {
                (Some(own), [near]) => RowRanges::from_ranges(
                    rows.total(),
                    own.iter().filter(|row| near.contains(row)).map(|row| *row..row + 1),
                ),
                _ => rows,
            };
    }

    /// Returns the rows of each part, unless most calls pass.
    fn carriers(
        &self,
        block: &mut Block<'_>,
        [of_variants, of_genotypes]: &[Stage; 2],
    ) -> Option<Vec<Vec<usize>>> {
        let (samples, total) = (self.dataset.source(block.get.source)?.samples.len(), block.rows.total());
        let (packed, mut dictionary) =
            (block.reader.calls(samples).ok()?.clone(), GenotypeDictionary::default());
        let firsts = (0..total).step_by(self.dataset.samples_of(block.get).len().max(1));
        block.rows = RowRanges::from_ranges(total, firsts.map(|row| row..row + 1));
        let kept = passed(of_variants, &self.batch(block, &of_variants.columns).ok()?)?;
        let variants = || {
            packed
                .iter()
                .zip(&kept)
                .enumerate()
                .filter_map(|(row, (bytes, is_kept))| Some((row, Calls::of(bytes.filter(|_| *is_kept)?))))
        };
        variants().flat_map(|(_, calls)| calls.genotypes()).for_each(|(text, _)| _ = dictionary.number(text));
        let schema = &of_genotypes.columns.schema;
        let DataType::Struct(fields) = schema.fields().first()?.data_type() else { return None };
        let format =
            StructArray::try_new(fields.clone(), vec![Arc::new(gt_array(dictionary.genotypes()))], None)
                .ok()?;
        let passed =
            passed(of_genotypes, &RecordBatch::try_new(Arc::clone(schema), vec![Arc::new(format)]).ok()?)?;
        let mut passes = |text: &[u8]| passed.get(dictionary.number(text) as usize) == Some(&true);
        let counts = variants().flat_map(|(_, calls)| calls.genotypes()).filter(|(text, _)| passes(text));
        if 3 * counts.map(|(_, count)| count as usize).sum::<usize>() > kept.len() * samples {
            return None;
        }
        let parts = block.reader.parts(samples);
        let mut rows = vec![Vec::new(); parts.count()];
        for (variant, calls) in variants() {
            let of_codes: Vec<_> = calls.genotypes().map(|(text, _)| passes(text)).collect();
            let mut add = |sample, code: usize| {
                let (part, position) = parts.of(sample);
                if let (Some(rows), Some(true)) = (rows.get_mut(part), of_codes.get(code)) {
                    rows.push(variant * parts.samples(part).len() + position);
                }
            };
            match of_codes.first() {
                Some(true) => (0..samples).for_each(|sample| add(sample, calls.code(sample))),
                _ => calls.each(add),
            }
        }
        rows.iter_mut().for_each(|rows| rows.sort_unstable());
        Some(rows)
    }
}
