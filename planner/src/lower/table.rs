//! The tables and joins of FROM.

use std::slice;

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::ast::{
    Argument, Join, JoinConstraint, JoinKind, Moment, Name, TableAlias, TableFactor, TableKind,
    TableWithJoins,
};

use super::{Lower, LowerError, Result, column_name::all_columns};
use crate::{
    FileCall, TableName,
    names::header_table::{HeaderTable, table_of},
    table_functions::NEAREST,
};

impl Lower<'_> {
    pub(super) fn joined(&self, table: &TableWithJoins) -> Result<sql::TableWithJoins> {
        let mut lowered =
            sql::TableWithJoins { relation: self.sampled_factor(&table.table)?, joins: Vec::new() };
        for join in &table.joins {
            lowered.joins.push(self.join(join, Some(&lowered))?);
            if is_nearest(&join.table) {
                // The function is planned together with the tables before it.
                let table_with_joins = Box::new(lowered);
                let relation = sql::TableFactor::NestedJoin { table_with_joins, alias: None };
                lowered = sql::TableWithJoins { relation, joins: Vec::new() };
            }
        }
        Ok(lowered)
    }

    pub(super) fn join(&self, join: &Join, left: Option<&sql::TableWithJoins>) -> Result<sql::Join> {
        use sql::JoinOperator as Op;
        let mut relation = self.sampled_factor(&join.table)?;
        let constraint = match &join.constraint {
            JoinConstraint::None => sql::JoinConstraint::None,
            JoinConstraint::On(expr) => sql::JoinConstraint::On(self.expr(expr)?),
            JoinConstraint::Using(names) => {
                sql::JoinConstraint::Using(self.using(names, left, &mut relation)?)
            }
            JoinConstraint::Natural => {
                self.scope.iter().for_each(|scope| scope.binder().note_natural_join());
                if let Some(left) = left {
                    let right = sql::TableWithJoins { relation: relation.clone(), joins: Vec::new() };
                    self.check_names_match(
                        [left, &right].map(|side| all_columns(slice::from_ref(side))),
                        join.table.at.0,
                    )?;
                }
                sql::JoinConstraint::Natural
            }
        };
        let constraint = self.merge_keys(join, (left, &relation), constraint)?;
        let operator = match join.kind {
            JoinKind::Plain => Op::Join,
            JoinKind::Inner => Op::Inner,
            JoinKind::Left => Op::Left,
            JoinKind::LeftOuter => Op::LeftOuter,
            JoinKind::LeftSemi => Op::LeftSemi,
            JoinKind::LeftAnti => Op::LeftAnti,
            JoinKind::Right => Op::Right,
            JoinKind::RightOuter => Op::RightOuter,
            JoinKind::RightSemi => Op::RightSemi,
            JoinKind::RightAnti => Op::RightAnti,
            JoinKind::Full => Op::FullOuter,
            JoinKind::Cross => Op::CrossJoin,
            // GQL's SEMI and ANTI joins return rows of the left table.
            JoinKind::Semi => Op::LeftSemi,
            JoinKind::Anti => Op::LeftAnti,
        };
        Ok(sql::Join { relation, global: false, join_operator: operator(constraint) })
    }

    /// A table with its alias, and whatever is between them, but without its sample.
    pub(super) fn factor(&self, factor: &TableFactor) -> Result<sql::TableFactor> {
        let own = if let TableKind::Table(name, _) | TableKind::AsOf(name, _) = &factor.kind {
            name.last()
        } else {
            None
        };
        let name = factor.alias.as_ref().map(|alias| &alias.name).or(own);
        self.tables.borrow_mut().extend(name.map(|name| name.folded()));
        if let (false, Some(scope)) = (factor.samples.is_empty(), &self.scope) {
            return self.of_listed_samples(factor, scope);
        }
        match self.records_anew(factor)? {
            Some(records) => Ok(records),
            None => self.plain_factor(factor),
        }
    }

    fn plain_factor(&self, factor: &TableFactor) -> Result<sql::TableFactor> {
        let alias = factor.alias.as_ref().map(|alias| self.alias(alias)).transpose()?;
        let lateral = factor.lateral;
        Ok(match &factor.kind {
            // The planner would ignore WITH ORDINALITY here.
            TableKind::Table(_, true) | TableKind::Function(.., true) => {
                let what = "WITH ORDINALITY after anything but UNNEST";
                return Err(LowerError::unsupported(what, factor.at.0));
            }
            TableKind::Table(name, false) if !lateral => {
                self.size.count_table(name)?;
                with_alias(self.plain_table(name), alias)
            }
            TableKind::AsOf(name, moment) if !lateral => self.earlier_table(name, moment, alias)?,
            TableKind::Function(name, arguments, false) if let Some(function) = self.table_function(name) => {
                self.call_of_tables(function, (name, arguments), lateral, alias)?
            }
            TableKind::Function(name, arguments, false) if let Some(header) = HeaderTable::named(name) => {
                let Some(table) = table_of(arguments) else {
                    let what = format!("`{}` of anything but a table or a file's name", header.name());
                    return Err(LowerError::unsupported(what, factor.at.0));
                };
                let parts = [header.catalog(), table.dataset, table.name];
                let name = parts.iter().map(|part| self.made(part, factor.at.0)).collect::<Vec<_>>();
                let alias = alias.unwrap_or_else(|| self.alias_of(header.name(), factor.at.0));
                with_alias(table_named(sql::ObjectName::from(name)), Some(alias))
            }
            TableKind::Function(name, arguments, false) if FileCall::is_named(name) => {
                let what = "anything but the name of a file, and options such as `header => false`, here";
                let call = FileCall::from_call(name, arguments)
                    .ok_or_else(|| LowerError::unsupported(what, factor.at.0))?;
                self.file(&call, alias, factor.at.0)
            }
            TableKind::Function(name, arguments, false) => {
                self.session_function((name, arguments), lateral, alias)?
            }
            TableKind::File(file) if !lateral => {
                self.file(&FileCall { address: file.value.clone(), options: Vec::new() }, alias, file.at.0)
            }
            TableKind::Query(query) => sql::TableFactor::Derived {
                lateral,
                subquery: Box::new(self.query(query)?),
                alias,
                sample: None,
            },
            TableKind::Unnest(arrays, true) => self.numbered(arrays, alias, factor.at.0)?,
            TableKind::Unnest(arrays, false) if !lateral => sql::TableFactor::UNNEST {
                alias: if arrays.len() == 1 { self.named_for_its_table(alias, factor.at.0) } else { alias },
                array_exprs: self.exprs(arrays)?,
                with_offset: false,
                with_offset_alias: None,
                with_ordinality: false,
            },
            TableKind::Unnest(arrays, false) => sql::TableFactor::Function {
                lateral,
                name: sql::ObjectName::from(vec![sql::Ident::new("UNNEST")]),
                args: self.exprs(arrays)?.into_iter().map(unnamed).collect(),
                with_ordinality: false,
                alias,
            },
            TableKind::OfSamples(table, query) => self.of_selected_samples((table, factor), query)?,
            TableKind::Nested(table) if !lateral => self.parenthesised(table, alias, factor)?,
            TableKind::Table(..) | TableKind::AsOf(..) | TableKind::Nested(_) | TableKind::File(_) => {
                return Err(LowerError::unsupported(
                    "LATERAL before anything but a query or a function",
                    factor.at.0,
                ));
            }
        })
    }

    /// A call of a table function of the session, such as `generate_series`.
    fn session_function(
        &self,
        (name, arguments): (&Name, &[Argument]),
        lateral: bool,
        alias: Option<sql::TableAlias>,
    ) -> Result<sql::TableFactor> {
        if let Some(named) = arguments.iter().find(|argument| argument.name.is_some()) {
            return Err(LowerError::unsupported("a named argument of a table function", named.at.0));
        }
        let args = arguments.iter().map(|argument| self.argument(argument)).collect::<Result<_>>()?;
        if lateral {
            let name = self.object_name(name);
            return Ok(sql::TableFactor::Function { lateral, name, args, with_ordinality: false, alias });
        }
        let mut table = with_alias(self.plain_table(name), alias);
        if let sql::TableFactor::Table { args: slot, .. } = &mut table {
            *slot = Some(sql::TableFunctionArgs { args, settings: None });
        }
        Ok(table)
    }

    /// A table as it was at a moment.
    fn earlier_table(
        &self,
        name: &Name,
        moment: &Moment,
        alias: Option<sql::TableAlias>,
    ) -> Result<sql::TableFactor> {
        let span = name.at.0;
        let table =
            TableName::resolve(name).ok_or_else(|| LowerError::unsupported("AS OF after this name", span))?;
        let TableName { dataset, name } = table.as_of(moment);
        let table =
            table_named(sql::ObjectName::from(vec![self.made(&dataset, span), self.made(&name, span)]));
        Ok(with_alias(table, Some(alias.unwrap_or_else(|| self.alias_of(&name, span)))))
    }

    /// A table by its name.
    pub(super) fn plain_table(&self, name: &Name) -> sql::TableFactor {
        table_named(self.object_name(name))
    }

    /// `(a JOIN b)`, and `(a)`, which is `a`.
    fn parenthesised(
        &self,
        table: &TableWithJoins,
        outer: Option<sql::TableAlias>,
        factor: &TableFactor,
    ) -> Result<sql::TableFactor> {
        if !table.joins.is_empty() || matches!(table.table.kind, TableKind::Nested(_)) {
            let table_with_joins = Box::new(self.joined(table)?);
            return Ok(sql::TableFactor::NestedJoin { table_with_joins, alias: outer });
        }
        let mut inner = self.sampled_factor(&table.table)?;
        let slot = match &mut inner {
            sql::TableFactor::Table { alias, .. }
            | sql::TableFactor::Derived { alias, .. }
            | sql::TableFactor::Function { alias, .. }
            | sql::TableFactor::UNNEST { alias, .. }
            | sql::TableFactor::NestedJoin { alias, .. } => alias,
            _ => return Err(LowerError::unsupported("this table in parentheses", factor.at.0)),
        };
        if outer.is_some() {
            if slot.is_some() {
                return Err(LowerError::unsupported("a second alias", factor.at.0));
            }
            *slot = outer;
        }
        Ok(inner)
    }

    pub(super) fn alias(&self, alias: &TableAlias) -> Result<sql::TableAlias> {
        let columns = alias.columns.iter().map(|(name, data_type)| match data_type {
            Some(data_type) => Err(LowerError::unsupported("a type in an alias", data_type.at.0)),
            None => Ok(sql::TableAliasColumnDef { name: self.ident(name), data_type: None }),
        });
        Ok(sql::TableAlias {
            explicit: alias.explicit,
            name: self.ident(&alias.name),
            columns: columns.collect::<Result<_>>()?,
            at: None,
        })
    }
}

/// Whether a table is a lateral call of `nearest`.
fn is_nearest(factor: &TableFactor) -> bool {
    match &factor.kind {
        TableKind::Function(name, ..) => factor.lateral && name.parts.iter().all(|part| part.is(NEAREST)),
        _ => false,
    }
}

pub(super) const fn table_named(name: sql::ObjectName) -> sql::TableFactor {
    sql::TableFactor::Table {
        name,
        alias: None,
        args: None,
        with_hints: Vec::new(),
        version: None,
        with_ordinality: false,
        partitions: Vec::new(),
        json_path: None,
        sample: None,
        index_hints: Vec::new(),
    }
}

pub(super) fn with_alias(mut table: sql::TableFactor, name: Option<sql::TableAlias>) -> sql::TableFactor {
    use sql::TableFactor::{Derived, Function, Table};
    if let Table { alias, .. } | Derived { alias, .. } | Function { alias, .. } = &mut table {
        *alias = name;
    }
    table
}

fn unnamed(expr: sql::Expr) -> sql::FunctionArg {
    sql::FunctionArg::Unnamed(sql::FunctionArgExpr::Expr(expr))
}
