//! The schemas at the end of `openapi.json`. The routes and the schemas of signed formats before them are written by
//! hand.

use serde_json::{Value, json};

use crate::json::shape::{Field, Shape};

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
    let named = Named(SCHEMAS.iter().map(|(name, path)| (*name, as_served(name, Shape::of(path)))).collect());
    let schemas = named.0.iter().map(|(name, shape)| format!("\"{name}\": {}", named.definition(shape)));
    let schemas = schemas.collect::<Vec<_>>().join(",\n").replace('\n', "\n      ");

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
    let Shape::Object { comment, fields } = shape else { return shape };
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
    Shape::Object { comment, fields: fields.into_iter().map(narrowed).collect() }
}

struct Named(Vec<(&'static str, Shape)>);

impl Named {
    /// Writes a schema with one line for each field, in the order of the type.
    fn definition(&self, shape: &Shape) -> String {
        let schema = self.inline(shape);
        let line = |object: &Value, key: &str| Some(format!("\"{key}\": {}", object.get(key)?));
        let block = |lines: Vec<String>| format!("{{\n  {}\n}}", lines.join(",\n").replace('\n', "\n  "));

        let mut lines: Vec<_> = ["type", "description", "anyOf", "required"]
            .iter()
            .filter_map(|key| line(&schema, key))
            .collect();
        if let Some(properties) = schema.get("properties") {
            let fields = shape.fields().iter().filter_map(|field| line(properties, &field.name));
            lines.push(format!("\"properties\": {}", block(fields.collect())));
        }
        block(lines)
    }

    fn schema(&self, shape: &Shape) -> Value {
        match self.0.iter().find(|(_, named)| named == shape) {
            Some((name, _)) => json!({ "$ref": format!("#/components/schemas/{name}") }),
            None => self.inline(shape),
        }
    }

    fn inline(&self, shape: &Shape) -> Value {
        match shape {
            Shape::Any => json!({}),
            Shape::Boolean => json!({ "type": "boolean" }),
            Shape::Integer => json!({ "type": "integer", "minimum": 0 }),
            Shape::BasisPoints => json!({ "type": "integer", "minimum": 0, "maximum": 10_000 }),
            Shape::Text => json!({ "type": "string" }),
            Shape::Time => json!({ "type": "string", "format": "date-time" }),
            Shape::Base64 => json!({ "type": "string", "contentEncoding": "base64" }),
            Shape::Hex { digits } => {
                json!({ "type": "string", "pattern": format!("^[0-9a-f]{{{digits}}}$") })
            }
            Shape::Word(words) => json!({ "type": "string", "enum": words }),
            Shape::Nullable(inner) => or_null(self.schema(inner)),
            Shape::List(inner) => json!({ "type": "array", "items": self.schema(inner) }),
            Shape::Tuple(shapes) => {
                assert!(shapes.iter().all(|shape| *shape == shapes[0]), "give the parts of {shapes:?} names");
                let count = shapes.len();
                json!({ "type": "array", "items": self.schema(&shapes[0]), "minItems": count, "maxItems": count })
            }
            Shape::Map(inner) => json!({ "type": "object", "additionalProperties": self.schema(inner) }),
            Shape::Object { comment, fields } => {
                let required = fields.iter().filter(|field| !field.is_optional);
                let required: Value = required.map(|field| field.name.as_str()).collect();
                let properties: Value = fields.iter().map(|field| self.property(field)).collect();
                json!({ "type": "object", "description": comment, "required": required, "properties": properties })
            }
            Shape::OneOf { comment, variants } => {
                let variants: Value = variants.iter().map(|(_, shape)| self.schema(shape)).collect();
                json!({ "description": comment, "anyOf": variants })
            }
        }
    }

    fn property(&self, field: &Field) -> (String, Value) {
        let mut schema = self.schema(&field.shape);
        schema["description"] = field.comment.as_str().into();
        if field.comment.starts_with("URI of ") {
            schema["format"] = "uri".into();
        }

        let bounds =
            if schema["type"] == "array" { ["minItems", "maxItems"] } else { ["minimum", "maximum"] };
        for (phrase, bound) in ["at least ", "at most "].into_iter().zip(bounds) {
            if let Some((_, rest)) = field.comment.split_once(phrase)
                && let Some(Ok(number)) = rest.split([' ', ',', ';', '.']).next().map(str::parse::<u64>)
            {
                schema[bound] = number.into();
            }
        }
        (field.name.clone(), schema)
    }
}

fn or_null(mut schema: Value) -> Value {
    if schema["type"].is_string() && schema.get("enum").is_none() {
        schema["type"] = json!([schema["type"], "null"]);
        return schema;
    }
    json!({ "anyOf": [schema, { "type": "null" }] })
}
