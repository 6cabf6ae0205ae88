//! Reads one page of a table: the selection becomes the projection of a query.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use arrow::{
    array::{Array, AsArray as _, make_array},
    datatypes::{DataType, Float32Type, Float64Type},
};
use async_graphql::{Error, ErrorExtensions as _, Result, SelectionField, Value, dynamic::ResolverContext};
use futures::TryStreamExt as _;
use genomdb_engine::{Context, Node, QueryError, Session, Statement, StatementResult, output::ResultFormat};
use genomdb_grammar::{
    At, Span,
    ast::{
        Argument, ArgumentValue, CastStyle, DataType as SqlType, DataTypeKind, Expr, ExprKind, FunctionCall,
        Ident, Moment, Name, OrderBy, OrderItem, Query, SelectItem,
    },
};
use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64;

use super::{
    filter,
    table::{Column, Kind, Table},
};

/// The costs of a request, each with its limit: a response is held in memory.
const QUERIES: (&str, usize) = ("queries", 20);
const VALUES: (&str, usize) = ("values (`limit` times fields)", 200_000);
const BYTES: (&str, usize) = ("bytes", 32 << 20);

/// The selected values of a row, by their expressions in GQL.
pub(super) type Row = HashMap<String, Value>;

#[derive(Default)]
pub(super) struct Page {
    pub(super) rows: Vec<Row>,
    pub(super) next: Option<String>,
    pub(super) count: Option<Value>,
}

/// The state of one request.
pub(super) struct Run {
    node: Arc<Node>,
    session: Session,
    version: u64,
    costs: Mutex<HashMap<&'static str, usize>>,
    warnings: Mutex<BTreeSet<String>>,
    /// Its queries run one at a time, as one of the user's concurrent queries.
    turn: tokio::sync::Mutex<()>,
}

pub(super) async fn read(table: &Table, context: &ResolverContext<'_>) -> Result<Page> {
    let run = context.data::<Arc<Run>>()?;
    let argument = |name| context.args.get(name).filter(|value| !value.is_null());
    let selected =
        |name: &str| Vec::from_iter(context.field().selection_set().filter(|field| field.name() == name));
    let limit = usize::try_from(context.args.try_get("limit")?.i64()?).ok().filter(|limit| *limit > 0);
    let limit = limit.ok_or("`limit` must be at least 1")?;
    let mut conditions = Vec::from_iter(argument("region").as_ref().map(filter::regions).transpose()?);
    conditions.extend(
        argument("where").map(|value| filter::condition(&table.columns, value.as_value())).transpose()?,
    );
    let condition = (!conditions.is_empty()).then(|| Expr::all(conditions));

    let mut columns = Vec::new();
    let fields: usize =
        selected("rows").into_iter().map(|rows| project(&table.columns, rows, &mut columns)).sum();
    let copies = fields - columns.len() + 1;
    // Only a table has an order of its own that is the same for every page.
    let keys =
        (1..=columns.len()).map(|index| OrderItem { expr: Expr::number(index), options: Default::default() });
    let order_by = (table.is_view && !columns.is_empty()).then(|| OrderBy::Items(keys.collect()));
    columns.extend(columns.is_empty().then(|| SelectItem::Expr(Expr::number(1), None)));
    let digest = xxh3_64(
        Query::select(columns.clone(), table.name.to_table(), condition.clone()).to_string().as_bytes(),
    );
    let (version, offset) = argument("after")
        .map_or(Ok((table.revision.unwrap_or(run.version), 0)), |after| cursor(after.string()?, digest))?;
    let from = match table.revision {
        None => table.name.clone().as_of(&Moment::Version(version)).to_table(),
        Some(revision) if version == revision => table.name.to_table(),
        Some(_) => {
            return Err("the view may have changed since its previous page; start again".into());
        }
    };

    let mut page = Page::default();
    if fields > 0 || !selected("next").is_empty() {
        run.spend(VALUES, limit.saturating_mul(fields.max(1)))?;
        let mut query = Query { order_by, ..Query::select(columns, from.clone(), condition.clone()) };
        (query.limit.limit, query.limit.offset) = (Some(Expr::number(limit + 1)), Some(Expr::number(offset)));
        page.rows = run.rows(query, copies).await?;
        page.next = (page.rows.len() > limit)
            .then(|| format!("{version}.{}.{digest}", offset.saturating_add(limit as u64)));
        page.rows.truncate(limit);
        if page.rows.iter().flat_map(Row::values).any(has_large_integer) {
            run.warn(format!("`{}` has integers beyond 2^53, which JavaScript rounds", table.field));
        }
    }
    if page.next.is_some() && selected("next").is_empty() {
        run.warn(format!("`{}` has more than these {limit} rows; select `next`", table.field));
    }
    if !selected("count").is_empty() {
        let arguments = vec![Argument { name: None, value: ArgumentValue::Star, at: At::default() }];
        let count = FunctionCall { arguments, ..FunctionCall::new(Name::exact(["count"]), []) };
        let count = SelectItem::Expr(ExprKind::Function(Box::new(count)).into(), None);
        let rows = run.rows(Query::select(vec![count], from, condition), 1).await?;
        page.count = rows.into_iter().flat_map(Row::into_values).next();
    }
    Ok(page)
}

/// Adds the items of a select list, each once; returns the number of selected fields.
fn project(columns: &[Column], parent: SelectionField<'_>, items: &mut Vec<SelectItem>) -> usize {
    let add = |field: SelectionField<'_>| {
        let Some(Column { expr, kind, .. }) = columns.iter().find(|column| column.field == field.name())
        else {
            return 1;
        };
        let value = match kind {
            Kind::Struct(inner) => return project(inner, field, items),
            Kind::Decimal => as_string(expr.clone()),
            _ => expr.clone(),
        };
        let item = SelectItem::Expr(value, Some(Ident::quoted(expr.to_string(), Span::default())));
        items.extend((!items.contains(&item)).then_some(item));
        1
    };
    parent.selection_set().map(add).sum()
}

fn as_string(value: Expr) -> Expr {
    let kind = DataTypeKind::Named { name: "VARCHAR".to_owned(), arguments: Vec::new(), time_zone: None };
    let data_type = SqlType { kind, at: At::default() };
    ExprKind::Cast { operand: Box::new(value), data_type, style: CastStyle::DoubleColon, format: None }.into()
}

/// Returns the catalog version and the offset of a page.
fn cursor(text: &str, digest: u64) -> Result<(u64, u64)> {
    match text.split('.').map(str::parse).collect::<Result<Vec<u64>, _>>().as_deref() {
        Ok(&[version, offset, own]) if own == digest => Ok((version, offset)),
        _ => Err("`after` is not the `next` of a page with the same region, filter and fields".into()),
    }
}

fn has_large_integer(value: &Value) -> bool {
    match value {
        Value::Number(number) => number.as_i128().is_some_and(|number| number.abs() > 1 << 53),
        Value::List(items) => items.iter().any(has_large_integer),
        Value::Object(entries) => entries.values().any(has_large_integer),
        _ => false,
    }
}

fn has_infinity(array: &dyn Array) -> bool {
    match array.data_type() {
        DataType::Float32 => array.as_primitive::<Float32Type>().iter().flatten().any(f32::is_infinite),
        DataType::Float64 => array.as_primitive::<Float64Type>().iter().flatten().any(f64::is_infinite),
        _ => array.to_data().child_data().iter().any(|child| has_infinity(&make_array(child.clone()))),
    }
}

impl Run {
    pub(super) fn new(node: Arc<Node>, session: Session, version: u64) -> Self {
        let (costs, warnings, turn) = Default::default();
        Self { node, session, version, costs, warnings, turn }
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        self.warnings.lock().iter().cloned().collect()
    }

    fn warn(&self, message: String) {
        self.warnings.lock().insert(message);
    }

    fn spend(&self, (name, limit): (&'static str, usize), amount: usize) -> Result<()> {
        let mut costs = self.costs.lock();
        let spent = costs.entry(name).or_default();
        *spent = spent.saturating_add(amount);
        if *spent > limit {
            return Err(coded(format!("a request may cost at most {limit} {name}; ask for less"), "limit"));
        }
        Ok(())
    }

    /// Runs a query; by aliases, the response has a value up to `copies` times.
    async fn rows(&self, query: Query, copies: usize) -> Result<Vec<Row>> {
        self.spend(QUERIES, 1)?;
        let _turn = self.turn.lock().await;
        let statement = Statement::from(query);
        let registration =
            self.node.queries().begin_for(Arc::clone(statement.script()), &self.session.identity());
        let (query, mut rows) = (Arc::clone(registration.query()), Vec::new());
        let response = Context::new(&self.node, &self.session, &statement, registration).run().await;
        let StatementResult::Rows(mut batches) = response.map_err(failed)? else { return Ok(rows) };
        while let Some(batch) = batches.try_next().await.map_err(|error| failed(statement.error(error)))? {
            if batch.columns().iter().any(|column| has_infinity(column)) {
                self.warn("infinite numbers are null, since JSON has none".to_owned());
            }
            let mut json = Vec::new();
            let mut writer = ResultFormat::Ndjson.writer(batch.schema(), &mut json)?;
            writer.write(&batch)?;
            writer.finish()?;
            self.spend(BYTES, json.len().saturating_mul(copies))?;
            for row in serde_json::Deserializer::from_slice(&json).into_iter() {
                rows.push(row?);
            }
        }
        self.warnings.lock().extend(query.warnings().into_iter().map(|warning| warning.message));
        Ok(rows)
    }
}

fn failed(error: QueryError) -> Error {
    let hint = error.hint().map(|hint| format!("; {hint}")).unwrap_or_default();
    coded(format!("{error}{hint}"), error.class().code())
}

fn coded(message: String, code: &str) -> Error {
    Error::new(message).extend_with(|_, extensions| extensions.set("code", code))
}
