//! Rules for bulletins and messages that all nodes of a network share.

use jurat_crypto::NetworkId;

use crate::{UnixSeconds, WorkRules};

/// The rules of a network, fixed by its genesis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rules {
    /// The network.
    pub network: NetworkId,
    /// The rules for work.
    pub work: WorkRules,
    /// Life of a bulletin, in seconds.
    pub bulletin_life: u32,
    /// Time for which a message is accepted, in seconds.
    pub message_life: u32,
    /// Maximum time by which a timestamp may be ahead of the receiver's clock, in seconds.
    pub ahead: u32,
}

impl Rules {
    /// Returns the default rules: an hour for bulletins, five minutes for messages, and two minutes for clocks
    /// that are off.
    #[must_use]
    pub fn new(network: NetworkId) -> Self {
        Self { network, work: WorkRules::default(), bulletin_life: 3600, message_life: 300, ahead: 120 }
    }
}

/// The reason why a time is not acceptable now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum NotNow {
    /// The time is too long ago.
    Expired,
    /// The time is too far ahead.
    Future,
}

/// Checks that an item of `time` with a life of `life` seconds is valid at `now`.
pub(crate) fn timely(now: UnixSeconds, time: UnixSeconds, life: u32, ahead: u32) -> Result<(), NotNow> {
    if time.0.saturating_add(life) < now.0 {
        Err(NotNow::Expired)
    } else if time.0 > now.0.saturating_add(ahead) {
        Err(NotNow::Future)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_count_from_a_little_before_to_the_end_of_life() {
        let now = UnixSeconds(10_000);
        let at = |time| timely(now, UnixSeconds(time), 3600, 120);
        assert_eq!([6_399, 6_400].map(at), [Err(NotNow::Expired), Ok(())]);
        assert_eq!([10_120, 10_121].map(at), [Ok(()), Err(NotNow::Future)]);
        // Nothing wraps at the end of time.
        assert_eq!(timely(UnixSeconds(u32::MAX), UnixSeconds(u32::MAX), 3600, 120), Ok(()));
        assert_eq!(timely(UnixSeconds(0), UnixSeconds(u32::MAX), 3600, 120), Err(NotNow::Future));
    }
}
