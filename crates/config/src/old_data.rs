//! Signs that a data directory has forgotten what its node signed. Running with it could fork the log.

use jurat_council::CouncilHistory;
use jurat_engine::StoredLedger;
use jurat_log::{Checkpoint, Note};
use jurat_member::{Absence, Core, MembershipState, Position, Record};
use jurat_store::{MAX_CHECKPOINT_BYTES, StdFs, Vfs as _};

use crate::{Config, DataError, NodeFiles};

const ADVICE: &str = "put the current files back. Without them this data directory is lost, and the node needs \
    'jurat council rejoin': docs/recovery.md";

/// Returns the size of the published checkpoint, if this node has cosigned it.
pub fn published_size(config: &Config, files: &NodeFiles) -> Option<u64> {
    let note = StdFs.read(&config.data.join("log/checkpoint"), MAX_CHECKPOINT_BYTES as u64).ok()?;
    let (note, key) = (Note::parse(&note).ok()?, &files.member.cosign);
    note.signatures().iter().find(|line| line.is_by(key))?.verify(note.text(), key).ok()?;
    Some(Checkpoint::parse(note.text()).ok()?.size().value())
}

/// Refuses a journal that ends before the last signature in the index. The journal is synced before each flush.
pub(crate) fn check_journal(config: &Config, stored: &Position, records: &[Record]) -> Result<(), DataError> {
    let Some((signed, ..)) = stored.signed else { return Ok(()) };
    let is_recent = |record: &Record| matches!(record, Record::Cosigned { size, .. } if *size >= signed);
    if records.iter().any(is_recent) { Ok(()) } else { Err(old_journal(config, signed, "index.redb")) }
}

/// Refuses a recovered member that is behind its own signatures, unless other members can make up for that.
pub(crate) fn check_recovered(
    config: &Config,
    core: &Core<StoredLedger>,
    published: Option<u64>,
) -> Result<(), DataError> {
    if let Some(absence) = core.absence().filter(Absence::is_fatal) {
        return Err(DataError::Refused(absence.to_string()));
    }
    let (size, signed) = (core.view().head.0.value(), core.position().signed.map_or(0, |(size, ..)| size));
    if let Some(published) =
        published.filter(|published| *published > signed && !core.may_have_signed_before(*published))
    {
        return Err(old_journal(config, published, "log/checkpoint"));
    }
    if size < signed
        && core.membership() == MembershipState::Member
        && core.history().council().members().count() == 1
    {
        return Err(DataError::Refused(format!(
            "{} is an old one: with the journal it has {size} entries, this node has signed {signed}, and there is no \
             other member to ask: {ADVICE}",
            config.data.join("index.redb").display()
        )));
    }
    Ok(())
}

/// Refuses a solo log's data from before it grew. It would sign alone, beside the council.
pub(crate) fn check_not_outgrown(
    config: &Config,
    core: &Core<StoredLedger>,
    files: &NodeFiles,
) -> Result<(), DataError> {
    let is_alone = core.membership() == MembershipState::Member && core.replica().council().size() == 1;
    if is_alone && files.council.as_ref().and_then(CouncilHistory::growth).is_some() {
        return Err(DataError::Refused(format!(
            "{} has the solo log, but {} shows that it has grown into a council since: {ADVICE}",
            config.data.display(),
            config.council.display()
        )));
    }
    Ok(())
}

fn old_journal(config: &Config, signed: u64, evidence: &str) -> DataError {
    DataError::Refused(format!(
        "the journal in {} is an old one: {evidence} shows that this node signed a log of {signed} entries, and the \
         journal ends before that: {ADVICE}",
        config.data.join("journal").display()
    ))
}
