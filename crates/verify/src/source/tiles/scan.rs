//! One pass over a log's entries. Indexes know a key only together with its name, and can leave entries out.

use std::{
    sync::{Mutex, PoisonError, mpsc},
    thread,
};

use jurat_crypto::VerifyingKey;
use jurat_log::{Attestation, Entry, Redaction, TILE_WIDTH, key_and_payload, redaction::may_have_redactions};
use jurat_os::descriptors::concurrency;

use crate::{Failure, source::tiles::OpenedLog};

/// Maximum number of bundles that are fetched and checked at a time.
const MAX_READERS: usize = 8;
/// Number of bundles for which another reader is worth the tiles that it fetches to start.
const BUNDLES_PER_READER: usize = 8;

/// Visits each entry from an index on, in order, after checking it against the checkpoint.
pub fn each_entry(
    log: &mut OpenedLog,
    from: u64,
    mut visit: impl FnMut(u64, &[u8]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let width = TILE_WIDTH as u64;
    let bundles = from / width..log.bundles();
    let others = bundles.clone().step_by(BUNDLES_PER_READER).take(concurrency(MAX_READERS)).skip(1);
    let mut others = others.map(|_| log.reopen()).collect::<Result<Vec<_>, _>>()?;
    let stride = others.len() + 1;
    let is_of_council = may_have_redactions(&log.checkpoint);

    let readers: Vec<_> = others.iter_mut().chain([log]).map(Mutex::new).collect();
    let read =
        |turn: usize, bundle| readers[turn].lock().unwrap_or_else(PoisonError::into_inner).bundle(bundle);

    thread::scope(|scope| {
        let mut queues = Vec::new();
        for turn in 0..stride {
            let (sender, receiver) = mpsc::sync_channel(0);
            let mut share = bundles.clone().skip(turn).step_by(stride);
            let read_ahead = move || share.all(|bundle| sender.send(read(turn, bundle)).is_ok());
            let _ = thread::Builder::new().spawn_scoped(scope, read_ahead);
            queues.push(receiver);
        }

        for (bundle, (turn, queue)) in bundles.clone().zip(queues.iter().enumerate().cycle()) {
            // A queue is closed if the system has refused its thread.
            let entries = queue.recv().unwrap_or_else(|_| read(turn, bundle))?;
            for (index, entry) in (bundle * width..).zip(entries).filter(|(index, _)| *index >= from) {
                // In another program's log, anybody may log bytes that look like a stand-in.
                if is_of_council || Redaction::decode(&entry).is_none() {
                    visit(index, &entry)?;
                }
            }
        }
        Ok(())
    })
}

/// Decodes an entry if it is an attestation by this key, under any name.
pub(crate) fn signed_by(key: &VerifyingKey, entry: &[u8]) -> Option<Attestation> {
    key_and_payload(entry).filter(|(signer, _)| *signer == key.as_bytes())?;
    match Entry::decode(entry) {
        Ok(Entry::Attestation(attestation)) => Some(attestation),
        _ => None,
    }
}
