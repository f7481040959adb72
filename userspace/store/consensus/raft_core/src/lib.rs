//! Wraps raft-rs in the C ABI of raft_core.h, which documents every function and field.
//!
//! abi: the structs of the header · node: a node and its inputs · admission: validation of peer messages ·
//! ready: a node's pending work · message, membership: conversions · storage: the host's log for raft-rs ·
//! report: errors, log lines and panics.
#![deny(unsafe_op_in_unsafe_fn)]

mod abi;
mod admission;
mod membership;
mod message;
mod node;
mod ready;
mod report;
mod storage;
