//! The `Number` of each INFO or FORMAT field of a table, whose sources may define a field differently.

use std::{collections::BTreeMap, fmt, sync::Arc};

use genomdb_genome::variant::{FieldRule, Number, Section};
use indexmap::IndexSet;

/// The numbers of the fields of one section.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNumbers {
    fields: BTreeMap<String, FieldNumber>,
    /// The distinct header lines that a copy keeps. Others may name samples, or tell the history of a file.
    lines: Arc<IndexSet<String>>,
}

const KEPT_LINES: [&str; 6] =
    ["##fileformat=", "##reference=", "##INFO=", "##FORMAT=", "##FILTER=", "##ALT="];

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
                .find(|rule| rule.relates_to_each_allele()),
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
            numbers
                .add_lines(header.split(|byte| *byte == b'\n').filter_map(|line| str::from_utf8(line).ok()));
        }
        numbers
    }

    fn add_lines<'a>(&mut self, lines: impl Iterator<Item = &'a str>) {
        for line in lines.map(str::trim_end).filter(|line| KEPT_LINES.iter().any(|key| line.starts_with(key)))
        {
            if !self.lines.contains(line) {
                Arc::make_mut(&mut self.lines).insert(line.to_owned());
            }
        }
    }

    /// Iterates over the header lines that define fields, filters and the reference.
    pub(crate) fn lines(&self) -> impl Iterator<Item = &str> {
        self.lines.iter().map(String::as_str)
    }

    /// Reads the text that `Display` writes, and the [lines](FieldNumbers::lines) of a section's `header`.
    pub(crate) fn parse(text: &str, (header, section): (&str, Section)) -> Self {
        let mut numbers = Self::default();
        numbers.add_lines(header.lines());
        let described = FieldRule::declared(header.as_bytes())
            .filter(|(own, _, rule)| *own == section && rule.number().is_none());
        let described: BTreeMap<_, _> = described.map(|(_, field, rule)| (field, rule)).collect();
        for line in text.lines() {
            if let [field, letter, source] = line.splitn(3, '\t').collect::<Vec<_>>()[..] {
                let rule = letter.chars().next().and_then(Number::of).map(FieldRule::ByNumber);
                numbers.add(
                    field,
                    rule.or_else(|| described.get(field).copied()).unwrap_or_default(),
                    source,
                );
            }
        }
        numbers
    }

    /// Adds the numbers of another table, which has these sources.
    pub(crate) fn merge(&mut self, other: &Self, sources: &[&str]) {
        self.add_lines(other.lines());
        for (field, number) in &other.fields {
            for source in
                [""].iter().chain(sources).copied().chain(number.exceptions.keys().map(String::as_str))
            {
                self.add(field, number.in_source(Some(source)), source);
            }
        }
    }

    fn add(&mut self, field: &str, number: FieldRule, source: &str) {
        let new = || FieldNumber { first: number, ..FieldNumber::default() };
        let known = self.fields.entry(field.to_owned()).or_insert_with(new);
        if known.first != number && !source.is_empty() {
            known.exceptions.insert(source.to_owned(), number);
        }
    }

    pub(crate) fn get(&self, field: &str) -> Option<&FieldNumber> {
        self.fields.get(field)
    }

    /// Returns the fields that a source defines by the alleles.
    pub(crate) fn by_alleles(&self) -> Vec<(String, Number)> {
        self.fields
            .iter()
            .filter_map(|(field, own)| Some((field.clone(), own.in_source(None).number()?)))
            .collect()
    }

    pub(crate) fn depend_on_source(&self) -> bool {
        self.fields.values().any(FieldNumber::differs_by_source)
    }
}

impl fmt::Display for FieldNumbers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let letter = |rule: FieldRule| rule.number().map_or('.', Number::letter);
        for (field, number) in &self.fields {
            writeln!(f, "{field}\t{}\t", letter(number.first))?;
            for (source, number) in &number.exceptions {
                writeln!(f, "{field}\t{}\t{source}", letter(*number))?;
            }
        }
        Ok(())
    }
}
