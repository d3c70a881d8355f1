//! The mail settings of a new node, and what its owner has to know about them.

use std::path::Path;

use jurat_bulletin::WorkRules;

use crate::{
    Failure, names,
    shared::{advice::quoted, node_dir::Settings},
};

/// Number of times that a new node halves the default difficulty of a tip. A note with a file of 3 MB takes seven stamps.
const DISCOUNT: u32 = 3;

/// The notice about tips for the owner of a public log.
pub(super) const TIPS: &str = "anyone can send you encrypted tips, which 'jurat dm inbox DIR' shows. To refuse them, set \
    from_anybody = 0 under [mail] in node.toml";

/// Writes a difficulty for tips at which a source can afford a document.
pub(super) fn set_price(dir: &Path, work: &WorkRules) -> Result<(), Failure> {
    let effort = work.message_price().halved(work.rule, DISCOUNT).max(work.messages);
    let mut settings = Settings::read(dir)?;
    settings.set("mail.effort", i64::from(effort.amount()))?;
    settings.write(dir)
}

/// Returns the steps by which a member lets a guest in.
pub(super) fn steps_for_guest(address: &str, dir: &Path, node: &str) -> String {
    let dir = quoted(&names::shown(dir));
    let node = quoted(node);
    format!(
        "A federation has to vouch for the address. The guest can then attest in that federation's name, so don't use \
         your own.\n\
         Once for all guests, a member registers one for them, and the council votes to admit it:\n  \
         jurat keygen --name guests > guests.vkey\n  \
         jurat federation register fed:mail-guests --name 'Mail guests (not a publisher)' --admin guests.vkey \
         --key guests.key --key MEMBER_DIR\n  \
         jurat proposal create --admit fed:mail-guests --description 'Mail for guests' --key MEMBER_DIR\n\
         A node's page then trusts that federation's keys, and shows its findings: docs/guests.md. For this guest:\n  \
         jurat federation add-attestors {address} --as fed:mail-guests --key guests.key --key {dir} --node {node}"
    )
}
