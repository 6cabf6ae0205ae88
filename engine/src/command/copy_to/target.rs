//! The file that a statement names, and what its extension or the option `FORMAT` says of its format.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_formats::{BigFormat, FileType, Format as RecordsAs, RecordFormat};
use genomdb_genome::feature::FeatureFormat;
use genomdb_layout::catalog::{SourceSummary, TableKind};
use parking_lot::Mutex;

use super::{Options, client::Chunks, failed, refused, table::Sources};
use crate::{
    QueryError,
    output::{self, ResultFile, ResultFileFormat, ResultFormat},
};

/// A file of the result of an analysis, whose rows have no [`ResultFormat`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum AnalysisFile {
    Matrix,
    Report,
}

impl AnalysisFile {
    fn of(extension: &str) -> Option<Self> {
        match extension {
            "mtx" => Some(Self::Matrix),
            "stats" => Some(Self::Report),
            _ => None,
        }
    }
}

/// A file that is to be written.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) path: PathBuf,
    /// The extension that decides on the format.
    pub(super) ending: String,
    pub(super) is_compressed: bool,
    /// The kind of files to which it belongs, if its records have a header or are lines.
    pub(super) kind: Option<FileKind>,
    pub(super) analysis: Option<AnalysisFile>,
    /// The format of rows that was requested.
    pub(super) requested_format: Option<ResultFormat>,
    /// The binary format that the lines become.
    pub(super) big: Option<BigFormat>,
    /// Whether the lines of a VCF become the three files of PLINK.
    pub(super) is_plink: bool,
    /// The way to the client, if the file goes there.
    client: Option<Arc<Mutex<Option<Chunks>>>>,
    /// The files so far, if they become the sources of a table.
    pub(super) sources: Option<Sources>,
}

impl Target {
    /// Reads the name of a file; the format `requested_format` wins over its extension.
    pub(super) fn of(path: &Path, requested_format: Option<&str>) -> Result<Self, QueryError> {
        let requested_format = requested_format.map(str::to_lowercase);
        let (requested_format, is_packed) = match requested_format
            .as_deref()
            .and_then(|requested_format| requested_format.strip_suffix(".gz"))
        {
            Some(requested_format) => (Some(requested_format), true),
            None => (requested_format.as_deref(), false),
        };
        let (ending, is_compressed) = output::extension(path);
        let is_plink = requested_format == Some("plink");
        if is_plink && (is_compressed || is_packed || ending.as_deref() != Some("bed")) {
            return Err(QueryError::invalid(
                "FORMAT plink writes a file whose name ends in `.bed`, and a .bim and a .fam beside it",
            )
            .with_hint("a server writes them on its own machine, with COPY … TO 'name.bed' (FORMAT plink)"));
        }
        let requested_format = if is_plink { Some("vcf") } else { requested_format };
        let is_compressed = is_compressed || is_packed;
        let ending = requested_format.map(str::to_owned).or(ending).unwrap_or_default();
        let (kind, analysis) = (FileKind::of(&ending), AnalysisFile::of(&ending));
        let rows: Option<ResultFormat> = match requested_format.map(str::parse) {
            Some(Ok(format)) => Some(format),
            Some(Err(reason)) if kind.is_none() && analysis.is_none() => {
                return Err(QueryError::invalid(reason));
            }
            _ => None,
        };
        let is_compressed = is_compressed || matches!(ending.as_str(), "bam" | "bcf");
        let big = FileType::of_extension(&ending).and_then(|known| known.big);
        if big.is_some() && is_compressed {
            return Err(QueryError::invalid(
                "bigWig and bigBed have their own compression, and cannot be `.gz`",
            ));
        }
        let path = path.to_owned();
        Ok(Self {
            path,
            ending,
            is_compressed,
            kind,
            analysis,
            requested_format: rows,
            big,
            is_plink,
            client: None,
            sources: None,
        })
    }

    /// The same file for the client.
    pub(super) fn for_client(self, chunks: Chunks) -> Self {
        Self { client: Some(Arc::new(Mutex::new(Some(chunks)))), ..self }
    }

    /// The same file as sources of a table.
    pub(super) fn for_table(self, sources: Sources) -> Self {
        Self { sources: Some(sources), ..self }
    }

    /// Tells whether the format has an index.
    pub(super) fn can_have_index(&self) -> bool {
        self.is_compressed || self.ending == "cram"
    }

    /// Tells whether the file gets an index, if its records are coordinate-sorted.
    pub(super) fn has_index(&self, options: &Options) -> bool {
        self.can_have_index() && options.index != Some(false)
    }

    /// Tells whether the file goes to the client.
    pub(super) const fn is_for_client(&self) -> bool {
        self.client.is_some()
    }

    /// Opens the file, or one beside it with another path.
    pub(super) fn open(&self, path: &Path, format: Option<ResultFormat>) -> Result<ResultFile, QueryError> {
        let format = ResultFileFormat { format, is_compressed: self.is_compressed };
        match self.client.as_ref().and_then(|client| client.lock().take()) {
            Some(chunks) => Ok(ResultFile::to_reader(Box::new(chunks), format)),
            None if self.is_plink => ResultFile::create_plink(path).map_err(failed),
            None => ResultFile::with_format(path, format).map_err(failed),
        }
    }

    /// Returns the records that the file holds, if it has a header or lines with coordinates.
    pub(super) fn records(&self) -> Result<Option<RecordFormat>, QueryError> {
        let Some(FileKind { kind, format }) = self.kind else { return Ok(None) };
        Ok(match (kind, format.features()) {
            (TableKind::Alignments, _) => Some(RecordFormat::Alignments),
            (TableKind::Variants, _) => Some(RecordFormat::Variants),
            (_, Some(FeatureFormat::Wiggle)) => {
                return Err(QueryError::invalid(
                    "a wiggle line has a position only in the context of its whole file",
                )
                .with_hint("SELECT chrom, start, end, score gives the rows of a .bedgraph"));
            }
            (_, Some(format)) if format.is_bed() && self.big != Some(BigFormat::Wig) => {
                Some(RecordFormat::Features(FeatureFormat::Bed))
            }
            (_, format) => format.map(RecordFormat::Features),
        })
    }

    pub(super) fn is_bedgraph(&self) -> bool {
        self.big.is_none()
            && self.kind.is_some_and(|kind| kind.format.features() == Some(FeatureFormat::BedGraph))
    }

    pub(super) fn is_bedpe(&self) -> bool {
        self.kind.is_some_and(|kind| kind.format.features() == Some(FeatureFormat::Bedpe))
    }

    /// Whether the header keeps its notes, because it is not written as it is (NOTE-1).
    pub(super) const fn takes_notes(&self) -> bool {
        self.is_plink || self.sources.is_some()
    }

    /// Returns the format of rows of any columns.
    pub(super) fn format(&self) -> Result<ResultFormat, QueryError> {
        if self.analysis.is_some() {
            return Ok(ResultFormat::Tsv);
        }
        // The option FORMAT may have given an extension that the path lacks.
        let is_named = self.kind.is_none() || output::extension(&self.path).0.as_ref() == Some(&self.ending);
        let name = if is_named { self.path.clone() } else { Path::new("file").with_extension(&self.ending) };
        let format = ResultFileFormat::parse(&name, self.requested_format).map_err(refused)?;
        Ok(format.format.unwrap_or(ResultFormat::Tsv))
    }
}

/// A kind of files that are the text of a source.
#[derive(Clone, Copy)]
pub(super) struct FileKind {
    /// The kind of the records.
    pub(super) kind: TableKind,
    pub(super) format: RecordsAs,
}

impl FileKind {
    /// Refuses a source whose records are not those of such a file.
    pub(super) fn takes(self, source: &SourceSummary) -> Result<(), QueryError> {
        let alike = FileType::all()
            .iter()
            .filter(|known| known.is_written && known.format.has_records_of(self.format));
        let formats: Vec<String> = alike.map(|known| known.format.to_string()).collect();
        if formats.contains(&source.format) {
            return Ok(());
        }
        let (SourceSummary { name, format, .. }, formats) = (source, formats.join(" or "));
        Err(QueryError::invalid(format!(
            "'{name}' was loaded from {format}, and cannot be written as {formats}"
        )))
    }

    /// Returns the kind of files with an extension; `None` for one with rows of any columns.
    pub(super) fn of(extension: &str) -> Option<Self> {
        let format = FileType::of_extension(extension).filter(|known| known.is_written)?.format;
        let kind = match format {
            RecordsAs::Sam | RecordsAs::Bam | RecordsAs::Cram => TableKind::Alignments,
            RecordsAs::Vcf | RecordsAs::Bcf => TableKind::Variants,
            RecordsAs::Features(_) => TableKind::Features,
            RecordsAs::Fasta | RecordsAs::Fastq => TableKind::Sequences,
            _ => return None,
        };
        Some(Self { kind, format })
    }
}
