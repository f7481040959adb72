//! Reports the core's errors, log lines and panics to the host.
use crate::abi::{Bytes, LogLine, Outcome, Storage};
use raft::Error;
use std::{cell::Cell, cell::RefCell, ffi::c_void, fmt::Write, panic, sync::Once};

/// The log callback and its context.
#[derive(Clone, Copy)]
pub struct Listener {
    line: LogLine,
    context: *mut c_void,
}

// Like the storage of which it is a part (see abi.rs).
unsafe impl Send for Listener {}
unsafe impl Sync for Listener {}

impl Listener {
    pub fn of(storage: &Storage) -> Option<Listener> {
        let context = storage.context;
        storage.log.map(|line| Listener { line, context })
    }

    fn hear(&self, level: slog::Level, text: &str) {
        (self.line)(
            self.context,
            level.as_usize() as u32,
            Bytes::lend(text.as_bytes()),
        );
    }
}

thread_local!(static LAST_ERROR: RefCell<String> = RefCell::new(String::new()));
// The listener of the node that this thread is running. A panic is reported to it.
thread_local!(static CURRENT: Cell<Option<Listener>> = Cell::new(None));

/// Sets the listener for this thread's panics, and returns the previous one.
pub fn replace_current(listener: Option<Listener>) -> Option<Listener> {
    CURRENT.with(|current| current.replace(listener))
}

/// Returns a failed outcome, and keeps its message for nw_raft_last_error.
pub fn refuse(outcome: Outcome, why: impl Into<String>) -> Outcome {
    LAST_ERROR.with(|last| *last.borrow_mut() = why.into());
    outcome
}

/// Converts a result of raft-rs to an outcome.
pub fn outcome_of(result: raft::Result<()>) -> Outcome {
    let error = match result {
        Ok(()) => return Outcome::Ok,
        Err(error) => error,
    };
    let outcome = match error {
        Error::ProposalDropped | Error::RequestSnapshotDropped => Outcome::Dropped,
        Error::StepPeerNotFound => Outcome::UnknownPeer,
        Error::StepLocalMsg => Outcome::Malformed,
        Error::ConfChangeError(_) | Error::Exists { .. } | Error::NotExists { .. } => Outcome::Refused,
        _ => Outcome::Failed,
    };
    refuse(outcome, error.to_string())
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_raft_last_error() -> Bytes {
    LAST_ERROR.with(|last| Bytes::lend(last.borrow().as_bytes()))
}

/// Passes what raft-rs logs on to the listener. Lines below Info are not compiled in (Cargo.toml).
pub struct Drain(pub Listener);

impl slog::Drain for Drain {
    type Ok = ();
    type Err = slog::Never;

    fn log(&self, record: &slog::Record, values: &slog::OwnedKVList) -> Result<(), slog::Never> {
        use slog::KV;
        let mut line = Line(record.msg().to_string());
        // Writing to a string does not fail.
        let _ = record.kv().serialize(record, &mut line);
        let _ = values.serialize(record, &mut line);
        self.0.hear(record.level(), &line.0);
        Ok(())
    }
}

/// A message and its values: "became leader raft_id=3 term=7".
struct Line(String);

impl slog::Serializer for Line {
    fn emit_arguments(&mut self, key: slog::Key, value: &std::fmt::Arguments) -> slog::Result {
        write!(self.0, " {key}={value}").map_err(|_| slog::Error::Other)
    }
}

pub fn logger_of(storage: &Storage) -> slog::Logger {
    match Listener::of(storage) {
        Some(listener) => slog::Logger::root(Drain(listener), slog::o!()),
        None => slog::Logger::root(slog::Discard, slog::o!()),
    }
}

/// Reports later panics to the listener, or else to standard error, before the process aborts.
pub fn install_panic_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let default_hook = panic::take_hook();
        panic::set_hook(Box::new(move |info| match replace_current(None) {
            Some(listener) => listener.hear(slog::Level::Critical, &info.to_string()),
            None => default_hook(info),
        }));
    });
}

/// For a pointer of the host that must not be null.
///
/// # Safety
/// `pointer` is null, or points to a T to which the caller has exclusive access during 'a.
pub unsafe fn required<'a, T>(pointer: *mut T, what: &str) -> &'a mut T {
    unsafe { pointer.as_mut() }.unwrap_or_else(|| panic!("{what}: a null pointer"))
}
