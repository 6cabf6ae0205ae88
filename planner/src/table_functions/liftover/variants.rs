//! `liftover` of variants: their alleles on the strand of the new assembly, with its base as REF.

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    functions::core::expr_fn::{coalesce, get_field},
    logical_expr::{Expr, LogicalPlan},
    prelude::{array_element, lit},
};
use genomdb_genome::{
    bases::{agree, are_equal},
    variant::{AlleleKind, Change},
};

use super::{Arguments, Chains, Mapped, column, field, fields, lifted, typed};
use crate::{
    References,
    alleles::{
        follow,
        normalize::Sequence,
        records::{NewRecord, OldRecord, OldRecords, record_type},
    },
    bind::field_rules::rules_of,
    functions::{
        internal::{Internal, value},
        references::WITH_REFERENCE,
        reverse_complement,
    },
};

/// The most bases on each side of an indel in which the end of its repeat is looked for.
const REPEAT_MAX: i64 = 1000;

/// Returns the call that lifts the variants of a table, and adds the `new` values of its other columns.
pub(super) fn plan<'t>(
    arguments: &Arguments,
    table: &'t LogicalPlan,
    (chains, coordinates): (Chains, Vec<Expr>),
    new: &mut Vec<(&'t str, Expr)>,
) -> Result<Expr> {
    let Some((references, name)) = arguments.reference() else {
        return plan_err!(
            "`liftover` of variants compares their alleles with the new assembly: give it reference => 'name', or the path of a FASTA"
        );
    };
    let ([reference, alt], of_record) =
        (["ref", "alt"].map(|name| column(table, name).unwrap_or_default()), |name| {
            get_field(field("values"), name)
        });
    let new_alt = if typed(table, "alt", DataType::is_list).is_some() {
        of_record("alt")
    } else {
        array_element(of_record("alt"), lit(1))
    };
    new.extend([
        ("pos", of_record("pos")),
        ("ref", coalesce(vec![of_record("ref"), reference.clone()])),
        ("alt", coalesce(vec![new_alt, alt.clone()])),
    ]);
    for (qualifier, own) in table.schema().iter() {
        let values = Expr::from((qualifier, own));
        if let Some(rules) = rules_of(
            (own.name(), own.data_type()),
            arguments.metadata(&values, table).as_ref(),
            arguments.binder()?,
        )? {
            let source = column(table, "source").filter(|_| rules.declared.depend_on_source());
            new.push((
                own.name(),
                follow::function(rules).call([values, field("values")].into_iter().chain(source)),
            ));
        }
    }
    let function = Internal::new(WITH_REFERENCE, move |batch| {
        let (contigs, old, mut rows, mut records) =
            (batch.strings(0)?, OldRecords::from_batch(batch, 1)?, Vec::new(), Vec::new());
        for row in 0..batch.rows {
            let lift = |contig| {
                Lift { chains: &chains, contig, references: (&*references, &name) }.record(&old.get(row))
            };
            let new =
                value(&contigs, row).filter(|_| old.has_position(row)).map_or(Ok(Err("unplaced")), lift)?;
            rows.push(
                new.as_ref()
                    .map(|(mapped, own)| Mapped { start: own.start, end: own.end, ..*mapped })
                    .map_err(|reason| *reason),
            );
            records.push(new.ok().map(|(_, record)| record));
        }
        lifted(&chains, &rows, NewRecord::column(&records)?)
    });
    Ok(function
        .returning(DataType::Struct(fields(record_type())))
        .call(coordinates.into_iter().chain([reference, alt])))
}

/// Returns the condition that the old REF of a lifted variant is an ALT.
pub(super) fn is_swapped() -> Expr {
    array_element(get_field(field("values"), "numbers"), lit(1)).not_eq(lit(0_i64))
}

/// The way from one contig of the old assembly.
struct Lift<'a> {
    chains: &'a Chains,
    contig: &'a str,
    /// With the name of the new assembly.
    references: (&'a dyn References, &'a str),
}

impl Lift<'_> {
    /// Returns the new record, or the reason why there is none.
    fn record(&self, old: &OldRecord<'_>) -> Result<Result<(Mapped, NewRecord), &'static str>> {
        let (start, end) = (old.site.start, old.site.start.saturating_add(old.site.reference.len() as i64));
        if old.alleles.iter().any(|own| matches!(own.kind, AlleleKind::Symbolic | AlleleKind::Breakend)) {
            return Ok(Err("symbolic allele"));
        } else if old.site.end > end {
            return Ok(Err("reference block"));
        }
        let anchor = match self.chains.lift(self.contig, (start, start.saturating_add(1)), 1.0) {
            Ok(anchor) => anchor,
            Err(reason) => return Ok(Err(reason)),
        };
        let (is_reversed, (references, name)) = (self.chains.is_reversed(anchor.chain), self.references);
        let sequence = Sequence { references, name, contig: self.chains.contig(anchor.chain) };
        let on_strand = |allele: String| match allele.starts_with(['<', '*', '.']) {
            true => Some(allele),
            false => reverse_complement(&allele)
                .ok()
                .filter(|_| allele != "-")
                .map(|other| if is_reversed { other } else { allele }),
        };
        let Some(mut alleles) = old.allele_strings().into_iter().map(on_strand).collect::<Option<Vec<_>>>()
        else {
            return Ok(Err("unknown bases"));
        };
        // The base after an indel shows whether the new assembly has the longer or the shorter allele.
        let is_indel =
            old.alleles.iter().any(|own| own.kind.has_bases() && own.text.len() != old.site.reference.len());
        let (flank, last) = (i64::from(is_indel), end - i64::from(!is_indel));
        let Some(last) = self.chains.by(anchor.chain, self.contig, (last, last.saturating_add(1))) else {
            return Ok(Err("partially deleted"));
        };
        let mut new =
            if is_reversed { (last.start + flank, anchor.end) } else { (anchor.start, last.end - flank) };
        if !alleles.iter().any(|allele| allele.len() as i64 == new.1 - new.0) {
            return Ok(Err("indel between the assemblies"));
        }
        let bases = sequence.bases(new.0, new.1)?;
        let find = |is_like: fn(&[u8], &[u8]) -> bool| {
            alleles
                .iter()
                .position(|own| own.len() == bases.len() && is_like(own.as_bytes(), bases.as_bytes()))
        };
        let Some(swapped) = find(are_equal).or_else(|| find(agree).filter(|_| !bases.contains('N'))) else {
            return Ok(Err("no allele is the new reference"));
        };
        alleles.swap(0, swapped);
        if is_indel {
            let mut reach = repeat_around(new, &alleles, &sequence)?;
            reach.rotate_left(usize::from(is_reversed));
            let is_whole = |(from, to): (i64, i64)| {
                self.chains
                    .by(anchor.chain, self.contig, (from, to))
                    .is_some_and(|own| [own.bases, own.end - own.start] == [to - from; 2])
            };
            if !(is_whole((start - reach[0], start + 1)) && is_whole((end, end + reach[1].max(1)))) {
                return Ok(Err("indel between the assemblies"));
            }
            new = sequence.left_align(new.0, &mut alleles)?;
        }
        let mut numbers: Vec<_> = (0..alleles.len()).map(Some).collect();
        numbers.swap(0, swapped);
        Ok(Ok((anchor, old.rewritten(new, alleles, numbers))))
    }
}

/// Returns how many bases before and after a record a gap of the chain may be, and still be one of its indels.
fn repeat_around((start, end): (i64, i64), alleles: &[String], sequence: &Sequence<'_>) -> Result<[i64; 2]> {
    let (before, after) =
        (sequence.bases((start - REPEAT_MAX).max(0), start)?, sequence.bases(end, end + REPEAT_MAX)?);
    let haplotypes = alleles.iter().filter(|own| own.starts_with(char::is_alphabetic));
    let mut haplotypes =
        haplotypes.map(|allele| format!("{before}{}{after}", allele.to_ascii_uppercase()).into_bytes());
    let reference = haplotypes.next().unwrap_or_default();
    let reach = haplotypes.fold([0, 0], |[left, right], own| {
        let first = Change::of(start - before.len() as i64, &reference, &own);
        let shared = reference.iter().zip(&own).take_while(|(a, b)| a == b).count() + first.deleted.len();
        [left.max(start - first.start + 1), right.max(start - before.len() as i64 + shared as i64 + 1 - end)]
    });
    Ok(reach)
}
