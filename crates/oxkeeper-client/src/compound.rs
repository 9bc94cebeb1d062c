//! Operations that take several requests.

use proto::path::join;
use proto::{ErrorCode, Stat};

use crate::{Client, Error};

/// How many requests of a recursive delete are in flight.
const WINDOW: usize = 1024;
/// How often a recursive delete begins again, because other clients create nodes in the subtree.
const DELETE_ROUNDS: usize = 10;

impl Client {
    /// Replaces a node's data by what `change` makes of it, and returns the new stat. If another
    /// client writes in between, it reads again and calls `change` again. With `None` from `change`,
    /// nothing is written. Unlike a single request, it begins only when it is awaited.
    ///
    /// ```no_run
    /// # async fn example(client: oxkeeper_client::Client) -> Result<(), oxkeeper_client::Error> {
    /// client.update("/hosts", |old| Some([old, b",host-4"].concat())).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`Client::get`] and [`Client::set`]. After CONNECTIONLOSS the change may have been written,
    /// so it is not repeated.
    pub async fn update(
        &self,
        path: &str,
        mut change: impl FnMut(&[u8]) -> Option<Vec<u8>>,
    ) -> Result<Option<Stat>, Error> {
        loop {
            let (old, stat) = self.get(path).await?;
            let Some(new) = change(old.bytes().unwrap_or_default()) else { return Ok(None) };
            match self.set(path, &new, Some(stat.version)).await {
                Err(error) if error.code() == ErrorCode::BadVersion => {}
                written => return written.map(Some),
            }
        }
    }

    /// Deletes a node with all its descendants, and returns how many nodes it has deleted: 0 if the
    /// node is missing. It is no transaction. After an error a part is gone, and it can be repeated.
    /// Unlike a single request, it begins only when it is awaited.
    ///
    /// # Errors
    /// BADARGUMENTS for `/`, NOTEMPTY if other clients keep creating nodes in the subtree, and as
    /// [`Client::children`] and [`Client::delete`].
    pub async fn delete_recursive(&self, path: &str) -> Result<usize, Error> {
        if path == "/" || self.chroot().checked(path)? == "/zookeeper" {
            return Err(Error::bad_argument("this node cannot be deleted").at(path));
        }
        let mut deleted = 0;
        for _ in 0..DELETE_ROUNDS {
            let mut is_complete = true;
            for some in self.subtree(path).await?.rchunks(WINDOW) {
                for reply in Vec::from_iter(some.iter().rev().map(|path| self.delete(path, None))) {
                    match reply.await {
                        Ok(()) => deleted += 1,
                        Err(error) if error.code() == ErrorCode::NoNode => {}
                        Err(error) if error.code() == ErrorCode::NotEmpty => is_complete = false,
                        Err(error) => return Err(error),
                    }
                }
            }
            if is_complete {
                return Ok(deleted);
            }
        }
        Err(Error::new(ErrorCode::NotEmpty).at(path).because("other clients keep creating nodes"))
    }

    /// The paths of a subtree, parents first.
    async fn subtree(&self, top: &str) -> Result<Vec<String>, Error> {
        let mut paths = vec![top.to_owned()];
        let mut listed = 0;
        while listed < paths.len() {
            let unlisted = paths[listed..].iter().take(WINDOW);
            for reply in Vec::from_iter(unlisted.map(|path| self.children(path))) {
                let names = match reply.await {
                    Err(error) if error.code() == ErrorCode::NoNode => Vec::new(),
                    names => names?,
                };
                let children = Vec::from_iter(names.iter().map(|name| join(&paths[listed], name)));
                paths.extend(children);
                listed += 1;
            }
        }
        Ok(paths)
    }
}
