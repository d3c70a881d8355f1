//! The parts of [`internal`](crate::internal) that concern files and their evidence.

pub use crate::{
    evidence::Evidence,
    left_out::LeftOut,
    matching::Matcher,
    omissions::{Omissions, Root, clutter},
    secrets::without_values,
    targets::{Request, Target, Targets},
};

pub mod checksums {
    pub use crate::checksums::*;
}

pub mod evidence {
    pub use crate::evidence::*;
}

pub mod files {
    pub use crate::files::*;
}

pub mod manifest {
    pub use crate::manifest::*;
}

#[cfg(feature = "pack")]
pub mod pack {
    pub use crate::pack::*;
}

pub mod threads {
    pub use crate::threads::*;
}

pub mod waits {
    pub use crate::waits::*;
}
