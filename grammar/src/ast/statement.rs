//! The parts of statements.

use super::{DataType, Expr, Ident, Name, Query};
use crate::span::At;

/// A string literal of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Text {
    /// The string, unquoted.
    pub value: String,
    /// The span in the text.
    pub at: At,
}

/// The definition of a macro: `(a, b := 1) AS a + b`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Macro {
    /// The parameters, each with its default.
    pub parameters: Vec<(Ident, Option<Expr>)>,
    /// The replacement of a call.
    pub body: MacroBody,
}

/// The replacement of a call of a macro.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MacroBody {
    /// `AS a + b`
    Value(Expr),
    /// `AS TABLE SELECT …`
    Table(Box<Query>),
}

/// Columns in which no two rows are equal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Key {
    /// `PRIMARY KEY`, which also forbids NULL, and not `UNIQUE`.
    pub is_primary: bool,
    /// The columns.
    pub columns: Vec<Ident>,
}

/// A column of a new table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ColumnDefinition {
    /// The name.
    pub name: Ident,
    /// The type of its values.
    pub data_type: DataType,
    /// `NOT NULL`
    pub not_null: bool,
}

/// `DROP …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Drop {
    /// `IF EXISTS`
    pub if_exists: bool,
    /// The object to drop.
    pub kind: DropKind,
    /// The span in the text.
    pub at: At,
}

/// The kinds of objects that `DROP` removes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DropKind {
    /// A table; with `CASCADE` (true) or `RESTRICT` (false).
    Table(Name, Option<bool>),
    /// A view.
    View(Name, Option<bool>),
    /// A dataset.
    Dataset(Name, Option<bool>),
    /// A reference.
    Reference(Name, Option<bool>),
    /// A macro.
    Macro(Name),
    /// One source of a table: `DROP SOURCE 'a.bam' FROM reads`.
    Source {
        /// The source's name.
        source: Text,
        /// Its table.
        table: Name,
    },
}

/// `INSERT INTO t (a, b) query`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Insert {
    /// The table to which rows are added.
    pub table: Name,
    /// The columns that the query gives; none is all of them, in their order.
    pub columns: Vec<Ident>,
    /// The query that gives the rows; also `VALUES …`.
    pub query: Box<Query>,
    /// The span in the text.
    pub at: At,
}

/// `COPY …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copy {
    /// The table or query on the left side.
    pub source: CopySource,
    /// The files on the right side, and the direction.
    pub target: CopyTarget,
    /// The column of which each value gets a file of its own: `PARTITION BY sample`.
    pub partition: Option<Ident>,
    /// `(FORMAT bam, …)`
    pub options: Vec<OptionEntry>,
    /// The span in the text.
    pub at: At,
}

/// The left side of a `COPY`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopySource {
    /// A table.
    Table(Name),
    /// A query.
    Query(Box<Query>),
}

/// The right side of a `COPY`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CopyTarget {
    /// `FROM 'a', 'b'`: load these files into the table.
    From(Vec<Text>),
    /// `TO 'a'`: write the rows into this file.
    To(Text),
    /// `TO STDOUT`: send the bytes of such a file to the client.
    ToClient,
}

/// `name value` of an option list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionEntry {
    /// Its name, dots included.
    pub name: Name,
    /// Its value; an option without one is switched on.
    pub value: Option<OptionValue>,
    /// The span in the text.
    pub at: At,
}

/// The value of an option or a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionValue {
    /// The value.
    pub kind: OptionValueKind,
    /// The span in the text.
    pub at: At,
}

/// The forms of an option's value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OptionValueKind {
    /// `'text'`
    String(String),
    /// `12`, `-0.5`, as written.
    Number(String),
    /// `TRUE`, `FALSE`
    Boolean(bool),
    /// A bare word: `BAM`, `coordinate`.
    Word(Name),
    /// `('a', 'b')`
    List(Vec<OptionValue>),
}

impl OptionValue {
    /// Returns the value as a plain string: a string without quotes, a word as written.
    pub fn as_text(&self) -> Option<String> {
        match &self.kind {
            OptionValueKind::String(text) | OptionValueKind::Number(text) => Some(text.clone()),
            OptionValueKind::Boolean(value) => Some(value.to_string()),
            OptionValueKind::Word(name) => {
                Some(name.parts.iter().map(|part| part.value.as_str()).collect::<Vec<_>>().join("."))
            }
            OptionValueKind::List(_) => None,
        }
    }
}

/// `SHOW …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Show {
    /// The list or setting to show.
    pub what: ShowWhat,
    /// The span in the text.
    pub at: At,
}

/// The things that `SHOW` shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShowWhat {
    /// A list from the catalog.
    Objects {
        /// The kind of the list.
        object: ShowObject,
        /// `FROM t`
        from: Option<Name>,
        /// `LIKE 'pattern'`
        like: Option<String>,
    },
    /// `SHOW ALL`; with `VERBOSE`.
    AllSettings(bool),
    /// `SHOW name`; with `VERBOSE`.
    Setting(Setting, bool),
}

/// The kinds of thing that `SHOW` lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShowObject {
    /// `SHOW TABLES`
    Tables,
    /// `SHOW SOURCES`
    Sources,
    /// `SHOW SAMPLES`
    Samples,
    /// `SHOW CONTIGS`
    Contigs,
    /// `SHOW HEADER`
    Header,
    /// `SHOW COLUMNS`
    Columns,
    /// `SHOW FUNCTIONS`
    Functions,
    /// `SHOW DATASETS`
    Datasets,
    /// `SHOW QUERIES`
    Queries,
    /// `SHOW REFERENCES`
    References,
    /// `SHOW HISTORY`
    History,
    /// `SHOW SNAPSHOTS`
    Snapshots,
    /// `SHOW ARCHIVES`
    Archives,
    /// `SHOW RETENTION`
    Retention,
    /// `SHOW INDEXES`
    Indexes,
    /// `SHOW MACROS`
    Macros,
    /// `SHOW USERS`
    Users,
    /// `SHOW TENANTS`
    Tenants,
    /// `SHOW GRANTS`
    Grants,
    /// `SHOW QUOTAS`
    Quotas,
    /// `SHOW TTLS`
    Ttls,
}

/// `DESCRIBE …`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Describe {
    /// The table or query to describe.
    pub target: DescribeTarget,
    /// The span in the text.
    pub at: At,
}

/// The things that `DESCRIBE` describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DescribeTarget {
    /// A table.
    Table(Name),
    /// The columns of a query.
    Query(Box<Query>),
}

/// The name of a setting: `gql.coordinates`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The parts, joined by dots, in lower case; `TIME ZONE` is `datafusion.execution.time_zone`.
    pub name: String,
    /// The span in the text.
    pub at: At,
}

/// `SET name = value`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SetVariable {
    /// The setting.
    pub setting: Setting,
    /// The values; at least one.
    pub values: Vec<OptionValue>,
    /// The span in the text.
    pub at: At,
}

/// `RESET name`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reset {
    /// The setting; `None` resets all.
    pub setting: Option<Setting>,
    /// The span in the text.
    pub at: At,
}

/// `KILL QUERY 'id'`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kill {
    /// The query's id.
    pub query_id: Text,
    /// The span in the text.
    pub at: At,
}
