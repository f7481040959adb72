//! Implements the functions of swim_core.h. That header states the preconditions of the unsafe ones.
use crate::{
    engine::{Engine, Settings},
    identity::Identity,
    outbox::Kind,
};
use std::slice;

#[repr(C)]
pub struct Output {
    kind: Kind,
    who: Identity,
    data: *const u8,
    bytes: usize,
}

#[repr(C)]
pub struct Member {
    who: Identity,
    state: u32,
}

/// # Safety
/// `data` points to `bytes` bytes that stay as they are for 'a, or `bytes` is 0.
unsafe fn borrow<'a>(data: *const u8, bytes: usize) -> &'a [u8] {
    match bytes {
        0 => &[],
        _ => unsafe { slice::from_raw_parts(data, bytes) },
    }
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_new(me: &Identity, settings: &Settings) -> Box<Engine> {
    Box::new(Engine::new(*me, *settings))
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_free(_: Option<Box<Engine>>) {}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_swim_receive(
    core: &mut Engine,
    now_us: u64,
    from: u64,
    data: *const u8,
    bytes: usize,
) -> bool {
    core.receive(now_us, from, unsafe { borrow(data, bytes) })
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_swim_merge(
    core: &mut Engine,
    now_us: u64,
    list: *const u8,
    bytes: usize,
) -> bool {
    core.merge(now_us, unsafe { borrow(list, bytes) })
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_tick(core: &mut Engine, now_us: u64) {
    core.tick(now_us);
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_overtake(core: &mut Engine, generation: u32) {
    core.overtake(generation);
}

// The next four fail only where a header does not fit a packet, or a broadcast is empty or larger than one.

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_announce(core: &mut Engine, to: &Identity) {
    let _ = core.foca.announce(*to, &mut core.outbox);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_swim_broadcast(core: &mut Engine, data: *const u8, bytes: usize) {
    let _ = core.foca.add_broadcast(unsafe { borrow(data, bytes) });
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_push(core: &mut Engine) {
    let _ = core.foca.broadcast(&mut core.outbox);
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_leave(core: &mut Engine) {
    let _ = core.foca.leave_cluster(&mut core.outbox);
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_swim_poll(core: &mut Engine, output: *mut Output) -> bool {
    let Some(next) = core.outbox.outputs.0.borrow_mut().pop_front() else {
        return false;
    };
    core.lent = next.data;
    let (data, bytes) = (core.lent.as_ptr(), core.lent.len());
    unsafe {
        output.write(Output {
            kind: next.kind,
            who: next.who,
            data,
            bytes,
        })
    };
    true
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_deadline_us(core: &Engine) -> u64 {
    core.outbox.deadline_us()
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_self(core: &Engine) -> Identity {
    *core.foca.identity()
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_queued_broadcasts(core: &Engine) -> usize {
    core.foca.custom_broadcast_backlog()
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn nw_swim_members(core: &Engine, members: *mut Member, room: usize) -> usize {
    for (index, member) in core.foca.iter_membership_state().take(room).enumerate() {
        let (who, state) = (*member.id(), member.state() as u32);
        unsafe { members.add(index).write(Member { who, state }) };
    }
    core.foca.iter_membership_state().len()
}

#[unsafe(no_mangle)]
pub extern "C" fn nw_swim_list(core: &mut Engine, reader: u64, bytes: &mut usize) -> *const u8 {
    core.lent = core.list(reader);
    *bytes = core.lent.len();
    core.lent.as_ptr()
}
