//! The full name of a table: a dataset, and a name in it; and how names are written.

use std::fmt;

use genomdb_grammar::{
    At,
    ast::{Ident, Moment, Name, TableFactor, TableKind, Text},
};
use genomdb_layout::catalog::Attachment;

/// The dataset that a name without one belongs to.
pub const DEFAULT_DATASET: &str = "main";

/// The one catalog, which tools write before a dataset.
pub const CATALOG: &str = "genomdb";

/// The dataset to which files belong that are read directly; their names are their addresses.
pub const FILES: &str = "file:";

/// Goes between a dataset and a moment. The earlier version of a table is in the dataset of both.
const AS_OF: &str = "\u{a0}AS OF ";

/// Returns the name by which a query knows the columns of a file: `sample` for `runs/sample.sorted.bam`.
pub(crate) fn name_of_file(address: &str) -> String {
    let file = address.rsplit('/').next().unwrap_or(address);
    file.split('.').next().unwrap_or(file).to_lowercase()
}

/// The full name of a table or view.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TableName {
    /// Its dataset.
    pub dataset: String,
    /// Its name in the dataset.
    pub name: String,
}

impl TableName {
    /// Creates a name; without a dataset it belongs to `main`.
    pub fn new(dataset: Option<&str>, name: &str) -> Self {
        Self { dataset: dataset.unwrap_or(DEFAULT_DATASET).to_owned(), name: name.to_owned() }
    }

    /// Resolves a name: `table`, `dataset.table` or `genomdb.dataset.table`; `None` for any other.
    pub fn resolve(name: &Name) -> Option<Self> {
        match name.folded().as_slice() {
            [name] => Some(Self::new(None, name)),
            [dataset, name] => Some(Self::new(Some(dataset), name)),
            [catalog, dataset, name] if catalog == CATALOG => Some(Self::new(Some(dataset), name)),
            _ => None,
        }
    }

    /// Returns the name of the table's version at a moment. Files, and names with a moment, stay as they are.
    #[must_use]
    pub fn as_of(self, moment: &Moment) -> Self {
        if self.dataset == FILES || self.moment().is_some() {
            return self;
        }
        let moment = match moment {
            Moment::Version(version) => format!("VERSION {version}"),
            Moment::Timestamp(time) => format!("TIMESTAMP {time}"),
            Moment::Snapshot(name) => format!("SNAPSHOT {name}"),
        };
        Self { dataset: format!("{}{AS_OF}{moment}", self.dataset), name: self.name }
    }

    /// Returns what this name means in a view of an attached dataset: an object of that dataset, whatever it says.
    pub(crate) fn within(&self, attached: &str) -> Self {
        Self::new(Some(attached), &Attachment::name_of(&self.dataset, &self.name))
    }

    /// Splits the name of an earlier version into the plain name and the moment.
    pub fn moment(&self) -> Option<(Self, Moment)> {
        let (dataset, moment) = self.dataset.split_once(AS_OF)?;
        let moment = match moment.split_once(' ')? {
            ("VERSION", version) => Moment::Version(version.parse().ok()?),
            ("TIMESTAMP", time) => Moment::Timestamp(time.to_owned()),
            (_, name) => Moment::Snapshot(name.to_owned()),
        };
        Some((Self::new(Some(dataset), &self.name), moment))
    }

    /// The name as a statement has to write it.
    pub fn written(&self) -> String {
        self.to_table().to_string()
    }

    /// Returns the table as a query names it.
    pub fn to_table(&self) -> TableFactor {
        let name = |Self { dataset, name }: &Self| {
            Name::exact(
                (dataset != DEFAULT_DATASET).then_some(dataset.as_str()).into_iter().chain([name.as_str()]),
            )
        };
        let kind = match self.moment() {
            Some((plain, moment)) => TableKind::AsOf(name(&plain), moment),
            None if self.dataset == FILES => {
                TableKind::File(Text { value: self.name.clone(), at: At::default() })
            }
            None => TableKind::Table(name(self), false),
        };
        TableFactor::of(kind, At::default())
    }
}

/// Writes a name as a statement has to: in quotes if it would be another name without them.
pub fn quote_identifier(name: &str) -> String {
    Ident::exact(name).to_string()
}

/// Returns the hint for an unknown name that is close to this one, which is written as [`quote_identifier`] has it.
pub fn did_you_mean(written: &str) -> String {
    if written.contains('"') {
        format!("did you mean {written}? It needs quotes: unquoted names are converted to lowercase")
    } else {
        format!("did you mean `{written}`?")
    }
}

impl fmt::Display for TableName {
    /// Writes the name alone for the default dataset, as people do.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((plain, moment)) = self.moment() {
            write!(f, "{plain} AS OF {moment}")
        } else if self.dataset == DEFAULT_DATASET || self.dataset == FILES {
            f.write_str(&self.name)
        } else {
            write!(f, "{}.{}", self.dataset, self.name)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_as_they_are_written() {
        for (name, text) in [
            ("reads", "reads"),
            ("wgs_2", "wgs_2"),
            ("WGS", "\"WGS\""),
            ("my reads", "\"my reads\""),
            ("2023", "\"2023\""),
            ("order", "\"order\""),
            ("a\"b", "\"a\"\"b\""),
        ] {
            assert_eq!(quote_identifier(name), text);
        }
        assert_eq!(did_you_mean("reads"), "did you mean `reads`?");
        assert!(did_you_mean(&quote_identifier("WGS")).starts_with("did you mean \"WGS\"? It needs quotes"));
        assert_eq!(TableName::new(Some("a"), "WGS").written(), "a.\"WGS\"");
    }

    #[test]
    fn the_tables_of_a_query() {
        let text = "WITH x AS (SELECT * FROM a) SELECT * FROM x JOIN \"B\".c ON x.i IN (SELECT i FROM d)";
        let Ok(Some(query)) = genomdb_grammar::statement::parse_query(text) else { panic!("{text}") };
        let mut names: Vec<_> = TableName::all_of(&query, text).iter().map(TableName::to_string).collect();
        names.sort();
        assert_eq!(names, ["B.c", "a", "d"]);
    }
}
