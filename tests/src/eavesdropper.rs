//! A member that records everything it receives, and can send anything.

use std::{
    net::{Shutdown, TcpStream},
    sync::{Arc, Mutex, PoisonError},
    thread,
    time::Duration,
};

use jurat_gossip::SpreadMessage;
use jurat_mail::BulletinMessage;
use jurat_member::Frame;

use crate::{
    Council,
    noise::{Initiator, Link},
    unix_seconds,
};

/// Time between two signs of life. A link without any for five seconds is dead.
const STILL_THERE: Duration = Duration::from_millis(500);

/// A link to a node, with the key of a stopped member.
pub struct Eavesdropper {
    link: Arc<Mutex<Link>>,
    heard: Arc<Mutex<Vec<Vec<u8>>>>,
}

impl Eavesdropper {
    /// Dials a node as `member`, and joins the members among which bulletins are spread.
    pub fn at(council: &Council, node: usize, member: usize) -> Self {
        let stream = TcpStream::connect(council.members()[node].peer).expect("the node listens");
        let link = Initiator::new(council.seed(member), council.network()).dial(stream).expect("a link");
        let mut hearing = link.hearing().expect("a second half");
        let (link, heard) = (Arc::new(Mutex::new(link)), Arc::new(Mutex::new(Vec::new())));
        let keep = heard.clone();
        thread::spawn(move || {
            while let Ok(frame) = hearing.next_frame() {
                keep.lock().expect("no thread panics").push(frame);
            }
        });
        let own = Self { link, heard };
        let (link, clock) = (own.link.clone(), || Frame::Clock(u64::from(unix_seconds()) * 1000).encode());
        thread::spawn(move || {
            while link.lock().unwrap_or_else(PoisonError::into_inner).send_frame(&clock()).is_ok() {
                thread::sleep(STILL_THERE);
            }
        });
        own.say(&BulletinMessage::Spread(SpreadMessage::Join));
        own
    }

    /// Sends a message about bulletins.
    pub fn say(&self, message: &BulletinMessage) {
        self.send(&Frame::Mail(message.to_payload()).encode());
    }

    /// Sends a frame as it is.
    pub fn send(&self, frame: &[u8]) {
        self.link.lock().expect("no thread panics").send_frame(frame).expect("the link is up");
    }

    /// Returns all received frames.
    pub fn heard(&self) -> Vec<Vec<u8>> {
        self.heard.lock().expect("no thread panics").clone()
    }

    /// Returns all received messages about bulletins.
    pub fn bulletins(&self) -> Vec<BulletinMessage> {
        let frames = self.heard().into_iter().map(|frame| Frame::decode(&frame).expect("a frame"));
        frames
            .filter_map(|frame| if let Frame::Mail(payload) = frame { Some(payload) } else { None })
            .map(|payload| jurat_codec::decode(&payload.0).expect("a message"))
            .collect()
    }
}

impl Drop for Eavesdropper {
    fn drop(&mut self) {
        // Both threads end with the connection.
        let link = self.link.lock().unwrap_or_else(PoisonError::into_inner);
        let _ = link.stream.shutdown(Shutdown::Both);
    }
}
