//! The bytes of frames, journal records and files. `jurat-member` pins each message and record of `jurat-pbft`.

use std::{path::Path, sync::Arc};

use jurat_crypto::{NetworkId, SigningKey};
use jurat_pbft::{ReplicaId, RequestDigest, Sequence};
use jurat_pins::{bytes, check_enum, digest, key, pinned, signature};
use jurat_store::{MemFs, Vfs};

use crate::{
    bundle::{Bundle, Operation},
    disk::{Directory, DirectoryId, Entry},
    frame::Frame,
    snapshot::{Head, Offer},
};

const HEAD: Head = Head { sequence: Sequence(1), length: 2, content: digest(3) };

/// Returns one of the pinned messages of `jurat-pbft`, by the position of its variant.
fn message(position: usize) -> jurat_pbft::Message {
    jurat_codec::decode(&pinned("consensus message")[position]).unwrap()
}

fn link() -> jurat_pbft::EpochLink {
    let jurat_pbft::Message::Epoch(link) = message(11) else { panic!("not a link") };
    link
}

fn bundle() -> Bundle {
    let operations = [Operation::Update(b"update").encode()];
    Bundle::sign(&SigningKey::from_seed(&[1; 32]), NetworkId(digest(2)), ReplicaId(3), 4, &operations)
}

#[test]
fn frames() {
    let jurat_pbft::Message::Decided(batch, proof) = message(8) else { panic!("not a decision") };
    let offer = Offer { head: HEAD, certificate: link().certificate, links: vec![bytes("link")] };
    check_enum(
        "pbft-net frame",
        &[
            Frame::Consensus(Box::new(message(1))),
            Frame::Bundle(bundle()),
            Frame::Waiting(vec![bundle().id]),
            Frame::FetchBundles(vec![RequestDigest(digest(1))]),
            Frame::Fetched,
            Frame::Decided(batch, proof, vec![bundle()]),
            Frame::Truncated(Sequence(1)),
            Frame::FetchOffer(Some(Sequence(1))),
            Frame::Offer(Some(Box::new(offer))),
            Frame::FetchChunk(Sequence(1), 2),
            Frame::Chunk(Sequence(1), 2, bytes("chunk")),
            Frame::KeyReused,
            Frame::SignsOutputs(true),
            Frame::FetchSignature(1),
            Frame::Signature(1, Some(signature(2))),
        ],
    );
}

#[test]
fn records() {
    let (directory, snapshot) = (DirectoryId([4; 16]), Some((HEAD, Some(link().certificate))));
    check_enum(
        "pbft-net record",
        &[
            Entry::Header { directory, starts: 5, snapshot },
            Entry::Link(Box::new(link())),
            Entry::Peer(key(1), directory),
            Entry::Bundle(bundle()),
            Entry::Consensus(Box::new(jurat_pbft::Record::Epoch(link()))),
        ],
    );
}

#[test]
fn range_of_batches_without_updates() {
    let vfs: Arc<dyn Vfs> = Arc::new(MemFs::new());
    vfs.create_dir_all(Path::new("/data")).unwrap();
    let directory = Directory { vfs: vfs.clone(), path: "/data".into() };
    directory.write_quiet(&(1..2)).unwrap();
    assert_eq!([vfs.read(Path::new("/data/quiet"), 1024).unwrap()], *pinned("pbft-net quiet file"));
    assert_eq!(directory.read_quiet().unwrap(), 1..2);
}
