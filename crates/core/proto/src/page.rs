//! `getChildrenPaginated`, as LinkedIn's fork of ZooKeeper encodes it.
//!
//! The reply is a vector of names, the parent's stat, and the cursor of the next page.

use std::borrow::Cow;

use crate::Zxid;
use crate::jute::{Error, Put, Reader};

/// Where a page of children begins. The default is the first page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PageCursor {
    /// Children that were created earlier are left out.
    pub czxid: Zxid,
    /// Where to begin among the children with exactly that czxid: the value from the previous page,
    /// or the number of children to skip.
    pub offset: i32,
}

impl PageCursor {
    /// The length of the record.
    pub const LEN: usize = 12;
    /// What the last page has in place of a cursor.
    const END: PageCursor = PageCursor { czxid: Zxid(-1), offset: -1 };

    /// Appends the end of a reply; `next` is `None` in the last page.
    pub fn encode_next(next: Option<Self>, out: &mut Vec<u8>) {
        next.unwrap_or(Self::END).encode(out);
    }

    /// Reads the end of a reply; `None` in the last page.
    pub fn decode_next(r: &mut Reader<'_>) -> Result<Option<Self>, Error> {
        Ok(Some(Self::decode(r)?).filter(|next| next.czxid != Self::END.czxid))
    }

    fn encode(self, out: &mut Vec<u8>) {
        out.put_i64(self.czxid.0);
        out.put_i32(self.offset);
    }

    fn decode(r: &mut Reader<'_>) -> Result<Self, Error> {
        Ok(PageCursor { czxid: Zxid(r.i64()?), offset: r.i32()? })
    }
}

/// A request for one page (`GetChildrenPaginatedRequest`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PageRequest<'a> {
    /// The parent; `None` is null.
    pub path: Option<Cow<'a, str>>,
    /// The most names to return.
    pub max_returned: i32,
    /// Where the page begins.
    pub cursor: PageCursor,
    /// Whether to set a child watch if this is the last page.
    pub watch: bool,
}

impl<'a> PageRequest<'a> {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_string(self.path.as_deref());
        out.put_i32(self.max_returned);
        self.cursor.encode(out);
        out.put_bool(self.watch);
    }

    pub(crate) fn decode(r: &mut Reader<'a>) -> Result<Self, Error> {
        let (path, max_returned) = (r.string()?, r.i32()?);
        Ok(PageRequest { path, max_returned, cursor: PageCursor::decode(r)?, watch: r.bool()? })
    }
}
