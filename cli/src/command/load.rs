//! `genomdb load`: loads files into a table, each whole or not at all.

use std::{path::Path, process::ExitCode, sync::Arc, time::Duration};

use genomdb_engine::{CancelToken, LoadError, LoadOptions, LoadReport, LoadRequest, Node, Observer};
use genomdb_formats::OnBadRecord;
use indicatif::{HumanBytes, HumanCount};

use crate::{args::Load, command, exit, progress::LoadBar};

/// Runs `genomdb load`.
pub fn run(arguments: &Load) -> ExitCode {
    if arguments.name.is_some() && arguments.files.len() > 1 {
        eprintln!("error: --name gives one source its name, and there are {} files", arguments.files.len());
        return ExitCode::from(exit::USAGE);
    }
    let options = match options(arguments) {
        Ok(options) => options,
        Err(reason) => {
            eprintln!("error: {reason}");
            return ExitCode::from(exit::USAGE);
        }
    };
    let (runtime, node) = match command::open(&arguments.data) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let cancel = CancelToken::new();
    let watcher = runtime.spawn(watch(cancel.clone()));
    let code = arguments
        .files
        .iter()
        .try_for_each(|file| runtime.block_on(load_file(&node, (arguments, &options), file, &cancel)));
    watcher.abort();
    let closed = runtime.block_on(node.close());
    match (code, closed) {
        (Err(code), _) => code,
        (Ok(()), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(()), Ok(())) => ExitCode::from(exit::DONE),
    }
}

fn options(arguments: &Load) -> Result<LoadOptions, String> {
    let mut options = LoadOptions::default();
    options.replace = arguments.replace;
    for (name, value) in
        [("format", &arguments.format), ("delimiter", &arguments.delimiter), ("sheet", &arguments.sheet)]
    {
        value.iter().try_for_each(|value| options.read.set(name, value))?;
    }
    genomdb_engine::load::check_names(arguments.files.iter().map(AsRef::as_ref), &options)?;
    Ok(options)
}

/// Cancels the load at Ctrl-C; what it wrote is then taken back before the process ends.
async fn watch(cancel: CancelToken) {
    if tokio::signal::ctrl_c().await.is_ok() {
        eprintln!("interrupted: rolling back");
        cancel.cancel();
    }
}

async fn load_file(
    node: &Node,
    (arguments, options): (&Load, &LoadOptions),
    file: &Path,
    cancel: &CancelToken,
) -> Result<(), ExitCode> {
    let request = LoadRequest {
        path: (file.as_os_str() != "-").then(|| file.to_owned()),
        table: arguments.into.clone().unwrap_or_default(),
        name: arguments.name.clone(),
        sample: arguments.sample.clone(),
        reference: arguments.reference.clone(),
        header: arguments.header,
        force: arguments.force,
        threads: arguments.threads,
        strict: arguments.strict,
        on_bad_record: arguments.on_bad_record,
        ..LoadRequest::default()
    };
    let bar: Arc<dyn Observer> = Arc::new(LoadBar::new(arguments.quiet));
    let result = node.load_with((&request, options.clone()), None, &bar, cancel).await;
    drop(bar);
    match result {
        Ok(report) => {
            if !arguments.quiet {
                report.warnings().iter().for_each(|warning| eprintln!("warning: {warning}"));
                println!("{}", summary(&report));
            }
            Ok(())
        }
        Err(_) if cancel.is_cancelled() => Err(ExitCode::from(exit::INTERRUPTED)),
        Err(error) => {
            let is_out_of_reach = matches!(&error, LoadError::Storage(error) if error.is_out_of_reach());
            let code = exit::fail(if is_out_of_reach { exit::UNREACHABLE } else { exit::FAILED }, &error);
            if let Some(hint) = hint(&error, arguments) {
                eprintln!("hint: {hint}");
            }
            Err(code)
        }
    }
}

/// Returns a hint on how the file loads all the same, if it can.
fn hint(error: &LoadError, arguments: &Load) -> Option<&'static str> {
    if arguments.strict && error.may_be_slip() {
        return Some(
            "without --strict, files that samtools reads are loaded, with warnings for violations of the \
             specification",
        );
    }
    let can_skip = error.is_of_bad_record() && arguments.on_bad_record == OnBadRecord::Fail;
    can_skip.then_some("with --on-bad-record skip, unreadable records are rejected, and the rest is loaded")
}

fn summary(report: &LoadReport) -> String {
    let rate = report.records as f64 / report.duration.max(Duration::from_millis(1)).as_secs_f64();
    format!(
        "{}: {} records into `{}` in {:.1} s ({}/s), {} stored",
        report.name,
        HumanCount(report.records),
        report.table_name,
        report.duration.as_secs_f64(),
        HumanCount(rate as u64),
        HumanBytes(report.stored_bytes),
    )
}
