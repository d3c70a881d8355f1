//! Collection of the facts about a file: the statements in its receipts and in the log, and the fate of each.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    SearchTerm,
    internal::{Redaction, withdrawal_subject},
};
use jurat_trust::KeyBytes;

use super::{Asked, Case, lines::FORKED};
use crate::{
    Doubt, Failure, Statement,
    advice::Advice,
    assessment::Assessment,
    files,
    lookup::{Lookup, MAX_LISTED},
    manifest,
    outcome::{Facts, Fate},
    statement::Nature,
    tiles::redactions::withheld_warning,
    withdrawal::{Status, Withdrawal},
};

struct Inquiry<'a> {
    case: &'a Case,
    lookup: Option<&'a Lookup>,
    facts: Facts,
    /// The statements that may be theirs, by the subject of their withdrawal, with the answer about it if there is one.
    candidates: BTreeMap<Digest, (Statement, Option<Withdrawal>)>,
    strangers: BTreeSet<Digest>,
    /// The signers of the receipts at hand.
    signers: BTreeSet<KeyBytes>,
    /// The entries that were considered.
    read: BTreeSet<u64>,
}

/// The relation of a subject to the case, which decides the statements that count. Findings always do.
#[derive(Clone, Copy)]
enum About<'a> {
    /// The file itself.
    File,
    /// A manifest, with its claim about the file or folder.
    Manifest(&'a Statement),
    /// A file in the folder.
    Part,
}

/// Collects the facts of a case. `answered` has its assessments, with the log's answers about them.
pub(super) fn gather(case: &Case, answered: &[Assessment], asked: Option<Asked<'_>>) -> Facts {
    let lookup = asked.and_then(|asked| asked.lookup.ok());
    let mut inquiry = Inquiry {
        case,
        lookup,
        facts: Facts { has_pins: case.verifier.has_pins(), ..Facts::default() },
        candidates: BTreeMap::new(),
        strangers: BTreeSet::new(),
        signers: BTreeSet::new(),
        read: BTreeSet::new(),
    };

    inquiry.note_failures();
    for (given, answered) in case.assessments.iter().zip(answered) {
        inquiry.add_receipt(given, answered);
    }
    if let Some(asked) = asked.filter(|_| inquiry.facts.fault.is_none()) {
        inquiry.read_log(asked);
    }
    for redaction in &case.missing {
        inquiry.add_missing(redaction);
    }
    inquiry.finish()
}

impl Inquiry<'_> {
    fn doubt(&mut self, doubt: Doubt, reason: impl Into<String>) {
        if self.facts.doubts.iter().all(|(known, _)| *known != doubt) {
            self.facts.doubts.push((doubt, reason.into()));
        }
    }

    /// Notes the evidence that is false, or can't be checked.
    fn note_failures(&mut self) {
        let all = &self.case.assessments;
        let one_holds = all.iter().any(|given| given.holds.is_some());
        let matters = |given: &&Assessment| !(one_holds && (given.is_beside_the_point() || given.is_spare));

        for Assessment { report, .. } in
            all.iter().filter(|given| given.holds.is_none() && !given.report.is_absent).filter(matters)
        {
            let reason = report.reason.clone().unwrap_or_default();
            if report.checked {
                self.facts.fault.get_or_insert(reason);
            } else {
                self.doubt(Doubt::NoEvidence, reason);
            }
        }
    }

    fn add_receipt(&mut self, given: &Assessment, answered: &Assessment) {
        let Some((holds, statement)) = given.holds.as_ref().zip(Statement::of_receipt(given)) else { return };
        match self.lookup.map(|lookup| lookup.has_in_history(&holds.verified.endorsement.checkpoint)) {
            None | Some(Ok(true)) => {
                self.read.insert(statement.index);
            }
            Some(Ok(false)) => self.facts.fault = Some(FORKED.into()),
            Some(Err(reason)) => self.doubt(Doubt::Incomplete, reason),
        }
        if let Some(caveat) = &answered.report.caveat {
            self.doubt(Doubt::NoEvidence, caveat);
        }

        let packed = given.report.withdrawal.clone().filter(|_| self.lookup.is_none());
        self.signers.insert(statement.attestor().key().into());
        self.add(statement, answered.report.withdrawal.clone().or(packed));
    }

    fn add(&mut self, statement: Statement, withdrawal: Option<Withdrawal>) {
        let id = withdrawal_subject(&statement.attestation);
        if !self.is_candidate(&statement) {
            self.strangers.insert(id);
            return;
        }

        // Anyone can log a statement again under another name, which must not move it past an enrolment or an erasure.
        let (known, _) = self.candidates.entry(id).or_insert_with(|| (statement.clone(), withdrawal));
        known.date(statement.logged_by);
        if statement.index < known.index {
            (known.index, known.attestation) = (statement.index, statement.attestation);
        }
    }

    fn is_candidate(&self, statement: &Statement) -> bool {
        let key = statement.attestor().key().into();
        if self.facts.has_pins {
            self.case.verifier.names(&key, self.lookup) == Some(true)
        } else {
            self.signers.contains(&key)
        }
    }

    fn add_missing(&mut self, redaction: &Redaction) {
        let index = redaction.tombstone.index.value();
        if self.read.contains(&index) {
            return;
        }
        if redaction.decision().is_none() {
            self.doubt(Doubt::Incomplete, withheld_warning(redaction));
        } else if self.case.verifier.trusts(&KeyBytes(redaction.tombstone.signer), index, self.lookup) {
            self.facts.erased = self.facts.erased.max(Some(index));
        }
    }

    /// Reads the log's statements about the file, and about the manifests that list it.
    fn read_log(&mut self, asked: Asked<'_>) {
        let lookup = match asked.lookup {
            Ok(lookup) => lookup,
            Err(failure) => return self.doubt(Doubt::Incomplete, failure.message()),
        };
        let undated = lookup.as_of.is_none().then(|| "the policy proves no time of the log's answer".into());
        if let Some(reason) = lookup.staleness(asked.now).or(undated) {
            self.doubt(Doubt::Stale, reason);
        }

        let manifests = self.case.assessments.iter().filter(|given| given.report.manifest.is_some());
        let manifests = manifests.filter_map(|given| {
            Some((given.holds.as_ref()?.verified.subject.sha256()?, Statement::of_receipt(given)))
        });
        let mut subjects: BTreeMap<_, _> = manifests.collect();
        subjects.extend(self.digest_to_ask().map(|digest| (digest, None)));

        let preferred = self.candidates.values().next().map(|(statement, _)| statement.attestor().clone());
        let at_hand = self.read.clone();
        for (subject, manifest) in &subjects {
            let about = manifest.as_ref().map_or(About::File, About::Manifest);
            self.read_list(lookup, subject, about, preferred.as_ref(), &at_hand);
        }
        for part in self.parts_to_ask(lookup) {
            self.facts.covers_parts = true;
            // A source that fails would do so for each of thousands of files.
            if !self.read_list(lookup, &part, About::Part, preferred.as_ref(), &at_hand) {
                break;
            }
        }
    }

    /// Reads the entries about a subject that are not at hand. Returns false if some may be missing.
    fn read_list(
        &mut self,
        lookup: &Lookup,
        subject: &Digest,
        about: About<'_>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> bool {
        let (indexes, mut gap) = lookup.entries_about(subject, preferred);
        for index in BTreeSet::from_iter(indexes).difference(at_hand) {
            gap = gap.or(self.read_entry(lookup, *index, subject, about).err());
        }
        if let Some(gap) = &gap {
            self.doubt(Doubt::Incomplete, gap.message());
        }
        gap.is_none()
    }

    /// Returns the digests of a folder's files, against which a trusted key may have logged a finding.
    fn parts_to_ask(&mut self, lookup: &Lookup) -> BTreeSet<Digest> {
        let all = &self.case.assessments;
        let holds = all.iter().filter(|_| self.facts.has_pins).filter_map(|given| given.holds.as_ref());
        let parts: BTreeSet<_> = holds.flat_map(|holds| holds.files.iter().copied()).collect();
        if parts.is_empty() || lookup.replayed().is_some() {
            return parts;
        }
        if self.keeps_private() {
            return BTreeSet::new();
        }
        if parts.len() > MAX_LISTED {
            let replay = Advice::Replay;
            self.doubt(
                Doubt::Incomplete,
                format!("a node is asked about at most {MAX_LISTED} files of a folder; {replay}"),
            );
            return BTreeSet::new();
        }
        parts
    }

    /// Returns true if a private manifest forbids sending digests. Anyone can write one, so a stranger's leaves a doubt.
    fn keeps_private(&mut self) -> bool {
        let Case { assessments, verifier, .. } = self.case;
        let is_private =
            |given: &&Assessment| given.report.manifest.as_ref().is_some_and(|manifest| manifest.private);
        let private: Vec<_> = assessments.iter().filter(is_private).collect();
        let is_theirs = |statement: Statement| {
            !self.facts.has_pins
                || verifier.trusts(&statement.attestor().key().into(), statement.index, self.lookup)
        };

        let has_own = private
            .iter()
            .filter(|given| given.counts())
            .filter_map(|given| Statement::of_receipt(given))
            .any(is_theirs);
        if !private.is_empty() && !has_own {
            self.doubt(Doubt::Incomplete, format!("a private file is not looked up; {}", Advice::Replay));
        }
        !private.is_empty()
    }

    /// Returns the file's digest, unless asking about it could tell the source a secret.
    fn digest_to_ask(&mut self) -> Option<Digest> {
        let Case { file, digest, assessments, .. } = self.case;
        if self.lookup.and_then(Lookup::replayed).is_none() {
            if self.keeps_private() {
                return None;
            }
            // Evidence that can't be checked may be a private manifest, and so may one of which only the receipt is left.
            let is_bare = || {
                assessments.iter().all(|given| given.report.is_absent)
                    && !file.with_added_extension("jurat.json.jurat").exists()
            };
            if self.signers.is_empty() && !is_bare() {
                return None;
            }
        }
        digest.or_else(|| file.is_file().then(|| files::digest(file).ok())?)
    }

    /// Adds an entry if it is about the subject.
    fn read_entry(
        &mut self,
        lookup: &Lookup,
        index: u64,
        subject: &Digest,
        about: About<'_>,
    ) -> Result<(), Failure> {
        if let Some(redaction) = lookup.redaction(index)? {
            if redaction.decision().is_none() || redaction.tombstone.has(SearchTerm::Subject(*subject)) {
                self.add_missing(&redaction);
            }
            return Ok(());
        }
        let Some(statement) = Statement::about(&self.case.file, subject, index, lookup.attestation(index)?)
        else {
            return Ok(());
        };
        self.read.insert(index);

        let statement = match about {
            _ if statement.nature == Nature::Finding => statement,
            About::File => statement,
            About::Manifest(claim) if statement.predicate_type() == manifest::PREDICATE_TYPE => {
                claim.repeated_by(statement)
            }
            // Attesting a manifest as an ordinary file doesn't endorse its contents, nor does a file vouch for its folder.
            About::Manifest(_) | About::Part => return Ok(()),
        };
        if !self.is_candidate(&statement) || statement.attestation.verify_signature().is_ok() {
            self.add(statement, None);
        }
        Ok(())
    }

    fn finish(mut self) -> Facts {
        let verifier = &self.case.verifier;
        if self.candidates.is_empty() && self.strangers.is_empty() {
            let reason = self.case.assessments.iter().find_map(|given| given.report.reason.as_deref());
            self.doubt(Doubt::NoEvidence, reason.unwrap_or("there is no statement about it"));
        }

        self.facts.strangers = self.strangers.len();
        for (mut statement, withdrawal) in std::mem::take(&mut self.candidates).into_values() {
            let (index, kind) = (statement.index, statement.predicate_type());
            let is_trusted = verifier.trusts(&statement.attestor().key().into(), index, self.lookup);
            let is_other_type = verifier.predicate_type.as_ref().is_some_and(|wanted| wanted != kind);
            let is_other_type = is_other_type && statement.nature != Nature::Finding;
            self.facts.strangers += usize::from(!is_trusted || is_other_type);

            if self.facts.has_pins && !is_trusted {
                self.facts.near_miss = Some(format!(
                    "entry {index} was logged before the federation enrolled its key, or after it was retired"
                ));
            } else if is_other_type {
                self.facts.near_miss = Some(format!("entry {index} is not of the type that you asked for"));
            } else {
                let fate = self.fate(&mut statement, withdrawal);
                self.facts.theirs.push((statement, fate));
            }
        }
        self.facts.theirs.sort_by_key(|(statement, _)| statement.index);

        if self.lookup.is_none() && !verifier.federations.is_empty() && self.facts.strangers > 0 {
            self.doubt(
                Doubt::KeyUnproven,
                "only the log proves who is in a federation, and it was not asked",
            );
        }
        self.facts
    }

    fn fate(&mut self, statement: &mut Statement, withdrawal: Option<Withdrawal>) -> Fate {
        let withdrawal = withdrawal.or_else(|| Some(self.lookup?.withdrawal(&statement.attestation)));
        match withdrawal.as_ref().map(|withdrawal| (withdrawal.status, withdrawal)) {
            Some((Status::Withdrawn, _))
                if statement.nature == Nature::Finding && !self.is_cleared(statement) =>
            {
                return Fate::DoubtfullyWithdrawn;
            }
            Some((Status::Withdrawn, _)) => return Fate::Withdrawn,
            Some((Status::Unknown, withdrawal)) => self.doubt(Doubt::Incomplete, withdrawal.describe()),
            Some((Status::NotWithdrawn, _)) | None => {}
        }
        if self.may_be_by_thief(statement) == Some(true) { Fate::Stolen } else { Fate::Stands }
    }

    /// Returns `None` if the key's standing is unknown. Dates the statement as early as the source can prove.
    fn may_be_by_thief(&self, statement: &mut Statement) -> Option<bool> {
        let lookup = self.lookup?;
        let is_suspect = |statement: &Statement| {
            Some(
                lookup
                    .standing(statement.attestor().key(), statement.index, statement.logged_by)?
                    .signed_after_theft,
            )
        };
        if statement.logged_by.is_none() || is_suspect(statement)? {
            statement.date(lookup.logged_by(&statement.attestation, &self.case.verifier.anchor));
        }
        is_suspect(statement)
    }

    /// Returns true if a finding has a withdrawal that no thief or leaver can have made. Offline, any withdrawal will do.
    fn is_cleared(&self, finding: &Statement) -> bool {
        let Some(lookup) = self.lookup else { return true };
        let was_enrolled = lookup.was_enrolled(finding, &self.case.verifier.federations);

        let is_clean = |index| {
            let Ok(attestation) = lookup.attestation(index) else { return false };
            let mut withdrawal = Statement::of_entry(index, attestation);
            // A thief can enrol the key in a federation of their own, and withdraw as its admin.
            let has_authority = withdrawal.attestor().key() == finding.attestor().key() || was_enrolled;
            has_authority
                && self.may_be_by_thief(&mut withdrawal) == Some(false)
                && !lookup.was_in_grace(&withdrawal)
        };
        lookup
            .find_withdrawal(&finding.attestation, &is_clean)
            .is_ok_and(|found| found.status == Status::Withdrawn)
    }
}
