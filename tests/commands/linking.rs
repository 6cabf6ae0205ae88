//! `genomdb load --link`, and the files that queries of many files leave unread.

use std::fs;

use super::publishing::{Lab, VCF};

/// Returns a lab whose table `reads` has the samples `a` and `b`, which are also in `a.bam` and `b.cram`.
fn lab() -> Lab {
    let lab = Lab::new();
    for (sample, file, contig) in [("a", "a.bam", "11"), ("b", "b.cram", "20")] {
        lab.query("owner", &format!("COPY (FROM reads WHERE chrom = '{contig}') TO '@{file}'"));
        lab.run("stored", &["load", &format!("@{file}"), "--sample", sample]);
        lab.run("linked", &["load", "--link", &format!("@{file}"), "--sample", sample]);
    }
    lab
}

#[test]
fn linked_files_answer_as_stored_ones_also_after_a_restore() {
    let lab = lab();
    lab.run("owner", &["load", VCF]);
    lab.run("owner", &["export", "variants", "@v.vcf.gz"]);
    fs::write(lab.path("list.txt"), format!("\u{feff}{0}\r\n\r\n{0}\r\n", lab.path("v.vcf.gz").display()))
        .unwrap();
    lab.run("stored", &["load", "@v.vcf.gz"]);
    let linked = lab.run("linked", &["load", "--link", "--file-list", "@list.txt"]);
    assert_eq!(linked, "linked 1 file into `variants`; skipped 1 file that it has\n");
    let (_, _, warnings) = lab.attempt("linked", &["backup", "@backups"]);
    assert!(warnings.contains("does not have the linked files of `reads`"), "{warnings}");
    lab.run("restored", &["restore", "@backups"]);
    for query in [
        "SELECT sample, source, count(*), sum(tags.NM), max(seq) FROM reads GROUP BY ALL ORDER BY ALL",
        "SELECT count(*) FROM reads",
        "SELECT sum(depth * (end - start)) FROM depth(reads, '11:5012000-5012100')",
        "SELECT count(*) FROM reads JOIN (VALUES ('b')) s (sample) USING (sample)",
        "SELECT sample, count(*) FROM variants_calls WHERE is_het(format.GT) GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 3",
        "COPY reads TO '@out.bam'; SELECT count(*), sum(pos), max(tags.MD) FROM '@out.bam'",
        "COPY variants TO '@out.bcf'; SELECT count(*), sum(allele_count(genotypes)) FROM '@out.bcf'",
        "CREATE TABLE copied AS FROM reads; SELECT sample, source, count(*) FROM copied GROUP BY ALL ORDER BY 1; SHOW SAMPLES FROM copied",
    ] {
        assert_eq!(lab.query("restored", query), lab.query("stored", query), "{query}");
    }
    assert!(lab.query("linked", "SHOW SOURCES FROM reads").starts_with("reads,a.bam,BAM,,0,a,"));
    for refused in [
        &["query", "CREATE INDEX ON reads (qname)"][..],
        &["query", "ARCHIVE TABLE reads TO '@cold'"],
        &["query", "DROP SAMPLE 'HG00096' FROM variants"],
        &["query", "ATTACH '@restored' AS other; SELECT count(*) FROM other.reads"],
        &["publish", "@out", "--table", "reads"],
        &["load", "@a.bam"],
    ] {
        lab.refuses("linked", refused, "linked");
    }
    lab.refuses("stored", &["load", "--link", "@a.bam"], "both linked and stored");
    lab.refuses("linked", &["load", "--link", super::BAM], "needs an index");
    lab.query("linked", "ERASE SAMPLE 'a'; DROP TABLE variants; VACUUM");
    assert_eq!(lab.query("linked", "SELECT DISTINCT sample FROM reads"), "b");
}

#[test]
fn only_the_files_of_a_query_are_opened_and_checked() {
    let lab = lab();
    let of_b = lab.query("stored", "SELECT count(*) FROM reads WHERE sample = 'b'");
    lab.query("owner", "COPY (FROM reads WHERE chrom = '11' AND mapq > 30) TO '@a.bam'");
    lab.refuses(
        "linked",
        &["query", "SELECT count(*) FROM reads"],
        "a.bam, which is linked in `reads`, has changed",
    );
    lab.refuses("linked", &["load", "--link", "@a.bam"], "--replace");
    lab.run("linked", &["load", "--link", "--replace", "@a.bam"]);
    for name in ["b.cram", "b.cram.crai"] {
        fs::copy(lab.path(name), lab.path(&format!("moved.{name}"))).unwrap();
    }
    lab.refuses("linked", &["load", "--link", "@moved.b.cram"], "seems to be a copy of");
    lab.run("linked", &["load", "--link", "--replace", "@moved.b.cram"]);
    fs::remove_file(lab.path("b.cram")).unwrap();
    assert_eq!(lab.query("linked", "SELECT min(mapq) > 30 FROM reads WHERE sample = 'a'"), "true");

    // Without its end, the file cannot be read, but its header can.
    let whole = fs::read(lab.path("a.bam")).unwrap();
    fs::copy(lab.path("a.bam"), lab.path("whole.bam")).unwrap();
    fs::write(lab.path("a.bam"), [&whole[..whole.len() / 2], &whole[whole.len() - 28..]].concat()).unwrap();
    lab.refuses("owner", &["query", "SELECT count(*) FROM '@*.bam'"], "a.bam");
    for values in ["count(*)", "sum(tags.NM)", "count(tags)", "max(tags.MD), count(DISTINCT pos)"] {
        assert_eq!(
            lab.query("owner", &format!("SELECT {values} FROM '@*.bam' WHERE source = 'whole.bam'")),
            lab.query("owner", &format!("SELECT {values} FROM '@whole.bam'"))
        );
    }
    // A tag that only another file has is known all the same.
    for (file, tag) in [("x.sam", "XX"), ("y.sam", "YY")] {
        fs::write(lab.path(file), format!("r\t4\t*\t0\t0\t*\t*\t0\t0\t*\t*\t{tag}:i:7\n")).unwrap();
    }
    assert_eq!(lab.query("owner", "SELECT tags.XX, tags.YY FROM '@*.sam' WHERE source = 'x.sam'"), "7,");

    fs::remove_file(lab.path("a.bam")).unwrap();
    lab.refuses(
        "linked",
        &["query", "SELECT count(*) FROM reads"],
        "a.bam, which is linked in `reads`, is missing",
    );
    for query in
        ["WHERE sample = 'b'", "WHERE source LIKE '%.cram'", "JOIN (VALUES ('b')) s (sample) USING (sample)"]
    {
        assert_eq!(lab.query("linked", &format!("SELECT count(*) FROM reads {query}")), of_b);
    }
}

#[test]
fn tags_that_the_first_records_lack_are_not_lost_silently() {
    let lab = Lab::new();
    let (filler, last) = ("A".repeat(2000), 3000);
    let read = |pos| {
        let tags = if pos == last { "XS:A:+\tZZ:i:1" } else { "XS:i:1" };
        format!("r\t0\tc\t{pos}\t9\t5000M\t*\t0\t0\t*\t*\tCO:Z:{filler}\tNM:i:2\t{tags}\n")
    };
    let reads: String = (1..=last).map(read).collect();
    fs::write(lab.path("t.sam"), format!("@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:c\tLN:99999\n{reads}"))
        .unwrap();
    lab.query("owner", "COPY (FROM '@t.sam') TO '@t.bam'");
    lab.run("linked", &["load", "--link", "@t.bam"]);
    assert_eq!(lab.query("linked", "SELECT sum(tags.NM) FROM reads"), "6000");
    lab.refuses("linked", &["query", "SELECT sum(tags.XS) FROM reads"], "XS has another type");
    assert!(lab.run("linked", &["view", "reads", "c:7999-8000"]).contains("XS:A:+\tZZ:i:1"));
}

#[test]
fn a_table_without_known_tags_warns_of_later_ones() {
    let lab = Lab::new();
    let cigar = "1M1D".repeat(300);
    let read = |pos| {
        let tags = if pos == 3000 { "\tZZ:i:1" } else { "" };
        format!("r\t0\tc\t{pos}\t9\t{cigar}1M\t*\t0\t0\t*\t*{tags}\n")
    };
    let reads: String = (1..=3000).map(read).collect();
    fs::write(lab.path("t.sam"), format!("@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:c\tLN:99999\n{reads}"))
        .unwrap();
    lab.query("owner", "COPY (FROM '@t.sam') TO '@t.bam'");
    lab.run("linked", &["load", "--link", "@t.bam"]);
    let (_, _, warnings) = lab.attempt("linked", &["query", "SELECT pos, tags FROM reads WHERE pos = 3000"]);
    assert!(warnings.contains("`tags` lacks ZZ"), "{warnings}");
}

#[test]
fn another_version_of_a_file_never_counts_beside_the_first() {
    let lab = Lab::new();
    let write = |file: &str, mapq: u8| {
        fs::create_dir_all(lab.path(file).parent().unwrap()).unwrap();
        lab.query("owner", &format!("COPY (FROM reads WHERE mapq > {mapq}) TO '@{file}'"));
        lab.query("owner", &format!("SELECT count(*) FROM '@{file}'"))
    };
    let (_, newer, _) = (write("old/a.bam", 0), write("new/a.bam", 30), write("b.bam", 50));
    lab.run("linked", &["load", "--link", "@old/a.bam"]);
    lab.refuses("linked", &["load", "--link", "@new/a.bam"], "has the name of");
    lab.refuses("linked", &["load", "--link", "--replace", "--sample", "x", "@new/a.bam"], "other samples");
    lab.run("linked", &["load", "--link", "--replace", "@new/a.bam"]);
    assert_eq!(lab.query("linked", "SELECT count(*) FROM reads"), newer);

    lab.run("linked", &["load", "--link", "@b.bam"]);
    for extension in ["bam", "bam.bai"] {
        fs::copy(lab.path(&format!("new/a.{extension}")), lab.path(&format!("b.{extension}"))).unwrap();
    }
    lab.refuses("linked", &["load", "--link", "--replace", "@b.bam"], "seems to be a copy of");

    for version in ["old", "new"] {
        lab.run("unused", &["pack", &format!("@{version}/a.bam"), &format!("@{version}.gdb")]);
    }
    lab.run("gathered", &["adopt", "@old.gdb"]);
    lab.refuses("gathered", &["adopt", "@new.gdb"], "DROP SOURCE 'a.bam' FROM reads");
    assert!(lab.run("gathered", &["adopt", "@old.gdb", "@new.gdb"]).starts_with("adopted 1 source"));
}

#[test]
fn a_moved_file_keeps_its_name_beside_a_new_file_of_that_name() {
    for order in [["@moved.bam", "@new/a.bam"], ["@new/a.bam", "@moved.bam"]] {
        let lab = Lab::new();
        fs::create_dir(lab.path("new")).unwrap();
        lab.query("owner", "COPY reads TO '@a.bam'; COPY (FROM reads WHERE chrom = '20') TO '@new/a.bam'");
        lab.run("linked", &["load", "--link", "@a.bam"]);
        lab.run("linked", &["backup", "@backups"]);
        for extension in ["bam", "bam.bai"] {
            fs::rename(lab.path(&format!("a.{extension}")), lab.path(&format!("moved.{extension}"))).unwrap();
        }
        lab.query("linked", "ALTER TABLE reads RENAME TO aligned");
        lab.run("linked", &[&["load", "--link", "--replace", "--into", "aligned"][..], &order].concat());
        lab.run("linked", &["backup", "@backups"]);
        lab.run("restored", &["restore", "@backups"]);
        let contigs = "SELECT source, count(DISTINCT chrom) FROM aligned GROUP BY 1 ORDER BY 1";
        assert_eq!(lab.query("restored", contigs), "a.bam,2\na.bam#2,1");
    }
}

#[test]
fn the_index_of_another_version_is_not_used_whatever_its_time() {
    let lab = Lab::new();
    let vcf = "##fileformat=VCFv4.2\n##contig=<ID=c1>\n##contig=<ID=c2>\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\n";
    let sam = "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:c1\tLN:99\n@SQ\tSN:c2\tLN:99\n";
    let variants = ["c1", "c2"].map(|contig| format!("{contig}\t5\t.\tA\tC\t.\t.\t.\n"));
    let reads = ["c1", "c2"].map(|contig| format!("r\t0\t{contig}\t5\t9\t1M\t*\t0\t0\tA\t*\n"));
    fs::write(lab.path("all.vcf"), [vcf, &variants.concat()].concat()).unwrap();
    fs::write(lab.path("all.sam"), [sam, &reads.concat()].concat()).unwrap();
    let formats =
        [("vcf", "vcf.gz", "tbi"), ("vcf", "bcf", "csi"), ("sam", "bam", "bai"), ("sam", "cram", "crai")];
    for (text, format, index) in formats {
        let (file, index) = (format!("@a.{format}"), lab.path(&format!("a.{format}.{index}")));
        let write = |filter: &str| {
            lab.query("owner", &format!("COPY (FROM '@all.{text}' WHERE {filter}) TO '{file}'"));
            fs::read(&index).unwrap()
        };
        let (earlier, data) = (write("chrom = 'c1'"), format!("linked-{format}"));
        // The file grows, or gets other records of about the same size.
        for filter in ["true", "chrom = 'c2'"] {
            write(filter);
            lab.run(&data, &["load", "--link", "--replace", &file, "--into", "t"]);
            fs::write(&index, &earlier).unwrap();
            let count = |table: &str| format!("SELECT count(*) FROM {table} WHERE chrom = 'c2'");
            assert_eq!(lab.query("owner", &count(&format!("'{file}'"))), "1", "{format}: {filter}");
            lab.refuses(&data, &["query", &count("t")], "does not match its records");
            lab.refuses("other", &["load", "--link", &file], "does not match its records");
        }
    }
}
