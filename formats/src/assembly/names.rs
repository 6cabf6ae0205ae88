//! Other names of a reference's sequences: `1` and `NC_000001.11` for `chr1`.

use std::{collections::HashMap, path::Path};

use crate::text::decode;

/// Names that a file lists as those of the same sequence.
///
/// Two forms are read, both with tabs: `chromAlias.txt` of UCSC, and the assembly report of NCBI.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Aliases {
    /// The names of each sequence.
    sequences: Vec<Vec<String>>,
    by_name: HashMap<String, usize>,
}

/// The columns of an assembly report that hold names.
const REPORT_NAMES: [&str; 4] = ["Sequence-Name", "GenBank-Accn", "RefSeq-Accn", "UCSC-style-name"];

impl Aliases {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// A reason, if it cannot be read or lists no names.
    pub fn read(path: &Path) -> Result<Self, String> {
        let named = |reason: &dyn std::fmt::Display| format!("`{}`: {reason}", path.display());
        let bytes = std::fs::read(path).map_err(|error| named(&error))?;
        let found = Self::parse(&decode(&bytes).map_err(|error| named(&error))?);
        if found.by_name.is_empty() {
            return Err(named(&"it lists no names, with tabs between those of one sequence"));
        }
        Ok(found)
    }

    fn parse(text: &str) -> Self {
        let mut aliases = Self::default();
        let mut columns: Option<Vec<usize>> = None;
        for line in text.lines() {
            if let Some(comment) = line.strip_prefix('#') {
                let head = comment.trim().split('\t').enumerate();
                let names: Vec<_> = head.filter(|(_, name)| REPORT_NAMES.contains(name)).collect();
                if names.len() > 1 {
                    columns = Some(names.into_iter().map(|(index, _)| index).collect());
                }
                continue;
            }
            let cells = line.split('\t').enumerate();
            let is_name = |index: &usize| columns.as_ref().is_none_or(|columns| columns.contains(index));
            let names = cells.filter(|(index, _)| is_name(index)).map(|(_, name)| name.trim());
            let names: Vec<String> =
                names.filter(|name| !name.is_empty() && *name != "na").map(str::to_owned).collect();
            if names.len() > 1 {
                let index = aliases.sequences.len();
                aliases.by_name.extend(names.iter().map(|name| (name.clone(), index)));
                aliases.sequences.push(names);
            }
        }
        aliases
    }

    fn names_for(&self, name: &str) -> &[String] {
        let found = self.by_name.get(name).and_then(|index| self.sequences.get(*index));
        found.map(Vec::as_slice).unwrap_or_default()
    }
}

/// Returns the other names of a sequence: those in a file, in its description, and with or without `chr`.
pub(super) fn aliases_of(name: &str, description: &str, aliases: &Aliases) -> Vec<String> {
    let mut names: Vec<String> = vec![name.to_owned()];
    let mut add = |other: &str| {
        // Commas divide the names in a header.
        if !other.is_empty() && !other.contains([',', ' ', '\t']) && !names.iter().any(|name| name == other) {
            names.push(other.to_owned());
        }
    };
    aliases.names_for(name).iter().for_each(|other| add(other));
    let accession = description.split([' ', '\t']).find_map(|word| word.strip_prefix("AC:"));
    accession.into_iter().for_each(&mut add);
    let number = name_in_description(description).or_else(|| chromosome(name));
    if let Some(number) = number {
        let (plain, with_chr) = match number {
            "M" | "MT" => ("MT".to_owned(), "chrM".to_owned()),
            number => (number.to_owned(), format!("chr{number}")),
        };
        add(&plain);
        add(&with_chr);
    }
    names.split_off(1)
}

/// Returns the chromosome that a name stands for, without `chr`.
fn chromosome(name: &str) -> Option<&str> {
    let number = name.strip_prefix("chr").unwrap_or(name);
    let is_number = number.len() < 3 && number.bytes().all(|byte| byte.is_ascii_digit());
    (!number.is_empty() && (is_number || ["X", "Y", "Z", "W", "M", "MT"].contains(&number))).then_some(number)
}

/// Returns the chromosome that a description of NCBI names: `Homo sapiens chromosome 1, GRCh38 Primary Assembly`.
fn name_in_description(description: &str) -> Option<&str> {
    let first = description.split(',').next()?;
    if first.ends_with(" mitochondrion") {
        return Some("MT");
    }
    let (_, number) = first.rsplit_once(" chromosome ")?;
    chromosome(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequence_has_the_names_that_people_use() {
        let alias = Aliases::parse(
            "# ucsc\tassembly\tgenbank\nchr1\t1\tCM000663.2\nchrUn_KI270302v1\tHSCHRUN_1\tKI270302.1\n",
        );
        let report = Aliases::parse(
            "# Assembly name:  GRCh38.p14\r\n# Sequence-Name\tSequence-Role\tAssigned-Molecule\tGenBank-Accn\tRelationship\tRefSeq-Accn\tSequence-Length\tUCSC-style-name\r\n\
             1\tassembled-molecule\t1\tCM000663.2\t=\tNC_000001.11\t248956422\tchr1\r\n\
             HSCHR1_CTG1\tunlocalized-scaffold\t1\tKI270706.1\t=\tNT_187361.1\t175055\tna\r\n",
        );
        let none = Aliases::default();
        for (name, description, aliases, expected) in [
            ("chr1", "", &none, "1"),
            ("1", " dna:chromosome chromosome:GRCh38:1:1:248956422:1 REF", &none, "chr1"),
            ("MT", "", &none, "chrM"),
            ("chrM", "", &none, "MT"),
            ("HLA-A*01:01", "", &none, ""),
            ("NC_000001.11", " Homo sapiens chromosome 1, GRCh38.p14 Primary Assembly", &none, "1 chr1"),
            ("NC_012920.1", " Homo sapiens mitochondrion, complete genome", &none, "MT chrM"),
            ("NT_187361.1", " Homo sapiens chromosome 1 unlocalized genomic scaffold, GRCh38", &none, ""),
            ("chr1", "  AC:CM000663.2  gi:568336023  LN:248956422", &none, "CM000663.2 1"),
            ("chr1", "", &alias, "1 CM000663.2"),
            ("chr1", "", &report, "1 CM000663.2 NC_000001.11"),
            ("KI270706.1", "", &report, "HSCHR1_CTG1 NT_187361.1"),
        ] {
            assert_eq!(aliases_of(name, description, aliases).join(" "), expected, "{name}");
        }
    }
}
