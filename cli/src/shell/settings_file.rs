//! `~/.config/genomdb/gql.toml`: defaults for the flags of `gql`.

use std::path::{Path, PathBuf};

use genomdb_engine::output::ResultFormat;
use genomdb_formats::text::{decode_commented, hash_comments};
use serde::Deserialize;

use super::meta;
use crate::{
    args::parse_duration,
    connection::Settings,
    printer::{Expanded, OutputStyle},
};

/// The file of settings. Flags and the environment win over it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SettingsFile {
    data: Option<PathBuf>,
    connect: Vec<String>,
    host: Option<String>,
    ca_file: Option<PathBuf>,
    token_file: Option<PathBuf>,
    format: Option<String>,
    expanded: Option<String>,
    maxrows: Option<usize>,
    maxwidth: Option<usize>,
    pager: Option<bool>,
    timeout: Option<String>,
    /// Whether the prompt shows the time that a statement took.
    pub(super) timing: Option<bool>,
    /// Whether the prompt has colours.
    pub(super) color: Option<bool>,
    /// The keys that edit a line.
    pub(super) edit_mode: EditMode,
}

/// The kind of keys that edit a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum EditMode {
    /// As in emacs and bash.
    #[default]
    Emacs,
    /// As in vi.
    Vi,
}

impl SettingsFile {
    /// Reads the file that a flag names (`none` is none), or the usual one if there is one.
    ///
    /// # Errors
    ///
    /// With a message, if the file cannot be read, or has an unknown field or a wrong value.
    pub(super) fn read(named: Option<&Path>) -> Result<Self, String> {
        let (path, must_be) = match named {
            Some(path) if path.as_os_str() == "none" => return Ok(Self::default()),
            Some(path) => (path.to_owned(), true),
            None => match usual_path() {
                Some(path) => (path, false),
                None => return Ok(Self::default()),
            },
        };
        let bytes = match std::fs::read(&path) {
            Ok(bytes) => bytes,
            // A file that exists may name the server, and is not passed over.
            Err(_) if !must_be && !path.is_file() => {
                return Ok(Self::default());
            }
            Err(error) => return Err(format!("cannot read {}: {error}", path.display())),
        };
        Self::parse(&bytes).map_err(|reason| format!("{}: {reason}", path.display()))
    }

    fn parse(bytes: &[u8]) -> Result<Self, String> {
        let text = decode_commented(bytes, hash_comments).map_err(|error| error.to_string())?;
        let file: Self = toml::from_str(&text).map_err(|error| error.to_string().trim_end().to_owned())?;
        // Wrong values are reported at once, not when they are needed.
        file.style()?;
        file.timeout()?;
        Ok(file)
    }

    /// Returns the settings for the location of the data.
    pub(super) fn connection(&self) -> Settings {
        Settings {
            data: self.data.clone(),
            connect: self.connect.clone(),
            host: self.host.clone(),
            ca_file: self.ca_file.clone(),
            token_file: self.token_file.clone(),
        }
    }

    /// Returns the style of results.
    pub(super) fn style(&self) -> Result<OutputStyle, String> {
        let usual = OutputStyle::default();
        let format = self.format.as_deref().map(str::parse::<ResultFormat>).transpose()?;
        let expanded = self.expanded.as_deref().map(meta::expanded).transpose()?;
        Ok(OutputStyle {
            format,
            expanded: expanded.unwrap_or(Expanded::Off),
            rows_max: self.maxrows.map_or(usual.rows_max, |most| (most > 0).then_some(most)),
            width_max: self.maxwidth.filter(|&most| most > 0),
            has_pager: self.pager.unwrap_or(true),
            quiet: false,
            ..usual
        })
    }

    /// Returns the longest time that a statement may take.
    pub(super) fn timeout(&self) -> Result<Option<std::time::Duration>, String> {
        self.timeout.as_deref().map(parse_duration).transpose()
    }
}

/// Returns `$XDG_CONFIG_HOME/genomdb/gql.toml`, or `~/.config/…`.
fn usual_path() -> Option<PathBuf> {
    let directory =
        std::env::var_os("XDG_CONFIG_HOME").filter(|directory| !directory.is_empty()).map(PathBuf::from);
    let directory = directory.or_else(|| Some(PathBuf::from(std::env::var_os("HOME")?).join(".config")))?;
    Some(directory.join("genomdb/gql.toml"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_settings() {
        let text = "host = 'http://a'\nformat = 'csv'\nexpanded = 'auto'\nmaxrows = 0\nmaxwidth = 100\npager = false\n\
                    timeout = '30s'\ntiming = false\ncolor = false\nedit_mode = 'vi'\n";
        let file = SettingsFile::parse(text.as_bytes()).unwrap();
        let style = file.style().unwrap();
        assert_eq!((style.format, style.expanded), (Some(ResultFormat::Csv), Expanded::Auto));
        assert_eq!((style.rows_max, style.width_max, style.has_pager), (None, Some(100), false));
        assert_eq!(file.timeout(), Ok(Some(std::time::Duration::from_secs(30))));
        assert_eq!((file.edit_mode, file.timing, file.color), (EditMode::Vi, Some(false), Some(false)));
        assert_eq!(file.connection().host.as_deref(), Some("http://a"));
        assert_eq!(SettingsFile::parse(b"").unwrap(), SettingsFile::default());
    }

    #[test]
    fn invalid_settings() {
        for (text, expected) in [
            ("hots = 'a'", "unknown field `hots`"),
            ("format = 'gif'", "unknown format"),
            ("timeout = 'x'", "unknown time unit"),
            ("edit_mode = 'nano'", "nano"),
            ("expanded = 'perhaps'", "perhaps"),
            ("maxrows = -1", "maxrows"),
            ("token = 'secret'", "unknown field `token`"),
        ] {
            let error = SettingsFile::parse(text.as_bytes()).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    #[test]
    fn it_is_the_same_however_it_was_saved() {
        let expected = SettingsFile::parse(b"format = 'csv'\nmaxrows = 7\n").unwrap();
        let text = b"\xef\xbb\xbf# M\xfcller's\r\nformat = 'csv'\r\nmaxrows = 7\r\n\r\n";
        assert_eq!(SettingsFile::parse(text).unwrap(), expected);
        let error = SettingsFile::parse(b"maxrows = 7\nhost = 'http://m\xfcller'").unwrap_err();
        assert!(error.starts_with("line 2: byte 0xFC is not UTF-8"), "{error}");
    }

    #[test]
    fn a_file_that_is_named_must_be_there() {
        assert!(SettingsFile::read(Some(Path::new("/no/such/file"))).is_err());
        assert_eq!(SettingsFile::read(Some(Path::new("none"))), Ok(SettingsFile::default()));
    }
}
