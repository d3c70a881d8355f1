//! The disk of a copy in a directory. It fails at any step, and loses unsynced writes in a power cut.

use std::{path::Path, sync::Arc};

use jurat_store::{Fault, MemFs, MirrorWriter, Survivors, Vfs as _};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::store::{CloudState, Files};

/// The directory of the copy.
pub(super) const ROOT: &str = "/copy";
/// Number of steps of a disk that stand for one round trip to a bucket.
const STEPS_PER_TRIP: u32 = 5;

/// Adds the files in a folder of the copy.
fn read_into(files: &mut Files, disk: &MemFs, folder: &Path) {
    let names = disk.list(&Path::new(ROOT).join(folder)).unwrap_or_default();
    for name in names.iter().filter(|name| *name != "staging" && !name.contains("lock")) {
        let name = folder.join(name);
        match disk.read(&Path::new(ROOT).join(&name), u64::MAX) {
            Ok(content) => drop(files.insert(name.to_string_lossy().replace('\\', "/"), content)),
            Err(_) => read_into(files, disk, &name),
        }
    }
}

/// Replaces or removes a file durably, behind the nodes' backs.
pub(super) fn edit(disk: &MemFs, name: &str, content: Option<&[u8]>) {
    disk.set_faults(|_| None);
    let mut writer = MirrorWriter::at(Arc::new(disk.clone()), Path::new(ROOT)).unwrap();
    match content {
        Some(content) => writer.put_groups(&[vec![(name.into(), content.into())]]).unwrap(),
        None => writer.remove_file(name).unwrap(),
    }
}

impl CloudState {
    /// Sets the faults that the next thread of a node meets. It has the directory's lock, so no other runs meanwhile.
    pub(super) fn lend_disk(&mut self, node: usize) {
        let Some(disk) = &self.disk else { return };
        let mut rng = StdRng::seed_from_u64(self.rng.random());
        let mut left = self.crashes.get(&node).map(|trips| rng.random_range(0..=trips * STEPS_PER_TRIP));
        let (rate, read_only) = (self.faults / f64::from(STEPS_PER_TRIP), self.read_only.clone());
        disk.set_faults(move |step| {
            let is_dead = left == Some(0);
            left = left.map(|left| left.saturating_sub(1));
            if is_dead || read_only.iter().any(|name| step.path == Path::new(ROOT).join(name)) {
                return Some(Fault::NoEffect);
            }
            let fault = [Fault::NoEffect, Fault::Unreported, Fault::DiskFull][rng.random_range(0..3)];
            rng.random_bool(rate).then_some(fault)
        });
    }

    /// Makes `files` show the disk.
    pub(super) fn read_disk(&mut self) {
        let Some(disk) = &self.disk else { return };
        self.files.clear();
        read_into(&mut self.files, disk, Path::new(""));
        self.changes += 1;
    }

    /// Cuts the disk's power, if the copy is a directory.
    pub(super) fn cut_power(&mut self) {
        let seed = self.rng.random();
        let survivors = [Survivors::Nothing, Survivors::Prefix { seed }, Survivors::Scattered { seed }];
        let survivors = survivors[self.rng.random_range(0..3)];
        self.disk = self.disk.as_ref().map(|disk| disk.after_power_cut(survivors));
        self.read_disk();
    }
}
