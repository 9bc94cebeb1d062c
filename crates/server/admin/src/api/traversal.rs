//! The order of the API's walks. A [`Reader`] makes the requests.
//!
//! The server is in this process, so there is no round trip to save, as `ops::subtree::Walk` does.
//! These walks must instead stay within a caller's memory, and be continued by a later request.

use std::collections::VecDeque;

use ops::subtree::path::join;

/// The most siblings that are requested ahead of their replies.
const READ_AHEAD_MAX: usize = 64;

/// What a walk reads of each node, and how it lists children.
pub(crate) trait Reader {
    /// Requests about one node that are sent.
    type Request;
    type Node;
    /// The children of one node.
    type Listing;
    type Error;

    /// How many siblings are requested at first. It grows by one with each that is visited.
    const FIRST_READ_AHEAD: usize = READ_AHEAD_MAX;

    /// The requests for a node whose replies are awaited at once.
    fn request(&self, path: &str) -> Self::Request;

    /// Sends the requests for a node that is visited later; `None` if there is no room for its
    /// replies.
    fn request_ahead(&self, path: &str) -> Option<Self::Request> {
        Some(self.request(path))
    }

    /// Awaits the replies about a node; `None` if it is gone. `depth` is 0 for the root of the
    /// walk.
    fn receive(
        &mut self,
        path: &str,
        depth: usize,
        request: Self::Request,
    ) -> impl Future<Output = Result<Option<Received<Self>>, Self::Error>> + Send;

    /// The next names of a listing; `None` after the last.
    fn more_names(
        &self,
        parent: &str,
        listing: &mut Self::Listing,
    ) -> impl Future<Output = Result<Option<Vec<String>>, Self::Error>> + Send;
}

/// A node, and its children if they are to be visited.
pub(crate) type Received<R> = (<R as Reader>::Node, Option<<R as Reader>::Listing>);

/// Visits parents first, and siblings in the order of their listing.
pub(crate) struct Traversal<R: Reader> {
    pub reader: R,
    /// The root of the walk, until it has been visited.
    root: Option<String>,
    levels: Vec<Level<R>>,
    /// Whether the deepest level holds the children of the node that was visited last.
    has_descended: bool,
}

/// The children of a node between the root and the present node.
pub(crate) struct Level<R: Reader> {
    pub parent: String,
    pub listing: R::Listing,
    /// The child that was visited last.
    pub last: Option<String>,
    names: VecDeque<String>,
    /// The requests that were sent ahead, in the order of `names`.
    requests: VecDeque<R::Request>,
    read_ahead: usize,
}

impl<R: Reader> Traversal<R> {
    pub fn new(reader: R, root: &str) -> Self {
        Traversal { root: Some(root.to_owned()), ..Self::resume(reader, Vec::new()) }
    }

    /// Continues where [`Traversal::levels`] of another one were.
    pub fn resume(reader: R, levels: Vec<Level<R>>) -> Self {
        Traversal { reader, root: None, levels, has_descended: false }
    }

    /// The position of the walk, from the root down; empty at the end.
    pub fn levels(&self) -> &[Level<R>] {
        &self.levels
    }

    /// The next node; `None` after the last.
    pub async fn next(&mut self) -> Result<Option<R::Node>, R::Error> {
        while let Some((path, request)) = self.next_request().await? {
            let received = self.reader.receive(&path, self.levels.len(), request).await?;
            if let Some((node, listing)) = received {
                self.has_descended = listing.is_some();
                self.levels.extend(listing.map(|listing| Level::new(path, listing, None)));
                return Ok(Some(node));
            }
        }
        Ok(None)
    }

    /// Leaves out everything below the node that was visited last.
    pub fn skip_children(&mut self) {
        if std::mem::take(&mut self.has_descended) {
            self.levels.pop();
        }
    }

    /// Drops what was read ahead. It is requested again when it is needed.
    pub fn discard_replies(&mut self) {
        for level in &mut self.levels {
            level.requests.clear();
            level.read_ahead = R::FIRST_READ_AHEAD;
        }
    }

    async fn next_request(&mut self) -> Result<Option<(String, R::Request)>, R::Error> {
        if let Some(root) = self.root.take() {
            let request = self.reader.request(&root);
            return Ok(Some((root, request)));
        }
        while let Some(level) = self.levels.last_mut() {
            if let Some(next) = level.next_request(&self.reader) {
                return Ok(Some(next));
            }
            match self.reader.more_names(&level.parent, &mut level.listing).await? {
                Some(names) => level.names = names.into(),
                None => drop(self.levels.pop()),
            }
        }
        Ok(None)
    }
}

impl<R: Reader> Level<R> {
    pub fn new(parent: String, listing: R::Listing, last: Option<String>) -> Self {
        let names = VecDeque::new();
        let requests = VecDeque::new();
        Level { parent, listing, last, names, requests, read_ahead: R::FIRST_READ_AHEAD }
    }

    fn next_request(&mut self, reader: &R) -> Option<(String, R::Request)> {
        let name = self.names.pop_front()?;
        let path = join(&self.parent, &name);
        let request = self.requests.pop_front().unwrap_or_else(|| reader.request(&path));
        let later = self.names.iter().take(self.read_ahead - 1).skip(self.requests.len());
        self.requests
            .extend(later.map_while(|name| reader.request_ahead(&join(&self.parent, name))));
        self.read_ahead = READ_AHEAD_MAX.min(self.read_ahead + 1);
        self.last = Some(name);
        Some((path, request))
    }
}
