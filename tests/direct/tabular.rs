//! Tabular files and features whose format or types only their names and their neighbours show.

use std::fs;

use super::Lab;

impl Lab {
    fn create(&self, name: &str, text: &str) -> String {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        path.display().to_string()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn fractions_of_a_later_file_are_never_cut() {
    let lab = Lab::new();
    for (extension, whole, fractions) in
        [("tsv", "id\taf\nv1\t1\n", "id\taf\nv2\t0.25\n"), ("ndjson", "{\"af\":1}\n", "{\"af\":0.25}\n")]
    {
        let files = [("1", whole), ("2", fractions)]
            .map(|(name, text)| lab.create(&format!("p{name}.{extension}"), text));
        let all = lab.path(&format!("p*.{extension}"));
        assert_eq!(lab.ask(&format!("SELECT sum(af) FROM '{}'", all.display())).await, ["1.25"]);
        lab.ask(&format!("COPY {extension} FROM '{}'", files[0])).await;
        let error =
            lab.try_ask(&format!("COPY {extension} FROM '{}'", files[1])).await.unwrap_err().to_string();
        assert!(error.contains("af: "), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sources_of_one_name_keep_their_directories() {
    let lab = Lab::new();
    for name in ["s1/peaks.bed", "s2/peaks.bed", "s2/other.bed"] {
        lab.create(name, "chr1\t1\t5\n");
    }
    let all = format!("FROM '{}'", lab.path("s*/*.bed").display());
    assert_eq!(lab.ask(&format!("SELECT source {all}")).await, ["s1/peaks.bed", "other.bed", "s2/peaks.bed"]);
    assert_eq!(
        fs::read_to_string(lab.write(&format!("({all})"), "all.bed").await).unwrap().lines().count(),
        3
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_name_and_the_options_decide_a_doubt() {
    let lab = Lab::new();
    let empty = lab.create("none.bed", "");
    lab.ask(&format!("COPY peaks FROM '{empty}'")).await;
    assert_eq!(
        lab.ask(&format!("SELECT count(start) FROM (FROM peaks UNION ALL FROM '{empty}')")).await,
        ["0"]
    );
    let genes = lab.create("genes.txt", "gene\nBRCA1\nTP53\n");
    assert_eq!(lab.ask(&format!("SELECT gene FROM '{genes}'")).await, ["BRCA1", "TP53"]);
    let counts = lab.create("counts.tsv", "gene\t101\t102\nG1\t5\t9\n");
    lab.ask(&format!("COPY counts FROM '{counts}' (HEADER TRUE)")).await;
    assert_eq!(lab.ask("SELECT gene, \"102\" FROM counts").await, ["G1|9"]);
}
