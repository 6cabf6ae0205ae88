//! The header of a VCF: contigs, samples, and the fields of INFO and FORMAT.

use std::{collections::HashSet, sync::Arc};

use genomdb_genome::{
    Contig, Contigs,
    variant::{Section, Shape, ValueKind, VariantField},
};

use super::LINE_BYTES_MAX;
use crate::{
    FormatError, Header, RecordLocation, byte_stream::ByteStream, error::printable, rejected::readable,
    warning::Warnings,
};

/// The version of a VCF: 5 for `VCFv4.5`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Version(pub(super) u32);

impl Version {
    /// Reads the version from the beginning of a header.
    pub(crate) fn parse(header: &[u8]) -> Self {
        let first = header.split(|&byte| byte == b'\n').next().unwrap_or_default();
        let minor =
            first.strip_prefix(b"##fileformat=VCFv4.").and_then(|minor| std::str::from_utf8(minor).ok());
        Self(minor.and_then(|minor| minor.trim().parse().ok()).unwrap_or_default())
    }
}

/// The columns before FORMAT and the samples.
const FIXED: [&[u8]; 8] = [b"#CHROM", b"POS", b"ID", b"REF", b"ALT", b"QUAL", b"FILTER", b"INFO"];

/// A header that is read line by line.
#[derive(Default)]
pub(super) struct HeaderReader {
    pub(super) header: Header,
    pub(super) version: Version,
    lines: u64,
}

impl HeaderReader {
    /// Reads a line, `None` if the text ends; returns whether it was the last of the header.
    pub(super) fn read(
        &mut self,
        line: Option<&[u8]>,
        file: &Arc<str>,
        warnings: &mut Warnings,
    ) -> Result<bool, FormatError> {
        self.lines += 1;
        let number = self.lines;
        warnings.at(RecordLocation::Header(Some(number)));
        let error = |reason| FormatError::Header { file: Arc::clone(file), line: Some(number), reason };
        let Some(line) = line else {
            return Err(error("the line with the names of the columns, `#CHROM`, is missing".to_owned()));
        };
        self.header.text.extend_from_slice(line);
        self.header.text.push(b'\n');
        if std::str::from_utf8(line).is_err() {
            let reason = || "it is not UTF-8, and `\\x` and two digits stand for other bytes".to_owned();
            warnings.forgive("text that is not UTF-8", reason).map_err(error)?;
        }
        if !line.starts_with(b"##") {
            let line = line.trim_ascii_end();
            self.header.samples = samples(line).map_err(error)?;
            if line.ends_with(b"\tFORMAT") {
                let reason = || "FORMAT is present without a sample".to_owned();
                warnings.forgive("#CHROM", reason).map_err(error)?;
            }
            return Ok(true);
        }
        if line.starts_with(b"##fileformat=VCFv4.") {
            self.version = Version::parse(line);
        }
        add(line, &mut self.header, warnings).map_err(error)?;
        Ok(false)
    }
}

/// Reads the names of the samples.
fn samples(line: &[u8]) -> Result<Vec<String>, String> {
    let columns: Vec<&[u8]> = line.split(|&byte| byte == b'\t').collect();
    if !columns.starts_with(&FIXED) {
        let blanks = line.starts_with(b"#CHROM") && line.contains(&b' ') && !line.contains(&b'\t');
        let reason = if blanks {
            "spaces separate the columns, not tabs"
        } else {
            "the columns of a VCF must have names here"
        };
        return Err(format!("{reason}: `{}`", printable(line)));
    }
    if let Some(format) = columns.get(FIXED.len()).filter(|format| **format != b"FORMAT") {
        return Err(format!("column 9 is `{}`, and not FORMAT", printable(format)));
    }
    let samples: Vec<String> =
        columns.iter().skip(FIXED.len() + 1).map(|name| readable(name).into_owned()).collect();
    let mut known = HashSet::new();
    match samples.iter().find(|name| !known.insert(name.as_str())) {
        Some(twice) => Err(format!("sample `{twice}` has two columns")),
        None => Ok(samples),
    }
}

/// Adds what a line that begins with `##` defines.
fn add(line: &[u8], header: &mut Header, warnings: &mut Warnings) -> Result<(), String> {
    if let Some(count) = genomdb_genome::notes::Note::Excluded.of(line) {
        warnings.note("excluded", || {
            format!(
                "variants with a negative position in the .bim are left out, as in PLINK: {}",
                count.concat()
            )
        });
    }
    let line = readable(line);
    let Some((kind, definition)) = line.split_once("=<") else { return Ok(()) };
    let values = values(definition.trim_end().strip_suffix('>').unwrap_or(definition));
    let value = |key: &str| values.iter().find(|(known, _)| known == key).map(|(_, value)| value.as_str());
    let section = match kind {
        "##contig" => return add_contig(&value, header, warnings),
        "##INFO" => Section::Info,
        "##FORMAT" => Section::Format,
        _ => return Ok(()),
    };
    let kind = if section == Section::Info { "##INFO" } else { "##FORMAT" };
    let (Some(id), Some(number), Some(name)) = (value("ID"), value("Number"), value("Type")) else {
        return warnings.forgive(kind, || format!("`{kind}` needs an ID, a Number and a Type"));
    };
    if header.fields.iter().any(|field| field.section == section && field.id == id) {
        return warnings
            .forgive(kind, || format!("`{id}` is defined twice, and the first definition counts"));
    }
    let value_kind = match name {
        "Flag" => ValueKind::Flag,
        "Integer" => ValueKind::Integer,
        "Float" => ValueKind::Float,
        "String" | "Character" => ValueKind::Text,
        _ => {
            warnings.forgive(kind, || format!("`{id}` is of type `{name}`, and read as String"))?;
            ValueKind::Text
        }
    };
    let is_list = value_kind != ValueKind::Flag && number != "1";
    header.fields.push(VariantField {
        section,
        id: id.to_owned(),
        shape: Shape { kind: value_kind, is_list },
    });
    Ok(())
}

fn add_contig<'a>(
    value: &impl Fn(&str) -> Option<&'a str>,
    header: &mut Header,
    warnings: &mut Warnings,
) -> Result<(), String> {
    let Some(name) = value("ID").filter(|name| !name.is_empty()) else {
        return warnings.forgive("##contig", || "a contig has no ID".to_owned());
    };
    let length = value("length").and_then(|length| length.parse().ok());
    let md5 = value("md5").or_else(|| value("M5")).map(|md5| md5.to_ascii_lowercase().into());
    match header.contigs.push(Contig { name: name.into(), length, md5 }) {
        Ok(_) => Ok(()),
        Err(error) => warnings.forgive("##contig", || error.to_string()),
    }
}

/// Reads `ID=DP,Number=1,Description="a, \"b\""`.
fn values(mut text: &str) -> Vec<(String, String)> {
    let mut values = Vec::new();
    while let Some((key, rest)) = text.split_once('=') {
        let (value, rest) = match rest.strip_prefix('"') {
            Some(quoted) => unquoted(quoted),
            None => {
                let (value, rest) = rest.split_at(rest.find(',').unwrap_or(rest.len()));
                (value.to_owned(), rest)
            }
        };
        values.push((key.trim().to_owned(), value));
        text = rest.trim_start_matches([',', ' ']);
    }
    values
}

/// Reads up to the quote that ends a text, and returns the rest after it.
fn unquoted(quoted: &str) -> (String, &str) {
    let mut text = String::new();
    let mut characters = quoted.char_indices();
    while let Some((offset, character)) = characters.next() {
        match character {
            '"' => return (text, quoted.get(offset + 1..).unwrap_or_default()),
            '\\' => text.extend(characters.next().map(|(_, escaped)| escaped)),
            other => text.push(other),
        }
    }
    (text, "")
}

/// Reads the contigs that the variants of a file name, in their order, after those of its header.
pub(super) fn contigs_of_variants(bytes: &mut ByteStream, header: &Contigs) -> Result<Contigs, FormatError> {
    let file = Arc::clone(bytes.file());
    let mut contigs = header.clone();
    let mut last = Vec::new();
    while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
        let name = line.get(..memchr::memchr(b'\t', line).unwrap_or(line.len())).unwrap_or_default();
        if name == last || name.is_empty() {
            continue;
        }
        last = name.to_vec();
        let name: Arc<str> = readable(name).into();
        if contigs.id(&name).is_none() {
            contigs.push(Contig { name, length: None, md5: None }).map_err(|error| FormatError::Header {
                file: Arc::clone(&file),
                line: None,
                reason: error.to_string(),
            })?;
        }
    }
    Ok(contigs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_are_read_whatever_their_strings_hold() {
        let check = |text: &str, expected: &[(&str, &str)]| {
            let found = values(text);
            let found: Vec<_> = found.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
            assert_eq!(found, expected, "{text}");
        };
        check("ID=DP,Number=1", &[("ID", "DP"), ("Number", "1")]);
        check(
            r#"ID=A,Description="a, \"b\"=<c>",X=1"#,
            &[("ID", "A"), ("Description", r#"a, "b"=<c>"#), ("X", "1")],
        );
        check(r#"ID=A, Description="open"#, &[("ID", "A"), ("Description", "open")]);
        check("", &[]);
    }

    #[test]
    fn samples_have_names_of_their_own() {
        let head = "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO";
        let check = |line: String, expected: Result<&[&str], &str>| {
            let expected =
                expected.map(|names| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>());
            assert_eq!(samples(line.as_bytes()), expected.map_err(str::to_owned));
        };
        check(head.to_owned(), Ok(&[]));
        check(format!("{head}\tFORMAT"), Ok(&[]));
        check(format!("{head}\tFORMAT\ta\tb c"), Ok(&["a", "b c"]));
        check(format!("{head}\tFORMAT\ta\ta"), Err("sample `a` has two columns"));
        check("#CHROM POS".to_owned(), Err("spaces separate the columns, not tabs: `#CHROM POS`"));
    }
}
