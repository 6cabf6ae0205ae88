//! `ALTER … SET`: quotas, the tenant of a user, the default lifetime of keys, and the settings of the database.

use genomdb_executor::ByteCount;
use genomdb_grammar::ast::{Property, Subject, Text};
use genomdb_layout::access::{Grantee, Policy, Quotas, Rate, Securable};

use super::Edit;
use crate::{QueryError, command::options::duration_ms};

impl Edit<'_> {
    pub(super) fn set(&mut self, subject: &Subject, property: &Property) -> Result<(), QueryError> {
        let value = property.value.as_ref();
        match (subject, property.name.value.as_str()) {
            (Subject::User(name), "tenant") => {
                self.user(name)?;
                value.map(|tenant| self.tenant(tenant)).transpose()?;
                self.policy.users.insert(name.value.clone(), value.map(|tenant| tenant.value.clone()));
            }
            (Subject::User(name), "login") => self.set_login(name, value)?,
            (Subject::User(name), "role") => self.set_role(name, value)?,
            (Subject::User(name), _) => {
                self.refuse_admin(name)?;
                // A token that may read everything can have quotas, too.
                let holder = Grantee::User(name.value.clone());
                if self.tokens.iter().all(|(token, user)| token.name != name.value || user.is_some())
                    && !self.policy.quotas.contains_key(&holder)
                {
                    self.user(name)?;
                }
                self.set_quota(holder, property)?;
            }
            (Subject::Tenant(name), _) => self.set_quota(self.tenant(name)?, property)?,
            (Subject::Keys(prefix), "ttl") => {
                self.policy.key_ttls.remove(&prefix.value);
                let ttl_ms = value.map(duration_ms).transpose()?;
                self.policy.key_ttls.extend(ttl_ms.map(|ttl_ms| (prefix.value.clone(), ttl_ms)));
            }
            (Subject::Database, "audit_retention") => {
                self.policy.audit_retention_ms =
                    value.map_or(Ok(Policy::default().audit_retention_ms), duration_ms)?;
            }
            (Subject::Database, "production") => {
                let wrong = || QueryError::at(property.name.at.0, "production is 'on' or 'off'");
                let values = [("on", true), ("off", false)];
                let found =
                    values.into_iter().find(|(word, _)| value.is_some_and(|value| value.value == *word));
                self.policy.is_production = found.ok_or_else(wrong)?.1;
            }
            (Subject::Keys(_), _) => return Err(unknown(property, "keys have `ttl`")),
            (Subject::Database, _) => {
                return Err(unknown(
                    property,
                    "a statement sets `retention`, `audit_retention` or `production`",
                ));
            }
        }
        Ok(())
    }

    pub(super) fn set_quota(&mut self, holder: Grantee, property: &Property) -> Result<(), QueryError> {
        let (mut quotas, value) =
            (self.policy.quotas.remove(&holder).unwrap_or_default(), property.value.as_ref());
        match property.name.value.as_str() {
            "bytes_stored" => {
                quotas.bytes_stored = parsed(value, bytes, "'500GB'")?;
                let mut own =
                    self.policy.grants.iter().filter(|grant| grant.may_write && grant.is_held_by(&holder));
                if value.is_some() && own.all(|grant| matches!(grant.on, Securable::Keys(_))) {
                    self.warnings.push(format!("bytes_stored limits the tables on which {holder} itself has WRITE, and there are none"));
                }
            }
            "bytes_scanned" => quotas.bytes_scanned = parsed(value, |text| rate(text, bytes), "'2TB/day'")?,
            "requests" => {
                quotas.requests = parsed(value, |text| rate(text, count), "'100/s' or '500/10min'")?
            }
            "cpu_time" => quotas.cpu_time = parsed(value, |text| rate(text, time_ms), "'2h/day'")?,
            "concurrent_queries" => quotas.concurrent_queries = parsed(value, count, "8")?,
            _ => {
                return Err(unknown(
                    property,
                    "the quotas are bytes_stored, bytes_scanned, cpu_time, requests and concurrent_queries",
                ));
            }
        }
        self.policy.quotas.extend((quotas != Quotas::default()).then_some((holder, quotas)));
        Ok(())
    }
}

fn unknown(Property { name, .. }: &Property, hint: &str) -> QueryError {
    QueryError::at(name.at.0, format!("unknown property `{}`", name.value)).with_hint(hint)
}

fn parsed<T>(
    value: Option<&Text>,
    parse: fn(&str) -> Option<T>,
    example: &str,
) -> Result<Option<T>, QueryError> {
    let Some(Text { value, at }) = value else { return Ok(None) };
    parse(value).map(Some).ok_or_else(|| {
        QueryError::at(at.0, format!("invalid quota '{value}'"))
            .with_hint(format!("write a value such as {example}, or NULL for no limit"))
    })
}

fn bytes(text: &str) -> Option<u64> {
    text.parse().ok().map(|ByteCount(bytes)| bytes)
}

fn time_ms(text: &str) -> Option<u64> {
    duration_ms(&Text { value: text.trim().to_owned(), at: Default::default() }).ok()
}

fn count(text: &str) -> Option<u64> {
    text.trim().parse().ok()
}

fn rate(text: &str, amount: fn(&str) -> Option<u64>) -> Option<Rate> {
    let (limit, period) = text.split_once('/')?;
    let (number, unit) = period.split_at(period.find(char::is_alphabetic)?);
    let seconds: u64 = match unit.trim() {
        "s" | "second" => 1,
        "min" | "minute" => 60,
        "h" | "hour" => 3600,
        "d" | "day" => 86_400,
        _ => return None,
    };
    let number = if number.trim().is_empty() { 1 } else { count(number)? };
    Some(Rate { limit: amount(limit)?, period_ms: number.checked_mul(seconds * 1000)?.try_into().ok()? })
}
