//! `DROP SAMPLE` and `RENAME SAMPLE`.

use std::{
    collections::{HashMap, HashSet},
    fs,
    io::{self, BufWriter, Write},
};

use genomdb_formats::{BgzfWriter, Withdrawal};
use genomdb_layout::catalog::{Catalog, SourceSummary, TableEntry, TableKind};
use genomdb_storage::{Storage, TempFile};

use crate::{
    CancelToken, Config, Export, ExportError, Garbage, LoadError,
    catalog::{change_catalog, read_catalog},
    lifecycle::drop::unknown_table,
    load::replace_sources,
    write_with_notes,
};

/// The samples that are taken out of a table.
#[derive(Clone, Debug)]
pub struct DropSamples {
    /// The dataset.
    pub dataset: String,
    /// The table.
    pub table: String,
    /// The names of the samples.
    pub samples: Vec<String>,
    /// Whether the alleles stay that no other sample of their file has.
    pub keeps_alleles: bool,
    /// The limits.
    pub config: Config,
}

/// Drops the sources that have no other samples, and replaces each other one that has some by a copy without them: all in
/// one transaction. Returns the number of alleles that only they had in these copies. Blocks.
///
/// # Errors
///
/// If a file of alignments has other samples too; if the table changes meanwhile; if the storage fails; if cancelled.
pub fn drop_samples(
    storage: &Storage,
    request: &DropSamples,
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    let DropSamples { dataset, table, samples, config, .. } = request;
    let catalog = read_catalog(storage)?;
    let entry = catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
    let (mut changes, mut alleles) = (Vec::new(), 0);
    for source in
        entry.sources.iter().filter(|source| source.samples.iter().any(|name| samples.contains(name)))
    {
        let mut copy = None;
        if source.samples.iter().any(|name| !samples.contains(name)) {
            check_variants(entry, source, "dropped from")?;
            let (file, removed) = copy_without(storage, &catalog, (request, source), cancel)?;
            (copy, alleles) = (Some(file), alleles + removed);
        }
        changes.push((source, copy));
    }
    Ok((alleles, replace_sources(storage, entry, changes, (config, cancel))?))
}

/// Refuses a source with several samples, unless it has variants.
fn check_variants(table: &TableEntry, source: &SourceSummary, done: &str) -> Result<(), LoadError> {
    if table.kind == TableKind::Variants || source.samples.len() < 2 {
        return Ok(());
    }
    let name = &source.name;
    Err(LoadError::refused(format!(
        "a sample cannot be {done} '{name}', which has the reads of several; export it by sample, and load these files"
    )))
}

/// Writes a source without the samples to a temporary file; also returns the number of removed alleles.
fn copy_without(
    storage: &Storage,
    catalog: &Catalog,
    (DropSamples { dataset, table, samples, keeps_alleles, config }, source): (&DropSamples, &SourceSummary),
    cancel: &CancelToken,
) -> Result<(TempFile, u64), LoadError> {
    let failed = |source| LoadError::Spill { folder: config.spill_folder.clone(), source };
    let file = fs::create_dir_all(&config.spill_folder).and_then(|()| TempFile::new_in(&config.spill_folder));
    let mut copy = Copy {
        withdrawal: Withdrawal::new(&source.samples, samples, *keeps_alleles),
        output: BgzfWriter::with_threads(BufWriter::new(file.map_err(failed)?), config.threads),
        line: Vec::new(),
        rest: Vec::new(),
    };
    write_with_notes(
        storage,
        catalog,
        (dataset, table, &source.name),
        (&Export::default(), crate::Recipient::Table),
        (config, cancel),
        &mut copy,
    )
    .map_err(|error| match error {
        ExportError::Read(error) => error,
        ExportError::Write(error) => failed(error),
    })?;
    // The last line may lack its end.
    copy.write_all(b"\n").map_err(failed)?;
    let file =
        copy.output.finish().and_then(|file| file.into_inner().map_err(io::IntoInnerError::into_error));
    Ok((file.map_err(failed)?, copy.withdrawal.removed_alleles))
}

/// Takes the text of a VCF, and writes what remains of it.
struct Copy {
    withdrawal: Withdrawal,
    output: BgzfWriter<BufWriter<TempFile>>,
    line: Vec<u8>,
    rest: Vec<u8>,
}

impl Write for Copy {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        for part in text.split_inclusive(|byte| *byte == b'\n') {
            self.line.extend_from_slice(part);
            if let Some(line) = self.line.strip_suffix(b"\n") {
                self.rest.clear();
                self.withdrawal.put(line.strip_suffix(b"\r").unwrap_or(line), &mut self.rest);
                self.output.write_all(&self.rest)?;
                self.line.clear();
            }
        }
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// Gives samples new names, all at once, so that two can be swapped. No record is rewritten. Blocks.
///
/// # Errors
///
/// If two samples would have one name, or a file of alignments has other samples too; if the storage fails.
pub fn rename_samples(
    storage: &Storage,
    (dataset, table): (&str, &str),
    names: &HashMap<String, String>,
) -> Result<(), LoadError> {
    let rename = |name: &mut String| names.get(name).into_iter().for_each(|new| name.clone_from(new));
    let changed = change_catalog(storage, |catalog, _| {
        let entry = catalog.table_mut(dataset, table).ok_or_else(|| unknown_table(dataset, table))?;
        let old: HashSet<&String> = entry.sources.iter().flat_map(|source| &source.samples).collect();
        let mut new = HashSet::new();
        if let Some(name) =
            old.into_iter().map(|name| names.get(name).unwrap_or(name)).find(|name| !new.insert(*name))
        {
            return Err(LoadError::refused(format!("two samples of `{table}` would have the name '{name}'")));
        }
        let mut renamed =
            entry.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains_key(name)));
        renamed.try_for_each(|source| check_variants(entry, source, "renamed in"))?;
        for source in &mut entry.sources {
            source
                .samples
                .iter_mut()
                .chain(source.read_groups.iter_mut().filter_map(|group| group.sample.as_mut()))
                .for_each(rename);
        }
        Ok(())
    });
    changed.map(drop)
}
