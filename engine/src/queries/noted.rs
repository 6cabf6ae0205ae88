//! The objects and rights of a query: for the audit log, and to end the query when a right is taken away.

use arrow::util::display::array_value_to_string;
use datafusion::common::ParamValues;
use genomdb_layout::{
    access::{AuditEntry, AuditRecord},
    key::TableId,
};
use genomdb_planner::{Parameters, TableName};

use super::{Outcome, RunningQuery};
use crate::statement::bind::Need;

/// The most values of parameters that are recorded.
const PARAMETERS_MAX: usize = 1024;

#[derive(Clone, Debug, Default)]
pub(crate) struct Noted {
    /// The text for the log, if it is not the whole text of the query.
    pub(crate) request: Option<String>,
    pub(crate) parameters: Vec<String>,
    pub(crate) read: Vec<String>,
    pub(crate) changed: Vec<String>,
    /// Whether the query lacks a right.
    pub(crate) is_refused: bool,
    /// The reason why its access has ended while it ran.
    pub(crate) revocation: Option<String>,
    /// Whether the statement has stored its entry itself.
    pub(crate) is_recorded: bool,
    /// The rights on which it relies, each with its table if that is stored.
    pub(crate) rights: Vec<(Need, Option<TableId>)>,
    /// The oldest catalog version that its result shows.
    pub(crate) version: Option<u64>,
}

impl Noted {
    /// Notes the values of the runs of a statement, one run after the other.
    pub(crate) fn set_parameters(&mut self, parameters: &Parameters) {
        let runs =
            parameters.batches().iter().flat_map(|batch| (0..batch.num_rows()).map(move |row| (batch, row)));
        let cells = runs.flat_map(|(batch, row)| batch.columns().iter().map(move |column| (column, row)));
        let values = cells.map(|(column, row)| match column.is_null(row) {
            true => "NULL".to_owned(),
            false => array_value_to_string(column, row).unwrap_or_default(),
        });
        self.parameters = values.take(PARAMETERS_MAX).collect();
    }

    pub(crate) fn set_values(&mut self, values: &ParamValues) {
        if let Ok(parameters) = Parameters::of_values(values) {
            self.set_parameters(&parameters);
        }
    }

    pub(crate) fn show_version(&mut self, version: u64) {
        self.version = Some(self.version.map_or(version, |known| known.min(version)));
    }
}

impl RunningQuery {
    /// Notes the table that the query changes, for the audit log.
    pub fn changes(&self, dataset: &str, table: &str) {
        let name = match table {
            "" => format!("dataset {dataset}"),
            _ => TableName::new(Some(dataset), table).to_string(),
        };
        self.noted.lock().changed = vec![name];
    }

    pub(crate) fn audit_record(&self) -> AuditRecord {
        let (noted, outcome) = (self.noted.lock().clone(), self.outcome().unwrap_or(&Outcome::Abandoned));
        let revocation = noted.revocation.filter(|_| *outcome != Outcome::Done);
        let is_refused = outcome.error().is_some() && (noted.is_refused || self.usage.has_exceeded_quota());
        let mut record = self.identity.record(AuditEntry {
            request: noted.request.unwrap_or_else(|| self.text.to_string()),
            outcome: if is_refused { "refused" } else { outcome.name() }.to_owned(),
            error: revocation.unwrap_or_else(|| outcome.error().unwrap_or_default().to_owned()),
            rows: self.exported.lock().unwrap_or_else(|| self.rows() + self.written()),
            read: noted.read,
            changed: noted.changed,
            ..AuditEntry::default()
        });
        record.parameters = noted.parameters;
        record
    }
}
