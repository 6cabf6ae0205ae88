//! The search for sequences by their MD5 in `REF_CACHE` and `REF_PATH`: as in samtools, but only local files
//! are read.

use std::path::PathBuf;

/// The locations of files that are named for the MD5 of the one sequence in them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SearchPath {
    /// Paths in which `%s` stands for the MD5 and `%2s` for its next two digits; the digits left over are the
    /// file's name.
    templates: Vec<String>,
    /// Servers that `REF_PATH` names; they are never queried.
    servers: Vec<String>,
}

impl SearchPath {
    /// Reads the variables of the environment.
    pub(crate) fn from_environment() -> Self {
        Self::from_variables(&|name| std::env::var(name).ok())
    }

    pub(super) fn from_variables(variable: &dyn Fn(&str) -> Option<String>) -> Self {
        let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
        let cache = variable("REF_CACHE").or_else(|| {
            // The directory in which samtools keeps fetched sequences by default.
            let directory = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")? + "/.cache"))?;
            Some(directory + "/hts-ref/%2s/%2s/%s")
        });
        let mut search = Self { templates: Vec::from_iter(cache), servers: Vec::new() };
        for element in elements(&variable("REF_PATH").unwrap_or_default()) {
            let location = element.strip_prefix('|').unwrap_or(&element);
            let location = location.strip_prefix("URL=").unwrap_or(location);
            let location = location.strip_prefix("file://").unwrap_or(location);
            let list = if location.contains("://") { &mut search.servers } else { &mut search.templates };
            list.push(location.to_owned());
        }
        search
    }

    /// Returns the files that could hold the sequence with an MD5, which is written in hexadecimal digits.
    pub(super) fn files(&self, md5: &str) -> impl Iterator<Item = PathBuf> {
        self.templates.iter().map(move |template| PathBuf::from(expand(template, md5)))
    }

    /// Describes the search, for the message about a sequence that was not found.
    pub(super) fn describe(&self) -> String {
        let locations: Vec<_> = self.templates.iter().map(|template| format!("`{template}`")).collect();
        let mut text = match locations.is_empty() {
            true => "REF_PATH and REF_CACHE name no directory".to_owned(),
            false => format!("no file is named for its M5 in {} (REF_PATH, REF_CACHE)", locations.join(", ")),
        };
        for server in &self.servers {
            text += &format!("; `{server}` in REF_PATH is not fetched, because only local files are read");
        }
        text
    }
}

/// Splits `REF_PATH` at its colons, but for those of a URL and doubled ones, which stand for one.
fn elements(path: &str) -> Vec<String> {
    let mut elements = vec![String::new()];
    let mut rest = path;
    while let Some(character) = rest.chars().next() {
        rest = rest.get(character.len_utf8()..).unwrap_or_default();
        let element = elements.last_mut();
        let is_scheme = |element: &String| {
            let scheme = element.trim_start_matches('|').trim_start_matches("URL=");
            ["http", "https", "ftp", "file"].contains(&scheme) && rest.starts_with("//")
        };
        // The port of a server: digits up to the path.
        let is_port = |element: &String| {
            let host = element.split_once("://").map(|(_, host)| host);
            host.is_some_and(|host| !host.contains('/'))
                && rest.starts_with(|next: char| next.is_ascii_digit())
        };
        match element {
            Some(element) if character != ':' || is_scheme(element) || is_port(element) => {
                element.push(character)
            }
            Some(element) if rest.starts_with(':') => {
                element.push(':');
                rest = rest.get(1..).unwrap_or_default();
            }
            _ => elements.push(String::new()),
        }
    }
    elements.retain(|element| !element.is_empty());
    elements
}

/// Puts the digits of an MD5 into a template; the digits left over become the file's name.
fn expand(template: &str, md5: &str) -> String {
    let (mut path, mut digits, mut rest) = (String::new(), md5, template);
    while let Some((before, after)) = rest.split_once('%') {
        path += before;
        let count = after.len() - after.trim_start_matches(|next: char| next.is_ascii_digit()).len();
        let (number, following) = after.split_at_checked(count).unwrap_or_default();
        let Some(following) = following.strip_prefix('s') else {
            path.push('%');
            rest = after;
            continue;
        };
        let count = number.parse().ok().filter(|&count| 0 < count && count < digits.len());
        let (taken, left) = digits.split_at_checked(count.unwrap_or(digits.len())).unwrap_or((digits, ""));
        path += taken;
        (digits, rest) = (left, following);
    }
    path += rest;
    if !digits.is_empty() {
        if !path.ends_with('/') {
            path.push('/');
        }
        path += digits;
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_and_directories() {
        for (template, expected) in [
            ("/refs/%2s/%2s/%s", "/refs/01/23/456789"),
            ("/refs/%2s/%2s", "/refs/01/23/456789"),
            ("/refs", "/refs/0123456789"),
            ("/refs/", "/refs/0123456789"),
            ("/refs/%s.seq", "/refs/0123456789.seq"),
            ("/refs/100%/%4s", "/refs/100%/0123/456789"),
            ("/refs/%99s", "/refs/0123456789"),
        ] {
            assert_eq!(expand(template, "0123456789"), expected, "{template}");
        }
    }

    #[test]
    fn a_search_path_as_samtools_reads_it() {
        let search = |path: &str, cache: &str, home: &str| {
            SearchPath::from_variables(&|name| match name {
                "REF_PATH" => Some(path.to_owned()),
                "REF_CACHE" => Some(cache.to_owned()),
                "HOME" => Some(home.to_owned()),
                _ => None,
            })
        };
        let found = search("/a:/b/%s::x:http://h:80/%s:URL=https://i/md5/%s:file:///c:|/d", "/cache/%2s", "");
        assert_eq!(found.templates, ["/cache/%2s", "/a", "/b/%s:x", "/c", "/d"]);
        assert_eq!(found.servers, ["http://h:80/%s", "https://i/md5/%s"]);
        assert!(found.describe().contains("`https://i/md5/%s` in REF_PATH is not fetched"));
        assert_eq!(search("", "", ""), SearchPath::default());
        assert_eq!(search("", "", "/home/me").templates, ["/home/me/.cache/hts-ref/%2s/%2s/%s"]);
    }
}
