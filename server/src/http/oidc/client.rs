//! The database as a client of the provider: the ways in which it proves who it is.

use reqwest::{RequestBuilder, header};
use url::form_urlencoded;

/// A client as it is registered at the provider.
pub(super) struct Registration {
    pub(super) id: String,
    pub(super) secret: Option<String>,
}

/// A value of `token_endpoint_auth_method`.
#[derive(Clone, Copy)]
pub(super) enum Method<'a> {
    Basic(&'a str),
    Post(&'a str),
    None,
}

impl Registration {
    /// Returns the methods to try in turn. Discovery lists those of the token endpoint for all clients, but a provider may
    /// demand one of them for this client, and take none for a device.
    pub(super) fn methods(&self, supported: Option<&[String]>) -> Vec<Method<'_>> {
        let Some(secret) = &self.secret else { return vec![Method::None] };
        let is_supported = |name: &str| supported.is_none_or(|all| all.iter().any(|own| own == name));
        let post = is_supported("client_secret_post").then_some(Method::Post(secret));
        let basic = (is_supported("client_secret_basic") || post.is_none()).then_some(Method::Basic(secret));
        [basic, post, Some(Method::None)].into_iter().flatten().collect()
    }

    /// Adds a form to a request, with exactly one method (RFC 6749 § 2.3).
    pub(super) fn post(
        &self,
        mut request: RequestBuilder,
        method: Method<'_>,
        fields: &[(&str, &str)],
    ) -> RequestBuilder {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(fields);
        let encoded = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        match method {
            Method::Basic(secret) => request = request.basic_auth(encoded(&self.id), Some(encoded(secret))),
            Method::Post(secret) => {
                _ = form.extend_pairs([("client_id", self.id.as_str()), ("client_secret", secret)])
            }
            Method::None => _ = form.append_pair("client_id", &self.id),
        }
        request.header(header::CONTENT_TYPE, "application/x-www-form-urlencoded").body(form.finish())
    }
}
