//! The depth of each base, and that of many intervals, against samtools and mosdepth.

use std::{fs, path::PathBuf};

use super::{
    Bench,
    driver::Driver,
    line::{Goal, Line, Measure},
    loads::remove,
    process::{self, Output},
};
use crate::TaskError;

/// Intervals whose depth is asked for, and their bases.
const TARGETS: usize = 200_000;
const TARGET_BASES: u64 = 120;

/// A question, and the arguments of the peer that answers it.
struct Question {
    name: &'static str,
    /// The call of the table function.
    depth: &'static str,
    peer: &'static str,
    args: &'static [&'static str],
    goal: f64,
}

const PER_BASE: &str = "depth of each base";

/// With `-x`, mosdepth counts the bases between the start and the end of a read, and both mates of a pair.
const QUESTIONS: &[Question] = &[
    Question { name: PER_BASE, depth: "depth(reads)", peer: "samtools", args: &["depth", "-@2"], goal: 30.0 },
    Question {
        name: PER_BASE,
        depth: "depth(reads, deletions => true)",
        peer: "mosdepth",
        args: &["-x", "-t2"],
        goal: 8.0,
    },
    Question {
        name: "depth of each base, mates once",
        depth: "depth(reads, mates => 'once')",
        peer: "mosdepth",
        args: &["-t2"],
        goal: 8.0,
    },
];

impl Bench {
    /// Measures every line about depths, in a process already open.
    pub(super) fn depths(&mut self) -> Result<(), TaskError> {
        let (data, targets) = self.depth_folder()?;
        let mut driver = self.driver(&data)?;
        for question in QUESTIONS {
            if self.machine.has(question.peer) {
                self.each_base(question, &mut driver)?;
            }
        }
        if self.machine.has("mosdepth") { self.each_target(&targets, &mut driver) } else { Ok(()) }
    }

    /// Returns the start of the names of the files that mosdepth writes, and the name of the BAM.
    fn depth_files(&self) -> [String; 2] {
        [&self.dir.join("mosdepth"), &self.sorted.path].map(|path| path.display().to_string())
    }

    fn each_base(&mut self, question: &Question, driver: &mut Driver) -> Result<(), TaskError> {
        let [prefix, bam] = self.depth_files();
        let is_mosdepth = question.peer == "mosdepth";
        let files: &[&str] = if is_mosdepth { &[&prefix, &bam] } else { &[&bam] };
        let args = [question.args, files].concat();
        let query = format!("SELECT * FROM {}", question.depth);
        let (mut ours, mut peer, mut rows) = (Vec::new(), Vec::new(), 0);
        for _ in 0..self.runs {
            let answer = driver.query(&query, 1)?;
            ours.extend(answer.seconds);
            rows = answer.rows.first().copied().unwrap_or_default();
            peer.push(process::run(question.peer, &args, Output::Discard)?.seconds);
        }
        let total = format!("SELECT sum(depth * (end - start)) FROM {}", question.depth);
        let depths = match is_mosdepth {
            true => format!("gzip -dc '{prefix}.per-base.bed.gz' | awk '{{ n += $4 * ($3 - $2) }}"),
            false => format!("samtools depth '{bam}' | awk '{{ n += $3 }}"),
        };
        let expected = sum(&format!("{depths} {PRINT}'"))?;
        self.agree(question.name, &driver.cells(&total)?.concat().join(" "), &expected)?;
        let peer = (format!("{} {}", question.peer, question.args.join(" ")), Measure::seconds(peer));
        let goal = Goal::TimesFaster(question.goal);
        let mut line = Line::new(question.name, Measure::seconds(ours), Some(peer), goal);
        line.note = format!("{rows} rows");
        self.add(line)
    }

    fn each_target(&mut self, targets: &str, driver: &mut Driver) -> Result<(), TaskError> {
        let [prefix, bam] = self.depth_files();
        let query = "SELECT * FROM depth_by(reads, targets, deletions => true)";
        let args = ["-x", "-n", "-t2", "--by", targets, &prefix, &bam];
        // Means with fewer digits could not be compared.
        let digits = [("MOSDEPTH_PRECISION", "6".to_owned())];
        let (mut ours, mut peer) = (Vec::new(), Vec::new());
        for _ in 0..self.runs {
            ours.extend(driver.query(query, 1)?.seconds);
            peer.push(process::run_with(&digits, "mosdepth", &args, Output::Discard)?.seconds);
        }
        let bases = format!("SELECT sum(round(mean_depth * {TARGET_BASES})::BIGINT) FROM ({query})");
        let expected = sum(&format!(
            "gzip -dc '{prefix}.regions.bed.gz' | awk '{{ n += int($4 * {TARGET_BASES} + 0.5) }} {PRINT}'"
        ))?;
        self.agree("bases over the intervals", &driver.cells(&bases)?.concat().join(" "), &expected)?;
        let name = format!("mean depth of {TARGETS} intervals");
        let peer = Some(("mosdepth -x -n -t2 --by".to_owned(), Measure::seconds(peer)));
        self.add(Line::new(&name, Measure::seconds(ours), peer, Goal::TimesFaster(8.0)))
    }

    /// Returns a data folder with the reads and a table of intervals, and the file of these.
    fn depth_folder(&self) -> Result<(PathBuf, String), TaskError> {
        let reads = self.sorted.records;
        let data = self.dir.join(format!("data-depth-{reads}"));
        let targets = self.dir.join(format!("targets-{reads}.bed"));
        let targets_text = targets.display().to_string();
        if data.try_exists().map_err(TaskError::file(&data))? {
            return Ok((data, targets_text));
        }
        let mut regions = self.draw_regions(TARGETS, TARGET_BASES)?;
        regions.sort();
        let text: String = regions.iter().map(|region| region.bed()).collect();
        fs::write(&targets, text).map_err(TaskError::file(&targets))?;
        let partial = data.with_extension("partial");
        remove(&partial)?;
        let (folder, bam) = (partial.display().to_string(), self.sorted.path.display().to_string());
        for (table, file) in [("reads", &bam), ("targets", &targets_text)] {
            let args = ["load", "--quiet", "--into", table, "--data", &folder, file];
            process::run(&self.program("genomdb"), &args, Output::Discard)?;
        }
        fs::rename(&partial, &data).map_err(TaskError::file(&data))?;
        Ok((data, targets_text))
    }
}

/// Ends a program of awk that has summed up `n`.
const PRINT: &str = r#"END { printf "%.0f", n }"#;

/// Returns the sum that a command of the shell prints.
fn sum(command: &str) -> Result<String, TaskError> {
    let summed = process::run("bash", &["-o", "pipefail", "-c", command], Output::Keep)?;
    Ok(String::from_utf8_lossy(&summed.stdout).into_owned())
}
