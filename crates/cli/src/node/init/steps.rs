//! The steps that setting up a public node leaves to its operator. Each is a sentence, with its commands on further lines.

use std::path::{Path, PathBuf};

use jurat_server::internal::layout;

use super::{public::PublicLog, site::Site};
use crate::{
    names,
    shared::{advice::path as quoted, files::is_same_disk},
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

/// Returns the steps for a solo log. All directories are real paths.
pub(super) fn left(
    log: &PublicLog,
    site: &Site,
    dir: &Path,
    copy: Option<&Path>,
    backups: Option<&Path>,
) -> Vec<String> {
    let mut steps = vec![remove_spare(&log.spare)];
    let at_risk: Vec<_> =
        copy.into_iter().chain(backups).filter(|place| is_same_disk(place, dir)).map(names::shown).collect();
    if !at_risk.is_empty() {
        steps.push(format!(
            "Mount another disk for {}, which would be lost with the node's own. Move the files there, with the same path and owner.",
            at_risk.join(" and ")
        ));
    }
    steps.push(format!("Back up to another disk, since the copy has no key:\n{}", backup_command(dir)));
    steps.extend(start(dir, log.sealed, copy));
    steps.push(serve(site, dir));
    steps.push(publish(&log.url, &log.network, log.federation.as_str()));
    steps
}

/// Numbers the steps for people.
pub(crate) fn describe(steps: &[String]) -> String {
    let numbered =
        (1..).zip(steps).map(|(number, step)| format!("\n  {number}. {}", step.replace('\n', "\n       ")));
    format!("left to do:{}", numbered.collect::<String>())
}

pub(crate) fn remove_spare(spare: &Path) -> String {
    format!("Take {} off this machine. It can retire the node's key if that is stolen.", names::shown(spare))
}

/// Returns the command that backs a node up to a free place: on the second disk, or else in the current directory.
pub(crate) fn backup_command(dir: &Path) -> String {
    let first = match place_of_backups(dir) {
        Some(folder) if folder.is_dir() => folder.join("first"),
        Some(folder) => folder.with_extension("first"),
        None => format!("{}-backup", instance(dir)).into(),
    };
    let mut place = first.clone();
    for number in 2..u16::MAX {
        if !place.exists() {
            break;
        }
        place = format!("{}-{number}", first.display()).into();
    }
    format!("jurat backup {} {}", quoted(dir), quoted(&place))
}

/// Returns the steps that start the node in a real path: as a service, if the package has one for it.
pub(crate) fn start(dir: &Path, is_sealed: bool, copy: Option<&Path>) -> Vec<String> {
    if dir.parent() != Path::new(SERVICE_NODES).canonicalize().ok().as_deref() {
        return vec![format!("Start the node:\njurat run {}", quoted(dir))];
    }

    let instance = quoted(instance(dir).as_ref());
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

pub(crate) fn serve(site: &Site, dir: &Path) -> String {
    format!(
        "Get a certificate, and let nginx serve the log:\n\
         certbot certonly --nginx -d {} --deploy-hook 'systemctl reload nginx'\n\
         cp {} {}\n\
         systemctl reload nginx",
        site.host,
        quoted(&dir.join(layout::PROXY)),
        site.place_in_nginx()
    )
}

pub(crate) fn publish(url: &str, network: &str, federation: &str) -> String {
    format!(
        "Publish this command for your readers:\njurat use {url} --network {network} --federation {federation}"
    )
}

/// Returns the name of a node's directory, which tells the nodes of one machine apart.
fn instance(dir: &Path) -> String {
    let real = dir.canonicalize();
    real.as_deref().unwrap_or(dir).file_name().unwrap_or_default().to_string_lossy().into()
}
