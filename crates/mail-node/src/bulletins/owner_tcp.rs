//! The owner's HTTP interface on loopback, for programs that can't open a Unix socket.
//!
//! Any user of the machine can connect there, and a browser too, so each request needs a token. It is in a file
//! of the directory that only the node's user can enter.

use std::{io, path::Path, sync::Arc};

use axum::{
    Router,
    extract::Request,
    http::{HeaderValue, StatusCode, header},
    middleware::{self, Next},
    response::{IntoResponse as _, Response},
};
use data_encoding::HEXLOWER;
use jurat_client::key_file;
use jurat_config::mail_files::private_dir;
use jurat_crypto::Digest;
use jurat_http::{Problem, serve};
use tokio::{net::TcpListener, sync::watch};
use zeroize::Zeroizing;

use super::{
    Bulletins,
    owner::AT_ONCE,
    owner_http::router,
    secret_files::{read_start, write_new},
};

/// The header that a request needs, as `curl --header @FILE` takes it.
const FILE: &str = "authorization";
const HEADER: &str = "Authorization: Bearer ";
/// Maximum size of that file, in bytes.
const MAX_BYTES: usize = 16 << 10;

/// The digest of the owner's token. Comparing digests reveals nothing about the token through timing.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Token(Digest);

impl Token {
    /// Reads the token of a data directory, or creates one. Removing the file changes the token at the next start.
    pub(crate) fn open(data: &Path) -> io::Result<Self> {
        let path = private_dir(data).join(FILE);
        match read_start(&path, MAX_BYTES) {
            Ok(bytes) => {
                let header =
                    str::from_utf8(&bytes).ok().filter(|text| text.len() <= MAX_BYTES).unwrap_or_default();
                let token = header.trim_end().strip_prefix(HEADER).filter(|token| !token.is_empty());
                let damaged =
                    || io::Error::new(io::ErrorKind::InvalidData, "remove it to have a new one made");
                token.map(|token| Self(Digest::of(token.as_bytes()))).ok_or_else(damaged)
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let mut random = Zeroizing::new([0; 32]);
                key_file::fill(&mut *random)?;
                let token = Zeroizing::new(HEXLOWER.encode(&*random));
                write_new(&path, Zeroizing::new(format!("{HEADER}{}\n", *token)).as_bytes())?;
                Ok(Self(Digest::of(token.as_bytes())))
            }
            Err(error) => Err(error),
        }
    }

    fn is_in(self, request: &Request) -> bool {
        let header = request.headers().get(header::AUTHORIZATION).and_then(|header| header.to_str().ok());
        let token = header.and_then(|header| header.split_once(' '));
        let token = token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        token.is_some_and(|(_, token)| Digest::of(token.trim().as_bytes()) == self.0)
    }
}

/// Answers requests that have the token, until `stop` changes.
pub(crate) async fn serve_tcp(
    listener: TcpListener,
    token: Token,
    bulletins: Arc<Bulletins>,
    stop: watch::Receiver<bool>,
) {
    serve(listener, guarded(router(bulletins), token), AT_ONCE, Arc::default(), stop).await;
}

fn guarded(router: Router, token: Token) -> Router {
    router.layer(middleware::from_fn(move |request: Request, next: Next| async move {
        if token.is_in(&request) { next.run(request).await } else { unauthorized() }
    }))
}

fn unauthorized() -> Response {
    let detail = "send the header that is in data/owner/authorization";
    let mut answer = Problem::new(StatusCode::UNAUTHORIZED, "unauthorized", detail).into_response();
    answer.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    answer
}
