//! Stands in for the C library's calls that exFAT and many network drives refuse: those for modes, owners and hard links.
//! If `FAIL_DIRECTORY_SYNC` is set, syncing a directory fails too.
//!
//! The tests compile it by itself and load it into the programs under test; no crate contains it.

#![no_std]

use core::{
    ffi::{c_char, c_int, c_void},
    panic::PanicInfo,
};

const EPERM: c_int = 1;
const EIO: c_int = 5;
const EISDIR: c_int = 21;

#[link(name = "c")]
unsafe extern "C" {
    fn __errno_location() -> *mut c_int;
    fn fdatasync(file: c_int) -> c_int;
    fn getenv(name: *const c_char) -> *const c_char;
    fn read(file: c_int, buffer: *mut c_void, length: usize) -> isize;
}

fn fail(error: c_int) -> c_int {
    // SAFETY: each thread has its own `errno`.
    unsafe { *__errno_location() = error };
    -1
}

macro_rules! refuse {
    ($($call:ident)*) => {$(
        #[unsafe(no_mangle)]
        pub extern "C" fn $call() -> c_int {
            fail(EPERM)
        }
    )*};
}

refuse!(chmod fchmod fchmodat chown fchown link linkat);

/// # Safety
///
/// Nothing may change the environment meanwhile.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fsync(file: c_int) -> c_int {
    // SAFETY: the name ends with a zero, and reading no bytes touches no memory.
    unsafe {
        let is_directory = || read(file, core::ptr::null_mut(), 0) < 0 && *__errno_location() == EISDIR;
        if !getenv(c"FAIL_DIRECTORY_SYNC".as_ptr()).is_null() && is_directory() { fail(EIO) } else { fdatasync(file) }
    }
}

#[panic_handler]
fn panic(_: &PanicInfo<'_>) -> ! {
    loop {}
}
