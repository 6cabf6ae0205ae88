//! The text of the parts of statements.

use std::fmt::{self, Display, Formatter};

use super::{Quoted, list, parenthesised};
use crate::ast::{
    ColumnDefinition, Copy, CopySource, CopyTarget, Key, Macro, MacroBody, Moment, OptionEntry, OptionValue,
    OptionValueKind, Setting, Show, ShowObject, ShowWhat, Text,
};

impl Display for Text {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Quoted(&self.value, '\'').fmt(f)
    }
}

/// Writes options in parentheses, with a blank before; nothing if there are none.
pub(crate) fn options(f: &mut Formatter<'_>, entries: &[OptionEntry]) -> fmt::Result {
    if entries.is_empty() {
        return Ok(());
    }
    f.write_str(" ")?;
    parenthesised(f, entries)
}

impl Display for Macro {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let parameters = self.parameters.iter().map(|(name, default)| match default {
            Some(default) => format!("{name} := {default}"),
            None => name.to_string(),
        });
        parenthesised(f, &Vec::from_iter(parameters))?;
        match &self.body {
            MacroBody::Value(value) => write!(f, " AS {value}"),
            MacroBody::Table(query) => write!(f, " AS TABLE {query}"),
        }
    }
}

impl Display for Key {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_primary { "PRIMARY KEY " } else { "UNIQUE " })?;
        parenthesised(f, &self.columns)
    }
}

impl Display for ColumnDefinition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let not_null = if self.not_null { " NOT NULL" } else { "" };
        write!(f, "{} {}{not_null}", self.name, self.data_type)
    }
}

impl Display for Copy {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.source {
            CopySource::Table(name) => write!(f, "COPY {name}")?,
            CopySource::Query(query) => write!(f, "COPY ({query})")?,
        }
        match &self.target {
            CopyTarget::From(files) => {
                f.write_str(" FROM ")?;
                list(f, files, ", ")?;
            }
            CopyTarget::To(file) => write!(f, " TO {file}")?,
            CopyTarget::ToClient => f.write_str(" TO STDOUT")?,
        }
        self.partition.iter().try_for_each(|column| write!(f, " PARTITION BY {column}"))?;
        options(f, &self.options)
    }
}

impl Display for OptionEntry {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)?;
        self.value.iter().try_for_each(|value| write!(f, " {value}"))
    }
}

impl Display for OptionValue {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.kind {
            OptionValueKind::String(text) => Quoted(text, '\'').fmt(f),
            OptionValueKind::Number(text) => f.write_str(text),
            OptionValueKind::Boolean(value) => f.write_str(if *value { "TRUE" } else { "FALSE" }),
            OptionValueKind::Word(name) => name.fmt(f),
            OptionValueKind::List(values) => parenthesised(f, values),
        }
    }
}

impl Display for Show {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let verbose = |on: &bool| if *on { " VERBOSE" } else { "" };
        match &self.what {
            ShowWhat::Objects { object, from, like } => {
                write!(f, "SHOW {object}")?;
                from.iter().try_for_each(|name| write!(f, " FROM {name}"))?;
                like.iter().try_for_each(|pattern| write!(f, " LIKE {}", Quoted(pattern, '\'')))
            }
            ShowWhat::AllSettings(on) => write!(f, "SHOW ALL{}", verbose(on)),
            ShowWhat::Setting(setting, on) => write!(f, "SHOW {setting}{}", verbose(on)),
        }
    }
}

impl Display for ShowObject {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ShowObject::Tables => "TABLES",
            ShowObject::Sources => "SOURCES",
            ShowObject::Samples => "SAMPLES",
            ShowObject::Contigs => "CONTIGS",
            ShowObject::Header => "HEADER",
            ShowObject::Columns => "COLUMNS",
            ShowObject::Functions => "FUNCTIONS",
            ShowObject::Datasets => "DATASETS",
            ShowObject::Queries => "QUERIES",
            ShowObject::References => "REFERENCES",
            ShowObject::History => "HISTORY",
            ShowObject::Snapshots => "SNAPSHOTS",
            ShowObject::Archives => "ARCHIVES",
            ShowObject::Retention => "RETENTION",
            ShowObject::Indexes => "INDEXES",
            ShowObject::Macros => "MACROS",
            ShowObject::Users => "USERS",
            ShowObject::Tenants => "TENANTS",
            ShowObject::Grants => "GRANTS",
            ShowObject::Quotas => "QUOTAS",
            ShowObject::Ttls => "TTLS",
        })
    }
}

impl Display for Setting {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let plain = |part: &str| {
            part.starts_with(|c: char| c.is_ascii_lowercase() || c == '_')
                && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        };
        let parts: Vec<String> = self
            .name
            .split('.')
            .map(|part| if plain(part) { part.to_owned() } else { Quoted(part, '"').to_string() })
            .collect();
        list(f, &parts, ".")
    }
}

impl Display for Moment {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Moment::Version(version) => write!(f, "VERSION {version}"),
            Moment::Timestamp(time) => write!(f, "TIMESTAMP {}", Quoted(time, '\'')),
            Moment::Snapshot(name) => write!(f, "SNAPSHOT {}", Quoted(name, '\'')),
        }
    }
}
