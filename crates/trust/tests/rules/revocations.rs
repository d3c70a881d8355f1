//! Stolen keys under the fourth rules.

use jurat_crypto::{Digest, KeyName, SignatureType, VerifyingKey, Vkey};
use jurat_trust::{
    Act, DecodeError, Event, FederationId, KeyReport, KeyStanding, Operation, OrderedTime, Rejection,
    RevocationTerms, Revoker, Rotation, RulesVersion, SignedOperation,
};

use crate::rules::{
    fourth_rules::restored,
    world::{START, World, fed, public, signed, trust},
};

const THEFT: Option<OrderedTime> = Some(OrderedTime(START - 5));

/// Returns a key's revocation of itself that names no vkey.
pub(crate) fn unnamed_revocation(key: VerifyingKey, since: Option<OrderedTime>) -> Operation {
    Operation {
        federation: FederationId::none(),
        sequence: 0,
        act: RevocationTerms::at_once(since, false).revoke(key),
    }
}

pub(crate) fn revoke_itself(
    world: &mut World,
    key: &str,
    since: Option<OrderedTime>,
) -> Result<Vec<Event>, Rejection> {
    world.apply(&signed(unnamed_revocation(public(key), since), &[key.into()]))
}

pub(crate) fn vouch(world: &mut World, by: &str, key: &str) -> Result<Vec<Event>, Rejection> {
    world.run_signed(by, Act::AddAttestors { keys: vec![public(key)] }, &[&format!("{by}/admin"), key])
}

fn rotate(world: &mut World, old: &str, new: &str) {
    world.pass_days(1);
    let rotation = Rotation { old: public(old), new: public(new), grace_until: world.now.plus_days(30) };
    world.run_signed("a", Act::RotateKey(rotation.into()), &[old, new]).unwrap();
}

fn report(world: &World, key: &str) -> KeyReport {
    restored(world).key_report(&(&public(key)).into())
}

fn is_revoked(world: &World, key: &str) -> bool {
    matches!(report(world, key).standing, KeyStanding::Revoked(_))
}

#[test]
fn an_unregistered_key_revokes_itself_once_and_for_good() {
    let mut world = World::under(RulesVersion::FOURTH);
    for signers in [vec![], vec!["a/admin".into()], vec!["ana".into(), "ben".into()]] {
        let operation = unnamed_revocation(public("ana"), None);
        assert!(world.apply(&signed(operation, &signers)).is_err());
    }

    revoke_itself(&mut world, "ana", THEFT).unwrap();
    let KeyReport { federation, revoked_by, stolen_since, .. } = report(&world, "ana");
    assert_eq!((federation, revoked_by, stolen_since), (None, Some(Revoker::Itself), THEFT));
    assert!(is_revoked(&world, "ana"));
    assert!(matches!(revoke_itself(&mut world, "ana", None), Err(Rejection::RevokedKey { .. })));
    assert!(matches!(vouch(&mut world, "a", "ana"), Err(Rejection::KeyInUse(_))));
}

#[test]
fn earlier_rules_refuse_all_revocations_with_terms() {
    for mut world in [RulesVersion::FIRST, RulesVersion::SECOND, RulesVersion::THIRD].map(World::under) {
        vouch(&mut world, "a", "ana").unwrap();
        assert!(revoke_itself(&mut world, "ana", None).is_err());
        assert!(world.run("a", RevocationTerms::at_once(THEFT, true).revoke(public("ana"))).is_err());
    }
}

#[test]
fn a_key_revokes_only_itself_and_admins_end_its_successors() {
    let mut world = World::under(RulesVersion::FOURTH);
    let keys = ["old", "ana", "thief", "thief again"];
    vouch(&mut world, "a", "old").unwrap();
    for pair in keys.windows(2) {
        rotate(&mut world, pair[0], pair[1]);
    }
    let with_successors = RevocationTerms::at_once(THEFT, true).revoke(public("ana"));
    let overreach = Operation { act: with_successors.clone(), ..unnamed_revocation(public("ana"), None) };
    assert!(world.apply(&signed(overreach, &["ana".into()])).is_err());

    revoke_itself(&mut world, "ana", None).unwrap();
    assert_eq!(keys.map(|key| is_revoked(&world, key)), [false, true, false, false]);
    assert_eq!(report(&world, "ana").successor, Some((&public("thief again")).into()));

    assert!(matches!(world.run("b", with_successors.clone()), Err(Rejection::UnknownKey { .. })));
    world.run("a", with_successors).unwrap();
    assert_eq!(keys.map(|key| is_revoked(&world, key)), [true; 4]);
    assert_eq!(keys.map(|key| report(&world, key).stolen_since), [None, THEFT, THEFT, THEFT]);
}

#[test]
fn admins_keep_their_threshold_but_no_federation_shields_a_key_from_itself() {
    let mut world = World::under(RulesVersion::FOURTH);
    rotate(&mut world, "a/team-1", "thief");
    let refused = world.run("a", RevocationTerms::at_once(None, true).revoke(public("a/team-1")));
    assert!(matches!(refused, Err(Rejection::ThresholdOutOfReach { .. })));

    revoke_itself(&mut world, "e/admin", None).unwrap();
    assert!(matches!(world.run("e", trust("a", 1_000)), Err(Rejection::RevokedKey { .. })));
}

#[test]
fn only_an_admitted_federation_overrules_the_claim_of_a_key() {
    let other = Some(OrderedTime(START - 1));
    for (federation, shown) in [("a", other), ("e", THEFT)] {
        let mut world = World::under(RulesVersion::FOURTH);
        vouch(&mut world, federation, "ana").unwrap();
        revoke_itself(&mut world, "ana", THEFT).unwrap();
        world.run(federation, RevocationTerms::at_once(other, false).revoke(public("ana"))).unwrap();
        assert_eq!(report(&world, "ana").stolen_since, shown);
    }
}

#[test]
fn a_retirement_hides_no_revocation_by_the_key_itself() {
    let mut world = World::under(RulesVersion::FOURTH);
    vouch(&mut world, "a", "ana").unwrap();
    revoke_itself(&mut world, "ana", None).unwrap();
    world.run("a", RevocationTerms::at_once(None, false).revoke(public("ana"))).unwrap();
    assert_eq!(report(&world, "ana").revoked_by, Some(Revoker::Itself));
}

#[test]
fn under_the_fifth_rules_only_an_unregistered_key_can_take_its_date_back_but_never_move_it() {
    let mut world = World::under(RulesVersion::FIFTH);
    revoke_itself(&mut world, "ana", THEFT).unwrap();
    let first = report(&world, "ana").standing;
    world.pass_days(1);
    assert!(revoke_itself(&mut world, "ana", Some(OrderedTime(1))).is_err());

    revoke_itself(&mut world, "ana", None).unwrap();
    let KeyReport { standing, stolen_since, .. } = report(&world, "ana");
    assert_eq!((standing, stolen_since), (first, None));
    for since in [THEFT, None] {
        assert!(revoke_itself(&mut world, "ana", since).is_err());
    }

    vouch(&mut world, "e", "ben").unwrap();
    revoke_itself(&mut world, "ben", THEFT).unwrap();
    assert!(revoke_itself(&mut world, "ben", None).is_err());
}

#[test]
fn terms_keep_the_bytes_of_an_end_of_grace() {
    let since = OrderedTime(0x1234);
    let operation = |terms: RevocationTerms| Operation {
        federation: fed("a"),
        sequence: 1,
        act: terms.revoke(public("ana")),
    };
    for (terms, bits) in [
        (RevocationTerms::GraceUntil(since), 0x1234),
        (RevocationTerms::GraceUntil(OrderedTime(u64::MAX)), u64::MAX),
        (RevocationTerms::AtOnce { with_successors: false }, 0xa5a0_0000_0000_0000),
        (RevocationTerms::AtOnce { with_successors: true }, 0xa5a1_0000_0000_0000),
        (RevocationTerms::Stolen { since, with_successors: false }, 0xa5a0_0000_0000_1234),
        (RevocationTerms::Stolen { since, with_successors: true }, 0xa5a1_0000_0000_1234),
    ] {
        let bytes = operation(terms).encode();
        assert_eq!((bytes[1], bytes.last_chunk()), (9, Some(&bits.to_be_bytes())), "{terms:?}");
        assert_eq!(Operation::decode(&bytes), Ok(operation(terms)));
    }

    // Nobody signs a theft as a grace period, or the reverse.
    for terms in [
        RevocationTerms::GraceUntil(OrderedTime(0xa5a0_0000_0000_1234)),
        RevocationTerms::Stolen { since: OrderedTime(0), with_successors: false },
        RevocationTerms::Stolen { since: OrderedTime(u64::MAX), with_successors: false },
    ] {
        assert_eq!(SignedOperation::new(operation(terms)), Err(DecodeError::NoEncoding));
    }
}

#[test]
fn a_self_revocation_names_the_vkey_by_which_a_closed_log_knows_it() {
    let vkey = Vkey::new(KeyName::new("lab.example/ana").unwrap(), SignatureType::Ed25519, public("ana"));
    let operation = Operation::self_revocation(&vkey, THEFT);
    assert_eq!(operation.revoked_attestor(), Some(Digest::of(vkey.to_string().as_bytes())));

    let mut world = World::under(RulesVersion::LATEST);
    world.apply(&signed(operation, &["ana".into()])).unwrap();
    assert_eq!(report(&world, "ana").stolen_since, THEFT);
}
