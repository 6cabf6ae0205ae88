//! The fields of a file of variants: what its header states of them against the values that were found.

use std::collections::BTreeMap;

use genomdb_formats::{FormatWarning, Header, RecordLocation, is_reserved_field};
use genomdb_genome::variant::{Section, Shape, ValueKind, VariantField};

/// The fields that have values, with their forms.
pub(crate) type FieldsSeen = BTreeMap<(Section, String), Shape>;

/// Adds the fields of a block.
pub(crate) fn add(seen: &mut FieldsSeen, fields: Vec<VariantField>) {
    for VariantField { section, id, shape } in fields {
        let known = seen.entry((section, id)).or_insert(shape);
        *known = known.or(shape);
    }
}

/// Returns the fields of a file: those of its header first, each in the form that its values need.
pub(crate) fn fields(header: &Header, seen: &FieldsSeen) -> Vec<VariantField> {
    let mut fields = header.fields.clone();
    for field in &mut fields {
        let found = seen.get(&(field.section, field.id.clone()));
        field.shape = found.map_or(field.shape, |found| field.shape.corrected(*found));
    }
    let is_new = |(section, id): &(Section, String)| {
        !header.fields.iter().any(|field| (field.section, &field.id) == (*section, id))
    };
    let new = seen.iter().filter(|(name, _)| is_new(name));
    fields.extend(new.map(|((section, id), shape)| VariantField {
        section: *section,
        id: id.clone(),
        // Haploid genotypes look like integers.
        shape: if (*section, id.as_str()) == (Section::Format, "GT") {
            Shape { kind: ValueKind::Text, is_list: false }
        } else {
            *shape
        },
    }));
    fields
}

/// Returns what the header states wrongly of its fields, or does not state.
pub(crate) fn warnings(header: &Header, seen: &FieldsSeen) -> Vec<FormatWarning> {
    let warnings = fields(header, seen).into_iter().filter_map(|VariantField { section, id, shape }| {
        let known = header.fields.iter().find(|field| (field.section, &field.id) == (section, &id));
        if known.is_none() && is_reserved_field(section, &id) {
            return None;
        }
        let section = match section {
            Section::Info => "INFO",
            Section::Format => "FORMAT",
        };
        let reason = match known {
            None => format!("{section}/{id} is not defined, and read as {}", name(shape)),
            Some(known) if known.shape == shape => return None,
            Some(known) => {
                format!("{section}/{id} is defined as {}, and has {}", name(known.shape), name(shape))
            }
        };
        Some(FormatWarning {
            kind: "fields of a header",
            first: RecordLocation::Header(None),
            reason,
            count: 1,
        })
    });
    warnings.collect()
}

/// Names the form of values.
pub(crate) const fn name(shape: Shape) -> &'static str {
    match (shape.kind, shape.is_list) {
        (ValueKind::Flag, _) => "a flag",
        (ValueKind::Integer, false) => "an integer",
        (ValueKind::Integer, true) => "integers",
        (ValueKind::Float, false) => "a number",
        (ValueKind::Float, true) => "numbers",
        (ValueKind::Text, false) => "a string",
        (ValueKind::Text, true) => "strings",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_correct_the_header() {
        let shape = |kind, is_list| Shape { kind, is_list };
        let field = |id: &str, kind, is_list| VariantField {
            section: Section::Info,
            id: id.to_owned(),
            shape: shape(kind, is_list),
        };
        let header = Header {
            fields: vec![field("DP", ValueKind::Integer, false), field("AF", ValueKind::Float, true)],
            ..Header::default()
        };
        let mut seen = FieldsSeen::new();
        add(&mut seen, vec![field("AF", ValueKind::Integer, false), field("DP", ValueKind::Float, false)]);
        add(&mut seen, vec![field("DP", ValueKind::Integer, true), field("X", ValueKind::Flag, false)]);
        assert_eq!(
            fields(&header, &seen),
            [
                field("DP", ValueKind::Float, true),
                field("AF", ValueKind::Float, true),
                field("X", ValueKind::Flag, false)
            ]
        );
        let reasons: Vec<_> = warnings(&header, &seen).into_iter().map(|warning| warning.reason).collect();
        let expected = [
            "INFO/DP is defined as an integer, and has numbers",
            "INFO/X is not defined, and read as a flag",
        ];
        assert_eq!(reasons, expected);
    }
}
