//! Finds the files that a merge takes for parts of one sample, although they may be of different people.

use std::collections::{HashMap, HashSet};

use crate::{Warning, WarningCode};

/// The files that have records on the current contig. One file for each chromosome is no reason for doubt.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct SharedSamples {
    contig: String,
    files: HashSet<usize>,
    /// The first file, until there is a second one to compare it with.
    first: Option<usize>,
    /// The file of each sample.
    owners: HashMap<String, usize>,
    has_warned: bool,
}

impl SharedSamples {
    /// Takes a record of the file with an index; records come contig by contig. `describe` returns the name and the
    /// samples of a file. Returns a warning for the first sample that two files have.
    pub fn add<'a>(
        &mut self,
        (contig, file): (&str, usize),
        describe: impl Fn(usize) -> (&'a str, Vec<&'a str>),
    ) -> Option<Warning> {
        if self.files.is_empty() || self.contig != contig {
            let (contig, files) = (contig.to_owned(), HashSet::from([file]));
            *self = Self {
                contig,
                files,
                first: Some(file),
                owners: HashMap::new(),
                has_warned: self.has_warned,
            };
        }
        if self.has_warned || !self.files.insert(file) {
            return None;
        }
        let mut samples = (self.first.take().into_iter().chain([file]))
            .flat_map(|file| describe(file).1.into_iter().map(move |sample| (sample, file)));
        let (sample, other) = samples.find_map(|(sample, file)| {
            let other = self.owners.insert(sample.to_owned(), file)?;
            (describe(other).0 != describe(file).0).then_some((sample, other))
        })?;
        self.has_warned = true;
        let mut names = [other, file].map(|own| describe(own).0);
        names.sort_unstable();
        let [first, second] = names;
        let message =
            format!("'{first}' and '{second}' both have a sample `{sample}`, and are treated as one person");
        let hint =
            "if they are different people, give each file its own sample name with `genomdb load --sample`";
        Some(Warning::new(WarningCode::AssumedInput, message).with_hint(hint))
    }
}
