//! `CREATE`: tables, views, macros, datasets and references.

mod location;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use arrow::datatypes::{Field, Schema};
use datafusion::{
    error::DataFusionError, execution::SendableRecordBatchStream, physical_plan::EmptyRecordBatchStream,
};
use genomdb_formats::Aliases;
use genomdb_genome::Contigs;
use genomdb_grammar::{
    ast::{Ident, Key, Name, OptionEntry, OptionValue, Query, Text},
    statement::{Column, Create, CreateKind},
};
use genomdb_layout::{
    catalog::{Catalog, TableEntry, TableKind, ViewEntry, set_column_default, with_unique_key},
    key::TableId,
};
use genomdb_planner::{DEFAULT_DATASET, column_index, quote_identifier};

use super::{
    copy_to, defaults, macros,
    names::{full_name, qualified, table},
};
use crate::{
    Context, ErrorClass, Existence, FileLoad, IngestMode, IngestRequest, QueryError, StatementResult,
    catalog::Pin, load::ingest::plain::nullable,
};

/// Creates the table, view or dataset of the statement.
pub(crate) async fn run(context: &mut Context<'_>, create: &Create) -> Result<StatementResult, QueryError> {
    refuse_unread(create)?;
    check_lifetime(context, create).await?;
    let (node, executor, text) =
        (context.node, context.session.executor_for(&context.registration), &context.statement.text);
    match &create.kind {
        CreateKind::RecordTable { kind, reference, options } => {
            let kind = table_kind(kind)?;
            if let Some(option) = options.first() {
                return Err(QueryError::at(
                    option.at.0,
                    format!("`{}` is not an option of a table", option.name),
                ));
            }
            node.catalogs().update(|catalog| create_table(catalog, create, kind, reference.as_ref())).await?;
        }
        CreateKind::View { columns, query } => {
            // A view that cannot be planned is refused now, not when it is read.
            let pin = context.pin().await?;
            let plan = executor.plan(pin.catalog(), query, text)?;
            let known = plan.schema().fields().iter().map(|field| field.name().as_str());
            let query = &location::with_absolute_location(query)?;
            let warnings =
                location::warnings(pin.catalog(), query, text).into_iter().filter(|_| !create.temporary);
            let text = view_text(create, columns, query, &known.collect::<Vec<_>>())? + mark_of_author(&pin);
            context.update(create.temporary, |catalog| create_view(catalog, create, &text)).await?;
            return Ok(StatementResult::done(context.tag()).with_warnings(warnings));
        }
        CreateKind::Macro(definition) => macros::create(context, create, definition).await?,
        CreateKind::Dataset => {
            node.catalogs().update(|catalog| create_dataset(catalog, create)).await?;
        }
        CreateKind::TableAs(query) => {
            return create_from(context, create, query).await;
        }
        CreateKind::PlainTable { columns, keys } => create_empty(context, create, columns, keys).await?,
        CreateKind::Reference { file, options } => {
            return create_reference(context, create, file, options).await;
        }
    }
    Ok(StatementResult::done(context.tag()))
}

/// Refuses options that have no meaning for the new object.
fn refuse_unread(create: &Create) -> Result<(), QueryError> {
    let is_dataset = matches!(create.kind, CreateKind::Dataset);
    let may_be_temporary =
        matches!(create.kind, CreateKind::View { .. } | CreateKind::Macro(_) | CreateKind::TableAs(_))
            || matches!(&create.kind, CreateKind::PlainTable { keys, .. } if keys.is_empty());
    let refused = if create.temporary && !may_be_temporary {
        "only views, macros, and plain tables without a key can be temporary"
    } else if create.or_replace && create.if_not_exists {
        "OR REPLACE and IF NOT EXISTS are mutually exclusive; use one of them"
    } else if create.or_replace && is_dataset {
        "a dataset cannot be replaced"
    } else {
        return Ok(());
    };
    Err(QueryError::at(create.at.0, refused))
}

/// Refuses a temporary object that nothing would keep, and a name for both a temporary and a stored object.
async fn check_lifetime(context: &Context<'_>, create: &Create) -> Result<(), QueryError> {
    let name = match create.kind {
        CreateKind::Dataset => return Ok(()),
        CreateKind::Macro(_) => macros::entry_name(&create.name)?,
        _ => full_name(&create.name)?,
    };
    if !create.temporary {
        return context.session.temporary().expect_free(&name, &create.name);
    }
    context
        .session
        .expect_kept("a temporary object or a variable")
        .map_err(|error| error.with_span(create.at.0))?;
    if name.dataset != DEFAULT_DATASET {
        return Err(QueryError::at(create.name.at.0, "a temporary object has a name without a dataset"));
    }
    let stored = context.node.catalog_with(context.session, &|_| false).await?;
    match stored.has_name(&name.dataset, &name.name) {
        true => {
            Err(exists(create, &name.name)
                .with_hint("a temporary object needs a name that no stored one has"))
        }
        false => Ok(()),
    }
}

/// Creates a plain table without rows.
async fn create_empty(
    context: &Context<'_>,
    create: &Create,
    columns: &[Column],
    keys: &[Key],
) -> Result<(), QueryError> {
    let Some((pin, request)) = new_rows(context, create).await? else { return Ok(()) };
    let mut table = TableEntry::new(TableId(0), &request.dataset, &request.table, TableKind::Rows);
    let definitions = Vec::from_iter(columns.iter().map(|column| column.definition.clone()));
    table.schema =
        context.session.executor().columns(pin.catalog(), &definitions, &context.statement.text)?.into();
    for (column, value) in
        columns.iter().filter_map(|own| Some((&own.definition.name, own.default.as_ref()?)))
    {
        let index = column_index(&table, column).map_err(DataFusionError::from)?;
        let (planning, text) = ((&context.executor(), pin.catalog()), &*context.statement.text);
        let default = defaults::text_of(planning, (value, text), table.schema.field(index).data_type())?;
        set_column_default(std::sync::Arc::make_mut(&mut table.schema), index, default);
    }
    // The pin would keep the rows that OR REPLACE replaces from being deleted.
    drop(pin);
    for Key { is_primary, columns } in keys {
        let indexes = columns.iter().map(|column| column_index(&table, column));
        let indexes =
            Vec::from_iter(indexes.collect::<Result<BTreeSet<_>, _>>().map_err(DataFusionError::from)?);
        let fields = table.schema.fields().iter().enumerate().map(|(index, field)| {
            Field::clone(field)
                .with_nullable(field.is_nullable() && !(*is_primary && indexes.contains(&index)))
        });
        let schema = Schema::new_with_metadata(Vec::from_iter(fields), table.schema.metadata().clone());
        table.schema = with_unique_key(schema, &indexes).into();
    }
    fill(context, create, request, Box::pin(EmptyRecordBatchStream::new(table.schema))).await.map(drop)
}

/// Writes the rows of a new table; returns their number.
async fn fill(
    context: &Context<'_>,
    create: &Create,
    request: IngestRequest,
    rows: SendableRecordBatchStream,
) -> Result<u64, QueryError> {
    if !create.temporary {
        return context.ingest(request, rows).await;
    }
    let (name, schema) = (full_name(&create.name)?, rows.schema());
    if context.session.temporary().catalog().is_some_and(|own| own.view(&name.dataset, &name.name).is_some())
    {
        return Err(exists(create, &name.name));
    }
    let (rows, count) = context.gather(&name, Vec::new(), rows).await?;
    context.session.change_temporary(|own| own.put(&name, schema, rows)).map(|()| count)
}

/// Returns the end of the text of a new view or macro.
pub(super) fn mark_of_author(pin: &Pin) -> &'static str {
    if pin.catalog().unrestricted.is_some() { ViewEntry::UNTRUSTED } else { "" }
}

/// Returns the text of a view, whose first columns may have names of their own.
fn view_text(
    create: &Create,
    columns: &[Ident],
    query: &Query,
    known: &[&str],
) -> Result<String, QueryError> {
    if columns.is_empty() {
        return Ok(query.to_string());
    }
    if let Some(column) = columns.get(known.len()) {
        let message = format!("the query has {} columns, and the view names {}", known.len(), columns.len());
        return Err(QueryError::at(column.at.0, message));
    }
    let rest = known.iter().skip(columns.len()).map(|name| (*name).to_owned());
    let names = columns.iter().map(Ident::folded).chain(rest).map(|name| quote_identifier(&name));
    let view = create.name.last().map(Ident::folded).unwrap_or_default();
    Ok(format!(
        "SELECT * FROM ({query}) AS {} ({})",
        quote_identifier(&view),
        names.collect::<Vec<_>>().join(", ")
    ))
}

/// Creates a table from the rows of a query.
async fn create_from(
    context: &mut Context<'_>,
    create: &Create,
    query: &Query,
) -> Result<StatementResult, QueryError> {
    let done = context.tag();
    let (dataset, table) = qualified(&create.name)?;
    let before = context.session.rows_before(&*context.node.catalog().await?, &dataset, &table);
    if let Some(rows) = before {
        return Ok(StatementResult::wrote(done, rows));
    }
    // A wrong name is refused before the query runs.
    let Some((pin, request)) = new_rows(context, create).await? else {
        return Ok(StatementResult::done(done));
    };
    let prepared = context.prepare(&pin, query)?;
    let mut warnings = Vec::new();
    if let Some(kind) = copy_to::table::kind_of(prepared.schema()).filter(|_| !create.temporary) {
        match copy_to::table::create(context, pin.clone(), query, kind, request.clone()).await {
            Ok(Some(count)) => {
                let catalog = genomdb_loader::catalog::latest_catalog(context.node.database()).catalog;
                let copy = catalog.table(&dataset, &table).filter(|_| count > 0);
                return Ok(StatementResult::wrote(done, count)
                    .with_warnings(copy.and_then(|copy| copy_to::table::lost_samples(&prepared, copy))));
            }
            Ok(None) => {}
            Err(error) if matches!(error.class(), ErrorClass::Invalid | ErrorClass::Load) => {
                warnings.push(format!("`{table}` is a plain table, not one of {}: {error}", kind.name()));
            }
            Err(error) => return Err(error),
        }
    }
    // The query keeps its permit until its rows are written.
    let started = context.start_once(&prepared, pin).await?;
    let count = fill(context, create, request, nullable(started.rows, prepared.stored_metadata()?)).await?;
    drop(started.permit);
    Ok(StatementResult::wrote(done, count).with_warnings(warnings))
}

/// Creates a reference from a FASTA.
async fn create_reference(
    context: &Context<'_>,
    create: &Create,
    file: &Text,
    options: &[OptionEntry],
) -> Result<StatementResult, QueryError> {
    let (dataset, table) = qualified(&create.name)?;
    if create.or_replace {
        return Err(
            QueryError::at(create.at.0, "a reference cannot be replaced").with_hint("DROP TABLE first")
        );
    }
    if !is_free(&*context.node.catalog().await?, create, &dataset, &table)? {
        return Ok(StatementResult::done(context.tag()));
    }
    let mut aliases = Aliases::default();
    for option in options {
        let name = option.name.folded().join(".");
        let path = option.value.as_ref().and_then(OptionValue::as_text);
        let Some(path) = path.filter(|_| name == "aliases") else {
            return Err(QueryError::at(option.at.0, format!("`{name}` is not an option of a reference"))
                .with_hint("aliases 'chromAlias.txt': a file with contig aliases"));
        };
        aliases = Aliases::read(Path::new(&path)).map_err(|reason| QueryError::at(option.at.0, reason))?;
    }
    let path = Some(PathBuf::from(&file.value));
    let request = FileLoad { dataset, table, path, assembly: Some(aliases), ..FileLoad::default() };
    let report = context.load(request).await?;
    Ok(StatementResult::done(context.tag()).with_warnings(report.warnings()))
}

/// Returns the request that fills a new table; `None` if the table exists and that is no error.
async fn new_rows(
    context: &Context<'_>,
    create: &Create,
) -> Result<Option<(Pin, IngestRequest)>, QueryError> {
    let (dataset, table) = qualified(&create.name)?;
    let pin = context.pin().await?;
    // A table of the embedding program may be stored under its own name.
    let is_stored_as_itself = context.session.is_in_memory(&full_name(&create.name)?);
    if !create.or_replace && !is_stored_as_itself && !is_free(pin.catalog(), create, &dataset, &table)? {
        return Ok(None);
    }
    if let Some(old) = pin.catalog().table(&dataset, &table).filter(|old| !old.is_replaceable()) {
        let message =
            format!("`{table}` is a table of {} from loaded files, and cannot be replaced", old.kind.name());
        return Err(QueryError::at(create.name.at.0, message).with_hint("DROP TABLE first"));
    }
    let mode = if create.or_replace { IngestMode::Replace } else { IngestMode::Create };
    Ok(Some((pin, IngestRequest { dataset, table, mode })))
}

fn table_kind(kind: &Ident) -> Result<TableKind, QueryError> {
    match kind.value.to_ascii_lowercase().as_str() {
        "alignments" | "reads" => Ok(TableKind::Alignments),
        "variants" => Ok(TableKind::Variants),
        "features" => Ok(TableKind::Features),
        "sequences" => Err(QueryError::at(kind.at.0, "a table of sequences is made from a file")
            .with_hint("CREATE REFERENCE name FROM 'file.fa'")),
        "rows" => Err(QueryError::at(kind.at.0, "a plain table needs a column list or a query")
            .with_hint("CREATE TABLE name (column TYPE, …), or CREATE TABLE name AS SELECT …")),
        _ => Err(QueryError::at(kind.at.0, format!("`{}` is not a kind of table", kind.value))
            .with_hint("CREATE TABLE name TYPE ALIGNMENTS, TYPE VARIANTS or TYPE FEATURES")),
    }
}

fn exists(create: &Create, name: &str) -> QueryError {
    QueryError::of_name(create.name.at.0, Existence::Taken, format!("`{name}` exists already"))
}

/// Returns whether a name is free; fails if it is taken and `IF NOT EXISTS` is not given.
pub(super) fn is_free(
    catalog: &Catalog,
    create: &Create,
    dataset: &str,
    name: &str,
) -> Result<bool, QueryError> {
    if !catalog.datasets.iter().any(|known| known == dataset) {
        return Err(QueryError::of_name(
            create.name.at.0,
            Existence::Missing,
            format!("unknown dataset `{dataset}`"),
        )
        .with_hint(format!("CREATE DATASET {dataset}")));
    }
    let taken = catalog.has_name(dataset, name);
    if taken && !create.if_not_exists {
        return Err(exists(create, name));
    }
    Ok(!taken)
}

/// Creates an empty table; one that names a reference has its contigs.
fn create_table(
    catalog: &mut Catalog,
    create: &Create,
    kind: TableKind,
    reference: Option<&Name>,
) -> Result<(), QueryError> {
    if create.or_replace {
        return Err(QueryError::at(
            create.at.0,
            "a table cannot be replaced: that would implicitly drop its sources",
        )
        .with_hint("DROP TABLE first, or CREATE TABLE IF NOT EXISTS"));
    }
    let (dataset, name) = qualified(&create.name)?;
    if is_free(catalog, create, &dataset, &name)? {
        let reference = reference.map(|name| find_reference(catalog, name)).transpose()?;
        let table = catalog.add_table(&dataset, &name, kind);
        if let Some((id, contigs)) = reference {
            (table.reference, table.contigs) = (Some(id), contigs);
        }
    }
    Ok(())
}

fn find_reference(catalog: &Catalog, name: &Name) -> Result<(TableId, Contigs), QueryError> {
    let found = table(catalog, name)?;
    if found.kind == TableKind::Sequences {
        return Ok((found.id, found.contigs.clone()));
    }
    let message = format!("`{}` is a table of {}, not a reference", found.name, found.kind.name());
    Err(QueryError::at(name.at.0, message).with_hint("SHOW REFERENCES lists them"))
}

fn create_view(catalog: &mut Catalog, create: &Create, text: &str) -> Result<(), QueryError> {
    let (dataset, name) = qualified(&create.name)?;
    if create.or_replace {
        catalog.views.retain(|view| (&view.dataset, &view.name) != (&dataset, &name));
    }
    if is_free(catalog, create, &dataset, &name)? {
        catalog.views.push(ViewEntry { dataset, name, text: text.to_owned() });
    }
    Ok(())
}

fn create_dataset(catalog: &mut Catalog, create: &Create) -> Result<(), QueryError> {
    let [name] = create
        .name
        .folded()
        .try_into()
        .map_err(|_| QueryError::at(create.name.at.0, "a dataset has a plain name"))?;
    if catalog.datasets.contains(&name) {
        if create.if_not_exists {
            return Ok(());
        }
        return Err(exists(create, &name));
    }
    catalog.datasets.push(name);
    Ok(())
}
