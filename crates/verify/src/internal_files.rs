//! The parts of [`internal`](crate::internal) that concern files and their evidence.

pub use crate::{
    evidence::Evidence,
    left_out::LeftOut,
    matching::Matcher,
    omissions::{Omissions, Root, clutter},
    targets::{Request, Target, Targets},
};

pub mod checksums {
    pub use crate::checksums::*;
}

pub mod evidence {
    pub use crate::evidence::*;
}

pub mod manifest {
    pub use crate::manifest::*;
}

#[cfg(feature = "pack")]
pub mod pack {
    pub use crate::pack::*;
}
