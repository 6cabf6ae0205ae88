//! `genomdb publish` with ATTACH, and `genomdb pack` with `genomdb adopt`.

#[path = "../direct/mock_server.rs"]
#[expect(dead_code, reason = "other tests use the rest")]
mod mock_server;

use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use genomdb_engine::{Config, Node};
use genomdb_server::http::Server;
use tempfile::TempDir;

use self::mock_server::{MockServer, Response};
use super::{BAM, genomdb};

pub(super) const VCF: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/data/1000G.CYP2D6.vcf.gz");
const ALL_READS: &str = "SELECT count(*), sum(pos), sum(length(seq) + length(qual)) FROM";

/// A directory for databases, publications and files, which commands name by `@name`.
pub(super) struct Lab(TempDir);

impl Lab {
    pub(super) fn empty() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Begins with the database `owner`, which has `reads`.
    pub(super) fn new() -> Self {
        let lab = Self::empty();
        lab.run("owner", &["load", BAM]);
        lab
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub(super) fn attempt(&self, data: &str, arguments: &[&str]) -> (i32, String, String) {
        let root = format!("{}/", self.0.path().display());
        let arguments = Vec::from_iter(arguments.iter().map(|argument| argument.replace('@', &root)));
        genomdb(&self.path(data), &Vec::from_iter(arguments.iter().map(String::as_str)))
    }

    #[track_caller]
    pub(super) fn run(&self, data: &str, arguments: &[&str]) -> String {
        let (code, out, err) = self.attempt(data, arguments);
        assert_eq!(code, 0, "{arguments:?}: {err}");
        out
    }

    #[track_caller]
    pub(super) fn query(&self, data: &str, statements: &str) -> String {
        self.run(data, &["query", "--format", "csv", "--no-header", statements]).trim().to_owned()
    }

    #[track_caller]
    pub(super) fn refuses(&self, data: &str, arguments: &[&str], reason: &str) {
        let (code, out, err) = self.attempt(data, arguments);
        assert!([1, 2, 3].contains(&code) && err.contains(reason), "{arguments:?}: {code} {out} {err}");
    }

    /// Returns the packs of the publication `out`, the largest first.
    fn packs(&self) -> Vec<PathBuf> {
        let files = fs::read_dir(self.path("out/published")).unwrap();
        let mut packs = Vec::from_iter(files.map(|file| file.unwrap().path()));
        packs.sort_by_key(|path| std::cmp::Reverse(path.metadata().unwrap().len()));
        packs
    }
}

#[test]
fn a_publication_has_the_chosen_objects_and_nothing_else() {
    let lab = Lab::new();
    lab.run("owner", &["load", VCF]);
    lab.query(
        "owner",
        "CREATE INDEX ON reads (qname); CREATE TABLE secrets AS SELECT 'hidden-value' AS secret;
         CREATE VIEW good AS FROM reads WHERE mapq > 30;
         CREATE VIEW two AS FROM variants SAMPLES ('HG00096', 'HG00097')",
    );
    let publish = ["publish", "@out", "--table", "reads", "good", "two"];
    assert!(lab.run("owner", &publish).starts_with("published 2 tables and 1 view"));
    assert!(lab.run("owner", &publish).ends_with("; 0 B written\n"));
    assert_eq!(lab.query("owner", "SHOW TABLES").matches("published").count(), 0);

    lab.query("reader", "ATTACH '@out' AS p");
    let name = lab.query("owner", "SELECT max(qname) FROM reads");
    for query in [
        format!("{ALL_READS} #good"),
        format!("SELECT pos FROM #reads WHERE qname = '{name}' ORDER BY pos"),
        "SELECT count(*) FROM #reads WHERE interval INTERSECTS '11:5012000-5012100'".to_owned(),
        "SELECT sample, count(*) FROM calls(#two) WHERE is_het(format.GT) GROUP BY ALL ORDER BY 1".to_owned(),
        "COPY (FROM #reads LIMIT 3) TO STDOUT (FORMAT sam)".to_owned(),
    ] {
        assert_eq!(
            lab.query("reader", &query.replace('#', "p.")),
            lab.query("owner", &query.replace('#', ""))
        );
    }
    assert_eq!(lab.query("reader", "SELECT count(DISTINCT sample) FROM p.two_calls"), "2");
    lab.refuses("reader", &["query", "FROM p.secrets"], "secrets");
    for change in ["DROP TABLE p.reads", "INSERT INTO p.reads FROM p.reads", "CREATE TABLE p.t AS SELECT 1"] {
        lab.refuses("reader", &["query", change], "attached");
    }
    lab.refuses("reader", &["load", BAM, "--dataset", "p"], "attached");
    assert!(lab.query("owner", "ERASE SAMPLE 'HG00096' DRY RUN").contains("may remain,publication,"));
    lab.refuses("reader", &["query", "DETACH p; FROM p.reads"], "`p");
}

#[test]
fn a_published_view_does_not_name_the_samples_that_it_leaves_out() {
    let lab = Lab::new();
    let read = |group: &str| format!("r\t0\tc\t1\t9\t1M\t*\t0\t0\tA\t*\tRG:Z:{group}\n");
    let header = "@SQ\tSN:c\tLN:9\n@RG\tID:1\tSM:hidden\n@RG\tID:2\tSM:shown\n@CO\tpooled with hidden\n";
    fs::write(lab.path("pool.sam"), format!("{header}{}{}", read("1"), read("2"))).unwrap();
    lab.query(
        "owner",
        "COPY pool FROM '@pool.sam'; CREATE VIEW records AS FROM pool WHERE sample = 'shown';
         CREATE VIEW narrow AS SELECT sample, pos FROM records",
    );
    lab.run("owner", &["publish", "@out", "--table", "records", "narrow"]);
    let all =
        lab.query("reader", "ATTACH '@out' AS p; SHOW SAMPLES; SHOW HEADER; FROM p.narrow; FROM p.records");
    assert!(all.contains("shown") && !all.contains("hidden"), "{all}");
    let mut files =
        lab.packs().into_iter().chain([lab.path("out/publication")]).map(|path| fs::read(path).unwrap());
    assert!(files.all(|bytes| !String::from_utf8_lossy(&bytes).contains("hidden")));
}

#[test]
fn a_reader_gets_each_new_version_and_replaced_packs_expire() {
    let lab = Lab::new();
    let publish = ["publish", "@out", "--table", "t"];
    lab.query("owner", "CREATE TABLE t AS SELECT 1 AS n");
    lab.run("owner", &publish);
    assert_eq!(lab.query("reader", "ATTACH '@out' AS p; FROM p.t"), "1");
    lab.query("owner", "UPDATE t SET n = 2");
    lab.run("owner", &publish);
    assert_eq!((lab.query("reader", "FROM p.t").as_str(), lab.packs().len()), ("2", 2));
    lab.query("owner", "ALTER DATABASE SET retention = '0s'");
    lab.run("owner", &publish);
    assert_eq!((lab.query("reader", "FROM p.t").as_str(), lab.packs().len()), ("2", 1));
}

/// ATTACH-1: the sources of two databases have the same numbers, and a server has cached the first.
#[test]
fn a_server_does_not_take_another_publication_for_the_cached_one() {
    let (lab, mut config) = (Lab::new(), Config::default());
    config.load_folders = vec![lab.path("out")];
    let node = Arc::new(Node::open(&lab.path("served"), &config).unwrap());
    let server = Server::start(node, TcpListener::bind("127.0.0.1:0").unwrap()).unwrap();
    let host = format!("http://{}", server.address());
    for (data, start) in [("one", 11), ("two", 22)] {
        fs::write(lab.path("t.bed"), format!("c\t{start}\t99\n")).unwrap();
        lab.run(data, &["load", "@t.bed"]);
        assert_eq!(lab.attempt(data, &["take-over", "@out"]).0 == 0, data == "two");
        lab.run(data, &["publish", "@out", "--table", "features"]);
        let query = "ATTACH IF NOT EXISTS '@out' AS p; SELECT start FROM p.features";
        assert_eq!(
            lab.run("unused", &["query", "--host", &host, "--no-header", query]),
            format!("{start}\n")
        );
    }
    lab.refuses("unused", &["query", "--host", &host, "ATTACH '@one' AS o"], "not in a directory");
    lab.run("unused", &["load", "--host", &host, "@t.bed"]);
    assert_eq!(
        lab.run("unused", &["query", "--host", &host, "--no-header", "SELECT start FROM features"]),
        "22\n"
    );
}

#[test]
fn the_views_of_a_colleague_read_only_their_own_tables() {
    let lab = Lab::new();
    fs::write(lab.path("private.csv"), "n\n7\n").unwrap();
    lab.query("owner", "CREATE TABLE t AS SELECT 1 AS n; CREATE VIEW v AS FROM t");
    lab.query("owner", "CREATE VIEW of_file AS FROM '@private.csv'");
    lab.query("reader", "CREATE TABLE t AS SELECT 2 AS n; ATTACH '@owner' AS c");
    assert_eq!(lab.query("reader", "SELECT v.n, t.n FROM c.v, t"), "1,2");
    assert_eq!(
        lab.query("reader", &format!("{ALL_READS} c.reads")),
        lab.query("owner", &format!("{ALL_READS} reads"))
    );
    lab.refuses("reader", &["query", "FROM c.of_file"], "attached");
    lab.refuses("owner", &["query", "--read-only", "DROP VIEW v"], "read-only");
}

#[test]
fn damaged_packs_and_links_are_errors() {
    let lab = Lab::new();
    lab.run("owner", &["publish", "@out", "--table", "reads"]);
    lab.query("reader", "ATTACH '@out' AS p");
    let (pack, query) = (lab.packs().remove(0), ["query", "COPY p.reads TO STDOUT (FORMAT sam)"]);
    let (whole, name) = (fs::read(&pack).unwrap(), pack.file_name().unwrap().to_str().unwrap());
    let mut altered = whole.clone();
    altered[whole.len() / 2] ^= 1;
    for damaged in [&whole[..whole.len() - 9], &altered] {
        fs::write(&pack, damaged).unwrap();
        lab.refuses("reader", &query, name);
    }
    fs::remove_file(&pack).unwrap();
    fs::write(lab.path("elsewhere"), whole).unwrap();
    std::os::unix::fs::symlink(lab.path("elsewhere"), &pack).unwrap();
    lab.refuses("reader", &query, "leads out of the location");
    lab.refuses("reader", &["query", "ATTACH '@out/published' AS q"], "neither a publication nor");
}

/// Serves a directory; the number is that of the next requests that get a 503.
fn serve(root: &Path, has_ranges: bool) -> (MockServer, Arc<AtomicU32>) {
    let (root, failures) = (root.to_owned(), Arc::new(AtomicU32::new(0)));
    let left = Arc::clone(&failures);
    let server = MockServer::start(move |request| {
        if left.try_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok() {
            return Response::new(503, "busy");
        }
        match fs::read(root.join(request.path.trim_start_matches('/'))) {
            Ok(file) if has_ranges => Response::range(request, &file),
            Ok(file) => Response::new(200, file),
            Err(_) => Response::new(404, "absent"),
        }
    });
    (server, failures)
}

#[test]
fn a_web_server_is_read_by_range_and_cached() {
    let lab = Lab::new();
    lab.run("owner", &["publish", "@out", "--table", "reads"]);
    let (server, failures) = serve(lab.0.path(), true);
    lab.query("reader", &format!("ATTACH '{}/out' AS p", server.url));
    let (query, bytes) = ("SELECT sum(mapq) FROM #reads", lab.packs()[0].metadata().unwrap().len() as usize);
    let expected = lab.query("owner", &query.replace('#', ""));
    let fetched = || -> usize {
        assert_eq!(lab.query("reader", &query.replace('#', "p.")), expected);
        server
            .take_log()
            .iter()
            .filter(|(request, _)| request.path.contains("published/"))
            .map(|own| own.1)
            .sum()
    };
    failures.store(2, Ordering::Relaxed);
    let (cold, warm) = (fetched(), fetched());
    assert!(cold > 0 && cold < 2 * bytes && warm == 0, "{cold} and {warm} of {bytes} bytes");

    let (server, _) = serve(lab.0.path(), false);
    lab.refuses(
        "reader",
        &["query", &format!("ATTACH '{}/out' AS q; {ALL_READS} q.reads", server.url)],
        "Range request not supported",
    );
}

#[test]
fn adopted_source_files_give_the_tables_of_a_load() {
    let lab = Lab::new();
    let vcf = |contigs: [&str; 2], sample: &str, field: &str| {
        let header = contigs.map(|contig| format!("##contig=<ID={contig}>\n")).concat();
        let records =
            contigs.map(|contig| format!("{contig}\t5\t.\tA\tC,G\t.\t.\t{field}=3\tGT\t1/2\n")).concat();
        let text = format!(
            "##fileformat=VCFv4.2\n{header}##INFO=<ID={field},Number=1,Type=Integer,Description=\"x\">\n\
             ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"x\">\n\
             #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t{sample}\n{records}"
        );
        fs::write(lab.path(&format!("{sample}.vcf")), text).unwrap();
    };
    vcf(["1", "X"], "a", "DP");
    vcf(["Y", "1"], "b", "MQ");
    lab.run("owner", &["load", "@a.vcf", "@b.vcf"]);
    for (file, output) in [(BAM, "@r.gdb"), ("@a.vcf", "@a.gdb"), ("@b.vcf", "@b.gdb"), ("@b.vcf", "@b.gdb")]
    {
        lab.run("unused", &["pack", file, output]);
    }
    assert!(!lab.path("unused").is_dir());
    lab.refuses("unused", &["pack", "@a.vcf", "@b.vcf"], "is no source file");

    let mut altered = fs::read(lab.path("b.gdb")).unwrap();
    fs::write(lab.path("cut.gdb"), &altered[..altered.len() - 1]).unwrap();
    altered[20] ^= 1;
    fs::write(lab.path("altered.gdb"), altered).unwrap();
    lab.run("gathered", &["adopt", "@r.gdb"]);
    for other in ["cut.gdb", "altered.gdb", "r.gdb"] {
        lab.refuses("gathered", &["adopt", "@a.gdb", &format!("@{other}")], other);
    }
    lab.refuses("gathered", &["query", "FROM variants"], "variants");

    assert!(lab.run("gathered", &["adopt", "@a.gdb"]).starts_with("adopted 1 source with 2 records"));
    assert!(lab.run("gathered", &["adopt", "@a.gdb", "@b.gdb", "@b.gdb"]).contains("skipped 2 files"));
    for query in [
        "COPY reads TO STDOUT (FORMAT sam)",
        "SELECT chrom, pos, source, info.DP, info.MQ, sample, format.GT FROM variants_calls",
        "SELECT source FROM variants WHERE interval INTERSECTS '1:5-5' ORDER BY source",
        "SHOW CONTIGS",
    ] {
        assert_eq!(lab.query("gathered", query), lab.query("owner", query), "{query}");
    }
}

#[test]
fn a_view_without_rows_names_no_file_and_no_sample() {
    let lab = Lab::new();
    lab.run("owner", &["load", VCF]);
    lab.query(
        "owner",
        "CREATE TABLE consent (name TEXT);
         CREATE VIEW r AS FROM reads WHERE sample IN (FROM consent);
         CREATE VIEW v AS FROM variants WHERE source IN (FROM consent)",
    );
    lab.run("owner", &["publish", "@out", "--table", "r", "v"]);
    let sources = lab.query("reader", "ATTACH '@out' AS p; SHOW SOURCES");
    let headers = ["p.r", "p.v"].map(|table| lab.run("reader", &["view", table])).concat();
    assert!(headers.contains("@SQ") && headers.contains("##FORMAT=<ID=GT"), "{headers}");
    for name in ["NA12878", "HG00096", "CYP2D6"] {
        assert!(!sources.contains(name) && !headers.contains(name), "{sources}\n{headers}");
    }
    assert_eq!(lab.query("reader", "SELECT count(format.GT) FROM p.v_calls"), "0");
}

#[test]
fn a_redirect_out_of_the_location_is_not_followed() {
    let lab = Lab::new();
    lab.run("owner", &["publish", "@private", "--table", "reads"]);
    let root = lab.0.path().to_owned();
    let server = MockServer::start(move |request| match request.path.strip_prefix("/out/") {
        Some(file) => Response::new(302, "").with("Location", format!("/private/{file}")),
        None => Response::range(request, &fs::read(root.join(&request.path[1..])).unwrap()),
    });
    lab.refuses("reader", &["query", &format!("ATTACH '{}/out' AS p", server.url)], "it redirects to");
    assert!(server.take_log().iter().all(|(request, _)| request.path.starts_with("/out/")));
}

#[test]
fn a_restored_database_knows_its_publications() {
    let lab = Lab::new();
    lab.run("owner", &["publish", "@published-here", "--table", "reads"]);
    lab.run("owner", &["backup", "@backups"]);
    lab.run("restored", &["restore", "@backups"]);
    let report = lab.query("restored", "ERASE SAMPLE 'NA12878'");
    assert!(report.contains("published-here"), "{report}");
}
