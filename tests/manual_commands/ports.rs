//! The ports that the pages name, and free ones that stand for them.

use std::{
    net::TcpListener,
    ops::Range,
    sync::{Mutex, PoisonError},
};

/// The first port of nodes on the pages; that of HTTP is 80 further, as `serve` has it.
const NODES: u16 = 7400;
const HTTP_FURTHER: u16 = 80;
/// The most nodes that a page starts.
const COUNT: u16 = 5;

/// Ports that the system gives to no outgoing connection, which could take one before its node starts.
const UNASSIGNED: Range<u16> = 12_000..32_000;

/// Ports that other pages have taken: they run at the same time.
static TAKEN: Mutex<Vec<u16>> = Mutex::new(Vec::new());

/// Free ports: so many for nodes, and as many for HTTP.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ports(u16);

impl Ports {
    pub(crate) fn free() -> Self {
        let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            let first = TcpListener::bind("127.0.0.1:0").unwrap();
            let ports = Self(UNASSIGNED.start + first.local_addr().unwrap().port() % UNASSIGNED.len() as u16);
            drop(first);
            let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
            let is_apart = taken.iter().all(|other| other.abs_diff(ports.0) > HTTP_FURTHER + COUNT);
            if is_apart && ports.pairs().all(|(_, port)| is_free(port)) {
                taken.push(ports.0);
                return ports;
            }
        }
    }

    /// Returns each port of the pages with the one that stands for it.
    fn pairs(self) -> impl Iterator<Item = (u16, u16)> {
        let nodes = (0..COUNT).map(move |node| (NODES + node, self.0 + node));
        nodes.flat_map(|(page, here)| [(page, here), (page + HTTP_FURTHER, here + HTTP_FURTHER)])
    }

    /// Returns the address at which the first node listens.
    pub(crate) fn first(self) -> String {
        format!("127.0.0.1:{}", self.0)
    }

    /// Puts these ports into a text of the page; an address for all machines becomes one on loopback.
    pub(crate) fn put_into(self, text: &str) -> String {
        let text = text.replace("0.0.0.0:", "127.0.0.1:");
        self.pairs().fold(text, |text, (page, here)| text.replace(&format!(":{page}"), &format!(":{here}")))
    }

    /// Replaces the ports of this run by those of the page.
    pub(crate) fn taken_out_of(self, text: &str) -> String {
        self.pairs().fold(text.to_owned(), |text, (page, here)| {
            text.replace(&format!(":{here}"), &format!(":{page}"))
        })
    }
}
