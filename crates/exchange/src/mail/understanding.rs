//! Letter formats that other members' nodes understand.
//!
//! A node reports them over its own link, in a message that earlier versions ignore: a notice that it has filed
//! a letter with a digest that no letter has.

use jurat_crypto::{Digest, VerifyingKey};

use super::{MailExchange, MailRow, NotSent, parts::Outgoing};

/// The label whose digest reports that a node can join messages that come in parts.
const PARTS: &[u8] = b"jurat/v1/letter-parts\n";

/// Returns the digest with which a node reports that it can join messages that come in parts.
pub(crate) fn understands_parts() -> Digest {
    Digest::of(PARTS)
}

/// Returns the digest with which a node reports that it also takes sealed files and numbered posts.
pub(crate) fn understands_files() -> Digest {
    Digest::of(b"jurat/v1/sealed-files\n")
}

impl MailExchange {
    /// Returns true if a member's node takes sealed files and numbered posts.
    #[doc(hidden)]
    #[must_use]
    pub fn takes_files(&self, member: &VerifyingKey) -> bool {
        *member == self.key.verifying_key() || self.taking_files.contains(member.as_bytes())
    }

    /// Records a member's report about its node. Returns true if `id` is such a report.
    pub(super) fn has_said(&mut self, member: &VerifyingKey, id: &Digest) -> bool {
        if *id == understands_files() {
            if self.understanding.contains(member.as_bytes()) && self.taking_files.insert(*member.as_bytes())
            {
                self.store(MailRow::Understands(*member.as_bytes()), vec![1]);
            }
            return true;
        }

        let is_said = *id == understands_parts();
        if is_said
            && self.members.contains(member.as_bytes())
            && self.understanding.insert(*member.as_bytes())
        {
            self.store(MailRow::Understands(*member.as_bytes()), Vec::new());
        }
        is_said
    }

    /// Returns true if the nodes of all these members put such messages together.
    pub(crate) fn all_understand(&self, members: &[VerifyingKey]) -> bool {
        let own = self.key.verifying_key();
        members.iter().all(|member| *member == own || self.understanding.contains(member.as_bytes()))
    }

    /// Returns a message in a form that the recipient's node understands. An earlier version accepts a single
    /// letter and shows its content: there is no name of a file, and no reference to another message.
    pub(super) fn understood_by<'a>(
        &self,
        to: &VerifyingKey,
        message: &Outgoing<'a>,
    ) -> Result<Outgoing<'a>, NotSent> {
        let is_own = *to == self.key.verifying_key();
        if message.is_plain() || is_own || self.understanding.contains(to.as_bytes()) {
            return Ok(*message);
        }
        let plain = Outgoing { file: None, reply_to: None, ..*message };
        if plain.is_plain() { Ok(plain) } else { Err(NotSent::FormerVersion) }
    }
}
