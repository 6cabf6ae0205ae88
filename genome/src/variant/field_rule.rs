//! How the values of an INFO or FORMAT field belong to the alleles of their record.

use super::{
    ANNOTATION_FIELDS, Annotation, Number, Quantity, Section, annotation_parts, number::definitions,
};

/// The relation of a field's values to the alleles.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum FieldRule {
    /// The values belong to the whole record.
    #[default]
    Independent,
    /// `Number=A`, `R` or `G`.
    ByNumber(Number),
    /// `Number=LA`, `LR` or `LG`: the same for the alleles that the call's LAA lists.
    Local(Number),
    /// LAA.
    LocalAlleles,
    /// LGT.
    LocalGenotype,
    /// So many values for each ALT, as of SVLEN or CIPOS. Before VCF 4.4, all ALTs may share them.
    PerAllele(usize),
    /// So many values for each repeat sequence, of which RN gives the number for each ALT.
    PerRepeat(usize),
    /// An `AS_` field of GATK. A string may have `|` between the alleles, whatever its Number.
    Piped(Option<Number>),
    /// Entries that each name their allele.
    Entries(Annotation),
    /// Values that no mapping can follow, as the bits by which FORMAT/BCSQ selects entries of INFO/BCSQ.
    Unmappable,
    /// Values that describe REF or ALT as such, as the depth of REF does. They hold as long as REF stays.
    Oriented,
    /// The probability of the only ALT on each chromosome, as HDS.
    PerHaplotype,
}

/// Whether the definition of a field says that its numbers distinguish REF from ALT.
fn is_oriented(line: &str) -> bool {
    const WORDS: [&str; 9] = [
        " alt ",
        " alternate ",
        " non ref",
        " alternative allele",
        " ref allele",
        " reference allele",
        " reference supporting",
        " variant allele",
        " variant supporting",
    ];
    let Some((definition, description)) = line.split_once("Description=") else { return false };
    let words = description.to_ascii_lowercase().replace(|letter: char| !letter.is_ascii_alphanumeric(), " ");
    let has_numbers = ["Type=Integer", "Type=Float"].iter().any(|kind| definition.contains(kind))
        || words.contains("frequency");
    has_numbers && WORDS.iter().any(|word| words.contains(word))
}

impl FieldRule {
    /// Iterates over the fields of a VCF header, each with the rule that it declares.
    pub fn declared(header: &[u8]) -> impl Iterator<Item = (Section, &str, Self)> {
        definitions(header).map(|(section, id, number, line)| {
            let of = |letter: &str| letter.parse().ok().and_then(Number::of);
            let entries = || {
                let parts = annotation_parts(line).filter(|_| section == Section::Info)?;
                Annotation::of(&parts).map(Self::Entries)
            };
            let rule =
                of(number).map(Self::ByNumber).or_else(|| of(number.strip_prefix('L')?).map(Self::Local));
            let oriented = || is_oriented(line).then_some(Self::Oriented);
            (section, id, rule.or_else(entries).or_else(oriented).unwrap_or_default())
        })
    }

    /// Completes a declared rule by the names that VCF 4.5 and common tools reserve. Older headers had to give
    /// such fields `Number=.`, and tools that write only biallelic records give them a fixed Number.
    #[must_use]
    pub fn or_reserved(self, section: Section, id: &str) -> Self {
        use Number::{Alleles, Alternatives, Genotypes};
        match (section, id) {
            _ if id.starts_with("AS_") => Self::Piped(self.number()),
            (Section::Format, "LAA") => Self::LocalAlleles,
            _ if self.relates_to_each_allele() => self,
            (_, "CIGAR" | "EC") => Self::ByNumber(Alternatives),
            _ if Quantity::of(section, id).is_some() => Self::ByNumber(Alternatives),
            (Section::Format, "HDS" | "ADS" | "AP") => Self::PerHaplotype,
            (Section::Info, "END" | "NUMALT") => Self::Independent,
            (_, "DP4") | (Section::Format, "SB") => Self::Oriented,
            (_, "AD" | "ADF" | "ADR") => Self::ByNumber(Alleles),
            (_, "GL" | "GP" | "PL" | "PP") => Self::ByNumber(Genotypes),
            (Section::Format, "LGT") => Self::LocalGenotype,
            (Section::Format, "LEC" | "LAF") => Self::Local(Alternatives),
            (Section::Format, "LAD" | "LADF" | "LADR") => Self::Local(Alleles),
            (Section::Format, "LGL" | "LGP" | "LPL" | "LPP") => Self::Local(Genotypes),
            (Section::Format, "BCSQ") | (Section::Info, "RUB") => Self::Unmappable,
            (Section::Info, "SVLEN" | "RN") => Self::PerAllele(1),
            (Section::Info, "CIPOS" | "CIEND" | "CILEN" | "CICN") => Self::PerAllele(2),
            (Section::Info, "MEINFO" | "METRANS") => Self::PerAllele(4),
            (Section::Info, "RUS" | "RUL" | "RUC" | "RB") => Self::PerRepeat(1),
            (Section::Info, "CIRUC" | "CIRB") => Self::PerRepeat(2),
            (Section::Info, _) if ANNOTATION_FIELDS.contains(&id) => Self::Entries(Annotation::usual(id)),
            _ => self,
        }
    }

    /// Whether the values change with any change of the alleles, and not only with that of REF.
    #[doc(hidden)]
    pub const fn relates_to_each_allele(self) -> bool {
        !matches!(self, Self::Independent | Self::Oriented)
    }

    /// Returns the rule of a field that holds a single number. VarScan's AD is such a field, and counts the reads of ALT.
    #[doc(hidden)]
    #[must_use]
    pub const fn for_single_number(self) -> Self {
        match self {
            Self::ByNumber(Number::Alternatives | Number::Alleles) => Self::ByNumber(Number::Alternatives),
            Self::PerAllele(1) | Self::Oriented | Self::PerHaplotype => self,
            _ => Self::Independent,
        }
    }

    /// Returns the `Number`, if it is A, R or G.
    pub const fn number(self) -> Option<Number> {
        match self {
            Self::ByNumber(number) | Self::Piped(Some(number)) => Some(number),
            _ => None,
        }
    }

    /// Returns the ID of the field of integers without which the values cannot be assigned to alleles.
    pub const fn key_field(self) -> Option<&'static str> {
        match self {
            Self::Local(_) | Self::LocalAlleles | Self::LocalGenotype => Some("LAA"),
            Self::PerRepeat(_) => Some("RN"),
            _ => None,
        }
    }

    /// Whether strings of this field have parts of their own, and so are rewritten instead of reordered.
    pub const fn rewrites_strings(self) -> bool {
        matches!(self, Self::Piped(_) | Self::Entries(_) | Self::LocalGenotype)
    }
}
