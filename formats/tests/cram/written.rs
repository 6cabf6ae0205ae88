//! CRAM that the writer makes of odd records, read by our reader and by samtools.

use std::{
    fmt::Write as _,
    fs,
    io::{self, Cursor, Read as _},
    ops::Range,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use genomdb_formats::{
    CramOptions, CramVersion, CramWriter, Header, KnownSequence, KnownSequences, OpenOptions, Source,
    Tolerance, open, open_knowing, sam,
};
use genomdb_genome::{
    ContigId,
    alignment::{Cigar, Record, Records},
};
use genomdb_test_support::has_program;
use md5::{Digest, Md5};

use crate::read;

/// Random numbers (xorshift64*) from a seed that a failing test names.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        (self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 16) as usize % bound
    }

    fn one_in(&mut self, bound: usize) -> bool {
        self.below(bound) == 0
    }

    fn pick<'a>(&mut self, list: &[&'a str]) -> &'a str {
        list[self.below(list.len())]
    }
}

/// Contigs and their sequences; the last one is in no FASTA file.
struct Genome(Vec<(&'static str, String)>);

impl Genome {
    fn new(random: &mut Random) -> Self {
        let sequence = |length, random: &mut Random| {
            let letter = |random: &mut Random| match random.below(300) {
                0 => "N",
                1 => random.pick(&["R", "n", "y"]),
                _ => random.pick(&["A", "C", "G", "T", "a", "c"]),
            };
            (0..length).map(|_| letter(random)).collect::<String>()
        };
        let lengths = [("one", 300_000), ("two", 700), ("three", 5_000), ("far", 900)];
        Self(lengths.map(|(name, length)| (name, sequence(length, random))).to_vec())
    }

    fn header(&self) -> String {
        let contigs: String =
            self.0.iter().map(|(name, bases)| format!("@SQ\tSN:{name}\tLN:{}\n", bases.len())).collect();
        format!("@HD\tVN:1.6\n{contigs}@RG\tID:a\tSM:s\n@RG\tID:b\n@RG\tID:UNKNOWN\n@CO\tanything\n")
    }

    fn write_fasta(&self, directory: &Path, count: usize) -> PathBuf {
        let path = directory.join("genome.fa");
        let lines = |bases: &str| {
            let lines: Vec<_> =
                bases.as_bytes().chunks(60).map(|line| str::from_utf8(line).unwrap()).collect();
            lines.join("\n")
        };
        let text: String =
            self.0.iter().take(count).map(|(name, bases)| format!(">{name}\n{}\n", lines(bases))).collect();
        fs::write(&path, text).unwrap();
        path
    }
}

/// The alignment of a read: its CIGAR, its bases, and the bases of the reference that it covers.
fn alignment(random: &mut Random, contig: &str, start: usize) -> (String, String, usize) {
    let (mut cigar, mut bases, mut position) = (String::new(), String::new(), start);
    let characters = |count: usize, random: &mut Random| -> String {
        (0..count).map(|_| random.pick(&["A", "C", "G", "T", "N", "R", "="])).collect()
    };
    if random.one_in(9) {
        cigar += random.pick(&["3H", "1H", "2P"]);
    }
    if random.one_in(5) {
        let count = 1 + random.below(9);
        write!(cigar, "{count}S").unwrap();
        bases += &characters(count, random);
    }
    for part in 0..1 + random.below(4) {
        if part > 0 {
            let count = 1 + random.below(5);
            let kind = random.pick(&["I", "D", "N", "P", "I", "D"]);
            write!(cigar, "{count}{kind}").unwrap();
            match kind {
                "I" => bases += &characters(count, random),
                "D" | "N" => position += count,
                _ => {}
            }
        }
        let longest = if random.one_in(50) { 400 } else { 60 };
        let count = 1 + random.below(longest);
        write!(cigar, "{count}{}", random.pick(&["M", "M", "M", "=", "X"])).unwrap();
        for offset in position..position + count {
            // Behind the end of the contig is what the read says.
            let own = contig.get(offset..=offset).filter(|_| !random.one_in(40));
            let other = random.pick(&["A", "C", "G", "T", "N", "K", "="]);
            bases += &own.unwrap_or(other).to_ascii_uppercase();
        }
        position += count;
    }
    if random.one_in(5) {
        let count = 1 + random.below(9);
        write!(cigar, "{count}S").unwrap();
        bases += &characters(count, random);
    }
    (cigar, bases, position - start)
}

fn tags(random: &mut Random) -> String {
    let mut tags = String::new();
    for _ in 0..random.below(5) {
        let key = random.pick(&["X0", "NM", "MD", "RG", "zz", "cG"]);
        let number = random.below(70_000);
        let value = match random.below(8) {
            0 => format!("Z:{}", random.pick(&["", "a", "b", "none", "UNKNOWN", "10A5^AC6", "a b"])),
            1 => format!("A:{}", random.pick(&["a", "!", "~"])),
            2 => format!("H:{}", random.pick(&["", "1AE3"])),
            3 => format!("B:c,{},-3", number % 100),
            4 => format!("B:I{}", ",7".repeat(number % 5)),
            5 => format!("f:{}", number as f32 / 8.0),
            6 => format!("i:-{number}"),
            _ => format!("i:{}", number >> (number % 16)),
        };
        write!(tags, "\t{key}:{value}").unwrap();
    }
    if random.one_in(2) {
        tags += random.pick(&["\tMD:Z:10\tNM:i:0", "\tMD:Z:7\tNM:i:300\tRG:Z:a", "\tRG:Z:b", "\tNM:i:1"]);
    }
    tags
}

/// Lines of reads, some of them with their mates.
fn lines(random: &mut Random, genome: &Genome, count: usize) -> Vec<String> {
    let mut lines = Vec::new();
    while lines.len() < count {
        let (name, contig) = &genome.0[random.below(genome.0.len()).saturating_sub(random.below(4))];
        let start = random.below(contig.len());
        let (cigar, bases, span) = alignment(random, contig, start);
        let scores: String = bases.bytes().map(|_| char::from(b'!' + random.below(60) as u8)).collect();
        let scores = if random.one_in(9) { "*".to_owned() } else { scores };
        let read = format!("r{}", lines.len());
        let (position, mapq) = (start + 1, random.below(256));
        match random.below(12) {
            0 => lines.push(format!("{read}\t4\t*\t0\t0\t*\t*\t0\t0\t{bases}\t{scores}{}", tags(random))),
            1 => lines
                .push(format!("{read}\t69\t{name}\t{position}\t9\t*\t=\t{position}\t0\t{bases}\t{scores}")),
            2 => lines.push(format!(
                "*\t65535\t{name}\t{position}\t{mapq}\t{cigar}\ttwo\t9\t-7\t*\t*{}",
                tags(random)
            )),
            3 => lines.push(format!("{read}\t16\t{name}\t{position}\t{mapq}\t{cigar}\t=\t7\t9\t*\t*")),
            4 => lines.push(format!("{read}\t4\t{name}\t0\t0\t*\t*\t0\t0\t*\t*{}", tags(random))),
            5 | 6 => {
                let second = start + random.below(90);
                let (other, more, other_span) = alignment(random, contig, second);
                let length = (start + span).max(second + other_span) - start + random.below(20) / 19;
                let next = second + 1;
                let flags = [(99, 147), (83, 163), (97, 145), (65, 129), (99, 0x800 | 147)][random.below(5)];
                let tags = [tags(random), tags(random)];
                lines.push(format!(
                    "{read}\t{}\t{name}\t{position}\t{mapq}\t{cigar}\t=\t{next}\t{length}\t{bases}\t{scores}{}",
                    flags.0, tags[0]
                ));
                let line = format!(
                    "{read}\t{}\t{name}\t{next}\t{mapq}\t{other}\t=\t{position}\t-{length}\t{more}\t*{}",
                    flags.1, tags[1]
                );
                // Before or after its mate, or after another one.
                let offset = lines.len() - random.below(3).min(lines.len());
                lines.insert(offset, line);
            }
            _ => lines.push(format!(
                "{read}\t{}\t{name}\t{position}\t{mapq}\t{cigar}\t*\t0\t0\t{bases}\t{scores}{}",
                [0, 16, 256, 1, 1024][random.below(5)],
                tags(random)
            )),
        }
    }
    lines
}

/// Reads text to records; `sorts` sorts them by coordinate.
fn records_of(text: &str, sorts: bool) -> (Header, Records) {
    let source =
        Source::Reader { name: "text".into(), reader: Box::new(Cursor::new(text.as_bytes().to_vec())) };
    let mut reader = open(source, &OpenOptions::default()).unwrap();
    let (header, mut records) = (reader.header().clone(), Records::default());
    while reader.read_batch(&mut records, 1 << 20).unwrap() {}
    if !sorts {
        return (header, records);
    }
    let mut order: Vec<usize> = (0..records.len()).collect();
    order.sort_by_key(|&index| {
        let (contig, start) = records.position(index);
        (contig.map_or(u32::MAX, |contig| contig.0), start)
    });
    let mut sorted = Records::default();
    order.into_iter().for_each(|index| sorted.push(&records.get(index)));
    (header, sorted)
}

/// Writes records as CRAM; returns the file and its index.
pub(crate) fn write(
    header: &Header,
    records: &Records,
    options: &CramOptions,
) -> io::Result<(Vec<u8>, Option<Vec<u8>>)> {
    let ids: Vec<_> = header.contigs.ids().collect();
    let contigs = (&header.contigs, ids.as_slice());
    let mut writer = CramWriter::new(Vec::new(), &header.text, contigs, options)?;
    records.iter().try_for_each(|record| writer.write(&record))?;
    writer.finish()
}

/// Returns the text of records as a CRAM keeps them: what the documentation of the writer lists is gone.
pub(crate) fn preserved(header: &Header, records: &Records) -> Vec<u8> {
    let mut writer = sam::Writer::new(Vec::new());
    writer.write_header(header).unwrap();
    for record in records.iter() {
        let mut preserved = Record { flag: record.flag & 0xfff, ..record };
        if record.start < 0 {
            preserved.flag |= 4;
        }
        let mut cigar: Vec<u8> = Vec::new();
        if preserved.flag & 4 != 0 {
            preserved.mapping_quality = 0;
        } else if record.cigar.is_empty() {
            let length = record.base_count << 4;
            cigar.extend(length.to_le_bytes().iter().filter(|_| length > 0));
        } else {
            let mut operations: Vec<(u32, u32)> = Vec::new();
            for operation in record.cigar.operations().filter(|operation| operation.length > 0) {
                let code = match operation.kind as u32 {
                    7 | 8 => 0,
                    code => code,
                };
                match operations.last_mut().filter(|last| last.0 == code && code != 4) {
                    Some(last) => last.1 += operation.length,
                    None => operations.push((code, operation.length)),
                }
            }
            cigar.extend(operations.iter().flat_map(|(code, length)| (length << 4 | code).to_le_bytes()));
        }
        preserved.cigar = Cigar::from_bytes(&cigar);
        if preserved.flag & 1 == 0 {
            preserved.mate_contig = None;
        }
        writer.write(&preserved, &header.contigs).unwrap();
    }
    writer.into_inner()
}

fn assert_same(found: &[u8], expected: &[u8], what: &str) {
    let (found, expected) = (String::from_utf8_lossy(found), String::from_utf8_lossy(expected));
    for (number, (found, expected)) in (1..).zip(found.lines().zip(expected.lines())) {
        assert_eq!(found, expected, "{what}: line {number}");
    }
    assert_eq!(found.lines().count(), expected.lines().count(), "{what}");
}

/// Runs samtools on a file; returns its output.
pub(crate) fn samtools(arguments: &[&str], path: &Path) -> Option<Vec<u8>> {
    if !has_program("samtools") {
        return None;
    }
    let output =
        Command::new("samtools").args(arguments).arg(path).env("REF_PATH", "/none").output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "samtools {arguments:?} {}: {message}", path.display());
    Some(output.stdout)
}

#[test]
fn odd_records_come_back() {
    let directory = tempfile::tempdir().unwrap();
    for seed in 1..genomdb_test_support::sized(5, 13) {
        let mut random = Random(seed);
        let genome = Genome::new(&mut random);
        let text = genome.header() + &lines(&mut random, &genome, 2_500).join("\n") + "\n";
        let (header, records) = records_of(&text, seed % 3 != 0);
        let expected = preserved(&header, &records);
        let contigs = [4, 0, 3][seed as usize % 3];
        let reference = (contigs > 0).then(|| genome.write_fasta(directory.path(), contigs));
        let version = if seed % 4 < 2 { CramVersion::V3_0 } else { CramVersion::V3_1 };
        let threads = 1 + seed as usize % 2;
        let options =
            CramOptions { version, reference: reference.clone(), threads, ..CramOptions::default() };
        let (cram, index) = write(&header, &records, &options).unwrap();
        assert_eq!(index, None);
        let what = format!("seed {seed}, {version:?}, {contigs} contigs known");
        let path = directory.path().join("x.cram");
        fs::write(&path, &cram).unwrap();
        let (_, found) =
            read(Source::Path(path.clone()), &OpenOptions { reference: reference.clone(), threads }).unwrap();
        assert_same(&found, &expected, &what);

        let fasta = reference.map(|path| path.to_str().unwrap().to_owned());
        let mut arguments = vec!["view", "-h", "--no-PG"];
        arguments.extend(fasta.iter().flat_map(|fasta| ["-T", fasta]));
        let Some(theirs) = samtools(&arguments, &path) else { continue };
        assert_same(&theirs, &expected, &format!("samtools, {what}"));
        samtools(&["quickcheck", "-v"], &path);
    }
}

/// Regions of a sorted file of several containers, found through our index and through that of samtools.
#[test]
fn a_region_is_found_through_the_index() {
    let directory = tempfile::tempdir().unwrap();
    let mut random = Random(99);
    let genome = Genome::new(&mut random);
    let text = genome.header() + &lines(&mut random, &genome, 25_000).join("\n") + "\n";
    let (header, records) = records_of(&text, true);
    let reference = Some(genome.write_fasta(directory.path(), 4));
    let options = CramOptions { reference, threads: 2, has_index: true, ..CramOptions::default() };
    let (cram, index) = write(&header, &records, &options).unwrap();
    let [ours, theirs] = ["ours.cram", "theirs.cram"].map(|name| directory.path().join(name));
    fs::write(&ours, &cram).unwrap();
    fs::write(&theirs, &cram).unwrap();
    fs::write(directory.path().join("ours.cram.crai"), index.unwrap()).unwrap();
    if samtools(&["index"], &theirs).is_none() {
        return;
    }
    let fasta = options.reference.unwrap();
    for region in
        ["one", "one:1-2000", "one:150000-150100", "one:290000", "two", "three:2000-2500", "far", "*"]
    {
        let view = |path: &Path| {
            let arguments = ["view", "--no-PG", "-T", fasta.to_str().unwrap(), path.to_str().unwrap()];
            samtools(&arguments, Path::new(region)).unwrap()
        };
        let found = view(&ours);
        assert!(!found.is_empty(), "{region}");
        assert_same(&found, &view(&theirs), region);
    }
}

/// Records that BAM can hold and that no SAM gives.
#[test]
fn records_of_no_sam_come_back() {
    let text = "@SQ\tSN:one\tLN:100\nr\t0\tone\t5\t9\t4M\t*\t0\t0\tACGT\tIIII\tNM:i:0\n";
    let (header, records) = records_of(text, false);
    let record = records.get(0);
    let mut odd = Records::default();
    let changes: [fn(&mut Record<'_>); 10] = [
        |_| {},
        |record| record.contig = None,
        |record| record.start = -1,
        |record| record.cigar = Cigar::default(),
        |record| (record.cigar, record.contig) = (Cigar::default(), None),
        |record| (record.flag, record.mate_start, record.template_length) = (0x29, -9, 1 << 30),
        |record| record.quality_scores = &[93, 0, 0xff, 200],
        |record| record.tags = b"NMC\x00XXc\xffNMC\x00",
        |record| record.tags = b"NMc\x00",
        |record| record.tags = b"",
    ];
    for change in changes {
        let mut record = record;
        change(&mut record);
        odd.push(&record);
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.cram");
    let fasta = directory.path().join("one.fa");
    fs::write(&fasta, format!(">one\n{}\n", "ACGTT".repeat(20))).unwrap();
    for reference in [None, Some(fasta)] {
        let options = CramOptions { reference: reference.clone(), ..CramOptions::default() };
        fs::write(&path, write(&header, &odd, &options).unwrap().0).unwrap();
        let (_, found) = read(Source::Path(path.clone()), &OpenOptions { reference, threads: 1 }).unwrap();
        assert_same(&found, &preserved(&header, &odd), "odd records");
    }
    let text = |record: Record<'_>| {
        let mut records = Records::default();
        records.push(&record);
        write(&header, &records, &CramOptions::default()).unwrap_err().to_string()
    };
    assert_eq!(text(Record { start: 1 << 31, ..record }), "POS is too large for CRAM; SAM has no such limit");
    assert_eq!(text(Record { contig: Some(ContigId(1)), ..record }), "a contig is unknown");
}

/// A sequence that a program has, with its MD5.
#[derive(Debug)]
struct Known(String, String);

impl KnownSequences for Known {
    fn find(&self, md5: &str) -> Option<Arc<dyn KnownSequence>> {
        (md5 == self.1).then(|| Arc::new(Self(self.0.clone(), self.1.clone())) as _)
    }
}

impl KnownSequence for Known {
    fn length(&self) -> u64 {
        self.0.len() as u64
    }

    fn letters(&self, range: Range<u64>) -> Result<String, String> {
        Ok(self.0[range.start as usize..range.end as usize].to_owned())
    }
}

#[test]
fn reads_are_packed_against_a_sequence_that_the_program_knows() {
    let genome = Genome::new(&mut Random(7));
    let bases = genome.0[2].1.to_ascii_uppercase();
    let md5: String = Md5::digest(&bases).iter().map(|byte| format!("{byte:02x}")).collect();
    let reads = (0..400).map(|start| {
        format!("r\t0\tone\t{}\t9\t100M\t*\t0\t0\t{}\t*\n", start * 9 + 1, &bases[start * 9..start * 9 + 100])
    });
    let header = format!("@SQ\tSN:one\tLN:{}\tM5:{md5}\n", bases.len());
    let text = header + &reads.collect::<String>();
    let (header, records) = records_of(&text, false);
    let known: Option<Arc<dyn KnownSequences>> = Some(Arc::new(Known(bases, md5)));
    let options = CramOptions { known: known.clone(), ..CramOptions::default() };
    let (cram, _) = write(&header, &records, &options).unwrap();
    let (without, _) = write(&header, &records, &CramOptions::default()).unwrap();
    assert!(cram.len() + 500 < without.len(), "{} bytes, without a reference {}", cram.len(), without.len());
    let source = || Source::Reader { name: "cram".into(), reader: Box::new(Cursor::new(cram.clone())) };
    assert!(read(source(), &OpenOptions::default()).is_err());
    let mut reader = open_knowing(source(), &OpenOptions::default(), Tolerance::default(), known).unwrap();
    let mut found = Records::default();
    while reader.read_batch(&mut found, 1 << 20).unwrap() {}
    assert_same(&preserved(&header, &found), &preserved(&header, &records), "known sequence");
}

/// Secondary alignments of long reads have no SEQ, but long clips.
#[test]
fn clips_of_reads_without_bases_fill_a_container() {
    let read = |start| format!("r\t256\tone\t{start}\t9\t100000S1M\t*\t0\t0\t*\t*\n");
    let text = "@SQ\tSN:one\tLN:1000\n".to_owned() + &(1..120).map(read).collect::<String>();
    let (header, records) = records_of(&text, false);
    let options = CramOptions { has_index: true, ..CramOptions::default() };
    let (cram, index) = write(&header, &records, &options).unwrap();
    let mut lines = String::new();
    flate2::read::GzDecoder::new(&index.unwrap()[..]).read_to_string(&mut lines).unwrap();
    assert_eq!(lines.lines().count(), 3);
    let source = Source::Reader { name: "cram".into(), reader: Box::new(Cursor::new(cram)) };
    let (_, found) = crate::read(source, &OpenOptions::default()).unwrap();
    assert_same(&found, &preserved(&header, &records), "clips");
}
