//! A VCF without some of its samples, and without what else it tells about them.

use std::collections::{HashMap, HashSet};

use genomdb_genome::{
    notes::Note,
    variant::{
        Calls, CallsBuilder, FieldMerger, FieldRule, RecordKind, Renumbering, Roster, SampleSubset, Section,
        Site, is_breakend,
    },
};

use super::{
    packed_line,
    samples::{counts, counts_of_columns, put_info, put_samples},
};
use crate::{has_word, is_distinctive, mentions::is_definition, plink::family::with_names};

/// Takes samples out of the lines of one file.
#[derive(Debug)]
pub struct Withdrawal {
    /// The columns of the other samples, from 0.
    kept: Vec<usize>,
    /// The number of all samples.
    samples: usize,
    /// The other samples, for packed genotypes.
    subset: Option<(Roster, SampleSubset)>,
    names: HashSet<String>,
    /// Whether there are columns to take out; otherwise only the header changes.
    has_columns: bool,
    keeps_alleles: bool,
    rules: HashMap<(Section, Vec<u8>), FieldRule>,
    /// The number of alleles so far that only these samples had.
    pub removed_alleles: u64,
}

fn split(text: &[u8], separator: u8) -> impl Iterator<Item = &[u8]> {
    text.split(move |byte| *byte == separator)
}

/// Returns the value of a field of INFO.
fn field<'a>(info: &'a [u8], id: &[u8]) -> Option<&'a [u8]> {
    split(info, b';').find_map(|field| field.strip_prefix(id)?.strip_prefix(b"="))
}

impl Withdrawal {
    /// Prepares to take `names` out of a file with these `samples`. Their own alleles go too, unless it `keeps_alleles`.
    pub fn new(samples: &[String], names: &[String], keeps_alleles: bool) -> Self {
        let names: HashSet<String> = names.iter().cloned().collect();
        let kept: Vec<_> =
            (0..).zip(samples).filter(|(_, name)| !names.contains(*name)).map(|(column, _)| column).collect();
        let roster = || samples.iter().map(|name| (!names.contains(name)).then_some("")).collect();
        Self {
            has_columns: kept.len() < samples.len(),
            samples: samples.len(),
            subset: SampleSubset::new(&kept).map(|subset| (roster(), subset)),
            kept,
            names,
            keeps_alleles,
            rules: HashMap::new(),
            removed_alleles: 0,
        }
    }

    /// Appends what remains of the next line, which has no line end, with one.
    pub fn put(&mut self, line: &[u8], out: &mut Vec<u8>) {
        let start = out.len();
        match line.strip_prefix(b"##") {
            Some(_) if Note::Family.of(line).is_some() => {
                let kept = with_names(line, |name| (!self.names.contains(name)).then_some(name));
                return out.extend(kept.unwrap_or_default());
            }
            Some(text) => {
                self.rules.extend(
                    FieldRule::declared(line).map(|(section, id, rule)| ((section, id.into()), rule)),
                );
                if is_definition(line) || !self.names.iter().any(|name| has_word(text, name.as_bytes())) {
                    out.extend_from_slice(line);
                }
            }
            None if !self.has_columns => out.extend_from_slice(line),
            None if line.starts_with(b"#") => put_samples(line, &self.kept, out),
            None => self.put_record(line, out),
        }
        if out.len() > start {
            out.push(b'\n');
        }
    }

    /// Returns INFO with `.` for each value that is one of the names.
    fn without_names(&self, info: &[u8]) -> Vec<u8> {
        let is_name = |value: &[u8]| {
            str::from_utf8(value).is_ok_and(|value| self.names.contains(value) && is_distinctive(value))
        };
        let (mut new, mut is_value) = (Vec::new(), false);
        for part in info.split_inclusive(|byte| b";=,".contains(byte)) {
            let (text, end) = part
                .split_at(part.len() - usize::from(part.last().is_some_and(|last| b";=,".contains(last))));
            new.extend_from_slice(if is_value && is_name(text) { b"." } else { text });
            new.extend_from_slice(end);
            is_value = end != b";";
        }
        new
    }

    fn put_record(&mut self, line: &[u8], out: &mut Vec<u8>) {
        let removed = match packed_line::split(line, self.samples).zip(self.subset.as_ref()) {
            Some(((site, genotypes), subset)) => self.put_packed(site, &genotypes.bytes(), subset, out),
            None => self.put_text(packed_line::unpacked(line, self.samples, &mut Vec::new()), out),
        };
        self.removed_alleles += removed as u64;
    }

    /// Appends what remains of a line with a column for each sample; returns the number of alleles that go.
    fn put_text(&self, line: &[u8], out: &mut Vec<u8>) -> usize {
        let mut columns = Vec::from_iter(genomdb_kernels::split(line, b'\t'));
        let info = columns.get(7).map(|info| self.without_names(info)).unwrap_or_default();
        columns.get_mut(7).into_iter().for_each(|own| *own = &info);
        let (fixed, all) = columns.split_at_checked(9).unwrap_or_default();
        let calls = Vec::from_iter(self.kept.iter().map(|sample| all.get(*sample).copied().unwrap_or(b".")));
        let counts = counts_of_columns(fixed, all).zip(counts_of_columns(fixed, &calls));
        let (Ok(fixed @ [.., format]), Some(counts), false) =
            (<[_; 9]>::try_from(fixed), counts, calls.is_empty())
        else {
            put_samples(&columns.join(&b'\t'), &self.kept, out);
            return 0;
        };
        let (removed, record) = self.put_site(fixed, counts.into(), out);
        for (record, call) in record.iter().cycle().zip(calls) {
            out.push(b'\t');
            record.put_call(format, call, out);
        }
        removed
    }

    /// As [`Withdrawal::put_text`], for the two parts of a packed line.
    fn put_packed(
        &self,
        site: &[u8],
        packed: &[u8],
        (roster, subset): &(Roster, SampleSubset),
        out: &mut Vec<u8>,
    ) -> usize {
        let (all, mut counted, mut kept) = (Calls::of(packed), Vec::new(), Vec::new());
        all.put_among(roster, true, &mut counted);
        subset.put(Calls::of(&counted), &mut kept);
        let calls = Calls::of(&kept);
        let mut columns = split(site, b'\t');
        let mut fixed: [&[u8]; 9] = std::array::from_fn(|_| columns.next().unwrap_or_default());
        let info = self.without_names(fixed[7]);
        fixed[7] = &info;
        let counts = [all, calls].map(|calls| counts(&fixed, calls.genotypes()).unwrap_or_default());
        let (removed, record) = self.put_site(fixed, counts, out);
        let Some(record) = record else { return removed };
        // A palette must not keep a genotype that only these samples had.
        let has_lost =
            all.genotypes().zip(calls.genotypes()).any(|((_, before), (_, after))| before > 0 && after == 0);
        if has_lost || removed > 0 {
            let mut renumbered = Vec::new();
            calls.put_rewritten(|genotype, out| record.put_call(b"GT", genotype, out), &mut renumbered);
            kept.clear();
            CallsBuilder::default().repack(Calls::of(&renumbered), &mut kept);
        }
        packed_line::put(&kept, out);
        removed
    }

    /// Appends the columns of a record up to FORMAT, unless it goes with the samples. `counts` has the calls of each allele
    /// with these samples and without them. Returns the number of alleles that go, and the record if it stays.
    fn put_site(
        &self,
        [chrom, pos, id, reference, alternatives, quality, filter, old_info, format]: [&[u8]; 9],
        [before, after]: [Vec<usize>; 2],
        out: &mut Vec<u8>,
    ) -> (usize, Option<Record<'_>>) {
        let mut info = Vec::new();
        put_info(old_info, || Some(after.clone()), &mut info);
        let alleles = [reference, alternatives].into_iter().flat_map(|names| split(names, b','));
        let alleles = Vec::from_iter(alleles.take(after.len()));
        let is_private = |allele: usize| {
            !self.keeps_alleles
                && allele > 0
                && before.get(allele) != Some(&0)
                && after.get(allele) == Some(&0)
        };
        let left: Vec<usize> = (0..after.len()).filter(|allele| !is_private(*allele)).collect();
        let names: Vec<&[u8]> =
            left.iter().skip(1).filter_map(|allele| alleles.get(*allele).copied()).collect();
        let removed = after.len() - left.len();
        let is_variant = RecordKind::of(names.iter().filter_map(|name| str::from_utf8(name).ok()), false)
            == RecordKind::Variant;
        if removed > 0 && !is_variant {
            return (removed, None);
        }
        let renumbering = Renumbering::new(
            (0..after.len()).map(|allele| left.iter().position(|own| *own == allele)).collect(),
            left.len(),
        );
        let text = |allele: &&[u8]| String::from_utf8_lossy(allele).into_owned();
        let kept = left.iter().filter_map(|allele| alleles.get(*allele)).map(text).collect();
        let renumbering = renumbering.with_alleles(alleles.iter().map(text).collect(), kept);
        let number = field(old_info, b"AN").and_then(|own| str::from_utf8(own).ok()?.parse().ok());
        let is_of_more_samples = number.is_some_and(|number: usize| number > before.iter().sum());
        let record = Record { renumbering, rules: &self.rules, counts: [before, after], is_of_more_samples };
        let alternatives = if names.is_empty() { b".".to_vec() } else { names.join(&b',') };
        let (ids, info) = (ids_of(id, &alleles, &left), record.info(&info, pos));
        out.extend([chrom, pos, &ids, reference, &alternatives, quality, filter, &info, format].join(&b'\t'));
        (removed, Some(record))
    }
}

/// Returns the IDs of a record without those of the alleles that go; `left` has the numbers of the others.
fn ids_of(ids: &[u8], alleles: &[&[u8]], left: &[usize]) -> Vec<u8> {
    let is_by_allele = alleles.len() > 2 && split(ids, b';').count() + 1 == alleles.len();
    let gone = || alleles.iter().enumerate().filter(|(number, _)| !left.contains(number));
    let stays = |(index, id): &(usize, &[u8])| {
        gone().all(|(number, text)| !(is_by_allele && number == index + 1 || has_word(id, text)))
    };
    let kept = Vec::from_iter(split(ids, b';').enumerate().filter(stays).map(|(_, id)| id));
    if kept.is_empty() { b".".to_vec() } else { kept.join(&b';') }
}

/// A record that stays.
struct Record<'a> {
    renumbering: Renumbering,
    rules: &'a HashMap<(Section, Vec<u8>), FieldRule>,
    /// The calls of each allele with the samples, and without them.
    counts: [Vec<usize>; 2],
    /// Whether AN showed that INFO describes a larger cohort, whose AF may equal that of the calls by chance.
    is_of_more_samples: bool,
}

impl Record<'_> {
    fn info(&self, info: &[u8], pos: &[u8]) -> Vec<u8> {
        let other = |id: &[u8]| field(info, id);
        let fields = split(info, b';').map(|field| {
            let Some((id, values)) =
                memchr::memchr(b'=', field).and_then(|at| Some((field.get(..at)?, field.get(at + 1..)?)))
            else {
                return field.to_vec();
            };
            let values = match id {
                b"END" => self.end([pos, values], other(b"SVLEN")).unwrap_or_else(|| values.to_vec()),
                b"AF" => self.frequencies(values).unwrap_or_else(|| values.to_vec()),

                _ => values.to_vec(),
            };
            [id, b"=", &self.values((Section::Info, id), &values, other)].concat()
        });
        fields.collect::<Vec<_>>().join(&b';')
    }

    /// Returns the end of the alleles that are left, by POS, END and SVLEN.
    fn end(&self, bounds: [&[u8]; 2], lengths: Option<&[u8]>) -> Option<Vec<u8>> {
        let [pos, end] = bounds.map(|text| str::from_utf8(text).ok()?.parse::<i64>().ok());
        let (reference, alternatives) =
            self.renumbering.alleles()[0].split_first().filter(|_| !self.renumbering.is_identity())?;
        let lengths =
            str::from_utf8(lengths?).ok()?.split(',').map(|length| length.trim_start_matches('-')).cycle();
        let described: Vec<_> = alternatives
            .iter()
            .zip(lengths)
            .map(|(allele, length)| format!("{allele}\tSVLEN={length}"))
            .collect();
        let alleles = Site::new(pos? - 1, end?, reference).alleles(described.iter().map(String::as_str));
        let left = alleles
            .zip(self.renumbering.numbers().iter().skip(1))
            .filter(|(own, new)| new.is_some() && !is_breakend(own.text.as_bytes()));
        Some(left.map(|(allele, _)| allele.end).max()?.to_string().into_bytes())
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
        let are_of_calls = !self.is_of_more_samples
            && old.len() == before.len()
            && old.iter().zip(before).all(|(old, counted)| (old - counted).abs() <= counted / 100.0);
        let new = after.map(|value| if value.is_nan() { ".".to_owned() } else { (value as f32).to_string() });
        are_of_calls.then(|| new.collect::<Vec<_>>().join(",").into_bytes())
    }

    /// Returns the values of the alleles that are left; `other` finds another field of the record or the call.
    fn values<'t>(
        &self,
        (section, id): (Section, &[u8]),
        values: &[u8],
        other: impl Fn(&[u8]) -> Option<&'t [u8]>,
    ) -> Vec<u8> {
        if self.renumbering.is_identity() {
            return values.to_vec();
        }
        let declared = self.rules.get(&(section, id.to_vec())).copied().unwrap_or_default();
        let rule = declared.or_reserved(section, &String::from_utf8_lossy(id));
        let key =
            rule.key_field().and_then(|id| other(id.as_bytes())).into_iter().flat_map(|key| split(key, b','));
        let key: Vec<usize> =
            key.map(|number| String::from_utf8_lossy(number).parse().unwrap_or(0)).collect();
        let (mut merger, mut new) = (FieldMerger::default(), Vec::new());
        if rule.rewrites_strings() {
            merger.add_string((rule, &self.renumbering), &String::from_utf8_lossy(values), &key);
            return merger.finish_string().map_or_else(|| b".".to_vec(), String::into_bytes);
        }
        merger.put_list((rule, &self.renumbering), &Vec::from_iter(split(values, b',')), &key, &mut new);
        new
    }

    fn put_call(&self, format: &[u8], call: &[u8], out: &mut Vec<u8>) {
        if self.renumbering.is_identity() {
            return out.extend_from_slice(call);
        }
        let fields = || split(format, b':').zip(split(call, b':'));
        let other = |id: &[u8]| fields().find_map(|(own, values)| (own == id).then_some(values));
        for (index, (id, values)) in fields().enumerate() {
            out.extend((index > 0).then_some(b':'));
            match id {
                b"GT" => self.renumbering.put_genotype(values, out),
                _ => out.extend(self.values((Section::Format, id), values, other)),
            }
        }
    }
}

#[cfg(test)]
mod tests;
