//! `genomdb publish`, `genomdb pack` and `genomdb adopt`.

use std::{fs::Permissions, os::unix::fs::PermissionsExt as _, process::ExitCode, sync::Arc};

use genomdb_engine::{CancelToken, Config, FileLoad, LoadError, Node, Observer, backup::Warned};
use indicatif::{HumanBytes, HumanCount};
use tokio::runtime::Handle;

use super::backup::{copy, counted, qualified};
use crate::{
    args::publication::{Adopt, Pack, Publish},
    exit,
    progress::LoadBar,
};

pub(crate) fn publish(Publish { target, tables, data }: &Publish) -> ExitCode {
    copy(data, |node, watch| {
        let names = Vec::from_iter(tables.iter().map(|name| qualified(name)));
        let Warned { value, warnings, .. } = node.publish(&Handle::current(), target, &names, watch)?;
        let (tables, views) = (counted(value.tables as u64, "table"), counted(value.views as u64, "view"));
        let (bytes, written) = (HumanBytes(value.bytes), HumanBytes(value.written));
        Ok(Warned::new(format!("published {tables} and {views}, {bytes}; {written} written"), warnings))
    })
}

pub(crate) fn adopt(Adopt { files, into, dataset, data }: &Adopt) -> ExitCode {
    copy(data, |node, watch| {
        let Warned { value, warnings, .. } = node.adopt(files, (dataset, into.as_deref()), watch)?;
        let (sources, records) = (counted(value.sources as u64, "source"), HumanCount(value.records));
        let mut line = format!("adopted {sources} with {records} records into `{}`", value.table);
        if value.skipped > 0 {
            line += &format!("; skipped {} that it has", counted(value.skipped as u64, "file"));
        }
        Ok(Warned::new(line, warnings))
    })
}

pub(crate) fn pack(arguments: &Pack) -> ExitCode {
    if crate::args::encryption::has_key_flag() {
        eprintln!("warning: a source file is not encrypted; its data is, once `genomdb adopt` has stored it");
    }
    let cancel = CancelToken::new();
    match packed(arguments, &cancel) {
        Ok(()) => ExitCode::from(exit::DONE),
        Err(_) if cancel.is_cancelled() => ExitCode::from(exit::INTERRUPTED),
        Err(error) => exit::fail(exit::FAILED, error.as_ref()),
    }
}

/// Loads the file into a temporary data directory, and writes its source.
fn packed(arguments: &Pack, cancel: &CancelToken) -> Result<(), Box<dyn std::error::Error>> {
    let Pack { file, output, reference, name, sample, strict, threads, quiet } = arguments.clone();
    let mut private = tempfile::Builder::new();
    private.prefix("genomdb-pack").permissions(Permissions::from_mode(0o700));
    let (runtime, directory) =
        (tokio::runtime::Builder::new_multi_thread().enable_all().build()?, private.tempdir()?);
    let _entered = runtime.enter();
    drop(runtime.spawn(super::load::watch(cancel.clone())));
    let node = Node::open(directory.path(), &Config::default())?;
    let path = (file.as_os_str() != "-").then_some(file);
    let request = FileLoad { path, name, sample, reference, threads, strict, ..FileLoad::default() };
    let written = (|| {
        let bar: Arc<dyn Observer> = Arc::new(LoadBar::new(quiet));
        let report = runtime.block_on(node.load_file(&request, None, &bar, cancel))?;
        Ok::<_, LoadError>((node.write_source_file(&report, &output, cancel)?, report))
    })();
    runtime.block_on(node.close())?;
    let (bytes, report) = written?;
    if !quiet {
        report.warnings().iter().for_each(|warning| eprintln!("warning: {warning}"));
        println!(
            "{}: {} records into {}, {}",
            report.name,
            HumanCount(report.records),
            output.display(),
            HumanBytes(bytes)
        );
    }
    Ok(())
}
