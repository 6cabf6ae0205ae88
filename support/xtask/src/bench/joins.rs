//! Joins of two tables of intervals that overlap or are nearest, against polars-bio and bedtools.

use std::{fs, path::PathBuf};

use serde_json::{Value, json};

use super::{
    Bench,
    intervals::{self, Lengths},
    line::{Goal, Line, Measure},
    loads::remove,
    process::{self, Output},
    regions::python,
    scans::numbers,
};
use crate::TaskError;

/// Each join: its name, the query, the name in the peer's answer, and how often we are to be as fast.
const JOINS: [(&str, &str, &str, f64); 4] = [
    (
        "pairs that overlap, counted",
        "SELECT count(*) FROM reads r JOIN exons e ON r.interval INTERSECTS e.interval",
        "pairs",
        4.0,
    ),
    (
        "pairs that overlap, all columns of both",
        "SELECT r.chrom, r.start, r.end, r.name, r.score, r.strand, \
            e.chrom, e.start, e.end, e.name, e.score, e.strand \
            FROM reads r JOIN exons e ON r.interval INTERSECTS e.interval",
        "columns",
        2.0,
    ),
    (
        "overlaps of each interval, counted",
        "SELECT r.chrom, r.start, r.end, \
            (SELECT count(*) FROM exons e WHERE e.interval INTERSECTS r.interval) AS n FROM reads r",
        "counts",
        2.0,
    ),
    (
        "the nearest interval of each",
        "SELECT r.chrom, r.start, r.end, n.start, n.end, n.distance \
            FROM reads r CROSS JOIN LATERAL nearest(exons, r.interval, ties => 'first') AS n",
        NEAREST,
        2.0,
    ),
];
const NEAREST: &str = "nearest";

impl Bench {
    /// Measures interval joins, each in a process already open and with the data loaded.
    pub(super) fn joins(&mut self, intervals: u64) -> Result<(), TaskError> {
        let (files, data) = self.intervals(intervals)?;
        let peer = match self.machine.has("polars_bio") {
            true => {
                let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
                let request = json!({ "files": files, "runs": self.runs, "cores": cores });
                Some(python(&self.python, include_str!("polars_bio_joins_peer.py"), "", &request)?)
            }
            false => None,
        };
        let bedtools = self.bedtools(&files)?;
        let mut driver = self.driver(&data)?;
        let pairs = driver.cells(JOINS[0].1)?.concat().join(" ");
        for (name, query, answer, times) in JOINS {
            let ours = driver.query(query, self.runs)?;
            let rows = ours.rows.first().copied().unwrap_or_default();
            let peer = peer.as_ref().and_then(|peer| peer.get(answer));
            if let Some(count) = peer.and_then(|peer| peer.get("count")).and_then(Value::as_u64) {
                let ours = if answer == NEAREST { rows.to_string() } else { pairs.clone() };
                self.agree(name, &ours, &count.to_string())?;
            }
            let peer = peer.map(|peer| ("polars-bio".to_owned(), Measure::seconds(numbers(peer, "seconds"))));
            let mut line = Line::new(name, Measure::seconds(ours.seconds), peer, Goal::TimesFaster(times));
            line.note = format!("{pairs} pairs, {rows} rows");
            self.add(line)?;
            if let Some((count, seconds)) = bedtools.as_ref().filter(|_| answer == "pairs") {
                self.agree("bedtools intersect", &pairs, count)?;
                let ours = driver.query(query, self.runs)?;
                let peer =
                    Some(("bedtools intersect -c -sorted".to_owned(), Measure::seconds(vec![*seconds])));
                self.add(Line::new(name, Measure::seconds(ours.seconds), peer, Goal::TimesFaster(30.0)))?;
            }
        }
        Ok(())
    }

    /// Returns two files of intervals, and a data folder that has both.
    fn intervals(&self, count: u64) -> Result<([PathBuf; 2], PathBuf), TaskError> {
        let data = self.dir.join(format!("data-intervals-{count}"));
        let tables = [("reads", Lengths::Reads), ("exons", Lengths::Exons)];
        let files = tables.map(|(name, _)| self.dir.join(format!("{name}-{count}.bed")));
        if data.try_exists().map_err(TaskError::file(&data))? {
            return Ok((files, data));
        }
        let partial = data.with_extension("partial");
        remove(&partial)?;
        for ((table, lengths), file) in tables.into_iter().zip(&files) {
            intervals::write(file, count, lengths)?;
            let (folder, file) = (partial.display().to_string(), file.display().to_string());
            let args = ["load", "--quiet", "--into", table, "--data", &folder, &file];
            process::run(&self.program("genomdb"), &args, Output::Discard)?;
        }
        fs::rename(&partial, &data).map_err(TaskError::file(&data))?;
        Ok((files, data))
    }

    /// Counts the pairs with bedtools, if it is here, and returns the count and its seconds.
    fn bedtools(&self, [first, second]: &[PathBuf; 2]) -> Result<Option<(String, f64)>, TaskError> {
        if !self.machine.has("bedtools") {
            return Ok(None);
        }
        let (first, second) = (first.display().to_string(), second.display().to_string());
        let args = ["intersect", "-c", "-sorted", "-a", &first, "-b", &second];
        let counted = process::run("bedtools", &args, Output::Keep)?;
        let text = String::from_utf8_lossy(&counted.stdout);
        let counts = text.lines().filter_map(|line| line.rsplit('\t').next()?.parse::<u64>().ok());
        Ok(Some((counts.sum::<u64>().to_string(), counted.seconds)))
    }
}
