//! The manual's recipe for an outside timestamp, with OpenSSL as the authority.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpListener,
    path::Path,
    process::Command,
    thread,
};

use jurat_tests::{Calendar, finish};

use super::operating::is_installed;
use crate::manual::following;

/// Makes an authority whose certificate lasts for a day.
const AUTHORITY: &str = r"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout authority.key -out authority.pem \
        -days 1 -subj /CN=authority -addext extendedKeyUsage=critical,timeStamping
    printf '%s\n' [tsa] default_tsa=own [own] serial=serial signer_cert=authority.pem signer_key=authority.key \
        signer_digest=sha256 default_policy=1.2.3.4 digests=sha256 > authority.conf";

/// Answers one request for a timestamp over HTTP.
fn stamp_once(listener: &TcpListener, dir: &Path) {
    let mut stream = BufReader::new(listener.accept().unwrap().0);
    let head: Vec<_> =
        stream.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()).collect();
    assert!(head.contains(&"Content-Type: application/timestamp-query".into()), "{head:?}");
    let length = head.iter().find_map(|line| line.strip_prefix("Content-Length: ")).unwrap();
    let mut query = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut query).unwrap();
    fs::write(dir.join("query"), query).unwrap();

    let mut openssl = Command::new("openssl");
    openssl.args("ts -reply -config authority.conf -queryfile query -out reply".split(' ')).current_dir(dir);
    finish(openssl).success();
    stream.get_mut().write_all(b"HTTP/1.0 200 OK\r\n\r\n").unwrap();
    stream.get_mut().write_all(&fs::read(dir.join("reply")).unwrap()).unwrap();
}

#[test]
fn a_stamped_checkpoint_dates_a_receipt_beyond_the_certificates_end() {
    if !is_installed("openssl") || !is_installed("curl") {
        return;
    }
    let (log, mut guide) = following(include_str!("../../../docs/timestamps.md"));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    guide.replace("https://tsa.example", &format!("http://{}", listener.local_addr().unwrap()));
    guide.replace("prove 412", "prove 0");
    guide.set("no_proxy", "127.0.0.1");
    guide.shell(AUTHORITY).success();
    let dir = guide.path("");
    thread::spawn(move || stamp_once(&listener, &dir));

    let node = log.url(0);
    let attest =
        |file: &str| format!("echo {file} > {file}; jurat attest {file} --key desk.key --node {node}");
    guide
        .shell(&format!("jurat keygen --name desk > desk.pub; jurat council show {node} --keep council.json"))
        .success();
    guide.shell(&attest("report.pdf")).success();
    guide.shell(&attest("second.pdf")).success();
    guide.follow("Timestamp the checkpoint daily");
    let day = guide.shell("basename *.tsr .tsr").stdout;
    guide.replace("2026-12-30", day.trim());
    guide.shell(&attest("later.pdf")).success();
    guide.follow("Put it into a receipt");
    assert!(guide.follow("Check it").contains("Verification: OK"));

    let check = |receipt: &str| {
        format!(
            "sed '1,/^$/d' {receipt} > part; openssl ts -verify -data part -in *.tsr -CAfile authority.pem"
        )
    };
    assert!(guide.shell(&check("later.pdf.jurat")).stderr.contains("imprint mismatch"));

    let mut later = Command::new("sh");
    Calendar { ahead: 400 * 24 * 3600 }.give(&mut later);
    for (name, value) in later.get_envs() {
        guide.set(name.to_str().unwrap(), value.unwrap().to_str().unwrap());
    }
    assert!(guide.shell(&check("stamped.jurat")).stderr.contains("certificate has expired"));
    assert!(guide.follow("Once the certificate has expired").contains("Verification: OK"));
}
