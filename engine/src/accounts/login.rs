//! The user of a person whom an OpenID provider vouches for.
//!
//! The policy keeps the groups and the time of each person's newest token, so that every node applies the same grants.
//! A token without the groups claim has the groups of an earlier one, until that expires.

use std::{
    collections::BTreeSet,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use genomdb_layout::access::{Login, Policy};

use xxhash_rust::xxh3::xxh3_64;

use super::is_reserved;
use crate::{Identity, Principal, QueryError, Role, identity::Credential, runtime::random};

/// The longest name that a provider may give a user.
const NAME_BYTES_MAX: usize = 255;

/// The state of the groups claim in a token.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupsClaim {
    /// The token lists the groups.
    Given,
    /// The token has no groups claim.
    Absent,
    /// The person may have groups, which cannot be learnt for this reason.
    Withheld(String),
}

/// The claims of a token whose signature, issuer, audience and time were checked.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LoginClaims {
    /// The claim `iss`.
    pub issuer: String,
    /// The claim `sub`.
    pub subject: String,
    /// The name for a new user.
    pub name: String,
    /// The values of the groups claim.
    pub groups: BTreeSet<String>,
    /// Whether `groups` is known.
    #[doc(hidden)]
    pub groups_claim: GroupsClaim,
    /// The claim `iat`.
    pub issued_s: u64,
    /// The time from which the token is refused.
    pub expires: SystemTime,
}

impl LoginClaims {
    /// Returns the claims of a person without groups, whose name is the subject.
    pub fn new(issuer: String, subject: String, expires: SystemTime) -> Self {
        Self {
            issuer,
            name: subject.clone(),
            subject,
            groups: BTreeSet::new(),
            groups_claim: GroupsClaim::Given,
            issued_s: 0,
            expires,
        }
    }

    /// Returns the login as the policy would keep it.
    fn stored(&self, policy: &Policy) -> Login {
        let named = policy.identities.groups.values().filter_map(|group| group.claim.as_ref());
        let mut login = Login::default();
        (login.issuer, login.subject, login.issued_s) =
            (self.issuer.clone(), self.subject.clone(), self.issued_s);
        login.claims = named.filter(|claim| self.groups.contains(*claim)).cloned().collect();
        if !login.claims.is_empty() {
            login.expires_s = self.expires.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        }
        login
    }

    /// Returns the name for a new user: the provider's, unless that cannot be shown or has another meaning.
    fn user_name(&self) -> String {
        let name = self.name.trim().to_lowercase();
        let is_usable = (1..=NAME_BYTES_MAX).contains(&name.len())
            && !name.contains(char::is_control)
            && !is_reserved(&name)
            && name != "public";
        if is_usable { name } else { format!("user-{:016x}", xxh3_64(self.subject.as_bytes())) }
    }

    /// Returns the name of the user, and its login as the policy has it.
    fn user<'p>(&self, policy: &'p Policy) -> Option<(&'p String, &'p Login)> {
        let mut logins =
            policy.identities.profiles.iter().filter_map(|(name, own)| Some((name, own.login.as_ref()?)));
        logins.find(|(_, own)| {
            own.subject == self.subject && (own.issuer.is_empty() || own.issuer == self.issuer)
        })
    }

    /// Whether the policy has these groups with this time, or those of a later token.
    pub(crate) fn is_stored(&self, policy: &Policy) -> bool {
        let is_newer =
            |known: &Login| self.groups_claim == GroupsClaim::Given && self.issued_s > known.issued_s;
        self.user(policy).is_some_and(|(_, known)| !is_newer(known)) && self.identity(policy).is_some()
    }

    /// Returns the identity, unless the groups must change first. An earlier token does not bring its groups back.
    pub(crate) fn identity(&self, policy: &Policy) -> Option<Identity> {
        let ((name, known), mut expires) = (self.user(policy)?, self.expires);
        let is_current = match self.groups_claim {
            GroupsClaim::Given => {
                self.issued_s < known.issued_s || known.claims == self.stored(policy).claims
            }
            _ if known.claims.is_empty() => true,
            _ => {
                expires = UNIX_EPOCH.checked_add(Duration::from_secs(known.expires_s))?.min(expires);
                SystemTime::now() < expires
            }
        };
        let principal = Principal { name: name.as_str().into(), role: role_of(policy, name) };
        let credential = Credential::Login { subject: self.subject.as_str().into(), expires };
        let id = policy.id_of(name).filter(|_| is_current && !known.issuer.is_empty())?;
        Some(Identity::new(principal, id, credential))
    }

    /// Returns the login that follows a known one.
    fn after(&self, known: &Login, mut login: Login) -> Login {
        if self.groups_claim != GroupsClaim::Given {
            // The time stays, so that the next token with groups is not an earlier one.
            login.issued_s = known.issued_s;
        } else if self.issued_s < known.issued_s {
            // An admin has set the login again, which emptied its groups.
            (login.claims, login.issued_s, login.expires_s) =
                (known.claims.clone(), known.issued_s, known.expires_s);
        } else if self.issued_s != 0
            && self.issued_s == known.issued_s
            && !known.claims.is_subset(&self.groups)
        {
            // Tokens of one second have no order. Once one has taken a group away, all count as earlier.
            login.issued_s = self.issued_s.saturating_add(1);
        } else if login.claims == known.claims {
            login.expires_s = login.expires_s.max(known.expires_s);
        }
        login
    }

    /// Stores the login; a person in a group becomes a user. While a node could not read it, the groups have no expiry.
    pub(crate) fn enter(
        &self,
        policy: &mut Policy,
        tokens: &[String],
        has_expiry: bool,
    ) -> Result<(), QueryError> {
        let (mut login, name, user) = (self.stored(policy), self.user_name(), self.user(policy));
        let refuse = |reason: String| {
            let hint =
                format!("an admin can run CREATE USER, and ALTER USER … SET login = '{}'", self.subject);
            Err(QueryError::denied(format!("the login has no rights: {reason}")).with_hint(hint))
        };
        // To go on would take the rights of the groups away without a word.
        if let GroupsClaim::Withheld(reason) = &self.groups_claim
            && user.is_none_or(|(_, known)| !known.claims.is_empty())
        {
            return Err(QueryError::denied(format!("the groups of the login are not known: {reason}")));
        }
        let name = match user {
            Some((name, known)) => {
                login = self.after(known, login);
                name.clone()
            }
            None if policy.identities.dropped_subjects.contains(&self.subject) => {
                return refuse("its user was dropped".into());
            }
            None if self.groups_claim == GroupsClaim::Absent => {
                return refuse("it is that of no user, and in no group: the provider gave no claim that `groups_claim` names".into());
            }
            None if login.claims.is_empty() => {
                return refuse("it is that of no user, and in no group".into());
            }
            None if policy.users.contains_key(&name) || tokens.contains(&name) => {
                return refuse(format!("the name `{name}` is taken"));
            }
            None => {
                add_user(policy, &name, None);
                name
            }
        };
        if !has_expiry {
            login.expires_s = 0;
        }
        policy.identities.change_profile(&name, |profile| profile.login = Some(login));
        Ok(())
    }
}

/// Adds a user, who has nothing in common with an earlier one of that name.
pub(crate) fn add_user(policy: &mut Policy, name: &str, tenant: Option<String>) {
    policy.users.insert(name.to_owned(), tenant);
    if policy.dropped_users.remove(name) {
        policy.identities.change_profile(name, |profile| profile.id = Some(random::number()));
    }
}

/// Returns the role of a user's logins: the highest of its own and those of its groups.
pub(crate) fn role_of(policy: &Policy, user: &str) -> Role {
    let own = policy.identities.profiles.get(user).map(|profile| &profile.role);
    let all = own.into_iter().chain(policy.identities.groups_of(user).map(|(_, group)| &group.role));
    all.flatten().filter_map(|role| role.parse().ok()).max().unwrap_or(Role::Reader)
}

pub(super) fn holds(policy: &Policy, sender: &Identity, subject: &str) -> bool {
    let login = policy.identities.profiles.get(&*sender.name).and_then(|profile| profile.login.as_ref());
    policy.id_of(&sender.name) == Some(sender.id())
        && login.is_some_and(|login| login.subject == subject)
        && role_of(policy, &sender.name) >= sender.role
}
