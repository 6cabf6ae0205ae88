//! The names of columns for people. DataFusion names a column after its expression, with the types of its constants.

use std::sync::Arc;

use arrow::datatypes::{Field, Schema, SchemaRef};

use super::nested::flat_schema;

const TYPES: [&str; 9] = [
    "Int64",
    "UInt64",
    "Int32",
    "Float64",
    "Boolean",
    "Utf8",
    "Utf8View",
    "LargeUtf8",
    "IntervalMonthDayNano",
];
/// The parts of a window that DataFusion writes out, although the query need not.
const IMPLIED: [&str; 3] = [
    " RANGE BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW",
    " ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING",
    " ASC NULLS LAST",
];

/// Returns the name of a column as it is displayed: `round(x,1)` for `round(x,Int64(1))`.
pub fn heading(name: &str) -> String {
    let (mut rest, mut shown) = (name, String::new());
    while let Some(next) = rest.chars().next() {
        let word = rest
            .find(|character: char| !character.is_alphanumeric() && character != '_')
            .unwrap_or(rest.len());
        let (text, behind) = constant(rest, word)
            .or_else(|| IMPLIED.iter().find_map(|part| Some((String::new(), rest.strip_prefix(part)?))))
            .unwrap_or_else(|| {
                let (text, behind) = rest.split_at(word.max(next.len_utf8()));
                (text.to_owned(), behind)
            });
        shown.push_str(&text);
        rest = behind;
    }
    shown
}

/// Reads a constant whose type takes the first bytes of a text; returns it as a query has it, and the text after it.
fn constant(text: &str, word: usize) -> Option<(String, &str)> {
    let (name, rest) = text.split_at(word);
    let rest = rest.strip_prefix('(').filter(|_| TYPES.contains(&name))?;
    let Some(quoted) = rest.strip_prefix('"') else {
        return rest.split_once(')').map(|(value, behind)| (value.to_owned(), behind));
    };
    let (value, behind) = quoted.split_once("\")")?;
    let Some(fields) =
        value.strip_prefix("IntervalMonthDayNano { ").and_then(|fields| fields.strip_suffix(" }"))
    else {
        return Some((format!("'{value}'"), behind));
    };
    let parts =
        fields.split(", ").filter_map(|field| field.split_once(": ")).filter(|(_, count)| *count != "0");
    let parts = Vec::from_iter(parts.map(|(unit, count)| format!("{count} {unit}")));
    Some((format!("INTERVAL '{}'", parts.join(" ")), behind))
}

/// Returns the columns of a result as they are displayed: flat, and with their headings.
pub(super) fn displayed(schema: &Schema) -> SchemaRef {
    let flat = flat_schema(schema);
    Arc::new(Schema::new(Vec::from_iter(
        flat.fields().iter().map(|field| Field::clone(field).with_name(heading(field.name()))),
    )))
}

#[cfg(test)]
mod tests {
    #[test]
    fn constants_lose_their_types() {
        for (name, shown) in [
            ("round(avg(r.mapq),Int64(1))", "round(avg(r.mapq),1)"),
            (r#"f(Utf8("a) é"),Float64(-1.5),myInt64(1))"#, "f('a) é',-1.5,myInt64(1))"),
            (
                r#"d + IntervalMonthDayNano("IntervalMonthDayNano { months: 0, days: 2, nanoseconds: 0 }")"#,
                "d + INTERVAL '2 days'",
            ),
            (
                "rank() ORDER BY [a ASC NULLS LAST] RANGE BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW",
                "rank() ORDER BY [a]",
            ),
            ("Int64(", "Int64("),
        ] {
            assert_eq!(super::heading(name), shown);
        }
    }
}
