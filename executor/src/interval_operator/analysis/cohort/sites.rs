//! The sites at one position: their alleles, and the call of each sample.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use arrow::array::RecordBatch;
use datafusion::common::{DataFusionError, Result, exec_datafusion_err};
use genomdb_genome::{
    bases::{agree, is_ambiguous},
    variant::{CallsBuilder, Genotype, Renumbering, is_placeholder},
};
use genomdb_planner::{Warning, WarningCode, Warnings, table_functions::CohortOptions};

use super::{
    grouping::{Grouping, Row},
    open_records::{Cover, OpenRecords},
    parts::{Record, Source},
    ploidy::KnownPloidies,
    rows::{Alleles, Member, Rows},
    walk::{Event, Job},
};
use crate::interval_operator::analysis::renumbered;

/// The state that all jobs of a cohort share.
pub(super) struct Shared {
    pub(super) options: Arc<CohortOptions>,
    pub(super) is_multiallelic: bool,
    pub(super) warnings: Warnings,
    /// Has no sites.
    pub(super) rows: Rows,
    /// Whether some positions get a row in any case.
    pub(super) has_positions: bool,
    /// Whether any sample has had no call at a site.
    pub(super) has_absent: AtomicBool,
    /// Whether any record was a reference block. It is known at the end.
    pub(super) has_blocks: AtomicBool,
}

/// The state of one job.
pub(super) struct Sites {
    shared: Arc<Shared>,
    contig: String,
    sources: Arc<Vec<Source>>,
    rows: Rows,
    open: OpenRecords,
    /// The ploidies, if absent samples have the reference allele.
    ploidies: Option<KnownPloidies>,
    names_alleles: bool,
    /// The number of absent calls whose ploidy is in doubt.
    assumed: u64,
    /// The rows in which absent samples have got a provisional REF.
    provisional: u64,
    builder: CallsBuilder,
    /// For each sample at the current site, the source that calls it and the number of its genotype.
    calls: Vec<Option<(u32, u32)>>,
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

impl Sites {
    /// Returns the rows of a job.
    pub(super) fn of_job(
        Job { contig, open, events, ambiguous, .. }: Job,
        (sources, ploidies): (Arc<Vec<Source>>, Option<KnownPloidies>),
        shared: Arc<Shared>,
    ) -> Result<Vec<RecordBatch>> {
        ambiguous.report(&shared.warnings)?;
        let (rows, calls) = (shared.rows.clone(), vec![None; shared.options.samples.len()]);
        let (names_alleles, builder) = (rows.names_alleles(), CallsBuilder::default());
        let mut own = Self {
            shared,
            contig,
            sources,
            rows,
            open,
            ploidies,
            names_alleles,
            assumed: 0,
            provisional: 0,
            builder,
            calls,
        };
        let mut batches = Vec::new();
        for event in events {
            match event {
                Event::Records(start, records) => own.add_position(start, records)?,
                Event::Position(start) => {
                    own.add_site((start, start + 1), &Grouping::default(), &Row::default())?
                }
                Event::EndOfContig => own.add_blocks_before(i64::MAX)?,
            }
            if own.rows.is_full() {
                batches.extend(own.take()?);
            }
        }
        batches.extend(own.take()?);
        Ok(batches)
    }

    /// Takes all records that start at a position.
    fn add_position(&mut self, start: i64, mut records: Vec<Record>) -> Result<()> {
        self.add_blocks_before(start)?;
        self.open.advance(start, &records);
        if !records.iter().any(|record| record.head.is_selected) {
            return Ok(());
        }
        self.sort(&mut records);
        self.check_references(start, &records)?;
        records.retain(|record| record.head.is_selected);
        let grouping = Grouping::new(&records);
        if let count @ 1.. = grouping.duplicates() {
            let warning = Warning::new(
                WarningCode::AssumedInput,
                "`cohort` gave a further row to alleles that one file has twice",
            );
            self.shared.warnings.report(
                warning.with_hint(format!("as at {}:{}", self.contig, start + 1)).with_count(count as u64),
            )?;
        }
        for row in grouping.rows(self.shared.is_multiallelic) {
            let of_references =
                grouping.records_of(&row).map(|(record, _)| start + record.reference().len() as i64);
            let end = grouping.alleles_of(&row).map(|allele| allele.end).chain(of_references).max();
            self.add_site((start, end.unwrap_or(start)), &grouping, &row)?;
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
        let cause = match usual.head.is_provisional || other.head.is_provisional {
            true => {
                "is one of the files of the opposite strand? If the site has three alleles, normalize the files first"
            }
            false => "were the files called against different assemblies?",
        };
        Err(exec_datafusion_err!("REF at {}:{} is {first}, but {second}; {cause}", self.contig, start + 1))
    }

    /// Adds the rows of the intervals before a position that only blocks cover, if such are wanted.
    fn add_blocks_before(&mut self, position: i64) -> Result<()> {
        while self.shared.options.has_blocks && self.open.unwritten < position {
            let start = self.open.unwritten;
            let Some(end) = self.open.covers_at(start).map(|cover| cover.end).min() else { break };
            self.open.unwritten = end.min(position);
            self.add_site((start, self.open.unwritten), &Grouping::default(), &Row::default())?;
        }
        Ok(())
    }

    /// Returns the alleles of a site.
    fn alleles(&self, start: i64, grouping: &Grouping<'_>, row: &Row) -> Alleles {
        let covers = || self.open.covers_at(start).map(|cover| &cover.record);
        let records = grouping.records_of(row).map(|(record, _)| record);
        let of_blocks = || {
            Some(common_reference(covers().filter(|record| record.head.start == start))?.get(..1)?.to_owned())
        };
        let reference =
            common_reference(records.clone()).or_else(of_blocks).unwrap_or_else(|| "N".to_owned());
        let mut alternatives: Vec<_> =
            grouping.alleles_of(row).map(|allele| allele.for_reference(&reference)).collect();
        let mut unseen = records
            .chain(covers())
            .take_while(|_| self.shared.options.has_blocks)
            .flat_map(Record::alternatives);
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
            |record: &Record| alleles.renumbering(row, (record, &vec![None; record.alternatives().len()]));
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
            let renumbering = alleles.renumbering(row, (record, indexes));
            let renumbering =
                Arc::new(if self.names_alleles { alleles.named(renumbering, record) } else { renumbering });
            call(record.head.source, &renumbered(record.calls(), &renumbering, &mut self.builder));
            is_member.get_mut(record.head.source).into_iter().for_each(|is_member| *is_member = true);
            members.push(Member { record: record.clone(), renumbering, only: None });
        }
        let (mut of_covers, needs_blocks) = (HashMap::new(), self.rows.needs_blocks(members.len()));
        for (source, covers) in self
            .open
            .covers
            .iter_mut()
            .enumerate()
            .filter(|(source, _)| is_member.get(*source) == Some(&false))
        {
            while covers.pop_if(|cover| cover.end <= start).is_some() {}
            let Some(Cover { record, numbers: known, .. }) = covers.last_mut() else { continue };
            // Only the number of a placeholder differs between sites.
            if known.is_empty() || self.shared.options.has_blocks {
                *known = renumbered(record.calls(), &renumbering(record), &mut self.builder);
            }
            call(source, known);
            if needs_blocks {
                let shared = of_covers
                    .entry(record.alternatives().len())
                    .or_insert_with(|| Arc::new(renumbering(record)));
                members.push(Member { record: record.clone(), renumbering: Arc::clone(shared), only: None });
            }
        }
        if let Some((sample, sources)) = twice {
            return Err(self.called_twice(sample, sources, start));
        }
        members.extend(self.call_own_blocks(start, &renumbering)?.into_iter().filter(|_| needs_blocks));
        let is_provisional =
            !row.records.is_empty() && grouping.records_of(row).all(|(own, _)| own.head.is_provisional);
        self.provisional +=
            u64::from(is_provisional && self.ploidies.is_some() && self.calls.contains(&None));
        self.call_absent_samples(start);
        if !row.records.is_empty() || self.shared.has_positions {
            self.call_overlapped_samples(start, &is_member);
        }
        self.pack_calls();
        self.rows.push((start, end), alleles, (members, row.records.len()), &mut self.builder);
        Ok(())
    }

    /// Sets the calls of all samples in the builder.
    fn pack_calls(&mut self) {
        let missing = self.builder.dictionary.number(b"./.");
        self.builder.begin(self.calls.first().copied().flatten().map_or(missing, |(_, number)| number));
        let mut has_absent = false;
        for (sample, call) in self.calls.iter().enumerate() {
            has_absent |= call.is_none();
            self.builder.set_number(sample, call.map_or(missing, |(_, number)| number));
        }
        if has_absent {
            self.shared.has_absent.store(true, Ordering::Relaxed);
        }
    }

    /// Gives a sample that has no genotype at a position that of its own block. Returns these blocks.
    fn call_own_blocks(
        &mut self,
        position: i64,
        renumbering: &dyn Fn(&Record) -> Renumbering,
    ) -> Result<Vec<Member>> {
        self.open.of_samples.retain(|_, cover| cover.end > position);
        let (mut members, mut text) = (Vec::new(), Vec::new());
        for (source, Source { samples, .. }) in
            self.sources.iter().enumerate().take_while(|_| !self.open.of_samples.is_empty())
        {
            let samples =
                samples.iter().enumerate().filter_map(|(column, sample)| Some((column, (*sample)? as usize)));
            for (index, (column, sample)) in samples.enumerate() {
                let Some((Cover { record, .. }, call)) =
                    self.open.of_samples.get(&(source, index)).zip(self.calls.get_mut(sample))
                else {
                    continue;
                };
                match call.map(|(other, number)| {
                    (other as usize, Genotype::of(self.builder.dictionary.text(number)))
                }) {
                    Some((other, _)) if other != source => {
                        return Err(self.called_twice(sample, [other, source], position));
                    }
                    Some((_, own)) if own.missing < own.ploidy => continue,
                    _ => {}
                }
                let (calls, renumbering) = (record.calls(), Arc::new(renumbering(record)));
                text.clear();
                renumbering.put_genotype(
                    calls.genotypes().nth(calls.code(column)).map_or(b"", |(own, _)| own),
                    &mut text,
                );
                *call = Some((source as u32, self.builder.dictionary.number(&text)));
                members.push(Member { record: record.clone(), renumbering, only: Some(index) });
            }
        }
        Ok(members)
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
        for (sample, overlap) in self.open.spans.at(position, (&self.sources, is_member)) {
            let Some(call) = self.calls.get_mut(sample) else { continue };
            let is_replaced = match call {
                Some((_, number)) => {
                    overlap.altered > 0 && Genotype::of(self.builder.dictionary.text(*number)).missing == 0
                }
                // A score must not depend on whether another sample has a record here.
                None => overlap.is_complete && self.shared.has_positions,
            };
            if is_replaced {
                *call = Some((u32::MAX, reference_call(overlap.ploidy, overlap.altered, &mut self.builder)));
            }
        }
    }

    fn called_twice(&self, sample: usize, sources: [usize; 2], start: i64) -> DataFusionError {
        let (sample, [first, second]) = (
            self.shared.options.samples.get(sample).map_or("", String::as_str),
            sources.map(|source| self.name(source)),
        );
        exec_datafusion_err!(
            "sample `{sample}` is called at {}:{} in both '{first}' and '{second}'; drop one of the files, or load it with another sample name",
            self.contig,
            start + 1
        )
    }

    /// Returns the rows so far.
    fn take(&mut self) -> Result<Option<RecordBatch>> {
        let warning =
            Warning::new(WarningCode::AssumedInput, "`cohort` had to guess the ploidy of absent calls");
        let hint = "a sample has the ploidy of its first call on autosomes, X, Y or MT; karyotype => names such contigs";
        self.shared.warnings.report(warning.with_hint(hint).with_count(std::mem::take(&mut self.assumed)))?;
        let warning = Warning::new(
            WarningCode::AssumedInput,
            "`cohort` gave absent samples a provisional REF, which may be an ALT",
        );
        let hint = "correct REF first, as in cohort(normalize(t, reference => …), …)";
        self.shared
            .warnings
            .report(warning.with_hint(hint).with_count(std::mem::take(&mut self.provisional)))?;
        self.rows.take(&self.contig, &self.sources)
    }
}

impl Shared {
    /// Warns if absent samples of plain VCFs were taken for no-calls, and the query has not specified that.
    pub(super) fn warn_of_absent_calls(&self) -> Result<()> {
        let [has_blocks, has_absent] =
            [&self.has_blocks, &self.has_absent].map(|own| own.load(Ordering::Relaxed));
        if has_blocks || !has_absent || self.options.is_absent_reference.is_some() {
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
