//! A sample keeps its identity through renames, copies, new versions of its file and backups (ERASE-2).

use std::{fmt::Write as _, fs, path::Path};

use super::publishing::Lab;

/// The people are told apart by their calls: a name ends in a digit n, and has the depth 100 n plus the file's version.
impl Lab {
    fn write_vcf(&self, file: &str, samples: &[&str], version: u32) {
        let depth = |name: &str| 100 * name.chars().last().unwrap().to_digit(10).unwrap() + version;
        let calls = Vec::from_iter(samples.iter().map(|name| format!("0/1:{}", depth(name)))).join(" ");
        let mut text = format!(
            "##fileformat=VCFv4.2\n##contig=<ID=chr1,length=1000>\n\
             ##FORMAT=<ID=GT,Number=1,Type=String,Description=\"Genotype\">\n\
             ##FORMAT=<ID=DP,Number=1,Type=Integer,Description=\"Depth\">\n##command=merge_{}\n\
             #CHROM POS ID REF ALT QUAL FILTER INFO FORMAT {}\n",
            samples.join("_"),
            samples.join(" ")
        );
        (1..=4).for_each(|site| writeln!(text, "chr1 {site}00 . A C . . . GT:DP {calls}").unwrap());
        fs::write(self.path(file), text.replace(' ', "\t")).unwrap();
    }

    fn write_sam(&self, file: &str, sample: &str) {
        let text = format!(
            "@HD VN:1.6 SO:coordinate\n@SQ SN:chr1 LN:1000\n@RG ID:{sample}.lane1 SM:{sample} LB:{sample}-a\n\
             r1 0 chr1 5 60 4M * 0 0 ACGT IIII RG:Z:{sample}.lane1\n"
        );
        fs::write(self.path(file), text.replace(' ', "\t")).unwrap();
    }

    /// Begins with the database `data`, whose table `calls` has the file `joint.vcf`.
    fn with_calls(samples: &[&str]) -> Self {
        let lab = Self::empty();
        lab.write_vcf("joint.vcf", samples, 0);
        lab.run("data", &["load", "@joint.vcf", "--into=calls"]);
        lab
    }

    /// Returns the name, the number of calls and the depth of each sample.
    #[track_caller]
    fn people(&self, data: &str, table: &str) -> String {
        let query =
            format!("SELECT sample, count(*), max(format.DP) FROM calls({table}) GROUP BY 1 ORDER BY 1");
        self.query(data, &query).replace('\n', " ")
    }

    #[track_caller]
    fn warns(&self, data: &str, arguments: &[&str], text: &str) {
        let (code, out, err) = self.attempt(data, arguments);
        assert!(code == 0 && err.contains(text), "{arguments:?}: {code} {out} {err}");
    }

    /// Restores the oldest backup of the target `backups`.
    fn restore_first(&self, data: &str, more: &[&str]) {
        let files = fs::read_dir(self.path("backups/backups")).unwrap();
        let first = files.map(|file| file.unwrap().file_name().into_string().unwrap()).min().unwrap();
        self.run(data, &[&["restore", "@backups", "--backup", &first], more].concat());
    }
}

fn has_text(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(mut entries) => entries.any(|entry| has_text(&entry.unwrap().path(), text)),
        Err(_) => fs::read(path).unwrap().windows(text.len()).any(|part| part == text.as_bytes()),
    }
}

#[test]
fn an_erasure_after_a_swap_means_one_person_in_copies_and_backups() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2", "CARL4"]);
    lab.query("data", "CREATE TABLE earlier AS FROM calls");
    lab.run("data", &["backup", "@backups"]);
    lab.query("data", "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'");
    assert!(lab.query("data", "ERASE SAMPLE 'BERT2'").contains("may remain,namesakes,earlier"));
    assert_eq!(lab.people("data", "calls"), "ANNA1,4,200 CARL4,4,400");
    lab.run("data", &["backup", "@backups"]);
    lab.restore_first("new", &[]);
    lab.restore_first("data", &["--table=calls", "--as=restored"]);
    for (data, table) in [("data", "earlier"), ("new", "calls"), ("new", "earlier"), ("data", "restored")] {
        assert_eq!(lab.people(data, table), "BERT2,4,200 CARL4,4,400", "{table} of {data}");
    }
}

#[test]
fn a_copy_has_the_identities_of_its_records_and_not_those_of_a_subquery() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
    let condition = "WHERE pos IN (SELECT pos FROM calls)";
    lab.query(
        "data",
        &format!(
            "CREATE TABLE swapped AS FROM calls; \
             ALTER TABLE swapped RENAME SAMPLE 'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'; \
             CREATE TABLE copied AS FROM swapped {condition}; \
             CREATE TABLE sorted AS FROM swapped {condition} ORDER BY pos DESC; \
             ERASE SAMPLE 'BERT2'"
        ),
    );
    assert_eq!(["swapped", "copied", "sorted"].map(|table| lab.people("data", table)), ["ANNA1,4,200"; 3]);
}

#[test]
fn the_report_names_the_rows_of_a_copy_that_derive_from_two_people() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
    let report = lab.query(
        "data",
        "CREATE TABLE swapped AS FROM calls; \
         ALTER TABLE swapped RENAME SAMPLE 'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'; \
         CREATE TABLE both AS FROM calls(calls) UNION ALL FROM calls(swapped); \
         ERASE SAMPLE 'BERT2'",
    );
    assert!(report.contains("erased,shared rows,both") && !report.contains("namesakes,both"), "{report}");
}

#[test]
fn a_former_name_of_an_erased_person_does_not_pass_to_the_other_half_of_a_swap() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
    lab.query(
        "data",
        "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'; \
         ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'P2', 'BERT2' TO 'P1'; \
         ERASE SAMPLE 'P1'; ERASE SAMPLE 'BERT2'",
    );
    assert_eq!(lab.people("data", "calls"), "P2,4,200");
}

#[test]
fn a_name_that_two_people_have_now_is_refused() {
    let erase = ["query", "ERASE SAMPLE 'ANNA1'"];
    let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
    lab.query(
        "data",
        "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'; ERASE SAMPLE 'BERT2'",
    );
    lab.warns("data", &["load", "@joint.vcf", "--into=other"], "sample 'ANNA1' was erased");
    lab.refuses("data", &erase, "unclear whom 'ANNA1' means");
    lab.query("data", "ALTER TABLE other RENAME SAMPLE 'ANNA1' TO 'P1'; ERASE SAMPLE 'P1'");
    assert_eq!(["calls", "other"].map(|table| lab.people("data", table)), ["ANNA1,4,200", "BERT2,4,200"]);

    let lab = Lab::with_calls(&["BERT2", "CARL4"]);
    lab.query(
        "data",
        "CREATE TABLE copied AS FROM calls; \
         ALTER TABLE calls RENAME SAMPLE 'BERT2' TO 'ANNA1'; ALTER TABLE copied RENAME SAMPLE 'CARL4' TO 'ANNA1'",
    );
    lab.refuses("data", &erase, "unclear whom 'ANNA1' means");
}

#[test]
fn a_copy_of_a_snapshot_is_checked_against_the_later_erasures() {
    let lab = Lab::with_calls(&["ANNA1", "GONE3", "LEFT4", "SAME5"]);
    lab.query("data", "CREATE SNAPSHOT before; DROP SAMPLE 'LEFT4', 'SAME5' FROM calls");
    lab.write_vcf("other.vcf", &["SAME5"], 1);
    lab.run("data", &["load", "@other.vcf", "--into=other"]);
    // They are found by an id, by a name that no table has, and in another file.
    lab.query("data", "ERASE SAMPLE 'GONE3', 'LEFT4', 'SAME5'");
    for (table, order) in [("copied", ""), ("sorted", "ORDER BY pos DESC")] {
        let copy = format!("CREATE TABLE {table} AS FROM calls AS OF SNAPSHOT before {order}");
        let (code, _, err) = lab.attempt("data", &["query", &copy]);
        assert!(code == 0 && err.contains("again: 2") && err.contains("'SAME5' was erased"), "{err}");
        assert_eq!(lab.people("data", table), "ANNA1,4,100 SAME5,4,500");
    }

    let derived =
        "CREATE TABLE depths AS SELECT max(format.DP) FROM calls((FROM calls AS OF SNAPSHOT before))";
    lab.warns("data", &["query", derived], "may derive from a sample that was erased");

    lab.write_vcf("new.vcf", &["LEFT4"], 2);
    lab.warns("data", &["load", "@new.vcf", "--into=new"], "'LEFT4' was erased");
    lab.query("data", "CREATE SNAPSHOT after; CREATE TABLE kept AS FROM new AS OF SNAPSHOT after");
    assert_eq!(lab.people("data", "kept"), "LEFT4,4,402");
}

#[test]
fn a_pseudonym_hides_nobody_from_an_erasure() {
    for name in ["GONE3", "P3"] {
        let lab = Lab::with_calls(&["ANNA1", "GONE3"]);
        lab.query(
            "data",
            "CREATE TABLE before AS FROM calls; ALTER TABLE calls RENAME SAMPLE 'GONE3' TO 'P3'",
        );
        lab.query(
            "data",
            "CREATE TABLE sorted AS FROM calls ORDER BY pos DESC; CREATE TABLE after AS FROM calls",
        );
        lab.query("data", &format!("ALTER TABLE after RENAME SAMPLE 'P3' TO 'Q3'; ERASE SAMPLE '{name}'"));
        for table in ["calls", "before", "sorted", "after"] {
            assert_eq!(lab.people("data", table), "ANNA1,4,100", "{table}, by {name}");
        }
    }
}

#[test]
fn a_new_version_of_a_file_keeps_the_pseudonyms_and_the_identities() {
    let lab = Lab::with_calls(&["MEIER1", "GONE3"]);
    lab.run("data", &["backup", "@backups"]);
    lab.query("data", "ALTER TABLE calls RENAME SAMPLE 'MEIER1' TO 'P1', 'GONE3' TO 'P3'");
    let replace = ["load", "--replace", "@joint.vcf", "--into=calls"];
    lab.write_vcf("joint.vcf", &["GONE3", "MEIER1"], 1);
    lab.run("data", &replace);
    assert_eq!(lab.people("data", "calls"), "P1,4,101 P3,4,301");

    lab.query("data", "ERASE SAMPLE 'P3'");
    lab.run("data", &["backup", "@backups"]);
    lab.restore_first("new", &[]);
    assert_eq!(lab.people("new", "calls"), "MEIER1,4,100");

    lab.write_vcf("joint.vcf", &["MEIER1", "GONE3"], 2);
    lab.warns("data", &replace, "'GONE3' was erased");
    assert_eq!(lab.people("data", "calls"), "GONE3,4,302 P1,4,102");
}

#[test]
fn an_erased_file_is_not_adopted_again_and_is_loaded_only_by_force() {
    let lab = Lab::empty();
    let files = [("j", &["ANNA1", "GONE3"][..]), ("g", &["GONE3"]), ("b", &["BERT2"]), ("c", &["CARL4"])];
    for (name, samples) in files {
        lab.write_vcf(&format!("{name}.vcf"), samples, 0);
        lab.run("data", &["pack", &format!("@{name}.vcf"), &format!("@{name}.gdb")]);
    }
    let adopt = ["adopt", "--into=calls", "@j.gdb", "@g.gdb", "@b.gdb", "@c.gdb"];
    lab.run("data", &adopt[..5]);
    lab.query("data", "ERASE SAMPLE 'GONE3'");
    lab.warns("data", &adopt, "erased");
    lab.refuses("data", &["load", "@g.vcf", "--into=calls"], "--force");
    assert_eq!(lab.people("data", "calls"), "ANNA1,4,100 BERT2,4,200 CARL4,4,400");

    lab.warns("data", &["load", "@g.vcf", "--into=calls", "--force"], "'GONE3' was erased");
    lab.query("data", "VACUUM");
    assert_eq!(lab.people("data", "calls"), "ANNA1,4,100 BERT2,4,200 CARL4,4,400 GONE3,4,300");
}

#[test]
fn adopt_and_load_give_the_same_warning_for_another_version_of_a_file() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
    lab.query("data", "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'P1'");
    lab.write_vcf("joint.vcf", &["ANNA1", "BERT2", "CARL4"], 0);
    lab.run("data", &["pack", "@joint.vcf", "@joint.gdb"]);
    let warning = "the table keeps its other source 'joint.vcf'";
    lab.warns("data", &["adopt", "@joint.gdb", "--into=calls"], warning);
    lab.write_vcf("joint.vcf", &["ANNA1"], 1);
    lab.warns("data", &["load", "@joint.vcf", "--into=calls"], warning);
}

#[test]
fn a_standby_learns_the_erasures_and_revocations_of_its_target() {
    let lab = Lab::with_calls(&["ANNA1", "GONE3"]);
    lab.run("data", &["token", "create", "leaked", "--role=reader"]);
    lab.run("data", &["backup", "@backups"]);
    lab.run("standby", &["restore", "@backups"]);
    lab.query("standby", "CREATE TABLE swapped AS FROM calls; CREATE TABLE plain AS FROM calls");
    lab.query("standby", "ALTER TABLE calls RENAME SAMPLE 'GONE3' TO 'P3'");
    lab.query("standby", "ALTER TABLE swapped RENAME SAMPLE 'GONE3' TO 'ANNA1', 'ANNA1' TO 'GONE3'");
    lab.query("data", "ERASE SAMPLE 'GONE3'");
    lab.run("data", &["token", "revoke", "leaked"]);
    lab.run("data", &["backup", "@backups"]);
    fs::remove_dir_all(lab.path("data")).unwrap();

    let (code, _, err) = lab.attempt("standby", &["take-over", "@backups"]);
    assert!(code == 0 && err.contains("erased again from calls") && !err.contains("stored again"), "{err}");
    lab.run("standby", &["backup", "prune", "@backups", "--keep=1"]);
    lab.run("new", &["restore", "@backups"]);
    for data in ["standby", "new"] {
        assert_eq!(lab.people(data, "calls"), "ANNA1,4,100");
        assert_eq!(lab.people(data, "swapped"), "GONE3,4,100");
        assert!(!lab.run(data, &["token", "list"]).contains("leaked"));
    }
}

#[test]
fn no_export_and_no_publication_has_a_name_that_a_pseudonym_has_replaced() {
    let lab = Lab::with_calls(&["MEIER1", "SMITH2"]);
    lab.write_sam("MEIER1.sam", "MEIER1");
    lab.run("data", &["load", "@MEIER1.sam"]);
    lab.query("data", "ALTER TABLE calls RENAME SAMPLE 'MEIER1' TO 'P1', 'SMITH2' TO 'P2'");
    lab.query("data", "ALTER TABLE reads RENAME SAMPLE 'MEIER1' TO 'P1'");
    lab.run("data", &["publish", "@out", "--table", "calls", "reads"]);
    lab.query("reader", &format!("ATTACH '{}' AS p", lab.path("out").display()));
    let reads = "COPY _reads TO STDOUT (FORMAT sam)";
    let queries =
        [reads, "COPY _calls TO STDOUT (FORMAT vcf)", "SHOW HEADER FROM _calls", "FROM samples(_calls)"];
    for query in queries.into_iter().chain(["SHOW HEADER FROM _reads", "FROM read_groups(_reads)"]) {
        let [own, attached] = [("data", " "), ("reader", " p.")].map(|(data, dataset)| {
            lab.run(data, &["query", &query.replace(" _", dataset).replace("(_", &format!("({dataset}"))])
        });
        // The owner still sees the name of the file.
        for text in [own.replace("MEIER1.sam", ""), attached] {
            assert!(
                text.contains("P1") && !text.contains("MEIER1") && !text.contains("SMITH2"),
                "{query}: {text}"
            );
            assert!(
                query != reads || text.contains("ID:P1.lane1") && text.contains("RG:Z:P1.lane1"),
                "{text}"
            );
        }
    }
    assert!(!has_text(&lab.path("out"), "MEIER1") && !has_text(&lab.path("out"), "SMITH2"));
}

#[test]
fn an_erasure_ends_with_its_report_although_an_archive_is_offline() {
    let lab = Lab::with_calls(&["ANNA1", "GONE3"]);
    lab.write_sam("gone.sam", "GONE3");
    let [sam, bam, tape] = ["gone.sam", "gone.bam", "tape"].map(|name| lab.path(name).display().to_string());
    lab.query("data", &format!("COPY (FROM '{sam}') TO '{bam}'"));
    lab.run("data", &["load", "--link", &bam]);
    lab.query(
        "data",
        &format!("CREATE TABLE runs AS SELECT 'run 1' AS name; ARCHIVE TABLE runs TO '{tape}'"),
    );
    fs::rename(&tape, lab.path("unmounted")).unwrap();
    let (code, report, err) = lab.attempt("data", &["query", "--format=csv", "ERASE SAMPLE 'GONE3'"]);
    assert!(code != 0 && err.contains("incomplete"), "{code} {report} {err}");
    for row in ["erased,table,calls", "may remain,linked files", "may remain,shared records", "\nfailed,"] {
        assert!(report.contains(row), "{row}: {report}");
    }
    assert_eq!(lab.people("data", "calls"), "ANNA1,4,100");
}

#[test]
fn a_location_has_one_kind_of_content() {
    let lab = Lab::with_calls(&["ANNA1"]);
    let archive = |name| format!("ARCHIVE TABLE calls TO '{}'", lab.path(name).display());
    lab.run("data", &["publish", "@out", "--table=calls"]);
    lab.refuses("data", &["backup", "@out"], "has a publication");
    lab.refuses("data", &["query", &archive("out")], "has a publication");
    lab.warns("data", &["backup", "@out/backups"], "may also get the backups");
    lab.refuses("data", &["publish", "@out/backups", "--table=calls"], "has backups");
    lab.warns("data", &["query", &archive("out/cold")], "may also get the archive");
    lab.refuses("data", &["publish", "@out/cold", "--table=calls"], "has an archive");
}

#[test]
fn a_publication_has_one_owner() {
    let (lab, publish) = (Lab::with_calls(&["ANNA1"]), ["publish", "@out", "--table=calls"]);
    lab.run("data", &publish);
    lab.run("data", &["backup", "@backups"]);
    lab.run("copy", &["restore", "@backups"]);
    lab.warns("copy", &publish, "two copies of this database");

    lab.run("other", &["load", "@joint.vcf", "--into=calls"]);
    lab.refuses("other", &publish, "another database");
    lab.run("other", &["take-over", "@out"]);
    assert_eq!(lab.attempt("other", &publish).2, "");
    lab.refuses("data", &publish, "another database");
}

#[test]
fn a_copy_of_several_files_loads_all_or_none() {
    let lab = Lab::with_calls(&["ANNA1"]);
    lab.write_vcf("good.vcf", &["BERT2"], 0);
    fs::write(lab.path("torn.vcf"), "##fileformat=VCFv4.2\n#CHROM\tPOS\nchr1\tx\n").unwrap();
    lab.refuses("data", &["query", "COPY calls FROM '@good.vcf', '@torn.vcf'"], "torn.vcf");
    assert_eq!(lab.people("data", "calls"), "ANNA1,4,100");
}

#[test]
fn a_corrected_file_gets_a_warning_if_its_samples_were_swapped_under_any_name() {
    let pseudonyms = "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'P1', 'BERT2' TO 'P2'";
    let swap =
        |one, other| format!("ALTER TABLE calls RENAME SAMPLE '{one}' TO '{other}', '{other}' TO '{one}'");
    let orders =
        [format!("{}; {pseudonyms}", swap("ANNA1", "BERT2")), format!("{pseudonyms}; {}", swap("P1", "P2"))];
    for renames in orders {
        let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
        lab.query("data", &renames);
        lab.write_vcf("joint.vcf", &["ANNA1", "BERT2"], 1);
        lab.warns("data", &["load", "--replace", "@joint.vcf", "--into=calls"], "stay swapped");
    }
}

#[test]
fn an_original_name_finds_its_person_or_is_refused_as_unclear() {
    let rename = |table, pairs| format!("ALTER TABLE {table} RENAME SAMPLE {pairs};");
    let [calls, more] = ["calls", "more"].map(|table| rename(table, "'ANNA1' TO 'P1', 'BERT2' TO 'P2'"));
    let erased = |[before, after]: [&str; 2]| {
        let lab = Lab::with_calls(&["ANNA1", "BERT2"]);
        lab.query("data", before);
        lab.write_vcf("more.vcf", &["ANNA1", "BERT2"], 1);
        lab.run("data", &["load", "@more.vcf", "--into=more"]);
        lab.query("data", &format!("{after} CREATE TABLE sheet AS SELECT 'P1' AS id"));
        let (_, report, err) = lab.attempt("data", &["query", "--format=csv", "ERASE SAMPLE 'ANNA1'"]);
        (lab.people("data", "more"), report + &err)
    };
    let other_pseudonym = rename("more", "'ANNA1' TO 'Q1'");
    assert_eq!(erased([&format!("{calls} DROP TABLE calls"), &other_pseudonym]).0, "BERT2,4,201");

    let swap = rename("calls", "'ANNA1' TO 'BERT2', 'BERT2' TO 'ANNA1'");
    let (people, report) = erased([&format!("{swap} {calls}"), &more]);
    assert!(people == "P2,4,201" && report.contains("sample sheet,sheet"), "{people} {report}");

    let (people, error) =
        erased([&format!("{calls} {}", rename("calls", "'P1' TO 'P2', 'P2' TO 'P1'")), &more]);
    assert!(
        people == "P1,4,101 P2,4,201" && error.contains("unclear whom 'ANNA1' means"),
        "{people} {error}"
    );
}

#[test]
fn a_restore_warns_of_each_namesake_that_no_report_has_listed() {
    let lab = Lab::with_calls(&["ANNA1", "BERT2", "CARL4", "DORA5"]);
    lab.query("data", "ALTER TABLE calls RENAME SAMPLE 'ANNA1' TO 'P1', 'BERT2' TO 'P2', 'CARL4' TO 'DORA5', 'DORA5' TO 'CARL4'");
    lab.run("data", &["backup", "@backups"]);
    lab.query("data", "DROP SAMPLE 'P1', 'P2' FROM calls");
    lab.write_vcf("again.vcf", &["ANNA1", "BERT2"], 1);
    lab.run("data", &["load", "@again.vcf", "--into=again"]);
    lab.query("data", "ERASE SAMPLE 'ANNA1', 'BERT2', 'CARL4'");
    lab.warns("data", &["restore", "@backups", "--table=calls", "--as=old"], "samples 'P1', 'P2' was erased");
    assert_eq!(lab.people("data", "old"), "DORA5,4,400 P1,4,100 P2,4,200");
}

#[test]
fn a_pseudonym_reaches_the_headers_of_other_files_and_the_sources_of_copies() {
    let lab = Lab::empty();
    for sample in ["MEIER1", "SMITH2"] {
        let file = lab.path(&format!("{sample}.sam"));
        lab.write_sam(file.to_str().unwrap(), sample);
        let program = "@PG\tID:split\tCL:split MEIER1.bam SMITH2.bam\n@RG";
        fs::write(&file, fs::read_to_string(&file).unwrap().replacen("@RG", program, 1)).unwrap();
        lab.run("data", &["load", file.to_str().unwrap()]);
    }
    lab.query("data", "ALTER TABLE reads RENAME SAMPLE 'MEIER1' TO 'P1', 'SMITH2' TO 'P2'");
    lab.query(
        "data",
        "CREATE TABLE copied AS FROM reads; CREATE VIEW first AS FROM reads WHERE sample = 'P1'",
    );
    lab.run("data", &["export", "reads", "@one.sam", "--source=SMITH2.sam"]);
    let queries = ["COPY reads TO STDOUT (FORMAT sam)", "SHOW HEADER FROM reads", "FROM programs(reads)"];
    let texts = queries.map(|query| lab.run("data", &["query", query]));
    for text in texts.into_iter().chain([fs::read_to_string(lab.path("one.sam")).unwrap()]) {
        assert!(
            text.contains("split P1.bam P2.bam")
                && !text.contains("MEIER1.bam")
                && !text.contains("SMITH2.bam"),
            "{text}"
        );
    }
    lab.run("data", &["publish", "@out", "--table", "copied", "first"]);
    assert_eq!(
        lab.query(
            "reader",
            "ATTACH '@out' AS p; SELECT source FROM p.copied UNION ALL SELECT source FROM p.first ORDER BY 1"
        ),
        "P1.sam\nP1.sam\nP2.sam"
    );

    lab.query("data", "ERASE SAMPLE 'P1'");
    assert!(!lab.query("data", "SHOW HEADER FROM reads").contains("MEIER1"));
}
