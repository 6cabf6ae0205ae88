//! Groups, and the logins and roles of their members.

use genomdb_grammar::ast::{Property, Text};
use genomdb_layout::access::{Grantee, Group, Login};

use super::{Edit, check_new, unknown};
use crate::{QueryError, Role};

impl Edit<'_> {
    pub(super) fn create_group(&mut self, name: &Text) -> Result<(), QueryError> {
        let groups = &mut self.policy.identities.groups;
        check_new("group", name, groups.contains_key(&name.value))?;
        groups.insert(name.value.clone(), Group::default());
        Ok(())
    }

    pub(super) fn drop_group(&mut self, name: &Text) -> Result<(), QueryError> {
        self.forget(&self.group(name)?);
        self.policy.identities.groups.remove(&name.value);
        for user in self.policy.users.keys() {
            self.policy.identities.change_profile(user, |profile| _ = profile.groups.remove(&name.value));
        }
        Ok(())
    }

    pub(super) fn change_members(
        &mut self,
        group: &Text,
        users: &[Text],
        adds: bool,
    ) -> Result<(), QueryError> {
        self.group(group)?;
        for user in users {
            self.user(user)?;
            let (identities, name) = (&mut self.policy.identities, &group.value);
            identities.change_profile(&user.value, |profile| {
                _ = if adds { profile.groups.insert(name.clone()) } else { profile.groups.remove(name) };
            });
            if !adds && identities.groups_of(&user.value).any(|(own, _)| own == name) {
                self.warnings
                    .push(format!("user {} is still a member, by the groups of its login", user.value));
            }
        }
        Ok(())
    }

    pub(super) fn set_of_group(&mut self, name: &Text, property: &Property) -> Result<(), QueryError> {
        let (holder, value) = (self.group(name)?, property.value.as_ref());
        let group = self.policy.identities.groups.entry(name.value.clone()).or_default();
        match property.name.value.as_str() {
            "claim" => group.claim = value.map(|claim| claim.value.clone()),
            "role" => group.role = role(value)?,
            _ => self.set_quota(holder, property)?,
        }
        Ok(())
    }

    pub(super) fn set_role(&mut self, user: &Text, value: Option<&Text>) -> Result<(), QueryError> {
        let (_, role) = (self.user(user)?, role(value)?);
        self.policy.identities.change_profile(&user.value, |profile| profile.role = role);
        Ok(())
    }

    /// Sets the subject who logs in as a user; the earlier one gets no user by itself.
    pub(super) fn set_login(&mut self, user: &Text, subject: Option<&Text>) -> Result<(), QueryError> {
        self.user(user)?;
        let (identities, mut login) = (&mut self.policy.identities, None);
        if let Some(Text { value, at }) = subject {
            let mut owners = identities
                .profiles
                .iter()
                .filter(|(_, own)| own.login.as_ref().is_some_and(|own| own.subject == *value));
            if let Some((other, _)) = owners.find(|(name, _)| **name != user.value) {
                return Err(QueryError::at(at.0, format!("this is the login of user `{other}`")));
            }
            // The same person keeps the time of the newest token, so that an earlier one brings no group back.
            let earlier = identities.profiles.get(&user.value).and_then(|own| own.login.as_ref());
            let issued_s = earlier.filter(|own| own.subject == *value).map_or(0, |own| own.issued_s);
            let new = login.insert(Login::default());
            (new.subject, new.issued_s) = (value.clone(), issued_s);
        }
        identities.change_profile(&user.value, |profile| std::mem::swap(&mut profile.login, &mut login));
        identities.dropped_subjects.extend(login.map(|earlier| earlier.subject));
        subject.inspect(|subject| _ = identities.dropped_subjects.remove(&subject.value));
        Ok(())
    }

    pub(super) fn group(&self, name: &Text) -> Result<Grantee, QueryError> {
        let known =
            self.policy.identities.groups.contains_key(&name.value).then(|| Grantee::group(&name.value));
        known.ok_or_else(|| unknown("group", name).with_hint("SHOW GROUPS lists them"))
    }
}

fn role(value: Option<&Text>) -> Result<Option<String>, QueryError> {
    let Some(Text { value, at }) = value else { return Ok(None) };
    let role = value.parse::<Role>().map_err(|error| QueryError::at(at.0, error.to_string()))?;
    Ok(Some(role.name().to_owned()))
}
