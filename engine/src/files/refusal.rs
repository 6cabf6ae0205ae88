//! The errors of object stores and web servers, in short and with their reasons.

use std::{io, iter};

use object_store::Error;

use super::{remote_url::Service, variables::CREDENTIALS};

/// The text before the status in the error of a response.
const BEFORE_STATUS: &str = "status code: ";

/// Returns the message of the innermost cause; the errors around it only describe the request.
pub(super) fn innermost(error: &(dyn std::error::Error + 'static)) -> String {
    iter::successors(Some(error), |error| error.source()).last().map_or_else(String::new, ToString::to_string)
}

pub(super) fn not_found() -> io::Error {
    io::Error::new(io::ErrorKind::NotFound, "there is no such file")
}

/// Returns the status of the response that an error is about.
pub(super) fn status(error: &Error) -> Option<u16> {
    innermost(error).split_once(BEFORE_STATUS)?.1.get(..3)?.parse().ok()
}

/// Returns the status of a response, with the code and the message in its body. The rest may repeat a secret.
fn reason(cause: &str) -> Option<String> {
    let (status, body) = cause.split_once(BEFORE_STATUS)?.1.split_once(':')?;
    let element = |name: &str| {
        let text = body.split_once(&format!("<{name}>"))?.1.split(['<', '\n']).next()?.trim();
        Some(text.replace("&apos;", "'").replace("&#39;", "'").replace("&quot;", "\""))
            .filter(|text| !text.is_empty())
    };
    // The service that issues Google's tokens responds in JSON.
    let json: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    let of_json = json.get("error_description").and_then(|text| text.as_str()).map(str::to_owned);
    let parts = [
        Some(status.to_owned()),
        element("Code"),
        element("Details").or_else(|| element("Message")),
        of_json,
    ];
    Some(Vec::from_iter(parts.into_iter().flatten()).join(": "))
}

/// Shortens the error of a request. `anonymous` is the service, if the request had no credentials.
pub(super) fn explained(error: &Error, anonymous: Option<Service>) -> io::Error {
    let cause = innermost(error);
    let reason = reason(&cause);
    // The error codes of S3 and of Azure.
    if ["InvalidObjectState", "BlobArchived"]
        .iter()
        .any(|code| reason.as_ref().is_some_and(|own| own.contains(code)))
    {
        return io::Error::other("the object is archived; restore it first");
    }
    let example = match anonymous {
        Some(Service::S3) => Some("AWS_ACCESS_KEY_ID"),
        Some(Service::Google) => Some("GOOGLE_APPLICATION_CREDENTIALS"),
        Some(Service::Azure) => Some("AZURE_STORAGE_KEY"),
        Some(Service::Web) | None => None,
    };
    match error {
        Error::NotFound { .. } => not_found(),
        _ if matches!(error, Error::Unauthenticated { .. }) || matches!(status(error), Some(401 | 403)) => {
            let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
            let hint = example.map(|name| {
                format!("; credentials come from the environment, such as {name}, or see {CREDENTIALS}")
            });
            let message = format!("access is denied{reason}{}", hint.unwrap_or_default());
            io::Error::new(io::ErrorKind::PermissionDenied, message)
        }
        _ => io::Error::other(reason.map_or(cause, |reason| format!("the server responded {reason}"))),
    }
}
