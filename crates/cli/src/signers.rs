//! The flags that name a council: `--council` and `--policy`.

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
};

use clap::{ArgGroup, Args};
use jurat_verify::Anchor;
pub(crate) use jurat_verify::internal::checkpoint;

use crate::{
    Failure, files,
    history::{TypedNetwork, read_history, read_pinned_history},
};

/// Arguments that name the signers of a log's checkpoint.
#[derive(Debug, Args)]
pub(crate) struct SignerArguments {
    /// Refuse a checkpoint that this policy does not accept
    #[arg(short = 'p', long, value_name = "FILE")]
    pub(crate) policy: Option<PathBuf>,
    /// Or one that the council with this history has not certified
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
}

impl SignerArguments {
    pub(crate) fn read_council(&self) -> Result<Option<Anchor>, Failure> {
        read(None, self.council.as_deref(), None)
    }
}

/// Returns the demand for `--council` or `--policy`.
pub(crate) fn required() -> ArgGroup {
    ArgGroup::new("trusted").args(["council", "policy"]).required(true).multiple(true)
}

/// Reads a council's history or else a policy, if there is either.
pub(crate) fn read(
    policy: Option<&Path>,
    council: Option<&Path>,
    network: Option<TypedNetwork>,
) -> Result<Option<Anchor>, Failure> {
    match council {
        Some(path) => Ok(Some(read_pinned_history(path, network)?.into())),
        None => Ok(policy.map(files::read_policy).transpose()?.map(Anchor::from)),
    }
}

/// Like [`Anchor::update`], for any place with a history, such as a node's directory.
pub(crate) fn update(anchor: &mut Anchor, place: &OsStr) -> Result<(), Failure> {
    let Some(known) = anchor.history() else { return Ok(()) };
    match read_history(place) {
        Ok(offered) if offered.genesis().network() == known.genesis().network() => anchor.extend(offered),
        _ => Ok(()),
    }
}
