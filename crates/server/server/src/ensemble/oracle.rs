//! The quorum oracle of a two-voter ensemble: a file that starts with 1 while this server may
//! commit alone. Source: `QuorumOracleMaj.askOracle`.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use config::Quorum;
use peer::Input;
use tracing::{info, warn};
use zab::member;

use crate::pipeline::CoreHandle;
use crate::shared::Shared;

/// How often the file is read.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// How long a 1 stays valid. The file's writer must wait this long before it enables the other
/// server.
const LEASE_MS: i64 = 2000;

/// Polls the oracle for the core until the server stops. It has its own thread, because reading a
/// network file or a device may block.
pub(super) fn spawn_oracle_poller(shared: &Arc<Shared>, core: &CoreHandle) -> io::Result<()> {
    let Quorum::Majority { oracle: Some(path) } = &shared.config.ensemble.membership.quorum else {
        return Ok(());
    };
    let path = path.clone();
    let shared = shared.clone();
    let core = core.clone();
    let work = move || listen(&shared, &core, &path);
    thread::Builder::new().name("oracle".to_owned()).spawn(work).map(drop)
}

fn listen(shared: &Shared, core: &CoreHandle, path: &Path) {
    let mut before = None;
    shared.status.repeat_until_stopped(POLL_INTERVAL, || {
        let asked_ms = shared.clock.monotonic_ms();
        let result = ask(path).map_err(|error| error.to_string());
        let until_ms = if result == Ok(true) { asked_ms + LEASE_MS } else { asked_ms };
        let input = Input::Member(member::Input::Oracle { until_ms });
        core.post(input);
        if before.as_ref() != Some(&result) {
            let path = path.display();
            match &result {
                Ok(true) => info!("Oracle {path} allows this server to commit alone"),
                Ok(false) => info!("Oracle {path} does not allow this server to commit alone"),
                Err(error) => {
                    warn!("Cannot read oracle {path}: {error}. This server may not commit alone")
                }
            }
            before = Some(result);
        }
    });
}

fn ask(path: &Path) -> io::Result<bool> {
    let mut first = [0];
    let count = File::open(path)?.read(&mut first)?;
    Ok(count == 1 && first == *b"1")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_one_at_the_beginning_is_a_yes() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("mastership");
        assert!(ask(&path).is_err());
        for (text, want) in
            [("1\n", true), ("10", true), ("0\n", false), ("", false), (" 1", false)]
        {
            std::fs::write(&path, text).expect("a file");
            assert_eq!(ask(&path).expect("it can be read"), want, "{text:?}");
        }
    }
}
