//! A network for each node: a namespace with one end of a cable, whose other end is in a bridge.
//!
//! Clients are at the bridge and reach every node at any time; only the connections between nodes are cut and
//! degraded.

use std::{
    net::{IpAddr, Ipv4Addr},
    process::Command,
};

use crate::council::Place;

/// Address of the bridge in the nodes' network.
const BRIDGE: &str = "10.77.0.254/24";
/// A hardware address that nobody has: everything sent to it is lost.
const NOBODY: &str = "02:00:00:00:00:00";

/// The networks of a council. They disappear with the run's own namespaces.
#[derive(Debug)]
pub struct Network {
    members: usize,
    has_netem: bool,
}

impl Network {
    /// Builds the networks. This requires a network and a mount namespace of the run's own.
    #[must_use]
    pub fn build(members: usize) -> Self {
        // `ip` stores the names of namespaces there; these must stay within the run.
        tool("mount", "-t tmpfs tmpfs /var/run");
        ip("link set lo up");
        ip("link add name hub type bridge");
        ip(&format!("addr add {BRIDGE} dev hub"));
        ip("link set hub up");
        for member in 0..members {
            let (name, address) = (name(member), address(member));
            ip(&format!("netns add {name}"));
            ip(&format!("link add name port-{member} type veth peer name eth0 netns {name}"));
            ip(&format!("link set port-{member} master hub up"));
            ip(&format!("-n {name} link set lo up"));
            ip(&format!("-n {name} addr add {address}/24 dev eth0"));
            ip(&format!("-n {name} link set eth0 up"));
        }
        let mut network = Self { members, has_netem: true };
        network.has_netem = try_tool("tc", &network.thin_line(0)).is_ok();
        network.heal();
        network
    }

    /// Returns the places of the members' nodes.
    #[must_use]
    pub fn places(&self) -> Vec<Place> {
        let place = |member| Place {
            address: IpAddr::V4(address(member)),
            under: vec!["nsenter".into(), format!("--net=/var/run/netns/{}", name(member))],
        };
        (0..self.members).map(place).collect()
    }

    /// Returns true if the kernel can delay and lose single packets.
    pub(super) const fn has_netem(&self) -> bool {
        self.has_netem
    }

    /// Makes everything that one node sends to another disappear from now on, but not the other direction.
    #[expect(clippy::unused_self, reason = "only a network that was built can be cut")]
    pub(super) fn cut(&self, from: usize, to: usize) {
        let (from, to) = (name(from), address(to));
        // This neighbour entry can't be corrected by an answer. It is silent, like a broken cable: the sender
        // would be told of a missing route.
        ip(&format!("-n {from} neigh replace {to} lladdr {NOBODY} dev eth0 nud permanent"));
    }

    /// Delays and loses the messages of a node: packet by packet if the kernel can do that, or else by a line
    /// so slow that packets queue and overflow.
    pub(super) fn make_thin(&self, member: usize) {
        tool("tc", &self.thin_line(member));
    }

    fn thin_line(&self, member: usize) -> String {
        let how = if self.has_netem {
            "netem delay 40ms 20ms loss 3%"
        } else {
            "tbf rate 1mbit burst 8kb latency 200ms"
        };
        format!("-n {} qdisc replace dev eth0 root {how}", name(member))
    }

    /// Undoes all cuts and degraded lines.
    pub(super) fn heal(&self) {
        for member in 0..self.members {
            ip(&format!("-n {} neigh flush nud permanent dev eth0", name(member)));
            // This fails if there is nothing to undo.
            let _ = try_tool("tc", &format!("-n {} qdisc del dev eth0 root", name(member)));
        }
    }
}

fn name(member: usize) -> String {
    format!("node-{}", member + 1)
}

fn address(member: usize) -> Ipv4Addr {
    Ipv4Addr::new(10, 77, 0, u8::try_from(member + 1).expect("few members"))
}

fn ip(arguments: &str) {
    tool("ip", arguments);
}

/// Runs a system tool that must succeed.
#[track_caller]
pub(super) fn tool(program: &str, arguments: &str) {
    if let Err(error) = try_tool(program, arguments) {
        panic!("{program} {arguments}: {error}");
    }
}

/// Runs a system tool. Returns its error message if it fails.
pub(super) fn try_tool(program: &str, arguments: &str) -> Result<(), String> {
    let output = Command::new(program).args(arguments.split(' ')).output();
    let output = output.map_err(|error| error.to_string())?;
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}
