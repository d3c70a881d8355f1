//! Deprecated items, which keep their behaviour for existing applications.

use jurat_bulletin::WorkRules;
use jurat_log::Origin;
use jurat_trust::{RegistryRules, RulesVersion};

use crate::{Genesis, GenesisError, Member};

impl Genesis {
    /// Creates a genesis under the [first rules](RulesVersion::FIRST). Its nodes can't prove a key's standing, so a
    /// verifier that asks them reports a good file as `unchecked`.
    #[deprecated = "use `Genesis::founded_with`: `RulesVersion::LATEST` for a new network, `FIRST` to keep this network's id"]
    pub fn new(origin: Origin, members: Vec<Member>) -> Result<Self, GenesisError> {
        Self::founded_with(RulesVersion::FIRST, origin, members)
    }

    /// Like [`new`](Self::new), with the given rules for proofs of work.
    #[deprecated = "use `Genesis::founded_with` and `with_work_rules`: this takes `RulesVersion::FIRST`"]
    pub fn with_work(origin: Origin, members: Vec<Member>, work: WorkRules) -> Result<Self, GenesisError> {
        Ok(Self::founded_with(RulesVersion::FIRST, origin, members)?.with_work_rules(work))
    }

    /// Sets one of the first three versions of the rules.
    #[deprecated = "use `Genesis::with_rules_version`, which takes any version"]
    #[must_use]
    pub fn with_registry_rules(self, registry_rules: RegistryRules) -> Self {
        self.with_rules_version(registry_rules.into())
    }

    /// The [base](RulesVersion::base) of the [rules](Self::rules_version) with which the registry begins.
    #[deprecated = "use `Genesis::rules_version`: this reports all later versions as version 3"]
    #[must_use]
    pub const fn registry_rules(&self) -> RegistryRules {
        self.rules_version().base()
    }
}
