//! Sealed files on their way between a guest and a member, a few chunks at a time.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use jurat_client::Line;
use jurat_codec::EntryBytes;
use jurat_crypto::VerifyingKey;
use jurat_mail::{FileId, GuestRequest, Offer};
use tokio::{task::spawn_blocking, time::Instant};

use super::{
    contacts::VisitError,
    courier::{Courier, failed},
};
use crate::{
    bulletins::{files::Files, seconds},
    http::guests::MAX_CHUNKS,
};

/// Time for which other couriers leave a file to the one that has moved a part of it.
const LEASE: Duration = Duration::from_secs(10);
/// Time after which another courier takes a file over in any case, since a member may only pretend to make progress.
const LONGEST_LEASE: Duration = Duration::from_mins(10);
/// A request that takes less than this may have twice the chunks next time.
const QUICK: Duration = Duration::from_secs(3);
/// Longest pause before a file that made no progress is tried again.
const LONGEST_PAUSE: Duration = Duration::from_mins(5);

/// The courier that moves each file, so that the file crosses the guest's line only once.
#[derive(Debug, Default)]
pub(super) struct Leases(Mutex<BTreeMap<FileId, Lease>>);

#[derive(Debug)]
struct Lease {
    url: String,
    start: Instant,
    end: Instant,
}

impl Leases {
    /// Sets the time for which a courier has a file. Returns false if another one has it.
    fn set(&self, id: FileId, url: &str, time: Duration) -> bool {
        let mut leases = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        leases.retain(|_, lease| lease.end > now);
        let fresh = || Lease { url: url.into(), start: now, end: now };
        let lease = leases.entry(id).or_insert_with(fresh);
        if lease.url != url {
            if now < lease.start + LONGEST_LEASE {
                return false;
            }
            *lease = fresh();
        }
        lease.end = now + time;
        true
    }
}

/// One courier's progress with files.
#[derive(Debug, Default)]
pub(super) struct FileProgress {
    /// The number of chunks that the member has of each offered file.
    handed: BTreeMap<FileId, u32>,
    /// The time of the next attempt, and the last pause, for each file that made no progress.
    stalled: BTreeMap<FileId, (Instant, Duration)>,
    /// Number of chunks for the next request; 0 stands for 1.
    chunks: u32,
}

enum FileJob {
    Upload(Offer),
    /// Fetch the chunks from this one on.
    Download(u32),
}

impl Courier {
    /// Tries to move a part of one file. Returns false if no file is due.
    pub(super) async fn move_files(&mut self, member: &VerifyingKey) -> Result<bool, VisitError> {
        let Some((id, job)) = self.next_job().await? else { return Ok(false) };
        let count = self.transfers.chunks.max(1);
        let start = Instant::now();
        let moved = match job {
            FileJob::Upload(offer) => self.upload(member, offer, count).await,
            FileJob::Download(from) => self.download(member, id, from, count).await,
        };

        let transfers = &mut self.transfers;
        let is_quick = moved.is_ok() && start.elapsed() < QUICK;
        transfers.chunks = if is_quick && Line::to(&self.url) == Line::Internet {
            (count * 2).min(MAX_CHUNKS)
        } else {
            count / 2
        };
        if moved == Ok(true) {
            transfers.stalled.remove(&id);
        } else {
            let pause = transfers
                .stalled
                .get(&id)
                .map_or(Duration::from_millis(500), |(_, pause)| *pause * 3 / 2)
                .min(LONGEST_PAUSE);
            transfers.stalled.insert(id, (Instant::now() + pause, pause));
            self.guest.leases.set(id, &self.url, Duration::ZERO);
        }
        moved.map(|_| true)
    }

    async fn next_job(&mut self) -> Result<Option<(FileId, FileJob)>, VisitError> {
        let (offers, missing) = self.with_files(|files| (files.offers(), files.missing())).await?;
        let FileProgress { handed, stalled, .. } = &mut self.transfers;
        handed.retain(|id, _| offers.iter().any(|offer| offer.id == *id));
        let uploads = offers
            .into_iter()
            .filter(|offer| handed.get(&offer.id).is_none_or(|have| *have < offer.id.chunks()));
        let downloads = missing.into_iter().map(|(id, have)| (id, FileJob::Download(have)));
        let mut jobs: Vec<_> =
            uploads.map(|offer| (offer.id, FileJob::Upload(offer))).chain(downloads).collect();
        stalled.retain(|id, _| jobs.iter().any(|(file, _)| file == id));

        jobs.retain(|(id, _)| stalled.get(id).is_none_or(|(due, _)| *due <= Instant::now()));
        jobs.sort_by_key(|(id, _)| id.chunks());
        let lease = Line::to(&self.url).extend(LEASE, 0);
        Ok(jobs.into_iter().find(|(id, _)| self.guest.leases.set(*id, &self.url, lease)))
    }

    /// Hands over the next chunks, or asks where to begin. Returns true if that led further.
    async fn upload(&mut self, member: &VerifyingKey, offer: Offer, count: u32) -> Result<bool, VisitError> {
        let known = self.transfers.handed.get(&offer.id).copied();
        let chunks = match known {
            Some(from) => {
                self.with_files(move |files| files.read(&offer.id, from, count)).await?.map_err(failed)?
            }
            None => None,
        };
        let errand = GuestRequest::Upload {
            offer,
            from: known.unwrap_or(0),
            chunks: EntryBytes(chunks.unwrap_or_default().into()),
        };
        let have: Option<u32> = self.send(member, &errand).await?;

        self.transfers.handed.extend(have.map(|have| (offer.id, have)));
        if have == Some(offer.id.chunks()) {
            self.bulletins.call(move |exchange, _| exchange.has_uploaded(&offer.id)).await;
        }
        Ok(have > known)
    }

    /// Fetches the next chunks. Returns true if any were genuine and new.
    async fn download(
        &self,
        member: &VerifyingKey,
        id: FileId,
        from: u32,
        count: u32,
    ) -> Result<bool, VisitError> {
        let chunks: EntryBytes = self.send(member, &GuestRequest::Download { id, from, count }).await?;
        let now = seconds(self.guest.clock.now());
        let have = self.with_files(move |files| files.append(&id, from, &chunks.0, now)).await?;
        Ok(have.map_err(failed)? > from)
    }

    async fn with_files<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Files) -> T + Send + 'static,
    ) -> Result<T, VisitError> {
        let files = self.bulletins.files.clone();
        spawn_blocking(move || work(&files)).await.map_err(failed)
    }
}
