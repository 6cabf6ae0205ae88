//! The rules of VCF for variants whose breach loses nothing: only a strict reader checks them.

use std::collections::{BTreeSet, HashMap, HashSet};

use genomdb_genome::variant::Section;

use super::definitions::{Definition, Number, Type, check, reserved};
use crate::Fault;

/// The rules, with what the file has said so far.
#[derive(Debug, Default)]
pub(super) struct Rules {
    fields: HashMap<(Section, String), Definition>,
    /// The contig of the last variant, and the changes of bases from its POS on.
    last: (String, BTreeSet<Change>),
}

/// A change of bases: the first that differs, what the reference has from there on, and what the allele has.
type Change = (u64, String, String);

type Checked = Result<(), Fault>;

fn need(is_right: bool, field: &str, reason: impl FnOnce() -> String) -> Checked {
    if is_right { Ok(()) } else { Err(Fault::new(field, reason())) }
}

impl Rules {
    /// Reads the header of a file.
    pub(super) fn parse(header: &str) -> Result<Self, (u64, String)> {
        let mut rules = Self::default();
        for (number, line) in (1..).zip(header.lines().filter(|line| line.starts_with("##"))) {
            let defined = check(line, number == 1).map_err(|reason| (number, reason))?;
            rules.fields.extend(defined.map(|(section, id, definition)| ((section, id), definition)));
        }
        Ok(rules)
    }

    /// Checks a line whose columns were counted.
    pub(super) fn check(&mut self, line: &[u8]) -> Checked {
        let line = String::from_utf8_lossy(line);
        let columns: Vec<&str> = line.split('\t').collect();
        let [chrom, pos, id, reference, alternatives, qual, filter, info, calls @ ..] = columns.as_slice()
        else {
            return Ok(());
        };
        let bare = chrom.strip_prefix('<').and_then(|name| name.strip_suffix('>')).unwrap_or(chrom);
        need(!bare.contains([' ', '<', '>', ',', ':']), "CHROM", || {
            format!("`{chrom}` is not a valid contig name")
        })?;
        check_list("ID", id)?;
        let is_bases =
            |text: &str| !text.is_empty() && text.bytes().all(|base| b"ACGTNacgtn".contains(&base));
        need(is_bases(reference), "REF", || format!("`{reference}` has other characters than ACGTN"))?;
        let alleles: Vec<&str> =
            if *alternatives == "." { Vec::new() } else { alternatives.split(',').collect() };
        let wrong = alleles.iter().find(|allele| !is_allele(allele, is_bases));
        need(wrong.is_none(), "ALT", || format!("`{}` is not a valid allele", wrong.unwrap_or(&"")))?;
        let is_quality = *qual == "." || is_float(qual) && !qual.starts_with('-');
        need(is_quality, "QUAL", || format!("`{qual}` is not a valid quality"))?;
        check_list("FILTER", filter)?;
        need(!filter.split(';').any(|name| name == "0"), "FILTER", || {
            "`0` is not a valid filter name".to_owned()
        })?;
        self.check_twice((chrom, pos), reference, alleles.iter().filter(|allele| is_bases(allele)))?;
        self.check_info(info, alleles.len())?;
        match calls {
            [] => Ok(()),
            [format, samples @ ..] => self.check_calls(format, samples, alleles.len()),
        }
    }

    /// Checks that no change of bases appears in two variants.
    fn check_twice<'a>(
        &mut self,
        (chrom, pos): (&str, &str),
        reference: &str,
        alleles: impl Iterator<Item = &'a &'a str>,
    ) -> Checked {
        let pos = pos.parse().unwrap_or(0);
        if self.last.0 != chrom {
            self.last = (chrom.to_owned(), BTreeSet::new());
        }
        self.last.1 = self.last.1.split_off(&(pos, String::new(), String::new()));
        for allele in alleles {
            let is_new = self.last.1.insert(change(pos, reference, allele));
            need(is_new, "ALT", || format!("the change of {reference} to {allele} appears here twice"))?;
        }
        Ok(())
    }

    fn definition(&self, section: Section, id: &str) -> Option<Definition> {
        self.fields.get(&(section, id.to_owned())).copied().or_else(|| reserved(section, id))
    }

    fn check_info(&self, info: &str, alternatives: usize) -> Checked {
        if info == "." {
            return Ok(());
        }
        let mut known = HashSet::new();
        for field in info.split(';') {
            let (id, value) = field.split_once('=').map_or((field, None), |(id, value)| (id, Some(value)));
            need(is_id(id) || id == "1000G", "INFO", || format!("`{id}` is not a valid field name"))?;
            need(known.insert(id), "INFO", || format!("`{id}` appears twice"))?;
            let Some(definition) = self.definition(Section::Info, id) else { continue };
            let wrong = || format!("`{field}` does not fit the definition of {id}");
            if definition.data_type == Type::Flag {
                let is_plain = value.is_none()
                    || definition.number != Number::Count(0)
                    || reserved(Section::Info, id).is_some() && matches!(value, Some("0" | "1"));
                need(is_plain, "INFO", wrong)?;
                continue;
            }
            let Some(value) = value else { return Err(Fault::new("INFO", wrong())) };
            let is_negative = reserved(Section::Info, id).is_some_and(|known| {
                matches!(known.data_type, Type::Integer | Type::Float) && value.starts_with('-')
            });
            let is_cigar = id != "CIGAR" || value.split(',').all(is_cigar);
            let fits = fits(value, definition, alternatives, None) && !is_negative && is_cigar;
            need(fits, "INFO", wrong)?;
        }
        Ok(())
    }

    fn check_calls(&self, format: &str, samples: &[&str], alternatives: usize) -> Checked {
        let ids: Vec<&str> = format.split(':').collect();
        let mut known = HashSet::new();
        for (index, id) in ids.iter().enumerate() {
            need(is_id(id), "FORMAT", || format!("`{id}` is not a valid field name"))?;
            need(known.insert(id), "FORMAT", || format!("`{id}` appears twice"))?;
            need(*id != "GT" || index == 0, "FORMAT", || "GT must come first".to_owned())?;
        }
        for call in samples {
            let values: Vec<&str> = call.split(':').collect();
            need(values.len() <= ids.len(), "FORMAT", || {
                format!("`{call}` has more fields than `{format}`")
            })?;
            let genotype = values.first().filter(|_| ids.first() == Some(&"GT"));
            if let Some(genotype) = genotype {
                let is_right = is_genotype(genotype, alternatives);
                need(is_right, "GT", || format!("`{genotype}` is not a valid genotype of these alleles"))?;
            }
            let ploidy = genotype.map_or(2, |genotype| genotype.split(['|', '/']).count());
            for (id, value) in ids.iter().zip(&values).filter(|(id, _)| **id != "GT") {
                let definition = self.definition(Section::Format, id);
                let fits =
                    definition.is_none_or(|definition| fits(value, definition, alternatives, Some(ploidy)));
                need(fits, id, || format!("`{value}` does not fit its definition"))?;
            }
        }
        Ok(())
    }
}

/// Returns a change without the bases that both sides begin or end with.
fn change(pos: u64, reference: &str, allele: &str) -> Change {
    let (reference, allele) = (reference.to_ascii_uppercase(), allele.to_ascii_uppercase());
    let after = reference.bytes().rev().zip(allele.bytes().rev()).take_while(|(a, b)| a == b).count();
    let after = after.min(reference.len().min(allele.len()) - 1);
    let (reference, allele) = (reference.get(..reference.len() - after), allele.get(..allele.len() - after));
    let (reference, allele) = (reference.unwrap_or_default(), allele.unwrap_or_default());
    let before = reference.bytes().zip(allele.bytes()).take_while(|(a, b)| a == b).count();
    let rest = |text: &str| text.get(before..).unwrap_or_default().to_owned();
    (pos + before as u64, rest(reference), rest(allele))
}

/// Checks names with `;` between them.
fn check_list(field: &str, text: &str) -> Checked {
    let mut known = HashSet::new();
    let is_name = |name: &str| !name.is_empty() && !name.contains(' ') && name != ".";
    let is_right = text == "." || text.split(';').all(|name| is_name(name) && known.insert(name));
    need(is_right, field, || format!("`{text}` is not a valid list of names"))
}

fn is_id(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && text.chars().all(|character| character.is_ascii_alphanumeric() || "_.".contains(character))
}

fn is_float(text: &str) -> bool {
    text.parse::<f64>().is_ok()
}

fn is_integer(text: &str) -> bool {
    /// The smallest numbers of 32 bits have a meaning in BCF.
    const MIN: i32 = i32::MIN + 8;
    text.parse::<i32>().is_ok_and(|number| number >= MIN)
}

fn is_cigar(text: &str) -> bool {
    let mut rest = text;
    while let Some(end) = rest.find(|character: char| !character.is_ascii_digit()).filter(|end| *end > 0) {
        let Some(operation) = rest.get(end..).and_then(|rest| rest.chars().next()) else { return false };
        if !"MIDNSHP=X".contains(operation) {
            return false;
        }
        rest = rest.get(end + 1..).unwrap_or_default();
    }
    rest.is_empty() && !text.is_empty() || text == "."
}

/// Tells whether a text is bases, `*`, `<DEL>` or a breakend.
fn is_allele(text: &str, is_bases: impl Fn(&str) -> bool) -> bool {
    if let Some(name) = text.strip_prefix('<').and_then(|name| name.strip_suffix('>')) {
        return !name.is_empty() && !name.contains([' ', '<', '>']);
    }
    if let Some(first) = text.find(['[', ']']) {
        let (before, rest) = text.split_at(first);
        let bracket = rest.get(..1).unwrap_or_default();
        let Some((index, after)) = rest.get(1..).and_then(|rest| rest.split_once(bracket)) else {
            return false;
        };
        let has_bases = [before, after].map(|side| is_bases(side.trim_matches('.')) || side == ".");
        return index.contains(':') && (before.is_empty() || after.is_empty()) && has_bases != [false, false];
    }
    text == "*" || is_bases(text.strip_prefix('.').or_else(|| text.strip_suffix('.')).unwrap_or(text))
}

fn is_genotype(text: &str, alternatives: usize) -> bool {
    // Without an alternative allele, 1 stands for one that was not seen elsewhere.
    let alternatives = alternatives.max(1);
    let text = text.strip_prefix(['|', '/']).unwrap_or(text);
    let is_allele =
        |allele: &str| allele == "." || allele.parse().is_ok_and(|allele: usize| allele <= alternatives);
    text.split(['|', '/']).all(is_allele)
}

/// Tells whether values have the count and the type of their definition. Without an alternative allele, they may be
/// those of one.
fn fits(value: &str, definition: Definition, alternatives: usize, ploidy: Option<usize>) -> bool {
    fits_alleles(value, definition, alternatives, ploidy)
        || alternatives == 0 && fits_alleles(value, definition, 1, ploidy)
}

fn fits_alleles(value: &str, definition: Definition, alternatives: usize, ploidy: Option<usize>) -> bool {
    if value == "." || value.is_empty() && definition.number == Number::Any {
        return true;
    }
    // A comma between quotes divides no values.
    let values: Vec<&str> = if value.starts_with('"') { vec![value] } else { value.split(',').collect() };
    let wanted = match (definition.number, ploidy) {
        (Number::Any, _) | (Number::Genotypes, None) => values.len(),
        (Number::Count(count), _) => count,
        (Number::Alternatives, _) => alternatives,
        (Number::Alleles, _) => alternatives + 1,
        // The multisets of so many alleles.
        (Number::Genotypes, Some(ploidy)) => {
            (1..=ploidy).fold(1, |count, index| count * (alternatives + index) / index)
        }
    };
    let is_right = |value: &&str| match definition.data_type {
        _ if *value == "." => true,
        Type::Integer => is_integer(value),
        Type::Float => is_float(value),
        Type::Character => value.chars().count() == 1,
        Type::Text | Type::Flag => true,
    };
    values.len() == wanted && values.iter().all(is_right)
}
