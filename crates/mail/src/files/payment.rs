//! The work with which a source pays for the room of a file, before it sends any of it.
//!
//! A payment has one stamp for each unit of the file. A single large stamp would often take several times its
//! average, and could show no progress.

use jurat_bulletin::{Effort, Rules, StampSubject, UnixSeconds, WorkDone};
use jurat_crypto::{ByteReader, Digest, EquihashSolution, VerifyingKey, WorkFunction};

use super::FileId;

/// Time within which a payment must be handed in, in seconds.
pub(super) const PAYMENT_LIFE: u32 = 24 * 3600;

/// The reason for refusing a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotPaid {
    /// The file is longer than the node's limit.
    #[error("the file has more than {0} bytes")]
    TooLong(u64),
    /// The room for the files of sources is used up.
    #[error("this node has no room for the file until its reader saves or erases others")]
    Full,
    /// The price is higher.
    #[error("each stamp must show effort {0}")]
    Cheap(u32),
    /// The payment is too old, too far ahead, or was used before.
    #[error("the payment has expired, is dated ahead, or was used before")]
    NotNow,
    /// A stamp is missing or wrong.
    #[error("the payment does not show the work that it promises")]
    NoWork,
}

/// Stamps for one file to one node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Payment {
    pub(super) id: FileId,
    to: VerifyingKey,
    pub(super) time: UnixSeconds,
    pub(super) effort: Effort,
}

impl Payment {
    /// Describes the payment that is to be made.
    #[must_use]
    pub const fn new(id: FileId, to: VerifyingKey, time: UnixSeconds, effort: Effort) -> Self {
        Self { id, to, time, effort }
    }

    /// Returns the subject of each stamp.
    pub fn subjects(&self, rules: &Rules) -> impl Iterator<Item = StampSubject> {
        let FileId { signer, chunks } = self.id;
        (0..self.id.units()).map(move |unit| StampSubject {
            network: rules.network,
            audience: *self.to.as_bytes(),
            content: Digest::of_parts(&[
                b"jurat/v1/file-payment\n",
                &signer,
                &chunks.to_be_bytes(),
                &unit.to_be_bytes(),
            ]),
            time: self.time,
            effort: self.effort,
        })
    }

    /// Encodes the payment with the stamps for its [`subjects`](Self::subjects).
    #[must_use]
    pub fn encode(&self, stamps: &[WorkDone]) -> Vec<u8> {
        let mut bytes = [self.time.0.to_be_bytes(), self.effort.amount().to_be_bytes()].concat();
        for stamp in stamps {
            // The search only tries nonces of four bytes.
            bytes.extend(stamp.nonce.to_be_bytes().last_chunk::<4>().into_iter().flatten());
            bytes.extend(stamp.proof.iter().flat_map(EquihashSolution::to_bytes));
        }
        bytes
    }

    /// Decodes a payment and checks its work. Each stamp that is looked at, but the last, has cost at least `price`.
    pub fn check(
        bytes: &[u8],
        id: FileId,
        to: VerifyingKey,
        price: Effort,
        rules: &Rules,
        now: UnixSeconds,
    ) -> Result<Self, NotPaid> {
        let mut reader = ByteReader(bytes);
        let (time, effort) = reader.u32().zip(reader.u32()).ok_or(NotPaid::NoWork)?;
        let payment = Self::new(id, to, UnixSeconds(time), Effort::new(effort));
        if time.saturating_add(PAYMENT_LIFE) < now.0 || time > now.0.saturating_add(rules.ahead) {
            return Err(NotPaid::NotNow);
        }
        if payment.effort < price {
            return Err(NotPaid::Cheap(price.amount()));
        }

        let checked = payment.subjects(rules).try_for_each(|subject| {
            let nonce = reader.u32()?;
            let solution = match rules.work.function {
                WorkFunction::Equihash => {
                    Some(EquihashSolution::from_bytes(reader.bytes(EquihashSolution::BYTES)?).ok()?)
                }
                WorkFunction::Tape(_) => None,
            };
            subject.is_stamped(nonce, solution, &rules.work).then_some(())
        });
        checked.and(reader.end()).map(|()| payment).ok_or(NotPaid::NoWork)
    }
}
