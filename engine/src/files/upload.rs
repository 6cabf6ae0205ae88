//! A file that is written into an object store: in parts, which are sent while the next ones are made. The store shows
//! the file when it is complete.

use std::{
    collections::VecDeque,
    io::{self, Write},
    mem,
    sync::Arc,
    time::Duration,
};

use genomdb_loader::CancelToken;
use object_store::{Error, MultipartUpload, ObjectStoreExt as _, PutPayload, Result};
use parking_lot::Mutex;
use tracing::warn;

use super::{
    client::Purpose, remote_url::RemoteUrl, request::Request, store::Store, transport::attributes_of,
    variables::Variables,
};

/// The bytes of a part.
const PART_BYTES: usize = 8 << 20;
/// The number of parts after which they become twice as large, which makes 484 GiB in all.
const PARTS_OF_A_SIZE: u32 = 2_000;
/// The bytes of a part for Cloudflare R2, whose parts must have one size; 625 GiB in all.
const EQUAL_PART_BYTES: usize = 64 << 20;
/// The most parts that S3 takes.
const PARTS_MAX: u32 = 10_000;
/// The most parts that are sent at the same time.
const PARTS_ON_THEIR_WAY_MAX: usize = 4;
/// The largest file for a store that takes no parts, as a web server.
const WHOLE_BYTES_MAX: usize = 64 << 20;
/// The longest wait for a store to throw away the parts of a file that is given up.
const ABORT_TIME_MAX: Duration = Duration::from_secs(15);

/// An unfinished file of a store. When the last clone is dropped before [`Upload::complete`], nothing of it remains.
#[derive(Clone)]
pub(crate) struct Upload(Arc<Mutex<Parts>>);

struct Parts {
    store: Store,
    has_equal_parts: bool,
    state: State,
    cancel: CancelToken,
    /// The bytes of the next part.
    next: Vec<u8>,
    sent_bytes: u64,
    sent_parts: u32,
    on_their_way: VecDeque<Request<Result<()>>>,
}

enum State {
    /// The store knows nothing of the file yet.
    New,
    TakesParts(Box<dyn MultipartUpload>),
    /// The store takes the file only as a whole.
    TakesWhole,
    /// The file is complete, or can no longer become so.
    Ended,
}

impl Upload {
    /// Prepares to write the file of an address. The store hears of it with the first bytes.
    pub(crate) fn begin(address: &str) -> io::Result<Self> {
        let url = RemoteUrl::parse(address)?;
        let invalid = |message| Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        if url.path.as_ref().is_empty() {
            return invalid("the URL names no file");
        }
        if url.url.query().is_some() {
            return invalid("a URL with a query cannot be written; write %3F for a `?` in the name");
        }
        let has_equal_parts = is_r2(address) || Variables::of_process().s3_endpoint().is_some_and(is_r2);
        let parts = Parts {
            store: Store::open(url, Purpose::Write, &None)?,
            has_equal_parts,
            state: State::New,
            cancel: CancelToken::new(),
            next: Vec::new(),
            sent_bytes: 0,
            sent_parts: 0,
            on_their_way: VecDeque::new(),
        };
        Ok(Self(Arc::new(Mutex::new(parts))))
    }

    /// Lets `cancel` end the waits for the store.
    pub(crate) fn stop_with(&self, cancel: &CancelToken) {
        self.0.lock().cancel = cancel.clone();
    }

    /// Returns the number of bytes that were written.
    pub(crate) fn written_bytes(&self) -> u64 {
        let parts = self.0.lock();
        parts.sent_bytes + parts.next.len() as u64
    }

    /// Takes back all but the first bytes, if the others were not sent yet.
    pub(crate) fn cut(&self, bytes: u64) -> io::Result<()> {
        let mut parts = self.0.lock();
        let kept = bytes.checked_sub(parts.sent_bytes).and_then(|kept| usize::try_from(kept).ok());
        let kept = kept.ok_or_else(|| io::Error::other("a part of it was sent"))?;
        parts.next.truncate(kept);
        Ok(())
    }

    /// Waits until the store has all bytes.
    pub(crate) fn flush_all(&self) -> io::Result<()> {
        self.0.lock().send_all()
    }

    /// Gives the file its name. All bytes must have been sent.
    pub(crate) fn complete(self) -> io::Result<()> {
        self.0.lock().complete()
    }
}

impl Write for Upload {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        self.0.lock().add(new)
    }

    /// Does nothing: only the last part may be small.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Parts {
    fn add(&mut self, new: &[u8]) -> io::Result<usize> {
        self.begun()?;
        let next_bytes = match self.state {
            State::TakesWhole => WHOLE_BYTES_MAX,
            _ => part_bytes(self.sent_parts, self.has_equal_parts)?,
        };
        if self.next.len() >= next_bytes {
            self.send()?;
            return self.add(new);
        }
        let taken = new.len().min(next_bytes.saturating_sub(self.next.len()));
        self.next.extend_from_slice(new.get(..taken).unwrap_or_default());
        Ok(taken)
    }

    /// Has the store accept the file.
    fn begun(&mut self) -> io::Result<()> {
        match self.state {
            State::TakesParts(_) | State::TakesWhole => return Ok(()),
            State::Ended => return Err(io::Error::other("the object store did not accept all of its parts")),
            State::New => {}
        }
        let begin = |store: Store| {
            let options = attributes_of(store.url.path.as_ref()).into();
            unless(self.cancel.clone(), async move {
                store.client.put_multipart_opts(&store.path(), options).await
            })
        };
        self.state = match self.store.first_request(begin)? {
            Ok(upload) => State::TakesParts(upload),
            Err(Error::NotImplemented { .. }) => State::TakesWhole,
            Err(error) => {
                self.state = State::Ended;
                return Err(refused(&self.store, &error));
            }
        };
        Ok(())
    }

    /// Sends the next part, as soon as few enough are on their way.
    fn send(&mut self) -> io::Result<()> {
        while self.on_their_way.len() >= PARTS_ON_THEIR_WAY_MAX {
            self.arrived()?;
        }
        let State::TakesParts(upload) = &mut self.state else {
            let message = format!(
                "a web server takes files of at most {} MiB; an object store such as s3:// takes larger ones",
                WHOLE_BYTES_MAX >> 20
            );
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
        };
        let part = mem::take(&mut self.next);
        self.sent_bytes += part.len() as u64;
        self.sent_parts += 1;
        let part = unless(self.cancel.clone(), upload.put_part(part.into()));
        self.on_their_way.push_back(Request::begin(part)?);
        Ok(())
    }

    /// Waits for the part that is on its way the longest.
    fn arrived(&mut self) -> io::Result<()> {
        let Some(part) = self.on_their_way.pop_front() else { return Ok(()) };
        let arrived = part.wait().and_then(|sent| sent.map_err(|error| refused(&self.store, &error)));
        if arrived.is_err() {
            self.give_up();
        }
        arrived
    }

    fn send_all(&mut self) -> io::Result<()> {
        self.begun()?;
        if matches!(self.state, State::TakesParts(_)) && !self.next.is_empty() {
            self.send()?;
        }
        while !self.on_their_way.is_empty() {
            self.arrived()?;
        }
        Ok(())
    }

    fn complete(&mut self) -> io::Result<()> {
        self.begun()?;
        let State::TakesParts(mut upload) = mem::replace(&mut self.state, State::Ended) else {
            let (store, path) = (Arc::clone(&self.store.client), self.store.path());
            let whole = PutPayload::from(mem::take(&mut self.next));
            let put = Request::begin(async move { store.put(&path, whole).await })?;
            return put.wait()?.map(drop).map_err(|error| refused(&self.store, &error));
        };
        let (store, path, size) = (Arc::clone(&self.store.client), self.store.path(), self.sent_bytes);
        let complete = Request::begin(async move {
            let completed = match upload.complete().await.map(drop) {
                // When the response of the store is lost, the request is repeated, and its parts are gone.
                Err(Error::NotFound { .. })
                    if store.head(&path).await.is_ok_and(|file| file.size == size) =>
                {
                    Ok(())
                }
                completed => completed,
            };
            (upload, completed)
        });
        let (upload, completed) = complete?.wait()?;
        completed.map_err(|error| {
            self.state = State::TakesParts(upload);
            refused(&self.store, &error)
        })
    }

    /// Has the store throw away what it got.
    fn give_up(&mut self) {
        // A part that arrives later would remain.
        self.on_their_way.drain(..).for_each(Request::end);
        let State::TakesParts(mut upload) = mem::replace(&mut self.state, State::Ended) else { return };
        let abort = Request::begin(async move { upload.abort().await });
        if !matches!(abort.and_then(|abort| abort.wait_for(ABORT_TIME_MAX)), Ok(Ok(()))) {
            warn!(address = %self.store.url, "parts of an incomplete upload remain in the object store");
        }
    }
}

impl Drop for Parts {
    fn drop(&mut self) {
        self.give_up();
    }
}

fn is_r2(url: &str) -> bool {
    url.split('/').nth(2).is_some_and(|host| host.ends_with(".r2.cloudflarestorage.com"))
}

/// Returns the size of the part that follows `sent` others.
fn part_bytes(sent: u32, has_equal_parts: bool) -> io::Result<usize> {
    if sent >= PARTS_MAX {
        let message =
            format!("an object has at most {PARTS_MAX} parts; write several files with PARTITION BY");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, message));
    }
    Ok(if has_equal_parts { EQUAL_PART_BYTES } else { PART_BYTES << (sent / PARTS_OF_A_SIZE) })
}

/// Does the work unless it is cancelled.
async fn unless<T>(cancel: CancelToken, work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::select! {
        done = work => done,
        () = cancel.cancelled() => Err(Error::Generic { store: "", source: "it was cancelled".into() }),
    }
}

/// Says in short why a store does not take a file.
fn refused(store: &Store, error: &Error) -> io::Error {
    match error {
        Error::NotFound { .. } => {
            io::Error::new(io::ErrorKind::NotFound, "there is no such bucket or directory")
        }
        error => store.explained(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_fit_their_store() {
        let gibibytes =
            |is_equal| (0..PARTS_MAX).map(|sent| part_bytes(sent, is_equal).unwrap()).sum::<usize>() >> 30;
        assert_eq!([gibibytes(false), gibibytes(true)], [484, 625]);
        assert_eq!(part_bytes(0, true).unwrap(), part_bytes(PARTS_MAX - 1, true).unwrap());
        assert_eq!(part_bytes(PARTS_MAX, false).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
        assert!(is_r2("https://account.r2.cloudflarestorage.com/b/x") && !is_r2("s3://b/x"));
    }
}
