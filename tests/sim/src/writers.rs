//! The writers of a log that is not open: a member's admin, who enrols and revokes one colleague after the other.

use jurat_crypto::KeyUse;
use jurat_log::{Attestation, Entry, OpaqueOperation, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_trust::{Act, FederationId, Operation, OrderedTime, RevocationTerms, SignedOperation};

use crate::{Attestor, Scenario, process::Setting};

/// Time of the admin's first entry, in milliseconds from the start. All links are up by then.
pub(super) const BEGIN: u64 = 300;
/// Time between two entries of the admin, in milliseconds.
pub(super) const STEP: u64 = 150;
/// The name of an attestor that nobody enrols.
pub(super) const STRANGER: &str = "stranger.example";
/// Number of the admin's entries from one enrolment to the next.
const TURN: u64 = 6;

/// Returns the colleague whose turn it is at this time.
pub(super) fn colleague(now: u64) -> Attestor {
    Attestor::named(&format!("colleague-{}", now.saturating_sub(BEGIN) / STEP / TURN))
}

/// Returns the admin's entry with this number.
pub(super) fn entry(setting: &Setting, number: u64) -> Entry {
    let member = &setting.genesis.members()[2];
    let admin = setting.seeds[2].signing_key(KeyUse::Link);
    let colleague = colleague(BEGIN + number * STEP);
    let key = colleague.key().verifying_key();
    // A hostile primary could reverse two operations, which would make the earlier one a stranger's.
    let (act, signers) = match (setting.plan.scenario, number % TURN) {
        (Scenario::Disagreements, 0) => {
            (Act::AddAttestors { keys: vec![key] }, vec![&admin, colleague.key()])
        }
        (Scenario::Disagreements, 3) => {
            (RevocationTerms::GraceUntil(OrderedTime(0)).revoke(key), vec![&admin])
        }
        _ => {
            let subject = Subject::unnamed(&jurat_crypto::Digest::of(&number.to_be_bytes()));
            let payload =
                Statement::compose(&[subject], "urn:example", None, &member.link).expect("a statement");
            let signed =
                Attestation::sign(&admin, member.link.name().clone(), STATEMENT_PAYLOAD_TYPE, payload);
            return Entry::Attestation(signed.expect("it fits"));
        }
    };

    let federation = FederationId::new(format!("fed:{}", member.name)).expect("an id");
    let mut signed =
        SignedOperation::new(Operation { federation, sequence: number + 1, act }).expect("an operation");
    for signer in signers {
        signed.sign(signer, setting.genesis.network()).expect("few signatures");
    }
    Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).expect("a short operation"))
}
