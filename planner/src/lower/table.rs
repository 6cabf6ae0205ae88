//! The tables and joins of FROM.

use std::{slice, sync::Arc};

use datafusion::{
    common::DFSchema,
    sql::sqlparser::{self, ast as sql},
};
use genomdb_grammar::{
    Span,
    ast::{
        Argument, Join, JoinConstraint, JoinKind, Moment, Name, TableAlias, TableFactor, TableKind,
        TableWithJoins,
    },
};

use super::{
    Lower, LowerError, Result,
    scope::unplanned,
    syntax::{all_columns, all_of, alone, table_alias, unnamed, with_alias},
};
use crate::{
    FileCall, TableName,
    bind::{TAGS, table_named},
    names::header_table::{HeaderTable, table_of},
    table_functions::NEAREST,
};

impl Lower<'_> {
    /// Lowers a FROM clause.
    pub(super) fn from(&self, tables: &[TableWithJoins]) -> Result<Vec<sql::TableWithJoins>> {
        self.from.take();
        let mut lowered: Vec<sql::TableWithJoins> = Vec::with_capacity(tables.len());
        for table in tables {
            self.enter_right_of(lowered.last(), table.table.at.0)?;
            // A NATURAL JOIN would take the column `source` for one of its keys.
            let takes_source =
                !table.joins.iter().any(|join| matches!(join.constraint, JoinConstraint::Natural));
            let mut right = self.joined(table, takes_source)?;
            for left in &mut lowered {
                self.name_if_needed([&mut left.relation, &mut right.relation], table.table.at.0)?;
            }
            lowered.push(right);
        }
        Ok(lowered)
    }

    fn joined(&self, table: &TableWithJoins, takes_source: bool) -> Result<sql::TableWithJoins> {
        let first = alone(self.table(&table.table, takes_source)?);
        table.joins.iter().try_fold(first, |left, join| self.join_to(left, join, takes_source))
    }

    /// Joins one more table to those on its left.
    pub(super) fn join_to(
        &self,
        mut left: sql::TableWithJoins,
        join: &Join,
        takes_source: bool,
    ) -> Result<sql::TableWithJoins> {
        let right = self.join(join, Some(&mut left), takes_source)?;
        left.joins.push(right);
        if is_nearest(&join.table) {
            // The function is planned together with the tables before it.
            left = alone(sql::TableFactor::NestedJoin { table_with_joins: Box::new(left), alias: None });
        }
        self.planned(left, join.table.at.0)
    }

    /// Makes the columns of a table visible to the lateral tables that follow.
    fn enter_right_of(&self, left: Option<&sql::TableWithJoins>, span: Span) -> Result<()> {
        if let Some((scope, left)) = self.scope.as_ref().zip(left) {
            let plan = scope.plan_from(slice::from_ref(left), span)?;
            self.from.borrow_mut().left.push(Arc::clone(plan.schema()));
        }
        Ok(())
    }

    /// The columns of a subquery without an alias keep the names of their tables. If the other table of a join has one
    /// of these columns too, the subquery gets a name.
    fn name_if_needed(&self, tables: [&mut sql::TableFactor; 2], span: Span) -> Result<()> {
        let Some(scope) = &self.scope else { return Ok(()) };
        let [Some(left), Some(right)] = tables.each_ref().map(|own| scope.binder().plan_of(own)) else {
            return Ok(());
        };
        let number =
            |table: &sql::TableFactor| self.from.borrow().unnamed.iter().position(|own| own == table);
        // `*` shows the key of USING in the table whose name sorts first, which should be the left one.
        let mut sides = tables.into_iter().zip(['!', '~']).rev();
        if let Some((number, table, sign)) = sides.find_map(|(own, sign)| Some((number(own)?, own, sign)))
            && left.schema().join(right.schema()).is_err()
        {
            let alias = self.alias_of(&format!("{sign}subquery{}", number + 1), span);
            *table = self.planned(alone(with_alias(table.clone(), Some(alias))), span)?.relation;
        }
        Ok(())
    }

    /// Lowers and plans one table of a FROM clause.
    fn table(&self, factor: &TableFactor, takes_source: bool) -> Result<sql::TableFactor> {
        let span = factor.at.0;
        let lower = || {
            let mut table = self.sampled_factor(factor)?;
            if takes_source {
                self.add_source(&mut table, span)?;
            }
            if is_nearest(factor) {
                return Ok(table);
            }
            let table = self.planned(alone(table), span)?.relation;
            if matches!(factor.kind, TableKind::Query(_)) && factor.alias.is_none() && self.scope.is_some() {
                self.from.borrow_mut().unnamed.push(table.clone());
            }
            Ok(table)
        };
        if !factor.lateral && !matches!(factor.kind, TableKind::Unnest(..)) {
            return lower();
        }
        let mut left = DFSchema::empty();
        self.from.borrow().left.iter().for_each(|schema| left.merge(schema));
        self.within(|_| Ok(self.frame(&Arc::new(left))), lower)
    }

    pub(super) fn join(
        &self,
        join: &Join,
        mut left: Option<&mut sql::TableWithJoins>,
        takes_source: bool,
    ) -> Result<sql::Join> {
        use JoinKind::{Full, Right, RightAnti, RightOuter, RightSemi};
        use sql::JoinOperator as Op;
        let (span, visible) = (join.table.at.0, self.from.borrow().left.len());
        // A row that has no partner on the left cannot depend on one.
        let may_be_alone = matches!(join.kind, Full | Right | RightAnti | RightOuter | RightSemi);
        if may_be_alone && join.table.lateral && self.scope.is_some() {
            return Err(LowerError::unsupported("LATERAL in a RIGHT or FULL JOIN", span));
        }
        self.enter_right_of(left.as_deref().filter(|_| !may_be_alone), span)?;
        let mut relation = self.table(&join.table, takes_source)?;
        self.from.borrow_mut().left.truncate(visible);
        if let Some(left) = &mut left {
            self.name_if_needed([&mut left.relation, &mut relation], span)?;
        }
        let left = left.as_deref();
        let constraint = match &join.constraint {
            JoinConstraint::None => sql::JoinConstraint::None,
            JoinConstraint::On(expr) => {
                let right = (!is_nearest(&join.table)).then(|| alone(relation.clone()));
                let both: Vec<_> = left.cloned().into_iter().chain(right).collect();
                sql::JoinConstraint::On(self.within_from((&both, span), || self.expr(expr))?)
            }
            JoinConstraint::Using(names) => {
                sql::JoinConstraint::Using(self.using(names, left, &mut relation)?)
            }
            JoinConstraint::Natural => {
                self.scope.iter().for_each(|scope| scope.binder().note_natural_join());
                if let Some(left) = left {
                    self.check_names_match(
                        [all_columns(slice::from_ref(left)), all_of(relation.clone())],
                        span,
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
            TableKind::Table(name, false) if !lateral => with_alias(self.named_table(name)?, alias),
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
                let span = arguments.first().map_or(factor.at.0, |argument| argument.at.0);
                let name = parts.iter().map(|part| self.made(part, span)).collect::<Vec<_>>();
                let alias = alias.unwrap_or_else(|| self.alias_of(header.name(), span));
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
            TableKind::Unnest(arrays, false) if !lateral => self.unnest(arrays, alias, factor.at.0)?,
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
        if let Some((scope, first)) = self.scope.as_ref().zip(name.parts.first()) {
            scope.tables.require_table_function(&first.value).map_err(unplanned(name.at.0))?;
        }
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
            let keys = self.from.borrow().merged_keys.len();
            let table_with_joins = Box::new(self.joined(table, false)?);
            if outer.is_some() {
                self.from.borrow_mut().merged_keys.truncate(keys);
            }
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
        if !alias.columns.is_empty() {
            // The query may read this column under another name.
            self.mention(TAGS);
        }
        let columns = alias.columns.iter().map(|(name, data_type)| match data_type {
            Some(data_type) => Err(LowerError::unsupported("a type in an alias", data_type.at.0)),
            None => Ok(self.ident(name)),
        });
        // The span of an unknown table is that of its name alone.
        let name = sql::Ident { span: sqlparser::tokenizer::Span::empty(), ..self.ident(&alias.name) };
        Ok(sql::TableAlias {
            explicit: alias.explicit,
            ..table_alias(name, columns.collect::<Result<Vec<_>>>()?)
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
