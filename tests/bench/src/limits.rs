//! Physical limits of this machine, which no program can beat by much.

use std::{
    fs::{self, File},
    hint::black_box,
    io::{Read as _, Write as _},
    net::{TcpListener, TcpStream},
    os::unix::fs::FileExt,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use jurat_crypto::{Signature, SignatureBatch, SigningKey, VerifyingKey, verify_together};

/// Duration of each measurement.
const SPAN: Duration = Duration::from_secs(2);

pub fn cores() -> usize {
    thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Seconds for which the cores have been idle or waited for the disk, on average. It is not a number without `/proc`.
pub fn idle_seconds() -> f64 {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    let ticks =
        |field| stat.split_whitespace().nth(field).and_then(|ticks| ticks.parse().ok()).unwrap_or(f64::NAN);
    let all = stat.lines().filter(|line| line.starts_with("cpu")).count().saturating_sub(1);
    (ticks(4) + ticks(5)) / 100.0 / all as f64
}

/// Repeats work on all cores, and returns the repetitions a second.
fn per_second(work: impl Fn() + Sync) -> f64 {
    let repeat = || {
        let (start, mut count) = (Instant::now(), 0_u32);
        while start.elapsed() < SPAN {
            work();
            count += 1;
        }
        f64::from(count) / start.elapsed().as_secs_f64()
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..cores()).map(|_| scope.spawn(repeat)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap_or(0.0)).sum()
    })
}

/// Signature checks a second, one by one, on all cores together.
pub fn signature_checks_per_second() -> f64 {
    let (key, message) = (SigningKey::from_seed(&[1; 32]), [7; 256]);
    let (signature, key) = (key.sign(&message), key.verifying_key());
    100.0 * per_second(|| (0..100).for_each(|_| assert!(key.verify(&message, &signature).is_ok())))
}

/// Returns signed messages by up to 64 keys.
fn signed(count: u16) -> Vec<(VerifyingKey, Vec<u8>, Signature)> {
    let sign = |i: u16| {
        let (key, message) =
            (SigningKey::from_seed(&[i.to_le_bytes()[0] % 64; 32]), i.to_le_bytes().repeat(128));
        let signature = key.sign(&message);
        (key.verifying_key(), message, signature)
    };
    (0..count).map(sign).collect()
}

/// Signature checks a second on all cores, in batches of this size, as members check entries.
pub fn batched_checks_per_second(size: u16) -> f64 {
    let signed = signed(size);
    f64::from(size)
        * per_second(|| {
            let mut batch = SignatureBatch::new();
            signed.iter().for_each(|(key, message, signature)| batch.push(key, message, signature));
            assert!(batch.find_invalid(rand::rng()).is_empty());
        })
}

/// Signature checks a second on all cores, this many together, as members check those on a checkpoint.
pub fn joint_checks_per_second(count: u16) -> f64 {
    let signed = signed(count);
    f64::from(count) * per_second(|| assert!(verify_together(&signed).is_ok()))
}

/// Signatures made a second, on all cores together.
pub fn signatures_per_second() -> f64 {
    let key = SigningKey::from_seed(&[1; 32]);
    per_second(|| {
        black_box(key.sign(black_box(&[7; 256])));
    })
}

/// Seconds that one core needs to read a small file, sign, and write a file of a receipt's size under a temporary
/// name and rename it, without any sync.
pub fn file_seconds(dir: &Path) -> std::io::Result<f64> {
    const FILES: u32 = 10_000;
    let (key, dir) = (SigningKey::from_seed(&[1; 32]), dir.join("limit"));
    fs::create_dir(&dir)?;
    fs::write(dir.join("read"), "1")?;
    let start = Instant::now();
    for number in 0..FILES {
        let signature = key.sign(&fs::read(dir.join("read"))?);
        fs::write(dir.join("draft"), signature.to_bytes().repeat(48))?;
        fs::rename(dir.join("draft"), dir.join(number.to_string()))?;
    }
    Ok(start.elapsed().as_secs_f64() / f64::from(FILES))
}

/// fdatasync calls a second, each after a write of 4 KiB, on the file system of `dir`.
pub fn syncs_per_second(dir: &Path) -> std::io::Result<f64> {
    let file = File::create(dir.join("sync"))?;
    file.write_all_at(&vec![0; 16 << 20], 0)?;
    file.sync_all()?;
    let start = Instant::now();
    let mut count = 0_u32;
    while start.elapsed() < SPAN {
        file.write_all_at(&[1; 4096], u64::from(count % 4096) * 4096)?;
        file.sync_data()?;
        count += 1;
    }
    Ok(f64::from(count) / start.elapsed().as_secs_f64())
}

/// Seconds that a message takes to another thread over loopback: half of a round trip.
pub fn message_delay() -> std::io::Result<f64> {
    const ROUND_TRIPS: u32 = 5_000;
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let mut near = TcpStream::connect(listener.local_addr()?)?;
    let (mut far, _) = listener.accept()?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    let echo = thread::spawn(move || {
        let mut message = [0; 256];
        while far.read_exact(&mut message).is_ok() && far.write_all(&message).is_ok() {}
    });
    let (start, mut message) = (Instant::now(), [7; 256]);
    for _ in 0..ROUND_TRIPS {
        near.write_all(&message)?;
        near.read_exact(&mut message)?;
    }
    let taken = start.elapsed().as_secs_f64();
    drop(near);
    // The thread's only result is that the connection ended.
    let _ = echo.join();
    Ok(taken / f64::from(2 * ROUND_TRIPS))
}
