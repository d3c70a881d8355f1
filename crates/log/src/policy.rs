//! Trust policies (C2SP tlog-policy): the accepted logs and witnesses, and the required quorum.
//!
//! Most callers only [parse](Policy::parse) one. A [`PolicyDraft`] builds one from its parts.

use alloc::{boxed::Box, string::String, vec::Vec};
use core::fmt;

use jurat_crypto::{KeyName, SignatureType, Vkey};

use crate::{
    NoteKey, Origin,
    foreign_log::ForeignLog,
    log_key::LogKey,
    quorum::{Group, Member, QuorumRule},
};
pub use crate::{
    policy_text::PolicyLineError,
    quorum::{council_faults, council_quorum},
};

/// Maximum number of logs, of witnesses and of groups in a policy. C2SP asks for at least 32.
pub const MAX_POLICY_ITEMS: usize = 256;

/// The predefined name of the quorum without witnesses.
pub(crate) const NONE: &[u8] = b"none";

/// A name or URL in a policy: one or more opaque octets without whitespace or control characters.
///
/// Names are valid only within their policy.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PolicyWord(Vec<u8>);

/// A log that a policy accepts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PolicyLog {
    /// The log's key; its name is the log's origin.
    pub vkey: Vkey,
    /// URL of the log.
    pub url: Option<PolicyWord>,
}

/// A log that a policy accepts by its ML-DSA-44 key (type 0x06).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PolicyMlDsaLog {
    /// The log's key; its name is the log's origin.
    pub vkey: NoteKey,
    /// URL of the log.
    pub url: Option<PolicyWord>,
}

/// A witness whose cosignatures a policy counts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PolicyWitness {
    /// The witness's name within the policy.
    pub name: PolicyWord,
    /// The witness's key, of type 0x04 or 0x06.
    pub vkey: NoteKey,
    /// URL of the witness.
    pub url: Option<PolicyWord>,
}

/// Rules for accepting checkpoints: a listed log must have signed, and a quorum of the listed witnesses must
/// have cosigned.
///
/// Create it from a [`PolicyDraft`], [from its text](Self::parse) or [for a council](Self::council).
#[derive(Clone, Debug)]
pub struct Policy {
    pub(crate) logs: Vec<PolicyLog>,
    pub(crate) ml_dsa_logs: Vec<PolicyMlDsaLog>,
    pub(crate) foreign_logs: Vec<ForeignLog>,
    pub(crate) witnesses: Vec<PolicyWitness>,
    pub(crate) group_names: Vec<PolicyWord>,
    pub(crate) rule: QuorumRule,
    /// True if the policy was created for a council; its witnesses are then the members, whatever their
    /// names. In a policy read from text, only the names identify members.
    pub(crate) is_of_council: bool,
}

/// A policy without its quorum, under construction.
#[derive(Clone, Debug, Default)]
pub struct PolicyDraft {
    logs: Vec<PolicyLog>,
    ml_dsa_logs: Vec<PolicyMlDsaLog>,
    foreign_logs: Vec<ForeignLog>,
    witnesses: Vec<PolicyWitness>,
    group_names: Vec<PolicyWord>,
    groups: Vec<Group>,
}

/// Number of members that a group requires.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Threshold {
    /// One member.
    Any,
    /// All members.
    All,
    /// The given number of members, from 1 to all.
    AtLeast(usize),
}

/// A member of a council, for a council's policy.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CouncilMember {
    /// Name of the member within the policy.
    pub name: PolicyWord,
    /// The member's log key (type 0x01), named after the log's origin.
    pub log: Vkey,
    /// The member's cosigning key (type 0x04), named after the member.
    pub cosigner: Vkey,
    /// URL at which the member serves the log.
    pub url: Option<PolicyWord>,
}

/// An error building a policy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PolicyError {
    /// A name or URL is empty.
    #[error("a name or URL can't be empty")]
    EmptyWord,
    /// A name or URL has whitespace or a control character.
    #[error("a name or URL can't contain the octet {0:#04x}")]
    WordOctet(u8),
    /// The policy has more than [`MAX_POLICY_ITEMS`] items of one kind.
    #[error("a policy has at most {MAX_POLICY_ITEMS} {0}")]
    TooMany(&'static str),
    /// Two logs, or two witnesses, have the same public key.
    #[error("the public key of {0} is listed twice")]
    DuplicateKey(NoteKey),
    /// A witness's key is of type 0x01.
    #[error("{0} can't cosign: a witness's key has type 0x04 or 0x06")]
    NotCosigner(NoteKey),
    /// A council member's log key is not of type 0x01.
    #[error("{0} can't sign a council's log: a member's log key has type 0x01")]
    NotLogKey(Box<Vkey>),
    /// The name is already defined, or is `none`.
    #[error("the name {0} is taken")]
    NameTaken(PolicyWord),
    /// The name is undefined, or is defined later.
    #[error("{0} is not the name of a witness or group defined before")]
    UnknownName(PolicyWord),
    /// The witness or group is already a member of a group.
    #[error("{0} is a member of a group already")]
    InGroup(PolicyWord),
    /// A group has no members.
    #[error("the group {0} has no members")]
    EmptyGroup(PolicyWord),
    /// A threshold is 0 or exceeds the number of members.
    #[error("{needed} of {members} members is not a threshold")]
    Threshold {
        /// The threshold.
        needed: usize,
        /// Number of members.
        members: usize,
    },
    /// The members of a council name different origins.
    #[error("the members of a council have one origin, these have {0} and {1}")]
    Origins(KeyName, KeyName),
    /// A council's quorum is smaller than its size needs.
    #[error("a council of {members} needs a quorum of {needed}, not {actual}")]
    WeakCouncil {
        /// Number of members in the council.
        members: usize,
        /// The quorum that makes a fork impossible.
        needed: usize,
        /// The quorum that was given.
        actual: usize,
    },
}

/// A weakness of a policy: a minority of a council's members could pass off a fork as valid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CouncilWeakness {
    /// The smallest quorum is too small.
    #[error(
        "the policy lists {members} keys of {origin} and is content with {fewest} cosignatures; \
         a council of {members} needs {needed}"
    )]
    TooFew {
        /// Origin of the log.
        origin: KeyName,
        /// Number of keys that the policy lists for this log.
        members: usize,
        /// The size of the smallest quorum.
        fewest: usize,
        /// Smallest safe quorum for a council of this size.
        needed: usize,
    },
    /// Two quorums can have too few cosigners in common to rule out two different roots.
    #[error(
        "the policy lists {members} keys of {origin}, of which {faults} may be faulty, and has quorums with \
         only {overlap} cosigners in common"
    )]
    Apart {
        /// Origin of the log.
        origin: KeyName,
        /// Number of keys that the policy lists for this log.
        members: usize,
        /// Number of members that may be faulty in a council of this size.
        faults: usize,
        /// Smallest number of cosigners that two quorums have in common.
        overlap: usize,
    },
}

/// Two policies are equal if their texts are equal.
impl PartialEq for Policy {
    fn eq(&self, other: &Self) -> bool {
        self.to_bytes() == other.to_bytes()
    }
}

impl Eq for Policy {}

impl PolicyWord {
    /// Creates a name or URL if it is valid.
    pub fn new(word: impl Into<Vec<u8>>) -> Result<Self, PolicyError> {
        let word = word.into();
        if word.is_empty() {
            return Err(PolicyError::EmptyWord);
        }
        match word.iter().find(|octet| **octet == 0x7f || **octet <= b' ') {
            Some(octet) => Err(PolicyError::WordOctet(*octet)),
            None => Ok(Self(word)),
        }
    }

    /// The octets, which need not be UTF-8.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

/// Shows octets that are not UTF-8 as U+FFFD.
impl fmt::Display for PolicyWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

impl fmt::Debug for PolicyWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", String::from_utf8_lossy(&self.0))
    }
}

impl PolicyDraft {
    /// Creates a draft without logs and witnesses.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a log.
    pub fn add_log(&mut self, vkey: Vkey, url: Option<PolicyWord>) -> Result<(), PolicyError> {
        self.check_log_count()?;
        if self.logs.iter().any(|log| log.vkey.key() == vkey.key()) {
            return Err(PolicyError::DuplicateKey(vkey.into()));
        }
        self.logs.push(PolicyLog { vkey, url });
        Ok(())
    }

    /// Adds a log by a key of any supported type.
    pub(crate) fn add_log_key(
        &mut self,
        origin: Origin,
        key: LogKey,
        url: Option<PolicyWord>,
    ) -> Result<(), PolicyError> {
        match key.as_native_of(&origin).cloned() {
            None => {
                self.check_log_count()?;
                self.foreign_logs.push(ForeignLog { origin, key, url });
                Ok(())
            }
            Some(NoteKey::Ed25519(vkey)) => self.add_log(*vkey, url),
            #[cfg(feature = "ml-dsa")]
            Some(vkey @ NoteKey::MlDsa44(_)) => {
                self.check_log_count()?;
                if self.ml_dsa_logs.iter().any(|log| log.vkey.is_same_key(&vkey)) {
                    return Err(PolicyError::DuplicateKey(vkey));
                }
                self.ml_dsa_logs.push(PolicyMlDsaLog { vkey, url });
                Ok(())
            }
        }
    }

    fn check_log_count(&self) -> Result<(), PolicyError> {
        let count = self.logs.len() + self.ml_dsa_logs.len() + self.foreign_logs.len();
        if count == MAX_POLICY_ITEMS { Err(PolicyError::TooMany("logs")) } else { Ok(()) }
    }

    pub(crate) const fn has_witnesses(&self) -> bool {
        !self.witnesses.is_empty()
    }

    /// Adds a witness.
    pub fn add_witness(
        &mut self,
        name: PolicyWord,
        vkey: impl Into<NoteKey>,
        url: Option<PolicyWord>,
    ) -> Result<(), PolicyError> {
        let vkey = vkey.into();
        if self.witnesses.len() == MAX_POLICY_ITEMS {
            return Err(PolicyError::TooMany("witnesses"));
        }
        if !vkey.can_cosign() {
            return Err(PolicyError::NotCosigner(vkey));
        }
        if self.witnesses.iter().any(|witness| witness.vkey.is_same_key(&vkey)) {
            return Err(PolicyError::DuplicateKey(vkey));
        }
        self.check_new(&name)?;
        self.witnesses.push(PolicyWitness { name, vkey, url });
        Ok(())
    }

    /// Adds a group. Its members are witnesses and groups that were added before and are in no other group.
    pub fn add_group(
        &mut self,
        name: PolicyWord,
        threshold: Threshold,
        members: &[PolicyWord],
    ) -> Result<(), PolicyError> {
        if self.groups.len() == MAX_POLICY_ITEMS {
            return Err(PolicyError::TooMany("groups"));
        }
        self.check_new(&name)?;
        if members.is_empty() {
            return Err(PolicyError::EmptyGroup(name));
        }
        let mut group = Group { threshold: threshold.of(members.len())?, members: Vec::new() };
        for word in members {
            let member = self.find(word)?;
            if self.groups.iter().chain([&group]).any(|group| group.members.contains(&member)) {
                return Err(PolicyError::InGroup(word.clone()));
            }
            group.members.push(member);
        }
        self.group_names.push(name);
        self.groups.push(group);
        Ok(())
    }

    /// Completes the policy with this witness or group as its quorum. With `None`, no cosignature is
    /// required.
    pub fn with_quorum(self, name: Option<&PolicyWord>) -> Result<Policy, PolicyError> {
        let top = name.map(|name| self.find(name)).transpose()?;
        let Self { logs, ml_dsa_logs, foreign_logs, witnesses, group_names, groups } = self;
        let rule = QuorumRule { groups, top };
        Ok(Policy { logs, ml_dsa_logs, foreign_logs, witnesses, group_names, rule, is_of_council: false })
    }

    /// Returns the witness or group of this name, if it is already defined.
    pub(crate) fn find(&self, name: &PolicyWord) -> Result<Member, PolicyError> {
        let witness = self.witnesses.iter().position(|witness| witness.name == *name).map(Member::Witness);
        let group = || self.group_names.iter().position(|group| group == name).map(Member::Group);
        witness.or_else(group).ok_or_else(|| PolicyError::UnknownName(name.clone()))
    }

    fn check_new(&self, name: &PolicyWord) -> Result<(), PolicyError> {
        if name.as_bytes() == NONE || self.find(name).is_ok() {
            return Err(PolicyError::NameTaken(name.clone()));
        }
        Ok(())
    }
}

impl Threshold {
    fn of(self, members: usize) -> Result<usize, PolicyError> {
        match self {
            Self::Any => Ok(1),
            Self::All => Ok(members),
            Self::AtLeast(needed) if (1..=members).contains(&needed) => Ok(needed),
            Self::AtLeast(needed) => Err(PolicyError::Threshold { needed, members }),
        }
    }
}

impl Policy {
    /// Creates the policy of a council, or of a single node: `quorum` of the members must have cosigned.
    ///
    /// `quorum` must be at least [`council_quorum`] of the number of members, and at most that number. The
    /// group of the members is named `council`.
    pub fn council(members: &[CouncilMember], quorum: usize) -> Result<Self, PolicyError> {
        let needed = council_quorum(members.len());
        if quorum < needed {
            return Err(PolicyError::WeakCouncil { members: members.len(), needed, actual: quorum });
        }
        let mut draft = PolicyDraft::new();
        let mut names = Vec::new();
        for CouncilMember { name, log, cosigner, url } in members {
            if log.kind() != SignatureType::Ed25519 {
                return Err(PolicyError::NotLogKey(Box::new(log.clone())));
            }
            if let Some(first) = draft.logs.first().filter(|first| first.vkey.name() != log.name()) {
                return Err(PolicyError::Origins(first.vkey.name().clone(), log.name().clone()));
            }
            draft.add_log(log.clone(), url.clone())?;
            draft.add_witness(name.clone(), cosigner.clone(), url.clone())?;
            names.push(name.clone());
        }
        let council = PolicyWord::new("council")?;
        draft.add_group(council.clone(), Threshold::AtLeast(quorum), &names)?;
        Ok(Self { is_of_council: true, ..draft.with_quorum(Some(&council))? })
    }

    /// Logs that the policy accepts by an Ed25519 key.
    #[must_use]
    pub fn logs(&self) -> &[PolicyLog] {
        &self.logs
    }

    /// Logs that the policy accepts by an ML-DSA-44 key.
    #[must_use]
    pub fn ml_dsa_logs(&self) -> &[PolicyMlDsaLog] {
        &self.ml_dsa_logs
    }

    /// Origins of the logs that a council may keep, repeated for each key: those of [`logs`](Self::logs) and
    /// [`ml_dsa_logs`](Self::ml_dsa_logs).
    pub fn native_origins(&self) -> impl Iterator<Item = &KeyName> {
        let ml_dsa = self.ml_dsa_logs.iter().map(|log| log.vkey.name());
        self.logs.iter().map(|log| log.vkey.name()).chain(ml_dsa)
    }

    /// Number of members of the log with this origin, according to the listed keys.
    pub(crate) fn log_members(&self, origin: &str) -> usize {
        let ed25519 = self.logs.iter().filter(|log| log.vkey.name().as_str() == origin).count();
        let ml_dsa = self.ml_dsa_logs.iter().filter(|log| log.vkey.name().as_str() == origin).count();
        ed25519.max(ml_dsa)
    }

    /// Witnesses whose cosignatures the policy counts.
    #[must_use]
    pub fn witnesses(&self) -> &[PolicyWitness] {
        &self.witnesses
    }

    /// Smallest number of cosignatures that a checkpoint needs; 0 for `quorum none`.
    #[must_use]
    pub fn fewest_cosignatures(&self) -> usize {
        self.rule.fewest()
    }

    /// Checks whether a minority of a council could pass off a fork as valid; returns the weakness, if any.
    ///
    /// Several keys of one origin are treated as the members of a council: n of them, of which f may be
    /// faulty: the whole part of (n - 1) / 3. Every quorum must then have at least [`council_quorum`]`(n)` cosigners,
    /// and any two quorums must have more than f in common. Otherwise two roots of one size could both reach a quorum.
    #[must_use]
    pub fn council_weakness(&self) -> Option<CouncilWeakness> {
        let (fewest, overlap) = (self.rule.fewest(), self.rule.overlap());
        self.native_origins().find_map(|origin| {
            let members = self.log_members(origin.as_str());
            let (needed, faults) = (council_quorum(members), council_faults(members));
            if members == 1 {
                None
            } else if fewest < needed {
                Some(CouncilWeakness::TooFew { origin: origin.clone(), members, fewest, needed })
            } else if overlap <= faults {
                Some(CouncilWeakness::Apart { origin: origin.clone(), members, faults, overlap })
            } else {
                None
            }
        })
    }
}
