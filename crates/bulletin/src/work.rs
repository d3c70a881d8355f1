//! Stamps: the work for a bulletin or message, and the subject that it is bound to.

use jurat_crypto::{
    CodeSize, Difficulty, Digest, EquihashSolution, LinearDifficulty, NetworkId, NoncePlaceError,
    NonceSearch, NonceWidth, ProofOfWork, Stamp, TapeHash, WorkFunction, ZeroBits,
};

use crate::UnixSeconds;

/// The unit in which a network counts effort.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EffortRule {
    /// Leading zero bits: one more is twice the work.
    ZeroBits,
    /// Attempts; with Equihash, solutions, of which an attempt finds two on average.
    Linear,
}

/// An amount of work, in the unit of the network's [`EffortRule`]: less than 2^31.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Effort(u32);

impl Effort {
    /// The highest effort that can be promised.
    pub const MAX: Self = Self(u32::MAX >> 1);

    /// Creates an effort. An amount above [`Effort::MAX`] is reduced to it.
    #[must_use]
    pub const fn new(amount: u32) -> Self {
        if amount <= Self::MAX.0 { Self(amount) } else { Self::MAX }
    }

    /// The amount.
    #[must_use]
    pub const fn amount(self) -> u32 {
        self.0
    }

    /// Returns this effort, doubled `times` times.
    #[must_use]
    pub fn doubled(self, rule: EffortRule, times: u32) -> Self {
        Self::new(match rule {
            EffortRule::ZeroBits => self.0.saturating_add(times),
            EffortRule::Linear => self.0.saturating_mul(1_u32.checked_shl(times).unwrap_or(u32::MAX)),
        })
    }

    /// Returns this effort, halved `times` times.
    #[must_use]
    pub fn halved(self, rule: EffortRule, times: u32) -> Self {
        Self(match rule {
            EffortRule::ZeroBits => self.0.saturating_sub(times),
            EffortRule::Linear => self.0.checked_shr(times).unwrap_or(0),
        })
    }
}

/// A network's rules for work, fixed by its genesis.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WorkRules {
    /// The proof-of-work function.
    pub function: WorkFunction,
    /// The unit of effort.
    pub rule: EffortRule,
    /// Cost of a bulletin without congestion.
    pub bulletins: Effort,
    /// Cost of a message without congestion.
    pub messages: Effort,
}

impl Default for WorkRules {
    /// tapehash1 with a program of 64 bytes; 7 zero bits for a bulletin, 1 for a message.
    fn default() -> Self {
        Self {
            function: TapeHash::V1(CodeSize::DEFAULT_V3).into(),
            rule: EffortRule::ZeroBits,
            bulletins: Effort(7),
            messages: Effort(1),
        }
    }
}

impl WorkRules {
    /// Returns the cost of a message if the node's owner sets none: the network's or, if that is more, a few
    /// seconds of one processor. Filling an inbox costs thousands of times as much.
    #[must_use]
    pub fn message_price(&self) -> Effort {
        let bits = match self.function {
            // 400 solutions a second.
            WorkFunction::Equihash => 10,
            // 35 000 attempts a second with the default program; longer ones, and longer tapes, take longer.
            WorkFunction::Tape(_) => {
                let code = self.function.code_size().map_or(1, |size| size.bytes() / 64);
                let tape = self.function.tape_size().map_or(1, |size| size.multiplier() / 2);
                17_u32.saturating_sub(code.max(tape).max(1).ilog2())
            }
        };
        self.messages.max(Effort::new(match self.rule {
            EffortRule::ZeroBits => bits,
            EffortRule::Linear => 1 << bits,
        }))
    }

    fn difficulty(&self, effort: Effort) -> Difficulty {
        match self.rule {
            // No digest has more than 256 zero bits, so more effort is never reached.
            EffortRule::ZeroBits => u16::try_from(effort.0)
                .ok()
                .and_then(|bits| ZeroBits::new(bits).ok())
                .map_or(Difficulty::Linear(LinearDifficulty::MAX), Difficulty::ZeroBits),
            EffortRule::Linear => Difficulty::Linear(u64::from(effort.0).into()),
        }
    }
}

/// The subject of a stamp. None of it can be changed once the work is done.
///
/// The effort is part of it, or a stamp that met more by luck could be sold as more work than was meant. The
/// network is part of it, or one network's stamps would be good in all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StampSubject {
    /// The network.
    pub network: NetworkId,
    /// The audience: a topic's id, or a node's key.
    pub audience: [u8; 32],
    /// The digest of the content.
    pub content: Digest,
    /// Time of the bulletin or message.
    pub time: UnixSeconds,
    /// The promised effort.
    pub effort: Effort,
}

/// A stamp that was found: its nonce is below 2^32, and its proof is Equihash's solution.
pub type WorkDone = Stamp<Option<EquihashSolution>>;

/// Size of the hashed bytes.
const PREIMAGE_BYTES: usize = 4 + 4 + 32 + 32 + 32 + 4;

impl StampSubject {
    /// Encodes the bytes to hash: nonce (u32), effort (u32), network (32), audience (32), content (32), time
    /// (u32).
    ///
    /// The nonce comes first, so that no state of a hash function can be kept from one attempt to the next.
    fn preimage(&self, nonce: u32) -> [u8; PREIMAGE_BYTES] {
        let mut bytes = [0; PREIMAGE_BYTES];
        bytes[..4].copy_from_slice(&nonce.to_be_bytes());
        bytes[4..8].copy_from_slice(&self.effort.0.to_be_bytes());
        bytes[8..40].copy_from_slice(self.network.0.as_bytes());
        bytes[40..72].copy_from_slice(&self.audience);
        bytes[72..104].copy_from_slice(self.content.as_bytes());
        bytes[104..].copy_from_slice(&self.time.0.to_be_bytes());
        bytes
    }

    /// Returns the search for a nonce. If all 2^32 fail, take another time.
    pub fn search(&self, rules: &WorkRules) -> Result<NonceSearch<WorkFunction>, NoncePlaceError> {
        let difficulty = rules.difficulty(self.effort);
        NonceSearch::new(rules.function, difficulty, self.preimage(0).to_vec(), 0, NonceWidth::Four)
    }

    /// Returns true if the promised work was done. This costs a hash or, for Equihash, the check of a solution.
    #[must_use]
    pub fn is_stamped(&self, nonce: u32, solution: Option<EquihashSolution>, rules: &WorkRules) -> bool {
        let digest = rules.function.check(&self.preimage(nonce), &solution);
        digest.is_some_and(|digest| rules.difficulty(self.effort).is_met_by(&digest))
    }
}

/// Returns the nonce of a stamp as a header stores it.
pub(crate) fn nonce_of(stamp: &WorkDone) -> u32 {
    // The search only tries nonces of four bytes.
    u32::try_from(stamp.nonce).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn subject(effort: u32) -> StampSubject {
        StampSubject {
            network: NetworkId(Digest::of(b"network")),
            audience: [7; 32],
            content: Digest::of(b"content"),
            time: UnixSeconds(1_700_000_000),
            effort: Effort::new(effort),
        }
    }

    fn equihash(rule: EffortRule) -> WorkRules {
        WorkRules { function: WorkFunction::Equihash, rule, ..WorkRules::default() }
    }

    fn others(subject: StampSubject) -> [StampSubject; 5] {
        [
            StampSubject { network: NetworkId(Digest::of(b"other")), ..subject },
            StampSubject { audience: [8; 32], ..subject },
            StampSubject { content: Digest::of(b"other"), ..subject },
            StampSubject { time: UnixSeconds(1_700_000_001), ..subject },
            StampSubject { effort: subject.effort.doubled(EffortRule::ZeroBits, 1), ..subject },
        ]
    }

    #[test]
    fn a_stamp_is_good_for_its_subject_only() {
        let (subject, rules) = (subject(10), WorkRules::default());
        let stamp = subject.search(&rules).unwrap().try_attempts(0..1 << 32).unwrap();
        let nonce = nonce_of(&stamp);
        assert!(subject.is_stamped(nonce, None, &rules));
        assert!(
            others(subject).iter().all(|other| !other.is_stamped(nonce, None, &rules)),
            "each has a chance of 1 in 1024"
        );
    }

    #[test]
    fn a_solution_is_good_for_its_subject_its_nonce_and_its_effort_only() {
        for rules in [EffortRule::ZeroBits, EffortRule::Linear].map(equihash) {
            let subject = subject(2);
            let stamp = subject.search(&rules).unwrap().try_attempts(0..100).unwrap();
            let nonce = nonce_of(&stamp);
            assert!(subject.is_stamped(nonce, stamp.proof, &rules));
            // Another puzzle has other solutions, at any difficulty.
            assert!(others(subject).iter().all(|other| !other.is_stamped(nonce, stamp.proof, &rules)));
            assert!(!subject.is_stamped(nonce.wrapping_add(1), stamp.proof, &rules));
            assert!(!subject.is_stamped(nonce, None, &rules));
            assert!(!subject.is_stamped(nonce, stamp.proof, &WorkRules::default()));
        }
    }

    #[test]
    fn a_solution_that_holds_is_not_yet_enough_work() {
        let (subject, rules) = (subject(24), equihash(EffortRule::ZeroBits));
        let all = Digest::from_bytes([0xff; 32]);
        let solved = |nonce| Some((nonce, rules.function.attempt(&subject.preimage(nonce), &all)?.1));
        let (nonce, solution) = (0..100).find_map(solved).unwrap();
        assert!(rules.function.check(&subject.preimage(nonce), &solution).is_some());
        assert!(!subject.is_stamped(nonce, solution, &rules), "a chance of 1 in 2^24");
    }

    #[test]
    fn a_message_costs_seconds_unless_the_network_asks_for_more() {
        let price = |rules: WorkRules| rules.message_price().amount();
        let tape = WorkRules::default();
        assert_eq!([price(tape), price(equihash(EffortRule::ZeroBits))], [17, 10]);
        assert_eq!(price(WorkRules { rule: EffortRule::Linear, ..tape }), 1 << 17);
        assert_eq!(price(WorkRules { messages: Effort(20), ..tape }), 20);
        // This program is 1 024 times as long.
        let long = TapeHash::V1(CodeSize::new(65_536).unwrap());
        assert_eq!(price(WorkRules { function: long.into(), ..tape }), 7);
    }

    #[test]
    fn more_effort_than_a_digest_can_show_is_never_done() {
        let rules = WorkRules::default();
        for effort in [257, u32::MAX] {
            let subject = subject(effort);
            assert!((0..1000).all(|nonce| !subject.is_stamped(nonce, None, &rules)));
        }
    }

    proptest! {
        #[test]
        fn doubling_is_undone_by_halving(effort in 0_u32..100_000, times in 0_u32..12) {
            for rule in [EffortRule::ZeroBits, EffortRule::Linear] {
                let effort = Effort::new(effort);
                prop_assert_eq!(effort.doubled(rule, times).halved(rule, times), effort);
                prop_assert!(effort.doubled(rule, u32::MAX) >= effort && effort.halved(rule, u32::MAX) <= effort);
            }
        }

        #[test]
        fn an_effort_never_needs_the_highest_bit(amount: u32, times: u32) {
            for rule in [EffortRule::ZeroBits, EffortRule::Linear] {
                let effort = Effort::new(amount);
                prop_assert_eq!(effort.amount(), amount.min(Effort::MAX.amount()));
                prop_assert!(effort.doubled(rule, times) <= Effort::MAX);
            }
        }
    }
}
