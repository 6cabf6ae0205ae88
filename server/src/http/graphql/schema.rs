//! The GraphQL schema of some tables.

use std::sync::Arc;

use async_graphql::{
    Response, Value,
    async_trait::async_trait,
    dynamic::{
        Field, FieldFuture, FieldValue, InputValue, Object, Scalar, Schema, SchemaBuilder, SchemaError,
        TypeRef,
    },
    extensions::{Extension, ExtensionContext, ExtensionFactory, NextExecute},
};

use super::{
    document::DEPTH_MAX,
    filter,
    page::{self, Page, Row},
    table::{Column, JSON, Kind, LONG, Table},
};

/// As the data of a request, ends it after its validation, which the library does not offer on its own.
pub(super) struct ValidateOnly;

impl ExtensionFactory for ValidateOnly {
    fn create(&self) -> Arc<dyn Extension> {
        Arc::new(Self)
    }
}

#[async_trait]
impl Extension for ValidateOnly {
    async fn execute(
        &self,
        context: &ExtensionContext<'_>,
        name: Option<&str>,
        next: NextExecute<'_>,
    ) -> Response {
        if context.data_opt::<Self>().is_some() { Response::default() } else { next.run(context, name).await }
    }
}

pub(super) fn build(tables: Vec<Table>) -> Result<Schema, SchemaError> {
    let long = Scalar::new(LONG).description("An integer of 64 bits; as input, also its digits in a string.");
    let mut schema = Schema::build("Query", None, None)
        .limit_depth(DEPTH_MAX)
        .limit_directives(4)
        .extension(ValidateOnly)
        .register(long.validator(|value| {
            matches!(filter::with_integers(value), Value::Number(number) if !number.is_f64())
                || *value == Value::Null
        }))
        .register(Scalar::new(JSON));
    schema = filter::common_types().into_iter().fold(schema, SchemaBuilder::register);
    let names = Value::from_iter(tables.iter().map(|table| table.field.clone()));
    let names = Field::new("_tables", TypeRef::named_nn_list_nn("String"), move |_| {
        FieldFuture::from_value(Some(names.clone()))
    });
    let mut root = Object::new("Query").field(names.description("The fields of all tables and views."));
    for table in tables {
        schema = with_rows(schema, &table.field, &table.columns).register(page_type(&table.field));
        root = root.field(table_field(Arc::new(table)));
    }
    schema.register(root).finish()
}

fn table_field(table: Arc<Table>) -> Field {
    let own = Arc::clone(&table);
    let field =
        Field::new(&table.field, TypeRef::named_nn(format!("{}_page", table.field)), move |context| {
            let table = Arc::clone(&own);
            FieldFuture::new(
                async move { Ok(Some(FieldValue::owned_any(page::read(&table, &context).await?))) },
            )
        });
    let field = field
        .description(table.name.written())
        .argument(InputValue::new("where", TypeRef::named(format!("{}_filter", table.field))))
        .argument(InputValue::new("limit", TypeRef::named_nn("Int")).default_value(100))
        .argument(
            InputValue::new("after", TypeRef::named("String"))
                .description("The `next` of the previous page."),
        );
    let has = |name| table.columns.iter().any(|column| column.field == name);
    let region = InputValue::new("region", TypeRef::named_nn_list("String"))
        .description("Such as `chr1:1,000-2,000`, 1-based and closed.");
    if ["chrom", "start", "end"].into_iter().all(has) { field.argument(region) } else { field }
}

fn page_type(stem: &str) -> Object {
    let field = |name: &str, kind, of: fn(&Page) -> Option<FieldValue<'_>>| {
        Field::new(name, kind, move |context| {
            FieldFuture::Value(context.parent_value.downcast_ref().and_then(of))
        })
    };
    let rows = field("rows", TypeRef::named_nn_list_nn(format!("{stem}_row")), |page| {
        Some(FieldValue::list(page.rows.iter().map(|row| FieldValue::borrowed_any(row))))
    });
    let next = field("next", TypeRef::named("String"), |page| page.next.clone().map(FieldValue::value));
    let count = field("count", TypeRef::named_nn(LONG), |page| page.count.clone().map(FieldValue::value));
    Object::new(format!("{stem}_page"))
        .field(rows)
        .field(next.description("The `after` of the next page; null on the last."))
        .field(count.description("The number of rows on all pages."))
}

/// Adds the type of rows and that of their filter. No field has `__` in its name, so the names of types are distinct.
fn with_rows(mut schema: SchemaBuilder, stem: &str, columns: &[Column]) -> SchemaBuilder {
    let mut object = Object::new(format!("{stem}_row"));
    for Column { field, expr, kind } in columns {
        let gql = expr.to_string();
        let (key, is_struct) = (gql.clone(), matches!(kind, Kind::Struct(_)));
        let kind = match kind {
            Kind::Scalar(scalar) => TypeRef::named(*scalar),
            Kind::Decimal => TypeRef::named("String"),
            Kind::List(scalar) => TypeRef::named_list(*scalar),
            Kind::Strings | Kind::Json => TypeRef::named(JSON),
            Kind::Struct(inner) => {
                schema = with_rows(schema, &format!("{stem}__{field}"), inner);
                TypeRef::named_nn(format!("{stem}__{field}_row"))
            }
        };
        let field = Field::new(field, kind, move |context| {
            FieldFuture::Value(context.parent_value.downcast_ref::<Row>().and_then(|row| match is_struct {
                true => Some(FieldValue::borrowed_any(row)),
                false => row.get(&key).filter(|value| **value != Value::Null).cloned().map(FieldValue::value),
            }))
        });
        object = object.field(field.description(gql));
    }
    schema.register(object).register(filter::type_of(stem, columns))
}
