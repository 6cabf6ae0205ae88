//! The data of a chart: numbers of a result in bins, bars or along positions. Nothing is drawn here.

use std::collections::BTreeSet;

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch},
    compute::cast,
    datatypes::{DataType, Float64Type, SchemaRef},
};

use super::track::{self, Steps};
use crate::shell::meta::{PlotRequest, Shape};

/// The rough number of bins of a histogram, unless each whole number has its own.
const BINS: usize = 30;
/// The range of whole numbers below which each gets its own bin.
const WHOLE_BINS_MAX: f64 = 64.0;
/// The most bars that are drawn.
const BARS_MAX: usize = 60;
/// Names of columns that are positions, the best first.
const POSITIONS: [&str; 3] = ["pos", "position", "start"];

/// A chart: a title, the names of the axes, and the data.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Chart {
    pub(super) title: String,
    pub(super) x: String,
    pub(super) y: String,
    pub(super) data: Data,
}

/// The data of a chart.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Data {
    /// Numbers in bins, in order.
    Histogram(Vec<Bin>),
    /// A number for each label, and how many were left out.
    Bars(Vec<(String, f64)>, usize),
    /// Heights along a contig.
    Track(Steps),
}

/// The count of numbers from `from` on, before `to`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Bin {
    pub(super) from: f64,
    pub(super) to: f64,
    pub(super) count: u64,
}

impl Chart {
    pub(super) fn new(
        schema: &SchemaRef,
        batches: &[RecordBatch],
        request: &PlotRequest,
    ) -> Result<Self, String> {
        let result = Columns { schema, batches };
        match request.shape.map_or_else(|| result.shape(), Ok)? {
            Shape::Histogram => histogram(&result, &request.columns),
            Shape::Bars => bars(&result, &request.columns),
            Shape::Track => track(&result, &request.columns),
        }
    }
}

/// The columns of a result.
struct Columns<'r> {
    schema: &'r SchemaRef,
    batches: &'r [RecordBatch],
}

impl Columns<'_> {
    /// Returns the name of the column that is meant by `name`, whose case may differ.
    fn find(&self, name: &str) -> Result<String, String> {
        let names = || self.schema.fields().iter().map(|field| field.name().as_str());
        let exact = names().find(|known| *known == name);
        let found = exact.or_else(|| names().find(|known| known.eq_ignore_ascii_case(name)));
        found.map(str::to_owned).ok_or_else(|| {
            let all: Vec<_> = names().collect();
            format!("the result has no column `{name}`; it has {}", all.join(", "))
        })
    }

    fn is_number(&self, name: &str) -> bool {
        self.schema.field_with_name(name).is_ok_and(|field| field.data_type().is_numeric())
    }

    fn numeric(&self) -> impl Iterator<Item = &str> {
        let fields = self.schema.fields().iter().filter(|field| field.data_type().is_numeric());
        fields.map(|field| field.name().as_str())
    }

    /// Returns a column as arrays of one type.
    fn cast(&self, name: &str, data_type: &DataType) -> Result<Vec<ArrayRef>, String> {
        let columns = self.batches.iter().filter_map(|batch| batch.column_by_name(name));
        let arrays = columns.map(|column| cast(column, data_type));
        arrays.collect::<Result<_, _>>().map_err(|error| format!("column `{name}` cannot be drawn: {error}"))
    }

    /// Returns the numbers of a column, `None` for missing ones.
    fn numbers(&self, name: &str) -> Result<Vec<Option<f64>>, String> {
        if !self.is_number(name) {
            return Err(format!("column `{name}` has no numbers"));
        }
        let arrays = self.cast(name, &DataType::Float64)?;
        Ok(arrays
            .iter()
            .flat_map(|array| array.as_primitive::<Float64Type>().iter())
            .map(|number| number.filter(|number| number.is_finite()))
            .collect())
    }

    /// Chooses a shape: a track for positions on one contig, bars for a few labels with a number each, and a
    /// histogram for anything else.
    fn shape(&self) -> Result<Shape, String> {
        let numeric: Vec<&str> = self.numeric().collect();
        let has_coordinates = ["start", "end"].iter().all(|name| numeric.contains(name))
            || (numeric.len() == 2 && POSITIONS.iter().any(|name| numeric.contains(name)));
        if has_coordinates && one_contig(self).is_ok() {
            return Ok(Shape::Track);
        }
        let labels = match self.schema.fields().as_ref() {
            [label, number] if number.data_type().is_numeric() => self.strings(label.name())?,
            _ => return Ok(Shape::Histogram),
        };
        let different: BTreeSet<&String> = labels.iter().collect();
        let are_labels = different.len() == labels.len() && (1..=BARS_MAX).contains(&labels.len());
        Ok(if are_labels { Shape::Bars } else { Shape::Histogram })
    }

    /// Returns the column with the heights of intervals, if all columns besides the coordinates are numbers, as in a
    /// bedGraph or the result of `depth`.
    fn value_of_intervals(&self) -> Option<&str> {
        let names = self.schema.fields().iter().map(|field| field.name().as_str());
        let others = Vec::from_iter(names.filter(|name| !["chrom", "start", "end", "pos"].contains(name)));
        let is_only = |name: &&str| *name == "depth" || others.iter().all(|other| self.is_number(other));
        others
            .iter()
            .copied()
            .filter(|name| self.is_number(name))
            .filter(is_only)
            .min_by_key(|name| *name != "depth")
    }

    fn strings(&self, name: &str) -> Result<Vec<String>, String> {
        let arrays = self.cast(name, &DataType::Utf8)?;
        Ok(arrays
            .iter()
            .flat_map(|array| array.as_string::<i32>().iter())
            .map(|text| text.unwrap_or("NULL").to_owned())
            .collect())
    }
}

fn histogram(result: &Columns<'_>, columns: &[String]) -> Result<Chart, String> {
    let column = match columns.first() {
        Some(name) => result.find(name)?,
        None => result.numeric().next().ok_or("the result has no numeric column")?.to_owned(),
    };
    let all = result.numbers(&column)?;
    let numbers: Vec<f64> = all.iter().flatten().copied().collect();
    let missing = all.len() - numbers.len();
    let bins = bins(&numbers).ok_or_else(|| format!("column `{column}` has no numbers in this result"))?;
    let without = if missing > 0 { format!(", {missing} without a number") } else { String::new() };
    let title = format!("{column}: {} rows{without}", all.len());
    Ok(Chart { title, x: column, y: "rows".to_owned(), data: Data::Histogram(bins) })
}

/// Sorts numbers into bins of one width: a bin for each whole number if there are few of them.
fn bins(numbers: &[f64]) -> Option<Vec<Bin>> {
    let least = numbers.iter().copied().reduce(f64::min)?;
    let most = numbers.iter().copied().reduce(f64::max)?;
    let are_whole = numbers.iter().all(|number| number.fract() == 0.0);
    let range = most - least;
    let (begin, width, count) = if are_whole && range < WHOLE_BINS_MAX {
        (least, 1.0, range as usize + 1)
    } else if range == 0.0 {
        (least, 1.0, 1)
    } else {
        let width = round_up(range / BINS as f64, are_whole);
        let begin = (least / width).floor() * width;
        (begin, width, ((most - begin) / width).floor() as usize + 1)
    };
    let mut bins: Vec<Bin> = (0..count)
        .map(|index| {
            let from = begin + index as f64 * width;
            Bin { from, to: from + width, count: 0 }
        })
        .collect();
    for number in numbers {
        let index = ((number - begin) / width).floor().clamp(0.0, (count - 1) as f64) as usize;
        if let Some(bin) = bins.get_mut(index) {
            bin.count += 1;
        }
    }
    Some(bins)
}

/// Rounds up to 1, 2 or 5 times a power of ten.
fn round_up(width: f64, is_whole: bool) -> f64 {
    let power = 10_f64.powf(width.log10().floor());
    let step = [1.0, 2.0, 5.0, 10.0].into_iter().map(|step| step * power).find(|step| *step >= width);
    let step = step.unwrap_or(width);
    if is_whole { step.max(1.0) } else { step }
}

fn bars(result: &Columns<'_>, columns: &[String]) -> Result<Chart, String> {
    let (label, number) = match columns {
        [label, number, ..] => (result.find(label)?, result.find(number)?),
        _ => {
            let number = result.numeric().last().ok_or("the result has no numeric column")?.to_owned();
            let mut labels =
                result.schema.fields().iter().map(|field| field.name()).filter(|name| **name != number);
            (
                labels.next().ok_or("the result has no label column besides its numeric column")?.clone(),
                number,
            )
        }
    };
    let labels = result.strings(&label)?;
    let numbers = result.numbers(&number)?;
    let mut bars: Vec<_> =
        labels.into_iter().zip(numbers.into_iter().map(Option::unwrap_or_default)).collect();
    if bars.is_empty() {
        return Err("the result has no rows".to_owned());
    }
    if bars.iter().any(|(_, number)| *number < 0.0) {
        return Err(format!("column `{number}` has numbers below zero, which have no bars"));
    }
    let left_out = bars.len().saturating_sub(BARS_MAX);
    bars.truncate(BARS_MAX);
    Ok(Chart { title: format!("{number} by {label}"), x: label, y: number, data: Data::Bars(bars, left_out) })
}

fn track(result: &Columns<'_>, columns: &[String]) -> Result<Chart, String> {
    one_contig(result)?;
    let has = |name: &str| result.is_number(name);
    let missing = "a track needs a position and a number";
    let named = columns.iter().map(|name| result.find(name)).collect::<Result<Vec<_>, _>>()?;
    let is_of_intervals = has("start") && has("end") && named.first().is_none_or(|first| first == "start");
    let first = match named.first() {
        Some(first) => first.as_str(),
        None if is_of_intervals => "start",
        None => {
            POSITIONS.into_iter().find(|name| has(name)).or_else(|| result.numeric().next()).ok_or(missing)?
        }
    };
    let second = match named.get(1) {
        Some(second) => second.as_str(),
        None if is_of_intervals => result.value_of_intervals().unwrap_or("end"),
        None => result.numeric().find(|name| *name != first).ok_or(missing)?,
    };
    let is_count = second.eq_ignore_ascii_case("end");
    let pairs = result
        .numbers(first)?
        .into_iter()
        .zip(result.numbers(second)?)
        .map(|(first, second)| first.zip(second));
    let steps = if is_count {
        track::of_intervals(pairs.flatten().map(|(start, end)| (start, end, 1.0)))
    } else if is_of_intervals {
        let rows = pairs.zip(result.numbers("end")?).filter_map(|(pair, end)| pair.zip(end));
        track::of_intervals(rows.map(|((start, value), end)| (start, end, value)))
    } else {
        track::of_points(pairs.flatten().collect())
    };
    if steps.len() < 2 {
        return Err("there are no positions to draw".to_owned());
    }
    let y = if is_count { "depth" } else { second };
    let below = if steps.iter().any(|(_, height)| *height < -1e-9) { ", without values below 0" } else { "" };
    let title = format!("{y} along {first}{below}");
    Ok(Chart { title, x: first.to_owned(), y: y.to_owned(), data: Data::Track(steps) })
}

/// Fails if there are several contigs: their positions would be drawn over each other.
fn one_contig(result: &Columns<'_>) -> Result<(), String> {
    if result.schema.field_with_name("chrom").is_err() {
        return Ok(());
    }
    let mut contigs = result.strings("chrom")?;
    contigs.sort();
    contigs.dedup();
    match contigs.as_slice() {
        [] | [_] => Ok(()),
        [first, second, ..] => {
            Err(format!("there are positions of several contigs ({first}, {second}); choose one"))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Int64Array, StringArray};

    use super::*;

    fn chart(
        columns: &[(&str, ArrayRef)],
        shape: impl Into<Option<Shape>>,
        named: &[&str],
    ) -> Result<Chart, String> {
        let batch = RecordBatch::try_from_iter(columns.iter().cloned()).unwrap();
        let named = named.iter().map(|name| (*name).to_owned()).collect();
        Chart::new(
            &batch.schema(),
            &[batch],
            &PlotRequest { shape: shape.into(), columns: named, file: None },
        )
    }

    fn numbers(numbers: &[i64]) -> ArrayRef {
        Arc::new(Int64Array::from(numbers.to_vec()))
    }

    #[test]
    fn few_whole_numbers_get_a_bin_each() {
        let mapq: ArrayRef = Arc::new(Int64Array::from(vec![Some(0), Some(2), Some(2), None]));
        let chart = chart(&[("mapq", mapq)], Shape::Histogram, &["MAPQ"]).unwrap();
        let bin = |from, count| Bin { from, to: from + 1.0, count };
        assert_eq!(chart.data, Data::Histogram(vec![bin(0.0, 1), bin(1.0, 0), bin(2.0, 2)]));
        assert_eq!(chart.title, "mapq: 4 rows, 1 without a number");
    }

    #[test]
    fn many_numbers_share_bins_of_a_round_width() {
        let numbers: Vec<f64> = (0..1000).map(f64::from).collect();
        let bins = bins(&numbers).unwrap();
        assert_eq!((bins.len(), bins[0].to, bins[0].count), (20, 50.0, 50));
        assert_eq!(bins.iter().map(|bin| bin.count).sum::<u64>(), 1000);
        assert_eq!(super::bins(&[0.5]).map(|bins| bins.len()), Some(1));
        assert_eq!(super::bins(&[]), None);
        let tiny = super::bins(&[1e-9, 2e-9, 1.0]).unwrap();
        assert_eq!(tiny.iter().map(|bin| bin.count).sum::<u64>(), 3);
    }

    #[test]
    fn bars_of_labels() {
        let labels: ArrayRef = Arc::new(StringArray::from(vec![Some("a"), None]));
        let all = [("chrom", labels), ("n", numbers(&[3, 5]))];
        let bars = chart(&all, Shape::Bars, &[]).unwrap();
        assert_eq!(bars.data, Data::Bars(vec![("a".to_owned(), 3.0), ("NULL".to_owned(), 5.0)], 0));
        assert!(chart(&all, Shape::Bars, &["n", "chrom"]).unwrap_err().contains("no numbers"));
        assert!(chart(&all, Shape::Bars, &["chrom", "m"]).unwrap_err().contains("it has chrom, n"));
        assert!(chart(&[("n", numbers(&[1]))], Shape::Bars, &[]).is_err());
    }

    #[test]
    fn depth_of_intervals() {
        let all = [("start", numbers(&[10, 12, 12])), ("end", numbers(&[20, 15, 12]))];
        let track = chart(&all, Shape::Track, &[]).unwrap();
        assert_eq!(track.data, Data::Track(vec![(10.0, 1.0), (12.0, 2.0), (15.0, 1.0), (20.0, 0.0)]));
        let with_depth = [all[0].clone(), ("end", numbers(&[12, 15, 12])), ("depth", numbers(&[40, 7, 9]))];
        let track = chart(&with_depth, None, &[]).unwrap();
        assert_eq!(track.data, Data::Track(vec![(10.0, 40.0), (12.0, 7.0), (15.0, 0.0)]));
        let points = [("pos", numbers(&[5, 3])), ("depth", numbers(&[1, 4]))];
        let track = chart(&points, Shape::Track, &[]).unwrap();
        assert_eq!(track.data, Data::Track(vec![(3.0, 4.0), (5.0, 1.0), (6.0, 0.0)]));
        let contigs: ArrayRef = Arc::new(StringArray::from(vec!["1", "2"]));
        let two = [("chrom", contigs), ("pos", numbers(&[5, 3])), ("depth", numbers(&[1, 4]))];
        assert!(chart(&two, Shape::Track, &[]).unwrap_err().contains("several contigs"));
    }

    #[test]
    fn defaults_are_inferred_from_the_result() {
        let strings = |strings: &[&str]| -> ArrayRef { Arc::new(StringArray::from(strings.to_vec())) };
        let check = |columns: &[(&str, ArrayRef)], expected: &str| {
            assert_eq!(chart(columns, None, &[]).unwrap().title, expected);
        };
        check(&[("chrom", strings(&["1", "2"])), ("n", numbers(&[3, 5]))], "n by chrom");
        check(&[("mapq", numbers(&[0, 60])), ("n", numbers(&[3, 5]))], "n by mapq");
        check(&[("chrom", strings(&["1", "1"])), ("tlen", numbers(&[3, 5]))], "tlen: 2 rows");
        check(&[("mapq", numbers(&[3, 5]))], "mapq: 2 rows");
        check(&[("pos", numbers(&[3, 5])), ("depth", numbers(&[1, 2]))], "depth along pos");
        let coordinates = [("start", numbers(&[3, 5])), ("end", numbers(&[4, 9]))];
        check(&[coordinates.as_slice(), &[("chrom", strings(&["1", "1"]))]].concat(), "depth along start");
        check(&[coordinates.as_slice(), &[("chrom", strings(&["1", "2"]))]].concat(), "start: 2 rows");
        assert!(chart(&[("chrom", strings(&["1"]))], None, &[]).unwrap_err().contains("no numeric column"));
    }
}
