//! Stands in for the C library's `fdatasync`, and waits while the file named in `HANG_WHILE` exists.
//!
//! The tests compile it by itself and load it into the programs under test; no crate contains it.

#![no_std]

use core::{
    ffi::{c_char, c_int, c_uint},
    panic::PanicInfo,
};

const F_OK: c_int = 0;

#[link(name = "c")]
unsafe extern "C" {
    fn access(path: *const c_char, mode: c_int) -> c_int;
    fn fsync(file: c_int) -> c_int;
    fn getenv(name: *const c_char) -> *const c_char;
    fn usleep(microseconds: c_uint) -> c_int;
}

/// # Safety
///
/// Nothing may change the environment meanwhile.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fdatasync(file: c_int) -> c_int {
    // SAFETY: the name ends with a zero, and so does what `getenv` gives.
    unsafe {
        let switch = getenv(c"HANG_WHILE".as_ptr());
        while !switch.is_null() && access(switch, F_OK) == 0 {
            usleep(100_000);
        }
        fsync(file)
    }
}

#[panic_handler]
fn panic(_: &PanicInfo<'_>) -> ! {
    loop {}
}
