//! The bytes of frames and journal records. They are those of earlier releases, whatever the types in memory look like.

mod frames;
mod records;

pub use frames::FrameError;
