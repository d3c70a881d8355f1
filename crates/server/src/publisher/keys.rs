//! The keys of a store, from a file in the format of AWS's own tools or from the environment.

use std::{
    env, fmt, io,
    path::{Path, PathBuf},
};

use jurat_client::key_file::{KeyFileIoError, read_text};
use zeroize::Zeroizing;

/// Maximum size of a file with keys in bytes. It has a few lines, so a longer file is something else.
const MAX_BYTES: u64 = 64 * 1024;
/// The profile that is read if a file has several.
const PROFILE: &str = "default";

/// The keys for signing requests to a store.
pub(super) struct Keys {
    pub(super) id: String,
    pub(super) secret: Zeroizing<String>,
    /// Session token of temporary keys.
    pub(super) token: Option<Zeroizing<String>>,
}

/// An error reading the keys.
#[derive(Debug, thiserror::Error)]
pub(crate) enum KeysError {
    #[error("can't read publish.keys, {path}: {error}", path = path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error(transparent)]
    File(KeyFileIoError),
    #[error("{path} has no {name} in its profile '{PROFILE}'", path = path.display())]
    NotInFile { path: PathBuf, name: &'static str },
    #[error("publishing to a store needs keys: set {name}, or name a file in publish.keys", name = name.to_ascii_uppercase())]
    NotInEnvironment { name: &'static str },
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Keys")
    }
}

impl Keys {
    /// Reads the keys from the file, or from the environment if there is none. This is repeated for each
    /// round, since temporary keys are replaced there.
    pub(super) fn read(file: Option<&Path>) -> Result<Self, KeysError> {
        let Some(path) = file else {
            let set = |name: &str| env::var(name.to_ascii_uppercase()).ok().filter(|value| !value.is_empty());
            return Self::gather(set, |name| KeysError::NotInEnvironment { name });
        };
        let text = read_text(path, MAX_BYTES).map_err(|error| match error {
            KeyFileIoError::Read { path, error } => KeysError::Read { path, error },
            error => KeysError::File(error),
        })?;
        Self::gather(|name| value(&text, name), |name| KeysError::NotInFile { path: path.into(), name })
    }

    fn gather(
        value: impl Fn(&str) -> Option<String>,
        missing: impl Fn(&'static str) -> KeysError,
    ) -> Result<Self, KeysError> {
        let needed = |name| value(name).ok_or_else(|| missing(name));
        Ok(Self {
            id: needed("aws_access_key_id")?,
            secret: needed("aws_secret_access_key")?.into(),
            token: value("aws_session_token").map(Zeroizing::new),
        })
    }
}

/// Returns the value of a name in the default profile, or before the first profile.
fn value(text: &str, name: &str) -> Option<String> {
    let mut is_ours = true;
    for line in text.lines().map(str::trim) {
        if let Some(profile) = line.strip_prefix('[') {
            is_ours = profile.trim_end_matches(']').trim() == PROFILE;
        } else if let Some((found, value)) = line.split_once('=')
            && is_ours
            && found.trim() == name
        {
            return Some(value.trim().to_owned()).filter(|value| !value.is_empty());
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_other_tools_do() {
        let text = "[other]\naws_access_key_id = wrong\n\n[default]\naws_access_key_id=AKID\r\n\
                    aws_secret_access_key = a/b+c=\n aws_session_token =\n";
        assert_eq!(value(text, "aws_access_key_id").as_deref(), Some("AKID"));
        assert_eq!(value(text, "aws_secret_access_key").as_deref(), Some("a/b+c="));
        assert_eq!(value(text, "aws_session_token"), None);
        assert_eq!(value("aws_access_key_id = plain", "aws_access_key_id").as_deref(), Some("plain"));
    }

    #[test]
    fn keys_are_not_shown() {
        let keys =
            Keys::gather(|name| Some(format!("secret {name}")), |name| KeysError::NotInEnvironment { name });
        assert_eq!(format!("{:?}", keys.unwrap()), "Keys");
    }
}
