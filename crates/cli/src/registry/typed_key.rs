//! A federation's keys as people type them: whole, in a file, or with only as many first digits as make them
//! unique.

use data_encoding::HEXLOWER;
use jurat_client::registry_json::{AsOf, FederationShown, Query};
use jurat_crypto::VerifyingKey;
use jurat_trust::FederationId;

use super::{LEAST_DIGITS, OpenRegistry, ask_node, if_offered, short};
use crate::{Failure, client::Client, operation_arguments::public_key};

/// A key as the user typed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TypedKey {
    /// The whole key.
    Whole(VerifyingKey),
    /// Its first hex digits.
    Start(String),
}

impl TypedKey {
    /// Parses an argument.
    pub(crate) fn new(text: &str) -> Result<Self, String> {
        let is_start =
            (LEAST_DIGITS..64).contains(&text.len()) && text.bytes().all(|c| c.is_ascii_hexdigit());
        match public_key(text) {
            Ok(key) => Ok(Self::Whole(key)),
            Err(_) if is_start => Ok(Self::Start(text.to_ascii_lowercase())),
            Err(error) => Err(error),
        }
    }

    /// Returns the matching key among those of a federation's admins, teams and attestors. Replaced keys that
    /// still work count, too.
    pub(crate) fn find(&self, client: Option<Client>, of: &FederationId) -> Result<VerifyingKey, Failure> {
        let start = match self {
            Self::Whole(key) => return Ok(*key),
            Self::Start(start) => start,
        };
        let Some(client) = client else {
            return Err(Failure::Usage(format!(
                "without a node give the whole key that begins with {start}"
            )));
        };
        let shown: AsOf<FederationShown> = ask_node(&client, &Query::Federation(of.clone()))?;
        let FederationShown { admin_keys, teams, retired_keys, .. } = shown.answer;
        let in_grace = retired_keys.into_iter().filter(|retired| retired.works).map(|retired| retired.key);
        let of_teams = teams.into_iter().flat_map(|team| team.keys);
        let mut found: Vec<String> = admin_keys.into_iter().chain(of_teams).chain(in_grace).collect();
        let attestors = if_offered(OpenRegistry::Node(client).attestors(of))?;
        found.extend(attestors.into_iter().flat_map(|page| page.attestors).map(|attestor| attestor.key));
        found.retain(|key| key.starts_with(start.as_str()));
        found.sort_unstable();
        found.dedup();
        match found.as_slice() {
            [one] => {
                let bytes = HEXLOWER.decode(one.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
                let key = bytes.and_then(|bytes| VerifyingKey::from_bytes(bytes).ok());
                key.ok_or_else(|| {
                    Failure::Unreachable(format!("the node says that {one} is a key; it is not"))
                })
            }
            [] => Err(Failure::False(format!(
                "{of} uses no key {start}.. for its admins, teams or attestors; 'jurat federation show {of}' has them all"
            ))),
            several => {
                let several: Vec<&str> = several.iter().map(|key| short(key)).collect();
                Err(Failure::False(format!("{start} begins several keys: {}", several.join(", "))))
            }
        }
    }
}
