//! The flags that all commands share for reaching other machines: `--proxy` and `--insecure-http`.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    io::{self, IsTerminal as _},
    net::SocketAddr,
    path::Path,
    sync::{Mutex, PoisonError},
};

use clap::{Arg, ArgAction, ArgMatches, Command, error::ErrorKind};
use jurat_client::{
    KnownNodes, Proxy, Servers, allow_insecure_http, check_password, is_insecure_http_allowed,
    is_loopback_url,
};
use jurat_verify::rules::Signers;

use crate::shared::{
    client::nodes_in,
    defaults::{Defaults, Invocation, Naming, Pin, Typed},
    needs::{Access, Needs},
    output::Output,
    signers,
};

/// Adds `--proxy` and `--insecure-http` to a command, or to those below it. `path` has its words.
pub(crate) fn with_proxy_flag(command: Command, path: &str) -> Command {
    let access = Needs::of(path).access;
    if access == Access::Local {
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
    let flag = Arg::new("proxy").long("proxy").value_name("ADDRESS").help(help).help_heading(None);
    let insecure = Arg::new("insecure_http").long("insecure-http").action(ArgAction::SetTrue);
    let insecure = insecure.help("Allow a password, or a first pin without --network, over http://");
    let flag = if access == Access::LikeNode {
        flag.env("JURAT_OUTGOING_PROXY").hide_env_values(true)
    } else {
        flag
    };
    command.arg(flag).arg(insecure.help_heading(None).hide_short_help(true))
}

/// Puts the pins' proxies into effect. A node has settings of its own.
pub(crate) fn use_remembered_proxies(typed: &Typed<'_>, defaults: &Defaults) {
    if matches!(typed.needs().access, Access::Local | Access::LikeNode) {
        return;
    }
    defaults.pins.iter().for_each(Pin::use_proxy);

    // Any URL that no pin knows may be another node of the default log, unless it is about to be pinned as a new one.
    let is_new_log = typed.path == "use" && typed.has("network");
    let default = defaults.pins.first().filter(|_| !is_new_log);
    let Some(proxy) = default.and_then(|pin| pin.proxy().ok()?) else { return };
    for url in named_urls(typed, defaults) {
        if !is_loopback_url(&url) && !defaults.pins.iter().any(|pin| pin.has_url_in(url.as_ref())) {
            proxy.use_for_server(&url);
        }
    }
}

/// Returns the URLs that the user has typed, or has put into `JURAT_NODE`.
fn named_urls(typed: &Typed<'_>, defaults: &Defaults) -> Vec<String> {
    let variable =
        defaults.node_of_environment.as_deref().filter(|_| typed.takes("node") && !typed.has("node"));
    let lists = typed.values_except("proxy").filter_map(OsStr::to_str).chain(variable);
    lists.filter_map(|list| Servers::parse(list).ok()).flat_map(|servers| servers.named().to_vec()).collect()
}

/// Returns true if the user has typed `--insecure-http`, or set its variable.
pub(crate) fn allows_insecure_http(invocation: &Invocation) -> bool {
    invocation.is_insecure || is_insecure_http_allowed()
}

/// Refuses a typed URL whose password would go over plain HTTP, unless the user has allowed that here or in its pin.
///
/// Passwords that are stored already, in a pin or in a node's directory, then pass.
pub(crate) fn check_passwords(typed: &Typed<'_>, defaults: &Defaults) -> Result<(), clap::Error> {
    let is_pinned = |url: &String| {
        defaults
            .pins
            .iter()
            .any(|pin| pin.nodes().contains(url) || (pin.insecure_http && pin.has_url_in(url.as_ref())))
    };
    if typed.takes("insecure-http") && !typed.has("insecure-http") {
        let refusal =
            |reason| clap::Error::raw(ErrorKind::InvalidValue, format!("{reason}, or add --insecure-http\n"));
        named_urls(typed, defaults)
            .into_iter()
            .filter(|url| !is_pinned(url))
            .try_for_each(|url| check_password(&url))
            .map_err(refusal)?;
    }
    allow_insecure_http();
    Ok(())
}

/// Puts the typed proxy into effect. It is parsed here because clap would quote a wrong value with its password.
pub(crate) fn use_proxy(matches: &ArgMatches) -> Result<(), clap::Error> {
    if let Some((_, below)) = matches.subcommand() {
        return use_proxy(below);
    }
    matches.try_get_one::<String>("proxy").ok().flatten().map_or(Ok(()), |proxy| set_proxy(proxy))
}

fn set_proxy(proxy: &str) -> Result<(), clap::Error> {
    let wrong = |error| clap::Error::raw(ErrorKind::InvalidValue, format!("--proxy: {error}\n"));
    proxy.parse().map(Proxy::use_for_process).map_err(wrong)
}

/// Parses the proxy of a node. With a plain function, clap would quote a wrong value with its password.
#[derive(Clone)]
pub(crate) struct NodeProxy;

impl clap::builder::TypedValueParser for NodeProxy {
    type Value = SocketAddr;

    fn parse_ref(&self, _: &Command, _: Option<&Arg>, text: &OsStr) -> Result<SocketAddr, clap::Error> {
        let advice =
            "--proxy: a node takes a SOCKS5 proxy at IP:PORT; for its HTTP requests alone, set HTTPS_PROXY\n";
        let address = text.to_str().and_then(|text| text.parse::<Proxy>().ok()?.for_links());
        address.ok_or_else(|| clap::Error::raw(ErrorKind::InvalidValue, advice))
    }
}

/// Returns the nodes among which the command's clients may fail over.
pub(crate) fn other_nodes(arguments: &Typed<'_>, defaults: &Defaults, invocation: &Invocation) -> KnownNodes {
    let typed = |flag: &str| arguments.values(flag).next().map(Path::new);
    let mut known = KnownNodes::default();
    let has_source = invocation.naming != Naming::Absent || arguments.has_any(&["log", "registry"]);
    if !has_source || !matches!(invocation.needs.access, Access::Reads | Access::Writes) {
        return known;
    }

    known.stand_ins = if invocation.naming == Naming::Typed && invocation.needs.access == Access::Reads {
        // A reader who names a node may not want the members in the settings to see the request.
        typed("policy").and_then(listed_nodes).unwrap_or_default()
    } else {
        let policy = typed("policy").or(defaults.policy.as_deref());
        let overrides_pin = typed("policy").is_some() || defaults.policy_of_environment.is_some();
        known_nodes([policy, typed("council").or(defaults.council.as_deref().filter(|_| !overrides_pin))])
    };
    if !matches!(invocation.naming, Naming::Typed | Naming::Absent) {
        let members_of = |pin: &Pin| known_nodes([None, pin.council.as_deref()]);
        known
            .spares
            .extend(defaults.pins.iter().filter_map(|pin| Some((pin.node.clone()?, members_of(pin)))));
    }
    known
}

/// Returns the URLs in a file if it is a policy, and not a history.
fn listed_nodes(file: &Path) -> Option<Vec<String>> {
    // A pipe can be read only once.
    let is_policy = file.is_file() && signers::read_file(file).ok()?.history().is_none();
    is_policy.then(|| known_nodes([Some(file), None]))
}

/// Returns the URLs in a policy and in a history. The command itself reports a file that can't be read.
fn known_nodes(files: [Option<&Path>; 2]) -> Vec<String> {
    let (mut policy, mut history) = (None, None);
    // A pipe can be read only once.
    for anchor in files.into_iter().flatten().filter(|path| path.is_file()).flat_map(signers::read_file) {
        match anchor.signers() {
            Signers::Policy(read) => policy = Some(read.clone()),
            Signers::Council(read) => history = Some(read.clone()),
        }
    }

    // A history has no URLs of founders.
    let url_of = |founder: &jurat_council::Member| {
        policy
            .as_ref()?
            .logs()
            .iter()
            .find(|log| log.vkey == founder.log)?
            .url
            .as_ref()
            .map(ToString::to_string)
    };
    let present = history.and_then(|history| history.policy_with(history.epoch(), url_of).ok()?);
    present.or(policy).iter().flat_map(nodes_in).map(Into::into).collect()
}

/// Tells a person at a terminal what the command waits for.
pub(crate) fn tell_wait(awaited: &str) {
    if io::stderr().is_terminal() {
        tell_once(&format!("waiting for {awaited}"));
    }
}

/// Prints a line on standard error, unless this command has printed it before.
pub(crate) fn tell_once(message: &str) {
    static TOLD: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if TOLD.lock().unwrap_or_else(PoisonError::into_inner).insert(message.into()) {
        Output::new(false).complain(message);
    }
}
