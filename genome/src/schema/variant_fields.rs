//! The INFO and FORMAT fields of a table whose sources give them different types.
//!
//! A field keeps the type of the first source that has it, so that a new source changes no value of the others.
//! Integers alone widen, to floats. Any other type is a *view*: one more field, such as `CADD:String`, of the same
//! stored values. The metadata of a stored field lists the sources that differ, so that dropping them undoes both.

use std::sync::Arc;

use arrow_schema::{DataType, Field, Fields, Schema};

use crate::variant::{Section, Shape, ValueKind, VariantField};

const SHAPES: [(&str, ValueKind, bool); 6] = [
    ("Integer", ValueKind::Integer, false),
    ("Float", ValueKind::Float, false),
    ("String", ValueKind::Text, false),
    ("Integer[]", ValueKind::Integer, true),
    ("Float[]", ValueKind::Float, true),
    ("String[]", ValueKind::Text, true),
];

fn shape_name(shape: Shape) -> &'static str {
    let found = SHAPES.iter().find(|&&(_, kind, is_list)| shape == Shape { kind, is_list });
    found.map_or("String[]", |(name, ..)| name)
}

/// Returns the ID in the file of a field or of a view.
///
/// # Examples
///
/// ```
/// use genomdb_genome::schema::variant::field_id;
///
/// assert_eq!(["CADD", "CADD:String", "a:b"].map(field_id), ["CADD", "CADD", "a:b"]);
/// ```
pub fn field_id(name: &str) -> &str {
    let view = name.rsplit_once(':').filter(|(_, shape)| SHAPES.iter().any(|(known, ..)| known == shape));
    view.map_or(name, |(id, _)| id)
}

/// The name of the struct that holds the fields of a section.
const fn section_name(section: Section) -> &'static str {
    match section {
        Section::Info => "info",
        Section::Format => "format",
    }
}

fn stored(known: &Schema, section: Section) -> Fields {
    match known.field_with_name(section_name(section)).map(Field::data_type) {
        Ok(DataType::Struct(fields)) => fields.clone(),
        _ => Fields::empty(),
    }
}

/// Returns the fields and views of INFO or FORMAT that a query sees; `known` is the table's stored schema.
pub fn fields(known: &Schema, section: Section) -> Fields {
    let (mut fields, mut views) = (Vec::new(), Vec::new());
    for field in &stored(known, section) {
        if field.metadata().is_empty() {
            fields.push(Arc::clone(field));
            continue;
        }
        let mut own = Shape::of(field.data_type());
        for (name, kind, is_list) in SHAPES {
            if !field.metadata().values().any(|other| other == name) {
                continue;
            }
            if (own.kind, kind, own.is_list) == (ValueKind::Integer, ValueKind::Float, is_list) {
                own.kind = kind;
            } else {
                let view =
                    Field::new(format!("{}:{name}", field.name()), Shape { kind, is_list }.data_type(), true);
                views.push(Arc::new(view));
            }
        }
        fields.push(Arc::new(Field::new(field.name(), own.data_type(), true)));
    }
    fields.into_iter().chain(views).collect()
}

fn changed(known: &Schema, change: impl Fn(Section, &mut Vec<Field>)) -> Schema {
    let sections = [Section::Info, Section::Format].map(|section| {
        let mut fields = stored(known, section).iter().map(|field| Field::clone(field)).collect();
        change(section, &mut fields);
        Field::new(section_name(section), DataType::Struct(fields.into()), false)
    });
    Schema::new(sections.to_vec())
}

/// Adds the fields of a source, by its number, to those that a table knows; new ones come last.
pub fn with_source<'a>(
    known: &Schema,
    source: u32,
    new: impl IntoIterator<Item = &'a VariantField>,
) -> Schema {
    let new: Vec<_> = new.into_iter().collect();
    changed(known, |section, fields| {
        for VariantField { id, shape, .. } in new.iter().filter(|field| field.section == section) {
            let Some(field) = fields.iter_mut().find(|field| field.name() == id) else {
                fields.push(Field::new(id, shape.data_type(), true));
                continue;
            };
            note(field, source, *shape);
        }
    })
}

/// Notes the type that a source needs, if the field's own does not serve it.
fn note(field: &mut Field, source: u32, shape: Shape) {
    let first = Shape::of(field.data_type());
    // Strings hold numbers, but compare differently.
    let is_numeric =
        first.kind == ValueKind::Text && matches!(shape.kind, ValueKind::Integer | ValueKind::Float);
    let needed = if is_numeric { shape } else { first.or(shape) };
    if needed != first {
        field.metadata_mut().insert(source.to_string(), shape_name(needed));
    }
}

/// Adds fields as [`with_source`] does, of a source that is never dropped.
pub fn merged<'a>(known: &Schema, new: impl IntoIterator<Item = &'a VariantField>) -> Schema {
    let fields = [Section::Info, Section::Format].map(|section| stored(known, section));
    let differing: usize = fields.iter().flatten().map(|field| field.metadata().len()).sum();
    // Sources are numbered upwards from 1.
    with_source(known, u32::MAX - differing as u32, new)
}

/// Gives sources other numbers, each pair an old and a new one.
pub fn renumbered(known: &Schema, numbers: &std::collections::HashMap<u32, u32>) -> Schema {
    let renamed = |key: &String| Some(numbers.get(&key.parse().ok()?)?.to_string());
    changed(known, |_, fields| {
        for field in fields {
            let shapes = field.metadata().iter();
            let shapes =
                shapes.map(|(key, shape)| (renamed(key).unwrap_or_else(|| key.clone()), shape.clone()));
            *field = field.clone().with_metadata(shapes.collect::<arrow_schema::Metadata>());
        }
    })
}

/// Forgets the types that only a dropped source needed; `remaining` are the other sources, in the order of their loads.
pub fn without_source(known: &Schema, source: u32, remaining: &[u32]) -> Schema {
    changed(known, |_, fields| {
        for field in fields {
            field.metadata_mut().remove(&source.to_string());
            let shape_of = |source: &u32| {
                let name = field.metadata().get(&source.to_string())?;
                SHAPES
                    .iter()
                    .find(|(known, ..)| known == name)
                    .map(|&(_, kind, is_list)| Shape { kind, is_list })
            };
            // If no remaining source has the type of the field, the first of them decides anew.
            let shapes: Vec<Shape> =
                remaining.iter().map(shape_of).collect::<Option<_>>().unwrap_or_default();
            let Some(&first) = shapes.first() else { continue };
            *field = Field::new(field.name(), first.data_type(), true);
            remaining.iter().zip(shapes).for_each(|(source, shape)| note(field, *source, shape));
        }
    })
}
