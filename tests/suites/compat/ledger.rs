//! The example `ledger` of `jurat-pbft-net`: the directories and receipts that 7de4f6f wrote.

use std::{collections::BTreeMap, fs};

use jurat_pbft_net::{
    BoxError, Builder, Cluster, Context, Error, Member, Node, Receipt, Signature, SigningKey, StateMachine,
};
use jurat_tests::{PATIENCE, Ports};
use serde::{Deserialize, Serialize};

use super::archive::unpack;

fn key(name: &str) -> SigningKey {
    let mut seed = [0; 32];
    seed[..name.len()].copy_from_slice(name.as_bytes());
    SigningKey::from_seed(&seed)
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Transfer {
    payer: String,
    number: u64,
    payee: String,
    amount: u64,
}

type Update = (Transfer, Signature);

fn signed(payer: &str, number: u64, payee: &str, amount: u64) -> Update {
    let transfer = Transfer { payer: payer.into(), number, payee: payee.into(), amount };
    let signature = key(payer).sign(serde_json::json!(["ledger transfer", transfer]).to_string().as_bytes());
    (transfer, signature)
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
enum Outcome {
    Paid { balance: u64 },
    InsufficientFunds { balance: u64 },
}

/// The example's state machine, as that release had it.
struct Ledger(BTreeMap<String, (u64, Option<(Transfer, Outcome)>)>);

impl StateMachine for Ledger {
    type Update = Update;
    type Output = Option<Outcome>;

    fn apply(&mut self, (transfer, _): Update, _: &Context) -> Option<Outcome> {
        let (balance, last) = self.0.entry(transfer.payer.clone()).or_default();
        if transfer.number != last.as_ref().map_or(1, |(last, _)| last.number + 1) {
            return last.clone().filter(|(last, _)| *last == transfer).map(|(_, outcome)| outcome);
        }
        let (paid, outcome) = match balance.checked_sub(transfer.amount) {
            Some(balance) => (transfer.amount, Outcome::Paid { balance }),
            None => (0, Outcome::InsufficientFunds { balance: *balance }),
        };
        *balance -= paid;
        *last = Some((transfer.clone(), outcome.clone()));
        self.0.entry(transfer.payee).or_default().0 += paid;
        Some(outcome)
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::json!(self.0).to_string().into_bytes()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(Self(serde_json::from_slice(bytes)?))
    }
}

/// Commits a transfer, which is safe to repeat, and returns the outcome that its receipt proves.
async fn pay(node: &Node<Ledger>, cluster: &Cluster, update: Update) -> Option<Outcome> {
    loop {
        match node.commit_certified(update.clone()).await {
            Err(Error::Skipped) => {}
            result => return result.unwrap().receipt.verify(cluster, &update).unwrap().output,
        }
    }
}

#[tokio::test]
async fn the_directories_and_the_receipts_of_7de4f6f_open() {
    let (directory, ports) = (tempfile::tempdir().unwrap(), Ports::reserve());
    unpack(include_bytes!("../../compat/7de4f6f-ledger.gz"), directory.path());
    let member_key = |index: u16| key(&format!("member {index}"));
    let address = |index: u16| format!("127.0.0.1:{}", ports.base() + index);
    let members = (0..4).map(|index| Member::new(member_key(index).verifying_key(), address(index)).unwrap());
    let cluster = Cluster::new("ledger", members).unwrap();

    for (file, update, outcome) in [
        ("paid.receipt", signed("alice", 1, "bob", 30), Outcome::Paid { balance: 70 }),
        ("refused.receipt", signed("dave", 1, "alice", 5), Outcome::InsufficientFunds { balance: 0 }),
        ("last.receipt", signed("alice", 3, "bob", 13), Outcome::Paid { balance: 50 }),
    ] {
        let receipt = Receipt::from_bytes(&fs::read(directory.path().join(file)).unwrap()).unwrap();
        assert_eq!(receipt.verify::<_, Option<Outcome>>(&cluster, &update).unwrap().output, Some(outcome));
    }

    let mut nodes: Vec<Node<Ledger>> = Vec::new();
    for index in 0..4 {
        let builder =
            Builder::new(directory.path().join(format!("data/{index}")), member_key(index), &cluster);
        nodes.push(builder.receipts::<Ledger>().timeout(PATIENCE).open().await.unwrap());
    }
    // Member 0 lacks the last transfers, and the others lack a primary.
    let repeated = pay(&nodes[0], &cluster, signed("alice", 3, "bob", 13)).await;
    assert_eq!(repeated, Some(Outcome::Paid { balance: 50 }));
    let repeated = pay(&nodes[1], &cluster, signed("dave", 1, "alice", 5)).await;
    assert_eq!(repeated, Some(Outcome::InsufficientFunds { balance: 0 }));

    // Without this member, no receipt has a quorum unless member 0 signs it.
    nodes[3].shutdown().await;
    for (node, update, balance) in [
        (0, signed("erin", 1, "dave", 2), 5),
        (1, signed("bob", 711, "carol", 3), 30),
        (2, signed("carol", 701, "alice", 13), 0),
    ] {
        assert_eq!(pay(&nodes[node], &cluster, update).await, Some(Outcome::Paid { balance }));
    }
}
