//! A board accepts the price that it quotes, and the bulletins of another board in any order. That makes a
//! topic no cheaper to fill.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use jurat_bulletin::{
    Board, BoardLimits, Bulletin, Effort, EffortRule, Load, MAX_CONTENT_BYTES, Origin, PAID_BYTES, Posting,
    Refusal, Rules, TRUSTED, TopicId, UnixSeconds, price,
};
use jurat_crypto::{CodeSize, Digest, NetworkId, TapeHash};
use proptest::{collection::vec, prelude::*};

const NOW: UnixSeconds = UnixSeconds(1_700_000_000);
const LIMITS: BoardLimits =
    BoardLimits { per_topic: 16, bulletins: 24, bytes: 4 * MAX_CONTENT_BYTES, subscriptions: 0 };

fn rules(rule: EffortRule) -> Rules {
    let mut rules = Rules::new(NetworkId(Digest::of(b"network")));
    rules.work.function = TapeHash::V1(CodeSize::new(1).unwrap()).into();
    rules.work.rule = rule;
    rules.work.bulletins = Effort::new(1);
    rules
}

fn topic(number: u8) -> TopicId {
    TopicId(Digest::of(&[number]))
}

fn stamped(rules: &Rules, topic: TopicId, time: UnixSeconds, content: Vec<u8>, effort: Effort) -> Vec<u8> {
    let posting = Posting::new(effort, Bulletin::new(topic, time, 0, content).unwrap());
    let stamp = posting.subject(rules).search(&rules.work).unwrap().try_attempts(0..1 << 24).unwrap();
    posting.stamped(&stamp).encode()
}

/// A board with one topic, on which an effort is a number of attempts.
struct BusyTopic {
    rules: Rules,
    limits: BoardLimits,
    board: Board,
    now: UnixSeconds,
    posts: u32,
}

impl BusyTopic {
    /// Creates a board on which the topic's limit, or else the board's, is `quota`.
    fn new(quota: usize, is_per_topic: bool) -> Self {
        let mut rules = rules(EffortRule::Linear);
        rules.work.bulletins = Effort::new(8);
        let limits = if is_per_topic {
            BoardLimits { per_topic: quota, ..BoardLimits::default() }
        } else {
            BoardLimits { bulletins: quota, ..BoardLimits::default() }
        };
        Self { rules, limits, board: Board::new(rules, limits), now: NOW, posts: 0 }
    }

    fn wait(&mut self, seconds: u32) {
        self.now.0 += seconds;
        self.board.expire(self.now);
    }

    fn next_posting(&mut self, effort: Effort) -> Vec<u8> {
        self.posts += 1;
        stamped(&self.rules, topic(0), self.now, self.posts.to_be_bytes().into(), effort)
    }

    /// Posts at the quoted price.
    fn post(&mut self, trust: u16) {
        let posting = self.next_posting(self.board.price_for(&topic(0), 4, trust));
        self.board.receive(self.now, &posting, Origin::Sender { trust }).unwrap();
    }

    /// Relays the cheapest acceptable bulletins until the topic is full, and returns their total effort.
    fn flood(&mut self) -> u32 {
        let mut paid = 0;
        let mut effort = 0;
        loop {
            let posting = self.next_posting(Effort::new(effort));
            match self.board.receive_relayed(self.now, &posting) {
                Ok(_) => paid += std::mem::take(&mut effort),
                Err(Refusal::Cheap { asked, .. }) => effort = asked,
                Err(refusal) => {
                    assert!(matches!(refusal, Refusal::Full { .. }), "{refusal}");
                    return paid;
                }
            }
        }
    }
}

#[test]
fn the_quoted_price_is_the_lowest_accepted_at_any_length() {
    for rules in [EffortRule::ZeroBits, EffortRule::Linear].map(rules) {
        let board = Board::new(rules, LIMITS);
        for length in [0, PAID_BYTES, PAID_BYTES + 1, 2 * PAID_BYTES + 1, MAX_CONTENT_BYTES] {
            let check = |effort| {
                let posting = stamped(&rules, topic(0), NOW, vec![0; length], Effort::new(effort));
                board.check(NOW, &posting, Origin::Sender { trust: 0 })
            };
            let quoted = board.price_for(&topic(0), length, 0).amount();
            assert!(check(quoted).is_ok(), "{length}");
            assert!(
                matches!(check(quoted - 1), Err(Refusal::Cheap { asked, .. }) if asked == quoted),
                "{length}"
            );
        }
    }
}

#[test]
fn relayed_prices_follow_the_base_price_and_expiry() {
    let rules = rules(EffortRule::ZeroBits);
    let mut board = Board::new(rules, LIMITS);
    let flood = |board: &mut Board, now| {
        for number in 0..16 {
            _ = board.receive_relayed(now, &stamped(&rules, topic(0), now, vec![number], Effort::new(2)));
        }
        board.len()
    };
    for (base, accepted) in [(6, 0), (5, 9), (4, 10), (5, 10)] {
        board.ask_at_least(Effort::new(base));
        assert_eq!(flood(&mut board, NOW), accepted, "{base}");
    }
    let later = UnixSeconds(NOW.0 + rules.bulletin_life + 1);
    board.expire(later);
    assert_eq!(flood(&mut board, later), 9);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_late_board_accepts_all_bulletins_in_any_order(
        rule in prop_oneof![Just(EffortRule::ZeroBits), Just(EffortRule::Linear)],
        posts in vec((0..2_u8, prop_oneof![3 => Just(1), 1 => 1..=MAX_CONTENT_BYTES], 0..200_u32, any::<u32>()), 20..60),
    ) {
        let rules = rules(rule);
        let mut early = Board::new(rules, LIMITS);
        let mut now = NOW;
        let mut accepted = Vec::new();
        for (number, (name, length, pause, arrival)) in (100..).zip(posts) {
            now.0 += pause;
            early.expire(now);
            if !early.has_capacity(length) || early.query(&topic(name), None, usize::MAX).count() == LIMITS.per_topic {
                continue;
            }
            // Trusted senders pay the least, and leave no margin.
            let effort = early.price_for(&topic(name), length, TRUSTED);
            let posting = stamped(&rules, topic(name), now, vec![number; length], effort);
            let stored = early.receive(now, &posting, Origin::Sender { trust: TRUSTED }).unwrap();
            accepted.push((arrival, stored.key));
        }

        accepted.sort();
        let mut late = Board::new(rules, LIMITS);
        for posting in accepted.iter().filter_map(|(_, key)| early.retrieve(key)) {
            prop_assert_eq!(late.receive_relayed(now, &posting.encode()).err(), None);
        }
        prop_assert!(!late.is_empty() && late.len() == early.len());
    }

    #[test]
    fn filling_a_busy_topic_costs_a_relay_at_least_the_price_of_an_empty_one(
        quota in 32..100_usize,
        is_per_topic: bool,
        posts in vec((0..100_u32, prop_oneof![4 => Just(0), 1 => Just(TRUSTED)]), 0..150),
    ) {
        let mut busy = BusyTopic::new(quota, is_per_topic);
        let work = busy.rules.work;
        let price_at = |used| price(work.bulletins, work.rule, &[Load { used, quota }], TRUSTED).amount();
        let in_order: u32 = (0..quota).map(price_at).sum();
        for (pause, trust) in posts {
            busy.wait(pause);
            // Beyond this load, honest senders pay for the reserve themselves.
            if busy.board.len() * 16 < quota * 15 {
                busy.post(trust);
            }
        }
        let to_fill = busy.flood();
        prop_assert!(to_fill >= in_order, "{to_fill} < {in_order}");

        let mut to_keep_full = 0;
        for _ in 0..=busy.rules.bulletin_life / 60 {
            busy.wait(60);
            to_keep_full += busy.flood();
        }
        prop_assert!(to_keep_full >= in_order * 3 / 2, "{to_keep_full}, {in_order}");
    }

    #[test]
    fn a_late_board_accepts_a_full_topic_with_its_reserve(
        is_per_topic: bool,
        trusts in vec(prop_oneof![1 => Just(0), 4 => Just(TRUSTED)], 48..=64),
        order in Just((0..64).collect::<Vec<usize>>()).prop_shuffle(),
    ) {
        let mut busy = BusyTopic::new(order.len(), is_per_topic);
        for trust in trusts {
            busy.post(trust);
        }
        busy.flood();

        let postings: Vec<_> = busy.board.query(&topic(0), None, usize::MAX).collect();
        let mut late = Board::new(busy.rules, busy.limits);
        for index in order {
            prop_assert_eq!(late.receive_relayed(busy.now, &postings[index].encode()).err(), None);
        }
    }

    #[test]
    fn a_relay_gets_in_exactly_what_it_could_post_cheapest_first(efforts in vec(0..4_u32, 16..24)) {
        let rules = rules(EffortRule::ZeroBits);
        let mut board = Board::new(rules, LIMITS);
        let mut accepted = Vec::new();
        for (number, effort) in (0..).zip(efforts) {
            let posting = stamped(&rules, topic(0), NOW, vec![number], Effort::new(effort));
            let mut sorted = accepted.clone();
            sorted.push((effort, posting.clone()));
            sorted.sort();
            let mut model = Board::new(rules, LIMITS);
            let is_paid = sorted.iter().all(|(_, it)| model.receive(NOW, it, Origin::Sender { trust: TRUSTED }).is_ok());

            prop_assert_eq!(board.receive_relayed(NOW, &posting).is_ok(), is_paid);
            if is_paid {
                accepted = sorted;
            }
        }
    }
}
