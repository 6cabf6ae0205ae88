//! Genes, transcripts and their parts: linked by `ID` and `Parent` in GFF3, by `gene_id` and `transcript_id` in GTF.

use std::collections::{HashMap, HashSet};

use super::{
    ancestry::{GENE_IDS, GENE_NAMES},
    attribute,
};

type Pairs = Vec<(String, String)>;

/// The attributes that link features, besides those of genes.
const LINKS: [&str; 4] = ["ID", "Parent", "Name", "transcript_id"];

/// A feature that may be a parent, with the attributes that the model keeps.
#[derive(Debug)]
pub(super) struct Node {
    attributes: Pairs,
    pub(super) is_gene: bool,
}

impl Node {
    pub(super) fn value(&self, key: &str) -> Option<&str> {
        value(&self.attributes, key)
    }
}

/// The links between all features of a file.
#[derive(Debug, Default)]
pub struct GeneModel {
    /// The features of GFF3, by their IDs.
    pub(super) nodes: HashMap<String, Node>,
    /// The IDs of the parents of exons and coding sequences.
    transcripts: HashSet<String>,
    /// The values of `gene_id`.
    genes: HashSet<String>,
    /// The transcripts by `transcript_id`, and the genes by `gene_id`.
    pub(super) rows_of_gtf: [HashMap<String, Node>; 2],
    /// The attribute that is kept besides those which identify and name genes.
    wanted: Option<String>,
}

/// The role of a feature in a transcript.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Role {
    /// The whole of it.
    Transcript,
    /// An exon.
    Exon,
    /// A part of its coding sequence.
    Coding,
    /// A part of a UTR.
    Untranslated,
}

impl Role {
    /// Returns the role of a type of features.
    pub fn of(kind: &str) -> Option<Self> {
        match kind {
            "CDS" | "start_codon" | "stop_codon" => Some(Self::Coding),
            _ if kind.ends_with("exon") => Some(Self::Exon),
            _ if kind.ends_with("UTR") || kind.ends_with("_utr") => Some(Self::Untranslated),
            _ => (kind.ends_with("transcript") || kind.ends_with("RNA")).then_some(Self::Transcript),
        }
    }

    /// Returns the role of a type of features, if these are parts of a transcript.
    pub fn of_part(kind: &str) -> Option<Self> {
        Self::of(kind).filter(|role| *role != Self::Transcript)
    }
}

pub(super) fn is_gene(kind: &str) -> bool {
    kind.ends_with("gene")
}

fn is_part(kind: &str) -> bool {
    Role::of_part(kind).is_some()
}

fn is_transcript(kind: &str) -> bool {
    Role::of(kind) == Some(Role::Transcript)
}

pub(super) fn value<'a>(attributes: &'a [(String, String)], key: &str) -> Option<&'a str> {
    attribute(attributes, key).filter(|value| !value.is_empty())
}

pub(super) fn parents(attributes: &[(String, String)]) -> impl Iterator<Item = &str> {
    attributes
        .iter()
        .filter(|(key, value)| key == "Parent" && !value.is_empty())
        .map(|(_, value)| value.as_str())
}

/// Puts the links that the attributes lack before them.
fn with_links(links: &[(&str, Option<&str>)], attributes: &[(String, String)]) -> Pairs {
    let links = links.iter().filter(|(key, _)| attribute(attributes, key).is_none());
    links
        .filter_map(|(key, value)| Some(((*key).to_owned(), (*value)?.to_owned())))
        .chain(attributes.iter().cloned())
        .collect()
}

impl GeneModel {
    /// Returns an empty model, in which features also inherit an `attribute`.
    #[doc(hidden)]
    pub fn keeping(attribute: &str) -> Self {
        Self { wanted: Some(attribute.to_owned()), ..Self::default() }
    }

    /// Whether the model reads an attribute.
    #[doc(hidden)]
    pub fn keeps(&self, key: &str) -> bool {
        [&LINKS[..], &GENE_IDS, &GENE_NAMES].iter().any(|keys| keys.contains(&key))
            || self.wanted.as_deref() == Some(key)
    }

    /// Adds a feature by its type and its attributes.
    pub fn add(&mut self, kind: &str, attributes: &[(String, String)]) {
        let of = |key| value(attributes, key).map(str::to_owned);
        self.genes.extend(of("gene_id"));
        if is_part(kind) {
            self.transcripts.extend(parents(attributes).map(str::to_owned));
        }
        let is_linked = value(attributes, "ID").is_some();
        let node = |model: &Self, has_attributes: bool| {
            let kept = attributes.iter().filter(|(key, _)| has_attributes && key != "ID" && model.keeps(key));
            Node { attributes: kept.cloned().collect(), is_gene: is_gene(kind) }
        };
        if let Some(id) = of("ID").filter(|id| kind != "exon" && !self.nodes.contains_key(id)) {
            self.nodes.insert(id, node(self, true));
        }
        let ids =
            [of("transcript_id").filter(|_| is_transcript(kind)), of("gene_id").filter(|_| is_gene(kind))];
        let rows = ids.map(|id| Some((id?, node(self, !is_linked))));
        self.rows_of_gtf.iter_mut().zip(rows).for_each(|(all, row)| all.extend(row));
    }

    /// Returns the attributes in GFF3. A transcript with the name of a gene gets the prefix `transcript:`.
    pub fn in_gff3(&self, kind: &str, attributes: &[(String, String)]) -> Pairs {
        if attribute(attributes, "ID").or(attribute(attributes, "Parent")).is_some() {
            return attributes.to_vec();
        }
        let gene = value(attributes, "gene_id");
        let transcript = value(attributes, "transcript_id").map(|name| {
            match Some(name) == gene || self.genes.contains(name) {
                true => format!("transcript:{name}"),
                false => name.to_owned(),
            }
        });
        let (id, parent) = match transcript.as_deref() {
            _ if is_gene(kind) => (gene, None),
            transcript if is_transcript(kind) => (transcript, gene),
            transcript => (None, transcript.or(gene)),
        };
        with_links(&[("ID", id), ("Parent", parent)], attributes)
    }

    /// Returns the types and attributes of the gene and the transcript that a feature of GTF names, if no line has them.
    pub fn missing_parents(&self, attributes: &[(String, String)]) -> Vec<(&'static str, Pairs)> {
        let links = ["gene_id", "transcript_id"].map(|key| (key, value(attributes, key)));
        let levels =
            [("gene", &links[..1], &self.rows_of_gtf[1]), ("transcript", &links[..], &self.rows_of_gtf[0])]
                .into_iter();
        let missing = levels
            .filter(|(_, links, lines)| matches!(links, [.., (_, Some(id))] if !lines.contains_key(*id)));
        let is_linked = attribute(attributes, "ID").or(attribute(attributes, "Parent")).is_some();
        missing
            .filter(|_| !is_linked)
            .map(|(kind, links, _)| (kind, self.in_gff3(kind, &with_links(links, &[]))))
            .collect()
    }

    /// Returns the attributes in GTF, once for each parent. A feature outside any gene is a gene of its own.
    ///
    /// # Errors
    ///
    /// With the reason, if the gene cannot be determined.
    pub fn in_gtf(&self, kind: &str, attributes: &[(String, String)]) -> Result<Vec<Pairs>, String> {
        let (own, has_gene) = (value(attributes, "ID"), value(attributes, "gene_id").is_some());
        let lines = self.ancestries(kind, attributes).into_iter().map(|ancestry| {
            if let Some(id) = ancestry.lacks_row().filter(|_| !has_gene) {
                return Err(format!("GTF needs the attribute `gene_id`, and no row is the parent `{id}`; select genes and transcripts, too"));
            }
            let parent = ancestry.parent();
            let mut ancestors = ancestry.ancestors.iter().map(|(id, _)| *id).filter(|_| parent.is_some()).peekable();
            let name = ancestry.gene_name().filter(|_| !has_gene && ancestors.peek().is_some());
            let is_own = own.is_some_and(|id| !is_gene(kind) && self.transcripts.contains(id))
                || is_transcript(kind)
                || is_part(kind) && ancestors.peek().is_none();
            let transcript =
                own.filter(|_| is_own).or_else(|| ancestors.find(|id| is_part(kind) || self.transcripts.contains(*id)));
            let transcript =
                transcript.map(|id| self.nodes.get(id).and_then(|node| node.value("transcript_id")).unwrap_or(id));
            let gene = ancestry.gene().or((!self.nodes.is_empty()).then_some(""));
            gene.ok_or("GTF needs the attribute `gene_id`; add a column of that name")?;
            let mut pairs = with_links(&[("gene_id", gene), ("transcript_id", transcript), ("gene_name", name)], attributes);
            pairs.retain(|(key, value)| key != "Parent" || Some(value.as_str()) == parent);
            Ok(pairs)
        });
        lines.collect()
    }
}
