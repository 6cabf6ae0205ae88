//! A source without some samples, or with other IDs of read groups, as the bytes of a file.

use std::{
    collections::{BTreeMap, HashMap},
    io::{self, Write},
};

use genomdb_formats::{
    AlignmentFile, AlignmentForm, AlignmentWriter, Withdrawal, with_read_groups, without_mentions,
};
use genomdb_genome::alignment::{Record, tag::tags};
use genomdb_layout::catalog::{Catalog, SourceSummary, TableEntry, TableKind};

use crate::{
    CancelToken, Config, Database, Export, ExportError, LoadError, Recipient, SourceReader, StoredHeader,
    read::export::write_with_notes,
};

pub(crate) struct Request<'a> {
    pub(crate) database: &'a Database,
    pub(crate) table: &'a TableEntry,
    pub(crate) source: &'a SourceSummary,
    pub(crate) header: StoredHeader,
    /// The names that leave the header.
    pub(crate) words: Vec<String>,
    /// The samples that are left out, by their names in the table.
    pub(crate) gone: Vec<String>,
    /// The new IDs of read groups.
    pub(crate) group_ids: HashMap<String, String>,
    pub(crate) keeps_alleles: bool,
    pub(crate) config: &'a Config,
}

/// Whether a header has names at positions from which they can be taken.
pub(crate) fn changes_header(
    kind: TableKind,
    StoredHeader { text, samples }: &StoredHeader,
    words: &[String],
) -> bool {
    if words.is_empty() || kind == TableKind::Alignments {
        return without_mentions(text, words) != *text;
    }
    let (mut withdrawal, mut rest) = (Withdrawal::new(samples, words, true), Vec::new());
    text.split(|byte| *byte == b'\n').filter(|line| line.starts_with(b"##")).any(|line| {
        rest.clear();
        withdrawal.put(line, &mut rest);
        rest.trim_ascii_end() != line.trim_ascii_end()
    })
}

impl Request<'_> {
    /// Writes the file, and returns the number of removed alleles.
    pub(crate) fn write(&self, file: &mut dyn Write, cancel: &CancelToken) -> Result<u64, ExportError> {
        match self.table.kind {
            TableKind::Alignments => self.write_reads(file, cancel).map(|()| 0),
            _ => self.write_variants(file, cancel),
        }
    }

    fn write_variants(&self, output: &mut dyn Write, cancel: &CancelToken) -> Result<u64, ExportError> {
        let (TableEntry { dataset, name: table, .. }, config) = (self.table, self.config);
        // The copy keeps the names of the header, which its other lines use too.
        let source = SourceSummary { samples: self.header.samples.clone(), ..self.source.clone() };
        let only = TableEntry { sources: vec![source], ..self.table.without_sources() };
        let catalog = Catalog { tables: vec![only.into()], ..Catalog::default() };
        let mut copy = Copy {
            withdrawal: Withdrawal::new(&self.header.samples, &self.words, self.keeps_alleles),
            output,
            line: Vec::new(),
            rest: Vec::new(),
        };
        let source = (dataset.as_str(), table.as_str(), self.source.name.as_str());
        write_with_notes(
            self.database,
            &catalog,
            source,
            (&Export::default(), Recipient::Copy),
            (config, cancel),
            &mut copy,
        )?;
        // The last line may lack its end.
        copy.write_all(b"\n")?;
        Ok(copy.withdrawal.removed_alleles)
    }

    fn write_reads(&self, file: &mut dyn Write, cancel: &CancelToken) -> Result<(), ExportError> {
        let mut reader = SourceReader::open(self.database, self.table, self.source, self.config.clone())?;
        let groups = self.source.read_groups.iter().map(|group| (group.id.as_str(), group.sample.as_deref()));
        let (gone, kept): (BTreeMap<_, _>, BTreeMap<_, _>) = groups.partition(|(_, sample)| {
            sample.is_some_and(|sample| self.gone.iter().any(|name| name == sample))
        });
        let header = if gone.is_empty() {
            self.header.text.clone()
        } else {
            with_read_groups(&self.header.text, &kept)
        };
        let (header, contigs) =
            (self.with_new_ids(&without_mentions(&header, &self.words)), reader.contigs().clone());
        let bam = AlignmentFile {
            form: AlignmentForm::Bam,
            header: &header,
            contigs,
            listed: reader.contigs_of_header(),
            tags: None,
            has_index: false,
        };
        let mut writer = AlignmentWriter::new(file, bam)?;
        let leaves_one = !gone.is_empty()
            && self.source.samples.iter().filter(|name| !self.gone.contains(name)).count() == 1;
        let mut new_tags = Vec::new();
        while let Some(records) = reader.next_batch()? {
            cancel.check()?;
            for record in records.iter() {
                let tag = tags(record.tags).flatten().find(|tag| tag.key.0 == *b"RG");
                let group = tag
                    .and_then(|tag| str::from_utf8(tag.value).ok())
                    .unwrap_or_default()
                    .trim_end_matches('\0');
                if gone.contains_key(group) {
                    continue;
                }
                if leaves_one && !matches!(kept.get(group), Some(Some(_))) {
                    return Err(LoadError::refused(format!(
                        "'{}' has reads of no known sample, which would count as those of its last one; export it by sample, \
                         load the files that stay, and drop it",
                        self.source.name
                    )).into());
                }
                match self.group_ids.get(group).zip(tag.and_then(|tag| around(record.tags, tag.value))) {
                    Some((id, [before, after])) => {
                        new_tags.clear();
                        [before, id.as_bytes(), after]
                            .into_iter()
                            .for_each(|part| new_tags.extend_from_slice(part));
                        writer.write(&Record { tags: &new_tags, ..record })?;
                    }
                    None => writer.write(&record)?,
                }
            }
        }
        Ok(writer.finish().map(drop)?)
    }

    /// Returns a SAM header with the new IDs of read groups.
    fn with_new_ids(&self, header: &[u8]) -> Vec<u8> {
        let renamed = |field: &[u8]| {
            let new = self.group_ids.get(str::from_utf8(field.strip_prefix(b"ID:")?).ok()?)?;
            Some(format!("ID:{new}").into_bytes())
        };
        let lines = header.split_inclusive(|byte| *byte == b'\n').flat_map(|line| {
            let (text, end) = line.split_at(line.trim_ascii_end().len());
            let fields = text.split(|byte| *byte == b'\t');
            let fields = fields
                .map(|own| renamed(own).filter(|_| text.starts_with(b"@RG")).unwrap_or_else(|| own.to_vec()));
            [Vec::from_iter(fields).join(&b'\t'), end.to_vec()].concat()
        });
        lines.collect()
    }
}

/// Returns the bytes of a record's tags before and after one of their values.
fn around<'t>(tags: &'t [u8], value: &[u8]) -> Option<[&'t [u8]; 2]> {
    let (before, rest) = tags.split_at_checked(tags.element_offset(value.first()?)?)?;
    Some([before, rest.get(value.len()..)?])
}

/// Takes the text of a VCF, and writes what remains of it.
struct Copy<'a> {
    withdrawal: Withdrawal,
    output: &'a mut dyn Write,
    line: Vec<u8>,
    rest: Vec<u8>,
}

impl Write for Copy<'_> {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        let Some(end) = genomdb_kernels::find(text, b'\n') else {
            self.line.extend_from_slice(text);
            return Ok(text.len());
        };
        let mut line = text.get(..end).unwrap_or_default();
        if !self.line.is_empty() {
            self.line.extend_from_slice(line);
            line = &self.line;
        }
        self.rest.clear();
        self.withdrawal.put(line.strip_suffix(b"\r").unwrap_or(line), &mut self.rest);
        self.line.clear();
        self.output.write_all(&self.rest).map(|()| end + 1)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}
