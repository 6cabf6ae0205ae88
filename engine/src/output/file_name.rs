//! The format of a result in a file, as the file's name tells it.

use std::path::Path;

use genomdb_formats::FileType;

use super::Format;
use crate::files::redacted;

/// The extensions of names, and their formats; `.gz` may follow each.
const EXTENSIONS: [(&str, Format); 22] = [
    ("csv", Format::Csv),
    ("tsv", Format::Tsv),
    // awk and R expect tabs in a text file.
    ("txt", Format::Tsv),
    ("json", Format::Json),
    ("ndjson", Format::Ndjson),
    ("jsonl", Format::Ndjson),
    ("arrow", Format::Arrow),
    ("arrows", Format::Arrow),
    ("feather", Format::Feather),
    ("parquet", Format::Parquet),
    ("xlsx", Format::Xlsx),
    ("md", Format::Markdown),
    ("markdown", Format::Markdown),
    ("sam", Format::Sam),
    ("bed", Format::Bed),
    ("bedgraph", Format::Bed),
    ("fasta", Format::Fasta),
    ("fa", Format::Fasta),
    ("fna", Format::Fasta),
    ("faa", Format::Fasta),
    ("fastq", Format::Fastq),
    ("fq", Format::Fastq),
];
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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileFormat {
    /// The format; `None` if neither the name nor the user gives one.
    pub format: Option<Format>,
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

impl FileFormat {
    /// Reads a name. A format that was `requested` wins over its extension; `.gz` compresses either way.
    ///
    /// # Errors
    ///
    /// If no format was requested and the extension stands for none, or if the format is not compressed by gzip.
    pub fn of(path: &Path, requested: Option<Format>) -> Result<Self, FileNameError> {
        let file = || redacted(&path.to_string_lossy());
        let (before, is_compressed) = extension(Path::new(&file()));
        let named = |ending: &String| EXTENSIONS.into_iter().find(|(known, _)| known == ending);
        let format = match (requested, before) {
            (Some(format), _) => Some(format),
            (None, None) => None,
            (None, Some(ending)) => match named(&ending) {
                Some((_, format)) => Some(format),
                None => return Err(FileNameError::Ending { file: file(), ending }),
            },
        };
        if is_compressed && format == Some(Format::Parquet) {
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
    let of_records = of_records.copied().filter(|ending| EXTENSIONS.iter().all(|(known, _)| known != ending));
    let extensions = EXTENSIONS.into_iter().map(|(ending, _)| ending).chain(of_records);
    extensions.map(|ending| format!(".{ending}")).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ending_decides_unless_somebody_does() {
        let check = |file: &str, requested: Option<Format>, expected: Option<Format>, is_compressed: bool| {
            let found = FileFormat::of(Path::new(file), requested);
            assert_eq!(found, Ok(FileFormat { format: expected, is_compressed }), "{file}");
        };
        check("a.csv", None, Some(Format::Csv), false);
        check("d.x/a b.TSV", None, Some(Format::Tsv), false);
        check("a.txt", None, Some(Format::Tsv), false);
        check("a.json", None, Some(Format::Json), false);
        check("a.ndjson", None, Some(Format::Ndjson), false);
        check("a.jsonl.gz", None, Some(Format::Ndjson), true);
        check("a.arrow", None, Some(Format::Arrow), false);
        check("a.parquet", None, Some(Format::Parquet), false);
        check("a.md", None, Some(Format::Markdown), false);
        check("a.bed.gz", None, Some(Format::Bed), true);
        check("a.fq", None, Some(Format::Fastq), false);
        check("a.sam.gz", None, Some(Format::Sam), true);
        check("all.bam", Some(Format::Tsv), Some(Format::Tsv), false);
        check("a.csv", Some(Format::Json), Some(Format::Json), false);
        check("a.gz", Some(Format::Csv), Some(Format::Csv), true);
        // A name without an extension, as that of a device.
        check("d.csv/results", None, None, false);
        check("/dev/stdout", None, None, false);
        check("results.gz", None, None, true);
        check(".hidden", None, None, false);
    }

    #[test]
    fn what_cannot_be_written_is_refused_with_what_can() {
        for file in ["all.bam", "all.cram", "x.vcf", "x.vcf.gz", "x.csv.zst", "x.xls", "x."] {
            let error = FileFormat::of(Path::new(file), None).unwrap_err().to_string();
            assert!(error.contains(file) && error.contains(".csv, .tsv"), "{error}");
        }
        for requested in [None, Some(Format::Parquet)] {
            let error = FileFormat::of(Path::new("x.parquet.gz"), requested).unwrap_err();
            assert!(matches!(error, FileNameError::Compressed { .. }), "{error}");
        }
    }
}
