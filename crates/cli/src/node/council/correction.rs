//! The correction of a member's addresses after it has accepted the genesis. A mistyped host may be a stranger's, so the
//! operator learns of every place in which it stays.

use std::path::Path;

use jurat_config::{Enrolment, layout};
use jurat_council::{CouncilHistory, Founder, MAX_HISTORY_BYTES, Member};
use jurat_crypto::KeyName;
use jurat_text::{Command, names};

use super::{accept, addresses::Addresses, setup};
use crate::{
    Failure,
    node::init::{site::Site, steps::Machine},
    shared::{
        files,
        keys::key_names::hex,
        node_dir::{NodeDir, Settings},
    },
};

/// A member's new addresses. Its member file and its listeners have them already.
pub(super) struct Correction<'a> {
    pub(super) node: &'a NodeDir,
    pub(super) founder: &'a Founder,
    pub(super) member_file: &'a Path,
    /// The addresses until this command.
    pub(super) former: Option<Addresses>,
    pub(super) has_moved_listeners: bool,
}

impl Correction<'_> {
    /// Corrects the node's other files, and returns the steps that are left.
    pub(super) fn apply(&self) -> Result<Vec<String>, Failure> {
        let Self { node, former, .. } = self;
        let described = self.founder.description();
        let url = described.http.as_str();
        let mut settings = Settings::read(&node.path)?;
        settings.set("peer.announce", described.peer.as_str())?;
        settings.write(&node.path)?;
        let member = self.founder.member().map_err(Failure::local)?;
        correct_policy(node, &member, url)?;

        let machine = Machine::of(node);
        let mut left = Vec::new();
        let has_moved = self.has_moved_listeners
            || former.as_ref().is_none_or(|former| former.peer != described.peer.as_str());
        if has_moved || !node.is_running() {
            let step = "Start or restart the node. It tells the other members its address";
            left.push(format!("{step}:{}", machine.start_command().line()));
        }

        let former_url =
            former.as_ref().and_then(|former| former.url.as_deref()).filter(|former| *former != url);
        let former_site = former_url.and_then(|former| Site::parse(former).ok());
        if let Some(file) = former_site.map(|site| machine.place_in_nginx(&site)).filter(|file| file.exists())
        {
            left.push(format!(
                "Remove the former URL from nginx:{}",
                Command::new("rm").path(&file, "FILE").line()
            ));
        }
        let proxy = node.path.join(layout::PROXY);
        let former_proxy = Site::read_nginx(&proxy);
        if node.config.needs_safeguards || proxy.exists() {
            setup::write_proxy(node, url)?;
        }
        if Site::read_nginx(&proxy) != former_proxy {
            left.extend(machine.nginx());
        }
        if let Some(former) = former_url {
            left.extend(self.remains_of(former, url));
        }
        // A founder that has linked has accepted the genesis.
        if node.status().is_none_or(|status| status.members.iter().any(|member| !member.connected)) {
            left.push(format!(
                "Send {} to the founders who have yet to accept the genesis.",
                names::shown(self.member_file)
            ));
        }
        Ok(left)
    }

    /// Returns a step for each place from which this command can't remove the former URL.
    fn remains_of(&self, former: &str, url: &str) -> Vec<String> {
        let mut left = vec![format!(
            "This node's policy has the new URL. Ask the other members to replace {former} in their file policy, and give \
             your readers a new \"jurat use\" line or policy if they have that URL."
        )];
        let history = self.node.history();
        let mut seats = history.iter().flat_map(CouncilHistory::seats);
        if seats.any(|seat| seat.http.as_ref().is_some_and(|signed| signed.as_str() == former)) {
            left.push(format!(
                "The council's history has {former}, and readers fall back on it. Only a new node changes that: \
                 docs/operating.md, \"A new key for your own node\"."
            ));
        }
        left.extend(self.renaming(former, url));
        left
    }

    /// Returns the step that replaces a first writer which is named after the former URL.
    fn renaming(&self, former: &str, url: &str) -> Option<String> {
        let (enrolment, name) = misnamed_writer(self.node, former, url)?;
        let file = &enrolment.writer.file;
        let dir = &self.node.path;
        let cause = format!("Verdicts call your writer {name}");
        let mut stems =
            std::iter::once("renamed".into()).chain((2..u16::MAX).map(|number| format!("renamed-{number}")));
        let new: String = stems.find(|stem| !Path::new(&format!("{stem}.key")).exists())?;
        let (secret, public) = (format!("{new}.key"), format!("{new}.pub"));
        if !setup::has_entries(self.node) {
            let accept =
                accept::command(&self.node.config.genesis, Some(dir)).path_option("--key", secret, "FILE");
            return Some(format!(
                "{cause}, as {file} has it. Before the council has a quorum, set up a new key in its place:{}",
                accept.path_option("--spare", &enrolment.spare.file, "SPARE").line()
            ));
        }
        let host = Site::parse(url).map_or_else(|_| self.node.config.name.to_string(), |site| site.host);
        let key = enrolment.writer.operation.requests().first().map(|request| hex(&request.key))?;
        let commands = [
            Command::new("jurat keygen")
                .option("--name", format!("{host}/desk"), "NAME")
                .path_option("-o", &secret, "FILE")
                .path_option(">", &public, "FILE"),
            Command::new("jurat federation add-attestors")
                .path(&public, "KEY")
                .path_option("--key", dir, "DIR")
                .path_option("--key", &secret, "FILE"),
            Command::new("jurat federation retire-key").operand(key, "KEY").path_option("--key", dir, "DIR"),
        ];
        Some(format!(
            "{cause}, and the log keeps that name. To sign under another, enrol a new key and retire {file}:{}",
            commands.iter().map(Command::line).collect::<String>()
        ))
    }
}

/// Returns a node's enrolment and the name of its first writer, if that has the host of a former URL.
pub(super) fn misnamed_writer(node: &NodeDir, former: &str, url: &str) -> Option<(Enrolment, KeyName)> {
    let host = Site::parse(former).ok()?.host;
    if Site::parse(url).is_ok_and(|site| site.host == host) {
        return None;
    }
    let enrolment = Enrolment::read(&node.config).ok()??;
    let name = enrolment.writer.operation.requests().first()?.name.clone();
    name.as_str().starts_with(&format!("{host}/")).then_some((enrolment, name))
}

/// Gives the member's lines in its policy a URL, and keeps the operator's edits.
fn correct_policy(node: &NodeDir, member: &Member, url: &str) -> Result<(), Failure> {
    let path = layout::POLICY.path(&node.config);
    if !path.exists() {
        return Ok(());
    }
    let text = files::read_text(&path, MAX_HISTORY_BYTES, "policy")?;
    let [log, cosign] = [&member.log, &member.cosign].map(ToString::to_string);
    let mut corrected = String::new();
    for line in String::from_utf8_lossy(&text).lines() {
        corrected += &match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["log", key, ..] if key == log => format!("log {key} {url}\n"),
            ["witness", name, key, _] if key == cosign => format!("witness {name} {key} {url}\n"),
            _ => format!("{line}\n"),
        };
    }
    Ok(files::write_whole(&path, corrected.as_bytes())?)
}
