//! The body of `DoGet`: messages on their way to a reader who may be slow, or gone.

use std::{convert::Infallible, sync::Arc};

use axum::http::{Extensions, HeaderMap};
use bytes::Bytes;
use futures::{Stream, StreamExt as _, stream};
use http_body::Frame;
use http_body_util::StreamBody;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tonic::Status;

use super::lost;

/// The most messages that wait for a slow reader; then the query waits, too.
const MESSAGES_MAX: usize = 4;

/// Part of a body.
pub(super) enum Part {
    /// A message, in pieces that follow one another.
    Message(Vec<Bytes>),
    /// The status with which the body ends.
    End(Status),
}

/// A body of messages that are encoded already.
///
/// The body travels as an extension of a response whose own body is empty, and replaces that after `tonic`,
/// which would copy each message once more.
#[derive(Clone)]
pub(super) struct Body(Arc<Mutex<Option<axum::body::Body>>>);

impl Body {
    /// Returns a body, and the sender of its parts.
    pub(super) fn new() -> (mpsc::Sender<Part>, Self) {
        let (sender, receiver) = mpsc::channel(MESSAGES_MAX);
        let body = axum::body::Body::new(StreamBody::new(frames(receiver)));
        (sender, Self(Arc::new(Mutex::new(Some(body)))))
    }

    fn take(extensions: &mut Extensions) -> Option<axum::body::Body> {
        extensions.remove::<Self>()?.0.lock().take()
    }
}

/// Gives a response the body that was made for it.
pub(super) async fn attach_body(mut response: axum::response::Response) -> axum::response::Response {
    match Body::take(response.extensions_mut()) {
        Some(body) => response.map(|_| body),
        None => response,
    }
}

/// Returns the frames of all parts, up to the end. If the end does not come, as when the query's task
/// panicked, the result ends with an error.
fn frames(
    receiver: mpsc::Receiver<Part>,
) -> impl Stream<Item = Result<Frame<Bytes>, Infallible>> + Send + 'static {
    let parts = stream::unfold(Some(receiver), |receiver| async {
        let mut receiver = receiver?;
        let part = receiver.recv().await.unwrap_or_else(|| Part::End(lost()));
        let goes_on = matches!(part, Part::Message(_));
        Some((part, goes_on.then_some(receiver)))
    });
    parts.flat_map(|part| {
        let frames = match part {
            Part::Message(pieces) => pieces.into_iter().map(Frame::data).collect(),
            Part::End(status) => vec![Frame::trailers(trailers(&status))],
        };
        stream::iter(frames.into_iter().map(Ok))
    })
}

fn trailers(status: &Status) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    if let Err(no_header) = status.add_header(&mut trailers) {
        // The error about the headers has a plain message itself.
        trailers.clear();
        let _plain = no_header.add_header(&mut trailers);
    }
    trailers
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the status in each frame; a message has none.
    async fn of(sent: Vec<Part>) -> Vec<Option<tonic::Code>> {
        let (sender, receiver) = mpsc::channel(MESSAGES_MAX);
        for part in sent {
            sender.send(part).await.unwrap_or_else(|_| panic!("the receiver is here"));
        }
        drop(sender);
        let frames = frames(receiver).map(|frame| {
            let trailers = frame.unwrap().into_trailers().ok()?;
            Some(Status::from_header_map(&trailers).unwrap().code())
        });
        frames.collect().await
    }

    #[tokio::test]
    async fn only_the_end_ends_a_result_well() {
        use tonic::Code;
        let data = || Part::Message(vec![Bytes::from_static(b"1")]);
        assert_eq!(of(vec![data(), Part::End(Status::ok(""))]).await, [None, Some(Code::Ok)]);
        assert_eq!(of(vec![data()]).await, [None, Some(Code::Internal)]);
        let failed = Part::End(Status::cancelled("so"));
        assert_eq!(of(vec![data(), failed, data()]).await, [None, Some(Code::Cancelled)]);
    }
}
