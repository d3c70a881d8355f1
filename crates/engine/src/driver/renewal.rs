//! Fresh cosignatures on the replicated size while the copy is down. The core renews only that of its whole log.

use jurat_crypto::{KeyUse, Seed, SigningKey, Vkey};
use jurat_log::{Checkpoint, Cosignature, Note, UnixSeconds};
use jurat_member::{Core, Ledger as _};
use tokio::sync::oneshot;

use crate::{StoredLedger, replication::Replication};

/// Age at which the served cosignature is renewed, in seconds.
const INTERVAL: u64 = 300;

/// The renewal of a solo node's cosignature.
pub(super) struct Renewal {
    key: SigningKey,
    /// The next date, which may be used once the journal has it.
    date: Option<(u64, oneshot::Receiver<()>)>,
}

impl Renewal {
    pub(super) fn new(seed: &Seed) -> Self {
        Self { key: seed.signing_key(KeyUse::Cosign), date: None }
    }

    /// Begins or completes a renewal, if one is due. `now` is in seconds since the Unix epoch. Returns a sender to notify
    /// once the journal is durable.
    pub(super) fn advance(
        &mut self,
        core: &mut Core<StoredLedger>,
        replication: &Replication,
        now: u64,
    ) -> Option<oneshot::Sender<()>> {
        if replication.outage().is_none() {
            self.date = None;
            return None;
        }
        let (size, served) = core.ledger().reader().latest_checkpoint().ok()??;
        let mut state = replication.state();
        if !state.is_confirmed || state.checkpoints.is_empty() || size != state.replicated {
            return None;
        }
        let own = core.history().seats().find(|seat| *seat.member.cosign.key() == self.key.verifying_key());
        let own = own?.member.cosign.clone();

        if let Some((date, _)) = self.date.take_if(|(_, journaled)| journaled.try_recv().is_ok()) {
            // A date states that no larger tree has an earlier one, so the waiting checkpoints get it too.
            for (note, _) in state.checkpoints.values_mut() {
                *note = self.cosign(note, &own, date)?.into();
            }
            state.refreshed = Some((size, self.cosign(&served, &own, date)?));
            return None;
        }
        if self.date.is_some() || now < date_of(&served, &own)? + INTERVAL {
            return None;
        }
        let (size, root) = core.ledger().head();
        let (durable, journaled) = oneshot::channel();
        self.date = Some((core.date_again(size, root, now)?, journaled));
        Some(durable)
    }

    /// Replaces this node's cosignature in a note.
    fn cosign(&self, note: &str, own: &Vkey, date: u64) -> Option<String> {
        let note = Note::parse(note.as_bytes()).ok()?;
        let checkpoint = Checkpoint::parse(note.text()).ok()?;
        let fresh = Cosignature::sign(&checkpoint, &self.key, UnixSeconds::new(date).ok()?);

        let others = note.signatures().iter().filter(|line| !line.is_by(own)).cloned();
        let mut lines = others.chain([fresh.to_line(own.name().clone(), self.key.verifying_key())]);
        let mut renewed = Note::new(note.text().clone(), lines.next()?);
        for line in lines {
            renewed.add(line).ok()?;
        }
        Some(renewed.to_string())
    }
}

/// Returns the date of a key's cosignature in a note. A successor has none on its predecessor's last checkpoint.
fn date_of(note: &str, key: &Vkey) -> Option<u64> {
    let note = Note::parse(note.as_bytes()).ok()?;
    let line = note.signatures().iter().find(|line| line.is_by(key))?;
    Some(Cosignature::from_bytes(line.bytes())?.time().value())
}
