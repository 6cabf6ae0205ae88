//! Builds the tables of FROM.

use super::{Build, Result, has};
use crate::ast::{
    Expr, ExprKind, Join, JoinConstraint, JoinKind, Query, QueryBody, Sample, TableAlias, TableFactor,
    TableKind, TableWithJoins, Values,
};
use crate::parser::{Node, Rule};
use crate::span::{At, Span};

impl Build<'_> {
    /// Builds the rule `joined_table`.
    pub(super) fn joined_table(&self, node: Node<'_>) -> Result<TableWithJoins> {
        let span = self.span(&node);
        let mut table = None;
        let mut joins = Vec::new();
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::table_factor => table = Some(self.table_factor(kid)?),
                _ => {
                    let previous = joins.last().map(|join: &Join| &join.table).or(table.as_ref());
                    if joins.last().is_none_or(|join| {
                        matches!(join.constraint, JoinConstraint::None | JoinConstraint::Natural)
                    }) {
                        self.refuse_other_join(previous.and_then(|table| table.alias.as_ref()))?;
                    }
                    joins.push(self.join(kid)?);
                }
            }
        }
        self.check_chain("joins", joins.len(), span)?;
        match table {
            Some(table) => Ok(TableWithJoins { table, joins }),
            None => Err(self.missing(span, "a table")),
        }
    }

    /// Refuses the joins of other dialects whose first word would be read as an alias of the table before it.
    fn refuse_other_join(&self, alias: Option<&TableAlias>) -> Result<()> {
        let Some(TableAlias { name, explicit: false, .. }) = alias else { return Ok(()) };
        let message = match name.folded().as_str() {
            _ if name.quote.is_some() => return Ok(()),
            "asof" => {
                "ASOF JOIN is not supported; use a subquery with ORDER BY and LIMIT 1, or `nearest` for intervals"
            }
            "positional" => "POSITIONAL JOIN is not supported; join on row_number() OVER ()",
            _ => return Ok(()),
        };
        self.invalid(name.at.0, message)
    }

    pub(super) fn join(&self, node: Node<'_>) -> Result<Join> {
        let at = self.at(&node);
        let (mut kind, mut table, mut constraint) = (JoinKind::Plain, None, JoinConstraint::None);
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::kw_natural => constraint = JoinConstraint::Natural,
                Rule::join_kind => kind = join_kind(kid),
                Rule::table_factor => table = Some(self.table_factor(kid)?),
                Rule::on_clause | Rule::using_clause if constraint == JoinConstraint::Natural => {
                    return self.invalid(self.span(&kid), "a NATURAL JOIN takes neither ON nor USING");
                }
                Rule::on_clause => constraint = JoinConstraint::On(self.only_expr(kid)?),
                Rule::using_clause => {
                    let names = kid.into_inner().filter(|kid| kid.as_rule() == Rule::name);
                    constraint = JoinConstraint::Using(names.map(|kid| self.name(kid)).collect());
                }
                _ => {}
            }
        }
        match table {
            Some(table) => Ok(Join { kind, table, constraint, at }),
            None => Err(self.missing(at.0, "a table")),
        }
    }

    pub(super) fn table_factor(&self, node: Node<'_>) -> Result<TableFactor> {
        let at = self.at(&node);
        let (mut lateral, mut kind, mut samples) = (false, None, Vec::new());
        let (mut alias, mut sample) = (None, None);
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::kw_lateral => lateral = true,
                Rule::paren_table => kind = Some(self.paren_table(kid)?),
                Rule::unnest => {
                    let ordinality = has(&kid.clone().into_inner(), Rule::with_ordinality);
                    kind = Some(TableKind::Unnest(self.exprs(kid)?, ordinality));
                }
                Rule::values_table => kind = Some(self.values_table(kid)?),
                Rule::table_name => kind = Some(self.table_name(kid)?),
                Rule::table_file => {
                    kind =
                        kid.into_inner().next().map(|text| self.text(&text)).transpose()?.map(TableKind::File)
                }
                Rule::sample_list if let Some(query) = self.query_of_samples(&kid)? => {
                    let (lateral, query) = (std::mem::take(&mut lateral), Box::new(query));
                    let table = kind.map(|kind| TableFactor {
                        lateral,
                        kind,
                        samples: Vec::new(),
                        alias: None,
                        sample: None,
                        at,
                    });
                    kind = table.map(|table| TableKind::OfSamples(Box::new(table), query));
                }
                Rule::sample_list => {
                    let strings = kid.into_inner().filter(|kid| !kid.as_rule().is_keyword());
                    samples = strings.map(|text| self.text(&text)).collect::<Result<_>>()?;
                }
                Rule::table_alias => alias = Some(self.table_alias(kid)?),
                Rule::sample => sample = Some(self.sample(kid)?),
                _ => return self.confused(&kid),
            }
        }
        let kind = kind.ok_or_else(|| self.missing(at.0, "a table"))?;
        Ok(TableFactor { lateral, kind, samples, alias, sample, at })
    }

    /// Builds the query of `SAMPLES (…)`, if it has one. A list with parameters is that of its VALUES.
    fn query_of_samples(&self, list: &Node<'_>) -> Result<Option<Query>> {
        let kids = list.clone().into_inner();
        if !has(&kids, Rule::placeholder) {
            return kids
                .into_iter()
                .find(|kid| kid.as_rule() == Rule::query)
                .map(|query| self.query(query))
                .transpose();
        }
        let rows = kids.filter(|kid| !kid.as_rule().is_keyword()).map(|kid| {
            let name = match kid.as_rule() {
                Rule::placeholder => ExprKind::Placeholder(self.placeholder(&kid)),
                _ => Expr::string(self.text(&kid)?.value).kind,
            };
            Ok(vec![Expr::new(name, self.span(&kid))])
        });
        let at = self.at(list);
        Ok(Some(Query::of(
            QueryBody::Values(Values { row_word: false, rows: rows.collect::<Result<_>>()?, at }),
            at,
        )))
    }

    /// Builds a relation outside of FROM: its name, or else the query of its rows.
    pub(super) fn relation<T>(
        &self,
        node: Node<'_>,
        named: fn(crate::ast::Name) -> T,
        selected: fn(Box<Query>) -> T,
    ) -> Result<T> {
        Ok(match self.table_factor(node)? {
            TableFactor { kind: TableKind::Table(name, false), samples, .. } if samples.is_empty() => {
                named(name)
            }
            table => selected(Box::new(Query::of_table(table))),
        })
    }

    /// Builds TABLESAMPLE, whose size is a percentage by default, and USING SAMPLE, where it is a number of rows.
    pub(super) fn sample(&self, node: Node<'_>) -> Result<Sample> {
        let at = self.at(&node);
        let (mut method, mut size, mut is_rows, mut seed) =
            (None, None, node.as_rule() == Rule::using_sample, None);
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::word => method = Some(self.ident(&kid)),
                Rule::number => size = Some(kid.as_str().to_owned()),
                Rule::kw_rows => is_rows = true,
                Rule::percent => is_rows = false,
                Rule::signed_number => seed = Some(kid.as_str().to_owned()),
                _ => {}
            }
        }
        match size {
            Some(size) => Ok(Sample { method, size, is_rows, seed, at }),
            None => Err(self.missing(at.0, "the size of the sample")),
        }
    }

    fn table_name(&self, node: Node<'_>) -> Result<TableKind> {
        let (mut name, mut arguments, mut ordinality) = (None, None, false);
        for kid in node.clone().into_inner() {
            match kid.as_rule() {
                Rule::name => name = Some(self.name(kid)),
                Rule::as_of if let Some(name) = name.take() => {
                    return Ok(TableKind::AsOf(name, self.moment(&kid)?));
                }
                Rule::table_arguments => {
                    let list = kid.into_inner().map(|kid| self.argument(kid)).collect::<Result<_>>()?;
                    arguments = Some(list);
                }
                _ => ordinality = true,
            }
        }
        match (name, arguments) {
            (Some(name), None) => Ok(TableKind::Table(name, ordinality)),
            (Some(name), Some(arguments)) => Ok(TableKind::Function(name, arguments, ordinality)),
            _ => self.confused(&node),
        }
    }

    fn values_table(&self, node: Node<'_>) -> Result<TableKind> {
        let span = self.span(&node);
        match node.clone().into_inner().find(|kid| kid.as_rule() == Rule::values) {
            Some(values) => {
                Ok(TableKind::Query(Box::new(plain(QueryBody::Values(self.values(values)?), span))))
            }
            None => self.confused(&node),
        }
    }

    /// Builds `(query)`, `(a JOIN b)` or `((query) UNION …)`.
    fn paren_table(&self, node: Node<'_>) -> Result<TableKind> {
        let span = self.span(&node);
        let inner = Span::new(span.range().start + 1, span.range().end.saturating_sub(1));
        let (mut table, mut tail) = (None, None);
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::query => return Ok(TableKind::Query(Box::new(self.query(kid)?))),
                Rule::joined_table => table = Some(self.nest(span, || self.joined_table(kid))?),
                Rule::query_tail => tail = Some(kid),
                _ => return self.confused(&kid),
            }
        }
        let Some(table) = table else { return Err(self.missing(inner, "a table")) };
        let factor = &table.table;
        let is_plain = factor.alias.is_none() && factor.samples.is_empty() && factor.sample.is_none();
        let bare = table.joins.is_empty() && is_plain && !factor.lateral;
        match (table.table.kind, tail) {
            (TableKind::Query(query), Some(tail)) if bare => {
                Ok(TableKind::Query(Box::new(self.query_with_tail(QueryBody::Nested(query), tail, inner)?)))
            }
            (_, Some(tail)) => {
                self.invalid(self.span(&tail), "a set operation needs a query on its left side")
            }
            (TableKind::Query(query), None) if bare => {
                Ok(TableKind::Query(Box::new(plain(QueryBody::Nested(query), inner))))
            }
            (kind, None) => {
                let table = TableWithJoins { table: TableFactor { kind, ..table.table }, joins: table.joins };
                Ok(TableKind::Nested(Box::new(table)))
            }
        }
    }

    fn table_alias(&self, node: Node<'_>) -> Result<TableAlias> {
        let explicit = has(&node.clone().into_inner(), Rule::kw_as);
        let name = self.first_ident(&node)?;
        let columns = node.into_inner().find(|kid| kid.as_rule() == Rule::alias_columns);
        let columns = columns.map(|kid| kid.into_inner().map(|kid| self.alias_column(kid)).collect());
        Ok(TableAlias { name, explicit, columns: columns.transpose()?.unwrap_or_default() })
    }

    fn alias_column(&self, node: Node<'_>) -> Result<(crate::ast::Ident, Option<crate::ast::DataType>)> {
        let name = self.first_ident(&node)?;
        let data_type = node.into_inner().find(|kid| kid.as_rule() == Rule::data_type);
        Ok((name, data_type.map(|kid| self.data_type(kid)).transpose()?))
    }
}

/// Creates a query that has only a body.
pub(super) fn plain(body: QueryBody, span: Span) -> Query {
    Query::of(body, At(span))
}

fn join_kind(node: Node<'_>) -> JoinKind {
    let words = node.into_inner();
    let is = |rule| has(&words, rule);
    let (outer, semi, anti) = (is(Rule::kw_outer), is(Rule::kw_semi), is(Rule::kw_anti));
    if is(Rule::kw_left) {
        match (outer, semi, anti) {
            (true, ..) => JoinKind::LeftOuter,
            (_, true, _) => JoinKind::LeftSemi,
            (.., true) => JoinKind::LeftAnti,
            _ => JoinKind::Left,
        }
    } else if is(Rule::kw_right) {
        match (outer, semi, anti) {
            (true, ..) => JoinKind::RightOuter,
            (_, true, _) => JoinKind::RightSemi,
            (.., true) => JoinKind::RightAnti,
            _ => JoinKind::Right,
        }
    } else if is(Rule::kw_full) {
        JoinKind::Full
    } else if is(Rule::kw_cross) {
        JoinKind::Cross
    } else if semi {
        JoinKind::Semi
    } else if anti {
        JoinKind::Anti
    } else {
        JoinKind::Inner
    }
}
