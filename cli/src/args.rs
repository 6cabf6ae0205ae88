//! The command lines of `genomdb` and `gql`, as types for clap.
//!
//! A command is a variant of `GenomdbCommand`, and a flag is a field. A new flag goes into a private struct: a public one
//! cannot get fields, so a private one flattens it.

pub mod backup;
pub mod cluster;
mod duckdb;
pub mod encryption;
pub(crate) mod export;
pub mod kv;
pub(crate) mod load;
mod login;
mod node_address;
mod parameter;
pub(crate) mod publication;
#[cfg(test)]
mod reference;
pub mod serve;
pub mod token;
mod view;

use std::{ffi::OsString, path::PathBuf, time::Duration};

use clap::{
    ArgMatches, Args, Parser, Subcommand,
    builder::{PossibleValue, PossibleValuesParser, TypedValueParser},
};
use genomdb_engine::output::ResultFormat;

pub use export::Export;
pub(crate) use export::ExportArgs;
pub(crate) use load::LoadArgs;
pub(crate) use login::Login;
pub use node_address::node_address;
pub use parameter::{Parameter, parse_duration};
pub use view::View;
pub(crate) use view::ViewArgs;

use self::encryption::KeySource;
#[expect(deprecated)]
pub use crate::compat::{Asking, Command, Genomdb, Gql, Load, Query};
use crate::connection::{ConnectionArgs, OpenMode};

/// Loads genomic files into tables, and queries them in GQL (SQL plus genomics).
#[derive(Debug, Parser)]
#[command(name = "genomdb", version = genomdb_engine::VERSION, propagate_version = true, after_help = GENOMDB_EXAMPLES)]
pub(crate) struct GenomdbArgs {
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: GenomdbCommand,
    #[command(flatten)]
    keys: KeySource,
}

impl GenomdbArgs {
    /// Parses a command line, and installs its key flags for the process. Exits if it is invalid.
    pub(crate) fn from_command_line(words: Vec<OsString>) -> Self {
        let (mut arguments, matches) = parse::<Self>(words);
        if let (GenomdbCommand::Load(load), Some((_, own))) = (&mut arguments.command, matches.subcommand()) {
            load.data_source = own.value_source("data").max(own.value_source("connect"));
        }
        arguments.keys.install();
        arguments
    }
}

/// Parses a command line; the matches have the origin and the position of each value. Exits if it is invalid.
fn parse<Arguments: Parser>(words: Vec<OsString>) -> (Arguments, ArgMatches) {
    let matches = Arguments::command().get_matches_from(words);
    (Arguments::from_arg_matches(&matches).unwrap_or_else(|error| error.exit()), matches)
}

pub(crate) const GENOMDB_EXAMPLES: &str = "\
Examples:
  genomdb load NA12878.bam                        into the table `reads` of ./genomdb-data
  samtools view -u x.cram | genomdb load - --name x
  genomdb query \"SELECT count(*) FROM reads WHERE interval INTERSECTS 'chr20:1,000,000-2,000,000'\"
  genomdb query --format tsv 'SELECT chrom, count(*) FROM reads GROUP BY 1' | head
  gql                                             a prompt on the same directory
  genomdb serve --data genomdb-data               makes the directory a cluster that other nodes can join
  genomdb query --connect 127.0.0.1:7400 'SHOW TABLES'";

/// The commands of `genomdb`.
#[derive(Debug, Subcommand)]
pub(crate) enum GenomdbCommand {
    /// Loads files into a table: SAM, BAM, CRAM, VCF, BCF, BED, GFF3, GTF, FASTA, FASTQ, CSV, TSV, XLSX, JSON
    /// lines, Parquet or Arrow; the format is detected from the content.
    #[command(after_help = load::EXAMPLES)]
    Load(LoadArgs),
    /// Writes a table as a file: SAM, BAM, VCF, BED, GFF3, FASTA, CSV, Parquet and others.
    #[command(after_help = export::EXAMPLES)]
    #[command(override_usage = usage_with_query("export [OPTIONS] <TABLE> <FILE>"))]
    Export(ExportArgs),
    /// Runs GQL statements and prints their results.
    #[command(after_help = QUERY_EXAMPLES)]
    Query(QueryArgs),
    /// Runs a node of a cluster on a data directory.
    #[command(after_help = serve::EXAMPLES)]
    Serve(serve::ServeArgs),
    /// Reads and changes keys and values, which are stored separately from the tables.
    #[command(after_help = kv::EXAMPLES)]
    Kv(kv::Kv),
    /// Shows and changes the state of a cluster.
    #[command(after_help = cluster::EXAMPLES)]
    Cluster(cluster::ClusterArgs),
    /// Creates, lists and revokes tokens, which identify the users of a server.
    #[command(after_help = token::EXAMPLES)]
    Token(token::TokenArgs),
    /// Copies tables, views, tokens and keys to a directory or an object store; only new data is sent.
    #[command(after_help = backup::EXAMPLES)]
    Backup(backup::Backup),
    /// Restores a backup, or one table of it, into a data directory or a cluster.
    #[command(after_help = backup::EXAMPLES)]
    Restore(backup::RestoreArgs),
    /// Prints the header and the records of a table, or of some regions, as `samtools view -h` and `bcftools view` do.
    #[command(override_usage = usage_with_query("view [OPTIONS] <TABLE> [REGION]... [> FILE]"))]
    View(ViewArgs),
    /// Encrypts an existing data directory; stop its node and all other processes that use it first.
    Encrypt(encryption::Encrypt),
    /// Makes this database the owner of a backup, archive or publication location, so that it can delete files there.
    #[command(after_help = backup::EXAMPLES)]
    TakeOver(backup::TakeOver),
    /// Writes tables and views to a directory or a bucket, where other databases can ATTACH them; only new data is sent.
    #[command(after_help = publication::PUBLISH_EXAMPLES)]
    Publish(publication::Publish),
    /// Converts a file to GenomDB's storage format without a database; `genomdb adopt` then adds it to a table.
    #[command(after_help = publication::PACK_EXAMPLES)]
    Pack(publication::Pack),
    /// Adds files that `genomdb pack` has written to a table, atomically and without encoding them again.
    #[command(after_help = publication::PACK_EXAMPLES)]
    Adopt(publication::Adopt),
    /// Logs in to a server with single sign-on; `gql --host` then needs no token.
    Login(Login),
    /// Runs the statements of the R package, which starts this command.
    #[command(hide = true)]
    Session(SessionArgs),
}

/// The arguments of `genomdb session`.
#[derive(Args, Debug)]
pub(crate) struct SessionArgs {
    /// The data directory.
    #[arg(long, value_name = "DIR")]
    pub(crate) data: PathBuf,
    #[command(flatten)]
    pub(crate) read_only: ReadOnlyFlag,
}

/// The error of an unknown flag prints the usage, which then shows how a query chooses records and samples.
fn usage_with_query(usage: &str) -> String {
    format!(
        "genomdb {usage}\n       genomdb query --output <FILE> \"FROM <TABLE> [SAMPLES ('a', 'b')] WHERE interval INTERSECTS 'chr1:1-1000' AND …\""
    )
}

pub(crate) const QUERY_EXAMPLES: &str = "\
Examples:
  genomdb query 'SHOW TABLES'
  genomdb query \"SELECT qname, pos, cigar FROM reads WHERE interval INTERSECTS 'chr1:10,000-20,000'\"
  genomdb query --format parquet 'SELECT * FROM reads' > reads.parquet
  genomdb query --host http://127.0.0.1:7480 'SHOW TABLES'
  genomdb query \"EXPLAIN SELECT pos, mapq FROM reads WHERE interval INTERSECTS 'chr1:1-1000'\"

Exit codes: 0 done, 1 the query failed, 2 wrong usage, 3 the data directory cannot be opened or the cluster
or server does not respond, 130 interrupted.";

/// The location of the data: a directory or a cluster.
#[derive(Args, Clone, Debug)]
pub struct Data {
    /// The data directory; created by the first load.
    #[arg(long, value_name = "DIR", env = "GENOMDB_DATA", default_value = "./genomdb-data", global = true)]
    pub data: PathBuf,
    /// Addresses of one or more nodes of a cluster, to use instead of a data directory.
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "GENOMDB_CONNECT",
        value_delimiter = ',',
        value_parser = node_address,
        global = true
    )]
    pub connect: Vec<String>,
    /// Directory with the certificate that the nodes require; `genomdb cluster certs` creates it.
    #[arg(long, value_name = "DIR", env = "GENOMDB_CLUSTER_TLS", global = true)]
    pub cluster_tls: Option<PathBuf>,
}

/// Returns a parser of format names.
pub(crate) fn format_parser() -> impl TypedValueParser<Value = ResultFormat> {
    let names = ResultFormat::ALL.map(|format| PossibleValue::new(format.name()).help(format.description()));
    PossibleValuesParser::new(names).try_map(|name| name.parse())
}

/// The parameters and the time limit of statements.
#[derive(Args, Clone, Debug, Default)]
pub struct StatementArgs {
    /// Value of the parameter `$NAME`: a number, true, false, null, or a string. The value is bound, and never pasted
    /// into the statement.
    #[arg(long = "param", value_name = "NAME=VALUE")]
    pub parameters: Vec<Parameter>,
    /// Time limit of each statement: `30`, `30s`, `500ms`, `5m`.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
}

/// `--no-header`.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct HeaderFlag {
    /// Leave out the line of column names, or the header of a SAM or VCF.
    #[arg(long)]
    pub(crate) no_header: bool,
}

/// `--read-only`.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(crate) struct ReadOnlyFlag {
    /// Only read the data directory: refuse every change, and never keep a writer waiting.
    #[arg(long)]
    pub(crate) read_only: bool,
}

impl ReadOnlyFlag {
    pub(crate) const fn mode(self) -> OpenMode {
        if self.read_only { OpenMode::ReadOnly } else { OpenMode::ReadWrite }
    }
}

/// All arguments of `genomdb query`.
#[derive(Args, Debug)]
pub(crate) struct QueryArgs {
    /// One or more GQL statements, separated by `;`.
    #[arg(value_name = "GQL")]
    pub(crate) text: String,
    /// Format of the result; by default a table on a terminal, and TSV in a pipe.
    #[arg(long, short = 'F', value_name = "FORMAT", value_parser = format_parser(), ignore_case = true)]
    pub(crate) format: Option<ResultFormat>,
    /// Write the result into a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// The parameters and the time limit of statements.
    #[command(flatten)]
    pub(crate) statement: StatementArgs,
    /// The location of the data.
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) header: HeaderFlag,
    #[command(flatten)]
    pub(crate) read_only: ReadOnlyFlag,
}

/// Runs GQL statements from a prompt, a file or a pipe.
#[derive(Debug, Parser)]
#[command(name = "gql", version = genomdb_engine::VERSION, after_help = GQL_EXAMPLES)]
pub(crate) struct GqlArgs {
    /// Run these statements and commands, then exit; may be given several times.
    #[arg(long, short, value_name = "GQL", allow_hyphen_values = true)]
    pub(crate) command: Vec<String>,
    /// Run the statements and commands of a file (`-` is standard input), then exit. Several `-c` and `-f` options
    /// run in the order given.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) file: Vec<PathBuf>,
    /// Format of the results.
    #[arg(long, short = 'F', value_name = "FORMAT", value_parser = format_parser(), ignore_case = true)]
    pub(crate) format: Option<ResultFormat>,
    /// Write results into a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// The parameters and the time limit of statements.
    #[command(flatten)]
    pub(crate) statement: StatementArgs,
    /// Stop a script at its first error; with `--bail=false`, the script continues and exits with the code of
    /// its first error. A script with a syntax error does not run at all.
    #[arg(
        long,
        value_name = "BOOL",
        num_args = 0..=1,
        require_equals = true,
        default_value = "true",
        default_missing_value = "true"
    )]
    pub(crate) bail: bool,
    /// Print no colours; NO_COLOR in the environment does the same.
    #[arg(long)]
    pub(crate) no_color: bool,
    /// Print only results, warnings and errors.
    #[arg(long, short)]
    pub(crate) quiet: bool,
    /// Settings file to read instead of ~/.config/genomdb/gql.toml; `none` reads no file.
    #[arg(long, value_name = "FILE", env = "GQL_CONFIG")]
    pub(crate) config: Option<PathBuf>,
    /// The location of the data.
    #[command(flatten)]
    pub(crate) connection: ConnectionArgs,
    #[command(flatten)]
    pub(crate) header: HeaderFlag,
    #[command(flatten)]
    pub(crate) read_only: ReadOnlyFlag,
    #[command(flatten)]
    pub(crate) keys: KeySource,
    /// The index on the command line of each `-c`, then of each `-f`.
    #[arg(skip)]
    pub(crate) script_indices: Vec<usize>,
}

impl GqlArgs {
    /// Parses a command line, which may be written as for DuckDB (`gql DIR -csv`), and installs its key flags for the
    /// process. Exits if it is invalid.
    pub(crate) fn from_command_line(words: impl IntoIterator<Item = OsString>) -> Self {
        let (arguments, matches) = parse::<Self>(duckdb::translated(words));
        arguments.keys.install();
        let indices = ["command", "file"].into_iter().filter_map(|flag| matches.indices_of(flag));
        Self { script_indices: indices.flatten().collect(), ..arguments }
    }
}

pub(crate) const GQL_EXAMPLES: &str = "\
Examples:
  gql                                   a prompt; statements end in `;`, \\? lists its commands
  gql -c 'SHOW TABLES'
  gql DIR -csv -c 'FROM samples'        as in DuckDB: a data directory, and a format
  gql -f queries.gql --format csv
  gql --host http://127.0.0.1:7480      the same on a server
  gql --connect 127.0.0.1:7400
  gql --param n=30 -c 'SELECT count(*) FROM reads WHERE mapq >= $n'
  echo 'SELECT count(*) FROM reads' | gql

Exit codes: 0 done, 1 a statement failed, 2 wrong usage, 3 the data directory cannot be opened or the server does
not respond, 130 interrupted, 141 the output was closed before the last statement.";
