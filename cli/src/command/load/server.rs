//! `genomdb load --host`: sends files to a server.

use std::{path::Path, process::ExitCode};

use clap::parser::ValueSource;
use genomdb_formats::OnBadRecord;
use indicatif::{HumanBytes, HumanCount};

use crate::{
    args::LoadArgs,
    connection::{self, ConnectionArgs, ConnectionTarget, OpenMode, Settings},
    exit,
};

/// Returns the server of a load: that of `--host`, or of the environment if nothing names another target.
pub(super) fn target(arguments: &LoadArgs) -> Result<Option<ConnectionTarget>, ExitCode> {
    let LoadArgs { host, ca_file, token, token_file, data_source, .. } = arguments;
    if host.is_some() && *data_source == Some(ValueSource::CommandLine) {
        return Err(usage("--host cannot be used with --data or --connect"));
    }
    if host.is_none() && matches!(data_source, Some(ValueSource::CommandLine | ValueSource::EnvVariable)) {
        return Ok(None);
    }
    let (host, ca_file, token, token_file) =
        (host.clone(), ca_file.clone(), token.clone(), token_file.clone());
    let flags = ConnectionArgs { host, ca_file, token, token_file, ..ConnectionArgs::default() };
    match flags.target(&Settings::default()).map_err(exit::failing(exit::USAGE))? {
        ConnectionTarget::Server(_) if arguments.follow => {
            Err(usage("--follow needs a data directory or --connect, not a server"))
        }
        ConnectionTarget::Server(_) if arguments.reference.is_some() => Err(usage(
            "a server reads a CRAM with its own references, not with --reference; CREATE REFERENCE adds one",
        )),
        server @ ConnectionTarget::Server(_) => Ok(Some(server)),
        _ => Ok(None),
    }
}

fn usage(reason: &str) -> ExitCode {
    eprintln!("error: {reason}");
    ExitCode::from(exit::USAGE)
}

/// Sends the files in turn. At Ctrl-C, the server takes back the rows of the current one.
pub(super) fn load(arguments: &LoadArgs, target: &ConnectionTarget) -> Result<(), ExitCode> {
    let (runtime, connection) = connection::start(target, OpenMode::ReadWrite)?;
    let client = connection.client().ok_or_else(|| usage("--host names no server"))?;
    let flag = |is_set: bool, value: &str| is_set.then(|| value.to_owned());
    let options = [
        ("header", arguments.header.map(|header| header.to_string())),
        ("format", arguments.format.clone()),
        ("delimiter", arguments.delimiter.clone()),
        ("sheet", arguments.sheet.clone()),
        ("replace", flag(arguments.replace, "true")),
        ("strict", flag(arguments.strict, "true")),
        ("on_bad_record", flag(arguments.on_bad_record == OnBadRecord::Skip, "skip")),
    ];
    let options =
        Vec::from_iter(options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))));
    for file in &arguments.files {
        let (path, name) = match file.as_os_str() == "-" {
            true => (Path::new("/dev/stdin"), None),
            false => (file.as_path(), file.file_name().map(|name| name.to_string_lossy().into_owned())),
        };
        let load = genomdb_client::Load {
            table: arguments.into.clone().unwrap_or_default(),
            dataset: arguments.dataset.clone(),
            name: arguments.name.clone().or(name),
            sample: arguments.sample.clone(),
            force: arguments.force,
        };
        let report = runtime.block_on(client.load_with(&load, &options, path)).map_err(|error| {
            let is_refused =
                matches!(error, genomdb_client::Error::Refused(_) | genomdb_client::Error::File { .. });
            exit::fail(if is_refused { exit::FAILED } else { exit::UNREACHABLE }, &error)
        })?;
        if !arguments.quiet {
            report.warnings().iter().for_each(|warning| eprintln!("warning: {warning}"));
            let (loaded, table) = (&report.loaded, &report.table);
            let (records, bytes) = (HumanCount(loaded.records), HumanBytes(loaded.stored_bytes));
            println!("{}: {records} records into `{table}` of {target}, {bytes} stored", loaded.source);
        }
    }
    Ok(())
}
