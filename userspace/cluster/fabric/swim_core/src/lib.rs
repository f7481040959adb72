//! foca behind the C ABI of swim_core.h, where every function and field is documented.
//!
//! abi: the functions of the header · engine: foca and what it has to be kept from · outbox: its timers and outputs ·
//! codec: packets · identity: who a member is.
#![deny(unsafe_op_in_unsafe_fn)]

mod abi;
mod codec;
mod engine;
mod identity;
mod outbox;
