//! Plans and starts the one query of a `COPY … TO`.

use datafusion::{
    common::{ParamValues, tree_node::TreeNode as _},
    logical_expr::LogicalPlan,
};
use genomdb_executor::{Executor, Prepared};
use genomdb_formats::{ColumnUse, RecordFormat, renamed_info_line, without_history};
use genomdb_genome::{feature::FeatureFormat, notes::Note};
use genomdb_grammar::ast::Query;
use genomdb_layout::catalog::TableKind;
use genomdb_planner::{
    Arrangement, RecordPlan, Relation, TableName, Warning, WarningCode, of_source, value_of_track, with_score,
};

use super::{
    Options, Working, cram_options,
    layout::{AlleleCounts, Records},
    origins::{Origin, Origins},
    refused,
    sink::{Content, Sink},
    target::{AnalysisFile, FileKind, Target},
};
use crate::{
    Context, QueryError,
    catalog::Pin,
    output::{ResultFormat, TABLE_ORDER_SETTING, is_bedmethyl},
    queries::Started,
};

const BED: RecordFormat = RecordFormat::Features(FeatureFormat::Bed);
/// A position and a value. A bedGraph that has its value in the fourth column is written as a relative of BED.
const TRACK: RecordFormat = RecordFormat::Features(FeatureFormat::BedGraph);

/// Starts a query, and the work that writes its rows.
pub(super) async fn begin(
    context: &mut Context<'_>,
    pin: Pin,
    query: (&Query, &str),
    options: &Options,
    target: &Target,
) -> Result<Working, QueryError> {
    context.limit_time();
    let planner = Planner { context, pin: &pin, query, options, target };
    let records = match target.records()?.zip(target.kind) {
        Some((mut format, FileKind { kind, .. })) => {
            let executor = executor(context, kind)?;
            let planned = |format| {
                executor.plan_records(
                    pin.catalog(),
                    query,
                    kind,
                    if format == TRACK { with_score } else { Ok },
                )
            };
            let mut plan = planned(format)?;
            if target.is_bedgraph() && !planner.has_value_first(&plan, kind).await? {
                (format, plan) = (TRACK, planned(TRACK)?);
            }
            let has = |name| plan.schema().index_of(name).is_ok();
            let are_pairs = target.is_bedpe() && (has("chrom2") || !has("attributes"));
            let is_methylation = format == BED && target.big.is_none() && is_bedmethyl(plan.schema());
            if are_pairs || is_methylation { None } else { planner.records(plan, format, kind).await? }
        }
        None => None,
    };
    let planned = match records {
        Some((prepared, records)) => (prepared, Content::Records(Box::new(records))),
        None => planner.rows()?,
    };
    start(context, planned, pin, (options, target)).await
}

/// Starts a planned query, and the work that writes its rows.
pub(super) async fn start(
    context: &mut Context<'_>,
    (prepared, content): (Prepared, Content),
    pin: Pin,
    (options, target): (&Options, &Target),
) -> Result<Working, QueryError> {
    let values = values(context, &prepared, target)?;
    let Started { rows, permit, .. } = context.start(&prepared, values, pin).await?;
    let sink = Sink {
        content,
        target: target.clone(),
        options: Options { cram: cram_options(context, options), ..options.clone() },
        spill_folder: context.session.executor().spill_directory().to_owned(),
        warnings: context.registration.usage().warnings().clone(),
    };
    Ok(sink.begin(rows, permit))
}

/// Returns the values of the parameters; those of an `INSERT` are in its plan.
fn values(
    context: &Context<'_>,
    prepared: &Prepared,
    target: &Target,
) -> Result<Option<ParamValues>, QueryError> {
    if target.sources.is_some() { Ok(None) } else { context.values(prepared) }
}

/// Returns the executor for records of a kind.
pub(super) fn executor(context: &Context<'_>, kind: TableKind) -> Result<Executor, QueryError> {
    executor_with(context, ResultFormat::Sam.setting().filter(|_| kind == TableKind::Alignments))
}

/// Returns an executor with the setting, name and value, that a format needs.
fn executor_with(context: &Context<'_>, setting: Option<(&str, &str)>) -> Result<Executor, QueryError> {
    let Context { session, registration, parameters, .. } = context;
    let changed = setting.map(|(name, value)| session.with_setting(name, value)).transpose()?;
    Ok(changed.as_ref().unwrap_or(session).executor_for(registration).with_parameters(parameters.clone()))
}

pub(super) struct Planner<'a> {
    pub(super) context: &'a Context<'a>,
    pub(super) pin: &'a Pin,
    pub(super) query: (&'a Query, &'a str),
    pub(super) options: &'a Options,
    pub(super) target: &'a Target,
}

impl Planner<'_> {
    /// Whether the rows, written as a BED, have the value of a track in the fourth column.
    async fn has_value_first(&self, plan: &RecordPlan, kind: TableKind) -> Result<bool, QueryError> {
        let schema = plan.schema();
        if BED.missing(schema).is_none() {
            let files = self.origins(plan, kind).await?.files;
            return Ok(!files.is_empty()
                && files.iter().all(|file| file.feature_format() == Some(FeatureFormat::BedGraph)));
        }
        let first =
            schema.fields().iter().position(|field| !matches!(&**field.name(), "chrom" | "start" | "end"));
        let is_number = first.is_some_and(|first| schema.field(first).data_type().is_numeric());
        let has_numbers = schema.fields().iter().filter(|field| field.data_type().is_numeric()).count() > 2;
        Ok(value_of_track(schema).map_or(is_number || !has_numbers, |value| Some(value) == first))
    }

    /// Plans a file of rows with any columns.
    fn rows(&self) -> Result<(Prepared, Content), QueryError> {
        let is_bed = self.target.is_bedpe() || self.target.ending == "bedmethyl";
        let format = if is_bed { ResultFormat::Bed } else { self.target.format()? };
        self.options.check(None)?;
        let (name, value) = TABLE_ORDER_SETTING;
        let executor = executor_with(self.context, format.setting())?.with_setting(name, value)?;
        let mut plan = executor.plan(self.pin.catalog(), self.query.0, self.query.1)?;
        if let Some(source) = &self.options.source {
            plan = of_source(plan, source)?;
        }
        if self.target.is_bedpe() {
            plan = super::pairs::in_order(plan)?;
        } else if format == ResultFormat::Bed
            && self.target.has_index(self.options)
            && !self.query.0.is_ordered()
        {
            plan = super::indexed_bed::sorted(plan)?;
        }
        let prepared = executor.optimize(self.pin.catalog(), plan)?;
        format.check(prepared.schema()).map_err(refused)?;
        if self.target.analysis == Some(AnalysisFile::Matrix) {
            super::matrix::column_of_cells(prepared.schema())?;
            if self.target.is_for_client() || self.options.partition.is_some() {
                return Err(refused(
                    "a matrix is three files, so it can be neither partitioned nor sent to a client",
                ));
            }
        }
        if format == ResultFormat::Bed && prepared.schema().index_of("genotypes").is_ok() {
            let warning = Warning::new(
                WarningCode::NotWritten,
                "this BED is a text of intervals, not the genotypes of PLINK",
            );
            self.context
                .registration
                .usage()
                .warnings()
                .report(warning.with_hint("COPY … TO 'name.bed' (FORMAT plink) writes those"))?;
        }
        match self.options.partition.as_ref().filter(|column| prepared.schema().index_of(column).is_err()) {
            Some(column) => Err(refused(format!("the rows have no column `{column}`"))),
            None => Ok((prepared, Content::Rows(format))),
        }
    }

    /// Plans a file of records; `None` if it is a BED whose rows are no such records, and are written column by column.
    pub(super) async fn records(
        &self,
        mut plan: RecordPlan,
        format: RecordFormat,
        kind: TableKind,
    ) -> Result<Option<(Prepared, Records)>, QueryError> {
        let executor = executor(self.context, kind)?;
        let takes_any_rows = format == BED && self.target.format().is_ok();
        let Some(mut columns) = self.columns(&plan, (format, kind), takes_any_rows)? else { return Ok(None) };
        let (mut origins, catalog) = (self.origins(&plan, kind).await?, self.pin.catalog());
        let read = || Relation::named_by(catalog, self.query.0, self.query.1);
        let hides_others = self.context.session.hides_samples(catalog, read);
        if hides_others {
            origins.files.iter_mut().for_each(|file| file.header = without_history(&file.header));
            let names = ["read_group", "sample"].iter().filter_map(|name| plan.schema().index_of(name).ok());
            columns.read.extend(Vec::from_iter(names.filter(|index| !columns.read.contains(index))));
        }
        let may_be_rows = takes_any_rows
            && (origins.files.is_empty()
                || plan.changes("type")
                || !origins.files.iter().all(Origin::is_bed));
        if may_be_rows
            && !plan.tables.is_empty()
            && !origins.files.is_empty()
            && !origins.files.iter().any(Origin::is_bed)
        {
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
        let definitions = self.definitions(&plan, &columns.added, kind).await?;
        plan.follow_alleles(&definitions)?;
        let arrangement = Arrangement {
            columns: &columns.read,
            source: self.options.source.as_deref(),
            partition: self.options.partition.as_deref().filter(|_| !is_by_call),
            sorted: None,
        };
        let is_changed = !columns.added.is_empty() || plan.unchanged.len() < plan.schema().fields().len();
        let keeps_its_order = self.query.0.is_ordered()
            && self.target.big.is_none()
            && (kind == TableKind::Alignments || (format == BED && is_changed));
        let (prepared, is_sorted) =
            self.arrange(&executor, &plan, arrangement, (&origins, keeps_its_order)).await?;
        self.warn_of_names(&plan, &origins, kind)?;
        let records = Records {
            format,
            allele_counts: self.allele_counts(&plan, &origins),
            definitions,
            added: columns.added,
            origins,
            is_sorted,
            may_be_rows,
            hides_others,
            is_by_call,
            is_by_source: arrangement.partition == Some("source")
                && !plan.changes("source")
                && !plan.changes("genotypes"),
            is_for_table: self.target.sources.is_some(),
            plan,
        };
        Ok(Some((prepared, records)))
    }

    fn allele_counts(&self, plan: &RecordPlan, origins: &Origins) -> AlleleCounts {
        let is_noted = || origins.files.iter().any(|file| Note::Subset.all(&file.header).next().is_some());
        match &self.target.sources {
            _ if self.target.is_plink || !(plan.lacks_calls() || !plan.is_cohort() && is_noted()) => {
                AlleleCounts::Kept
            }
            Some(sources) if sources.is_copy => AlleleCounts::Noted,
            _ => AlleleCounts::Recounted,
        }
    }

    /// Warns if the variants of one file get its names of contigs, and the table shows those of a reference.
    fn warn_of_names(&self, plan: &RecordPlan, origins: &Origins, kind: TableKind) -> Result<(), QueryError> {
        let ([file], TableKind::Variants, None) = (&origins.files[..], kind, &self.target.sources) else {
            return Ok(());
        };
        let mut names = file.contigs.iter().zip(origins.contigs.iter()).filter(|_| !plan.changes("chrom"));
        let Some((own, shown)) = names.find(|(own, shown)| own.name != shown.name) else { return Ok(()) };
        let message = format!(
            "the file has the contig names of '{}', such as `{}` for `{}`",
            file.summary.name, own.name, shown.name
        );
        let warning = Warning::new(WarningCode::ContigAlias, message)
            .with_hint("a copy made with CREATE TABLE … AS is exported with the names of the reference");
        Ok(self.context.registration.usage().warnings().report(warning)?)
    }

    /// Sorts out the columns of a plan; `None` if they are no records, and the file `takes_any_rows`.
    fn columns(
        &self,
        plan: &RecordPlan,
        (format, kind): (RecordFormat, TableKind),
        takes_any_rows: bool,
    ) -> Result<Option<ColumnUse>, QueryError> {
        let mut columns = format.columns(plan.schema(), &plan.unchanged);
        // A position is enough for a bigWig or bigBed, as for GFF3.
        let like = if self.target.big.is_some() || format == TRACK {
            RecordFormat::Features(FeatureFormat::Gff3)
        } else {
            format
        };
        match like.missing(plan.schema()) {
            missing if takes_any_rows && (missing.is_some() || !columns.lost.is_empty()) => return Ok(None),
            Some(missing) => {
                let name = if self.target.sources.is_some() { "the table" } else { format.name() };
                let message =
                    format!("{name} needs the columns {}: no `{missing}`", like.needed().join(", "));
                let other =
                    plan.schema().fields().iter().find(|field| field.name().eq_ignore_ascii_case(missing));
                let hint = other.map(|field| {
                    format!("the case of the name differs: write \"{}\" AS \"{missing}\"", field.name())
                });
                return Err(QueryError::invalid(message)
                    .with_hint(hint.as_deref().unwrap_or("SELECT * gives whole records")));
            }
            None => self.options.check(Some(kind))?,
        }
        if format == TRACK {
            columns.lost.append(&mut columns.added);
            columns.lost.retain(|_| self.target.big.is_none());
            columns.read = ["chrom", "start", "end", "score"]
                .iter()
                .flat_map(|name| plan.schema().index_of(name))
                .collect();
        }
        if kind == TableKind::Alignments && columns.added.iter().any(|tag| tag == "RG") {
            let message = "the tag RG is written from the column `read_group`";
            return Err(QueryError::invalid(message).with_hint("write REPLACE (… AS read_group)"));
        }
        Ok(Some(columns))
    }

    /// Plans the rows in their order for the file; also returns whether that is by coordinates.
    async fn arrange<'a>(
        &self,
        executor: &Executor,
        plan: &RecordPlan,
        arrangement: Arrangement<'a>,
        (origins, keeps_its_order): (&'a Origins, bool),
    ) -> Result<(Prepared, bool), QueryError> {
        let prepared = executor.optimize(self.pin.catalog(), plan.arranged(arrangement)?)?;
        // Only a copy of a file's own records may keep an order that is not by coordinates.
        let must_be_sorted = self.target.big.is_some()
            || plan.query.exists(|node| Ok(matches!(node, LogicalPlan::Unnest(_))))?;
        let has_scan_order = origins.has_one_order
            && !(must_be_sorted && origins.lacks_index)
            && self.has_scan_order(executor, &prepared, plan).await?;
        if keeps_its_order || has_scan_order {
            return Ok((prepared, has_scan_order && origins.is_sorted));
        }
        let sorted = plan.arranged(Arrangement { sorted: Some(&origins.contigs), ..arrangement })?;
        Ok((executor.optimize(self.pin.catalog(), sorted)?, true))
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
        if plan.is_lifted() {
            origins.forget_assembly();
        }
        // A copied table has the contigs of the one that it was made of.
        let copied =
            plan.metadata("chrom").and_then(|chrom| chrom.contigs()).filter(|_| plan.tables.is_empty());
        copied
            .iter()
            .flat_map(|contigs| contigs.listed_contigs())
            .try_for_each(|contig| origins.add_contig(contig))?;
        if let Some(sources) = self.target.sources.as_ref().filter(|_| origins.contigs.is_empty()) {
            origins.contigs = sources.contigs.clone();
        }
        if let Some(file) = self.options.cram.reference.clone().filter(|_| kind == TableKind::Features) {
            origins.add_lengths(file).await?;
        }
        if kind == TableKind::Alignments && origins.files.is_empty() && origins.contigs.is_empty() {
            return Err(QueryError::invalid("alignments need the contigs of a table of alignments")
                .with_hint("INSERT them into a table that has reads, or that was created with a REFERENCE"));
        }
        if self.target.is_plink && origins.files.is_empty() {
            let warning = Warning::new(
                WarningCode::NotWritten,
                "a plain table keeps no families, sexes or phenotypes for the .fam",
            );
            self.context
                .registration
                .usage()
                .warnings()
                .report(warning.with_hint("export the loaded table, or a view of it"))?;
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
        let values = values(self.context, prepared, self.target)?;
        Ok(self.context.physical(executor, prepared, values).await?.keeps_order())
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
            TRACK => "PARTITION_BY writes a track for each value of a column",
            _ => "a column of single values or lists is written if AS gives it a plain name of its own",
        };
        let warning = Warning::new(WarningCode::NotWritten, message).with_hint(hint);
        Ok(self.context.registration.usage().warnings().report(warning)?)
    }
}
