//! Admission beside a query that never ends, on a running solo log.

use std::{
    path::Path,
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use jurat_codec::EntryBytes;
use jurat_council::{Genesis, Member, MemberName, RulesVersion};
use jurat_crypto::{Digest, KeyName, Seed, SignatureType, SigningKey, Vkey};
use jurat_link::Dialer;
use jurat_log::{Attestation, Entry, OpaqueOperation, Origin, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_store::{DataDir, Journal, LogStore, MemFs};
use jurat_trust::{FederationId, Operation, RevocationTerms, SignedOperation};
use tokio::{net::TcpListener, sync::watch, time::timeout};

use crate::{Clock, Engine, Outcome, Setup, StoredLedger, Timeouts, recover};

/// Time after which a submission counts as stuck.
const DEADLINE: Duration = Duration::from_mins(1);

fn solo_engine() -> Engine {
    let origin = Origin::new("log.example").unwrap();
    let name = MemberName::new("alone").unwrap();
    let seed = Seed::from_bytes([7; 32]);
    let founder = Member::of_seed(name.clone(), &origin, &seed).unwrap();
    let genesis = Genesis::founded_with(RulesVersion::LATEST, origin, vec![founder]).unwrap();

    let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), genesis.network()).unwrap();
    let ledger = StoredLedger::new(LogStore::open(&dir).unwrap().0).unwrap();
    let journal = Journal::open(&dir).unwrap().journal;
    let clock = Clock::start();
    let core =
        recover(genesis, jurat_member::Limits::default(), seed.clone(), ledger, None, Vec::new(), &clock)
            .unwrap();
    let dialer = Dialer::new(None);
    let setup = Setup {
        name,
        seed,
        clock,
        council: None,
        addresses: [].into(),
        announced: None,
        dialer,
        replication: None,
    };
    Engine::start(core, journal, &dir, setup).unwrap()
}

fn attestation(key: &SigningKey, file: &str) -> Entry {
    let name = KeyName::new("desk").unwrap();
    let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
    let subjects = [Subject::file(file, &Digest::of(file.as_bytes()))];
    let payload = Statement::compose(&subjects, "https://example.com/seen", None, &vkey).unwrap();
    Entry::Attestation(Attestation::sign(key, name, STATEMENT_PAYLOAD_TYPE, payload).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn admission_neither_waits_for_a_query_nor_misses_an_operation() {
    let engine = solo_engine();
    let member = engine.handle();
    let network = member.registry.read().registry.network();
    let key = SigningKey::from_seed(&[1; 32]);
    let mut revocation = SignedOperation::new(Operation {
        federation: FederationId::none(),
        sequence: 0,
        act: RevocationTerms::at_once(None, false).revoke(key.verifying_key()),
    })
    .unwrap();
    revocation.sign(&key, network).unwrap();
    let revocation = Entry::RegistryOperation(OpaqueOperation::new(revocation.encode()).unwrap());

    let (begin_query, has_query_begun) = mpsc::channel();
    let (end_query, may_query_end) = mpsc::channel::<()>();
    let registry = member.registry.clone();
    thread::spawn(move || {
        let _seen = registry.read();
        begin_query.send(()).unwrap();
        let _ = may_query_end.recv();
    });
    has_query_begun.recv().unwrap();

    let (stop, stopped) = watch::channel(false);
    let client = tokio::spawn(async move {
        let mut outcomes = Vec::new();
        for entry in [attestation(&key, "early"), revocation, attestation(&key, "late")] {
            let timeouts = Timeouts { receipt: DEADLINE, no_quorum: DEADLINE };
            let submission =
                member.submit(vec![EntryBytes(entry.encode().into())], Some(timeouts), None, |_| ());
            outcomes.extend(timeout(DEADLINE, submission).await.into_iter().flatten().flatten());
        }
        drop(end_query);
        stop.send(true).unwrap();
        outcomes
    });
    engine.run(TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::new(()), stopped).await.unwrap();
    let outcomes = client.await.unwrap();
    assert!(matches!(
        outcomes[..],
        [Ok(Outcome::Certified(..)), Ok(Outcome::Certified(..)), Ok(Outcome::Futile(_))]
    ));
}
