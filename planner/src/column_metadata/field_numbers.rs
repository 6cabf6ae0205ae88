//! The `Number` of each INFO or FORMAT field of a table, whose sources may define a field differently.

use std::{collections::BTreeMap, fmt};

use genomdb_genome::variant::{Number, Section, declared_numbers};

/// The numbers of the fields of one section.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNumbers(BTreeMap<String, FieldNumber>);

/// The number of one field; `None` is a number that does not depend on the alleles.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNumber {
    first: Option<Number>,
    /// The sources that differ from the first.
    exceptions: BTreeMap<String, Option<Number>>,
}

impl FieldNumber {
    pub(crate) fn in_source(&self, source: Option<&str>) -> Option<Number> {
        source.and_then(|source| self.exceptions.get(source)).copied().unwrap_or(self.first)
    }
}

impl FieldNumbers {
    /// Reads the headers of sources, each with its name.
    pub(crate) fn from_headers<'a>(
        sources: impl Iterator<Item = (&'a str, &'a Vec<u8>)>,
        wanted: Section,
    ) -> Self {
        let mut numbers = Self::default();
        for (source, header) in sources {
            for (_, field, number) in declared_numbers(header).filter(|(section, ..)| *section == wanted) {
                numbers.add(field, number, source);
            }
        }
        numbers
    }

    /// Reads the text that `Display` writes.
    pub(crate) fn parse(text: &str) -> Self {
        let mut numbers = Self::default();
        for line in text.lines() {
            if let [field, letter, source] = line.splitn(3, '\t').collect::<Vec<_>>()[..] {
                numbers.add(field, letter.chars().next().and_then(Number::of), source);
            }
        }
        numbers
    }

    /// Adds the fields that VCF 4.5 reserves (tables 1 and 2), unless they are defined.
    pub(crate) fn with_reserved(mut self) -> Self {
        let reserved = [
            (Number::Alternatives, ["AC", "AF", "CIGAR", "EC"].as_slice()),
            (Number::Alleles, &["AD", "ADF", "ADR"]),
            (Number::Genotypes, &["GL", "GP", "PL", "PP"]),
        ];
        for (number, fields) in reserved {
            fields.iter().for_each(|field| self.add(field, Some(number), ""));
        }
        self
    }

    /// Adds the numbers of another table, which has these sources.
    pub(crate) fn merge(&mut self, other: &Self, sources: &[&str]) {
        for (field, number) in &other.0 {
            for source in
                [""].iter().chain(sources).copied().chain(number.exceptions.keys().map(String::as_str))
            {
                self.add(field, number.in_source(Some(source)), source);
            }
        }
    }

    fn add(&mut self, field: &str, number: Option<Number>, source: &str) {
        let new = || FieldNumber { first: number, ..FieldNumber::default() };
        let known = self.0.entry(field.to_owned()).or_insert_with(new);
        if known.first != number && !source.is_empty() {
            known.exceptions.insert(source.to_owned(), number);
        }
    }

    pub(crate) fn get(&self, field: &str) -> Option<&FieldNumber> {
        self.0.get(field)
    }

    /// Returns the fields that a source defines by the alleles.
    pub(crate) fn by_alleles(&self) -> Vec<(String, Number)> {
        let of = |number: &FieldNumber| {
            number.first.or_else(|| number.exceptions.values().find_map(|number| *number))
        };
        self.0.iter().filter_map(|(field, number)| Some((field.clone(), of(number)?))).collect()
    }

    pub(crate) fn depend_on_source(&self) -> bool {
        self.0.values().any(|number| !number.exceptions.is_empty())
    }
}

impl fmt::Display for FieldNumbers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |number: Option<Number>| number.map_or('.', Number::letter);
        for (field, number) in &self.0 {
            writeln!(f, "{field}\t{}\t", letter(number.first))?;
            for (source, number) in &number.exceptions {
                writeln!(f, "{field}\t{}\t{source}", letter(*number))?;
            }
        }
        Ok(())
    }
}
