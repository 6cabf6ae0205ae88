//! Modified bases of a read, from its tags `MM`, `ML` and `MN` (SAMtags § 1.7).

mod calls;

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array, ArrayBuilder, ArrayRef, AsArray, Float64Array, Int64Array, StringBuilder, StructArray},
    datatypes::{DataType, Field, Int64Type},
};
use datafusion::common::Result;

use self::calls::{Call, CallFilter, Modifications, calls};
use super::{
    Arguments, Function, Parameter,
    cigar::steps,
    list::{Lists, list_of},
    tags,
};

/// Lists of calls.
static CALLS: LazyLock<DataType> = LazyLock::new(|| {
    list_of([
        Field::new("start", DataType::Int64, true),
        Field::new("strand", DataType::Utf8, false),
        Field::new("modification", DataType::Utf8, false),
        Field::new("probability", DataType::Float64, true),
    ])
});

const TAGS: Parameter = Parameter::Tags(&["ML", "MM", "MN", "Ml", "Mm"]);

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    use Parameter::{Cigar, Flag, Modification, Probability, Read, Seq, Start};
    vec![Function {
        name: "base_mods",
        aliases: &[],
        forms: &[
            &[Read],
            &[Read, Modification],
            &[Read, Modification, Probability],
            &[Flag, Start, Cigar, Seq, TAGS],
            &[Flag, Start, Cigar, Seq, TAGS, Modification],
            &[Flag, Start, Cigar, Seq, TAGS, Modification, Probability],
        ],
        variadic: false,
        returns: CALLS.clone(),
        purpose: "Lists base modification calls (MM and ML): 0-based reference position, strand, \
                  modification and probability. A modification is a one-letter code, such as `m` for 5mC, \
                  or a ChEBI number; a minimum probability may follow. Bases that the caller skipped as \
                  unmodified have probability 0; inserted and clipped bases have no `start`. NULL if MM is \
                  missing or does not match the sequence.",
        example: (
            "base_mods(0, 100, '4M', 'ACGC', {MM: 'C+m?,1;', ML: [229]}, 'm', 0.8)",
            "[{start: 103, strand: +, modification: m, probability: 0.896484375}]",
        ),
        evaluate: base_mods,
    }]
});

/// The tags of some rows, as far as the table has them.
struct Tags {
    /// MM and ML, also by the names of their draft, which some older files have.
    calls: Vec<(ArrayRef, Option<ArrayRef>)>,
    lengths: Option<ArrayRef>,
}

impl Tags {
    fn new(tags: &StructArray) -> Result<Self> {
        let mut calls = Vec::new();
        for (modifications, probabilities) in [("MM", "ML"), ("Mm", "Ml")] {
            if let Some(modifications) = tags::strings(tags, modifications)? {
                calls.push((modifications, tags::arrays(tags, probabilities)?));
            }
        }
        Ok(Self { calls, lengths: tags::integers(tags, "MN")? })
    }

    /// The tags of a row; `None` without MM, and where MM was written for other bases than these.
    fn row(&self, row: usize, seq: &str, cigar: Option<&str>) -> Option<Modifications<'_>> {
        let is_given = |values: &&ArrayRef| values.is_valid(row);
        let (texts, probabilities) = self.calls.iter().find(|(texts, _)| texts.is_valid(row))?;
        match self.lengths.as_ref().filter(is_given) {
            Some(lengths) if lengths.as_primitive::<Int64Type>().value(row) == seq.len() as i64 => {}
            Some(_) => return None,
            // Aligners cut the bases of supplementary alignments, but few of them cut MM as well.
            None if cigar.is_some_and(|cigar| cigar.contains('H')) => return None,
            None => {}
        }
        let probabilities = probabilities.as_ref().filter(is_given).and_then(|lists| {
            let lists = lists.as_list::<i32>();
            let bounds = lists.value_offsets().get(row..row + 2)?;
            let values = lists.values().as_primitive::<Int64Type>().values();
            values.get(*bounds.first()? as usize..*bounds.last()? as usize)
        });
        Some(Modifications { text: texts.as_string::<i32>().value(row), probabilities })
    }
}

fn base_mods(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let (flags, starts) = (arguments.integers(0)?, arguments.integers(1)?);
    let (cigars, seqs, tags) = (arguments.text(2)?, arguments.text(3)?, arguments.array(4)?);
    let tags = Tags::new(tags.as_struct())?;
    let codes = if arguments.count() > 5 { Some(arguments.text(5)?) } else { None };
    let least = if arguments.count() > 6 { Some(arguments.floats(6)?) } else { None };
    let (mut places, mut probabilities) = (Int64Array::builder(0), Float64Array::builder(0));
    let (mut strands, mut modifications) = (StringBuilder::new(), StringBuilder::new());
    let mut lists = Lists::new(arguments.rows);
    let mut found: Vec<Call<'_>> = Vec::new();
    for row in 0..arguments.rows {
        let given = |array: &dyn Array| array.is_valid(row);
        let wanted = CallFilter {
            code: codes.as_ref().map(|codes| codes.value(row)),
            least: least.as_ref().map(|least| least.value(row)),
        };
        let is_requested = codes.as_ref().is_none_or(|codes| given(codes))
            && least.as_ref().is_none_or(|least| given(least));
        let is_reverse = given(&flags) && flags.value(row) & 0x10 != 0;
        let cigar = given(&cigars).then(|| cigars.value(row));
        found.clear();
        let is_known = is_requested && given(&seqs) && {
            let seq = seqs.value(row);
            let read = tags.row(row, seq, cigar);
            read.is_some_and(|read| calls(&read, (seq.as_bytes(), is_reverse), &wanted, &mut found).is_some())
        };
        if is_known {
            let start = given(&starts).then(|| starts.value(row));
            reference_positions(&found, start.zip(cigar), |place| places.append_option(place))?;
            for call in &found {
                strands.append_value(if call.is_reverse { "-" } else { "+" });
                modifications.append_value(call.modification);
                probabilities.append_option(call.probability);
            }
        }
        lists.end(probabilities.len(), is_known)?;
    }
    let columns: [ArrayRef; 4] = [
        Arc::new(places.finish()),
        Arc::new(strands.finish()),
        Arc::new(modifications.finish()),
        Arc::new(probabilities.finish()),
    ];
    lists.finish(&CALLS, columns.into())
}

/// Finds the position on the contig of each call, which are sorted by their position in SEQ.
fn reference_positions(
    calls: &[Call<'_>],
    alignment: Option<(i64, &str)>,
    mut take: impl FnMut(Option<i64>),
) -> Result<()> {
    let mut calls = calls.iter().peekable();
    if let Some((start, cigar)) = alignment {
        for step in steps(cigar, start) {
            let step = step?;
            while let Some(call) = calls.next_if(|call| call.offset < step.offset + step.taken) {
                let inside = (call.offset - step.offset) as i64;
                take(step.is_aligned().then(|| step.start + inside));
            }
        }
    }
    calls.for_each(|_| take(None));
    Ok(())
}
