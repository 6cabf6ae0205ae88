//! Builds the statements that create objects of the catalog.

use super::{Build, Result, has, statement::is_text, table::plain};
use crate::ast::{
    ColumnDefinition, Ident, Key, Name, QueryBody, Select, SelectItem, TableFactor, TableKind, TableWithJoins,
};
use crate::parser::{Node, Rule};
use crate::statement::{Column, Create, CreateKind, StatementKind, VARIABLE_PREFIX};

impl Build<'_> {
    pub(super) fn create(&self, node: Node<'_>) -> Result<Create> {
        let at = self.at(&node);
        let or_replace = has(&node.clone().into_inner(), Rule::or_replace);
        let Some(what) = node.clone().into_inner().find(|kid| {
            matches!(
                kid.as_rule(),
                Rule::create_table
                    | Rule::create_external
                    | Rule::create_view
                    | Rule::create_dataset
                    | Rule::create_reference
                    | Rule::create_macro
            )
        }) else {
            return self.confused(&node);
        };
        let kids = what.clone().into_inner();
        let Some(name) = kids.clone().find(|kid| kid.as_rule() == Rule::name) else {
            return self.confused(&what);
        };
        let kind = match what.as_rule() {
            Rule::create_table => self.table_definition(what)?,
            Rule::create_view => {
                let columns = kids.clone().find(|kid| kid.as_rule() == Rule::column_list);
                let columns = columns.map(|kid| self.idents(kid)).unwrap_or_default();
                match kids.clone().find(|kid| kid.as_rule() == Rule::query) {
                    Some(query) => CreateKind::View { columns, query: Box::new(self.query(query)?) },
                    None => return self.confused(&what),
                }
            }
            Rule::create_dataset => CreateKind::Dataset,
            Rule::create_macro => CreateKind::Macro(self.definition_of_macro(what)?),
            Rule::create_external => {
                let file = kids.clone().find(|kid| is_text(kid.as_rule()));
                let Some(file) = file else { return self.confused(&what) };
                let (at, kind) = (self.at(&file), TableKind::File(self.text(&file)?));
                let table = TableFactor::of(kind, at);
                let select = Select::all_of(vec![TableWithJoins { table, joins: Vec::new() }], at);
                let query = plain(QueryBody::Select(Box::new(select)), at.0);
                CreateKind::View { columns: Vec::new(), query: Box::new(query) }
            }
            _ => {
                let text = kids.clone().find(|kid| is_text(kid.as_rule()));
                let Some(text) = text else { return self.confused(&what) };
                CreateKind::Reference { file: self.text(&text)?, options: self.options_of(&what)? }
            }
        };
        Ok(Create {
            or_replace,
            if_not_exists: has(&kids, Rule::if_not_exists),
            temporary: has(&kids, Rule::temporary),
            name: self.name(name),
            kind,
            at,
        })
    }

    fn table_definition(&self, node: Node<'_>) -> Result<CreateKind> {
        let kids = node.clone().into_inner();
        if let Some(query) = kids.clone().find(|kid| kid.as_rule() == Rule::query) {
            return Ok(CreateKind::TableAs(Box::new(self.query(query)?)));
        }
        if let Some(columns) = kids.clone().find(|kid| kid.as_rule() == Rule::column_definitions) {
            return self.column_definitions(columns);
        }
        let reference = kids.clone().find(|kid| kid.as_rule() == Rule::references);
        let reference = reference.and_then(|kid| kid.into_inner().find(|kid| kid.as_rule() == Rule::name));
        Ok(CreateKind::RecordTable {
            kind: self.first_ident(&node)?,
            reference: reference.map(|kid| self.name(kid)),
            options: self.options_of(&node)?,
        })
    }

    fn column_definitions(&self, node: Node<'_>) -> Result<CreateKind> {
        let key =
            |node: Node<'_>, columns| Key { is_primary: has(&node.into_inner(), Rule::kw_primary), columns };
        let (mut columns, mut keys, mut kids) = (Vec::new(), Vec::new(), node.into_inner());
        while let Some(kid) = kids.next() {
            if kid.as_rule() == Rule::key {
                keys.extend(kids.next().map(|names| key(kid, self.idents(names))));
                continue;
            }
            let column = self.column_definition(kid.clone())?;
            let own = kid.into_inner().filter(|kid| kid.as_rule() == Rule::key);
            keys.extend(own.map(|own| key(own, vec![column.definition.name.clone()])));
            columns.push(column);
        }
        Ok(CreateKind::PlainTable { columns, keys })
    }

    fn column_definition(&self, node: Node<'_>) -> Result<Column> {
        let (name, kids) = (self.first_ident(&node)?, node.clone().into_inner());
        let Some(data_type) = kids.clone().find(|kid| kid.as_rule() == Rule::data_type) else {
            return self.confused(&node);
        };
        let not_null = has(&kids, Rule::kw_not);
        let definition = ColumnDefinition { name, data_type: self.data_type(data_type)?, not_null };
        let default = kids.clone().find(|kid| kid.as_rule() == Rule::default_value);
        Ok(Column { definition, default: default.map(|value| self.expr(value)).transpose()? })
    }

    /// Builds the statements of a variable, which is a temporary table of one value.
    pub(super) fn variable(&self, node: Node<'_>) -> Result<StatementKind> {
        let (at, name) = (self.at(&node), self.first_ident(&node)?);
        let table = Ident::quoted(format!("{}{}", VARIABLE_PREFIX, name.value.to_lowercase()), name.at.0);
        let name = Name { parts: vec![table], at: name.at };
        let Some(value) = self.exprs(node)?.pop() else {
            return Ok(StatementKind::ResetVariable(name));
        };
        let select = Select::of(vec![SelectItem::Expr(value, None)], None, at);
        let query = Box::new(plain(QueryBody::Select(Box::new(select)), at.0));
        let kind = CreateKind::TableAs(query);
        Ok(StatementKind::SetVariable(Create {
            or_replace: true,
            if_not_exists: false,
            temporary: true,
            name,
            kind,
            at,
        }))
    }
}
