//! Photos: one statement for all sizes, and the search from a copy, at real nodes and in a published log.

mod archives;
mod bad_news;
mod corrections;
mod many;
mod retractions;
mod routine;
mod thefts;

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::Command,
    sync::{Arc, Mutex},
    thread,
};

use jurat_attest::{Attester, Claim, Council, Failure, Photo, Signer, Warning};
use jurat_photo::{Area, Drawing};
use jurat_tests::{Finished, Http, Node, Ports, binary, command, finish, path, until_stored, until_true};
use serde_json::Value;
use tempfile::TempDir;

const GUIDE: &str = include_str!("../../docs/photos.md");
/// The heading from which the guide needs other programs.
const RECIPES: &str = "## With other tools";

/// A photo desk with a solo log, which is published in `public`.
struct Desk {
    dir: TempDir,
    node: Option<Node>,
    url: String,
    ports: Ports,
}

impl Desk {
    fn open() -> Self {
        let (dir, ports) = (tempfile::tempdir().unwrap(), Ports::reserve());
        let mut desk = Self { dir, node: None, url: format!("http://127.0.0.1:{}", ports.base()), ports };
        desk.run(&format!(
            "init lab --name lab --origin log.example/lab --writers open --base-port {}",
            desk.ports.base()
        ))
        .success();
        let config = fs::read_to_string(desk.at("lab/node.toml")).unwrap();
        desk.write("lab/node.toml", config + "\n[publish]\nto = \"../public\"\ninterval = 1\n");
        desk.node = Some(desk.start("lab", &desk.ports));
        desk
    }

    /// Like [`open`](Self::open), with a trusted key of its own.
    fn with_key() -> Self {
        let desk = Self::open();
        desk.run("keygen --name desk -o desk.key").success();
        desk.run(&format!("use {} --key desk.key", desk.url)).success();
        desk
    }

    fn start(&self, name: &str, ports: &Ports) -> Node {
        let node = Node::start(&[], &self.at(name), &self.at(&format!("{name}.log")), |command| {
            command.args(["--mirror-interval", "1"]);
        });
        until_true("the node to be ready", || {
            http(ports).get("/readyz").is_ok_and(|answer| answer.status == 200)
        });
        node
    }

    fn at(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.at(name).parent().unwrap()).unwrap();
        fs::write(self.at(name), content).unwrap();
    }

    /// Draws a photo as `NAME.png`, and in a smaller size as `NAME-s.png`.
    fn draw(&self, name: &str, seed: u32) {
        self.write(&format!("{name}.png"), Drawing::new(seed, 480, 320).png());
        self.write(&format!("{name}-s.png"), Drawing::new(seed, 300, 200).png());
    }

    /// Runs a command with the desk's settings; words are separated by spaces.
    fn run(&self, line: &str) -> Finished {
        self.run_as("settings/config.toml", line)
    }

    fn run_as(&self, settings: &str, line: &str) -> Finished {
        let mut command = command();
        let line = jurat_tests::or_offline(line);
        command.args(line.split(' ')).current_dir(self.dir.path()).env("JURAT_CONFIG", self.at(settings));
        finish(command)
    }

    /// Runs the commands in a part of the guide.
    fn follow(&self, guide: &str) -> Finished {
        let script: String =
            guide.split("```sh\n").skip(1).map(|block| block.split("```").next().unwrap()).collect();
        let mut shell = Command::new("sh");
        shell.args(["-euxc", &script]).current_dir(self.dir.path());
        shell.env("NODE", &self.url).env("JURAT_CONFIG", self.at("settings/config.toml"));
        shell.env("PATH", format!("{}:{}", path(binary().parent().unwrap()), std::env::var("PATH").unwrap()));
        shell.stdin(std::process::Stdio::null());
        finish(shell)
    }

    #[track_caller]
    fn refuses(&self, line: &str, code: i32, words: &str) {
        let refused = self.run(line);
        assert!(refused.code == Some(code) && refused.stderr.contains(words), "{refused:?}");
    }

    fn outcome(&self, what: &str) -> String {
        let lines = self.run(&format!("verify {what} --json")).json_lines();
        lines.last().unwrap()["outcome"].as_str().unwrap().into()
    }

    /// Returns the results of a search, which must succeed exactly if there are any.
    #[track_caller]
    fn similar(&self, flags: &str) -> Vec<Value> {
        let found = self.run(&format!("find --json --similar {flags}"));
        assert_eq!(found.code, Some(found.stdout.is_empty().into()), "{found:?}");
        assert_eq!(found.stdout.is_empty(), found.stderr.contains("proves nothing"), "{found:?}");
        found.json_lines()
    }

    fn size(&self) -> u64 {
        http(&self.ports).get("/status").unwrap().json()["log_size"].as_u64().unwrap()
    }

    fn until_lists_are_published(&self) {
        until_true("the published lists to cover the log", || {
            let signers = fs::read(self.at("public/photos/signers")).unwrap_or_default();
            serde_json::from_slice::<Value>(&signers).is_ok_and(|signers| signers["log_size"] == self.size())
        });
    }

    fn until_published(&self) {
        let published =
            || http(&self.ports).get("/status").unwrap().json()["publishing"]["log_size"].as_u64();
        until_true("the log to be published", || published() == Some(self.size()));
    }
}

fn http(ports: &Ports) -> Http {
    Http::new(SocketAddr::from(([127, 0, 0, 1], ports.base())))
}

/// A web server for a directory. A file that holds a URL redirects to it.
struct Site {
    url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Site {
    fn serve(dir: &Path) -> Self {
        Self::with_status_for_missing(dir, "404 Not Found")
    }

    fn with_status_for_missing(dir: &Path, missing: &'static str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let site =
            Self { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let (dir, requests) = (dir.to_owned(), site.requests.clone());
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
                let Some(target) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
                requests.lock().unwrap().push(target.into());
                let (status, body) = match fs::read(dir.join(&target[1..])) {
                    Ok(to) if to.starts_with(b"http://") => {
                        (format!("302 Found\r\nLocation: {}", String::from_utf8_lossy(&to)), Vec::new())
                    }
                    Ok(body) => ("200 OK".into(), body),
                    Err(_) => (missing.into(), Vec::new()),
                };
                let head = format!(
                    "HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
                    body.len()
                );
                let _ = stream.write_all(&[head.as_bytes(), &body].concat());
            }
        });
        site
    }

    fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

fn area(left: f64, top: f64, right: f64, bottom: f64) -> Area {
    Area::new(left, top, right, bottom).unwrap()
}

#[test]
fn every_command_of_the_guide_does_what_it_says() {
    let desk = Desk::open();
    let small = Drawing::new(1, 640, 426).png();
    desk.write("harbour.jpg", Drawing::new(1, 960, 640).png());
    desk.write("harbour-640.jpg", &small);
    desk.write("site/2026/harbour-640.jpg", &small);
    desk.draw("archive/1998/bridge", 2);
    desk.write("archive/notes.txt", "not a picture");
    let edited = Drawing::new(1, 600, 400).paint(area(0.6, 0.2, 0.7, 0.35), [255, 0, 255]);
    desk.write("screenshot.png", edited.crop(area(0.05, 0.05, 0.95, 0.95)).png());
    let site = Site::serve(&desk.at("site"));

    desk.write("viral.jpg", Drawing::new(3, 480, 320).png());
    let guide = GUIDE.split_once(RECIPES).unwrap().0;
    let finished = desk.follow(&guide.replace("https://images.example", &site.url));
    let Finished { stdout, stderr, .. } = finished.success();

    let shown = GUIDE.split("```text\n").nth(1).unwrap().split("```").next().unwrap();
    for line in shown.lines() {
        assert_eq!(stdout.matches(&format!("\n{}", &line[..15])).count().min(2), 2, "{line}: {stdout}");
    }
    assert!(stdout.contains("says         \"The harbour on Tuesday\""), "{stdout}");
    assert!(stderr.contains("notes.txt (not a picture)"), "{stderr}");
    assert_eq!(site.take_requests(), ["/2026/harbour-640.jpg"]);
    assert_eq!(desk.outcome("harbour.jpg --online"), "withdrawn");
    assert_eq!(desk.outcome("archive/1998/bridge.png --online"), "trusted");
    assert_eq!(desk.outcome("viral.jpg --online"), "disputed");
}

#[test]
fn all_sizes_share_one_fate() {
    let desk = Desk::with_key();
    desk.run("keygen --name desk -o stranger.key").success();
    for (name, seed) in [("a", 1), ("b", 2)] {
        desk.draw(name, seed);
    }
    desk.write("a-t.png", Drawing::new(1, 240, 160).png());
    desk.run("attest a-s.png --caption early").success();
    let attested = desk.run("attest --photo a.png --rendition a-s.png --json").success().json_lines();
    assert_eq!([&attested[0]["index"], &attested[1]["index"]], [1, 1]);
    desk.run("attest --photo a-t.png --rendition a-s.png").success();
    desk.run("attest --photo b.png --rendition b-s.png").success();
    desk.run("pack b-s.png -o before.zip").success();
    assert_eq!(desk.outcome("--pack before.zip"), "trusted");

    // A link is one step long, and a stranger makes none.
    desk.run("attest --photo a.png --rendition a-t.png --key stranger.key -o elsewhere/").success();
    desk.run("attest a.png --finding staged -o finding.jurat").success();
    desk.run("pack a-s.png -o after.zip").success();
    until_stored(&desk.at("lab"), desk.size());
    for what in ["a-s.png --online", "a-s.png --registry lab", "--pack after.zip"] {
        assert_eq!(desk.outcome(what), "disputed", "{what}");
    }
    assert_eq!(desk.outcome("a-t.png --online"), "trusted");
    assert_eq!(desk.similar("a-s.png")[0]["outcome"], "disputed");
    desk.run("withdraw a.png.jurat --reason wrong").success();
    desk.refuses("withdraw a.png --reason wrong", 0, "a former size");
    assert_eq!(desk.outcome("a-s.png --online"), "unchecked");

    // A caption keeps the sizes even without receipts, until the photo is withdrawn.
    desk.run("attest b-s.png").success();
    for receipt in ["b.png.jurat", "b-s.png.jurat"] {
        fs::remove_file(desk.at(receipt)).unwrap();
    }
    let corrected = desk.run("attest b.png --caption later --json").success().json_lines();
    assert_eq!(corrected[1]["receipt"], "b-s.png.jurat");
    assert_eq!(
        desk.run("attest b.png --caption later --json").json_lines()[0]["index"],
        corrected[0]["index"]
    );
    assert_eq!(desk.run("withdraw b.png --reason staged --json").success().json_lines().len(), 3);
    assert_eq!(desk.similar("b-s.png")[0]["outcome"], "withdrawn");
    desk.run("attest b.png --caption again --vouch-again").success();
    assert_eq!([desk.outcome("b.png --online"), desk.outcome("b-s.png --online")], ["trusted", "withdrawn"]);
}

#[test]
fn a_hit_has_the_fate_and_the_files_of_its_own_statements() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.write(
        "retouched.png",
        Drawing::new(1, 420, 280).paint(area(0.6, 0.2, 0.7, 0.35), [255, 0, 255]).png(),
    );
    desk.write("site/retouched.png", fs::read(desk.at("retouched.png")).unwrap());
    let site = Site::serve(&desk.at("site"));
    desk.run("keygen --name paper -o paper.key").success();
    desk.run(&format!("attest --photo a.png --rendition retouched.png --url {}", site.url)).success();
    desk.run("attest a.png --key paper.key").success();
    desk.run("attest retouched.png --key paper.key -o other.jurat").success();
    desk.run("withdraw a.png.jurat --reason retouched").success();
    let flags = format!("retouched.png --attestor desk.key --attestor paper.key --files-from {}", site.url);
    assert_eq!(desk.similar(&flags)[0]["outcome"], "withdrawn");

    desk.write("site/new/a.png", fs::read(desk.at("a.png")).unwrap());
    desk.run(&format!("attest --photo a.png --vouch-again --url {}/new", site.url)).success();
    let found = &desk.similar(&flags)[0];
    assert!(
        found["outcome"] == "trusted" && found["index"] == 0 && found["comparison"]["marks"][0].is_object(),
        "{found}"
    );

    // A stranger's photo and finding don't go where released readers would refuse the pack.
    desk.run("attest a-s.png").success();
    desk.run("attest --photo a-s.png --rendition retouched.png --key paper.key -o elsewhere/").success();
    desk.run("attest retouched.png --finding staged --key paper.key -o elsewhere/").success();
    desk.run("pack a-s.png -o a.zip").success();
    let pack = String::from_utf8_lossy(&fs::read(desk.at("a.zip")).unwrap()).into_owned();
    assert!(pack.contains("Jurat-Linked: receipts/"));
    assert_eq!(desk.outcome("--pack a.zip --attestor paper.key"), "disputed");
}

#[test]
fn a_reader_without_pins_sees_a_colleagues_finding_and_a_thief_borrows_no_standing() {
    let desk = Desk::with_key();
    let admin = "--as fed:lab --key lab";
    for (name, seed) in [("a", 1), ("b", 2), ("fake", 3)] {
        desk.draw(name, seed);
    }
    for name in ["mia", "ana"] {
        let made = desk.run(&format!("keygen --name {name} -o {name}.key"));
        desk.write(&format!("{name}.pub"), &made.success().stdout);
        desk.run(&format!("federation enrol fed:lab --key {name}.key")).success();
        desk.run(&format!("federation add-attestors {name}.enrol {admin}")).success();
    }
    desk.run("attest --photo a.png --rendition a-s.png --key mia.key").success();
    desk.run("attest a-s.png --finding staged --key ana.key").success();
    let unpinned =
        desk.run_as("nobody/config.toml", &format!("find --similar a.png --json --node {}", desk.url));
    assert_eq!(unpinned.json()["outcome"], "disputed");

    // The original isn't decoded, so the thief can give it the hash of another picture.
    desk.write("b.tiff", b"II*\0 an original that nothing here decodes");
    desk.run("attest --photo b.tiff --rendition b.png --key ana.key").success();
    desk.run("attest --photo b.tiff --rendition fake.png --key mia.key").success();
    desk.run(&format!("federation revoke-key mia.pub --stolen-since 2020-01-01 {admin}")).success();
    assert_eq!(desk.similar("b-s.png --federation fed:lab")[0]["outcome"], "trusted");
    assert_eq!(desk.similar("fake-s.png --federation fed:lab")[0]["outcome"], "stolen");
}

#[test]
fn a_close_up_refutes_no_copy_and_every_caption_keeps_it() {
    let desk = Desk::with_key();
    desk.draw("a", 6);
    // It has the photo's shape and is tried first, but shows too little to confirm the copy.
    desk.write("close.png", Drawing::new(6, 1800, 1200).crop(area(0.64, 0.64, 1.0, 1.0)).png());
    desk.run("attest --photo a.png --rendition close.png").success();
    let found = &desk.similar("a-s.png --files-from .")[0];
    assert!(found["comparison"]["file"].as_str().unwrap().ends_with("a.png"), "{found}");

    desk.refuses("attest a.png --caption later --print-dsse", 3, "several sizes");
    let attester =
        Attester::new(Signer::open(desk.at("desk.key")).unwrap(), Council::unpinned(&desk.url).unwrap());
    let content = fs::read(desk.at("a.png")).unwrap();
    let _corrected = attester.attest_bytes("a.png", &content, &Claim::caption("later")).unwrap();
    desk.run("withdraw a.png.jurat --reason corrected").success();
    assert_eq!(desk.outcome("close.png --online"), "trusted");
}

#[test]
fn lists_that_cannot_be_written_hold_up_no_checkpoint_and_catch_up_with_it() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.run("attest a-s.png").success();
    desk.until_published();
    desk.write("public/photos", "a file in the place of the folder");
    desk.run("attest --photo a.png").success();
    desk.until_published();

    fs::remove_file(desk.at("public/photos")).unwrap();
    desk.until_lists_are_published();
    desk.run("attest a-s.png --caption later").success();
    desk.until_lists_are_published();
}

#[test]
fn mistakes_are_refused_before_anything_is_logged() {
    let desk = Desk::with_key();
    for (name, seed) in [("a", 1), ("b", 2), ("secret", 3), ("archive/c", 4)] {
        desk.draw(name, seed);
    }
    desk.write("a.tiff", b"II*\0 an original that nothing here decodes");
    desk.write("notes.txt", "words");
    desk.write("gps.png", Drawing::new(1, 300, 200).png_with_position());
    desk.write("archive/cut.png", &Drawing::new(5, 480, 320).png()[..5000]);
    desk.run("attest --private secret-s.png").success();

    for (flags, code, words) in [
        ("a.png --private", 2, "outlines"),
        ("a.png --manifest", 2, "outlines"),
        ("a.png --finding staged --private", 2, "outlines"),
        ("a.png --url https://images.example --no-names", 2, "has its name"),
        ("a.png --url https://me:secret@images.example", 2, "without a password"),
        ("a.png b.png --rendition a-s.png", 2, "one photo"),
        ("a.png --rendition b-s.png", 1, "another picture"),
        ("a.png --rendition notes.txt", 1, "notes.txt"),
        ("secret.png --rendition secret-s.png", 1, "attested privately"),
        ("a.tiff", 1, "--rendition"),
    ] {
        desk.refuses(&format!("attest --photo {flags}"), code, words);
    }
    desk.refuses(
        "attest --photo a.png --rendition gps.png --url https://images.example --print-dsse",
        0,
        "GPS",
    );
    desk.refuses("verify a.png", 3, "jurat find --similar a.png");
    desk.refuses("find --similar notes.txt", 3, "notes.txt");
    assert_eq!(desk.size(), 1);

    desk.refuses("attest -r --photo archive", 1, "cut.png");
    assert_eq!(desk.similar("archive/c.png").len(), 2);
    assert!(desk.similar("secret.png").is_empty());

    let attester =
        Attester::new(Signer::open(desk.at("desk.key")).unwrap(), Council::unpinned(&desk.url).unwrap());
    let photo = Photo::new().rendition(desk.at("gps.png"));
    let published = photo.clone().published_under("https://images.example");
    assert_eq!(published.check(desk.at("a.png")).unwrap(), [Warning::Position(desk.at("gps.png"))]);
    let claim = Claim::plain().with_names().photo(photo);
    assert!(matches!(attester.attest_bytes("a.png", b"", &claim), Err(Failure::Usage(_))));
    let saved = attester.attest_file(desk.at("a.tiff"), &claim).unwrap();
    assert!(matches!(saved.warnings[..], [Warning::NotDecoded { .. }]) && saved.other_sizes.len() == 1);
    assert_eq!(desk.similar("a-s.png")[0]["name"], "a.tiff");
    desk.write("gps.png", Drawing::new(1, 240, 160).png());
    desk.refuses("verify gps.png", 1, "jurat find --similar gps.png");
}

#[test]
fn files_come_only_from_allowed_origins_and_must_be_the_signed_ones() {
    let desk = Desk::with_key();
    desk.draw("a", 1);
    desk.write("copy.png", Drawing::new(1, 360, 240).mirror().png());
    let [site, other] = [desk.at("site"), desk.at("")].map(|dir| Site::serve(&dir));
    desk.run(&format!("attest --photo a.png --url {}", site.url)).success();
    let reason = |flags: &str| desk.similar(&format!("copy.png{flags}"))[0]["not_compared"].to_string();

    desk.refuses("find --similar copy.png", 0, &format!("add --files-from {}", site.url));
    assert!(site.take_requests().is_empty());
    let allowed = format!(" --files-from {}", site.url);
    desk.write("site/a.png", Drawing::new(1, 360, 240).png());
    assert!(reason(&allowed).contains("not the signed file"));
    fs::File::create(desk.at("site/a.png")).unwrap().set_len(33 << 20).unwrap();
    assert!(reason(&allowed).contains("more than"));

    desk.write("site/a.png", format!("{}/a.png", other.url));
    assert!(reason(&allowed).contains(&other.url) && other.take_requests().is_empty());
    let found = desk.similar(&format!("copy.png{allowed} --files-from {}", other.url));
    assert_eq!(found[0]["comparison"]["mirrored"], true);
    desk.refuses(&format!("find --similar copy.png{allowed}/2026"), 2, "without a path");
}

#[test]
fn every_source_lists_the_searched_signers_until_an_entry_is_hidden() {
    let mut desk = Desk::with_key();
    let admin = "--as fed:lab --key lab";
    desk.draw("a", 1);
    for name in ["stranger", "old", "new", "board"] {
        desk.write(
            &format!("{name}.pub"),
            &desk.run(&format!("keygen --name {name} -o {name}.key")).success().stdout,
        );
    }
    desk.run("federation enrol fed:lab --key old.key").success();
    desk.run(&format!("federation add-attestors old.enrol {admin}")).success();
    let attest =
        |key: &str| desk.run(&format!("attest --photo a.png --key {key}.key --json")).json()["index"].clone();
    let [_, old, own] = ["stranger", "old", "desk"].map(attest);
    desk.run("federation rotate-key old.pub new.pub --as fed:lab --key old.key --key new.key").success();

    let indexes = |desk: &Desk, flags: &str| {
        desk.similar(&format!("a-s.png {flags}"))
            .iter()
            .map(|found| found["index"].clone())
            .collect::<Vec<_>>()
    };
    let both = "--federation fed:lab --attestor desk.key";
    let predecessor = &desk.similar("a-s.png --attestor new.pub")[0];
    assert!(predecessor["searched"] == "predecessor" && predecessor["outcome"] == "unknown-signer");
    let unpinned =
        desk.run_as("nobody/config.toml", &format!("find --similar a-s.png --json --node {}", desk.url));
    assert!(unpinned.json()["index"] == old && unpinned.json()["searched"] == "admitted", "{unpinned:?}");

    // A copy that an earlier release has published has no lists. The node adds them when it starts.
    desk.until_published();
    desk.node.take().unwrap().kill();
    fs::remove_dir_all(desk.at("public/photos")).unwrap();
    assert_eq!(indexes(&desk, &format!("{both} --log public")), [old.clone(), own.clone()]);
    // Lists that end before the checkpoint don't pass as whole.
    desk.write("public/photos/signers", r#"{"log_size":1,"published":true,"signers":[]}"#);
    assert_eq!(indexes(&desk, &format!("{both} --log public")), [old.clone(), own.clone()]);
    fs::remove_dir_all(desk.at("public/photos")).unwrap();
    desk.node = Some(desk.start("lab", &desk.ports));
    desk.until_lists_are_published();

    let ports = Ports::reserve();
    desk.run(&format!(
        "init reader --name reader --follow {0} --council {0} --base-port {1}",
        desk.url,
        ports.base()
    ))
    .success();
    let _follower = desk.start("reader", &ports);
    let (follower, site) = (format!("http://127.0.0.1:{}", ports.base()), Site::serve(&desk.at("public")));
    for source in [format!("--node {follower}"), format!("--log {}", site.url)] {
        let found = desk.similar(&format!("a-s.png {both} {source}"));
        assert!(
            found.len() == 2 && found.iter().all(|found| found["outcome"] == "trusted"),
            "{source}: {found:?}"
        );
    }
    let hash = Drawing::new(1, 300, 200).picture().hash().to_string();
    assert!(site.take_requests().iter().all(|request| !request.contains(&hash[..16])));

    let published_rows = || {
        let keys = fs::read_dir(desk.at("public/photos")).unwrap().flatten();
        keys.filter_map(|key| key.path().join("0").metadata().ok()).map(|list| list.len() / 40).sum::<u64>()
    };
    assert_eq!(published_rows(), 3);
    desk.run(&format!("log withhold lab {own} --reason order")).success();
    until_true("the withheld row to go", || published_rows() == 2);
    assert!(indexes(&desk, "--attestor desk.key").is_empty());
    assert_eq!(indexes(&desk, &format!("--node {} --node {follower}", desk.url)), std::slice::from_ref(&own));
    desk.run(&format!("log withhold lab {own} --undo")).success();
    until_true("the released row to return", || published_rows() == 3);

    desk.run(&format!("federation configure --min-teams 1 {admin}")).success();
    desk.run(&format!("federation add-team board --member board.pub --key board.key {admin}")).success();
    desk.run(&format!(
        "proposal create --erase {old} --description order --team board --key board.key {admin}"
    ))
    .success();
    until_true("the erased row to go", || published_rows() == 2);
    for ports in [&desk.ports, &ports] {
        let has_two = || http(ports).get("/metrics").unwrap().text().contains("jurat_listed_photos 2\n");
        until_true("the node to forget the erased row", has_two);
    }
    assert_eq!(indexes(&desk, both), [own]);
}
