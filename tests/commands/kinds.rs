//! Features, variants, references, sheets and sequences: loaded, and requested.

use std::path::Path;

use super::{genomdb, gql, loaded};

#[test]
fn features_are_asked_by_place_and_attribute() {
    let directory = loaded();
    let (bed, gff) = (directory.path().join("targets.bed"), directory.path().join("genes.gff3"));
    std::fs::write(&bed, "track name=t\n20\t6028000\t6030000\ta\t0\t+\n11\t0\t100\tb\t.\t-\n").unwrap();
    let genes = "##gff-version 3\n\
        20\tx\tgene\t6028001\t6030000\t.\t+\t.\tID=g1;Alias=one,two\n\
        20\tx\tCDS\t6028101\t6028200\t0.5\t+\t2\tParent=g1\n";
    std::fs::write(&gff, genes).unwrap();
    let (code, out, err) = genomdb(directory.path(), &["load", bed.to_str().unwrap(), gff.to_str().unwrap()]);
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.contains("targets.bed: 2 records into `features`"), "{out}");
    for (query, expected) in [
        (
            "SELECT chrom, start, \"end\", name, score, strand, type FROM features ORDER BY ALL",
            "11,0,100,b,,-,\n20,6028000,6030000,a,0.0,+,\n20,6028000,6030000,,,+,gene\n20,6028100,6028200,,0.5,+,CDS\n",
        ),
        ("SELECT phase, feature_source, source FROM features WHERE type = 'CDS'", "2,x,genes.gff3\n"),
        (
            "SELECT attributes['ID'], attribute_values(attributes, 'Alias')[2] FROM features WHERE type = 'gene'",
            "g1,two\n",
        ),
        ("SELECT count(*) FROM features WHERE interval INTERSECTS '20:6,028,150-6,028,160'", "3\n"),
        ("SELECT count(*) FROM features WHERE interval INTERSECTS '11:101-200'", "0\n"),
        (
            "SELECT f.name, count(*) FROM reads r JOIN features f ON r.interval INTERSECTS f.interval \
             WHERE f.source = 'targets.bed' GROUP BY 1",
            "a,119\n",
        ),
    ] {
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", "csv", query]);
        assert_eq!((code, err.as_str()), (0, ""), "{query}");
        assert_eq!(out.split_once('\n').unwrap().1, expected, "{query}");
    }
    let (code, _, err) = genomdb(directory.path(), &["query", "INSERT INTO features (name) VALUES ('x')"]);
    assert!(code == 1 && err.contains("the table needs the columns chrom, start, end"), "{err}");
    let (code, _, err) = genomdb(directory.path(), &["load", bed.to_str().unwrap(), "--into", "reads"]);
    assert!(code == 1 && err.contains("`main.reads` is a table of alignments"), "{err}");
}

#[test]
fn variants_are_asked_by_field_and_by_sample() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, samples: &str, lines: &[&str]| {
        let path = directory.path().join(name);
        let head = "##fileformat=VCFv4.2\n##contig=<ID=20,length=63025520>\n\
            ##INFO=<ID=AF,Number=A,Type=Float,Description=\"f\">\n##INFO=<ID=DB,Number=0,Type=Flag,Description=\"d\">\n\
            ##INFO=<ID=DP,Number=1,Type=Integer,Description=\"d\">\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
            ##FORMAT=<ID=AD,Number=R,Type=Integer,Description=\"a\">\n";
        let names = "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT";
        std::fs::write(&path, format!("{head}{names}\t{samples}\n{}\n", lines.join("\n"))).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let trio = write(
        "trio.vcf",
        "kid\tmum\tdad",
        &[
            "20\t100\trs1\tA\tG,T\t30\tPASS\tAF=0.25,.;DP=9;DB\tGT:AD\t0|1:5,4,0\t./.\t1|2:0,3,3",
            "20\t200\t.\tAC\tA\t.\tq10\tDP=7\tGT\t0|0\t0|1\t.",
        ],
    );
    // The values of DP contradict the header.
    let alone = write("alone.vcf", "aunt", &["20\t150\t.\tC\tT\t9.5\t.\tDP=2.5\tGT\t1|1"]);
    let (code, out, err) = genomdb(directory.path(), &["load", &trio, &alone]);
    assert!(code == 0 && out.contains("trio.vcf: 2 records into `variants`"), "{out}{err}");
    let warning = "alone.vcf: header: INFO/DP is defined as an integer, and has a number";
    let widened =
        "alone.vcf: header: INFO/DP is a number, but an integer in the table; queries read it as a number";
    assert_eq!(err, format!("warning: {warning}\nwarning: {widened}\n"));
    for (query, expected) in [
        (
            "SELECT pos, start, \"end\", id, ref, alt[2], qual, filter, info.AF[1], info.DB, info.DP FROM variants",
            "100,99,100,rs1,A,T,30.0,PASS,0.25,true,9.0\n150,149,150,,C,,9.5,,,false,2.5\n200,199,201,,AC,,,q10,,false,7.0\n",
        ),
        ("SELECT pos, genotypes['dad'].AD[2] FROM variants WHERE genotypes['dad'].GT = '1|2'", "100,3\n"),
        ("SELECT cardinality(genotypes), genotypes['aunt'].GT FROM variants", "3,\n1,1|1\n3,\n"),
        (
            "SELECT pos, sample, format.GT, format.AD FROM variants_calls WHERE sample LIKE '%u%'",
            "100,mum,./.,\n150,aunt,1|1,\n200,mum,0|1,\n",
        ),
        ("SELECT count(*), count(format.GT), count(DISTINCT sample) FROM variants_calls", "7,6,4\n"),
        (
            "SELECT pos, allele_number(genotypes), allele_count(genotypes), allele_frequency(genotypes, 2) FROM variants",
            "100,4,3,0.25\n150,2,2,0.0\n200,4,1,0.0\n",
        ),
        (
            "SELECT pos, allele_count(genotypes, 0) FROM variants WHERE allele_frequency(genotypes) < 0.8",
            "100,1\n200,3\n",
        ),
        ("SELECT sum(allele_number(genotypes)), max(allele_count(genotypes, 1)) FROM variants", "10,2\n"),
        // Genotypes that are there already are counted one by one.
        (
            "SELECT allele_number(g), allele_count(g, 1) FROM (SELECT coalesce(genotypes, genotypes) AS g FROM variants)",
            "4,2\n2,2\n4,1\n",
        ),
        (
            "SELECT sample FROM variants_calls WHERE interval INTERSECTS '20:150-150' OR format.AD[1] = 5 ORDER BY 1",
            "aunt\nkid\n",
        ),
    ] {
        for pushdown in ["true", "false"] {
            let script = format!("SET genomdb.pushdown = {pushdown}; {query};");
            let (code, out, err) = gql(directory.path(), &["--quiet", "--format", "csv"], &script);
            // Allele counts are per file here, since the table holds two files with different samples.
            let per_file = query.contains("allele_") && err.contains("separate_sources");
            assert!(code == 0 && (err.is_empty() || per_file), "{query}: {err}");
            assert_eq!(out.split_once('\n').unwrap().1, expected, "{query} {pushdown}");
        }
    }
    let (code, _, err) = genomdb(directory.path(), &["load", &trio, "--force", "--sample", "x"]);
    assert!(code == 1 && err.contains("has 3 samples"), "{err}");
    let (code, _, err) = genomdb(directory.path(), &["load", &alone, "--force", "--strict"]);
    assert!(code == 1 && err.contains("`DP=2.5` does not fit the definition of DP"), "{err}");
}

/// The calls of so many samples are stored in parts of several samples.
#[test]
fn samples_of_a_large_cohort_are_told_apart() {
    const SAMPLES: usize = 600;
    let directory = tempfile::tempdir().unwrap();
    let call = |sample: usize, site: usize| format!("{}|{}", (sample >> site) & 1, (sample + site) % 3);
    let names: Vec<String> = (0..SAMPLES).map(|sample| format!("S{sample}")).collect();
    let mut text = format!(
        "##fileformat=VCFv4.2\n##contig=<ID=1>\n##FORMAT=<ID=GT,Number=1,Type=String,Description=\"g\">\n\
        #CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\t{}\n",
        names.join("\t")
    );
    for site in 0..5 {
        let calls: Vec<String> = (0..SAMPLES).map(|sample| call(sample, site)).collect();
        text += &format!("1\t{}\t.\tA\tC,G\t.\t.\t.\tGT\t{}\n", site + 1, calls.join("\t"));
    }
    let path = directory.path().join("cohort.vcf");
    std::fs::write(&path, text).unwrap();
    let (code, _, err) = genomdb(directory.path(), &["load", path.to_str().unwrap()]);
    assert_eq!((code, err.as_str()), (0, ""));
    for samples in [&[5][..], &[6, 5], &[599, 4, 7, 301], &[0, 1, 2, 3, 4, 5, 6, 7, 8]] {
        let columns: Vec<String> =
            samples.iter().map(|sample| format!("genotypes['S{sample}'].GT AS s{sample}")).collect();
        let query = format!("SELECT {} FROM variants WHERE pos <> 3", columns.join(", "));
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", "csv", &query]);
        assert_eq!((code, err.as_str()), (0, ""), "{query}");
        let line = |site| samples.iter().map(|&sample| call(sample, site)).collect::<Vec<_>>().join(",");
        let expected: Vec<String> = [0, 1, 3, 4].map(line).into();
        assert_eq!(out.lines().skip(1).collect::<Vec<_>>(), expected, "{query}");
    }
}

#[test]
fn a_reference_gives_any_part_of_a_genome() {
    let directory = tempfile::tempdir().unwrap();
    let letters = "ACGTacgtNN".repeat(10_000);
    let path = directory.path().join("GRCh38.fa");
    std::fs::write(&path, format!(">chr1  AC:CM000663.2\n{letters}\n>chrM\nacgt\n")).unwrap();
    let create = format!("CREATE REFERENCE GRCh38 FROM '{}'", path.display());
    let (code, out, err) = genomdb(directory.path(), &["query", &create]);
    assert_eq!((code, out.as_str(), err.as_str()), (0, "", "CREATE REFERENCE\n"));
    for (query, expected) in [
        // Over the end of a piece.
        ("SELECT sequence('GRCh38', 'chr1:32,767-32,772')", "gtNNAC\n"),
        ("SELECT sequence('grch38', '1:1-3'), sequence('main.grch38', 'CM000663.2:1-2')", "ACG,AC\n"),
        ("SELECT sequence('grch38', 'MT'), length(sequence('grch38', 'chr1'))", "acgt,100000\n"),
        (
            "SELECT sequence('grch38', c, s, e) FROM (VALUES ('chrM', 1, 3), ('1', 99998, 100007), ('1', 5, 5)) t (c, s, e)",
            "cg\nNN\n\"\"\n",
        ),
        (
            "SELECT chrom, count(*), sum(length(seq)), max(\"end\") FROM grch38 GROUP BY 1 ORDER BY 1",
            "chr1,4,100000,100000\nchrM,1,4,4\n",
        ),
        ("SHOW REFERENCES", "grch38,main,2,100004,GRCh38.fa\n"),
        ("SHOW CONTIGS FROM grch38 LIKE 'chrM'", "grch38,1,chrM,4,f1f8f4bf413b16ad135722aa4591043e\n"),
    ] {
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", "csv", query]);
        assert_eq!((code, err.as_str()), (0, ""), "{query}");
        assert_eq!(out.split_once('\n').unwrap().1, expected, "{query}");
    }
    for (query, expected) in [
        ("SELECT sequence('hg19', 'chr1:1-2')", "unknown reference `hg19`"),
        ("SELECT sequence('grch38', 'chr7:1-2')", "`grch38` has no contig `chr7`"),
        (create.as_str(), "`grch38` exists already"),
        ("CREATE REFERENCE x FROM 'a.fa' (speed 'high')", "`speed` is not an option of a reference"),
    ] {
        let (code, _, err) = genomdb(directory.path(), &["query", query]);
        assert!(code == 1 && err.contains(expected), "{query}: {err}");
    }
    let (code, _, err) = genomdb(directory.path(), &["query", "DROP REFERENCE grch38"]);
    assert_eq!((code, err.as_str()), (0, "DROP REFERENCE\n"));
}

#[test]
fn a_cram_is_loaded_against_a_stored_reference() {
    let directory = tempfile::tempdir().unwrap();
    let fixture = |name: &str| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../formats/tests/cram/fixtures").join(name);
        path.to_str().unwrap().to_owned()
    };
    let cram = fixture("v3.0-several-contigs.cram");
    let (code, _, err) = genomdb(directory.path(), &["load", &cram]);
    assert!(code == 1 && err.contains("the sequence of contig `one`"), "{err}");
    let create = format!("CREATE REFERENCE made_up FROM '{}'", fixture("reads.fa"));
    assert_eq!(genomdb(directory.path(), &["query", &create]).0, 0);
    let (code, out, err) = genomdb(directory.path(), &["load", &cram]);
    assert!(code == 0 && out.contains("132 records into `reads`"), "{out}{err}");
    let sam = std::fs::read_to_string(fixture("v3.0-several-contigs.sam")).unwrap();
    let mut expected: Vec<&str> = sam
        .lines()
        .filter(|line| !line.starts_with('@'))
        .filter_map(|line| line.split('\t').nth(9))
        .collect();
    let (_, out, _) = genomdb(directory.path(), &["query", "--format", "tsv", "SELECT seq FROM reads"]);
    let mut found: Vec<&str> =
        out.lines().skip(1).map(|seq| if seq.is_empty() { "*" } else { seq }).collect();
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected);
}

#[test]
fn sheets_join_with_reads_and_add_to_their_table() {
    let directory = loaded();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let sheet = write("Sample sheet.csv", "sample;sex;dose\nNA12878;female;1,5\nNA12891;male;NA\n");
    let (code, out, err) = genomdb(directory.path(), &["load", &sheet]);
    assert!(code == 0 && out.starts_with("Sample sheet.csv: 2 records into `sample_sheet`"), "{out}");
    assert_eq!(err, "warning: Sample sheet.csv: line 1: dose: `NA` in this column is read as NULL\n");
    let (code, _, err) = genomdb(directory.path(), &["load", &sheet]);
    assert!(code == 1 && err.contains("has the content of"), "{err}");
    let more = write("more.tsv", "Dose\tsample\n2\tNA12892\n");
    let bed = write("more.bed", "NA1\t2\t3\n");
    let script = format!("COPY sample_sheet FROM '{more}'; COPY sample_sheet FROM '{bed}' (HEADER FALSE);");
    let (code, out, err) = gql(directory.path(), &["--quiet"], &script);
    assert_eq!((code, out.as_str(), err.as_str()), (0, "", ""));
    for (query, expected) in [
        (
            "SELECT * FROM sample_sheet ORDER BY sample",
            "NA1,2,3.0\nNA12878,female,1.5\nNA12891,male,\nNA12892,,2.0\n",
        ),
        ("SELECT sex, count(*) FROM reads JOIN sample_sheet USING (sample) GROUP BY 1", "female,3278\n"),
    ] {
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", "csv", query]);
        assert_eq!((code, err.as_str()), (0, ""), "{query}");
        assert_eq!(out.split_once('\n').unwrap().1, expected, "{query}");
    }
    for name in ["rows.parquet", "rows.arrow"] {
        let file = directory.path().join(name);
        let file = file.to_str().unwrap();
        let all = "SELECT * FROM sample_sheet ORDER BY sample";
        assert_eq!(genomdb(directory.path(), &["query", "--output", file, all]).0, 0);
        let (code, out, err) = genomdb(directory.path(), &["load", file, "--into", "again"]);
        assert!(code == 0 && out.contains("4 records into `again`"), "{out}{err}");
        std::fs::write(file, &std::fs::read(file).unwrap()[..200]).unwrap();
        let (code, _, err) = genomdb(directory.path(), &["load", file]);
        assert!(code == 1 && err.contains(name), "{err}");
    }
    let (_, out, _) = genomdb(directory.path(), &["query", "--format", "csv", "SELECT sum(dose) FROM again"]);
    assert_eq!(out, "sum(again.dose)\n13.0\n");
    let wrong = write("wrong.csv", "sample,dose\nNA3,high\n");
    let (code, _, err) = genomdb(directory.path(), &["load", &wrong, "--into", "sample_sheet"]);
    assert!(code == 1 && err.contains("wrong.csv: line 2: dose: `high` is not a valid Float64"), "{err}");
    let unclear = write("unclear.csv", "a,b\nc,d\n");
    let (code, _, err) = genomdb(directory.path(), &["load", &unclear]);
    assert!(code == 1 && err.contains("--header yes or no"), "{err}");
    let (code, out, _) = genomdb(directory.path(), &["load", &unclear, "--header", "no"]);
    assert!(code == 0 && out.contains("2 records into `unclear`"), "{out}");
}

#[test]
fn sequences_are_rows_of_a_table_named_after_their_file() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let genome = write("GRCh38.p14.fa", ">chr1 first\nACGT\nacNN\nG\n>chrM\nGG\n");
    let reads = write("run1_R1.fq", "@a 1:N:0\nACG\n+\nI@!\n@b\nT\n+\n#\n");
    let (code, out, err) = genomdb(directory.path(), &["load", &genome, &reads]);
    assert!(code == 0 && out.contains("2 records into `grch38_p14`") && err.is_empty(), "{out}{err}");
    for (query, expected) in [
        ("SELECT * FROM grch38_p14", "chr1,first,9,ACGTacNNG,4\nchrM,,2,GG,\n"),
        ("SELECT name, description, length, seq, qual FROM run1_r1", "a,1:N:0,3,ACG,I@!\nb,,1,T,#\n"),
        ("SELECT mean_qual(qual) FROM run1_r1 WHERE length = 1", "2.0\n"),
    ] {
        let (code, out, err) = genomdb(directory.path(), &["query", "--format", "csv", query]);
        assert_eq!((code, err.as_str()), (0, ""), "{query}");
        assert_eq!(out.split_once('\n').unwrap().1, expected, "{query}");
    }
    let cut_off = write("cut.fq", "@a\nACG\n+\nI@!\n@b\nTA");
    let (code, _, err) = genomdb(directory.path(), &["load", &cut_off]);
    assert!(code == 1 && err.ends_with("truncated: the file ends within record 2, `b`\n"), "{err}");
}
