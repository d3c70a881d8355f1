//! Reasons for refusing requests about gates, and items for them.

use jurat_gates::GateError;

use crate::NotShared;

/// The reason for refusing a request of the node's owner. Nothing has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotDone {
    /// This node is not a member of the council, and only members pass messages of gates on.
    #[error("this node is not a member of the council")]
    NoMember,
    /// The name is empty, too long, or has control characters.
    #[error("a gate's name has 1 to {} bytes without control characters", jurat_gates::MAX_NAME_BYTES)]
    Name,
    /// A gate of this node has the name.
    #[error("a gate of this node has that name already")]
    NameInUse,
    /// The node has too many gates.
    #[error("a node has at most {} gates; forget one", super::MAX_GATES)]
    TooManyGates,
    /// No gate has this name or id.
    #[error("this node has no such gate; `jurat gate list` shows those it has")]
    NoSuchGate,
    /// More than one gate matches.
    #[error("more than one gate matches; use the first digits of its id, which `jurat gate list` shows")]
    Ambiguous,
    /// No member of the council has this key.
    #[error("only members of the council can be invited")]
    Nobody,
    /// There is no key package to invite the member with.
    #[error(
        "the node has not published a key package yet; it does so once it runs and is linked, unless it is a guest without the log"
    )]
    NoPackage,
    /// There is no prekey to seal the invitation to.
    #[error("the node has not published a prekey lately; it does so once it runs and is linked")]
    NoPrekey,
    /// The members already keep as much from this node as they accept.
    #[error(
        "the members already keep as much from this node as they accept; wait until some of it expires, a week after it was sent"
    )]
    Full,
    /// No post has this id.
    #[error(
        "no post here has an id that begins so; `jurat gate read --all` shows them, or give the whole id"
    )]
    NoSuchPost,
    /// More than one post matches.
    #[error("more than one post has an id that begins so; give more digits")]
    AmbiguousPost,
    /// The post is too long for all members to keep.
    #[error(transparent)]
    Shared(#[from] NotShared),
    /// The log has a change of the gate that this node has not applied, so a post could reach a removed member.
    #[error(
        "the gate has a change that this node has not applied yet, so a removed member could read the post; read the gate's unread posts, and try again"
    )]
    Behind,
    /// A removal by this node has not taken effect, so its members could read a post.
    #[error(
        "your removal of a member still waits for the council, so that member could read the post; try again once `jurat gate list` shows it gone"
    )]
    RemovalWaits,
    /// The gate does not allow it.
    #[error(transparent)]
    Gate(#[from] GateError),
}

/// The reason for not keeping an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ItemRefusal {
    /// The item is neither a gate's message nor an invitation.
    #[error("it is neither a gate's message nor an invitation")]
    Shape,
    /// The item has expired.
    #[error("it has expired")]
    Expired,
    /// The item asks to be kept for longer than the maximum.
    #[error("it asks to be kept for more than a week")]
    TooLong,
    /// The item is already kept.
    #[error("it is already kept")]
    Again,
    /// The member that passed it on has used up its share of the room.
    #[error("the member that passed it on has used up its share of the room")]
    Full,
}

impl ItemRefusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Shape => "shape",
            Self::Expired => "expired",
            Self::TooLong => "too_long_life",
            Self::Again => "again",
            Self::Full => "spool_full",
        }
    }
}

/// The reason for refusing the key packages of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PackageRefusal {
    /// Their owner is not a member.
    #[error("the owner of the key packages is not a member")]
    Nobody,
    /// There are too many, or one is malformed, forged or somebody else's.
    #[error("there are too many key packages, or one is not valid")]
    Bad,
}

impl PackageRefusal {
    /// The name of the reason, for counters.
    #[must_use]
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Nobody => "package_of_nobody",
            Self::Bad => "bad_package",
        }
    }
}
