//! Packs: files with every statement about them, and the proof that there were no others.

#[doc(hidden)]
pub mod bag;
mod completeness;
#[doc(hidden)]
pub mod contents;
mod verdicts;

use std::path::Path;

use jurat_council::CouncilHistory;

use self::{completeness::Statements, contents::Contents};
use crate::{Failure, PackScope, Verdict, Verifier, statement::shortened};

/// The reason why a pack with a withheld entry can't be checked.
pub const INCOMPLETE: &str =
    "it lacks withheld entries, which could say anything; get a pack from another node";

/// A pack that is proven to account for every entry about its files.
#[doc(hidden)]
pub struct Pack {
    pub contents: Contents,
    /// The reader's verifier, with the later epochs that the pack proves.
    pub verifier: Verifier,
    statements: Statements,
}

impl Verifier {
    /// Checks a ZIP that `jurat pack` wrote, or the directory into which it was unpacked, and returns a verdict for
    /// each file and attested folder in it. It works offline, and knows the withdrawals up to the pack's date.
    ///
    /// An error means that the pack is damaged, or lacks a statement about one of its files. Anyone can make a pack
    /// of true files, so check that it has the ones that you expect.
    pub fn verify_pack(&self, path: impl AsRef<Path>) -> Result<Vec<Verdict>, Failure> {
        let pack = Pack::open(path.as_ref(), self.clone())?;
        if !pack.scope().is_complete() {
            return Err(Failure::Unreachable(INCOMPLETE.into()));
        }
        Ok(pack.verdicts(path.as_ref()))
    }
}

#[doc(hidden)]
impl Pack {
    pub fn open(path: &Path, verifier: Verifier) -> Result<Self, Failure> {
        Self::new(
            Contents::read(path).map_err(|error| Failure::False(shortened(&error.to_string())))?,
            verifier,
        )
    }

    pub fn new(contents: Contents, mut verifier: Verifier) -> Result<Self, Failure> {
        let offered = CouncilHistory::from_json(&contents.history)
            .map_err(|error| Failure::False(format!("its council.json is not valid: {error}")))?;
        // The pack's history can only continue the reader's, by steps that the reader's council signed.
        verifier.anchor.extend(offered)?;
        let statements = Statements::verify(&contents, &verifier.anchor)?;
        Ok(Self { contents, verifier, statements })
    }

    pub const fn scope(&self) -> &PackScope {
        &self.statements.scope
    }

    /// Returns the verdicts on the folders and files, which are shown below `root`.
    pub fn verdicts(&self, root: &Path) -> Vec<Verdict> {
        verdicts::of(self, root)
    }
}
