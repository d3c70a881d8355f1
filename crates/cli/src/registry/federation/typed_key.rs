//! A federation's keys as people type them: whole, in a file, or by the beginning of a fingerprint or of the key.

use std::path::Path;

use jurat_client::registry_json::{AsOf, FederationShown, Query};
use jurat_crypto::VerifyingKey;
use jurat_text::Command;
use jurat_trust::FederationId;

use crate::{
    Failure,
    registry::federation::RequestFile,
    shared::{
        client::Client,
        keys::key_names::{fingerprint_of, key_of_hex},
        operation_arguments::public_key,
        registry::{LEAST_DIGITS, OpenRegistry, ask_node},
    },
};

/// A key as the user typed it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TypedKey {
    /// The whole key.
    Whole(VerifyingKey),
    /// The first hex digits of its fingerprint, or of the key itself.
    Start(String),
}

impl TypedKey {
    /// Parses an argument.
    pub(crate) fn new(text: &str) -> Result<Self, String> {
        if let Some(file) = RequestFile::read(Path::new(text))? {
            return Ok(Self::Whole(file.request.key));
        }

        let digits = text.replace(' ', "").to_ascii_lowercase();
        let is_start =
            (LEAST_DIGITS..64).contains(&digits.len()) && digits.bytes().all(|c| c.is_ascii_hexdigit());
        match public_key(text) {
            Ok(key) => Ok(Self::Whole(key)),
            Err(_) if is_start => Ok(Self::Start(digits)),
            Err(error) => Err(format!("{error}; 'jurat federation show' lists the fingerprints")),
        }
    }

    /// Returns the matching key among those of a federation's admins, teams and attestors. Former keys
    /// count too, since a theft is often discovered later.
    pub(crate) fn find(&self, client: Option<Client>, of: &FederationId) -> Result<VerifyingKey, Failure> {
        let start = match self {
            Self::Whole(key) => return Ok(*key),
            Self::Start(start) => start,
        };
        let Some(client) = client else {
            return Err(Failure::Usage(format!("without a node give the whole key in place of {start}")));
        };
        let shown: AsOf<FederationShown> = ask_node(&client, &Query::Federation(of.clone()))?;
        let FederationShown { admin_keys, teams, retired_keys, .. } = shown.answer;
        let former = retired_keys.into_iter().map(|retired| retired.key);
        let of_teams = teams.into_iter().flat_map(|team| team.keys);
        let mut found: Vec<String> = admin_keys.into_iter().chain(of_teams).chain(former).collect();
        let attestors = OpenRegistry::Node(client).attestors(of)?.answer.attestors;
        found.extend(attestors.into_iter().map(|attestor| attestor.key));
        found.retain(|key| key.starts_with(start) || fingerprint_of(key).replace(' ', "").starts_with(start));
        found.sort_unstable();
        found.dedup();
        match found.as_slice() {
            [one] => key_of_hex(one)
                .ok_or_else(|| Failure::BadResponse(format!("the node says that {one} is a key; it is not"))),
            [] => Err(Failure::Rejected(format!(
                "{of} uses no key {start}.. for its admins, teams or attestors; this lists them all:{}",
                Command::new("jurat federation show").operand(of, "FEDERATION").line()
            ))),
            several => {
                let several: Vec<_> = several.iter().map(|key| fingerprint_of(key)).collect();
                Err(Failure::Rejected(format!("{start} begins several keys: {}", several.join(", "))))
            }
        }
    }
}
