//! The losses and thefts of which a source hears. All are public facts about nodes, so none depends on whether the source wrote.

use data_encoding::HEXLOWER;
use jurat_client::time::rfc3339_seconds;
use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_mail::{GapNotice, GapScope};
use jurat_verify::source::KeyLoss;

/// Returns the warning for a source who wrote to a key that has left or is stolen. `departures` has the nodes' lists.
pub(super) fn of_departure(
    to: &VerifyingKey,
    histories: &[CouncilHistory],
    departures: &str,
) -> Option<String> {
    let address = HEXLOWER.encode(to.as_bytes());
    let listed: Vec<_> =
        departures.lines().filter_map(|line| line.strip_prefix(&address)).map(str::trim).collect();
    let fact = if listed.contains(&"stolen") {
        "a node says that the key of this address is reported stolen"
    } else if histories.iter().any(|history| KeyLoss::by_history(history, to).is_some()) {
        "the node with this address has left the council, or got a new key"
    } else if listed.is_empty() {
        return None;
    } else {
        "a node says that the guest with this address is dismissed"
    };
    // A node's word must not direct the source to a new address.
    Some(format!(
        "warning: {fact}. Somebody else may have read your messages and written the answers, and a message or an answer \
         may be lost. Get the new address from where you got this one, and write again"
    ))
}

/// Returns the warning for a source who wrote to a node that has lost mail.
pub(super) fn of_restore(
    to: &VerifyingKey,
    notices: &[GapNotice],
    histories: &[CouncilHistory],
) -> Option<String> {
    let concerns_source = |notice: &&GapNotice| match notice.scope {
        GapScope::Absence => false,
        _ if notice.author == *to.as_bytes() => true,
        GapScope::Own => false,
        // Any member or guest can sign a notice, but only a log's only member has held everybody's mail.
        GapScope::Everybody => {
            histories.is_empty() || histories.iter().any(|history| was_solo(history, &notice.author))
        }
    };
    let until = notices.iter().filter(concerns_source).map(|notice| notice.until).max();
    until.map(|until| {
        format!(
            "messages and answers up to {} may be lost, because the node that held them was restored or got a new key. If you wrote \
             before then, write again",
            rfc3339_seconds(until.into())
        )
    })
}

fn was_solo(history: &CouncilHistory, link: &[u8; 32]) -> bool {
    let mut seats = history.seats().filter(|seat| seat.member.link.key().as_bytes() == link);
    seats.any(|seat| history.members_of(seat.joined).count() == 1)
}
