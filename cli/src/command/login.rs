//! `genomdb login`: single sign-on for the shell and the other clients of a server.

use std::{
    error::Error,
    fs::DirBuilder,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::ExitCode,
};

use genomdb_client::{Client, Config};

use crate::{args::Login, exit};

/// Returns the file for the login at a server; `None` if the user has no home.
pub(crate) fn file_of(client: &Client) -> Option<PathBuf> {
    let name = client.address().replace('%', "%25").replace('/', "%2F");
    Some(crate::state::directory()?.join("logins").join(name))
}

pub(crate) fn run(arguments: &Login) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    match runtime.map_err(Into::into).and_then(|runtime| runtime.block_on(act(arguments))) {
        Ok(()) => ExitCode::from(exit::DONE),
        Err(error) => exit::fail(exit::FAILED, &*error),
    }
}

async fn act(arguments: &Login) -> Result<(), Box<dyn Error>> {
    let mut config = Config::new(&arguments.host);
    config.ca_file = arguments.ca_file.clone().filter(|path| !path.as_os_str().is_empty());
    let client = Client::new(&config)?;
    let file = file_of(&client).ok_or("a login is saved below HOME or XDG_STATE_HOME, and neither is set")?;
    if (arguments.forget || arguments.print_token) && !file.try_exists()? {
        return Err(format!("no login at {} is saved", client.address()).into());
    }
    if arguments.forget {
        return Ok(std::fs::remove_file(file)?);
    }
    if !arguments.print_token {
        log_in(&client, &file).await?;
    }
    let client = client.with_login(file);
    let (name, role) = client.user().await?;
    match arguments.print_token {
        true => println!("{}", client.login_token().await?.unwrap_or_default()),
        false => println!("logged in as {name} ({role})"),
    }
    Ok(())
}

async fn log_in(client: &Client, file: &Path) -> Result<(), Box<dyn Error>> {
    let login = client.begin_login().await?;
    let page = login.verification_uri_complete.as_ref().unwrap_or(&login.verification_uri);
    let text = format!("open {page} in a browser, and confirm the code {}", login.user_code);
    eprintln!("{}", text.replace(char::is_control, ""));
    DirBuilder::new().recursive(true).mode(0o700).create(file.parent().unwrap_or(file))?;
    Ok(client.finish_login(&login, file).await?)
}
