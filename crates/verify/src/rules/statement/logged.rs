//! A statement in the log.

use std::{
    collections::BTreeMap,
    fmt,
    path::Path,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use jurat_api::time::rfc3339_seconds;
use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, Subject, UnixMillis, validate_attestation};
use serde_json::value::RawValue;

use super::{NameCheck, PLAIN_TYPE, StatementKind, claim, compact, shortened, signed_name};
use crate::rules::{
    assessment::{Assessment, VerifiedReceipt},
    dated_by::{Date, DatedBy},
};

/// Something that a key said about a file, and that the log contains. If a manifest lists the file, the name and the
/// predicate are those in the manifest.
#[derive(Debug, Clone)]
pub struct Statement {
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
    pub(crate) nature: StatementKind,
    pub(crate) is_renamed: bool,
    /// The manifest that it endorses, if it does.
    pub(crate) manifest: Option<EndorsedKind>,
    pub(crate) logged_by: Option<UnixMillis>,
    dated_by: DatedBy,
    name: Option<String>,
    predicate_type: String,
    predicate: Option<String>,
}

/// The kind of manifest that a statement endorses.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EndorsedKind {
    is_private: bool,
    is_of_folder: bool,
}

impl Statement {
    /// Its place in the log.
    pub const fn index(&self) -> u64 {
        self.index
    }

    /// The key that signed. Anyone can give a key any name.
    pub fn attestor(&self) -> &Vkey {
        self.attestation.attestor()
    }

    /// The name under which the file was signed, if the signer has published it. A [`Watch`](crate::Watch) gives that of the first file.
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// URI of the kind of claim.
    pub fn predicate_type(&self) -> &str {
        &self.predicate_type
    }

    /// The claim itself, as JSON. That of a manifest is left out above 64 KiB.
    pub fn predicate(&self) -> Option<&str> {
        self.predicate.as_deref()
    }

    /// True if it only vouches for the file: it has the type [`PLAIN_TYPE`], and at most a caption.
    pub fn is_plain(&self) -> bool {
        self.nature == StatementKind::Plain
    }

    /// Its caption as it was signed, if it is plain and has one that is not blank.
    pub fn caption(&self) -> Option<String> {
        let caption: String = serde_json::from_str(self.member("caption")?).ok()?;
        (self.is_plain() && !caption.trim().is_empty()).then_some(caption)
    }

    /// Its words against the file, if it is a finding. Anything but a text is returned as JSON.
    pub fn finding(&self) -> Option<String> {
        let finding = self.member("finding")?;
        Some(serde_json::from_str(finding).unwrap_or_else(|_| compact(finding)))
    }

    /// Returns the JSON of one member of the predicate.
    fn member(&self, name: &str) -> Option<&str> {
        let mut members: BTreeMap<String, &RawValue> = serde_json::from_str(self.predicate()?).ok()?;
        members.remove(name).map(RawValue::get)
    }

    /// The time by which it was logged, if a receipt proves one. A faulty minority of the council, the primary included,
    /// can't make it too early, but a sole operator can: see [`dated_by`](Self::dated_by).
    pub fn no_later_than(&self) -> Option<SystemTime> {
        self.logged_by.and_then(system_time)
    }

    /// Those who vouch for the time by which it was logged.
    pub const fn dated_by(&self) -> &DatedBy {
        &self.dated_by
    }

    /// The signed envelope. [`validate_attestation`] lists all of its subjects.
    pub const fn attestation(&self) -> &Attestation {
        &self.attestation
    }

    pub(crate) fn is_private(&self) -> bool {
        self.manifest.is_some_and(|manifest| manifest.is_private)
    }

    pub(crate) fn is_of_folder(&self) -> bool {
        self.manifest.is_some_and(|manifest| manifest.is_of_folder)
    }

    pub(crate) fn of_entry(index: u64, attestation: Attestation) -> Self {
        let content = validate_attestation(&attestation).ok();
        let content = content.as_ref();
        let predicate_type = content.map_or_default(jurat_log::Statement::predicate_type);
        let predicate = content.and_then(jurat_log::Statement::predicate);
        Self {
            index,
            attestation,
            nature: StatementKind::of(predicate_type, predicate),
            is_renamed: false,
            manifest: None,
            logged_by: None,
            dated_by: DatedBy::default(),
            name: content
                .and_then(|content| content.subjects().first())
                .and_then(Subject::name)
                .map(Into::into),
            predicate_type: predicate_type.into(),
            predicate: predicate.map(Into::into),
        }
    }

    /// Reads an entry, if it is about this file.
    pub(crate) fn about(file: &Path, digest: &Digest, index: u64, attestation: Attestation) -> Option<Self> {
        let content =
            validate_attestation(&attestation).ok().filter(|content| content.subject(digest).is_some())?;
        let name = signed_name(&content, digest, file);
        let has_name = !file.to_string_lossy().eq_ignore_ascii_case(&format!("sha256:{digest}"));
        Some(Self {
            name: name.map(Into::into),
            is_renamed: has_name && NameCheck::of(&attestation, digest, file) == NameCheck::Renamed,
            ..Self::of_entry(index, attestation)
        })
    }

    /// Returns the statement in a genuine receipt.
    pub(crate) fn of_receipt(assessment: &Assessment) -> Option<Self> {
        let (genuine, report) = (assessment.genuine.as_ref()?, &assessment.report);
        let content = &genuine.verified.statement;
        let (name, predicate_type, predicate) = match &report.manifest {
            Some(manifest) => (
                &manifest.name,
                manifest.predicate_type.as_str(),
                manifest.predicate.as_ref().map(|json| json.get()),
            ),
            None => (&report.subject_name, content.predicate_type(), content.predicate()),
        };
        Some(Self {
            index: genuine.verified.index.value(),
            attestation: genuine.attestation.clone(),
            nature: genuine.claim,
            is_renamed: report.renamed,
            manifest: report
                .manifest
                .as_ref()
                .map(|it| EndorsedKind { is_private: it.private, is_of_folder: it.folder }),
            logged_by: genuine.logged_by,
            dated_by: genuine.dated_by.clone(),
            name: name.clone(),
            predicate_type: predicate_type.into(),
            predicate: predicate.map(Into::into),
        })
    }

    /// Returns the same claim as made by another entry, which endorses the same manifest.
    pub(crate) fn repeated_by(&self, other: Self) -> Self {
        Self {
            index: other.index,
            attestation: other.attestation,
            logged_by: None,
            dated_by: DatedBy::default(),
            ..self.clone()
        }
    }

    /// Returns the time by which it was logged, in RFC 3339.
    pub(crate) fn date_text(&self) -> Option<String> {
        self.logged_by.map(|time| rfc3339_seconds(time.0 / 1000))
    }

    pub(crate) fn proven_date(&self) -> Option<Date> {
        Some(Date { time: self.logged_by?, by: self.dated_by.clone() })
    }

    /// Returns true if it is proven to be older than a time. If not, it may still be older.
    pub(crate) fn is_before(&self, time: UnixMillis) -> bool {
        self.logged_by.is_some_and(|logged_by| logged_by < time)
    }

    /// Takes the date of its receipt as the log has left it.
    pub(crate) fn take_date_of(&mut self, genuine: &VerifiedReceipt) {
        self.logged_by = genuine.logged_by;
        self.dated_by = genuine.dated_by.clone();
    }

    /// Marks its time as the word of former members, if it is.
    pub(crate) const fn marked_as_former(mut self, is_former: bool) -> Self {
        self.dated_by.former_members |= is_former;
        self
    }

    /// Keeps the earlier of two proven dates.
    pub(crate) fn date(&mut self, date: Option<Date>) {
        if let Some(Date { time, by }) = date
            && self.logged_by.is_none_or(|known| time < known)
        {
            self.logged_by = Some(time);
            self.dated_by = by;
        }
    }
}

/// Describes the statement on one line, with control characters escaped.
/// With `{:#}`, a finding or caption is in words instead of JSON.
impl fmt::Display for Statement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {}", self.index)?;
        if let Some(time) = self.date_text() {
            write!(f, ", no later than {time}{},", self.dated_by.clauses())?;
        }
        write!(f, " by {}", shortened(self.attestor().name().as_str()))?;
        if let Some(name) = self.name() {
            write!(f, " about {}", shortened(name))?;
        }
        if self.predicate_type != PLAIN_TYPE {
            write!(f, ", of the type {}", shortened(&self.predicate_type))?;
        }
        let describe = if f.alternate() { super::claim_in_words } else { claim };
        let claim = self.predicate().and_then(|predicate| describe(predicate, self.attestor()));
        claim.map_or(Ok(()), |claim| write!(f, ": {claim}"))
    }
}

pub(crate) fn system_time(time: UnixMillis) -> Option<SystemTime> {
    UNIX_EPOCH.checked_add(Duration::from_millis(time.0))
}

pub(crate) fn unix_millis(time: SystemTime) -> UnixMillis {
    let millis = time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    UnixMillis(millis.try_into().unwrap_or(u64::MAX))
}
