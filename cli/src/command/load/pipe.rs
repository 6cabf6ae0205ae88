//! `genomdb load --follow -`: loads the SAM, VCF or FASTQ text of a pipe in batches, each a source with the header.

use std::{
    fs::File,
    io::{self, Cursor, Read},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};

use genomdb_engine::{CancelToken, FileLoad};
use genomdb_formats::Source;
use tokio::{sync::mpsc, time::Instant};

use super::{Loader, failed};
use crate::exit;

const BATCH_EVERY: Duration = Duration::from_secs(2);
const BATCH_BYTES: usize = 64 << 20;
/// The longest header or record.
const UNFINISHED_BYTES_MAX: usize = 1 << 30;

pub(super) async fn follow(loader: &Loader<'_>, path: Option<PathBuf>) -> Result<(), ExitCode> {
    // A pipe cannot be read again, so Ctrl-C does not take back what has arrived.
    let (stop, loader) =
        (&loader.cancel, Loader { template: loader.template.clone(), cancel: CancelToken::new(), ..*loader });
    let (mut chunks, mut text, mut has_ended) = (read(path), Batches::default(), false);
    let (stream, mut number) = (genomdb_engine::random::number() as u32, 0);
    while !has_ended {
        let (deadline, full) = (Instant::now() + BATCH_EVERY, text.rest.len() + BATCH_BYTES);
        while !has_ended && text.rest.len() < full && Instant::now() < deadline {
            match tokio::time::timeout_at(deadline, chunks.recv()).await {
                Ok(Some(chunk)) => text.rest.extend(chunk.map_err(failed)?),
                Ok(None) => has_ended = true,
                Err(_) => {}
            }
        }
        // A truncated last record fails alone.
        let complete = text.complete(has_ended).map_err(failed)?;
        for batch in complete.into_iter().chain(has_ended.then(|| text.take(text.rest.len())).flatten()) {
            number += 1;
            let name = format!("stream-{stream:08x}-{number}");
            let request = FileLoad { name: Some(name.clone()), force: true, ..loader.request() };
            let source = Source::Reader { name, reader: Box::new(Cursor::new(batch)) };
            loader.load(request, Some(source)).await.map_err(|error| loader.fail(&error))?;
        }
        if stop.is_cancelled() {
            return Err(ExitCode::from(exit::INTERRUPTED));
        }
    }
    Ok(())
}

/// Reads a named pipe, or standard input, on a thread that ends with the process.
fn read(path: Option<PathBuf>) -> mpsc::Receiver<io::Result<Vec<u8>>> {
    let (sender, chunks) = mpsc::channel(64);
    let copy = move |sender: &mpsc::Sender<_>| {
        let mut input: Box<dyn Read> = match path {
            Some(path) if path.is_file() || !path.try_exists()? => {
                return Err(io::Error::other(format!(
                    "`{}` is neither a directory nor a pipe",
                    path.display()
                )));
            }
            Some(path) => Box::new(File::open(path)?),
            None => Box::new(io::stdin()),
        };
        loop {
            let mut chunk = vec![0; 64 << 10];
            let length = input.read(&mut chunk)?;
            chunk.truncate(length);
            if length == 0 || sender.blocking_send(Ok(chunk)).is_err() {
                return Ok(());
            }
        }
    };
    std::thread::spawn(move || copy(&sender).or_else(|error| sender.blocking_send(Err(error))));
    chunks
}

/// Divides a text between its records.
#[derive(Default)]
struct Batches {
    header: Vec<u8>,
    /// The lines of a record; 0 until the first one begins.
    lines: usize,
    rest: Vec<u8>,
}

impl Batches {
    /// Returns the header with the records that are complete, if there are any.
    fn complete(&mut self, has_ended: bool) -> io::Result<Option<Vec<u8>>> {
        if self.rest.len() > UNFINISHED_BYTES_MAX {
            return Err(io::Error::other("the header or a record is longer than 1 GiB"));
        }
        if self.lines == 0 && !self.take_header(has_ended)? {
            return Ok(None);
        }
        let ends = self.rest.iter().zip(1..).filter(|(byte, _)| **byte == b'\n').map(|(_, end)| end);
        Ok(ends.skip(self.lines - 1).step_by(self.lines).last().and_then(|end| self.take(end)))
    }

    /// Detects the format; returns whether the header is complete.
    fn take_header(&mut self, has_ended: bool) -> io::Result<bool> {
        const VCF: &[u8] = b"##fileformat=VCF";
        let (mark, lines) = match self.rest.as_slice() {
            [] => return Ok(false),
            short if short.len() < VCF.len() && !has_ended => return Ok(false),
            [b'@', b'A'..=b'Z', b'A'..=b'Z', b'\t', ..] => (Some(&b'@'), 1),
            [b'@', ..] => (None, 4),
            text if text.starts_with(VCF) => (Some(&b'#'), 1),
            _ => {
                return Err(io::Error::other(
                    "--follow reads uncompressed FASTQ, or SAM or VCF with its header, from a pipe; put `zcat`, \
                     `samtools view -h` or `bcftools view` before it",
                ));
            }
        };
        let header = self.rest.split_inclusive(|byte| *byte == b'\n').take_while(|line| line.first() == mark);
        let length: usize = header.map(<[u8]>::len).sum();
        if length < self.rest.len() {
            (self.header, self.lines) = (self.rest.drain(..length).collect(), lines);
        }
        Ok(self.lines > 0)
    }

    fn take(&mut self, length: usize) -> Option<Vec<u8>> {
        let records = self.rest.drain(..length);
        (!records.as_slice().trim_ascii().is_empty()).then(|| [&self.header, records.as_slice()].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_divided_between_records_wherever_its_bytes_pause() {
        for (header, record) in [
            ("@HD\tVN:1.6\n@SQ\tSN:c\tLN:9\n", "r\t4\t*\n"),
            ("##fileformat=VCFv4.2\r\n#CHROM\r\n", "c\t1\r\n"),
            ("", "@read 1\nACGT\n+\n@@@@\n"),
        ] {
            let (mut text, mut found) = (Batches::default(), Vec::new());
            for byte in [header, record, record].concat().bytes() {
                text.rest.push(byte);
                found.extend(text.complete(false).unwrap());
            }
            assert_eq!(found, [[header, record].concat().as_bytes(); 2]);
        }
    }
}
