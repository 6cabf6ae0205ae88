//! The options that override what would be detected of a file.

use genomdb_genome::feature::FeatureFormat;

use crate::{FileType, Format};

/// The options for reading a file; each that is `None` is detected.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReadOptions {
    /// The format of a text whose lines have columns. Other formats are always recognized by their content.
    pub format: Option<Format>,
    /// Whether the first row of a tabular file names its columns.
    pub header: Option<bool>,
    /// The character between the cells of a tabular text; a space stands for runs of spaces.
    pub delimiter: Option<u8>,
    /// The name of the worksheet of a workbook.
    pub sheet: Option<String>,
    /// A text that stands for NULL in all columns of a tabular file.
    pub null: Option<String>,
}

impl ReadOptions {
    /// The names of the options, but for `nullstr`.
    pub const NAMES: [&str; 4] = ["format", "header", "delimiter", "sheet"];

    /// Sets an option by its name in lower case. As in DuckDB, `delim` and `sep` mean `delimiter`.
    ///
    /// # Errors
    ///
    /// With the reason, if there is no such option or the value is invalid.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        match name {
            "format" => {
                let unknown = || {
                    let names: Vec<_> = FileType::all().iter().map(|known| known.name).collect();
                    format!("unknown format `{value}`; the formats are {}", names.join(", "))
                };
                self.format = Some(FileType::named(value).ok_or_else(unknown)?.format);
            }
            "header" => {
                let header = value.to_lowercase().parse();
                self.header = Some(header.map_err(|_| "`header` must be TRUE or FALSE")?);
            }
            "delimiter" | "delim" | "sep" => {
                self.delimiter = Some(match *value.as_bytes() {
                    [b'\\', b't'] => b'\t',
                    [byte] if !b"\"\r\n\0".contains(&byte) => byte,
                    _ => return Err("`delimiter` must be one ASCII character, or \\t".to_owned()),
                });
            }
            "sheet" => self.sheet = Some(value.to_owned()),
            "nullstr" | "null" => self.null = Some(value.to_owned()),
            _ => {
                return Err(format!(
                    "unknown option `{name}`; the options are {}, nullstr",
                    Self::NAMES.join(", ")
                ));
            }
        }
        Ok(())
    }

    /// Returns the format in which a file is read whose content suggests the `detected` one.
    pub(crate) fn choose(&self, detected: Option<Format>) -> Option<Format> {
        let by_delimiter = self.delimiter.map(|byte| if byte == b'\t' { Format::Tsv } else { Format::Csv });
        let requested = self.format.or(by_delimiter);
        let requested =
            requested.filter(|format| matches!(format, Format::Csv | Format::Tsv | Format::Features(_)));
        let is_guessed = |format: Format| match format {
            Format::Features(format) => format.is_bed(),
            _ => matches!(format, Format::Csv | Format::Tsv),
        };
        match (requested, detected) {
            (_, Some(Format::Bam | Format::Cram | Format::Bcf))
            | (_, Some(Format::Xlsx | Format::Parquet | Format::Arrow)) => detected,
            // A header has the lengths of its contigs, too.
            (Some(Format::Features(FeatureFormat::ChromSizes)), Some(format)) if !is_guessed(format) => {
                detected
            }
            _ => requested.or(detected),
        }
    }
}
