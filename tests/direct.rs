//! Files that are read directly answer as the tables that a load makes of them: random columns, filters and
//! regions, with an index, without one, and in other formats.

mod allow_list;
mod lab;
mod mock_server;
mod references;
mod tabular;
mod web;

use std::{fmt::Write as _, fs, path::Path};

use genomdb_engine::Principal;
use lab::{About, Lab, SEED, example};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

#[tokio::test(flavor = "multi_thread")]
async fn alignments() {
    let lab = Lab::new();
    lab.load(&example(), "reads").await;
    let indexed = lab.write("reads", "indexed.bam").await;
    assert!(lab.path("indexed.bam.bai").try_exists().unwrap());
    let plain = lab.path("plain.bam").to_str().unwrap().to_owned();
    fs::copy(&indexed, &plain).unwrap();
    let text = lab.write("reads", "text.sam").await;
    let by_name = lab.write("(SELECT * FROM reads ORDER BY qname, flag)", "names.bam").await;
    let about = About {
        columns: &[
            "chrom",
            "pos",
            "\"end\"",
            "flag",
            "mapq",
            "qname",
            "cigar",
            "mate_chrom",
            "mate_pos",
            "tlen",
            "seq",
            "qual",
            "read_group",
            "sample",
            "tags.NM",
            "tags['MD']",
            "tags.RG",
        ],
        filters: &[
            "mapq >= 30",
            "flags_all(flag, 'reverse')",
            "flags_none(flag, 4)",
            "tags.NM > 1",
            "cigar LIKE '%S%'",
            "start % 7 = 1",
            "mate_chrom IS NULL",
            "qname > 'SRR622461.5'",
        ],
        totals: &[
            "count(*)",
            "count(*), min(start), max(\"end\"), sum(mapq)",
            "avg(length(seq)), count(tags.NM)",
        ],
        contigs: &[("11", 5_011_000, 5_016_000), ("20", 6_027_000, 6_032_000)],
    };
    let files = [(indexed.clone(), true), (plain, true), (text, true), (by_name, false)];
    lab.compare("reads", &files, &about).await;
    // A CRAM has no CIGAR of reads that are not mapped.
    let cram = lab.write("reads", "x.cram").await;
    lab.load(Path::new(&cram), "crams").await;
    lab.compare("crams", &[(cram, true)], &about).await;
    let names = lab.ask(&format!("SELECT qname FROM '{}'", lab.path("names.bam").display())).await;
    assert!(names.is_sorted() && names.len() == 3278, "the rows are not in the order of their file");
    // A part of a file is a file again, with its header and its index.
    let part = format!("(SELECT * FROM '{indexed}' WHERE interval INTERSECTS '20:6,028,000-6,029,000')");
    let part = lab.write(&part, "part.bam").await;
    let question = "SELECT * EXCLUDE (source, tags), tags.MD, tags.BQ FROM t WHERE interval INTERSECTS '20:6,028,000-6,029,000'";
    let expected = lab.ask(&question.replace("FROM t", "FROM reads")).await;
    assert_eq!(lab.ask(&question.replace("FROM t", &format!("FROM '{part}'"))).await, expected);
    // A region without reads has the tags of the file.
    let empty = format!("SELECT count(tags.NM) FROM '{indexed}' WHERE interval INTERSECTS '20:1-2'");
    assert_eq!(lab.ask(&empty).await, ["0"]);
    // All tags, and the reads without a position.
    let whole = lab.ask("SELECT * EXCLUDE (source) FROM reads").await;
    assert_eq!(lab.ask(&format!("SELECT * EXCLUDE (source) FROM '{indexed}'")).await, whole);
    let plan =
        lab.ask(&format!("EXPLAIN SELECT pos FROM '{indexed}' WHERE interval INTERSECTS '20:1-2'")).await;
    assert!(plan.concat().contains("read=index indexed.bam.bai, regions=[20:[0,2)]"), "{plan:?}");
}

fn random_vcf() -> String {
    let mut random = StdRng::seed_from_u64(SEED);
    let mut text = "##fileformat=VCFv4.2\n##contig=<ID=1,length=200000000>\n##contig=<ID=X,length=150000000>\n\
        ##INFO=<ID=AC,Number=A,Type=Integer,Description=\"\">\n##INFO=<ID=AF,Number=A,Type=Float,Description=\"\">\n\
        ##INFO=<ID=DB,Number=0,Type=Flag,Description=\"\">\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"\">\n\
        ##FORMAT=<ID=DP,Number=1,Type=Integer,Description=\"\">\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tanna\tben\tcleo\n"
        .to_owned();
    for contig in ["1", "X"] {
        let mut position = 0;
        for number in 0..3_000 {
            position += random.random_range(1..50_000);
            let alternatives = ["G", "G,T", "GATTACA"].choose(&mut random).unwrap();
            let info = match random.random_range(0..4) {
                0 => "DB".to_owned(),
                1 => ".".to_owned(),
                _ => format!("AC={number};AF=0.{number}"),
            };
            write!(
                text,
                "{contig}\t{position}\trs{number}\tA\t{alternatives}\t{}\tPASS\t{info}\tGT:DP",
                number % 90
            )
            .unwrap();
            for _ in 0..3 {
                let call = ["0/0", "0/1", "1|1", "./."].choose(&mut random).unwrap();
                write!(text, "\t{call}:{}", random.random_range(0..99)).unwrap();
            }
            text.push('\n');
        }
    }
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn variants() {
    let lab = Lab::new();
    let plain = lab.path("calls.vcf");
    fs::write(&plain, random_vcf()).unwrap();
    lab.load(&plain, "cohort").await;
    let about = About {
        columns: &[
            "chrom",
            "pos",
            "\"end\"",
            "id",
            "ref",
            "alt",
            "qual",
            "filter",
            "info.AC",
            "info.AF[1]",
            "info.DB",
            "genotypes['ben'].GT",
            "genotypes['anna'].DP",
            "info",
            "genotypes",
        ],
        filters: &[
            "qual > 30",
            "info.AF[1] > 0.2",
            "id LIKE '%7'",
            "genotypes['cleo'].GT = '0/1'",
            "info.DB",
        ],
        totals: &["count(*)", "count(info.AC), sum(qual)", "min(pos), max(\"end\")"],
        contigs: &[("1", 1, 75_000_000), ("X", 1, 75_000_000)],
    };
    let files = [
        (plain.to_str().unwrap().to_owned(), true),
        (lab.write("cohort", "calls.vcf.gz").await, true),
        (lab.write("cohort", "calls.bcf").await, true),
    ];
    lab.compare("cohort", &files, &about).await;
    let calls = "SELECT chrom, pos, sample, format.GT, format.DP FROM t WHERE format.DP > 90";
    let expected = lab.ask(&calls.replace("FROM t", "FROM cohort_calls")).await;
    assert!(expected.len() > 100);
    for (file, _) in &files {
        assert_eq!(
            lab.ask(&calls.replace("FROM t", &format!("FROM '{file}_calls'"))).await,
            expected,
            "{file}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn features_and_rows() {
    let lab = Lab::new();
    let mut random = StdRng::seed_from_u64(SEED);
    let (mut bed, mut sheet) = (String::new(), "sample,age,note\n".to_owned());
    for contig in ["chr2", "chr10", "chrM"] {
        let mut start = 0;
        for number in 0..2_000 {
            start += random.random_range(0..9_000);
            let (end, strand) =
                (start + random.random_range(0..30_000), ["+", "-"].choose(&mut random).unwrap());
            writeln!(bed, "{contig}\t{start}\t{end}\texon{number}\t{}\t{strand}", number % 1000).unwrap();
            writeln!(sheet, "{contig}-{number},{},\"a, {strand}\"", number % 77).unwrap();
        }
    }
    let (plain, rows) = (lab.path("exons.bed"), lab.path("people.csv"));
    fs::write(&plain, bed).unwrap();
    fs::write(&rows, sheet).unwrap();
    lab.load(&plain, "exons").await;
    lab.load(&rows, "people").await;
    let about = About {
        columns: &["chrom", "start", "\"end\"", "name", "score", "strand"],
        filters: &["score > 500", "strand = '-'", "name LIKE '%1'"],
        totals: &["count(*)", "sum(score), min(start)", "count(DISTINCT chrom)"],
        contigs: &[("chr2", 1, 9_000_000), ("chr10", 1, 9_000_000), ("chrM", 1, 9_000_000)],
    };
    let files =
        [(plain.to_str().unwrap().to_owned(), true), (lab.write("exons", "exons.bed.gz").await, true)];
    lab.compare("exons", &files, &about).await;
    for question in
        ["SELECT * FROM t", "SELECT age, count(*) FROM t WHERE note LIKE '%+' GROUP BY age ORDER BY age"]
    {
        let expected = lab.ask(&question.replace("FROM t", "FROM people")).await;
        let parquet = lab.write("people", "people.parquet").await;
        for file in [rows.to_str().unwrap(), &parquet] {
            assert_eq!(lab.ask(&question.replace("FROM t", &format!("FROM '{file}'"))).await, expected);
        }
    }
    // Joined with a table, as a view, and as many files.
    let file = plain.to_str().unwrap();
    let joined = "SELECT count(*) FROM exons e JOIN t ON e.interval INTERSECTS t.interval WHERE t.score < 9";
    let expected = lab.ask(&joined.replace("JOIN t", "JOIN exons t")).await;
    assert_eq!(lab.ask(&joined.replace("JOIN t", &format!("JOIN '{file}' t"))).await, expected);
    lab.ask(&format!("CREATE VIEW lying AS SELECT * FROM '{file}' WHERE score = 7")).await;
    assert_eq!(lab.ask("SELECT count(*), min(name) FROM lying").await, ["6|exon1007"]);
    fs::copy(&plain, lab.path("more.bed")).unwrap();
    let all = lab.path("*.bed");
    assert_eq!(
        lab.ask(&format!("SELECT count(*), count(DISTINCT source) FROM '{}'", all.display())).await,
        ["12000|2"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_read_is_an_error() {
    let lab = Lab::new();
    let error = async |text: String| match lab.try_ask(&text).await {
        Ok(rows) => panic!("{text}: {rows:?}"),
        Err(error) => error.to_string().replace(lab.folder.path().to_str().unwrap(), ""),
    };
    let at = |name: &str| lab.path(name).to_str().unwrap().to_owned();
    assert!(error(format!("SELECT * FROM '{}'", at("none.bam"))).await.contains("/none.bam"));
    assert_eq!(error(format!("SELECT * FROM '{}'", at("*.bam"))).await, "there is no file `/*.bam`");
    fs::write(lab.path("a.bed"), "chr1\t1\t5\n").unwrap();
    fs::write(lab.path("b.vcf"), "##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\n")
        .unwrap();
    let found = error(format!("SELECT * FROM '{}'", at("?.*"))).await;
    assert_eq!(found, "/a.bed holds features, and /b.vcf variants: query files of one kind");
    // A file that breaks off gives no answer as if it were whole.
    let bytes = fs::read(example()).unwrap();
    fs::write(lab.path("cut.bam"), &bytes[..bytes.len() / 2]).unwrap();
    let found = error(format!("SELECT count(*) FROM '{}'", at("cut.bam"))).await;
    assert!(found.starts_with("/cut.bam: truncated: the BGZF block at byte "), "{found}");
    // An index of another file.
    fs::write(lab.path("whole.bam"), &bytes).unwrap();
    fs::write(lab.path("whole.bam.bai"), b"BAI\x01\x01").unwrap();
    let region = format!("SELECT count(*) FROM '{}' WHERE interval INTERSECTS '20:1-9'", at("whole.bam"));
    assert_eq!(error(region).await, "/whole.bam.bai: index: it is truncated");
    let client = lab.node.session_of_client(Principal::local());
    fs::write(lab.path("a.fa"), ">a\nACGT\n").unwrap();
    assert_eq!(lab.ask(&format!("SELECT sequence('{}', 'a:2-3')", at("a.fa"))).await, ["CG"]);
    let questions =
        [format!("SELECT * FROM '{}'", at("a.bed")), format!("SELECT sequence('{}', 'a:2-3')", at("a.fa"))];
    let lab = Lab { session: client, ..lab };
    for question in questions {
        let refused = lab.try_ask(&question).await.unwrap_err().to_string();
        assert!(refused.contains("is not a file in a directory that queries may read"), "{refused}");
    }
}
