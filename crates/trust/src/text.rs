//! Ids and texts. Their length is checked when they are created, so oversized ones get no further.

use alloc::{format, string::String, sync::Arc};
use core::fmt;

use jurat_crypto::Digest;
use serde::{Deserialize, Serialize};

/// Maximum length of a federation's or team's id in bytes.
const MAX_ID_BYTES: usize = 128;
/// Maximum length of a name in bytes.
pub const MAX_NAME_BYTES: usize = 128;
/// Maximum length of a proposal's action type in bytes.
const MAX_ACTION_TYPE_BYTES: usize = 64;
/// Maximum length of a proposal's description in bytes.
const MAX_DESCRIPTION_BYTES: usize = 4 * 1024;

/// An error that makes a text invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TextError {
    /// The text is empty.
    #[error("the {0} is empty")]
    Empty(&'static str),
    /// The text is too long.
    #[error("the {what} has {length} bytes, the limit is {max}")]
    TooLong {
        /// The kind of text.
        what: &'static str,
        /// Its length in bytes.
        length: usize,
        /// The maximum length in bytes.
        max: usize,
    },
    /// The text contains a character that is not allowed.
    #[error("the {what} can't contain the character {character:?}")]
    Character {
        /// The kind of text.
        what: &'static str,
        /// The first character that is not allowed.
        character: char,
    },
}

/// The limits of a kind of text.
struct Rule {
    what: &'static str,
    least: usize,
    max: usize,
    allows: fn(char) -> bool,
}

impl Rule {
    fn check(&self, text: &str) -> Result<(), TextError> {
        let what = self.what;
        if text.len() > self.max {
            return Err(TextError::TooLong { what, length: text.len(), max: self.max });
        }
        if text.len() < self.least {
            return Err(TextError::Empty(what));
        }
        match text.chars().find(|character| !(self.allows)(*character)) {
            Some(character) => Err(TextError::Character { what, character }),
            None => Ok(()),
        }
    }
}

const fn is_graphic(character: char) -> bool {
    character.is_ascii_graphic()
}

fn is_printable(character: char) -> bool {
    !character.is_control()
}

fn is_printable_or_line_feed(character: char) -> bool {
    character == '\n' || !character.is_control()
}

macro_rules! text {
    ($(#[$doc:meta])* $name:ident, $rule:expr) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(Arc<str>);

        impl $name {
            const RULE: Rule = $rule;

            /// Checks a text and wraps it.
            pub fn new(text: impl AsRef<str>) -> Result<Self, TextError> {
                Self::RULE.check(text.as_ref())?;
                Ok(Self(text.as_ref().into()))
            }

            /// Returns the text.
            #[must_use]
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }

        impl TryFrom<String> for $name {
            type Error = TextError;

            fn try_from(text: String) -> Result<Self, TextError> {
                Self::new(text)
            }
        }

        impl From<$name> for String {
            fn from(text: $name) -> Self {
                text.as_str().into()
            }
        }
    };
}

text!(
    /// The id of a federation: 1 to 128 bytes of printable ASCII without spaces. Ids are compared exactly:
    /// `fed:ab` has nothing to do with `fed:abc`.
    FederationId,
    Rule { what: "federation id", least: 1, max: MAX_ID_BYTES, allows: is_graphic }
);
text!(
    /// The id of a team, unique in its federation: 1 to 128 bytes of printable ASCII without spaces.
    TeamId,
    Rule { what: "team id", least: 1, max: MAX_ID_BYTES, allows: is_graphic }
);
text!(
    /// The display name of a federation: 1 to 128 bytes of UTF-8 without control characters.
    Name,
    Rule { what: "name", least: 1, max: MAX_NAME_BYTES, allows: is_printable }
);
text!(
    /// The type of a proposal's action: 1 to 64 bytes of printable ASCII without spaces.
    ActionType,
    Rule { what: "action type", least: 1, max: MAX_ACTION_TYPE_BYTES, allows: is_graphic }
);
text!(
    /// A proposal's description for people: up to 4 096 bytes of UTF-8. Line feeds are the only control
    /// characters allowed.
    Description,
    Rule { what: "description", least: 0, max: MAX_DESCRIPTION_BYTES, allows: is_printable_or_line_feed }
);

/// Stands in the place of an id where an operation has no federation or no team.
pub(crate) const NO_ID: &str = "-";

impl FederationId {
    /// Returns `-`, which an operation has in place of an id if no federation makes it.
    #[must_use]
    pub fn none() -> Self {
        Self(NO_ID.into())
    }

    /// Returns the id by which a self-revocation names the digest of its vkey.
    pub(crate) fn of_attestor(vkey: &Digest) -> Self {
        Self(format!("{NO_ID}{vkey}").into())
    }
}

impl TeamId {
    /// Returns `-`, by which a federation names no team in a vote of the council.
    #[must_use]
    pub fn none() -> Self {
        Self(NO_ID.into())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_defect_has_its_error() {
        assert_eq!(TeamId::new(""), Err(TextError::Empty("team id")));
        let long = "x".repeat(129);
        assert_eq!(Name::new(&long), Err(TextError::TooLong { what: "name", length: 129, max: 128 }));
        assert_eq!(
            FederationId::new("fed lab"),
            Err(TextError::Character { what: "federation id", character: ' ' })
        );
        assert!(Name::new("Laboratório de São João").is_ok());
        assert!(Name::new("two\nlines").is_err());
        assert!(Description::new("two\nlines").is_ok());
        assert!(Description::new("\u{1b}[2Jgone").is_err());
        assert!(Description::new("x".repeat(4096)).is_ok());
        assert!(Description::new("x".repeat(4097)).is_err());
    }

    proptest! {
        #[test]
        fn ids_are_short_and_printable(id in "\\PC{0,140}") {
            let fits = (1..=128).contains(&id.len()) && id.bytes().all(|b| (0x21..=0x7e).contains(&b));
            prop_assert_eq!(FederationId::new(&id).is_ok(), fits);
        }
    }
}
