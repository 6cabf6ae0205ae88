//! The dictionary of contigs of a table or a file (`@SQ`, `##contig`): order kept, names unique.

use std::{collections::HashMap, sync::Arc};

use foldhash::fast::RandomState;

/// The number of a contig in its dictionary, from 0, in header order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ContigId(pub u32);

/// One contig: an `@SQ` line of SAM, a `##contig` line of VCF.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contig {
    /// `SN`, the name.
    pub name: Arc<str>,
    /// `LN`, the length in bases; `None` where a format does not state.
    pub length: Option<u64>,
    /// `M5`, the MD5 of the sequence, in lower-case hexadecimal.
    pub md5: Option<Arc<str>>,
}

/// Contigs in header order.
///
/// # Examples
///
/// ```
/// use genomdb_genome::{Contig, ContigId, Contigs};
///
/// let chr1 = Contig { name: "chr1".into(), length: Some(1000), md5: None };
/// let contigs = Contigs::new([chr1]).unwrap();
/// assert_eq!(contigs.id("chr1"), Some(ContigId(0)));
/// assert_eq!(contigs.get(ContigId(0)).unwrap().length, Some(1000));
/// ```
#[derive(Clone, Debug, Default, Eq)]
pub struct Contigs {
    list: Vec<Contig>,
    /// The number of each name, from the first lookup on: a command uses few tables of its catalog.
    ids: std::sync::OnceLock<HashMap<Arc<str>, ContigId, RandomState>>,
}

impl PartialEq for Contigs {
    fn eq(&self, other: &Self) -> bool {
        self.list == other.list
    }
}

/// A name appears twice in a dictionary, or there are more than `u32::MAX - 1` contigs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContigsError {
    /// The same name twice.
    #[error("contig `{0}` is listed twice")]
    Duplicate(Arc<str>),
    /// More contigs than numbers.
    #[error("too many contigs")]
    TooMany,
}

impl Contigs {
    /// Creates a dictionary in the order given.
    ///
    /// # Errors
    ///
    /// If a name appears twice.
    pub fn new(contigs: impl IntoIterator<Item = Contig>) -> Result<Self, ContigsError> {
        let mut dictionary = Self::default();
        for contig in contigs {
            dictionary.push(contig)?;
        }
        Ok(dictionary)
    }

    /// Appends a contig and returns its number.
    ///
    /// # Errors
    ///
    /// If the name appears already.
    pub fn push(&mut self, contig: Contig) -> Result<ContigId, ContigsError> {
        // u32::MAX stands for "no contig" in block keys, so that unplaced reads come last.
        let id = u32::try_from(self.list.len()).ok().filter(|&id| id < u32::MAX).map(ContigId);
        let id = id.ok_or(ContigsError::TooMany)?;
        if self.id(&contig.name).is_some() {
            return Err(ContigsError::Duplicate(contig.name));
        }
        self.ids.get_mut().into_iter().for_each(|ids| _ = ids.insert(contig.name.clone(), id));
        self.list.push(contig);
        Ok(id)
    }

    /// Appends the contigs of a stored dictionary, whose names are known to be distinct.
    pub fn extend_distinct(&mut self, contigs: Vec<Contig>) {
        self.list.extend(contigs);
        self.ids.take();
    }

    /// Returns the number of a contig by its exact name.
    pub fn id(&self, name: &str) -> Option<ContigId> {
        self.ids
            .get_or_init(|| self.iter().map(|contig| contig.name.clone()).zip(self.ids()).collect())
            .get(name)
            .copied()
    }

    /// Returns the contig that an unlisted name is an alias of, if exactly one has the same [`alias_key`].
    pub fn alias(&self, name: &str) -> Option<&Contig> {
        if self.id(name).is_some() {
            return None;
        }
        let mut found = contig_spellings(name).into_iter().filter_map(|spelling| self.id(&spelling));
        self.get(found.next().filter(|_| found.next().is_none())?)
    }

    /// Returns a contig by its number.
    #[inline]
    pub fn get(&self, id: ContigId) -> Option<&Contig> {
        self.list.get(usize::try_from(id.0).ok()?)
    }

    /// Returns how many contigs there are.
    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Tells whether there is no contig.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the contigs in header order.
    pub fn as_slice(&self) -> &[Contig] {
        &self.list
    }

    /// Returns the numbers of all contigs, ascending.
    pub fn ids(&self) -> impl ExactSizeIterator<Item = ContigId> + use<> {
        // `push` gives no number beyond 32 bits.
        (0..self.list.len() as u32).map(ContigId)
    }

    /// Iterates in header order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Contig> {
        self.list.iter()
    }
}

const PREFIXES: [&str; 4] = ["chr", "Chr", "CHR", ""];

/// The names of the mitochondrial genome at UCSC, Ensembl, SGD, TAIR, WormBase and FlyBase, without a prefix.
const MITOCHONDRION: [&str; 7] = ["MT", "M", "Mito", "mt", "Mt", "MtDNA", "mitochondrion_genome"];

/// Returns the name of a contig, followed by its usual aliases.
#[doc(hidden)]
pub fn contig_spellings(name: &str) -> Vec<String> {
    let key = [alias_key(name)];
    let keys = if key == [MITOCHONDRION[0]] { MITOCHONDRION.as_slice() } else { &key };
    let aliases = keys.iter().flat_map(|key| PREFIXES.map(|prefix| [prefix, key].concat()));
    std::iter::once(name.to_owned()).chain(aliases.filter(|alias| alias != name)).collect()
}

/// Returns the part of a contig's name that its usual aliases share.
///
/// # Examples
///
/// ```
/// use genomdb_genome::alias_key;
///
/// assert_eq!(["chr1", "1", "chr2L", "chrM", "Mito", "chr"].map(alias_key), ["1", "1", "2L", "MT", "MT", "chr"]);
/// ```
pub fn alias_key(name: &str) -> &str {
    let bare = PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix).filter(|rest| !rest.is_empty()));
    let bare = bare.unwrap_or(name);
    if MITOCHONDRION.contains(&bare) { MITOCHONDRION[0] } else { bare }
}
