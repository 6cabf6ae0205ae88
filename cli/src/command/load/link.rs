//! `genomdb load --link`: registers files without copying them.

use std::{fs, process::ExitCode};

use genomdb_engine::{LoadError, backup::Warned, publication::LinkRequest};

use crate::{
    args::LoadArgs,
    command::backup::{copy, counted},
};

pub(super) fn run(arguments: &LoadArgs) -> ExitCode {
    copy(&arguments.data, |node, watch| {
        let mut addresses =
            Vec::from_iter(arguments.files.iter().map(|file| file.to_string_lossy().into_owned()));
        if let Some(list) = &arguments.file_list {
            let refused =
                |error| LoadError::Refused { reason: format!("cannot read {}: {error}", list.display()) };
            let text = fs::read_to_string(list).map_err(refused)?;
            let lines = text.trim_start_matches('\u{feff}').split(['\n', '\r']).map(str::trim);
            addresses
                .extend(lines.filter(|line| !line.is_empty() && !line.starts_with('#')).map(str::to_owned));
        }
        let mut request = LinkRequest::default();
        request.dataset = arguments.dataset.clone().unwrap_or_else(|| "main".to_owned());
        (request.table, request.sample) = (arguments.into.clone(), arguments.sample.clone());
        (request.reference, request.replace) = (arguments.reference.clone(), arguments.replace);
        request.force = arguments.force;
        let Warned { value, warnings, .. } = node.link(&addresses, request, watch)?;
        let mut line = format!("linked {} into `{}`", counted(value.sources as u64, "file"), value.table);
        if value.skipped > 0 {
            line += &format!("; skipped {} that it has", counted(value.skipped as u64, "file"));
        }
        Ok(Warned::new(if arguments.quiet { String::new() } else { line }, warnings))
    })
}
