//! Changes to the user's file that keep its comments and its other settings.

use std::{fmt, path::Path};

use jurat_client::without_passwords;
use jurat_text::names;
use toml_edit::{Array, ArrayOfTables, DocumentMut, Item, Table, Value};

use super::{
    Defaults, pin,
    places::{self, Readers},
};
use crate::{
    Failure,
    shared::{
        files,
        toml_values::{self, text},
    },
};

/// The key of the tables with the further logs.
const LOGS: &str = "log";
/// The space before an item of a list.
const OWN_LINE: &str = "\n    ";

/// The text of `config.toml`: its top with the default log, and then one table for each other log.
pub(crate) struct ConfigText {
    /// The comments at the start, which stay there whichever key comes first.
    heading: String,
    document: DocumentMut,
}

/// A list of trusted signers.
#[derive(Clone, Copy)]
pub(crate) enum List {
    Keys,
    Federations,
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
        let text = String::from_utf8_lossy(&text);
        // This explains a mistake without repeating a value, which may be a secret.
        Defaults::parse(&text, path)?;
        Self::of(&text)
    }

    pub(crate) fn new() -> Self {
        let heading =
            "# Defaults of the jurat command. 'jurat use' shows them, and you can edit them here.\n";
        Self { heading: heading.into(), document: DocumentMut::new() }
    }

    fn of(text: &str) -> Result<Self, Failure> {
        let is_comment = |line: &&str| line.trim().is_empty() || line.trim_start().starts_with('#');
        let heading: String = text.split_inclusive('\n').take_while(is_comment).collect();
        let document = text[heading.len()..].parse::<DocumentMut>();
        Ok(Self { heading, document: document.map_err(|error| Failure::Usage(error.message().into()))? })
    }

    /// Returns the settings that this text has in the file at a path.
    pub(crate) fn parse(&self, path: &Path) -> Result<Defaults, Failure> {
        Defaults::parse(&self.to_string(), path)
    }

    /// Like [`parse`](Self::parse), but refuses a text whose further logs are inline tables.
    pub(crate) fn parse_to_edit(&self, path: &Path) -> Result<Defaults, Failure> {
        let defaults = self.parse(path)?;
        if self.document.get(LOGS).is_some_and(Item::is_value) && defaults.pins.len() > 1 {
            let shown = names::shown(path);
            return Err(Failure::Usage(format!(
                "{shown} can't be edited: write each further log below [[{LOGS}]]"
            )));
        }
        Ok(defaults)
    }

    /// Sets a key at the top of the file.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> Result<(), Failure> {
        toml_values::set(self.log(0)?, key, value.into());
        Ok(())
    }

    /// Turns a switch at the top of the file on, or removes it.
    pub(crate) fn switch(&mut self, key: &str, is_on: bool) {
        if is_on {
            toml_values::set(self.document.as_table_mut(), key, true.into());
        } else {
            self.document.remove(key);
        }
    }

    /// Adds an item to a list of the default log that lacks it, on a line of its own.
    pub(crate) fn add(&mut self, list: List, item: &str) -> Result<(), Failure> {
        self.add_empty(list);
        let items = self.list(0, list)?;
        if items.iter().any(|known| known.as_str() == Some(item)) {
            return Ok(());
        }
        if items.is_empty() && !text(Some(items.trailing())).contains('\n') {
            items.set_trailing_comma(true);
            items.set_trailing("\n");
        }
        items.insert_formatted(0, Value::from(item).decorated(OWN_LINE, ""));
        Ok(())
    }

    /// Gives the default log a list that it lacks.
    pub(crate) fn add_empty(&mut self, list: List) {
        self.document.entry(list.key()).or_insert(Array::new().into());
    }

    /// Removes the item at a place in a log's list. The list stays, even if it is empty.
    pub(crate) fn remove(&mut self, log: usize, list: List, place: usize) -> Result<(), Failure> {
        let items = self.list(log, list)?;
        let removed = items.remove(place);

        // A comment behind a comma counts as part of the next item, although it is about the one before.
        let around = [removed.decor().prefix(), removed.decor().suffix()].map(text).concat();
        if !around.contains('#') {
            return Ok(());
        }
        let before =
            |rest: &str| format!("{}\n{}", around.trim_end(), rest.strip_prefix('\n').unwrap_or(rest));
        match items.get_mut(place).map(Value::decor_mut) {
            Some(next) => next.set_prefix(before(text(next.prefix()))),
            None => items.set_trailing(before(text(Some(items.trailing())))),
        }
        Ok(())
    }

    /// Moves the default log below the others, and puts the one at a place in its stead, or else none.
    pub(crate) fn change_default(&mut self, log: Option<usize>) -> Result<(), Failure> {
        let mut former = Table::new();
        move_log(&mut self.document, &mut former);
        if let Some(log) = log {
            let mut chosen = self.log(log)?.clone();
            self.remove_log(log)?;
            keep_comments_of_header(&mut chosen);
            move_log(&mut chosen, &mut self.document);
        }
        self.further_logs()?.push(former);
        Ok(())
    }

    pub(crate) fn remove_log(&mut self, log: usize) -> Result<(), Failure> {
        match log.checked_sub(1) {
            Some(further) => _ = self.further_logs()?.remove(further),
            None => self.document.retain(|key, _| !pin::KEYS.contains(&key)),
        }
        Ok(())
    }

    /// Returns the table of the log at a place. The default log is the first.
    fn log(&mut self, log: usize) -> Result<&mut Table, Failure> {
        match log.checked_sub(1) {
            Some(further) => self.further_logs()?.get_mut(further).ok_or_else(|| malformed(LOGS)),
            None => Ok(&mut self.document),
        }
    }

    fn further_logs(&mut self) -> Result<&mut ArrayOfTables, Failure> {
        let logs = self.document.entry(LOGS).or_insert_with(toml_edit::array);
        logs.as_array_of_tables_mut().ok_or_else(|| malformed(LOGS))
    }

    fn list(&mut self, log: usize, list: List) -> Result<&mut Array, Failure> {
        self.log(log)?.get_mut(list.key()).and_then(Item::as_array_mut).ok_or_else(|| malformed(list.key()))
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
        let has_password = pins.iter().any(|pin| {
            pin.node.as_deref().is_some_and(|url| without_passwords(url) != url)
                || pin.proxy.as_deref().is_some_and(|proxy| proxy.contains('@'))
        });
        let readers = if has_password || !path.exists() { Readers::Owner } else { Readers::Usual };
        places::replace(path, text.as_bytes(), readers)
    }
}

impl fmt::Display for ConfigText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.heading.lines().try_for_each(|line| writeln!(f, "{line}"))?;
        self.document.fmt(f)
    }
}

/// Moves the settings that belong to a log, each with its comments.
fn move_log(from: &mut Table, to: &mut Table) {
    for (key, value) in pin::KEYS.iter().filter_map(|key| from.remove_entry(key)) {
        to.insert_formatted(&key, value);
    }
}

/// Gives the comments above and behind a table's header to its first key.
fn keep_comments_of_header(table: &mut Table) {
    let comments = [table.decor().prefix(), table.decor().suffix()].map(text).concat();
    if comments.contains('#')
        && let Some((mut key, _)) = table.iter_mut().next()
    {
        let prefix = format!("{}\n{}", comments.trim(), text(key.leaf_decor().prefix()));
        key.leaf_decor_mut().set_prefix(prefix);
    }
}

fn malformed(key: &str) -> Failure {
    Failure::Usage(format!("{key} in the configuration can't be edited: correct it by hand"))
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
            let mut text = ConfigText::of(TEXT).unwrap();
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
        let mut text = ConfigText::of(TEXT).unwrap();
        text.change_default(None).unwrap();
        text.set("council", "second").unwrap();
        assert_eq!(json(&text), json!({"attestor_key": "k", "council": "second", "log": [first]}));

        let mut text =
            ConfigText::of(&text.to_string().replace("[[log]]", "# above\n[[log]] # behind")).unwrap();
        text.change_default(Some(1)).unwrap();
        assert_eq!(json(&text)["log"], json!([{"council": "second"}]));
        assert!(text.to_string().contains("# above\n # behind\ncouncil = 'b'"), "{text}");
        text.remove_log(1).unwrap();
        assert_eq!(json(&text), json(&ConfigText::of(TEXT).unwrap()));
    }

    #[test]
    fn an_emptied_list_still_names_the_signers() {
        for order in [[0, 0], [1, 0]] {
            let mut text = ConfigText::of(TEXT).unwrap();
            text.change_default(None).unwrap();
            text.set("council", "second").unwrap();
            for place in order {
                text.remove(1, List::Keys, place).unwrap();
            }
            assert_eq!(json(&text)["log"][0]["trusted_keys"], json!([]));
            assert!(text.parse(Path::new("config.toml")).unwrap().names_signers);
        }
        assert!(
            !ConfigText::of("council = 'b'").unwrap().parse(Path::new("config.toml")).unwrap().names_signers
        );
    }
}
