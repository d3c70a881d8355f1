//! A small world for trying out operations: federations with one admin key and three teams of one key.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{cell::RefCell, collections::BTreeMap};

use jurat_crypto::{Digest, NetworkId, SigningKey, VerifyingKey};
use jurat_trust::{
    Act, Action, ActionType, CheckedOperation, Description, Draft, Event, FederationId, KeySet,
    MILLIS_PER_DAY, Name, NewTeam, Operation, OrderedTime, ProposalId, Registration, Registry, Rejection,
    Relationship, RulesVersion, Score, SequenceDomain, Settings, SignedOperation, TeamId,
};

pub(crate) const START: u64 = 1_700_000_000_000;

pub(crate) fn network() -> NetworkId {
    NetworkId(Digest::of(b"a network"))
}

/// Returns the key with this label. Keys are kept, since deriving one costs as much as a signature.
pub(crate) fn key(label: &str) -> SigningKey {
    thread_local!(static KEYS: RefCell<BTreeMap<Digest, SigningKey>> = RefCell::default());
    let seed = Digest::of(label.as_bytes());
    KEYS.with_borrow_mut(|keys| {
        keys.entry(seed).or_insert_with(|| SigningKey::from_seed(seed.as_bytes())).clone()
    })
}

pub(crate) fn public(label: &str) -> VerifyingKey {
    key(label).verifying_key()
}

pub(crate) fn fed(name: &str) -> FederationId {
    FederationId::new(format!("fed:{name}")).unwrap()
}

pub(crate) fn team(number: usize) -> TeamId {
    TeamId::new(format!("team-{number}")).unwrap()
}

pub(crate) fn score(basis_points: u16) -> Score {
    Score::new(basis_points).unwrap()
}

pub(crate) fn admin_key(name: &str) -> String {
    format!("{name}/admin")
}

pub(crate) fn team_key(name: &str, number: usize) -> String {
    format!("{name}/team-{number}")
}

pub(crate) fn registration(name: &str) -> Registration {
    let keys = |label: String| KeySet::new([public(&label)], 1).unwrap();
    Registration {
        admin: keys(admin_key(name)),
        teams: (1..=3).map(|n| NewTeam { id: team(n), keys: keys(team_key(name, n)) }).collect(),
        settings: Settings::new(Name::new(name).unwrap()),
    }
}

pub(crate) fn trust(target: &str, points: u16) -> Act {
    Act::EstablishTrust {
        target: fed(target),
        relationship: Relationship::Trusted,
        witness_allowed: true,
        score: score(points),
    }
}

/// Signs an operation with these keys and treats the signatures as verified.
pub(crate) fn signed(operation: Operation, keys: &[String]) -> CheckedOperation {
    let mut signed = SignedOperation::new(operation).unwrap();
    for label in keys {
        signed.sign(&key(label), network()).unwrap();
    }
    let decoded = SignedOperation::decode(&signed.encode()).unwrap();
    assert_eq!(decoded, signed);
    signed.assume_checked(network())
}

pub(crate) struct World {
    pub(crate) registry: Registry,
    pub(crate) now: OrderedTime,
}

impl World {
    /// Creates a world with the founders `a` to `d`, which are on the council and have teams, and the later
    /// federations `e` and `f`.
    pub(crate) fn new() -> Self {
        Self::under(RulesVersion::FIRST)
    }

    /// Like [`new`](Self::new), but under the given rules.
    pub(crate) fn under(rules: RulesVersion) -> Self {
        let founders = ["a", "b", "c", "d"].map(|name| (fed(name), public(&admin_key(name))));
        let registry = Registry::founded_with(rules, network(), founders).unwrap();
        let mut world = Self { registry, now: OrderedTime(START) };
        for name in ["a", "b", "c", "d"] {
            for team in registration(name).teams {
                world.run(name, Act::AddTeam(team)).unwrap();
            }
        }
        for name in ["e", "f"] {
            world.run(name, Act::Register(registration(name))).unwrap();
        }
        world
    }

    pub(crate) fn pass_days(&mut self, days: u64) {
        self.now.0 += days * MILLIS_PER_DAY;
    }

    pub(crate) fn next(&self, name: &str, domain: SequenceDomain) -> u64 {
        let view = self.registry.federation(&fed(name));
        view.map_or(0, |view| view.sequences[domain as usize].1) + 1
    }

    pub(crate) fn operation(&self, name: &str, act: Act) -> Operation {
        Operation { federation: fed(name), sequence: self.next(name, act.domain()), act }
    }

    /// Returns the signers that an operation needs in a world whose keys have not changed.
    pub(crate) fn signers(name: &str, act: &Act) -> Vec<String> {
        let mut keys = vec![admin_key(name)];
        let number = |team: &TeamId| team.as_str().trim_start_matches("team-").parse().unwrap();
        match act {
            Act::Register(registration) => {
                keys.extend((1..=registration.teams.len()).map(|n| team_key(name, n)));
            }
            Act::AddTeam(team) => keys.push(team_key(name, number(&team.id))),
            Act::Propose(draft) if draft.team == TeamId::none() => {}
            Act::Approve { teams, .. } if *teams == [TeamId::none()] => {}
            Act::Propose(draft) => keys.push(team_key(name, number(&draft.team))),
            Act::Approve { teams, .. } => keys.extend(teams.iter().map(|team| team_key(name, number(team)))),
            Act::Witness { team, .. } => keys.push(team_key(name, number(team))),
            _ => {}
        }
        keys
    }

    pub(crate) fn ready(&self, name: &str, act: Act) -> CheckedOperation {
        let keys = Self::signers(name, &act);
        signed(self.operation(name, act), &keys)
    }

    pub(crate) fn run(&mut self, name: &str, act: Act) -> Result<Vec<Event>, Rejection> {
        let operation = self.ready(name, act);
        self.apply(&operation)
    }

    /// Applies an operation. If it is refused, checks that nothing changed and that `check` refuses it too.
    pub(crate) fn apply(&mut self, operation: &CheckedOperation) -> Result<Vec<Event>, Rejection> {
        let checked = self.registry.check(operation, self.now);
        let before = (self.registry.snapshot(), self.registry.digest());
        let result = self.registry.apply(operation, self.now);
        assert_eq!(checked.err().as_ref(), result.as_ref().err());
        let after = (self.registry.snapshot(), self.registry.digest());
        assert_eq!(before == after, result.is_err());
        result
    }

    /// Runs an operation with these signatures instead of those that it needs.
    pub(crate) fn run_signed(
        &mut self,
        name: &str,
        act: Act,
        keys: &[&str],
    ) -> Result<Vec<Event>, Rejection> {
        let keys: Vec<_> = keys.iter().map(|&key| key.to_owned()).collect();
        let operation = signed(self.operation(name, act), &keys);
        self.apply(&operation)
    }

    pub(crate) fn draft(&self, affected: &[&str], action: &str, payload: Vec<u8>) -> Draft {
        let affected = affected.iter().map(|name| fed(name)).collect();
        let expires_at = self.now.plus_days(10);
        let (action, description) = (ActionType::new(action).unwrap(), Description::new("why").unwrap());
        Draft::new(team(1), affected, action, description, payload, expires_at).unwrap()
    }

    pub(crate) fn propose(&mut self, name: &str, affected: &[&str]) -> Result<ProposalId, Rejection> {
        let draft = self.draft(affected, "share.data", b"anything".to_vec());
        self.run_draft(name, draft)
    }

    pub(crate) fn propose_action(
        &mut self,
        name: &str,
        affected: &[&str],
        action: &Action,
    ) -> Result<ProposalId, Rejection> {
        let draft = self.draft(affected, action.name(), action.payload());
        self.run_draft(name, draft)
    }

    pub(crate) fn run_draft(&mut self, name: &str, draft: Draft) -> Result<ProposalId, Rejection> {
        let operation = self.ready(name, Act::Propose(draft));
        self.apply(&operation).map(|_| ProposalId(operation.id()))
    }

    pub(crate) fn approve(&mut self, name: &str, proposal: ProposalId) -> Result<Vec<Event>, Rejection> {
        self.run(name, Act::Approve { proposal, teams: vec![team(1)] })
    }

    pub(crate) fn witness(&mut self, name: &str, proposal: ProposalId) -> Result<Vec<Event>, Rejection> {
        self.run(name, Act::Witness { proposal, team: team(1) })
    }

    /// Passes an action: `a` proposes it, the named members of the council approve, and `e` witnesses.
    pub(crate) fn pass(&mut self, action: &Action, affected: &[&str]) -> Vec<Event> {
        self.try_to_pass(action, affected).unwrap()
    }

    pub(crate) fn try_to_pass(
        &mut self,
        action: &Action,
        affected: &[&str],
    ) -> Result<Vec<Event>, Rejection> {
        if self.registry.trust(&fed("a"), &fed("e")).is_none() {
            self.run("a", trust("e", 5_000))?;
        }
        let id = self.propose_action("a", affected, action)?;
        self.witness("e", id)?;
        self.approve("a", id)?;
        let mut events = Vec::new();
        for name in affected {
            events.extend(self.approve(name, id)?);
        }
        Ok(events)
    }
}
