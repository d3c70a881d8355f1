//! The first two operations of a public log, which add the spare admin key and enrol the first writer.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use jurat_attest::Signer;
use jurat_crypto::{NetworkId, SecretKey};
use jurat_server::{
    Config, NodeFiles,
    internal::{KnownAdmins, LaterSettings, run_with},
};
use jurat_trust::{
    Act, EnrolmentRequest, FederationId, KeyGroup, Operation, OperationSignature, SignedOperation,
};
use tokio::sync::{oneshot, watch};

use crate::{
    Failure,
    shared::{
        client::{Client, LoggedReceipt},
        keys::key_names::hex,
    },
};

/// Time limit for an entry's receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Logs both operations at a node that has never run.
pub(super) fn log(
    config: &Config,
    files: NodeFiles,
    federation: &FederationId,
    spare: &Signer,
    writer: &Signer,
) -> Result<(), Failure> {
    let network = files.genesis.network();
    let node =
        Signer::from(SecretKey::Seed { name: files.member.link.name().clone(), seed: files.seed.clone() });
    let operation = |sequence, act| Operation { federation: federation.clone(), sequence, act };

    let act = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![spare.verifying_key()], threshold: 1 };
    let addition = sign(&operation(1, act), network, &[&node, spare])?;

    // Unlike a signature on the operation, a request gives the registry the key's name.
    let key = writer.verifying_key();
    let name = writer.vkey()?.name().clone();
    let signature = writer.sign_for(network, &EnrolmentRequest::message(&name, &key, network, federation))?;
    let mut enrolment = sign(&operation(2, Act::AddAttestors { keys: vec![key] }), network, &[&node])?;
    enrolment.add_request(EnrolmentRequest::new(name, key, signature)).map_err(Failure::unreachable)?;

    crate::runtime()?.block_on(submit(unlisted(config), files, [addition, enrolment]))?;
    KnownAdmins::of(config).add(&[hex(&spare.verifying_key())]).map_err(Failure::unreachable)
}

fn sign(operation: &Operation, network: NetworkId, signers: &[&Signer]) -> Result<SignedOperation, Failure> {
    let mut complete = SignedOperation::new(operation.clone()).map_err(Failure::unreachable)?;
    for signer in signers {
        let signature = signer.sign_for(network, &operation.message(network))?;
        complete
            .add(OperationSignature { key: signer.verifying_key(), signature })
            .map_err(Failure::unreachable)?;
    }
    Ok(complete)
}

/// Returns the settings for a brief run on ports that nobody knows.
pub(super) fn unlisted(config: &Config) -> Config {
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let mut config = config.clone();
    config.http.listen = any_port;
    if let Some(links) = &mut config.peer {
        links.listen = any_port;
    }
    config
}

/// Runs the node for as long as it takes to log the operations.
async fn submit(
    mut config: Config,
    files: NodeFiles,
    operations: [SignedOperation; 2],
) -> Result<(), Failure> {
    // Nothing of this log may be seen before it is complete, since a failure removes it.
    config.publish = None;

    let (stop, stopped) = watch::channel(false);
    let (ready, listening) = oneshot::channel();
    let node = run_with(config, LaterSettings::default(), None, files, stopped, |listening| {
        _ = ready.send(listening.http);
    });
    let requests = async {
        let address = listening.await.map_err(Failure::unreachable)?;
        let client = Client::new(&format!("http://{address}"), TIMEOUT)?;
        for operation in operations {
            let path = "/api/v1/operations?wait=receipt";
            let answer =
                client.post(path, "application/octet-stream", operation.encode()).await?.success()?;
            serde_json::from_slice::<LoggedReceipt>(&answer)
                .map_err(|_| Failure::unreachable("the new log gave no receipt in time"))?;
        }
        Ok(())
    };
    let (ran, logged) = tokio::join!(Box::pin(node), async {
        let logged = Box::pin(requests).await;
        stop.send_replace(true);
        logged
    });
    ran.map_err(Failure::unreachable).and(logged)
}
