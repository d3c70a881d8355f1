//! Attesting many files in one go. They are selected, signed in rounds, and sent through a pipeline.

mod comparison;
mod envelopes;
mod foreign;
mod lists;
mod pause;
mod photos;
mod pipeline;
mod publication;
mod receipts;
mod rounds;
mod selection;

use std::path::{Path, PathBuf};

use jurat_log::Attestation;
use jurat_os::descriptors::demand_descriptors;

pub use self::{pause::Pause, receipts::Saved, selection::Files};
use self::{
    pipeline::Pipeline,
    rounds::{Purpose, Rounds},
};
pub(crate) use self::{publication::Guard, selection::Selected};
use crate::{
    Claim, Council, Event, Failure, Signer, Trust, Vkey, Warning,
    changes::Replaced,
    council::CheckedLog,
    event::Reporter,
    naming::SignedFile,
    place::{Place, Sent},
    standing::retractions::ResignPolicy,
};

/// Minimum number of free descriptors: those for requests, and those for saving a receipt once its entry is public.
const MIN_DESCRIPTORS: usize = 12;

/// The work of one `jurat attest`: a statement for each of many files, with a receipt for each on the disk.
///
/// It sends hundreds of statements in a request, and a file that fails does not stop the others. Its messages name the
/// options in [`Files`] by the command's flags.
///
/// Unless it names one file alone, it [skips](Warning::Skipped) the files that the signer or their federation has withdrawn,
/// or [may have](Warning::Hidden). A lone one fails the batch. A file whose look-up fails is not sent, and the batch fails.
#[must_use = "nothing is attested until this is submitted"]
pub struct Batch<'a> {
    rounds: Rounds<'a>,
    reporter: Reporter<'a>,
    signer: Option<&'a Signer>,
    pause: Pause,
}

/// An attestation to be submitted, and the place of its receipt.
pub(crate) struct Prepared {
    pub(crate) file: PathBuf,
    pub(crate) place: Place,
    pub(crate) attestation: Attestation,
    /// The other files of a photo, each of which gets the receipt too.
    pub(crate) sizes: Vec<(PathBuf, Place)>,
    /// The files in the statement or its manifest that were attested with other content before.
    pub(crate) changed: Vec<PathBuf>,
    /// Only in a routine run: the files in the statement that have receipts for other content.
    pub(crate) replaced: Vec<Replaced>,
    /// The statement as the claim has it, if the one in a receipt at hand stands in for it and shows more names.
    discreet: Option<Attestation>,
    /// The withdrawals that it overrules, if it is a manifest or they are those of manifests.
    pub(crate) revivals: Vec<Warning>,
    /// True if this run has found the statement in the log, with nothing that withdraws or corrects it.
    pub(crate) stands_alone: bool,
}

impl Prepared {
    pub(crate) const fn new(file: PathBuf, place: Place, attestation: Attestation) -> Self {
        Self {
            file,
            place,
            attestation,
            sizes: Vec::new(),
            changed: Vec::new(),
            replaced: Vec::new(),
            discreet: None,
            revivals: Vec::new(),
            stands_alone: false,
        }
    }

    /// Takes the statement in a receipt at hand, if that says the same. It gives the same entry, whose receipts can be joined.
    fn prefer_receipt(&mut self) {
        let Some(earlier) = self.place.said_before(&self.attestation).filter(|it| *it != self.attestation)
        else {
            return;
        };
        let names =
            |it: &Attestation| SignedFile::all_in(it).iter().filter_map(SignedFile::plain_name).count();
        let new = std::mem::replace(&mut self.attestation, earlier);
        self.discreet = (names(&new) < names(&self.attestation)).then_some(new);
    }

    /// Goes back to the claim's own statement, unless it is this log that has published the names in the receipt.
    fn keep_names_out_of(&mut self, log: &CheckedLog) {
        let Some(discreet) = self.discreet.take() else { return };
        if !self.place.has_logged(&self.attestation, log) {
            self.attestation = discreet;
        }
    }

    pub(crate) fn places(&self) -> impl Iterator<Item = &Place> {
        std::iter::once(&self.place).chain(self.sizes.iter().map(|(_, place)| place))
    }
}

impl<'a> Batch<'a> {
    /// Selects the files, and writes their manifests if the claim has any. Nothing is logged yet.
    ///
    /// A file doesn't count as [changed](Warning::Changed) if a colleague, or a signer in `trust`, has attested its present
    /// content. That may take requests. `Trust::new(&council)` names no further signers.
    pub fn of_files(
        signer: &'a Signer,
        files: &Files,
        claim: &Claim,
        trust: &Trust,
        on_event: &'a (dyn Fn(Event) + Sync),
    ) -> Result<Self, Failure> {
        let mut reporter = Reporter::new(on_event);
        let rounds = Rounds::of_files(signer, files, claim, Purpose::Receipts, Some(trust), &mut reporter)?;
        Ok(Self { rounds, reporter, signer: Some(signer), pause: Pause::default() })
    }

    /// Reads a file of DSSE envelopes or Sigstore bundles that were signed elsewhere. `signer` is needed for those that
    /// don't name their key by its vkey. `out` is as in [`Files`].
    pub fn of_envelopes(
        path: &Path,
        signer: Option<&Vkey>,
        out: Option<&Path>,
        on_event: &'a (dyn Fn(Event) + Sync),
    ) -> Result<Self, Failure> {
        let rounds = Rounds::of_envelopes(path, signer, out)?;
        let mut reporter = Reporter::new(on_event);
        reporter.has_several_files = rounds.left() > 1;
        Ok(Self { rounds, reporter, signer: None, pause: Pause::default() })
    }

    /// Signs without a network, and passes each attestation to `on_signed`. Manifests are written, but no receipts.
    pub fn sign_only(
        signer: &Signer,
        files: &Files,
        claim: &Claim,
        on_event: &(dyn Fn(Event) + Sync),
        mut on_signed: impl FnMut(Attestation),
    ) -> Result<(), Failure> {
        let mut reporter = Reporter::new(on_event);
        let mut rounds = Rounds::of_files(signer, files, claim, Purpose::Envelopes, None, &mut reporter)?;
        while rounds.left() > 0 {
            for prepared in rounds.prepare(&reporter)? {
                on_signed(prepared.attestation);
            }
        }
        reporter.finish()
    }

    /// The number of files or envelopes.
    pub fn count(&self) -> usize {
        self.rounds.left()
    }

    /// Returns a handle with which a signal handler can end the process without leaving temporary files.
    pub fn pause(&self) -> Pause {
        self.pause.clone()
    }

    /// Has the statements logged, and saves their receipts. After a failure, submit a new batch of the same files:
    /// nothing is logged twice.
    pub fn submit(self, council: &Council) -> Result<(), Failure> {
        self.submit_if(council, |_| Ok(()))
    }

    /// Like [`submit`](Self::submit), but sends nothing if `agree` fails. It gets the warnings that the key is
    /// [not enrolled](Warning::NotEnrolled), or that a lone file [may have been withdrawn](Warning::NotChecked) or gets
    /// [an old caption](Warning::OldCaption), after their events.
    /// It also gets [`Warning::VouchesAgain`], whose event comes only once the statement is logged.
    pub fn submit_if(
        self,
        council: &Council,
        agree: impl FnOnce(&[Warning]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let Self { mut rounds, reporter, signer, pause } = self;
        let _provisional = rounds.provisional();
        demand_descriptors(MIN_DESCRIPTORS).map_err(Failure::local)?;
        let is_routine = rounds.revival() == ResignPolicy::Prevented;
        let council = &if is_routine { council.for_routine_call() } else { council.for_one_call() };

        // No node is asked until there is something to send, or a photo whose earlier statement matters.
        rounds.may_ask(council);
        let sent = if reporter.has_several_files { Sent::OtherFiles } else { Sent::Nothing };
        let mut first = Vec::new();
        while first.is_empty() && rounds.left() > 0 {
            first = rounds.prepare_writable(sent, &pause, &reporter)?;
        }
        if first.is_empty() {
            return reporter.finish();
        }

        let mut log = council.check_expecting(signer, &rounds.revival().first_needs(&first))?;
        if !rounds.reviser().is_some_and(|reviser| reviser.claim.vouches_again) {
            log = council.demand_entries_of(first.iter().map(|it| &it.place), &log)?.unwrap_or(log);
        }
        for prepared in &mut first {
            prepared.keep_names_out_of(&log);
        }
        let warnings = rounds.revival().forewarnings(council, &log, &mut first, rounds.reviser().as_ref())?;
        let (results, cautions): (Vec<_>, Vec<_>) =
            warnings.iter().cloned().partition(|warning| matches!(warning, Warning::VouchesAgain { .. }));
        reporter.warn_of(cautions);
        agree(&warnings)?;
        Pipeline::run(council, &log, &reporter, &pause, signer, first, rounds)?;
        if !reporter.has_failure() {
            reporter.warn_of(results);
        }
        reporter.finish()
    }
}

#[cfg(test)]
mod tests;
