//! The command lines of `genomdb backup`, `genomdb restore` and `genomdb take-over`.

use clap::{Args, Subcommand};

use super::Data;

/// `genomdb backup`.
#[derive(Args, Clone, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct Backup {
    /// A command about the backups that a target has.
    #[command(subcommand)]
    pub action: Option<Action>,
    /// A directory, or an `s3://`, `gs://` or `az://` URL; it may hold earlier backups.
    #[arg(required = true)]
    pub target: Option<String>,
    /// Read back every file, including those of earlier backups, and write damaged files again.
    #[arg(long)]
    pub verify: bool,
    /// The location of the data.
    #[command(flatten)]
    pub data: Data,
}

/// The commands of `genomdb backup`; they need no database.
#[derive(Clone, Debug, Subcommand)]
pub enum Action {
    /// Lists the backups, oldest first.
    List {
        /// The directory or URL of the backups.
        target: String,
    },
    /// Reads every file and compares its checksum; exits with code 1 if one is missing or damaged.
    Check {
        /// The directory or URL of the backups.
        target: String,
        /// Check only this backup.
        #[arg(long, value_name = "NAME")]
        backup: Option<String>,
    },
    /// Deletes old backups, and the files that only they need.
    Prune {
        /// The directory or URL of the backups.
        target: String,
        /// Number of backups to keep, starting with the newest.
        #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
        keep: u32,
    },
}

/// The backup that `genomdb restore` reads, and its destination.
#[derive(Args, Clone, Debug)]
pub struct Restore {
    /// The directory or URL of the backups.
    pub target: String,
    /// The backup to restore; by default the newest.
    #[arg(long, value_name = "NAME")]
    pub backup: Option<String>,
    /// Restore only this table; the database does not need to be empty.
    #[arg(long, value_name = "[DATASET.]TABLE")]
    pub table: Option<String>,
    /// Give the restored table another name.
    #[arg(long = "as", value_name = "[DATASET.]TABLE", requires = "table")]
    pub rename: Option<String>,
    /// The location of the data.
    #[command(flatten)]
    pub data: Data,
}

/// All arguments of `genomdb restore`.
#[derive(Args, Debug)]
pub(crate) struct RestoreArgs {
    #[command(flatten)]
    pub(crate) restore: Restore,
    /// Leave the rows of archived sources in their archives, instead of copying them into the database.
    #[arg(long, conflicts_with = "table")]
    pub(crate) keep_archives: bool,
}

/// `genomdb take-over`.
#[derive(Args, Clone, Debug)]
pub(crate) struct TakeOver {
    /// The directory or URL of the backups, the archive or the publication.
    pub(crate) target: String,
    #[command(flatten)]
    pub(crate) data: Data,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb backup /mnt/backup                      of ./genomdb-data, also while it is in use
  genomdb backup s3://lab/backup --connect node1:7400
  genomdb backup list /mnt/backup
  genomdb backup check /mnt/backup
  genomdb backup prune /mnt/backup --keep 7
  genomdb restore /mnt/backup --data new-data     everything, into an empty database
  genomdb restore /mnt/backup --table reads --as reads_of_monday
  genomdb take-over /mnt/backup                   after two copies of a database have written there

An interrupted backup or restore continues when the same command is run again.

Exit codes: 0 done, 1 failed, 2 wrong usage, 3 the data directory cannot be opened or the cluster does not
respond, 130 interrupted.";
