//! Many small files, one after the other: the last load must cost what the first did.

use std::path::Path;

use super::{Bench, simulated};
use crate::{
    TaskError,
    bench::{
        line::{Goal, Line, Measure},
        loads::remove,
        process::Output,
    },
};

/// The loads at either end whose median counts.
const AT_EACH_END: usize = 20;

impl Bench {
    /// Measures loads of single samples into one table of variants, and into one of reads.
    pub(super) fn many_files(&mut self, files: usize) -> Result<(), TaskError> {
        self.one_by_one("variants", "vcf", files, &simulated::sample)?;
        self.one_by_one("reads", "sam", files, &simulated::reads)
    }

    fn one_by_one(
        &mut self,
        what: &str,
        ending: &str,
        files: usize,
        write: &dyn Fn(usize, &Path) -> Result<(), TaskError>,
    ) -> Result<(), TaskError> {
        let data = self.path(&format!("many-{what}.data"));
        remove(&data)?;
        let mut seconds = Vec::with_capacity(files);
        for number in 0..files {
            let file = self.path(&format!("N{number}.{ending}"));
            write(number, &file)?;
            let path = file.display().to_string();
            seconds.push(self.genomdb("load", &data, &["--quiet", &path], Output::Discard)?.seconds);
            remove(&file)?;
        }
        let last = seconds.split_off(files.saturating_sub(AT_EACH_END));
        seconds.truncate(AT_EACH_END);
        let first = Some((format!("the first {AT_EACH_END} loads"), Measure::seconds(seconds)));
        let name = format!("the last {AT_EACH_END} of {files} files of {what}");
        self.add(Line::new(&name, Measure::seconds(last), first, Goal::AtMost(1.3)))
    }
}
