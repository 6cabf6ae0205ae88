//! The gene of a feature, and the attributes that the feature inherits.

use super::gene_model::{GeneModel, Node, is_gene, parents, value};

/// The attributes that give the name of a gene in GENCODE and Ensembl, FlyBase, RefSeq and Prokka, and StringTie.
pub(super) const GENE_NAMES: [&str; 4] = ["gene_name", "gene_symbol", "gene", "ref_gene_name"];
/// The attributes that give the ID of a gene; gffread writes the second.
pub(super) const GENE_IDS: [&str; 2] = ["gene_id", "geneID"];

/// The most ancestors of a feature that are followed, so that a cycle ends.
const DEPTH_MAX: usize = 16;

/// A feature with the ancestors that it has through one of its parents, up to its gene.
#[derive(Debug)]
#[doc(hidden)]
pub struct Ancestry<'a> {
    attributes: &'a [(String, String)],
    /// The ID of each ancestor, the parent first, and its row if the annotation has one.
    pub(super) ancestors: Vec<(&'a str, Option<&'a Node>)>,
    is_gene: bool,
}

impl GeneModel {
    /// Returns an ancestry for each parent of a feature, or one without ancestors.
    ///
    /// If some parents lead to a gene, the others are left out: TAIR also names a protein as the parent of a CDS.
    #[doc(hidden)]
    pub fn ancestries<'a>(&'a self, kind: &str, attributes: &'a [(String, String)]) -> Vec<Ancestry<'a>> {
        let is_gene = is_gene(kind);
        let with = |ancestors| Ancestry { attributes, ancestors, is_gene };
        let up = |(_, node): &(&str, Option<&'a Node>)| {
            let parent = node.filter(|node| !node.is_gene)?.value("Parent")?;
            Some((parent, self.nodes.get(parent)))
        };
        let linked = parents(attributes).filter(|_| !is_gene).map(|parent| {
            with(std::iter::successors(Some((parent, self.nodes.get(parent))), up).take(DEPTH_MAX).collect())
        });
        let mut all = Vec::from_iter(linked);
        if all.iter().any(Ancestry::is_in_gene) {
            all.retain(|own| own.is_in_gene() || own.lacks_row().is_some());
        }
        if all.is_empty() {
            let named = ["transcript_id", "gene_id"].into_iter().zip(&self.rows_of_gtf).filter(|_| !is_gene);
            let rows = named.filter_map(|(key, rows)| rows.get_key_value(value(attributes, key)?));
            let rows = rows.filter(|(_, node)| {
                node.value("gene_id")
                    .zip(value(attributes, "gene_id"))
                    .is_none_or(|(one, other)| one == other)
            });
            all.push(with(rows.map(|(id, node)| (id.as_str(), Some(node))).collect()));
        }
        all
    }
}

impl<'a> Ancestry<'a> {
    /// Returns the ID of the parent in GFF3.
    pub fn parent(&self) -> Option<&'a str> {
        parents(self.attributes)
            .find(|own| self.is_gene || self.ancestors.first().is_some_and(|(id, _)| id == own))
    }

    /// Whether an ancestor is a gene.
    pub fn is_in_gene(&self) -> bool {
        self.gene_row().is_some()
    }

    /// Returns the ID of an ancestor that no row of the annotation has.
    pub fn lacks_row(&self) -> Option<&'a str> {
        self.ancestors.last().filter(|(_, node)| node.is_none()).map(|(id, _)| *id)
    }

    /// Returns the ID of the gene. A feature outside any gene is a gene of its own, together with its descendants.
    pub fn gene(&self) -> Option<&'a str> {
        let top = match self.ancestors.last() {
            Some((id, node)) => node.map(|_| *id),
            None => value(self.attributes, "ID"),
        };
        GENE_IDS.into_iter().find_map(|key| self.inherited(key)).or(top)
    }

    /// Returns the name of the gene. The `Name` of any other feature is not that.
    pub fn gene_name(&self) -> Option<&'a str> {
        let [usual, others @ ..] = GENE_NAMES;
        let of_gene =
            || if self.is_gene { value(self.attributes, "Name") } else { self.gene_row()?.value("Name") };
        self.inherited(usual)
            .or_else(of_gene)
            .or_else(|| others.into_iter().find_map(|key| self.inherited(key)))
    }

    /// Returns an attribute as a GTF would give it to the feature. The model must [keep](GeneModel::keeping) it.
    pub fn attribute(&self, key: &str) -> Option<&'a str> {
        match key {
            "gene_id" => self.gene(),
            "gene_name" => self.gene_name(),
            "transcript_id" => {
                self.inherited(key).or_else(|| Some(self.ancestors.first().filter(|own| own.1.is_some())?.0))
            }
            _ => self.inherited(key),
        }
    }

    /// Returns the attribute of the feature, or else that of the nearest ancestor that has it.
    fn inherited(&self, key: &str) -> Option<&'a str> {
        value(self.attributes, key)
            .or_else(|| self.ancestors.iter().find_map(|(_, node)| (*node)?.value(key)))
    }

    fn gene_row(&self) -> Option<&'a Node> {
        self.ancestors.last()?.1.filter(|node| node.is_gene)
    }
}

/// Returns the names and then the IDs that a feature's own attributes give to its gene; the first is the one to show.
#[doc(hidden)]
pub fn gene_names<'a>(
    kind: &str,
    attributes: impl Iterator<Item = (&'a str, &'a str)>,
) -> impl Iterator<Item = &'a str> {
    let [usual, others @ ..] = GENE_NAMES;
    let own = |key| is_gene(kind).then_some(key);
    let keys = || [usual].into_iter().chain(own("Name")).chain(others).chain(GENE_IDS).chain(own("ID"));
    let given = attributes.filter(|(_, value)| !value.is_empty());
    let mut found =
        Vec::from_iter(given.filter_map(|(key, value)| Some((keys().position(|own| own == key)?, value))));
    found.sort_by_key(|(rank, _)| *rank);
    found.into_iter().map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(text: &str) -> Vec<(String, String)> {
        text.split(';')
            .filter_map(|pair| pair.split_once('='))
            .map(|(key, value)| (key.into(), value.into()))
            .collect()
    }

    /// Each row is a type and attributes. The last one has these genes, each with its name and its `biotype`.
    fn check(rows: &[(&str, &str)], expected: &[[&str; 3]]) {
        let mut model = GeneModel::keeping("biotype");
        rows.iter().for_each(|(kind, attributes)| model.add(kind, &pairs(attributes)));
        let (kind, attributes) = rows.last().map(|(kind, own)| (kind, pairs(own))).unwrap();
        let found = model.ancestries(kind, &attributes).into_iter();
        let found = found
            .map(|own| [own.gene(), own.gene_name(), own.attribute("biotype")].map(|own| own.unwrap_or("")));
        assert_eq!(Vec::from_iter(found), expected);
    }

    #[test]
    fn a_feature_inherits_from_its_ancestors_up_to_its_gene() {
        let gene = ("gene", "ID=g;Name=A;biotype=b;Parent=operon");
        let rna = ("mRNA", "ID=t;Name=A-1;Parent=g");
        check(&[("operon", "ID=operon;Name=O"), gene, rna, ("exon", "Parent=t")], &[["g", "A", "b"]]);
        check(&[gene], &[["g", "A", "b"]]);
        check(
            &[("gene", "gene_id=g;gene=A;biotype=b"), ("exon", "gene_id=g;transcript_id=t")],
            &[["g", "A", "b"]],
        );
    }

    #[test]
    fn only_a_gene_is_a_gene() {
        let rows = [
            ("gene", "ID=g"),
            ("mRNA", "ID=t;Parent=g"),
            ("protein", "ID=p;Name=P"),
            ("CDS", "Parent=t;Parent=p"),
        ];
        check(&rows, &[["g", "", ""]]);
        check(&[("mRNA", "ID=t;Name=T"), ("exon", "Parent=t")], &[["t", "", ""]]);
        check(&[("mRNA", "ID=t;geneID=g"), ("exon", "Parent=t")], &[["g", "", ""]]);
        check(&[("CDS", "ID=c;Name=dnaA_1;gene=dnaA")], &[["c", "dnaA", ""]]);
        check(&[("exon", "Parent=lost")], &[["", "", ""]]);
    }
}
