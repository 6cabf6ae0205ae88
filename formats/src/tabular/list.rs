//! The first line of a file with one column, where no other column can show whether that line is a header.

/// The words of which usual column names have one.
const WORDS: &str = "accession barcode cell chrom chromosome contig donor eid ensembl feature file gene geneid group id iid \
                     individual interval library locus marker name patient qname read region rsid run sample sampleid \
                     snp subject symbol transcript value variant";

/// The meaning of the first line of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FirstLine {
    Name,
    Entry,
    /// A word in lower case, such as `control` or `tissue`.
    Unclear,
}

impl FirstLine {
    pub(super) fn new(line: &str, is_above_numbers: bool) -> Self {
        let lower = line.to_lowercase();
        let is_usual =
            |word: &str| WORDS.split(' ').any(|own| own == word || word.strip_suffix('s') == Some(own));
        let contig = lower.split(':').next().map(|own| own.trim_start_matches("chr"));
        if contig.is_some_and(|own| matches!(own, "x" | "y" | "m" | "mt") || own.parse::<u8>().is_ok())
            && line != "x"
        {
            Self::Entry
        } else if line.contains(|own: char| own.is_ascii_digit()) && !is_above_numbers {
            if line.starts_with(char::is_lowercase) { Self::Unclear } else { Self::Entry }
        } else if is_above_numbers
            || line == "x"
            || lower.split(|own: char| !own.is_alphabetic()).any(is_usual)
        {
            // R names a vector `x`.
            Self::Name
        } else if line.starts_with(char::is_lowercase) {
            Self::Unclear
        } else {
            Self::Entry
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_usual_name_is_a_header_for_certain() {
        for (lines, is_above_numbers, expected) in [
            ("KRAS Kras 20 chrX chrM chr20:1,000-2,000 NA12878 Sample_1", false, FirstLine::Entry),
            ("X chrX MT", true, FirstLine::Entry),
            ("gene Gene_Symbol #IID samples x chrom", false, FirstLine::Name),
            ("Depth PC1", true, FirstLine::Name),
            ("control tissue sample1", false, FirstLine::Unclear),
        ] {
            for line in lines.split(' ') {
                assert_eq!(FirstLine::new(line, is_above_numbers), expected, "{line}");
            }
        }
    }
}
