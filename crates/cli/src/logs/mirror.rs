//! `jurat mirror`

use std::{
    ffi::OsString,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::{Args, Subcommand};
use jurat_api::counts;
use jurat_client::{
    outgoing::{Outgoing, OutgoingConfig},
    url::check_onion,
    without_passwords,
};
use jurat_config::{LogConfig, MirrorConfig};
use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, Note, Origin, Policy, TILE_WIDTH, TileCoord, TreeSize, redaction::redacted_path,
};
use jurat_server::{LogPeers, LogShown, MAX_MIRRORS, Source, SourceError};
use jurat_store::{MirrorDir, MirrorDirError, MirroredLog, StdFs};
use jurat_text::names;
use serde::Serialize;
use tokio::sync::watch;

use crate::{
    Failure,
    shared::{history::TypedNetwork, node_dir::NodeDir, output::Output, signers},
    shared::{logging, signals},
};

/// Keep verified copies of other logs, and serve them
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Add(AddArguments),
    List(ListArguments),
    Remove(RemoveArguments),
    Sync(SyncArguments),
    Serve(ServeArguments),
}

/// Mirror a log, or change its sources; needs no restart
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat mirror add council/node-1 http://log.example /backup/log --policy log.policy\n\
    A source is the URL prefix of any server of C2SP tiles, or a directory with the same files.\n\
    The default sources are the URLs in the policy.\n\n\
    Example: jurat mirror add mirror http://127.0.0.1:8100 --council council.json --network ID\n\
    With --network, the history may come from an untrusted source."
)]
pub(crate) struct AddArguments {
    /// A node's directory, or any directory for a standalone mirror
    dir: PathBuf,
    /// The log's sources, which are read in parallel
    #[arg(value_name = "SOURCE")]
    sources: Vec<String>,
    #[command(flatten)]
    rules: RuleArguments,
    /// Keep entries even if the council erases them
    #[arg(long)]
    keep_erased: bool,
}

/// Arguments for the rule by which a log's checkpoints are accepted.
#[derive(Debug, Args)]
pub(crate) struct RuleArguments {
    /// Accept checkpoints that satisfy this policy of the log
    #[arg(short = 'p', long, value_name = "FILE", conflicts_with = "council")]
    policy: Option<PathBuf>,
    /// Follow a council's log: council.json, genesis.json, a node's URL or directory. Tracks membership changes
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: Option<OsString>,
    /// With --council, require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", requires = "council", conflicts_with = "policy", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
}

impl RuleArguments {
    /// Returns true if the user gave any of them.
    pub(crate) const fn is_given(&self) -> bool {
        self.policy.is_some() || self.council.is_some()
    }
}

/// List mirrored logs and their progress
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat mirror list council/node-1\n\
    A running node or mirror reports the health of its sources at /logs.")]
pub(crate) struct ListArguments {
    /// The node's or mirror's directory
    dir: PathBuf,
}

/// Stop mirroring a log
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat mirror remove council/node-1 log.example\n\
    The copy stays on disk, in case the log is added again; the command says where.")]
pub(crate) struct RemoveArguments {
    /// The node's or mirror's directory
    dir: PathBuf,
    /// The log's origin
    origin: String,
}

/// Bring all copies up to date once, without a running node or mirror
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat mirror sync mirror\n\
    Each log is copied to its own directory, which any web server can serve.\n\
    Exit code 1 if a log has forked, 3 if all sources of a log failed.")]
pub(crate) struct SyncArguments {
    /// The node's or mirror's directory
    dir: PathBuf,
    /// Request timeout for mirror sources
    #[arg(long, env = "JURAT_MIRROR_TIMEOUT", value_name = "SECONDS", default_value_t = MirrorConfig::default().timeout)]
    timeout: u64,
    #[command(flatten)]
    outgoing: OutgoingArguments,
}

/// Arguments for reaching the sources.
#[derive(Debug, Args)]
struct OutgoingArguments {
    /// Additional root certificates (PEM) for HTTPS
    #[arg(long, env = "JURAT_OUTGOING_ROOTS", value_name = "FILE")]
    roots: Option<PathBuf>,
}

impl OutgoingArguments {
    /// Creates the client for the sources. If the directory is a node's, its configuration is used.
    fn client(&self, dir: &Path, config: &MirrorConfig) -> Result<Outgoing, Failure> {
        let mut outgoing = OutgoingConfig::default();
        if NodeDir::exists(dir) {
            outgoing = NodeDir::in_force(dir)?.config.outgoing.of_client();
        }
        if self.roots.is_some() {
            outgoing.roots.clone_from(&self.roots);
        }
        Outgoing::new(&outgoing, config.timeout()).map_err(Failure::local)
    }
}

/// Mirror and serve logs without a node, until SIGTERM or Ctrl-C
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat mirror serve mirror --listen 127.0.0.1:8100\n\
    Serves /logs, the copies below it, /healthz and /metrics.")]
pub(crate) struct ServeArguments {
    /// The mirror's directory
    dir: PathBuf,
    /// HTTP listen address
    #[arg(long, env = "JURAT_HTTP_LISTEN", value_name = "ADDRESS")]
    listen: SocketAddr,
    /// Maximum number of HTTP connections
    #[arg(long, env = "JURAT_HTTP_MAX_CONNECTIONS", value_name = "N", default_value_t = 1024)]
    max_connections: usize,
    /// Polling interval for mirror sources
    #[arg(long, env = "JURAT_MIRROR_INTERVAL", value_name = "SECONDS", default_value_t = MirrorConfig::default().interval)]
    interval: u64,
    /// Request timeout for mirror sources
    #[arg(long, env = "JURAT_MIRROR_TIMEOUT", value_name = "SECONDS", default_value_t = MirrorConfig::default().timeout)]
    timeout: u64,
    /// Log level: error, warn, info, debug, trace, or a filter
    #[arg(long, env = "JURAT_LOG_LEVEL", value_name = "LEVEL", default_value = "info")]
    log_level: String,
    #[command(flatten)]
    outgoing: OutgoingArguments,
    /// Stop when standard input ends, as it does when the starting process dies
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
}

/// A log, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct MirrorJson {
    /// The log's origin.
    origin: String,
    /// The directory of its copy.
    #[serde(serialize_with = "names::serialize")]
    dir: PathBuf,
    /// The path at which a node or mirror serves it.
    path: String,
    /// Its sources: URLs and directories.
    sources: Vec<String>,
    /// The size of the last verified checkpoint.
    log_size: Option<u64>,
    /// The root of the last verified checkpoint, in hex.
    root: Option<String>,
    /// Only if the copy lacks the beginning of the log: the first entry that it has.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_entry: Option<u64>,
    /// The time at which the copy last grew; absent while it is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    unchanged_since: Option<String>,
    /// The network of the log's council; null if the log was added with a policy.
    network: Option<String>,
    /// The last known epoch of the followed council.
    epoch: Option<u64>,
    /// The files with evidence that the log has forked.
    #[serde(serialize_with = "names::serialize_all")]
    forks: Vec<PathBuf>,
}

pub(crate) fn run(command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Add(arguments) => add(arguments, output),
        Command::List(arguments) => {
            // A directory may have been made for a mirror that has no logs yet.
            let root =
                if arguments.dir.is_dir() { root(&arguments.dir) } else { known_root(&arguments.dir) }?;
            for log in mirror_dir(&root).logs().map_err(Failure::local)? {
                show(&root, &log.map_err(Failure::local)?, output)?;
            }
            Ok(())
        }
        Command::Remove(arguments) => {
            let origin =
                Origin::new(&*arguments.origin).map_err(|error| Failure::Usage(error.to_string()))?;
            let dir = mirror_dir(&root(&arguments.dir)?);
            let Some(copy) = dir.remove(&origin).map_err(Failure::local)? else {
                return Err(Failure::Rejected(format!("{origin} is not mirrored")));
            };
            output.say(&format!("{origin}: not mirrored any more; its copy is in {}", names::shown(&copy)));
            Ok(())
        }
        Command::Sync(arguments) => sync(arguments, output),
        Command::Serve(arguments) => logging::with_log_queue(|| serve(arguments)),
    }
}

/// Returns the directory of a node's copies, or of those of a mirror without a node.
pub(crate) fn root(dir: &Path) -> Result<PathBuf, Failure> {
    if NodeDir::exists(dir) {
        return Ok(NodeDir::confirmed(dir)?.config.mirrors);
    }
    Ok(dir.join("mirrors"))
}

/// Like [`root`], but refuses a directory that is neither a node's nor a mirror's. Otherwise a scheduled job with a
/// mistyped path would succeed for ever.
fn known_root(dir: &Path) -> Result<PathBuf, Failure> {
    let root = root(dir)?;
    if NodeDir::exists(dir) || root.try_exists().unwrap_or(true) {
        return Ok(root);
    }
    Err(Failure::NotFound(format!(
        "{} is neither a node's directory nor a mirror's: 'jurat mirror add' makes one",
        names::shown(dir)
    )))
}

pub(crate) fn mirror_dir(root: &Path) -> MirrorDir {
    MirrorDir::new(Arc::new(StdFs), root)
}

fn add(arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    // The node's settings come first, since they may forbid the request for the council.
    let root = root(&arguments.dir)?;
    let (log, council) = chosen_log(&arguments.rules, &arguments.sources)?;
    if NodeDir::exists(&arguments.dir) {
        let config = NodeDir::in_force(&arguments.dir)?.config;
        if config.own_log().map_err(Failure::local)?.as_ref() == Some(log.origin()) {
            return Err(Failure::Usage(
                "this is the log that the node itself keeps, so it needs no mirror".into(),
            ));
        }
    }
    let dir = mirror_dir(&root);
    let logs = dir.logs().map_err(Failure::local)?;
    let others = logs.iter().flatten().filter(|other| other.origin() != log.origin());
    if others.count() >= MAX_MIRRORS {
        return Err(Failure::Rejected(format!(
            "{MAX_MIRRORS} logs are mirrored already, which is the maximum"
        )));
    }
    let known = council_of(&dir, log.origin())?;
    let council = match (council, known) {
        // The mirror keeps a history that is longer than the given one.
        (Some(told), Some(known)) if known.genesis() == told.genesis() && known.epoch() > told.epoch() => {
            Some(known)
        }
        (told, _) => told,
    };
    let history = council.map_or_default(|council| council.to_json());
    dir.add(&log, history.as_bytes()).map_err(Failure::local)?;
    if arguments.keep_erased {
        dir.keep_erased(log.origin()).map_err(Failure::local)?;
    }
    if let Some(former) = logs.iter().flatten().find(|other| other.origin() == log.origin())
        && let Err(error) = (LogPeers { dir: &dir, log: &log }).drop_replaced(former.sources())
    {
        output.complain(&error.to_string());
    }
    // A disk may be mounted later, so this is no error.
    for source in
        log.sources().iter().map(Path::new).filter(|source| source.is_absolute() && !source.is_dir())
    {
        output.complain(&format!(
            "there is no directory {}; a URL begins with http:// or https://",
            names::shown(source)
        ));
    }
    show(&root, &log, output)
}

/// Returns the log that these rules apply to, read from these sources, and the history of its council if that
/// is followed.
pub(crate) fn chosen_log(
    rules: &RuleArguments,
    sources: &[String],
) -> Result<(MirroredLog, Option<CouncilHistory>), Failure> {
    let named = rules.council.as_deref().map(Path::new);
    let anchor = signers::read(rules.policy.as_deref(), named, rules.network)?
        .ok_or_else(|| Failure::Usage("say whose checkpoints are accepted: --policy or --council".into()))?;
    let (policy, council) = (anchor.present_policy()?, anchor.history().cloned());
    if let (None, Some(weakness), Some(path)) =
        (&council, policy.council_weakness(), named.or(rules.policy.as_deref()))
    {
        return Err(Failure::Rejected(format!(
            "{}: {weakness}; such a policy accepts a fork",
            names::shown(path)
        )));
    }

    let sources = absolute(sources, &policy)?;
    let log = MirroredLog::new(policy, sources).map_err(|error| match error {
        MirrorDirError::Sources(0) => {
            Failure::Usage("the policy has no URL for its log: name a source".into())
        }
        error => Failure::Usage(error.to_string()),
    })?;
    Ok((if council.is_some() { log.of_council() } else { log }, council))
}

/// Returns the council whose history is kept with a log.
fn council_of(dir: &MirrorDir, origin: &Origin) -> Result<Option<CouncilHistory>, Failure> {
    let history = dir.council(&Digest::of(origin.as_str().as_bytes())).map_err(Failure::local)?;
    // The mirroring process reports a damaged history. Here it counts as missing.
    Ok(history.and_then(|json| CouncilHistory::from_kept_json(&json).ok()))
}

/// Returns the given sources, or else those of the policy, with absolute paths.
fn absolute(sources: &[String], policy: &Policy) -> Result<Vec<String>, Failure> {
    let mut sources = sources.to_vec();
    if sources.is_empty() {
        sources = policy.log_urls().map(ToString::to_string).collect();
    }
    let absolute = |source: String| match Source::new(&source) {
        Ok(Source::Http(url)) => {
            check_onion(&url).and(jurat_client::check_private_url(&url)).map_err(Failure::Usage)?;
            // A Reticulum destination keeps the form in which the peers are listed.
            Ok(source.trim_end_matches('/').to_owned())
        }
        Ok(Source::Directory(path)) => {
            let path = std::path::absolute(path).map_err(Failure::local)?;
            path.into_os_string()
                .into_string()
                .map_err(|_| Failure::Usage(format!("{source:?} is not UTF-8")))
        }
        Err(error @ (SourceError::Scheme(_) | SourceError::Url(_))) => Err(Failure::Usage(error.to_string())),
    };
    let mut distinct: Vec<String> = Vec::new();
    for source in sources {
        let source = absolute(source)?;
        if !distinct.contains(&source) {
            distinct.push(source);
        }
    }
    Ok(distinct)
}

/// A log after `sync`, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Synced<'a> {
    #[serde(flatten)]
    log: &'a LogShown,
    /// The first entry in a copy that lacks the log's beginning; absent otherwise, and in `GET /logs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    first_entry: Option<u64>,
    /// The time at which the copy last grew; absent while it is empty, and in `GET /logs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    unchanged_since: Option<String>,
}

fn sync(arguments: &SyncArguments, output: Output) -> Result<(), Failure> {
    logging::start_logging(&LogConfig { level: "error".into(), ..LogConfig::default() }, &arguments.dir)?;
    let config = MirrorConfig { timeout: arguments.timeout, ..MirrorConfig::default() };
    let outgoing = arguments.outgoing.client(&arguments.dir, &config)?;
    let root = known_root(&arguments.dir)?;
    let say = move |what: String| output.complain(&what);
    let logs = crate::runtime()?.block_on(jurat_server::sync_mirrors(root.clone(), &config, outgoing, say));
    let logs = logs.map_err(Failure::local)?;
    for log in &logs {
        let first_entry = log.log_size.and_then(|size| first_entry(&root, &log.origin, size));
        let synced = Synced { log, first_entry, unchanged_since: unchanged_since(&root, &log.origin) };
        output.result(&synced, || {
            describe_synced(log)
                + &describe_age(synced.unchanged_since.as_deref())
                + &describe_pruned(first_entry)
        });
    }
    if let Some(log) = logs.iter().find(|log| log.forks > 0) {
        return Err(Failure::Fork(format!(
            "{} has forked: 'jurat mirror list' names the evidence",
            log.origin
        )));
    }
    // A success of an earlier run does not count.
    let has_failed = |log: &&LogShown| {
        log.error.is_some() || log.sources.iter().all(|source| source.forked || source.failures > 0)
    };
    match logs.iter().find(has_failed) {
        Some(log) => Err(Failure::unreachable(format!("{} could not be read anywhere", log.origin))),
        None => Ok(()),
    }
}

fn serve(arguments: &ServeArguments) -> Result<(), Failure> {
    if NodeDir::exists(&arguments.dir) {
        let message = "this is the directory of a node, which serves its copies itself: 'jurat run'";
        return Err(Failure::Usage(message.into()));
    }
    logging::start_logging(
        &LogConfig { level: arguments.log_level.clone(), ..LogConfig::default() },
        &arguments.dir,
    )?;
    let config = MirrorConfig { interval: arguments.interval, timeout: arguments.timeout };
    let outgoing = arguments.outgoing.client(&arguments.dir, &config)?;
    let root = root(&arguments.dir)?;
    crate::runtime()?.block_on(async {
        let (stop, stopped) = watch::channel(false);
        let signals = tokio::spawn(signals::wait_for_stop(stop, arguments.stop_with_stdin));
        let served = jurat_server::serve_mirrors(
            root,
            &config,
            outgoing,
            arguments.listen,
            arguments.max_connections,
            stopped,
        );
        let outcome = served.await;
        signals.abort();
        outcome.map_err(Failure::local)
    })
}

fn show(root: &Path, log: &MirroredLog, output: Output) -> Result<(), Failure> {
    let dir = mirror_dir(root);
    let digest = Digest::of(log.origin().as_str().as_bytes());
    let note = dir.checkpoint(&digest).map_err(Failure::local)?;
    let note = note.and_then(|note| Note::parse(&note).ok());
    let checkpoint = note.and_then(|note| Checkpoint::parse(note.text()).ok());
    let council = council_of(&dir, log.origin())?;
    let shown = MirrorJson {
        origin: log.origin().to_string(),
        dir: root.join(digest.to_string()),
        path: format!("/logs/{digest}"),
        sources: log.sources().iter().map(|source| without_passwords(source)).collect(),
        log_size: checkpoint.as_ref().map(|checkpoint| checkpoint.size().value()),
        root: checkpoint.as_ref().map(|checkpoint| checkpoint.root().to_string()),
        first_entry: checkpoint
            .as_ref()
            .and_then(|checkpoint| first_entry(root, log.origin().as_str(), checkpoint.size().value())),
        unchanged_since: unchanged_since(root, log.origin().as_str()),
        network: council.as_ref().map(|council| council.genesis().network().0.to_string()),
        epoch: council.as_ref().map(|council| council.epoch().0),
        forks: dir.forks(log.origin()).map_err(Failure::local)?,
    };
    output.result(&shown, || describe(&shown));
    Ok(())
}

/// Returns the first entry in the copy of a log of this size, if it was copied from a pruned source.
fn first_entry(root: &Path, origin: &str, size: u64) -> Option<u64> {
    let (copy, size) = (root.join(Digest::of(origin.as_bytes()).to_string()), TreeSize::new(size).ok()?);
    // A running mirror may have replaced the last, partial bundle already.
    let is_missing = |bundle: &TileCoord| {
        bundle.width() == TILE_WIDTH
            && !copy.join(bundle.path()).exists()
            && !copy.join(redacted_path(*bundle)).exists()
    };
    let missing = TileCoord::entry_tiles(size).take_while(is_missing).count();
    (missing > 0).then_some((missing * TILE_WIDTH) as u64)
}

/// Returns the time at which the copy of a log got its checkpoint. Most logs put no time in their checkpoints, so
/// only this shows that all sources are stale.
fn unchanged_since(root: &Path, origin: &str) -> Option<String> {
    let checkpoint = root.join(Digest::of(origin.as_bytes()).to_string()).join("checkpoint");
    let written = checkpoint.metadata().ok()?.modified().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
    Some(jurat_client::time::rfc3339_seconds(written.as_secs()))
}

fn describe_age(unchanged_since: Option<&str>) -> String {
    unchanged_since.map_or_else(String::new, |time| format!("\n  unchanged since {time}"))
}

fn describe_pruned(first_entry: Option<u64>) -> String {
    first_entry
        .map_or_else(String::new, |first| format!("\n  PRUNED    the copy lacks the entries before {first}"))
}

fn describe(shown: &MirrorJson) -> String {
    let mut text = format!("{}\n  copy      {}", shown.origin, names::shown(&shown.dir));
    for source in &shown.sources {
        text += &format!("\n  source    {source}");
    }
    match (&shown.log_size, &shown.root) {
        (Some(size), Some(root)) => text += &format!("\n  verified  {}, root {root}", counts::entries(size)),
        _ => text += "\n  verified  nothing yet",
    }
    text += &describe_age(shown.unchanged_since.as_deref());
    text += &describe_pruned(shown.first_entry);
    if let (Some(network), Some(epoch)) = (&shown.network, shown.epoch) {
        text += &format!("\n  council   network {network}, epoch {epoch}");
    }
    for fork in &shown.forks {
        text += &format!("\n  FORKED    {}", names::shown(fork));
    }
    text
}

fn describe_synced(log: &LogShown) -> String {
    let mut text = match log.log_size {
        Some(size) => format!("{}: {}", log.origin, counts::entries(size)),
        None => format!("{}: nothing yet", log.origin),
    };
    if let Some(error) = &log.error {
        text += &format!("\n  {error}");
    }
    for source in &log.sources {
        match &source.last_error {
            Some(error) => text += &format!("\n  {}: {error}", source.source),
            None => {
                let as_of = source.as_of.as_ref().map(|time| format!(", as of {time}"));
                text += &format!("\n  {}: ok{}", source.source, as_of.unwrap_or_default());
            }
        }
    }
    text
}
