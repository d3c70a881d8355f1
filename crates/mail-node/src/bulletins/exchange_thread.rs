//! The thread that checks bulletins, stores them and passes them on.
//!
//! It takes all waiting jobs together, and they share one sync of the disk. Readers wait for the sync too: everything
//! they see is durable.

use std::{
    collections::BTreeSet,
    io,
    sync::{Arc, PoisonError, atomic::Ordering::Relaxed},
};

use jurat_crypto::VerifyingKey;
use jurat_engine::{Clock, Commitments};
use jurat_log::PrivateCommitment;
use jurat_mail::{BulletinEffects, BulletinExchange, FileMessage, GateRow, MailRow, RecordChange, Stretch};
use jurat_member::Frame;
use jurat_pbft::{Epoch, Now, Recipient};
use jurat_store::{BulletinStore, BulletinStoreError};
use tokio::sync::oneshot;
use tracing::{error, warn};

use super::{
    Bulletins, NodeRole, OwnerAnswer,
    council_price::CouncilPrice,
    fresh_entropy, gaps,
    owner_answers::not_erased,
    peers::MailPeers,
    queue::Job,
    reader_requests::ReaderAnswer,
    refusal::OwnerRefusal,
    rows::{self, changes},
    secret_files::SecretFiles,
    storage_keys::StorageKeys,
    streams::Streams,
    transfers::Transfers,
};

/// Maximum number of commitments that wait for a quorum, or for a synchronous copy. Mail and gates repeat the others.
const MAX_UNSUBMITTED: usize = 256;

/// State of the thread that keeps the bulletins.
pub(super) struct ExchangeThread {
    pub(super) bulletins: Arc<Bulletins>,
    pub(super) name: String,
    pub(super) own: VerifyingKey,
    pub(super) prekeys: SecretFiles,
    /// The numbers of this node's secrets among those files.
    pub(super) stored_secrets: BTreeSet<u32>,
    /// Earliest elapsed time of the next attempt to erase one, in milliseconds.
    pub(super) erase_at: u64,
    pub(super) storage_keys: StorageKeys,
    pub(super) store: BulletinStore,
    pub(super) clock: Clock,
    pub(super) peers: MailPeers,
    /// The epoch up to which the council's history was checked for gaps.
    pub(super) checked_epoch: Option<Epoch>,
    pub(super) commitments: Commitments,
    /// Commitments that wait for a quorum, or for a synchronous copy.
    pub(super) unsubmitted: Vec<PrivateCommitment>,
    pub(super) standing: NodeRole,
    pub(super) transfers: Transfers,
    pub(super) council_price: Option<CouncilPrice>,
    pub(super) streams: Streams,
}

/// An answer that waits until its job's effects are durable. It gets the error of a storage key that wasn't replaced.
type Reply = Box<dyn FnOnce(Option<&io::Error>)>;

fn reply<T: 'static>(asker: oneshot::Sender<T>, answer: T) -> Reply {
    Box::new(move |_| drop(asker.send(answer)))
}

impl ExchangeThread {
    /// Works until the queue is stopped. A failure of the disk stops the node.
    pub(super) fn run(mut self) {
        let ended = self.serve();
        self.bulletins.queue.stop();
        self.streams.end();
        if let Err(error) = ended {
            error!(%error, "bulletins can't be stored: this node stops");
            self.standing.report_disk_failure(error.to_string());
        }
    }

    fn serve(&mut self) -> Result<(), BulletinStoreError> {
        let mut deadline = 0;
        while let Some(jobs) = self.bulletins.queue.take(self.clock.instant(deadline)) {
            deadline = self.turn(jobs, self.now())?;
        }
        Ok(())
    }

    /// Returns the time without a jump of the clock, which would make all mail and prekeys expire.
    fn now(&self) -> Now {
        let Some(member) = self.standing.member() else { return self.clock.now() };
        let (mut now, jump) = member.read_clock();
        now.wall.0 = now.wall.0.saturating_sub(jump.map_or(0, |jump| jump.ahead));
        now
    }

    /// Does jobs and whatever is due, syncs, and answers. Returns the elapsed time at which more is due.
    fn turn(&mut self, jobs: Vec<Job>, now: Now) -> Result<u64, BulletinStoreError> {
        let bulletins = self.bulletins.clone();
        let price =
            self.council_price.as_mut().and_then(|price| price.changed(&bulletins.rules.work, now.elapsed));
        let mut exchange = bulletins.exchange.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(price) = price {
            exchange.board_mut().ask_at_least(price);
        }
        self.prepare(&jobs, &mut exchange, now);
        let replies: Vec<Reply> =
            jobs.into_iter().filter_map(|job| self.work(job, &mut exchange, now)).collect();

        let has_more = self.follow_log(&mut exchange, now);
        let renewed = self.storage_keys.renew(&mut exchange, now);
        exchange.repeat_orders(|order| matches!(self.commitments.place_of(order), Ok(None)), now);
        exchange.wake(now);
        let deadline = if has_more { now.elapsed } else { exchange.next_wake(now) };
        if exchange.confirm_files(|id| bulletins.files.have(id) == Some(id.chunks()), now) {
            bulletins.changed.send_replace(());
        }

        let mut effects = exchange.take_effects();
        let mut records = exchange.take_record_changes();
        records.extend(
            exchange.take_notice_changes().into_iter().map(|(name, row)| ((rows::NOTICE, name), row)),
        );
        self.make_durable(&effects, &records)?;
        self.erase_prekeys(&exchange, now);
        self.transfers.tend(&bulletins.files, &exchange, &mut effects, now);
        drop(exchange);

        let key_error = renewed.and(self.storage_keys.erase_former()).err();
        if let Some(error) = &key_error {
            warn!(%error, "the storage key can't be replaced; this is tried again");
        }
        self.tell(effects);
        for reply in replies {
            reply(key_error.as_ref());
        }
        Ok(deadline)
    }

    /// Brings the members, guests and keys up to date.
    fn prepare(&mut self, jobs: &[Job], exchange: &mut BulletinExchange, now: Now) {
        self.peers.update_council(&self.standing, &self.name, exchange, now);
        exchange.set_left(self.standing.is_former_member(&self.own));
        exchange.set_log_stalled(self.standing.guest().is_some_and(|guest| guest.stall().is_some()));
        if self.bulletins.is_rolled_back.swap(false, Relaxed) {
            exchange.note_lost_store(now);
        }
        let history = self.standing.history();
        let checked = self.checked_epoch.replace(history.epoch());
        if checked != Some(history.epoch()) {
            gaps::detect_in_history(&history, checked.unwrap_or(history.epoch()), &self.own, exchange, now);
        }
        // The owner must not post to a guest that has just been revoked.
        let owner_asks = jobs.iter().any(|job| matches!(job, Job::Owner(..) | Job::Reader(..)));
        self.peers.update_guests(&self.standing, owner_asks, exchange, now);
        self.publish_theft_alarms();

        exchange.renew_entropy(fresh_entropy());
        // The very first jobs may already need a prekey.
        self.publish_prekey(exchange, now);
        exchange.expel(|key| self.has_left(key), now);
    }

    fn work(&mut self, job: Job, exchange: &mut BulletinExchange, now: Now) -> Option<Reply> {
        match job {
            Job::Post(posting, trust, asker) => {
                return Some(reply(asker, exchange.post(&posting, trust, now)));
            }
            Job::Message(message, asker) => {
                return Some(reply(asker, exchange.receive_message(&message, now)));
            }
            // The owner has been told that the request failed, and may repeat it.
            Job::Owner(_, _, asker) if asker.is_closed() => {}
            Job::Reader(request, asker) => {
                let answer = self.answer_reader(request, exchange, now);
                return Some(reply(
                    asker,
                    answer.map_err(OwnerRefusal::Other).unwrap_or_else(ReaderAnswer::Refused),
                ));
            }
            Job::Owner(request, staged, asker) => {
                exchange.renew_entropy(fresh_entropy());
                let erases = request.erases(exchange.mail().read_life() == 0);
                let answer = self.answer_owner(request, staged.map(|staged| *staged), exchange, now);
                let has_erased = erases && !matches!(answer, OwnerAnswer::Refused(_));
                return Some(Box::new(move |key_error| {
                    let _ = asker.send(key_error.filter(|_| has_erased).map_or(answer, not_erased));
                }));
            }
            Job::Call(call) => {
                let answer = call(exchange, now);
                return Some(Box::new(move |_| answer()));
            }
            Job::Heard(member, message, bytes) => match FileMessage::of(&message) {
                Some(message) => self.transfers.hear(&self.bulletins.files, exchange, member, message, now),
                None => exchange.receive(member, message, bytes, now),
            },
            Job::Linked(member, is_up) => {
                self.transfers.reset(member);
                if is_up {
                    exchange.up(member, now);
                } else {
                    exchange.down(member, now);
                }
            }
            Job::Subscribe(topics, reader, last, asker) => {
                let stream = self.streams.open(exchange.board_mut(), topics, reader, last);
                if let Err(Some(unwanted)) = asker.send(stream) {
                    self.streams.close(exchange.board_mut(), unwanted.id);
                }
            }
            Job::Unsubscribe(id) => self.streams.close(exchange.board_mut(), id),
        }
        None
    }

    fn make_durable(
        &self,
        effects: &BulletinEffects,
        records: &[RecordChange],
    ) -> Result<(), BulletinStoreError> {
        let changes = changes(effects, records);
        if changes.stored.is_empty() && changes.removed.is_empty() && changes.mail.is_empty() {
            return Ok(());
        }
        self.store.change(&changes)?;
        self.bulletins.stored.send_replace(());
        // Public metrics count only syncs for bulletins, so strangers learn nothing about mail and gates.
        let is_public = !changes.stored.is_empty() || !changes.removed.is_empty();
        self.bulletins.syncs.fetch_add(is_public.into(), Relaxed);
        self.bulletins.private_syncs.fetch_add((!changes.mail.is_empty()).into(), Relaxed);
        let is_news = effects.mail.iter().any(|(row, _)| matches!(row, MailRow::Kept(_) | MailRow::Sent(_)))
            || effects.gates.iter().any(|(row, _)| matches!(row, GateRow::Note(_) | GateRow::Read(_)))
            // These records have the gaps, and the notices of other nodes' gaps.
            || records.iter().any(|((kind, _), _)| *kind != rows::NOTICE);
        if is_news {
            self.bulletins.changed.send_replace(());
        }
        Ok(())
    }

    /// Reads further in the log for entries that concern gates. Returns true if there is more to read.
    fn follow_log(&self, exchange: &mut BulletinExchange, now: Now) -> bool {
        let read = |from| self.commitments.read(from).map(|(commitments, end)| Stretch { commitments, end });
        exchange.follow_log(read, now).unwrap_or_else(|error| {
            // The driver stops the node if its log can't be read.
            warn!(%error, "the log can't be read for gates");
            false
        })
    }

    /// Submits commitments once there is a quorum. A member that alone waited for one would show that in its status.
    fn submit(&mut self, mut order: Vec<PrivateCommitment>) {
        order.retain(|commitment| !self.unsubmitted.contains(commitment));
        self.unsubmitted.append(&mut order);
        if self
            .standing
            .member()
            .is_none_or(|member| member.detail().status.has_quorum && member.copy_outage().is_none())
        {
            self.commitments.submit(self.unsubmitted.drain(..));
        }
        self.unsubmitted.truncate(MAX_UNSUBMITTED);
    }

    fn tell(&mut self, effects: BulletinEffects) {
        let BulletinEffects { persist, order, deliver, send, .. } = effects;
        self.submit(order);
        for (place, subscribers) in deliver {
            if let Some(posting) = persist.get(place) {
                let missed = self.streams.deliver(posting, &subscribers);
                self.bulletins.missed.fetch_add(missed, Relaxed);
            }
        }
        for posting in persist {
            self.streams.remember(posting);
        }
        self.bulletins.streams.store(self.streams.len() as u64, Relaxed);
        let Some(own) = self.standing.member() else { return };
        for (member, message) in send {
            own.peers.send(Recipient::One(member), &Frame::Mail(message.to_payload()));
        }
    }
}
