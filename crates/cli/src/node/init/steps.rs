//! The steps that setting up or restoring a public node leaves to its operator. Each is a sentence, with its commands on
//! further lines. They follow from the machine's files, so a step that is done is left out.

use std::path::{Path, PathBuf};

use jurat_client::key_file;
use jurat_server::internal::{
    Service, backup_command, is_same_disk,
    layout::{self, Setting},
    place_of_backups,
};

use super::{public::PublicLog, site::Site};
use crate::{
    names,
    shared::{advice::path as quoted, node_data::foreign_places, node_dir::NodeDir},
};

/// Returns the steps for a new solo log.
pub(super) fn left(log: &PublicLog, node: &NodeDir) -> Vec<String> {
    let machine = Machine::of(node);
    let mut steps = vec![remove_spare(&log.spare)];
    steps.push(format!("Back up to another disk, since the copy has no key:\n{}", machine.backup()));
    steps.extend(machine.setup(log.sealed));
    steps.push(publish(&log.url, &log.network, log.federation.as_str()));
    steps
}

/// Returns the steps that bring a node from a backup to where its founding ended.
pub(crate) fn after_restore(node: &NodeDir) -> Vec<String> {
    let machine = Machine::of(node);
    let mut steps = machine.setup(key_file::is_sealed(&node.config.key));
    steps.push(format!("Make a new backup on another disk:\n{}", machine.backup()));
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

pub(crate) fn publish(url: &str, network: &str, federation: &str) -> String {
    format!(
        "Publish this command for your readers:\njurat use {url} --network {network} --federation {federation}"
    )
}

/// The machine around a node.
pub(crate) struct Machine<'a> {
    node: &'a NodeDir,
    /// The real path of the node's directory.
    dir: PathBuf,
    /// The packaged service, if the node is in its place.
    service: Option<Service>,
}

impl<'a> Machine<'a> {
    pub(crate) fn of(node: &'a NodeDir) -> Self {
        let dir = node.path.canonicalize().unwrap_or_else(|_| node.path.clone());
        Self { node, service: Service::of(&dir), dir }
    }

    /// Returns the steps that are left until the node runs behind nginx, with its daily backup.
    pub(crate) fn setup(&self, is_sealed: bool) -> Vec<String> {
        let mut steps = Vec::from_iter(self.second_disk());
        steps.extend(
            self.chown().map(|command| format!("Give these files to the service's user:\n{command}")),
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
    pub(crate) fn backup(&self) -> String {
        backup_command(&self.dir, &quoted(&self.dir))
    }

    /// Returns the command that gives the service's user the node's files, if another user has some. A new machine
    /// has other user ids.
    pub(crate) fn chown(&self) -> Option<String> {
        let further: Vec<_> = self.copy().into_iter().chain(place_of_backups(&self.dir)).collect();
        let places = foreign_places(&self.service.as_ref()?.nodes(), &self.dir, &further);
        let places: Vec<_> = places.iter().map(|place| quoted(place)).collect();
        (!places.is_empty()).then(|| format!("chown -R jurat: {}", places.join(" ")))
    }

    /// Returns the command that starts the node, or restarts it.
    pub(crate) fn start_command(&self) -> String {
        match &self.service {
            Some(service) => format!("systemctl restart jurat@{}", instance(service)),
            None => format!("jurat run {}", quoted(&self.dir)),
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
            format!("Give the service its variables:\ninstall -D -m 600 {} {}", quoted(&saved), quoted(&file))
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
        Some(format!("{sentence}:\n{}", credential_command(service)))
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
        Some(format!(
            "Let the service write the copy, which is outside {}. It never sees /home, /root or /tmp:\n\
             printf '[Service]\\nReadWritePaths=\"-%s\"\\n' {} | install -D -m 644 /dev/stdin {}",
            names::shown(&service.second_disk()),
            quoted(&copy),
            quoted(&file)
        ))
    }

    fn start(&self) -> Option<String> {
        let is_running = self.node.is_running();
        let Some(service) = &self.service else {
            return (!is_running).then(|| format!("Start the node:\n{}", self.start_command()));
        };
        let timer =
            format!("/etc/systemd/system/timers.target.wants/jurat-backup@{}.timer", service.instance);
        if is_running && service.path(&timer).is_symlink() {
            return None;
        }
        Some(format!(
            "Start the node and its daily backup:\nsystemctl enable --now jurat@{0} jurat-backup@{0}.timer",
            instance(service)
        ))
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
        let mut step = if certificate.exists() {
            "Let nginx serve the log:".to_owned()
        } else {
            format!(
                "Get a certificate, and let nginx serve the log:\n\
                 certbot certonly --nginx -d {} --deploy-hook 'systemctl reload nginx'",
                site.host
            )
        };
        step += &format!("\ncp {} {}\nsystemctl reload nginx", quoted(&own), quoted(&installed));
        Some(step)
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
pub(crate) fn credential_command(service: &Service) -> String {
    let file = quoted(&place_of_credential(service));
    format!("systemd-ask-password -n | systemd-creds encrypt --name=jurat.passphrase - {file}")
}

/// Returns the name in a service's units, as one word for a shell.
fn instance(service: &Service) -> String {
    quoted(service.instance.as_ref())
}
