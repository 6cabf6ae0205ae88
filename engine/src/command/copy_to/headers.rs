//! The header of a file with records of one file or of several.

use std::{
    collections::{HashMap, HashSet},
    fmt::Write as _,
};

use genomdb_genome::Contigs;

use super::origins::Origin;

/// The alignments that a file takes, as far as its header tells.
#[derive(Clone, Copy, Debug)]
pub(super) struct Taken<'a> {
    /// Whether they are in the order of their places.
    pub(super) is_in_order: bool,
    /// Whether a line names this program.
    pub(super) has_program: bool,
    /// A field of the lines of read groups and its value, if others have no reads in the file: `SM:` and a sample.
    pub(super) group: Option<(&'static str, &'a str)>,
}

/// Returns the value of a field of a line, as `chr1` for `SN:` of a line `@SQ`.
fn field<'a>(line: &'a str, key: &str) -> &'a str {
    line.split('\t').find_map(|field| field.strip_prefix(key)).unwrap_or_default()
}

/// Joins the headers of alignments: the contigs of their table, and every other line once.
pub(super) fn of_alignments(
    headers: &[&[u8]],
    contigs: &Contigs,
    taken: Taken<'_>,
) -> Result<Vec<u8>, String> {
    let texts: Vec<_> = headers.iter().map(|header| String::from_utf8_lossy(header)).collect();
    let lines = || texts.iter().flat_map(|text| text.lines());
    let version = lines().find(|line| line.starts_with("@HD\t")).map(|line| field(line, "VN:"));
    let version = version.filter(|version| !version.is_empty()).unwrap_or("1.6");
    let order = if taken.is_in_order { "coordinate" } else { "unknown" };
    let mut out = format!("@HD\tVN:{version}\tSO:{order}\n");
    let listed: Vec<_> = lines().filter(|line| line.starts_with("@SQ\t")).collect();
    let mut listed: HashMap<&str, &str> =
        listed.into_iter().rev().map(|line| (field(line, "SN:"), line)).collect();
    for contig in contigs.iter() {
        // Writing to a text does not fail.
        let _written = match listed.remove(&*contig.name) {
            Some(line) => writeln!(out, "{line}"),
            None => writeln!(out, "@SQ\tSN:{}\tLN:{}", contig.name, contig.length.unwrap_or_default()),
        };
    }
    let mut known: HashMap<(&str, &str), &str> = HashMap::new();
    let mut program = "";
    for line in lines().filter(|line| !line.starts_with("@HD\t") && !line.starts_with("@SQ\t")) {
        let kind = line.get(..3).unwrap_or_default();
        let id = if kind == "@CO" { line } else { field(line, "ID:") };
        if kind == "@RG" && taken.group.is_some_and(|(key, value)| field(line, key) != value) {
            continue;
        }
        match known.insert((kind, id), line) {
            Some(before) if before == line => continue,
            Some(_) => {
                return Err(format!("the files of the table have different {kind} lines with the ID `{id}`"));
            }
            None => {}
        }
        if kind == "@PG" {
            program = id;
        }
        let _written = writeln!(out, "{line}");
    }
    if taken.has_program {
        let ids =
            (1..).map(|number| if number == 1 { "genomdb".to_owned() } else { format!("genomdb.{number}") });
        let id = ids.into_iter().find(|id| !known.contains_key(&("@PG", id.as_str()))).unwrap_or_default();
        let before = if program.is_empty() { String::new() } else { format!("\tPP:{program}") };
        let _written = writeln!(out, "@PG\tID:{id}\tPN:genomdb{before}\tVN:{}", env!("CARGO_PKG_VERSION"));
    }
    Ok(out.into_bytes())
}

/// Returns the header of a VCF with the variants of some files, whose samples must be the same.
pub(super) fn of_variants(files: &[Origin], contigs: &Contigs) -> Result<Vec<u8>, String> {
    let Some((first, others)) = files.split_first() else { return Ok(Vec::new()) };
    if others.is_empty() {
        return Ok(first.header.clone());
    }
    if let Some(other) = others.iter().find(|other| other.summary.samples != first.summary.samples) {
        return Err(format!(
            "the variants come from {} files, of which '{}' and '{}' have different samples",
            files.len(),
            first.summary.name,
            other.summary.name
        ));
    }
    let texts: Vec<_> = files.iter().map(|file| String::from_utf8_lossy(&file.header)).collect();
    let lines = || texts.iter().flat_map(|text| text.lines());
    let is_version = |line: &&str| line.starts_with("##fileformat=");
    let mut out: Vec<String> = lines().filter(is_version).max().into_iter().map(str::to_owned).collect();
    // The places of the lines that define something, by what they define.
    let mut known: HashMap<(&str, &str), usize> = HashMap::new();
    let mut seen = HashSet::new();
    let mut lengths: HashMap<&str, &str> = HashMap::new();
    for line in lines().filter(|line| line.starts_with("##") && !is_version(line)) {
        match definition(line) {
            Some(("contig", name)) => {
                lengths.entry(name).or_insert(line);
            }
            Some(defined) => match known.get(&defined).and_then(|place| out.get_mut(*place)) {
                Some(before) => *before = wider(before, line),
                None => {
                    known.insert(defined, out.len());
                    out.push(line.to_owned());
                }
            },
            None if seen.insert(line) => out.push(line.to_owned()),
            None => {}
        }
    }
    let of_contig = |name: &str| match lengths.get(name) {
        Some(line) => (*line).to_owned(),
        None => format!("##contig=<ID={name}>"),
    };
    out.extend(contigs.iter().map(|contig| of_contig(&contig.name)));
    out.extend(lines().find(|line| line.starts_with("#CHROM")).map(str::to_owned));
    Ok((out.join("\n") + "\n").into_bytes())
}

/// Reads what a line like `##INFO=<ID=DP,…>` defines: `INFO` and `DP`.
fn definition(line: &str) -> Option<(&str, &str)> {
    let (kind, rest) = line.strip_prefix("##")?.split_once("=<ID=")?;
    Some((kind, rest.split([',', '>']).next().unwrap_or_default()))
}

/// Returns a definition that holds the values of both: of two types the wider one, of two numbers any.
fn wider(first: &str, second: &str) -> String {
    /// The types, each behind those whose values it can hold.
    const TYPES: [&str; 5] = ["Flag", "Integer", "Float", "Character", "String"];
    let value = |line: &'_ str, key: &str| -> Option<String> {
        let (_, rest) = line.split_once(key)?;
        Some(rest.split([',', '>']).next()?.to_owned())
    };
    let place = |kind: &Option<String>| TYPES.iter().position(|known| kind.as_deref() == Some(known));
    let mut line = first.to_owned();
    let kinds = [value(first, ",Type="), value(second, ",Type=")];
    if let [Some(before), Some(other)] = &kinds
        && place(&kinds[0]) < place(&kinds[1])
    {
        line = line.replacen(&format!(",Type={before}"), &format!(",Type={other}"), 1);
    }
    if let (Some(before), Some(other)) = (value(first, ",Number="), value(second, ",Number="))
        && before != other
    {
        line = line.replacen(&format!(",Number={before}"), ",Number=.", 1);
    }
    line
}

/// Returns the lines before the features of some files.
pub(super) fn of_features(files: &[Origin]) -> Vec<u8> {
    // A NUL stands between the lines before the first and those behind the last feature.
    let before = |file: &'_ Origin| file.header.split(|&byte| byte == 0).next().unwrap_or_default().to_vec();
    let [only] = files else {
        let (mut out, mut seen) = (Vec::new(), HashSet::new());
        for line in files.iter().flat_map(|file| lines_of(&before(file))) {
            // Settings of one track would hold for the features of all files.
            let is_of_track = [b"track".as_slice(), b"browser"].iter().any(|word| line.starts_with(word));
            if !is_of_track && seen.insert(line.clone()) {
                out.extend(line);
            }
        }
        return out;
    };
    before(only)
}

fn lines_of(text: &[u8]) -> Vec<Vec<u8>> {
    text.split_inclusive(|&byte| byte == b'\n').map(<[u8]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use genomdb_genome::Contig;

    use super::*;

    fn contigs() -> Contigs {
        let contig = |name: &str| Contig { name: name.into(), length: Some(9), md5: None };
        Contigs::new(["a", "b"].map(contig)).unwrap()
    }

    fn merge(headers: &[&str], taken: Taken<'_>) -> Result<String, String> {
        let headers: Vec<_> = headers.iter().map(|header| header.replace('|', "\t")).collect();
        let headers: Vec<_> = headers.iter().map(String::as_bytes).collect();
        let merged = of_alignments(&headers, &contigs(), taken)?;
        Ok(String::from_utf8(merged).unwrap().replace('\t', "|"))
    }

    const ALL: Taken<'_> = Taken { is_in_order: true, has_program: true, group: None };

    #[test]
    fn every_line_stands_once() {
        let first = "@HD|VN:1.5|SO:queryname\n@SQ|SN:a|LN:9|M5:x\n@RG|ID:1|SM:s\n@PG|ID:bwa\n@CO|x\n";
        let second = "@SQ|SN:b|LN:9\n@SQ|SN:a|LN:9\n@RG|ID:2|SM:t\n@PG|ID:bwa\n@PG|ID:genomdb|PP:bwa\n";
        let version = env!("CARGO_PKG_VERSION");
        let expected = format!(
            "@HD|VN:1.5|SO:coordinate\n@SQ|SN:a|LN:9|M5:x\n@SQ|SN:b|LN:9\n@RG|ID:1|SM:s\n@PG|ID:bwa\n@CO|x\n@RG|ID:2|SM:t\n\
             @PG|ID:genomdb|PP:bwa\n@PG|ID:genomdb.2|PN:genomdb|PP:genomdb|VN:{version}\n"
        );
        assert_eq!(merge(&[first, second], ALL), Ok(expected));
        let of_one = Taken { has_program: false, group: Some(("SM:", "t")), ..ALL };
        let merged = merge(&[first, second], of_one).unwrap();
        assert!(
            merged.contains("ID:2") && !merged.contains("ID:1") && merged.ends_with("PP:bwa\n"),
            "{merged}"
        );
        let other = "@RG|ID:1|SM:other\n";
        assert!(merge(&[first, other], ALL).unwrap_err().contains("@RG lines with the ID `1`"));
    }

    #[test]
    fn definitions_hold_the_values_of_all_files() {
        let line =
            |number: &str, kind: &str| format!("##INFO=<ID=X,Number={number},Type={kind},Description=\"a\">");
        assert_eq!(wider(&line("1", "Integer"), &line("1", "Float")), line("1", "Float"));
        assert_eq!(wider(&line("1", "String"), &line("A", "Float")), line(".", "String"));
        assert_eq!(definition(&line("1", "Float")), Some(("INFO", "X")));
        assert_eq!(definition("##reference=x"), None);
    }
}
