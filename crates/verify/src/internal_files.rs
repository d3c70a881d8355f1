//! The parts of [`internal`](crate::internal) that concern files and their evidence.

pub use crate::files::{
    evidence::Evidence,
    left_out::LeftOut,
    matching::Matcher,
    omissions::{Omissions, Root, clutter},
    targets::{Request, Target, Targets},
};

pub mod checksums {
    pub use crate::files::checksums::*;
}

pub mod evidence {
    pub use crate::files::evidence::*;
}

pub mod manifest {
    pub use crate::rules::manifest::*;
    pub mod folder {
        pub use crate::files::folder::*;
    }
}

#[cfg(feature = "pack")]
pub mod pack {
    pub use crate::pack::*;
}
