//! The bytes of the identities of samples, as parts of a catalog's pages.

use super::{Listed, NameHash, People, Person, Roster, SampleId, SampleName};
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    key::{SourceId, TableId},
};

const SOURCE: u8 = 0;
const ROSTER: u8 = 1;
const PERSON: u8 = 2;
const ERASURES: u8 = 3;

/// A part of [`People`].
#[derive(Clone, Copy, Debug)]
pub(in crate::catalog) enum PeoplePart<'c> {
    Source(SourceId, &'c Listed<[SampleId]>),
    Roster(TableId, &'c Listed<Roster>),
    Person(&'c Person),
    Erasures(u64),
}

impl People {
    /// Returns the parts, each with the number that decides whether its page ends.
    pub(in crate::catalog) fn parts(&self) -> impl Iterator<Item = (u64, PeoplePart<'_>)> {
        let sources = self.sources.iter().map(|(id, own)| (id.0.into(), PeoplePart::Source(*id, own)));
        let rosters = self.rosters.iter().map(|(id, own)| (id.0.into(), PeoplePart::Roster(*id, own)));
        let renamed = self.renamed.iter().map(|(id, own)| (id.0, PeoplePart::Person(own)));
        let erasures = (self.erasures > 0).then_some((0, PeoplePart::Erasures(self.erasures)));
        sources.chain(rosters).chain(renamed).chain(erasures)
    }

    /// Reads the next part, and adds it.
    pub(in crate::catalog) fn read_part(&mut self, cursor: &mut Cursor<'_>) -> Result<(), LayoutError> {
        let read_id = |cursor: &mut Cursor<'_>| read_hash(cursor).map(SampleId);
        match cursor.u8()? {
            SOURCE => {
                let (source, dropped) = read_owner(cursor)?;
                self.sources
                    .insert(SourceId(source), Listed { ids: read_list(cursor, read_id)?.into(), dropped });
            }
            ROSTER => {
                let (table, dropped) = read_owner(cursor)?;
                let pairs = read_list(cursor, |cursor| Ok((NameHash(read_hash(cursor)?), read_id(cursor)?)))?;
                self.rosters.insert(TableId(table), Listed { ids: Roster::from_iter(pairs).into(), dropped });
            }
            PERSON => {
                self.put(Person { ids: read_list(cursor, read_id)?, names: read_list(cursor, read_name)? })
            }
            ERASURES => self.erasures = cursor.varint()?,
            _ => return Err(cursor.corrupt("a part is of an unknown kind")),
        }
        Ok(())
    }
}

impl PeoplePart<'_> {
    pub(in crate::catalog) fn put(self, out: &mut Vec<u8>) {
        let put_id = |out: &mut Vec<u8>, id: &SampleId| out.extend(id.0.to_le_bytes());
        match self {
            Self::Source(source, Listed { ids, dropped }) => {
                put_owner(out, SOURCE, (source.0, *dropped));
                put_list(out, ids, put_id);
            }
            Self::Roster(table, Listed { ids, dropped }) => {
                put_owner(out, ROSTER, (table.0, *dropped));
                put_list(out, &Vec::from_iter(ids.iter()), |out, (name, id)| {
                    out.extend(name.0.to_le_bytes());
                    put_id(out, id);
                });
            }
            Self::Person(Person { ids, names }) => {
                out.push(PERSON);
                put_list(out, ids, put_id);
                put_list(out, names, put_name);
            }
            Self::Erasures(count) => {
                out.push(ERASURES);
                put_varint(out, count);
            }
        }
    }
}

fn read_hash(cursor: &mut Cursor<'_>) -> Result<u64, LayoutError> {
    cursor.array().map(u64::from_le_bytes)
}

fn put_owner(out: &mut Vec<u8>, kind: u8, (number, dropped): (u32, Option<u64>)) {
    out.push(kind);
    put_varint(out, number.into());
    put_varint(out, dropped.unwrap_or(0));
}

fn read_owner(cursor: &mut Cursor<'_>) -> Result<(u32, Option<u64>), LayoutError> {
    Ok((cursor.number(u32::MAX)?, Some(cursor.varint()?).filter(|version| *version > 0)))
}

fn put_name(out: &mut Vec<u8>, SampleName { hash, text, given_ms }: &SampleName) {
    put_varint(out, *given_ms);
    out.push(text.is_some().into());
    match text {
        Some(text) => put_bytes(out, text.as_bytes()),
        None => out.extend(hash.0.to_le_bytes()),
    }
}

fn read_name(cursor: &mut Cursor<'_>) -> Result<SampleName, LayoutError> {
    let given_ms = cursor.varint()?;
    Ok(match cursor.number(1_u8)? {
        0 => SampleName { hash: NameHash(read_hash(cursor)?), text: None, given_ms },
        _ => SampleName::new(&read_text(cursor)?, given_ms),
    })
}
