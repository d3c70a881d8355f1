//! Restores bulletins, mail and gates from the disk, and starts their thread.

use std::{
    sync::{Arc, Mutex, OnceLock, RwLock, Weak, atomic::AtomicU64},
    thread::JoinHandle,
};

use jurat_bulletin::{BoardLimits, BulletinKey, Effort, Header, Posting, Refusal, Rules};
use jurat_config::{
    DataError, MailConfig,
    mail_files::{
        GapMark, PREKEYS, STORAGE_KEYS, make_private_dir, make_private_file, mark_if_lost, private_dir,
    },
};
use jurat_crypto::{Digest, SealingKey, SigningKey};
use jurat_engine::Clock;
use jurat_http::ListenError;
use jurat_mail::{BulletinExchange, PersistedPosting, StorageKey};
use jurat_store::{BulletinChanges, BulletinStore, BulletinStoreError, DataDir};
use tokio::sync::watch;
use tracing::{error, info, warn};

use super::{
    Bulletins, ExchangeThread, NodeRole,
    answers::AnswerCache,
    council_price::CouncilPrice,
    files::Files,
    fresh_entropy,
    peers::MailPeers,
    queue::Queue,
    rows::{self, Row, changes, row_of},
    seconds,
    secret_files::SecretFiles,
    storage_keys::StorageKeys,
    streams::Streams,
    transfers::Transfers,
};

/// The reason why a node's mail can't start.
#[derive(Debug, thiserror::Error)]
pub enum MailStartError {
    /// The settings, the stored mail or its keys can't be used.
    #[error(transparent)]
    Data(#[from] DataError),
    /// The owner's port can't be opened.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The thread can't be started.
    #[error("can't start a thread: {0}")]
    Thread(#[from] std::io::Error),
}

impl From<BulletinStoreError> for MailStartError {
    fn from(error: BulletinStoreError) -> Self {
        Self::Data(error.into())
    }
}

impl Bulletins {
    /// Restores everything stored that has not expired, and starts the thread.
    pub fn start(
        dir: &DataDir,
        (rules, limits, mail): (Rules, BoardLimits, &MailConfig),
        (name, key): (String, SigningKey),
        standing: NodeRole,
    ) -> Result<(Arc<Self>, JoinHandle<()>), MailStartError> {
        let clock = standing.clock();
        let mark = mark_if_lost(dir)?;
        let store = BulletinStore::open(dir)?;
        make_private_file(&BulletinStore::path(dir))
            .map_err(|error| DataError::Owner { path: BulletinStore::path(dir), error })?;

        let mut exchange = BulletinExchange::new(rules, limits, key.clone(), fresh_entropy());
        exchange.limit_messages(mail.from_anybody);
        exchange.price_messages(mail.effort.map_or_else(|| rules.work.message_price(), Effort::new));
        exchange.keep_read(mail.keep_read_days.saturating_mul(24 * 3600));
        exchange.tell_when_read(mail.read_receipts);

        let own = key.verifying_key();
        let private = private_dir(dir.path());
        let unusable = |error| DataError::Owner { path: private.clone(), error };
        make_private_dir(&private).map_err(unusable)?;
        let prekeys = SecretFiles::open(&private, PREKEYS, &key).map_err(unusable)?;
        let storage_keys =
            StorageKeys::new(SecretFiles::open(&private, STORAGE_KEYS, &key).map_err(unusable)?);

        let mut peers = MailPeers::default();
        peers.update_council(&standing, &name, &mut exchange, clock.now());
        let mut notices = Vec::new();
        store.read_mail(|name, row| match *name {
            [rows::NOTICE, ..] => notices.push(row.to_vec()),
            [kind, subject @ ..] => exchange.restore_record((kind, Digest::from_bytes(subject)), row),
        })?;
        exchange.restore_notices(&notices);
        peers.update_guests(&standing, true, &mut exchange, clock.now());

        let mut streams = Streams::default();
        let restored = restore(&mut exchange, &store, &clock)?;
        for posting in restored.iter().cloned() {
            streams.remember(posting);
        }
        let restored = restored.len();
        let now = seconds(clock.now());
        let secrets = prekeys.read(|_| true).map_err(unusable)?;
        let stored_secrets = secrets.iter().map(|(number, _)| *number).collect();
        for (until, secret) in secrets {
            exchange.restore_secret(SealingKey::from_bytes(&secret), until);
        }
        restore_mail(&mut exchange, &store, storage_keys.read(now).map_err(unusable)?, &mark, &clock)?;
        info!(bulletins = restored, "bulletins are back");

        let max_file = u64::from(mail.file_mib.get()) << 20;
        let files = Arc::new(Files::open(dir.path(), &key, max_file, now).map_err(unusable)?);
        if standing.guest().is_some() {
            files.work_as_guest();
        }

        let bulletins = Arc::new(Self {
            rules,
            files,
            exchange: RwLock::new(exchange),
            answers: AnswerCache::default(),
            clock,
            queue: Queue::default(),
            patience: dir.write_monitor(),
            member: if let NodeRole::Member(member) = &standing {
                Arc::downgrade(member)
            } else {
                Weak::new()
            },
            node_alarms: OnceLock::new(),
            is_rolled_back: false.into(),
            theft_alarms: Mutex::default(),
            streams: AtomicU64::default(),
            missed: AtomicU64::default(),
            syncs: AtomicU64::default(),
            private_syncs: AtomicU64::default(),
            changed: watch::Sender::default(),
            stored: watch::Sender::default(),
        });
        let state = ExchangeThread {
            bulletins: bulletins.clone(),
            name,
            own,
            prekeys,
            stored_secrets,
            erase_at: 0,
            storage_keys,
            store,
            clock,
            peers,
            checked_epoch: None,
            commitments: standing.commitments(),
            unsubmitted: Vec::new(),
            transfers: Transfers::default(),
            council_price: standing.member().map(|member| CouncilPrice::new(member.registry.clone())),
            standing,
            streams,
        };
        state.publish_theft_alarms();
        let thread = std::thread::Builder::new().name("bulletins".into()).spawn(|| state.run())?;
        Ok((bulletins, thread))
    }
}

/// Restores bulletins that have not expired, oldest first, and removes the others from the disk.
fn restore(
    exchange: &mut BulletinExchange,
    store: &BulletinStore,
    clock: &Clock,
) -> Result<Vec<PersistedPosting>, BulletinStoreError> {
    let (now, mut over, mut restored) = (clock.now(), Vec::new(), Vec::new());
    store.read(|name, posting| match exchange.restore(now, posting) {
        Ok(()) => restored.extend(Posting::decode(posting).ok().map(|decoded| {
            let Header { topic, time, content_id: content, .. } = *decoded.bulletin.header();
            PersistedPosting { key: BulletinKey { topic, time, content }, bytes: posting.into() }
        })),
        Err(Refusal::Expired { .. }) => over.push(*name),
        Err(refusal) => {
            warn!(%refusal, "a stored bulletin is not one any more");
            over.push(*name);
        }
    })?;
    if !over.is_empty() {
        store.change(&BulletinChanges { removed: over, ..BulletinChanges::default() })?;
    }
    restored.sort_by_key(|posting| posting.key.time);
    Ok(restored)
}

/// Restores mail and gates, records a gap if there is one, and removes expired rows from the disk.
fn restore_mail(
    exchange: &mut BulletinExchange,
    store: &BulletinStore,
    (keys, is_new_key): (Vec<StorageKey>, bool),
    mark: &GapMark,
    clock: &Clock,
) -> Result<(), DataError> {
    let (mut mail, mut gates) = (Vec::new(), Vec::new());
    store.read_mail(|name, value| match row_of(name) {
        Some(Row::Mail(row)) => mail.push((row, value.to_vec())),
        Some(Row::Gate(row)) => gates.push((row, value.to_vec())),
        None => {}
    })?;
    exchange.restore_storage_keys(&keys);
    let letters = exchange.restore_mail_rows(clock.now(), mail);
    let unreadable = exchange.restore_gates(clock.now(), keys, gates);
    if letters + unreadable > 0 {
        error!(
            letters,
            gates = unreadable,
            "some stored messages or gates can't be read; if data/owner does not belong to this directory, \
             restore the right one, else have this node removed from its gates and invited again"
        );
    }
    // Unreadable rows stay on the disk, so only the start that replaces the keys reports them.
    if mark.is_set() || is_new_key && unreadable > 0 {
        exchange.note_lost_store(clock.now());
    }

    let effects = exchange.take_effects();
    store.change(&changes(&effects, &exchange.take_record_changes()))?;
    mark.clear()
}
