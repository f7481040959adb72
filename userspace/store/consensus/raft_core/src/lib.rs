//! raft-rs behind the C ABI of raft_core.h, where every function and field is documented.
//!
//! abi: the structs of the header · node: a node and its inputs · admission: which messages of peers are believed ·
//! ready: what a node wants done · message, membership: values in and out · storage: the host's log as raft-rs sees it ·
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
