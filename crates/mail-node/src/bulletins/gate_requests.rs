//! Requests of the node's owner about gates, and the answers to them.

use data_encoding::{BASE64, HEXLOWER};
use jurat_client::time::rfc3339_seconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::{GateError, GateId};
use jurat_mail::{
    BulletinExchange, GateNote, GateState, GateView, Incoming, NotDone, Outcome, Outgoing, Said, Stretch,
};
use jurat_pbft::Now;
use serde::{Deserialize, Serialize};

use super::{
    ExchangeThread,
    drafts::{Draft, Packed},
    files::Staged,
    seconds,
    thefts::marked_name,
};

/// Approximate size of the posts in one answer, in bytes.
pub(super) const READ_BYTES: usize = 256 << 10;

/// A request about gates. A gate is identified by its name or the beginning of its id.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub enum GateRequest {
    /// Create a gate.
    Create {
        /// The gate's name.
        name: String,
    },
    /// Show all gates, or a single one.
    List {
        /// The gate to show; all if absent.
        #[serde(default)]
        gate: Option<String>,
    },
    /// Add members of the council to a gate.
    Invite {
        /// The gate.
        gate: String,
        /// Names of the new members.
        members: Vec<String>,
    },
    /// Remove members from a gate.
    Remove {
        /// The gate.
        gate: String,
        /// Names of the members, or their keys in hexadecimal.
        members: Vec<String>,
    },
    /// Renew this node's keys in a gate.
    Rotate {
        /// The gate.
        gate: String,
    },
    /// Show the outcome of a change that this node proposed.
    Outcome {
        /// The gate.
        gate: String,
        /// The change's id, from the answer to the proposal.
        change: String,
    },
    /// Post to a gate.
    Post {
        /// The gate.
        gate: String,
        /// The post's content, in base64.
        content: String,
        /// The name, if it is a file.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        file: Option<String>,
        /// The post that it answers: its id in hexadecimal, or the beginning of that.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reply_to: Option<String>,
    },
    /// Show the posts and changes after a number.
    Read {
        /// The gate.
        gate: String,
        /// The last known number; 0 if there is none.
        after: u64,
    },
    /// Mark posts as read, up to a number.
    HasRead {
        /// The gate.
        gate: String,
        /// The number.
        through: u64,
    },
    /// Erase posts, up to a number.
    Erase {
        /// The gate.
        gate: String,
        /// The number.
        through: u64,
    },
    /// Drop a gate.
    Forget {
        /// The gate.
        gate: String,
    },
}

/// The answer to a request about gates.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum GateAnswer {
    /// The requested gates, or the created one.
    Gates(Vec<GateJson>),
    /// The change was proposed. Contains the commitment that the log has to include.
    Proposed(String),
    /// Outcome of the change.
    Outcome(OutcomeJson),
    /// The requested posts and changes.
    Notes(Vec<NoteJson>),
    /// The post is on its way, and durable here.
    Posted(PostedJson),
    /// The request succeeded.
    Done,
}

/// A post of this node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PostedJson {
    /// Id of the post in hexadecimal, which is the same for all members.
    pub id: String,
}

/// Outcome of a proposed change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OutcomeJson {
    /// The change waits for the log.
    Waits,
    /// The change is in effect.
    Counts,
    /// Another change was ordered first.
    Lost,
}

/// A gate.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct GateJson {
    /// The gate's id, in hexadecimal.
    pub id: String,
    /// The gate's name.
    pub name: String,
    /// `open`, `stopped` or `removed`.
    pub state: String,
    /// Reason for which the gate stopped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The number of changes so far; only for an open gate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    /// Names of the members, or their keys if they left the council.
    pub members: Vec<String>,
    /// Number of unread posts and changes.
    pub unread: usize,
    /// The number of the last post or change that was read.
    #[serde(default)]
    pub read: u64,
    /// True if a change by this node waits for the log.
    pub change_waits: bool,
    /// True if the log has a change that this node has not received yet.
    pub awaits_change: bool,
}

/// A post or a change in a gate.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct NoteJson {
    /// The item's number in this gate on this node, from 1; your own post has that of the item before it.
    pub number: u64,
    /// Id of the post in hexadecimal, which is the same for all members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Time at which this node received it.
    pub time: String,
    /// Only for a post whose author states it: the time of writing, by the author's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written: Option<String>,
    /// Epoch of a post, or the epoch that began with a change.
    pub epoch: u64,
    /// `post`; `change` of the members, or of its author's keys; `joined`, when this node was admitted.
    pub kind: String,
    /// Name of the author, or the author's key if it left the council. For a stolen key it is `OWNER (stolen key)`.
    pub from: String,
    /// Content of a post, in base64; absent if it is a sealed file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// The name, if a post is a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The id of the post that it answers, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    /// Members that were added.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub added: Vec<String>,
    /// Members that were removed.
    #[serde(skip_serializing_if = "Vec::is_empty", default)]
    pub removed: Vec<String>,
    /// Only if the author's key is reported stolen: the name of that key's rightful owner. A thief may have written this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stolen_key_of: Option<String>,
}

impl NoteJson {
    /// Returns the time of arrival if it differs a lot from the time of writing, in either direction.
    #[must_use]
    pub fn arrived_late(&self) -> Option<&str> {
        super::letters::are_far_apart(self.written.as_ref()?, &self.time).then_some(&self.time)
    }
}

/// A post or a change, with its gate.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PlacedNoteJson<'a> {
    /// The gate's id.
    pub gate: &'a str,
    /// The gate's name.
    pub name: &'a str,
    /// The post or change.
    #[serde(flatten)]
    pub note: &'a NoteJson,
}

impl ExchangeThread {
    pub(super) fn answer_about_gates(
        &self,
        request: GateRequest,
        staged: Option<Staged>,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<GateAnswer, String> {
        if matches!(request, GateRequest::Create { .. } | GateRequest::Post { .. }) {
            self.standing.check_log()?;
        }
        let find = |exchange: &BulletinExchange, gate: &str| exchange.gates().find(gate).map_err(text);
        Ok(match request {
            GateRequest::Create { name } => {
                let id = exchange.create_gate(&name, self.commitments.log_size()).map_err(text)?;
                GateAnswer::Gates(exchange.gates().view(&id).iter().map(|view| self.shown(view)).collect())
            }
            GateRequest::List { gate } => {
                let gate = gate.map(|gate| find(exchange, &gate)).transpose()?;
                let views = exchange.gates().views().filter(|view| gate.is_none_or(|gate| gate == view.id));
                GateAnswer::Gates(views.map(|view| self.shown(&view)).collect())
            }
            GateRequest::Invite { gate, members } => {
                let key = |name: &String| self.recipient(name, exchange, now);
                let keys = members.iter().map(key).collect::<Result<Vec<_>, _>>()?;
                let gate = find(exchange, &gate)?;
                self.check_no_thief(&exchange.gates().departed(&gate))?;
                proposed(exchange.invite(&gate, &keys, now))?
            }
            GateRequest::Remove { gate, members } => {
                let gate = find(exchange, &gate)?;
                let inside = members_of(exchange, &gate).map_err(text)?;
                let key = |name: &String| {
                    let named_so = |key: &&VerifyingKey| {
                        self.name_of_member(key) == *name || HEXLOWER.encode(key.as_bytes()) == *name
                    };
                    let stolen = || inside.iter().find(|key| self.stolen_key_of(key).as_ref() == Some(name));
                    let key = inside.iter().find(named_so).or_else(stolen).copied();
                    key.ok_or_else(|| format!("{name} is not a member of the gate"))
                };
                let keys = members.iter().map(key).collect::<Result<Vec<_>, _>>()?;
                proposed(exchange.remove(&gate, &keys, now))?
            }
            GateRequest::Rotate { gate } => {
                let gate = find(exchange, &gate)?;
                self.check_no_thief(&exchange.gates().departed(&gate))?;
                proposed(exchange.rotate(&gate, now))?
            }
            GateRequest::Outcome { gate, change } => {
                let change: Digest = change.parse().map_err(text)?;
                let outcome = exchange.gates().outcome(&find(exchange, &gate)?, &change).map_err(text)?;
                GateAnswer::Outcome(match outcome {
                    Outcome::Waits => OutcomeJson::Waits,
                    Outcome::Counts => OutcomeJson::Counts,
                    Outcome::Lost => OutcomeJson::Lost,
                })
            }
            GateRequest::Post { gate, content, file, reply_to } => {
                let id = self.post(
                    &find(exchange, &gate)?,
                    Draft { content, staged, file },
                    reply_to,
                    exchange,
                    now,
                )?;
                GateAnswer::Posted(PostedJson { id: id.to_string() })
            }
            GateRequest::Read { gate, after } => {
                let notes = exchange.read_gate(&find(exchange, &gate)?, after, READ_BYTES).map_err(text)?;
                GateAnswer::Notes(notes.iter().map(|(number, note)| self.note(*number, note)).collect())
            }
            GateRequest::HasRead { gate, through } => {
                exchange.has_read(&find(exchange, &gate)?, through, now).map_err(text)?;
                GateAnswer::Done
            }
            GateRequest::Erase { gate, through } => {
                exchange.erase_posts(&find(exchange, &gate)?, through, now).map_err(text)?;
                GateAnswer::Done
            }
            GateRequest::Forget { gate } => {
                exchange.forget_gate(&find(exchange, &gate)?).map_err(text)?;
                GateAnswer::Done
            }
        })
    }

    fn post(
        &self,
        gate: &GateId,
        draft: Draft,
        reply_to: Option<String>,
        exchange: &mut BulletinExchange,
        now: Now,
    ) -> Result<Digest, String> {
        let read = |from| self.commitments.read(from).map(|(commitments, end)| Stretch { commitments, end });
        exchange.catch_up_gate(gate, self.commitments.log_size(), read, now).map_err(|refusal| {
            let stranded = exchange.gates().stranded().find(|view| view.id == *gate);
            stranded
                .map_or_else(|| text(refusal), |view| format!("nothing was sent: {}", self.way_back(&view)))
        })?;
        // One of the changes that were just applied may have added a key that is gone.
        exchange.expel(|key| self.has_left(key), now);
        let gates = exchange.gates();
        self.check_no_thief(&gates.departed(gate))?;
        let departed = self.names(&gates.departed(gate)).join(", ");
        if !departed.is_empty() {
            return Err(format!(
                "{departed} left the network and could read the post: wait until the council has ordered the removal"
            ));
        }

        let reply_to = reply_to.map(|post| gates.find_post(gate, &post)).transpose().map_err(text)?;
        match self.pack(draft, reply_to, gates.has_room_for_files())? {
            Packed::Inline(content, file) => {
                let message = Outgoing { content: &content, file: file.as_deref(), reply_to, ordered: false };
                exchange.post_message(gate, &message, now)
            }
            Packed::Sealed(staged) => exchange
                .post_attachment(gate, &staged.attachment, now)
                .inspect(|_| staged.offer(None, seconds(now))),
        }
        .map_err(text)
    }

    fn shown(&self, view: &GateView) -> GateJson {
        let mut json = GateJson {
            id: view.id.0.to_string(),
            name: view.name.as_str().into(),
            state: "open".into(),
            reason: None,
            epoch: None,
            members: Vec::new(),
            unread: view.unread,
            read: view.read,
            change_waits: false,
            awaits_change: false,
        };
        match &view.state {
            GateState::Open { epoch, members, proposed, awaits_commit } => {
                json.epoch = Some(*epoch);
                json.members = self.names(members);
                json.change_waits = *proposed;
                json.awaits_change = *awaits_commit;
            }
            GateState::Stopped(stopped) => {
                json.state = "stopped".into();
                json.reason = Some(stopped.to_string());
            }
            GateState::Removed => json.state = "removed".into(),
        }
        json
    }

    pub(super) fn note(&self, number: u64, note: &GateNote) -> NoteJson {
        let mut json = NoteJson {
            number,
            id: note.id.map(|id| id.to_string()),
            time: rfc3339_seconds(note.time.into()),
            written: note.written.map(|written| rfc3339_seconds(written.second.into())),
            epoch: note.epoch,
            kind: "post".into(),
            from: marked_name(&self.name_of_member(&note.by), self.stolen_key_of(&note.by).as_deref()),
            content: None,
            file: None,
            reply_to: None,
            added: Vec::new(),
            removed: Vec::new(),
            stolen_key_of: self.stolen_key_of(&note.by),
        };
        if let Some((attachment, _)) = note.attachment(false) {
            return NoteJson {
                file: attachment.name,
                reply_to: attachment.reply_to.map(|id| id.to_string()),
                ..json
            };
        }
        match &note.said {
            Said::Post(content) => {
                let Incoming { content, file, reply_to } = Incoming::of(content);
                json.content = Some(BASE64.encode(content));
                json.file = file;
                json.reply_to = reply_to.map(|id| id.to_string());
            }
            Said::Change { added, removed } => {
                json.kind = "change".into();
                (json.added, json.removed) = (self.names(added), self.names(removed));
            }
            Said::Joined => json.kind = "joined".into(),
        }
        json
    }

    pub(super) fn names(&self, keys: &[VerifyingKey]) -> Vec<String> {
        let mut names: Vec<String> = keys.iter().map(|key| self.name_of_member(key)).collect();
        names.sort_unstable();
        names
    }
}

fn members_of(exchange: &BulletinExchange, gate: &GateId) -> Result<Vec<VerifyingKey>, NotDone> {
    match exchange.gates().view(gate).ok_or(NotDone::NoSuchGate)?.state {
        GateState::Open { members, .. } => Ok(members),
        GateState::Stopped(stopped) => Err(GateError::Stopped(stopped).into()),
        GateState::Removed => Err(GateError::Closed.into()),
    }
}

fn proposed(change: Result<Digest, NotDone>) -> Result<GateAnswer, String> {
    change.map(|change| GateAnswer::Proposed(change.to_string())).map_err(text)
}

pub(super) fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
