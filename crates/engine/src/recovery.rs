//! Restoring a member from its log and its journal.

use jurat_council::Genesis;
use jurat_crypto::{Digest, Seed};
use jurat_member::{Core, Keys, Limits, Record, RecoverError, Start, State};
use jurat_store::Recovered;
use tracing::{info, warn};

use crate::{Clock, StoredLedger};

/// Logs a warning if opening the journal has dropped an unfinished write.
pub fn tell_torn_tail(recovered: &Recovered) {
    if let Some(torn) = &recovered.torn_tail {
        // The write was never synced, so nobody was told that it succeeded.
        warn!(path = %torn.path.display(), offset = torn.offset, "dropped an unfinished write at the journal's end");
    }
}

/// Restores a member from the state that was stored with its log, and from its journal's records.
pub fn recover(
    genesis: Genesis,
    limits: Limits,
    seed: Seed,
    ledger: StoredLedger,
    state: Option<State>,
    records: Vec<Record>,
    clock: &Clock,
) -> Result<Core<StoredLedger>, RecoverError> {
    let replayed = records.len();
    let start = Start { now: clock.now(), entropy: Some(Digest::from_bytes(rand::random())) };
    let core = Core::recover(genesis, limits, &Keys { seed }, ledger, state, records, start)?;
    info!(
        log_size = core.view().head.0.value(),
        replayed,
        sequence = core.replica().executed().0,
        "recovered"
    );
    if let Some(trouble) = core.clock_problem() {
        warn!("{trouble}");
    }
    Ok(core)
}
