//! The layout of a pack inside its bag (`docs/formats.md`).

use std::{collections::BTreeMap, fs::File, io, path::Path};

use jurat_council::MAX_HISTORY_BYTES;
use jurat_crypto::Digest;
use jurat_log::{MAX_RECEIPT_BYTES, MAX_SUBJECT_PROOF_BYTES};

use super::{
    bag::{Bag, BagWriter},
    inclusion::{self, Inclusions},
    linked::{parse_linked, to_line},
    records::{RecordProofs, is_marked, parse_records},
};
use crate::{files::evidence::sidecar::MANIFEST_SUFFIX, rules::manifest};

const FILES: &str = "files/";
const HISTORY: &str = "council.json";
pub(crate) const PAGE: &str = "verify.html";
pub(crate) const SUMMARY: &str = "SUMMARY.txt";
/// Maximum size of all receipts, proofs and manifests of a pack together, in bytes.
const MAX_EVIDENCE_BYTES: usize = 256 << 20;
/// Number of bytes at the head of a summary in which it says that the pack has records.
const SUMMARY_HEAD_BYTES: u64 = 128;

/// The unverified contents of a pack.
#[derive(Default)]
pub(crate) struct Contents {
    pub files: BTreeMap<String, Digest>,
    /// The bytes of those files that are named like manifests.
    pub manifests: BTreeMap<String, Vec<u8>>,
    /// Receipts by the index of their entry.
    pub receipts: BTreeMap<u64, Vec<u8>>,
    /// Stand-ins of erased and withheld entries, with their proofs, by the index of the entry.
    pub stand_ins: BTreeMap<u64, Vec<u8>>,
    /// Proofs of the lists of entries, by subject.
    pub proofs: BTreeMap<Digest, Vec<u8>>,
    /// Proofs of the records of standing. Packs of earlier releases, and of logs under earlier rules, have none.
    pub records: RecordProofs,
    /// Proofs of the entries whose receipts are of another epoch than the pack. Packs of earlier releases have none.
    pub inclusions: Inclusions,
    pub history: Vec<u8>,
    /// The paths of the receipts, stand-ins and proofs that are written to `bag-info.txt`, and not to the payload,
    /// each with the label of its line.
    pub linked: BTreeMap<String, &'static str>,
}

impl Contents {
    /// Returns whether a file or directory is a pack, or `None` for a bag that can't be opened.
    pub(crate) fn is_pack(path: &Path) -> Option<bool> {
        if path.is_dir() {
            return Some(Bag::is_unpacked_in(path, &[HISTORY, FILES]));
        }
        if is_named_zip(path) && path.is_file() { Bag::has(path, &[HISTORY, FILES]) } else { Some(false) }
    }

    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        let mut bag = Bag::open(path)?;
        let records = parse_records(&bag.info)
            .ok_or_else(|| io::Error::other("a record in bag-info.txt is damaged"))?;
        let summary = bag.payload.get(SUMMARY).map(|(place, _)| *place);
        let head = summary.map(|place| bag.read_start(place, SUMMARY_HEAD_BYTES)).transpose()?;
        if records.is_empty() && (is_marked(&bag.info) || head.is_some_and(|head| is_marked(&head))) {
            return Err(io::Error::other("its records of keys were taken out of bag-info.txt"));
        }

        let inclusions = inclusion::parse(&bag.info)
            .ok_or_else(|| io::Error::other("an inclusion proof in bag-info.txt is damaged"))?;

        let mut contents = Self { records, inclusions, ..Self::default() };
        let mut room = MAX_EVIDENCE_BYTES;
        for (name, (place, digest)) in std::mem::take(&mut bag.payload) {
            let mut read = |limit: usize| {
                bag.read(place, limit.min(room)).inspect(|bytes| room = room.saturating_sub(bytes.len()))
            };
            let stem = Path::new(&name).file_stem().unwrap_or_default().to_string_lossy();
            if let Some(name) = name.strip_prefix(FILES) {
                contents.files.insert(name.into(), digest);
                if name.ends_with(MANIFEST_SUFFIX) {
                    contents.manifests.insert(name.into(), read(manifest::MAX_BYTES)?);
                }
            } else if let Some(index) = stem.parse().ok().filter(|index| receipt_name(*index) == name) {
                contents.receipts.insert(index, read(MAX_RECEIPT_BYTES)?);
            } else if let Some(index) = stem.parse().ok().filter(|index| stand_in_name(*index) == name) {
                contents.stand_ins.insert(index, read(MAX_RECEIPT_BYTES)?);
            } else if let Some(subject) = stem.parse().ok().filter(|subject| proof_name(subject) == name) {
                contents.proofs.insert(subject, read(MAX_SUBJECT_PROOF_BYTES)?);
            } else if name == HISTORY {
                contents.history = read(MAX_HISTORY_BYTES)?;
            } else if name != PAGE && name != SUMMARY {
                return Err(io::Error::other(format!("{name:?} is not part of a pack")));
            }
        }

        let damaged =
            || io::Error::other("the evidence about a photo's other sizes in bag-info.txt is damaged");
        for (name, bytes) in parse_linked(&bag.info).ok_or_else(damaged)? {
            contents.add_linked(&name, bytes).ok_or_else(damaged)?;
        }
        Ok(contents)
    }

    /// Returns `None` if the name is not that of a receipt, stand-in or proof, or if the payload has it too.
    fn add_linked(&mut self, name: &str, bytes: Vec<u8>) -> Option<()> {
        let stem = Path::new(name).file_stem()?.to_str()?;
        let replaced = match (stem.parse(), stem.parse()) {
            (Ok(index), _) if receipt_name(index) == name => self.receipts.insert(index, bytes),
            (Ok(index), _) if stand_in_name(index) == name => self.stand_ins.insert(index, bytes),
            (_, Ok(subject)) if proof_name(&subject) == name => self.proofs.insert(subject, bytes),
            _ => return None,
        };
        replaced.is_none().then_some(())
    }

    /// Returns the receipts, stand-ins and proofs, each after its path.
    pub(super) fn evidence(&self) -> impl Iterator<Item = (String, &[u8])> {
        let receipts = self.receipts.iter().map(|(index, bytes)| (receipt_name(*index), bytes));
        let stand_ins = self.stand_ins.iter().map(|(index, bytes)| (stand_in_name(*index), bytes));
        let proofs = self.proofs.iter().map(|(subject, bytes)| (proof_name(subject), bytes));
        receipts.chain(stand_ins).chain(proofs).map(|(name, bytes)| (name, bytes.as_slice()))
    }

    /// Returns the lines for `bag-info.txt` that have the linked evidence and the inclusion proofs.
    pub(super) fn linked_lines(&self) -> String {
        self.evidence()
            .filter_map(|(name, bytes)| Some(to_line(self.linked.get(&name)?, &name, bytes)))
            .chain(inclusion::to_lines(&self.inclusions))
            .collect()
    }

    /// Adds the payload to a bag. `source` gives the path of each file.
    pub(crate) fn write<'a>(
        &self,
        bag: &mut BagWriter<'_>,
        source: impl Fn(&str) -> &'a Path,
    ) -> io::Result<()> {
        for (name, digest) in &self.files {
            let packed = format!("{FILES}{name}");
            if let Some(bytes) = self.manifests.get(name) {
                bag.add_bytes(&packed, bytes)?;
            } else {
                let file = File::open(source(name))?;
                bag.add(&packed, &file, file.metadata()?.len(), digest)?;
            }
        }
        for (name, bytes) in self.evidence().filter(|(name, _)| !self.linked.contains_key(name)) {
            bag.add_bytes(&name, bytes)?;
        }
        bag.add_bytes(HISTORY, &self.history)
    }
}

/// Returns true if a pack may have this name. Nobody signs a pack as a whole, so one must not pass for a program.
pub fn is_named_zip(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"))
}

pub(crate) fn receipt_name(index: u64) -> String {
    format!("receipts/{index}.jurat")
}

fn stand_in_name(index: u64) -> String {
    format!("redacted/{index}.proof")
}

fn proof_name(subject: &Digest) -> String {
    format!("proofs/{subject}.proof")
}
