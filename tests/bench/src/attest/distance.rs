//! Distance between members: relays that delay every byte of a link.

use std::{io, net::SocketAddr, time::Duration};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    runtime::Runtime,
    sync::mpsc,
    time::{Instant, sleep_until},
};

use crate::council::Council;

/// Delay in each direction.
pub const DELAY: Duration = Duration::from_millis(50);

/// Restarts a council with a relay in front of each member.
pub fn spread(council: &mut Council, runtime: &Runtime) -> Result<(), String> {
    for target in &council.members {
        let relay =
            runtime.block_on(start_relay(target.peer.clone(), DELAY)).map_err(|error| error.to_string())?;
        for member in council.members.iter().filter(|member| member.peer != target.peer) {
            let path = member.dir().join("node.toml");
            let config = std::fs::read_to_string(&path).map_err(|error| error.to_string())?;
            let config = config.replace(&format!("\"{}\"", target.peer), &format!("\"{relay}\""));
            std::fs::write(path, config).map_err(|error| error.to_string())?;
        }
    }

    (0..council.members.len()).try_for_each(|member| council.stop(member))?;
    (0..council.members.len()).try_for_each(|member| council.restart(member).map(drop))?;
    council.wait_until_ready()
}

/// Starts a relay that adds a delay in each direction.
pub async fn start_relay(target: String, delay: Duration) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        while let Ok((caller, _)) = listener.accept().await {
            let Ok(callee) = TcpStream::connect(&target).await else { continue };
            let (from_caller, to_caller) = caller.into_split();
            let (from_callee, to_callee) = callee.into_split();
            tokio::spawn(pass_late(from_caller, to_callee, delay));
            tokio::spawn(pass_late(from_callee, to_caller, delay));
        }
    });
    Ok(address)
}

async fn pass_late(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, delay: Duration) -> io::Result<()> {
    to.as_ref().set_nodelay(true)?;
    let (line, mut arriving) = mpsc::channel(4096);
    tokio::spawn(async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(read @ 1..) = from.read(&mut buffer).await
            && line.send((Instant::now() + delay, buffer[..read].to_vec())).await.is_ok()
        {}
    });

    while let Some((due, bytes)) = arriving.recv().await {
        sleep_until(due).await;
        to.write_all(&bytes).await?;
    }
    Ok(())
}
