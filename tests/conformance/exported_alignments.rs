//! Exported BAMs: the records that htslib makes of the same source, to the type of each tag, and an index by which
//! samtools finds the reads that it finds by its own.

use std::{
    io::Read as _,
    path::{Path, PathBuf},
    process::Command,
};

use flate2::read::MultiGzDecoder;
use genomdb_loader::{Database, Export, SourceForm};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use crate::conformance::{
    alignments::same_text,
    exports::{export, printed},
};

/// Files whose regions are requested, and regions of each.
const FILES: usize = 60;
const REGIONS: usize = 4;

/// The exported files, for the queries that samtools answers for many files at once.
pub(crate) struct ExportedBams {
    folder: PathBuf,
    files: Vec<Exported>,
}

struct Exported {
    /// The path of the source in the corpus.
    source: String,
    path: PathBuf,
    index: Option<PathBuf>,
    /// The positions of reads: the name of the contig, and the 1-based position.
    places: Vec<(String, i64)>,
}

/// The parts of a BAM.
struct Bam {
    text: Vec<u8>,
    contigs: Vec<String>,
    records: Vec<Vec<u8>>,
}

impl Bam {
    fn of(packed: &[u8]) -> Self {
        let mut bytes = Vec::new();
        MultiGzDecoder::new(packed).read_to_end(&mut bytes).unwrap();
        let mut rest = bytes.strip_prefix(b"BAM\x01").unwrap();
        let text = part(&mut rest).to_vec();
        let count = number(&mut rest);
        let contigs = (0..count).map(|_| {
            let name = part(&mut rest).strip_suffix(b"\0").unwrap();
            number(&mut rest);
            String::from_utf8(name.to_vec()).unwrap()
        });
        let contigs = contigs.collect();
        let mut records = Vec::new();
        while !rest.is_empty() {
            records.push(part(&mut rest).to_vec());
        }
        Self { text, contigs, records }
    }

    /// Returns the positions of the reads that have one.
    fn places(&self) -> Vec<(String, i64)> {
        let places = self.records.iter().filter_map(|record| {
            let mut rest = record.as_slice();
            let (contig, start) = (number(&mut rest), number(&mut rest));
            let name = self.contigs.get(usize::try_from(contig).ok()?)?;
            (start >= 0).then(|| (name.clone(), i64::from(start) + 1))
        });
        places.collect()
    }
}

fn number(bytes: &mut &[u8]) -> i32 {
    let (number, rest) = bytes.split_first_chunk().unwrap();
    *bytes = rest;
    i32::from_le_bytes(*number)
}

/// Takes bytes after their length.
fn part<'a>(bytes: &mut &'a [u8]) -> &'a [u8] {
    let length = number(bytes) as usize;
    let (part, rest) = bytes.split_at(length);
    *bytes = rest;
    part
}

impl ExportedBams {
    pub(crate) fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), files: Vec::new() }
    }

    /// Exports the only source of a table, and compares it with the BAM that samtools makes of the file. `text` is what
    /// samtools prints of the file; its header has all contigs.
    pub(crate) fn add(
        &mut self,
        table: (&Database, &str),
        (source, text): (&str, &[u8]),
        (file, reference): (&Path, Option<&Path>),
    ) -> Result<(), String> {
        let path = self.folder.join(format!("{}.bam", table.1));
        let form = Export { form: SourceForm::Bam, ..Export::default() };
        let index = match export(table, form, &path) {
            // Positions of SAM and CRAM may need more bits than BAM has.
            Err(reason) if reason.contains("too large for BAM") => return Ok(()),
            exported => exported?,
        };
        let mut command = Command::new("samtools");
        command.args(["view", "-u", "--no-PG"]).arg(file);
        reference.into_iter().for_each(|reference| {
            command.arg("-T").arg(reference);
        });
        let (ours, theirs) = (Bam::of(&std::fs::read(&path).unwrap()), Bam::of(&printed(&mut command)?));
        self.files.push(Exported { source: source.to_owned(), path, index, places: ours.places() });
        let header = text.split_inclusive(|&byte| byte == b'\n').take_while(|line| line[0] == b'@');
        same_text(&ours.text, &header.collect::<Vec<_>>().concat())?;
        if ours.contigs != theirs.contigs || ours.records.len() != theirs.records.len() {
            return Err("other contigs, or another number of records".to_owned());
        }
        let mut both = ours.records.iter().zip(&theirs.records).enumerate();
        match both.find(|(_, (ours, theirs))| ours != theirs) {
            None => Ok(()),
            Some((place, (ours, theirs))) => Err(format!(
                "record {}:\n  ours   {}\n  theirs {}",
                place + 1,
                ours.escape_ascii(),
                theirs.escape_ascii()
            )),
        }
    }

    /// Returns what samtools finds wrong with the files and their indexes.
    pub(crate) fn faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        let paths = |ending: &'static str| {
            let has_ending = move |file: &&Exported| {
                file.index.as_ref().is_some_and(|index| index.extension().unwrap() == ending)
            };
            self.files.iter().filter(has_ending).map(|file| &file.path)
        };
        let mut checked = Command::new("samtools");
        // With `-u`, a header may lack contigs.
        checked.args(["quickcheck", "-u", "-v"]).args(self.files.iter().map(|file| &file.path));
        faults.extend(printed(&mut checked).err());
        for (ending, option) in [("bai", "-b"), ("csi", "-c")] {
            if paths(ending).next().is_some() {
                let mut indexed = Command::new("samtools");
                faults.extend(printed(indexed.args(["index", option, "-M"]).args(paths(ending))).err());
            }
        }
        let seed = genomdb_test_support::seed();
        let mut chance = StdRng::seed_from_u64(seed);
        let asked = self.files.iter().filter(|file| file.index.is_some() && !file.places.is_empty());
        let asked: Vec<&Exported> = asked.collect();
        for file in asked.sample(&mut chance, FILES) {
            faults.extend(file.regions(&mut chance).err());
        }
        faults
    }
}

impl Exported {
    /// Compares the reads that samtools finds by the two indexes.
    fn regions(&self, chance: &mut StdRng) -> Result<(), String> {
        let mut regions: Vec<String> = (0..REGIONS)
            .map(|_| {
                let (contig, position) = self.places.choose(chance).unwrap();
                let start = (position - chance.random_range(0..200)).max(1);
                format!("{{{contig}}}:{start}-{}", start + chance.random_range(0..20_000))
            })
            .collect();
        regions.push("*".to_owned());
        let index = self.index.as_ref().unwrap();
        let theirs = self.path.with_extension(format!("bam.{}", index.extension().unwrap().display()));
        let found = |index: &Path| {
            let mut command = Command::new("samtools");
            printed(command.args(["view", "-X"]).args([&self.path, index]).args(&regions))
        };
        same_text(&found(index)?, &found(&theirs)?)
            .map_err(|reason| format!("{}: {}: {reason}", self.source, regions.join(" ")))
    }
}
