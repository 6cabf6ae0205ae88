//! The stored form of a [`Policy`], which is a part of the catalog's root.

use super::{Grant, Grantee, Identities, Policy, Quotas, Rate, Securable};
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
};

pub(super) fn put_strings<'a>(out: &mut Vec<u8>, strings: impl IntoIterator<Item = &'a String>) {
    put_list(out, &Vec::from_iter(strings), |out, text| put_bytes(out, text.as_bytes()));
}

impl Policy {
    /// Returns the first layout that all nodes share and that can hold this policy.
    pub(crate) fn version(&self) -> u16 {
        if self.identities.has_expiries() {
            envelope::WITH_GROUP_EXPIRY
        } else if self.needs_identities() {
            envelope::WITH_IDENTITIES
        } else {
            envelope::SHARED
        }
    }

    pub(crate) fn put(&self, out: &mut Vec<u8>, version: u16) {
        put_strings(out, &self.tenants);
        put_list(out, &Vec::from_iter(&self.users), |out, (name, tenant)| {
            put_bytes(out, name.as_bytes());
            put_strings(out, *tenant);
        });
        put_strings(out, &self.dropped_users);
        put_list(out, &self.grants, |out, grant| grant.put(out));
        put_list(out, &Vec::from_iter(&self.quotas), |out, (grantee, quotas)| {
            grantee.put(out);
            quotas.put(out);
        });
        put_list(out, &Vec::from_iter(&self.key_ttls), |out, (prefix, ttl_ms)| {
            put_bytes(out, prefix.as_bytes());
            put_varint(out, **ttl_ms);
        });
        put_varint(out, self.audit_retention_ms);
        if version >= envelope::WITH_IDENTITIES {
            self.identities.put(out, version);
            out.push(self.is_production.into());
            self.quotas.values().for_each(|quotas| put_rate(out, quotas.cpu_time));
        }
    }

    pub(crate) fn read(cursor: &mut Cursor<'_>, version: u16) -> Result<Self, LayoutError> {
        let user = |cursor: &mut Cursor<'_>| Ok((read_text(cursor)?, read_list(cursor, read_text)?.pop()));
        let quota = |cursor: &mut Cursor<'_>| Ok((Grantee::read(cursor)?, Quotas::read(cursor)?));
        let ttl = |cursor: &mut Cursor<'_>| Ok((read_text(cursor)?, cursor.varint()?));
        let mut policy = Self {
            tenants: read_list(cursor, read_text)?.into_iter().collect(),
            users: read_list(cursor, user)?.into_iter().collect(),
            dropped_users: read_list(cursor, read_text)?.into_iter().collect(),
            grants: read_list(cursor, Grant::read)?,
            quotas: read_list(cursor, quota)?.into_iter().collect(),
            key_ttls: read_list(cursor, ttl)?.into_iter().collect(),
            audit_retention_ms: cursor.varint()?,
            ..Self::default()
        };
        if version >= envelope::WITH_IDENTITIES {
            (policy.identities, policy.is_production) =
                (Identities::read(cursor, version)?, cursor.number(1_u8)? == 1);
            for quotas in policy.quotas.values_mut() {
                quotas.cpu_time = read_rate(cursor)?;
            }
        }
        Ok(policy)
    }
}

impl Grantee {
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        let (kind, name) = match self {
            Self::Public => (0, ""),
            Self::Tenant(name) => (1, name.as_str()),
            Self::User(name) => (2, name.as_str()),
        };
        out.push(kind);
        put_bytes(out, name.as_bytes());
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        match (cursor.u8()?, read_text(cursor)?) {
            (0, _) => Ok(Self::Public),
            (1, name) => Ok(Self::Tenant(name)),
            (2, name) => Ok(Self::User(name)),
            _ => Err(cursor.corrupt("an unknown kind of grantee")),
        }
    }
}

impl Grant {
    fn put(&self, out: &mut Vec<u8>) {
        self.to.put(out);
        let (kind, names) = match &self.on {
            Securable::Dataset(name) => (0, vec![name]),
            Securable::Table(dataset, name) => (1, vec![dataset, name]),
            Securable::Keys(prefix) => (2, vec![prefix]),
        };
        out.push(kind);
        names.into_iter().for_each(|name| put_bytes(out, name.as_bytes()));
        out.push(self.may_write.into());
        put_varint(out, self.since);
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let to = Grantee::read(cursor)?;
        let on = match (cursor.u8()?, read_text(cursor)?) {
            (0, name) => Securable::Dataset(name),
            (1, dataset) => Securable::Table(dataset, read_text(cursor)?),
            (2, prefix) => Securable::Keys(prefix),
            _ => return Err(cursor.corrupt("an unknown kind of granted object")),
        };
        Ok(Self { to, on, may_write: cursor.number(1_u8)? == 1, since: cursor.varint()? })
    }
}

impl Quotas {
    fn put(&self, out: &mut Vec<u8>) {
        for limit in [self.bytes_stored, self.concurrent_queries] {
            put_list(out, limit.as_slice(), |out, limit| put_varint(out, *limit));
        }
        put_rate(out, self.bytes_scanned);
        put_rate(out, self.requests);
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        Ok(Self {
            bytes_stored: read_list(cursor, Cursor::varint)?.pop(),
            concurrent_queries: read_list(cursor, Cursor::varint)?.pop(),
            bytes_scanned: read_rate(cursor)?,
            requests: read_rate(cursor)?,
            cpu_time: None,
        })
    }
}

fn put_rate(out: &mut Vec<u8>, rate: Option<Rate>) {
    put_list(out, rate.as_slice(), |out, rate| {
        put_varint(out, rate.limit);
        put_varint(out, rate.period_ms.get());
    });
}

fn read_rate(cursor: &mut Cursor<'_>) -> Result<Option<Rate>, LayoutError> {
    let rate = |cursor: &mut Cursor<'_>| {
        let (limit, period_ms) = (cursor.varint()?, cursor.varint()?.try_into());
        Ok(Rate { limit, period_ms: period_ms.map_err(|_| cursor.corrupt("an empty period"))? })
    };
    Ok(read_list(cursor, rate)?.pop())
}
