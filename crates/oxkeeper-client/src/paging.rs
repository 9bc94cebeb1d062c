//! Children in pages (`getChildrenPaginated`).

use std::sync::atomic::Ordering::Relaxed;

use proto::jute::Reader;
use proto::{ErrorCode, PageCursor, PageRequest, Request, Stat, Zxid};

use crate::machine::Watched;
use crate::operations::strings;
use crate::pending::body;
use crate::{Client, Error, Pending, Watching};

/// Behind every child: its page is empty and the last.
const BEHIND_ALL: PageCursor = PageCursor { czxid: Zxid(i64::MAX), offset: 0 };

/// Some children of a node; see [`Client::children_page`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChildrenPage {
    /// The names, oldest first.
    pub children: Vec<String>,
    /// The parent's stat when the page was read.
    pub stat: Stat,
    /// Where the next page begins; `None` after the last.
    pub next: Option<PageCursor>,
}

impl Client {
    /// About `page_size` children of a node, fewer if they exceed the server's `jute.maxbuffer`.
    /// Begin with `PageCursor::default()`. An Oxkeeper ensemble returns exactly once each child that
    /// exists from the first page to the last, even across a failover.
    ///
    /// Needs Oxkeeper or LinkedIn's fork. Other servers fail with UNIMPLEMENTED and close the
    /// connection; [`Client::children_paged`] works with all.
    pub fn children_page(
        &self,
        path: &str,
        cursor: PageCursor,
        page_size: u32,
    ) -> Pending<ChildrenPage> {
        self.reading().children_page(path, cursor, page_size)
    }

    /// All children of a node, sorted, and its stat at the end. More than `page_size` are read in
    /// pages, so children that are created or deleted meanwhile may or may not be among them.
    ///
    /// A server without paging is asked for the whole list instead. Finding that out costs the
    /// connection once for each client: other requests in flight then fail with CONNECTIONLOSS.
    pub async fn children_paged(
        &self,
        path: &str,
        page_size: u32,
    ) -> Result<(Vec<String>, Stat), Error> {
        self.reading().children_paged(path, page_size).await
    }
}

impl Watching<'_> {
    /// As [`Client::children_page`]. Only the last page sets the watch.
    pub fn children_page(
        &self,
        path: &str,
        cursor: PageCursor,
        page_size: u32,
    ) -> Pending<ChildrenPage> {
        if let Err(error) = check_size(page_size) {
            return Pending::rejected(error);
        }
        let max_returned = i32::try_from(page_size).unwrap_or(i32::MAX);
        let watch = self.watches();
        let request =
            |path| Request::GetChildrenPaginated(PageRequest { path, max_returned, cursor, watch });
        let read = |r: &mut Reader<'_>| {
            let children = strings(r)?;
            let stat = Stat::decode(r)?;
            Ok(ChildrenPage { children, stat, next: PageCursor::decode_next(r)? })
        };
        self.read(path, Watched::ChildrenPage, request, body(read))
    }

    /// As [`Client::children_paged`]. The watch is set before the first page, so that it also fires
    /// for a change during the listing.
    pub async fn children_paged(
        &self,
        path: &str,
        page_size: u32,
    ) -> Result<(Vec<String>, Stat), Error> {
        check_size(page_size)?;
        let lacks_paging = &self.client.lacks_paging;
        let is_large = |stat: Stat| i64::from(stat.num_children) > i64::from(page_size);
        let (mut children, stat) = if lacks_paging.load(Relaxed)
            || !self.client.exists(path).await?.is_some_and(is_large)
        {
            self.children2(path).await?
        } else {
            match self.all_pages(path, page_size).await {
                Err(error) if error.code() == ErrorCode::Unimplemented => {
                    lacks_paging.store(true, Relaxed);
                    self.children_after_refusal(path).await?
                }
                // Java's refusal is lost if it overtakes the reply to an earlier request.
                Err(error) if error.code() == ErrorCode::ConnectionLoss => {
                    self.children2(path).await?
                }
                result => result?,
            }
        };
        children.sort_unstable();
        // A child that is deleted and created again appears in two pages.
        children.dedup();
        Ok((children, stat))
    }

    async fn all_pages(&self, path: &str, page_size: u32) -> Result<(Vec<String>, Stat), Error> {
        if self.watches() {
            self.children_page(path, BEHIND_ALL, 1).await?;
        }
        let mut children = Vec::new();
        let mut cursor = PageCursor::default();
        loop {
            let page = self.client.children_page(path, cursor, page_size).await?;
            children.extend(page.children);
            let Some(next) = page.next else { return Ok((children, page.stat)) };
            cursor = next;
        }
    }

    /// The first attempt may still be sent on the connection that the server is closing.
    async fn children_after_refusal(&self, path: &str) -> Result<(Vec<String>, Stat), Error> {
        match self.children2(path).await {
            Err(error) if error.code() == ErrorCode::ConnectionLoss => self.children2(path).await,
            result => result,
        }
    }
}

fn check_size(page_size: u32) -> Result<(), Error> {
    if page_size == 0 {
        Err(Error::bad_argument("the page size must be at least 1"))
    } else {
        Ok(())
    }
}
