//! A small leaf in one allocation:
//!
//! ```text
//! byte flags, byte length of the name, name, data,
//! [mzxid, mtime, version] [owner] [aversion, ACL]
//! ```
//!
//! A group in brackets is left out while it is that of a new, persistent, open node.

use proto::{DataRef, StatPersisted, Zxid};

use crate::acl::OPEN;

/// Longer data is shared with transactions, replies and snapshots instead of copied.
pub(crate) const PACKED_DATA_MAX_BYTES: usize = 512;
pub(crate) const PACKED_NAME_MAX_BYTES: usize = u8::MAX as usize;

pub(crate) const PACKED_FIELDS_MAX_BYTES: usize = HEAD_BYTES + 36;
/// With more name and data, the first group is there from the start. The first change would otherwise
/// move the node, and leave a large hole.
const GROWING_MAX_BYTES: usize = 126;

const HEAD_BYTES: usize = 2;
const HAS_MODIFICATION: u8 = 1;
const HAS_OWNER: u8 = 2;
const HAS_ACL: u8 = 4;
const IS_NULL: u8 = 8;

#[derive(Clone, Default)]
pub(super) struct Packed(Box<[u8]>);

impl Packed {
    /// Whether a node without children can be stored so.
    pub(super) fn fits(name: &[u8], data: DataRef<'_>, stat: &StatPersisted) -> bool {
        name.len() <= PACKED_NAME_MAX_BYTES
            && data.len() <= PACKED_DATA_MAX_BYTES
            && (stat.cversion, stat.pzxid) == (0, stat.czxid)
    }

    pub(super) fn new(name: &[u8], data: DataRef<'_>, acl: u32, stat: &StatPersisted) -> Self {
        let (flags, data) = (flags(name, data, acl, stat), data.bytes().unwrap_or_default());
        let len = HEAD_BYTES + name.len() + data.len() + tail_len(flags);
        let mut bytes = Vec::with_capacity(len);
        bytes.extend_from_slice(&[flags, name.len() as u8]);
        bytes.extend_from_slice(name);
        bytes.extend_from_slice(data);
        put_tail(&mut bytes, flags, acl, stat);
        Packed(bytes.into())
    }

    /// Keeps the allocation if the length stays.
    pub(super) fn set(&mut self, data: DataRef<'_>, acl: u32, stat: &StatPersisted) {
        let (flags, start) = (flags(self.name(), data, acl, stat), HEAD_BYTES + self.name().len());
        if start + data.len() + tail_len(flags) != self.0.len() {
            *self = Packed::new(self.name(), data, acl, stat);
            return;
        }
        let mut bytes = Vec::from(std::mem::take(&mut self.0));
        bytes[0] = flags;
        bytes.truncate(start);
        bytes.extend_from_slice(data.bytes().unwrap_or_default());
        put_tail(&mut bytes, flags, acl, stat);
        self.0 = bytes.into();
    }

    #[inline]
    pub(super) fn bytes(&self) -> &[u8] {
        &self.0
    }

    #[inline]
    pub(super) fn name(&self) -> &[u8] {
        &self.0[HEAD_BYTES..HEAD_BYTES + usize::from(self.0[1])]
    }

    #[inline]
    pub(super) fn data(&self) -> DataRef<'_> {
        let bytes =
            &self.0[HEAD_BYTES + usize::from(self.0[1])..self.0.len() - tail_len(self.0[0])];
        if self.has(IS_NULL) { DataRef::NULL } else { DataRef::Bytes(bytes) }
    }

    #[inline]
    pub(super) fn acl(&self) -> u32 {
        self.0.last_chunk().filter(|_| self.has(HAS_ACL)).map_or(OPEN, |it| u32::from_ne_bytes(*it))
    }

    /// For a node whose ACL is not the open one, and so is stored.
    pub(super) fn replace_acl(&mut self, acl: u32) {
        *self.0.last_chunk_mut().expect("the ACL is stored") = acl.to_ne_bytes();
    }

    /// Fills in what differs from the stat of a new node.
    #[inline]
    pub(super) fn read_stat(&self, stat: &mut StatPersisted) {
        let tail = &mut &self.0[self.0.len() - tail_len(self.0[0])..];
        if self.has(HAS_MODIFICATION) {
            stat.mzxid = Zxid(i64::from_ne_bytes(take(tail)));
            stat.mtime_ms = i64::from_ne_bytes(take(tail));
            stat.version = i32::from_ne_bytes(take(tail));
        }
        if self.has(HAS_OWNER) {
            stat.ephemeral_owner = i64::from_ne_bytes(take(tail));
        }
        if self.has(HAS_ACL) {
            stat.aversion = i32::from_ne_bytes(take(tail));
        }
    }

    #[inline]
    fn has(&self, flag: u8) -> bool {
        self.0[0] & flag != 0
    }
}

fn flags(name: &[u8], data: DataRef<'_>, acl: u32, stat: &StatPersisted) -> u8 {
    let only_if = |holds, flag| if holds { flag } else { 0 };
    let is_modified = (stat.mzxid, stat.mtime_ms, stat.version) != (stat.czxid, stat.ctime_ms, 0);
    only_if(is_modified || name.len() + data.len() > GROWING_MAX_BYTES, HAS_MODIFICATION)
        | only_if(stat.ephemeral_owner != 0, HAS_OWNER)
        | only_if((acl, stat.aversion) != (OPEN, 0), HAS_ACL)
        | only_if(data.bytes().is_none(), IS_NULL)
}

#[inline]
fn tail_len(flags: u8) -> usize {
    let only_if = |flag, bytes| if flags & flag != 0 { bytes } else { 0 };
    only_if(HAS_MODIFICATION, 20) + only_if(HAS_OWNER, 8) + only_if(HAS_ACL, 8)
}

fn put_tail(bytes: &mut Vec<u8>, flags: u8, acl: u32, stat: &StatPersisted) {
    if flags & HAS_MODIFICATION != 0 {
        bytes.extend_from_slice(&stat.mzxid.0.to_ne_bytes());
        bytes.extend_from_slice(&stat.mtime_ms.to_ne_bytes());
        bytes.extend_from_slice(&stat.version.to_ne_bytes());
    }
    if flags & HAS_OWNER != 0 {
        bytes.extend_from_slice(&stat.ephemeral_owner.to_ne_bytes());
    }
    if flags & HAS_ACL != 0 {
        bytes.extend_from_slice(&stat.aversion.to_ne_bytes());
        bytes.extend_from_slice(&acl.to_ne_bytes());
    }
}

#[inline]
fn take<const LEN: usize>(tail: &mut &[u8]) -> [u8; LEN] {
    let (field, rest) = tail.split_first_chunk().expect("the flags describe the tail");
    *tail = rest;
    *field
}
