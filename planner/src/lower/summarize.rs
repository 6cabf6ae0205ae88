//! SUMMARIZE: one pass computes a list for each statistic, with an element for each column.

use arrow::datatypes::DataType;
use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;

use super::{
    Lower,
    syntax::{all_of, array, binary, cast, derived, null, number},
};
use crate::{bind::scope_column::ScopeColumn, type_name};

const STATISTICS: [&str; 12] = [
    "column_name",
    "column_type",
    "min",
    "max",
    "approx_unique",
    "avg",
    "std",
    "q25",
    "q50",
    "q75",
    "count",
    "null_percentage",
];

impl Lower<'_> {
    /// Returns the summary of all `columns` of a table.
    pub(super) fn summary(&self, table: sql::Select, columns: &[ScopeColumn], span: Span) -> sql::Select {
        let mut lists = STATISTICS.map(|_| Vec::new());
        for column in columns {
            lists.iter_mut().zip(self.statistics(column, span)).for_each(|(list, value)| list.push(value));
        }
        let lists = lists.into_iter().zip(STATISTICS).map(|(list, name)| self.item(array(list), name, span));
        let rows = STATISTICS.map(|name| {
            self.item(self.call("unnest", vec![self.column_named(name, span)], span), name, span)
        });
        let lists = sql::Select { projection: lists.collect(), ..table };
        sql::Select { projection: rows.into(), ..all_of(derived(lists, None)) }
    }

    fn statistics(&self, column: &ScopeColumn, span: Span) -> [sql::Expr; 12] {
        let own = match &column.data_type {
            DataType::Dictionary(_, values) => values,
            plain => plain,
        };
        let value = self.scope_column(column, span);
        let call = |name, argument: &sql::Expr| self.call(name, vec![argument.clone()], span);
        let text = |expr| cast(expr, sql::DataType::Text);
        let double = |expr| cast(expr, sql::DataType::Double(sql::ExactNumberInfo::None));
        let integer = |expr| cast(expr, sql::DataType::BigInt(None));

        let is_ordered =
            own.is_numeric() || own.is_temporal() || own.is_string() || *own == DataType::Boolean;
        let ordered = |expr| if is_ordered { expr } else { null() };
        let numeric = |expr| double(if own.is_numeric() { expr } else { null() });
        let real = double(value.clone());
        let quantile = |at| numeric(self.call("approx_quantile", vec![real.clone(), number(at)], span));
        let plain = if own.is_string() { text(value.clone()) } else { value.clone() };
        let hashed = if own.is_integer() { integer(value.clone()) } else { text(value.clone()) };
        let hashed = if *own == DataType::UInt64 { value.clone() } else { hashed };
        let rows = call("count", &number("1"));
        let nulls = binary(rows.clone(), sql::BinaryOperator::Minus, call("count", &value));
        let percent = binary(double(nulls), sql::BinaryOperator::Multiply, number("100"));
        let share = binary(
            percent,
            sql::BinaryOperator::Divide,
            self.call("nullif", vec![rows.clone(), number("0")], span),
        );
        [
            self.string(&column.name, span),
            self.string(&type_name(own), span),
            text(ordered(call("min", &plain))),
            text(ordered(call("max", &plain))),
            integer(ordered(call("approx_distinct", &hashed))),
            numeric(call("avg", &real)),
            numeric(call("stddev", &real)),
            quantile("0.25"),
            quantile("0.5"),
            quantile("0.75"),
            rows,
            self.call("round", vec![share, number("2")], span),
        ]
    }
}
