//! The model: tables as lists of rows, and the files and queries that stand for them.

use std::collections::{BTreeMap, BTreeSet};

use xxhash_rust::xxh3::xxh3_64;

use crate::model::access::Access;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Rows,
    Alignments,
    Variants,
    Features,
    Sequences,
    /// A plain copy of the calls of variants.
    Calls,
}

/// A row of any kind of table; of variants, one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// Also the position, and a part of the name.
    pub(crate) id: usize,
    pub(crate) flag: bool,
    pub(crate) month: usize,
    pub(crate) extra: usize,
    pub(crate) sample: String,
    /// The person whose genotypes or reads these are, whatever the name. The first name has this number.
    pub(crate) person: usize,
    /// Whether the call has an allele that nobody else has.
    pub(crate) is_private: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Source {
    /// `None` if a query has chosen it.
    pub(crate) name: Option<String>,
    pub(crate) rows: Vec<Row>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Table {
    pub(crate) kind: Kind,
    pub(crate) sources: Vec<Source>,
    /// The column that has the names of the rows.
    pub(crate) name_column: &'static str,
    pub(crate) has_extra: bool,
    /// Whether a query has created it.
    pub(crate) is_copy: bool,
    /// The grantees of grants, each with the number of its grant.
    pub(crate) grants: BTreeMap<usize, usize>,
}

pub(crate) type Tables = BTreeMap<String, Table>;

/// All that a backup has.
#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(crate) tables: Tables,
    pub(crate) snapshots: BTreeMap<String, Tables>,
    /// The number that the macro `shift` adds.
    pub(crate) shift: Option<usize>,
    /// The value of a client's key.
    pub(crate) value: Option<String>,
    pub(crate) access: Access,
    /// The name that each renamed person was given last, in whichever table.
    pub(crate) names: BTreeMap<usize, String>,
    pub(crate) erased: BTreeSet<usize>,
    pub(crate) has_publication: bool,
}

/// Returns a name that is no part of another, and does not occur at random.
pub(crate) fn sample_name(number: usize) -> String {
    format!("Person{number}x")
}

fn bases_of(number: usize) -> String {
    format!("{number:b}").replace('0', "AC").replace('1', "GT")
}

/// Returns the allele that only one person has.
pub(crate) fn private_allele(person: usize) -> String {
    format!("AGGGCCC{}TTTAAA", bases_of(person))
}

impl Row {
    pub(crate) fn name(&self) -> String {
        format!("n{}", self.id)
    }

    pub(crate) fn day(&self) -> String {
        format!("2026-{:02}-15", self.month)
    }

    fn genotype(&self) -> &'static str {
        match (self.is_private, self.flag) {
            (true, _) => "1/2",
            (_, true) => "0/1",
            _ => "1/1",
        }
    }

    fn bases(&self) -> String {
        bases_of(self.id)
    }

    pub(crate) fn private_allele(&self) -> String {
        private_allele(self.person)
    }
}

impl Table {
    pub(crate) const fn new(kind: Kind) -> Self {
        let name_column = match kind {
            Kind::Rows => "label",
            Kind::Alignments => "qname",
            Kind::Variants => "id",
            Kind::Features => "name",
            Kind::Sequences | Kind::Calls => "chrom",
        };
        Self {
            kind,
            sources: Vec::new(),
            name_column,
            has_extra: false,
            is_copy: false,
            grants: BTreeMap::new(),
        }
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = &Row> {
        self.sources.iter().flat_map(|source| &source.rows)
    }

    pub(crate) fn rows_mut(&mut self) -> impl Iterator<Item = &mut Row> {
        self.sources.iter_mut().flat_map(|source| &mut source.rows)
    }

    /// Whether statements can change its samples.
    pub(crate) fn has_samples(&self) -> bool {
        [Kind::Variants, Kind::Alignments].contains(&self.kind) && self.rows().count() > 0
    }

    pub(crate) fn holds(&self, person: usize) -> bool {
        self.rows().any(|row| row.person == person)
    }

    /// Returns the table that a query of all its rows creates.
    pub(crate) fn copy(&self) -> Self {
        let sources = self.sources.iter().map(|source| Source { name: None, ..source.clone() }).collect();
        Self { sources, is_copy: true, grants: BTreeMap::new(), ..*self }
    }

    pub(crate) fn retain(&mut self, keeps: impl Fn(&Row) -> bool) {
        self.sources.iter_mut().for_each(|source| source.rows.retain(&keeps));
        self.sources.retain(|source| !source.rows.is_empty());
    }

    /// Returns the query of all rows, without the version.
    pub(crate) fn query(&self, name: &str) -> String {
        match self.kind {
            Kind::Rows => format!("SELECT * FROM {name}"),
            Kind::Alignments => format!("SELECT qname, pos, seq, sample FROM {name}"),
            Kind::Variants => format!("SELECT pos, sample, format.GT FROM {name}_calls"),
            Kind::Calls => format!("SELECT pos, sample, genotype FROM {name}"),
            Kind::Features => format!("SELECT name, start FROM {name}"),
            Kind::Sequences => format!("SELECT chrom, seq FROM {name}"),
        }
    }

    /// Returns a row as its [query](Table::query) gives it.
    pub(crate) fn line(&self, row: &Row) -> String {
        let (Row { id, flag, extra, sample, .. }, name) = (row, row.name());
        match self.kind {
            Kind::Rows if self.has_extra => format!("{id},{flag},{},{name},{extra}", row.day()),
            Kind::Rows => format!("{id},{flag},{},{name}", row.day()),
            Kind::Alignments => format!("{name},{id},{},{sample}", row.bases()),
            Kind::Variants | Kind::Calls => format!("{id},{sample},{}", row.genotype()),
            Kind::Features => format!("{name},{id}"),
            Kind::Sequences => format!("{name},{}", row.bases()),
        }
    }

    /// Returns the extension and the text of a file. The calls of a variant follow each other.
    pub(crate) fn file(&self, rows: &[Row]) -> (&'static str, String) {
        let lines =
            |line: &dyn Fn(&Row) -> String| rows.iter().map(|row| line(row) + "\n").collect::<String>();
        let first = rows.first().unwrap();
        let padding = padding(first.person);
        match self.kind {
            Kind::Rows => {
                let extra = if self.has_extra { ",extra" } else { "" };
                ("csv", format!("id,flag,day,{}{extra}\n{}", self.name_column, lines(&|row| self.line(row))))
            }
            Kind::Alignments => {
                let group =
                    if first.person % 2 == 1 { format!("{}.1", first.sample) } else { "g".to_owned() };
                let read = |row: &Row| {
                    let (name, bases) = (row.name(), row.bases());
                    format!(
                        "{name}\t0\tchr1\t{}\t60\t{}M\t*\t0\t0\t{bases}\t*\tRG:Z:{group}\tCO:Z:{padding}",
                        row.id,
                        bases.len()
                    )
                };
                (
                    "sam",
                    format!(
                        "@SQ\tSN:chr1\tLN:1000000\n@RG\tID:{group}\tSM:{}\n@CO\t{padding}\n{}",
                        first.sample,
                        lines(&read)
                    ),
                )
            }
            Kind::Variants => {
                let samples: String = rows
                    .iter()
                    .filter(|row| row.id == first.id)
                    .flat_map(|row| ["\t", &row.sample])
                    .collect();
                let records = rows.chunk_by(|one, next| one.id == next.id).map(|calls| {
                    let genotypes: String = calls.iter().flat_map(|call| ["\t", call.genotype()]).collect();
                    let private: String = calls
                        .iter()
                        .filter(|call| call.is_private)
                        .map(|call| format!(",{}", call.private_allele()))
                        .collect();
                    format!("chr1\t{}\t.\tA\tC{private}\t.\t.\t.\tGT{genotypes}\n", calls.first().unwrap().id)
                });
                let header = format!(
                    "##fileformat=VCFv4.2\n##contig=<ID=chr1>\n##command=merge{}\n##padding={padding}\n\
                    ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">\n\
                    #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT",
                    samples.replace('\t', " ")
                );
                ("vcf", format!("{header}{samples}\n{}", String::from_iter(records)))
            }
            Kind::Features => {
                ("bed", lines(&|row| format!("chr1\t{}\t{}\t{}", row.id, row.id + 9, row.name())))
            }
            Kind::Sequences => ("fa", lines(&|row| format!(">{}\n{}", row.name(), row.bases()))),
            Kind::Calls => unreachable!("only a query makes such a table"),
        }
    }
}

/// Returns a text for the files that begin with a person. For every second one, it is so long that the values with it are
/// stored in blob files.
fn padding(person: usize) -> String {
    let words = if person.is_multiple_of(2) { 200_u64 } else { 1 };
    (0..words).map(|word| xxh3_64(&word.to_le_bytes()).to_string()).collect()
}
