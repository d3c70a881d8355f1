//! Reasons for refusing a message.

/// The reason for refusing a message. The gate is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// The message is too short, or has a length that padding does not give.
    #[error("a message of {0} bytes is cut short or not padded")]
    Truncated(usize),
    /// The message is too long.
    #[error("a message has at most {max} bytes, this one has {0}", max = crate::MAX_MESSAGE_BYTES)]
    TooLong(usize),
    /// The message has an unknown format.
    #[error("messages have format 1, this one has {0}")]
    Format(u8),
    /// The message belongs to another gate.
    #[error("the message is for another gate")]
    OtherGate,
    /// The keys of the message's epoch are erased, or were never here.
    #[error("this member has no keys of epoch {epoch}; its oldest are of epoch {oldest}")]
    NoKeys {
        /// The message's epoch.
        epoch: u64,
        /// The oldest epoch with keys.
        oldest: u64,
    },
    /// No member of the epoch made the message, or it names another sender.
    #[error("the message was not made by the member that it names")]
    Forged,
    /// This member made the message.
    #[error("the message was made by this member itself")]
    Own,
    /// The message was delivered before, or its key was erased because too many later ones were delivered.
    #[error("the message was delivered before")]
    Doubled,
    /// The message is a commit of an epoch that another commit has ended.
    #[error("epoch {0} ended with another commit")]
    Decided(u64),
    /// A member made the message, but it is neither a post nor a commit.
    #[error("the message holds neither a post nor a commit")]
    Content,
    /// Too many messages are already waiting. This one may come again later.
    #[error("too many messages wait; deliver it again when the gate has moved on")]
    Full,
    /// This member is no longer in the gate.
    #[error("this member was removed from the gate")]
    Closed,
    /// The gate can't go on.
    #[error("the gate stopped: {0}")]
    Stopped(crate::Stopped),
}

impl Refusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Truncated(_) => "truncated",
            Self::TooLong(_) => "too_long",
            Self::Format(_) => "format",
            Self::OtherGate => "other_gate",
            Self::NoKeys { .. } => "no_keys",
            Self::Forged => "forged",
            Self::Own => "own",
            Self::Doubled => "doubled",
            Self::Decided(_) => "decided",
            Self::Content => "content",
            Self::Full => "full",
            Self::Closed => "closed",
            Self::Stopped(_) => "stopped",
        }
    }
}
