//! The sockets on which the owner of a member or a guest reaches mail and gates.

use std::{path::Path, sync::Arc};

use jurat_config::{Config, DataError, mail_files::private_dir};
use jurat_http::listen;
use tokio::{net::TcpListener, sync::watch};
use tracing::warn;

use super::{
    Bulletins, MailStartError, owner,
    owner_tcp::{Token, serve_tcp},
};

/// The owner's port, if one is configured.
pub struct OwnerAccess(Option<TcpListener>);

impl OwnerAccess {
    /// Opens the owner's port, if one is configured.
    pub fn bind(config: &Config) -> Result<Self, MailStartError> {
        let listener = config
            .owner_listen()
            .map_err(DataError::from)?
            .map(|address| listen("the node's owner", address, "--owner-listen"));
        Ok(Self(listener.transpose()?))
    }

    /// Opens the socket in the data directory. The returned future serves it and the port until `stop` changes.
    pub fn serve(
        self,
        data: &Path,
        bulletins: Arc<Bulletins>,
        stop: watch::Receiver<bool>,
    ) -> Result<impl Future<Output = ()> + use<>, DataError> {
        // The path of a Unix socket is limited to about a hundred bytes. A node with a longer one still keeps its log.
        let socket = owner::listen(data).inspect_err(|error| {
            let path = owner::socket(data);
            warn!(%error, path = %path.display(), "can't open the socket for the node's owner: `jurat dm` and `jurat gate` don't work");
        });
        let unusable = |error| DataError::Owner { path: private_dir(data), error };
        let token = self.0.as_ref().map(|_| Token::open(data)).transpose().map_err(unusable)?;

        Ok(async move {
            let on_socket = async {
                if let Ok(socket) = socket {
                    owner::serve(socket, bulletins.clone(), stop.clone()).await;
                }
            };
            let on_port = async {
                if let Some((port, token)) = self.0.zip(token) {
                    serve_tcp(port, token, bulletins.clone(), stop.clone()).await;
                }
            };
            tokio::join!(on_socket, on_port);
        })
    }
}
