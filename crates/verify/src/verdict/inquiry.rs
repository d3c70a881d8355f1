//! Collection of the facts about a file: the statements in its receipts and in the log, and the fate of each.

use std::collections::{BTreeMap, BTreeSet};

use jurat_api::internal::PhotoStatement;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{
    SearchTerm,
    internal::{Redaction, withdrawal_subject},
};
use jurat_trust::KeyBytes;

use super::{
    Asked, Case, Way,
    copies::{Copies, Group, needs_of_fate},
    lines::FORKED,
};
use crate::{
    Doubt, Failure, Question, Statement,
    account::{
        AuthorId,
        links::{Link, Tie},
    },
    advice::Advice,
    assessment::Assessment,
    lookup::{Answers, Keys, MAX_LISTED, Need},
    manifest,
    outcome::{Facts, Fate},
    statement::Nature,
    threads::FILES_AT_ONCE,
    tiles::redactions::withheld_warning,
    withdrawal::{Status, Withdrawal},
};

struct Inquiry<'a> {
    case: &'a Case,
    answers: Option<&'a dyn Answers>,
    keys: Option<&'a Keys>,
    facts: Facts,
    /// The statements that may be theirs, by the subject of their withdrawal, with the answer about it if there is one.
    candidates: BTreeMap<Digest, (Statement, Option<Withdrawal>)>,
    strangers: BTreeSet<Digest>,
    /// Number of further statements by strangers about copies of the file.
    strangers_unread: usize,
    /// The candidates that are findings about a loosely tied size.
    loose: BTreeSet<Digest>,
    /// The photo statements that were found under an original, by the subject of their withdrawal.
    far_links: BTreeSet<Digest>,
    /// The signers of the receipts at hand.
    signers: BTreeSet<KeyBytes>,
    /// The entries that were considered.
    read: BTreeSet<u64>,
    /// True if the log was searched for statements about the file, or about the files of the folder.
    is_searched: bool,
    /// True if a private manifest has prevented that search.
    is_silenced: bool,
}

/// The relation of a subject to the case, which decides the statements that count. Findings always do.
#[derive(Clone, Copy)]
enum About<'a> {
    /// The file itself.
    File,
    /// A manifest, with its claim about the file or folder.
    Manifest(&'a Statement),
    /// A file in the folder, another size of the photo, or a manifest of which nothing shows that it was endorsed.
    Part,
}

/// Collects the facts of a case. `answered` has its assessments, with the log's answers about them.
pub(super) fn gather(case: &Case, answered: &[Assessment], asked: Option<Asked<'_>>) -> Facts {
    let mut inquiry = Inquiry {
        case,
        answers: asked.and_then(|asked| asked.answers.ok()),
        keys: asked.and_then(Asked::keys),
        facts: Facts { has_pins: case.verifier.has_pins(), ..Facts::default() },
        candidates: BTreeMap::new(),
        strangers: BTreeSet::new(),
        strangers_unread: 0,
        loose: BTreeSet::new(),
        far_links: BTreeSet::new(),
        signers: BTreeSet::new(),
        read: BTreeSet::new(),
        is_searched: false,
        is_silenced: false,
    };

    inquiry.note_failures();
    for (given, answered) in case.assessments.iter().zip(answered) {
        inquiry.add_receipt(given, answered);
    }
    if let Some(asked) = asked.filter(|_| inquiry.facts.fault.is_none()) {
        inquiry.read_log(asked);
    }
    if inquiry.answers.is_none() {
        inquiry.add_near_links();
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
        match self.answers.map(|answers| answers.has_in_history(&holds.verified.endorsement.checkpoint)) {
            None | Some(Ok(true)) => {
                self.read.insert(statement.index);
            }
            Some(Ok(false)) => self.facts.fault = Some(FORKED.into()),
            Some(Err(reason)) => self.doubt(Doubt::Incomplete, reason),
        }
        if let Some(caveat) = &answered.report.caveat {
            self.doubt(Doubt::NoEvidence, caveat);
        }

        self.signers.insert(statement.attestor().key().into());
        self.add(statement, answered.report.withdrawal.clone());
    }

    fn add(&mut self, statement: Statement, withdrawal: Option<Withdrawal>) {
        let id = withdrawal_subject(&statement.attestation);
        if !self.is_candidate(&statement) {
            self.strangers.insert(id);
            return;
        }

        // Anyone can log a statement again under another name, which must not move it past an enrolment or an erasure.
        let (known, _) = self.candidates.entry(id).or_insert_with(|| (statement.clone(), withdrawal));
        known.date(statement.proven_date());
        if statement.index < known.index {
            (known.index, known.attestation) = (statement.index, statement.attestation);
            // The receipt at hand is a copy's, and proves only the copy's date.
            known.date(self.answers.and_then(|answers| answers.logged_by(known, &self.case.verifier.anchor)));
        }
    }

    fn is_candidate(&self, statement: &Statement) -> bool {
        let key = statement.attestor().key().into();
        if self.facts.has_pins {
            self.case.verifier.names(&key, self.keys) == Some(true)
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
        } else if self.case.verifier.trusts(&KeyBytes(redaction.tombstone.signer), index, self.keys) {
            self.facts.erased = self.facts.erased.max(Some(index));
        }
    }

    /// Reads the log's statements about the file, and about the manifests that list it.
    fn read_log(&mut self, asked: Asked<'_>) {
        let answers = match asked.answers {
            Ok(answers) => answers,
            Err(failure) => return self.doubt(Doubt::Incomplete, failure.message()),
        };
        if let Some(reason) = asked.staleness {
            self.doubt(Doubt::Stale, reason);
        }

        let manifests = self.case.assessments.iter().filter(|given| given.report.manifest.is_some());
        let manifests = manifests.filter_map(|given| {
            Some((given.holds.as_ref()?.verified.subject.sha256()?, Statement::of_receipt(given)))
        });
        let mut subjects: BTreeMap<_, _> = manifests.collect();
        let digest = self.digest_to_ask(asked.way);
        let parts = self.parts_to_ask(asked.way);
        self.is_searched = digest.is_some() || !parts.is_empty();
        subjects.extend(digest.map(|digest| (digest, None)));

        let preferred = self.candidates.values().next().map(|(statement, _)| statement.attestor().clone());
        let at_hand = self.read.clone();
        for (subject, manifest) in &subjects {
            let about = manifest.as_ref().map_or(About::File, About::Manifest);
            self.read_list(answers, subject, about, preferred.as_ref(), &at_hand);
        }
        for manifest in &self.case.unread_manifests {
            self.read_list(answers, manifest, About::Part, None, &at_hand);
        }
        self.add_near_links();
        if self.read_parts(answers, &parts, preferred.as_ref(), &at_hand) {
            self.read_sizes(answers, preferred.as_ref(), &at_hand);
        }
    }

    /// Reads the findings about the photo's other sizes.
    fn read_sizes(&mut self, answers: &dyn Answers, preferred: Option<&Vkey>, at_hand: &BTreeSet<u64>) {
        let in_every_pack = self.facts.links.digests(Tie::Firm);
        let mut asked = BTreeSet::from_iter(self.case.digest);
        // Each strength takes two passes, since the list about an original may show further sizes.
        for tie in [Tie::Firm, Tie::Firm, Tie::Loose, Tie::Loose] {
            let mut sizes = self.facts.links.digests(tie);
            sizes
                .retain(|size| asked.insert(*size) && (answers.covers(size) || in_every_pack.contains(size)));

            let known: BTreeSet<_> = self.candidates.keys().copied().collect();
            let is_complete = self.read_parts(answers, &sizes, preferred, at_hand);
            if tie == Tie::Loose {
                self.loose.extend(self.candidates.keys().filter(|id| !known.contains(*id)));
            }
            if !is_complete {
                return;
            }
        }
    }

    /// Reads the findings about other files. Returns false at the first gap, since a source that fails would do so for each
    /// of thousands of files.
    fn read_parts(
        &mut self,
        answers: &dyn Answers,
        parts: &BTreeSet<Digest>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> bool {
        let parts: Vec<_> = parts.iter().copied().collect();
        parts.chunks(FILES_AT_ONCE).all(|parts| {
            // The file's own statement often is the only one about its other sizes, but never about a folder's files.
            let need = if self.case.digest.is_some() { Need::Proof } else { Need::List };
            answers.prefetch(parts.iter().copied().map(need).collect());
            parts.iter().all(|part| self.read_list(answers, part, About::Part, preferred, at_hand))
        })
    }

    /// Reads the entries about a subject that are not at hand. Returns false if some may be missing.
    fn read_list(
        &mut self,
        answers: &dyn Answers,
        subject: &Digest,
        about: About<'_>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> bool {
        if answers.only_entry(subject).is_some_and(|index| at_hand.contains(&index)) {
            return true;
        }
        let (mut indexes, mut gap) = self.entries_to_read(answers, subject, about, preferred, at_hand);
        indexes.retain(|index| !at_hand.contains(index));
        for some in indexes.chunks(Need::ENTRIES_AT_ONCE) {
            let mut statements = Vec::new();
            for index in answers.reading(some) {
                match self.read_entry(answers, index, subject) {
                    Ok(statement) => statements.extend(statement),
                    Err(failure) => gap = gap.or(Some(failure)),
                }
            }
            self.prefetch_for(&statements, about, answers);
            for statement in statements {
                self.add_logged(statement, subject, about);
            }
        }
        if let Some(gap) = &gap {
            self.doubt(Doubt::Incomplete, gap.message());
        }
        gap.is_none()
    }

    /// Returns the entries about a subject on which the verdict depends, in ascending order, and the reason if some may be
    /// missing.
    fn entries_to_read(
        &mut self,
        answers: &dyn Answers,
        subject: &Digest,
        about: About<'_>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> (Vec<u64>, Option<Failure>) {
        // A receipt that the log has not confirmed is not at hand, and would be counted twice.
        let are_confirmed = self.facts.doubts.iter().all(|(doubt, _)| *doubt != Doubt::Incomplete);
        let cache = if are_confirmed && matches!(about, About::File) { answers.copies() } else { None };
        let cached = || cache?.get(subject, answers);
        if let Some(copies) = cached() {
            return (self.select(&copies, answers, at_hand), None);
        }

        let (mut indexes, gap) = answers.entries_about(subject, preferred);
        indexes.sort_unstable();
        indexes.dedup();
        // Other threads have waited for the same list, and only one of them needs to read all of it.
        if gap.is_none()
            && cache.is_some_and(|cache| cache.insert(subject, &indexes))
            && let Some(copies) = cached()
        {
            indexes = self.select(&copies, answers, at_hand);
        }
        (indexes, gap)
    }

    /// Returns the statements about a shared content that have to be read, and counts the strangers among the others.
    fn select(&mut self, copies: &Copies, answers: &dyn Answers, at_hand: &BTreeSet<u64>) -> Vec<u64> {
        let Case { file, verifier, assessments, .. } = self.case;
        let may_be_corrected =
            copies.has_corrections || assessments.iter().any(|given| given.report.manifest.is_some());
        let mut selected: BTreeSet<u64> = copies.others.iter().chain(at_hand).copied().collect();
        for group in &copies.groups {
            if !self.is_candidate(&group.first) {
                self.strangers_unread += group.count_without(&selected);
            } else if !self.is_uniform(group) || (may_be_corrected && group.first.caption().is_some()) {
                selected.extend(&group.indexes);
            } else {
                selected.extend(group.decisive(file, at_hand, answers, &verifier.anchor));
                if !self.facts.has_pins {
                    self.strangers_unread += group.count_without(&selected);
                }
            }
        }
        Vec::from_iter(selected)
    }

    /// Returns true if the reader accepts all statements of a group alike, and a thief can have signed none.
    fn is_uniform(&self, Group { first, indexes, .. }: &Group) -> bool {
        let verifier = &self.case.verifier;
        let key = first.attestor().key();
        // A key's term has no gaps, so its ends decide.
        let mut ends = indexes.first().into_iter().chain(indexes.last());
        let is_wanted =
            verifier.predicate_type.as_ref().is_none_or(|wanted| wanted == first.predicate_type());
        is_wanted
            && (!self.facts.has_pins || ends.all(|index| verifier.trusts(&key.into(), *index, self.keys)))
            && self
                .keys
                .and_then(|keys| keys.standing(key, first.index, None))
                .is_none_or(|key| !key.signed_after_theft)
    }

    /// Fetches the keys that tell whose statements these are, and then all that decides the fate of the reader's own.
    fn prefetch_for(&self, statements: &[Statement], about: About<'_>, answers: &dyn Answers) {
        let counting =
            statements.iter().filter(|it| matches!(about, About::File) || it.nature == Nature::Finding);
        let keys = counting.clone().map(|statement| KeyBytes::from(statement.attestor().key()));
        answers.prefetch(
            keys.filter(|key| self.case.verifier.names(key, None).is_none()).map(Need::Key).collect(),
        );
        answers.prefetch(
            counting.filter(|statement| self.is_candidate(statement)).flat_map(needs_of_fate).collect(),
        );
    }

    /// Notes the photo statements that name the file.
    fn add_near_links(&mut self) {
        let mut candidates = std::mem::take(&mut self.candidates);
        for (statement, withdrawal) in candidates.values_mut() {
            if let Some(photo) = PhotoStatement::parse(statement.attestation.payload())
                && let Some(link) = self.link(statement, photo, withdrawal)
            {
                self.facts.links.add_near(link);
            }
        }
        self.candidates = candidates;
    }

    /// Notes a statement about another size, if it is a photo statement with the file's original.
    fn add_far_link(&mut self, mut statement: Statement, size: &Digest) {
        let id = withdrawal_subject(&statement.attestation);
        if self.facts.links.has_original(size)
            && let Some(photo) = PhotoStatement::parse(statement.attestation.payload())
            && photo.original.digest == *size
            && !self.candidates.contains_key(&id)
            && statement.attestation.verify_signature().is_ok()
            && self.far_links.insert(id)
            && let Some(link) = self.link(&mut statement, photo, &mut None)
        {
            self.facts.links.add_far(link);
        }
    }

    /// Returns `None` for the statement of a stranger or a possible thief. Fills in its withdrawal.
    fn link(
        &self,
        statement: &mut Statement,
        photo: PhotoStatement,
        withdrawal: &mut Option<Withdrawal>,
    ) -> Option<Link> {
        let key = *statement.attestor().key();
        let is_trusted = self.case.verifier.trusts(&(&key).into(), statement.index, self.keys);
        if !is_trusted || self.may_be_by_thief(statement) == Some(true) {
            return None;
        }
        if withdrawal.is_none() {
            *withdrawal = self.answers.map(|answers| answers.withdrawal(&statement.attestation));
        }
        let stands = withdrawal.as_ref().is_none_or(|withdrawal| withdrawal.status != Status::Withdrawn);
        Some(Link { index: statement.index, author: AuthorId::of(&key, self.keys), photo, stands })
    }

    /// Returns the digests of a folder's files, against which a trusted key may have logged a finding.
    fn parts_to_ask(&mut self, way: Way) -> BTreeSet<Digest> {
        // Without pins no finding decides anything, and only a pack has the answers at no cost.
        if !self.facts.has_pins && way != Way::Pack {
            return BTreeSet::new();
        }
        let holds = self.case.assessments.iter().filter_map(|given| given.holds.as_ref());
        let parts: BTreeSet<_> = holds.flat_map(|holds| holds.files.iter().copied()).collect();
        if parts.is_empty() || way != Way::Node {
            return parts;
        }
        if self.has_private_manifest() {
            self.is_silenced = true;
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

    fn has_private_manifest(&self) -> bool {
        self.case.assessments.iter().any(|given| {
            given.is_private || given.report.manifest.as_ref().is_some_and(|manifest| manifest.private)
        })
    }

    /// Returns the file's digest, unless asking about it could tell a node a secret.
    fn digest_to_ask(&mut self, way: Way) -> Option<Digest> {
        let Case { file, assessments, .. } = self.case;
        let digest = self.case.digest?;
        // The receipt of a manifest, even of a public one, has only the manifest's digest.
        let is_published =
            assessments.iter().any(|given| given.holds.is_some() && given.report.manifest.is_none());
        if way != Way::Node || is_published {
            return Some(digest);
        }
        if self.has_private_manifest() {
            self.is_silenced = true;
            return None;
        }

        // Evidence that can't be checked may be a private manifest, and so may one of which only the receipt is left.
        let has_no_evidence = || {
            assessments.iter().all(|given| given.report.is_absent)
                && !file.with_added_extension("jurat.json.jurat").exists()
        };
        (!self.signers.is_empty() || has_no_evidence()).then_some(digest)
    }

    /// Returns the statement in an entry if it is about the subject, and notes an entry that is missing.
    fn read_entry(
        &mut self,
        answers: &dyn Answers,
        index: u64,
        subject: &Digest,
    ) -> Result<Option<Statement>, Failure> {
        if let Some(redaction) = answers.redaction(index)? {
            if redaction.decision().is_none() || redaction.tombstone.has(SearchTerm::Subject(*subject)) {
                self.add_missing(&redaction);
            }
            return Ok(None);
        }
        Ok(Statement::about(&self.case.file, subject, index, answers.attestation(index)?))
    }

    fn add_logged(&mut self, statement: Statement, subject: &Digest, about: About<'_>) {
        self.read.insert(statement.index);
        let statement = match about {
            _ if statement.nature == Nature::Finding => statement,
            About::File => statement,
            About::Manifest(claim) if statement.predicate_type() == manifest::PREDICATE_TYPE => {
                claim.repeated_by(statement)
            }
            // Attesting a manifest as an ordinary file doesn't endorse its contents, nor does a file vouch for its folder.
            About::Manifest(_) => return,
            About::Part => return self.add_far_link(statement, subject),
        };
        if !self.is_candidate(&statement) || statement.attestation.verify_signature().is_ok() {
            self.add(statement, None);
        }
    }

    fn finish(mut self) -> Facts {
        let verifier = &self.case.verifier;
        self.facts.strangers = self.strangers.len() + self.strangers_unread;
        if self.candidates.is_empty() && self.facts.strangers == 0 {
            let reason = self.case.assessments.iter().find_map(|given| given.report.reason.as_deref());
            self.doubt(Doubt::NoEvidence, reason.unwrap_or("there is no statement about it"));
        }

        for (id, (mut statement, withdrawal)) in std::mem::take(&mut self.candidates) {
            let (index, kind) = (statement.index, statement.predicate_type());
            let is_trusted = verifier.trusts(&statement.attestor().key().into(), index, self.keys);
            let is_other_type = verifier.predicate_type.as_ref().is_some_and(|wanted| wanted != kind);
            let is_other_type = is_other_type && statement.nature != Nature::Finding;
            self.facts.strangers += usize::from(!is_trusted || is_other_type);

            if self.facts.has_pins && !is_trusted {
                self.facts.near_miss = Some(format!(
                    "entry {index} was logged before the federation enrolled its key, after the key was retired, or \
                     after the federation was dissolved, suspended or quarantined"
                ));
            } else if is_other_type {
                self.facts.near_miss = Some(format!("entry {index} is not of the type that you asked for"));
            } else {
                let fate = self.fate(&mut statement, withdrawal);
                if !self.loose.contains(&id) {
                    self.facts.theirs.push((statement, fate));
                } else if fate != Fate::Withdrawn {
                    self.facts.loose_findings.push(statement);
                }
            }
        }
        self.facts.loose_findings.sort_by_key(Statement::index);
        self.facts.theirs.sort_by_key(|(statement, _)| statement.index);

        // Anyone can leave a private manifest beside a file, and only its own signer vouches without a search.
        let private_stands = self.facts.with(Fate::Stands).any(|statement| statement.is_private);
        if self.is_silenced && self.facts.has_pins && !private_stands {
            self.doubt(Doubt::Incomplete, format!("a private file is not looked up; {}", Advice::Replay));
        }
        if self.keys.is_none() && !verifier.federations.is_empty() && self.facts.strangers > 0 {
            self.doubt(
                Doubt::KeyUnproven,
                "only the log proves who is in a federation, and it was not asked",
            );
        }

        // Without a genuine receipt or a digest to send, there was nothing to ask.
        let has_asked = self.is_searched || !self.signers.is_empty();
        let questions = [
            (Question::Findings, self.is_searched),
            (Question::Withdrawals, has_asked && self.answers.is_some()),
            (Question::Keys, has_asked && self.keys.is_some()),
        ];
        let open = questions.into_iter().filter(|(_, is_asked)| !is_asked);
        self.facts.not_asked = open.map(|(question, _)| question).collect();
        self.facts
    }

    fn fate(&mut self, statement: &mut Statement, withdrawal: Option<Withdrawal>) -> Fate {
        self.date(statement);
        let withdrawal = withdrawal.or_else(|| Some(self.answers?.withdrawal(&statement.attestation)));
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

    /// Dates a statement that has no receipt at hand.
    fn date(&self, statement: &mut Statement) {
        if let (Some(answers), None) = (self.answers, statement.logged_by) {
            statement.date(answers.logged_by(statement, &self.case.verifier.anchor));
        }
    }

    fn may_be_by_thief(&self, statement: &mut Statement) -> Option<bool> {
        self.answers?.may_be_by_thief(statement, &self.case.verifier.anchor)
    }

    /// Returns true if a finding has a withdrawal that no thief or leaver can have made. A pack without records of keys
    /// can't show that.
    fn is_cleared(&self, finding: &Statement) -> bool {
        let Some((answers, keys)) = self.answers.zip(self.keys) else { return false };
        let was_enrolled = keys.was_enrolled(finding, &self.case.verifier.federations);

        let is_clean = |index| {
            let Ok(attestation) = answers.attestation(index) else { return false };
            let mut withdrawal = Statement::of_entry(index, attestation);
            self.date(&mut withdrawal);
            // A thief can enrol the key in a federation of their own, and withdraw as its admin.
            let has_authority = withdrawal.attestor().key() == finding.attestor().key() || was_enrolled;
            has_authority
                && self.may_be_by_thief(&mut withdrawal) == Some(false)
                && !keys.is_after_term(&withdrawal)
        };
        answers
            .find_withdrawal(&finding.attestation, &is_clean)
            .is_ok_and(|found| found.status == Status::Withdrawn)
    }
}
