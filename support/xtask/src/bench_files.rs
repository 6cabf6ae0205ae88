//! `cargo xtask bench-files`: measures variants against bcftools, features against polars, and how the time of a
//! load grows with the files that a table has. Files are made up, the same each time.
//!
//! As in `cargo xtask bench`, runs of GenomDB and the peer alternate, and their answers are compared.

mod many;
mod polars;
mod simulated;

use std::{
    fs,
    path::{Path, PathBuf},
};

use clap::Args;

use crate::{
    TaskError,
    bench::{
        build,
        line::{Goal, Line, MARKDOWN_HEAD, Measure},
        loads::remove,
        machine::disk_bytes,
        process::{self, Finished, Output},
    },
    say,
};

/// The arguments of `cargo xtask bench-files`.
#[derive(Debug, Args)]
pub(crate) struct BenchFilesArgs {
    /// Sites of the file with 2,504 samples.
    #[arg(long, default_value_t = 20_000)]
    sites: u64,
    /// Records of the file with one sample.
    #[arg(long, default_value_t = 750_000)]
    records: u64,
    /// Lines of the BED file.
    #[arg(long, default_value_t = 5_000_000)]
    features: u64,
    /// Files that are loaded into one table, one after the other.
    #[arg(long, default_value_t = 1_000)]
    files: usize,
    /// Folder for the files and the data folders; existing files are used again.
    #[arg(long, default_value = "target/bench-files")]
    dir: PathBuf,
    /// Number of runs of each measurement.
    #[arg(long, default_value_t = 3)]
    runs: usize,
    /// Python interpreter with polars.
    #[arg(long, env = "GENOMDB_BENCH_PYTHON", default_value = "python3")]
    python: String,
    /// Folder with the built program `genomdb`; by default, it is built for release.
    #[arg(long)]
    binaries: Option<PathBuf>,
}

/// The sample whose genotypes are asked for.
const SAMPLE: &str = "S1234";
/// The most memory that a load may take.
const PEAK_BYTES_MAX: f64 = (1u64 << 30) as f64;

/// The state of the benchmark.
struct Bench {
    dir: PathBuf,
    genomdb: String,
    python: String,
    runs: usize,
    lines: Vec<Line>,
}

/// Runs the task.
pub(crate) fn run(args: &BenchFilesArgs) -> Result<(), TaskError> {
    fs::create_dir_all(&args.dir).map_err(TaskError::file(&args.dir))?;
    let binaries = match &args.binaries {
        Some(folder) => folder.clone(),
        None => build()?,
    };
    let mut bench = Bench {
        dir: args.dir.canonicalize().map_err(TaskError::file(&args.dir))?,
        genomdb: binaries.join("genomdb").display().to_string(),
        python: args.python.clone(),
        runs: args.runs.max(1),
        lines: Vec::new(),
    };
    let cohort = bench.vcf("cohort", |out| simulated::cohort(args.sites, out))?;
    bench.variants("2,504 samples", &cohort)?;
    bench.genotypes(&cohort, args.sites)?;
    let single = bench.vcf("single", |out| simulated::single(args.records, out))?;
    bench.variants("one sample", &single)?;
    bench.features(args.features)?;
    bench.many_files(args.files)?;
    let rows: Vec<String> = bench.lines.iter().map(Line::markdown).collect();
    say(&format!("\n{MARKDOWN_HEAD}\n{}", rows.join("\n")))
}

impl Bench {
    fn add(&mut self, line: Line) -> Result<(), TaskError> {
        say(&line.markdown())?;
        self.lines.push(line);
        Ok(())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Runs `genomdb` on a data folder of this benchmark.
    fn genomdb(
        &self,
        command: &str,
        data: &Path,
        args: &[&str],
        output: Output,
    ) -> Result<Finished, TaskError> {
        let data = data.display().to_string();
        let args = [&[command, "--data", &data], args].concat();
        process::run(&self.genomdb, &args, output)
    }

    /// Returns a made-up VCF, compressed with BGZF; the one that is there, or a new one.
    fn vcf(
        &self,
        name: &str,
        write: impl FnOnce(&Path) -> Result<(), TaskError>,
    ) -> Result<PathBuf, TaskError> {
        let packed = self.path(&format!("{name}.vcf.gz"));
        if !packed.try_exists().map_err(TaskError::file(&packed))? {
            let (plain, partial) = (self.path(&format!("{name}.vcf")), self.path(&format!("{name}.partial")));
            write(&plain)?;
            let (from, to) = (plain.display().to_string(), partial.display().to_string());
            let args = ["view", "--no-version", "--threads", "2", "-Oz", "-o", &to, &from];
            process::run("bcftools", &args, Output::Discard)?;
            remove(&plain)?;
            fs::rename(&partial, &packed).map_err(TaskError::file(&packed))?;
        }
        Ok(packed)
    }

    /// Measures the load of a VCF, and its bytes, against a BCF.
    fn variants(&mut self, what: &str, vcf: &Path) -> Result<(), TaskError> {
        let (data, bcf) = (vcf.with_extension("data"), vcf.with_extension("bcf"));
        let (from, to) = (vcf.display().to_string(), bcf.display().to_string());
        let (mut ours, mut peers, mut threaded, mut peaks) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for _ in 0..self.runs {
            remove(&data)?;
            let loaded = self.genomdb("load", &data, &["--quiet", &from], Output::Discard)?;
            ours.push(loaded.seconds);
            peaks.push(loaded.peak_bytes as f64);
            for (threads, seconds) in [("0", &mut peers), ("2", &mut threaded)] {
                let args = ["view", "--no-version", "--threads", threads, "-Ob", "-o", &to, &from];
                seconds.push(process::run("bcftools", &args, Output::Discard)?.seconds);
            }
        }
        let name = format!("load, VCF of {what}");
        for (peer, seconds, goal) in [
            ("bcftools view -Ob", peers, Goal::TimesFaster(2.0)),
            ("bcftools view -Ob --threads 2", threaded, Goal::TimesFaster(1.0)),
        ] {
            let peer = Some((peer.to_owned(), Measure::seconds(seconds)));
            self.add(Line::new(&name, Measure::seconds(ours.clone()), peer, goal))?;
        }
        let peak = format!("peak memory, {name}");
        self.add(Line::new(&peak, Measure::bytes(peaks), None, Goal::Below(PEAK_BYTES_MAX)))?;
        let stored = disk_bytes(&data).map_err(TaskError::file(&data))? as f64;
        let packed = fs::metadata(&bcf).map_err(TaskError::file(&bcf))?.len() as f64;
        let peer = Some(("the BCF".to_owned(), Measure::bytes(vec![packed])));
        let name = format!("stored bytes, {what}, whole data folder");
        self.add(Line::new(&name, Measure::bytes(vec![stored]), peer, Goal::AtMost(0.8)))
    }

    /// Measures questions about genotypes.
    fn genotypes(&mut self, vcf: &Path, sites: u64) -> Result<(), TaskError> {
        let (data, bcf) = (vcf.with_extension("data"), vcf.with_extension("bcf").display().to_string());
        let frequencies = "SELECT pos, allele_frequency(genotypes) AS af FROM variants";
        let calls = format!("SELECT pos, genotypes['{SAMPLE}'].GT AS gt FROM variants");
        let filled = ["+fill-tags", "--no-version", &bcf, "-Ou", "-o", "/dev/null", "--", "-t", "AF"];
        let queried = ["query", "-s", SAMPLE, "-f", "%POS,[%GT]\n", &bcf];
        for (name, query, peer, args) in [
            ("allele frequencies over all samples", frequencies, "bcftools +fill-tags", &filled[..]),
            ("genotypes of one sample", &calls, "bcftools query", &queried[..]),
        ] {
            let (mut ours, mut peers) = (Vec::new(), Vec::new());
            for _ in 0..self.runs {
                let asked = self.genomdb("query", &data, &["--format", "csv", query], Output::Keep)?;
                let rows = asked.stdout.iter().filter(|byte| **byte == b'\n').count() as u64;
                if rows != sites + 1 {
                    return Err(TaskError::Input(format!("{name}: {rows} lines for {sites} sites")));
                }
                ours.push(asked.seconds);
                let answered = process::run("bcftools", args, Output::Keep)?;
                let is_same = asked.stdout.splitn(2, |byte| *byte == b'\n').nth(1) == Some(&answered.stdout);
                if !answered.stdout.is_empty() && !is_same {
                    return Err(TaskError::Input(format!("{name}: the answers differ")));
                }
                peers.push(answered.seconds);
            }
            let peer = Some((peer.to_owned(), Measure::seconds(peers)));
            self.add(Line::new(name, Measure::seconds(ours), peer, Goal::TimesFaster(20.0)))?;
        }
        Ok(())
    }
}
