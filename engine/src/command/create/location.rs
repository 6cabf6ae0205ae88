//! The paths of files in stored views: each process would resolve a relative one from its own working directory.

use std::{io, path::Path};

use genomdb_grammar::ast::{Query, QueryBody, TableKind};
use genomdb_layout::catalog::Catalog;
use genomdb_planner::Relation;

use crate::{QueryError, files::is_url};

/// Returns the query of a view, with an absolute path if it is that of an external table.
pub(super) fn with_absolute_location(query: &Query) -> Result<Query, QueryError> {
    let mut query = query.clone();
    // The query of an external table has no text but its location.
    if let QueryBody::Select(select) = &mut query.body
        && let [from] = select.from.as_mut_slice()
        && let TableKind::File(file) = &mut from.table.kind
        && file.at.0 == query.at.0
        && is_relative(&file.value)
    {
        file.value = absolute(&file.value)
            .map_err(|error| QueryError::at(file.at.0, format!("cannot make the path absolute: {error}")))?;
    }
    Ok(query)
}

/// Returns a warning for each file that a view names by a relative path.
pub(super) fn warnings(catalog: &Catalog, query: &Query, text: &str) -> Vec<String> {
    let paths = Relation::named_by(catalog, query, text).into_iter().filter_map(|relation| match relation {
        Relation::File(_, call) => Some(call.address),
        _ => None,
    });
    paths
        .filter(|path| is_relative(path))
        .map(|path| {
            format!("'{path}' is a relative path: the view reads it from the working directory of each query")
        })
        .collect()
}

fn is_relative(address: &str) -> bool {
    !is_url(address) && Path::new(address).is_relative()
}

fn absolute(address: &str) -> io::Result<String> {
    let directory = std::env::current_dir()?;
    let directory =
        directory.to_str().ok_or_else(|| io::Error::other("the working directory is not UTF-8"))?;
    let is_pattern = address.contains(['*', '?', '[']) && !Path::new(address).try_exists()?;
    let directory = if is_pattern { glob::Pattern::escape(directory) } else { directory.to_owned() };
    Ok(Path::new(&directory).join(address).to_string_lossy().into_owned())
}
