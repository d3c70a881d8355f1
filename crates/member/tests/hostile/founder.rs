//! A newcomer copies the solo log of a hostile founder, and is invited to its council.

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, CouncilHistory};
use jurat_crypto::Digest;
use jurat_log::{Erasure, LeafIndex, Tombstone, UnixMillis, leaf_hash, node_hash};
use jurat_member::ProvenErasures;
use jurat_member::{Core, Event, Frame, Keys, Ledger as _, Limits, Record, Start};
use jurat_pbft::{
    Batch, BatchTime, CommitProof, Message, Now, Phase, ReplicaId, RequestDigest, Sequence, View, Vote,
};
use jurat_trust::RulesVersion;

use crate::hostile::{
    ledger::MemoryLedger,
    net::{START, attestation},
    support,
    tombstones::checkpoint,
};

const FOUNDER: ReplicaId = ReplicaId(0);
const NOW: Now = Now { elapsed: 0, wall: BatchTime(START) };

fn solo() -> CouncilHistory {
    CouncilHistory::new(support::genesis(1).with_rules_version(RulesVersion::FIFTH)).unwrap()
}

fn invitation() -> CouncilChange {
    let solo = solo();
    let newcomers = [2, 3, 4].map(|member| support::newcomer(&solo, member));
    support::signed(&solo, CouncilChange::invitation(solo.epoch(), UnixMillis(7), newcomers), 1)
}

struct Newcomer {
    core: Core<MemoryLedger>,
    journal: Vec<Record>,
    halt: Option<String>,
}

impl Newcomer {
    fn start(journal: Vec<Record>) -> Self {
        let (genesis, keys) = (solo().genesis().clone(), Keys { seed: support::seed(2) });
        let core = Core::recover(
            genesis,
            Limits::default(),
            &keys,
            MemoryLedger::new(),
            None,
            journal.clone(),
            Start::without_roll_call(NOW),
        );
        let mut newcomer = Self { core: core.unwrap(), journal, halt: None };
        newcomer.step(Event::Up(FOUNDER));
        newcomer
    }

    fn step(&mut self, event: Event) {
        self.core.step(NOW, event);
        let effects = self.core.take_effects();
        self.journal.extend(effects.records);
        self.halt = self.halt.take().or_else(|| effects.halt.map(|halt| halt.to_string()));
    }

    fn size(&self) -> u64 {
        self.core.ledger().head().0.value()
    }

    fn learn_decision(&mut self, sequence: u64, time: u64, leaf: Digest) {
        let batch = Batch { time: BatchTime(time), requests: vec![RequestDigest(leaf)] };
        let vote =
            Vote { phase: Phase::Commit, view: View(0), sequence: Sequence(sequence), batch: batch.digest() };
        let commits = [(FOUNDER, support::sign(solo().council(), FOUNDER, vote).1)].into();
        let proof = CommitProof { view: vote.view, sequence: vote.sequence, batch: vote.batch, commits };
        self.step(Event::Frame(FOUNDER, Frame::Consensus(Message::Decided(batch, proof))));
    }

    /// Hands over the first entry as erased. The decision is only in a made-up tree, which so many members cosign.
    fn get_false_stand_in(&mut self, history: &CouncilHistory, cosigners: u8) {
        let entry = attestation(1, 10);
        let tombstone = Tombstone::of(LeafIndex::default(), &entry.bytes().0).unwrap();
        let decision = Erasure { proposal: Digest::of(b"proposal"), tombstone };
        let note = checkpoint(node_hash(entry.leaf(), &leaf_hash(&decision.encode())), cosigners);
        let stand_in = EntryBytes(decision.logged_at(LeafIndex::new(1).unwrap()).encode().into());
        let proven = ProvenErasures {
            history: EntryBytes(history.encode().into()),
            checkpoint: note,
            erased: vec![(stand_in, vec![*entry.leaf()])],
        };

        self.learn_decision(1, START, *entry.leaf());
        self.step(Event::Frame(FOUNDER, Frame::ProvenErasures(proven)));
    }

    /// Hands over the batch with the invitation, and returns the reason for which the newcomer halts.
    fn refusal_of_seat(&mut self, sequence: u64, time: u64) -> String {
        let entry = EntryBytes(invitation().to_entry().unwrap().encode().into());
        self.learn_decision(sequence, time, leaf_hash(&entry.0));
        self.step(Event::Frame(FOUNDER, Frame::Entries(vec![entry])));
        self.halt.take().unwrap_or_default()
    }
}

#[test]
fn a_newcomer_demands_the_decision_of_an_erasure_even_after_a_restart() {
    let mut first = Newcomer::start(Vec::new());
    first.get_false_stand_in(&solo(), 1);
    let mut restarted = Newcomer::start(first.journal.clone());

    for newcomer in [&mut first, &mut restarted] {
        assert_eq!(newcomer.size(), 1);
        let refusal = newcomer.refusal_of_seat(2, START + 1);
        assert!(refusal.contains("erased without a decision"), "{refusal}");
    }
}

#[test]
fn a_newcomer_takes_no_erasure_from_a_council_that_only_the_founder_has_shown_it() {
    let mut grown = solo();
    grown.push(support::step(&grown, invitation(), 1, 1)).unwrap();

    let mut newcomer = Newcomer::start(Vec::new());
    newcomer.get_false_stand_in(&grown, 4);
    assert_eq!((newcomer.size(), newcomer.core.counters().bad_entries), (0, 1));
}

#[test]
fn a_newcomer_refuses_an_invitation_that_is_dated_in_the_future() {
    let refusal = Newcomer::start(Vec::new()).refusal_of_seat(1, START + 3_600_000);
    assert!(refusal.contains("in the future"), "{refusal}");
}
