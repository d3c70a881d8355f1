//! The steps that `jurat init --public` leaves to its user.

use std::path::Path;

use super::{public::PublicLog, site::Site};
use crate::{
    names,
    shared::{advice, files::is_same_disk},
};

/// The directory whose nodes the packaged service runs.
const SERVICE_NODES: &str = "/var/lib/jurat";
/// The only other directory in which that service may write.
const SERVICE_COPIES: &str = "/mnt/jurat";

/// Returns each step as a sentence, with its commands on further lines. Both directories are real paths.
pub(super) fn left(log: &PublicLog, site: &Site, dir: &Path, copy: Option<&Path>) -> Vec<String> {
    let PublicLog { url, network, federation, .. } = log;
    let node = quoted(dir);
    let mut steps = vec![format!(
        "Take {} off this machine. It can retire the node's key if that is stolen.",
        names::shown(&log.spare)
    )];
    if copy.is_some_and(|copy| is_same_disk(copy, dir)) {
        steps.push(format!(
            "Mount another disk at {}, owned by the node's user. The copy is on the node's own disk.",
            log.copy
        ));
    }
    steps.push(format!("Back up to another disk, since the copy has no key:\njurat backup {node} BACKUP"));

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
