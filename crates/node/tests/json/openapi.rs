//! The schemas at the end of `openapi.json`. The routes and the schemas of signed formats before them are written by
//! hand.

use serde_json::Value;

use crate::json::{
    definitions::Definitions,
    shape::{Field, Shape},
};

/// The names of schemas, with their types. Other objects are described where they are used.
const SCHEMAS: &[(&str, &str)] = &[
    ("Receipt", "api::ReceiptAnswer"),
    ("ProvenSubject", "api::ProvenSubject"),
    ("Accepted", "http::Answer.Accepted"),
    ("Refused", "http::Answer.Refused"),
    ("Result", "http::Answer"),
    ("Found", "api::Found"),
    ("FoundAttestation", "api::FoundAttestation"),
    ("Problem", "http::Problem"),
    ("Status", "api::Status"),
    ("Publishing", "api::PublishingStatus"),
    ("MemberStatus", "api::MemberStatus"),
    ("Mirrors", "server::MirrorsShown"),
    ("MirroredLog", "server::LogShown"),
    ("MirrorSource", "api::SourceShown"),
    ("SubmittedOperation", "api::SubmittedOperation"),
    ("SubmittedChange", "api::SubmittedChange"),
    ("Summary", "api::AsOf<api::MemberSummary>"),
    ("FederationBrief", "api::FederationBrief"),
    ("FederationPage", "api::AsOf<api::FederationPage>"),
    ("TeamShown", "api::TeamShown"),
    ("FederationShown", "api::AsOf<api::FederationShown>"),
    ("RetiredKeyShown", "api::RetiredKeyShown"),
    ("Sequences", "api::AsOf<api::Sequences>"),
    ("KeyShown", "api::AsOf<api::KeyShown>"),
    ("AttestorPage", "api::AsOf<api::AttestorPage>"),
    ("TrustShown", "api::TrustShown"),
    ("TrustPage", "api::AsOf<api::TrustPage>"),
    ("BootstrapShown", "api::AsOf<api::BootstrapShown>"),
    ("EligibleWitnesses", "api::AsOf<api::EligibleWitnesses>"),
    ("WitnessScore", "api::WitnessScore"),
    ("ProposalBrief", "api::ProposalBrief"),
    ("ProposalPage", "api::AsOf<api::ProposalPage>"),
    ("ProposalShown", "api::AsOf<api::ProposalShown>"),
    ("ApprovalShown", "api::ApprovalShown"),
    ("RejectionShown", "api::RejectionShown"),
    ("TestimonyShown", "api::TestimonyShown"),
    ("RequirementsShown", "api::AsOf<api::RequirementsShown>"),
    ("CollusionReport", "api::AsOf<api::CollusionReport>"),
    ("ReciprocityReport", "api::AsOf<api::ReciprocityReport>"),
    ("PartnerReport", "api::PartnerReport"),
    ("RiskAnswer", "api::AsOf<api::RiskAnswer>"),
    ("GraphFederation", "trust::GraphFederation"),
    ("GraphTrust", "trust::GraphTrust"),
    ("TrustGraph", "api::AsOf<trust::TrustGraph>"),
    ("Records", "api::Stretch"),
    ("RecordProofs", "server::RecordProofs"),
    ("Growth", "api::Growth"),
    ("SubmittedRecords", "api::SubmittedRecords"),
    ("TakenRecords", "server::http::records::Taken"),
    ("Posted", "api::PostedJson"),
    ("Bulletin", "api::BulletinJson"),
    ("Topics", "api::TopicsJson"),
    ("Topic", "api::TopicJson"),
    ("TopicBulletins", "api::TopicBulletinsJson"),
    ("Price", "api::PriceJson"),
    ("Upload", "api::UploadTermsJson"),
    ("MessageTerms", "api::MessageTermsJson"),
    ("Received", "api::ReceivedJson"),
    ("Following", "api::FollowingStatus"),
    ("PhotoSigners", "api::PhotoSigners"),
    ("RedactedEntry", "api::RedactedEntry"),
    ("Redactions", "api::RedactionList"),
];

pub(crate) fn renew(description: &str) -> String {
    let shapes = SCHEMAS.iter().map(|(name, path)| ((*name).into(), as_served(name, Shape::of(path))));
    let schemas = Definitions { pointer: "#/components/schemas", shapes: shapes.collect() }.members("      ");

    let (by_hand, _) = description.split_once(&format!("\n      \"{}\": {{", SCHEMAS[0].0)).unwrap();
    let renewed = format!("{by_hand}\n      {schemas}\n    }}\n  }}\n}}\n");

    let parsed: Value = serde_json::from_str(&renewed).unwrap();
    for reference in renewed.split("\"#/").skip(1).filter_map(|rest| rest.split('"').next()) {
        assert!(parsed.pointer(&format!("/{reference}")).is_some(), "{reference} is not in `SCHEMAS`");
    }
    renewed
}

/// Narrows the types that allow more than a node sends.
fn as_served(schema: &str, shape: Shape) -> Shape {
    let Shape::Object { name, comment, fields } = shape else { return shape };
    let narrowed = |field: Field| match (schema, field.name.as_str()) {
        // `jurat dm address` prints the same type without them.
        ("MessageTerms", "max_file" | "time") => field.required(),
        ("TakenRecords", "records") => {
            let variant = |name: &str| (name.into(), Shape::of(&format!("http::Answer.{name}")));
            let variants = ["Accepted", "Refused"].map(variant).into();
            let answer = Shape::OneOf { comment: "An answer without a receipt.".into(), variants };
            Field { shape: Shape::List(answer.into()), ..field }
        }
        _ => field,
    };
    Shape::Object { name, comment, fields: fields.into_iter().map(narrowed).collect() }
}
