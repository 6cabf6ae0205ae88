//! The genotype of one sample, as the field GT writes it.

/// The alleles of a genotype such as `0/1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Genotype {
    /// The number of alleles, missing ones included.
    pub ploidy: u32,
    /// The number of alleles that are missing.
    pub missing: u32,
    /// The number of alleles that are not the one of the reference.
    pub alternative: u32,
    /// Whether all alleles that are not missing are the same.
    pub is_uniform: bool,
    /// Whether `|` appears between the alleles, and there are several.
    pub is_phased: bool,
}

impl Genotype {
    /// Reads a genotype.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_genome::variant::Genotype;
    ///
    /// assert!(Genotype::of(b"0/1").is_heterozygous());
    /// assert_eq!(Genotype::of(b".|1").missing, 1);
    /// ```
    #[inline]
    pub fn of(text: &[u8]) -> Self {
        if let [first @ b'0'..=b'9', separator @ (b'/' | b'|'), second @ b'0'..=b'9'] = *text {
            let alternative = u32::from(first != b'0') + u32::from(second != b'0');
            return Self {
                ploidy: 2,
                missing: 0,
                alternative,
                is_uniform: first == second,
                is_phased: separator == b'|',
            };
        }
        Self::parse_any_form(text)
    }

    #[inline(never)]
    fn parse_any_form(text: &[u8]) -> Self {
        // From VCF 4.4 on, the phase of the first allele may come before it.
        let text = text.strip_prefix(b"/").or_else(|| text.strip_prefix(b"|")).unwrap_or(text);
        let (mut ploidy, mut missing, mut alternative) = (0, 0, 0);
        let (mut first, mut is_uniform) = (None, true);
        for allele in text.split(|byte| matches!(byte, b'/' | b'|')) {
            ploidy += 1;
            match allele {
                b"." | b"" => missing += 1,
                b"0" => is_uniform &= *first.get_or_insert(allele) == allele,
                _ => {
                    alternative += 1;
                    is_uniform &= *first.get_or_insert(allele) == allele;
                }
            }
        }
        let is_phased = ploidy > 1 && !text.contains(&b'/');
        Self { ploidy, missing, alternative, is_uniform, is_phased }
    }

    /// Whether all alleles are known, and two of them differ.
    pub const fn is_heterozygous(&self) -> bool {
        self.missing == 0 && !self.is_uniform
    }

    /// Whether there are several alleles, all known and all the same.
    pub const fn is_homozygous(&self) -> bool {
        self.missing == 0 && self.ploidy > 1 && self.is_uniform
    }
}

/// The classes of genotypes, of which each has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GenotypeClass {
    /// Several alleles, all the reference allele.
    HomRef,
    /// Different alleles.
    Het,
    /// Several alleles, all the same other one.
    HomAlt,
    /// The reference allele alone.
    HaploidRef,
    /// Another allele alone.
    HaploidAlt,
    /// An allele is missing.
    Missing,
}

impl GenotypeClass {
    /// The name of each class, in their order.
    pub const NAMES: [&str; 6] = ["hom_ref", "het", "hom_alt", "haploid_ref", "haploid_alt", "missing"];

    /// Returns the class of a genotype.
    #[inline]
    pub fn of(text: &[u8]) -> Self {
        match Genotype::of(text) {
            Genotype { missing: 1.., .. } => Self::Missing,
            Genotype { is_uniform: false, .. } => Self::Het,
            Genotype { ploidy: 1, alternative: 0, .. } => Self::HaploidRef,
            Genotype { ploidy: 1, .. } => Self::HaploidAlt,
            Genotype { alternative: 0, .. } => Self::HomRef,
            Genotype { .. } => Self::HomAlt,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The genotypes of a class, as `bcftools query -i 'GT="het"'` and the like choose them.
    fn check(class: fn(&Genotype) -> bool, expected: &str) {
        let all = "0/0 0|0 0/1 1|0 1/1 1|1 1/2 2|1 2/2 ./. .|. ./1 1/. 0/. . 0 1 2 0/0/0 0/0/1 1/1/1 0/1/. \
                   1/2/3 ./././. 1|2/1";
        let found: Vec<_> =
            all.split_whitespace().filter(|text| class(&Genotype::of(text.as_bytes()))).collect();
        assert_eq!(found.join(" "), expected);
    }

    #[test]
    fn classes_are_those_of_bcftools() {
        check(Genotype::is_heterozygous, "0/1 1|0 1/2 2|1 0/0/1 1/2/3 1|2/1");
        check(|gt| gt.is_homozygous() && gt.alternative == 0, "0/0 0|0 0/0/0");
        check(|gt| gt.is_homozygous() && gt.alternative > 0, "1/1 1|1 2/2 1/1/1");
        check(|gt| gt.missing > 0, "./. .|. ./1 1/. 0/. . 0/1/. ./././.");
        check(|gt| gt.ploidy == 1 && gt.missing == 0, "0 1 2");
    }

    #[test]
    fn the_first_phase_may_be_written() {
        assert_eq!(Genotype::of(b"|0|1"), Genotype::of(b"0|1"));
        assert_eq!(Genotype::of(b"/1"), Genotype::of(b"1"));
    }
}
