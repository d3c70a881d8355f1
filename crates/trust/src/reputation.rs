//! Reputation: the combined scores of the federations that trust another.

use crate::{
    FederationId, Parameter, Registry, Rejection, Score, Status, collusion::Window, federation::Federation,
    table::Index,
};

/// # Reputation
impl Registry {
    /// Returns the weighted mean of the scores that active federations give a federation, rounded down. A
    /// score's weight is 1 plus the number of successful interactions, up to 100. Scores of federations that
    /// form a flagged pair with this one don't count. Without any score that counts, the reputation is a
    /// half.
    pub fn reputation(&self, federation: &FederationId) -> Result<Score, Rejection> {
        self.find(federation).map(|index| self.reputation_of(index, &self.window(self.now())))
    }

    pub(crate) fn reputation_of(&self, index: Index<Federation>, window: &Window) -> Score {
        let most = self.policy.value(Parameter::WEIGHED_SUCCESSES);
        let (mut sum, mut weights) = (0_u64, 0_u64);
        for trust in &self.indexes.links[index.place()].trusted_by {
            let trust = self.trusts.at(*trust);
            if trust.relationship.counts()
                && self.federations.at(trust.source).status == Status::Active
                && !self.flags(trust.source, index, window)
            {
                let weight = 1 + u64::from(trust.earned().min(most));
                sum += weight * u64::from(trust.score.basis_points());
                weights += weight;
            }
        }
        let mean = sum.checked_div(weights).map(Score::at_most_one);
        mean.unwrap_or_else(|| self.policy.score(Parameter::UNKNOWN_REPUTATION))
    }
}
