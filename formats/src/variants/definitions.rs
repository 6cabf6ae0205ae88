//! The rules of VCF for the lines of a header, which only a strict reader checks, and what the specification states of
//! fields with known names.

use genomdb_genome::variant::Section;

/// How many values a field has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Number {
    Count(usize),
    /// One for each alternative allele.
    Alternatives,
    /// One for each allele.
    Alleles,
    /// One for each genotype that is possible.
    Genotypes,
    Any,
}

/// The type of a field, as a header names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Type {
    Flag,
    Integer,
    Float,
    Character,
    Text,
}

/// The number and the type of a field's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Definition {
    pub(super) number: Number,
    pub(super) data_type: Type,
    /// Whether the specification defines the field.
    pub(super) is_reserved: bool,
}

/// Fields whose meaning the specification defines: VCF 4.3 § 1.4.2 and 1.6.1 and 1.6.2.
const RESERVED: [(Section, &str, Number, Type); 36] = {
    use Number::{Alleles as R, Alternatives as A, Count, Genotypes as G};
    use Section::{Format, Info};
    use Type::{Flag, Float, Integer, Text};
    [
        (Info, "AA", Count(1), Text),
        (Info, "AC", A, Integer),
        (Info, "AD", R, Integer),
        (Info, "ADF", R, Integer),
        (Info, "ADR", R, Integer),
        (Info, "AF", A, Float),
        (Info, "AN", Count(1), Integer),
        (Info, "BQ", Count(1), Float),
        (Info, "CIGAR", A, Text),
        (Info, "DB", Count(0), Flag),
        (Info, "DP", Count(1), Integer),
        (Info, "END", Count(1), Integer),
        (Info, "H2", Count(0), Flag),
        (Info, "H3", Count(0), Flag),
        (Info, "MQ", Count(1), Float),
        (Info, "MQ0", Count(1), Integer),
        (Info, "NS", Count(1), Integer),
        (Info, "SOMATIC", Count(0), Flag),
        (Info, "VALIDATED", Count(0), Flag),
        (Info, "1000G", Count(0), Flag),
        (Format, "AD", R, Integer),
        (Format, "ADF", R, Integer),
        (Format, "ADR", R, Integer),
        (Format, "DP", Count(1), Integer),
        (Format, "EC", A, Integer),
        (Format, "FT", Count(1), Text),
        (Format, "GL", G, Float),
        (Format, "GLE", G, Text),
        (Format, "GP", G, Float),
        (Format, "GQ", Count(1), Integer),
        (Format, "GT", Count(1), Text),
        (Format, "HQ", Count(2), Integer),
        (Format, "MQ", Count(1), Integer),
        (Format, "PL", G, Integer),
        (Format, "PQ", Count(1), Integer),
        (Format, "PS", Count(1), Integer),
    ]
};

/// Returns what the specification states of a field.
pub(super) fn reserved(section: Section, id: &str) -> Option<Definition> {
    let found = RESERVED.iter().find(|(known, name, ..)| (*known, *name) == (section, id));
    found.map(|&(_, _, number, data_type)| Definition { number, data_type, is_reserved: true })
}

/// Whether the specification defines a field, so that a header need not.
#[doc(hidden)]
pub fn is_reserved_field(section: Section, id: &str) -> bool {
    reserved(section, id).is_some()
}

impl Number {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "A" => Some(Self::Alternatives),
            "R" => Some(Self::Alleles),
            "G" => Some(Self::Genotypes),
            // The last five count what a call states of local alleles, of its own or of base modifications.
            "." | "LA" | "LR" | "LG" | "P" | "M" => Some(Self::Any),
            count => count.parse().ok().map(Self::Count),
        }
    }
}

impl Type {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "Flag" => Some(Self::Flag),
            "Integer" => Some(Self::Integer),
            "Float" => Some(Self::Float),
            "Character" => Some(Self::Character),
            "String" => Some(Self::Text),
            _ => None,
        }
    }
}

/// A value in a definition, and whether quotes surround it.
type Value = (String, bool);

/// Checks a line of a header that begins with `##`; returns the field that it defines.
pub(super) fn check(line: &str, is_first: bool) -> Result<Option<(Section, String, Definition)>, String> {
    let text = line.strip_prefix("##").unwrap_or(line);
    let Some((key, value)) = text.split_once('=').filter(|(key, value)| !key.is_empty() && !value.is_empty())
    else {
        return Err("it is not a `##key=value`".to_owned());
    };
    if is_first {
        let is_known = ["VCFv4.1", "VCFv4.2", "VCFv4.3", "VCFv4.4", "VCFv4.5"].contains(&value);
        let is_known = key == "fileformat" && is_known;
        return if is_known { Ok(None) } else { Err(format!("`{value}` is not a valid VCF version")) };
    }
    let section = match key {
        "INFO" => Some(Section::Info),
        "FORMAT" => Some(Section::Format),
        "FILTER" | "ALT" | "contig" | "META" | "SAMPLE" | "PEDIGREE" => None,
        "pedigreeDB" => return check_address(value).map(|()| None),
        _ => return Ok(None),
    };
    let values = value.strip_prefix('<').and_then(|value| value.strip_suffix('>'));
    let values = parse(values.ok_or_else(|| format!("`##{key}` needs `<` and `>` around its values"))?)?;
    let value = |name: &str| values.iter().find(|(known, _)| known == name).map(|(_, value)| value);
    let names: Vec<&str> = values.iter().map(|(name, _)| name.as_str()).collect();
    let plain = |name: &str| value(name).map(|(value, _)| value.as_str()).unwrap_or_default();
    if let Some((_, is_quoted)) = value("Description")
        && !is_quoted
    {
        return Err("a Description must be in quotes".to_owned());
    }
    let number = value("Number").map(|(number, _)| Number::parse(number).ok_or("Number"));
    let data_type = value("Type").map(|(name, _)| Type::parse(name).ok_or("Type"));
    let wrong = |field: &str| format!("`{}` is not a valid {field}", plain(field));
    let (number, data_type) = (number.transpose().map_err(wrong)?, data_type.transpose().map_err(wrong)?);
    if let Some(section) = section {
        if !names.starts_with(&["ID", "Number", "Type", "Description"]) {
            return Err("ID, Number, Type and Description must be in this order".to_owned());
        }
        let (Some(number), Some(data_type)) = (number, data_type) else { return Ok(None) };
        let id = plain("ID").to_owned();
        let definition = Definition { number, data_type, is_reserved: false };
        if let Some(known) = reserved(section, &id)
            && (known.number, known.data_type) != (number, data_type)
        {
            return Err(format!("`{id}` has another Number or Type in the specification"));
        }
        return Ok(Some((section, id, definition)));
    }
    check_other(key, &values).map(|()| None)
}

/// Checks a definition of anything but a field.
fn check_other(key: &str, values: &[(String, Value)]) -> Result<(), String> {
    let value = |name: &str| values.iter().find(|(known, _)| known == name).map(|(_, value)| value);
    let plain = |name: &str| value(name).map(|(value, _)| value.as_str()).unwrap_or_default();
    let names: Vec<&str> = values.iter().map(|(name, _)| name.as_str()).collect();
    let id = plain("ID");
    let forbidden = match key {
        "contig" => [' ', ':', '*', '<', '>', ','].as_slice(),
        _ => [' ', '<', '>', ','].as_slice(),
    };
    let needs_id = key != "PEDIGREE" || names.iter().all(|name| !name.starts_with("Name_"));
    if id.is_empty() && needs_id || id.contains(forbidden) {
        return Err(format!("`{id}` is not a valid ID of `##{key}`"));
    }
    if key == "ALT" {
        let kinds = ["DEL", "INS", "DUP", "INV", "CNV", "BND"];
        if id.split_once(':').is_some_and(|(kind, _)| !kinds.contains(&kind)) {
            return Err(format!("`{id}` does not begin with a variant type"));
        }
        if !names.is_sorted_by_key(|name| {
            ["ID", "Number", "Type", "Description"].iter().position(|known| known == name)
        }) {
            return Err("ID, Number, Type and Description must be in this order".to_owned());
        }
    }
    let is_plain = |(name, (text, is_quoted)): &(String, Value)| match is_quoted {
        true => name == "Description",
        false => !text.contains([' ', ':', '<', '>']),
    };
    if matches!(key, "PEDIGREE" | "SAMPLE") && !values.iter().all(is_plain) {
        return Err(format!("a value of `##{key}` has a character that is not allowed there"));
    }
    if key == "META" && !(plain("Values").starts_with('[') && plain("Values").ends_with(']')) {
        return Err("Values must be in square brackets".to_owned());
    }
    Ok(())
}

/// Reads `ID=DP,Description="a \"b\"",Values=[a, b]`.
fn parse(mut text: &str) -> Result<Vec<(String, Value)>, String> {
    let mut values = Vec::new();
    loop {
        let (key, rest) = text.split_once('=').ok_or_else(|| format!("`{text}` is not a `key=value`"))?;
        if key.is_empty()
            || !key.chars().all(|character| character.is_ascii_alphanumeric() || "_.".contains(character))
        {
            return Err(format!("`{key}` is not a valid key"));
        }
        let (value, rest) = if let Some(quoted) = rest.strip_prefix('"') {
            let end = end_of_quoted(quoted).ok_or_else(|| format!("a quote of `{key}` is missing"))?;
            let (value, rest) = quoted.split_at(end);
            if key == "ID" || key == "Number" || key == "Type" {
                return Err(format!("`{key}` appears without quotes"));
            }
            ((value.to_owned(), true), rest.get(1..).unwrap_or_default())
        } else if rest.starts_with('[') {
            let (value, rest) = rest.split_at(rest.find(']').map_or(rest.len(), |end| end + 1));
            ((value.to_owned(), false), rest)
        } else {
            let (value, rest) = rest.split_at(rest.find(',').unwrap_or(rest.len()));
            if value.is_empty() || value.contains('"') && key != "ID" {
                return Err(format!("`{value}` is not a valid value of `{key}`"));
            }
            ((value.to_owned(), false), rest)
        };
        values.push((key.to_owned(), value));
        match rest.strip_prefix(',') {
            Some(rest) => text = rest,
            None if rest.is_empty() => return Ok(values),
            None => return Err(format!("`{rest}` follows a value")),
        }
    }
}

/// Returns the offset of the quote that ends a text.
fn end_of_quoted(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    text.char_indices().find_map(|(offset, character)| {
        let ends = character == '"' && !is_escaped;
        is_escaped = character == '\\' && !is_escaped;
        ends.then_some(offset)
    })
}

/// Checks the address of a database of pedigrees.
fn check_address(text: &str) -> Result<(), String> {
    let address = text.strip_prefix('<').and_then(|text| text.strip_suffix('>')).unwrap_or(text);
    let host = address.split_once("://").map(|(_, rest)| rest.split(['/', ':']).next().unwrap_or_default());
    let is_host = |host: &str| host.contains('.') || host.contains(|byte: char| byte.is_ascii_alphabetic());
    if host.is_some_and(is_host) { Ok(()) } else { Err(format!("`{text}` is not a valid URL")) }
}
