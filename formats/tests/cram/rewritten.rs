//! Every SAM and BAM of the corpus, written as CRAM, against what the writer promises to keep.

use std::{collections::HashMap, fs, path::PathBuf};

use genomdb_formats::{CramOptions, CramVersion, OpenOptions, Source, open};
use genomdb_genome::alignment::Records;

use crate::{
    corpus_root, read,
    references::References,
    written::{preserved, samtools, write},
};

/// CRAM has 32 bits for a position.
const TOO_LONG: &str = "POS is too large for CRAM";

#[test]
fn every_sam_and_bam_comes_back_from_a_cram() {
    let Some(root) = corpus_root() else { return };
    let references = References::collect(&root);
    let directory = tempfile::tempdir().unwrap();
    let oracle = fs::read_to_string(root.join("ORACLE.tsv")).unwrap();
    let (mut wrong, mut copies, mut count) = (Vec::new(), HashMap::new(), 0);
    for line in oracle.lines().skip(1) {
        let fields: Vec<&str> = line.split('\t').collect();
        let is_small = fields[2].parse::<u64>().unwrap() < 1 << 20;
        if !["sam", "bam"].contains(&fields[1]) || !is_small {
            continue;
        }
        let Ok(mut reader) = open(Source::Path(root.join(fields[0])), &OpenOptions::default()) else {
            continue;
        };
        let (header, mut records) = (reader.header().clone(), Records::default());
        while let Ok(true) = reader.read_batch(&mut records, 1 << 20) {}
        // A copy, because samtools writes an index beside it.
        let reference: Option<PathBuf> = references.find(&header.contigs).map(|path| {
            let copy = directory.path().join(format!("{}.fa", copies.len()));
            let copied = || fs::copy(path, &copy).map(|_| copy.clone()).unwrap();
            copies.entry(path.to_owned()).or_insert_with(copied).clone()
        });
        count += 1;
        let version = if count % 2 == 0 { CramVersion::V3_0 } else { CramVersion::V3_1 };
        let options = CramOptions { version, reference: reference.clone(), ..CramOptions::default() };
        let cram = match write(&header, &records, &options) {
            Ok((cram, _)) => cram,
            Err(error) if error.to_string().contains(TOO_LONG) => continue,
            Err(error) => {
                wrong.push(format!("{}: {error}", fields[0]));
                continue;
            }
        };
        let path = directory.path().join("x.cram");
        fs::write(&path, cram).unwrap();
        let expected = preserved(&header, &records);
        let found =
            read(Source::Path(path.clone()), &OpenOptions { reference: reference.clone(), threads: 1 });
        match found {
            Ok((_, found)) if found == expected => {}
            Ok(_) => wrong.push(format!("{}: read again, it is another text", fields[0])),
            Err(error) => wrong.push(format!("{}: {error}", fields[0])),
        }
        // samtools refuses or mends the headers of some files that are wrong.
        if fields[0].contains("/failed/") {
            continue;
        }
        let fasta = reference.map(|path| path.to_str().unwrap().to_owned());
        let mut arguments = vec!["view", "--no-PG"];
        arguments.extend(fasta.iter().flat_map(|fasta| ["-T", fasta]));
        if samtools(&arguments, &path).is_some_and(|theirs| theirs != expected[header.text.len()..]) {
            wrong.push(format!("{}: samtools prints another text", fields[0]));
        }
    }
    assert!(wrong.is_empty(), "{} of {count} files are wrong:\n{}", wrong.len(), wrong.join("\n"));
    eprintln!("{count} files");
}
