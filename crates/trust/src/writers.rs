//! The council's agreement on who may write to the log, and how much.

use alloc::{collections::BTreeMap, vec::Vec};

use jurat_crypto::Digest;
use serde::{Deserialize, Serialize};

use crate::{
    ActionError, ActionType, DecodeError, FederationId, Registry, Rejection,
    federation::Federation,
    table::Index,
    wire::{Read, Reader, Write},
};

/// Maximum number of settings in one proposal.
const MAX_SETTINGS: usize = 64;

/// The writers that a log accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum WriterMode {
    /// Anyone, without allowances.
    Open = 0,
    /// Known federations, and strangers within one shared allowance.
    Limited = 1,
    /// Only federations that have a seat or were admitted.
    Known = 2,
}

impl WriterMode {
    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        match reader.u8("writers")? {
            0 => Ok(Self::Open),
            1 => Ok(Self::Limited),
            2 => Ok(Self::Known),
            value => Err(DecodeError::Value { what: "writers", value: value.into() }),
        }
    }
}

/// The general terms for writers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WriterPolicy {
    /// The accepted writers.
    pub mode: WriterMode,
    /// False if strangers may log only digests.
    pub free_text: bool,
    /// Daily quota of all strangers together, in bytes.
    pub strangers: u64,
    /// Daily quota of each known federation that has none of its own, in bytes.
    pub federations: u64,
}

impl Default for WriterPolicy {
    fn default() -> Self {
        Self { mode: WriterMode::Open, free_text: true, strangers: 256 << 20, federations: 1 << 30 }
    }
}

impl WriterPolicy {
    /// Appends the policy as it is hashed.
    pub fn layout(&self, out: &mut Vec<u8>) {
        out.u8(self.mode as u8);
        out.bool(self.free_text);
        out.u64(self.strangers);
        out.u64(self.federations);
    }

    /// Applies a setting, unless it is about a single federation.
    pub const fn set(&mut self, setting: &WriterSetting) {
        match *setting {
            WriterSetting::Mode(mode) => self.mode = mode,
            WriterSetting::FreeText(is_allowed) => self.free_text = is_allowed,
            WriterSetting::Strangers(bytes) => self.strangers = bytes,
            WriterSetting::Federations(bytes) => self.federations = bytes,
            WriterSetting::Federation(..) => {}
        }
    }
}

/// One change in a proposal of type `log.writers`, an action of the fourth rules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WriterSetting {
    /// Sets [`WriterPolicy::mode`].
    Mode(WriterMode),
    /// Sets [`WriterPolicy::free_text`].
    FreeText(bool),
    /// Sets [`WriterPolicy::strangers`].
    Strangers(u64),
    /// Sets [`WriterPolicy::federations`].
    Federations(u64),
    /// Sets one federation's daily allowance, in bytes.
    Federation(FederationId, u64),
}

impl WriterSetting {
    /// The action's type.
    pub const TYPE: &str = "log.writers";

    /// Parses the settings of a proposal. Returns `None` if it has another type.
    pub fn read_all(action: &ActionType, payload: &[u8]) -> Result<Option<Vec<Self>>, ActionError> {
        if action.as_str() != Self::TYPE {
            return Ok(None);
        }

        let mut reader = Reader::new(payload);
        let settings = reader.list("settings", MAX_SETTINGS, Self::read);
        settings
            .and_then(|settings| reader.end().map(|()| Some(settings)))
            .map_err(|problem| ActionError::Payload { action: Self::TYPE, problem: problem.into() })
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(match reader.u8("setting")? {
            0 => Self::Mode(WriterMode::read(reader)?),
            1 => Self::FreeText(reader.bool("free text")?),
            2 => Self::Strangers(reader.u64("allowance")?),
            3 => Self::Federations(reader.u64("allowance")?),
            4 => Self::Federation(reader.federation()?, reader.u64("allowance")?),
            value => return Err(DecodeError::Value { what: "setting", value: value.into() }),
        })
    }

    /// Encodes settings as the payload of a proposal.
    #[must_use]
    pub fn payload(settings: &[Self]) -> Vec<u8> {
        let mut out = Vec::new();
        out.list(settings, |out, setting| match setting {
            Self::Mode(mode) => out.bytes(&[0, *mode as u8]),
            Self::FreeText(is_allowed) => out.bytes(&[1, u8::from(*is_allowed)]),
            Self::Strangers(bytes) => {
                out.u8(2);
                out.u64(*bytes);
            }
            Self::Federations(bytes) => {
                out.u8(3);
                out.u64(*bytes);
            }
            Self::Federation(id, bytes) => {
                out.u8(4);
                out.short(id.as_str());
                out.u64(*bytes);
            }
        });
        out
    }
}

/// Returns the input of the hashcash for a request with these entries. A stamp needs no expiry and no memory against
/// replays, since a log takes each entry only once.
#[must_use]
pub fn stamp_preimage(leaves: &[Digest], nonce: u64) -> Vec<u8> {
    let mut request = b"jurat/v1/write-stamp\n".to_vec();
    request.extend(leaves.iter().flat_map(Digest::as_bytes));
    [&Digest::of(&request).as_bytes()[..], &nonce.to_be_bytes()].concat()
}

/// Returns the digest by which a node's index finds an envelope with this signature, under any name.
#[must_use]
pub fn envelope_mark(signature: &[u8; 64]) -> Digest {
    Digest::of_parts(&[b"envelope\n", signature])
}

/// The registry's record of the agreement.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) struct Writers {
    pub(crate) policy: WriterPolicy,
    /// The allowances that the council set for single federations.
    pub(crate) allowances: BTreeMap<Index<Federation>, u64>,
}

impl Writers {
    /// Encodes the record. The default takes no bytes.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        if *self != Self::default() {
            self.policy.layout(&mut out);
        }
        for (federation, bytes) in &self.allowances {
            out.u32(federation.value());
            out.u64(*bytes);
        }
        out
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        const POLICY_BYTES: usize = 18;
        const ALLOWANCE_BYTES: usize = 12;
        if bytes.is_empty() {
            return Ok(Self::default());
        }

        let mut reader = Reader::new(bytes);
        let policy = WriterPolicy {
            mode: WriterMode::read(&mut reader)?,
            free_text: reader.bool("free text")?,
            strangers: reader.u64("allowance")?,
            federations: reader.u64("allowance")?,
        };
        let mut writers = Self { policy, allowances: BTreeMap::new() };
        for _ in 0..(bytes.len() - POLICY_BYTES) / ALLOWANCE_BYTES {
            writers.allowances.insert(Index::new(reader.u32("federation")?), reader.u64("allowance")?);
        }
        if writers.encode() == bytes {
            Ok(writers)
        } else {
            Err(DecodeError::None("canonical list of writers"))
        }
    }
}

/// # Terms for writers
impl Registry {
    /// Sets the terms with which a network begins. Rules before the fourth have none.
    #[must_use]
    pub const fn with_writers(mut self, policy: WriterPolicy) -> Self {
        if self.rules.are_fourth() {
            self.writers.policy = policy;
        }
        self
    }

    /// Returns the record with these settings.
    pub(crate) fn writers_with(&self, settings: &[WriterSetting]) -> Result<Writers, Rejection> {
        let mut writers = self.writers.clone();
        for setting in settings {
            writers.policy.set(setting);
            if let WriterSetting::Federation(id, bytes) = setting {
                writers.allowances.insert(self.find(id)?, *bytes);
            }
        }
        Ok(writers)
    }
}
