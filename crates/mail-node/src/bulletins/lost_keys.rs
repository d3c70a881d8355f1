//! Missing or damaged keys of messages and gates. They are tried on stored rows. If the node's key has a passphrase,
//! only their checksums can be looked at.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Read as _,
    path::Path,
};

use jurat_config::Config;
use jurat_crypto::{KeyUse, SealingKey, SignedPrekey, SigningKey};
use jurat_engine::{Clock, unix_millis};
use jurat_mail::{
    BulletinExchange, GateRow, INBOX_LIFE, MailRow, SEALED_SECRET_BYTES, SecretSeal, StorageKey,
};
use jurat_store::{BulletinStore, DataDir, StdFs};
use rand::{SeedableRng as _, rngs::StdRng};
use zeroize::Zeroizing;

use crate::bulletins::{Row, row_of};

const STORAGE_KEY_ADVICE: &str = "put it back before the node starts. Without it, the messages and gates that it \
    sealed are lost: have the node removed from its gates and invited again; the log is not affected. \
    This also happens if bulletins.redb belongs to another node";
const PREKEY_ADVICE: &str = "put it back before the node starts, or remove the damaged file, so that the node \
    publishes a new prekey. Messages and invitations on their way must then be sent again; the log is not affected";

/// Describes the lost keys of a stopped node. Returns `None` if the rows are unreadable or another node's.
pub fn lost_keys(config: &Config) -> Option<Vec<String>> {
    let (genesis, node) = (config.read_genesis().ok()?, DataDir::owner(&StdFs, &config.data)?);
    if node.name().as_str() != config.name.as_str() {
        return None;
    }
    let (mut published, mut sealed) = (None, BTreeMap::new());
    let read = BulletinStore::peek_mail(&config.data, |name, value| match row_of(name) {
        Some(Row::Mail(MailRow::Prekey(owner))) if owner == *node.key().as_bytes() => {
            published = SignedPrekey::decode(value, genesis.network()).ok();
        }
        Some(row @ (Row::Mail(MailRow::Kept(_)) | Row::Gate(GateRow::Gate(_) | GateRow::OwnPackages))) => {
            // A sealed row begins with the number of its key. One row for each key is enough.
            if let Some(number) = value.first_chunk() {
                sealed.entry(u32::from_be_bytes(*number)).or_insert_with(|| (row, value.to_vec()));
            }
        }
        _ => {}
    });
    read.ok()?;
    let seal = config.read_seed(None).ok().map(|seed| SecretSeal::new(&seed.signing_key(KeyUse::Link)));
    let seal = seal.as_ref();
    let (mut lost, now) = (Vec::new(), Clock::start().now());
    for (number, (row, value)) in sealed {
        let path = config.data.join(format!("owner/storage-keys/{number}"));
        let opens = is_locked(&path, seal)
            || secret(&path, seal).is_some_and(|key| {
                // This exchange opens one row and is dropped. It signs and seals nothing that is kept.
                let (signer, entropy) = (SigningKey::from_seed(&[0; 32]), StdRng::seed_from_u64(0));
                let mut exchange =
                    BulletinExchange::new(genesis.rules(), config.bulletins.limits(), signer, entropy);
                let keys = vec![StorageKey { number, key }];
                exchange.restore_storage_keys(&keys);
                let unreadable = match row {
                    Row::Mail(row) => exchange.restore_mail_rows(now, vec![(row, value)]),
                    Row::Gate(row) => exchange.restore_gates(now, keys, vec![(row, value)]),
                };
                unreadable == 0
            });
        if !opens {
            lost.extend(describe(&path, STORAGE_KEY_ADVICE));
        }
    }
    lost.extend(lost_prekeys(&config.data.join("owner/prekeys"), published.as_ref(), seal));
    // A damaged row is not the fault of its key.
    (lost.is_empty() || BulletinStore::check_file(&config.data).is_ok()).then_some(lost)
}

/// Compares the secrets with the published prekey.
fn lost_prekeys(dir: &Path, published: Option<&SignedPrekey>, seal: Option<&SecretSeal>) -> Vec<String> {
    let (mut lost, mut keys) = (Vec::new(), Vec::new());
    // A directory that can't be opened is not lost, and a start reports it.
    if fs::read_dir(dir).is_err_and(|error| error.kind() == std::io::ErrorKind::PermissionDenied) {
        return Vec::new();
    }
    for path in fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()) {
        match secret(&path, seal) {
            Some(secret) => keys.push(SealingKey::from_bytes(&secret).public()),
            None if is_locked(&path, seal) => lost.push(None),
            None => lost.push(describe(&path, PREKEY_ADVICE)),
        }
    }
    let kept_from = u32::try_from(unix_millis() / 1000).unwrap_or(u32::MAX).saturating_sub(INBOX_LIFE);
    let needed = published.and_then(|prekey| prekey.key_at(prekey.begins().max(kept_from)));
    if lost.is_empty()
        && needed.is_some_and(|needed| keys.iter().all(|key| key.as_bytes() != needed.as_bytes()))
    {
        return vec![format!("the newest key in {} is missing or damaged: {PREKEY_ADVICE}", dir.display())];
    }
    lost.into_iter().flatten().collect()
}

/// Describes a lost key. A file that can't be opened is not lost, and a start reports it.
fn describe(path: &Path, advice: &str) -> Option<String> {
    let state = if path.try_exists().ok()? { File::open(path).ok().map(|_| "damaged")? } else { "missing" };
    Some(format!("{} is {state}: {advice}", path.display()))
}

fn secret(path: &Path, seal: Option<&SecretSeal>) -> Option<Zeroizing<[u8; 32]>> {
    let bytes = stored(path)?;
    // Earlier versions stored secrets as they are.
    <[u8; 32]>::try_from(&bytes[..]).ok().map(Zeroizing::new).or_else(|| seal?.open(&bytes))
}

/// Returns true if a secret is undamaged, and the key that opens it is not at hand.
fn is_locked(path: &Path, seal: Option<&SecretSeal>) -> bool {
    seal.is_none() && stored(path).is_some_and(|bytes| SecretSeal::is_intact(&bytes))
}

fn stored(path: &Path) -> Option<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(SEALED_SECRET_BYTES + 1));
    File::open(path).ok()?.take(SEALED_SECRET_BYTES as u64 + 1).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}
