//! Mail around a solo log is delivered, or somebody is told.

mod manual;
pub(crate) mod room;

use std::{fs, path::PathBuf};

use jurat_tests::{Node, Ports, jurat_in, until};
use tempfile::TempDir;

use self::room::{
    Mailroom,
    Person::{self, Ana, Ben, Host},
};

/// A solo log with two guests.
struct Paper {
    node: Option<Node>,
    room: Mailroom,
    dir: PathBuf,
    url: String,
    ports: Ports,
    _parent: TempDir,
}

impl Paper {
    fn open() -> Self {
        let parent = tempfile::tempdir().unwrap();
        let ports = Ports::reserve();
        jurat_in(parent.path(), format!("init paper --name paper --base-port {}", ports.base()).split(' '))
            .success();
        let dir = parent.path().join("paper");
        let url = format!("http://127.0.0.1:{}", ports.base());
        let node = Node::start(&[], &dir, &dir.with_extension("log"), |_| ());
        Self { node: Some(node), room: Mailroom::open(&dir, &url), dir, url, ports, _parent: parent }
    }

    /// Stops the node, does something, and starts it again.
    fn while_stopped(&mut self, act: impl FnOnce(&mut Self)) {
        assert!(self.node.take().unwrap().stop().success());
        act(self);
        self.node = Some(self.room.start(&self.dir));
        self.room.insist("dm address --node URL");
    }

    fn set_day(&mut self, day: i64) {
        self.while_stopped(|paper| paper.room.set_day(day));
    }

    fn restore(&mut self) {
        self.while_stopped(|Self { room, dir, .. }| {
            room.run("backup Host backup").success();
            fs::remove_dir_all(&dir).unwrap();
            fs::rename(room.path("backup"), dir).unwrap();
            room.run("council rejoin Host --accept-risk").success();
        });
        self.room.follow(&self.dir, &self.url);
    }

    /// Sends a guest a tip and a letter, and both guests a post.
    fn write_to(&mut self, guest: Person) {
        until("a tip", || self.room.tip(guest));
        until("a letter", || self.room.letter(Host, guest));
        until("a post", || self.room.post(Host));
    }

    /// Replaces the node while it has an unread tip, and while Ben is online.
    fn change_key(&mut self) {
        let room = &mut self.room;
        room.tip(Host).unwrap();
        room.until_prints("doctor Host", "2 messages wait here for guests");
        let [http, peer] = [2, 3].map(|port| format!("127.0.0.1:{}", self.ports.base() + port));
        room.insist(&format!(
            "council replace next --member paper --name paper --council URL --from Host --http {http} --peer {peer}"
        ));
        let next = room.start(&room.path("next"));
        room.insist("council sign next/paper.change Host");
        let told = room.insist("council submit next/paper.change --node URL").stdout;

        assert!(!room.until_prints("doctor Host", "before you stop this node").contains("can be stopped"));
        for reader in [Host, Ana] {
            assert!(room.tip(reader).unwrap_err().contains("accepts no messages"));
        }
        room.until_prints("dm inbox Ben --keep", "mail may be waiting");
        room.read(Host);
        assert!(!room.until_prints("doctor Host", "here for guests").contains("can be stopped"));

        self.node = Some(next);
        self.dir = room.path("next");
        self.url = format!("http://{http}");
        room.follow(&self.dir, &self.url);
        assert!(told.contains(&format!("new address: {}", room.address(Host))), "{told}");
    }
}

#[test]
fn a_month_with_a_restore_a_key_change_and_a_holiday() {
    let mut paper = Paper::open();
    (0..15).for_each(|dice| paper.room.act(dice));
    paper.set_day(3);
    assert_eq!(paper.room.check(), 0, "restarts lose nothing");
    paper.room.check_sources();

    paper.set_day(5);
    paper.write_to(Ana);
    paper.room.tip(Host).unwrap();
    paper.set_day(6);
    paper.restore();
    assert_eq!(paper.room.unaccounted().len(), 5, "nobody has been told yet");
    assert_eq!(paper.room.check(), 5);
    paper.room.check_sources();
    paper.room.open_gate();

    paper.set_day(10);
    paper.write_to(Ana);
    paper.room.switch_on(Ben);
    paper.room.until_prints("gate read Ben --keep", "item-");
    paper.change_key();
    // Some of Ana's three items may still reach the new node.
    let lost = paper.room.check();
    assert!(lost <= 5 + 3);
    paper.room.check_sources();
    // The guests remove the replaced node. Both need that change, which would expire during the holiday.
    for guest in [Ana, Ben] {
        for gate in ["gate-1", "gate-2"] {
            until("the removal of the replaced node", || {
                let shown = paper.room.insist(&format!("gate members {guest:?} {gate} --json")).json();
                (shown["members"].as_array().unwrap().len() == 2)
                    .then_some(())
                    .ok_or_else(|| shown.to_string())
            });
        }
    }
    paper.room.open_gate();

    // Of the holiday's mail, only the first post expires, for both guests.
    for day in [16, 28] {
        paper.set_day(day);
        paper.write_to(Ben);
    }
    paper.set_day(30);
    assert_eq!(paper.room.check(), lost + 2);

    paper.set_day(31);
    for person in [Host, Ana, Ben] {
        paper.room.switch_on(person);
        paper.room.until_prints(&format!("doctor {person:?}"), "ok       mail");
    }
}

#[test]
fn a_rollback_that_is_noticed_late_is_a_gap_for_the_time_before() {
    let mut paper = Paper::open();
    let files = ["redb", "mark"]
        .map(|kind| (paper.dir.join(format!("data/bulletins.{kind}")), paper.room.path(kind)));
    paper.room.switch_off(Ana);
    // The snapshot has this tip, so it must still be read.
    paper.room.tip(Host).unwrap();
    paper.while_stopped(|_| _ = files.each_ref().map(|(file, old)| fs::copy(file, old).unwrap()));
    paper.room.tip(Ana).unwrap();
    paper.while_stopped(|_| _ = files.each_ref().map(|(file, old)| fs::copy(old, file).unwrap()));

    paper.set_day(1);
    paper.room.switch_on(Ana);
    paper.room.until_prints("doctor Ana", "ok       mail");
    paper.room.read(Ana);
    assert_eq!(paper.room.unaccounted().len(), 2, "no node can know yet");

    paper.while_stopped(|paper| _ = paper.room.insist("council rejoin Host --accept-risk"));
    paper.room.follow(&paper.dir, &paper.url);
    assert_eq!(paper.room.check(), 1);
}

#[test]
fn a_missing_or_old_store_is_a_gap_for_the_host_and_its_guests() {
    let mut paper = Paper::open();
    let store = paper.dir.join("data/bulletins.redb");
    let old = paper.room.path("old.redb");
    paper.while_stopped(|_| _ = fs::copy(&store, &old).unwrap());
    for (day, lost) in [(1, 2), (2, 4)] {
        paper.set_day(day);
        paper.room.tip(Ana).unwrap();
        paper.room.tip(Host).unwrap();
        paper.while_stopped(|_| fs::rename(&old, &store).or_else(|_| fs::remove_file(&store)).unwrap());
        // The gap outlasts a restart, and a program's look.
        paper.while_stopped(|_| ());
        assert_eq!(paper.room.insist("dm inbox Host --json").stdout, "");
        assert!(paper.room.insist("gate list Host").stderr.contains("may be missing"));
        paper.room.follow(&paper.dir, &paper.url);
        assert_eq!(paper.room.check(), lost);
    }
}

#[test]
fn a_restored_guest_names_its_gap_and_its_answers_keep_their_order() {
    let mut paper = Paper::open();
    let room = &mut paper.room;
    let ana = room.address(Ana).to_owned();
    let tip = room.insist(&format!("dm write --node URL --to {ana} --text tip --json")).json();
    fs::write(room.path("words"), tip["words"].as_str().unwrap()).unwrap();
    let answer = |room: &Mailroom, text| {
        room.insist(&format!("dm answer Ana key:{} --text {text}", tip["from"].as_str().unwrap()));
        room.until_prints(&format!("dm fetch --node URL --from {ana} --words-file words"), text)
    };
    answer(room, "first");
    answer(room, "second");

    room.insist("backup Ana backup");
    room.switch_off(Ana);
    fs::remove_dir_all(room.path("Ana")).unwrap();
    fs::rename(room.path("backup"), room.path("Ana")).unwrap();
    room.insist("council rejoin Ana");
    // The guest knows of its gap without any member.
    paper.while_stopped(|Paper { room, .. }| {
        room.switch_on(Ana);
        assert!(room.insist("dm inbox Ana").stdout.contains("this node was restored"));
    });

    let fetched = answer(&paper.room, "third");
    assert!(fetched.contains("write again"), "{fetched}");
    let places = ["first", "second", "third"].map(|text| fetched.find(text).unwrap());
    assert!(places.is_sorted() && !fetched.contains("gap"), "{fetched}");
    assert!(!paper.room.insist("dm inbox Ana").stdout.contains("may be missing"));
}
