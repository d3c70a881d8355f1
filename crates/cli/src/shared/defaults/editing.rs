//! Changes to the user's file that keep its comments and its other settings.

use std::{collections::BTreeMap, fmt, mem, path::Path};

use jurat_client::internal::without_passwords;
use serde::Deserialize;
use toml::{Spanned, Value};

use super::{
    Defaults, pin,
    places::{self, Readers},
};
use crate::{Failure, names, shared::files};

const LOG_HEADER: &str = "[[log]]";

/// The text of `config.toml`: its top with the default log, and then one section for each other log.
pub(crate) struct ConfigText(Vec<Section>);

/// Settings without tables, below a header.
#[derive(Default)]
struct Section {
    header: String,
    body: String,
}

/// A list of trusted signers.
#[derive(Clone, Copy)]
pub(crate) enum List {
    Keys,
    Federations,
}

/// The items of a section's lists, with their places in its text.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Items {
    trusted_keys: Vec<Spanned<String>>,
    trusted_federations: Vec<Spanned<String>>,
}

impl List {
    pub(super) const fn key(self) -> &'static str {
        match self {
            Self::Keys => "trusted_keys",
            Self::Federations => "trusted_federations",
        }
    }
}

impl ConfigText {
    pub(crate) fn read(path: &Path) -> Result<Self, Failure> {
        let text = files::read_text(path, super::MAX_BYTES, "configuration")?;
        Ok(Self::of(&String::from_utf8_lossy(&text)))
    }

    pub(crate) fn new() -> Self {
        Self::of("# Defaults of the jurat command. 'jurat use' shows them, and you can edit them here.\n")
    }

    fn of(text: &str) -> Self {
        let (mut sections, mut last) = (Vec::new(), Section::default());
        for line in text.split_inclusive('\n') {
            if line.trim_start().starts_with("[[") {
                sections.push(mem::replace(&mut last, Section { header: line.into(), body: String::new() }));
            } else {
                last.body += line;
            }
        }
        sections.push(last);
        Self(sections)
    }

    /// Returns the settings that this text has in the file at a path.
    pub(crate) fn parse(&self, path: &Path) -> Result<Defaults, Failure> {
        Defaults::parse(&self.to_string(), path)
    }

    /// Like [`parse`](Self::parse), but refuses a text in which the logs' places are not those of its sections.
    pub(crate) fn parse_to_edit(&self, path: &Path) -> Result<Defaults, Failure> {
        let defaults = self.parse(path)?;
        if defaults.pins.len() != self.0.len() {
            let shown = names::shown(path);
            return Err(Failure::Usage(format!(
                "{shown} can't be edited: write each further log below {LOG_HEADER}"
            )));
        }
        Ok(defaults)
    }

    /// Sets a key at the top of the file.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> Result<(), Failure> {
        let (top, setting) = (&mut self.0[0], format!("{key} = {}", quoted(value)));
        match top.find(key)? {
            Some((name, old)) => top.body.replace_range(name.span().start..old.span().end, &setting),
            None => top.append(&setting),
        }
        Ok(())
    }

    /// Adds an item to a list of the default log that lacks it, on a line of its own.
    pub(crate) fn add(&mut self, list: List, item: &str) -> Result<(), Failure> {
        let (top, line) = (&mut self.0[0], format!("\n    {},", quoted(item)));
        match top.find(list.key())? {
            Some((_, items)) => {
                if items.get_ref().as_array().is_some_and(|items| !items.contains(&item.into())) {
                    let start = items.span().start + 1;
                    let end = if top.body[start..].starts_with('\n') { "" } else { "\n    " };
                    top.body.insert_str(start, &(line + end));
                }
            }
            None => top.append(&format!("{} = [{line}\n]", list.key())),
        }
        Ok(())
    }

    /// Gives the default log a list that it lacks.
    pub(crate) fn add_empty(&mut self, list: List) {
        self.0[0].append(&format!("{} = []", list.key()));
    }

    /// Removes the item at a place in a log's list. The list stays, even if it is empty.
    pub(crate) fn remove(&mut self, log: usize, list: List, place: usize) -> Result<(), Failure> {
        let body = &mut self.0[log].body;
        let items: Items = toml::from_str(body).map_err(|error| malformed(&error))?;
        let item = match list {
            List::Keys => items.trusted_keys[place].span(),
            List::Federations => items.trusted_federations[place].span(),
        };

        // Comments may stand between an item and its comma.
        let mut rest = body[item.end..].trim_start();
        while rest.starts_with('#') {
            rest = rest.split_once('\n').unwrap_or_default().1.trim_start();
        }
        if rest.starts_with(',') {
            let comma = body.len() - rest.len();
            body.remove(comma);
        }
        let before = body[..item.start].trim_end_matches([' ', '\t']);
        let is_alone = before.ends_with('\n') && body[item.end..].starts_with('\n');
        let start = if is_alone { before.len() - 1 } else { item.start };
        body.replace_range(start..item.end, "");
        Ok(())
    }

    /// Moves the default log below the others, and puts the one at a place in its stead, or else none.
    pub(crate) fn change_default(&mut self, log: Option<usize>) -> Result<(), Failure> {
        let former = self.0[0].take_log()?;
        if let Some(log) = log {
            let chosen = self.0.remove(log);
            self.0[0].append(chosen.body.trim());
        }
        if let Some(last) = self.0.last_mut() {
            last.body = format!("{}\n\n", last.body.trim_end());
        }
        self.0.push(Section { header: format!("{LOG_HEADER}\n"), body: former });
        Ok(())
    }

    pub(crate) fn remove_log(&mut self, log: usize) -> Result<(), Failure> {
        if log == 0 {
            self.0[0].take_log()?;
        } else {
            self.0.remove(log);
        }
        Ok(())
    }

    /// Replaces the file. Only its owner can read a new one, or one with a password in a URL.
    pub(crate) fn write(&self, path: &Path) -> Result<(), Failure> {
        let text = self.to_string();
        if text.len() > super::MAX_BYTES {
            return Err(Failure::Usage(
                "the configuration has no room for so many keys: trust their federation".into(),
            ));
        }
        let pins = self.parse(path)?.pins;
        let has_password =
            pins.iter().filter_map(|pin| pin.node.as_deref()).any(|url| without_passwords(url) != url);
        let readers = if has_password || !path.exists() { Readers::Owner } else { Readers::Usual };
        places::replace(path, text.as_bytes(), readers)
    }
}

impl fmt::Display for ConfigText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|section| write!(f, "{}{}", section.header, section.body))
    }
}

impl Section {
    fn find(&self, key: &str) -> Result<Option<Setting>, Failure> {
        let all: BTreeMap<Spanned<String>, Spanned<Value>> =
            toml::from_str(&self.body).map_err(|error| malformed(&error))?;
        Ok(all.into_iter().find(|(name, _)| name.get_ref() == key))
    }

    /// Adds lines below the last ones that are not empty.
    fn append(&mut self, lines: &str) {
        let gap = if self.body.ends_with("\n\n") { "\n" } else { "" };
        self.body = format!("{}\n{lines}\n{gap}", self.body.trim_end());
    }

    /// Cuts out the settings that belong to a log, each with the comment at its end.
    fn take_log(&mut self) -> Result<String, Failure> {
        let mut taken = String::new();
        for key in pin::KEYS {
            let Some((name, value)) = self.find(key)? else { continue };
            let after = value.span().end;
            let end = self.body[after..].find('\n').map_or(self.body.len(), |length| after + length + 1);
            let setting: String = self.body.drain(name.span().start..end).collect();
            taken += &format!("{}\n", setting.trim_end());
        }
        Ok(taken)
    }
}

fn malformed(error: &toml::de::Error) -> Failure {
    Failure::Usage(error.message().into())
}

/// A key and its value, with their places in the text.
type Setting = (Spanned<String>, Spanned<Value>);

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    const TEXT: &str = "# é\n'node' = 'a' # one\ncouncil = 'b'\nattestor_key = 'k'\ntrusted_keys = ['c' # two\n, 'e']\nteam = 'd' # end";

    fn json(text: &ConfigText) -> Value {
        let text = text.to_string();
        assert!(["# é", "# one", "# two", "# end"].iter().all(|comment| text.contains(comment)), "{text}");
        toml::from_str(&text).unwrap()
    }

    proptest! {
        #[test]
        fn any_text_is_stored_and_the_rest_stays(value in "(?s).{2,20}") {
            let mut text = ConfigText::of(TEXT);
            for _ in 0..2 {
                text.set("node", &value).unwrap();
                text.set("new", &value).unwrap();
                text.add(List::Keys, &value).unwrap();
                text.add(List::Federations, &value).unwrap();
            }

            let expected = json!({
                "node": value, "new": value, "council": "b", "attestor_key": "k", "team": "d",
                "trusted_keys": [value, "c", "e"], "trusted_federations": [value],
            });
            prop_assert_eq!(json(&text), expected);
        }
    }

    #[test]
    fn a_log_takes_its_settings_along_and_leaves_the_key() {
        let first = json!({"node": "a", "council": "b", "team": "d", "trusted_keys": ["c", "e"]});
        let mut text = ConfigText::of(TEXT);
        text.change_default(None).unwrap();
        text.set("council", "second").unwrap();
        assert_eq!(json(&text), json!({"attestor_key": "k", "council": "second", "log": [first]}));

        let mut text = ConfigText::of(&text.to_string());
        text.change_default(Some(1)).unwrap();
        assert_eq!(json(&text)["log"], json!([{"council": "second"}]));
        text.remove_log(1).unwrap();
        assert_eq!(json(&text), json(&ConfigText::of(TEXT)));
    }

    #[test]
    fn an_emptied_list_still_names_the_signers() {
        for order in [[0, 0], [1, 0]] {
            let mut text = ConfigText::of(TEXT);
            text.change_default(None).unwrap();
            text.set("council", "second").unwrap();
            for place in order {
                text.remove(1, List::Keys, place).unwrap();
            }
            assert_eq!(json(&text)["log"][0]["trusted_keys"], json!([]));
            assert!(text.parse(Path::new("config.toml")).unwrap().names_signers);
        }
        assert!(!ConfigText::of("council = 'b'").parse(Path::new("config.toml")).unwrap().names_signers);
    }
}
