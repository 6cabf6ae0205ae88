//! The records of a query become sources of a table: the writers of `COPY … TO` fill temporary files, which the loader
//! reads. Each source of the rows stays a source, with its header and format.

use std::{fs, path::Path, sync::Arc};

use arrow::datatypes::Schema;
use genomdb_formats::{Format, RecordFormat};
use genomdb_genome::{Contigs, feature::FeatureFormat};
use genomdb_genome::{schema::variant::fields, variant::Section};
use genomdb_grammar::ast::{Insert, Query};
use genomdb_layout::{
    catalog::{TableEntry, TableKind},
    key::TableId,
};
use genomdb_loader::{QueryRecords, RecordsFile};
use genomdb_planner::{Purpose, RecordPlan, name_insert};
use genomdb_storage::TempFile;
use parking_lot::Mutex;

use super::{
    Options, failed,
    layout::{Encoder, Layout, Records},
    plan::{Planner, executor, start},
    sink::Content,
    target::Target,
};
use crate::{
    Context, IngestMode, IngestRequest, QueryError, catalog::Pin, load::ingest::copied::is_copy,
    output::ResultFile,
};

/// The temporary files of a statement.
#[derive(Clone, Default)]
pub(super) struct Sources {
    /// The contigs of the table, for rows that bring none.
    pub(super) contigs: Contigs,
    /// Whether the table is a copy of the rows, whose counts of alleles stay as they are.
    pub(super) is_copy: bool,
    files: Arc<Mutex<Vec<RecordsFile>>>,
}

impl Sources {
    /// Begins the file of a source.
    pub(super) fn add(
        &self,
        name: Option<&str>,
        (records, layout): (&Records, &mut Layout),
        directory: &Path,
    ) -> Result<ResultFile, QueryError> {
        let format = match &layout.encoder {
            Encoder::Alignments(_) => Format::Bam,
            Encoder::Variants(_) => Format::Vcf,
            Encoder::Features(encoder, _) => Format::Features(encoder.format),
        };
        if self.is_copy && records.plan.is_selection_of_calls() {
            layout.header = without_other_samples(records, layout);
        }
        // Without read groups, no header holds the sample that was named at the load.
        let origin =
            records.origins.files.iter().map(|file| &file.summary).find(|own| Some(&*own.name) == name);
        let origin = origin.filter(|own| format != Format::Vcf && own.read_groups.is_empty());
        let sample =
            origin.filter(|_| !records.plan.changes("sample")).and_then(|own| own.samples.first().cloned());
        let file =
            fs::create_dir_all(directory).and_then(|()| TempFile::new_in(directory)).map_err(failed)?;
        // Packed lines are short as they are.
        let has_only_gt = records.origins.table.as_ref().is_some_and(
            |table| matches!(&fields(&table.schema, Section::Format)[..], [only] if only.name() == "GT"),
        );
        let is_packed = has_only_gt
            && layout.samples.len() >= genomdb_formats::packed_line::SAMPLES_MIN
            && !records.origins.has_unloaded_file()
            && (records.plan.is_selection_of_calls() || !records.plan.changes("genotypes"));
        let output = ResultFile::temporary(file.clone(), !is_packed);
        self.files.lock().push(RecordsFile { name: name.map(str::to_owned), sample, format, file });
        Ok(output)
    }
}

/// Returns the header of a copy without the lines that name the samples which it lacks.
fn without_other_samples(records: &Records, layout: &Layout) -> Vec<u8> {
    let kept: std::collections::HashSet<_> = layout.samples.iter().collect();
    let others = records
        .origins
        .files
        .iter()
        .flat_map(|file| &file.summary.samples)
        .filter(|name| !kept.contains(name));
    let (mut withdrawal, mut header) =
        (genomdb_formats::Withdrawal::new(&[], &Vec::from_iter(others.cloned()), true), Vec::new());
    for line in layout.header.split_inclusive(|byte| *byte == b'\n') {
        if line.starts_with(b"##") {
            withdrawal.put(line.strip_suffix(b"\n").unwrap_or(line), &mut header)
        } else {
            header.extend_from_slice(line)
        }
    }
    header
}

/// Returns the kind of tables whose `SELECT *` has the columns of a schema.
pub(in crate::command) fn kind_of(schema: &Schema) -> Option<TableKind> {
    let names =
        |schema: &Schema| schema.fields().iter().map(|field| field.name().clone()).collect::<Vec<_>>();
    let kinds = [TableKind::Alignments, TableKind::Variants, TableKind::Features];
    kinds
        .into_iter()
        .find(|kind| names(&TableEntry::new(TableId(0), "", "", *kind).columns(false)) == names(schema))
}

/// Creates a table of the same `kind` as the one whose records a query selects; returns their number. `None` if such a
/// table would not keep the values and the order of the rows.
pub(in crate::command) async fn create(
    context: &mut Context<'_>,
    pin: Pin,
    query: &Query,
    kind: TableKind,
    IngestRequest { dataset, table: name, mode }: IngestRequest,
) -> Result<Option<u64>, QueryError> {
    let text = Arc::clone(&context.statement.text);
    let plan = executor(context, kind)?.plan_records(pin.catalog(), (query, &text), kind, Ok)?;
    context.copied.clone_from(&plan.tables);
    // A request that can be repeated is recognized by the name of its one source.
    if !(plan.is_selection() || plan.is_selection_of_calls()) || context.session.source_name().is_some() {
        return Ok(None);
    }
    let table = |records: &Records| {
        let origins = &records.origins;
        let like = origins
            .table
            .clone()
            .filter(|table| (origins.has_one_order || table.is_linked()) && !origins.files.is_empty())?;
        Some(TableEntry { dataset, name, ..like })
    };
    let written =
        write(context, ((query, &text), plan, pin), (kind, mode, Contigs::default()), table).await?;
    Ok(written.map(|(count, _)| count))
}

/// Returns the warning for a copy that has fewer samples than its query, since some files had no row for it.
pub(in crate::command) fn lost_samples(
    query: &genomdb_executor::Prepared,
    copy: &TableEntry,
) -> Option<String> {
    let kept: std::collections::HashSet<_> = copy.sources.iter().flat_map(|source| &source.samples).collect();
    let lost = query.samples().into_iter().find(|sample| !kept.contains(sample))?;
    Some(format!(
        "`{}` lacks the samples of files without a row in it, such as '{lost}'; a view, or a copy of cohort(…), keeps them",
        copy.name
    ))
}

/// Adds the rows of a query to a table of alignments, variants or features; returns their number, and warnings.
pub(in crate::command) async fn insert(
    context: &mut Context<'_>,
    insert: &Insert,
    (entry, pin): (TableEntry, Pin),
) -> Result<(u64, Vec<String>), QueryError> {
    if let Some(rows) = context.session.rows_before(pin.catalog(), &entry.dataset, &entry.name) {
        return Ok((rows, Vec::new()));
    }
    let (text, parameters) = (Arc::clone(&context.statement.text), &context.parameters);
    let fit = |plan| {
        name_insert(if parameters.are_bound() { parameters.bind(plan)? } else { plan }, &entry, insert)
    };
    let query = (&*insert.query, &*text);
    let plan = executor(context, entry.kind)?.with_purpose(Purpose::of_insert(&entry, insert)).plan_records(
        pin.catalog(),
        query,
        entry.kind,
        fit,
    )?;
    let how = (entry.kind, IngestMode::Append, entry.contigs.clone());
    Ok(write(context, (query, plan, pin), how, |_| Some(entry)).await?.unwrap_or_default())
}

/// Runs the query and loads its records into the `table`; does nothing if there is none for them.
async fn write(
    context: &mut Context<'_>,
    (query, plan, pin): ((&Query, &str), RecordPlan, Pin),
    (kind, mode, contigs): (TableKind, IngestMode, Contigs),
    table: impl FnOnce(&Records) -> Option<TableEntry>,
) -> Result<Option<(u64, Vec<String>)>, QueryError> {
    let (ending, format) = match kind {
        TableKind::Alignments => ("bam", RecordFormat::Alignments),
        TableKind::Variants => ("vcf", RecordFormat::Variants),
        _ => ("gff3", RecordFormat::Features(FeatureFormat::Gff3)),
    };
    let (sources, request) = (
        Sources { contigs, is_copy: mode != IngestMode::Append, ..Sources::default() },
        context.session.source_name(),
    );
    let target = Target::of(Path::new(""), Some(ending))?.for_table(sources.clone());
    let partition =
        (request.is_none() && plan.schema().index_of("source").is_ok()).then(|| "source".to_owned());
    let options = Options { index: Some(false), partition, ..Options::default() };
    let planner = Planner { context, pin: &pin, query, options: &options, target: &target };
    let Some((prepared, records)) = planner.records(plan, format, kind).await? else { return Ok(None) };
    let Some(table) = table(&records) else { return Ok(None) };
    let order: Vec<_> = records.origins.files.iter().map(|file| Some(file.summary.name.clone())).collect();
    context.copied.clone_from(&records.plan.tables);
    let planned = (prepared, Content::Records(Box::new(records)));
    let count = start(context, planned, pin, (&options, &target)).await?.end(context).await?;
    let mut files = std::mem::take(&mut *sources.files.lock());
    files.sort_by_cached_key(|file| order.iter().position(|name| *name == file.name));
    if let (Some(file), Some(_)) = (files.first_mut(), &request) {
        file.name.clone_from(&request);
    }
    let is_taken =
        |name: &&String| count > 0 && is_copy(&table) && table.sources.iter().any(|own| own.name == **name);
    let warnings = files.iter().flat_map(|file| &file.name).filter(is_taken).map(|name| {
        format!("the table has a source '{name}', so that of the new rows gets a number: `source = '{name}'` does not find them")
    });
    let warnings = warnings.collect();
    if count > 0 || mode != IngestMode::Append {
        let (keeps_names, config) = (request.is_some(), context.node.loader_config());
        context.load_records(QueryRecords { table, mode, files, keeps_names, config }).await?;
    }
    context.registration.query().count_written(count);
    Ok(Some((count, warnings)))
}
