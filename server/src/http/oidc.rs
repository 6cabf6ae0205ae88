//! Single sign-on: the tokens of an OpenID provider are accepted like those of the database.

mod claims;
mod client;
mod provider;
pub(super) mod routes;
mod signatures;

use std::{path::PathBuf, sync::Arc};

use genomdb_engine::LoginClaims;
use jsonwebtoken::{Validation, errors::ErrorKind};
use serde::Deserialize;
use serde_json::Value;

use self::{
    claims::{Remembered, Verified},
    provider::Provider,
};

/// The routes by which a client gets a token.
pub(super) const PATHS: [&str; 3] = ["/v1/login", "/v1/login/device", "/v1/login/token"];
/// The seconds by which the provider's clock may be ahead.
const CLOCK_AHEAD_S: u64 = 60;

/// The section `oidc` of the configuration file.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct OidcSettings {
    /// The URL of the provider, as its tokens have it in `iss`.
    pub issuer: String,
    /// The id under which the database is registered there.
    pub client_id: String,
    /// A file with its secret, if the provider has given one.
    pub client_secret_file: Option<PathBuf>,
    /// The id for the logins of the shell, if the provider needs another client for devices.
    pub device_client_id: Option<String>,
    /// A file with the secret of that client.
    pub device_client_secret_file: Option<PathBuf>,
    /// A further value of `aud` that is accepted: that of access tokens.
    pub audience: Option<String>,
    /// The scopes of a login; by default those of `openid profile offline_access` that the provider supports.
    pub scope: Option<String>,
    /// The claim with a person's groups; by default `groups`. Dots lead into objects.
    pub groups_claim: Option<String>,
    /// The claim with the name of a new user; by default `preferred_username`.
    pub name_claim: Option<String>,
    /// A PEM file with the certificates to trust, instead of those of the machine.
    pub ca_file: Option<PathBuf>,
}

impl OidcSettings {
    fn client_ids(&self) -> impl Iterator<Item = &String> {
        self.device_client_id.iter().chain([&self.client_id])
    }
}

/// An error in the [`OidcSettings`].
#[derive(Debug, thiserror::Error)]
#[error("oidc: {0}")]
pub struct OidcError(String);

/// An OpenID provider; clones share its keys.
#[derive(Clone, derive_more::Debug)]
pub struct Oidc(Arc<Provider>, #[debug(skip)] Arc<Remembered>);

/// The reason why the token of a login is refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum Rejection {
    #[error("the token of the login is refused: {0}")]
    Invalid(&'static str),
    #[error("the keys of the identity provider cannot be read: {0}")]
    NoKeys(String),
}

impl Oidc {
    /// Reads the files of the settings; the provider need not be up.
    ///
    /// # Errors
    ///
    /// If a file cannot be read, or the issuer is neither `https` nor on this machine.
    pub fn new(settings: OidcSettings) -> Result<Self, OidcError> {
        signatures::install();
        Ok(Self(Arc::new(Provider::new(settings).map_err(OidcError)?), Arc::default()))
    }

    /// Reads the provider's keys, now and at intervals, so that one which it withdraws is no longer trusted.
    pub(super) async fn keep_keys_current(self) {
        self.0.keep_current().await;
    }

    /// Returns the claims of the person who sends a token.
    pub(super) async fn claims(&self, token: &str) -> Result<LoginClaims, Rejection> {
        Ok(self.1.claims(&self.0, self.verify(token).await?, token).await)
    }

    async fn verify(&self, token: &str) -> Result<Verified, Rejection> {
        const ALGORITHM: &str = "it is no JWT with a signature by RSA, ES256, ES384 or Ed25519";
        let header =
            jsonwebtoken::decode_header(token).ok().filter(|header| signatures::is_accepted(header.alg));
        let (header, settings) = (header.ok_or(Rejection::Invalid(ALGORITHM))?, &self.0.settings);
        let mut validation = Validation::new(header.alg);
        validation.set_required_spec_claims(&["iss", "aud", "sub", "exp"]);
        validation.set_issuer(&[&settings.issuer]);
        validation.set_audience(&Vec::from_iter(settings.audience.iter().chain(settings.client_ids())));
        (validation.validate_nbf, validation.leeway) = (true, CLOCK_AHEAD_S);
        // The leeway is not for `exp`.
        validation.reject_tokens_expiring_in_less_than = CLOCK_AHEAD_S;
        let mut reason = "the provider has no key for it";
        // After a rotation, a token may come before its key.
        for may_be_old in [true, false] {
            let keys = self.0.keys(may_be_old).await.map_err(Rejection::NoKeys)?;
            let fitting = keys.iter().filter(|key| key.fits(&header));
            for decoded in fitting.map(|key| jsonwebtoken::decode::<Value>(token, &key.key, &validation)) {
                match decoded.map_err(|error| error.into_kind()) {
                    Ok(decoded) => {
                        return Verified::new(settings, decoded.claims, header.typ.as_deref())
                            .ok_or(Rejection::Invalid("a claim has a wrong type"));
                    }
                    Err(ErrorKind::InvalidSignature) => reason = "its signature is wrong",
                    Err(kind) => return Err(Rejection::Invalid(fault(&kind))),
                }
            }
        }
        Err(Rejection::Invalid(reason))
    }
}

const fn fault(kind: &ErrorKind) -> &'static str {
    match kind {
        ErrorKind::ExpiredSignature => "it has expired",
        ErrorKind::ImmatureSignature => "it is not valid yet",
        ErrorKind::InvalidIssuer => "it is of another issuer",
        ErrorKind::InvalidAudience => "it is for another audience",
        ErrorKind::MissingRequiredClaim(_) => "it lacks `iss`, `aud`, `sub` or `exp`",
        _ => "it is malformed",
    }
}
