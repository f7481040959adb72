//! The C ABIs of raft_core.h and swim_core.h.
extern crate nw_raft_core;
extern crate nw_swim_core;
