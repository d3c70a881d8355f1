//! The standing of keys, as JSON.

use data_encoding::HEXLOWER_PERMISSIVE;
use jurat_trust::{FederationId, KeyBytes, KeyRole, KeyStanding, Registry, Revoker, Voucher};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    QueryError,
    query::{PREFIX, federation_id, json, split, wrong},
    rfc3339,
};
use crate::{time::parse_rfc3339, url::escape};

/// A query about keys.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum KeyQuery {
    /// `registry/keys/HEX`: [`KeyShown`], for any key.
    Key(KeyBytes),
    /// `federations/ID/attestors?skip=N&limit=N`: an [`AttestorPage`].
    Attestors {
        /// The federation that vouches for the keys.
        federation: FederationId,
        /// Number of keys to skip.
        skip: usize,
        /// Maximum number of keys in the answer, 1 to [`MAX_PAGE`](super::MAX_PAGE).
        limit: usize,
    },
}

impl KeyQuery {
    /// Parses a path with its query string, both still escaped.
    pub fn parse(path_and_query: &str) -> Result<Self, QueryError> {
        let (segments, mut fields) = split(path_and_query)?;
        let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
        let query = match segments[..] {
            ["registry", "keys", key] => {
                let key = HEXLOWER_PERMISSIVE.decode(key.as_bytes()).ok().and_then(|key| key.try_into().ok());
                Self::Key(KeyBytes(key.ok_or_else(|| wrong("key", &"a key has 64 hex digits"))?))
            }
            ["federations", federation, "attestors"] => Self::Attestors {
                federation: federation_id("federation", federation)?,
                skip: fields.number("skip")?.unwrap_or(0),
                limit: fields.limit()?,
            },
            _ => return Err(QueryError::Unknown),
        };
        fields.finish()?;
        Ok(query)
    }

    /// Returns the path and query string of this query.
    #[must_use]
    pub fn path(&self) -> String {
        match self {
            Self::Key(key) => format!("{PREFIX}registry/keys/{key}"),
            Self::Attestors { federation, skip, limit } => {
                format!(
                    "{PREFIX}federations/{}/attestors?skip={skip}&limit={limit}",
                    escape(federation.as_str())
                )
            }
        }
    }

    /// Answers the query from a registry, as a JSON object of the type given for its variant.
    pub fn answer(&self, registry: &Registry) -> Result<Value, QueryError> {
        match self {
            Self::Key(key) => Ok(json(&KeyShown::of(registry, key))),
            Self::Attestors { federation, skip, limit } => {
                let mut keys = registry.attestors(federation)?.skip(*skip);
                let attestors = keys.by_ref().take(*limit).map(|key| KeyShown::of(registry, &key)).collect();
                let next = keys.next().map(|_| skip.saturating_add(*limit));
                Ok(json(&AttestorPage { federation: registry.voucher(federation)?, attestors, next }))
            }
        }
    }
}

/// A page of the attestors' keys of a federation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct AttestorPage {
    /// The federation that vouches for the keys. Anyone can register one.
    pub federation: Voucher,
    /// The keys, oldest first, retired ones included.
    pub attestors: Vec<KeyShown>,
    /// Value of `skip` for the next page; null on the last page.
    pub next: Option<usize>,
}

/// The holder and the standing of a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct KeyShown {
    /// The key, hex.
    pub key: String,
    /// The name that its holder chose in the request to enrol, if there was one. It is not proven.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// One of `unknown` if no federation vouches for it, `in-use`, `in-grace` or `revoked`.
    pub standing: String,
    /// The federation that vouches for the key. Anyone can register one.
    pub federation: Option<Voucher>,
    /// The key's role in its federation.
    pub role: Option<KeyRole>,
    /// Time at which the key was first rotated or revoked.
    pub revoked_at: Option<String>,
    /// Last moment at which its signatures count.
    pub grace_until: Option<String>,
    /// The author of its revocation, unless it is in use or was only rotated.
    pub revoked_by: Option<Revoker>,
    /// The revoker's claim of when the key was stolen. It invalidates no receipt.
    pub stolen_since: Option<String>,
    /// The key in use that replaced it, hex.
    pub successor: Option<String>,
}

impl KeyShown {
    /// Looks up any key, registered or not.
    #[must_use]
    pub fn of(registry: &Registry, key: &KeyBytes) -> Self {
        let name = registry.key_name(key).map(ToString::to_string);
        Self { name, ..Self::of_report(key, registry.key_report(key)) }
    }

    /// Shows a report, whether it is a registry's or follows from proven records.
    #[must_use]
    pub fn of_report(key: &KeyBytes, report: jurat_trust::KeyReport) -> Self {
        let (standing, revocation) = match report.standing {
            KeyStanding::Unknown => ("unknown", None),
            KeyStanding::InUse => ("in-use", None),
            KeyStanding::InGrace(revocation) => ("in-grace", Some(revocation)),
            KeyStanding::Revoked(revocation) => ("revoked", Some(revocation)),
        };

        Self {
            key: key.to_string(),
            name: None,
            standing: standing.into(),
            federation: report.federation,
            role: report.role,
            revoked_at: revocation.map(|revocation| rfc3339(revocation.revoked_at)),
            grace_until: revocation.map(|revocation| rfc3339(revocation.grace_until)),
            revoked_by: report.revoked_by,
            stolen_since: report.stolen_since.map(rfc3339),
            successor: report.successor.map(|key| key.to_string()),
        }
    }

    /// Returns true if the revoker claims that a thief had the key at this time.
    #[must_use]
    pub fn is_claimed_stolen_at(&self, unix_millis: u64) -> bool {
        self.stolen_since.as_deref().and_then(parse_rfc3339).is_some_and(|since| since <= unix_millis)
    }

    /// Describes the key's rotation or revocation for people, if there was one.
    #[must_use]
    pub fn revocation_in_words(&self) -> Option<String> {
        let until = self.grace_until.as_deref()?;
        let what = match (self.revoked_by, &self.federation) {
            (None, _) => "replaced by a newer key".into(),
            (Some(Revoker::Federation), Some(federation)) => {
                let what = if self.stolen_since.is_some() { "revoked as stolen" } else { "retired" };
                format!("{what} by {}", federation.id)
            }
            (Some(_), _) => "revoked by a holder of the key".into(),
        };
        let works = if self.standing == "in-grace" { "works" } else { "worked" };
        let claim = self
            .stolen_since
            .as_ref()
            .map(|since| format!("; the revoker claims that it was stolen since {since}"));
        Some(format!("{what}, {works} until {until}{}", claim.unwrap_or_default()))
    }
}
