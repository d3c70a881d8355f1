//! The steps that setting up or restoring a public node leaves to its operator. Each is a sentence, with its commands on
//! further lines. They follow from the machine's files, so a step that is done is left out.

use std::path::{Path, PathBuf};

use jurat_client::key_file;
use jurat_config::{
    Service, is_same_disk,
    layout::{self, Setting},
    place_of_backups,
};
use jurat_server::backup_command;
use jurat_text::{Command, names};
use jurat_trust::FederationId;

use super::site::Site;
use crate::{
    Failure,
    shared::{node_data::foreign_places, node_dir::NodeDir},
};

/// Maximum length of the name of a directory that the service runs. A unit's whole name has at most 255 bytes.
const MAX_INSTANCE_BYTES: usize = 200;

/// Refuses a new node in the service's place if systemd can't carry the name of its directory.
pub(crate) fn check_service(dir: &Path) -> Result<(), Failure> {
    match Service::of(dir) {
        Some(service) if !can_run(&service) => Err(Failure::Usage(format!(
            "systemd can't run a node in {}: the directory's name is part of the unit's, so it has at most \
             {MAX_INSTANCE_BYTES} ASCII letters, digits, '.', '_' and '-'",
            names::shown(dir)
        ))),
        _ => Ok(()),
    }
}

/// The units take their instance for a path as it is. `systemctl` escapes other characters, and `:` separates values.
fn can_run(Service { instance, .. }: &Service) -> bool {
    instance.len() <= MAX_INSTANCE_BYTES
        && instance.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

/// Returns the steps for a new solo log.
pub(super) fn left(node: &NodeDir, spare: Option<&Path>, is_sealed: bool) -> Vec<String> {
    let machine = Machine::of(node);
    let mut steps = Vec::from_iter(spare.map(remove_spare));
    steps.push(format!("Back up to another disk, since no copy has the key:{}", machine.backup().line()));
    steps.extend(machine.setup(is_sealed));
    steps
}

/// Returns the step by which a solo log for known writers gets its first one.
pub(super) fn enrol_writer(dir: &Path) -> String {
    let enrol = Command::new("jurat federation add-attestors").placeholder("VKEY").flag("--key KEY_FILE");
    format!(
        "Once the node runs, enrol each writer with the vkey and the file from 'jurat keygen':{}",
        enrol.path_option("--key", dir, "DIR").line()
    )
}

/// Returns the steps that bring a node from a backup to where its founding ended.
pub(crate) fn after_restore(node: &NodeDir) -> Vec<String> {
    let machine = Machine::of(node);
    let mut steps = machine.setup(key_file::is_sealed(&node.config.key));
    steps.push(format!("Make a new backup on another disk:{}", machine.backup().line()));
    steps
}

/// Numbers the steps for people.
pub(crate) fn describe(steps: &[String]) -> String {
    let numbered =
        (1..).zip(steps).map(|(number, step)| format!("\n  {number}. {}", step.replace('\n', "\n   ")));
    format!("left to do:{}", numbered.collect::<String>())
}

pub(crate) fn remove_spare(spare: &Path) -> String {
    format!("Take {} off this machine. It can retire the node's key if that is stolen.", names::shown(spare))
}

pub(crate) fn publish(url: &str, network: &str, federation: &FederationId) -> String {
    let pin = Command::new("jurat use").operand(url, "URL").option("--network", network, "ID");
    format!(
        "Publish this command for your readers:{}",
        pin.option("--federation", federation, "FEDERATION").line()
    )
}

/// The machine around a node.
pub(crate) struct Machine<'a> {
    node: &'a NodeDir,
    /// The real path of the node's directory.
    dir: PathBuf,
    /// The packaged service, if it can run the node where that is.
    service: Option<Service>,
}

impl<'a> Machine<'a> {
    pub(crate) fn of(node: &'a NodeDir) -> Self {
        let dir = node.path.canonicalize().unwrap_or_else(|_| node.path.clone());
        Self { node, service: Service::of(&dir).filter(can_run), dir }
    }

    /// Returns the steps that are left until the node runs behind nginx, with its daily backup.
    pub(crate) fn setup(&self, is_sealed: bool) -> Vec<String> {
        let mut steps = Vec::from_iter(self.second_disk());
        steps.extend(
            self.chown().map(|command| format!("Give these files to the service's user:{}", command.line())),
        );
        if let Some(service) = &self.service {
            steps.extend(self.variables(service));
            steps.extend(is_sealed.then(|| self.credential(service)).flatten());
            steps.extend(self.access_to_copy(service));
        }
        steps.extend(self.start());
        steps.extend(self.nginx());
        steps
    }

    /// Returns the command that backs the node up.
    pub(crate) fn backup(&self) -> Command {
        backup_command(&self.dir)
    }

    /// Returns the command that gives the service's user the node's files, if another user has some. A new machine
    /// has other user ids.
    pub(crate) fn chown(&self) -> Option<Command> {
        let further: Vec<_> = self.copy().into_iter().chain(place_of_backups(&self.dir)).collect();
        let places = foreign_places(&self.service.as_ref()?.nodes(), &self.dir, &further);
        let chown = Command::new("chown -R jurat:");
        (!places.is_empty()).then(|| places.iter().fold(chown, |chown, place| chown.path(place, "DIR")))
    }

    /// Returns the command that starts the node, or restarts it.
    pub(crate) fn start_command(&self) -> Command {
        match &self.service {
            Some(service) => Command::new("systemctl restart").operand(unit(service), "UNIT"),
            None => Command::new("jurat run").path(&self.dir, "DIR"),
        }
    }

    /// Returns the place of one of the machine's files.
    fn path(&self, file: &str) -> PathBuf {
        self.service.as_ref().map_or_else(|| file.into(), |service| service.path(file))
    }

    /// Returns the real path of the published copy, if that is a directory.
    fn copy(&self) -> Option<PathBuf> {
        Setting::PublishTo.get(&self.node.config)?.canonicalize().ok()
    }

    fn second_disk(&self) -> Option<String> {
        // The other members have a council's log.
        let is_solo = self.node.history().is_some_and(|history| history.council().size() == 1);
        let places = self.copy().filter(|_| is_solo).into_iter().chain(place_of_backups(&self.dir));
        let at_risk: Vec<_> =
            places.filter(|place| is_same_disk(place, &self.dir)).map(|place| names::shown(&place)).collect();
        (!at_risk.is_empty()).then(|| {
            format!(
                "Mount another disk for {}, which would be lost with the node's own. Move the files there, with the same path and owner.",
                at_risk.join(" and ")
            )
        })
    }

    fn variables(&self, service: &Service) -> Option<String> {
        let saved = self.dir.join(layout::VARIABLES);
        let file = service.path(&format!("/etc/jurat/{}.env", service.instance));
        (saved.exists() && !file.exists()).then(|| {
            let install = Command::new("install -D -m 600").path(&saved, "VARIABLES").path(&file, "FILE");
            format!("Give the service its variables:{}", install.line())
        })
    }

    fn credential(&self, service: &Service) -> Option<String> {
        let file = place_of_credential(service);
        let modified = |path: &Path| path.metadata().and_then(|file| file.modified()).ok();
        let key = &self.node.config.key;
        let sentence = match modified(&file) {
            None => "Give the service the passphrase as a credential, and keep it elsewhere too",
            time if time >= modified(key) && key_file::is_sealed(key) => return None,
            Some(_) => "Unless the service's credential has this key's passphrase, replace it",
        };
        Some(format!("{sentence}:{}", credential_command(service).line()))
    }

    fn access_to_copy(&self, service: &Service) -> Option<String> {
        let copy = self.copy()?;
        let file =
            service.path(&format!("/etc/systemd/system/jurat@{}.service.d/copy.conf", service.instance));
        let writable =
            [service.second_disk(), service.nodes()].map(|place| place.canonicalize().unwrap_or(place));
        if writable.iter().any(|place| copy.starts_with(place)) || file.exists() {
            return None;
        }
        // Between quotes, systemd reads backslashes as escapes, and `%` as the start of a specifier.
        let value = copy.to_string_lossy().replace('\\', r"\\").replace('"', r#"\""#).replace('%', "%%");
        let install = Command::new(r#"printf '[Service]\nReadWritePaths="-%s"\n'"#)
            .operand(value, "COPY")
            .path_option("| install -D -m 644 /dev/stdin", &file, "FILE");
        Some(format!(
            "Let the service write the copy, which is outside {}. It never sees /home, /root or /tmp:{}",
            names::shown(&service.second_disk()),
            install.line()
        ))
    }

    fn start(&self) -> Option<String> {
        let is_running = self.node.is_running();
        let Some(service) = &self.service else {
            return (!is_running).then(|| format!("Start the node:{}", self.start_command().line()));
        };
        let timer =
            format!("/etc/systemd/system/timers.target.wants/jurat-backup@{}.timer", service.instance);
        if is_running && service.path(&timer).is_symlink() {
            return None;
        }
        let enable = Command::new("systemctl enable --now").operand(unit(service), "UNIT");
        let enable = enable.operand(format!("jurat-backup@{}.timer", service.instance), "TIMER");
        Some(format!("Start the node and its daily backup:{}", enable.line()))
    }

    /// Returns the step that lets nginx serve the node, if it has a configuration for that.
    pub(crate) fn nginx(&self) -> Option<String> {
        let own = self.dir.join(layout::PROXY);
        let site = Site::of_nginx(&Site::read_nginx(&own))?;
        let installed = self.place_in_nginx(&site);
        if site.is_served_by(&Site::read_nginx(&installed), &self.node.config) {
            return None;
        }

        let certificate = self.path(&format!("/etc/letsencrypt/live/{}/fullchain.pem", site.host));
        let step = if certificate.exists() {
            "Let nginx serve the log:".to_owned()
        } else {
            let certbot = Command::new("certbot certonly --nginx").option("-d", &site.host, "HOST");
            let certbot = certbot.flag("--deploy-hook 'systemctl reload nginx'");
            format!("Get a certificate, and let nginx serve the log:{}", certbot.line())
        };
        let install = Command::new("cp").path(&own, "CONFIGURATION").path(&installed, "FILE");
        Some(step + &install.line() + &Command::new("systemctl reload nginx").line())
    }

    /// Returns the place of a site's configuration in nginx. A successor's file takes the same one.
    pub(crate) fn place_in_nginx(&self, site: &Site) -> PathBuf {
        self.path(&format!("/etc/nginx/conf.d/jurat-{}.conf", site.authority().replace(':', "-")))
    }
}

fn place_of_credential(service: &Service) -> PathBuf {
    service.path(&format!("/etc/credstore.encrypted/jurat.{}", service.instance))
}

/// Returns the command that gives a service the passphrase of its key.
pub(crate) fn credential_command(service: &Service) -> Command {
    Command::new("systemd-ask-password -n | systemd-creds encrypt --name=jurat.passphrase -")
        .path(place_of_credential(service), "FILE")
}

/// Returns the name of a node's unit. Without its suffix, the end of a name such as `a.timer` would be taken for one.
fn unit(Service { instance, .. }: &Service) -> String {
    format!("jurat@{instance}{}", if instance.contains('.') { ".service" } else { "" })
}
