//! Requests with which the commands send and read files. They are no promise to other programs.

use jurat_content::StoredBatch;
use jurat_gates::GateId;
use jurat_mail::{Attachment, BulletinExchange, FileState, GateNote, LetterHead, MAX_MESSAGE_BYTES, Need};
use jurat_pbft::Now;
use serde::{Deserialize, Serialize};

use super::{
    ExchangeThread, LetterJson, NoteJson, OwnerRequest,
    gate_requests::{READ_BYTES, text},
    health::{Health, SentReport},
    refusal::OwnerRefusal,
    thefts::marked_name,
};

/// A request of a command. Gates and letters are named as in an [`OwnerRequest`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReaderRequest {
    /// Send the content that follows on the connection. The answer is that of the inner request.
    Stream(OwnerRequest),
    /// Show what a sender should know, also about a gate.
    Outlook(Option<String>),
    /// List the letters whose files are still arriving.
    Arriving,
    /// List the other letters, without their content.
    Letters,
    /// Show a letter, without the content of a sealed file.
    Letter(String),
    /// Show a letter, even with the content of a sealed file if that is small enough.
    WholeLetter(String),
    /// Show notes of a gate.
    Notes(String, Selection),
    /// List the notes of a gate that stay unread.
    Aside(String),
    /// Set whether a note of a gate stays unread when later ones are marked as read.
    SetAside(String, u64, bool),
    /// Show whether mail flows.
    Health,
    /// List the messages that this node sent.
    Sent,
    /// Mark losses as seen, by their whole ids.
    SeenLosses(Vec<String>),
    /// Mark gaps as seen in the gates, by their whole ids.
    SeenGapsInGates(Vec<String>),
    /// List some batches of the log from a sequence on, for a backup.
    Batches(u64),
}

/// Some notes of a gate.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum Selection {
    /// The next ones after a number.
    After(u64),
    /// The one with this number.
    One(u64),
    /// This node's own posts, each with the number of the last note before it.
    Own,
}

/// The answer to a [`ReaderRequest`].
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReaderAnswer {
    /// What a sender should know.
    Outlook(SendStatus),
    /// Letters, without the content of sealed files.
    Letters(Vec<(LetterJson, Option<HeldFile>)>),
    /// Notes of a gate.
    Notes(Vec<HeldNote>),
    /// The numbers of the notes that stay unread.
    Aside(Vec<u64>),
    /// The health of the mail service.
    Health(Health),
    /// The messages that this node sent, oldest first.
    Sent(Vec<SentReport>),
    /// Batches of the log.
    Batches(Vec<StoredBatch>),
    /// The request succeeded.
    Done,
    /// The request was refused, for this reason.
    Refused(OwnerRefusal),
}

/// What a sender should know.
#[derive(Debug, Serialize, Deserialize)]
pub struct SendStatus {
    /// Maximum size of a file, in bytes.
    pub max_file: u64,
    /// True if the node has no link to any other member.
    pub is_cut_off: bool,
    /// True if a guest has reached a member, and its copy of the log has yet to follow.
    #[serde(default)]
    pub awaits_log: bool,
    /// The members of the gate that have left the network and are being removed.
    pub departed: Vec<String>,
}

/// The sealed file of a letter or post.
#[derive(Clone, Serialize, Deserialize)]
pub struct HeldFile {
    attachment: Vec<u8>,
    /// How much of the file the node has.
    pub state: FileState,
}

impl HeldFile {
    /// Returns the name and key of the file.
    #[must_use]
    pub fn attachment(&self) -> Option<Attachment> {
        Attachment::of(&self.attachment)
    }
}

impl std::fmt::Debug for HeldFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The attachment has the file's key.
        f.debug_struct("HeldFile").field("state", &self.state).finish_non_exhaustive()
    }
}

/// A note of a gate, with all that the node knows about it.
#[derive(Debug, Serialize, Deserialize)]
pub struct HeldNote {
    /// The note, without the content of a sealed file.
    pub note: NoteJson,
    /// Its sealed file.
    pub file: Option<HeldFile>,
    /// Number of its author's posts that are known to be missing before it.
    pub missing: u32,
    /// The note's mark of a theft, which nodes and commands of 0.1.6 have only here.
    #[serde(default)]
    pub stolen_key_of: Option<String>,
}

impl ExchangeThread {
    pub(super) fn answer_reader(
        &self,
        request: ReaderRequest,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<ReaderAnswer, String> {
        let find = |gate: &str| exchange.gates().find(gate).map_err(text);
        let shown = |letter: &LetterHead| (self.head(exchange, letter), self.file_of(exchange, letter));
        let list = |is_arriving| {
            let mut letters = self.heads(exchange)?;
            letters.retain(|letter| self.is_arriving(exchange, letter) == is_arriving);
            Ok::<_, String>(ReaderAnswer::Letters(letters.iter().map(shown).collect()))
        };
        let show = |id: &str, limit| {
            let (mut letter, file) = shown(&self.find_letter(exchange, id)?);
            self.add_content(&mut letter, exchange, limit);
            Ok::<_, String>(ReaderAnswer::Letters(vec![(letter, file)]))
        };
        Ok(match request {
            ReaderRequest::Stream(_) => return Err("content can follow only on the socket".into()),
            ReaderRequest::Batches(_) => return Err("only a member lists batches".into()),
            ReaderRequest::Outlook(gate) => {
                let departed =
                    gate.as_deref().map(find).transpose()?.map(|gate| exchange.gates().departed(&gate));
                let name = |key| marked_name(&self.name_of_member(key), self.stolen_key_of(key).as_deref());
                ReaderAnswer::Outlook(SendStatus {
                    max_file: self.bulletins.files.shelf().max_file(),
                    is_cut_off: self.is_cut_off(exchange),
                    awaits_log: !self.is_cut_off(exchange)
                        && self
                            .standing
                            .guest()
                            .is_some_and(|guest| guest.has_log && guest.check_log().is_err()),
                    departed: departed.iter().flatten().map(name).collect(),
                })
            }
            ReaderRequest::Health => ReaderAnswer::Health(self.health(exchange, now)),
            ReaderRequest::Sent => ReaderAnswer::Sent(self.sent_reports(exchange, now)),
            ReaderRequest::SeenLosses(ids) => {
                for id in ids {
                    exchange.has_seen_loss(&id.parse().map_err(text)?, now);
                }
                ReaderAnswer::Done
            }
            ReaderRequest::SeenGapsInGates(ids) => {
                for id in ids {
                    exchange.has_seen_gap_in_gates(&id.parse().map_err(text)?, now);
                }
                ReaderAnswer::Done
            }
            ReaderRequest::Arriving => list(true)?,
            ReaderRequest::Letters => list(false)?,
            ReaderRequest::Letter(id) => show(&id, 0)?,
            ReaderRequest::WholeLetter(id) => show(&id, MAX_MESSAGE_BYTES)?,
            ReaderRequest::Notes(gate, selection) => {
                ReaderAnswer::Notes(self.notes(exchange, &find(&gate)?, selection)?)
            }
            ReaderRequest::Aside(gate) => ReaderAnswer::Aside(exchange.gates().aside(&find(&gate)?)),
            ReaderRequest::SetAside(gate, number, is_aside) => {
                let gate = find(&gate)?;
                if !exchange.set_aside(&gate, number, is_aside).map_err(text)? {
                    return Err("too many posts stay unread: get them with --save DIR, or use `jurat gate erase --listed`".into());
                }
                ReaderAnswer::Aside(exchange.gates().aside(&gate))
            }
        })
    }

    /// Returns true if the file of a letter is not whole yet. Such a letter is in no list.
    pub(super) fn is_arriving(&self, exchange: &BulletinExchange, letter: &LetterHead) -> bool {
        self.file_of(exchange, letter).is_some_and(|file| matches!(file.state, FileState::Arriving(_)))
    }

    fn file_of(&self, exchange: &BulletinExchange, letter: &LetterHead) -> Option<HeldFile> {
        exchange.mail().attachment(&letter.id).map(|(attachment, need)| self.held(&attachment, &need))
    }

    fn held(&self, attachment: &Attachment, need: &Need) -> HeldFile {
        let state = self.bulletins.files.shelf().state(&attachment.id, need, self.bulletins.second());
        HeldFile { attachment: attachment.encode().to_vec(), state }
    }

    fn notes(
        &self,
        exchange: &BulletinExchange,
        gate: &GateId,
        selection: Selection,
    ) -> Result<Vec<HeldNote>, String> {
        let gates = exchange.gates();
        let held = |number, note: &GateNote| HeldNote {
            note: self.note(number, note),
            file: note
                .attachment(note.by == self.own || gates.is_read(gate, number))
                .map(|(file, need)| self.held(&file, &need)),
            missing: note.id.map_or(0, |post| gates.missing_before(gate, &post)),
            stolen_key_of: self.stolen_key_of(&note.by),
        };
        let mut notes = match selection {
            Selection::Own => {
                return Ok(gates.own_posts(gate).map(|(number, note)| held(number, note)).collect());
            }
            Selection::After(after) => gates.read(gate, after, READ_BYTES).map_err(text)?,
            Selection::One(number) => gates.read(gate, number.saturating_sub(1), 0).map_err(text)?,
        };
        if let Selection::One(wanted) = selection {
            notes.retain(|(number, _)| *number == wanted);
        }
        Ok(notes.iter().map(|(number, note)| held(*number, note)).collect())
    }
}
