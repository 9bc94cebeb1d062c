//! The leader election recipe.

use oxkeeper_client::Client;

use crate::lock::{LockConfig, first_contender};
use crate::retry::watch_event;
use crate::{ClientSource, Compat, Contender, Error, Guard, LockKind, node};

/// A leader election, shared with Curator's `LeaderLatch` or kazoo's `Election`.
///
/// ```no_run
/// # async fn lead(_token: i64) {}
/// # async fn example(client: oxkeeper_client::Client) -> Result<(), oxkeeper_recipes::Error> {
/// let election = oxkeeper_recipes::Election::new(&client, "/scheduler");
/// let leadership = election.campaign("node-1").await?;
/// tokio::select! {
///     () = lead(leadership.token()) => {}
///     loss = leadership.lost() => eprintln!("stepping down: {loss}"),
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug, Clone)]
pub struct Election {
    source: ClientSource,
    path: String,
    compat: Compat,
}

impl Election {
    /// The election at `path`. Nothing is sent yet.
    pub fn new(source: impl Into<ClientSource>, path: &str) -> Self {
        Election { source: source.into(), path: path.to_owned(), compat: Compat::default() }
    }

    /// Selects whose node names to use.
    #[must_use]
    pub fn compat(mut self, compat: Compat) -> Self {
        self.compat = compat;
        self
    }

    /// Waits until this candidate leads. Cancelling the future withdraws it, and dropping the guard
    /// resigns. With a reconnecting source, a candidate whose session expires queues again.
    ///
    /// # Errors
    /// As [`Mutex::acquire`](crate::Mutex::acquire).
    pub async fn campaign(&self, id: &str) -> Result<Guard, Error> {
        loop {
            let client = self.source.client();
            let defaults = LockConfig::new(&client, &self.path);
            let config = LockConfig { compat: self.compat, data: id.into(), ..defaults };
            match config.acquire(LockKind::Leader).await {
                Err(error) => self.source.recover(&client, error).await?,
                won => return won,
            }
        }
    }

    /// The current leader, if there is one.
    ///
    /// # Errors
    /// When the path is invalid, an ACL forbids reading, or the session ends.
    pub async fn leader(&self) -> Result<Option<Contender>, Error> {
        let client = self.source.client();
        node::sync(&client, &self.path).await?;
        let names = node::children(&client, &self.path).await?;
        first_contender(&client, &self.path, &names).await
    }

    /// Follows the leadership without taking part.
    pub fn observe(&self) -> LeaderWatch {
        LeaderWatch { election: self.clone(), reported: None }
    }
}

/// Reports changes of leadership; see [`Election::observe`].
#[derive(Debug)]
pub struct LeaderWatch {
    election: Election,
    reported: Option<Option<Contender>>,
}

impl LeaderWatch {
    /// The current leader on the first call, then each change; `None` while nobody leads. A term
    /// that begins and ends between two reads is skipped. Cancel safe.
    ///
    /// # Errors
    /// As [`Election::leader`].
    pub async fn next(&mut self) -> Result<Option<Contender>, Error> {
        loop {
            let client = self.election.source.client();
            match self.next_in_session(&client).await {
                Err(error) => self.election.source.recover(&client, error).await?,
                leader => return leader,
            }
        }
    }

    async fn next_in_session(&mut self, client: &Client) -> Result<Option<Contender>, Error> {
        let path = &self.election.path;
        node::sync(client, path).await?;
        loop {
            let mut watcher = client.watcher();
            let names = node::watch_children(client, &watcher, path).await?;
            let leader = first_contender(client, path, &names).await?;
            if self.reported.as_ref() != Some(&leader) {
                self.reported = Some(leader.clone());
                return Ok(leader);
            }
            watch_event(client, &mut watcher).await?;
        }
    }
}
