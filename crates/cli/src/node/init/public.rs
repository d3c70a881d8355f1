//! `jurat init` with `--key`, `--spare`, `--copy` or `--public`: a solo log that has its first keys, outlives its disk,
//! and can face the internet.

use std::{
    fs,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_config::{NodeFiles, layout, place_of_backups};
use jurat_text::names;
use jurat_trust::{FederationId, WriterMode};
use serde::Serialize;

use super::{Arguments, NewLog, copy, enrolment, keys, mail, site::Site, steps, undo::Undo};
use crate::{
    Failure,
    node::council,
    shared::{
        files,
        keys::new_passphrase,
        node_dir::{NodeDir, Settings},
        output::Output,
        writers,
    },
};

/// Name of the node's own copy of a bucket's keys.
const BUCKET_KEYS: &str = "publish.keys";
/// Maximum size of that file, in bytes.
const MAX_KEYS_BYTES: u64 = 1 << 20;

/// Arguments for a log in production.
#[derive(Debug, Args)]
#[group(conflicts_with_all = ["follow", "guest", "without_log"])]
pub(super) struct PublicArguments {
    /// Set up a public log at this URL, with known writers only and an nginx configuration. Also sets the default
    /// origin. Requires --key, --spare and --copy
    #[arg(long, value_name = "URL", value_parser = Site::parse, requires_all = ["key", "spare", "copy"])]
    public: Option<Site>,
    /// Enrol the key in this file as the first writer. Generates a key if the file is missing
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Write a new spare admin key to this file; store it on another machine
    #[arg(long, value_name = "FILE")]
    spare: Option<PathBuf>,
    /// Copy the log to an empty directory on another disk, or to a folder in an S3 bucket. Replication is synchronous
    #[arg(long, value_name = "DIR|URL")]
    copy: Option<String>,
    /// The bucket's credentials file, which the node copies [default: AWS environment variables]
    #[arg(long, value_name = "FILE", requires = "copy")]
    copy_keys: Option<PathBuf>,
    /// The bucket's region
    #[arg(long, value_name = "REGION", requires = "copy")]
    copy_region: Option<String>,
}

impl PublicArguments {
    pub(super) const fn is_given(&self) -> bool {
        self.key.is_some() || self.spare.is_some() || self.copy.is_some()
    }
}

/// The parts of a log for the public.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct PublicLog {
    /// Its public address.
    url: String,
    /// The network's id, for readers to pin.
    network: String,
    /// The federation that vouches for its writers.
    federation: FederationId,
    /// The first writer's vkey.
    writer: String,
    /// The file with the spare admin key.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    spare: PathBuf,
    /// True if the new keys are encrypted with a passphrase.
    sealed: bool,
    /// The directory or URL of the published copy.
    copy: String,
    /// The configuration for nginx.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    proxy: PathBuf,
    /// The steps that are left to do, for people.
    left_to_do: Vec<String>,
}

pub(super) fn make(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, name, base_port, public, .. } = arguments;
    let PublicArguments { public: site, key, spare, .. } = public;
    // Ctrl-C at the prompt must leave nothing behind.
    let passphrase = new_passphrase::or_ask(arguments.passphrase.read()?)?;
    let passphrase = passphrase.as_deref().map(Vec::as_slice);

    let mut undo = Undo::default();
    let places = LogPaths::make(dir, public, &mut undo)?;
    let owner = site.as_ref().map_or(name, |site| &site.host);
    let is_new = key.as_ref().is_some_and(|key| !key.exists());
    let writer = match key {
        Some(key) if is_new => Some(keys::generate(key, owner, passphrase, &mut undo)?),
        Some(key) => Some(keys::open(key, passphrase)?),
        None => None,
    };
    let admin =
        spare.as_ref().map(|spare| keys::generate(spare, owner, passphrase, &mut undo)).transpose()?;
    let origin = arguments.origin.clone().or_else(|| site.as_ref().map(Site::authority));
    let writers = arguments.writers.clone();
    let writers = if site.is_some() { writers.known_by_default() } else { writers };
    let mut made = NewLog::of(council::found_alone(dir, name, origin, *base_port, writers, passphrase)?)?;

    let copy = places.copy.as_ref().map(|dir| dir.display().to_string()).or_else(|| public.copy.clone());
    if let Some(copy) = &copy {
        configure_copy(dir, copy, public)?;
    }
    let config = NodeDir::as_written(dir)?.config;
    let node = config.read_files(passphrase).map_err(Failure::local)?;
    let genesis = node.genesis.clone();
    let proxy = dir.join(layout::PROXY);
    if let Some(site) = site {
        files::write_whole(&proxy, site.nginx(&config).as_bytes())?;
        let policy = genesis.policy(&[site.to_string()]).map_err(Failure::internal)?;
        files::write_whole(&made.policy, policy.to_string().as_bytes())?;
    }
    jurat_server::check(&config, &node).map_err(Failure::local)?;
    let is_reachable = copy::try_place(&config, output)?;
    mail::set_price(dir, &genesis.rules().work)?;

    let federation = FederationId::new(format!("fed:{name}")).map_err(Failure::internal)?;
    let again = NodeFiles {
        genesis: genesis.clone(),
        council: None,
        seed: node.seed.clone(),
        member: node.member.clone(),
    };
    enrolment::log(&config, node, &federation, admin.as_ref(), writer.as_ref())?;
    if copy.is_some() {
        copy::start(&config, again, is_reachable)?;
    }
    #[cfg(unix)]
    for further in places.further() {
        crate::shared::handover::give_named(further, &places.node, &config)?;
    }
    let writer = writer.map(|writer| writer.vkey().map(ToString::to_string)).transpose()?;
    undo.keep();

    let (network, sealed) = (genesis.network().to_string(), passphrase.is_some());
    let mut left_to_do = steps::left(&NodeDir::as_written(dir)?, spare.as_deref(), sealed);
    if writer.is_none() && genesis.writers().mode == WriterMode::Known {
        left_to_do.push(steps::enrol_writer(dir));
    }
    left_to_do.extend(site.as_ref().map(|site| steps::publish(&site.to_string(), &network, &federation)));
    let http = &made.node.http;
    let novelty = if is_new { ", which is new" } else { "" };
    let facts = [
        (
            "address",
            Some(
                site.as_ref().map_or_else(|| http.clone(), |site| format!("{site}, through nginx to {http}")),
            ),
        ),
        ("writers", Some(writers::describe(genesis.writers()))),
        (
            "enrolled",
            key.as_ref()
                .zip(writer.as_ref())
                .map(|(key, vkey)| format!("{}{novelty}: {vkey}", names::shown(key))),
        ),
        ("new keys", Some(if sealed { "encrypted with your passphrase" } else { "not encrypted" }.into())),
        ("copy", copy.clone()),
        ("tips", Some(mail::tips(dir))),
    ];
    let text = describe(&made, facts, &left_to_do);

    match (site, writer, spare.clone(), copy) {
        (Some(site), Some(writer), Some(spare), Some(copy)) => {
            let url = site.to_string();
            made.public =
                Some(PublicLog { url, network, federation, writer, spare, sealed, copy, proxy, left_to_do });
        }
        (_, writer, ..) => (made.writer, made.left_to_do) = (writer, left_to_do),
    }
    output.result(&made, || text);
    Ok(())
}

/// The real paths of a new log's directories.
struct LogPaths {
    node: PathBuf,
    /// The published copy, if that is a directory.
    copy: Option<PathBuf>,
    backups: Option<PathBuf>,
}

impl LogPaths {
    /// Makes the directories, and refuses a layout that would publish or lose a secret.
    fn make(dir: &Path, arguments: &PublicArguments, undo: &mut Undo) -> Result<Self, Failure> {
        let node = undo.make_empty_dir(dir)?;
        steps::check_service(&node)?;
        let copy = arguments.copy.as_ref().filter(|copy| !copy.contains("://"));
        let copy = copy.map(|copy| undo.make_empty_dir(copy.as_ref())).transpose()?;
        if let Some(copy) = &copy {
            check_copy_dir(copy, &node, arguments)?;
        }
        let backups = place_of_backups(dir).map(|place| undo.make_empty_dir(&place)).transpose()?;
        if backups.as_ref().zip(copy.as_ref()).is_some_and(|(backups, copy)| backups.starts_with(copy)) {
            return Err(Failure::Usage(
                "the copy would contain the daily backups, which have the node's key: give it a folder of its own".into(),
            ));
        }

        let places = Self { node, copy, backups };
        for file in arguments.key.iter().chain(&arguments.spare) {
            places.further().chain([&places.node]).try_for_each(|place| keys::check_outside(file, place))?;
        }
        Ok(places)
    }

    /// Returns the directories outside the node's own.
    fn further(&self) -> impl Iterator<Item = &PathBuf> {
        self.copy.iter().chain(&self.backups)
    }
}

fn check_copy_dir(copy: &Path, node: &Path, arguments: &PublicArguments) -> Result<(), Failure> {
    if arguments.copy_keys.is_some() || arguments.copy_region.is_some() {
        return Err(Failure::Usage(
            "--copy-keys and --copy-region are for a bucket: give --copy its URL".into(),
        ));
    }
    if copy.to_str().is_none_or(|copy| copy.contains(char::is_control)) {
        return Err(Failure::Usage(format!(
            "neither node.toml nor systemd can name the copy {}: choose a path in UTF-8 without control characters",
            names::shown(copy)
        )));
    }
    if copy.starts_with(node) {
        return Err(Failure::Usage("the copy must outlive the node's directory: choose another disk".into()));
    }
    Ok(())
}

fn configure_copy(dir: &Path, copy: &str, arguments: &PublicArguments) -> Result<(), Failure> {
    let mut settings = Settings::read(dir)?;
    settings.set("needs_backup", true)?;
    settings
        .explain("needs_backup", "Report a problem while no backup on another disk could restore the log.");
    settings.set("publish.to", copy)?;
    // A lost disk forks the log if it had entries that the copy lacks.
    settings.set("publish.synchronous", true)?;
    settings.set("publish.interval", 1)?;
    if let Some(region) = &arguments.copy_region {
        settings.set("publish.region", region)?;
    }
    if let Some(keys) = &arguments.copy_keys {
        // The service can't read a file in somebody's home.
        copy_secret(keys, dir).map_err(|error| {
            Failure::io(
                keys,
                &error,
                format!("can't copy the bucket's keys from {}: {error}", names::shown(keys)),
            )
        })?;
        settings.set("publish.keys", BUCKET_KEYS)?;
    }
    settings.write(dir)
}

fn copy_secret(from: &Path, dir: &Path) -> io::Result<()> {
    let mut keys = Vec::new();
    fs::File::open(from)?.take(MAX_KEYS_BYTES).read_to_end(&mut keys)?;
    let access = files::Access { mode: Some(0o600), replaces_link: true, ..files::Access::default() };
    files::replace(&dir.join(BUCKET_KEYS), &keys, access)
}

fn describe<const N: usize>(
    made: &NewLog,
    facts: [(&str, Option<String>); N],
    left_to_do: &[String],
) -> String {
    let mut text = format!("{} keeps the log {} alone\n", made.node.name, made.origin);
    for (label, fact) in facts {
        text.extend(fact.map(|fact| format!("  {label:<10}{}\n", fact.replace('\n', "\n          "))));
    }
    text + &steps::describe(left_to_do)
}
