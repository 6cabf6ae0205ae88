//! Sends files to be loaded into a table.

use std::path::Path;

use bytes::{Bytes, BytesMut};
use futures_util::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use tokio::{fs::File, io::AsyncReadExt as _};

use crate::{Error, connection::Body};

/// The bytes that are read at once.
const CHUNK_BYTES: usize = 256 << 10;
/// All but the unreserved characters of RFC 3986 § 2.3.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The target and the options of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// The table; created if there is none. Empty is the usual table for the kind of the file.
    pub table: String,
    /// Its dataset; none is the default one.
    pub dataset: Option<String>,
    /// The name of the source.
    pub name: Option<String>,
    /// The sample of every read, regardless of its read group.
    pub sample: Option<String>,
    /// Loads the file even if the table has the same content already.
    pub force: bool,
}

/// The report of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct Loaded {
    /// The name of the source.
    pub source: String,
    /// The records of the file.
    pub records: u64,
    /// Bytes that were stored.
    pub stored_bytes: u64,
    /// The time of the load in milliseconds.
    pub elapsed_ms: u64,
}

/// The whole report of a load.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct LoadReport {
    /// The source and its metrics.
    #[serde(flatten)]
    pub loaded: Loaded,
    /// The table.
    pub table: String,
    warnings: Vec<Violation>,
    set_aside: u64,
    set_aside_table: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Violation {
    reason: String,
    count: u64,
}

impl LoadReport {
    /// Returns the warnings, in one line each.
    pub fn warnings(&self) -> Vec<String> {
        let violations = self.warnings.iter().map(|Violation { reason, count }| match count {
            1 => reason.clone(),
            _ => format!("{reason} ({count} times)"),
        });
        let rejected = self
            .set_aside_table
            .iter()
            .map(|table| format!("{} rejected, see table `{table}`", self.set_aside));
        violations.chain(rejected).map(|warning| format!("{}: {warning}", self.loaded.source)).collect()
    }
}

impl Load {
    /// Creates a load into a table, without options.
    pub fn into_table(table: impl Into<String>) -> Self {
        Self { table: table.into(), ..Self::default() }
    }

    /// Returns the path and the query string of the request.
    pub(crate) fn path(&self, options: &[(String, String)]) -> String {
        let own = [
            ("table", Some(self.table.as_str()).filter(|table| !table.is_empty())),
            ("dataset", self.dataset.as_deref()),
            ("name", self.name.as_deref()),
            ("sample", self.sample.as_deref()),
            ("force", self.force.then_some("true")),
        ];
        let own = own.into_iter().filter_map(|(key, value)| Some((key, value?)));
        let all = own.chain(options.iter().map(|(key, value)| (key.as_str(), value.as_str())));
        let encoded = |text| utf8_percent_encode(text, ESCAPED);
        let pairs: Vec<_> = all.map(|(key, value)| format!("{}={}", encoded(key), encoded(value))).collect();
        format!("/v1/load?{}", pairs.join("&"))
    }
}

/// Returns a file as the body of a request, read as fast as it is sent.
pub(crate) async fn body(path: &Path) -> Result<Body, Error> {
    let file = File::open(path).await.map_err(|source| Error::File { path: path.to_owned(), source })?;
    let chunks = stream::try_unfold(file, |mut file| async {
        let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
        let count = file.read_buf(&mut chunk).await?;
        Ok::<_, std::io::Error>((count > 0).then(|| (Bytes::from(chunk), file)))
    });
    Ok(StreamBody::new(chunks.map(|chunk| chunk.map(Frame::data))).boxed_unsync())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_are_in_the_query_string() {
        assert_eq!(Load::into_table("reads").path(&[]), "/v1/load?table=reads");
        let load = Load { name: Some("a b&c=é".to_owned()), force: true, ..Load::into_table("t") };
        assert_eq!(load.path(&[]), "/v1/load?table=t&name=a%20b%26c%3D%C3%A9&force=true");
        assert_eq!(Load::into_table("a-b.c_d~+%/").path(&[]), "/v1/load?table=a-b.c_d~%2B%25%2F");
    }
}
