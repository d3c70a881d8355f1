//! Stands in for the C library's `clock_gettime` and `time`, and adds `CALENDAR_AHEAD` seconds to the calendar. If that
//! is the path of a symbolic link, its target is the number, which can then change while a program runs.
//!
//! The tests compile it by itself and load it into the programs under test; no crate contains it.

#![no_std]

use core::{
    ffi::{CStr, c_char, c_int, c_void},
    mem::transmute,
    panic::PanicInfo,
    ptr::{null_mut, without_provenance_mut},
    sync::atomic::{AtomicPtr, Ordering::Relaxed},
};

const CLOCK_REALTIME: c_int = 0;
/// `RTLD_NEXT`: the definition that this one hides.
const NEXT: *mut c_void = without_provenance_mut(usize::MAX);

#[repr(C)]
pub struct Timespec {
    seconds: i64,
    nanoseconds: i64,
}

type ClockGettime = unsafe extern "C" fn(c_int, *mut Timespec) -> c_int;

#[link(name = "c")]
unsafe extern "C" {
    fn dlsym(library: *mut c_void, symbol: *const c_char) -> *mut c_void;
    fn getenv(name: *const c_char) -> *const c_char;
    fn readlink(path: *const c_char, target: *mut c_char, size: usize) -> isize;
    fn atoll(text: *const c_char) -> i64;
}

/// # Safety
///
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: c_int, time: *mut Timespec) -> c_int {
    static REAL: AtomicPtr<c_void> = AtomicPtr::new(null_mut());
    // SAFETY: the C library defines all of these with these types, and the caller gives a valid `time`.
    unsafe {
        if REAL.load(Relaxed).is_null() {
            REAL.store(dlsym(NEXT, c"clock_gettime".as_ptr()), Relaxed);
        }
        let real: ClockGettime = transmute(REAL.load(Relaxed));
        let result = real(clock, time);
        if result == 0 && clock == CLOCK_REALTIME {
            (*time).seconds += ahead();
        }
        result
    }
}

/// # Safety
///
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn time(result: *mut i64) -> i64 {
    let mut now = Timespec { seconds: 0, nanoseconds: 0 };
    // SAFETY: the caller gives a valid `result`, or null.
    unsafe {
        clock_gettime(CLOCK_REALTIME, &raw mut now);
        if !result.is_null() {
            *result = now.seconds;
        }
    }
    now.seconds
}

/// # Safety
///
/// Nothing may change the environment meanwhile.
unsafe fn ahead() -> i64 {
    const NAME: &CStr = c"CALENDAR_AHEAD";
    // SAFETY: the name ends with a zero, and so does what `getenv` gives. The target's last byte stays zero.
    unsafe {
        let value = getenv(NAME.as_ptr());
        if value.is_null() {
            return 0;
        }
        let mut target = [0; 32];
        let is_link = *value == b'/' as c_char && readlink(value, target.as_mut_ptr(), 31) > 0;
        atoll(if is_link { target.as_ptr() } else { value })
    }
}

#[panic_handler]
fn panic(_: &PanicInfo<'_>) -> ! {
    loop {}
}
