//! Holidays, restores, broken lines and replaced servers: mail arrives, or both ends are told.

use std::fs;

use jurat_tests::{Calendar, Council, Node, Place, Ports, command, finish, until_true};

use super::Newsroom;

/// Starts a council of this size, and the node of the editor `ana`. Also returns her address.
fn newsroom(members: usize, follow: &str) -> (Newsroom, Node, String) {
    let council = Council::found_at(vec![Place::default(); members]);
    let room = Newsroom { council, ports: Ports::reserve(), calendar: None };
    (0..members).for_each(|member| room.run_member(member));
    room.council.until_connected();
    let ana = room.init("ana", 0, follow);
    room.vouch("ana", &ana);
    let node = room.switch_on("ana");
    room.until("dm send DIR1 --to ana@fed:node-1 --text welcome", "");
    room.until("dm inbox ana", "welcome");
    room.until("dm sent DIR1", "delivered");
    (room, node, ana)
}

impl Newsroom {
    fn run_member(&self, member: usize) {
        self.council.run_with(member, |command| self.set_clock(command.args(["--mail-effort", "1"])));
        self.council.until_answers(member);
    }

    /// Restarts the only member on a later day.
    fn set_day(&mut self, day: i64) {
        self.council.stop(0);
        self.calendar = Some(Calendar { ahead: day * 86_400 });
        self.run_member(0);
    }

    /// Writes a tip. Returns the command with which its source fetches.
    fn tip(&self, to: &str, content: &str) -> String {
        let written =
            self.until(&format!("dm write --node URL1 --to {to} {content} --json"), "").json_lines();
        assert!(
            written
                .iter()
                .all(|message| message["from"] == written[0]["from"] && message["delivered"] == false)
        );
        fs::write(self.council.dir().join("words"), written[0]["words"].as_str().unwrap()).unwrap();
        format!("dm fetch --node URL1 --from {to} --words-file words")
    }

    #[track_caller]
    fn until_warned(&self, line: &str, text: &str) {
        self.until_ends(line, |ran| ran.code == Some(0) && ran.stderr.contains(text));
    }
}

#[test]
fn a_guest_is_warned_until_more_members_than_can_be_faulty_have_responded() {
    let (room, node, _) = newsroom(4, "--follow URL1");
    let inbox = room.run("dm inbox ana");
    assert!(inbox.success().stderr.contains("mail may be waiting"), "{inbox:?}");

    node.stop();
    room.run("peer add ana URL2").success();
    let _node = room.switch_on("ana");
    room.until_ends("dm inbox ana", |ran| ran.code == Some(0) && !ran.stderr.contains("mail may be waiting"));
}

#[test]
fn a_note_and_its_files_outlast_a_holiday_and_a_missed_gate_says_how_to_get_back() {
    let (mut room, node, ana) = newsroom(1, "--follow URL1");
    room.until("gate create DIR1 news", "");
    room.until("gate invite DIR1 news ana@fed:node-1", "");
    room.until("gate list ana", "news");
    node.stop();
    room.run("gate rotate DIR1 news").success();

    room.set_day(9);
    room.make_file("leak.pdf");
    fs::write(room.council.dir().join("list.txt"), "names").unwrap();
    let mistyped = room.run(&format!("dm write --node URL1 --to {ana} --text early --file missing"));
    assert_eq!((mistyped.code, mistyped.stdout.as_str()), (Some(3), ""));
    let fetch = room.tip(&ana, "--text page-3 --file leak.pdf --file list.txt");
    room.until(&format!("dm write --node URL1 --to {ana} --text other"), "a copy is at 1 of 1 members");
    assert!(!room.run(&fetch).success().stdout.contains("delivered"));

    room.set_day(29);
    assert!(room.council.metric(0, "jurat_mail_file_bytes") > 0);
    let _node = room.switch_on("ana");
    room.until_saved("dm inbox ana", "editor", "leak.pdf");
    room.until("dm inbox ana --all", "list.txt");
    assert!(!room.until("dm inbox ana --all", "page-3").stdout.contains("lost"));
    room.until_ends(&fetch, |ran| ran.stdout.matches("was delivered").count() == 3);
    until_true("the member to drop the file", || room.council.metric(0, "jurat_mail_file_bytes") == 0);

    room.until_warned("gate list ana", "to remove ana@fed:node-1 and to invite it again");
    room.until_warned("gate list DIR1", "ana@fed:node-1 can't read the gate 'news'");
    room.until_ends("doctor DIR1", |ran| ran.stdout.contains("ana@fed:node-1 can't read the gate 'news'"));
    room.run("gate forget ana news").success();
    room.until("gate remove DIR1 news ana@fed:node-1", "");
    room.until("gate invite DIR1 news ana@fed:node-1", "");
    room.until("gate post ana news --text back", "");
}

#[test]
fn both_ends_learn_of_mail_that_a_restored_laptop_cannot_open() {
    let (room, node, ana) = newsroom(1, "--follow URL1");
    node.stop();
    room.run("dm send DIR1 --to ana@fed:node-1 --text letter").success();
    let fetch = room.tip(&ana, "--text tip");
    fs::remove_dir_all(room.council.dir().join("ana/data/owner")).unwrap();

    let _node = room.switch_on("ana");
    let reason = "the recipient's node has no key that opens it";
    assert_eq!(room.until("dm sent DIR1", reason).stdout.matches("delivered").count(), 1);
    room.until(&fetch, reason);
    room.until_ends("doctor ana", |ran| ran.stdout.contains("2 losses of mail"));
    // Only a person's look marks a loss as seen.
    assert_eq!(room.run("dm inbox ana --json").success().stdout, "");
    for (flags, shown) in [(" --keep", 2), ("", 2), ("", 0), (" --all", 2)] {
        assert_eq!(room.run(&format!("dm inbox ana{flags}")).success().stdout.matches(reason).count(), shown);
    }
}

#[test]
fn an_offline_laptop_says_so_and_its_gates_return_with_its_letters() {
    let (room, node, _) = newsroom(1, "--follow URL1");
    room.until("gate create ana news", "");
    room.council.stop(0);
    room.until_warned("dm inbox ana", "last reached the council at");
    room.run("dm send ana --to node-1 --text offline").success();
    node.stop();

    // A failure at a later date leaves the source of the log resting for an hour.
    let mut sync = command();
    Calendar { ahead: 86_400 }.give(sync.current_dir(room.council.dir()).args(["mirror", "sync", "ana"]));
    assert_eq!(finish(sync).code, Some(3));
    let _node = room.switch_on("ana");
    room.until_warned("gate list ana", "keep the node running: 1 message");
    room.until("dm sent ana", "it has not left this node");

    room.run_member(0);
    room.until("dm inbox DIR1", "offline");
    room.until("gate post ana news --text back", "");
    room.until_ends("dm inbox ana", |ran| ran.code == Some(0) && ran.stderr.is_empty());
}

#[test]
fn replacing_the_newsrooms_server_expels_no_editor() {
    let (room, node, ana) = newsroom(4, "--follow URL2 --follow URL3");
    room.until("gate create DIR2 news", "");
    room.until("gate invite DIR2 news ana@fed:node-1", "");
    room.until("gate list ana", "news");
    node.stop();
    room.make_file("leak.pdf");
    room.tip(&ana, "--file leak.pdf");
    room.run("dm send DIR1 --to ana@fed:node-1 --text farewell").success();
    let files = |member| room.council.metric(member, "jurat_mail_file_bytes");
    until_true("the copies", || files(1) == files(0) && room.council.metric(1, "jurat_mail_spooled") == 1);
    room.council.kill(0);

    let [peer, http] = [4, 5].map(|place| format!("127.0.0.1:{}", room.ports.base() + place));
    room.run(&format!(
        "council replace new --member node-1 --name node-1 --council URL2 --peer {peer} --http {http}"
    ))
    .success();
    let _newcomer = room.switch_on("new");
    for member in 2..=4 {
        room.run(&format!("council sign new/node-1.change DIR{member}")).success();
    }
    room.until("council submit new/node-1.change --node URL2", "");
    room.until("gate post DIR2 news --text replaced", "");

    let _node = room.switch_on("ana");
    room.until("gate read ana news", "replaced");
    room.until_saved("dm inbox ana", "editor", "leak.pdf");
    room.until("dm inbox ana --all", "farewell");
    until_true("all members to drop the file", || (1..4).all(|member| files(member) == 0));
}
