//! A tabular file in parts of whole rows: one thread cuts them, and any thread reads their cells.

use super::{
    rows::{Findings, Row, RowSource, Rows},
    text::{self, TextLines, TextRows},
    workbook::Workbook,
};
use crate::{
    Format, FormatError, OnBadRecord, OpenOptions, ReadOptions, Source, Tolerance, Workers,
    batches::BATCH_ROWS, detect::detect_with, reader::Progress, source::Input,
};

/// The cells at which a part ends.
const CELLS_MAX: usize = 2 << 20;

pub(super) struct Parts {
    pub(super) format: Format,
    pub(super) progress: Progress,
    /// Whether the format states that the first row has names.
    pub(super) has_names: bool,
    /// The part with the first row, until it is given out; then the settings of the others.
    pub(super) first: Rows,
    /// The rest of the file; `None` at its end.
    rest: Option<Rest>,
}

enum Rest {
    Text(Box<TextLines>),
    Workbook(Workbook),
}

impl Parts {
    pub(super) fn open(
        source: Source,
        (options, read): (&OpenOptions, &ReadOptions),
        tolerance: Tolerance,
    ) -> Result<Self, FormatError> {
        let mut input = Input::open(source)?;
        let (compression, format) = detect_with(&mut input, read)?;
        let (mut findings, progress) =
            (Findings::new(input.name.clone(), tolerance.strict), Progress::new(&input));
        let (rest, columns, dialect) = match format {
            Format::Csv | Format::Tsv | Format::Features(_) => {
                let (text, dialect) = text::open(input, compression, (options, read))?;
                (Rest::Text(Box::new(text)), dialect.columns, Some(dialect))
            }
            Format::Xlsx => {
                let (workbook, columns) = Workbook::open(input, read.sheet.as_deref(), &mut findings)?;
                (Rest::Workbook(workbook), columns, None)
            }
            _ => {
                let found = format!("found {format}, not a tabular file");
                return Err(FormatError::UnknownFormat { file: findings.file, found });
            }
        };
        let first = Rows {
            source: None,
            held: None,
            columns,
            findings,
            delimiter: dialect.map(|dialect| dialect.delimiter),
            has_begun: false,
            null: read.null.clone(),
            rejected: (tolerance.on_bad_record == OnBadRecord::Skip).then(Vec::new),
        };
        let has_names = dialect.is_some_and(|dialect| dialect.section.is_some());
        Ok(Self { format, progress, has_names, first, rest: Some(rest) })
    }

    fn cut(&mut self) -> Result<Option<RowSource>, FormatError> {
        let rows = (CELLS_MAX / self.first.columns.max(1)).clamp(1, BATCH_ROWS);
        let part = match &mut self.rest {
            Some(Rest::Text(lines)) => {
                TextRows::cut(lines, rows, &self.first.findings.file).map(|own| own.map(RowSource::Text))
            }
            Some(Rest::Workbook(workbook)) => Ok(workbook.cut(rows).map(RowSource::Workbook)),
            None => Ok(None),
        };
        self.rest.take_if(|_| !matches!(part, Ok(Some(_))));
        part
    }

    /// Reads the first row, which no part then has.
    pub(super) fn first_row(&mut self) -> Result<Option<Row>, FormatError> {
        let mut row = Row::default();
        while !self.first.next(&mut row)? {
            let Some(part) = self.cut()? else { return Ok(None) };
            self.first.source = Some(part);
        }
        Ok(Some(row))
    }

    /// Returns the next part.
    pub(super) fn next(&mut self) -> Result<Option<Rows>, FormatError> {
        let source = self.first.source.take().map_or_else(|| self.cut(), |first| Ok(Some(first)))?;
        let first = &mut self.first;
        Ok(source.map(|source| Rows {
            source: Some(source),
            held: first.held.take(),
            findings: Findings::new(first.findings.file.clone(), first.findings.warnings.is_strict()),
            null: first.null.clone(),
            rejected: first.rejected.as_mut().map(std::mem::take),
            ..*first
        }))
    }

    /// Returns the result of `read` for the next part, while `workers` go on with later ones.
    pub(super) fn read_next<T: Send + 'static>(
        &mut self,
        workers: &mut Workers<Result<T, FormatError>>,
        read: impl FnOnce(Rows) -> Result<T, FormatError> + Clone + Send + 'static,
    ) -> Result<Option<T>, FormatError> {
        while workers.has_room()
            && let Some(part) = self.next().transpose()
        {
            let read = read.clone();
            workers.push(move || read(part?));
        }
        workers.pop().transpose()
    }
}
