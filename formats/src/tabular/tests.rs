//! Tabular files as people save them: the same table, or an error that names the cause.

use std::io::{Cursor, Write as _};

use arrow_array::RecordBatch;
use arrow_cast::pretty::pretty_format_batches;

use super::*;

fn source(text: &[u8]) -> Source {
    Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.to_vec())) }
}

#[derive(Default)]
struct Requested {
    header: Option<bool>,
    table: Option<SchemaRef>,
}

fn layout_of(
    source: Source,
    tolerance: Tolerance,
    requested: &Requested,
) -> Result<TabularLayout, FormatError> {
    let read = ReadOptions { header: requested.header, ..ReadOptions::default() };
    TabularLayout::with_options(source, (&OpenOptions::default(), read), tolerance, requested.table.as_ref())
}

/// Reads a tabular file: the types of its columns, its rows and its warnings.
fn read(text: &[u8], requested: &Requested) -> Result<(String, Vec<String>), String> {
    let options = OpenOptions::default();
    let layout = layout_of(source(text), Tolerance::default(), requested);
    let layout = layout.map_err(|error| error.to_string())?;
    let types =
        layout.schema().fields().iter().map(|field| format!("{}:{}", field.name(), field.data_type()));
    let types = types.collect::<Vec<_>>().join(" ");
    let messages = layout.warnings().iter().map(ToString::to_string).collect();
    let mut reader = TabularReader::open(source(text), &options, layout).unwrap();
    let mut batches: Vec<RecordBatch> = Vec::new();
    while let Some(batch) = reader.next_batch().map_err(|error| error.to_string())? {
        batches.push(batch);
    }
    let table = pretty_format_batches(&batches).unwrap().to_string();
    let rows = table.lines().skip(3).filter(|line| line.starts_with('|'));
    let cells = rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect::<Vec<_>>().join(","));
    Ok((format!("{types}; {}", cells.collect::<Vec<_>>().join("; ")), messages))
}

fn table(text: &str) -> String {
    read(text.as_bytes(), &Requested::default()).unwrap().0
}

#[test]
fn a_sample_sheet_is_the_same_however_it_was_saved() {
    let expected =
        "sample:Utf8 age:Int64 dose:Float64 born:Date32; 007,41,1.5,1982-03-01; Zoë,,2.25,1990-12-24";
    let plain = "sample,age,dose,born\n007,41,1.5,1982-03-01\nZoë,,2.25,1990-12-24\n";
    assert_eq!(table(plain), expected);
    let windows: Vec<u8> = plain.chars().map(|character| character as u8).collect();
    let utf16: Vec<u8> = format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let variants: [(&str, Vec<u8>); 12] = [
        ("UTF-8 with a mark", format!("\u{feff}{plain}").into_bytes()),
        ("line ends of Windows", plain.replace('\n', "\r\n").into_bytes()),
        ("line ends of an old Macintosh", plain.replace('\n', "\r").into_bytes()),
        ("no last line end", plain.trim_end().into()),
        ("blank lines", format!("{plain}\n\n,,,\n").into_bytes()),
        ("Windows-1252", windows),
        ("UTF-16", utf16),
        ("tabs", plain.replace(',', "\t").into_bytes()),
        (
            "decimal commas",
            plain.replace(',', ";").replace("1.5", "1,5").replace("2.25", "2,25").into_bytes(),
        ),
        ("a named delimiter", format!("sep=,\r\n{plain}").into_bytes()),
        ("a title", format!("Table S1. Samples,,,\n,,,\n{plain}").into_bytes()),
        ("quotes and empty columns", plain.replace("Zoë", "\"Zoë\"").replace('\n', ",,\n").into_bytes()),
    ];
    for (name, text) in variants {
        let found = read(&text, &Requested::default());
        assert_eq!(found.unwrap_or_else(|error| panic!("{name}: {error}")).0, expected, "{name}");
    }
}

#[test]
fn the_first_row_has_names_or_values() {
    for (text, expected) in [
        ("chr1\t100\nchr2\t90\n", "column1:Utf8 column2:Int64; chr1,100; chr2,90"),
        ("gene,S1,S2\nBRCA1,5,6\nMYC,7,8\n", "gene:Utf8 S1:Int64 S2:Int64; BRCA1,5,6; MYC,7,8"),
        ("#sample\tpath\nNA12878\t/a/b.bam\n", "sample:Utf8 path:Utf8; NA12878,/a/b.bam"),
        ("a,a,\n1,2,3\n", "a:Int64 a_2:Int64 column3:Int64; 1,2,3"),
    ] {
        assert_eq!(table(text), expected, "{text}");
    }
    let unclear = "gene,2019,2020\nBRCA1,5,6\n";
    let error = read(unclear.as_bytes(), &Requested::default()).unwrap_err();
    assert!(error.contains("`gene, 2019, 2020` may be the names of the columns or values"), "{error}");
    let groups = "Details,,Values,\nsample,sex,age,dose\nNA1,m,4,5\nNA2,f,4,5\n";
    let error = read(groups.as_bytes(), &Requested::default()).unwrap_err();
    assert_eq!(error, "x: line 1: it names only 2 of 4 columns; are the names further down?");
    let requested = Requested { header: Some(true), table: None };
    assert_eq!(read(unclear.as_bytes(), &requested).unwrap().0, "gene:Utf8 2019:Int64 2020:Int64; BRCA1,5,6");
}

#[test]
fn a_table_decides_the_columns() {
    let fields = [("name", DataType::Utf8), ("n", DataType::Int32), ("x", DataType::Float32)];
    let fields = fields.map(|(name, data_type)| Field::new(name, data_type, true));
    let requested = Requested { header: None, table: Some(Arc::new(Schema::new(fields.to_vec()))) };
    let read = |text: &str| read(text.as_bytes(), &requested).map(|(table, _)| table);
    let columns = "name:Utf8 n:Int32 x:Float32";
    assert_eq!(read("N,name\n5,1.50\nNA,7\n").unwrap(), format!("{columns}; 1.50,5,; 7,,"));
    assert_eq!(read("7\t8\t0.5\n").unwrap(), format!("{columns}; 7,8,0.5"));
    assert_eq!(read("name,n\na,5\nb,x\n").unwrap_err(), "x: line 3: n: `x` is not a valid Int32");
    assert_eq!(
        read("name,m\na,5\n").unwrap_err(),
        "x: line 1: the table has no column `m`, or the file has two"
    );
}

#[test]
fn what_is_read_otherwise_is_reported() {
    let text = b"sample,x,y,gene\n a ,NA,\"1,234\",1-Mar\nb2,5,\"2,500\",TP53\nc,6\n";
    let (table, messages) = read(text, &Requested::default()).unwrap();
    assert_eq!(table, "sample:Utf8 x:Int64 y:Utf8 gene:Utf8; a,,1,234,1-Mar; b2,5,2,500,TP53; c,6,,");
    assert_eq!(
        messages,
        [
            "line 2: text: whitespace around `a` is ignored",
            "line 2: `1-Mar` may be a gene whose name a spreadsheet took for a date",
            "line 4: row: it has 2 of 4 columns; the others are NULL",
            "line 1: x: `NA` in this column is read as NULL",
            "line 1: y: its commas may be thousands or decimal separators, so it is read as a string",
        ]
    );
    let strict = Tolerance { strict: true, ..Tolerance::default() };
    let refused = layout_of(source(text), strict, &Requested::default());
    assert_eq!(refused.unwrap_err().to_string(), "x: line 2: text: whitespace around `a` is ignored");
    let long = read(b"a,b\n1,2\n1,2,3\n1,2\n", &Requested::default()).unwrap_err();
    assert_eq!(long, "x: line 3: there are 2 columns, and `3` follows them");
}

/// Makes a workbook of some sheets, as Excel writes them.
fn workbook(sheets: &[(&str, &str)]) -> Vec<u8> {
    const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
    const OFFICE: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    const PACKAGE: &str = "http://schemas.openxmlformats.org/package/2006/relationships";
    let numbered = || (1..).zip(sheets);
    let names: String = numbered()
        .map(|(id, (name, _))| format!("<sheet name=\"{name}\" sheetId=\"{id}\" r:id=\"r{id}\"/>"))
        .collect();
    let relations: String = numbered()
        .map(|(id, _)| {
            format!(
                "<Relationship Id=\"r{id}\" Type=\"{OFFICE}/worksheet\" Target=\"worksheets/sheet{id}.xml\"/>"
            )
        })
        .collect();
    // The second style shows a number as a day.
    let styles = "<cellXfs count=\"2\"><xf numFmtId=\"0\"/><xf numFmtId=\"14\"/></cellXfs>";
    let root =
        format!("<Relationship Id=\"r\" Type=\"{OFFICE}/officeDocument\" Target=\"xl/workbook.xml\"/>");
    let mut parts = vec![
        ("_rels/.rels".to_owned(), format!("<Relationships xmlns=\"{PACKAGE}\">{root}</Relationships>")),
        (
            "xl/workbook.xml".to_owned(),
            format!("<workbook xmlns=\"{MAIN}\" xmlns:r=\"{OFFICE}\"><sheets>{names}</sheets></workbook>"),
        ),
        (
            "xl/_rels/workbook.xml.rels".to_owned(),
            format!("<Relationships xmlns=\"{PACKAGE}\">{relations}</Relationships>"),
        ),
        ("xl/styles.xml".to_owned(), format!("<styleSheet xmlns=\"{MAIN}\">{styles}</styleSheet>")),
    ];
    parts.extend(numbered().map(|(id, (_, rows))| {
        let sheet = format!("<worksheet xmlns=\"{MAIN}\"><sheetData>{rows}</sheetData></worksheet>");
        (format!("xl/worksheets/sheet{id}.xml"), sheet)
    }));
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, part) in parts {
        archive.start_file(name, options).unwrap();
        archive.write_all(part.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[test]
fn a_workbook_is_read_as_its_sheet_looks() {
    let text =
        |address: &str, text: &str| format!("<c r=\"{address}\" t=\"inlineStr\"><is><t>{text}</t></is></c>");
    let names = ["sample", "age", "born", "ok"].iter().zip(["A", "B", "C", "D"]);
    let names: String = names.map(|(name, column)| text(&format!("{column}3"), name)).collect();
    let rows = format!(
        "<row r=\"1\">{}</row><row r=\"3\">{names}</row>\
         <row r=\"4\">{}<c r=\"B4\"><v>41</v></c><c r=\"C4\" s=\"1\"><v>30011</v></c><c r=\"D4\" t=\"b\"><v>1</v></c></row>\
         <row r=\"5\">{}<c r=\"B5\" t=\"e\"><v>#DIV/0!</v></c></row>",
        text("A1", "Table S1"),
        text("A4", "007"),
        text("A5", "x")
    );
    let other = format!("<row r=\"1\">{}</row>", text("A1", "a note"));
    let book = workbook(&[("empty", ""), ("samples", &rows), ("notes", &other)]);
    let (table, messages) = read(&book, &Requested::default()).unwrap();
    assert_eq!(table, "sample:Utf8 age:Int64 born:Date32 ok:Boolean; 007,41,1982-03-01,true; x,,,");
    assert_eq!(
        messages,
        [
            "header: `samples` is read, and not the other sheets: notes",
            "line 1: `Table S1` precedes the columns, and is ignored",
            "line 3: age: `#N/A` in this column is read as NULL",
        ]
    );
    let cut = read(book.get(..book.len() / 2).unwrap(), &Requested::default()).unwrap_err();
    assert!(cut.starts_with("x: workbook: "), "{cut}");
}

#[test]
fn row_names_of_r_have_no_header() {
    let expected = "column1:Utf8 fold:Float64 padj:Float64; G1,2.1,0.0001; G2,,";
    for text in [
        "fold\tpadj\nG1\t2.1\t1e-04\nG2\tNA\tNA\n",
        "\"fold\" \"padj\"\n\"G1\" 2.1 1e-04\n\"G2\" NA NA\n",
        "\"\",\"fold\",\"padj\"\n\"G1\",2.1,1e-04\n\"G2\",NA,NA\n",
    ] {
        assert_eq!(table(text), expected, "{text}");
    }
    assert_eq!(table("fold\tpadj\nG1\t2.1\t0.5\n"), "column1:Utf8 fold:Float64 padj:Float64; G1,2.1,0.5");
    assert_eq!(table("a,b\n1,2,\n3,4,\n"), "a:Int64 b:Int64; 1,2; 3,4", "a delimiter ends each row");
    assert_eq!(
        table("x1,5\nx2,6,7\nx3,8,9\n"),
        "column1:Utf8 column2:Int64 column3:Int64; x1,5,; x2,6,7; x3,8,9"
    );
}

#[test]
fn a_quote_never_swallows_rows() {
    let rows = "n:Int64 note:Utf8";
    assert_eq!(table("n\tnote\n1\t\"5 prime\n2\tb\n3\t3\"\n"), format!("{rows}; 1,\"5 prime; 2,b; 3,3\""));
    assert_eq!(
        table("n\tnote\n1\t\"a\" b\r\n2\t\"c \"\"d\"\"\"\r\n3\t\"e"),
        format!("{rows}; 1,\"a\" b; 2,c \"d\"; 3,\"e")
    );
    for text in ["n\tnote\n1\t\"two\nlines\"\n2\tb\n", "n,note\n1,\"two\nlines\"\n2,b\n"] {
        assert_eq!(table(text), format!("{rows}; 1,two; ,lines; 2,b"), "{text}");
    }
    for text in ["n,note\n1,a\n2,\"b\n3,c\n", "n,note\n1,a\n2,\"b\n3,\"c\n4,d\n"] {
        let error = read(text.as_bytes(), &Requested::default()).unwrap_err();
        assert_eq!(error, "x: text: line 3: a quote is not closed");
    }
}

#[test]
fn layouts_of_other_programs() {
    let expected = "id:Utf8 n:Int64; S1,5; S2,6";
    for text in [
        "  id    n \n  S1    5 \n  S2    6 \n",
        "id n\nS1 5\nS2 6",
        "## ENSEMBL, \"v110\n## more\n## and more\n## comments\n#id\tn\nS1\t5\nS2\t6\n",
        "[Header],\nDate,2024-03-01\n,\n[Reads],\n151,\n[Data],\nid,n\nS1,5\nS2,6\n",
        "[Header]\nRunName,r\n\n[BCLConvert_Data]\nid,n\nS1,5\nS2,6\n\n[Cloud_Data]\nid,a,b\nS1,x,y\n",
    ] {
        assert_eq!(table(text), expected, "{text}");
    }
    let compressed = zstd::encode_all(&b"id,n\nS1,5\nS2,6\n"[..], 0).unwrap();
    assert_eq!(read(&compressed, &Requested::default()).unwrap().0, expected);
    assert!(read(&compressed[..compressed.len() - 3], &Requested::default()).is_err());
}

#[test]
fn numbers_that_do_not_fit_get_a_warning() {
    let (table, warnings) = read(b"p\tn\n1e-400\t1,234,567\n.5\t12\n", &Requested::default()).unwrap();
    assert_eq!(table, "p:Float64 n:Utf8; 0.0,1,234,567; 0.5,12");
    let expected = [
        "line 1: p: `1e-400` is beyond the range of DOUBLE, and is read as 0 or infinity",
        "line 1: n: `1,234,567` has thousands separators, so it is read as a string",
    ];
    assert_eq!(warnings, expected);
    let (table, warnings) =
        read(b"n\tid\n-1000000000000000000\t1000000000000000000\n5\tx\n", &Requested::default()).unwrap();
    assert!(table.starts_with("n:Utf8 id:Utf8;"), "{table}");
    assert_eq!(
        warnings,
        ["line 1: n: `-1000000000000000000` has more than 18 digits, so it is read as a string"]
    );
}

#[test]
fn a_point_among_decimal_commas_separates_thousands() {
    for (text, rows, warning) in [
        ("q;n\n1,5;1.200\n2,5;-980\n", "1.5,1200.0; 2.5,-980.0", "a thousands separator, since"),
        ("q\tn\n1,5\t1.200\n2,5\t980\n", "1.5,1.2; 2.5,980.0", "a decimal point, although"),
        ("q;n\n1,5;1.200\n2,5;0.980\n", "1.5,1.2; 2.5,0.98", ""),
        ("q;n\n1,5;1.200\n2,5;9.8\n", "1.5,1.2; 2.5,9.8", ""),
        ("q;n\n1.5;1.200\n2.5;980\n", "1.5,1.2; 2.5,980.0", ""),
    ] {
        let (table, warnings) = read(text.as_bytes(), &Requested::default()).unwrap();
        assert_eq!(table, format!("q:Float64 n:Float64; {rows}"));
        let expected =
            format!("line 1: n: the point of `1.200` is read as {warning} the file has decimal commas");
        assert_eq!(warnings, Vec::from_iter((!warning.is_empty()).then_some(expected)), "{text}");
    }
    let (table, warnings) = read(b"q;n;k\n1,5;1.200;0.5\n2,5;980;1\n", &Requested::default()).unwrap();
    assert_eq!((&*table, warnings.len()), ("q:Float64 n:Float64 k:Float64; 1.5,1.2,0.5; 2.5,980.0,1.0", 1));
}

#[test]
fn an_endless_row_is_refused() {
    let reader = Box::new(std::io::Read::chain(&b"a,b\n1,2\n3,"[..], std::io::repeat(b'x')));
    let source = Source::Reader { name: "x".into(), reader };
    let error = layout_of(source, Tolerance::default(), &Requested::default());
    assert_eq!(error.unwrap_err().to_string(), "x: text: line 3: a row is limited to 64 MiB");
}

#[test]
fn text_cells_and_times_of_a_workbook_keep_their_values() {
    let text = |cell: &str, text: &str| format!("<c r=\"{cell}\" t=\"inlineStr\"><is><t>{text}</t></is></c>");
    let row = |number: u8, cells: [&str; 2], last: &str| {
        let [a, b] = [("A", cells[0]), ("B", cells[1])]
            .map(|(column, value)| text(&format!("{column}{number}"), value));
        format!("<row r=\"{number}\">{a}{b}{last}</row>")
    };
    let time = "<c r=\"C2\" s=\"1\"><v>0.4375</v></c>";
    let rows =
        [row(1, ["version", "n"], &text("C1", "at")), row(2, ["1.10", "41"], time), row(3, ["1.1", "5"], "")];
    let (table, _) = read(&workbook(&[("a", &rows.concat())]), &Requested::default()).unwrap();
    assert_eq!(table, "version:Utf8 n:Int64 at:Utf8; 1.10,41,10:30:00; 1.1,5,");
}
