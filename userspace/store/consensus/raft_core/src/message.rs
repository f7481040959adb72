//! Converts entries, snapshots and messages between the structs of the header and those of raft-rs.
//!
//! Inputs are copied, and checked for values that would make raft-rs abort. Outputs are borrowed.
use crate::{abi, abi::Bytes, membership};
use raft::eraftpb::{ConfState, Entry, EntryType, Message, MessageType, Snapshot};

/// # Safety
/// The entry's data can be borrowed.
pub unsafe fn entry_in(entry: &abi::Entry) -> Result<Entry, String> {
    let data = unsafe { entry.data.borrow() };
    match entry.kind {
        abi::COMMAND => {}
        abi::CONFIGURATION => drop(membership::decode_change(data)?),
        kind => return Err(format!("kind {kind} is none of ours")),
    }
    Ok(Entry {
        entry_type: entry.kind as i32,
        term: entry.term,
        index: entry.index,
        data: data.to_vec(),
        ..Default::default()
    })
}

pub fn entry_out(entry: &Entry) -> abi::Entry {
    abi::Entry {
        term: entry.term,
        index: entry.index,
        kind: entry.entry_type as u32,
        data: Bytes::lend(&entry.data),
    }
}

pub fn snapshot_in(from: &abi::Snapshot, configuration: ConfState, token: Vec<u8>) -> Snapshot {
    let mut snapshot = Snapshot {
        data: token,
        ..Default::default()
    };
    let metadata = snapshot.mut_metadata();
    metadata.index = from.index;
    metadata.term = from.term;
    metadata.conf_state = Some(configuration);
    snapshot
}

/// `configuration`: of the snapshot, encoded; empty when there is no snapshot.
pub fn snapshot_out(snapshot: &Snapshot, configuration: &[u8]) -> abi::Snapshot {
    if snapshot.is_empty() {
        return abi::Snapshot::NONE;
    }
    let metadata = snapshot.get_metadata();
    abi::Snapshot {
        index: metadata.index,
        term: metadata.term,
        configuration: Bytes::lend(configuration),
        token: Bytes::lend(&snapshot.data),
    }
}

/// The encoded configuration of a snapshot.
pub fn configuration_of(snapshot: &Snapshot) -> Vec<u8> {
    if snapshot.is_empty() {
        return Vec::new();
    }
    membership::encode(snapshot.get_metadata().get_conf_state())
}

/// raft-rs keeps the context of a read in the data of one entry.
fn is_read(kind: MessageType) -> bool {
    matches!(kind, MessageType::MsgReadIndex | MessageType::MsgReadIndexResp)
}

/// The entries of a message: those that follow its index, or what is proposed; none in other kinds.
///
/// # Safety
/// The entries and their data can be borrowed.
unsafe fn entries_in(kind: MessageType, message: &abi::Message) -> Result<Vec<Entry>, String> {
    let entries = unsafe { abi::array(message.entries, message.entry_count) };
    match kind {
        MessageType::MsgAppend => {}
        MessageType::MsgPropose if entries.is_empty() => return Err("a proposal of nothing".to_string()),
        MessageType::MsgPropose if entries.iter().any(|entry| entry.kind != abi::COMMAND) => {
            return Err("a change of the members, which only a leader proposes".to_string());
        }
        MessageType::MsgPropose => {}
        _ if entries.is_empty() => {}
        _ => return Err("entries in what is no append and no proposal".to_string()),
    }
    let mut made = Vec::with_capacity(entries.len());
    let mut term_before = message.log_term;
    for (position, entry) in entries.iter().enumerate() {
        let (index, term) = (entry.index, entry.term);
        if kind == MessageType::MsgAppend {
            if message.index.checked_add(1 + position as u64) != Some(index) {
                return Err(format!("entry {position} has the index {index}"));
            }
            if term < term_before || term > message.term {
                return Err(format!("entry {position} has the term {term}"));
            }
            term_before = term;
        }
        made.push(unsafe { entry_in(entry) }.map_err(|why| format!("entry {position}: {why}"))?);
    }
    Ok(made)
}

/// # Safety
/// Everything that the message points to can be borrowed.
pub unsafe fn message_in(message: &abi::Message) -> Result<Message, String> {
    let kind = MessageType::from_i32(message.kind as i32)
        .ok_or_else(|| format!("kind {} is unknown", message.kind))?;
    let context = unsafe { message.context.borrow() };
    let mut made = Message {
        msg_type: kind as i32,
        reject: message.reject != 0,
        to: message.to,
        from: message.from,
        term: message.term,
        log_term: message.log_term,
        index: message.index,
        commit: message.commit,
        commit_term: message.commit_term,
        request_snapshot: message.request_snapshot,
        reject_hint: message.reject_hint,
        priority: message.priority,
        ..Default::default()
    };
    made.entries = unsafe { entries_in(kind, message) }?;
    if is_read(kind) {
        made.entries.push(Entry {
            data: context.to_vec(),
            ..Default::default()
        });
    } else {
        made.context = context.to_vec();
    }
    if (kind == MessageType::MsgSnapshot) != (message.snapshot.index != 0) {
        return Err("a snapshot of index 0, or where none belongs".to_string());
    }
    if kind == MessageType::MsgSnapshot {
        let from = &message.snapshot;
        if from.term == 0 || from.term > message.term {
            return Err(format!("a snapshot of term {}", from.term));
        }
        let (configuration, token) = unsafe { (from.configuration.borrow(), from.token.borrow()) };
        let configuration = membership::decode(configuration).map_err(|why| format!("snapshot: {why}"))?;
        if configuration.voters.is_empty() {
            return Err("snapshot: without voters".to_string());
        }
        made.snapshot = Some(snapshot_in(from, configuration, token.to_vec()));
    }
    Ok(made)
}

/// `entries` and `configuration` belong to the message and live as long as it does.
pub fn message_out(message: &Message, entries: &[abi::Entry], configuration: &[u8]) -> abi::Message {
    let read = is_read(message.get_msg_type());
    let context = match message.entries.first() {
        Some(entry) if read => &entry.data,
        _ => &message.context,
    };
    let entries = if read { &[] } else { entries };
    abi::Message {
        kind: message.msg_type as u32,
        reject: message.reject as u32,
        to: message.to,
        from: message.from,
        term: message.term,
        log_term: message.log_term,
        index: message.index,
        commit: message.commit,
        commit_term: message.commit_term,
        request_snapshot: message.request_snapshot,
        reject_hint: message.reject_hint,
        priority: message.priority,
        context: Bytes::lend(context),
        entries: entries.as_ptr(),
        entry_count: entries.len(),
        snapshot: snapshot_out(message.get_snapshot(), configuration),
    }
}

/// An entry that is to be proposed: the core gives it term and index.
pub fn command(data: &[u8]) -> Entry {
    Entry {
        entry_type: EntryType::EntryNormal as i32,
        data: data.to_vec(),
        ..Default::default()
    }
}
