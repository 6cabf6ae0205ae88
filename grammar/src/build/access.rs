//! Builds the statements about users, tenants, grants and quotas.

use super::{Build, Result, has};
use crate::ast::{AccessControl, Grant, Grantee, Privilege, Property, Securable, Subject};
use crate::parser::{Node, Rule};

impl Build<'_> {
    /// Builds one of the alternatives of `access`.
    pub(super) fn access(&self, node: &Node<'_>) -> Result<AccessControl> {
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
                let properties = kids.filter(|kid| kid.as_rule() == Rule::property);
                AccessControl::Alter(
                    subject,
                    properties.map(|kid| self.property(&kid)).collect::<Result<_>>()?,
                )
            }
        })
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
        Ok(Property { name, value: values.next() })
    }
}
