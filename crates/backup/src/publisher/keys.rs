//! The keys of a store: from a file in the format of AWS's own tools, from the environment, or from a role.

use std::{
    env, fmt, io,
    path::{Path, PathBuf},
};

use jurat_client::key_file::{KeyFileIoError, read_text};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Setting};
use zeroize::Zeroizing;

/// Maximum size of a file with keys in bytes. It has a few lines, so a longer file is something else.
const MAX_BYTES: u64 = 64 * 1024;
/// The profile that is read if a file has several and none is named.
const PROFILE: &str = "default";

/// The variables by which platforms offer a role: a web identity, an ECS task, an EKS pod and an EC2 instance. Each row
/// counts only if it is complete. So the node never asks a metadata service that nobody has named.
const ROLES: [&[(&str, Setting)]; 4] = [
    &[("AWS_WEB_IDENTITY_TOKEN_FILE", Setting::WebIdentityTokenFile), ("AWS_ROLE_ARN", Setting::RoleArn)],
    &[("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", Setting::ContainerCredentialsRelativeUri)],
    &[
        ("AWS_CONTAINER_CREDENTIALS_FULL_URI", Setting::ContainerCredentialsFullUri),
        ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", Setting::ContainerAuthorizationTokenFile),
    ],
    &[("AWS_EC2_METADATA_SERVICE_ENDPOINT", Setting::MetadataEndpoint)],
];
/// Optional variables of a web identity.
const ROLE_OPTIONS: [(&str, Setting); 2] =
    [("AWS_ROLE_SESSION_NAME", Setting::RoleSessionName), ("AWS_ENDPOINT_URL_STS", Setting::StsEndpoint)];

/// The keys for signing requests to a store, or the way to a role's keys.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Keys(Vec<(Setting, Zeroizing<String>)>);

/// An error reading the keys.
#[derive(Debug, thiserror::Error)]
pub enum KeysError {
    #[error("can't read publish.keys, {path}: {error}", path = path.display())]
    Read { path: PathBuf, error: io::Error },
    #[error(transparent)]
    File(KeyFileIoError),
    #[error("{path} has no {name} in its profile '{profile}'", path = path.display())]
    NotInFile { path: PathBuf, profile: String, name: &'static str },
    #[error("publishing to a store needs keys: set {name}, or name a file in publish.keys", name = name.to_ascii_uppercase())]
    NotInEnvironment { name: &'static str },
    #[error("{0} has characters that no key has")]
    Strange(&'static str),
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
        match file {
            Some(path) => Self::of_file(path, PROFILE),
            None => Self::of_variables(|name| env::var(name).ok().filter(|value| !value.is_empty())),
        }
    }

    /// Begins a client that signs with these keys.
    pub(super) fn builder(&self) -> AmazonS3Builder {
        self.0.iter().fold(AmazonS3Builder::new(), |builder, (setting, value)| {
            builder.with_config(*setting, value.as_str())
        })
    }

    fn of_variables(variable: impl Fn(&str) -> Option<String>) -> Result<Self, KeysError> {
        let given = Self::gather(
            |name| variable(&name.to_ascii_uppercase()),
            |name| KeysError::NotInEnvironment { name },
        );
        if variable("AWS_ACCESS_KEY_ID").is_some() {
            return given;
        }

        let setting = |(name, setting): &(&str, Setting)| Some((*setting, variable(name)?.into()));
        if let Some(mut role) =
            ROLES.iter().find_map(|row| row.iter().map(setting).collect::<Option<Vec<_>>>())
        {
            role.extend(ROLE_OPTIONS.iter().filter_map(setting));
            return Ok(Self(role));
        }

        let usual =
            || Some(Path::new(&variable("HOME")?).join(".aws/credentials")).filter(|path| path.exists());
        match variable("AWS_SHARED_CREDENTIALS_FILE").map(PathBuf::from).or_else(usual) {
            Some(path) => Self::of_file(&path, variable("AWS_PROFILE").as_deref().unwrap_or(PROFILE)),
            None => given,
        }
    }

    fn of_file(path: &Path, profile: &str) -> Result<Self, KeysError> {
        let text = read_text(path, MAX_BYTES).map_err(|error| match error {
            KeyFileIoError::Read { path, error } => KeysError::Read { path, error },
            error => KeysError::File(error),
        })?;
        Self::gather(
            |name| value(&text, profile, name),
            |name| KeysError::NotInFile { path: path.into(), profile: profile.into(), name },
        )
    }

    fn gather(
        value: impl Fn(&str) -> Option<String>,
        missing: impl Fn(&'static str) -> KeysError,
    ) -> Result<Self, KeysError> {
        let mut keys = Vec::new();
        for (name, setting) in [
            ("aws_access_key_id", Setting::AccessKeyId),
            ("aws_secret_access_key", Setting::SecretAccessKey),
            ("aws_session_token", Setting::Token),
        ] {
            // All but the secret go into headers, where the library takes their characters on trust.
            let fits = |key: &str| {
                setting == Setting::SecretAccessKey || key.bytes().all(|byte| matches!(byte, b' '..=b'~'))
            };
            match value(name).map(Zeroizing::new) {
                Some(key) if fits(&key) => keys.push((setting, key)),
                Some(_) => return Err(KeysError::Strange(name)),
                None if setting == Setting::Token => {}
                None => return Err(missing(name)),
            }
        }
        Ok(Self(keys))
    }
}

/// Returns the value of a name in a profile. Lines before the first profile belong to the default one.
fn value(text: &str, wanted: &str, name: &str) -> Option<String> {
    let mut is_ours = wanted == PROFILE;
    for line in text.lines().map(str::trim) {
        if let Some(profile) = line.strip_prefix('[') {
            is_ours = profile.trim_end_matches(']').trim() == wanted;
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
        assert_eq!(value(text, PROFILE, "aws_access_key_id").as_deref(), Some("AKID"));
        assert_eq!(value(text, PROFILE, "aws_secret_access_key").as_deref(), Some("a/b+c="));
        assert_eq!(value(text, PROFILE, "aws_session_token"), None);
        assert_eq!(
            value("aws_access_key_id = plain", PROFILE, "aws_access_key_id").as_deref(),
            Some("plain")
        );
    }

    #[test]
    fn keys_come_before_roles_and_no_role_is_guessed() {
        let first = |names: &[&str]| {
            let keys = Keys::of_variables(|name| names.contains(&name).then(|| "x".into()));
            keys.ok().map(|keys| keys.0[0].0)
        };
        let all =
            ["AWS_ROLE_ARN", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
        let found = [0, 1, 2, 3, 4].map(|count| first(&all[..count]));
        assert_eq!(
            found,
            [None, None, Some(Setting::WebIdentityTokenFile), None, Some(Setting::AccessKeyId)]
        );
        assert!(matches!(Keys::of_variables(|_| Some("a\nb".into())), Err(KeysError::Strange(_))));
    }

    #[test]
    fn keys_are_not_shown() {
        let keys =
            Keys::gather(|name| Some(format!("secret {name}")), |name| KeysError::NotInEnvironment { name });
        assert_eq!(format!("{:?}", keys.unwrap()), "Keys");
    }
}
