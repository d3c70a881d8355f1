//! The part of `accept` and `join` that prepares a member for the public, as `init --public` does for a solo log.

use std::path::{Path, PathBuf};

use clap::Args;
use jurat_attest::Signer;
use jurat_client::key_file;
use jurat_config::{Enrolment, LastBackup, PreparedKey, layout, place_of_backups};
use jurat_council::{Genesis, MemberName, RulesVersion};
use jurat_crypto::{KeyName, SecretKey, Seed, VerifyingKey};
use jurat_text::{Command, names};
use jurat_trust::{FederationId, SignedOperation};

use super::{addresses::Addresses, former_data::has_logged};
use crate::{
    Failure,
    node::{
        backup::timer,
        init::{
            enrolment::Author,
            keys,
            site::Site,
            steps::{self, Machine},
            undo::Undo,
        },
    },
    shared::{
        files,
        node_dir::{NodeDir, Settings},
        output::Output,
    },
};

/// Arguments for a member that faces the public.
#[derive(Debug, Default, Args)]
pub(super) struct SetupArguments {
    /// Enrol this key as your first writer, and write nginx.conf. Generates a missing key
    #[arg(short = 'k', long, value_name = "FILE", requires = "spare")]
    key: Option<PathBuf>,
    /// Make this key a spare admin key, to store elsewhere. Generates a missing key
    #[arg(long, value_name = "FILE", requires = "key")]
    spare: Option<PathBuf>,
}

/// The member that is set up. Its directory need not exist yet.
pub(super) struct NewMember<'a> {
    pub(super) dir: &'a Path,
    pub(super) name: &'a MemberName,
    pub(super) seed: &'a Seed,
    /// Encrypts new keys, and is tried on existing ones.
    pub(super) passphrase: Option<&'a [u8]>,
    pub(super) url: &'a str,
    pub(super) genesis: &'a Genesis,
    pub(super) federation: FederationId,
}

/// A member's keys with their signed operations. Dropping it removes the keys that it has generated.
pub(super) struct Setup {
    pub(super) enrolment: Enrolment,
    writer: PathBuf,
    spare: PathBuf,
    undo: Undo,
}

impl SetupArguments {
    pub(super) const fn is_given(&self) -> bool {
        self.key.is_some()
    }

    /// Generates the missing keys, and signs their operations. The node's directory stays as it is.
    pub(super) fn begin(&self, member: NewMember<'_>, output: Output) -> Result<Option<Setup>, Failure> {
        let (Some(writer), Some(spare)) = (&self.key, &self.spare) else { return Ok(None) };
        let NewMember { dir, name, seed, genesis, .. } = member;
        let earlier = NodeDir::at(dir).and_then(|node| Enrolment::read(&node.config).ok().flatten());
        for file in [writer, spare] {
            keys::check_outside(file, dir)?;
            if let Some(backups) = place_of_backups(dir) {
                keys::check_outside(file, &backups)?;
            }
            if earlier.is_none() && file.exists() {
                let file = names::shown(file);
                output.complain(&format!(
                    "{file} exists already, so that key is used; it must be new to this log"
                ));
            }
        }

        let link = KeyName::new(name.as_str()).map_err(Failure::internal)?;
        let node = Signer::from(SecretKey::Seed { name: link, seed: seed.clone() });
        let author = Author { network: genesis.network(), federation: &member.federation, node: &node };
        let is_founder = genesis.members().iter().any(|founder| *founder.link.key() == node.verifying_key());

        let is_in_use = is_founder && NodeDir::at(dir).is_some_and(|node| has_entries(&node));
        if is_in_use && earlier.is_none() {
            output.complain(&format!(
                "warning: the log has entries, so the registry may refuse these keys; check with:{}",
                Command::new("jurat doctor").path(dir, "DIR").line()
            ));
        }

        let mut signing = Signing {
            member: &member,
            earlier: earlier.as_ref(),
            is_in_use,
            output,
            undo: Undo::default(),
            keys: Vec::new(),
        };
        let prepared_spare = signing.prepare(
            spare,
            |earlier| &earlier.spare,
            |spare| {
                if is_founder { author.add_spare(spare) } else { author.register(name, spare) }
            },
        )?;
        // A council that began with older rules may not take requests to enrol.
        let takes_requests = genesis.rules_version() >= RulesVersion::FIFTH;
        let prepared_writer = signing.prepare(
            writer,
            |earlier| &earlier.writer,
            |writer| author.enrol(2, writer, takes_requests),
        )?;

        let Signing { undo, .. } = signing;
        let enrolment = Enrolment {
            network: genesis.network().to_string(),
            federation: member.federation,
            spare: prepared_spare,
            writer: prepared_writer,
        };
        Ok(Some(Setup { enrolment, writer: writer.clone(), spare: spare.clone(), undo }))
    }
}

/// The state between the two keys of a [`Setup`].
struct Signing<'a> {
    member: &'a NewMember<'a>,
    /// The enrolment from an earlier run of the command.
    earlier: Option<&'a Enrolment>,
    /// True if the node may have submitted that enrolment.
    is_in_use: bool,
    output: Output,
    undo: Undo,
    /// The keys so far.
    keys: Vec<VerifyingKey>,
}

impl Signing<'_> {
    fn prepare(
        &mut self,
        path: &Path,
        part: fn(&Enrolment) -> &PreparedKey,
        sign: impl FnOnce(&Signer) -> Result<SignedOperation, Failure>,
    ) -> Result<PreparedKey, Failure> {
        let NewMember { name, passphrase, url, genesis, federation, .. } = self.member;
        let file = path.file_name().unwrap_or_default().to_string_lossy().into_owned();

        // The key has left the machine, as it should. A new one of the same name would make the one in the safe worthless.
        if let Some(earlier) = self.earlier
            && part(earlier).file == file
            && !path.exists()
        {
            if earlier.network == genesis.network().to_string() && earlier.federation == *federation {
                self.output.complain(&format!(
                    "{} is not here, so the key that has signed earlier stays; if that is lost, name another file",
                    names::shown(path)
                ));
                return Ok(part(earlier).clone());
            }
            return Err(Failure::Usage(format!(
                "{} has signed for another genesis or federation, and has to sign again: fetch it, or name another file \
                 for a new key",
                names::shown(path)
            )));
        }

        let signer = if path.exists() {
            keys::open(path, *passphrase)?
        } else {
            let owner = Site::parse(url).map_or_else(|_| name.to_string(), |site| site.host);
            keys::generate(path, &owner, *passphrase, &mut self.undo)?
        };
        if self.keys.contains(&signer.verifying_key()) {
            return Err(Failure::Usage(
                "a key has one role: give --key and --spare two different keys".into(),
            ));
        }
        self.keys.push(signer.verifying_key());
        let prepared = PreparedKey { file, operation: sign(&signer)? };
        if let Some(earlier) = self.earlier.map(part)
            && earlier.operation.operation().act != prepared.operation.operation().act
        {
            self.allow_replacement(earlier, path)?;
        }
        Ok(prepared)
    }

    /// Lets the key in a file take the place of an earlier one, unless that may be in the registry.
    fn allow_replacement(&self, earlier: &PreparedKey, path: &Path) -> Result<(), Failure> {
        let (earlier, path) = (&earlier.file, names::shown(path));
        if self.is_in_use {
            return Err(Failure::Usage(format!(
                "{path} is not the key that was set up as {earlier}, and the log has begun: add and retire keys as in \
                 docs/registry.md, \"Enrolling and retiring keys\" and \"Key rotation\"; nothing was changed"
            )));
        }
        self.output
            .complain(&format!("{path} takes the role of the earlier {earlier}, whose key won't get it"));
        Ok(())
    }
}

impl Setup {
    /// Writes the node's files, and returns the steps that are left. `seating` is a newcomer's step to its seat.
    pub(super) fn install(
        self,
        dir: &Path,
        url: &str,
        seating: Option<String>,
        output: Output,
    ) -> Result<Vec<String>, Failure> {
        let Self { enrolment, writer, spare, undo } = self;
        let node = NodeDir::in_force(dir)?;
        let has_proxy = write_proxy(&node, url)?;
        if !node.config.needs_safeguards {
            let mut settings = Settings::read(dir)?;
            settings.set("needs_safeguards", true)?;
            settings.explain(
                "needs_safeguards",
                "Fail 'jurat doctor --strict' while this member lacks a safeguard.",
            );
            settings.write(dir)?;
        }

        // A running node may submit the operations at once, so their keys have to stay whatever fails from here on.
        undo.keep();
        let path = Enrolment::path(&node.config);
        let json = serde_json::to_string_pretty(&enrolment).map_err(Failure::internal)? + "\n";
        files::write_whole(&path, json.as_bytes())?;
        files::sync_directory_of(&path)?;
        timer::use_second_disk(&node, output);

        let machine = Machine::of(&node);
        let mut left = Vec::new();
        let plain = [&node.config.key, &writer, &spare]
            .into_iter()
            .filter(|key| files::holds_secret(key) && !key_file::is_sealed(key));
        let commands: String =
            plain.map(|key| Command::new("jurat passphrase").path(key, "KEY").line()).collect();
        if !commands.is_empty() {
            left.push(format!("Encrypt these keys. The service will need the node's passphrase:{commands}"));
        }
        if spare.exists() {
            left.push(steps::remove_spare(&spare));
        }
        left.extend(machine.setup(true));
        if !has_proxy {
            left.push(format!(
                "Put a reverse proxy in front of the node, if {url} is public. Only https://HOST gets a configuration for nginx."
            ));
        }
        let when = if seating.is_some() { "Once you have your seat, back" } else { "Back" };
        left.extend(seating);
        if LastBackup::of(&node.config).read().is_none() {
            left.push(format!(
                "{when} the node up, and keep the backup on another disk:{}",
                machine.backup().line()
            ));
        }
        left.extend(last_steps(&enrolment, &writer, url));
        Ok(left)
    }
}

/// Gives a node nginx's configuration. Returns false if its URL lacks the form that nginx can serve. A file that has the
/// right addresses stays, since the operator may have edited it.
pub(super) fn write_proxy(node: &NodeDir, url: &str) -> Result<bool, Failure> {
    let Ok(site) = Site::parse(url) else { return Ok(false) };
    let path = node.path.join(layout::PROXY);
    if !site.is_served_by(&Site::read_nginx(&path), &node.config) {
        files::write_whole(&path, site.nginx(&node.config).as_bytes())?;
    }
    Ok(true)
}

/// Returns true if the node's log has entries, so that it may have submitted its enrolment.
pub(super) fn has_entries(node: &NodeDir) -> bool {
    has_logged(&node.config) || node.status().is_some_and(|status| status.log_size > 0)
}

/// Returns the steps that follow the first backup of a member that was set up here.
pub(crate) fn steps_after_backup(node: &NodeDir) -> Option<[String; 2]> {
    let enrolment = Enrolment::read(&node.config).ok()??;
    Some(last_steps(&enrolment, enrolment.writer.file.as_ref(), &Addresses::of(node)?.url?))
}

fn last_steps(Enrolment { network, federation, .. }: &Enrolment, writer: &Path, url: &str) -> [String; 2] {
    let attest = Command::new("jurat attest report.pdf").path_option("--key", writer, "KEY");
    let verify = Command::new("jurat verify report.pdf").option("--federation", federation, "FEDERATION");
    let trial = format!(
        "Once the council has a quorum, attest a file of yours, and check it as a reader does:{}{}",
        attest.option("--node", url, "URL").line(),
        verify.option("--council", url, "URL").option("--node", url, "URL").line()
    );
    [trial, steps::publish(url, network, federation)]
}
