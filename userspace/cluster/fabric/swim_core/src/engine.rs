//! Configures foca, and implements the duties that need its timers and records.
use crate::{
    codec::{Codec, Roster, put_member, take_header},
    identity::Identity,
    outbox::{Kind, Outbox, Outputs},
};
use foca::{Config, Foca, Member, Message, PeriodicParams, State, Timer};
use rand::{SeedableRng, rngs::SmallRng};
use std::{
    cell::RefCell,
    num::{NonZeroU8, NonZeroUsize},
    rc::Rc,
    time::Duration,
};

const STANDSTILL_US: u64 = 1_500_000;
const PACKET_LIMIT_BYTES: usize = 1332;

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Settings {
    seed: u64,
    member_limit: u32,
    honours_refutations: bool,
    repeats_pings: bool,
    discounts_standstill: bool,
    overtakes_own_past: bool,
}

fn config_for(member_count: usize) -> Config {
    let count = |number| NonZeroUsize::new(number).expect("a constant above 0");
    let every = |period_ms, members| {
        let frequency = Duration::from_millis(period_ms);
        Some(PeriodicParams {
            frequency,
            num_members: count(members),
        })
    };
    Config {
        probe_period: Duration::from_secs(1),
        probe_rtt: Duration::from_millis(500),
        num_indirect_probes: count(3),
        // With the usual 4 log10(n), one refutation in 50 is lost at 30 members and 10 % loss.
        max_transmissions: NonZeroU8::new(15).expect("above 0"),
        suspect_to_down_after: Duration::from_secs(4).mul_f64((member_count as f64).log10().max(1.0)),
        remove_down_after: Some(Duration::from_hours(24)),
        max_packet_size: count(PACKET_LIMIT_BYTES),
        notify_down_members: true,
        periodic_gossip: every(200, 3),
        periodic_announce: every(30_000, 1),
        periodic_announce_to_down_members: every(10_000, 2),
    }
}

pub struct Engine {
    pub foca: Foca<Identity, Codec, SmallRng, Outputs>,
    pub outbox: Outbox,
    pub lent: Vec<u8>, // the buffer that the caller last got a pointer to
    roster: Rc<RefCell<Roster>>,
    settings: Settings,
    configured_count: usize,
}

impl Engine {
    pub fn new(me: Identity, settings: Settings) -> Engine {
        let limit = settings.member_limit as usize;
        let roster = Roster {
            me,
            nodes: Default::default(),
            limit,
            own_generation_heard: 0,
        };
        let roster = Rc::new(RefCell::new(roster));
        let outbox = Outbox::default();
        let (random, codec) = (SmallRng::seed_from_u64(settings.seed), Codec(roster.clone()));
        let foca = Foca::with_custom_broadcast(me, config_for(1), random, codec, outbox.outputs.clone());
        Engine {
            foca,
            outbox,
            lent: Vec::new(),
            roster,
            settings,
            configured_count: 1,
        }
    }

    pub fn receive(&mut self, now_us: u64, from: u64, packet: &[u8]) -> bool {
        let header = match take_header(&mut &*packet) {
            Ok(header) if header.src.node == from => header,
            _ => return false,
        };
        self.advance(now_us);
        self.roster.borrow_mut().nodes.insert(from);
        let answered = |ping: &mut crate::outbox::Ping| {
            ping.to == header.src && header.message == Message::Ack(ping.number)
        };
        if self.outbox.ping.take_if(answered).is_some() {
            self.outbox.outputs.push(Kind::Ack, header.src, &[]);
        }
        let is_well_formed = self.foca.handle_data(packet, &mut self.outbox).is_ok();
        self.settle();
        is_well_formed
    }

    pub fn merge(&mut self, now_us: u64, mut list: &[u8]) -> bool {
        let mut members = Vec::new();
        while !list.is_empty() {
            let Ok(member) = self.roster.borrow_mut().take_member(&mut list) else {
                return false;
            };
            members.push(member);
        }
        self.advance(now_us);
        let is_well_formed = self
            .foca
            .apply_many(members.into_iter(), true, &mut self.outbox)
            .is_ok();
        self.settle();
        is_well_formed
    }

    /// Omits down members other than the reader. Each joiner would remember them for another day, and after a
    /// partition one side would mark the other side's live members as down.
    pub fn list(&self, reader: u64) -> Vec<u8> {
        let me = Member::alive(*self.foca.identity());
        let is_listed =
            |member: &&Member<Identity>| member.state() != State::Down || member.id().node == reader;
        let mut list = Vec::new();
        for member in self.foca.iter_membership_state().filter(is_listed).chain([&me]) {
            put_member(&mut list, member).expect("a vector has room");
        }
        list
    }

    pub fn tick(&mut self, now_us: u64) {
        self.advance(now_us);
        while let Some(timer) = self.outbox.take_due() {
            match &timer {
                // foca would send a down notice to a member that has refuted the suspicion in time.
                Timer::ChangeSuspectToDown {
                    member_id,
                    incarnation,
                    ..
                } => {
                    let suspected = Member::new(*member_id, *incarnation, State::Suspect);
                    let is_open = self.foca.iter_members().any(|member| *member == suspected);
                    if self.settings.honours_refutations && !is_open {
                        continue;
                    }
                }
                Timer::SendIndirectProbe { probed_id, .. } if self.settings.repeats_pings => {
                    if let Some(ping) = self.outbox.ping.as_ref().filter(|ping| ping.to == *probed_id) {
                        self.outbox.outputs.push(Kind::SecondPing, ping.to, &ping.packet);
                    }
                }
                _ => {}
            }
            let forgets = matches!(timer, Timer::RemoveDown(_));
            // An error only reports that timers fired out of order, which foca has already corrected.
            let _ = self.foca.handle_timer(timer, &mut self.outbox);
            if forgets {
                let nodes = self.foca.iter_membership_state().map(|member| member.id().node);
                self.roster.borrow_mut().nodes = nodes.collect();
            }
        }
        self.settle();
    }

    pub fn overtake(&mut self, generation: u32) {
        let me = *self.foca.identity();
        let Some(generation) = generation.checked_add(1).filter(|next| *next > me.generation) else {
            return;
        };
        let next = Identity { generation, ..me };
        let _ = self.foca.change_identity(next, &mut self.outbox); // fails for the same identity only
        self.roster.borrow_mut().me = next;
        self.outbox.outputs.push(Kind::Rejoined, next, &[]);
    }

    /// Long overdue timers mean that this process was paused, so no member is suspected for that time.
    fn advance(&mut self, now_us: u64) {
        let late_us = now_us.saturating_sub(self.outbox.deadline_us());
        if self.settings.discounts_standstill && late_us > STANDSTILL_US {
            self.outbox.postpone(late_us);
        }
        self.outbox.now_us = now_us;
    }

    fn settle(&mut self) {
        let me = *self.foca.identity();
        self.roster.borrow_mut().me = me;
        let heard = std::mem::take(&mut self.roster.borrow_mut().own_generation_heard);
        if self.settings.overtakes_own_past && heard > me.generation {
            self.overtake(heard);
        }
        let count = self.foca.num_members() + 1;
        if count != self.configured_count {
            self.configured_count = count;
            self.foca
                .set_config(config_for(count))
                .expect("only the time of a suspicion changes");
        }
    }
}
