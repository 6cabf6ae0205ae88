//! `genomdb load`: loads files into a table, each whole or not at all.

mod content;
mod directory;
mod link;
mod listing;
mod notes;
mod pipe;
mod records;
mod server;

use std::{path::Path, process::ExitCode, sync::Arc, time::Duration};

use genomdb_engine::{CancelToken, FileLoad, LoadError, LoadReport, Node, Observer};
use genomdb_formats::{OnBadRecord, Source};
use indicatif::{HumanBytes, HumanCount};

#[expect(deprecated)]
pub use crate::compat::run_load as run;
use crate::{args::LoadArgs, command, connection::ConnectionTarget, exit, progress::LoadBar};

/// Runs `genomdb load`.
pub(crate) fn execute(arguments: &LoadArgs) -> ExitCode {
    if arguments.link {
        return link::run(arguments);
    }
    server::target(arguments).map_or_else(|code| code, |server| run_at(arguments, server))
}

fn run_at(arguments: &LoadArgs, server: Option<ConnectionTarget>) -> ExitCode {
    if arguments.name.is_some() && arguments.files.len() > 1 {
        eprintln!("error: --name gives one source its name, and there are {} files", arguments.files.len());
        return ExitCode::from(exit::USAGE);
    }
    if arguments.follow && arguments.files.len() > 1 {
        eprintln!("error: --follow takes one directory or pipe");
        return ExitCode::from(exit::USAGE);
    }
    let template = match template(arguments) {
        Ok(template) => template,
        Err(reason) => {
            eprintln!("error: {reason}");
            return ExitCode::from(exit::USAGE);
        }
    };
    if let Some(server) = server {
        return server::load(arguments, &server).err().unwrap_or(ExitCode::from(exit::DONE));
    }
    let (runtime, node) = match command::open(&arguments.data) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let cancel = CancelToken::new();
    let watcher = runtime.spawn(watch(cancel.clone()));
    let loader = Loader { node: &node, arguments, template, cancel };
    let code = arguments.files.iter().try_for_each(|file| runtime.block_on(loader.run(file)));
    watcher.abort();
    let closed = runtime.block_on(node.close());
    match (code, closed) {
        (Err(code), _) => code,
        (Ok(()), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(()), Ok(())) => ExitCode::from(exit::DONE),
    }
}

/// Returns the request for each file of the command, without its path.
fn template(arguments: &LoadArgs) -> Result<FileLoad, String> {
    let mut request = FileLoad {
        dataset: arguments.dataset.clone().unwrap_or_else(|| "main".to_owned()),
        table: arguments.into.clone().unwrap_or_default(),
        name: arguments.name.clone(),
        sample: arguments.sample.clone(),
        reference: arguments.reference.clone(),
        replace: arguments.replace,
        force: arguments.force,
        threads: arguments.threads,
        strict: arguments.strict,
        on_bad_record: arguments.on_bad_record,
        ..FileLoad::default()
    };
    request.read.header = arguments.header;
    for (name, value) in
        [("format", &arguments.format), ("delimiter", &arguments.delimiter), ("sheet", &arguments.sheet)]
    {
        value.iter().try_for_each(|value| request.read.set(name, value))?;
    }
    genomdb_engine::load::check_file_names(arguments.files.iter().map(AsRef::as_ref), &request)?;
    Ok(request)
}

/// Cancels the load at Ctrl-C; what it wrote is then taken back before the process ends.
pub(super) async fn watch(cancel: CancelToken) {
    if tokio::signal::ctrl_c().await.is_ok() {
        eprintln!("interrupted: rolling back");
        cancel.cancel();
    }
}

/// The loads of one command.
struct Loader<'a> {
    node: &'a Node,
    arguments: &'a LoadArgs,
    template: FileLoad,
    cancel: CancelToken,
}

impl Loader<'_> {
    async fn run(&self, file: &Path) -> Result<(), ExitCode> {
        let path = (file.as_os_str() != "-").then(|| file.to_owned());
        match self.arguments.follow {
            true if file.is_dir() => directory::follow(self, file).await,
            true => pipe::follow(self, path).await,
            false => {
                self.load(FileLoad { path, ..self.request() }, None).await.map_err(|error| self.fail(&error))
            }
        }
    }

    fn request(&self) -> FileLoad {
        self.template.clone()
    }

    /// Loads one source, and prints its report.
    async fn load(&self, request: FileLoad, source: Option<Source>) -> Result<(), LoadError> {
        let bar: Arc<dyn Observer> = Arc::new(LoadBar::new(self.arguments.quiet));
        let report = self.node.load_file(&request, source, &bar, &self.cancel).await?;
        drop(bar);
        if !self.arguments.quiet {
            report.warnings().iter().for_each(|warning| eprintln!("warning: {warning}"));
            println!("{}", summary(&report));
        }
        Ok(())
    }

    /// Prints an error, and returns its exit code.
    fn fail(&self, error: &LoadError) -> ExitCode {
        if self.cancel.is_cancelled() {
            return ExitCode::from(exit::INTERRUPTED);
        }
        let is_out_of_reach = matches!(error, LoadError::Storage(error) if error.is_unreachable());
        let code = exit::fail(if is_out_of_reach { exit::UNREACHABLE } else { exit::FAILED }, error);
        if let Some(hint) = hint(error, self.arguments) {
            eprintln!("hint: {hint}");
        }
        code
    }
}

fn failed(error: impl std::error::Error + 'static) -> ExitCode {
    exit::fail(exit::FAILED, &error)
}

/// Returns a hint on how the file loads all the same, if it can.
fn hint(error: &LoadError, arguments: &LoadArgs) -> Option<&'static str> {
    if arguments.strict && error.may_be_warning() {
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
