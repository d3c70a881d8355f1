//! Taking statements back.

mod choice;
mod federation;
mod folder;
mod held;
mod many;
mod preparation;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_log::{Attestation, withdrawal_subject};

pub use self::folder::Yank;
use self::{
    held::{HeldReceipt, Named, Surroundings},
    preparation::{Aim, Preparer, Scope},
};
use crate::{
    Attester, Council, Digest, Failure, LoggedReceipt, Vkey, Warning,
    council::CheckedLog,
    standing::{Found, NodeLog, Reader, authorship::Authorship},
};

/// Withdrawals that are signed, but not yet sent.
#[non_exhaustive]
#[must_use = "nothing is withdrawn until this is submitted"]
pub struct Withdrawal<'a> {
    /// The statements to withdraw, oldest first, after those about a photo's other sizes. There is at least one,
    /// unless a [retraction](Attester::prepare_retraction) finds only statements that the key may not withdraw.
    pub targets: Vec<Target>,
    /// Warnings for the attestor, such as the statements that stay.
    pub warnings: Vec<Warning>,
    /// The receipts of the file and its other sizes whose statements are withdrawn afterwards. Offline, they still vouch for it.
    pub receipts: Vec<PathBuf>,
    /// The public digests of the files concerned, for [`Attester::readers_see`].
    pub files: Vec<Digest>,
    /// True if a plain statement stays, which an admin's [retraction](Attester::retract) would withdraw.
    pub needs_admin: bool,
    own: &'a Vkey,
    council: &'a Council,
    log: Arc<CheckedLog>,
    /// True if the log may have statements that are not among the targets.
    has_gap: bool,
    is_partial: bool,
}

/// A withdrawal that was sent, with the log's responses.
#[must_use = "the log may have refused it"]
pub struct Submitted<'a> {
    withdrawal: Withdrawal<'a>,
    /// The result for each target.
    results: Vec<Result<LoggedReceipt, Failure>>,
}

/// A statement to withdraw.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Target {
    /// The statement's place in the log.
    pub index: u64,
    /// Its caption, if it is a plain statement with one.
    pub caption: Option<String>,
    /// The names of its files, as far as they are public.
    pub names: Vec<String>,
    /// The digest under which readers look up its withdrawal.
    pub subject: Digest,
    /// The signed withdrawal.
    pub withdrawal: Attestation,
}

/// The result of withdrawing.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Withdrawn {
    /// The statements, oldest first, each with the receipt of its withdrawal.
    pub statements: Vec<(Target, LoggedReceipt)>,
    /// Warnings for the attestor, such as the statements that stay.
    pub warnings: Vec<Warning>,
    /// The receipts of the file and its other sizes whose statements are withdrawn. Offline, they still vouch for it.
    pub receipts: Vec<PathBuf>,
}

impl Attester {
    /// Withdraws a file, publicly and for good: all your plain statements about its content, whatever their captions, and
    /// whether or not you still have their receipts. Findings, other predicates and the manifests of folders above it stay.
    /// For a photo, that includes your plain statements about its other sizes, but no [other photo](Warning::OtherPhoto)
    /// that shares one.
    ///
    /// The path of a receipt withdraws that one statement. If you have no plain statement about the file, the receipts
    /// beside it decide. So an admin can withdraw for an attestor of their federation, a folder's path withdraws its
    /// manifest, and so does a file's for its only receipt, unless that is a finding.
    ///
    /// If a colleague, an earlier key or a folder's manifest keeps the file trusted, the call withdraws your statements, and
    /// then fails with [`Failure::StillTrusted`]. The author's [look-alikes](Warning::LookAlike) of a photo stay too, and are named.
    ///
    /// The node learns the file's digest, unless the evidence beside or above the file shows that it is private. If the node
    /// doesn't prove its list, the call withdraws the statements that it has found, and then fails.
    pub fn withdraw(&self, path: impl AsRef<Path>, reason: &str) -> Result<Withdrawn, Failure> {
        self.prepare_withdrawal(path, reason)?.submit_all()
    }

    /// Withdraws all your plain statements that name a digest, which the node learns. A manifest hides the digest of its file,
    /// so withdraw one [by its receipt](Self::withdraw_receipt).
    pub fn withdraw_digest(&self, digest: &Digest, reason: &str) -> Result<Withdrawn, Failure> {
        let named = Named::Digest(*digest);
        Preparer::open(self, reason, &named.needs())?
            .prepare_named(Path::new(""), &named, Scope::Own)?
            .submit_all()
    }

    /// Withdraws the one statement in a receipt.
    pub fn withdraw_receipt(&self, receipt: &str, reason: &str) -> Result<Withdrawn, Failure> {
        let held = HeldReceipt::of_bytes(Path::new("the text"), receipt.into())?;
        Preparer::open(self, reason, &[])?
            .prepare(Aim::Statement, |chooser| chooser.by_receipt(&held))?
            .submit_all()
    }

    /// Like [`withdraw`](Self::withdraw), but sends nothing yet, so that you can show the statements and ask. The path may
    /// also be a digest, written as `sha256:HEX`.
    pub fn prepare_withdrawal(
        &self,
        path: impl AsRef<Path>,
        reason: &str,
    ) -> Result<Withdrawal<'_>, Failure> {
        self.prepare_path(path.as_ref(), reason, Scope::Own)
    }

    /// Withdraws a file for your whole federation, as `jurat withdraw --colleagues` does: the plain statements of all its
    /// keys, about all sizes. They are taken from the log. The path may also be `sha256:HEX`, or any plain receipt of the file.
    ///
    /// This needs an admin key. Any other key withdraws its own statements. The call then fails with [`Failure::StillTrusted`] if
    /// [something stays](Warning::is_remainder), and so does an admin's.
    pub fn retract(&self, path: impl AsRef<Path>, reason: &str) -> Result<Withdrawn, Failure> {
        self.prepare_retraction(path, reason)?.submit_all()
    }

    /// Like [`retract`](Self::retract), but sends nothing yet.
    pub fn prepare_retraction(
        &self,
        path: impl AsRef<Path>,
        reason: &str,
    ) -> Result<Withdrawal<'_>, Failure> {
        self.prepare_path(path.as_ref(), reason, Scope::Federation)
    }

    fn prepare_path(&self, path: &Path, reason: &str, scope: Scope) -> Result<Withdrawal<'_>, Failure> {
        let named = Named::at(path, &mut Surroundings::of(&[path]))?;
        Preparer::open(self, reason, &named.needs())?.prepare_named(path, &named, scope)
    }
}

impl<'a> Withdrawal<'a> {
    /// The key that withdraws.
    pub const fn signer(&self) -> &'a Vkey {
        self.own
    }

    /// Returns true if other statements keep the file trusted, so that [`submit`](Self::submit) will fail after its work.
    pub const fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Asks the log which replaced captions become current again if these statements are withdrawn.
    pub fn returning_captions(&self) -> Result<Vec<String>, Failure> {
        let caption_of = |authorship: &Authorship| authorship.last_word()?.found.caption.clone();
        let is_target = |found: &Found| {
            self.targets.iter().any(|it| it.subject == withdrawal_subject(&found.attestation))
        };
        let ask = |log: &NodeLog| {
            let mut returning = BTreeSet::new();
            for file in &self.files {
                let mut authorship = log.authorship(file, self.own);
                authorship.gaps.reason.take().map_or(Ok(()), Err)?;
                let current = caption_of(&authorship);
                authorship.all.retain(|it| !is_target(&it.found));
                returning.extend(caption_of(&authorship).filter(|next| Some(next) != current.as_ref()));
            }
            Ok(Vec::from_iter(returning))
        };
        Reader::of(self.council).read(ask, |_| true)
    }

    /// Sends the withdrawals, and calls `on_logged` with the receipt of each.
    ///
    /// Fails afterwards if the log has refused one, if it [may have more](Warning::MayHaveMore), or if the withdrawal
    /// [is partial](Self::is_partial).
    pub fn submit(self, on_logged: impl FnMut(Target, LoggedReceipt)) -> Result<(), Failure> {
        self.send().finish(on_logged)
    }

    /// Sends the withdrawals in one request.
    ///
    /// The oldest goes first, so that a quota that runs out never leaves a caption standing without its correction.
    pub fn send(self) -> Submitted<'a> {
        let results = self.council.submit_all(&Vec::from_iter(self.signed()), &self.log);
        Submitted { withdrawal: self, results }
    }

    fn signed(&self) -> impl Iterator<Item = &Attestation> {
        self.targets.iter().map(|target| &target.withdrawal)
    }

    fn submit_all(mut self) -> Result<Withdrawn, Failure> {
        let warnings = std::mem::take(&mut self.warnings);
        let receipts = std::mem::take(&mut self.receipts);
        let mut statements = Vec::new();
        self.submit(|target, logged| statements.push((target, logged))).map_err(|failure| {
            let left = warnings.iter().filter(|it| it.is_remainder());
            failure.map(|message| left.fold(message, |message, it| format!("{message}\n{it}")))
        })?;
        Ok(Withdrawn { statements, warnings, receipts })
    }
}

impl<'a> Submitted<'a> {
    /// The withdrawal as it was prepared.
    pub const fn withdrawal(&self) -> &Withdrawal<'a> {
        &self.withdrawal
    }

    /// Calls `on_logged` with the receipt of each withdrawal that is logged, and fails like [`Withdrawal::submit`].
    pub fn finish(self, mut on_logged: impl FnMut(Target, LoggedReceipt)) -> Result<(), Failure> {
        let Withdrawal { targets, has_gap, is_partial, .. } = self.withdrawal;
        let mut refusal = None;
        for (target, result) in targets.into_iter().zip(self.results) {
            match result {
                Ok(logged) => on_logged(target, logged),
                Err(failure) => refusal = refusal.or(Some(failure)),
            }
        }
        refusal.map_or(Ok(()), Err)?;
        if has_gap {
            return Err(Failure::Incomplete("the statements that were found are withdrawn, but others may still stand: try again, or ask another node".into()));
        }
        if is_partial {
            return Err(Failure::StillTrusted(
                "the file is not fully withdrawn: a statement still vouches for it or for one of its sizes"
                    .into(),
            ));
        }
        Ok(())
    }
}
