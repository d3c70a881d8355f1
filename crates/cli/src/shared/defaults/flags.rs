//! The flags that have a default. Each call takes what the user typed, and returns the value in force.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use jurat_trust::{FederationId, TeamId};

use crate::{
    Failure,
    shared::{context::Context, node_dir::NodeDir},
};

const NO_NODE: &str = "name a node with --node URL; 'jurat use URL' remembers a council and its node";
const NO_KEY: &str = "name your key with --key FILE; 'jurat use --key FILE' remembers it";
const NO_FEDERATION: &str = "say which federation you act for: --as FEDERATION, with its admin keys as --key";
const NODE_WITHOUT_FEDERATION: &str = "found no federation of this node, so name one with --as FEDERATION. A member votes \
    without one ('jurat status' lists the votes), but needs one for anything else: docs/registry.md, \"Who votes\"";

/// One value of `--node`: URLs, or a node's directory, which stands for its URL.
#[derive(Debug, Clone)]
pub(crate) struct TypedNode(String);

impl From<OsString> for TypedNode {
    fn from(typed: OsString) -> Self {
        Self(NodeDir::at(Path::new(&typed)).map_or_else(|| typed.to_string_lossy().into(), |dir| dir.url()))
    }
}

impl TypedNode {
    /// Joins the values of a repeated flag into the list that a client takes.
    pub(super) fn list(typed: &[Self]) -> Option<String> {
        let urls: Vec<_> = typed.iter().map(|node| node.0.as_str()).collect();
        (!urls.is_empty()).then(|| urls.join(","))
    }
}

impl Context {
    /// Returns the URLs of the command's nodes, separated by commas, if it has any.
    pub(crate) fn nodes_if_any(&self, typed: &[TypedNode]) -> Option<String> {
        TypedNode::list(typed).or_else(|| self.invocation().default_nodes.clone())
    }

    /// Like [`nodes_if_any`](Self::nodes_if_any), for a command that can't work without a node.
    pub(crate) fn nodes(&self, typed: &[TypedNode]) -> Result<String, Failure> {
        self.nodes_if_any(typed).ok_or_else(|| Failure::Usage(NO_NODE.into()))
    }

    /// Like [`nodes`](Self::nodes), for a command that asks each node itself.
    pub(crate) fn each_node(&self, typed: &[TypedNode]) -> Result<Vec<String>, Failure> {
        if typed.is_empty() {
            return Ok(vec![self.nodes(typed)?]);
        }
        Ok(typed.iter().map(|node| node.0.clone()).collect())
    }

    /// Returns the file of the key that signs attestations.
    pub(crate) fn attestor_key<'a>(&'a self, typed: Option<&'a PathBuf>) -> Result<&'a Path, Failure> {
        let key = typed.or(self.settings().attestor_key.as_ref());
        key.map(PathBuf::as_path).ok_or_else(|| Failure::Usage(NO_KEY.into()))
    }

    /// Returns the federation for which the user acts, if one is known. That of a typed node's directory goes before the default.
    pub(crate) fn federation_if_any<'a>(
        &'a self,
        typed: Option<&'a FederationId>,
    ) -> Result<Option<&'a FederationId>, Failure> {
        if typed.is_some() {
            return Ok(typed);
        }
        let invocation = self.invocation();
        let find = || {
            let mut dirs = invocation.node_dirs.iter().filter_map(|dir| NodeDir::at(dir));
            let implied = dirs.find_map(|dir| dir.federation(invocation.nodes.as_deref()));
            let id = implied.or_else(|| self.settings().federation.clone());
            id.map(|id| FederationId::new(&id).map_err(|error| bad_default("--as", &id, &error))).transpose()
        };
        invocation.default_federation.get_or_init(find).as_ref().map(Option::as_ref).map_err(Failure::clone)
    }

    /// Like [`federation_if_any`](Self::federation_if_any), for a command that needs one.
    pub(crate) fn federation<'a>(
        &'a self,
        typed: Option<&'a FederationId>,
    ) -> Result<&'a FederationId, Failure> {
        let has_node = !self.invocation().node_dirs.is_empty();
        let missing = if has_node { NODE_WITHOUT_FEDERATION } else { NO_FEDERATION };
        self.federation_if_any(typed)?.ok_or_else(|| Failure::Usage(missing.into()))
    }

    /// Stops a command that needs a federation and has none, before it sends or asks for anything.
    pub(crate) fn check_federation(&self) -> Result<(), Failure> {
        if self.invocation().lacks_federation { self.federation(None).map(drop) } else { Ok(()) }
    }

    /// Returns the team that signs a proposal or an answer, if one is known.
    pub(crate) fn team(&self, typed: Option<&TeamId>) -> Result<Option<TeamId>, Failure> {
        let Some(id) = self.settings().team.as_ref().filter(|_| typed.is_none()) else {
            return Ok(typed.cloned());
        };
        TeamId::new(id).map(Some).map_err(|error| bad_default("--team", id, &error))
    }
}

fn bad_default(flag: &str, value: &str, reason: &dyn std::fmt::Display) -> Failure {
    Failure::Usage(format!("the default for {flag}, {value:?}, is not valid: {reason}"))
}

#[cfg(test)]
mod tests {
    use jurat_client::KnownNodes;

    use super::*;
    use crate::shared::defaults::{Defaults, Invocation};

    fn with_defaults(federation: &str, team: &str) -> Context {
        let defaults = Defaults {
            attestor_key: Some("default.key".into()),
            federation: Some(federation.into()),
            team: Some(team.into()),
            ..Defaults::default()
        };
        let invocation = Invocation { default_nodes: Some("NODE".into()), ..Invocation::default() };
        Context::new(defaults, invocation, KnownNodes::default())
    }

    #[test]
    fn a_typed_value_goes_before_the_default() {
        let context = with_defaults("fed:lab", "board");
        let nodes = ["A", "B"].map(|url| TypedNode(url.into()));
        assert_eq!([context.nodes(&[]), context.nodes(&nodes)], [Ok("NODE".into()), Ok("A,B".into())]);
        assert_eq!(context.each_node(&[]).unwrap(), ["NODE"]);
        assert_eq!(context.each_node(&nodes).unwrap(), ["A", "B"]);

        assert_eq!(context.attestor_key(None), Ok(Path::new("default.key")));
        assert_eq!(context.attestor_key(Some(&"own.key".into())), Ok(Path::new("own.key")));

        let [lab, paper] = ["fed:lab", "fed:paper"].map(|id| FederationId::new(id).unwrap());
        assert_eq!([context.federation(None), context.federation(Some(&paper))], [Ok(&lab), Ok(&paper)]);
        let [board, desk] = ["board", "desk"].map(|id| TeamId::new(id).unwrap());
        assert_eq!([context.team(None), context.team(Some(&desk))], [Ok(Some(board)), Ok(Some(desk))]);
    }

    #[test]
    fn a_missing_or_malformed_default_is_a_usage_error_that_names_the_flag() {
        let (none, malformed) = (Context::default(), with_defaults("", ""));
        for (failure, flag) in [
            (none.nodes(&[]).unwrap_err(), "--node"),
            (none.attestor_key(None).unwrap_err(), "--key"),
            (none.federation(None).unwrap_err(), "--as"),
            (malformed.federation(None).unwrap_err(), "--as"),
            (malformed.team(None).unwrap_err(), "--team"),
        ] {
            assert!(matches!(&failure, Failure::Usage(message) if message.contains(flag)), "{failure:?}");
        }
    }
}
