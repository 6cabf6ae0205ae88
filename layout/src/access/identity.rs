//! The ids, groups and logins of users, and the grants that groups hold or that expire.
//!
//! [`Grantee`] can get no further variant. A group, and a grantee with an expiry, are therefore tenants whose names
//! have a space, as no real one has. A release that does not know them gives their grants to nobody.

use std::collections::{BTreeMap, BTreeSet};

use xxhash_rust::xxh3::xxh3_64;

use super::{Grant, Grantee, Policy, codec::put_strings};
use crate::{
    LayoutError,
    catalog::codec::{put_list, read_list, read_text},
    cursor::{Cursor, put_bytes, put_varint},
    envelope::WITH_GROUP_EXPIRY,
};

const GROUP: &str = "group ";
const UNTIL: &str = "until ";

/// The part of a policy that describes its users.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Identities {
    /// The profiles of the users that have one.
    pub profiles: BTreeMap<String, Profile>,
    /// The groups.
    pub groups: BTreeMap<String, Group>,
    /// The subjects of dropped users, whom a login does not create again.
    pub dropped_subjects: BTreeSet<String>,
}

/// The properties of a user other than its tenant.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Profile {
    /// A random number, if an earlier user had the same name.
    pub id: Option<u64>,
    /// The groups to which an admin has added the user.
    pub groups: BTreeSet<String>,
    /// The role of its logins.
    pub role: Option<String>,
    /// The person who logs in as this user.
    pub login: Option<Login>,
}

/// A person at an OpenID provider.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Login {
    /// The provider; empty before the first login.
    pub issuer: String,
    /// The claim `sub`.
    pub subject: String,
    /// The values of the groups claim that a group names.
    pub claims: BTreeSet<String>,
    /// The claim `iat` of the newest token; earlier tokens do not change the groups.
    pub issued_s: u64,
    /// The claim `exp` of the token that gave the groups; 0 if it is not known.
    pub expires_s: u64,
}

/// A set of users with common grants.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Group {
    /// The value of the groups claim that makes a login a member.
    pub claim: Option<String>,
    /// The role of its members' logins.
    pub role: Option<String>,
}

impl Policy {
    /// Returns the number that distinguishes a user from all others that had or will have its name.
    pub fn id_of(&self, user: &str) -> Option<u64> {
        let own = self.identities.profiles.get(user).and_then(|profile| profile.id);
        self.users.contains_key(user).then(|| own.unwrap_or_else(|| xxh3_64(user.as_bytes())))
    }
}

impl Identities {
    /// Returns the groups of a user: those that an admin chose, and those that its last login claimed.
    pub fn groups_of(&self, user: &str) -> impl Iterator<Item = (&String, &Group)> {
        self.profiles.get(user).into_iter().flat_map(|Profile { groups, login, .. }| {
            self.groups.iter().filter(move |(name, group)| {
                groups.contains(*name)
                    || group
                        .claim
                        .as_ref()
                        .zip(login.as_ref())
                        .is_some_and(|(claim, own)| own.claims.contains(claim))
            })
        })
    }

    /// Changes the profile of a user; one without properties is not stored.
    pub fn change_profile(&mut self, user: &str, change: impl FnOnce(&mut Profile)) {
        let mut profile = self.profiles.remove(user).unwrap_or_default();
        change(&mut profile);
        self.profiles.extend((profile != Profile::default()).then(|| (user.to_owned(), profile)));
    }

    /// Returns whether a login has a field of layout 22.
    pub fn has_expiries(&self) -> bool {
        self.profiles.values().flat_map(|profile| &profile.login).any(|login| login.expires_s > 0)
    }

    pub(super) fn put(&self, out: &mut Vec<u8>, version: u16) {
        put_list(out, &Vec::from_iter(&self.profiles), |out, (name, profile)| {
            put_bytes(out, name.as_bytes());
            put_list(out, profile.id.as_slice(), |out, id| put_varint(out, *id));
            put_strings(out, &profile.groups);
            put_strings(out, &profile.role);
            put_list(out, profile.login.as_slice(), |out, login| {
                put_bytes(out, login.issuer.as_bytes());
                put_bytes(out, login.subject.as_bytes());
                put_strings(out, &login.claims);
                put_varint(out, login.issued_s);
                if version >= WITH_GROUP_EXPIRY {
                    put_varint(out, login.expires_s);
                }
            });
        });
        put_list(out, &Vec::from_iter(&self.groups), |out, (name, group)| {
            put_bytes(out, name.as_bytes());
            put_strings(out, &group.claim);
            put_strings(out, &group.role);
        });
        put_strings(out, &self.dropped_subjects);
    }

    pub(super) fn read(cursor: &mut Cursor<'_>, version: u16) -> Result<Self, LayoutError> {
        let strings = |cursor: &mut Cursor<'_>| read_list(cursor, read_text);
        let login = |cursor: &mut Cursor<'_>| {
            let (issuer, subject) = (read_text(cursor)?, read_text(cursor)?);
            Ok(Login {
                issuer,
                subject,
                claims: strings(cursor)?.into_iter().collect(),
                issued_s: cursor.varint()?,
                expires_s: if version >= WITH_GROUP_EXPIRY { cursor.varint()? } else { 0 },
            })
        };
        let profile = |cursor: &mut Cursor<'_>| {
            let (name, id) = (read_text(cursor)?, read_list(cursor, Cursor::varint)?.pop());
            let (groups, role) = (strings(cursor)?.into_iter().collect(), strings(cursor)?.pop());
            Ok((name, Profile { id, groups, role, login: read_list(cursor, login)?.pop() }))
        };
        let group = |cursor: &mut Cursor<'_>| {
            Ok((read_text(cursor)?, Group { claim: strings(cursor)?.pop(), role: strings(cursor)?.pop() }))
        };
        Ok(Self {
            profiles: read_list(cursor, profile)?.into_iter().collect(),
            groups: read_list(cursor, group)?.into_iter().collect(),
            dropped_subjects: strings(cursor)?.into_iter().collect(),
        })
    }
}

impl Grantee {
    /// Returns the members of a group.
    pub fn group(name: &str) -> Self {
        Self::Tenant(format!("{GROUP}{name}"))
    }

    /// Returns the name of the group that this is.
    pub fn as_group(&self) -> Option<&str> {
        if let Self::Tenant(name) = self { name.strip_prefix(GROUP) } else { None }
    }

    /// Returns the [`Grant::to`] of a grant that this grantee has until a time in ms since 1970, or for ever.
    #[must_use]
    pub fn until(self, end_ms: Option<u64>) -> Self {
        end_ms.map(|end_ms| Self::Tenant(format!("{UNTIL}{end_ms} {self}"))).unwrap_or(self)
    }
}

impl Grant {
    /// Returns the grantee, and the time in ms since 1970 from which it no longer has the grant.
    pub fn grantee(&self) -> (Grantee, Option<u64>) {
        let expiring = || {
            let (end_ms, grantee) = self.expiring()?.split_once(' ')?;
            let grantee = match grantee.split_once(' ') {
                Some(("user", name)) => Grantee::User(name.to_owned()),
                Some(("tenant", name)) => Grantee::Tenant(name.to_owned()),
                None if grantee == "public" => Grantee::Public,
                _ => Grantee::Tenant(grantee.to_owned()),
            };
            Some((grantee, Some(end_ms.parse().ok()?)))
        };
        expiring().unwrap_or_else(|| (self.to.clone(), None))
    }

    /// Whether the grant is that of a grantee, expired or not.
    pub fn is_held_by(&self, grantee: &Grantee) -> bool {
        self.to == *grantee || self.expiring().is_some() && self.grantee().0 == *grantee
    }

    /// Whether one of some grantees has the grant at a time.
    pub fn applies_to(&self, grantees: &[Grantee], now_ms: u64) -> bool {
        if self.expiring().is_none() {
            return grantees.contains(&self.to);
        }
        let (grantee, end_ms) = self.grantee();
        Some(now_ms) < end_ms && grantees.contains(&grantee)
    }

    fn expiring(&self) -> Option<&str> {
        if let Grantee::Tenant(name) = &self.to { name.strip_prefix(UNTIL) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::Securable;

    #[test]
    fn a_grant_applies_to_its_grantee_until_its_end() {
        let all =
            [Grantee::Public, Grantee::User("a".into()), Grantee::Tenant("a".into()), Grantee::group("a")];
        for grantee in &all {
            let to = grantee.clone().until(Some(9));
            let grant = Grant { to, on: Securable::Keys(String::new()), may_write: false, since: 0 };
            assert_eq!(grant.grantee(), (grantee.clone(), Some(9)));
            for other in &all {
                let applies = [8, 9].map(|now_ms| grant.applies_to(std::slice::from_ref(other), now_ms));
                assert_eq!(applies, [other == grantee, false], "{grantee}, {other}");
            }
        }
    }
}
