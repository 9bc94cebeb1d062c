//! `ControllerService`: the effect of each fault injection command on a client.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use proto::OpCode;
use tempfile::TempDir;
use testkit::client::{Client, Hello, request};
use testkit::ensemble::{Mode, status};
use testkit::poll::holds_within;
use testkit::process::free_port;

struct Controlled {
    child: Child,
    clients: SocketAddr,
    commands: SocketAddr,
    _folder: TempDir,
}

impl Controlled {
    fn start() -> Self {
        Controlled::start_as(1, "")
    }

    /// A server with this `myid` and more lines in its configuration.
    fn start_as(my_id: u8, lines: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("zoo.cfg");
        let data = folder.path().join("data");
        let text =
            format!("dataDir={}\nclientPort=0\nadmin.enableServer=false\n{lines}", data.display());
        std::fs::write(&file, text).unwrap();
        std::fs::create_dir(&data).unwrap();
        std::fs::write(data.join("myid"), my_id.to_string()).unwrap();
        let mut child = Command::new(testkit::program!())
            .args(["-Dzookeeper.controllerPort=0", "-Dzookeeper.clientPortAddress=0"])
            .arg("org.apache.zookeeper.server.controller.ControllerService")
            .arg(file)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let line = lines.find(|line| line.contains("commands on ")).expect("it starts");
        // It may write as long as it runs.
        std::thread::spawn(move || lines.for_each(drop));
        let (start, commands) = line.split_once(", commands on ").unwrap();
        let clients = start.rsplit(' ').next().unwrap().parse().unwrap();
        Controlled { child, clients, commands: commands.parse().unwrap(), _folder: folder }
    }

    /// The status and the body.
    fn command(&self, path: &str) -> (u16, String) {
        let answer = testkit::http::get(self.commands, &format!("/command/{path}"));
        (answer.status, answer.text().to_owned())
    }

    #[track_caller]
    fn execute(&self, path: &str) {
        assert_eq!(self.command(path), (200, format!("command/{path}\n")));
    }
}

impl Drop for Controlled {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn each_command_injects_its_fault() {
    let mut server = Controlled::start();
    server.execute("PING");
    assert_eq!(server.command("nothing").0, 400);
    let connect = || Client::connect(server.clients, &Hello::default());
    let mut client = connect().unwrap();
    client.create("/a", b"1", 1).unwrap();

    server.execute("FAILREQUESTS/1");
    let refused = client.exists("/a", false).unwrap_err();
    assert_eq!(refused.code(), Some(proto::ErrorCode::ApiError));
    assert!(client.exists("/a", false).unwrap().is_some());

    server.execute("ADDDELAY/300");
    let asked = Instant::now();
    client.exists("/a", false).unwrap();
    assert!(asked.elapsed() >= Duration::from_millis(300));
    server.execute("RESET");

    // The write is applied, but its reply is dropped.
    server.execute("NORESPONSE/1");
    let body = request::set_data(Some("/a"), Some(b"2"), -1);
    client.send(OpCode::SetData, &body).unwrap();
    let read = client.send(OpCode::GetData, &request::path_watch(Some("/a"), false)).unwrap();
    assert_eq!(client.receive_reply().unwrap().header.xid, read);
    assert_eq!(client.get_data("/a", false).unwrap().0, b"2");

    server.execute("CLOSECONNECTION");
    client.wait_closed().unwrap();
    let resumed = Hello::resume(client.greeting());
    let mut client = Client::connect(server.clients, &resumed).unwrap();
    assert!(client.exists("/a", false).unwrap().is_some(), "the session lives");

    server.execute(&format!("EXPIRESESSION/{}", client.session_id().0));
    client.wait_closed().unwrap();
    assert_eq!(Client::connect_raw(server.clients, &resumed).unwrap().greeting().timeout_ms, 0);
    assert!(connect().unwrap().exists("/a", false).unwrap().is_none(), "its node is gone");

    server.execute("REJECTCONNECTIONS");
    assert!(connect().is_err());
    server.execute("RESET");
    connect().unwrap();

    server.execute("ELECTNEWLEADER");
    connect().unwrap();
    server.execute("SHUTDOWN");
    assert_eq!(server.child.wait().unwrap().code(), Some(0));
}

#[test]
fn an_ensemble_holds_an_election_on_command() {
    let port = || free_port().unwrap();
    let line = |id| format!("server.{id}=127.0.0.1:{}:{}\n", port(), port());
    let lines = format!("initLimit=10\nsyncLimit=5\n{}{}{}", line(1), line(2), line(3));
    let servers = [1, 2, 3].map(|id| Controlled::start_as(id, &lines));
    let (leader, epoch) = leader_after(&servers, 0);
    servers[leader].execute("ELECTNEWLEADER");
    // The former leader may win again, if it is back before the others have decided.
    leader_after(&servers, epoch);
}

/// Waits until one of them leads an epoch after `former`. Returns it and that epoch.
fn leader_after(servers: &[Controlled], former: u32) -> (usize, u32) {
    let led_epoch = |(at, server): (usize, &Controlled)| {
        status(server.clients).filter(|mode| *mode == Mode::Leader)?;
        // Only a transaction shows the epoch.
        let mut client = Client::connect(server.clients, &Hello::default()).ok()?;
        let epoch = client.ping().ok()?.epoch();
        (epoch > former).then_some((at, epoch))
    };
    let mut found = None;
    let has_leader = holds_within(Duration::from_secs(30), || {
        found = servers.iter().enumerate().find_map(led_epoch);
        found.is_some()
    });
    assert!(has_leader, "no server leads an epoch after {former}");
    found.unwrap()
}

#[test]
fn a_missing_configuration_prints_the_usage() {
    let start = |flags: &[&str]| {
        let mut command = Command::new(testkit::program!());
        let class = "org.apache.zookeeper.server.controller.ControllerService";
        let output = command.args(flags).args([class, "/no/such.cfg"]).output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    };
    let (code, text) = start(&[]);
    assert_eq!(code, Some(1));
    assert!(text.ends_with("Usage: TestControllerMain controller-port configfile\n"), "{text}");
}
