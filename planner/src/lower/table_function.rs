//! Calls of table functions, whose arguments may be tables: `merge(peaks)`, `merge('peaks.bed')`, `merge(SELECT …)`.
//!
//! A table becomes the subquery `SELECT * FROM table`, so that everything that walks over a statement finds it.

use std::{collections::BTreeMap, sync::Arc};

use datafusion::{
    common::{DFSchema, DFSchemaRef},
    sql::sqlparser::ast as sql,
};
use genomdb_grammar::ast::{Argument, ArgumentValue, Expr, Name, TableFactor, TableKind};

use super::{
    Lower, LowerError, Result,
    syntax::{IntoQuery as _, all_of, number},
};
use crate::{
    FileCall, WarningCode,
    bind::TAGS,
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
        // The function may read this column of its table.
        self.mention(TAGS);
        let parameters = arguments.iter().enumerate().map(|(position, argument)| match &argument.name {
            Some((name, _)) => function.parameters.iter().find(|parameter| name.is(parameter.name)),
            None => function.parameters.get(position),
        });
        // An argument such as `by => sample` names a column of the table, which is therefore lowered first.
        let (keys, others): (Vec<_>, Vec<_>) = (arguments.iter().zip(parameters).enumerate())
            .partition(|(_, (_, parameter))| parameter.is_some_and(|own| own.kind == ParameterType::Key));
        let (mut args, mut columns) = (BTreeMap::new(), DFSchemaRef::new(DFSchema::empty()));
        for (position, (argument, parameter)) in others {
            let mut lowered = self.argument_of_table_function(argument, parameter)?;
            if let Some(scope) = self.scope.as_ref().filter(|_| !keys.is_empty())
                && parameter.is_some_and(|own| own.name == "table")
                && let sql::FunctionArg::Unnamed(value) | sql::FunctionArg::Named { arg: value, .. } =
                    &mut lowered
                && let sql::FunctionArgExpr::Expr(sql::Expr::Subquery(query)) = value
            {
                let plan = scope.plan(sql::Query::clone(query), argument.at.0)?;
                columns = Arc::clone(plan.schema());
                **query = self.query_of(scope, plan, argument.at.0);
            }
            args.insert(position, lowered);
        }
        for (position, (key, _)) in keys {
            args.insert(
                position,
                self.apart(|| self.within(|_| Ok(self.frame(&columns)), || self.argument(key)))?,
            );
        }
        Ok(sql::TableFactor::Function {
            lateral,
            name: sql::ObjectName::from(vec![self.made(function.name, name.at.0)]),
            args: args.into_values().collect(),
            with_ordinality: false,
            alias: alias.or_else(|| Some(self.alias_of(function.name, name.at.0))),
        })
    }

    fn argument_of_table_function(
        &self,
        argument: &Argument,
        parameter: Option<&ParameterDef>,
    ) -> Result<sql::FunctionArg> {
        let (ArgumentValue::Expr(expr), Some(parameter)) = (&argument.value, parameter) else {
            return self.argument(argument);
        };
        if self.scope.is_none() && parameter.name == "reference" {
            self.note_reference(Some(argument));
        }
        let (name, value) = match parameter.kind {
            ParameterType::Table | ParameterType::Rows => (
                argument.name.as_ref().map(|(name, _)| self.ident(name)),
                self.table_argument(expr, parameter)?,
            ),
            ParameterType::Interval => {
                let Some(table) = self.interval_of(expr) else {
                    let what = "anything but the interval of a table before the call";
                    return Err(LowerError::unsupported(what, expr.at.0));
                };
                self.require_interval(table, expr.at.0)?;
                (
                    Some(self.made(parameter.name, expr.at.0)),
                    sql::Expr::Tuple(self.interval_columns(table, expr.at.0)),
                )
            }
            _ => return self.argument(argument),
        };
        let arg = sql::FunctionArgExpr::Expr(value);
        Ok(match name {
            Some(name) => {
                sql::FunctionArg::Named { name, arg, operator: sql::FunctionArgOperator::RightArrow }
            }
            None => sql::FunctionArg::Unnamed(arg),
        })
    }

    fn table_argument(&self, expr: &Expr, parameter: &ParameterDef) -> Result<sql::Expr> {
        let Some(table) = TableFactor::of_argument(expr) else {
            return Err(LowerError::unsupported("anything but a table, a file or a query here", expr.at.0));
        };
        let query = || {
            Ok(match &table.kind {
                TableKind::Query(query) => self.query(query)?,
                // Two columns are the names and lengths of contigs.
                TableKind::File(file) if parameter.name == "genome" => {
                    let call = FileCall::of_table(&file.value).with("format", "chrom_sizes");
                    all_of(self.file(&call, None, file.at.0)).into_query()
                }
                _ => all_of(self.factor(&table)?).into_query(),
            })
        };
        let Some(scope) = self.scope.as_ref().filter(|_| parameter.kind == ParameterType::Rows) else {
            return Ok(sql::Expr::Subquery(Box::new(query()?)));
        };
        Ok(number(scope.binder().number_of(self.rows_of(scope, query, expr.at.0)?)))
    }
}
