//! Plans and starts the one query of a `COPY … TO`.

use genomdb_executor::{Executor, Prepared};
use genomdb_formats::{ColumnUse, RecordFormat, renamed_info_line};
use genomdb_genome::feature::FeatureFormat;
use genomdb_grammar::ast::Query;
use genomdb_layout::catalog::TableKind;
use genomdb_planner::{Arrangement, RecordPlan, TableName, Warning, WarningCode, of_source};

use super::{
    Options, Working, cram_options,
    layout::Records,
    origins::{Origin, Origins},
    refused,
    sink::{Content, Sink},
    target::Target,
};
use crate::{
    Context, QueryError,
    catalog::Pin,
    context::Started,
    output::{self, Format},
};

const BED: RecordFormat = RecordFormat::Features(FeatureFormat::Bed);

/// Starts a query, and the work that writes its rows.
pub(super) async fn begin(
    context: &mut Context<'_>,
    query: (&Query, &str),
    options: &Options,
    target: &Target,
) -> Result<Working, QueryError> {
    let pin = context.node.pin_catalog().await?;
    let planner = Planner { context, pin: &pin, query, options, target };
    let records = match target.records()?.zip(target.kind) {
        Some((format, kind)) => planner.records(format, kind.kind).await?,
        None => None,
    };
    let (prepared, content) = records.map_or_else(|| planner.rows(), Ok)?;
    let Started { rows, permit, .. } = context.start_once(&prepared, pin).await?;
    let sink = Sink {
        content,
        target: target.clone(),
        options: Options { cram: cram_options(context, options), ..options.clone() },
        spill_folder: context.session.executor().spill_folder().to_owned(),
        warnings: context.registration.usage().warnings().clone(),
    };
    Ok(sink.begin(rows, permit))
}

struct Planner<'a> {
    context: &'a Context<'a>,
    pin: &'a Pin,
    query: (&'a Query, &'a str),
    options: &'a Options,
    target: &'a Target,
}

impl Planner<'_> {
    /// Returns an executor with the setting, name and value, that a format needs.
    fn executor(&self, setting: Option<(&str, &str)>) -> Result<Executor, QueryError> {
        let Context { session, registration, .. } = self.context;
        let changed = setting.map(|(name, value)| session.with_setting(name, value)).transpose()?;
        Ok(changed.as_ref().unwrap_or(session).executor_for(registration))
    }

    /// Plans a file of rows with any columns.
    fn rows(&self) -> Result<(Prepared, Content), QueryError> {
        let format = self.target.format()?;
        self.options.check(None)?;
        let executor = self.executor(format.setting())?;
        let mut plan = executor.plan(self.pin.catalog(), self.query.0, self.query.1)?;
        if let Some(source) = &self.options.source {
            plan = of_source(plan, source)?;
        }
        let prepared = executor.optimize(self.pin.catalog(), plan)?;
        output::check(format, prepared.schema()).map_err(refused)?;
        match self.options.partition.as_ref().filter(|column| prepared.schema().index_of(column).is_err()) {
            Some(column) => Err(refused(format!("the rows have no column `{column}`"))),
            None => Ok((prepared, Content::Rows(format))),
        }
    }

    /// Plans a file of records; `None` if it is a BED whose rows are no such records, and are written column by column.
    async fn records(
        &self,
        format: RecordFormat,
        kind: TableKind,
    ) -> Result<Option<(Prepared, Content)>, QueryError> {
        let executor = self.executor(Format::Sam.setting().filter(|_| kind == TableKind::Alignments))?;
        let plan = executor.plan_records(self.pin.catalog(), self.query, kind)?;
        let takes_any_rows = format == BED && self.target.format().is_ok();
        let mut columns = format.columns(plan.schema(), &plan.unchanged);
        match format.missing(plan.schema()) {
            missing if takes_any_rows && (missing.is_some() || !columns.lost.is_empty()) => return Ok(None),
            Some(missing) => {
                let (name, needed) = (format.name(), format.needed().join(", "));
                let message = format!("{name} needs the columns {needed}: no `{missing}`");
                return Err(QueryError::invalid(message).with_hint("SELECT * gives whole records"));
            }
            None => self.options.check(Some(kind))?,
        }
        if kind == TableKind::Alignments && columns.added.iter().any(|tag| tag == "RG") {
            let message = "the tag RG is written from the column `read_group`";
            return Err(QueryError::invalid(message).with_hint("write REPLACE (… AS read_group)"));
        }
        let origins = self.origins(&plan, kind).await?;
        let may_be_rows =
            takes_any_rows && (origins.files.is_empty() || !origins.files.iter().all(Origin::is_bed));
        if may_be_rows && !origins.files.is_empty() && !origins.files.iter().any(Origin::is_bed) {
            return Ok(None);
        }
        if may_be_rows {
            columns.read = (0..plan.schema().fields().len()).collect();
        }
        if self.target.ending == "bcf" && origins.has_unloaded_file() {
            let filter = plan.schema().index_of("filter").ok();
            columns.read.extend(filter.filter(|filter| !columns.read.contains(filter)));
        }
        let is_by_call = kind == TableKind::Variants && self.options.partition.as_deref() == Some("sample");
        // The column that divides the files need not be in them.
        let is_not_partition = |name: &String| Some(name) != self.options.partition.as_ref();
        columns.added.retain(is_not_partition);
        columns.lost.retain(is_not_partition);
        self.warn_of(&columns, format)?;
        let mut arrangement = Arrangement {
            columns: &columns.read,
            source: self.options.source.as_deref(),
            partition: self.options.partition.as_deref().filter(|_| !is_by_call),
            sorted: None,
        };
        let mut prepared = executor.optimize(self.pin.catalog(), plan.arranged(arrangement)?)?;
        let is_changed = !columns.added.is_empty() || plan.unchanged.len() < plan.schema().fields().len();
        let keeps_its_order =
            self.query.0.is_ordered() && (kind == TableKind::Alignments || (format == BED && is_changed));
        let has_scan_order =
            origins.has_one_order && self.has_scan_order(&executor, &prepared, &plan).await?;
        if !keeps_its_order && !has_scan_order {
            arrangement.sorted = Some(&origins.contigs);
            prepared = executor.optimize(self.pin.catalog(), plan.arranged(arrangement)?)?;
        }
        let is_sorted = arrangement.sorted.is_some() || (has_scan_order && origins.is_sorted);
        let definitions = self.definitions(&plan, &columns.added, kind).await?;
        let records = Records {
            format,
            plan,
            added: columns.added,
            definitions,
            origins,
            is_sorted,
            may_be_rows,
            is_by_call,
        };
        Ok(Some((prepared, Content::Records(Box::new(records)))))
    }

    /// Finds the files that the rows may come from.
    async fn origins(&self, plan: &RecordPlan, kind: TableKind) -> Result<Origins, QueryError> {
        let catalog = self.pin.catalog();
        let tables = match plan.tables.is_empty() {
            true => TableName::read_by(catalog, self.query.0, self.query.1),
            false => plan.tables.clone(),
        };
        let mut origins = Origins::of(self.context, catalog, tables, kind).await?;
        if let Some(name) = &self.options.source
            && !origins.narrow(|source| source.name == *name)
        {
            let message = format!("the query reads no file '{name}'");
            return Err(QueryError::invalid(message).with_hint("SHOW SOURCES lists them"));
        }
        if let [Some(names), _] = &plan.selected {
            origins.narrow(|source| names.contains(&source.name));
        }
        if let [_, Some(names)] = &plan.selected {
            origins.narrow(|source| source.samples.iter().any(|sample| names.contains(sample)));
        }
        // A copied table has the contigs of the one that it was made of.
        let copied =
            plan.metadata("chrom").and_then(|chrom| chrom.contigs()).filter(|_| plan.tables.is_empty());
        copied
            .iter()
            .flat_map(|contigs| contigs.listed_contigs())
            .try_for_each(|contig| origins.add_contig(contig))?;
        if kind == TableKind::Alignments && origins.files.is_empty() && origins.contigs.is_empty() {
            return Err(QueryError::invalid(
                "a file of alignments needs the contigs of a table of alignments",
            ));
        }
        if self.target.ending == "bcf" {
            origins.find_names(self.context.node, self.pin).await?;
        }
        Ok(origins)
    }

    /// Returns the header lines of the `added` columns that are INFO fields of a table, under their new names.
    async fn definitions(
        &self,
        plan: &RecordPlan,
        added: &[String],
        kind: TableKind,
    ) -> Result<Vec<String>, QueryError> {
        let mut lines = Vec::new();
        for (table, fields) in &plan.info_fields {
            let origins = Origins::of(self.context, self.pin.catalog(), [table.clone()].into(), kind).await?;
            let headers: Vec<_> = origins.files.iter().map(|file| file.header.as_slice()).collect();
            let fields = fields.iter().filter(|(column, _)| added.contains(column));
            lines.extend(fields.filter_map(|(column, id)| renamed_info_line(&headers, id, column)));
        }
        Ok(lines)
    }

    /// Whether the rows come in the order of their table, with its coordinates.
    async fn has_scan_order(
        &self,
        executor: &Executor,
        prepared: &Prepared,
        plan: &RecordPlan,
    ) -> Result<bool, QueryError> {
        if ["chrom", "start", "pos"].into_iter().any(|name| plan.changes(name)) {
            return Ok(false);
        }
        let usage = self.context.registration.usage();
        Ok(executor.physical(prepared, self.context.values(prepared)?, usage).await?.keeps_order())
    }

    fn warn_of(&self, ColumnUse { lost, .. }: &ColumnUse, format: RecordFormat) -> Result<(), QueryError> {
        if lost.is_empty() {
            return Ok(());
        }
        let message =
            format!("{} has no field for `{}`, which the file leaves out", format.name(), lost.join("`, `"));
        let hint = match format {
            RecordFormat::Alignments => {
                "a column with a name of two characters becomes a tag, as in AS \"XN\""
            }
            _ => "a column of single values or lists is written if AS gives it a plain name of its own",
        };
        let warning = Warning::new(WarningCode::NotWritten, message).with_hint(hint);
        Ok(self.context.registration.usage().warnings().report(warning)?)
    }
}
