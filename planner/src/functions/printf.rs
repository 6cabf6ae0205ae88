//! `printf`: values in a format of C.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, StringBuilder},
    compute::{CastOptions, cast_with_options},
    datatypes::{DataType, Float64Type, Int64Type},
};
use datafusion::common::{Result, exec_datafusion_err, exec_err};

use super::{Arguments, Function, Parameter};

/// The largest width and precision, and the most bytes of the strings of one batch.
const WIDTH_MAX: usize = 1000;
const BYTES_MAX: usize = 256 << 20;

pub(super) const FUNCTIONS: &[Function] = &[Function {
    name: "printf",
    aliases: &[],
    forms: &[&[Parameter::Format, Parameter::Value]],
    variadic: true,
    returns: DataType::Utf8,
    purpose: "Formats values as C does: `%s`, `%d`, `%x`, `%f`, `%e` and `%g`, with the flags `-`, `0` and `+`, a width and a precision; NULL if a value is NULL.",
    example: ("printf('%s:%05d %.1f%%', 'chr1', 42, 99.25)", "chr1:00042 99.2%"),
    evaluate,
}];

/// One `%…` of a format, with the text before it.
struct Conversion<'f> {
    before: String,
    flags: &'f str,
    width: usize,
    precision: Option<usize>,
    letter: char,
}

/// Returns the conversions of a format, and the text after the last.
fn parse(format: &str) -> Option<(Vec<Conversion<'_>>, String)> {
    let (mut conversions, mut before, mut rest) = (Vec::new(), String::new(), format);
    while let Some((text, tail)) = rest.split_once('%') {
        before.push_str(text);
        let (options, tail) = tail.split_at(tail.find(|c: char| !"-+.0123456789".contains(c))?);
        let mut letters = tail.trim_start_matches('l').chars();
        let letter = letters.next().filter(|letter| "%sdixXfeg".contains(*letter))?;
        rest = letters.as_str();
        if letter == '%' {
            before.push('%');
            continue;
        }
        let numbers = options.trim_start_matches(['-', '+', '0']);
        let (width, precision) =
            numbers.split_once('.').map_or((numbers, None), |(width, rest)| (width, Some(rest)));
        let number = |text: &str| {
            if text.is_empty() { Some(0) } else { text.parse().ok().filter(|number| *number <= WIDTH_MAX) }
        };
        conversions.push(Conversion {
            before: std::mem::take(&mut before),
            flags: options.strip_suffix(numbers)?,
            width: number(width)?,
            precision: precision.map_or(Some(None), |text| number(text).map(Some))?,
            letter,
        });
    }
    Some((conversions, before + rest))
}

fn evaluate(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let Some(format) = arguments.constant(0)? else {
        return exec_err!("the format of `printf` must be a constant");
    };
    let Some(format) = format.try_as_str().flatten() else {
        return Ok(arrow::array::new_null_array(&DataType::Utf8, arguments.rows));
    };
    let (conversions, end) = parse(format).ok_or_else(|| {
        exec_datafusion_err!("invalid format '{format}': `printf` knows %s, %d, %x, %f, %e, %g and %%, at most {WIDTH_MAX} wide")
    })?;
    if conversions.len() + 1 != arguments.count() {
        return exec_err!(
            "the format '{format}' takes {} values, not {}",
            conversions.len(),
            arguments.count() - 1
        );
    }
    let columns =
        conversions.iter().zip(1..).map(|(conversion, index)| conversion.column(&arguments.array(index)?));
    let (columns, mut texts) = (columns.collect::<Result<Vec<_>>>()?, StringBuilder::new());
    for row in 0..arguments.rows {
        if columns.iter().any(|column| column.is_null(row)) {
            texts.append_null();
            continue;
        }
        let parts = conversions.iter().zip(&columns).map(|(conversion, column)| conversion.text(column, row));
        texts.append_value(parts.collect::<String>() + &end);
        if texts.values_slice().len() > BYTES_MAX {
            return exec_err!("the strings of `printf` in one batch are too long");
        }
    }
    Ok(Arc::new(texts.finish()))
}

impl Conversion<'_> {
    /// Casts values to the type that the conversion writes.
    fn column(&self, values: &ArrayRef) -> Result<ArrayRef> {
        // Signed and unsigned integers have a decimal as their common type.
        let is_whole =
            values.data_type().is_integer() || matches!(values.data_type(), DataType::Decimal128(_, 0));
        let wanted = match self.letter {
            's' => DataType::Utf8,
            'f' | 'e' | 'g' => DataType::Float64,
            letter if values.data_type().is_numeric() && !is_whole => {
                return exec_err!("%{letter} of `printf` takes an integer; %.0f rounds a fraction");
            }
            _ => DataType::Int64,
        };
        Ok(cast_with_options(values, &wanted, &CastOptions { safe: false, ..CastOptions::default() })?)
    }

    fn text(&self, values: &ArrayRef, row: usize) -> String {
        let integer = || values.as_primitive::<Int64Type>().value(row);
        let (digits, least) = (self.precision.unwrap_or(6), self.precision.unwrap_or(0));
        let (is_negative, value) = match self.letter {
            's' => (
                false,
                values
                    .as_string::<i32>()
                    .value(row)
                    .chars()
                    .take(self.precision.unwrap_or(usize::MAX))
                    .collect(),
            ),
            'x' => (false, format!("{:0least$x}", integer())),
            'X' => (false, format!("{:0least$X}", integer())),
            'd' | 'i' => (integer() < 0, format!("{:0least$}", integer().unsigned_abs())),
            letter => {
                let number = values.as_primitive::<Float64Type>().value(row);
                (number < 0.0, fraction(number.abs(), letter, digits))
            }
        };
        let has_plus = self.flags.contains('+') && !"sxX".contains(self.letter);
        let sign = if is_negative {
            "-"
        } else if has_plus {
            "+"
        } else {
            ""
        };
        let (before, missing) = (&self.before, self.width.saturating_sub(sign.len() + value.chars().count()));
        if self.flags.contains('-') {
            format!("{before}{sign}{value}{:missing$}", "")
        } else if self.flags.contains('0') && self.letter != 's' {
            format!("{before}{sign}{:0<missing$}{value}", "")
        } else {
            format!("{before}{:missing$}{sign}{value}", "")
        }
    }
}

/// Writes a number that is not negative as `%f`, `%e` or `%g` does.
fn fraction(number: f64, letter: char, digits: usize) -> String {
    let decimals = if letter == 'g' { digits.max(1) - 1 } else { digits };
    let scientific = format!("{number:.decimals$e}");
    let Some((mantissa, Ok(exponent))) =
        scientific.split_once('e').map(|(own, rest)| (own, rest.parse::<i64>()))
    else {
        return scientific.to_lowercase();
    };
    let short = |text: &str| match letter == 'g' && text.contains('.') {
        true => text.trim_end_matches('0').trim_end_matches('.').to_owned(),
        false => text.to_owned(),
    };
    match (letter, usize::try_from(decimals as i64 - exponent)) {
        ('f', _) => format!("{number:.digits$}"),
        ('g', Ok(digits)) if exponent >= -4 => short(&format!("{number:.digits$}")),
        _ => format!("{}e{exponent:+03}", short(mantissa)),
    }
}
