//! The JSON that serde writes for a type.

use data_encoding::{BASE64, HEXLOWER};
use serde_json::Value;

use crate::json::source::{self, Item, Module};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Shape {
    Any,
    Boolean,
    Integer,
    BasisPoints,
    Text,
    Time,
    Base64,
    Hex { digits: usize },
    Word(Vec<String>),
    Nullable(Box<Shape>),
    List(Box<Shape>),
    Tuple(Vec<Shape>),
    Map(Box<Shape>),
    Object { name: String, comment: String, fields: Vec<Field> },
    OneOf { comment: String, variants: Vec<(String, Shape)> },
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Field {
    pub(crate) name: String,
    pub(crate) comment: String,
    pub(crate) shape: Shape,
    pub(crate) is_optional: bool,
}

impl Shape {
    /// Returns the shape of a type such as `api::AsOf<api::Summary>`, or of a variant: `http::Answer.Refused`.
    pub(crate) fn of(path: &str) -> Self {
        let (path, variant) = path.split_once('.').unwrap_or((path, ""));
        match Self::parse(path, None) {
            Self::OneOf { variants, .. } if !variant.is_empty() => {
                variants.into_iter().find(|(name, _)| name == variant).unwrap().1
            }
            shape => shape,
        }
    }

    fn parse(text: &str, user: Option<&Module>) -> Self {
        let text = text.trim_start_matches("&'a ").trim_start_matches("&'static ").trim_end_matches("<'a>");
        if let Some(elements) = text.strip_prefix('(').and_then(|text| text.strip_suffix(')')) {
            return Self::Tuple(elements.split(", ").map(|element| Self::parse(element, user)).collect());
        }
        if let Some(elements) = text.strip_prefix('[') {
            return Self::List(Self::parse(elements.split([';', ']']).next().unwrap(), user).into());
        }

        let generic = text.strip_suffix('>').and_then(|text| text.split_once('<'));
        let (name, arguments) = generic.unwrap_or((text, ""));
        let argument = || Self::parse(arguments, user);
        match name {
            "bool" => Self::Boolean,
            "u8" | "u16" | "u32" | "u64" | "usize" => Self::Integer,
            "RawValue" | "Value" => Self::Any,
            "Box" => argument(),
            "Option" => Self::Nullable(argument().into()),
            "Vec" | "BTreeSet" => Self::List(argument().into()),
            "BTreeMap" => Self::Map(Self::parse(arguments.split_once(", ").unwrap().1, user).into()),
            // These types serialise themselves.
            "String" | "str" | "Cow" | "Path" | "PathBuf" | "ActionType" | "Description" | "FederationId"
            | "Name" | "TeamId" | "Vkey" => Self::Text,
            "Opaque" => Self::Base64,
            "ProposalId" => Self::Hex { digits: 64 },
            "Score" => Self::BasisPoints,
            _ => match source::find(name, user) {
                (module, item) if item.head.starts_with("enum ") => Self::of_enum(module, item),
                (module, item) => Self::of_struct(module, item, generic.map(|_| argument()).as_ref()),
            },
        }
    }

    /// `argument` stands for the parameter `T` of a generic wrapper.
    fn of_struct(module: &Module, item: &Item, argument: Option<&Self>) -> Self {
        let mut fields = Vec::new();
        for member in item.members.iter().filter(|member| !member.has("skip")) {
            let shape = match member.head.split_once(": ").unwrap().1 {
                "T" => argument.unwrap().clone(),
                text => Self::parse(text, Some(module)),
            };
            if member.has("flatten") {
                fields.extend(shape.flattened(member));
            } else {
                let name = member.setting("rename").map_or_else(|| renamed(item, member), Into::into);
                let field = Field::new(name, member, shape);
                assert!(!field.comment.is_empty(), "{}: `{}` needs a comment", module.path, member.head);
                fields.push(if member.has("skip_serializing_if") { field.optional() } else { field });
            }
        }

        match argument.cloned() {
            Some(Self::Object { name, comment, .. }) => Self::Object { name, comment, fields },
            _ => Self::Object { name: item.name().into(), comment: item.comment.clone(), fields },
        }
    }

    fn flattened(&self, member: &Item) -> Vec<Field> {
        let may_lack = |field: &Field| {
            matches!(self, Self::Nullable(_))
                || member.has("without_nulls") && matches!(field.shape, Self::Nullable(_))
        };
        let fields = self.fields().iter().cloned();
        fields.map(|field| if may_lack(&field) { field.optional() } else { field }).collect()
    }

    fn of_enum(module: &Module, item: &Item) -> Self {
        let comment = item.comment.clone();
        // A variant that is never read is another way to write one of the others.
        let variants = item.members.iter().filter(|variant| !variant.has("skip_deserializing"));
        let content = |variant: &Item| match variant.head.split_once('(') {
            Some((_, inner)) => Self::parse(inner.trim_end_matches(')'), Some(module)),
            None => Self::of_struct(module, variant, None),
        };

        if item.has("untagged") {
            let variants = variants.map(|variant| (variant.name().into(), content(variant))).collect();
            Self::OneOf { comment, variants }
        } else if item.members.iter().all(|variant| !variant.head.contains(['(', '{'])) {
            Self::Word(variants.map(|variant| renamed(item, variant)).collect())
        } else {
            let field = |variant| Field::new(renamed(item, variant), variant, content(variant)).optional();
            Self::Object { name: item.name().into(), comment, fields: variants.map(field).collect() }
        }
    }

    /// Narrows a string to the form that its comment states.
    fn narrowed(self, comment: &str) -> Self {
        let digits =
            comment.split_once(" hex digits").and_then(|(text, _)| text.rsplit(' ').next()?.parse().ok());
        match (self, digits, comment.split_once("One of `")) {
            (Self::Nullable(inner), ..) => Self::Nullable(inner.narrowed(comment).into()),
            (Self::List(inner), ..) => Self::List(inner.narrowed(comment).into()),
            (Self::Text, Some(digits), _) => Self::Hex { digits },
            (Self::Text, _, Some((_, rest))) => {
                let sentence = rest.split_inclusive('.').next().unwrap();
                Self::Word(sentence.split('`').step_by(2).map(Into::into).collect())
            }
            (Self::Text, ..) if comment.contains("in RFC 3339") => Self::Time,
            (Self::Text, ..) if comment.contains(", in base64") => Self::Base64,
            (Self::Integer, ..) if comment.contains("in basis points") => Self::BasisPoints,
            (shape, ..) => shape,
        }
    }

    /// Returns the fields of an object, or of the objects in a list.
    pub(crate) fn fields(&self) -> &[Field] {
        match self {
            Self::Object { fields, .. } => fields,
            Self::Nullable(inner) | Self::List(inner) => inner.fields(),
            _ => &[],
        }
    }

    /// Checks that a value has this shape, and no other fields.
    pub(crate) fn check(&self, value: &Value) -> Result<(), String> {
        let fits = match (self, value) {
            (Self::Any, _)
            | (Self::Nullable(_), Value::Null)
            | (Self::Boolean, Value::Bool(_))
            | (Self::Text, Value::String(_)) => true,
            (Self::Integer, _) => value.is_u64(),
            (Self::BasisPoints, _) => value.as_u64().is_some_and(|points| points <= 10_000),
            (Self::Time, Value::String(text)) => jurat_api::time::parse_rfc3339(text).is_some(),
            (Self::Base64, Value::String(text)) => BASE64.decode(text.as_bytes()).is_ok(),
            (Self::Hex { digits }, Value::String(text)) => {
                text.len() == *digits && HEXLOWER.decode(text.as_bytes()).is_ok()
            }
            (Self::Word(words), Value::String(text)) => words.contains(text),
            (Self::OneOf { variants, .. }, _) => variants.iter().any(|(_, shape)| shape.check(value).is_ok()),
            (Self::Nullable(inner), _) => return inner.check(value),
            (Self::List(inner), Value::Array(all)) => return all.iter().try_for_each(|one| inner.check(one)),
            (Self::Tuple(shapes), Value::Array(all)) if shapes.len() == all.len() => {
                return shapes.iter().zip(all).try_for_each(|(shape, one)| shape.check(one));
            }
            (Self::Map(inner), Value::Object(all)) => {
                return all.values().try_for_each(|one| inner.check(one));
            }
            (Self::Object { fields, .. }, Value::Object(all)) => {
                return match all.keys().find(|name| fields.iter().all(|field| field.name != **name)) {
                    Some(name) => Err(format!("{name}: not described")),
                    None => fields.iter().try_for_each(|field| field.check(all.get(&field.name))),
                };
            }
            _ => false,
        };
        if fits { Ok(()) } else { Err(format!("{value} is no {self:?}")) }
    }
}

impl Field {
    fn new(name: String, item: &Item, shape: Shape) -> Self {
        Self { name, comment: item.comment.clone(), shape: shape.narrowed(&item.comment), is_optional: false }
    }

    /// Makes the field one that is left out instead of being null.
    fn optional(self) -> Self {
        let shape = match self.shape {
            Shape::Nullable(inner) => *inner,
            shape => shape,
        };
        Self { shape, is_optional: true, ..self }
    }

    /// Makes the field one that always has a value.
    pub(crate) fn required(self) -> Self {
        Self { is_optional: false, ..self.optional() }
    }

    fn check(&self, value: Option<&Value>) -> Result<(), String> {
        match value {
            Some(value) => self.shape.check(value).map_err(|error| format!("{}: {error}", self.name)),
            None if self.is_optional => Ok(()),
            None => Err(format!("{}: missing", self.name)),
        }
    }
}

/// Applies a type's `rename_all` to one of its members.
fn renamed(item: &Item, member: &Item) -> String {
    let separator = match item.setting("rename_all") {
        None => return member.name().into(),
        Some("snake_case") => "_",
        Some("kebab-case") => "-",
        Some(rule) => {
            assert_eq!(rule, "lowercase", "{}", item.head);
            ""
        }
    };
    let spelled = |(at, letter): (usize, char)| {
        format!("{}{}", if at > 0 && letter.is_uppercase() { separator } else { "" }, letter.to_lowercase())
    };
    member.name().char_indices().map(spelled).collect()
}

#[test]
fn values_of_another_shape_are_noticed() {
    let shape = Shape::of("api::TopicsJson");
    for (json, error) in [
        (r#"{"topics":[],"next":null}"#, None),
        (r#"{"topics":[]}"#, Some("next: missing")),
        (r#"{"topics":[],"next":1}"#, Some("next: 1 is no Text")),
        (r#"{"topics":[{"size":1}],"next":null}"#, Some("topics: size: not described")),
        (r#"{"topics":[{"topic":"ab"}]}"#, Some(r#"topics: topic: "ab" is no Hex { digits: 64 }"#)),
    ] {
        assert_eq!(shape.check(&serde_json::from_str(json).unwrap()).err().as_deref(), error);
    }
}
