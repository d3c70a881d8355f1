//! Admission, which reads entries before anything has checked them, and its settings.

use std::sync::LazyLock;

use jurat_codec::EntryBytes;
use jurat_crypto::KeyUse;
use jurat_log::{Attestation, Entry, STATEMENT_PAYLOAD_TYPE};
use jurat_member::{AdmissionPolicy, Core, Keys, Limits, Start};
use jurat_pbft::Now;
use jurat_trust::{ActionType, Registry, WriterMode, WriterPolicy, WriterSetting};

use super::{Seed, fixtures, member::MemoryLedger, seed};

/// A log that takes no free text from strangers, and so reads the most of each entry.
static LOG: LazyLock<(AdmissionPolicy, Registry)> = LazyLock::new(|| {
    let policy = WriterPolicy { mode: WriterMode::Limited, free_text: false, ..WriterPolicy::default() };
    let genesis = fixtures::genesis().clone().with_writers(policy);
    let registry = genesis.registry().expect("a registry");
    let keys = Keys { seed: fixtures::key_seeds()[0].clone() };
    let core = Core::recover(
        genesis,
        Limits::default(),
        &keys,
        MemoryLedger::default(),
        None,
        [],
        Start::without_roll_call(Now::default()),
    );
    (core.expect("a member").admission_policy().clone(), registry)
});

/// Settings have one spelling, no attestation passes without a payer, and a quick verdict needs no search.
pub(super) fn screen(input: &[u8]) -> Option<()> {
    let action = ActionType::new(WriterSetting::TYPE).expect("a type");
    if let Ok(Some(settings)) = WriterSetting::read_all(&action, input) {
        assert_eq!(WriterSetting::payload(&settings), input);
        return Some(());
    }

    let (door, registry) = &*LOG;
    let entries = [EntryBytes(input.to_vec().into())];
    let as_new = door.screen(&entries, registry, &|_, _| Vec::new(), fixtures::TIME);
    let as_copy = door.screen(&entries, registry, &|_, _| entries.to_vec(), fixtures::TIME);
    assert!(!door.is_quick(&entries[0], registry) || as_new == as_copy);

    if let Entry::Attestation(_) = Entry::decode(input).ok()? {
        assert_ne!(as_new, [Ok(None)]);
    }
    Some(())
}

pub(super) fn seeds() -> Vec<Seed> {
    let key = fixtures::key_seeds()[0].signing_key(KeyUse::Link);
    let name = fixtures::attestor().name().clone();
    let known = Attestation::sign(&key, name, STATEMENT_PAYLOAD_TYPE, fixtures::payload(b"file"));
    let settings = [WriterSetting::Mode(WriterMode::Known), WriterSetting::Strangers(7)];
    vec![
        seed("settings", WriterSetting::payload(&settings)),
        seed("stranger", fixtures::entry(0).encode()),
        seed("known", Entry::Attestation(known.expect("an attestation")).encode()),
    ]
}
