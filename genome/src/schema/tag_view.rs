//! A tag as a query sees it: a view of one Arrow type for each shape that its values have.
//!
//! Tools do not agree on tags: `XS` is a score for bwa and a strand for STAR. The plain name, `XS`, is the
//! view of the type that the table met first, so that a new file never changes the values that it shows of
//! old ones. Every other type has a view that names it, `XS:A`. A record shows its value in one of them.

use std::sync::Arc;

use arrow_schema::{DataType, Field, FieldRef, Fields};

use crate::alignment::tag::{TagKey, TagType};

/// A view of a tag: the values of one shape.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct TagField {
    /// The tag's key.
    pub key: TagKey,
    /// The shape in which the values are shown.
    pub shape: TagShape,
    /// The type that the view's name adds to the key; `None` for the view with the plain name.
    pub kind: Option<TagType>,
    /// Whether the table also knows values of other shapes, which are NULL here.
    pub has_others: bool,
}

/// The shapes of a tag's values; of types that come together, the first here has the plain name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TagShape {
    /// Every integer type of SAM fits an `Int64`.
    Integer,
    /// `f`.
    Float,
    /// `A`, `Z` and `H`.
    Text,
    /// `B` of integers.
    Integers,
    /// `B:f`.
    Floats,
}

impl TagField {
    /// Returns the view with the plain name, of a tag whose values have `kinds`.
    pub fn new(key: TagKey, kinds: &[TagType]) -> Self {
        let plain = Self { key, shape: TagShape::Text, kind: None, has_others: false };
        Self::views(key, kinds).first().copied().unwrap_or(plain)
    }

    /// Returns the views of a tag whose values have `kinds`, of which the first has the plain name.
    pub fn views(key: TagKey, kinds: &[TagType]) -> Vec<Self> {
        let mut views: Vec<Self> = Vec::new();
        for &kind in kinds {
            let shape = TagShape::of(kind);
            if views.iter().all(|view| view.shape != shape) {
                let named = (!views.is_empty()).then_some(kind);
                views.push(Self { key, shape, kind: named, has_others: false });
            }
        }
        let has_others = views.len() > 1;
        views.iter_mut().for_each(|view| view.has_others = has_others);
        views
    }

    /// Returns the name: `XS`, or `XS:A`, as SAM writes the type.
    pub fn name(self) -> String {
        match self.kind {
            None => self.key.to_string(),
            Some(TagType::Single(letter)) if self.shape == TagShape::Text => {
                format!("{}:{}", self.key, char::from(letter))
            }
            Some(_) => format!("{}:{}", self.key, self.shape.sam_type()),
        }
    }

    /// Returns the Arrow type.
    pub fn data_type(self) -> DataType {
        self.shape.data_type()
    }
}

impl TagShape {
    /// Returns the shape of the values of an exact type.
    pub const fn of(kind: TagType) -> Self {
        match kind {
            TagType::Single(b'f') => Self::Float,
            TagType::Single(b'A' | b'Z' | b'H') => Self::Text,
            TagType::Single(_) => Self::Integer,
            TagType::Array(b'f') => Self::Floats,
            TagType::Array(_) => Self::Integers,
        }
    }

    /// Returns the Arrow type.
    pub fn data_type(self) -> DataType {
        let list = |item| DataType::List(Arc::new(Field::new("item", item, false)));
        match self {
            Self::Integer => DataType::Int64,
            Self::Float => DataType::Float32,
            Self::Text => DataType::Utf8,
            Self::Integers => list(DataType::Int64),
            Self::Floats => list(DataType::Float32),
        }
    }

    /// Returns the type that SAM writes for most values of the shape.
    const fn sam_type(self) -> &'static str {
        match self {
            Self::Integer => "i",
            Self::Float => "f",
            Self::Text => "Z",
            Self::Integers => "B:i",
            Self::Floats => "B:f",
        }
    }

    /// Returns the shapes for a type's name, as a user writes it after the key; `B` is any array.
    fn named(kind: &str) -> &'static [Self] {
        match kind {
            "i" | "I" | "c" | "C" | "s" | "S" => &[Self::Integer],
            "f" => &[Self::Float],
            "A" | "Z" | "H" => &[Self::Text],
            "B" => &[Self::Integers, Self::Floats],
            "B:f" => &[Self::Floats],
            "B:i" | "B:I" | "B:c" | "B:C" | "B:s" | "B:S" => &[Self::Integers],
            _ => &[],
        }
    }
}

/// Finds the field of `tags` that a name means: its own, or `XS:i` where the plain `XS` is that view.
///
/// # Examples
///
/// ```
/// use arrow_schema::{DataType, Field, Fields};
/// use genomdb_genome::schema::alignment::find_tag_view;
///
/// let tags = Fields::from(vec![
///     Field::new("XS", DataType::Int64, true),
///     Field::new("XS:A", DataType::Utf8, true),
/// ]);
/// let found = |name| find_tag_view(&tags, name).map(|field| field.name().as_str());
/// assert_eq!((found("XS"), found("XS:i"), found("XS:Z")), (Some("XS"), Some("XS"), Some("XS:A")));
/// assert_eq!(found("XS:f"), None);
/// ```
pub fn find_tag_view<'f>(fields: &'f Fields, name: &str) -> Option<&'f FieldRef> {
    if let Some((_, field)) = fields.find(name) {
        return Some(field);
    }
    let (key, kind) = name.split_once(':')?;
    let views = || fields.iter().filter(|field| field.name().split(':').next() == Some(key));
    TagShape::named(kind)
        .iter()
        .find_map(|shape| views().find(|field| *field.data_type() == shape.data_type()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_that_came_first_has_the_plain_name() {
        let names = |kinds: &[TagType]| {
            let views = TagField::views(TagKey(*b"XS"), kinds);
            assert!(views.iter().all(|view| view.has_others == (views.len() > 1)));
            views.into_iter().map(TagField::name).collect::<Vec<_>>()
        };
        let [letter, text, float] = b"AZf".map(TagType::Single);
        let [byte, short] = b"Cs".map(TagType::Single);
        let [bytes, floats] = b"Cf".map(TagType::Array);
        assert_eq!(names(&[byte, letter, short, text]), ["XS", "XS:A"]);
        assert_eq!(names(&[letter, byte]), ["XS", "XS:i"]);
        assert_eq!(names(&[floats, bytes, float, text]), ["XS", "XS:B:i", "XS:f", "XS:Z"]);
        assert_eq!(TagField::new(TagKey(*b"XS"), &[letter, byte]).shape, TagShape::Text);
    }
}
