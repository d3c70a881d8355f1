//! A council whose quorum needs a member on a slow line.

use std::{
    io::{Read, Write},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use jurat_tests::{Attestor, Council, Ports};
use socket2::{Domain, Socket, Type};

/// The line carries one packet in each interval and direction, which makes at most 512 kbit/s.
const PACKET: usize = 1280;
const INTERVAL: Duration = Duration::from_millis(20);

/// Creates a socket with small buffers. Those of loopback would hide the line's speed from a sender.
fn socket() -> Socket {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.set_recv_buffer_size(8 << 10).and_then(|()| socket.set_tcp_nodelay(true)).unwrap();
    socket
}

/// Passes connections on over one line that they all share.
fn run_line(front: SocketAddr, node: SocketAddr) {
    let listener = socket();
    listener.set_reuse_address(true).unwrap();
    listener.bind(&front.into()).and_then(|()| listener.listen(16)).unwrap();
    let listener = TcpListener::from(listener);
    let (down, up) = (Arc::new(Mutex::new(())), Arc::new(Mutex::new(())));
    thread::spawn(move || {
        for near in listener.incoming().flatten() {
            let far = socket();
            let Ok(far) = far.connect(&node.into()).map(|()| TcpStream::from(far)) else { continue };
            carry(near.try_clone().unwrap(), far.try_clone().unwrap(), down.clone());
            carry(far, near, up.clone());
        }
    });
}

fn carry(mut from: TcpStream, mut to: TcpStream, direction: Arc<Mutex<()>>) {
    thread::spawn(move || {
        let mut packet = [0; PACKET];
        while let Ok(read @ 1..) = from.read(&mut packet) {
            let turn = direction.lock().unwrap();
            thread::sleep(INTERVAL * u32::try_from(read).unwrap() / u32::try_from(PACKET).unwrap());
            drop(turn);
            if to.write_all(&packet[..read]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}

/// The entries take longer on the line than members wait before they repeat a message. The copies must not fill it.
#[test]
fn a_burst_of_entries_gets_through() {
    const SLOW: usize = 3;
    const ENTRIES: u64 = 500;
    let (council, ports) = (Council::found(), Ports::reserve());
    let behind = SocketAddr::from(([127, 0, 0, 1], ports.base()));
    run_line(council.members()[SLOW].peer, behind);
    council.run_with(SLOW, |command| {
        command.args(["--peer-listen", &behind.to_string()]);
    });
    // The others dial the last member, as long as it doesn't wait long for them.
    council.until_answers(SLOW);
    council.run(0);
    council.run(1);
    council.until_connected();

    let ana = Attestor::named("lab.example/ana");
    let lines: String =
        (0..ENTRIES).map(|file| ana.attest(&format!("file {file}")).to_envelope() + "\n").collect();
    let answer = council.http(0).post("/api/v1/attestations", "application/x-ndjson", lines.as_bytes());
    assert!(answer.unwrap().status < 300);
    assert_eq!(council.until_same_log(ENTRIES), ENTRIES);
}
