//! Changes of the council that it does not want, submitted by a faulty member.

use jurat_codec::EntryBytes;
use jurat_council::{
    ChangeRefusal, CouncilChange, CouncilHistory, EpochStep, HttpUrl, Member, MemberName, MembershipChange,
    Newcomer, PeerAddress, StepError,
};
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{Entry, OpaqueChange, Origin};
use jurat_member::{DecidedBatch, Frame};
use jurat_pbft::{
    Batch, BatchTime, CommitProof, Epoch, Message, Phase, Recipient, ReplicaId, RequestDigest, Sequence,
    Statement as _, View, Vote,
};
use jurat_trust::{ProposalId, RulesVersion};

use crate::{
    net::{Net, commitment, entry_of},
    support::{ORIGIN, genesis, join, leave, newcomer, seed, signed, step},
};

fn named(history: &CouncilHistory, name: &str) -> CouncilChange {
    let Newcomer { peer, http, .. } = newcomer(history, 5);
    let (network, epoch) = (history.genesis().network(), history.epoch());
    let node = Newcomer::of_seed(MemberName::new(name).unwrap(), peer, http, &seed(5), network, epoch);
    CouncilChange::new(epoch, MembershipChange::Add(node))
}

#[test]
fn a_newcomer_has_a_name_that_a_policy_can_have() {
    let mut net = Net::new(4);
    for name in ["council", "none"] {
        let history = net.cores[0].history().clone();
        let change = signed(&history, named(&history, name), 4);
        let refused = change.check_request(&history).unwrap_err();
        assert!(matches!(refused, ChangeRefusal::Unnameable { .. }), "{refused}");
        net.submit_change(0, &change);
        net.tell_all(3, &Frame::Entries(vec![entry_of(&change)]));
        net.run(2_000);
        assert_eq!((net.epoch(0), net.size(0)), (0, 0), "{name}");
        // A council can't begin with such a name, either.
        let origin = Origin::new(ORIGIN).unwrap();
        let mut members = genesis(4).members().to_vec();
        members[1] = Member::of_seed(MemberName::new(name).unwrap(), &origin, &seed(2)).unwrap();
        assert!(
            jurat_council::Genesis::founded_with(RulesVersion::FIRST, origin, members).is_err(),
            "{name}"
        );
    }
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, named(&history, "councils"), 3));
    net.run(crate::learners::ABSENCE + 1_000);
    assert_eq!(net.epoch(1), 1);
}

#[test]
fn only_a_members_replacement_takes_its_name_and_only_under_the_fourth_rules() {
    for (rules, leaves, is_allowed) in [(4, 1, true), (4, 2, false), (3, 1, false)] {
        let genesis = genesis(4).with_rules_version(RulesVersion::numbered(rules).unwrap());
        let history = CouncilHistory::new(genesis.clone()).unwrap();
        let join = named(&history, "node-2").change().joins().unwrap().clone();
        let change =
            CouncilChange::new(Epoch(0), MembershipChange::Replace { leave: ReplicaId(leaves), join });

        let refusal = signed(&history, change, 3).authorise(&history, &genesis.registry().unwrap()).err();
        assert_eq!(refusal, (!is_allowed).then(|| ChangeRefusal::NameTaken(crate::support::name(2))));
    }
}

/// Creates an unwanted change, depending on `number`: with too few signatures, of another epoch, or with
/// invalid signatures.
fn unwanted(history: &CouncilHistory, number: u64) -> EntryBytes {
    let peer = PeerAddress::new("h:1").unwrap();
    let http = HttpUrl::new(format!("http://h:{number}")).unwrap();
    let name = MemberName::new("x").unwrap();
    let (network, epoch) = (history.genesis().network(), history.epoch());
    let node = Newcomer::of_seed(name, peer, http, &seed(50), network, epoch);
    let mut change = CouncilChange::new(epoch, MembershipChange::Add(node));
    change.sign(ReplicaId(3), &seed(4).signing_key(KeyUse::Vote), network);
    match number % 3 {
        0 => entry_of(&change),
        1 => entry_of(&change.by_proposal(ProposalId(Digest::of(b"none such")))),
        _ => {
            // This removes member 1 with invalid signatures.
            let mut bytes = CouncilChange::new(epoch, MembershipChange::Remove(ReplicaId(1))).encode();
            *bytes.last_mut().unwrap() = 4;
            for id in 0_u8..4 {
                bytes.extend_from_slice(&[0, id]);
                bytes.extend_from_slice(&[number.to_be_bytes()[7]; 64]);
            }
            EntryBytes(Entry::CouncilChange(OpaqueChange::new(bytes).unwrap()).encode().into())
        }
    }
}

#[test]
fn changes_that_nobody_authorised_are_not_logged() {
    let mut net = Net::new(4);
    let history = net.cores[0].history().clone();
    let entries: Vec<_> = (0..300).map(|number| unwanted(&history, number)).collect();
    net.tell_all(3, &Frame::Entries(entries));
    net.submit(0, vec![commitment(1)]);
    net.run(3_000);
    for member in 0..3 {
        assert_eq!(net.size(member), 1);
        assert_eq!(net.cores[member].counters().refused_changes, 300);
        assert_eq!(net.cores[member].replica().view().0, 0);
    }
}

#[test]
fn a_former_member_changes_nothing_and_hands_over_no_changes() {
    let mut net = Net::new(5);
    let history = net.cores[0].history().clone();
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(1_000);
    assert_eq!(net.epoch(0), 1);
    let (history, size) = (net.cores[0].history().clone(), net.size(0));
    // The former member even submits a change that the council would accept.
    let wanted = signed(&history, join(&history, 6), 4);
    let old = signed(&genesis_history(5), join(&genesis_history(5), 6), 5);
    net.tell_all(4, &Frame::Entries(vec![entry_of(&wanted), entry_of(&old), unwanted(&history, 0)]));
    net.run(2_000);
    assert_eq!((net.size(0), net.epoch(0)), (size, 1));
    // Entries that the former member accepted from clients before it left are still ordered.
    net.tell_all(4, &Frame::Entries(vec![commitment(1).bytes().clone()]));
    net.run(1_000);
    assert_eq!(net.size(0), size + 1);
}

fn genesis_history(members: u8) -> CouncilHistory {
    CouncilHistory::new(genesis(members)).unwrap()
}

/// A batch that is committed after the last one of its epoch is never executed.
#[test]
fn a_change_in_a_void_batch_is_dropped() {
    for is_copied in [false, true] {
        let mut net = Net::new(5);
        let history = net.cores[0].history().clone();
        let (council, entries) = (history.council(), vec![unwanted(&history, 0)]);
        let batch = Batch {
            time: BatchTime(net.wall()),
            requests: vec![RequestDigest(jurat_log::leaf_hash(&entries[0].0))],
        };
        let (view, sequence) = (View(0), Sequence(2));
        let vote = Vote { phase: Phase::Commit, view, sequence, batch: batch.digest() };
        let commit = |member: u8| {
            let mut body =
                [&council.epoch().0.to_be_bytes()[..], council.digest().as_bytes(), &[0, member]].concat();
            vote.layout(&mut body);
            let key = seed(member + 1).signing_key(KeyUse::Vote);
            (ReplicaId(member.into()), vote.domain().sign(&key, council.network(), &body))
        };
        let proof =
            CommitProof { view, sequence, batch: vote.batch, commits: [0, 1, 3, 4].map(commit).into() };
        let frames = if is_copied {
            vec![Frame::Batches(vec![DecidedBatch { batch, proof, entries }])]
        } else {
            vec![Frame::Consensus(Message::Decided(batch, proof)), Frame::Entries(entries)]
        };
        for frame in &frames {
            net.send(0, Recipient::One(ReplicaId(2)), frame);
        }
        net.run(1);
        assert_eq!(net.cores[2].view().waiting_entries, 1);
        net.submit_change(0, &signed(&history, leave(&history, 4), 4));
        net.run(10_000);
        let member = &net.cores[2];
        assert_eq!((net.epoch(2), member.view().waiting_entries, member.replica().view()), (1, 0, View(0)));
    }
}

/// The epoch of a change ends while only one member has it. The other members no longer accept it, and that
/// member must not start view changes because of it.
#[test]
fn a_change_that_another_overtook_is_dropped() {
    let mut net = Net::new(5);
    let history = net.cores[0].history().clone();
    net.filter = Box::new(|from, _, frame| !(from == 2 && matches!(frame, Frame::Entries(_))));
    net.submit_change(2, &signed(&history, join(&history, 6), 4));
    net.run(5);
    net.submit_change(0, &signed(&history, leave(&history, 4), 4));
    net.run(200);
    net.filter = Box::new(|_, _, _| true);
    net.run(10_000);
    for member in 0..4 {
        let core = &net.cores[member];
        // The log has the other change, and the new council's first entry.
        assert_eq!((net.epoch(member), net.size(member), core.view().waiting_entries), (1, 2, 0));
        assert_eq!(core.replica().view().0, 0);
    }
}

/// A member that joined presents a second signature of its own key, with another name, link, log and
/// cosigning key.
#[test]
fn a_member_has_one_identity() {
    let before = genesis_history(4);
    let real = step(&before, signed(&before, join(&before, 5), 3), 10, 5);
    let mut honest = before.clone();
    honest.push(real.clone()).unwrap();
    // The encoding of `docs/formats.md`, with keys of which only the voting key belongs to the member.
    let Newcomer { peer, http, .. } = newcomer(&before, 5);
    let forged = newcomer_with_vote_of(&before, "bank-of-example", &peer, &http);
    let change = CouncilChange::new(Epoch(0), MembershipChange::Add(forged));
    let unsigned = EpochStep { change: change.clone(), ..real.clone() };
    assert!(matches!(before.clone().push(unsigned), Err(StepError::Change(ChangeRefusal::TooFew { .. }))));
    let proposed = change.by_proposal(ProposalId(Digest::of(b"none such")));
    let mut second = before;
    let refused = second.push(EpochStep { change: proposed, ..real }).unwrap_err();
    assert!(matches!(refused, StepError::Unproven(_)), "{refused}");
    assert_eq!(second.epoch(), Epoch(0));
}

fn newcomer_with_vote_of(
    history: &CouncilHistory,
    name: &str,
    peer: &PeerAddress,
    http: &HttpUrl,
) -> Newcomer {
    const JOIN: jurat_crypto::Domain = jurat_crypto::Domain::new("jurat/v1/council-join");
    let (own, other) = (seed(5), seed(77));
    let signers = [
        other.signing_key(KeyUse::Link),
        own.signing_key(KeyUse::Vote),
        other.signing_key(KeyUse::Log),
        other.signing_key(KeyUse::Cosign),
    ];
    let text = |text: &str| [&[u8::try_from(text.len()).unwrap()], text.as_bytes()].concat();
    let mut description = text(name);
    for signer in &signers {
        description.extend_from_slice(signer.verifying_key().as_bytes());
    }
    description.extend([text(peer.as_str()), text(http.as_str())].concat());
    let epoch = history.epoch().0.to_be_bytes();
    let message = [&epoch[..], &description].concat();
    let mut bytes = [&epoch[..], &[1], &description].concat();
    for signer in &signers {
        let proof = JOIN.sign(signer, history.genesis().network(), &message);
        bytes.extend_from_slice(&proof.to_bytes());
    }
    bytes.push(0);
    let change = CouncilChange::decode(&bytes).unwrap();
    change.change().joins().unwrap().clone()
}
