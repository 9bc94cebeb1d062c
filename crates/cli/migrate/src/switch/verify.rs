//! Whether a server that was started has caught up.

use std::fs;
use std::process::Child;
use std::time::{Duration, Instant};

use command_line::{Failure, Output};
use net::Srvr;
use tokio::time::sleep;

use super::{POLL_INTERVAL, Settings, Switch};
use crate::process::{Kind, Process};

/// How long a supervisor may take to start a process.
const APPEAR_TIMEOUT: Duration = Duration::from_secs(15);

impl Switch<'_> {
    /// Waits until the server serves with the leader's tree.
    pub(super) async fn verify(
        &self,
        kind: Kind,
        child: &mut Option<Child>,
        timeout: Duration,
    ) -> Result<String, Failure> {
        let name = kind.name();
        let began = Instant::now();
        let mut process = None::<Process>;
        let mut problem = "has not started".to_owned();
        while began.elapsed() < timeout {
            self.require_no_signal(kind)?;
            process = process.or_else(|| self.site.running(kind));
            let has_exited =
                child.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None)));
            let is_missing = process
                .as_ref()
                .map_or(began.elapsed() > APPEAR_TIMEOUT, |process| !process.is_running());
            if has_exited || is_missing {
                return Err(Failure::new(format!(
                    "{name} has exited, or did not start{}",
                    self.last_words(kind, child.take())
                )));
            }
            if self.site.running(kind.other()).is_some() {
                return Err(Failure::new(format!(
                    "something has started {} again; pass the commands of its supervisor",
                    kind.other().name()
                )));
            }
            if let Some(process) = &process {
                self.require_same_settings(process)?;
                match self.state(kind).await {
                    Ok(state) => return Ok(state),
                    Err(why) => problem = why,
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        Err(Failure::new(format!("after {timeout:?}, {name} {problem}")))
    }

    /// The error completes a sentence that begins with the server.
    async fn state(&self, kind: Kind) -> Result<String, String> {
        let (server, port) = self.site.own_port(&self.config).map_err(|failure| failure.message)?;
        let srvr = port.ask(&server, "srvr").await.map_err(|error| error.to_string())?;
        let is_own = Srvr(&srvr).is_oxkeeper();
        let mode = Srvr(&srvr)
            .mode()
            .filter(|mode| *mode != "read-only" && is_own == (kind == Kind::Oxkeeper));
        let mode =
            mode.ok_or("does not serve: it has not loaded its data, or has not joined the others")?;
        if kind == Kind::Java {
            return Ok(format!("serves as {mode}"));
        }
        // A new session is a write, which carries the leader's digest.
        let connection = port
            .open(Output { is_quiet: true, ..self.site.output })
            .map_err(|failure| failure.message)?;
        let opened = connection.run_once(async |_| Ok(())).await;
        if opened.is_err() && connection.source.client().session().id.0 == 0 {
            return Err("opens no session".to_owned());
        }
        match port
            .ask_ports(&server)
            .await
            .map_err(|error| error.to_string())?
            .and_then(|ports| ports.has_equal_digest)
        {
            Some(true) => Ok(format!("serves as {mode} with an equal digest")),
            Some(false) => Err("has another digest than the leader".to_owned()),
            None => Ok(format!("serves as {mode}; there was no digest to compare")),
        }
    }

    /// A supervisor's unit may lack flags, or name another `zoo.cfg`.
    fn require_same_settings(&self, process: &Process) -> Result<(), Failure> {
        if process.kind != self.wanted || !self.site.is_unfinished() {
            return Ok(());
        }
        // A process that is exiting has neither.
        let (Some(file), Ok(launch)) = (process.config(), process.launch()) else { return Ok(()) };
        let Some(lost) = self.settings().lost_in(&Settings::of(&file, &launch)) else {
            return Ok(());
        };
        Err(Failure::new(format!(
            "{} was started without {lost} as {} had them; correct {} or its SERVER_JVMFLAGS",
            process.kind.name(),
            process.kind.other().name(),
            file.display()
        )))
    }

    /// Why a server has exited, as far as it has said so.
    fn last_words(&self, kind: Kind, child: Option<Child>) -> String {
        let Some(child) = child else { return "; see its log".to_owned() };
        let said = child.wait_with_output().map(|done| done.stderr).unwrap_or_default();
        let output = self.oxkeeper.output.as_deref().unwrap_or(&self.site.data_dir);
        let log = fs::metadata(output)
            .is_ok_and(|metadata| metadata.len() < 16 << 20)
            .then(|| fs::read(output).unwrap_or_default());
        let text = String::from_utf8_lossy(
            &[log.filter(|_| kind == Kind::Oxkeeper).unwrap_or_default(), said].concat(),
        )
        .into_owned();
        let line = text
            .lines()
            .rev()
            .take(5)
            .find_map(|line| line.strip_prefix("oxkeeper")?.split_once(": "));
        format!(
            "{} (see {})",
            line.map(|(_, why)| format!(": {why}")).unwrap_or_default(),
            output.display()
        )
    }
}
