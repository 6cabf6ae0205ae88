//! The bytes of a file that may be compressed, whatever its format.

use std::io::{self, BufRead, Read};

use flate2::bufread::MultiGzDecoder;

use crate::{byte_stream::Compression, detect::compression_of};

/// Returns the bytes of a file; decompressed if it is gzip, BGZF or zstd.
///
/// # Errors
///
/// If its first bytes cannot be read.
pub fn decompressed<'a>(mut file: impl BufRead + 'a) -> io::Result<Box<dyn Read + 'a>> {
    Ok(match compression_of(file.fill_buf()?) {
        Compression::None => Box::new(file),
        Compression::Gzip | Compression::Bgzf => Box::new(MultiGzDecoder::new(file)),
        Compression::Zstd => Box::new(zstd::Decoder::with_buffer(file)?),
    })
}
