//! Counts by gene and cell as a Matrix Market file, with the two lists of names that Cell Ranger writes beside it.

use std::{
    collections::BTreeMap,
    io::Write as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray as _, Float64Array, RecordBatch, UInt32Array},
    compute::cast,
    datatypes::{DataType, Float64Type, Schema, UInt32Type},
};
use genomdb_loader::CancelToken;
use genomdb_planner::{Warning, WarningCode};
use indexmap::IndexMap;

use super::{
    failed, refused,
    seen::strings,
    sink::Sink,
    spool::{Batches, Spool},
};
use crate::QueryError;

/// Returns the column that names the cells.
pub(super) fn column_of_cells(schema: &Schema) -> Result<&str, QueryError> {
    let names = schema.fields().iter().map(|field| field.name().as_str());
    let others = Vec::from_iter(names.filter(|name| !["gene", "gene_name", "count"].contains(name)));
    // `count_reads` gives the length together with the name.
    let others = Vec::from_iter(others.iter().copied().filter(|name| *name != "length" || others.len() == 1));
    match (&others[..], schema.field_with_name("gene").and(schema.field_with_name("count"))) {
        ([cells], Ok(count)) if count.data_type().is_numeric() => Ok(cells),
        _ => Err(QueryError::invalid(
            "a matrix needs rows with `gene`, a number `count`, one more column for the cell or sample, and perhaps `gene_name`",
        )
        .with_hint("count_reads(…, by => tags.CB) has these")),
    }
}

/// The rows and columns of a matrix, in the order of their first entries.
#[derive(Default)]
struct Names {
    /// Each with its `gene_name`.
    genes: IndexMap<String, Option<String>>,
    /// Each with the number of its entries.
    cells: IndexMap<String, usize>,
}

impl Names {
    /// Returns the gene, the cell and the count of the rows whose count is not 0; the first two as numbers from 1.
    fn entries(&mut self, batch: &RecordBatch, of_cells: &str) -> Result<RecordBatch, QueryError> {
        let (genes, cells, symbols) =
            (strings(batch, "gene")?, strings(batch, of_cells)?, strings(batch, "gene_name")?);
        let counts = batch
            .column_by_name("count")
            .map(|own| cast(own, &DataType::Float64))
            .transpose()
            .map_err(refused)?;
        let counts = counts.iter().flat_map(|counts| counts.as_primitive::<Float64Type>());
        let (mut symbols, mut entries) = (symbols.iter().flatten(), (Vec::new(), Vec::new(), Vec::new()));
        for ((gene, cell), count) in genes.iter().flatten().zip(cells.iter().flatten()).zip(counts) {
            let (gene, cell, symbol) = (name(gene, "gene")?, name(cell, of_cells)?, symbols.next().flatten());
            let symbol = symbol.map(|own| name(Some(own), "gene_name")).transpose()?;
            let count = count
                .filter(|count| count.is_finite())
                .ok_or_else(|| refused(format!("`count` of {gene} in {cell} is no number")))?;
            let gene = self
                .genes
                .get_index_of(gene)
                .unwrap_or_else(|| self.genes.insert_full(gene.to_owned(), symbol.map(str::to_owned)).0);
            let cell =
                self.cells.get_index_of(cell).unwrap_or_else(|| self.cells.insert_full(cell.to_owned(), 0).0);
            self.cells.get_index_mut(cell).into_iter().for_each(|(_, entries)| *entries += 1);
            entries.extend((count != 0.0).then_some((gene as u32 + 1, cell as u32 + 1, count)));
        }
        batch_of(entries)
    }
}

/// The numbers of a gene and a cell, and their count.
type Entry = (u32, u32, f64);

fn batch_of((genes, cells, counts): (Vec<u32>, Vec<u32>, Vec<f64>)) -> Result<RecordBatch, QueryError> {
    let columns: [(_, ArrayRef); 3] = [
        ("gene", Arc::new(UInt32Array::from(genes))),
        ("cell", Arc::new(UInt32Array::from(cells))),
        ("count", Arc::new(Float64Array::from(counts))),
    ];
    RecordBatch::try_from_iter(columns).map_err(refused)
}

fn entries_of(batch: &RecordBatch) -> impl Iterator<Item = Entry> {
    let [genes, cells] = [0, 1].map(|column| batch.column(column).as_primitive::<UInt32Type>().values());
    let counts = batch.column(2).as_primitive::<Float64Type>().values();
    genes.iter().zip(cells).zip(counts).map(|((gene, cell), count)| (*gene, *cell, *count))
}

/// Sorts entries by cell and gene, and adds up those that share both; also returns their number. `sizes` has the most
/// entries of each cell.
fn merged(
    entries: Spool,
    sizes: impl Iterator<Item = usize>,
    directory: &Path,
) -> Result<(Spool, u64), QueryError> {
    /// The entries that are sorted at once, unless one cell has more.
    const PART_ENTRIES: usize = 4 << 20;
    let of_cells = Vec::from_iter(
        sizes.scan(0, |before, size| Some(std::mem::replace(before, *before + size) / PART_ENTRIES)),
    );
    let mut parts = Spool::several(directory, of_cells.last().map_or(1, |last| last + 1));
    for batch in entries.into_batches()? {
        let mut of_parts = BTreeMap::<_, (Vec<_>, Vec<_>, Vec<_>)>::new();
        entries_of(&batch?)
            .for_each(|own| of_parts.entry(of_cells.get(own.1 as usize - 1)).or_default().extend([own]));
        for (part, own) in of_parts {
            part.and_then(|part| parts.get_mut(*part)).map_or(Ok(()), |part| part.push(batch_of(own)?))?;
        }
    }
    let (mut all, mut count) = (Spool::new(directory), 0);
    for part in parts {
        let mut own = Vec::new();
        part.into_batches()?.try_for_each(|batch| batch.map(|batch| own.extend(entries_of(&batch))))?;
        own.sort_by_key(|(gene, cell, _)| (*cell, *gene));
        own.dedup_by(|next, last| {
            let is_same = (next.0, next.1) == (last.0, last.1);
            last.2 += if is_same { next.2 } else { 0.0 };
            is_same
        });
        count += own.len() as u64;
        own.chunks(1 << 16).try_for_each(|own| all.push(batch_of(own.iter().copied().collect())?))?;
    }
    Ok((all, count))
}

/// Returns a value that can be a field of a line.
fn name<'a>(value: Option<&'a str>, column: &str) -> Result<&'a str, QueryError> {
    match value {
        Some(name) if !name.is_empty() && !name.contains(['\t', '\n', '\r']) => Ok(name),
        Some(name) => Err(refused(format!("`{column}` of a matrix cannot be '{}'", name.escape_debug()))),
        None => Err(refused(format!("a row of the matrix has no `{column}`"))
            .with_hint(format!("add WHERE \"{column}\" IS NOT NULL"))),
    }
}

/// Returns the path of a list beside `PREFIXmatrix.mtx` or `PREFIX.mtx`.
fn sidecar_path(matrix: &Path, list: &str, is_compressed: bool) -> PathBuf {
    let name = matrix.file_name().unwrap_or_default().to_string_lossy();
    let stem = name.rsplit_once(".mtx").map_or(&*name, |(stem, _)| stem);
    let prefix = stem.strip_suffix("matrix").map_or_else(|| format!("{stem}."), str::to_owned);
    matrix.with_file_name(format!("{prefix}{list}.tsv{}", if is_compressed { ".gz" } else { "" }))
}

/// Writes the three files; returns the number of entries.
pub(super) fn write(
    sink: &Sink,
    schema: &Schema,
    rows: Batches<'_>,
    cancel: &CancelToken,
) -> Result<u64, QueryError> {
    let (Sink { target, spill_folder, .. }, of_cells) = (sink, column_of_cells(schema)?);
    let open = |path: &Path| {
        target.open(path, None).map(|mut file| {
            file.stop_with(cancel);
            file
        })
    };
    // Readers know the compressed files as those of Cell Ranger 3, and the plain ones as those of its predecessors.
    let (list, kind) = if target.is_compressed { ("features", "\tGene Expression") } else { ("genes", "") };
    let [genes, cells] =
        [list, "barcodes"].map(|list| open(&sidecar_path(&target.path, list, target.is_compressed)));
    let (mut matrix, mut genes, mut cells) = (open(&target.path)?, genes?, cells?);
    let (mut names, mut entries, mut count) = (Names::default(), Spool::new(spill_folder), 0);
    for batch in rows {
        let batch = names.entries(&batch?, of_cells)?;
        count += batch.num_rows() as u64;
        entries.push(batch)?;
    }
    let (given, (entries, count)) = (count, merged(entries, names.cells.values().copied(), spill_folder)?);
    let message =
        format!("several rows have the same gene and `{of_cells}`, so the matrix adds up their counts");
    let hint = "a join with the names of genes repeats counts; count_reads(…, details => true) needs no join";
    sink.warnings
        .report(Warning::new(WarningCode::AssumedInput, message).with_hint(hint).with_count(given - count))?;
    for (gene, symbol) in &names.genes {
        writeln!(genes, "{gene}\t{}{kind}", symbol.as_ref().unwrap_or(gene)).map_err(failed)?;
    }
    names.cells.keys().try_for_each(|cell| writeln!(cells, "{cell}")).map_err(failed)?;
    let is_integer = schema.field_with_name("count").is_ok_and(|field| field.data_type().is_integer());
    let (field, size) = (if is_integer { "integer" } else { "real" }, (names.genes.len(), names.cells.len()));
    writeln!(matrix, "%%MatrixMarket matrix coordinate {field} general\n{} {} {count}", size.0, size.1)
        .map_err(failed)?;
    for batch in entries.into_batches()? {
        let (batch, mut text) = (batch?, Vec::new());
        for (gene, cell, count) in entries_of(&batch) {
            writeln!(text, "{gene} {cell} {count}").map_err(failed)?;
        }
        matrix.write_all(&text).map_err(failed)?;
    }
    crate::output::ResultFile::finish_all([genes, cells, matrix]).map_err(failed)?;
    Ok(count)
}
