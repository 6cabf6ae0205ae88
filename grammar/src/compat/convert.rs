//! Converts a statement to the released tree, and a released change back.

use super::{
    AccessControl, Change, ChangeKind, Clauses, Create, CreateKind, Explain, Maintain, MaintainKind,
    Statement, TableDefinition, reserved::PROPERTY,
};
use crate::{
    ParseError, ParseErrorKind,
    ast::{
        Describe, DescribeTarget, Drop, DropKind, Name, OnConflict, Query, TableKind, TableWithJoins, Text,
    },
    statement::{self, Access, StatementKind},
};

/// Converts a statement, unless it sets the reserved property.
pub(super) fn checked(own: statement::Statement, script: &str) -> Result<(Statement, Clauses), ParseError> {
    if let StatementKind::Access(Access::Alter { properties, .. } | Access::AlterGroup { properties, .. }) =
        &own.kind
        && let Some(property) = properties.iter().find(|property| property.name.value == PROPERTY)
    {
        let kind = ParseErrorKind::Invalid(format!("unknown property `{PROPERTY}`"));
        return Err(ParseError::new(kind, script, property.name.at.0));
    }
    let mut clauses = Clauses::default();
    Ok((released(own, script, &mut clauses), clauses))
}

impl Statement {
    /// Converts a statement of a script, without its [`Clauses`].
    #[doc(hidden)]
    pub fn converted(own: statement::Statement, script: &str) -> Self {
        released(own, script, &mut Clauses::default())
    }
}

fn released(
    statement::Statement { kind, at }: statement::Statement,
    script: &str,
    clauses: &mut Clauses,
) -> Statement {
    use StatementKind as S;
    match kind {
        S::Query(query) => Statement::Query(query),
        S::Explain(statement::Explain { analyze, verbose, format, options, statement }) => {
            let statement = Box::new(released(*statement, script, clauses));
            Statement::Explain(Explain { analyze, verbose, format, options, statement, at })
        }
        S::Describe(describe) => Statement::Describe(describe),
        S::Show(show) => Statement::Show(show),
        S::ShowCreate(name) => {
            clauses.shows_definition = true;
            Statement::Describe(Describe { target: DescribeTarget::Table(name), at })
        }
        S::Create(own) | S::SetVariable(own) => Statement::Create(create(own, clauses)),
        S::Drop(drop) => Statement::Drop(drop),
        S::ResetVariable(name) => {
            Statement::Drop(Drop { if_exists: true, kind: DropKind::Table(name, None), at })
        }
        S::Insert(statement::Insert { rows, by_name, on_conflict }) => {
            (clauses.by_name, clauses.on_conflict) = (by_name, on_conflict);
            Statement::Insert(rows)
        }
        S::Change(own) => Statement::Change(Box::new(change(*own, clauses))),
        S::Copy(copy) => Statement::Copy(copy),
        S::Set(set) => Statement::Set(set),
        S::Reset(reset) => Statement::Reset(reset),
        S::Transaction(control) => control.statement(at),
        S::Kill(kill) => Statement::Kill(kill),
        other => {
            let text = || AccessControl::with_text(Text { value: at.0.text(script).to_owned(), at });
            Statement::Maintain(Maintain {
                kind: maintain(other).unwrap_or_else(|| MaintainKind::Access(text())),
                at,
            })
        }
    }
}

fn maintain(kind: StatementKind) -> Option<MaintainKind> {
    use {MaintainKind as M, StatementKind as S};
    Some(match kind {
        S::Vacuum => M::Vacuum,
        S::Undrop(what) => M::Undrop(what),
        S::UndropView(name) => M::UndropView(name),
        S::CreateSnapshot { name, if_not_exists } => M::CreateSnapshot(name, if_not_exists),
        S::DropSnapshot { name, if_exists } => M::DropSnapshot(name, if_exists),
        S::SetRetention(time) => M::SetRetention(time),
        S::Archive { what, target, after } => M::Archive { what, target, after },
        S::Unarchive(what) => M::Unarchive(what),
        S::DropSamples { samples, table, keeps_alleles } => M::DropSamples { samples, table, keeps_alleles },
        S::RenameSamples { table, pairs } => M::RenameSamples(table, pairs),
        S::Rename { old, new } => M::Rename(old, new),
        S::CreateIndex(index) => M::CreateIndex(index),
        S::DropIndex { name, if_exists } => M::DropIndex(name, if_exists),
        S::Access(access) => M::Access(match access {
            Access::CreateUser { name, tenant, if_not_exists } => {
                AccessControl::CreateUser { name, tenant, if_not_exists }
            }
            Access::CreateTenant { name, if_not_exists } => AccessControl::CreateTenant(name, if_not_exists),
            Access::DropUser { name, if_exists } => AccessControl::DropUser(name, if_exists),
            Access::DropTenant { name, if_exists } => AccessControl::DropTenant(name, if_exists),
            Access::Grant { grant, groups, expiry: None } if groups.is_empty() => AccessControl::Grant(grant),
            Access::Revoke { grant, groups } if groups.is_empty() => AccessControl::Revoke(grant),
            Access::Alter { subject, properties } => AccessControl::Alter(subject, properties),
            _ => return None,
        }),
        _ => return None,
    })
}

fn create(own: statement::Create, clauses: &mut Clauses) -> Create {
    use statement::CreateKind as C;
    let statement::Create { or_replace, if_not_exists, temporary, name, kind, at } = own;
    let kind = match kind {
        C::PlainTable { columns, keys } => {
            let defaults =
                columns.iter().filter_map(|own| Some((own.definition.name.clone(), own.default.clone()?)));
            clauses.defaults = defaults.collect();
            let columns = columns.into_iter().map(|own| own.definition).collect();
            CreateKind::Table(match keys.is_empty() {
                true => TableDefinition::Columns(columns),
                false => TableDefinition::Keyed(columns, keys),
            })
        }
        C::RecordTable { kind, reference, options } => {
            CreateKind::Table(TableDefinition::Kind { kind, reference, options })
        }
        C::TableAs(query) => CreateKind::Table(TableDefinition::Query(query)),
        C::View { columns, query } => CreateKind::View(columns, query),
        C::Dataset => CreateKind::Dataset,
        C::Reference { file, options } => CreateKind::Reference(file, options),
        C::Macro(definition) => CreateKind::Macro(definition),
    };
    Create { or_replace, if_not_exists, temporary, name, kind, at }
}

fn change(
    statement::Change { table, alias, kind, from, predicate, at }: statement::Change,
    clauses: &mut Clauses,
) -> Change {
    use statement::ChangeKind as C;
    clauses.from = from;
    let kind = match kind {
        C::Update(assignments) => ChangeKind::Update(assignments),
        C::Delete => ChangeKind::Delete,
        C::AddColumn { if_not_exists, column, data_type, default } => {
            ChangeKind::AddColumn { if_not_exists, column, data_type, default }
        }
        C::DropColumn(column, if_exists) => ChangeKind::DropColumn(column, if_exists),
        C::RenameColumn(old, new) => ChangeKind::RenameColumn(old, new),
        C::SetType(column, data_type, using) => ChangeKind::SetType(column, data_type, using),
        C::SetDefault(column, value) => {
            clauses.defaults.push((column.clone(), value));
            ChangeKind::RenameColumn(column.clone(), column)
        }
    };
    Change { table, alias, kind, predicate, at }
}

impl Change {
    /// Returns the query of all rows of the table, followed by whether the statement chooses each, and by its new
    /// values. These are computed only for the chosen rows.
    pub fn query(&self) -> Query {
        self.query_from(&[])
    }

    /// As [`Change::query`], with the tables of `UPDATE … FROM`. A row comes once for each of their rows that it matches.
    pub fn query_from(&self, from: &[TableWithJoins]) -> Query {
        self.with_from(from).query()
    }

    /// Converts the change, with the tables of its FROM.
    #[doc(hidden)]
    pub fn with_from(&self, from: &[TableWithJoins]) -> statement::Change {
        use statement::ChangeKind as C;
        let Self { table, alias, kind, predicate, at } = self.clone();
        let kind = match kind {
            ChangeKind::Update(assignments) => C::Update(assignments),
            ChangeKind::Delete => C::Delete,
            ChangeKind::AddColumn { if_not_exists, column, data_type, default } => {
                C::AddColumn { if_not_exists, column, data_type, default }
            }
            ChangeKind::DropColumn(column, if_exists) => C::DropColumn(column, if_exists),
            ChangeKind::RenameColumn(old, new) => C::RenameColumn(old, new),
            ChangeKind::SetType(column, data_type, using) => C::SetType(column, data_type, using),
        };
        statement::Change { table, alias, kind, from: from.to_vec(), predicate, at }
    }
}

impl OnConflict {
    /// Returns the `UPDATE` of the rows of a table that have the `key` of an inserted row, and its FROM. `inserted` is the
    /// table of the inserted rows, and `given` are the columns that `OR REPLACE` sets.
    pub fn update(
        &self,
        table: &Name,
        inserted: TableKind,
        key: &[&str],
        given: &[&str],
    ) -> (Change, [TableWithJoins; 1]) {
        let mut clauses = Clauses::default();
        let change = change(self.to_change(table, inserted, key, given), &mut clauses);
        (change, clauses.from.try_into().expect("the update reads the inserted rows alone"))
    }
}
