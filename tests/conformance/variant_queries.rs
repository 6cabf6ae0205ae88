//! Queries about variants in GQL and to `bcftools`: fields, samples, regions and filters at random, and counts of
//! alleles.

use std::{path::Path, process::Command, sync::Arc};

use arrow::util::display::{ArrayFormatter, FormatOptions};
use futures::TryStreamExt as _;
use genomdb_engine::{
    CancelToken, Config, LoadRequest, Node, Observer, Principal, Session, Silent, Statement, StatementResult,
};
use genomdb_formats::FileType;
use genomdb_loader::Database;
use genomdb_test_support::has_program;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use tokio::runtime::Runtime;

use crate::conformance::{
    corpus::{root, variants},
    exports::printed,
};

pub(crate) const MANY_SAMPLES: &str = "real/1kg-phaseIII-v5a.20130502.genotypes.chr22-16-16.5mb.vcf.gz";
const QUESTIONS: usize = 60;
/// Files whose alleles are counted.
const FILES: usize = 80;
/// Fields of INFO, and whether they are lists.
const FIELDS: [(&str, bool); 7] = [
    ("AC", true),
    ("AF", true),
    ("AN", false),
    ("NS", false),
    ("DP", false),
    ("EUR_AF", true),
    ("EAS_AF", true),
];

/// A data directory that is asked.
pub(crate) struct TestNode {
    runtime: Runtime,
    node: Node,
    session: Session,
    folder: tempfile::TempDir,
}

impl TestNode {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let node = Node::open(&folder.path().join("data"), &Config::default()).unwrap();
        let session = node.session(Principal::local());
        Self { runtime: Runtime::new().unwrap(), node, session, folder }
    }

    /// Loads a file into a table; returns false if it is refused.
    pub(crate) fn load(&self, path: &Path, table: &str) -> bool {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let request =
            LoadRequest { path: Some(path.to_owned()), table: table.to_owned(), ..LoadRequest::default() };
        self.runtime.block_on(self.node.load(&request, &observer, &CancelToken::new())).is_ok()
    }

    pub(crate) fn database(&self) -> &Database {
        self.node.database()
    }

    /// Returns the bytes that `COPY … TO` writes of a table's only source, in its own text format.
    pub(crate) fn exported(&self, table: &str) -> Vec<u8> {
        let format = self.rows(&format!("SHOW SOURCES FROM {table}"))[0][2].replace("BCF", "VCF");
        let extension = FileType::all().iter().find(|known| known.format.to_string() == format).unwrap().name;
        let path = self.folder.path().join("exported").with_extension(extension);
        let statement = Statement::parse(&format!("COPY {table} TO '{}'", path.display())).unwrap();
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        self.runtime.block_on(self.node.query(&self.session, &statement, &observer)).unwrap();
        std::fs::read(path).unwrap()
    }

    /// Returns the rows of a query as strings, `.` for NULL.
    pub(crate) fn rows(&self, query: &str) -> Vec<Vec<String>> {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let statement = Statement::parse(query).unwrap();
        let answer = self.runtime.block_on(self.node.query(&self.session, &statement, &observer));
        let StatementResult::Rows(rows) = answer.unwrap_or_else(|error| panic!("{query}: {error}")) else {
            panic!("{query} has no rows")
        };
        let batches: Vec<_> = self.runtime.block_on(rows.try_collect()).unwrap();
        let options = FormatOptions::default().with_null(".");
        let mut found = Vec::new();
        for batch in &batches {
            let columns: Vec<_> = batch
                .columns()
                .iter()
                .map(|column| ArrayFormatter::try_new(column, &options).unwrap())
                .collect();
            let row = |row: usize| columns.iter().map(|column| column.value(row).to_string()).collect();
            found.extend((0..batch.num_rows()).map(row));
        }
        found
    }
}

/// Returns the lines that `bcftools` prints, split at tabs; panics if it fails.
#[track_caller]
pub(crate) fn bcftools(arguments: &[&str], path: &Path) -> Vec<Vec<String>> {
    lines(Command::new("bcftools").args(arguments).arg(path)).unwrap()
}

/// Returns the lines that a command prints, split at tabs, or its error message.
fn lines(command: &mut Command) -> Result<Vec<Vec<String>>, String> {
    let text = String::from_utf8(printed(command)?).unwrap();
    Ok(text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect())
}

/// Tells whether two texts are the same: numbers may be written in several ways, and bcftools rounds them.
fn is_same(ours: &str, theirs: &str) -> bool {
    let is_near = |a: f64, b: f64| (a - b).abs() <= 1e-5 * a.abs().max(b.abs());
    ours == theirs
        || ours.split(',').count() == theirs.split(',').count()
            && ours.split(',').zip(theirs.split(',')).all(|(ours, theirs)| {
                ours == theirs
                    || ours.parse().ok().zip(theirs.parse().ok()).is_some_and(|(a, b)| is_near(a, b))
            })
}

#[track_caller]
pub(crate) fn compare(ours: &[Vec<String>], theirs: &[Vec<String>], question: &str) {
    assert_eq!(ours.len(), theirs.len(), "{question}");
    for (ours, theirs) in ours.iter().zip(theirs) {
        let same = ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(a, b)| is_same(a, b));
        assert!(same, "{question}\n{ours:?}\n{theirs:?}");
    }
}

#[test]
fn the_answers_are_those_of_bcftools() {
    let Some(root) = root() else { return };
    let path = root.join(MANY_SAMPLES);
    if !has_program("bcftools") {
        return;
    }
    let samples = bcftools(&["query", "-l"], &path);
    let asked = TestNode::new();
    assert!(asked.load(&path, "v"));
    let seed = genomdb_test_support::seed();
    let mut chance = StdRng::seed_from_u64(seed);
    let mut rows = 0;
    for _ in 0..QUESTIONS {
        let start = chance.random_range(16_050_000..16_500_000);
        let region = format!("22:{start}-{}", start + chance.random_range(1..60_000));
        let two: Vec<&str> = samples.sample(&mut chance, 2).map(|line| line[0].as_str()).collect();
        let fields: Vec<&(&str, bool)> = FIELDS.sample(&mut chance, 2).collect();
        let frequency = f64::from(chance.random_range(1..400)) / 1000.0;
        let gt = |sample: usize| format!("genotypes['{}'].GT", two[sample]);
        let (theirs, ours) = [
            ("POS>0".to_owned(), "true".to_owned()),
            (format!("INFO/AF[0]>{frequency}"), format!("info.AF[1] > {frequency}")),
            (
                format!("INFO/AF<{frequency} && DP>=20000"),
                format!("array_min(info.AF) < {frequency} AND info.DP >= 20000"),
            ),
            ("GT[0]=\"0|1\"".to_owned(), format!("{} = '0|1'", gt(0))),
            // One of the two samples has an alternative allele; both have one.
            ("GT=\"alt\"".to_owned(), format!("({} ~ '[1-9]' OR {} ~ '[1-9]')", gt(0), gt(1))),
            ("N_PASS(GT=\"alt\")=2".to_owned(), format!("{} ~ '[1-9]' AND {} ~ '[1-9]'", gt(0), gt(1))),
        ]
        .choose(&mut chance)
        .cloned()
        .unwrap();
        let format: String = fields.iter().map(|(name, _)| format!("\\t%INFO/{name}")).collect();
        let format = format!("%POS\\t%REF\\t%ALT{format}[\\t%GT]\\n");
        let order = two.join(",");
        // `query -i` prints only the samples that pass, and `view -i` would see the others, too.
        let script = format!(
            "bcftools view -I -Ou -r {region} -s {order} '{}' | bcftools view -Ou -i '{theirs}' | bcftools query -f '{format}'",
            path.display()
        );
        let expected = lines(Command::new("bash").args(["-o", "pipefail", "-c", &script])).unwrap();
        let columns: String = fields
            .iter()
            .map(|(name, is_list)| match is_list {
                true => format!("array_to_string(info.{name}, ','), "),
                false => format!("info.{name}, "),
            })
            .collect();
        let query = format!(
            "SELECT pos, ref, array_to_string(alt, ','), {columns}{}, {} FROM v WHERE interval INTERSECTS '{region}' AND {ours}",
            gt(0),
            gt(1)
        );
        compare(&asked.rows(&query), &expected, &format!("{script}\n{query}"));
        rows += expected.len();
    }
    assert!(rows > 0);
}

/// Counts the alleles of genotypes: all, those of the first alternative, and those of the second.
fn count(genotypes: &[String]) -> [u64; 3] {
    let alleles = genotypes.iter().flat_map(|genotype| genotype.split(['/', '|']));
    alleles.filter_map(|allele| allele.parse::<u64>().ok()).fold([0; 3], |[all, first, second], allele| {
        [all + 1, first + u64::from(allele == 1), second + u64::from(allele == 2)]
    })
}

#[test]
fn alleles_are_counted_as_they_are_called() {
    if !has_program("bcftools") {
        return;
    }
    let Some(root) = root() else { return };
    let asked = TestNode::new();
    let seed = genomdb_test_support::seed();
    let (mut compared, mut cases) = (0, variants(&root));
    cases.retain(|case| case.records.is_some());
    for (number, case) in cases.sample(&mut StdRng::seed_from_u64(seed), FILES).enumerate() {
        let (path, table) = (root.join(&case.path), format!("t{number}"));
        let genotypes = match lines(Command::new("bcftools").args(["query", "-f", "[%GT\\t]\\n"]).arg(&path))
        {
            // A file without genotypes has no alleles to count.
            Err(reason) if reason.contains("no such tag defined in the VCF header: FORMAT/GT") => continue,
            genotypes => genotypes.unwrap(),
        };
        let has_genotypes = || {
            let columns = asked.rows(&format!("DESCRIBE {table}"));
            columns.iter().any(|row| row[0] == "genotypes['…'].GT" && row[1] == "Utf8")
        };
        if !asked.load(&path, &table) || !has_genotypes() {
            continue;
        }
        let ours = asked.rows(&format!(
            "SELECT allele_number(genotypes), allele_count(genotypes, 1), allele_count(genotypes, 2) FROM {table}"
        ));
        let mut theirs: Vec<_> = genotypes.iter().map(|row| count(row)).collect();
        let mut ours: Vec<[u64; 3]> =
            ours.iter().map(|row| [0, 1, 2].map(|place| row[place].parse().unwrap())).collect();
        // The file may be in another order.
        ours.sort_unstable();
        theirs.sort_unstable();
        assert_eq!(ours, theirs, "{}", case.path);
        compared += 1;
    }
    eprintln!("{compared} files compared");
    assert!(compared > 0, "no file was compared");
}
