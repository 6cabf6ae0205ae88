//! `GRANT` and `REVOKE`.

use arrow::compute::kernels::cast_utils::string_to_timestamp_nanos;
use genomdb_grammar::ast::{self, Expiry, Privilege, Text};
use genomdb_layout::access::{Grant, Grantee, Securable};

use super::{Edit, show, unknown};
use crate::{
    QueryError,
    command::{
        names::{qualified, unknown_table},
        options::duration_ms,
    },
};

/// The most grants; each statement reads them with the root of the catalog.
const GRANTS_MAX: usize = 10_000;

impl Edit<'_> {
    pub(super) fn grant(
        &mut self,
        grant: &ast::Grant,
        groups: &[Text],
        expiry: Option<&Expiry>,
    ) -> Result<(), QueryError> {
        let (on, end_ms) =
            (self.securable(&grant.on)?, expiry.map(|expiry| self.end_ms(expiry)).transpose()?);
        let view =
            if let Securable::Table(dataset, name) = &on { self.catalog.view(dataset, name) } else { None };
        if view.is_some() && grant.privilege == Privilege::Write {
            return Err(QueryError::invalid("a view can only be read").with_hint("GRANT SELECT"));
        }
        if let Some(view) = view.filter(|view| !view.is_trusted()) {
            self.warnings.push(format!(
                "a restricted user wrote `{}`, so its readers also need its tables; CREATE OR REPLACE VIEW by an admin shares its rows",
                view.name
            ));
        }
        let may_write = view.is_none() && grant.privilege != Privilege::Select;
        for holder in self.all_grantees(grant, groups)? {
            self.add((holder.clone(), end_ms), &on, may_write)?;
            if let Some(end_ms) = end_ms {
                self.warn_of_others((&holder, &on), |other| {
                    other.grantee().1.is_none_or(|own| own > end_ms) && other.may_write >= may_write
                });
            }
        }
        Ok(())
    }

    fn end_ms(&self, expiry: &Expiry) -> Result<u64, QueryError> {
        let (end_ms, Text { value, at }) = match expiry {
            Expiry::For(time) => (Some(self.now_ms.saturating_add(duration_ms(time)?)), time),
            Expiry::Until(time) => (
                string_to_timestamp_nanos(&time.value).ok().and_then(|ns| u64::try_from(ns / 1_000_000).ok()),
                time,
            ),
            _ => return Err(QueryError::invalid("this end of a grant is not supported")),
        };
        end_ms.filter(|end_ms| self.now_ms < *end_ms).ok_or_else(|| {
            QueryError::at(at.0, format!("'{value}' is no time in the future"))
                .with_hint("write FOR '30d', or UNTIL '2031-01-31 12:00:00', which is in UTC")
        })
    }

    /// Adds a grant with its end. The same right, given again, gets the new end.
    pub(super) fn add(
        &mut self,
        (holder, end_ms): (Grantee, Option<u64>),
        on: &Securable,
        may_write: bool,
    ) -> Result<(), QueryError> {
        let (grants, to) = (&mut self.policy.grants, holder.clone().until(end_ms));
        let is_replaced = |known: &mut Grant| {
            known.on == *on && known.may_write == may_write && known.to != to && known.is_held_by(&holder)
        };
        let since = grants
            .extract_if(.., is_replaced)
            .map(|known| known.since)
            .fold(self.catalog.version + 1, u64::min);
        match grants.iter_mut().find(|known| known.to == to && known.on == *on) {
            Some(known) => known.may_write |= may_write,
            None => grants.push(Grant { to, on: on.clone(), may_write, since }),
        }
        if grants.len() > GRANTS_MAX {
            let error = QueryError::invalid(format!("a database has at most {GRANTS_MAX} grants"));
            return Err(error.with_hint("grant datasets to tenants"));
        }
        Ok(())
    }

    pub(super) fn revoke(&mut self, grant: &ast::Grant, groups: &[Text]) -> Result<(), QueryError> {
        let (on, keeps_reading) = (self.securable(&grant.on)?, grant.privilege == Privilege::Write);
        let holders = self.all_grantees(grant, groups)?;
        for holder in &holders {
            let (grants, is_meant) =
                (&mut self.policy.grants, |known: &Grant| known.on == on && known.is_held_by(holder));
            if !grants.iter().any(is_meant) {
                self.warnings.push(format!("{holder} had no grant on {}", show::object(&on)));
            }
            grants.retain(|known| keeps_reading || !is_meant(known));
            grants.iter_mut().filter(|known| is_meant(known)).for_each(|known| known.may_write = false);
        }
        for holder in &holders {
            self.warn_of_others((holder, &on), |other| other.may_write || !keeps_reading);
        }
        Ok(())
    }

    /// Warns of the chosen grants by which a grantee keeps a right.
    fn warn_of_others(&mut self, (holder, on): (&Grantee, &Securable), is_chosen: impl Fn(&Grant) -> bool) {
        let all_grantees = match holder {
            Grantee::User(name) => self.policy.grantees_of(name),
            other => vec![other.clone(), Grantee::Public],
        };
        let others = self.policy.grants.iter().filter(|known| known.applies_to(&all_grantees, self.now_ms));
        self.warnings.extend(others.filter(|known| includes(&known.on, on) && is_chosen(known)).map(
            |known| {
                format!(
                    "{holder} still has this right, by the grant on {} to {}",
                    show::object(&known.on),
                    known.grantee().0
                )
            },
        ));
    }

    fn securable(&self, on: &ast::Securable) -> Result<Securable, QueryError> {
        match on {
            ast::Securable::Keys(prefix) => Ok(Securable::Keys(prefix.value.clone())),
            ast::Securable::Dataset(name) if self.catalog.datasets.contains(&name.value) => {
                Ok(Securable::Dataset(name.value.clone()))
            }
            ast::Securable::Dataset(name) => {
                Err(unknown("dataset", name).with_hint("SHOW DATASETS lists them"))
            }
            ast::Securable::Table(name) => match qualified(name)? {
                (dataset, table)
                    if self.catalog.has_name(&dataset, &table)
                        || self.catalog.attachment(&dataset).is_some() =>
                {
                    Ok(Securable::Table(dataset, table))
                }
                (dataset, table) => Err(unknown_table(self.catalog, &dataset, &table, name.at.0)),
            },
        }
    }

    fn all_grantees(&self, grant: &ast::Grant, groups: &[Text]) -> Result<Vec<Grantee>, QueryError> {
        let named = grant.grantees.iter().map(|grantee| match grantee {
            ast::Grantee::User(name) => self.user(name),
            ast::Grantee::Tenant(name) => self.tenant(name),
            ast::Grantee::Public => Ok(Grantee::Public),
        });
        named.chain(groups.iter().map(|name| self.group(name))).collect()
    }
}

fn includes(wide: &Securable, narrow: &Securable) -> bool {
    match (wide, narrow) {
        (_, Securable::Table(dataset, name)) => wide.covers(dataset, name),
        (Securable::Keys(short), Securable::Keys(long)) => long.starts_with(short),
        _ => wide == narrow,
    }
}
