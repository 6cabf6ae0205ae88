//! BAM (SAM v1 § 4.2): records are read straight from the inflated bytes, without an allocation for each.

mod header;
mod record;
mod writer;

pub use writer::BamWriter;

use genomdb_genome::alignment::{Records, tag::TagKey};

use crate::{
    FormatError, Header, RecordLocation, byte_stream::ByteStream, rejected::Findings, warning::Warnings,
};

/// The length of a record's fixed fields.
const FIXED_BYTES: usize = 32;

/// The long fields of alignments that a reader needs; the others may be missing from its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LongFields {
    /// QNAME.
    pub name: bool,
    /// SEQ and QUAL.
    pub bases: bool,
    /// The tags.
    pub tags: bool,
}

impl LongFields {
    /// All of them.
    pub const ALL: Self = Self { name: true, bases: true, tags: true };
}

/// Reads BAM records.
pub(crate) struct Reader {
    file: std::sync::Arc<str>,
    bytes: ByteStream,
    pub(crate) fields: LongFields,
    /// The only tags that are needed, if not all are.
    pub(crate) tags: Option<Vec<TagKey>>,
    /// How many records have been read.
    record: u64,
    buffers: record::Buffers,
}

impl Reader {
    pub(crate) fn open(
        mut bytes: ByteStream,
        warnings: &mut Warnings,
    ) -> Result<(Header, Self), FormatError> {
        let header = header::read(&mut bytes, warnings)?;
        let (fields, buffers) = (LongFields::ALL, record::Buffers::default());
        Ok((header, Self { file: bytes.file().clone(), bytes, fields, tags: None, record: 0, buffers }))
    }

    /// Reads a record; returns false at the end.
    pub(crate) fn read(
        &mut self,
        header: &Header,
        records: &mut Records,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        match self.read_record(header, records, findings) {
            Ok(is_read) => {
                self.record += u64::from(is_read);
                Ok(is_read)
            }
            Err(error) => findings.cut(error, self.record + 1).map(|()| true),
        }
    }

    fn read_record(
        &mut self,
        header: &Header,
        records: &mut Records,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        let number = self.record + 1;
        findings.warnings.at(RecordLocation::Record(number));
        let file = &self.file;
        let truncated = || {
            let reason = format!("record {number} is truncated");
            FormatError::Truncated { file: file.clone(), reason }
        };
        let length = match *self.bytes.take(4)? {
            [] => return Ok(false),
            [a, b, c, d] => u32::from_le_bytes([a, b, c, d]),
            _ => return Err(truncated()),
        };
        let claimed = usize::try_from(length).ok();
        let Some(length) = claimed.filter(|length| (FIXED_BYTES..=i32::MAX as usize).contains(length)) else {
            // Without the right length, the beginning of the next record is unknown.
            let reason = format!("record {number} claims a length of {length} bytes");
            return Err(FormatError::Container {
                file: file.clone(),
                place: "BAM data",
                offset: None,
                reason,
            });
        };
        let bytes = self.bytes.take(length)?;
        if bytes.len() < length {
            return Err(truncated());
        }
        let wanted = (&header.contigs, self.fields, self.tags.as_deref());
        let pushed = record::push(bytes, wanted, &mut self.buffers, records, &mut findings.warnings);
        if let Err((name, fault)) = pushed {
            let name = name.as_deref();
            findings
                .reject(number, name, fault, || record::text(bytes, &header.contigs))
                .map_err(|fault| FormatError::record(file, number, name, fault))?;
        }
        Ok(true)
    }
}
