//! Remedies that messages suggest. They name no flags; the command has its own wording.

use std::{fmt, sync::OnceLock};

/// The wording of the whole process, if it has its own.
static WORDING: OnceLock<fn(Advice) -> &'static str> = OnceLock::new();

/// A remedy at the end of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Advice {
    /// The history ends before the checkpoint's epoch.
    NewerHistory,
    /// The policy is of another epoch, or too weak.
    UseHistory,
    /// A policy with outside witnesses is of another epoch, or proves too little alone.
    AddHistory,
    /// A checkpoint lacks the reader's witnesses.
    AskWitnesses,
    /// Two histories conflict.
    KeepBoth,
    /// The source leaves a question open.
    Replay,
    /// A subject proof was given as a receipt.
    IsProof,
    /// A node's index leaves out an entry.
    ReadFiles,
    /// A node's index may leave out entries.
    OtherSource,
    /// The log has fewer entries than the client knows of.
    AcceptLoss,
}

impl Advice {
    /// Sets the wording of all later messages. Only the first call counts.
    pub fn use_wording(wording: fn(Self) -> &'static str) {
        WORDING.get_or_init(|| wording);
    }

    const fn without_flags(self) -> &'static str {
        match self {
            Self::NewerHistory => "any source of the log has a newer history",
            Self::UseHistory => "verify with the council's history instead of a policy",
            Self::AddHistory => "require the policy's witnesses on top of the council's history",
            Self::AskWitnesses => "they must cosign its checkpoint, or a later one",
            Self::KeepBoth => "keep both histories as evidence",
            Self::Replay => "a replay of the whole log can tell",
            Self::IsProof => "this is a proof about a subject, not a receipt",
            Self::ReadFiles => "search the log's files instead of a node's index",
            Self::OtherSource => "try another node, or the log's files",
            Self::AcceptLoss => "call accept_loss on the anchor's Memory",
        }
    }
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(WORDING.get().map_or_else(|| self.without_flags(), |wording| wording(*self)))
    }
}
