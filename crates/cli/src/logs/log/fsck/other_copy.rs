//! Other copies of a node's log, reached as the node would reach them: with its proxy and its root certificates.

use std::io;

use jurat_client::outgoing::Outgoing;
use jurat_config::Config;
use jurat_log::Fetch;
use jurat_server::{Getter, Source};
use tokio::runtime::Runtime;

use crate::{Failure, shared::node_dir::NodeDir};

/// A server or directory with the log's tiles.
pub(super) struct OtherCopy<'a> {
    place: Source,
    getter: Getter,
    runtime: &'a Runtime,
}

impl<'a> OtherCopy<'a> {
    pub(super) fn new(from: &str, config: &Config, runtime: &'a Runtime) -> Result<Self, Failure> {
        let mut place = Source::new(from).map_err(|error| Failure::Usage(error.to_string()))?;
        if let Source::Directory(dir) = &mut place
            && NodeDir::exists(dir)
        {
            *dir = NodeDir::as_last_run(dir)?.config.data.join("log");
        }
        let timeout = config.mirror.timeout();
        let outgoing = Outgoing::new(&config.outgoing.of_client(), timeout).map_err(Failure::local)?;
        Ok(Self { place, getter: Getter::new(outgoing, timeout), runtime })
    }
}

impl Fetch for OtherCopy<'_> {
    type Error = io::Error;

    fn fetch(&mut self, path: &str, limit: usize) -> io::Result<Option<Vec<u8>>> {
        let got = self.runtime.block_on(self.getter.get(&self.place, path, limit));
        got.map_err(|failure| io::Error::other(format!("{path}: {}", failure.error)))
    }
}
