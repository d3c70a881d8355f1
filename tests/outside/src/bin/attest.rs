//! Attests a file and saves the receipt beside it: `attest FILE CAPTION KEY_FILE NODE`

use std::{env, error::Error, fs};

use jurat_attest::{Anchor, Attester, Claim, Council, Signer};

pub fn main() -> Result<(), Box<dyn Error>> {
    let [_, file, caption, key, node] = &env::args().collect::<Vec<_>>()[..] else {
        Err("give FILE CAPTION KEY_FILE NODE")?
    };
    let council = Council::new(Anchor::parse(fs::read("council.json")?)?, node)?;
    let desk = Attester::new(Signer::open(key)?, council);

    let saved = desk.attest_file(file, &Claim::caption(caption))?;
    for warning in &saved.warnings {
        eprintln!("{warning}");
    }
    println!("entry {}, receipt {}", saved.logged.index, saved.receipt.display());
    Ok(())
}
