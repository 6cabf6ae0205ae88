//! Genes, transcripts and their parts: linked by `ID` and `Parent` in GFF3, by `gene_id` and `transcript_id` in GTF.

use std::collections::{HashMap, HashSet};

use super::attribute;

type Pairs = Vec<(String, String)>;

/// The most ancestors of a feature that are followed, so that a cycle ends.
const DEPTH_MAX: usize = 16;

/// A feature of GFF3 that may be a parent.
#[derive(Debug, Default)]
struct Node {
    parent: Option<String>,
    gene_id: Option<String>,
    transcript_id: Option<String>,
    name: Option<String>,
    is_gene: bool,
}

/// The links between all features of a file.
#[derive(Debug, Default)]
pub struct GeneModel {
    nodes: HashMap<String, Node>,
    /// The IDs of the parents of exons and coding sequences.
    transcripts: HashSet<String>,
    /// The values of `gene_id`.
    genes: HashSet<String>,
    /// The values of `transcript_id` that have a line of their own, and the same for `gene_id`.
    lines: [HashSet<String>; 2],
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

fn is_gene(kind: &str) -> bool {
    kind.ends_with("gene")
}

fn is_part(kind: &str) -> bool {
    Role::of_part(kind).is_some()
}

fn is_transcript(kind: &str) -> bool {
    Role::of(kind) == Some(Role::Transcript)
}

fn value<'a>(attributes: &'a [(String, String)], key: &str) -> Option<&'a str> {
    attribute(attributes, key).filter(|value| !value.is_empty())
}

fn parents(attributes: &[(String, String)]) -> impl Iterator<Item = &str> {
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
    /// Adds a feature by its type and its attributes.
    pub fn add(&mut self, kind: &str, attributes: &[(String, String)]) {
        let of = |key| value(attributes, key).map(str::to_owned);
        self.genes.extend(of("gene_id"));
        if is_part(kind) {
            self.transcripts.extend(parents(attributes).map(str::to_owned));
        }
        self.lines[0].extend(of("transcript_id").filter(|_| is_transcript(kind)));
        self.lines[1].extend(of("gene_id").filter(|_| is_gene(kind)));
        if let Some(id) = of("ID").filter(|_| kind != "exon") {
            let [parent, gene_id, transcript_id, name] =
                ["Parent", "gene_id", "transcript_id", "Name"].map(of);
            self.nodes.entry(id).or_insert(Node {
                parent,
                gene_id,
                transcript_id,
                name,
                is_gene: is_gene(kind),
            });
        }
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
            [("gene", &links[..1], &self.lines[1]), ("transcript", &links[..], &self.lines[0])].into_iter();
        let missing =
            levels.filter(|(_, links, lines)| matches!(links, [.., (_, Some(id))] if !lines.contains(*id)));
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
        let (own, mut all) = (value(attributes, "ID"), Vec::from_iter(parents(attributes).map(Some)));
        all.resize(all.len().max(1), None);
        let lines = all.iter().map(|parent| {
            let up = |id: &&str| self.nodes.get(*id).filter(|node| !node.is_gene)?.parent.as_deref();
            let ancestors: Vec<&str> = std::iter::successors(parent.filter(|_| !is_gene(kind)), up).take(DEPTH_MAX).collect();
            let top = ancestors.last().copied();
            let (gene, name) = match (value(attributes, "gene_id"), top.map(|id| (id, self.nodes.get(id)))) {
                (gene, Some((id, Some(node)))) => (gene.or(node.gene_id.as_deref()).or(Some(id)), node.name.as_deref().filter(|_| gene.is_none())),
                (None, Some((id, None))) => return Err(format!("GTF needs the attribute `gene_id`, and no row is the parent `{id}`; select genes and transcripts, too")),
                (gene, _) => (gene.or(own), None),
            };
            let is_own = own.is_some_and(|id| !is_gene(kind) && self.transcripts.contains(id)) || is_transcript(kind) || is_part(kind) && top.is_none();
            let transcript = own.filter(|_| is_own).or_else(|| ancestors.iter().copied().find(|id| is_part(kind) || self.transcripts.contains(*id)));
            let transcript = transcript.map(|id| self.nodes.get(id).and_then(|node| node.transcript_id.as_deref()).unwrap_or(id));
            let gene = gene.or((!self.nodes.is_empty()).then_some(""));
            gene.ok_or("GTF needs the attribute `gene_id`; add a column of that name")?;
            let mut pairs = with_links(&[("gene_id", gene), ("transcript_id", transcript), ("gene_name", name)], attributes);
            pairs.retain(|(key, value)| key != "Parent" || Some(value.as_str()) == *parent);
            Ok(pairs)
        });
        lines.collect()
    }
}
