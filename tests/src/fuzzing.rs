//! The bodies of the fuzz targets.
//!
//! Each has three callers: the fuzzer (`tests/fuzz`), and a property test and the replay of the corpus
//! (`tests/suites/fuzz_corpus.rs`), which run with every `cargo xtask test`. A body accepts any bytes and
//! panics if something is wrong: a decoded value must be encoded to the same bytes, a verified one must not be
//! forged, and nothing may panic, loop or take an excessive amount of memory.

mod answers;
mod backups;
mod bulletins;
mod codec;
mod compat;
mod configuration;
mod councils;
mod data_tiles;
mod entries;
mod evidence;
mod exchange;
mod files;
mod fixtures;
mod forge;
mod gates;
mod gossip;
mod gossip_node;
mod guests;
mod journal;
mod keys;
mod member;
mod notes;
mod owner;
mod pictures;
mod post_quantum;
mod receipts;
mod reconciling;
mod registry;
mod replica;
mod replicated;
mod sealed_files;
mod sealing;
mod signature_batches;
mod subjects;
mod text;
mod tiles;
mod witness;
mod writers;

use std::panic::{catch_unwind, resume_unwind};

use fixtures::seed;

/// A valid input to start from, with its name in the corpus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Seed {
    /// The file's name.
    pub name: &'static str,
    /// Its content.
    pub bytes: Vec<u8>,
}

/// A fuzz target: code that handles bytes from outside.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The target's name, which is also that of its folder in the corpus.
    pub name: &'static str,
    /// The body, which panics if something is wrong. It returns `None` for a refused input.
    pub body: fn(&[u8]) -> Option<()>,
    /// Returns the first inputs of the corpus.
    pub seeds: fn() -> Vec<Seed>,
    /// The limit on the memory that the body may use at once.
    pub memory: Memory,
}

/// A limit on memory that depends on the length of the input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Memory {
    /// Number of bytes for any input.
    pub fixed: u64,
    /// Number of additional bytes for each byte of the input.
    pub per_byte: u64,
}

/// The limit for decoders. Their results take a few times the size of the input, and serde trusts an announced
/// length with 1 MiB for each enclosing list.
const DECODER: Memory = Memory { fixed: 4 << 20, per_byte: 64 };

/// The limit for data that a node reads from its own disk. The codec believes the length of a text, up to its
/// limit of 16 MiB, before it reads the text.
const OWN_DISK: Memory = Memory { fixed: 20 << 20, per_byte: 64 };

/// The limit for state machines that process a whole history.
const MACHINE: Memory = Memory { fixed: 16 << 20, per_byte: 4096 };

/// The limit for archives, which may expand to 32 MiB plus 100 times their size, into buffers that double.
const ARCHIVE: Memory = Memory { fixed: 128 << 20, per_byte: 400 };

/// The limit for pictures, whose size in pixels doesn't follow from that of the file, and for the guesses of a search.
const PICTURES: Memory = Memory { fixed: 64 << 20, per_byte: 64 };

/// All targets.
pub const TARGETS: &[Target] = &[
    Target { name: "vkey", body: keys::vkey, seeds: keys::vkey_seeds, memory: DECODER },
    Target {
        name: "note_key",
        body: post_quantum::note_key,
        seeds: post_quantum::note_key_seeds,
        memory: DECODER,
    },
    Target { name: "key_file", body: keys::key_file, seeds: keys::key_file_seeds, memory: DECODER },
    Target { name: "folder_manifest", body: files::manifest, seeds: files::manifest_seeds, memory: DECODER },
    Target { name: "checksums", body: files::checksums, seeds: files::checksums_seeds, memory: DECODER },
    Target {
        name: "photo_statement",
        body: files::photo_statement,
        seeds: files::photo_statement_seeds,
        memory: DECODER,
    },
    Target { name: "pack", body: files::pack, seeds: files::pack_seeds, memory: ARCHIVE },
    Target { name: "picture", body: pictures::picture, seeds: pictures::picture_seeds, memory: PICTURES },
    Target { name: "photo_rows", body: pictures::list, seeds: pictures::list_seeds, memory: PICTURES },
    Target { name: "bag_info", body: files::bag_info, seeds: files::bag_info_seeds, memory: DECODER },
    Target { name: "data_tile", body: data_tiles::tile, seeds: data_tiles::seeds, memory: DECODER },
    Target { name: "note", body: notes::note, seeds: notes::note_seeds, memory: DECODER },
    Target {
        name: "signature_lines",
        body: notes::signature_lines,
        seeds: notes::signature_lines_seeds,
        memory: DECODER,
    },
    Target { name: "checkpoint", body: notes::checkpoint, seeds: notes::checkpoint_seeds, memory: DECODER },
    Target { name: "memory", body: notes::memory, seeds: notes::memory_seeds, memory: DECODER },
    Target { name: "text", body: text::text, seeds: text::text_seeds, memory: DECODER },
    Target { name: "policy", body: notes::policy, seeds: notes::policy_seeds, memory: DECODER },
    Target {
        name: "add_checkpoint",
        body: witness::add_checkpoint,
        seeds: witness::add_checkpoint_seeds,
        memory: DECODER,
    },
    Target {
        name: "fork_evidence",
        body: witness::fork_evidence,
        seeds: witness::fork_evidence_seeds,
        memory: DECODER,
    },
    Target { name: "evidence", body: councils::evidence, seeds: councils::evidence_seeds, memory: DECODER },
    Target {
        name: "ml_dsa_cosignature",
        body: post_quantum::ml_dsa_cosignature,
        seeds: post_quantum::ml_dsa_cosignature_seeds,
        memory: DECODER,
    },
    Target { name: "entry", body: entries::entry, seeds: entries::entry_seeds, memory: DECODER },
    Target { name: "writers", body: writers::screen, seeds: writers::seeds, memory: DECODER },
    Target { name: "standing", body: entries::standing, seeds: entries::standing_seeds, memory: DECODER },
    Target { name: "redaction", body: entries::redaction, seeds: entries::redaction_seeds, memory: DECODER },
    Target { name: "envelope", body: entries::envelope, seeds: entries::envelope_seeds, memory: DECODER },
    Target { name: "statement", body: entries::statement, seeds: entries::statement_seeds, memory: DECODER },
    Target {
        name: "submission",
        body: entries::submission,
        seeds: entries::submission_seeds,
        memory: DECODER,
    },
    Target { name: "receipt", body: receipts::receipt, seeds: receipts::receipt_seeds, memory: DECODER },
    Target {
        name: "verification",
        body: receipts::verification,
        seeds: receipts::verification_seeds,
        memory: DECODER,
    },
    Target { name: "tile_path", body: tiles::tile_path, seeds: tiles::tile_path_seeds, memory: DECODER },
    Target { name: "tile", body: tiles::tile, seeds: tiles::tile_seeds, memory: DECODER },
    Target { name: "bundle", body: tiles::bundle, seeds: tiles::bundle_seeds, memory: DECODER },
    Target { name: "proof", body: tiles::proof, seeds: tiles::proof_seeds, memory: DECODER },
    Target { name: "evidence_parts", body: evidence::response, seeds: evidence::seeds, memory: DECODER },
    Target {
        name: "subject_proof",
        body: subjects::subject_proof,
        seeds: subjects::subject_proof_seeds,
        memory: DECODER,
    },
    Target {
        name: "subject_node",
        body: subjects::subject_node,
        seeds: subjects::subject_node_seeds,
        memory: OWN_DISK,
    },
    Target { name: "frame", body: codec::frame, seeds: codec::frame_seeds, memory: DECODER },
    Target { name: "record", body: codec::record, seeds: codec::record_seeds, memory: DECODER },
    Target { name: "state", body: codec::state, seeds: codec::state_seeds, memory: OWN_DISK },
    Target { name: "backup_batches", body: backups::batches, seeds: backups::seeds, memory: DECODER },
    Target { name: "journal", body: journal::journal, seeds: journal::journal_seeds, memory: MACHINE },
    Target {
        name: "genesis",
        body: configuration::genesis,
        seeds: configuration::genesis_seeds,
        memory: DECODER,
    },
    Target { name: "council_change", body: councils::change, seeds: councils::change_seeds, memory: DECODER },
    Target { name: "council_steps", body: councils::steps, seeds: councils::step_seeds, memory: DECODER },
    Target {
        name: "council_history",
        body: councils::document,
        seeds: councils::document_seeds,
        memory: DECODER,
    },
    Target {
        name: "node_config",
        body: configuration::node,
        seeds: configuration::node_seeds,
        memory: DECODER,
    },
    Target { name: "bulletin", body: bulletins::bulletin, seeds: bulletins::bulletin_seeds, memory: DECODER },
    Target { name: "posting", body: bulletins::posting, seeds: bulletins::posting_seeds, memory: DECODER },
    Target { name: "message", body: bulletins::message, seeds: bulletins::message_seeds, memory: DECODER },
    Target {
        name: "private_event",
        body: bulletins::private_event,
        seeds: bulletins::private_event_seeds,
        memory: DECODER,
    },
    Target {
        name: "gossip_message",
        body: compat::gossip_message,
        seeds: compat::gossip_message_seeds,
        memory: DECODER,
    },
    Target { name: "answers", body: answers::answers, seeds: answers::answers_seeds, memory: DECODER },
    Target { name: "guest_visit", body: guests::visit, seeds: guests::visit_seeds, memory: DECODER },
    Target { name: "phrase", body: answers::phrase, seeds: answers::phrase_seeds, memory: DECODER },
    Target { name: "letter", body: sealing::letter, seeds: sealing::letter_seeds, memory: DECODER },
    Target { name: "prekey", body: sealing::prekey, seeds: sealing::prekey_seeds, memory: DECODER },
    Target {
        name: "difficulty",
        body: sealing::difficulty,
        seeds: sealing::difficulty_seeds,
        memory: DECODER,
    },
    Target { name: "equihash", body: sealing::equihash, seeds: sealing::equihash_seeds, memory: DECODER },
    Target {
        name: "peer_address",
        body: gossip::peer_address,
        seeds: gossip::peer_address_seeds,
        memory: DECODER,
    },
    Target {
        name: "signature_batch",
        body: signature_batches::batch,
        seeds: signature_batches::batch_seeds,
        memory: MACHINE,
    },
    Target { name: "urls", body: configuration::urls, seeds: configuration::urls_seeds, memory: DECODER },
    Target { name: "peer_file", body: gossip::peer_file, seeds: gossip::peer_file_seeds, memory: DECODER },
    Target { name: "beacon", body: gossip_node::beacon, seeds: gossip_node::beacon_seeds, memory: DECODER },
    Target {
        name: "gossip_node",
        body: gossip_node::gossip_node,
        seeds: gossip_node::gossip_node_seeds,
        memory: MACHINE,
    },
    Target {
        name: "bootstrap_manifest",
        body: gossip::manifest,
        seeds: gossip::manifest_seeds,
        memory: DECODER,
    },
    Target {
        name: "reconciliation",
        body: reconciling::reconciliation,
        seeds: reconciling::reconciliation_seeds,
        memory: DECODER,
    },
    Target { name: "gate_message", body: gates::message, seeds: gates::message_seeds, memory: MACHINE },
    Target {
        name: "gate_invitation",
        body: gates::invitation,
        seeds: gates::invitation_seeds,
        memory: MACHINE,
    },
    Target { name: "gate_package", body: gates::package, seeds: gates::package_seeds, memory: DECODER },
    Target { name: "gate_state", body: gates::state, seeds: gates::state_seeds, memory: OWN_DISK },
    Target { name: "gate_packages", body: gates::packages, seeds: gates::packages_seeds, memory: OWN_DISK },
    Target {
        name: "operation",
        body: registry::operation,
        seeds: registry::operation_seeds,
        memory: DECODER,
    },
    Target { name: "registry_query", body: registry::query, seeds: registry::query_seeds, memory: DECODER },
    Target {
        name: "registry",
        body: registry::history_of_operations,
        seeds: registry::history_seeds,
        memory: MACHINE,
    },
    Target { name: "snapshot", body: registry::snapshot, seeds: registry::snapshot_seeds, memory: DECODER },
    Target { name: "replica", body: replica::replica, seeds: replica::replica_seeds, memory: MACHINE },
    Target { name: "replicated", body: replicated::decoders, seeds: replicated::seeds, memory: DECODER },
    Target {
        name: "output_receipt",
        body: replicated::receipts,
        seeds: replicated::receipt_seeds,
        memory: DECODER,
    },
    Target {
        name: "exchange",
        body: exchange::exchange_of_bulletins,
        seeds: exchange::exchange_seeds,
        memory: MACHINE,
    },
    Target { name: "sealed_file", body: sealed_files::any, seeds: sealed_files::seeds, memory: DECODER },
    Target { name: "owner_request", body: owner::request, seeds: owner::request_seeds, memory: DECODER },
    Target { name: "member", body: member::member, seeds: member::member_seeds, memory: MACHINE },
];

impl Target {
    /// Runs the body and checks its use of memory.
    pub fn run(&self, input: &[u8]) {
        let mut outcome = Ok(None);
        // The counter does not survive a panic, so counting ends before the panic continues.
        let used = allocation_counter::measure(|| outcome = catch_unwind(|| (self.body)(input))).bytes_max;
        if let Err(panic) = outcome {
            resume_unwind(panic);
        }
        let allowed = self.memory.fixed + self.memory.per_byte * input.len() as u64;
        assert!(
            used <= allowed,
            "{used} bytes of memory for {} bytes of input; {allowed} are allowed",
            input.len()
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planted(body: fn(&[u8]) -> Option<()>) -> Target {
        Target { name: "planted", body, seeds: Vec::new, memory: DECODER }
    }

    #[test]
    fn a_body_that_takes_too_much_memory_is_noticed() {
        planted(|_| vec![1_u8; 1 << 20].pop().map(drop)).run(b"x");
        let greedy = planted(|_| vec![1_u8; 8 << 20].pop().map(drop));
        assert!(catch_unwind(|| greedy.run(b"x")).is_err());
        // The same use of memory is fine for a longer input.
        greedy.run(&b"long".repeat(1 << 15));
    }

    #[test]
    fn a_body_that_panics_is_noticed() {
        let fussy = planted(|input| {
            assert_ne!(input, b"boom");
            Some(())
        });
        fussy.run(b"calm");
        assert!(catch_unwind(|| fussy.run(b"boom")).is_err());
    }

    #[test]
    fn names_are_distinct() {
        for (i, target) in TARGETS.iter().enumerate() {
            assert!(TARGETS[..i].iter().all(|earlier| earlier.name != target.name), "{}", target.name);
        }
    }
}
