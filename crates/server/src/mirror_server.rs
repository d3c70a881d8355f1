//! Mirroring without a node, with the same copies under the same paths.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use jurat_config::MirrorConfig;
use jurat_http::{listen, serve_with};
use jurat_store::DiskError;
use tokio::{runtime::Handle, sync::watch};
use tracing::info;

use super::{LogShown, Outgoing, RunError, http, mirror::Mirrors, sockets::local_address};

/// Mirrors the logs in a directory and serves them, until `stop` changes.
pub async fn serve_mirrors(
    dir: PathBuf,
    config: &MirrorConfig,
    outgoing: Outgoing,
    address: SocketAddr,
    max_connections: usize,
    mut stop: watch::Receiver<bool>,
) -> Result<(), RunError> {
    let listener = listen("HTTP", address, "--listen")?;
    let address = local_address(&listener)?;
    let visitors = http::VisitorFilter::of_mirror(&dir, address);
    let mirrors = Mirrors::new(dir, config, outgoing);
    let (stop_tasks, stopped) = watch::channel(false);
    let mirror_task = tokio::spawn(mirrors.clone().run(stopped.clone()));
    let router = http::mirror_router(mirrors, &visitors);
    let http_task = tokio::spawn(serve_with(
        listener,
        router.into(),
        http::cors::AllowReads,
        max_connections,
        Arc::default(),
        stopped,
    ));
    info!(http = %address, "mirror runs");
    let _ = stop.changed().await;
    let _ = stop_tasks.send(true);
    let _ = tokio::join!(mirror_task, http_task);
    info!("mirror stopped");
    Ok(())
}

/// Runs one round for each log in a directory and returns the resulting states. Calls `say` with the reason
/// for any waiting.
pub async fn sync_mirrors(
    dir: PathBuf,
    config: &MirrorConfig,
    outgoing: Outgoing,
    say: impl Fn(String) + Send + 'static,
) -> Result<Vec<LogShown>, DiskError> {
    let mirrors = Mirrors::new(dir, config, outgoing);
    let tasks = Handle::current();
    let synced = tokio::task::spawn_blocking(move || mirrors.sync_once(&tasks, &say)).await;
    synced.unwrap_or_else(|error| Err(DiskError::new("mirror", Path::new(""), error.into())))
}
