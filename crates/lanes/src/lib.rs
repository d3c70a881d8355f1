//! SHA-256, SHA-512 and sums of Ed25519 points, many at once in the lanes of the processor's vectors.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
#![cfg_attr(not(test), no_std)]

// Kernels and firmware are compiled without vectors, even if the processor has them.
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod avx2;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod avx512;
mod blake2b;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod curve;
mod groups;
mod lanes;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod rounds;
mod sha512;
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
mod sha_streams;
mod state;

pub use blake2b::{FourBlake2b, ShortMessage};
#[cfg(all(target_arch = "x86_64", target_feature = "sse2"))]
pub use curve::{Curve, CurvePoint, CurveSum};
pub use lanes::Lanes;
pub use sha512::{SHA512_LANES, sha512_of_each};
pub use state::Block;
