//! Strict reading of untrusted bytes. Numbers are big-endian, and nothing is allocated.

use core::marker::PhantomData;

use crate::{Digest, KeyError, Signature, VerifyingKey};

/// The bytes that are still to be decoded. Each method returns `None` if they end too early.
#[derive(Debug)]
pub struct ByteReader<'a>(pub &'a [u8]);

impl<'a> ByteReader<'a> {
    /// Reads `length` bytes.
    pub fn bytes(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    /// Reads `N` bytes.
    pub fn array<const N: usize>(&mut self) -> Option<&'a [u8; N]> {
        self.bytes(N)?.try_into().ok()
    }

    /// Reads a number of 8 bits.
    pub fn u8(&mut self) -> Option<u8> {
        self.array().copied().map(u8::from_be_bytes)
    }

    /// Reads a number of 16 bits.
    pub fn u16(&mut self) -> Option<u16> {
        self.array().copied().map(u16::from_be_bytes)
    }

    /// Reads a number of 32 bits.
    pub fn u32(&mut self) -> Option<u32> {
        self.array().copied().map(u32::from_be_bytes)
    }

    /// Reads a number of 64 bits.
    pub fn u64(&mut self) -> Option<u64> {
        self.array().copied().map(u64::from_be_bytes)
    }

    /// Reads bytes that are preceded by their length in four bytes.
    pub fn part(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.u32()?).ok()?;
        self.bytes(length)
    }

    /// Returns `None` if there are bytes left.
    pub const fn end(&self) -> Option<()> {
        if self.0.is_empty() { Some(()) } else { None }
    }
}

/// The error of a format that is read by a [`FieldReader`].
pub trait FieldError: From<KeyError> {
    /// Creates the error for bytes that end within this field.
    fn truncated(field: &'static str) -> Self;

    /// Creates the error for `count` bytes after the end.
    fn trailing(count: usize) -> Self;
}

/// A [`ByteReader`] whose errors name the field, in the error type of a format.
#[derive(Debug)]
pub struct FieldReader<'a, E>(ByteReader<'a>, PhantomData<E>);

impl<'a, E: FieldError> FieldReader<'a, E> {
    /// Starts to read these bytes.
    pub const fn new(bytes: &'a [u8]) -> Self {
        Self(ByteReader(bytes), PhantomData)
    }

    /// Reads `length` bytes.
    pub fn bytes(&mut self, length: usize, field: &'static str) -> Result<&'a [u8], E> {
        self.0.bytes(length).ok_or_else(|| E::truncated(field))
    }

    /// Reads `N` bytes.
    pub fn array<const N: usize>(&mut self, field: &'static str) -> Result<&'a [u8; N], E> {
        self.0.array().ok_or_else(|| E::truncated(field))
    }

    /// Reads a number of 8 bits.
    pub fn u8(&mut self, field: &'static str) -> Result<u8, E> {
        self.0.u8().ok_or_else(|| E::truncated(field))
    }

    /// Reads a number of 16 bits.
    pub fn u16(&mut self, field: &'static str) -> Result<u16, E> {
        self.0.u16().ok_or_else(|| E::truncated(field))
    }

    /// Reads a number of 32 bits.
    pub fn u32(&mut self, field: &'static str) -> Result<u32, E> {
        self.0.u32().ok_or_else(|| E::truncated(field))
    }

    /// Reads a number of 64 bits.
    pub fn u64(&mut self, field: &'static str) -> Result<u64, E> {
        self.0.u64().ok_or_else(|| E::truncated(field))
    }

    /// Reads bytes that are preceded by their length in four bytes.
    pub fn part(&mut self, field: &'static str) -> Result<&'a [u8], E> {
        self.0.part().ok_or_else(|| E::truncated(field))
    }

    /// Reads a digest.
    pub fn digest(&mut self, field: &'static str) -> Result<Digest, E> {
        self.array(field).copied().map(Digest::from_bytes)
    }

    /// Reads a public key, which must be valid.
    pub fn key(&mut self, field: &'static str) -> Result<VerifyingKey, E> {
        Ok(VerifyingKey::from_bytes(*self.array(field)?)?)
    }

    /// Reads a signature.
    pub fn signature(&mut self, field: &'static str) -> Result<Signature, E> {
        self.array(field).copied().map(Signature::from_bytes)
    }

    /// Returns all remaining bytes.
    pub const fn rest(self) -> &'a [u8] {
        self.0.0
    }

    /// Returns true if no bytes are left.
    pub const fn is_empty(&self) -> bool {
        self.0.0.is_empty()
    }

    /// Returns an error if there are bytes left.
    pub fn end(self) -> Result<(), E> {
        self.0.end().ok_or_else(|| E::trailing(self.0.0.len()))
    }
}
