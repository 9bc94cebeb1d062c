//! Asks one server its four-letter words, and reads the answers.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use admin_types::members::Standing;
use config::Membership;
use net::Srvr;
use proto::Zxid;

use super::admin::AdminView;
use super::client_tls::ClientTls;
use super::owner_pid;
use super::reachability::{self, Reach};
use super::tls_probe::TlsProbe;
use crate::shell::quote;
use crate::system;

/// The four-letter words to send. `srvr` is first because it cannot be disabled. All are read-only
/// and cheap.
pub(super) const WORDS: [&str; 6] = ["srvr", "mntr", "conf", "hash", "wchs", "envi"];
/// A Java server closes all connections after each attempt to join, many times a second.
const RETRIES_MAX: usize = 8;
/// The first byte of the record with which a TLS port refuses plain text.
const TLS_ALERT: char = '\u{15}';
const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";
const NOT_ALLOWED: &str = "is not executed because it is not in the whitelist";

/// A server, as probed on its client port and its admin port.
#[derive(Debug)]
pub struct Server {
    /// Whether some words were left out for lack of time.
    pub is_cut_short: bool,
    /// Name or address.
    pub host: String,
    /// A key that is equal for all names of one machine.
    pub machine: Option<String>,
    /// Its client port.
    pub port: u16,
    /// Whether it was named on the command line; otherwise its port is a guess.
    pub is_named: bool,
    /// Whether the client port can be reached.
    pub reach: Reach,
    /// Set if the client port uses TLS.
    pub tls: Option<TlsProbe>,
    /// The responses by four-letter word.
    pub responses: BTreeMap<&'static str, String>,
    /// Whether the server list comes from the admin server: addresses instead of names, and as
    /// this machine resolves them.
    pub has_resolved_list: bool,
    /// How far its clock is ahead of ours, by its admin server; good to about a second.
    pub clock_ahead_ms: Option<i64>,
    /// Why it elects no leader, by the admin server on its host.
    pub wait_reason: Option<String>,
    /// The process that listens on this local port, if that is no ZooKeeper server.
    pub other_program: Option<String>,
    /// Its ports, its process and its ensemble, if it is an Oxkeeper server that serves.
    pub ports: Option<net::Ports>,
    /// The other addresses at which it has answered.
    pub aliases: Vec<String>,
    /// Whether another member has asked it, and this machine has not tried.
    pub is_relayed: bool,
}

impl Server {
    pub(super) fn query(
        host: &str,
        port: u16,
        is_named: bool,
        timeout: Duration,
        client_tls: &ClientTls,
        words: &[&'static str],
    ) -> Self {
        let reach = Reach::of(host, port, timeout);
        let mut server = Server {
            reach,
            machine: reachability::machine(host),
            ..Server::silent(host, port, is_named)
        };
        if server.reach != Reach::Open {
            return server;
        }
        let plain = |word: &str| {
            let answer = net::ask_word(host, port, word, timeout).ok();
            answer.filter(|text| !text.starts_with(TLS_ALERT)).ok_or(())
        };
        let asked = Instant::now();
        let mut is_complete = server.query_all(words, plain);
        // A TLS port closes a plaintext connection at once.
        if !server.is_zookeeper()
            && asked.elapsed() < timeout
            && let Some(mut tls) = TlsProbe::probe(host, port, timeout)
        {
            server.responses.clear();
            let mut is_cut_short = false;
            server.query_all(words, |word| {
                // Each word takes a handshake. Over a slow link, some answers are better than none.
                if word != "srvr" && asked.elapsed() >= 2 * timeout {
                    is_cut_short = true;
                    return Err(());
                }
                client_tls.query(host, port, word, timeout).map_err(|why| tls.refusal = Some(why))
            });
            server.tls = Some(tls);
            server.is_cut_short = is_cut_short;
        }
        for _ in 0..RETRIES_MAX {
            if is_complete || server.tls.is_some() || asked.elapsed() >= timeout {
                break;
            }
            is_complete = server.query_all(words, plain);
        }
        // The short diagnosis asks only `srvr`. Java may reset a connection that has unread bytes.
        if words.len() > 1 && !server.is_java() && asked.elapsed() < 2 * timeout {
            let is_secure = server.tls.is_some();
            server.ask_identity(|argument| {
                let word = format!("srvr{}", String::from_utf8_lossy(argument));
                if is_secure {
                    client_tls.query(host, port, &word, timeout).ok()
                } else {
                    plain(&word).ok()
                }
            });
        }
        if !server.is_zookeeper() && server.is_local() {
            let is_server = |owner: &String| owner_pid(owner).is_none_or(system::is_server);
            server.other_program = net::port_owner(port).filter(|owner| !is_server(owner));
        }
        server
    }

    /// Asks who it is. `ask` sends `srvr` with an argument.
    fn ask_identity(&mut self, ask: impl Fn(&[u8]) -> Option<String>) {
        if !self.is_zookeeper() {
            return;
        }
        // This answer has the id and the role together, so both are of one server behind a balancer.
        if let Some(answer) = ask(Standing::ARGUMENT)
            && let Some(standing) = Standing::parse(&answer)
        {
            self.wait_reason = standing.wait_reason.map(|reason| {
                ops::escape_controls(reason.trim_start_matches("No leader can be elected: "))
            });
            self.responses.insert("srvr", answer);
        }
        if self.is_oxkeeper() {
            self.ports = ask(net::Ports::ARGUMENT).as_deref().and_then(net::Ports::parse);
        }
    }

    /// Its `myid`, if it is a member and tells that.
    pub(crate) fn id(&self) -> Option<i64> {
        let standing = self.responses.get("srvr").and_then(|text| Standing::parse(text));
        let id = standing.map(|standing| standing.id).or_else(|| self.ports.as_ref()?.id);
        let id = id.or_else(|| self.setting("serverId")?.parse().ok());
        // A server that does not report its id shows 0.
        id.filter(|id| *id != 0 && self.mode() != Some("standalone"))
    }

    /// What tells its process from any other. A balancer may have sent that question elsewhere.
    pub(super) fn process(&self) -> Option<&str> {
        let is_its_own = |ports: &&net::Ports| self.id().is_none() || ports.id == self.id();
        Some(&self.ports.as_ref().filter(is_its_own)?.process)
    }

    /// Whether it is known to be Apache's by any of its answers.
    pub fn is_java(&self) -> bool {
        self.is_apache() || self.is_serving() && !self.is_oxkeeper()
    }

    /// Whether it is on this machine.
    pub fn is_local(&self) -> bool {
        self.machine.as_deref() == Some("here")
    }

    /// Sends the words that have no response yet. Returns whether each was answered.
    fn query_all(
        &mut self,
        words: &[&'static str],
        mut query: impl FnMut(&str) -> Result<String, ()>,
    ) -> bool {
        let mut is_complete = true;
        for &word in words {
            if self.responses.contains_key(word) {
                continue;
            }
            match query(word) {
                // This is not a ZooKeeper server, or it uses TLS.
                Ok(answer) if word == "srvr" && answer.is_empty() => return false,
                // A serving server may have no digest to list, or be too old for the word.
                Ok(answer) if answer.is_empty() && self.is_idle() => is_complete = false,
                Ok(answer) if !answer.contains(NOT_ALLOWED) => {
                    self.responses.insert(word, answer);
                }
                Ok(_) => {}
                // After one timeout the other words would time out too.
                Err(()) => return false,
            }
        }
        is_complete
    }

    /// A server that did not respond.
    pub(super) fn silent(host: &str, port: u16, is_named: bool) -> Self {
        Server {
            host: host.to_owned(),
            machine: None,
            port,
            is_named,
            reach: Reach::TimedOut,
            tls: None,
            responses: BTreeMap::new(),
            has_resolved_list: false,
            clock_ahead_ms: None,
            wait_reason: None,
            other_program: None,
            ports: None,
            aliases: Vec::new(),
            is_relayed: false,
            is_cut_short: false,
        }
    }

    /// A server that another member has asked.
    pub(super) fn relayed(host: &str, port: u16) -> Self {
        Server { reach: Reach::Open, is_relayed: true, ..Server::silent(host, port, false) }
    }

    /// Takes the answers that it has given an administrator, which are of one moment and one server.
    pub(super) fn add_words(&mut self, words: &BTreeMap<String, String>) {
        self.responses
            .extend(WORDS.iter().filter_map(|word| Some((*word, words.get(*word)?.clone()))));
        self.has_resolved_list &= !words.contains_key("conf");
        self.is_cut_short = false;
    }

    /// Adds the clock skew and any missing responses from its host's admin server.
    pub(super) fn add(&mut self, view: &AdminView) {
        self.clock_ahead_ms = view.clock_ahead_ms;
        if view.client_port == Some(self.port) {
            self.has_resolved_list = !self.responses.contains_key("conf");
            for (word, answer) in &view.responses {
                self.responses.entry(word).or_insert_with(|| answer.clone());
            }
        }
    }

    /// `host:port`.
    pub fn address(&self) -> String {
        if self.host.contains(':') {
            format!("[{}]:{}", self.host, self.port)
        } else {
            format!("{}:{}", self.host, self.port)
        }
    }

    /// The `oxkeeper` arguments that send it a four-letter word.
    pub fn four_letter_command(&self, word: &str) -> String {
        let secure = if self.tls.is_some() { " true" } else { "" };
        format!("4lw {} {} {word}{secure}", quote(&self.host), self.port)
    }

    /// Whether it uses TLS and could not be queried, so its state is unknown.
    pub fn is_tls_rejected(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.refusal.is_some())
    }

    /// Whether it answers as a ZooKeeper server does.
    pub fn is_zookeeper(&self) -> bool {
        self.is_serving()
            || self.responses.get("srvr").is_some_and(|text| text.contains(NOT_SERVING))
    }

    /// Whether it is this program rather than Apache's.
    pub(super) fn is_oxkeeper(&self) -> bool {
        self.srvr().is_oxkeeper()
    }

    /// Whether it serves clients.
    pub fn is_serving(&self) -> bool {
        self.mode().is_some()
    }

    /// Whether it runs, but serves no client.
    pub(crate) fn is_idle(&self) -> bool {
        self.is_zookeeper() && !self.is_serving()
    }

    /// Whether it is known to be Apache's. Unlike `srvr`, `envi` has the version without a quorum too.
    pub(crate) fn is_apache(&self) -> bool {
        let mut lines = self.responses.get("envi").into_iter().flat_map(|text| text.lines());
        lines.any(|line| line.starts_with("zookeeper.version=") && !line.contains("oxkeeper"))
    }

    /// `leader`, `follower`, `observer`, `standalone` or `read-only`.
    pub fn mode(&self) -> Option<&str> {
        self.srvr().mode()
    }

    /// The last transaction it has applied.
    pub fn zxid(&self) -> Option<Zxid> {
        self.srvr().zxid().map(Zxid)
    }

    /// The release, such as `3.9.5`.
    pub fn release(&self) -> Option<&str> {
        let version = self.srvr().version()?;
        version.split(['-', ',', ' ']).next()
    }

    /// A number of `mntr`, by its name without `zk_`.
    pub fn metric(&self, name: &str) -> Option<f64> {
        let mut lines = self.responses.get("mntr")?.lines();
        lines.find_map(|line| {
            let (key, value) = line.split_once(char::is_whitespace)?;
            (key.strip_prefix("zk_")? == name).then(|| value.trim().parse().ok())?
        })
    }

    /// A line of `conf`.
    pub fn setting(&self, key: &str) -> Option<&str> {
        let mut lines = self.responses.get("conf")?.lines();
        lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).map(str::trim)
    }

    /// The list of servers as it knows it.
    pub fn list(&self) -> Option<Membership> {
        let list = config::read_members(self.responses.get("conf")?.as_bytes()).ok()?;
        (!list.members.is_empty()).then_some(list)
    }

    /// The digests of its tree by zxid.
    pub fn digests(&self) -> BTreeMap<i64, i64> {
        let lines = self.responses.get("hash").map(|text| text.lines()).into_iter().flatten();
        let digest = |line: &str| {
            let (zxid, digest) = line.split_once(": ")?;
            Some((i64::from_str_radix(zxid, 16).ok()?, digest.trim().parse().ok()?))
        };
        lines.filter_map(digest).collect()
    }

    fn srvr(&self) -> Srvr<'_> {
        Srvr(self.responses.get("srvr").map_or("", String::as_str))
    }
}
