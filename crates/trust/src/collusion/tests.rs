//! Compares the count of a proposer's dealings with its definition.

use proptest::{
    collection::{btree_set, vec},
    prelude::*,
};

use super::*;

const FEDERATIONS: u32 = 8;

fn indexes(places: &BTreeSet<u32>) -> BTreeSet<Index<Federation>> {
    places.iter().copied().map(Index::new).collect()
}

proptest! {
    #[test]
    fn a_proposal_counts_once_if_it_affects_a_known_third_party(
        proposals in vec((0..FEDERATIONS, btree_set(0..FEDERATIONS, 0..4), 0..6_u64), 0..40),
        on_council in btree_set(0..FEDERATIONS, 0..3),
        admitted in btree_set(0..FEDERATIONS, 0..8),
        from in 0..7_u64,
    ) {
        let mut windows = Windows::default();
        for (index, (proposer, affected, at)) in (0..).zip(&proposals) {
            for other in affected.iter().filter(|other| *other != proposer) {
                windows.dealings.insert((Index::new(*proposer), Index::new(*other), OrderedTime(*at), Index::new(index)));
            }
        }
        let window = Window {
            rules: RulesVersion::FIFTH,
            from: OrderedTime(from),
            known: Some(KnownFederations { on_council: indexes(&on_council), admitted: indexes(&admitted).into() }),
            counted: RefCell::default(),
        };

        for proposer in 0..FEDERATIONS {
            for partner in 0..FEDERATIONS {
                let is_known_third = |other: &u32| {
                    ![proposer, partner].contains(other) && (on_council.contains(other) || admitted.contains(other))
                };
                let expected = proposals
                    .iter()
                    .filter(|(by, affected, at)| *by == proposer && *at >= from && affected.iter().any(is_known_third));
                let counted = windows.made_by(Index::new(proposer), Index::new(partner), &window);
                prop_assert_eq!(counted, expected.count() as u64);
            }
        }
    }
}
