//! Requirements for stamps, as JSON.

use jurat_bulletin::{Effort, Rules, WorkJson};
use jurat_crypto::NetworkId;
use serde::{Deserialize, Serialize};

/// Requirements for a stamp: its network and the work that it has to show now.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct StampTermsJson {
    /// The network's id, as 64 hex digits.
    pub network: String,
    /// The effort that a stamp has to promise now.
    pub effort: u32,
    /// The effort that a stamp has to promise without congestion.
    pub least_effort: u32,
    /// The unit of effort. One of `zero_bits`, or `linear`, which counts attempts, or solutions of Equihash.
    pub rule: String,
    /// The proof-of-work function. One of `tapehash1`, `tapehash2`, `tapehash3` or `equihash`.
    pub algorithm: String,
    /// Size of the function's program in bytes, if it has this parameter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code_size: Option<u32>,
    /// Length of the function's tape in units of 32 bytes, if it has this parameter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tape_size_multiplier: Option<u32>,
}

impl StampTermsJson {
    /// Creates the requirements of a network: `now` is the current effort, `least` the minimum.
    #[must_use]
    pub fn new(now: Effort, least: Effort, rules: &Rules) -> Self {
        let WorkJson { algorithm, code_size, tape_size_multiplier, rule, .. } = WorkJson::new(&rules.work);
        Self {
            network: rules.network.to_string(),
            effort: now.amount(),
            least_effort: least.amount(),
            rule,
            algorithm,
            code_size,
            tape_size_multiplier,
        }
    }

    /// Returns the network's rules, with the least effort for everything that is stamped. Returns `None` if
    /// this program does not know them.
    #[must_use]
    pub fn rules(&self) -> Option<Rules> {
        let work = WorkJson {
            algorithm: self.algorithm.clone(),
            code_size: self.code_size,
            tape_size_multiplier: self.tape_size_multiplier,
            rule: self.rule.clone(),
            bulletins: self.least_effort,
            messages: self.least_effort,
        };
        let rules = Rules::new(NetworkId(self.network.parse().ok()?));
        Some(Rules { work: work.rules().ok()?, ..rules })
    }

    /// Describes the required work for people.
    #[must_use]
    pub fn describe(&self) -> String {
        let unit = match (&*self.rule, &*self.algorithm) {
            ("linear", "equihash") => "solutions",
            ("linear", _) => "attempts",
            _ => "zero bits",
        };
        format!("{} {unit} of {} ({} without congestion)", self.effort, self.algorithm, self.least_effort)
    }
}
