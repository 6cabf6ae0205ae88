//! Each format against a small batch with every kind of column.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, Int32Array, Int64Array, ListArray, RecordBatch, StringArray, StructArray},
    datatypes::{DataType, Field, Int64Type, UInt64Type},
};
use expect_test::{Expect, expect};

use super::ResultFormat;

fn batch() -> RecordBatch {
    let numbers: ArrayRef = Arc::new(Int64Array::from(vec![Some(1), None, Some(300)]));
    let texts: ArrayRef = Arc::new(StringArray::from(vec![Some("a\"b\\c"), Some("x,\ty"), None]));
    let lists: ArrayRef = Arc::new(ListArray::from_iter_primitive::<Int64Type, _, _>([
        Some(vec![Some(1), Some(2)]),
        None,
        Some(vec![]),
    ]));
    let tags: ArrayRef = Arc::new(StructArray::from(vec![(
        Arc::new(Field::new("NM", DataType::Int64, true)),
        Arc::new(Int64Array::from(vec![Some(3), None, Some(0)])) as ArrayRef,
    )]));
    RecordBatch::try_from_iter_with_nullable([
        ("n", numbers, true),
        ("text", texts, true),
        ("list", lists, true),
        ("tags", tags, true),
    ])
    .unwrap()
}

fn check(format: ResultFormat, batches: &[RecordBatch], expected: Expect) {
    let mut bytes = Vec::new();
    let mut writer = format.writer(batch().schema(), &mut bytes).unwrap();
    batches.iter().for_each(|batch| writer.write(batch).unwrap());
    writer.finish().unwrap();
    expected.assert_eq(&String::from_utf8(bytes).unwrap());
}

#[test]
fn text_formats_show_every_row() {
    let batches = [batch()];
    check(
        ResultFormat::Csv,
        &batches,
        expect![[r#"
            n,text,list,tags
            1,"a""b\c","[1,2]","{""NM"":3}"
            ,"x,	y",,{}
            300,,[],"{""NM"":0}"
        "#]],
    );
    check(
        ResultFormat::Tsv,
        &batches,
        expect![[r#"
            n	text	list	tags
            1	a"b\c	[1,2]	{"NM":3}
            	x,\ty		{}
            300		[]	{"NM":0}
        "#]],
    );
    check(
        ResultFormat::Ndjson,
        &batches,
        expect![[r#"
            {"n":1,"text":"a\"b\\c","list":[1,2],"tags":{"NM":3}}
            {"n":null,"text":"x,\ty","list":null,"tags":{"NM":null}}
            {"n":300,"text":null,"list":[],"tags":{"NM":0}}
        "#]],
    );
}

#[test]
fn csv_can_tell_no_text_from_an_empty_one_and_sheets_compute_nothing() {
    let texts: ArrayRef = Arc::new(StringArray::from(vec![Some(""), None, Some("=1+1"), Some("-,\"")]));
    let numbers: ArrayRef = Arc::new(Int64Array::from(vec![None, Some(-1), Some(2), Some(3)]));
    let batch =
        RecordBatch::try_from_iter_with_nullable([("+t", texts, true), ("n", numbers, true)]).unwrap();
    for (format, expected) in [
        (ResultFormat::Csv, "+t,n\n,\n,-1\n=1+1,2\n\"-,\"\"\",3\n"),
        (ResultFormat::CsvQuoted, "\"+t\",\"n\"\n\"\",\n,-1\n\"=1+1\",2\n\"-,\"\"\",3\n"),
        (ResultFormat::Spreadsheet, "'+t,n\n,\n,-1\n'=1+1,2\n\"'-,\"\"\",3\n"),
    ] {
        assert_eq!(text(format, &batch), expected);
    }
}

#[test]
fn columns_that_are_called_alike_are_all_there() {
    let number = |number: i64| Arc::new(Int64Array::from(vec![number])) as ArrayRef;
    let fields = ["a", "a", "a_1"].map(|name| Field::new(name, DataType::Int64, false));
    let schema = Arc::new(arrow::datatypes::Schema::new(fields.to_vec()));
    let batch = RecordBatch::try_new(schema, vec![number(1), number(2), number(3)]).unwrap();
    assert_eq!(text(ResultFormat::Json, &batch), r#"[{"a":1,"a_2":2,"a_1":3}]"#);
    assert_eq!(text(ResultFormat::Csv, &batch), "a,a,a_1\n1,2,3\n");
}

#[test]
fn large_integers_can_be_texts() {
    let large = Int64Array::from(vec![Some(9_007_199_254_740_993), None]);
    let list = ListArray::from_iter_primitive::<UInt64Type, _, _>([Some(vec![Some(u64::MAX)]), None]);
    let columns: [(&str, ArrayRef); 3] =
        [("n", Arc::new(large)), ("list", Arc::new(list)), ("small", Arc::new(Int32Array::from(vec![1, 2])))];
    let batch = RecordBatch::try_from_iter_with_nullable(columns.map(|(name, column)| (name, column, true)));
    let batch = batch.unwrap();
    let lines = |format| text(format, &batch).lines().map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(
        lines(ResultFormat::Ndjson)[0],
        r#"{"n":9007199254740993,"list":[18446744073709551615],"small":1}"#
    );
    let quoted = [
        r#"{"n":"9007199254740993","list":["18446744073709551615"],"small":1}"#,
        r#"{"n":null,"list":null,"small":2}"#,
    ];
    assert_eq!(lines(ResultFormat::NdjsonQuoted), quoted);
    assert_eq!(text(ResultFormat::JsonQuoted, &batch), format!("[{}]", quoted.join(",")));
}

fn text(format: ResultFormat, batch: &RecordBatch) -> String {
    let mut bytes = Vec::new();
    let mut writer = format.writer(batch.schema(), &mut bytes).unwrap();
    writer.write(batch).unwrap();
    writer.finish().unwrap();
    String::from_utf8(bytes).unwrap()
}

#[test]
fn tables_align_and_count() {
    check(
        ResultFormat::Table,
        &[batch()],
        expect![[r#"
               n  text   list   tags
            ────  ─────  ─────  ────────
               1  a"b\c  [1,2]  {"NM":3}
            NULL  x,	y   NULL   {}
             300  NULL   []     {"NM":0}
            (3 rows)
        "#]],
    );
}

#[test]
fn an_empty_result_is_still_whole() {
    check(
        ResultFormat::Csv,
        &[],
        expect![[r#"
        n,text,list,tags
    "#]],
    );
    check(ResultFormat::Json, &[], expect![["[]"]]);
    check(
        ResultFormat::Table,
        &[],
        expect![[r#"
        n  text  list  tags
        ─  ────  ────  ────
        (0 rows)
    "#]],
    );
}

#[test]
fn binary_formats_read_back() {
    let mut bytes = Vec::new();
    let mut arrow = ResultFormat::Arrow.writer(batch().schema(), &mut bytes).unwrap();
    arrow.write(&batch()).unwrap();
    arrow.finish().unwrap();
    let mut reader = arrow::ipc::reader::StreamReader::try_new(bytes.as_slice(), None).unwrap();
    assert_eq!(reader.next().unwrap().unwrap(), batch());

    let mut bytes = Vec::new();
    let mut parquet = ResultFormat::Parquet.writer(batch().schema(), &mut bytes).unwrap();
    parquet.write(&batch()).unwrap();
    parquet.finish().unwrap();
    assert_eq!((bytes.get(..4), bytes.ends_with(b"PAR1")), (Some(b"PAR1".as_slice()), true));
}

#[test]
fn the_row_groups_of_parquet_are_bounded_and_in_order() {
    let batch = |number: i64| {
        let values: ArrayRef = Arc::new(Int64Array::from(vec![number]));
        let text: ArrayRef = Arc::new(StringArray::from(vec!["x".repeat(9 << 20)]));
        RecordBatch::try_from_iter([("n", values), ("text", text)]).unwrap()
    };
    let mut bytes = Vec::new();
    let mut writer = ResultFormat::Parquet.writer(batch(0).schema(), &mut bytes).unwrap();
    (0..9).for_each(|number| writer.write(&batch(number)).unwrap());
    writer.finish().unwrap();
    let file =
        parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder::try_new(::bytes::Bytes::from(bytes))
            .unwrap();
    assert_eq!(
        Vec::from_iter(file.metadata().row_groups().iter().map(|group| group.num_rows())),
        [2, 2, 2, 2, 1]
    );
    assert!(file.with_batch_size(1).build().unwrap().map(Result::unwrap).eq((0..9).map(batch)));
}

#[test]
fn a_sheet_keeps_digits_and_texts() {
    use genomdb_formats::{OpenOptions, ReadOptions, Source, TabularLayout, TabularReader, Tolerance};
    let numbers: ArrayRef = Arc::new(Int64Array::from(vec![Some(-7), Some((1 << 53) + 1), None]));
    let texts: ArrayRef = Arc::new(StringArray::from(vec!["=1+1", "007", "NULL"]));
    let batch = RecordBatch::try_from_iter([("n", numbers), ("text", texts)]).unwrap();
    let mut bytes = Vec::new();
    let mut sheet = ResultFormat::Xlsx.writer(batch.schema(), &mut bytes).unwrap();
    sheet.write(&batch).unwrap();
    sheet.write(&batch).unwrap();
    sheet.finish().unwrap();
    let source =
        || Source::Reader { name: "x".into(), reader: Box::new(std::io::Cursor::new(bytes.clone())) };
    let options = OpenOptions::default();
    let sheet =
        TabularLayout::with_options(source(), (&options, ReadOptions::default()), Tolerance::default(), None)
            .unwrap();
    let read = TabularReader::open(source(), &options, sheet).unwrap().next_batch().unwrap().unwrap();
    let twice = arrow::compute::concat_batches(&batch.schema(), [&batch, &batch]).unwrap();
    assert_eq!(read.columns(), twice.columns());
}

#[test]
fn a_sheet_keeps_characters_that_xml_escapes() {
    use calamine::Reader as _;
    let texts = [" <a> & \"b\" ", "two\nlines\r\n", "\u{1b}[0m\t", "_x0041_", "µ😀"];
    let batch =
        RecordBatch::try_from_iter([("a&b", Arc::new(StringArray::from(texts.to_vec())) as ArrayRef)])
            .unwrap();
    let mut bytes = Vec::new();
    let mut sheet = ResultFormat::Xlsx.writer(batch.schema(), &mut bytes).unwrap();
    sheet.write(&batch).unwrap();
    sheet.finish().unwrap();
    let read = calamine::Xlsx::new(std::io::Cursor::new(bytes)).unwrap().worksheet_range("Sheet1").unwrap();
    assert_eq!(
        Vec::from_iter(read.cells().map(|(.., cell)| cell.to_string())),
        [&["a&b"], &texts[..]].concat()
    );
}

#[test]
fn tables_of_other_kinds() {
    check(
        ResultFormat::Vertical,
        &[batch()],
        expect![[r#"
            ─[ row 1 ]──────────────────────────────
            n    │ 1
            text │ a"b\c
            list │ [1,2]
            tags │ {"NM":3}
            ─[ row 2 ]──────────────────────────────
            n    │ NULL
            text │ x,	y
            list │ NULL
            tags │ {}
            ─[ row 3 ]──────────────────────────────
            n    │ 300
            text │ NULL
            list │ []
            tags │ {"NM":0}
            (3 rows)
        "#]],
    );
    check(
        ResultFormat::Markdown,
        &[batch()],
        expect![[r#"
            | n | text | list | tags |
            | ---: | --- | --- | --- |
            | 1 | a"b\\c | \[1,2\] | {"NM":3} |
            | NULL | x,	y | NULL | {} |
            | 300 | NULL | \[\] | {"NM":0} |
        "#]],
    );
}

#[test]
fn sam_needs_alignments() {
    let refused = ResultFormat::Sam.writer(batch().schema(), Vec::new()).map(drop).unwrap_err();
    assert!(refused.to_string().ends_with("no `qname`"), "{refused}");
    assert!("vcf".parse::<ResultFormat>().unwrap_err().contains("VCF"));
}

/// Returns what a screen shows of `rows` rows, with numbers and a text of `text` characters.
fn screen(rows: i64, text: usize, screen: super::Screen) -> String {
    let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(1..=rows));
    let texts: ArrayRef = Arc::new(StringArray::from_iter_values((1..=rows).map(|_| "x".repeat(text))));
    let more: ArrayRef = Arc::new(Int64Array::from_iter_values(1..=rows));
    let batch = RecordBatch::try_from_iter([("n", numbers), ("text", texts), ("more", more)]).unwrap();
    let mut bytes = Vec::new();
    let mut writer: Box<dyn super::ResultWriter> =
        Box::new(super::ScreenWriter::new(&batch.schema(), &mut bytes, screen));
    writer.write(&batch).unwrap();
    writer.finish().unwrap();
    String::from_utf8(bytes).unwrap()
}

#[test]
fn a_screen_shows_what_fits() {
    let small = super::Screen { rows_max: 3, width_max: 30, vertical_when_wide: false };
    expect![[r#"
        ┌────┬────────────────┬──────┐
        │  n │ text           │ more │
        ├────┼────────────────┼──────┤
        │  1 │ xxxxxxxxxxxxx… │    1 │
        │  2 │ xxxxxxxxxxxxx… │    2 │
        │  … │ …              │    … │
        │ 10 │ xxxxxxxxxxxxx… │   10 │
        └────┴────────────────┴──────┘
        … 10 rows, 3 shown; \pset maxrows 0 shows all
    "#]]
    .assert_eq(&screen(10, 40, small));
    let tiny = super::Screen { width_max: 16, ..small };
    expect![[r#"
        ┌───┬───┬──────┐
        │ n │ … │ more │
        ├───┼───┼──────┤
        │ 1 │ … │    1 │
        └───┴───┴──────┘
        (1 row)
        … 1 of 3 columns hidden; \x shows all
    "#]]
    .assert_eq(&screen(1, 40, tiny));
    let vertical = super::Screen { vertical_when_wide: true, ..small };
    expect![[r#"
        ─[ row 1 ]──────────────────────────────
        n    │ 1
        text │ xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx
        more │ 1
        ─[ row 2 ]──────────────────────────────
        n    │ 2
        text │ xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx
        more │ 2
        …
        ─[ row 4 ]──────────────────────────────
        n    │ 4
        text │ xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx
        more │ 4
        … 4 rows, 3 shown; \pset maxrows 0 shows all
    "#]]
    .assert_eq(&screen(4, 40, vertical));
}

#[test]
fn names_of_columns_break_no_line_either() {
    let column: ArrayRef = Arc::new(Int64Array::from(vec![1]));
    let batch = RecordBatch::try_from_iter([("a\tb\nc", column)]).unwrap();
    let mut output = Vec::new();
    let mut written = ResultFormat::Tsv.writer(batch.schema(), &mut output).unwrap();
    written.write(&batch).unwrap();
    written.finish().unwrap();
    assert_eq!(output, b"a\\tb\\nc\n1\n");
}

#[test]
fn a_number_is_never_cut() {
    let columns: [(&str, arrow::array::ArrayRef); 3] = [
        ("a", Arc::new(arrow::array::Float64Array::from(vec![28_851_260.5]))),
        ("b", Arc::new(arrow::array::StringArray::from(vec!["[1, 28851260, 3, 4]"]))),
        ("round(x,Int64(1))", Arc::new(arrow::array::Int64Array::from(vec![i64::MAX]))),
    ];
    let (batch, mut bytes) = (RecordBatch::try_from_iter(columns).unwrap(), Vec::new());
    let screen = super::Screen { rows_max: 3, width_max: 47, vertical_when_wide: false };
    let mut writer: Box<dyn super::ResultWriter> =
        Box::new(super::ScreenWriter::new(&batch.schema(), &mut bytes, screen));
    writer.write(&batch).unwrap();
    writer.finish().unwrap();
    let shown = String::from_utf8(bytes).unwrap();
    assert!(
        shown.contains("│ 28851260.5 │ [1, …    │ 9223372036854775807 │") && shown.contains("round(x,1)"),
        "{shown}"
    );
}

#[test]
fn a_narrow_screen_keeps_the_alleles() {
    let names = ["chrom", "start", "end", "pos", "id", "ref", "alt", "qual", "filter", "info", "source"];
    let cell = |name| (name, Arc::new(StringArray::from(vec!["1234567"])) as ArrayRef);
    let (batch, mut text) = (RecordBatch::try_from_iter(names.map(cell)).unwrap(), Vec::new());
    let screen = super::Screen { rows_max: 9, width_max: 60, vertical_when_wide: false };
    let mut writer: Box<dyn super::ResultWriter> =
        Box::new(super::ScreenWriter::new(&batch.schema(), &mut text, screen));
    writer.write(&batch).unwrap();
    writer.finish().unwrap();
    let text = String::from_utf8(text).unwrap();
    assert!(text.contains("│ chrom   │ pos     │ ref     │ alt     │ … │ source  │"), "{text}");
    assert!(text.ends_with("… 6 of 11 columns hidden; \\x shows all\n"), "{text}");
}
