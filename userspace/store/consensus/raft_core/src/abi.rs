//! Mirrors the structs of raft_core.h, with the same order and types. That header documents them.
use std::{ffi::c_void, ptr, slice};

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Bytes {
    pub data: *const u8,
    pub bytes: usize,
}

impl Bytes {
    pub const NONE: Bytes = Bytes {
        data: ptr::null(),
        bytes: 0,
    };

    /// Lends `of`, which has to outlive every use on the other side.
    pub fn lend(of: &[u8]) -> Bytes {
        Bytes {
            data: of.as_ptr(),
            bytes: of.len(),
        }
    }

    /// # Safety
    /// `data` points to `bytes` bytes that stay as they are for 'a, or there are none.
    pub unsafe fn borrow<'a>(self) -> &'a [u8] {
        unsafe { array(self.data, self.bytes) }
    }
}

/// # Safety
/// `first` points to `count` values that stay as they are for 'a, or `count` is 0.
pub unsafe fn array<'a, T>(first: *const T, count: usize) -> &'a [T] {
    if count == 0 {
        return &[];
    }
    unsafe { slice::from_raw_parts(first, count) }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(i32)]
pub enum Outcome {
    Ok = 0,
    Dropped = 1,
    UnknownPeer = 2,
    Malformed = 3,
    Refused = 4,
    Failed = 5,
}

pub const COMMAND: u32 = 0;
pub const CONFIGURATION: u32 = 2;

#[repr(C)]
pub struct Entry {
    pub term: u64,
    pub index: u64,
    pub kind: u32,
    pub data: Bytes,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Snapshot {
    pub index: u64,
    pub term: u64,
    pub configuration: Bytes,
    pub token: Bytes,
}

impl Snapshot {
    pub const NONE: Snapshot = Snapshot {
        index: 0,
        term: 0,
        configuration: Bytes::NONE,
        token: Bytes::NONE,
    };
}

#[repr(C)]
pub struct Message {
    pub kind: u32,
    pub reject: u32,
    pub to: u64,
    pub from: u64,
    pub term: u64,
    pub log_term: u64,
    pub index: u64,
    pub commit: u64,
    pub commit_term: u64,
    pub request_snapshot: u64,
    pub reject_hint: u64,
    pub priority: i64,
    pub context: Bytes,
    pub entries: *const Entry,
    pub entry_count: usize,
    pub snapshot: Snapshot,
}

#[repr(C)]
pub struct ReadState {
    pub index: u64,
    pub context: Bytes,
}

#[repr(C)]
pub struct Ready {
    pub has_role: u8,
    pub has_hard_state: u8,
    pub must_sync: u8,
    pub messages_after_sync: u8,
    pub has_commit: u8,
    pub role: u32,
    pub leader: u64,
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    pub entries: *const Entry,
    pub entry_count: usize,
    pub messages: *const Message,
    pub message_count: usize,
    pub committed: *const Entry,
    pub committed_count: usize,
    pub snapshot: Snapshot,
    pub reads: *const ReadState,
    pub read_count: usize,
}

impl Ready {
    pub fn nothing() -> Ready {
        Ready {
            has_role: 0,
            has_hard_state: 0,
            must_sync: 0,
            messages_after_sync: 0,
            has_commit: 0,
            role: 0,
            leader: 0,
            term: 0,
            vote: 0,
            commit: 0,
            entries: ptr::null(),
            entry_count: 0,
            messages: ptr::null(),
            message_count: 0,
            committed: ptr::null(),
            committed_count: 0,
            snapshot: Snapshot::NONE,
            reads: ptr::null(),
            read_count: 0,
        }
    }
}

#[repr(C)]
pub struct Status {
    pub role: u32,
    pub in_joint: u32,
    pub promotable: u32,
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
    pub applied: u64,
    pub last: u64,
    pub persisted: u64,
    pub leader: u64,
    pub transferee: u64,
    pub pending_configuration_index: u64,
    pub uncommitted_bytes: u64,
    pub election_timeout_ticks: u64,
}

#[repr(C)]
pub struct Progress {
    pub matched: u64, // `match` in C
    pub next: u64,
    pub pending_snapshot: u64,
    pub state: u32,
    pub recent_active: u32,
}

#[repr(C)]
pub struct Options {
    pub id: u64,
    pub seed: u64,
    pub applied: u64,
    pub election_ticks: usize,
    pub heartbeat_ticks: usize,
    pub inflight_messages: usize,
    pub message_bytes_max: u64,
    pub uncommitted_bytes_max: u64,
    pub committed_bytes_max: u64,
    pub check_quorum: u8,
    pub pre_vote: u8,
}

#[repr(C)]
pub struct Change {
    pub kind: u32,
    pub node: u64,
}

pub const FOUND: i32 = 0;
pub const COMPACTED: i32 = 1;
pub const UNAVAILABLE: i32 = 2;
pub const NOT_YET: i32 = 3;

pub type Push = extern "C" fn(*mut c_void, *const Entry);
pub type LogLine = extern "C" fn(*mut c_void, u32, Bytes);

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Storage {
    pub context: *mut c_void,
    pub initial: extern "C" fn(*mut c_void, *mut u64, *mut Bytes) -> i32,
    pub first_index: extern "C" fn(*mut c_void) -> u64,
    pub last_index: extern "C" fn(*mut c_void) -> u64,
    pub term: extern "C" fn(*mut c_void, u64, *mut u64) -> i32,
    pub entries: extern "C" fn(*mut c_void, u64, u64, u64, Push, *mut c_void) -> i32,
    pub snapshot: extern "C" fn(*mut c_void, u64, u64, *mut Snapshot) -> i32,
    pub log: Option<LogLine>,
}

// raft-rs wants a storage and a logger that could move to another thread. They do so only together with their node,
// which the host uses from one thread at a time.
unsafe impl Send for Storage {}
unsafe impl Sync for Storage {}
