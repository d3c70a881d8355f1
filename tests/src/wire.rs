//! Eavesdropping on a council: every byte on its links, and every file on its disks.

use std::{
    fs,
    io::{Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use data_encoding::{BASE64, HEXLOWER};

use crate::Council;

/// A connection between two nodes that records everything.
#[derive(Debug)]
pub struct Wire {
    address: String,
    /// The bytes sent by the dialling end, and those sent to it.
    said: [Arc<Mutex<Vec<u8>>>; 2],
    delay: Arc<Mutex<Duration>>,
}

impl Wire {
    /// Passes connections on to another address, and records every byte in both directions.
    fn to(peer: String) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("it is bound").to_string();
        let said = [(); 2].map(|()| Arc::new(Mutex::new(Vec::new())));
        let keep = said.clone();
        let delay = Arc::new(Mutex::new(Duration::ZERO));
        let shared_delay = delay.clone();
        thread::spawn(move || {
            for stream in listener.incoming() {
                let (Ok(near), Ok(far)) = (stream, TcpStream::connect(&peer)) else { continue };
                let ways = [(near.try_clone(), far.try_clone()), (Ok(far), Ok(near))];
                for ((from, to), keep) in ways.into_iter().zip(keep.clone()) {
                    let (mut from, mut to) = (from.expect("a socket"), to.expect("a socket"));
                    let delay = shared_delay.clone();
                    thread::spawn(move || {
                        let mut buffer = [0; 4096];
                        while let Ok(length @ 1..) = from.read(&mut buffer) {
                            keep.lock().expect("no thread panics").extend_from_slice(&buffer[..length]);
                            let pause = *delay.lock().expect("no thread panics");
                            thread::sleep(pause);
                            if to.write_all(&buffer[..length]).is_err() {
                                return;
                            }
                        }
                    });
                }
            }
        });
        Self { address, said, delay }
    }

    /// Holds back all further bytes for at least this long, in both directions.
    pub fn delay(&self, by: Duration) {
        *self.delay.lock().expect("no thread panics") = by;
    }

    /// Returns the bytes sent so far by the dialling end, and by the other.
    #[must_use]
    pub fn bytes(&self) -> [Vec<u8>; 2] {
        self.said.clone().map(|said| said.lock().expect("no thread panics").clone())
    }
}

/// Starts four nodes whose links all pass through recorded wires. The first wire is the one from node 1 to node
/// 2.
#[must_use]
pub fn overheard() -> (Council, Vec<Wire>) {
    let council = Council::found();
    let mut wires = Vec::new();
    for dials in 0..4 {
        // The member with the lower id dials.
        for peer in &council.members()[dials + 1..] {
            let config = council.members()[dials].dir.join("node.toml");
            let (text, peer) = (fs::read_to_string(&config).expect("a configuration"), peer.peer.to_string());
            assert!(text.contains(&peer));
            let wire = Wire::to(peer.clone());
            fs::write(&config, text.replace(&peer, &wire.address)).expect("a configuration");
            wires.push(wire);
        }
    }
    (0..4).for_each(|member| council.run(member));
    council.until_connected();
    (council, wires)
}

/// Returns true if bytes contain a text: unchanged, in hexadecimal, or in base64 at any alignment.
#[must_use]
pub fn holds(bytes: &[u8], text: &str) -> bool {
    // The bytes before and after the text change the characters at both ends.
    let encoded = (0..3).map(|shift| BASE64.encode(&[&vec![0; shift], text.as_bytes()].concat()));
    let inside =
        encoded.filter_map(|encoded| Some(encoded.get(4..encoded.len().checked_sub(4)?)?.to_owned()));
    let parts =
        inside.filter(|part| part.len() >= 8).chain([text.to_owned(), HEXLOWER.encode(text.as_bytes())]);
    parts.into_iter().any(|part| memchr::memmem::find(bytes, part.as_bytes()).is_some())
}

/// Calls a function with everything below a directory, except what a running node removes meanwhile.
pub fn walk(dir: &Path, look: &mut impl FnMut(&Path, &fs::Metadata)) {
    for entry in unless_gone(fs::read_dir(dir)).into_iter().flatten() {
        let Some(path) = unless_gone(entry).map(|entry| entry.path()) else { continue };
        let Some(metadata) = unless_gone(fs::symlink_metadata(&path)) else { continue };
        look(&path, &metadata);
        if metadata.is_dir() {
            walk(&path, look);
        }
    }
}

/// Like [`walk`], with the content of each file.
pub fn files(dir: &Path, look: &mut impl FnMut(&Path, &[u8])) {
    walk(dir, &mut |path, metadata| {
        if metadata.is_file()
            && let Some(bytes) = unless_gone(fs::read(path))
        {
            look(path, &bytes);
        }
    });
}

fn unless_gone<T>(result: std::io::Result<T>) -> Option<T> {
    let is_gone = result.as_ref().is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
    (!is_gone).then(|| result.expect("a readable file"))
}
