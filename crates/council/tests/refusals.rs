//! Refusals of accusations, policies, founders and encodings.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;

use jurat_council::{
    CouncilChange, CouncilHistory, EpochStep, Founder, FounderError, Genesis, GenesisError, HistoryError,
    LayoutError, MAX_HISTORY_BYTES, Member, MemberName, Newcomer, NewcomerError, RulesVersion,
    judge_evidence, policy_for_epoch,
};
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{Origin, Policy, UnixMillis, UnixSeconds};
use jurat_pbft::{BatchDigest, Council, Epoch, Evidence, Phase, ReplicaId, Sequence, Signed, View, Vote};
use jurat_trust::{Act, FederationId, Operation, ProposalId, SignedOperation};

use crate::support::{genesis, history, join, leave, name, newcomer, replace, seed, sign, signed};

/// Returns the evidence that the third member has voted for two batches.
fn double_vote(council: &Council) -> Vec<u8> {
    let signer = ReplicaId(2);
    let [one, other] = ["one", "other"].map(|batch| {
        let batch = BatchDigest(Digest::of(batch.as_bytes()));
        let statement = Vote { phase: Phase::Prepare, view: View(0), sequence: Sequence(9), batch };
        Signed { signer, statement, signature: sign(council, signer, &statement) }
    });
    Evidence::of_votes(council, one, other).unwrap().encode()
}

#[test]
fn evidence_convicts_only_if_it_holds_under_a_council_that_had_begun() {
    let history = history();
    let network = history.genesis().network();
    let judged = |evidence: Vec<u8>, sequence| {
        let act = Act::Accuse { evidence };
        let operation = Operation { federation: FederationId::new("fed:node-1").unwrap(), sequence: 1, act };
        let mut signed = SignedOperation::new(operation).unwrap();
        signed.sign(&seed(1).signing_key(KeyUse::Link), network).unwrap();
        let checked = Arc::new(signed.verify(network).unwrap());

        let roster = history.roster(history.chain().council_at(Sequence(sequence)).epoch());
        let unconvicted = checked.as_ref().clone().ordered_by(roster);
        format!("{:?}", judge_evidence(&checked, &history, Sequence(sequence))) != format!("{unconvicted:?}")
    };

    // Epoch 1 begins after sequence 5.
    let evidence = double_vote(history.chain().council_of(Epoch(1)).unwrap());
    assert_eq!([5, 6, 20].map(|sequence| judged(evidence.clone(), sequence)), [false, true, true]);
    let mut forged = evidence.clone();
    *forged.last_mut().unwrap() ^= 1;
    for other in [forged, evidence[1..].to_vec(), double_vote(&genesis(5).council().unwrap())] {
        assert!(!judged(other, 20));
    }
}

#[test]
fn only_a_councils_own_policy_is_converted_to_a_known_epoch() {
    let history = history();
    let own = history.policy_of(Epoch(0)).unwrap().unwrap();
    assert_eq!(policy_for_epoch(&own, &history, Epoch(3)), history.policy_of(Epoch(3)).unwrap());
    assert_eq!(policy_for_epoch(&own, &history, Epoch(4)), None);

    let stricter = Policy::parse(own.to_string().replace("council 3", "council 4").as_bytes()).unwrap();
    for other in [stricter, genesis(7).policy(&[]).unwrap()] {
        assert_eq!(policy_for_epoch(&other, &history, Epoch(3)), None);
    }
}

#[test]
fn a_name_must_fit_into_a_keys_name_after_the_origin() {
    let origin = Origin::new("o".repeat(248)).unwrap();
    let [fits, too_long] = ["node-1", "node-10"].map(|name| MemberName::new(name).unwrap());
    let founder = Member::of_seed(fits.clone(), &origin, &seed(1)).unwrap();
    assert_eq!(Member::of_seed(too_long.clone(), &origin, &seed(1)), Err(GenesisError::Origin));

    let Newcomer { peer, http, .. } = newcomer(&history(), 7);
    let until = UnixSeconds::new(1).unwrap();
    let found = |name| {
        let offer = Founder::of_seed(name, peer.clone(), http.clone(), origin.clone(), until, &seed(1));
        Founder::new(origin.clone(), until, &offer.request()).map(|founder| founder.member().unwrap())
    };
    assert_eq!(found(fits), Ok(founder.clone()));
    assert!(matches!(found(too_long), Err(FounderError::Newcomer(NewcomerError::Name(..)))));

    let solo = Genesis::founded_with(RulesVersion::LATEST, origin, vec![founder]).unwrap();
    let solo = CouncilHistory::new(solo).unwrap();
    let [fits, too_long] = [9, 10].map(|member| replace(&solo, 0, member).check_request(&solo));
    assert!(fits.is_ok() && too_long.unwrap_err().to_string().contains(name(10).as_str()));
}

#[test]
fn a_genesis_has_one_spelling_of_the_first_rules() {
    let mut file = serde_json::to_value(genesis(4)).unwrap();
    assert_eq!(serde_json::from_value::<Genesis>(file.clone()).unwrap(), genesis(4));
    file["registry_rules"] = 1.into();
    assert!(serde_json::from_value::<Genesis>(file).unwrap_err().to_string().contains("version 1"));
}

#[test]
fn encodings_are_strict_and_bounded() {
    let history = history();
    let refusal = CouncilHistory::decode(genesis(4), &vec![0; MAX_HISTORY_BYTES + 1]);
    assert!(matches!(refusal, Err(HistoryError::TooLarge(_))));
    let refusal = CouncilHistory::decode(genesis(4), &vec![0; MAX_HISTORY_BYTES]);
    assert!(matches!(refusal, Err(HistoryError::Layout(..))));

    let with_count = |count| {
        let mut bytes = leave(&history, 0).encode();
        *bytes.last_mut().unwrap() = count;
        CouncilChange::decode(&bytes)
    };
    assert!(matches!(with_count(100), Err(LayoutError::Short(_))));
    assert!(matches!(with_count(101), Err(LayoutError::TooMany { .. })));

    // The name follows the epoch, the kind and its own length.
    let mut bytes = signed(&history, join(&history, 7), 4).encode();
    bytes[10] = 0xff;
    assert!(matches!(CouncilChange::decode(&bytes), Err(LayoutError::Text(_, "name"))));
    let seat = history.seat(ReplicaId(0)).unwrap();
    let mut bytes = CouncilChange::to_rejoin(&history, seat, &seed(1), Digest::of(b""), false).encode();
    bytes[12] = b'.';
    assert!(matches!(CouncilChange::decode(&bytes), Err(LayoutError::Text(_, "name of a member"))));

    // The size comes before the root and the registry's digest.
    let mut bytes = history.steps()[0].encode();
    let size = bytes.len() - 72;
    bytes[size] = 0x80;
    assert!(matches!(EpochStep::decode(&bytes), Err(LayoutError::Text(_, "size of a log"))));
}

#[test]
fn only_valid_signatures_count_as_support() {
    let history = history();
    let mut change = signed(&history, join(&history, 7), 2);
    change.sign(ReplicaId(3), &seed(9).signing_key(KeyUse::Vote), history.genesis().network());
    assert_eq!(change.support(&history).0, [0, 2].map(ReplicaId));
}

#[test]
fn no_change_or_step_is_read_if_it_is_cut_off() {
    let history = history();
    let proposal = ProposalId(Digest::of(b"a proposal"));
    let seat = history.seat(ReplicaId(0)).unwrap();
    let newcomers = [7, 8, 9].map(|member| newcomer(&history, member));
    for change in [
        signed(&history, leave(&history, 0), 1),
        replace(&history, 0, 7).by_proposal(proposal),
        signed(&history, CouncilChange::invitation(history.epoch(), UnixMillis(7), newcomers), 1),
        CouncilChange::to_rejoin(&history, seat, &seed(1), Digest::of(b""), false),
    ] {
        let bytes = change.encode();
        assert_eq!(CouncilChange::decode(&bytes), Ok(change));
        assert!(
            (0..bytes.len())
                .all(|end| matches!(CouncilChange::decode(&bytes[..end]), Err(LayoutError::Short(_))))
        );
    }

    let bytes = history.steps()[1].encode();
    assert!((0..bytes.len()).all(|end| EpochStep::decode(&bytes[..end]).is_err()));
    for tail in [&[0][..], &[0, 0, 0, 1, 0]] {
        assert!(EpochStep::decode(&[&bytes, tail].concat()).is_err());
    }
}

#[test]
fn an_origin_and_a_url_must_fit_into_a_policy() {
    assert_eq!(Member::of_seed(name(1), &Origin::new("a log").unwrap(), &seed(1)), Err(GenesisError::Origin));
    let member = newcomer(&history(), 7).member(&Origin::new("a log").unwrap());
    assert!(matches!(member, Err(NewcomerError::Name(..))));
    assert!(genesis(4).policy(&["http://a.example".into()]).is_ok());
    assert!(matches!(genesis(4).policy(&["http://a b".into()]), Err(GenesisError::Policy(_))));
}
