//! Clients: they submit entries, keep receipts, and ask another member when one does not answer.

use jurat_codec::EntryBytes;
use jurat_crypto::Digest;
use jurat_log::Entry;
use jurat_member::{CheckedEntry, Event, check_entries};
use rand::{SeedableRng as _, rngs::StdRng};

use super::{
    operations::other_entry,
    process::{Ack, Setting},
    schedule::Happening,
    world::World,
};
use crate::Attestor;

/// Time that a client waits for a receipt before it asks another member, in milliseconds.
pub(super) const PATIENCE: u64 = 4_000;
/// Time until a client tries another member if one can't be reached, in milliseconds.
const RETRY: u64 = 200;

struct Client {
    entry: CheckedEntry,
    /// The digest of the attested file; `None` for entries that are not attestations.
    file: Option<Digest>,
    /// The member that the client asks now.
    via: usize,
    leaves: bool,
    /// Time at which an honest member confirmed that it had accepted the entry.
    promised: Option<u64>,
    /// True if the client has its receipt, which may be that of a refusal.
    is_answered: bool,
    /// Number of times that the client has asked.
    asks: u32,
}

/// All clients. Each has one entry.
pub(super) struct Clients {
    clients: Vec<Client>,
}

impl Clients {
    pub(super) fn new(setting: &Setting) -> Self {
        let plan = &setting.plan;
        let attestor = Attestor::named("client.example/ana");
        let client = |submission: &super::plan::Submission| {
            let name = format!("{}-{}.txt", plan.seed, submission.entry);
            let other = other_entry(setting, submission.entry);
            let file = other.is_none().then(|| Digest::of(name.as_bytes()));
            let entry = other.unwrap_or_else(|| Entry::Attestation(attestor.attest(&name)));
            let entry = EntryBytes(entry.encode().into());
            let network = setting.genesis.network();
            let checked = check_entries(
                vec![entry],
                network,
                StdRng::seed_from_u64(0),
                &mut jurat_crypto::KeyCache::new(),
            )
            .pop();
            let entry = checked.expect("one verdict").expect("a client's entry holds");
            Client {
                entry,
                file,
                via: submission.via,
                leaves: submission.leaves,
                promised: None,
                is_answered: false,
                asks: 0,
            }
        };
        let clients = plan.submissions.iter().map(client).collect();
        Self { clients }
    }

    /// Returns the entries that must be in the log in the end.
    pub(super) fn promised(&self) -> Vec<Digest> {
        self.promised_since().map(|(leaf, _)| leaf).collect()
    }

    /// Returns the entries that must be in the log in the end, with the times of the promises.
    pub(super) fn promised_since(&self) -> impl Iterator<Item = (Digest, u64)> {
        self.clients.iter().filter_map(|client| Some((*client.entry.leaf(), client.promised?)))
    }

    /// Voids the promises without receipts, which a lost disk may have held. Their clients ask again.
    pub(super) fn forget_promises(&mut self) {
        self.clients
            .iter_mut()
            .filter(|client| !client.is_answered)
            .for_each(|client| client.promised = None);
    }

    /// Number of clients that are waiting for a receipt.
    pub(super) fn waiting(&self) -> usize {
        self.clients.iter().filter(|client| client.is_waiting()).count()
    }

    /// Returns the clients that are waiting at a member, each with the leaf hash and the file's digest.
    pub(super) fn waiting_at(&self, process: usize) -> Vec<(Ack, Digest, Option<Digest>)> {
        let at = self.clients.iter().enumerate().filter(|(_, client)| client.asks > 0 && !client.is_answered);
        at.filter(|(_, client)| client.via == process)
            .map(|(i, client)| (i, *client.entry.leaf(), client.file))
            .collect()
    }

    pub(super) fn has_receipt(&mut self, client: Ack) {
        self.clients[client].is_answered = true;
    }
}

impl Client {
    const fn is_waiting(&self) -> bool {
        let left = self.leaves && self.promised.is_some();
        !self.is_answered && !left
    }
}

impl World {
    /// Lets a client ask: first the member that it knows, then the others in turn.
    pub(super) fn submit(&mut self, i: usize) {
        let members = self.setting.plan.members;
        let client = &mut self.clients.clients[i];
        if !client.is_waiting() {
            return;
        }
        if client.asks > 0 {
            client.via = (client.via + 1) % members;
        }
        client.asks += 1;
        let (via, entry) = (client.via, client.entry.clone());
        let process = &self.processes[via];
        let takes = process.paused_until <= self.now
            && process.core().is_some_and(|core| core.view().accepts_entries);
        if takes {
            self.trace.note(self.now, || format!("client {i} asks member {via}"));
            self.step(via, Event::Submitted(vec![entry]), vec![i]);
            self.after(PATIENCE, Happening::Submit(i));
        } else {
            self.after(RETRY, Happening::Submit(i));
        }
    }

    /// Tells a client that a member has accepted its entry, which is now in the journal.
    pub(super) fn acknowledged(&mut self, p: usize, i: Ack) {
        if self.setting.is_honest(self.processes[p].member) {
            self.clients.clients[i].promised.get_or_insert(self.now);
        }
        // An entry that is already in the log gets its receipt at once.
        self.hand_out_receipts(p);
    }
}
