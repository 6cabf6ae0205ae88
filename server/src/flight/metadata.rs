//! Catalog calls: datasets, tables and types as rows, with the columns that Flight SQL prescribes.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Int32Array, RecordBatch, StringArray},
    datatypes::{DataType, Field, Schema, SchemaRef},
    util::display::array_value_to_string,
};
use arrow_flight::{
    FlightDescriptor, FlightEndpoint, FlightInfo, Ticket,
    error::FlightError,
    sql::{
        Command, CommandGetPrimaryKeys, CommandGetTables, ProstMessageExt as _, TicketStatementQuery,
        metadata::GetTablesBuilder,
    },
};
use futures::TryStreamExt as _;
use genomdb_engine::{Node, SYSTEM_DATASET, Session, Statement};
use genomdb_grammar::ast::{Name, Query, TableFactor, TableKind};
use genomdb_layout::catalog::primary_key as primary_key_of;
use genomdb_planner::DEFAULT_DATASET;
use prost::Message as _;
use tonic::Status;

use super::{CATALOG, Caller, Flight, handle::Handle, sql_info, statement, status, type_info, wire_schema};

const TABLE: &str = "TABLE";
const VIEW: &str = "VIEW";
const SYSTEM_TABLE: &str = "SYSTEM TABLE";

/// Returns the rows of a catalog call.
pub(super) async fn run(flight: &Flight, caller: &Caller, command: Command) -> Result<RecordBatch, Status> {
    let (node, session, caller) = (Arc::clone(&flight.node), flight.session_to_list(caller), caller.clone());
    flight.run(async move { rows(&node, &session, command, &caller).await }).await
}

async fn rows(
    node: &Node,
    session: &Session,
    command: Command,
    caller: &Caller,
) -> Result<RecordBatch, Status> {
    match command {
        Command::CommandGetCatalogs(command) => {
            let mut builder = command.into_builder();
            builder.append(CATALOG);
            builder.build().map_err(failed)
        }
        Command::CommandGetDbSchemas(command) => {
            let mut builder = command.into_builder();
            for [dataset] in
                listed(node, session, "SELECT schema_name FROM information_schema.schemata").await?
            {
                builder.append(CATALOG, dataset);
            }
            builder.build().map_err(failed)
        }
        Command::CommandGetTables(command) => tables(node, session, command, caller).await,
        Command::CommandGetTableTypes(_) => {
            let types: ArrayRef = Arc::new(StringArray::from(vec![SYSTEM_TABLE, TABLE, VIEW]));
            let schema = Schema::new(vec![Field::new("table_type", DataType::Utf8, false)]);
            RecordBatch::try_new(Arc::new(schema), vec![types]).map_err(|error| failed(error.into()))
        }
        Command::CommandGetSqlInfo(command) => {
            let infos = sql_info::all(caller.wants_transactions).map_err(failed)?;
            command.into_builder(&infos).build().map_err(failed)
        }
        Command::CommandGetXdbcTypeInfo(command) => {
            let types = type_info::all().map_err(failed)?;
            command.into_builder(&types).build().map_err(failed)
        }
        Command::CommandGetPrimaryKeys(command) => primary_key(node, session, command).await,
        Command::CommandGetExportedKeys(_)
        | Command::CommandGetImportedKeys(_)
        | Command::CommandGetCrossReference(_) => Ok(RecordBatch::new_empty(foreign_keys())),
        other => Err(Status::unimplemented(format!("`{}` is not supported", other.type_url()))),
    }
}

/// Returns every table and view, with a ticket for its rows.
pub(super) async fn flights(node: &Node, session: &Session) -> Result<Vec<FlightInfo>, Status> {
    let mut flights = Vec::new();
    for [dataset, name, _] in named(node, session).await?.iter().filter(|[.., kind]| kind != SYSTEM_TABLE) {
        let Some(schema) = columns(node, session, dataset, name).await else { continue };
        let mut handle = Handle::of(select(Some(dataset), name).to_string());
        statement::reserve(&mut handle);
        let ticket = TicketStatementQuery { statement_handle: handle.to_bytes()? }.as_any().encode_to_vec();
        let path = vec![dataset.to_owned(), name.to_owned()];
        flights.push(FlightInfo {
            schema: wire_schema::to_bytes(&schema)?,
            flight_descriptor: Some(FlightDescriptor::new_path(path)),
            endpoint: vec![FlightEndpoint::new().with_ticket(Ticket::new(ticket))],
            ..FlightInfo::new()
        });
    }
    Ok(flights)
}

/// Returns the query of all rows of a table.
pub(super) fn select(dataset: Option<&str>, table: &str) -> Query {
    let table = TableKind::Table(Name::exact(dataset.into_iter().chain([table])), false);
    Query::select_all(TableFactor::of(table, Default::default()), None)
}

/// Returns the rows of a query of `information_schema`, which lists all that a session can query.
async fn listed<const N: usize>(
    node: &Node,
    session: &Session,
    text: &str,
) -> Result<Vec<[String; N]>, Status> {
    let statement = Statement::parse(text).map_err(status::of)?;
    let registration = node.queries().begin_for(Arc::clone(statement.script()), &session.identity());
    let prepared = node.prepare(session, &statement).await.map_err(status::of)?;
    let rows = prepared.run_as(node, session, None, registration).await.map_err(status::of)?;
    let batches: Vec<_> = rows.try_collect().await.map_err(|error| status::of(statement.error(error)))?;
    let row = |batch: &RecordBatch, row| {
        std::array::from_fn(|column| array_value_to_string(batch.column(column), row).unwrap_or_default())
    };
    Ok(batches.iter().flat_map(|batch| (0..batch.num_rows()).map(move |own| row(batch, own))).collect())
}

/// Returns the dataset, name and type of all tables and views.
async fn named(node: &Node, session: &Session) -> Result<Vec<[String; 3]>, Status> {
    let text = "SELECT table_schema, table_name, table_type FROM information_schema.tables";
    let mut all = listed(node, session, text).await?;
    for [dataset, _, kind] in &mut all {
        let is_system = [SYSTEM_DATASET, "information_schema"].contains(&dataset.as_str());
        let own = if kind == VIEW { VIEW } else { TABLE };
        (if is_system { SYSTEM_TABLE } else { own }).clone_into(kind);
    }
    Ok(all)
}

async fn tables(
    node: &Node,
    session: &Session,
    command: CommandGetTables,
    caller: &Caller,
) -> Result<RecordBatch, Status> {
    let none = Schema::empty();
    // The tables are filtered first, as the columns of each cost a plan.
    let mut builder = CommandGetTables { include_schema: false, ..command.clone() }.into_builder();
    for [dataset, name, table_type] in named(node, session).await? {
        builder.append(CATALOG, dataset, name, table_type, &none).map_err(failed)?;
    }
    let found = builder.build().map_err(failed)?;
    if !command.include_schema {
        return Ok(found);
    }
    let mut builder = GetTablesBuilder::new(None::<&str>, None::<&str>, None::<&str>, None::<&str>, true);
    let [_, datasets, names, types] = found.columns() else {
        return Err(Status::internal("the table listing does not match the Flight SQL schema"));
    };
    let (datasets, names) = (datasets.as_string::<i32>(), names.as_string::<i32>());
    for ((dataset, name), table_type) in datasets.iter().zip(names).zip(types.as_string::<i32>()) {
        let (Some(dataset), Some(name), Some(table_type)) = (dataset, name, table_type) else { continue };
        // A view of a table that is gone has no columns.
        let schema = columns(node, session, dataset, name).await.map(|own| caller.types.schema(&own));
        let schema = schema.as_deref().unwrap_or(&none);
        builder.append(CATALOG, dataset, name, table_type, schema).map_err(failed)?;
    }
    builder.build().map_err(failed)
}

/// Returns the columns of a table or view; `None` if it cannot be planned.
async fn columns(node: &Node, session: &Session, dataset: &str, name: &str) -> Option<SchemaRef> {
    let statement = Statement::from(select(Some(dataset), name));
    let prepared = node.prepare(session, &statement).await.ok()?;
    Some(wire_schema::of(prepared.schema()))
}

async fn primary_key(
    node: &Node,
    session: &Session,
    command: CommandGetPrimaryKeys,
) -> Result<RecordBatch, Status> {
    let catalog = node.catalog_in(session).await.map_err(status::of)?;
    let dataset = command.db_schema.as_deref().filter(|own| !own.is_empty()).unwrap_or(DEFAULT_DATASET);
    let names = catalog.table(dataset, &command.table).into_iter().flat_map(|table| {
        primary_key_of(&table.schema).into_iter().flatten().map(|index| table.schema.field(index).name())
    });
    let names = StringArray::from_iter_values(Vec::from_iter(names));
    let count = names.len();
    let same = |value: &str| Arc::new(StringArray::from(vec![value; count])) as ArrayRef;
    let (key, numbers) =
        (format!("{}_pkey", command.table), Int32Array::from_iter_values(1..count as i32 + 1));
    let columns = vec![
        same(CATALOG),
        same(dataset),
        same(&command.table),
        Arc::new(names),
        same(&key),
        Arc::new(numbers),
    ];
    RecordBatch::try_new(primary_keys(), columns).map_err(|error| failed(error.into()))
}

fn primary_keys() -> SchemaRef {
    let text = |name: &str, nullable| Field::new(name, DataType::Utf8, nullable);
    Arc::new(Schema::new(vec![
        text("catalog_name", true),
        text("db_schema_name", true),
        text("table_name", false),
        text("column_name", false),
        text("key_name", true),
        Field::new("key_sequence", DataType::Int32, false),
    ]))
}

fn foreign_keys() -> SchemaRef {
    let text = |name: &str, nullable| Field::new(name, DataType::Utf8, nullable);
    Arc::new(Schema::new(vec![
        text("pk_catalog_name", true),
        text("pk_db_schema_name", true),
        text("pk_table_name", false),
        text("pk_column_name", false),
        text("fk_catalog_name", true),
        text("fk_db_schema_name", true),
        text("fk_table_name", false),
        text("fk_column_name", false),
        Field::new("key_sequence", DataType::Int32, false),
        text("fk_key_name", true),
        text("pk_key_name", true),
        Field::new("update_rule", DataType::UInt8, false),
        Field::new("delete_rule", DataType::UInt8, false),
    ]))
}

fn failed(error: FlightError) -> Status {
    Status::internal(error.to_string())
}
