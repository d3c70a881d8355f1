//! Edits of a `node.toml` that leave everything else as its owner wrote it.

use std::{ops::Range, path::Path};

use clap::Args as _;
use jurat_log::restore_text;
use jurat_server::Config;
use toml::de::{DeTable, DeValue};

use super::copying::{MAX_FILE_BYTES, read_small};
use crate::{Failure, names};

/// The variables that only say where a node's files are.
const PLACES: [&str; 7] = [
    "JURAT_KEY",
    "JURAT_GENESIS",
    "JURAT_DATA",
    "JURAT_WITNESS",
    "JURAT_MIRRORS",
    "JURAT_HTTP_CHECKPOINT_POLICY",
    "JURAT_OUTGOING_ROOTS",
];

/// Returns the settings that `jurat run` would take from variables, as lines for a shell or for systemd.
pub(crate) fn variables() -> String {
    let run = crate::node::run::Arguments::augment_args(clap::Command::new("run"));
    let line = |argument: &clap::Arg| {
        let name = argument.get_env()?.to_str().filter(|name| !PLACES.contains(name))?;
        let value = std::env::var(name).ok().filter(|value| !value.is_empty())?;
        Some(format!("{name}='{}'\n", value.replace('\'', r"'\''")))
    };
    run.get_arguments().filter_map(line).collect()
}

/// The text of a configuration. A key is named as in `http.listen`.
pub(crate) struct Settings(pub(crate) String);

impl Settings {
    pub(crate) fn read(dir: &Path) -> Result<Self, Failure> {
        let path = dir.join("node.toml");
        let missing =
            || Failure::Unreachable(format!("{} is missing: name a node's directory", names::shown(&path)));
        let bytes = read_small(&path, MAX_FILE_BYTES)?.ok_or_else(missing)?;
        Ok(Self(String::from_utf8_lossy(&restore_text(&bytes)).into_owned()))
    }

    /// Points all paths but that of the data into the configuration's own directory. `config` has the settings in force.
    pub(crate) fn localise(&mut self, config: &Config) -> Result<(), Failure> {
        // The first five have these names by default. The others may come from a variable alone.
        let parts = [
            ("key", "node.key", false),
            ("genesis", "genesis.json", false),
            ("council", "council.json", false),
            ("witness", "witness", false),
            ("mirrors", "mirrors", false),
            ("http.checkpoint_policy", "checkpoint.policy", config.http.checkpoint_policy.is_some()),
            ("outgoing.roots", "roots.pem", config.outgoing.roots.is_some()),
            ("publish.keys", "publish.keys", false),
        ];
        for (key, name, is_needed) in parts {
            if is_needed || self.span(key)?.is_some() {
                self.set(key, &format!("\"{name}\""))?;
            }
        }
        Ok(())
    }

    /// Gives a key the value that it has in another configuration, or removes its line if it has none there.
    pub(crate) fn adopt(&mut self, key: &str, other: &Self) -> Result<(), Failure> {
        if let Some(span) = other.span(key)? {
            return self.set(key, &other.0[span]);
        }
        if let Some(span) = self.span(key)? {
            let start = self.0[..span.start].rfind('\n').map_or(0, |end| end + 1);
            self.0.replace_range(start..span.end, "");
        }
        Ok(())
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), Failure> {
        if let Some(span) = self.span(key)? {
            self.0.replace_range(span, value);
            return Ok(());
        }
        match key.split_once('.') {
            Some((section, name)) if let Some(header) = self.header_end(section) => {
                self.0.insert_str(header, &format!("\n{name} = {value}"));
            }
            Some((section, name)) if self.span(section)?.is_none() => {
                self.0 += &format!("\n[{section}]\n{name} = {value}\n");
            }
            _ => self.0.insert_str(0, &format!("{key} = {value}\n")),
        }
        Ok(())
    }

    /// Returns the position after a section's header, if it has one.
    fn header_end(&self, section: &str) -> Option<usize> {
        let span = self.span(section).ok()??;
        self.0[span.clone()].starts_with('[').then_some(span.end)
    }

    fn span(&self, key: &str) -> Result<Option<Range<usize>>, Failure> {
        let file = DeValue::Table(DeTable::parse(&self.0).map_err(Failure::unreachable)?.into_inner());
        let found = key.split('.').try_fold((&file, 0..0), |(table, _), name| {
            table.get(name).map(|value| (value.get_ref(), value.span()))
        });
        Ok(found.map(|(_, span)| span))
    }
}

#[cfg(test)]
mod tests {
    use super::Settings;

    #[test]
    fn keys_are_replaced_added_and_removed() {
        let mut text =
            Settings("data = '/srv'\n[http] # mine\nlisten = 'a'\n[peer]\nannounce = 'b'\n".into());
        let other = Settings("name = 'n'\n[http]\nlisten = 'c'\nlimit = 1\n[log]\nlevel = 'd'\n".into());
        for key in ["name", "data", "http.listen", "http.limit", "peer.announce", "log.level"] {
            text.adopt(key, &other).unwrap();
        }
        assert_eq!(
            text.0,
            "name = 'n'\n\n[http]\nlimit = 1 # mine\nlisten = 'c'\n[peer]\n\n\n[log]\nlevel = 'd'\n"
        );
    }
}
