//! Searches for a future in which agreement breaks.

use stateright::{Checker, HasDiscoveries, Model, Property, UniformChooser};

use super::world::{Step, World};

/// All possible futures of a world.
pub(crate) struct Futures {
    start: World,
    /// True if a delivery without effect counts as a step. This does not change the possible outcomes. It
    /// makes an exhaustive search much larger, but a random walk needs it.
    idle_steps: bool,
}

impl Model for Futures {
    type State = World;
    type Action = Step;

    fn init_states(&self) -> Vec<World> {
        vec![self.start.clone()]
    }

    fn actions(&self, world: &World, steps: &mut Vec<Step>) {
        steps.extend(world.steps());
    }

    fn next_state(&self, world: &World, step: Step) -> Option<World> {
        let next = world.after(&step);
        let changed =
            || next.members.iter().any(|(id, member)| member.fingerprint != world.members[id].fingerprint);
        (self.idle_steps || changed()).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(AGREEMENT, |_, world: &World| world.agrees()),
            Property::sometimes(DECIDED_IN[0], |_, world: &World| world.decided_in(0)),
            Property::sometimes(DECIDED_IN[1], |_, world: &World| world.decided_in(1)),
            Property::sometimes(TWO_SEQUENCES, |_, world: &World| world.decided_sequences(2)),
        ]
    }
}

/// Name of the property that no two honest members decide differently, none halts and none can be convicted.
const AGREEMENT: &str = "agreement";
pub(crate) const TWO_SEQUENCES: &str = "two sequences decided";
pub(crate) const DECIDED_IN: [&str; 2] = ["a decision in view 0", "a decision in view 1"];

/// Searches all worlds within `depth` steps, or until agreement breaks.
pub(crate) fn explore(start: World, depth: usize) -> impl Checker<Futures> {
    let checker = Futures { start, idle_steps: false }.checker().finish_when(HasDiscoveries::AnyFailures);
    // The checker's depth counts worlds, and it does not check the last one.
    checker.target_max_depth(depth + 2).spawn_bfs().join()
}

/// Takes random steps until none is left, and repeats this until the given number of worlds was visited or
/// agreement breaks.
pub(crate) fn walk(start: World, worlds: usize) -> impl Checker<Futures> {
    let checker = Futures { start, idle_steps: true }.checker().finish_when(HasDiscoveries::AnyFailures);
    checker.target_state_count(worlds).spawn_simulation(0, UniformChooser).join()
}

/// Returns the steps to the first world without agreement.
pub(crate) fn counterexample(report: &impl Checker<Futures>) -> Option<Vec<String>> {
    let steps = report.discovery(AGREEMENT)?.into_actions();
    Some(steps.iter().map(ToString::to_string).collect())
}
