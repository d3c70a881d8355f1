//! The steps that `jurat init --public` leaves to its user.

use std::path::{Path, PathBuf};

use super::{public::PublicLog, site::Site};
use crate::{
    names,
    shared::{advice, files::is_same_disk},
};

/// The directory whose nodes the packaged service runs.
const SERVICE_NODES: &str = "/var/lib/jurat";
/// The only other directory in which that service may write.
const SERVICE_COPIES: &str = "/mnt/jurat";

/// Returns the folder on the second disk that the packaged timer prefers, if the service runs this node and has that disk.
pub(crate) fn place_of_backups(dir: &Path) -> Option<PathBuf> {
    let dir = std::path::absolute(dir).ok()?;
    // The machine's files may be below another root, as in an image that is being prepared.
    let root = dir.parent()?.to_str()?.strip_suffix(SERVICE_NODES)?;
    let disk = PathBuf::from(format!("{root}{SERVICE_COPIES}"));
    let name = format!("{}-backups", dir.file_name()?.to_str()?);
    disk.is_dir().then(|| disk.join(name))
}

/// Returns each step as a sentence, with its commands on further lines. All directories are real paths.
pub(super) fn left(
    log: &PublicLog,
    site: &Site,
    dir: &Path,
    copy: Option<&Path>,
    backups: Option<&Path>,
) -> Vec<String> {
    let PublicLog { url, network, federation, .. } = log;
    let node = quoted(dir);
    let mut steps = vec![format!(
        "Take {} off this machine. It can retire the node's key if that is stolen.",
        names::shown(&log.spare)
    )];
    let at_risk: Vec<_> =
        copy.into_iter().chain(backups).filter(|place| is_same_disk(place, dir)).map(names::shown).collect();
    if !at_risk.is_empty() {
        steps.push(format!(
            "Mount another disk for {}, which would be lost with the node's own. Move the files there, with the same path and owner.",
            at_risk.join(" and ")
        ));
    }
    let backup = backups.map_or_else(|| "BACKUP".into(), |backups| quoted(&backups.join("first")));
    steps.push(format!("Back up to another disk, since the copy has no key:\njurat backup {node} {backup}"));

    let nodes = Path::new(SERVICE_NODES).canonicalize().ok();
    match dir.file_name() {
        Some(instance) if dir.parent() == nodes.as_deref() => {
            steps.extend(of_service(&quoted(instance.as_ref()), log.sealed, copy));
        }
        _ => steps.push(format!("Start the node:\njurat run {node}")),
    }

    steps.push(format!(
        "Get a certificate, and let nginx serve the log:\n\
         certbot certonly --nginx -d {} --deploy-hook 'systemctl reload nginx'\n\
         cp {} /etc/nginx/conf.d/jurat.conf\n\
         systemctl reload nginx",
        site.host,
        quoted(&log.proxy)
    ));
    steps.push(format!(
        "Publish this command for your readers:\njurat use {url} --network {network} --federation {federation}"
    ));
    steps
}

fn of_service(instance: &str, is_sealed: bool, copy: Option<&Path>) -> Vec<String> {
    let mut steps = Vec::new();
    if is_sealed {
        steps.push(format!(
            "Give the service the passphrase, and keep it elsewhere too:\nsystemd-ask-password -n | systemd-creds \
             encrypt --name=jurat.passphrase - /etc/credstore.encrypted/jurat.{instance}"
        ));
    }
    if let Some(copy) =
        copy.filter(|copy| !copy.starts_with(SERVICE_COPIES) && !copy.starts_with(SERVICE_NODES))
    {
        steps.push(format!(
            "Let the service write the copy, which is outside {SERVICE_COPIES}. It never sees /home, /root or /tmp:\n\
             printf '[Service]\\nReadWritePaths=\"-%s\"\\n' {} | install -D -m 644 /dev/stdin \
             /etc/systemd/system/jurat@{instance}.service.d/copy.conf",
            quoted(copy)
        ));
    }
    steps.push(format!(
        "Start the node and its daily backup:\nsystemctl enable --now jurat@{instance} jurat-backup@{instance}.timer"
    ));
    steps
}

/// Writes a path as one word for a shell.
fn quoted(path: &Path) -> String {
    advice::quoted(&names::shown(path))
}
