//! Receipts, reads, subscriptions and timeouts through the public interface, and the ledger example.

use std::{collections::BTreeMap, fs, time::Duration};

use jurat_pbft_net::{
    BoxError, Builder, Cluster, Context, Error, Missing, Position, Receipt, ReceiptError, Shortfall,
    StartError, StateMachine, StopReason, wire::Frame,
};
use jurat_store::Survivors;
use serde::{Deserialize, Serialize};
use tokio::{process::Command, task::JoinSet};

use crate::{
    example::example,
    harness::{Harness, List, Update, eventually, key},
    network::Ports,
};

async fn start(size: usize, configure: impl Fn(Builder) -> Builder) -> Harness {
    let mut harness = Harness::plan(size).await;
    for index in 0..size {
        let builder = configure(harness.builder(index).receipts::<List>());
        harness.nodes.insert(index, builder.create(List::default()).await.unwrap());
    }
    harness
}

#[tokio::test]
async fn receipts_verify_beside_a_false_signer_and_fail_beside_two() {
    let harness = start(4, |builder| builder).await;
    let falsify = |liars: usize| {
        harness.network.filter(move |from, _, frame| match frame {
            Frame::FetchSignature(counter) => {
                assert_ne!(counter << 64 >> 80, 0, "counters that can be guessed don't salt the state");
                Some(vec![frame])
            }
            Frame::Signature(counter, _) if from < liars => {
                Some(vec![Frame::Signature(counter, Some(key(from).sign(b"another output")))])
            }
            frame => Some(vec![frame]),
        });
    };
    falsify(1);
    let mut calls = JoinSet::new();
    for number in 0..20 {
        let node = harness.nodes[&3].clone();
        calls.spawn(async move { (number, node.commit_certified(Update::Append(number)).await.unwrap()) });
    }
    let results = calls.join_all().await;
    let items = harness.nodes[&2].read(|list| list.items.clone()).await.unwrap();
    let other = Cluster::new("other", harness.members[..4].to_vec()).unwrap();
    for (number, certified) in results {
        let receipt = Receipt::from_bytes(&certified.receipt.to_bytes()).unwrap();
        let verified = receipt.verify::<_, usize>(&harness.cluster, &Update::Append(number)).unwrap();
        assert_eq!((verified.update, verified.output), (Update::Append(number), certified.output));
        assert_eq!(items[verified.output], (number, verified.unix_millis));
        assert_eq!(verified.position, certified.position);
        assert_eq!(
            receipt.verify::<_, usize>(&harness.cluster, &Update::Length),
            Err(ReceiptError::OtherUpdate)
        );
        assert_eq!(verified.signers, [1, 2, 3].map(|index| key(index).verifying_key()));
        assert_eq!(receipt.verified_content::<Update, u8>(&harness.cluster), Err(ReceiptError::OtherType));
        assert!(matches!(
            receipt.verified_content::<Update, usize>(&other),
            Err(ReceiptError::Signatures(_))
        ));
    }

    falsify(2);
    let error = harness.nodes[&3].commit_certified(Update::Append(20)).await.unwrap_err();
    assert!(matches!(error, Error::Uncertified { reason: Shortfall::Disputed, .. }), "{error}");
    assert_eq!(harness.nodes[&3].read_stale(|list| list.items.len()).await.unwrap(), 21);
}

/// A state machine whose outputs have mistakes.
struct Flat;

#[derive(Debug, Serialize, Deserialize)]
enum Output {
    Fine,
    Unencodable {
        #[serde(flatten)]
        fields: BTreeMap<u8, u8>,
    },
    Undecodable(#[serde(skip_serializing_if = "Option::is_none")] Option<u8>, u8),
}

impl StateMachine for Flat {
    type Update = u8;
    type Output = Output;

    fn apply(&mut self, kind: u8, _: &Context) -> Output {
        match kind {
            0 => Output::Fine,
            1 => Output::Unencodable { fields: BTreeMap::new() },
            _ => Output::Undecodable(None, 0),
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        Vec::new()
    }

    fn restore(_: &[u8]) -> Result<Self, BoxError> {
        Ok(Self)
    }
}

#[tokio::test]
async fn mistakes_with_receipts_have_their_own_errors() {
    let harness = Harness::plan(1).await;
    let started = harness.builder(0).receipts::<List>().create(Flat).await;
    assert!(matches!(started, Err(StartError::OtherMachine)));
    let node = harness.builder(0).create(Flat).await.unwrap();
    assert_eq!(node.commit_certified(0).await.unwrap_err(), Error::NoReceipts);
    node.shutdown().await;

    let node = harness.builder(0).receipts::<Flat>().open::<Flat>().await.unwrap();
    let (plain, fine, unencodable, undecodable) = tokio::join!(
        node.commit(1),
        node.commit_certified(0),
        node.commit_certified(1),
        node.commit_certified(2)
    );
    assert!(plain.is_ok() && fine.is_ok());
    for error in [unencodable.unwrap_err(), undecodable.unwrap_err()] {
        assert!(matches!(error, Error::Uncertified { reason: Shortfall::Encoding, .. }), "{error}");
    }
}

#[tokio::test]
async fn calls_that_wait_for_signers_leave_the_queue_to_plain_commits() {
    let mut harness = Harness::plan(4).await;
    for index in 0..3 {
        let builder =
            if index < 2 { harness.builder(index).receipts::<List>() } else { harness.builder(index) };
        harness.nodes.insert(index, builder.create(List::default()).await.unwrap());
    }
    let mut calls = JoinSet::new();
    for node in vec![harness.nodes[&0].clone(); 4096] {
        calls.spawn(async move { node.commit_certified(Update::Length).await });
    }
    eventually("a full queue", async || harness.status(0).await.queued == 4096).await;
    harness.append(0, 1).await;
    assert!(calls.try_join_next().is_none());
}

#[tokio::test]
async fn a_timeout_says_what_was_missing() {
    let harness = Harness::plan(4).await;
    let builder = harness.builder(0).receipts::<List>().timeout(Duration::from_millis(200));
    let node = builder.explain_timeouts().create(List::default()).await.unwrap();
    eventually("a diagnosis", async || node.status().await.is_ok_and(|status| status.missing.is_some()))
        .await;
    let (commit, certified, read) =
        tokio::join!(node.commit(Update::Length), node.commit_certified(Update::Length), node.read(|_| ()));
    for error in [commit.unwrap_err(), certified.unwrap_err(), read.unwrap_err()] {
        assert!(matches!(error, Error::Stalled(Missing::Members { connected: 1, needed: 3, .. })), "{error}");
        assert!(error.is_outcome_unknown());
    }
}

#[tokio::test]
async fn a_subscription_continues_after_a_power_cut_and_from_a_read() {
    let mut harness = Harness::start(1).await;
    let mut updates = harness.nodes[&0].subscribe(Position::FIRST);
    let committed = harness.nodes[&0].commit(Update::Append(100)).await.unwrap();
    let details = committed.proof.verified_details(&harness.cluster).unwrap();
    assert_eq!((details.submitter, details.signers), (key(0).verifying_key(), vec![key(0).verifying_key()]));
    let applied = updates.next().await.unwrap();
    assert_eq!((applied.position, applied.context.unix_millis), (details.position, details.unix_millis));

    harness.nodes[&0].commit(Update::Append(101)).await.unwrap();
    harness.cut_power(&[0], Survivors::Nothing).await;
    assert!(matches!(updates.next().await, Err(Error::Stopped(_))));
    harness.open(&[0]).await;
    let mut updates = harness.nodes[&0].subscribe(updates.cursor());
    assert_eq!(updates.next().await.unwrap().update, Update::Append(101));

    harness.outrun(&[0]).await;
    eventually("dropped batches", async || {
        matches!(harness.nodes[&0].subscribe(updates.cursor()).next().await, Err(Error::FellBehind(_)))
    })
    .await;
    let (length, mut updates) = harness.nodes[&0].read_and_subscribe(|list| list.items.len()).await.unwrap();
    assert_eq!(harness.nodes[&0].commit(Update::Append(102)).await.unwrap().output, length);
    assert_eq!(updates.next().await.unwrap().update, Update::Append(102));

    harness.nodes.clear();
    assert_eq!(updates.next().await.unwrap_err(), Error::Stopped(StopReason::Shutdown));
}

#[tokio::test]
async fn the_ledgers_customers_verify_their_receipts_in_another_process() {
    assert!(include_str!("../../examples/ledger.rs").lines().count() <= 150);
    let program = example("ledger");
    let directory = tempfile::tempdir().unwrap();
    let ports = Ports::reserve();
    let command = |line: &str| {
        let mut command = Command::new(&program);
        command.args(line.split(' ')).current_dir(&directory).kill_on_drop(true);
        command
    };
    let run = async |line: &str| {
        let output = command(line).output().await.unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    };
    let members =
        [0, 1, 2, 3].map(|index| command(&format!("create {index} {index} {}", ports.base)).spawn().unwrap());
    for (member, transfer) in
        ["alice 1 bob 30 paid", "alice 1 bob 30 again", "bob 1 carol 31 short"].iter().enumerate()
    {
        eventually("a payment", async || {
            run(&format!("pay {} {transfer}", ports.address(4 + member))).await.is_some()
        })
        .await;
    }
    assert_eq!(run(&format!("pay {} alice 3 bob 1 early", ports.address(4))).await, None);
    drop(members);

    assert_eq!(run("verify paid").await.unwrap(), "transfer 1 of alice, 30 to bob: Paid { balance: 70 }\n");
    assert_eq!(run("verify again").await, run("verify paid").await);
    assert!(run("verify short").await.unwrap().ends_with("InsufficientFunds { balance: 30 }\n"));
    // The receipt ends with the balance.
    let mut bytes = fs::read(directory.path().join("paid")).unwrap();
    *bytes.last_mut().unwrap() = 1;
    fs::write(directory.path().join("forged"), bytes).unwrap();
    assert_eq!(run("verify forged").await, None);
}
