//! Writes what a query selects: into one file, or into one for each value of a column.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use arrow::{array::AsArray as _, compute::cast, datatypes::DataType};
use datafusion::{execution::SendableRecordBatchStream, logical_expr::LogicalPlan};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_formats::{Header, sam};
use genomdb_genome::{
    alignment::Records,
    schema::{CONTIG_NUMBER, LINE},
};
use genomdb_grammar::ast::Query;
use genomdb_layout::catalog::TableKind;
use genomdb_loader::{CancelToken, LoadError};
use genomdb_planner::written;
use tokio::{runtime::Handle, task::JoinHandle};

use super::{
    Options, Working, cram_options, executor_for,
    file::{OpenFile, Piece},
    finish,
    make::Maker,
    origins::Origins,
    partition::{Part, Route, parts},
    query_of, refused,
    target::Target,
    unchanged,
};
use crate::{
    Context, QueryError,
    blocking::ended,
    catalog::Pin,
    context::Started,
    output::{self, Format},
};

/// The files that are written at once; for more, the query runs again.
const FILES_AT_ONCE: usize = 256;

/// The form that the rows of a query take in their file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// Rows of any columns.
    Rows(Format),
    /// Alignments with a header.
    Reads,
    /// Variants or features, as the lines of their file.
    Lines(TableKind),
}

impl Form {
    /// Decides on the form of a query's rows in a file of records of a `kind`, and finds the files that they come from.
    /// `plan` gives the rows with all columns from which files are written again.
    async fn of_records(
        context: &Context<'_>,
        pin: &Pin,
        (query, text, plan): (&Query, &str, &LogicalPlan),
        (kind, target, options): (TableKind, &Target, &Options),
    ) -> Result<(Self, Option<Origins>), QueryError> {
        let mut found = Origins::all_of(context, pin.catalog(), (query, text), kind).await?;
        let count = found.len();
        let only = found.pop().filter(|_| count == 1);
        let schema = plan.schema().inner();
        let form = if kind == TableKind::Alignments {
            output::check(Format::Sam, schema).map_err(refused)?;
            Self::Reads
        } else {
            let columns = unchanged::columns(kind);
            let whole = unchanged::check(plan, &columns);
            // A column that divides the files need not be in them.
            let has_more = schema.fields().len() > columns.fields().len() && options.partition.is_none();
            // Rows with places are BED, too.
            match target.format() {
                Ok(format) if whole.is_err() || has_more || only.is_none() => {
                    return Ok((Self::Rows(format), None));
                }
                _ => whole.map(|()| Self::Lines(kind))?,
            }
        };
        only.map(|only| (form, Some(only))).ok_or_else(|| {
            let name = kind.name();
            let message = format!(
                "a file of {name} needs the header of exactly one such table; the query reads {count}"
            );
            QueryError::invalid(message)
        })
    }

    /// Checks that the files have lines of the target's format. Any features can be rows of BED instead.
    fn for_files(self, origins: &Origins, target: &Target) -> Result<Self, QueryError> {
        if self == Self::Lines(TableKind::Variants) && origins.files.is_empty() {
            return Err(QueryError::invalid("the table has no file, whose header a VCF needs"));
        }
        let (Self::Lines(TableKind::Features), Some(kind)) = (self, target.kind) else { return Ok(self) };
        if target.ending == "wig" {
            return Err(QueryError::invalid(
                "a wiggle line has a position only in the context of its whole file",
            )
            .with_hint("SELECT chrom, start, end, score gives the rows of a .bedgraph"));
        }
        match origins.files.iter().try_for_each(|file| kind.takes(&file.summary)) {
            Ok(()) => Ok(self),
            Err(_) if target.ending == "bed" => Ok(Self::Rows(Format::Bed)),
            Err(other) => Err(other),
        }
    }

    /// Returns the kind of the records whose header stands in the file.
    const fn kind(self) -> Option<TableKind> {
        match self {
            Self::Rows(_) => None,
            Self::Reads => Some(TableKind::Alignments),
            Self::Lines(kind) => Some(kind),
        }
    }

    /// Returns the format whose setting gives the query the columns that the file needs.
    pub(super) const fn format(self) -> Format {
        match self {
            Self::Rows(format) => format,
            Self::Reads | Self::Lines(_) => Format::Sam,
        }
    }
}

/// A query whose rows become files.
struct Selection<'a> {
    /// The text of the query as it was given.
    inner: &'a str,
    form: Form,
    options: &'a Options,
    pin: Pin,
}

impl Selection<'_> {
    /// Returns the query that gives the rows of the files, in the order of their places if they have another one.
    fn text(&self, needs_order: bool) -> String {
        let columns = match (self.form, &self.options.partition) {
            (Form::Lines(_), partition) => {
                let mut columns: Vec<String> =
                    [CONTIG_NUMBER, "start", "end", "source", "record", LINE].map(written).to_vec();
                let more = partition.as_deref().filter(|_| !self.is_by_call()).map(written);
                columns.extend(more.filter(|more| !columns.contains(more)));
                columns.join(", ")
            }
            _ => "*".to_owned(),
        };
        let source = self.options.source.as_ref();
        let source = source.map(|name| format!(" WHERE source = '{}'", name.replace('\'', "''")));
        let order = match (needs_order, self.form) {
            (false, _) => String::new(),
            (true, Form::Lines(_)) => format!(" ORDER BY {CONTIG_NUMBER}, start, source, record"),
            (true, _) => format!(" ORDER BY {CONTIG_NUMBER}, start"),
        };
        if columns == "*" && source.is_none() && order.is_empty() {
            return self.inner.to_owned();
        }
        // A comment may stand at the end of the query.
        format!("SELECT {columns} FROM ({}\n) AS selected{}{order}", self.inner, source.unwrap_or_default())
    }

    /// Tells whether each sample of variants gets a file.
    fn is_by_call(&self) -> bool {
        self.form == Form::Lines(TableKind::Variants) && self.options.partition.as_deref() == Some("sample")
    }

    /// Returns the values that a column of the rows has.
    async fn values(
        &self,
        context: &mut Context<'_>,
        column: &str,
    ) -> Result<Vec<Option<String>>, QueryError> {
        let (inner, column) = (self.inner, written(column));
        let text = format!("SELECT DISTINCT {column} FROM ({inner}\n) AS selected ORDER BY 1");
        let mut started = self.start(context, &text).await?;
        let mut values = Vec::new();
        while let Some(batch) = started.rows.next().await {
            let column = cast(batch?.column(0), &DataType::Utf8).map_err(refused)?;
            values.extend(column.as_string::<i32>().iter().map(|value| value.map(str::to_owned)));
        }
        Ok(values)
    }

    async fn start(&self, context: &mut Context<'_>, text: &str) -> Result<Started, QueryError> {
        let executor = executor_for(context, self.form.format())?;
        let prepared = executor.prepare(self.pin.catalog(), &query_of(text)?, text)?;
        context.start_once(&prepared, self.pin.clone()).await
    }

    /// Leaves the files of the table whose records the query selects.
    async fn narrow(&self, context: &mut Context<'_>, origins: &mut Origins) -> Result<(), QueryError> {
        if let Some(source) = &self.options.source {
            origins.retain(&BTreeSet::from([source.clone()]));
            return match origins.files.is_empty() {
                true => Err(QueryError::invalid(format!("the query reads no file '{source}'"))
                    .with_hint("SHOW SOURCES lists them")),
                false => Ok(()),
            };
        }
        if origins.files.len() > 1 {
            let found = self.values(context, "source").await?.into_iter().flatten().collect::<BTreeSet<_>>();
            if !found.is_empty() {
                origins.retain(&found);
            }
        }
        Ok(())
    }

    /// Returns the files that are written.
    async fn parts(
        &self,
        context: &mut Context<'_>,
        origins: Option<&Origins>,
        path: &Path,
    ) -> Result<Vec<Part>, QueryError> {
        let chosen = match (&self.options.samples, origins.and_then(|origins| origins.files.first())) {
            (Some(names), Some(file)) => Some(super::places_of(names, &file.summary)?),
            _ => None,
        };
        let Some(column) = &self.options.partition else {
            return Ok(vec![Part { path: path.to_owned(), value: None, samples: chosen }]);
        };
        if !self.is_by_call() {
            let parts = parts(path, column, self.values(context, column).await?)?;
            return Ok(parts.into_iter().map(|part| Part { samples: chosen.clone(), ..part }).collect());
        }
        let samples = origins.and_then(|origins| origins.files.first()).map(|file| &file.summary.samples);
        let samples = samples.map(Vec::as_slice).unwrap_or_default();
        let chosen = chosen.unwrap_or_else(|| (0..samples.len()).collect());
        let names = chosen.iter().map(|place| samples.get(*place).cloned()).collect();
        let parts = parts(path, column, names)?.into_iter().zip(chosen);
        Ok(parts.map(|(part, sample)| Part { samples: Some(vec![sample]), value: None, ..part }).collect())
    }
}

/// A query that is ready to fill its files.
pub(super) struct Ready<'a> {
    selection: Selection<'a>,
    /// The query that gives the rows.
    text: String,
    parts: Vec<Part>,
    maker: Arc<Maker>,
}

/// Prepares to write the rows of a query.
pub(super) async fn ready<'a>(
    context: &mut Context<'_>,
    (query, text): (&Query, &'a str),
    options: &'a Options,
    target: &Target,
) -> Result<Ready<'a>, QueryError> {
    let pin = context.node.pin_catalog().await?;
    let kind = target.kind.map(|kind| kind.kind).filter(|kind| *kind != TableKind::Sequences);
    let executor = executor_for(context, if kind.is_some() { Format::Sam } else { target.format()? })?;
    let plan = executor.plan(pin.catalog(), query, text)?;
    let (form, mut origins) = match kind {
        Some(kind) => Form::of_records(context, &pin, (query, text, &plan), (kind, target, options)).await?,
        None => (Form::Rows(target.format()?), None),
    };
    let prepared = executor.optimize(pin.catalog(), plan)?;
    if let Form::Rows(format) = form {
        output::check(format, prepared.schema()).map_err(refused)?;
    }
    options.check(form.kind())?;
    let mut selection = Selection { inner: query.at.0.text(text), form, options, pin };
    if let Some(origins) = &mut origins {
        selection.narrow(context, origins).await?;
        selection.form = form.for_files(origins, target)?;
        if target.ending == "bcf" {
            origins.find_names(context.node, &selection.pin).await?;
            if origins.table.is_none() {
                let filters = selection.values(context, "filter").await?.into_iter().flatten();
                origins.used.filters = filters.flat_map(|names| split(&names)).collect();
            }
        }
    }
    let form = selection.form;
    let planned = executor.physical(&prepared, None, context.registration.usage()).await?;
    // Several files that lie outside come one after the other.
    let is_one = |origins: &Origins| origins.table.is_some() || origins.files.len() == 1;
    let keeps_order = planned.keeps_order() && origins.as_ref().is_none_or(is_one);
    let count = |name: &str| prepared.schema().fields().iter().filter(|field| field.name() == name).count();
    let has_places = form.kind().is_some() && [CONTIG_NUMBER, "start", "source"].map(count) == [1; 3];
    let needs_order = match form {
        Form::Rows(_) => false,
        Form::Reads => !keeps_order && !query.is_ordered() && has_places,
        Form::Lines(_) => !keeps_order,
    };
    let is_sorted = origins.as_ref().is_some_and(|origins| origins.is_sorted);
    let text = selection.text(needs_order);
    let parts = selection.parts(context, origins.as_ref(), &target.path).await?;
    let maker = Arc::new(Maker::new(
        (form, target),
        (options, cram_options(context, options)),
        origins,
        needs_order || keeps_order && is_sorted,
    ));
    Ok(Ready { selection, text, parts, maker })
}

impl Ready<'_> {
    /// Writes all files; returns the number of their rows.
    pub(super) async fn write(&self, context: &mut Context<'_>) -> Result<u64, QueryError> {
        let mut written = 0;
        for parts in self.parts.chunks(FILES_AT_ONCE) {
            let working = self.begin(context, parts.to_vec()).await?;
            written += working.end(context).await?;
        }
        Ok(written)
    }

    /// Begins to write the one file.
    pub(super) async fn begin_one(&self, context: &mut Context<'_>) -> Result<Working, QueryError> {
        self.begin(context, self.parts.clone()).await
    }

    async fn begin(&self, context: &mut Context<'_>, parts: Vec<Part>) -> Result<Working, QueryError> {
        let Started { rows, permit, .. } = self.selection.start(context, &self.text).await?;
        let (work, cancel) = fill_parts(rows, (&self.maker, self.selection.is_by_call()), parts);
        Ok(Working { work, cancel, permit: Some(permit) })
    }
}

fn split(names: &str) -> Vec<String> {
    names.split(';').filter(|name| *name != ".").map(str::to_owned).collect()
}

/// Begins to write rows into some files.
fn fill_parts(
    rows: SendableRecordBatchStream,
    (maker, is_by_call): (&Arc<Maker>, bool),
    parts: Vec<Part>,
) -> (JoinHandle<Result<u64, QueryError>>, CancelToken) {
    let route = match &maker.partition {
        Some(column) if !is_by_call => Route::ByValue {
            column: column.clone(),
            files: parts.iter().map(|part| part.value.clone()).zip(0..).collect(),
        },
        _ => Route::All(parts.len()),
    };
    let (schema, cancel, runtime) = (rows.schema(), CancelToken::new(), Handle::current());
    let pieces = pieces(rows, Arc::new(route), maker.header().map(Arc::new));
    let (maker, watched, index) = (Arc::clone(maker), cancel.clone(), maker.index);
    let work = tokio::task::spawn_blocking(move || {
        let files =
            parts.iter().map(|part| maker.open(part, &schema, &watched)).collect::<Result<Vec<_>, _>>()?;
        let (files, written) = fill(files, pieces, (&runtime, &watched))?;
        for (file, found) in files.into_iter().map(OpenFile::end).collect::<Result<Vec<_>, _>>()? {
            if let Some(file) = file {
                finish(file, found, index)?;
            }
        }
        Ok(written)
    });
    (work, cancel)
}

/// Some rows for each of some files.
type Pieces = BoxStream<'static, Result<Vec<(usize, Piece)>, QueryError>>;

/// Writes pieces as they come; returns the files, and the number of rows.
fn fill(
    mut files: Vec<OpenFile>,
    mut pieces: Pieces,
    (runtime, cancel): (&Handle, &CancelToken),
) -> Result<(Vec<OpenFile>, u64), QueryError> {
    let mut written = 0;
    while let Some(some) = runtime.block_on(pieces.next()) {
        if cancel.is_cancelled() {
            return Err(LoadError::Cancelled.into());
        }
        for (place, piece) in some? {
            if let Some(file) = files.get_mut(place) {
                written += file.write(&piece)?;
            }
        }
    }
    Ok((files, written))
}

/// Divides rows among files, and makes alignments of them if these have a `header`; several batches at a time.
fn pieces(rows: SendableRecordBatchStream, route: Arc<Route>, header: Option<Arc<Header>>) -> Pieces {
    let threads = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut before = 0;
    let batches = rows.map_err(QueryError::from).map_ok(move |batch| {
        let first = before + 1;
        before += batch.num_rows() as u64;
        (first, batch)
    });
    let made = batches.map(move |next| {
        let (route, header) = (Arc::clone(&route), header.clone());
        async move {
            let (first, batch) = next?;
            let work = tokio::task::spawn_blocking(move || {
                let divided = route.divide(batch)?.into_iter();
                let piece = |(file, batch)| match &header {
                    Some(header) => Ok((file, Piece::Reads(reads(&batch, header, first)?))),
                    None => Ok((file, Piece::Rows(batch))),
                };
                divided.map(piece).collect::<Result<Vec<_>, QueryError>>()
            });
            ended(work).await.unwrap_or_else(|| Err(QueryError::invalid("the node is shutting down")))
        }
    });
    made.buffered(threads + 1).boxed()
}

/// Makes alignments of rows, the first of which has this `number` among all.
fn reads(batch: &arrow::array::RecordBatch, header: &Header, number: u64) -> Result<Records, QueryError> {
    let (mut lines, mut records) = (Vec::new(), Records::default());
    let mut writer = output::writer(Format::Sam, batch.schema(), &mut lines).map_err(refused)?;
    writer.write(batch).and_then(|()| writer.finish()).map_err(refused)?;
    sam::read_lines(&lines, header, number, &mut records).map_err(refused)?;
    Ok(records)
}
