//! A table that becomes a BAM, and a BAM that is asked where it lies: on the disk, and in an S3 server.

use std::path::Path;

use super::{
    Bench,
    line::{Goal, Line, Measure},
    loads::remove,
    process::{self, Finished, Output},
    regions::FRESH_REGIONS,
    scans::{FILTER, FILTER_QUERY},
    store::Store,
};
use crate::TaskError;

/// Where the BAM lies that is asked.
struct Place<'a> {
    name: &'a str,
    /// Its address for GenomDB, and for samtools.
    addresses: [String; 2],
    /// The environment by which both programs reach it.
    variables: Vec<(&'static str, String)>,
    store: Option<&'a Store>,
}

impl Place<'_> {
    /// Runs a query in a process of its own.
    fn ask(&self, bench: &Bench, query: &str, output: Output) -> Result<Finished, TaskError> {
        let query = query.replace("reads", &format!("'{}'", self.addresses[0]));
        let args = ["query", "--format", "tsv", &query];
        process::run_with(&self.variables, &bench.program("genomdb"), &args, output)
    }

    /// Says what a query asks of the store.
    fn note(&self, ask: impl FnOnce() -> Result<Finished, TaskError>) -> Result<String, TaskError> {
        let Some(store) = self.store else { return Ok(String::new()) };
        store.counted();
        ask()?;
        let (requests, bytes) = store.counted();
        let share = 100.0 * bytes as f64 / store.bytes as f64;
        Ok(format!("{requests} requests for {share:.1} % of the file's bytes"))
    }
}

impl Bench {
    /// Measures every line about files.
    pub(super) fn in_place(&mut self, data: &Path) -> Result<(), TaskError> {
        self.export(data)?;
        let bam = self.sorted.path.display().to_string();
        let here =
            Place { name: "in place", addresses: [bam.clone(), bam], variables: Vec::new(), store: None };
        self.regions_of(&here)?;
        self.counts_of(&here)?;
        if self.machine.has("moto") {
            let store = Store::start(&self.python, &self.sorted.path)?;
            let there = Place {
                name: "in an S3 server",
                addresses: store.addresses(),
                variables: store.variables(),
                store: Some(&store),
            };
            self.regions_of(&there)?;
            self.counts_of(&there)?;
        }
        Ok(())
    }

    /// Measures a table that becomes a BAM, with its index.
    fn export(&mut self, data: &Path) -> Result<(), TaskError> {
        let (ours, theirs) = (self.dir.join("exported.bam"), self.dir.join("viewed.bam"));
        let [to, peer_to, data, bam] =
            [&ours, &theirs, data, &self.sorted.path].map(|path| path.display().to_string());
        let (mut seconds, mut peer) = (Vec::new(), Vec::new());
        for _ in 0..self.runs {
            let args = ["export", "--data", &data, "reads", &to];
            seconds.push(process::run(&self.program("genomdb"), &args, Output::Discard)?.seconds);
            let args = ["view", "-b", "-@2", "-o", &peer_to, &bam];
            peer.push(process::run("samtools", &args, Output::Discard)?.seconds);
        }
        let records = |bam: &str| process::run("samtools", &["view", "-c", "-@2", bam], Output::Keep);
        let counts =
            [records(&to)?, records(&bam)?].map(|count| String::from_utf8_lossy(&count.stdout).into_owned());
        self.agree("records of the exported BAM", &counts[0], &counts[1])?;
        for path in [ours.with_extension("bam.bai"), ours, theirs] {
            remove(&path)?;
        }
        let peer = Some(("samtools view -b -@2".to_owned(), Measure::seconds(peer)));
        self.add(Line::new(
            "export as BAM, with its index",
            Measure::seconds(seconds),
            peer,
            Goal::AtMost(1.0),
        ))
    }

    /// Measures all reads of a region as text, each in a fresh process.
    fn regions_of(&mut self, place: &Place<'_>) -> Result<(), TaskError> {
        let regions = self.random_regions()?;
        let query = |region: &str| format!("SELECT * FROM reads WHERE interval INTERSECTS '{region}'");
        let (mut ours, mut peer) = (Vec::new(), Vec::new());
        for region in regions.iter().take(FRESH_REGIONS) {
            let region = region.text();
            let asked = place.ask(self, &query(&region), Output::Keep)?;
            let args = ["view", &place.addresses[1], &region];
            let viewed = process::run_with(&place.variables, "samtools", &args, Output::Keep)?;
            let lines = |text: &[u8]| text.iter().filter(|byte| **byte == b'\n').count();
            let [found, expected] =
                [lines(&asked.stdout) - 1, lines(&viewed.stdout)].map(|count| count.to_string());
            self.agree(&format!("reads of {region}, {}", place.name), &found, &expected)?;
            ours.push(asked.seconds);
            peer.push(viewed.seconds);
        }
        let name = format!("one region of 10 kb, {}, fresh process, all columns as text", place.name);
        let peer = Some(("samtools view".to_owned(), Measure::seconds(peer)));
        let mut line = Line::new(&name, Measure::seconds(ours), peer, Goal::AtMost(1.0));
        let region = regions.first().map(|region| region.text()).unwrap_or_default();
        line.note = place.note(|| place.ask(self, &query(&region), Output::Discard))?;
        self.add(line)
    }

    /// Measures a filter and a count over the whole file, each in a fresh process.
    fn counts_of(&mut self, place: &Place<'_>) -> Result<(), TaskError> {
        let filter = [&FILTER[..], &[&place.addresses[1]]].concat();
        let (mut ours, mut peer, mut expected) = (Vec::new(), Vec::new(), String::new());
        for _ in 0..self.runs {
            let asked = place.ask(self, FILTER_QUERY, Output::Keep)?;
            let counted = process::run_with(&place.variables, "samtools", &filter, Output::Keep)?;
            expected = String::from_utf8_lossy(&counted.stdout).trim().to_owned();
            let found = String::from_utf8_lossy(&asked.stdout);
            self.agree("filter and count", found.lines().next_back().unwrap_or_default(), &expected)?;
            ours.push(asked.seconds);
            peer.push(counted.seconds);
        }
        let name = format!("filter and count, {}, fresh process", place.name);
        let peer = Some(("samtools view -c -@2".to_owned(), Measure::seconds(peer)));
        let mut line = Line::new(&name, Measure::seconds(ours.clone()), peer, Goal::AtMost(1.0));
        line.note = place.note(|| place.ask(self, FILTER_QUERY, Output::Discard))?;
        self.add(line)?;
        if place.store.is_none() {
            for peer in self.other_counts(&place.addresses[1], &expected)? {
                self.add(Line::new(&name, Measure::seconds(ours.clone()), Some(peer), Goal::AtMost(1.0)))?;
            }
        }
        Ok(())
    }
}
