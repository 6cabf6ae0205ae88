//! The header of alignments from several files, merged as by `samtools merge`.

use std::{
    borrow::Cow,
    collections::{BTreeMap, HashMap, HashSet},
    fmt::Write as _,
};

use genomdb_genome::{Contigs, alignment::tag::TagKey};

/// The IDs of one source that are different in a merged header.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Renames {
    /// The new ID by the old one, of `@RG` lines.
    pub read_groups: HashMap<String, String>,
    /// The same of `@PG` lines.
    pub programs: HashMap<String, String>,
}

impl Renames {
    /// Returns the tags of a read that name such IDs.
    pub(crate) const fn by_tag(&self) -> [(TagKey, &HashMap<String, String>); 2] {
        [(TagKey(*b"RG"), &self.read_groups), (TagKey(*b"PG"), &self.programs)]
    }

    /// Returns a `@RG` or `@PG` line with the new IDs.
    fn apply(&self, line: &str) -> String {
        let own = if line.starts_with("@RG") { &self.read_groups } else { &self.programs };
        let keys = [("ID:", own), ("PP:", &self.programs), ("PG:", &self.programs)];
        keys.into_iter().fold(line.to_owned(), |line, (key, renamed)| match renamed.get(field(&line, key)) {
            Some(new) => with_field(&line, key, Some(new)),
            None => line,
        })
    }
}

/// Returns the value of a field of a line, as `chr1` for `SN:` of a line `@SQ`.
fn field<'a>(line: &'a str, key: &str) -> &'a str {
    line.split('\t').find_map(|field| field.strip_prefix(key)).unwrap_or_default()
}

/// Returns a line in which a field has another value, or is left out.
fn with_field(line: &str, key: &str, value: Option<&str>) -> String {
    let mut new = value.map(|value| format!("{key}{value}"));
    let fields =
        line.split('\t').filter_map(|old| if old.starts_with(key) { new.take() } else { Some(old.into()) });
    let mut fields: Vec<String> = fields.collect();
    fields.extend(new);
    fields.join("\t")
}

/// Returns a header whose `@RG` lines have gone through `change`, which may drop them.
fn changed_groups(header: &[u8], mut change: impl FnMut(&str) -> Option<String>) -> Vec<u8> {
    let mut out = Vec::with_capacity(header.len());
    for line in super::lines(header) {
        match line.starts_with(b"@RG\t") {
            true => {
                let new = change(String::from_utf8_lossy(line).trim_end_matches(['\r', '\n']));
                out.extend(new.iter().flat_map(|new| new.bytes().chain(*b"\n")));
            }
            false => out.extend_from_slice(line),
        }
    }
    out
}

/// Returns a header in which every read group is of one `sample`.
pub fn with_sample_of_reads<'a>(header: &'a [u8], sample: &str) -> Cow<'a, [u8]> {
    if genomdb_genome::header_lines(header, "@RG").all(|field| field("SM") == Some(sample)) {
        return header.into();
    }
    changed_groups(header, |line| Some(with_field(line, "SM:", Some(sample)))).into()
}

/// Returns a header with exactly these read groups, each of its sample.
pub fn with_read_groups(header: &[u8], groups: &BTreeMap<&str, Option<&str>>) -> Vec<u8> {
    let mut left = groups.clone();
    let mut out =
        changed_groups(header, |line| Some(with_field(line, "SM:", left.remove(field(line, "ID:"))?)));
    for (id, sample) in left {
        out.extend(with_field(&format!("@RG\tID:{id}"), "SM:", sample).bytes().chain(*b"\n"));
    }
    out
}

/// The header of a file of alignments, before it is merged.
#[derive(Clone, Copy, Debug)]
pub struct AlignmentHeader<'a> {
    /// The headers of the sources.
    pub sources: &'a [Vec<u8>],
    /// The contigs of the file.
    pub contigs: &'a Contigs,
    /// Whether the records are coordinate-sorted.
    pub is_sorted: bool,
    /// Whether a line names this program.
    pub has_program: bool,
    /// A key and the value that the read groups of the file have for it, as `SM:` and a sample.
    pub group: Option<(&'static str, &'a str)>,
}

impl AlignmentHeader<'_> {
    /// Returns the text, which has each line once, and the renames of each source: of different `@RG` or `@PG` lines
    /// with one ID, the later get `-2`, `-3` and so on.
    pub fn merge(&self) -> (Vec<u8>, Vec<Renames>) {
        let strings: Vec<_> = self.sources.iter().map(|header| String::from_utf8_lossy(header)).collect();
        let mut out = self.dictionary(strings.iter().flat_map(|text| text.lines()));
        // A group that is chosen by its ID has the ID that it would have beside all others.
        let is_foreign = |line: &str, by_id: bool| {
            line.starts_with("@RG")
                && self.group.is_some_and(|(key, value)| (key == "ID:") == by_id && field(line, key) != value)
        };
        let is_taken = |line: &&str| {
            !(line.starts_with("@HD\t") || line.starts_with("@SQ\t") || is_foreign(line, false))
        };
        let all = strings.iter().flat_map(|text| text.lines());
        let mut ids: HashSet<(&str, String)> =
            all.map(|line| (kind(line), field(line, "ID:").to_owned())).collect();
        let (mut defined, mut written) = (HashMap::new(), HashSet::new());
        let (mut all_renames, mut program) = (Vec::new(), String::new());
        for text in &strings {
            let (mut renames, mut own) = (Renames::default(), HashSet::new());
            // Of the lines of one source with one ID, the first counts.
            let lines = text.lines().filter(is_taken);
            let lines: Vec<_> =
                lines.filter(|line| !has_id(line) || own.insert((kind(line), field(line, "ID:")))).collect();
            for line in lines.iter().filter(|line| has_id(line)) {
                let (id, linked) = (field(line, "ID:"), renames.apply(line));
                if *defined.entry((kind(line), id)).or_insert_with(|| linked.clone()) != linked {
                    let new = (2..)
                        .map(|number| format!("{id}-{number}"))
                        .find(|new| ids.insert((kind(line), new.clone())));
                    let renamed =
                        if kind(line) == "@RG" { &mut renames.read_groups } else { &mut renames.programs };
                    renamed.extend(new.map(|new| (id.to_owned(), new)));
                }
            }
            for line in lines {
                let line = if has_id(line) { renames.apply(line) } else { line.to_owned() };
                if is_foreign(&line, true) {
                    continue;
                }
                let key = if has_id(&line) {
                    format!("{}{}", kind(&line), field(&line, "ID:"))
                } else {
                    line.clone()
                };
                if written.insert(key) {
                    if kind(&line) == "@PG" {
                        field(&line, "ID:").clone_into(&mut program);
                    }
                    out.extend([&line, "\n"]);
                }
            }
            all_renames.push(renames);
        }
        if self.has_program {
            let mut names = (1..)
                .map(|number| if number == 1 { "genomdb".to_owned() } else { format!("genomdb.{number}") });
            let id = names.find(|id| !ids.contains(&("@PG", id.clone()))).unwrap_or_default();
            let before = if program.is_empty() { String::new() } else { format!("\tPP:{program}") };
            // Writing to a string does not fail.
            let _written =
                writeln!(out, "@PG\tID:{id}\tPN:genomdb{before}\tVN:{}", env!("CARGO_PKG_VERSION"));
        }
        (out.into_bytes(), all_renames)
    }

    /// Returns the lines `@HD` and `@SQ`.
    fn dictionary<'t>(&self, lines: impl DoubleEndedIterator<Item = &'t str> + Clone) -> String {
        let version = lines.clone().find(|line| line.starts_with("@HD\t")).map(|line| field(line, "VN:"));
        let version = version.filter(|version| !version.is_empty()).unwrap_or("1.6");
        let order = if self.is_sorted { "coordinate" } else { "unknown" };
        let mut out = format!("@HD\tVN:{version}\tSO:{order}\n");
        let listed = lines.filter(|line| line.starts_with("@SQ\t")).rev();
        let listed: HashMap<&str, &str> = listed.map(|line| (field(line, "SN:"), line)).collect();
        for contig in self.contigs.iter() {
            let _written = match listed.get(&*contig.name) {
                Some(line) => writeln!(out, "{line}"),
                None => writeln!(out, "@SQ\tSN:{}\tLN:{}", contig.name, contig.length.unwrap_or_default()),
            };
        }
        out
    }
}

fn kind(line: &str) -> &str {
    line.get(..3).unwrap_or_default()
}

fn has_id(line: &str) -> bool {
    matches!(kind(line), "@RG" | "@PG")
}

#[cfg(test)]
mod tests {
    use genomdb_genome::Contig;

    use super::*;

    fn merge(headers: &[&str], group: Option<(&'static str, &str)>) -> (String, Vec<Renames>) {
        let contig = |name: &str| Contig { name: name.into(), length: Some(9), md5: None };
        let contigs = &Contigs::new(["a", "b"].map(contig)).unwrap();
        let sources: Vec<_> = headers.iter().map(|header| header.replace('|', "\t").into_bytes()).collect();
        let header = AlignmentHeader {
            sources: &sources,
            contigs,
            is_sorted: true,
            has_program: group.is_none(),
            group,
        };
        let (text, renames) = header.merge();
        (String::from_utf8(text).unwrap().replace('\t', "|"), renames)
    }

    const FIRST: &str = "@HD|VN:1.5|SO:queryname\n@SQ|SN:a|LN:9|M5:x\n@RG|ID:1|SM:s\n@PG|ID:bwa\n@CO|x\n";

    #[test]
    fn every_line_appears_once() {
        let second = "@SQ|SN:b|LN:9\n@SQ|SN:a|LN:9\n@RG|ID:2|SM:t\n@PG|ID:bwa\n@PG|ID:genomdb|PP:bwa\n";
        let version = env!("CARGO_PKG_VERSION");
        let expected = format!(
            "@HD|VN:1.5|SO:coordinate\n@SQ|SN:a|LN:9|M5:x\n@SQ|SN:b|LN:9\n@RG|ID:1|SM:s\n@PG|ID:bwa\n@CO|x\n@RG|ID:2|SM:t\n\
             @PG|ID:genomdb|PP:bwa\n@PG|ID:genomdb.2|PN:genomdb|PP:genomdb|VN:{version}\n"
        );
        assert_eq!(merge(&[FIRST, second], None).0, expected);
        let (merged, _) = merge(&[FIRST, second], Some(("SM:", "t")));
        assert!(
            merged.contains("ID:2") && !merged.contains("ID:1") && merged.ends_with("PP:bwa\n"),
            "{merged}"
        );
    }

    #[test]
    fn different_lines_get_different_ids() {
        let second = "@RG|ID:1|SM:t|PG:bwa\n@RG|ID:1-2\n@PG|ID:bwa|CL:other\n@PG|ID:sort|PP:bwa\n";
        let (merged, renames) = merge(&[FIRST, second], None);
        let expected = "@RG|ID:1-3|SM:t|PG:bwa-2\n@RG|ID:1-2\n@PG|ID:bwa-2|CL:other\n@PG|ID:sort|PP:bwa-2\n";
        assert!(merged.contains(expected), "{merged}");
        assert_eq!((&renames[0], renames[1].read_groups["1"].as_str()), (&Renames::default(), "1-3"));
    }
}
