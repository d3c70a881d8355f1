//! Edits of a `node.toml` that leave everything else as its owner wrote it.

use std::{collections::BTreeMap, fmt, path::Path};

use jurat_config::{
    Config,
    layout::{self, Transfer},
};
use jurat_text::names;
use toml_edit::{DocumentMut, Item, Key, TableLike, Value};

use crate::{
    Failure,
    shared::{files, toml_values},
};

/// Maximum size of the file, in bytes.
const MAX_BYTES: usize = 16 << 20;

/// The text of a configuration. A key is named as in `http.listen`.
pub(crate) struct Settings(DocumentMut);

impl Settings {
    pub(crate) fn read(dir: &Path) -> Result<Self, Failure> {
        let path = dir.join(layout::SETTINGS);
        let shown = names::shown(&path);
        if !path.is_file() && path.try_exists().is_ok() {
            return Err(Failure::NotFound(format!("{shown} is missing: name a node's directory")));
        }
        let text = files::read_text(&path, MAX_BYTES, "configuration")?;
        Self::parse(&String::from_utf8_lossy(&text)).map_err(|failure| failure.about(&shown))
    }

    fn parse(text: &str) -> Result<Self, Failure> {
        text.parse().map(Self).map_err(|error| Failure::Local(error.message().into()))
    }

    pub(crate) fn write(&self, dir: &Path) -> Result<(), Failure> {
        Ok(files::write_whole(&dir.join(layout::SETTINGS), self.to_string().as_bytes())?)
    }

    pub(crate) fn set(&mut self, key: &str, value: impl Into<Value>) -> Result<(), Failure> {
        let (section, name) = key.rsplit_once('.').unwrap_or(("", key));
        toml_values::set(self.section(section)?, name, value.into());
        Ok(())
    }

    /// Puts a comment above a key outside the sections, unless it has one.
    pub(crate) fn explain(&mut self, key: &str, comment: &str) {
        if let Some(mut key) = self.0.key_mut(key)
            && !toml_values::text(key.leaf_decor().prefix()).contains('#')
        {
            key.leaf_decor_mut().set_prefix(format!("# {comment}\n"));
        }
    }

    /// Replaces the addresses of the other members.
    pub(crate) fn set_addresses(&mut self, others: &BTreeMap<&str, String>) -> Result<(), Failure> {
        let table = self.section("peer.addresses")?;
        let listed: Vec<String> = table.iter().map(|(name, _)| name.into()).collect();
        for name in listed.iter().filter(|name| !others.contains_key(name.as_str())) {
            table.remove(name);
        }
        for (name, address) in others {
            if table.contains_key(name) {
                toml_values::set(table, name, address.into());
            } else {
                // Names are quoted as in a new node's file, whether or not they have dots.
                let key: Key = Value::from(*name).to_string().parse().map_err(Failure::internal)?;
                table.entry_format(&key).or_insert(address.into());
            }
        }
        Ok(())
    }

    /// Points the paths of all files that a backup takes into its own directory. `config` has the settings in force.
    pub(crate) fn localise(&mut self, config: &Config) -> Result<(), Failure> {
        for (setting, file) in layout::named_files().filter(|(_, file)| file.backup != Transfer::No) {
            let is_default = setting.has_default() && self.get(setting.key()).is_none();
            if setting.get(config).is_some() && !is_default {
                self.set(setting.key(), file.name)?;
            }
        }
        Ok(())
    }

    /// Gives a key the value that it has in another configuration, or removes it if it has none there.
    pub(crate) fn adopt(&mut self, key: &str, other: &Self) -> Result<(), Failure> {
        if let Some(value) = other.get(key) {
            return self.set(key, value.clone().decorated(" ", ""));
        }
        if self.get(key).is_some() {
            let (section, name) = key.rsplit_once('.').unwrap_or(("", key));
            self.section(section)?.remove(name);
        }
        Ok(())
    }

    fn get(&self, key: &str) -> Option<&Value> {
        key.split('.').try_fold(self.0.as_item(), |table, name| table.get(name))?.as_value()
    }

    /// Returns a section, which is added if it is missing. The top of the file has the empty name.
    fn section(&mut self, section: &str) -> Result<&mut dyn TableLike, Failure> {
        let malformed = || Failure::Local(format!("{section} in node.toml is not a table"));
        let mut item = self.0.as_item_mut();
        for name in section.split_terminator('.') {
            let empty = if item.is_inline_table() {
                Item::from(toml_edit::InlineTable::new())
            } else {
                toml_edit::table()
            };
            item = item.as_table_like_mut().ok_or_else(malformed)?.entry(name).or_insert(empty);
        }
        item.as_table_like_mut().ok_or_else(malformed)
    }
}

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_replaced_added_and_removed() {
        let own = "data = '/srv'\n[http] # mine\n# above\nlisten = 'a' # behind\n[peer]\nannounce = 'b'\n";
        let mut text = Settings::parse(own).unwrap();
        let other =
            Settings::parse("name = 'n'\n[http]\nlisten = 'c'\nlimit = 1\n[log]\nlevel = 'd'\n").unwrap();
        for key in ["name", "data", "http.listen", "http.limit", "peer.announce", "log.level"] {
            text.adopt(key, &other).unwrap();
        }
        assert_eq!(
            text.to_string(),
            "name = 'n'\n[http] # mine\n# above\nlisten = 'c' # behind\nlimit = 1\n[peer]\n\n[log]\nlevel = 'd'\n"
        );
    }

    #[test]
    fn addresses_are_replaced_however_their_table_is_written() {
        let expected: toml::Table = toml::from_str("peer.addresses.'lab.example' = 'new'").unwrap();
        for text in [
            "[peer] # mine",
            "peer = {} # mine",
            "[peer]\naddresses = { gone = 'a' } # mine",
            "peer.addresses.'lab.example' = 'old' # mine",
            "[peer.addresses]\ngone = 'a'\n# mine\n'lab.example' = 'old'",
        ] {
            let mut settings = Settings::parse(text).unwrap();
            settings.set_addresses(&BTreeMap::from([("lab.example", "new".into())])).unwrap();
            let edited = settings.to_string();
            assert_eq!(toml::from_str::<toml::Table>(&edited).unwrap(), expected);
            assert!(edited.contains("# mine"), "{edited}");
        }
    }
}
