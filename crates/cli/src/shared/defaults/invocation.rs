//! The facts about a command line that decide how the pins apply.

use std::{ffi::OsStr, path::PathBuf, sync::OnceLock};

use jurat_client::Servers;
use jurat_trust::FederationId;

use crate::{
    Failure,
    shared::needs::{Access, Needs},
};

/// The way in which a command got its nodes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Naming {
    /// It has no `--node`.
    #[default]
    Absent,
    /// The user typed their URLs or directories.
    Typed,
    /// They are those of the default log.
    Remembered,
    /// They are in `JURAT_NODE`.
    Variable,
    /// They follow from a node's directory that was typed as `--key`.
    Implied,
}

/// A command as it was typed, with the defaults that apply to it.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact about the flags")]
pub(crate) struct Invocation {
    pub(crate) needs: Needs,
    /// The URLs of its nodes, separated by commas, unless the command consults the pins itself or not at all.
    pub(crate) nodes: Option<String>,
    /// The nodes that stand in for a missing `--node`.
    pub(crate) default_nodes: Option<String>,
    /// True if the command can't work without a federation, and none was typed.
    pub(super) lacks_federation: bool,
    /// The federation that stands in for a missing `--as`. A node may have to be asked, so it is found on first use.
    pub(super) default_federation: OnceLock<Result<Option<FederationId>, Failure>>,
    pub(crate) naming: Naming,
    /// The nodes' directories that were typed as `--key` or `--node`.
    pub(crate) node_dirs: Vec<PathBuf>,
    /// True if `--council` or `--policy` was typed.
    pub(crate) names_anchor: bool,
    /// True if the command checks its node against that anchor, in place of a pin.
    pub(crate) overrides_pin: bool,
    /// True if the source was typed as `--log`, and not by its alias `--node`.
    pub(crate) names_copy: bool,
    /// The typed `--proxy`.
    pub(crate) proxy: Option<String>,
    /// True if `--insecure-http` was typed.
    pub(crate) is_insecure: bool,
}

impl Invocation {
    /// Returns true if a source is the value of `--node`, or the first node in it.
    pub(crate) fn goes_to(&self, source: &OsStr) -> bool {
        let is_first = |nodes| Servers::parse(nodes).is_ok_and(|nodes| source == nodes.preferred());
        self.nodes.as_deref().is_some_and(|nodes| source == nodes || is_first(nodes))
    }

    /// Returns true if the command publishes something at a source. Without `--node`, its anchor has named the source.
    pub(crate) fn writes_to(&self, source: &OsStr) -> bool {
        // A command that also works offline only asks its node for advice.
        let writes = self.needs.access == Access::Writes && !self.needs.works_offline;
        writes && (self.nodes.is_none() || self.goes_to(source))
    }
}
