//! A file of a web server that does not support ranges: one response, copied into a temporary file as far as it is read.

use std::{
    io::{self, Write as _},
    ops::Range,
    time::Duration,
};

use bytes::Bytes;
use genomdb_storage::TempFile;
use reqwest::{Client, Response, StatusCode};
use tokio::sync::Mutex;
use url::Url;

use super::refusal::{innermost, not_found};

/// The largest file whose length the server does not state; it is copied whole before it is read.
const UNSTATED_BYTES_MAX: u64 = 64 << 30;
/// The response lasts as long as its query reads; only its pauses are limited.
const DURATION_MAX: Duration = Duration::from_hours(7 * 24);

#[derive(Debug)]
pub(super) struct Download {
    pub(super) size: u64,
    progress: Mutex<Progress>,
}

#[derive(Debug)]
struct Progress {
    response: Response,
    copy: TempFile,
    copied_bytes: u64,
}

impl Download {
    pub(super) async fn begin(client: Client, url: Url) -> io::Result<Self> {
        let response = client.get(url).timeout(DURATION_MAX).send().await.map_err(failed)?;
        match response.status() {
            StatusCode::OK => {}
            StatusCode::NOT_FOUND | StatusCode::GONE => return Err(not_found()),
            status => {
                let kind =
                    if status.is_client_error() { io::ErrorKind::InvalidInput } else { io::ErrorKind::Other };
                return Err(io::Error::new(kind, format!("the server responded {status}")));
            }
        }
        let stated = response.content_length();
        let mut progress =
            Progress { response, copy: TempFile::new_in(std::env::temp_dir())?, copied_bytes: 0 };
        if stated.is_none() && progress.copy_up_to(UNSTATED_BYTES_MAX).await? {
            let message =
                format!("the server states no length, and sent more than {} GiB", UNSTATED_BYTES_MAX >> 30);
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
        }
        Ok(Self { size: stated.unwrap_or(progress.copied_bytes), progress: Mutex::new(progress) })
    }

    pub(super) async fn read(&self, range: Range<u64>) -> io::Result<Bytes> {
        let mut progress = self.progress.lock().await;
        if !progress.copy_up_to(range.end).await? {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the response is truncated"));
        }
        let mut bytes = vec![0; usize::try_from(range.end - range.start).map_err(io::Error::other)?];
        progress.copy.read_exact_at(&mut bytes, range.start)?;
        Ok(bytes.into())
    }
}

impl Progress {
    /// Returns whether the response has that many bytes.
    async fn copy_up_to(&mut self, bytes: u64) -> io::Result<bool> {
        while self.copied_bytes < bytes {
            let Some(chunk) = self.response.chunk().await.map_err(failed)? else { return Ok(false) };
            self.copy.write_all(&chunk)?;
            self.copied_bytes += chunk.len() as u64;
        }
        Ok(true)
    }
}

fn failed(error: reqwest::Error) -> io::Error {
    io::Error::other(innermost(&error.without_url()))
}
