//! A pipe from a thread of this process, for a load of bytes that are computed.

use std::{
    io::{self, BufWriter, Read, Write},
    sync::mpsc::{self, Receiver, SyncSender},
    thread,
};

/// The bytes that pass between the threads at once.
const CHUNK_BYTES: usize = 256 << 10;

/// Runs `produce` on a thread of its own while `consume` reads what it writes, and returns both results. Writes fail once
/// `consume` has returned. If `produce` fails, reads fail instead of ending.
pub(crate) fn pipe<P: Send, E: Send, C>(
    produce: impl FnOnce(&mut dyn Write) -> Result<P, E> + Send,
    consume: impl FnOnce(Box<dyn Read + Send>) -> C,
) -> (Result<P, E>, C) {
    let (sender, chunks) = mpsc::sync_channel(8);
    thread::scope(|scope| {
        let producer = scope.spawn(move || {
            let mut writer = BufWriter::with_capacity(CHUNK_BYTES, PipeWriter(sender));
            let produced = produce(&mut writer)?;
            // A consumer that has left knows why.
            let _left = writer.flush().map(|()| writer.get_ref().0.send(Vec::new()));
            Ok(produced)
        });
        let consumed =
            consume(Box::new(PipeReader { chunks, chunk: io::Cursor::default(), has_ended: false }));
        (producer.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), consumed)
    })
}

struct PipeWriter(SyncSender<Vec<u8>>);

impl Write for PipeWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !bytes.is_empty() {
            self.0.send(bytes.to_vec()).map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads chunks up to an empty one, which marks the end.
struct PipeReader {
    chunks: Receiver<Vec<u8>>,
    chunk: io::Cursor<Vec<u8>>,
    has_ended: bool,
}

impl Read for PipeReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !self.has_ended && self.chunk.position() == self.chunk.get_ref().len() as u64 {
            let chunk = self.chunks.recv().map_err(|_| io::Error::other("its writer has failed"))?;
            (self.has_ended, self.chunk) = (chunk.is_empty(), io::Cursor::new(chunk));
        }
        self.chunk.read(buffer)
    }
}
