//! A model of the agreement on stand-ins, with the shipped rules. Each operator may name any stand-ins, and others
//! later; requests arrive late or never, and survivors restart.

use std::collections::{BTreeMap, BTreeSet};

use jurat_pbft::{Consent, ReplicaId, Roster};
use stateright::{Model, Property};

/// At most q - s lost members vote, so no quorum lacks a survivor.
pub(crate) const ONE_QUORUM: &str = "one quorum";
/// Some roster can still get the consent of all survivors, and has only stand-ins whose keys exist.
pub(crate) const NO_DEAD_END: &str = "no dead end";
pub(crate) const RECOVERED: &str = "a whole quorum votes";

/// A rule that is left out, to show that the check can fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Flaw {
    /// A survivor forgets its roster in a restart.
    Forgetful,
    /// A stand-in asks all survivors at once.
    Unordered,
    /// A survivor accepts a roster at the first request.
    Hasty,
}

pub(crate) struct Disaster {
    /// All rosters that an operator can name.
    pub(crate) rosters: Vec<Roster>,
    /// The lost members that have their keys.
    pub(crate) returning: Vec<ReplicaId>,
    pub(crate) flaw: Option<Flaw>,
}

/// Rosters are given by their places in [`Disaster::rosters`].
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct State {
    /// Requests by survivor, stand-in and roster. Each may arrive at any later time, and more than once.
    requests: BTreeSet<(ReplicaId, ReplicaId, usize)>,
    journaled: BTreeMap<ReplicaId, usize>,
    voting: BTreeSet<ReplicaId>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    /// A lost member takes its next step with a roster.
    Pursue(ReplicaId, usize),
    /// A survivor considers the requests for a roster.
    Consider(ReplicaId, usize),
    Restart(ReplicaId),
}

impl Model for Disaster {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        for (place, roster) in self.rosters.iter().enumerate() {
            let named = self.returning.iter().filter(|id| roster.stand_ins.contains(id));
            actions.extend(named.map(|id| Action::Pursue(*id, place)));
        }
        for (survivor, _, place) in &state.requests {
            actions.extend([Action::Consider(*survivor, *place), Action::Restart(*survivor)]);
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let journaled = |survivor| state.journaled.get(&survivor).map(|place| &self.rosters[*place]);
        let mut next = state.clone();
        match action {
            Action::Pursue(id, place) => match self.rosters[place].consent(journaled) {
                Consent::Awaited(_) if self.flaw == Some(Flaw::Unordered) => {
                    next.requests
                        .extend(self.rosters[place].survivors.iter().map(|survivor| (*survivor, id, place)));
                }
                Consent::Awaited(survivor) => _ = next.requests.insert((survivor, id, place)),
                Consent::Refused(_) => {}
                Consent::Given => _ = next.voting.insert(id),
            },
            Action::Consider(survivor, place) => {
                let is_ready = |id| {
                    state.requests.contains(&(survivor, id, place))
                        || state.voting.contains(&id)
                        || self.flaw == Some(Flaw::Hasty)
                };
                if self.rosters[place].may_be_accepted(journaled(survivor), is_ready) {
                    next.journaled.insert(survivor, place);
                }
            }
            Action::Restart(survivor) => {
                next.requests.retain(|(to, ..)| *to != survivor);
                next.journaled.retain(|id, _| *id != survivor || self.flaw != Some(Flaw::Forgetful));
            }
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_QUORUM, |model: &Self, state: &State| {
                state.voting.len() <= model.rosters[0].stand_ins.len()
            }),
            Property::sometimes(RECOVERED, |model: &Self, state: &State| {
                state.voting.len() == model.rosters[0].stand_ins.len()
            }),
            Property::always(NO_DEAD_END, |model: &Self, state: &State| {
                model.rosters.iter().enumerate().any(|(place, roster)| {
                    roster.stand_ins.iter().all(|id| model.returning.contains(id))
                        && state.journaled.values().all(|journaled| *journaled == place)
                })
            }),
        ]
    }
}
