//! `ERASE SAMPLE`. Once the erasure is stored, a step that fails is a row of the report, and an error follows the rows.

use datafusion::{error::DataFusionError, physical_plan::stream::RecordBatchStreamAdapter};
use genomdb_grammar::ast::Text;
use genomdb_loader::{
    CancelToken, Erasures, LoadError,
    catalog::upgrade::{expect_layout_16, expect_layout_18},
    people::Choice,
};

use crate::{
    Context, QueryError, StatementResult,
    erasure::{
        Eraser, ErasureRequest, name_of,
        purge::purge,
        report::{REMAINS, Report, SCHEMA, Search},
    },
};

pub(crate) async fn run(
    context: &Context<'_>,
    samples: &[Text],
    is_dry: bool,
) -> Result<StatementResult, QueryError> {
    let turn = &context.node.locks.erasure;
    let _turn = context.registration.unless_stopped(async { Ok::<_, QueryError>(turn.lock().await) }).await?;
    // The report counts the readers so far.
    let _later = context.node.flush_audit().await;
    let eraser = Eraser::of(context.node);
    let (own, names) = (eraser.clone(), Vec::from_iter(samples.iter().map(|name| name.value.clone())));
    let (request, mut report) = context.write(move |_, cancel| erase(&own, &names, is_dry, cancel)).await?;
    if !is_dry {
        let forgotten = super::index::forget_dropped(context.node).await;
        report.attempt("indexes", "", forgotten);
        report = context.write(move |_, cancel| finish(&eraser, &request, report, cancel)).await?;
    }
    report.add(
        REMAINS,
        "outside",
        "files and clients",
        "loaded files, earlier exports, temporary tables, and backups that are not listed",
    );
    let failure = report.failure().inspect(|error| context.registration.query().fail(error));
    let failure = failure.map(|error| Err(DataFusionError::External(Box::new(error))));
    let rows = futures::stream::iter([Ok(report.rows())].into_iter().chain(failure));
    Ok(StatementResult::Rows(Box::pin(RecordBatchStreamAdapter::new(SCHEMA.clone(), rows))))
}

/// Takes the people out of all tables, unless it `is_dry`; returns them with all their names.
fn erase(
    eraser: &Eraser,
    given: &[String],
    is_dry: bool,
    cancel: &CancelToken,
) -> Result<(ErasureRequest, Report), LoadError> {
    let (database, state) = (&eraser.database, if is_dry { "to erase" } else { "erased" });
    let ((pin, catalog), mut report) = (database.pin_newest()?, Report::default());
    let (tables, earlier) = (eraser.census(&catalog, |_| true, cancel)?, Erasures::read(database, &catalog)?);
    let Choice { erasures, own_names, all_names, unknown, namesakes, shared } =
        Choice::of(&catalog, &tables, given, &earlier)?;
    // An interrupted erasure may have forgotten the names by which the statement found its people.
    let mut request = ErasureRequest::new(erasures.and(earlier.unfinished_in(&earlier)), &tables, &own_names);
    request.all_names.extend(all_names);
    // The census could not look for the names in the headers; an erasure does so as it reaches each table.
    let planned = tables.iter().filter_map(|own| match is_dry {
        true => eraser.find(&catalog, &own.table, &request, cancel).ok()?,
        false => request.traces_in(own),
    });
    let (planned, mut rejected) = (Vec::from_iter(planned), Report::default());
    for name in unknown.iter().filter(|name| planned.iter().all(|found| !found.samples.contains(name))) {
        report.add("not found", "sample", name, "no table has it now");
    }
    Search { eraser, request: &request, cancel }.rejected(&catalog, &planned, state, &mut rejected);
    if is_dry {
        planned.iter().for_each(|found| report.add_traces(state, found));
    } else {
        expect_layout_16(database, "ERASE SAMPLE")?;
        expect_layout_18(database, "ERASE SAMPLE")?;
        request.erasures.store(database, None)?;
        drop(pin);
        let erased = eraser.erase(&request, |_| true, cancel)?;
        erased.found.iter().for_each(|found| report.add_traces(state, found));
        for (table, error) in erased.failures {
            report.fail("table", &table.as_deref().map(name_of).unwrap_or_default(), &error);
        }
    }
    report.append(rejected);
    report.add(state, "history", "all tables", "dropped data, and the stored results of earlier versions");
    shared.iter().for_each(|(table, samples)| report.add_shared_rows(state, table, samples));
    namesakes.iter().for_each(|(table, samples)| report.add_namesakes(table, samples));
    if is_dry {
        Search { eraser, request: &request, cancel }.remains(&catalog, &planned, &mut report)?;
    }
    Ok((request, report))
}

/// Erases the dropped data, and adds the locations that may still hold the people.
fn finish(
    eraser: &Eraser,
    request: &ErasureRequest,
    mut report: Report,
    cancel: &CancelToken,
) -> Result<Report, LoadError> {
    let applied = report.failure().is_none().then_some(&request.erasures);
    if let Some(left) = report.attempt("dropped data", "", purge(eraser, applied, cancel)) {
        left.warnings.into_iter().for_each(|warning| report.add(REMAINS, "dropped data", "", warning));
        left.failures.iter().for_each(|failure| report.fail("dropped data", "", failure));
    }
    if let Some((_pin, catalog)) = report.attempt("table", "", eraser.database.pin_newest()) {
        Search { eraser, request, cancel }.remains(&catalog, &[], &mut report)?;
    }
    Ok(report)
}
