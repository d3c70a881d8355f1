//! Warnings about the other members of a gate that can't read it.

use std::{collections::BTreeSet, path::Path};

use jurat_mail::ReaderTrouble;
use jurat_mail_node::TroubledReader;
use jurat_text::Command;

use crate::shared::{output::Output, owner::health};

/// Number of digits of a gate's id in a printed command. A name could be ambiguous.
const ID_DIGITS: usize = 16;

/// Prints the warnings about one gate, or all, that are not among the `known` ones. Any trouble with the node is reported elsewhere.
pub(super) fn warn(dir: &Path, gate: Option<&str>, known: &mut BTreeSet<String>, output: Output) {
    let readers = health(dir).unwrap_or_default().troubled_readers;
    let is_asked_for = |reader: &&TroubledReader| {
        gate.is_none_or(|gate| reader.name == gate || reader.gate.starts_with(gate))
    };
    let warnings = readers.iter().filter(is_asked_for).map(|reader| describe(dir, reader));
    output.complain_of(warnings.filter(|warning| known.insert(warning.clone())));
}

/// Returns one member's trouble in words, with the way back in.
pub(crate) fn describe(
    dir: &Path,
    TroubledReader { gate, name, member, trouble, since }: &TroubledReader,
) -> String {
    let line = |start| {
        let command =
            Command::new(start).path(dir, "DIR").operand(gate.get(..ID_DIGITS).unwrap_or(gate), "GATE");
        command.operand(member, "MEMBER").line()
    };
    let way_back =
        format!("To let it back in, run:{}{}", line("jurat gate remove"), line("jurat gate invite"));
    match trouble {
        ReaderTrouble::MissedChange => format!(
            "{member} can't read the gate '{name}': it has missed a change, and must first forget the gate. {way_back}"
        ),
        ReaderTrouble::Restored => {
            format!(
                "{member} probably can't read the gate '{name}': it was restored at {since}. Anyone with its key can do that, so \
                 ask its owner first. {way_back}"
            )
        }
        ReaderTrouble::MissedInvitation => format!(
            "{member} probably can't read the gate '{name}': it has missed its invitation of {since}, or has yet to forget \
             an old state of the gate. {way_back}"
        ),
        ReaderTrouble::Stalled => format!(
            "{member} can't read the gate '{name}' until the log's operator erases a withheld entry, or serves it again"
        ),
        ReaderTrouble::Away => format!(
            "{member} has been away since about {since}, and will miss each post in the gate '{name}' that it doesn't collect within a week"
        ),
    }
}
