//! The procedure of docs/guide/tls.md that takes a running ensemble to TLS.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Child;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use client::{ErrorCode, Options};
use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;
use testkit::poll::wait_until;
use testkit::process::{free_port, loopback};
use tls::Family;
use tls::rustls::{ClientConfig, ClientConnection, StreamOwned};

use super::{results, settings};
use crate::program::{oxkeeper, texts};

const ASK_TIMEOUT: Duration = Duration::from_secs(60);
const CLIENT: usize = 0;
const ADMIN: usize = 3;
const METRICS: usize = 4;

struct Cluster {
    folder: TempDir,
    /// Client, quorum, election, admin and metrics port of each server.
    ports: [[u16; 5]; 3],
    running: [Option<Child>; 3],
    tls: Arc<ClientConfig>,
}

impl Cluster {
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        results(folder.path(), "init --hosts 127.0.0.1 certs");
        let tls = settings(Family::Clients, &folder.path().join("certs/client"));
        let tls = tls::client_config(&tls).unwrap();
        let ports = [(); 3].map(|()| [(); 5].map(|()| free_port().unwrap()));
        let mut cluster = Cluster { folder, ports, running: [None, None, None], tls };
        (0..3).for_each(|at| cluster.launch(at, ""));
        (0..3).for_each(|at| cluster.wait_until_serving(at, false));
        cluster
    }

    fn launch(&mut self, at: usize, lines: &str) {
        let dir = self.folder.path().join(at.to_string());
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("myid"), (at + 1).to_string()).unwrap();
        let [client, _, _, admin, metrics] = self.ports[at];
        let mut text = format!(
            "dataDir={at} tickTime=2000 initLimit=10 syncLimit=10 forceSync=no preAllocSize=64 \
             oxkeeper.heartbeatTimeoutMs=0 maxSessionTimeout=120000 clientPort={client} \
             clientPortAddress=127.0.0.1 admin.serverPort={admin} metricsProvider.httpHost=127.0.0.1 \
             metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider \
             metricsProvider.httpPort={metrics} {lines}"
        );
        for (id, [client, quorum, election, ..]) in (1..).zip(self.ports) {
            text += &format!(" server.{id}=127.0.0.1:{quorum}:{election};127.0.0.1:{client}");
        }
        fs::write(dir.join("zoo.cfg"), text.replace(' ', "\n")).unwrap();
        let log = File::options().append(true).create(true).open(dir.join("log")).unwrap();
        let mut command = oxkeeper(&["server", &format!("{at}/zoo.cfg")]);
        command.current_dir(&self.folder).stdout(log.try_clone().unwrap()).stderr(log);
        self.running[at] = Some(command.spawn().unwrap());
    }

    fn stop(&mut self, at: usize, signal: Signal) {
        let Some(mut child) = self.running[at].take() else { return };
        kill_process(Pid::from_child(&child), signal).unwrap();
        child.wait().unwrap();
    }

    /// The answer of a port to a four-letter word, or to another text.
    fn ask(&self, at: usize, port: usize, text: &str, uses_tls: bool) -> String {
        fn exchange(mut stream: impl Read + Write, text: &str) -> String {
            let mut answer = Vec::new();
            // What has arrived counts, also if the port then resets the connection.
            let _ =
                stream.write_all(text.as_bytes()).and_then(|()| stream.read_to_end(&mut answer));
            String::from_utf8_lossy(&answer).into_owned()
        }
        let address = loopback(self.ports[at][port]);
        let Ok(socket) = TcpStream::connect(address) else { return String::new() };
        socket.set_read_timeout(Some(ASK_TIMEOUT)).unwrap();
        if !uses_tls {
            return exchange(socket, text);
        }
        let session = ClientConnection::new(self.tls.clone(), address.ip().into()).unwrap();
        exchange(StreamOwned::new(session, socket), text)
    }

    fn wait_until_serving(&self, at: usize, uses_tls: bool) {
        wait_until("it serves", || self.ask(at, CLIENT, "srvr", uses_tls).contains("Mode: "));
    }

    /// While each server is down, the other two must form a quorum, whatever their settings.
    fn restart_all(&mut self, lines: &str, writer: &Writer) {
        for at in 0..3 {
            self.stop(at, Signal::TERM);
            writer.wait_for_writes();
            self.launch(at, &format!("oxkeeper.tls.dir=certs/127.0.0.1 {lines}"));
            self.wait_until_serving(at, true);
        }
    }

    fn servers(&self) -> String {
        self.ports.map(|ports| format!("127.0.0.1:{}", ports[CLIENT])).join(",")
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for at in 0..3 {
            self.stop(at, Signal::KILL);
            if thread::panicking() {
                let log = fs::read_to_string(self.folder.path().join(format!("{at}/log")));
                eprintln!("server {}:\n{}", at + 1, log.unwrap_or_default());
            }
        }
    }
}

/// One session that creates `/NAME-0`, `/NAME-1` and so on.
struct Writer {
    acknowledged: Arc<AtomicUsize>,
    stops: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl Writer {
    fn start(name: &'static str, servers: String, tls: Option<Arc<ClientConfig>>) -> Self {
        let (acknowledged, stops) =
            (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
        let (count, is_stopped) = (acknowledged.clone(), stops.clone());
        let write = async move {
            let options = Options::new().session_timeout(Duration::from_secs(120));
            let (client, _events) =
                tls.into_iter().fold(options, Options::tls).open(&servers).unwrap();
            while !is_stopped.load(SeqCst) {
                let created = client.create(&format!("/{name}-{}", count.load(SeqCst)), "").await;
                match created.map_err(|error| error.code()) {
                    // The answer to the last attempt was lost.
                    Ok(_) | Err(ErrorCode::NodeExists) => drop(count.fetch_add(1, SeqCst)),
                    Err(code) => assert_eq!(code, ErrorCode::ConnectionLoss),
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        Writer { acknowledged, stops, thread: thread::spawn(move || runtime.block_on(write)) }
    }

    /// The first may have been under way.
    fn wait_for_writes(&self) {
        let before = self.acknowledged.load(SeqCst);
        wait_until("writes go on", || self.acknowledged.load(SeqCst) >= before + 2);
    }

    fn stop(self) -> usize {
        self.stops.store(true, SeqCst);
        self.thread.join().unwrap();
        self.acknowledged.load(SeqCst)
    }
}

#[test]
fn three_rolling_restarts_reach_tls_and_lose_no_write_and_no_session() {
    let mut cluster = Cluster::start();
    let plain = Writer::start("plain", cluster.servers(), None);
    cluster.restart_all("oxkeeper.tls.mode=allow", &plain);
    cluster.restart_all("oxkeeper.tls.mode=prefer", &plain);
    let accepts = |cluster: &Cluster, uses_tls| {
        let get = |path| format!("GET {path} HTTP/1.0\r\n\r\n");
        [
            cluster.ask(0, CLIENT, "srvr", uses_tls).contains("Mode: "),
            cluster.ask(0, ADMIN, &get("/commands/ruok"), uses_tls).contains("200 OK"),
            cluster.ask(0, METRICS, &get("/metrics"), uses_tls).contains("200 OK"),
        ]
    };
    assert_eq!([accepts(&cluster, false), accepts(&cluster, true)], [[true; 3], [true; 3]]);
    let secure = Writer::start("secure", cluster.servers(), Some(cluster.tls.clone()));
    let plain_count = plain.stop();
    cluster.restart_all("", &secure);
    let secure_count = secure.stop();
    assert_eq!([accepts(&cluster, false), accepts(&cluster, true)], [[false; 3], [true; 3]]);

    let admin = format!("--admin=127.0.0.1:{}", cluster.ports[0][ADMIN]);
    let mut list = oxkeeper(&["member", "list", "--tls-dir=certs/client", &admin]);
    wait_until("each member tells its version", || {
        let table = texts(&list.current_dir(&cluster.folder).output().unwrap()).1;
        table.matches("-oxkeeper-").count() == 3
    });

    let mut ls = oxkeeper(&["ls", "/", "--tls-dir=certs/client", "--servers", &cluster.servers()]);
    let mut names = String::new();
    let last = format!("secure-{}\n", secure_count - 1);
    // The server that answers may be behind.
    wait_until("the last write is listed", || {
        names = texts(&ls.current_dir(&cluster.folder).output().unwrap()).1;
        names.contains(&last)
    });
    for (name, count) in [("plain", plain_count), ("secure", secure_count)] {
        assert!((0..count).all(|at| names.contains(&format!("{name}-{at}\n"))), "{names}");
    }
}
