//! PostgreSQL's formats of times, such as `YYYY-MM-DD`. DataFusion knows only those with `%`, and would print the letters.

use datafusion::{
    common::{Result, plan_err},
    logical_expr::{Expr, lit},
};

use crate::expressions::string_literal;

/// The fields, a longer one before its beginning. Those in capitals are also read in small letters.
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

/// Rewrites the constant formats of a call that prints or parses times.
pub(super) fn bind(expr: &mut Expr) -> Result<()> {
    let Expr::ScalarFunction(call) = expr else { return Ok(()) };
    if !["to_char", "to_date", "to_time", "to_unixtime"].iter().any(|name| call.func.name().starts_with(name))
    {
        return Ok(());
    }
    for format in call.args.iter_mut().skip(1) {
        let has_field = |text: &&str| {
            ["YY", "MM", "DD", "HH", "MON", "DAY", "DY", "IW"]
                .iter()
                .any(|field| text.to_ascii_uppercase().contains(field))
        };
        if let Some(text) = string_literal(format).filter(|text| !text.contains('%')).filter(has_field) {
            *format = lit(translated(text)?);
        }
    }
    Ok(())
}

fn translated(format: &str) -> Result<String> {
    let (mut rest, mut own) = (format, String::new());
    while let Some(next) = rest.chars().next() {
        let field = FIELDS.iter().find_map(|(name, own)| {
            let small = || {
                rest.strip_prefix(&name.to_ascii_lowercase()).filter(|_| !name.contains(char::is_lowercase))
            };
            Some((*own, rest.strip_prefix(name).or_else(small)?))
        });
        let (text, behind) = match field.or_else(|| rest.strip_prefix('"')?.split_once('"')) {
            Some(found) => found,
            None if next.is_ascii_alphabetic() && next != 'T' => {
                return plan_err!(
                    "the format '{format}' has an unknown field at '{rest}'; write one with %, as '%Y-%m-%d %H:%M:%S'"
                );
            }
            None => rest.split_at(next.len_utf8()),
        };
        own.push_str(text);
        rest = behind;
    }
    Ok(own)
}
