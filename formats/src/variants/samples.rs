//! A line of a VCF with the calls of some of its samples.

use genomdb_genome::variant::Calls;

use super::packed_line;

/// The columns before the calls: that of INFO, and the number of all.
const INFO: usize = 7;
const FIXED: usize = 9;

/// The fields of INFO that count the alleles of the calls, each with its `=`.
pub(crate) const COUNTED_FIELDS: [&[u8]; 2] = [b"AC=", b"AN="];

/// Appends a line, or the one that names the columns, with only the samples at the indexes `chosen`, from 0.
///
/// AC and AN count the alleles of these samples. Other fields of INFO stay as they are. Without any sample, FORMAT goes
/// as well.
pub fn put_samples(line: &[u8], chosen: &[usize], out: &mut Vec<u8>) {
    let mut columns = Vec::with_capacity(FIXED + chosen.len());
    columns.extend(genomdb_kernels::split(line, b'\t'));
    let Some((fixed, calls)) = columns.split_at_checked(FIXED) else { return out.extend_from_slice(line) };
    let calls: Vec<&[u8]> = chosen.iter().map(|&sample| calls.get(sample).copied().unwrap_or(b".")).collect();
    for (index, column) in fixed.iter().take(if calls.is_empty() { FIXED - 1 } else { FIXED }).enumerate() {
        if index > 0 {
            out.push(b'\t');
        }
        match index {
            INFO => put_info(column, || counts_of_columns(fixed, &calls), out),
            _ => out.extend_from_slice(column),
        }
    }
    for call in calls {
        out.push(b'\t');
        genomdb_kernels::append(call, out);
    }
}

/// Appends a line of a file with so many `samples`, in which some `fields` count the alleles of its calls, or of other
/// packed `genotypes` if these are given. The line may be [packed](packed_line).
pub(crate) fn put_recounted(
    line: &[u8],
    (samples, genotypes): (usize, Option<&[u8]>),
    fields: &[&[u8]],
    out: &mut Vec<u8>,
) {
    let mut columns = genomdb_kernels::split(line, b'\t');
    let mut fixed: Vec<&[u8]> = columns.by_ref().take(FIXED).collect();
    let info = fixed.get(INFO).copied().unwrap_or_default();
    let start = fixed.iter().take(INFO).map(|column| column.len() + 1).sum::<usize>();
    let counted = || {
        let own = packed_line::split(line, samples).map(|(_, packed)| packed.bytes());
        let Some(packed) = genotypes.or(own.as_deref()) else {
            return counts(&fixed, columns.map(|call| (call, 1)));
        };
        fixed.truncate(FIXED - 1);
        fixed.push(b"GT");
        counts(&fixed, Calls::of(packed).genotypes())
    };
    out.extend_from_slice(line.get(..start).unwrap_or(line));
    put_fields(info, fields, counted, out);
    out.extend_from_slice(line.get(start + info.len()..).unwrap_or_default());
}

/// Appends INFO with AC and AN of the calls of each allele; without genotypes, these are left out.
pub(super) fn put_info(info: &[u8], counts: impl FnOnce() -> Option<Vec<usize>>, out: &mut Vec<u8>) {
    put_fields(info, &COUNTED_FIELDS, counts, out);
}

/// As [`put_info`], for some of these `fields`.
fn put_fields(info: &[u8], fields: &[&[u8]], counts: impl FnOnce() -> Option<Vec<usize>>, out: &mut Vec<u8>) {
    let start = out.len();
    let is_count = |field: &[u8]| fields.iter().any(|key| field.starts_with(key));
    if !info.split(|&byte| byte == b';').any(is_count) {
        return out.extend_from_slice(info);
    }
    let counts = counts();
    for field in info.split(|&byte| byte == b';') {
        let of_calls = match (&counts, is_count(field)) {
            (None, true) => continue,
            // A record without ALT has no allele to count.
            (Some(counts), true) if counts.len() == 1 && field.starts_with(b"AC=") => continue,
            (Some(counts), true) => Some(if field.starts_with(b"AC=") {
                let counts: Vec<String> = counts.iter().skip(1).map(usize::to_string).collect();
                format!("AC={}", counts.join(","))
            } else {
                format!("AN={}", counts.iter().sum::<usize>())
            }),
            (_, false) => None,
        };
        if out.len() > start {
            out.push(b';');
        }
        out.extend_from_slice(of_calls.as_ref().map_or(field, String::as_bytes));
    }
    if out.len() == start {
        out.push(b'.');
    }
}

/// As [`counts`], for the columns of a line.
pub(super) fn counts_of_columns(fixed: &[&[u8]], calls: &[&[u8]]) -> Option<Vec<usize>> {
    counts(fixed, calls.iter().map(|call| (*call, 1)))
}

/// Counts the calls of each allele, that of the reference first; `None` if the calls have no genotypes. Each call comes with
/// the number of samples that have it.
pub(super) fn counts<'c>(
    fixed: &[&[u8]],
    calls: impl Iterator<Item = (&'c [u8], u32)>,
) -> Option<Vec<usize>> {
    let (&alternatives, format) = (fixed.get(4)?, fixed.get(FIXED - 1)?);
    let index = format.split(|&byte| byte == b':').position(|id| id == b"GT")?;
    let alleles = if alternatives == b"." { 0 } else { alternatives.split(|&byte| byte == b',').count() };
    let mut counts = vec![0; alleles + 1];
    for (call, samples) in calls {
        if let (0, [first @ b'0'..=b'9', b'|' | b'/', second @ b'0'..=b'9', rest @ ..]) = (index, call)
            && matches!(rest, [] | [b':', ..])
        {
            for allele in [first, second] {
                counts
                    .get_mut(usize::from(allele - b'0'))
                    .into_iter()
                    .for_each(|count| *count += samples as usize);
            }
            continue;
        }
        let genotype = call.split(|&byte| byte == b':').nth(index).unwrap_or_default();
        for allele in genotype.split(|byte| matches!(byte, b'|' | b'/')) {
            let allele = std::str::from_utf8(allele).ok().and_then(|allele| allele.parse::<usize>().ok());
            allele
                .and_then(|allele| counts.get_mut(allele))
                .into_iter()
                .for_each(|count| *count += samples as usize);
        }
    }
    Some(counts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_calls_of_some_samples_are_counted_anew() {
        let check = |line: &str, chosen: &[usize], expected: &str| {
            let mut out = Vec::new();
            put_samples(line.replace(' ', "\t").as_bytes(), chosen, &mut out);
            assert_eq!(String::from_utf8(out).unwrap().replace('\t', " "), expected);
        };
        let names = "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT A B C";
        check(names, &[2, 0], "#CHROM POS ID REF ALT QUAL FILTER INFO FORMAT C A");
        check(names, &[], "#CHROM POS ID REF ALT QUAL FILTER INFO");
        let line = "1 5 . A C,T . . AC=2,1;DB;AN=6;AF=0.3,0.2 DP:GT 1:0|1 2:1/2 3:.";
        check(line, &[1], "1 5 . A C,T . . AC=1,1;DB;AN=2;AF=0.3,0.2 DP:GT 2:1/2");
        check(line, &[2, 0], "1 5 . A C,T . . AC=1,0;DB;AN=2;AF=0.3,0.2 DP:GT 3:. 1:0|1");
        check("1 5 . A . . . AN=4 DP 1 2 3", &[0], "1 5 . A . . . . DP 1");
        check("1 5 . A . . . AN=4", &[0], "1 5 . A . . . AN=4");
    }
}
