//! Refusals of the owner's requests.
//!
//! On the socket a refusal is only its words, by which the commands of 0.1.6 recognise a delay too. So those words never
//! change.

use serde::{Deserialize, Serialize};

/// The reason why the node refuses a request of its owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(from = "Words", into = "Words")]
pub enum OwnerRefusal {
    /// The node can't serve the request at present, so it may succeed later.
    #[error(transparent)]
    Unavailable(#[from] Unavailable),
    /// Any other reason, in words for people.
    #[error("{0}")]
    Other(String),
}

/// The reason why a request of the owner has to wait.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unavailable {
    /// All connections are taken.
    #[error("too many commands and scripts are connected to this node: end some, or try again")]
    TooMany,
    /// The node is stopping.
    #[error("the node stops")]
    Stopping,
    /// The node waits for room on its disk.
    #[error(
        "the node's disk is full, so it neither sends nor receives mail: make room; \
         a request that it has begun takes effect then"
    )]
    DiskFull,
    /// The thread that keeps the mail doesn't answer.
    #[error(
        "the node's mail is stuck, probably on its disk: see `jurat doctor`; \
         a request that it has begun may still take effect"
    )]
    Stuck,
    /// The node encrypts nothing while it lacks the others' latest batches.
    #[error(
        "nothing was sent: this node is still catching up with the log, which may report a key as stolen"
    )]
    Behind,
}

impl Unavailable {
    const ALL: [Self; 5] = [Self::TooMany, Self::Stopping, Self::DiskFull, Self::Stuck, Self::Behind];
}

/// A refusal as it is sent.
#[derive(Serialize, Deserialize)]
struct Words(String);

impl From<OwnerRefusal> for Words {
    fn from(refusal: OwnerRefusal) -> Self {
        Self(refusal.to_string())
    }
}

impl From<Words> for OwnerRefusal {
    fn from(Words(words): Words) -> Self {
        let cause = Unavailable::ALL.into_iter().find(|cause| cause.to_string() == words);
        cause.map_or(Self::Other(words), Self::Unavailable)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json, to_value};

    use super::*;

    #[test]
    fn refusals_are_sent_and_recognised_as_the_words_of_the_last_release() {
        let delays = [
            "too many commands and scripts are connected to this node: end some, or try again",
            "the node stops",
            "the node's disk is full, so it neither sends nor receives mail: make room; a request that it has begun \
             takes effect then",
            "the node's mail is stuck, probably on its disk: see `jurat doctor`; a request that it has begun may \
             still take effect",
            "nothing was sent: this node is still catching up with the log, which may report a key as stolen",
        ];
        let other = "there is no gate \"the node stops\"";
        let delays = delays.into_iter().zip(Unavailable::ALL.map(OwnerRefusal::Unavailable));
        for (words, refusal) in delays.chain([(other, OwnerRefusal::Other(other.into()))]) {
            assert_eq!(to_value(&refusal).unwrap(), json!(words));
            assert_eq!(from_value::<OwnerRefusal>(json!(words)).unwrap(), refusal);
        }
    }
}
