//! The forecast of refusals, held against the refusals themselves.

use jurat_trust::{
    Action, MILLIS_PER_DAY, OrderedTime, Parameter, PolicyChange, ProposalId, Rejection, RulesVersion,
    collusion::Bar,
};
use proptest::prelude::{ProptestConfig, any, prop, proptest};

use crate::rules::world::{World, fed};

/// Three federations with seats, and a stranger.
const NAMES: [&str; 4] = ["a", "b", "c", "e"];

/// Proposes a deal that outlasts the test, so that only the window changes with time.
fn propose(world: &mut World, by: &str, to: &str) -> Result<ProposalId, Rejection> {
    let mut draft = world.draft(&[to], "share.data", Vec::new());
    draft.expires_at = world.now.plus_days(10_000);
    world.run_draft(by, draft)
}

/// Asserts that a pair's next deal is refused exactly within these bars: now, at their edges, and on some later days.
#[track_caller]
fn assert_holds(world: &World, by: &str, to: &str, bars: &[Bar]) {
    let mut draft = world.draft(&[to], "share.data", Vec::new());
    draft.expires_at = world.now.plus_days(10_000);
    let next = world.ready(by, jurat_trust::Act::Propose(draft));
    let edges = bars.iter().flat_map(|bar| [bar.from.0 - 1, bar.from.0, bar.until.0 - 1, bar.until.0]);
    let days = (0..32).map(|days| world.now.plus_days(days).0);
    for at in edges.chain(days).map(OrderedTime).filter(|at| *at >= world.now) {
        let is_refused = matches!(world.registry.check(&next, at), Err(Rejection::Reciprocity { .. }));
        assert_eq!(is_refused, bars.iter().any(|bar| (bar.from..bar.until).contains(&at)), "{at}: {bars:?}");
    }
}

fn bars_between(world: &World, one: &str, other: &str) -> Vec<Bar> {
    let mut bars = world.registry.bars_of(&fed(one)).unwrap();
    bars.retain(|bar| bar.pair.1 == fed(other));
    bars
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(30))]

    #[test]
    fn the_forecast_is_the_outcome(
        rules in 1..=RulesVersion::LATEST.number(),
        steps in prop::collection::vec((any::<bool>(), 0..8_usize, 0..100_u64, 0..4_u8), 20),
    ) {
        let mut world = World::under(RulesVersion::numbered(rules).unwrap());
        let mut pending = Vec::new();
        for (is_turned, partner, hours, approvals) in steps {
            world.now.0 += hours * MILLIS_PER_DAY / 24;
            world.registry.answer_as_of(world.now);
            // Most deals are between the first two.
            let partner = NAMES[partner.saturating_sub(4).max(1)];
            let (by, to) = if is_turned { (partner, "a") } else { ("a", partner) };
            assert_holds(&world, by, to, &bars_between(&world, by, to));
            pending.extend(propose(&mut world, by, to).map(|id| (id, by, to)));

            for (id, by, to) in (0..approvals).map_while(|_| pending.pop()) {
                let forecast = world.registry.bars_after(&id).unwrap();
                world.approve(to, id).unwrap();
                assert_holds(&world, to, by, &forecast);
                assert_eq!(world.registry.bars_after(&id).unwrap(), forecast);
            }
        }
    }
}

/// Makes a deal, and returns the forecast from before its approval.
fn deal(world: &mut World, by: &str, to: &str) -> Vec<Bar> {
    world.pass_days(1);
    let id = propose(world, by, to).unwrap();
    let forecast = world.registry.bars_after(&id).unwrap();
    world.approve(to, id).unwrap();
    forecast
}

#[test]
fn a_bar_that_begins_when_a_third_party_leaves_the_window_is_foreseen() {
    let mut world = World::under(RulesVersion::FIFTH);
    let start = world.now;
    for (by, to) in [("a", "c"), ("a", "c"), ("a", "b"), ("b", "a"), ("a", "b")] {
        assert_eq!(deal(&mut world, by, to), []);
    }
    let forecast = deal(&mut world, "b", "a");
    let [bar] = &forecast[..] else { panic!("{forecast:?}") };
    assert_eq!([bar.from.0, bar.until.0], [31, 33].map(|day| start.plus_days(day).0 + 1));
    assert_holds(&world, "a", "b", &forecast);
}

#[test]
fn a_policy_that_only_flags_has_no_bars() {
    let mut world = World::new();
    world.pass(&Action::SetPolicy(PolicyChange::new([(Parameter::REFUSE, 0)]).unwrap()), &["b", "c", "d"]);
    for _ in 0..4 {
        assert_eq!(deal(&mut world, "e", "f"), []);
    }
}

#[test]
fn deals_that_cross_are_foreseen_together() {
    let mut world = World::under(RulesVersion::FIFTH);
    let ways = [("a", "b"), ("b", "a")];
    for (by, to) in ways {
        deal(&mut world, by, to);
    }
    let crossing = ways.map(|(by, to)| (propose(&mut world, by, to).unwrap(), to));
    propose(&mut world, "a", "c").unwrap();
    assert_eq!(world.registry.bars_after(&crossing[0].0).unwrap(), []);
    let forecast = world.registry.bars_after_pending(&crossing[0].0).unwrap();
    assert_eq!(forecast.len(), 1);

    for (id, approver) in crossing {
        world.approve(approver, id).unwrap();
    }
    assert_holds(&world, "a", "b", &forecast);
}
