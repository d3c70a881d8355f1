//! A node that takes a source's letters, for itself or for a guest.

use std::time::Duration;

use data_encoding::HEXLOWER;
use hyper::StatusCode;
use jurat_api::message_json::{MessageTermsJson, ReceivedJson};
use jurat_bulletin::{Effort, Message, Rules};
use jurat_client::{key_file, time::parse_rfc3339, without_passwords};
use jurat_crypto::{
    Digest, Letter, LetterId, NetworkId, SealingPublicKey, SignedPrekey, SigningKey, VerifyingKey, seal,
};
use jurat_mail::{INBOX_LIFE, end_of_use};
use zeroize::Zeroizing;

use super::line::{Line, parsed};
use crate::{
    Failure,
    mail::common::stamping::{MOST_STAMPS, Work, stamp_time, unknown},
    shared::{client, history::TypedNetwork, output::Output},
};

const PATH: &str = "/api/v1/messages";
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);

/// A node whose terms are known.
pub(super) struct Host<'a> {
    pub(super) url: &'a str,
    pub(super) line: Line,
    pub(super) terms: MessageTermsJson,
    pub(super) rules: Rules,
    /// The node's confirmation of the last letter, unless it had that letter already.
    pub(super) written: Option<ReceivedJson>,
    to: VerifyingKey,
    prekey: SealingPublicKey,
}

/// A letter that is paid for.
pub(super) struct Stamped {
    id: Digest,
    bytes: Vec<u8>,
    /// The prekey as the terms gave it. A faulty member may give one whose secret is about to be erased.
    prekey: String,
}

/// A named node, with its response to the request for the recipient's terms.
pub(super) struct Asked<'a> {
    pub(super) url: &'a str,
    pub(super) offer: Offer,
    /// The seconds of the request and of the response.
    times: (u32, u32),
}

pub(super) enum Offer {
    /// The node takes messages for the recipient.
    Terms(Box<(Line, MessageTermsJson)>),
    /// The node takes messages only for other addresses.
    Elsewhere(Failure),
    /// The node takes no messages at all. It may be the recipient's.
    Closed(Failure),
    /// The node has responded with another error.
    Failed(Failure),
    Silent(Failure),
}

impl<'a> Asked<'a> {
    pub(super) fn new(url: &'a str, to: &VerifyingKey, output: Output) -> Self {
        let asked = stamp_time().0;
        let offer = Self::ask(url, to, output).unwrap_or_else(Offer::Silent);
        Self { url, offer, times: (asked, stamp_time().0) }
    }

    fn ask(url: &str, to: &VerifyingKey, output: Output) -> Result<Offer, Failure> {
        let address = HEXLOWER.encode(to.as_bytes());
        let mut line = Line::new(client::for_recipient(url, TIMEOUT)?, output)?;
        let answer = line.get(&format!("{PATH}?to={address}"))?;
        let is_closed = answer.status == StatusCode::NOT_FOUND;
        Ok(match parsed::<MessageTermsJson>(answer) {
            Ok(terms) => match signed_prekey(&terms) {
                Ok(prekey) if prekey.owner() == to => Offer::Terms(Box::new((line, terms))),
                Ok(prekey) => Offer::Elsewhere(Failure::CheckFailed(format!(
                    "this is not the recipient's node, the address is mistyped, or its guest has been away for too long. \
                     Whoever runs {} has another address, {}; nothing was sent",
                    without_passwords(url),
                    HEXLOWER.encode(prekey.owner().as_bytes())
                ))),
                Err(failure) => Offer::Failed(failure),
            },
            Err(failure) if is_closed => Offer::Closed(failure),
            Err(failure) => Offer::Failed(failure),
        })
    }

    /// Returns the network for which the recipient has signed the prekey that this node offers.
    pub(super) fn signed_network(&self) -> Option<NetworkId> {
        let Offer::Terms(offered) = &self.offer else { return None };
        Some(offered.1.stamp.rules()?.network)
    }
}

impl<'a> Host<'a> {
    /// Accepts a node's terms, and refuses whatever would waste the work.
    pub(super) fn new(
        Asked { url, offer, times }: Asked<'a>,
        to: VerifyingKey,
        published: Option<TypedNetwork>,
        work: &Work,
    ) -> Result<Self, Failure> {
        let (line, terms) = match offer {
            Offer::Terms(offered) => *offered,
            Offer::Elsewhere(failure)
            | Offer::Closed(failure)
            | Offer::Failed(failure)
            | Offer::Silent(failure) => {
                return Err(failure);
            }
        };
        let rules = terms.stamp.rules().ok_or_else(unknown)?;
        if let Some(published) = published.filter(|published| !published.is(rules.network)) {
            return Err(Failure::CheckFailed(format!(
                "{} offers a key for the network {}, not for {published}, so it may be in other hands; nothing was sent to it",
                without_passwords(url),
                rules.network
            )));
        }
        check_clock(&terms, times, &rules)?;
        let prekey = current_key(&signed_prekey(&terms)?)?;
        work.check_price(terms.stamp.effort, &rules)?;
        Ok(Self { url, line, terms, rules, written: None, to, prekey })
    }

    /// Sends the `last` letter with this content if the node takes it, and else a new one. Returns its id.
    pub(super) fn send_letter(
        &mut self,
        content: &[u8],
        last: &mut Option<Stamped>,
        key: &SigningKey,
        work: &mut Work,
    ) -> Result<Digest, Failure> {
        self.written = None;
        if let Some(letter) = last.as_ref().filter(|letter| letter.prekey == self.terms.prekey) {
            let answer = self.line.post(PATH, &letter.bytes)?;
            if matches!(answer.status, StatusCode::CREATED | StatusCode::CONFLICT) {
                self.written = parsed(answer).ok();
                return Ok(letter.id);
            }
        }

        for _ in 0..MOST_STAMPS {
            let letter = last.insert(self.stamped(content, key, work)?);
            let answer = self.line.post(PATH, &letter.bytes)?;
            let effort = &mut self.terms.stamp.effort;
            match answer.price().filter(|price| price > effort) {
                Some(price) => *effort = price,
                // The letter has arrived before, and the line broke during the answer.
                None if answer.status == StatusCode::CONFLICT => return Ok(letter.id),
                None => {
                    self.written = Some(parsed(answer)?);
                    return Ok(letter.id);
                }
            }
        }
        Err(Work::outbid(self.terms.stamp.effort))
    }

    fn stamped(&self, content: &[u8], key: &SigningKey, work: &mut Work) -> Result<Stamped, Failure> {
        let body = sealed(key, &self.to, &self.prekey, &self.rules, content.to_vec().into())?;
        let message = Message::sign(key, *self.to.as_bytes(), stamp_time(), body, &self.rules);
        let subject = message.subject(Effort::new(self.terms.stamp.effort), &self.rules);
        let stamp = work.stamp(&[subject], &self.rules)?.pop().ok_or_else(unknown)?;

        let bytes = message.stamped(&stamp).encode(subject.effort);
        Ok(Stamped { id: subject.content, bytes, prekey: self.terms.prekey.clone() })
    }
}

/// Refuses to work if the node would refuse the time of the stamp. The terms were requested and received in these
/// seconds.
fn check_clock(
    terms: &MessageTermsJson,
    (asked, received): (u32, u32),
    rules: &Rules,
) -> Result<(), Failure> {
    let Some(node) = terms.time.as_deref().and_then(parse_rfc3339).map(|millis| millis / 1000) else {
        return Ok(());
    };
    let ahead = u64::from(asked).saturating_sub(node);
    let behind = node.saturating_sub(received.into());
    // A clock that is behind must leave a minute for the stamp.
    if ahead <= rules.ahead.into() && behind + 60 <= rules.message_life.into() {
        return Ok(());
    }
    let direction = if ahead > 0 { "ahead of" } else { "behind" };
    Err(Failure::Rejected(format!(
        "this machine's clock is {} s {direction} the node's: set it, and try again; nothing was sent",
        ahead.max(behind)
    )))
}

/// Verifies the prekey in a node's terms. Its owner may be somebody else than the recipient.
fn signed_prekey(terms: &MessageTermsJson) -> Result<SignedPrekey, Failure> {
    let network = terms.stamp.rules().ok_or_else(unknown)?.network;
    let bytes = HEXLOWER.decode(terms.prekey.as_bytes()).unwrap_or_default();
    SignedPrekey::decode(&bytes, network)
        .map_err(|error| Failure::BadResponse(format!("the node's sealing key is not valid: {error}")))
}

/// Returns the key to seal to, unless its time is over.
fn current_key(signed: &SignedPrekey) -> Result<SealingPublicKey, Failure> {
    let key = signed.key_at(signed.begins()).filter(|_| stamp_time().0 < end_of_use(signed)).cloned();
    key.ok_or_else(|| {
        Failure::CheckFailed(
            "the node's sealing key is not valid at this time: is this machine's clock right?".into(),
        )
    })
}

fn sealed(
    key: &SigningKey,
    to: &VerifyingKey,
    prekey: &SealingPublicKey,
    rules: &Rules,
    content: Zeroizing<Vec<u8>>,
) -> Result<Vec<u8>, Failure> {
    let mut id = LetterId([0; 16]);
    key_file::fill(&mut id.0).map_err(Failure::local)?;
    let created = stamp_time().0;
    let expires = created.saturating_add(INBOX_LIFE);
    let letter = Letter { id, created, expires, content };
    let context = Message::context(rules, to.as_bytes());
    seal(&letter, key, std::slice::from_ref(prekey), &context, &mut rand::rng())
        .map_err(|error| Failure::Usage(error.to_string()))
}
