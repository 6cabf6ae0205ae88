//! The work that a query plans is the work that it has done at its end, so its remaining time can be right.

use genomdb_engine::Principal;

use crate::node::TestNode;

#[tokio::test(flavor = "multi_thread")]
async fn a_query_reads_the_rows_that_it_has_planned() {
    let mut test = TestNode::new();
    test.session = test.node.session(Principal::local());
    let files = tempfile::tempdir().unwrap();
    let path = |name: &str| files.path().join(name).display().to_string();
    for sample in 0..4 {
        let (header, file) =
            ("#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT", path(&format!("{sample}.vcf")));
        let records =
            (1..2000).map(|number| format!("1\t{}\t.\tA\tC\t.\t.\t.\tGT\t0/1\n", 4 * number + sample));
        std::fs::write(
            &file,
            format!("##fileformat=VCFv4.3\n{header}\ts{sample}\n{}", String::from_iter(records)),
        )
        .unwrap();
        test.query(&format!("COPY v FROM '{file}'")).await.unwrap();
    }
    let [vcf, csv, parquet] = ["0.vcf", "v.csv", "v.parquet"].map(path);
    for file in [&csv, &parquet] {
        test.query(&format!("COPY (SELECT chrom, pos FROM v) TO '{file}'")).await.unwrap();
    }
    // Under this limit, the cohort is read in windows, which decode each block several times.
    test.query("SET query.max_memory = '2MiB'").await.unwrap();
    for rows in ["v", "cohort(v)", &format!("'{vcf}'"), &format!("'{csv}'"), &format!("'{parquet}'")] {
        let text = format!("SELECT sum(pos) FROM {rows}");
        test.query(&text).await.unwrap();
        let work = test.node.queries().log().iter().find(|query| *query.text == text).unwrap().work();
        assert!(work.rows_read.abs_diff(work.rows_planned) < work.rows_planned / 20, "{text}: {work:?}");
    }
}
