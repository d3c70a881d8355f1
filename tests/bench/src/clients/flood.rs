//! A member that floods the others with votes, as fast as they read.

use std::{error::Error, fs};

use jurat_council::Genesis;
use jurat_crypto::{Digest, KeyUse, SecretKey, SigningKey};
use jurat_link::{Identity, Role, shake_hands};
use jurat_member::{Frame, Hello, Versions};
use jurat_pbft::{BatchDigest, Message, Phase, ReplicaId, Sequence, Signed, Statement as _, View, Vote};
use tokio::{net::TcpStream, task::JoinSet};

use crate::council::Council;

/// The member whose key is used. Its node must be stopped.
pub const FLOODER: u16 = 3;
/// Number of sequences for which there are votes: more than the council decides during a load.
const SEQUENCES: u64 = 400;

/// Starts to send valid Prepares for a batch that nobody proposes, and forged Commits. The flood lasts until the
/// result is dropped; a task ends only if its link does.
pub async fn start(council: &Council) -> Result<JoinSet<()>, Box<dyn Error>> {
    let dir = council.members[usize::from(FLOODER)].dir();
    let genesis: Genesis = serde_json::from_slice(&fs::read(dir.join("genesis.json"))?)?;
    let SecretKey::Seed { seed, .. } = SecretKey::parse(&fs::read_to_string(dir.join("node.key"))?, None)?
    else {
        return Err("node.key has no seed".into());
    };
    let (status, voters) = (council.status(0)?, genesis.council()?);
    let (view, first) =
        status["view"].as_u64().zip(status["sequence"].as_u64()).ok_or("no sequence in the status")?;
    let keys =
        [(Phase::Prepare, seed.signing_key(KeyUse::Vote)), (Phase::Commit, SigningKey::from_seed(&[1; 32]))];
    let mut frames = Vec::new();
    for sequence in (first..first + SEQUENCES).map(Sequence) {
        for (phase, key) in &keys {
            let statement =
                Vote { phase: *phase, view: View(view), sequence, batch: BatchDigest(Digest::of(b"")) };
            let mut body =
                [&voters.epoch().0.to_be_bytes()[..], voters.digest().as_bytes(), &FLOODER.to_be_bytes()]
                    .concat();
            statement.layout(&mut body);
            let signature = statement.domain().sign(key, genesis.network(), &body);
            let vote = Signed { signer: ReplicaId(FLOODER), statement, signature };
            assert_eq!(vote.verify(&voters).is_ok(), *phase == Phase::Prepare);
            frames.push(Frame::Consensus(Message::Vote(vote)).encode());
        }
    }
    let identity = Identity::with_static_secret(
        "jurat/v1/link",
        genesis.network(),
        &seed.signing_key(KeyUse::Link),
        seed.link_static_secret(),
    );
    let mut tasks = JoinSet::new();
    for member in &council.members[..usize::from(FLOODER)] {
        let mut stream = TcpStream::connect(&member.peer).await?;
        let (session, _) = shake_hands(&mut stream, Role::Initiator, &identity).await?;
        let (mut read, write) = stream.into_split();
        let (mut sender, frames) = (session.sender(write), frames.clone());
        sender.push(&Hello::new(Versions::OWN, "flood").encode());
        tasks.spawn(async move { drop(tokio::io::copy(&mut read, &mut tokio::io::sink()).await) });
        tasks.spawn(async move {
            while sender.flush().await.is_ok() {
                frames.iter().for_each(|frame| sender.push(frame));
            }
        });
    }
    Ok(tasks)
}
