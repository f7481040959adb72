//! Queues foca's timers, packets and notices until they are due or polled.
use crate::{codec::take_header, identity::Identity};
use foca::{BroadcastHandler, Invalidates, Message, Notification, Runtime, Timer};
use std::{
    cell::RefCell,
    collections::{BTreeMap, VecDeque},
    convert::Infallible,
    rc::Rc,
    time::Duration,
};

#[repr(u32)]
#[derive(Clone, Copy)]
pub enum Kind {
    Packet,
    Ping,
    SecondPing,
    Ack,
    Broadcast,
    Up,
    Down,
    Renamed,
    Rejoined,
}

pub struct Output {
    pub kind: Kind,
    pub who: Identity,
    pub data: Vec<u8>,
}

#[derive(Clone, Default)]
pub struct Outputs(pub Rc<RefCell<VecDeque<Output>>>);

impl Outputs {
    pub fn push(&self, kind: Kind, who: Identity, data: &[u8]) {
        let data = data.to_vec();
        self.0.borrow_mut().push_back(Output { kind, who, data });
    }
}

/// The last ping, while it has no answer.
pub struct Ping {
    pub to: Identity,
    pub number: u8,
    pub packet: Vec<u8>,
}

#[derive(Default)]
pub struct Outbox {
    pub now_us: u64,
    pub outputs: Outputs,
    pub ping: Option<Ping>,
    timers: BTreeMap<(u64, u64), Timer<Identity>>, // by time, then in order of creation
    timer_count: u64,
}

impl Outbox {
    pub fn deadline_us(&self) -> u64 {
        self.timers.keys().next().map_or(u64::MAX, |key| key.0)
    }

    pub fn take_due(&mut self) -> Option<Timer<Identity>> {
        let first = self.timers.first_entry()?;
        (first.key().0 <= self.now_us).then(|| first.remove())
    }

    pub fn postpone(&mut self, by_us: u64) {
        let timers = std::mem::take(&mut self.timers).into_iter();
        self.timers = timers
            .map(|((at_us, number), timer)| ((at_us + by_us, number), timer))
            .collect();
    }

    /// A member that is declared down again and again would leave a timer each time, for a day.
    fn cancel_removal_of(&mut self, node: u64) {
        self.timers
            .retain(|_, timer| !matches!(timer, Timer::RemoveDown(who) if who.node == node));
    }
}

impl Runtime<Identity> for Outbox {
    fn notify(&mut self, notice: Notification<'_, Identity>) {
        let (kind, who) = match notice {
            Notification::MemberUp(who) => (Kind::Up, who),
            Notification::MemberDown(who) => (Kind::Down, who),
            Notification::Rename(_, who) => (Kind::Renamed, who),
            Notification::Rejoin(who) => (Kind::Rejoined, who),
            Notification::Active | Notification::Idle | Notification::Defunct => return,
        };
        self.outputs.push(kind, *who, &[]);
    }

    fn send_to(&mut self, to: Identity, packet: &[u8]) {
        let mut kind = Kind::Packet;
        if let Ok(Message::Ping(number)) = take_header(&mut &*packet).map(|header| header.message) {
            kind = Kind::Ping;
            let packet = packet.to_vec();
            self.ping = Some(Ping { to, number, packet });
        }
        self.outputs.push(kind, to, packet);
    }

    fn submit_after(&mut self, timer: Timer<Identity>, after: Duration) {
        if let Timer::RemoveDown(who) = &timer {
            self.cancel_removal_of(who.node);
        }
        self.timer_count += 1;
        self.timers
            .insert((self.now_us + after.as_micros() as u64, self.timer_count), timer);
    }
}

pub struct Distinct;

impl Invalidates for Distinct {
    fn invalidates(&self, _: &Self) -> bool {
        false
    }
}

/// Only the caller can decide what is new and authentic, so foca queues only the caller's broadcasts.
impl BroadcastHandler<Identity> for Outputs {
    type Key = Distinct;
    type Error = Infallible;

    fn receive_item(&mut self, data: &[u8], from: Option<&Identity>) -> Result<Option<Distinct>, Infallible> {
        let Some(from) = from else {
            return Ok(Some(Distinct));
        };
        self.push(Kind::Broadcast, *from, data);
        Ok(None)
    }
}
