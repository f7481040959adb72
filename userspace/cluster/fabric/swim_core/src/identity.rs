//! Defines a member's identity: a node id and a generation.

#[repr(C)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Identity {
    pub node: u64,
    pub generation: u32,
    pub port: u16,
    pub address: [u8; 16],
}

impl PartialEq for Identity {
    fn eq(&self, other: &Self) -> bool {
        self.node == other.node && self.generation == other.generation
    }
}

impl Eq for Identity {}

impl foca::Identity for Identity {
    type Addr = u64;

    fn addr(&self) -> u64 {
        self.node
    }

    fn renew(&self) -> Option<Self> {
        let generation = self.generation.checked_add(1)?;
        Some(Identity { generation, ..*self })
    }

    fn win_addr_conflict(&self, other: &Self) -> bool {
        self.generation > other.generation
    }
}
