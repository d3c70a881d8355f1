//! The rules by which a command gets the flags that the user left out.

use std::{ffi::OsString, mem::take, path::Path};

use clap::Arg;
use jurat_client::{Servers, is_url};

use super::{Defaults, Invocation, Naming, Typed};
use crate::shared::{history::read_history, network::join_nodes, node_dir::NodeDir, output::Output};

const NO_FEDERATION: &str = "found no federation of this node. A member votes without one ('jurat status' lists the votes), \
    but needs one for anything else: docs/registry.md, \"Who votes\"";

impl Defaults {
    /// Adds the nodes and identities that follow from a node's directory and from the defaults.
    pub(crate) fn complete(&self, typed: &mut Typed<'_>) -> Invocation {
        let dirs = node_dirs(typed);
        let naming = if typed.has("node") {
            Naming::Typed
        } else if wants_node(typed) {
            self.add_node(typed, dirs.first())
        } else {
            Naming::Absent
        };
        self.add_identity(typed, &dirs);
        if self.names
            && typed.path == "attest"
            && !typed.has_any(&["no-names", "private", "dsse", "manifest"])
        {
            typed.add_switch("names");
        }
        typed.words = join_nodes(typed.command, take(&mut typed.words));

        // A node must not be able to tell the writers of messages apart by their settings. `verify` asks only the logs that
        // its receipts name.
        let consults_pins = !typed.path.starts_with("dm ") && typed.path != "verify";
        let is_log_flag = |word: &OsString| word.to_string_lossy().split('=').next() == Some("--log");
        let names_anchor = typed.has_any(&["policy", "council"]);
        // An import's anchor is that of the old log, and a submitted operation's `--council` only names its network.
        let submits_operation = typed.takes("sign-only") && !typed.has("sign-only");
        let is_about_node = typed.path != "log import" && (!submits_operation || typed.has("policy"));
        Invocation {
            needs: typed.needs(),
            nodes: first_url(typed, "node").filter(|_| consults_pins),
            naming,
            node_dirs: dirs.into_iter().map(|dir| dir.path).collect(),
            names_anchor,
            overrides_pin: names_anchor && is_about_node,
            names_copy: typed.words.iter().any(is_log_flag),
            proxy: typed.values("proxy").pop().and_then(|proxy| proxy.into_string().ok()),
            is_insecure: typed.has("insecure-http"),
        }
    }

    fn add_node(&self, typed: &mut Typed<'_>, dir: Option<&NodeDir>) -> Naming {
        let is_foreign = |dir: &NodeDir| {
            let pinned = self.council.as_ref().and_then(|file| read_history(file).ok());
            pinned.zip(dir.history()).is_some_and(|(ours, theirs)| ours.genesis() != theirs.genesis())
        };
        // A default goes first, since the node in the directory may be stopped.
        let remembered = self.node.clone().filter(|_| !dir.is_some_and(is_foreign));
        let (naming, mut nodes) = match (&self.node_of_environment, remembered, dir) {
            (Some(nodes), ..) => (Naming::Variable, nodes.clone()),
            (None, Some(nodes), _) => (Naming::Remembered, nodes),
            (None, None, Some(dir)) => (Naming::Implied, dir.url()),
            (None, None, None) => return Naming::Absent,
        };
        // Another node's health would hide that the first one is down.
        if typed.path == "status"
            && let Ok(all) = Servers::parse(&nodes)
        {
            nodes = all.preferred().into();
        }
        typed.add("node", Some(nodes));
        naming
    }

    fn add_identity(&self, typed: &mut Typed<'_>, dirs: &[NodeDir]) {
        if matches!(&*typed.path, "attest" | "withdraw" | "federation enrol") && !typed.has("dsse") {
            typed.add("key", self.attestor_key.as_ref());
        }

        // Elsewhere, an optional `--as` or `--team` changes what the command does.
        let [lacks_federation, lacks_team] = ["as", "team"].map(|flag| {
            let is_needed = |arg: &Arg| arg.is_required_set() || typed.path.starts_with("proposal ");
            typed.arg(flag).is_some_and(is_needed) && !typed.has(flag)
        });
        if lacks_federation {
            let node = first_url(typed, "node");
            let implied = dirs.iter().find_map(|dir| dir.federation(node.as_deref()));
            typed.add("as", implied.or_else(|| self.federation.clone()));
            if !dirs.is_empty() && !typed.has("as") && typed.arg("as").is_some_and(Arg::is_required_set) {
                Output::new(false).complain(NO_FEDERATION);
            }
        }
        if lacks_team {
            typed.add("team", self.team.as_ref());
        }
    }
}

/// Returns the nodes' directories that were typed as `--key` or `--node`. Those of `--node` are replaced by their URLs.
fn node_dirs(typed: &mut Typed<'_>) -> Vec<NodeDir> {
    let mut dirs: Vec<_> = typed.values("key").iter().filter_map(|key| NodeDir::at(Path::new(key))).collect();
    // As an alias of `--log`, the flag reads the directory itself.
    if typed.arg("node") != typed.arg("log") {
        for node in typed.values("node") {
            if let Some(dir) = NodeDir::at(Path::new(&node)) {
                typed.replace("node", &node, &dir.url());
                dirs.push(dir);
            }
        }
    }
    dirs
}

/// Returns true if the command needs a node, and nothing that was typed names a source.
fn wants_node(typed: &Typed<'_>) -> bool {
    let has_other_source = match typed.path.as_str() {
        "verify" => typed.has_any(&["offline", "leaf", "absent"]),
        _ if typed.needs().works_offline => !typed.has("online"),
        // It parses as it is if it has a URL or a directory.
        "status" => crate::command().try_get_matches_from(&typed.words).is_ok(),
        "federation enrol" => typed.has("council"),
        // These flags need `--log`. A default node would conflict with them, and be blamed in the message.
        _ if queries_registry(typed) => typed.has_any(&["policy", "council", "network", "checkpoint", "at"]),
        _ => typed.has("print-dsse") || (typed.has("sign-only") && typed.has("council")),
    };
    typed.takes("node") && !typed.has_any(&["node", "log", "registry"]) && !has_other_source
}

/// Returns true for a command that either takes a node's word about the registry, or rebuilds it from a log.
fn queries_registry(typed: &Typed<'_>) -> bool {
    typed.takes("log") && typed.takes("at")
}

fn first_url(typed: &Typed<'_>, flag: &str) -> Option<String> {
    typed.values(flag).into_iter().filter_map(|value| value.into_string().ok()).find(|value| is_url(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(line: &str) -> String {
        let defaults = Defaults {
            node: Some("NODE".into()),
            attestor_key: Some("KEY".into()),
            federation: Some("FED".into()),
            team: Some("TEAM".into()),
            ..Defaults::default()
        };
        let root = crate::command();
        let mut typed = Typed::new(&root, line.split(' ').map(Into::into).collect());
        defaults.complete(&mut typed);
        typed.words.join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn a_command_gets_what_it_takes_and_what_was_not_typed() {
        for (typed, added) in [
            ("jurat status", " --node NODE"),
            ("jurat --json status --watch", " --node NODE"),
            ("jurat status --node X", ""),
            ("jurat status node-1", ""),
            ("jurat log export copy -c X", " --node NODE"),
            ("jurat status --node=X", ""),
            ("jurat verify a.pdf", " --node NODE"),
            ("jurat verify a.pdf --offline", ""),
            ("jurat registry show --at 5", ""),
            ("jurat attest a.pdf -k X", " --node NODE"),
            ("jurat attest -rk X reports", " --node NODE"),
            ("jurat attest a.pdf -okept", " --node NODE --key KEY"),
            ("jurat attest a.pdf", " --node NODE --key KEY"),
            ("jurat attest --dsse a.dsse", " --node NODE"),
            ("jurat federation enrol fed:x", " --node NODE --key KEY"),
            ("jurat federation enrol fed:x -c X", " --key KEY"),
            ("jurat run node-1", ""),
            ("jurat log tail", " --node NODE"),
            ("jurat log prove 3", " --node NODE"),
            ("jurat registry show", " --node NODE"),
            ("jurat registry show --log copy", ""),
            ("jurat registry replay --log copy", ""),
            ("jurat proposal approve 3a5f", " --node NODE --as FED --team TEAM"),
            ("jurat proposal approve 3a5f --as X --team Y", " --node NODE"),
            ("jurat proposal approve 3a5f --sign-only x --council y", " --as FED --team TEAM"),
            ("jurat topic price weather", " --node NODE"),
            ("jurat operation sign x.json --key k", ""),
            ("jurat council show council", ""),
            ("jurat nonsense", ""),
        ] {
            assert_eq!(completed(typed), format!("{typed}{added}"));
        }
        assert_eq!(completed("jurat find -- -a.pdf"), "jurat find --node NODE -- -a.pdf");
    }
}
