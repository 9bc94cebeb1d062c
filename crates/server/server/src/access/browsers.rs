//! Signs browsers in: a link has a code that works once, and is exchanged for a session's secret.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use admin_types::routes::ConsoleLink;
use admin_types::token::random_secret;
use proto::Id;

const LINK_LIFETIME: Duration = Duration::from_secs(10 * 60);
const SESSION_LIFETIME: Duration = Duration::from_secs(12 * 3600);
/// Of links, and of sessions. Only administrators add them; above this, the oldest one ends.
const ENTRIES_MAX: usize = 1000;

/// The links and sessions of this run of the server.
#[derive(Debug, Default)]
pub struct Browsers {
    links: Secrets,
    sessions: Secrets,
}

#[derive(Debug, Default)]
struct Secrets(Mutex<HashMap<String, Entry>>);

#[derive(Debug)]
struct Entry {
    ids: Arc<[Id]>,
    ends: Instant,
}

impl Browsers {
    /// A link that gives a browser these identities. It keeps its own address.
    pub fn link(&self, ids: &[Id], now: Instant) -> io::Result<ConsoleLink> {
        let ids = ids.iter().filter(|id| id.scheme() != "ip").cloned().collect();
        let code = self.links.add(ids, now, LINK_LIFETIME)?;
        // A browser does not send the fragment, so no proxy logs it.
        let target = format!("/console/#sign-in={code}");
        Ok(ConsoleLink { target, expires_in_s: LINK_LIFETIME.as_secs() })
    }

    /// Uses up the code of a link, and returns the secret of a new session.
    pub fn sign_in(&self, code: &str, now: Instant) -> io::Result<Option<String>> {
        let Some(link) = self.links.current(now).remove(code) else { return Ok(None) };
        self.sessions.add(link.ids, now, SESSION_LIFETIME).map(Some)
    }

    /// The identities of the session with this secret.
    pub fn ids(&self, secret: &str, now: Instant) -> Option<Arc<[Id]>> {
        Some(self.sessions.current(now).get(secret)?.ids.clone())
    }
}

impl Secrets {
    fn add(&self, ids: Arc<[Id]>, now: Instant, lifetime: Duration) -> io::Result<String> {
        let secret = random_secret()?;
        let mut entries = self.current(now);
        if entries.len() >= ENTRIES_MAX {
            let oldest = entries.values().map(|entry| entry.ends).min();
            entries.retain(|_, entry| Some(entry.ends) != oldest);
        }
        entries.insert(secret.clone(), Entry { ids, ends: now + lifetime });
        Ok(secret)
    }

    /// The entries that have not ended.
    fn current(&self, now: Instant) -> MutexGuard<'_, HashMap<String, Entry>> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|_, entry| entry.ends > now);
        entries
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::token_id;

    fn code(browsers: &Browsers, now: Instant) -> String {
        let link = browsers.link(&[Id::new("ip", "192.0.2.1"), token_id()], now).unwrap();
        link.target.split_once('=').unwrap().1.to_owned()
    }

    #[test]
    fn a_link_works_once_and_is_no_session() {
        let (browsers, now) = (Browsers::default(), Instant::now());
        let code = code(&browsers, now);
        assert_eq!(browsers.ids(&code, now), None);
        let secret = browsers.sign_in(&code, now).unwrap().unwrap();
        assert_eq!(browsers.ids(&secret, now).as_deref(), Some(&[token_id()][..]));
        assert_eq!(browsers.sign_in(&code, now).unwrap(), None);
        assert_eq!(browsers.sign_in(&secret, now).unwrap(), None);
    }

    #[test]
    fn links_and_sessions_end() {
        let (browsers, now) = (Browsers::default(), Instant::now());
        let secret = browsers.sign_in(&code(&browsers, now), now).unwrap().unwrap();
        assert_eq!(browsers.sign_in(&code(&browsers, now), now + LINK_LIFETIME).unwrap(), None);
        assert!(browsers.ids(&secret, now + LINK_LIFETIME).is_some());
        assert_eq!(browsers.ids(&secret, now + SESSION_LIFETIME), None);
    }
}
