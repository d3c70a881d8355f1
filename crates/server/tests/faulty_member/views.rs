//! The size of the message that begins a view.

use jurat_crypto::{Digest, NetworkId, Signature, SigningKey};
use jurat_member::Frame;
use jurat_pbft::{
    Batch, Checkpoint, CheckpointCertificate, Config, Council, Epoch, Message, NewView, Phase,
    PreparedCertificate, Sequence, Signed, StateDigest, View, ViewChange, Vote,
};

use crate::net::id;

fn signed<S>(statement: S) -> Signed<S> {
    Signed { signer: id(0), statement, signature: Signature::from_bytes([0; 64]) }
}

/// Returns a NewView whose calls have this many certificates, each with this many signatures.
fn new_view(council: &Council, window: usize, signers: usize) -> Frame {
    let (members, quorum) = (council.size(), council.quorum());
    let (view, sequence, batch) = (View(0), Sequence(0), Batch::null().digest());
    let proposal = signed(Vote { phase: Phase::PrePrepare, view, sequence, batch });
    let checkpoint = Checkpoint { sequence, state: StateDigest(Digest::of(b"")), next: None };
    let signatures = |count| vec![(id(0), proposal.signature); count];
    let call = |_| {
        let prepares = signatures(signers - 1);
        let prepared =
            PreparedCertificate { view, sequence, batch, pre_prepare: proposal.signature, prepares };
        let stable = Some(CheckpointCertificate { checkpoint, signatures: signatures(members) });
        signed(ViewChange { view, stable, prepared: vec![prepared; window] })
    };
    let view_changes = (0..quorum).map(call).collect();
    let new_view = NewView { view, view_changes, pre_prepares: vec![proposal; window] };
    Frame::Consensus(Message::NewView(signed(new_view)))
}

#[test]
fn the_new_view_of_a_full_window_fits_in_a_frame() {
    let keys: Vec<_> = (0..100).map(|seed| SigningKey::from_seed(&[seed; 32]).verifying_key()).collect();
    for members in (4..=keys.len()).step_by(3) {
        let council = Council::new(NetworkId(Digest::of(b"")), Epoch(0), keys[..members].to_vec()).unwrap();
        let window = usize::try_from(Config::default().window_of(&council)).unwrap();
        // The size is linear in both numbers, and encoding the whole would take a second for each council.
        let size = |window, signers| new_view(&council, window, signers).encode().len();
        let (empty, signature) = (size(0, 1), size(1, 2) - size(1, 1));
        let sequence = size(1, 1) - empty + (council.quorum() - 1) * signature;
        assert!(empty + window * sequence <= jurat_codec::MAX_ENCODED, "{members} members");
    }
}
