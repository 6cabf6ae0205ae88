//! A result as a box that fits on a screen; the rest is left out and counted.

use std::{cmp::Reverse, collections::VecDeque, io::Write};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, SchemaRef},
};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::{OutputError, ResultWriter, cells, heading::displayed, vertical};

/// The size of a screen, and the form of wide rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Screen {
    /// The most rows that are shown; of more, the first and the last are.
    pub rows_max: usize,
    /// The most characters in a line.
    pub width_max: usize,
    /// Whether rows that are wider than the screen are written one value a line.
    pub vertical_when_wide: bool,
}

/// The width below which no column is narrowed.
const CELL_WIDTH_MIN: usize = 8;
/// The sign for characters, rows or columns that are left out.
const LEFT_OUT: &str = "…";

/// The columns that name a variant on its contig.
const VARIANT: [&str; 3] = ["pos", "ref", "alt"];

/// Writes one result as a box, and keeps only the rows that will be shown.
pub struct ScreenWriter<W: Write> {
    schema: SchemaRef,
    output: W,
    screen: Screen,
    first: Vec<Vec<String>>,
    last: VecDeque<Vec<String>>,
    rows: usize,
}

impl<W: Write> ScreenWriter<W> {
    /// Creates the writer; nothing is written before the last row is known.
    pub fn new(schema: &SchemaRef, output: W, screen: Screen) -> Self {
        let (first, last) = (Vec::new(), VecDeque::new());
        Self { schema: displayed(schema), output, screen, first, last, rows: 0 }
    }

    /// Returns whether rows are left out between the first and the last.
    fn is_elided(&self) -> bool {
        self.rows > self.first.len() + self.last.len()
    }

    fn shown(&self) -> impl Iterator<Item = &Vec<String>> {
        self.first.iter().chain(&self.last)
    }

    fn footer(&self, hidden_columns: usize) -> String {
        let rows = match self.is_elided() {
            false => vertical::count(self.rows),
            true => {
                let shown = self.first.len() + self.last.len();
                format!("{LEFT_OUT} {} rows, {shown} shown; \\pset maxrows 0 shows all", self.rows)
            }
        };
        match (hidden_columns, self.schema.fields().len()) {
            (0, _) => rows,
            (hidden, all) => format!("{rows}\n{LEFT_OUT} {hidden} of {all} columns hidden; \\x shows all"),
        }
    }

    fn draw_vertical(&mut self) -> std::io::Result<()> {
        let skipped = self.rows - self.first.len() - self.last.len();
        for (index, cells) in self.first.iter().enumerate() {
            vertical::record(&mut self.output, index + 1, &self.schema, cells)?;
        }
        if skipped > 0 {
            writeln!(self.output, "{LEFT_OUT}")?;
        }
        for (index, cells) in self.last.iter().enumerate() {
            vertical::record(&mut self.output, self.first.len() + skipped + index + 1, &self.schema, cells)?;
        }
        Ok(())
    }

    fn draw_box(&mut self, mut layout: Layout) -> std::io::Result<()> {
        let names: Vec<String> = self.schema.fields().iter().map(|field| field.name().clone()).collect();
        layout.rule(&mut self.output, ["┌", "┬", "┐"])?;
        layout.row(&mut self.output, &names)?;
        layout.rule(&mut self.output, ["├", "┼", "┤"])?;
        for cells in &self.first {
            layout.row(&mut self.output, cells)?;
        }
        if self.is_elided() {
            let cells = vec![LEFT_OUT.to_owned(); names.len()];
            layout.row(&mut self.output, &cells)?;
        }
        for cells in &self.last {
            layout.row(&mut self.output, cells)?;
        }
        layout.rule(&mut self.output, ["└", "┴", "┘"])
    }
}

impl<W: Write + Send> ResultWriter for ScreenWriter<W> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        let last_max = self.screen.rows_max / 2;
        let first_max = self.screen.rows_max - last_max;
        let Self { schema, first, last, rows, .. } = self;
        cells::each_row(batch, schema, |cells| {
            *rows += 1;
            if first.len() < first_max {
                first.push(cells);
            } else {
                if last.len() >= last_max {
                    last.pop_front();
                }
                if last_max > 0 {
                    last.push_back(cells);
                }
            }
            Ok(())
        })
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        let layout = Layout::new(&self.schema, self.shown());
        let is_wide = layout.width() > self.screen.width_max;
        let mut hidden_columns = 0;
        if is_wide && self.screen.vertical_when_wide {
            self.draw_vertical()?;
        } else {
            // A plan has lines of its own; cut, they would say nothing.
            let is_text = self.shown().flatten().any(|cell| cell.contains('\n'));
            let layout = if is_wide && !is_text { layout.fitted(self.screen.width_max) } else { layout };
            hidden_columns =
                self.schema.fields().len() - layout.columns.iter().filter_map(|own| own.index).count();
            self.draw_box(layout)?;
        }
        let footer = self.footer(hidden_columns);
        writeln!(self.output, "{footer}")?;
        Ok(self.output.flush()?)
    }
}

/// The columns that are drawn, and their widths.
struct Layout {
    columns: Vec<Column>,
}

struct Column {
    /// The number of the column; `None` stands for those that are left out.
    index: Option<usize>,
    width: usize,
    /// A column of numbers is never narrower than they are.
    width_min: usize,
    is_number: bool,
    need: Need,
}

/// The order in which columns are left out.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    /// Other columns have the same information.
    Redundant,
    Usual,
    /// The column says which variant the row is.
    Variant,
}

impl Need {
    fn of(name: &str, schema: &SchemaRef) -> Self {
        let has = |name: &str| schema.index_of(name).is_ok();
        match name {
            _ if !VARIANT.into_iter().all(has) => Self::Usual,
            "start" | "end" => Self::Redundant,
            _ if VARIANT.contains(&name) || name == "chrom" => Self::Variant,
            _ => Self::Usual,
        }
    }
}

impl Layout {
    fn new<'r>(schema: &SchemaRef, rows: impl Iterator<Item = &'r Vec<String>>) -> Self {
        let fields = schema.fields().iter().enumerate();
        let mut columns: Vec<Column> = fields
            .map(|(index, field)| Column {
                index: Some(index),
                width: field.name().width().max(1),
                width_min: CELL_WIDTH_MIN,
                need: Need::of(field.name(), schema),
                is_number: match field.data_type() {
                    DataType::Dictionary(_, values) => values.is_numeric(),
                    other => other.is_numeric(),
                },
            })
            .collect();
        for row in rows {
            for (column, cell) in columns.iter_mut().zip(row) {
                column.width = cell.lines().map(printed_width).fold(column.width, usize::max);
                column.width_min = column.width_min.max(if column.is_number { cell.len() } else { 0 });
            }
        }
        Self { columns }
    }

    /// Returns the width of a line.
    fn width(&self) -> usize {
        self.columns.iter().map(|column| column.width + 3).sum::<usize>() + 1
    }

    /// Makes wide columns narrower, and where that is not enough leaves columns out of the middle.
    fn fitted(mut self, width_max: usize) -> Self {
        // No column needs more than a line, and a long value would take as many steps.
        self.columns
            .iter_mut()
            .for_each(|column| column.width = column.width.min(width_max.max(column.width_min)));
        let mut over = self.width().saturating_sub(width_max);
        while let Some(widest) = self
            .columns
            .iter()
            .filter(|column| over > 0 && column.width > column.width_min)
            .map(|column| column.width)
            .max()
        {
            for column in self
                .columns
                .iter_mut()
                .filter(|column| column.width == widest && column.width > column.width_min)
            {
                (column.width, over) = (widest - 1, over.saturating_sub(1));
            }
        }
        if self.width() <= width_max || self.columns.len() <= 2 {
            return self;
        }
        let (all, sign_width) = (self.columns.len(), LEFT_OUT.width());
        // The first and the last column stay longest.
        let rank = |column: &Column| {
            let index = column.index.unwrap_or_default();
            (column.need, Reverse(index.min(all - 1 - index)), index)
        };
        let mut gap = all;
        while self.width() + sign_width + 3 > width_max && self.columns.len() > 2 {
            let least = self.columns.iter().enumerate().min_by_key(|(_, column)| rank(column));
            gap = least.map_or(0, |(at, _)| at);
            self.columns.remove(gap);
        }
        let sign =
            Column { index: None, width: sign_width, width_min: 0, is_number: false, need: Need::Usual };
        self.columns.insert(gap, sign);
        self
    }

    fn rule(&self, output: &mut impl Write, [left, middle, right]: [&str; 3]) -> std::io::Result<()> {
        let parts: Vec<String> = self.columns.iter().map(|column| "─".repeat(column.width + 2)).collect();
        writeln!(output, "{left}{}{right}", parts.join(middle))
    }

    /// Draws a row: as many lines as its tallest cell has.
    fn row(&mut self, output: &mut impl Write, cells: &[String]) -> std::io::Result<()> {
        let height = cells.iter().map(|cell| cell.lines().count()).max().unwrap_or_default().max(1);
        for number in 0..height {
            let mut line = String::new();
            for column in &self.columns {
                let cell = column.index.map(|index| cells.get(index).map_or("", String::as_str));
                let cell = cell.unwrap_or(LEFT_OUT).lines().nth(number).unwrap_or_default();
                let cell = cut(cell, column.width);
                let padding = " ".repeat(column.width.saturating_sub(cell.width()));
                line.push_str("│ ");
                if column.is_number {
                    line.push_str(&padding);
                    line.push_str(&cell);
                } else {
                    line.push_str(&cell);
                    line.push_str(&padding);
                }
                line.push(' ');
            }
            writeln!(output, "{line}│")?;
        }
        Ok(())
    }
}

/// Returns the width of a text once it is printed.
fn printed_width(text: &str) -> usize {
    text.chars().map(|character| character.width().unwrap_or(1)).sum()
}

/// Returns a text as it is printed: no longer than the column, and without characters that a terminal obeys.
fn cut(text: &str, width: usize) -> String {
    let plain = text.chars().map(|character| if character.is_control() { '·' } else { character });
    if printed_width(text) <= width {
        return plain.collect();
    }
    let mut shown = String::new();
    let mut used = 0;
    for character in plain {
        let next = used + character.width().unwrap_or(1);
        if next > width.saturating_sub(1) {
            // The beginning of a number would pass for a smaller one.
            let before = shown.trim_end_matches(|own: char| own.is_ascii_digit() || own == '.');
            if (character.is_ascii_digit() || character == '.') && !before.ends_with(char::is_alphabetic) {
                shown.truncate(before.len());
            }
            break;
        }
        used = next;
        shown.push(character);
    }
    shown + LEFT_OUT
}
