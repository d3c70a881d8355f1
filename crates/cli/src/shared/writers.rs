//! Options and words for who may write to a log.

use std::net::IpAddr;

use clap::{Args, ValueEnum};
use hyper::Uri;
use jurat_client::registry_json::Query;
use jurat_log::Origin;
use jurat_trust::{FederationId, WriterMode, WriterPolicy, WriterSetting};
use serde::Deserialize;

use crate::{Failure, shared::client::Client};

/// Units of size, largest first.
const UNITS: [(&str, u64); 9] = [
    ("TiB", 1 << 40),
    ("TB", 1_000_000_000_000),
    ("GiB", 1 << 30),
    ("GB", 1_000_000_000),
    ("MiB", 1 << 20),
    ("MB", 1_000_000),
    ("KiB", 1 << 10),
    ("kB", 1_000),
    ("B", 1),
];
/// Largest allowance, in bytes. Verifiers in JavaScript must be able to read it from a genesis.
const MAX_BYTES: u64 = 1 << 50;

/// The names of the fields of [`WriterArguments`].
pub(crate) const FLAGS: [&str; 3] = ["writers", "allowance", "free_text"];

/// Arguments for the terms on which a log accepts entries.
#[derive(Debug, Clone, Default, Args)]
#[group(skip)]
pub(crate) struct WriterArguments {
    /// Who may write to the log [default for a new log: known, unless its origin and addresses are local]
    #[arg(long, value_name = "WHO")]
    writers: Option<Mode>,
    /// A daily quota: strangers=256MiB shared by all strangers, federations=1GiB per known federation, or in a
    /// proposal fed:lab=5GiB; repeatable
    #[arg(long, value_name = "WHO=SIZE", value_parser = allowance)]
    allowance: Vec<WriterSetting>,
    /// Whether strangers may log file names, predicates and operations, or only digests
    #[arg(long, value_name = "yes|no", hide_possible_values = true, value_parser = clap::builder::BoolishValueParser::new())]
    free_text: Option<bool>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Mode {
    /// Anyone, without limit
    Open,
    /// Known federations, and strangers within one shared quota
    Limited,
    /// Only federations that have a seat or were admitted
    Known,
}

impl WriterArguments {
    /// Admits only known writers, unless the user has chosen other terms.
    pub(crate) fn known_by_default(self) -> Self {
        Self { writers: self.writers.or(Some(Mode::Known)), ..self }
    }

    pub(crate) fn settings(&self) -> Vec<WriterSetting> {
        let mode = self.writers.map(|mode| match mode {
            Mode::Open => WriterMode::Open,
            Mode::Limited => WriterMode::Limited,
            Mode::Known => WriterMode::Known,
        });
        let general =
            mode.map(WriterSetting::Mode).into_iter().chain(self.free_text.map(WriterSetting::FreeText));
        general.chain(self.allowance.iter().cloned()).collect()
    }

    /// Returns the terms of a new log, which has this mode unless the user names another.
    pub(crate) fn policy(&self, mode: WriterMode) -> Result<WriterPolicy, Failure> {
        let mut policy = WriterPolicy { mode, ..WriterPolicy::default() };
        for setting in self.settings() {
            if let WriterSetting::Federation(id, _) = &setting {
                return Err(Failure::Usage(format!(
                    "a new log has allowances for 'strangers' and 'federations': set that of {id} later, by a proposal"
                )));
            }
            let is_for_strangers =
                matches!(setting, WriterSetting::Strangers(_) | WriterSetting::FreeText(_));
            if is_for_strangers && self.writers.is_none() && mode == WriterMode::Known {
                return Err(Failure::Usage(
                    "this log takes nothing from strangers: add --writers limited".into(),
                ));
            }
            policy.set(&setting);
        }

        if policy.mode == WriterMode::Open && policy != WriterPolicy::default() {
            return Err(Failure::Usage("an open log has no limits: add --writers limited".into()));
        }
        Ok(policy)
    }
}

/// Returns true if a log's origin, and the URLs or `HOST:PORT` pairs of its nodes, are all this machine's. Any other log
/// may face strangers, and keeps their words for ever.
pub(crate) fn is_local<'a>(origin: &'a Origin, addresses: impl IntoIterator<Item = &'a str>) -> bool {
    let authority = origin.as_str().split('/').next();
    authority.into_iter().chain(addresses).all(|address| {
        let Ok(address) = address.parse::<Uri>() else { return false };
        let host = address.host().unwrap_or_default().trim_matches(['[', ']']);
        host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}

fn allowance(text: &str) -> Result<WriterSetting, String> {
    let (who, size) = text.rsplit_once('=').ok_or("an allowance is written as strangers=256MiB")?;
    let bytes =
        parse_size(size).ok_or("a size is a whole number and a unit, such as 256MiB, up to 1024TiB")?;
    Ok(match who {
        "strangers" => WriterSetting::Strangers(bytes),
        "federations" => WriterSetting::Federations(bytes),
        id => WriterSetting::Federation(FederationId::new(id).map_err(|error| error.to_string())?, bytes),
    })
}

fn parse_size(text: &str) -> Option<u64> {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let number: u64 = text.strip_suffix(unit)?.parse().ok()?;
    let unit = if unit.is_empty() { "B" } else { unit.trim() };
    let (_, factor) = UNITS.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(unit))?;
    number.checked_mul(factor).filter(|bytes| *bytes <= MAX_BYTES)
}

/// Writes a size exactly, since people sign these words.
fn size(bytes: u64) -> String {
    let unit = UNITS.into_iter().find(|(_, factor)| bytes >= *factor && bytes.is_multiple_of(*factor));
    let (name, factor) = unit.unwrap_or(("B", 1));
    format!("{} {name}", bytes / factor)
}

/// Describes the terms of a log, beginning with their name.
pub(crate) fn describe(policy: WriterPolicy) -> String {
    let federations = size(policy.federations);
    match policy.mode {
        WriterMode::Open => {
            "open: anyone who reaches a node can write without limit; see docs/going-public.md".into()
        }
        WriterMode::Limited => format!(
            "limited: each known federation may write {federations} a day, and all strangers together {}{}",
            size(policy.strangers),
            if policy.free_text { "" } else { " without free text" }
        ),
        WriterMode::Known => {
            format!("known: only federations with a seat or an admission may write, {federations} a day each")
        }
    }
}

/// Describes the effect of a proposal.
pub(crate) fn settings_in_words(settings: &[WriterSetting]) -> String {
    let words = settings.iter().map(|setting| match setting {
        WriterSetting::Mode(WriterMode::Open) => "anyone may write, without limit".into(),
        WriterSetting::Mode(WriterMode::Limited) => "strangers share one daily allowance".into(),
        WriterSetting::Mode(WriterMode::Known) => "only known federations may write".into(),
        WriterSetting::FreeText(true) => "strangers may log free text".into(),
        WriterSetting::FreeText(false) => "strangers may log only digests".into(),
        WriterSetting::Strangers(bytes) => format!("the strangers' allowance is {} a day", size(*bytes)),
        WriterSetting::Federations(bytes) => {
            format!("a known federation's allowance is {} a day", size(*bytes))
        }
        WriterSetting::Federation(id, bytes) => format!("the allowance of {id} is {} a day", size(*bytes)),
    });
    words.collect::<Vec<String>>().join("; ")
}

/// Asks a member for the terms in force. Followers don't tell.
pub(crate) async fn fetch(client: &Client) -> Option<WriterPolicy> {
    #[derive(Deserialize)]
    struct Summary {
        writers: WriterPolicy,
    }
    let body = client.get(&Query::Summary.path()).await.ok()?;
    serde_json::from_slice::<Summary>(&body).ok().map(|summary| summary.writers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_name_outside_this_machine_makes_a_log_public() {
        for (origin, addresses, expected) in [
            ("localhost/council-1", &["127.0.0.1:8101", "http://[::1]:8100"][..], true),
            ("localhost:8100", &[], true),
            ("localhost.example/log", &[], false),
            ("log.example/localhost", &[], false),
            ("localhost/log", &["127.0.0.1:8101", "https://log.example"], false),
            ("localhost/log", &["a.onion:8101"], false),
        ] {
            assert_eq!(
                is_local(&Origin::new(origin).unwrap(), addresses.iter().copied()),
                expected,
                "{origin}"
            );
        }
    }

    #[test]
    fn sizes_are_read_as_they_are_written() {
        for bytes in [0, 1, 1000, 1024, 1025, 256 << 20, 3_000_000_000, MAX_BYTES] {
            assert_eq!(parse_size(&size(bytes)), Some(bytes));
        }
        for wrong in ["", "MiB", "-1", "1.5GiB", "1M", "1025TiB", "99999999999TB"] {
            assert_eq!(parse_size(wrong), None, "{wrong}");
        }
    }
}
