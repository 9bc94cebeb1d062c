//! The thread that answers four-letter words, with the short answers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use admin_types::members::Standing;
use storage::directory_size;
use storage::vfs::OsVfs;

use super::{configuration, connections, monitor, sessions, watches};
use crate::clients::{ConnInfo, FourLetterRequest, Word};
use crate::control::ServerHandle;
use crate::control::monitoring::counters::Counters;
use crate::observe::java_format;
use crate::status::Mode;

const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests";

impl ServerHandle {
    /// The answers that a diagnosis reads, by word, whatever the whitelist allows. It blocks.
    pub fn state_words(self: &Arc<Self>) -> BTreeMap<String, String> {
        let words = FourLetterThread::new(self.clone());
        let mut answers = BTreeMap::from([("srvr".to_owned(), words.detailed_state(false))]);
        if self.status().is_serving() {
            let answer = |word: Word| (word.name().to_owned(), words.answer_serving(word, false));
            answers.extend([Word::Mntr, Word::Conf, Word::Hash].map(answer));
        }
        answers
    }
}

/// The thread that answers four-letter words.
pub(crate) struct FourLetterThread {
    server: Arc<ServerHandle>,
}

impl FourLetterThread {
    pub(crate) fn new(server: Arc<ServerHandle>) -> Self {
        FourLetterThread { server }
    }

    /// Runs for the life of the process.
    pub(crate) fn run(self) {
        self.server.serve_four_letter(|request| self.answer(request));
    }

    fn answer(&self, request: &FourLetterRequest) -> String {
        let word = request.word;
        if !request.is_allowed {
            return format!(
                "{} is not executed because it is not in the whitelist.\n",
                word.name()
            );
        }
        if let (Word::Srvr, Some(argument)) = (word, request.argument)
            && let Some(figures) =
                self.server.figures().answer(argument, self.server.clock().monotonic_ms())
        {
            return figures;
        }
        match word {
            Word::Srvr if request.argument == Some(i64::from_be_bytes(*net::Ports::ARGUMENT)) => {
                self.server.ports_line(request.is_same_machine)
            }
            Word::Srvr if request.argument == Some(i64::from_be_bytes(*Standing::ARGUMENT)) => {
                self.detailed_state(request.is_secure)
            }
            Word::Ruok => "imok".to_owned(),
            Word::Gtmk => self.server.trace_mask().to_string(),
            Word::Stmk => self.set_trace_mask(request.argument),
            Word::Envi => self.environment(),
            Word::Isro if !self.server.status().is_serving() => "null".to_owned(),
            Word::Hash if !self.server.status().is_serving() => NOT_SERVING.to_owned(),
            _ if !self.server.status().is_serving() => format!("{NOT_SERVING}\n"),
            _ => self.answer_serving(word, request.is_secure),
        }
    }

    /// A server that does not serve still tells its standing.
    fn detailed_state(&self, is_secure: bool) -> String {
        let plain = if self.server.status().is_serving() {
            self.answer_serving(Word::Srvr, is_secure) + &Counters::read(&self.server).line()
        } else {
            format!("{NOT_SERVING}\n")
        };
        plain + &self.server.standing().line()
    }

    fn answer_serving(&self, word: Word, is_secure: bool) -> String {
        match word {
            Word::Conf => configuration::text(&self.server),
            Word::Cons => connections::full(&self.connections(is_secure)),
            Word::Crst => self.reset_connections(is_secure),
            Word::Dirs => self.dirs(),
            Word::Dump => sessions::text(&self.server),
            Word::Hash => self.hash(),
            Word::Isro if self.server.status().is_read_only() => "ro".to_owned(),
            Word::Isro => "rw".to_owned(),
            Word::Mntr => monitor::text(&self.server),
            Word::Srst => self.reset_server(),
            Word::Srvr => format!("{}{}", self.version_line(), self.server_stats()),
            Word::Stat => {
                let clients = connections::brief(&self.connections(is_secure));
                format!("{}{clients}{}", self.version_line(), self.server_stats())
            }
            Word::Wchs => watches::summary(&self.server),
            Word::Wchc => watches::by_session(&self.server, &self.server.connections()),
            Word::Wchp => watches::by_path(&self.server, &self.server.connections()),
            // Handled by `answer`, or never forwarded to this thread.
            Word::Ruok | Word::Gtmk | Word::Stmk | Word::Envi | Word::TelnetClose => String::new(),
        }
    }

    fn version_line(&self) -> String {
        let mode = if self.server.status().is_read_only() {
            "READ-ONLY mode; serving only read-only clients\n"
        } else {
            ""
        };
        format!("Zookeeper version: {}\n{mode}", self.server.version().full())
    }

    /// The second half of `srvr` and `stat`.
    fn server_stats(&self) -> String {
        let stats = self.server.stats();
        let (zxid, nodes) = {
            let tree = self.server.tree();
            (tree.last_processed(), tree.node_count())
        };
        let mode = self.server.status().mode();
        let proposals = match mode {
            Mode::Leader => {
                let sizes = &self.server.metrics().proposal_sizes;
                let last = sizes.last();
                let min = sizes.min();
                let max = sizes.max();
                format!("Proposal sizes last/min/max: {last}/{min}/{max}\n")
            }
            _ => String::new(),
        };
        format!(
            "Latency min/avg/max: {}/{}/{}\nReceived: {}\nSent: {}\nConnections: {}\n\
             Outstanding: {}\nZxid: {zxid}\nMode: {}\nNode count: {nodes}\n{proposals}",
            stats.latency.min(),
            java_format::double(stats.latency.average()),
            stats.latency.max(),
            stats.packets_received.load(Relaxed),
            stats.packets_sent.load(Relaxed),
            self.server.connection_count(),
            stats.in_process.load(Relaxed).max(0),
            mode.name(),
        )
    }

    fn environment(&self) -> String {
        let line = |(key, value)| format!("{key}={value}\n");
        let lines: String = self.server.environment().into_iter().map(line).collect();
        format!("Environment:\n{lines}")
    }

    fn dirs(&self) -> String {
        format!(
            "datadir_size: {}\nlogdir_size: {}\n",
            directory_size(&OsVfs, self.server.snap_dir()),
            directory_size(&OsVfs, self.server.log_dir())
        )
    }

    fn hash(&self) -> String {
        let line = |digest: tree::ZxidDigest| format!("{:x}: {}\n", digest.zxid.0, digest.digest);
        self.server.tree().digest_log().map(line).collect()
    }

    fn set_trace_mask(&self, mask: Option<i64>) -> String {
        // Without its eight-byte argument Java fails and closes the connection.
        let Some(mask) = mask else { return String::new() };
        self.server.set_trace_mask(mask);
        mask.to_string()
    }

    fn connections(&self, is_secure: bool) -> Vec<ConnInfo> {
        let mut connections = self.server.connections();
        connections.retain(|info| info.is_secure == is_secure);
        connections
    }

    fn reset_connections(&self, is_secure: bool) -> String {
        self.server.reset_connections(Some(is_secure));
        "Connection stats reset.\n".to_owned()
    }

    fn reset_server(&self) -> String {
        self.server.reset_server();
        self.server.metrics().proposal_sizes.reset();
        "Server stats reset.\n".to_owned()
    }
}
