//! Applying operations: first a plan, which only reads, then changes that can't fail.

use alloc::{boxed::Box, vec::Vec};

use jurat_crypto::{Digest, VerifyingKey};

use crate::{
    Action, Event, FederationId, KeyBytes, KeyGroup, NewTeam, OrderedTime, ProposalId, ProposalStatus,
    Registration, Registry, Rejection, Relationship, Revocation, Score, SequenceDomain, Settings, Status,
    authority::{Needs, require_sequence},
    federation::Federation,
    keys::{Key, Role},
    operation::{Act, CheckedOperation, Draft, Operation},
    proposal::Proposal,
    revocation::RevocationNotice,
    table::Index,
    trust::{Pace, Trust},
    vote::Ballot,
};

/// A planned change, with all records already looked up.
#[derive(Debug)]
pub(crate) enum Step<'a> {
    Register(&'a Registration),
    RevokeItself(RevocationNotice),
    RevokeChain {
        first: Index<Key>,
        last: Index<Key>,
        stolen_since: Option<OrderedTime>,
    },
    Configure(&'a Settings),
    AddTeam(&'a NewTeam),
    SetTeam {
        team: u8,
        active: bool,
    },
    Dissolve,
    ChangeKeys {
        role: Role,
        add: &'a [VerifyingKey],
        threshold: Option<(&'a KeyGroup, u8)>,
    },
    RotateKey {
        old: Index<Key>,
        new: &'a VerifyingKey,
        grace_until: OrderedTime,
    },
    RevokeKey {
        key: Index<Key>,
        grace_until: OrderedTime,
    },
    Establish {
        target: Index<Federation>,
        known: Option<Index<Trust>>,
        relationship: Relationship,
        witness_allowed: bool,
        score: Score,
    },
    Interact {
        trust: Index<Trust>,
        successful: bool,
        moves_score: bool,
    },
    SetScore {
        trust: Index<Trust>,
        score: Score,
    },
    Ballot {
        proposal: Index<Proposal>,
        ballot: Ballot,
    },
    Propose {
        teams: u64,
        draft: &'a Draft,
        affected: Box<[Index<Federation>]>,
        suspect: Vec<Index<Federation>>,
    },
    Approve {
        proposal: Index<Proposal>,
        teams: u64,
    },
    End {
        proposal: Index<Proposal>,
        status: ProposalStatus,
    },
    Reject {
        proposal: Index<Proposal>,
    },
    Witness {
        proposal: Index<Proposal>,
        team: u8,
    },
    Quarantine {
        federation: Index<Federation>,
        evidence: Digest,
    },
}

/// A planned change with its author. Registrations, self-revocations and ballots by link keys have none.
pub(crate) struct Plan<'a> {
    pub(crate) author: Option<Index<Federation>>,
    in_grace: Vec<KeyBytes>,
    pub(crate) step: Step<'a>,
}

/// # Applying operations
impl Registry {
    /// Applies an operation at the time that was ordered with it. If the operation is refused, nothing has
    /// changed, not even the time.
    pub fn apply(&mut self, operation: &CheckedOperation, at: OrderedTime) -> Result<Vec<Event>, Rejection> {
        if let Some(roster) = &operation.roster {
            self.set_roster(roster.clone());
        }
        let plan = self.plan(operation, at)?;
        let mut events = self.advance(at)?;
        if self.rules.are_second() {
            self.date_founders(at);
        }
        self.carry_out(operation, plan, at, &mut events);
        Ok(events)
    }

    /// Checks whether [`apply`](Self::apply) would accept an operation, without applying it.
    pub fn check(&self, operation: &CheckedOperation, at: OrderedTime) -> Result<(), Rejection> {
        self.plan(operation, at).map(|_| ())
    }

    pub(crate) fn plan<'a>(
        &self,
        checked: &'a CheckedOperation,
        at: OrderedTime,
    ) -> Result<Plan<'a>, Rejection> {
        if at < self.time() {
            return Err(Rejection::TimeWentBack { from: self.time(), to: at });
        }
        if checked.network != self.network() {
            return Err(Rejection::OtherNetwork);
        }
        self.refuse_early_requests(checked)?;
        if !self.rules.are_fourth() {
            return self.plan_act(checked, at);
        }

        if let Some((key, terms)) = checked.operation.as_self_revocation() {
            let step = self.plan_self_revocation(checked, key.into(), terms, at)?;
            return Ok(Plan { author: None, in_grace: Vec::new(), step });
        }
        if let Some(ballot) = checked.operation.as_ballot().filter(|_| self.rules.are_fifth()) {
            return Ok(Plan {
                author: None,
                in_grace: Vec::new(),
                step: self.plan_ballot(checked, ballot, at)?,
            });
        }
        let plan = self.plan_act(checked, at)?;
        if let Some(author) = plan.author {
            self.refuse_former_members(author, checked)?;
        }
        self.require_room(checked)?;
        Ok(plan)
    }

    fn plan_act<'a>(&self, checked: &'a CheckedOperation, at: OrderedTime) -> Result<Plan<'a>, Rejection> {
        let Operation { federation: id, sequence, act } = &checked.operation;
        if let Act::Register(registration) = act {
            let step = self.plan_registration(checked, registration)?;
            return Ok(Plan { author: None, in_grace: Vec::new(), step });
        }
        let is_vote = self.is_voting(act);
        let author = self.find_author(id, act, is_vote)?;
        let last = self.activity.at(Index::new(author.value())).sequences[act.domain() as usize];
        require_sequence(self.rules, id, last, act.domain(), *sequence)?;
        let authorise = |needs: &Needs<'_>| self.authorise(author, checked, at, needs);
        let authorise_admins = || authorise(&Needs::default());
        let authorise_teams = |teams: &[u8]| authorise(&Needs { teams, ..Needs::default() });
        let authorise_newcomers = |newcomers| authorise(&Needs { newcomers, ..Needs::default() });
        // Check authority before anything that needs a lookup, so that a forged operation is refused as
        // forged.
        let (in_grace, step) = match act {
            // Handled above.
            Act::Register(_) => return Err(Rejection::FederationExists(id.clone())),
            Act::Configure(settings) => {
                let in_grace = authorise_admins()?;
                let federation = self.federations.at(author);
                let may_choose = self.rules.are_third() && federation.is_founder();
                if settings.is_recoverable() && !federation.settings.is_recoverable() && !may_choose {
                    return Err(Rejection::RecoveryTooLate(id.clone()));
                }
                (in_grace, Step::Configure(settings))
            }
            Act::AddTeam(team) => (authorise_newcomers(team.keys.keys())?, self.plan_team(author, team)?),
            Act::SetTeam { team, active } => {
                let step = Step::SetTeam { team: self.find_team(author, team)?, active: *active };
                (authorise_admins()?, step)
            }
            Act::Dissolve => (authorise_admins()?, Step::Dissolve),
            Act::ChangeKeys { group, add, threshold } => {
                (authorise_newcomers(add)?, self.plan_key_change(author, group, add, *threshold)?)
            }
            Act::AddAttestors { keys } => (authorise_newcomers(keys)?, self.plan_attestors(author, keys)?),
            Act::RotateKey(rotation) => (Vec::new(), self.plan_rotation(author, checked, at, rotation)?),
            Act::RevokeKey { key, terms } => {
                (authorise_admins()?, self.plan_revocation(author, at, key, *terms)?)
            }
            Act::EstablishTrust { target, relationship, witness_allowed, score } => {
                let terms = (*relationship, *witness_allowed, *score);
                (authorise_admins()?, self.plan_trust(author, target, terms, at)?)
            }
            Act::RecordInteraction { target, successful } => {
                (authorise_admins()?, self.plan_interaction(author, target, *successful, true)?)
            }
            Act::NoteInteraction { target, successful } => {
                (authorise_admins()?, self.plan_interaction(author, target, *successful, false)?)
            }
            Act::SetScore { target, score } => {
                (authorise_admins()?, self.plan_score(author, target, *score, at)?)
            }
            Act::Propose(draft) => {
                let teams = self.signing_teams(author, core::slice::from_ref(&draft.team), is_vote)?;
                let action = draft.obeyed();
                // New keys have to prove themselves now: nobody signs for them later.
                let newcomers = match &action {
                    Ok(Some(Action::Recover(recovery))) => recovery.admin.keys(),
                    _ => &[],
                };
                let in_grace = authorise(&Needs { teams: &teams, newcomers })?;
                (in_grace, self.plan_proposal(author, team_bits(&teams), draft, at)?)
            }
            Act::Withdraw { proposal } => (authorise_admins()?, self.plan_withdrawal(author, proposal, at)?),
            Act::Approve { proposal, teams } => {
                let teams = self.signing_teams(author, teams, is_vote)?;
                let in_grace = authorise_teams(&teams)?;
                let proposal = self.find_undecided(author, proposal, true, at)?;
                (in_grace, Step::Approve { proposal, teams: team_bits(&teams) })
            }
            Act::Reject { proposal } => {
                let in_grace = authorise_admins()?;
                (in_grace, Step::Reject { proposal: self.find_undecided(author, proposal, false, at)? })
            }
            Act::Witness { proposal, team } => {
                self.require_operational(author)?;
                let team = self.find_active_team(author, team)?;
                let in_grace = authorise_teams(&[team])?;
                (
                    in_grace,
                    Step::Witness { proposal: self.find_witnessable(author, team, proposal, at)?, team },
                )
            }
            Act::Accuse { evidence } => (authorise_admins()?, self.plan_accusation(checked, evidence)?),
        };
        Ok(Plan { author: Some(author), in_grace, step })
    }

    /// Finds the author. A suspended or quarantined federation can still change its keys, and dissolve. A seat
    /// keeps its vote for as long as it counts for the quorum.
    fn find_author(
        &self,
        id: &FederationId,
        act: &Act,
        is_vote: bool,
    ) -> Result<Index<Federation>, Rejection> {
        let author = self.find(id)?;
        let stays_possible = matches!(act, Act::Dissolve) || act.domain() == SequenceDomain::Keys;
        match self.federations.at(author).status {
            Status::Active => Ok(author),
            Status::Suspended | Status::Quarantined if stays_possible => Ok(author),
            _ if is_vote && self.is_on_council(author) => Ok(author),
            status => Err(Rejection::NotActive { federation: id.clone(), status }),
        }
    }

    fn carry_out(
        &mut self,
        checked: &CheckedOperation,
        Plan { author, in_grace, step }: Plan<'_>,
        at: OrderedTime,
        events: &mut Vec<Event>,
    ) {
        let Operation { federation: id, sequence, act } = &checked.operation;
        let Some(author) = author else {
            match step {
                Step::Register(registration) => self.register(checked, registration, at, events),
                Step::RevokeItself(notice) => self.revoke_itself(notice, events),
                Step::Ballot { proposal, ballot } => self.cast(proposal, &[ballot], events),
                _ => {}
            }
            return;
        };
        self.activity.at_mut(Index::new(author.value())).sequences[act.domain() as usize] = *sequence;
        let signed = |key| Event::SignedInGrace { federation: id.clone(), key };
        events.extend(in_grace.into_iter().map(signed));
        match step {
            Step::Register(_) | Step::RevokeItself(_) | Step::Ballot { .. } => {}
            Step::RevokeChain { first, last, stolen_since } => {
                self.revoke_chain(first, last, stolen_since, events);
            }
            Step::Configure(settings) => {
                let federation = self.federations.at_mut(author);
                // This can't be changed later: whoever has a stolen key must not be able to disable the
                // recovery.
                let recoverable = federation.settings.is_recoverable() || settings.is_recoverable();
                federation.settings = settings.clone().with_recovery(recoverable);
                events.push(Event::FederationConfigured(id.clone()));
            }
            Step::AddTeam(team) => {
                self.add_team(author, team);
                events.push(Event::TeamSet { federation: id.clone(), team: team.id.clone(), active: true });
            }
            Step::SetTeam { team, active } => {
                let team = &mut self.federations.at_mut(author).teams[usize::from(team)];
                team.active = active;
                events.push(Event::TeamSet { federation: id.clone(), team: team.id.clone(), active });
            }
            Step::Dissolve => {
                self.federations.at_mut(author).status = Status::Dissolved;
                events.push(Event::FederationDissolved(id.clone()));
            }
            Step::ChangeKeys { role, add, threshold } => {
                self.change_keys(author, role, add, threshold, events);
                self.name_keys(checked);
            }
            Step::RotateKey { old, new, grace_until } => {
                self.rotate_key(author, old, new, Revocation { revoked_at: at, grace_until }, events);
            }
            Step::RevokeKey { key, grace_until } => {
                self.revoke_key(author, key, Revocation { revoked_at: at, grace_until }, events);
            }
            Step::Establish { target, known, relationship, witness_allowed, score } => {
                let trust = Trust {
                    source: author,
                    target,
                    relationship,
                    witness_allowed,
                    score,
                    established_at: at,
                    last_interaction: None,
                    successful: 0,
                    failed: 0,
                    pace: Pace::default(),
                };
                self.establish(trust, known, events);
            }
            Step::Interact { trust, successful, moves_score } => {
                self.interact(trust, (successful, moves_score), at, events);
            }
            Step::SetScore { trust, score } => self.set_score(trust, score, events),
            Step::Propose { teams, draft, affected, suspect } => {
                let index = self.propose(author, checked, draft, affected, at);
                let proposal = ProposalId(checked.id);
                events.push(Event::Proposed(proposal));
                events.extend(suspect.into_iter().map(|partner| Event::ReciprocityFlagged {
                    proposal,
                    partner: self.federations.at(partner).id.clone(),
                }));
                if self.rules.are_second() {
                    // The signers of the proposal would sign its approval as well.
                    self.approve(author, index, teams, at, events);
                }
            }
            Step::Approve { proposal, teams } => self.approve(author, proposal, teams, at, events),
            Step::End { proposal, status } => self.end(proposal, status, events),
            Step::Reject { proposal } => self.reject(author, proposal, at, events),
            Step::Witness { proposal, team } => self.witness(author, team, proposal, at, events),
            Step::Quarantine { federation, evidence } => self.stop(federation, evidence, events),
        }
    }
}

/// Returns a set of teams, in which bit n stands for the team at place n.
fn team_bits(places: &[u8]) -> u64 {
    places.iter().fold(0, |bits, place| bits | 1 << place)
}
