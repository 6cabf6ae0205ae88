//! The objects that match a pattern. Only the directories that can hold a match are listed.

use std::io;

use glob::{MatchOptions, Pattern};
use object_store::{ObjectMeta, path::Path};

use super::store::Store;

/// The segment of a pattern that matches any number of directories.
const ANY_DEPTH: &str = "**";

/// Returns the objects whose names match the path of the store's URL, sorted by name. Blocks.
pub(super) fn matches(store: &mut Store) -> io::Result<Vec<ObjectMeta>> {
    let path = store.url.path.clone();
    let pattern = Pattern::new(path.as_ref()).map_err(io::Error::other)?;
    let segments: Vec<&str> = path.as_ref().split('/').collect();
    let fixed = segments.iter().take_while(|segment| !segment.contains('*')).count();
    let options = MatchOptions { require_literal_separator: true, ..MatchOptions::new() };
    let mut pending: Vec<Path> = vec![path.parts().take(fixed).collect()];
    let mut found = Vec::new();
    while let Some(directory) = pending.pop() {
        let listing = store.first_request(|store| {
            let directory = directory.clone();
            async move { store.client.list_with_delimiter(Some(&directory)).await }
        });
        let listing = listing?.map_err(|error| store.explained(&error))?;
        let is_match = |object: &ObjectMeta| pattern.matches_with(object.location.as_ref(), options);
        found.extend(listing.objects.into_iter().filter(is_match));
        pending.extend(listing.common_prefixes.into_iter().filter(|below| may_hold(below, &segments)));
    }
    found.sort_by(|a, b| a.location.cmp(&b.location));
    Ok(found)
}

/// Whether a directory can hold a match of the pattern with these segments.
fn may_hold(directory: &Path, segments: &[&str]) -> bool {
    let mut segments = segments.iter();
    for name in directory.parts() {
        match segments.next() {
            Some(&ANY_DEPTH) => return true,
            Some(segment) if Pattern::new(segment).is_ok_and(|segment| segment.matches(name.as_ref())) => {}
            _ => return false,
        }
    }
    segments.next().is_some()
}
