//! Implements the one call that raft-rs makes into `rand`, `thread_rng().gen_range(low..high)`, on a state
//! that the caller owns.
//!
//! It uses SplitMix64 (Steele, Lea, Flood 2014), which accepts any seed. Election timeouts need to differ
//! between nodes, not to be unpredictable.
use std::{cell::Cell, ops::Range};

thread_local!(static STATE: Cell<u64> = Cell::new(0));

/// Sets the state of this thread's generator and returns the one before.
pub fn replace_state(state: u64) -> u64 {
    STATE.with(|cell| cell.replace(state))
}

pub struct ThreadRng;

pub fn thread_rng() -> ThreadRng {
    ThreadRng
}

pub trait Rng {
    fn next_u64(&mut self) -> u64;

    /// A number of [low, high). The bias of the remainder is at most (high - low) / 2^64.
    fn gen_range(&mut self, range: Range<usize>) -> usize {
        range.start + (self.next_u64() % (range.end - range.start) as u64) as usize
    }
}

impl Rng for ThreadRng {
    fn next_u64(&mut self) -> u64 {
        STATE.with(|cell| {
            let state = cell.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
            cell.set(state);
            let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            mixed ^ (mixed >> 31)
        })
    }
}
