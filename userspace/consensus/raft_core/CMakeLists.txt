# raft-rs with its C ABI.
nw_cargo(raft_core rand-shim/Cargo.toml rand-shim/src/lib.rs)
