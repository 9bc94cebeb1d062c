//! One znode: a slot in the arena, and the rest either [`Packed`] or [`Full`].

mod name;
mod packed;

use proto::{Data, DataRef, StatPersisted, Zxid};

use self::name::Name;
use self::packed::Packed;
pub(crate) use self::packed::{
    PACKED_DATA_MAX_BYTES, PACKED_FIELDS_MAX_BYTES, PACKED_NAME_MAX_BYTES,
};
use crate::acl::OPEN;
use crate::digest::NodeDigest;
use crate::memory::{allocated, shared_bytes};

/// No node: the end of a list.
pub(crate) const NONE: u32 = u32::MAX;

#[derive(Clone)]
pub(crate) struct Node {
    /// [`NONE`] for the root.
    pub(crate) parent: u32,
    /// The sibling created after this one; in a free slot the next free slot.
    pub(crate) next: u32,
    /// The sibling created before this one; in the first child the last one.
    pub(crate) prev: u32,
    /// The node's part of the tree's digest; 0 if it has none, or digests are off.
    pub(crate) digest: u32,
    body: Body,
    pub(crate) czxid: Zxid,
    ctime_ms: i64,
}

const _: () = assert!(size_of::<Node>() == 48);

#[derive(Clone)]
enum Body {
    Packed(Packed),
    Full(Box<Full>),
}

/// Of a node that has or had children, or has a long name or much data.
#[derive(Clone)]
#[repr(C)]
pub(crate) struct Full {
    name: Name,
    data: Data,
    /// See [`crate::acl::AclTable`].
    acl: u32,
    pub(crate) child_count: u32,
    mzxid: Zxid,
    mtime_ms: i64,
    pzxid: Zxid,
    owner: i64,
    version: i32,
    cversion: i32,
    aversion: i32,
    pub(crate) first_child: u32,
    /// The number of nodes below this one.
    pub(crate) descendants: u32,
    /// The bytes of their data, modulo 2^32.
    pub(crate) descendant_bytes: u32,
    /// See [`crate::index::Index::path_hash`]. It is set with the first child.
    pub(crate) path_hash: u64,
}

const _: () = assert!(size_of::<Full>() == 112);

impl Node {
    pub(crate) fn new(name: &[u8], data: DataRef<'_>, acl: u32, stat: &StatPersisted) -> Self {
        let (body, czxid, ctime_ms) = (Body::new(name, data, acl, stat), stat.czxid, stat.ctime_ms);
        Node { parent: NONE, next: NONE, prev: NONE, digest: 0, body, czxid, ctime_ms }
    }

    /// The node for `path`.
    pub(crate) fn at(
        path: &str,
        data: DataRef<'_>,
        acl: u32,
        stat: &StatPersisted,
        with_digest: bool,
    ) -> Self {
        let digest = NodeDigest::new(path)
            .filter(|_| with_digest)
            .map_or(0, |it| it.compute(data, stat) as u32);
        Node {
            digest,
            ..Node::new(proto::path::name(path).unwrap_or_default().as_bytes(), data, acl, stat)
        }
    }

    /// An unused slot, part of the free list. It has no content to read.
    pub(crate) fn free(next: u32) -> Self {
        let body = Body::Packed(Packed::default());
        Node { parent: NONE, next, prev: NONE, digest: 0, body, czxid: Zxid::ZERO, ctime_ms: 0 }
    }

    #[inline]
    pub(crate) fn name(&self) -> &[u8] {
        match &self.body {
            Body::Packed(packed) => packed.name(),
            Body::Full(full) => full.name.as_bytes(),
        }
    }

    pub(crate) fn name_str(&self) -> &str {
        str::from_utf8(self.name()).expect("a name is made from a str")
    }

    #[inline]
    pub(crate) fn data(&self) -> DataRef<'_> {
        match &self.body {
            Body::Packed(packed) => packed.data(),
            Body::Full(full) => DataRef::Shared(&full.data),
        }
    }

    #[inline]
    pub(crate) fn acl(&self) -> u32 {
        match &self.body {
            Body::Packed(packed) => packed.acl(),
            Body::Full(full) => full.acl,
        }
    }

    #[inline]
    pub(crate) fn persisted(&self) -> StatPersisted {
        let mut stat = StatPersisted {
            czxid: self.czxid,
            mzxid: self.czxid,
            ctime_ms: self.ctime_ms,
            mtime_ms: self.ctime_ms,
            pzxid: self.czxid,
            ..StatPersisted::default()
        };
        match &self.body {
            Body::Packed(packed) => packed.read_stat(&mut stat),
            Body::Full(full) => {
                (stat.mzxid, stat.mtime_ms, stat.pzxid) = (full.mzxid, full.mtime_ms, full.pzxid);
                (stat.version, stat.cversion) = (full.version, full.cversion);
                (stat.aversion, stat.ephemeral_owner) = (full.aversion, full.owner);
            }
        }
        stat
    }

    /// Takes all of `stat` but the creation, which never changes.
    pub(crate) fn set_data(&mut self, data: &Data, stat: &StatPersisted) {
        let (acl, data) = (self.acl(), DataRef::from(data));
        let fits = self.child_count() == 0 && Packed::fits(self.name(), data, stat);
        match &mut self.body {
            Body::Packed(packed) if fits => packed.set(data, acl, stat),
            Body::Full(full) if !fits => {
                full.data = data.to_data();
                full.set_stat(stat);
            }
            _ => self.body = Body::new(self.name(), data, acl, stat),
        }
    }

    pub(crate) fn set_acl(&mut self, acl: u32) {
        match &mut self.body {
            Body::Packed(packed) if packed.acl() != OPEN => packed.replace_acl(acl),
            _ => self.set_acl_and_stat(acl, &self.persisted()),
        }
    }

    pub(crate) fn set_acl_and_stat(&mut self, acl: u32, stat: &StatPersisted) {
        match &mut self.body {
            Body::Packed(packed) => self.body = Body::new(packed.name(), packed.data(), acl, stat),
            Body::Full(full) => {
                full.acl = acl;
                full.set_stat(stat);
            }
        }
    }

    /// Prepares the node to have children.
    pub(crate) fn unpack(&mut self) {
        if self.full().is_none() {
            self.body =
                Body::Full(Full::new(self.name(), self.data(), self.acl(), &self.persisted()));
        }
    }

    #[inline]
    pub(crate) fn full(&self) -> Option<&Full> {
        match &self.body {
            Body::Packed(_) => None,
            Body::Full(full) => Some(full),
        }
    }

    #[inline]
    pub(crate) fn as_parent(&mut self) -> &mut Full {
        match &mut self.body {
            Body::Packed(_) => unreachable!("a node is unpacked before it gets a child"),
            Body::Full(full) => full,
        }
    }

    /// What the node has allocated outside its slot.
    pub(crate) fn heap_bytes(&self) -> usize {
        match &self.body {
            Body::Packed(packed) => allocated(packed.bytes().len()),
            Body::Full(full) => {
                size_of::<Full>()
                    + Name::heap_bytes_for(self.name().len())
                    + full.data.bytes().map_or(0, |data| shared_bytes(data.len()))
            }
        }
    }

    /// Loads both ends of the slot, and of the allocation, into the CPU cache.
    #[inline]
    pub(crate) fn touch_slot(&self) -> usize {
        self.digest as usize ^ self.czxid.0 as usize ^ usize::from(self.full().is_some())
    }

    #[inline]
    pub(crate) fn touch_body(&self) -> usize {
        match &self.body {
            Body::Packed(packed) => match packed.bytes() {
                [first, .., last] => usize::from(first ^ last),
                _ => 0,
            },
            Body::Full(full) => {
                full.name.as_bytes().len() ^ full.mtime_ms as usize ^ full.aversion as usize
            }
        }
    }

    pub(crate) fn descendants(&self) -> u32 {
        self.full().map_or(0, |full| full.descendants)
    }

    pub(crate) fn owner(&self) -> i64 {
        self.persisted().ephemeral_owner
    }

    pub(crate) fn cversion(&self) -> i32 {
        self.full().map_or(0, |full| full.cversion)
    }

    pub(crate) fn pzxid(&self) -> Zxid {
        self.full().map_or(self.czxid, |full| full.pzxid)
    }

    #[inline]
    pub(crate) fn first_child(&self) -> u32 {
        self.full().map_or(NONE, |full| full.first_child)
    }

    #[inline]
    pub(crate) fn child_count(&self) -> u32 {
        self.full().map_or(0, |full| full.child_count)
    }
}

impl Body {
    /// For a node without children.
    fn new(name: &[u8], data: DataRef<'_>, acl: u32, stat: &StatPersisted) -> Self {
        if Packed::fits(name, data, stat) {
            Body::Packed(Packed::new(name, data, acl, stat))
        } else {
            Body::Full(Full::new(name, data, acl, stat))
        }
    }
}

impl Full {
    fn new(name: &[u8], data: DataRef<'_>, acl: u32, stat: &StatPersisted) -> Box<Self> {
        let &StatPersisted { mzxid, mtime_ms, pzxid, version, cversion, aversion, .. } = stat;
        Box::new(Full {
            name: Name::new(name),
            data: data.to_data(),
            acl,
            child_count: 0,
            mzxid,
            mtime_ms,
            pzxid,
            owner: stat.ephemeral_owner,
            version,
            cversion,
            aversion,
            first_child: NONE,
            descendants: 0,
            descendant_bytes: 0,
            path_hash: 0,
        })
    }

    fn set_stat(&mut self, stat: &StatPersisted) {
        (self.mzxid, self.mtime_ms, self.pzxid) = (stat.mzxid, stat.mtime_ms, stat.pzxid);
        (self.version, self.cversion) = (stat.version, stat.cversion);
        (self.aversion, self.owner) = (stat.aversion, stat.ephemeral_owner);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::select;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    fn contents() -> impl Strategy<Value = (Data, u32, StatPersisted)> {
        let len = prop::option::weighted(0.9, select(&[0, 1, 8, 20, 28, 512, 513][..]));
        let differs = prop::array::uniform8(prop::bool::weighted(0.2));
        (len, any::<u8>(), differs).prop_map(|(len, byte, differs)| {
            let by = |at: usize| -i32::from(differs[at]) * (1 + at as i32 + i32::from(byte));
            let stat = StatPersisted {
                czxid: Zxid(7),
                ctime_ms: 9,
                mzxid: Zxid(7 + i64::from(by(0))),
                mtime_ms: 9 + i64::from(by(1)),
                pzxid: Zxid(7 + i64::from(by(2))),
                version: by(3),
                cversion: by(4),
                aversion: by(5),
                ephemeral_owner: by(6).into(),
            };
            (Data::from(len.map(|len| vec![byte; len]).as_deref()), OPEN ^ by(7) as u32, stat)
        })
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(50), ..Config::with_cases(2000) })]

        #[test]
        fn a_node_keeps_its_content_in_either_form(
            name in select(&[0, 1, 30, 31, 255, 256][..]).prop_map(|len| vec![b'n'; len]),
            (mut data, mut acl, mut stat) in contents(),
            steps in prop::collection::vec((0..5, contents()), 8),
        ) {
            let mut node = Node::new(&name, (&data).into(), acl, &stat);
            for (kind, new) in steps {
                let found = (node.name(), node.data().bytes(), node.acl(), node.persisted());
                prop_assert_eq!(found, (&name[..], data.bytes(), acl, stat));
                match kind {
                    0 => node.unpack(),
                    1 => {
                        (_, acl, stat) = new;
                        node.set_acl_and_stat(acl, &stat);
                    }
                    2 => {
                        acl = new.1;
                        node.set_acl(acl);
                    }
                    _ => {
                        (data, _, stat) = new;
                        node.set_data(&data, &stat);
                    }
                }
            }
        }
    }
}
