//! `jurat doctor`

mod checks;
mod reports;

use std::{ffi::OsStr, net::SocketAddr, path::PathBuf};

use clap::{Args, FromArgMatches as _};
use jurat_server::{Config, internal::LaterSettings};
use serde::Serialize;

use super::{Failure, output::Output, passphrase::PassphraseArguments};

/// Check a node's configuration, clock, disk, ports, members and evidence, and say what to do
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat doctor council/node-1\n\
    Reads, connects and listens for a moment; changes nothing. Works while the node runs and while it\n\
    does not. Exit code 1 if anything is wrong, warnings aside.")]
pub(super) struct Arguments {
    /// The node's directory, with its node.toml
    dir: PathBuf,
    /// The SOCKS5 proxy that 'jurat run' is given; no member is then reached without it
    #[arg(long = "proxy", value_name = "ADDRESS", value_parser = crate::network::NodeProxy)]
    outgoing_proxy: Option<SocketAddr>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    Ok,
    /// Worth knowing, but the node works.
    Warning,
    /// The node does not work, or must not be trusted.
    Wrong,
}

/// A check with its result, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Finding {
    /// `configuration`, `outgoing` (only if wrong), `data`, `clock`, `disk`, `process`, `council` if the node is
    /// running, `HTTP port` and `link port` if it is not, `network` (only if a member has another genesis),
    /// `member` for each other member, or instead `proxy`, `witnesses` (only if wrong), `alarm` for each other
    /// alarm, `ready` if the node is not, `owner port`, `last stop` if it stopped by itself, `registry`, `mirror`
    /// for each mirrored log, `recovery`, `evidence`, `mail` if a member or a guest is running.
    check: &'static str,
    /// `ok`, `warning` (worth knowing; the node works) or `wrong`.
    verdict: Verdict,
    /// The finding, in words.
    found: String,
    /// The recommended action; null if all is well.
    advice: Option<String>,
}

impl Finding {
    fn ok(check: &'static str, found: impl Into<String>) -> Self {
        Self { check, verdict: Verdict::Ok, found: found.into(), advice: None }
    }

    fn warning(check: &'static str, found: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { check, verdict: Verdict::Warning, found: found.into(), advice: Some(advice.into()) }
    }

    fn wrong(check: &'static str, found: impl Into<String>, advice: impl Into<String>) -> Self {
        Self { check, verdict: Verdict::Wrong, found: found.into(), advice: Some(advice.into()) }
    }

    fn describe(&self) -> String {
        let mark = match self.verdict {
            Verdict::Ok => "ok     ",
            Verdict::Warning => "warning",
            Verdict::Wrong => "WRONG  ",
        };
        let mut text = format!("{mark}  {:<13} {}", self.check, self.found);
        if let Some(advice) = &self.advice {
            text += &format!("\n{:25}{advice}", "");
        }
        text
    }
}

/// Returns the configuration with which `jurat run` would start in this environment.
fn config(arguments: &Arguments) -> Result<Config, Failure> {
    let command =
        crate::without_empty_variables(crate::run::Arguments::augment_args(clap::Command::new("run")));
    let run = command
        .try_get_matches_from([OsStr::new("run"), OsStr::new("--"), arguments.dir.as_os_str()])
        .and_then(|matches| crate::run::Arguments::from_arg_matches(&matches))
        .map_err(|error| {
            let reason = error.to_string();
            Failure::False(format!(
                "a variable keeps the node from starting: {}",
                reason.lines().next().unwrap_or_default()
            ))
        })?;

    let mut config = run.config()?;
    config.outgoing.proxy = arguments.outgoing_proxy.or(config.outgoing.proxy);
    Ok(config)
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let config = config(arguments)?;
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let passphrase = passphrase.as_ref().map(|passphrase| passphrase.as_slice());
    let mut wrong = 0;
    let mut findings = checks::all(&config, passphrase)?;
    findings.extend(reports::mail(&arguments.dir, &findings));
    if let Ok(Err(error)) =
        LaterSettings::read(&arguments.dir).map(|later| later.check_data(&arguments.dir, &config))
    {
        for finding in
            findings.iter_mut().filter(|finding| finding.check == "data" && finding.verdict == Verdict::Ok)
        {
            *finding = Finding::wrong("data", error.to_string(), "until then the node does not start");
        }
    }
    for finding in findings {
        output.result(&finding, || finding.describe());
        wrong += usize::from(finding.verdict == Verdict::Wrong);
    }
    match wrong {
        0 => Ok(()),
        1 => Err(Failure::False("one thing is wrong".into())),
        _ => Err(Failure::False(format!("{wrong} things are wrong"))),
    }
}
