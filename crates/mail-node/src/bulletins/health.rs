//! Everything that tells the owner whether mail flows. It would expose sources in `/status`, so only the owner gets it.

use jurat_bulletin::UnixSeconds;
use jurat_client::time::rfc3339_seconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_mail::{BulletinExchange, GateView, Loss, LossReason, ReaderTrouble, SentView};
use jurat_pbft::Now;
use serde::{Deserialize, Serialize};

use super::{ExchangeThread, NodeRole, SentJson, gaps, seconds};

/// The state of a node's mail.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Health {
    /// The alarms of the node, of its inbox and of its gates.
    pub alarms: Vec<String>,
    /// True if the node is in touch with the council, and has looked at all mail that waited for it.
    pub up_to_date: bool,
    /// The last time at which the node reached the council, and had collected its mail.
    pub last_reached: Option<String>,
    /// Number of messages that no other member has yet.
    pub unsent_messages: usize,
    /// Number of such posts, changes of gates, answers and reports.
    pub unsent_items: usize,
    /// Number of such sealed files.
    pub unsent_files: usize,
    /// The lost messages to this node and the gaps, oldest first.
    pub losses: Vec<LossJson>,
    /// Number of unread messages.
    #[serde(default)]
    pub unread_messages: usize,
    /// Number of unread posts and changes in gates.
    #[serde(default)]
    pub unread_posts: usize,
    /// Number of messages that wait for guests at a solo log, where no other member keeps a copy.
    #[serde(default)]
    pub held_for_guests: usize,
    /// True if the node has left the council.
    #[serde(default)]
    pub has_left: bool,
    /// The other members of this node's gates that can't read them, or may not be able to.
    #[serde(default)]
    pub troubled_readers: Vec<TroubledReader>,
}

/// Another member of a gate that can't read it, or may not be able to.
#[derive(Debug, Serialize, Deserialize)]
pub struct TroubledReader {
    /// The gate's id, in hexadecimal.
    pub gate: String,
    /// The gate's name.
    pub name: String,
    /// The member's name.
    pub member: String,
    /// The reason.
    pub trouble: ReaderTrouble,
    /// The time from which that is known.
    pub since: String,
}

/// A lost message to this node, or a gap: a period whose mail may be missing.
#[derive(Debug, Serialize, Deserialize)]
pub struct LossJson {
    /// The id, in hexadecimal.
    pub id: String,
    /// The earliest known time of the message, or the beginning of the gap.
    pub time: String,
    /// The author's name, if it is a member or a guest and known.
    pub from: Option<String>,
    /// The cause, in words.
    pub reason: String,
    /// True if the reader has seen the loss in the inbox.
    pub seen: bool,
    /// Only for a gap: its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// True if the reader has seen the gap in the gates.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub seen_in_gates: bool,
    /// True if the gap goes on, so that `until` is the present.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub open: bool,
}

/// A message that this node sent, with the details of its state.
#[derive(Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SentReport {
    /// The message.
    #[serde(flatten)]
    pub sent: SentJson,
    /// Only if the message is `lost`: the cause, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// True while the message has not left this node.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unsent: bool,
    /// Only if the recipient's key is reported stolen: the name of that key's rightful owner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stolen_key_of: Option<String>,
}

impl ExchangeThread {
    pub(super) fn health(&self, exchange: &BulletinExchange, now: Now) -> Health {
        let mail = exchange.mail();
        let reached = mail.last_reached();
        // The last visit of a laptop that has slept was a success, but says nothing about the present.
        let is_recent = self.standing.guest().is_none_or(|guest| {
            reached.is_some_and(|reached| {
                u64::from(reached.abs_diff(seconds(now))) <= guest.freshness().as_secs()
            })
        });
        // One member alone may lack some of a guest's mail.
        let has_all = self.standing.guest().is_none() || exchange.has_visited_enough(now);
        let is_stalled = self.standing.guest().is_some_and(|guest| guest.stall().is_some());
        let files = self.bulletins.files.offers();
        let is_solo = self.standing.member().is_some() && self.standing.history().council().size() == 1;
        let mut losses: Vec<_> = mail.losses().iter().map(|(id, loss)| self.loss_json(id, loss)).collect();
        losses.extend(mail.gaps().iter().map(|(id, gap)| gaps::to_json(id, gap)));
        losses.extend(gaps::open_gaps(exchange, now));
        losses.sort_by(|one, other| one.time.cmp(&other.time));

        Health {
            alarms: self.alarms(exchange),
            up_to_date: is_recent && has_all && !is_stalled && !self.is_cut_off(exchange),
            last_reached: reached.map(|reached| rfc3339_seconds(reached.into())),
            unsent_messages: exchange.unsent_letters(),
            unsent_items: exchange.unsent_items(),
            unsent_files: files.iter().filter(|offer| mail.is_unsent(&offer.id.mark())).count(),
            losses,
            unread_messages: mail.unread(),
            unread_posts: exchange.gates().views().map(|gate| gate.unread).sum(),
            held_for_guests: if is_solo { exchange.held_for_others() } else { 0 },
            has_left: self.standing.is_former_member(&self.own),
            troubled_readers: self.troubled_readers(exchange, now),
        }
    }

    fn troubled_readers(&self, exchange: &BulletinExchange, now: Now) -> Vec<TroubledReader> {
        let gates = exchange.gates();
        let mut readers = Vec::new();
        for gate in gates.views() {
            let mut troubled = gates.troubled_readers(&gate.id, exchange.mail(), UnixSeconds(seconds(now)));
            // The advice for these readers is to let them back in.
            troubled.retain(|(member, ..)| !self.has_left(member));
            readers.extend(troubled.into_iter().map(|(member, trouble, since)| TroubledReader {
                gate: gate.id.0.to_string(),
                name: gate.name.as_str().into(),
                member: self.name_of_member(&member),
                trouble,
                since: rfc3339_seconds(since.into()),
            }));
        }
        readers
    }

    /// Returns true if this node reaches no other member.
    pub(super) fn is_cut_off(&self, exchange: &BulletinExchange) -> bool {
        self.standing
            .guest()
            .map_or_else(|| exchange.is_cut_off(), |guest| !guest.following.contacts().has_host())
    }

    pub(super) fn sent_reports(&self, exchange: &BulletinExchange, now: Now) -> Vec<SentReport> {
        let mail = exchange.mail();
        let report = |sent: &SentView| SentReport {
            sent: self.sent_json(exchange, sent),
            reason: mail.why_lost(&sent.id).map(|reason| reason.to_string()),
            unsent: mail.is_unsent(&sent.id),
            stolen_key_of: self.stolen_key_of(&sent.to),
        };
        mail.sent(UnixSeconds(seconds(now))).iter().map(report).collect()
    }

    fn alarms(&self, exchange: &BulletinExchange) -> Vec<String> {
        let mut alarms = match &self.standing {
            NodeRole::Guest(guest) => {
                let alarms = guest.following.alarm_texts().into_iter().chain(guest.stall());
                alarms.chain(self.bulletins.theft_alarms()).collect()
            }
            NodeRole::Member(member) => {
                let mut alarms = self.bulletins.node_alarms.get().map_or_default(|alarms| alarms());
                // Changes of gates and ordered messages wait for a synchronous copy. No other copy concerns mail.
                alarms.extend(member.copy_outage());
                alarms.extend(member.detail().status.clock.clone());
                alarms
            }
        };

        if let waiting @ 1.. = exchange.mail().deferred() {
            alarms.push(format!(
                "the inbox is full, and the members hold {waiting} more: read or erase messages within a week, or those are lost"
            ));
        }
        if !self.is_stolen(&self.own) {
            alarms.extend(exchange.gates().stranded().map(|gate| self.way_back(&gate)));
        }
        // The owner's command adopts the commands in an alarm, so no quoted text may look like one.
        alarms.iter().map(|alarm| jurat_text::Message::parse(alarm).printable()).collect()
    }

    /// Returns the advice for a gate that lacks a change.
    pub(super) fn way_back(&self, gate: &GateView) -> String {
        format!(
            "the gate '{}' lacks a change, which members keep for only a week. If this lasts while the node is online, \
             read its posts, run `jurat gate forget`, and ask somebody in the gate to remove {} and to invite it again",
            gate.name.as_str(),
            self.name_of_member(&self.own)
        )
    }

    fn loss_json(&self, id: &Digest, loss: &Loss) -> LossJson {
        let author = loss.author.and_then(|author| VerifyingKey::from_bytes(author).ok());
        let reason = match loss.reason {
            LossReason::Away(until) => {
                format!("{}, so any written until {} has expired", loss.reason, rfc3339_seconds(until.into()))
            }
            reason => reason.to_string(),
        };
        LossJson {
            id: id.to_string(),
            time: rfc3339_seconds(loss.time.into()),
            from: author.map(|author| self.name_of_member(&author)),
            reason,
            seen: loss.seen.is_some(),
            until: None,
            seen_in_gates: false,
            open: false,
        }
    }
}
