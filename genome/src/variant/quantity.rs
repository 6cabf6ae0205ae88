//! The fields that measure an ALT allele, recognised by the words in their names.

use super::Section;

/// The quantity that a field measures for each ALT. It determines the value for a REF that becomes an ALT.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Quantity {
    /// A fraction. Those of all alleles add up to 1.
    Frequency,
    /// A number of chromosomes. Those of all alleles add up to the field with this ID.
    Count(String),
    /// An expected number of copies. Those of all alleles add up to the ploidy.
    Dosage,
    /// A maximum or a minimum over several populations, which tells nothing about REF.
    Extreme,
}

impl Quantity {
    /// Recognises a field such as `AF`, `EUR_AF`, `RefPanelAF`, `AC_nfe` or `DS`.
    pub fn of(section: Section, id: &str) -> Option<Self> {
        match (section, id) {
            (Section::Format, "DS") => return Some(Self::Dosage),
            (Section::Format, "AP1" | "AP2") => return Some(Self::Frequency),
            _ => {}
        }
        let words = || id.split(|letter: char| !letter.is_ascii_alphanumeric());
        let has =
            |names: &[&str]| words().any(|word| names.iter().any(|name| word.eq_ignore_ascii_case(name)));
        let ends_camel_case =
            |word: &str| word.strip_suffix("AF").is_some_and(|rest| rest.ends_with(char::is_lowercase));
        let is_frequency = has(&["AF", "AAF", "LDAF", "MLEAF", "RAF", "VAF"]) || words().any(ends_camel_case);
        if !(is_frequency || has(&["AC", "MLEAC"])) || has(&["CI", "hist"]) {
            return None;
        }
        let lower = id.to_ascii_lowercase();
        Some(match is_frequency {
            _ if lower.contains("max") || has(&["min"]) => Self::Extreme,
            true => Self::Frequency,
            false => Self::Count(id.replacen("AC", "AN", 1).replacen("ac", "an", 1)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_the_quantity() {
        let check = |ids: &[&str], expected: Option<Quantity>| {
            ids.iter().for_each(|id| assert_eq!(Quantity::of(Section::Info, id), expected, "{id}"));
        };
        check(&["AF", "EUR_AF", "gnomad.af.nfe", "RefPanelAF"], Some(Quantity::Frequency));
        check(&["AC_nfe"], Some(Quantity::Count("AN_nfe".into())));
        check(&["AF_grpmax", "MAX_AF", "AC_popmax"], Some(Quantity::Extreme));
        check(&["MAF", "BAF", "LAF", "AFR", "DS", "AF_CI", "R2"], None);
    }
}
