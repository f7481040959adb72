//! Implements the Storage of raft-rs on the host's callbacks.
//!
//! A storage failure ends the process (fail-stop), because raft-rs would in places treat any error as
//! "compacted" and continue.
use crate::{abi, abi::Bytes, membership, message};
use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};
use std::ffi::c_void;

fn error_of(found: i32, what: &str) -> Error {
    match found {
        abi::COMPACTED => Error::Store(StorageError::Compacted),
        abi::UNAVAILABLE => Error::Store(StorageError::Unavailable),
        abi::NOT_YET => Error::Store(StorageError::SnapshotTemporarilyUnavailable),
        _ => panic!("{what}: the storage failed (code {found})"),
    }
}

/// A configuration that the host stored: if it is damaged, so is the store.
fn stored_configuration(bytes: Bytes, what: &str) -> ConfState {
    // The host lends them until it is called again.
    let bytes = unsafe { bytes.borrow() };
    membership::decode(bytes).unwrap_or_else(|why| panic!("{what}: configuration: {why}"))
}

/// Collects what the `entries` callback pushes.
extern "C" fn push(sink: *mut c_void, entry: *const abi::Entry) {
    // `sink` is the pointer that entries() below handed out, and the host passes its own entry.
    let (sink, entry) = unsafe { (&mut *(sink as *mut Vec<Entry>), &*entry) };
    match unsafe { message::entry_in(entry) } {
        Ok(entry) => sink.push(entry),
        Err(why) => panic!("entry {} of the log: {why}", entry.index),
    }
}

impl Storage for abi::Storage {
    fn initial_state(&self) -> Result<RaftState> {
        let mut hard_state = [0u64; 3];
        let mut configuration = Bytes::NONE;
        match (self.initial)(self.context, hard_state.as_mut_ptr(), &mut configuration) {
            abi::FOUND => {}
            found => return Err(error_of(found, "initial state")),
        }
        let [term, vote, commit] = hard_state;
        let configuration = stored_configuration(configuration, "initial state");
        Ok(RaftState::new(HardState { term, vote, commit }, configuration))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        bytes_max: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        let mut found: Vec<Entry> = Vec::new();
        let sink = &mut found as *mut Vec<Entry> as *mut c_void;
        let bytes_max = bytes_max.into().unwrap_or(u64::MAX);
        match (self.entries)(self.context, low, high, bytes_max, push, sink) {
            abi::FOUND => Ok(found),
            other => Err(error_of(other, "entries of the log")),
        }
    }

    fn term(&self, index: u64) -> Result<u64> {
        let mut term = 0;
        match (self.term)(self.context, index, &mut term) {
            abi::FOUND => Ok(term),
            found => Err(error_of(found, "term of an entry")),
        }
    }

    fn first_index(&self) -> Result<u64> {
        Ok((self.first_index)(self.context))
    }

    fn last_index(&self) -> Result<u64> {
        Ok((self.last_index)(self.context))
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        let mut found = abi::Snapshot::NONE;
        match (self.snapshot)(self.context, request_index, to, &mut found) {
            abi::FOUND => {}
            other => return Err(error_of(other, "snapshot")),
        }
        let configuration = stored_configuration(found.configuration, "snapshot");
        // Lent until the callback is called again.
        let token = unsafe { found.token.borrow() }.to_vec();
        Ok(message::snapshot_in(&found, configuration, token))
    }
}
