//! The client sessions of the API's callers. Opening one is a write, so they are kept for a while.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use client::{Client, Options, Session, State};
use tokio::time::{sleep, timeout};

use crate::api::error::{Error, Result};
use crate::{Access, MemberPort};

const SESSIONS_MAX: usize = 64;
const IDLE_MAX: Duration = Duration::from_secs(60);
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);
/// How often a connection attempt is checked for a failure.
const CONNECT_POLL: Duration = Duration::from_millis(20);

/// The least recently used first. A session ends when it is neither here nor in use.
#[derive(Default)]
pub(crate) struct Sessions(Arc<Mutex<Pool>>);

#[derive(Default)]
struct Pool {
    entries: Vec<Entry>,
    is_swept: bool,
}

struct Entry {
    caller: Access,
    /// `None` for this server.
    member: Option<String>,
    client: Client,
    used: Instant,
}

impl Sessions {
    /// The caller's session with this server, connected.
    pub async fn local(&self, access: &Access) -> Result<Client> {
        if !access.is_serving() {
            return Err(Error::no_quorum());
        }
        connected(access, self.get(access, None, || open_local(access))?).await
    }

    /// A session with another member's client port, which may still be connecting.
    pub fn remote(
        &self,
        access: &Access,
        member: &MemberPort,
        address: &str,
    ) -> Result<Client, client::Error> {
        // With sslQuorum, the network between the servers is not trusted with a password.
        let may_forward = member.tls.is_some() || !access.config().ensemble.tls.enabled;
        self.get(access, Some(address), || {
            let mut options = options();
            if let Some(tls) = member.tls.clone() {
                options = options.tls(tls);
            }
            let (client, _) = options.open(address)?;
            if let Some(credentials) = access.digest_credentials().filter(|_| may_forward) {
                drop(client.add_auth("digest", credentials));
            }
            Ok(client)
        })
    }

    fn get(
        &self,
        access: &Access,
        member: Option<&str>,
        open: impl FnOnce() -> Result<Client, client::Error>,
    ) -> Result<Client, client::Error> {
        let mut pool = lock(&self.0);
        let is_same = |entry: &Entry| {
            entry.caller.is_same_caller(access) && entry.member.as_deref() == member
        };
        let kept = pool.entries.iter().position(is_same).map(|at| pool.entries.remove(at).client);
        // A new client connects at once, while an old one would wait before its next attempt.
        let is_usable = |client: &Client| match client.state() {
            State::Connecting => member.is_some() || client.trouble().is_none(),
            state => state.is_connected(),
        };
        let client = kept.filter(is_usable).map_or_else(open, Ok)?;
        if pool.entries.len() == SESSIONS_MAX {
            pool.entries.remove(0);
        }
        let caller = access.clone();
        let member = member.map(str::to_owned);
        pool.entries.push(Entry { caller, member, client: client.clone(), used: Instant::now() });
        if !std::mem::replace(&mut pool.is_swept, true) {
            tokio::spawn(sweep(Arc::downgrade(&self.0)));
        }
        Ok(client)
    }
}

/// A session with this server that no other request uses, connected.
pub(crate) async fn unshared(access: &Access) -> Result<Client> {
    connected(access, open_local(access)?).await
}

fn open_local(access: &Access) -> Result<Client, client::Error> {
    let access = access.clone();
    Ok(options().connector(move || access.connect()).open("localhost")?.0)
}

async fn connected(access: &Access, client: Client) -> Result<Client> {
    let mut connected = pin!(client.connected());
    loop {
        if let Ok(result) = timeout(CONNECT_POLL, &mut connected).await {
            return Ok(result.map(|()| client.clone())?);
        }
        if let Some(trouble) = client.trouble() {
            return Err(refusal(access, &trouble));
        }
    }
}

/// At a tenant's limit of connections, this password leaves only the requests for the limits.
fn options() -> Options {
    Options::new()
        .resume(Session { password: admin_types::ADMINISTRATION_PASSWORD, ..Session::default() })
}

fn refusal(access: &Access, trouble: &str) -> Error {
    if !access.is_serving() {
        return Error::no_quorum();
    }
    let cause = trouble.split_once(": ").map_or(trouble, |(_, cause)| cause);
    let text = format!("the server takes no client connection from {}: {cause}", access.address());
    Error::new(StatusCode::TOO_MANY_REQUESTS, text)
}

/// Closes idle sessions, until there is none.
async fn sweep(pool: Weak<Mutex<Pool>>) {
    loop {
        sleep(SWEEP_INTERVAL).await;
        let Some(pool) = pool.upgrade() else { return };
        let mut pool = lock(&pool);
        pool.entries.retain(|entry| entry.used.elapsed() < IDLE_MAX);
        if pool.entries.is_empty() {
            pool.is_swept = false;
            return;
        }
    }
}

fn lock(pool: &Mutex<Pool>) -> MutexGuard<'_, Pool> {
    pool.lock().unwrap_or_else(PoisonError::into_inner)
}
