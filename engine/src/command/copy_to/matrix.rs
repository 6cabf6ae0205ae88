//! Counts by gene and cell as a Matrix Market file, with the two lists of names that Cell Ranger writes beside it.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, UInt32Array},
    compute::cast,
    datatypes::{DataType, Float64Type, Schema, UInt32Type},
};
use genomdb_loader::CancelToken;
use indexmap::{IndexMap, IndexSet};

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
    cells: IndexSet<String>,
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
                self.cells.get_index_of(cell).unwrap_or_else(|| self.cells.insert_full(cell.to_owned()).0);
            entries.extend((count != 0.0).then_some((gene as u32 + 1, cell as u32 + 1, count)));
        }
        let columns: [(_, ArrayRef); 3] = [
            ("gene", Arc::new(UInt32Array::from(entries.0))),
            ("cell", Arc::new(UInt32Array::from(entries.1))),
            ("count", Arc::new(arrow::array::Float64Array::from(entries.2))),
        ];
        RecordBatch::try_from_iter(columns).map_err(refused)
    }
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
    for (gene, symbol) in &names.genes {
        writeln!(genes, "{gene}\t{}{kind}", symbol.as_ref().unwrap_or(gene)).map_err(failed)?;
    }
    names.cells.iter().try_for_each(|cell| writeln!(cells, "{cell}")).map_err(failed)?;
    let is_integer = schema.field_with_name("count").is_ok_and(|field| field.data_type().is_integer());
    let (field, size) = (if is_integer { "integer" } else { "real" }, (names.genes.len(), names.cells.len()));
    writeln!(matrix, "%%MatrixMarket matrix coordinate {field} general\n{} {} {count}", size.0, size.1)
        .map_err(failed)?;
    for batch in entries.into_batches()? {
        let (batch, mut text) = (batch?, Vec::new());
        let [genes, cells] = [0, 1].map(|column| batch.column(column).as_primitive::<UInt32Type>().values());
        for ((gene, cell), count) in
            genes.iter().zip(cells).zip(batch.column(2).as_primitive::<Float64Type>().values())
        {
            writeln!(text, "{gene} {cell} {count}").map_err(failed)?;
        }
        matrix.write_all(&text).map_err(failed)?;
    }
    crate::output::ResultFile::finish_all([genes, cells, matrix]).map_err(failed)?;
    Ok(count)
}
