//! The terms that a council's founders agree on: members, rules and the network's id.

use jurat_bulletin::WorkRules;
use jurat_council::{Genesis, GenesisError, WorkJson};
use jurat_trust::WriterPolicy;
use serde::Serialize;

use super::member_file::MemberFile;
use crate::shared::history::spoken_id;

/// The terms of a founding, as `--json` prints them.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Agreement {
    /// The log's origin.
    origin: String,
    /// The network's id, which stands for the genesis.
    network: String,
    /// The network's id as words, for reading aloud.
    words: Vec<&'static str>,
    /// The number of members that decide.
    quorum: usize,
    /// The registry's first [version of the rules](formats.md#versions-of-the-rules).
    registry_rules: u8,
    /// The cost of [bulletins and messages](formats.md#genesis-and-network-id), as in the genesis.
    work: WorkJson,
    /// The terms for [writers](going-public.md#who-may-write).
    writers: WriterPolicy,
    /// The members, in alphabetical order.
    members: Vec<AgreedMember>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct AgreedMember {
    /// The member's name.
    name: String,
    /// Its address for the other members.
    peer: String,
    /// The URL at which it serves the log.
    http: String,
    /// Its cosigning key.
    vkey: String,
}

impl Agreement {
    /// Reads the terms from a genesis, and the members' addresses from their files.
    pub(super) fn new(genesis: &Genesis, files: &[MemberFile]) -> Result<Self, GenesisError> {
        let members = files.iter().filter_map(|file| {
            let described = file.founder.description();
            let member = genesis.members().iter().find(|member| member.name == described.name)?;
            Some(AgreedMember {
                name: member.name.to_string(),
                peer: described.peer.to_string(),
                http: described.http.to_string(),
                vkey: member.cosign.to_string(),
            })
        });
        Ok(Self {
            origin: genesis.origin().to_string(),
            network: genesis.network().to_string(),
            words: spoken_id::spoken(genesis.network()),
            quorum: genesis.council()?.quorum(),
            registry_rules: genesis.rules_version().number(),
            work: WorkJson::new(&genesis.rules().work),
            writers: genesis.writers(),
            members: members.collect(),
        })
    }

    pub(super) fn describe(&self) -> String {
        let Self { origin, network, words, quorum, registry_rules, work, writers, members } = self;
        let width = members.iter().map(|member| member.name.len()).max().unwrap_or(0);
        let rows = members.iter().map(|member| {
            format!("\n  {:<width$}  linked at {}, serves {}", member.name, member.peer, member.http)
        });
        let mut text = format!("council of {origin}{}", rows.collect::<String>());
        text += &format!(
            "\n{quorum} of {} members decide; the registry begins with version {registry_rules} of its rules",
            members.len()
        );
        text += &format!("\nwriters are {}", crate::shared::writers::describe(*writers));
        if *work != WorkJson::new(&WorkRules::default()) {
            let WorkJson { algorithm, rule, bulletins, messages, .. } = work;
            text += &format!("\nbulletins cost {bulletins} and messages {messages} {rule} of {algorithm}");
        }
        text + &format!("\nnetwork {network}, in words:{}", spoken_id::in_lines(words))
    }
}
