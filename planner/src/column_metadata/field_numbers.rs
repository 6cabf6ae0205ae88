//! The `Number` of each INFO or FORMAT field of a table, whose sources may define a field differently.

use std::{collections::BTreeMap, fmt};

use genomdb_genome::variant::{FieldRule, Number, Section};

/// The numbers of the fields of one section.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNumbers(BTreeMap<String, FieldNumber>);

/// The declared rule of one field.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNumber {
    first: FieldRule,
    /// The sources that differ from the first.
    exceptions: BTreeMap<String, FieldRule>,
}

impl FieldNumber {
    /// Returns the rule in a source; without one, the first that depends on the alleles.
    pub(crate) fn in_source(&self, source: Option<&str>) -> FieldRule {
        let rule = match source {
            Some(source) => self.exceptions.get(source),
            None => [&self.first]
                .into_iter()
                .chain(self.exceptions.values())
                .find(|rule| **rule != FieldRule::Independent),
        };
        rule.copied().unwrap_or(self.first)
    }

    pub(crate) fn differs_by_source(&self) -> bool {
        !self.exceptions.is_empty()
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
            for (_, field, number) in FieldRule::declared(header).filter(|(section, ..)| *section == wanted) {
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
                numbers.add(
                    field,
                    letter.chars().next().and_then(Number::of).map(FieldRule::ByNumber).unwrap_or_default(),
                    source,
                );
            }
        }
        numbers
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

    fn add(&mut self, field: &str, number: FieldRule, source: &str) {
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
        self.0
            .iter()
            .filter_map(|(field, own)| Some((field.clone(), own.in_source(None).number()?)))
            .collect()
    }

    pub(crate) fn depend_on_source(&self) -> bool {
        self.0.values().any(FieldNumber::differs_by_source)
    }
}

impl fmt::Display for FieldNumbers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |rule: FieldRule| rule.number().map_or('.', Number::letter);
        for (field, number) in &self.0 {
            writeln!(f, "{field}\t{}\t", letter(number.first))?;
            for (source, number) in &number.exceptions {
                writeln!(f, "{field}\t{}\t{source}", letter(*number))?;
            }
        }
        Ok(())
    }
}
