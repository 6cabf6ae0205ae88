//! Keeps users' text from steering the terminal: escape sequences could hide lines, or type for the reader.

use std::io::{self, Write};

/// The text printed in place of a control character.
const REPLACEMENT: &[u8] = "·".as_bytes();
/// First byte of the control characters U+0080 to U+009F, and of other characters.
const LEAD: u8 = 0xc2;

/// Passes UTF-8 on, and of its control characters only line feeds and tabs.
pub(super) struct ControlFilter<W> {
    output: W,
    /// Whether the output is a terminal; a file gets the text as it is.
    is_terminal: bool,
    /// Whether [`LEAD`] was the last byte, and waits for the next.
    has_lead: bool,
}

impl<W: Write> ControlFilter<W> {
    pub(super) const fn new(output: W, is_terminal: bool) -> Self {
        Self { output, is_terminal, has_lead: false }
    }
}

impl<W: Write> Write for ControlFilter<W> {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        if !self.is_terminal {
            return self.output.write(new);
        }
        let mut plain = Vec::with_capacity(new.len() + 1);
        for &byte in new {
            match byte {
                0x80..=0x9f if self.has_lead => plain.extend_from_slice(REPLACEMENT),
                _ => {
                    if self.has_lead {
                        plain.push(LEAD);
                    }
                    match byte {
                        LEAD => {}
                        b'\n' | b'\t' => plain.push(byte),
                        _ if byte.is_ascii_control() => plain.extend_from_slice(REPLACEMENT),
                        _ => plain.push(byte),
                    }
                }
            }
            self.has_lead = byte == LEAD;
        }
        self.output.write_all(&plain)?;
        Ok(new.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, piece: usize) -> String {
        let mut written = Vec::new();
        let mut control_filter = ControlFilter::new(&mut written, true);
        text.as_bytes().chunks(piece).for_each(|piece| control_filter.write_all(piece).unwrap());
        String::from_utf8(written).unwrap()
    }

    #[test]
    fn what_a_terminal_obeys_is_not_printed() {
        for piece in 1..5 {
            assert_eq!(shown("a\tb\nc\r\x1b[2Jd\u{9b}e\x07\x7f", piece), "a\tb\nc··[2Jd·e··");
            assert_eq!(shown("Müller, ° ¢ 𝄞 ²\u{a0}x", piece), "Müller, ° ¢ 𝄞 ²\u{a0}x");
        }
    }
}
