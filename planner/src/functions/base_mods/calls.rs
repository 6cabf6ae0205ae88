//! The text of `MM`, such as `C+mh?,5,12;A+a.,0;`, and the bases of a read that it counts.

/// The codes that have a letter and a ChEBI number.
const NUMBERS: [(&str, &str); 10] = [
    ("m", "27551"),
    ("h", "76792"),
    ("f", "76794"),
    ("c", "76793"),
    ("g", "16964"),
    ("e", "80961"),
    ("b", "17477"),
    ("a", "28871"),
    ("o", "44605"),
    ("n", "18107"),
];

/// The tags of a read.
pub(super) struct Modifications<'a> {
    /// MM.
    pub(super) text: &'a str,
    /// ML, if the read has it.
    pub(super) probabilities: Option<&'a [i64]>,
}

/// The calls that are requested.
pub(super) struct CallFilter<'a> {
    /// The modification, by its letter or ChEBI number; `None` for all.
    pub(super) code: Option<&'a str>,
    pub(super) least: Option<f64>,
}

impl CallFilter<'_> {
    fn has_code(&self, code: &str) -> bool {
        let Some(wanted) = self.code else { return true };
        let is_other = |(letter, number): &(&str, &str)| {
            (*letter, *number) == (wanted, code) || (*letter, *number) == (code, wanted)
        };
        wanted == code || NUMBERS.iter().any(is_other)
    }

    fn has_probability(&self, probability: Option<f64>) -> bool {
        self.least.is_none_or(|least| probability.is_some_and(|probability| least <= probability))
    }
}

/// A base that may be modified.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Call<'a> {
    /// The position of the base in SEQ, from 0.
    pub(super) offset: usize,
    /// Whether the modified base is on the reverse strand of the contig.
    pub(super) is_reverse: bool,
    pub(super) modification: &'a str,
    pub(super) probability: Option<f64>,
}

/// One entry of MM: a base, the strand and codes of its modifications, and the positions of the calls.
struct Entry<'a> {
    base: u8,
    is_opposite: bool,
    codes: &'a str,
    /// Whether nothing is known of the bases that the positions skip (`?`); otherwise they are unmodified.
    is_explicit: bool,
    /// The number of bases that are skipped before each call.
    skips: &'a str,
}

impl<'a> Entry<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (head, skips) = text.split_once(',').unwrap_or((text, ""));
        let (&base, rest) = head.as_bytes().split_first()?;
        let (&strand, _) = rest.split_first()?;
        let codes = head.get(2..)?;
        let is_valid = b"ACGTUN".contains(&base) && b"+-".contains(&strand);
        let (is_explicit, codes) = match codes.strip_suffix('?') {
            Some(codes) => (true, codes),
            None => (false, codes.strip_suffix('.').unwrap_or(codes)),
        };
        let is_code = !codes.is_empty()
            && (codes.bytes().all(|byte| byte.is_ascii_digit())
                || codes.bytes().all(|byte| byte.is_ascii_alphabetic()));
        (is_valid && is_code).then_some(Self { base, is_opposite: strand == b'-', codes, is_explicit, skips })
    }

    /// The modifications: a ChEBI number, or a letter each.
    fn modifications(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let codes = self.codes;
        let width = if codes.starts_with(|first: char| first.is_ascii_digit()) { codes.len() } else { 1 };
        (0..codes.len()).step_by(width.max(1)).filter_map(move |at| codes.get(at..at + width))
    }

    /// Returns the number of calls of each modification.
    fn count(&self) -> usize {
        if self.skips.is_empty() { 0 } else { self.skips.split(',').count() }
    }
}

/// Finds the wanted calls of a read, sorted by their positions in SEQ; `None` where the tags do not fit it.
///
/// `is_reverse` tells that SEQ is the reverse complement of the bases that were read, which MM counts.
pub(super) fn calls<'a>(
    read: &Modifications<'a>,
    (seq, is_reverse): (&[u8], bool),
    wanted: &CallFilter<'_>,
    found: &mut Vec<Call<'a>>,
) -> Option<()> {
    let mut tail = 0;
    for text in read.text.split(';').filter(|text| !text.is_empty()) {
        let entry = Entry::parse(text)?;
        let codes = entry.modifications().count();
        let own = tail..tail + entry.count() * codes;
        tail = own.end;
        let probabilities = match read.probabilities {
            Some(all) => Some(all.get(own)?),
            None => None,
        };
        for (place, modification) in
            entry.modifications().enumerate().filter(|(_, code)| wanted.has_code(code))
        {
            let probability = |call: usize| {
                // ML divides the range from 0 to 1 into 256 parts; this is the middle of one.
                let value = *probabilities?.get(call * codes + place)?;
                Some((value as f64 + 0.5) / 256.0)
            };
            let mut take = |offset: usize, probability: Option<f64>| {
                if wanted.has_probability(probability) {
                    let is_reverse = is_reverse != entry.is_opposite;
                    found.push(Call { offset, is_reverse, modification, probability });
                }
            };
            entry.walk((seq, is_reverse), |offset, call| match call {
                Some(call) => take(offset, probability(call)),
                None => take(offset, Some(0.0)),
            })?;
        }
    }
    if read.probabilities.is_some_and(|all| all.len() != tail) {
        return None;
    }
    found.sort_by_key(|call| call.offset);
    Some(())
}

impl Entry<'_> {
    /// Calls `take` with the position in SEQ of each base that has a call, and the number of the call; without a number,
    /// with each base that is unmodified because it was skipped. Returns `None` if the read has too few bases.
    fn walk(
        &self,
        (seq, is_reverse): (&[u8], bool),
        mut take: impl FnMut(usize, Option<usize>),
    ) -> Option<()> {
        let wanted = if is_reverse { complement(self.base) } else { as_dna(self.base) };
        let is_wanted = |offset: &usize| {
            wanted == b'N' || seq.get(*offset).is_some_and(|base| as_dna(base.to_ascii_uppercase()) == wanted)
        };
        match is_reverse {
            true => self.count_along((0..seq.len()).rev().filter(is_wanted), &mut take),
            false => self.count_along((0..seq.len()).filter(is_wanted), &mut take),
        }
    }

    /// Counts along the positions of the bases that the entry is about.
    fn count_along(
        &self,
        mut bases: impl Iterator<Item = usize>,
        take: &mut impl FnMut(usize, Option<usize>),
    ) -> Option<()> {
        for (call, skipped) in self.skips.split(',').filter(|skip| !skip.is_empty()).enumerate() {
            for _ in 0..skipped.parse::<usize>().ok()? {
                let offset = bases.next()?;
                if !self.is_explicit {
                    take(offset, None);
                }
            }
            take(bases.next()?, Some(call));
        }
        if !self.is_explicit {
            bases.for_each(|offset| take(offset, None));
        }
        Some(())
    }
}

/// RNA has U for T, which BAM cannot store.
const fn as_dna(base: u8) -> u8 {
    if base == b'U' { b'T' } else { base }
}

/// The base of the other strand, as SEQ writes it.
const fn complement(base: u8) -> u8 {
    match base {
        b'A' => b'T',
        b'C' => b'G',
        b'G' => b'C',
        b'T' | b'U' => b'A',
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Writes the calls with their position, strand, code and value of ML; `0` for a base that was skipped as unmodified.
    fn found(text: &str, ml: Option<&[i64]>, seq: (&str, bool), code: Option<&str>) -> String {
        let mut found = Vec::new();
        let read = Modifications { text, probabilities: ml };
        let wanted = CallFilter { code, least: None };
        if calls(&read, (seq.0.as_bytes(), seq.1), &wanted, &mut found).is_none() {
            return "none".to_owned();
        }
        let shown = found.iter().map(|call| {
            let strand = if call.is_reverse { '-' } else { '+' };
            let value =
                call.probability.map_or("?".to_owned(), |value| format!("{}", (value * 256.0) as i64));
            format!("{}{strand}{}{value}", call.offset, call.modification)
        });
        shown.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn calls_are_where_the_specification_puts_them() {
        let seq = ("ACCTCGC", false);
        let m = Some("m");
        assert_eq!(found("C+m?,1,0;", Some(&[200, 90]), seq, m), "2+m200 4+m90");
        // Without `?`, the skipped bases are unmodified, also after the last call.
        assert_eq!(found("C+m,1;", Some(&[200]), seq, m), "1+m0 2+m200 4+m0 6+m0");
        assert_eq!(found("C+m.;", Some(&[]), seq, m), "1+m0 2+m0 4+m0 6+m0");
        assert_eq!(found("C+m?;", Some(&[]), seq, m), "");
        // One list of calls has a value for each code, several lists follow each other.
        assert_eq!(found("C+hm?,1,0;", Some(&[1, 2, 3, 4]), seq, m), "2+m2 4+m4");
        assert_eq!(found("C+h?,1,0;C+m?,0;", Some(&[1, 2, 3]), seq, m), "1+m3");
        assert_eq!(found("C+h?,1,0;C+m?,0;", Some(&[1, 2, 3]), seq, None), "1+m3 2+h1 4+h2");
        // The other strand, and any base.
        assert_eq!(found("G-m?,0;N+a?,3;", Some(&[5, 6]), seq, None), "3+a6 5-m5");
        assert_eq!(found("C+27551?,0;", Some(&[7]), seq, m), "1+275517");
        assert_eq!(found("C+m?,0;", Some(&[7]), seq, Some("27551")), "1+m7");
        assert_eq!(found("U+m?,0;", Some(&[7]), seq, m), "3+m7");
        assert_eq!(found("C+m?,0;", None, seq, m), "1+m?");
    }

    #[test]
    fn a_reversed_read_is_counted_from_its_other_end() {
        // The bases that were read are ACGTTCG.
        let seq = ("CGAACGT", true);
        assert_eq!(found("C+m?,0,0;", Some(&[1, 2]), seq, None), "1-m2 5-m1");
        assert_eq!(found("G-m?,0;", Some(&[3]), seq, None), "4+m3");
        assert_eq!(found("N+m?,0;", Some(&[3]), seq, None), "6-m3");
    }

    #[test]
    fn tags_that_do_not_fit_the_read() {
        let seq = ("ACCTCGC", false);
        for (text, ml) in [
            ("C+m?,4;", &[1][..]),
            ("C+m?,0,3;", &[1, 2]),
            ("C+m?,0;", &[1, 2]),
            ("C+m?,0,0;", &[1]),
            ("C+m?,x;", &[1]),
            ("C*m?,0;", &[1]),
            ("C+?,0;", &[1]),
            ("é", &[]),
            ("C+m?,99999999999999999999;", &[1]),
        ] {
            assert_eq!(found(text, Some(ml), seq, Some("m")), "none", "{text}");
        }
    }
}
