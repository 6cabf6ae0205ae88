//! The contigs of a table, by every name that region text may give them.

use std::{
    collections::{BTreeMap, HashMap},
    hash::Hash,
    sync::{Arc, OnceLock},
};

use datafusion::common::{Result, plan_err};
use genomdb_genome::{
    Contig, ContigId, Contigs, ParseRegionError, Region, feature::FeatureFormat, notes::Note, other_names,
};
use genomdb_layout::catalog::TableEntry;

use crate::{PlanError, TableName, Warnings};

/// Returns the header of each source of a table; it may block.
pub type ReadHeaders = Box<dyn Fn() -> Result<Vec<Vec<u8>>> + Send + Sync>;

/// The contigs of a table, by every name that region text may give them.
///
/// The listed name of one contig wins over an equal alternative name (`AN`) of another. So headers are read
/// only for a name that is not listed.
#[derive(derive_more::Debug)]
#[debug("ContigNames {{ table: {:?}, .. }}", self.table.name)]
pub struct ContigNames {
    table: Arc<TableEntry>,
    read_headers: ReadHeaders,
    /// Whether the contigs are those that a plain table took over from the query that created it.
    is_copy: bool,
    others: OnceLock<HashMap<String, Vec<ContigId>>>,
    circular: OnceLock<BTreeMap<String, i64>>,
}

impl ContigNames {
    /// The contigs of a table of alignments.
    pub fn new(table: Arc<TableEntry>, read_headers: ReadHeaders) -> Self {
        Self { table, read_headers, is_copy: false, others: OnceLock::new(), circular: OnceLock::new() }
    }

    pub(crate) fn from_copy(table: TableEntry, circular: BTreeMap<String, i64>) -> Self {
        Self {
            is_copy: true,
            circular: circular.into(),
            ..Self::new(Arc::new(table), Box::new(|| Ok(Vec::new())))
        }
    }

    /// Returns the same contigs, with another name of their table in messages.
    pub(crate) fn renamed(self: Arc<Self>, TableName { dataset, name }: TableName) -> Self {
        let table = Arc::new(TableEntry { dataset, name, ..TableEntry::clone(&self.table) });
        Self {
            is_copy: self.is_copy,
            circular: self.circular.clone(),
            ..Self::new(table, Box::new(move || self.headers()))
        }
    }

    pub(crate) const fn is_copy(&self) -> bool {
        self.is_copy
    }

    pub(crate) fn table(&self) -> &TableEntry {
        &self.table
    }

    /// Finds a contig by its name, by an alternative name in a header, or by an unambiguous alias. May block.
    pub(crate) fn find(&self, name: &str) -> Result<Option<&Contig>> {
        let contigs = &self.table.contigs;
        if let Some(id) = contigs.id(name) {
            return Ok(contigs.get(id));
        }
        Ok(match self.others()?.get(name).map(Vec::as_slice) {
            Some([only]) => contigs.get(*only),
            Some(_) => None,
            None => contigs.alias(name),
        })
    }

    /// Pairs the contigs that this table and another both have, under whatever names. May block.
    pub(crate) fn common_contigs<'a>(&'a self, other: &'a Self) -> Result<Vec<(&'a Contig, &'a Contig)>> {
        let (mut common, mut unmatched) = (Vec::new(), Vec::new());
        for contig in other.listed_contigs() {
            match self.table.contigs.id(&contig.name).and_then(|id| self.table.contigs.get(id)) {
                Some(own) => common.push((own, contig)),
                None => unmatched.push(contig),
            }
        }
        if unmatched.is_empty() || common.len() == self.table.contigs.len() {
            return Ok(common);
        }
        // A table that lists two spellings has two contigs.
        let is_free = |own: &&Contig| other.listed(&own.name).is_none();
        let mut reverse = HashMap::new();
        for own in self.listed_contigs().filter(is_free) {
            if other.others()?.contains_key(&*own.name) {
                reverse.extend(other.find(&own.name)?.map(|contig| (&contig.name, own)));
            }
        }
        for contig in unmatched {
            let own = self.find(&contig.name)?.filter(is_free).or_else(|| reverse.get(&contig.name).copied());
            common.extend(own.map(|own| (own, contig)));
        }
        Ok(common)
    }

    /// Returns the headers of the table's files, and that of its reference; blocks on the store.
    ///
    /// # Errors
    ///
    /// If the store fails.
    pub fn headers(&self) -> Result<Vec<Vec<u8>>> {
        (self.read_headers)()
    }

    /// Reads region text; its contig is named as the table lists it.
    ///
    /// Blocks on the store the first time that it meets a name that is not listed.
    ///
    /// # Errors
    ///
    /// If the text is no region, can be read in two ways, or names a contig that the table does not have.
    pub fn region(&self, text: &str) -> Result<Region> {
        self.region_with_warnings(text, &Warnings::default())
    }

    /// Reads region text as [`ContigNames::region`] does, and reports an alias that no header declares.
    pub(crate) fn region_with_warnings(&self, text: &str, warnings: &Warnings) -> Result<Region> {
        match Region::read(text, |name| self.listed(name)) {
            Err(ParseRegionError::UnknownContig(_)) => {}
            found => return found.map_err(|source| wrong_region(text, source)),
        }
        let others = self.others()?;
        let any = |name: &str| {
            self.listed(name).or_else(|| match others.get(name)?.as_slice() {
                [only] => self.name(*only),
                _ => None,
            })
        };
        match Region::read(text, any) {
            Err(ParseRegionError::UnknownContig(contig)) => {
                let bearers = others.get(&contig).map(Vec::as_slice).unwrap_or_default();
                if let [first, second, ..] =
                    bearers.iter().filter_map(|&id| self.name(id)).collect::<Vec<_>>()[..]
                {
                    return plan_err!(
                        "`{contig}` is an alias of both `{first}` and `{second}`: use one of these names"
                    );
                }
                let Some(listed) = self.table.contigs.alias(&contig) else {
                    return Err(self.unknown_contig(contig, text).into());
                };
                warnings.report(Aliases::Match.warning(&contig, &listed.name))?;
                Region::read(text, |name| (name == contig).then_some(&*listed.name))
                    .map_err(|source| wrong_region(text, source))
            }
            found => found.map_err(|source| wrong_region(text, source)),
        }
    }

    /// Returns the number of a contig, given any of its names.
    ///
    /// Blocks on the store the first time that it meets a name that is not listed.
    ///
    /// # Errors
    ///
    /// If the table has no contig of that name, or several.
    pub fn id(&self, name: &str) -> Result<ContigId> {
        let id = self.find(name)?.and_then(|contig| self.table.contigs.id(&contig.name));
        id.ok_or_else(|| self.unknown_contig(name.to_owned(), name).into())
    }

    /// Returns the contigs as the table lists them.
    pub fn listed_contigs(&self) -> impl Iterator<Item = &Contig> {
        self.table.contigs.iter()
    }

    /// Returns the index of a contig in the order of the header, from 0.
    pub(crate) fn index_in_header(&self, name: &str) -> Option<i64> {
        let contigs = &self.table.contigs;
        contigs.id(name).or_else(|| contigs.id(&contigs.alias(name)?.name)).map(|id| i64::from(id.0))
    }

    /// Reads the other names of the contigs, so that [`ContigNames::region`] blocks no more.
    pub(crate) fn others(&self) -> Result<&HashMap<String, Vec<ContigId>>> {
        if let Some(others) = self.others.get() {
            return Ok(others);
        }
        let mut others: HashMap<String, Vec<ContigId>> = HashMap::new();
        for header in (self.read_headers)()? {
            for (contig, other) in other_names(&header) {
                let Some(id) = self.table.contigs.id(contig) else { continue };
                let bearers = others.entry(other.to_owned()).or_default();
                if !bearers.contains(&id) {
                    bearers.push(id);
                }
            }
        }
        Ok(self.others.get_or_init(|| others))
    }

    /// Returns the lengths of the circular contigs whose origin a feature crosses. May block.
    pub(crate) fn circular(&self) -> Result<&BTreeMap<String, i64>> {
        if let Some(circular) = self.circular.get() {
            return Ok(circular);
        }
        let may_cross = self.table.sources.iter().any(|source| source.format == FeatureFormat::Gff3.name());
        let headers = if may_cross { self.headers()? } else { Vec::new() };
        let lengths = headers.iter().flat_map(|header| Note::Circular.all(header)).filter_map(|values| {
            let [name, length] = values[..] else { return None };
            Some((
                self.table.contigs.alias(name).map_or(name, |own| &own.name).to_owned(),
                length.parse().ok()?,
            ))
        });
        Ok(self.circular.get_or_init(|| lengths.collect()))
    }

    fn listed(&self, name: &str) -> Option<&str> {
        self.table.contigs.id(name).and_then(|id| self.name(id))
    }

    fn name(&self, id: ContigId) -> Option<&str> {
        self.table.contigs.get(id).map(|contig| &*contig.name)
    }

    fn unknown_contig(&self, contig: String, region: &str) -> PlanError {
        let suggestion = suggest_contig(&contig, &self.table.contigs);
        PlanError::UnknownContig {
            contig,
            region: region.to_owned(),
            table: self.table.name.clone(),
            suggestion,
        }
    }
}

fn wrong_region(text: &str, source: ParseRegionError) -> datafusion::common::DataFusionError {
    PlanError::Region { region: text.to_owned(), source }.into()
}

/// The treatment of two names of one contig.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Aliases {
    /// The names are equal, as in genomic predicates and table functions.
    Match,
    /// The names differ, as with `=`.
    Differ,
}

/// Guesses which contig is meant: with or without `chr`, M or MT, else the nearest name.
pub fn suggest_contig(name: &str, contigs: &Contigs) -> Option<String> {
    let bare = name.strip_prefix("chr").unwrap_or(name);
    let mitochondrion = if bare == "M" { "MT" } else { "M" };
    let mut spellings = vec![bare.to_owned(), format!("chr{bare}")];
    if matches!(bare, "M" | "MT") {
        spellings.extend([mitochondrion.to_owned(), format!("chr{mitochondrion}")]);
    }
    let other = spellings.into_iter().find(|spelling| contigs.id(spelling).is_some());
    let nearest = || genomdb_grammar::suggest(name, contigs.iter().map(|contig| &*contig.name));
    other.or_else(|| nearest().map(str::to_owned))
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};
    use genomdb_genome::Contigs;
    use genomdb_layout::{catalog::TableKind, key::TableId};

    fn check(text: &str, expected: Expect) {
        let mut table = TableEntry::new(TableId(1), "main", "reads", TableKind::Alignments);
        let contig = |name: &str| Contig { name: name.into(), length: None, md5: None };
        table.contigs = Contigs::new(["chr1", "chr2", "chrM", "1:5-9"].map(contig)).unwrap();
        let headers = || {
            let first = b"@SQ\tSN:chr1\tLN:9\tAN:1,one,chr2,shared\n@SQ\tSN:gone\tLN:9\tAN:none\n".to_vec();
            Ok(vec![first, b"@SQ\tLN:9\tAN:shared\tSN:chr2\r\n\xff\n".to_vec()])
        };
        match ContigNames::new(Arc::new(table), Box::new(headers)).region(text) {
            Ok(region) => expected.assert_eq(&region.to_string()),
            Err(error) => expected.assert_eq(&error.strip_backtrace()),
        }
    }

    #[test]
    fn other_names_find_the_contig() {
        check("1:1-100", expect!["chr1:[0,100)"]);
        check("{one}", expect!["chr1"]);
        check("chr2:1-5", expect!["chr2:[0,5)"]);
        check("1:5-9", expect!["{1:5-9}"]);
        check("chr1", expect!["chr1"]);
    }

    #[test]
    fn what_no_contig_or_several_are_called_is_an_error() {
        check(
            "chrX:1-5",
            expect![
                "External error: unknown contig `chrX` in region `chrX:1-5` of table `reads`; did you mean `chr1`?"
            ],
        );
        check("MT", expect!["chrM"]);
        check("none", expect!["External error: unknown contig `none` in region `none` of table `reads`"]);
        check(
            "shared:1-5",
            expect![
                "Error during planning: `shared` is an alias of both `chr1` and `chr2`: use one of these \
                 names"
            ],
        );
        check(
            "chr1:0-5",
            expect![
                "External error: position 0 is not 1-based; the first base is 1 (or write `[0,…)` for 0-based, half-open)"
            ],
        );
    }
}
