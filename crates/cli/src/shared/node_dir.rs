//! The one way in which commands open a node's directory, and the facts that follow from it.

mod overrides;
mod settings;

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

use jurat_api::status_json::Status;
use jurat_config::{Config, LastRun, Restored, layout};
use jurat_council::CouncilHistory;
use jurat_crypto::{KeyUse, VerifyingKey};
use jurat_server::{Needs, Position, Safeguards};
use jurat_store::{DataDir, ScratchFs, StdFs, Vfs as _};
use jurat_text::names;

pub(crate) use self::{
    overrides::{Overrides, variables},
    settings::Settings,
};
use crate::{
    Failure,
    shared::{client::Client, history::read_history, output::Output, registry::OpenRegistry},
};

const TIMEOUT: Duration = Duration::from_secs(10);
/// Time limit for the status of a node, which may be stopped.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// The directory of a member or a follower, or a backup.
#[derive(Clone)]
pub(crate) struct NodeDir {
    pub(crate) path: PathBuf,
    pub(crate) config: Config,
}

impl NodeDir {
    /// Returns true if a directory is a node's or a backup.
    pub(crate) fn exists(path: &Path) -> bool {
        path.join(layout::SETTINGS).exists()
    }

    /// Reads `node.toml` alone.
    #[expect(clippy::disallowed_methods, reason = "all other ways to open a directory build on this one")]
    pub(crate) fn as_written(path: &Path) -> Result<Self, Failure> {
        let config = Config::read(path).map_err(Failure::local)?;
        Ok(Self { path: path.into(), config })
    }

    /// Opens a node to which this shell's variables may not belong, such as a source or a successor.
    pub(crate) fn as_last_run(path: &Path) -> Result<Self, Failure> {
        let node = Self::as_written(path)?;
        let record = node.last_run()?;
        Ok(node.at_places_of(record.as_ref()))
    }

    /// Opens the node that a command works on. A backup has gathered its files, so it is read as written.
    pub(crate) fn in_force(path: &Path) -> Result<Self, Failure> {
        let node = Self::as_written(path)?;
        if node.is_backup() {
            return Ok(node);
        }
        // Variables say where the next start will look, but can't move the files of a running node.
        match node.last_run()? {
            Some(record) if record.is_running() => {
                Ok(node.with_fitting_variables().at_places_of(Some(&record)))
            }
            record => node.at_places_of(record.as_ref()).with_variables(),
        }
    }

    /// Like [`in_force`](Self::in_force), but fails if the node answers although nobody uses this data. It has then been
    /// unable to record its places, and work on these files would have no effect.
    pub(crate) fn confirmed(path: &Path) -> Result<Self, Failure> {
        let node = Self::in_force(path)?;
        let record = Self::as_written(path)?.last_run()?;
        if node.is_backup() || record.as_ref().is_some_and(LastRun::is_running) {
            return Ok(node);
        }
        let is_unlocked =
            || matches!(ScratchFs::default().try_lock(&node.config.data.join("lock")), Ok(Some(_)));
        if node.status().is_some() && is_unlocked() {
            return Err(Failure::Local(format!(
                "the node runs, but not with the data in {}: name its own directory, or set JURAT_DATA and the other \
                 variables to the places that 'jurat run' was given",
                names::shown(&node.config.data)
            )));
        }
        if record.is_some() && matches!(node.config.data.try_exists(), Ok(false)) {
            Output::new(false).complain(&format!(
                "warning: the node has run, but {} is missing: if its files have moved, repeat this with their places in \
                 JURAT_ variables",
                names::shown(&node.config.data)
            ));
        }
        Ok(node)
    }

    /// Opens a path that may or may not be a node's directory, [as it last ran](Self::as_last_run).
    pub(crate) fn at(path: &Path) -> Option<Self> {
        if path.is_dir() { Self::as_last_run(path).ok() } else { None }
    }

    /// Finds a file of a node that may be somebody else's. This shell's variables count only if it is missing otherwise.
    pub(crate) fn locate(path: &Path, file: fn(Config) -> PathBuf) -> Result<PathBuf, Failure> {
        let recorded = file(Self::as_last_run(path)?.config);
        Ok(if recorded.exists() { recorded } else { file(Self::in_force(path)?.config) })
    }

    pub(crate) fn with(mut self, overrides: &Overrides) -> Result<Self, Failure> {
        overrides.apply(&mut self.config)?;
        Ok(self)
    }

    pub(crate) fn with_variables(self) -> Result<Self, Failure> {
        self.with(&Overrides::of_environment()?)
    }

    /// Ignores variables with which this node couldn't start, since they must be another's.
    fn with_fitting_variables(&self) -> Self {
        self.clone().with_variables().unwrap_or_else(|_| self.clone())
    }

    fn at_places_of(mut self, record: Option<&LastRun>) -> Self {
        if let Some(record) = record {
            record.apply(&self.path, &mut self.config);
        }
        self
    }

    fn is_backup(&self) -> bool {
        Restored::of(&self.config).is_some()
    }

    /// Returns the record of the node's present or last run.
    pub(crate) fn last_run(&self) -> Result<Option<LastRun>, Failure> {
        // A backup that was copied over the lost node's directory has that node's record beside it.
        if self.is_backup() {
            return Ok(None);
        }
        let unreadable = |folder: &Path, error| {
            let path = names::shown(&folder.join(layout::LAST_RUN));
            Failure::Local(format!("can't read {path}: {error}; restart the node, or remove that file"))
        };
        let record = LastRun::read(&self.path).map_err(|error| unreadable(&self.path, error))?;
        if record.as_ref().is_some_and(LastRun::is_running) {
            return Ok(record);
        }
        let data = self.clone().at_places_of(record.as_ref()).with_fitting_variables().config.data;
        let in_data = LastRun::read_in_data(&self.path, &data).map_err(|error| unreadable(&data, error))?;
        Ok(in_data.or(record))
    }

    /// Returns true if the node has locked the record of its run.
    pub(crate) fn is_running(&self) -> bool {
        matches!(self.last_run(), Ok(Some(record)) if record.is_running())
    }

    /// Returns the node's relation to its log, if it has a history. Before its first start, only its name tells.
    pub(crate) fn position(&self) -> Option<Position> {
        if self.config.follow.is_some() {
            return Some(Position::Follower);
        }
        let history = self.history()?;
        let seat = match self.owner_of_data() {
            Some(link) => history.seat_with_link(&link),
            None => history.seats().filter(|seat| seat.member.name == self.config.name).last(),
        };
        Some(Position::of_seat(&history, seat))
    }

    /// Returns the node's safeguards, if it has a position.
    pub(crate) fn safeguards(&self) -> Option<Safeguards<'_>> {
        let position = self.position()?;
        Some(Safeguards { dir: &self.path, config: &self.config, needs: Needs::of(&self.config), position })
    }

    /// Returns the path of one of the node's files, or `None` if its setting is absent.
    pub(crate) fn path_of(&self, file: &layout::NodeFile) -> Option<PathBuf> {
        file.path(&self.path, &self.config)
    }

    /// Returns the node's status, unless it doesn't answer or another node has its port.
    pub(crate) fn status(&self) -> Option<Status> {
        let client = Client::new(&self.url(), PROBE_TIMEOUT).ok()?.alone();
        let answer = crate::runtime().ok()?.block_on(client.get("/status")).ok()?;
        let status: Status = serde_json::from_slice(&answer).ok()?;
        let has_our_log = match &self.config.follow {
            Some(origin) => status.origin == *origin,
            None => status.network == Some(self.config.read_genesis().ok()?.network().to_string()),
        };
        (has_our_log && status.name == self.config.name.as_str()).then_some(status)
    }

    pub(crate) fn url(&self) -> String {
        local_url(&self.config)
    }

    /// Returns the history in a member's files.
    pub(crate) fn history(&self) -> Option<CouncilHistory> {
        read_history(&self.config.council).or_else(|_| read_history(&self.config.genesis)).ok()
    }

    /// Returns the federation that holds the node's link key. The genesis names that of a founder, and `node` is asked
    /// for any other. A false answer gains nothing, since the key can sign for no other federation.
    pub(crate) fn federation(&self, node: Option<&str>) -> Option<String> {
        let key = self.link_key()?;
        let founders = self.config.read_genesis().ok().and_then(|genesis| genesis.registry().ok());
        let holder =
            founders.and_then(|registry| registry.key_report(&(&key).into()).federation).or_else(|| {
                OpenRegistry::Node(Client::new(node?, TIMEOUT).ok()?).key(&key).ok()?.answer.federation
            });
        Some(holder?.id.to_string())
    }

    /// Returns the public link key with which the node has run. It needs neither the seed nor its passphrase.
    pub(crate) fn owner_of_data(&self) -> Option<VerifyingKey> {
        Some(*DataDir::owner(&StdFs, &self.config.data)?.key())
    }

    /// Returns the public link key. That of a sealed seed is looked up by name, so that no passphrase is needed.
    fn link_key(&self) -> Option<VerifyingKey> {
        if let Ok(seed) = self.config.read_seed(None) {
            return Some(seed.signing_key(KeyUse::Link).verifying_key());
        }
        let history = self.history()?;
        let seats = history.seats().filter(|seat| seat.member.name == self.config.name);
        seats.last().map(|seat| *seat.member.link.key())
    }
}

/// Returns the URL at which a node is reached from its own machine.
pub(crate) fn local_url(config: &Config) -> String {
    format!("http://{}", local_address(config))
}

/// Returns the HTTP address at which a node is reached from its own machine.
pub(crate) fn local_address(config: &Config) -> SocketAddr {
    let mut address = config.http.listen;
    match address.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
}
