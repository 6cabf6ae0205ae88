//! `SHOW`: the content of the catalog, settings and running queries, as rows.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, Int64Array, StringArray, UInt32Array, UInt64Array},
    compute::{filter_record_batch, kernels::comparison::ilike},
};
use datafusion::{error::DataFusionError, physical_plan::stream::RecordBatchStreamAdapter};
use futures::StreamExt as _;
use genomdb_grammar::{
    ast::{Describe, DescribeTarget, Name, Show, ShowObject, ShowWhat},
    suggest,
};
use genomdb_layout::catalog::{Catalog, SourceSummary, TableEntry, TableKind};
use genomdb_planner::{DEFAULT_DATASET, TableName, did_you_mean, quote_identifier};

use super::{access, functions, history, macros, names::tables};
use crate::{
    Context, Existence, Node, QueryError, QueryId, QuerySummary, Session, StatementResult,
    files::redacted,
    output::result::{strings, times},
    session::{attached::Demand, unknown_setting},
};

/// Runs `SHOW TABLES`, `SHOW SOURCES [FROM t]`, `SHOW setting` and the like.
pub(crate) async fn run(context: &Context<'_>, show: &Show) -> Result<StatementResult, QueryError> {
    match &show.what {
        ShowWhat::Objects { object, from, like } => {
            let need = if from.is_some() { Demand::Named } else { Demand::Listed };
            let demand = |dataset: &str| lists_dataset(*object, from.as_ref(), dataset).then_some(need);
            let (catalog, warnings) = context.node.catalog_to_list(context.session, &demand).await?;
            context.warn(&warnings)?;
            let answer = match (object, from) {
                (ShowObject::Columns, Some(table)) => {
                    let describe = Describe { target: DescribeTarget::Table(table.clone()), at: show.at };
                    super::describe::run(context, &describe).await?
                }
                _ => show_objects(context, &catalog, *object, from.as_ref()).await?,
            };
            match like {
                Some(pattern) => rows_like(answer, name_column(*object), pattern),
                None => Ok(answer),
            }
        }
        ShowWhat::AllSettings(_) => show_settings(context.session, None),
        ShowWhat::Setting(setting, _) => {
            show_settings(context.session, Some(&setting.name)).map_err(|error| error.with_span(setting.at.0))
        }
    }
}

/// Whether a statement lists the tables of a dataset, or their parts.
fn lists_dataset(object: ShowObject, from: Option<&Name>, dataset: &str) -> bool {
    use ShowObject::{Contigs, Header, Indexes, References, Samples, Sources, Tables};
    match (object, from) {
        (Tables, Some(name)) => name.folded() == [dataset],
        (Tables | Sources | Samples | Contigs | Header | References | Indexes, from) => {
            from.is_none_or(|name| TableName::resolve(name).is_some_and(|table| table.dataset == dataset))
        }
        _ => false,
    }
}

/// Lists the datasets; with their locations, if one is attached.
fn show_datasets(catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let location = |dataset: &String| catalog.attachment(dataset).map(|own| redacted(&own.location));
    let locations = Arc::new(StringArray::from_iter(catalog.datasets.iter().map(location))) as ArrayRef;
    let locations = (!catalog.lifecycle.attachments.is_empty()).then_some(("location", locations));
    StatementResult::from_columns([("dataset", strings(&catalog.datasets))].into_iter().chain(locations))
}

async fn show_objects(
    context: &Context<'_>,
    catalog: &Catalog,
    object: ShowObject,
    from: Option<&Name>,
) -> Result<StatementResult, QueryError> {
    let is_of_all = matches!(
        object,
        ShowObject::Datasets
            | ShowObject::Functions
            | ShowObject::Macros
            | ShowObject::Queries
            | ShowObject::Snapshots
            | ShowObject::Retention
            | ShowObject::Users
            | ShowObject::Tenants
            | ShowObject::Grants
            | ShowObject::Quotas
            | ShowObject::Ttls
    );
    if let Some(from) = from.filter(|_| is_of_all) {
        return Err(QueryError::at(from.at.0, "these belong to no table; leave FROM out"));
    }
    match object {
        ShowObject::Tables => show_tables(context, catalog, from),
        ShowObject::Macros => macros::show(context.pin().await?.catalog()),
        ShowObject::Datasets => show_datasets(catalog),
        ShowObject::Sources => show_sources(&tables(catalog, from)?),
        ShowObject::Samples => show_samples(&tables(catalog, from)?),
        ShowObject::Contigs => show_contigs(&tables(catalog, from)?),
        ShowObject::Header => show_header(context.node, catalog, &tables(catalog, from)?).await,
        ShowObject::Columns => {
            let at = context.statement.span();
            Err(QueryError::at(at, "SHOW COLUMNS needs a table").with_hint("SHOW COLUMNS FROM reads"))
        }
        ShowObject::Functions => functions::show(context.session),
        ShowObject::Queries => show_queries(context).await,
        ShowObject::References => show_references(&tables(catalog, from)?),
        ShowObject::History => history::show_history(context, catalog, from).await,
        ShowObject::Snapshots => history::show_snapshots(catalog),
        ShowObject::Archives => history::show_archives(context.node, catalog, &tables(catalog, from)?).await,
        ShowObject::Users => access::show::users(context, catalog).await,
        ShowObject::Tenants => access::show::tenants(context, catalog),
        ShowObject::Grants => access::show::grants(context, catalog),
        ShowObject::Quotas => access::show::quotas(context, catalog).await,
        ShowObject::Ttls => access::show::ttls(context, catalog),
        ShowObject::Retention => history::show_retention(catalog),
        ShowObject::Indexes => super::index::show(context.node, catalog, &tables(catalog, from)?).await,
    }
}

/// Returns the column that LIKE compares.
const fn name_column(object: ShowObject) -> &'static str {
    match object {
        ShowObject::Tables
        | ShowObject::References
        | ShowObject::History
        | ShowObject::Snapshots
        | ShowObject::Macros
        | ShowObject::Indexes => "name",
        ShowObject::Users => "user",
        ShowObject::Tenants => "tenant",
        ShowObject::Grants | ShowObject::Quotas => "holder",
        ShowObject::Ttls => "prefix",
        ShowObject::Retention => "retention",
        ShowObject::Sources | ShowObject::Archives => "source",
        ShowObject::Samples => "sample",
        ShowObject::Contigs => "contig",
        ShowObject::Header => "line",
        ShowObject::Columns => "column",
        ShowObject::Functions => "function",
        ShowObject::Datasets => "dataset",
        ShowObject::Queries => "text",
    }
}

/// Returns the rows whose column is like the pattern; capitals do not matter.
fn rows_like(
    answer: StatementResult,
    column: &'static str,
    pattern: &str,
) -> Result<StatementResult, QueryError> {
    let StatementResult::Rows(rows) = answer else { return Ok(answer) };
    let schema = rows.schema();
    let column = schema.index_of(column).map_err(DataFusionError::from)?;
    let pattern = StringArray::new_scalar(pattern);
    let rows = rows.map(move |batch| {
        let batch = batch?;
        let is_like = ilike(batch.column(column), &pattern)?;
        Ok(filter_record_batch(&batch, &is_like)?)
    });
    Ok(StatementResult::Rows(Box::pin(RecordBatchStreamAdapter::new(schema, rows))))
}

/// Lists the running queries that the user may see, without this one; in a cluster, those of all nodes.
async fn show_queries(context: &Context<'_>) -> Result<StatementResult, QueryError> {
    let mut queries = context.node.queries_of_cluster(context.session.principal()).await;
    let has_nodes = queries.iter().any(|query| query.node.is_some());
    queries.retain(|query| query.id != context.registration.id().number());
    let numbers = |of: fn(&QuerySummary) -> u64| {
        Arc::new(UInt64Array::from_iter_values(queries.iter().map(of))) as ArrayRef
    };
    let columns = [
        ("id", strings(queries.iter().map(|query| QueryId::from_number(query.id).to_string()))),
        ("began", times(queries.iter().map(|query| query.began_ms))),
        ("elapsed_ms", numbers(|query| query.elapsed_ms)),
        ("rows", numbers(|query| query.rows)),
        ("user", strings(queries.iter().map(|query| &query.user))),
        ("text", strings(queries.iter().map(|query| &query.text))),
    ];
    let nodes = has_nodes.then(|| {
        ("node", Arc::new(UInt64Array::from_iter(queries.iter().map(|query| query.node))) as ArrayRef)
    });
    StatementResult::from_columns(columns.into_iter().chain(nodes))
}

/// Lists one setting, or all, with values and descriptions.
fn show_settings(session: &Session, name: Option<&str>) -> Result<StatementResult, QueryError> {
    let all = session.settings();
    let wanted: Vec<_> = all.iter().filter(|(known, _, _)| name.is_none_or(|name| name == known)).collect();
    if let (Some(name), true) = (name, wanted.is_empty()) {
        return Err(unknown_setting(name, &all));
    }
    StatementResult::from_columns([
        ("setting", strings(wanted.iter().map(|(name, _, _)| name))),
        (
            "value",
            Arc::new(StringArray::from_iter(wanted.iter().map(|(_, value, _)| value.as_ref()))) as ArrayRef,
        ),
        ("description", strings(wanted.iter().map(|(_, _, description)| description))),
    ])
}

/// Lists the tables and views, of one dataset if it is named.
fn show_tables(
    context: &Context<'_>,
    catalog: &Catalog,
    dataset: Option<&Name>,
) -> Result<StatementResult, QueryError> {
    let wanted = dataset.map(|name| dataset_named(catalog, name)).transpose()?;
    let tables = catalog.tables.iter().map(|table| {
        let bytes = table.sources.iter().map(|source| source.bytes).sum();
        (
            &*table.dataset,
            table.name.clone(),
            table.kind.name(),
            [Some(table.sources.len() as u64), (!table.is_linked()).then(|| table.records()), Some(bytes)],
        )
    });
    let views = catalog.named_queries().map(|view| (&*view.dataset, view.name.clone(), "view", [None; 3]));
    let mut rows: Vec<_> = tables.chain(views).collect();
    let temporary = context.session.temporary();
    let own = temporary.listed().into_iter();
    rows.extend(
        own.map(|(name, rows, bytes)| (DEFAULT_DATASET, name, "temporary rows", [0, rows, bytes].map(Some))),
    );
    let own = temporary.catalog().into_iter().flat_map(Catalog::named_queries);
    rows.extend(own.map(|view| (DEFAULT_DATASET, view.name.clone(), "temporary view", [None; 3])));
    rows.retain(|(dataset, ..)| wanted.as_ref().is_none_or(|wanted| wanted == dataset));
    let counts = |index: usize| {
        Arc::new(UInt64Array::from_iter(rows.iter().map(|row| *row.3.get(index)?))) as ArrayRef
    };
    StatementResult::from_columns([
        ("dataset", strings(rows.iter().map(|row| row.0))),
        ("name", strings(rows.iter().map(|row| &row.1))),
        ("kind", strings(rows.iter().map(|row| row.2))),
        ("sources", counts(0)),
        ("records", counts(1)),
        ("bytes", counts(2)),
    ])
}

fn dataset_named(catalog: &Catalog, name: &Name) -> Result<String, QueryError> {
    let wanted = name.folded().join(".");
    if catalog.datasets.contains(&wanted) {
        return Ok(wanted);
    }
    let error = QueryError::of_name(name.at.0, Existence::Missing, format!("unknown dataset `{wanted}`"));
    Err(match suggest(&wanted, catalog.datasets.iter().map(String::as_str)) {
        Some(near) => error.with_hint(did_you_mean(&quote_identifier(near))),
        None => error.with_hint("SHOW DATASETS lists them"),
    })
}

/// Returns each source of the tables, with its table.
fn sources<'c>(
    tables: &'c [&TableEntry],
) -> impl Iterator<Item = (&'c TableEntry, &'c SourceSummary)> + Clone {
    tables.iter().flat_map(|table| table.sources.iter().map(move |source| (*table, source)))
}

fn show_sources(tables: &[&TableEntry]) -> Result<StatementResult, QueryError> {
    let all = || sources(tables);
    let checksums = all().map(|(_, source)| format!("{:032x}", source.checksum));
    StatementResult::from_columns([
        ("table", strings(all().map(|(table, _)| table.name.as_str()))),
        ("source", strings(all().map(|(_, source)| source.name.as_str()))),
        ("format", strings(all().map(|(_, source)| source.format.as_str()))),
        (
            "records",
            Arc::new(
                all()
                    .map(|(_, source)| (!source.is_linked()).then_some(source.records))
                    .collect::<UInt64Array>(),
            ),
        ),
        ("bytes", Arc::new(all().map(|(_, source)| Some(source.bytes)).collect::<UInt64Array>())),
        ("samples", strings(all().map(|(_, source)| source.samples.join(",")))),
        ("loaded_at", times(all().map(|(_, source)| source.loaded_at_ms))),
        ("checksum", strings(checksums)),
    ])
}

fn show_samples(tables: &[&TableEntry]) -> Result<StatementResult, QueryError> {
    let mut rows = Vec::new();
    for (table, source) in sources(tables) {
        let mut groups: HashMap<&str, Vec<&str>> = HashMap::new();
        for group in &source.read_groups {
            if let Some(sample) = &group.sample {
                groups.entry(sample).or_default().push(&group.id);
            }
        }
        let ids = |sample: &str| groups.get(sample).map(|ids| ids.join(",")).unwrap_or_default();
        rows.extend(source.samples.iter().map(|sample| (table, source, sample, ids(sample))));
    }
    StatementResult::from_columns([
        ("table", strings(rows.iter().map(|row| row.0.name.as_str()))),
        ("sample", strings(rows.iter().map(|row| row.2.as_str()))),
        ("source", strings(rows.iter().map(|row| row.1.name.as_str()))),
        ("read_groups", strings(rows.iter().map(|row| row.3.as_str()))),
    ])
}

fn show_contigs(tables: &[&TableEntry]) -> Result<StatementResult, QueryError> {
    let rows =
        || tables.iter().flat_map(|table| (0_u32..).zip(table.contigs.iter()).map(move |row| (table, row)));
    let lengths = rows().map(|(_, (_, contig))| contig.length.and_then(|length| i64::try_from(length).ok()));
    StatementResult::from_columns([
        ("table", strings(rows().map(|(table, _)| table.name.as_str()))),
        ("number", Arc::new(rows().map(|(_, (number, _))| Some(number)).collect::<UInt32Array>())),
        ("contig", strings(rows().map(|(_, (_, contig))| contig.name.to_string()))),
        ("length", Arc::new(Int64Array::from_iter(lengths))),
        ("md5", Arc::new(StringArray::from_iter(rows().map(|(_, (_, contig))| contig.md5.as_deref())))),
    ])
}

/// Lists the references, each with the number and the bases of its sequences.
fn show_references(tables: &[&TableEntry]) -> Result<StatementResult, QueryError> {
    let references = || tables.iter().filter(|table| table.kind == TableKind::Sequences);
    let letters = references().map(|table| table.contigs.iter().filter_map(|contig| contig.length).sum());
    let sequences = references().map(|table| Some(table.contigs.iter().count() as u64));
    StatementResult::from_columns([
        ("name", strings(references().map(|table| table.name.as_str()))),
        ("dataset", strings(references().map(|table| table.dataset.as_str()))),
        ("sequences", Arc::new(sequences.collect::<UInt64Array>()) as ArrayRef),
        ("letters", Arc::new(letters.map(Some).collect::<UInt64Array>())),
        (
            "source",
            strings(references().filter_map(|table| table.sources.first()).map(|source| &source.name)),
        ),
    ])
}

/// Lists the header lines of every source, as in its file, but with the present names of its samples.
async fn show_header(
    node: &Node,
    catalog: &Catalog,
    tables: &[&TableEntry],
) -> Result<StatementResult, QueryError> {
    let (mut names, mut lines) = (Vec::new(), Vec::new());
    // The entry of a source of rows is no header of a file.
    for table in tables.iter().filter(|table| table.kind != TableKind::Rows) {
        let pseudonyms = catalog.people().pseudonyms(table);
        for source in table.sources.iter().filter(|source| source.entry_bytes > 0) {
            let entry = node.source_entry(table, source).await?;
            let header = genomdb_loader::named_header_within(&pseudonyms, table.kind, source, &entry.header);
            for line in String::from_utf8_lossy(&header).lines() {
                names.push(source.name.as_str());
                lines.push(line.to_owned());
            }
        }
    }
    StatementResult::from_columns([("source", strings(names)), ("line", strings(lines))])
}
