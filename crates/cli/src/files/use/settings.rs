//! The settings in effect, as `jurat use` prints them.

use std::{
    env,
    path::{Path, PathBuf},
};

use jurat_client::without_passwords;
use jurat_log::fingerprint;
use jurat_text::names;
use jurat_trust::FederationId;
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        defaults::{Defaults, Pin},
        history::spoken_id::spoken,
        keys::public_key::PublicKey,
        output::Output,
    },
};

/// The variables that go before the file, each with the setting that it replaces.
const OVERRIDES: [(&str, &str); 4] = [
    ("JURAT_NODE", "nodes"),
    ("JURAT_POLICY", "policy"),
    ("JURAT_ATTESTOR_KEY", "key"),
    ("JURAT_FEDERATION", "federation"),
];

/// The settings, as `--json` prints them.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct UserSettings {
    /// The file with the settings, which may not exist yet.
    #[serde(serialize_with = "names::serialize")]
    config: PathBuf,
    /// The file with the key that attests.
    #[serde(serialize_with = "names::serialize_optional")]
    key: Option<PathBuf>,
    /// True if `jurat attest` publishes the names of files.
    names: bool,
    #[serde(flatten)]
    default_log: LogSettings,
    /// The logs that are pinned beside the default one.
    other_logs: Vec<LogSettings>,
}

/// The settings of one log.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct LogSettings {
    /// The file with the pinned history.
    #[serde(serialize_with = "names::serialize_optional")]
    council: Option<PathBuf>,
    /// The origin of its log.
    origin: Option<String>,
    /// The id of its network.
    network: Option<String>,
    /// Its last epoch.
    epoch: Option<u64>,
    /// The default policy. It adds its witnesses to the history, or goes before a history of another council.
    #[serde(serialize_with = "names::serialize_optional")]
    policy: Option<PathBuf>,
    /// The URLs of the nodes, without passwords.
    nodes: Vec<String>,
    /// The host and port of the proxy through which they are reached.
    proxy: Option<String>,
    /// True if their passwords may go over plain HTTP.
    insecure_http: bool,
    /// The federation that you act for.
    federation: Option<String>,
    /// The keys that you trust, as vkeys or in hex.
    trusted_keys: Vec<String>,
    /// The federations whose attestors you trust.
    trusted_federations: Vec<FederationId>,
    #[serde(skip)]
    is_witnessed: bool,
    #[serde(skip)]
    words: Vec<&'static str>,
    #[serde(skip)]
    signers: Vec<String>,
}

/// A label, its lines, and the text that stands for none.
type Row = (&'static str, Vec<String>, &'static str);

pub(super) fn print(path: &Path, defaults: &Defaults, output: Output) -> Result<(), Failure> {
    let other_logs = defaults.pins.iter().skip(1).map(|pin| LogSettings::read(pin, path));
    let settings = UserSettings {
        config: path.into(),
        key: defaults.attestor_key.clone(),
        names: defaults.names,
        default_log: LogSettings::read(&defaults.default_pin(), path)?,
        other_logs: other_logs.collect::<Result<_, _>>()?,
    };
    output.result(&settings, || describe(&settings));
    for (variable, setting) in OVERRIDES {
        if env::var_os(variable).is_some_and(|value| !value.is_empty()) {
            output.complain(&format!("{variable} overrides the {setting} in your settings, here and in every command, until you unset it"));
        }
    }
    Ok(())
}

impl LogSettings {
    fn read(pin: &Pin, config: &Path) -> Result<Self, Failure> {
        let advice =
            "'jurat use URL --network ID' restores a history, and 'jurat use --forget FILE' unpins it";
        let history = pin.history().map_err(|failure| failure.remarking(&advice))?;
        let genesis = history.as_ref().map(jurat_council::CouncilHistory::genesis);
        let trusted = pin.read_keys(config)?;
        let federations = pin.trusted_federations.iter().map(|id| format!("the attestors of {id}"));
        let nodes = pin.node.as_deref().map(without_passwords);
        Ok(Self {
            council: pin.council.clone(),
            origin: genesis.map(|genesis| genesis.origin().to_string()),
            network: genesis.map(|genesis| genesis.network().to_string()),
            epoch: history.as_ref().map(|history| history.epoch().0),
            policy: pin.policy.clone(),
            nodes: nodes.iter().flat_map(|nodes| nodes.split(',')).map(Into::into).collect(),
            proxy: pin.proxy().ok().flatten().map(|proxy| proxy.to_string()),
            insecure_http: pin.insecure_http,
            federation: pin.federation.clone(),
            is_witnessed: pin.witnessed().is_some(),
            words: genesis.map_or_default(|genesis| spoken(genesis.network())),
            signers: trusted.iter().map(describe_key).chain(federations).collect(),
            trusted_keys: trusted.into_iter().map(super::written_out).collect(),
            trusted_federations: pin.trusted_federations.clone(),
        })
    }

    fn rows(&self, [no_log, no_signer]: [&'static str; 2]) -> [Row; 9] {
        let [council, policy] = [&self.council, &self.policy].map(|path| path.as_deref().map(names::shown));
        let network = self.network.iter().cloned().chain(self.words.chunks(8).map(|line| line.join(" ")));
        let history = council.zip(self.epoch).map(|(file, epoch)| format!("{file}, up to epoch {epoch}"));
        let role = if self.is_witnessed {
            "whose witnesses must cosign too"
        } else {
            "which 'jurat verify' uses in place of a history"
        };
        let policy = policy.map(|file| format!("{file}, {role}"));
        [
            ("log", Vec::from_iter(self.origin.clone()), no_log),
            ("network", network.collect(), ""),
            ("history", Vec::from_iter(history), ""),
            ("policy", Vec::from_iter(policy), ""),
            ("nodes", self.nodes.clone(), ""),
            ("proxy", Vec::from_iter(self.proxy.clone()), ""),
            ("plain HTTP", Vec::from_iter(self.insecure_http.then(|| "may carry a password".into())), ""),
            ("you act as", Vec::from_iter(self.federation.clone()), ""),
            ("you trust", self.signers.clone(), no_signer),
        ]
    }
}

fn describe_key(public: &PublicKey) -> String {
    let name = public.name.as_ref().map_or("a key without a name", jurat_crypto::KeyName::as_str);
    format!("{}  {name}", fingerprint(&public.key))
}

fn describe(settings: &UserSettings) -> String {
    let key = Vec::from_iter(settings.key.as_deref().map(names::shown));
    let mut text = format!("settings in {}", names::shown(&settings.config));
    text += &describe_rows([("your key", key, "none: 'jurat use --key FILE' sets one")]);
    text +=
        &describe_rows([("file names", Vec::from_iter(settings.names.then(|| "are published".into())), "")]);
    text += &describe_rows(
        settings
            .default_log
            .rows(["none: 'jurat use URL' pins one", "nobody: 'jurat use --attestor VKEY' adds a signer"]),
    );
    for log in &settings.other_logs {
        let rows = log.rows(["", "nobody"]);
        text += &format!("\nalso pinned, for verifying{}", describe_rows(rows));
    }
    text
}

fn describe_rows(rows: impl IntoIterator<Item = Row>) -> String {
    let mut text = String::new();
    for (label, lines, otherwise) in rows {
        let value = if lines.is_empty() { otherwise.into() } else { lines.join("\n              ") };
        if !value.is_empty() {
            text += &format!("\n  {label:<11} {value}");
        }
    }
    text
}
