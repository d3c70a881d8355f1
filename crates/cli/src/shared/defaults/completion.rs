//! The rules by which a command gets the flags that the user left out.

use std::path::Path;

use clap::{Arg, error::ErrorKind};
use jurat_client::internal::{Servers, is_url};

use super::{Defaults, Typed};
use crate::shared::{
    history::{anchor::Refresh, read_history},
    needs::{Access, AnchorUse},
    node_dir::NodeDir,
    output::Output,
};

const NO_FEDERATION: &str = "found no federation of this node. A member votes without one ('jurat status' lists the votes), \
    but needs one for anything else: docs/registry.md, \"Who votes\"";

impl Defaults {
    /// Adds the flags that follow from a node's directory and from the defaults. Returns the update of the pinned history
    /// that is due before the command runs.
    pub(crate) fn complete(&self, typed: &mut Typed<'_>) -> Option<Refresh> {
        if typed.needs().anchor == AnchorUse::Argument {
            return self.add_history(typed);
        }
        let dirs = node_dirs(typed);
        let is_pinned = wants_node(typed) && self.add_node(typed, dirs.first());
        self.add_anchor(typed, is_pinned);
        self.add_identity(typed, &dirs);

        // It updates the history of each log that it asks.
        if typed.path == "verify" {
            return None;
        }
        // A node must not be able to tell the writers of messages apart by their settings.
        let file = self.council.clone().filter(|_| !typed.path.starts_with("dm "))?;
        let node = first_url(typed, "node").or_else(|| first_url(typed, "registry"))?;
        // The status helps to find out what is wrong with a node.
        Some(Refresh {
            file,
            node,
            must_agree: is_pinned && typed.path != "status",
            polls: typed.needs().access != Access::OneNode,
        })
    }

    /// Adds the pinned history as the argument, if none was typed.
    fn add_history(&self, typed: &mut Typed<'_>) -> Option<Refresh> {
        let error = crate::command().try_get_matches_from(&typed.words).err()?;
        let file = self.council.clone().filter(|_| error.kind() == ErrorKind::MissingRequiredArgument)?;
        typed.words.push(file.clone().into());
        Some(Refresh { file, node: self.node.clone()?, must_agree: true, polls: true })
    }

    /// Returns true if the added node is the one that was remembered with the pinned history.
    fn add_node(&self, typed: &mut Typed<'_>, dir: Option<&NodeDir>) -> bool {
        let is_foreign = |dir: &NodeDir| {
            let pinned = self.council.as_ref().and_then(|file| read_history(file).ok());
            pinned.zip(dir.history()).is_some_and(|(ours, theirs)| ours.genesis() != theirs.genesis())
        };
        // A default goes first, since the node in the directory may be stopped.
        let remembered = self.node.clone().filter(|_| !dir.is_some_and(is_foreign));
        let is_pinned = self.node_of_environment.is_none() && remembered.is_some();
        let mut nodes = self.node_of_environment.clone().or(remembered).or_else(|| dir.map(NodeDir::url));
        // Another node's health would hide that the first one is down.
        if typed.path == "status"
            && let Some(Ok(all)) = nodes.as_deref().map(Servers::parse)
        {
            nodes = Some(all.preferred().into());
        }
        typed.add("node", nodes);
        is_pinned
    }

    fn add_anchor(&self, typed: &mut Typed<'_>, is_pinned: bool) {
        if !typed.takes("policy") || typed.has_any(&["policy", "council"]) {
            return;
        }
        let path = typed.path.as_str();
        let usage = typed.needs().anchor;
        let reads_log = path != "verify"
            && typed.takes("node")
            && typed.words.iter().any(|word| word.to_string_lossy().split('=').next() == Some("--log"));
        let is_required = usage == AnchorUse::Required || (reads_log && queries_registry(typed));

        let takes_policy = is_required || reads_log || path == "witness ask";
        let takes_witnesses =
            takes_policy || (is_pinned && usage == AnchorUse::Witnessed && !typed.has("size"));
        if takes_witnesses && !self.has_policy_of_environment && self.default_pin().witnessed().is_some() {
            typed.add("council", self.council.as_ref());
            return typed.add("policy", self.policy.as_ref());
        }

        // A policy goes first, since it may demand outside witnesses.
        let needs_history = path == "verify" && typed.has("network");
        if self.policy.is_some() && takes_policy {
            return typed.add("policy", self.policy.as_ref().filter(|_| !needs_history));
        }

        // Any other node or log may belong to another network.
        let checks_node = is_pinned && !queries_registry(typed) && !typed.has("prove");
        let signs_offline = typed.has("sign-only") && !typed.has("node");
        if is_required || checks_node || signs_offline || usage == AnchorUse::Preferred {
            // An operation's `--council` only names the network, and its `--policy` checks the receipt.
            let submits = typed.takes("sign-only") && !typed.has("sign-only");
            let flag = if typed.takes("council") && !submits { "council" } else { "policy" };
            typed.add(flag, self.council.as_ref());
        }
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
            policy: Some("POLICY".into()),
            attestor_key: Some("KEY".into()),
            federation: Some("FED".into()),
            team: Some("TEAM".into()),
            ..Defaults::default()
        };
        complete(&defaults, line).0
    }

    /// Also returns whether the history is refreshed, and whether the node must agree with it.
    fn complete(defaults: &Defaults, line: &str) -> (String, Option<bool>) {
        let root = crate::command();
        let mut typed = Typed::new(&root, line.split(' ').map(Into::into).collect());
        let refresh = defaults.complete(&mut typed);
        (typed.words.join(" ".as_ref()).into_string().unwrap(), refresh.map(|refresh| refresh.must_agree))
    }

    fn pinned() -> Defaults {
        Defaults { node: Some("http://n".into()), council: Some("C".into()), ..Defaults::default() }
    }

    #[test]
    fn the_pinned_history_checks_the_remembered_node_and_no_other() {
        let (node, both) = (" --node http://n", " --node http://n --council C");
        for (typed, added, must_agree) in [
            ("verify a", " --council C", None),
            ("verify a --online", both, None),
            ("verify a --registry http://x", " --council C", None),
            ("verify a -p P", "", None),
            ("attest a -k K", both, Some(true)),
            ("attest a -k K --print-dsse", "", None),
            ("attest a -k K -c X", node, Some(true)),
            ("attest a -k K --node http://x", "", Some(false)),
            ("find a", both, Some(true)),
            ("find a --prove -o X", node, Some(true)),
            ("find a --log X", "", None),
            ("pack a", both, Some(true)),
            ("council show --keep X", " C", Some(true)),
            ("council policy", " C", Some(true)),
            ("council policy X", "", None),
            ("page", " --council C", None),
            ("log entry 0", both, Some(true)),
            ("log entry 0 --log X", "", None),
            ("registry show", node, Some(true)),
            ("registry show --log X", " --council C", None),
            ("registry show --log X --genesis Y", "", None),
            ("revoke -k K", " --node http://n --policy C", Some(true)),
            ("revoke -k K --sign-only X", both, Some(true)),
            ("operation submit X", " --node http://n --policy C", Some(true)),
            ("mirror add X -p P", "", None),
            ("status", node, Some(false)),
            ("dm address", node, None),
        ] {
            let expected = format!("jurat {typed}{added}");
            assert!(crate::command().try_get_matches_from(expected.split(' ')).is_ok(), "{expected}");
            assert_eq!(complete(&pinned(), &format!("jurat {typed}")), (expected, must_agree));
        }
    }

    #[test]
    fn a_policy_and_the_environment_go_before_the_pin() {
        let defaults =
            Defaults { policy: Some("P".into()), node_of_environment: Some("E".into()), ..pinned() };
        assert_eq!(complete(&defaults, "jurat verify a").0, "jurat verify a --policy P");
        assert_eq!(complete(&defaults, "jurat find a").0, "jurat find a --node E");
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
            ("jurat verify a.pdf", " --policy POLICY"),
            ("jurat verify a.pdf --council council.json", ""),
            ("jurat verify a.pdf -c council.json", ""),
            ("jurat verify a.pdf --network X", ""),
            ("jurat registry show --at 5", ""),
            ("jurat log prove 3 -p X", " --node NODE"),
            ("jurat verify a.pdf -p X", ""),
            ("jurat verify a.pdf -pX", ""),
            ("jurat verify -rp X reports", ""),
            ("jurat verify -r reports", " --policy POLICY"),
            ("jurat attest a.pdf -k X", " --node NODE"),
            ("jurat attest a.pdf -okept", " --node NODE --key KEY"),
            ("jurat registry show --log copy -c council.json", ""),
            ("jurat attest a.pdf", " --node NODE --key KEY"),
            ("jurat attest --dsse a.dsse", " --node NODE"),
            ("jurat federation enrol fed:x", " --node NODE --key KEY"),
            ("jurat federation enrol fed:x -c X", " --key KEY"),
            ("jurat run node-1", ""),
            ("jurat log tail", " --node NODE"),
            ("jurat log prove 3", " --node NODE"),
            ("jurat registry show", " --node NODE"),
            ("jurat registry show --log copy", " --policy POLICY"),
            ("jurat registry show --log copy --council council.json", ""),
            ("jurat registry replay --log copy", " --policy POLICY"),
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
        assert_eq!(completed("jurat verify -- -a.pdf"), "jurat verify --policy POLICY -- -a.pdf");
    }
}
