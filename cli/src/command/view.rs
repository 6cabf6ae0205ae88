//! `genomdb view`: the records of a table or of regions, as a file on standard output.

use std::process::ExitCode;

use arrow::array::AsArray as _;
use genomdb_engine::{
    ExportRequest,
    grammar::{At, ast::Text},
};

use super::query::run_made;
use crate::{
    args::View,
    connection::{Connection, Failure},
};

/// Runs `genomdb view`.
pub fn run(arguments: &View) -> ExitCode {
    run_made(&arguments.reach, async |connection| statement(arguments, connection).await)
}

async fn statement(
    View { table, regions, format, .. }: &View,
    connection: &Connection,
) -> Result<String, Failure> {
    let format = match format {
        Some(format) => format,
        None => text_format(table, connection).await?,
    };
    let regions = Vec::from_iter(
        regions.iter().map(|region| Text { value: region.clone(), at: At::default() }.to_string()),
    );
    let request = match regions.is_empty() {
        true => ExportRequest::new(table),
        false => ExportRequest::of_query(&format!(
            "FROM {table} WHERE interval INTERSECTS ANY({})",
            regions.join(", ")
        )),
    };
    Ok(request.with_text("format", Some(format)).to_string())
}

/// Returns the text format that holds the records of the table's first source.
async fn text_format(table: &str, connection: &Connection) -> Result<&'static str, Failure> {
    let sources = connection.rows(&format!("SHOW SOURCES FROM {table}")).await?;
    let formats = sources.iter().filter_map(|batch| batch.column_by_name("format")?.as_string_opt::<i32>());
    Ok(match formats.flatten().flatten().next().unwrap_or_default() {
        "SAM" | "BAM" | "CRAM" => "sam",
        "VCF" | "BCF" => "vcf",
        "GFF3" => "gff3",
        "GTF" => "gtf",
        "" | "CSV" | "TSV" | "XLSX" | "Parquet" | "JSON lines" | "Arrow" => "tsv",
        "FASTA" => "fasta",
        "FASTQ" => "fastq",
        _ => "bed",
    })
}
