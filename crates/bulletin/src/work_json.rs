//! The price of posting in a network: rules for proofs of work, stated in the genesis and by the network's
//! nodes.

use alloc::string::String;

use jurat_crypto::{CodeSize, TapeHash, TapeHashError, TapeSize, WorkFunction};
use serde::{Deserialize, Serialize};

use crate::{Effort, EffortRule, WorkRules};

/// Maximum price of a bulletin or message without congestion, in zero bits of tapehash. It would take one
/// processor a year, which is already far too much.
const MAX_TAPE_BITS: u32 = 40;
/// Maximum price of a bulletin or message without congestion, in zero bits of Equihash. An attempt takes
/// about a hundred times as long as with tapehash, so this is half a year.
const MAX_EQUIHASH_BITS: u32 = 31;

/// [`WorkRules`] in the form used by a genesis.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WorkJson {
    /// Name of the function: `tapehash1`, `tapehash2`, `tapehash3` or `equihash`.
    pub algorithm: String,
    /// Size of the function's program in bytes, if it has this parameter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub code_size: Option<u32>,
    /// Length of the function's tape in units of 32 bytes, if it has this parameter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tape_size_multiplier: Option<u32>,
    /// Measure of effort: `zero_bits` or `linear`.
    pub rule: String,
    /// Base difficulty of a bulletin.
    pub bulletins: u32,
    /// Base difficulty of a message.
    pub messages: u32,
}

/// An error in the rules for proofs of work.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WorkError {
    /// The function is unknown.
    #[error(
        "{0:?} is not a function that this version knows: use tapehash1, tapehash2, tapehash3 or equihash"
    )]
    Algorithm(String),
    /// The function has different parameters.
    #[error("{0}")]
    Parameters(&'static str),
    /// A parameter is out of range.
    #[error(transparent)]
    Parameter(#[from] TapeHashError),
    /// The measure of effort is unknown.
    #[error("the measure of effort is zero_bits or linear, not {0:?}")]
    Rule(String),
    /// The price is so high that nobody could pay it.
    #[error("effort {asked} is out of reach; the maximum with {algorithm}, {rule} is {most}")]
    TooMuch {
        /// Price of the bulletin or message.
        asked: u32,
        /// Maximum price.
        most: u32,
        /// Name of the function.
        algorithm: &'static str,
        /// Measure of effort.
        rule: String,
    },
}

impl WorkJson {
    /// Converts rules to the form used by a genesis.
    #[must_use]
    pub fn new(rules: &WorkRules) -> Self {
        let rule = match rules.rule {
            EffortRule::ZeroBits => "zero_bits",
            EffortRule::Linear => "linear",
        };
        Self {
            algorithm: rules.function.name().into(),
            code_size: rules.function.code_size().map(CodeSize::bytes),
            tape_size_multiplier: rules.function.tape_size().map(TapeSize::multiplier),
            rule: rule.into(),
            bulletins: rules.bulletins.amount(),
            messages: rules.messages.amount(),
        }
    }

    /// Converts to the actual rules, if this program knows them.
    pub fn rules(&self) -> Result<WorkRules, WorkError> {
        let code = self.code_size.map(CodeSize::new).transpose()?;
        let tape = self.tape_size_multiplier.map(TapeSize::new).transpose()?;
        let function = match (&*self.algorithm, code, tape) {
            ("tapehash1", Some(code), None) => TapeHash::V1(code).into(),
            ("tapehash2", None, Some(tape)) => TapeHash::V2(tape).into(),
            ("tapehash3", Some(code), Some(tape)) => TapeHash::V3(code, tape).into(),
            ("equihash", None, None) => WorkFunction::Equihash,
            ("tapehash1", ..) => {
                return Err(WorkError::Parameters("tapehash1 has a code size and no tape size multiplier"));
            }
            ("tapehash2", ..) => {
                return Err(WorkError::Parameters("tapehash2 has a tape size multiplier and no code size"));
            }
            ("tapehash3", ..) => {
                return Err(WorkError::Parameters("tapehash3 has a code size and a tape size multiplier"));
            }
            ("equihash", ..) => {
                return Err(WorkError::Parameters(
                    "equihash has neither a code size nor a tape size multiplier",
                ));
            }
            _ => return Err(WorkError::Algorithm(self.algorithm.clone())),
        };
        let rule = match &*self.rule {
            "zero_bits" => EffortRule::ZeroBits,
            "linear" => EffortRule::Linear,
            other => return Err(WorkError::Rule(other.into())),
        };
        let asked = self.bulletins.max(self.messages);
        let most = match (rule, function) {
            (EffortRule::ZeroBits, WorkFunction::Tape(_)) => MAX_TAPE_BITS,
            (EffortRule::ZeroBits, WorkFunction::Equihash) => MAX_EQUIHASH_BITS,
            (EffortRule::Linear, _) => Effort::MAX.amount(),
        };
        if asked > most {
            let (algorithm, rule) = (function.name(), self.rule.clone());
            return Err(WorkError::TooMuch { asked, most, algorithm, rule });
        }
        let (bulletins, messages) = (Effort::new(self.bulletins), Effort::new(self.messages));
        Ok(WorkRules { function, rule, bulletins, messages })
    }
}
