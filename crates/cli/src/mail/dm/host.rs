//! A node that takes a source's letters, for itself or for a guest.

use std::time::Duration;

use data_encoding::HEXLOWER;
use hyper::StatusCode;
use jurat_bulletin::{Effort, Message, Rules};
use jurat_client::{
    internal::without_passwords, key_file, message_json::MessageTermsJson, time::parse_rfc3339,
};
use jurat_crypto::{
    Digest, Letter, LetterId, SealingPublicKey, SignedPrekey, SigningKey, VerifyingKey, seal,
};
use jurat_exchange::internal::end_of_use;
use jurat_member::INBOX_LIFE;
use jurat_server::internal::{SourceTermsJson, WrittenJson};
use zeroize::Zeroizing;

use super::line::{Line, parsed};
use crate::{
    Failure,
    mail::common::stamping::{MOST_STAMPS, Work, stamp_time, unknown},
    shared::client,
};

const PATH: &str = "/api/v1/messages";
const TIMEOUT: Duration = Duration::from_secs(30);

/// A node whose terms are known.
pub(super) struct Host<'a> {
    pub(super) url: &'a str,
    pub(super) line: Line,
    pub(super) terms: SourceTermsJson,
    pub(super) rules: Rules,
    /// The node's confirmation of the last letter, unless it had that letter already.
    pub(super) written: Option<WrittenJson>,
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

impl<'a> Host<'a> {
    /// Asks for the terms, and refuses whatever would waste the work.
    pub(super) fn connect(url: &'a str, to: VerifyingKey, work: &Work) -> Result<Self, Failure> {
        let mut line = Line::new(client::for_recipient(url, TIMEOUT)?, work.output)?;
        let asked = stamp_time().0;
        let terms: SourceTermsJson =
            parsed(line.get(&format!("{PATH}?to={}", HEXLOWER.encode(to.as_bytes())))?)?;

        let rules = terms.message.stamp.rules().ok_or_else(unknown)?;
        check_clock(&terms, asked, &rules)?;
        let prekey = prekey(url, &to, &terms.message, &rules)?;
        work.check_price(terms.message.stamp.effort, &rules)?;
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
        if let Some(letter) = last.as_ref().filter(|letter| letter.prekey == self.terms.message.prekey) {
            let answer = self.line.post(PATH, &letter.bytes)?;
            if matches!(answer.status, StatusCode::CREATED | StatusCode::CONFLICT) {
                self.written = parsed(answer).ok();
                return Ok(letter.id);
            }
        }

        for _ in 0..MOST_STAMPS {
            let letter = last.insert(self.stamped(content, key, work)?);
            let answer = self.line.post(PATH, &letter.bytes)?;
            let effort = &mut self.terms.message.stamp.effort;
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
        Err(Work::outbid(self.terms.message.stamp.effort))
    }

    fn stamped(&self, content: &[u8], key: &SigningKey, work: &mut Work) -> Result<Stamped, Failure> {
        let body = sealed(key, &self.to, &self.prekey, &self.rules, content.to_vec().into())?;
        let message = Message::sign(key, *self.to.as_bytes(), stamp_time(), body, &self.rules);
        let subject = message.subject(Effort::new(self.terms.message.stamp.effort), &self.rules);
        let stamp = work.stamp(&[subject], &self.rules)?.pop().ok_or_else(unknown)?;

        let bytes = message.stamped(&stamp).encode(subject.effort);
        Ok(Stamped { id: subject.content, bytes, prekey: self.terms.message.prekey.clone() })
    }
}

/// Refuses to work if the node would refuse the time of the stamp. The terms were asked for in the second `asked`.
fn check_clock(terms: &SourceTermsJson, asked: u32, rules: &Rules) -> Result<(), Failure> {
    let Some(node) = terms.time.as_deref().and_then(parse_rfc3339).map(|millis| millis / 1000) else {
        return Ok(());
    };
    let ahead = u64::from(asked).saturating_sub(node);
    let behind = node.saturating_sub(stamp_time().0.into());
    // A clock that is behind must leave a minute for the stamp.
    if ahead <= rules.ahead.into() && behind + 60 <= rules.message_life.into() {
        return Ok(());
    }
    let direction = if ahead > 0 { "ahead of" } else { "behind" };
    Err(Failure::False(format!(
        "this machine's clock is {} s {direction} the node's: set it, and try again; nothing was sent",
        ahead.max(behind)
    )))
}

/// Returns the key to seal to, if it belongs to the addressee: the node that answers at a URL could be somebody
/// else's.
fn prekey(
    url: &str,
    to: &VerifyingKey,
    terms: &MessageTermsJson,
    rules: &Rules,
) -> Result<SealingPublicKey, Failure> {
    let bytes = HEXLOWER.decode(terms.prekey.as_bytes()).unwrap_or_default();
    let signed = SignedPrekey::decode(&bytes, rules.network)
        .map_err(|error| Failure::Unreachable(format!("the node's sealing key is not valid: {error}")))?;
    if signed.owner() != to {
        return Err(Failure::False(format!(
            "this is not the recipient's node, the address is mistyped, or its guest has been away for too long. \
             Whoever runs {} has another address, {}; nothing was sent",
            without_passwords(url),
            HEXLOWER.encode(signed.owner().as_bytes())
        )));
    }
    let key = signed.key_at(signed.begins()).filter(|_| stamp_time().0 < end_of_use(&signed)).cloned();
    key.ok_or_else(|| {
        Failure::False(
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
    key_file::fill(&mut id.0).map_err(Failure::unreachable)?;
    let created = stamp_time().0;
    let expires = created.saturating_add(INBOX_LIFE);
    let letter = Letter { id, created, expires, content };
    let context = Message::context(rules, to.as_bytes());
    seal(&letter, key, std::slice::from_ref(prekey), &context, &mut rand::rng())
        .map_err(|error| Failure::Usage(error.to_string()))
}
