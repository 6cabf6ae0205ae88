//! Tests the locations where sequences are found, and the proof that a sequence needs.

use std::{fs, io::Write as _, path::PathBuf};

use genomdb_genome::Contigs;

use super::*;

/// Bases of two sequences, of which the second is longer than a line.
const ONE: &str = "ACGTNNA";
const TWO: &str = "GGGTTTAAACC";

struct Fixture {
    directory: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Self {
        Self { directory: tempfile::tempdir().unwrap() }
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        let path = self.directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, bytes).unwrap();
        path
    }

    /// Opens a header of the contigs `one` and `two`, whose lines end in `fields`.
    fn open(&self, given: Option<&str>, fields: [&str; 2]) -> Result<References, String> {
        let text = format!("@SQ\tSN:one\tLN:7{}\n@SQ\tSN:two\tLN:11{}\n", fields[0], fields[1]);
        let md5 = |fields: &str| Some(fields.split_once("M5:")?.1.split('\t').next()?.into());
        let contig =
            |name: &str, length, fields| Contig { name: name.into(), length: Some(length), md5: md5(fields) };
        let contigs = Contigs::new([contig("one", 7, fields[0]), contig("two", 11, fields[1])]).unwrap();
        let header = Header { text: text.into_bytes(), contigs, ..Header::default() };
        let given = given.map(|name| self.directory.path().join(name));
        let refs = self.directory.path().join("refs/%2s/%s").display().to_string();
        let search = SearchPath::from_variables(&|name| (name == "REF_PATH").then(|| refs.clone()));
        References::open(given.as_deref(), &header, search, true)
    }
}

fn md5(bases: &str) -> String {
    hex::encode(md5_of(bases.as_bytes()))
}

fn m5(bases: &str) -> String {
    format!("\tM5:{}", md5(bases))
}

/// Returns the bases of a contig as they are found, or why they are not.
fn bases(references: &References, contig: i32) -> Result<String, String> {
    let sequence = references.find(contig, &Proof::Whole)?;
    let chunk = sequence.chunk(0)?;
    assert_eq!(chunk.len() as u64, sequence.length());
    Ok(String::from_utf8(chunk.to_vec()).unwrap())
}

#[test]
fn a_fasta_serves_bases_however_it_is_written() {
    let fixture = Fixture::new();
    let mut packed = noodles_bgzf::io::Writer::new(Vec::new());
    packed.write_all(b">one x\nACGTNN\nA\n>two\nGGGTTTAAACC\n").unwrap();
    fixture.write("packed.fa.gz", packed.finish().unwrap());
    fixture.write("lines.fa", b">two\nGGGT\nTTAA\nACC\n>one\r\nacg\r\ntNN\r\nA");
    fixture.write("indexed.fa", b">two\nGGGT\nTTAA\nACC\n>one\r\nacg\r\ntNN\r\nA");
    fixture.write("indexed.fa.fai", "two\t11\t5\t4\t5\r\none\t7\t25\t3\t5 \r\n\r\n");
    fixture.write("marked.fa", "\u{feff}>one\nACGTNNA\n>two\nGGGTTTAAACC");
    for name in ["packed.fa.gz", "lines.fa", "indexed.fa", "marked.fa"] {
        let references = fixture.open(Some(name), [&m5(ONE), ""]).unwrap();
        assert_eq!(bases(&references, 0).as_deref(), Ok(ONE), "{name}");
        assert_eq!(bases(&references, 1).as_deref(), Ok(TWO), "{name}");
    }
    fixture.write("indexed.fa.fai", "one\t7\t23\t3\t5\ntwo\t11\t5\t4\t5\n");
    let stale = fixture.open(Some("indexed.fa"), ["", ""]).unwrap();
    assert!(bases(&stale, 0).unwrap_err().contains("rebuild the index"));
    fixture.write("gzip.fa", [0x1f, 0x8b, 8]);
    assert!(fixture.open(Some("gzip.fa"), ["", ""]).unwrap_err().contains("it is gzip"));
    assert!(fixture.open(Some("absent.fa"), ["", ""]).unwrap_err().contains("absent.fa"));
}

#[test]
fn a_sequence_is_known_by_its_md5() {
    let fixture = Fixture::new();
    fixture.write("renamed.fa", format!(">chr2\n{TWO}\n>chr1\n{ONE}\n>other\nACGTACG\n"));
    let upper = m5(ONE).to_uppercase();
    let references = fixture.open(Some("renamed.fa"), [&upper, &m5(TWO)]).unwrap();
    assert_eq!(bases(&references, 0).as_deref(), Ok(ONE));
    assert_eq!(bases(&references, 1).as_deref(), Ok(TWO));
    // Another sequence has the name.
    fixture.write("swapped.fa", format!(">one\nACGTACG\n>1\n{ONE}\n"));
    assert_eq!(bases(&fixture.open(Some("swapped.fa"), [&m5(ONE), ""]).unwrap(), 0).as_deref(), Ok(ONE));
    let unknown = fixture.open(Some("renamed.fa"), ["", ""]).unwrap();
    assert!(bases(&unknown, 0).unwrap_err().contains("has no `one`, nor its sequence by another name"));
}

#[test]
fn sequences_are_located_by_ref_path_and_the_header() {
    let fixture = Fixture::new();
    let digits = md5(ONE);
    let (first, rest) = digits.split_at(2);
    fixture.write(&format!("refs/{first}/{rest}"), ONE);
    let named = fixture.write("named by header.fa", format!(">two\n{TWO}\n"));
    let location = format!("{}\tUR:file://{}", m5(TWO), named.display().to_string().replace(' ', "%20"));
    let references = fixture.open(None, [&m5(ONE), &location]).unwrap();
    assert_eq!(bases(&references, 0).as_deref(), Ok(ONE));
    assert_eq!(bases(&references, 1).as_deref(), Ok(TWO));
    // Without an MD5, nothing proves that the file is the right one.
    let references = fixture.open(None, ["", &format!("\tUR:{}", named.display())]).unwrap();
    assert!(bases(&references, 1).unwrap_err().contains("the header has no M5"));
    fixture.write(&format!("refs/{first}/{rest}"), "ACGTNNC");
    let references = fixture.open(None, [&m5(ONE), ""]).unwrap();
    let error = bases(&references, 0).unwrap_err();
    assert!(error.contains("is another sequence (the MD5 of its bases is"), "{error}");
}

#[test]
fn the_part_that_reads_need_is_what_counts() {
    let fixture = Fixture::new();
    fixture.write("longer.fa", ">one\nACGTNNACCC\n>two\nGGGTTTAAACC\n");
    let part = |bases: &str, range| Proof::Part { bases: range, md5: md5_of(bases.as_bytes()) };
    let references = fixture.open(Some("longer.fa"), [&m5(ONE), ""]).unwrap();
    assert_eq!(references.find(0, &part("GTN", 2..5)).unwrap().length(), 10);
    for proof in [part("GTA", 2..5), Proof::Whole] {
        let error = references.find(0, &proof).unwrap_err();
        for part in ["contig `one` (M5 ", "longer.fa` has another `one`", "REF_PATH", "give a FASTA file"] {
            assert!(error.contains(part), "{error}");
        }
    }
    let references = fixture.open(Some("longer.fa"), ["", ""]).unwrap();
    assert!(bases(&references, 0).unwrap_err().contains("10 bases, not 7"));
}
