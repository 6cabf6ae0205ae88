//! The session in which a server keeps a client's settings, temporary objects and transaction.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyper::{HeaderMap, Method, StatusCode, header::HeaderValue};
use serde::Deserialize;

use crate::{
    Client, Error,
    client::{TEXT_BYTES_MAX, json, refusal, text},
};

/// The id of the session, if there is one.
#[derive(Clone, Default)]
pub(crate) struct Session(Arc<Mutex<Option<String>>>);

impl Session {
    fn id(&self) -> MutexGuard<'_, Option<String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn name_in(&self, headers: &mut HeaderMap) {
        if let Some(Ok(id)) = self.id().as_deref().map(HeaderValue::from_str) {
            headers.insert("x-genomdb-session", id);
        }
    }
}

impl Client {
    /// Runs all later statements and loads of this client and its clones in a session, unless they have one.
    ///
    /// If the server loses the session, they fail with the code `session_lost` until [`Client::end_session`].
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses.
    pub async fn begin_session(&self) -> Result<(), Error> {
        #[derive(Deserialize)]
        struct New {
            id: String,
        }
        if self.session.id().is_none() {
            let (response, lease) =
                self.send(self.request(Method::POST, "/v1/sessions", Vec::new())?).await?;
            let New { id } = json(response, lease, TEXT_BYTES_MAX).await?;
            // Of two that began at the same time, the second is never used, and expires.
            self.session.id().get_or_insert(id);
        }
        Ok(())
    }

    /// Ends the session, if there is one; its transaction is rolled back.
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses; the client has left the session all the same.
    pub async fn end_session(&self) -> Result<(), Error> {
        let Some(id) = self.session.id().take() else { return Ok(()) };
        let (response, lease) =
            self.send(self.request(Method::DELETE, &format!("/v1/sessions/{id}"), Vec::new())?).await?;
        match response.status() {
            StatusCode::NO_CONTENT | StatusCode::NOT_FOUND => {
                text(response, lease, TEXT_BYTES_MAX).await.map(drop)
            }
            _ => Err(refusal(response, lease).await),
        }
    }
}
