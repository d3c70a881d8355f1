//! A shortcut for connections that submit one attestation after the other.
//!
//! `hyper` makes maps of fields, a channel for the body and a timer for each request. The shortcut gives the same answers to
//! a subset of the requests without them. At the first request outside that subset, `hyper` takes over the connection with
//! all unanswered bytes.

mod request;

use std::{
    cell::RefCell,
    io,
    pin::pin,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use axum::response::IntoResponse;
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::watch,
    time::{Instant, sleep},
};

use self::request::MAX_BYTES;
pub use self::request::RequestKind;
use crate::{
    Answer, Destination, Problem, answer::single_response, attestations::parse, places::Place,
    server::HEADER_TIMEOUT,
};

/// Maximum time for the rest of a request. Some clients send the body separately; `hyper` serves slower ones.
const REST_TIMEOUT: Duration = Duration::from_millis(100);
/// Number of answers after which other tasks may run. Pipelined requests that are answered at once would otherwise
/// never yield.
const ANSWERS_PER_TURN: u32 = 16;

/// Answers plain submissions, until another request comes or `stop` changes. Returns the unanswered bytes, or `None` if
/// the connection is to be closed.
pub(crate) async fn serve(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    destination: &Arc<dyn Destination>,
    place: &Place,
    stop: &watch::Receiver<bool>,
) -> io::Result<Option<Vec<u8>>> {
    let mut read = Vec::with_capacity(MAX_BYTES);
    let mut stopped = stop.clone();
    // Postponing a timer is much cheaper than starting one.
    let (mut idle, mut stopped) = (pin!(sleep(HEADER_TIMEOUT)), pin!(stopped.changed()));
    let mut answered = 0_u32;
    loop {
        answered = answered.wrapping_add(1);
        if answered.is_multiple_of(ANSWERS_PER_TURN) {
            tokio::task::yield_now().await;
        }
        let has_request = tokio::select! {
            biased;
            _ = &mut stopped => return Ok(Some(read)),
            has_bytes = async { io::Result::Ok(!read.is_empty() || stream.read_buf(&mut read).await? > 0) } => has_bytes?,
            () = &mut idle => false,
        };
        if !has_request {
            return Ok(None);
        }
        let RequestKind::Plain { body, wait } = rest_of_request(stream, &mut read).await? else {
            return Ok(Some(read));
        };
        place.serve();
        let parsed = parse(&read[body.clone()]);
        read.drain(..body.end);
        let answers = tokio::select! {
            biased;
            answers = destination.clone().submit(vec![parsed], wait) => answers,
            // Like `hyper`, look for the end of the connection only until the next request begins.
            Ok(0) | Err(_) = stream.read_buf(&mut read), if read.is_empty() => return Ok(None),
        };
        place.wait();
        let is_last = stop.has_changed().unwrap_or(true);
        stream.write_all(encode(answers, is_last).await?.as_bytes()).await?;
        if is_last {
            return Ok(None);
        }
        idle.as_mut().reset(Instant::now() + HEADER_TIMEOUT);
    }
}

/// Returns the kind of the next request, after a short wait for its rest if it is incomplete.
async fn rest_of_request(
    stream: &mut (impl AsyncRead + Unpin),
    read: &mut Vec<u8>,
) -> io::Result<RequestKind> {
    let request = RequestKind::of(read);
    if request != RequestKind::Incomplete {
        return Ok(request);
    }
    // Only one more read, so that a client can't have its header parsed again for each byte.
    tokio::time::timeout(REST_TIMEOUT, stream.read_buf(read)).await.ok().transpose()?;
    Ok(RequestKind::of(read))
}

/// Returns the whole answer, as `hyper` would write it. The last one of a connection says so.
async fn encode(answers: Result<Vec<Answer>, Problem>, is_last: bool) -> io::Result<String> {
    if let Ok([Answer::Proven(proven)]) = answers.as_deref()
        && !is_last
    {
        let mut body = String::with_capacity(proven.json_len());
        proven.write_json(&mut body);
        return Ok(message("HTTP/1.1 200 OK\r\ncontent-type: application/json\r\n", &body));
    }
    let (parts, body) = answers.map(single_response).into_response().into_parts();
    let mut head = format!("HTTP/1.1 {}\r\n", parts.status);
    for (name, value) in &parts.headers {
        head.extend([name.as_str(), ": ", value.to_str().map_err(io::Error::other)?, "\r\n"]);
    }
    if is_last {
        head.push_str("connection: close\r\n");
    }
    let body = axum::body::to_bytes(body, usize::MAX).await.map_err(io::Error::other)?;
    Ok(message(&head, &String::from_utf8_lossy(&body)))
}

/// Completes a header with the length and the date, and appends the body.
fn message(head: &str, body: &str) -> String {
    thread_local!(static DATE: RefCell<(u64, String)> = const { RefCell::new((u64::MAX, String::new())) });
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    DATE.with_borrow_mut(|(second, date)| {
        if *second != now.as_secs() {
            (*second, *date) = (now.as_secs(), httpdate::fmt_http_date(UNIX_EPOCH + now));
        }
        let mut length = itoa::Buffer::new();
        [head, "content-length: ", length.format(body.len()), "\r\ndate: ", date, "\r\n\r\n", body].concat()
    })
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicU32, Ordering::Relaxed},
        task::{Context, Waker},
    };

    use super::*;
    use crate::{Bodies, BoxFuture, Wait, places::Places};
    use jurat_member::EntryBytes;

    /// A node that answers at once, and stops during its fortieth submission.
    struct Stopping(Bodies, AtomicU32, watch::Sender<bool>);

    impl Destination for Stopping {
        fn bodies(&self) -> &Bodies {
            &self.0
        }

        fn submit(
            self: Arc<Self>,
            _: Vec<Result<EntryBytes, Problem>>,
            _: Option<Wait>,
        ) -> BoxFuture<Result<Vec<Answer>, Problem>> {
            if self.1.fetch_add(1, Relaxed) == 39 {
                self.2.send_replace(true);
            }
            Box::pin(async { Ok(vec![Answer::Accepted { leaf_hash: String::new() }]) })
        }
    }

    #[tokio::test]
    async fn requests_that_are_sent_ahead_give_way_and_the_last_answer_announces_the_end() {
        let ((mut client, mut server), (stop, stopped)) = (tokio::io::duplex(1 << 16), watch::channel(false));
        let node = Arc::new(Stopping(Bodies::default(), 0.into(), stop));
        let requests = "POST /api/v1/attestations HTTP/1.1\r\ncontent-length: 0\r\n\r\n".repeat(50);
        client.write_all(requests.as_bytes()).await.unwrap();
        let destination: Arc<dyn Destination> = node.clone();
        let place = Places::new(1).take([127, 0, 0, 1].into()).unwrap();
        let mut served = Box::pin(async move { serve(&mut server, &destination, &place, &stopped).await });
        assert!(served.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        assert!((1..=ANSWERS_PER_TURN).contains(&node.1.load(Relaxed)));
        assert_eq!(served.await.unwrap(), None);
        let mut text = String::new();
        client.read_to_string(&mut text).await.unwrap();
        let closes: Vec<_> =
            text.split("HTTP/1.1 202").skip(1).map(|answer| answer.contains("connection: close")).collect();
        assert_eq!(closes, [vec![false; 39], vec![true]].concat());
    }
}
