//! `\plot`: the shape, the columns and the file of a drawing.

use std::path::Path;

/// A request to draw the last result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::shell) struct PlotRequest {
    /// The shape; `None` is the one that suits the result.
    pub(in crate::shell) shape: Option<Shape>,
    /// The columns, by name; the first that fit if none is named.
    pub(in crate::shell) columns: Vec<String>,
    /// The file of a picture; `None` draws on the terminal.
    pub(in crate::shell) file: Option<String>,
}

/// The shape of a drawing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::shell) enum Shape {
    /// The distribution of the numbers of a column.
    Histogram,
    /// A bar for each label.
    Bars,
    /// A number along positions.
    Track,
}

const USAGE: &str = "usage: \\plot [histogram | bars | track] [COLUMN …] [FILE.svg | FILE.png]";

/// Reads the words that follow `\plot`.
pub(super) fn parse(words: Vec<String>) -> Result<PlotRequest, String> {
    let mut words = words.into_iter().peekable();
    let shape = words.next_if(|word| !is_file(word)).map(|word| shape(&word)).transpose()?;
    let mut columns: Vec<String> = words.collect();
    let file = columns.pop_if(|last| is_file(last));
    let most = match shape {
        None => 0,
        Some(Shape::Histogram) => 1,
        Some(Shape::Bars | Shape::Track) => 2,
    };
    if columns.len() > most || (shape == Some(Shape::Bars) && columns.len() == 1) {
        return Err(USAGE.to_owned());
    }
    Ok(PlotRequest { shape, columns, file })
}

fn shape(word: &str) -> Result<Shape, String> {
    match word.to_ascii_lowercase().as_str() {
        "histogram" | "hist" => Ok(Shape::Histogram),
        "bars" | "bar" => Ok(Shape::Bars),
        "track" | "coverage" => Ok(Shape::Track),
        other => Err(format!("`{other}` cannot be drawn; {USAGE}")),
    }
}

fn is_file(word: &str) -> bool {
    // A tag is a column with a dot: `tags.NM`.
    let extension = Path::new(word).extension().and_then(|extension| extension.to_str());
    word.contains('/') || extension.is_some_and(|extension| ["svg", "png"].contains(&extension))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shapes_columns_and_files() {
        let read = |text: &str| parse(text.split_whitespace().map(str::to_owned).collect());
        let request = |shape: Shape, columns: &[&str], file: Option<&str>| {
            let shape = Some(shape);
            let columns = columns.iter().map(|column| (*column).to_owned()).collect();
            Ok(PlotRequest { shape, columns, file: file.map(str::to_owned) })
        };
        assert_eq!(read("histogram mapq"), request(Shape::Histogram, &["mapq"], None));
        assert_eq!(read("hist mapq a.svg"), request(Shape::Histogram, &["mapq"], Some("a.svg")));
        assert_eq!(read("bars"), request(Shape::Bars, &[], None));
        assert_eq!(read("bars chrom n x/y.png"), request(Shape::Bars, &["chrom", "n"], Some("x/y.png")));
        assert_eq!(read("coverage pos depth"), request(Shape::Track, &["pos", "depth"], None));
        let alone = |file: Option<&str>| {
            Ok(PlotRequest { shape: None, columns: Vec::new(), file: file.map(str::to_owned) })
        };
        assert_eq!((read(""), read("a.svg")), (alone(None), alone(Some("a.svg"))));
        for wrong in ["pie", "histogram a b", "bars a", "track a b c", "a.svg b"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
