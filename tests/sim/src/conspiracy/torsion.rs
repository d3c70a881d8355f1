//! Signatures on checkpoints that hold only under the cofactored rule for Ed25519.

use curve25519_dalek::{EdwardsPoint, Scalar, constants::EIGHT_TORSION};
use jurat_crypto::{KeyUse, Signature, SigningKey};
use jurat_log::Checkpoint;
use jurat_member::{Frame, Ledger as _, MemberSignatures};
use jurat_trust::RulesVersion;
use sha2::{Digest as _, Sha512};

use super::{Audience, Memory, Node, Scene, Whisper, inventing::tell};

/// Sends such signatures for each checkpoint that a conspirator reaches.
pub(super) fn act(memory: &mut Memory, scene: &Scene<'_>) -> Vec<Whisper> {
    scene
        .conspirators()
        .filter(|node| memory.is_first((node.member, node.core.ledger().head().0)))
        .filter_map(|node| Some(tell(scene, node, Audience::All, &[Frame::Signatures(cosign(scene, node)?)])))
        .flatten()
        .collect()
}

fn cosign(scene: &Scene<'_>, node: &Node<'_>) -> Option<MemberSignatures> {
    let genesis = &scene.setting.genesis;
    let ledger = node.core.ledger();
    let (size, root) = ledger.head();
    let stamp = node.core.position().stamp?.into();
    let mut checkpoint = Checkpoint::stamped(genesis.origin().clone(), size, root, stamp, &ledger.subjects());
    if genesis.rules_version() >= RulesVersion::SECOND {
        checkpoint = checkpoint.with_all_digests();
    }

    let seed = &scene.setting.seeds[usize::from(node.member.0)];
    let text = checkpoint.to_text();
    let time = scene.wall() / 1_000;
    Some(MemberSignatures {
        size: size.value(),
        log: sign(&seed.signing_key(KeyUse::Log), text.as_str()),
        time,
        cosignature: sign(&seed.signing_key(KeyUse::Cosign), &format!("cosignature/v1\ntime {time}\n{text}")),
    })
}

/// Signs with a point of order 8 added to R.
fn sign(key: &SigningKey, message: &str) -> Signature {
    let hash = |parts: &[&[u8]]| Scalar::from_bytes_mod_order_wide(&Sha512::digest(parts.concat()).into());
    let secret = ed25519_dalek::SigningKey::from_bytes(&key.to_seed()).to_scalar();
    let nonce = hash(&[&key.to_seed(), message.as_bytes()]);
    let r = (EdwardsPoint::mul_base(&nonce) + EIGHT_TORSION[1]).compress().to_bytes();
    let s = nonce + hash(&[&r, key.verifying_key().as_bytes(), message.as_bytes()]) * secret;
    Signature::from_bytes([r, s.to_bytes()].concat().try_into().expect("two halves"))
}
