//! Single sign-on: a login that a person confirms in a browser, and that a file keeps for later programs.

use std::{
    fs::{File, OpenOptions},
    io::{self, Read as _, Seek as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use hyper::{
    Method,
    header::{CONTENT_TYPE, HeaderValue},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    Client, Error,
    client::{TEXT_BYTES_MAX, json},
};

/// The seconds before its end from which a token is renewed.
const RENEW_BEFORE_S: u64 = 30;

/// A login that waits for a person.
#[derive(Deserialize, derive_more::Debug)]
#[debug("DeviceLogin {{ user_code: {user_code:?}, .. }}")]
#[non_exhaustive]
pub struct DeviceLogin {
    device_code: String,
    /// The code that the person enters or compares.
    pub user_code: String,
    /// The page on which that happens.
    pub verification_uri: String,
    /// The same page with the code filled in.
    pub verification_uri_complete: Option<String>,
    interval: Option<u64>,
    expires_in: u64,
}

#[derive(Clone, Deserialize, Serialize)]
struct Tokens {
    token: String,
    refresh_token: Option<String>,
    /// Seconds from `received_s` on.
    expires_in: u64,
    #[serde(default = "now_s")]
    received_s: u64,
}

impl Tokens {
    fn lasts(&self, seconds: u64) -> bool {
        now_s() + seconds < self.received_s.saturating_add(self.expires_in)
    }
}

fn now_s() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Whether the server or its provider is away, and may be back for the next request.
fn is_passing(error: &Error) -> bool {
    error.is_unreachable() || matches!(error, Error::Refused(problem) if problem.status == 503)
}

pub(crate) struct SavedLogin {
    path: PathBuf,
    tokens: tokio::sync::Mutex<Option<Tokens>>,
}

/// Opens the file of a login, which only its owner may read. It is locked: a refresh token may serve only once.
fn open(path: &Path, creates: bool) -> io::Result<File> {
    let file = OpenOptions::new().read(true).write(true).create(creates).mode(0o600).open(path)?;
    file.lock()?;
    Ok(file)
}

fn write(mut file: File, tokens: &Tokens) -> io::Result<()> {
    let text = serde_json::to_vec(tokens)?;
    file.rewind()?;
    file.write_all(&text)?;
    file.set_len(text.len() as u64)
}

impl Client {
    /// Returns the client that sends the token of the login in a file, and renews it there.
    #[must_use]
    pub fn with_login(mut self, file: PathBuf) -> Self {
        self.login = Some(Arc::new(SavedLogin { path: file, tokens: tokio::sync::Mutex::default() }));
        self
    }

    /// Begins a login.
    ///
    /// # Errors
    ///
    /// If the server has no single sign-on, or it or its provider cannot be reached.
    pub async fn begin_login(&self) -> Result<DeviceLogin, Error> {
        self.post("/v1/login/device", &json!({})).await
    }

    /// Waits until the person has confirmed a login, and saves it in a file.
    ///
    /// # Errors
    ///
    /// If the person refuses, the code expires, or the file cannot be written.
    pub async fn finish_login(&self, login: &DeviceLogin, file: &Path) -> Result<(), Error> {
        let (mut pause_s, end_s) =
            (login.interval.unwrap_or(5).max(1), now_s().saturating_add(login.expires_in));
        let tokens = loop {
            tokio::time::sleep(Duration::from_secs(pause_s)).await;
            match self.post("/v1/login/token", &json!({ "device_code": login.device_code })).await {
                Err(Error::Refused(problem)) if problem.code == "authorization_pending" => {}
                Err(Error::Refused(problem)) if problem.code == "slow_down" => pause_s += 5,
                // RFC 8628, 3.5.
                Err(error) if is_passing(&error) && now_s() + 2 * pause_s < end_s => pause_s *= 2,
                other => break other?,
            }
        };
        open(file, true)
            .and_then(|file| write(file, &tokens))
            .map_err(|source| Error::File { path: file.to_owned(), source })
    }

    /// Returns the current token of the [login](Client::with_login), if there is one.
    ///
    /// # Errors
    ///
    /// If its file cannot be read, or the token has expired and cannot be renewed.
    pub async fn login_token(&self) -> Result<Option<String>, Error> {
        let Some(SavedLogin { path, tokens }) = self.login.as_deref() else { return Ok(None) };
        let mut known = tokens.lock().await;
        if let Some(tokens) = known.as_ref().filter(|tokens| tokens.lasts(RENEW_BEFORE_S)) {
            return Ok(Some(tokens.token.clone()));
        }
        let unreadable = |source| Error::File { path: path.clone(), source };
        let (mut file, mut text) = (open(path, false).map_err(unreadable)?, String::new());
        file.read_to_string(&mut text).map_err(unreadable)?;
        let mut tokens: Tokens = serde_json::from_str(&text).map_err(|error| unreadable(error.into()))?;
        if let Some(refresh_token) = tokens.refresh_token.as_ref().filter(|_| !tokens.lasts(RENEW_BEFORE_S)) {
            match self.post("/v1/login/token", &json!({ "refresh_token": refresh_token })).await {
                Ok(renewed) => {
                    write(file, &renewed).map_err(unreadable)?;
                    tokens = renewed;
                }
                Err(Error::Refused(mut problem)) if problem.code == "login_refused" && !tokens.lasts(0) => {
                    problem.detail =
                        format!("the login has expired, and cannot be renewed: {}", problem.detail);
                    (problem.status, problem.code) = (401, "unauthorized".to_owned());
                    problem.hint = Some("`genomdb login --host URL` logs in".to_owned());
                    return Err(Error::Refused(problem));
                }
                Err(error) if !tokens.lasts(0) => return Err(error),
                Err(_) => {}
            }
        }
        Ok(Some(known.insert(tokens).token.clone()))
    }

    /// Returns the name and the role under which the server knows the client.
    ///
    /// # Errors
    ///
    /// If the server cannot be reached or refuses.
    pub async fn user(&self) -> Result<(String, String), Error> {
        #[derive(Deserialize)]
        struct User {
            name: String,
            role: String,
        }
        let (response, lease) = self.send(self.request(Method::GET, "/v1/user", Vec::new())?).await?;
        json(response, lease, TEXT_BYTES_MAX).await.map(|User { name, role }| (name, role))
    }

    async fn post<T: for<'de> Deserialize<'de>>(&self, path: &str, body: &Value) -> Result<T, Error> {
        let mut request = self.request(Method::POST, path, body.to_string().into_bytes())?;
        request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        let (response, lease) = self.connections.send(request).await?;
        json(response, lease, TEXT_BYTES_MAX).await
    }
}
