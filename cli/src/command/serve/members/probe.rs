//! The exchange by which a node without data makes itself known, on the inter-node port, before it joins.

use std::{
    io::{self, Read as _, Write as _},
    net::{TcpListener, TcpStream, ToSocketAddrs as _},
    sync::mpsc::{self, RecvTimeoutError, TryRecvError},
    thread,
    time::Duration,
};

/// Neither TLS nor HTTP/2, and longer than the preface of HTTP/2, so a running node closes the connection.
const REQUEST: &[u8] = b"genomdb: is your data directory empty?\n";
const RESPONSE: &[u8] = b"empty\n";
const TIMEOUT: Duration = Duration::from_secs(1);
const ACCEPT_INTERVAL: Duration = Duration::from_millis(20);

/// The state of another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// The member accepts no connection; it may have data.
    Unreachable,
    /// The member has no data, and waits for a cluster.
    Empty,
    /// The member accepts connections, and does not report that it is empty.
    Running,
}

/// Probes the member at an address.
pub(super) fn state(address: &str) -> State {
    let mut resolved = address.to_socket_addrs().into_iter().flatten();
    let Some(mut stream) = resolved.find_map(|address| TcpStream::connect_timeout(&address, TIMEOUT).ok())
    else {
        return State::Unreachable;
    };
    if stream.write_all(REQUEST).is_ok() && receives(&mut stream, RESPONSE) {
        State::Empty
    } else {
        State::Running
    }
}

/// Responds to probes while `work` runs, and then closes the listener.
pub(super) fn respond_during<T>(listener: TcpListener, work: impl FnOnce() -> T) -> io::Result<T> {
    listener.set_nonblocking(true)?;
    thread::scope(|scope| {
        let (_working, ended) = mpsc::channel::<()>();
        thread::Builder::new().name("probes".to_owned()).spawn_scoped(scope, move || {
            while ended.recv_timeout(ACCEPT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                while ended.try_recv() == Err(TryRecvError::Empty)
                    && let Ok((mut stream, _)) = listener.accept()
                {
                    if receives(&mut stream, REQUEST) {
                        // A member that misses the response probes again.
                        let _missed = stream.write_all(RESPONSE);
                    }
                }
            }
        })?;
        Ok(work())
    })
}

fn receives(stream: &mut TcpStream, expected: &[u8]) -> bool {
    let mut received = vec![0; expected.len()];
    let read = stream.set_read_timeout(Some(TIMEOUT)).and_then(|()| stream.read_exact(&mut received));
    read.is_ok() && received == expected
}
