//! The losses of which a source hears. All are public facts about nodes, so none depends on whether the source wrote.

use jurat_client::time::rfc3339_seconds;
use jurat_crypto::VerifyingKey;
use jurat_exchange::internal::{GapNotice, GapScope};
use jurat_member::CouncilHistory;

/// Returns the warning for a source who wrote to an address.
pub(super) fn warning(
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
    let restored = until.map(|until| {
        format!(
            "messages and answers up to {} may be lost, because the node that held them was restored or got a new key. If you wrote \
             before then, write again",
            rfc3339_seconds(until.into())
        )
    });
    // The history is only the node's word, so it must not direct the source to a new address.
    let replaced = histories.iter().any(|history| has_left(history, to)).then(|| {
        "the node with this address has left the council, or got a new key, so a message or an answer may be lost. Get \
         the new address from where you got this one, and write again"
            .to_owned()
    });
    replaced.or(restored)
}

fn was_solo(history: &CouncilHistory, link: &[u8; 32]) -> bool {
    let mut seats = history.seats().filter(|seat| seat.member.link.key().as_bytes() == link);
    seats.any(|seat| history.members_of(seat.joined).count() == 1)
}

fn has_left(history: &CouncilHistory, link: &VerifyingKey) -> bool {
    let is_seated = history.members_of(history.epoch()).any(|seat| seat.member.link.key() == link);
    history.seat_with_link(link).is_some() && !is_seated
}
