//! Pages of children, as `getChildrenPaginated` returns them.

use proto::PageCursor;

use super::list::{ChildList, LENGTH_BYTES};
use super::order::{Key, POSITION_MIN};
use crate::data_tree::{DataTree, NodeId};

/// How large a page may be.
#[derive(Debug, Clone, Copy)]
pub struct PageLimits {
    /// The number of names; at least one is returned. Names that no cursor can separate are
    /// returned together, even if they are more.
    pub count: usize,
    /// The bytes of the encoded names.
    pub bytes: usize,
}

/// Some children of a node, oldest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChildrenPage {
    /// The number of names.
    pub count: usize,
    /// The names as jute strings.
    pub encoded: Vec<u8>,
    /// Where the next page begins; `None` after the last.
    pub next: Option<PageCursor>,
}

impl DataTree {
    /// The page of a node's children that begins at `cursor`, in time that depends on the size of
    /// the page. `None` if the first name alone exceeds the limit of bytes.
    ///
    /// Following the cursors yields exactly once each child that exists throughout, whatever else is
    /// created or deleted, also if the pages come from different servers.
    pub fn children_page(
        &self,
        id: NodeId,
        cursor: PageCursor,
        limits: PageLimits,
    ) -> Option<ChildrenPage> {
        let siblings = self.siblings(id.0);
        let small;
        let list = match self.child_lists.by_parent.get(&id.0) {
            Some(list) => list,
            None => {
                small = ChildList::new(siblings);
                &small
            }
        };
        let offset = cursor.offset.max(0) as u32;
        let (position, skipped) = if offset < POSITION_MIN { (0, offset) } else { (offset, 0) };
        let mut rest = list.names_from(siblings, Key::first_at(cursor.czxid, position)).peekable();
        for _ in 0..skipped {
            if rest.next_if(|name| siblings.key(name).czxid == cursor.czxid).is_none() {
                break;
            }
        }

        let place = |name: &[u8]| {
            let key = siblings.key(name);
            (key.czxid, key.position)
        };
        let (mut names, mut bytes) = (Vec::<&[u8]>::new(), 0);
        while let Some(name) = rest.next_if(|name| {
            bytes + LENGTH_BYTES + name.len() <= limits.bytes
                && (names.len() < limits.count.max(1) || place(name) == place(names[0]))
        }) {
            bytes += LENGTH_BYTES + name.len();
            names.push(name);
        }
        let mut next = None;
        if let Some(following) = rest.next().map(place) {
            while names.pop_if(|name| place(name) == following).is_some() {}
            let (czxid, position) = place(names.last()?);
            // LinkedIn's client subtracts one from the offset and expects the last name again.
            let offset = if czxid == following.0 { position as i32 + 1 } else { 0 };
            next = Some(PageCursor { czxid: following.0, offset });
        }

        let mut encoded = Vec::with_capacity(bytes);
        for name in &names {
            encoded.extend_from_slice(&(name.len() as u32).to_be_bytes());
            encoded.extend_from_slice(name);
        }
        Some(ChildrenPage { count: names.len(), encoded, next })
    }
}
