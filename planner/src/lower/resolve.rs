//! The meaning of a name in an expression. The first of these that exists is taken:
//!
//! 1. a parameter of a lambda, or a column, from the innermost query outwards;
//! 2. an alias of an earlier item of the select list;
//! 3. the file name that a tabular file has as `source`, or the plain name of an item without an alias;
//! 4. a column by another name, such as `end` by `stop`.
//!
//! A name without quotes finds a column of other case, as `sample` finds `Sample`, if that is unambiguous. Further
//! parts of a name are fields.

use std::{collections::BTreeSet, sync::Arc};

use arrow::datatypes::{DataType, FieldRef};
use datafusion::{
    common::{Column, DFSchemaRef, DataFusionError, SchemaError, TableReference},
    sql::sqlparser::ast as sql,
};
use genomdb_grammar::{Span, ast::Ident};

use super::{
    Lower, Result,
    scope::{Scope, unplanned},
    value::FIELD_COLUMNS,
};
use crate::{
    FileCall,
    bind::{Site, fields::field_named},
    lints::column_case,
};

/// Other names of columns: those of SAM, and one for the keyword `end`.
const SYNONYMS: [(&str, &str); 5] =
    [("stop", "end"), ("isize", "tlen"), ("rname", "chrom"), ("rnext", "mate_chrom"), ("pnext", "mate_pos")];

/// The longest expression that an alias stands for, and the most bytes of all their uses: each may double the last.
const EXPRESSION_BYTES_MAX: usize = 8 << 10;
const BYTES_MAX: usize = 1 << 20;

/// The names that one query or lambda makes visible.
#[derive(Default)]
pub(super) struct Frame {
    /// The columns of the tables; `None` for a lambda.
    schema: Option<DFSchemaRef>,
    /// The tables whose column `source` no star stands for.
    with_source: Vec<String>,
    parameters: Vec<String>,
    /// The names of the select list's columns, in the clauses that follow it.
    pub(super) outputs: Vec<String>,
    /// The plain names of the items that the select list leaves unnamed, and whether a clause uses one.
    pub(super) plain_names: Vec<String>,
    pub(super) uses_plain_name: bool,
    /// Whether DataFusion may find further columns. A sort can use those that its input has left out.
    is_open: bool,
}

impl Frame {
    pub(super) fn of_lambda(parameters: Vec<String>) -> Self {
        Self { parameters, ..Self::default() }
    }

    pub(super) fn open(self) -> Self {
        Self { is_open: true, ..self }
    }

    pub(super) const fn schema(&self) -> Option<&DFSchemaRef> {
        self.schema.as_ref()
    }

    /// Returns the columns of the tables that a qualifier, which may be empty, names.
    fn columns<'f>(
        &'f self,
        qualifier: &[Ident],
        reach: Reach,
    ) -> Vec<(Option<&'f TableReference>, &'f FieldRef)> {
        let wanted = table_reference(qualifier);
        let is_hidden = |table: &TableReference, field: &FieldRef| {
            field.name() == FileCall::SOURCE && self.with_source.iter().any(|own| own == table.table())
        };
        let columns = self.schema.iter().flat_map(|schema| schema.iter());
        let is_named = |(table, field): &(Option<&TableReference>, &FieldRef)| match (&wanted, table) {
            (Some(wanted), Some(table)) => wanted.resolved_eq(table),
            (Some(_), None) => false,
            (None, table) => reach == Reach::Hidden || !table.is_some_and(|table| is_hidden(table, field)),
        };
        columns.filter(is_named).collect()
    }
}

fn table_reference(parts: &[Ident]) -> Option<TableReference> {
    match Vec::from_iter(parts.iter().map(Ident::folded)).as_slice() {
        [table] => Some(TableReference::bare(&**table)),
        [dataset, table] => Some(TableReference::partial(&**dataset, &**table)),
        [.., catalog, dataset, table] => Some(TableReference::full(&**catalog, &**dataset, &**table)),
        [] => None,
    }
}

/// The kinds of names that a search considers.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    Columns,
    /// Also those of the third kind above.
    Hidden,
    Synonyms,
}

/// The value that the first parts of a name mean.
pub(super) struct Meaning<'p> {
    value: sql::Expr,
    /// The name of the column or the parameter.
    name: String,
    /// The table of a column.
    table: Option<TableReference>,
    data_type: DataType,
    fields: &'p [Ident],
}

impl<'p> Meaning<'p> {
    const fn untyped(value: sql::Expr, name: String, fields: &'p [Ident]) -> Self {
        Self { value, name, table: None, data_type: DataType::Null, fields }
    }

    /// Whether the fields are named exactly: `tags.NM` is not `tags.nm`.
    fn keeps_case(&self) -> bool {
        FIELD_COLUMNS.iter().any(|name| self.name.eq_ignore_ascii_case(name))
    }
}

/// Returns the one of some names that an identifier means.
fn spelling<'n>(names: impl Iterator<Item = &'n String>, name: &Ident) -> Option<&'n String> {
    let folded = name.folded();
    let is_alike = |own: &&String| **own == folded || name.quote.is_none() && own.to_lowercase() == folded;
    let alike: BTreeSet<&String> = names.filter(is_alike).collect();
    let only = alike.first().filter(|_| alike.len() == 1);
    alike.get(&folded).or(only).or_else(|| alike.get(&name.value)).copied()
}

impl Lower<'_> {
    /// Returns the frame of a query whose tables have these columns.
    pub(super) fn frame(&self, schema: &DFSchemaRef) -> Frame {
        let with_source = self.from.borrow().with_source.clone();
        Frame { schema: Some(Arc::clone(schema)), with_source, ..Frame::default() }
    }

    /// Lowers a part of a query in which the names of a frame are visible; `frame` is called if the tables are known.
    pub(super) fn within<T>(
        &self,
        frame: impl FnOnce(&Scope<'_>) -> Result<Frame>,
        lower: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let Some(scope) = &self.scope else { return lower() };
        let frame = frame(scope)?;
        scope.frames.borrow_mut().push(frame);
        let lowered = lower();
        scope.frames.borrow_mut().pop();
        lowered
    }

    /// As [`Lower::within`], for the columns of a FROM clause.
    pub(super) fn within_from<T>(
        &self,
        (from, span): (&[sql::TableWithJoins], Span),
        lower: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        self.within(|scope| Ok(self.frame(scope.plan_from(from, span)?.schema())), lower)
    }

    /// Lowers a name to its value, and the subscripts that lead to its field.
    pub(super) fn resolved(
        &self,
        scope: &Scope<'_>,
        parts: &[Ident],
        span: Span,
    ) -> Result<(sql::Expr, Vec<sql::AccessExpr>)> {
        match self.meaning(scope, parts, span)? {
            Some(meaning) => {
                let fields = meaning.fields.iter().map(|field| self.field(field, meaning.keeps_case()));
                let fields = fields.collect();
                Ok((meaning.value, fields))
            }
            None if scope.frames.borrow().last().is_some_and(|frame| frame.is_open) => {
                Ok((dotted(self.column_idents(parts)), Vec::new()))
            }
            None => Err(unplanned(span)(unknown_column(scope, parts))),
        }
    }

    /// Returns the name of a result column that shows a name, if it is not simply the last part in lower case.
    pub(super) fn resolved_name(&self, parts: &[Ident]) -> Option<String> {
        let meaning = self.meaning(self.scope.as_ref()?, parts, Span::default()).ok()??;
        let (mut name, mut data_type) = (parts.last()?.folded(), &meaning.data_type);
        for field in meaning.fields {
            let is_exact = meaning.keeps_case() || field.quote.is_some();
            name = if is_exact { field.value.clone() } else { field_named(data_type, &field.value) };
            let own = if let DataType::Struct(fields) = data_type { fields.find(&name) } else { None };
            data_type = own.map_or(&DataType::Null, |(_, field)| field.data_type());
        }
        Some(if meaning.fields.is_empty() && meaning.name == "end" { meaning.name } else { name })
    }

    /// Whether a name such as `interval` means a column, or an alias. If `unless` names a column of the same table,
    /// it does not.
    pub(super) fn is_column(&self, parts: &[Ident], unless: Option<&str>) -> bool {
        let Some(scope) = &self.scope else {
            return parts.last().is_some_and(|last| self.names.has_column(&last.folded()));
        };
        let Ok(Some(Meaning { table, .. })) = self.meaning(scope, parts, Span::default()) else {
            return false;
        };
        let has_other = |frame: &Frame| {
            let mut columns = frame.schema.iter().flat_map(|schema| schema.iter());
            columns.any(|(own, field)| {
                Some(&**field.name()) == unless && (table.is_none() || own == table.as_ref())
            })
        };
        !scope.frames.borrow().iter().any(has_other)
    }

    /// Lowers `.name` to a subscript. The binder finds the case of a field that is not named exactly.
    pub(super) fn field(&self, name: &Ident, keeps_case: bool) -> sql::AccessExpr {
        let text = |text: &str| self.string(text, name.at.0);
        let index = match &self.scope {
            _ if keeps_case || name.quote.is_some() => text(&name.value),
            Some(_) => self.mark(Site::Field, text(&name.value), name.at.0),
            None => text(&name.folded()),
        };
        sql::AccessExpr::Subscript(sql::Subscript::Index { index })
    }

    fn meaning<'p>(&self, scope: &Scope<'_>, parts: &'p [Ident], span: Span) -> Result<Option<Meaning<'p>>> {
        if let Some(found) = self.search(scope, parts, Reach::Columns, span)? {
            return Ok(Some(found));
        }
        if let Some(found) = self.earlier_alias(parts, span) {
            return Ok(Some(found));
        }
        match self.search(scope, parts, Reach::Hidden, span)? {
            None => self.search(scope, parts, Reach::Synonyms, span),
            found => Ok(found),
        }
    }

    fn search<'p>(
        &self,
        scope: &Scope<'_>,
        parts: &'p [Ident],
        reach: Reach,
        span: Span,
    ) -> Result<Option<Meaning<'p>>> {
        let Some((first, fields)) = parts.split_first() else { return Ok(None) };
        let mut frames = scope.frames.borrow_mut();
        let is_table = |frame: &Frame| {
            let columns = frame.columns(std::slice::from_ref(first), reach);
            fields
                .first()
                .is_some_and(|name| spelling(columns.iter().map(|(_, own)| own.name()), name).is_some())
        };
        let is_qualified =
            frames.iter().any(|frame| !frame.parameters.is_empty()) && frames.iter().any(is_table);
        let mut is_innermost = true;
        for frame in frames.iter_mut().rev() {
            let named =
                |name: &String| Meaning::untyped(self.column_named(name, first.at.0), name.clone(), fields);
            if let Some(name) = spelling(frame.parameters.iter(), first).filter(|_| !is_qualified) {
                return Ok(Some(named(name)));
            }
            if is_innermost
                && frame.schema.is_some()
                && let Some(value) = self.merged_value(&self.ident(first))
                && fields.is_empty()
            {
                return Ok(Some(Meaning::untyped(value, first.folded(), fields)));
            }
            is_innermost &= frame.schema.is_none();
            // The longest qualifier comes first: `t.x` is a column of a table before it is a field of a column.
            for length in (0..parts.len()).rev() {
                if let Some(found) = self.column_in((scope, frame), parts.split_at(length), reach, span)? {
                    return Ok(Some(found));
                }
            }
            if let Some(name) = spelling(frame.plain_names.iter(), first).filter(|_| reach == Reach::Hidden) {
                frame.uses_plain_name = true;
                return Ok(Some(named(name)));
            }
        }
        Ok(None)
    }

    /// Finds a column of one frame; `rest` has its name, and then its fields.
    fn column_in<'p>(
        &self,
        (scope, frame): (&Scope<'_>, &Frame),
        (qualifier, rest): (&[Ident], &'p [Ident]),
        reach: Reach,
        span: Span,
    ) -> Result<Option<Meaning<'p>>> {
        let Some((written, fields)) = rest.split_first() else { return Ok(None) };
        let synonym =
            SYNONYMS.iter().find(|(other, _)| reach == Reach::Synonyms && written.folded() == *other);
        let wanted = synonym.map_or_else(|| written.clone(), |(_, own)| Ident::new(*own, written.at.0));
        let columns = frame.columns(qualifier, reach);
        let outputs = frame.outputs.iter().filter(|_| qualifier.is_empty());
        let names = columns.iter().map(|(_, field)| field.name()).chain(outputs.clone());
        let Some(name) = spelling(names, &wanted) else { return Ok(None) };
        let has = |name: &String| columns.iter().any(|(_, field)| field.name() == name);
        if *name != wanted.value && has(name) && has(&wanted.value) && span != Span::default() {
            scope.report(Some(column_case::of_name(&wanted.value, name)), span)?;
        }
        let mut matches: Vec<_> = columns.iter().filter(|(_, field)| field.name() == name).collect();
        if matches.iter().any(|(table, _)| table.is_none()) {
            matches.retain(|(table, _)| table.is_none());
        }
        let is_output = outputs.into_iter().any(|output| output == name);
        if matches.len() > 1 && !is_output {
            let field = Box::new(Column::new(table_reference(qualifier), name));
            return Err(unplanned(span)(schema_error(SchemaError::AmbiguousReference { field })));
        }
        let (table, data_type) =
            matches.first().map_or((None, &DataType::Null), |(table, own)| (*table, own.data_type()));
        if !fields.is_empty() && !is_output && !data_type.is_nested() && !data_type.is_null() {
            return Ok(None);
        }
        let value = if name == FileCall::SOURCE && !is_output {
            self.full_name(table, name, span)
        } else {
            dotted(
                qualifier
                    .iter()
                    .map(|part| self.ident(part))
                    .chain([self.made(name, written.at.0)])
                    .collect(),
            )
        };
        Ok(Some(Meaning {
            value,
            name: name.clone(),
            table: table.cloned(),
            data_type: data_type.clone(),
            fields,
        }))
    }

    /// Makes the alias of an item known to the later ones, and to WHERE.
    pub(super) fn note_alias(&self, item: &sql::SelectItem) {
        if let (Some(_), sql::SelectItem::ExprWithAlias { expr, alias }) = (&self.scope, item) {
            self.items.borrow_mut().earlier.push((folded(alias), expr.clone()));
        }
    }

    fn earlier_alias<'p>(&self, parts: &'p [Ident], span: Span) -> Option<Meaning<'p>> {
        let ((first, fields), items) = (parts.split_first()?, self.items.borrow());
        let name = spelling(items.earlier.iter().map(|(alias, _)| alias), first)?;
        let (_, expr) = items.earlier.iter().rfind(|(alias, _)| alias == name)?;
        let bytes = (self.repeated_bytes.get() <= BYTES_MAX).then(|| expr.to_string().len())?;
        self.repeated_bytes.set(self.repeated_bytes.get() + bytes);
        let value = (bytes <= EXPRESSION_BYTES_MAX)
            .then(|| self.mark(Site::Alias(name.clone()), expr.clone(), span))?;
        Some(Meaning::untyped(value, name.clone(), fields))
    }
}

fn unknown_column(scope: &Scope<'_>, parts: &[Ident]) -> DataFusionError {
    let with_fields = parts.iter().position(|part| FIELD_COLUMNS.iter().any(|name| part.is(name)));
    let (qualifier, rest) = parts.split_at(with_fields.unwrap_or(parts.len().saturating_sub(1)));
    let name = rest.first().map(Ident::folded).unwrap_or_default();
    let frames = scope.frames.borrow();
    let frame = frames.iter().rfind(|frame| frame.schema.is_some());
    let columns = frame.iter().flat_map(|frame| frame.columns(&[], Reach::Columns)).map(Column::from);
    let mut valid_fields: Vec<Column> = columns.collect();
    for output in frame.iter().flat_map(|frame| &frame.outputs) {
        if valid_fields.iter().all(|column| column.name != *output) {
            valid_fields.push(Column::new_unqualified(output));
        }
    }
    let field = Box::new(Column::new(table_reference(qualifier), name));
    schema_error(SchemaError::FieldNotFound { field, valid_fields })
}

fn schema_error(error: SchemaError) -> DataFusionError {
    DataFusionError::SchemaError(Box::new(error), Box::default())
}

/// Returns the name with these parts.
pub(super) fn dotted(parts: Vec<sql::Ident>) -> sql::Expr {
    <[_; 1]>::try_from(parts).map_or_else(sql::Expr::CompoundIdentifier, |[only]| sql::Expr::Identifier(only))
}

pub(super) fn folded(name: &sql::Ident) -> String {
    if name.quote_style.is_some() { name.value.clone() } else { name.value.to_lowercase() }
}
