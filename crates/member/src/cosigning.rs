//! Cosigning of the log's checkpoints: signs them, and collects the signatures of the other members.
//!
//! After each batch that adds entries to the log, every member signs the new checkpoint twice: as a log,
//! under the origin's name, and as a cosigner, under its own name. A quorum of cosignatures makes the
//! checkpoint certified, and receipts contain it. All members compute the same text, so only the signatures
//! are sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use jurat_crypto::{Digest, KeyUse, Seed, Signature, SignatureType, SigningKey, Vkey};
use jurat_log::{Checkpoint, Cosignature, Note, NoteSignature, NoteText, TreeSize, UnixSeconds};
use jurat_pbft::ReplicaId;
use serde::{Deserialize, Serialize};

use super::{Record, electorate::Electorate};
use jurat_council::Member;

/// Maximum number of sizes that wait for their quorum, and of signatures per member that arrive before the
/// batch was executed here.
const MAX_PENDING: usize = 1024;
/// Number of checkpoints that wait in vain for a member before the next ones don't.
const MAX_MISSED: u8 = 3;

/// A member's two signatures on the checkpoint of one size.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MemberSignatures {
    /// Size of the log.
    pub size: u64,
    /// Signature over the checkpoint's text, under the log's origin.
    pub log: Signature,
    /// Time of the cosignature, in seconds since the Unix epoch.
    pub time: u64,
    /// Cosignature over the checkpoint's text and the time.
    pub cosignature: Signature,
}

impl MemberSignatures {
    /// Returns the member's log signature and cosignature as lines of a note, if both [hold](holds_strictly).
    pub(super) fn verified_lines(&self, text: &NoteText, member: &Member) -> Option<[NoteSignature; 2]> {
        let log = NoteSignature::by(&member.log, &self.log.to_bytes());
        let cosignature = NoteSignature::by(&member.cosign, &self.cosignature_bytes());
        (holds_strictly(&log, text, &member.log) && holds_strictly(&cosignature, text, &member.cosign))
            .then_some([log, cosignature])
    }

    fn cosignature_bytes(&self) -> [u8; 72] {
        let mut bytes = [0; 72];
        bytes[..8].copy_from_slice(&self.time.to_be_bytes());
        bytes[8..].copy_from_slice(&self.cosignature.to_bytes());
        bytes
    }
}

/// Returns true if a line holds without the cofactor, and so under every rule for Ed25519. Other readers, such as Go's
/// `note.Open`, refuse a whole note if one line by a known key fails their rule.
pub(super) fn holds_strictly(line: &NoteSignature, text: &NoteText, key: &Vkey) -> bool {
    let signed = match key.kind() {
        SignatureType::Ed25519 => line.bytes().try_into().ok().map(|bytes| (text.to_string(), bytes)),
        SignatureType::CosignatureV1 => Cosignature::from_bytes(line.bytes())
            .map(|of| (format!("cosignature/v1\ntime {}\n{text}", of.time()), of.signature().to_bytes())),
    };
    let Some((message, signature)) = signed else { return false };
    let signature = ed25519_dalek::Signature::from_bytes(&signature);
    ed25519_dalek::VerifyingKey::from_bytes(key.key().as_bytes())
        .is_ok_and(|key| key.verify_strict(message.as_bytes(), &signature).is_ok())
}

/// A checkpoint that has no quorum of signatures yet.
#[derive(Debug)]
struct Pending {
    text: NoteText,
    /// The checkpoint, while this member waits with its signatures until clocks and logs are compared.
    unsigned: Option<Checkpoint>,
    /// The members of the epoch in which the log grew to this size. Only their signatures count.
    electorate: Arc<Electorate>,
    /// Verified signatures.
    signatures: BTreeMap<ReplicaId, MemberSignatures>,
    /// Signatures to check once they suffice for a quorum.
    unchecked: BTreeMap<ReplicaId, MemberSignatures>,
    /// Members that sent an invalid signature. No further ones by them are verified.
    forgers: BTreeSet<ReplicaId>,
    /// Time at which the quorum was reached.
    quorum_since: Option<u64>,
}

/// A record of signing. This member must never sign a different root at this size, nor a smaller size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Mark {
    pub(super) size: TreeSize,
    pub(super) root: Digest,
    /// Time in seconds since the Unix epoch. Signing again with the same time gives the same bytes.
    pub(super) time: u64,
}

impl Mark {
    const fn record(&self) -> Record {
        Record::Cosigned { size: self.size.value(), root: self.root, time: self.time }
    }
}

/// A root that differs from the one already signed for this size.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Conflict {
    pub(super) size: TreeSize,
    pub(super) signed: Digest,
    pub(super) other: Digest,
}

#[derive(Debug)]
pub(super) struct Cosigning {
    log_key: SigningKey,
    cosign_key: SigningKey,
    /// Signed checkpoints that are not certified yet, and the last signed one.
    signed: BTreeMap<TreeSize, Mark>,
    pending: BTreeMap<TreeSize, Pending>,
    /// Signatures for sizes that this member has not reached yet.
    early: BTreeMap<ReplicaId, BTreeMap<u64, MemberSignatures>>,
    certified: TreeSize,
    /// Number of checkpoints that have waited for each connected member since it last sent any signatures.
    missed: BTreeMap<ReplicaId, u8>,
    /// Invalid signatures of members since the last [`take_refused`](Self::take_refused).
    refused: u64,
}

/// State of a pending checkpoint.
pub(super) enum Progress {
    /// The quorum is incomplete.
    Open,
    /// The quorum is complete, but connected members have not signed yet. They are waited for until this
    /// time.
    Grace(u64),
    /// The checkpoint is certified.
    Certified(Note),
}

impl Cosigning {
    pub(super) fn new(seed: &Seed) -> Self {
        Self {
            log_key: seed.signing_key(KeyUse::Log),
            cosign_key: seed.signing_key(KeyUse::Cosign),
            signed: BTreeMap::new(),
            pending: BTreeMap::new(),
            early: BTreeMap::new(),
            certified: TreeSize::EMPTY,
            missed: BTreeMap::new(),
            refused: 0,
        }
    }

    /// Restores a record of signing from the journal or the stored state.
    pub(super) fn restore(&mut self, mark: Mark) {
        let known = self.signed.entry(mark.size).or_insert(mark);
        // A damaged journal may end before the date that was stored with the log.
        if known.time <= mark.time {
            *known = mark;
        }
    }

    /// The record of the largest signed checkpoint.
    pub(super) fn last_signed(&self) -> Option<Mark> {
        self.signed.last_key_value().map(|(_, mark)| *mark)
    }

    /// Size of the last certified checkpoint.
    pub(super) const fn certified(&self) -> TreeSize {
        self.certified
    }

    /// Records that the checkpoint of this size is certified. It covers all smaller sizes, so everything
    /// about them is deleted, except for the last record of signing.
    pub(super) fn settle(&mut self, size: TreeSize) {
        self.certified = self.certified.max(size);
        self.pending.retain(|pending, _| *pending > size);
        let last = self.signed.last_key_value().map(|(size, _)| *size);
        self.signed.retain(|signed, _| *signed > size || Some(*signed) == last);
    }

    /// Returns the date for this member's cosignature on a checkpoint: the original one if it was already
    /// signed, or `now` if it is larger than all signed ones. Returns `None` if it must not be signed any
    /// more.
    ///
    /// A date states that nothing larger was signed by then. So if the clock was set back, the date is still
    /// not before that of the last signature.
    pub(super) fn may_sign(&self, size: TreeSize, root: Digest, now: u64) -> Result<Option<u64>, Conflict> {
        match self.signed.get(&size) {
            Some(mark) if mark.root != root => Err(Conflict { size, signed: mark.root, other: root }),
            Some(mark) => Ok(Some(mark.time)),
            None => match self.last_signed() {
                Some(last) if last.size > size => Ok(None),
                last => Ok(Some(last.map_or(now, |last| now.max(last.time)))),
            },
        }
    }

    /// Chooses the date for one more cosignature on a tree that is at least as large as the last one signed. It is
    /// never earlier than the last date. If the date is new, its record must be durable before the date is used.
    /// Returns `None` if a larger tree or a different root was signed.
    pub(super) fn date_again(
        &mut self,
        size: TreeSize,
        root: Digest,
        now: u64,
    ) -> Option<(u64, Option<Record>)> {
        let last = self.last_signed();
        if last.is_some_and(|last| last.size > size || (last.size == size && last.root != root)) {
            return None;
        }
        let mark = Mark { size, root, time: last.map_or(now, |last| now.max(last.time)) };
        self.signed.insert(size, mark);
        Some((mark.time, (last != Some(mark)).then(|| mark.record())))
    }

    /// Signs a checkpoint after [`may_sign`](Self::may_sign) has allowed it. The record must be durable
    /// before the signatures are sent.
    pub(super) fn sign(&mut self, checkpoint: &Checkpoint, time: u64) -> Option<(Record, MemberSignatures)> {
        let seconds = UnixSeconds::new(time).ok()?;
        let (size, root) = (checkpoint.size(), *checkpoint.root());
        let log = self.log_key.sign(checkpoint.to_text().as_str().as_bytes());
        let cosignature = Cosignature::sign(checkpoint, &self.cosign_key, seconds).signature();
        let mark = Mark { size, root, time };
        self.signed.insert(size, mark);
        Some((mark.record(), MemberSignatures { size: size.value(), log, time, cosignature }))
    }

    /// Replaces this member's cosignature by one that counts for the quorum but proves no time.
    pub(super) fn remove_date(&self, checkpoint: &Checkpoint, signatures: &mut MemberSignatures) {
        let undated = Cosignature::sign(checkpoint, &self.cosign_key, UnixSeconds::UNDATED);
        signatures.time = undated.time().value();
        signatures.cosignature = undated.signature();
    }

    /// Returns the records that a compacted journal must contain.
    pub(super) fn live_records(&self) -> impl Iterator<Item = Record> + '_ {
        self.signed.values().map(Mark::record)
    }

    /// Starts to collect signatures for the checkpoint of an executed batch. Returns the members' signatures
    /// that arrived early, for the caller to count.
    pub(super) fn expect(
        &mut self,
        checkpoint: &Checkpoint,
        electorate: Arc<Electorate>,
    ) -> Vec<(ReplicaId, MemberSignatures)> {
        let (size, text) = (checkpoint.size(), checkpoint.to_text());
        let pending = Pending {
            text,
            unsigned: None,
            electorate,
            signatures: BTreeMap::new(),
            unchecked: BTreeMap::new(),
            forgers: BTreeSet::new(),
            quorum_since: None,
        };
        self.pending.insert(size, pending);
        while self.pending.len() > MAX_PENDING {
            self.pending.pop_first();
        }
        let mut early = Vec::new();
        for (member, sizes) in &mut self.early {
            let later = sizes.split_off(&(size.value() + 1));
            let up_to = std::mem::replace(sizes, later);
            early.extend(up_to.into_values().filter(|s| s.size == size.value()).map(|s| (*member, s)));
        }
        early
    }

    /// Keeps a pending checkpoint that this member will sign later.
    pub(super) fn postpone(&mut self, checkpoint: Checkpoint) {
        if let Some(pending) = self.pending.get_mut(&checkpoint.size()) {
            pending.unsigned = Some(checkpoint);
        }
    }

    /// Returns the postponed checkpoints that are still pending, smallest first.
    pub(super) fn take_postponed(&mut self) -> Vec<Checkpoint> {
        self.pending.values_mut().filter_map(|pending| pending.unsigned.take()).collect()
    }

    /// Records that a member has sent signatures or connected anew, so that it is worth waiting for.
    pub(super) fn forgive(&mut self, member: ReplicaId) {
        self.missed.remove(&member);
    }

    /// Returns true if signatures by this member for this size would still have an effect.
    pub(super) fn needs(&self, member: ReplicaId, size: TreeSize) -> bool {
        self.pending
            .get(&size)
            .is_some_and(|pending| pending.electorate.member(member).is_some() && !pending.has_heard(member))
    }

    /// Stores signatures for a size that is not reached yet. The number stored per member is limited.
    pub(super) fn keep_early(&mut self, member: ReplicaId, signatures: MemberSignatures) {
        let kept = self.early.entry(member).or_default();
        kept.insert(signatures.size, signatures);
        if kept.len() > MAX_PENDING {
            kept.pop_last();
        }
    }

    /// Counts the signatures made by [`sign`](Self::sign), which need no verification.
    pub(super) fn count_own(&mut self, me: ReplicaId, signatures: MemberSignatures) {
        self.forgive(me);
        let pending = TreeSize::new(signatures.size).ok().and_then(|size| self.pending.get_mut(&size));
        if let Some(pending) = pending {
            pending.signatures.entry(me).or_insert(signatures);
        }
    }

    /// Adds another member's signatures on a pending checkpoint. They are checked once a quorum has signed.
    pub(super) fn take(&mut self, member: ReplicaId, signatures: MemberSignatures) {
        let pending = TreeSize::new(signatures.size).ok().and_then(|size| self.pending.get_mut(&size));
        if let Some(pending) = pending {
            pending.unchecked.entry(member).or_insert(signatures);
        }
    }

    /// Number of members whose signatures did not hold, since the last call.
    pub(super) const fn take_refused(&mut self) -> u64 {
        std::mem::replace(&mut self.refused, 0)
    }

    /// Returns this member's signatures on uncertified checkpoints, for members that may lack them.
    pub(super) fn own_pending(&self, me: ReplicaId) -> impl DoubleEndedIterator<Item = &MemberSignatures> {
        self.pending.values().filter_map(move |pending| pending.signatures.get(&me))
    }

    /// Sizes of the pending checkpoints, smallest first.
    pub(super) fn pending_sizes(&self) -> impl DoubleEndedIterator<Item = TreeSize> + '_ {
        self.pending.keys().copied()
    }

    /// Returns the state of a pending checkpoint. After the quorum is complete, it waits for the other
    /// connected members for a moment, so that receipts name all signers and are the same at all members.
    pub(super) fn progress(
        &mut self,
        size: TreeSize,
        is_here: impl Fn(ReplicaId) -> bool,
        now: u64,
        grace: u64,
    ) -> Progress {
        let Some(pending) = self.pending.get_mut(&size) else { return Progress::Open };
        let quorum = pending.electorate.quorum();
        if pending.signatures.len() + pending.unchecked.len() < quorum {
            return Progress::Open;
        }
        let since = *pending.quorum_since.get_or_insert(now);
        let is_awaited = |id: &ReplicaId| {
            is_here(*id)
                && !pending.has_heard(*id)
                && self.missed.get(id).is_none_or(|missed| *missed < MAX_MISSED)
        };
        let awaited: Vec<ReplicaId> = pending.electorate.ids().filter(is_awaited).collect();
        if !awaited.is_empty() && now < since + grace {
            return Progress::Grace(since + grace);
        }
        for member in awaited {
            *self.missed.entry(member).or_default() += 1;
        }
        self.refused += pending.check();
        if pending.signatures.len() < quorum {
            pending.quorum_since = None;
            return Progress::Open;
        }
        match pending.to_note() {
            Some(note) => Progress::Certified(note),
            None => Progress::Open,
        }
    }

    /// Returns the pending size that a note from another member certifies, with the valid lines of the note.
    pub(super) fn certified_by(&self, note: &Note) -> Option<(TreeSize, Note)> {
        let (size, pending) = self.pending.iter().find(|(_, pending)| pending.text == *note.text())?;
        Some((*size, pending.electorate.certified(note)?))
    }
}

impl Pending {
    /// True if this member has signed, or tried to.
    fn has_heard(&self, member: ReplicaId) -> bool {
        self.signatures.contains_key(&member)
            || self.unchecked.contains_key(&member)
            || self.forgers.contains(&member)
    }

    /// Checks the unchecked signatures, and returns the number of members whose do not hold.
    fn check(&mut self) -> u64 {
        let known = self.forgers.len();
        for (id, signatures) in std::mem::take(&mut self.unchecked) {
            if self
                .electorate
                .member(id)
                .and_then(|member| signatures.verified_lines(&self.text, member))
                .is_some()
            {
                self.signatures.insert(id, signatures);
            } else {
                self.forgers.insert(id);
            }
        }
        (self.forgers.len() - known) as u64
    }

    /// Creates the certified note: the log signature of the first signer, all cosignatures in the order of
    /// ids, and the log signatures of the other signers. With the latter, a reader that knows only one
    /// member's log key can use the note while other members are down.
    ///
    /// A note holds 100 signatures. With 51 or more members, the last log signatures are omitted, and with
    /// 100 members also the last cosignature. A quorum is far smaller.
    fn to_note(&self) -> Option<Note> {
        let log = |id: &ReplicaId, signed: &MemberSignatures| {
            Some(NoteSignature::by(&self.electorate.member(*id)?.log, &signed.log.to_bytes()))
        };
        let cosignature = |id: &ReplicaId, signed: &MemberSignatures| {
            Some(NoteSignature::by(&self.electorate.member(*id)?.cosign, &signed.cosignature_bytes()))
        };
        let mut logs = self.signatures.iter().map(|(id, signed)| log(id, signed));
        let mut note = Note::new(self.text.clone(), logs.next()??);
        let cosignatures = self.signatures.iter().map(|(id, signed)| cosignature(id, signed));
        for line in cosignatures.chain(logs) {
            if note.add(line?).is_err() {
                break;
            }
        }
        Some(note)
    }
}

#[cfg(test)]
mod tests {
    use jurat_log::{BatchStamp, Origin, SubjectRoot, UnixMillis};
    use jurat_pbft::{Epoch, MAX_MEMBERS};

    use super::*;
    use jurat_council::{CouncilHistory, Genesis, Member, MemberName};

    #[test]
    fn who_forges_is_left_out_and_delays_nobody_else() {
        let origin = Origin::new("log.example/council").unwrap();
        let seeds: Vec<Seed> = (1..=7).map(|i| Seed::from_bytes([i; 32])).collect();
        let member = |(i, seed)| Member::of_seed(MemberName::new(format!("m{i}")).unwrap(), &origin, seed);
        let members = seeds.iter().enumerate().map(member).collect::<Result<_, _>>().unwrap();
        let history = CouncilHistory::new(
            Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), members).unwrap(),
        )
        .unwrap();
        let electorate = Arc::new(Electorate::of(&history, Epoch(0)).unwrap().unwrap());
        let mut cosigning = Cosigning::new(&seeds[0]);
        for (size, refused) in [(1, 2), (2, 2)] {
            let checkpoint =
                Checkpoint::new(origin.clone(), TreeSize::new(size).unwrap(), Digest::of(b"root"));
            cosigning.expect(&checkpoint, electorate.clone());
            let (_, own) = cosigning.sign(&checkpoint, size).unwrap();
            cosigning.count_own(ReplicaId(0), own);
            let signed = |i: u16| {
                let (_, signatures) = Cosigning::new(&seeds[usize::from(i)]).sign(&checkpoint, 1).unwrap();
                signatures
            };
            // One member signs a different time from the one it states, and one signs with another member's key.
            let forged = [MemberSignatures { time: 2, ..signed(1) }, signed(3)];
            for (i, signatures) in (1..).zip(forged).chain((3..6).map(|i| (i, signed(i)))) {
                cosigning.take(ReplicaId(i), signatures);
            }
            let size = checkpoint.size();
            assert!(matches!(cosigning.progress(size, |_| true, 0, 10), Progress::Grace(10)));
            // Only four of the five required signatures are valid.
            assert!(matches!(cosigning.progress(size, |_| true, 10, 10), Progress::Open));
            assert_eq!(cosigning.take_refused(), refused);
            assert!(!cosigning.needs(ReplicaId(1), size) && cosigning.needs(ReplicaId(6), size));
            cosigning.take(ReplicaId(6), signed(6));
            let Progress::Certified(note) = cosigning.progress(size, |_| true, 11, 10) else {
                panic!("not certified");
            };
            assert_eq!(electorate.policy().check(&note).unwrap().cosigners.len(), 5);
        }
    }

    #[test]
    fn the_largest_council_certifies_though_all_of_it_signs() {
        let origin = Origin::new("log.example/council").unwrap();
        let seeds: Vec<Seed> = (1..=u8::MAX).take(MAX_MEMBERS).map(|i| Seed::from_bytes([i; 32])).collect();
        let member = |(i, seed)| Member::of_seed(MemberName::new(format!("m{i}")).unwrap(), &origin, seed);
        let members = seeds.iter().enumerate().map(member).collect::<Result<_, _>>().unwrap();
        let genesis =
            Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), members).unwrap();
        let size = TreeSize::new(1).unwrap();
        let (root, registry) = (Digest::of(b"root"), Digest::of(b"registry"));
        let stamp = BatchStamp { epoch: 0, sequence: 1, time: UnixMillis(1), registry };
        let checkpoint = Checkpoint::stamped(origin, size, root, stamp, &SubjectRoot::EMPTY);

        let electorate = Electorate::of(&CouncilHistory::new(genesis.clone()).unwrap(), Epoch(0));
        let mut first = Cosigning::new(&seeds[0]);
        first.expect(&checkpoint, Arc::new(electorate.unwrap().unwrap()));
        for (id, seed) in (0..).map(ReplicaId).zip(&seeds) {
            let (_, signatures) = Cosigning::new(seed).sign(&checkpoint, 1).unwrap();
            first.take(id, signatures);
        }
        let Progress::Certified(note) = first.progress(size, |_| true, 0, 10) else {
            panic!("not certified");
        };
        let note = Note::parse(note.to_string().as_bytes()).unwrap();
        assert_eq!(note.signatures().len(), jurat_log::MAX_SIGNATURES);
        assert!(genesis.policy(&[]).unwrap().check(&note).is_ok());
    }
}
