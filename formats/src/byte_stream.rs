//! The inflated bytes of a file, handed out in contiguous pieces; it knows no format.
//!
//! Bytes come in chunks (a few BGZF blocks, a read of a plain file). A piece that is within one chunk is
//! lent in place; one that crosses chunks is put together first. No length that a file claims is ever
//! allocated: a piece grows only with the bytes that are really there. A text with a byte-order mark, which no
//! other format begins with, comes out as UTF-8 without it.

use std::{io::Read, ops::Range, sync::Arc};

use flate2::bufread::MultiGzDecoder;

use crate::{
    FormatError, LineEnds, bgzf,
    source::Input,
    text::{Mark, TextError, Utf16Decoder},
};

/// A run of inflated bytes. The buffer is reused, so only its first `length` bytes count.
#[derive(Debug, Default)]
pub(crate) struct Chunk {
    pub(crate) bytes: Vec<u8>,
    pub(crate) length: usize,
}

impl Chunk {
    fn filled(&self) -> &[u8] {
        self.bytes.get(..self.length).unwrap_or_default()
    }
}

/// How a file is compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compression {
    None,
    Gzip,
    Bgzf,
    Zstd,
}

enum Chunks {
    /// A plain file, or one that a single thread inflates as it is read.
    Stream(Box<dyn Read + Send>),
    Bgzf(bgzf::Reader),
}

/// The inflated bytes of a file.
pub(crate) struct ByteStream {
    file: Arc<str>,
    chunks: Chunks,
    chunk: Chunk,
    /// How many bytes of the chunk have been handed out.
    at: usize,
    /// Present if the bytes are UTF-16.
    utf16: Option<Utf16Decoder>,
    /// `\n`, or `\r` in a text of an old Macintosh.
    line_end: u8,
    /// A piece that crosses chunks.
    joined: Vec<u8>,
    /// Whether the file ended within a line.
    breaks_off: bool,
    /// Whether the last part that was handed out is not the end of its line.
    is_within_line: bool,
    /// The endings of the first line, and of the last one that is not blank.
    ends: Option<[&'static [u8]; 2]>,
    /// The blank lines at the end of the file.
    blank_end: Vec<u8>,
}

impl ByteStream {
    /// Bytes that are read from a plain file at once.
    const STREAM_CHUNK_BYTES: usize = 256 << 10;
    /// The most bytes of blank lines at the end of a file that are remembered.
    const BLANK_END_BYTES_MAX: usize = 64 << 10;

    /// Inflates a source with up to `threads` threads in addition to the caller's.
    pub(crate) fn new(input: Input, compression: Compression, threads: usize) -> Result<Self, FormatError> {
        let file = input.name.clone();
        let chunks = match compression {
            Compression::None => Chunks::Stream(Box::new(input)),
            Compression::Gzip => {
                let buffered = std::io::BufReader::with_capacity(Self::STREAM_CHUNK_BYTES, input);
                Chunks::Stream(Box::new(MultiGzDecoder::new(buffered)))
            }
            Compression::Zstd => {
                let decoder = zstd::Decoder::new(input);
                Chunks::Stream(Box::new(
                    decoder.map_err(|source| FormatError::Io { file: file.clone(), source })?,
                ))
            }
            Compression::Bgzf => Chunks::Bgzf(bgzf::Reader::new(input, threads)?),
        };
        let (chunk, joined) = (Chunk::default(), Vec::new());
        let (utf16, breaks_off, ends, blank_end) = (None, false, None, Vec::new());
        let mut stream = Self {
            file,
            chunks,
            chunk,
            at: 0,
            utf16,
            line_end: b'\n',
            joined,
            breaks_off,
            is_within_line: false,
            ends,
            blank_end,
        };
        stream.begin()?;
        Ok(stream)
    }

    /// Reads the first chunk, which tells the encoding and the ends of lines.
    fn begin(&mut self) -> Result<(), FormatError> {
        self.next_chunk()?;
        match Mark::split(self.chunk.filled()) {
            (Mark::Utf16(order), text) => {
                let mut decoder = Utf16Decoder::new(order);
                let mut decoded = Vec::new();
                decoder.decode(text, &mut decoded).map_err(|error| self.text_error(&error))?;
                self.utf16 = Some(decoder);
                self.chunk = Chunk { length: decoded.len(), bytes: decoded };
            }
            (Mark::Utf32, _) => return Err(self.text_error(&TextError::Utf32)),
            (Mark::None | Mark::Utf8, text) => self.at = self.chunk.length - text.len(),
        }
        self.line_end = line_end(self.chunk.filled());
        Ok(())
    }

    fn text_error(&self, error: &TextError) -> FormatError {
        let (file, reason) = (self.file.clone(), error.to_string());
        FormatError::Container { file, place: "text", offset: None, reason }
    }

    /// Returns the name of the file.
    pub(crate) fn file(&self) -> &Arc<str> {
        &self.file
    }

    /// Returns the next `length` bytes; fewer only where the file ends.
    #[inline]
    pub(crate) fn take(&mut self, length: usize) -> Result<&[u8], FormatError> {
        let end = self.at.checked_add(length).filter(|&end| end <= self.chunk.length);
        if let Some(end) = end {
            let start = std::mem::replace(&mut self.at, end);
            return Ok(self.chunk.bytes.get(start..end).unwrap_or_default());
        }
        self.take_joined(length)
    }

    #[cold]
    fn take_joined(&mut self, length: usize) -> Result<&[u8], FormatError> {
        self.joined.clear();
        loop {
            let rest = self.chunk.filled().get(self.at..).unwrap_or_default();
            let wanted = length - self.joined.len();
            let part = rest.get(..wanted).unwrap_or(rest);
            self.joined.extend_from_slice(part);
            self.at += part.len();
            if self.joined.len() == length || !self.next_chunk()? {
                return Ok(&self.joined);
            }
        }
    }

    /// Copies the next bytes, as many as are at hand; none where the file ends.
    pub(crate) fn read(&mut self, out: &mut [u8]) -> Result<usize, FormatError> {
        if self.peek()?.is_none() {
            return Ok(0);
        }
        let rest = self.chunk.filled().get(self.at..).unwrap_or_default();
        let length = rest.len().min(out.len());
        for (out, byte) in out.iter_mut().zip(rest) {
            *out = *byte;
        }
        self.at += length;
        Ok(length)
    }

    /// Returns the next line without its `\n` or `\r\n`; `None` where the file ends.
    ///
    /// A line that no `\n` ends is complete if the file ends there. Blank lines at the end, which editors leave,
    /// are none. Gives up on a line of more than `length_max` bytes.
    pub(crate) fn line(&mut self, length_max: usize) -> Result<Option<&[u8]>, FormatError> {
        self.line_or_part(length_max, false)
    }

    /// As [`ByteStream::line`] for a FASTA, but a long line of bases comes in parts; see [`ByteStream::is_within_line`].
    pub(crate) fn line_part(&mut self, length_max: usize) -> Result<Option<&[u8]>, FormatError> {
        self.line_or_part(length_max, true)
    }

    /// Tells whether the last line was only a part, so that the next one continues it.
    pub(crate) fn is_within_line(&self) -> bool {
        self.is_within_line
    }

    #[inline]
    fn line_or_part(&mut self, length_max: usize, may_cut: bool) -> Result<Option<&[u8]>, FormatError> {
        let Some(span) = self.find_line(length_max, may_cut)? else { return Ok(None) };
        let (line, end) = self.line_at(&span);
        if line.first().is_none_or(u8::is_ascii_whitespace) && line.trim_ascii().is_empty() {
            let line = line.to_vec();
            let blank = self.blank_lines_at_end([&line[..], end].concat())?;
            self.joined = line;
            let Some(blank) = blank else { return Ok(Some(&self.joined)) };
            self.blank_end = blank;
            return Ok(None);
        }
        self.ends = Some([self.ends.map_or(end, |[first, _]| first), end]);
        Ok(Some(self.line_at(&span).0))
    }

    /// Returns the line endings of the text so far.
    pub(crate) fn line_ends(&self) -> LineEnds {
        let Some([first, last]) = self.ends else { return LineEnds::default() };
        LineEnds {
            line: if first.is_empty() { b"\n" } else { first },
            last: [last, &self.blank_end].concat(),
        }
    }

    /// Tells whether the last line had no end.
    pub(crate) fn breaks_off(&self) -> bool {
        self.breaks_off
    }

    /// Returns the line that was found last, and its ending.
    #[inline]
    fn line_at(&self, span: &Line) -> (&[u8], &'static [u8]) {
        let line = match span {
            Line::Lent(range) => self.chunk.bytes.get(range.clone()).unwrap_or_default(),
            Line::Joined => &self.joined,
        };
        let stripped = line.strip_suffix(b"\r");
        let end: &[u8] = match (stripped.is_some(), self.breaks_off) {
            (true, true) => b"\r",
            (false, true) => b"",
            (true, false) => b"\r\n",
            (false, false) if self.line_end == b'\r' => b"\r",
            (false, false) => b"\n",
        };
        (stripped.unwrap_or(line), end)
    }

    /// Takes the empty lines that follow a `blank` one; returns all of them if the file ends there.
    fn blank_lines_at_end(&mut self, mut blank: Vec<u8>) -> Result<Option<Vec<u8>>, FormatError> {
        while let Some(byte) = self.peek()? {
            if byte != b'\n' && byte != b'\r' {
                return Ok(None);
            }
            blank.extend((blank.len() < Self::BLANK_END_BYTES_MAX).then_some(byte));
            self.at += 1;
        }
        blank.truncate(Self::BLANK_END_BYTES_MAX);
        Ok(Some(blank))
    }

    fn find_line(&mut self, length_max: usize, may_cut: bool) -> Result<Option<Line>, FormatError> {
        self.is_within_line = false;
        let rest = self.chunk.filled().get(self.at..).unwrap_or_default();
        if let Some(length) = memchr::memchr(self.line_end, rest) {
            let start = self.at;
            self.at += length + 1;
            return Ok(Some(Line::Lent(start..start + length)));
        }
        self.joined.clear();
        loop {
            let rest = self.chunk.filled().get(self.at..).unwrap_or_default();
            let found = memchr::memchr(self.line_end, rest);
            let part = found.and_then(|length| rest.get(..length)).unwrap_or(rest);
            self.joined.extend_from_slice(part);
            self.at += part.len() + usize::from(found.is_some());
            if self.joined.len() > length_max {
                let reason = match length_max >> 20 {
                    0 => format!("a line is longer than {length_max} bytes"),
                    mebibytes => format!("a line is longer than {mebibytes} MiB, the limit of this format"),
                };
                let (file, place) = (self.file.clone(), "text");
                return Err(FormatError::Container { file, place, offset: None, reason });
            }
            if found.is_some() {
                return Ok(Some(Line::Joined));
            }
            if !self.next_chunk()? {
                self.breaks_off |= !self.joined.is_empty();
                return Ok(if self.joined.is_empty() { None } else { Some(Line::Joined) });
            }
            // Between two bases, neither part can be taken for a name, a blank line or an ending.
            let letters = [self.joined.first(), self.joined.last(), self.chunk.filled().first()];
            if may_cut
                && self.joined.len() >= Self::STREAM_CHUNK_BYTES
                && letters
                    .into_iter()
                    .all(|byte| byte.is_some_and(|byte| byte.is_ascii_graphic() && *byte != b'>'))
            {
                self.is_within_line = true;
                return Ok(Some(Line::Joined));
            }
        }
    }

    /// Returns the next byte without taking it; `None` where the file ends.
    pub(crate) fn peek(&mut self) -> Result<Option<u8>, FormatError> {
        loop {
            if let Some(&byte) = self.chunk.filled().get(self.at) {
                return Ok(Some(byte));
            }
            if !self.next_chunk()? {
                return Ok(None);
            }
        }
    }

    /// Replaces the chunk, all of which has been handed out; false where the file ends.
    fn next_chunk(&mut self) -> Result<bool, FormatError> {
        debug_assert_eq!(self.at, self.chunk.length);
        self.at = 0;
        loop {
            let is_more = self.read_chunk()?;
            let Some(decoder) = &mut self.utf16 else { return Ok(is_more) };
            let mut decoded = Vec::new();
            let done = match is_more {
                true => decoder.decode(self.chunk.filled(), &mut decoded),
                false => decoder.finish(),
            };
            done.map_err(|error| self.text_error(&error))?;
            self.chunk = Chunk { length: decoded.len(), bytes: decoded };
            // Half a character makes no chunk.
            if !is_more || self.chunk.length > 0 {
                return Ok(is_more);
            }
        }
    }

    fn read_chunk(&mut self) -> Result<bool, FormatError> {
        match &mut self.chunks {
            Chunks::Bgzf(reader) => reader.next(&mut self.chunk),
            Chunks::Stream(reader) => {
                if self.chunk.bytes.len() != Self::STREAM_CHUNK_BYTES {
                    self.chunk.bytes = vec![0; Self::STREAM_CHUNK_BYTES];
                }
                self.chunk.length = 0;
                self.chunk.length =
                    read(reader, &mut self.chunk.bytes).map_err(|source| stream_error(&self.file, source))?;
                Ok(self.chunk.length > 0)
            }
        }
    }
}

/// Returns the byte that ends lines: `\r` only if the first chunk has no `\n`.
fn line_end(first: &[u8]) -> u8 {
    let end = memchr::memchr2(b'\r', b'\n', first).and_then(|end| first.get(end..end + 2));
    let is_return = matches!(end, Some([b'\r', _])) && memchr::memchr(b'\n', first).is_none();
    if is_return { b'\r' } else { b'\n' }
}

/// The offset of a line.
enum Line {
    /// In the chunk.
    Lent(Range<usize>),
    /// In the buffer `joined`, for the line crosses chunks.
    Joined,
}

fn read(reader: &mut dyn Read, buffer: &mut [u8]) -> std::io::Result<usize> {
    loop {
        match reader.read(buffer) {
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

fn stream_error(file: &Arc<str>, source: std::io::Error) -> FormatError {
    use std::io::ErrorKind;
    let (file, source) = match source.downcast::<FormatError>() {
        Ok(error) => return error,
        Err(source) => (file.clone(), source),
    };
    match source.kind() {
        ErrorKind::UnexpectedEof => {
            FormatError::Truncated { file, reason: "the gzip stream is truncated".into() }
        }
        // Errors of these kinds come from the inflater, never from the system.
        ErrorKind::InvalidInput | ErrorKind::InvalidData => {
            FormatError::Container { file, place: "gzip stream", offset: None, reason: source.to_string() }
        }
        _ => FormatError::Io { file, source },
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write as _};

    use super::*;
    use crate::Source;

    /// Returns the lines of a file of those bytes, packed or not, or what is wrong with it.
    fn lines(bytes: &[u8], compression: Compression) -> Result<Vec<String>, String> {
        let bytes = match compression {
            Compression::None => bytes.to_vec(),
            Compression::Zstd => zstd::encode_all(bytes, 0).unwrap(),
            Compression::Gzip => {
                let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
                packed.write_all(bytes).unwrap();
                packed.finish().unwrap()
            }
            Compression::Bgzf => {
                let mut packed = noodles_bgzf::io::Writer::new(Vec::new());
                packed.write_all(bytes).unwrap();
                packed.finish().unwrap()
            }
        };
        let source = Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(bytes)) };
        let input = Input::open(source).map_err(|error| error.to_string())?;
        let mut stream = ByteStream::new(input, compression, 1).map_err(|error| error.to_string())?;
        let mut lines = Vec::new();
        while let Some(line) = stream.line(1 << 20).map_err(|error| error.to_string())? {
            lines.push(String::from_utf8(line.to_vec()).unwrap());
        }
        Ok(lines)
    }

    #[test]
    fn a_text_is_the_same_however_it_was_saved() {
        // Longer than a chunk, with characters of one to four bytes.
        let expected: Vec<String> = (0..60_000).map(|number| format!("{number}\tö€𝄞")).collect();
        let text = expected.join("\n");
        let utf16 = |to_bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            let text = format!("\u{feff}{text}\r\n");
            text.encode_utf16().flat_map(to_bytes).collect()
        };
        let saved = [
            text.clone().into_bytes(),
            format!("\u{feff}{}\r\n", text.replace('\n', "\r\n")).into_bytes(),
            format!("{text}\n\n\r\n\n").into_bytes(),
            format!("{text}\n   \n").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ];
        for (number, bytes) in saved.iter().enumerate() {
            for compression in [Compression::None, Compression::Gzip, Compression::Bgzf] {
                let found = lines(bytes, compression).unwrap();
                assert!(found == expected, "{number} {compression:?}: {} lines", found.len());
            }
        }
    }

    #[test]
    fn blank_lines_end_a_text_and_do_not_vanish_within_it() {
        assert_eq!(lines(b"a\n\n\nb\n\n", Compression::None).unwrap(), ["a", "", "b"]);
        assert_eq!(lines(b"a\n  \nb", Compression::None).unwrap(), ["a", "  ", "b"]);
        assert_eq!(lines(b"\n", Compression::None).unwrap(), [""; 0]);
        assert_eq!(
            lines(b"\xff\xfea", Compression::None).unwrap_err(),
            "x: text: it is damaged UTF-16, in which half a character is missing"
        );
    }
}
