//! The first two operations of a federation, which add the spare admin key and enrol the first writer.

use std::{
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use jurat_attest::Signer;
use jurat_config::{Config, KnownAdmins, NodeFiles};
use jurat_council::MemberName;
use jurat_crypto::{NetworkId, SecretKey};
use jurat_server::run_member;
use jurat_trust::{
    Act, EnrolmentRequest, FederationId, KeyGroup, KeySet, Name, Operation, OperationSignature, Registration,
    Settings, SignedOperation,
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

/// A node that signs for its federation, which has made no operation yet.
pub(crate) struct Author<'a> {
    pub(crate) network: NetworkId,
    pub(crate) federation: &'a FederationId,
    pub(crate) node: &'a Signer,
}

impl Author<'_> {
    /// Signs the operation that gives a founder's federation a spare admin key.
    pub(crate) fn add_spare(&self, spare: &Signer) -> Result<SignedOperation, Failure> {
        let act = Act::ChangeKeys { group: KeyGroup::Admin, add: vec![spare.verifying_key()], threshold: 1 };
        self.sign(1, act, Some(spare))
    }

    /// Signs the registration of a newcomer's federation. It is recoverable, which it can't choose later.
    pub(crate) fn register(&self, name: &MemberName, spare: &Signer) -> Result<SignedOperation, Failure> {
        let admin =
            KeySet::new([self.node, spare].map(Signer::verifying_key), 1).map_err(Failure::internal)?;
        let settings =
            Settings::new(Name::new(name.as_str()).map_err(Failure::internal)?).with_recovery(true);
        self.sign(1, Act::Register(Registration { admin, teams: Vec::new(), settings }), Some(spare))
    }

    /// Signs the operation that enrols the first writer. Unlike its signature on the operation, a request gives the
    /// registry the key's name.
    pub(crate) fn enrol(
        &self,
        sequence: u64,
        writer: &Signer,
        by_request: bool,
    ) -> Result<SignedOperation, Failure> {
        let key = writer.verifying_key();
        let act = Act::AddAttestors { keys: vec![key] };
        if !by_request {
            return self.sign(sequence, act, Some(writer));
        }

        let name = writer.vkey()?.name().clone();
        let message = EnrolmentRequest::message(&name, &key, self.network, self.federation);
        let request = EnrolmentRequest::new(name, key, writer.sign_for(self.network, &message)?);
        let mut enrolment = self.sign(sequence, act, None)?;
        enrolment.add_request(request).map_err(Failure::internal)?;
        Ok(enrolment)
    }

    fn sign(&self, sequence: u64, act: Act, new_key: Option<&Signer>) -> Result<SignedOperation, Failure> {
        let operation = Operation { federation: self.federation.clone(), sequence, act };
        let message = operation.message(self.network);
        let mut complete = SignedOperation::new(operation).map_err(Failure::internal)?;
        for signer in [self.node].into_iter().chain(new_key) {
            let signature = signer.sign_for(self.network, &message)?;
            complete
                .add(OperationSignature { key: signer.verifying_key(), signature })
                .map_err(Failure::internal)?;
        }
        Ok(complete)
    }
}

/// Logs the operations for the given keys at a solo node that has never run.
pub(super) fn log(
    config: &Config,
    files: NodeFiles,
    federation: &FederationId,
    spare: Option<&Signer>,
    writer: Option<&Signer>,
) -> Result<(), Failure> {
    let network = files.genesis.network();
    let node =
        Signer::from(SecretKey::Seed { name: files.member.link.name().clone(), seed: files.seed.clone() });
    let author = Author { network, federation, node: &node };
    let mut operations = Vec::from_iter(spare.map(|spare| author.add_spare(spare)).transpose()?);
    let sequence = if spare.is_some() { 2 } else { 1 };
    operations.extend(writer.map(|writer| author.enrol(sequence, writer, true)).transpose()?);

    crate::runtime()?.block_on(submit(unlisted(config), files, operations))?;
    let Some(spare) = spare else { return Ok(()) };
    KnownAdmins::of(config).add(&[hex(&spare.verifying_key())]).map_err(Failure::local)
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
    operations: Vec<SignedOperation>,
) -> Result<(), Failure> {
    // Nothing of this log may be seen before it is complete, since a failure removes it.
    config.publish = None;

    let (stop, stopped) = watch::channel(false);
    let (ready, listening) = oneshot::channel();
    let node = run_member(config, None, files, stopped, |listening| {
        _ = ready.send(listening.http);
    });
    let requests = async {
        let address = listening.await.map_err(Failure::local)?;
        let client = Client::new(&format!("http://{address}"), TIMEOUT)?;
        for operation in operations {
            let path = "/api/v1/operations?wait=receipt";
            let answer = client.post(path, "application/octet-stream", operation.encode()).await?;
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
    ran.map_err(Failure::local).and(logged)
}
