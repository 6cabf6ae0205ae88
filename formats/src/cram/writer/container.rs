//! Whole containers: their headers, their compression header, and their one slice (CRAM v3 § 6 to § 9).

use std::io;

use super::{
    super::{
        Version,
        block::{COMPRESSION_HEADER, CORE_DATA, EXTERNAL_DATA, FILE_HEADER, MAPPED_SLICE_HEADER},
        slice::NO_MD5,
    },
    Shared, Waiting,
    block::{put_crc, put_itf8, put_length, put_ltf8, put_raw},
    compression::{Choices, Compression},
    compression_header::{Settings, compression_header},
    consensus::Consensus,
    mates, other,
    records::RecordWriter,
    series::REFERENCE_ID,
    span::Span,
};

/// The container that ends a file of version 3 (CRAM v3 § 9): an empty one, whose start spells "EOF".
pub(crate) const FILE_END: [u8; 38] = [
    0x0f, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f, 0xe0, 0x45, 0x4f, 0x46, 0, 0, 0, 0, 1, 0, 0x05, 0xbd, 0xd9,
    0x4f, 0, 1, 0, 6, 6, 1, 0, 1, 0, 1, 0, 0xee, 0x63, 0x01, 0x4b,
];

/// Returns the definition of a file and the container with its header.
pub(super) fn file_start(text: &[u8], version: Version) -> io::Result<Vec<u8>> {
    let mut bytes = super::number(text.len(), "the header")?.to_le_bytes().to_vec();
    bytes.extend_from_slice(text);
    let mut block = Vec::new();
    Compression::new(&Choices::new(version)).put_gzip((FILE_HEADER, 0), &bytes, &mut block)?;
    // The id of a file, which may be its name, is of no use to readers.
    let mut out = [&b"CRAM"[..], &[version.major, version.minor], &[0; 20]].concat();
    let head = Head { span: (0, 0, 0), records: 0, before: 0, bases: 0, blocks: 1, slice_start: None };
    head.put(&block, &mut out)?;
    Ok(out)
}

/// The fields of a container's header.
struct Head {
    /// The contig, the start and the number of bases.
    span: (i32, i32, i32),
    records: usize,
    before: u64,
    bases: u64,
    blocks: usize,
    /// The byte at which the slice begins.
    slice_start: Option<usize>,
}

impl Head {
    /// Appends the header and the blocks of a container.
    fn put(&self, blocks: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
        let start = out.len();
        out.extend(super::number(blocks.len(), "a container")?.to_le_bytes());
        let (contig, first, length) = self.span;
        [contig, first, length].into_iter().for_each(|number| put_itf8(number, out));
        put_length(self.records, out)?;
        put_ltf8(self.before, out);
        put_ltf8(self.bases, out);
        put_length(self.blocks, out)?;
        put_length(usize::from(self.slice_start.is_some()), out)?;
        self.slice_start.map_or(Ok(()), |slice| put_length(slice, out))?;
        put_crc(start, out);
        out.extend_from_slice(blocks);
        Ok(())
    }
}

/// A container as it appears in the file.
pub(super) struct Encoded {
    pub(super) bytes: Vec<u8>,
    pub(super) span: Span,
    /// The byte after the container's header at which the slice begins, and the bytes of the slice.
    pub(super) slice: (usize, usize),
    /// The bytes that its blocks took by each codec, of those that were tried.
    pub(super) trials: Vec<(i32, Vec<usize>)>,
}

/// Encodes a container.
pub(super) fn encode(waiting: &Waiting, shared: &Shared, choices: &Choices) -> io::Result<Encoded> {
    let span = Span::new(waiting, shared)?;
    let is_known = |contig| contig < 0 || shared.references.find(contig).is_some();
    let has_reference = span.suits_a_reference() && span.contigs.iter().all(|&(contig, ..)| is_known(contig));
    let own_reference =
        if has_reference { None } else { Consensus::new(&waiting.records, &span, waiting.bases) };
    // Steps back would take five bytes each.
    let starts_are_deltas = span.is_sorted && !span.has_several_contigs();
    let references = (has_reference, own_reference.as_ref());
    let mut writer = RecordWriter::new(shared, &span, references, starts_are_deltas.then_some(span.start));
    let mut records = waiting.records.iter().zip(mates::find(&waiting.records));
    records.try_for_each(|(record, mate)| writer.put(&record, mate))?;
    let (series, tags) = (writer.series, writer.tags);

    let settings = Settings { starts_are_deltas, needs_reference: has_reference };
    let mut compression = Compression::new(choices);
    let mut blocks = Vec::new();
    // htsjdk reads no compressed one.
    put_raw((COMPRESSION_HEADER, 0), &compression_header(settings, &series, &tags)?, &mut blocks)?;
    let own_reference = own_reference.as_ref().map(|own| (REFERENCE_ID, own.bases.as_slice()));
    let external: Vec<(i32, &[u8])> = series.blocks().chain(tags.blocks()).chain(own_reference).collect();
    let slice = SliceHeader {
        span: &span,
        records: waiting.records.len(),
        before: waiting.before,
        ids: external.iter().map(|(id, _)| *id).collect(),
        embedded_reference: own_reference.map(|(id, _)| id),
        md5: if has_reference { md5(&span, shared)? } else { NO_MD5 },
    };
    let slice_start = blocks.len();
    put_raw((MAPPED_SLICE_HEADER, 0), &slice.to_bytes()?, &mut blocks)?;
    put_raw((CORE_DATA, 0), &[], &mut blocks)?;
    for (id, bytes) in &external {
        compression.put((EXTERNAL_DATA, *id), bytes, &mut blocks)?;
    }
    let head = Head {
        span: (span.contig, span.start, span.length()),
        records: waiting.records.len(),
        before: waiting.before,
        bases: waiting.bases,
        blocks: 3 + external.len(),
        slice_start: Some(slice_start),
    };
    let mut bytes = Vec::new();
    head.put(&blocks, &mut bytes)?;
    let slice = (slice_start, blocks.len() - slice_start);
    Ok(Encoded { bytes, span, slice, trials: compression.into_trials() })
}

/// Returns the MD5 of the reference under a slice, if that is on one contig.
fn md5(span: &Span, shared: &Shared) -> io::Result<[u8; 16]> {
    if span.contig < 0 {
        return Ok(NO_MD5);
    }
    let sequence = shared.references.find(span.contig).ok_or_else(|| other("a reference is lost"))?;
    let (start, end) = (span.start.unsigned_abs() - 1, span.end.unsigned_abs());
    sequence.md5_of(start.into()..end.into()).map_err(io::Error::other)
}

/// The header of a slice.
struct SliceHeader<'s> {
    span: &'s Span,
    records: usize,
    before: u64,
    /// The content ids of the blocks.
    ids: Vec<i32>,
    /// The block with the reference, if the slice brings it with it.
    embedded_reference: Option<i32>,
    md5: [u8; 16],
}

impl SliceHeader<'_> {
    fn to_bytes(&self) -> io::Result<Vec<u8>> {
        let (mut out, span) = (Vec::new(), self.span);
        [span.contig, span.start, span.length()].into_iter().for_each(|number| put_itf8(number, &mut out));
        put_length(self.records, &mut out)?;
        put_ltf8(self.before, &mut out);
        put_length(1 + self.ids.len(), &mut out)?;
        put_length(self.ids.len(), &mut out)?;
        self.ids.iter().for_each(|&id| put_itf8(id, &mut out));
        put_itf8(self.embedded_reference.unwrap_or(-1), &mut out);
        out.extend(self.md5);
        Ok(out)
    }
}
