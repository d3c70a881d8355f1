//! A second implementation of the rules, as a reference. It is slow: it scans all records, without an index
//! or a cache.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::moves::is_founder;

const DAY: u64 = 86_400_000;
const CAPS: [(u64, u64, u64); 6] =
    [(5_000, 0, 0), (6_000, 7, 3), (7_000, 30, 10), (8_000, 90, 25), (9_000, 180, 50), (10_000, 365, 100)];

/// A federation's request, with its signers.
#[derive(Clone, Debug)]
pub(crate) struct Ask {
    pub(crate) by: String,
    pub(crate) sequence: u64,
    pub(crate) what: What,
    pub(crate) signers: BTreeSet<String>,
    pub(crate) at: u64,
}

#[derive(Clone, Debug)]
pub(crate) enum What {
    Teams { team: usize, active: bool },
    Configure { least: u8, witness: bool, recovery: bool },
    Dissolve,
    AddAdmin { key: String, threshold: usize },
    Rotate { old: String, new: String, until: u64 },
    Revoke { key: String, until: u64 },
    RevokeItself(String),
    Trust { target: String, relationship: u8, witness: bool, score: u64 },
    Interact { target: String, good: bool, note: bool },
    Score { target: String, score: u64 },
    Propose { team: usize, affected: Vec<String>, action: Do, expires: u64, witness: Wish },
    Withdraw(usize),
    Approve(usize, BTreeSet<usize>),
    Reject(usize),
    Witness(usize, usize),
}

/// A proposal's requirement of a witness.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wish {
    Nothing,
    One,
    None,
}

/// The action of a proposal.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Do {
    Nothing,
    Suspend(String),
    Reinstate(String),
    Add(String),
    Remove(String),
    Refuse(bool),
    /// Makes this the only admin key of a federation.
    Recover(String, String),
    /// A later version of the rules.
    Adopt(u8),
    Admit(String, bool),
    /// Sets a federation's daily allowance in a log of known writers.
    Allow(String, u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Status {
    Active,
    Suspended,
    Dissolved,
}

#[derive(Clone, Debug)]
pub(crate) struct Federation {
    pub(crate) created: u64,
    pub(crate) status: Status,
    pub(crate) council: bool,
    pub(crate) teams: Vec<bool>,
    pub(crate) least: u8,
    pub(crate) witness: bool,
    pub(crate) recoverable: bool,
    pub(crate) threshold: usize,
    pub(crate) sequences: BTreeMap<&'static str, u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Key {
    pub(crate) federation: String,
    /// The team of the key; `None` for admin keys.
    pub(crate) team: Option<usize>,
    pub(crate) person: String,
    pub(crate) until: Option<u64>,
}

#[derive(Clone, Debug)]
pub(crate) struct Trust {
    pub(crate) relationship: u8,
    pub(crate) witness: bool,
    pub(crate) score: u64,
    pub(crate) established: u64,
    pub(crate) last: Option<u64>,
    pub(crate) good: u64,
    pub(crate) bad: u64,
    /// Number of successful interactions that earned nothing.
    pub(crate) idle: u64,
    /// Time of the last successful interaction that earned trust, under the second rules.
    pub(crate) counted: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Stand {
    Pending,
    Approved,
    Rejected,
    Expired,
    Withdrawn,
}

#[derive(Clone, Debug)]
pub(crate) struct Proposal {
    pub(crate) by: String,
    pub(crate) affected: BTreeSet<String>,
    pub(crate) action: Do,
    pub(crate) created: u64,
    pub(crate) expires: u64,
    pub(crate) needs_witness: bool,
    pub(crate) stand: Stand,
    pub(crate) void: bool,
    pub(crate) approvals: Vec<(String, u64)>,
    pub(crate) witnesses: Vec<(String, usize)>,
    /// The ballots of a vote, by [seat](Model::seat).
    ballots: Option<BTreeMap<(String, bool), bool>>,
    /// The proposal's id in the registry.
    pub(crate) id: jurat_trust::ProposalId,
}

#[expect(clippy::struct_excessive_bools, reason = "one for each version of the rules")]
pub(crate) struct Model {
    pub(crate) time: u64,
    /// True if the second rules are in force.
    pub(crate) second: bool,
    /// Whether the third rules hold.
    pub(crate) third: bool,
    /// Whether the fourth rules hold.
    pub(crate) fourth: bool,
    /// True once the fifth rules hold.
    pub(crate) fifth: bool,
    /// The federations that a proposal added to the council, which gave them another link key.
    pub(crate) added: BTreeSet<String>,
    pub(crate) admitted: BTreeSet<String>,
    pub(crate) allowances: BTreeMap<String, u64>,
    pub(crate) self_revoked: BTreeSet<String>,
    pub(crate) success_step: u64,
    pub(crate) refuse: bool,
    pub(crate) federations: BTreeMap<String, Federation>,
    pub(crate) keys: BTreeMap<String, Key>,
    /// Time at which each key replaced another one.
    pub(crate) rotated_at: BTreeMap<String, u64>,
    /// The key that each key replaced.
    pub(crate) predecessors: BTreeMap<String, String>,
    pub(crate) trust: BTreeMap<(String, String), Trust>,
    pub(crate) proposals: Vec<Proposal>,
}

pub(crate) type Verdict = Result<(), &'static str>;

fn unless(wrong: bool, why: &'static str) -> Verdict {
    if wrong { Err(why) } else { Ok(()) }
}

impl Model {
    pub(crate) fn apply(&mut self, ask: &Ask) -> Verdict {
        unless(ask.at < self.time, "time")?;
        let by = self.federations.get(&ask.by).ok_or("unknown")?.clone();
        let domain = domain(&ask.what);
        let looks_after_itself = domain == "keys" || matches!(ask.what, What::Dissolve);
        let has_author = !matches!(ask.what, What::RevokeItself(_));
        if has_author {
            let votes = by.council && self.is_voting(&ask.what);
            unless(by.status == Status::Dissolved && !votes, "dissolved")?;
            unless(by.status != Status::Active && !looks_after_itself && !votes, "not active")?;
            unless(ask.sequence <= by.sequences.get(domain).copied().unwrap_or(0), "stale")?;
        }
        self.check(ask, &by)?;
        // All checks have passed: change the state.
        self.time = ask.at;
        for proposal in &mut self.proposals {
            if proposal.stand == Stand::Pending && ask.at > proposal.expires {
                proposal.stand = Stand::Expired;
            }
        }
        if has_author {
            self.federation(&ask.by).sequences.insert(domain, ask.sequence);
        }
        self.change(ask);
        Ok(())
    }

    fn federation(&mut self, name: &str) -> &mut Federation {
        self.federations.get_mut(name).unwrap()
    }

    pub(crate) fn is_active(&self, name: &str) -> bool {
        self.federations.get(name).is_some_and(|federation| federation.status == Status::Active)
    }

    pub(crate) fn is_operational(&self, name: &str) -> bool {
        let federation = &self.federations[name];
        federation.teams.iter().filter(|active| **active).count() >= federation.least.into()
    }

    fn check(&self, ask: &Ask, by: &Federation) -> Verdict {
        let all = |teams: &[usize]| teams.iter().copied().collect::<BTreeSet<_>>();
        let none = BTreeSet::new();
        match &ask.what {
            What::Teams { team, .. } => {
                unless(*team >= by.teams.len(), "no such team")?;
                self.signed(ask, &none, None)
            }
            What::Configure { recovery, .. } => {
                self.signed(ask, &none, None)?;
                unless(*recovery && !by.recoverable && !(self.third && is_founder(&ask.by)), "too late")
            }
            What::RevokeItself(key) => unless(
                !self.fourth || self.self_revoked.contains(key) || ask.signers != [key.clone()].into(),
                "itself",
            ),
            What::Dissolve => self.signed(ask, &none, None),
            What::AddAdmin { key, threshold } => {
                unless(self.keys.contains_key(key) || !ask.signers.contains(key), "key")?;
                unless(*threshold == 0 || *threshold > self.admins(&ask.by) + 1, "threshold")?;
                self.signed(ask, &none, Some(key))
            }
            What::Rotate { old, new, until } => {
                self.may_retire(ask, old, *until)?;
                unless(self.keys.contains_key(new), "key")?;
                let is_new = self.rotated_at.get(old).is_some_and(|since| ask.at < since + DAY);
                unless(self.third && is_new, "too soon")?;
                unless(ask.signers != BTreeSet::from([old.clone(), new.clone()]), "signers")
            }
            What::Revoke { key, until } => {
                self.signed(ask, &none, None)?;
                let known = self.keys.get(key).filter(|key| key.federation == ask.by);
                if let Some(ends) =
                    known.and_then(|key| key.until).filter(|ends| self.third && ask.at <= *ends)
                {
                    return unless(self.grace(*until, ask.at) >= ends, "no sooner");
                }
                self.may_retire(ask, key, *until)?;
                match self.keys[key].team {
                    None => unless(self.admins(&ask.by) - 1 < by.threshold, "threshold"),
                    Some(_) => Err("teams have one key each"),
                }
            }
            What::Trust { target, score, relationship, witness } => {
                self.signed(ask, &none, None)?;
                self.trustee(ask, target, |trust| {
                    (*relationship == 0 || *relationship == trust.relationship) && (!witness || trust.witness)
                })?;
                let new = !self.trust.contains_key(&(ask.by.clone(), target.clone()));
                unless(new && *score > 5_000.min(self.cap(target, 0, ask.at)), "cap")
            }
            What::Interact { target, good, .. } => {
                self.signed(ask, &none, None)?;
                self.trustee(ask, target, |_| !good)?;
                unless(!self.trust.contains_key(&(ask.by.clone(), target.clone())), "no trust")
            }
            What::Score { target, score } => {
                self.signed(ask, &none, None)?;
                self.trustee(ask, target, |trust| *score <= trust.score)?;
                let trust = self.trust.get(&(ask.by.clone(), target.clone())).ok_or("no trust")?;
                let falls = self.second && *score <= trust.score;
                unless(!falls && *score > self.cap(target, trust.good - trust.idle, ask.at), "cap")
            }
            What::Propose { team, affected, action, expires, witness } => {
                unless(!self.is_voting(&ask.what) && !self.is_operational(&ask.by), "not operational")?;
                unless(by.teams.get(*team) != Some(&true), "team")?;
                let newcomer = if let Do::Recover(_, key) = action {
                    unless(self.keys.contains_key(key) || !ask.signers.contains(key), "key")?;
                    Some(key)
                } else {
                    None
                };
                self.signed(ask, &all(&[*team]), newcomer)?;
                unless(*expires <= ask.at, "expires")?;
                let is_vote = self.is_voting(&ask.what);
                for name in affected {
                    let takes_part = self.is_active(name) && self.is_operational(name);
                    unless(!(takes_part || (is_vote && self.federations.contains_key(name))), "affected")?;
                }
                let affected: BTreeSet<_> = affected.iter().cloned().chain([ask.by.clone()]).collect();
                let pair_alone = *action == Do::Nothing && affected.len() == 2;
                let judged = !self.second || pair_alone;
                for name in affected.iter().filter(|name| judged && **name != ask.by) {
                    unless(self.refuse && self.proposals_flag(&ask.by, name, ask.at), "reciprocity")?;
                }
                let asks = affected.iter().any(|name| self.federations[name].witness);
                unless(*witness == Wish::None && asks && !is_vote, "witness")?;
                self.possible(action)?;
                let voters = if is_vote { self.federations.keys().cloned().collect() } else { affected };
                unless(*action != Do::Nothing && self.behind(action, &voters) < self.quorum(), "quorum")
            }
            What::Withdraw(index) => {
                self.signed(ask, &none, None)?;
                unless(self.pending(*index, ask.at)?.by != ask.by, "not the proposer")
            }
            What::Approve(index, teams) => {
                unless(!self.is_voting(&ask.what) && !self.is_operational(&ask.by), "not operational")?;
                unless(!teams.iter().all(|team| by.teams.get(*team) == Some(&true)), "team")?;
                self.signed(ask, teams, None)?;
                self.undecided(ask, *index)
            }
            What::Reject(index) => {
                self.signed(ask, &none, None)?;
                self.undecided(ask, *index)
            }
            What::Witness(index, team) => {
                unless(!self.is_operational(&ask.by), "not operational")?;
                unless(by.teams.get(*team) != Some(&true), "team")?;
                self.signed(ask, &all(&[*team]), None)?;
                let proposal = self.open(ask, *index)?;
                unless(proposal.approvals.iter().any(|(name, _)| *name == ask.by), "affected")?;
                unless(proposal.affected.contains(&ask.by), "affected")?;
                unless(self.second && subject(&proposal.action) == Some(&ask.by), "accused")?;
                let trust = self.trust.get(&(proposal.by.clone(), ask.by.clone())).ok_or("no trust")?;
                unless(trust.relationship == 0 || !trust.witness || trust.score < 4_000, "untrusted")?;
                unless(proposal.witnesses.contains(&(ask.by.clone(), *team)), "twice")
            }
        }
    }

    /// Checks that nobody signed without being allowed to, and that enough different people of each group
    /// did.
    fn signed(&self, ask: &Ask, teams: &BTreeSet<usize>, newcomer: Option<&String>) -> Verdict {
        let mut persons: BTreeMap<Option<usize>, BTreeSet<&String>> = BTreeMap::new();
        let mut everyone = BTreeSet::new();
        for signer in ask.signers.iter().filter(|signer| Some(*signer) != newcomer) {
            let key = self.keys.get(signer).ok_or("unknown key")?;
            unless(key.federation != ask.by, "foreign key")?;
            unless(key.team.is_some_and(|team| !teams.contains(&team)), "stray key")?;
            unless(key.until.is_some_and(|until| ask.at > until), "revoked key")?;
            let lasting = ["federation", "keys"].contains(&ask.domain());
            unless(self.second && lasting && key.until.is_some(), "retired key")?;
            unless(!everyone.insert(&key.person), "same person")?;
            persons.entry(key.team).or_default().insert(&key.person);
        }
        let count = |group| persons.get(&group).map_or(0, BTreeSet::len);
        unless(count(None) < self.federations[&ask.by].threshold, "admins")?;
        unless(teams.iter().any(|team| count(Some(*team)) < 1), "team's signature")
    }

    fn admins(&self, name: &str) -> usize {
        let in_use = |key: &&Key| key.federation == name && key.team.is_none() && key.until.is_none();
        self.keys.values().filter(in_use).count()
    }

    fn may_retire(&self, ask: &Ask, key: &str, until: u64) -> Verdict {
        let key = self.keys.get(key).ok_or("unknown key")?;
        unless(key.federation != ask.by || key.until.is_some(), "key")?;
        unless((until < ask.at && !self.second) || until > ask.at + 365 * DAY, "grace")
    }

    /// Checks the target of a change of trust. Under the second rules, trust in a stopped federation can only
    /// be lowered.
    fn trustee(&self, ask: &Ask, target: &str, loses: impl Fn(&Trust) -> bool) -> Verdict {
        let trust = self.trust.get(&(ask.by.clone(), target.to_owned()));
        let loses = self.second && trust.is_some_and(loses);
        unless(!self.is_active(target) && !loses, "target")?;
        unless(target == ask.by, "self")
    }

    pub(crate) fn cap(&self, target: &str, good: u64, at: u64) -> u64 {
        let days = at.saturating_sub(self.federations[target].created) / DAY;
        let by_age = CAPS.iter().filter(|(_, needed, _)| days >= *needed).map(|(cap, ..)| *cap).max();
        let by_count = CAPS.iter().filter(|(.., needed)| good >= *needed).map(|(cap, ..)| *cap).max();
        by_age.unwrap().min(by_count.unwrap())
    }

    fn pending(&self, index: usize, at: u64) -> Result<&Proposal, &'static str> {
        let proposal = self.proposals.get(index).ok_or("unknown proposal")?;
        unless(proposal.stand != Stand::Pending || at > proposal.expires, "not pending")?;
        Ok(proposal)
    }

    /// Like [`pending`](Self::pending), but a vote that has passed still takes support.
    fn open(&self, ask: &Ask, index: usize) -> Result<&Proposal, &'static str> {
        let has_passed =
            |proposal: &&Proposal| proposal.ballots.is_some() && proposal.stand == Stand::Approved;
        let passed =
            self.proposals.get(index).filter(has_passed).filter(|_| !matches!(ask.what, What::Reject(_)));
        passed.map_or_else(|| self.pending(index, ask.at), Ok)
    }

    fn is_voting(&self, what: &What) -> bool {
        match what {
            What::Propose { action, .. } => self.fifth && *action != Do::Nothing,
            What::Approve(index, _) | What::Reject(index) | What::Withdraw(index) => {
                self.proposals.get(*index).is_some_and(|proposal| proposal.ballots.is_some())
            }
            _ => false,
        }
    }

    fn seat(&self, name: &str) -> (String, bool) {
        (name.into(), self.added.contains(name))
    }

    /// Returns the members that have a say in a vote, and this ballot.
    fn voters(&self, proposal: &Proposal, ballot: Option<bool>) -> Vec<&String> {
        let Some(ballots) = &proposal.ballots else { return Vec::new() };
        let has_say =
            |name: &&String| self.federations[*name].council && subject(&proposal.action) != Some(name);
        self.federations
            .keys()
            .filter(has_say)
            .filter(|name| ballots.get(&self.seat(name)).copied() == ballot)
            .collect()
    }

    fn cast(&mut self, index: usize, by: &String, approves: bool) {
        if self.voters(&self.proposals[index], None).contains(&by) {
            let seat = self.seat(by);
            self.proposals[index].ballots.as_mut().unwrap().insert(seat, approves);
        }
    }

    pub(crate) fn concerned<'a>(&'a self, proposal: &'a Proposal) -> BTreeSet<&'a String> {
        let mut names: BTreeSet<_> =
            proposal.approvals.iter().map(|(name, _)| name).chain(&proposal.affected).collect();
        if proposal.stand == Stand::Pending {
            names.extend([None, Some(false)].into_iter().flat_map(|ballot| self.voters(proposal, ballot)));
        } else {
            names.extend(proposal.ballots.iter().flatten().map(|((name, _), _)| name));
        }
        names
    }

    pub(crate) fn missing(&self, proposal: &Proposal) -> usize {
        match (&proposal.ballots, proposal.stand) {
            (None, _) => proposal.affected.len() - proposal.approvals.len(),
            (_, Stand::Pending) => self.voters(proposal, None).len(),
            _ => 0,
        }
    }

    fn undecided(&self, ask: &Ask, index: usize) -> Verdict {
        let proposal = self.open(ask, index)?;
        if proposal.ballots.is_some() {
            let has = |ballot| self.voters(proposal, ballot).contains(&&ask.by);
            let approves = matches!(ask.what, What::Approve(..));
            let is_due =
                proposal.stand == Stand::Pending && self.voters(proposal, Some(true)).len() >= self.quorum();
            if has(None) || proposal.by == ask.by || (approves && is_due && has(Some(true))) {
                return Ok(());
            }
            unless(!approves || has(Some(false)), "decided")?;
        }
        unless(!proposal.affected.contains(&ask.by), "not affected")?;
        let proposes = self.second && proposal.by == ask.by;
        unless(!proposes && proposal.approvals.iter().any(|(name, _)| *name == ask.by), "decided")
    }

    pub(crate) fn is_known(&self, name: &str) -> bool {
        self.federations[name].council || self.admitted.contains(name)
    }

    fn lets_witness(&self, proposer: &str, name: &str) -> bool {
        let trust = self.trust.get(&(proposer.to_owned(), name.to_owned()));
        trust.is_some_and(|trust| trust.relationship != 0 && trust.witness && trust.score >= 4_000)
    }

    fn quorum(&self) -> usize {
        let counts = |member: &&Federation| {
            member.council && !(self.second && !self.fifth && member.status == Status::Dissolved)
        };
        let n = self.federations.values().filter(counts).count();
        let f = n.saturating_sub(1) / 3;
        (n + f + 1).div_ceil(2)
    }

    fn behind(&self, action: &Do, affected: &BTreeSet<String>) -> usize {
        let subject = subject(action);
        affected.iter().filter(|name| self.federations[*name].council && Some(*name) != subject).count()
    }

    fn possible(&self, action: &Do) -> Verdict {
        let council = self.federations.values().filter(|federation| federation.council).count();
        let find = |name: &String| self.federations.get(name).ok_or("unknown");
        match action {
            Do::Nothing | Do::Refuse(_) | Do::Admit(..) | Do::Allow(..) => Ok(()),
            Do::Recover(name, key) => {
                let federation = find(name)?;
                unless(federation.status == Status::Dissolved || !federation.recoverable, "recover")?;
                unless(self.keys.contains_key(key), "key")
            }
            Do::Adopt(version) => {
                unless([self.second, self.third, self.fourth][usize::from(version - 2)], "adopt")
            }
            Do::Suspend(name) => unless(find(name)?.status != Status::Active, "status"),
            Do::Reinstate(name) => unless(find(name)?.status != Status::Suspended, "status"),
            Do::Add(name) => {
                let federation = find(name)?;
                unless(federation.status != Status::Active || federation.council || council + 1 < 4, "add")
            }
            Do::Remove(name) => unless(!find(name)?.council || council - 1 < 4, "remove"),
        }
    }

    fn change(&mut self, ask: &Ask) {
        let by = ask.by.clone();
        match ask.what.clone() {
            What::Teams { team, active } => self.federation(&by).teams[team] = active,
            What::Configure { least, witness, recovery } => {
                self.federation(&by).recoverable |= recovery;
                self.federation(&by).least = least;
                self.federation(&by).witness = witness;
            }
            What::RevokeItself(key) => {
                let until = &mut self.keys.get_mut(&key).unwrap().until;
                *until = Some(until.unwrap_or(u64::MAX).min(ask.at - 1));
                self.self_revoked.insert(key);
            }
            What::Dissolve => self.federation(&by).status = Status::Dissolved,
            What::AddAdmin { key, threshold } => {
                self.federation(&by).threshold = threshold;
                self.keys.insert(key.clone(), Key { federation: by, team: None, person: key, until: None });
            }
            What::Rotate { old, new, until } => self.rotate(old, new, until),
            What::Revoke { key, until } => self.revoke(&key, self.grace(until, ask.at)),
            What::Trust { target, relationship, witness, score } => {
                let (established, last, good, bad) = (ask.at, None, 0, 0);
                let (idle, counted) = (0, None);
                let new = Trust { relationship, witness, score, established, last, good, bad, idle, counted };
                let trust = self.trust.entry((by, target)).or_insert(new);
                trust.relationship = relationship;
                trust.witness = witness;
            }
            What::Interact { target, good, note } => {
                let known = &self.trust[&(by.clone(), target.clone())];
                let too_soon = self.second && known.counted.is_some_and(|last| ask.at < last + DAY);
                let count = known.good - known.idle + 1;
                let (cap, step, second) = (self.cap(&target, count, ask.at), self.success_step, self.second);
                let trust = self.trust.get_mut(&(by, target)).unwrap();
                trust.last = Some(ask.at);
                if good && (note || too_soon) {
                    trust.good += 1;
                    trust.idle += 1;
                } else if note {
                    trust.bad += 1;
                } else if good {
                    trust.good += 1;
                    trust.counted = second.then_some(ask.at);
                    trust.score = trust.score.max(cap.min(trust.score + step));
                } else {
                    trust.bad += 1;
                    trust.score = trust.score.min(1_000.max(trust.score.saturating_sub(1_000)));
                }
            }
            What::Score { target, score } => self.trust.get_mut(&(by, target)).unwrap().score = score,
            What::Propose { affected, action, expires, witness, .. } => {
                let affected: BTreeSet<_> = affected.into_iter().chain([by.clone()]).collect();
                let asks = affected.iter().any(|name| self.federations[name].witness);
                let others = self.federations.keys().filter(|name| !affected.contains(*name));
                let is_vote = self.fourth && self.behind(&action, &affected) >= self.quorum();
                let others =
                    others.filter(|name| !is_vote || self.is_known(name) || self.lets_witness(&by, name));
                let mut others = others.filter(|name| subject(&action) != Some(*name));
                let possible = others.any(|name| self.is_active(name) && self.is_operational(name));
                let ballots = self.is_voting(&ask.what).then(BTreeMap::new);
                let needs_witness =
                    witness == Wish::One || (asks && ballots.is_none() && (possible || !self.second));
                self.proposals.push(Proposal {
                    by,
                    affected,
                    action,
                    created: ask.at,
                    expires,
                    needs_witness,
                    stand: Stand::Pending,
                    void: false,
                    approvals: vec![],
                    witnesses: vec![],
                    ballots,
                    id: jurat_trust::ProposalId(ask.operation().id()),
                });
                if self.second {
                    let index = self.proposals.len() - 1;
                    self.proposals[index].approvals.push((ask.by.clone(), ask.at));
                    self.cast(index, &ask.by, true);
                    self.complete(index);
                }
            }
            What::Withdraw(index) => self.proposals[index].stand = Stand::Withdrawn,
            What::Approve(index, _) => {
                self.cast(index, &by, true);
                let approvals = &mut self.proposals[index].approvals;
                if approvals.iter().all(|(name, _)| *name != by) {
                    approvals.push((by, ask.at));
                }
                self.complete(index);
            }
            What::Reject(index) if !self.is_voting(&ask.what) || self.proposals[index].by == by => {
                self.proposals[index].stand = Stand::Rejected;
            }
            What::Reject(index) => {
                self.cast(index, &by, false);
                let count = |ballot| self.voters(&self.proposals[index], ballot).len();
                if count(Some(true)) + count(None) < self.quorum() {
                    self.proposals[index].stand = Stand::Rejected;
                }
                self.complete(index);
            }
            What::Witness(index, team) => {
                self.proposals[index].witnesses.push((by, team));
                self.complete(index);
            }
        }
    }

    fn rotate(&mut self, old: String, new: String, until: u64) {
        let until = self.grace(until, self.time);
        let key = self.keys.get_mut(&old).unwrap();
        let successor = Key { until: None, ..key.clone() };
        key.until = Some(until);
        self.keys.insert(new.clone(), successor);
        self.rotated_at.insert(new.clone(), self.time);
        self.predecessors.insert(new, old);
    }

    fn revoke(&mut self, key: &str, until: u64) {
        let known = &mut self.keys.get_mut(key).unwrap().until;
        *known = Some(known.unwrap_or(until).min(until));
        if let Some(earlier) = self.predecessors.get(key).filter(|_| self.third).cloned() {
            self.revoke(&earlier, until);
        }
    }

    fn complete(&mut self, index: usize) {
        let proposal = &self.proposals[index];
        let approved = match proposal.ballots {
            Some(_) => self.voters(proposal, Some(true)).len() >= self.quorum(),
            None => proposal.approvals.len() == proposal.affected.len(),
        };
        if proposal.stand != Stand::Pending
            || !approved
            || (proposal.needs_witness && proposal.witnesses.is_empty())
        {
            return;
        }
        let action = proposal.action.clone();
        let mut approvers = proposal.affected.clone();
        approvers.retain(|name| self.federations[name].status != Status::Dissolved);
        let too_few = self.third
            && !self.fifth
            && action != Do::Nothing
            && self.behind(&action, &approvers) < self.quorum();
        self.proposals[index].stand = Stand::Approved;
        if too_few || self.possible(&action).is_err() {
            self.proposals[index].void = true;
            return;
        }
        match action {
            Do::Nothing => {}
            Do::Admit(name, true) => drop(self.admitted.insert(name)),
            Do::Admit(name, false) => drop(self.admitted.remove(&name)),
            Do::Allow(name, bytes) => drop(self.allowances.insert(name, bytes)),
            Do::Suspend(name) => self.federation(&name).status = Status::Suspended,
            Do::Reinstate(name) => self.federation(&name).status = Status::Active,
            Do::Add(name) => {
                self.federation(&name).council = true;
                self.added.insert(name);
            }
            Do::Remove(name) => self.federation(&name).council = false,
            Do::Refuse(refuse) => self.refuse = refuse,
            Do::Recover(name, key) => {
                let (gone, third) = (self.time - 1, self.third);
                let admins =
                    self.keys.values_mut().filter(|key| key.federation == name && key.team.is_none());
                let works = |key: &&mut Key| key.until.is_none_or(|until| third && until > gone);
                admins.filter(works).for_each(|key| key.until = Some(gone));
                self.federation(&name).threshold = 1;
                let new = Key { federation: name, team: None, person: key.clone(), until: None };
                self.keys.insert(key, new);
            }
            Do::Adopt(version) => {
                self.second = true;
                self.third = version >= 3;
                self.fourth = version == 4;
                // Founders become as old as the first registered federations.
                let founders = self.federations.values_mut().filter(|federation| federation.created == 0);
                founders.for_each(|founder| founder.created = crate::model::world::START);
            }
        }
    }

    /// Returns the actual end of a requested grace period.
    fn grace(&self, until: u64, at: u64) -> u64 {
        if self.second && until <= at { at - 1 } else { until }
    }

    /// Returns true if a proposal counts for collusion.
    fn counts(&self, proposal: &Proposal) -> bool {
        let is_answered = proposal.affected.len() > 1 && proposal.approvals.len() == proposal.affected.len();
        (is_answered || !self.fourth) && self.counts_once_answered(proposal)
    }

    fn counts_once_answered(&self, proposal: &Proposal) -> bool {
        let stands = matches!(proposal.stand, Stand::Pending | Stand::Approved);
        !self.second || (stands && proposal.action == Do::Nothing)
    }

    /// Returns true if an approval of this proposal would count, under the second rules.
    pub(crate) fn would_count(&self, approver: &str, proposal: &Proposal) -> bool {
        self.counts_once_answered(proposal)
            && proposal.affected.len() == 2
            && proposal.affected.contains(approver)
    }

    /// Returns true if one federation did anything in the last 30 days that concerned the other.
    pub(crate) fn met(&self, a: &str, b: &str) -> bool {
        let (there, back, _) = self.counted_between(a, b, self.time);
        there + back + self.approvals_by(a, b, self.time) + self.approvals_by(b, a, self.time) > 0
    }

    /// Returns the numbers of mutual proposals and of all proposals of a pair in the last 30 days.
    pub(crate) fn proposals_between(&self, a: &str, b: &str, at: u64) -> (u64, u64) {
        let (there, back, all) = self.counted_between(a, b, at);
        (if self.second { 2 * there.min(back) } else { there + back }, all)
    }

    /// Returns the number of proposals of `a` that serve `b`, the number of those in the other direction, and
    /// the number of all proposals of both.
    fn counted_between(&self, a: &str, b: &str, at: u64) -> (u64, u64, u64) {
        let recent = self.proposals.iter().filter(|proposal| proposal.created + 30 * DAY >= at);
        let (mut there, mut back, mut all) = (0, 0, 0);
        for proposal in recent.filter(|proposal| self.counts(proposal)) {
            let thirds: Vec<_> = proposal.affected.iter().filter(|name| *name != a && *name != b).collect();
            let counts = !self.fifth || thirds.is_empty() || thirds.iter().any(|name| self.is_known(name));
            all += u64::from(counts && (proposal.by == a || proposal.by == b));
            let alone = !self.second || proposal.affected.len() == 2;
            there += u64::from(alone && proposal.by == a && proposal.affected.contains(b));
            back += u64::from(alone && proposal.by == b && proposal.affected.contains(a));
        }
        (there, back, all)
    }

    pub(crate) fn proposals_flag(&self, a: &str, b: &str, at: u64) -> bool {
        let (mutual, all) = self.proposals_between(a, b, at);
        let most = all >= 2 && 100 * mutual >= 70 * all;
        if self.second { mutual >= 3 && most } else { mutual >= 3 || most }
    }

    /// Returns true if the pair does little but serve each other.
    pub(crate) fn little_else(&self, a: &str, b: &str) -> bool {
        let (mutual, all) = self.proposals_between(a, b, self.time);
        all >= 2 && 100 * mutual >= 70 * all
    }

    /// Returns the number of `b`'s proposals of the last 30 days that `a` approved.
    pub(crate) fn approvals_by(&self, a: &str, b: &str, at: u64) -> u64 {
        let counts =
            |proposal: &&Proposal| self.counts(proposal) && (!self.second || proposal.affected.len() == 2);
        let of_b = self.proposals.iter().filter(|proposal| proposal.by == b).filter(counts);
        let approvals = of_b.flat_map(|proposal| &proposal.approvals);
        approvals.filter(|(name, when)| name == a && when + 30 * DAY >= at).count() as u64
    }

    pub(crate) fn flags(&self, a: &str, b: &str) -> bool {
        let (given, received) = (self.approvals_by(a, b, self.time), self.approvals_by(b, a, self.time));
        let approvals = given + received >= 5 && 100 * given.min(received) > 70 * given.max(received);
        let approvals = approvals && (!self.second || self.little_else(a, b));
        approvals || self.proposals_flag(a, b, self.time)
    }

    pub(crate) fn reputation(&self, name: &str) -> u64 {
        let (mut sum, mut weights) = (0, 0);
        for ((source, target), trust) in &self.trust {
            let counts = target == name && trust.relationship != 0 && self.is_active(source);
            if counts && !self.flags(source, name) {
                let weight = 1 + (trust.good - trust.idle).min(100);
                sum += weight * trust.score;
                weights += weight;
            }
        }
        sum.checked_div(weights).unwrap_or(5_000)
    }
}

/// Returns the federation that an action is about.
fn subject(action: &Do) -> Option<&String> {
    match action {
        Do::Suspend(name)
        | Do::Reinstate(name)
        | Do::Add(name)
        | Do::Remove(name)
        | Do::Recover(name, _)
        | Do::Admit(name, _) => Some(name),
        Do::Nothing | Do::Refuse(_) | Do::Adopt(_) | Do::Allow(..) => None,
    }
}

fn domain(what: &What) -> &'static str {
    match what {
        What::Teams { .. } | What::Configure { .. } | What::Dissolve => "federation",
        What::AddAdmin { .. } | What::Rotate { .. } | What::Revoke { .. } | What::RevokeItself(_) => "keys",
        What::Trust { .. } | What::Interact { .. } | What::Score { .. } => "trust",
        What::Propose { .. } | What::Withdraw(_) => "proposals",
        What::Approve(..) | What::Reject(_) => "decisions",
        What::Witness(..) => "witnessing",
    }
}

impl Ask {
    pub(crate) fn domain(&self) -> &'static str {
        domain(&self.what)
    }
}
