//! The columns of features, which are stored as the strings of their files.

use arrow::{
    array::{Float64Array, MapArray, MapBuilder, StringArray, StringBuilder, UInt8Array},
    error::Result,
};
use genomdb_genome::feature::FeatureFormat;

/// Leaves out the dots that stand for no text.
pub(super) fn text(texts: &StringArray) -> StringArray {
    texts.iter().map(present).collect()
}

fn present(text: Option<&str>) -> Option<&str> {
    text.filter(|text| *text != ".")
}

/// Reads numbers; a text that is none becomes NULL.
pub(super) fn number(texts: &StringArray) -> Float64Array {
    texts.iter().map(|text| present(text)?.parse::<f64>().ok()).collect()
}

pub(super) fn phase(texts: &StringArray) -> UInt8Array {
    texts.iter().map(|text| present(text)?.parse::<u8>().ok()).collect()
}

/// Reads attributes as files of a format have them; `names` that are not empty replace those of the format.
pub(super) fn attributes(format: &str, names: &[String], texts: &StringArray) -> Result<MapArray> {
    let format = FeatureFormat::of_name(format).unwrap_or(FeatureFormat::Bed);
    let mut map = MapBuilder::new(None, StringBuilder::new(), StringBuilder::new());
    for text in texts {
        if let Some(text) = present(text) {
            let mut names = names.iter();
            format.attributes(text, |key, value| {
                map.keys()
                    .append_value(names.next().filter(|name| !name.is_empty()).map_or(key, String::as_str));
                map.values().append_value(value);
            });
        }
        map.append(true)?;
    }
    Ok(map.finish())
}
