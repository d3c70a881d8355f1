//! Postings: bulletins with their stamps, as they are passed on and stored.

use alloc::vec::Vec;

use jurat_crypto::EquihashSolution;

use crate::{
    Bulletin, BulletinError, Effort, HEADER_BYTES, Header, Rules, StampSubject, WorkDone, promise::Promise,
    work::nonce_of,
};

/// A bulletin with the effort that its stamp promises, and with the solution if the nonce alone does not show
/// the work.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Posting {
    /// The promised effort.
    pub effort: Effort,
    /// The solution, if the network's function is Equihash.
    pub solution: Option<EquihashSolution>,
    /// The bulletin.
    pub bulletin: Bulletin,
}

impl Posting {
    /// Creates a posting whose work still has to be done.
    #[must_use]
    pub const fn new(effort: Effort, bulletin: Bulletin) -> Self {
        Self { effort, solution: None, bulletin }
    }

    /// Returns the posting with a stamp.
    #[must_use]
    pub fn stamped(self, stamp: &WorkDone) -> Self {
        let bulletin = self.bulletin.with_nonce(nonce_of(stamp));
        Self { solution: stamp.proof, bulletin, ..self }
    }

    /// Encodes the effort (u32, big-endian), then the bulletin. With a solution, the effort's highest bit is
    /// set, and the solution's length (1) and the solution come between the two.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let promise = Promise { effort: self.effort, solution: self.solution };
        [promise.encode(), self.bulletin.encode()].concat()
    }

    /// Reads a posting and checks that its content belongs to it. [`Board::check`](crate::Board::check) checks
    /// its work.
    pub fn decode(bytes: &[u8]) -> Result<Self, BulletinError> {
        let (Promise { effort, solution }, bulletin) = split(bytes)?;
        Ok(Self { effort, solution, bulletin: Bulletin::decode(bulletin)? })
    }

    /// Reads only the header of a posting. The rest need not be valid.
    pub fn header_of(bytes: &[u8]) -> Result<Header, BulletinError> {
        let (_, bulletin) = split(bytes)?;
        Header::split(bulletin.get(..HEADER_BYTES).unwrap_or(bulletin)).map(|(header, _)| header)
    }

    /// Returns true if the promised work was done.
    #[must_use]
    pub fn is_stamped(&self, rules: &Rules) -> bool {
        self.subject(rules).is_stamped(self.bulletin.nonce(), self.solution, &rules.work)
    }

    /// The subject that the stamp is bound to.
    #[must_use]
    pub fn subject(&self, rules: &Rules) -> StampSubject {
        subject(self.bulletin.header(), self.effort, rules)
    }
}

/// Splits a posting into its promise and the bytes of its bulletin.
pub(crate) fn split(bytes: &[u8]) -> Result<(Promise, &[u8]), BulletinError> {
    Ok(Promise::split(bytes).ok_or(BulletinError::Truncated(0))??)
}

/// The subject for the stamp of a posting with this header.
pub(crate) fn subject(header: &Header, effort: Effort, rules: &Rules) -> StampSubject {
    StampSubject {
        network: rules.network,
        audience: *header.topic.0.as_bytes(),
        content: header.content_id.0,
        time: header.time,
        effort,
    }
}
