//! `jurat use --forget`

use std::{
    ffi::OsStr,
    path::{self, Path},
};

use jurat_log::fingerprint;
use jurat_text::names;

use crate::{
    Failure,
    shared::{
        defaults::{ConfigText, Defaults, List, Pin},
        history::TypedNetwork,
        keys::public_key::PublicKey,
    },
};

/// Removes a signer from every log, or else a log with its signers. Returns a note for the user.
pub(super) fn run(typed: &OsStr, path: &Path, text: &mut ConfigText) -> Result<String, Failure> {
    let known = text.parse(path)?;
    match forget_signer(typed, &known, text)? {
        0 => {}
        1 => return Ok("forgot the signer".into()),
        count => return Ok(format!("forgot {count} entries in your lists of signers")),
    }

    // The typed text is not repeated, since it could be a secret key.
    let place = find_log(typed, &known)?.ok_or_else(|| {
        Failure::Usage("--forget takes a pinned log or a trusted signer, as 'jurat use' shows them".into())
    })?;
    if place == 0 && known.pins.len() > 1 {
        return Err(Failure::Usage(
            "this is the default log: make another one the default first, with 'jurat use LOG'".into(),
        ));
    }
    text.remove_log(place)?;
    // Without any list, every signer would pass.
    if known.names_signers && !text.parse(path)?.names_signers {
        text.add_empty(List::Keys);
    }
    let history = known.pins[place].council.as_deref().map(names::shown);
    let history = history.map_or_default(|file| format!("; its history stays in {file}"));
    Ok(format!("forgot the log and its signers{history}"))
}

/// Returns the number of entries that were removed.
fn forget_signer(typed: &OsStr, known: &Defaults, text: &mut ConfigText) -> Result<usize, Failure> {
    let (word, key) = (typed.to_string_lossy(), PublicKey::read(typed).ok().map(|public| public.key));
    let is_meant = |listed: &Path| {
        let is_same_key = |public: PublicKey| {
            key == Some(public.key)
                || fingerprint(&public.key).replace(' ', "") == word.replace(' ', "")
                || public.name.is_some_and(|name| name.as_str() == word)
        };
        is_same_file(typed, listed, &known.file) || PublicKey::read(listed).is_ok_and(is_same_key)
    };

    let mut count = 0;
    for (log, pin) in known.pins.iter().enumerate() {
        let keys = pin.trusted_keys.iter().map(|listed| is_meant(listed)).collect::<Vec<_>>();
        let federations = pin.trusted_federations.iter().map(|id| id.to_string() == word).collect();
        for (list, meant) in [(List::Keys, keys), (List::Federations, federations)] {
            for place in (0..meant.len()).rev().filter(|place| meant[*place]) {
                text.remove(log, list, place)?;
                count += 1;
            }
        }
    }
    Ok(count)
}

/// Returns the place of the pinned log with this origin, network, node, history or policy.
pub(super) fn find_log(typed: &OsStr, known: &Defaults) -> Result<Option<usize>, Failure> {
    let word = typed.to_string_lossy();
    let network = TypedNetwork::new(&word).ok();
    let is_meant = |pin: &Pin| {
        let history = pin.history().ok().flatten();
        let genesis = history.as_ref().map(jurat_council::CouncilHistory::genesis);
        let mut nodes = pin.node.iter().flat_map(|nodes| nodes.split(','));
        genesis.is_some_and(|genesis| {
            genesis.origin().as_str() == word || network.is_some_and(|typed| typed.is(genesis.network()))
        }) || nodes.any(|node| node.trim_end_matches('/') == word.trim_end_matches('/'))
            || pin.council.iter().chain(&pin.policy).any(|file| is_same_file(typed, file, &known.file))
    };

    let mut places = (0..known.pins.len()).filter(|place| is_meant(&known.pins[*place]));
    match (places.next(), places.next()) {
        (place, None) => Ok(place),
        _ => Err(Failure::Usage("several pinned logs have this name: give the network's id".into())),
    }
}

/// Compares paths without reading them, since the file may be gone. The typed one may be written as in the settings.
fn is_same_file(typed: &OsStr, listed: &Path, config: &Path) -> bool {
    let Ok(listed) = path::absolute(listed) else { return false };
    [typed.into(), config.with_file_name(typed)].iter().flat_map(path::absolute).any(|typed| typed == listed)
}
