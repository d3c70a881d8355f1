//! The order and headings of the flags, for commands that have many.

use clap::Command;

/// The heading of the usual flags. They come first, followed by any flag that no group lists.
const USUAL: &str = "";

/// A heading, and the long names of its flags.
type Group = (&'static str, &'static [&'static str]);

const VERIFY: &[Group] = &[
    (USUAL, &["offline", "online", "strict", "recursive", "details"]),
    ("Trusted signers", &["attestor", "federation", "any-signer", "type"]),
    ("Files and receipts", &["pack", "receipt", "receipts", "manifest", "checksums", "exclude"]),
    ("The log, without 'jurat use'", &["council", "policy", "network", "node", "registry", "proxy"]),
    ("Other proofs", &["proof", "absent", "log", "leaf"]),
];

const ATTEST: &[Group] = &[
    (USUAL, &["caption", "finding", "recursive", "exclude", "out"]),
    ("Photos", &["photo", "rendition", "url"]),
    ("Folders and confidential files", &["manifest", "private", "public", "names", "no-names"]),
    ("Changed and withdrawn files", &["accept-changes", "refuse-changed", "vouch-again", "routine"]),
    (
        "The key and the log, without 'jurat use'",
        &["key", "passphrase-file", "node", "council", "policy", "proxy"],
    ),
    ("Custom statements", &["type", "predicate", "checksums", "dsse", "print-dsse"]),
];

const FIND: &[Group] = &[
    (USUAL, &["since", "until", "limit"]),
    ("Photos", &["similar", "files-from", "attestor", "federation", "bad-news"]),
    ("Monitoring a key", &["follow", "position"]),
    ("Proofs", &["prove", "out", "size"]),
    ("The log, without 'jurat use'", &["node", "log", "council", "policy", "proxy"]),
];

const INIT: &[Group] = &[
    (USUAL, &["name", "passphrase-file"]),
    ("Public logs", &["public", "key", "spare", "copy", "copy-keys", "copy-region"]),
    ("Other settings", &["origin", "writers", "allowance", "free-text", "base-port", "solo"]),
    ("Followers", &["follow", "council", "policy", "network", "guest", "without-log", "proxy"]),
];

const COMMANDS: [(&str, &[Group]); 4] =
    [("verify", VERIFY), ("attest", ATTEST), ("find", FIND), ("init", INIT)];

/// Puts the flags of the commands under their headings.
pub(crate) fn sort_flags(program: Command) -> Command {
    program.mut_subcommands(|command| match COMMANDS.iter().find(|(name, _)| *name == command.get_name()) {
        Some((_, groups)) => sort(command, groups),
        None => command,
    })
}

fn sort(mut command: Command, groups: &[Group]) -> Command {
    command = command.mut_args(|flag| if flag.is_positional() { flag } else { flag.display_order(None) });
    let flags = groups.iter().flat_map(|(heading, names)| names.iter().map(move |name| (*heading, *name)));
    for (place, (heading, name)) in flags.enumerate() {
        let Some(id) = find(&command, name) else { continue };
        // This also moves the flag to the end of clap's list, which gives the headings their order.
        command = command.mut_arg(id, |flag| {
            flag.display_order(place).help_heading((heading != USUAL).then_some(heading))
        });
    }
    command
}

fn find(command: &Command, name: &str) -> Option<clap::Id> {
    command.get_arguments().find(|flag| flag.get_long() == Some(name)).map(|flag| flag.get_id().clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_shows_each_listed_flag_in_its_place() {
        for (name, groups) in COMMANDS {
            let help = crate::command().find_subcommand_mut(name).unwrap().render_help().to_string();
            let mut lines = help.lines();
            for (heading, flags) in groups {
                assert!(lines.any(|line| line.starts_with(heading)), "{heading} in {help}");
                for flag in *flags {
                    let is_its = |line: &str| {
                        line.get(6..).and_then(|rest| rest.split(' ').next()) == Some(&format!("--{flag}"))
                    };
                    assert!(lines.any(is_its), "{flag} in {help}");
                }
            }
        }
    }
}
