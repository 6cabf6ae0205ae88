//! Files out again, as `genomdb export` and `--output` write them: samtools, bcftools and tabix find their way in
//! them by the indexes beside them.

use std::{fmt::Write as _, path::Path, process::Command};

use genomdb_test_support::has_program;

use super::{genomdb, gql, loaded};

/// Runs a tool on files of a directory; returns its lines.
fn tool(name: &str, directory: &Path, arguments: &[&str]) -> Vec<String> {
    let output = Command::new(name).args(arguments).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{name} {arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn alignments_come_out_with_their_index() {
    let directory = loaded();
    let path = |name: &str| directory.path().join(name).display().to_string();
    assert_eq!(
        genomdb(directory.path(), &["export", "reads", &path("all.bam")]),
        (0, String::new(), "COPY 3278\n".into())
    );
    let query = "SELECT * FROM reads WHERE interval INTERSECTS '20:6,028,000-6,030,000'";
    let (code, _, err) = genomdb(directory.path(), &["query", "--output", &path("some.bam"), query]);
    assert_eq!(code, 0, "{err}");
    let (code, _, err) =
        gql(directory.path(), &["-c", &format!("\\copy reads to '{}'", path("copy.bam"))], "");
    assert_eq!(code, 0, "{err}");
    assert_eq!(std::fs::read(path("all.bam")).unwrap(), std::fs::read(path("copy.bam")).unwrap());
    let two = format!("{query}; {query}");
    let (code, _, err) = genomdb(directory.path(), &["query", "--output", &path("two.bam"), &two]);
    assert!(code == 2 && err.contains("the rows of one query"), "{err}");
    if !has_program("samtools") {
        return;
    }
    std::fs::copy(path("all.bam"), path("other.bam")).unwrap();
    tool("samtools", directory.path(), &["index", "other.bam"]);
    for region in ["11", "20:6028000-6030000", "20:6028500-6028500", "20:1-1000", "*"] {
        let of = |file: &str| tool("samtools", directory.path(), &["view", file, region]);
        assert_eq!(of("all.bam"), of("other.bam"), "{region}");
        if region.starts_with("20:6") {
            assert!(!of("some.bam").is_empty());
            assert_eq!(of("some.bam"), of("other.bam"), "{region}");
        }
    }
    assert_eq!(
        tool("samtools", directory.path(), &["idxstats", "all.bam"]),
        tool("samtools", directory.path(), &["idxstats", "other.bam"])
    );
}

#[test]
fn variants_and_features_come_out_with_their_index() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let mut vcf = "##fileformat=VCFv4.2\n##contig=<ID=1>\n##contig=<ID=2>\n\
        ##INFO=<ID=AC,Number=A,Type=Integer,Description=\"c\">\n##INFO=<ID=AN,Number=1,Type=Integer,Description=\"n\">\n\
        ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb\tc\n"
        .to_owned();
    let mut bed = String::new();
    for number in 0..20_000 {
        let (contig, start) = (1 + number / 15_000, number % 15_000 * 997);
        let calls = ["0|0\t0|1\t1|1", "0|1\t0|0\t.|."][number % 2];
        let counts = ["AC=3;AN=6", "AC=1;AN=4"][number % 2];
        writeln!(vcf, "{contig}\t{}\trs{number}\tA\tC\t.\t.\t{counts}\tGT\t{calls}", start + 1).unwrap();
        writeln!(bed, "{contig}\t{start}\t{}\tf{number}", start + 1 + number % 70 * 1_000).unwrap();
    }
    std::fs::write(path("in.vcf"), vcf).unwrap();
    std::fs::write(path("in.bed"), bed).unwrap();
    let run = |arguments: &[&str]| {
        let (code, _, err) = genomdb(directory.path(), arguments);
        assert_eq!(code, 0, "{err}");
    };
    run(&["load", "--quiet", &path("in.vcf"), &path("in.bed")]);
    run(&["export", "variants", &path("all.vcf.gz")]);
    run(&["export", "variants", &path("two.vcf.gz"), "--samples", "c,a"]);
    run(&["query", "-o", &path("some.vcf.gz"), "SELECT * FROM variants WHERE chrom = '2' AND pos > 1000000"]);
    run(&["export", "features", &path("all.bed.gz")]);
    run(&["export", "features", &path("plain.bed.gz"), "--no-index"]);
    let has_index = |name: &str| std::fs::exists(path(&format!("{name}.tbi"))).unwrap();
    assert_eq!(["all.vcf.gz", "all.bed.gz", "plain.bed.gz"].map(has_index), [true, true, false]);
    if !has_program("bcftools") || !has_program("tabix") {
        return;
    }
    for name in ["all.vcf.gz", "some.vcf.gz", "all.bed.gz"] {
        std::fs::copy(path(name), path(&format!("other.{name}"))).unwrap();
        tool("tabix", directory.path(), &[&format!("other.{name}")]);
        for region in ["1", "2", "1:1-1", "1:5000000-5000100", "2:1000000-3000000", "2:4900000-"] {
            let ours = tool("tabix", directory.path(), &[name, region]);
            assert_eq!(
                ours,
                tool("tabix", directory.path(), &[&format!("other.{name}"), region]),
                "{name} {region}"
            );
        }
    }
    let chosen = |file: &str, more: &[&str]| {
        let arguments = [&["view", "-H", "-s", "c,a", file, "1:1-2000000"], more].concat();
        tool("bcftools", directory.path(), &arguments)
    };
    assert_eq!(chosen("two.vcf.gz", &["--no-update"]), chosen("all.vcf.gz", &[]));
}

/// Writes two files of reads with two samples each, and two of variants that define a field in two ways; loads them.
fn two_of_each(directory: &Path) {
    let mut reads = [String::new(), String::new()];
    for number in 0..400 {
        let (contig, place, file) = (1 + number / 200, 1 + number % 200 * 31, number % 2);
        let group = number / 2 % 2;
        writeln!(
            reads[file],
            "r{number}\t0\tchr{contig}\t{place}\t{}\t4M\t*\t0\t0\tACGT\tIIII\tNM:C:1\tRG:Z:{file}{group}",
            number % 60
        )
        .unwrap();
    }
    for (file, reads) in reads.iter().enumerate() {
        let header = "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:chr1\tLN:9000\n@SQ\tSN:chr2\tLN:9000\n";
        let groups = format!("@RG\tID:{file}0\tSM:s{file}0\n@RG\tID:{file}1\tSM:s{file}1\n");
        std::fs::write(directory.join(format!("{file}.sam")), format!("{header}{groups}{reads}")).unwrap();
        let (number, kind) = [("1", "Integer"), ("A", "Float")][file];
        let variants = format!(
            "##fileformat=VCFv4.2\n##contig=<ID=chr1,length=9000>\n\
             ##INFO=<ID=X,Number={number},Type={kind},Description=\"x\">\n\
             ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
             #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\tb\n\
             chr1\t{}\t.\tA\tC\t5\tlow\tX={file}\tGT\t0|1\t0|0\nchr1\t{}\t.\tA\tG\t5\t.\t.\tGT\t0|0\t1|1\n",
            10 + file,
            90 - file
        );
        std::fs::write(directory.join(format!("{file}.vcf")), variants).unwrap();
    }
    let files = ["0.sam", "1.sam", "0.vcf", "1.vcf"].map(|file| directory.join(file).display().to_string());
    let (code, _, err) =
        genomdb(directory, &[&["load", "--quiet"], &files.each_ref().map(String::as_str)[..]].concat());
    assert_eq!(code, 0, "{err}");
}

/// Runs `genomdb` and returns what it says.
fn said(directory: &Path, arguments: &[&str]) -> String {
    let (code, _, err) = genomdb(directory, arguments);
    assert_eq!(code, 0, "{err}");
    err
}

/// Returns the lines of a text file that begin with `start`.
fn lines(path: &str, start: &str) -> Vec<String> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().filter(|line| line.starts_with(start)).map(str::to_owned).collect()
}

#[test]
fn several_files_become_one_or_one_for_each_value() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    two_of_each(directory.path());
    assert_eq!(said(directory.path(), &["export", "reads", &path("all.sam")]), "COPY 400\n");
    let places = lines(&path("all.sam"), "r");
    let place = |line: &String| {
        let fields: Vec<_> = line.split('\t').collect();
        (fields[2].to_owned(), fields[3].parse::<u32>().unwrap())
    };
    assert!(places.len() == 400 && places.is_sorted_by_key(place));
    assert_eq!(lines(&path("all.sam"), "@RG").len(), 4);
    assert!(lines(&path("all.sam"), "@HD")[0].ends_with("SO:coordinate"));
    let by_sample =
        ["export", "reads", &path("by.sam"), "--partition-by", "sample", "--tags", "RG", "--no-program"];
    assert_eq!(said(directory.path(), &by_sample), "COPY 400\n");
    assert_eq!(lines(&path("by.s10.sam"), "@RG"), ["@RG\tID:10\tSM:s10"]);
    assert_eq!(lines(&path("by.s10.sam"), "@PG"), [""; 0]);
    let reads = lines(&path("by.s10.sam"), "r");
    assert!(reads.len() == 100 && reads.iter().all(|read| read.ends_with("IIII\tRG:Z:10")), "{}", reads[0]);

    let message = said(directory.path(), &["export", "variants", &path("all.vcf")]);
    assert!(message.starts_with("COPY 4\nwarning: '0.vcf' and '1.vcf' both have a sample `a`"), "{message}");
    let places = lines(&path("all.vcf"), "chr1");
    let places: Vec<_> = places.iter().map(|line| line.split('\t').nth(1).unwrap()).collect();
    assert_eq!(places, ["10", "11", "89", "90"]);
    assert_eq!(lines(&path("all.vcf"), "##INFO"), ["##INFO=<ID=X,Number=.,Type=Float,Description=\"x\">"]);
    let by_sample =
        format!("COPY (SELECT * FROM variants WHERE pos < 50) TO '{}' PARTITION BY sample", path("by.vcf"));
    assert_eq!(said(directory.path(), &["query", &by_sample]), message);
    assert_eq!(lines(&path("by.b.vcf"), "chr1")[1], "chr1\t11\t.\tA\tC\t5\tlow\tX=1\tGT\t0|0");
    said(
        directory.path(),
        &["export", "variants", &path("of.vcf"), "--partition-by", "source", "--no-program"],
    );
    assert_eq!(std::fs::read(path("of.1.vcf")).unwrap(), std::fs::read(path("1.vcf")).unwrap());
}

#[test]
fn sequences_come_out_with_their_index() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    std::fs::write(path("a.fa"), ">one first\nACGTACGT\nACG\n>two\nAC\n").unwrap();
    said(directory.path(), &["load", "--quiet", &path("a.fa")]);
    said(directory.path(), &["query", &format!("COPY a TO '{}' (INDEX)", path("b.fa"))]);
    assert_eq!(std::fs::read_to_string(path("b.fa.fai")).unwrap(), "one\t11\t11\t8\t9\ntwo\t2\t29\t2\t3\n");
    said(directory.path(), &["query", &format!("COPY (SELECT * FROM a) TO '{}' (INDEX)", path("c.fa.gz"))]);
    for file in ["a.fa", "b.fa", "c.fa.gz"] {
        let query = format!("SELECT sequence('{0}', 'one:7-9'), sequence('{0}', 'two', 0, 9)", path(file));
        let (code, out, err) = genomdb(directory.path(), &["query", &query]);
        assert!(code == 0 && out.ends_with("\nGTA\tAC\n"), "{file}: {out}{err}");
    }
    let unknown = format!("SELECT sequence('{}', 'three')", path("a.fa"));
    let (_, _, err) = genomdb(directory.path(), &["query", &unknown]);
    assert!(err.contains("three"), "{err}");
    if has_program("samtools") {
        assert_eq!(
            tool("samtools", directory.path(), &["faidx", "c.fa.gz", "one:7-9", "two"]),
            [">one:7-9", "GTA", ">two", "AC"]
        );
    }
    assert_eq!(std::fs::read(path("c.fa.gz.gzi")).unwrap(), 0_u64.to_le_bytes(), "one block needs no index");
}

#[test]
fn mates_stay_in_step_after_a_join() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let read = |number: u32, bases: &str| format!("@p{number}\n{bases}\n+\n{}\n", "I".repeat(bases.len()));
    for (name, step) in [("in1.fq", 7), ("in2.fq", 5)] {
        let reads = (1..=60_000).map(|number| read(number, if number % step == 0 { "AC" } else { "ACGT" }));
        std::fs::write(path(name), reads.collect::<String>()).unwrap();
    }
    let pairs = (1..=60_000).filter(|number| number % 7 != 0 && number % 5 != 0);
    let expected: String = pairs.map(|number| read(number, "ACGT")).collect();
    let data = directory.path().join("data");
    said(&data, &["load", &path("in1.fq")]);
    let joined =
        format!("FROM in1 a JOIN '{}' b USING (name) WHERE least(a.length, b.length) > 2", path("in2.fq"));
    let listed = format!(
        "FROM in1 WHERE length > 2 AND name IN (SELECT name FROM '{}' WHERE length > 2)",
        path("in2.fq")
    );
    for query in [format!("SELECT a.* {joined}"), format!("SELECT b.* {joined}"), listed] {
        said(&data, &["query", &format!("COPY ({query}) TO '{}'", path("out.fq"))]);
        assert!(std::fs::read_to_string(path("out.fq")).unwrap() == expected, "COPY of {query}");
        assert!(genomdb(&data, &["query", "--format", "fastq", &query]).1 == expected, "{query}");
    }
}

#[test]
fn reads_come_out_as_cram() {
    let directory = loaded();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let region = "20:6,028,000-6,030,000";
    said(directory.path(), &["export", "reads", &path("all.cram")]);
    said(
        directory.path(),
        &[
            "query",
            "-o",
            &path("some.cram"),
            &format!("SELECT * FROM reads WHERE interval INTERSECTS '{region}'"),
        ],
    );
    let count = |file: &str| {
        let query = format!("SELECT count(*) FROM '{}' WHERE interval INTERSECTS '{region}'", path(file));
        genomdb(directory.path(), &["query", &query]).1
    };
    assert_eq!(count("all.cram"), count("some.cram"));
    let explained =
        format!("EXPLAIN SELECT count(*) FROM '{}' WHERE interval INTERSECTS '{region}'", path("all.cram"));
    assert!(genomdb(directory.path(), &["query", &explained]).1.contains("index all.cram.crai"));
    if !has_program("samtools") {
        return;
    }
    said(directory.path(), &["export", "reads", &path("all.bam")]);
    for region in ["11", "20:6028000-6030000", "*"] {
        // A CRAM has no CIGAR of reads that are not mapped.
        let of = |file: &str| -> Vec<String> {
            let reads = tool("samtools", directory.path(), &["view", file, region]);
            let other = |(place, field): (usize, &str)| (place != 5).then(|| field.to_owned());
            reads.iter().flat_map(|read| read.split('\t').enumerate().filter_map(other)).collect()
        };
        assert_eq!(of("all.cram"), of("all.bam"), "{region}");
    }
}

#[test]
fn records_of_files_that_were_not_loaded_keep_their_header() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    two_of_each(directory.path());
    let copy = |name: &str, query: &str| said(directory.path(), &["query", "--output", &path(name), query]);
    copy("some.vcf.gz", &format!("SELECT * FROM '{}' WHERE pos > 10", path("?.vcf")));
    assert!(std::fs::exists(path("some.vcf.gz.tbi")).unwrap());
    copy("again.vcf", &format!("SELECT * FROM '{}' WHERE qual = 5", path("some.vcf.gz")));
    let places = lines(&path("again.vcf"), "chr1");
    assert_eq!(places, [&lines(&path("1.vcf"), "chr1")[..], &lines(&path("0.vcf"), "chr1\t90")].concat());
    // A join gives a variant for each row of the other side, and so does its file.
    let many = "(SELECT 'chr1' AS chrom UNION ALL SELECT 'chr1') AS other ON v.chrom = other.chrom";
    copy("joined.vcf", &format!("SELECT v.* FROM '{}' AS v JOIN {many}", path("1.vcf")));
    let twice: Vec<_> =
        lines(&path("1.vcf"), "chr1").into_iter().flat_map(|line| [line.clone(), line]).collect();
    assert_eq!(lines(&path("joined.vcf"), "chr1"), twice);
    copy("some.bcf", &format!("SELECT * FROM '{}'", path("0.vcf")));
    copy("back.vcf", &format!("SELECT * FROM '{}'", path("some.bcf")));
    assert_eq!(lines(&path("back.vcf"), "chr1"), lines(&path("0.vcf"), "chr1"));
    let genes =
        "##gff-version 3\n#genes\nchr1\tx\tgene\t5\t90\t.\t+\t.\tID=a\nchr1\tx\texon\t7\t9\t.\t+\t.\tID=b\n";
    std::fs::write(path("a.gff3"), genes).unwrap();
    copy("b.gff3.gz", &format!("SELECT * FROM '{}'", path("a.gff3")));
    copy("c.gff3", &format!("SELECT * FROM '{}' WHERE interval INTERSECTS 'chr1:1-90'", path("b.gff3.gz")));
    assert_eq!(std::fs::read_to_string(path("c.gff3")).unwrap(), genes);
}

#[test]
fn every_way_to_a_file_gives_its_format_or_an_error() {
    const BED: &str = "track name=x\nc\t0\t50\tn\t5\t+\t0\t45\t0\t2\t5,10,\t0,40,\n";
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let query = |text: &str| genomdb(directory.path(), &["query", text]);
    for (table, name, text) in [
        ("b", "in.bed", BED),
        ("g", "in.gtf", "c\tx\texon\t5\t9\t.\t-\t.\tgene_id \"g\";\n"),
        ("w", "in.wig", "fixedStep chrom=c start=1 step=5\n1\n2\n"),
        ("w", "more.wig", "fixedStep chrom=d start=1 step=5\n3\n"),
        ("v", "in.vcf", include_str!("../../examples/data/calls.vcf")),
        ("s", "in.fa", ">a x\nAC\n"),
        ("s", "more.fa", ">b\nGT\n"),
    ] {
        std::fs::write(path(name), text).unwrap();
        assert_eq!(genomdb(directory.path(), &["load", &path(name), "--into", table]).0, 0);
    }
    query(&format!("CREATE REFERENCE r FROM '{}'", path("more.fa")));
    for (subject, format, more, expected) in [
        ("b", "bed", "", Ok(BED)),
        ("(FROM b)", "bed", "", Ok(BED)),
        ("(FROM g)", "bed", "", Ok("c\t4\t9\t.\t.\t-\texon\t")),
        ("g", "bed", "", Ok("c\t4\t9\t.\t.\t-\texon\t")),
        ("w", "bed", ", SOURCE 'more.wig'", Ok("d\t0\t1\t")),
        ("(SELECT chrom, start, end, score FROM w)", "bedgraph", "", Ok("c\t0\t1\t1.0\n")),
        ("r", "fasta", "", Ok(">b\nGT\n")),
        ("s", "fasta", "", Ok(">a x\nAC\n>b\nGT\n")),
        ("v_calls", "bed", "", Ok("chr11\t5012999\t")),
        (
            "(SELECT * REPLACE (start + 3 AS start) FROM b)",
            "bed",
            "",
            Ok("track name=x\nc\t3\t50\tn\t5\t+\t3\t45\t0\t2\t2,10,\t0,37,"),
        ),
        ("(FROM tile(b, 30))", "bed", "", Ok("track name=x\nc\t0\t30\tn\t")),
        ("(FROM cluster(b))", "bed", "", Ok("track name=x\nc\t0\t50\tn\t")),
        (
            "(FROM subtract(g, (SELECT 'c' AS chrom, 0 AS start, 6 AS end)))",
            "gtf",
            "",
            Ok("c\tx\texon\t7\t9\t.\t-\t.\tgene_id"),
        ),
        ("(FROM split_multiallelic(v))", "vcf", "", Ok("##fileformat")),
        ("(FROM v SAMPLES ('NA12891'))", "vcf", "", Ok("##fileformat")),
        ("(SELECT * EXCLUDE (genotypes) FROM v)", "vcf", "", Ok("##fileformat")),
        ("(FROM v WHERE ANY SAMPLE (is_het(GT)))", "vcf", "", Ok("##fileformat")),
        ("w", "csv", ", SOURCE 'none'", Err("no source 'none'")),
        ("(FROM g)", "gff3", "", Ok("##gff-version 3\nc\tx\tgene\t5\t9\t.\t-\t.\tID=g;gene_id=g\n")),
        ("(FROM w WHERE start > 3)", "wig", "", Err("wiggle")),
        ("(SELECT start FROM g)", "gtf", "", Err("no `chrom`")),
    ] {
        let file = path(&format!("out.{format}"));
        _ = std::fs::remove_file(&file);
        let (_, _, said) = query(&format!("COPY {subject} TO '{file}' (PROGRAM FALSE{more})"));
        let by_ending = (std::fs::read_to_string(&file).unwrap_or_default(), said);
        let (_, sent, said) =
            query(&format!("COPY {subject} TO STDOUT (FORMAT {format}, PROGRAM FALSE{more})"));
        for (text, said) in [by_ending, (sent, said)] {
            let is_right = match expected {
                Ok(begin) => text.starts_with(begin) && !said.contains("error"),
                Err(cause) => text.is_empty() && said.contains(cause),
            };
            assert!(is_right, "{subject} as {format}: {text}{said}");
        }
    }
    genomdb(directory.path(), &["query", "--output", &path("1.bed"), "FROM b"]);
    gql(directory.path(), &["--output", &path("2.bed"), "-c", "FROM b"], "");
    gql(directory.path(), &["-c", &format!("\\copy b to '{}'", path("3.bed"))], "");
    for name in ["1.bed", "2.bed", "3.bed"] {
        assert_eq!(std::fs::read_to_string(path(name)).unwrap(), BED, "{name}");
    }
}

#[test]
fn changed_records_are_those_of_bcftools_and_bedtools() {
    if !["bcftools", "bedtools", "samtools"].into_iter().all(has_program) {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let header = "##fileformat=VCFv4.2\n##contig=<ID=c,length=20>\n\
        ##INFO=<ID=AF,Number=A,Type=Float,Description=\"f\">\n##INFO=<ID=DP,Number=1,Type=Integer,Description=\"d\">\n\
        ##INFO=<ID=SIG,Number=1,Type=String,Description=\"s\">\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
        ##FORMAT=<ID=AD,Number=R,Type=Integer,Description=\"a\">\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\ta\n";
    for (name, header, text) in [
        ("ref.fa", ">c\n", "GGCAAAATTCACACAGGTCA\n"),
        (
            "a.vcf",
            header,
            "c 1 . G T 9 . DP=3 GT 0/1\nc 6 x AA A,AAA 50 PASS DP=9;AF=0.25,0.5 GT:AD 1/2:1,4,4\n",
        ),
        ("known.vcf", header, "c 1 rs1 G T . . SIG=benign GT 0/0\n"),
        ("a.bed", "", "c 5 9 one 5 +\nc 8 12 two 0 -\n"),
        ("sizes", "", "c 20\n"),
    ] {
        std::fs::write(path(name), format!("{header}{}", text.replace(' ', "\t"))).unwrap();
    }
    let run =
        |name: &str, arguments: &str| tool(name, directory.path(), &arguments.split(' ').collect::<Vec<_>>());
    let write = |name: &str, query: &str| {
        said(
            directory.path(),
            &["query", "-o", &path(name), &query.replace("'@", &format!("'{}", path("")))],
        );
    };
    write("norm.bcf", "FROM normalize(split_multiallelic('@a.vcf'), reference => '@ref.fa')");
    run("bcftools", "norm -m- -f ref.fa -o theirs.vcf a.vcf");
    assert_eq!(run("bcftools", "view -H norm.bcf"), run("bcftools", "view -H theirs.vcf"));
    write("a.vcf.gz", "FROM '@a.vcf'");
    write("known.vcf.gz", "FROM '@known.vcf'");
    write(
        "annotated.vcf",
        "SELECT a.* REPLACE (coalesce(k.id, a.id) AS id), k.info.SIG FROM '@a.vcf' a \
         LEFT JOIN '@known.vcf' k ON a.variant MATCHES k.variant",
    );
    run("bcftools", "annotate -a known.vcf.gz -c ID,SIG -o theirs.vcf a.vcf.gz");
    assert_eq!(run("bcftools", "view -H annotated.vcf"), run("bcftools", "view -H theirs.vcf"));
    write("wide.bed", "SELECT * REPLACE (start - 2 AS start, \"end\" + 2 AS \"end\") FROM '@a.bed'");
    assert_eq!(lines(&path("wide.bed"), ""), run("bedtools", "slop -b 2 -g sizes -i a.bed"));
}

#[test]
fn variants_without_genotypes_are_the_sites_of_bcftools() {
    if !has_program("bcftools") {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).display().to_string();
    let run = |arguments: &str| tool("bcftools", directory.path(), &arguments.split(' ').collect::<Vec<_>>());
    // One file has only GT, and the other has further fields and several ALTs.
    for (name, file) in [("gt", "1000G.CYP2D6.vcf.gz"), ("fields", "variants/joint.vcf")] {
        let file = Path::new(super::BAM).with_file_name(file);
        run(&format!("view -o {name}.bcf {}", file.display()));
        run(&format!("norm -m- -o split.bcf {name}.bcf"));
        said(directory.path(), &["query", &format!("CREATE TABLE {name} AS FROM '{}'", file.display())]);
        let direct = [file.display().to_string(), path(&format!("{name}.bcf"))];
        for table in direct.map(|file| format!("'{file}'")).into_iter().chain([name.to_owned()]) {
            for (rest, theirs) in [
                (table.clone(), format!("{name}.bcf")),
                (format!("split_multiallelic({table})"), "split.bcf".to_owned()),
                (format!("{table} WHERE genotype_counts(genotypes).het >= 0"), format!("{name}.bcf")),
            ] {
                let query = format!("SELECT * EXCLUDE (genotypes) FROM {rest}");
                said(directory.path(), &["query", "-o", &path("sites.vcf"), &query]);
                assert_eq!(run("view -H sites.vcf"), run(&format!("view -H -G {theirs}")), "{query}");
            }
        }
    }
}
