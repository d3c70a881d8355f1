//! `jurat init --public`: a solo log that can face the internet, and outlive its disk.

use std::{
    fs,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_server::{
    NodeFiles,
    internal::{layout, place_of_backups},
};
use jurat_trust::FederationId;
use serde::Serialize;

use super::{Arguments, Made, copy, enrolment, keys, mail, site::Site, steps, undo::Undo};
use crate::{
    Failure, names,
    node::council,
    shared::{
        advice, files,
        node_dir::{NodeDir, Settings},
        output::Output,
    },
};

/// Name of the node's own copy of a bucket's keys.
const BUCKET_KEYS: &str = "publish.keys";
/// Maximum size of that file, in bytes.
const MAX_KEYS_BYTES: u64 = 1 << 20;

/// Arguments for a log that faces the public.
#[derive(Debug, Args)]
#[group(conflicts_with_all = ["follow", "guest", "without_log"], requires_all = ["public", "key", "spare", "copy"])]
pub(super) struct PublicArguments {
    /// Set up a public log at this URL, with known writers only and an nginx configuration. Also sets the default
    /// origin. Requires --key, --spare and --copy
    #[arg(long, value_name = "URL", value_parser = Site::parse)]
    pub(super) public: Option<Site>,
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
    #[arg(long, value_name = "FILE")]
    copy_keys: Option<PathBuf>,
    /// The bucket's region
    #[arg(long, value_name = "REGION")]
    copy_region: Option<String>,
}

/// The parts of a log for the public.
#[derive(Debug, Serialize)]
pub(super) struct PublicLog {
    /// Its public address.
    pub(super) url: String,
    /// The network's id, for readers to pin.
    pub(super) network: String,
    /// The federation that vouches for its writers.
    pub(super) federation: FederationId,
    /// The first writer's vkey.
    writer: String,
    /// The file with the spare admin key.
    #[serde(serialize_with = "crate::names::serialize")]
    pub(super) spare: PathBuf,
    /// True if the new keys are encrypted with a passphrase.
    pub(super) sealed: bool,
    /// The directory or URL of the published copy.
    pub(super) copy: String,
    /// The configuration for nginx.
    #[serde(serialize_with = "crate::names::serialize")]
    pub(super) proxy: PathBuf,
    /// The steps that are left to do, for people.
    left_to_do: Vec<String>,
}

pub(super) fn make(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { dir, name, base_port, public, .. } = arguments;
    let PublicArguments { public: Some(site), key: Some(key), spare: Some(spare), copy: Some(copy), .. } =
        public
    else {
        return Err(Failure::Usage("--public needs --key, --spare and --copy".into()));
    };
    let passphrase = arguments.passphrase.read()?;
    let passphrase = passphrase.as_deref().map(Vec::as_slice);

    let mut undo = Undo::default();
    let own_dir = undo.make_empty_dir(dir)?;
    let copy_dir = if copy.contains("://") { None } else { Some(undo.make_empty_dir(copy.as_ref())?) };
    if let Some(copy_dir) = &copy_dir {
        check_copy_dir(copy_dir, &own_dir, public)?;
    }
    let backups = place_of_backups(dir).map(|place| undo.make_empty_dir(&place)).transpose()?;
    if backups.as_ref().zip(copy_dir.as_ref()).is_some_and(|(backups, copy)| backups.starts_with(copy)) {
        return Err(Failure::Usage(
            "the copy would contain the daily backups, which have the node's key: give it a folder of its own".into(),
        ));
    }
    let further_dirs = || copy_dir.iter().chain(&backups);
    for file in [key, spare] {
        further_dirs().chain([&own_dir]).try_for_each(|place| keys::check_outside(file, place))?;
    }

    let is_new = !key.exists();
    let writer = if is_new {
        keys::generate(key, &site.host, passphrase, &mut undo)?
    } else {
        keys::open(key, passphrase)?
    };
    let admin = keys::generate(spare, &site.host, passphrase, &mut undo)?;
    let origin = arguments.origin.clone().unwrap_or_else(|| site.authority());
    let writers = arguments.writers.clone().known_by_default();
    let mut made = Made::of(council::found_alone(dir, name, Some(origin), *base_port, writers, passphrase)?)?;

    let copy = copy_dir.as_ref().map_or_else(|| copy.clone(), |dir| dir.display().to_string());
    configure_copy(dir, &copy, public)?;
    let config = NodeDir::as_written(dir)?.config;
    let proxy = dir.join(layout::PROXY);
    files::write_whole(&proxy, site.nginx(&config).as_bytes())?;

    let node = config.read_files(passphrase).map_err(Failure::unreachable)?;
    jurat_server::check(&config, &node).map_err(Failure::unreachable)?;
    let is_reachable = copy::try_place(&config, output)?;
    let policy = node.genesis.policy(&[site.to_string()]).map_err(Failure::unreachable)?;
    files::write_whole(&made.policy, policy.to_string().as_bytes())?;
    mail::set_price(dir, &node.genesis.rules().work)?;
    let terms = crate::shared::writers::describe(node.genesis.writers());
    let mut log = PublicLog {
        url: site.to_string(),
        network: node.genesis.network().to_string(),
        federation: FederationId::new(format!("fed:{name}")).map_err(Failure::unreachable)?,
        writer: writer.vkey()?.to_string(),
        spare: spare.clone(),
        sealed: passphrase.is_some(),
        copy,
        proxy,
        left_to_do: Vec::new(),
    };
    let again = NodeFiles {
        genesis: node.genesis.clone(),
        council: None,
        seed: node.seed.clone(),
        member: node.member.clone(),
    };
    enrolment::log(&config, node, &log.federation, &admin, &writer)?;
    copy::start(&config, again, is_reachable)?;
    #[cfg(unix)]
    for further in further_dirs() {
        crate::shared::handover::give_named(further, &own_dir, &config)?;
    }
    undo.keep();

    log.left_to_do = steps::left(&log, &NodeDir::as_written(dir)?);
    let key = format!("{}{}", names::shown(key), if is_new { ", which is new" } else { "" });
    let text = describe(&made, &log, &terms, &key);
    made.public = Some(log);
    output.result(&made, || text);
    Ok(())
}

fn check_copy_dir(copy: &Path, node: &Path, arguments: &PublicArguments) -> Result<(), Failure> {
    if arguments.copy_keys.is_some() || arguments.copy_region.is_some() {
        return Err(Failure::Usage(
            "--copy-keys and --copy-region are for a bucket: give --copy its URL".into(),
        ));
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
            Failure::Unreachable(format!("can't copy the bucket's keys from {}: {error}", names::shown(keys)))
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

fn describe(made: &Made, log: &PublicLog, terms: &str, key: &str) -> String {
    let sealing = if log.sealed {
        "encrypted with your passphrase"
    } else {
        "not encrypted, since you gave no passphrase"
    };
    let facts = [
        ("address", format!("{}, through nginx to {}", log.url, made.node.http)),
        ("writers", terms.into()),
        ("enrolled", format!("{key}: {}", log.writer)),
        ("tips", advice::for_directory(mail::TIPS, &made.node.dir)),
        ("new keys", sealing.into()),
        ("copy", log.copy.clone()),
    ];
    let mut text = format!("{} keeps the log {} alone\n", made.node.name, made.origin);
    text.extend(facts.map(|(label, fact)| format!("  {label:<10}{fact}\n")));
    text + &steps::describe(&log.left_to_do)
}
