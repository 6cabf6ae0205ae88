//! CRAM 2.0, 2.1, 3.0 and 3.1 (CRAM v3, CRAM codecs): one container in memory for each thread.
//!
//! The text of the records is htslib's: MD and NM are made anew where there is a reference, RG comes last,
//! reads without a name get one of the file's and their number. `writer` writes 3.0 and 3.1.

mod alignment;
mod bits;
mod block;
mod budget;
mod codec;
mod compression_header;
mod container;
mod corrupt;
mod cursor;
mod decode;
mod encoding;
mod mates;
mod records;
mod reference_bases;
mod slice;
mod unread;
mod writer;

pub use self::writer::{CramOptions, CramVersion, CramWriter};
pub(crate) use self::{container::container_start, writer::FILE_END};

use std::{
    collections::VecDeque,
    io::{BufReader, Read},
    sync::Arc,
};

use genomdb_genome::{Contig, Contigs, alignment::Records};

use self::{
    block::{Block, FILE_HEADER},
    budget::Budget,
    container::{Container, ContainerError},
    corrupt::{Corrupt, DecodeError},
    cursor::Cursor,
    decode::decode_container,
};
use crate::{
    FormatError, Header, KnownSequences, LongFields, OpenOptions, Tolerance, Workers,
    reference::{References, SearchPath},
    rejected::Findings,
    source::Input,
    warning::Warnings,
};

/// Reads CRAM.
pub(crate) struct Reader {
    file: Arc<str>,
    input: BufReader<Input>,
    shared: Arc<Shared>,
    /// The long fields that are needed, and whether CIGARs are.
    wanted: (LongFields, bool),
    workers: Workers<Decoded>,
    /// The offset and the bases of each container that the workers have.
    pending: VecDeque<(u64, u64)>,
    /// Bytes of the file before the next container.
    offset: u64,
    /// Records before the next container.
    records: u64,
    /// Whether the last container was the one that ends a file.
    ended: bool,
    /// A fault after the containers that were read last.
    fault: Option<FormatError>,
}

/// The records of a container, with the warnings and bad records found in it.
type Decoded = Result<(Records, Findings), DecodeError>;

/// The version of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Version {
    major: u8,
    minor: u8,
}

impl Version {
    /// Tells whether containers and blocks carry a CRC.
    fn has_checksums(self) -> bool {
        self.major >= 3
    }

    /// Tells whether the file ends in a container that marks the end.
    fn has_end_marker(self) -> bool {
        (self.major, self.minor) >= (2, 1)
    }
}

/// The properties of the file that every container needs.
struct Shared {
    version: Version,
    contigs: Contigs,
    read_groups: Vec<String>,
    references: References,
    /// The beginning of names for reads without one: the file's own name, without its directory.
    name_prefix: String,
}

impl Shared {
    fn contig(&self, contig: i32) -> Option<&Contig> {
        self.contigs.get(genomdb_genome::ContigId(u32::try_from(contig).ok()?))
    }

    fn contig_name(&self, contig: i32) -> String {
        self.contig(contig).map_or_else(|| format!("number {contig}"), |contig| contig.name.to_string())
    }
}

const CONTAINER: &str = "CRAM container";

impl Reader {
    /// Reads the file's definition and its header.
    pub(crate) fn open(
        input: Input,
        options: &OpenOptions,
        known: Option<Arc<dyn KnownSequences>>,
        warnings: &mut Warnings,
    ) -> Result<(Header, Self), FormatError> {
        let (file, is_local) = (input.name.clone(), input.is_local);
        let mut input = BufReader::with_capacity(1 << 17, input);
        let version = read_definition(&mut input, &file)?;
        let shared = |header: &Header, references| Shared {
            version,
            contigs: header.contigs.clone(),
            read_groups: header.read_groups.iter().map(|group| group.id.clone()).collect(),
            references,
            name_prefix: name_prefix(&file),
        };
        let mut reader = Self {
            shared: Arc::new(shared(&Header::default(), References::default())),
            wanted: (LongFields::ALL, true),
            workers: Workers::with_threads(options.threads.clamp(1, 64)),
            pending: VecDeque::new(),
            offset: DEFINITION_BYTES,
            records: 0,
            ended: false,
            fault: None,
            file: file.clone(),
            input,
        };
        let container = reader.next_container()?;
        let mut container = container.ok_or_else(|| reader.truncated("it ends before its header"))?;
        reader.complete_header(&mut container)?;
        let text = header_text(&container, version)
            .map_err(|Corrupt(reason)| reader.corrupt(container.offset, reason.into()))?;
        let header = Header::parse(&file, text, warnings)?;
        let search = SearchPath::from_environment();
        let references = References::open(options.reference.as_deref(), &header, search, is_local);
        let references =
            references.map_err(|reason| FormatError::Reference { file: file.clone(), reason })?;
        reader.shared = Arc::new(shared(&header, references.with_known(known)));
        Ok((header, reader))
    }

    /// Leaves out the other long fields where that saves time.
    pub(crate) const fn read_only(&mut self, fields: LongFields) {
        self.wanted.0 = fields;
    }

    /// Leaves out CIGARs, unless bases or tags are read.
    pub(crate) const fn skip_cigars(&mut self) {
        self.wanted.1 = false;
    }

    /// Reads the records of a container; returns false at the end.
    pub(crate) fn read(
        &mut self,
        records: &mut Records,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        self.read_ahead(findings.tolerance());
        let Some(((offset, _), decoded)) = self.pending.pop_front().zip(self.workers.pop()) else {
            let Some(fault) = self.fault.take() else { return Ok(false) };
            return findings.cut(fault, self.records + 1).map(|()| true);
        };
        let (decoded, found) = match decoded {
            Ok(decoded) => decoded,
            Err(error) => return findings.cut(self.locate(error, offset), self.records + 1).map(|()| true),
        };
        let count = decoded.len() as u64 + found.waiting();
        findings.add(found, self.records);
        self.records += count;
        match records.is_empty() {
            true => *records = decoded,
            false => records.append(&decoded),
        }
        Ok(true)
    }

    /// Gives the workers enough containers to keep them busy, but fewer long ones.
    fn read_ahead(&mut self, tolerance: Tolerance) {
        // Some ten thousand long reads: each base takes about four bytes while it is decoded.
        const BASES_AT_ONCE: u64 = 1 << 28;
        while self.fault.is_none()
            && self.workers.has_room()
            && self.pending.iter().fold(0_u64, |sum, (_, bases)| sum.saturating_add(*bases)) < BASES_AT_ONCE
        {
            match self.next_container() {
                Ok(Some(container)) => self.decode(container, tolerance),
                Ok(None) if !self.ended && self.shared.version.has_end_marker() => {
                    self.fault = Some(self.truncated("it lacks the container that ends a file"));
                }
                Ok(None) => return,
                Err(fault) => self.fault = Some(fault),
            }
        }
    }

    fn next_container(&mut self) -> Result<Option<Container>, FormatError> {
        let container = Container::read(&mut self.input, self.shared.version, self.offset);
        let container = container.map_err(|error| match error {
            ContainerError::Corrupt(Corrupt(reason)) => self.corrupt(self.offset, reason.into()),
            ContainerError::Io(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                self.truncated("it ends inside a container")
            }
            ContainerError::Io(source) => FormatError::Io { file: self.file.clone(), source },
        })?;
        self.offset += container.as_ref().map_or(0, |container| container.size);
        Ok(container)
    }

    /// Reads the bytes that the first container of a CRAM 2 lacks.
    ///
    /// htslib pads the header's text in its block after it has computed the container's length, so that the
    /// block's two sizes may be longer than was counted.
    fn complete_header(&mut self, container: &mut Container) -> Result<(), FormatError> {
        const UNCOUNTED_BYTES_MAX: usize = 8;
        let size = Block::size(&container.bytes, self.shared.version).unwrap_or(0);
        let missing = size.saturating_sub(container.bytes.len());
        if self.shared.version.major == 2 && missing <= UNCOUNTED_BYTES_MAX {
            let read = self.input.by_ref().take(missing as u64).read_to_end(&mut container.bytes);
            read.map_err(|source| FormatError::Io { file: self.file.clone(), source })?;
            self.offset += missing as u64;
        }
        Ok(())
    }

    /// Begins to decode a container, if it has records.
    fn decode(&mut self, container: Container, tolerance: Tolerance) {
        self.ended = container.ends_file;
        if container.records > 0 {
            let (shared, wanted) = (Arc::clone(&self.shared), self.wanted);
            self.pending.push_back((container.offset, container.bases));
            self.workers.push(move || {
                let mut findings = Findings::new(tolerance);
                decode_container(&container, (&shared, wanted), &mut findings)
                    .map(|records| (records, findings))
            });
        }
    }

    fn corrupt(&self, offset: u64, reason: String) -> FormatError {
        FormatError::Container { file: self.file.clone(), place: CONTAINER, offset: Some(offset), reason }
    }

    fn truncated(&self, what: &str) -> FormatError {
        FormatError::Truncated {
            file: self.file.clone(),
            reason: format!("{what} (at byte {})", self.offset),
        }
    }

    fn locate(&self, error: DecodeError, offset: u64) -> FormatError {
        match error {
            DecodeError::Container(Corrupt(reason)) => self.corrupt(offset, reason.into()),
            DecodeError::Record { index, name, fault } => {
                FormatError::record(&self.file, self.records + index + 1, Some(&name), fault)
            }
            DecodeError::Reference(reason) => FormatError::Reference { file: self.file.clone(), reason },
        }
    }
}

/// Returns the prefix of names, made of the file's own name as htslib does, in characters that a name may
/// have.
fn name_prefix(file: &str) -> String {
    // A name has at most 254 characters, and a number follows.
    const PREFIX_BYTES_MAX: usize = 200;
    if file == "standard input" {
        return "-".into();
    }
    let name = file.rsplit('/').next().unwrap_or_default();
    let allowed = |character: char| character.is_ascii_graphic() && character != '@';
    let characters = name.chars().map(|character| if allowed(character) { character } else { '_' });
    characters.take(PREFIX_BYTES_MAX).collect()
}

const DEFINITION_BYTES: u64 = 26;

/// Reads the magic number, the version, and skips the file's id.
fn read_definition(input: &mut impl Read, file: &Arc<str>) -> Result<Version, FormatError> {
    let mut bytes = Vec::new();
    let read = input.take(DEFINITION_BYTES).read_to_end(&mut bytes);
    read.map_err(|source| FormatError::Io { file: file.clone(), source })?;
    let unknown = |found: String| FormatError::UnknownFormat { file: file.clone(), found };
    let Some(&[magic @ .., major, minor]) = bytes.first_chunk::<6>() else {
        return Err(FormatError::Truncated {
            file: file.clone(),
            reason: "it ends before its version".into(),
        });
    };
    if magic != *b"CRAM" {
        return Err(unknown("no CRAM".into()));
    }
    if bytes.len() as u64 != DEFINITION_BYTES {
        return Err(FormatError::Truncated {
            file: file.clone(),
            reason: "it ends before its header".into(),
        });
    }
    if (major, minor) == (2, 0)
        || (major, minor) == (2, 1)
        || (major, minor) == (3, 0)
        || (major, minor) == (3, 1)
    {
        return Ok(Version { major, minor });
    }
    Err(unknown(format!("CRAM {major}.{minor}, of which only 2.0, 2.1, 3.0 and 3.1 are read")))
}

/// Takes the header's text from the file's first container.
fn header_text(container: &Container, version: Version) -> Result<Vec<u8>, Corrupt> {
    let block = Block::read(&mut Cursor(&container.bytes), version)?;
    if block.kind != FILE_HEADER {
        return Err(
            format!("a block of kind {} appears where the file's header is expected", block.kind).into()
        );
    }
    let bytes = block.decompress(&mut Budget::for_blocks(container.bytes.len()))?;
    let mut cursor = Cursor(&bytes);
    let length = usize::try_from(cursor.u32()?).map_err(|_| "the header's length overflows")?;
    Ok(cursor.take(length).map_err(|_| "the header is shorter than stated")?.to_vec())
}

#[cfg(test)]
mod tests;
