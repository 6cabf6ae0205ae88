//! Catalog calls: datasets, tables and types as rows, with the columns that Flight SQL prescribes.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, StringArray},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use arrow_flight::{
    FlightDescriptor, FlightEndpoint, FlightInfo, Ticket,
    error::FlightError,
    sql::{
        Command, CommandGetTables, ProstMessageExt as _, TicketStatementQuery, metadata::GetTablesBuilder,
    },
};
use genomdb_engine::{Node, Session, Statement};
use genomdb_grammar::ast::{Name, Query, TableFactor, TableKind};
use genomdb_layout::catalog::Catalog;
use prost::Message as _;
use tonic::Status;

use super::{CATALOG, Caller, Flight, handle::Handle, sql_info, statement, status, type_info, wire_schema};

const TABLE: &str = "TABLE";
const VIEW: &str = "VIEW";

/// Returns the rows of a catalog call.
pub(super) async fn run(flight: &Flight, caller: &Caller, command: Command) -> Result<RecordBatch, Status> {
    let (node, session, wants_transactions) =
        (Arc::clone(&flight.node), flight.session_to_list(caller), caller.wants_transactions);
    flight.run(async move { rows(&node, &session, command, wants_transactions).await }).await
}

async fn rows(
    node: &Node,
    session: &Session,
    command: Command,
    wants_transactions: bool,
) -> Result<RecordBatch, Status> {
    match command {
        Command::CommandGetCatalogs(command) => {
            let mut builder = command.into_builder();
            builder.append(CATALOG);
            builder.build().map_err(failed)
        }
        Command::CommandGetDbSchemas(command) => {
            let mut builder = command.into_builder();
            for dataset in &node.catalog_in(session).await.map_err(status::of)?.datasets {
                builder.append(CATALOG, dataset);
            }
            builder.build().map_err(failed)
        }
        Command::CommandGetTables(command) => tables(node, session, command).await,
        Command::CommandGetTableTypes(_) => {
            let types: ArrayRef = Arc::new(StringArray::from(vec![TABLE, VIEW]));
            let schema = Schema::new(vec![Field::new("table_type", DataType::Utf8, false)]);
            RecordBatch::try_new(Arc::new(schema), vec![types]).map_err(|error| failed(error.into()))
        }
        Command::CommandGetSqlInfo(command) => {
            let infos = sql_info::all(wants_transactions).map_err(failed)?;
            command.into_builder(&infos).build().map_err(failed)
        }
        Command::CommandGetXdbcTypeInfo(command) => {
            let types = type_info::all().map_err(failed)?;
            command.into_builder(&types).build().map_err(failed)
        }
        Command::CommandGetPrimaryKeys(_) => Ok(RecordBatch::new_empty(primary_keys())),
        Command::CommandGetExportedKeys(_)
        | Command::CommandGetImportedKeys(_)
        | Command::CommandGetCrossReference(_) => Ok(RecordBatch::new_empty(foreign_keys())),
        other => Err(Status::unimplemented(format!("`{}` is not supported", other.type_url()))),
    }
}

/// Returns every table and view, with a ticket for its rows.
pub(super) async fn flights(node: &Node, session: &Session) -> Result<Vec<FlightInfo>, Status> {
    let catalog = node.catalog_in(session).await.map_err(status::of)?;
    let mut flights = Vec::new();
    for (dataset, name, _) in named(&catalog) {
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

/// Returns the dataset, name and type of all tables and views.
fn named(catalog: &Catalog) -> impl Iterator<Item = (&str, &str, &'static str)> {
    let tables = catalog.tables.iter().map(|table| (table.dataset.as_str(), table.name.as_str(), TABLE));
    tables.chain(catalog.named_queries().map(|view| (view.dataset.as_str(), view.name.as_str(), VIEW)))
}

async fn tables(node: &Node, session: &Session, command: CommandGetTables) -> Result<RecordBatch, Status> {
    let catalog = node.catalog_in(session).await.map_err(status::of)?;
    let none = Schema::empty();
    // The tables are filtered first, as the columns of each cost a plan.
    let mut builder = CommandGetTables { include_schema: false, ..command.clone() }.into_builder();
    for (dataset, name, table_type) in named(&catalog) {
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
        let schema = columns(node, session, dataset, name).await;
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
