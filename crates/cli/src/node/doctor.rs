//! `jurat doctor`

mod addresses;
mod backup;
mod checks;
mod reports;
mod safeguards;

use std::{net::SocketAddr, path::PathBuf};

use clap::Args;
use jurat_api::{Trouble, Urgency};
use jurat_config::Restored;
use serde::Serialize;

use crate::{
    Failure,
    shared::{advice, keys::passphrase::PassphraseArguments, node_dir::NodeDir, output::Output},
};

/// Check a node's configuration, clock, disk, ports, members and evidence
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat doctor council/node-1\n\
    Changes nothing, and works on a running or stopped node. It briefly tests connections and ports.\n\
    Exit code 1 for errors, but not for warnings.\n\n\
    Example: jurat doctor --strict /var/lib/jurat/press > /dev/null\n\
    is for cron: it is silent unless an operator must act.\n\n\
    Example: jurat doctor /mnt/jurat/paper-backups/first\n\
    rehearses a restore: it reads a backup and a solo log's published copy, and writes to neither.")]
pub(crate) struct Arguments {
    /// The node's directory, with its node.toml, or a backup
    dir: PathBuf,
    /// Exit with 1 whenever an operator must act, including for a stopped node, a missing member or a waiting vote
    #[arg(long)]
    strict: bool,
    /// Connect to members only through this SOCKS5 proxy, as given to 'jurat run'
    #[arg(long = "proxy", value_name = "ADDRESS", value_parser = crate::shared::network::NodeProxy)]
    outgoing_proxy: Option<SocketAddr>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Finding {
    /// `configuration`, `outgoing` (only if wrong), `data`, `clock`, `disk`, `process`, `council` if the node is
    /// running, `HTTP port` and `link port` if it is not, `network` (only if a member has another genesis),
    /// `member` for each other member, or instead `proxy`, `witnesses` (only if wrong), `alarm` for each other
    /// alarm, `ready` if the node is not, `owner port`, `last stop` if it stopped by itself, `registry`, `mirror`
    /// for each mirrored log, `recovery`, `evidence`, `federation`, `enrolment`, `operation`, `succession`, `mail` if a member or a guest is
    /// running, `unread mail` if it has any, `guests` if a solo log holds mail for them,
    /// `solo log` for each safeguard that one lacks, `key`, `backup`, `owner` and `address` if they need care,
    /// `readers` for a former member. A
    /// backup has only `backup`, `key`, `log`, and `restore` if it is a solo log's with a published copy.
    check: String,
    /// `ok`, `warning` (worth knowing; the node works) or `wrong`.
    verdict: Verdict,
    /// True if somebody has to act, which fails `--strict`.
    needs_person: bool,
    /// The finding, in words.
    found: String,
    /// The recommended action; null if all is well.
    advice: Option<String>,
}

impl From<Trouble> for Finding {
    fn from(problem: Trouble) -> Self {
        let needs_person = problem.needs_person();
        let verdict = if problem.level == Urgency::Wrong { Verdict::Wrong } else { Verdict::Warning };
        Self {
            check: problem.check,
            verdict,
            needs_person,
            found: problem.found,
            advice: Some(problem.advice),
        }
    }
}

impl Finding {
    fn ok(check: &'static str, found: impl Into<String>) -> Self {
        Self {
            check: check.into(),
            verdict: Verdict::Ok,
            needs_person: false,
            found: found.into(),
            advice: None,
        }
    }

    fn warning(check: &'static str, found: impl Into<String>, advice: impl Into<String>) -> Self {
        Urgency::Warning.of(check, found, advice).into()
    }

    fn wrong(check: &'static str, found: impl Into<String>, advice: impl Into<String>) -> Self {
        Urgency::Wrong.of(check, found, advice).into()
    }

    fn describe(&self) -> String {
        let shown = |text: &str| jurat_text::Message::parse(text).printable();
        let mark = match self.verdict {
            Verdict::Ok => "ok     ",
            Verdict::Warning if self.needs_person => "warning",
            Verdict::Warning => "note   ",
            Verdict::Wrong => "WRONG  ",
        };
        let mut text = format!("{mark}  {:<13} {}", self.check, shown(&self.found));
        if let Some(advice) = &self.advice {
            text += &format!("\n{:25}{}", "", shown(advice));
        }
        text
    }
}

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    // The variables and the ports in a backup's settings are those of the node from which it was made.
    let written = NodeDir::as_written(&arguments.dir)?.config;
    let restored = Restored::of(&written);
    let mut findings = match &restored {
        Some(mark) => {
            backup::all(&arguments.dir, mark, arguments.passphrase.read_for(&written.key)?.as_ref(), output)
        }
        None => of_node(arguments)?,
    };
    let complete = |text: &str| match restored {
        // A command that is only named concerns the backup's node, or a copy of the backup.
        Some(_) => jurat_text::Message::parse(text).with_dir(&arguments.dir).to_string(),
        None => advice::for_directory(text, &arguments.dir),
    };
    for finding in &mut findings {
        if let (None, Some(advice)) = (&restored, &mut finding.advice) {
            jurat_server::complete_problem(&mut finding.found, advice, Some(&arguments.dir));
        } else {
            finding.found = complete(&finding.found);
            finding.advice = finding.advice.as_deref().map(complete);
        }
        output.result(&*finding, || finding.describe());
    }

    if arguments.strict {
        // Cron mails only what is printed, so this line has to stand alone.
        let open = findings.iter().filter(|finding| finding.needs_person);
        let open: Vec<&str> = open.map(|finding| finding.found.as_str()).collect();
        if !open.is_empty() {
            return Err(Failure::CheckFailed(format!(
                "{} needs a person: {}",
                written.name,
                open.join("; ")
            )));
        }
    }
    match findings.iter().filter(|finding| finding.verdict == Verdict::Wrong).count() {
        0 => Ok(()),
        1 => Err(Failure::CheckFailed("one thing is wrong".into())),
        wrong => Err(Failure::CheckFailed(format!("{wrong} things are wrong"))),
    }
}

fn of_node(arguments: &Arguments) -> Result<Vec<Finding>, Failure> {
    // A running node doesn't mind a wrong variable, but its next start would.
    NodeDir::as_written(&arguments.dir)?.with_variables()?;
    let mut node = NodeDir::in_force(&arguments.dir)?;
    node.config.outgoing.proxy = arguments.outgoing_proxy.or(node.config.outgoing.proxy);
    let config = &node.config;
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let mut findings = checks::all(&node, passphrase.as_ref().map(|passphrase| passphrase.as_slice()))?;
    findings.extend(reports::mail(&arguments.dir, &findings));
    findings.extend(safeguards::findings(&node, &findings));
    findings.extend(addresses::findings(&node));

    if let Err(error) = config.check_data(&arguments.dir) {
        for finding in
            findings.iter_mut().filter(|finding| finding.check == "data" && finding.verdict == Verdict::Ok)
        {
            *finding = Finding::wrong("data", error.to_string(), "until then the node does not start");
        }
    }
    Ok(findings)
}
