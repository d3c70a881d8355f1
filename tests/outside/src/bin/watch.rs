//! Prints everything that a key signs, its revocation, and each withheld entry: `watch VKEY LOG`

use std::{env, error::Error, fs, thread, time::Duration};

use jurat_verify::{Anchor, Location, Vkey, Watch};

pub fn main() -> Result<(), Box<dyn Error>> {
    let [_, key, log] = &env::args().collect::<Vec<_>>()[..] else { Err("give VKEY LOG")? };
    let anchor = Anchor::parse(fs::read("council.json")?)?;
    let watch = Watch::new(anchor, key.parse::<Vkey>()?.key(), Location::new(log)?);
    let mut watch = watch.remembering("watch.position"); // resumes, and notices a fork across a restart
    loop {
        match watch.poll(|sighting| println!("{sighting}")) {
            Ok(Some(as_of)) if as_of.elapsed().unwrap_or_default() < Duration::from_hours(1) => {}
            Ok(_) => eprintln!("the source is stale, and may be holding entries back"),
            Err(failure) if failure.may_pass() => eprintln!("{failure}; trying again"),
            Err(fork) => return Err(fork.into()),
        }
        thread::sleep(Duration::from_secs(2));
    }
}
