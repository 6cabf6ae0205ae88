//! Features: intervals with names and attributes, as BED, GFF3 and GTF have them.

mod ancestry;
mod gene_model;
mod parts;

use std::borrow::Cow;

#[expect(deprecated)]
pub use crate::compat::{FEATURE_TEXTS as TEXTS, FeatureTexts};
pub use ancestry::{Ancestry, gene_names};
pub use gene_model::{GeneModel, Role};
pub use parts::{DEPENDENT_ATTRIBUTES, IntervalChange, attribute, blocks, set_attribute};

/// A format of features.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FeatureFormat {
    /// BED with 3 to 12 columns, and any further ones.
    Bed,
    /// Values along contigs: the fourth column is a number.
    BedGraph,
    /// Peaks as ENCODE has them, with the position of the summit.
    NarrowPeak,
    /// Peaks as ENCODE has them.
    BroadPeak,
    /// Pairs of positions, of which the first is the feature's.
    Bedpe,
    /// GFF3, and GFF2 with attributes of the same form.
    Gff3,
    /// GTF, and GFF2 with attributes of the same form.
    Gtf,
    /// Values along contigs, whose positions a line before them gives.
    Wiggle,
    /// Counts of modified bases: nine columns of BED, then those of ENCODE or modkit.
    BedMethyl,
    /// Intervals of Picard and GATK: a SAM header, then 1-based intervals with a strand and a name.
    IntervalList,
    /// Pairwise alignments of minimap2, whose interval is that on the target.
    Paf,
    /// The name and the length of each contig, which is one feature.
    ChromSizes,
}

/// The number of string columns of a feature.
pub const STRING_COLUMNS: usize = 8;

/// The columns of a feature, each as it appears in the file; empty if the file does not have it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FeatureColumns<'a> {
    /// The name.
    pub name: &'a [u8],
    /// The score.
    pub score: &'a [u8],
    /// The strand.
    pub strand: &'a [u8],
    /// The type, as `gene`.
    pub kind: &'a [u8],
    /// The program or database from which the feature is.
    pub source: &'a [u8],
    /// The phase of a coding sequence.
    pub phase: &'a [u8],
    /// The attributes; of the formats around BED, the further columns with their tabs.
    pub attributes: Cow<'a, [u8]>,
    /// The whole line with the comments before it, if the other columns would not give the same bytes again.
    pub line: &'a [u8],
}

impl FeatureColumns<'_> {
    /// Returns the columns in the order in which they are stored.
    pub fn all(&self) -> [&[u8]; STRING_COLUMNS] {
        let Self { name, score, strand, kind, source, phase, attributes, line } = self;
        [name, score, strand, kind, source, phase, attributes, line]
    }
}

impl FeatureFormat {
    const ALL: [(Self, &'static str); 12] = [
        (Self::Bed, "BED"),
        (Self::BedGraph, "bedGraph"),
        (Self::NarrowPeak, "narrowPeak"),
        (Self::BroadPeak, "broadPeak"),
        (Self::Bedpe, "BEDPE"),
        (Self::Gff3, "GFF3"),
        (Self::Gtf, "GTF"),
        (Self::Wiggle, "wiggle"),
        (Self::BedMethyl, "bedMethyl"),
        (Self::IntervalList, "interval_list"),
        (Self::Paf, "PAF"),
        (Self::ChromSizes, "chrom.sizes"),
    ];

    /// Returns the name that people use.
    pub fn name(self) -> &'static str {
        Self::ALL.iter().find(|(format, _)| *format == self).map_or("", |(_, name)| name)
    }

    /// Whether this is BED or a format whose lines begin as those of BED do.
    pub const fn is_bed(self) -> bool {
        matches!(
            self,
            Self::Bed | Self::BedGraph | Self::NarrowPeak | Self::BroadPeak | Self::Bedpe | Self::BedMethyl
        )
    }

    /// Whether this is GFF3 or GTF, whose attributes have their names in each line.
    pub const fn is_gff(self) -> bool {
        matches!(self, Self::Gff3 | Self::Gtf)
    }

    /// Returns the format of a name.
    pub fn of_name(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, known)| *known == name).map(|(format, _)| *format)
    }

    /// Returns the names of the columns that `attributes` has, as far as the format names them; the number of the
    /// next column follows.
    fn columns(self) -> (&'static [&'static str], usize) {
        match self {
            Self::Bed => {
                (&["thickStart", "thickEnd", "itemRgb", "blockCount", "blockSizes", "blockStarts"], 13)
            }
            Self::BedMethyl => (
                &[
                    "thickStart",
                    "thickEnd",
                    "itemRgb",
                    "coverage",
                    "percent_modified",
                    "modified",
                    "canonical",
                    "other_modified",
                    "deleted",
                    "failed",
                    "different",
                    "no_call",
                ],
                19,
            ),
            Self::BedGraph => (&[], 5),
            Self::NarrowPeak => (&["signalValue", "pValue", "qValue", "peak"], 11),
            Self::BroadPeak => (&["signalValue", "pValue", "qValue"], 10),
            Self::Bedpe => (&["chrom2", "start2", "end2", "strand2"], 11),
            Self::Gff3 | Self::Gtf => (&[], 10),
            Self::Wiggle | Self::ChromSizes => (&[], 3),
            Self::IntervalList => (&[], 6),
            Self::Paf => (
                &["query_length", "query_start", "query_end", "target_length", "matches", "block_length"],
                13,
            ),
        }
    }

    /// Reads the attributes of a feature: keys and values in their order. A key with several values appears several
    /// times.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::feature::FeatureFormat::{Bed, Gff3, Gtf};
    ///
    /// let read = |format: genomdb_genome::feature::FeatureFormat, text: &str| {
    ///     let mut found = String::new();
    ///     format.attributes(text, |key, value| found.push_str(&format!("{key}:{value} ")));
    ///     found
    /// };
    /// assert_eq!(read(Gff3, "ID=g1;Parent=a,b%2C;Note=x y"), "ID:g1 Parent:a Parent:b, Note:x y ");
    /// assert_eq!(read(Gtf, r#"gene_id "G;1"; level 2; tag "a"; tag "b";"#), "gene_id:G;1 level:2 tag:a tag:b ");
    /// assert_eq!(read(Bed, "5\t9\t0"), "thickStart:5 thickEnd:9 itemRgb:0 ");
    /// ```
    pub fn attributes(self, text: &str, mut found: impl FnMut(&str, &str)) {
        match self {
            Self::Gff3 => gff3_attributes(text, &mut found),
            Self::Gtf => gtf_attributes(text, &mut found),
            _ if text.is_empty() => {}
            _ => {
                let (names, next) = self.columns();
                // modkit separates its own columns by spaces.
                let is_separator =
                    |character| character == '\t' || (character == ' ' && self == Self::BedMethyl);
                for (index, value) in text.split(is_separator).enumerate() {
                    // The tags of PAF are written as those of SAM: `tp:A:P`.
                    let tag =
                        || value.split_once(':').and_then(|(key, rest)| Some((key, rest.split_once(':')?.1)));
                    match names.get(index) {
                        Some(name) => found(name, value),
                        None if self == Self::Paf
                            && let Some((key, value)) = tag() =>
                        {
                            found(key, value)
                        }
                        None => found(&format!("column{}", next + index - names.len()), value),
                    }
                }
            }
        }
    }
}

fn gff3_attributes(text: &str, found: &mut impl FnMut(&str, &str)) {
    for attribute in text.split(';').map(str::trim).filter(|attribute| !attribute.is_empty()) {
        let (key, values) = attribute.split_once('=').unwrap_or((attribute, ""));
        let key = unescaped(key);
        values.split(',').for_each(|value| found(&key, &unescaped(value)));
    }
}

/// Reads `%2C` as `,`; other text stays.
fn unescaped(text: &str) -> Cow<'_, str> {
    if !text.contains('%') {
        return text.into();
    }
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    while let Some((&first, tail)) = rest.split_first() {
        let code =
            tail.get(..2).filter(|_| first == b'%').and_then(|digits| std::str::from_utf8(digits).ok());
        let code = code
            .filter(|digits| !digits.starts_with('+'))
            .and_then(|digits| u8::from_str_radix(digits, 16).ok());
        match code {
            Some(byte) => {
                bytes.push(byte);
                rest = tail.get(2..).unwrap_or_default();
            }
            None => {
                bytes.push(first);
                rest = tail;
            }
        }
    }
    String::from_utf8(bytes).map_or_else(|_| text.into(), Cow::Owned)
}

fn gtf_attributes(mut text: &str, found: &mut impl FnMut(&str, &str)) {
    loop {
        text = text.trim_start_matches([';', ' ', '\t']);
        if text.is_empty() {
            return;
        }
        let end = text.find([' ', ';', '\t']).unwrap_or(text.len());
        let (key, rest) = text.split_at(end);
        let rest = rest.trim_start_matches([' ', '\t']);
        let (value, rest) = match rest.strip_prefix('"') {
            // A quote that nothing ends is taken up to the next attribute.
            Some(quoted) => match quoted.split_once('"') {
                Some(found) => found,
                None => quoted.split_once(';').unwrap_or((quoted, "")),
            },
            None => {
                let end = rest.find(';').unwrap_or(rest.len());
                let (value, rest) = rest.split_at(end);
                (value.trim_end(), rest)
            }
        };
        found(key, value);
        text = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(format: FeatureFormat, text: &str) -> Vec<(String, String)> {
        let mut found = Vec::new();
        format.attributes(text, |key, value| found.push((key.to_owned(), value.to_owned())));
        found
    }

    #[test]
    fn attributes_are_read_as_they_are_written() {
        use FeatureFormat::{Bed, Gff3, Gtf, NarrowPeak};
        let check = |format, text, expected: &[(&str, &str)]| {
            let expected: Vec<_> = expected.iter().map(|(a, b)| ((*a).to_owned(), (*b).to_owned())).collect();
            assert_eq!(read(format, text), expected, "{text}");
        };
        check(Gff3, "", &[]);
        check(Gff3, "ID=a;;Name=100%;", &[("ID", "a"), ("Name", "100%")]);
        check(Gff3, "flag;x=a=b; y=%c3%a9%", &[("flag", ""), ("x", "a=b"), ("y", "é%")]);
        check(Gff3, "x=%ff;y=%+1", &[("x", "%ff"), ("y", "%+1")]);
        check(Gtf, r#"gene_id "a"; n 1 ; "#, &[("gene_id", "a"), ("n", "1")]);
        check(Gtf, r#"a "";b"#, &[("a", ""), ("b", "")]);
        check(Gtf, r#"a "open; b "c""#, &[("a", "open; b "), ("c\"", "")]);
        check(Bed, "", &[]);
        let methyl = [
            ("thickStart", "1"),
            ("thickEnd", "2"),
            ("itemRgb", "0"),
            ("coverage", "4"),
            ("percent_modified", "75.00"),
        ];
        check(FeatureFormat::BedMethyl, "1\t2\t0\t4 75.00", &methyl);
        check(
            Bed,
            "1\t2\t3\t4\t5\t6\t7",
            &[
                ("thickStart", "1"),
                ("thickEnd", "2"),
                ("itemRgb", "3"),
                ("blockCount", "4"),
                ("blockSizes", "5"),
                ("blockStarts", "6"),
                ("column13", "7"),
            ],
        );
        check(
            NarrowPeak,
            "1\t2\t3\t4\t5",
            &[("signalValue", "1"), ("pValue", "2"), ("qValue", "3"), ("peak", "4"), ("column11", "5")],
        );
    }

    #[test]
    fn a_format_has_its_name() {
        for (format, name) in FeatureFormat::ALL {
            assert_eq!((format.name(), FeatureFormat::of_name(name)), (name, Some(format)));
        }
        assert_eq!(FeatureFormat::of_name("BAM"), None);
    }
}
