//! The copy of an idle log takes later cosignatures, and never earlier ones.

use jurat_crypto::{KeyName, SignatureType, SigningKey, Vkey};
use jurat_gossip::{FollowOutput, Follower, SyncTimes};
use jurat_log::{Cosignature, Note, Policy, UnixMillis, UnixSeconds};

use crate::following::{
    LATER,
    site::{ORIGIN, Site},
};

#[test]
fn only_later_cosignatures_replace_the_note() {
    let [log_key, member_key] = [1, 2].map(|seed| SigningKey::from_seed(&[seed; 32]));
    let log = Vkey::new(KeyName::new(ORIGIN).unwrap(), SignatureType::Ed25519, log_key.verifying_key());
    let name = KeyName::new(format!("{ORIGIN}/one")).unwrap();
    let member = Vkey::new(name.clone(), SignatureType::CosignatureV1, member_key.verifying_key());
    let policy = Policy::parse(format!("log {log}\nwitness one {member}\nquorum one\n").as_bytes()).unwrap();

    let checkpoint = Site::new(3, "").checkpoint_at(3);
    let note_at = |seconds: u64| {
        let signature = checkpoint.to_text().sign(log.name().clone(), &log_key);
        let cosignature = Cosignature::sign(&checkpoint, &member_key, UnixSeconds::new(seconds).unwrap());
        let mut note = Note::new(checkpoint.to_text(), signature);
        note.add(cosignature.to_line(name.clone(), member_key.verifying_key())).unwrap();
        note
    };
    let origin = checkpoint.origin().clone();
    let mut follower = Follower::new(origin, policy, SyncTimes::default(), 1, Some(note_at(100))).unwrap();

    for (round, seconds, is_taken) in [(1, 100, false), (2, 400, true), (3, 200, false), (4, 700, true)] {
        let now = UnixMillis(round * LATER);
        let Some(FollowOutput::Get { request, .. }) = follower.wake(now, 0).pop() else {
            panic!("no request")
        };
        let offered = note_at(seconds);
        let outputs = follower.answered(request, Ok(Some(offered.to_string().into_bytes())), now, 0);
        let publishes =
            matches!(outputs.as_slice(), [FollowOutput::Publish { note, .. }] if *note == offered);
        assert_eq!(publishes, is_taken, "at {seconds}");
    }
}
