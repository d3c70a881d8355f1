//! The settings in effect, as `jurat use` prints them.

use std::path::{Path, PathBuf};

use jurat_client::internal::without_passwords;
use jurat_log::internal::fingerprint;
use jurat_trust::FederationId;
use serde::Serialize;

use crate::{
    Failure,
    defaults::Defaults,
    history::{read_history, spoken_id::spoken},
    names,
    output::Output,
    public_key::PublicKey,
    verify::public_key,
};

/// The settings, as `--json` prints them.
#[derive(Serialize)]
struct Settings {
    /// The file with the settings, which may not exist yet.
    #[serde(serialize_with = "names::serialize")]
    config: PathBuf,
    /// The file with the pinned history.
    #[serde(serialize_with = "names::serialize_optional")]
    council: Option<PathBuf>,
    /// The origin of its log.
    origin: Option<String>,
    /// The id of its network.
    network: Option<String>,
    /// Its last epoch.
    epoch: Option<u64>,
    /// The default policy, which goes before the history.
    #[serde(serialize_with = "names::serialize_optional")]
    policy: Option<PathBuf>,
    /// The URLs of the nodes, without passwords.
    nodes: Vec<String>,
    /// The file with the key that attests.
    #[serde(serialize_with = "names::serialize_optional")]
    key: Option<PathBuf>,
    /// The federation that you act for.
    federation: Option<String>,
    /// The keys that you trust, as vkeys or in hex.
    trusted_keys: Vec<String>,
    /// The federations whose attestors you trust.
    trusted_federations: Vec<FederationId>,
}

pub(super) fn print(path: &Path, defaults: &Defaults, output: Output) -> Result<(), Failure> {
    let history = defaults.council.as_ref().map(read_history).transpose()?;
    let genesis = history.as_ref().map(jurat_member::CouncilHistory::genesis);
    let trusted = defaults.trusted_keys.iter().map(|key| public_key("trusted_keys", key.as_ref()));
    let trusted: Vec<PublicKey> = trusted.collect::<Result<_, _>>()?;
    let signers: Vec<String> = trusted.iter().map(describe_key).collect();
    let nodes = defaults.node_of_environment.as_deref().or(defaults.node.as_deref()).map(without_passwords);

    let settings = Settings {
        config: path.into(),
        council: defaults.council.clone(),
        origin: genesis.map(|genesis| genesis.origin().to_string()),
        network: genesis.map(|genesis| genesis.network().to_string()),
        epoch: history.as_ref().map(|history| history.epoch().0),
        policy: defaults.policy.clone(),
        nodes: nodes.iter().flat_map(|nodes| nodes.split(',')).map(Into::into).collect(),
        key: defaults.attestor_key.clone(),
        federation: defaults.federation.clone(),
        trusted_keys: trusted.into_iter().map(super::written_out).collect(),
        trusted_federations: defaults.trusted_federations.clone(),
    };
    let words = genesis.map(|genesis| spoken(genesis.network())).unwrap_or_default();
    output.result(&settings, || describe(&settings, &words, signers));
    Ok(())
}

fn describe_key(public: &PublicKey) -> String {
    let name = public.name.as_ref().map_or("a key without a name", jurat_crypto::KeyName::as_str);
    format!("{}  {name}", fingerprint(&public.key))
}

fn describe(settings: &Settings, words: &[&str], mut signers: Vec<String>) -> String {
    let [council, policy, key] =
        [&settings.council, &settings.policy, &settings.key].map(|path| path.as_deref().map(names::shown));
    let network = settings.network.iter().cloned().chain(words.chunks(8).map(|line| line.join(" ")));
    let history = council.zip(settings.epoch).map(|(file, epoch)| format!("{file}, up to epoch {epoch}"));
    let policy = policy.map(|file| format!("{file}, which 'jurat verify' uses in place of a history"));
    signers.extend(settings.trusted_federations.iter().map(|id| format!("the attestors of {id}")));

    let rows = [
        ("log", Vec::from_iter(settings.origin.clone()), "none: 'jurat use URL' pins one"),
        ("network", network.collect(), ""),
        ("history", Vec::from_iter(history), ""),
        ("policy", Vec::from_iter(policy), ""),
        ("nodes", settings.nodes.clone(), ""),
        ("your key", Vec::from_iter(key), "none: 'jurat use --key FILE' sets one"),
        ("you act as", Vec::from_iter(settings.federation.clone()), ""),
        ("you trust", signers, "nobody: 'jurat use --attestor VKEY' adds a signer"),
    ];
    let mut text = format!("settings in {}", names::shown(&settings.config));
    for (label, lines, otherwise) in rows {
        let value = if lines.is_empty() { otherwise.into() } else { lines.join("\n              ") };
        if !value.is_empty() {
            text += &format!("\n  {label:<11} {value}");
        }
    }
    text
}
