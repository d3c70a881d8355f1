//! Metrics about bulletins, in `GET /metrics` for everyone, and about messages and gates, for the node's
//! owner only.
//!
//! Counters of messages and gates would tell strangers when a source wrote and who talks in a gate. They are
//! available only over the owner's socket.

use std::{fmt, sync::Arc};

use jurat_http::metrics::{labelled, plain_counters, plain_gauges};
use jurat_mail::{GateState, SEALED_CHUNK_BYTES};
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, text::encode},
    registry::Registry,
};

use crate::bulletins::Bulletins;

/// The public metrics of bulletins.
pub struct BulletinMetrics(pub Arc<Bulletins>);

impl fmt::Debug for BulletinMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BulletinMetrics")
    }
}

impl Collector for BulletinMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let own = self.0.gauges();
        let (kept, counts, spread, refused) = {
            let exchange = self.0.read();
            let board = exchange.board();
            (board.len() as u64, exchange.counts(), exchange.spread_counts(), board.refused().clone())
        };
        let gauges = [
            ("bulletins", "Bulletins that are kept", kept),
            ("bulletin_streams", "Streams of bulletins that are open", own.streams),
        ];
        plain_gauges(&mut encoder, gauges)?;
        let counters = [
            ("bulletins_accepted", "Bulletins taken", counts.accepted),
            ("bulletins_from_members", "Bulletins taken from other members", counts.from_members),
            ("bulletins_missed", "Bulletins that slow readers of streams missed", own.missed),
            ("bulletin_syncs", "Syncs of the disk that stored or removed bulletins", own.syncs),
            (
                "bulletin_reconciliations",
                "Times that all another member had was compared and fetched",
                counts.reconciled,
            ),
        ];
        plain_counters(&mut encoder, counters)?;
        labelled(&mut encoder, "bulletins_refused", "Bulletins refused", "reason", refused)?;
        let dropped = [
            ("queue_full", own.dropped),
            ("over_quota", counts.over_quota),
            ("stranger", counts.strangers),
            ("cut_off", counts.cut_offs),
            ("unreconciled", counts.unreconciled),
            ("duplicate_body", spread.duplicates),
            ("refused_body", spread.refused),
            ("oversized", spread.oversized),
            ("unchecked_full", spread.unchecked_full),
            ("missing_full", spread.missing_full),
            ("given_up", spread.given_up),
            ("unknown_graft", spread.unknown_grafts),
            ("hasty_summary", spread.hasty_summaries),
            ("own_name", spread.own_name),
        ];
        let help = "Members' messages about bulletins that had no effect";
        labelled(&mut encoder, "bulletin_messages_dropped", help, "reason", dropped)
    }
}

/// Returns the metrics of messages and gates in the format of `GET /metrics`. May wait for the disk.
pub(crate) fn private_metrics(bulletins: Arc<Bulletins>) -> Result<String, fmt::Error> {
    let mut registry = Registry::with_prefix("jurat");
    registry.register_collector(Box::new(PrivateMetrics(bulletins)));
    let mut text = String::new();
    encode(&mut text, &registry).map(|()| text)
}

struct PrivateMetrics(Arc<Bulletins>);

impl fmt::Debug for PrivateMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PrivateMetrics")
    }
}

impl Collector for PrivateMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), fmt::Error> {
        let files = &self.0.files;
        let stored = files.shelf().stored_chunks() * SEALED_CHUNK_BYTES as u64;
        let gauges = [
            ("mail_file_bytes", "Bytes of sealed files on the disk", stored),
            ("mail_files_missing", "Sealed files that are being fetched", files.missing().len() as u64),
        ];
        plain_gauges(&mut encoder, gauges)?;
        labelled(
            &mut encoder,
            "mail_files_refused",
            "Files, payments and chunks not taken",
            "reason",
            files.refusals(),
        )?;

        let private_syncs = self.0.gauges().private_syncs;
        let exchange = self.0.read();
        let (mail, gates) = (exchange.mail(), exchange.gates());
        let stopped = gates.views().filter(|gate| matches!(gate.state, GateState::Stopped(_))).count();
        let gauges = [
            ("mail_unread", "Letters that wait for this node's reader", mail.unread()),
            ("mail_spooled", "Letters that wait for other members", mail.spooled()),
            (
                "gate_items",
                "Posts, invitations and answers that are kept for whoever needs them",
                gates.kept(),
            ),
            ("gates_stopped", "Gates of this node that can't go on", stopped),
        ];
        plain_gauges(&mut encoder, gauges.map(|(name, help, value)| (name, help, value as u64)))?;
        let counters = [
            ("messages_received", "Messages of anybody that were taken", mail.counts().messages),
            ("gate_items_taken", "Posts, invitations and answers taken", gates.counts().kept),
            ("gate_posts", "Posts to this node's gates", gates.counts().posts),
            ("gate_epochs", "Changes of this node's gates", gates.counts().epochs),
            ("gates_joined", "Invitations that let this node into a gate", gates.counts().joined),
            (
                "gate_removals_repeated",
                "Attempts to propose a removal from a gate again",
                gates.counts().removals_repeated,
            ),
            ("private_syncs", "Syncs of the disk that stored or removed letters or gates", private_syncs),
        ];
        plain_counters(&mut encoder, counters)?;
        let refused = mail.counts().refused.clone();
        labelled(&mut encoder, "mail_refused", "Letters and prekeys not taken", "reason", refused)?;
        labelled(
            &mut encoder,
            "guest_refused",
            "Visits and parcels of guests not taken",
            "reason",
            exchange.guest_refusals(),
        )?;
        let help = "Messages of anybody not taken";
        labelled(&mut encoder, "messages_refused", help, "reason", mail.messages_refused())?;
        let help = "Items and key packages of gates not taken";
        labelled(&mut encoder, "gate_refused", help, "reason", gates.counts().refused.clone())
    }
}
