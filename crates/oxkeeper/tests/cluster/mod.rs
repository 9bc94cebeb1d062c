//! Three or more servers that are configured from the environment.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};
use serde_json::Value;
use tempfile::TempDir;
use testkit::client::{Client, Hello};
use testkit::http::{TOKEN, token_in};
use testkit::process::{free_port, loopback};

use crate::program::{oxkeeper, texts};

pub const SUPER_DIGEST: &str = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
pub const SUPER: &str = "--auth=digest:super:secret";

pub struct Cluster {
    pub folder: TempDir,
    /// Client, quorum, election and admin port of the servers 1 to 5.
    pub ports: Vec<[u16; 4]>,
    running: BTreeMap<usize, Child>,
    is_dynamic: bool,
    settings: &'static str,
}

impl Cluster {
    pub fn start(is_dynamic: bool) -> Self {
        Self::start_with(is_dynamic, "")
    }

    pub fn start_with(is_dynamic: bool, settings: &'static str) -> Self {
        let ports = (0..5).map(|_| [(); 4].map(|()| free_port().unwrap())).collect();
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = Cluster { folder, ports, running: BTreeMap::new(), is_dynamic, settings };
        (1..=3).for_each(|id| cluster.launch(id, 3));
        cluster.settle(1);
        cluster
    }

    pub fn line(&self, id: usize) -> String {
        let [client, quorum, election, _] = self.ports[id - 1];
        format!("server.{id}=127.0.0.1:{quorum}:{election};127.0.0.1:{client}")
    }

    /// A server that is started while this socket exists takes it for systemd's.
    pub fn notify_socket(&self, id: usize) -> PathBuf {
        self.folder.path().join(format!("{id}.notify"))
    }

    /// Starts a pod of a StatefulSet with this many replicas.
    pub fn launch(&mut self, id: usize, replicas: usize) {
        let dir = self.folder.path().join(id.to_string());
        let list: Vec<_> = (1..=replicas).map(|id| self.line(id)).collect();
        let extra = format!(
            "reconfigEnabled={} admin.serverAddress=127.0.0.1 admin.serverPort={} preAllocSize=64 \
             extendedTypesEnabled=true forceSync=no oxkeeper.heartbeatTimeoutMs=0 \
             DigestAuthenticationProvider.superDigest={SUPER_DIGEST} {}",
            self.is_dynamic,
            self.ports[id - 1][3],
            self.settings
        );
        let log = File::options().append(true).create(true).open(dir.with_extension("log"));
        let systemd = Some(self.notify_socket(id)).filter(|path| path.exists());
        let child = oxkeeper(&["server", "--from-env"])
            .envs(["ZOO_DATA_DIR", "ZOO_DATA_LOG_DIR", "ZOO_CONF_DIR"].map(|name| (name, &dir)))
            .envs([("ZOO_SERVERS", list.join(" ")), ("ZOO_CFG_EXTRA", extra)])
            .envs([("HOSTNAME", format!("zk-{}", id - 1)), ("ZOO_SYNC_LIMIT", "10".into())])
            .envs(systemd.map(|path| ("NOTIFY_SOCKET", path)))
            .stdout(log.unwrap())
            .stderr(Stdio::null())
            .spawn();
        self.running.insert(id, child.unwrap());
    }

    pub fn stop(&mut self, id: usize, signal: Signal) {
        let mut child = self.running.remove(&id).unwrap();
        kill_process(Pid::from_child(&child), signal).unwrap();
        child.wait().unwrap();
    }

    pub fn signal(&self, id: usize, signal: Signal) {
        kill_process(Pid::from_child(&self.running[&id]), signal).unwrap();
    }

    /// Returns when all its threads have stopped.
    pub fn pause(&self, id: usize) {
        self.signal(id, Signal::STOP);
        waitpid(Some(Pid::from_child(&self.running[&id])), WaitOptions::UNTRACED).unwrap();
    }

    pub fn log(&self, id: usize) -> String {
        std::fs::read_to_string(self.folder.path().join(format!("{id}.log"))).unwrap_or_default()
    }

    pub fn member(&self, via: usize, arguments: &[&str]) -> (i32, String, String) {
        let admin = format!("--admin=127.0.0.1:{}", self.ports[via - 1][3]);
        texts(&oxkeeper(&["member", &admin]).args(arguments).output().unwrap())
    }

    #[track_caller]
    pub fn json(&self, via: usize, arguments: &[&str]) -> Value {
        let (code, out, err) = self.member(via, &[arguments, &["--json", "--timeout=2m"]].concat());
        assert_eq!(code, 0, "{arguments:?}: {err}");
        serde_json::from_str(&out).unwrap()
    }

    /// The list, once every listed server that runs is ready.
    #[track_caller]
    pub fn settle(&self, via: usize) -> Value {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let (_, out, err) = self.member(via, &["list", "--json"]);
            let list: Value = serde_json::from_str(&out).unwrap_or_default();
            let is_settled = |member: &Value| {
                let id = member["id"].as_u64().unwrap() as usize;
                !self.running.contains_key(&id)
                    || member["lag"] == 0 && self.http(id, "GET /readyz", "").contains("200 OK")
            };
            if list["members"].as_array().is_some_and(|members| members.iter().all(is_settled)) {
                return list;
            }
            assert!(Instant::now() < deadline, "{out}{err}");
            thread::sleep(Duration::from_millis(100));
        }
    }

    pub fn leader(&self, via: usize) -> usize {
        self.settle(via)["leader"].as_u64().unwrap() as usize
    }

    pub fn client(&self, id: usize) -> Client {
        Client::connect(loopback(self.ports[id - 1][0]), &Hello::with_timeout_ms(40_000)).unwrap()
    }

    pub fn http(&self, id: usize, request: &str, body: &str) -> String {
        let (method, path) = request.split_once(' ').unwrap();
        let address = loopback(self.ports[id - 1][3]);
        let token = token_in(&self.folder.path().join(format!("{id}/version-2")));
        testkit::http::ask(address, method, path, &[(TOKEN, &token)], body.as_bytes()).to_string()
    }

    pub fn http_as(&self, id: usize, auth: &str, request: &str, body: &str) -> String {
        let (method, path) = request.split_once(' ').unwrap();
        let address = loopback(self.ports[id - 1][3]);
        testkit::http::ask(address, method, path, &[("Authorization", auth)], body.as_bytes())
            .to_string()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for id in Vec::from_iter(self.running.keys().copied()) {
            self.stop(id, Signal::KILL);
            if thread::panicking() {
                eprintln!("server {id}:\n{}", self.log(id));
            }
        }
    }
}
