//! Holds a node's pending work, the Ready of raft-rs, and lends it to the host as flat arrays.
use crate::message::{configuration_of, entry_out, message_out, snapshot_out};
use crate::node::{Node, inside, role_of};
use crate::{abi, abi::Bytes};
use raft::eraftpb::{Entry, Message, Snapshot};
use raft::{LightReady, ReadState, Ready};
use std::ptr;

/// Owns what the flat view points into. The vectors below the line are the view; they are rebuilt together.
pub struct Outbox {
    entries: Vec<Entry>,
    messages: Vec<Message>,
    committed: Vec<Entry>,
    snapshot: Snapshot,
    reads: Vec<ReadState>,

    flat: abi::Ready,
    flat_entries: Vec<abi::Entry>,
    flat_messages: Vec<abi::Message>,
    flat_message_entries: Vec<Vec<abi::Entry>>,
    message_configurations: Vec<Vec<u8>>,
    flat_committed: Vec<abi::Entry>,
    snapshot_configuration: Vec<u8>,
    flat_reads: Vec<abi::ReadState>,
}

impl Outbox {
    pub fn new() -> Outbox {
        Outbox {
            entries: vec![],
            messages: vec![],
            committed: vec![],
            snapshot: Snapshot::default(),
            reads: vec![],
            flat: abi::Ready::nothing(),
            flat_entries: vec![],
            flat_messages: vec![],
            flat_message_entries: vec![],
            message_configurations: vec![],
            flat_committed: vec![],
            snapshot_configuration: vec![],
            flat_reads: vec![],
        }
    }

    fn fill(&mut self, ready: &mut Ready) {
        let mut flat = abi::Ready::nothing();
        if let Some(soft_state) = ready.ss() {
            flat.has_role = 1;
            flat.role = role_of(soft_state.raft_state);
            flat.leader = soft_state.leader_id;
        }
        if let Some(hard_state) = ready.hs() {
            flat.has_hard_state = 1;
            flat.term = hard_state.term;
            flat.vote = hard_state.vote;
            flat.commit = hard_state.commit;
        }
        flat.must_sync = ready.must_sync() as u8;
        flat.messages_after_sync = !ready.persisted_messages().is_empty() as u8;
        self.messages = if flat.messages_after_sync != 0 {
            ready.take_persisted_messages()
        } else {
            ready.take_messages()
        };
        self.entries = ready.take_entries();
        self.committed = ready.take_committed_entries();
        self.reads = ready.take_read_states();
        self.snapshot = ready.snapshot().clone();
        self.flatten(flat);
    }

    fn fill_light(&mut self, light: &mut LightReady) {
        let mut flat = abi::Ready::nothing();
        if let Some(commit) = light.commit_index() {
            flat.has_commit = 1;
            flat.commit = commit;
        }
        // These messages depend on the state that was just persisted.
        self.messages = light.take_messages();
        self.committed = light.take_committed_entries();
        self.entries.clear();
        self.reads.clear();
        self.snapshot = Snapshot::default();
        self.flatten(flat);
    }

    /// Rebuilds the view of what this owns.
    fn flatten(&mut self, mut flat: abi::Ready) {
        self.flat_entries = self.entries.iter().map(entry_out).collect();
        self.flat_committed = self.committed.iter().map(entry_out).collect();
        self.flat_message_entries = self
            .messages
            .iter()
            .map(|message| message.entries.iter().map(entry_out).collect())
            .collect();
        self.message_configurations = self
            .messages
            .iter()
            .map(|message| configuration_of(message.get_snapshot()))
            .collect();
        self.flat_messages = self
            .messages
            .iter()
            .zip(&self.flat_message_entries)
            .zip(&self.message_configurations)
            .map(|((message, entries), configuration)| message_out(message, entries, configuration))
            .collect();
        self.snapshot_configuration = configuration_of(&self.snapshot);
        self.flat_reads = self
            .reads
            .iter()
            .map(|read| abi::ReadState {
                index: read.index,
                context: Bytes::lend(&read.request_ctx),
            })
            .collect();
        flat.entries = self.flat_entries.as_ptr();
        flat.entry_count = self.flat_entries.len();
        flat.messages = self.flat_messages.as_ptr();
        flat.message_count = self.flat_messages.len();
        flat.committed = self.flat_committed.as_ptr();
        flat.committed_count = self.flat_committed.len();
        flat.snapshot = snapshot_out(&self.snapshot, &self.snapshot_configuration);
        flat.reads = self.flat_reads.as_ptr();
        flat.read_count = self.flat_reads.len();
        self.flat = flat;
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_take_ready(node: *mut Node) -> *const abi::Ready {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            if !node.raw.has_ready() {
                return ptr::null();
            }
            let mut ready = node.raw.ready();
            node.outbox.fill(&mut ready);
            node.under_way = Some(ready);
            &node.outbox.flat as *const abi::Ready
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_advance_append(node: *mut Node) -> *const abi::Ready {
    unsafe {
        inside(node, |node| {
            let ready = node
                .under_way
                .take()
                .unwrap_or_else(|| panic!("advance_append without take_ready"));
            let mut light = node.raw.advance_append(ready);
            node.outbox.fill_light(&mut light);
            &node.outbox.flat as *const abi::Ready
        })
    }
}
