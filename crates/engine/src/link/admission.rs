//! Limits the number of connections that are shaking hands.
//!
//! Members need only a moment for a handshake, while a silent connection uses all the time that it is given.
//! So if there are too many, one is closed: the oldest from the address with the most connections.

use std::{cmp::Reverse, collections::VecDeque, convert::Infallible, net::IpAddr};

use tokio::sync::oneshot;

/// Maximum number of connections that are shaking hands. Strangers can't occupy more than this.
const MAX_HANDSHAKES: usize = 32;

/// Connections that are shaking hands, oldest first.
#[derive(Debug, Default)]
pub(super) struct PendingHandshakes(VecDeque<(IpAddr, oneshot::Sender<Infallible>)>);

/// Held during a handshake. It resolves when the handshake has to make room.
pub(super) type Displaced = oneshot::Receiver<Infallible>;

impl PendingHandshakes {
    /// Admits a connection from this address. Returns true if another one has to make room for it.
    pub(super) fn begin(&mut self, address: IpAddr) -> (Displaced, bool) {
        self.0.retain(|(_, handshake)| !handshake.is_closed());
        let displaces = self.0.len() >= MAX_HANDSHAKES;
        if displaces {
            let rank = |place: usize| {
                let (address, _) = &self.0[place];
                (self.0.iter().filter(|(other, _)| other == address).count(), Reverse(place))
            };
            let displaced = (0..self.0.len()).max_by_key(|place| rank(*place));
            displaced.and_then(|place| self.0.remove(place));
        }
        let (handshake, displaced) = oneshot::channel();
        self.0.push_back((address, handshake));
        (displaced, displaces)
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    #[test]
    fn who_takes_most_of_the_room_makes_some() {
        let (mut admission, address) = (PendingHandshakes::default(), |last| IpAddr::from([10, 0, 0, last]));
        let is_open = |displaced: &mut Displaced| displaced.try_recv() == Err(TryRecvError::Empty);
        let mut member = admission.begin(address(1)).0;
        let mut strangers: Vec<_> = (0..1_000).map(|_| admission.begin(address(2)).0).collect();
        let open = strangers.iter_mut().map(is_open).filter(|is_open| *is_open).count();
        assert_eq!((open, is_open(&mut member)), (MAX_HANDSHAKES - 1, true));
        assert!(is_open(&mut strangers[999]), "the last ones stay");
        // A member that connects now is admitted, and completed handshakes take no room.
        let (mut late, displaces) = admission.begin(address(3));
        assert!(is_open(&mut late) && is_open(&mut member) && displaces);
        drop((late, strangers));
        assert!(!admission.begin(address(2)).1);
    }
}
