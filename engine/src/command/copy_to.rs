//! `COPY … TO 'file'`: the rows of a query, or a loaded file as it came.

mod client;
mod file;
mod indexed_bed;
mod layout;
mod matrix;
mod origins;
mod pairs;
mod partition;
mod plan;
mod seen;
mod sink;
mod spool;
pub(super) mod table;
mod target;
mod whole;

use std::{path::Path, sync::Arc};

use genomdb_formats::{CramOptions, CramVersion, SidecarFile};
use genomdb_genome::{alignment::tag::TagKey, schema::variant::fields, variant::Section};
use genomdb_grammar::ast::{
    self, Argument, ArgumentValue, Copy, CopySource, Expr, ExprKind, Ident, Literal, LiteralKind, Name,
    OptionValue, Query, TableFactor, Text,
};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind};
use genomdb_loader::{CancelToken, references::known_references};
use genomdb_planner::Relation;
use tokio::task::JoinHandle;

use super::{names::full_name, options::is_on};
use crate::{
    Context, QueryError, StatementResult,
    files::DataFiles,
    output::{self, Dialect, ResultFile, ResultFileFormat},
    queries::{Started, admission::Permit},
    runtime::blocking::ended,
    statement::bind::rows_of,
};
use target::{FileKind, Target};

/// Tells whether a file, by its name, holds records with their header or stands for two files of mates, which only `COPY … TO` writes.
pub fn is_record_format(path: &Path) -> bool {
    let kind = output::extension(path).0.and_then(|ending| FileKind::of(&ending));
    output::mates::paths(path, None).is_some()
        || kind.is_some_and(|kind| {
            kind.kind == TableKind::Alignments || ResultFileFormat::parse(path, None).is_err()
        })
}

/// The options of the statement.
#[derive(Clone, Default)]
struct Options {
    /// The format, as an extension of a file's name.
    format: Option<String>,
    source: Option<String>,
    /// Whether an index is written beside the file; by default it is if the file can have one.
    index: Option<bool>,
    /// The samples of variants, with commas between them; by default all.
    samples: Option<String>,
    /// The tags of alignments; by default all.
    tags: Option<Vec<TagKey>>,
    /// Whether the header of a file with selected records names this program.
    has_program: bool,
    /// The column of which each value gets a file of its own.
    partition: Option<String>,
    /// The version of a CRAM, and a FASTA with its reference; for other formats, the lengths of the contigs.
    cram: CramOptions,
    dialect: Dialect,
}

impl Options {
    fn read(copy: &Copy, files: &DataFiles) -> Result<Self, QueryError> {
        let partition = copy.partition.as_ref().map(|column| column.folded());
        let mut read = Self { has_program: true, partition, ..Self::default() };
        for option in &copy.options {
            let name = option.name.folded().join(".");
            let text = || {
                let text = option.value.as_ref().and_then(OptionValue::as_text);
                text.ok_or_else(|| QueryError::at(option.at.0, format!("`{name}` needs a value")))
            };
            match name.as_str() {
                "format" => read.format = Some(text()?),
                "source" => read.source = Some(text()?),
                "samples" => read.samples = Some(text()?),
                "tags" => {
                    let tags = tags(&text()?).map_err(|reason| QueryError::at(option.at.0, reason))?;
                    read.tags = Some(tags);
                }
                "header" => read.dialect.header = Some(is_on(option)?),
                "delimiter" | "delim" | "sep" => {
                    read.dialect.delimiter = Some(match *text()?.as_bytes() {
                        [b'\\', b't'] => b'\t',
                        [byte] if b",;|: \t".contains(&byte) => byte,
                        _ => {
                            return Err(QueryError::at(
                                option.at.0,
                                "the delimiter must be one of , ; | : a space or \\t",
                            ));
                        }
                    });
                }
                "null" | "nullstr" => read.dialect.null = Some(text()?),
                "index" => read.index = Some(is_on(option)?),
                "program" => read.has_program = is_on(option)?,
                "partition_by" => read.partition = Some(text()?),
                "reference" => read.cram.reference = Some(files.check(&text()?)?),
                "version" => {
                    read.cram.version = match text()?.as_str() {
                        "3" | "3.0" => CramVersion::V3_0,
                        "3.1" => CramVersion::V3_1,
                        _ => return Err(QueryError::at(option.at.0, "the CRAM version must be 3.0 or 3.1")),
                    }
                }
                _ => {
                    let message = format!("`{name}` is not an option of COPY … TO");
                    return Err(QueryError::at(option.at.0, message).with_hint(
                        "the options are format, header, delimiter, null, source, samples, tags, index, program, partition_by, reference, version",
                    ));
                }
            }
        }
        let is_special = |character: char| {
            "\"\n\r\t,".contains(character) || read.dialect.delimiter.map(char::from) == Some(character)
        };
        if read.dialect.null.as_ref().is_some_and(|null| null.contains(is_special)) {
            return Err(QueryError::at(
                copy.at.0,
                "the text of NULL cannot have a delimiter, a quote or a line break",
            ));
        }
        Ok(read)
    }

    /// Refuses options that a file with records of a kind has no use for.
    fn check(&self, kind: Option<TableKind>) -> Result<(), QueryError> {
        if self.samples.is_some() && kind != Some(TableKind::Variants) {
            return Err(QueryError::invalid(
                "`samples` selects the samples of a VCF or BCF; a query selects its own columns",
            ));
        }
        if self.dialect != Dialect::default() && kind.is_some() {
            return Err(not_delimited());
        }
        if self.tags.is_some() && kind != Some(TableKind::Alignments) {
            return Err(QueryError::invalid("`tags` selects the tags of a SAM, BAM or CRAM"));
        }
        Ok(())
    }
}

fn not_delimited() -> QueryError {
    QueryError::invalid("`header`, `delimiter` and `null` are options of CSV and TSV")
}

/// Reads tags with commas between them.
fn tags(names: &str) -> Result<Vec<TagKey>, String> {
    let tag = |name: &str| match *name.trim().as_bytes() {
        [a, b] => Ok(TagKey([a, b])),
        _ => Err(format!("invalid tag `{name}`: expected two characters, such as NM")),
    };
    names.split(',').map(tag).collect()
}

/// Returns the settings of a CRAM: the store knows references, and all processors encode.
fn cram_options(context: &Context<'_>, options: &Options) -> CramOptions {
    CramOptions {
        known: Some(known_references(context.node.database())),
        threads: std::thread::available_parallelism().map_or(1, std::num::NonZero::get),
        ..options.cram.clone()
    }
}

/// Work that fills files, on a thread that may block.
struct Working {
    /// Returns the number of records.
    work: JoinHandle<Result<u64, QueryError>>,
    cancel: CancelToken,
    permit: Option<Permit>,
}

impl Working {
    /// Waits for the end, unless the statement is stopped.
    async fn end(self, context: &Context<'_>) -> Result<u64, QueryError> {
        let written = context.registration.write(&self.cancel, joined(self.work)).await;
        drop(self.permit);
        *context.registration.query().exported.lock() = written.as_ref().ok().copied();
        written
    }
}

/// A table or a query that becomes a file.
enum Subject<'a> {
    /// A table, and the name of one of its files, which is written as it came.
    Whole(&'a Name, String),
    Selected(Box<Query>),
}

impl<'a> Subject<'a> {
    fn of(
        catalog: &Catalog,
        copy: &'a Copy,
        (options, target): (&Options, &Target),
    ) -> Result<Self, QueryError> {
        let name = match &copy.source {
            CopySource::Query(query) => {
                return Ok(Self::Selected(query.clone()));
            }
            CopySource::Table(name) => name,
        };
        let is_table = matches!(Relation::resolve(catalog, full_name(name)?), Relation::Table(_));
        let mut is_merged = false;
        if is_table && target.big.is_none() && (target.kind.is_some() || options.source.is_some()) {
            let entry = super::names::table(catalog, name)?;
            let source = whole::find_source(entry, name.at.0, options.source.as_deref())?;
            let is_one_vcf = target.kind.is_some_and(|kind| kind.kind == TableKind::Variants)
                && options.partition.is_none();
            is_merged = is_one_vcf && source.is_none() && has_files_to_merge(entry);
            let stored = source.filter(|source| !source.is_linked());
            if let (Some(source), Some(kind), None) = (stored, target.kind, &options.partition) {
                match kind.takes(source) {
                    // The fourth column of another format is not the value.
                    Ok(()) if target.is_bedgraph() && source.format != kind.format.to_string() => {}
                    Ok(()) => {
                        options.check(Some(entry.kind))?;
                        return Ok(Self::Whole(name, source.name.clone()));
                    }
                    // The rows of any table may have the columns for BED, FASTA or FASTQ, and features are converted.
                    Err(_)
                        if target.format().is_ok() || [entry.kind, kind.kind] == [TableKind::Features; 2] => {
                    }
                    // A copied table has records as rows.
                    Err(_) if entry.kind == TableKind::Rows => {}
                    Err(other) => return Err(other.with_span(name.at.0)),
                }
            }
        }
        Ok(Self::Selected(Box::new(if is_merged { cohort_of(name) } else { rows_of(name) })))
    }
}

/// Whether the sources of a table have the genotypes of different samples.
fn has_files_to_merge(table: &TableEntry) -> bool {
    let mut samples = table.sources.iter().map(|source| &source.samples).filter(|names| !names.is_empty());
    let differ = samples.next().is_some_and(|first| samples.any(|other| other != first));
    differ && fields(&table.schema, Section::Format).find("GT").is_some()
}

/// Writes the file of the statement, or its files: whole, or not at all.
pub(crate) async fn run(
    context: &mut Context<'_>,
    copy: &Copy,
    file: &Text,
) -> Result<StatementResult, QueryError> {
    let options = Options::read(copy, context.session.files())?;
    let written = async {
        let target = Target::of(Path::new(&file.value), options.format.as_deref())?;
        begin(context, copy, &options, &target).await?.end(context).await
    };
    written
        .await
        .map(|records| StatementResult::wrote("COPY", records))
        .map_err(|error| error.with_span(file.at.0))
}

/// Sends the bytes of the file that the statement describes to the client.
pub(crate) async fn send(context: &mut Context<'_>, copy: &Copy) -> Result<Started, QueryError> {
    // Nothing stands beside such a file.
    let options = Options { index: Some(false), ..Options::read(copy, context.session.files())? };
    if options.partition.is_some() {
        return Err(QueryError::at(copy.at.0, "a client takes one file, and PARTITION BY makes several"));
    }
    let (chunks, received) = client::way();
    let format = options.format.as_deref().unwrap_or("tsv");
    let target = Target::of(Path::new(""), Some(format))?.for_client(chunks);
    let mut working = begin(context, copy, &options, &target).await?;
    let permit = working.permit.take().ok_or_else(|| QueryError::invalid("the query has no source span"))?;
    // The chunks end when the work alone could send them, and has ended.
    drop(target);
    let rows = client::rows(received, working, Arc::clone(context.registration.query()));
    let rows = context.registration.unless_stopped(rows).await?;
    Ok(Started { rows, permit, options: context.session.query_options() })
}

/// Begins to write what the statement names.
async fn begin(
    context: &mut Context<'_>,
    copy: &Copy,
    options: &Options,
    target: &Target,
) -> Result<Working, QueryError> {
    let (pin, text) = (context.pin().await?, &context.statement.text);
    match Subject::of(pin.catalog(), copy, (options, target))? {
        Subject::Whole(name, source) => whole::begin(context, pin, name, &source, (options, target)).await,
        Subject::Selected(query) => plan::begin(context, pin, (&query, text), options, target).await,
    }
}

/// Returns `FROM cohort(table, 'missing', 0, 0, true)`, which merges its files and keeps their reference blocks.
fn cohort_of(table: &Name) -> Query {
    let at = table.at;
    let zero = || LiteralKind::Number("0".to_owned());
    let options = [LiteralKind::String("missing".to_owned()), zero(), zero(), LiteralKind::Boolean(true)];
    let values = std::iter::once(ExprKind::Column(table.parts.clone()))
        .chain(options.map(|kind| ExprKind::Literal(Literal { kind, at })));
    let arguments =
        values.map(|kind| Argument { name: None, value: ArgumentValue::Expr(Expr::new(kind, at.0)), at });
    let function = Name { parts: vec![Ident::new("cohort", at.0)], at };
    Query::of_table(TableFactor::of(ast::TableKind::Function(function, arguments.collect(), false), at))
}

/// Returns the indexes of some samples, with commas between their `names`, among all.
fn indexes_of(names: &str, samples: &[String]) -> Result<Vec<usize>, QueryError> {
    let index = |name: &str| {
        let index = samples.iter().position(|sample| sample == name);
        index.ok_or_else(|| QueryError::invalid(format!("the variants have no sample `{name}`")))
    };
    names.split(',').map(|name| index(name.trim())).collect()
}

/// Completes a file, and writes its sidecar index. An index that was requested (`is_requested`) must be possible.
fn finish(
    mut file: ResultFile,
    index: Option<SidecarFile>,
    is_requested: Option<bool>,
) -> Result<(), QueryError> {
    let impossible = |fault| QueryError::invalid(format!("the file cannot have an index: {fault}"));
    let of_sequences = file.sequence_index().map_err(impossible)?;
    let (indexes, faulty): (Vec<_>, Vec<_>) =
        index.into_iter().chain(of_sequences).partition(|index| index.fault().is_none());
    if is_requested == Some(true) && indexes.is_empty() {
        return Err(impossible(faulty.iter().find_map(SidecarFile::fault).unwrap_or("its format has none")));
    }
    file.finish_with(indexes).map_err(failed)
}

fn refused(error: impl std::fmt::Display) -> QueryError {
    QueryError::invalid(error.to_string())
}

/// Converts the error of a writer; one of the system keeps its class.
fn failed(error: impl std::error::Error + 'static) -> QueryError {
    QueryError::of_output(&error)
}

/// Waits for work that writes a file.
async fn joined(work: tokio::task::JoinHandle<Result<u64, QueryError>>) -> Result<u64, QueryError> {
    ended(work).await.unwrap_or_else(|| Err(QueryError::invalid("the node is shutting down")))
}
