//! Everyday use of messages: files, answers, waiting for more, and HTTP on the owner's socket.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{BufRead as _, BufReader, Read, Write},
    net::{SocketAddr, TcpStream},
    os::unix::{fs::PermissionsExt as _, net::UnixStream},
    process::{Command, Stdio},
};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_tests::{
    Answer, Council, Finished, Ports, Process, binary, command, finish, jurat, path, until, until_true,
};
use serde_json::Value;

use super::letters::{dir, inbox, send, sent};

/// Two members whose nodes know each other's prekeys, with empty inboxes.
fn acquainted() -> Council {
    let council = Council::start();
    sent(&council, 0, 1, "so that the prekey is known");
    sent(&council, 1, 0, "so that the prekey is known");
    for member in [0, 1] {
        until_true("it to be filed", || inbox(&council, member).len() == 1);
        jurat(["dm", "inbox", dir(&council, member)]).success();
    }
    council
}

#[test]
fn a_file_arrives_with_its_bytes_and_name_and_is_answered() {
    let council = acquainted();
    let file = council.dir().join("نقشه ۱.png");
    let content: Vec<u8> = (0..400_000_u32).flat_map(u32::to_le_bytes).take(1_000_003).collect();
    for content in [&content[..], b""] {
        fs::write(&file, content).unwrap();
        let to = &council.members()[1].name;
        let send = || jurat(["dm", "send", dir(&council, 0), "--to", to, "--file", path(&file), "--json"]);
        let id = send().success().json()["id"].clone();
        until_true("the file", || inbox(&council, 1).len() == 1);
        let saved = council.dir().join("saved");
        for copy in ["نقشه ۱.png", "نقشه ۱-1.png"] {
            jurat(["dm", "inbox", dir(&council, 1), "--all", "--save", path(&saved)]).success();
            let copy = saved.join(copy);
            assert!(fs::read(&copy).unwrap() == content);
            assert_eq!(fs::metadata(copy).unwrap().permissions().mode() & 0o777, 0o600);
        }
        fs::remove_dir_all(saved).unwrap();
        let short = &id.as_str().unwrap()[..8];
        jurat(["dm", "send", dir(&council, 1), "--reply-to", short, "--text", "got it"]).success();
        until_true("the answer", || inbox(&council, 0).len() == 1);
        assert_eq!(inbox(&council, 0)[0]["reply_to"], id);
        jurat(["dm", "inbox", dir(&council, 0)]).success();
        jurat(["dm", "erase", dir(&council, 1), "--read"]).success();
    }
    // A file that is too long is refused before anything is sent.
    fs::File::create(&file).unwrap().set_len(101 << 20).unwrap();
    let sent = || jurat(["dm", "sent", dir(&council, 0), "--json"]).success().json_lines().len();
    let before = sent();
    let to = &council.members()[1].name;
    let refused = jurat(["dm", "send", dir(&council, 0), "--to", to, "--file", path(&file)]);
    assert!(refused.code == Some(1) && refused.stderr.contains("more than 104857600 bytes"), "{refused:?}");
    assert_eq!(sent(), before);
}

#[test]
fn readers_wait_for_messages_and_run_a_command_for_each() {
    let council = acquainted();
    let log = council.dir().join("handled");
    let handler = format!("cat >> '{0}'; echo \" from $JURAT_FROM\" >> '{0}'", path(&log));
    let mut follow = command();
    follow.args(["dm", "inbox", dir(&council, 1), "--follow", "--exec", &handler]);
    let mut following = Process(follow.spawn().unwrap());
    for text in ["one", "$(two)"] {
        send(&council, 0, 1, text).success();
    }
    until("both to be handled", || match fs::read_to_string(&log) {
        Ok(text) if text.matches('\n').count() == 2 => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(fs::read_to_string(&log).unwrap(), "one from node-1\n$(two) from node-1\n");
    until_true("both to be read", || inbox(&council, 1).is_empty());
    assert!(following.is_running());
    drop(following);
    // While this reader handles one message, the next one arrives and another reader marks it as read.
    let handler = r#"text=$(cat); echo "$text" >> "$LOG"; [ "$text" != first ] || {
        "$BIN" dm send "$DIR" --to node-2 --text second && "$BIN" dm inbox "$DIR"; }"#;
    let mut follow = command();
    follow.args(["dm", "inbox", dir(&council, 1), "--follow", "--exec", handler]).stdout(Stdio::null());
    follow.env("LOG", &log).env("BIN", binary()).env("DIR", dir(&council, 1));
    let following = Process(follow.spawn().unwrap());
    send(&council, 0, 1, "first").success();
    until_true("both to be handled", || fs::read_to_string(&log).unwrap().ends_with("first\nsecond\n"));
    drop(following);
    // If the command fails, the message stays unread.
    send(&council, 0, 1, "three").success();
    until_true("it to arrive", || inbox(&council, 1).len() == 1);
    assert_eq!(jurat(["dm", "inbox", dir(&council, 1), "--exec", "exit 7"]).code, Some(3));
    assert_eq!(inbox(&council, 1).len(), 1);
}

/// Sends an HTTP request to a node's socket.
fn ask(council: &Council, member: usize, method: &str, target: &str, body: &[u8]) -> Answer {
    let socket = council.members()[member].dir.join("data/owner/socket");
    ask_over(UnixStream::connect(socket).unwrap(), "", method, target, body)
}

/// Sends a request over a connection, with a header if it is not empty.
fn ask_over(mut stream: impl Read + Write, header: &str, method: &str, target: &str, body: &[u8]) -> Answer {
    let length = body.len();
    write!(stream, "{method} {target} HTTP/1.1\r\nhost: node\r\ncontent-length: {length}\r\n").unwrap();
    write!(stream, "{header}connection: close\r\n\r\n").unwrap();
    // A request without a token is refused before its body is read.
    let _ = stream.write_all(body);
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).unwrap();
    Answer::parse(&answer).unwrap()
}

#[test]
fn on_loopback_whoever_has_the_token_is_served_and_nobody_else() {
    let (council, ports) = (Council::found(), Ports::reserve());
    let address = SocketAddr::from(([127, 0, 0, 1], ports.base()));
    let token = council.members()[0].dir.join("data/owner/authorization");
    council.run(0);
    council.until_answers(0);
    assert!(TcpStream::connect(address).is_err() && !token.exists(), "nobody asked for it");
    let mut before = None;
    // The token stays when the node starts again.
    for _ in 0..2 {
        council.kill(0);
        council.run_with(0, |command| {
            command.args(["--owner-listen", &address.to_string()]);
        });
        council.until_answers(0);
        let header = fs::read_to_string(&token).unwrap().replace('\n', "\r\n");
        assert_eq!(fs::metadata(&token).unwrap().permissions().mode() & 0o777, 0o600);
        assert!(before.replace(header.clone()).is_none_or(|before| before == header));
        let ask = |header: &str, method: &str, target: &str| {
            ask_over(TcpStream::connect(address).unwrap(), header, method, target, b"to myself")
        };
        let wrong = header.replace(|digit: char| digit.is_ascii_digit(), "a");
        for header in ["", "Authorization: Bearer \r\n", &wrong] {
            for (method, target) in
                [("GET", "/v1/messages"), ("POST", "/v1/messages?to=node-1"), ("GET", "/")]
            {
                assert_eq!(ask(header, method, target).status, 401, "{header}{target}");
            }
        }
        until_true("a prekey of its own", || ask(&header, "POST", "/v1/messages?to=node-1").status == 201);
        assert!(!ask(&header, "GET", "/v1/messages").json().as_array().unwrap().is_empty());
        // The commands' protocol has no token, and is not accepted on this port.
        let mut stream = TcpStream::connect(address).unwrap();
        stream.write_all(b"{\"do\":\"inbox\"}\n").unwrap();
        let mut answer = String::new();
        let _ = stream.read_to_string(&mut answer);
        assert!(!answer.contains("letters"), "{answer}");
    }
    assert_eq!(inbox(&council, 0).len(), 2, "what came without a token was not sent");
    let open = ["run", dir(&council, 0), "--check", "--owner-listen", "0.0.0.0:8190"];
    let refused = jurat(open);
    assert!(refused.code == Some(3) && refused.stderr.contains("take a loopback address"), "{refused:?}");
}

/// Runs a command with this on its standard input.
fn given(council: &Council, arguments: &[&str], input: &[u8]) -> Finished {
    let file = council.dir().join("input");
    fs::write(&file, input).unwrap();
    let mut command = command();
    command.args(arguments).stdin(File::open(file).unwrap());
    finish(command)
}

#[test]
fn whatever_is_said_arrives_as_it_was_and_the_same_twice_is_two_messages() {
    let council = acquainted();
    let noise: Vec<u8> =
        (0..4_000_u32).flat_map(|i| Digest::of(&i.to_le_bytes()).as_bytes()[..5].to_vec()).collect();
    let utf16: Vec<u8> = "\u{feff}سلام به تو".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let said = [&b""[..], b"the same", b"the same", &noise, &utf16, "خوش\u{200c}آمدید 👋🏽\n\nสวัสดี".as_bytes()];
    let to = &council.members()[1].name;
    for content in said {
        given(&council, &["dm", "send", dir(&council, 0), "--to", to], content).success();
    }
    until_true("all to arrive", || inbox(&council, 1).len() == said.len());
    let letters = inbox(&council, 1);
    for (letter, content) in letters.iter().zip(said) {
        assert_eq!(letter["content"], BASE64.encode(content));
    }
    let ids: BTreeSet<_> = letters.iter().map(|letter| letter["id"].to_string()).collect();
    assert_eq!(ids.len(), said.len());
    let shown = jurat(["dm", "inbox", dir(&council, 1)]).success().stdout.clone();
    for text in [
        "سلام به تو\n",
        "(20000 bytes that are not text); get them with",
        "\n    خوش\u{200c}آمدید 👋🏽\n\n    สวัสดี\n",
    ] {
        assert!(shown.contains(text), "{text} in {shown}");
    }
    let saved = council.dir().join("saved");
    jurat(["dm", "inbox", dir(&council, 1), "--all", "--save", path(&saved)]).success();
    let name = format!("{}.bin", &letters[3]["id"].as_str().unwrap()[..8]);
    assert_eq!(fs::read(saved.join(name)).unwrap(), noise);
    assert_eq!(fs::read_dir(saved).unwrap().count(), 1, "texts are shown");
    // A message that is one byte too long is refused with the limit.
    council.kill(0);
    council.run_with(0, |command| {
        command.args(["--mail-file-mib", "4"]);
    });
    council.until_answers(0);
    let long = given(&council, &["dm", "send", dir(&council, 0), "--to", to], &vec![b'x'; (4 << 20) + 1]);
    assert!(long.code == Some(1) && long.stderr.contains("more than 4194304 bytes"), "{long:?}");
}

#[test]
fn a_file_that_finds_no_room_is_saved_later() {
    let council = acquainted();
    let file = council.dir().join("map.png");
    fs::write(&file, vec![7; 100_000]).unwrap();
    let to = &council.members()[1].name;
    jurat(["dm", "send", dir(&council, 0), "--to", to, "--file", path(&file)]).success();
    until_true("the file", || inbox(&council, 1).len() == 1);
    let saved = council.dir().join("saved");
    // A file of this shell has at most 8 blocks, as if the disk were full after that.
    let mut command = Command::new("sh");
    let script = "trap '' XFSZ; ulimit -f 8; exec \"$0\" dm inbox \"$1\" --save \"$2\"";
    command
        .env("JURAT_CONFIG", "/dev/null")
        .args(["-c", script])
        .arg(binary())
        .args([dir(&council, 1), path(&saved)]);
    let full = finish(command);
    assert!(full.code == Some(3) && full.stderr.contains("can't write"), "{full:?}");
    assert_eq!(fs::read_dir(&saved).unwrap().count(), 0, "half a file would be taken for the whole");
    assert_eq!(inbox(&council, 1).len(), 1);
    jurat(["dm", "inbox", dir(&council, 1), "--save", path(&saved)]).success();
    assert_eq!(fs::read(saved.join("map.png")).unwrap().len(), 100_000);
}

#[test]
fn scripts_do_over_http_what_the_commands_do() {
    let council = acquainted();
    let socket = council.members()[1].dir.join("data/owner/socket");
    let mut events = UnixStream::connect(socket).unwrap();
    events.write_all(b"GET /v1/events HTTP/1.1\r\nhost: node\r\n\r\n").unwrap();
    let mut events = BufReader::new(events).lines().map_while(Result::ok);
    let sent = ask(&council, 0, "POST", "/v1/messages?to=node-2&file=a.bin", &[0xff, 0, 7]);
    assert_eq!(sent.status, 201, "{}", sent.text());
    let data = events.find_map(|line| Some(line.strip_prefix("data: ")?.to_owned())).unwrap();
    let told: Value = serde_json::from_str(&data).unwrap();
    let id = sent.json()["id"].as_str().unwrap().to_owned();
    assert_eq!((&told["id"], &told["file"]), (&Value::from(id.as_str()), &Value::from("a.bin")));
    let listed = |query: &str| ask(&council, 1, "GET", &format!("/v1/messages{query}"), b"").json();
    assert_eq!(listed("")[0]["id"], id);
    let message = format!("/v1/messages/{}", &id[..8]);
    assert_eq!(ask(&council, 1, "GET", &message, b"").json()["content"], BASE64.encode(&[0xff, 0, 7]));
    assert_eq!(ask(&council, 1, "POST", &format!("{message}/read"), b"").status, 204);
    assert!(listed("").as_array().unwrap().is_empty());
    assert_eq!(listed("?all=true").as_array().unwrap().len(), 2);
    assert_eq!(ask(&council, 1, "DELETE", &message, b"").status, 204);
    assert_eq!(ask(&council, 1, "GET", &message, b"").status, 404);
    let states = || ask(&council, 0, "GET", "/v1/sent", b"").json();
    until_true("the sender to know", || states().as_array().unwrap().last().unwrap()["state"] == "delivered");
    let request = br#"{"do":"gate","request":{"do":"create","name":"snow"}}"#;
    assert_eq!(ask(&council, 0, "POST", "/v1/request", request).status, 200);
    let posted = ask(&council, 0, "POST", "/v1/gates/snow/posts?file=pass.txt", b"closed above 2000 m");
    assert_eq!((posted.status, posted.json()["id"].as_str().map(str::len)), (201, Some(64)));
    let answer = format!("/v1/gates/snow/posts?reply_to={}", posted.json()["id"].as_str().unwrap());
    assert_eq!(ask(&council, 0, "POST", &answer, b"since when?").status, 201);
    assert!(ask(&council, 0, "POST", "/v1/request", br#"{"do":"metrics"}"#).json()["metrics"].is_string());
    for (method, target, status) in [
        ("POST", "/v1/messages?to=nobody", 422),
        ("GET", "/v1/nothing", 404),
        ("PUT", "/v1/messages", 405),
        ("GET", "/v1/messages?all=perhaps", 400),
        ("GET", "/v1/messages/%ff", 400),
    ] {
        let answer = ask(&council, 0, method, target, b"");
        assert_eq!((answer.status, &answer.json()["status"]), (status, &Value::from(status)), "{target}");
    }
}

#[test]
fn two_readers_at_once_and_output_that_ends_early_lose_nothing() {
    let council = acquainted();
    let texts: Vec<String> = (0..12).map(|i| format!("message {i:02} {}", "x".repeat(20_000))).collect();
    for text in &texts {
        send(&council, 0, 1, text).success();
    }
    until_true("all to arrive", || inbox(&council, 1).len() == texts.len());
    let reader = || {
        let mut reader = command();
        reader.args(["dm", "inbox", dir(&council, 1)]).stdout(Stdio::piped());
        reader.spawn().unwrap()
    };
    // One reader leaves after a line; two others read at the same time.
    let mut seen = String::new();
    let mut early = reader();
    BufReader::new(early.stdout.take().unwrap()).read_line(&mut seen).unwrap();
    early.wait().unwrap();
    for both in [reader(), reader()].map(|reader| reader.wait_with_output().unwrap()) {
        seen += &String::from_utf8(both.stdout).unwrap();
    }
    seen += &jurat(["dm", "inbox", dir(&council, 1), "--all"]).success().stdout;
    assert!(texts.iter().all(|text| seen.contains(text)));
    assert!(inbox(&council, 1).is_empty());
}
