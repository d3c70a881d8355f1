//! Sealed files: their ids, attachments and payments, and the messages of members about them.

use jurat_bulletin::{Effort, Rules, UnixSeconds};
use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, NetworkId, SigningKey};
use jurat_mail::{
    Attachment, BlobStore, BlobTransfer, BulletinMessage, FileId, FileMessage, FileSealer, Offer, Payment,
    Tally,
};
use jurat_pbft::ReplicaId;

use super::{Seed, seed};

fn attachment() -> Attachment {
    FileSealer::new(&[1; 32]).attachment(Tally::default()).expect("an empty file is short")
}

/// Whatever is accepted has one encoding, and no message makes a node keep more than a member's room.
pub(super) fn any(input: &[u8]) -> Option<()> {
    let key = SigningKey::from_seed(&[2; 32]).verifying_key();
    if let Some(attachment) = Attachment::of(input) {
        assert_eq!(*attachment.encode(), input);
    } else if let Some(id) = str::from_utf8(input).ok().and_then(FileId::parse) {
        assert_eq!(id.to_string().as_bytes(), input);
    } else if let Some(message) = FileMessage::of(&BulletinMessage::Mail(EntryBytes(input.into()))) {
        let mut courier = BlobTransfer::default();
        let mut shelf = BlobStore::new(&key, 1);
        courier.set_links(&[(ReplicaId(1), key)].into(), 0);
        courier.poll(&[(attachment().id, 0)], 0);
        courier.hear(
            ReplicaId(1),
            message,
            |_, _| None,
            |id, index, chunk| id.genuine_chunks(index, chunk) > 0,
            0,
        );
        assert!(courier.offered().filter(|(key, offer)| shelf.accept(key, offer, 0)).count() <= 40);
        courier.poll(&shelf.missing(), 0);
    } else {
        let rules = Rules::new(NetworkId(Digest::of(b"network")));
        Payment::check(input, attachment().id, key, Effort::new(0), &rules, UnixSeconds(0)).ok()?;
    }
    Some(())
}

pub(super) fn seeds() -> Vec<Seed> {
    let id = attachment().id;
    let carried = |message: FileMessage| match message.wrapped() {
        BulletinMessage::Mail(EntryBytes(bytes)) => bytes.to_vec(),
        _ => Vec::new(),
    };
    vec![
        seed("attachment", &*attachment().encode()),
        seed("id", id.to_string()),
        seed(
            "offers",
            carried(FileMessage::Offers(vec![Offer { id, until: 1, letter: None, for_guest: false }])),
        ),
        seed("want", carried(FileMessage::Want(id, 0, 1))),
        seed("payment", [0; 12]),
    ]
}
