//! The signing of withdrawals, from what one view of the log shows.

use std::{collections::BTreeSet, path::Path, sync::Arc};

use jurat_log::{Subject, WITHDRAWAL_TYPE, withdrawal_subject};
use jurat_verify::rules::Need;
use serde_json::json;

use super::{
    Target, Withdrawal,
    choice::{Choice, Chooser},
    held::Named,
};
use crate::{
    Attester, Failure, Vkey, Warning,
    council::CheckedLog,
    naming::SignedFile,
    standing::{Found, NodeLog, Reader, public_files_in},
};

/// The signers whose statements a path stands for.
#[derive(Clone, Copy)]
pub(super) enum Scope {
    Own,
    Federation,
}

/// The thing that is to be withdrawn, which decides whether other statements make the withdrawal fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    Statement,
    File,
    /// A file in all sizes, for the whole federation.
    Everything,
}

/// An attester, a reason and a view of the log, which several withdrawals can share.
pub(super) struct Preparer<'a> {
    attester: &'a Attester,
    own: &'a Vkey,
    predicate: String,
    log: Arc<CheckedLog>,
    reader: Reader,
}

impl<'a> Preparer<'a> {
    /// Polls the nodes. The first also gets these `needs`, as far as they fit into one request.
    pub(super) fn open(attester: &'a Attester, reason: &str, needs: &[Need]) -> Result<Self, Failure> {
        let own = attester.signer.vkey()?;
        let council = attester.council.for_one_call();
        let log = council.check_expecting(Some(&attester.signer), needs)?.into();
        let reader = Reader::of(&council).expecting(needs.iter().copied());
        Ok(Self { attester, own, predicate: json!({ "reason": reason }).to_string(), log, reader })
    }

    /// Asks about many paths together. Each withdrawal reports its own failure to get the answers.
    pub(super) fn prefetch(&self, all: &[(&Path, Named)]) {
        let prefetch = |log: &NodeLog| {
            log.lookup.prefetch(all.iter().flat_map(|(_, named)| named.needs_in(log.origin())));
            Ok(())
        };
        let _ = self.reader.read(prefetch, |()| true);
    }

    /// Signs the withdrawals that a path stands for.
    pub(super) fn prepare_named(
        &self,
        path: &Path,
        named: &Named,
        scope: Scope,
    ) -> Result<Withdrawal<'a>, Failure> {
        let aim = match (scope, named) {
            (Scope::Federation, _) => Aim::Everything,
            (Scope::Own, Named::Receipt(_)) => Aim::Statement,
            (Scope::Own, _) => Aim::File,
        };
        self.prepare(aim, |chooser| {
            let choice = match (scope, named) {
                (Scope::Own, Named::Digest(digest)) => chooser.by_digest(digest),
                (Scope::Own, Named::Receipt(held)) => chooser.by_receipt(held),
                (Scope::Own, Named::File(file)) => chooser.by_file(file),
                (Scope::Federation, Named::Digest(digest)) => {
                    chooser.all_by_digest(digest, Choice::default())
                }
                (Scope::Federation, Named::Receipt(held)) => chooser.all_by_receipt(held),
                (Scope::Federation, Named::File(file)) => chooser.all_by_file(file),
            }?;
            Ok(match named {
                Named::Digest(_) => choice,
                Named::Receipt(held) => chooser.with_receipts(choice, path, [&**held]),
                Named::File(file) => chooser.with_receipts(choice, path, file.held()),
            })
        })
    }

    /// Signs the withdrawals of the statements that `choose` finds.
    pub(super) fn prepare(
        &self,
        aim: Aim,
        choose: impl Fn(&Chooser<'_>) -> Result<Choice, Failure>,
    ) -> Result<Withdrawal<'a>, Failure> {
        let own = self.own;
        // Another node may prove a whole list, but would come to the same refusal.
        let is_final = |chosen: &Result<Choice, Failure>| match chosen {
            Ok(choice) => !choice.warnings.iter().any(Warning::is_gap),
            Err(failure) => !failure.is_inconclusive(),
        };
        let choose_in = |log: &NodeLog| {
            let chooser = Chooser { log, own };
            choose(&chooser).map(|choice| chooser.with_remainder(choice))
        };
        let chosen = self.reader.read(|log| Ok(choose_in(log)), is_final).flatten();
        let Choice { statements, warnings, receipts, mut files, needs_admin, stays_trusted, .. } =
            chosen.map_err(|failure| failure.remarking(&"nothing was sent"))?;

        files.extend(statements.iter().flat_map(|found| public_files_in(&found.attestation)));
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(*file));

        // Each statement gets an entry of its own, since a log may accept only short withdrawals from strangers.
        let mut targets = Vec::new();
        for Found { index, attestation, caption } in statements {
            let subject = withdrawal_subject(&attestation);
            let withdrawal = self.attester.signer.sign_statement(
                &[Subject::unnamed(&subject)],
                WITHDRAWAL_TYPE,
                Some(&self.predicate),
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
            council: &self.attester.council,
            log: self.log.clone(),
            has_gap,
            is_partial,
        })
    }
}
