//! The first frames of a link, in which each end lists its versions of the protocol.

use std::sync::{Mutex, PoisonError};

use jurat_link::{ChannelError, Role};
use jurat_member::{Hello, Incompatible, ProtocolVersion, Versions};

use super::{Receiver, Sender};
use crate::version;

/// Returns this program's own hello.
pub(super) fn own_hello() -> Hello {
    Hello::new(Versions::OWN, version())
}

/// Exchanges hellos and agrees on a version.
///
/// The end that accepted the connection speaks first. A program without hellos sends another frame at once.
/// Waiting for that frame shows what is wrong, whereas a hello would only make such a program close the
/// connection.
pub(super) async fn greet(
    sender: &mut Sender,
    receiver: &mut Receiver,
    role: Role,
    own: &Hello,
) -> Result<Greeting, ChannelError> {
    let mut theirs = None;
    if role == Role::Initiator {
        theirs = Some(receiver.receive().await?);
    }
    // Send the hello even if there is no common version, so that both ends can report why.
    sender.push(&own.encode());
    sender.flush().await?;
    let theirs = match theirs {
        Some(theirs) => theirs,
        None => receiver.receive().await?,
    };
    Ok(Greeting::of(own, &theirs))
}

/// Calls a member that knows hellos but may not know this node, and so may never speak. `notice` follows the hello.
pub(super) async fn greet_first(
    sender: &mut Sender,
    receiver: &mut Receiver,
    own: &Hello,
    notice: &[u8],
) -> Result<Greeting, ChannelError> {
    sender.push(&[&own.encode()[..], notice].concat());
    sender.flush().await?;
    Ok(Greeting::of(own, &receiver.receive().await?))
}

/// The result of an exchange of hellos.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Greeting {
    /// Version of the other end's program, such as `0.1.0`, if it sent one.
    pub(crate) program: Option<String>,
    /// The newest version of the registry's rules that the other end knows, if it was sent.
    pub(crate) registry_rules: Option<u8>,
    /// The version of the protocol for this link.
    pub(crate) agreed: Result<ProtocolVersion, Incompatible>,
}

impl Greeting {
    fn of(own: &Hello, theirs: &[u8]) -> Self {
        match Hello::decode(theirs) {
            Some(hello) => Self {
                program: Some(hello.program().to_owned()),
                registry_rules: hello.registry_rules,
                agreed: own.versions.agree(hello.versions),
            },
            None => Self::refused(Incompatible::NoVersions(own.versions)),
        }
    }

    /// A refusal without any information about the other end's program.
    pub(super) const fn refused(reason: Incompatible) -> Self {
        Self { program: None, registry_rules: None, agreed: Err(reason) }
    }
}

/// The last greeting of a peer. It outlives the link.
#[derive(Debug, Default)]
pub(crate) struct LastGreeting(Mutex<Option<Greeting>>);

impl LastGreeting {
    /// Returns the last greeting since the start of the node.
    pub(crate) fn get(&self) -> Option<Greeting> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Stores a greeting. Returns true if it differs from the previous one.
    pub(super) fn set(&self, greeting: Greeting) -> bool {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let differs = last.as_ref() != Some(&greeting);
        *last = Some(greeting);
        differs
    }
}

#[cfg(test)]
mod tests {
    use jurat_codec::MAX_ENCODED;
    use jurat_crypto::{Digest, KeyUse, NetworkId, Seed};
    use jurat_link::Identity;
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    /// Creates one end of a link after the handshake.
    async fn end(mut stream: TcpStream, role: Role) -> (Sender, Receiver) {
        let (network, seed) = (NetworkId(Digest::from_bytes([1; 32])), Seed::from_bytes([2; 32]));
        let key = seed.signing_key(KeyUse::Link);
        let identity = Identity::with_static_secret("test", network, &key, seed.link_static_secret());
        let session = jurat_link::shake_hands(&mut stream, role, &identity).await.unwrap().0;
        let (read, write) = stream.into_split();
        (session.sender(write), session.receiver(read, MAX_ENCODED))
    }

    async fn link() -> [(Sender, Receiver); 2] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let dialled = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        let accepted = listener.accept().await.unwrap().0;
        tokio::join!(end(dialled, Role::Initiator), end(accepted, Role::Responder)).into()
    }

    /// Returns the greetings that two ends receive if their programs speak these versions.
    async fn greetings(versions: [(u16, u16); 2]) -> [Greeting; 2] {
        let [(mut to, mut from), (mut back, mut forth)] = link().await;
        let hellos = versions.map(|(oldest, newest)| {
            Hello::new(Versions::new(oldest, newest).unwrap(), &format!("0.{newest}.0"))
        });
        let (dialler, listener) = tokio::join!(
            greet(&mut to, &mut from, Role::Initiator, &hellos[0]),
            greet(&mut back, &mut forth, Role::Responder, &hellos[1]),
        );
        [dialler.unwrap(), listener.unwrap()]
    }

    #[tokio::test]
    async fn both_ends_agree_or_both_know_who_is_too_old() {
        let [here, there] = greetings([(1, 3), (2, 5)]).await;
        assert_eq!((here.agreed.unwrap().number(), there.agreed.unwrap().number()), (3, 3));
        assert_eq!([here.program.as_deref(), there.program.as_deref()], [Some("0.5.0"), Some("0.3.0")]);
        for versions in [[(1, 2), (3, 4)], [(3, 4), (1, 2)]] {
            let told = greetings(versions).await.map(|greeting| greeting.agreed.unwrap_err().to_string());
            let (old, new) = if versions[0].0 == 1 { (0, 1) } else { (1, 0) };
            assert!(
                told[old].ends_with("upgrade this node") && told[new].ends_with("upgrade it"),
                "{told:?}"
            );
        }
    }

    /// Such a program sends a clock at once, and closes the connection on any frame that it can't decode.
    #[tokio::test]
    async fn a_program_without_versions_is_recognised_from_both_ends() {
        for role in [Role::Initiator, Role::Responder] {
            let mut ends = link().await;
            ends.rotate_left(usize::from(role == Role::Responder));
            let [(mut sender, mut receiver), (mut old, _old_receiver)] = ends;
            old.push(&jurat_member::Frame::Clock(0).encode());
            old.flush().await.unwrap();
            let greeting = greet(&mut sender, &mut receiver, role, &own_hello()).await.unwrap();
            assert_eq!(greeting.agreed, Err(Incompatible::NoVersions(Versions::OWN)));
        }
    }
}
