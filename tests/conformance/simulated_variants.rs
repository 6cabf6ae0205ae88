//! Queries about variants made at random, in GQL and to `bcftools`: conditions on samples, splitting, normalisation;
//! and pairs of equal changes, whose oracle is the changed sequence itself.

use std::{collections::BTreeSet, fmt::Write as _, fs, path::Path};

use genomdb_test_support::has_program;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use crate::conformance::{
    corpus::root,
    variant_queries::{MANY_SAMPLES, TestNode, bcftools, compare},
};

const SAMPLES: usize = 9;
const RECORDS: usize = 150;

/// One record: its first base, counted from 0, and its alleles, the reference's first.
struct Record {
    start: usize,
    alleles: Vec<String>,
}

/// Makes a sequence with many repeats, so that a change can be written at several places.
fn sequence(chance: &mut StdRng) -> String {
    let mut bases = String::new();
    while bases.len() < 600 {
        let unit = ["A", "C", "AC", "ACG", "T"].choose(chance).unwrap();
        bases.push_str(&unit.repeat(chance.random_range(1..5)));
    }
    bases
}

fn records(sequence: &str, chance: &mut StdRng) -> Vec<Record> {
    let mut records: Vec<Record> = (0..RECORDS)
        .map(|_| {
            let start = chance.random_range(0..sequence.len() - 8);
            let reference = &sequence[start..start + chance.random_range(1..6)];
            let mut alleles = vec![reference.to_owned()];
            let wanted = chance.random_range(2..5);
            while alleles.len() < wanted {
                let (cut, unit) =
                    (chance.random_range(0..reference.len()), ["A", "C", "AC", "G"].choose(chance));
                let repeated = unit.unwrap().repeat(chance.random_range(0..3));
                let allele = format!("{}{repeated}{}", &reference[..cut], &reference[cut + 1..]);
                if !allele.is_empty() && !alleles.contains(&allele) {
                    alleles.push(allele);
                }
            }
            Record { start, alleles }
        })
        .collect();
    records.sort_by_key(|record| record.start);
    records
}

fn list(count: usize, mut value: impl FnMut() -> String) -> String {
    (0..count).map(|_| value()).collect::<Vec<_>>().join(",")
}

/// Writes records as a VCF whose fields have every kind of number.
fn vcf(records: &[Record], length: usize, chance: &mut StdRng) -> String {
    let mut text = format!("##fileformat=VCFv4.2\n##contig=<ID=20,length={length}>\n");
    for (section, id, number, kind) in [
        ("INFO", "DP", "1", "Integer"),
        ("INFO", "AC", "A", "Integer"),
        ("INFO", "AF", "A", "Float"),
        ("INFO", "NAME", "A", "String"),
        ("INFO", "AD", "R", "Integer"),
        ("FORMAT", "GT", "1", "String"),
        ("FORMAT", "DP", "1", "Integer"),
        ("FORMAT", "AD", "R", "Integer"),
        ("FORMAT", "PL", "G", "Integer"),
    ] {
        writeln!(text, "##{section}=<ID={id},Number={number},Type={kind},Description=\"a, b\">").unwrap();
    }
    text.push_str("#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT");
    (0..SAMPLES).for_each(|sample| write!(text, "\ts{sample}").unwrap());
    for (number, Record { start, alleles }) in records.iter().enumerate() {
        let others = alleles.len() - 1;
        let mut below = |most: usize| chance.random_range(0..most).to_string();
        let info = format!(
            "DP={};AC={};AF={};NAME={};AD={}",
            below(90),
            list(others, || below(9)),
            list(others, || format!("0.{}5", below(9))),
            list(others, || format!("n{}", below(9))),
            list(others + 1, || below(30)),
        );
        write!(text, "\n20\t{}\tr{number}\t{}\t{}", start + 1, alleles[0], alleles[1..].join(",")).unwrap();
        write!(text, "\t.\t.\t{info}\tGT:DP:AD:PL").unwrap();
        for _ in 0..SAMPLES {
            let mut allele = || match chance.random_range(0..alleles.len() + 2) {
                number if number < alleles.len() => number.to_string(),
                number if number == alleles.len() => "0".to_owned(),
                _ => ".".to_owned(),
            };
            let genotype = [allele(), allele()].join(["/", "|"].choose(chance).unwrap());
            let mut below = |most: usize| chance.random_range(0..most).to_string();
            let depth = if genotype.starts_with('.') { ".".to_owned() } else { below(20) };
            let likelihoods = list((others + 1) * (others + 2) / 2, || below(99));
            write!(text, "\t{genotype}:{depth}:{}:{likelihoods}", list(others + 1, || below(20))).unwrap();
        }
    }
    text.push('\n');
    text
}

/// Files at random: a reference, and records on it.
struct Simulated {
    folder: tempfile::TempDir,
    sequence: String,
    chance: StdRng,
}

impl Simulated {
    fn new() -> Self {
        let seed = genomdb_test_support::seed();
        let mut chance = StdRng::seed_from_u64(seed);
        let (folder, sequence) = (tempfile::tempdir().unwrap(), sequence(&mut chance));
        fs::write(folder.path().join("r.fa"), format!(">20\n{sequence}\n")).unwrap();
        Self { folder, sequence, chance }
    }

    fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Loads records at random into a table.
    fn load(&mut self, asked: &TestNode, table: &str) -> Vec<Record> {
        let records = records(&self.sequence, &mut self.chance);
        let path = self.path(&format!("{table}.vcf"));
        fs::write(&path, vcf(&records, self.sequence.len(), &mut self.chance)).unwrap();
        assert!(asked.load(Path::new(&path), table));
        records
    }
}

/// The fields of a record, and how GQL writes them.
const FORMAT: &str = "%POS\t%ID\t%REF\t%ALT\t%DP\t%AC\t%AF\t%NAME\t%INFO/AD[\t%GT\t%DP\t%AD\t%PL]\n";

fn columns() -> String {
    let list = |list: String| format!(", array_to_string({list}, ',')");
    let mut columns = "pos, id, ref, array_to_string(alt, ','), info.DP".to_owned();
    columns.extend(["AC", "AF", "NAME", "AD"].map(|name| list(format!("info.{name}"))));
    for sample in 0..SAMPLES {
        let field = |name: &str| format!("genotypes['s{sample}'].{name}");
        write!(columns, ", {}, {}{}{}", field("GT"), field("DP"), list(field("AD")), list(field("PL")))
            .unwrap();
    }
    columns
}

#[test]
fn records_are_split_and_normalised_as_by_bcftools() {
    if !has_program("bcftools") {
        return;
    }
    let mut simulated = Simulated::new();
    let asked = TestNode::new();
    simulated.load(&asked, "v");
    let (vcf, reference) = (simulated.path("v.vcf"), simulated.path("r.fa"));
    let normalised = |table: &str| format!("normalize({table}, reference => '{reference}')");
    for (options, table) in [
        (vec!["-m", "-"], "split_multiallelic(v)".to_owned()),
        (vec!["-f", &reference], normalised("v")),
        (vec!["-f", &reference, "-m", "-"], normalised("split_multiallelic(v)")),
    ] {
        let written = simulated.path("out.vcf");
        let arguments: Vec<&str> = ["norm", "-o", &written].into_iter().chain(options).collect();
        bcftools(&arguments, Path::new(&vcf));
        let mut theirs = bcftools(&["query", "-f", FORMAT], Path::new(&written));
        let query = format!("SELECT {} FROM {table}", columns());
        let mut ours = asked.rows(&query);
        theirs.sort();
        ours.sort();
        compare(&ours, &theirs, &query);
    }
}

/// A condition on samples in both languages.
fn condition(chance: &mut StdRng) -> (String, String) {
    let classes = [
        ("GT=\"het\"", "is_het(GT)"),
        ("GT=\"RR\"", "is_hom_ref(GT)"),
        ("GT=\"AA\"", "is_hom_alt(GT)"),
        ("GT=\"mis\"", "is_missing(GT)"),
        ("GT!=\"mis\"", "NOT is_missing(GT)"),
    ];
    let (theirs, ours) = classes.choose(chance).unwrap();
    let least = chance.random_range(0..20);
    match chance.random_range(0..4) {
        0 => ((*theirs).to_owned(), (*ours).to_owned()),
        1 => (format!("{theirs} & FMT/DP>={least}"), format!("{ours} AND DP >= {least}")),
        2 => (format!("{theirs} | FMT/DP<{least}"), format!("{ours} OR DP < {least}")),
        _ => (format!("{theirs} & FMT/AD[*:1]>{least}"), format!("{ours} AND AD[2] > {least}")),
    }
}

#[test]
fn conditions_on_samples_are_those_of_bcftools() {
    if !has_program("bcftools") {
        return;
    }
    let mut simulated = Simulated::new();
    let asked = TestNode::new();
    simulated.load(&asked, "v");
    let vcf = simulated.path("v.vcf");
    for _ in 0..40 {
        let (theirs, ours) = condition(&mut simulated.chance);
        let format = format!("%POS\t%ID\t%N_PASS({theirs})\n");
        let mut expected = bcftools(&["query", "-f", &format], Path::new(&vcf));
        expected.sort();
        let check = |query: &str, keep: &dyn Fn(usize) -> bool| {
            let mut found = asked.rows(query);
            found.sort();
            let wanted: Vec<_> =
                expected.iter().filter(|row| keep(row[2].parse().unwrap())).cloned().collect();
            compare(&found, &wanted, &format!("{theirs}\n{query}"));
        };
        let count = format!("SELECT pos, id, count_samples({ours}) FROM v");
        check(&count, &|_| true);
        check(&format!("{count} WHERE ANY SAMPLE ({ours})"), &|count| count > 0);
        check(&format!("{count} WHERE NOT ALL SAMPLES ({ours})"), &|count| count < SAMPLES);
        // The sort takes the genotypes away from the scan.
        let sorted = "(SELECT * FROM v ORDER BY info.DP, pos LIMIT 1000)";
        check(&format!("SELECT pos, id, count_samples({ours}) FROM {sorted}"), &|_| true);
    }
}

#[test]
fn many_samples_are_asked_in_parts() {
    let Some(root) = root() else { return };
    let path = root.join(MANY_SAMPLES);
    let format = "%POS\t%N_PASS(GT=\"het\")\n";
    let arguments = ["query", "-r", "22:16050000-16200000", "-f", format];
    if !has_program("bcftools") {
        return;
    }
    let expected = bcftools(&arguments, &path);
    let asked = TestNode::new();
    assert!(asked.load(&path, "v"));
    let region = "interval INTERSECTS '22:16050000-16200000'";
    let found = asked.rows(&format!("SELECT pos, count_samples(is_het(GT)) FROM v WHERE {region}"));
    compare(&found, &expected, "heterozygous samples");
    let some = ["HG00096", "HG00097", "NA20811"];
    let arguments = ["query", "-r", "22:16050000-16200000", "-s", &some.join(","), "-f", format];
    let expected = bcftools(&arguments, &path);
    let of_some = format!("v SAMPLES ('{}')", some.join("', '"));
    let found = asked.rows(&format!("SELECT pos, count_samples(is_het(GT)) FROM {of_some} WHERE {region}"));
    compare(&found, &expected, "heterozygous ones of three samples");
}

/// Returns the sequence with an allele in place of its reference.
fn changed(sequence: &str, Record { start, alleles }: &Record, allele: &str) -> String {
    format!("{}{allele}{}", &sequence[..*start], &sequence[start + alleles[0].len()..])
}

#[test]
fn variants_match_if_they_change_the_sequence_alike() {
    let mut simulated = Simulated::new();
    let asked = TestNode::new();
    let (a, b) = (simulated.load(&asked, "a"), simulated.load(&asked, "b"));
    let (sequence, reference) = (simulated.sequence.clone(), simulated.path("r.fa"));
    let alleles = |records: &[Record]| -> Vec<(String, String)> {
        let numbered = records.iter().enumerate();
        let all = numbered.flat_map(|(number, record)| {
            let changed = |allele: &String| (format!("r{number}"), changed(&sequence, record, allele));
            record.alleles[1..].iter().map(changed).collect::<Vec<_>>()
        });
        all.collect()
    };
    let (a, b) = (alleles(&a), alleles(&b));
    let partners = |(id, made): &(String, String)| {
        let others = b.iter().filter(|(_, other)| other == made);
        others.map(|(other, _)| vec![id.clone(), other.clone()]).collect::<Vec<_>>()
    };
    let mut expected: Vec<Vec<String>> = a.iter().flat_map(partners).collect();
    expected.sort();
    assert!(!expected.is_empty());
    let table =
        |name: &str| format!("normalize(split_multiallelic({name}), reference => '{reference}') AS {name}");
    let joined = |join: &str, items: &str| {
        let condition = "ON a.variant MATCHES b.variant";
        let mut rows =
            asked.rows(&format!("SELECT {items} FROM {} {join} JOIN {} {condition}", table("a"), table("b")));
        rows.sort();
        rows
    };
    compare(&joined("", "a.id, b.id"), &expected, "pairs");
    let alone = a.iter().filter(|allele| partners(allele).is_empty()).count();
    assert_eq!(joined("ANTI", "a.id").len(), alone);
    assert_eq!(joined("SEMI", "a.id").len(), a.len() - alone);
    assert_eq!(joined("LEFT", "a.id, b.id").len(), expected.len() + alone);
    // Records with several alleles match once, however many of these are the same.
    let whole = asked.rows("SELECT a.id, b.id FROM a JOIN b ON a.variant MATCHES b.variant");
    let distinct: BTreeSet<_> = whole.iter().collect();
    assert_eq!(whole.len(), distinct.len());
    assert!(distinct.iter().all(|pair| expected.contains(pair)));
}
