//! The released list of table functions, and the planner for sessions without a binder.

use std::{
    fmt,
    sync::{Arc, LazyLock},
};

use datafusion::{
    common::Result,
    logical_expr::{
        TableSource,
        planner::{RelationPlanner, RelationPlannerContext, RelationPlanning},
    },
    sql::sqlparser::ast::TableFactor,
};

use crate::{
    ContigNames,
    table_functions::{BoundTableFunctions, ContigsOf, FUNCTIONS, ParameterDef, ParameterType, usage_line},
};

/// One table function: its name, parameters and purpose, with an example.
#[derive(Debug)]
#[non_exhaustive]
pub struct TableFunction {
    /// The name, in lower case.
    pub name: &'static str,
    /// The parameters. A call names them, or gives them in this order.
    pub parameters: &'static [TableParameter],
    /// The purpose, in one sentence.
    pub purpose: &'static str,
    /// The columns of its rows, as the reference page lists them.
    pub columns: &'static str,
    /// A call, as it stands behind FROM.
    pub example: &'static str,
}

/// A parameter of a table function.
#[derive(Debug)]
pub struct TableParameter {
    /// The name, which a call writes before `=>`.
    pub name: &'static str,
    /// The values that it takes.
    pub kind: ParameterKind,
    /// The value where a call gives none; `None` for what it must give.
    pub default: Option<&'static str>,
}

/// The values that a parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParameterKind {
    /// A table, a file, a query, or a call of another table function.
    Table,
    /// The interval of each row of the tables before a lateral call.
    Interval,
    /// An integer.
    Number,
    /// Several integers, as `[1, 10]`.
    Numbers,
    /// True or false.
    Truth,
    /// Any text.
    Text,
    /// One of these words.
    Word(&'static [&'static str]),
    /// Any number.
    Fraction,
    /// A small table, which is read while the query is planned.
    Rows,
    /// A column of the table `table`, or an expression of its columns.
    Key,
}

impl From<&ParameterDef> for TableParameter {
    fn from(parameter: &ParameterDef) -> Self {
        let kind = match parameter.kind {
            ParameterType::Table => ParameterKind::Table,
            ParameterType::Interval => ParameterKind::Interval,
            ParameterType::Number => ParameterKind::Number,
            ParameterType::Numbers => ParameterKind::Numbers,
            ParameterType::Truth => ParameterKind::Truth,
            ParameterType::Fraction => ParameterKind::Fraction,
            ParameterType::Rows => ParameterKind::Rows,
            ParameterType::Key => ParameterKind::Key,
            ParameterType::Word(words) => ParameterKind::Word(words),
            // A newer type is text.
            _ => ParameterKind::Text,
        };
        Self { name: parameter.name, kind, default: parameter.default }
    }
}

/// Returns every table function, sorted by name.
pub fn all() -> &'static [TableFunction] {
    static PARAMETERS: LazyLock<Vec<Vec<TableParameter>>> = LazyLock::new(|| {
        FUNCTIONS.iter().map(|function| function.parameters.iter().map(Into::into).collect()).collect()
    });
    static ALL: LazyLock<Vec<TableFunction>> = LazyLock::new(|| {
        let functions = FUNCTIONS.iter().zip(&*PARAMETERS).map(|(function, parameters)| TableFunction {
            name: function.name,
            parameters,
            purpose: function.purpose,
            columns: function.columns,
            example: function.example,
        });
        functions.collect()
    });
    &ALL
}

/// Returns a table function by its name, in any case.
pub fn find(name: &str) -> Option<&'static TableFunction> {
    all().iter().find(|function| function.name.eq_ignore_ascii_case(name))
}

/// Returns how a table function is called, as `merge(table, distance => 0)`.
pub fn usage(function: &TableFunction) -> String {
    usage_line(function.name, function.parameters.iter().map(|parameter| (parameter.name, parameter.default)))
}

/// Plans table functions.
#[derive(Clone, Copy)]
pub struct TableFunctionPlanner {
    contigs_of: ContigsOf,
}

impl fmt::Debug for TableFunctionPlanner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TableFunctionPlanner")
    }
}

impl TableFunctionPlanner {
    /// Makes a planner that learns the contigs of a table from a function.
    pub const fn new(contigs_of: fn(&Arc<dyn TableSource>) -> Option<Arc<ContigNames>>) -> Self {
        Self { contigs_of }
    }
}

impl RelationPlanner for TableFunctionPlanner {
    fn plan_relation(
        &self,
        relation: TableFactor,
        context: &mut dyn RelationPlannerContext,
    ) -> Result<RelationPlanning> {
        BoundTableFunctions { binder: None, references: None, contigs_of: self.contigs_of }
            .plan_relation(relation, context)
    }
}
