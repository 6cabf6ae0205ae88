//! One line of a header: its fields, and the rules for their values (SAM v1 § 1.3).
//!
//! The rules are those of the specification, except where its own tests break them: each such place says so.
//! A value that breaks a rule gives a warning, and counts as absent.

use std::borrow::Cow;

use crate::{error::printable, warning::Warnings};

/// The kinds of header lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    /// `@HD`
    File,
    /// `@SQ`
    Contig,
    /// `@RG`
    ReadGroup,
    /// `@PG`
    Program,
    /// `@CO`
    Comment,
}

impl Kind {
    pub(super) fn code(self) -> &'static str {
        match self {
            Self::File => "@HD",
            Self::Contig => "@SQ",
            Self::ReadGroup => "@RG",
            Self::Program => "@PG",
            Self::Comment => "@CO",
        }
    }
}

/// The fields of a line; what is no field is left out.
pub(super) struct Line<'a> {
    pub(super) kind: Kind,
    fields: Vec<(&'a [u8; 2], &'a [u8])>,
}

/// The rules for names of contigs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Names {
    /// Without brackets and quotes.
    #[default]
    Plain,
    /// All that do not begin with `*` or `=`.
    Any,
}

/// The fields of an `@SQ` line.
pub(super) struct ContigLine {
    pub(super) name: String,
    /// `None` where LN is absent or no length.
    pub(super) length: Option<u64>,
    /// In lower-case hexadecimal.
    pub(super) md5: Option<String>,
    /// AN.
    pub(super) other_names: Vec<String>,
}

impl<'a> Line<'a> {
    pub(super) fn parse(bytes: &'a [u8], warnings: &mut Warnings) -> Result<Self, String> {
        // A BAM may hold the header of a SAM file with Windows line ends.
        let bytes = bytes.strip_suffix(b"\r").unwrap_or(bytes);
        let mut parts = bytes.split(|&byte| byte == b'\t');
        let code = parts.next().unwrap_or_default();
        let unknown = || format!("`{}` is not @HD, @SQ, @RG, @PG or @CO", printable(code));
        let kind = match code {
            b"@HD" => Kind::File,
            b"@SQ" => Kind::Contig,
            b"@RG" => Kind::ReadGroup,
            b"@PG" => Kind::Program,
            b"@CO" => Kind::Comment,
            b"" => return Err("it is empty".into()),
            [b'@', ..] => {
                warnings.forgive("a line of another kind", unknown)?;
                Kind::Comment
            }
            _ => return Err(unknown()),
        };
        let mut line = Self { kind, fields: Vec::new() };
        for part in parts.take_while(|_| kind != Kind::Comment) {
            match split_field(part) {
                Some(field) => line.add(field, warnings)?,
                // A command line (CL) may hold tabs that nobody escaped.
                None if kind == Kind::Program => {}
                None => warnings.forgive("a field without a value", || {
                    format!("`{}` is not of the form TAG:VALUE", printable(part))
                })?,
            }
        }
        Ok(line)
    }

    fn add(&mut self, (key, value): (&'a [u8; 2], &'a [u8]), warnings: &mut Warnings) -> Result<(), String> {
        if self.kind != Kind::Program && value.iter().any(|&byte| byte < b' ') {
            warnings.forgive("a control character", || {
                format!("{}: `{}` has a control character", printable(key), printable(value))
            })?;
        }
        let Some(first) = self.fields.iter_mut().find(|(other, _)| *other == key) else {
            self.fields.push((key, value));
            return Ok(());
        };
        if self.kind != Kind::Program {
            warnings.forgive("a field twice", || format!("{} appears twice", printable(key)))?;
        }
        // As in htslib, the first of repeated fields counts, but the last SN and LN.
        if self.kind == Kind::Contig && [b"SN", b"LN"].contains(&key) {
            first.1 = value;
        }
        Ok(())
    }

    /// Returns the value of a field.
    pub(super) fn value(&self, key: &[u8; 2]) -> Option<&'a [u8]> {
        self.fields.iter().find(|(other, _)| *other == key).map(|&(_, value)| value)
    }

    /// Returns the value of a field, with U+FFFD where it is not UTF-8.
    pub(super) fn text(&self, key: &[u8; 2], warnings: &mut Warnings) -> Result<Option<String>, String> {
        let Some(value) = self.value(key) else { return Ok(None) };
        match String::from_utf8_lossy(value) {
            Cow::Borrowed(text) => Ok(Some(text.to_owned())),
            Cow::Owned(text) => {
                warnings.forgive("a value that is not UTF-8", || {
                    format!("{}: it is not UTF-8", printable(key))
                })?;
                Ok(Some(text))
            }
        }
    }

    /// Returns a value if it is `good`; an absent one breaks no rule.
    fn good(
        &self,
        key: &'static str,
        what: &str,
        warnings: &mut Warnings,
        good: impl Fn(&str) -> bool,
    ) -> Result<Option<String>, String> {
        let Some(key_bytes) = key.as_bytes().first_chunk::<2>() else { return Ok(None) };
        let value = self.text(key_bytes, warnings)?;
        match value.as_deref().filter(|value| !good(value)) {
            Some(wrong) => {
                warnings.forgive(key, || refused(key, wrong, what))?;
                Ok(None)
            }
            None => Ok(value),
        }
    }

    fn missing(&self, key: &'static str, warnings: &mut Warnings) -> Result<(), String> {
        warnings.forgive(key, || format!("{} has no {key}", self.kind.code()))
    }

    /// Checks the fields of an `@HD` line.
    pub(super) fn check_file(&self, warnings: &mut Warnings) -> Result<(), String> {
        if self.value(b"VN").is_none() {
            self.missing("VN", warnings)?;
        }
        self.good("VN", "a version", warnings, is_version)?;
        // `sorted` is not in the specification; old sorters wrote it. The order is looked at, not believed.
        const ORDERS: [&str; 5] = ["unknown", "unsorted", "queryname", "coordinate", "sorted"];
        self.good("SO", "a sort order", warnings, |value| ORDERS.contains(&value))?;
        self.good("GO", "a grouping", warnings, |value| ["none", "query", "reference"].contains(&value))?;
        self.good("SS", "a sub-sorting order", warnings, is_sub_sorting)?;
        Ok(())
    }

    /// Tells whether an `@HD` line is of a version before 1.6, the first that forbids brackets and quotes in names.
    pub(super) fn is_before_1_6(&self) -> bool {
        let version = self.value(b"VN").and_then(|version| std::str::from_utf8(version).ok());
        let parts = version.and_then(|version| version.split_once('.'));
        parts.is_some_and(|(major, minor)| major == "1" && minor.parse().is_ok_and(|minor: u32| minor < 6))
    }

    /// Reads an `@SQ` line; `None` if it names no contig.
    pub(super) fn contig(&self, names: Names, warnings: &mut Warnings) -> Result<Option<ContigLine>, String> {
        let Some(name) = self.value(b"SN") else {
            self.missing("SN", warnings)?;
            return Ok(None);
        };
        // Records refer to the contig by this name, so that it cannot be repaired.
        let name = std::str::from_utf8(name).map_err(|_| "SN: it is not UTF-8")?.to_owned();
        let is_name = match names {
            Names::Any => !name.starts_with(['*', '=']) && name.bytes().all(|byte| byte.is_ascii_graphic()),
            Names::Plain => is_contig_name(&name),
        };
        if !is_name {
            warnings.forgive("SN", || refused("SN", &name, "a name of a reference sequence"))?;
        }
        if self.value(b"LN").is_none() {
            self.missing("LN", warnings)?;
        }
        let number = |value: &str| value.parse().ok().filter(|length| (1..=i64::MAX as u64).contains(length));
        let length = self.good("LN", "a length", warnings, |value| number(value).is_some())?;
        let md5 = self.text(b"M5", warnings)?;
        let is_md5 =
            |value: &&String| value.len() == 32 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
        let what = "an MD5 in 32 lower-case hexadecimal digits";
        self.good("M5", what, warnings, |value| {
            value.len() == 32 && value.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
        })?;
        self.good("TP", "`linear` or `circular`", warnings, |value| ["linear", "circular"].contains(&value))?;
        self.good("AH", "a locus", warnings, is_locus)?;
        let names =
            self.good("AN", "a list of names", warnings, |value| value.split(',').all(is_contig_name))?;
        let names = names.iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
        Ok(Some(ContigLine {
            name,
            length: length.as_deref().and_then(number),
            md5: md5.as_ref().filter(is_md5).map(|md5| md5.to_ascii_lowercase()),
            other_names: names,
        }))
    }

    /// Checks the fields of an `@RG` line, apart from `ID`.
    pub(super) fn check_read_group(&self, warnings: &mut Warnings) -> Result<(), String> {
        self.good("PI", "an insert size", warnings, |value| {
            value.parse::<f64>().is_ok_and(f64::is_finite) && !value.contains('.')
        })?;
        self.good("DT", "a date", warnings, is_date)?;
        // Nothing depends on the platform, and each version of the specification adds some: only a strict
        // reader checks it.
        if warnings.is_strict() {
            self.good("PL", "a platform", warnings, is_platform)?;
        }
        Ok(())
    }
}

fn refused(key: &str, value: &str, what: &str) -> String {
    format!("{key}: `{}` is not {what}", printable(value.as_bytes()))
}

fn split_field(part: &[u8]) -> Option<(&[u8; 2], &[u8])> {
    let (key, rest) = part.split_first_chunk::<2>()?;
    let value = rest.strip_prefix(b":").filter(|value| !value.is_empty())?;
    (key[0].is_ascii_alphabetic() && key[1].is_ascii_alphanumeric()).then_some((key, value))
}

fn is_version(value: &str) -> bool {
    let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    value.split_once('.').is_some_and(|(major, minor)| digits(major) && digits(minor))
}

fn is_sub_sorting(value: &str) -> bool {
    let mut parts = value.split(':');
    let word = |part: &str| {
        !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(&byte))
    };
    let order = parts.next().is_some_and(|order| ["coordinate", "queryname", "unsorted"].contains(&order));
    order && value.contains(':') && parts.all(word)
}

/// Tells whether a name obeys the specification; commas are allowed, too, as its own tests have them.
fn is_contig_name(name: &str) -> bool {
    let inner = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&*+./:;=?@^_|~-,".contains(&byte);
    !name.is_empty() && !name.starts_with(['*', '=']) && name.bytes().all(inner)
}

/// Tells whether a value is a platform of SAM v1 § 1.3 (2024), in either case: files have both.
fn is_platform(value: &str) -> bool {
    const PLATFORMS: [&str; 12] = [
        "CAPILLARY",
        "DNBSEQ",
        "ELEMENT",
        "HELICOS",
        "ILLUMINA",
        "IONTORRENT",
        "LS454",
        "ONT",
        "PACBIO",
        "SINGULAR",
        "SOLID",
        "ULTIMA",
    ];
    PLATFORMS.iter().any(|platform| platform.eq_ignore_ascii_case(value))
}

/// Tells whether a value is `*`, a name, a name with an interval, or an interval.
fn is_locus(value: &str) -> bool {
    value == "*" || is_contig_name(value)
}

/// Tells whether a date exists, if it starts as ISO 8601 writes it; other spellings are left alone.
fn is_date(value: &str) -> bool {
    let part = |range: std::ops::Range<usize>| value.get(range)?.parse::<u32>().ok();
    let dashes = value.as_bytes().get(4) == Some(&b'-') && value.as_bytes().get(7) == Some(&b'-');
    match (part(0..4), part(5..7), part(8..10)) {
        (Some(_), Some(month), Some(day)) if dashes => (1..=12).contains(&month) && (1..=31).contains(&day),
        _ => true,
    }
}
