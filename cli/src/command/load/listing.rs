//! The files of a followed directory.

use std::{
    collections::BTreeMap,
    fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

const USUAL_SUFFIXES: [&str; 7] = [".fastq", ".fq", ".sam", ".bam", ".cram", ".vcf", ".bcf"];
const COMPRESSED_SUFFIXES: [&str; 5] = [".gz", ".bgz", ".zst", ".bz2", ".xz"];
/// Formats that are converted into each other.
const FAMILIES: [&[&str]; 2] = [&[".sam", ".bam", ".cram"], &[".vcf", ".bcf"]];

/// Files, each with its size and the time of its last change.
pub(super) type Listing = BTreeMap<PathBuf, String>;

/// Adds the files with a suffix below a directory and their compressed forms, unless they are empty, hidden, or in a
/// directory `tmp`.
pub(super) fn list(directory: &Path, suffixes: &[String], files: &mut Listing) -> io::Result<()> {
    let named = |error: io::Error| {
        io::Error::new(error.kind(), format!("cannot list `{}`: {error}", directory.display()))
    };
    for entry in fs::read_dir(directory).map_err(named)? {
        let entry = entry.map_err(named)?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        let added = if name.starts_with('.') || name == "tmp" {
            Ok(())
        } else if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            list(&path, suffixes, files)
        } else if has_suffix(&name, suffixes) || has_suffix(uncompressed(&name), suffixes) {
            fs::metadata(&path).map(|file| {
                let stamp = format!("{} {}.{:09}", file.len(), file.mtime(), file.mtime_nsec());
                files.extend((file.is_file() && file.len() > 0).then_some((path, stamp)));
            })
        } else {
            Ok(())
        };
        added.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
    }
    Ok(())
}

/// Whether a file may become a new source.
pub(super) fn has_suffix(name: &str, suffixes: &[String]) -> bool {
    if suffixes.is_empty() {
        let name = name.to_ascii_lowercase();
        return USUAL_SUFFIXES.iter().any(|suffix| name.trim_end_matches(".gz").ends_with(suffix));
    }
    suffixes.iter().any(|suffix| name.ends_with(suffix))
}

/// Returns a name without the extension of its compression.
pub(super) fn uncompressed(name: &str) -> &str {
    COMPRESSED_SUFFIXES.iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(name)
}

/// Whether two paths differ only in their compression, or as those of `a.sam` and `a.bam` do.
pub(super) fn may_be_converted(one: &str, other: &str) -> bool {
    let (one, other) = (uncompressed(one), uncompressed(other));
    let stem = |path, family: &[&str]| family.iter().find_map(|suffix| str::strip_suffix(path, suffix));
    one == other
        || FAMILIES.iter().any(|family| stem(one, family).is_some_and(|one| Some(one) == stem(other, family)))
}
