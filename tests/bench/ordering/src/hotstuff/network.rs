//! The messages of `hotstuff_rs` on the common links, with two measures in the library's favour.
//!
//! - Its poller and its sync server loop without a pause, which would take the cores from the other replicas.
//!   The port makes both sleep.
//! - A replica that sees a view's votes or certificate before the proposal loses that view or its block, and
//!   needs a timeout or a sync. The port holds such messages back until the proposal has arrived.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::Duration,
};

use borsh::{BorshDeserialize as _, BorshSerialize as _};
use hotstuff_rs::{
    hotstuff::messages::HotStuffMessage,
    networking::{
        messages::{Message, ProgressMessage},
        network::Network,
    },
    pacemaker::messages::{AdvanceView, PacemakerMessage, ProgressCertificate},
    types::{crypto_primitives::VerifyingKey, update_sets::ValidatorSetUpdates, validator_set::ValidatorSet},
};

use super::store::Store;
use crate::{
    REPLICAS, Result,
    node::{Inbox, Node},
    or_exit,
};

/// Time for which the sync server sleeps after an advertisement.
const PAUSE: Duration = Duration::from_millis(250);

/// A message with its sender.
type Mail = (usize, Message);

/// One replica's access to the links.
#[derive(Clone)]
pub struct Port {
    node: Arc<Node>,
    keys: [VerifyingKey; REPLICAS],
    store: Store,
    sorter: Arc<Mutex<Sorter>>,
    sorted: Arc<Mutex<mpsc::Receiver<Mail>>>,
}

impl Port {
    pub fn new(node: Arc<Node>, keys: [VerifyingKey; REPLICAS], store: Store) -> Self {
        let (output, queue) = mpsc::channel();
        let sorter = Sorter { proposed: BTreeSet::new(), held: BTreeMap::new(), output };
        let port =
            Self { node, keys, store, sorter: Arc::new(sorter.into()), sorted: Arc::new(queue.into()) };
        port.node.set_inbox(port.clone());
        port
    }

    /// Sends a message to some replicas, which may include this one.
    fn transmit(&self, to: &[usize], message: Message) {
        self.node.send(to.iter().copied(), 0, or_exit(message.try_to_vec()));
        if to.contains(&self.node.index) {
            or_exit(self.sorter.lock()).push((self.node.index, message));
        }
    }

    fn dispatch(&self, to: Vec<usize>, message: Message) {
        match message {
            Message::ProgressMessage(ProgressMessage::HotStuffMessage(HotStuffMessage::PhaseVote(_))) => {
                let port = self.clone();
                self.store.sync(move || port.transmit(&to, message));
            }
            // Only the sync server's thread sends these.
            Message::ProgressMessage(ProgressMessage::BlockSyncAdvertiseMessage(_)) => {
                self.transmit(&to, message);
                thread::sleep(PAUSE);
            }
            _ => self.transmit(&to, message),
        }
    }
}

impl Inbox for Port {
    fn message(&self, from: usize, _: u8, bytes: Vec<u8>) -> Result<()> {
        let message = Message::try_from_slice(&bytes)?;
        or_exit(self.sorter.lock()).push((from, message));
        Ok(())
    }
}

impl Network for Port {
    // The validators never change, and all of them are connected.
    fn init_validator_set(&mut self, _: ValidatorSet) {}
    fn update_validator_set(&mut self, _: ValidatorSetUpdates) {}

    fn broadcast(&mut self, message: Message) {
        self.dispatch((0..REPLICAS).collect(), message);
    }

    fn send(&mut self, peer: VerifyingKey, message: Message) {
        self.dispatch((0..REPLICAS).filter(|index| self.keys[*index] == peer).collect(), message);
    }

    fn recv(&mut self) -> Option<(VerifyingKey, Message)> {
        let (from, message) = or_exit(self.sorted.lock()).recv().ok()?;
        Some((self.keys[from], message))
    }
}

/// Puts the votes and certificates of each view behind its proposal.
struct Sorter {
    /// Views whose proposals have arrived.
    proposed: BTreeSet<u64>,
    held: BTreeMap<u64, Vec<Mail>>,
    output: mpsc::Sender<Mail>,
}

impl Sorter {
    fn push(&mut self, mail: Mail) {
        let Message::ProgressMessage(message) = &mail.1 else { return or_exit(self.output.send(mail)) };
        match message {
            ProgressMessage::HotStuffMessage(HotStuffMessage::Proposal(proposal)) => {
                self.proposed.insert(proposal.view.int());
                or_exit(self.output.send(mail));
            }
            ProgressMessage::HotStuffMessage(HotStuffMessage::PhaseVote(vote)) => {
                self.held.entry(vote.view.int()).or_default().push(mail);
            }
            ProgressMessage::PacemakerMessage(PacemakerMessage::AdvanceView(AdvanceView {
                progress_certificate: ProgressCertificate::PhaseCertificate(certificate),
            })) => self.held.entry(certificate.view.int()).or_default().push(mail),
            _ => or_exit(self.output.send(mail)),
        }
        while let Some(oldest) = self.held.first_entry().filter(|view| self.proposed.contains(view.key())) {
            for mail in oldest.remove() {
                or_exit(self.output.send(mail));
            }
        }
    }
}
