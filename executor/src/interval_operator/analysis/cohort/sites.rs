//! The sites at one position: their alleles, and the call of each sample.

use std::{collections::HashMap, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::common::{DataFusionError, Result, exec_datafusion_err};
use genomdb_genome::{
    bases::{agree, is_ambiguous},
    variant::{CallsBuilder, Genotype, RecordKind, Renumbering, is_placeholder},
};
use genomdb_planner::{Warning, WarningCode, Warnings, table_functions::CohortOptions};

use super::{
    Cohort,
    grouping::{Grouping, Row},
    input::SiteIntervals,
    parts::{Record, Source},
    ploidy::Ploidies,
    rows::{Alleles, Member, Rows},
    spans::Spans,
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
    spans: Spans,
    /// The ploidies, if absent samples have the reference allele.
    pub(super) ploidies: Option<Ploidies>,
    /// The positions that get a row in any case and have none yet, in descending order.
    positions: Option<SiteIntervals>,
    names_alleles: bool,
    /// The number of absent calls whose ploidy is in doubt.
    assumed: u64,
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

/// Returns the longest REF of some records, with the bases that the others have for its ambiguous codes.
fn common_reference<'a>(records: impl Iterator<Item = &'a Record> + Clone) -> Option<String> {
    let references = records.map(|record| record.reference().as_bytes());
    let mut bases = references
        .clone()
        .reduce(|longest, own| if own.len() > longest.len() { own } else { longest })?
        .to_vec();
    for (index, base) in bases.iter_mut().enumerate().filter(|(_, base)| is_ambiguous(**base)) {
        *base = references
            .clone()
            .filter_map(|own| own.get(index).copied())
            .find(|own| !is_ambiguous(*own))
            .unwrap_or(*base);
    }
    Some(String::from_utf8_lossy(&bases).into_owned())
}

/// Returns the number of the genotype that has the reference allele, except on so many chromosomes.
fn reference_call(ploidy: u32, missing: u32, builder: &mut CallsBuilder) -> u32 {
    let alleles = (0..ploidy).map(|index| if index + missing < ploidy { "0" } else { "." });
    builder.dictionary.number(Vec::from_iter(alleles).join("/").as_bytes())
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
    pub(super) fn new(
        cohort: &Cohort,
        mut positions: Option<SiteIntervals>,
        warnings: Warnings,
    ) -> Result<Self> {
        let options = Arc::clone(&cohort.options);
        let (rows, calls) = (
            Rows::new(&options, Arc::clone(&cohort.schema), warnings.clone())?,
            vec![None; options.samples.len()],
        );
        let (ploidies, names_alleles) = (
            (options.is_absent_reference == Some(true)).then(|| Ploidies::new(cohort)),
            rows.names_alleles(),
        );
        positions.take_if(|_| options.has_blocks);
        positions.iter_mut().flat_map(SiteIntervals::values_mut).for_each(|intervals| intervals.reverse());
        let (contig, sources, covers, spans, assumed, unwritten, builder, has_blocks, has_absent) =
            Default::default();
        Ok(Self {
            options,
            warnings,
            contig,
            sources,
            rows,
            covers,
            spans,
            ploidies,
            positions,
            names_alleles,
            assumed,
            unwritten,
            builder,
            calls,
            has_blocks,
            has_absent,
        })
    }

    /// Removes the next position that needs a row, if it is before `end`.
    fn next_position(&mut self, end: i64) -> Option<i64> {
        let intervals = self.positions.as_mut()?.get_mut(&self.contig)?;
        let (first, last) = intervals.pop_if(|(first, _)| *first < end)?;
        intervals.extend((first + 1 < last).then_some((first + 1, last)));
        Some(first)
    }

    /// Adds the rows of the positions before `end` that need one, until the batch is full.
    pub(super) fn add_positions_before(&mut self, end: i64) -> Result<()> {
        while !self.rows.is_full()
            && let Some(position) = self.next_position(end)
        {
            self.add_site((position, position + 1), &Grouping::default(), &Row::default())?;
        }
        Ok(())
    }

    /// Returns a contig that still has positions which need a row.
    pub(super) fn unvisited_contig(&self) -> Option<String> {
        self.positions
            .iter()
            .flatten()
            .filter(|(_, intervals)| !intervals.is_empty())
            .map(|(contig, _)| contig)
            .min()
            .cloned()
    }

    /// Takes all records that start at a position.
    pub(super) fn add_position(&mut self, start: i64, records: &mut Vec<Record>) -> Result<()> {
        self.add_blocks_before(start)?;
        self.covers.resize_with(self.sources.len(), Vec::new);
        self.spans.advance(start, records);
        let has_site = records.iter().any(|record| record.head.is_selected);
        if has_site {
            self.next_position(start + 1);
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
        records.retain(|record| record.head.is_selected);
        self.unwritten = start + i64::from(has_site);
        let grouping = Grouping::new(records);
        if let count @ 1.. = grouping.duplicates() {
            let warning = Warning::new(
                WarningCode::AssumedInput,
                "`cohort` gave a further row to alleles that one file has twice",
            );
            self.warnings.report(
                warning.with_hint(format!("as at {}:{}", self.contig, start + 1)).with_count(count as u64),
            )?;
        }
        for row in grouping.rows() {
            let of_references =
                grouping.records_of(&row).map(|(record, _)| start + record.reference().len() as i64);
            let end = grouping.alleles_of(&row).map(|allele| allele.end).chain(of_references).max();
            self.add_site((start, end.unwrap_or(start)), &grouping, &row)?;
        }
        records.clear();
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

    /// Refuses records that differ in the bases of the reference.
    fn check_references(&self, start: i64, records: &[Record]) -> Result<()> {
        let common = common_reference(records.iter()).unwrap_or_default();
        let unlike = |bases: &str| {
            records.iter().find(|record| !agree(record.reference().as_bytes(), bases.as_bytes()))
        };
        let Some((usual, other)) =
            unlike(&common).and_then(|other| Some((unlike(other.reference())?, other)))
        else {
            return Ok(());
        };
        let [first, second] = [usual, other]
            .map(|record| format!("{} in '{}'", record.reference(), self.name(record.head.source)));
        Err(exec_datafusion_err!(
            "REF at {}:{} is {first}, but {second}; were the files called against different assemblies?",
            self.contig,
            start + 1
        ))
    }

    /// Adds the rows of the intervals before a position that only blocks cover, if such are wanted.
    fn add_blocks_before(&mut self, position: i64) -> Result<()> {
        while self.options.has_blocks && self.unwritten < position {
            let start = self.unwritten;
            let ends = self.covers.iter().filter_map(|covers| covers.iter().rfind(|cover| cover.end > start));
            let Some(end) = ends.map(|cover| cover.end).min() else { break };
            self.unwritten = end.min(position);
            self.add_site((start, self.unwritten), &Grouping::default(), &Row::default())?;
        }
        Ok(())
    }

    pub(super) fn end_contig(&mut self) -> Result<()> {
        self.add_blocks_before(i64::MAX)?;
        self.covers.iter_mut().for_each(Vec::clear);
        self.spans = Spans::default();
        Ok(())
    }

    /// Returns the alleles of a site.
    fn alleles(&self, start: i64, grouping: &Grouping<'_>, row: &Row) -> Alleles {
        let covers = || {
            self.covers
                .iter()
                .filter_map(|covers| covers.iter().rfind(|cover| cover.end > start))
                .map(|cover| &cover.record)
        };
        let records = grouping.records_of(row).map(|(record, _)| record);
        let of_blocks = || {
            Some(common_reference(covers().filter(|record| record.head.start == start))?.get(..1)?.to_owned())
        };
        let reference =
            common_reference(records.clone()).or_else(of_blocks).unwrap_or_else(|| "N".to_owned());
        let mut alternatives: Vec<_> =
            grouping.alleles_of(row).map(|allele| allele.for_reference(&reference)).collect();
        let mut unseen =
            records.chain(covers()).take_while(|_| self.options.has_blocks).flat_map(Record::alternatives);
        let placeholder = unseen.find(|allele| is_placeholder(allele)).map(|allele| {
            alternatives.push(allele.to_owned());
            alternatives.len()
        });
        Alleles { reference, alternatives, placeholder }
    }

    /// Adds the row of some records, or without any, that of the blocks over an interval.
    fn add_site(&mut self, (start, end): (i64, i64), grouping: &Grouping<'_>, row: &Row) -> Result<()> {
        let (alleles, mut is_member) = (self.alleles(start, grouping, row), vec![false; self.sources.len()]);
        let renumbering =
            |record: &Record| alleles.renumbering(row, &vec![None; record.alternatives().len()]);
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
        for (record, indexes) in grouping.records_of(row) {
            let renumbering = alleles.renumbering(row, indexes);
            let renumbering =
                Arc::new(if self.names_alleles { alleles.named(renumbering, record) } else { renumbering });
            call(record.head.source, &numbers(record, &renumbering, &mut self.builder));
            is_member.get_mut(record.head.source).into_iter().for_each(|is_member| *is_member = true);
            members.push(Member { record: record.clone(), renumbering });
        }
        let mut of_covers = HashMap::new();
        for (source, covers) in
            self.covers.iter_mut().enumerate().filter(|(source, _)| is_member.get(*source) == Some(&false))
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
        self.call_absent_samples(start);
        if !row.records.is_empty() || self.positions.is_some() {
            self.call_overlapped_samples(start, &is_member);
        }
        let missing = self.builder.dictionary.number(b"./.");
        self.builder.begin(self.calls.first().copied().flatten().map_or(missing, |(_, number)| number));
        for (sample, call) in self.calls.iter().enumerate() {
            self.has_absent |= call.is_none();
            self.builder.set_number(sample, call.map_or(missing, |(_, number)| number));
        }
        self.rows.push((start, end), alleles, (members, row.records.len()), &mut self.builder);
        Ok(())
    }

    /// Gives the samples without a call the reference allele, if the query says so.
    fn call_absent_samples(&mut self, position: i64) {
        let Some([known, likely]) = self.ploidies.as_ref().map(|own| own.at(&self.contig, position)) else {
            return;
        };
        let called = self.calls.iter().zip(known).find_map(|(call, usual)| {
            let own = Genotype::of(self.builder.dictionary.text((*call)?.1));
            (own.missing < own.ploidy).then_some((own.ploidy, *usual != Some(own.ploidy)))
        });
        let ((of_site, is_unusual), mut last) = (called.unwrap_or((2, false)), (0, 0));
        let are_alike =
            std::cell::LazyCell::new(|| known.iter().chain(likely).flatten().all(|own| *own == of_site));
        for (sample, (call, known)) in
            self.calls.iter_mut().zip(known).enumerate().filter(|(_, (call, _))| call.is_none())
        {
            let ploidy = known.or_else(|| *likely.get(sample)?).unwrap_or(of_site);
            self.assumed += u64::from(is_unusual || known.is_none() && !(of_site == 2 && *are_alike));
            if last.0 != ploidy {
                last = (ploidy, reference_call(ploidy, 0, &mut self.builder));
            }
            *call = Some((u32::MAX, last.1));
        }
    }

    /// Takes the reference allele from the chromosomes on which a sample's own variant alters the position.
    fn call_overlapped_samples(&mut self, position: i64, is_member: &[bool]) {
        for (sample, overlap) in self.spans.at(position, (&self.sources, is_member)) {
            let Some(call) = self.calls.get_mut(sample) else { continue };
            let is_replaced = match call {
                Some((_, number)) => {
                    overlap.altered > 0 && Genotype::of(self.builder.dictionary.text(*number)).missing == 0
                }
                // A score must not depend on whether another sample has a record here.
                None => overlap.is_complete && self.positions.is_some(),
            };
            if is_replaced {
                *call = Some((u32::MAX, reference_call(overlap.ploidy, overlap.altered, &mut self.builder)));
            }
        }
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
        let warning =
            Warning::new(WarningCode::AssumedInput, "`cohort` had to guess the ploidy of absent calls");
        let hint = "a sample has the ploidy of its first call on autosomes, X, Y or MT; karyotype => names such contigs";
        self.warnings.report(warning.with_hint(hint).with_count(std::mem::take(&mut self.assumed)))?;
        self.rows.take(&self.contig, &self.sources)
    }

    /// Warns if absent samples of plain VCFs were taken for no-calls, and the query has not specified that.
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
