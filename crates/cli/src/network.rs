//! The flags that all commands share for reaching other machines: `--proxy`, and `--node` more than once.

use std::ffi::OsString;

use clap::{Arg, ArgAction, ArgMatches, Command, error::ErrorKind};
use jurat_client::internal::Proxy;

/// Commands without `--proxy`. They make no requests, or also open links between members, which obey only
/// `outgoing.proxy`. Every other command has the flag, so that a new one can't forget it.
const WITHOUT_PROXY: &[&str] = &[
    "completions",
    "demo",
    "dm answer",
    "dm erase",
    "dm inbox",
    "dm metrics",
    "dm send",
    "dm sent",
    "doctor",
    "gate",
    "hashcash",
    "keygen",
    "manual",
    "run",
    "vkey",
];
/// Commands that do a node's work, and so obey the node's variable.
const LIKE_A_NODE: &[&str] = &["mirror serve", "mirror sync"];

/// Adds `--proxy` to a command, or to those below it. `path` has its words.
pub(super) fn with_proxy_flag(command: Command, path: &str) -> Command {
    if WITHOUT_PROXY.contains(&path) {
        return command;
    }
    if command.has_subcommands() {
        return command.mut_subcommands(|below| {
            let path = format!("{path} {}", below.get_name());
            with_proxy_flag(below, path.trim_start())
        });
    }

    let help =
        "Send all requests through this proxy: HOST:PORT for SOCKS5, such as Tor's 127.0.0.1:9050, or a URL";
    let flag = Arg::new("proxy").long("proxy").value_name("ADDRESS").help(help);
    command.arg(if LIKE_A_NODE.contains(&path) {
        flag.env("JURAT_OUTGOING_PROXY").hide_env_values(true)
    } else {
        flag
    })
}

/// Puts the typed proxy into effect. It is parsed here because clap would quote a wrong value with its password.
pub(super) fn use_proxy(matches: &ArgMatches) -> Result<(), clap::Error> {
    if let Some((_, below)) = matches.subcommand() {
        return use_proxy(below);
    }
    if let Ok(Some(proxy)) = matches.try_get_one::<String>("proxy") {
        let wrong = |error| clap::Error::raw(ErrorKind::InvalidValue, format!("--proxy: {error}\n"));
        proxy.parse::<Proxy>().map_err(wrong)?.use_for_process();
    }
    Ok(())
}

/// Turns `--node A --node B` into `--node A,B`, which a client understands, unless the command asks each node itself.
pub(super) fn join_nodes(root: &Command, typed: Vec<OsString>) -> Vec<OsString> {
    let asks_each =
        |arg: &Arg| arg.get_long() == Some("node") && matches!(arg.get_action(), ArgAction::Append);
    if crate::defaults::command_of(root, &typed).0.get_arguments().any(asks_each) {
        return typed;
    }

    let mut others = Vec::new();
    let mut nodes = Vec::new();
    let mut words = typed.iter().cloned().peekable();
    while let Some(word) = words.next_if(|word| word != "--") {
        let attached = word.to_str().and_then(|word| word.strip_prefix("--node=")).map(OsString::from);
        match attached.or_else(|| words.next_if(|_| word == "--node")) {
            Some(node) => nodes.push(node),
            None => others.push(word),
        }
    }
    if nodes.len() < 2 {
        return typed;
    }
    others.into_iter().chain(["--node".into(), nodes.join(",".as_ref())]).chain(words).collect()
}
