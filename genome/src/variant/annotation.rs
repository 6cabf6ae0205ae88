//! The entries of VEP's CSQ, SnpEff's ANN and BCSQ, and the allele that each describes.

use super::{Change, Renumbering, is_placeholder};

/// The fields of INFO that annotators write.
pub const ANNOTATION_FIELDS: [&str; 4] = ["CSQ", "ANN", "BCSQ", "vep"];

/// The indexes of the parts by which an entry names its allele.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Annotation {
    /// `Allele`.
    name: Option<usize>,
    /// `ALLELE_NUM`.
    number: Option<usize>,
    /// `dna_change` of BCSQ, such as `100C>T+102A>G`.
    change: Option<usize>,
    /// Whether the names of indels lack the first base, as those of VEP do.
    is_trimmed: bool,
}

/// Returns the names of the parts that the header line of an annotation lists.
pub fn annotation_parts(line: &str) -> Option<Vec<String>> {
    let description = line.split_once("Description=\"")?.1.split('"').next()?;
    let (before, _) = description.split_once('|')?;
    let list =
        description.get(before.rfind([':', '\'']).map_or(0, |index| index + 1)..)?.split('\'').next()?;
    // BCSQ marks optional parts with brackets, and SnpEff writes `cDNA.pos / cDNA.length`.
    let name = |part: &str| {
        let words = part.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_")
    };
    Some(list.split('|').map(name).collect())
}

/// Iterates over the ALTs that an annotator sees, with their numbers.
fn annotated<'a>(alleles: &[&'a str]) -> impl Iterator<Item = (usize, &'a str)> + Clone {
    alleles.iter().copied().enumerate().skip(1).filter(|(_, allele)| !is_placeholder(allele))
}

fn only(mut numbers: impl Iterator<Item = usize>) -> Option<usize> {
    numbers.next().filter(|_| numbers.next().is_none())
}

impl Annotation {
    /// Finds the parts among the names of all; `None` if none names an allele.
    pub fn of(parts: &[String]) -> Option<Self> {
        let find = |name: &str| parts.iter().position(|part| part.eq_ignore_ascii_case(name));
        let [name, number, change] = ["Allele", "ALLELE_NUM", "dna_change"].map(find);
        name.or(number).or(change).map(|_| Self {
            name,
            number,
            change,
            is_trimmed: find("Consequence").is_some(),
        })
    }

    /// Returns the default layout of one of the [`ANNOTATION_FIELDS`].
    pub(super) fn usual(id: &str) -> Self {
        match id {
            "BCSQ" => Self { change: Some(6), ..Self::default() },
            _ => Self { name: Some(0), is_trimmed: id != "ANN", ..Self::default() },
        }
    }

    /// Returns the name of each allele in the entries of its record.
    fn names<'a>(self, alleles: &[&'a str]) -> Vec<&'a str> {
        let reference = alleles.first().copied().unwrap_or_default();
        let mut others = annotated(alleles).map(|(_, allele)| allele).filter(|allele| *allele != "*");
        let is_trimmed = self.is_trimmed
            && others.clone().any(|allele| allele.len() != reference.len())
            && others.all(|allele| allele.get(..1) == reference.get(..1));
        let name = |allele: &&'a str| match allele
            .get(1..)
            .filter(|_| is_trimmed && allele.starts_with(char::is_alphabetic))
        {
            Some("") => "-",
            rest => rest.unwrap_or(allele),
        };
        alleles.iter().map(name).collect()
    }

    /// Returns the number of the allele that an entry names; `Some(None)` if it names one that is not found.
    fn named(self, entry: &str, alleles: &[&str], names: &[&str]) -> Option<Option<usize>> {
        let part = |index: Option<usize>| entry.split('|').nth(index?).filter(|part| !part.is_empty());
        let (reference, others) = (alleles.first()?, || annotated(alleles));
        let find = |fits: &dyn Fn(usize, &str) -> bool| {
            only(others().filter(|(number, allele)| fits(*number, allele)).map(|(number, _)| number))
        };
        // Other tools split records without changing these numbers.
        if let Some(number) = part(self.number).filter(|_| others().count() > 1) {
            return Some(number.parse().ok().filter(|number| (1..alleles.len()).contains(number)));
        }
        if let Some(name) = part(self.name) {
            let by_name =
                find(&|number, _| names.get(number).is_some_and(|own| own.eq_ignore_ascii_case(name)));
            // VEP's `--minimal` removes all shared bases.
            let is_minimal = |_, allele: &str| {
                Change::of(0, reference.as_bytes(), allele.as_bytes()).inserted
                    == name.trim_start_matches('-').as_bytes()
            };
            return Some(
                by_name
                    .or_else(|| find(&|_, allele| allele.eq_ignore_ascii_case(name)))
                    .or_else(|| find(&is_minimal)),
            );
        }
        let changes = part(self.change)?.split('+');
        let changes = changes.filter_map(|change| {
            change.trim_start_matches(|digit: char| digit.is_ascii_digit()).split_once('>')
        });
        let same = find(&|_, allele| {
            let own = Change::of(0, reference.as_bytes(), allele.as_bytes());
            changes.clone().any(|(old, new)| own.is_same(&Change::of(0, old.as_bytes(), new.as_bytes())))
        });
        // Left-aligning changes the bases of an indel, but not its length.
        let has_length = |_, allele: &str| {
            changes.clone().any(|(old, new)| {
                old.len() != new.len() && old.len() + allele.len() == new.len() + reference.len()
            })
        };
        Some(same.or_else(|| find(&has_length)))
    }

    /// Returns the number of the allele that each entry of a record describes, if that can be determined. `alleles` begin
    /// with REF.
    ///
    /// # Examples
    ///
    /// ```
    /// let vep = genomdb_genome::variant::Annotation::of(&["Allele".into(), "Consequence".into()]).unwrap();
    /// assert_eq!(vep.alleles_of(&["AA|x", "-|y"], &["CA", "C", "CAA"]), [Some(2), Some(1)]);
    /// assert_eq!(vep.alleles_of(&["A|x", "T|y"], &["C", "T"]), [None, Some(1)]);
    /// ```
    pub fn alleles_of(self, entries: &[&str], alleles: &[&str]) -> Vec<Option<usize>> {
        let (names, single) = (self.names(alleles), only(annotated(alleles).map(|(number, _)| number)));
        let named: Vec<_> = entries.iter().map(|entry| self.named(entry, alleles, &names)).collect();
        // A single ALT that no entry names has been rewritten since, or is symbolic.
        let unnamed = single.filter(|_| named.iter().all(|number| number.flatten().is_none()));
        named.into_iter().map(|number| number.map_or(single, |number| number.or(unnamed))).collect()
    }

    /// Returns the entries for each new ALT, which they then name, and last those whose allele cannot be determined.
    pub(super) fn mapped(self, text: &str, renumbering: &Renumbering) -> Vec<String> {
        let [old, new] = renumbering
            .alleles()
            .each_ref()
            .map(|alleles| Vec::from_iter(alleles.iter().map(String::as_str)));
        let (entries, names) = (Vec::from_iter(text.split(',')), self.names(&new));
        let mut groups = vec![Vec::new(); new.len().max(1)];
        for (entry, allele) in entries.iter().zip(self.alleles_of(&entries, &old)) {
            // A value without parts, such as `CSQ=missense`, names no allele.
            let allele = allele.filter(|_| text.contains('|'));
            let number = match allele.map(|old| renumbering.numbers().get(old).copied().flatten()) {
                Some(None | Some(0)) => continue,
                // A deletion that becomes `*` has a record of its own.
                Some(Some(number)) if new.get(number) == Some(&"*") && !old.contains(&"*") => continue,
                number => number.flatten(),
            };
            let name =
                number.and_then(|number| names.get(number)).filter(|name| !name.contains(['<', '[', ']']));
            let change =
                number.filter(|_| self.change.is_some() && self.named(entry, &new, &names) != Some(number));
            let change = change.and_then(|number| {
                Some(format!("{}{}>{}", renumbering.position?, new.first()?, new.get(number)?))
            });
            let digits = number.map(|number| number.to_string()).unwrap_or_default();
            let parts = entry.split('|').enumerate().map(|(index, part)| match name {
                Some(name) if Some(index) == self.name && !part.is_empty() => name,
                _ if Some(index) == self.number && !part.is_empty() => digits.as_str(),
                _ if Some(index) == self.change && !part.is_empty() => change.as_deref().unwrap_or(part),
                _ => part,
            });
            let entry = parts.collect::<Vec<_>>().join("|");
            if let Some(group) = groups.get_mut(number.unwrap_or(0)) {
                group.push(entry);
            }
        }
        groups.rotate_left(1);
        groups.iter().map(|entries| entries.join(",")).collect()
    }
}
