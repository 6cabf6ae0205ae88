//! Calls of table functions, whose arguments may be tables: `merge(peaks)`, `merge('peaks.bed')`, `merge(SELECT …)`.
//!
//! A table becomes the subquery `SELECT * FROM table`, so that everything that walks over a statement finds it.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::ast::{Argument, ArgumentValue, Expr, Name, TableFactor, TableKind};

use super::{Lower, LowerError, Result, query::plain_query, select::all_of};
use crate::{
    FileCall, WarningCode,
    table_functions::{ParameterDef, ParameterType, TableFunctionDef},
};

impl Lower<'_> {
    /// Returns the table function of that name.
    pub(super) fn table_function(&self, name: &Name) -> Option<&'static TableFunctionDef> {
        match name.parts.as_slice() {
            [only] => TableFunctionDef::find(&only.value),
            _ => None,
        }
    }

    /// A call of a table function. Its name is that of its columns if the query gives no other.
    pub(super) fn call_of_tables(
        &self,
        function: &'static TableFunctionDef,
        (name, arguments): (&Name, &[Argument]),
        lateral: bool,
        alias: Option<sql::TableAlias>,
    ) -> Result<sql::TableFactor> {
        for code in [WarningCode::ContigAlias, WarningCode::ContigLengths] {
            self.watch(code, name.at.0);
        }
        let args = arguments.iter().enumerate().map(|(position, argument)| {
            let parameter = match &argument.name {
                Some((name, _)) => function.parameters.iter().find(|parameter| name.is(parameter.name)),
                None => function.parameters.get(position),
            };
            if self.scope.is_none() && parameter.is_some_and(|parameter| parameter.name == "reference") {
                self.note_reference(Some(argument));
            }
            match (&argument.value, parameter) {
                (ArgumentValue::Expr(table), Some(parameter))
                    if matches!(parameter.kind, ParameterType::Table | ParameterType::Rows) =>
                {
                    let arg = sql::FunctionArgExpr::Expr(self.table_argument(table, parameter)?);
                    Ok(match &argument.name {
                        Some((name, _)) => sql::FunctionArg::Named {
                            name: self.ident(name),
                            arg,
                            operator: sql::FunctionArgOperator::RightArrow,
                        },
                        None => sql::FunctionArg::Unnamed(arg),
                    })
                }
                (ArgumentValue::Expr(interval), Some(parameter))
                    if parameter.kind == ParameterType::Interval =>
                {
                    let Some(table) = self.interval_of(interval) else {
                        let what = "anything but the interval of a table before the call";
                        return Err(LowerError::unsupported(what, interval.at.0));
                    };
                    let columns = self.interval_columns(table, interval.at.0);
                    let arg = sql::FunctionArgExpr::Expr(sql::Expr::Tuple(columns));
                    Ok(sql::FunctionArg::Named {
                        name: self.made(parameter.name, interval.at.0),
                        arg,
                        operator: sql::FunctionArgOperator::RightArrow,
                    })
                }
                _ => self.argument(argument),
            }
        });
        let own_name = || sql::TableAlias {
            explicit: true,
            name: self.made(function.name, name.at.0),
            columns: Vec::new(),
            at: None,
        };
        Ok(sql::TableFactor::Function {
            lateral,
            name: sql::ObjectName::from(vec![self.made(function.name, name.at.0)]),
            args: args.collect::<Result<_>>()?,
            with_ordinality: false,
            alias: alias.or_else(|| Some(own_name())),
        })
    }

    fn table_argument(&self, expr: &Expr, parameter: &ParameterDef) -> Result<sql::Expr> {
        let Some(table) = TableFactor::of_argument(expr) else {
            return Err(LowerError::unsupported("anything but a table, a file or a query here", expr.at.0));
        };
        let query = match &table.kind {
            TableKind::Query(query) => self.query(query)?,
            // Two columns are the names and lengths of contigs.
            TableKind::File(file) if parameter.name == "genome" => {
                let call = FileCall::of_table(&file.value).with("format", "chrom_sizes");
                plain_query(sql::SetExpr::Select(Box::new(all_of(self.file(&call, None, file.at.0)))))
            }
            _ => plain_query(sql::SetExpr::Select(Box::new(all_of(self.factor(&table)?)))),
        };
        let Some(scope) = self.scope.as_ref().filter(|_| parameter.kind == ParameterType::Rows) else {
            return Ok(sql::Expr::Subquery(Box::new(query)));
        };
        let number = scope.binder().number_of(self.rows_of(scope, query, expr.at.0)?);
        Ok(sql::Expr::Value(sql::Value::Number(number.to_string(), false).into()))
    }
}
