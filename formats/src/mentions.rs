//! The locations at which a text names a sample, and headers without them.

use genomdb_genome::notes::Note;

/// The lines of a VCF header that define something, and stay whatever they say.
const DEFINITIONS: [&str; 6] = ["fileformat", "contig", "INFO", "FORMAT", "FILTER", "ALT"];

/// Whether a text has a name that is no part of a longer one.
pub fn has_word(text: &[u8], name: &[u8]) -> bool {
    let is_sequence_character =
        |index: Option<usize>| index.and_then(|index| text.get(index)).is_some_and(u8::is_ascii_alphanumeric);
    memchr::memmem::find_iter(text, name).any(|start| {
        !is_sequence_character(start.checked_sub(1)) && !is_sequence_character(Some(start + name.len()))
    })
}

/// Whether a word of an unrelated file is unlikely to equal a name by chance, as `2` or `A` would.
pub fn is_distinctive(name: &str) -> bool {
    name.len() >= 3 && name.parse::<f64>().is_err()
}

pub(crate) fn is_definition(line: &[u8]) -> bool {
    let key = line.strip_prefix(b"##").and_then(|text| text.split(|byte| *byte == b'=').next());
    key.is_some_and(|key| DEFINITIONS.iter().any(|known| known.as_bytes() == key))
}

/// Returns a SAM header without the comments, and the optional fields of programs and read groups, that have a name.
pub fn without_mentions(header: &[u8], names: &[String]) -> Vec<u8> {
    let is_free = |text: &[u8]| names.iter().all(|name| !has_word(text, name.as_bytes()));
    let lines = header.split_inclusive(|byte| *byte == b'\n').filter_map(|line| match line.get(..4) {
        _ if is_free(line) => Some(line.to_vec()),
        Some(b"@CO\t") => None,
        Some(b"@PG\t" | b"@RG\t") => {
            let is_needed =
                |field: &[u8]| matches!(field.get(..3), Some(b"@PG" | b"@RG" | b"ID:" | b"PP:" | b"SM:"));
            let fields = line
                .trim_ascii_end()
                .split(|byte| *byte == b'\t')
                .filter(|field| is_needed(field) || is_free(field));
            Some([Vec::from_iter(fields).join(&b'\t'), b"\n".to_vec()].concat())
        }
        _ => Some(line.to_vec()),
    });
    lines.flatten().collect()
}

/// Returns a VCF or SAM header without the lines that tell the history of its file, which may name any of its samples.
pub fn without_history(header: &[u8]) -> Vec<u8> {
    let stays = |line: &&[u8]| match line {
        [b'#', b'#', ..] => {
            is_definition(line) || [Note::Circular, Note::Subset].iter().any(|note| note.of(line).is_some())
        }
        _ => !line.starts_with(b"@CO") && !line.starts_with(b"@PG"),
    };
    header.split_inclusive(|byte| *byte == b'\n').filter(stays).flatten().copied().collect()
}
