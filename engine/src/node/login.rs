//! Logins through an OpenID provider.

use std::sync::Arc;

use genomdb_loader::catalog::upgrade::all_read_layout_22;

use super::Node;
use crate::{Identity, LoginClaims, QueryError, accounts::policy, runtime::blocking::off_reactor};

impl Node {
    /// Returns the user of a login, with the groups that it claims.
    ///
    /// # Errors
    ///
    /// If it is that of no user and claims no group, or the catalog cannot be read or written.
    pub async fn log_in(&self, claims: &LoginClaims) -> Result<Identity, QueryError> {
        let policy = policy::recent::<QueryError>(self.database()).await?;
        match claims.identity(&policy) {
            None => self.store_login(claims).await,
            Some(identity) if claims.is_stored(&policy) => Ok(identity),
            // Only the time is new. A full disk must not shut out the admin who could free it.
            Some(identity) => Ok(self.store_login(claims).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "the time of a login was not stored");
                identity
            })),
        }
    }

    async fn store_login(&self, claims: &LoginClaims) -> Result<Identity, QueryError> {
        let tokens =
            Vec::from_iter(self.accounts().list().await?.into_iter().map(|token| token.name.to_lowercase()));
        let database = self.database().clone();
        let has_expiry = claims.groups.is_empty()
            || off_reactor(move || Ok::<_, QueryError>(all_read_layout_22(&database))).await?;
        let entered = self.catalogs().update(|catalog| {
            if !claims.is_stored(&catalog.lifecycle.policy) {
                claims.enter(Arc::make_mut(&mut catalog.lifecycle.policy), &tokens, has_expiry)?;
            }
            claims
                .identity(&catalog.lifecycle.policy)
                .ok_or_else(|| QueryError::denied("the login has no user"))
        });
        entered.await
    }
}
