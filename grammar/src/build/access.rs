//! Builds the statements about users, tenants, grants and quotas.

use super::{Build, Result, has};
use crate::ast::{
    AccessControl, Expiry, Extension, Grant, Grantee, Privilege, Property, Securable, Subject, Text,
};
use crate::parser::{Node, Rule};

impl Build<'_> {
    /// Builds one of the alternatives of `access` or `extension`.
    pub(super) fn access(&self, node: &Node<'_>) -> Result<AccessControl> {
        if self.extension(node)?.is_some() {
            let value = node.as_str().trim_ascii_end().to_owned();
            return Ok(AccessControl::of_extension(Text { value, at: self.at(node) }));
        }
        let kids = node.clone().into_inner();
        let is_user = has(&kids, Rule::kw_user);
        let is_lenient = has(&kids, Rule::if_exists) || has(&kids, Rule::if_not_exists);
        let mut names = self.values_of(node)?.into_iter();
        Ok(match (node.as_rule(), names.next()) {
            (Rule::create_grantee, Some(name)) if is_user => {
                AccessControl::CreateUser { name, tenant: names.next(), if_not_exists: is_lenient }
            }
            (Rule::create_grantee, Some(name)) => AccessControl::CreateTenant(name, is_lenient),
            (Rule::drop_grantee, Some(name)) if is_user => AccessControl::DropUser(name, is_lenient),
            (Rule::drop_grantee, Some(name)) => AccessControl::DropTenant(name, is_lenient),
            (Rule::grant, _) if has(&kids, Rule::kw_grant) => AccessControl::Grant(self.grant(node)?),
            (Rule::grant, _) => AccessControl::Revoke(self.grant(node)?),
            (_, name) => {
                let subject = match name {
                    Some(name) if is_user => Subject::User(name),
                    Some(prefix) if has(&kids, Rule::kw_keys) => Subject::Keys(prefix),
                    Some(name) => Subject::Tenant(name),
                    None => Subject::Database,
                };
                AccessControl::Alter(subject, self.properties(node)?)
            }
        })
    }

    /// Builds one of these alternatives, if no released variant can hold it.
    pub(super) fn extension(&self, node: &Node<'_>) -> Result<Option<Extension>> {
        let (kids, mut names) = (node.clone().into_inner(), self.values_of(node)?);
        let first = (!names.is_empty()).then(|| names.remove(0));
        Ok(Some(match (node.as_rule(), first) {
            (Rule::erase, first) => {
                Extension::Erase(first.into_iter().chain(names).collect(), has(&kids, Rule::kw_dry))
            }
            (Rule::create_group, Some(name)) => Extension::CreateGroup(name, has(&kids, Rule::if_not_exists)),
            (Rule::drop_group, Some(name)) => Extension::DropGroup(name, has(&kids, Rule::if_exists)),
            (Rule::alter_group, Some(name)) if has(&kids, Rule::kw_add) => Extension::AddMembers(name, names),
            (Rule::alter_group, Some(name)) if has(&kids, Rule::kw_drop) => {
                Extension::DropMembers(name, names)
            }
            (Rule::alter_group, Some(name)) => Extension::AlterGroup(name, self.properties(node)?),
            (Rule::attach, Some(location)) if let Some(name) = names.pop() => {
                Extension::Attach(location, name, has(&kids, Rule::if_not_exists))
            }
            (Rule::detach, Some(name)) => Extension::Detach(name, has(&kids, Rule::if_exists)),
            (Rule::show_groups, _) => Extension::ShowGroups,
            (Rule::show_keys, _) => Extension::ShowKeys,
            (Rule::grant, _) if has(&kids, Rule::granted_group) || has(&kids, Rule::expiry) => {
                let (mut groups, mut expiry) = (Vec::new(), None);
                for kid in kids.clone() {
                    let is_until = has(&kid.clone().into_inner(), Rule::kw_until);
                    match (kid.as_rule(), self.values_of(&kid)?.pop()) {
                        (Rule::granted_group, name) => groups.extend(name),
                        (Rule::expiry, end) => {
                            expiry = end.map(if is_until { Expiry::Until } else { Expiry::For })
                        }
                        _ => {}
                    }
                }
                match has(&kids, Rule::kw_grant) {
                    true => Extension::Grant(self.grant(node)?, groups, expiry),
                    false => Extension::Revoke(self.grant(node)?, groups),
                }
            }
            _ => return Ok(None),
        }))
    }

    fn properties(&self, node: &Node<'_>) -> Result<Vec<Property>> {
        let all = node.clone().into_inner().filter(|kid| kid.as_rule() == Rule::property);
        all.map(|kid| self.property(&kid)).collect()
    }

    fn grant(&self, node: &Node<'_>) -> Result<Grant> {
        let (mut privilege, mut on, mut grantees) = (Privilege::All, None, Vec::new());
        for kid in node.clone().into_inner() {
            let mut parts = kid.clone().into_inner();
            match (kid.as_rule(), self.values_of(&kid)?.pop()) {
                (Rule::kw_select, _) => privilege = Privilege::Select,
                (Rule::kw_write, _) => privilege = Privilege::Write,
                (Rule::securable, Some(prefix)) if has(&parts, Rule::kw_keys) => {
                    on = Some(Securable::Keys(prefix))
                }
                (Rule::securable, Some(name)) => on = Some(Securable::Dataset(name)),
                (Rule::securable, None) => {
                    on = parts.next_back().map(|name| Securable::Table(self.name(name)))
                }
                (Rule::grantee, Some(name)) if has(&parts, Rule::kw_tenant) => {
                    grantees.push(Grantee::Tenant(name))
                }
                (Rule::grantee, name) => grantees.push(name.map_or(Grantee::Public, Grantee::User)),
                _ => {}
            }
        }
        let Some(on) = on else { return self.confused(node) };
        Ok(Grant { privilege, on, grantees })
    }

    fn property(&self, node: &Node<'_>) -> Result<Property> {
        let mut values = self.values_of(node)?.into_iter();
        let Some(name) = values.next() else { return self.confused(node) };
        if name.value == Extension::PROPERTY {
            return self.invalid(name.at.0, format!("unknown property `{}`", name.value));
        }
        Ok(Property { name, value: values.next() })
    }
}
