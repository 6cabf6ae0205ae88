//! Features against polars, which reads them and sorts them.

use super::{Bench, simulated};
use crate::{
    TaskError,
    bench::{
        line::{Goal, Line, Measure},
        loads::remove,
        process::{self, Output},
    },
    say,
};

/// Reads a BED file, sorts it by place, and prints the number of its rows.
const PEER: &str = "import sys, polars as pl
names = ['chrom', 'start', 'end', 'name', 'score', 'strand']
rows = pl.read_csv(sys.argv[1], separator='\\t', has_header=False, new_columns=names)
print(rows.sort(['chrom', 'start', 'end']).height)";

impl Bench {
    /// Measures the load of a BED file.
    pub(super) fn features(&mut self, lines: u64) -> Result<(), TaskError> {
        if process::version(&self.python, "-V").is_none()
            || process::run(&self.python, &["-c", "import polars"], Output::Discard).is_err()
        {
            return say("not here, so not measured: polars");
        }
        let (bed, data) = (self.path("features.bed"), self.path("features.data"));
        if !bed.try_exists().map_err(TaskError::file(&bed))? {
            simulated::features(lines, &bed)?;
        }
        let file = bed.display().to_string();
        let (mut ours, mut peers) = (Vec::new(), Vec::new());
        for _ in 0..self.runs {
            remove(&data)?;
            ours.push(self.genomdb("load", &data, &["--quiet", &file], Output::Discard)?.seconds);
            let sorted = process::run(&self.python, &["-c", PEER, &file], Output::Keep)?;
            if String::from_utf8_lossy(&sorted.stdout).trim() != lines.to_string() {
                return Err(TaskError::Input("polars reads another number of features".to_owned()));
            }
            peers.push(sorted.seconds);
        }
        let peer = Some(("polars, read and sorted".to_owned(), Measure::seconds(peers)));
        self.add(Line::new("load, BED", Measure::seconds(ours), peer, Goal::AtMost(1.0)))
    }
}
