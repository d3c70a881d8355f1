//! Conversion of the exchange's records to rows of the store.

use jurat_bulletin::BulletinKey;
use jurat_crypto::Digest;
use jurat_gates::GateId;
use jurat_mail::{BulletinEffects, GateRow, MailRow, RecordChange, RecordName};
use jurat_store::{BulletinChanges, MailName, PostingName};

/// Returns all rows to store and remove.
pub(super) fn changes<'a>(effects: &'a BulletinEffects, records: &'a [RecordChange]) -> BulletinChanges<'a> {
    let records = records.iter().map(|(name, row)| (record_name(name), row.as_deref()));
    let mail = effects.mail.iter().map(|(row, value)| (mail_name_of(row), value.as_deref()));
    let gates = effects.gates.iter().map(|(row, value)| (gate_name_of(row), value.as_deref()));
    BulletinChanges {
        stored: effects.persist.iter().map(|posting| (name_of(&posting.key), &*posting.bytes)).collect(),
        removed: effects.forget.iter().map(name_of).collect(),
        mail: mail.chain(gates).chain(records).collect(),
    }
}

fn mail_name_of(row: &MailRow) -> MailName {
    let (kind, bytes) = match row {
        MailRow::Letter(id) => (1, id.as_bytes()),
        MailRow::Filed(id) => (2, id.as_bytes()),
        MailRow::Prekey(owner) => (3, owner),
        MailRow::Message(id) => (9, id.as_bytes()),
        MailRow::Received(id) => (10, id.as_bytes()),
        MailRow::Kept(id) => (11, id.as_bytes()),
        MailRow::Read(id) => (12, id.as_bytes()),
        MailRow::Sent(id) => (13, id.as_bytes()),
        MailRow::Understands(member) => (14, member),
    };
    let mut name = [kind; 33];
    name[1..].copy_from_slice(bytes);
    name
}

fn gate_name_of(row: &GateRow) -> MailName {
    let (kind, bytes) = match row {
        GateRow::Item(id) => (4, id.as_bytes()),
        GateRow::Gate(id) => (5, id.0.as_bytes()),
        GateRow::Note(id) => (6, id.as_bytes()),
        GateRow::OwnPackages => (7, &[0; 32]),
        GateRow::MemberPackages(owner) => (8, owner),
        GateRow::Read(id) => (15, id.0.as_bytes()),
    };
    let mut name = [kind; 33];
    name[1..].copy_from_slice(bytes);
    name
}

/// The kind of a stored row.
pub(crate) enum Row {
    Mail(MailRow),
    Gate(GateRow),
}

/// Parses a row's name. Returns `None` for names of unknown kinds, which a later version may have written.
pub(crate) fn row_of(name: &MailName) -> Option<Row> {
    let (kind, bytes) = (name[0], name.last_chunk::<32>()?);
    let digest = Digest::from_bytes(*bytes);
    Some(match kind {
        1 => Row::Mail(MailRow::Letter(digest)),
        2 => Row::Mail(MailRow::Filed(digest)),
        3 => Row::Mail(MailRow::Prekey(*bytes)),
        4 => Row::Gate(GateRow::Item(digest)),
        5 => Row::Gate(GateRow::Gate(GateId(digest))),
        6 => Row::Gate(GateRow::Note(digest)),
        7 => Row::Gate(GateRow::OwnPackages),
        8 => Row::Gate(GateRow::MemberPackages(*bytes)),
        9 => Row::Mail(MailRow::Message(digest)),
        10 => Row::Mail(MailRow::Received(digest)),
        11 => Row::Mail(MailRow::Kept(digest)),
        12 => Row::Mail(MailRow::Read(digest)),
        13 => Row::Mail(MailRow::Sent(digest)),
        14 => Row::Mail(MailRow::Understands(*bytes)),
        15 => Row::Gate(GateRow::Read(GateId(digest))),
        _ => return None,
    })
}

/// Returns the name of a posting's row.
pub(super) fn name_of(key: &BulletinKey) -> PostingName {
    let mut name = [0; 68];
    name[..32].copy_from_slice(key.topic.0.as_bytes());
    name[32..36].copy_from_slice(&key.time.0.to_be_bytes());
    name[36..].copy_from_slice(key.content.0.as_bytes());
    name
}

/// The kind of the rows with notices of guests and for them.
pub(super) const NOTICE: u8 = 32;

/// Returns the name of the row of a notice or a record.
fn record_name((kind, subject): &RecordName) -> MailName {
    let mut name = [*kind; 33];
    name[1..].copy_from_slice(subject.as_bytes());
    name
}
