//! Operations that take several requests.

use std::sync::atomic::Ordering::Relaxed;

use proto::path::join;
use proto::{ErrorCode, Stat, guard};

use crate::{Client, Error};

/// How many requests of a recursive delete are in flight.
const WINDOW: usize = 1024;
/// How often a recursive delete begins again, because other clients create nodes in the subtree or
/// the connection is lost.
const DELETE_ROUNDS: usize = 10;

impl Client {
    /// Replaces a node's data by what `change` makes of it, and returns the new stat. If another
    /// client writes in between, it reads again and calls `change` again. With `None` from `change`,
    /// nothing is written. Unlike a single request, it begins only when it is awaited.
    ///
    /// Oxkeeper also notices a node that was deleted and created again in between. Apache ZooKeeper
    /// compares only the version.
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
        let (mut old, mut stat) = self.get(path).await?;
        loop {
            let Some(new) = change(old.bytes().unwrap_or_default()) else { return Ok(None) };
            let read = stat.mzxid;
            while stat.mzxid == read {
                let connection = self.connections();
                let is_guarded = self.unguarded_connection.load(Relaxed) != connection;
                let expected = if is_guarded { guard::of_value(read) } else { stat.version };
                match self.set(path, &new, Some(expected)).await {
                    Err(error) if error.code() == ErrorCode::BadVersion => {}
                    written => return written.map(Some),
                }
                (old, stat) = self.get(path).await?;
                // Only a leader that knows no guards refuses one for a node that has not changed.
                if stat.mzxid == read {
                    self.unguarded_connection.store(connection, Relaxed);
                }
            }
        }
    }

    /// Deletes a node with all its descendants, and returns how many nodes it has deleted: 0 if the
    /// node is missing. It is no transaction. After an error a part is gone, and it can be repeated.
    /// It goes on after a lost connection, and does not count the deletes whose replies were lost.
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
        for _ in 1..DELETE_ROUNDS {
            match self.delete_subtree(path, &mut deleted).await {
                Err(error) if error.code() == ErrorCode::NotEmpty => {}
                Err(error) if error.code() == ErrorCode::ConnectionLoss => self.connected().await?,
                outcome => return outcome.map(|()| deleted),
            }
        }
        self.delete_subtree(path, &mut deleted).await.map(|()| deleted)
    }

    /// Deletes the nodes that one listing finds, and adds their number to `deleted`.
    async fn delete_subtree(&self, top: &str, deleted: &mut usize) -> Result<(), Error> {
        let (paths, refusal) = self.subtree(top).await?;
        let mut conflict = None;
        for some in paths.rchunks(WINDOW) {
            for reply in Vec::from_iter(some.iter().rev().map(|path| self.delete(path, None))) {
                match reply.await {
                    Ok(()) => *deleted += 1,
                    Err(error) if error.code() == ErrorCode::NoNode => {}
                    Err(error) if error.code() == ErrorCode::NotEmpty => conflict = Some(error),
                    Err(error) => return Err(error),
                }
            }
        }
        match conflict {
            Some(error) => {
                Err(refusal.unwrap_or(error.because("other clients keep creating nodes")))
            }
            None => Ok(()),
        }
    }

    /// The paths of a subtree, parents first, and the refusal of a listing, if any. A node that may not
    /// be listed can still be deleted if it has no children.
    async fn subtree(&self, top: &str) -> Result<(Vec<String>, Option<Error>), Error> {
        let mut paths = vec![top.to_owned()];
        let mut refusal = None;
        let mut listed = 0;
        while listed < paths.len() {
            let unlisted = paths[listed..].iter().take(WINDOW);
            for reply in Vec::from_iter(unlisted.map(|path| self.children(path))) {
                match reply.await {
                    Ok(names) => {
                        let children = names.iter().map(|name| join(&paths[listed], name));
                        paths.extend(Vec::from_iter(children));
                    }
                    Err(error) if error.code() == ErrorCode::NoNode => {}
                    Err(error) if error.code() == ErrorCode::NoAuth => refusal = Some(error),
                    Err(error) => return Err(error),
                }
                listed += 1;
            }
        }
        Ok((paths, refusal))
    }
}
