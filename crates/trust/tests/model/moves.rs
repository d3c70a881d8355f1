//! Random histories: most operations are sensible, and some have a single fault.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::KeyName;
use jurat_trust::{
    Act, Action, ActionType, Admission, CheckedOperation, Description, Draft, FederationId, KeyGroup, KeySet,
    Name, NewMember, Operation, OrderedTime, Parameter, PolicyChange, ProposalId, Recovery, Relationship,
    RevocationTerms, Rotation, RulesVersion, Settings, WitnessRule, WriterMode, WriterSetting,
};
use proptest::prelude::*;

use crate::model::{
    reference::{Ask, Do, Federation, Key, Model, Stand, Status, What, Wish},
    world::{START, World, admin_key, fed, network, public, score, signed, team, team_key},
};

/// Names of federations. Some are prefixes of others. The first four found the network.
const NAMES: [&str; 6] = ["a", "ab", "abc", "b", "c", "d"];

/// The federation whose admin keys the council can replace.
const RECOVERABLE: &str = "d";

/// Random numbers, from which [`interpret`](Move::interpret) builds an operation.
#[derive(Clone, Debug)]
pub(crate) struct Move {
    kind: u8,
    by: u8,
    other: u8,
    third: u8,
    number: u16,
    flag: bool,
    wait: u8,
    fault: u8,
}

pub(crate) fn any_move() -> impl Strategy<Value = Move> {
    any::<(u8, u8, u8, u8, u16, bool, u8, u8)>().prop_map(
        |(kind, by, other, third, number, flag, wait, fault)| Move {
            kind,
            by,
            other,
            third,
            number,
            flag,
            wait,
            fault,
        },
    )
}

impl Move {
    pub(crate) const fn success(by: u8) -> Self {
        Self { kind: 14, by, other: 1, third: 0, number: 0, flag: true, wait: 0, fault: 0 }
    }

    /// Builds an operation that fits the current state of the model.
    pub(crate) fn interpret(&self, model: &Model) -> Ask {
        let name = |number: u8| NAMES[usize::from(number) % NAMES.len()].to_owned();
        let (by, other, third) = (name(self.by), name(self.other), name(self.third));
        let at = match self.wait {
            0..235 => model.time + u64::from(self.wait) * 60_000,
            235..252 => model.time + u64::from(self.wait - 234) * 86_400_000,
            _ => model.time.saturating_sub(1),
        };
        let proposal = self.proposal(model);
        let team = usize::from(self.number % 4 % 3);
        let action = match self.number % 32 {
            0 | 1 => Do::Suspend(third.clone()),
            2 | 3 => Do::Reinstate(third.clone()),
            4 => Do::Add(third.clone()),
            5 => Do::Remove(third.clone()),
            6 | 7 => Do::Refuse(self.flag),
            8 => Do::Recover(third.clone(), self.fresh_key(&third)),
            9 => Do::Adopt(2 + self.other % 3),
            10..13 if model.fourth => Do::Admit(third.clone(), self.flag),
            13..16 if model.fourth => Do::Allow(third.clone(), self.number.into()),
            _ => Do::Nothing,
        };
        let affected = match &action {
            _ if self.wait.is_multiple_of(16) => vec![other.clone()],
            Do::Nothing if self.flag => vec![other.clone()],
            Do::Nothing => vec![other.clone(), third.clone(), other.clone()],
            _ => NAMES[..4].iter().copied().filter(|name| *name != third).map(str::to_owned).collect(),
        };
        // Sometimes the grace period ends at once, or in the past.
        let until = if self.third < 64 {
            at - u64::from(self.third % 2)
        } else {
            at + u64::from(self.number) * 10_000
        };
        let what = match self.kind % 40 {
            0 => What::Teams { team: usize::from(self.number % 4), active: self.flag || self.third < 160 },
            1 => What::Configure {
                least: self.third % 4 + 1,
                witness: self.flag,
                recovery: self.number.is_multiple_of(4),
            },
            2 if self.number < 6_000 => What::Dissolve,
            2 | 3 => What::AddAdmin { key: self.fresh_key(&by), threshold: usize::from(self.third % 3) },
            4 => What::Rotate { old: self.admin(model, &by), new: self.fresh_key(&by), until },
            18 if self.number < 16_000 => What::RevokeItself(self.admin(model, &by)),
            5 => What::Revoke { key: self.admin(model, &by), until },
            6..12 => What::Trust {
                target: other,
                relationship: self.third % 6,
                witness: !self.number.is_multiple_of(8),
                score: u64::from(self.number % 52) * 100,
            },
            12..18 => What::Interact { target: other, good: self.flag, note: (1..32).contains(&self.third) },
            18 => What::Score { target: other, score: u64::from(self.number % 101) * 100 },
            19..26 => What::Propose {
                team,
                affected,
                action,
                expires: at + 86_400_000 * u64::from(self.third % 40),
                witness: match self.third {
                    0..16 => Wish::One,
                    16..48 => Wish::None,
                    _ => Wish::Nothing,
                },
            },
            26 if self.number < 40_000 => What::Withdraw(proposal),
            27 if self.number < 16_000 => What::Reject(proposal),
            26..36 => What::Approve(proposal, BTreeSet::from([team, usize::from(self.third % 3)])),
            _ => What::Witness(proposal, team),
        };
        let by = self.able(model, &what).unwrap_or(by);
        let mut ask = Ask { by, sequence: 0, what, signers: BTreeSet::new(), at };
        let last = model.federations[&ask.by].sequences.get(ask.domain()).copied().unwrap_or(0);
        ask.sequence = last + u64::from(self.fault != 255);
        ask.signers = self.signers(model, &ask);
        ask
    }

    /// Selects a proposal: mostly one of the latest pending ones, otherwise any of the latest or one that
    /// does not exist yet.
    fn proposal(&self, model: &Model) -> usize {
        let pending = |index: &usize| model.proposals[*index].stand == Stand::Pending;
        let pending: Vec<_> = (0..model.proposals.len()).filter(pending).collect();
        if self.other < 235 && !pending.is_empty() {
            pending[pending.len() - 1 - usize::from(self.other) % pending.len().min(3)]
        } else {
            (model.proposals.len() + 1).saturating_sub(1 + usize::from(self.other % 6))
        }
    }

    /// Returns a federation that can approve, witness or withdraw the proposal. Often returns `None`, so that
    /// others try as well.
    fn able(&self, model: &Model, what: &What) -> Option<String> {
        let proposal = match what {
            What::Approve(index, _) | What::Witness(index, _) if self.by < 230 => {
                model.proposals.get(*index)?
            }
            What::Withdraw(index) if self.by < 128 => return Some(model.proposals.get(*index)?.by.clone()),
            _ => return None,
        };
        let able = |name: &&&str| match what {
            What::Approve(..) => {
                proposal.affected.contains(**name) && !proposal.approvals.iter().any(|(by, _)| by == **name)
            }
            _ => {
                let trust = model.trust.get(&(proposal.by.clone(), (**name).to_owned()));
                !proposal.affected.contains(**name) && trust.is_some_and(|trust| trust.score >= 4_000)
            }
        };
        let able: Vec<_> = NAMES.iter().filter(able).collect();
        able.get(usize::from(self.by) % able.len().max(1)).map(|name| (**name).to_owned())
    }

    fn fresh_key(&self, by: &str) -> String {
        format!("{by}/key-{}", self.number % 16)
    }

    fn admin(&self, model: &Model, by: &str) -> String {
        let keys = model.keys.iter().filter(|(_, key)| key.federation == by && key.team.is_none());
        let keys: Vec<_> = keys.map(|(label, _)| label.clone()).collect();
        keys[usize::from(self.other) % keys.len()].clone()
    }

    fn signers(&self, model: &Model, ask: &Ask) -> BTreeSet<String> {
        let works = |key: &Key| key.until.is_none_or(|until| ask.at <= until);
        let admins = model.keys.iter().filter(|(_, key)| key.federation == ask.by && key.team.is_none());
        let admins =
            admins.filter(|(_, key)| key.until.is_none() || ((252..255).contains(&self.fault) && works(key)));
        let mut signers: BTreeSet<_> = admins.map(|(label, _)| label.clone()).collect();
        match &ask.what {
            What::AddAdmin { key, .. } => drop(signers.insert(key.clone())),
            What::RevokeItself(key) => signers = BTreeSet::from([key.clone()]),
            What::Rotate { old, new, .. } => signers = BTreeSet::from([old.clone(), new.clone()]),
            What::Propose { team, action, .. } => {
                signers.insert(team_key(&ask.by, team + 1));
                if let Do::Recover(_, key) = action {
                    signers.insert(key.clone());
                }
            }
            What::Witness(_, team) => {
                signers.insert(team_key(&ask.by, team + 1));
            }
            What::Approve(_, teams) => {
                signers.extend(teams.iter().map(|team| team_key(&ask.by, team + 1)));
            }
            _ => {}
        }
        match self.fault {
            240..245 => drop(signers.pop_first()),
            245..248 => drop(signers.insert(admin_key("a"))),
            248..250 => drop(signers.insert(team_key(&ask.by, 3))),
            250 => drop(signers.insert("nobody".to_owned())),
            _ => {}
        }
        signers
    }
}

impl Ask {
    /// Converts the request into an operation for the registry.
    pub(crate) fn operation(&self) -> CheckedOperation {
        let (federation, sequence) = match self.what {
            What::RevokeItself(_) => (FederationId::new("-").unwrap(), 0),
            _ => (fed(&self.by), self.sequence),
        };
        let labels: Vec<_> = self.signers.iter().cloned().collect();
        signed(Operation { federation, sequence, act: self.act() }, &labels)
    }

    fn act(&self) -> Act {
        let time = OrderedTime;
        let points = |points: u64| score(u16::try_from(points).unwrap());
        match &self.what {
            What::Teams { team: number, active } => Act::SetTeam { team: team(number + 1), active: *active },
            What::Configure { least, witness, recovery } => {
                let mut settings =
                    Settings::new(Name::new(&self.by).unwrap()).with_min_team_count(*least).unwrap();
                settings.requires_external_witness = *witness;
                Act::Configure(settings.with_recovery(*recovery))
            }
            What::RevokeItself(key) => RevocationTerms::at_once(None, false).revoke(public(key)),
            What::Dissolve => Act::Dissolve,
            What::AddAdmin { key, threshold } => Act::ChangeKeys {
                group: KeyGroup::Admin,
                add: vec![public(key)],
                threshold: u8::try_from(*threshold).unwrap(),
            },
            What::Rotate { old, new, until } => {
                let (old, new) = (public(old), public(new));
                Act::RotateKey(Rotation { old, new, grace_until: time(*until) }.into())
            }
            What::Revoke { key, until } => RevocationTerms::GraceUntil(time(*until)).revoke(public(key)),
            What::Trust { target, relationship, witness, score } => Act::EstablishTrust {
                target: fed(target),
                relationship: Relationship::ALL[usize::from(*relationship)],
                witness_allowed: *witness,
                score: points(*score),
            },
            What::Interact { target, good, note: true } => {
                Act::NoteInteraction { target: fed(target), successful: *good }
            }
            What::Interact { target, good, note: false } => {
                Act::RecordInteraction { target: fed(target), successful: *good }
            }
            What::Score { target, score } => Act::SetScore { target: fed(target), score: points(*score) },
            What::Propose { team: number, affected, action, expires, witness } => {
                let affected = affected.iter().map(|name| fed(name)).collect();
                let (kind, payload) = of_action(action);
                let why = Description::new("why").unwrap();
                let draft =
                    Draft::new(team(number + 1), affected, kind, why, payload, time(*expires)).unwrap();
                let is_later = matches!(action, Do::Recover(..) | Do::Adopt(_));
                Act::Propose(match witness {
                    Wish::One => draft.with_witness(WitnessRule::Required),
                    Wish::None => draft.with_witness(WitnessRule::Waived),
                    Wish::Nothing if is_later => draft.with_witness(WitnessRule::BySettings),
                    Wish::Nothing => draft,
                })
            }
            What::Withdraw(index) => Act::Withdraw { proposal: id(*index) },
            What::Reject(index) => Act::Reject { proposal: id(*index) },
            What::Approve(index, teams) => {
                let teams = teams.iter().map(|number| team(number + 1)).collect();
                Act::Approve { proposal: id(*index), teams }
            }
            What::Witness(index, number) => Act::Witness { proposal: id(*index), team: team(number + 1) },
        }
    }
}

thread_local! {
    /// Ids of the model's proposals in the registry, in the order of their numbers in the model.
    static IDS: std::cell::RefCell<Vec<ProposalId>> = const { std::cell::RefCell::new(Vec::new()) };
}

fn id(index: usize) -> ProposalId {
    let unknown = ProposalId(jurat_crypto::Digest::of(b"no such proposal"));
    IDS.with_borrow(|ids| ids.get(index).copied().unwrap_or(unknown))
}

/// Stores the registry's ids of the model's proposals.
pub(crate) fn name_proposals(model: &Model) {
    IDS.with_borrow_mut(|ids| {
        ids.clear();
        ids.extend(model.proposals.iter().map(|proposal| proposal.id));
    });
}

fn of_action(action: &Do) -> (ActionType, Vec<u8>) {
    let action = match action {
        Do::Nothing => return (ActionType::new("share.data").unwrap(), b"anything".to_vec()),
        Do::Suspend(name) => Action::Suspend(fed(name)),
        Do::Reinstate(name) => Action::Reinstate(fed(name)),
        Do::Remove(name) => Action::CouncilRemove(fed(name)),
        Do::Refuse(refuse) => {
            Action::SetPolicy(PolicyChange::new([(Parameter::REFUSE, u32::from(*refuse))]).unwrap())
        }
        Do::Recover(name, key) => {
            let admin = KeySet::new([public(key)], 1).unwrap();
            Action::Recover(Recovery { federation: fed(name), admin }.into())
        }
        Do::Adopt(version) => RulesVersion::numbered(*version).unwrap().adoption(),
        Do::Admit(name, admitted) => {
            return (
                ActionType::new(Admission::TYPE).unwrap(),
                Admission::new(fed(name), *admitted).payload(),
            );
        }
        Do::Allow(name, bytes) => {
            let settings =
                [WriterSetting::Mode(WriterMode::Known), WriterSetting::Federation(fed(name), *bytes)];
            return (ActionType::new(WriterSetting::TYPE).unwrap(), WriterSetting::payload(&settings));
        }
        Do::Add(name) => {
            let (federation, name) = (fed(name), KeyName::new(name.as_str()).unwrap());
            let [link, vote, log, cosign] = [1, 2, 3, 4].map(|key| public(&format!("{name}/node-{key}")));
            Action::CouncilAdd(NewMember { federation, name, link, vote, log, cosign }.into())
        }
    };
    (action.action_type().unwrap(), action.payload())
}

/// Creates a registry and a model with founders and other federations, each with three teams, and some trust.
pub(crate) fn beginning(rules: RulesVersion) -> (World, Model) {
    let (founders, others) = NAMES.split_at(4);
    let registry = jurat_trust::Registry::founded_with(
        rules,
        network(),
        founders.iter().map(|name| (fed(name), public(&admin_key(name)))),
    );
    let mut world = World { registry: registry.unwrap(), now: OrderedTime(START) };
    for name in founders {
        for team in crate::model::world::registration(name).teams {
            world.run(name, Act::AddTeam(team)).unwrap();
        }
    }
    for name in others {
        let mut registration = crate::model::world::registration(name);
        registration.settings = registration.settings.with_recovery(*name == RECOVERABLE);
        world.run(name, Act::Register(registration)).unwrap();
    }
    let mut model = Model {
        time: START,
        second: rules.number() >= 2,
        third: rules.number() >= 3,
        fourth: rules.number() >= 4,
        fifth: rules.number() >= 5,
        added: BTreeSet::new(),
        admitted: BTreeSet::new(),
        allowances: BTreeMap::new(),
        self_revoked: BTreeSet::new(),
        rotated_at: BTreeMap::new(),
        predecessors: BTreeMap::new(),
        success_step: 500,
        refuse: true,
        federations: NAMES.iter().map(|name| ((*name).to_owned(), federation(name, rules))).collect(),
        keys: NAMES.iter().flat_map(|name| keys(name)).collect(),
        trust: [].into(),
        proposals: vec![],
    };
    let first = Move { kind: 6, number: 50, third: 4, fault: 0, ..Move::success(0) };
    for (by, other) in [(0, 1), (0, 4), (1, 4), (2, 5), (3, 0), (3, 5), (4, 5)] {
        let ask = Move { by, other, ..first.clone() }.interpret(&model);
        world.apply(&ask.operation()).unwrap();
        model.apply(&ask).unwrap();
    }
    (world, model)
}

/// Returns true if the federation was there from the beginning.
pub(crate) fn is_founder(name: &str) -> bool {
    NAMES[..4].contains(&name)
}

fn federation(name: &str, rules: RulesVersion) -> Federation {
    let founder = is_founder(name);
    Federation {
        created: if founder && rules.number() == 1 { 0 } else { START },
        status: Status::Active,
        council: founder,
        teams: vec![true; 3],
        least: 3,
        witness: true,
        recoverable: name == RECOVERABLE,
        threshold: 1,
        sequences: [("federation", if founder { 3 } else { 1 })].into(),
    }
}

fn keys(name: &str) -> Vec<(String, Key)> {
    let key = |label: String, team| {
        (label.clone(), Key { federation: name.to_owned(), team, person: label, until: None })
    };
    let teams = (0..3).map(|number| key(team_key(name, number + 1), Some(number)));
    [key(admin_key(name), None)].into_iter().chain(teams).collect()
}
