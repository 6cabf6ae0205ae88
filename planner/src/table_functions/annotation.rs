//! The rows of an annotation as kernels read them, and `transcripts`.

use std::{fmt::Write as _, sync::Arc};

use arrow::{
    array::{AsArray as _, StringArray},
    datatypes::{DataType, Field, Int64Type},
};
use datafusion::{
    common::{Column, Result, exec_err},
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, LogicalPlanBuilder, cast, lit, when},
};
use genomdb_genome::schema::alignment::dictionary;

use super::{
    Arguments, TableFunctionDef,
    coordinates::{column, interval, optional, strand, with_coordinates_at},
    list::{BY, DETAILS, REFERENCE, table},
    reads::{are_alignments, assume, by_key},
    variants::named,
};
use crate::{
    alleles::normalize::Sequence,
    functions::{
        FEATURE_CIGAR,
        attribute_access::is_string_map,
        call, contig_rank,
        internal::{Internal, value},
        list::list_of,
        references::WITH_REFERENCE,
        reverse_complement,
    },
    interval_node::{
        computation::Computation,
        intervals::COORDINATE_COLUMNS,
        operator_spec::{Division, OperatorSpec},
    },
};

/// The number of columns after the coordinates: strand, type, phase, `gene`, `gene_name`, `chrom`, `name`, the blocks
/// of a BED12 or the `exons` as a CIGAR, and the attributes.
pub(super) const FEATURE_COLUMNS: usize = 9;

/// The columns of `transcripts` that `details` adds.
const DETAILED_COLUMNS: [&str; 3] = ["utr5", "utr3", "coding_length"];

/// Returns the features of a table, followed by a key.
pub(super) fn rows(table: LogicalPlan, interval: [Expr; 3], key: Option<Expr>) -> Result<LogicalPlan> {
    let is_map = |own: &Expr| own.get_type(table.schema()).is_ok_and(|known| is_string_map(&known));
    let (attributes, text) =
        (column(&table, "attributes").filter(is_map), |name| optional(&table, name, DataType::Utf8));
    let blocks = attributes.clone().map(|attributes| {
        let [_, start, end] = interval.clone();
        when(text("type").is_null(), call(FEATURE_CIGAR, vec![start, end, attributes])?).end()
    });
    let has_intervals =
        |own: &Expr| own.get_type(table.schema()).is_ok_and(|known| known.equals_datatype(&intervals()));
    let of_exons = |exons| Ok(exon_cigar().call([cast(interval[1].clone(), DataType::Int64), exons]));
    let blocks = column(&table, "exons").filter(has_intervals).map(of_exons).or(blocks);
    let columns: [_; FEATURE_COLUMNS] = [
        ("strand", strand(&table, "").unwrap_or_else(|_| text("strand"))),
        ("type", text("type")),
        ("phase", optional(&table, "phase", DataType::Int64)),
        ("gene", text("gene")),
        ("gene_name", text("gene_name")),
        ("contig", text("chrom")),
        ("name", text("name")),
        ("blocks", blocks.transpose()?.unwrap_or_else(|| cast(Expr::default(), DataType::Utf8))),
        ("attributes", attributes.unwrap_or_else(|| lit(false))),
    ];
    with_coordinates_at(
        table,
        interval,
        columns.into_iter().chain(key.map(|key| ("key", key))).collect(),
        false,
    )
}

fn intervals() -> DataType {
    list_of(["start", "end"].map(|name| Field::new(name, DataType::Int64, false)))
}

/// Returns the function that writes the exons of a transcript as a CIGAR from its start.
fn exon_cigar() -> Internal {
    Internal::new("exon_cigar", |batch| {
        let (starts, lists) = (batch.integers(0)?, batch.column(1)?.as_list::<i32>());
        let cigars = starts.iter().zip(lists.iter()).map(|(start, exons)| {
            let (mut before, exons, mut cigar) = (start?, exons?, String::new());
            let [starts, ends] =
                [0, 1].map(|field| exons.as_struct().column(field).as_primitive::<Int64Type>());
            for (start, end) in starts.values().iter().zip(ends.values()) {
                write!(cigar, "{}N{}M", start - before, end - start).ok()?;
                before = *end;
            }
            Some(cigar)
        });
        Ok(Arc::new(cigars.collect::<StringArray>()))
    })
    .returning(DataType::Utf8)
}

pub(super) const TRANSCRIPTS: TableFunctionDef = TableFunctionDef {
    name: "transcripts",
    parameters: &[table("table"), REFERENCE, BY, DETAILS],
    purpose: "Assembles the transcripts of a GTF, GFF3 or BED12, as gffread does; a `reference` adds their sequences.",
    columns: "chrom, start, end, strand, transcript, gene, gene_name, tss, length, exons, introns, coding, phase; with \
              `details` also utr5, utr3, coding_length; with \
              `reference` also cdna, cds, protein",
    example: "transcripts(peaks)",
    reads_genotypes: false,
    plan: transcripts,
};

fn transcripts(arguments: &mut Arguments) -> Result<LogicalPlan> {
    use DataType::{Int64, Utf8};
    let table = arguments.table("table")?;
    let own = interval(&table, arguments.function())?;
    if are_alignments(arguments, &table) || column(&table, "ref").and(column(&table, "alt")).is_some() {
        let message = "`transcripts` gets no annotation, so it takes each row for a transcript of one exon";
        assume(arguments, message.to_owned(), "give it the features of a GTF, GFF3 or BED12".to_owned())?;
    }
    let columns = [("chrom", dictionary()), ("start", Int64), ("end", Int64)].into_iter();
    let columns = columns
        .chain(["strand", "transcript", "gene", "gene_name"].map(|name| (name, Utf8)))
        .chain([("tss", Int64), ("length", Int64)])
        .chain(["exons", "introns", "coding"].map(|name| (name, intervals())))
        .chain([("phase", Int64)])
        .chain(DETAILED_COLUMNS.into_iter().zip([intervals(), intervals(), Int64]));
    let spec = OperatorSpec::new(
        "Transcripts",
        Computation::Transcripts,
        COORDINATE_COLUMNS.len() + FEATURE_COLUMNS,
        columns,
    );
    let spec = OperatorSpec { division: Division::ByContig, ..spec };
    let found = by_key(arguments, spec, vec![rows(table, own, arguments.key())?])?;
    let key =
        found.schema().columns().into_iter().take(usize::from(arguments.key().is_some())).map(Expr::Column);
    let order = key
        .chain([contig_rank(named("chrom"))])
        .chain(["chrom", "start", "end", "transcript", "strand"].map(named));
    let is_shown = |own: &Column| arguments.is("details") || !DETAILED_COLUMNS.contains(&own.name.as_str());
    let shown = found.schema().columns().into_iter().filter(is_shown).map(Expr::Column);
    let found = LogicalPlanBuilder::from(found)
        .project(shown)?
        .sort(order.map(|own| own.sort(true, false)))?
        .build()?;
    let Some(spliced) = spliced(arguments) else { return Ok(found) };
    let sequence = |parts, skipped| spliced().call([named("chrom"), named("strand"), named(parts), skipped]);
    let own = Vec::from_iter(found.schema().columns().into_iter().map(Expr::Column));
    let bases = [sequence("exons", lit(0)).alias("cdna"), sequence("coding", named("phase")).alias("cds")];
    let without_stop = Internal::new("without_stop", |batch| {
        let proteins = batch.strings(0)?;
        let proteins = proteins.iter().map(|protein| protein.map(|own| own.strip_suffix('*').unwrap_or(own)));
        Ok(Arc::new(proteins.collect::<StringArray>()))
    });
    let protein = without_stop.call([call("translate_dna", vec![named("cds")])?]).alias("protein");
    let rows = LogicalPlanBuilder::from(found).project(own.iter().cloned().chain(bases))?;
    rows.project(own.into_iter().chain([named("cdna"), named("cds"), protein]))?.build()
}

/// Returns the function that joins the bases of some intervals on a strand, and leaves out the first few.
fn spliced(arguments: &Arguments) -> Option<impl Fn() -> Internal + use<>> {
    let reference = arguments.reference()?;
    Some(move || {
        let (references, name) = reference.clone();
        let function = Internal::new(WITH_REFERENCE, move |batch| {
            let (contigs, strands, skipped) = (batch.strings(0)?, batch.strings(1)?, batch.integers(3)?);
            let rows = contigs.iter().zip(batch.column(2)?.as_list::<i32>().iter()).enumerate();
            let sequences = rows.map(|(row, (contig, parts))| {
                let Some((contig, parts)) = contig.zip(parts.filter(|parts| !parts.is_empty())) else {
                    return Ok(None);
                };
                let [starts, ends] =
                    [0, 1].map(|field| parts.as_struct().column(field).as_primitive::<Int64Type>());
                let (sequence, mut bases) =
                    (Sequence { references: &*references, name: &name, contig }, String::new());
                for (start, end) in starts.values().iter().zip(ends.values()) {
                    let part = sequence.bases(*start, *end)?;
                    if part.len() as i64 != end - start {
                        return exec_err!(
                            "an exon ends at {contig}:{end}, behind the end of that sequence of `{name}`"
                        );
                    }
                    bases.push_str(&part);
                }
                let bases =
                    if value(&strands, row) == Some("-") { reverse_complement(&bases)? } else { bases };
                Ok(bases.get(value(&skipped, row).unwrap_or(0) as usize..).map(str::to_owned))
            });
            Ok(Arc::new(sequences.collect::<Result<StringArray>>()?))
        });
        function.returning(DataType::Utf8)
    })
}
