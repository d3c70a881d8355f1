//! The library and the command give the outcomes in `packages/situations`, which all verifiers share.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::TcpListener,
    path::Path,
    sync::LazyLock,
    thread,
    time::{Duration, UNIX_EPOCH},
};

use data_encoding::BASE64;
use jurat_tests::finish;
use jurat_verify::{Anchor, Failure, FederationId, Source, Verifier, Vkey};
use serde_json::{Value, json};
use tempfile::TempDir;

static TABLE: LazyLock<Value> = LazyLock::new(|| read("situations.json"));
static RECORDED: LazyLock<Value> = LazyLock::new(|| read("recorded.json.gz"));

fn read(name: &str) -> Value {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../packages/situations").join(name);
    let bytes = fs::read(&path).unwrap();
    if path.extension().is_some_and(|extension| extension == "gz") {
        return serde_json::from_reader(BufReader::new(flate2::read::GzDecoder::new(&bytes[..]))).unwrap();
    }
    serde_json::from_slice(&bytes).unwrap()
}

fn recorded(kind: &str, name: &str) -> &'static str {
    RECORDED[kind][name].as_str().unwrap()
}

/// The recorded answers of a source, by its name.
#[derive(Clone, Copy)]
struct Recording(&'static str);

impl Recording {
    /// Returns a value of this source, or of the one that it is based on.
    fn inherited(self, pick: impl Fn(&Value) -> &Value) -> &'static Value {
        let source = &RECORDED["sources"][self.0];
        match source["base"].as_str() {
            Some(base) if pick(source).is_null() => Self(base).inherited(pick),
            _ => pick(source),
        }
    }

    fn answer(self, target: &str) -> Result<Vec<u8>, u64> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let kept: Vec<_> = query
            .split('&')
            .filter(|field| field.starts_with("subject=") || field.starts_with("after="))
            .collect();
        let route = format!("{path}?{}", kept.join("&"));
        // Only the proofs at earlier sizes are recorded with theirs.
        let is_earlier =
            query.starts_with("size=") && !self.inherited(|source| &source["answers"][target]).is_null();
        let route = if is_earlier { target } else { route.trim_end_matches('?') };
        match self.inherited(|source| &source["answers"][route]) {
            Value::String(text) => Ok(text.clone().into()),
            Value::Object(binary) => {
                Ok(BASE64.decode(binary["base64"].as_str().unwrap().as_bytes()).unwrap())
            }
            status => Err(status.as_u64().unwrap_or(404)),
        }
    }

    /// Serves the answers, and returns the URL.
    fn serve(self) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let Some(target) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
                let (status, body) =
                    self.answer(target).map_or_else(|status| (status, Vec::new()), |body| (200, body));
                let head = format!(
                    "HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {}\r\n\r\n",
                    body.len()
                );
                let _ = stream.write_all(&[head.as_bytes(), &body].concat());
            }
        });
        url
    }
}

impl Source for Recording {
    fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        match self.answer(&format!("/{path}")) {
            Err(404 | 410 | 451) => Ok(None),
            answer => answer.map(Some).map_err(Failure::unreachable),
        }
    }
}

/// A situation on disk, and the way in which its source is used.
struct Run {
    row: &'static Value,
    dir: TempDir,
    is_replay: bool,
}

impl Run {
    fn new(row: &'static Value, is_replay: bool) -> Self {
        let dir = tempfile::tempdir().unwrap();
        for (path, name) in row["files"].as_object().unwrap() {
            let path = dir.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, recorded("files", name.as_str().unwrap())).unwrap();
        }
        Self { row, dir, is_replay }
    }

    fn file(&self) -> &str {
        self.row["check"].as_str().unwrap_or("photo.jpg")
    }

    fn anchor(&self) -> &str {
        recorded("files", self.row["anchor"].as_str().unwrap_or("council.json"))
    }

    fn list(&self, field: &str) -> impl Iterator<Item = &str> {
        self.row[field].as_array().into_iter().flatten().filter_map(Value::as_str)
    }

    /// Returns the source, and the Unix time at which it is asked.
    fn source(&self) -> Option<(Recording, u64)> {
        let source = Recording(self.row["source"].as_str().or(self.is_replay.then_some("node"))?);
        let time = source.inherited(|source| &source["time"]).as_u64().unwrap();
        Some((source, time.saturating_add_signed(self.row["age"].as_i64().unwrap_or(60))))
    }
}

/// Plays all situations. `judge` returns the outcome, the doubt and what was not asked, and details for a mismatch.
fn play(judge: impl Fn(&Run) -> ([Value; 3], String)) {
    let mut wrong = Vec::new();
    for row in TABLE.as_array().unwrap() {
        // Rust takes no list of a federation's keys, so a replay stands in for one.
        let needs_replay = row["federations"].is_array() && row["source"].is_null();
        let asked = (!needs_replay).then_some(&row["outcome"]);
        let replayed = row.get("replayed").or(needs_replay.then_some(&row["outcome"]));

        for (is_replay, expected) in [(false, asked), (true, replayed)] {
            let Some(expected) = expected else { continue };
            let ([outcome, doubt, not_asked], details) = judge(&Run::new(row, is_replay));
            let agrees =
                doubt == row["doubt"] && row.get("not_asked").is_none_or(|expected| *expected == not_asked);
            if outcome != *expected || !(is_replay || agrees) {
                wrong.push(format!(
                    "{} (replay: {is_replay}): {outcome} {doubt} {not_asked}, not {expected} {}: {details}",
                    row["name"], row["doubt"]
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_library_gives_the_outcomes_of_the_table() {
    play(|run| {
        let mut verifier = Verifier::new(Anchor::parse(run.anchor()).unwrap());
        for name in run.list("attestors") {
            verifier = verifier.trust(recorded("keys", name).parse::<Vkey>().unwrap().key());
        }
        verifier = run
            .list("federations")
            .map(|id| FederationId::new(id).unwrap())
            .fold(verifier, Verifier::trust_federation);
        verifier = run.row["type"].as_str().into_iter().fold(verifier, Verifier::require_type);
        let at_least = run.row["at_least"].as_u64().map(|count| count.try_into().unwrap());
        verifier = at_least.into_iter().fold(verifier, Verifier::require_authors);
        let log = run.source().map(|(source, now)| {
            (if run.is_replay { verifier.replay(source) } else { verifier.ask(source) }, now)
        });

        let mut verdict = verifier.verify_path(run.dir.path().join(run.file())).unwrap();
        if let Some((log, now)) = log {
            verdict = verifier.confirm(verdict, &log, UNIX_EPOCH + Duration::from_secs(now));
        }
        (
            [verdict.outcome().to_string().into(), json!(verdict.doubt()), json!(verdict.not_asked())],
            verdict.to_string(),
        )
    });
}

#[test]
fn the_command_gives_the_outcomes_of_the_table() {
    play(|run| {
        let mut command = jurat_tests::command();
        command.current_dir(run.dir.path()).args(["verify", run.file(), "--json", "--strict"]);
        fs::write(run.dir.path().join("anchor"), run.anchor()).unwrap();
        command.args([if run.anchor().starts_with('{') { "--council" } else { "--policy" }, "anchor"]);
        command.args(run.list("attestors").flat_map(|name| ["--attestor", recorded("keys", name)]));
        command.args(run.list("federations").flat_map(|id| ["--federation", id]));
        command.args(run.row["type"].as_str().map(|uri| format!("--type={uri}")));
        command.args(run.row["at_least"].as_u64().map(|count| format!("--at-least={count}")));
        if let Some((source, now)) = run.source() {
            command.arg(if run.is_replay { "--registry" } else { "--node" }).arg(source.serve());
            jurat_tests::Calendar::showing(now).give(&mut command);
        }

        let finished = finish(command);
        let lines = finished.json_lines();
        let line = lines.iter().find(|line| line["file"] == run.file()).unwrap_or(&Value::Null);
        assert!(finished.code != Some(0) || line["outcome"] == "trusted", "{finished:?}");
        (
            [line["outcome"].clone(), line["doubt"].clone(), line["not_asked"].clone()],
            format!("{} {}", line["outcome_reason"], finished.stderr.trim()),
        )
    });
}
