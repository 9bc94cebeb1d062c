use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use config::Membership;
use proto::Zxid;

use super::admin::AdminView;
use super::reach::{self, Reach};
use super::seal::{Keys, Seal};
use crate::shell::quote;

/// What is asked, `srvr` first: it is never switched off. None of them changes anything or costs
/// more than a few numbers.
pub(super) const WORDS: [&str; 6] = ["srvr", "mntr", "conf", "hash", "wchs", "envi"];
const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";
const NOT_ALLOWED: &str = "is not executed because it is not in the whitelist";

/// A server, asked over its client port and its admin port.
#[derive(Debug)]
pub struct Server {
    /// Name or address.
    pub host: String,
    /// The same text for all names of its machine.
    pub machine: Option<String>,
    /// Its client port.
    pub port: u16,
    /// Whether somebody asked for this very server; else its port is a guess.
    pub is_named: bool,
    /// Whether the client port can be reached.
    pub reach: Reach,
    /// What the port shows of itself when it speaks TLS instead of plain text.
    pub seal: Option<Seal>,
    /// The answers by word; what is not answered is missing.
    pub answers: BTreeMap<&'static str, String>,
    /// Whether the server list comes from the admin server: addresses instead of names, and as
    /// this machine resolves them.
    pub has_resolved_list: bool,
    /// How far its clock is ahead of ours, by its admin server; good to about a second.
    pub clock_ahead_ms: Option<i64>,
}

impl Server {
    pub(super) fn ask(
        host: &str,
        port: u16,
        is_named: bool,
        patience: Duration,
        keys: &Keys,
        words: &[&'static str],
    ) -> Self {
        let reach = Reach::of(host, port, patience);
        let mut server =
            Server { reach, machine: reach::machine(host), ..Server::silent(host, port, is_named) };
        if server.reach != Reach::Open {
            return server;
        }
        let plain = |word: &str| net::ask_word(host, port, word, patience).map_err(drop);
        let asked = Instant::now();
        server.ask_all(words, plain);
        // Who speaks TLS hangs up at once on hearing plain text.
        if !server.is_zookeeper()
            && asked.elapsed() < patience
            && let Some(mut seal) = Seal::look(host, port, patience)
        {
            server.answers.clear();
            server.ask_all(words, |word| {
                keys.ask(host, port, word, patience).map_err(|why| seal.refusal = Some(why))
            });
            server.seal = Some(seal);
        }
        server
    }

    fn ask_all(&mut self, words: &[&'static str], mut ask: impl FnMut(&str) -> Result<String, ()>) {
        for &word in words {
            match ask(word) {
                // What is no ZooKeeper server, or cannot be understood, need not be asked more.
                Ok(answer) if word == "srvr" && answer.is_empty() => break,
                Ok(answer) if !answer.contains(NOT_ALLOWED) => {
                    self.answers.insert(word, answer);
                }
                Ok(_) => {}
                // What hangs once hangs again.
                Err(()) => break,
            }
        }
    }

    /// A server that has said nothing.
    pub(super) fn silent(host: &str, port: u16, is_named: bool) -> Self {
        Server {
            host: host.to_owned(),
            machine: None,
            port,
            is_named,
            reach: Reach::Silent,
            seal: None,
            answers: BTreeMap::new(),
            has_resolved_list: false,
            clock_ahead_ms: None,
        }
    }

    /// Adds what the admin server of its host tells: the time, and what no word has answered.
    pub(super) fn add(&mut self, view: &AdminView) {
        self.clock_ahead_ms = view.clock_ahead_ms;
        if view.client_port == Some(self.port) {
            self.has_resolved_list = !self.answers.contains_key("conf");
            for (word, answer) in &view.answers {
                self.answers.entry(word).or_insert_with(|| answer.clone());
            }
        }
    }

    /// `host:port`.
    pub fn address(&self) -> String {
        match self.host.contains(':') {
            true => format!("[{}]:{}", self.host, self.port),
            false => format!("{}:{}", self.host, self.port),
        }
    }

    /// The arguments of `oxkeeper` that ask it again.
    pub fn ask_command(&self, word: &str) -> String {
        let secure = if self.seal.is_some() { " true" } else { "" };
        format!("4lw {} {} {word}{secure}", quote(&self.host), self.port)
    }

    /// Whether it speaks TLS and does not talk to us: nobody can say how it is.
    pub fn is_sealed(&self) -> bool {
        self.seal.as_ref().is_some_and(|seal| seal.refusal.is_some())
    }

    /// Whether it answers as a ZooKeeper server does.
    pub fn is_zookeeper(&self) -> bool {
        self.is_serving() || self.answers.get("srvr").is_some_and(|text| text.contains(NOT_SERVING))
    }

    /// Whether it is this program rather than Apache's.
    pub(super) fn is_oxkeeper(&self) -> bool {
        self.line("Zookeeper version: ").is_some_and(|version| version.contains("oxkeeper"))
    }

    /// Whether it serves clients.
    pub fn is_serving(&self) -> bool {
        self.mode().is_some()
    }

    /// `leader`, `follower`, `observer`, `standalone` or `read-only`.
    pub fn mode(&self) -> Option<&str> {
        self.line("Mode: ")
    }

    /// The last transaction it has applied.
    pub fn zxid(&self) -> Option<Zxid> {
        let text = self.line("Zxid: ")?.strip_prefix("0x")?;
        i64::from_str_radix(text, 16).ok().map(Zxid)
    }

    /// The release, such as `3.9.5`.
    pub fn release(&self) -> Option<&str> {
        let version = self.line("Zookeeper version: ")?;
        version.split(['-', ',', ' ']).next()
    }

    /// A number of `mntr`, by its name without `zk_`.
    pub fn metric(&self, name: &str) -> Option<f64> {
        let mut lines = self.answers.get("mntr")?.lines();
        lines.find_map(|line| {
            let (key, value) = line.split_once(char::is_whitespace)?;
            (key.strip_prefix("zk_")? == name).then(|| value.trim().parse().ok())?
        })
    }

    /// A line of `conf`.
    pub fn setting(&self, key: &str) -> Option<&str> {
        let mut lines = self.answers.get("conf")?.lines();
        lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).map(str::trim)
    }

    /// The list of servers as it knows it.
    pub fn list(&self) -> Option<Membership> {
        let list = config::read_members(self.answers.get("conf")?.as_bytes()).ok()?;
        (!list.members.is_empty()).then_some(list)
    }

    /// The digests of its tree by zxid.
    pub fn digests(&self) -> BTreeMap<i64, i64> {
        let lines = self.answers.get("hash").map(|text| text.lines()).into_iter().flatten();
        let digest = |line: &str| {
            let (zxid, digest) = line.split_once(": ")?;
            Some((i64::from_str_radix(zxid, 16).ok()?, digest.trim().parse().ok()?))
        };
        lines.filter_map(digest).collect()
    }

    fn line(&self, start: &str) -> Option<&str> {
        self.answers.get("srvr")?.lines().find_map(|line| line.strip_prefix(start)).map(str::trim)
    }
}
