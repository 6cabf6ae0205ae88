//! Workbooks for Excel, of one sheet with at most 1,048,575 rows (ECMA-376, part 1, § 18.3).
//!
//! Rows leave as they come. Libraries hold a sheet in memory, or in a temporary file that is not encrypted.

use std::{fmt::Write as _, io::Write};

use arrow::{
    array::{Array as _, RecordBatch},
    datatypes::{DataType, SchemaRef},
    util::display::{ArrayFormatter, FormatOptions},
};
use rust_xlsxwriter::{XlsxError, utility::column_number_to_name};
use zip::{
    ZipWriter,
    result::ZipError,
    write::{SimpleFileOptions, StreamWriter},
};

use super::{
    OutputError, ResultWriter,
    nested::{flat_schema, flatten},
};

/// The first whole number of which Excel, which computes with doubles, may lose a digit.
const WHOLE_END: f64 = (1_u64 << 53) as f64;
const ROWS_MAX: usize = 1 << 20;
const COLUMNS_MAX: u16 = 1 << 14;
const CHARACTERS_MAX: usize = 32_767;

const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\" standalone=\"yes\"?>\n";
/// The files of a workbook; the last one begins the sheet, whose first row stays in view.
const PARTS: [(&str, &str); 6] = [
    (
        "[Content_Types].xml",
        r#"<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/><Default Extension="xml" ContentType="application/xml"/><Override PartName="/xl/workbook.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml"/><Override PartName="/xl/worksheets/sheet1.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.worksheet+xml"/><Override PartName="/xl/styles.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.styles+xml"/></Types>"#,
    ),
    (
        "_rels/.rels",
        r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>"#,
    ),
    (
        "xl/_rels/workbook.xml.rels",
        r#"<Relationships xmlns="http://schemas.openxmlformats.org/package/2006/relationships"><Relationship Id="rId1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet1.xml"/><Relationship Id="rId2" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/styles" Target="styles.xml"/></Relationships>"#,
    ),
    (
        "xl/workbook.xml",
        r#"<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships"><bookViews><workbookView/></bookViews><sheets><sheet name="Sheet1" sheetId="1" r:id="rId1"/></sheets></workbook>"#,
    ),
    (
        "xl/styles.xml",
        r#"<styleSheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts><fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills><borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders><cellStyleXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0"/></cellStyleXfs><cellXfs count="1"><xf numFmtId="0" fontId="0" fillId="0" borderId="0" xfId="0"/></cellXfs><cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>"#,
    ),
    (
        "xl/worksheets/sheet1.xml",
        r#"<worksheet xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main"><sheetViews><sheetView tabSelected="1" workbookViewId="0"><pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews><sheetData>"#,
    ),
];

/// Writes a sheet with the names of the columns in its first row. A sheet that is not finished is no valid XML.
pub(super) struct XlsxWriter<W: Write> {
    schema: SchemaRef,
    /// The letters of each column.
    letters: Vec<String>,
    /// The number of rows so far.
    rows: usize,
    zip: ZipWriter<StreamWriter<W>>,
}

impl<W: Write> XlsxWriter<W> {
    pub(super) fn new(schema: &SchemaRef, output: W) -> Result<Self, OutputError> {
        let schema = flat_schema(schema);
        let width = u16::try_from(schema.fields().len()).ok().filter(|width| *width <= COLUMNS_MAX);
        let letters =
            Vec::from_iter((0..width.ok_or(XlsxError::RowColumnLimitError)?).map(column_number_to_name));
        let mut names = String::new();
        for (letters, field) in letters.iter().zip(schema.fields()) {
            write_cell(&mut names, (letters, 1), &DataType::Utf8, field.name())?;
        }
        let mut zip = ZipWriter::new_stream(output);
        for (name, content) in PARTS {
            zip.start_file(name, SimpleFileOptions::default()).map_err(failed)?;
            write!(zip, "{DECLARATION}{content}")?;
        }
        write!(zip, r#"<row r="1">{names}</row>"#)?;
        Ok(Self { schema, letters, rows: 1, zip })
    }
}

impl<W: Write + Send> ResultWriter for XlsxWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        if self.rows + batch.num_rows() > ROWS_MAX {
            return Err(XlsxError::RowColumnLimitError.into());
        }
        let (batch, options) = (flatten(batch, &self.schema)?, FormatOptions::default());
        let formatters = batch.columns().iter().map(|array| ArrayFormatter::try_new(array, &options));
        let (formatters, mut xml) = (formatters.collect::<Result<Vec<_>, _>>()?, String::new());
        for row in 0..batch.num_rows() {
            self.rows += 1;
            xml.clear();
            let _infallible = write!(xml, r#"<row r="{}">"#, self.rows);
            for ((array, values), letters) in batch.columns().iter().zip(&formatters).zip(&self.letters) {
                if array.is_valid(row) {
                    let text = values.value(row).try_to_string()?;
                    write_cell(&mut xml, (letters, self.rows), array.data_type(), &text)?;
                }
            }
            xml.push_str("</row>");
            self.zip.write_all(xml.as_bytes())?;
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        self.zip.write_all(b"</sheetData></worksheet>")?;
        Ok(self.zip.finish().map_err(failed)?.into_inner().flush()?)
    }
}

/// Adds the cell of a column and a row; an empty string has none.
fn write_cell(
    xml: &mut String,
    (column, row): (&str, usize),
    data_type: &DataType,
    text: &str,
) -> Result<(), XlsxError> {
    let _infallible = match (data_type, number(data_type, text)) {
        (DataType::Dictionary(_, values), _) => return write_cell(xml, (column, row), values, text),
        (DataType::Boolean, _) => {
            write!(xml, r#"<c r="{column}{row}" t="b"><v>{}</v></c>"#, u8::from(text == "true"))
        }
        (_, Some(number)) => write!(xml, r#"<c r="{column}{row}"><v>{number}</v></c>"#),
        _ if text.is_empty() => Ok(()),
        _ if text.chars().nth(CHARACTERS_MAX).is_some() => return Err(XlsxError::MaxStringLengthExceeded),
        _ => {
            write!(
                xml,
                r#"<c r="{column}{row}" t="inlineStr"><is><t xml:space="preserve">{}</t></is></c>"#,
                escaped(text)
            )
        }
    };
    Ok(())
}

/// Escapes a string for XML. Characters that XML lacks or changes become `_xHHHH_`, and so does a `_` that would begin
/// such an escape.
fn escaped(text: &str) -> String {
    let is_escape = |index: usize| matches!(text.as_bytes().get(index..index + 7), Some([b'_', b'x', digits @ .., b'_']) if digits.iter().all(u8::is_ascii_hexdigit));
    let mut escaped = String::with_capacity(text.len());
    for (index, character) in text.char_indices() {
        match character {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '_' if is_escape(index) => escaped.push_str("_x005F_"),
            '\0'..='\u{8}' | '\u{b}'..='\u{1f}' | '\u{fffe}' | '\u{ffff}' => {
                let _infallible = write!(escaped, "_x{:04X}_", u32::from(character));
            }
            _ => escaped.push(character),
        }
    }
    escaped
}

fn failed(error: ZipError) -> OutputError {
    match error {
        ZipError::Io(error) => OutputError::Write(error),
        error => XlsxError::from(error).into(),
    }
}

/// Returns a value as Excel's number, unless it would lose digits.
fn number(data_type: &DataType, text: &str) -> Option<f64> {
    let number: f64 = if data_type.is_numeric() { text.parse().ok()? } else { return None };
    let is_whole =
        data_type.is_integer() || matches!(data_type, DataType::Decimal128(..) | DataType::Decimal256(..));
    (number.is_finite() && (!is_whole || number.abs() < WHOLE_END)).then_some(number)
}

impl From<XlsxError> for OutputError {
    fn from(error: XlsxError) -> Self {
        match error {
            XlsxError::IoError(error) => Self::Write(error),
            error => Self::Xlsx(error),
        }
    }
}
