//! `cargo xtask bench`: measures GenomDB and the peers found on the machine, side by side on one simulated
//! file.
//!
//! Every line also checks that the answers of GenomDB and the peer agree; a fast wrong answer fails the
//! benchmark. Their runs alternate, so that a slow minute of the machine hits both.

mod depth;
mod driver;
mod in_place;
mod intervals;
mod joins;
pub(crate) mod line;
pub(crate) mod loads;
mod long_reads;
pub(crate) mod machine;
mod peers;
pub(crate) mod process;
mod regions;
mod scans;
mod store;

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;
use serde_json::json;

use self::{driver::Driver, line::Line, machine::Machine};
use crate::{TaskError, say, simulate, verify::workspace_root};

/// The arguments of `cargo xtask bench`.
#[derive(Debug, Args)]
pub(crate) struct BenchArgs {
    /// Number of reads in the simulated file.
    #[arg(long, default_value_t = 5_000_000)]
    reads: u64,
    /// A sorted BAM to measure instead, with `--only peers`; it is copied and indexed.
    #[arg(long, conflicts_with = "long_reads")]
    bam: Option<PathBuf>,
    /// Number of simulated reads of 2 to 20 kb to measure instead, with `--only peers`.
    #[arg(long)]
    long_reads: Option<u64>,
    /// Number of reads in a second file, whose load must take no more memory; 0 leaves the file out.
    #[arg(long, default_value_t = 0)]
    large_reads: u64,
    /// Number of intervals in each of the two tables that are joined.
    #[arg(long, default_value_t = 4_000_000)]
    intervals: u64,
    /// Folder for the simulated files, the data folders and the report; existing files are used again.
    #[arg(long, default_value = "target/bench")]
    dir: PathBuf,
    /// Measure only these groups of lines.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Group>,
    /// Number of runs of each load; a query runs twice as often.
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// Python interpreter with pysam, polars-bio, DuckDB and moto, an S3 server.
    #[arg(long, env = "GENOMDB_BENCH_PYTHON", default_value = "python3")]
    python: String,
    /// Folder with the built programs `genomdb` and `bench_driver`; by default, both are built for release.
    #[arg(long)]
    binaries: Option<PathBuf>,
}

/// A group of lines that are measured together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Group {
    /// Loads, stored bytes, memory.
    Load,
    /// Filters and counts over the whole table.
    Scan,
    /// Regions: many in one query, and one in each query.
    Region,
    /// A table as a file, and files that are asked where they lie: on the disk, and in an S3 server.
    InPlace,
    /// Joins of intervals that overlap, and the nearest ones.
    Joins,
    /// The depth of each base, and of many intervals.
    Depth,
    /// Each workload on reads beside its fastest peer, and on one core.
    Peers,
}

/// The state of the benchmark, which every group of lines uses.
struct Bench {
    sorted: Input,
    unsorted: Input,
    large: Option<Input>,
    dir: PathBuf,
    /// The folder of our release binaries.
    binaries: PathBuf,
    runs: usize,
    python: String,
    machine: Machine,
    lines: Vec<Line>,
}

/// A simulated BAM.
struct Input {
    path: PathBuf,
    records: u64,
}

/// Runs the task.
pub(crate) fn run(args: &BenchArgs) -> Result<(), TaskError> {
    let mut bench = Bench::prepare(args)?;
    let wants = |group| args.only.is_empty() || args.only.contains(&group);
    if wants(Group::Joins) {
        bench.joins(args.intervals)?;
    }
    if args.only == [Group::Joins] {
        return bench.report();
    }
    if wants(Group::Peers) {
        bench.peers()?;
    }
    if args.only == [Group::Peers] {
        return bench.report();
    }
    if wants(Group::Load) {
        bench.loads()?;
    }
    if wants(Group::Depth) {
        bench.depths()?;
    }
    if args.only == [Group::Depth] {
        return bench.report();
    }
    let data = bench.loaded_folder()?;
    if wants(Group::Scan) {
        bench.scans(&data)?;
    }
    if wants(Group::Region) {
        bench.regions(&data)?;
    }
    if wants(Group::InPlace) {
        bench.in_place(&data)?;
    }
    bench.report()
}

impl Bench {
    fn prepare(args: &BenchArgs) -> Result<Self, TaskError> {
        fs::create_dir_all(&args.dir).map_err(TaskError::file(&args.dir))?;
        let dir = args.dir.canonicalize().map_err(TaskError::file(&args.dir))?;
        let machine = machine::describe(&args.python);
        if !machine.missing.is_empty() {
            say(&format!("not here, so not measured: {}", machine.missing.join(", ")))?;
        }
        if !machine.has("samtools") {
            return Err(TaskError::Input("samtools is not installed; every goal is against it".to_owned()));
        }
        let binaries = match &args.binaries {
            Some(folder) => folder.canonicalize().map_err(TaskError::file(folder))?,
            None => build()?,
        };
        // Joins have files of their own.
        let reads = if args.only == [Group::Joins] { 2 } else { args.reads };
        let input = |reads: u64, unsorted: bool| {
            let name = if unsorted { format!("{reads}.unsorted.bam") } else { format!("{reads}.bam") };
            simulated(&dir.join(name), reads, unsorted)
        };
        let is_peers = args.only == [Group::Peers];
        let sorted = match (&args.bam, args.long_reads) {
            (None, None) => input(reads, false)?,
            _ if !is_peers => {
                return Err(TaskError::Input("--bam and --long-reads need --only peers".to_owned()));
            }
            (Some(bam), _) => {
                let copy = dir.join("given.bam");
                [&copy, &copy.with_extension("bam.bai")]
                    .into_iter()
                    .try_for_each(|path| loads::remove(path))?;
                fs::copy(bam, &copy).map_err(TaskError::file(bam))?;
                simulated(&copy, 0, false)?
            }
            (None, Some(reads)) => long(&dir.join(format!("{reads}.long.bam")), reads)?,
        };
        Ok(Self {
            sorted,
            unsorted: input(if is_peers { 2 } else { reads }, true)?,
            large: if args.large_reads > 0 { Some(input(args.large_reads, false)?) } else { None },
            dir,
            binaries,
            runs: args.runs.max(1),
            python: args.python.clone(),
            machine,
            lines: Vec::new(),
        })
    }

    /// Returns the path of one of our programs.
    fn program(&self, name: &str) -> String {
        self.binaries.join(name).display().to_string()
    }

    fn driver(&self, data: &Path) -> Result<Driver, TaskError> {
        Driver::start(&self.binaries.join("bench_driver"), data)
    }

    /// Fails unless our answer and the peer's agree.
    fn agree(&self, what: &str, ours: &str, peer: &str) -> Result<(), TaskError> {
        if ours == peer {
            return Ok(());
        }
        Err(TaskError::Input(format!("{what}: ours is {ours}, the peer's is {peer}")))
    }

    /// Adds a line to the report, and shows it at once.
    fn add(&mut self, line: Line) -> Result<(), TaskError> {
        say(&line.markdown())?;
        self.lines.push(line);
        Ok(())
    }

    /// Writes the table and the JSON beside the data.
    fn report(&self) -> Result<(), TaskError> {
        let rows: Vec<String> = self.lines.iter().map(Line::markdown).collect();
        let table = format!("{}\n{}\n", line::MARKDOWN_HEAD, rows.join("\n"));
        say(&format!("\n{table}"))?;
        let report = json!({
            "machine": self.machine.description,
            "records": self.sorted.records,
            "lines": self.lines.iter().map(Line::json).collect::<Vec<_>>(),
        });
        for (name, text) in [("bench.md", table), ("bench.json", format!("{report:#}\n"))] {
            let path = self.dir.join(name);
            fs::write(&path, text).map_err(TaskError::file(&path))?;
            say(&format!("written: {}", path.display()))?;
        }
        Ok(())
    }
}

/// Builds the programs to measure, for release, and returns their folder.
pub(crate) fn build() -> Result<PathBuf, TaskError> {
    let root = workspace_root()?;
    let cargo = |args: &[&str]| crate::output_of(crate::cargo().args(args).current_dir(&root));
    cargo(&["build", "--release", "--workspace", "--bin", "genomdb", "--bin", "bench_driver"])?;
    let metadata = cargo(&["metadata", "--no-deps", "--format-version", "1"])?;
    let metadata: serde_json::Value = serde_json::from_str(&metadata)
        .map_err(|error| TaskError::Input(format!("cargo metadata: {error}")))?;
    let target = metadata.get("target_directory").and_then(serde_json::Value::as_str);
    target
        .map(|target| Path::new(target).join("release"))
        .ok_or_else(|| TaskError::Input("cargo metadata names no target directory".to_owned()))
}

/// Returns a file of long reads: the one that is there, or a new one.
fn long(path: &Path, reads: u64) -> Result<Input, TaskError> {
    if !path.try_exists().map_err(TaskError::file(path))? {
        let (sam, partial) = (path.with_extension("sam"), path.with_extension("partial"));
        long_reads::write(reads, &sam).map_err(TaskError::file(&sam))?;
        let [from, to] = [&sam, &partial].map(|path| path.display().to_string());
        process::run("samtools", &["view", "-b", "-@2", "-o", &to, &from], process::Output::Discard)?;
        loads::remove(&sam)?;
        fs::rename(&partial, path).map_err(TaskError::file(path))?;
    }
    simulated(path, reads, false)
}

/// Returns a simulated file: the one that is there, or a new one.
fn simulated(path: &Path, reads: u64, unsorted: bool) -> Result<Input, TaskError> {
    let is_there = path.try_exists().map_err(TaskError::file(path))?;
    if !is_there {
        let partial = path.with_extension("partial");
        simulate::write(reads, unsorted, &partial)?;
        fs::rename(&partial, path).map_err(TaskError::file(path))?;
    }
    let path_text = path.display().to_string();
    if !unsorted {
        let index = format!("{path_text}.bai");
        if !Path::new(&index).try_exists().map_err(TaskError::file(&index))? {
            process::run("samtools", &["index", "-@2", &path_text], process::Output::Discard)?;
        }
    }
    let counted = process::run("samtools", &["view", "-c", "-@2", &path_text], process::Output::Keep)?;
    let records = String::from_utf8_lossy(&counted.stdout).trim().parse();
    let records =
        records.map_err(|_| TaskError::Input(format!("samtools counts no records in {path_text}")))?;
    Ok(Input { path: path.to_owned(), records })
}
