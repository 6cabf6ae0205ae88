//! The format of a result in a file, as the file's name tells it.

use std::path::Path;

use genomdb_formats::FileType;

use super::ResultFormat;
use crate::files::redacted;

/// The extensions of compressed files.
const COMPRESSED: [&str; 2] = ["gz", "bgz"];

/// Returns the extension of a file's name in lower case, without that of compression, and whether it has one of these.
pub(crate) fn extension(path: &Path) -> (Option<String>, bool) {
    let ending = |path: &Path| path.extension().map(|ending| ending.to_string_lossy().to_lowercase());
    let last = ending(path);
    match last.as_deref().is_some_and(|last| COMPRESSED.contains(&last)) {
        true => (path.file_stem().and_then(|stem| ending(stem.as_ref())), true),
        false => (last, false),
    }
}

/// The format of a file, and its compression.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResultFileFormat {
    /// The format; `None` if neither the name nor the user gives one.
    pub format: Option<ResultFormat>,
    /// Whether the file is compressed.
    pub is_compressed: bool,
}

/// The error of a file name that tells no format in which a result can be written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FileNameError {
    /// The extension is unknown, or that of a format that is only read.
    #[error(
        "`{file}`: a result cannot be written as `.{ending}`; the supported file extensions are {}, or name \
         a format{}",
        extensions(),
        of_copy(.ending)
    )]
    Ending {
        /// The file.
        file: String,
        /// The extension.
        ending: String,
    },
    /// Parquet is compressed column by column, and its readers look for its end.
    #[error("`{file}`: Parquet has its own compression, and cannot be written as `.gz`")]
    Compressed {
        /// The file.
        file: String,
    },
}

impl ResultFileFormat {
    /// Reads a name. A format that was `requested` wins over its extension; `.gz` compresses either way.
    ///
    /// # Errors
    ///
    /// If no format was requested and the extension stands for none, or if the format is not compressed by gzip.
    pub fn parse(path: &Path, requested: Option<ResultFormat>) -> Result<Self, FileNameError> {
        let file = || redacted(&path.to_string_lossy());
        let (before, is_compressed) = extension(Path::new(&file()));
        let named = |ending: &String| {
            ResultFormat::ALL.into_iter().find(|format| format.extensions().contains(&ending.as_str()))
        };
        let format = match (requested, before) {
            (Some(format), _) => Some(format),
            (None, None) => None,
            (None, Some(ending)) => match named(&ending) {
                Some(format) => Some(format),
                None => return Err(FileNameError::Ending { file: file(), ending }),
            },
        };
        if is_compressed && format == Some(ResultFormat::Parquet) {
            return Err(FileNameError::Compressed { file: file() });
        }
        Ok(Self { format, is_compressed })
    }
}

fn of_copy(ending: &str) -> &'static str {
    match ending {
        "pgen" | "pvar" | "psam" | "bim" | "fam" => {
            "; COPY … TO 'name.bed' (FORMAT plink) writes files for plink2"
        }
        "mtx" | "stats" => "; COPY (…) TO writes this format",
        _ => "",
    }
}

fn extensions() -> String {
    let of_records =
        FileType::all().iter().filter(|known| known.is_written).flat_map(|known| known.extensions.first());
    let mut all = Vec::from_iter(ResultFormat::ALL.into_iter().flat_map(ResultFormat::extensions));
    all.extend(Vec::from_iter(of_records.filter(|extension| !all.contains(extension))));
    Vec::from_iter(all.iter().map(|extension| format!(".{extension}"))).join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ending_decides_unless_somebody_does() {
        let check = |file: &str,
                     requested: Option<ResultFormat>,
                     expected: Option<ResultFormat>,
                     is_compressed: bool| {
            let found = ResultFileFormat::parse(Path::new(file), requested);
            assert_eq!(found, Ok(ResultFileFormat { format: expected, is_compressed }), "{file}");
        };
        check("a.csv", None, Some(ResultFormat::Csv), false);
        check("d.x/a b.TSV", None, Some(ResultFormat::Tsv), false);
        check("a.txt", None, Some(ResultFormat::Tsv), false);
        check("a.json", None, Some(ResultFormat::Json), false);
        check("a.ndjson", None, Some(ResultFormat::Ndjson), false);
        check("a.jsonl.gz", None, Some(ResultFormat::Ndjson), true);
        check("a.arrow", None, Some(ResultFormat::Arrow), false);
        check("a.parquet", None, Some(ResultFormat::Parquet), false);
        check("a.md", None, Some(ResultFormat::Markdown), false);
        check("a.bed.gz", None, Some(ResultFormat::Bed), true);
        check("a.fq", None, Some(ResultFormat::Fastq), false);
        check("a.sam.gz", None, Some(ResultFormat::Sam), true);
        check("all.bam", Some(ResultFormat::Tsv), Some(ResultFormat::Tsv), false);
        check("a.csv", Some(ResultFormat::Json), Some(ResultFormat::Json), false);
        check("a.gz", Some(ResultFormat::Csv), Some(ResultFormat::Csv), true);
        // A name without an extension, as that of a device.
        check("d.csv/results", None, None, false);
        check("/dev/stdout", None, None, false);
        check("results.gz", None, None, true);
        check(".hidden", None, None, false);
    }

    #[test]
    fn what_cannot_be_written_is_refused_with_what_can() {
        for file in ["all.bam", "all.cram", "x.vcf", "x.vcf.gz", "x.csv.zst", "x.xls", "x."] {
            let error = ResultFileFormat::parse(Path::new(file), None).unwrap_err().to_string();
            assert!(error.contains(file) && error.contains(".csv, .tsv"), "{error}");
        }
        for requested in [None, Some(ResultFormat::Parquet)] {
            let error = ResultFileFormat::parse(Path::new("x.parquet.gz"), requested).unwrap_err();
            assert!(matches!(error, FileNameError::Compressed { .. }), "{error}");
        }
    }
}
