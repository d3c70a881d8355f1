//! The prerequisites of each command: nodes and shared flags.
//!
//! Commands are matched by their words, since these needs decide which flags a command has, and which defaults it gets.

/// The needs of one command.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a column of the table")]
pub(crate) struct Needs {
    pub(crate) access: Access,
    /// True if it goes on when its remembered node disagrees with the pin.
    pub(crate) only_warns: bool,
    /// True if it uses a node if there is one, but must also work without a network.
    pub(crate) works_offline: bool,
    /// True if it may ask for confirmation, and so takes `--yes`.
    pub(crate) confirms: bool,
    /// True if its first questions can go with the poll of its nodes, which must then wait until it has read its files.
    pub(crate) asks_with_poll: bool,
}

/// The way in which a command reaches other machines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Access {
    /// It has no common `--proxy`: it makes no requests, or has a node's proxy, which also carries links.
    Local,
    /// It is about particular nodes, for which no other can stand in.
    #[default]
    OneNode,
    /// It does a node's work, and so obeys the node's variable for a proxy.
    LikeNode,
    /// It reads from any node of a log. A typed `--node` gets no spares from the settings.
    Reads,
    /// It publishes something, which any node of the log may see.
    Writes,
}

impl Needs {
    /// Returns the needs of a command such as `log tail`. Words that name no command get the default.
    pub(crate) fn of(path: &str) -> Self {
        Self::declared(path).unwrap_or_default()
    }

    /// A test fails for a command that is missing here.
    #[expect(clippy::match_same_arms, reason = "the arms are a table, in the order of the commands")]
    fn declared(path: &str) -> Option<Self> {
        let [local, one_node, like_node, reads, writes] =
            [Access::Local, Access::OneNode, Access::LikeNode, Access::Reads, Access::Writes]
                .map(|access| Self { access, ..Self::default() });
        let confirming = |needs| Self { confirms: true, ..needs };

        Some(match path.split_once(' ').unwrap_or((path, "")) {
            ("attest" | "withdraw", "") => Self { asks_with_poll: true, ..confirming(writes) },
            ("revoke", "") => confirming(writes),
            ("find" | "pack" | "page" | "verify", "") => reads,
            ("status", "") => Self { only_warns: true, ..one_node },
            ("completions" | "demo" | "doctor" | "hashcash" | "keygen" | "manual" | "run" | "vkey", _) => {
                local
            }
            ("backup" | "init" | "passphrase" | "peer" | "use", _) => one_node,

            ("council", "rejoin" | "submit") => confirming(writes),
            ("council", "policy" | "show") => reads,
            (
                "council",
                "accept" | "cancel" | "found" | "join" | "leave" | "new" | "prepare" | "replace" | "sign",
            ) => one_node,

            ("log", "consistency" | "entry" | "export" | "prove" | "tail") => reads,
            ("log", "import") => writes,
            ("log", "prune") => confirming(one_node),
            ("log", "fsck" | "withhold") | ("mirror", "add" | "list" | "remove") => one_node,
            ("mirror", "serve" | "sync") => like_node,
            ("evidence", "submit") => writes,
            ("evidence", "make" | "show" | "verify") | ("witness", "ask") => reads,
            ("witness", "forget" | "keys" | "list" | "trust") => one_node,

            ("federation", "dissolve" | "retire-key" | "revoke-key" | "rotate-key")
            | ("proposal", "reject" | "withdraw")
            | ("operation", "submit") => confirming(writes),
            ("operation", "show" | "sign") => Self { works_offline: true, ..writes },
            (
                "federation",
                "add-attestors" | "add-keys" | "add-team" | "configure" | "disable-team" | "enable-team"
                | "register",
            ) => writes,
            ("federation", "enrol" | "list" | "show") => reads,
            ("proposal", "approve" | "create" | "witness") => writes,
            ("proposal", "check" | "list" | "show") => reads,
            ("trust", "establish" | "record" | "set") => writes,
            ("trust", "graph" | "show" | "status" | "witnesses") => reads,
            ("pending" | "collusion", _) | ("registry", "replay" | "show") => reads,

            ("topic", "post") => writes,
            ("topic", "list" | "price" | "query" | "tail") => reads,
            ("dm", "address" | "fetch" | "write") => one_node,
            ("dm" | "gate", "erase") | ("gate", "forget") => confirming(local),
            ("dm", "answer" | "inbox" | "metrics" | "send" | "sent") | ("gate", _) => local,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(command: &clap::Command, path: &str) {
        for below in command.get_subcommands() {
            check(below, format!("{path} {}", below.get_name()).trim_start());
        }
        if !command.has_subcommands() {
            let needs = Needs::declared(path).unwrap_or_else(|| panic!("'{path}' declares no needs"));
            let signs = command.get_arguments().any(|flag| flag.get_long() == Some("sign-only"));
            assert!(!signs || needs.access == Access::Writes, "{path}");
        }
    }

    #[test]
    fn every_command_declares_its_needs() {
        check(&crate::command(), "");
    }
}
