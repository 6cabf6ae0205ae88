//! Gives the columns of a result their plain names, and repeated names a number.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use datafusion::{
    common::{Column, Result},
    logical_expr::{Expr, LogicalPlan, Projection},
};

/// Renames the columns of a plan. The second `NM` is `NM_1`, as in DuckDB, so that no format that goes by names loses
/// one. Columns of two tables may be alike, unless `unique` says that a query will name them.
pub(crate) fn rename(plan: LogicalPlan, names: &[ColumnName], unique: bool) -> Result<LogicalPlan> {
    let old: Vec<&str> = plan.schema().fields().iter().map(|field| field.name().as_str()).collect();
    let plain: Vec<String> = old.iter().map(|name| crate::bind::without_marks(name)).collect();
    let renamed = by_position(&plain, names);
    let Some(mut new) = renamed.or_else(|| (plain != old).then_some(plain)) else { return Ok(plan) };
    let is_old: Vec<bool> = old.iter().zip(&new).map(|(old, new)| old == new).collect();
    let are_old = |indexes: [usize; 2]| indexes.iter().all(|index| is_old.get(*index) == Some(&true));
    number(&mut new, |indexes| !unique && are_old(indexes));
    if new == old {
        return Ok(plan);
    }
    let columns = plan.schema().iter().zip(&new).map(|((table, field), name)| {
        let column = Expr::Column(Column::new(table.cloned(), field.name()));
        if field.name() == name { column } else { column.alias(name) }
    });
    let columns = columns.collect();
    Ok(LogicalPlan::Projection(Projection::try_new(columns, Arc::new(plan))?))
}

/// Returns the new name of each column; `None` if the names cannot be matched with the columns. Columns of
/// stars keep their names.
fn by_position(old: &[String], names: &[ColumnName]) -> Option<Vec<String>> {
    let mut new = old.to_vec();
    let is_star = |name: &ColumnName| *name == ColumnName::OfTables;
    if names.is_empty() || names.len() > old.len() && !names.iter().any(is_star) {
        return None;
    }
    let (before, tail) = match (names.iter().position(is_star), names.iter().rposition(is_star)) {
        (Some(first), Some(last)) => (names.get(..first)?, names.get(last + 1..)?),
        // A struct that was unnested is several columns.
        _ if names.len() != old.len() => return None,
        _ => (names, [].as_slice()),
    };
    let starts = [(0, before), (old.len().checked_sub(tail.len())?, tail)];
    for (start, names) in starts {
        for (slot, name) in new.iter_mut().skip(start).zip(names) {
            // A column that was found in another case keeps its own.
            if let ColumnName::Named(name) = name
                && slot.to_lowercase() != *name
            {
                slot.clone_from(name);
            }
        }
    }
    Some(new)
}

/// Gives every repeated name a number.
pub fn deduplicate_names(names: &mut [String]) {
    number(names, |_| false);
}

/// Gives every repeated name a number, except for pairs of indexes that may be alike.
fn number(names: &mut [String], may_be_alike: impl Fn([usize; 2]) -> bool) {
    let mut taken: HashSet<String> = names.iter().cloned().collect();
    // The first index of each name, and the number that it got last.
    let mut seen: HashMap<String, (usize, u32)> = HashMap::with_capacity(names.len());
    for (index, name) in names.iter_mut().enumerate() {
        match seen.get_mut(name) {
            Some((first, last)) if !may_be_alike([*first, index]) => loop {
                *last += 1;
                let numbered = format!("{name}_{last}");
                if taken.insert(numbered.clone()) {
                    *name = numbered;
                    break;
                }
            },
            Some(_) => {}
            None => {
                seen.insert(name.clone(), (index, 0));
            }
        }
    }
}

/// The name of a column of a result, or of several.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ColumnName {
    /// A name of its own.
    Named(String),
    /// DataFusion's name.
    Unchanged,
    /// The names in the tables, for the columns of a star.
    OfTables,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_find_their_columns() {
        let named = |name: &str| ColumnName::Named(name.to_owned());
        let star = || ColumnName::OfTables;
        let old = ["a", "b", "c", "d"].map(String::from);
        assert_eq!(by_position(&old, &[named("x"), star(), named("y")]).unwrap(), ["x", "b", "c", "y"]);
        assert_eq!(
            by_position(&old, &[star(), named("?"), star(), named("y")]).unwrap(),
            ["a", "b", "c", "y"]
        );
        assert_eq!(by_position(&old, &[named("x")]), None);
        assert_eq!(by_position(&old, &[]), None);
    }

    #[test]
    fn names_that_are_alike_are_numbered() {
        let mut names = ["a", "b", "a", "a_1", "a"].map(str::to_owned);
        deduplicate_names(&mut names);
        assert_eq!(names, ["a", "b", "a_2", "a_1", "a_3"]);
        let mut names = ["a", "a", "a"].map(str::to_owned);
        number(&mut names, |indexes| indexes == [0, 1]);
        assert_eq!(names, ["a", "a", "a_1"]);
    }
}
