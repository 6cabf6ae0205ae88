//! Each workload on reads beside its fastest peer: DuckDB on Parquet of the same rows, samtools, or mosdepth.

use std::{fs, path::Path};

use serde::Deserialize;
use serde_json::json;

use super::{
    Bench,
    driver::Driver,
    line::{Goal, Line, Measure},
    loads::remove,
    process::{self, Output},
    regions::python,
};
use crate::TaskError;

const DUCKDB: &str = include_str!("duckdb_peer.py");
const PARQUET_ROWS: &str = "SELECT qname, flag, chrom, pos, mapq, cigar, tlen, seq, qual FROM reads";

/// A query that DuckDB runs too.
struct Query<'a> {
    name: &'a str,
    text: &'a str,
    /// The same query with an order that has no ties.
    check: &'a str,
    /// Whether the goal is that of an open process.
    is_open: bool,
    goal: f64,
}

/// A command of ours, and that of a peer.
struct Commands<'a> {
    name: &'a str,
    ours: &'a [&'a str],
    /// The peer's label, and its command.
    peer: (&'a str, &'a [&'a str]),
    goal: f64,
}

#[derive(Deserialize)]
struct PeerAnswer {
    seconds: Vec<f64>,
    cells: Vec<Vec<String>>,
}

impl Bench {
    /// Measures every line of the group on the sorted file.
    pub(super) fn peers(&mut self) -> Result<(), TaskError> {
        let folder = self.dir.join("peers");
        remove(&folder)?;
        fs::create_dir(&folder).map_err(TaskError::file(&folder))?;
        let [data, sorted, cram, prefix] = ["data", "sorted.bam", "reads.cram", "mosdepth"]
            .map(|name| folder.join(name).display().to_string());
        let (genomdb, bam) = (self.program("genomdb"), self.sorted.path.display().to_string());
        let load = [&genomdb, "load", "--quiet", "--data", &data, "--into", "reads", &bam];
        let sort = ["samtools", "sort", "-@2", "-o", &sorted, &bam];
        let load = Commands { name: "load", ours: &load, peer: ("samtools sort -@2", &sort), goal: 0.15 };
        self.commands(&load, &|| remove(Path::new(&data)))?;
        let ask = |query| [genomdb.as_str(), "query", "--data", &data, "--format", "tsv", query];
        let number = |query| piped(&ask(query), "tail -n 1");

        let sam = [&genomdb, "query", "--data", &data, "--format", "sam", "SELECT * FROM reads"];
        let view = ["samtools", "view", "-@2", &bam];
        // A query's tags are in the order of their names.
        let records = r#"grep -v '^@' | cut -f 1-11 | LC_ALL=C sort -S 1G | cksum"#;
        self.agree("SAM", &piped(&sam, records)?, &piped(&view, records)?)?;
        self.race(&Commands {
            name: "all reads as SAM",
            ours: &sam,
            peer: ("samtools view -@2", &view),
            goal: 0.8,
        })?;

        piped(
            &["samtools", "view", "-@2", "-C", "--output-fmt-option", "no_ref=1", "-o", &cram, &bam],
            "cat",
        )?;
        let query = format!("SELECT count(*) FROM '{cram}' WHERE mapq >= 30");
        let count = ["samtools", "view", "-@2", "-c", "-q30", &cram];
        self.agree("CRAM", &number(&query)?, &piped(&count, "cat")?)?;
        let name = "filter and count on a CRAM file";
        self.race(&Commands { name, ours: &ask(&query), peer: ("samtools view -c -@2", &count), goal: 0.5 })?;

        let mpileup = ["samtools", "mpileup", "-A", "-B", "-x", "-Q0", "-d0", &bam];
        let only_bases = ["--no-output-ins", "--no-output-del"].repeat(2);
        let letters = piped(
            &[&mpileup, &only_bases[..], &["--no-output-ends"]].concat(),
            "cut -f 5 | tr -cd ACGTacgt | wc -c",
        )?;
        self.agree("pileup", &number("SELECT sum(a + c + g + t) FROM pileup(reads)")?, &letters)?;
        let ours = ask("SELECT * FROM pileup(reads)");
        self.race(&Commands {
            name: "pileup, written out",
            ours: &ours,
            peer: ("samtools mpileup -B", &mpileup),
            goal: 0.15,
        })?;

        if self.machine.has("mosdepth") {
            let bases =
                piped(&["samtools", "depth", &bam], r#"awk '{ sum += $3 } END { printf "%.0f", sum }'"#)?;
            self.agree("depth", &number("SELECT sum(depth * (end - start)) FROM depth(reads)")?, &bases)?;
            let (ours, mosdepth) =
                (ask("SELECT * FROM depth(reads)"), ["mosdepth", "-x", "-t2", &prefix, &bam]);
            self.race(&Commands {
                name: "depth, written out",
                ours: &ours,
                peer: ("mosdepth -x -t2", &mosdepth),
                goal: 0.1,
            })?;
        }

        let tenth = format!("FROM reads LIMIT 1 OFFSET {}", self.sorted.records / 10);
        let (region, name) = (
            format!("SELECT chrom || ':' || pos || '-' || (pos + 9999) {tenth}"),
            format!("SELECT qname {tenth}"),
        );
        let region = number(&region)?;
        let query = format!("SELECT * FROM reads WHERE interval INTERSECTS '{region}'");
        let view = ["samtools", "view", &bam, &region];
        self.agree("region", &piped(&ask(&query), "tail -n +2 | wc -l")?, &piped(&view, "wc -l")?)?;
        self.race(&Commands {
            name: "one region of 10 kb",
            ours: &ask(&query),
            peer: ("samtools view", &view),
            goal: 3.0,
        })?;
        if self.machine.has("duckdb") { self.beside_duckdb(&folder, &number(&name)?) } else { Ok(()) }
    }

    fn race(&mut self, commands: &Commands<'_>) -> Result<(), TaskError> {
        self.commands(commands, &|| Ok(()))
    }

    /// Runs two commands in turns, and ours on one core too; `before` runs before each of ours.
    fn commands(
        &mut self,
        Commands { name, ours, peer: (label, peer), goal }: &Commands<'_>,
        before: &dyn Fn() -> Result<(), TaskError>,
    ) -> Result<(), TaskError> {
        let (mut own, mut alone, mut others) = (Fresh::default(), Fresh::default(), Fresh::default());
        while own.seconds.len() < self.runs || own.is_short() && others.is_short() {
            before().and_then(|()| alone.run(&[&ONE_CORE, *ours].concat()))?;
            before().and_then(|()| own.run(ours))?;
            others.run(peer)?;
        }
        let (note, peer) = (own.note(&alone), ((*label).to_owned(), Measure::seconds(others.seconds)));
        self.add(Line {
            note,
            ..Line::new(name, Measure::seconds(own.seconds), Some(peer), Goal::AtMost(*goal))
        })
    }

    fn beside_duckdb(&mut self, folder: &Path, read_name: &str) -> Result<(), TaskError> {
        let [data, source, parquet] =
            ["data", "source.parquet", "reads.parquet"].map(|name| folder.join(name).display().to_string());
        let genomdb = self.program("genomdb");
        piped(&[&genomdb, "query", "--data", &data, "--output", &source, PARQUET_ROWS], "cat")?;
        python(&self.python, DUCKDB, "convert", &json!({ "source": source, "parquet": parquet }))?;
        let indexed = process::run(
            &genomdb,
            &["query", "--data", &data, "CREATE INDEX ON reads (qname)"],
            Output::Discard,
        )?;
        let named = format!("SELECT pos, seq FROM reads WHERE qname = '{read_name}'");
        let (top, count, sizes, scores) = (
            "SELECT qname, seq, qual FROM reads ORDER BY tlen DESC LIMIT 10",
            "SELECT count(*) FROM reads WHERE mapq >= 30 AND flag & 1796 = 0",
            "SELECT tlen, count(*) FROM reads WHERE tlen BETWEEN 1 AND 1000 GROUP BY 1",
            "SELECT count(*) FROM reads WHERE qual LIKE '%####%'",
        );
        let query = |name, text, check, is_open, goal| Query { name, text, check, is_open, goal };
        for query in [
            query(
                "the ten largest inserts, with seq and qual",
                top,
                &top.replace("DESC", "DESC, qname, flag, seq"),
                false,
                0.8,
            ),
            query("filter and count, open process", count, count, true, 0.7),
            query("insert sizes, open process", sizes, &format!("{sizes} ORDER BY 1"), true, 0.7),
            query("filter on qual", scores, scores, false, 0.8),
            query("one read by name, with an index", &named, &format!("{named} ORDER BY ALL"), false, 0.05),
        ] {
            let mut line = self.query(&query, (&data, &parquet))?;
            if query.text == named {
                line.note = format!(
                    "CREATE INDEX took {:.2} s and {:.0} MB",
                    indexed.seconds,
                    indexed.peak_bytes as f64 / 1e6
                );
            }
            self.add(line)?;
        }
        Ok(())
    }

    fn query(&self, query: &Query<'_>, (data, parquet): (&str, &str)) -> Result<Line, TaskError> {
        let runs = 5 * self.runs;
        let request = json!({ "parquet": parquet, "query": query.text, "check": query.check, "runs": runs });
        let peer: PeerAnswer = serde_json::from_value(python(&self.python, DUCKDB, "query", &request)?)
            .map_err(|error| TaskError::Input(format!("DuckDB: {error}")))?;
        let mut driver = Driver::without_column_cache(&self.binaries.join("bench_driver"), Path::new(data))?;
        self.agree(query.name, &format!("{:?}", driver.cells(query.check)?), &format!("{:?}", peer.cells))?;
        let open = Measure::seconds(driver.query(query.text, runs)?.seconds);
        drop(driver);
        let (mut fresh, mut alone) = (Fresh::default(), Fresh::default());
        let command = [&self.program("genomdb"), "query", "--data", data, "--format", "tsv", query.text];
        for _ in 0..runs {
            alone.run(&[&ONE_CORE[..], &command].concat())?;
            fresh.run(&command)?;
        }
        let (note, fresh) = (fresh.note(&alone), Measure::seconds(fresh.seconds));
        let (ours, other) =
            if query.is_open { (open, ("fresh process", fresh)) } else { (fresh, ("open process", open)) };
        let peer = Some(("DuckDB".to_owned(), Measure::seconds(peer.seconds)));
        let line = Line::new(query.name, ours, peer, Goal::AtMost(query.goal));
        Ok(Line { note, others: vec![(other.0.to_owned(), other.1)], ..line })
    }
}

const ONE_CORE: [&str; 3] = ["taskset", "--cpu-list", "0"];

/// The runs of a command.
#[derive(Default)]
struct Fresh {
    seconds: Vec<f64>,
    peak_bytes: u64,
}

impl Fresh {
    fn run(&mut self, command: &[&str]) -> Result<(), TaskError> {
        let Some((program, args)) = command.split_first() else { return Ok(()) };
        let finished = process::run(program, args, Output::Discard)?;
        self.seconds.push(finished.seconds);
        self.peak_bytes = self.peak_bytes.max(finished.peak_bytes);
        Ok(())
    }

    /// Whether the runs so far are too short for a steady median.
    fn is_short(&self) -> bool {
        self.seconds.iter().sum::<f64>() < 1.0
    }

    /// Returns the speed-up over one core, and the peak memory.
    fn note(&self, alone: &Self) -> String {
        let [own, alone] = [self, alone].map(|runs| Measure::seconds(runs.seconds.clone()).median());
        format!("{:.2}x one core; {:.0} MB", alone / own, self.peak_bytes as f64 / 1e6)
    }
}

/// Returns what a filter of the shell makes of a command's output.
fn piped(command: &[&str], filter: &str) -> Result<String, TaskError> {
    let script = format!("set -o pipefail; \"$@\" | {filter}");
    let finished = process::run("bash", &[&["-c", &script, "bash"], command].concat(), Output::Keep)?;
    Ok(String::from_utf8_lossy(&finished.stdout).trim().to_owned())
}
