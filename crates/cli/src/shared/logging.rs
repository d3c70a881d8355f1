//! The log on standard error.
//!
//! A write there blocks while the reader stalls, as a container runtime or a journal can. So a server logs through a
//! bounded queue, and drops lines once that is full. Other commands write directly, and drop nothing.

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    io::{self, IsTerminal as _, Write},
    mem,
    panic::{self, AssertUnwindSafe},
    path::Path,
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc,
    },
    thread,
    time::Duration,
};

use jurat_config::{LogConfig, LogFormat};
use jurat_server::DROPPED_LOG_LINES;
use tracing_appender::non_blocking::{NonBlocking, NonBlockingBuilder};
use tracing_subscriber::{
    Layer as _,
    filter::{LevelFilter, Targets},
    fmt,
    layer::SubscriberExt as _,
    util::SubscriberInitExt as _,
};

use crate::{
    Failure,
    shared::output::{Output, log::LogFields},
};

/// Maximum number of lines that wait for the reader.
const QUEUE_LINES: usize = 8_192;
/// Time for which a server that has ended waits for the reader.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which it checks whether the queue is empty.
const DRAIN_POLL: Duration = Duration::from_millis(2);

/// The queue, in the process of a server.
static QUEUE: OnceLock<NonBlocking> = OnceLock::new();
/// Number of lines that were offered to the queue.
static OFFERED_LINES: AtomicU64 = AtomicU64::new(0);
/// Number of lines that have left the queue.
static WRITTEN_LINES: AtomicU64 = AtomicU64::new(0);

/// Runs a server whose log lines, panics and last error never wait for the reader of standard error.
pub(crate) fn with_log_queue(serve: impl FnOnce() -> Result<(), Failure>) -> Result<(), Failure> {
    QUEUE.get_or_init(|| {
        let builder = NonBlockingBuilder::default().buffered_lines_limit(QUEUE_LINES).thread_name("log");
        let (queue, guard) = builder.finish(QueueOutlet);
        // If the queue is full, the guard's drop prints to standard output, which is often the same pipe.
        mem::forget(guard);
        queue
    });
    panic::set_hook(Box::new(|panic| {
        // A damaged database gets a message of its own.
        if !jurat_store::is_catching_damage() {
            let trace =
                Some(Backtrace::capture()).filter(|trace| trace.status() == BacktraceStatus::Captured);
            let trace = trace.map_or_default(|trace| trace.to_string());
            let text = format!("thread '{}' {panic}\n{trace}", thread::current().name().unwrap_or("unnamed"));
            let _ = LogWriter.write(text.as_bytes());
        }
    }));

    let outcome = panic::catch_unwind(AssertUnwindSafe(serve));
    drain(outcome.as_ref().ok().and_then(|ended| Some(ended.as_ref().err()?.message().to_owned())));
    // The reason is printed by now, or it would block.
    outcome
        .unwrap_or_else(|panic| panic::resume_unwind(panic))
        .map_err(|failure| failure.map(|_| String::new()))
}

/// Waits for a while until the reader has the queued lines, and then the `reason` for a failure.
fn drain(reason: Option<String>) {
    let (done, drained) = mpsc::channel();
    thread::spawn(move || {
        while WRITTEN_LINES.load(Relaxed) + DROPPED_LOG_LINES.load(Relaxed) < OFFERED_LINES.load(Relaxed) {
            thread::sleep(DRAIN_POLL);
        }
        Output::new(false).complain_of(reason);
        let _ = done.send(());
    });
    let _ = drained.recv_timeout(DRAIN_TIMEOUT);
}

/// Takes one line with each call, as `tracing` writes them.
struct LogWriter;

impl Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match QUEUE.get() {
            Some(queue) => {
                OFFERED_LINES.fetch_add(1, Relaxed);
                queue.clone().write_all(line)?;
                DROPPED_LOG_LINES.fetch_max(queue.error_counter().dropped_lines() as u64, Relaxed);
            }
            None => io::stderr().write_all(line)?,
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Standard error, as the queue's thread writes to it.
struct QueueOutlet;

impl Write for QueueOutlet {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let written = io::stderr().write_all(line);
        WRITTEN_LINES.fetch_add(1, Relaxed);
        written.map(|()| line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Starts the log of the node or mirror in a directory.
pub(crate) fn start_logging(config: &LogConfig, dir: &Path) -> Result<(), Failure> {
    // Reporting a failed write would panic once the terminal has hung up.
    let layer = fmt::layer()
        .log_internal_errors(false)
        .with_writer(|| LogWriter)
        .with_ansi(io::stderr().is_terminal());
    let layer = match config.format {
        LogFormat::Text => layer.with_target(false).fmt_fields(LogFields(dir.into())).boxed(),
        LogFormat::Json => layer.json().boxed(),
    };
    tracing_subscriber::registry().with(layer.with_filter(log_filter(&config.level)?)).init();
    Ok(())
}

/// Parses a log level, or levels by the module that writes a line.
pub(crate) fn log_filter(level: &str) -> Result<Targets, Failure> {
    // The module `jurat::runtime` consists of several crates.
    let expand = |directive: &str| {
        let Some(rest) =
            directive.strip_prefix("jurat::runtime").or_else(|| directive.strip_prefix("jurat_server"))
        else {
            return directive.to_owned();
        };
        let http = rest.strip_prefix("::http").unwrap_or(rest);
        let parts = ["server", "engine", "config", "content", "backup", "mail_node"];
        parts.map(|part| format!("jurat_{part}{rest},")).concat() + &format!("jurat_http{http}")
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
        for target in ["config::on_disk", "content::photos", "backup::publisher", "mail_node::bulletins"] {
            let module = target.split_once("::").unwrap().1;
            for filter in ["jurat::runtime=debug".into(), format!("jurat_server::{module}=debug")] {
                assert!(shows(&filter, &format!("jurat_{target}")), "{filter}");
            }
        }
        assert!(shows("jurat::runtime::link=debug", "jurat_engine::link::connections"));
        assert!(log_filter("loud").is_ok_and(|filter| filter.would_enable("jurat_server", &Level::INFO)));
        assert!(log_filter("jurat=loud").is_err());
    }
}
