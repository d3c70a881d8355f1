//! The price of a source's file, and its payment.

use jurat_api::UploadTermsJson;
use jurat_bulletin::{Effort, UnixSeconds};
use jurat_crypto::VerifyingKey;
use jurat_mail::{FileId, Payment};

use super::{FileError, offset, write_chunks};
use crate::bulletins::{Bulletins, seconds};

impl Bulletins {
    /// Returns the least effort of a stamp, if this node takes the files of sources for an address.
    fn upload_price(&self, to: &VerifyingKey) -> Option<Effort> {
        let exchange = self.read();
        if let Some((_, _, least)) = exchange.guest_terms(to.as_bytes(), self.clock.now()) {
            // The file takes this member's room, which a guest can't sell for less.
            return Some(least.max(exchange.mail().least_price()));
        }
        exchange.mail().message_terms(UnixSeconds(self.second()))?;
        (*to == self.files.own).then(|| exchange.mail().least_price())
    }

    /// Returns the next step of an upload. A file that would find no room is refused here, before any work is done.
    pub(crate) fn upload_terms(&self, to: &VerifyingKey, id: &FileId) -> Result<UploadTermsJson, FileError> {
        let least = self.upload_price(to).ok_or(FileError::Unknown)?;
        let addressee = self.read().addressee(to, id);
        let shelf = self.files.shelf();
        if let Some(have) = shelf.next_chunk(id).filter(|_| shelf.is_paid(id, addressee)) {
            return Ok(UploadTermsJson::Have(have));
        }
        let price = shelf.price(id, least, self.rules.work.rule)?;
        self.files.check_space(offset(id.chunks()))?;
        Ok(UploadTermsJson::Effort(price.amount()))
    }

    /// Takes the payment for a file, durably. Returns the number of chunks that are here.
    pub(crate) fn take_payment(
        &self,
        to: &VerifyingKey,
        id: &FileId,
        payment: &[u8],
    ) -> Result<u32, FileError> {
        self.try_payment(to, id, payment).inspect_err(|error| self.files.count_refusal(error.reason()))
    }

    fn try_payment(&self, to: &VerifyingKey, id: &FileId, payment: &[u8]) -> Result<u32, FileError> {
        let price = match self.upload_terms(to, id)? {
            UploadTermsJson::Have(have) => return Ok(have),
            UploadTermsJson::Effort(price) => Effort::new(price),
        };
        let now = self.second();
        // A payment that named a guest would buy the room of every member.
        let payment = Payment::check(payment, *id, self.files.own, price, &self.rules, UnixSeconds(now))?;
        let least = self.upload_price(to).ok_or(FileError::Unknown)?;
        let addressee = self.read().addressee(to, id);

        let mut shelf = self.files.shelf();
        shelf.sell(&payment, least, self.rules.work.rule, addressee, now)?;
        // A record without any file would count as a payment that is spent.
        if shelf.have(id) == Some(0) {
            write_chunks(&self.files.path(id, "part"), 0, &[])?;
        }
        self.files.store_record(&shelf, id)?;
        shelf.next_chunk(id).ok_or(FileError::Unknown)
    }

    /// Takes chunks from anybody. Returns the number of chunks that are here.
    pub(crate) fn take_chunks(&self, id: &FileId, from: u32, chunks: &[u8]) -> Result<u32, FileError> {
        self.files.hand_in(id, from, chunks, self.second())
    }

    /// Returns the calendar time, in seconds since the Unix epoch.
    pub(crate) fn second(&self) -> u32 {
        seconds(self.clock.now())
    }
}
