//! `genomdb backup`, `genomdb restore` and `genomdb take-over`.

use std::process::ExitCode;

use genomdb_engine::{
    CancelToken, ENCRYPTED_SUFFIX, LoadError, Node,
    backup::{
        BackupInfo, RestoreRequest, Warned, Watch, check_backups, list_backups, prune_backups_with, target,
    },
};
use genomdb_server::cluster::StorageError;
use indicatif::{HumanBytes, ProgressBar, ProgressStyle};

#[expect(deprecated)]
pub use crate::compat::run_restore as restore;
use crate::{
    args::{
        Data,
        backup::{Action, Backup, RestoreArgs, TakeOver},
        encryption,
    },
    command, exit,
};

/// Runs `genomdb backup`.
pub fn run(arguments: &Backup) -> ExitCode {
    if let Some(action) = &arguments.action {
        return match inspect(action) {
            Ok(faults) if faults.is_empty() => ExitCode::from(exit::DONE),
            Ok(faults) => {
                faults.iter().for_each(|fault| eprintln!("error: {fault}"));
                eprintln!(
                    "hint: `genomdb backup --verify` writes the files again that the database still has"
                );
                ExitCode::from(exit::FAILED)
            }
            Err(error) => exit::fail(exit::FAILED, &error),
        };
    }
    copy(&arguments.data, |node, watch| {
        require_key(node)?;
        let target = target(arguments.target.as_deref().unwrap_or_default())?;
        let written = node.backup_with_warnings(&target, arguments.verify, watch)?;
        Ok(Warned::new(backup_line(&written.value), written.warnings))
    })
}

fn backup_line((info, written): &(BackupInfo, u64)) -> String {
    format!("backup {}, without history; {} written", summary(info), HumanBytes(*written))
}

/// Runs `genomdb take-over`.
pub(crate) fn take_over(TakeOver { target, data }: &TakeOver) -> ExitCode {
    copy(data, |node, watch| {
        require_key(node)?;
        let taken = node.take_over(target, watch)?;
        let backups = taken
            .value
            .backup
            .iter()
            .map(|backup| format!("took over the backups with {}", backup_line(backup)));
        let lines = backups.chain(taken.value.has_archive.then(|| "took over the archive".to_owned()));
        let lines = lines.chain(taken.value.has_publication.then(|| "took over the publication".to_owned()));
        Ok(Warned::new(Vec::from_iter(lines).join("\n"), taken.warnings))
    })
}

/// Refuses to write the data of an encrypted cluster in plain text.
fn require_key(node: &Node) -> Result<(), LoadError> {
    let storage = node.storage();
    let Some(admin) = storage.admin().filter(|_| storage.config().disk.keys().is_none()) else {
        return Ok(());
    };
    let nodes: Vec<_> = admin.status()?.nodes.iter().map(|node| node.id).collect();
    match admin.versions(&nodes)?.iter().find(|(_, version)| version.ends_with(ENCRYPTED_SUFFIX)) {
        Some((id, _)) => Err(LoadError::Refused {
            reason: format!("node {id} is encrypted, so a backup needs a key: give --encryption-key-file"),
        }),
        None => Ok(()),
    }
}

/// Runs `genomdb restore`.
pub(crate) fn restore_backup(RestoreArgs { restore, keep_archives }: &RestoreArgs) -> ExitCode {
    let mut request = RestoreRequest::default();
    (request.backup, request.keeps_archives) = (restore.backup.clone(), *keep_archives);
    (request.table, request.rename) =
        (restore.table.as_deref().map(qualified), restore.rename.as_deref().map(qualified));
    copy(&restore.data, |node, watch| {
        let restored = node.restore_with_warnings(&target(&restore.target)?, &request, watch)?;
        let line = match &restored.value {
            (info, true) => format!("restored {}", summary(info)),
            (info, false) => {
                format!("nothing was changed: the table exists, and equals that of backup {}", info.name)
            }
        };
        Ok(Warned::new(line, restored.warnings))
    })
}

/// Splits `[DATASET.]TABLE`.
pub(super) fn qualified(name: &str) -> (String, String) {
    let (dataset, table) = name.split_once('.').unwrap_or(("main", name));
    (dataset.to_owned(), table.to_owned())
}

/// Opens the database, runs a copy that Ctrl-C stops within its runtime, and prints its summary, if it has one.
pub(super) fn copy(
    data: &Data,
    work: impl FnOnce(&Node, Watch<'_>) -> Result<Warned<String>, LoadError>,
) -> ExitCode {
    let (runtime, node) = match command::open(data) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let cancel = CancelToken::new();
    let stop = cancel.clone();
    drop(runtime.spawn(async move { tokio::signal::ctrl_c().await.map(|()| stop.cancel()) }));
    let _entered = runtime.enter();
    let done = with_progress(&cancel, |watch| work(&node, watch));
    match (done, runtime.block_on(node.close())) {
        (Err(_), _) if cancel.is_cancelled() => {
            eprintln!("interrupted: the same command continues");
            ExitCode::from(exit::INTERRUPTED)
        }
        (Err(LoadError::Storage(error)), _) if error.is_unreachable() => {
            exit::fail(exit::UNREACHABLE, &error)
        }
        (Err(error), _) => exit::fail(exit::FAILED, &error),
        (Ok(_), Err(error)) => exit::fail(exit::FAILED, &error),
        (Ok(summary), Ok(())) => {
            Some(warn(summary)).filter(|line| !line.is_empty()).inspect(|line| println!("{line}"));
            ExitCode::from(exit::DONE)
        }
    }
}

/// Prints the warnings of a result, and returns it.
fn warn<T>(result: Warned<T>) -> T {
    result.warnings.iter().for_each(|warning| eprintln!("warning: {warning}"));
    result.value
}

/// Shows the progress of a copy on a terminal.
fn with_progress<T>(cancel: &CancelToken, work: impl FnOnce(Watch<'_>) -> T) -> T {
    let style =
        ProgressStyle::with_template("{bar:30} {bytes} of {total_bytes}, {bytes_per_sec}, {eta} left");
    let bar = ProgressBar::no_length().with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    let progress = |done, total| {
        bar.set_length(total);
        bar.set_position(done);
    };
    let done = work(Watch { progress: &progress, cancel });
    bar.finish_and_clear();
    done
}

/// Runs a command that needs no database; returns the faults.
fn inspect(action: &Action) -> Result<Vec<String>, LoadError> {
    let target = |address: &str| {
        let keys = encryption::keys().map_err(|error| StorageError::from_key_error(address, error))?;
        target(address).map(|target| target.with_keys(keys))
    };
    let mut faults = Vec::new();
    match action {
        Action::List { target: address } => {
            for backup in list_backups(&*target(address)?)? {
                match backup {
                    Ok(info) => println!("{}", summary(&info)),
                    Err(error) => faults.push(exit::chain(&error)),
                }
            }
        }
        Action::Check { target: address, backup } => {
            let target = target(address)?;
            faults =
                with_progress(&CancelToken::new(), |watch| check_backups(&target, backup.as_deref(), watch))?;
            if faults.is_empty() {
                println!("all files are complete");
            }
        }
        Action::Prune { target: address, keep } => {
            let pruned = warn(prune_backups_with(&target(address)?, *keep as usize)?);
            pruned.backups.iter().for_each(|name| println!("deleted {name}"));
            println!("{} freed", HumanBytes(pruned.bytes));
        }
    }
    Ok(faults)
}

pub(super) fn counted(count: u64, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

fn summary(BackupInfo { name, version, tables, sources, bytes }: &BackupInfo) -> String {
    format!(
        "{name}: version {version}, {}, {}, {}",
        counted(*tables, "table"),
        counted(*sources, "source"),
        HumanBytes(*bytes)
    )
}
