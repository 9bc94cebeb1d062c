use super::Configuration;
use crate::quorum::Quorums;

/// A member's view of the configuration under dynamic reconfiguration.
///
/// ```text
/// version of committed <= version of last seen
/// ```
///
/// A wildcard host in a new list never replaces a host that is known for that server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct View {
    committed: Configuration,
    last_seen: Configuration,
}

impl View {
    /// The view stored in the files. `pending` is what was proposed and may be committed without
    /// this server knowing it.
    pub fn new(committed: Configuration, pending: Option<Configuration>) -> Self {
        let newer = pending.filter(|pending| pending.version() > committed.version());
        let newer = newer.map(|pending| pending.with_known_hosts(&committed));
        View { last_seen: newer.unwrap_or_else(|| committed.clone()), committed }
    }

    /// The committed configuration.
    pub fn committed(&self) -> &Configuration {
        &self.committed
    }

    /// What was proposed last, in force or not.
    pub fn last_seen(&self) -> &Configuration {
        &self.last_seen
    }

    /// The configuration that is proposed and not committed, if any.
    pub fn pending(&self) -> Option<&Configuration> {
        (self.last_seen.version() > self.committed.version()).then_some(&self.last_seen)
    }

    /// The quorums that must agree now.
    pub fn quorums(&self) -> Quorums {
        let committed = self.committed.verifier().clone();
        match self.pending() {
            Some(pending) => Quorums::with_proposed(committed, pending.verifier().clone()),
            None => Quorums::new(committed),
        }
    }

    /// Records a proposed configuration, or the one that a leader has seen last.
    pub fn see(&mut self, proposed: Configuration) {
        let newer = proposed.version() > self.committed.version();
        self.last_seen =
            if newer { self.with_known_hosts(&proposed) } else { self.committed.clone() };
    }

    /// Activates a configuration; returns the previous one, unless this one is known or older.
    pub fn activate(&mut self, configuration: Configuration) -> Option<Configuration> {
        if configuration.version() <= self.committed.version() {
            return None;
        }
        let configuration = self.with_known_hosts(&configuration);
        if configuration.version() >= self.last_seen.version() {
            self.last_seen = configuration.clone();
        }
        Some(std::mem::replace(&mut self.committed, configuration))
    }

    fn with_known_hosts(&self, next: &Configuration) -> Configuration {
        next.with_known_hosts(&self.committed).with_known_hosts(&self.last_seen)
    }
}

#[cfg(test)]
mod tests {
    use proto::ServerId;

    use super::*;
    use crate::ConfigText;

    fn list(lines: &str, version: i64) -> Configuration {
        let text = format!("{}\nversion={version:x}", lines.replace(' ', "\n"));
        Configuration::read(&ConfigText::new(&text)).unwrap()
    }

    #[test]
    fn a_wildcard_never_replaces_a_known_host() {
        let own = list("server.1=0.0.0.0:1:2 server.2=b:1:2 server.3=c:1:2", 0);
        for wildcard in ["0.0.0.0", "[::]", "[0:0:0:0:0:0:0:0]", "0"] {
            let told = list(&format!("server.1=a:1:2 server.2=d:1:2 server.3={wildcard}:1:4"), 7);
            let expected = list("server.1=a:1:2 server.2=d:1:2 server.3=c:1:4", 7);
            assert_eq!(View::new(own.clone(), Some(told.clone())).pending(), Some(&expected));
            let mut view = View::new(own.clone(), None);
            view.see(told.clone());
            assert_eq!(view.pending(), Some(&expected));
            view.activate(told.clone());
            assert_eq!(view.committed(), &expected);
            assert!(own.keeps_leader(ServerId(3), &told));
            assert!(!own.keeps_leader(ServerId(2), &told));
        }
    }
}
