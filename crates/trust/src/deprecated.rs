//! Deprecated items, which keep their behaviour for existing applications.

use jurat_crypto::{NetworkId, VerifyingKey};

use crate::{FederationId, Registry, RegistryRules, Rejection, RulesVersion};

impl RegistryRules {
    /// The first three versions, oldest first.
    #[deprecated = "use `RulesVersion::numbered`: this list ends at version 3"]
    pub const ALL: [Self; 3] = [Self::First, Self::Second, Self::Third];
    /// The last version that this type names.
    #[deprecated = "use `RulesVersion::LATEST`: this is version 3, which is not the latest"]
    pub const LATEST: Self = Self::Third;
}

impl Registry {
    /// Creates a registry under the [first rules](RulesVersion::FIRST).
    #[deprecated = "use `Registry::founded_with`: this takes `RulesVersion::FIRST`, under which a new log doesn't replay"]
    pub fn founded_by(
        network: NetworkId,
        founders: impl IntoIterator<Item = (FederationId, VerifyingKey)>,
    ) -> Result<Self, Rejection> {
        Self::founded_with(RulesVersion::FIRST, network, founders)
    }

    /// Creates a registry under one of the first three versions of the rules.
    #[deprecated = "use `Registry::founded_with`, which takes any version"]
    pub fn founded_under(
        rules: RegistryRules,
        network: NetworkId,
        founders: impl IntoIterator<Item = (FederationId, VerifyingKey)>,
    ) -> Result<Self, Rejection> {
        Self::founded_with(rules.into(), network, founders)
    }

    /// Returns the [base](RulesVersion::base) of the registry's [version](Self::version).
    #[deprecated = "use `Registry::version`: this reports all later versions as version 3"]
    #[must_use]
    pub const fn rules(&self) -> RegistryRules {
        self.version().base()
    }
}
