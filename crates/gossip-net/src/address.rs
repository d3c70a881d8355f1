//! Limits on dialling addresses that other nodes have announced.
//!
//! Anybody can announce any address. A node on the internet that dialled every announced address would let
//! strangers reach its own machine and local network.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use jurat_gossip::Address;
use tokio::{
    net::{TcpStream, lookup_host},
    time::timeout,
};

use crate::link::CONNECT;

/// The reach of an IP address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Scope {
    /// This machine.
    Machine,
    /// The local network.
    Local,
    /// The internet.
    Global,
}

impl Scope {
    pub(crate) fn of(address: IpAddr) -> Self {
        let (machine, local) = match address {
            IpAddr::V4(v4) => {
                // RFC 6598: shared by customers behind one carrier.
                let shared = v4.octets()[0] == 100 && v4.octets()[1] & 0xc0 == 0x40;
                (v4.is_loopback() || v4.is_unspecified(), v4.is_private() || v4.is_link_local() || shared)
            }
            IpAddr::V6(v6) => match v6.to_ipv4_mapped() {
                Some(v4) => return Self::of(v4.into()),
                None => (
                    v6.is_loopback() || v6.is_unspecified(),
                    v6.is_unique_local() || v6.is_unicast_link_local(),
                ),
            },
        };
        match (machine, local) {
            (true, _) => Self::Machine,
            (_, true) => Self::Local,
            _ => Self::Global,
        }
    }
}

/// Returns the host and port of a `tcp://` address.
pub(crate) fn host_and_port(address: &Address) -> Option<&str> {
    address.as_str().strip_prefix("tcp://").filter(|host| !host.contains(".onion:"))
}

/// Opens a connection, but not to an address of a narrower scope than `least`.
pub(crate) async fn connect(address: &Address, least: Scope) -> io::Result<TcpStream> {
    let host = host_and_port(address).ok_or_else(|| io::Error::other("not an address that TCP reaches"))?;
    let connecting = async {
        let mut last = io::Error::other("the address is of a network that strangers don't send this node to");
        let reachable = |target: &SocketAddr| Scope::of(target.ip()) >= least;
        for target in lookup_host(host).await?.filter(reachable) {
            match TcpStream::connect(target).await {
                Ok(stream) => return Ok(stream),
                Err(error) => last = error,
            }
        }
        Err(last)
    };
    timeout(CONNECT, connecting).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    #[test]
    fn addresses_have_the_scope_of_their_network() {
        for (address, scope) in [
            ("127.0.0.1", Scope::Machine),
            ("0.0.0.0", Scope::Machine),
            ("::1", Scope::Machine),
            ("::ffff:127.0.0.1", Scope::Machine),
            ("10.1.2.3", Scope::Local),
            ("172.16.0.1", Scope::Local),
            ("192.168.1.1", Scope::Local),
            ("169.254.169.254", Scope::Local),
            ("100.64.0.1", Scope::Local),
            ("fd00::1", Scope::Local),
            ("fe80::1", Scope::Local),
            ("192.0.2.1", Scope::Global),
            ("2001:db8::1", Scope::Global),
        ] {
            assert_eq!(Scope::of(address.parse().unwrap()), scope, "{address}");
        }
    }

    #[tokio::test]
    async fn a_stranger_sends_nobody_to_the_own_machine() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        for host in ["127.0.0.1", "localhost"] {
            let address = format!("tcp://{host}:{port}").parse().unwrap();
            assert!(connect(&address, Scope::Machine).await.is_ok());
            let refused = connect(&address, Scope::Global).await.unwrap_err();
            assert!(refused.to_string().contains("strangers"), "{refused}");
        }
    }
}
