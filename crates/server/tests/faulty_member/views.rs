//! The size of the message that begins a view.

use jurat_crypto::{Digest, Signature};
use jurat_member::Frame;
use jurat_pbft::{
    Batch, Checkpoint, CheckpointCertificate, Config, Message, NewView, Phase, PreparedCertificate, Sequence,
    Signed, StateDigest, View, ViewChange, Vote, max_faulty,
};

use crate::net::id;

fn signed<S>(statement: S) -> Signed<S> {
    Signed { signer: id(0), statement, signature: Signature::from_bytes([0; 64]) }
}

/// Returns the largest frame with which an honest primary begins a view: all windows are full, and the faulty
/// members' certificates have the signatures of all members.
fn largest_new_view(members: usize) -> Frame {
    let (faulty, window) = (max_faulty(members), usize::try_from(Config::default().window).unwrap());
    let quorum = (members + faulty + 1).div_ceil(2);
    let (view, sequence, batch) = (View(0), Sequence(0), Batch::null().digest());
    let proposal = signed(Vote { phase: Phase::PrePrepare, view, sequence, batch });
    let checkpoint = Checkpoint { sequence, state: StateDigest(Digest::of(b"")), next: None };
    let signatures = |count| vec![(id(0), proposal.signature); count];
    let call = |member| {
        let prepares = signatures(if member < faulty { members - 1 } else { quorum - 1 });
        let prepared =
            PreparedCertificate { view, sequence, batch, pre_prepare: proposal.signature, prepares };
        let stable = Some(CheckpointCertificate { checkpoint, signatures: signatures(members) });
        signed(ViewChange { view, stable, prepared: vec![prepared; window] })
    };
    let view_changes = (0..quorum).map(call).collect();
    let new_view = NewView { view, view_changes, pre_prepares: vec![proposal; window] };
    Frame::Consensus(Message::NewView(signed(new_view)))
}

/// The documentation states this limit.
#[test]
fn every_new_view_of_58_members_fits_in_a_frame() {
    assert!(jurat_codec::encode(&largest_new_view(58)).len() <= jurat_codec::MAX_ENCODED);
}
