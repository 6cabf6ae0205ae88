//! `join_multiallelic(t)`: one record for the records of a file at one position.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, metadata::FieldMetadata, plan_err},
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, cast},
};
use genomdb_genome::schema::alignment::dictionary;

use super::{
    Arguments, ParameterType, TableFunctionDef,
    coordinates::{ROW_NUMBER, column, coordinate_columns, interval, needed, numbered, optional},
    list::{parameter, table},
    variants::named,
};
use crate::{
    alleles::describe::described,
    bind::{field_rules::rules_of, union::conformed},
    interval_node::{
        IntervalNode,
        analysis::{FieldDefinitions, JoinOptions},
        operator_spec::OperatorSpec,
    },
};

const NAME: &str = "join_multiallelic";

pub(super) const FUNCTION: TableFunctionDef = TableFunctionDef {
    name: NAME,
    parameters: &[table("table"), parameter("mixed", ParameterType::Truth, "true")],
    purpose: "Joins the records of a file that have the same position into one, as `bcftools norm -m +any` does; with \
              `mixed => false`, only alleles of one type, as `bcftools norm -m +` does.",
    columns: "all of the table",
    example: "join_multiallelic(calls)",
    reads_genotypes: true,
    plan,
};

fn plan(arguments: &mut Arguments) -> Result<LogicalPlan> {
    let rows = arguments.table("table")?;
    if column(&rows, "format").is_some() {
        return plan_err!("`{NAME}` needs records, not calls: write calls({NAME}(…))");
    }
    if !needed(&rows, NAME, "alt")?.try_as_col().is_some_and(|alt| is_list(&rows, &alt.name)) {
        return plan_err!("`{NAME}` needs a table whose column `alt` is a list");
    }
    let definitions = ["info", "genotypes"].map(|name| {
        FieldDefinitions(column(&rows, name).and_then(|own| arguments.metadata(&own, &rows)?.definitions))
    });
    let columns = rows.schema().iter().map(|(table, field)| {
        let values = Expr::from((table, field));
        let metadata = arguments.metadata(&values, &rows);
        let rules = rules_of((field.name(), field.data_type()), metadata.as_ref(), arguments.binder()?)?;
        let widened =
            rules.map(|rules| rules.widened(field.data_type())).filter(|own| own != field.data_type());
        let Some(widened) = widened else { return Ok(values) };
        Ok(conformed(values, widened).alias_with_metadata(field.name(), Some(FieldMetadata::from(&**field))))
    });
    let columns = columns.collect::<Result<Vec<_>>>()?;
    let alternatives = cast(needed(&rows, NAME, "alt")?, DataType::new_list(DataType::Utf8, true));
    let own = [
        named(ROW_NUMBER),
        cast(needed(&rows, NAME, "ref")?, DataType::Utf8).alias("__ref"),
        described(alternatives, column(&rows, "info"), rows.schema()).alias("__alt"),
        optional(&rows, "source", dictionary()).alias("__file"),
    ];
    let input = coordinate_columns(&rows, interval(&rows, NAME)?)?.into_iter().chain(own).chain(columns);
    let input = LogicalPlanBuilder::from(numbered(rows)?).project(input)?.build()?;
    IntervalNode::plan(
        OperatorSpec::join(JoinOptions { is_mixed: arguments.is("mixed"), definitions }),
        vec![input],
    )
}

fn is_list(rows: &LogicalPlan, name: &str) -> bool {
    rows.schema().field_with_unqualified_name(name).is_ok_and(|field| field.data_type().is_list())
}
