//! Released items that the product no longer uses. They only convert and forward.

pub(crate) mod definitions;
pub(crate) mod operations;

use datafusion::{common::Result, sql::sqlparser::ast as sql};
use genomdb_genome::variant::{FieldRule, Number, Section};
use genomdb_grammar::ast::{Expr, Query};

use crate::{
    TableName,
    lower::{Lower, LowerError, names::Names},
    table_functions::FieldDefinitions,
};

/// Lowers an expression on its own.
pub fn lower_expression(expr: &Expr, text: &str) -> Result<sql::Expr, LowerError> {
    Lower::new(text, Names::default(), None).expr(expr)
}

impl TableName {
    /// Returns the query of all rows of the table, and its text.
    ///
    /// # Errors
    ///
    /// Never.
    #[deprecated(note = "`Query::select_all` takes the result of `to_table`")]
    pub fn query_of_rows(&self) -> Result<(Box<Query>, String)> {
        let query = Query::select_all(self.to_table(), None);
        let text = query.to_string();
        Ok((Box::new(query), text))
    }
}

impl FieldDefinitions {
    /// Returns the fields whose values depend on the alleles; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    #[deprecated(note = "`rules` also knows local alleles and annotations")]
    pub fn numbers(&self) -> Result<Vec<(String, Number)>> {
        let reserved = ["AC", "AD", "ADF", "ADR", "AF", "CIGAR", "EC", "GL", "GP", "PL", "PP"].into_iter();
        let reserved = reserved.filter_map(|id| {
            Some((id.to_owned(), FieldRule::Independent.or_reserved(Section::Info, id).number()?))
        });
        Ok(self.rules(Section::Info)?.declared.by_alleles().into_iter().chain(reserved).collect())
    }
}
