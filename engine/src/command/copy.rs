//! `COPY table FROM 'file'`: loading files by a statement.

use std::path::{Path, PathBuf};

use genomdb_formats::OnBadRecord;
use genomdb_grammar::ast::{Copy, CopySource, CopyTarget, OptionEntry, OptionValue};

use super::{
    names::{full_name, qualified},
    options::is_on,
};
use crate::{Context, FileLoad, QueryError, StatementResult};

/// The options that `COPY … FROM` takes.
const OPTIONS: [&str; 13] = [
    "format",
    "reference",
    "name",
    "sample",
    "header",
    "delimiter",
    "sheet",
    "nullstr",
    "replace",
    "force",
    "threads",
    "strict",
    "on_bad_record",
];

/// Loads the files of the statement, each wholly or not at all; stops at the first that fails.
pub(crate) async fn run(context: &mut Context<'_>, copy: &Copy) -> Result<StatementResult, QueryError> {
    let (table, files) = match (&copy.source, &copy.target) {
        (_, CopyTarget::To(file)) => return super::copy_to::run(context, copy, file).await,
        (_, CopyTarget::ToClient) => {
            return Err(QueryError::at(copy.at.0, "the bytes of a file are rows of the result"));
        }
        (CopySource::Table(table), CopyTarget::From(files)) => (table, files),
        (CopySource::Query(_), CopyTarget::From(_)) => {
            return Err(QueryError::at(copy.at.0, "files are loaded into a table"));
        }
    };
    context.session.temporary().expect_free(&full_name(table)?, table)?;
    let (dataset, table) = qualified(table)?;
    let mut template = FileLoad { dataset, table, ..FileLoad::default() };
    for option in &copy.options {
        set_option(&mut template, option)?;
    }
    let reference = template.reference.map(|path| context.session.files().check(&path.to_string_lossy()));
    template.reference = reference.transpose()?;
    if context.session.is_of_client() {
        template.threads = template.threads.min(Some(context.node.loader_config().threads));
    }
    if let (Some(_), [_, second, ..]) = (&template.name, files.as_slice()) {
        return Err(QueryError::at(
            second.at.0,
            "`name` gives one source its name, and there are several files",
        ));
    }
    let paths = files.iter().map(|file| Path::new(&file.value));
    crate::load::check_file_names(paths, &template).map_err(|reason| QueryError::at(copy.at.0, reason))?;
    let (mut records, mut warnings) = (0, Vec::new());
    for file in files {
        let request = FileLoad { path: Some(PathBuf::from(&file.value)), ..template.clone() };
        let report = context.load(request).await?;
        records += report.records;
        warnings.extend(report.warnings());
    }
    Ok(StatementResult::wrote("COPY", records).with_warnings(warnings))
}

fn set_option(request: &mut FileLoad, option: &OptionEntry) -> Result<(), QueryError> {
    let name = option.name.folded().join(".");
    let text = || {
        let text = option.value.as_ref().and_then(OptionValue::as_text);
        text.ok_or_else(|| QueryError::at(option.at.0, format!("`{name}` needs a value")))
    };
    match name.as_str() {
        "format" | "delimiter" | "delim" | "sep" | "sheet" | "nullstr" | "null" => {
            request.read.set(&name, &text()?).map_err(|reason| QueryError::at(option.at.0, reason))?;
        }
        "replace" => request.replace = is_on(option)?,
        "reference" => request.reference = Some(PathBuf::from(text()?)),
        "name" => request.name = Some(text()?),
        "sample" => request.sample = Some(text()?),
        "header" => request.read.header = Some(is_on(option)?),
        "force" => request.force = is_on(option)?,
        "strict" => request.strict = is_on(option)?,
        "on_bad_record" => {
            let action = OnBadRecord::of_name(&text()?);
            request.on_bad_record = action
                .ok_or_else(|| QueryError::at(option.at.0, "`on_bad_record` must be 'fail' or 'skip'"))?;
        }
        "threads" => {
            let threads = text()?.parse().ok().filter(|&threads| threads > 0);
            request.threads = Some(
                threads.ok_or_else(|| QueryError::at(option.at.0, "`threads` must be a positive integer"))?,
            );
        }
        _ => {
            let error = QueryError::at(option.at.0, format!("`{name}` is not an option of COPY … FROM"));
            let near = genomdb_grammar::suggest(&name, OPTIONS);
            return Err(error.with_hint(near.map_or_else(
                || format!("the options are {}", OPTIONS.join(", ")),
                |near| format!("did you mean `{near}`?"),
            )));
        }
    }
    Ok(())
}
