//! Each table function against its definition, tried on every base or every pair of random intervals.

use std::{collections::BTreeSet, fs};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use crate::intervals::{
    database::Database,
    made::{CONTIGS, Made, intervals, write},
};

/// Two tables of intervals, whose rows are named by their numbers.
struct Tables {
    a: Vec<Made>,
    b: Vec<Made>,
}

type Rows = Vec<Vec<String>>;

/// A query on the tables, and the rows that it has by definition.
type Definition = (&'static str, fn(&Tables) -> Rows);

const DEFINITIONS: &[Definition] = &[
    ("SELECT * FROM merge({a}, distance => 4)", |tables| {
        let group = |group: &[usize]| {
            let all = || group.iter().map(|row| &tables.a[*row]);
            let (start, end) = (all().map(|of| of.1).min().unwrap(), all().map(|of| of.2).max().unwrap());
            row(all().next().unwrap().0, start, end, &[group.len() as i64])
        };
        groups(&tables.a, 4).iter().map(|rows| group(rows)).collect()
    }),
    (
        "SELECT chrom, start, \"end\", count(*) OVER (PARTITION BY cluster) FROM cluster({a}, distance => 4)",
        |tables| {
            let row = |group: &Vec<usize>, of: &usize| {
                let (contig, start, end, _) = tables.a[*of];
                row(contig, start, end, &[group.len() as i64])
            };
            let groups = groups(&tables.a, 4);
            groups.iter().flat_map(|group| group.iter().map(move |of| row(group, of))).collect()
        },
    ),
    ("SELECT * FROM depth({a}, zeros => true, region => 'chr2:101-1500')", |tables| {
        let depths = stretches(&depths(&tables.a, "chr2")[100..1500], |a, b| a == b);
        depths.into_iter().map(|(start, end, depth)| row("chr2", start + 100, end + 100, &[depth])).collect()
    }),
    ("SELECT * FROM disjoin({a})", |tables| {
        let pieces = |contig| -> Rows {
            let ends = of(&tables.a, contig).flat_map(|(_, start, end, _)| [*start, *end]);
            let ends: Vec<i64> = ends.collect::<BTreeSet<_>>().into_iter().collect();
            let depths = depths(&tables.a, contig);
            let pieces = ends.windows(2).map(|piece| (piece[0], piece[1], depths[piece[0] as usize]));
            let pieces = pieces.filter(|piece| piece.2 > 0);
            pieces.map(|piece| row(contig, piece.0, piece.1, &[piece.2])).collect()
        };
        CONTIGS.iter().flat_map(|(contig, _)| pieces(contig)).collect()
    }),
    ("SELECT * FROM cover({a}, min => 2, max => 4)", |tables| {
        covered(tables, |contig, (start, end), depths| {
            vec![row(contig, start, end, &[*depths.iter().max().unwrap()])]
        })
    }),
    ("SELECT * FROM cover({a}, min => 2, max => 4, mode => 'flat')", |tables| {
        covered(tables, |contig, (start, end), depths| {
            let over = || of(&tables.a, contig).filter(|of| of.1 < end && start < of.2);
            let (start, end) = (over().map(|of| of.1).min().unwrap(), over().map(|of| of.2).max().unwrap());
            vec![row(contig, start, end, &[*depths.iter().max().unwrap()])]
        })
    }),
    ("SELECT * FROM cover({a}, min => 2, max => 4, mode => 'summit')", |tables| {
        covered(tables, |contig, (start, _), depths| {
            let parts = stretches(depths, |a, b| a == b);
            let depth = |place: usize| parts.get(place).map_or(0, |part| part.2);
            let is_summit = |place: &usize| {
                depth(place.wrapping_sub(1)) < depth(*place) && depth(place + 1) < depth(*place)
            };
            let summits = (0..parts.len()).filter(is_summit).map(|place| parts[place]);
            summits.map(|(from, to, depth)| row(contig, start + from, start + to, &[depth])).collect()
        })
    }),
    ("SELECT * FROM complement({a}, genome => g)", |tables| {
        let free = |(contig, _): &(&'static str, i64)| {
            let gaps = stretches(&depths(&tables.a, contig), |a, b| (*a > 0) == (*b > 0)).into_iter();
            let gaps = gaps.filter(|gap| gap.2 == 0);
            gaps.map(|(start, end, _)| row(contig, start, end, &[])).collect::<Rows>()
        };
        CONTIGS.iter().flat_map(free).collect()
    }),
    ("SELECT chrom, start, \"end\" FROM subtract({a}, {b})", |tables| {
        let left = |(contig, start, end, _): &Made| {
            let depths = &depths(&tables.b, contig)[*start as usize..*end as usize];
            let parts = stretches(depths, |a, b| (*a > 0) == (*b > 0)).into_iter();
            let parts = parts.filter(|part| part.2 == 0);
            parts.map(|(from, to, _)| row(contig, start + from, start + to, &[])).collect::<Rows>()
        };
        tables.a.iter().flat_map(left).collect()
    }),
    (
        "SELECT chrom, start, \"end\", count, covered, min_depth, max_depth, bases_2x, round(mean_depth * (\"end\" - start))::BIGINT FROM coverage({a}, {b}, thresholds => [2])",
        |tables| coverage(tables, Some(2)),
    ),
    (
        "SELECT chrom, start, \"end\", count, covered, min_depth, max_depth, round(mean_depth * (\"end\" - start))::BIGINT FROM coverage({a}, {b})",
        |tables| coverage(tables, None),
    ),
    ("SELECT chrom, start, \"end\" FROM tile({a}, 5, step => 3)", |tables| {
        let windows = |(contig, start, end, _): &Made| {
            let starts = (*start..*end).step_by(3);
            starts.map(|from| row(contig, from, (from + 5).min(*end), &[])).collect::<Rows>()
        };
        tables.a.iter().flat_map(windows).collect()
    }),
    (
        "SELECT a.chrom, a.start, a.end, n.start, n.end, n.distance FROM {a} a CROSS JOIN LATERAL nearest({b}, a.interval, k => 2, max_distance => 30) AS n",
        |tables| {
            let neighbours = |(contig, start, end, _): &Made| {
                let mut all: Vec<(i64, i64, i64)> = of(&tables.b, contig)
                    .map(|(_, from, to, _)| ((from - end).max(0) - (start - to).max(0), *from, *to))
                    .collect();
                // Neighbours that touch the row are further than those that share a base.
                let far =
                    |(distance, from, to): &(i64, i64, i64)| (distance.abs(), from == end || to == start);
                all.sort_by_key(far);
                let last = all.get(1).map(far);
                all.retain(|of| last.is_none_or(|last| far(of) <= last) && of.0.abs() <= 30);
                all.into_iter().map(|of| row(contig, *start, *end, &[of.1, of.2, of.0])).collect::<Rows>()
            };
            tables.a.iter().flat_map(neighbours).collect()
        },
    ),
];

fn row(contig: &str, start: i64, end: i64, numbers: &[i64]) -> Vec<String> {
    let numbers = [start, end].into_iter().chain(numbers.iter().copied()).map(|number| number.to_string());
    std::iter::once(contig.to_owned()).chain(numbers).collect()
}

fn of<'a>(made: &'a [Made], contig: &'a str) -> impl Iterator<Item = &'a Made> {
    made.iter().filter(move |of| of.0 == contig)
}

/// Returns the number of intervals over each base of a contig.
fn depths(made: &[Made], contig: &str) -> Vec<i64> {
    let length = CONTIGS.iter().find(|(name, _)| *name == contig).unwrap().1;
    let over = |base| of(made, contig).filter(|of| (of.1..of.2).contains(&base)).count() as i64;
    (0..length).map(over).collect()
}

/// Returns the longest intervals whose neighbouring values are the same: start, end and first value.
fn stretches(values: &[i64], same: fn(&i64, &i64) -> bool) -> Vec<(i64, i64, i64)> {
    let mut start = 0;
    let parts = values.chunk_by(same).map(|part| {
        let from = start;
        start += part.len() as i64;
        (from, start, part[0])
    });
    parts.collect()
}

/// Returns the rows of each interval that two to four intervals cover.
fn covered(tables: &Tables, rows: impl Fn(&str, (i64, i64), &[i64]) -> Rows) -> Rows {
    let of_contig = |contig: &str| {
        let depths = depths(&tables.a, contig);
        let is_in = |depth: &i64| (2..=4).contains(depth);
        let parts = stretches(&depths, |a, b| (2..=4).contains(a) == (2..=4).contains(b)).into_iter();
        let parts = parts.filter(|part| is_in(&part.2));
        parts
            .flat_map(|(start, end, _)| rows(contig, (start, end), &depths[start as usize..end as usize]))
            .collect()
    };
    CONTIGS.iter().flat_map(|(contig, _)| -> Rows { of_contig(contig) }).collect()
}

/// Returns groups of rows, each at most `distance` bases from another of its group.
fn groups(made: &[Made], distance: i64) -> Vec<Vec<usize>> {
    let near = |a: &Made, b: &Made| a.0 == b.0 && a.1 <= b.2 + distance && b.1 <= a.2 + distance;
    let mut groups: Vec<Vec<usize>> = Vec::new();
    for (row, of) in made.iter().enumerate() {
        let touches = |group: &Vec<usize>| group.iter().any(|other| near(of, &made[*other]));
        let (joined, mut others): (Vec<_>, Vec<_>) = groups.into_iter().partition(touches);
        others.push(joined.into_iter().flatten().chain([row]).collect());
        groups = others;
    }
    groups
}

#[test]
pub(crate) fn the_answers_follow_their_definitions() {
    let seed = genomdb_test_support::seed();
    let (mut chance, asked) = (StdRng::seed_from_u64(seed), Database::new());
    let folder = asked.folder.path();
    let header = CONTIGS.map(|(contig, length)| format!("@SQ\tSN:{contig}\tLN:{length}\n")).concat();
    fs::write(folder.join("g.sam"), header).unwrap();
    asked.load(&folder.join("g.sam"), "g");
    for round in 0..genomdb_test_support::sized(3, 12) {
        let [a, b] = ["a", "b"].map(|name| {
            let count = chance.random_range(1..200);
            let mut made = intervals(&mut chance, count, false);
            made.extend(CONTIGS.map(|(contig, _)| (contig, 20, 25, '+')));
            made.sort();
            let path = folder.join(format!("{name}{round}.bed"));
            write(&path, &made);
            asked.load(&path, &format!("{name}{round}"));
            made
        });
        let tables = Tables { a, b };
        for (query, definition) in DEFINITIONS {
            let query = query.replace("{a}", &format!("a{round}")).replace("{b}", &format!("b{round}"));
            let mut expected = definition(&tables);
            expected.sort();
            assert_eq!(asked.sorted(&query), expected, "{query}");
        }
    }
}

/// Returns the rows of `coverage`, which counts in another way without thresholds.
fn coverage(tables: &Tables, threshold: Option<i64>) -> Rows {
    let row = |(contig, start, end, _): &Made| {
        let over = of(&tables.b, contig).filter(|of| of.1 < *end && *start < of.2).count();
        let depths = &depths(&tables.b, contig)[*start as usize..*end as usize];
        let reach = |least: i64| depths.iter().filter(|depth| **depth >= least).count() as i64;
        let (min, max) = (*depths.iter().min().unwrap(), *depths.iter().max().unwrap());
        let mut numbers = vec![over as i64, reach(1), min, max];
        numbers.extend(threshold.map(reach));
        numbers.push(depths.iter().sum());
        row(contig, *start, *end, &numbers)
    };
    tables.a.iter().map(row).collect()
}
