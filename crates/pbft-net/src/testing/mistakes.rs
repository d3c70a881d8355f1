//! Plants the mistakes that applications make in an auction. The simulator must give each its name on every seed.

use std::{
    collections::{BTreeMap, HashMap},
    env,
    fmt::Debug,
    marker::PhantomData,
    sync::atomic::{AtomicU64, Ordering},
    thread,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    Failure,
    FailureKind::{self, Encoding, NotDeterministic, Panic, Snapshot, Upgrade},
    Random, Simulation,
};
use crate::{BoxError, Context, StateMachine, clock::unix_millis};

const CORRECT: u8 = 0;
const CLOSES_BY_THE_CLOCK: u8 = 1;
const CLOSES_A_WEEK_LATER_BY_THE_CLOCK: u8 = 2;
const STORES_THE_CLOCK: u8 = 3;
const BREAKS_TIES_BY_HASH: u8 = 4;
const SAVES_IN_HASH_ORDER: u8 = 5;
const BEGINS_IN_HASH_ORDER: u8 = 6;
const NUMBERS_LOTS_GLOBALLY: u8 = 7;
const PANICS_AT_A_BID_OF_ZERO: u8 = 8;
const FORGETS_THE_DEADLINE: u8 = 9;
const FORGETS_A_CACHE: u8 = 10;
const RESTORES_SECONDS: u8 = 11;
const LETS_AN_EQUAL_BID_LEAD: u8 = 12;
const EXTENDS_THE_SNAPSHOT: u8 = 13;
const CLOSES_BY_THE_CLOCK_BESIDE_A_CALENDAR_RULE: u8 = 14;

const WEEK: u64 = 7 * 24 * 3600;

#[derive(Debug, Serialize, Deserialize)]
enum Update {
    Open { seconds: u64 },
    Bid { bidder: u8, amount: u64 },
}

#[derive(Debug, Serialize, Deserialize)]
enum Outcome {
    Opened { closes_at: u64 },
    Leading,
    TooLow { leader: u8 },
    Closed,
}

/// Declares an output with the variants of `Outcome`, and so with the same `Debug` text.
macro_rules! outcome {
    ($(#[$attribute:meta])* $name:ident { $($variants:tt)* }) => {
        #[derive(Debug, Serialize, Deserialize)]
        $(#[$attribute])*
        enum $name { $($variants)* }

        impl From<Outcome> for $name {
            fn from(outcome: Outcome) -> Self {
                match outcome {
                    Outcome::Opened { closes_at } => Self::Opened { closes_at },
                    Outcome::Leading => Self::Leading,
                    Outcome::TooLow { leader } => Self::TooLow { leader: leader.into() },
                    Outcome::Closed => Self::Closed,
                }
            }
        }
    };
}

outcome!(Appended { Opened { closes_at: u64 }, Leading, TooLow { leader: u8 }, Closed, Withdrawn });
outcome!(Reordered { Opened { closes_at: u64 }, TooLow { leader: u8 }, Leading, Closed });
outcome!(Widened { Opened { closes_at: u64 }, Leading, TooLow { leader: u32 }, Closed });
outcome!(#[serde(untagged)] Untagged { Opened { closes_at: u64 }, Leading, TooLow { leader: u8 }, Closed });

trait Output: From<Outcome> + Debug + Serialize + DeserializeOwned + Send + 'static {}
impl<O: From<Outcome> + Debug + Serialize + DeserializeOwned + Send + 'static> Output for O {}

/// An auction with one of the mistakes above.
struct Auction<const MISTAKE: u8, O = Outcome> {
    lot: u64,
    closes_at: u64,
    bids: BTreeMap<u8, u64>,
    /// The highest bid, which follows from `bids`.
    highest: Option<u64>,
    output: PhantomData<O>,
}

impl<const MISTAKE: u8, O> Auction<MISTAKE, O> {
    fn new() -> Self {
        let bids = if MISTAKE == BEGINS_IN_HASH_ORDER { [(0, 0), (1, 0)].into() } else { BTreeMap::new() };
        Self { lot: 0, closes_at: 0, bids, highest: Some(0), output: PhantomData }
    }

    /// Returns the bids in the order of their bidders, or in that of a `HashMap`.
    fn listed(&self, is_hashed: bool) -> Vec<(u8, u64)> {
        let bids = self.bids.clone().into_iter();
        if is_hashed { bids.collect::<HashMap<_, _>>().into_iter().collect() } else { bids.collect() }
    }

    fn open(&mut self, seconds: u64, context: &Context) -> Outcome {
        static LOTS: AtomicU64 = AtomicU64::new(0);
        self.lot = match MISTAKE {
            NUMBERS_LOTS_GLOBALLY => LOTS.fetch_add(1, Ordering::Relaxed),
            STORES_THE_CLOCK => unix_millis() / 1000,
            _ => self.lot + 1,
        };
        let seconds = match MISTAKE {
            CLOSES_A_WEEK_LATER_BY_THE_CLOCK => seconds + WEEK,
            CLOSES_BY_THE_CLOCK_BESIDE_A_CALENDAR_RULE => seconds + WEEK / 2,
            _ => seconds,
        };
        self.closes_at = context.unix_millis + 1000 * seconds;
        self.bids.clear();
        self.highest = Some(0);
        // A time of day is too short to be recognised as a date.
        let is_daily = MISTAKE == CLOSES_A_WEEK_LATER_BY_THE_CLOCK;
        Outcome::Opened { closes_at: if is_daily { self.closes_at % 86_400_000 } else { self.closes_at } }
    }

    fn bid(&mut self, bidder: u8, amount: u64, context: &Context) -> Outcome {
        assert!(MISTAKE != PANICS_AT_A_BID_OF_ZERO || amount > 0, "a bid of zero");
        let is_closed = match MISTAKE {
            CLOSES_BY_THE_CLOCK | CLOSES_BY_THE_CLOCK_BESIDE_A_CALENDAR_RULE => {
                unix_millis() >= self.closes_at
            }
            CLOSES_A_WEEK_LATER_BY_THE_CLOCK => unix_millis() / 1000 >= self.closes_at / 1000,
            _ => context.unix_millis >= self.closes_at,
        };
        let highest = self.highest.expect("the highest bid is cached");
        if is_closed {
            return Outcome::Closed;
        }
        // This rule is correct, but gives a history other outputs and snapshots at another time of day.
        let is_even_minute = (context.unix_millis / 60_000).is_multiple_of(2);
        if MISTAKE == CLOSES_BY_THE_CLOCK_BESIDE_A_CALENDAR_RULE && bidder == 1 && is_even_minute {
            return Outcome::TooLow { leader: 0 };
        }
        let own = self.bids.entry(bidder).or_default();
        *own = amount.max(*own);
        self.highest = Some(amount.max(highest));
        if amount > highest || (MISTAKE == LETS_AN_EQUAL_BID_LEAD && amount == highest) {
            return Outcome::Leading;
        }
        let leader = self.listed(MISTAKE == BREAKS_TIES_BY_HASH).into_iter().max_by_key(|(_, bid)| *bid);
        Outcome::TooLow { leader: leader.unwrap().0 }
    }
}

impl<const MISTAKE: u8, O: Output> StateMachine for Auction<MISTAKE, O> {
    type Update = Update;
    type Output = O;

    fn apply(&mut self, update: Update, context: &Context) -> O {
        O::from(match update {
            Update::Open { seconds } => self.open(seconds, context),
            Update::Bid { bidder, amount } => self.bid(bidder, amount, context),
        })
    }

    fn snapshot(&self) -> Vec<u8> {
        let closes_at = if MISTAKE == FORGETS_THE_DEADLINE { 0 } else { self.closes_at };
        let bids = self.listed(matches!(MISTAKE, SAVES_IN_HASH_ORDER | BEGINS_IN_HASH_ORDER));
        let mut bytes = jurat_codec::encode(&(self.lot, closes_at, bids));
        if MISTAKE == EXTENDS_THE_SNAPSHOT {
            bytes.push(0);
        }
        bytes
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        let (lot, closes_at, bids): (u64, u64, BTreeMap<u8, u64>) = jurat_codec::decode(bytes)?;
        let closes_at = if MISTAKE == RESTORES_SECONDS { closes_at / 1000 * 1000 } else { closes_at };
        // The first lot has no bids, so its cache is right.
        let is_cached = MISTAKE != FORGETS_A_CACHE || lot == 0;
        let highest = is_cached.then(|| bids.values().copied().max().unwrap_or(0));
        Ok(Self { lot, closes_at, bids, highest, output: PhantomData })
    }
}

/// Two bidders with few amounts often tie, and a `HashMap` of them has the same order in every second copy.
fn generate(random: &mut Random) -> Update {
    if random.one_in(10) {
        Update::Open { seconds: random.within(20..60) }
    } else {
        Update::Bid { bidder: u8::from(random.one_in(2)), amount: random.below(3) }
    }
}

fn run<const MISTAKE: u8, O: Output>(seed: u64) -> Result<(), Failure> {
    Simulation::new(seed, 4, Auction::<MISTAKE, O>::new).run(80, generate)
}

fn upgrade<const MISTAKE: u8, O: Output>(seed: u64) -> Result<(), Failure> {
    let mut simulation = Simulation::new(seed, 4, Auction::<CORRECT>::new);
    simulation.upgrade::<Auction<MISTAKE, O>>(2);
    simulation.run(80, generate)
}

/// A test of an application, with the kind and a part of the details that its failure must have.
type Planted = (fn(u64) -> Result<(), Failure>, Option<(FailureKind, &'static str)>);

const PLANTED: [Planted; 20] = [
    (upgrade::<CORRECT, Appended>, None),
    (run::<CLOSES_BY_THE_CLOCK, Outcome>, Some((NotDeterministic, "Closed"))),
    (run::<CLOSES_A_WEEK_LATER_BY_THE_CLOCK, Outcome>, Some((NotDeterministic, "Closed"))),
    (run::<CLOSES_BY_THE_CLOCK_BESIDE_A_CALENDAR_RULE, Outcome>, Some((NotDeterministic, "Closed"))),
    (run::<STORES_THE_CLOCK, Outcome>, Some((NotDeterministic, "snapshot"))),
    (run::<BREAKS_TIES_BY_HASH, Outcome>, Some((NotDeterministic, "returns TooLow"))),
    (run::<SAVES_IN_HASH_ORDER, Outcome>, Some((NotDeterministic, "another snapshot after Bid"))),
    (run::<BEGINS_IN_HASH_ORDER, Outcome>, Some((NotDeterministic, "in the initial state"))),
    (run::<NUMBERS_LOTS_GLOBALLY, Outcome>, Some((NotDeterministic, "another snapshot after Open"))),
    (run::<PANICS_AT_A_BID_OF_ZERO, Outcome>, Some((Panic, "amount: 0 }: a bid of zero"))),
    (run::<FORGETS_THE_DEADLINE, Outcome>, Some((Snapshot, "restored from a snapshot returns Closed"))),
    (run::<FORGETS_A_CACHE, Outcome>, Some((Snapshot, "the highest bid is cached"))),
    (run::<RESTORES_SECONDS, Outcome>, Some((Snapshot, "gives a state with another snapshot"))),
    (run::<CORRECT, Untagged>, Some((Encoding, "can have no receipt"))),
    (upgrade::<LETS_AN_EQUAL_BID_LEAD, Outcome>, Some((Upgrade, "returns Leading"))),
    (upgrade::<EXTENDS_THE_SNAPSHOT, Outcome>, Some((Upgrade, "gives a state with another snapshot"))),
    (upgrade::<CORRECT, Reordered>, Some((Upgrade, "encoded as"))),
    (upgrade::<CORRECT, Widened>, Some((Upgrade, "returns TooLow"))),
    (upgrade::<CLOSES_BY_THE_CLOCK, Outcome>, Some((NotDeterministic, "Closed"))),
    (upgrade::<BREAKS_TIES_BY_HASH, Outcome>, Some((NotDeterministic, "returns TooLow"))),
];

/// The long checks name the seeds of the other histories, and these get a hundredth as many.
#[test]
fn generated_histories_name_each_planted_mistake() {
    let seeds = env::var("JURAT_REPLICATED_SEEDS").unwrap_or_else(|_| "0..300".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let seeds = first.parse::<u64>().unwrap().div_ceil(100)..end.parse::<u64>().unwrap().div_ceil(100);
    let mut misnamed = String::new();
    for seed in seeds {
        // Most of these simulations sleep, so they run side by side.
        let threads = PLANTED.map(|(test, _)| thread::spawn(move || test(seed)));
        for (index, (thread, (_, expected))) in threads.into_iter().zip(PLANTED).enumerate() {
            let result = thread.join().unwrap();
            let is_named = match (&result, expected) {
                (Err(failure), Some((kind, text))) => failure.kind == kind && failure.details.contains(text),
                (result, expected) => result.is_ok() && expected.is_none(),
            };
            if !is_named {
                misnamed += &format!("row {index} with seed {seed} needs {expected:?}, but has {result:?}\n");
            }
        }
    }
    assert!(misnamed.is_empty(), "{misnamed}");
}

#[test]
fn a_hash_map_is_never_blamed_on_the_snapshot() {
    for seed in 0..20 {
        let failure = Simulation::new(seed, 1, Auction::<BREAKS_TIES_BY_HASH>::new).run(200, generate);
        assert_eq!(failure.unwrap_err().kind, NotDeterministic);
    }
    // The first few copies of two entries have one order by chance in some of these runs.
    for seed in 0..500 {
        let failure = Simulation::new(seed, 1, Auction::<BEGINS_IN_HASH_ORDER>::new).run(200, generate);
        let Failure { kind, details, .. } = failure.unwrap_err();
        assert!(kind == NotDeterministic && details.contains("in the initial state"), "{details}");
    }
}

#[test]
fn an_upgrade_that_reorders_outputs_fails_unless_there_are_no_receipts() {
    let mut simulation = Simulation::new(0, 1, Auction::<CORRECT>::new);
    simulation.run(40, generate).unwrap();
    simulation.upgrade::<Auction<CORRECT, Reordered>>(1);
    assert_eq!(simulation.run(0, generate).unwrap_err().kind, Upgrade);

    let mut simulation = Simulation::without_receipts(0, 1, Auction::<CORRECT>::new);
    simulation.upgrade::<Auction<CORRECT, Reordered>>(1);
    simulation.run(40, generate).unwrap();
}

#[test]
fn a_version_that_no_member_runs_is_compared_for_past_updates_too() {
    let mut simulation = Simulation::new(0, 1, Auction::<CORRECT>::new);
    simulation.run(40, generate).unwrap();
    let failure = simulation.compare_encoded_outputs::<Auction<CORRECT, Reordered>>().run(0, generate);
    assert_eq!(failure.unwrap_err().kind, Upgrade);
}
