//! Bulletins, mail and private groups, which members of a Jurat council exchange beside the log, without I/O.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]

mod bulletins;
mod commitments;
mod files;
mod gates;
mod mail;
mod old_formats;
mod sealed_rows;
mod secrets;

pub use bulletins::guests::{
    Custody, GuestRequest, GuestStanding, MailPoll, NotHosted, Reply, Session, Ticket, TicketError,
};
pub use bulletins::{BulletinEffects, BulletinExchange, BulletinMessage, ExchangeCounts, PersistedPosting};
pub use files::{
    Account, Addressee, Attachment, BlobStore, BlobTransfer, CHUNK_BYTES, FileId, FileMessage, FileRecord,
    FileSealer, FileState, MAX_FILE_BYTES, Need, NotPaid, Offer, Payment, SEALED_CHUNK_BYTES, Sweep, Tally,
};
pub use gates::{
    AnswerLetter, GateChange, GateCounts, GateExchange, GateNote, GateRow, GateState, GateView, ITEM_LIFE,
    ItemRefusal, MAX_ANSWER_BYTES, MAX_GATES, MAX_ITEM_BYTES_OF_ONE, MAX_ITEMS_OF_ONE, MAX_UNREAD,
    MAX_UNREAD_BYTES, NotAnswered, NotDone, Outcome, PackageRefusal, Said, Stretch, open_answers,
};
pub use gates::{
    GapNotice, GapScope, OpenGap, ReaderTrouble, TipReport, answer_number, expired_answers, open_gap_notices,
    open_reports,
};
pub use mail::{
    Arrival, INBOX_LIFE, Incoming, LetterHead, MAX_FILE_NAME_BYTES, MAX_INBOX_BYTES_OF_ONE, MAX_INBOX_OF_ONE,
    MAX_MESSAGE_BYTES, MAX_READ_BYTES, MAX_SENT, MAX_SHARED_BYTES, MAX_UNREAD_MESSAGES, MailChange,
    MailCounts, MailExchange, MailRefusal, MailRow, NoWriter, NotReceived, NotSent, NotShared, Outgoing,
    PREKEY_LIFE, READ_LIFE, SENT_LIFE, SentLetter, SentState, SentView, Writer,
};
pub use mail::{Gap, GapCause, Loss, LossReason, NotNamed, RecordChange, RecordName, end_of_use};
pub use sealed_rows::{STORAGE_KEY_LIFE, StorageKey};
pub use secrets::{SEALED_SECRET_BYTES, SecretSeal};

pub use jurat_codec::EntryBytes;
