//! Changes of a council: requests with their signatures, and the history made of them.

use std::sync::LazyLock;

use jurat_council::{
    CouncilChange, CouncilHistory, EpochStep, HttpUrl, MemberName, MembershipChange, Newcomer, PeerAddress,
    state_digest,
};
use jurat_crypto::{Digest, Seed as KeySeed, Signature};
use jurat_log::{Entry, TreeSize, UnixMillis};
use jurat_member::AddressBook;
use jurat_pbft::{
    BatchDigest, Checkpoint, CheckpointCertificate, EpochLink, Evidence, Phase, ReplicaId, Sequence, Signed,
    StateDigest, Statement, View, Vote,
};
use jurat_trust::ActionProof;

use super::{Seed, fixtures, seed};

pub(super) fn change(input: &[u8]) -> Option<()> {
    let change = CouncilChange::decode(input).ok()?;
    assert_eq!(change.encode(), input);
    let entry = change.to_entry().expect("whatever is a change fits into an entry");
    assert_eq!(Entry::decode(&entry.encode()).as_ref(), Ok(&entry));
    // A change has an effect only with a quorum of real signatures, unless it renews a key.
    if change.follow(founded()).is_ok_and(|made| made.renews().is_none()) {
        let (signed, _) = change.support(founded());
        assert!(signed.len() >= founded().council().quorum());
    }
    Some(())
}

pub(super) fn change_seeds() -> Vec<Seed> {
    let seat = founded().seat(ReplicaId(0)).expect("a member");
    let rejoin =
        CouncilChange::to_rejoin(founded(), seat, &fixtures::key_seeds()[0], Digest::of(b"nonce"), false);
    vec![
        seed("rejoin", rejoin.encode()),
        seed("join", join().encode()),
        seed("invitation", invitation().encode()),
        seed("leave", CouncilChange::new(founded().epoch(), MembershipChange::Remove(ReplicaId(1))).encode()),
    ]
}

/// Decodes steps that follow the genesis of the fixtures, or the addresses of its members, as stored by a node.
pub(super) fn steps(input: &[u8]) -> Option<()> {
    let addresses = AddressBook::decode(input, founded());
    assert_eq!(AddressBook::decode(&addresses.encode(), founded()), addresses);
    // A proof may follow a step. It must verify by itself.
    if let Ok(proof) = ActionProof::decode(input) {
        assert_eq!(proof.encode(), input);
        assert!(proof.verify(fixtures::genesis().network(), &Digest::of(b"registry")).is_err());
        return Some(());
    }
    // The steps that this node has executed may lack proofs that others must give, but no certificate.
    let executed = CouncilHistory::decode_executed(fixtures::genesis().clone(), input).ok()?;
    only_true_ones(&executed);
    let history = CouncilHistory::decode(fixtures::genesis().clone(), input).ok()?;
    assert_eq!(history, executed);
    assert_eq!(history.encode(), input);
    for step in history.steps() {
        assert_eq!(EpochStep::decode(&step.encode()).as_ref(), Ok(step));
    }
    only_true_ones(&history);
    Some(())
}

pub(super) fn step_seeds() -> Vec<Seed> {
    vec![seed("none", []), seed("one", grown().encode())]
}

/// Parses `council.json`.
pub(super) fn document(input: &[u8]) -> Option<()> {
    // Readers also take a genesis alone, and a text that an editor has saved.
    let anchor = jurat_verify::Anchor::parse(input);
    if let (Ok(anchor), Ok(history)) = (anchor, jurat_verify::rules::parse_history(input)) {
        assert_eq!(anchor.history(), Some(&history));
    }

    let kept = CouncilHistory::from_kept_json(input).ok()?;
    let history = CouncilHistory::from_json(input).ok()?;
    assert_eq!(history, kept);
    let again =
        CouncilHistory::from_json(history.to_json().as_bytes()).expect("what was written can be read");
    assert_eq!(again, history);
    if history.genesis() == fixtures::genesis() {
        only_true_ones(&history);
    }
    Some(())
}

pub(super) fn document_seeds() -> Vec<Seed> {
    vec![seed("founded", founded().to_json()), seed("grown", grown().to_json())]
}

/// Checks that a history has only councils that the members have signed. Other signatures of theirs may be in
/// it.
fn only_true_ones(history: &CouncilHistory) {
    let councils: Vec<Digest> = history.chain().councils().map(|council| *council.digest()).collect();
    let known: Vec<Digest> = grown().chain().councils().map(|council| *council.digest()).collect();
    assert!(known.starts_with(&councils), "a council that nobody certified");
    for epoch in (0..=history.epoch().0).map(jurat_pbft::Epoch) {
        assert!(history.policy_of(epoch).expect("a policy").is_some());
    }
}

fn founded() -> &'static CouncilHistory {
    static FOUNDED: LazyLock<CouncilHistory> =
        LazyLock::new(|| CouncilHistory::new(fixtures::genesis().clone()).expect("a history"));
    &FOUNDED
}

fn newcomer(name: &str, seed: u8) -> Newcomer {
    Newcomer::of_seed(
        MemberName::new(name).expect("a name"),
        PeerAddress::new(format!("{name}.example:8101")).expect("an address"),
        HttpUrl::new(format!("http://{name}.example:8100")).expect("a URL"),
        &KeySeed::from_bytes([seed; 32]),
        fixtures::genesis().network(),
        founded().epoch(),
    )
}

/// Returns a change by which Eve joins, signed by three of four members.
fn join() -> CouncilChange {
    signed_by_quorum(CouncilChange::new(founded().epoch(), MembershipChange::Add(newcomer("eve", 5))))
}

/// Returns an invitation, which only a solo log may follow.
fn invitation() -> CouncilChange {
    let newcomers = [newcomer("eve", 5), newcomer("fay", 6), newcomer("gus", 7)];
    signed_by_quorum(CouncilChange::invitation(founded().epoch(), UnixMillis(1), newcomers))
}

fn signed_by_quorum(mut change: CouncilChange) -> CouncilChange {
    for (id, key) in (0..3).map(ReplicaId).zip(fixtures::vote_keys()) {
        change.sign(id, key, fixtures::genesis().network());
    }
    change
}

fn grown() -> &'static CouncilHistory {
    static GROWN: LazyLock<CouncilHistory> = LazyLock::new(|| {
        let (change, council) = (join(), fixtures::council());
        let made = change.follow(founded()).expect("a quorum");
        let next = council.successor(&made, Sequence(7)).expect("a council");
        let (size, root) = (TreeSize::new(9).expect("a size"), Digest::of(b"root"));
        let registry = Digest::of(b"registry");
        let state = state_digest(size, &root, &registry);
        let checkpoint = Checkpoint { sequence: Sequence(7), state, next: Some(*next.digest()) };
        let signatures = (0..3).map(|id| (ReplicaId(id), sign(id, &checkpoint))).collect();
        let link = EpochLink { change: made, certificate: CheckpointCertificate { checkpoint, signatures } };
        let mut history = founded().clone();
        history.push(EpochStep { change, link, size, root, registry }).expect("a step that holds");
        history
    });
    &GROWN
}

/// Evidence against a member. Without the members' keys, nobody can be convicted of something that they did not
/// sign.
pub(super) fn evidence(input: &[u8]) -> Option<()> {
    let evidence = Evidence::decode(input).ok()?;
    assert_eq!(evidence.encode(), input);
    assert!(Evidence::is_labelled(input) && input.len() <= Evidence::MAX_BYTES);
    if let Ok(culprit) = evidence.verify(fixtures::council()) {
        let known = |known: &Evidence| known.contradiction() == evidence.contradiction();
        assert!(culprit == LIAR && lies().iter().any(known), "{culprit} did not sign that: {evidence:?}");
    }
    Some(())
}

pub(super) fn evidence_seeds() -> Vec<Seed> {
    let names = ["pre_prepare", "prepare", "commit", "checkpoint"];
    names.into_iter().zip(lies()).map(|(name, evidence)| seed(name, evidence.encode())).collect()
}

const LIAR: ReplicaId = ReplicaId(1);

/// Returns evidence of every kind of contradiction by a member.
fn lies() -> Vec<Evidence> {
    let council = fixtures::council();
    let votes = [Phase::PrePrepare, Phase::Prepare, Phase::Commit].map(|phase| {
        let vote = |batch: &[u8]| {
            let batch = BatchDigest(Digest::of(batch));
            signed(Vote { phase, view: View(1), sequence: Sequence(7), batch })
        };
        Evidence::of_votes(council, vote(b"one"), vote(b"another"))
    });
    let checkpoint = |next| {
        let state = StateDigest(Digest::of(b"state"));
        signed(Checkpoint { sequence: Sequence(32), state, next })
    };
    let checkpoints =
        Evidence::of_checkpoints(council, checkpoint(None), checkpoint(Some(Digest::of(b"next"))));
    votes.into_iter().chain([checkpoints]).map(|lie| lie.expect("a contradiction")).collect()
}

fn signed<S: Statement>(statement: S) -> Signed<S> {
    Signed { signer: LIAR, signature: sign(LIAR.0, &statement), statement }
}

fn sign<S: Statement>(id: u16, statement: &S) -> Signature {
    let council = fixtures::council();
    let mut body = council.epoch().0.to_be_bytes().to_vec();
    body.extend_from_slice(council.digest().as_bytes());
    body.extend_from_slice(&id.to_be_bytes());
    statement.layout(&mut body);
    statement.domain().sign(&fixtures::vote_keys()[usize::from(id)], council.network(), &body)
}
