//! The variants of a block as the records of a BCF. Genotypes and the integers of calls never become text.

use std::io;

use arrow_array::{Array as _, StringArray};
use genomdb_formats::{BcfEncoder, BcfField};
use genomdb_genome::{
    Contigs, Lines,
    variant::{Calls, Section},
};
use genomdb_layout::block::{BlockReader, IntegerLists, RowRanges};

use super::variants::{Fields, Shortcut, Site, Sites, pages_of};
use crate::LoadError;

/// The first byte of an item: a record follows, or the reason why BCF cannot hold it.
const RECORD: u8 = 0;
const REFUSED: u8 = 1;

/// The values of a FORMAT field in each part of the samples.
enum Values {
    /// Of all variants of the block, with the number of samples.
    Integers(Vec<(IntegerLists, usize)>),
    /// Of the chosen ones.
    Strings(Vec<StringArray>),
}

/// Appends an item for each variant of a source with so many `samples`, which [`record`] reads.
pub(super) fn put_records(
    (block, rows): (&BlockReader, &RowRanges),
    (contigs, samples): (&Contigs, usize),
    mut encoder: BcfEncoder,
    items: &mut Lines,
) -> Result<(), LoadError> {
    let sites = Sites::read((block, rows), contigs, (samples, Shortcut::None))?;
    let fields = Fields::read(sites.formats(), Section::Format, |id| {
        let integers = if encoder.takes_integers(id) { integers(block, id, samples)? } else { None };
        let strings =
            || sites.read_parts((Section::Format, id), samples, BlockReader::strings).map(Values::Strings);
        Ok(vec![integers.map_or_else(strings, |parts| Ok(Values::Integers(parts)))?])
    })?;
    let (mut line, mut record) = (Vec::new(), Vec::new());
    sites.each((items, rows.len() * samples * (2 + 3 * fields.pages.len())), |site, items| {
        line.clear();
        (site.put)(&mut line);
        record.clear();
        let length = site.line.contig.map_or(0, |_| site.line.end - site.line.start);
        let encoded = match site.is_whole {
            true => encoder.put(&line, length, &mut record),
            false => encoder.put_with(&line, length, &mut record, |index, field| {
                let values =
                    fields.get(site.format).get(index).and_then(|(_, page)| fields.pages.get((*page)?));
                put_field(values, (&site, rows.len()), field)
            }),
        };
        items.push(&site.line);
        items.extend_last(|out| match encoded {
            Ok(()) => {
                out.push(RECORD);
                out.extend_from_slice(&record);
            }
            Err(error) => out.extend([REFUSED].into_iter().chain(error.to_string().bytes())),
        });
    })
}

/// Returns the record of an item. Errors travel as items, so that the first in the file is the one that is reported.
pub(super) fn record(item: &[u8]) -> io::Result<&[u8]> {
    match item {
        [RECORD, record @ ..] => Ok(record),
        _ => {
            let reason = String::from_utf8_lossy(item.get(1..).unwrap_or_default());
            Err(io::Error::new(io::ErrorKind::InvalidData, reason))
        }
    }
}

/// Reads a field as integers, if it has nothing else.
fn integers(
    block: &BlockReader,
    id: &str,
    samples: usize,
) -> Result<Option<Vec<(IntegerLists, usize)>>, LoadError> {
    let parts = pages_of(block, (Section::Format, id), samples).map(|(column, width)| {
        Ok(block.integer_lists(column, block.rows() * width)?.map(|lists| (lists, width)))
    });
    parts.collect()
}

/// Writes a field of a variant, which is one of so many `rows`; a leading GT has no `values`.
fn put_field(
    values: Option<&Values>,
    (site, rows): (&Site<'_>, usize),
    field: BcfField<'_>,
) -> io::Result<()> {
    match values {
        None => field.put_genotypes(Calls::of(site.genotypes)),
        Some(Values::Integers(parts)) => {
            field.put_lists(parts.iter().map(|(lists, width)| {
                let bounds = lists.bounds.get(site.index * width..=(site.index + 1) * width);
                (&lists.numbers[..], bounds.unwrap_or_default())
            }));
            Ok(())
        }
        Some(Values::Strings(parts)) => {
            let strings = parts.iter().flat_map(|strings| {
                let width = strings.len() / rows;
                (site.row * width..(site.row + 1) * width)
                    .map(|call| strings.is_valid(call).then(|| strings.value(call).as_bytes()))
            });
            field.put_strings(&Vec::from_iter(strings))
        }
    }
}
