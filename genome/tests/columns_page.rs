//! `docs/reference/columns.md` lists the columns as the code has them. `UPDATE_EXPECT=1` writes it anew.

use arrow_schema::DataType;
use expect_test::expect_file;
use genomdb_genome::schema::{Column, alignment, feature, sequence, variant};

const BEFORE: &str = "\
# Columns

What the columns of each kind of table hold. `DESCRIBE reads` shows them for one table, with its tags.

## Alignments

A table that SAM, BAM or CRAM files were loaded into, a row for each record. Positions are on the contig, which is counted in bases.

";

const AFTER_ALIGNMENTS: &str = "
A record that covers no base, such as an unmapped read placed at its mate, counts as one base long.

### Tags

A tag is a field of `tags`: `tags.NM`, or `tags['NM']`. Its type follows from the one that it has in the files.

| type in SAM | type of the field |
|---|---|
| `i` | Int64 |
| `f` | Float32 |
| `A`, `Z`, `H` | Utf8 |
| `B` of integers | List(Int64) |
| `B` of floats | List(Float32) |

Tools do not agree on every tag: `XS` is a score for bwa and a strand for STAR. A table with files of both has a *view* of
`XS` for each type, and a record shows its value in one of them. `tags.XS` is the view of the type that the table met
first, so that a new file changes nothing for the old ones; of types that came with one file, numbers go before strings. The
others are named by their types, and the first may be as well:

<!-- not run: it needs the files of two aligners -->
```sql
SELECT max(tags.XS) FROM reads;                                -- bwa came first: the highest score
SELECT tags['XS:A'], count(*) FROM reads GROUP BY 1;           -- reads of each strand
SELECT avg(tags['XS:i']) FROM reads;                           -- scores, whatever came first
```

A comparison uses the view of matching type: `tags.XS >= 40` reads the numbers, `tags.XS = '+'` and `tags.XS LIKE '+%'` the
strings, `tags.XS = $1` whichever fits the value. `SELECT *` shows each value under the name of its view. A record that has
a tag twice shows the first.

`--format sam` writes the tags of a record in their order and with their exact types, as the file had them. Other programs
get that from the field `tags.BAM`, the bytes of BAM, after `SET genomdb.raw_tags = true`.

## Variants

A table that VCF or BCF files were loaded into, a row for each variant of each file.

";

const AFTER_VARIANTS: &str = "
The header of a file gives each field of INFO and FORMAT its type: a list unless `Number` is 1. `info.AF[1]` is the value
of the first alternative allele. A flag is true or false; any other field that a variant does not have is NULL. In a list,
a value that is missing (`.`) is NULL, too. Strings appear as in the file.

```sql
COPY variants FROM 'examples/data/calls.vcf';
SELECT pos, ref, alt, info.AF[1] FROM variants WHERE interval INTERSECTS 'chr20:1-2000000' AND filter = 'PASS';
SELECT pos, genotypes['NA12878'].GT, genotypes['NA12891'].GT FROM variants;
SELECT pos, allele_frequency(genotypes) FROM variants WHERE allele_number(genotypes) > 0;
```

### Calls

The calls of the table `variants` are the table `variants_calls`: a row for each variant and each sample of its file. A
filter on `sample` reads only the calls of some samples. `calls(relation)` gives those of a view, a query, a file or a copy.

";

const AFTER_CALLS: &str = "
```sql
SELECT sample, count(*) FROM variants_calls WHERE format.GT IN ('0|1', '1|0', '0/1') GROUP BY sample;
SELECT pos, format.GT, format.DP FROM variants_calls WHERE sample = 'NA12878';
```

## Features

A table that BED, GFF3 or GTF files were loaded into, a row for each feature.

";

const AFTER_FEATURES: &str = "
`attributes['tag']` is the first value of that name, NULL if the feature has none; `attribute_values(attributes, 'tag')` lists all.
Further columns have the names of their
format, as `thickStart` in BED, `peak` in narrowPeak, `percent_modified` in bedMethyl or `chrom2` in BEDPE; a column without a name is `column13`.

## References

A table that `CREATE REFERENCE` made, a row for each piece of up to 32,768 bases. `sequence('grch38', 'chr1:5-8')` returns
the bases of any region.

";

const AFTER_SEQUENCES: &str = "
## Rows

A plain table, made by `CREATE TABLE`, a tabular file or a client, has the columns that it was given, with the names and types that
`DESCRIBE` shows.
";

fn type_name(data_type: &DataType) -> String {
    match data_type {
        DataType::Dictionary(_, values) => type_name(values),
        DataType::Struct(_) => "Struct".to_owned(),
        DataType::Map(..) => "Map".to_owned(),
        other => other.to_string(),
    }
}

fn table(columns: &[Column]) -> String {
    let head = "| column | type | from | meaning | NULL where |\n|---|---|---|---|---|\n".to_owned();
    let rows = columns.iter().map(|column| {
        let data_type = type_name(&(column.data_type)());
        let null = column.null.unwrap_or("–");
        let Column { name, origin, meaning, .. } = column;
        format!("| `{name}` | {data_type} | {origin} | {meaning} | {null} |\n")
    });
    std::iter::once(head).chain(rows).collect()
}

#[test]
fn the_page_lists_every_column() {
    let (alignments, features) = (table(alignment::COLUMNS), table(feature::COLUMNS));
    let sequences = table(sequence::COLUMNS);
    let (variants, calls) = (table(variant::COLUMNS), table(variant::CALL_COLUMNS));
    let page = format!(
        "{BEFORE}{alignments}{AFTER_ALIGNMENTS}{variants}{AFTER_VARIANTS}{calls}{AFTER_CALLS}{features}{AFTER_FEATURES}{sequences}{AFTER_SEQUENCES}"
    );
    expect_file!["../../docs/reference/columns.md"].assert_eq(&page);
}
