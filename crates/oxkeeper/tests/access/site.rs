//! A server in a network namespace that the test's thread has entered.

use std::fs::{self, File};
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsFd;
use std::process::{Child, Command};
use std::time::Duration;

use proto::{Acl, Id, perms};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tempfile::TempDir;
use testkit::client::{Client, Hello};
use testkit::http::{self, Answer};
use testkit::poll;

use crate::common::namespaces::Namespaces;

/// Only a failing test waits this long.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The source of connections to 192.0.2.1. Those to 192.0.2.3 come from 192.0.2.4.
pub const REMOTE_ADDRESS: &str = "192.0.2.2";
const NETWORK: &str =
    "ip link set lo up; for n in 1 2 3 4; do ip address add 192.0.2.$n dev lo; done
    ip route replace local 192.0.2.1 dev lo src 192.0.2.2 table local
    ip route replace local 192.0.2.3 dev lo src 192.0.2.4 table local; echo ready; exec cat";
pub const SUPER_DIGEST: &str = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";
const JAAS: &str = r#"Server { org.apache.zookeeper.server.auth.DigestLoginModule required
    user_super="secret" user_alice="pw" user_ops="pw"; };"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setup {
    OpenRoot,
    /// [`Login::Named`] has all permissions on `/`.
    ClosedRoot,
    RequiredSasl,
    /// Access control, under which [`Login::Named`] has all capabilities.
    Roles,
    /// `--from-env`, which has no super user.
    Image,
    ImageWithPassword,
    /// `oxkeeper.admin.openRoot`
    TrustedOpenRoot,
    /// [`Setup::ClosedRoot`] with `oxkeeper.admin.openRoot`.
    TrustedClosedRoot,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Login {
    Anonymous,
    /// The owner of the protected nodes.
    Ordinary,
    Named,
    Super,
    WrongPassword,
    /// A reader of the token of the server that is asked.
    Token,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    Local,
    Remote,
    /// A second remote address.
    Elsewhere,
    /// Behind a proxy on the server's machine.
    Proxy,
}

impl Login {
    pub const ALL: [Login; 6] = [
        Login::Anonymous,
        Login::Ordinary,
        Login::Named,
        Login::Super,
        Login::WrongPassword,
        Login::Token,
    ];

    pub fn credentials(self) -> Option<&'static str> {
        match self {
            Login::Anonymous | Login::Token => None,
            Login::Ordinary => Some("alice:pw"),
            Login::Named => Some("ops:pw"),
            Login::Super => Some("super:secret"),
            Login::WrongPassword => Some("super:wrong"),
        }
    }
}

impl Place {
    pub fn address(self, port: u16) -> SocketAddr {
        let host = match self {
            Place::Local | Place::Proxy => [127, 0, 0, 1],
            Place::Remote => [192, 0, 2, 1],
            Place::Elsewhere => [192, 0, 2, 3],
        };
        (host, port).into()
    }
}

pub struct Site {
    pub setup: Setup,
    /// The first has the usual ports.
    servers: Vec<(Child, TempDir)>,
    _namespaces: Namespaces,
}

impl Site {
    /// `None`, with a note, for a user who may not create namespaces.
    pub fn start(setup: Setup, settings: &[&str]) -> Option<Self> {
        Self::start_all(setup, &[settings])
    }

    /// An ensemble whose second member has these settings, the client port 2182 and no admin port.
    pub fn start_pair(setup: Setup, of_second: &[&str]) -> Option<Self> {
        let list = [
            "initLimit=10",
            "syncLimit=5",
            "server.1=127.0.0.1:2881:3881",
            "server.2=127.0.0.1:2882:3882",
        ];
        let second =
            [&list[..], &["clientPort=2182", "admin.enableServer=false"], of_second].concat();
        Self::start_all(setup, &[&list, &second])
    }

    fn start_all(setup: Setup, of_each: &[&[&str]]) -> Option<Self> {
        let namespaces =
            Namespaces::create(Command::new("unshare").args(["--net", "sh", "-ec", NETWORK]))?;
        let network = File::open(format!("/proc/{}/ns/net", namespaces.pid())).unwrap();
        move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
        let mut site = Site { setup, servers: Vec::new(), _namespaces: namespaces };
        for (id, settings) in (1..).zip(of_each) {
            let folder = tempfile::tempdir().unwrap();
            if of_each.len() > 1 {
                fs::create_dir(folder.path().join("data")).unwrap();
                fs::write(folder.path().join("data/myid"), format!("{id}")).unwrap();
            }
            let log = File::create(folder.path().join("log")).unwrap();
            let mut command = command(setup, settings, &folder);
            command.stdout(log.try_clone().unwrap()).stderr(log);
            site.servers.push((command.spawn().unwrap(), folder));
        }
        site.wait_until("the start", || {
            let address = Place::Local.address(8080);
            TcpStream::connect(address).is_ok() && http::get(address, "/readyz").status == 200
        });
        if matches!(setup, Setup::ClosedRoot | Setup::TrustedClosedRoot) {
            site.close_root();
        }
        if setup == Setup::Roles {
            super::command::as_super(&[
                "role grant vault --path /vault --permissions all",
                "role grant admin --capability all",
                "user add alice --role vault --password-stdin < pw",
                "user add ops --role admin --password-stdin < pw",
                "access enable --yes",
            ]);
        }
        Some(site)
    }

    pub fn kill_first(&mut self) {
        let (server, _) = &mut self.servers[0];
        server.kill().unwrap();
        server.wait().unwrap();
    }

    /// For a server with a `zoo.cfg`.
    pub fn start_first_again(&mut self) {
        let (server, folder) = &mut self.servers[0];
        let log = File::options().append(true).open(folder.path().join("log")).unwrap();
        let mut command = Command::new(testkit::program!());
        command.env_clear().arg("server").arg(folder.path().join("zoo.cfg"));
        *server = command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap();
    }

    /// Lets [`Login::Named`] do everything on `/`, and everybody read it.
    pub fn close_root(&self) {
        let readers = Acl { perms: perms::READ, id: Id::new("world", "anyone") };
        set_acl(&mut self.client(Login::Named, Place::Local), "/", &[own(), readers]);
    }

    pub fn client(&self, login: Login, place: Place) -> Client {
        // It sends no pings while a test runs commands that hash passwords.
        let hello = Hello::with_timeout_ms(600_000);
        let mut client = Client::connect(place.address(2181), &hello).unwrap();
        client.set_timeout(TIMEOUT).unwrap();
        if login == Login::Token {
            client.auth("token", self.token(2181).as_bytes()).unwrap();
        }
        let Some(credentials) = login.credentials() else { return client };
        client.auth("digest", credentials.as_bytes()).unwrap();
        if self.setup == Setup::RequiredSasl && login != Login::WrongPassword {
            let (user, password) = credentials.split_once(':').unwrap();
            assert!(client.log_in(user, password).unwrap().is_in);
        }
        client
    }

    /// `line` is a method and a target.
    pub fn ask(&self, line: &str, login: Login, place: Place) -> Answer {
        self.ask_at(8080, line, login, place)
    }

    pub fn ask_at(&self, port: u16, line: &str, login: Login, place: Place) -> Answer {
        let (method, target) = line.split_once(' ').unwrap();
        let authorization = login.credentials().map(|it| format!("digest {it}"));
        let mut headers = Vec::from_iter(authorization.as_deref().map(|it| ("Authorization", it)));
        headers.extend((place == Place::Proxy).then_some(("X-Forwarded-For", "127.0.0.1")));
        let token = (login == Login::Token).then(|| self.token(port));
        headers.extend(token.as_deref().map(|it| (http::TOKEN, it)));
        http::ask(place.address(port), method, target, &headers, b"")
    }

    /// A connection to the admin port on which these bytes have been sent.
    pub fn send(&self, place: Place, bytes: &str) -> TcpStream {
        let mut socket = TcpStream::connect(place.address(8080)).unwrap();
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        socket.write_all(bytes.as_bytes()).unwrap();
        socket
    }

    /// The token of the server that has this port.
    pub fn token(&self, port: u16) -> String {
        let (_, folder) = &self.servers[usize::from(port % 10 == 2)];
        http::token_in(&folder.path().join("data/version-2"))
    }

    pub fn data_dir(&self) -> std::path::PathBuf {
        let (_, folder) = &self.servers[0];
        folder.path().join("data")
    }

    pub fn log(&self) -> String {
        let (_, folder) = &self.servers[0];
        fs::read_to_string(folder.path().join("log")).unwrap()
    }

    /// Waits for a line that has all these parts.
    #[track_caller]
    pub fn expect_line(&self, parts: &[&str]) {
        let is_wanted = |line: &str| parts.iter().all(|part| line.contains(part));
        self.wait_until(&format!("{parts:?}"), || self.log().lines().any(is_wanted));
    }

    #[track_caller]
    pub fn wait_until(&self, what: &str, condition: impl FnMut() -> bool) {
        assert!(
            poll::holds_within(poll::TIMEOUT, condition),
            "not in time: {what}\n{}",
            self.log()
        );
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        for (server, _) in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}

/// All permissions for the client that sets the ACL.
pub fn own() -> Acl {
    Acl { perms: perms::ALL, id: Id::new("auth", "") }
}

pub fn set_acl(client: &mut Client, path: &str, acl: &[Acl]) {
    let body = testkit::client::request::set_acl(Some(path), Some(acl), -1);
    client.call(proto::OpCode::SetAcl, &body).unwrap();
}

fn command(setup: Setup, settings: &[&str], folder: &TempDir) -> Command {
    let path = |name: &str| folder.path().join(name).display().to_string();
    // These open routes and requests, and close nothing.
    let mut lines = vec![
        "oxkeeper.console=read-write",
        "oxkeeper.console.hosts=test",
        "oxkeeper.clickhouse=true",
        "extendedTypesEnabled=true",
        "pathStats.enabled=true",
        "maxClientCnxns=0",
        "maxSessionTimeout=600000",
        "preAllocSize=64",
    ];
    lines.extend(settings);
    let mut command = Command::new(testkit::program!());
    command.env_clear().arg("server");
    match setup {
        Setup::Image | Setup::ImageWithPassword => {
            command.arg("--from-env").env("ZOO_CFG_EXTRA", lines.join(" "));
            command.envs(["ZOO_DATA_DIR", "ZOO_DATA_LOG_DIR"].map(|name| (name, path("data"))));
            command.env("ZOO_CONF_DIR", path("conf"));
            command.envs(
                (setup == Setup::ImageWithPassword).then_some(("ZOO_SUPER_PASSWORD", "secret")),
            );
            return command;
        }
        Setup::RequiredSasl => {
            fs::write(path("jaas.conf"), JAAS).unwrap();
            command.arg(format!("-Djava.security.auth.login.config={}", path("jaas.conf")));
            lines
                .push("authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
            lines.push("sessionRequireClientSASLAuth=true");
        }
        Setup::TrustedOpenRoot | Setup::TrustedClosedRoot => {
            lines.push("oxkeeper.admin.openRoot=true")
        }
        Setup::OpenRoot | Setup::ClosedRoot | Setup::Roles => {}
    }
    let text = format!(
        "dataDir={}\nclientPort=2181\nadmin.serverAddress=0.0.0.0\n\
         DigestAuthenticationProvider.superDigest={SUPER_DIGEST}\n{}\n",
        path("data"),
        lines.join("\n")
    );
    fs::write(path("zoo.cfg"), text).unwrap();
    command.arg(path("zoo.cfg"));
    command
}
