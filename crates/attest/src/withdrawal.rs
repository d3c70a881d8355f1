//! Taking statements back.

mod choice;
mod federation;
mod folder;
mod held;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use jurat_log::{Attestation, Subject, WITHDRAWAL_TYPE, withdrawal_subject};
use jurat_verify::{files::checksums, rules::Need};
use serde_json::json;

pub use self::folder::Yank;
use self::{
    choice::{Choice, Chooser},
    held::{HeldReceipt, Named},
};
use crate::{
    Attester, Council, Digest, Failure, LoggedReceipt, Vkey, Warning,
    council::CheckedLog,
    naming::SignedFile,
    standing::{Found, NodeLog, Reader, authorship::Authorship, public_files_in},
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
    log: CheckedLog,
    /// True if the log may have statements that are not among the targets.
    has_gap: bool,
    is_partial: bool,
}

/// The thing that is to be withdrawn, which decides whether other statements make the withdrawal fail.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Aim {
    Statement,
    File,
    /// A file in all sizes, for the whole federation.
    Everything,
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
        self.prepare(reason, Aim::File, &[Need::Proof(*digest)], |chooser| chooser.by_digest(digest))?
            .submit_all()
    }

    /// Withdraws the one statement in a receipt.
    pub fn withdraw_receipt(&self, receipt: &str, reason: &str) -> Result<Withdrawn, Failure> {
        let held = HeldReceipt::of_bytes(Path::new("the text"), receipt.into())?;
        self.prepare(reason, Aim::Statement, &[], |chooser| chooser.by_receipt(&held))?.submit_all()
    }

    /// Like [`withdraw`](Self::withdraw), but sends nothing yet, so that you can show the statements and ask. The path may
    /// also be a digest, written as `sha256:HEX`.
    pub fn prepare_withdrawal(
        &self,
        path: impl AsRef<Path>,
        reason: &str,
    ) -> Result<Withdrawal<'_>, Failure> {
        let path = path.as_ref();
        if let Some(digest) = checksums::typed(path) {
            return self
                .prepare(reason, Aim::File, &[Need::Proof(digest)], |chooser| chooser.by_digest(&digest));
        }
        match Named::at(path)? {
            Named::Receipt(held) => self.prepare(reason, Aim::Statement, &[], |chooser| {
                Ok(chooser.with_receipts(chooser.by_receipt(&held)?, path, [&*held]))
            }),
            Named::File(file) => self.prepare(reason, Aim::File, &file.needs(), |chooser| {
                Ok(chooser.with_receipts(chooser.by_file(&file)?, path, file.held()))
            }),
        }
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
        let path = path.as_ref();
        if let Some(digest) = checksums::typed(path) {
            return self.prepare(reason, Aim::Everything, &[Need::Proof(digest)], |chooser| {
                chooser.all_by_digest(&digest, Choice::default())
            });
        }
        match Named::at(path)? {
            Named::Receipt(held) => self.prepare(reason, Aim::Everything, &[], |chooser| {
                Ok(chooser.with_receipts(chooser.all_by_receipt(&held)?, path, [&*held]))
            }),
            Named::File(file) => self.prepare(reason, Aim::Everything, &file.needs(), |chooser| {
                Ok(chooser.with_receipts(chooser.all_by_file(&file)?, path, file.held()))
            }),
        }
    }

    /// Signs the withdrawals of the statements that `choose` finds. It is expected to have these `needs`.
    fn prepare(
        &self,
        reason: &str,
        aim: Aim,
        needs: &[Need],
        choose: impl Fn(&Chooser<'_>) -> Result<Choice, Failure>,
    ) -> Result<Withdrawal<'_>, Failure> {
        let own = self.signer.vkey()?;
        let council = self.council.for_one_call();
        let log = council.check_expecting(Some(&self.signer), needs)?;
        // Another node may prove a whole list, but would come to the same refusal.
        let is_final = |chosen: &Result<Choice, Failure>| match chosen {
            Ok(choice) => !choice.warnings.iter().any(Warning::is_gap),
            Err(failure) => !failure.is_inconclusive(),
        };
        let choose_in = |log: &NodeLog| {
            let chooser = Chooser { log, own };
            choose(&chooser).map(|choice| chooser.with_remainder(choice))
        };
        let chosen = Reader::of(&council)
            .expecting(needs.iter().copied())
            .read(|log| Ok(choose_in(log)), is_final)
            .flatten();
        let Choice { statements, warnings, receipts, mut files, needs_admin, stays_trusted, .. } =
            chosen.map_err(|failure| failure.map(|message| format!("{message}; nothing was sent")))?;

        files.extend(statements.iter().flat_map(|found| public_files_in(&found.attestation)));
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(*file));

        // Each statement gets an entry of its own, since a log may accept only short withdrawals from strangers.
        let predicate = json!({ "reason": reason }).to_string();
        let mut targets = Vec::new();
        for Found { index, attestation, caption } in statements {
            let subject = withdrawal_subject(&attestation);
            let withdrawal = self.signer.sign_statement(
                &[Subject::unnamed(&subject)],
                WITHDRAWAL_TYPE,
                Some(&predicate),
            )?;
            let names = SignedFile::all_in(&attestation)
                .into_iter()
                .filter_map(|file| file.plain_name().map(Into::into))
                .collect();
            targets.push(Target { index, caption, names, subject, withdrawal });
        }
        let is_open = |it: &Warning| aim != Aim::Statement && matches!(it, Warning::ColleaguesUnknown(_));
        let has_gap = warnings.iter().any(|it| it.is_gap() || is_open(it));
        let is_partial = match aim {
            Aim::Statement => false,
            Aim::File => stays_trusted || warnings.iter().any(|it| matches!(it, Warning::ListedInFolder(_))),
            Aim::Everything => warnings.iter().any(Warning::is_remainder),
        };
        Ok(Withdrawal {
            targets,
            warnings,
            receipts,
            files,
            needs_admin,
            own,
            council: &self.council,
            log,
            has_gap,
            is_partial,
        })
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
    /// The oldest goes first, so that a failure in between never leaves a caption standing without its correction. Fails
    /// after the last one if the log [may have more](Warning::MayHaveMore), or if the withdrawal [is partial](Self::is_partial).
    pub fn submit(self, mut on_logged: impl FnMut(Target, LoggedReceipt)) -> Result<(), Failure> {
        for target in self.targets {
            let logged = self.council.submit(&target.withdrawal, &self.log)?;
            on_logged(target, logged);
        }
        if self.has_gap {
            return Err(Failure::Incomplete("the statements that were found are withdrawn, but others may still stand: try again, or ask another node".into()));
        }
        if self.is_partial {
            return Err(Failure::StillTrusted(
                "the file is not fully withdrawn: a statement still vouches for it or for one of its sizes"
                    .into(),
            ));
        }
        Ok(())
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
