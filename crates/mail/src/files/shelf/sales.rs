//! The room that sources buy for their files.

use jurat_bulletin::{Effort, EffortRule, Load, price};
use jurat_crypto::Digest;

use super::{ACCOUNT_ROOM, Account, BlobStore, FileId, FileRecord, IDLE_LIFE, Origin};
use crate::files::{NotPaid, Payment};

/// The node for which a source hands a file in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Addressee {
    /// The member that takes the upload.
    Host,
    /// A guest, with its address if its confirmation is to end the file.
    Guest(Option<Digest>),
}

impl BlobStore {
    /// Returns true if an upload needs no payment. A file for a guest needs one even if another member has offered it,
    /// since that member may have asked to keep it for a minute only.
    #[must_use]
    pub fn is_paid(&self, id: &FileId, to: Addressee) -> bool {
        let Addressee::Guest(guest) = to else { return self.shows(id) };
        self.upload_for_guest(id).is_some_and(|record| record.letter.is_none() || record.letter == guest)
    }

    fn upload_for_guest(&self, id: &FileId) -> Option<FileRecord> {
        self.record(id).filter(|record| {
            self.shows(id) && matches!(record.origin, Origin::Upload { for_guest: true, .. })
        })
    }

    /// Returns the effort that each stamp for a source's file must show. It rises with the room that the files of
    /// sources take, this one included.
    pub fn price(&self, id: &FileId, least: Effort, rule: EffortRule) -> Result<Effort, NotPaid> {
        if FileId::new(id.signer, self.max_file).is_none_or(|largest| id.chunks > largest.chunks) {
            return Err(NotPaid::TooLong(self.max_file));
        }
        let used = usize::try_from(self.used_with(Account::Sources, id)).map_err(|_| NotPaid::Full)?;
        let quota = usize::try_from(self.units_of(ACCOUNT_ROOM)).map_err(|_| NotPaid::Full)?;
        if used > quota {
            return Err(NotPaid::Full);
        }
        Ok(price(least, rule, &[Load { used, quota }], 0))
    }

    /// Admits a source's file whose payment was [checked](Payment::check), unless the price has risen since.
    pub fn sell(
        &mut self,
        payment: &Payment,
        least: Effort,
        rule: EffortRule,
        to: Addressee,
        now: u32,
    ) -> Result<(), NotPaid> {
        let id = payment.id;
        if self.is_paid(&id, to) {
            return Ok(());
        }
        if self.spent.get(&id).is_some_and(|spent| payment.time.0 <= *spent) {
            return Err(NotPaid::NotNow);
        }
        let price = self.price(&id, least, rule)?;
        if payment.effort < price {
            return Err(NotPaid::Cheap(price.amount()));
        }

        // A payment must not let one guest end a file that is kept for somebody else.
        let kept = self.record(&id).filter(|_| self.shows(&id));
        let letter = match to {
            Addressee::Guest(guest) if kept.is_none_or(|kept| kept.letter == guest) => guest,
            _ => None,
        };
        let origin = Origin::Upload { paid: payment.time.0, for_guest: to != Addressee::Host };
        let record = FileRecord::new(origin, Account::Sources, now.saturating_add(IDLE_LIFE));
        self.insert(id, FileRecord { letter, ..record });
        self.advance(&id, self.next_chunk(&id).unwrap_or(0), now);
        Ok(())
    }
}
