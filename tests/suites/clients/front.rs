//! A server in front of a real node. It records requests, and can misbehave on the node's behalf.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use jurat_api::evidence::{parts, write_part};
use jurat_tests::Http;

const CERTIFIED: &str = "/checkpoint?certified";
const EVIDENCE: &str = "/api/v1/evidence";
/// The path under which a conduct sees an entry that is sent singly.
const ENTRY: &str = "/tile/entries/";

pub(super) type Edit = fn(&[u8]) -> Vec<u8>;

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
    /// It rewrites each response with evidence.
    Editing(Edit),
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

    /// Returns the number of requests whose path contains a text.
    pub(super) fn count(&self, part: &str) -> usize {
        self.requests.lock().unwrap().iter().filter(|(path, _)| path.contains(part)).count()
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
    let is_first = |path: &str| requests.lock().unwrap().iter().all(|(known, _)| known != path);
    let is_first_poll = is_first(CERTIFIED) && !requests.lock().unwrap().iter().any(|(it, _)| is_opening(it));
    let is_first = if is_opening(path) || path == CERTIFIED { is_first_poll } else { is_first(path) };
    requests.lock().unwrap().push((path.into(), !body.is_empty()));

    let request = Request { node, conduct, is_first, kind: field("content-type: "), body: &body };
    let reply = if path.starts_with(EVIDENCE) { request.evidence(path)? } else { request.single(path)? };
    match reply {
        Reply::Stalled(start) => {
            client.write_all(start.as_bytes())?;
            reader.read_to_end(&mut Vec::new()).map(drop)
        }
        Reply::Whole(head, body) => {
            write!(client, "HTTP/1.1 {head}\r\nConnection: close\r\n\r\n")?;
            client.write_all(&body)
        }
    }
}

fn is_opening(path: &str) -> bool {
    path.starts_with(EVIDENCE) && !path.contains("size=")
}

enum Reply {
    /// The head from the status on, and the body.
    Whole(String, Vec<u8>),
    /// A response that goes no further than this.
    Stalled(&'static str),
}

struct Request<'a> {
    node: Http,
    conduct: Conduct,
    is_first: bool,
    kind: Option<&'a str>,
    body: &'a [u8],
}

impl Request<'_> {
    /// Tells the same lies in each part as in the response for its path.
    fn evidence(&self, path: &str) -> io::Result<Reply> {
        // Without the reader's digest of it, the history is a part too.
        let fields: Vec<_> = path.split('&').filter(|field| !field.starts_with("council=")).collect();
        let whole = self.single(&fields.join("&"))?;
        let Reply::Whole(head, response) = &whole else { return Ok(whole) };
        if !head.starts_with("200") || matches!(self.conduct, Conduct::Honest) {
            return Ok(whole);
        }

        let mut altered = Vec::new();
        for (name, body) in parts(response) {
            // An entry stands in for its bundle.
            let path = if name.starts_with("entry/") { ENTRY.into() } else { format!("/{name}") };
            let served = |_: Http| Ok(Reply::Whole("200 -".into(), body.into()));
            let reply = if path == ENTRY { self.answer(&path, served) } else { self.single(&path) }?;
            match reply {
                Reply::Whole(head, body) if head.starts_with("200") => write_part(&mut altered, name, &body),
                Reply::Whole(..) => {}
                Reply::Stalled(_) => return Ok(reply),
            }
        }
        if let Conduct::Editing(edit) = self.conduct {
            altered = edit(&altered);
        }
        Ok(Reply::Whole("200 -".into(), altered))
    }

    fn single(&self, path: &str) -> io::Result<Reply> {
        self.answer(path, |node| {
            let path = match self.conduct {
                Conduct::Hiding if path.contains("?subject=") => {
                    &format!("/api/v1/attestations?subject={:064}", 0)
                }
                _ => path,
            };
            let answer = self.kind.map_or_else(|| node.get(path), |kind| node.post(path, kind, self.body))?;
            let coding = answer.header("transfer-encoding").map(|it| format!("\r\nTransfer-Encoding: {it}"));
            Ok(Reply::Whole(format!("{} -{}", answer.status, coding.unwrap_or_default()), answer.body))
        })
    }

    fn answer(&self, path: &str, ask: impl FnOnce(Http) -> io::Result<Reply>) -> io::Result<Reply> {
        let is_read = self.body.is_empty();
        let node = match (self.conduct, is_question(path)) {
            (Conduct::FalteringAt(part), _) if path.contains(part) => {
                return Ok(Reply::Stalled("HTTP/1.1 200 -\r\nContent-Length: 32\r\n\r\n{"));
            }
            (Conduct::Frozen, _) | (Conduct::Stalling, true) => return Ok(Reply::Stalled("")),
            (Conduct::Faltering, true) => return Ok(Reply::Stalled("HTTP/1.1 200 -\r\n\r\n{")),
            (Conduct::Refusing, _) if !is_read => {
                let problem = r#"{"title":"refused","detail":"not today","status":403}"#;
                return Ok(Reply::Whole("403 -".into(), problem.into()));
            }
            (Conduct::Responding(part, response), _) if path.contains(part) => {
                let (head, body) = response.split_once("\r\n\r\n").unwrap();
                return Ok(Reply::Whole(head.into(), body.into()));
            }
            (Conduct::Lacking(parts), _) if is_read && parts.iter().any(|part| path.contains(part)) => {
                return Ok(Reply::Whole("404 -".into(), Vec::new()));
            }
            (Conduct::Lagging(other), _)
                if (path.starts_with("/checkpoint") || is_opening(path)) && self.is_first =>
            {
                other
            }
            (Conduct::Forgetting(other), _) if path.starts_with("/api/v1/council") => other,
            (Conduct::Lending(other), _) if is_read => other,
            (Conduct::Diverting(other), true) => other,
            (Conduct::Swapping(other), _) if !matches!(path, "/api/v1/council" | CERTIFIED) => other,
            _ => self.node,
        };

        let mut reply = ask(node)?;
        match (self.conduct, &mut reply) {
            (Conduct::Altering(part), Reply::Whole(_, body)) if path.contains(part) => body[3] ^= 1,
            (Conduct::Boasting, Reply::Whole(_, body)) if path.starts_with("/checkpoint") => {
                *body = String::from_utf8_lossy(body).replacen('\n', "\n9", 1).into();
            }
            _ => {}
        }
        Ok(reply)
    }
}
