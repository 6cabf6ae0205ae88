//! The header of a VCF whose records come from several files, or from the columns of a query.

use std::{
    borrow::Cow,
    collections::{BTreeSet, HashMap, HashSet},
};

use arrow_schema::Schema;
use genomdb_genome::{
    Contig,
    notes::Note,
    schema::variant::{field_id, fields},
    variant::{FieldRule, Number, Section, Shape, ValueKind, VariantField, declared_numbers},
};

use crate::{plink::family::with_names, rejected::readable};

const COLUMNS: &str = "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO";
/// The types, each after those whose values it can hold.
const TYPES: [&str; 5] = ["Flag", "Integer", "Float", "Character", "String"];

/// The header of a VCF, before it is merged.
#[derive(Clone, Copy, Debug)]
pub struct VariantHeader<'a> {
    /// The headers of the sources.
    pub sources: &'a [&'a [u8]],
    /// The contigs that need a line; those of a single source have theirs as they are.
    pub contigs: &'a [Contig],
    /// The filters that need a line.
    pub filters: &'a BTreeSet<String>,
    /// The lines of fields that come from other files.
    pub definitions: &'a [String],
    /// The fields that need a line which holds their values, each with its `Number` if that depends on the alleles.
    pub fields: &'a [(VariantField, Option<char>)],
    /// The samples.
    pub samples: &'a [String],
}

impl VariantHeader<'_> {
    /// Returns the text.
    pub fn merge(&self) -> Vec<u8> {
        let meta =
            |header| super::lines(header).filter(|line| line.starts_with(b"##")).map(<[u8]>::trim_ascii_end);
        let mut lines = Definitions::default();
        let mut contig_lines = HashMap::new();
        if let [only] = self.sources {
            super::lines(only)
                .filter(|line| line.starts_with(b"##"))
                .for_each(|line| lines.push(line.strip_suffix(b"\n").unwrap_or(line)));
        } else {
            let all = || self.sources.iter().flat_map(|header| meta(header));
            let is_version = |line: &&[u8]| line.starts_with(b"##fileformat=");
            lines.push(all().filter(is_version).max().unwrap_or(b"##fileformat=VCFv4.2"));
            let mut seen = HashSet::new();
            for line in all().filter(|line| !is_version(line) && seen.insert(*line)) {
                match definition(&String::from_utf8_lossy(line)) {
                    Some(("contig", name)) => _ = contig_lines.entry(name.to_owned()).or_insert(line),
                    _ => lines.add(line, wider),
                }
            }
        }
        for filter in self.filters.iter().filter(|filter| *filter != "PASS") {
            lines.add(
                format!("##FILTER=<ID={filter},Description=\"No source defines it\">").as_bytes(),
                |old, _| old.into(),
            );
        }
        self.definitions.iter().for_each(|line| lines.add(line.as_bytes(), |_, new| new.into()));
        for (field, number) in self.fields {
            lines
                .add(line_of(field, *number, &format!("Column {} of a query", field.id)).as_bytes(), holding);
        }
        for Contig { name, length, .. } in self.contigs {
            let length = length.map(|length| format!(",length={length}")).unwrap_or_default();
            let new = format!("##contig=<ID={name}{length}>");
            lines.add(contig_lines.get(&**name).copied().unwrap_or(new.as_bytes()), |old, _| old.into());
        }
        let samples: HashSet<&str> = self.samples.iter().map(String::as_str).collect();
        lines.lines.retain(|line| {
            Note::Family.of(line).is_none_or(|own| own.first().is_some_and(|name| samples.contains(name)))
        });
        let mut out = lines.lines.join(&b'\n');
        out.extend((!out.is_empty()).then_some(b'\n'));
        let own = self
            .sources
            .iter()
            .flat_map(|header| super::lines(header))
            .find(|line| has_samples(line, self.samples));
        out.extend_from_slice(&own.map_or_else(|| columns(self.samples), <[u8]>::to_vec));
        out
    }
}

/// Returns the definition that some headers give an INFO field, for a field of another name.
pub fn renamed_info_line(headers: &[&[u8]], id: &str, name: &str) -> Option<String> {
    let lines =
        headers.iter().flat_map(|header| super::lines(header)).filter(|line| line.starts_with(b"##INFO="));
    let lines = lines.map(|line| String::from_utf8_lossy(line.trim_ascii_end()).into_owned());
    let line =
        lines.filter(|line| value(line, "ID") == Some(id)).reduce(|first, other| wider(&first, &other))?;
    Some(with_value(&line, "ID", name))
}

/// Returns a line for each field of a table that none of its headers defines; `known` is the table's stored schema.
#[doc(hidden)]
pub fn missing_definitions(headers: &[&[u8]], known: &Schema) -> Vec<String> {
    let defined = headers.iter().flat_map(|header| declared_numbers(header));
    let mut defined: HashSet<_> = defined.map(|(section, id, _)| (section, id.to_owned())).collect();
    let mut lines = Vec::new();
    for section in [Section::Info, Section::Format] {
        let all = fields(known, section);
        for id in all.iter().map(|field| field_id(field.name())) {
            let views = all.iter().filter(|view| field_id(view.name()) == id);
            let shape = views.map(|view| Shape::of(view.data_type())).reduce(Shape::or);
            let Some(mut shape) = shape.filter(|_| defined.insert((section, id.to_owned()))) else {
                continue;
            };
            let number = FieldRule::Independent.or_reserved(section, id).number();
            let number = number.filter(|_| crate::is_reserved_field(section, id)).map(Number::letter);
            shape.is_list |= number.is_some();
            lines.push(line_of(
                &VariantField { section, id: id.to_owned(), shape },
                number,
                "The file does not define it",
            ));
        }
    }
    lines
}

/// Returns a header with more lines before that of the columns.
#[doc(hidden)]
pub fn with_definitions(header: &[u8], lines: &[String]) -> Vec<u8> {
    let columns = super::lines(header).last().filter(|line| line.starts_with(b"#CHROM")).unwrap_or_default();
    let new = lines.iter().flat_map(|line| line.trim_end().bytes().chain(*b"\n"));
    header
        .strip_suffix(columns)
        .unwrap_or(header)
        .iter()
        .copied()
        .chain(new)
        .chain(columns.iter().copied())
        .collect()
}

/// Returns a header in which the `fields` that depend on the alleles have no fixed `Number`, which may no longer fit.
#[doc(hidden)]
pub fn with_allele_numbers(header: &[u8], fields: &[(VariantField, Option<char>)]) -> Vec<u8> {
    let changed = |line: &[u8]| {
        let ((section, id, _), text) = (declared_numbers(line).next()?, str::from_utf8(line).ok()?);
        let (_, number) =
            fields.iter().find(|(own, _)| own.shape.is_list && (own.section, &*own.id) == (section, id))?;
        value(text, "Number")?.parse::<u32>().ok()?;
        Some(with_value(text, "Number", &(*number)?.to_string()).into_bytes())
    };
    super::lines(header).flat_map(|line| changed(line).unwrap_or_else(|| line.to_vec())).collect()
}

/// Returns a header in which each contig has the names that `rename` returns, which may be none.
#[doc(hidden)]
pub fn with_contig_names(header: &[u8], mut rename: impl FnMut(&str) -> Vec<String>) -> Vec<u8> {
    let mut out = Vec::with_capacity(header.len());
    for line in super::lines(header) {
        let text = String::from_utf8_lossy(line);
        let Some(("contig", old)) = definition(&text) else {
            out.extend_from_slice(line);
            continue;
        };
        for new in rename(old) {
            out.extend(if new == old { line.to_vec() } else { with_value(&text, "ID", &new).into_bytes() });
        }
    }
    out
}

/// Lines of which those that define something can be found.
#[derive(Default)]
struct Definitions {
    lines: Vec<Vec<u8>>,
    by_name: HashMap<(String, String), usize>,
}

impl Definitions {
    fn push(&mut self, line: &[u8]) {
        if let Some((kind, id)) = definition(&String::from_utf8_lossy(line)) {
            self.by_name.entry((kind.to_owned(), id.to_owned())).or_insert(self.lines.len());
        }
        self.lines.push(line.to_vec());
    }

    /// Adds a line, or has it `combined` with the one that defines the same.
    fn add(&mut self, line: &[u8], combined: impl Fn(&str, &str) -> String) {
        let text = String::from_utf8_lossy(line);
        let known =
            definition(&text).and_then(|(kind, id)| self.by_name.get(&(kind.to_owned(), id.to_owned())));
        let Some(known) = known.and_then(|index| self.lines.get_mut(*index)) else { return self.push(line) };
        let old = String::from_utf8_lossy(known);
        let new = combined(&old, &text);
        if new != old {
            *known = new.into_bytes();
        }
    }
}

/// Returns the kind and the ID of a line that defines something: `INFO` and `DP` of `##INFO=<ID=DP,…>`.
fn definition(line: &str) -> Option<(&str, &str)> {
    let (kind, _) = line.strip_prefix("##")?.split_once("=<")?;
    Some((kind, value(line, "ID")?))
}

/// Returns the value of a key, such as `Type`, that appears before the description.
fn value<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let mut parts = line.split_once('<')?.1.split([',', '>']);
    parts.find_map(|part| part.trim_start().strip_prefix(key)?.strip_prefix('='))
}

fn with_value(line: &str, key: &str, new: &str) -> String {
    value(line, key).map_or_else(
        || line.to_owned(),
        |old| line.replacen(&format!("{key}={old}"), &format!("{key}={new}"), 1),
    )
}

/// Returns the first definition with the wider type of the two.
fn with_wider_type(first: &str, second: &str) -> String {
    let rank = |line| TYPES.iter().position(|known| value(line, "Type") == Some(known));
    match value(second, "Type").filter(|_| rank(first) < rank(second)) {
        Some(wider) => with_value(first, "Type", wider),
        None => first.to_owned(),
    }
}

/// Returns a definition that holds the values of those of two files.
fn wider(first: &str, second: &str) -> String {
    let line = with_wider_type(first, second);
    if value(first, "Number") == value(second, "Number") { line } else { with_value(&line, "Number", ".") }
}

/// Returns a file's definition, changed no more than it must be to hold the values of a column's.
fn holding(file: &str, column: &str) -> String {
    let is_character = value(file, "Type") == Some("Character");
    let line = if is_character { file.to_owned() } else { with_wider_type(file, column) };
    match (value(file, "Number"), value(column, "Number")) {
        (Some("0"), Some(number)) => with_value(&line, "Number", number),
        (Some("1"), Some(number)) if number != "0" => with_value(&line, "Number", number),
        _ => line,
    }
}

fn line_of(
    VariantField { section, id, shape }: &VariantField,
    number: Option<char>,
    description: &str,
) -> String {
    let section = if *section == Section::Info { "INFO" } else { "FORMAT" };
    let (kind, single) = match shape.kind {
        ValueKind::Flag => ("Flag", '0'),
        ValueKind::Integer => ("Integer", '1'),
        ValueKind::Float => ("Float", '1'),
        ValueKind::Text => ("String", '1'),
    };
    let number = if shape.is_list { number.unwrap_or('.') } else { single };
    format!("##{section}=<ID={id},Number={number},Type={kind},Description=\"{description}\">")
}

/// Whether a line names the columns, with exactly these samples.
fn has_samples(line: &[u8], samples: &[String]) -> bool {
    let names = line.trim_ascii_end().split(|byte| *byte == b'\t').skip(9).map(readable);
    line.starts_with(b"#CHROM") && names.eq(samples.iter().map(String::as_str))
}

fn columns(samples: &[String]) -> Vec<u8> {
    let format = if samples.is_empty() { "" } else { "\tFORMAT\t" };
    format!("{COLUMNS}{format}{}\n", samples.join("\t")).into_bytes()
}

/// Returns a header whose sample columns have these names.
pub fn with_sample_of_calls<'a>(header: &'a [u8], samples: &[String]) -> Cow<'a, [u8]> {
    match super::lines(header)
        .last()
        .filter(|line| line.starts_with(b"#CHROM") && !has_samples(line, samples))
    {
        Some(line) => {
            let new: HashMap<_, _> =
                line.trim_ascii_end().split(|byte| *byte == b'\t').skip(9).zip(samples).collect();
            let lines = super::lines(header.strip_suffix(line).unwrap_or_default());
            let lines = lines.filter_map(|line| {
                with_names(line, |old| Some(new.get(old.as_bytes()).map_or(old, |new| new)))
            });
            lines.flatten().chain(columns(samples)).collect()
        }
        None => header.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(number: &str, kind: &str) -> String {
        format!("##INFO=<ID=X,Number={number},Type={kind},Description=\"a\">")
    }

    #[test]
    fn definitions_hold_the_values_of_all_files() {
        assert_eq!(wider(&line("1", "Integer"), &line("1", "Float")), line("1", "Float"));
        assert_eq!(wider(&line("1", "String"), &line("A", "Float")), line(".", "String"));
        assert_eq!(definition(&line("1", "Float")), Some(("INFO", "X")));
        assert_eq!(definition("##reference=x"), None);
    }

    #[test]
    fn a_definition_changes_only_for_a_column_that_it_cannot_hold() {
        assert_eq!(holding(&line("A", "Float"), &line("1", "Integer")), line("A", "Float"));
        assert_eq!(holding(&line("1", "Integer"), &line(".", "Float")), line(".", "Float"));
        assert_eq!(holding(&line("0", "Flag"), &line("1", "String")), line("1", "String"));
    }
}
