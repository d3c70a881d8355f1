//! The effects of a key change on mail, which belongs to the key and moves to no successor.

use jurat_council::{CouncilHistory, Newcomer};
use jurat_text::Command;

use crate::shared::{keys::key_names::hex, output::Output};

/// Names the mail and the key that a solo log can save only before the change.
pub(super) fn warn_before_change(history: &CouncilHistory, output: Output) {
    if history.council().size() == 1 {
        output.say(
            "note: mail that waits for guests or sources may stay on the old node: let them collect it before you submit. \
             'jurat doctor' on that node counts the guests' messages",
        );
        output.say("note: back up the new node once it runs, and before you submit: only its key can continue the log");
    }
}

/// Prints the new address for tips, and the work that is left.
pub(super) fn tell_after_change(successor: &Newcomer, history: &CouncilHistory, output: Output) {
    let [link, ..] = successor.keys();
    let Newcomer { name, http, .. } = successor;
    output.say(&format!(
        "note: {name} takes tips at a new address: {}\n  \
         Publish it, since the old node takes no more. Unread mail stays on the old node: run 'jurat dm inbox' and \
         'jurat gate read' there before you stop it",
        hex(link)
    ));
    if history.council().size() == 1 {
        let add = Command::new("jurat peer add").placeholder("DIR").operand(http, "URL");
        output.say(&format!("note: a guest that doesn't follow the new node yet needs:{}", add.line()));
        output.say("note: the old node's backups lack the new key: back up the new node with 'jurat backup'");
    }
}
