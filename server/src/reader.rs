//! The reader of a response, who may take time, but not for ever.

use std::time::Duration;

use tokio::sync::mpsc;

/// The sender of the parts of a response to its reader.
///
/// A reader that takes nothing keeps its query from ending, and with it a permit, memory and rows that were
/// dropped. Over HTTP/2 the connection does not show this, as other requests use it.
pub(crate) struct Reader<T> {
    pub(crate) sender: mpsc::Sender<T>,
    /// The longest time that a part may wait.
    pub(crate) timeout: Duration,
}

impl<T> Reader<T> {
    /// Hands a part over; returns false if the reader is gone, or does not take it.
    pub(crate) async fn give(&self, part: T) -> bool {
        let taken = tokio::time::timeout(self.timeout, self.sender.send(part)).await;
        // A fast reader of a large result would keep the thread: other queries go on before the next part is made.
        tokio::task::yield_now().await;
        matches!(taken, Ok(Ok(())))
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test]
    async fn a_part_that_nobody_takes_is_given_up() {
        let (sender, mut receiver) = mpsc::channel(1);
        let reader = Reader { sender, timeout: Duration::from_millis(10) };
        assert!(reader.give(1).await);
        let second = tokio::time::timeout(Duration::from_secs(30), reader.give(2)).await;
        assert_eq!(second.ok(), Some(false));
        assert_eq!(receiver.recv().await, Some(1));
        assert!(reader.give(3).await);
        drop(receiver);
        assert!(!reader.give(4).await);
    }

    #[tokio::test]
    async fn others_go_on_between_two_parts() {
        let (sender, _receiver) = mpsc::channel(100);
        let reader = Reader { sender, timeout: Duration::from_secs(30) };
        let given = Cell::new(0);
        let large = async {
            for part in 0..100 {
                given.set(part);
                assert!(reader.give(part).await);
            }
        };
        tokio::join!(large, async { assert_eq!(given.get(), 0) });
    }
}
