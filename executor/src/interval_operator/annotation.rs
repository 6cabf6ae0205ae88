//! The features of an annotation, and the genes that they belong to.

use arrow::{
    array::{Array as _, AsArray as _, MapArray, RecordBatch},
    datatypes::Int64Type,
};
use datafusion::common::{Result, internal_err};
use genomdb_genome::feature::{GeneModel, Role};
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    depth_counter::aligned,
    interval_columns::{IntervalColumns, value},
};

pub(super) type Pairs = Vec<(String, String)>;

/// A row of an annotation.
pub(super) struct Feature<'a> {
    row: usize,
    pub(super) contig: &'a str,
    pub(super) start: i64,
    pub(super) end: i64,
    /// Whether it is on the reverse strand, if it has one.
    pub(super) is_reverse: Option<bool>,
    /// `None` in BED and in plain tables.
    pub(super) kind: Option<&'a str>,
    pub(super) phase: Option<i64>,
    /// The columns `gene` and `gene_name`.
    pub(super) gene: Option<&'a str>,
    pub(super) gene_name: Option<&'a str>,
    /// The contig as its table names it; `contig` may be another table's alias.
    own_contig: &'a str,
    name: Option<&'a str>,
    blocks: Option<&'a str>,
    attributes: Option<&'a MapArray>,
}

/// Visits the features of a batch.
pub(super) fn features(batch: &RecordBatch, mut visit: impl FnMut(Feature<'_>) -> Result<()>) -> Result<()> {
    let Some([strands, kinds, phases, genes, gene_names, own_contigs, names, blocks, attributes, ..]) =
        batch.columns().get(COORDINATE_COLUMNS.len()..)
    else {
        return internal_err!("features lack their columns");
    };
    let [strands, kinds, genes, gene_names, own_contigs, names, blocks] =
        [strands, kinds, genes, gene_names, own_contigs, names, blocks].map(|own| own.as_string::<i32>());
    let (coordinates, phases, attributes) =
        (IntervalColumns::from_batch(batch)?, phases.as_primitive::<Int64Type>(), attributes.as_map_opt());
    for (contig, rows) in coordinates.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
        for row in rows {
            let (start, end) = coordinates.interval(row);
            visit(Feature {
                row,
                contig,
                start,
                end,
                is_reverse: value(strands, row).filter(|own| matches!(*own, "+" | "-")).map(|own| own == "-"),
                kind: value(kinds, row),
                phase: value(phases, row),
                gene: value(genes, row),
                gene_name: value(gene_names, row),
                own_contig: value(own_contigs, row).unwrap_or(contig),
                name: value(names, row),
                blocks: value(blocks, row),
                attributes: attributes.filter(|maps| maps.is_valid(row)),
            })?;
        }
    }
    Ok(())
}

impl<'a> Feature<'a> {
    pub(super) fn attributes(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let row = self.row;
        self.attributes.into_iter().flat_map(move |maps| {
            let (names, values) = (maps.keys().as_string::<i32>(), maps.values().as_string::<i32>());
            let [first, behind] =
                [row, row + 1].map(|row| maps.value_offsets().get(row).map_or(0, |own| *own as usize));
            (first..behind).filter_map(move |entry| {
                Some((names.value(entry), value(values, entry).filter(|own| !own.is_empty())?))
            })
        })
    }

    /// Returns all values of an attribute.
    pub(super) fn values<'n>(&self, name: &'n str) -> impl Iterator<Item = &'a str> + use<'a, 'n> {
        self.attributes().filter(move |(own, _)| *own == name).map(|(_, value)| value)
    }

    pub(super) fn attribute(&self, name: &str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// Returns its `name`, or else its region.
    pub(super) fn name(&self) -> String {
        self.name.map_or_else(|| self.region(), str::to_owned)
    }

    pub(super) fn region(&self) -> String {
        format!("{}:{}-{}", self.own_contig, self.start + 1, self.end)
    }

    /// Returns its role if it is a part of a transcript.
    pub(super) fn part(&self) -> Option<Role> {
        self.kind.and_then(Role::of_part)
    }

    /// Visits the blocks of a BED12, or the whole of another feature.
    pub(super) fn blocks(&self, mut visit: impl FnMut(i64, i64)) -> Result<()> {
        match self.blocks.filter(|blocks| blocks.contains('N')) {
            Some(blocks) => aligned(blocks, self.start, false, &mut visit)?,
            None => visit(self.start, self.end),
        }
        Ok(())
    }

    /// Returns the attributes that a model reads.
    pub(super) fn links(&self, model: &GeneModel) -> Pairs {
        let links = self.attributes().filter(|(name, _)| model.keeps(name));
        links.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// Adds it to the features that may be parents; returns the bytes that this takes.
    pub(super) fn add_to(&self, model: &mut GeneModel) -> usize {
        let Some(kind) = self.kind.filter(|_| self.part().is_none()) else { return 0 };
        let links = self.links(model);
        model.add(kind, &links);
        size_of_pairs(&links)
    }
}

pub(super) fn size_of_pairs(pairs: &Pairs) -> usize {
    pairs.iter().map(|(name, value)| 96 + name.len() + value.len()).sum()
}
