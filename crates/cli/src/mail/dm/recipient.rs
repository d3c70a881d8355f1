//! The check that a source makes before it seals anything: no named node proves that the recipient's key is gone.
//!
//! The node at the published URL may be in a thief's hands, and hide the news. So every named node is asked, and one proof
//! is enough. A proof counts only for the recipient's network, since anyone can found another one.

use std::time::Instant;

use jurat_client::internal::without_passwords;
use jurat_crypto::{NetworkId, VerifyingKey};
use jurat_verify::{Location, internal::Gone};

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
    network: NetworkId,
    has_seat: bool,
    /// The end of the key, if the council's history proves it.
    by_history: Option<Gone>,
    /// The end of the key, if the log proves it, or the reason why the node has proven nothing.
    by_log: Result<Option<Gone>, Failure>,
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
        let network = history.genesis().network();
        // A member that has left without a successor may be a guest of this node.
        let is_carried = matches!(node.offer, Offer::Terms(..));
        // A node of another network could hold the tip up with a log of any length.
        let may_replay = is_recipients(network);
        Ok(Self {
            network,
            has_seat: history.members_of(history.epoch()).any(|seat| seat.member.link.key() == to),
            by_history: Gone::by_history(&history, to).filter(|gone| *gone != Gone::Left || !is_carried),
            by_log: repeat(|| Gone::by_log(Location::of_client(&client)?, &history, to, may_replay)),
        })
    }

    /// Returns the gravest proven reason. A member whose key is merely retired or rotated in the registry keeps its mail.
    fn gone(&self, is_member: bool) -> Option<Gone> {
        let by_log = self.by_log.clone().ok().flatten().filter(|gone| *gone != Gone::Dismissed || !is_member);
        by_log.into_iter().chain(self.by_history).min()
    }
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

/// The result of a check that no node has vetoed.
pub(super) struct Checked {
    /// True if the recipient is a member.
    pub(super) is_member: bool,
    /// A warning for each node that can't tell.
    pub(super) warnings: Vec<String>,
}

/// Fails if a named node proves that the recipient's key is gone.
pub(super) fn check(
    nodes: &[Asked<'_>],
    to: &VerifyingKey,
    published: Option<TypedNetwork>,
    output: Output,
) -> Result<Checked, Failure> {
    let signed: Vec<_> = nodes.iter().filter_map(Asked::signed_network).collect();
    let is_recipients =
        |network| published.map_or(signed.contains(&network), |published| published.is(network));
    // Without a network there is no prekey either, so nothing will be sent.
    let knows_network = published.is_some() || !signed.is_empty();

    let all: Vec<_> = nodes
        .iter()
        .map(|node| (without_passwords(node.url), Evidence::of(node, to, is_recipients)))
        .collect();
    let is_member = all.iter().any(|(_, evidence)| {
        evidence.as_ref().is_ok_and(|it| it.has_seat && (is_recipients(it.network) || !knows_network))
    });

    let mut warnings = Vec::new();
    for (url, evidence) in &all {
        let counts = evidence.as_ref().is_ok_and(|evidence| is_recipients(evidence.network));
        if let Some(gone) = evidence.as_ref().ok().and_then(|evidence| evidence.gone(is_member)) {
            if counts {
                return Err(Failure::False(format!(
                    "nothing was sent: {url} proves that {}",
                    in_words(gone)
                )));
            }
            output.complain(&format!("{url} proves for its network that {}", in_words(gone)));
        }
        let doubt = match evidence {
            Ok(_) if !counts => Some(
                "it is of another network than the recipient. If the two nodes were published together, the recipient's \
                 may be in other hands",
            ),
            Ok(evidence) => evidence.by_log.as_ref().err().map(Failure::message),
            Err(failure) => Some(failure.message()),
        };
        // A single node could only vouch for itself.
        if let Some(doubt) = doubt
            && knows_network
            && nodes.len() > 1
        {
            warnings.push(format!("warning: {url} can't tell whether this address is still good: {doubt}"));
        }
    }
    Ok(Checked { is_member, warnings })
}

fn in_words(gone: Gone) -> String {
    let fact = match gone {
        Gone::Stolen => "the key of this address is reported stolen",
        Gone::Replaced => "the node with this address was replaced",
        Gone::Left => "the node with this address has left the council",
        Gone::Dismissed => "the key of this address is retired, or its federation dissolved",
    };
    // A node's word must not direct the source to a new address.
    format!(
        "{fact}. Somebody else may read what you write to it: get the new address from where you got this one"
    )
}
