//! Detects a format of features from the first lines of a file, and from its name where these leave a doubt.

use std::collections::HashSet;

use genomdb_genome::feature::FeatureFormat;

use super::{
    is_comment,
    line::{Fields, whole},
    wiggle::is_declaration,
};

/// The most records that are looked at.
const RECORDS_MAX: usize = 1000;

/// The columns of a record.
type Record<'a> = Vec<&'a [u8]>;

/// Whether a text that begins with a SAM header is an interval list. A long header leaves only the name to tell.
pub(crate) fn is_interval_list(first: &[u8], named: Option<FeatureFormat>) -> bool {
    let mut lines = first.split(|&byte| byte == b'\n').map(<[u8]>::trim_ascii);
    match lines.find(|line| !line.is_empty() && !line.starts_with(b"@")) {
        Some(line) => matches!(Fields::new(line).collect::<Record<'_>>()[..],
            [_, start, end, b"+" | b"-", ..] if is_whole(start) && is_whole(end)),
        None => named == Some(FeatureFormat::IntervalList),
    }
}

/// Returns the format of a text that begins with `first`; `None` if it holds no features. `named` is the format of its
/// file extension.
pub(crate) fn format_of(first: &[u8], named: Option<FeatureFormat>) -> Option<FeatureFormat> {
    let mut lines = first.split(|&byte| byte == b'\n' || byte == b'\r').peekable();
    let (mut declared, mut has_track, mut names) = (None, false, &b""[..]);
    while let Some(line) = lines.next_if(|line| is_comment(line)) {
        has_track |= line.starts_with(b"track") || line.starts_with(b"browser");
        declared = declared.or_else(|| declared_format(line));
        names = if line.is_empty() { names } else { line };
    }
    match lines.peek() {
        // A file may have no feature.
        None => return declared.or(has_track.then_some(FeatureFormat::Bed)).or(named),
        Some(line) if is_declaration(line) => return Some(FeatureFormat::Wiggle),
        Some(_) => {}
    }
    let records = lines.filter(|line| !is_comment(line)).take(RECORDS_MAX);
    let mut records: Vec<Record<'_>> =
        records.map(|line| Fields::new(line).map(<[u8]>::trim_ascii).collect()).collect();
    // The last line may be cut off.
    if records.len() > 1 && !first.ends_with(b"\n") {
        records.pop();
    }
    let may_be_bed =
        || named.or(declared).is_some() || !(is_matrix(&records) || is_one_based(names, &records));
    gff(&records, declared, named)
        .or_else(|| paf(&records))
        .or_else(|| bed(&records, declared, named).filter(|_| may_be_bed()))
}

fn paf(records: &[Record<'_>]) -> Option<FeatureFormat> {
    let is_alignment = |fields: &Record<'_>| {
        matches!(fields.get(4).copied(), Some(b"+" | b"-" | b"*"))
            && [1, 2, 3, 6, 7, 8, 9, 10, 11]
                .iter()
                .all(|index| fields.get(*index).is_some_and(|field| is_whole(field)))
    };
    // In a BED with these columns, the end would come after the start.
    let is_paf = is_alignment(records.first()?) && records.iter().any(|fields| is_reversed(fields, 1));
    is_paf.then_some(FeatureFormat::Paf)
}

/// Reads the format that a line before the first feature names.
fn declared_format(line: &[u8]) -> Option<FeatureFormat> {
    if line.starts_with(b"##gff-version 3") || line.starts_with(b"##gff-version   3") {
        return Some(FeatureFormat::Gff3);
    }
    let line = std::str::from_utf8(line.strip_prefix(b"track")?).ok()?;
    let kind = line.split_ascii_whitespace().find_map(|word| word.strip_prefix("type="))?;
    FeatureFormat::of_name(kind.trim_matches(['"', '\'']))
}

fn gff(
    records: &[Record<'_>],
    declared: Option<FeatureFormat>,
    named: Option<FeatureFormat>,
) -> Option<FeatureFormat> {
    use FeatureFormat::{Gff3, Gtf};
    let &[_, _, _, start, end, _, strand, _, ..] = records.first()?.as_slice() else { return None };
    if !(is_whole(start) && is_whole(end) && matches!(strand, b"+" | b"-" | b"." | b"?")) {
        return None;
    }
    // Some programs write a bare name as the attributes of a gene.
    let separator =
        records.iter().find_map(|fields| fields.get(8)?.iter().find(|byte| matches!(byte, b'=' | b' ')));
    let is_gtf =
        declared != Some(Gff3) && separator.map_or(named == Some(Gtf), |separator| *separator == b' ');
    Some(if is_gtf { Gtf } else { Gff3 })
}

fn bed(
    records: &[Record<'_>],
    declared: Option<FeatureFormat>,
    named: Option<FeatureFormat>,
) -> Option<FeatureFormat> {
    use FeatureFormat::{Bed, BedGraph, BedMethyl, Bedpe, BroadPeak, NarrowPeak};
    let &[_, start, end, ref rest @ ..] = records.first()?.as_slice() else { return None };
    position(start).and(position(end))?;
    let declared = declared.filter(|declared| matches!(declared, BedGraph | NarrowPeak | BroadPeak));
    Some(declared.unwrap_or_else(|| match *rest {
        [value] if is_number(value) => BedGraph,
        [_, _, _, _, _, _, ref counts @ ..] if are_modifications(counts, named == Some(BedMethyl)) => {
            BedMethyl
        }
        [_, start, end, ..]
            if position(start).and(position(end)).is_some()
                && (named == Some(Bedpe) || are_pairs(records)) =>
        {
            Bedpe
        }
        [_, _, _, signal, p, q, peak]
            if [signal, p, q, peak].into_iter().all(is_number) && has_strands(records) =>
        {
            NarrowPeak
        }
        [_, _, _, signal, p, q]
            if [signal, p, q].into_iter().all(is_number)
                && has_strands(records)
                && (named == Some(BroadPeak) || !(is_whole(signal) && is_whole(p))) =>
        {
            BroadPeak
        }
        _ => Bed,
    }))
}

/// Whether the columns after the ninth are the nine counts of modkit, or in a file so named also the two of ENCODE.
fn are_modifications(columns: &[&[u8]], is_named: bool) -> bool {
    let counts: Vec<_> = columns.iter().flat_map(|column| column.split(|byte| *byte == b' ')).collect();
    match counts[..] {
        _ if !counts.iter().all(|count| is_number(count)) => false,
        [_, _, ..] if is_named => true,
        // The second is a percentage, where BED12 has the sizes of blocks.
        [_, percent, _, _, _, _, _, _, _] => percent.contains(&b'.'),
        _ => false,
    }
}

fn position(field: &[u8]) -> Option<i64> {
    let text = std::str::from_utf8(field).ok()?;
    text.parse().ok().filter(|_| !text.starts_with('+')).or_else(|| whole(text))
}

/// Whether the start in that column is greater than the end after it.
fn is_reversed(fields: &Record<'_>, start: usize) -> bool {
    let number = |index: usize| position(fields.get(index)?);
    number(start).zip(number(start + 1)).is_some_and(|(start, end)| start > end)
}

/// Whether the records are counts by name: each has a name of its own and numbers, which are not all intervals.
fn is_matrix(records: &[Record<'_>]) -> bool {
    let mut names = HashSet::new();
    records.len() > 1
        && records.iter().any(|fields| is_reversed(fields, 1))
        && records
            .iter()
            .all(|fields| names.insert(fields.first()) && fields.iter().skip(1).all(|field| is_number(field)))
}

/// Whether the records are a table with 1-based positions, as `samtools coverage`, `samtools depth` and STAR write it.
/// `names` is the comment before them.
fn is_one_based(names: &[u8], records: &[Record<'_>]) -> bool {
    let second = Fields::new(names).nth(1).filter(|_| names.contains(&b'\t')).unwrap_or_default();
    if [&b"pos"[..], b"position", b"startpos"].iter().any(|name| second.eq_ignore_ascii_case(name))
        || records.iter().all(is_coverage)
    {
        return true;
    }
    let rows = records.iter().map(|fields| fields.iter().skip(1).map(|field| position(field)).collect());
    let Some(rows): Option<Vec<Vec<i64>>> = rows.collect() else { return false };
    // The strand, the motif, and whether the intron is annotated.
    let are_junctions = rows.iter().all(|row| matches!(row[..], [(1..), _, 0..=2, 0..=6, 0..=1, _, _, _]));
    let reversed = records.iter().filter(|fields| is_reversed(fields, 1)).count();
    // In a BED whose starts advance base by base, the ends do the same.
    let steps = |column| {
        rows.array_windows()
            .filter(|[a, b]| a.get(column).map(|own: &i64| own.saturating_add(1)) == b.get(column).copied())
            .count()
    };
    are_junctions
        || rows.len() > 1 && 2 * reversed > rows.len()
        || 10 * steps(0) >= 9 * rows.len() && 2 * steps(1) < rows.len()
}

/// Whether a record has the nine columns of `samtools coverage`, in which the sixth is the fifth in percent of the length.
fn is_coverage(fields: &Record<'_>) -> bool {
    let numbers: Option<Vec<f64>> =
        fields.iter().skip(1).map(|field| str::from_utf8(field).ok()?.parse().ok()).collect();
    matches!(numbers.as_deref(), Some(&[first, last, _, covered, percent, _, _, _])
        if first >= 1.0 && (100.0 * covered / (last - first + 1.0) - percent).abs() < 1e-3)
}

/// Whether columns 4 to 6 are second intervals, and not a name with two counts.
fn are_pairs(records: &[Record<'_>]) -> bool {
    /// Returns `chr` for `chr12` and `chrX`, and nothing for `12` and `X`.
    fn family(name: &[u8]) -> &[u8] {
        let number =
            name.iter().rev().take_while(|byte| byte.is_ascii_digit() || b"XYMTIV".contains(byte)).count();
        name.get(..name.len() - number).unwrap_or_default()
    }
    let column = |index: usize| records.iter().filter_map(move |fields| fields.get(index).copied());
    let families: HashSet<&[u8]> = column(0).map(family).collect();
    let is_contig =
        |name: &[u8]| name == b"." || families.contains(family(name)) || families.contains(&b"."[..]);
    // A damaged BEDPE has few reversed intervals, and counts have many.
    let reversed = records.iter().filter(|fields| is_reversed(fields, 4)).count();
    2 * column(3).filter(|name| is_contig(name)).count() >= records.len() && 10 * reversed <= records.len()
}

/// Whether column 6 holds strands, and not counts.
fn has_strands(records: &[Record<'_>]) -> bool {
    !records.iter().all(|fields| fields.get(5).is_some_and(|strand| is_number(strand)))
}

fn is_whole(field: &[u8]) -> bool {
    !field.is_empty() && field.iter().all(u8::is_ascii_digit)
}

fn is_number(field: &[u8]) -> bool {
    std::str::from_utf8(field).is_ok_and(|field| field.parse::<f64>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_features_decide() {
        use FeatureFormat::{Bed, BedGraph, Bedpe, BroadPeak, Gff3, Gtf, NarrowPeak, Wiggle};
        for (text, expected) in [
            ("chr1\t1\t2", Some(Bed)),
            ("track type=wiggle_0\nfixedStep chrom=chr1 start=1\n2.5\n", Some(Wiggle)),
            ("chr1 1 2 name\n", Some(Bed)),
            ("# c\r\nbrowser position chr1\r\ntrack name=x\r\nchr1\t1\t2\tn\t0\t+\r\n", Some(Bed)),
            ("chr1\t1\t2\t0.5", Some(BedGraph)),
            ("track type=bedGraph\nchr1\t1\t2\tx", Some(BedGraph)),
            ("chr1\t1\t2\tp\t0\t.\t5.1\t2\t-1\t3", Some(NarrowPeak)),
            ("chr1\t1\t2\tp\t0\t.\t5.1\t2\t-1", Some(BroadPeak)),
            ("chr1\t1\t9\tp\t0\t+\t2\t5\t0", Some(Bed)),
            ("chr1\t1\t9\tp\t0\t+\t2\t5\t255,0,0\t1\t8\t0", Some(Bed)),
            ("chr1\t1\t9\tchr2\t5\t7\tpair", Some(Bedpe)),
            (".\t-1\t-1\tchr2\t5\t7\tpair", Some(Bedpe)),
            ("chr1\tx\tgene\t1\t9\t.\t+\t.\tID=1", Some(Gff3)),
            ("chr1\tx\tgene\t1\t9\t.\t+\t.\tgene_id \"1\"", Some(Gtf)),
            ("##gff-version 3\nchr1\tx\tgene\t1\t9\t.\t+\t.\tno attribute", Some(Gff3)),
            ("##gff-version 3\n", Some(Gff3)),
            ("track name=x\n", Some(Bed)),
            ("chr1\t8e02\t830", Some(Bed)),
            ("chr1\t100\t200\tpeak1\t12\t30\t7\n", Some(Bed)),
            ("1\t100\t200\t3\t12\t30\n1\t300\t400\t4\t5\t0\n", Some(Bed)),
            ("chr1\t100\t200\tpeak1\t12\t30\t7\t1\t2\t3\n", Some(Bed)),
            ("1\t1\t9\tX\t5\t7\n", Some(Bedpe)),
            ("c\tx\tgene\t1\t9\t.\t+\t.\tg1\nc\tx\tCDS\t1\t9\t.\t+\t0\tgene_id \"g1\";\n", Some(Gtf)),
            ("N_unmapped\t50\t50\t50\nG1\t30\t1\t29\n", None),
            ("chr1\t5\t9\nchr1\t30\t1\n", Some(Bed)),
            ("chr1\t1", None),
            ("hello world 1 2", None),
            ("", None),
        ] {
            assert_eq!(format_of(text.as_bytes(), None), expected, "{text}");
        }
    }
}
