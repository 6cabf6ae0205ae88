//! Writes CRAM 3.0 and 3.1 (CRAM v3): containers of one slice each, encoded by several threads.

mod alignment;
mod block;
mod compression;
mod compression_header;
mod consensus;
mod container;
mod index;
mod mates;
mod records;
mod reference;
mod series;
mod span;
mod tags;
mod threads;

use std::{
    collections::{HashMap, VecDeque},
    io::{self, Write},
    path::PathBuf,
    sync::{Arc, mpsc::Receiver},
};

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{Record, Records},
};

pub(crate) use self::container::FILE_END;
use self::{
    compression::Choices,
    container::{Encoded, encode},
    index::Index,
    reference::ContigReferences,
    threads::Threads,
};
use super::Version;
use crate::{Header, KnownSequences, warning::Warnings};

/// The version of a CRAM that is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CramVersion {
    /// 3.0, which every reader knows.
    #[default]
    V3_0,
    /// 3.1, which is smaller, and which samtools reads since 1.12.
    V3_1,
}

/// The settings of a CRAM that is written.
#[derive(Clone, Debug, Default)]
pub struct CramOptions {
    /// The version.
    pub version: CramVersion,
    /// A FASTA file with sequences of the contigs, found by their names, or else by their MD5.
    pub reference: Option<PathBuf>,
    /// Other sequences, found by the MD5 that the header gives for a contig (`M5`).
    pub known: Option<Arc<dyn KnownSequences>>,
    /// The threads that encode, from 1 to 64.
    pub threads: usize,
    /// Whether an index is made.
    pub has_index: bool,
}

/// Writes a header and records as CRAM.
///
/// Reads are stored as their differences to the reference of their contig, if it is among those of the
/// [`CramOptions`]: whoever reads the file needs that reference too. The file holds all bases of reads on other contigs,
/// and of unsorted reads on a large genome. The header is stored as it is: samtools finds a reference by `M5` of its
/// `@SQ` lines, and where they have none it must be given the FASTA file (`-T`); in both cases it checks the MD5 of the
/// bases under each slice. It reads no CRAM whose header has a contig twice, or lines `@SQ` or `@RG` without a name.
///
/// A CRAM keeps all fields of a record, but for these:
///
/// - In a CIGAR, `=` and `X` become `M`, equal neighbours become one operation, and operations of length 0 go.
/// - A mapped read without a CIGAR gets one of `M` alone.
/// - An unmapped read has neither CIGAR nor MAPQ. A read without POS counts as unmapped.
/// - RNEXT of a read that is not paired goes.
/// - Bits of FLAG above 0x800, which the specification of SAM reserves, go.
/// - A tag `cF` of type `C` goes, for readers take it for a note of the writer: that a read has no MD or no NM. htsjdk
///   shows that note, and samtools before 1.16 makes both tags in spite of it.
pub struct CramWriter<W: Write> {
    output: W,
    shared: Arc<Shared>,
    choices: Arc<Choices>,
    /// The records of the next container.
    waiting: Waiting,
    /// Records of the containers before it.
    records: u64,
    /// The threads that encode, unless the caller's does.
    threads: Option<Threads>,
    thread_count: usize,
    /// The containers that the threads have, in their order.
    encoding: VecDeque<Receiver<io::Result<Encoded>>>,
    /// Bytes that are written.
    written: u64,
    index: Option<Index>,
}

/// The properties of the file that every container needs.
struct Shared {
    version: Version,
    /// The numbers that the contigs have in the header.
    numbers: Vec<Option<i32>>,
    /// The number of the header's line of each read group; an ID that appears there twice means the first.
    read_groups: HashMap<Vec<u8>, i32>,
    references: ContigReferences,
}

/// The records of one container.
#[derive(Default)]
struct Waiting {
    records: Records,
    bases: u64,
    /// Records in the file before them.
    before: u64,
    /// Whether they are on several contigs.
    is_mixed: bool,
    /// Whether a container before has reads of the first contig alone.
    continues: bool,
}

/// Records of a container, as samtools has them.
const RECORDS_MAX: usize = 10_000;
/// Bases of a container, above which long reads do not fill it up.
const BASES_MAX: u64 = 5_000_000;
/// Bytes of a container before it is encoded; tags may be longer than bases.
const BYTES_MAX: usize = 16 << 20;
/// Records that are worth a container of their own when the contig changes, as are the last ones of a longer contig.
const RECORDS_OF_CONTIG_MIN: usize = 1_000;

impl<W: Write> CramWriter<W> {
    /// Writes the header: its text, and the contigs `ids`, in their order, of a table's dictionary.
    ///
    /// # Errors
    ///
    /// If the output fails, the header lacks one of the contigs, or the reference cannot be read.
    pub fn new(
        output: W,
        text: &[u8],
        contigs: (&Contigs, &[ContigId]),
        options: &CramOptions,
    ) -> io::Result<Self> {
        Self::begin(output, text, contigs, options, false)
    }

    /// Writes the header; with `adds_digests`, its `@SQ` lines get the `M5` by which readers find the reference.
    pub(crate) fn begin(
        mut output: W,
        text: &[u8],
        (contigs, ids): (&Contigs, &[ContigId]),
        options: &CramOptions,
        adds_digests: bool,
    ) -> io::Result<Self> {
        let header = Header::parse(&"the header".into(), text.to_vec(), &mut Warnings::new(false));
        let header = header.map_err(io::Error::other)?;
        let minor = match options.version {
            CramVersion::V3_0 => 0,
            CramVersion::V3_1 => 1,
        };
        let shared = Shared {
            version: Version { major: 3, minor },
            numbers: contig_numbers(&header, (contigs, ids))?,
            read_groups: read_groups(&header),
            references: ContigReferences::open(&header, options).map_err(io::Error::other)?,
        };
        let completed = options.reference.as_ref().filter(|_| adds_digests);
        let completed = completed.map(|fasta| shared.references.with_digests(&header, fasta));
        let completed = completed.transpose().map_err(io::Error::other)?;
        let start = container::file_start(completed.as_deref().unwrap_or(text), shared.version)?;
        output.write_all(&start)?;
        let choices = Arc::new(Choices::new(shared.version));
        let (shared, thread_count) = (Arc::new(shared), options.threads.clamp(1, 64));
        let threads = (thread_count > 1).then(|| Threads::start(thread_count, &shared)).transpose()?;
        Ok(Self {
            output,
            shared,
            choices,
            waiting: Waiting::default(),
            records: 0,
            threads,
            thread_count,
            encoding: VecDeque::new(),
            written: start.len() as u64,
            index: options.has_index.then(Index::default),
        })
    }

    /// Writes a record.
    ///
    /// # Errors
    ///
    /// If the output or the reference fails, or a number of a record does not fit CRAM. The error may be that of a
    /// record before.
    pub fn write(&mut self, record: &Record<'_>) -> io::Result<()> {
        let waiting = &mut self.waiting;
        let last = waiting.records.len().checked_sub(1).map(|last| waiting.records.position(last).0);
        let changes = last.is_some_and(|last| last != record.contig);
        let is_full = waiting.records.len() >= RECORDS_MAX
            || waiting.bases >= BASES_MAX
            || waiting.records.byte_count() >= BYTES_MAX
            || changes
                && !waiting.is_mixed
                && (waiting.continues || waiting.records.len() >= RECORDS_OF_CONTIG_MIN);
        if is_full {
            let continues = !changes && !waiting.is_mixed;
            self.end_container()?;
            self.waiting.continues = continues;
        } else {
            waiting.is_mixed |= changes;
        }
        self.waiting.records.push(record);
        // The bases that a CIGAR clips take room even without SEQ.
        self.waiting.bases += match record.base_count {
            0 => record.cigar.query_length(),
            count => u64::from(count),
        };
        Ok(())
    }

    /// Writes the waiting records and the mark of the end; returns the output, and the index if one was requested: the
    /// bytes of a `.crai` file.
    ///
    /// # Errors
    ///
    /// As [`CramWriter::write`].
    pub fn finish(mut self) -> io::Result<(W, Option<Vec<u8>>)> {
        if !self.waiting.records.is_empty() {
            self.end_container()?;
        }
        while !self.encoding.is_empty() {
            self.put_next()?;
        }
        self.output.write_all(&FILE_END)?;
        self.output.flush()?;
        Ok((self.output, self.index.map(|index| index.to_bytes()).transpose()?))
    }

    /// Has the waiting records encoded, and writes the containers before them that are ready.
    fn end_container(&mut self) -> io::Result<()> {
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.before = self.records;
        self.records += waiting.records.len() as u64;
        let Some(threads) = &self.threads else {
            let encoded = encode(&waiting, &self.shared, &self.choices)?;
            return self.put(encoded);
        };
        // The first container tells the others which codecs to use.
        let is_first = waiting.before == 0;
        self.encoding.push_back(threads.encode(waiting, Arc::clone(&self.choices)));
        // Two for each thread, so that none waits for the next.
        if is_first || self.encoding.len() > 2 * self.thread_count { self.put_next() } else { Ok(()) }
    }

    /// Waits for the first of the containers that are encoded, and writes it.
    fn put_next(&mut self) -> io::Result<()> {
        let Some(encoding) = self.encoding.pop_front() else { return Ok(()) };
        let encoded = encoding.recv().map_err(|_| other("a thread that encodes containers has failed"))?;
        self.put(encoded?)
    }

    fn put(&mut self, encoded: Encoded) -> io::Result<()> {
        self.output.write_all(&encoded.bytes)?;
        if let Some(index) = &mut self.index {
            index.add(&encoded, self.written);
        }
        self.written += encoded.bytes.len() as u64;
        Arc::make_mut(&mut self.choices).learn(encoded.trials);
        Ok(())
    }
}

impl Shared {
    /// Returns the number of a contig in the header, and -1 for none.
    fn number(&self, contig: Option<ContigId>) -> io::Result<i32> {
        let Some(id) = contig else { return Ok(-1) };
        let number = self.numbers.get(id.0 as usize).copied().flatten();
        number.ok_or_else(|| other("a contig is unknown"))
    }
}

/// Returns the number that each contig of a dictionary has in the header, by its number in the dictionary.
fn contig_numbers(header: &Header, (contigs, ids): (&Contigs, &[ContigId])) -> io::Result<Vec<Option<i32>>> {
    let mut numbers = Vec::new();
    for &id in ids {
        let index = id.0 as usize;
        if numbers.len() <= index {
            numbers.resize(index + 1, None);
        }
        let contig = contigs.get(id).ok_or_else(|| other("a contig is unknown"))?;
        let number = header.contigs.id(&contig.name);
        let number = number.ok_or_else(|| other(format!("the header lacks contig `{}`", contig.name)))?;
        if let Some(entry) = numbers.get_mut(index) {
            *entry = i32::try_from(number.0).ok();
        }
    }
    Ok(numbers)
}

/// Numbers the read groups by their lines, as readers do.
fn read_groups(header: &Header) -> HashMap<Vec<u8>, i32> {
    let mut numbers = HashMap::new();
    for (number, group) in (0..).zip(&header.read_groups) {
        // Readers take a last group of this name for that of reads without one.
        let is_none = group.id == "UNKNOWN" && number + 1 == header.read_groups.len() as i32;
        if !group.id.is_empty() && !is_none {
            numbers.entry(group.id.as_bytes().to_vec()).or_insert(number);
        }
    }
    numbers
}

#[cold]
fn other(reason: impl Into<String>) -> io::Error {
    io::Error::other(reason.into())
}

/// Returns a number as CRAM stores it, in 32 bits with a sign.
fn number(value: impl TryInto<i32>, what: &str) -> io::Result<i32> {
    value.try_into().map_err(|_| other(format!("{what} is too large for CRAM; SAM has no such limit")))
}
