//! The check that a source makes before it seals anything: no named node proves that the recipient's key is gone, and
//! one besides the recipient's proves that it isn't.
//!
//! The node at the published URL may be in a thief's hands, and hide the news. So every named node is asked. A proof
//! counts only for the recipient's network, since anyone can found another one.

use std::time::Instant;

use jurat_client::without_passwords;
use jurat_council::{CouncilHistory, RulesVersion};
use jurat_crypto::{NetworkId, VerifyingKey};
use jurat_verify::{Location, source::KeyLoss};

use super::host::{Asked, Offer, TIMEOUT};
use crate::{
    Failure,
    shared::{
        client,
        history::{TypedNetwork, fetch_history},
        output::Output,
    },
};

/// Maximum number of attempts to get one node's evidence over a link that breaks.
const ATTEMPTS: usize = 3;

/// One node's evidence about the recipient.
struct Evidence {
    history: CouncilHistory,
    /// True if the history is that of the recipient's network.
    counts: bool,
    has_seat: bool,
    /// The end of the key, if the council's history proves it.
    by_history: Option<KeyLoss>,
    /// The end of the key, if the log proves it, or the reason why the node has proven nothing.
    by_log: Result<Option<KeyLoss>, Failure>,
}

impl Evidence {
    fn of(
        node: &Asked<'_>,
        to: &VerifyingKey,
        is_recipients: impl Fn(NetworkId) -> bool,
    ) -> Result<Self, Failure> {
        if let Offer::Silent(_) = node.offer {
            return Err(Failure::unreachable("it doesn't respond"));
        }
        let client = client::for_recipient(node.url, TIMEOUT)?;
        let history = repeat(|| crate::runtime()?.block_on(fetch_history(&client)))?;
        // A member that has left without a successor may be a guest of this node.
        let is_carried = matches!(node.offer, Offer::Terms(..));
        // A node of another network could hold the tip up with a log of any length.
        let counts = is_recipients(history.genesis().network());
        let has_seat = history.members_of(history.epoch()).any(|seat| seat.member.link.key() == to);
        Ok(Self {
            counts,
            has_seat,
            by_history: KeyLoss::by_history(&history, to)
                .filter(|gone| *gone != KeyLoss::Left || !is_carried),
            by_log: repeat(|| KeyLoss::by_log(Location::of_client(&client)?, &history, to, counts)),
            history,
        })
    }

    /// Returns what the node proves about the key, if necessary from the whole log.
    fn proof(&self, url: &str, to: &VerifyingKey) -> Result<Option<KeyLoss>, Failure> {
        if !self.counts {
            return Err(Failure::Incomplete(
                "it is of another network than the recipient, whose node may be in other hands".into(),
            ));
        }
        if self.by_log.is_ok() || self.history.genesis().rules_version() >= RulesVersion::FIFTH {
            return self.by_log.clone();
        }
        let client = client::for_recipient(url, TIMEOUT)?;
        repeat(|| KeyLoss::by_whole_log(Location::of_client(&client)?, &self.history, to))
    }

    /// Returns the gravest proven reason.
    fn gone(&self, is_member: bool) -> Option<KeyLoss> {
        let by_log = self.by_log.clone().ok().flatten().filter(|gone| ends_mail(*gone, is_member));
        by_log.into_iter().chain(self.by_history).min()
    }
}

/// A member whose key is merely retired or rotated in the registry keeps its mail.
fn ends_mail(gone: KeyLoss, is_member: bool) -> bool {
    gone != KeyLoss::Dismissed || !is_member
}

/// Repeats a step that fails quickly. A node that lets it time out has had its chance.
fn repeat<T>(step: impl Fn() -> Result<T, Failure>) -> Result<T, Failure> {
    let start = Instant::now();
    let mut result = step();
    for _ in 1..ATTEMPTS {
        if result.is_err() && start.elapsed() < TIMEOUT {
            result = step();
        }
    }
    result
}

/// Fails unless the recipient's key is still good. Returns true if the recipient is a member.
pub(super) fn check(
    nodes: &[Asked<'_>],
    to: &VerifyingKey,
    published: Option<TypedNetwork>,
    output: Output,
) -> Result<bool, Failure> {
    let signed: Vec<_> = nodes.iter().filter_map(Asked::signed_network).collect();
    let is_recipients =
        |network| published.map_or(signed.contains(&network), |published| published.is(network));
    // Without a network there is no prekey either, so nothing will be sent.
    let knows_network = published.is_some() || !signed.is_empty();

    let mut all: Vec<_> = nodes.iter().map(|node| (node, Evidence::of(node, to, is_recipients))).collect();
    let known = || all.iter().filter_map(|(node, evidence)| Some((node.url, evidence.as_ref().ok()?)));
    let is_member = known().any(|(_, it)| it.has_seat && (it.counts || !knows_network));
    for (url, evidence) in known() {
        let Some(gone) = evidence.gone(is_member) else { continue };
        if evidence.counts {
            return Err(refusal(url, gone));
        }
        output.complain(&format!(
            "{} proves for its network that {}",
            without_passwords(url),
            in_words(gone)
        ));
    }

    // If no node takes the message, their responses explain the failure best.
    let Some(host) = nodes.iter().position(|node| matches!(node.offer, Offer::Terms(_))) else {
        return Ok(is_member);
    };
    // A member can't vouch for itself. A seat in any network counts, since a seized node may pose as its own guest's host.
    if known().any(|(_, it)| it.has_seat || (!it.counts && it.by_history.is_some())) {
        drop(all.remove(host));
    }
    require_all_clear(&all, to, is_member).map(|()| is_member)
}

/// Fails unless one of the nodes besides the recipient's, if any is named, proves that the key is still good.
fn require_all_clear(
    others: &[(&Asked<'_>, Result<Evidence, Failure>)],
    to: &VerifyingKey,
    is_member: bool,
) -> Result<(), Failure> {
    if others.is_empty() {
        return Ok(());
    }
    let mut doubts = Vec::new();
    for (node, evidence) in others {
        match evidence.as_ref().map_err(Clone::clone).and_then(|evidence| evidence.proof(node.url, to)) {
            Ok(Some(gone)) if ends_mail(gone, is_member) => return Err(refusal(node.url, gone)),
            Ok(_) => return Ok(()),
            Err(failure) => doubts.push(format!("{}: {}", without_passwords(node.url), failure.message())),
        }
    }
    Err(Failure::Incomplete(format!(
        "nothing was sent, since no member besides the recipient proves that this address is still good ({}). Try again \
         later, or add another member with --node",
        doubts.join("; ")
    )))
}

fn refusal(url: &str, gone: KeyLoss) -> Failure {
    Failure::CheckFailed(format!(
        "nothing was sent: {} proves that {}",
        without_passwords(url),
        in_words(gone)
    ))
}

fn in_words(gone: KeyLoss) -> String {
    let fact = match gone {
        KeyLoss::Stolen => "the key of this address is reported stolen",
        KeyLoss::Replaced => "the node with this address was replaced",
        KeyLoss::Left => "the node with this address has left the council",
        KeyLoss::Dismissed => "the key of this address is retired, or its federation dissolved",
    };
    // A node's word must not direct the source to a new address.
    format!(
        "{fact}. Somebody else may read what you write to it: get the new address from where you got this one"
    )
}
