//! A strict JSON reader. It refuses texts that parsers interpret differently, and its errors name the place.

use alloc::{
    borrow::{Cow, ToOwned},
    collections::BTreeMap,
    format,
    string::String,
    vec::Vec,
};
use core::fmt;

use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};
use serde_json::value::RawValue;

/// An error in a JSON text, with its place.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{place} {problem}")]
pub struct JsonError {
    /// The place, such as `signatures[0].keyid`, or a description of the whole text.
    pub place: String,
    /// The problem at this place.
    pub problem: JsonProblem,
}

/// A problem at one place of a JSON text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum JsonProblem {
    /// A required member is missing.
    #[error("is missing")]
    Missing,
    /// The value has the wrong type, or the text is not JSON.
    #[error("is not {0}")]
    NotA(&'static str),
    /// A member occurs twice. Some parsers use the first value, some the last.
    #[error("has the member {0:?} twice")]
    Twice(String),
    /// A member's name differs from a known one only in case or underscores. Some parsers treat the two as
    /// equal.
    #[error("has the member {found:?}, which some parsers take for {known:?}")]
    LookAlike {
        /// The member's name.
        found: String,
        /// The known name.
        known: &'static str,
    },
    /// Arrays and objects are nested too deeply.
    #[error("is nested deeper than {0} levels")]
    TooDeep(usize),
}

/// The members of an object, each as its own JSON text. No name occurs twice.
pub(crate) struct Object<'a> {
    place: String,
    /// True if the object is the whole text. Errors then name its members without a prefix.
    is_whole: bool,
    members: BTreeMap<Cow<'a, str>, &'a RawValue>,
}

impl<'a> Object<'a> {
    /// Parses an object that is the whole text. Errors refer to the text as `what`.
    pub(crate) fn parse(what: &str, text: &'a str) -> Result<Self, JsonError> {
        Ok(Self { is_whole: true, ..Self::at(what.into(), text)? })
    }

    fn at(place: String, text: &'a str) -> Result<Self, JsonError> {
        let problem = match serde_json::from_str(text) {
            Ok(Members { members, twice }) => match twice.into_iter().next() {
                None => return Ok(Self { place, is_whole: false, members }),
                Some(name) => JsonProblem::Twice(name),
            },
            Err(_) => JsonProblem::NotA("a JSON object"),
        };
        Err(JsonError { place, problem })
    }

    /// Returns the name of a member's place for errors.
    pub(crate) fn place(&self, name: &str) -> String {
        if self.is_whole { name.to_owned() } else { [&self.place, ".", name].concat() }
    }

    fn error(&self, name: &str, problem: JsonProblem) -> JsonError {
        JsonError { place: self.place(name), problem }
    }

    /// The members' names, in order.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.members.keys().map(AsRef::as_ref)
    }

    /// Returns a string, or `None` if the member is missing.
    pub(crate) fn optional_string(&self, name: &str) -> Result<Option<String>, JsonError> {
        self.members.get(name).map(|member| self.read(name, member, "a string")).transpose()
    }

    /// Returns a required string.
    pub(crate) fn string(&self, name: &str) -> Result<String, JsonError> {
        self.optional_string(name)?.ok_or_else(|| self.error(name, JsonProblem::Missing))
    }

    /// Returns a required object.
    pub(crate) fn object(&self, name: &str) -> Result<Object<'a>, JsonError> {
        let member = self.members.get(name).ok_or_else(|| self.error(name, JsonProblem::Missing))?;
        Self::at(self.place(name), member.get())
    }

    /// Returns a required array of objects.
    pub(crate) fn objects(&self, name: &str) -> Result<Vec<Object<'a>>, JsonError> {
        let member = self.members.get(name).ok_or_else(|| self.error(name, JsonProblem::Missing))?;
        let items: Vec<&'a RawValue> = self.read(name, member, "an array")?;
        let place = |position| format!("{}[{position}]", self.place(name));
        items.iter().enumerate().map(|(position, item)| Self::at(place(position), item.get())).collect()
    }

    /// Returns the JSON text of an object, or `None` if the member is missing.
    pub(crate) fn optional_object_text(&self, name: &str) -> Result<Option<&'a str>, JsonError> {
        match self.members.get(name).map(|member| member.get()) {
            Some(text) if !text.starts_with('{') => Err(self.error(name, JsonProblem::NotA("an object"))),
            text => Ok(text),
        }
    }

    fn read<T: Deserialize<'a>>(
        &self,
        name: &str,
        member: &'a RawValue,
        what: &'static str,
    ) -> Result<T, JsonError> {
        serde_json::from_str(member.get()).map_err(|_| self.error(name, JsonProblem::NotA(what)))
    }

    /// Refuses members that a laxer parser would confuse with one of the `known` names.
    pub(crate) fn refuse_look_alikes(&self, known: &[&'static str]) -> Result<(), JsonError> {
        for found in self.names().filter(|name| !known.contains(name)) {
            if let Some(known) = known.iter().find(|known| folded(known).eq(folded(found))) {
                let problem = JsonProblem::LookAlike { found: found.to_owned(), known };
                return Err(JsonError { place: self.place.clone(), problem });
            }
        }
        Ok(())
    }
}

/// Returns one member of an object. Other members may occur twice; this one must not.
pub(crate) fn member<'a>(place: &str, text: &'a str, name: &str) -> Result<Option<&'a str>, JsonError> {
    let problem = match serde_json::from_str::<Members<'_>>(text) {
        Ok(Members { twice, .. }) if twice.iter().any(|twice| twice == name) => {
            JsonProblem::Twice(name.into())
        }
        Ok(Members { members, .. }) => return Ok(members.get(name).map(|member| member.get())),
        Err(_) => JsonProblem::NotA("an object"),
    };
    Err(JsonError { place: place.into(), problem })
}

/// Returns true if a text needs no escapes in a JSON string.
#[expect(
    clippy::needless_bitwise_bool,
    reason = "a loop without branches is compiled to vector instructions"
)]
pub(crate) fn is_plain(text: &str) -> bool {
    text.bytes().fold(true, |is_plain, byte| is_plain & (byte >= b' ') & (byte != b'"') & (byte != b'\\'))
}

/// Splits a JSON string without escapes from the start of a text, and returns its content and the rest.
pub(crate) fn plain_string(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix('"')?.split_once('"').filter(|(content, _)| is_plain(content))
}

/// Normalises a name as lax parsers do. Go's encoding/json ignores case by Unicode's simple folding, under
/// which two letters beyond ASCII equal ASCII ones; protobuf's JSON form also accepts each name with
/// underscores.
fn folded(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|c| *c != '_').map(|c| match c {
        '\u{17f}' => 's',
        '\u{212a}' => 'k',
        c => c.to_ascii_lowercase(),
    })
}

struct Members<'a> {
    members: BTreeMap<Cow<'a, str>, &'a RawValue>,
    twice: Vec<String>,
}

impl<'de: 'a, 'a> Deserialize<'de> for Members<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MembersVisitor)
    }
}

/// A member's name, which is copied only if it has escapes.
#[derive(Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

struct MembersVisitor;

impl<'de> Visitor<'de> for MembersVisitor {
    type Value = Members<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut found = Members { members: BTreeMap::new(), twice: Vec::new() };
        while let Some((Name(name), value)) = map.next_entry::<Name<'de>, &RawValue>()? {
            if found.members.insert(name.clone(), value).is_some() {
                found.twice.push(name.into_owned());
            }
        }
        Ok(found)
    }
}

/// Refuses text in which arrays and objects are nested deeper than `most` levels. The result is the same
/// everywhere, because it depends on no parser's limits.
pub fn check_nesting(what: &str, text: &str, most: usize) -> Result<(), JsonError> {
    // Counting is many times faster than the scan, and nearly all texts have few brackets.
    // A part's count must fit into a byte.
    let brackets = |part: &[u8]| part.iter().map(|byte| u8::from(matches!(byte, b'{' | b'['))).sum::<u8>();
    if text.as_bytes().chunks(128).map(brackets).map(usize::from).sum::<usize>() <= most {
        return Ok(());
    }
    let (mut depth, mut in_string, mut escaped) = (0_usize, false, false);
    for byte in text.bytes() {
        match byte {
            _ if escaped => escaped = false,
            b'\\' if in_string => escaped = true,
            b'"' => in_string = !in_string,
            b'{' | b'[' if !in_string => depth += 1,
            b'}' | b']' if !in_string => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > most {
            return Err(JsonError { place: what.into(), problem: JsonProblem::TooDeep(most) });
        }
    }
    Ok(())
}
