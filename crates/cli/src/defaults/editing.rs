//! Changes to the user's file that keep its comments and its other settings.

use std::{collections::BTreeMap, io::Write, path::Path};

use tempfile::NamedTempFile;
use toml::{Spanned, Value};

use crate::{Failure, files};

/// The text of `config.toml`, which has no tables.
pub(crate) struct ConfigText(pub(super) String);

impl ConfigText {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let text = files::read_text(path, super::MAX_BYTES, "configuration")?;
        Ok(Self(String::from_utf8_lossy(&text).into_owned()))
    }

    pub(crate) fn new() -> Self {
        Self("# Defaults of the jurat command. 'jurat use' shows them, and you can edit them here.\n".into())
    }

    /// Sets a key, or removes it.
    pub(crate) fn set(&mut self, key: &str, value: Option<&str>) -> Result<(), Failure> {
        let setting = value.map(|value| format!("{key} = {}", quoted(value)));
        match (self.find(key)?, setting) {
            (Some((name, old)), setting) => {
                self.0.replace_range(name.span().start..old.span().end, &setting.unwrap_or_default());
            }
            (None, Some(setting)) => self.append(&setting),
            (None, None) => {}
        }
        Ok(())
    }

    /// Adds an item to a list that lacks it, on a line of its own.
    pub(crate) fn add(&mut self, key: &str, item: &str) -> Result<(), Failure> {
        let line = format!("\n    {},", quoted(item));
        match self.find(key)? {
            Some((_, list)) => {
                if list.get_ref().as_array().is_some_and(|items| !items.contains(&item.into())) {
                    let start = list.span().start + 1;
                    let end = if self.0[start..].starts_with('\n') { "" } else { "\n    " };
                    self.0.insert_str(start, &(line + end));
                }
            }
            None => self.append(&format!("{key} = [{line}\n]")),
        }
        Ok(())
    }

    /// Replaces the file, or the target of a link. Only its owner can read it, since a URL may have a password.
    pub(crate) fn write(&self, path: &Path) -> Result<(), Failure> {
        if self.0.len() > super::MAX_BYTES {
            return Err(Failure::Usage(
                "the configuration has no room for so many keys: trust their federation".into(),
            ));
        }
        let target = path.canonicalize().unwrap_or_else(|_| path.into());
        let written =
            NamedTempFile::with_prefix_in(".jurat-", files::directory_of(&target)).and_then(|mut file| {
                file.write_all(self.0.as_bytes())?;
                file.as_file().sync_all()?;
                file.persist(&target).map(drop).map_err(Into::into)
            });
        written.map_err(|error| files::unwritable(path, &error))
    }

    fn find(&self, key: &str) -> Result<Option<Setting>, Failure> {
        let all: BTreeMap<Spanned<String>, Spanned<Value>> =
            toml::from_str(&self.0).map_err(|error| Failure::Usage(error.message().into()))?;
        Ok(all.into_iter().find(|(name, _)| name.get_ref() == key))
    }

    fn append(&mut self, setting: &str) {
        self.0 = format!("{}\n{setting}\n", self.0.trim_end());
    }
}

/// A key and its value, with their places in the text.
type Setting = (Spanned<String>, Spanned<Value>);

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_text_is_stored_and_the_rest_stays(value in "(?s).{2,20}") {
            let mut text = ConfigText("# é\n'node' = 'a' # one\ngone = 'b'\nlist = ['c' # two\n]\nteam = 'd' # end".into());
            text.set("gone", None).unwrap();
            for _ in 0..2 {
                text.set("node", Some(&value)).unwrap();
                text.set("new", Some(&value)).unwrap();
                text.add("list", &value).unwrap();
                text.add("more", &value).unwrap();
            }

            let expected = serde_json::json!({"node": value, "new": value, "list": [value, "c"], "more": [value], "team": "d"});
            prop_assert_eq!(toml::from_str::<serde_json::Value>(&text.0).unwrap(), expected);
            prop_assert!(["# é", "# one", "# two", "# end"].iter().all(|comment| text.0.contains(comment)));
        }
    }
}
