//! Logs in the layouts of the Go checksum database and of Certificate Transparency.

use std::{
    collections::BTreeMap,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    thread,
};

use data_encoding::BASE64;
use flate2::{Compression, write::GzEncoder};
use jurat_crypto::{KeyName, SigningKey};
use jurat_log::{Checkpoint, Note, Origin, Receipt, RightEdge, leaf_hash};
use jurat_tests::{TiledLog, jurat};

type Files = BTreeMap<String, Vec<u8>>;

/// Serves files, compressed whether or not the client asks for that. Returns the URL.
fn serve(files: Files) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let head = BufReader::new(&stream).lines().map_while(Result::ok);
            let head: Vec<String> = head.take_while(|line| !line.is_empty()).collect();
            let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
            let (status, coding, body) = match files.get(&path[1..]) {
                None => (404, "identity", Vec::new()),
                Some(file) if !path.starts_with("/tile") => (200, "identity", file.clone()),
                Some(file) => {
                    let mut packed = GzEncoder::new(Vec::new(), Compression::fast());
                    packed.write_all(file).unwrap();
                    (200, "gzip", packed.finish().unwrap())
                }
            };
            let head = format!("Content-Encoding: {coding}\r\nContent-Length: {}", body.len());
            let _ = write!(stream, "HTTP/1.1 {status} -\r\nConnection: close\r\n{head}\r\n\r\n");
            let _ = stream.write_all(&body);
        }
    });
    url
}

/// Reads a log of 300 entries. `entry` returns a leaf, and its form in a data tile.
fn check(checkpoint: &str, tiles: &str, entry: fn(u16) -> (Vec<u8>, Vec<u8>)) {
    let mut edge = RightEdge::new();
    let full = edge.extend((0..300).map(|index| leaf_hash(&entry(index).0)));
    let hashes = full.into_iter().chain(edge.partial_tiles());
    let mut files: Files =
        hashes.map(|tile| (tile.coord().path().replace("tile", tiles), tile.to_bytes())).collect();
    // The log has grown past its checkpoint, and has removed the partial data tile.
    for (name, indexes) in [("000", 0..256), ("001", 256..512)] {
        files.insert(format!("{tiles}/data/{name}"), indexes.flat_map(|index| entry(index).1).collect());
    }
    let text = Checkpoint::new(Origin::new("log.example").unwrap(), edge.size(), edge.root()).to_text();
    let line = text.sign(KeyName::new("log.example").unwrap(), &SigningKey::from_seed(&[1; 32]));
    files.insert(checkpoint.into(), Note::new(text, line).to_string().into());

    let url = serve(files.clone());
    for index in [0, 7, 255, 299] {
        let (leaf, _) = entry(index);
        let shown = jurat(["log", "entry", &index.to_string(), "--log", &url, "--json"]).success().json();
        assert_eq!(shown["data"], BASE64.encode(&leaf));
        let proven = jurat(["log", "prove", &index.to_string(), "--log", &url]);
        let receipt = Receipt::parse(proven.success().stdout.as_bytes()).unwrap();
        receipt.proof().verify(receipt.index(), edge.size(), &leaf_hash(&leaf), &edge.root()).unwrap();
    }
    let tail = jurat(["log", "tail", "--node", &url, "-n", "50", "--json"]).success().json_lines();
    assert_eq!(tail.len(), 50);
    assert_eq!(tail[49]["data"], BASE64.encode(&entry(299).0));

    let first = format!("{tiles}/data/000");
    let whole = files[&first].clone();
    let cut = [0, 1, 9, 12, 40, whole.len() - 2].map(|length| whole[..length].to_vec());
    for data in cut.into_iter().chain([vec![0xff; 99], files[&format!("{tiles}/data/001")].clone()]) {
        files.insert(first.clone(), data);
        assert_eq!(jurat(["log", "entry", "0", "--log", &serve(files.clone())]).code, Some(1));
    }
}

fn module(index: u16) -> String {
    format!("m.example v1.0.{index} h1:a=\nm.example v1.0.{index}/go.mod h1:b=\n")
}

#[test]
fn a_checksum_database_is_read_with_and_without_indexes() {
    check("latest", "tile/8", |index| (module(index).into(), format!("{}\n", module(index)).into()));
    check("latest", "tile/8", |index| (module(index).into(), format!("{index}\n{}\n", module(index)).into()));
}

#[test]
fn certificates_of_any_size_are_read() {
    check("checkpoint", "tile", |index| {
        let length: u32 = if index == 7 { 70_000 } else { 20 };
        let certificate = [&length.to_be_bytes()[1..], &vec![0x30; length as usize]].concat();
        let (issuer, submitted): (&[u8], &[u8]) =
            if index % 2 == 1 { (&[9; 32], &certificate) } else { (&[], &[]) };
        let extensions = [&[0, 8, 0, 0, 5, 0, 0, 0][..], &index.to_be_bytes()].concat();
        let entry = [&[1; 8][..], &(index % 2).to_be_bytes(), issuer, &certificate, &extensions].concat();
        ([&[0, 0][..], &entry].concat(), [&entry, submitted, &[0, 32], &[5; 32]].concat())
    });
}

#[test]
fn the_tail_shows_only_entries_of_the_checkpoint() {
    let mut files = TiledLog::new(5, "true").files;
    assert!(
        jurat(["log", "tail", "--node", &serve(files.clone())]).success().stdout.contains("true entry 4")
    );

    let bundle = "tile/entries/000.p/5";
    files.insert(bundle.into(), TiledLog::new(5, "false").files[bundle].clone());
    let refused = jurat(["log", "tail", "--node", &serve(files)]);
    assert_eq!((refused.code, refused.stdout.as_str()), (Some(3), ""));
}
