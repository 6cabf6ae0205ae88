//! The parts of a string that a regular expression matches.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ListBuilder, StringBuilder},
    datatypes::DataType,
};
use datafusion::common::{Result, exec_datafusion_err, exec_err};
use regex::Regex;

use super::{Arguments, Function, Parameter};

const FORMS: &[&[Parameter]] =
    &[&[Parameter::Text, Parameter::Pattern], &[Parameter::Text, Parameter::Pattern, Parameter::Group]];

pub(super) static FUNCTIONS: LazyLock<[Function; 2]> = LazyLock::new(|| {
    [
        Function {
            name: "regexp_extract",
            aliases: &[],
            forms: FORMS,
            variadic: false,
            returns: DataType::Utf8,
            purpose: "Returns the first match of a regular expression, or one group of it; an empty string if there is none.",
            example: ("regexp_extract('HG00096_L2', '_L([0-9]+)', 1)", "2"),
            evaluate: |arguments| {
                let mut parts = StringBuilder::new();
                each_row(arguments, |row| {
                    parts.append_option(row.map(|(text, pattern, group)| {
                        pattern
                            .captures(text)
                            .and_then(|groups| groups.get(group))
                            .map_or("", |part| part.as_str())
                    }));
                })?;
                Ok(Arc::new(parts.finish()))
            },
        },
        Function {
            name: "regexp_extract_all",
            aliases: &[],
            forms: FORMS,
            variadic: false,
            returns: DataType::new_list(DataType::Utf8, true),
            purpose: "Returns all matches of a regular expression, or one group of each.",
            example: ("regexp_extract_all('5S70M1I', '([0-9]+)[MI]', 1)", "[70, 1]"),
            evaluate: |arguments| {
                let mut lists = ListBuilder::new(StringBuilder::new());
                each_row(arguments, |row| {
                    lists.append_option(row.map(|(text, pattern, group)| {
                        pattern.captures_iter(text).map(move |groups| Some(groups.get(group)?.as_str()))
                    }));
                })?;
                Ok(Arc::new(lists.finish()))
            },
        },
    ]
});

/// Shows the string, the expression and the group of each row; `None` if one of them is NULL.
fn each_row(arguments: &Arguments<'_>, mut look: impl FnMut(Option<(&str, &Regex, usize)>)) -> Result<()> {
    let (texts, patterns) = (arguments.text(0)?, arguments.text(1)?);
    let groups = (arguments.count() > 2).then(|| arguments.integers(2)).transpose()?;
    let mut last: Option<Regex> = None;
    for (row, (text, pattern)) in texts.iter().zip(&patterns).enumerate() {
        let group = groups.as_ref().map_or(Some(0), |groups| groups.is_valid(row).then(|| groups.value(row)));
        let (Some(text), Some(pattern), Some(group)) = (text, pattern, group) else {
            look(None);
            continue;
        };
        let known =
            last.take().filter(|last| last.as_str() == pattern).map_or_else(|| Regex::new(pattern), Ok);
        let pattern = last.insert(known.map_err(|error| exec_datafusion_err!("{error}"))?);
        match usize::try_from(group).ok().filter(|group| *group < pattern.captures_len()) {
            Some(group) => look(Some((text, pattern, group))),
            None => return exec_err!("the regular expression '{pattern}' has no group {group}"),
        }
    }
    Ok(())
}
