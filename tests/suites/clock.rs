//! A node with a wrong clock reports it and stops, and the council goes on without it. Clocks that were ahead
//! and are corrected stop nobody, and a brief jump leaves no trace.

use std::{
    collections::{BTreeMap, VecDeque},
    path::Path,
    sync::Arc,
    time::SystemTime,
};

use jurat_codec::EntryBytes;
use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{NetworkId, Seed};
use jurat_engine::StoredLedger;
use jurat_log::{Cosignature, Entry, Note, NoteSignature, Origin};
use jurat_member::{
    CheckedEntry, ClockProblem, Core, Event, Frame, Halt, Keys, Limits, Sealed, Start, check_entries,
};
use jurat_pbft::{BatchTime, Now, Recipient, ReplicaId};
use jurat_store::{DataDir, LogStore, MemFs};
use jurat_tests::{
    Attestor, Calendar, Council, Http, Place, jurat, noise::Initiator, path, until, until_true,
};

const MINUTES_10: i64 = 600_000;
const SECONDS_20: i64 = 20_000;
const YEAR: Calendar = Calendar { ahead: 365 * 24 * 3600 };
const JUMPED: &str = "clock has jumped 8760 hours ahead";
/// The calendar when a test begins, in milliseconds since the Unix epoch.
const BEGIN: u64 = 1_800_000_000_000;

/// A council of four cores: virtual time, perfect links, disks that sync at once.
struct Cores {
    members: Vec<Core<StoredLedger>>,
    /// How far each calendar is ahead, in milliseconds.
    ahead: [i64; 4],
    halted: [Option<Halt>; 4],
    elapsed: u64,
    events: VecDeque<(usize, Event)>,
    network: NetworkId,
}

impl Cores {
    fn new(ahead: [i64; 4]) -> Self {
        let origin = Origin::new("example.com/council").unwrap();
        let seeds = [1, 2, 3, 4].map(|byte| Seed::from_bytes([byte; 32]));
        let member = |place: usize| {
            let name = MemberName::new(format!("node-{}", place + 1)).unwrap();
            Member::of_seed(name, &origin, &seeds[place]).unwrap()
        };
        let genesis = Genesis::founded_with(
            jurat_trust::RulesVersion::FIRST,
            origin.clone(),
            (0..4).map(member).collect(),
        )
        .unwrap();
        let core = |seed: &Seed| {
            let dir = DataDir::open(Arc::new(MemFs::new()), Path::new("/data"), genesis.network()).unwrap();
            let ledger = StoredLedger::new(LogStore::open(&dir).unwrap().0).unwrap();
            let keys = Keys { seed: seed.clone() };
            Core::recover(
                genesis.clone(),
                Limits::default(),
                &keys,
                ledger,
                None,
                [],
                Start::without_roll_call(Now::default()),
            )
            .unwrap()
        };
        let members = seeds.iter().map(core).collect();
        let mut cores = Self {
            members,
            ahead,
            halted: [const { None }; 4],
            elapsed: 0,
            events: VecDeque::new(),
            network: genesis.network(),
        };
        for from in 0..4 {
            for to in (0..4).filter(|to| *to != from) {
                cores.events.push_back((to, Event::Up(id(from))));
            }
        }
        cores
    }

    /// Lets this many milliseconds pass.
    fn run(&mut self, time: u64) {
        for _ in 0..time / 10 {
            self.elapsed += 10;
            for place in 0..4 {
                self.events.push_back((place, Event::Tick));
            }
            while let Some((to, event)) = self.events.pop_front() {
                if self.halted[to].is_none() {
                    self.step(to, event);
                }
            }
        }
    }

    fn step(&mut self, place: usize, event: Event) {
        let wall = self.now().checked_add_signed(self.ahead[place]).unwrap();
        let core = &mut self.members[place];
        core.step(Now { elapsed: self.elapsed, wall: BatchTime(wall) }, event);
        let effects = core.take_effects();
        for (from, entries) in effects.check {
            let (passed, refused) = check(entries, self.network);
            self.events.push_back((place, Event::Checked { from, entries: passed, refused }));
        }
        for (to, frame) in effects.frames {
            self.send(place, to, &frame);
        }
        for sealed in effects.sealed {
            match sealed {
                Sealed::Send(to, frame) => self.send(place, to, &frame),
                Sealed::Back(event) => self.events.push_back((place, event)),
            }
        }
        self.halted[place] = effects.halt;
        if self.halted[place].is_some() {
            for other in (0..4).filter(|other| *other != place) {
                self.events.push_back((other, Event::Down(id(place))));
            }
        }
    }

    fn send(&mut self, from: usize, to: Recipient, frame: &Frame) {
        for place in (0..4)
            .filter(|place| *place != from && (to == Recipient::All || to == Recipient::One(id(*place))))
        {
            self.events.push_back((place, Event::Frame(id(from), frame.clone())));
        }
    }

    /// The right time.
    fn now(&self) -> u64 {
        BEGIN + self.elapsed
    }

    fn submit(&mut self, place: usize, file: &str) {
        let entry = Entry::Attestation(Attestor::named("lab.example/ana").attest(file)).encode();
        let (passed, refused) = check(vec![EntryBytes(entry.into())], self.network);
        assert_eq!((passed.len(), refused), (1, 0));
        self.events.push_back((place, Event::Submitted(passed)));
    }

    fn certified(&self, place: usize) -> u64 {
        self.members[place].view().certified.value()
    }
}

fn check(entries: Vec<EntryBytes>, network: NetworkId) -> (Vec<CheckedEntry>, usize) {
    let count = entries.len();
    let passed: Vec<CheckedEntry> =
        check_entries(entries, network, rand::rng(), &mut jurat_crypto::KeyCache::new())
            .into_iter()
            .flatten()
            .collect();
    let refused = count - passed.len();
    (passed, refused)
}

fn id(place: usize) -> ReplicaId {
    ReplicaId(place.try_into().unwrap())
}

#[test]
fn a_core_whose_clock_is_off_halts_and_the_others_go_on() {
    // The first primary, and another.
    for place in [0, 3] {
        for (ahead, told) in [(MINUTES_10, "ahead of"), (-MINUTES_10, "behind")] {
            let mut off = [0; 4];
            off[place] = ahead;
            let mut cores = Cores::new(off);
            cores.submit((place + 1) % 4, "meanwhile");
            cores.run(20_000);
            for other in (0..4).filter(|other| *other != place) {
                assert_eq!(cores.halted[other], None);
                assert_eq!(cores.certified(other), 1, "member {other} with {place} off by {ahead} ms");
            }
            let halt = cores.halted[place].clone().unwrap();
            assert!(matches!(halt, Halt::Clock { offset, members: 2.. } if offset == -ahead), "{halt:?}");
            let said = halt.to_string();
            for told in
                ["this machine's clock is 600 s", told, "other members", "set it (for example with NTP)"]
            {
                assert!(said.contains(told), "{told} in {said}");
            }
        }
    }
}

#[test]
fn clocks_that_are_a_little_off_do_no_harm() {
    for ahead in [[SECONDS_20, 0, 0, 0], [0, 0, -SECONDS_20, 0], [-SECONDS_20 / 2, SECONDS_20 / 2, 0, 0]] {
        let mut cores = Cores::new(ahead);
        for file in 0..5 {
            cores.submit(file % 4, &format!("file {file}"));
            cores.run(2_000);
        }
        for place in 0..4 {
            assert_eq!((&cores.halted[place], cores.certified(place)), (&None, 5), "{ahead:?}");
        }
    }
}

#[test]
fn clocks_that_are_corrected_in_turn_stop_nobody() {
    let mut cores = Cores::new([MINUTES_10; 4]);
    cores.submit(0, "ahead");
    cores.run(2_000);
    let time = |cores: &Cores| cores.members[0].registry().time().0;
    let before = time(&cores);
    assert!(before > BEGIN + MINUTES_10.unsigned_abs());
    for place in 0..4 {
        cores.ahead[place] = 0;
        cores.run(5_000);
        cores.submit(place, &format!("corrected {place}"));
    }
    cores.run(60_000);
    for place in 0..4 {
        assert_eq!((&cores.halted[place], cores.certified(place)), (&None, 5), "member {place}");
        let trouble = cores.members[place].clock_problem();
        assert!(matches!(trouble, Some(ClockProblem::BehindLog(500_000..600_000))), "{trouble:?}");
    }
    // A clock that was still ahead may have dated a batch; none is dated further ahead than that.
    assert!((before + 4..before + 20_000).contains(&time(&cores)), "{before} {}", time(&cores));
    cores.run(MINUTES_10.unsigned_abs());
    cores.submit(0, "later");
    cores.run(2_000);
    assert_eq!((time(&cores) / 10_000, cores.members[0].clock_problem()), (cores.now() / 10_000, None));
}

/// Returns the times in a certified checkpoint: that of its batch, and each cosignature's date.
fn dates(council: &Council) -> (u64, BTreeMap<String, u64>) {
    let note = Note::parse(&council.http(0).get("/checkpoint").unwrap().body).unwrap();
    let endorsement = council.policy().check(&note).unwrap();
    let cosigners = endorsement.cosigners.iter();
    let dates = cosigners.map(|cosigner| (cosigner.vkey.to_string(), cosigner.time.value())).collect();
    (endorsement.claimed_time().unwrap().0, dates)
}

#[track_caller]
fn attest(http: &Http, file: &str) {
    let envelope = Attestor::named("lab.example/ana").attest(file).to_envelope();
    let answer =
        http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes()).unwrap();
    assert_eq!(answer.status, 200, "{}", answer.text());
}

#[test]
fn a_council_that_was_ahead_starts_with_the_right_time() {
    const SAID: &str = "behind the last batch in the log";
    let council = Council::found();
    for member in 0..4 {
        council.run_with(member, |command| Calendar { ahead: 600 }.give(command));
    }
    council.until_connected();
    attest(&council.http(0), "ahead");
    council.until_same_log(1);
    let before = dates(&council);
    for member in 0..4 {
        assert!(council.stop(member).success());
    }
    let checked = jurat(["run", path(&council.members()[0].dir), "--check"]);
    assert!(checked.success().stderr.contains(SAID), "{checked:?}");
    for member in 0..4 {
        council.run(member);
    }
    council.until_connected();
    attest(&council.http(1), "corrected");
    council.until_same_log(2);
    let after = dates(&council);
    assert_eq!(after.0, before.0 + 1, "a batch follows the one before by a millisecond");
    // Two quorums have members in common.
    let dates = before.1.iter().filter_map(|(member, date)| Some((date, after.1.get(member)?)));
    assert!(dates.clone().count() > 1 && dates.clone().all(|(before, after)| after >= before), "{dates:?}");
    // A node is not ready while the view changes, which any slow batch can cause.
    let ready = until("the node to be ready", || {
        let ready = council.http(0).get("/readyz").unwrap();
        if ready.status == 200 { Ok(ready) } else { Err(ready.text().to_owned()) }
    });
    assert!(ready.text().starts_with("ready\n") && ready.text().contains(SAID));
    let status = jurat(["status", "--node", &council.url(0)]);
    assert!(status.success().stdout.contains(SAID), "{status:?}");
    let doctor = jurat(["doctor", path(&council.members()[0].dir)]);
    assert!(doctor.success().stdout.contains(SAID), "{doctor:?}");
    assert!(council.log(0).contains(SAID));
}

/// A dated cosignature says that nothing larger was signed by then, whatever became of the clock since.
#[test]
fn a_tree_that_was_cosigned_on_request_while_the_clock_was_ahead_has_no_later_date_than_the_next() {
    let council = Council::found_at(vec![Place::default()]);
    let run = |ahead| {
        council.run_with(0, |command| Calendar { ahead }.give(command));
        council.until_answers(0);
    };
    let date_on_request = || {
        let note = council.http(0).get("/checkpoint").unwrap();
        let request = format!("old 0\n\n{}", note.text());
        let answer = council.http(0).post("/add-checkpoint", "text/plain", request.as_bytes()).unwrap();
        let lines = NoteSignature::parse_lines(answer.text()).unwrap();
        Cosignature::from_bytes(lines[0].bytes()).unwrap().time().value()
    };
    run(0);
    attest(&council.http(0), "one");
    assert!(council.stop(0).success());
    run(600);
    let ahead = date_on_request();
    // The promise is on the disk by now.
    council.kill(0);
    run(0);
    attest(&council.http(0), "two");
    let (_, next) = dates(&council);
    assert!(next.len() == 1 && next.values().all(|date| *date >= ahead), "{next:?} after {ahead}");
    assert!(date_on_request() >= ahead);
}

#[test]
fn a_solo_node_signs_nothing_while_its_clock_has_jumped() {
    let council = Council::found_at(vec![Place::default()]);
    let calendar = council.dir().join("calendar");
    let run = || {
        council.run_with(0, |command| Calendar::give_from(&calendar, command));
        council.until_answers(0);
    };
    let status = || jurat(["status", "--node", &council.url(0)]).stdout;
    let tomorrow = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs() + 24 * 3600;
    let is_ahead = || dates(&council).1.values().any(|date| *date > tomorrow);
    run();
    let http = council.http(0);
    attest(&http, "before");
    let checkpoint = http.get("/checkpoint").unwrap();

    YEAR.put(&calendar);
    until_true("the node to say so", || council.log(0).contains(JUMPED));
    let envelope = Attestor::named("lab.example/ana").attest("meanwhile").to_envelope();
    for answer in [
        http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes()),
        http.post("/add-checkpoint", "text/plain", format!("old 0\n\n{}", checkpoint.text()).as_bytes()),
        http.get("/readyz"),
    ] {
        let answer = answer.unwrap();
        assert!(answer.status == 503 && answer.text().contains(JUMPED), "{}", answer.text());
    }
    assert!(status().contains(JUMPED));
    assert_eq!(http.get("/checkpoint").unwrap().body, checkpoint.body);

    Calendar { ahead: 0 }.put(&calendar);
    attest(&http, "after");
    assert!(!is_ahead() && dates(&council).0 < tomorrow * 1000 && !status().contains("clock"));

    // A restart believes the clock, and the idle log gets a new date without any batch.
    YEAR.put(&calendar);
    until_true("the second jump", || status().contains(JUMPED));
    assert!(council.stop(0).success());
    run();
    until_true("a renewed cosignature", is_ahead);
    assert!(council.stop(0).success());
    Calendar { ahead: 0 }.put(&calendar);
    run();
    until_true("the problem", || status().contains("behind the last batch in the log, or its cosignature"));
    assert_eq!(jurat(["doctor", "--strict", path(&council.members()[0].dir)]).code, Some(1));
    attest(&council.http(0), "later");
    assert!(is_ahead(), "dates never go back");
}

#[test]
fn a_quiet_logs_registry_answers_for_the_believed_time() {
    let council = Council::found_at(vec![Place::default()]);
    let calendar = council.dir().join("calendar");
    council.run_with(0, |command| Calendar::give_from(&calendar, command));
    council.until_answers(0);
    let hours_ahead = || {
        let answer = council.http(0).get("/api/v1/registry").unwrap().json();
        let time = jurat_client::time::parse_rfc3339(answer["time"].as_str().unwrap()).unwrap() / 1000;
        time.saturating_sub(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs()) / 3600
    };

    YEAR.put(&calendar);
    until_true("the jump", || council.status(0).unwrap()["clock"].to_string().contains(JUMPED));
    assert_eq!(hours_ahead(), 0);

    // A step of less than a day is believed, and so is its correction.
    Calendar { ahead: 12 * 3600 }.put(&calendar);
    until_true("the step", || (11..=12).contains(&hours_ahead()));
    Calendar { ahead: 0 }.put(&calendar);
    until_true("the correction", || hours_ahead() == 0);
}

#[test]
fn members_whose_clocks_have_jumped_count_as_down_and_resume_by_themselves() {
    let council = Council::found();
    let calendar = |member: usize| council.dir().join(format!("calendar-{member}"));
    for member in 0..4 {
        council.run_with(member, |command| Calendar::give_from(&calendar(member), command));
    }
    council.until_connected();
    attest(&council.http(0), "before");

    YEAR.put(&calendar(0));
    until_true("the others to miss it", || council.status(1).unwrap()["members"][0]["connected"] == false);
    attest(&council.http(1), "without the first");
    let held = council.status(0).unwrap();
    assert!(held["has_quorum"] == false && held["clock"].to_string().contains(JUMPED), "{held}");
    for gauge in ["jurat_has_quorum", "jurat_member_connected{member=\"node-2\"}"] {
        assert_eq!(council.metric(0, gauge), 0, "{gauge}");
    }

    (1..4).for_each(|member| YEAR.put(&calendar(member)));
    let envelope = Attestor::named("lab.example/ana").attest("meanwhile").to_envelope();
    for member in 0..4 {
        until_true("the member to say so", || council.log(member).contains(JUMPED));
        let answer =
            council.http(member).post("/api/v1/attestations", "application/json", envelope.as_bytes());
        assert_eq!(answer.unwrap().status, 503);
    }

    (0..4).for_each(|member| Calendar { ahead: 0 }.put(&calendar(member)));
    until_true("the first member to catch up", || council.status(0).unwrap()["log_size"] == 2);
    council.until_connected();
    attest(&council.http(0), "after");
    council.until_same_log(3);
    let tomorrow = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs() + 24 * 3600;
    let (batch, cosigned) = dates(&council);
    assert!(
        batch < tomorrow * 1000 && cosigned.values().all(|date| *date < tomorrow),
        "{batch} {cosigned:?}"
    );
}

/// Two members' clocks show that a real node's clock is wrong. At least one of the two is honest.
#[test]
fn a_node_whose_clock_is_off_stops_with_one_line() {
    let council = Council::start();
    council.kill(2);
    council.kill(3);
    // Nobody has confirmed its clock since this start.
    assert!(council.stop(0).success());
    council.run(0);
    until_true("the node to answer", || council.status(0).is_some());
    let genesis = std::fs::read(council.members()[0].dir.join("genesis.json")).unwrap();
    let network = serde_json::from_slice::<Genesis>(&genesis).unwrap().network();
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    let later = u64::try_from(since.as_millis()).unwrap() + MINUTES_10.unsigned_abs();
    let tell = |member: usize| {
        let stream = std::net::TcpStream::connect(council.members()[0].peer).unwrap();
        let mut link = Initiator::new(council.seed(member), network).dial(stream).unwrap();
        link.send_frame(&Frame::Clock(later).encode()).unwrap();
        link
    };
    // A single member may be wrong about the time.
    let one = tell(2);
    until_true("the node to hear of it", || council.status(0).unwrap()["members"][2]["connected"] == true);
    council.check(0);
    let two = tell(3);
    assert_eq!(council.wait_for_end(0).code(), Some(3));
    drop((one, two));
    let log = council.log(0);
    let said = log.lines().last().unwrap();
    for told in ["jurat: this machine's clock is ", " s behind the clocks of 2 other members", "NTP"] {
        assert!(said.contains(told), "{told} in {said}");
    }
    // The node was not at fault, and continues where it stopped.
    for member in [0, 2, 3] {
        council.run(member);
    }
    council.until_connected();
    let envelope = Attestor::named("lab.example/ana").attest("after").to_envelope();
    let answer =
        council.http(0).post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes());
    assert_eq!(answer.unwrap().status, 200);
}
