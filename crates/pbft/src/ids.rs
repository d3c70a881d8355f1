//! The protocol's numbers, each with its own type.

use core::fmt;

use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident, $inner:ty, $prefix:literal) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
        )]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($prefix, "{}"), self.0)
            }
        }
    };
}

number!(
    /// Permanent id of a member. The members of the first council are numbered from 0 in their order. Each
    /// new member gets the next number, which is never reused.
    ReplicaId,
    u16,
    "r"
);
number!(
    /// Number of a council: 0 is the genesis council, and each change of membership begins the next epoch.
    Epoch,
    u64,
    "e"
);
number!(
    /// Period of one primary within an epoch, counted from 0.
    View,
    u64,
    "v"
);
number!(
    /// Position of a batch in the total order. The first batch has sequence 1; 0 stands for genesis.
    Sequence,
    u64,
    "s"
);

/// Time at which a batch was proposed. It increases strictly along the executed order; 0 stands for "none yet".
pub use jurat_crypto::UnixMillis as BatchTime;

impl View {
    /// The view after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl Sequence {
    /// The sequence after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The sequence `n` places later.
    #[must_use]
    pub const fn plus(self, n: u64) -> Self {
        Self(self.0.saturating_add(n))
    }
}

/// The two clocks of a step. The caller reads both.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Now {
    /// Monotonic time in milliseconds, from any origin. It drives the timers.
    pub elapsed: u64,
    /// Calendar time in milliseconds since the Unix epoch. It is used only to date and check batches.
    pub wall: BatchTime,
}
