//! The types of the lines that `--json` prints. The tests generate `docs/json.md` and its schema from them.

use jurat_api::{
    bulletin_json, log_json, message_json,
    registry_json::{self, AsOf},
    status_json,
};
use schemars::SchemaGenerator;

use crate::{files, logs, mail, node, registry};

/// Adds the types to a generator's definitions.
pub fn define_lines(generator: &mut SchemaGenerator) {
    generator.subschema_for::<files::attest::printing::Attested>();
    generator.subschema_for::<files::attest::printing::Refused>();
    generator.subschema_for::<files::find::similar::json::BadNews>();
    generator.subschema_for::<files::find::similar::json::PhotoLine>();
    generator.subschema_for::<files::keygen::NewKey>();
    generator.subschema_for::<files::pack::WrittenPack<'_>>();
    generator.subschema_for::<files::page::WrittenPage<'_>>();
    generator.subschema_for::<files::passphrase::Resealed>();
    generator.subschema_for::<files::r#use::settings::UserSettings>();
    generator.subschema_for::<files::verify::leaf::LeafVerdict>();
    generator.subschema_for::<files::verify::subject::SubjectVerdict>();
    generator.subschema_for::<files::vkey::VkeyJson>();
    generator.subschema_for::<files::withdraw::Logged>();
    generator.subschema_for::<logs::evidence::fork::Fork>();
    generator.subschema_for::<logs::evidence::history::Conflict>();
    generator.subschema_for::<logs::evidence::member::Lie>();
    generator.subschema_for::<logs::evidence::subjects::FalseMap>();
    generator.subschema_for::<logs::log::consistency::ShownConsistency>();
    generator.subschema_for::<logs::log::entry::ShownEntry>();
    generator.subschema_for::<logs::log::export::Exported>();
    generator.subschema_for::<logs::log::fsck::ShownFindings>();
    generator.subschema_for::<logs::log::import::ImportedEntries>();
    generator.subschema_for::<logs::log::prove::ShownInclusion>();
    generator.subschema_for::<logs::log::prune::Pruned>();
    generator.subschema_for::<logs::log::tail::EntryJson>();
    generator.subschema_for::<logs::log::withhold::WithholdingJson<'_>>();
    generator.subschema_for::<logs::mirror::MirrorJson>();
    generator.subschema_for::<logs::mirror::Synced<'_>>();
    generator.subschema_for::<logs::peer::ImportedPeers>();
    generator.subschema_for::<logs::peer::PeerJson>();
    generator.subschema_for::<logs::peer::pull::Pulled>();
    generator.subschema_for::<logs::witness::Keys>();
    generator.subschema_for::<logs::witness::WitnessedLogJson>();
    generator.subschema_for::<logs::witness::ask::WitnessedReceipt>();
    generator.subschema_for::<mail::dm::fetch::AnswerJson>();
    generator.subschema_for::<mail::dm::inbox::InboxJson<'_>>();
    generator.subschema_for::<mail::dm::metrics::MetricsJson>();
    generator.subschema_for::<mail::dm::write::DraftJson>();
    generator.subschema_for::<mail::gate::read::PostJson<'_>>();
    generator.subschema_for::<mail::hashcash::DigestJson>();
    generator.subschema_for::<mail::topic::post::PostReceiptJson>();
    generator.subschema_for::<node::backup::Saved>();
    generator.subschema_for::<node::council::accept::Accepted>();
    generator.subschema_for::<node::council::cancel::Cancelled>();
    generator.subschema_for::<node::council::found::NewGenesis>();
    generator.subschema_for::<node::council::join::JoinRequest>();
    generator.subschema_for::<node::council::leave::LeaveRequest>();
    generator.subschema_for::<node::council::new::Founded>();
    generator.subschema_for::<node::council::policy::Printed>();
    generator.subschema_for::<node::council::prepare::PreparedFounder>();
    generator.subschema_for::<node::council::rejoin::Prepared>();
    generator.subschema_for::<node::council::show::CouncilJson>();
    generator.subschema_for::<node::council::sign::SignaturesJson>();
    generator.subschema_for::<node::doctor::Finding>();
    generator.subschema_for::<node::init::NewLog>();
    generator.subschema_for::<node::init::follower::NewFollower>();
    generator.subschema_for::<registry::federation::enrolment::WrittenRequest>();
    generator.subschema_for::<registry::federation::show::Details>();
    generator.subschema_for::<registry::operation::asking::Taken>();
    generator.subschema_for::<registry::operation::asking::WrittenOperation>();
    generator.subschema_for::<registry::operation::show::OperationJson>();
    generator.subschema_for::<registry::pending::Pending>();
    generator.subschema_for::<registry::proposal::check::Checked>();
    generator.subschema_for::<registry::registry::replay::Rebuilt>();

    // These are printed as a node or a library gives them.
    generator.subschema_for::<AsOf<jurat_trust::view::TrustGraph>>();
    generator.subschema_for::<AsOf<registry_json::BootstrapShown>>();
    generator.subschema_for::<AsOf<registry_json::CollusionReport>>();
    generator.subschema_for::<AsOf<registry_json::EligibleWitnesses>>();
    generator.subschema_for::<AsOf<registry_json::FederationPage>>();
    generator.subschema_for::<AsOf<registry_json::ProposalPage>>();
    generator.subschema_for::<AsOf<registry_json::ProposalShown>>();
    generator.subschema_for::<AsOf<registry_json::ReciprocityReport>>();
    generator.subschema_for::<AsOf<registry_json::RiskAnswer>>();
    generator.subschema_for::<AsOf<registry_json::Summary>>();
    generator.subschema_for::<AsOf<registry_json::TrustPage>>();
    generator.subschema_for::<bulletin_json::BulletinJson>();
    generator.subschema_for::<bulletin_json::PriceJson>();
    generator.subschema_for::<bulletin_json::TopicJson>();
    generator.subschema_for::<jurat_mail_node::GateJson>();
    generator.subschema_for::<jurat_mail_node::PostedJson>();
    generator.subschema_for::<jurat_mail_node::SentJson>();
    generator.subschema_for::<jurat_mail_node::SentReport>();
    generator.subschema_for::<jurat_verify::KeyChange>();
    generator.subschema_for::<jurat_verify::Listing>();
    generator.subschema_for::<jurat_verify::Missing>();
    generator.subschema_for::<jurat_verify::rules::Report>();
    generator.subschema_for::<log_json::ProvenSubject>();
    generator.subschema_for::<message_json::MessageTermsJson>();
    generator.subschema_for::<status_json::Status>();
}
