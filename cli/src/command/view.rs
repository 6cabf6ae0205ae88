//! `genomdb view`: the records of a table or of regions, as a file on standard output.

use std::process::ExitCode;

use arrow::array::AsArray as _;
use genomdb_engine::{ExportRequest, grammar::Quoted};

use super::query::run_made;
#[expect(deprecated)]
pub use crate::compat::run_view as run;
use crate::{
    args::{View, ViewArgs},
    connection::{Connection, Failure},
};

/// Runs `genomdb view`.
pub(crate) fn execute(arguments: &ViewArgs) -> ExitCode {
    let (mode, has_header) = (arguments.read_only.mode(), !arguments.header.no_header && !arguments.count);
    run_made(&arguments.view.reach, mode, has_header, async |connection| {
        statement(arguments, connection).await
    })
}

async fn statement(arguments: &ViewArgs, connection: &Connection) -> Result<String, Failure> {
    let (view, rows) = (&arguments.view, chosen_rows(arguments));
    if arguments.count {
        return Ok(format!("SELECT count(*) {rows}"));
    }
    let format = match &view.format {
        Some(format) => format,
        None if arguments.bam => "bam",
        None => text_format(&view.table, connection).await?,
    };
    if arguments.header_only && format == "vcf" && !view.regions.is_empty() {
        eprintln!("warning: -H prints only the header, as in samtools; the -H of bcftools is --no-header");
    }
    let request = match rows.strip_prefix("FROM ") == Some(&view.table) {
        true => ExportRequest::new(&view.table),
        false => ExportRequest::of_query(&rows),
    };
    Ok(request.with_text("format", Some(format)).to_string())
}

/// Returns the FROM and the WHERE of the records that the arguments choose.
fn chosen_rows(arguments: &ViewArgs) -> String {
    let View { table, regions, .. } = &arguments.view;
    let quoted = |text: &String| Quoted(text, '\'').to_string();
    let (mut rows, regions) = (format!("FROM {table}"), Vec::from_iter(regions.iter().map(quoted)));
    if let Some(file) = &arguments.target_file {
        rows +=
            &format!(" AS r SEMI JOIN read_bed({}) AS t ON r.interval INTERSECTS t.interval", quoted(file));
    }
    // samtools reads a number with a leading zero as octal; in a query, it is decimal.
    let flags = |text: &String| {
        let octal = text.strip_prefix('0').and_then(|digits| u16::from_str_radix(digits, 8).ok());
        octal.map_or_else(|| quoted(text), |bits| bits.to_string())
    };
    let own = if arguments.target_file.is_some() { "r." } else { "" };
    let mut conditions = Vec::from_iter(
        (!regions.is_empty()).then(|| format!("{own}interval INTERSECTS ANY({})", regions.join(", "))),
    );
    conditions.extend(arguments.min_mapq.map(|least| format!("mapq >= {least}")));
    conditions.extend(arguments.require_flags.iter().map(|text| format!("flags_all(flag, {})", flags(text))));
    conditions
        .extend(arguments.exclude_flags.iter().map(|text| format!("flags_none(flag, {})", flags(text))));
    conditions.extend(arguments.header_only.then(|| "false".to_owned()));
    if conditions.is_empty() { rows } else { format!("{rows} WHERE {}", conditions.join(" AND ")) }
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
