//! Requests to enrol: they last, and they are good for nothing else.

use jurat_crypto::{Digest, KeyName, NetworkId};
use jurat_trust::{
    Act, EnrolmentRequest, KeyGroup, KeyRole, OrderedTime, Rejection, RevocationTerms, Rotation,
    RulesVersion, SignedOperation,
};

use crate::rules::{
    fourth_rules::restored,
    world::{World, fed, key, network, public},
};

fn request(name: &str, network: NetworkId, federation: &str) -> EnrolmentRequest {
    EnrolmentRequest::sign(KeyName::new(name).unwrap(), &key(name), network, &fed(federation))
}

fn unsigned(world: &World, requests: &[&EnrolmentRequest]) -> SignedOperation {
    let mut keys: Vec<_> = requests.iter().map(|request| request.key).collect();
    keys.sort_unstable();
    let mut signed = SignedOperation::new(world.operation("a", Act::AddAttestors { keys })).unwrap();
    for &request in requests {
        signed.add_request(request.clone()).unwrap();
    }
    signed
}

fn by_admin(world: &World, requests: &[&EnrolmentRequest]) -> SignedOperation {
    let mut signed = unsigned(world, requests);
    signed.sign(&key("a/admin"), network()).unwrap();
    signed
}

fn submit(world: &mut World, signed: &SignedOperation) -> Result<(), Rejection> {
    world.apply(&SignedOperation::decode(&signed.encode()).unwrap().assume_checked(network())).map(drop)
}

fn enrol(world: &mut World, requests: &[&EnrolmentRequest]) -> Result<(), Rejection> {
    submit(world, &by_admin(world, requests))
}

#[test]
fn a_request_lasts_and_works_once_but_the_signature_of_the_admin_goes_stale() {
    let mut world = World::under(RulesVersion::FIFTH);
    let [ana, ben, eva] = ["ana", "ben", "eva"].map(|name| request(name, network(), "a"));
    let stale = by_admin(&world, &[&ana]);
    enrol(&mut world, &[&ben]).unwrap();
    world.pass_days(400);
    assert!(matches!(submit(&mut world, &stale), Err(Rejection::StaleSequence { .. })));

    enrol(&mut world, &[&ana, &eva]).unwrap();
    let (registry, bytes) = (restored(&world), (&ana.key).into());
    assert_eq!(
        (registry.key_name(&bytes), registry.key_report(&bytes).role),
        (Some(&ana.name), Some(KeyRole::Attestor))
    );

    let rotation = Rotation { old: eva.key, new: public("next"), grace_until: OrderedTime(0) };
    world.run_signed("a", Act::RotateKey(rotation.into()), &["eva", "next"]).unwrap();
    assert_eq!(world.registry.key_name(&(&public("next")).into()), Some(&eva.name));

    world.run("a", RevocationTerms::GraceUntil(OrderedTime(0)).revoke(ana.key)).unwrap();
    assert_eq!(enrol(&mut world, &[&ana]), Err(Rejection::KeyInUse(bytes)));
}

#[test]
fn a_request_holds_for_one_network_federation_and_name_under_the_fifth_rules() {
    let mut world = World::under(RulesVersion::FIFTH);
    let valid = request("ana", network(), "a");
    let missing = Err(Rejection::MissingSignature((&valid.key).into()));
    for wrong in [
        request("ana", network(), "b"),
        request("ana", NetworkId(Digest::of(b"another")), "a"),
        EnrolmentRequest::new(KeyName::new("ben").unwrap(), valid.key, valid.signature),
    ] {
        assert!(by_admin(&world, &[&wrong]).verify(network()).is_err());
        assert!(by_admin(&world, &[&valid]).merge(&by_admin(&world, &[&wrong])).is_err());
        assert_eq!(enrol(&mut world, &[&wrong]), missing);
    }
    assert_eq!(enrol(&mut World::under(RulesVersion::FOURTH), &[&valid]), missing);
}

#[test]
fn a_request_carries_no_authority() {
    let mut world = World::under(RulesVersion::FIFTH);
    let [ana, admin] = ["ana", "a/admin"].map(|name| request(name, network(), "a"));
    for requests in [&[&ana][..], &[&ana, &admin]] {
        let signed = unsigned(&world, requests);
        assert!(submit(&mut world, &signed).is_err());
    }

    let to_admin = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![ana.key], threshold: 1 };
    for act in [to_admin, Act::AddAttestors { keys: vec![public("ben")] }] {
        assert!(SignedOperation::new(world.operation("a", act)).unwrap().add_request(ana.clone()).is_err());
    }
}

#[test]
fn requests_have_one_encoding() {
    let [ana, ben] = ["ana", "ben"].map(|name| request(name, network(), "a"));
    let bytes = by_admin(&World::new(), &[&ana, &ben]).encode();
    let (head, requests) = bytes.split_at(bytes.len() - 201);
    let (first, second) = requests[1..].split_at(100);
    let decodes = |parts: &[&[u8]]| SignedOperation::decode(&[head, &parts.concat()].concat()).is_ok();

    assert!(decodes(&[]) && decodes(&[&[2], first, second]));
    assert!(!decodes(&[&[0]]) && !decodes(&[&[1], first, second]));
    assert!(!decodes(&[&[2], second, first]) && !decodes(&[&[2], first, first]));
}
