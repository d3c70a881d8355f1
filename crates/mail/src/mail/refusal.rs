//! Reasons for refusing the letters and prekeys of members.

use jurat_bulletin::PrivateRefusal;

/// The reason for refusing a letter or a prekey.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum MailRefusal {
    /// The event that carries the letter failed a check.
    #[error(transparent)]
    Event(#[from] PrivateRefusal),
    /// The letter is older than thirty days.
    #[error("the letter is older than thirty days")]
    Expired,
    /// The letter's time is too far ahead.
    #[error("the letter's time is too far ahead")]
    Future,
    /// The letter is for another member, and did not come from its author.
    #[error("the letter is for another member, and did not come from its author")]
    PassedOn,
    /// The recipient has already confirmed the letter.
    #[error("the recipient has already confirmed the letter")]
    Delivered,
    /// The letter may have come before and been forgotten.
    #[error("the letter may have come before and been forgotten")]
    Replayed,
    /// The author's share of the inbox is used up.
    #[error("the author's share of the inbox is used up")]
    InboxFull,
    /// The author's share of the room for other members is used up.
    #[error("the author's share of the room for other members is used up")]
    MailboxFull,
    /// The letter does not open, or somebody else wrote it.
    #[error("the letter does not open, or somebody else wrote it")]
    Sealed,
    /// The prekey's owner is not a member.
    #[error("the prekey's owner is not a member")]
    PrekeyOfNobody,
    /// The prekey is malformed or forged.
    #[error("the prekey is malformed or forged")]
    BadPrekey,
    /// The prekey has ended, or a later one is known.
    #[error("the prekey has ended, or a later one is known")]
    OldPrekey,
}

impl MailRefusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Event(refusal) => refusal.reason(),
            Self::Expired => "expired",
            Self::Future => "future",
            Self::PassedOn => "passed_on",
            Self::Delivered => "delivered",
            Self::Replayed => "replayed",
            Self::InboxFull => "inbox_full",
            Self::MailboxFull => "mailbox_full",
            Self::Sealed => "sealed",
            Self::PrekeyOfNobody => "prekey_of_nobody",
            Self::BadPrekey => "bad_prekey",
            Self::OldPrekey => "old_prekey",
        }
    }
}
