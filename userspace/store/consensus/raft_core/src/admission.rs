//! Rejects peer messages that would make raft-rs abort or corrupt its state.
//!
//! message.rs rejects messages that contradict themselves; this file rejects those that contradict this node.
//! A faulty or compromised member may be wrong in every field, and must not crash this process.
use crate::abi::{self, Outcome};
use raft::eraftpb::{Message, MessageType};
use raft::{INVALID_ID, INVALID_INDEX, Raft, StateRole};

/// No real term or index reaches this limit. Additions below it cannot overflow, and it fits SQLite's signed
/// 64-bit integers.
const NUMBER_MAX: u64 = 1 << 62;

/// Fails with Malformed, or with Dropped for a request that only the leader may handle.
pub fn admit(raft: &Raft<abi::Storage>, message: &Message) -> Result<(), (Outcome, String)> {
    if is_request(message) && raft.state != StateRole::Leader {
        // raft-rs would forward it, and two nodes that regard each other as the leader would loop for ever.
        return Err((Outcome::Dropped, "this node does not lead".to_string()));
    }
    check(raft, message).map_err(|why| (Outcome::Malformed, why))
}

fn is_request(message: &Message) -> bool {
    matches!(
        message.get_msg_type(),
        MessageType::MsgPropose | MessageType::MsgReadIndex
    )
}

fn check(raft: &Raft<abi::Storage>, message: &Message) -> Result<(), String> {
    if message.from == INVALID_ID || message.from == raft.id {
        return Err(format!("it cannot be from {}", message.from));
    }
    check_numbers(message)?;
    let last = raft.raft_log.last_index();
    let committed = raft.raft_log.committed;
    match message.get_msg_type() {
        _ if is_request(message) => Ok(()),
        MessageType::MsgTransferLeader => Err("only a leader gives its office away".to_string()),
        // raft-rs takes a message without a term for one of this node's own.
        _ if message.term == 0 => Err("its term is 0".to_string()),
        // raft-rs takes 0 for the term of an entry that it does not have, and would find that this one fits.
        MessageType::MsgAppend if message.log_term == 0 && message.index != 0 => {
            Err(format!("index {} without a term", message.index))
        }
        // No leader's log has an older term there, and a search for where the logs part would run off our log.
        MessageType::MsgAppend if message.index >= committed => match raft.raft_log.term(committed) {
            Ok(term) if message.log_term < term => Err(format!(
                "term {} at index {}, but index {committed} is committed with term {term}",
                message.log_term, message.index
            )),
            _ => Ok(()),
        },
        MessageType::MsgHeartbeat if message.commit > last => {
            Err(format!("it commits {}, the log ends with {last}", message.commit))
        }
        MessageType::MsgAppendResponse if !message.reject && message.index > last => {
            Err(format!("it accepts {}, the log ends with {last}", message.index))
        }
        _ => Ok(()),
    }
}

/// Rejects numbers that no correct node sends.
fn check_numbers(message: &Message) -> Result<(), String> {
    let snapshot = message.get_snapshot().get_metadata();
    let numbers = [
        message.term,
        message.log_term,
        message.index,
        message.commit,
        message.commit_term,
        message.reject_hint,
        snapshot.index,
        snapshot.term,
    ];
    if let Some(number) = numbers.iter().find(|number| **number > NUMBER_MAX) {
        return Err(format!("{number} is no term and no index"));
    }
    if is_request(message) && message.term != 0 {
        return Err(format!("a request with the term {}", message.term));
    }
    if message.request_snapshot != INVALID_INDEX {
        return Err("nobody requests snapshots".to_string());
    }
    if message.priority != 0 {
        return Err(format!("a priority of {}", message.priority));
    }
    Ok(())
}
