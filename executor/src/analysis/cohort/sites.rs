//! The sites at one position: which records belong together, their alleles, and the call of each sample.

use std::{collections::HashMap, sync::Arc};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::common::{DataFusionError, Result, exec_datafusion_err};
use genomdb_genome::variant::{AlleleKind, CallsBuilder, RecordKind, Renumbering, is_placeholder};
use genomdb_planner::{Warning, WarningCode, Warnings, table_functions::CohortOptions};

use super::{
    parts::{Record, Source},
    rows::{Alleles, Member, Rows},
};

/// The state of a walk along a contig.
pub(super) struct Sites {
    options: Arc<CohortOptions>,
    warnings: Warnings,
    pub(super) contig: String,
    pub(super) sources: Vec<Source>,
    pub(super) rows: Rows,
    /// For each source, the blocks that have begun; the last one counts.
    covers: Vec<Vec<Cover>>,
    /// The first position that is in no row yet, if blocks are rows.
    unwritten: i64,
    builder: CallsBuilder,
    /// For each sample at the current site, the source that calls it and the number of its genotype.
    calls: Vec<Option<(u32, u32)>>,
    has_blocks: bool,
    has_absent: bool,
}

/// A record that calls the reference, with the numbers of its genotypes once a site has needed them.
struct Cover {
    record: Record,
    end: i64,
    numbers: Vec<u32>,
}

/// The records that are merged with each other; the sites of a position come in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Substitution,
    Indel,
    /// Symbolic alleles are the same only if they have the same end.
    Other(i64),
}

fn class(record: &Record) -> Class {
    let classes = record.alternatives().filter(|allele| !is_placeholder(allele)).map(|allele| {
        match AlleleKind::of(record.reference(), allele) {
            kind if !kind.has_bases() && kind != AlleleKind::Reference => Class::Other(record.head.end),
            _ if allele.len() == record.reference().len() => Class::Substitution,
            _ => Class::Indel,
        }
    });
    classes.min().unwrap_or(Class::Substitution)
}

/// Returns the alleles of a record beside a longer `reference`, whose further bases they get; `None` for a placeholder.
fn padded<'a>(record: &'a Record, reference: &'a str) -> impl Iterator<Item = Option<String>> {
    let tail = reference.get(record.reference().len()..).unwrap_or_default();
    record.alternatives().map(move |allele| {
        let has_bases = allele.bytes().all(|base| base.is_ascii_alphabetic());
        (record.head.kind == RecordKind::Variant && !is_placeholder(allele))
            .then(|| if has_bases { [allele, tail].concat() } else { allele.to_owned() })
    })
}

fn longest_reference(records: &[Record]) -> Option<&Record> {
    records.iter().rev().max_by_key(|record| record.reference().len())
}

/// Takes the records of the next site. Of several of one source, it has that with the most frequent allele, or the first.
fn next_site(records: &mut Vec<Record>) -> Vec<Record> {
    let first = records.iter().filter(|record| record.head.kind == RecordKind::Variant).map(class).min();
    let is_alike = |record: &mut Record| record.head.kind == RecordKind::Site || Some(class(record)) == first;
    let alike: Vec<Record> = records.extract_if(.., is_alike).collect();
    if alike.array_windows().all(|[first, second]| first.head.source != second.head.source) {
        return alike;
    }
    let reference = longest_reference(&alike).map_or("", Record::reference);
    let mut counts = HashMap::<String, (usize, std::cmp::Reverse<usize>)>::new();
    for (index, allele) in alike.iter().flat_map(|record| padded(record, reference)).flatten().enumerate() {
        counts.entry(allele).or_insert((0, std::cmp::Reverse(index))).0 += 1;
    }
    let (frequent, mut site) =
        (counts.into_iter().max_by_key(|(_, count)| *count).map(|(allele, _)| allele), Vec::new());
    for own in alike.chunk_by(|first, second| first.head.source == second.head.source) {
        let chosen = own.iter().position(|record| {
            frequent.is_some() && padded(record, reference).any(|allele| allele == frequent)
        });
        let chosen = chosen
            .or_else(|| own.iter().position(|record| record.head.kind == RecordKind::Variant))
            .unwrap_or(0);
        for (index, record) in own.iter().enumerate() {
            if index == chosen { &mut site } else { &mut *records }.push(record.clone());
        }
    }
    site
}

/// Returns the number of the genotype of each position of a record.
fn numbers(record: &Record, renumbering: &Renumbering, builder: &mut CallsBuilder) -> Vec<u32> {
    let (calls, mut renumbered) = (record.calls(), Vec::new());
    let of_codes = calls.genotypes().map(|(text, _)| {
        renumbered.clear();
        renumbering.put_genotype(text, &mut renumbered);
        builder.dictionary.number(&renumbered)
    });
    let of_codes: Vec<u32> = of_codes.collect();
    let mut numbers = vec![of_codes.first().copied().unwrap_or_default(); calls.samples()];
    calls.each(|position, code| {
        numbers.get_mut(position).zip(of_codes.get(code)).into_iter().for_each(|(number, own)| *number = *own)
    });
    numbers
}

impl Sites {
    pub(super) fn new(options: Arc<CohortOptions>, schema: SchemaRef, warnings: Warnings) -> Result<Self> {
        let (rows, calls) =
            (Rows::new(&options, schema, warnings.clone())?, vec![None; options.samples.len()]);
        let (contig, sources, covers, unwritten, builder, has_blocks, has_absent) = Default::default();
        Ok(Self {
            options,
            warnings,
            contig,
            sources,
            rows,
            covers,
            unwritten,
            builder,
            calls,
            has_blocks,
            has_absent,
        })
    }

    /// Takes all records that start at a position.
    pub(super) fn add_position(&mut self, start: i64, records: &mut Vec<Record>) -> Result<()> {
        self.add_blocks_before(start)?;
        self.covers.resize_with(self.sources.len(), Vec::new);
        let has_site = records.iter().any(|record| record.head.kind != RecordKind::Block);
        if has_site {
            self.sort(records);
            self.check_references(start, records)?;
        }
        for record in records.iter().filter(|record| record.head.kind != RecordKind::Variant) {
            let end = if record.head.kind == RecordKind::Block { record.head.end } else { start + 1 };
            self.has_blocks |= record.head.kind == RecordKind::Block;
            if let Some(covers) = self.covers.get_mut(record.head.source) {
                covers.retain(|cover| cover.end > end);
                covers.push(Cover { record: record.clone(), end, numbers: Vec::new() });
            }
        }
        records.retain(|record| record.head.kind != RecordKind::Block);
        self.unwritten = start + i64::from(has_site);
        while !records.is_empty() {
            let site = next_site(records);
            self.sort(records);
            let end = site.iter().map(|record| record.head.end).max().unwrap_or(start);
            self.add_site((start, end), &site)?;
        }
        Ok(())
    }

    fn sort(&self, records: &mut [Record]) {
        records.sort_by_key(|record| {
            (
                self.sources.get(record.head.source).map(Source::order),
                record.head.source,
                record.part.number,
                record.row,
            )
        });
    }

    fn name(&self, source: usize) -> &str {
        self.sources.get(source).map_or("", |source| &source.name)
    }

    /// Refuses records that differ in the bases of the reference. Blocks may have an `N`.
    fn check_references(&self, start: i64, records: &[Record]) -> Result<()> {
        let known = || {
            records.iter().filter(|record| record.head.kind != RecordKind::Block || record.reference() != "N")
        };
        let Some(longest) = known().rev().max_by_key(|record| record.reference().len()) else {
            return Ok(());
        };
        let agrees = |own: &str| {
            longest.reference().get(..own.len()).is_some_and(|bases| bases.eq_ignore_ascii_case(own))
        };
        let Some(other) = known().find(|record| !agrees(record.reference())) else { return Ok(()) };
        let [first, second] = [longest, other]
            .map(|record| format!("{} in '{}'", record.reference(), self.name(record.head.source)));
        Err(exec_datafusion_err!(
            "REF at {}:{} is {first}, but {second}; were the files called against different assemblies?",
            self.contig,
            start + 1
        ))
    }

    /// Adds the rows of the stretches before a position that only blocks cover, if such are wanted.
    fn add_blocks_before(&mut self, position: i64) -> Result<()> {
        while self.options.has_blocks && self.unwritten < position {
            let start = self.unwritten;
            let ends = self.covers.iter().filter_map(|covers| covers.iter().rfind(|cover| cover.end > start));
            let Some(end) = ends.map(|cover| cover.end).min() else { break };
            self.unwritten = end.min(position);
            self.add_site((start, self.unwritten), &[])?;
        }
        Ok(())
    }

    pub(super) fn end_contig(&mut self) -> Result<()> {
        self.add_blocks_before(i64::MAX).map(|()| self.covers.iter_mut().for_each(Vec::clear))
    }

    /// Returns the alleles of a site.
    fn alleles(&self, start: i64, records: &[Record]) -> Alleles {
        let covers = || {
            self.covers
                .iter()
                .filter_map(|covers| covers.iter().rfind(|cover| cover.end > start))
                .map(|cover| &cover.record)
        };
        let first = longest_reference(records)
            .or_else(|| covers().find(|record| record.head.start == start && record.reference() != "N"));
        let reference = first.and_then(|record| {
            if records.is_empty() { record.reference().get(..1) } else { Some(record.reference()) }
        });
        let (reference, mut alternatives) = (reference.unwrap_or("N").to_owned(), Vec::<String>::new());
        for allele in records.iter().flat_map(|record| padded(record, &reference)).flatten() {
            if !alternatives.iter().any(|known| known.eq_ignore_ascii_case(&allele)) {
                alternatives.push(allele);
            }
        }
        let mut unseen = records
            .iter()
            .chain(covers())
            .take_while(|_| self.options.has_blocks)
            .flat_map(Record::alternatives);
        let placeholder = unseen.find(|allele| is_placeholder(allele)).map(|allele| {
            alternatives.push(allele.to_owned());
            alternatives.len()
        });
        Alleles { reference, alternatives, placeholder }
    }

    /// Adds the row of some records, or without any, that of the blocks over a stretch.
    fn add_site(&mut self, (start, end): (i64, i64), records: &[Record]) -> Result<()> {
        let (alleles, mut is_member) = (self.alleles(start, records), vec![false; self.sources.len()]);
        let renumbering = |record: &Record| {
            let number = |allele: String| {
                Some(1 + alleles.alternatives.iter().position(|known| known.eq_ignore_ascii_case(&allele))?)
            };
            let others =
                padded(record, &alleles.reference).map(|allele| allele.map_or(alleles.placeholder, number));
            Renumbering::new(std::iter::once(Some(0)).chain(others).collect(), alleles.alternatives.len() + 1)
        };
        self.calls.fill(None);
        let mut twice = None;
        let mut call = |source: usize, numbers: &[u32]| {
            let samples = self.sources.get(source).into_iter().flat_map(|source| &source.samples);
            for (sample, number) in
                samples.zip(numbers).filter_map(|(sample, number)| Some(((*sample)? as usize, *number)))
            {
                if let Some((other, _)) =
                    self.calls.get_mut(sample).and_then(|call| call.replace((source as u32, number)))
                {
                    twice = Some((sample, [other as usize, source]));
                }
            }
        };
        let mut members = Vec::new();
        for record in records {
            let renumbering = Arc::new(renumbering(record));
            call(record.head.source, &numbers(record, &renumbering, &mut self.builder));
            is_member.get_mut(record.head.source).into_iter().for_each(|is_member| *is_member = true);
            members.push(Member { record: record.clone(), renumbering });
        }
        let mut of_covers = HashMap::new();
        for (source, covers) in self
            .covers
            .iter_mut()
            .enumerate()
            .zip(is_member)
            .filter(|(_, is_member)| !is_member)
            .map(|(covers, _)| covers)
        {
            while covers.pop_if(|cover| cover.end <= start).is_some() {}
            let Some(Cover { record, numbers: known, .. }) = covers.last_mut() else { continue };
            // Only the number of a placeholder differs between sites.
            if known.is_empty() || self.options.has_blocks {
                *known = numbers(record, &renumbering(record), &mut self.builder);
            }
            call(source, known);
            if self.rows.has_genotypes() {
                let shared = of_covers
                    .entry(record.alternatives().len())
                    .or_insert_with(|| Arc::new(renumbering(record)));
                members.push(Member { record: record.clone(), renumbering: Arc::clone(shared) });
            }
        }
        if let Some((sample, sources)) = twice {
            return Err(self.called_twice(sample, sources, start));
        }
        let absent = self.builder.dictionary.number(if self.options.is_absent_reference == Some(true) {
            b"0/0"
        } else {
            b"./."
        });
        self.builder.begin(self.calls.first().copied().flatten().map_or(absent, |(_, number)| number));
        for (sample, call) in self.calls.iter().enumerate() {
            self.has_absent |= call.is_none();
            self.builder.set_number(sample, call.map_or(absent, |(_, number)| number));
        }
        self.rows.push((start, end), alleles, (members, records.len()), &mut self.builder);
        Ok(())
    }

    fn called_twice(&self, sample: usize, sources: [usize; 2], start: i64) -> DataFusionError {
        let (sample, [first, second]) = (
            self.options.samples.get(sample).map_or("", String::as_str),
            sources.map(|source| self.name(source)),
        );
        exec_datafusion_err!(
            "sample `{sample}` is called at {}:{} in both '{first}' and '{second}'; drop one of the files, or load it with another sample name",
            self.contig,
            start + 1
        )
    }

    /// Returns the rows so far.
    pub(super) fn take(&mut self) -> Result<Option<RecordBatch>> {
        self.rows.take(&self.contig, &self.sources)
    }

    /// Warns if absent samples of plain VCFs were taken for no-calls, and the query has not said so.
    pub(super) fn finish(&self) -> Result<()> {
        if self.has_blocks || !self.has_absent || self.options.is_absent_reference.is_some() {
            return Ok(());
        }
        let warning = Warning::new(
            WarningCode::AbsentCalls,
            "a sample whose file has no record at a site is a no-call there, which raises frequencies",
        );
        self.warnings.report(warning.with_hint(
            "write absent => 'reference' if all samples were sequenced there, or absent => 'missing'",
        ))
    }
}
