//! Checks the contigs of a file against those of its table, and finds their numbers there.

use std::{collections::HashMap, sync::Arc};

use genomdb_genome::{Contig, ContigId, Contigs, other_names};
use genomdb_layout::catalog::{MergedContigs, merge_contigs};

use crate::{ContigMismatch, Database, LoadError, catalog::read_catalog};

/// Returns the contigs of a file under the names that its table has for them. Only a table that names a reference
/// knows other names: those of the reference.
pub(crate) fn as_named(
    database: &Database,
    (dataset, table): (&str, &str),
    file: &Contigs,
) -> Result<Contigs, LoadError> {
    let catalog = read_catalog(database)?;
    let table = catalog.table(dataset, table);
    let reference = table.and_then(|table| Some((table, catalog.reference_of(table)?)));
    let Some((table, reference)) = reference else { return Ok(file.clone()) };
    let mut others = HashMap::new();
    for summary in &reference.sources {
        let stored = database.source(reference.id, summary.id);
        let header = stored.entry(summary)?.header;
        others
            .extend(other_names(&header).map(|(contig, other)| (other.to_owned(), Arc::<str>::from(contig))));
    }
    Ok(renamed(&table.contigs, file, &others))
}

/// Gives contigs that are not listed the name of which theirs is another, unless the file has that name, too.
fn renamed(table: &Contigs, file: &Contigs, others: &HashMap<String, Arc<str>>) -> Contigs {
    let name = |contig: &Contig| {
        let listed = others.get(&*contig.name).filter(|_| table.id(&contig.name).is_none());
        let listed = listed.filter(|listed| table.id(listed).is_some() && file.id(listed).is_none());
        Contig { name: Arc::clone(listed.unwrap_or(&contig.name)), ..contig.clone() }
    };
    // A file may use two names of one contig, and keeps them then.
    Contigs::new(file.iter().map(name)).unwrap_or_else(|_| file.clone())
}

/// Returns the names of a file's contigs where the table, which has them under the numbers `ids`, calls them
/// otherwise.
pub(crate) fn own_names(file: &Contigs, named: &Contigs, ids: &[ContigId]) -> Vec<(ContigId, Arc<str>)> {
    let contigs = file.iter().zip(named.iter()).zip(ids);
    let others = contigs.filter(|((own, named), _)| own.name != named.name);
    others.map(|((own, _), id)| (*id, Arc::clone(&own.name))).collect()
}

/// Finds each contig of a file in its table's dictionary, or adds it there.
///
/// A file may know fewer contigs, or others on top. Without any contig in the table, the file's become the
/// table's. If the file does not list its contigs (`is_listed`), their order says nothing, and another file may
/// have none of them.
pub(crate) fn reconcile(
    table: &Contigs,
    file: &Contigs,
    is_listed: bool,
) -> Result<MergedContigs, ContigMismatch> {
    let merged = merge_contigs(table, file, is_listed)?;
    if let (Some(first), Some(known)) = (file.iter().next(), table.iter().next()) {
        check_spelling(table, file)?;
        if is_listed && !file.iter().any(|contig| table.id(&contig.name).is_some()) {
            let (file, table) = (first.name.to_string(), known.name.to_string());
            return Err(ContigMismatch::Disjoint { file, table });
        }
    }
    Ok(merged)
}

/// Refuses a new contig that is a known one under its other common name, unless the file has both.
fn check_spelling(table: &Contigs, file: &Contigs) -> Result<(), ContigMismatch> {
    let spellings: HashMap<String, _> =
        table.iter().map(|contig| (spelling(&contig.name), &contig.name)).collect();
    for contig in file.iter().filter(|contig| table.id(&contig.name).is_none()) {
        let Some(known) = spellings.get(&spelling(&contig.name)) else { continue };
        if file.id(known).is_none() {
            let (file, table) = (contig.name.to_string(), known.to_string());
            return Err(ContigMismatch::Spelling { file, table });
        }
    }
    Ok(())
}

/// Returns the part that UCSC's and Ensembl's names of a chromosome have in common.
fn spelling(name: &str) -> String {
    let name = name.to_ascii_lowercase();
    let bare = name.strip_prefix("chr").filter(|rest| !rest.is_empty()).unwrap_or(&name);
    if bare == "mt" { "m".to_owned() } else { bare.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contigs(text: &str) -> Contigs {
        let contig = |text: &str| {
            let (name, length) = text.split_once(':').unwrap();
            Contig { name: name.into(), length: length.parse().ok(), md5: None }
        };
        Contigs::new(text.split_whitespace().map(contig)).unwrap()
    }

    fn check(table: &str, file: &str, expected: Result<(&str, &[u32]), &str>) {
        check_as(true, table, file, expected);
    }

    fn check_as(is_listed: bool, table: &str, file: &str, expected: Result<(&str, &[u32]), &str>) {
        let found = reconcile(&contigs(table), &contigs(file), is_listed);
        match (found, expected) {
            (Ok(found), Ok((table, numbers))) => {
                assert_eq!(found.contigs, contigs(table));
                assert_eq!(found.ids, numbers.iter().copied().map(ContigId).collect::<Vec<_>>());
            }
            (Err(error), Err(expected)) => assert_eq!(error.to_string(), expected),
            (found, expected) => panic!("{table} + {file}: {found:?}, expected {expected:?}"),
        }
    }

    #[test]
    fn agrees_extends_or_contradicts() {
        check("", "1:5 2:7", Ok(("1:5 2:7", &[0, 1])));
        check("1:5 2:7", "", Ok(("1:5 2:7", &[])));
        check("1:5 2:7", "2:7", Ok(("1:5 2:7", &[1])));
        check("1:5 2:7", "3:9 1:5 4:1", Ok(("1:5 2:7 3:9 4:1", &[2, 0, 3])));
        check("1:5 2:7", "2:8", Err("contig `2` has 8 bases in the file and 7 in the table"));
        check("1:5 MT:7", "chr1:5 MT:7", Err("the file calls `chr1` what the table calls `1`"));
        check("1:5 chrM:7", "1:5 MT:7", Err("the file calls `MT` what the table calls `chrM`"));
        check("1:5", "1:5 chr1:6", Ok(("1:5 chr1:6", &[0, 1])));
        check(
            "1:5",
            "xx:5",
            Err("the file and the table have no contig in common; the file's first is `xx`, the table's `1`"),
        );
    }

    #[test]
    fn contigs_that_a_file_does_not_list_may_come_in_any_order() {
        check("1:5 2:7", "2:7 1:5", Err("contig `2` comes before `1` in the file and after it in the table"));
        check_as(false, "1:5 2:7", "2: 1:", Ok(("1:5 2:7", &[1, 0])));
        check_as(false, "1:5 2:7", "3:", Ok(("1:5 2:7 3:", &[2])));
        check_as(false, "1:5 2:7", "chr2:", Err("the file calls `chr2` what the table calls `2`"));
    }
}
