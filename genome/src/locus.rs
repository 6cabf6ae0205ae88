//! The ways in which people type or paste a place in a genome. Queries take only [regions](crate::Region), which have one
//! meaning; a search field takes more.

use crate::{Interval, ParseRegionError, Region};

/// The characters between the parts of a variant's ID, as gnomAD, PLINK and GTEx write it.
const SEPARATORS: [char; 5] = ['-', ':', '_', '/', '>'];

/// An interval of a contig.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Locus {
    /// The name of the contig.
    pub contig: String,
    /// The bases.
    pub interval: Interval,
    /// Whether the text names a position or a variant, and not a range.
    pub is_site: bool,
}

impl Locus {
    /// Reads a region, a position, cells of a BED or a VCF, or the ID of a variant such as `1-10500-A-G`. Returns `None`
    /// for any other text, which may be a name.
    ///
    /// # Errors
    ///
    /// If the end is before the start.
    pub fn read(text: &str) -> Result<Option<Self>, ParseRegionError> {
        let text = text.trim().replace(['–', '−'], "-").replace("..", "-");
        let cells = Vec::from_iter(text.split_whitespace());
        if let [contig, first, rest @ ..] = &cells[..]
            && let Some(first) = number(first)
            && !contig.ends_with([':', '-'])
        {
            return match (rest.first().and_then(|end| number(end)), rest) {
                (_, [_, reference, other, ..]) if is_bases(reference) && is_allele(other) => {
                    Ok(site(contig, first, reference))
                }
                (Some(end), _) => {
                    range(contig, first, end.max(first + u64::from(end == first)), &text).map(Some)
                }
                (None, [reference, ..]) if is_bases(reference) => Ok(site(contig, first, reference)),
                (None, _) => Ok(site(contig, first, "N")),
            };
        }
        if let Some(variant) = variant(&cells.join(":")) {
            return Ok(Some(variant));
        }
        let Some((contig, positions)) = text.rsplit_once(':') else { return Ok(None) };
        let (contig, positions) = (contig.trim_end(), &String::from_iter(positions.split_whitespace()));
        let contig = contig.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')).unwrap_or(contig);
        match (
            number(positions),
            positions.split_once('-').and_then(|(first, last)| number(first).zip(number(last))),
        ) {
            (Some(position), _) => Ok(site(contig, position, "N")),
            (_, Some((first, last))) => range(contig, first.saturating_sub(1), last, &text).map(Some),
            _ => Ok(match text.parse() {
                Ok(Region::Placed { contig, interval }) if interval != Interval::ALL => {
                    Some(Self { contig, interval, is_site: false })
                }
                _ => None,
            }),
        }
    }
}

fn number(text: &str) -> Option<u64> {
    text.starts_with(|first: char| first.is_ascii_digit())
        .then(|| text.replace([',', '_'], "").parse::<u32>().ok())?
        .map(u64::from)
}

fn is_bases(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|base| "ACGTN".contains(base.to_ascii_uppercase()))
}

fn is_allele(text: &str) -> bool {
    text.split(',').all(|allele| is_bases(allele) || allele.starts_with(['<', '*', '.']))
}

fn site(contig: &str, position: u64, reference: &str) -> Option<Locus> {
    let start = position.saturating_sub(1);
    let interval = Interval::new(start, start + reference.len() as u64).ok()?;
    (!contig.is_empty()).then(|| Locus { contig: contig.to_owned(), interval, is_site: true })
}

fn range(contig: &str, start: u64, end: u64, text: &str) -> Result<Locus, ParseRegionError> {
    let interval = Interval::new(start, end).ok().filter(|_| start < end);
    let interval = interval.ok_or_else(|| ParseRegionError::Inverted(text.to_owned()))?;
    Ok(Locus { contig: contig.to_owned(), interval, is_site: false })
}

/// Reads a contig, a position and two alleles. The name of the contig may have separators too.
fn variant(text: &str) -> Option<Locus> {
    text.match_indices(SEPARATORS).find_map(|(at, _)| {
        let (contig, rest) = text.split_at(at);
        let rest = rest.get(1..)?.trim_start_matches("g.");
        let (digits, alleles) = rest.split_at(rest.find(|own: char| !own.is_ascii_digit() && own != ',')?);
        let mut alleles = alleles.split(SEPARATORS).filter(|part| !part.is_empty());
        let (reference, other) = alleles.next().zip(alleles.next())?;
        site(contig, number(digits)?, reference).filter(|_| is_bases(reference) && is_allele(other))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_people_paste() {
        for (texts, expected) in [
            ("chr1:1,001-2,000|chr1: 1_001 – 2000|chr1:1001..2000|chr1:[1000,2000)", "chr1 1000 2000 false"),
            (
                "chr1\t1000\t2000|chr1 1000 2000 peak 0 +|chr1 1000 2000 A 5|{chr1}:1001-2000",
                "chr1 1000 2000 false",
            ),
            ("chr1:0-5|chr1 0 5", "chr1 0 5 false"),
            ("chr1 5 5", "chr1 5 6 false"),
            (
                "1:10500|1 10500|1-10500-A-G|1:10,500:a:g|1_10500_A_G_b38|1:g.10500A>G|1:10500 A/G",
                "1 10499 10500 true",
            ),
            (
                "1-10500-ATT-A|1\t10500\trs7\tATT\tA,<*>\t50|1 10500 77 ATT A|1 10500 ATT A",
                "1 10499 10502 true",
            ),
            ("chrUn_1_random-7-A-C|chrUn_1_random:7", "chrUn_1_random 6 7 true"),
            ("scaffold 7:5-9", "scaffold 7 4 9 false"),
            ("HLA-A*01:03:5-9", "HLA-A*01:03 4 9 false"),
            ("BRCA1|HLA-DRB1|rs123|NKX2-1|chr1|gene:ENSG01|my gene|:5|MIR1-1-A", "none"),
            ("chr1:9-5|chr1 9 5", "error"),
        ] {
            for text in texts.split('|') {
                let found = match Locus::read(text) {
                    Ok(Some(Locus { contig, interval, is_site })) => {
                        format!("{contig} {} {} {is_site}", interval.start(), interval.end())
                    }
                    Ok(None) => "none".to_owned(),
                    Err(_) => "error".to_owned(),
                };
                assert_eq!(found, expected, "{text}");
            }
        }
    }
}
