//! The genotype of a sample in a record that is joined from split ones.

/// One allele of a genotype, with the separator before it.
#[derive(Clone, Copy)]
struct Slot<'a> {
    separator: Option<u8>,
    allele: &'a [u8],
}

impl Slot<'_> {
    fn is_missing(&self) -> bool {
        matches!(self.allele, b"" | b".")
    }

    fn is_free(&self) -> bool {
        self.is_missing() || self.allele == b"0"
    }
}

fn slots(genotype: &[u8]) -> Vec<Slot<'_>> {
    let is_separator = |byte: &u8| matches!(byte, b'/' | b'|');
    let separators = std::iter::once(None).chain(genotype.iter().copied().filter(is_separator).map(Some));
    let all =
        separators.zip(genotype.split(is_separator)).map(|(separator, allele)| Slot { separator, allele });
    all.skip(usize::from(genotype.first().is_none_or(is_separator))).collect()
}

/// Appends the genotype that has the ALTs of two others, which use the same numbers. Returns false if these are more
/// than the ploidy; the last ones are then left out.
///
/// An allele stays on its chromosome if that is free. Otherwise the result is unphased.
#[doc(hidden)]
pub fn put_joined(first: &[u8], second: &[u8], out: &mut Vec<u8>) -> bool {
    let (mut joined, second) = (slots(first), slots(second));
    if joined.iter().all(Slot::is_missing) && !second.iter().all(Slot::is_missing) {
        joined.clear();
    }
    let (known, mut fits, mut loses_phase) = (joined.clone(), true, false);
    joined.extend(second.iter().skip(known.len()));
    let is_less_phased =
        known.iter().zip(&second).any(|(a, b)| (a.separator, b.separator) == (Some(b'|'), Some(b'/')));
    for (index, slot) in second.iter().enumerate().take(known.len()).filter(|(_, slot)| !slot.is_missing()) {
        let copies = |slots: &[Slot<'_>]| slots.iter().filter(|other| other.allele == slot.allele).count();
        let target = match joined.get(index) {
            Some(own) if slot.is_free() => own.is_missing().then_some(index),
            // Both records have this allele, as they may have `*`.
            _ if copies(&joined) >= copies(&second) => None,
            Some(own) if own.is_free() => Some(index),
            _ => {
                let free = joined.iter().position(Slot::is_free);
                fits &= free.is_some();
                free
            }
        };
        if let Some(own) = target.and_then(|target| joined.get_mut(target)) {
            own.allele = slot.allele;
            loses_phase |= target != Some(index) || is_less_phased && !slot.is_free();
        }
    }
    for Slot { separator, allele } in joined {
        out.extend(separator.map(|own| if loses_phase { b'/' } else { own }));
        out.extend_from_slice(allele);
    }
    fits
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alleles_keep_their_chromosomes_where_they_can() {
        for (first, second, expected, fits) in [
            ("1|0", "0|2", "1|2", true),
            ("0/1", "0/2", "2/1", true),
            ("0|1", "0|2", "2/1", true),
            ("0|0", "0/2", "0/2", true),
            ("1/1", "0/2", "1/1", false),
            ("./.", "0|2", "0|2", true),
            ("./1", "./0", "./1", true),
            ("", "2", "2", true),
            ("0/1", "", "0/1", true),
            ("1/3", "0/3", "1/3", true),
            ("/0|0/1", "/2|2/0", "/2|2/1", true),
            ("0", "2/2", "2/2", true),
        ] {
            let mut out = Vec::new();
            let found = put_joined(first.as_bytes(), second.as_bytes(), &mut out);
            assert_eq!((str::from_utf8(&out).unwrap(), found), (expected, fits), "{first} and {second}");
        }
    }
}
