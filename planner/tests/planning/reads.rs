//! Functions of a read against a walk over its CIGAR, base by base.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

use std::{fmt::Write, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, Int64Array, StringArray},
    datatypes::{DataType, Field, Int64Type},
};
use datafusion::{
    common::config::ConfigOptions,
    logical_expr::{ColumnarValue, ScalarFunctionArgs},
};
use genomdb_planner::functions;
use rand::{RngExt, SeedableRng, rngs::StdRng};

const SEED: u64 = 20_261_222;
const READS: usize = 2000;
/// Reads begin here, counted from 0.
const START: i64 = 1000;

fn call(name: &str, arguments: &[ArrayRef]) -> ArrayRef {
    let all = functions::scalar_functions();
    let function = all.iter().find(|function| function.name() == name).unwrap();
    let types: Vec<DataType> = arguments.iter().map(|argument| argument.data_type().clone()).collect();
    let arg_fields = types.iter().map(|kind| Arc::new(Field::new("a", kind.clone(), true))).collect();
    let returned = function.return_type(&types).unwrap();
    let value = function.invoke_with_args(ScalarFunctionArgs {
        args: arguments.iter().cloned().map(ColumnarValue::Array).collect(),
        arg_fields,
        number_rows: arguments[0].len(),
        return_field: Arc::new(Field::new("r", returned.clone(), true)),
        config_options: Arc::new(ConfigOptions::default()),
    });
    let value = value.unwrap().to_array(arguments[0].len()).unwrap();
    assert_eq!(value.data_type(), &returned);
    value
}

fn strings(values: impl IntoIterator<Item = String>) -> ArrayRef {
    Arc::new(values.into_iter().map(Some).collect::<StringArray>())
}

fn numbers(values: impl IntoIterator<Item = i64>) -> ArrayRef {
    Arc::new(Int64Array::from_iter_values(values))
}

/// A read, and the letter that stands for it at each base of the contig from [`START`] on.
struct Read {
    cigar: String,
    seq: String,
    /// `-` in a deletion, `N` in an intron.
    along: Vec<u8>,
}

fn read(random: &mut StdRng) -> Read {
    let (mut cigar, mut seq, mut along) = (String::new(), String::new(), Vec::new());
    let mut add = |letter: char, random: &mut StdRng| {
        let length = random.random_range(1..6);
        write!(cigar, "{length}{letter}").unwrap();
        for _ in 0..length {
            let base = "acgt".as_bytes()[random.random_range(0..4)];
            if "MIS=X".contains(letter) {
                seq.push(char::from(base));
            }
            match letter {
                'M' | '=' | 'X' => along.push(base),
                'D' => along.push(b'-'),
                'N' => along.push(b'N'),
                _ => {}
            }
        }
    };
    if random.random_bool(0.3) {
        add(if random.random_bool(0.5) { 'S' } else { 'H' }, random);
    }
    for _ in 0..random.random_range(1..8) {
        add(char::from(b"MMMIDNN=XP"[random.random_range(0..10)]), random);
    }
    if random.random_bool(0.3) {
        add('S', random);
    }
    Read { cigar, seq, along }
}

/// Returns the runs of bases that are covered, or skipped, as the test that is given says.
fn runs(along: &[u8], is_wanted: impl Fn(u8) -> bool) -> Vec<(i64, i64)> {
    let mut runs: Vec<(i64, i64)> = Vec::new();
    let places = (START..).zip(along).filter(|(_, letter)| is_wanted(**letter));
    for (place, _) in places {
        match runs.last_mut().filter(|run| run.1 == place) {
            Some(run) => run.1 += 1,
            None => runs.push((place, place + 1)),
        }
    }
    runs
}

/// Returns the intervals of each row, neighbours as one.
fn intervals(lists: &ArrayRef) -> Vec<Vec<(i64, i64)>> {
    let of_row = |list: Option<ArrayRef>| {
        let list = list.unwrap();
        let columns = list.as_struct().columns();
        let [starts, ends] = [0, 1].map(|index: usize| columns[index].as_primitive::<Int64Type>().clone());
        let mut found: Vec<(i64, i64)> = Vec::new();
        for (start, end) in starts.values().iter().copied().zip(ends.values().iter().copied()) {
            match found.last_mut().filter(|last| last.1 == start) {
                Some(last) => last.1 = end,
                None => found.push((start, end)),
            }
        }
        found
    };
    lists.as_list::<i32>().iter().map(of_row).collect()
}

#[test]
fn reads_match_a_walk_base_by_base() {
    println!("seed {SEED}");
    let mut random = StdRng::seed_from_u64(SEED);
    let reads: Vec<Read> = (0..READS).map(|_| read(&mut random)).collect();
    let cigars = strings(reads.iter().map(|read| read.cigar.clone()));
    let seqs = strings(reads.iter().map(|read| read.seq.clone()));
    let starts = numbers(reads.iter().map(|_| START));
    let first = numbers(reads.iter().map(|_| START + 1));

    for place in -2..45_i64 {
        let positions = numbers(reads.iter().map(|_| START + 1 + place));
        let arguments = [Arc::clone(&first), Arc::clone(&cigars), Arc::clone(&seqs), positions];
        let found = call("base_at", &arguments);
        for (read, found) in reads.iter().zip(found.as_string::<i32>()) {
            let along = usize::try_from(place).ok().and_then(|place| read.along.get(place).copied());
            let expected =
                along.filter(|letter| *letter != b'N').map(|letter| char::from(letter).to_string());
            assert_eq!(found, expected.as_deref(), "{} at {place}", read.cigar);
        }
    }

    let blocks = intervals(&call("aligned_blocks", &[Arc::clone(&starts), Arc::clone(&cigars)]));
    let introns = intervals(&call("introns", &[Arc::clone(&starts), Arc::clone(&cigars)]));
    for ((read, blocks), introns) in reads.iter().zip(&blocks).zip(&introns) {
        assert_eq!(*blocks, runs(&read.along, |letter| letter != b'N'), "{}", read.cigar);
        assert_eq!(*introns, runs(&read.along, |letter| letter == b'N'), "{}", read.cigar);
    }

    for _ in 0..20 {
        let place: Vec<(i64, i64)> = reads
            .iter()
            .map(|_| (START + random.random_range(-3..40), random.random_range(1..8)))
            .map(|(start, length)| (start, start + length))
            .collect();
        let (from, to) = (numbers(place.iter().map(|p| p.0)), numbers(place.iter().map(|p| p.1)));
        let overlaps = call("blocks_overlap", &[Arc::clone(&starts), Arc::clone(&cigars), from, to]);
        let regions = strings(place.iter().map(|(from, to)| format!("chr1:{}-{to}", from + 1)));
        let ends = numbers(reads.iter().map(|read| START + read.along.len() as i64));
        let chroms = strings(reads.iter().map(|_| "chr1".to_owned()));
        let arguments = [chroms, Arc::clone(&starts), ends, Arc::clone(&cigars), regions];
        let intersect = call("blocks_intersect", &arguments);
        for (row, (read, (from, to))) in reads.iter().zip(&place).enumerate() {
            let blocks = runs(&read.along, |letter| letter != b'N');
            let expected = blocks.iter().any(|block| block.0 < *to && *from < block.1);
            assert_eq!(overlaps.as_boolean().value(row), expected, "{} {from}-{to}", read.cigar);
            assert_eq!(intersect.as_boolean().value(row), expected, "{} {from}-{to}", read.cigar);
        }
    }
}
