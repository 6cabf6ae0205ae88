//! Writes a loaded file as it came.

use genomdb_executor::SourcesRead;
use genomdb_grammar::{Span, ast::Name};
use genomdb_layout::catalog::{SourceSummary, TableEntry};
use genomdb_loader::{
    CancelToken, Export, ExportError, Recipient, SourceForm, read::export::write_with_notes,
};

use super::{Options, Working, cram_options, failed, finish, indexes_of, target::Target};
use crate::{
    Context, QueryError,
    catalog::Pin,
    command::names::{qualified, table},
    queries::admission::Lane,
};

/// Begins to write a source.
pub(super) async fn begin(
    context: &Context<'_>,
    pin: Pin,
    name: &Name,
    source: &str,
    (options, target): (&Options, &Target),
) -> Result<Working, QueryError> {
    let entry = table(pin.catalog(), name)?;
    let source = named_source(entry, name.at.0, source)?;
    let (dataset, table) = qualified(name)?;
    context.registration.usage().copy_bytes(source.bytes)?;
    context.registration.usage().note_read(SourcesRead::whole(entry, &source.name));
    let form = match target.ending.as_str() {
        "bam" => SourceForm::Bam,
        "cram" => SourceForm::Cram(cram_options(context, options)),
        "bcf" => SourceForm::Bcf,
        _ => SourceForm::Text,
    };
    let export = Export {
        form,
        has_index: target.can_have_index() && options.index != Some(false),
        samples: options.samples.as_deref().map(|names| indexes_of(names, &source.samples)).transpose()?,
        tags: options.tags.clone(),
        has_program: options.has_program,
    };
    // Clients of a server wait for their turn.
    let permit = match target.is_for_client() {
        true => {
            let (admission, options) = (context.node.admission(), context.session.query_options());
            Some(context.registration.admitted(admission, Lane::Heavy, &options).await?)
        }
        false => None,
    };
    let mut file = target.open(&target.path, None)?;
    if options.index == Some(true) && source.format == "FASTA" {
        file.index_sequences();
    }
    let (database, config) = (context.node.database().clone(), context.node.loader_config());
    let (cancel, recipient) =
        (CancelToken::new(), if target.is_plink { Recipient::Plink } else { Recipient::User });
    file.stop_with(&cancel);
    let (watched, index, source) = (cancel.clone(), options.index, source.name.clone());
    let work = tokio::task::spawn_blocking(move || {
        let place = (dataset.as_str(), table.as_str(), source.as_str());
        let written = write_with_notes(
            &database,
            pin.catalog(),
            place,
            (&export, recipient),
            (&config, &watched),
            &mut file,
        );
        let written = written.map_err(|error| match error {
            ExportError::Read(error) => QueryError::from(error),
            ExportError::Write(error) => failed(error),
        })?;
        finish(file, written.index, index)?;
        Ok(written.records)
    });
    Ok(Working { work, cancel, permit })
}

/// Finds the source that the statement means: the one that it names, or the only one of a table.
pub(super) fn find_source<'a>(
    table: &'a TableEntry,
    at: Span,
    wanted: Option<&str>,
) -> Result<Option<&'a SourceSummary>, QueryError> {
    match (wanted, table.sources.as_slice()) {
        (Some(wanted), _) => named_source(table, at, wanted).map(Some),
        (None, [only]) => Ok(Some(only)),
        (None, _) => Ok(None),
    }
}

fn named_source<'a>(table: &'a TableEntry, at: Span, name: &str) -> Result<&'a SourceSummary, QueryError> {
    table.sources.iter().find(|source| source.name == name).ok_or_else(|| {
        let message = format!("table `{}` has no source '{name}'", table.name);
        QueryError::at(at, message).with_hint("SHOW SOURCES lists them")
    })
}
