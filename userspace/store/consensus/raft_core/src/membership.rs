//! Encodes Raft configurations, and proposes and applies membership changes.
use crate::abi::{self, Bytes, Outcome};
use crate::node::{Node, inside};
use crate::report::{outcome_of, refuse, required};
use prost::Message as _;
use raft::eraftpb::{ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2, ConfState};
use raft::{Changer, StateRole};
use std::collections::BTreeSet;

const WORD_BYTES: usize = 8;

/// Uses the format of raft_core.h. A configuration without members has no bytes.
pub fn encode(configuration: &ConfState) -> Vec<u8> {
    let lists = [
        &configuration.voters,
        &configuration.learners,
        &configuration.voters_outgoing,
        &configuration.learners_next,
    ];
    let mut bytes = Vec::new();
    if lists.iter().all(|list| list.is_empty()) {
        return bytes;
    }
    for list in lists {
        let mut ids = list.clone();
        ids.sort_unstable();
        bytes.extend((ids.len() as u64).to_le_bytes());
        ids.iter().for_each(|id| bytes.extend(id.to_le_bytes()));
    }
    bytes.extend((configuration.auto_leave as u64).to_le_bytes());
    bytes
}

/// The numbers of an encoded configuration, one after the other.
struct Words<'a>(&'a [u8]);

impl Words<'_> {
    fn next(&mut self) -> Result<u64, String> {
        if self.0.len() < WORD_BYTES {
            return Err("it ends too early".to_string());
        }
        let (word, rest) = self.0.split_at(WORD_BYTES);
        self.0 = rest;
        Ok(word
            .iter()
            .rev()
            .fold(0, |value, byte| value << 8 | u64::from(*byte)))
    }

    /// A count and as many ids.
    fn list(&mut self) -> Result<Vec<u64>, String> {
        let count = self.next()?;
        if count > (self.0.len() / WORD_BYTES) as u64 {
            return Err(format!("a list of {count} members, and it ends before"));
        }
        let ids = (0..count).map(|_| self.next()).collect::<Result<Vec<_>, _>>()?;
        if ids.first() == Some(&0) || ids.windows(2).any(|pair| pair[0] >= pair[1]) {
            return Err(format!("the ids {ids:?} are not ascending from 1"));
        }
        Ok(ids)
    }
}

/// The reverse of encode(). Refuses what contradicts itself: raft-rs aborts over a configuration that it could not
/// have made.
pub fn decode(bytes: &[u8]) -> Result<ConfState, String> {
    let mut configuration = ConfState::default();
    if bytes.is_empty() {
        return Ok(configuration);
    }
    let mut words = Words(bytes);
    configuration.voters = words.list()?;
    configuration.learners = words.list()?;
    configuration.voters_outgoing = words.list()?;
    configuration.learners_next = words.list()?;
    configuration.auto_leave = match words.next()? {
        0 => false,
        1 => true,
        other => return Err(format!("auto_leave is {other}")),
    };
    if !words.0.is_empty() {
        return Err(format!("{} bytes too many", words.0.len()));
    }
    check(&configuration)?;
    Ok(configuration)
}

/// Checks the invariants of raft-rs (confchange/changer.rs, check_invariants), and that there is a voter.
fn check(configuration: &ConfState) -> Result<(), String> {
    let voters: BTreeSet<_> = configuration.voters.iter().collect();
    let outgoing: BTreeSet<_> = configuration.voters_outgoing.iter().collect();
    let next = &configuration.learners_next;
    if voters.is_empty() {
        return Err("nobody votes".to_string());
    }
    if let Some(id) = configuration
        .learners
        .iter()
        .find(|id| voters.contains(id) || outgoing.contains(id))
    {
        return Err(format!("{id} is a learner and a voter"));
    }
    if let Some(id) = next
        .iter()
        .find(|id| voters.contains(id) || !outgoing.contains(id))
    {
        return Err(format!("{id} is to become a learner, but is no outgoing voter"));
    }
    if outgoing.is_empty() && configuration.auto_leave {
        return Err("auto_leave is set, but there is no joint configuration to leave".to_string());
    }
    Ok(())
}

/// The change in an entry. Numbers that raft-rs does not know would pass for "add a voter".
pub fn decode_change(data: &[u8]) -> Result<ConfChangeV2, String> {
    let change = ConfChangeV2::decode(data).map_err(|error| format!("configuration change: {error}"))?;
    if ConfChangeTransition::from_i32(change.transition).is_none() {
        return Err(format!("configuration change: transition {}", change.transition));
    }
    for single in &change.changes {
        if ConfChangeType::from_i32(single.change_type).is_none() || single.node_id == 0 {
            return Err(format!(
                "configuration change: kind {} for node {}",
                single.change_type, single.node_id
            ));
        }
    }
    Ok(change)
}

/// Whether the change fits the configuration as it is; without effect.
fn try_out(node: &Node, change: &ConfChangeV2) -> raft::Result<()> {
    let mut changer = Changer::new(node.raw.raft.prs());
    if change.leave_joint() {
        changer.leave_joint()?;
    } else if let Some(auto_leave) = change.enter_joint() {
        changer.enter_joint(auto_leave, &change.changes)?;
    } else {
        changer.simple(&change.changes)?;
    }
    Ok(())
}

/// # Safety
/// `node` is a node; `changes` points to `count` changes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_propose_configuration(
    node: *mut Node,
    changes: *const abi::Change,
    count: usize,
    transition: u32,
) -> Outcome {
    let mut change = ConfChangeV2 {
        transition: transition as i32,
        ..Default::default()
    };
    for single in unsafe { abi::array(changes, count) } {
        change.changes.push(ConfChangeSingle {
            change_type: single.kind as i32,
            node_id: single.node,
        });
    }
    unsafe {
        inside(node, |node| {
            node.assert_between_turns();
            if let Err(why) = decode_change(&change.encode_to_vec()) {
                return refuse(Outcome::Malformed, why);
            }
            if node.raw.raft.state != StateRole::Leader {
                return refuse(Outcome::Dropped, "configuration change: this node does not lead");
            }
            // raft-rs would put an empty entry in the place of each of these and report success.
            if node.raw.raft.has_pending_conf() {
                return refuse(Outcome::Refused, "configuration change: another may be under way");
            }
            match try_out(node, &change) {
                Ok(()) => outcome_of(node.raw.propose_conf_change(vec![], change)),
                error => outcome_of(error),
            }
        })
    }
}

/// # Safety
/// `node` is a node; the bytes of `change` can be borrowed; `configuration` can be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_apply_configuration(
    node: *mut Node,
    change: Bytes,
    configuration: *mut Bytes,
) -> Outcome {
    unsafe {
        inside(node, |node| {
            let change = match decode_change(change.borrow()) {
                Ok(change) => change,
                Err(why) => return refuse(Outcome::Malformed, why),
            };
            match node.raw.apply_conf_change(&change) {
                Ok(now) => {
                    node.configuration = encode(&now);
                    *required(configuration, "configuration") = Bytes::lend(&node.configuration);
                    Outcome::Ok
                }
                Err(error) => outcome_of(Err(error)),
            }
        })
    }
}

/// # Safety
/// `node` is a node; `configuration` can be written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_raft_configuration(node: *mut Node, configuration: *mut Bytes) {
    unsafe {
        inside(node, |node| {
            node.configuration = encode(&node.raw.raft.prs().conf().to_conf_state());
            *required(configuration, "configuration") = Bytes::lend(&node.configuration);
        })
    }
}
