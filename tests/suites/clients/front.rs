//! A server in front of a real node. It records requests, and can misbehave on the node's behalf.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use jurat_tests::Http;

#[derive(Clone, Copy, Debug)]
pub(super) enum Conduct {
    Honest,
    /// It never answers.
    Frozen,
    /// It shows its checkpoint, and answers no question.
    Stalling,
    /// It shows its checkpoint, and has this other node answer the questions.
    Diverting(Http),
    /// It alters a byte in its answers to the requests that contain this text.
    Altering(&'static str),
    /// It claims a larger log than was signed.
    Boasting,
    /// It refuses every submission.
    Refusing,
    /// It begins its answers to questions, and never ends them.
    Faltering,
    /// It begins its responses to the requests that contain this text, and never ends them.
    FalteringAt(&'static str),
    /// It shows its history and checkpoint in a poll, and serves the log of this other node afterwards.
    Swapping(Http),
    /// It shows the checkpoint of this other node when it is first asked for one.
    Lagging(Http),
    /// It shows the council's history of this other node.
    Forgetting(Http),
    /// It has this other node answer all but submissions.
    Lending(Http),
    /// It has nothing at the paths that contain one of these texts, but passes submissions on.
    Lacking(&'static [&'static str]),
    /// It finds nothing in any search.
    Hiding,
    /// It gives this response, from the status on, to the requests that contain the first text.
    Responding(&'static str, &'static str),
}

pub(super) struct Front {
    pub(super) url: String,
    /// The path of each request, and whether it had a body.
    requests: Arc<Mutex<Vec<(String, bool)>>>,
}

impl Front {
    pub(super) fn start(node: Http, conduct: Conduct) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let front =
            Self { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let requests = front.requests.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let requests = requests.clone();
                thread::spawn(move || serve(&client, node, conduct, &requests));
            }
        });
        front
    }

    /// Returns the requests that reveal something about a file or a key.
    pub(super) fn questions(&self) -> Vec<String> {
        self.requests
            .lock()
            .unwrap()
            .iter()
            .map(|(path, _)| path.clone())
            .filter(|path| is_question(path))
            .collect()
    }

    pub(super) fn submissions(&self) -> usize {
        self.requests.lock().unwrap().iter().filter(|(_, has_body)| *has_body).count()
    }
}

fn is_question(path: &str) -> bool {
    path.starts_with("/api/") && path != "/api/v1/council"
}

fn serve(
    mut client: &TcpStream,
    node: Http,
    conduct: Conduct,
    requests: &Mutex<Vec<(String, bool)>>,
) -> io::Result<()> {
    let mut reader = BufReader::new(client);
    let head: Vec<_> =
        reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { return Ok(()) };
    let field = |name: &str| head.iter().find_map(|line| line.strip_prefix(name));
    let mut body = vec![0; field("content-length: ").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;
    let is_first = requests.lock().unwrap().iter().all(|(known, _)| known != path);
    requests.lock().unwrap().push((path.into(), !body.is_empty()));

    if matches!(conduct, Conduct::FalteringAt(part) if path.contains(part)) {
        client.write_all(b"HTTP/1.1 200 -\r\nContent-Length: 32\r\n\r\n{")?;
        return reader.read_to_end(&mut body).map(drop);
    }
    let node = match (conduct, is_question(path)) {
        (Conduct::Frozen, _) | (Conduct::Stalling, true) => return reader.read_to_end(&mut body).map(drop),
        (Conduct::Faltering, true) => {
            client.write_all(b"HTTP/1.1 200 -\r\n\r\n{")?;
            return reader.read_to_end(&mut body).map(drop);
        }
        (Conduct::Refusing, _) if !body.is_empty() => {
            let problem = r#"{"title":"refused","detail":"not today","status":403}"#;
            return write!(client, "HTTP/1.1 403 -\r\nConnection: close\r\n\r\n{problem}");
        }
        (Conduct::Responding(part, response), _) if path.contains(part) => {
            return write!(client, "HTTP/1.1 {}", response.replacen("\r\n", "\r\nConnection: close\r\n", 1));
        }
        (Conduct::Lacking(parts), _) if body.is_empty() && parts.iter().any(|part| path.contains(part)) => {
            return write!(client, "HTTP/1.1 404 -\r\nConnection: close\r\n\r\n");
        }
        (Conduct::Lagging(other), _) if path.starts_with("/checkpoint") && is_first => other,
        (Conduct::Forgetting(other), _) if path.starts_with("/api/v1/council") => other,
        (Conduct::Lending(other), _) if body.is_empty() => other,
        (Conduct::Diverting(other), true) => other,
        (Conduct::Swapping(other), _) if !matches!(path, "/api/v1/council" | "/checkpoint?certified") => {
            other
        }
        _ => node,
    };
    let mut answer =
        field("content-type: ").map_or_else(|| node.get(path), |kind| node.post(path, kind, &body))?;
    match conduct {
        Conduct::Altering(part) if path.contains(part) => answer.body[3] ^= 1,
        Conduct::Hiding if path.contains("?subject=") => {
            answer = node.get(&format!("/api/v1/attestations?subject={:064}", 0))?;
        }
        Conduct::Boasting if path.starts_with("/checkpoint") => {
            answer.body = answer.text().replacen('\n', "\n9", 1).into();
        }
        _ => {}
    }
    let coding = answer.header("transfer-encoding").map(|coding| format!("Transfer-Encoding: {coding}\r\n"));
    write!(
        client,
        "HTTP/1.1 {} -\r\nConnection: close\r\n{}\r\n",
        answer.status,
        coding.unwrap_or_default()
    )?;
    client.write_all(&answer.body)
}
