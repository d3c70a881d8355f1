//! Arguments that state who submits an operation, with which keys and until when.

use std::path::Path;

use clap::Args;
use jurat_client::time::parse_rfc3339;
use jurat_crypto::VerifyingKey;
use jurat_engine::unix_millis;
use jurat_trust::{FederationId, KeySet, NewTeam, OrderedTime, TeamId, TextError};

use crate::{
    Failure,
    shared::{
        context::Context,
        keys::{passphrase::PassphraseArguments, public_key::PublicKey, signer},
        node_dir::NodeDir,
    },
};

/// Default time for which a replaced key still works, in milliseconds. The signatures must be collected before
/// it is over.
const DEFAULT_GRACE_MS: u64 = 60 * 60 * 1000;

/// The federation that submits an operation.
#[derive(Debug, Args)]
pub(crate) struct By {
    /// The federation that you act for
    #[arg(id = By::ID, long = "as", value_name = "FEDERATION", value_parser = federation_id)]
    federation: Option<FederationId>,
}

impl By {
    /// The id by which a command is known to need a federation.
    pub(crate) const ID: &str = "acting_federation";

    pub(crate) fn federation<'a>(&'a self, context: &'a Context) -> Result<&'a FederationId, Failure> {
        context.federation(self.federation.as_ref())
    }
}

/// Arguments for the end of a key's use.
#[derive(Debug, Args)]
pub(crate) struct GraceArguments {
    /// End of the key's grace period, such as 2026-12-01T00:00:00Z [default: an hour from now for a rotated
    /// key; at once for a retired or revoked one]
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<OrderedTime>,
    /// Length of the grace period, instead of --until
    #[arg(long, value_name = "DAYS", conflicts_with = "until")]
    grace: Option<u64>,
}

impl GraceArguments {
    pub(crate) fn end(&self) -> OrderedTime {
        self.given().unwrap_or_else(|| OrderedTime(now().0.saturating_add(DEFAULT_GRACE_MS)))
    }

    /// Returns the time of `--until` if it has passed.
    pub(crate) fn past(&self) -> Option<OrderedTime> {
        self.until.filter(|until| (OrderedTime(1)..now()).contains(until))
    }

    /// Returns the end of the grace period, if the user gave one.
    pub(crate) fn given(&self) -> Option<OrderedTime> {
        self.until.or_else(|| self.grace.map(|days| now().plus_days(days)))
    }
}

/// Returns this machine's time, for deadlines. When an operation is ordered, the council's time counts.
pub(crate) fn now() -> OrderedTime {
    OrderedTime(unix_millis())
}

pub(crate) fn federation_id(text: &str) -> Result<FederationId, TextError> {
    FederationId::new(text)
}

pub(crate) fn team_id(text: &str) -> Result<TeamId, TextError> {
    TeamId::new(text)
}

/// Parses a time, or a day, which stands for its beginning in UTC.
pub(crate) fn time(text: &str) -> Result<OrderedTime, String> {
    let time = parse_rfc3339(text).or_else(|| parse_rfc3339(&format!("{text}T00:00:00Z")));
    time.map(OrderedTime).ok_or_else(|| "a time is written as 2026-11-20T08:00:00Z, or 2026-11-20".into())
}

/// Parses a [`time`] that has passed.
pub(crate) fn past_time(text: &str) -> Result<OrderedTime, String> {
    let time = time(text)?;
    if time > now() { Err(format!("{time} is in the future")) } else { Ok(time.max(OrderedTime(1))) }
}

/// Parses a public key: a vkey, 64 hex digits, another program's format, or a file with one of them. A node's directory
/// stands for its link key.
pub(crate) fn public_key(text: &str) -> Result<VerifyingKey, String> {
    let path = Path::new(text);
    if path.is_dir() {
        return match signer::open(path, &PassphraseArguments::default()) {
            Ok(link) => Ok(link.verifying_key()),
            // The key may be lost, or sealed: a parser of arguments can't see `--passphrase-file`.
            Err(failure) => NodeDir::at(path)
                .and_then(|node| node.owner_of_data())
                .ok_or_else(|| failure.message().to_owned()),
        };
    }

    let PublicKey { key, is_cosigner, .. } =
        PublicKey::read(text).map_err(|failure| failure.message().to_owned())?;
    if is_cosigner {
        return Err("this key is for cosignatures; an operation needs a key of type 0x01".into());
    }
    Ok(key)
}

/// Parses a new team, written as `board=KEY,KEY`, or as `board=2:KEY,KEY` if two of its keys must sign.
pub(crate) fn team(text: &str) -> Result<NewTeam, String> {
    let (id, keys) = text.split_once('=').ok_or("a team is written as ID=KEY,KEY or ID=2:KEY,KEY")?;
    let counted = keys.split_once(':').and_then(|(count, keys)| Some((count.parse().ok()?, keys)));
    let (threshold, keys) = counted.unwrap_or((1, keys));
    let keys: Vec<_> = keys.split(',').map(public_key).collect::<Result<_, _>>()?;
    let id = TeamId::new(id).map_err(|error| error.to_string())?;
    let keys = KeySet::new(keys, threshold).map_err(|error| format!("team {id}: {error}"))?;
    Ok(NewTeam { id, keys })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use data_encoding::HEXLOWER;
    use jurat_crypto::{KeyName, SignatureType, SigningKey, Vkey};

    use super::*;

    fn key(seed: u8) -> VerifyingKey {
        SigningKey::from_seed(&[seed; 32]).verifying_key()
    }

    fn vkey(seed: u8) -> String {
        let name = KeyName::new("lab.example/ana").unwrap();
        Vkey::new(name, SignatureType::Ed25519, key(seed)).to_string()
    }

    #[test]
    fn keys_are_vkeys_hex_or_in_a_file() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("ana.pub");
        fs::write(&file, vkey(1) + "\n").unwrap();
        let hex = HEXLOWER.encode(key(1).as_bytes());
        for text in [vkey(1), hex.clone(), file.display().to_string()] {
            assert_eq!(public_key(&text), Ok(key(1)), "{text}");
        }
        fs::write(&file, "PRIVATE+KEY+..").unwrap();
        for text in
            [&file.display().to_string(), "nobody", &hex[2..], &"0".repeat(64), dir.path().to_str().unwrap()]
        {
            assert!(public_key(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_day_begins_at_midnight() {
        assert_eq!(time("2026-11-20"), time("2026-11-20T00:00:00Z"));
        assert!(time("2026-11-20").is_ok() && time("tomorrow").is_err());
    }

    #[test]
    fn teams_have_keys_and_a_threshold() {
        let keys = |threshold| KeySet::new([key(1), key(2)], threshold).unwrap();
        let id = TeamId::new("board").unwrap();
        let one = team(&format!("board={},{}", vkey(1), vkey(2)));
        assert_eq!(one, Ok(NewTeam { id: id.clone(), keys: keys(1) }));
        assert_eq!(team(&format!("board=2:{},{}", vkey(1), vkey(2))), Ok(NewTeam { id, keys: keys(2) }));
        for wrong in
            ["board", "board=", &format!("board=3:{},{}", vkey(1), vkey(2)), &format!("={}", vkey(1))]
        {
            assert!(team(wrong).is_err(), "{wrong}");
        }
    }
}
