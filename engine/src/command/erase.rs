//! `ERASE SAMPLE`.

use datafusion::physical_plan::memory::MemoryStream;
use genomdb_grammar::ast::Text;
use genomdb_loader::{VersionPin, expect_layout_16};

use super::vacuum;
use crate::{
    Answer, Context, QueryError,
    erasure::{
        Eraser,
        report::{REMAINS, Report, SCHEMA, Search},
    },
};

pub(super) async fn run(context: &Context<'_>, samples: &[Text], is_dry: bool) -> Result<Answer, QueryError> {
    context.node.storage().expect_folder()?;
    // The report counts the readers so far.
    let _later = context.node.flush_audit().await;
    let eraser = Eraser::of(context.node);
    let (own, all) = (eraser.clone(), Vec::from_iter(samples.iter().map(|name| name.value.clone())));
    let first = context.write(move |storage, cancel| {
        let ((pin, catalog), mut report) = (VersionPin::newest(storage)?, Report::default());
        let ((erasures, names), state) =
            (own.erasures_of(&catalog, &all)?, if is_dry { "to erase" } else { "erased" });
        let search = Search { eraser: &own, erasures: &erasures, names: &all, cancel };
        let tables = catalog.tables.iter().map(|table| own.find(table, (&erasures, &all), cancel));
        let found = tables.filter_map(Result::transpose).collect::<Result<Vec<_>, _>>()?;
        for name in all.iter().filter(|name| found.iter().all(|found| !found.samples.contains(name))) {
            report.add("not found", "sample", name, "no table has it now");
        }
        found.iter().for_each(|found| report.add_found(state, found));
        search.rejected(&catalog, &found, state, &mut report)?;
        report.add(
            state,
            "history",
            "all tables",
            "dropped data, and the stored results of earlier versions",
        );
        if is_dry {
            Search { names: &names, ..search }.remains(&catalog, &found, &mut report)?;
        } else {
            expect_layout_16(storage, "ERASE SAMPLE")?;
            erasures.store(storage, None)?;
            drop(pin);
            own.erase((&erasures, &all), |_| true, cancel)?;
        }
        Ok((erasures, names, report))
    });
    let (erasures, names, mut report) = first.await?;
    if !is_dry {
        super::index::forget_dropped(context.node).await?;
        let (own, done) = (eraser.clone(), erasures.clone());
        for warning in
            context.write(move |_, cancel| vacuum::purge(&own, &done, cancel)).await?.into_warnings()?
        {
            report.add(REMAINS, "dropped data", "", warning);
        }
        let rest = context.write(move |storage, cancel| {
            let (_pin, catalog) = VersionPin::newest(storage)?;
            Search { eraser: &eraser, erasures: &erasures, names: &names, cancel }
                .remains(&catalog, &[], &mut report)
                .map(|()| report)
        });
        report = rest.await?;
    }
    report.add(
        REMAINS,
        "outside",
        "files and clients",
        "loaded files, earlier exports, temporary tables, and backups that are not listed",
    );
    Ok(Answer::Rows(Box::pin(MemoryStream::try_new(vec![report.rows()], SCHEMA.clone(), None)?)))
}
