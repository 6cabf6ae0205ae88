//! PostgreSQL's formats of times, such as `YYYY-MM-DD`. DataFusion knows only those with `%`, and would print the letters.

use std::{
    fmt::Write as _,
    sync::{Arc, LazyLock},
};

use arrow::{
    array::{AsArray as _, StringArray},
    compute::cast,
    datatypes::DataType,
};
use chrono::DateTime;
use datafusion::{
    common::{DFSchema, Result, plan_err, utils::take_function_args},
    logical_expr::{
        ColumnarValue, Expr, ExprSchemable as _, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
        Volatility,
    },
};

use crate::expressions::{name_of_conversion, string_literal};

/// The fields, a longer one before its beginning. Those in capitals are also read in lower case.
const FIELDS: [(&str, &str); 24] = [
    ("YYYY", "%Y"),
    ("IYYY", "%G"),
    ("YY", "%y"),
    ("FMMonth", "%B"),
    ("Month", "%B"),
    ("Mon", "%b"),
    ("FMMM", "%-m"),
    ("MM", "%m"),
    ("FMDay", "%A"),
    ("Day", "%A"),
    ("Dy", "%a"),
    ("DDD", "%j"),
    ("FMDD", "%-d"),
    ("DD", "%d"),
    ("IW", "%V"),
    ("HH24", "%H"),
    ("HH12", "%I"),
    ("HH", "%I"),
    ("MI", "%M"),
    ("SS", "%S"),
    ("MS", "%3f"),
    ("US", "%6f"),
    ("AM", "%p"),
    ("PM", "%p"),
];

/// Names in capitals, which `%` formats can parse, but not print.
const PARSED_FIELDS: [(&str, &str); 4] = [("MONTH", "%B"), ("MON", "%b"), ("DAY", "%A"), ("DY", "%a")];

/// Converts the formats of a call that prints or parses times.
pub(super) fn bind(expr: &mut Expr, schema: &DFSchema) -> Result<()> {
    let Expr::ScalarFunction(call) = expr else { return Ok(()) };
    let parses = ["to_date", "to_time", "to_unixtime"].iter().any(|name| call.func.name().starts_with(name));
    let [value, formats @ ..] = &mut call.args[..] else { return Ok(()) };
    if formats.is_empty() || !parses && call.func.name() != "to_char" {
        return Ok(());
    }
    // A column of 240301 has integers, which DataFusion would take for days or seconds, whatever the format.
    // These two functions count seconds, as `%s` asks, which would read neither a sign nor a fraction from a text.
    let are_seconds = ["to_timestamp", "to_timestamp_seconds"].contains(&call.func.name())
        && formats.iter().map(string_literal).find(|own| own.is_none_or(fits_a_number)) == Some(Some("%s"));
    if parses && !are_seconds && value.get_type(schema).is_ok_and(|own| own.is_numeric()) {
        *value = value.clone().cast_to(&DataType::Utf8, schema)?;
    }
    for format in formats {
        let is_converted = match string_literal(format) {
            Some(text) => converted(text, parses)? != text,
            None => format.get_type(schema).is_ok_and(|own| own.is_string()),
        };
        if is_converted {
            *format = ScalarUDF::from(TimeFormat { parses }).call(vec![format.clone()]);
        }
    }
    Ok(())
}

/// Tells whether a format prints a time as a number, as `%Y%m%d` does. No other format parses one.
fn fits_a_number(format: &str) -> bool {
    let mut text = String::new();
    converted(format, true).is_ok_and(|own| write!(text, "{}", DateTime::UNIX_EPOCH.format(&own)).is_ok())
        && text.replace(' ', "").parse::<f64>().is_ok()
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct TimeFormat {
    parses: bool,
}

impl ScalarUDFImpl for TimeFormat {
    fn name(&self) -> &str {
        "time_format"
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        Ok(name_of_conversion(args))
    }

    fn signature(&self) -> &Signature {
        static ONE_VALUE: LazyLock<Signature> = LazyLock::new(|| Signature::any(1, Volatility::Immutable));
        &ONE_VALUE
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8)
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let [formats] = take_function_args(self.name(), args.args)?;
        let formats = cast(&formats.into_array(args.number_rows)?, &DataType::Utf8)?;
        let each = formats
            .as_string::<i32>()
            .iter()
            .map(|text| text.map(|text| converted(text, self.parses)).transpose());
        Ok(ColumnarValue::Array(Arc::new(each.collect::<Result<StringArray>>()?)))
    }
}

fn converted(format: &str, parses: bool) -> Result<String> {
    let capitals = format.to_ascii_uppercase();
    let has_field = ["Q", "D", "W", "Y"].contains(&&*capitals)
        || ["YY", "MM", "DD", "HH", "MI", "SS", "WW", "MON", "DAY", "DY", "IW"]
            .iter()
            .any(|field| capitals.contains(field));
    let own =
        if has_field && !format.contains('%') { translated(format, parses)? } else { format.to_owned() };
    let has = |letters: &str| {
        own.split('%').skip(1).any(|field| {
            field.trim_start_matches(['-', '_', '0']).starts_with(|first| letters.contains(first))
        })
    };
    // DataFusion makes midnight of a time that is not whole.
    if parses && has("HIkl") && !has("M") {
        return plan_err!(
            "the format '{format}' has hours without minutes; add ':00' to the text, and minutes to the format"
        );
    }
    Ok(if parses && !has("pP") { own.replace("%I", "%H") } else { own })
}

fn translated(format: &str, parses: bool) -> Result<String> {
    let (mut rest, mut own) = (format, String::new());
    while let Some(next) = rest.chars().next() {
        let field = FIELDS.iter().chain(PARSED_FIELDS.iter().filter(|_| parses)).find_map(|(name, own)| {
            let small = || {
                rest.strip_prefix(&name.to_ascii_lowercase()).filter(|_| !name.contains(char::is_lowercase))
            };
            Some((*own, rest.strip_prefix(name).or_else(small)?))
        });
        let (text, tail) = match field.or_else(|| rest.strip_prefix('"')?.split_once('"')) {
            Some(found) => found,
            None if next.is_ascii_alphabetic() && next != 'T' => {
                return plan_err!(
                    "the format '{format}' has an unknown field at '{rest}'; write one with %, as '%Y-%m-%d %H:%M:%S'"
                );
            }
            None => rest.split_at(next.len_utf8()),
        };
        own.push_str(text);
        rest = tail;
    }
    Ok(own)
}
