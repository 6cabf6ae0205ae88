//! The heights of a track along a contig, as steps: each height lasts up to the next position, and the last position is
//! the end.

pub(super) type Steps = Vec<(f64, f64)>;

/// Adds up the values of the half-open intervals over each position.
pub(super) fn of_intervals(intervals: impl IntoIterator<Item = (f64, f64, f64)>) -> Steps {
    let intervals = intervals.into_iter().filter(|(start, end, _)| start < end);
    let mut events =
        Vec::from_iter(intervals.flat_map(|(start, end, value)| [(start, 1, value), (end, -1, -value)]));
    events.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
    let (mut steps, mut open, mut height) = (Steps::new(), 0, 0.0);
    for (position, opened, change) in events {
        open += opened;
        // Errors of rounding must not add up along the contig.
        height = if open == 0 { 0.0 } else { height + change };
        steps.pop_if(|last| last.0 == position);
        steps.push((position, height));
    }
    steps
}

/// Each point lasts up to the next; the last one is one position long.
pub(super) fn of_points(mut points: Vec<(f64, f64)>) -> Steps {
    points.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.total_cmp(&b.1)));
    points.extend(points.last().map(|(last, _)| (last + 1.0, 0.0)));
    points
}

/// Returns the greatest height in each of `count` bins of one length, so that no peak is lost.
pub(super) fn maxima(steps: &[(f64, f64)], count: usize) -> Vec<f64> {
    let (Some((begin, _)), Some((end, _))) = (steps.first(), steps.last()) else { return Vec::new() };
    if count == 0 || begin >= end {
        return Vec::new();
    }
    let (bin, mut maxima) =
        (|position: f64| (position - begin) * count as f64 / (end - begin), vec![0.0; count]);
    for &[(from, height), (to, _)] in steps.array_windows() {
        let first = bin(from).floor() as usize;
        for most in maxima.iter_mut().take((bin(to).ceil() as usize).max(first + 1)).skip(first) {
            *most = height.max(*most);
        }
    }
    maxima
}

/// Returns the words after the title of a track with `count` bins, if these are a summary.
pub(super) fn note(steps: &[(f64, f64)], count: usize) -> String {
    let positions =
        steps.last().zip(steps.first()).map_or(0.0, |(last, first)| (last.0 - first.0) / count as f64);
    if positions > 1.0 {
        format!(" (maximum of each {:.0} positions)", positions.ceil())
    } else {
        String::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_narrow_peak_keeps_its_height() {
        let steps = of_intervals([
            (0.0, 500.0, 0.1),
            (500.0, 501.0, 90.0),
            (501.0, 700.0, 0.2),
            (900.0, 1000.0, 3.0),
        ]);
        assert_eq!(maxima(&steps, 10), [0.1, 0.1, 0.1, 0.1, 0.1, 90.0, 0.2, 0.0, 0.0, 3.0]);
        assert_eq!([note(&steps, 10), note(&steps, 1000)], [" (maximum of each 100 positions)", ""]);
    }
}
