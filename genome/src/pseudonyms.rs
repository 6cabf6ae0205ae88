//! Strings and headers with the present names of samples in place of those that their files had.

use std::{borrow::Cow, collections::HashMap};

use crate::{header_lines, notes::Note};

/// The lines of a header that say nothing about samples.
const DEFINITIONS: [&str; 8] =
    ["@HD", "@SQ", "##fileformat=", "##contig=", "##INFO=", "##FORMAT=", "##FILTER=", "##ALT="];

/// The present name for each name in a file.
#[derive(Debug, Default)]
pub struct Pseudonyms<'a> {
    /// Also has the names that stay, since one may begin with another.
    names: HashMap<&'a [u8], &'a str>,
    name_bytes_max: usize,
    /// Those of the other files of the table, which a header may mention too.
    others: Option<&'a Self>,
}

/// Returns the samples that the header of a VCF names.
pub fn samples_of_vcf(header: &[u8]) -> impl Iterator<Item = &[u8]> {
    let line =
        header.split(|byte| *byte == b'\n').find(|line| line.starts_with(b"#CHROM")).unwrap_or_default();
    line.strip_suffix(b"\r").unwrap_or(line).split(|byte| *byte == b'\t').skip(9)
}

/// Whether a word of a sample's own file is unlikely to equal its name by chance, as `A` or `100` would.
fn is_telling(name: &[u8]) -> bool {
    name.len() >= if name.iter().all(u8::is_ascii_digit) { 5 } else { 3 }
}

impl<'a> Pseudonyms<'a> {
    /// Takes pairs of a former and a present name.
    pub fn new(pairs: impl Iterator<Item = (&'a [u8], &'a str)> + Clone) -> Self {
        if pairs.clone().all(|(former, present)| former == present.as_bytes()) {
            return Self::default();
        }
        let names: HashMap<_, _> = pairs.collect();
        Self { name_bytes_max: names.keys().map(|name| name.len()).max().unwrap_or(0), names, others: None }
    }

    /// Pairs the samples of a VCF with their present names, in their order.
    pub fn of_variants(header: &'a [u8], samples: &'a [String]) -> Self {
        Self::new(Vec::from_iter(samples_of_vcf(header)).into_iter().zip(samples.iter().map(String::as_str)))
    }

    /// Pairs the sample of each read group of a SAM header with the one that its ID has now.
    pub fn of_reads(header: &'a [u8], sample_of: impl Fn(&str) -> Option<&'a str>) -> Self {
        let pairs = header_lines(header, "@RG")
            .filter_map(|field| Some((field("SM")?.as_bytes(), sample_of(field("ID")?)?)));
        Self::new(Vec::from_iter(pairs).into_iter())
    }

    /// Adds those of the whole table, for the names that this file does not have.
    #[must_use]
    pub fn within(self, table: &'a Self) -> Self {
        let name_bytes_max = self.name_bytes_max.max(table.name_bytes_max);
        Self { name_bytes_max, others: Some(table), ..self }
    }

    /// Whether all samples have the names of their file.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty() && self.others.is_none_or(Self::is_empty)
    }

    fn present(&self, name: &[u8]) -> Option<&'a str> {
        self.names.get(name).copied().or_else(|| self.others?.present(name))
    }

    /// Replaces a text that is a name, or else the names that are whole words of it.
    pub fn in_text<'t>(&self, text: &'t str) -> Cow<'t, str> {
        match String::from_utf8(self.in_bytes(text.as_bytes())) {
            Ok(new) if new != text => new.into(),
            _ => text.into(),
        }
    }

    /// Replaces the names in a VCF or SAM header. The columns of a VCF, its notes, and the IDs to which reads refer stay.
    pub fn in_header<'h>(&self, header: &'h [u8]) -> Cow<'h, [u8]> {
        if self.is_empty() {
            return header.into();
        }
        let mut out = Vec::with_capacity(header.len());
        for line in header.split_inclusive(|byte| *byte == b'\n') {
            let (text, end) = line.split_at(line.trim_ascii_end().len());
            let stays = DEFINITIONS.iter().any(|key| text.starts_with(key.as_bytes()))
                || [Note::Family, Note::Circular, Note::Excluded, Note::Subset]
                    .iter()
                    .any(|note| note.of(line).is_some());
            out.extend(match text {
                _ if stays => text.to_vec(),
                [b'@', b'R' | b'P', b'G', b'\t', ..] => self.in_fields(text),
                [b'@', ..] | [b'#', b'#', ..] => {
                    let key =
                        text.iter().position(|byte| b"=\t".contains(byte)).map_or(text.len(), |at| at + 1);
                    [text.split_at(key).0, &self.in_bytes(text.split_at(key).1)].concat()
                }
                _ => text.to_vec(),
            });
            out.extend_from_slice(end);
        }
        out.into()
    }

    fn in_fields(&self, line: &[u8]) -> Vec<u8> {
        let fields = line.split(|byte| *byte == b'\t').map(|field| match field.split_at_checked(3) {
            Some((key @ (b"SM:" | b"LB:" | b"PU:" | b"DS:" | b"CL:"), value)) => {
                [key, &self.in_bytes(value)].concat()
            }
            Some((key, value)) if !matches!(key, b"ID:" | b"PP:" | b"PG:") => {
                [key, &self.in_words(value)].concat()
            }
            _ => field.to_vec(),
        });
        Vec::from_iter(fields).join(&b'\t')
    }

    fn in_bytes(&self, text: &[u8]) -> Vec<u8> {
        self.present(text).map_or_else(|| self.in_words(text), |present| present.as_bytes().to_vec())
    }

    fn in_words(&self, mut text: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(text.len());
        while !text.is_empty() {
            // The longest name wins, so that `S1_b` is not taken for `S1`.
            let ends = (1..=self.name_bytes_max.min(text.len())).rev();
            let mut words = ends.filter(|end| !text.get(*end).is_some_and(u8::is_ascii_alphanumeric));
            let found = words.find_map(|end| {
                let word = text.get(..end).filter(|word| is_telling(word))?;
                Some((end, self.present(word)?.as_bytes()))
            });
            let (end, new) = found.unwrap_or_else(|| {
                let end = text.iter().take_while(|byte| byte.is_ascii_alphanumeric()).count().max(1);
                (end, text.split_at(end).0)
            });
            out.extend_from_slice(new);
            text = text.split_at(end).1;
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn renamed(header: &str) -> String {
        let pairs =
            [("Anna", "Bert"), ("Bert", "Anna"), ("Anna_2", "Anna_2"), ("7", "P7"), ("1234567", "P8")];
        let names = Pseudonyms::new(pairs.into_iter().map(|(former, present)| (former.as_bytes(), present)));
        String::from_utf8(names.in_header(header.replace(' ', "\t").as_bytes()).into())
            .unwrap()
            .replace('\t', " ")
    }

    #[test]
    fn only_whole_names_are_replaced() {
        for (line, expected) in [
            (
                "##command=merge:Anna.vcf,Bert.vcf,Anna_2.vcf,Annabel\r\n",
                "##command=merge:Bert.vcf,Anna.vcf,Anna_2.vcf,Annabel\r\n",
            ),
            ("##PEDIGREE=<ID=1234567,Father=7>", "##PEDIGREE=<ID=P8,Father=7>"),
            ("##tumor_sample=7", "##tumor_sample=P7"),
            ("##contig=<ID=Anna,length=1234567>", "##contig=<ID=Anna,length=1234567>"),
            (
                "@RG ID:Anna SM:Anna LB:Anna-1 PI:7\n@CO of/Anna",
                "@RG ID:Anna SM:Bert LB:Bert-1 PI:7\n@CO of/Bert",
            ),
            ("@PG ID:Anna CL:-R'SM:Anna' VN:7", "@PG ID:Anna CL:-R'SM:Bert' VN:7"),
        ] {
            assert_eq!(renamed(line), expected);
        }
    }
}
