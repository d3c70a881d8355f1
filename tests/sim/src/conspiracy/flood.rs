//! Floods of small messages.

use jurat_codec::EntryBytes;
use jurat_council::{CouncilChange, HttpUrl, MemberName, MembershipChange, Newcomer, PeerAddress};
use jurat_member::Frame;
use jurat_pbft::{
    Checkpoint, CheckpointCertificate, Council, Epoch, Message, Sequence, Status, View, ViewChange,
};

use super::{Memory, Node, Scene, Shown, Whisper, archive::Archive};

/// The content of a flood.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stuff {
    /// Statuses of this epoch and the previous one, in turns.
    Statuses,
    /// Calls for ever higher views, with old certificates for everything that can be shown.
    Calls,
    /// Changes of the council that no member signed.
    Changes,
}

/// Sends many similar messages to all honest members, even after leaving the council.
#[derive(Clone, Debug)]
pub(crate) struct Flood {
    pub(crate) stuff: Stuff,
    /// Time between two waves, in milliseconds.
    pub(crate) every: u64,
    /// Number of messages in a wave.
    pub(crate) count: u64,
    /// Beginning of the flood, in milliseconds from the start.
    pub(crate) from: u64,
    /// End of the flood, in milliseconds from the start.
    pub(crate) until: u64,
}

impl Flood {
    pub(super) fn act(&self, memory: &mut Memory, scene: &Scene<'_>, archive: &Archive) -> Vec<Whisper> {
        let is_time = (self.from..self.until).contains(&scene.now);
        if !is_time || !memory.is_due(scene.now, self.every) {
            return Vec::new();
        }
        let Some(node) = scene.conspirators().next() else { return Vec::new() };
        let numbers = memory.count..memory.count + self.count;
        memory.count = numbers.end;
        let council = scene.council();
        let frames: Vec<Frame> = match self.stuff {
            Stuff::Statuses => numbers.map(|number| status(council, archive, number)).collect(),
            Stuff::Calls => calls(scene, archive, node, numbers),
            Stuff::Changes => numbers.filter_map(|number| change(scene, node, number)).collect(),
        };
        let told = scene.honest(council).flat_map(|honest| frames.iter().map(|frame| (honest.member, frame)));
        told.map(|(to, frame)| Whisper { from: node.process, to, after: 0, frame: frame.clone() }).collect()
    }
}

fn status(council: &Council, archive: &Archive, number: u64) -> Frame {
    let (epoch, executed) = (council.epoch().0, council.base());
    let epoch = Epoch(if number.is_multiple_of(2) { epoch } else { epoch.saturating_sub(1) });
    Frame::Consensus(Message::Status(Status {
        epoch,
        view: View(0),
        changing: false,
        executed,
        stable: executed,
        council: archive.beliefs.get(&council.epoch()).copied().unwrap_or(*council.digest()),
    }))
}

fn calls(scene: &Scene<'_>, archive: &Archive, from: &Node<'_>, numbers: std::ops::Range<u64>) -> Vec<Frame> {
    let (council, window) = (scene.council(), scene.setting.plan.consensus.window);
    let Some((view, _)) = scene.view().filter(|_| council.contains(from.member)) else { return Vec::new() };
    let executed = from.replica().executed().0;
    let is_old =
        |checkpoint: &Checkpoint| checkpoint.next.is_none() && checkpoint.sequence.0 + window <= executed;
    let stable = archive.stable(scene, council, is_old);
    let low = stable.as_ref().map_or(council.base(), CheckpointCertificate::sequence);
    let slots = (low, Sequence(low.0 + window));
    let prepared = archive.prepared(scene, council, slots, View(view.0 + 1), Shown::Oldest);
    let call = |number| {
        let view = View(view.0 + 1 + number);
        let call = ViewChange { view, stable: stable.clone(), prepared: prepared.clone() };
        Frame::Consensus(Message::ViewChange(scene.sign(council, from.member, call)))
    };
    numbers.map(call).collect()
}

fn change(scene: &Scene<'_>, from: &Node<'_>, number: u64) -> Option<Frame> {
    let epoch = scene.council().epoch();
    let newcomer = Newcomer::of_seed(
        MemberName::new(format!("x{number}")).ok()?,
        PeerAddress::new("x.example:1").ok()?,
        HttpUrl::new("http://x.example").ok()?,
        &scene.setting.seeds[usize::from(from.member.0)],
        scene.setting.genesis.network(),
        epoch,
    );
    let change = CouncilChange::new(epoch, MembershipChange::Add(newcomer));
    Some(Frame::Entries(vec![EntryBytes(change.to_entry().ok()?.encode().into())]))
}
