//! The filters of `GET /records?order=newest`. Tags rule most entries out; words and kinds of statements need the entry itself.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use jurat_client::time::parse_rfc3339;
use jurat_config::Withheld;
use jurat_content::{EntryFilter, Withdrawn};
use jurat_crypto::Digest;
use jurat_http::Problem;
use jurat_log::{LeafIndex, Redaction, SearchTerm, UnixMillis, WITHDRAWAL_TYPE, key_and_payload};
use jurat_store::{LogError, LogReader};
use jurat_trust::{FederationId, KeyBytes};
use serde::Deserialize;
use serde_json::Value;

use super::{Span, list, words::Words, wrong};
use crate::http::{LogView, photos::catch_up};

/// Maximum number of keys, and of statement ids, in a query. This many fit into the request line that nginx accepts.
const MAX_LISTED: usize = 100;
/// Maximum number of a file's first entries that are searched for the statements of an author.
const MAX_EARLIER: usize = 1000;
/// Maximum number of those entries that are read whole, because the same author signed them.
const MAX_COMPARED: usize = 16;
/// Maximum number of a finding's files whose authors are looked up.
const MAX_DISPUTED: usize = 64;
/// Size of the entries at which the look-up of one finding's files ends, in bytes.
const MAX_DISPUTED_BYTES: usize = 2 << 20;
/// Number of bytes that a look-up of a file counts as, so that a page of findings ends even if their files are unknown.
const LOOKUP_BYTES: usize = 1024;

/// The groups of entries that a page can be limited to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kind {
    Statements,
    Governance,
    Attestations,
    Corrections,
    Withdrawals,
    Findings,
    /// The statements that a withdrawal names, whoever has signed that.
    Withdrawn,
    /// The entries that this node withholds, or that the council has erased.
    Redacted,
}

impl Kind {
    /// Returns a word that every payload of this kind has.
    const fn telltale(self) -> &'static str {
        match self {
            Self::Corrections => "caption",
            Self::Withdrawals => "withdrawal",
            Self::Findings => "finding",
            Self::Statements | Self::Governance | Self::Attestations | Self::Withdrawn | Self::Redacted => "",
        }
    }
}

/// The conditions of a query. An entry has to meet all of them.
#[derive(Debug, Default)]
pub(super) struct Selection {
    /// An entry has to pass one filter of each list. The narrowest list comes first.
    groups: Vec<Vec<EntryFilter>>,
    /// The kind of statement, if tags don't tell it.
    kind: Option<Kind>,
    /// Whether only the placeholders of withheld and erased entries match.
    is_redacted: bool,
    /// The only statements that match, if the withdrawn ones are wanted.
    withdrawn: Option<Arc<Withdrawn>>,
    /// The federation against whose files a finding has to be.
    against: Option<FederationId>,
    words: Words,
    since: Option<UnixMillis>,
    until: Option<UnixMillis>,
}

impl Selection {
    pub(super) fn of(span: &Span, log: &LogView) -> Result<Self, Problem> {
        let federation = |field: &str, id: Option<&str>| {
            let id = id.map(FederationId::new).transpose();
            id.map_err(|_| wrong(field, format!("{field} is an id such as fed:paper")))
        };
        let digests = |field, text| list::<Digest>(field, text, MAX_LISTED).map(Vec::into_iter);
        let ids = digests("statement", span.statement.as_deref())?.map(EntryFilter::Statement);
        let keys = digests("key", span.key.as_deref())?.map(|key| KeyBytes(*key.as_bytes()));
        let author = federation("federation", span.federation.as_deref())?;
        let words = Words::parse(span.words.as_deref().unwrap_or_default());
        let against = federation("against", span.against.as_deref())?;
        let kind = match (span.kind, &against) {
            (kind, None) => kind,
            (None | Some(Kind::Findings), Some(_)) => Some(Kind::Findings),
            (Some(_), Some(_)) => return Err(wrong("against", "against selects only findings".into())),
        };

        if author.is_some() || kind == Some(Kind::Withdrawn) {
            catch_up(log)?;
        }

        let mut groups = Vec::from_iter(span.statement.is_some().then(|| ids.collect()));
        if span.key.is_some() || author.is_some() {
            let attestors = author.iter().flat_map(|id| log.photos.attestors_of(id));
            groups.push(keys.chain(attestors).map(EntryFilter::Key).collect());
        }
        match kind {
            Some(Kind::Governance) => groups.push(vec![EntryFilter::Governance]),
            None | Some(Kind::Redacted) if words.is_empty() => {}
            _ => groups.push(vec![EntryFilter::Statements]),
        }

        Ok(Self {
            groups,
            kind: kind.filter(|kind| {
                !matches!(kind, Kind::Statements | Kind::Governance | Kind::Withdrawn | Kind::Redacted)
            }),
            withdrawn: (kind == Some(Kind::Withdrawn)).then(|| log.photos.withdrawn()),
            is_redacted: kind == Some(Kind::Redacted),
            against,
            words,
            since: time("since", span.since.as_deref())?,
            until: time("until", span.until.as_deref())?,
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty() && !self.is_redacted && self.since.is_none() && self.until.is_none()
    }

    /// Returns true if only an entry's text tells whether it matches.
    pub(super) fn needs_text(&self) -> bool {
        self.kind.is_some() || !self.words.is_empty()
    }

    /// Returns the indexes of the entries that were ordered in the period.
    pub(super) fn period(&self, reader: &LogReader) -> Result<Range<u64>, LogError> {
        let size_before = |time| reader.size_before(time).map(jurat_log::TreeSize::value);
        Ok(self.since.map_or(Ok(0), size_before)?..self.until.map_or(Ok(u64::MAX), size_before)?)
    }

    /// Returns the indexes in a range that may match, the newest first.
    pub(super) fn candidates<'a>(
        &'a self,
        log: &'a LogView,
        range: Range<u64>,
    ) -> Result<Box<dyn Iterator<Item = u64> + 'a>, LogError> {
        if self.is_redacted {
            let redacted = log.withheld.redacted(&log.reader)?;
            return Ok(Box::new(redacted.into_keys().rev().filter(move |index| range.contains(index))));
        }
        let Some(narrowest) = self.groups.first() else { return Ok(Box::new(range.rev())) };
        // Entries without a tag are all candidates, so the page is right even if this fails.
        drop(log.photos.catch_up());
        Ok(Box::new(log.photos.tags.candidates(narrowest, self.withdrawn.as_deref(), range)))
    }

    /// Returns true if the entry, which is given as the public may see it, meets all conditions but the period.
    pub(super) fn matches(
        &self,
        entries: &mut PublicEntries<'_>,
        index: LeafIndex,
        entry: &[u8],
    ) -> Result<bool, LogError> {
        if !self.groups.iter().all(|filters| EntryFilter::any_includes(filters, entry)) {
            return Ok(false);
        }
        // The operator may have released the entry since the candidates were listed.
        if self.is_redacted && Redaction::decode(entry).is_none() {
            return Ok(false);
        }
        if self.withdrawn.as_ref().is_some_and(|withdrawn| !withdrawn.includes(entry)) {
            return Ok(false);
        }
        if !self.needs_text() {
            return Ok(true);
        }

        let Some((key, payload)) = key_and_payload(entry) else { return Ok(false) };
        if self.words.rule_out(payload, self.kind.map_or("", Kind::telltale)) {
            return Ok(false);
        }
        let Ok(statement) = serde_json::from_slice::<Statement>(payload) else { return Ok(false) };
        let has_address = statement.addresses().any(|address| self.words.match_address(address));
        if !has_address && !self.words.match_all(&statement.texts(), &statement.digests()) {
            return Ok(false);
        }
        let is_of_kind = match self.kind {
            None => true,
            Some(Kind::Corrections) => corrects(entries, index, KeyBytes(*key), &statement)?,
            Some(kind) => kind == statement.kind(),
        };
        match &self.against {
            Some(federation) if is_of_kind => disputes_files_of(entries, federation, &statement),
            _ => Ok(is_of_kind),
        }
    }
}

fn time(field: &str, text: Option<&str>) -> Result<Option<UnixMillis>, Problem> {
    let Some(text) = text else { return Ok(None) };
    // An unescaped plus sign arrives as a space.
    match parse_rfc3339(&text.replace(' ', "+")) {
        Some(time) => Ok(Some(UnixMillis(time))),
        None => Err(wrong(field, format!("{field} is a time such as 2026-11-20T08:00:00Z"))),
    }
}

/// Reads entries as the public may see them, so that no filter reveals the text of a withheld one.
pub(super) struct PublicEntries<'a> {
    log: &'a LogView,
    withheld: &'a Withheld,
    /// Size of the entries that were read so far, in bytes.
    pub(super) bytes_read: usize,
}

impl<'a> PublicEntries<'a> {
    pub(super) const fn new(log: &'a LogView, withheld: &'a Withheld) -> Self {
        Self { log, withheld, bytes_read: 0 }
    }

    /// Returns an entry, or its placeholder.
    pub(super) fn read(&mut self, index: LeafIndex) -> Result<Vec<u8>, LogError> {
        let entry = self.log.reader.entry(index)?;
        self.bytes_read += entry.len();
        let redaction = self.withheld.redaction(&self.log.reader, index, &entry);
        Ok(redaction.map_or_else(|| entry.to_vec(), |redaction| redaction.encode()))
    }
}

/// The parts of a logged statement that filters read. The council has validated it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Statement {
    subject: Vec<Subject>,
    predicate_type: String,
    #[serde(default)]
    predicate: BTreeMap<String, Value>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Subject {
    name: Option<String>,
    digest: BTreeMap<String, String>,
    /// A photo's address. A signer may log any JSON here.
    #[serde(default)]
    download_location: Value,
}

impl Statement {
    fn kind(&self) -> Kind {
        if self.predicate_type == WITHDRAWAL_TYPE {
            Kind::Withdrawals
        } else if self.predicate.contains_key("finding") {
            Kind::Findings
        } else {
            Kind::Attestations
        }
    }

    fn caption(&self) -> Option<&str> {
        let caption = self.predicate.get("caption")?.as_str()?;
        (self.kind() == Kind::Attestations && !caption.trim().is_empty()).then_some(caption)
    }

    fn digests(&self) -> Vec<&str> {
        self.subject.iter().filter_map(|subject| subject.digest.get("sha256")).map(String::as_str).collect()
    }

    fn addresses(&self) -> impl Iterator<Item = &str> {
        self.subject.iter().filter_map(|subject| subject.download_location.as_str())
    }

    /// Returns the names of the files, and the strings in the predicate except the signer's key.
    fn texts(&self) -> Vec<&str> {
        let mut texts: Vec<_> = self.subject.iter().filter_map(|subject| subject.name.as_deref()).collect();
        let fields = self.predicate.iter().filter(|(name, _)| *name != "attestor");
        let mut unread: Vec<_> = fields.map(|(_, value)| value).collect();
        while let Some(value) = unread.pop() {
            match value {
                Value::String(text) => texts.push(text),
                Value::Array(items) => unread.extend(items),
                Value::Object(fields) => unread.extend(fields.values()),
                Value::Null | Value::Bool(_) | Value::Number(_) => {}
            }
        }
        texts
    }
}

/// Returns true if the signer or its federation gave the statement's first file another caption before.
fn corrects(
    entries: &mut PublicEntries<'_>,
    index: LeafIndex,
    signer: KeyBytes,
    statement: &Statement,
) -> Result<bool, LogError> {
    let file = statement.digests().first().and_then(|digest| digest.parse().ok());
    let (Some(caption), Some(file)) = (statement.caption(), file) else { return Ok(false) };
    let photos = &entries.log.photos;

    let earlier = statements_about(entries, file, Some(index), |key| photos.are_colleagues(signer, key))?;
    Ok(earlier.iter().filter_map(Statement::caption).any(|other| other != caption))
}

/// Returns true if an attestor of the federation has attested one of a finding's files.
fn disputes_files_of(
    entries: &mut PublicEntries<'_>,
    federation: &FederationId,
    finding: &Statement,
) -> Result<bool, LogError> {
    let photos = &entries.log.photos;
    let limit = entries.bytes_read + MAX_DISPUTED_BYTES;
    for file in finding.digests().into_iter().take(MAX_DISPUTED).filter_map(|digest| digest.parse().ok()) {
        // Strangers can surround each file with long statements, and a page's own limit applies only between findings.
        if entries.bytes_read >= limit {
            break;
        }
        entries.bytes_read += LOOKUP_BYTES;
        let theirs = statements_about(entries, file, None, |key| photos.attests_for(key, federation))?;
        if theirs.iter().any(|statement| statement.kind() == Kind::Attestations) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the first statements about a file by the wanted keys, up to the entry `before` if one is given.
fn statements_about(
    entries: &mut PublicEntries<'_>,
    file: Digest,
    before: Option<LeafIndex>,
    is_wanted: impl Fn(KeyBytes) -> bool,
) -> Result<Vec<Statement>, LogError> {
    let reader = &entries.log.reader;
    let mut wanted = Vec::new();
    let about_file = reader.find(SearchTerm::Subject(file), LeafIndex::default(), MAX_EARLIER)?;
    for index in about_file.into_iter().take_while(|index| before.is_none_or(|end| *index < end)) {
        // Strangers can log many long statements about a file, and the start of each names its key.
        let start = reader.entry_start(index)?;
        entries.bytes_read += start.len();
        if key_and_payload(&start).is_some_and(|(key, _)| is_wanted(KeyBytes(*key))) {
            wanted.push(index);
        }
    }

    let mut statements = Vec::new();
    for index in wanted.into_iter().take(MAX_COMPARED) {
        let entry = entries.read(index)?;
        statements.extend(key_and_payload(&entry).and_then(|(_, json)| serde_json::from_slice(json).ok()));
    }
    Ok(statements)
}
