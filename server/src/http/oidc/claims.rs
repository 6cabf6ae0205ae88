//! The claims of a person: those of a token, and those that only the provider's UserInfo endpoint has.

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use genomdb_engine::{GroupsClaim, LoginClaims};
use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use serde_json::Value;
use tokio::sync::OnceCell;

use super::{OidcSettings, provider::Provider};

/// The most tokens whose claims are remembered.
const REMEMBERED_MAX: usize = 4096;
/// The time after which UserInfo is asked again for a token.
const REMEMBERED_FOR: Duration = Duration::from_mins(5);

/// The payload of a token whose signature, issuer, audience and time were checked.
pub(super) struct Verified {
    payload: Value,
    pub(super) claims: LoginClaims,
    /// Whether the token is known to be an access token, which UserInfo takes.
    pub(super) is_access_token: bool,
}

fn claim<'a>(all: &'a Value, name: &str) -> Option<&'a Value> {
    let nested = || name.split('.').try_fold(all, |object, part| object.get(part));
    all.get(name).or_else(nested).filter(|value| !value.is_null())
}

impl OidcSettings {
    fn groups_claim(&self) -> &str {
        self.groups_claim.as_deref().unwrap_or("groups")
    }

    fn name_in<'a>(&self, all: &'a Value) -> Option<&'a str> {
        claim(all, self.name_claim.as_deref().unwrap_or("preferred_username"))?.as_str()
    }

    /// Takes the name and the groups, as far as a token or UserInfo has them.
    fn take(&self, all: &Value, claims: &mut LoginClaims) {
        if let Some(name) = self.name_in(all) {
            name.clone_into(&mut claims.name);
        }
        if let Some(groups) = claim(all, self.groups_claim()) {
            let list = groups.as_array().map_or(std::slice::from_ref(groups), Vec::as_slice);
            claims.groups = list.iter().filter_map(Value::as_str).map(str::to_owned).collect();
            claims.groups_claim = GroupsClaim::Given;
        }
    }
}

impl Verified {
    /// Returns `None` if a claim has a wrong type. `kind` is the header `typ`.
    pub(super) fn new(settings: &OidcSettings, payload: Value, kind: Option<&str>) -> Option<Self> {
        let seconds = |name| claim(&payload, name)?.as_f64().map(|seconds| seconds as u64);
        let subject = payload.get("sub")?.as_str().filter(|subject| (1..=255).contains(&subject.len()))?;
        let expires = UNIX_EPOCH.checked_add(Duration::from_secs(seconds("exp")?))?;
        let mut claims = LoginClaims::new(settings.issuer.clone(), subject.to_owned(), expires);
        claims.issued_s = seconds("iat").unwrap_or(0);
        let name = settings.groups_claim();
        let is_elsewhere = payload.get("_claim_names").is_some_and(|names| names.get(name).is_some());
        claims.groups_claim = match is_elsewhere || name == "groups" && payload.get("hasgroups").is_some() {
            true => GroupsClaim::Withheld(format!(
                "the provider has left out the claim `{name}`, as Entra does for a person with too many groups"
            )),
            false => GroupsClaim::Absent,
        };
        settings.take(&payload, &mut claims);
        let audience = payload.get("aud")?;
        let mut audiences = audience.as_array().map_or(std::slice::from_ref(audience), Vec::as_slice).iter();
        let is_access_token = kind.is_some_and(|kind| kind.to_ascii_lowercase().ends_with("at+jwt"))
            || !audiences.any(|own| settings.client_ids().any(|id| own == id));
        Some(Self { payload, claims, is_access_token })
    }

    /// Returns the claims with those of UserInfo, or `None` if that adds nothing.
    pub(super) async fn completed(&self, provider: &Provider, access_token: &str) -> Option<LoginClaims> {
        let (settings, mut claims) = (&provider.settings, self.claims.clone());
        if claims.groups_claim == GroupsClaim::Given && settings.name_in(&self.payload).is_some() {
            return None;
        }
        match provider.user_info(access_token).await {
            // OpenID Connect Core, 5.3.2.
            Ok(info) => {
                settings.take(&info.filter(|info| info.get("sub") == self.payload.get("sub"))?, &mut claims)
            }
            Err(reason) if claims.groups_claim == GroupsClaim::Absent => {
                claims.groups_claim =
                    GroupsClaim::Withheld(format!("the request for UserInfo failed: {reason}"));
            }
            Err(_) => return None,
        }
        settings.take(&self.payload, &mut claims);
        (claims.groups_claim != self.claims.groups_claim || claims.name != self.claims.name).then_some(claims)
    }
}

type Completed = Arc<OnceCell<LoginClaims>>;

/// The completed claims of access tokens, by the digests of the tokens.
#[derive(Default)]
pub(super) struct Remembered(Mutex<HashMap<Vec<u8>, (SystemTime, Completed)>>);

impl Remembered {
    /// Returns the claims of a token that a request carries.
    pub(super) async fn claims(&self, provider: &Provider, verified: Verified, token: &str) -> LoginClaims {
        if !verified.is_access_token || verified.claims.groups_claim == GroupsClaim::Given {
            return verified.claims;
        }
        let (key, now) = (digest(&SHA256, token.as_bytes()).as_ref().to_vec(), SystemTime::now());
        let completed = {
            let mut all = self.0.lock();
            if all.get(&key).is_none_or(|(end, _)| *end <= now) {
                let is_full = all.len() >= REMEMBERED_MAX;
                all.retain(|_, (end, _)| !is_full && now < *end);
            }
            Arc::clone(
                &all.entry(key.clone()).or_insert_with(|| (now + REMEMBERED_FOR, Completed::default())).1,
            )
        };
        let ask =
            async || verified.completed(provider, token).await.unwrap_or_else(|| verified.claims.clone());
        let claims = completed.get_or_init(ask).await.clone();
        // A provider that has failed is asked again sooner.
        if claims.groups_claim != GroupsClaim::Given
            && let Some((end, _)) = self.0.lock().get_mut(&key)
        {
            *end = (now + REMEMBERED_FOR / 30).min(*end);
        }
        claims
    }
}
