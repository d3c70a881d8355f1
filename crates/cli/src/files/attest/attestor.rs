//! A key that can attest, for `jurat use` and `jurat demo`.

use std::path::Path;

use jurat_attest::{Attester, Claim, SecretKey, Signer, Vkey};

use super::Attested;
use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        keys::{passphrase::PassphraseArguments, signer},
    },
};

pub(crate) struct Attestor {
    signer: Signer,
    vkey: Vkey,
}

impl Attestor {
    pub(crate) fn open(path: &Path, passphrase: &PassphraseArguments) -> Result<Self, Failure> {
        Self::of(signer::open(path, passphrase)?)
    }

    pub(crate) fn from_secret(secret: SecretKey) -> Result<Self, Failure> {
        Self::of(secret.into())
    }

    fn of(signer: Signer) -> Result<Self, Failure> {
        Ok(Self { vkey: signer.vkey()?.clone(), signer })
    }

    pub(crate) fn vkey(&self) -> Vkey {
        self.vkey.clone()
    }
}

/// Attests one file under its name and writes its receipt, without blocking the caller's other tasks.
pub(crate) async fn attest_one(
    client: &Client,
    attestor: &Attestor,
    file: &Path,
) -> Result<Attested, Failure> {
    let attester = Attester::new(attestor.signer.clone(), Context::default().council(&client.nodes(), None)?);
    let file = file.to_owned();
    let saved = tokio::task::spawn_blocking(move || attester.attest_file(file, &Claim::plain().with_names()));
    saved.await.map_err(Failure::internal)?.map(Attested::from)
}
