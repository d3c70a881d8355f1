//! The subjects that a log is asked about: the file, its manifests, a folder's files and a photo's other sizes.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::{Digest, Vkey};
use jurat_trust::KeyBytes;

use super::{About, Inquiry};
use crate::rules::{
    account::links::Tie,
    answers::{Answers, Need, lacked_by_pack},
    outcome::Doubt,
    statement::Statement,
    verdict::{Asked, Case, Way},
};

impl Inquiry<'_> {
    /// Reads the log's statements about the file, and about the manifests that list it.
    pub(super) fn read_log(&mut self, asked: Asked<'_>) {
        let answers = match asked.answers {
            Ok(answers) => answers,
            Err(failure) => return self.doubt(Doubt::Incomplete, failure.message()),
        };
        if let Some(reason) = asked.staleness {
            self.doubt(Doubt::Stale, reason);
        }

        let manifests = self.case.assessments.iter().filter(|given| given.report.manifest.is_some());
        let manifests = manifests.filter_map(|given| {
            let receipt = &given.genuine.as_ref()?.verified;
            // A trusted signer's endorsement in the log must not vouch for a file whose findings are not looked up.
            let is_asked = asked.way != Way::Node || self.may_ask_about(&receipt.attestor.key().into());
            Some((receipt.subject.sha256().filter(|_| is_asked)?, Statement::of_receipt(given)))
        });
        let mut subjects: BTreeMap<_, _> = manifests.collect();
        let digest = self.digest_to_ask(asked.way);
        let parts = self.parts_to_ask(asked.way);
        self.facts.is_searched = digest.is_some() || !parts.is_empty();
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
        let mut asked = BTreeSet::from_iter(self.case.digest);
        // Each strength takes two passes, since the list about an original may show further sizes.
        for tie in [Tie::Firm, Tie::Loose, Tie::Undecided].into_iter().flat_map(|tie| [tie, tie]) {
            // A size without its proof must not keep a pack's other sizes from being read.
            let (sizes, lacking): (BTreeSet<_>, BTreeSet<_>) = self
                .facts
                .links
                .digests(tie)
                .into_iter()
                .filter(|size| asked.insert(*size))
                .partition(|size| answers.covers(size));
            if !lacking.is_empty() {
                self.lacks_part = true;
                self.doubt(Doubt::Incomplete, lacked_by_pack("the proof about another size of the photo"));
            }

            let known: BTreeSet<_> = self.candidates.keys().copied().collect();
            let is_complete = self.read_parts(answers, &sizes, preferred, at_hand);
            if tie != Tie::Firm {
                let new = self.candidates.keys().filter(|id| !known.contains(*id));
                self.loose.extend(new.map(|id| (*id, tie)));
            }
            if !is_complete {
                return;
            }
        }
    }

    /// Reads the findings about other files. Returns false at a log's first gap, since a source that fails would do so for each
    /// of thousands of files. A pack is read to its end, so that it shows all the bad news that it proves.
    fn read_parts(
        &mut self,
        answers: &dyn Answers,
        parts: &BTreeSet<Digest>,
        preferred: Option<&Vkey>,
        at_hand: &BTreeSet<u64>,
    ) -> bool {
        let parts: Vec<_> = parts.iter().copied().collect();
        parts.chunks(Need::FILES_AT_ONCE).all(|parts| {
            // The file's own statement often is the only one about its other sizes, but never about a folder's files.
            let need = if self.case.digest.is_some() { Need::Proof } else { Need::List };
            answers.prefetch(parts.iter().copied().map(need).collect());
            parts
                .iter()
                .all(|part| self.read_list(answers, part, About::Part, preferred, at_hand) || self.is_by_pack)
        })
    }

    /// Returns the digests of a folder's files, against which a trusted key may have logged a finding.
    fn parts_to_ask(&mut self, way: Way) -> BTreeSet<Digest> {
        // Without pins no finding decides anything, and only a pack has the answers at no cost.
        if !self.facts.has_pins && way != Way::Pack {
            return BTreeSet::new();
        }
        let genuine = self.case.assessments.iter().filter_map(|given| given.genuine.as_ref());
        let genuine =
            genuine.filter(|it| way != Way::Node || self.may_ask_about(&it.verified.attestor.key().into()));
        let mut parts: BTreeSet<_> = genuine.flat_map(|genuine| genuine.files.iter().copied()).collect();
        if parts.is_empty() || way != Way::Node {
            return parts;
        }
        if self.has_private_manifest() {
            self.is_silenced = true;
            return BTreeSet::new();
        }
        let listed = parts.len();
        parts.retain(|part| !self.is_private_part(part));
        self.lacks_part |= parts.len() < listed;
        parts
    }

    /// Returns true if a signer that the reader may trust has attested one of the folder's files only privately.
    fn is_private_part(&self, part: &Digest) -> bool {
        let states = self.case.assessments.iter().find_map(|given| given.states.as_ref());
        let mut signers = states.and_then(|states| states.private.get(part)).into_iter().flatten();
        signers.any(|signer| self.may_be_trusted(signer))
    }

    /// Returns false if a private manifest is proven to be a stranger's. Anyone could hide a file's findings with one.
    fn may_be_trusted(&self, signer: &KeyBytes) -> bool {
        self.case.criteria.names(signer, self.keys) != Some(false)
    }

    fn has_private_manifest(&self) -> bool {
        self.case.assessments.iter().any(|given| {
            given.is_private || given.report.manifest.as_ref().is_some_and(|manifest| manifest.private)
        })
    }

    /// Returns the file's digest, unless asking about it could tell a node a secret.
    pub(super) fn digest_to_ask(&mut self, way: Way) -> Option<Digest> {
        let Case { file, assessments, .. } = self.case;
        let digest = self.case.digest?;
        // The receipt of a manifest, even of a public one, has only the manifest's digest.
        let is_published =
            assessments.iter().any(|given| given.genuine.is_some() && given.report.manifest.is_none());
        if way != Way::Node || is_published {
            return Some(digest);
        }
        if self.has_private_manifest() {
            self.is_silenced = true;
            return None;
        }
        if assessments
            .iter()
            .flat_map(|given| &given.private_signers)
            .any(|signer| self.may_be_trusted(signer))
        {
            return None;
        }

        // Evidence that can't be checked may be a private manifest, and so may one of which only the receipt is left.
        let has_no_evidence = || {
            assessments.iter().all(|given| given.report.is_absent)
                && !file.with_added_extension("jurat.json.jurat").exists()
        };
        let is_listed = self.signers.iter().any(|signer| self.may_ask_about(signer));
        (is_listed || (!self.case.criteria.is_discreet && has_no_evidence())).then_some(digest)
    }

    /// Returns true if a node may learn of the files in this signer's public manifests.
    fn may_ask_about(&self, signer: &KeyBytes) -> bool {
        !self.case.criteria.is_discreet || self.case.criteria.names(signer, self.keys) == Some(true)
    }
}
