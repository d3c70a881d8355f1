//! Collection of the facts about a file: the statements in its receipts and in the log, and the fate of each.

mod colleagues;
mod entries;
mod subjects;
mod types;

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

use jurat_api::PhotoStatement;
use jurat_crypto::Digest;
use jurat_log::{Redaction, withdrawal_subject};
use jurat_trust::{FederationId, KeyBytes};

use super::{Asked, Case, Way, lines::FORKED};
use crate::rules::{
    account::{
        AuthorId,
        links::{Link, Tie},
    },
    advice::Advice,
    answers::{Answers, lacked_by_pack, withheld_warning},
    assessment::Assessment,
    keys::{InTerm, Keys},
    manifest,
    outcome::{Doubt, Facts, Question, StatementStatus},
    statement::{Statement, StatementKind},
    theft::Provenance,
    withdrawal::{Withdrawal, WithdrawalStatus},
};

struct Inquiry<'a> {
    case: &'a Case,
    answers: Option<&'a dyn Answers>,
    keys: Option<&'a Keys>,
    is_by_pack: bool,
    /// The federations whose attestors are colleagues of the trusted signers.
    federations: &'a BTreeSet<FederationId>,
    facts: Facts,
    /// The statements that may be theirs or a colleague's, by the subject of their withdrawal, with the answer about it if there is one.
    candidates: BTreeMap<Digest, (Statement, Option<Withdrawal>)>,
    strangers: BTreeSet<Digest>,
    /// Number of further statements by strangers about copies of the file.
    strangers_unread: usize,
    /// The candidates that are findings about a size that is not firmly tied to the file.
    loose: BTreeMap<Digest, Tie>,
    /// See [`Facts::unsettled`].
    unsettled: RefCell<BTreeSet<u64>>,
    /// The photo statements that were found under an original, by the subject of their withdrawal.
    far_links: BTreeSet<Digest>,
    /// The signers of the receipts at hand.
    signers: BTreeSet<KeyBytes>,
    /// The entries that were considered.
    read: BTreeSet<u64>,
    /// True if a pack has no proof about one of the photo's sizes, or a node was not asked about a folder's private file.
    lacks_part: bool,
    /// True if a private manifest has prevented the search for statements about the file.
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
    let facts = inquire(case, answered, asked, &BTreeSet::new());
    // Only now is it known who the colleagues are. Strangers can log too much to keep their statements until then.
    let federations = colleagues::federations_in(&facts, &case.criteria, asked.and_then(Asked::keys));
    if federations.is_empty() {
        return facts;
    }
    let mut wider = inquire(case, answered, asked, &federations);
    // A gap in the first pass may have hidden a further federation.
    wider.doubts.extend(facts.doubts);
    wider
}

/// Returns true if the evidence at hand is false, so that no answer of a log matters.
pub(super) fn has_fault(case: &Case) -> bool {
    let federations = BTreeSet::new();
    let mut inquiry = Inquiry::new(case, None, &federations);
    inquiry.note_failures();
    inquiry.facts.fault.is_some()
}

/// Returns the file's digest if a node may learn it before anything is known of its log.
///
/// The standing of keys can only permit more questions. But a later epoch can make a receipt hold that forbids this one.
pub(super) fn digest_to_announce(case: &Case) -> Option<Digest> {
    let federations = BTreeSet::new();
    let mut inquiry = Inquiry::new(case, None, &federations);
    for given in case.assessments.iter().filter(|given| !given.report.is_absent) {
        inquiry.signers.insert(given.genuine.as_ref()?.verified.attestor.key().into());
    }
    inquiry.digest_to_ask(Way::Node)
}

fn inquire(
    case: &Case,
    answered: &[Assessment],
    asked: Option<Asked<'_>>,
    federations: &BTreeSet<FederationId>,
) -> Facts {
    let mut inquiry = Inquiry::new(case, asked, federations);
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
    let mut facts = inquiry.finish();
    if asked.is_some_and(|asked| asked.way == Way::Replay) {
        share_dates(&mut facts);
    }
    facts
}

/// Gives each statement the date of a later one, if that is earlier than its own. A replay fetches none of their receipts, so a
/// receipt at hand may be the best proof for all statements before it.
fn share_dates(facts: &mut Facts) {
    let mut earliest = None;
    for (statement, _) in facts.theirs.iter_mut().rev() {
        statement.date(earliest);
        earliest = statement.proven_date();
    }
}

impl<'a> Inquiry<'a> {
    fn new(case: &'a Case, asked: Option<Asked<'a>>, federations: &'a BTreeSet<FederationId>) -> Self {
        let (wants_type, min_authors) = (case.criteria.predicate_type.is_some(), case.criteria.min_authors);
        Self {
            case,
            answers: asked.and_then(|asked| asked.answers.ok()),
            keys: asked.and_then(Asked::keys),
            is_by_pack: asked.is_some_and(|asked| asked.way == Way::Pack),
            federations,
            facts: Facts { has_pins: case.criteria.has_pins(), wants_type, min_authors, ..Facts::default() },
            candidates: BTreeMap::new(),
            strangers: BTreeSet::new(),
            strangers_unread: 0,
            loose: BTreeMap::new(),
            unsettled: RefCell::default(),
            far_links: BTreeSet::new(),
            signers: BTreeSet::new(),
            read: BTreeSet::new(),
            lacks_part: false,
            is_silenced: false,
        }
    }

    fn doubt(&mut self, doubt: Doubt, reason: impl Into<String>) {
        if self.facts.doubts.iter().all(|(known, _)| *known != doubt) {
            self.facts.doubts.push((doubt, reason.into()));
        }
    }

    /// Notes the evidence that is false, or can't be checked.
    fn note_failures(&mut self) {
        let all = &self.case.assessments;
        let one_holds = all.iter().any(|given| given.genuine.is_some());
        let matters = |given: &&Assessment| !(one_holds && (given.is_beside_the_point() || given.is_spare));

        for Assessment { report, .. } in
            all.iter().filter(|given| given.genuine.is_none() && !given.report.is_absent).filter(matters)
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
        let Some((genuine, mut statement)) = answered.genuine.as_ref().zip(Statement::of_receipt(given))
        else {
            return;
        };
        statement.take_date_of(genuine);
        match self.answers.map(|answers| answers.has_in_history(&genuine.verified.endorsement.checkpoint)) {
            None | Some(Ok(true)) => {
                self.read.insert(statement.index);
                if let Some(answers) = self.answers {
                    answers.timeline().add(&genuine.verified.endorsement);
                }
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
            known.date(self.answers.and_then(|answers| answers.logged_by(known, &self.case.criteria.anchor)));
        }
    }

    fn is_candidate(&self, statement: &Statement) -> bool {
        self.may_be_theirs(statement) || self.may_be_objection(statement)
    }

    fn may_be_theirs(&self, statement: &Statement) -> bool {
        let key = statement.attestor().key().into();
        if self.facts.has_pins {
            self.case.criteria.names(&key, self.keys) == Some(true)
        } else {
            self.signers.contains(&key)
        }
    }

    fn add_missing(&mut self, redaction: &Redaction) {
        let (index, signer) = (redaction.tombstone.index.value(), KeyBytes(redaction.tombstone.signer));
        if self.read.contains(&index) {
            return;
        }
        if redaction.decision().is_none() {
            self.doubt(Doubt::Incomplete, withheld_warning(redaction));
        } else if self.case.criteria.trusts(&signer, index, self.keys) || self.was_colleague(&signer, index) {
            self.facts.erased = self.facts.erased.max(Some(index));
        } else {
            self.facts.has_erased_stranger = true;
        }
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

    /// Returns `None` for the statement of a stranger, and for one that is void. Fills in its withdrawal.
    fn link(
        &self,
        statement: &mut Statement,
        photo: PhotoStatement,
        withdrawal: &mut Option<Withdrawal>,
    ) -> Option<Link> {
        let key = *statement.attestor().key();
        if !self.case.criteria.trusts(&(&key).into(), statement.index, self.keys) {
            return None;
        }
        let tie = match self.provenance(statement) {
            Provenance::Void => return None,
            Provenance::Undecided(_) => Tie::Undecided,
            Provenance::Clean | Provenance::Unknown => {
                if withdrawal.is_none() {
                    *withdrawal = self.answers.map(|answers| answers.withdrawal(&statement.attestation));
                }
                match withdrawal.as_ref().map(|withdrawal| withdrawal.status) {
                    Some(WithdrawalStatus::Withdrawn) => Tie::Loose,
                    // Only a proven withdrawal loosens a link, so that hiding it sheds no finding.
                    Some(WithdrawalStatus::NotWithdrawn | WithdrawalStatus::Unknown) | None => Tie::Firm,
                }
            }
        };
        Some(Link { index: statement.index, author: AuthorId::of(&key, self.keys), photo, tie })
    }

    fn add_logged(&mut self, statement: Statement, subject: &Digest, about: About<'_>) {
        self.read.insert(statement.index);
        let statement = match about {
            _ if statement.nature == StatementKind::Finding => statement,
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
        let criteria = &self.case.criteria;
        self.facts.strangers = self.strangers.len() + self.strangers_unread;
        if self.candidates.is_empty() && self.facts.strangers == 0 {
            let reason = self.case.assessments.iter().find_map(|given| given.report.reason.as_deref());
            self.doubt(Doubt::NoEvidence, reason.unwrap_or("there is no statement about it"));
        }

        for (id, (mut statement, withdrawal)) in std::mem::take(&mut self.candidates) {
            let index = statement.index;
            let is_trusted = criteria.trusts(&statement.attestor().key().into(), index, self.keys);
            let is_other_type = !self.has_wanted_type(&statement);
            let is_objection = !is_trusted && self.is_objection(&statement);
            let is_theirs = is_trusted || (is_objection && statement.nature == StatementKind::Finding);
            let is_dropped = is_other_type && !statement.is_plain();
            self.facts.strangers += usize::from(!is_theirs || is_dropped);

            if is_objection && !is_theirs {
                let fate = self.fate(&mut statement, withdrawal);
                self.facts.colleagues.push((statement, fate));
            } else if self.facts.has_pins && !is_theirs {
                self.facts.near_miss = Some(self.outside_term(&statement));
            } else if is_other_type {
                self.facts.near_miss = Some(format!("entry {index} is not of the type that you asked for"));
                if !is_dropped {
                    let fate = self.fate(&mut statement, withdrawal);
                    self.facts.theirs.push((statement, fate));
                }
            } else {
                let fate = self.fate(&mut statement, withdrawal);
                self.facts.colleagues.extend(is_objection.then(|| (statement.clone(), fate)));
                match self.loose.get(&id) {
                    None => self.facts.theirs.push((statement, fate)),
                    Some(_) if fate == StatementStatus::Withdrawn => {}
                    Some(tie) => self.facts.loose_findings.push((statement, *tie)),
                }
            }
        }
        self.select_by_type();
        self.facts.unsettled = self.unsettled.take();
        self.facts.loose_findings.sort_by_key(|(finding, _)| finding.index);
        self.facts.theirs.sort_by_key(|(statement, _)| statement.index);
        self.facts.colleagues.sort_by_key(|(statement, _)| statement.index);

        // Anyone can leave a private manifest beside a file, and only its own signer vouches without a search.
        let private_stands = self.facts.with(StatementStatus::Stands).any(Statement::is_private);
        if self.is_silenced && self.facts.has_pins && !private_stands {
            self.doubt(Doubt::Incomplete, format!("a private file is not looked up; {}", Advice::Replay));
        }
        if self.is_by_pack && self.keys.is_none() && self.facts.has_pins && !self.facts.theirs.is_empty() {
            self.doubt(Doubt::KeyUnproven, lacked_by_pack("the proof that nobody reported the key stolen"));
        }
        if self.keys.is_none() && !criteria.federations.is_empty() && self.facts.strangers > 0 {
            self.doubt(
                Doubt::KeyUnproven,
                "only the log proves who is in a federation, and it was not asked",
            );
        }

        if self.keys.is_none() && criteria.min_authors > 1 {
            self.doubt(
                Doubt::KeyUnproven,
                "only the log or a pack proves that two keys have different owners",
            );
        }

        // Without a genuine receipt or a digest to send, there was nothing to ask.
        let has_asked = self.facts.is_searched || !self.signers.is_empty();
        let questions = [
            (Question::Findings, self.facts.is_searched && !self.lacks_part),
            (Question::Withdrawals, has_asked && self.answers.is_some()),
            (Question::Keys, has_asked && self.keys.is_some()),
        ];
        let open = questions.into_iter().filter(|(_, is_asked)| !is_asked);
        self.facts.not_asked = open.map(|(question, _)| question).collect();
        self.facts
    }

    /// Says why the federation of a statement's key doesn't vouch for it.
    fn outside_term(&self, statement: &Statement) -> String {
        let index = statement.index;
        let key = self.keys.and_then(|keys| keys.standing(statement.attestor().key(), index, None));
        let when = match key.as_ref().map(|key| (key, &key.shown.federation)) {
            Some((key, _)) if key.enrolled_later => "before the federation enrolled its key".into(),
            Some((key, Some(federation))) if key.federation_ended => {
                format!("after its federation's end: {} is {}", federation.id, federation.status)
            }
            _ => "after its key was retired".into(),
        };
        format!("entry {index} was logged {when}")
    }

    fn fate(&mut self, statement: &mut Statement, withdrawal: Option<Withdrawal>) -> StatementStatus {
        self.date(statement);
        let withdrawal = withdrawal.or_else(|| Some(self.answers?.withdrawal(&statement.attestation)));
        match withdrawal.as_ref().map(|withdrawal| (withdrawal.status, withdrawal)) {
            Some((WithdrawalStatus::Withdrawn, _))
                if statement.nature == StatementKind::Finding && !self.is_cleared(statement) =>
            {
                return StatementStatus::DoubtfullyWithdrawn;
            }
            Some((WithdrawalStatus::Withdrawn, _)) => return StatementStatus::Withdrawn,
            Some((WithdrawalStatus::Unknown, withdrawal)) => {
                self.doubt(Doubt::Incomplete, withdrawal.describe());
            }
            Some((WithdrawalStatus::NotWithdrawn, _)) | None => {}
        }
        match self.provenance(statement) {
            Provenance::Clean | Provenance::Unknown => StatementStatus::Stands,
            Provenance::Void => StatementStatus::Void,
            Provenance::Undecided(_) => StatementStatus::Undecided,
        }
    }

    /// Dates a statement that has no receipt at hand.
    fn date(&self, statement: &mut Statement) {
        if let (Some(answers), None) = (self.answers, statement.logged_by) {
            statement.date(answers.logged_by(statement, &self.case.criteria.anchor));
        }
    }

    /// Judges a statement by the theft of its key, and notes it if another source may know more.
    fn provenance(&self, statement: &mut Statement) -> Provenance {
        let Some(answers) = self.answers else { return Provenance::Unknown };
        let provenance = answers.provenance(statement, Some(&self.case.criteria.anchor));
        if provenance.may_be_settled() {
            self.unsettled.borrow_mut().insert(statement.index);
        }
        provenance
    }

    /// Returns true if a statement is proven to be from the time when its key was in use.
    fn is_in_term(&self, statement: &mut Statement, answers: &dyn Answers, keys: &Keys) -> bool {
        let end = match keys.in_term(statement) {
            InTerm::Yes => return true,
            InTerm::No => return false,
            InTerm::IfBefore(end) => end,
        };
        if statement.is_before(end) {
            return true;
        }
        let search = answers.date_against(statement, end, &self.case.criteria.anchor);
        let is_decided = statement.is_before(end) || answers.timeline().proves_later(statement.index, end);
        if search.is_err() || !is_decided {
            self.unsettled.borrow_mut().insert(statement.index);
        }
        statement.is_before(end)
    }

    /// Returns true if a finding has a withdrawal that no thief or leaver can have made. A pack without records of keys
    /// can't show that.
    fn is_cleared(&self, finding: &Statement) -> bool {
        let Some((answers, keys)) = self.answers.zip(self.keys) else { return false };
        let was_enrolled = keys.was_enrolled(finding, &self.case.criteria.federations);

        let is_clean = |index| {
            let Ok(attestation) = answers.attestation(index) else { return false };
            let mut withdrawal = Statement::of_entry(index, attestation);
            self.date(&mut withdrawal);
            // A thief can enrol the key in a federation of their own, and withdraw as its admin.
            let has_authority = withdrawal.attestor().key() == finding.attestor().key() || was_enrolled;
            has_authority
                && self.provenance(&mut withdrawal) == Provenance::Clean
                && self.is_in_term(&mut withdrawal, answers, keys)
        };
        answers
            .find_withdrawal(&finding.attestation, &is_clean)
            .is_ok_and(|found| found.status == WithdrawalStatus::Withdrawn)
    }
}
