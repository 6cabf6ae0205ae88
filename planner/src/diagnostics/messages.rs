//! Messages of DataFusion, in words that a query can use.

/// The beginning and the end of DataFusion's request for a bug report.
const REPORT: (&str, &str) = ("This issue was likely caused by a bug in", "/issues");

/// DataFusion's words before and after two types that an operator does not take.
const NO_OPERATION: [(&str, &str); 3] = [
    ("Cannot coerce arithmetic expression ", " to valid types"),
    ("Cannot infer common ", ""),
    ("Cannot get result type for ", ""),
];

const OPERATION: &str = "there is no operation ";

/// Phrases of DataFusion about types and planning stages, each with the words of a user.
const PHRASES: [(&str, &str); 10] = [
    (
        "Physical plan does not support logical expression ScalarSubquery(<subquery>)",
        "this subquery cannot read a column of an outer query; join the tables instead",
    ),
    ("While expanding wildcard, ", ""),
    (
        "unnest() can only be applied to array, struct and null",
        "`unnest` takes a list or a struct; split a string first, as in unnest(string_split(filter, ';'))",
    ),
    ("Internal error: ", ""),
    ("Error during planning: ", ""),
    ("Execution error: ", ""),
    ("Failed to coerce ", "there is no common type for "),
    (" to common types", ""),
    ("not coercible", "not convertible"),
    ("coerce", "convert"),
];

/// Replaces DataFusion's names of types by those that a query can write, and leaves out its request for a report. Text
/// in quotes is the user's, and stays.
pub fn in_plain_words(message: &str) -> String {
    let message = reworded(&operation(&without_report(message)));
    match message.split_once(OPERATION) {
        Some((_, types)) if types.matches("[]").count() == 1 => {
            format!(
                "{message}: one side is a list; write alt[1] or info.AF[1] for its first element, array_has(alt, 'T') for any, or array_max(info.AF) for the largest"
            )
        }
        _ if message.contains("[] and TEXT in ") && message.contains("LIKE") => {
            format!("{message}: it is a list; write array_to_string(x, ',') LIKE '…'")
        }
        _ => message,
    }
}

/// Returns the length of the quoted text at the beginning of a message, with its quotes.
fn quoted_length(text: &str) -> Option<usize> {
    let quote = text.chars().next().filter(|first| matches!(first, '\'' | '"'))?;
    // A value may have quotes of its own, as in `string 'it's' to`.
    let is_end =
        |(at, _): &(usize, &str)| !text.get(at + 1..).unwrap_or_default().starts_with(char::is_alphanumeric);
    text.match_indices(quote).skip(1).find(is_end).map(|(at, _)| at + 1)
}

/// Turns DataFusion's message for a missing operator into `there is no operation Utf8 + Boolean`.
fn operation(message: &str) -> String {
    for (before, tail) in NO_OPERATION {
        let Some((context, rest)) = message.split_once(before).filter(|(context, _)| !context.contains('\''))
        else {
            continue;
        };
        let rest =
            if tail.is_empty() { rest.split_once(" operation ").map(|(_, types)| types) } else { Some(rest) };
        if let Some(types) = rest {
            return format!("{context}{OPERATION}{}", types.trim_end_matches(tail));
        }
    }
    message.to_owned()
}

fn without_report(message: &str) -> String {
    let mut rest = message;
    let mut kept = String::with_capacity(message.len());
    while let Some((before, tail)) = rest.split_once(REPORT.0) {
        kept.push_str(before.trim_end().trim_end_matches('.'));
        rest = tail.split_once(REPORT.1).map_or("", |(_, after)| after);
    }
    kept + rest
}

fn reworded(message: &str) -> String {
    let mut written = String::with_capacity(message.len());
    let mut rest = message;
    while let Some(next) = rest.chars().next() {
        // DataFusion names a column after its expression.
        let is_own =
            |length: &usize| written.ends_with("on column ") && rest.split_at(*length).0.contains('(');
        if let Some(length) =
            quoted_length(rest).filter(|length| !written.ends_with(char::is_alphanumeric) && !is_own(length))
        {
            let (quoted, tail) = rest.split_at(length);
            written.push_str(quoted);
            rest = tail;
            continue;
        }
        if let Some((tail, plain)) =
            PHRASES.iter().find_map(|(text, plain)| Some((rest.strip_prefix(text)?, plain)))
        {
            written.push_str(plain);
            rest = tail;
            continue;
        }
        let word_length = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
        if word_length == 0 {
            written.push(next);
            rest = rest.split_at(next.len_utf8()).1;
            continue;
        }
        let (word, tail) = rest.split_at(word_length);
        rest = tail;
        // Parentheses belong to the word only if it is a type.
        if named(word, Some("")).is_none() {
            written.push_str(word);
            continue;
        }
        let (arguments, after) = parenthesised(tail);
        match named(word, arguments) {
            Some((name, true)) => {
                written.push_str(&name);
                rest = after;
            }
            Some((name, false)) => written.push_str(&name),
            None => written.push_str(word),
        }
    }
    written
}

/// Splits `(…)` at the beginning of a text from what follows it.
fn parenthesised(text: &str) -> (Option<&str>, &str) {
    let mut depth = 0_usize;
    for (at, letter) in text.char_indices() {
        match letter {
            '(' => depth += 1,
            ')' if depth == 1 => {
                let (inner, after) = text.split_at(at);
                return (inner.get(1..), after.get(1..).unwrap_or_default());
            }
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth == 0 {
            break;
        }
    }
    (None, text)
}

/// Returns the name of a type in queries, and whether the name covers the type's arguments.
fn named(word: &str, arguments: Option<&str>) -> Option<(String, bool)> {
    let plain = |name: &str| Some((name.to_owned(), false));
    let whole = |name: String| Some((name, true));
    // Fields are shown as `List(Int64)`, `List(non-null Int64, field: 'item')` or `List(Field { … })`.
    let item = |text: &str| {
        // `FixedSizeList(3 x non-null Float32)`
        let text = text.split_once(" x ").map_or(text, |(_, item)| item).trim();
        let text = text.trim_start_matches("non-null ").trim_start_matches("nullable ");
        let text = text.split_once("data_type: ").map_or(text, |(_, data_type)| data_type);
        let end = text.find(|c: char| !c.is_alphanumeric()).unwrap_or(text.len());
        let (name, tail) = text.split_at(end);
        let (arguments, _) = parenthesised(tail);
        named(name, arguments).map_or_else(|| "ANY".to_owned(), |(name, _)| name)
    };
    match (word, arguments) {
        ("Utf8" | "LargeUtf8" | "Utf8View", _) => plain("TEXT"),
        ("Boolean", _) => plain("BOOLEAN"),
        ("Int8", _) => plain("TINYINT"),
        ("Int16", _) => plain("SMALLINT"),
        ("Int32", _) => plain("INT"),
        ("Int64", _) => plain("BIGINT"),
        ("UInt8", _) => plain("TINYINT UNSIGNED"),
        ("UInt16", _) => plain("SMALLINT UNSIGNED"),
        ("UInt32", _) => plain("INT UNSIGNED"),
        ("UInt64", _) => plain("BIGINT UNSIGNED"),
        ("Float16" | "Float32", _) => plain("REAL"),
        ("Float64", _) => plain("DOUBLE"),
        ("Binary" | "LargeBinary" | "BinaryView", _) => plain("BYTEA"),
        ("FixedSizeBinary", Some(_)) => whole("BYTEA".to_owned()),
        ("Date32" | "Date64", _) => plain("DATE"),
        ("Time32" | "Time64", Some(_)) => whole("TIME".to_owned()),
        ("Timestamp", Some(inner)) => {
            let zone = inner.contains(',') && !inner.contains("None");
            whole(if zone { "TIMESTAMP WITH TIME ZONE" } else { "TIMESTAMP" }.to_owned())
        }
        ("Interval" | "Duration", Some(_)) => whole("INTERVAL".to_owned()),
        ("Decimal32" | "Decimal64" | "Decimal128" | "Decimal256", Some(inner)) => {
            whole(format!("DECIMAL({inner})"))
        }
        ("Dictionary" | "RunEndEncoded", Some(inner)) => {
            whole(inner.split_once(',').map_or_else(|| "TEXT".to_owned(), |(_, value)| item(value)))
        }
        ("List" | "LargeList" | "ListView" | "LargeListView" | "FixedSizeList", Some(inner)) => {
            whole(format!("{}[]", item(inner)))
        }
        ("Struct", Some(_)) => whole("STRUCT".to_owned()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::type_name;
    use arrow::datatypes::{DataType, Field, Fields, IntervalUnit, TimeUnit};

    /// A type in a message must get the same name as the type itself.
    #[test]
    fn messages_name_types_as_queries_do() {
        let text = DataType::Dictionary(Box::new(DataType::Int32), Box::new(DataType::Utf8));
        let list = |item| DataType::List(Arc::new(Field::new("item", item, true)));
        let whole = DataType::FixedSizeList(Arc::new(Field::new("item", DataType::Float32, false)), 3);
        let types = [
            (DataType::UInt16, "SMALLINT UNSIGNED"),
            (DataType::Utf8View, "TEXT"),
            (text.clone(), "TEXT"),
            (list(DataType::Int64), "BIGINT[]"),
            (list(text), "TEXT[]"),
            (list(list(DataType::Utf8)), "TEXT[][]"),
            (whole, "REAL[]"),
            (DataType::Decimal128(10, 2), "DECIMAL(10, 2)"),
            (DataType::Timestamp(TimeUnit::Microsecond, None), "TIMESTAMP"),
            (DataType::Timestamp(TimeUnit::Second, Some("UTC".into())), "TIMESTAMP WITH TIME ZONE"),
            (DataType::Time64(TimeUnit::Nanosecond), "TIME"),
            (DataType::Interval(IntervalUnit::MonthDayNano), "INTERVAL"),
            (DataType::LargeBinary, "BYTEA"),
        ];
        for (data_type, name) in types {
            assert_eq!(type_name(&data_type), name);
            assert_eq!(
                in_plain_words(&format!("no {data_type} & 'é', `{data_type}`")),
                format!("no {name} & 'é', `{name}`")
            );
        }
        let fields = Fields::from(vec![Field::new("a", DataType::Int64, true)]);
        assert_eq!(type_name(&DataType::Struct(fields)), "STRUCT(a BIGINT)");
        assert_eq!(
            in_plain_words("Timestamp (of Int) at Interval, List"),
            "Timestamp (of Int) at Interval, List"
        );
    }

    #[test]
    fn an_operator_names_the_types_that_it_does_not_take() {
        for (text, plain) in [
            (
                "Cannot coerce arithmetic expression Utf8 + Boolean to valid types",
                "there is no operation TEXT + BOOLEAN",
            ),
            (
                "Cannot infer common type for bitwise operation UInt16 & Utf8",
                "there is no operation SMALLINT UNSIGNED & TEXT",
            ),
            (
                "Failed to coerce then (List(Int64)) and else (Int64) to common types in CASE",
                "there is no common type for then (BIGINT[]) and else (BIGINT) in CASE",
            ),
            (
                "Cannot cast string 'it's Int64, coerce' to value of Int32 type",
                "Cannot cast string 'it's Int64, coerce' to value of INT type",
            ),
            ("Cannot infer common sense", "Cannot infer common sense"),
        ] {
            assert_eq!(in_plain_words(text), plain);
        }
    }

    #[test]
    fn no_message_requests_a_bug_report_to_datafusion() {
        let text = "no such thing.\nThis issue was likely caused by a bug in DataFusion's code. Please help us to resolve \
                    this by filing a bug report in our issue tracker: https://github.com/apache/datafusion/issues, later";
        assert_eq!(in_plain_words(text), "no such thing, later");
    }
}
