//! Genesis: the first council of a network, from which the network's id is derived.

mod work;

use std::fmt;

use jurat_bulletin::{Rules, WorkRules};
use jurat_crypto::{Digest, KeyName, KeyUse, NetworkId, Seed, SignatureType, VerifyingKey, Vkey};
use jurat_log::{
    Origin, Policy,
    policy::{CouncilMember, PolicyError, PolicyWord},
};
use jurat_pbft::{Council, CouncilError, Epoch, MAX_MEMBERS, ReplicaId, quorum};
use jurat_trust::{FederationId, Registry, RulesVersion, WriterPolicy};
use serde::{Deserialize, Serialize};

pub use work::{WorkError, WorkJson};

/// Name of a member: 1 to 64 letters, digits, dots, dashes or underscores, not beginning with a dot.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct MemberName(String);

/// The text is not a valid name for a member.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a member's name has 1 to 64 letters, digits, '.', '-' or '_', not {0:?}")]
pub struct MemberNameError(pub String);

impl MemberName {
    /// Creates a name if it is valid.
    pub fn new(name: impl Into<String>) -> Result<Self, MemberNameError> {
        let name = name.into();
        let fits = (1..=64).contains(&name.len())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
            && !name.starts_with('.');
        if fits { Ok(Self(name)) } else { Err(MemberNameError(name)) }
    }

    /// The name as text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for MemberName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for MemberName {
    type Error = MemberNameError;

    fn try_from(name: String) -> Result<Self, MemberNameError> {
        Self::new(name)
    }
}

impl From<MemberName> for String {
    fn from(name: MemberName) -> Self {
        name.0
    }
}

/// A member of the council with its public keys, one for each use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// Name of the member.
    pub name: MemberName,
    /// Key that authenticates the member on links.
    pub link: Vkey,
    /// Key that signs votes.
    pub vote: Vkey,
    /// Key that signs checkpoints under the log's origin.
    pub log: Vkey,
    /// Key that cosigns checkpoints under the member's own name.
    pub cosign: Vkey,
}

impl Member {
    /// Derives the member with the public keys of a seed, for a log of this origin.
    pub fn of_seed(name: MemberName, origin: &Origin, seed: &Seed) -> Result<Self, GenesisError> {
        let key = |key_use| seed.signing_key(key_use).verifying_key();
        let own = KeyName::new(name.as_str()).map_err(|_| GenesisError::Origin)?;
        let log = KeyName::new(origin.as_str()).map_err(|_| GenesisError::Origin)?;
        let cosign = KeyName::new(format!("{origin}/{name}")).map_err(|_| GenesisError::Origin)?;
        Ok(Self {
            name,
            link: Vkey::new(own.clone(), SignatureType::Ed25519, key(KeyUse::Link)),
            vote: Vkey::new(own, SignatureType::Ed25519, key(KeyUse::Vote)),
            log: Vkey::new(log, SignatureType::Ed25519, key(KeyUse::Log)),
            cosign: Vkey::new(cosign, SignatureType::CosignatureV1, key(KeyUse::Cosign)),
        })
    }

    pub(super) fn keys(&self) -> [&VerifyingKey; 4] {
        [&self.link, &self.vote, &self.log, &self.cosign].map(Vkey::key)
    }
}

/// An error creating or reading a genesis.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum GenesisError {
    /// The number of members is invalid, or two members have the same voting key.
    #[error(transparent)]
    Council(#[from] CouncilError),
    /// The origin, followed by a member's name, is not a valid key name.
    #[error("the origin can't name keys: no spaces, no '+', and at most 190 bytes")]
    Origin,
    /// Two members have the same name.
    #[error("two members are named {0}")]
    SameName(MemberName),
    /// A key of a member is also used by another member or for another purpose.
    #[error("member {0} has a key that is used for something else too")]
    SameKey(MemberName),
    /// A member's vkey does not have the name or type that its use requires.
    #[error("member {0}: the {1} key has the wrong name or type")]
    WrongVkey(MemberName, &'static str),
    /// The rules for proofs of work are invalid.
    #[error("what posting costs: {0}")]
    Work(#[from] WorkError),
    /// This program does not know this version of the registry's rules. The first version is also refused,
    /// because a genesis must omit it.
    #[error(
        "a genesis can't name version {0} of the registry's rules; if that version is newer, update this program"
    )]
    RegistryRules(u8),
    /// No policy can be created for the members.
    #[error("can't create a policy for this council: {0}")]
    Policy(#[from] PolicyError),
}

/// The first council of a network.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "GenesisFile", into = "GenesisFile")]
pub struct Genesis {
    origin: Origin,
    members: Vec<Member>,
    work: WorkRules,
    registry_rules: RulesVersion,
    /// The terms for writers, unless they are the default.
    writers: Option<WriterPolicy>,
    network: NetworkId,
}

/// Content of `genesis.json`.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct GenesisFile {
    origin: String,
    members: Vec<Member>,
    /// Rules for proofs of work. Early networks lack this field and have the default.
    work: Option<WorkJson>,
    /// Version of the registry's rules; the first if missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    registry_rules: Option<u8>,
    /// The terms for writers; the log is open if they are missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    writers: Option<WriterPolicy>,
}

impl TryFrom<GenesisFile> for Genesis {
    type Error = GenesisError;

    fn try_from(file: GenesisFile) -> Result<Self, GenesisError> {
        let origin = Origin::new(file.origin).map_err(|_| GenesisError::Origin)?;
        let work = file.work.map(|work| work.rules()).transpose()?.unwrap_or_default();
        let genesis = Self::founded_with(RulesVersion::FIRST, origin, file.members)?.with_work_rules(work);
        let genesis = Self { writers: file.writers, ..genesis };
        let number = file.registry_rules.unwrap_or(RulesVersion::FIRST.number());
        if file.writers.is_some() && number < RulesVersion::FOURTH.number() {
            return Err(GenesisError::RegistryRules(number));
        }

        match file.registry_rules {
            None => Ok(genesis),
            // The first version must be omitted, so that the genesis has one spelling, as its network has one
            // id.
            Some(number) => match RulesVersion::numbered(number) {
                Some(rules) if rules != RulesVersion::FIRST => Ok(genesis.with_rules_version(rules)),
                _ => Err(GenesisError::RegistryRules(number)),
            },
        }
    }
}

impl From<Genesis> for GenesisFile {
    fn from(genesis: Genesis) -> Self {
        let work = Some(WorkJson::new(&genesis.work));
        let rules = genesis.registry_rules;
        let registry_rules = (rules != RulesVersion::FIRST).then(|| rules.number());
        Self {
            origin: genesis.origin.as_str().to_owned(),
            members: genesis.members,
            work,
            registry_rules,
            writers: genesis.writers,
        }
    }
}

impl Genesis {
    /// Creates a council of 1 or 4 to [`MAX_MEMBERS`] members that keeps the log of this origin. Posting has
    /// the default price.
    ///
    /// A new network takes [`RulesVersion::LATEST`], as `jurat init` does. The version is part of the network's id,
    /// and the latest changes between releases, so store the genesis instead of creating it at each start.
    pub fn founded_with(
        rules: RulesVersion,
        origin: Origin,
        members: Vec<Member>,
    ) -> Result<Self, GenesisError> {
        let mut genesis = Self {
            network: NetworkId(Digest::of(b"")),
            origin,
            members,
            work: WorkRules::default(),
            registry_rules: rules,
            writers: None,
        };
        genesis.check()?;
        genesis.network = genesis.derive_network();
        genesis.council()?;
        // Without a policy, nobody could verify receipts of these members.
        genesis.policy(&[])?;
        Ok(genesis)
    }

    /// Sets the rules with which the registry begins. New networks use the [latest](RulesVersion::LATEST)
    /// ones. The version is included in the network's id.
    #[must_use]
    pub fn with_rules_version(self, registry_rules: RulesVersion) -> Self {
        let mut genesis = Self { registry_rules, ..self };
        genesis.network = genesis.derive_network();
        genesis
    }

    /// Sets the rules for proofs of work. They are included in the network's id.
    #[must_use]
    pub fn with_work_rules(self, work: WorkRules) -> Self {
        let mut genesis = Self { work, ..self };
        genesis.network = genesis.derive_network();
        genesis
    }

    /// Sets the terms for writers, and the latest rules, which such terms need.
    #[must_use]
    pub fn with_writers(self, writers: WriterPolicy) -> Self {
        let writers = (writers != WriterPolicy::default()).then_some(writers);
        Self { writers, ..self }.with_rules_version(RulesVersion::LATEST)
    }

    /// The terms for writers with which the log begins.
    #[must_use]
    pub fn writers(&self) -> WriterPolicy {
        self.writers.unwrap_or_default()
    }

    fn check(&self) -> Result<(), GenesisError> {
        if self.members.len() > MAX_MEMBERS {
            return Err(CouncilError::TooMany(self.members.len()).into());
        }
        let mut seen = std::collections::BTreeSet::new();
        for (i, member) in self.members.iter().enumerate() {
            let name = || member.name.clone();
            if self.members[..i].iter().any(|earlier| earlier.name == member.name) {
                return Err(GenesisError::SameName(name()));
            }
            if !member.keys().into_iter().all(|key| seen.insert(*key)) {
                return Err(GenesisError::SameKey(name()));
            }
            let expected = [
                (&member.link, member.name.as_str().to_owned(), SignatureType::Ed25519, "link"),
                (&member.vote, member.name.as_str().to_owned(), SignatureType::Ed25519, "vote"),
                (&member.log, self.origin.as_str().to_owned(), SignatureType::Ed25519, "log"),
                (
                    &member.cosign,
                    format!("{}/{}", self.origin, member.name),
                    SignatureType::CosignatureV1,
                    "cosign",
                ),
            ];
            for (vkey, key_name, kind, key_use) in expected {
                if vkey.name().as_str() != key_name || vkey.kind() != kind {
                    return Err(GenesisError::WrongVkey(name(), key_use));
                }
            }
        }
        Ok(())
    }

    /// Computes SHA-256 over the label `jurat/v1/genesis` and LF, the origin (preceded by its length in 2
    /// bytes, big-endian) and the number of members (2). For each member follow its name (preceded by its
    /// length in 1 byte) and its link, vote, log and cosigning keys (32 each). Last come the rules for proofs
    /// of work, unless they are the default, and then `registry` and the version of its rules (1), unless
    /// that is the first, and `writers` and their terms, if the genesis has some.
    fn derive_network(&self) -> NetworkId {
        let mut out = b"jurat/v1/genesis\n".to_vec();
        let short = |n: usize| u16::try_from(n).unwrap_or(u16::MAX).to_be_bytes();
        out.extend_from_slice(&short(self.origin.as_str().len()));
        out.extend_from_slice(self.origin.as_str().as_bytes());
        out.extend_from_slice(&short(self.members.len()));
        for member in &self.members {
            out.push(u8::try_from(member.name.as_str().len()).unwrap_or(u8::MAX));
            out.extend_from_slice(member.name.as_str().as_bytes());
            for key in member.keys() {
                out.extend_from_slice(key.as_bytes());
            }
        }
        if self.work != WorkRules::default() {
            out.extend_from_slice(&work::hashed(&self.work));
        }
        if self.registry_rules != RulesVersion::FIRST {
            out.extend_from_slice(b"registry");
            out.push(self.registry_rules.number());
        }
        if let Some(writers) = &self.writers {
            out.extend_from_slice(b"writers");
            writers.layout(&mut out);
        }
        NetworkId(Digest::of(&out))
    }

    /// Id of the network.
    #[must_use]
    pub const fn network(&self) -> NetworkId {
        self.network
    }

    /// Rules for the network's bulletins and messages.
    #[must_use]
    pub fn rules(&self) -> Rules {
        Rules { work: self.work, ..Rules::new(self.network) }
    }

    /// Rules with which the network's registry begins.
    #[must_use]
    pub const fn rules_version(&self) -> RulesVersion {
        self.registry_rules
    }

    /// Origin of the council's log.
    #[must_use]
    pub const fn origin(&self) -> &Origin {
        &self.origin
    }

    /// The members, ordered by id.
    #[must_use]
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns a member by its id.
    #[must_use]
    pub fn member(&self, id: ReplicaId) -> Option<&Member> {
        self.members.get(usize::from(id.0))
    }

    /// Returns the consensus council of epoch 0.
    pub fn council(&self) -> Result<Council, GenesisError> {
        let keys = self.members.iter().map(|member| *member.vote.key()).collect();
        Ok(Council::new(self.network, Epoch(0), keys)?)
    }

    /// Returns the policy of the founders. If the council may have changed since, use
    /// [`CouncilHistory::policy_for`](crate::CouncilHistory::policy_for).
    ///
    /// `urls` are the members' HTTP addresses, ordered by id; missing ones are omitted.
    pub fn policy(&self, urls: &[String]) -> Result<Policy, GenesisError> {
        let members = self.members.iter().enumerate();
        policy_of_members(members.map(|(i, member)| (member, urls.get(i).map(String::as_str))))
    }

    /// Creates the network's first registry, in which each member is a separate federation.
    pub fn registry(&self) -> Result<Registry, GenesisError> {
        let founders = self.members.iter().map(|member| {
            let id = FederationId::new(format!("fed:{}", member.name));
            id.map(|id| (id, *member.link.key())).map_err(|_| GenesisError::SameName(member.name.clone()))
        });
        let founders: Vec<_> = founders.collect::<Result<_, _>>()?;
        let name = self.members[0].name.clone();
        Registry::founded_with(self.registry_rules, self.network, founders)
            .map(|registry| registry.with_writers(self.writers()))
            .map_err(|_| GenesisError::SameName(name))
    }
}

/// Creates the policy that verifies receipts of these members. Each member comes with the URL at which it
/// serves the log.
pub(super) fn policy_of_members<'a>(
    members: impl Iterator<Item = (&'a Member, Option<&'a str>)>,
) -> Result<Policy, GenesisError> {
    let members: Vec<CouncilMember> = members
        .map(|(member, url)| {
            let url = url.map(PolicyWord::new).transpose()?;
            let name = PolicyWord::new(member.name.as_str())?;
            Ok(CouncilMember { name, log: member.log.clone(), cosigner: member.cosign.clone(), url })
        })
        .collect::<Result<_, GenesisError>>()?;
    Ok(Policy::council(&members, quorum(members.len()))?)
}
