//! The servers, their clock, and the commands as processes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use proto::Zxid;
use serde_json::Value;
use tempfile::TempDir;
use testkit::client::Client;
use testkit::ensemble::{Ensemble, EnsembleOptions};
use testkit::faults::Faults;
use testkit::java::{ServerKind, ox_binary};
use testkit::process::free_port;

use super::Result;
use super::model::Tree;

pub(super) const SERVERS: [u8; 3] = [1, 2, 3];

pub(super) struct Site {
    pub ensemble: Ensemble,
    pub server_host: Faults,
    pub backup_host: Faults,
    admin_ports: [u16; 3],
    folder: TempDir,
}

/// What happens to a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    None,
    KilledAfter(Duration),
    /// It cannot write files of more than this many blocks of 512 bytes.
    DiskFull(usize),
}

#[derive(Debug)]
pub(super) struct Outcome {
    pub is_success: bool,
    pub json: Value,
    pub errors: String,
}

impl Site {
    pub fn start() -> Result<Self> {
        let (server_host, backup_host) = (Faults::new()?, Faults::new()?);
        let admin_ports = [free_port()?, free_port()?, free_port()?];
        let mut options = EnsembleOptions::voters([ServerKind::Ox; 3])
            .property("zookeeper.snapCount", 60)
            .property("zookeeper.preAllocSize", 16)
            .property("zookeeper.admin.enableServer", true)
            // A member that catches up by snapshot loses its history.
            .property("zookeeper.commitLogCount", 100_000)
            .config("maxSessionTimeout", 60_000)
            .config("admin.serverAddress", "127.0.0.1");
        for (name, value) in server_host.variables(None) {
            options = options.env(name, value);
        }
        for (id, port) in SERVERS.into_iter().zip(admin_ports) {
            options = options.config_of(id, "admin.serverPort", port);
        }
        let (ensemble, folder) = (options.start()?, tempfile::tempdir()?);
        Ok(Site { ensemble, server_host, backup_host, admin_ports, folder })
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn client(&self) -> Result<Client> {
        Ok(self.ensemble.client(self.ensemble.wait_for_leader()?)?)
    }

    /// Runs `oxkeeper` with `--json`. The line is split at spaces.
    pub fn run(&self, server: u8, line: &str, fault: Fault) -> Result<Outcome> {
        let blocks =
            if let Fault::DiskFull(it) = fault { it.to_string() } else { "unlimited".into() };
        let mut command = Command::new("sh");
        command.args(["-c", "trap '' XFSZ; ulimit -f $0; exec \"$@\"", &blocks]).arg(ox_binary()?);
        command.args(line.split_whitespace()).arg("--json").current_dir(&self.folder);
        let port = self.admin_ports[usize::from(server) - 1];
        command.env("OXKEEPER_ADMIN", format!("127.0.0.1:{port}")).env("OXKEEPER_AUTH", "ip");
        if line.contains("--path") {
            let servers = self.ensemble.addr(server).to_string();
            command.env("OXKEEPER_SERVERS", servers).env_remove("OXKEEPER_AUTH");
        }
        if line.starts_with("backup --to") {
            command.envs(
                self.backup_host
                    .variables(Some(&self.folder.path().canonicalize()?.join("backup"))),
            );
        }
        command.env("XDG_STATE_HOME", self.path("state")).stdin(Stdio::null());
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        if let Fault::KilledAfter(delay) = fault {
            sleep(delay);
            child.kill()?;
        }
        let output = child.wait_with_output()?;
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        if output.status.code().is_some_and(|code| code > 2) {
            return Err(format!("{line}: {}: {errors}", output.status).into());
        }
        let json = serde_json::from_slice(&output.stdout).unwrap_or_default();
        Ok(Outcome { is_success: output.status.success(), json, errors })
    }

    /// The first and last zxid of each range of the backup.
    pub fn restorable(&self) -> Result<Vec<(Zxid, Zxid)>> {
        let listed = self.run(1, "backup list backup", Fault::None)?;
        let ends = |it: &Value| zxid_in(&it["first_zxid"]).zip(zxid_in(&it["last_zxid"]));
        let ranges = listed.json["ranges"].as_array().into_iter().flatten().map(ends);
        ranges.collect::<Option<_>>().ok_or_else(|| format!("unreadable list: {listed:?}").into())
    }

    pub fn live_tree(&self) -> Result<Tree> {
        let mut client = self.client()?;
        let nodes = crate::dump::tree(&mut client)?.into_iter();
        client.close_session()?;
        let own = nodes.filter(|(path, _)| path.starts_with("/m"));
        Ok(own.map(|(path, node)| (path, node.data.unwrap_or_default())).collect())
    }
}

pub(super) fn zxid_in(json: &Value) -> Option<Zxid> {
    i64::from_str_radix(json.as_str()?.strip_prefix("0x")?, 16).ok().map(Zxid)
}

/// The files of a folder, sorted.
pub(super) fn files_in(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        files.extend(Some(entry?.path()).filter(|path| path.is_file()));
    }
    files.sort();
    Ok(files)
}
