//! The ends of a read that are not aligned.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Int64Array, StringBuilder},
    datatypes::{DataType, Field},
};

use super::{
    Function, Parameter,
    cigar::steps,
    list::{Lists, list_of},
};

/// Lists of clips.
static CLIPS: LazyLock<DataType> = LazyLock::new(|| {
    list_of([
        Field::new("position", DataType::Int64, false),
        Field::new("side", DataType::Utf8, false),
        Field::new("seq", DataType::Utf8, true),
    ])
});

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![Function {
        name: "soft_clips",
        aliases: &[],
        forms: &[&[Parameter::Read], &[Parameter::Start, Parameter::Cigar, Parameter::Seq]],
        variadic: false,
        returns: CLIPS.clone(),
        purpose: "Lists the soft-clipped ends of a read: the position of the breakpoint, the side, and the \
                  clipped bases. Reads over a deletion of `[a,b)` are clipped on the right at `a` and on \
                  the left at `b`.",
        example: (
            "soft_clips(100, '2S5M3S', 'ACGTACGTAC')",
            "[{position: 100, side: left, seq: AC}, {position: 105, side: right, seq: TAC}]",
        ),
        evaluate: |arguments| {
            let (starts, cigars, seqs) = (arguments.integers(0)?, arguments.text(1)?, arguments.text(2)?);
            let mut positions = Vec::new();
            let (mut sides, mut clipped) = (StringBuilder::new(), StringBuilder::new());
            let mut lists = Lists::new(arguments.rows);
            for ((start, cigar), seq) in starts.iter().zip(&cigars).zip(&seqs) {
                let read = start.zip(cigar);
                if let Some((start, cigar)) = read {
                    let mut side = "left";
                    for step in steps(cigar, start) {
                        let step = step?;
                        match step.letter {
                            b'S' => {
                                positions.push(step.start);
                                sides.append_value(side);
                                let bases = step.offset..step.offset + step.taken;
                                clipped.append_option(seq.and_then(|seq| seq.get(bases)));
                            }
                            b'H' | b'P' => {}
                            _ => side = "right",
                        }
                    }
                }
                lists.end(positions.len(), read.is_some())?;
            }
            let columns: [arrow::array::ArrayRef; 3] =
                [Arc::new(Int64Array::from(positions)), Arc::new(sides.finish()), Arc::new(clipped.finish())];
            lists.finish(&CLIPS, columns.into())
        },
    }]
});
