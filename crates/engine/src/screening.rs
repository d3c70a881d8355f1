//! Screening of clients' entries before any signature is checked: by writer, allowance, stamp and free disk.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, Hashcash as _, TapeHash, leading_zero_bits};
use jurat_member::{AdmissionPolicy, Denial, Screened};
use jurat_trust::{WriterMode, quota::QuotaAccount, stamp_preimage};
use tokio::time::Instant;

use crate::{Handle, Stopping, disk_space::DiskSpace, ledger::starts_of, unix_millis};

/// The result of screening a request.
pub(crate) struct Passage<'a> {
    /// The entries that passed.
    pub(crate) entries: Vec<EntryBytes>,
    /// The others, each with its position in the request.
    pub(crate) denials: Vec<(usize, Denial)>,
    /// Must be held until the core has the entries.
    pub(crate) under_way: Option<UnderWay<'a>>,
    /// The time at which to answer, if nothing passed.
    pub(crate) turn: Option<Instant>,
}

/// Counts strangers' bytes on their way to the core, so that simultaneous requests don't all get the lowest price.
pub(crate) struct UnderWay<'a>(&'a AtomicU64, u64);

impl Drop for UnderWay<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Relaxed);
    }
}

/// Returns the number of zero bits that a nonce pays for a request with these entries.
pub(crate) fn paid_by(nonce: u64, leaves: &[Digest]) -> u32 {
    leading_zero_bits(&TapeHash::DEFAULT_V1.digest(&stamp_preimage(leaves, nonce))).value().into()
}

/// Returns the zero bits that `bytes` cost after `taken`. The first half of the allowance is free. Then a byte costs one
/// attempt, and twice as many with each further eighth.
fn price(allowance: u64, taken: u64, bytes: u64) -> u32 {
    let above = |eighths: u64| (taken + bytes).saturating_sub(allowance / 8 * eighths).min(bytes);
    (above(4) + above(5) + 2 * above(6) + 4 * above(7)).next_power_of_two().ilog2()
}

fn size_of<'a>(entries: impl IntoIterator<Item = &'a EntryBytes>) -> u64 {
    entries.into_iter().map(|entry| entry.0.len() as u64).sum()
}

fn of_strangers(entries: &[EntryBytes], verdicts: &[Screened]) -> u64 {
    let theirs =
        entries.iter().zip(verdicts).filter(|(_, verdict)| **verdict == Ok(Some(QuotaAccount::Strangers)));
    size_of(theirs.map(|(entry, _)| entry))
}

impl Handle {
    /// Screens the new entries of a request whose stamp has `paid` zero bits.
    pub(crate) async fn screen(&self, entries: Vec<EntryBytes>, paid: u32) -> Result<Passage<'_>, Stopping> {
        let (admission_policy, disk) = self.entrance.look();
        let bytes = size_of(&entries);
        let shortage = self.shortage(disk, bytes);
        if admission_policy.payers().policy.mode == WriterMode::Open && shortage.is_none() {
            return Ok(Passage { entries, denials: Vec::new(), under_way: None, turn: None });
        }

        let (entries, mut verdicts) = self.find_payers(&admission_policy, entries).await?;
        for verdict in &mut verdicts {
            if let (Ok(_), Some(denial @ Denial::DiskFull))
            | (Ok(Some(QuotaAccount::Strangers)), Some(denial)) = (&*verdict, &shortage)
            {
                *verdict = Err(denial.clone());
            }
        }
        let under_way = self.collect_price(&admission_policy, of_strangers(&entries, &verdicts), paid);
        let under_way = under_way.map_err(|denial| verdicts.fill(Err(denial))).ok();

        let mut passed = Vec::with_capacity(entries.len());
        let mut denials = Vec::new();
        for (position, (entry, verdict)) in entries.into_iter().zip(verdicts).enumerate() {
            match verdict {
                Ok(_) => passed.push(entry),
                Err(denial) => denials.push((position, denial)),
            }
        }
        self.entrance.denied.fetch_add(denials.len() as u64, Relaxed);
        let turn = passed.is_empty().then(|| self.entrance.refusal_time(bytes));
        Ok(Passage { entries: passed, denials, under_way, turn })
    }

    /// Returns the refusal that the disk calls for. Accepted entries may go below the floor, where the pause then
    /// shows the operator why nothing more is accepted.
    fn shortage(&self, disk: Option<DiskSpace>, bytes: u64) -> Option<Denial> {
        let disk = disk?.after(bytes);
        if self.entrance.is_paused() || disk.free < disk.floor / 4 * 3 {
            return Some(Denial::DiskFull);
        }
        (disk.free < disk.reserve).then_some(Denial::DiskLow)
    }

    fn collect_price(
        &self,
        admission_policy: &AdmissionPolicy,
        bytes: u64,
        paid: u32,
    ) -> Result<UnderWay<'_>, Denial> {
        let ahead = self.entrance.under_way.fetch_add(bytes, Relaxed);
        let under_way = UnderWay(&self.entrance.under_way, bytes);
        if bytes == 0 {
            return Ok(under_way);
        }

        let taken = admission_policy.taken(QuotaAccount::Strangers, unix_millis()) + ahead;
        let price = price(admission_policy.payers().allowance(QuotaAccount::Strangers), taken, bytes);
        if paid < price { Err(Denial::Unpaid(price)) } else { Ok(under_way) }
    }

    async fn find_payers(
        &self,
        admission_policy: &Arc<AdmissionPolicy>,
        entries: Vec<EntryBytes>,
    ) -> Result<(Vec<EntryBytes>, Vec<Screened>), Stopping> {
        if let Some(verdicts) = self.find_payers_quickly(admission_policy, &entries) {
            return Ok((entries, verdicts));
        }

        let turn = self.turns.take(&entries).await;
        let admission_policy = admission_policy.clone();
        let admission = self.admission.clone();
        let found = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let search = |term, limit| starts_of(&admission.reader, term, limit);
            let seen = admission.registry.for_admission().read();
            let verdicts = admission_policy.screen(&entries, &seen.registry, &search, unix_millis());
            (entries, verdicts)
        });
        found.await.map_err(|_| Stopping)
    }

    /// Returns `None` if the work is too much for a thread that serves sockets.
    fn find_payers_quickly(
        &self,
        admission_policy: &AdmissionPolicy,
        entries: &[EntryBytes],
    ) -> Option<Vec<Screened>> {
        let seen = self
            .registry
            .for_admission()
            .glance()
            .filter(|seen| seen.registry.time() >= admission_policy.payers().as_of)?;
        let is_quick = entries.iter().all(|entry| admission_policy.is_quick(entry, &seen.registry));
        is_quick.then(|| admission_policy.screen(entries, &seen.registry, &|_, _| Vec::new(), unix_millis()))
    }
}

#[cfg(test)]
mod tests {
    use super::price;

    #[test]
    fn the_first_half_is_free_and_then_the_price_doubles_with_each_eighth() {
        let prices = [0, 1, 2, 3, 4, 5, 6, 7].map(|eighths| price(8 << 10, eighths << 10, 1 << 10));
        assert_eq!(prices, [0, 0, 0, 0, 10, 11, 12, 13]);
        assert_eq!(price(8 << 10, 0, 8 << 10), 14, "one large request saves nothing");
        assert_eq!(price(u64::MAX, 1 << 40, 1 << 20), 0);
    }
}
