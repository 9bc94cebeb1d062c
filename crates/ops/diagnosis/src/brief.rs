//! The short diagnosis of one server, for `zkServer.sh` and the server's own log: setup and
//! network only, no data files.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use config::SystemProperties;

use crate::checks;
use crate::evidence::{Evidence, Scope};
use crate::finding::Finding;

/// How long an election or a synchronization may take before it is reported.
const SETTLE_TIME: Duration = Duration::from_secs(4);
/// Checks that also fire during an election or on a busy machine.
const TRANSIENT: [&str; 4] = ["no-leader", "cut-off", "not-serving", "server-silent"];
const SETTLE_INTERVAL: Duration = Duration::from_millis(200);

/// What is wrong with one server.
#[derive(Debug, Default)]
pub struct Diagnosis {
    /// Each problem with its cause and its fix.
    pub problems: Vec<Finding>,
    /// Whether a later diagnosis may differ because a member is down or unreachable.
    pub is_degraded: bool,
}

impl Diagnosis {
    /// Examines the server of a configuration. Empty if the file cannot be read, or with
    /// `-Doxkeeper.diagnose=false`.
    pub fn new(config: &Path, properties: &SystemProperties, scope: Scope) -> Self {
        if properties.value("oxkeeper.diagnose").is_some()
            && !properties.is_true("oxkeeper.diagnose")
        {
            return Self::default();
        }
        // The scripts name it as bin/../conf/zoo.cfg.
        let folder = config.parent().and_then(|folder| folder.canonicalize().ok());
        let tidy = folder.zip(config.file_name()).map(|(folder, name)| folder.join(name));
        let config = tidy.as_deref().unwrap_or(config);
        let deadline = Instant::now() + SETTLE_TIME;
        loop {
            let Ok(evidence) = Evidence::of_one_server(config, properties, scope) else {
                return Self::default();
            };
            let mut problems = checks::run(&evidence, checks::SETUP);
            // The server has printed that error itself.
            problems.retain(|found| scope != Scope::FailedStart || found.check != "config-refused");
            let mut is_degraded = false;
            if evidence.has_probed_network {
                let mut network = checks::run(&evidence, checks::NETWORK);
                is_degraded = !network.is_empty();
                network.retain(|found| !found.is_routine);
                let may_pass = |found: &Finding| TRANSIENT.contains(&found.check);
                if evidence.is_own_server_serving() {
                    // Another member that is restarting must not delay this one's status.
                    network.retain(|found| !may_pass(found));
                } else if !network.is_empty()
                    && network.iter().all(may_pass)
                    && Instant::now() < deadline
                {
                    thread::sleep(SETTLE_INTERVAL);
                    continue;
                }
                problems.extend(network);
            }
            problems.retain(|found| !found.is_routine);
            return Diagnosis { problems, is_degraded };
        }
    }
}
