//! Recovery from a long journal.

use std::{path::Path, sync::Arc, thread};

use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{KeyUse, Seed};
use jurat_engine::StoredLedger;
use jurat_log::Origin;
use jurat_member::{Core, Keys, Limits, Record, Start};
use jurat_pbft::{Batch, CommitProof, Council, Now, Phase, ReplicaId, Sequence, Statement as _, View, Vote};
use jurat_store::{DataDir, LogStore, MemFs};

/// Decisions that were not stored with the log when the member went down.
const DECISIONS: u64 = 20_000;
/// A main thread has 8 MiB of stack, part of which the rest of the node uses.
const STACK_BYTES: usize = 512 << 10;

/// A restart executes the journal's decisions one after the other: the stack doesn't grow with it.
#[test]
fn a_long_journal_is_executed_on_a_short_stack() {
    let recovered = thread::Builder::new().stack_size(STACK_BYTES).spawn(|| {
        let origin = Origin::new("example.com/council").unwrap();
        let seeds = [1, 2, 3, 4].map(|byte| Seed::from_bytes([byte; 32]));
        let member = |(place, seed)| {
            Member::of_seed(MemberName::new(format!("node-{place}")).unwrap(), &origin, seed).unwrap()
        };
        let members = (1..).zip(&seeds).map(member).collect();
        let genesis =
            Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), members).unwrap();
        let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), genesis.network()).unwrap();
        let ledger = StoredLedger::new(LogStore::open(&dir).unwrap().0).unwrap();
        let keys = Keys { seed: seeds[0].clone() };
        let council = genesis.council().unwrap();
        let journal = (1..=DECISIONS).map(|sequence| {
            let signers = if sequence == 1 { &seeds[..3] } else { &[] };
            Record::Consensus(decided(Sequence(sequence), &council, signers))
        });
        let core = Core::recover(
            genesis,
            Limits::default(),
            &keys,
            ledger,
            None,
            journal,
            Start::without_roll_call(Now::default()),
        );
        let mut core = core.unwrap();
        // The journal had no checkpoints, so these votes are new and must not be sent without a record.
        let records = core.take_effects().records;
        assert!(
            records
                .iter()
                .all(|record| matches!(record, Record::Consensus(jurat_pbft::Record::Checkpoint(..))))
        );
        assert_eq!(records.len() as u64, DECISIONS / Limits::default().consensus.checkpoint_interval);
        core.replica().executed()
    });
    assert_eq!(recovered.unwrap().join().unwrap(), Sequence(DECISIONS));
}

/// A member verifies only the first proof in its journal, to recognise that of another network.
fn decided(sequence: Sequence, council: &Council, signers: &[Seed]) -> jurat_pbft::Record {
    let batch = Batch::null();
    let vote = Vote { phase: Phase::Commit, view: View(0), sequence, batch: batch.digest() };
    let commit = |(id, seed): (u16, &Seed)| {
        let mut body =
            [&council.epoch().0.to_be_bytes()[..], council.digest().as_bytes(), &id.to_be_bytes()].concat();
        vote.layout(&mut body);
        (ReplicaId(id), vote.domain().sign(&seed.signing_key(KeyUse::Vote), council.network(), &body))
    };
    let commits = (0..).zip(signers).map(commit).collect();
    jurat_pbft::Record::Decided(batch, CommitProof { view: vote.view, sequence, batch: vote.batch, commits })
}
