//! Functions of intervals: 0-based and half-open in columns, region notation in text.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, BooleanArray, Float64Array, Int32Array, Int64Array, StringArray},
    buffer::BooleanBuffer,
    datatypes::{DataType, Int32Type, Int64Type},
};
use datafusion::common::{Result, ScalarValue, exec_err};
use genomdb_genome::{ContigId, Interval, Region, RegionSet};

use super::{Arguments, Function, Parameter};
use crate::PlanError;

const INTERVAL: &[Parameter] = &[Parameter::Chrom, Parameter::Start, Parameter::End];
const INTERVAL_AND_REGION: &[Parameter] =
    &[Parameter::Chrom, Parameter::Start, Parameter::End, Parameter::Region];
const INTERVAL_DISTANCE_AND_REGION: &[Parameter] =
    &[Parameter::Chrom, Parameter::Start, Parameter::End, Parameter::Bases, Parameter::Region];
const TWO_INTERVALS: &[Parameter] =
    &[Parameter::Chrom, Parameter::Start, Parameter::End, Parameter::Chrom, Parameter::Start, Parameter::End];

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "intersects",
        aliases: &[],
        forms: &[INTERVAL_AND_REGION],
        variadic: true,
        returns: DataType::Boolean,
        purpose: "Whether an interval overlaps one of the regions; `*` matches records without a contig.",
        example: ("intersects('chr1', 999, 1100, 'chr1:1100-1200')", "true"),
        evaluate: intersects,
    },
    Function {
        name: "contains_region",
        aliases: &[],
        forms: &[INTERVAL_AND_REGION],
        variadic: false,
        returns: DataType::Boolean,
        purpose: "Whether an interval contains a region.",
        example: ("contains_region('chr1', 999, 1100, 'chr1:1001-1100')", "true"),
        evaluate: |arguments| {
            compare(arguments, 3, |_, mine, other| Ok(mine.0 <= other.0 && other.1 <= mine.1))
        },
    },
    Function {
        name: "within_region",
        aliases: &[],
        forms: &[INTERVAL_AND_REGION],
        variadic: false,
        returns: DataType::Boolean,
        purpose: "Whether an interval is contained in a region.",
        example: ("within_region('chr1', 999, 1100, 'chr1:1001-1100')", "false"),
        evaluate: |arguments| {
            compare(arguments, 3, |_, mine, other| Ok(other.0 <= mine.0 && mine.1 <= other.1))
        },
    },
    Function {
        name: "within_distance",
        aliases: &[],
        forms: &[INTERVAL_DISTANCE_AND_REGION],
        variadic: false,
        returns: DataType::Boolean,
        purpose: "Whether at most the given number of bases separate an interval from a region.",
        example: ("within_distance('chr1', 999, 1100, 5, 'chr1:1106-1200')", "true"),
        evaluate: |arguments| {
            let distances = arguments.integers(3)?;
            compare(arguments, 4, |row, mine, other| {
                let distance = if distances.is_valid(row) { distances.value(row) } else { return Ok(false) };
                let near = |end: i64, start: i64| start <= end.saturating_add(distance);
                Ok(near(other.1, mine.0) && near(mine.1, other.0))
            })
        },
    },
    Function {
        name: "region",
        aliases: &[],
        forms: &[INTERVAL],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Formats an interval as a region string, 1-based and closed as in samtools.",
        example: ("region('chr1', 999, 1100)", "chr1:1000-1100"),
        evaluate: region,
    },
    Function {
        name: "overlap_bp",
        aliases: &[],
        forms: &[TWO_INTERVALS, INTERVAL_AND_REGION],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the bases that two intervals share; 0 on different contigs.",
        example: ("overlap_bp('chr1', 0, 10, 'chr1', 7, 20)", "3"),
        evaluate: |arguments| {
            let counts = pairs(arguments, |mine, other| Some(other.map_or(0, |other| shared(mine, other))))?;
            Ok(Arc::new(Int64Array::from(counts)))
        },
    },
    Function {
        name: "overlap_fraction",
        aliases: &[],
        forms: &[TWO_INTERVALS, INTERVAL_AND_REGION],
        variadic: false,
        returns: DataType::Float64,
        purpose: "Returns the fraction of the first interval's bases that overlap the second one (`bedtools \
                  -f`); 0 on different contigs.",
        example: ("overlap_fraction('chr1', 0, 10, 'chr1', 7, 20)", "0.3"),
        evaluate: |arguments| {
            let shares = pairs(arguments, |mine, other| {
                let length = mine.1.saturating_sub(mine.0);
                let share = |other| shared(mine, other) as f64 / length as f64;
                (length > 0).then(|| other.map_or(0.0, share))
            })?;
            Ok(Arc::new(Float64Array::from(shares)))
        },
    },
    Function {
        name: "distance",
        aliases: &[],
        forms: &[TWO_INTERVALS, INTERVAL_AND_REGION],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the bases between two intervals, as `WITHIN n OF` does. The result is 0 if the intervals overlap or touch, and NULL if they are on different contigs.",
        example: ("distance('chr1', 0, 10, 'chr1', 15, 20)", "5"),
        evaluate: |arguments| {
            let gaps = pairs(arguments, |mine, other| other.map(|other| gap(mine, other)))?;
            Ok(Arc::new(Int64Array::from(gaps)))
        },
    },
    Function {
        name: "bin",
        aliases: &[],
        forms: &[&[Parameter::Position, Parameter::Bases]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Returns the start of the bin of the given size that contains a position.",
        example: ("bin(4321, 2000)", "4000"),
        evaluate: bin,
    },
];

/// Reads region text without knowing any contig; the error says what is wrong with it.
///
/// # Errors
///
/// If the text is no region.
pub fn parse_region(text: &str) -> Result<Region> {
    match text.parse() {
        Ok(region) => Ok(region),
        Err(source) => Err(PlanError::Region { region: text.to_owned(), source }.into()),
    }
}

/// The region text that was read last; neighbouring rows often have the same text, as in a join.
#[derive(Default)]
struct LastRegion<'t>(Option<(&'t str, Region)>);

impl<'t> LastRegion<'t> {
    fn read(&mut self, text: &'t str, arguments: &Arguments<'_>) -> Result<&Region> {
        let region = match self.0.take() {
            Some((known, region)) if known == text => region,
            _ => arguments.region(text)?,
        };
        Ok(&self.0.insert((text, region)).1)
    }
}

/// The intervals of the rows, and their contigs as codes into a list of names.
struct Rows {
    names: StringArray,
    codes: Int32Array,
    starts: Int64Array,
    ends: Int64Array,
}

impl Rows {
    fn new(arguments: &Arguments<'_>) -> Result<Self> {
        let (starts, ends) = (arguments.integers(1)?, arguments.integers(2)?);
        let chroms = arguments.array(0)?;
        let (names, codes) = match chroms.as_dictionary_opt::<Int32Type>() {
            Some(dictionary) => (
                arrow::compute::cast(dictionary.values(), &DataType::Utf8)?.as_string::<i32>().clone(),
                dictionary.keys().clone(),
            ),
            None => {
                let names = arguments.text(0)?;
                let codes = Int32Array::new((0..).take(names.len()).collect(), names.nulls().cloned());
                (names, codes)
            }
        };
        Ok(Self { names, codes, starts, ends })
    }

    fn contig(&self, row: usize) -> Option<&str> {
        self.code(row).map(|code| self.names.value(code))
    }

    fn code(&self, row: usize) -> Option<usize> {
        self.codes.is_valid(row).then(|| self.codes.value(row) as usize)
    }

    /// Tells whether a row shares a base with a region.
    fn touches(&self, row: usize, region: &Region, arguments: &Arguments<'_>) -> Result<bool> {
        Ok(match region {
            Region::Unplaced => self.contig(row).is_none(),
            Region::Placed { contig, interval } => {
                let (start, end) = bounds(*interval);
                self.is_on(row, contig, arguments)?
                    && self.interval(row).is_some_and(|(s, e)| s < end && start < e)
            }
        })
    }

    fn is_on(&self, row: usize, contig: &str, arguments: &Arguments<'_>) -> Result<bool> {
        self.contig(row).map_or(Ok(false), |own| arguments.is_same_contig(own, contig))
    }

    fn interval(&self, row: usize) -> Option<(i64, i64)> {
        (self.starts.is_valid(row) && self.ends.is_valid(row))
            .then(|| (self.starts.value(row), self.ends.value(row)))
    }
}

fn intersects(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    touching(arguments, 3, |_, _| Ok(true))
}

/// Tells which rows share a base with one of the regions that the arguments from `first` on name.
///
/// `confirm` gets a row and the index of a region on its contig where their spans share a base.
pub(super) fn touching(
    arguments: &Arguments<'_>,
    first: usize,
    confirm: impl Fn(usize, (i64, i64)) -> Result<bool>,
) -> Result<ArrayRef> {
    let rows = Rows::new(arguments)?;
    let mut constant = Vec::new();
    let mut found = vec![false; arguments.rows];
    for index in first..arguments.count() {
        match arguments.constant(index)? {
            Some(ScalarValue::Utf8(Some(text))) => constant.push(arguments.region(text)?),
            Some(_) => {}
            None => {
                let texts = arguments.text(index)?;
                let mut last = LastRegion::default();
                for (row, (text, found)) in texts.iter().zip(&mut found).enumerate() {
                    let Some(text) = text else { continue };
                    let region = last.read(text, arguments)?;
                    *found |= rows.touches(row, region, arguments)?
                        && match region {
                            Region::Placed { interval, .. } => confirm(row, bounds(*interval))?,
                            Region::Unplaced => true,
                        };
                }
            }
        }
    }
    mark(arguments, &rows, &constant, &mut found, confirm)?;
    Ok(Arc::new(BooleanArray::from(found)))
}

/// Compares each row with the region that the argument at `index` has for it.
///
/// A row without a contig matches the region `*` and no other; a NULL region matches no row.
fn compare(
    arguments: &Arguments<'_>,
    index: usize,
    holds: impl Fn(usize, (i64, i64), (i64, i64)) -> Result<bool>,
) -> Result<ArrayRef> {
    let rows = Rows::new(arguments)?;
    let texts = arguments.text(index)?;
    let mut last = LastRegion::default();
    let mut found = Vec::with_capacity(arguments.rows);
    for (row, text) in texts.iter().enumerate() {
        let Some(text) = text else {
            found.push(false);
            continue;
        };
        found.push(match last.read(text, arguments)? {
            Region::Unplaced => rows.contig(row).is_none(),
            Region::Placed { contig, interval } => match rows.interval(row) {
                Some(mine) if rows.is_on(row, contig, arguments)? => holds(row, mine, bounds(*interval))?,
                _ => false,
            },
        });
    }
    Ok(Arc::new(BooleanArray::from(found)))
}

/// Marks the rows that share a base with one of the regions; each row within their span takes one binary search.
fn mark(
    arguments: &Arguments<'_>,
    rows: &Rows,
    regions: &[Region],
    found: &mut [bool],
    confirm: impl Fn(usize, (i64, i64)) -> Result<bool>,
) -> Result<()> {
    let unplaced = regions.contains(&Region::Unplaced);
    let placed = regions.iter().filter_map(|region| match region {
        Region::Placed { contig, interval } => Some((contig.as_str(), *interval)),
        Region::Unplaced => None,
    });
    let mut by_key: HashMap<&str, (&str, Vec<_>)> = HashMap::new();
    for (contig, interval) in placed {
        by_key
            .entry(arguments.contig_key(contig))
            .or_insert((contig, Vec::new()))
            .1
            .push((ContigId(0), interval));
    }
    let by_key: HashMap<&str, (&str, RegionSet)> =
        by_key.into_iter().map(|(key, (contig, list))| (key, (contig, list.into_iter().collect()))).collect();
    let by_code = rows.names.iter().map(|name| {
        match name.and_then(|name| Some((name, by_key.get(arguments.contig_key(name))?))) {
            Some((name, (contig, set))) => {
                Ok(arguments.is_same_contig(name, contig)?.then(|| set.intervals(ContigId(0))))
            }
            None => Ok(None),
        }
    });
    let by_code: Vec<Option<&[Interval]>> = by_code.collect::<Result<_>>()?;
    if let Some(nulls) = rows.codes.nulls().filter(|_| unplaced) {
        found.iter_mut().zip(nulls).for_each(|(found, is_placed)| *found |= !is_placed);
    }
    let spans =
        by_code.iter().flatten().filter_map(|all| Some((bounds(*all.first()?).0, bounds(*all.last()?).1)));
    let (low, high) =
        spans.fold((i64::MAX, i64::MIN), |(low, high), span| (low.min(span.0), high.max(span.1)));
    let (starts, ends) = (&rows.starts.values()[..], &rows.ends.values()[..]);
    let is_near = |row| {
        starts.get(row).is_some_and(|start| *start < high) & ends.get(row).is_some_and(|end| low < *end)
    };
    for row in BooleanBuffer::collect_bool(found.len(), is_near).set_indices() {
        let Some(Some(intervals)) = rows.code(row).and_then(|code| by_code.get(code)) else { continue };
        let (Some((start, end)), Some(found)) = (rows.interval(row), found.get_mut(row)) else { continue };
        let first = intervals.partition_point(|interval| bounds(*interval).1 <= start);
        let near = intervals.iter().skip(first).map(|interval| bounds(*interval));
        for place in near.take_while(|place| place.0 < end) {
            if *found || confirm(row, place)? {
                *found = true;
                break;
            }
        }
    }
    Ok(())
}

fn bounds(interval: Interval) -> (i64, i64) {
    let clamp = |position: u64| i64::try_from(position).unwrap_or(i64::MAX);
    (clamp(interval.start()), clamp(interval.end()))
}

fn region(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let rows = Rows::new(arguments)?;
    let text = |row: usize| {
        let contig = rows.contig(row)?;
        let (start, end) = rows.interval(row)?;
        let range = match start < end {
            true => format!("{}-{end}", start.saturating_add(1)),
            // An empty interval has no first base.
            false => format!("[{start},{end})"),
        };
        Some(if contig.contains(':') { format!("{{{contig}}}:{range}") } else { format!("{contig}:{range}") })
    };
    Ok(Arc::new((0..arguments.rows).map(text).collect::<StringArray>()))
}

/// Compares the interval of each row with another one, which `value` gets if it is on the same contig.
fn pairs<T>(
    arguments: &Arguments<'_>,
    value: impl Fn((i64, i64), Option<(i64, i64)>) -> Option<T>,
) -> Result<Vec<Option<T>>> {
    let (chroms, starts, ends) = (arguments.text(0)?, arguments.integers(1)?, arguments.integers(2)?);
    let row = |row: usize| {
        let valid = chroms.is_valid(row) && starts.is_valid(row) && ends.is_valid(row);
        valid.then(|| (chroms.value(row), (starts.value(row), ends.value(row))))
    };
    let mut values = Vec::with_capacity(arguments.rows);
    if arguments.count() == 4 {
        let texts = arguments.text(3)?;
        let mut last = LastRegion::default();
        for (index, text) in texts.iter().enumerate() {
            let Some(text) = text else {
                values.push(None);
                continue;
            };
            let region = last.read(text, arguments)?;
            values.push(match (row(index), region) {
                (Some((chrom, mine)), Region::Placed { contig, interval })
                    if arguments.is_same_contig(chrom, contig)? =>
                {
                    value(mine, Some(bounds(*interval)))
                }
                (row, _) => row.and_then(|(_, mine)| value(mine, None)),
            });
        }
    } else {
        let (others, other_starts, other_ends) =
            (arguments.text(3)?, arguments.integers(4)?, arguments.integers(5)?);
        for index in 0..arguments.rows {
            let valid = others.is_valid(index) && other_starts.is_valid(index) && other_ends.is_valid(index);
            let other =
                valid.then(|| (others.value(index), (other_starts.value(index), other_ends.value(index))));
            values.push(row(index).zip(other).and_then(|(a, b)| value(a.1, (a.0 == b.0).then_some(b.1))));
        }
    }
    Ok(values)
}

/// Counts the bases that two intervals of a contig share.
fn shared(a: (i64, i64), b: (i64, i64)) -> i64 {
    a.1.min(b.1).saturating_sub(a.0.max(b.0)).max(0)
}

/// Counts the bases between two intervals of a contig.
fn gap(a: (i64, i64), b: (i64, i64)) -> i64 {
    a.0.max(b.0).saturating_sub(a.1.min(b.1)).max(0)
}

fn bin(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let widths = arguments.integers(1)?;
    if widths.iter().flatten().any(|width| width <= 0) {
        return exec_err!("the bin size must be at least 1");
    }
    let positions = arguments.array(0)?;
    let bins = arrow::compute::binary::<_, _, _, Int64Type>(
        positions.as_primitive::<Int64Type>(),
        &widths,
        |position, width| position.div_euclid(width.max(1)).saturating_mul(width),
    )?;
    Ok(Arc::new(bins))
}
