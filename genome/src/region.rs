//! Region text: a contig's name and an interval of it, read with the contigs at hand or without them.

use std::{fmt, str::FromStr};

use crate::{Interval, Position};

/// A contig by name and an interval of it, or the unplaced records.
///
/// # Examples
///
/// ```
/// use genomdb_genome::Region;
///
/// let region: Region = "chr1:1,000-2,000".parse().unwrap();
/// assert_eq!(region.to_string(), "chr1:[999,2000)");
/// assert_eq!("chr1:[999,2000)".parse(), Ok(region.clone()));
/// assert_eq!("chr1:[1000,2000]".parse(), Ok(region));
/// assert_eq!("*".parse(), Ok(Region::Unplaced));
/// assert!("chr1:1000".parse::<Region>().is_err(), "samtools and bcftools disagree on it");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Region {
    /// An interval of a contig.
    Placed {
        /// The contig's name.
        contig: String,
        /// The interval; [`Interval::ALL`] where the text names the contig alone.
        interval: Interval,
    },
    /// `*`: the records without a position.
    Unplaced,
}

/// A text is not a region.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseRegionError {
    /// The text, or the contig's name in it, is empty.
    #[error("a region needs a contig name, as in `chr1:1-1000`")]
    Empty,
    /// `{` without `}`.
    #[error("`{{` is not closed, as in `{{HLA-A*01:01}}:1-100`")]
    UnclosedBrace,
    /// `chr1:1000`: to the contig's end in samtools, that base alone in bcftools.
    #[error(
        "`{text}` is ambiguous: write `{contig}:{position}-{position}` for one base or `{contig}:{position}-` to the end"
    )]
    Ambiguous {
        /// The whole text.
        text: String,
        /// The contig.
        contig: String,
        /// The position as written.
        position: String,
    },
    /// Position 0 where positions are 1-based.
    #[error("position 0 is not 1-based; the first base is 1 (or write `[0,…)` for 0-based, half-open)")]
    Zero,
    /// A number that is none, or beyond 2^63-1.
    #[error("`{0}` is not a position")]
    Number(String),
    /// The end is before the start.
    #[error("the end of `{0}` is before its start")]
    Inverted(String),
    /// Bytes after the region.
    #[error("`{0}` is not of the form `chr1:1-1000`, `chr1:[999,1000)`, `chr1` or `*`")]
    Form(String),
    /// The text names a contig, and also another contig with a range.
    #[error(
        "`{contig}:{range}` is ambiguous: write `{{{contig}:{range}}}` for the contig of that name or `{{{contig}}}:{}` for a part of `{contig}`",
        explicit_range(range)
    )]
    TwoReadings {
        /// The shorter name.
        contig: String,
        /// The text after the name.
        range: String,
    },
    /// No contig has the name.
    #[error("there is no contig `{0}`")]
    UnknownContig(String),
}

impl Region {
    /// Reads region text where the contigs are known, so that names with a `:` need no braces (SAM v1, appendix A).
    ///
    /// `listed` returns the name under which a contig is listed, given that name or another one of it.
    ///
    /// # Errors
    ///
    /// If the text is no region, its contig is unknown, or it can be read in two ways.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::{ParseRegionError, Region};
    ///
    /// let listed = |name: &str| ["chr6", "HLA-A*01:03"].into_iter().find(|known| *known == name);
    /// assert_eq!(Region::read("HLA-A*01:03", listed).unwrap().to_string(), "{HLA-A*01:03}");
    /// assert_eq!(Region::read("HLA-A*01:03:5-9", listed).unwrap().to_string(), "{HLA-A*01:03}:[4,9)");
    /// assert_eq!(Region::read("chr7:5-9", listed), Err(ParseRegionError::UnknownContig("chr7".to_owned())));
    /// ```
    pub fn read<'n>(text: &str, listed: impl Fn(&str) -> Option<&'n str>) -> Result<Self, ParseRegionError> {
        if text == "*" {
            return Ok(Self::Unplaced);
        }
        let whole = |contig: &str| Self::Placed { contig: contig.to_owned(), interval: Interval::ALL };
        let (name, range) = split_contig(text)?;
        if name.is_empty() {
            return Err(ParseRegionError::Empty);
        }
        // Braces end the name, so that the whole text is no name.
        let named_whole = if text.starts_with('{') { None } else { listed(text) };
        match (range, listed(name), named_whole) {
            (Some(range), Some(_), Some(_)) => {
                Err(ParseRegionError::TwoReadings { contig: name.to_owned(), range: range.to_owned() })
            }
            (None, Some(contig), _) | (_, None, Some(contig)) => Ok(whole(contig)),
            (Some(range), Some(contig), None) => {
                let interval = interval(range, name, text)?;
                Ok(Self::Placed { contig: contig.to_owned(), interval })
            }
            (range, None, None) => {
                // `A*01:03` is rather a name than the third base of `A*01`.
                let is_name = range.is_some_and(|range| range.starts_with('0') || name.contains(':'))
                    && range.is_some_and(|range| !range.contains(['-', '[']));
                let name = if is_name { text } else { name };
                Err(ParseRegionError::UnknownContig(name.to_owned()))
            }
        }
    }
}

impl FromStr for Region {
    type Err = ParseRegionError;

    /// Parses `chr1`, `chr1:1,000-2,000`, `chr1:1000-`, `chr1:-2000`, `chr1:[999,2000)`, `{HLA:1}:1-5` or `*`.
    ///
    /// A name may hold `:`; where what follows its last `:` is not a range, the whole text is the name.
    fn from_str(text: &str) -> Result<Self, ParseRegionError> {
        if text == "*" {
            return Ok(Self::Unplaced);
        }
        let (contig, range) = split_contig(text)?;
        if contig.is_empty() {
            return Err(ParseRegionError::Empty);
        }
        let interval = range.map_or(Ok(Interval::ALL), |range| interval(range, contig, text))?;
        Ok(Self::Placed { contig: contig.to_owned(), interval })
    }
}

/// Returns the range of a region text in the form that has one meaning: a position alone has two.
fn explicit_range(range: &str) -> String {
    if range.contains(['-', '[']) { range.to_owned() } else { format!("{range}-{range}") }
}

/// Splits `name:range`; the range is `None` where the text is a name alone.
fn split_contig(text: &str) -> Result<(&str, Option<&str>), ParseRegionError> {
    if let Some(rest) = text.strip_prefix('{') {
        // SAM before 1.6 lets a name have braces of its own, so the last one closes.
        if let Some(name) = rest.strip_suffix('}') {
            return Ok((name, None));
        }
        return match rest.rsplit_once("}:") {
            Some((name, range)) => Ok((name, Some(range))),
            None if rest.contains('}') => Err(ParseRegionError::Form(text.to_owned())),
            None => Err(ParseRegionError::UnclosedBrace),
        };
    }
    match text.rsplit_once(':') {
        Some((name, range)) if looks_like_range(range) => Ok((name, Some(range))),
        _ => Ok((text, None)),
    }
}

fn looks_like_range(range: &str) -> bool {
    range.starts_with('[')
        || (!range.is_empty()
            && range.bytes().all(|byte| byte.is_ascii_digit() || byte == b',' || byte == b'-'))
}

fn interval(range: &str, contig: &str, text: &str) -> Result<Interval, ParseRegionError> {
    if range.starts_with('[') { bracket(range, text) } else { closed(range, contig, text) }
}

/// Parses `[999,2000)`, 0-based and half-open, or `[1000,2000]`, 1-based and closed.
fn bracket(range: &str, text: &str) -> Result<Interval, ParseRegionError> {
    let form = || ParseRegionError::Form(text.to_owned());
    let inverted = |_| ParseRegionError::Inverted(text.to_owned());
    let inner = range.strip_prefix('[').ok_or_else(form)?;
    if let Some(inner) = inner.strip_suffix(')') {
        let (start, end) = inner.split_once(',').ok_or_else(form)?;
        Interval::new(number(start.trim())?, number(end.trim())?).map_err(inverted)
    } else {
        let (first, last) =
            inner.strip_suffix(']').and_then(|inner| inner.split_once(',')).ok_or_else(form)?;
        Interval::from_closed(position(first.trim())?, position(last.trim())?).map_err(inverted)
    }
}

/// Parses `1,000-2,000`, `1000-` or `-2000`, 1-based and closed.
fn closed(range: &str, contig: &str, text: &str) -> Result<Interval, ParseRegionError> {
    let Some((first, last)) = range.split_once('-') else {
        let (text, contig, position) = (text.to_owned(), contig.to_owned(), range.to_owned());
        return Err(ParseRegionError::Ambiguous { text, contig, position });
    };
    if first.is_empty() && last.is_empty() {
        return Err(ParseRegionError::Form(text.to_owned()));
    }
    let first = if first.is_empty() { 1 } else { position(first)?.get() };
    let last = if last.is_empty() { Interval::ALL.end() } else { position(last)?.get() };
    Interval::new(first - 1, last)
        .ok()
        .filter(|interval| interval.start() < interval.end())
        .ok_or_else(|| ParseRegionError::Inverted(text.to_owned()))
}

fn position(text: &str) -> Result<Position, ParseRegionError> {
    match number(text)? {
        0 => Err(ParseRegionError::Zero),
        number => Position::new(number).ok_or_else(|| ParseRegionError::Number(text.to_owned())),
    }
}

/// Parses digits with commas between them, as people write large positions.
fn number(text: &str) -> Result<u64, ParseRegionError> {
    let digits: String = text.chars().filter(|&c| c != ',').collect();
    let valid = digits.bytes().all(|byte| byte.is_ascii_digit());
    let number = if valid { digits.parse().ok() } else { None };
    number.filter(|&n| n <= Interval::ALL.end()).ok_or_else(|| ParseRegionError::Number(text.to_owned()))
}

impl fmt::Display for Region {
    /// Writes bracket notation, whose brackets tell how positions are counted.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unplaced => f.write_str("*"),
            Self::Placed { contig, interval } => {
                let quoted = contig.contains(['{', ':']) || contig == "*";
                if quoted {
                    write!(f, "{{{contig}}}")?
                } else {
                    f.write_str(contig)?
                }
                if *interval == Interval::ALL { Ok(()) } else { write!(f, ":{interval}") }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    fn check(text: &str, expected: Expect) {
        match text.parse::<Region>() {
            Ok(region) => expected.assert_eq(&region.to_string()),
            Err(error) => expected.assert_eq(&format!("error: {error}")),
        }
    }

    #[test]
    fn reads_what_samtools_reads() {
        check("chr1", expect!["chr1"]);
        check("chr1:1-1", expect!["chr1:[0,1)"]);
        check("chr1:1,000-2,000", expect!["chr1:[999,2000)"]);
        check("chr1:1000-", expect!["chr1:[999,9223372036854775807)"]);
        check("chr1:-2000", expect!["chr1:[0,2000)"]);
        check(
            "HLA-A*01:01:01:01",
            expect![
                "error: `HLA-A*01:01:01:01` is ambiguous: write `HLA-A*01:01:01:01-01` for one base or `HLA-A*01:01:01:01-` to the end"
            ],
        );
        check("{HLA-A*01:01:01:01}:1-5", expect!["{HLA-A*01:01:01:01}:[0,5)"]);
        check("{HLA-A*01:01:01:01}", expect!["{HLA-A*01:01:01:01}"]);
        check("a:b", expect!["{a:b}"]);
    }

    /// Reads a region where these contigs are known; `1` is another name of `chr1`.
    fn check_known(contigs: &str, text: &str, expected: Expect) {
        let listed = |name: &str| {
            let name = if name == "1" { "chr1" } else { name };
            contigs.split(' ').find(|known| *known == name)
        };
        match Region::read(text, listed) {
            Ok(region) => {
                expected.assert_eq(&region.to_string());
                assert_eq!(region.to_string().parse(), Ok(region), "{text}: what is shown says the same");
            }
            Err(error) => expected.assert_eq(&format!("error: {error}")),
        }
    }

    #[test]
    fn reads_names_that_look_like_regions_where_they_are_known() {
        let hla = "chr6 HLA-A*01:01:01:01 HLA-DRB1*10:01:01 chr1:100-200 x(+):1-5(+)";
        check_known(hla, "HLA-A*01:01:01:01", expect!["{HLA-A*01:01:01:01}"]);
        check_known(hla, "HLA-A*01:01:01:01:10-20", expect!["{HLA-A*01:01:01:01}:[9,20)"]);
        check_known(hla, "HLA-DRB1*10:01:01", expect!["{HLA-DRB1*10:01:01}"]);
        check_known(hla, "chr1:100-200", expect!["{chr1:100-200}"]);
        check_known(hla, "chr1:100-200:5-", expect!["{chr1:100-200}:[4,9223372036854775807)"]);
        check_known(hla, "x(+):1-5(+)", expect!["{x(+):1-5(+)}"]);
        check_known(hla, "chr6:1-9", expect!["chr6:[0,9)"]);
        check_known(hla, "*", expect!["*"]);
        check_known("chr1", "1:1-100", expect!["chr1:[0,100)"]);
        check_known("chr1", "1", expect!["chr1"]);
    }

    #[test]
    fn an_ambiguous_text_is_an_error_that_shows_the_way_out() {
        let both = "chr1 chr1:100-200 HLA-B*07 HLA-B*07:02";
        check_known(
            both,
            "chr1:100-200",
            expect![
                "error: `chr1:100-200` is ambiguous: write `{chr1:100-200}` for the contig of that name or `{chr1}:100-200` for a part of `chr1`"
            ],
        );
        check_known(both, "{chr1:100-200}", expect!["{chr1:100-200}"]);
        check_known(both, "{chr1}:100-200", expect!["chr1:[99,200)"]);
        check_known(both, "chr1:100-201", expect!["chr1:[99,201)"]);
        check_known(
            both,
            "HLA-B*07:02",
            expect![
                "error: `HLA-B*07:02` is ambiguous: write `{HLA-B*07:02}` for the contig of that name or `{HLA-B*07}:02-02` for a part of `HLA-B*07`"
            ],
        );
    }

    #[test]
    fn an_unknown_contig_is_named_without_its_range() {
        check_known("chr1", "chr2:1-100", expect!["error: there is no contig `chr2`"]);
        check_known("chr1", "chr2:1000", expect!["error: there is no contig `chr2`"]);
        check_known("chr1", "HLA-A*01:03", expect!["error: there is no contig `HLA-A*01:03`"]);
        check_known("chr1", "HLA-A*01:03:10", expect!["error: there is no contig `HLA-A*01:03:10`"]);
        check_known("chr1", "HLA-A*01:03:1-9", expect!["error: there is no contig `HLA-A*01:03`"]);
        check_known("chr1", "{chr1:1-9}", expect!["error: there is no contig `chr1:1-9`"]);
        check_known(
            "chr1",
            "chr1:1000",
            expect![
                "error: `chr1:1000` is ambiguous: write `chr1:1000-1000` for one base or `chr1:1000-` to the end"
            ],
        );
        check_known("chr1", "", expect!["error: a region needs a contig name, as in `chr1:1-1000`"]);
    }

    #[test]
    fn errors_name_the_mistake() {
        check("", expect!["error: a region needs a contig name, as in `chr1:1-1000`"]);
        check(
            "chr1:0-5",
            expect![
                "error: position 0 is not 1-based; the first base is 1 (or write `[0,…)` for 0-based, half-open)"
            ],
        );
        check(
            "chr1:1000",
            expect![
                "error: `chr1:1000` is ambiguous: write `chr1:1000-1000` for one base or `chr1:1000-` to the end"
            ],
        );
        check("chr1:9-5", expect!["error: the end of `chr1:9-5` is before its start"]);
        check("chr1:[9,5)", expect!["error: the end of `chr1:[9,5)` is before its start"]);
        check(
            "chr1:[9",
            expect!["error: `chr1:[9` is not of the form `chr1:1-1000`, `chr1:[999,1000)`, `chr1` or `*`"],
        );
        check("chr1:99999999999999999999-", expect!["error: `99999999999999999999` is not a position"]);
        check("{chr1", expect!["error: `{` is not closed, as in `{HLA-A*01:01}:1-100`"]);
    }
}
