//! Equihash (Biryukov and Khovratovich, NDSS 2016): proof of work that is expensive to create and cheap to
//! verify.

use alloc::vec::Vec;

use blake2::{
    Blake2bMac,
    digest::{FixedOutput, InvalidLength, Update, consts::U64},
};

use jurat_lanes::{FourBlake2b, ShortMessage};

use super::ProofOfWork;
use crate::Digest;
use solver::Word;

mod solver;

/// Equihash with n = 64 and k = 3: eight leaves whose hashes cancel each other out.
///
/// An attempt computes 2^17 hashes of 64 bits and finds two solutions among them on average, with about 5 MB
/// of memory. A check computes nine short hashes at any difficulty, which costs less than verifying a
/// signature. The leaves are those of Zcash: BLAKE2b with the personalisation `ZcashPoW`, n and k.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Equihash;

/// Number of leaves in a solution.
const LEAVES: usize = 8;

/// A solution of [`Equihash`]: the indices of eight leaves, in the order of the paper's tree.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct EquihashSolution([u32; LEAVES]);

/// An error parsing an [`EquihashSolution`]: it has the wrong length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a solution of Equihash has {expected} bytes, not {actual}", expected = EquihashSolution::BYTES)]
pub struct EquihashLengthError {
    /// Length of the rejected bytes.
    pub actual: usize,
}

/// Domain label of the digest that is compared with the difficulty.
const LABEL: &[u8] = b"jurat/v1/hashcash/equihash";

impl EquihashSolution {
    /// Length of an encoded solution in bytes: eight indices of 17 bits.
    pub const BYTES: usize = LEAVES * NUMBER_BITS as usize / 8;

    /// Encodes the indices back to back, big-endian.
    #[must_use]
    pub fn to_bytes(&self) -> [u8; Self::BYTES] {
        let mut bytes = [0; Self::BYTES];
        let mut bits = self.0.iter().flat_map(|number| (0..NUMBER_BITS).rev().map(move |i| number >> i & 1));
        for byte in &mut bytes {
            *byte = bits.by_ref().take(8).fold(0, |byte, bit| byte << 1 | u8::from(bit == 1));
        }
        bytes
    }

    /// Parses the encoding of [`to_bytes`](Self::to_bytes). Only [`ProofOfWork::check`] verifies the
    /// solution.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, EquihashLengthError> {
        let bytes: &[u8; Self::BYTES] =
            bytes.try_into().map_err(|_| EquihashLengthError { actual: bytes.len() })?;
        let mut bits = bytes.iter().flat_map(|byte| (0..8).rev().map(move |i| u32::from(byte >> i & 1)));
        let number = |_| bits.by_ref().take(NUMBER_BITS as usize).fold(0, |number, bit| number << 1 | bit);
        Ok(Self(core::array::from_fn(number)))
    }
}

impl ProofOfWork for Equihash {
    type Proof = EquihashSolution;

    fn attempt(&self, preimage: &[u8], target: &Digest) -> Option<(Digest, EquihashSolution)> {
        let solutions = Puzzle::<Small>::new(preimage).solve();
        let solutions =
            solutions.into_iter().filter_map(|leaves| leaves.try_into().ok().map(EquihashSolution));
        let mut digests = solutions.map(|solution| (digest(preimage, &solution), solution));
        digests.find(|(digest, _)| digest <= target)
    }

    fn check(&self, preimage: &[u8], solution: &EquihashSolution) -> Option<Digest> {
        let holds = Puzzle::<Small>::new(preimage).holds(&solution.0);
        holds.then(|| digest(preimage, solution))
    }
}

/// Returns the digest that is compared with the difficulty. The lower it is, the more solutions were tried.
fn digest(preimage: &[u8], solution: &EquihashSolution) -> Digest {
    Digest::of_parts(&[LABEL, &solution.to_bytes(), preimage])
}

/// The parameters that the paper calls n and k.
trait Shape {
    /// n: number of bits in a leaf's hash, a multiple of 8 and of k + 1, at most 128.
    const BITS: u32;
    /// k: number of rounds, each of which forms pairs of the previous round's pairs.
    const ROUNDS: u32;
    /// Integer type of a leaf's hash.
    type Word: Word;
    /// BLAKE2b whose output is as many hashes as fit into 64 bytes.
    type Hasher: Clone + Update + FixedOutput;

    fn hasher(personalisation: &[u8]) -> Result<Self::Hasher, InvalidLength>;
}

struct Small;

impl Shape for Small {
    const BITS: u32 = 64;
    const ROUNDS: u32 = 3;
    type Word = u64;
    type Hasher = Blake2bMac<U64>;

    fn hasher(personalisation: &[u8]) -> Result<Self::Hasher, InvalidLength> {
        Blake2bMac::new_with_salt_and_personal(None, &[], personalisation)
    }
}

/// Number of bits in a leaf's index.
const NUMBER_BITS: u32 = round_bits::<Small>() + 1;

/// Returns the number of bits in which each round finds matching pairs.
const fn round_bits<S: Shape>() -> u32 {
    S::BITS / (S::ROUNDS + 1)
}

/// The puzzle of a preimage, which computes the hashes of its leaves.
struct Puzzle<S: Shape> {
    hasher: S::Hasher,
    /// Hashes four groups at once. `None` if the preimage is too long or the processor doesn't support it.
    four: Option<(FourBlake2b, ShortMessage, u8)>,
}

impl<S: Shape> Puzzle<S> {
    /// Number of leaves hashed together.
    const GROUP: u32 = 512 / S::BITS;
    /// Length of a group's hashes, in bytes.
    const OUTPUT: u8 = (Self::GROUP * S::BITS / 8).to_le_bytes()[0];

    #[expect(clippy::expect_used, reason = "only parameters that are too long are refused")]
    fn new(preimage: &[u8]) -> Self {
        let mut person = *b"ZcashPoW\0\0\0\0\0\0\0\0";
        person[8..12].copy_from_slice(&S::BITS.to_le_bytes());
        person[12..].copy_from_slice(&S::ROUNDS.to_le_bytes());
        let mut hasher = S::hasher(&person).expect("16 bytes");
        hasher.update(preimage);
        let four = FourBlake2b::new(Self::OUTPUT, &person).and_then(|four| {
            let mut message = [0; 128];
            message.get_mut(..preimage.len())?.copy_from_slice(preimage);
            let length = u8::try_from(preimage.len() + 4).ok().filter(|length| *length <= 128)?;
            Some((four, message, length))
        });
        Self { hasher, four }
    }

    /// Returns the hashes of a group, back to back.
    fn group(&self, number: u32) -> impl AsRef<[u8]> {
        let mut hasher = self.hasher.clone();
        hasher.update(&number.to_le_bytes());
        hasher.finalize_fixed()
    }

    fn leaf(&self, number: u32) -> S::Word {
        let hashes = self.group(number / Self::GROUP);
        let mut hashes = hashes.as_ref().chunks_exact(S::BITS as usize / 8);
        hashes.nth((number % Self::GROUP) as usize).map_or_default(S::Word::read)
    }

    /// Calls `found` with the index and hash of each of the first `leaves` leaves.
    #[inline]
    fn each_leaf(&self, leaves: u32, mut found: impl FnMut(u32, &[u8])) {
        let mut each_of = |group: u32, hashes: &[u8]| {
            for (number, hash) in (group * Self::GROUP..leaves).zip(hashes.chunks_exact(S::BITS as usize / 8))
            {
                found(number, hash);
            }
        };
        let groups = leaves.div_ceil(Self::GROUP);
        let Some((four, message, length)) = &self.four else {
            return (0..groups).for_each(|group| each_of(group, self.group(group).as_ref()));
        };
        let mut messages = [*message; 4];
        for first in (0..groups).step_by(messages.len()) {
            for (message, group) in messages.iter_mut().zip(first..) {
                message[usize::from(*length) - 4..usize::from(*length)].copy_from_slice(&group.to_le_bytes());
            }
            for (hashes, group) in four.hash(&messages, *length).iter().zip(first..groups) {
                each_of(group, hashes);
            }
        }
    }

    /// Returns true if the leaves are a solution, by the rules of the paper's verifier: the hashes of each
    /// subtree cancel out in the leading bits of its rounds, the left half begins with a lower index than the
    /// right, and no leaf occurs twice.
    fn holds(&self, leaves: &[u32]) -> bool {
        let named_twice = |i: usize| leaves[..i].contains(&leaves[i]);
        let is_leaf = |number: &u32| number >> round_bits::<S>() <= 1;
        if leaves.len() != 1 << S::ROUNDS || !leaves.iter().all(is_leaf) || (0..leaves.len()).any(named_twice)
        {
            return false;
        }
        // Check the order first: it needs no hashing.
        let ordered = |half: usize| leaves.chunks_exact(2 * half).all(|tree| tree[0] < tree[half]);
        if !(0..S::ROUNDS).all(|round| ordered(1 << round)) {
            return false;
        }
        let mut hashes: Vec<S::Word> = leaves.iter().map(|number| self.leaf(*number)).collect();
        for round in 1..=S::ROUNDS {
            hashes = hashes.as_chunks::<2>().0.iter().map(|pair| pair[0] ^ pair[1]).collect();
            let agreed = if round == S::ROUNDS { S::BITS } else { round * round_bits::<S>() };
            if hashes.iter().any(|hash| hash.zeros() < agreed) {
                return false;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use blake2::digest::consts::U60;

    use super::*;
    use crate::{Difficulty, NonceSearch, NonceWidth, ZeroBits};

    impl Word for u128 {
        fn read(bytes: &[u8]) -> Self {
            let hash = bytes.iter().fold(0, |hash, byte| hash << 8 | Self::from(*byte));
            hash << (Self::BITS as usize - 8 * bytes.len())
        }

        fn first(self, bits: u32) -> usize {
            usize::try_from(self >> (Self::BITS - bits)).unwrap()
        }

        fn zeros(self) -> u32 {
            self.leading_zeros()
        }
    }

    /// The parameters of the solutions in Zcash's tests.
    struct Zcash96;

    impl Shape for Zcash96 {
        const BITS: u32 = 96;
        const ROUNDS: u32 = 5;
        type Word = u128;
        type Hasher = Blake2bMac<U60>;

        fn hasher(personalisation: &[u8]) -> Result<Self::Hasher, InvalidLength> {
            Blake2bMac::new_with_salt_and_personal(None, &[], personalisation)
        }
    }

    #[test]
    fn the_solutions_are_those_of_zcash() {
        let header = b"Equihash is an asymmetric PoW based on the Generalised Birthday problem.";
        let mut nonce = [0; 32];
        nonce[0] = 11;
        let puzzle = Puzzle::<Zcash96>::new(&[header.as_slice(), &nonce].concat());
        // From test_vectors/valid.rs of the crate equihash.
        let known = [
            1120, 77433, 58243, 76860, 11411, 96068, 13150, 35878, 15049, 88928, 20101, 104_706, 29215,
            73328, 39498, 83529, 9233, 124_174, 66731, 97423, 10823, 92444, 25647, 127_742, 12207, 46292,
            22018, 120_758, 14411, 46485, 21828, 57591,
        ];
        assert_eq!(puzzle.solve(), [known]);
        let puzzle = Puzzle::<Zcash96>::new(&[b"block header".as_slice(), &[0; 32]].concat());
        let first: Vec<u32> = puzzle.solve().iter().map(|solution| solution[0]).collect();
        let mut sorted = first;
        sorted.sort_unstable();
        assert_eq!(sorted, [976, 1008, 1278, 3976, 5970]);
    }

    #[test]
    fn leaves_are_the_same_one_by_one_and_four_at_once() {
        // Up to 124 bytes fit into one block together with a group's number.
        for length in [0, 5, 108, 124, 125, 200] {
            let mut puzzle = Puzzle::<Small>::new(&vec![7; length]);
            let leaves = |puzzle: &Puzzle<Small>| {
                let mut leaves = Vec::new();
                puzzle.each_leaf(75, |number, hash| leaves.push((number, u64::read(hash))));
                leaves
            };
            let together = leaves(&puzzle);
            assert_eq!(together.len(), 75);
            assert!(together.iter().all(|(number, hash)| puzzle.leaf(*number) == *hash), "{length}");
            puzzle.four = None;
            assert_eq!(leaves(&puzzle), together);
        }
    }

    #[test]
    fn nothing_but_a_solution_holds() {
        let (preimage, target) = (b"preimage".as_slice(), Digest::from_bytes([0xff; 32]));
        let preimages = (0..20_u8).map(|i| [preimage, &[i]].concat());
        let mut found = 0;
        for preimage in preimages {
            let Some((digest, solution)) = Equihash.attempt(&preimage, &target) else { continue };
            found += 1;
            assert_eq!(Equihash.check(&preimage, &solution), Some(digest));
            assert_eq!(Equihash.check(b"other", &solution), None);
            let swapped = |a, b| {
                let mut leaves = solution.0;
                leaves.swap(a, b);
                EquihashSolution(leaves)
            };
            // Accepting the same leaves in another order would count the same work twice.
            for wrong in [swapped(0, 1), swapped(2, 3), swapped(0, 4), swapped(1, 2)] {
                assert_eq!(Equihash.check(&preimage, &wrong), None);
            }
            for i in 0..LEAVES {
                let mut leaves = solution.0;
                leaves[i] ^= 1;
                assert_eq!(Equihash.check(&preimage, &EquihashSolution(leaves)), None);
                leaves[i] = solution.0[(i + 1) % LEAVES];
                assert_eq!(Equihash.check(&preimage, &EquihashSolution(leaves)), None);
            }
            let left = <[u32; 4]>::try_from(&solution.0[..4]).unwrap();
            let twice = core::array::from_fn(|i| left[i % 4]);
            assert_eq!(Equihash.check(&preimage, &EquihashSolution(twice)), None, "cancels itself out");
            assert_eq!(EquihashSolution::from_bytes(&solution.to_bytes()), Ok(solution));
        }
        assert!(found >= 10, "two solutions are expected of each: {found}");
    }

    #[test]
    fn a_solution_has_one_form_as_bytes() {
        for bytes in [[0; 17], [0xff; 17], core::array::from_fn(|i| u8::try_from(i * 15).unwrap())] {
            assert_eq!(EquihashSolution::from_bytes(&bytes).unwrap().to_bytes(), bytes);
        }
        for length in [0, 16, 18] {
            assert_eq!(
                EquihashSolution::from_bytes(&vec![0; length]),
                Err(EquihashLengthError { actual: length })
            );
        }
    }

    #[test]
    fn more_work_takes_a_search() {
        let difficulty = Difficulty::ZeroBits(ZeroBits::new(3).unwrap());
        let preimage = b"....hello".to_vec();
        let mut search =
            NonceSearch::new(Equihash, difficulty, preimage.clone(), 0, NonceWidth::Four).unwrap();
        let stamp = search.try_attempts(0..1000).unwrap();
        let mut stamped = preimage;
        stamped[..4].copy_from_slice(&u32::try_from(stamp.nonce).unwrap().to_be_bytes());
        let digest = Equihash.check(&stamped, &stamp.proof);
        assert_eq!(digest, Some(stamp.digest));
        assert!(difficulty.is_met_by(&stamp.digest));
    }
}
