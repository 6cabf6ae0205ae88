//! The temporary tables, views, macros, variables and functions of a session. They are in memory, in a catalog of their own.

mod budget;

use std::sync::Arc;

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::error::DataFusionError;
use genomdb_executor::{ByteCount, HostFunction, TemporaryTable, TemporaryTables};
use genomdb_grammar::{ast::Name, statement::VARIABLE_PREFIX};
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind, ViewEntry};
use genomdb_planner::TableName;

pub(crate) use self::budget::Budget;
use crate::Share;
use crate::{ErrorClass, Existence, QueryError, output::renamed};

/// The lowest number of a [`MemoryTable`], above those of the temporary tables.
const FIRST_MEMORY_TABLE: u32 = 3 << 30;

/// Rows of the embedding program, which statements read as a plain table without copying them.
#[derive(Clone, Debug)]
pub struct MemoryTable {
    /// The exact name, in the default dataset.
    pub name: String,
    /// The columns.
    pub schema: SchemaRef,
    /// The rows.
    pub batches: Vec<RecordBatch>,
}

/// The temporary objects of a session.
#[derive(Clone, Debug)]
pub(crate) struct Temporary {
    catalog: Catalog,
    tables: Arc<TemporaryTables>,
    pub(crate) functions: Vec<HostFunction>,
    reservation: Option<Arc<Share>>,
}

impl Default for Temporary {
    fn default() -> Self {
        let catalog = Catalog { next_table: TemporaryTable::FIRST_ID.0, ..Catalog::default() };
        Self { catalog, tables: Arc::default(), functions: Vec::new(), reservation: None }
    }
}

impl Temporary {
    /// Returns the objects; `None` if there never was one.
    pub(crate) fn catalog(&self) -> Option<&Catalog> {
        (self.catalog.version > 0).then_some(&self.catalog)
    }

    pub(crate) const fn tables(&self) -> &Arc<TemporaryTables> {
        &self.tables
    }

    pub(crate) fn has(&self, TableName { dataset, name }: &TableName) -> bool {
        self.catalog.has_name(dataset, name)
    }

    /// Refuses to store an object that a temporary one would hide.
    pub(crate) fn expect_free(&self, name: &TableName, written: &Name) -> Result<(), QueryError> {
        if !self.has(name) {
            return Ok(());
        }
        let message = format!("`{name}` is temporary, and this statement is for stored objects");
        Err(QueryError::of_name(written.at.0, Existence::Taken, message)
            .with_hint("DROP it first, or choose another name"))
    }

    /// Returns the names of the tables that are no variables, with the number of their rows and bytes.
    pub(crate) fn listed(&self) -> Vec<(String, u64, u64)> {
        let tables = self.catalog.tables.iter().filter(|table| !table.name.starts_with(VARIABLE_PREFIX));
        let listed = tables.filter_map(|table| {
            let batches = self.tables.get(&table.id)?.batches();
            Some((
                table.name.clone(),
                batches.iter().map(|batch| batch.num_rows() as u64).sum(),
                bytes(batches),
            ))
        });
        listed.collect()
    }

    /// Changes the names, views or macros; nothing changes if `change` fails.
    pub(crate) fn update<T>(
        &mut self,
        change: impl FnOnce(&mut Catalog) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let mut next = Catalog { version: self.catalog.version + 1, ..self.catalog.clone() };
        let result = change(&mut next)?;
        Arc::make_mut(&mut self.tables).retain(|id, _| next.tables.iter().any(|table| table.id == *id));
        self.catalog = next;
        Ok(result)
    }

    /// Returns the rows of a table.
    pub(crate) fn rows(&self, TableName { dataset, name }: &TableName) -> Vec<RecordBatch> {
        let table = self.catalog.table(dataset, name).and_then(|table| self.tables.get(&table.id));
        table.map(|table| table.batches().to_vec()).unwrap_or_default()
    }

    /// Creates or replaces a table.
    pub(crate) fn put(
        &mut self,
        name: &TableName,
        schema: SchemaRef,
        rows: Vec<RecordBatch>,
    ) -> Result<(), QueryError> {
        let (entry, rows) = self.update(|catalog| {
            catalog.tables.retain(|table| table.name != name.name);
            let entry = catalog.add_table(&name.dataset, &name.name, TableKind::Rows);
            entry.schema = schema;
            let columns = entry.columns(false);
            let rows: Result<_, _> = rows.iter().map(|batch| renamed(batch, &columns)).collect();
            Ok((entry.clone(), rows.map_err(DataFusionError::from)?))
        })?;
        Arc::make_mut(&mut self.tables).insert(entry.id, Arc::new(TemporaryTable::new(entry, rows)));
        Ok(())
    }

    /// Returns the objects that stand for tables of the embedding program.
    pub(crate) fn of_memory(tables: Vec<MemoryTable>) -> Result<Self, QueryError> {
        let catalog = Catalog { next_table: FIRST_MEMORY_TABLE, ..Catalog::default() };
        let mut own = Self { catalog, ..Self::default() };
        for MemoryTable { name, schema, batches } in tables {
            own.put(&TableName::new(None, &name), schema, batches)?;
        }
        Ok(own)
    }

    /// Returns these objects with the tables of others.
    pub(crate) fn and(&self, other: &Self) -> Self {
        let mut both = self.clone();
        both.catalog.version += 1;
        both.catalog.tables.extend(other.catalog.tables.iter().cloned());
        Arc::make_mut(&mut both.tables).extend(TemporaryTables::clone(&other.tables));
        both
    }

    /// Goes back to earlier objects. The functions of the embedding program stay.
    pub(crate) fn restore(self: &mut Arc<Self>, earlier: &Self) {
        let Catalog { version, next_table, .. } = self.catalog;
        let catalog = Catalog { version, next_table, ..earlier.catalog.clone() };
        *self = Arc::new(Self { catalog, functions: self.functions.clone(), ..earlier.clone() });
    }

    /// Counts the objects against a budget.
    pub(crate) fn charge(&mut self, budget: &Budget) -> Result<(), QueryError> {
        /// The memory of an object without rows, roughly.
        const OBJECT_BYTES: u64 = 4 << 10;
        let views = self.catalog.views.iter().map(|view| view.text.len() as u64);
        let all = self
            .tables
            .values()
            .map(|table| bytes(table.batches()))
            .chain(views)
            .map(|bytes| bytes + OBJECT_BYTES);
        self.reservation = Some(Arc::new(budget.reserve(all.sum(), self.reservation.as_deref())?));
        Ok(())
    }

    /// Returns the bytes of all tables but one.
    pub(crate) fn bytes_except(&self, name: &TableName) -> u64 {
        self.listed().iter().filter(|(own, ..)| *own != name.name).map(|(.., bytes)| bytes).sum()
    }
}

/// Adds tables and views to a catalog, where they hide others of their names. The views have only their reader's rights.
pub(crate) fn overlay(catalog: &mut Catalog, tables: Vec<Arc<TableEntry>>, mut views: Vec<ViewEntry>) {
    let names = tables
        .iter()
        .map(|own| (&own.dataset, &own.name))
        .chain(views.iter().map(|own| (&own.dataset, &own.name)));
    let names: Vec<_> = names.collect();
    catalog.tables.retain(|stored| !names.contains(&(&stored.dataset, &stored.name)));
    catalog.views.retain(|stored| !names.contains(&(&stored.dataset, &stored.name)));
    if catalog.unrestricted.is_some() {
        views.iter_mut().filter(|view| view.is_shared()).for_each(|view| view.text += ViewEntry::UNTRUSTED);
    }
    catalog.tables.extend(tables);
    catalog.views.extend(views);
}

/// Returns a catalog with the temporary objects, if there are any.
pub(crate) fn with_temporary(mut catalog: Arc<Catalog>, temporary: Option<&Catalog>) -> Arc<Catalog> {
    if let Some(Catalog { tables, views, .. }) = temporary.cloned() {
        overlay(Arc::make_mut(&mut catalog), tables, views);
    }
    catalog
}

fn bytes(batches: &[RecordBatch]) -> u64 {
    let columns = batches.iter().flat_map(RecordBatch::columns);
    columns
        .map(|column| {
            column.to_data().get_slice_memory_size().unwrap_or_else(|_| column.get_array_memory_size()) as u64
        })
        .sum()
}

/// Rows for a temporary table; all such tables together may take the memory of one query.
pub(crate) struct Gathered {
    pub(crate) batches: Vec<RecordBatch>,
    pub(crate) bytes: u64,
    pub(crate) bytes_max: ByteCount,
    pub(crate) reservations: Vec<Share>,
}

impl Gathered {
    pub(crate) fn push(&mut self, batch: RecordBatch, budget: Option<&Budget>) -> Result<(), QueryError> {
        let more = bytes(std::slice::from_ref(&batch));
        self.bytes += more;
        if self.bytes_max.0 > 0 && self.bytes > self.bytes_max.0 {
            let message = format!(
                "temporary tables would take more than query.max_memory, {}; a table without TEMP is stored on disk",
                self.bytes_max
            );
            return Err(QueryError::of_class(ErrorClass::Resources, message));
        }
        self.reservations.extend(budget.map(|budget| budget.reserve(more, None)).transpose()?);
        self.batches.push(batch);
        Ok(())
    }
}
