//! Builds the statements about users, tenants, groups, grants and quotas.

use super::{Build, Result, has};
use crate::ast::{Expiry, Grant, Grantee, Privilege, Property, Securable, Subject};
use crate::parser::{Node, Rule};
use crate::statement::Access;

impl Build<'_> {
    /// Builds one of the alternatives of `access`.
    pub(super) fn access(&self, node: &Node<'_>) -> Result<Access> {
        let (kids, mut names) = (node.clone().into_inner(), self.values_of(node)?.into_iter());
        let (if_exists, if_not_exists) = (has(&kids, Rule::if_exists), has(&kids, Rule::if_not_exists));
        let is_user = has(&kids, Rule::kw_user);
        Ok(match (node.as_rule(), names.next()) {
            (Rule::create_grantee, Some(name)) if is_user => {
                Access::CreateUser { name, tenant: names.next(), if_not_exists }
            }
            (Rule::create_grantee, Some(name)) => Access::CreateTenant { name, if_not_exists },
            (Rule::create_group, Some(name)) => Access::CreateGroup { name, if_not_exists },
            (Rule::drop_grantee, Some(name)) if is_user => Access::DropUser { name, if_exists },
            (Rule::drop_grantee, Some(name)) => Access::DropTenant { name, if_exists },
            (Rule::drop_group, Some(name)) => Access::DropGroup { name, if_exists },
            (Rule::alter_group, Some(group)) if has(&kids, Rule::kw_add) => {
                Access::AddMembers { group, users: names.collect() }
            }
            (Rule::alter_group, Some(group)) if has(&kids, Rule::kw_drop) => {
                Access::DropMembers { group, users: names.collect() }
            }
            (Rule::alter_group, Some(group)) => {
                Access::AlterGroup { group, properties: self.properties(node)? }
            }
            (Rule::grant, _) => self.grant(node)?,
            (_, name) => {
                let subject = match name {
                    Some(name) if is_user => Subject::User(name),
                    Some(prefix) if has(&kids, Rule::kw_keys) => Subject::Keys(prefix),
                    Some(name) => Subject::Tenant(name),
                    None => Subject::Database,
                };
                Access::Alter { subject, properties: self.properties(node)? }
            }
        })
    }

    fn properties(&self, node: &Node<'_>) -> Result<Vec<Property>> {
        let all = node.clone().into_inner().filter(|kid| kid.as_rule() == Rule::property);
        all.map(|kid| self.property(&kid)).collect()
    }

    fn grant(&self, node: &Node<'_>) -> Result<Access> {
        let (mut groups, mut expiry) = (Vec::new(), None);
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
                (Rule::granted_group, name) => groups.extend(name),
                (Rule::expiry, end) if has(&parts, Rule::kw_until) => expiry = end.map(Expiry::Until),
                (Rule::expiry, end) => expiry = end.map(Expiry::For),
                _ => {}
            }
        }
        let Some(on) = on else { return self.confused(node) };
        let grant = Grant { privilege, on, grantees };
        Ok(match has(&node.clone().into_inner(), Rule::kw_grant) {
            true => Access::Grant { grant, groups, expiry },
            false => Access::Revoke { grant, groups },
        })
    }

    fn property(&self, node: &Node<'_>) -> Result<Property> {
        let mut values = self.values_of(node)?.into_iter();
        let Some(name) = values.next() else { return self.confused(node) };
        Ok(Property { name, value: values.next() })
    }
}
