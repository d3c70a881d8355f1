//! The work that remains when an organisation replaces its own node, in the words that commands and the node share.
//!
//! The registry shows whether the federation has moved. Two files in the successor's directory record the rest.

use std::path::PathBuf;

use jurat_api::{Trouble, Urgency::Warning};
use jurat_council::{CouncilHistory, Seat};
use jurat_text::Command;
use jurat_trust::{FederationId, KeyBytes};

use crate::{Config, directory::layout};

/// The marks in a successor's directory.
#[derive(Debug)]
pub struct Succession {
    /// Exists if the node and the one that it replaces belong to one organisation.
    pub predecessor: PathBuf,
    /// Exists until the node has its predecessor's withheld list, witness records and settings.
    pub pending: PathBuf,
}

impl Succession {
    /// Returns the places of a node's marks.
    #[must_use]
    pub fn of(config: &Config) -> Self {
        Self { predecessor: layout::PREDECESSOR.path(config), pending: layout::NOT_CARRIED_OVER.path(config) }
    }

    /// Returns true if the node replaces one of its own organisation.
    #[must_use]
    pub fn has_begun(&self) -> bool {
        self.predecessor.exists()
    }

    /// Returns the problem of a node that lacks its predecessor's files.
    #[must_use]
    pub fn not_carried_over(&self) -> Option<Trouble> {
        self.pending.exists().then(|| {
            Warning.of(
                "succession",
                "this node lacks the withheld list, the witness's records and the settings of the node that it replaces",
                "repeat 'jurat council replace' with --from and the old directory or a backup. If both are lost, repeat \
                 the withholdings, and remove the file not-carried-over",
            )
        })
    }

    /// Returns the problem of a federation that lacks the successor's link key.
    #[must_use]
    pub fn unmoved(federation: &FederationId) -> Trouble {
        Warning.of(
            "succession",
            format!("{federation} lacks the new node's key, so it has no seat after the change, and its staff may be turned away"),
            "repeat 'jurat council replace' with --key and a spare admin key, or with --from if there is no spare. If \
             all its keys are lost: docs/operating.md, \"A new key for your own node\"",
        )
    }

    /// Returns the problem of a former member's link key that is still an admin key.
    #[must_use]
    pub fn unretired(federation: &FederationId, former: &Seat) -> Trouble {
        let key = KeyBytes::from(former.member.link.key());
        Warning.of(
            "succession",
            format!(
                "the key of the former node {} is still an admin key of {federation}",
                former.member.name
            ),
            format!(
                "retire it, with further admin keys if the federation needs them:{}",
                Command::new("jurat federation retire-key").operand(key, "KEY").flag("--key DIR").line()
            ),
        )
    }

    /// Returns the problem of a former member's link key that was rotated to a key which is no member's. A rotation needs
    /// no admin, so a thief can have made it.
    #[must_use]
    pub fn rotated(
        federation: &FederationId,
        former: &Seat,
        successor: &str,
        history: &CouncilHistory,
    ) -> Option<Trouble> {
        let link = |seat: &Seat| KeyBytes::from(seat.member.link.key()).to_string();
        history.seats().all(|seat| link(seat) != successor).then(|| {
            Warning.of(
                "succession",
                format!(
                    "the key of the former node {} was rotated to {successor}, which is an admin key of {federation}",
                    former.member.name
                ),
                format!(
                    "if that key is yours, add another key and retire this one. If it isn't, run:{}",
                    Self::revocation(federation, former).flag("--node DIR").line()
                ),
            )
        })
    }

    /// Returns the command that ends a node's stolen key.
    pub fn report_of_theft(federation: &FederationId, seat: &Seat) -> Command {
        Self::revocation(federation, seat).flag("--node URL")
    }

    fn revocation(federation: &FederationId, seat: &Seat) -> Command {
        Command::new("jurat federation revoke-key")
            .operand(KeyBytes::from(seat.member.link.key()), "KEY")
            .flag("--with-successors --stolen-since DATE")
            .option("--as", federation, "FEDERATION")
            .flag("--key spare.key")
    }
}

/// Returns the member whose place a member took, if it took one.
#[must_use]
pub fn predecessor_of<'h>(history: &'h CouncilHistory, seat: &Seat) -> Option<&'h Seat> {
    let step = history.steps().get(usize::try_from(seat.joined.0.checked_sub(1)?).ok()?)?;
    history.seat(step.change.change().leaves()?)
}
