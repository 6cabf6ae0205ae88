//! The user of a person whom an OpenID provider vouches for.
//!
//! The policy keeps the groups and the time of each person's newest token, so that every node applies the same grants.

use std::{collections::BTreeSet, time::SystemTime};

use genomdb_layout::access::{Login, Policy};

use super::check_name;
use crate::{Identity, Principal, QueryError, Role, identity::Credential, runtime::random};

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
    /// The claim `iat`.
    pub issued_s: u64,
    /// The time from which the token is refused.
    pub expires: SystemTime,
}

impl LoginClaims {
    /// Returns the claims of a person without groups, whose name is the subject.
    pub fn new(issuer: String, subject: String, expires: SystemTime) -> Self {
        Self { issuer, name: subject.clone(), subject, groups: BTreeSet::new(), issued_s: 0, expires }
    }

    /// Returns the login as the policy would keep it.
    fn stored(&self, policy: &Policy) -> Login {
        let named = policy.identities.groups.values().filter_map(|group| group.claim.as_ref());
        let mut login = Login::default();
        (login.issuer, login.subject, login.issued_s) =
            (self.issuer.clone(), self.subject.clone(), self.issued_s);
        login.claims = named.filter(|claim| self.groups.contains(*claim)).cloned().collect();
        login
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
        self.user(policy).is_some_and(|(_, known)| self.issued_s <= known.issued_s)
            && self.identity(policy).is_some()
    }

    /// Returns the identity, unless the groups must change first. An earlier token does not bring its groups back.
    pub(crate) fn identity(&self, policy: &Policy) -> Option<Identity> {
        let (name, known) = self.user(policy)?;
        let is_current = self.issued_s < known.issued_s || known.claims == self.stored(policy).claims;
        let principal = Principal { name: name.as_str().into(), role: role_of(policy, name) };
        let credential = Credential::Login { subject: self.subject.as_str().into(), expires: self.expires };
        let id = policy.id_of(name).filter(|_| is_current && !known.issuer.is_empty())?;
        Some(Identity::new(principal, id, credential))
    }

    /// Stores the login; a person in a group becomes a user.
    pub(crate) fn enter(&self, policy: &mut Policy, tokens: &[String]) -> Result<(), QueryError> {
        let (mut login, name) = (self.stored(policy), self.name.to_lowercase());
        let refuse = |reason: String| {
            let hint =
                format!("an admin can run CREATE USER, and ALTER USER … SET login = '{}'", self.subject);
            Err(QueryError::denied(format!("the login has no rights: {reason}")).with_hint(hint))
        };
        let name = match self.user(policy) {
            // An admin has set the login again, which emptied its groups.
            Some((name, known)) if self.issued_s < known.issued_s => {
                (login.claims, login.issued_s) = (known.claims.clone(), known.issued_s);
                name.clone()
            }
            Some((name, known)) => {
                // Tokens of one second have no order. Once one has taken a group away, all count as earlier.
                let is_of_same_second = self.issued_s != 0 && self.issued_s == known.issued_s;
                if is_of_same_second && !known.claims.is_subset(&self.groups) {
                    login.issued_s = self.issued_s.saturating_add(1);
                }
                name.clone()
            }
            None if policy.identities.dropped_subjects.contains(&self.subject) => {
                return refuse("its user was dropped".into());
            }
            None if login.claims.is_empty() => {
                return refuse("it is that of no user, and in no group".into());
            }
            None if check_name(&name).is_err() || name == "public" => {
                return refuse("its name cannot be that of a user".into());
            }
            None if policy.users.contains_key(&name) || tokens.contains(&name) => {
                return refuse(format!("the name `{name}` is taken"));
            }
            None => {
                add_user(policy, &name, None);
                name
            }
        };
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
