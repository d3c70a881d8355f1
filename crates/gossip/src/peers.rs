//! The addresses of peers: a bounded [`PeerStore`] with its file, and the signed [`BootstrapManifest`] that seeds it.

pub use crate::{
    manifest::{BootstrapManifest, MAX_MANIFEST_PEERS, MAX_MANIFEST_SECONDS, ManifestError},
    peer::{Bucket, Failure, MAX_PEER_ERROR_BYTES, Peer, PeerKey, Role, Source, Success, UNHEALTHY_FAILURES},
    peer_file::{MAX_PEER_FILE_BYTES, PeerFileError},
    peer_store::{Added, MAX_PEERS, PeerStore, PeersFull, Reach},
};
