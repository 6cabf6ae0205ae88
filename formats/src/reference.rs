//! The reference sequences that the reads of a CRAM were packed against, found as samtools finds them.
//!
//! A sequence is looked for in the FASTA that the user gives, by its name and then by its MD5; in the files
//! that `REF_CACHE` and `REF_PATH` lead to; and in the file that the header names (`UR`). An MD5 proves that
//! it is the right one, that of the slice or that of the contig (`M5`), each computed only where reads need
//! it. No server is queried.

use std::{
    collections::HashMap,
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

use genomdb_genome::Contig;
use md5::{Digest, Md5};

pub use self::{
    fasta::FastaFile,
    index::FastaScan,
    known::{KnownSequence, KnownSequences},
};
use self::{
    fasta::{Fasta, open_bare},
    location::Location,
    sequence::Cache,
};
pub(crate) use self::{
    search::SearchPath,
    sequence::{CHUNK_BASES, Sequence},
};
use crate::Header;

mod fasta;
mod index;
mod known;
mod location;
mod search;
mod sequence;

/// Finds the reference sequences for the contigs of one header.
#[derive(Debug, Default)]
pub(crate) struct References {
    /// The FASTA that the user gave.
    given: Option<Fasta>,
    /// The references of the program.
    known: Option<Arc<dyn KnownSequences>>,
    /// Whether files that the header names are opened, unless the program decides.
    follows_header: bool,
    search: SearchPath,
    /// In the order of the header.
    contigs: Vec<ContigReference>,
    /// Files that the header names, opened when they are needed.
    named: Mutex<HashMap<PathBuf, Result<Arc<Fasta>, String>>>,
    cache: Arc<Cache>,
}

/// A contig whose sequence may be needed.
#[derive(Debug)]
struct ContigReference {
    contig: Contig,
    /// `M5`, if it can be one.
    md5: Option<[u8; 16]>,
    /// `UR`.
    location: Option<Location>,
    /// The sequence that was right last.
    found: Mutex<Option<Arc<Sequence>>>,
}

/// The evidence that a sequence is the one of the file.
#[derive(Clone, Debug)]
pub(crate) enum Proof {
    /// The MD5 of some of its bases, 0-based.
    Part { bases: Range<u64>, md5: [u8; 16] },
    /// `M5`, if the header has it.
    Whole,
}

impl References {
    /// Opens the FASTA, if there is one, and prepares the search in other locations; `follows_header` allows
    /// files that the header names.
    ///
    /// # Errors
    ///
    /// A reason that names the FASTA, if it cannot be read or its index is wrong.
    pub(crate) fn open(
        given: Option<&Path>,
        header: &Header,
        search: SearchPath,
        follows_header: bool,
    ) -> Result<Self, String> {
        let cache = Arc::new(Cache::default());
        let given = given.map(|path| Fasta::open(path, &cache)).transpose();
        let given = given.map_err(|reason| format!("reference {reason}"))?;
        let mut locations = location::locations(&header.text);
        let reference = |contig: &Contig| ContigReference {
            md5: contig.md5.as_deref().and_then(parse_md5),
            location: locations.remove(contig.name.as_bytes()),
            contig: contig.clone(),
            found: Mutex::default(),
        };
        let contigs = header.contigs.iter().map(reference).collect();
        Ok(Self { given, known: None, follows_header, search, contigs, named: Mutex::default(), cache })
    }

    /// Looks among the references of the program, too.
    pub(crate) fn with_known(self, known: Option<Arc<dyn KnownSequences>>) -> Self {
        Self { known, ..self }
    }

    /// Returns the sequence of a contig.
    ///
    /// # Errors
    ///
    /// A reason that names the contig, its MD5, where it was looked for and what to do, if no sequence passes the
    /// proof.
    pub(crate) fn find(&self, contig: i32, proof: &Proof) -> Result<Arc<Sequence>, String> {
        let reference = usize::try_from(contig).ok().and_then(|contig| self.contigs.get(contig));
        let reference = reference.ok_or_else(|| format!("contig number {contig} is not in the header"))?;
        let last = reference.found.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(last) = last
            && reference.difference(&last, proof)?.is_none()
        {
            return Ok(last);
        }
        let mut missed = Vec::new();
        let found = self.look(reference, proof, &mut missed);
        let found = found.ok_or_else(|| reference.absent(&missed))?;
        *reference.found.lock().unwrap_or_else(PoisonError::into_inner) = Some(found.clone());
        Ok(found)
    }

    /// Looks in each location in turn, and collects the reasons of failure.
    fn look(
        &self,
        reference: &ContigReference,
        proof: &Proof,
        missed: &mut Vec<String>,
    ) -> Option<Arc<Sequence>> {
        match &self.given {
            Some(fasta) => {
                let found = reference.look_in(fasta, proof, missed);
                if found.is_some() {
                    return found;
                }
            }
            None => missed.push("no reference was given".to_owned()),
        }
        if let Some(found) = self.look_among_known(reference, proof, missed) {
            return Some(found);
        }
        if let Some(found) = self.look_by_md5(reference, proof, missed) {
            return Some(found);
        }
        match &reference.location {
            None => missed.push("the header names no file (UR)".to_owned()),
            Some(Location::Elsewhere(reason)) => missed.push(reason.clone()),
            Some(Location::File(path)) if !self.may_open(path) => missed.push(
                "the file that the header names (UR) is opened only where the CRAM is given by its path, and on a \
                 server only in a directory that queries may read"
                    .into(),
            ),
            // The path is a guess of the file's writer: without an MD5, nothing proves the sequence there.
            Some(Location::File(_)) if matches!(proof, Proof::Whole) && reference.md5.is_none() => {
                missed.push(
                    "the header has no M5, by which the file that it names (UR) could be checked".into(),
                );
            }
            Some(Location::File(path)) => match self.open_named(path) {
                Ok(fasta) => return reference.look_in(&fasta, proof, missed),
                Err(reason) => missed.push(format!("{reason} (UR of the header)")),
            },
        }
        None
    }

    /// Looks for a sequence among the references of the program.
    fn look_among_known(
        &self,
        reference: &ContigReference,
        proof: &Proof,
        missed: &mut Vec<String>,
    ) -> Option<Arc<Sequence>> {
        let known = self.known.as_ref()?.find(&hex::encode(reference.md5.as_ref()?))?;
        let sequence = Arc::new(Sequence::known(&reference.contig.name, known, Arc::clone(&self.cache)));
        match reference.difference(&sequence, proof) {
            Ok(None) => return Some(sequence),
            Ok(Some(difference)) => missed.push(format!("the stored reference differs ({difference})")),
            Err(reason) => missed.push(reason),
        }
        None
    }

    /// Looks for a file that is named for the MD5 of the sequence.
    fn look_by_md5(
        &self,
        reference: &ContigReference,
        proof: &Proof,
        missed: &mut Vec<String>,
    ) -> Option<Arc<Sequence>> {
        for path in self.search.files(&hex::encode(reference.md5.as_ref()?)) {
            let looked = open_bare(&path, &self.cache).and_then(|sequence| {
                let Some(sequence) = sequence else { return Ok(None) };
                match reference.difference(&sequence, proof)? {
                    None => Ok(Some(sequence)),
                    Some(difference) => {
                        Err(format!("`{}` is another sequence ({difference})", path.display()))
                    }
                }
            });
            match looked {
                Ok(None) => {}
                Ok(found) => return found,
                Err(reason) => missed.push(reason),
            }
        }
        missed.push(self.search.describe());
        None
    }

    fn may_open(&self, path: &Path) -> bool {
        self.known.as_ref().and_then(|known| known.may_open(path)).unwrap_or(self.follows_header)
    }

    fn open_named(&self, path: &Path) -> Result<Arc<Fasta>, String> {
        let mut named = self.named.lock().unwrap_or_else(PoisonError::into_inner);
        let opened = named.entry(path.to_owned());
        opened.or_insert_with(|| Fasta::open(path, &self.cache).map(Arc::new)).clone()
    }
}

impl ContigReference {
    /// Takes the sequence of this name, or else the one with this MD5.
    fn look_in(&self, fasta: &Fasta, proof: &Proof, missed: &mut Vec<String>) -> Option<Arc<Sequence>> {
        let path = fasta.path.display();
        let named = fasta.by_name(&self.contig.name);
        let difference = named.as_ref().map(|sequence| self.difference(sequence, proof));
        match difference {
            Some(Ok(None)) => return named,
            Some(Ok(Some(difference))) => {
                missed.push(format!("`{path}` has another `{}` ({difference})", self.contig.name));
            }
            Some(Err(reason)) => missed.push(reason),
            None => missed
                .push(format!("`{path}` has no `{}`, nor its sequence by another name", self.contig.name)),
        }
        let alike = fasta.by_md5(self.md5.as_ref()?, self.contig.length)?;
        matches!(self.difference(&alike, proof), Ok(None)).then_some(alike)
    }

    /// Returns the difference between a sequence and the expected one, if there is any.
    fn difference(&self, sequence: &Sequence, proof: &Proof) -> Result<Option<String>, String> {
        let (found, expected) = match (proof, &self.md5) {
            (Proof::Part { bases, md5 }, _) => (sequence.md5_of(bases.clone())?, md5),
            (Proof::Whole, Some(md5)) => (sequence.md5()?, md5),
            (Proof::Whole, None) => {
                // Nothing but the length can tell two builds of a genome apart.
                let length = self.contig.length.filter(|&length| length != sequence.length());
                return Ok(length.map(|length| format!("{} bases, not {length}", sequence.length())));
            }
        };
        if found == *expected {
            return Ok(None);
        }
        let part = match proof {
            Proof::Part { bases, .. } => format!("{}:{}-{}", self.contig.name, bases.start + 1, bases.end),
            Proof::Whole => "its bases".to_owned(),
        };
        Ok(Some(format!("the MD5 of {part} is {}, not {}", hex::encode(found), hex::encode(expected))))
    }

    fn absent(&self, missed: &[String]) -> String {
        let name = &self.contig.name;
        let md5 = self.contig.md5.as_ref().map(|md5| format!(" (M5 {md5})")).unwrap_or_default();
        format!(
            "it is compressed against a reference, and the sequence of contig `{name}`{md5} was not found: \
             {}; give a FASTA file with it as the reference (--reference)",
            missed.join("; ")
        )
    }
}

/// Returns the MD5 of bases as they are.
pub(crate) fn md5_of(bases: &[u8]) -> [u8; 16] {
    Md5::digest(bases).into()
}

/// Reads 32 hexadecimal digits of either case.
fn parse_md5(text: &str) -> Option<[u8; 16]> {
    hex::FromHex::from_hex(text).ok()
}

#[cfg(test)]
mod tests;
