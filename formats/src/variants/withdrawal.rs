//! A VCF without some of its samples, and without what else it tells about them.

use std::collections::HashMap;

use genomdb_genome::variant::{Number, RecordKind, Renumbering, Section, numbers};

use super::samples::{counts, put_samples};

/// The lines of a header that define something, and stay whatever they say.
const DEFINITIONS: [&str; 6] = ["fileformat", "contig", "INFO", "FORMAT", "FILTER", "ALT"];

/// The fields whose values depend on the alleles even if the header does not say so.
const RESERVED: [(Section, &str, Number); 4] = [
    (Section::Info, "AC", Number::Alternatives),
    (Section::Info, "AF", Number::Alternatives),
    (Section::Format, "AD", Number::Alleles),
    (Section::Format, "PL", Number::Genotypes),
];

/// Takes samples out of the lines of one file.
#[derive(Debug)]
pub struct Withdrawal {
    /// The columns of the other samples, from 0.
    kept: Vec<usize>,
    names: Vec<String>,
    keeps_alleles: bool,
    numbers: HashMap<(Section, Vec<u8>), Number>,
    line: Vec<u8>,
    /// The number of alleles so far that only these samples had.
    pub removed_alleles: u64,
}

fn split(text: &[u8], separator: u8) -> impl Iterator<Item = &[u8]> {
    text.split(move |byte| *byte == separator)
}

impl Withdrawal {
    /// Prepares to take `names` out of a file with these `samples`. Their own alleles go too, unless it `keeps_alleles`.
    pub fn new(samples: &[String], names: &[String], keeps_alleles: bool) -> Self {
        let kept =
            (0..).zip(samples).filter(|(_, name)| !names.contains(name)).map(|(column, _)| column).collect();
        Self {
            kept,
            names: names.to_vec(),
            keeps_alleles,
            numbers: RESERVED
                .into_iter()
                .map(|(section, id, number)| ((section, id.into()), number))
                .collect(),
            line: Vec::new(),
            removed_alleles: 0,
        }
    }

    /// Appends what remains of the next line, which has no line end, with one.
    pub fn put(&mut self, line: &[u8], out: &mut Vec<u8>) {
        let start = out.len();
        match line.strip_prefix(b"##") {
            Some(text) => {
                self.numbers
                    .extend(numbers(line).map(|(section, id, number)| ((section, id.into()), number)));
                let is_definition = split(text, b'=')
                    .next()
                    .is_some_and(|key| DEFINITIONS.iter().any(|known| known.as_bytes() == key));
                if is_definition || !self.names.iter().any(|name| has_word(text, name.as_bytes())) {
                    out.extend_from_slice(line);
                }
            }
            None if line.starts_with(b"#") => put_samples(line, &self.kept, out),
            None => self.put_record(line, out),
        }
        if out.len() > start {
            out.push(b'\n');
        }
    }

    fn put_record(&mut self, line: &[u8], out: &mut Vec<u8>) {
        self.line.clear();
        put_samples(line, &self.kept, &mut self.line);
        let [old, new] = [line, &self.line].map(|line| split(line, b'\t').collect::<Vec<_>>());
        let counted = |columns: &[&[u8]]| counts(columns.get(4)?, columns.get(8)?, columns.get(9..)?);
        let (Some(before), Some(after), [fixed @ .., _, _, _, info, format], Some(calls)) =
            (counted(&old), counted(&new), new.get(..9).unwrap_or_default(), new.get(9..))
        else {
            return out.extend_from_slice(&self.line);
        };
        let alleles: Vec<&[u8]> = new
            .get(3..5)
            .unwrap_or_default()
            .iter()
            .flat_map(|names| split(names, b','))
            .take(after.len())
            .collect();
        let is_private = |allele: usize| {
            !self.keeps_alleles
                && allele > 0
                && before.get(allele) != Some(&0)
                && after.get(allele) == Some(&0)
        };
        let left: Vec<usize> = (0..after.len()).filter(|allele| !is_private(*allele)).collect();
        let names: Vec<&[u8]> =
            left.iter().skip(1).filter_map(|allele| alleles.get(*allele).copied()).collect();
        self.removed_alleles += (after.len() - left.len()) as u64;
        let is_variant = RecordKind::of(names.iter().filter_map(|name| str::from_utf8(name).ok()), false)
            == RecordKind::Variant;
        if left.len() < after.len() && !is_variant {
            return;
        }
        let renumbering = Renumbering::new(
            (0..after.len()).map(|allele| left.iter().position(|own| *own == allele)).collect(),
            left.len(),
        );
        let record = Record { renumbering, numbers: &self.numbers, alleles, left, counts: [before, after] };
        let alternatives = if names.is_empty() { b".".to_vec() } else { names.join(&b',') };
        let middle = new.get(5..7).unwrap_or_default();
        out.extend(
            [fixed, &[&alternatives[..]], middle, &[&record.info(info)[..], format]].concat().join(&b'\t'),
        );
        for call in calls {
            out.push(b'\t');
            record.put_call(format, call, out);
        }
    }
}

/// Whether a text has a name that is no part of a longer one.
fn has_word(text: &[u8], name: &[u8]) -> bool {
    let is_letter =
        |index: Option<usize>| index.and_then(|index| text.get(index)).is_some_and(u8::is_ascii_alphanumeric);
    memchr::memmem::find_iter(text, name)
        .any(|start| !is_letter(start.checked_sub(1)) && !is_letter(Some(start + name.len())))
}

/// A record that stays.
struct Record<'a> {
    renumbering: Renumbering,
    numbers: &'a HashMap<(Section, Vec<u8>), Number>,
    /// The alleles of the record so far, and the numbers of those that are left.
    alleles: Vec<&'a [u8]>,
    left: Vec<usize>,
    /// The calls of each allele with the samples, and without them.
    counts: [Vec<usize>; 2],
}

impl Record<'_> {
    fn info(&self, info: &[u8]) -> Vec<u8> {
        let fields = split(info, b';').map(|field| {
            let Some((id, values)) =
                memchr::memchr(b'=', field).and_then(|at| Some((field.get(..at)?, field.get(at + 1..)?)))
            else {
                return field.to_vec();
            };
            let values = match id {
                b"AF" => self.frequencies(values).unwrap_or_else(|| values.to_vec()),
                b"CSQ" | b"ANN" => self.consequences(values),
                _ => values.to_vec(),
            };
            [id, b"=", &self.values((Section::Info, id), &values)].concat()
        });
        fields.collect::<Vec<_>>().join(&b';')
    }

    /// Returns the new frequencies, if the `old` ones were those of the calls.
    fn frequencies(&self, old: &[u8]) -> Option<Vec<u8>> {
        let [before, after] = self.counts.each_ref().map(|counts| {
            let all = counts.iter().sum::<usize>() as f64;
            counts.iter().skip(1).map(move |count| *count as f64 / all)
        });
        let old = split(old, b',')
            .map(|value| str::from_utf8(value).ok()?.parse::<f64>().ok())
            .collect::<Option<Vec<_>>>()?;
        // Callers round to three digits.
        let are_of_calls = old.len() == before.len()
            && old.iter().zip(before).all(|(old, counted)| (old - counted).abs() <= counted / 100.0);
        let new = after.map(|value| if value.is_nan() { ".".to_owned() } else { (value as f32).to_string() });
        are_of_calls.then(|| new.collect::<Vec<_>>().join(",").into_bytes())
    }

    /// Returns the entries of VEP or SnpEff that are not of a removed allele. VEP may leave out its first base.
    fn consequences(&self, entries: &[u8]) -> Vec<u8> {
        let is_kept = |entry: &&[u8]| {
            let own = split(entry, b'|').next().map(|name| if name == b"-" { &[] } else { name });
            let fits = |cut: usize| {
                (1..self.alleles.len())
                    .find(|allele| self.alleles.get(*allele).and_then(|name| name.get(cut..)) == own)
            };
            fits(0).or_else(|| fits(1)).is_none_or(|allele| self.left.contains(&allele))
        };
        let kept: Vec<_> = split(entries, b',').filter(is_kept).collect();
        if kept.is_empty() { b".".to_vec() } else { kept.join(&b',') }
    }

    /// Returns the values of the alleles that are left; none if their count does not tell which these are.
    fn values(&self, (section, id): (Section, &[u8]), values: &[u8]) -> Vec<u8> {
        let Some(number) =
            self.numbers.get(&(section, id.to_vec())).filter(|_| !self.renumbering.is_identity())
        else {
            return values.to_vec();
        };
        let old: Vec<_> = split(values, b',').collect();
        let origins = self.renumbering.origins(*number, old.len()).unwrap_or_else(|| vec![None]);
        origins
            .into_iter()
            .map(|origin| origin.and_then(|origin| old.get(origin).copied()).unwrap_or(b"."))
            .collect::<Vec<_>>()
            .join(&b',')
    }

    fn put_call(&self, format: &[u8], call: &[u8], out: &mut Vec<u8>) {
        if self.left.len() == self.alleles.len() {
            return out.extend_from_slice(call);
        }
        for (place, (id, values)) in split(format, b':').zip(split(call, b':')).enumerate() {
            out.extend((place > 0).then_some(b':'));
            match id {
                b"GT" => self.renumbering.put_genotype(values, out),
                _ => out.extend(self.values((Section::Format, id), values)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn without_b(lines: &[&str], keeps_alleles: bool) -> Vec<String> {
        let mut withdrawal =
            Withdrawal::new(&["A", "B", "C"].map(str::to_owned), &["B".to_owned()], keeps_alleles);
        let mut out = Vec::new();
        lines.iter().for_each(|line| withdrawal.put(line.replace(' ', "\t").as_bytes(), &mut out));
        String::from_utf8(out).unwrap().replace('\t', " ").lines().map(str::to_owned).collect()
    }

    #[test]
    fn nothing_tells_of_the_sample() {
        let definitions = [
            "##INFO=<ID=AC,Number=A>",
            "##INFO=<ID=AF,Number=A>",
            "##FORMAT=<ID=AD,Number=R,B>",
            "##source=BWA",
        ];
        let lines = [
            "##command=call:A.bam,B.bam",
            "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT A B C",
            "1 5 . A C,T 9 . AC=1,2;AN=6;AF=0.167,0.333;CSQ=C|x,T|y;DB GT:AD 0|2:1,0,3 0/1:4,5,6 2/0:.",
            "1 6 . A C 9 . AF=0.01 GT 0/1 1/1 0/0",
            "1 7 . A C,<NON_REF> 9 . . GT 0/0 0/1 ./.",
            "1 8 . A C 9 . . GT 0/0 0/0 0/0",
        ];
        let expected = [
            "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT A C",
            "1 5 . A T 9 . AC=2;AN=4;AF=0.5;CSQ=T|y;DB GT:AD 0|1:1,3 1/0:.",
            "1 6 . A C 9 . AF=0.01 GT 0/1 0/0",
            "1 8 . A C 9 . . GT 0/0 0/0",
        ];
        assert_eq!(without_b(&[&definitions[..], &lines].concat(), false), [definitions, expected].concat());
        assert_eq!(without_b(&lines[4..5], true), ["1 7 . A C,<NON_REF> 9 . . GT 0/0 ./."]);
    }
}
