//! The sex chromosomes of a genome, their pseudoautosomal regions, and the mitochondrion.

use crate::{Contig, Contigs, alias_key, variant::Inheritance};

/// Two 0-based, half-open regions.
type Regions = [(i64, i64); 2];

/// Human assemblies: the lengths of chromosomes 1, X and Y, and the pseudoautosomal regions of X and Y.
const ASSEMBLIES: [(&str, [u64; 3], [Regions; 2]); 3] = [
    (
        "GRCh37",
        [249_250_621, 155_270_560, 59_373_566],
        [[(60_000, 2_699_520), (154_931_043, 155_260_560)], [(10_000, 2_649_520), (59_034_049, 59_363_566)]],
    ),
    (
        "GRCh38",
        [248_956_422, 156_040_895, 57_227_415],
        [[(10_000, 2_781_479), (155_701_382, 156_030_895)], [(10_000, 2_781_479), (56_887_902, 57_217_415)]],
    ),
    (
        "T2T",
        [248_387_328, 154_259_566, 62_460_029],
        [[(0, 2_394_410), (153_925_834, 154_259_566)], [(0, 2_458_320), (62_122_809, 62_460_029)]],
    ),
];

/// The rules by which the contigs of a genome are inherited. Z counts as [`Inheritance::X`] and W as
/// [`Inheritance::Y`], with the sexes exchanged.
///
/// # Examples
///
/// ```
/// use genomdb_genome::{Contigs, Karyotype, variant::Inheritance};
///
/// let cattle = Karyotype::parse("XY X=30 PAR=133300519-139009144", &Contigs::default()).unwrap();
/// assert_eq!(cattle.at("chr30", 5), Inheritance::X);
/// assert_eq!(cattle.at("chr30", 135_000_000), Inheritance::Autosomal);
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Hash)]
pub struct Karyotype {
    /// The alias keys of X, of Y, and of further contigs that come from the mother.
    names: [Vec<String>; 3],
    /// The pseudoautosomal regions of X and of Y, if they are known.
    pseudoautosomal: Option<[Vec<(i64, i64)>; 2]>,
    is_zw: bool,
    doubt: Option<&'static str>,
}

/// The declaration of a karyotype has a wrong word.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` does not fit a karyotype: write XY, ZW, none, GRCh37, GRCh38 or T2T, and then any contigs of the table, as in \
     'XY X=30 Y=31 MT=33 PAR=1-5000000'"
)]
pub struct ParseKaryotypeError(String);

impl Karyotype {
    /// The beginning of the line by which a VCF header declares a karyotype.
    pub const HEADER_KEY: &str = "##karyotype=";

    fn named(x: &str, y: &str) -> Self {
        Self { names: [vec![x.into()], vec![y.into()], Vec::new()], is_zw: x == "Z", ..Self::default() }
    }

    fn human((_, [_, x, y], regions): &(&str, [u64; 3], [Regions; 2]), contigs: &Contigs) -> Self {
        let names = |usual: [&str; 2], length: u64| {
            let listed = contigs.iter().filter(|contig| contig.length == Some(length));
            listed.map(|contig| alias_key(&contig.name)).chain(usual).map(str::to_owned).collect()
        };
        Self {
            names: [names(["X", "23"], *x), names(["Y", "24"], *y), names(["MT", "26"], 16_569)],
            pseudoautosomal: Some(regions.map(Vec::from)),
            ..Self::default()
        }
    }

    /// Recognises a karyotype by the lengths and the names of all contigs.
    pub fn of(contigs: &Contigs) -> Self {
        let has_length =
            |contig: &Contig, lengths: &[u64; 3]| contig.length.is_some_and(|own| lengths.contains(&own));
        if let Some(known) =
            ASSEMBLIES.iter().find(|(_, lengths, _)| contigs.iter().any(|own| has_length(own, lengths)))
        {
            return Self::human(known, contigs);
        }
        let keys = || contigs.iter().map(|contig| alias_key(&contig.name));
        let has = |names: &[&str]| keys().any(|key| names.contains(&key));
        let last = keys().filter_map(|key| key.parse::<u32>().ok()).max();
        let doubt = match (has(&["X", "Y"]), has(&["Z", "W"])) {
            _ if has(&["IX", "XI"]) => return Self::default(),
            (false, true) => return Self::named("Z", "W"),
            (true, true) => Some("Z and W count as autosomes, since the table also has X or Y"),
            (true, false) => {
                (last.is_none() && !has(&["Y"])).then_some("X counts as a sex chromosome, by its name alone")
            }
            (false, false) => last
                .filter(|last| (23..=26).contains(last) && !has(&["MT"]))
                .map(|_| "contigs 23 to 26 count as autosomes, but may be PLINK's numbers for X, Y and MT"),
        };
        Self { doubt, ..Self::named("X", "Y") }
    }

    /// Reads a declaration for a genome with these contigs.
    ///
    /// # Errors
    ///
    /// If a word is not understood, or names none of the contigs.
    pub fn parse(text: &str, contigs: &Contigs) -> Result<Self, ParseKaryotypeError> {
        let mut words = text.split_whitespace();
        let (first, wrong) =
            (words.next().unwrap_or_default(), |word: &str| ParseKaryotypeError(word.to_owned()));
        let assembly = ASSEMBLIES.iter().find(|(name, ..)| name.eq_ignore_ascii_case(first));
        let mut karyotype = match first.to_ascii_uppercase().as_str() {
            "XY" => Self::named("X", "Y"),
            "ZW" => Self::named("Z", "W"),
            "NONE" => Self::default(),
            _ => Self::human(assembly.ok_or_else(|| wrong(first))?, contigs),
        };
        karyotype.pseudoautosomal.get_or_insert_default();
        words.try_for_each(|word| karyotype.add(word, contigs).ok_or_else(|| wrong(word)))?;
        Ok(karyotype)
    }

    fn add(&mut self, word: &str, contigs: &Contigs) -> Option<()> {
        let ((key, value), [x, y, maternal]) = (word.split_once('=')?, &mut self.names);
        let names = match (key.to_ascii_uppercase().as_str(), self.is_zw) {
            ("MT", _) => maternal,
            _ if x.is_empty() => return None,
            ("X", false) | ("Z", true) => x,
            ("Y", false) | ("W", true) => y,
            ("PAR", _) => {
                let [first, last] = <[_; 2]>::from(value.split_once('-')?)
                    .map(|number| number.replace(',', "").parse::<i64>().ok());
                let (first, last) = first.zip(last).filter(|(first, last)| (1..=*last).contains(first))?;
                return self.pseudoautosomal.as_mut().map(|[on_x, _]| on_x.push((first - 1, last)));
            }
            _ => return None,
        };
        names.push(alias_key(value).to_owned());
        (contigs.is_empty() || contigs.id(value).is_some() || contigs.alias(value).is_some()).then_some(())
    }

    /// Reads the declaration in a VCF header, if it has a valid one.
    pub fn in_header(header: &[u8]) -> Option<Self> {
        let text = header
            .split(|byte| *byte == b'\n')
            .find_map(|line| line.strip_prefix(Self::HEADER_KEY.as_bytes()))?;
        let mut karyotype = Self::parse(str::from_utf8(text).ok()?, &Contigs::default()).ok()?;
        karyotype.pseudoautosomal.take_if(|[on_x, _]| on_x.is_empty());
        Some(karyotype)
    }

    /// Returns the inheritance of a contig outside its pseudoautosomal regions.
    pub fn of_contig(&self, contig: &str) -> Inheritance {
        let key = alias_key(contig);
        match self.names.each_ref().map(|names| names.iter().any(|name| name == key)) {
            [true, ..] => Inheritance::X,
            [_, true, _] => Inheritance::Y,
            [.., is_maternal] if is_maternal || key == alias_key("MT") => Inheritance::Mitochondrial,
            _ => Inheritance::Autosomal,
        }
    }

    /// Returns the pseudoautosomal regions of a contig with this inheritance.
    pub fn pseudoautosomal(&self, contig: Inheritance) -> &[(i64, i64)] {
        match (contig, &self.pseudoautosomal) {
            (Inheritance::X, Some([regions, _])) | (Inheritance::Y, Some([_, regions])) => regions,
            _ => &[],
        }
    }

    /// Returns the inheritance of the base at a 0-based position.
    pub fn at(&self, contig: &str, position: i64) -> Inheritance {
        let own = self.of_contig(contig);
        let is_shared =
            self.pseudoautosomal(own).iter().any(|(start, end)| (*start..*end).contains(&position));
        if is_shared { Inheritance::Autosomal } else { own }
    }

    /// Whether the pseudoautosomal regions are those of a known assembly, or were declared.
    pub const fn knows_pseudoautosomal(&self) -> bool {
        self.pseudoautosomal.is_some()
    }

    /// Whether females have two different sex chromosomes, as in birds.
    pub const fn is_zw(&self) -> bool {
        self.is_zw
    }

    /// Returns the assumption that was made where the contigs left the karyotype unclear.
    pub const fn doubt(&self) -> Option<&'static str> {
        self.doubt
    }
}
