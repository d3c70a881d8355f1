//! Stands in for the C library's allocator, and counts the requested bytes in the first eight of the file named in
//! `COUNT_ALLOCATIONS_IN`.
//!
//! The tests compile it by itself and load it into the programs under test; no crate contains it.

#![no_std]

use core::{
    ffi::{c_char, c_int, c_void},
    panic::PanicInfo,
    ptr,
    sync::atomic::{AtomicPtr, AtomicU64, Ordering::Relaxed},
};

const O_RDWR: c_int = 2;
const PROT_READ_WRITE: c_int = 3;
const MAP_SHARED: c_int = 1;

#[link(name = "c")]
unsafe extern "C" {
    fn getenv(name: *const c_char) -> *const c_char;
    fn open(path: *const c_char, flags: c_int, ...) -> c_int;
    fn mmap(
        at: *mut c_void,
        length: usize,
        access: c_int,
        flags: c_int,
        file: c_int,
        offset: isize,
    ) -> *mut c_void;
    fn __libc_malloc(size: usize) -> *mut c_void;
    fn __libc_calloc(count: usize, size: usize) -> *mut c_void;
    fn __libc_realloc(old: *mut c_void, size: usize) -> *mut c_void;
}

static COUNTER: AtomicPtr<AtomicU64> = AtomicPtr::new(ptr::null_mut());

#[used]
#[unsafe(link_section = ".init_array")]
static AT_START: extern "C" fn() = map_counter;

extern "C" fn map_counter() {
    // SAFETY: the name ends with a zero, and so does what `getenv` gives. No other thread runs yet.
    unsafe {
        let path = getenv(c"COUNT_ALLOCATIONS_IN".as_ptr());
        if !path.is_null() {
            let counter = mmap(ptr::null_mut(), 8, PROT_READ_WRITE, MAP_SHARED, open(path, O_RDWR), 0);
            if counter as isize != -1 {
                COUNTER.store(counter.cast(), Relaxed);
            }
        }
    }
}

fn count_bytes(size: usize) {
    // SAFETY: the pointer is null, or to a mapped page that is never unmapped.
    if let Some(counter) = unsafe { COUNTER.load(Relaxed).as_ref() } {
        counter.fetch_add(size as u64, Relaxed);
    }
}

/// # Safety
///
/// That of the C library's function.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn malloc(size: usize) -> *mut c_void {
    count_bytes(size);
    // SAFETY: the caller's duties are the same.
    unsafe { __libc_malloc(size) }
}

/// # Safety
///
/// That of the C library's function.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn calloc(count: usize, size: usize) -> *mut c_void {
    count_bytes(count.saturating_mul(size));
    // SAFETY: the caller's duties are the same.
    unsafe { __libc_calloc(count, size) }
}

/// # Safety
///
/// That of the C library's function.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn realloc(old: *mut c_void, size: usize) -> *mut c_void {
    count_bytes(size);
    // SAFETY: the caller's duties are the same.
    unsafe { __libc_realloc(old, size) }
}

#[panic_handler]
fn panic(_: &PanicInfo<'_>) -> ! {
    loop {}
}
