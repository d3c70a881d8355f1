//! A node's signed notices of its gaps. Everybody can read that of a restore, and all members and guests that of an absence.
//!
//! ```text
//! text = scope (1) || from (u32) || until (u32)
//! ```
//!
//! A notice depends only on what happened to the node, so it reveals no tip and no gate. Sources conclude from it that
//! their mail may be lost, and the members of a gate that the node may not read them.

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{ByteReader, Digest, MAX_RECIPIENTS, SealingKey, SigningKey, open};
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};

use super::{
    AnswerLetter, GateExchange, Purpose,
    answers::{context, open_all},
};
use crate::{MailExchange, mail::Cargo};

/// The topic under which notices are sealed, and the seed of the key that opens them.
const GAP: &[u8] = b"jurat/v1/gap-notice";
/// Time by which a notice is backdated, in seconds. Answers are served only after a few seconds, and a restored node
/// must not serve them without its notice.
const BACKDATED: u32 = 10;

/// The mail that a gap concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum GapScope {
    /// The node has lost its stored mail and gates.
    Own = 0,
    /// The node has lost its store, and no other member had the mail that it held for guests and sources.
    Everybody = 1,
    /// The posts and invitations of the period never reached the node.
    Absence = 2,
}

/// A node's statement that it has a gap. Times are seconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GapNotice {
    /// The node's link key.
    pub author: [u8; 32],
    /// The mail that may be missing.
    pub scope: GapScope,
    /// The last contact before an absence; 0 for the other scopes.
    pub from: u32,
    /// The end of the gap.
    pub until: u32,
}

impl GapNotice {
    fn of(letter: &AnswerLetter) -> Option<Self> {
        let (code, times) = letter.text.split_first()?;
        let scopes = [GapScope::Own, GapScope::Everybody, GapScope::Absence];
        let scope = scopes.into_iter().find(|scope| *scope as u8 == *code)?;
        let mut times = ByteReader(times);
        Some(Self { author: *letter.author.as_bytes(), scope, from: times.u32()?, until: times.u32()? })
    }
}

fn public_reader() -> SigningKey {
    SigningKey::from_seed(Digest::of(GAP).as_bytes())
}

/// Opens the notices among the bytes returned by [`GateExchange::answers_made_by`]. Returns `None` if the bytes are cut short.
#[must_use]
pub fn open_gap_notices(bytes: &[u8]) -> Option<Vec<GapNotice>> {
    Some(open_all(bytes, &public_reader(), GAP)?.iter().filter_map(GapNotice::of).collect())
}

impl GateExchange {
    /// Spreads a notice of this node. Returns false if that is not possible at present.
    pub(crate) fn announce_gap(
        &mut self,
        notice: &GapNotice,
        mail: &MailExchange,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> bool {
        let text =
            [&[notice.scope as u8][..], &notice.from.to_be_bytes(), &notice.until.to_be_bytes()].concat();
        let readers = if notice.scope == GapScope::Absence {
            let others = self.members.iter().filter(|member| **member != notice.author);
            let prekeys = others.filter_map(|member| mail.usable_prekey(member, now));
            prekeys.filter_map(|(prekey, _)| prekey.key_at(prekey.begins()).cloned()).collect()
        } else {
            vec![SealingKey::of_signer(&public_reader()).public()]
        };

        let made = UnixSeconds(now.0.saturating_sub(BACKDATED));
        let purpose = Purpose::Answer(Cargo::Words);
        let mut chunks = readers.chunks(MAX_RECIPIENTS);
        !readers.is_empty()
            && chunks.all(|some| self.spread_like_answer(purpose, GAP, &text, some, made, entropy))
    }

    /// Returns the notice in a sealed item, if it is one.
    pub(super) fn open_gap_notice(&self, sealed: &[u8], mail: &MailExchange) -> Option<GapNotice> {
        let context = context(self.network, GAP);
        let public = open(sealed, &SealingKey::of_signer(&public_reader()), &context).ok();
        GapNotice::of(&AnswerLetter::of(public.or_else(|| mail.open_sealed(sealed, &context))?).ok()?)
    }
}
