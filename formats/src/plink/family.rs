//! The lines of a `.fam` as notes in the header of a VCF.

use genomdb_genome::notes::Note;

/// The columns after the name of a sample without a family, parents, a sex or a phenotype.
pub(super) const UNKNOWN: [&str; 4] = ["0", "0", "0", "-9"];

/// Returns a line of a header after samples were `renamed`: nothing if it is the note of one that is then `None`.
pub(crate) fn with_names<'a>(
    line: &'a [u8],
    renamed: impl Fn(&'a str) -> Option<&'a str>,
) -> Option<Vec<u8>> {
    let values = Note::Family.of(line).unwrap_or_default();
    let [name, family, own, father, mother, ref rest @ ..] = values[..] else { return Some(line.to_vec()) };
    let (new, or_unknown) = (renamed(name)?, |name| renamed(name).unwrap_or("0"));
    let (family, own) = (if family == name { new } else { family }, if new == name { own } else { new });
    Some(
        Note::Family
            .line(&[&[new, family, own, or_unknown(father), or_unknown(mother)], rest].concat())
            .into_bytes(),
    )
}
