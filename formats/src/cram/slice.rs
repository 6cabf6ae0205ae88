//! A slice: its header, its blocks, and the source of its reference bases (CRAM v3 § 8.5).

use super::{
    Shared,
    block::{Block, CORE_DATA, EXTERNAL_DATA, MAPPED_SLICE_HEADER, UNMAPPED_SLICE_HEADER},
    budget::Budget,
    compression_header::CompressionHeader,
    corrupt::{Corrupt, DecodeError},
    cursor::Cursor,
    reference_bases::ReferenceBases,
};
use crate::reference::{Proof, md5_of};

/// The header of a slice.
#[derive(Debug)]
pub(super) struct SliceHeader {
    /// The number of a contig; negative for no contig or for several.
    pub(super) contig: i32,
    /// 1-based; 0 where there is none.
    pub(super) start: i64,
    pub(super) span: i64,
    pub(super) records: usize,
    pub(super) record_counter: i64,
    blocks: usize,
    embedded_reference: i32,
    md5: [u8; 16],
}

/// Writers that compute no MD5 leave zeros.
pub(super) const NO_MD5: [u8; 16] = [0; 16];

/// The number of the contig if the slice's records are on several.
pub(super) const SEVERAL_CONTIGS: i32 = -2;

impl SliceHeader {
    fn read(cursor: &mut Cursor<'_>, shared: &Shared, budget: &mut Budget) -> Result<Self, Corrupt> {
        let block = Block::read(cursor, shared.version)?;
        if block.kind != MAPPED_SLICE_HEADER && block.kind != UNMAPPED_SLICE_HEADER {
            return Err(
                format!("a block of kind {} appears where a slice's header is expected", block.kind).into()
            );
        }
        let bytes = block.decompress(budget)?;
        let cursor = &mut Cursor(&bytes);
        let (contig, start, span) = (cursor.itf8()?, cursor.itf8()?, cursor.itf8()?);
        if start < 0 || span < 0 {
            return Err(format!("the slice starts at {start} and spans {span} bases").into());
        }
        let records = cursor.size("the number of records of a slice")?;
        let record_counter =
            if shared.version.major == 2 { i64::from(cursor.itf8()?) } else { cursor.ltf8()? };
        let blocks = cursor.size("the number of blocks of a slice")?;
        let content_ids = cursor.size("the number of content ids of a slice")?;
        for _ in 0..content_ids {
            cursor.itf8()?;
        }
        let embedded_reference = cursor.itf8()?;
        let md5 = cursor.array()?;
        let (start, span) = (i64::from(start), i64::from(span));
        Ok(Self { contig, start, span, records, record_counter, blocks, embedded_reference, md5 })
    }
}

/// A slice with its blocks decompressed.
#[derive(Debug)]
pub(super) struct Slice {
    pub(super) header: SliceHeader,
    pub(super) core: Vec<u8>,
    /// Content id and bytes of each external block.
    pub(super) external: Vec<(i32, Vec<u8>)>,
    /// The length of the blocks that stay compressed.
    unread_bytes: usize,
}

impl Slice {
    pub(super) fn read(
        cursor: &mut Cursor<'_>,
        (shared, series): (&Shared, &CompressionHeader),
        budget: &mut Budget,
    ) -> Result<Self, Corrupt> {
        let header = SliceHeader::read(cursor, shared, budget)?;
        let (mut core, mut external, mut unread_bytes) = (None, Vec::new(), 0);
        for _ in 0..header.blocks {
            let block = Block::read(cursor, shared.version)?;
            if block.kind == EXTERNAL_DATA && series.is_unread(block.content_id) {
                budget.spend(block.length)?;
                unread_bytes += block.length;
                continue;
            }
            let bytes = block.decompress(budget)?;
            match block.kind {
                CORE_DATA => core = Some(bytes),
                EXTERNAL_DATA => external.push((block.content_id, bytes)),
                kind => return Err(format!("a block of kind {kind} appears inside a slice").into()),
            }
        }
        let core = core.ok_or("a slice has no core block")?;
        Ok(Self { header, core, external, unread_bytes })
    }

    /// Returns the length of all blocks.
    pub(super) fn byte_count(&self) -> usize {
        self.unread_bytes
            + self.core.len()
            + self.external.iter().map(|(_, bytes)| bytes.len()).sum::<usize>()
    }

    /// Returns the source of the reference's bases, and checks that they are the right ones.
    pub(super) fn reference_bases<'s>(
        &'s self,
        shared: &'s Shared,
        needs_reference: bool,
    ) -> Result<ReferenceBases<'s>, DecodeError> {
        let header = &self.header;
        if header.contig == SEVERAL_CONTIGS {
            return Ok(if needs_reference { ReferenceBases::Several } else { ReferenceBases::None });
        }
        if header.contig < 0 {
            return Ok(ReferenceBases::None);
        }
        if header.embedded_reference >= 0 {
            let block = self.external.iter().find(|(id, _)| *id == header.embedded_reference);
            let (_, bases) = block.ok_or("the embedded reference is not in the slice")?;
            let span = usize::try_from(header.span).unwrap_or(usize::MAX);
            let bases = bases.get(..span).ok_or("the embedded reference is shorter than the slice")?;
            self.check_embedded(shared, bases)?;
            return Ok(ReferenceBases::Embedded { start: header.start, bases });
        }
        if !needs_reference {
            return Ok(ReferenceBases::None);
        }
        let start = u64::try_from(header.start - 1).unwrap_or(0);
        let end = u64::try_from(header.start - 1 + header.span).unwrap_or(0).max(start);
        let proof = match header.md5 {
            NO_MD5 => Proof::Whole,
            md5 => Proof::Part { bases: start..end, md5 },
        };
        let sequence = shared.references.find(header.contig, &proof).map_err(DecodeError::Reference)?;
        let end = end.min(sequence.length());
        Ok(ReferenceBases::external(sequence, header.contig, end))
    }

    fn check_embedded(&self, shared: &Shared, bases: &[u8]) -> Result<(), DecodeError> {
        let (header, found) = (&self.header, md5_of(bases));
        if header.md5 == NO_MD5 || header.md5 == found {
            return Ok(());
        }
        let (name, start, end) =
            (shared.contig_name(header.contig), header.start, header.start + header.span - 1);
        let (expected, found) = (hex::encode(header.md5), hex::encode(found));
        Err(DecodeError::Reference(format!(
            "the reference embedded in the file is damaged: the MD5 of {name}:{start}-{end} is {found}, not {expected}"
        )))
    }
}
