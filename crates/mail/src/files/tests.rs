//! Sealed files: their chunks, their room, and their way over links that lose and lie.

use std::collections::{BTreeMap, VecDeque};

use jurat_bulletin::{Effort, EffortRule, Rules, UnixSeconds};
use jurat_crypto::{NetworkId, WorkFunction};
use jurat_pbft::ReplicaId;
use proptest::prelude::*;

use super::{
    courier::TIMEOUT_MILLIS,
    shelf::{IDLE_LIFE, LONGEST_LIFE},
    *,
};

const NOW: u32 = 1_700_000_000;
const MAX_FILE: u64 = 100 << 20;
const LEAST: Effort = Effort::new(1);

fn key(seed: u8) -> VerifyingKey {
    SigningKey::from_seed(&[seed; 32]).verifying_key()
}

fn id(number: u32, length: u64) -> FileId {
    FileId::new(*Digest::of(&number.to_be_bytes()).as_bytes(), length).unwrap()
}

fn sealed(content: &[u8]) -> (Attachment, Vec<Vec<u8>>) {
    let sealer = FileSealer::new(&[7; 32]);
    let mut tally = Tally::default();
    content.chunks(CHUNK_BYTES).for_each(|chunk| tally.add(chunk));
    let attachment = sealer.attachment(tally).unwrap();
    let padded = content.chunks(CHUNK_BYTES).chain(std::iter::repeat(&[][..]));
    let chunks = (0..attachment.id.chunks)
        .zip(padded)
        .map(|(index, chunk)| sealer.seal(index, chunk, [1; 24]).unwrap());
    (attachment.clone(), chunks.collect())
}

fn opened(attachment: &Attachment, chunks: &[Vec<u8>]) -> Option<Vec<u8>> {
    let mut read = Tally::default();
    Some(
        chunks
            .iter()
            .map(|chunk| attachment.open_next(&mut read, chunk))
            .collect::<Option<Vec<_>>>()?
            .concat(),
    )
}

/// Pays for a file at the present price. Returns the work, in stamps of the least effort.
fn buy(shelf: &mut BlobStore, id: FileId, now: u32) -> Result<u32, NotPaid> {
    let price = shelf.price(&id, LEAST, EffortRule::Linear)?;
    shelf.sell(
        &Payment::new(id, key(1), UnixSeconds(now), price),
        LEAST,
        EffortRule::Linear,
        Addressee::Host,
        now,
    )?;
    Ok(price.amount() * id.units())
}

#[test]
fn a_file_of_any_length_opens_as_it_was_sealed() {
    for length in [0, 1, CHUNK_BYTES, CHUNK_BYTES + 1] {
        let content = vec![5; length];
        let (attachment, chunks) = sealed(&content);
        assert_eq!(attachment.id.genuine_chunks(0, &chunks.concat()), attachment.id.chunks);
        assert_eq!(opened(&Attachment::of(&attachment.encode()).unwrap(), &chunks), Some(content));
    }
}

#[test]
fn changed_moved_and_substituted_chunks_are_noticed() {
    let (attachment, mut chunks) = sealed(&vec![5; CHUNK_BYTES + 1]);
    assert_eq!(attachment.id.genuine_chunks(0, &chunks[1]), 0);
    chunks[1][100] ^= 1;
    assert_eq!(attachment.id.genuine_chunks(0, &chunks.concat()), 1);

    // The author signs other content under the same id.
    let (_, other) = sealed(&vec![6; CHUNK_BYTES + 1]);
    assert_eq!(attachment.id.genuine_chunks(0, &other.concat()), 2);
    assert_eq!(opened(&attachment, &other), None);
}

#[test]
fn a_payment_is_good_for_one_file_one_node_and_one_day() {
    let mut rules = Rules::new(NetworkId(Digest::of(b"network")));
    for (function, effort) in [(rules.work.function, Effort::new(8)), (WorkFunction::Equihash, LEAST)] {
        rules.work.function = function;
        let file = id(1, 1 << 20);
        let payment = Payment::new(file, key(1), UnixSeconds(NOW), effort);
        let stamps = payment
            .subjects(&rules)
            .map(|subject| subject.search(&rules.work).unwrap().try_attempts(0..1 << 20).unwrap());
        let stamps: Vec<_> = stamps.collect();
        let check = |stamps: &[_], id, to, now| {
            Payment::check(&payment.encode(stamps), id, key(to), effort, &rules, UnixSeconds(now))
        };

        assert_eq!(check(&stamps, file, 1, NOW).as_ref(), Ok(&payment));
        assert_eq!(check(&stamps[..1], file, 1, NOW), Err(NotPaid::NoWork));
        assert_eq!(check(&stamps, id(2, 1 << 20), 1, NOW), Err(NotPaid::NoWork));
        assert_eq!(check(&stamps, file, 2, NOW), Err(NotPaid::NoWork));
        assert_eq!(check(&stamps, file, 1, NOW + 86_401), Err(NotPaid::NotNow));
    }
}

#[test]
fn payments_that_were_made_in_parallel_meet_the_risen_price() {
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    let payments = (0..20).map(|number| Payment::new(id(number, MAX_FILE), key(1), UnixSeconds(NOW), LEAST));
    assert_eq!(
        payments
            .filter(|payment| shelf.sell(payment, LEAST, EffortRule::Linear, Addressee::Host, NOW).is_ok())
            .count(),
        11
    );
}

#[test]
fn an_abandoned_upload_goes_after_a_day_and_an_unsaved_file_stays() {
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    let [abandoned, unsaved, erased] = [1, 2, 3].map(|number| id(number, 10_000_000));
    for (id, have) in [(abandoned, 5), (unsaved, unsaved.chunks), (erased, erased.chunks)] {
        assert_eq!(buy(&mut shelf, id, NOW), Ok(16));
        shelf.advance(&id, have, NOW);
        assert!(!shelf.serves(&id));
    }
    let need = Need { account: Account::Sources, since: NOW, is_read: false, is_secret: false };
    let mut needs = BTreeMap::from([(unsaved, need), (erased, need)]);
    assert_eq!(shelf.settle(&needs, |_, _| false, NOW), Sweep::default());

    needs.remove(&erased);
    assert_eq!(shelf.settle(&needs, |_, _| false, NOW).chunks, [erased]);
    assert_eq!(buy(&mut shelf, erased, NOW), Err(NotPaid::NotNow), "its payment is spent");
    assert_eq!(shelf.settle(&needs, |_, _| false, NOW + IDLE_LIFE + 1).chunks, [abandoned]);
    assert_eq!(shelf.settle(&needs, |_, _| false, NOW + 100 * LONGEST_LIFE), Sweep::default());
    assert_eq!(shelf.state(&unsaved, &need, NOW + 100 * LONGEST_LIFE), FileState::Whole);
}

#[test]
fn a_member_that_offers_too_much_takes_only_its_own_room_and_not_for_ever() {
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    let offer = |number| Offer { id: id(number, MAX_FILE), until: u32::MAX, letter: None, for_guest: false };
    assert_eq!((0..30).filter(|number| shelf.accept(&key(2), &offer(*number), NOW)).count(), 20);
    assert!(shelf.accept(&key(3), &offer(30), NOW));
    assert_eq!(shelf.settle(&BTreeMap::new(), |_, _| true, NOW + LONGEST_LIFE + 1).chunks.len(), 21);
}

#[test]
fn a_reader_serves_the_file_of_a_post_exactly_as_long_as_any_other_member() {
    let file = id(1, 100_000);
    let offer = Offer { id: file, until: NOW + 100, letter: None, for_guest: false };
    let need = |since| {
        (file, Need { account: Account::Node(*key(2).as_bytes()), since, is_read: false, is_secret: false })
    };
    // No reader, a reader, and a reader that got tired of waiting for the offer.
    for needs in [BTreeMap::new(), [need(NOW)].into(), [need(NOW - 60)].into()] {
        let mut shelf = BlobStore::new(&key(1), MAX_FILE);
        shelf.settle(&needs, |_, _| false, NOW);
        assert!(shelf.accept(&key(2), &offer, NOW));
        shelf.advance(&file, file.chunks, NOW);
        for (now, serves) in [(offer.until, true), (offer.until + 1, false)] {
            shelf.settle(&needs, |_, _| false, now);
            assert_eq!(shelf.serves(&file), serves);
        }
        assert_eq!(shelf.have(&file).is_some(), !needs.is_empty());
    }
}

#[test]
fn invented_files_keep_no_real_one_from_a_guest() {
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    shelf.work_as_guest();
    let need = Need { account: Account::Sources, since: NOW, is_read: false, is_secret: false };
    let mut needs: BTreeMap<_, _> = (0..20).map(|number| (id(number, MAX_FILE), need)).collect();
    shelf.settle(&needs, |_, _| false, NOW);
    let real = id(20, MAX_FILE);
    needs.insert(real, need);
    shelf.settle(&needs, |_, _| false, NOW);
    assert!(shelf.missing().contains(&(real, 0)));

    for id in needs.keys() {
        shelf.advance(id, id.chunks - 1, NOW);
    }
    shelf.settle(&needs, |_, _| false, NOW);
    assert_eq!(shelf.missing(), [], "chunks that arrive do take room");
}

#[test]
fn the_guests_of_one_federation_leave_room_for_others() {
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    let mut hand_in = |federation, number| {
        let offer = Offer { id: id(number, MAX_FILE), until: u32::MAX, letter: None, for_guest: false };
        shelf.host(&key(5), federation, &offer, NOW);
        shelf.have(&offer.id).is_some()
    };
    assert_eq!((0..30).filter(|number| hand_in("fed:lab", *number)).count(), 10);
    assert!(hand_in("fed:press", 30));
}

#[test]
fn nobody_shortens_the_life_of_a_guests_file() {
    let offer = Offer { id: id(1, 1), until: NOW + 1_000, letter: None, for_guest: true };
    for short in [Offer { until: NOW + 1, ..offer }, Offer { letter: Some(Digest::of(b"other")), ..offer }] {
        let mut shelf = BlobStore::new(&key(1), MAX_FILE);
        shelf.accept(&key(2), &short, NOW);
        shelf.advance(&offer.id, 1, NOW);
        assert!(shelf.host(&key(5), "fed:press", &offer, NOW));
        assert!(!shelf.host(&key(5), "fed:lab", &short, NOW));
        shelf.settle(&BTreeMap::new(), |_, _| false, NOW + 999);
        assert_eq!(shelf.offers(), [offer]);
    }
}

#[test]
fn a_file_that_comes_again_is_treated_alike_by_its_reader_and_by_any_other_member() {
    let file = id(1, 100_000);
    let offer = Offer { id: file, until: NOW + 100, letter: None, for_guest: false };
    let need = Need { account: Account::Node([2; 32]), since: NOW, is_read: false, is_secret: true };
    let ways: [&dyn Fn(&mut BlobStore) -> bool; 4] = [
        &|shelf| shelf.accept(&key(3), &offer, NOW),
        &|shelf| shelf.accept_copy(&key(3), &offer, NOW),
        &|shelf| shelf.host(&key(5), "fed:lab", &offer, NOW),
        &|shelf| buy(shelf, file, NOW).is_ok(),
    ];
    for way in ways {
        let [other, reader] = [BTreeMap::new(), [(file, need)].into()].map(|needs| {
            let mut shelf = BlobStore::new(&key(1), MAX_FILE);
            shelf.settle(&needs, |_, _| false, NOW + 60);
            assert_eq!(shelf.missing(), [], "nobody asks without an offer");
            shelf.accept(&key(2), &Offer { until: NOW - 1, ..offer }, NOW - 1);
            shelf.advance(&file, file.chunks, NOW - 1);
            shelf.settle(&needs, |_, _| false, NOW);

            let answer = way(&mut shelf);
            let steps = [(0, NOW), (1, NOW), (file.chunks - 1, NOW), (0, NOW + 2 * IDLE_LIFE)];
            let seen = steps.map(|(chunks, now)| {
                shelf.advance(&file, shelf.next_chunk(&file).unwrap() + chunks, NOW);
                shelf.settle(&needs, |_, _| false, now);
                assert!(needs.is_empty() || shelf.state(&file, &need, now) == FileState::Whole);
                let next = shelf.next_chunk(&file).filter(|_| !shelf.hides(&file));
                (next, shelf.serves(&file), shelf.missing(), shelf.offers(), shelf.copies(|_| true))
            });
            (answer, seen)
        });
        assert_eq!(other, reader);
    }
}

#[test]
fn a_dismissed_guest_gives_its_room_back_at_all_members() {
    let offer = |number| Offer { id: id(number, MAX_FILE), until: u32::MAX, letter: None, for_guest: true };
    let [mut host, mut other] = [1, 2].map(|member| BlobStore::new(&key(member), MAX_FILE));
    for number in 0..20 {
        host.host(&key(if number == 0 { 6 } else { 5 }), "fed:lab", &offer(number), NOW);
        other.accept(&key(1), &offer(number), NOW);
    }
    for has_room in [false, true] {
        host.host(&key(6), "fed:lab", &offer(20), NOW);
        assert_eq!(
            [host.have(&offer(20).id).is_some(), other.accept(&key(1), &offer(20), NOW)],
            [has_room; 2]
        );

        host.dismiss(&[*key(5).as_bytes()].into());
        host.settle(&BTreeMap::new(), |_, _| true, NOW);
        other.withdraw(&key(1), |id| host.have(id).is_some());
        other.settle(&BTreeMap::new(), |_, _| true, NOW);
        assert!(other.have(&offer(0).id).is_some());
    }
}

#[test]
fn nobody_shortens_the_life_of_a_file_that_a_source_has_paid_for_here() {
    let file = id(1, 1);
    let mut shelf = BlobStore::new(&key(1), MAX_FILE);
    shelf.accept(&key(2), &Offer { id: file, until: NOW + 1, letter: None, for_guest: true }, NOW);
    shelf.advance(&file, 1, NOW);
    let payment = Payment::new(file, key(5), UnixSeconds(NOW), LEAST);
    shelf.sell(&payment, LEAST, EffortRule::Linear, Addressee::Guest(None), NOW).unwrap();
    shelf.settle(&BTreeMap::new(), |_, _| false, NOW + 6 * IDLE_LIFE);
    assert!(shelf.serves(&file));
}

#[test]
fn the_file_of_a_tip_waits_for_a_month_unless_its_only_addressee_confirms_it() {
    let [ana, eve] = [b"ana", b"eve"].map(|guest| Digest::of(guest));
    let file = id(1, 1);
    for (paid_for, confirming, stays) in
        [(&[ana][..], ana, false), (&[ana], eve, true), (&[ana, eve], eve, true), (&[eve, ana], eve, true)]
    {
        let mut shelf = BlobStore::new(&key(1), MAX_FILE);
        for guest in paid_for {
            let payment = Payment::new(file, key(1), UnixSeconds(NOW), LEAST);
            shelf.sell(&payment, LEAST, EffortRule::Linear, Addressee::Guest(Some(*guest)), NOW).unwrap();
        }
        shelf.advance(&file, 1, NOW);
        shelf.settle(&BTreeMap::new(), |_, guest| *guest != confirming, NOW + crate::INBOX_LIFE);
        assert_eq!(shelf.serves(&file), stays);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// The manual states this cost.
    #[test]
    fn filling_the_room_of_sources_costs_as_much_in_files_of_any_sizes(lengths in prop::collection::vec(1..=MAX_FILE, 0..40)) {
        let mut shelf = BlobStore::new(&key(1), MAX_FILE);
        let lengths = lengths.into_iter().chain(std::iter::repeat_n(1, 3_200));
        let work: u32 = (0..).zip(lengths).filter_map(|(number, length)| buy(&mut shelf, id(number, length), NOW).ok()).sum();
        prop_assert_eq!(buy(&mut shelf, id(u32::MAX, 1), NOW), Err(NotPaid::Full));
        prop_assert!(work >= 50_000, "{}", work);
    }

    /// Member 1 is silent, member 2 forges, and member 3 has the file behind a link that loses messages.
    #[test]
    fn a_file_arrives_if_one_member_gives_it(losses in prop::collection::vec(any::<bool>(), 0..30)) {
        let file = id(1, 2 << 20);
        let links: BTreeMap<_, _> = (0..4_u8).map(|member| (ReplicaId(member.into()), key(member))).collect();
        let mut couriers: [BlobTransfer; 4] = Default::default();
        for courier in &mut couriers { courier.set_links(&links, 0); }
        couriers[0].reset(ReplicaId(0));
        let mut losses = VecDeque::from(losses);
        let mut have = 0_u32;

        for now in (0..400).map(|round| round * TIMEOUT_MILLIS / 2) {
            let missing = Vec::from_iter((have < file.chunks).then_some((file, have)));
            for (member, request) in couriers[0].poll(&missing, now).into_iter().filter(|(member, _)| member.0 != 1) {
                let giver = &mut couriers[usize::from(member.0)];
                let read = |_: &FileId, index: u32| Some(if member.0 == 3 { index.to_be_bytes().into() } else { vec![] });
                giver.hear(ReplicaId(0), request, read, |_, _, _| false, now);
                for (_, chunk) in giver.poll(&[], now).into_iter().filter(|_| losses.pop_front() != Some(true)) {
                    let store = |_: &FileId, _, bytes: &[u8]| {
                        let is_next = bytes == have.to_be_bytes();
                        have += u32::from(is_next);
                        is_next
                    };
                    couriers[0].hear(member, FileMessage::of(&chunk.wrapped()).unwrap(), |_, _| None, store, now);
                }
            }
        }
        prop_assert_eq!(have, file.chunks);
    }
}
