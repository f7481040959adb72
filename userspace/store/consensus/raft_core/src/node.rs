//! Creates and frees a Raft node, and implements its inputs and queries.
use crate::abi::{self, Bytes, Outcome};
use crate::admission::admit;
use crate::message::{command, message_in};
use crate::ready::Outbox;
use crate::report::{Listener, install_panic_hook, logger_of, outcome_of, refuse, replace_current, required};
use raft::eraftpb::{Message, MessageType};
use raft::{Config, ProgressState, RawNode, ReadOnlyOption, Ready, SnapshotStatus, StateRole};
use std::ptr;

pub struct Node {
    pub raw: RawNode<abi::Storage>,
    pub outbox: Outbox,
    pub under_way: Option<Ready>, // taken, not advanced
    pub configuration: Vec<u8>,   // lent to the host
    generator: u64,               // its state between two calls
    listener: Option<Listener>,
}

impl Node {
    /// Inputs between take_ready and advance_append would be lost or break raft-rs.
    pub fn assert_between_turns(&self) {
        assert!(
            self.under_way.is_none(),
            "an input between take_ready and advance_append"
        );
    }
}

/// Runs `work` with the node's random generator and its listener as those of this thread.
///
/// # Safety
/// `node` is null, or the caller has exclusive access to it. Null panics.
pub unsafe fn inside<R>(node: *mut Node, work: impl FnOnce(&mut Node) -> R) -> R {
    let node = unsafe { required(node, "node") };
    let listener_before = replace_current(node.listener);
    let generator_before = rand::replace_state(node.generator);
    let result = work(node);
    node.generator = rand::replace_state(generator_before);
    replace_current(listener_before);
    result
}

pub fn role_of(state: StateRole) -> u32 {
    match state {
        StateRole::Follower => 0,
        StateRole::Candidate => 1,
        StateRole::Leader => 2,
        StateRole::PreCandidate => 3,
    }
}

fn config_of(options: &abi::Options) -> Config {
    Config {
        id: options.id,
        election_tick: options.election_ticks,
        heartbeat_tick: options.heartbeat_ticks,
        applied: options.applied,
        max_size_per_msg: options.message_bytes_max,
        max_inflight_msgs: options.inflight_messages,
        check_quorum: options.check_quorum != 0,
        pre_vote: options.pre_vote != 0,
        // Not the lease: it was stale once in 200 seeds with pauses.
        read_only_option: ReadOnlyOption::Safe,
        max_uncommitted_size: options.uncommitted_bytes_max,
        max_committed_size_per_ready: options.committed_bytes_max,
        ..Default::default()
    }
}

/// # Safety
/// Both pointers can be read; the callbacks of the storage can be called until the node is freed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_create(
    options: *const abi::Options,
    storage: *const abi::Storage,
) -> *mut Node {
    install_panic_hook();
    let (options, storage) = unsafe {
        (
            required(options as *mut abi::Options, "options"),
            *required(storage as *mut abi::Storage, "storage"),
        )
    };
    let listener = Listener::of(&storage);
    let listener_before = replace_current(listener);
    let generator_before = rand::replace_state(options.seed);
    let config = config_of(options);
    let made = match config.validate() {
        Ok(()) => RawNode::new(&config, storage, &logger_of(&storage)),
        Err(error) => Err(error),
    };
    let generator = rand::replace_state(generator_before);
    replace_current(listener_before);
    match made {
        Ok(raw) => Box::into_raw(Box::new(Node {
            raw,
            outbox: Outbox::new(),
            under_way: None,
            configuration: vec![],
            generator,
            listener,
        })),
        Err(error) => {
            refuse(Outcome::Malformed, error.to_string());
            ptr::null_mut()
        }
    }
}

/// # Safety
/// `node` is a node, for the last time, or null.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_free(node: *mut Node) {
    if !node.is_null() {
        drop(unsafe { Box::from_raw(node) });
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_tick(node: *mut Node) {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            node.raw.tick();
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_campaign(node: *mut Node) -> Outcome {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            outcome_of(node.raw.campaign())
        })
    }
}

/// # Safety
/// `node` is a node; everything that the message points to can be borrowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_step(node: *mut Node, message: *const abi::Message) -> Outcome {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            let made = message_in(required(message as *mut abi::Message, "message"))
                .map_err(|why| (Outcome::Malformed, why))
                .and_then(|made| admit(&node.raw.raft, &made).map(|()| made));
            match made {
                Ok(made) => outcome_of(node.raw.step(made)),
                Err((outcome, why)) => refuse(outcome, format!("message: {why}")),
            }
        })
    }
}

/// # Safety
/// `node` is a node; `commands` points to `count` values whose bytes can be borrowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_propose(node: *mut Node, commands: *const Bytes, count: usize) -> Outcome {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            if count == 0 {
                return refuse(Outcome::Malformed, "a proposal of nothing");
            }
            let mut proposal = Message {
                msg_type: MessageType::MsgPropose as i32,
                from: node.raw.raft.id,
                ..Default::default()
            };
            for bytes in abi::array(commands, count) {
                proposal.entries.push(command(bytes.borrow()));
            }
            outcome_of(node.raw.raft.step(proposal))
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_hold_commits(node: *mut Node, hold: u32) {
    unsafe { inside(node, |node| node.raw.skip_bcast_commit(hold != 0)) }
}

/// # Safety
/// `node` is a node; the bytes of `context` can be borrowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_read_index(node: *mut Node, context: Bytes) -> Outcome {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            let raft = &node.raw.raft;
            // raft-rs drops these silently.
            if raft.state == StateRole::Leader && !raft.commit_to_current_term() {
                return refuse(Outcome::Dropped, "read: nothing is committed in this term yet");
            }
            if raft.leader_id == raft::INVALID_ID {
                return refuse(Outcome::Dropped, "read: no leader is known");
            }
            node.raw.read_index(context.borrow().to_vec());
            Outcome::Ok
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_transfer_leader(node: *mut Node, to: u64) -> Outcome {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            if node.raw.raft.state != StateRole::Leader {
                return refuse(Outcome::Dropped, "transfer: this node does not lead");
            }
            node.raw.transfer_leader(to);
            Outcome::Ok
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_report_snapshot(node: *mut Node, to: u64, arrived: u32) {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            let status = match arrived {
                0 => SnapshotStatus::Failure,
                _ => SnapshotStatus::Finish,
            };
            node.raw.report_snapshot(to, status);
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_report_unreachable(node: *mut Node, to: u64) {
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            node.raw.report_unreachable(to);
        })
    }
}

/// # Safety
/// `node` is a node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_applied(node: *mut Node, index: u64) {
    unsafe { inside(node, |node| node.raw.advance_apply_to(index)) }
}

/// # Safety
/// `node` is a node; `status` can be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_get_status(node: *const Node, status: *mut abi::Status) {
    let (node, status) = unsafe { (required(node as *mut Node, "node"), required(status, "status")) };
    let raft = &node.raw.raft;
    *status = abi::Status {
        role: role_of(raft.state),
        in_joint: !raft.prs().conf().to_conf_state().voters_outgoing.is_empty() as u32,
        promotable: raft.promotable() as u32,
        term: raft.term,
        vote: raft.vote,
        commit: raft.raft_log.committed,
        applied: raft.raft_log.applied,
        last: raft.raft_log.last_index(),
        persisted: raft.raft_log.persisted,
        leader: raft.leader_id,
        transferee: raft.lead_transferee.unwrap_or(raft::INVALID_ID),
        pending_configuration_index: raft.pending_conf_index,
        uncommitted_bytes: raft.uncommitted_size() as u64,
        election_timeout_ticks: raft.randomized_election_timeout() as u64,
    };
}

/// # Safety
/// `node` is a node; `progress` can be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_get_progress(
    node: *const Node,
    id: u64,
    progress: *mut abi::Progress,
) -> i32 {
    let (node, progress) = unsafe {
        (
            required(node as *mut Node, "node"),
            required(progress, "progress"),
        )
    };
    let member = match node.raw.raft.prs().get(id) {
        Some(member) => member,
        None => return 0,
    };
    *progress = abi::Progress {
        matched: member.matched,
        next: member.next_idx,
        pending_snapshot: member.pending_snapshot,
        state: match member.state {
            ProgressState::Probe => 0,
            ProgressState::Replicate => 1,
            ProgressState::Snapshot => 2,
        },
        recent_active: member.recent_active as u32,
    };
    1
}
