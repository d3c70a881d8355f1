//! A ledger of four processes, whose customers sign their transfers and trust no member.
//!
//! - `ledger create|open INDEX DIRECTORY PORT` runs member INDEX (0 to 3). It talks to the others on PORT + INDEX, and
//!   serves customers on PORT + 4 + INDEX.
//! - `ledger pay ADDRESS PAYER NUMBER PAYEE AMOUNT FILE` sends a payer's transfer with this number, and saves the receipt.
//! - `ledger verify FILE` verifies a receipt offline.

use std::{collections::BTreeMap, fs, io::Write};

use jurat_pbft_net::{
    BoxError, Builder, Cluster, Context, Member, Node, Receipt, Signature, SigningKey, StateMachine, Verified,
};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// In production, each member and each customer has a secret random seed, and others know only the public key.
fn key(name: &str) -> SigningKey {
    let mut seed = [0; 32];
    seed.iter_mut().zip(name.bytes()).for_each(|(byte, letter)| *byte = letter);
    SigningKey::from_seed(&seed)
}

/// A verifier needs the name and the keys. Any addresses will do for it.
fn cluster(port: u32) -> Result<Cluster, BoxError> {
    let member =
        |n| Member::new(key(&format!("member {n}")).verifying_key(), format!("127.0.0.1:{}", port + n));
    Ok(Cluster::new("ledger", [member(0)?, member(1)?, member(2)?, member(3)?])?)
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct Transfer {
    payer: String,
    /// The payer numbers its transfers from 1, and waits for the receipt of each before it signs the next.
    number: u64,
    payee: String,
    amount: u64,
}

impl Transfer {
    fn signed_bytes(&self) -> Vec<u8> {
        serde_json::json!(["ledger transfer", self]).to_string().into_bytes()
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Outcome {
    Paid { balance: u64 },
    InsufficientFunds { balance: u64 },
}

/// Each customer's balance, and its last transfer with the outcome.
struct Ledger(BTreeMap<String, (u64, Option<(Transfer, Outcome)>)>);

impl StateMachine for Ledger {
    type Update = (Transfer, Signature);
    /// `None` is for a transfer out of turn. That is not final: it may have been paid before, or be paid later.
    type Output = Option<Outcome>;

    fn validate((transfer, signature): &Self::Update) -> bool {
        key(&transfer.payer).verifying_key().verify(&transfer.signed_bytes(), signature).is_ok()
    }

    fn apply(&mut self, (transfer, _): Self::Update, _: &Context) -> Option<Outcome> {
        let (balance, last) = self.0.entry(transfer.payer.clone()).or_default();
        if transfer.number != last.as_ref().map_or(1, |(last, _)| last.number + 1) {
            // A retry gets the first outcome again, and so does a member that submits a transfer twice.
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

async fn run_member(builder: Builder, is_new: bool, address: String) -> Result<(), BoxError> {
    let initial = Ledger(BTreeMap::from([("alice".into(), (100, None))]));
    let node = if is_new { builder.create(initial).await? } else { builder.open().await? };
    let customers = TcpListener::bind(address).await?;
    loop {
        tokio::select! {
            customer = customers.accept() => tokio::spawn(serve(node.clone(), customer?.0)),
            reason = node.stopped() => return Err(reason.to_string().into()),
        };
    }
}

/// Responds to a signed transfer with its receipt, or with the text of an error.
async fn serve(node: Node<Ledger>, mut customer: TcpStream) -> Result<(), BoxError> {
    let mut request = Vec::new();
    (&mut customer).take(4096).read_to_end(&mut request).await?;
    let response = match node.commit_certified(serde_json::from_slice(&request)?).await {
        Ok(certified) => certified.receipt.to_bytes(),
        Err(error) => error.to_string().into_bytes(),
    };
    Ok(customer.write_all(&response).await?)
}

async fn pay(address: &str, transfer: Transfer, file: &str) -> Result<(), BoxError> {
    let update = (transfer.clone(), key(&transfer.payer).sign(&transfer.signed_bytes()));
    let mut member = TcpStream::connect(address).await?;
    member.write_all(&serde_json::to_vec(&update)?).await?;
    member.shutdown().await?;
    let mut response = Vec::new();
    member.take(1 << 20).read_to_end(&mut response).await?;
    let receipt = Receipt::from_bytes(&response).map_err(|_| String::from_utf8_lossy(&response))?;
    fs::write(file, response)?;
    print(receipt.verify(&cluster(0)?, &update)?)
}

fn print(verified: Verified<(Transfer, Signature), Option<Outcome>>) -> Result<(), BoxError> {
    let Transfer { payer, number, payee, amount } = verified.update.0;
    let outcome = verified.output.ok_or("the transfer was out of turn, which says nothing final")?;
    Ok(writeln!(std::io::stdout(), "transfer {number} of {payer}, {amount} to {payee}: {outcome:?}")?)
}

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [mode @ ("create" | "open"), index, directory, port] => {
            let port = u32::from(port.parse::<u16>()?);
            let builder = Builder::new(directory, key(&format!("member {index}")), &cluster(port)?);
            let address = format!("127.0.0.1:{}", port + 4 + u32::from(index.parse::<u8>()?));
            run_member(builder.receipts::<Ledger>(), mode == "create", address).await
        }
        ["pay", address, payer, number, payee, amount, file] => {
            let (number, amount) = (number.parse()?, amount.parse()?);
            pay(address, Transfer { payer: payer.into(), number, payee: payee.into(), amount }, file).await
        }
        ["verify", file] => print(Receipt::from_bytes(&fs::read(file)?)?.verified_content(&cluster(0)?)?),
        _ => Err("usage: see the first lines of examples/ledger.rs".into()),
    }
}
