//! The bytes of frames and journal records, with those of `jurat-pbft` inside them.

use jurat_council::MemberName;
use jurat_pbft::{
    Batch, BatchDigest, BatchTime, Change, Checkpoint, CheckpointCertificate, CommitProof, Epoch, EpochLink,
    Message, NewView, Phase, PreparedCertificate, ReplicaId, RequestDigest, Roster, Sequence, Signed,
    StateDigest, Status, View, ViewChange, Vote,
};
use jurat_pins::{bytes, check, check_enum, check_with, digest, key, pinned, signature};
use jurat_trust::quota::QuotaAccount;

use crate::{
    Checkpoints, Copied, DecidedBatch, Echo, Frame, Incarnation, MemberSignatures, Pause, ProvenErasures,
    Record, RecoveryMessage, Renewal, RollCall, Sizes, incarnation::OldKey,
};

#[track_caller]
fn check_frames(name: &str, frames: &[Frame]) {
    check_with(name, frames, Frame::encode, |bytes| Frame::decode(bytes).ok());
}

/// A new variant fails to compile here, as a reminder to pin it.
const _: fn(Frame, Record) = |frame, record| {
    let (Frame::Clock(_)
    | Frame::Consensus(_)
    | Frame::Entries(_)
    | Frame::FetchEntries(_)
    | Frame::Signatures(_)
    | Frame::FetchCheckpoint(_)
    | Frame::Checkpoint(_)
    | Frame::Mail(_)
    | Frame::Addresses(_)
    | Frame::FetchBatches(..)
    | Frame::Batches(_)
    | Frame::RollCall(_)
    | Frame::Recovery(_)
    | Frame::Renewal(_)
    | Frame::Pause(_)
    | Frame::Echo(_)
    | Frame::Copied(_)
    | Frame::ProvenErasures(_)
    | Frame::Checkpoints(_)
    | Frame::Relayed(_)) = frame;
    let (Record::Entries(_)
    | Record::Consensus(_)
    | Record::Cosigned { .. }
    | Record::Incarnation(_)
    | Record::Roster(_)
    | Record::Overtaken(_)
    | Record::JoinerKeys(_)
    | Record::ClaimedErasures(_)
    | Record::EarlyLink(_)
    | Record::Rehearsed(_)) = record;
};

fn signed<S>(statement: S) -> Signed<S> {
    Signed { signer: ReplicaId(1), statement, signature: signature(2) }
}

fn vote() -> Signed<Vote> {
    signed(Vote {
        phase: Phase::Prepare,
        view: View(3),
        sequence: Sequence(4),
        batch: BatchDigest(digest(5)),
    })
}

pub(crate) fn batch() -> Batch {
    Batch { time: BatchTime(6), requests: vec![RequestDigest(digest(7))] }
}

pub(crate) fn checkpoint() -> Checkpoint {
    Checkpoint { sequence: Sequence(8), state: StateDigest(digest(9)), next: Some(digest(10)) }
}

fn certificate() -> CheckpointCertificate {
    CheckpointCertificate { checkpoint: checkpoint(), signatures: vec![(ReplicaId(11), signature(12))] }
}

pub(crate) fn proof() -> CommitProof {
    let commits = vec![(ReplicaId(16), signature(17))];
    CommitProof { view: View(13), sequence: Sequence(14), batch: BatchDigest(digest(15)), commits }
}

fn prepared() -> PreparedCertificate {
    PreparedCertificate {
        view: View(18),
        sequence: Sequence(19),
        batch: BatchDigest(digest(20)),
        pre_prepare: signature(21),
        prepares: vec![(ReplicaId(22), signature(23))],
    }
}

fn view_change() -> Signed<ViewChange> {
    signed(ViewChange { view: View(24), stable: Some(certificate()), prepared: vec![prepared()] })
}

fn new_view() -> Signed<NewView> {
    signed(NewView { view: View(25), view_changes: vec![view_change()], pre_prepares: vec![vote()] })
}

fn renewal() -> Change {
    Change::Renew { member: ReplicaId(26), key: key(27) }
}

fn link() -> EpochLink {
    EpochLink { change: renewal(), certificate: certificate() }
}

fn roster() -> Roster {
    Roster { epoch: Epoch(28), survivors: vec![ReplicaId(29)], stand_ins: vec![ReplicaId(30)] }
}

#[test]
fn consensus_messages() {
    check_enum("consensus phase", &[Phase::PrePrepare, Phase::Prepare, Phase::Commit]);
    let status = Status {
        epoch: Epoch(1),
        view: View(2),
        changing: true,
        executed: Sequence(3),
        stable: Sequence(4),
        council: digest(5),
    };
    check_enum(
        "consensus message",
        &[
            Message::PrePrepare(vote(), batch()),
            Message::Vote(vote()),
            Message::Checkpoint(signed(checkpoint())),
            Message::Stable(certificate()),
            Message::ViewChange(view_change()),
            Message::NewView(new_view()),
            Message::Status(status),
            Message::FetchDecided(Sequence(1), Sequence(2)),
            Message::Decided(batch(), proof()),
            Message::FetchBatch(Sequence(1), BatchDigest(digest(2))),
            Message::Batch(Sequence(1), batch()),
            Message::Epoch(link()),
            Message::Complaint(Epoch(1), View(2)),
        ],
    );
}

#[test]
fn consensus_records() {
    use jurat_pbft::Record;

    let replace = Change::Replace { leave: ReplicaId(3), join: key(4) };
    check_enum("consensus change", &[Change::Add(key(1)), Change::Remove(ReplicaId(2)), replace, renewal()]);
    check_enum(
        "consensus record",
        &[
            Record::Accepted(vote(), batch()),
            Record::Batch(Sequence(1), batch()),
            Record::Prepared(prepared()),
            Record::Decided(batch(), proof()),
            Record::Stable(certificate()),
            Record::ViewChange(view_change()),
            Record::NewView(new_view()),
            Record::Checkpoint(signed(checkpoint()), None),
            Record::Checkpoint(signed(checkpoint()), Some(renewal())),
            Record::Epoch(link()),
        ],
    );
}

#[test]
fn frames() {
    let mail =
        |position: usize| Frame::Mail(jurat_codec::EntryBytes(pinned("mail message")[position][..].into()));
    let signatures = MemberSignatures { size: 1, log: signature(2), time: 3, cosignature: signature(4) };
    check_frames(
        "member frame",
        &[
            Frame::Clock(1),
            Frame::Consensus(Message::Vote(vote())),
            Frame::Entries(vec![bytes("one"), bytes("two")]),
            Frame::FetchEntries(vec![digest(1)]),
            Frame::Signatures(signatures),
            Frame::FetchCheckpoint(1),
            Frame::Checkpoint("note".into()),
            mail(5),
            mail(3),
            Frame::Addresses(vec![bytes("address")]),
            Frame::FetchBatches(Sequence(1), Sequence(2)),
            Frame::Batches(vec![DecidedBatch {
                batch: batch(),
                proof: proof(),
                entries: vec![bytes("entry")],
            }]),
        ],
    );
}

#[test]
fn extensions() {
    let votes = [Some((Epoch(31), digest(32), vote())), None];
    let roll_call = [RollCall::Question(Sequence(1)), RollCall::Answer { has_journal: true, votes }];
    check_enum("roll call", &roll_call);
    check_frames("roll call frame", &roll_call.map(Frame::RollCall));

    let recovery = [
        RecoveryMessage::Notice { stands_in: true },
        RecoveryMessage::Request(roster()),
        RecoveryMessage::Accepted(roster()),
    ];
    check_enum("recovery message", &recovery);
    check_frames("recovery frame", &recovery.map(Frame::Recovery));

    let pause = [Pause::End, Pause::Begin, Pause::SentAfter(Sequence(1))];
    check_enum("pause", &pause);
    check_frames("pause frame", &pause.map(Frame::Pause));

    let sizes = Sizes { after: 1, through: 2 };
    let checkpoints = [Checkpoints::Request(sizes), Checkpoints::Answer(sizes, vec![bytes("note")])];
    check_enum("checkpoints", &checkpoints);
    check_frames("checkpoints frame", &checkpoints.map(Frame::Checkpoints));

    check_frames("renewal frame", &[Frame::Renewal(Renewal(bytes("change")))]);
    check_frames("copied frame", &[Frame::Copied(Copied { sequence: Sequence(1), dated: 2 })]);
    check_frames("relayed frame", &[Frame::Relayed(vec![bytes("one"), bytes("two")])]);
    check_frames(
        "echo frame",
        &[Echo { sent: 1, returned: None }, Echo { sent: 2, returned: Some(3) }].map(Frame::Echo),
    );

    let erased = vec![(bytes("placeholder"), vec![digest(1)])];
    let proven = ProvenErasures { history: bytes("history"), checkpoint: bytes("note"), erased };
    check_frames("proven erasures frame", &[Frame::ProvenErasures(proven)]);
}

#[test]
fn records() {
    check_enum(
        "member record",
        &[
            Record::Entries(vec![bytes("one"), bytes("two")]),
            Record::Entries(Vec::new()),
            Record::Consensus(jurat_pbft::Record::Accepted(vote(), batch())),
            Record::Cosigned { size: 1, root: digest(2), time: 3 },
        ],
    );

    let incarnation = Incarnation {
        nonce: digest(1),
        lost: vec![MemberName::new("node-2").unwrap()],
        minimum: vec![(3, digest(4))],
        stands_in: Some(OldKey(ReplicaId(5), Some(digest(6)))),
    };
    check("incarnation record", &[Record::Incarnation(incarnation)]);
    check("roster record", &[Record::Roster(roster())]);
    check("companions record", &[Record::JoinerKeys(vec![key(1), key(2)])]);
    check("claimed erasures record", &[Record::ClaimedErasures(vec![digest(1)])]);
    check("early link record", &[Record::EarlyLink(link())]);
    check("overtaken record", &[Record::Overtaken(Renewal(bytes("change")))]);
}

#[test]
fn payers() {
    check_enum(
        "payer",
        &[
            QuotaAccount::Strangers,
            QuotaAccount::Federation(1),
            QuotaAccount::Admins(2),
            QuotaAccount::Guests,
            QuotaAccount::Commitments,
            QuotaAccount::Repeats,
            QuotaAccount::Asked(3),
            QuotaAccount::Seats,
            QuotaAccount::Ballots(4),
        ],
    );
}
