//! Tests of the flags of `view`, of pipes, and of the names that samtools and DuckDB use.

use std::{fs, process::Command};

use genomdb_test_support::has_program;

use super::{BAM, genomdb, gql, loaded, run};

#[test]
fn view_chooses_the_reads_of_samtools() {
    if !has_program("samtools") {
        return;
    }
    let directory = loaded();
    let targets = directory.path().join("it's.bed");
    fs::write(&targets, "11\t5012000\t5012500\n11\t5012100\t5012600\n20\t6028000\t6030000\n").unwrap();
    let targets = targets.to_str().unwrap();
    for flags in
        [&["-c", "-f", "2", "-F", "020", "-F", "DUP"][..], &["--no-header", "-q", "30", "-L", targets]]
    {
        let expected = Command::new("samtools").arg("view").args(flags).arg(BAM).output().unwrap().stdout;
        let (code, out, err) = genomdb(directory.path(), &[&["view", "reads"], flags].concat());
        assert!(code == 0 && out.as_bytes() == expected && !out.is_empty(), "{flags:?}: {err}");
    }
    let bam =
        run(env!("CARGO_BIN_EXE_genomdb"), directory.path(), &["view", "-b", "-f", "unmapped", "reads"], "");
    fs::write(directory.path().join("unmapped.bam"), &bam.stdout).unwrap();
    let printed = |arguments: &[&str]| {
        Command::new("samtools")
            .current_dir(directory.path())
            .arg("view")
            .args(arguments)
            .output()
            .unwrap()
            .stdout
    };
    assert!(bam.stdout.starts_with(b"\x1f\x8b") && printed(&["unmapped.bam"]) == printed(&["-f", "4", BAM]));
    let (_, header, _) = genomdb(directory.path(), &["view", "-H", "reads"]);
    assert!(header.contains("@SQ") && header.lines().all(|line| line.starts_with('@')), "{header}");
    genomdb(directory.path(), &["load", concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/sql/data/trio.vcf")]);
    let (_, _, err) = genomdb(directory.path(), &["view", "-H", "variants", "chr1"]);
    assert!(err.contains("the -H of bcftools is --no-header"), "{err}");
}

#[test]
fn standard_input_is_a_table_that_can_be_read_twice() {
    let directory = tempfile::tempdir().unwrap();
    let query =
        "SELECT a.n + b.n AS \"two\nlines\" FROM read_csv_auto('-') a, '/dev/stdin' b WHERE a.name < b.name";
    let answer = gql(directory.path(), &["-noheader", "--csv", "-c", query], "name,n\nx,1\ny,2\n");
    assert_eq!(answer, (0, "3\n".to_owned(), String::new()));
}

#[test]
fn the_hints_for_names_of_other_tools_work() {
    let directory = loaded();
    let vcf = BAM.replace("NA12878.chr11_chr20.bam", "calls.vcf");
    assert_eq!(genomdb(directory.path(), &["load", &vcf]).0, 0);
    for (column, table, hint) in [
        ("strand", "reads", "strand(flag)"),
        ("NM", "reads", "tags.NM"),
        ("avg(qual)", "reads", "avg_qual(qual)"),
        ("gt", "variants", "genotypes['NA12878'].GT"),
        ("type", "variants", "variant_type(ref, alt)"),
        ("gt", "variants_calls", "format.GT"),
    ] {
        let query = |item| genomdb(directory.path(), &["query", &format!("SELECT {item} FROM {table}")]);
        assert!(query(column).2.contains(hint), "{}", query(column).2);
        assert_eq!(query(hint).0, 0, "{hint}");
    }
    assert_eq!(gql(directory.path(), &["--no-header", "-c", "SELECT list_min([2, 1, 3])"], "").1, "1\n");
}

#[test]
fn show_create_makes_the_same_table() {
    let directory = tempfile::tempdir().unwrap();
    let shown = |create: &str| {
        let script = format!("DROP TABLE IF EXISTS \"T\"; {create} SHOW CREATE TABLE \"T\"");
        gql(directory.path(), &["--quiet", "--no-header", "-c", &script], "").1.replace("\\n", " ")
    };
    let first = shown(
        "CREATE TABLE \"T\" (\"from\" TEXT DEFAULT 'it''s', n INT[] UNIQUE, s STRUCT(\"B c\" INT), d DECIMAL(5, 2) DEFAULT -1 NOT NULL, PRIMARY KEY (\"from\", d));",
    );
    assert!(first.contains("DEFAULT ('it''s')") && first.contains("UNIQUE (n)"), "{first}");
    assert_eq!(shown(&first), first);
}
