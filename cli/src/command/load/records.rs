//! Looks for the first records of loaded files in a FASTQ, SAM or VCF, which may be a concatenation of them.

use std::collections::HashSet;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const VCF: &[u8] = b"##fileformat=VCF";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Fastq,
    Sam,
    Vcf,
    Other,
}

/// Hashes the records of a text that arrives in chunks.
#[derive(Default)]
pub(super) struct Records {
    sought: HashSet<u64>,
    format: Option<Format>,
    /// The bytes and the complete lines of the current record.
    pending: Vec<u8>,
    lines: usize,
    /// The hash of the samples of a VCF: the files of different samples may begin with the same record.
    seed: u64,
    pub(super) first: Option<u64>,
    /// The sought hashes among those of the records after the first.
    pub(super) later: HashSet<u64>,
}

impl Records {
    pub(super) fn seeking(sought: HashSet<u64>) -> Self {
        Self { sought, ..Self::default() }
    }

    pub(super) fn push(&mut self, chunk: &[u8]) {
        for line in chunk.split_inclusive(|byte| *byte == b'\n') {
            if self.format == Some(Format::Other) {
                return;
            }
            self.pending.extend_from_slice(line);
            let is_complete = line.ends_with(b"\n");
            if self.format.is_none() && (is_complete || self.pending.len() >= VCF.len()) {
                self.format = Some(match self.pending[..] {
                    [b'@', b'A'..=b'Z', b'A'..=b'Z', b'\t', ..] => Format::Sam,
                    [b'@', ..] => Format::Fastq,
                    _ if self.pending.starts_with(VCF) => Format::Vcf,
                    _ => Format::Other,
                });
            }
            if is_complete {
                self.end_line();
            }
        }
    }

    fn end_line(&mut self) {
        self.lines += 1;
        match (self.format, self.pending.first()) {
            (Some(Format::Fastq), Some(b'@')) if self.lines < 4 => return,
            (Some(Format::Vcf), Some(b'#')) => self.seed = xxh3_64(&self.pending),
            (Some(Format::Sam), Some(b'@')) | (Some(Format::Other), _) | (_, Some(b'\n' | b'\r')) => {}
            _ => {
                let hash = xxh3_64_with_seed(&self.pending, self.seed);
                if self.first.is_none() {
                    self.first = Some(hash);
                } else if self.sought.contains(&hash) {
                    self.later.insert(hash);
                }
            }
        }
        self.lines = 0;
        self.pending.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::Records;

    /// Returns whether the concatenation of two files is found to have the records of the second.
    fn is_detected(first: &str, second: &str, joined: &str) -> bool {
        let read = |text: &str, sought: &[u64]| {
            let mut records = Records::seeking(sought.iter().copied().collect());
            text.as_bytes().chunks(7).for_each(|chunk| records.push(chunk));
            records
        };
        let sought = read(second, &[]).first.unwrap();
        let records = read(joined, &[sought]);
        assert_eq!(records.first, read(first, &[]).first);
        records.later.contains(&sought)
    }

    #[test]
    fn a_concatenation_is_detected_with_or_without_its_second_header() {
        let vcf = "##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tS1\n";
        for (header, [one, two, three]) in [
            ("", ["1", "2", "3"].map(|name| format!("@r{name}\nAC\n+\n@I\n"))),
            ("@HD\tVN:1.6\n", ["1", "2", "3"].map(|name| format!("r{name}\t4\t*\t0\t0\t*\t*\t0\t0\tA\tI\n"))),
            (vcf, ["1", "2", "3"].map(|position| format!("1\t{position}\t.\tA\tC\t.\t.\t.\tGT\t0/1\n"))),
        ] {
            let (first, second) = (format!("{header}{one}"), format!("{header}{two}"));
            assert!(is_detected(&first, &second, &format!("{first}{second}")), "{header}");
            assert!(is_detected(&first, &second, &format!("{first}{two}")), "{header}");
            assert!(!is_detected(&first, &second, &format!("{first}{three}")), "{header}");
        }
    }
}
