//! Warns where plain `=` compares two names of one contig, as `chr1` and `1`.
//!
//! The check runs on the optimized plan: there USING, IN, EXISTS and INTERSECT are all keys of joins, and parameters
//! have values.

use std::collections::HashSet;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan},
};

use super::{
    matching::{ContigColumn, compare_contigs},
    origin::{shown_column, table_of_contigs, table_of_expression},
    table::contigs_of,
};
use crate::{
    ColumnMetadata, TableContigs, Warnings,
    contig_names::Aliases,
    expressions::{compared_strings, qualify_keys},
    traversal::Traversal as _,
};

/// Whether a column of any table is likely to name contigs.
pub(crate) fn is_contig_column(name: &str) -> bool {
    let names = ["chrom", "mate_chrom", "chr", "chromosome", "contig", "seqname", "seqnames", "#chrom"];
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Reports the comparisons of a plan that miss a contig by its name, and prepares joins to report those that depend
/// on the data. Blocks on the store if the plan has a join.
///
/// # Errors
///
/// If a header cannot be read, or a warning has the level `error`.
pub fn check_contig_equality(
    plan: LogicalPlan,
    contigs: &TableContigs<'_>,
    warnings: &Warnings,
) -> Result<LogicalPlan> {
    let checked = plan.rewrite_up(|mut node| {
        check_literals(&node, contigs, warnings)?;
        let LogicalPlan::Join(join) = &mut node else { return Ok(Transformed::no(node)) };
        qualify_keys(join)?;
        let mut checked = [HashSet::new(), HashSet::new()];
        for (left, right) in &mut join.on {
            let Some(columns) = shown_column(left).zip(shown_column(right)) else { continue };
            let tables = [(&*left, &join.left), (&*right, &join.right)]
                .map(|(key, input)| contigs_of(&table_of_expression(key, input)?.source, contigs));
            let is_named = is_contig_column(&columns.0.name) || is_contig_column(&columns.1.name);
            if !is_named && tables.iter().all(Option::is_none) {
                continue;
            }
            let [of_left, of_right] = tables.map(|contigs| contigs.map(ColumnMetadata::from_contigs));
            let sides =
                [ContigColumn::new(of_left, left.clone()), ContigColumn::new(of_right, right.clone())];
            let keys = compare_contigs(sides, Aliases::Differ, warnings, None)?;
            // The computed keys of an input need distinct names, so a key that occurs twice is checked once.
            for ((old, new), checked) in [left, right].into_iter().zip(keys).zip(&mut checked) {
                if checked.insert(new.schema_name().to_string()) {
                    *old = new;
                }
            }
        }
        Ok(Transformed::yes(node))
    })?;
    Ok(checked.data)
}

/// Checks `chrom = 'x'` and `chrom IN ('x', 'y')`. A query that lists both spellings is sound.
fn check_literals(node: &LogicalPlan, contigs: &TableContigs<'_>, warnings: &Warnings) -> Result<()> {
    let (mut written, mut missed) = (Vec::new(), Vec::new());
    // A short list of IN has become several conditions.
    let mut note = |expr: &Expr| {
        if let Some((column, names)) = compared_strings(expr)
            && let Some(table) =
                table_of_contigs(column, node).and_then(|scan| contigs_of(&scan.source, contigs))
        {
            let listed = &table.table().contigs;
            let aliases =
                names.iter().filter_map(|name| Some(((*name).to_owned(), listed.alias(name)?.name.clone())));
            missed.extend(aliases);
            written.extend(names.into_iter().map(str::to_owned));
        }
        Ok(TreeNodeRecursion::Continue)
    };
    node.apply_expressions(|expr| expr.apply(&mut note))?;
    if let Some((name, listed)) =
        missed.iter().find(|(_, listed)| !written.iter().any(|name| *name == **listed))
    {
        warnings.report(Aliases::Differ.warning(name, listed).with_hint(format!("write '{listed}'")))?;
    }
    Ok(())
}
