//! `jurat run`

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use jurat_client::key_file::KeyFileIoError;
use jurat_config::{Config, ConfigError, DataError, NodeFiles, Service, Withheld};
use jurat_crypto::KeyFileError;
use jurat_server::{Loss, Role, RunError, Startup};
use jurat_text::names;
use tokio::{
    runtime::{Builder, Runtime},
    sync::watch,
};

use crate::{
    Failure,
    node::init::steps::credential_command,
    shared::{
        advice,
        keys::passphrase::PassphraseArguments,
        logging::{start_logging, with_log_queue},
        node_data::{denied_access, hidden_damage, other_owner},
        node_dir::{NodeDir, Overrides},
        output::Output,
        signals::wait_for_stop,
    },
};

/// Time for which a node that has stopped waits for blocked calls, such as a lookup of a name or a read of the backups' disk.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Run a node until SIGTERM or Ctrl-C
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat run council/node-1")]
pub(crate) struct Arguments {
    /// The node's directory
    dir: PathBuf,
    /// Check configuration, key, genesis and data, and exit
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    overrides: Overrides,
    /// Stop when standard input ends, as it does when the starting process dies
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// Fails on a system on which no node runs.
pub(super) fn check_system() -> Result<(), Failure> {
    if cfg!(windows) {
        return Err(Failure::Usage("nodes run on Linux and macOS, not on Windows".into()));
    }
    Ok(())
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    check_system()?;
    // An operator who reads the node's log is in another working directory.
    let dir = arguments.dir.canonicalize().unwrap_or_else(|_| arguments.dir.clone());
    let run = || {
        start(arguments, &dir).map_err(|failure| failure.map(|message| advice::for_directory(&message, &dir)))
    };
    if arguments.check { run() } else { with_log_queue(run) }
}

fn start(arguments: &Arguments, dir: &Path) -> Result<(), Failure> {
    let written = NodeDir::as_written(&arguments.dir)?;
    let config = written.clone().with(&arguments.overrides)?.config;
    if arguments.overrides.outgoing_private_only {
        jurat_link::keep_private();
    }
    if arguments.overrides.vector_arithmetic == Some(false) {
        jurat_crypto::turn_off_vector_arithmetic();
    }

    let startup = Startup::new(&arguments.dir, &written.config, config.clone()).map_err(Failure::local)?;
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    start_logging(&config.log, dir)?;
    warn_of_unread_list(&written.config, &config);
    let role =
        startup.unlock(passphrase.as_deref().map(Vec::as_slice)).map_err(|error| locked(&error, dir))?;
    if arguments.check {
        Output::new(false).print(&format!("ok: configuration, key{}", check_role(&config, &role, dir)?));
        return Ok(());
    }

    let runtime = match role {
        Role::Member(_) => member_runtime()?,
        Role::Follower(_) => crate::runtime()?,
    };
    let outcome =
        until_stopped(&runtime, arguments.stop_with_stdin, |stopped| startup.run(role, stopped, |_| {}));
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    outcome.map_err(|failure| match denied_access(&config) {
        Some(denied) => failure.remarking(&denied),
        None => failure,
    })
}

/// Explains why a node can't read its files, with the remedy if the passphrase is the cause.
fn locked(error: &RunError, dir: &Path) -> Failure {
    let RunError::Data(DataError::Config(ConfigError::KeyFile(KeyFileIoError::Content {
        error: KeyFileError::PassphraseNeeded | KeyFileError::WrongPassphrase,
        ..
    }))) = error
    else {
        return Failure::local(error);
    };
    let remedy = Service::of(dir).map_or_else(
        || "give it with --passphrase-file, or in JURAT_PASSPHRASE".into(),
        |service| format!("give it to the service with '{}'", credential_command(&service)),
    );
    Failure::Passphrase(format!("{error}; {remedy}"))
}

/// Checks the files that only a member or only a follower has. Returns the end of the line that reports success.
fn check_role(config: &Config, role: &Role, dir: &Path) -> Result<String, Failure> {
    match role {
        Role::Follower(seed) => {
            let log = jurat_server::check_follower(config, seed).map_err(Failure::local)?;
            Ok(format!("; follows {log}"))
        }
        Role::Member(files) => match check(config, files, dir)? {
            Some(data) => Ok(format!(", genesis; data in {}", names::shown(&data))),
            None => {
                Output::new(false).complain(crate::shared::node_data::IF_IT_HAS_RUN);
                Ok(", genesis; no data yet".into())
            }
        },
    }
}

/// Warns of entries that were withheld before a flag or a variable moved the list.
fn warn_of_unread_list(written: &Config, used: &Config) {
    let paths = [written, used].map(Withheld::path);
    if let [Ok(unread), Ok(read)] = paths.each_ref().map(|path| Withheld::read(path))
        && let Some(index) = unread.0.keys().find(|index| !read.0.contains_key(index))
    {
        let [unread, read] = paths.map(|path| names::shown(&path));
        tracing::error!("{unread} withholds entry {index}, but this node reads {read}: move the lines there");
    }
}

/// Checks a member's files. Returns the data directory, if there is one.
fn check(config: &Config, files: &NodeFiles, dir: &Path) -> Result<Option<PathBuf>, Failure> {
    if let Some(damage) = hidden_damage(config, files) {
        return Err(Failure::Local(damage));
    }
    if crate::shared::node_data::is_write_denied(&config.data) {
        let data = names::shown(&config.data);
        return Err(Failure::Local(format!("can't write in {data}: the node's user must own its data")));
    }
    let losses = jurat_server::losses(config);
    let shows_loss = losses.iter().any(|loss| matches!(loss, Loss::Mark(_) | Loss::Index(_)));
    if !shows_loss && other_owner(config).is_none() {
        return jurat_server::check(config, files).map_err(Failure::local);
    }
    for loss in losses {
        Output::new(false).complain(&advice::for_directory(&format!("warning: {loss}"), dir));
    }
    // Opening the data on the real disk would write a new mark and checkpoint, which hides a loss, and leaves files that
    // belong to whoever checks.
    Ok(jurat_backup::examine(config, files).map_err(Failure::local)?.map(|_| config.data.clone()))
}

/// Creates the runtime of a member. It leaves one core to the driver's thread: a further worker would mostly be woken to
/// find no work.
fn member_runtime() -> Result<Runtime, Failure> {
    let chosen = std::env::var("TOKIO_WORKER_THREADS").ok().and_then(|workers| workers.parse().ok());
    let workers =
        chosen.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, |cores| cores.get() - 1));
    Builder::new_multi_thread().worker_threads(workers.max(1)).enable_all().build().map_err(Failure::local)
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
        outcome.map_err(Failure::local)
    })
}
