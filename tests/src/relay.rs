//! A relay in front of a node that records its requests.

use std::{
    io::{Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

/// Passes connections on to a node, and notes the request lines.
#[derive(Debug)]
pub struct Relay {
    /// The URL under which clients reach the node through the relay.
    pub url: String,
    asked: Arc<Mutex<Vec<String>>>,
}

impl Relay {
    /// Starts a relay.
    pub fn before(node: SocketAddr) -> Self {
        Self::interrupting(node, |_| {})
    }

    /// Starts a relay that holds each request back until `meanwhile` has returned for its method and path.
    pub fn interrupting(node: SocketAddr, meanwhile: impl Fn(&str) + Clone + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let asked: Arc<Mutex<Vec<String>>> = Arc::default();
        let noted = asked.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let Ok(server) = TcpStream::connect(node) else { continue };
                let (Ok(back), Ok(answers)) = (client.try_clone(), server.try_clone()) else { continue };
                let (noted, meanwhile) = (noted.clone(), meanwhile.clone());
                thread::spawn(move || pass(answers, back, |_| {}));
                thread::spawn(move || {
                    let mut seen = Vec::new();
                    pass(client, server, |bytes| {
                        seen.extend_from_slice(bytes);
                        while let Some(end) = seen.iter().position(|byte| *byte == b'\n') {
                            let line = String::from_utf8_lossy(&seen[..end]).into_owned();
                            seen.drain(..=end);
                            if let Some(request) = line.trim_end().strip_suffix(" HTTP/1.1") {
                                noted.lock().expect("no thread panicked").push(request.into());
                                meanwhile(request);
                            }
                        }
                    });
                });
            }
        });
        Self { url, asked }
    }

    /// All requests but those for the checkpoint, by which a follower keeps up.
    pub fn asked(&self) -> Vec<String> {
        let asked = self.asked.lock().expect("no thread panicked");
        asked.iter().filter(|request| *request != "GET /checkpoint").cloned().collect()
    }

    /// Number of requests for the checkpoint.
    pub fn rounds(&self) -> usize {
        let asked = self.asked.lock().expect("no thread panicked");
        asked.iter().filter(|request| *request == "GET /checkpoint").count()
    }
}

fn pass(mut from: TcpStream, mut to: TcpStream, mut note: impl FnMut(&[u8])) {
    let mut buffer = [0; 16 * 1024];
    while let Ok(read) = from.read(&mut buffer) {
        note(&buffer[..read]);
        if read == 0 || to.write_all(&buffer[..read]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(std::net::Shutdown::Write);
}
