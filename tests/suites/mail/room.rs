//! The mail of a log's node and two guests, for tests that put that node through trouble.
//!
//! The invariant: each accepted tip, letter and post is read, or its reader is told of a period that has it, or of its loss.
//! Only of a member that never got its invitation to a gate is the author told instead.

mod changes;
mod sources;
pub(crate) mod thief;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::Command,
    thread::sleep,
    time::Duration,
};

use jurat_api::time::parse_rfc3339;
use jurat_tests::{Calendar, Finished, Node, Ports, command, finish, path, unix_seconds, until};
use tempfile::TempDir;

use self::sources::Tips;

/// Pause between two attempts, which keeps the commands from starving the nodes.
const PAUSE: Duration = Duration::from_millis(300);
/// Part of the warning of a guest whose copy of the log has stopped.
pub(crate) const STALLED: &str = "wait for a withheld log entry";
const GUESTS: [Person; 2] = [Person::Ana, Person::Ben];
pub(crate) const PEOPLE: [Person; 3] = [Person::Host, Person::Ana, Person::Ben];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Person {
    Host,
    Ana,
    Ben,
}

impl Person {
    const fn name(self) -> &'static str {
        match self {
            Self::Host => "paper",
            Self::Ana => "ana@fed:mail-guests",
            Self::Ben => "ben@fed:mail-guests",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum View {
    Inbox,
    Gates,
}

/// An accepted tip, letter or post, for one reader.
#[derive(Debug)]
struct Item {
    text: String,
    reader: Person,
    view: View,
    /// The second in which its command began.
    time: u64,
    /// The output of its command, with its id.
    acknowledgement: String,
}

impl Item {
    /// Returns true if a line reports this very item as unreadable. A guest that has not visited since a restore still
    /// encrypts to a prekey that its host has lost.
    fn is_named_as_lost(&self, line: &str) -> bool {
        self.reader == Person::Host
            && line.ends_with("(lost: the recipient's node has no key that opens it)")
            && line.split_whitespace().next().is_some_and(|id| self.acknowledgement.contains(id))
    }

    /// Returns true if a line of the reader's output names a period with this item.
    fn is_in_gap(&self, line: &str) -> bool {
        let Some((gap, _)) = line.split_once(" may be missing") else { return false };
        let times: Vec<_> = gap.split(' ').filter_map(parse_rfc3339).map(|millis| millis / 1_000).collect();
        let period = match times[..] {
            [until] => 0..=until,
            [from, until] => from..=until,
            _ => panic!("a gap without a period: {line}"),
        };
        period.contains(&self.time)
            && gap.contains(if self.view == View::Inbox { "messages" } else { "posts" })
    }
}

pub(crate) struct Mailroom {
    // The nodes end before their directories are removed.
    online: BTreeMap<Person, Node>,
    host: PathBuf,
    url: String,
    addresses: BTreeMap<Person, String>,
    gates: usize,
    /// The members of the latest gate.
    in_gate: Vec<Person>,
    /// True if the host was restored since it joined the latest gate.
    is_host_restored: bool,
    /// The tips to each address.
    tips: BTreeMap<String, Tips>,
    /// The warnings at each reader's last look.
    warned: BTreeMap<(Person, View), String>,
    items: Vec<Item>,
    /// All that each reader was ever shown.
    shown: BTreeMap<(Person, View), String>,
    /// True once anything has happened that explains a gap.
    may_have_gaps: bool,
    calendar: Option<Calendar>,
    ports: Ports,
    dir: TempDir,
}

impl Mailroom {
    /// Gives a running solo node two guests, and a gate with both.
    pub(crate) fn open(host: &Path, url: &str) -> Self {
        let mut room = Self {
            online: BTreeMap::new(),
            host: host.into(),
            url: url.into(),
            addresses: BTreeMap::new(),
            gates: 0,
            in_gate: Vec::new(),
            is_host_restored: false,
            tips: BTreeMap::new(),
            warned: BTreeMap::new(),
            items: Vec::new(),
            shown: BTreeMap::new(),
            may_have_gaps: false,
            calendar: None,
            ports: Ports::reserve(),
            dir: tempfile::tempdir().unwrap(),
        };
        room.learn_address();
        room.insist("keygen --name guests");
        room.insist("federation register fed:mail-guests --name Guests --admin guests.key --key guests.key --key Host");
        room.insist("proposal create --admit fed:mail-guests --description guests --key Host");
        for (guest, name, port) in [(Person::Ana, "ana", 0), (Person::Ben, "ben", 2)] {
            let port = room.ports.base() + port;
            let made = room.insist(&format!(
                "init {guest:?} --name {name} --guest --council URL --follow URL --base-port {port} --json"
            ));
            let address = made.json()["address"].as_str().unwrap().to_owned();
            room.insist(&format!(
                "federation add-attestors {address} --as fed:mail-guests --key guests.key --key {guest:?} --node URL"
            ));
            room.addresses.insert(guest, address);
        }
        room.check();
        room.open_gate();
        room
    }

    /// Does what a random number selects. The nodes may refuse, and then promise nothing.
    pub(crate) fn act(&mut self, dice: usize) {
        let person = PEOPLE[dice / 5 % 3];
        let other = PEOPLE[(dice / 5 + 1 + dice / 15 % 2) % 3];
        match dice % 5 {
            0 => _ = self.tip(person),
            1 => _ = self.letter(other, person),
            2 => _ = self.post(person),
            3 => self.switch_off(person),
            _ => {
                self.switch_on(person);
                self.read(person);
            }
        }
    }

    /// Follows the host after a restore, a rollback or a key change. It must be running.
    pub(crate) fn follow(&mut self, host: &Path, url: &str) {
        self.tips.values_mut().for_each(|tips| tips.endangered = tips.last);
        self.follow_with_all_tips(host, url);
    }

    /// Like [`follow`](Self::follow), after a rollback to a snapshot that has every tip.
    pub(crate) fn follow_with_all_tips(&mut self, host: &Path, url: &str) {
        self.may_have_gaps = true;
        self.is_host_restored = true;
        self.host = host.into();
        if self.url != url {
            // The successor has another key, which was never in the gate.
            self.in_gate.retain(|person| *person != Person::Host);
            self.url = url.into();
            for guest in GUESTS {
                self.insist(&format!("peer add {guest:?} URL"));
            }
        }
        self.learn_address();
    }

    /// Lets everybody come online and read until the invariant holds. Returns the number of items that stay unread.
    #[track_caller]
    pub(crate) fn check(&mut self) -> usize {
        self.check_releasing(|| {})
    }

    /// Like [`check`](Self::check), and calls `release` whenever a guest says that it waits for a withheld entry.
    #[track_caller]
    pub(crate) fn check_releasing(&mut self, mut release: impl FnMut()) -> usize {
        for guest in GUESTS {
            self.switch_on(guest);
        }
        until("each item to be read, or to fall into a gap", || {
            sleep(PAUSE);
            let behind: Vec<_> = PEOPLE.into_iter().filter(|person| !self.read(*person)).collect();
            let missing = self.unaccounted();
            if behind.is_empty() && missing.is_empty() {
                return Ok(());
            }
            for person in &behind {
                if self.run(&format!("dm inbox {person:?} --keep")).stderr.contains(STALLED) {
                    release();
                    // A running node asks for the entry only every five minutes.
                    self.switch_off(*person);
                    self.switch_on(*person);
                }
            }
            Err(format!("{behind:?} are behind; {missing:?} are not in {:#?}", self.shown))
        });
        let mut lines = self.shown.values().flat_map(|shown| shown.lines());
        let has_gaps = lines.any(|line| line.contains("may be missing") && !line.contains("withheld entry"));
        assert!(self.may_have_gaps || !has_gaps, "a gap without a cause: {:#?}", self.shown);
        self.unread().count()
    }

    fn unread(&self) -> impl Iterator<Item = (&Item, &str)> {
        let shown = |item: &Item| self.shown.get(&(item.reader, item.view)).map_or("", String::as_str);
        self.items
            .iter()
            .map(move |item| (item, shown(item)))
            .filter(|(item, shown)| !shown.contains(&item.text))
    }

    /// Describes the items that break the invariant so far.
    pub(super) fn unaccounted(&self) -> Vec<String> {
        let tells =
            |item: &Item, line| item.is_in_gap(line) || (self.may_have_gaps && item.is_named_as_lost(line));
        let untold = self.unread().filter(|(item, shown)| !shown.lines().any(|line| tells(item, line)));
        let is_uninvited = |item: &Item| {
            let names_reader =
                |line: &str| line.contains(item.reader.name()) && line.contains("its invitation");
            item.view == View::Gates
                && self.warned.values().flat_map(|warnings| warnings.lines()).any(names_reader)
        };
        untold.filter(|(item, _)| !is_uninvited(item)).map(|(item, _)| format!("{item:?}")).collect()
    }

    /// Reads a person's inbox and gates. Returns true if the node is up to date.
    pub(crate) fn read(&mut self, person: Person) -> bool {
        let mut is_current = true;
        for (view, command) in [(View::Inbox, "dm inbox"), (View::Gates, "gate read")] {
            let read = self.run(&format!("{command} {person:?}"));
            is_current &= read.code == Some(0) && !read.stderr.contains("mail may be waiting");
            self.shown.entry((person, view)).or_default().push_str(&read.stdout);
            self.warned.insert((person, view), read.stderr);
        }
        is_current
    }

    /// Creates a new gate for all three, who must be online.
    pub(super) fn open_gate(&mut self) {
        self.gates += 1;
        let gate = format!("gate-{}", self.gates);
        self.insist(&format!("gate create Host {gate}"));
        self.insist(&format!("gate invite Host {gate} ana@fed:mail-guests ben@fed:mail-guests"));
        for guest in GUESTS {
            self.insist(&format!("gate members {guest:?} {gate}"));
        }
        self.in_gate = PEOPLE.into();
        self.is_host_restored = false;
    }

    pub(crate) fn tip(&mut self, to: Person) -> Result<(), String> {
        self.send(&format!("dm write --node URL --to {}", self.address(to)), &[to], View::Inbox)?;
        self.tips.entry(self.address(to).into()).or_default().last = self.items.last().map(|item| item.time);
        Ok(())
    }

    pub(super) fn letter(&mut self, from: Person, to: Person) -> Result<(), String> {
        self.send(&format!("dm send {from:?} --to {}", self.address(to)), &[to], View::Inbox)
    }

    pub(crate) fn post(&mut self, from: Person) -> Result<(), String> {
        if !self.may_act_in_gate(from) {
            return Err(format!("{from:?} has lost the gate"));
        }
        let readers: Vec<_> = self.in_gate.iter().copied().filter(|reader| *reader != from).collect();
        self.send(&format!("gate post {from:?} gate-{}", self.gates), &readers, View::Gates)
    }

    fn send(&mut self, line: &str, readers: &[Person], view: View) -> Result<(), String> {
        let text = format!("item-{}.", self.items.len());
        let ahead = self.calendar.map_or(0, |calendar| calendar.ahead);
        let time = u64::from(unix_seconds()).saturating_add_signed(ahead);
        let sent = self.attempt(&format!("{line} --text {text}"))?;
        self.items.extend(readers.iter().map(|&reader| Item {
            text: text.clone(),
            reader,
            view,
            time,
            acknowledgement: sent.stdout.clone(),
        }));
        Ok(())
    }

    pub(crate) fn switch_on(&mut self, guest: Person) {
        if guest != Person::Host && !self.online.contains_key(&guest) {
            self.online.insert(guest, self.start(&self.path(&format!("{guest:?}"))));
            self.insist(&format!("gate list {guest:?}"));
        }
    }

    pub(crate) fn switch_off(&mut self, guest: Person) {
        self.online.remove(&guest);
    }

    /// Switches the guests off, and sets the day of all later processes.
    pub(crate) fn set_day(&mut self, day: i64) {
        self.online.clear();
        self.may_have_gaps |= day >= 7;
        self.calendar = Some(Calendar { ahead: day * 86_400 });
    }

    pub(crate) fn start(&self, dir: &Path) -> Node {
        Node::start(&[], dir, &dir.with_extension("log"), |command| {
            self.set_clock(command.args(["--mirror-interval", "1"]));
        })
    }

    pub(super) fn address(&self, person: Person) -> &str {
        &self.addresses[&person]
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn learn_address(&mut self) {
        let terms = self.insist("dm address --node URL --json").json();
        self.addresses.insert(Person::Host, terms["address"].as_str().unwrap().into());
    }

    fn set_clock(&self, command: &mut Command) {
        if let Some(calendar) = self.calendar {
            calendar.give(command);
        }
    }

    /// Runs a command, in which `Host` and `URL` stand for the host's directory and URL.
    pub(super) fn run(&self, line: &str) -> Finished {
        let words = line.split(' ').map(|word| match word {
            "Host" => path(&self.host),
            "URL" => &self.url,
            word => word,
        });
        let mut command = command();
        self.set_clock(command.current_dir(self.dir.path()).args(words));
        finish(command)
    }

    fn attempt(&self, line: &str) -> Result<Finished, String> {
        let ran = self.run(line);
        if ran.code == Some(0) {
            return Ok(ran);
        }
        sleep(PAUSE);
        Err(format!("{ran:?}"))
    }

    /// Repeats a command until it succeeds.
    #[track_caller]
    pub(crate) fn insist(&self, line: &str) -> Finished {
        until(line, || self.attempt(line))
    }

    /// Repeats a command until it prints a text, and returns all that it printed then.
    #[track_caller]
    pub(crate) fn until_prints(&self, line: &str, text: &str) -> String {
        until(line, || {
            let ran = self.run(line);
            let printed = ran.stdout + &ran.stderr;
            if printed.contains(text) {
                return Ok(printed);
            }
            sleep(PAUSE);
            Err(printed)
        })
    }
}
