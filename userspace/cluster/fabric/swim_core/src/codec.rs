//! Encodes headers and member records. All numbers are big-endian.
//!
//! identity: node 8, generation 4, port 2, length of the address 1, address 4 or 16
//! header:   kind 1, probe number 1, sender, its incarnation 2, node 8 and generation 4 of the receiver,
//!           and in an indirect probe the third party
//! member:   identity, incarnation 2, state 1
use crate::identity::Identity;
use bytes::{Buf, BufMut};
use foca::{Header, Member, Message, State};
use std::{cell::RefCell, collections::HashSet, fmt, rc::Rc};

const IPV4_PREFIX: [u8; 12] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff];

#[derive(Debug)]
pub struct Malformed;

impl fmt::Display for Malformed {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("malformed packet")
    }
}

impl std::error::Error for Malformed {}

fn take<const N: usize>(from: &mut impl Buf) -> Result<[u8; N], Malformed> {
    let mut bytes = [0; N];
    from.try_copy_to_slice(&mut bytes).or(Err(Malformed))?;
    Ok(bytes)
}

fn put(to: &mut impl BufMut, parts: &[&[u8]]) -> Result<(), Malformed> {
    if to.remaining_mut() < parts.iter().map(|part| part.len()).sum() {
        return Err(Malformed);
    }
    parts.iter().for_each(|part| to.put_slice(part));
    Ok(())
}

fn put_identity(to: &mut impl BufMut, who: &Identity) -> Result<(), Malformed> {
    let address = who.address.strip_prefix(&IPV4_PREFIX).unwrap_or(&who.address);
    put(to, &[&who.node.to_be_bytes(), &who.generation.to_be_bytes()])?;
    put(to, &[&who.port.to_be_bytes(), &[address.len() as u8], address])
}

fn take_name(from: &mut impl Buf) -> Result<Identity, Malformed> {
    Ok(Identity {
        node: u64::from_be_bytes(take(from)?),
        generation: u32::from_be_bytes(take(from)?),
        ..Identity::default()
    })
}

fn take_identity(from: &mut impl Buf) -> Result<Identity, Malformed> {
    let mut who = take_name(from)?;
    who.port = u16::from_be_bytes(take(from)?);
    match take(from)? {
        [4] => put(&mut &mut who.address[..], &[&IPV4_PREFIX, &take::<4>(from)?])?,
        [16] => who.address = take(from)?,
        _ => return Err(Malformed),
    }
    Ok(who)
}

pub fn take_header(from: &mut impl Buf) -> Result<Header<Identity>, Malformed> {
    let [kind, probe_number] = take(from)?;
    let src = take_identity(from)?;
    let src_incarnation = u16::from_be_bytes(take(from)?);
    let dst = take_name(from)?;
    let mut third = || take_identity(from);
    #[rustfmt::skip]
    let message = match kind {
        0 => Message::Ping(probe_number),
        1 => Message::Ack(probe_number),
        2 => Message::PingReq { target: third()?, probe_number },
        3 => Message::IndirectPing { origin: third()?, probe_number },
        4 => Message::IndirectAck { target: third()?, probe_number },
        5 => Message::ForwardedAck { origin: third()?, probe_number },
        6 => Message::Announce,
        7 => Message::Feed,
        8 => Message::Gossip,
        9 => Message::Broadcast,
        10 => Message::TurnUndead,
        _ => return Err(Malformed),
    };
    Ok(Header {
        src,
        src_incarnation,
        dst,
        message,
    })
}

pub fn put_member(to: &mut impl BufMut, member: &Member<Identity>) -> Result<(), Malformed> {
    put_identity(to, member.id())?;
    put(
        to,
        &[&member.incarnation().to_be_bytes(), &[member.state() as u8]],
    )
}

/// State that the engine shares with the codec inside foca.
pub struct Roster {
    pub me: Identity,
    pub nodes: HashSet<u64>,
    pub limit: usize,
    /// The highest generation that a record has given our node.
    pub own_generation_heard: u32,
}

impl Roster {
    /// foca cannot skip a record. An unwanted one is replaced by "we are alive", which foca ignores.
    pub fn take_member(&mut self, from: &mut impl Buf) -> Result<Member<Identity>, Malformed> {
        let who = take_identity(from)?;
        let incarnation = u16::from_be_bytes(take(from)?);
        let [state] = take(from)?;
        let state = *[State::Alive, State::Suspect, State::Down]
            .get(usize::from(state))
            .ok_or(Malformed)?;
        let is_admitted = if who.node == self.me.node {
            self.own_generation_heard = self.own_generation_heard.max(who.generation);
            who == self.me
        } else {
            if self.nodes.len() < self.limit {
                self.nodes.insert(who.node);
            }
            self.nodes.contains(&who.node)
        };
        Ok(if is_admitted {
            Member::new(who, incarnation, state)
        } else {
            Member::alive(self.me)
        })
    }
}

pub struct Codec(pub Rc<RefCell<Roster>>);

impl foca::Codec<Identity> for Codec {
    type Error = Malformed;

    fn encode_header(&mut self, header: &Header<Identity>, mut to: impl BufMut) -> Result<(), Malformed> {
        #[rustfmt::skip]
        let (kind, probe_number, third) = match &header.message {
            Message::Ping(number) => (0, *number, None),
            Message::Ack(number) => (1, *number, None),
            Message::PingReq { target, probe_number } => (2, *probe_number, Some(target)),
            Message::IndirectPing { origin, probe_number } => (3, *probe_number, Some(origin)),
            Message::IndirectAck { target, probe_number } => (4, *probe_number, Some(target)),
            Message::ForwardedAck { origin, probe_number } => (5, *probe_number, Some(origin)),
            Message::Announce => (6, 0, None),
            Message::Feed => (7, 0, None),
            Message::Gossip => (8, 0, None),
            Message::Broadcast => (9, 0, None),
            Message::TurnUndead => (10, 0, None),
        };
        put(&mut to, &[&[kind, probe_number]])?;
        put_identity(&mut to, &header.src)?;
        put(&mut to, &[&header.src_incarnation.to_be_bytes()])?;
        put(
            &mut to,
            &[
                &header.dst.node.to_be_bytes(),
                &header.dst.generation.to_be_bytes(),
            ],
        )?;
        third.map_or(Ok(()), |who| put_identity(&mut to, who))
    }

    fn decode_header(&mut self, mut from: impl Buf) -> Result<Header<Identity>, Malformed> {
        take_header(&mut from)
    }

    fn encode_member(&mut self, member: &Member<Identity>, mut to: impl BufMut) -> Result<(), Malformed> {
        put_member(&mut to, member)
    }

    fn decode_member(&mut self, mut from: impl Buf) -> Result<Member<Identity>, Malformed> {
        self.0.borrow_mut().take_member(&mut from)
    }
}
