//! `jurat run`

use std::{
    ffi::OsStr,
    io::{self, IsTerminal, Read},
    net::SocketAddr,
    path::{Path, PathBuf},
};

use clap::{Args, FromArgMatches as _};
use jurat_client::url::check_peer;
use jurat_member::PeerAddress;
use jurat_server::{Config, LogConfig, LogFormat, Loss, NodeFiles};
use tokio::{
    runtime::{Builder, Runtime},
    sync::{oneshot, watch},
};
use tracing_subscriber::{
    Layer as _,
    filter::{LevelFilter, Targets},
    fmt,
    layer::SubscriberExt as _,
    util::SubscriberInitExt as _,
};

use crate::{
    Failure, names,
    shared::{
        keys::passphrase::PassphraseArguments,
        node_data::{denied_access, hidden_damage, other_owner},
        output::Output,
    },
};

/// Run a node until SIGTERM or Ctrl-C
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat run council/node-1")]
pub(crate) struct Arguments {
    /// The node's directory, with its node.toml
    dir: PathBuf,
    /// Check configuration, key, genesis and data, and stop
    #[arg(long)]
    check: bool,
    /// Where to listen for HTTP
    #[arg(long, env = "JURAT_HTTP_LISTEN", value_name = "ADDRESS")]
    http_listen: Option<SocketAddr>,
    /// Maximum number of HTTP connections
    #[arg(long, env = "JURAT_HTTP_MAX_CONNECTIONS", value_name = "N")]
    http_max_connections: Option<usize>,
    /// Seconds that a submission waits for its receipt
    #[arg(long, env = "JURAT_HTTP_RECEIPT_TIMEOUT", value_name = "SECONDS")]
    http_receipt_timeout: Option<u64>,
    /// Seconds that a submission waits while the council has no quorum
    #[arg(long, env = "JURAT_HTTP_NO_QUORUM_TIMEOUT", value_name = "SECONDS")]
    http_no_quorum_timeout: Option<u64>,
    /// The first entry that is published; tiles that end before it are not served
    #[arg(long, env = "JURAT_HTTP_MINIMUM_INDEX", value_name = "INDEX")]
    http_minimum_index: Option<u64>,
    /// A policy that the served checkpoint must satisfy: witnesses that it lists with a URL are asked to
    /// cosign
    #[arg(long, env = "JURAT_HTTP_CHECKPOINT_POLICY", value_name = "FILE")]
    http_checkpoint_policy: Option<PathBuf>,
    /// Where to listen for links
    #[arg(long, env = "JURAT_PEER_LISTEN", value_name = "ADDRESS")]
    peer_listen: Option<SocketAddr>,
    /// Where to reach a member, NAME=HOST:PORT; may be given several times
    #[arg(long, env = "JURAT_PEER_ADDRESSES", value_delimiter = ',', value_name = "NAME=HOST:PORT")]
    peer_address: Vec<String>,
    /// Where the other members reach this node now, if that has changed: they are told
    #[arg(long, env = "JURAT_PEER_ANNOUNCE", value_name = "HOST:PORT", value_parser = peer_address)]
    peer_announce: Option<PeerAddress>,
    /// The network's genesis
    #[arg(long, env = "JURAT_GENESIS", value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// The node's key file
    #[arg(short = 'k', long, env = "JURAT_KEY", value_name = "FILE")]
    key: Option<PathBuf>,
    /// Where the node keeps its data
    #[arg(long, env = "JURAT_DATA", value_name = "DIR")]
    data: Option<PathBuf>,
    /// Where its witness keeps what it cosigned for other logs
    #[arg(long, env = "JURAT_WITNESS", value_name = "DIR")]
    witness: Option<PathBuf>,
    /// Where the node keeps copies of other logs
    #[arg(long, env = "JURAT_MIRRORS", value_name = "DIR")]
    mirrors: Option<PathBuf>,
    /// Seconds after which the sources of mirrored logs are asked again
    #[arg(long, env = "JURAT_MIRROR_INTERVAL", value_name = "SECONDS")]
    mirror_interval: Option<u64>,
    /// Seconds that a source of a mirrored log may take for an answer
    #[arg(long, env = "JURAT_MIRROR_TIMEOUT", value_name = "SECONDS")]
    mirror_timeout: Option<u64>,
    /// Root certificates (PEM) that are trusted for https, besides those of the machine
    #[arg(long, env = "JURAT_OUTGOING_ROOTS", value_name = "FILE")]
    outgoing_roots: Option<PathBuf>,
    /// Maximum number of bulletins per topic
    #[arg(long, env = "JURAT_BULLETINS_PER_TOPIC", value_name = "N")]
    bulletins_per_topic: Option<usize>,
    /// Maximum number of bulletins
    #[arg(long, env = "JURAT_BULLETINS_TOTAL", value_name = "N")]
    bulletins_total: Option<usize>,
    /// Maximum size of all bulletins, in MiB
    #[arg(long, env = "JURAT_BULLETINS_TOTAL_MIB", value_name = "MIB")]
    bulletins_total_mib: Option<usize>,
    /// Maximum number of unread messages from people who are not members; 0 to take none
    #[arg(long, env = "JURAT_MAIL_FROM_ANYBODY", value_name = "N")]
    mail_from_anybody: Option<usize>,
    /// Cost of such a message without congestion: zero bits or attempts, as the network counts [default:
    /// several seconds of one processor]
    #[arg(long, env = "JURAT_MAIL_EFFORT", value_name = "EFFORT")]
    mail_effort: Option<u32>,
    /// Maximum size of a file in a message, post or answer, in MiB
    #[arg(long, env = "JURAT_MAIL_FILE_MIB", value_name = "MIB")]
    mail_file_mib: Option<std::num::NonZeroU32>,
    /// Days after which a message that was read is erased; 0 to erase it at once
    #[arg(long, env = "JURAT_MAIL_KEEP_READ_DAYS", value_name = "DAYS")]
    mail_keep_read_days: Option<u32>,
    /// Tell members when their messages were read
    #[arg(long, env = "JURAT_MAIL_READ_RECEIPTS", value_name = "BOOL")]
    mail_read_receipts: Option<bool>,
    /// Where to listen for the owner's HTTP requests, which need a token: a loopback address
    #[arg(long, env = "JURAT_OWNER_LISTEN", value_name = "ADDRESS")]
    owner_listen: Option<SocketAddr>,
    /// A SOCKS5 proxy through which all connections to others go; without it the node does not start
    #[arg(long, visible_alias = "proxy", env = "JURAT_OUTGOING_PROXY", hide_env_values = true, value_name = "ADDRESS", value_parser = crate::shared::network::NodeProxy)]
    outgoing_proxy: Option<SocketAddr>,
    /// Refuse all addresses but onion, Reticulum and loopback ones
    #[arg(long, env = "JURAT_OUTGOING_PRIVATE_ONLY")]
    outgoing_private_only: bool,
    /// Check attestations with Jurat's own curve arithmetic, which is faster than curve25519-dalek [default: true]
    #[arg(long, env = "JURAT_VECTOR_ARITHMETIC", value_name = "BOOL")]
    vector_arithmetic: Option<bool>,
    /// What to log: error, warn, info, debug, trace, or a filter
    #[arg(long, env = "JURAT_LOG_LEVEL", value_name = "LEVEL")]
    log_level: Option<String>,
    /// How to log
    #[arg(long, env = "JURAT_LOG_FORMAT", value_name = "FORMAT")]
    log_format: Option<LogFormat>,
    /// Stop when standard input ends, as it does when the starting process dies
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

fn peer_address(text: &str) -> Result<PeerAddress, String> {
    check_peer(text)?;
    PeerAddress::new(text).map_err(|error| error.to_string())
}

impl Arguments {
    /// Returns the configuration in the file, with the changes by flags and the environment.
    fn config(&self) -> Result<Config, Failure> {
        let mut config = Config::read(&self.dir).map_err(Failure::unreachable)?;
        set(&mut config.http.listen, self.http_listen.as_ref());
        set(&mut config.http.max_connections, self.http_max_connections.as_ref());
        set(&mut config.http.receipt_timeout, self.http_receipt_timeout.as_ref());
        set(&mut config.http.no_quorum_timeout, self.http_no_quorum_timeout.as_ref());
        set(&mut config.http.minimum_index, self.http_minimum_index.as_ref());
        if self.http_checkpoint_policy.is_some() {
            config.http.checkpoint_policy.clone_from(&self.http_checkpoint_policy);
        }
        if let Some(peer) = &mut config.peer {
            set(&mut peer.listen, self.peer_listen.as_ref());
            peer.announce = self.peer_announce.clone().or(peer.announce.take());
        } else if self.peer_listen.is_some() || self.peer_announce.is_some() || !self.peer_address.is_empty()
        {
            return Err(Failure::Usage("this node follows a log, and has no links to members".into()));
        }
        set(&mut config.genesis, self.genesis.as_ref());
        set(&mut config.key, self.key.as_ref());
        set(&mut config.data, self.data.as_ref());
        set(&mut config.witness, self.witness.as_ref());
        set(&mut config.mirrors, self.mirrors.as_ref());
        set(&mut config.mirror.interval, self.mirror_interval.as_ref());
        set(&mut config.mirror.timeout, self.mirror_timeout.as_ref());
        if self.outgoing_proxy.is_some() {
            config.outgoing.proxy = self.outgoing_proxy;
        }
        if self.outgoing_roots.is_some() {
            config.outgoing.roots.clone_from(&self.outgoing_roots);
        }
        set(&mut config.bulletins.per_topic, self.bulletins_per_topic.as_ref());
        set(&mut config.bulletins.total, self.bulletins_total.as_ref());
        set(&mut config.bulletins.total_mib, self.bulletins_total_mib.as_ref());
        set(&mut config.mail.from_anybody, self.mail_from_anybody.as_ref());
        config.mail.effort = self.mail_effort.or(config.mail.effort);
        set(&mut config.mail.keep_read_days, self.mail_keep_read_days.as_ref());
        set(&mut config.mail.read_receipts, self.mail_read_receipts.as_ref());
        config.owner.listen = self.owner_listen.or(config.owner.listen);
        set(&mut config.log.level, self.log_level.as_ref());
        set(&mut config.log.format, self.log_format.as_ref());
        for pair in &self.peer_address {
            let Some((name, address)) = pair.split_once('=') else {
                return Err(Failure::Usage(format!("--peer-address takes NAME=HOST:PORT, not {pair:?}")));
            };
            check_peer(address).map_err(|error| Failure::Usage(format!("--peer-address {name}: {error}")))?;
            let peer = config.peer.iter_mut();
            peer.for_each(|peer| drop(peer.addresses.insert(name.into(), address.into())));
        }
        Ok(config)
    }
}

/// Returns the configuration with which `jurat run` would start in this environment.
pub(crate) fn config_in_environment(dir: &Path) -> Result<Config, Failure> {
    let command = crate::without_empty_variables(Arguments::augment_args(clap::Command::new("run")));
    let arguments = command
        .try_get_matches_from([OsStr::new("run"), OsStr::new("--"), dir.as_os_str()])
        .and_then(|matches| Arguments::from_arg_matches(&matches))
        .map_err(|error| {
            let reason = error.to_string();
            Failure::False(format!(
                "a variable keeps the node from starting: {}",
                reason.lines().next().unwrap_or_default()
            ))
        })?;
    arguments.config()
}

fn set<T: Clone>(field: &mut T, value: Option<&T>) {
    if let Some(value) = value {
        field.clone_from(value);
    }
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if cfg!(windows) {
        return Err(Failure::Usage("nodes run on Linux and macOS, not on Windows".into()));
    }
    let config = arguments.config()?;
    if arguments.outgoing_private_only {
        jurat_client::internal::keep_private();
    }
    let later = jurat_server::internal::LaterSettings::read(&arguments.dir).map_err(Failure::unreachable)?;
    later.check_data(&arguments.dir, &config).map_err(Failure::unreachable)?;
    if let Some(mib) = arguments.mail_file_mib.or(later.file_mib) {
        jurat_server::internal::limit_files(mib);
    }
    if arguments.vector_arithmetic == Some(false) {
        jurat_crypto::internal::turn_off_vector_arithmetic();
    }
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let passphrase = passphrase.as_ref().map(|passphrase| passphrase.as_slice());
    if config.follow.is_some() {
        let seed = config.read_seed(passphrase).map_err(Failure::unreachable)?;
        start_logging(&config.log)?;
        config.warn_of_mistakes();
        if arguments.check {
            let log = jurat_server::check_follower_with_key(&config, &seed).map_err(Failure::unreachable)?;
            Output::new(false).print(&format!("ok: configuration, key; follows {log}"));
            return Ok(());
        }
        let with_stdin = arguments.stop_with_stdin;
        return until_stopped(&crate::runtime()?, with_stdin, |stopped| {
            jurat_server::internal::run_follower_with(config, later, seed, stopped, |_| {})
        });
    }
    let files = config.read_files(passphrase).map_err(Failure::unreachable)?;
    start_logging(&config.log)?;
    config.warn_of_mistakes();
    if arguments.check {
        let data = check(&config, &files)?;
        if data.is_none() {
            Output::new(false).complain(crate::shared::node_data::IF_IT_HAS_RUN);
        }
        let data = data.map_or("no data yet".into(), |data| format!("data in {}", names::shown(&data)));
        Output::new(false).print(&format!("ok: configuration, key, genesis; {data}"));
        return Ok(());
    }
    // The node's directory may be read-only, which is no reason to stop.
    if later.needs_data
        && let Err(error) = crate::shared::node_data::move_new_data(&arguments.dir, &config, &files)
    {
        Output::new(false)
            .complain(&format!("a start without this log's data would not be noticed: {error}"));
    }
    until_stopped(&member_runtime()?, arguments.stop_with_stdin, |stopped| {
        jurat_server::internal::run_with(config.clone(), later, files, stopped, |_| {})
    })
    .map_err(|failure| match denied_access(&config) {
        Some(denied) => failure.map(|message| format!("{message}; {denied}")),
        None => failure,
    })
}

/// Checks a member's files. Returns the data directory, if there is one.
fn check(config: &Config, files: &NodeFiles) -> Result<Option<PathBuf>, Failure> {
    if let Some(damage) = hidden_damage(config, files) {
        return Err(Failure::Unreachable(damage));
    }
    if crate::shared::node_data::is_write_denied(&config.data) {
        let data = names::shown(&config.data);
        return Err(Failure::Unreachable(format!(
            "can't write in {data}: the node's user must own its data"
        )));
    }
    let losses = jurat_server::losses(config);
    let shows_loss = losses.iter().any(|loss| matches!(loss, Loss::Mark(_) | Loss::Index(_)));
    if !shows_loss && other_owner(config).is_none() {
        return jurat_server::check(config, files).map_err(Failure::unreachable);
    }
    for loss in losses {
        Output::new(false).complain(&format!("warning: {loss}"));
    }
    // Opening the data on the real disk would write a new mark and checkpoint, which hides a loss, and leaves files that
    // belong to whoever checks.
    Ok(jurat_server::examine(config, files).map_err(Failure::unreachable)?.map(|_| config.data.clone()))
}

/// Creates the runtime of a member. It leaves one core to the driver's thread: a further worker would mostly be woken to
/// find no work.
fn member_runtime() -> Result<Runtime, Failure> {
    let chosen = std::env::var("TOKIO_WORKER_THREADS").ok().and_then(|workers| workers.parse().ok());
    let workers =
        chosen.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, |cores| cores.get() - 1));
    Builder::new_multi_thread()
        .worker_threads(workers.max(1))
        .enable_all()
        .build()
        .map_err(Failure::unreachable)
}

/// Runs a future until a signal comes.
fn until_stopped<F: Future<Output = Result<(), jurat_server::RunError>>>(
    runtime: &Runtime,
    with_stdin: bool,
    run: impl FnOnce(watch::Receiver<bool>) -> F,
) -> Result<(), Failure> {
    runtime.block_on(async {
        let (stop, stopped) = watch::channel(false);
        let signals = tokio::spawn(wait_for_stop(stop, with_stdin));
        let outcome = Box::pin(run(stopped)).await;
        signals.abort();
        outcome.map_err(Failure::unreachable)
    })
}

pub(crate) fn start_logging(config: &LogConfig) -> Result<(), Failure> {
    // Reporting a failed write would panic once the terminal has hung up.
    let layer =
        fmt::layer().log_internal_errors(false).with_writer(io::stderr).with_ansi(io::stderr().is_terminal());
    let layer = match config.format {
        LogFormat::Text => layer.with_target(false).boxed(),
        LogFormat::Json => layer.json().boxed(),
    };
    tracing_subscriber::registry().with(layer.with_filter(log_filter(&config.level)?)).init();
    Ok(())
}

/// Parses a log level, or levels by the module that writes a line.
pub(crate) fn log_filter(level: &str) -> Result<Targets, Failure> {
    // The module `jurat::runtime` consists of three crates.
    let expand = |directive: &str| {
        let Some(rest) =
            directive.strip_prefix("jurat::runtime").or_else(|| directive.strip_prefix("jurat_server"))
        else {
            return directive.to_owned();
        };
        let http = rest.strip_prefix("::http").unwrap_or(rest);
        format!("jurat_server{rest},jurat_engine{rest},jurat_http{http}")
    };
    let mut directives: Vec<String> = level.split(',').map(expand).collect();
    // A mistyped level is a valid name of a module, and would silence everything else, alarms too.
    if !level.contains([',', '=', ':'])
        && !level.starts_with("jurat")
        && level.parse::<LevelFilter>().is_err()
    {
        Output::new(false)
            .complain(&format!("{level:?} is none of error, warn, info, debug and trace: using info"));
        directives.push("info".into());
    }
    let targets = directives.join(",").parse();
    targets.map_err(|error| Failure::Usage(format!("log level {level:?}: {error}")))
}

pub(crate) fn wait_for_stop(stop: watch::Sender<bool>, with_stdin: bool) -> impl Future<Output = ()> {
    // The node may answer requests before the task of this future first runs.
    let interrupted = interrupted();
    #[cfg(unix)]
    ignore_hangups();
    async move {
        tokio::select! {
            () = interrupted => {}
            () = stdin_ends(), if with_stdin => {}
        }
        let _ = stop.send(true);
    }
}

/// Survives SIGHUP, which operators and logrotate send out of habit. systemd takes death by it for a clean stop, and
/// would not restart the node.
#[cfg(unix)]
fn ignore_hangups() {
    use tokio::signal::unix::{SignalKind, signal};
    let Ok(mut hangups) = signal(SignalKind::hangup()) else { return };
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            tracing::info!("SIGHUP is ignored: restart the process to apply a new configuration");
        }
    });
}

/// Waits for SIGTERM or SIGINT. They are caught from this call on, not only once the future is awaited.
#[cfg(unix)]
pub(crate) fn interrupted() -> impl Future<Output = ()> {
    use tokio::signal::unix::{SignalKind, signal};
    let signals = (signal(SignalKind::terminate()), signal(SignalKind::interrupt()));
    async move {
        let (Ok(mut term), Ok(mut int)) = signals else {
            // Without handlers the default applies: the process ends at once.
            return std::future::pending().await;
        };
        tokio::select! {
            _ = term.recv() => {}
            _ = int.recv() => {}
        }
    }
}

/// Waits for Ctrl-C.
#[cfg(not(unix))]
pub(crate) async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Waits for the end of standard input, on a thread of its own: tokio can't give up reading it, so the process
/// would outlive the node that a signal stopped.
async fn stdin_ends() {
    let (ended, end) = oneshot::channel();
    std::thread::spawn(move || {
        let mut bytes = [0; 64];
        while matches!(io::stdin().read(&mut bytes), Ok(read) if read > 0) {}
        let _ = ended.send(());
    });
    let _ = end.await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_a_level_or_names_modules() {
        use tracing::Level;
        let shows =
            |filter: &str, target: &str| log_filter(filter).unwrap().would_enable(target, &Level::DEBUG);
        assert!(shows("debug", "jurat_server::http") && !shows("info", "jurat_server::http"));
        for filter in ["jurat=debug", "warn,jurat::runtime::http=debug", "jurat_server=debug"] {
            assert!(shows(filter, "jurat_server::http") && !shows(filter, "hyper"), "{filter}");
            assert!(shows(filter, "jurat_http::server"), "{filter}");
        }
        assert!(shows("jurat::runtime::link=debug", "jurat_engine::link::connections"));
        assert!(log_filter("loud").is_ok_and(|filter| filter.would_enable("jurat_server", &Level::INFO)));
        assert!(log_filter("jurat=loud").is_err());
    }
}
