//! A server that answers every request with the same receipts. It shows what the client and the kernel cost.

use std::{io, sync::Arc};

use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpSocket, TcpStream},
};

use super::saturate_all;

/// Number of attestations that are sent.
const COUNT: usize = 100_000;

/// Returns the attestations a second that `connections` clients get through, with `lines` in each request.
pub async fn rate(connections: usize, lines: usize, envelope: &str, receipt: &[u8]) -> Result<f64, String> {
    let listen = || {
        let socket = TcpSocket::new_v4()?;
        socket.bind(([127, 0, 0, 1], 0).into())?;
        Ok::<_, io::Error>((socket.local_addr()?, socket.listen(1024)?))
    };
    let (address, listener) = listen().map_err(|error| error.to_string())?;
    let body = [receipt, b"\n"].concat().repeat(lines);
    let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n", body.len());
    let answer: Arc<[u8]> = [head.as_bytes(), &body].concat().into();
    let server = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, answer.clone()));
        }
    });
    let outcome =
        saturate_all(&[address.to_string()], connections, lines, vec![envelope.to_owned(); COUNT]).await;
    server.abort();
    Ok(outcome?.rate)
}

async fn serve(stream: TcpStream, answer: Arc<[u8]>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut stream, mut line, mut body) = (BufReader::new(stream), String::new(), Vec::new());
    while stream.read_line(&mut line).await? > 0 {
        if let Some(length) = line.strip_prefix("Content-Length: ") {
            body.resize(length.trim().parse().map_err(io::Error::other)?, 0);
        } else if line == "\r\n" {
            stream.read_exact(&mut body).await?;
            stream.write_all(&answer).await?;
        }
        line.clear();
    }
    Ok(())
}
