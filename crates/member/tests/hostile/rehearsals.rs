//! A member that lags behind two replacements has a single source for the rest of its epoch.

use jurat_codec::EntryBytes;
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{
    BatchStamp, Checkpoint, Cosignature, Erasure, LeafIndex, Note, SubjectRoot, Tombstone, TreeSize,
    UnixMillis, UnixSeconds, leaf_hash, node_hash,
};
use jurat_member::ProvenErasures;
use jurat_member::{
    Core, DecidedBatch, Event, Frame, Keys, Ledger as _, Limits, OtherHistory, Record, RehearsalProgress,
    Start, records_for_rejoin,
};
use jurat_pbft::{Batch, Epoch, Message, ReplicaId, RequestDigest, Sequence};
use jurat_trust::RevocationTerms;

use crate::hostile::{
    admission::operation_in,
    forged_past::{LAGGARD, Scene, TRAITOR, altered_entry, founded, sign_batch},
    ledger::MemoryLedger,
    net::{START, attestation},
    old_keys::replacement,
    support,
    twins::World,
};

impl Scene {
    /// Returns the true entries in batches that lead to the link as well, although the first one is backdated.
    fn backdated(&self) -> Vec<DecidedBatch> {
        let mut batches = self.batches.clone();
        let DecidedBatch { mut batch, proof, entries } = batches[0].clone();
        batch.time.0 -= 100;
        batches[0] = sign_batch(founded().council(), proof.sequence, batch, entries);
        batches
    }

    /// Returns a forged batch with the sequence and the time of a true one.
    fn in_place_of(&self, place: usize, entries: Vec<EntryBytes>) -> DecidedBatch {
        let DecidedBatch { batch, proof, .. } = &self.batches[place];
        let requests = entries.iter().map(|entry| RequestDigest(leaf_hash(&entry.0))).collect();
        sign_batch(founded().council(), proof.sequence, Batch { time: batch.time, requests }, entries)
    }

    /// Returns batches that lead to the link as well, although the third has the entries of the first two.
    fn postponed(&self) -> Vec<DecidedBatch> {
        let logged = || vec![attestation(0, 10).bytes().clone()];
        let late = self.batches[..3].iter().flat_map(|decided| decided.entries.clone()).collect();
        let first = [logged(), logged(), late].into_iter().enumerate();
        first
            .map(|(place, entries)| self.in_place_of(place, entries))
            .chain(self.batches[3..].to_vec())
            .collect()
    }

    fn set_room(&mut self, room: usize) {
        self.world.processes.get_mut(&LAGGARD).unwrap().core.ledger_mut().room = room;
    }

    /// Restarts the laggard with less memory than the digests or the entries of its missing batches take.
    fn with_little_memory() -> Self {
        let mut scene = Self::new();
        let limits = Limits { max_waiting_bytes: 1_000, ..Limits::default() };
        let (keys, now) = (Keys { seed: support::seed(LAGGARD as u8 + 1) }, scene.world.clock());
        let process = scene.world.processes.get_mut(&LAGGARD).unwrap();
        let (ledger, journal) = (MemoryLedger::new(), process.journal.clone());
        process.core = Core::recover(
            support::genesis(4),
            limits,
            &keys,
            ledger,
            None,
            journal,
            Start::without_roll_call(now),
        )
        .unwrap();
        scene
    }
}

#[test]
fn a_member_that_lags_alone_takes_no_batch_times_from_a_single_source() {
    for lags_alone in [true, false] {
        let mut scene = Scene::new();
        scene.give(&scene.history.clone());
        if !lags_alone {
            scene.report_lag(4);
        }
        scene.offer_source(TRAITOR);
        scene.send(TRAITOR, Frame::Batches(scene.backdated()));
        assert_eq!(scene.laggard().replica().confirmed() == Sequence(1), lags_alone);
        scene.assert_catches_up();
    }
}

#[test]
fn the_traitors_claim_to_lag_makes_no_retired_member_a_source() {
    for lags_alone in [true, false] {
        let mut scene = Scene::new();
        scene.give(&scene.history.clone());
        scene.report_lag(TRAITOR);
        if !lags_alone {
            scene.report_lag(4);
        }
        scene.offer_source(1);
        scene.send(1, Frame::Batches(scene.batches.clone()));
        assert_eq!(scene.laggard().history().epoch() == Epoch(0), lags_alone);
    }
}

#[test]
fn a_link_makes_nobody_a_single_source_while_the_known_members_suffice() {
    let mut world = World::founded(5);
    world.cut(LAGGARD);
    for member in [0, 1, 2, 4] {
        world.step(LAGGARD, Event::Down(ReplicaId(member)));
    }
    let founded = world.history(TRAITOR);
    world.start(5, 5, Vec::new());
    world.connect(&[5], &[0, 1, 2, 4]);
    world.change(TRAITOR, &support::signed(&founded, support::replace(&founded, 0, 6), 4));
    world.log(TRAITOR, 1);

    let link = world.history(TRAITOR).steps()[0].link.clone();
    world.step(LAGGARD, Event::Frame(ReplicaId(TRAITOR), Frame::Consensus(Message::Epoch(link))));
    for (member, epoch) in [(TRAITOR, 0), (1, 1)] {
        world.connect(&[LAGGARD], &[member]);
        world.run(10_000);
        assert_eq!(world.history(LAGGARD).epoch(), Epoch(epoch));
    }
}

#[test]
fn a_step_lets_a_rehearsal_exceed_the_limit_that_holds_for_a_link() {
    let mut scene = Scene::with_little_memory();
    scene.send_links();
    scene.world.connect(&[LAGGARD], &[TRAITOR]);
    scene.world.run(10_000);
    assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
    assert!(scene.laggard().counters().overflowed_entries > 0 && scene.laggard().needs_newer_history());

    scene.give(&scene.history.clone());
    scene.report_lag(4);
    scene.world.run(10_000);
    assert!(scene.laggard().history().continues(&scene.history));
    assert_eq!(scene.laggard().ledger().head(), scene.world.core(TRAITOR).ledger().head());
}

#[test]
fn the_members_supply_the_entries_of_a_rehearsal_whose_source_falls_silent() {
    let mut scene = Scene::with_little_memory();
    scene.world.step(LAGGARD, Event::Up(ReplicaId(TRAITOR)));
    scene.give(&scene.history.clone());
    scene.begin_rehearsal();
    scene.send(TRAITOR, Frame::Batches(scene.backdated()));
    let last = scene.history.steps()[0].link.sequence();
    assert!(scene.laggard().replica().confirmed() == last && scene.laggard().replica().executed() < last);
    scene.assert_catches_up();
}

#[test]
fn proven_batches_outlast_the_arrival_of_a_further_link() {
    let mut scene = Scene::new();
    scene.set_room(2);
    scene.send_link(0);
    scene.offer_source(TRAITOR);
    scene.send(TRAITOR, Frame::Batches(scene.backdated()));
    assert_eq!(scene.laggard().replica().executed(), Sequence(2));

    scene.send_link(1);
    scene.set_room(usize::MAX);
    scene.world.run(1_000);
    assert_eq!(scene.laggard().history().epoch(), Epoch(1));
}

#[test]
fn a_restart_continues_the_rehearsed_batches_and_not_those_of_the_members() {
    for is_compacted in [false, true] {
        let mut scene = Scene::rehearsing();
        scene.set_room(2);
        scene.send(TRAITOR, Frame::Batches(scene.postponed()));
        assert_eq!(scene.laggard().replica().executed(), Sequence(2));

        scene.restart(is_compacted);
        scene.give(&scene.history.clone());
        scene.assert_catches_up();
    }
}

#[test]
fn a_restart_ignores_a_rehearsal_that_is_journaled_in_part() {
    let mut scene = Scene::rehearsing();
    let before = scene.world.processes[&LAGGARD].journal.len();
    scene.send(TRAITOR, Frame::Batches(scene.postponed()));
    let journal = &mut scene.world.processes.get_mut(&LAGGARD).unwrap().journal;
    journal.truncate(before + 2);
    assert!(
        journal[before..].iter().all(|record| matches!(record, Record::Entries(_) | Record::Rehearsed(_)))
    );

    scene.restart(false);
    scene.give(&scene.history.clone());
    scene.assert_catches_up();
}

#[test]
fn a_rehearsal_refuses_a_batch_with_two_costly_operations() {
    for (operations, refused) in [(1, 0), (2, 1)] {
        let mut scene = Scene::rehearsing();
        let (network, key) =
            (scene.laggard().genesis().network(), support::seed(1).signing_key(KeyUse::Link));
        let revocation = |sequence| {
            let act = RevocationTerms::at_once(None, true).revoke(key.verifying_key());
            operation_in(network, "fed:node-1", sequence, act, std::slice::from_ref(&key)).bytes().clone()
        };
        let batch = scene.in_place_of(0, (1..=operations).map(revocation).collect());
        scene.send(TRAITOR, Frame::Batches(vec![batch]));
        assert_eq!(scene.laggard().counters().bad_entries, refused);
    }
}

#[test]
fn a_rehearsal_stops_at_the_batch_that_exceeds_its_memory() {
    let mut scene = Scene::with_little_memory();
    scene.send_links();
    scene.world.step(LAGGARD, Event::Up(ReplicaId(TRAITOR)));
    scene.offer_source(TRAITOR);
    let mut batches = scene.batches.clone();
    batches[2].entries.clear();
    scene.send(TRAITOR, Frame::Batches(batches));
    let counted = scene.laggard().counters();
    assert_eq!((counted.overflowed_entries, counted.bad_entries), (1, 0));
}

/// Returns a stand-in with the proof that the present council has logged its decision after the last step.
fn proven_later(history: &CouncilHistory, erasure: Erasure) -> (EntryBytes, Frame) {
    let earlier = Digest::of(b"the first 64 entries");
    let root = node_hash(&earlier, &leaf_hash(&erasure.encode()));
    let stamp =
        BatchStamp { epoch: history.epoch().0, sequence: 65, time: UnixMillis(START), registry: earlier };
    let (origin, size) = (history.genesis().origin().clone(), TreeSize::new(65).unwrap());
    let checkpoint = Checkpoint::stamped(origin, size, root, stamp, &SubjectRoot::EMPTY);

    let mut lines = history.members_of(history.epoch()).flat_map(|seat| {
        let seed = support::seed(seat.id.0 as u8 + 1);
        let key = seed.signing_key(KeyUse::Cosign);
        let cosignature = Cosignature::sign(&checkpoint, &key, UnixSeconds::new(START / 1000).unwrap());
        [
            checkpoint.to_text().sign(seat.member.log.name().clone(), &seed.signing_key(KeyUse::Log)),
            cosignature.to_line(seat.member.cosign.name().clone(), key.verifying_key()),
        ]
    });
    let mut note = Note::new(checkpoint.to_text(), lines.next().unwrap());
    lines.for_each(|line| note.add(line).unwrap());

    let stand_in = EntryBytes(erasure.logged_at(LeafIndex::new(64).unwrap()).encode().into());
    let note = EntryBytes(note.to_string().into_bytes().into());
    let proven = ProvenErasures {
        history: EntryBytes(history.encode().into()),
        checkpoint: note,
        erased: vec![(stand_in.clone(), vec![earlier])],
    };
    (stand_in, Frame::ProvenErasures(proven))
}

#[test]
fn a_rehearsal_passes_an_entry_that_a_later_epoch_has_erased() {
    let mut scene = Scene::rehearsing();
    let mut batches = scene.batches.clone();
    let tombstone = Tombstone::of(LeafIndex::new(1).unwrap(), &batches[0].entries[0].0).unwrap();
    let erasure = Erasure { proposal: Digest::of(b"proposal"), tombstone };
    let mut other = erasure.clone();
    other.tombstone.length += 1;
    let (stand_in, proof) = proven_later(&scene.history, erasure);
    batches[0].entries = vec![stand_in];

    scene.send(TRAITOR, Frame::Batches(batches));
    scene.send(TRAITOR, proven_later(&scene.history, other).1);
    assert_eq!(scene.laggard().replica().confirmed(), Sequence(1));
    scene.send(TRAITOR, proof);
    assert_eq!((scene.laggard().history().epoch(), scene.laggard().counters().bad_entries), (Epoch(1), 0));
}

#[test]
fn a_stand_in_goes_when_the_council_that_has_proven_it_turns_out_to_be_retired_or_false() {
    for [restarts, is_postponed, is_false] in (0..8).map(|bits| [1, 2, 4].map(|bit| bits & bit != 0)) {
        let mut scene = Scene::new();
        let mut outdated = founded();
        outdated.push(scene.history.steps()[0].clone()).unwrap();
        if is_false {
            // The retired council ends its epoch with another change than the true one.
            let change = replacement(&outdated, TRAITOR, 6, [1, 2, 4]);
            outdated.push(support::step(&outdated, change, 40, 40)).unwrap();
        }
        let mut batches = if is_postponed { scene.postponed() } else { scene.batches.clone() };
        let true_entry = scene.batches[1].entries[0].clone();
        let tombstone = Tombstone::of(LeafIndex::new(2).unwrap(), &true_entry.0).unwrap();
        let name = tombstone.name;
        let (stand_in, proof) =
            proven_later(&outdated, Erasure { proposal: Digest::of(b"proposal"), tombstone });
        *batches.iter_mut().flat_map(|it| &mut it.entries).find(|it| **it == true_entry).unwrap() = stand_in;

        scene.set_room(if is_postponed { 2 } else { 1 });
        scene.give(&outdated);
        scene.begin_rehearsal();
        scene.send(TRAITOR, Frame::Batches(batches));
        scene.send(TRAITOR, proof);
        let replica = scene.laggard().replica();
        assert!(replica.confirmed() > Sequence(2) && replica.executed() < Sequence(3));
        assert!(!is_postponed || replica.executed() == Sequence(2));

        if restarts {
            scene.restart(false);
        }
        scene.give(&scene.history.clone());
        scene.set_room(usize::MAX);
        scene.world.connect(&[LAGGARD], &[4, 5]);
        scene.world.run(20_000);
        assert_eq!(
            scene.laggard().ledger().entry(&name).unwrap(),
            Some(true_entry),
            "{restarts} {is_postponed} {is_false}"
        );
        scene.assert_catches_up();
    }
}

#[test]
fn a_node_reports_a_rehearsed_entry_that_a_retired_council_has_invented() {
    let mut scene = Scene::new();
    let mut outdated = founded();
    outdated.push(scene.history.steps()[0].clone()).unwrap();
    let mut batches = scene.batches.clone();
    let mut tombstone = Tombstone::of(LeafIndex::new(2).unwrap(), &batches[1].entries[0].0).unwrap();
    tombstone.name = Digest::of(b"invented");
    let batch = Batch { time: batches[1].batch.time, requests: vec![RequestDigest(tombstone.name)] };
    let (stand_in, proof) = proven_later(&outdated, Erasure { proposal: Digest::of(b"proposal"), tombstone });
    batches[1] = sign_batch(founded().council(), batches[1].proof.sequence, batch, vec![stand_in]);

    scene.set_room(1);
    scene.give(&outdated);
    scene.begin_rehearsal();
    scene.send(TRAITOR, Frame::Batches(batches));
    scene.send(TRAITOR, proof);
    scene.give(&scene.history.clone());
    scene.set_room(usize::MAX);
    scene.world.run(20_000);
    assert!(scene.laggard().lacks_confirmation() && !scene.laggard().is_deceived(), "a member may have it");

    scene.world.connect(&[LAGGARD], &[4, 5]);
    scene.world.run(2_000);
    assert!(!scene.laggard().is_deceived(), "the members need time to supply it");
    scene.world.run(20_000);
    assert_eq!(scene.laggard().replica().executed(), Sequence(2));
    assert!(scene.laggard().lacks_confirmation() && scene.laggard().is_deceived());
}

#[test]
fn a_rehearsal_shows_its_progress_until_its_source_has_lied() {
    let mut scene = Scene::new();
    scene.send_links();
    scene.offer_source(TRAITOR);
    assert_eq!(scene.laggard().rehearsal(), None);

    let first = Frame::Batches(scene.batches[..1].to_vec());
    scene.send(TRAITOR, first.clone());
    let progress =
        RehearsalProgress { source: ReplicaId(TRAITOR), downloaded: 1, batches: scene.batches.len() as u64 };
    assert_eq!(scene.laggard().rehearsal(), Some(progress));
    scene.world.run(7_000);
    assert!(scene.laggard().lacks_confirmation() && !scene.laggard().needs_newer_history());

    let mut without_entries = scene.batches[1].clone();
    without_entries.entries.clear();
    scene.send(TRAITOR, Frame::Batches(vec![without_entries]));
    scene.world.run(1_500);
    scene.send(TRAITOR, first);
    assert!(scene.laggard().rehearsal().is_none() && scene.laggard().needs_newer_history());
}

#[test]
fn a_longer_history_discards_a_download_only_if_its_members_may_confirm_the_batches() {
    for lags_alone in [true, false] {
        let mut scene = Scene::new();
        scene.send_links();
        if !lags_alone {
            scene.report_lag(4);
        }
        scene.offer_source(TRAITOR);
        scene.send(TRAITOR, Frame::Batches(scene.batches[..1].to_vec()));
        let progress = scene.laggard().rehearsal().unwrap();

        let core = &mut scene.world.processes.get_mut(&LAGGARD).unwrap().core;
        assert_eq!(core.extend_history(&scene.history), Ok(true));
        assert_eq!(core.rehearsal(), (!lags_alone).then_some(progress));
        scene.send(TRAITOR, Frame::Batches(scene.batches[1..].to_vec()));
        scene.world.run(100);
        assert_eq!(scene.laggard().history().epoch() == Epoch(0), lags_alone);
        scene.assert_catches_up();
    }
}

#[test]
fn a_running_node_takes_only_a_history_that_extends_its_own() {
    let mut scene = Scene::new();
    let mut outdated = founded();
    outdated.push(scene.history.steps()[0].clone()).unwrap();
    let other = CouncilHistory::new(support::genesis(5)).unwrap();

    let core = &mut scene.world.processes.get_mut(&LAGGARD).unwrap().core;
    assert_eq!(core.extend_history(&scene.history), Ok(true));
    assert_eq!(core.extend_history(&scene.history), Ok(false));
    assert_eq!(core.extend_history(&outdated), Ok(false));
    assert_eq!(core.extend_history(&other), Err(OtherHistory));
    assert_eq!(core.known_history().epoch(), scene.history.epoch());
    scene.assert_catches_up();
}

#[test]
fn a_rejoin_keeps_no_forged_entry_and_no_rehearsal_without_its_log() {
    let mut scene = Scene::rehearsing();
    let network = scene.laggard().genesis().network();
    let before = scene.world.processes[&LAGGARD].journal.len();
    scene.send(TRAITOR, Frame::Batches(scene.postponed()));
    let rehearsed = vec![scene.world.processes[&LAGGARD].journal[before].clone()];
    assert_eq!(records_for_rejoin(rehearsed.clone(), network, true), rehearsed);
    assert_eq!(records_for_rejoin(rehearsed, network, false), []);

    let entries = [altered_entry(), attestation(67, 10).bytes().clone()];
    let journal = entries.iter().map(|entry| Record::Entries(vec![entry.clone()])).collect();
    scene.world.processes.get_mut(&LAGGARD).unwrap().journal = records_for_rejoin(journal, network, true);
    scene.restart(false);
    assert_eq!(entries.map(|entry| scene.laggard().keeps(&entry)), [false, true]);
}

#[test]
fn a_known_step_shows_that_a_member_is_behind_without_any_report() {
    let mut scene = Scene::new();
    assert!(!scene.laggard().is_surely_behind());
    scene.give(&scene.history.clone());
    assert!(scene.laggard().is_surely_behind());
}
