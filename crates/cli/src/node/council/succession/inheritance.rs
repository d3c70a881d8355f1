//! The files that a successor gets from the node that it replaces.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use jurat_config::{Config, Restored, is_unused, layout};
use jurat_council::{CouncilHistory, Member, Seat};
use jurat_crypto::{KeyUse, Vkey};
use jurat_log::{Checkpoint, Cosignature, Note};
use jurat_store::{StdFs, WitnessDir};
use jurat_text::names;

use super::{Successor, proxy};
use crate::{
    Failure,
    node::backup::{add_withheld, carry_over, losses, sync_folders, timer},
    shared::{
        files,
        node_dir::{NodeDir, Settings, variables},
    },
};

/// The settings that stay the successor's own, beside the places that every node has. All others are inherited.
const OWN: [&str; 5] = ["name", "needs_data", "http.listen", "peer.listen", "peer.announce"];

/// Opens a directory, which must be that of this member.
pub(super) fn read_former(from: &Path, former: &Seat, history: &CouncilHistory) -> Result<NodeDir, Failure> {
    let node = NodeDir::in_force(from)?;
    let config = &node.config;
    let genesis = config.read_genesis().map_err(Failure::local)?;
    if config.name != former.member.name || genesis != *history.genesis() {
        return Err(Failure::Usage(format!(
            "{} is neither the directory nor a backup of this council's {}",
            names::shown(from),
            former.member.name
        )));
    }
    Ok(node)
}

impl Successor<'_> {
    /// Copies the withheld list, the witness's records and the settings.
    pub(super) fn inherit(&self, from: &Path) -> Result<(), Failure> {
        if from.canonicalize().ok() == self.dir.canonicalize().ok() {
            return Err(Failure::Usage("--from names the old node's directory, not the new one's".into()));
        }
        let former = read_former(from, self.former, self.history)?;
        let has_run = NodeDir::at(self.dir).is_some_and(|own| !is_unused(&own.config.data));
        let node = self.inherit_settings(from, &former.config, has_run)?;
        let withheld = carry_over(&former, &node, |file| file.successor)?;
        proxy::redirect(&former, &node, self.output)?;
        timer::keep_disk(from, &node, self.output);
        let config = node.config;
        let witnessed = self.adopt_witness_records(&config)?;
        sync_folders(&config.witness)?;

        self.output.say(&format!(
            "carried over from {}: {withheld} withheld entries, the records of {witnessed} witnessed logs, and node.toml",
            names::shown(from)
        ));
        self.tell_of_gaps(from, &former.config);
        if has_run {
            self.output.say("restart the new node, so that it uses these settings");
        }
        // A solo log needs its synchronous copy up to the change, at which the new node takes it over.
        let hands_over = former.config.is_synchronous() && self.history.council().size() == 1;
        if config.publish.is_some() && !hands_over {
            self.output.complain(
                "both nodes publish to the same place: remove [publish] from the old one, or stop it",
            );
        }
        Ok(())
    }

    /// Adds the entries that the old node has withheld since the first copy.
    pub(super) fn catch_up(&self, from: &Path, config: &Config) -> Result<(), Failure> {
        let former = read_former(from, self.former, self.history)?.config;
        let added = add_withheld(&former, config)?;
        self.output
            .say(&format!("carried over from {}: {added} further withheld entries", names::shown(from)));
        if WitnessDir::new(Arc::new(StdFs), &former.witness)
            .origins()
            .is_ok_and(|origins| !origins.is_empty())
        {
            self.output.complain(
                "warning: the witness's records stay those of the first copy. Until each log has sent the new node a \
                 checkpoint, it could cosign a fork of what the old one has cosigned since",
            );
        }
        Ok(())
    }

    /// Warns of what the old node had and the new one lacks.
    fn tell_of_gaps(&self, from: &Path, former: &Config) {
        if let Some(restored) = Restored::of(former) {
            self.output.complain(&format!("{} is a backup of {}", names::shown(from), restored.time));
            self.output.complain(&losses::of_withholdings(self.dir));
            self.output.complain_of(losses::since_backup(from, former));
        } else if !variables().is_empty() {
            self.output.complain(
                "warning: settings in JURAT_ variables are not carried over: set them for the new node too",
            );
        }
    }

    fn inherit_settings(&self, from: &Path, former: &Config, has_run: bool) -> Result<NodeDir, Failure> {
        let own = Settings::read(self.dir)?;
        let mut settings = Settings::read(from)?;
        settings.localise(former)?;
        let places =
            layout::named_files().map(|(setting, _)| setting).filter(|setting| setting.has_default());
        for key in places.map(layout::Setting::key).chain(OWN) {
            settings.adopt(key, &own)?;
        }
        let given = NodeDir::as_last_run(self.dir)?.config;
        let addresses =
            [former, &given].into_iter().flat_map(|config| &config.peer).flat_map(|peer| &peer.addresses);
        let addresses: BTreeMap<_, _> =
            addresses.map(|(name, address)| (name.as_str(), address.clone())).collect();

        let path = self.dir.join(layout::SETTINGS);
        if has_run {
            files::tell_aside(&path, &files::copy_aside(&path)?, self.output);
        }
        settings.set_addresses(&addresses)?;
        settings.write(self.dir)?;
        NodeDir::as_last_run(self.dir).or_else(|failure| {
            let error = failure.message();
            own.write(self.dir)?;
            Err(Failure::Local(format!("can't carry over the settings of {}: {error}", names::shown(from))))
        })
    }

    /// Cosigns the former witness's records with the new key, since a witness refuses any other record. Returns the
    /// number of logs.
    fn adopt_witness_records(&self, config: &Config) -> Result<usize, Failure> {
        let own = Member::of_seed(config.name.clone(), self.history.genesis().origin(), self.seed);
        let own = own.map_err(Failure::internal)?.cosign;
        let dir = WitnessDir::new(Arc::new(StdFs), &config.witness);
        let origins = dir.origins().map_err(Failure::local)?;
        for origin in &origins {
            let record = dir.record(origin);
            let Some(bytes) = record.read().map_err(Failure::local)? else { continue };
            let note = Note::parse(&bytes).ok();
            if let Some(adopted) = note.as_ref().and_then(|note| self.cosign_again(note, &own)) {
                record.replace(adopted.to_string().as_bytes()).map_err(Failure::local)?;
            } else if note.is_none_or(|note| note.verify([&own]).is_err()) {
                self.output.complain(&format!(
                    "warning: the record of {origin} is not the old node's, so the witness refuses that log"
                ));
            }
        }
        if !origins.is_empty() {
            self.output
                .say("give the logs that this node witnesses its new keys: 'jurat witness keys' prints them");
        }
        Ok(origins.len())
    }

    /// Replaces the former witness's lines. The time stays, since a backup can't tell what the witness saw later.
    fn cosign_again(&self, record: &Note, own: &Vkey) -> Option<Note> {
        let former = &self.former.member.cosign;
        record.verify([former]).ok()?;
        let line = record
            .signatures()
            .iter()
            .find(|line| line.name() == former.name() && line.id() == former.id())?;
        let time = Cosignature::from_bytes(line.bytes())?.time();

        let checkpoint = Checkpoint::parse(record.text()).ok()?;
        let key = self.seed.signing_key(KeyUse::Cosign);
        let line =
            Cosignature::sign(&checkpoint, &key, time).to_line(own.name().clone(), key.verifying_key());
        let mut adopted = Note::new(record.text().clone(), line);
        for line in record.signatures().iter().filter(|line| line.name() != former.name()) {
            adopted.add(line.clone()).ok()?;
        }
        Some(adopted)
    }
}
