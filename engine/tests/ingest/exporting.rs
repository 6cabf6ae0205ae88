//! `COPY … TO`: a loaded file comes out as it went in, and the rows of a query in the format of the file's name.

use std::fs;

use genomdb_engine::Principal;

use crate::node::TestNode;

const SAM: &str = "@HD\tVN:1.6\n@SQ\tSN:c\tLN:9\n@CO\tas it is\nb\t0\tc\t5\t9\t2M\t=\t1\t0\tAC\tII\tXX:Z:a\tNM:i:0\n\
    a\t0\tc\t1\t9\t2M\t*\t0\t0\tGT\t*\n";
const VCF: &str = "##fileformat=VCFv4.2\n##contig=<ID=c>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tS\n\
    c\t7\t.\tA\tT\t1e3\t.\tDP=5;DB\tGT:XX\t0|1:a\nc\t3\t.\tA\tT\t.\tPASS\t.\tGT\t./.\n";
const BED: &str = "track name=x\nc\t5\t9\tb\n# note\nc\t1\t2\ta\n";
const FASTQ: &str = "@r x\nAC\n+\nII\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_file_comes_out_as_it_went_in() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name);
    for (table, ending, text) in
        [("reads", "sam", SAM), ("calls", "vcf", VCF), ("peaks", "bed", BED), ("seqs", "fastq", FASTQ)]
    {
        let (input, output) = (path(&format!("in.{ending}")), path(&format!("out.{ending}")));
        fs::write(&input, text).unwrap();
        test.query(&format!("COPY {table} FROM '{}'", input.display())).await.unwrap();
        let done = test.query(&format!("COPY {table} TO '{}'", output.display())).await.unwrap();
        assert!(done.starts_with("COPY ") && done != "COPY 0", "{done}");
        assert_eq!(fs::read_to_string(&output).unwrap(), text);
        // Over what is there, and compressed.
        test.query(&format!("COPY {table} TO '{}'", output.display())).await.unwrap();
        test.query(&format!("COPY {table} TO '{}.gz'", output.display())).await.unwrap();
        let packed = fs::read(output.with_extension(format!("{ending}.gz"))).unwrap();
        let mut unpacked = String::new();
        std::io::Read::read_to_string(&mut flate2::read::MultiGzDecoder::new(&*packed), &mut unpacked)
            .unwrap();
        assert_eq!(unpacked, text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn what_cannot_be_written_leaves_no_file() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name).display().to_string();
    fs::write(path("a.bed"), BED).unwrap();
    fs::write(path("b.bed"), "c\t1\t2\n").unwrap();
    test.query(&format!("COPY f FROM '{}', '{}'", path("a.bed"), path("b.bed"))).await.unwrap();
    let out = path("out.bed");
    assert!(test.error(&format!("COPY f TO '{out}' (SOURCE 'c')")).await.contains("no source 'c'"));
    assert!(
        test.error(&format!("COPY f TO '{}' (SOURCE 'b.bed')", path("x.vcf")))
            .await
            .contains("was loaded from BED")
    );
    assert!(test.error(&format!("COPY (SELECT 1) TO '{}'", path("x.sam"))).await.contains("no `qname`"));
    assert!(test.error(&format!("COPY (SELECT 1 / 0) TO '{}'", path("x.csv"))).await.contains("zero"));
    assert!(test.error(&format!("COPY f TO '{}'", path("x.docx"))).await.contains("cannot be written"));
    assert!(test.error(&format!("COPY f TO '{}'", path("none/x.csv"))).await.contains("cannot write"));
    let left = fs::read_dir(test.folder.path()).unwrap();
    let left = left.filter(|entry| entry.as_ref().unwrap().file_type().unwrap().is_file());
    let mut left: Vec<_> = left.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    left.retain(|name| name.contains("out") || name.contains('x'));
    assert!(left.is_empty(), "{left:?}");
    test.query(&format!("COPY f TO '{out}' (SOURCE 'b.bed')")).await.unwrap();
    assert_eq!(fs::read_to_string(out).unwrap(), "c\t1\t2\n");
    assert_eq!(test.query(&format!("COPY f TO '{}'", path("all.bed"))).await.unwrap(), "COPY 3");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_take_the_format_of_the_name() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name).display().to_string();
    test.query("CREATE TABLE t AS SELECT 1 AS a, 'x,y' AS b").await.unwrap();
    let copy = async |what: &str, name: &str, options: &str| {
        let done = test.query(&format!("COPY {what} TO '{}' {options}", path(name))).await.unwrap();
        assert_eq!(done, "COPY 1");
        fs::read_to_string(path(name)).unwrap()
    };
    assert_eq!(copy("t", "t.csv", "").await, "a,b\n1,\"x,y\"\n");
    assert_eq!(copy("(SELECT a + 1 AS c FROM t)", "t.tsv", "").await, "c\n2\n");
    assert_eq!(copy("t", "t.csv", "(FORMAT ndjson)").await, "{\"a\":1,\"b\":\"x,y\"}\n");
    let parquet = path("t.parquet");
    test.query(&format!("COPY t TO '{parquet}'")).await.unwrap();
    test.query(&format!("COPY again FROM '{parquet}'")).await.unwrap();
    assert_eq!(test.rows("SELECT * FROM again").await, ["1|x,y"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn selected_alignments_have_a_header() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name).display().to_string();
    fs::write(path("in.sam"), SAM).unwrap();
    test.query(&format!("COPY reads FROM '{}'", path("in.sam"))).await.unwrap();
    let query = "SELECT * FROM reads WHERE tags.NM = 0";
    assert_eq!(test.query(&format!("COPY ({query}) TO '{}'", path("out.sam"))).await.unwrap(), "COPY 1");
    let expected = format!(
        "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:c\tLN:9\n@CO\tas it is\n@PG\tID:genomdb\tPN:genomdb\tVN:{}\n\
         b\t0\tc\t5\t9\t2M\t=\t1\t0\tAC\tII\tXX:Z:a\tNM:i:0\n",
        env!("CARGO_PKG_VERSION")
    );
    assert_eq!(fs::read_to_string(path("out.sam")).unwrap(), expected);
    // A BAM of the same, loaded again.
    assert_eq!(test.query(&format!("COPY ({query}) TO '{}'", path("out.bam"))).await.unwrap(), "COPY 1");
    test.query(&format!("COPY again FROM '{}'", path("out.bam"))).await.unwrap();
    test.query(&format!("COPY again TO '{}'", path("again.sam"))).await.unwrap();
    assert_eq!(fs::read_to_string(path("again.sam")).unwrap(), expected);
    let sorted = format!("COPY ({query} ORDER BY qname) TO '{}'", path("sorted.sam"));
    test.query(&sorted).await.unwrap();
    assert!(fs::read_to_string(path("sorted.sam")).unwrap().contains("SO:unknown"));
}

#[tokio::test(flavor = "multi_thread")]
async fn selected_variants_and_features_are_the_lines_of_their_file() {
    const VCF: &str = "##fileformat=VCFv4.2\n##contig=<ID=c>\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tA\tB\n\
        c\t7\t.\tA\tT\t1e3\t.\tAC=3;AN=4\tGT:XX\t0|1:a\t1|1:b\nc\t3\tx\tA\tT\t.\tPASS\t.\tGT\t./.\t0/1\n\
        c\t9\t.\tA\tG\t.\t.\tDP=05\tGT\t0/0\t0/1\n";
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name).display().to_string();
    fs::write(path("in.vcf"), VCF).unwrap();
    fs::write(path("in.bed"), BED).unwrap();
    test.query(&format!("COPY calls FROM '{}'", path("in.vcf"))).await.unwrap();
    test.query(&format!("COPY peaks FROM '{}'", path("in.bed"))).await.unwrap();
    let copy = async |query: &str, name: &str, options: &str| {
        test.query(&format!("COPY ({query}) TO '{}' {options}", path(name))).await.unwrap();
        fs::read_to_string(path(name)).unwrap()
    };
    let lines: Vec<&str> = VCF.split_inclusive('\n').collect();
    let version = format!("##genomdbVersion={}\n", env!("CARGO_PKG_VERSION"));
    // Coordinate-sorted, as an index needs them.
    let expected = [lines[0], lines[1], &version, lines[2], lines[4], lines[3]].concat();
    let found = copy("SELECT * FROM calls WHERE pos < 9", "out.vcf", "").await;
    let (added, own): (Vec<_>, Vec<_>) =
        found.split_inclusive('\n').partition(|line| line.contains("does not define"));
    assert_eq!((added.len(), own.concat()), (5, expected));
    let some = copy("SELECT * FROM calls WHERE pos = 7", "some.vcf", "(SAMPLES 'A')").await;
    assert!(some.ends_with("\tFORMAT\tA\nc\t7\t.\tA\tT\t1e3\t.\tAC=1;AN=2\tGT:XX\t0|1:a\n"), "{some}");
    let none = copy("SELECT * FROM calls WHERE false", "none.vcf", "").await;
    assert!(none.ends_with(lines[2]), "{none}");
    assert_eq!(
        copy("SELECT * FROM peaks WHERE name = 'a'", "out.bed", "").await,
        "track name=x\n# note\nc\t1\t2\ta\n"
    );
    let query = "SELECT p.* FROM peaks p SEMI JOIN calls ON p.start < calls.start AND p.name = 'b'";
    assert_eq!(copy(query, "semi.bed", "").await, "track name=x\nc\t5\t9\tb\n");
    let error = test.error(&format!("COPY (SELECT pos FROM calls) TO '{}'", path("x.vcf"))).await;
    assert!(error.contains("no `chrom`"), "{error}");
    let error = test.error(&format!("COPY calls TO '{}' (SAMPLES 'C')", path("x.vcf"))).await;
    assert!(error.contains("no sample `C`"), "{error}");
    let error = test.error(&format!("COPY calls TO '{}' (INDEX)", path("x.vcf.gz"))).await;
    assert!(error.contains("not coordinate-sorted"), "{error}");
    test.query(&format!("COPY calls TO '{}'", path("plain.vcf.gz"))).await.unwrap();
    test.query(&format!("COPY (SELECT * FROM calls) TO '{}' (INDEX)", path("sorted.vcf.gz"))).await.unwrap();
    let there = |name: &str| fs::exists(path(name)).unwrap();
    assert_eq!(
        (there("x.vcf.gz"), there("plain.vcf.gz.tbi"), there("sorted.vcf.gz.tbi")),
        (false, false, true)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_with_places_or_sequences_are_bed_fasta_and_fastq() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let path = |name: &str| test.folder.path().join(name).display().to_string();
    fs::write(path("in.sam"), SAM.replace("a\t0\tc", "a\t16\tc").replace("GT\t*", "GT\t!I")).unwrap();
    test.query(&format!("COPY reads FROM '{}'", path("in.sam"))).await.unwrap();
    let copy = async |query: &str, name: &str| {
        test.query(&format!("COPY ({query}) TO '{}'", path(name))).await.unwrap();
        fs::read_to_string(path(name)).unwrap()
    };
    let places =
        "SELECT count(*) AS depth, \"end\", start, chrom, NULL AS x FROM reads GROUP BY ALL ORDER BY start";
    assert_eq!(copy(places, "out.bed").await, "c\t0\t2\t1\t.\nc\t4\t6\t1\t.\n");
    assert_eq!(copy("SELECT qname, seq, qual FROM reads", "out.fq").await, "@a\nGT\n+\n!I\n@b\nAC\n+\nII\n");
    // As the sequencer read them.
    assert_eq!(copy("SELECT * FROM reads", "out.fastq").await, "@a\nAC\n+\nI!\n@b\nAC\n+\nII\n");
    assert_eq!(copy("SELECT 'x' AS name, 'ACG' AS seq", "out.fasta").await, ">x\nACG\n");
    for (query, name, expected) in [
        ("SELECT chrom, start FROM reads", "x.bed", "no `end`"),
        ("SELECT chrom, start, NULL AS \"end\" FROM reads", "x.bed", "row 1 has no `end`"),
        ("SELECT seq FROM reads", "x.fa", "no `name`"),
        ("SELECT qname, NULL AS seq, qual FROM reads", "x.fq", "row 1 has no `seq`"),
    ] {
        let error = test.error(&format!("COPY ({query}) TO '{}'", path(name))).await;
        assert!(error.contains(expected), "{error}");
    }
}
