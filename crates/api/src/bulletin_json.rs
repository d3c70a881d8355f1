//! Bulletins, topics and prices as JSON, in the answers of nodes and the output of commands.

use data_encoding::{BASE64, HEXLOWER};
use jurat_bulletin::{Effort, MAX_CONTENT_BYTES, Posting, Rules, TopicId};
use serde::{Deserialize, Serialize};

use crate::{stamp_json::StampTermsJson, time::rfc3339_seconds};

/// A bulletin.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct BulletinJson {
    /// The topic's id, as 64 hex digits.
    pub topic: String,
    /// SHA-256 of the content, as 64 hex digits.
    pub content_id: String,
    /// Time of posting, as claimed by the author, in RFC 3339.
    pub time: String,
    /// Time until which nodes keep the bulletin, in RFC 3339.
    pub expires: String,
    /// The effort that its stamp promises.
    pub effort: u32,
    /// The nonce that proves the effort.
    pub nonce: u32,
    /// The solution that proves the effort together with the nonce, as 34 hex digits; only for `equihash`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub solution: Option<String>,
    /// The content, in base64.
    pub content: String,
}

impl BulletinJson {
    /// Converts a posting of a network with these rules.
    #[must_use]
    pub fn new(posting: &Posting, rules: &Rules) -> Self {
        let header = posting.bulletin.header();
        Self {
            topic: header.topic.0.to_string(),
            content_id: header.content_id.0.to_string(),
            time: rfc3339_seconds(header.time.0.into()),
            expires: rfc3339_seconds(u64::from(header.time.0) + u64::from(rules.bulletin_life)),
            effort: posting.effort.amount(),
            nonce: header.nonce,
            solution: posting.solution.map(|solution| HEXLOWER.encode(&solution.to_bytes())),
            content: BASE64.encode(posting.bulletin.content()),
        }
    }
}

/// Confirmation of an accepted bulletin.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PostedJson {
    /// The topic's id, as 64 hex digits.
    pub topic: String,
    /// SHA-256 of the content, as 64 hex digits.
    pub content_id: String,
    /// Time of posting, as claimed by the author, in RFC 3339.
    pub time: String,
    /// Time until which nodes keep the bulletin, in RFC 3339.
    pub expires: String,
}

/// A topic with bulletins.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TopicJson {
    /// The topic's id, as 64 hex digits.
    pub topic: String,
    /// Number of bulletins on the topic.
    pub bulletins: usize,
}

/// A page of topics, in the order of their ids.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TopicsJson {
    /// The topics.
    pub topics: Vec<TopicJson>,
    /// Value of `after` for the next page; null on the last page.
    pub next: Option<String>,
}

/// A page of a topic's bulletins, by time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TopicBulletinsJson {
    /// The topic's id, as 64 hex digits.
    pub topic: String,
    /// The matching bulletins.
    pub bulletins: Vec<BulletinJson>,
    /// Value of `after` for the next page; null on the last page.
    pub next: Option<String>,
}

/// The current price of a bulletin on a topic, with everything that its stamp has to say.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PriceJson {
    /// The topic's id, as 64 hex digits.
    pub topic: String,
    /// Requirements for the stamp.
    #[serde(flatten)]
    pub stamp: StampTermsJson,
    /// The trust of the node's federation in the sender, in basis points; absent if no sender was given, as with
    /// `--as`. From 6 000 on, the difficulty is an eighth, until the topic or node is 31/32 full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trust: Option<u16>,
    /// Number of seconds for which nodes keep a bulletin.
    pub life: u32,
    /// Maximum size of the content in bytes.
    pub max_content: usize,
}

impl PriceJson {
    /// Creates the price of a topic under a network's rules.
    #[must_use]
    pub fn new(topic: &TopicId, effort: Effort, rules: &Rules) -> Self {
        Self {
            topic: topic.0.to_string(),
            stamp: StampTermsJson::new(effort, rules.work.bulletins, rules),
            trust: None,
            life: rules.bulletin_life,
            max_content: MAX_CONTENT_BYTES,
        }
    }

    /// Returns the network's rules, or `None` if this program does not know them.
    #[must_use]
    pub fn rules(&self) -> Option<Rules> {
        Some(Rules { bulletin_life: self.life, ..self.stamp.rules()? })
    }
}

#[cfg(test)]
mod tests {
    use jurat_bulletin::WorkRules;
    use jurat_crypto::{Digest, NetworkId, WorkFunction};

    use super::*;

    #[test]
    fn the_rules_that_a_node_says_are_those_that_it_has() {
        let topic = TopicId(Digest::of(b"topic"));
        let rules = Rules::new(NetworkId(Digest::of(b"network")));
        for function in [WorkRules::default().function, WorkFunction::Equihash] {
            let least = Effort::new(9);
            let work = WorkRules { function, bulletins: least, messages: least, ..WorkRules::default() };
            let rules = Rules { work, bulletin_life: 60, ..rules };
            let said = PriceJson::new(&topic, Effort::new(11), &rules);
            assert_eq!(said.rules(), Some(rules));
            let stamp = StampTermsJson { algorithm: "equix".into(), ..said.stamp.clone() };
            assert_eq!(PriceJson { stamp, ..said }.rules(), None);
        }
    }
}
