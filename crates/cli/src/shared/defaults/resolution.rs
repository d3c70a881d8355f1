//! The rules by which a command gets its nodes, if the user left them out.

use std::{ffi::OsString, path::Path, sync::OnceLock};

use jurat_client::{Servers, is_url};

use super::{Defaults, Invocation, Naming, Typed, TypedNode};
use crate::shared::{history::read_history, node_dir::NodeDir, operation_arguments::By};

impl Defaults {
    /// Finds the nodes that follow from a node's directory and from the defaults. `words` are the unparsed arguments.
    pub(crate) fn resolve(&self, typed: &Typed<'_>, words: &[OsString]) -> Invocation {
        // As an alias of `--log`, the flag reads a node's directory itself.
        let is_alias = typed.arg("node") == typed.arg("log");
        let places = typed.values("key").chain(typed.values("node").filter(|_| !is_alias));
        let dirs: Vec<_> = places.filter_map(|place| NodeDir::at(Path::new(place))).collect();

        let (naming, default_nodes) = if typed.has("node") {
            (Naming::Typed, None)
        } else if wants_node(typed) {
            self.nodes_for(typed, dirs.first())
        } else {
            (Naming::Absent, None)
        };
        let typed_nodes = if is_alias {
            let values: Vec<_> = typed.values("node").collect();
            values.join(",".as_ref()).into_string().ok()
        } else {
            TypedNode::list(&typed.values("node").map(|node| node.to_owned().into()).collect::<Vec<_>>())
        };

        // A node must not be able to tell the writers of messages apart by their settings. `verify` asks only the logs that
        // its receipts name.
        let consults_pins = !typed.path.starts_with("dm ") && typed.path != "verify";
        // The parser doesn't tell a flag from its alias.
        let is_log_flag = |word: &OsString| word.to_string_lossy().split('=').next() == Some("--log");
        let names_anchor = typed.has_any(&["policy", "council"]);
        // An import's anchor is that of the old log, and a submitted operation's `--council` only names its network.
        let submits_operation = typed.takes("sign-only") && !typed.has("sign-only");
        let is_about_node = typed.path != "log import" && (!submits_operation || typed.has("policy"));
        Invocation {
            needs: typed.needs(),
            nodes: default_nodes.clone().or(typed_nodes).filter(|nodes| consults_pins && is_url(nodes)),
            default_nodes,
            lacks_federation: typed.arg("as").is_some_and(|arg| arg.get_id() == By::ID) && !typed.has("as"),
            default_federation: OnceLock::new(),
            naming,
            node_dirs: dirs.into_iter().map(|dir| dir.path).collect(),
            names_anchor,
            overrides_pin: names_anchor && is_about_node,
            names_copy: words.iter().any(is_log_flag),
            proxy: typed.values("proxy").last().and_then(|proxy| Some(proxy.to_str()?.to_owned())),
            is_insecure: typed.has("insecure-http"),
        }
    }

    fn nodes_for(&self, typed: &Typed<'_>, dir: Option<&NodeDir>) -> (Naming, Option<String>) {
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
            (None, None, None) => return (Naming::Absent, None),
        };
        // Another node's health would hide that the first one is down.
        if typed.path == "status"
            && let Ok(all) = Servers::parse(&nodes)
        {
            nodes = all.preferred().into();
        }
        (naming, Some(nodes))
    }
}

/// Returns true if the command needs a node, and nothing that was typed names a source.
fn wants_node(typed: &Typed<'_>) -> bool {
    let has_other_source = match typed.path.as_str() {
        "verify" => typed.has_any(&["offline", "leaf", "absent"]),
        _ if typed.needs().works_offline => !typed.has("online"),
        "status" => typed.has_operand(),
        "federation enrol" => typed.has("council"),
        // These flags are for a replay of `--log`, and a node would ignore them.
        _ if queries_registry(typed) => typed.has_any(&["policy", "council", "network", "checkpoint", "at"]),
        _ => typed.has("print-dsse") || (typed.has("sign-only") && typed.has("council")),
    };
    typed.takes("node") && !typed.has_any(&["node", "log", "registry"]) && !has_other_source
}

/// Returns true for a command that either takes a node's word about the registry, or rebuilds it from a log.
fn queries_registry(typed: &Typed<'_>) -> bool {
    typed.takes("log") && typed.takes("at")
}

#[cfg(test)]
mod tests {
    use jurat_client::KnownNodes;

    use super::*;
    use crate::shared::context::Context;

    const NODE: &str = "http://default.example";

    fn resolved(line: &str) -> Invocation {
        let defaults = Defaults { node: Some(NODE.into()), ..Defaults::default() };
        let words: Vec<OsString> = ["jurat"].into_iter().chain(line.split(' ')).map(Into::into).collect();
        let mut root = crate::command();
        let matches = root.try_get_matches_from_mut(&words).unwrap_or_else(|error| panic!("{line}: {error}"));
        defaults.resolve(&Typed::new(&root, &matches), &words)
    }

    #[test]
    fn a_command_gets_the_default_node_if_it_takes_one_and_has_no_other_source() {
        for (line, gets_default) in [
            ("status", true),
            ("--json status --watch", true),
            ("status --node X", false),
            ("status node-1", false),
            ("log export copy -c X", true),
            ("status --node=X", false),
            ("verify a.pdf", true),
            ("verify a.pdf --offline", false),
            ("registry show --log copy --at 5", false),
            ("attest a.pdf -k X", true),
            ("attest -rk X reports", true),
            ("attest a.pdf -okept", true),
            ("attest --dsse a.dsse", true),
            ("federation enrol fed:x", true),
            ("federation enrol fed:x -c X", false),
            ("run node-1", false),
            ("log tail", true),
            ("log prove 3", true),
            ("log prove 3 --node X", false),
            ("registry show", true),
            ("registry replay --log copy", false),
            ("proposal approve 3a5f3a5f", true),
            ("proposal approve 3a5f3a5f --sign-only x --council y", false),
            ("topic price weather", true),
            ("operation sign x.json --key k", false),
            ("council show council", false),
            ("find -- -a.pdf", true),
            ("find -- --node", true),
        ] {
            assert_eq!(resolved(line).default_nodes.as_deref(), gets_default.then_some(NODE), "{line}");
        }
    }

    #[test]
    fn only_a_command_that_acts_for_a_federation_lacks_one() {
        for (line, lacks) in [
            ("pending", true),
            ("proposal withdraw 3a5f3a5f", true),
            ("pending --as fed:lab", false),
            ("proposal approve 3a5f3a5f", false),
            ("topic price weather", false),
        ] {
            let context = Context::new(Defaults::default(), resolved(line), KnownNodes::default());
            assert_eq!(context.check_federation().is_err(), lacks, "{line}");
        }
    }

    #[test]
    fn the_pins_are_consulted_about_all_typed_nodes() {
        for command in ["log tail", "log prove 3"] {
            let invocation = resolved(&format!("{command} --node http://a.example --node=http://b.example"));
            assert_eq!(invocation.nodes.as_deref(), Some("http://a.example,http://b.example"), "{command}");
        }
    }
}
