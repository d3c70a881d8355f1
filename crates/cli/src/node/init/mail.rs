//! The mail settings of a new node, and what its owner has to know about them.

use std::path::Path;

use jurat_bulletin::WorkRules;
use jurat_text::Command;

use crate::{Failure, shared::node_dir::Settings};

/// Number of times that a new node halves the default difficulty of a tip. A note with a file of 3 MB takes seven stamps.
const DISCOUNT: u32 = 3;

/// Returns the notice about tips for the owner of a new log.
pub(super) fn tips(dir: &Path) -> String {
    format!(
        "anyone can send you encrypted tips, unless you set from_anybody = 0 under [mail] in node.toml. Read them with:{}",
        Command::new("jurat dm inbox").path(dir, "DIR").line()
    )
}

/// Writes a difficulty for tips at which a source can afford a document.
pub(super) fn set_price(dir: &Path, work: &WorkRules) -> Result<(), Failure> {
    let effort = work.message_price().halved(work.rule, DISCOUNT).max(work.messages);
    let mut settings = Settings::read(dir)?;
    settings.set("mail.effort", i64::from(effort.amount()))?;
    settings.write(dir)
}

/// Returns the steps by which a member lets a guest in.
pub(super) fn steps_for_guest(address: &str, dir: &Path, node: &str) -> String {
    let once = [
        Command::new("jurat keygen").flag("--name guests > guests.vkey"),
        Command::new("jurat federation register fed:mail-guests").flag(
            "--name 'Mail guests (not a publisher)' --admin guests.vkey --key guests.key --key MEMBER_DIR",
        ),
        Command::new("jurat proposal create")
            .flag("--admit fed:mail-guests --description 'Mail for guests' --key MEMBER_DIR"),
    ];
    let enrol = Command::new("jurat federation add-attestors")
        .operand(address, "ADDRESS")
        .flag("--as fed:mail-guests --key guests.key")
        .path_option("--key", dir, "DIR")
        .option("--node", node, "URL");
    format!(
        "A federation has to vouch for the address. The guest can then attest in that federation's name, so don't use \
         your own.\n\
         Once for all guests, a member registers one for them, and the council votes to admit it:{}\n\
         A node's page then trusts that federation's keys, and shows its findings: docs/guests.md. For this guest:{}",
        once.iter().map(Command::line).collect::<String>(),
        enrol.line()
    )
}
