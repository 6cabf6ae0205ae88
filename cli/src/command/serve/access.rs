//! Production, single sign-on, and the warning of a server that has less protection than it seems to.

use std::time::Duration;

use genomdb_engine::Node;
use genomdb_server::http::{AccessOptions, Oidc, OidcError};

use super::settings::{FurtherSettings, Settings};

const RETRY_AFTER: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub(super) enum AccessError {
    #[error("{0} needs {1}")]
    Missing(&'static str, &'static str),
    #[error(transparent)]
    Oidc(#[from] OidcError),
    #[error(
        "this database is in production; start every node with --production, or run ALTER DATABASE SET production = 'off'"
    )]
    NotForProduction,
}

/// Checks that the settings have the protection which they promise, and warns if tokens keep nobody out.
pub(super) fn options(settings: &Settings, further: &FurtherSettings) -> Result<AccessOptions, AccessError> {
    let authentication = settings.http.as_ref().map(|http| http.authentication);
    let has_certificates = settings.cluster_tls.as_ref().is_some_and(|(_, is_optional)| !is_optional);
    let needs = [
        (further.oidc.is_some() && authentication == Some(false), "oidc", "--auth on"),
        (further.is_production && authentication == Some(false), "--production", "--auth on"),
        (
            further.is_production && !has_certificates,
            "--production",
            "--cluster-tls, without --cluster-tls-optional",
        ),
        (
            further.is_production && settings.node.storage.disk.keys().is_none(),
            "--production",
            "--encryption-key-file",
        ),
    ];
    if let Some((_, setting, needed)) = needs.into_iter().find(|(is_missing, ..)| *is_missing) {
        return Err(AccessError::Missing(setting, needed));
    }
    if authentication == Some(true) && !has_certificates {
        eprintln!(
            "warning: whoever reaches the port of --listen needs no token, and can create one with --connect; \
             --cluster-tls prevents that, and --production requires it"
        );
    }
    let mut options = AccessOptions::default();
    (options.oidc, options.is_production) =
        (further.oidc.clone().map(Oidc::new).transpose()?, further.is_production);
    Ok(options)
}

/// Once the catalog can be read: marks it as one for production, or ends if it is one and this node is not.
pub(super) async fn refusal(node: &Node, is_production: bool) -> AccessError {
    loop {
        let is_refused = match is_production {
            true => node.enter_production().await.map(|()| false),
            false => node.catalog().await.map(|catalog| catalog.lifecycle.policy.is_production),
        };
        match is_refused {
            Ok(true) => return AccessError::NotForProduction,
            Ok(false) => return std::future::pending().await,
            Err(_) => tokio::time::sleep(RETRY_AFTER).await,
        }
    }
}
