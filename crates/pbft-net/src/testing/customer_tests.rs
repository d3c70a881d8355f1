//! Histories with receipts, reads, subscribers and timeouts.

use std::{collections::BTreeSet, env, sync::Arc};

use super::{
    customers::Release,
    failure::{Finding, ensure},
    recorder::{Recorded, Version},
    scenarios::{Bank, Transfer, found, ordinary, transfers},
    world::{PATIENCE, World},
};
use crate::{
    Counter, Error, Missing, Position, Problem, Receipt, ReceiptError, Shortfall, receipt::SignedOutcome,
};

/// Founds a cluster whose members sign receipts, unless they run another release.
fn found_with(seed: u64, members: usize, releases: &[(usize, Release)]) -> Result<World, Finding> {
    let mut world = found(seed, members, 0)?;
    world.customers.releases.extend(releases.iter().copied());
    sign_receipts(&mut world)?;
    Ok(world)
}

/// Restarts all members, so that they sign receipts.
pub(super) fn sign_receipts(world: &mut World) -> Result<(), Finding> {
    world.customers.verifier = Some(world.cluster.clone());
    for host in world.present() {
        world.crash(host, None);
        world.start(host, None)?;
    }
    world.pass(3_000)
}

impl World {
    fn pass(&mut self, millis: u64) -> Result<(), Finding> {
        self.run_until(millis, &mut ordinary(), |_| false).map(drop)
    }

    fn await_customers(&mut self) -> Result<(), Finding> {
        self.wait_for("the customers", PATIENCE, &mut ordinary(), |world| world.customers.are_served())
    }

    /// Orders this many receipts at once, and returns the errors.
    fn certify(&mut self, host: usize, count: usize) -> Result<Vec<Error>, Finding> {
        self.customers.errors.clear();
        (0..count).try_for_each(|_| self.order(host, ordinary()))?;
        self.await_customers()?;
        Ok(self.customers.errors.clone())
    }

    fn replace(&mut self, old: usize) -> Result<(), Finding> {
        self.begin_replacement(old, false)?;
        self.wait_for("a replacement", PATIENCE, &mut ordinary(), |world| world.replacement.is_none())
    }

    /// Reads at a member that learns late of each batch, while the others commit. Its earlier bundles are then already
    /// ordered when a read arrives, and precede updates that have returned.
    fn read_at_a_distance(&mut self, host: usize) -> Result<(), Finding> {
        self.hosts[host].line.delay = self.random.within(100..300);
        self.clients.remaining = 100;
        while self.clients.remaining > 0 {
            self.read(host);
            let pause = self.random.below(200);
            self.pass(pause)?;
        }
        self.hosts[host].line.delay = 0;
        self.await_customers()
    }

    /// Once the faults have ended, every honest member gives receipts and reads, and every subscriber catches up.
    fn settle_customers(&mut self) -> Result<(), Finding> {
        self.customers.are_busy = false;
        self.await_customers()?;
        self.settle(&mut ordinary())?;
        for host in self.honest() {
            let reads = self.customers.reads;
            self.read(host);
            let errors = self.certify(host, 1)?;
            let is_served =
                errors.iter().all(|error| *error == Error::Skipped) && self.customers.reads > reads;
            ensure(is_served, || format!("member {host} gives no receipt or no read: {errors:?}"))?;
        }
        self.wait_for("the subscribers", PATIENCE, &mut ordinary(), |world| {
            world
                .customers
                .subscribers
                .iter()
                .all(|subscriber| subscriber.next == world.ledger.applied().len())
        })
    }
}

/// Plays every benign fault beside f liars, in every other history after two founders were replaced.
fn play(seed: u64) -> Result<(), Finding> {
    let members = [4, 4, 4, 4, 7, 5, 4, 1][usize::try_from(seed % 8).unwrap()];
    let mut world = found_with(seed, members, &[])?;
    // Beside a silent liar, the others would wait for the distant member's votes.
    world.read_at_a_distance(members - 1)?;
    world.recruit_liars(&(0..(members - 1) / 3).collect::<Vec<_>>());
    world.plot.repeats = seed.is_multiple_of(2);
    for host in world.honest() {
        world.subscribe(host);
    }
    world.customers.are_busy = true;
    world.load(30)?;
    // The liars alone can't keep a receipt from a caller.
    let is_denied = |error: &Error| matches!(error, Error::Uncertified { .. } | Error::NoReceipts);
    ensure(!world.customers.errors.iter().any(is_denied), || "the liars have denied a receipt".into())?;
    if seed % 2 == 1 && members > 1 {
        world.replace(members - 1)?;
        world.replace(members - 2)?;
    }
    world.run_with_faults(200, &mut ordinary())?;
    world.settle_customers()
}

/// The long checks name the seeds of the other histories, and these get a tenth as many.
#[test]
fn generated_histories_with_customers_keep_every_invariant() {
    let seeds = env::var("JURAT_REPLICATED_SEEDS").unwrap_or_else(|_| "0..20".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let failure = |seed: u64| {
        let Finding { kind, details } = play(seed / 10).err()?;
        let end = seed + 1;
        Some(format!(
            "{kind}: {details}\nJURAT_REPLICATED_SEEDS={seed}..{end} cargo test --package jurat-pbft-net --lib with_customers\n\n"
        ))
    };
    let seeds = (first.parse::<u64>().unwrap()..end.parse().unwrap()).filter(|seed| seed.is_multiple_of(10));
    let failures: String = seeds.filter_map(failure).collect();
    assert!(failures.is_empty(), "{failures}");
}

#[test]
fn replaced_keys_forge_only_for_a_verifier_that_has_not_learnt_of_them() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[])?;
    world.recruit_liars(&[0]);
    world.plot.silence = 0;
    assert_eq!(world.certify(1, 1)?, []);
    let verify_first = |world: &World| {
        let verifier = world.customers.verifier.as_ref().unwrap();
        world.customers.receipts[0].verified_content::<Transfer, Recorded>(verifier).map(drop)
    };
    for (old, expected) in [(3, Ok(())), (2, Err(ReceiptError::ReplacedSigners))] {
        world.replace(old)?;
        world.settle(&mut ordinary())?;
        assert_eq!(world.certify(1, 8)?, []);
        assert_eq!(verify_first(&world), expected);
    }
    assert_ne!(world.customers.forged_quorums, 0);
    assert!(world.customers.receipts[0].verified_content::<Transfer, Recorded>(&world.cluster).is_ok());

    // A link that contradicts a known one is an error, although a verifier needs nothing from it.
    let mut verifier = world.customers.verifier.clone().unwrap();
    assert_eq!(verifier.known_members(), [0, 1, 4, 5].map(|host| world.hosts[host].member.key));
    let mut forked = world.customers.receipts.last().unwrap().clone();
    let SignedOutcome { links, outcome, signatures } = &*forked.bundle;
    let mut links = links.clone();
    links[0].certificate.checkpoint.sequence.0 -= 1;
    forked.bundle = Arc::new(SignedOutcome { links, outcome: *outcome, signatures: signatures.clone() });
    assert!(matches!(verifier.learn_from_receipt(&forked), Err(ReceiptError::Council(_))));
    assert!(forked.verified_content::<Transfer, Recorded>(&verifier).is_err());

    world.customers.forgets_replacements = true;
    assert!(
        (0..10)
            .try_for_each(|_| world.forge_receipts())
            .unwrap_err()
            .details
            .contains("a receipt with a wrong output")
    );
    Ok(())
}

#[test]
fn two_members_with_a_bad_release_certify_nothing_and_three_are_noticed() -> Result<(), Finding> {
    for bad in [2, 3] {
        let mut world = found_with(0, 4, &[])?;
        world.may_diverge = true;
        let mut release = Version::of::<Bank<0, 9_999, true>>();
        release.is_bad = true;
        world.upgrade(release, bad)?;
        world.pass(3_000)?;
        let host = (0..4).find(|host| world.hosts[*host].version.is_bad).unwrap();
        world.order(host, transfers(|_| 777, 0))?;
        match world.await_customers() {
            Ok(()) => {
                let disputed = Error::Uncertified { position: Position::FIRST, reason: Shortfall::Disputed };
                assert_eq!((bad, &world.customers.errors), (2, &vec![disputed]));
                assert!(world.has_problem(host, |problem| matches!(problem, Problem::DisputedOutput { .. })));
                assert_eq!(world.count(host, Counter::UncertifiedBundles), 1);
            }
            Err(finding) => assert!(bad == 3 && finding.details.contains("a wrong output"), "{finding:?}"),
        }
    }
    Ok(())
}

#[test]
fn a_signer_that_has_missed_the_request_signs_after_a_reset_or_a_restart() -> Result<(), Finding> {
    for restarts in [false, true] {
        // Member 0 declines, so the signature of member 3 is needed.
        let mut world = found_with(0, 4, &[(0, Release::Declines)])?;
        world.hosts[3].line.delay = 400;
        world.order(1, ordinary())?;
        world.pass(100)?;
        // Member 3 gets the batch from the others, because its link to the origin breaks again and again.
        while world.executed(3) == 0 {
            world.network.cut(1, 3, world.now);
            world.pass(20)?;
        }
        world.hosts[3].line.delay = 0;
        if restarts {
            world.hosts[3].process.as_mut().unwrap().driver.request_sync();
            world.network.cut(1, 3, world.now);
            world.crash(3, Some(world.now));
        }
        assert!(!world.customers.are_served());
        world.await_customers()?;
        assert_eq!(world.customers.receipts.len(), 1);
    }
    Ok(())
}

#[test]
fn calls_wait_for_a_slow_signer_and_fail_unapplied_without_it() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[(0, Release::Declines)])?;
    world.hosts[3].process.as_mut().unwrap().paused_until = world.now + 9_000;
    for _ in 0..400 {
        world.order(1, ordinary())?;
        world.pass(20)?;
    }
    assert_eq!(world.executed(1), 256);
    world.await_customers()?;
    assert_eq!((world.customers.receipts.len(), &world.customers.errors), (400, &vec![]));

    world.crash(3, None);
    world.pass(6_000)?;
    assert_eq!(world.certify(1, 1)?, [Error::NoReceipts]);
    Ok(())
}

#[test]
fn links_that_break_at_the_announcement_show_no_old_release() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[])?;
    world.customers.lost_announcements = 3;
    world.crash(1, Some(world.now));
    world.pass(1_000)?;
    assert_eq!((world.customers.lost_announcements, world.certify(1, 1)?), (0, vec![]));
    Ok(())
}

#[test]
fn a_subscriber_that_has_missed_only_reads_continues() -> Result<(), Finding> {
    let mut world = found_with(0, 1, &[])?;
    world.subscribe(0);
    world.certify(0, 1)?;
    world.pass(100)?;
    world.customers.subscribers[0].is_paused = true;
    // The first batches are dropped from memory, and later ones by restarts.
    for reads in [200, 100] {
        for _ in 0..reads {
            world.read(0);
            world.await_customers()?;
        }
        assert!(world.status(0).unwrap().snapshot > 100);
        world.crash(0, None);
        world.start(0, None)?;
        world.pass(500)?;
    }
    world.customers.subscribers[0].is_paused = false;
    world.settle_customers()?;
    assert_eq!(world.customers.subscribers[0].gaps, 0);
    Ok(())
}

#[test]
fn plain_commits_cost_no_hash_and_no_frame_and_a_certified_bundle_one_round_trip() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[])?;
    let hashed = |world: &World| -> usize {
        world.hosts.iter().map(|host| host.ready().unwrap().driver.outcomes()).sum()
    };
    let announcements = world.customers.frames;
    world.load(100)?;
    world.settle(&mut ordinary())?;
    assert_eq!((hashed(&world), world.customers.frames), (0, announcements));

    assert_eq!(world.certify(1, 256)?, []);
    world.pass(100)?;
    assert_eq!((hashed(&world), world.customers.frames), (3, announcements + 6));
    Ok(())
}

#[test]
fn a_receipt_has_nothing_that_a_neighbour_could_guess() -> Result<(), Finding> {
    let mut world = found_with(0, 1, &[])?;
    let same = |_: &mut _| Ok(jurat_codec::encode(&Transfer { id: 0, amount: 1, memo: String::new() }));
    for count in [1, 1, 5] {
        (0..count).try_for_each(|_| world.order(0, same))?;
        world.await_customers()?;
    }
    let receipts = &world.customers.receipts;
    let sizes = receipts.iter().map(|receipt| receipt.to_bytes().len() - receipt.branch.output.len());
    assert_eq!(sizes.collect::<BTreeSet<_>>().len(), 1);
    // No salt is used twice or shown to a neighbour, and no padding repeats.
    let salts: BTreeSet<_> = receipts.iter().map(|receipt| receipt.branch.salt).collect();
    assert_eq!(salts.len(), 7);
    assert!(
        receipts.iter().flat_map(|receipt| &receipt.branch.siblings).all(|sibling| !salts.contains(sibling))
    );
    assert_eq!(
        receipts[..3].iter().flat_map(|receipt| receipt.branch.siblings).collect::<BTreeSet<_>>().len(),
        24
    );
    Ok(())
}

#[test]
fn no_byte_of_a_receipt_can_change() -> Result<(), Finding> {
    let mut world = found_with(0, 1, &[])?;
    world.certify(0, 3)?;
    let bytes = world.customers.receipts[1].to_bytes();
    for index in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[index] ^= 1;
        let verified = Receipt::from_bytes(&changed)
            .and_then(|receipt| receipt.verified_content::<Transfer, Recorded>(&world.cluster));
        assert!(verified.is_err(), "byte {index}");
    }
    Ok(())
}

#[test]
fn a_mixed_cluster_keeps_committing_and_says_why_it_has_no_receipts() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[(0, Release::Declines), (1, Release::Declines)])?;
    for _ in 0..2 {
        for host in [1, 2] {
            assert_eq!(world.certify(host, 2)?, [Error::NoReceipts, Error::NoReceipts]);
        }
        world.load(20)?;
        world.pass(11_000)?;
        assert!(world.clients.open.is_empty() && world.clients.timed_out == 0);
    }
    assert!(world.customers.frames < 40);

    world.customers.releases.remove(&1);
    world.crash(1, Some(world.now));
    world.pass(1_000)?;
    assert_eq!(world.certify(2, 2)?, []);
    Ok(())
}

#[test]
fn concurrent_reads_share_one_batch_and_stale_ones_are_noticed() -> Result<(), Finding> {
    let mut world = found_with(0, 4, &[])?;
    (0..100).for_each(|_| world.read(1));
    world.await_customers()?;
    world.pass(3_000)?;
    assert_eq!((world.customers.reads, world.executed(1), world.ledger.applied().len()), (100, 1, 0));

    world.hosts[3].line.delay = 300;
    for is_stale in [false, true] {
        world.customers.reads_stale = is_stale;
        world.commit_at(1, PATIENCE, &mut ordinary())?;
        world.read(3);
        assert_eq!(
            world.await_customers().is_err_and(|finding| finding.details.contains("a read lacks")),
            is_stale
        );
    }
    Ok(())
}

#[test]
fn a_subscriber_continues_after_a_power_cut_and_is_told_when_it_falls_behind() -> Result<(), Finding> {
    let mut world = found_with(0, 1, &[])?;
    world.subscribe(0);
    world.subscribe(0);
    world.customers.subscribers[1].is_paused = true;
    for _ in 0..8 {
        world.load(100)?;
        world.settle(&mut ordinary())?;
        world.crash(0, Some(world.now));
    }
    world.customers.subscribers[1].is_paused = false;
    world.settle_customers()?;
    assert_eq!(
        world.customers.subscribers.iter().map(|subscriber| subscriber.gaps).collect::<Vec<_>>(),
        [0, 1]
    );

    // A subscriber that expects the previous update again sees a gap.
    world.customers.subscribers[0].next -= 1;
    assert!(world.certify(0, 1).unwrap_err().details.contains("another update than"));
    Ok(())
}

#[test]
fn the_status_says_what_calls_wait_for() -> Result<(), Finding> {
    let awaits = |world: &mut World, missing: Option<Missing>| {
        world.wait_for(&format!("{missing:?}"), 30_000, &mut ordinary(), |world| {
            world.hosts[1].ready().is_some_and(|process| *process.driver.diagnosis().borrow() == missing)
        })
    };
    let mut world = found_with(0, 4, &[(2, Release::Declines)])?;
    awaits(&mut world, None)?;
    world.crash(0, None);
    awaits(&mut world, Some(Missing::Primary))?;
    world.commit_at(1, PATIENCE, &mut ordinary())?;
    world.order(1, ordinary())?;
    awaits(&mut world, Some(Missing::Signers))?;
    world.crash(3, None);
    awaits(&mut world, Some(Missing::Members { connected: 2, needed: 3 }))?;
    world.read(1);
    world.call(1, &mut ordinary())?;
    world.pass(100)?;
    assert_eq!(world.status(1).unwrap().queued, 3);

    // Member 1 is connected to all, but two of them are paused.
    let mut world = found_with(0, 4, &[])?;
    for host in [2, 3] {
        world.hosts[host].process.as_mut().unwrap().paused_until = u64::MAX;
    }
    world.call(1, &mut ordinary())?;
    awaits(&mut world, Some(Missing::Votes))?;

    let mut world = found_with(0, 4, &[])?;
    world.crash(1, None);
    world.load(100)?;
    world.hosts[1].line.delay = 200;
    world.start(1, None)?;
    world.wait_for("a lag", 30_000, &mut ordinary(), |world| {
        world.status(1).is_some_and(|status| status.lag > 10)
    })?;
    world.settle(&mut ordinary())?;
    let status = world.status(1).unwrap();
    assert_eq!((status.lag, status.queued, status.missing), (0, 0, None));
    world.damage_snapshot(1);
    awaits(&mut world, Some(Missing::State))
}
