//! Wraps foca in the C ABI of swim_core.h, which documents every function and field.
//!
//! abi: the functions of the header · engine: foca and its workarounds · outbox: timers and outputs ·
//! codec: packets · identity: member identities.
#![deny(unsafe_op_in_unsafe_fn)]

mod abi;
mod codec;
mod engine;
mod identity;
mod outbox;
