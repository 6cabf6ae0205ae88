//! One BAM record: its bytes, checked, become a [`Record`].

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{
        Cigar, Record, Records,
        tag::{self, TagKey},
    },
};

use super::LongFields;
use crate::{Fault, long_cigar, rejected::readable, rules, sam, warning::Warnings};

/// Buffers for fields that cannot be lent from the file's bytes.
#[derive(Default)]
pub(super) struct Buffers {
    bases: Vec<u8>,
    tags: Vec<u8>,
    kept_tags: Vec<u8>,
}

/// A fault, and the name of the record where it could be read.
type Named = (Option<Vec<u8>>, Fault);

/// Decodes the bytes of a record (without `block_size`), checks them and appends the record, with the long fields
/// that are needed, and of its tags only those with some `keys` if these are given.
pub(super) fn push(
    bytes: &[u8],
    (contigs, fields, keys): (&Contigs, LongFields, Option<&[TagKey]>),
    buffers: &mut Buffers,
    records: &mut Records,
    warnings: &mut Warnings,
) -> Result<(), Named> {
    let mut record = split(bytes, warnings).map_err(|fault| (None, fault))?;
    let unused = fields.bases && record.base_count % 2 == 1;
    if let Some((&last, rest)) = record.bases.split_last().filter(|(last, _)| unused && *last & 0xf != 0) {
        buffers.bases.clear();
        buffers.bases.extend_from_slice(rest);
        buffers.bases.push(last & 0xf0);
        record.bases = &buffers.bases;
    }
    if let Some(long) = long_cigar::find(&record) {
        long.drop_tag(record.tags, &mut buffers.tags);
        record.cigar = long.cigar;
        record.tags = &buffers.tags;
    }
    if fields != LongFields::ALL {
        narrow(&mut record, fields);
    }
    buffers.kept_tags.clear();
    // Malformed tags stay, for the check to refuse them.
    if keys.is_some_and(|keys| tag::keep_and_check(record.tags, keys, &mut buffers.kept_tags)) {
        record.tags = &buffers.kept_tags;
    }
    rules::check(&record, contigs, warnings).map_err(|fault| (Some(record.name.to_vec()), fault))?;
    records.push(&record);
    Ok(())
}

/// Takes the fields from a record that nobody reads, so that they are neither checked nor copied.
const fn narrow(record: &mut Record<'_>, fields: LongFields) {
    if !fields.name {
        record.name = &[];
    }
    if !fields.bases {
        (record.base_count, record.bases, record.quality_scores) = (0, &[], &[]);
    }
    if !fields.tags {
        record.tags = &[];
    }
}

/// Writes a record that was refused as SAM, as far as that can be done.
#[cold]
pub(super) fn text(bytes: &[u8], contigs: &Contigs) -> String {
    let line = split(bytes, &mut Warnings::new(false)).ok().and_then(|record| sam::line_of(&record, contigs));
    readable(line.as_deref().unwrap_or(bytes)).into_owned()
}

/// Cuts a record into its fields; every length is checked against the bytes that are there.
#[inline(always)]
fn split<'a>(bytes: &'a [u8], warnings: &mut Warnings) -> Result<Record<'a>, Fault> {
    let short = |field| Fault::new(field, "the record ends within it");
    let (fixed, rest) =
        bytes.split_first_chunk::<{ super::FIXED_BYTES }>().ok_or_else(|| short("the fixed fields"))?;
    let (words, _) = fixed.as_chunks::<4>();
    let &[
        contig,
        start,
        [name_length, mapping_quality, _, _],
        [c0, c1, f0, f1],
        base_count,
        mate_contig,
        mate_start,
        template_length,
    ] = words
    else {
        return Err(short("the fixed fields"));
    };
    let base_count = u32::from_le_bytes(base_count);
    let (name, rest) = rest.split_at_checked(name_length.into()).ok_or_else(|| short("QNAME"))?;
    let name = match name {
        [b'*', 0] => &[],
        [name @ .., 0] if name.last().is_some_and(|&last| last != 0) => name,
        _ => odd_name(name, warnings)?,
    };
    let cigar_bytes = usize::from(u16::from_le_bytes([c0, c1])) * 4;
    let (cigar, rest) = rest.split_at_checked(cigar_bytes).ok_or_else(|| short("CIGAR"))?;
    let (bases, rest) = rest.split_at_checked(base_count.div_ceil(2) as usize).ok_or_else(|| short("SEQ"))?;
    let (scores, tags) = rest.split_at_checked(base_count as usize).ok_or_else(|| short("QUAL"))?;
    Ok(Record {
        flag: u16::from_le_bytes([f0, f1]),
        contig: contig_id("RNAME", contig)?,
        start: i32::from_le_bytes(start).into(),
        mapping_quality,
        mate_contig: contig_id("RNEXT", mate_contig)?,
        mate_start: i32::from_le_bytes(mate_start).into(),
        template_length: i32::from_le_bytes(template_length).into(),
        name,
        cigar: Cigar::from_bytes(cigar),
        base_count,
        bases,
        quality_scores: present(scores),
        tags,
    })
}

/// Reads a name as htslib does: up to its first NUL, of which there may be none, or several.
#[cold]
fn odd_name<'a>(stored: &'a [u8], warnings: &mut Warnings) -> Result<&'a [u8], Fault> {
    let name = stored.split(|&byte| byte == 0).next().unwrap_or_default();
    let padding = stored.get(name.len()..).unwrap_or_default();
    if stored.is_empty() || padding.iter().any(|&byte| byte != 0) {
        return Err(Fault::new("QNAME", "has bytes after its NUL, or none at all"));
    }
    let what = if name.is_empty() { "is empty, and read as `*`" } else { "does not end in one NUL" };
    warnings.forgive("QNAME", || Fault::new("QNAME", what))?;
    Ok(if name == b"*" { &[] } else { name })
}

/// Reads the number of a contig: -1 is `*`, any other negative number is an error.
fn contig_id(field: &str, bytes: [u8; 4]) -> Result<Option<ContigId>, Fault> {
    match i32::from_le_bytes(bytes) {
        -1 => Ok(None),
        number => match u32::try_from(number) {
            Ok(id) => Ok(Some(ContigId(id))),
            Err(_) => Err(Fault::new(field, format!("{number} is not a valid contig number"))),
        },
    }
}

/// SAM v1 § 4.2.3: scores that are all 0xFF are absent.
fn present(scores: &[u8]) -> &[u8] {
    if scores.first() == Some(&0xff) && scores.iter().all(|&score| score == 0xff) { &[] } else { scores }
}
