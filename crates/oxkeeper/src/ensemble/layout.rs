use std::fmt::Write as _;
use std::fs;
use std::io;
use std::net::TcpListener;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use super::Ensemble;

/// Ports and directories as in the classic guide: `zoo1.cfg`, `data1`, ports 2181, 2888, 3888 and on.
pub(super) struct Layout {
    dir: PathBuf,
    count: u16,
    client_port: u16,
    /// Of server 1, 2 and on.
    admin_ports: Vec<u16>,
}

impl Layout {
    /// Writes the configurations. Existing data is kept.
    pub(super) fn write(options: &Ensemble) -> io::Result<Self> {
        let Ensemble { servers, observers, client_port, quorum_port, election_port, .. } = options;
        fs::create_dir_all(&options.dir)?;
        let mut layout = Layout {
            dir: std::path::absolute(&options.dir)?,
            count: servers + observers,
            client_port: *client_port,
            admin_ports: Vec::new(),
        };
        let highest = client_port.max(quorum_port).max(election_port);
        if highest.checked_add(layout.count).is_none() {
            return Err(io::Error::other(format!(
                "port {highest} is too high: each server needs its own port, up to 65535"
            )));
        }
        let (mut list, mut reserved) = (String::new(), Vec::new());
        for id in layout.ids() {
            let role = if id > *servers { ":observer" } else { "" };
            let (quorum, election) = (quorum_port + id - 1, election_port + id - 1);
            for port in [layout.client_port(id), quorum, election] {
                reserved.push(check_port(port)?);
            }
            // With the client ports in the list, `oxkeeper top` finds every server from any one.
            let client = layout.client_port(id);
            let _ = writeln!(
                list,
                "server.{id}=127.0.0.1:{quorum}:{election}{role};127.0.0.1:{client}"
            );
        }
        for id in layout.ids() {
            // Port 8080 is popular, and must not keep the ensemble from starting.
            let wanted = options.admin_port.checked_add(id - 1).filter(|_| options.admin_port != 0);
            let listener = check_port(wanted.unwrap_or(0)).or_else(|_| check_port(0))?;
            layout.admin_ports.push(listener.local_addr()?.port());
            reserved.push(listener);
            layout.write_server(id, &list, id > *servers)?;
        }
        Ok(layout)
    }

    fn write_server(&self, id: u16, list: &str, is_observer: bool) -> io::Result<()> {
        let data = self.dir.join(format!("data{id}"));
        fs::create_dir_all(&data)?;
        fs::write(data.join("myid"), format!("{id}\n"))?;
        let peer_type = if is_observer { "peerType=observer\n" } else { "" };
        let text = format!(
            "# Server {id} of an ensemble on one machine.\n\
             tickTime=2000\ninitLimit=10\nsyncLimit=5\n\
             dataDir={}\nclientPort={}\nclientPortAddress=127.0.0.1\n{peer_type}\
             4lw.commands.whitelist=*\nadmin.serverPort={}\noxkeeper.console=read-write\n{list}",
            // Properties files need backslashes escaped.
            data.display().to_string().replace('\\', "\\\\"),
            self.client_port(id),
            self.admin_ports[usize::from(id - 1)],
        );
        fs::write(self.config(id), text)
    }

    pub(super) fn ids(&self) -> RangeInclusive<u16> {
        1..=self.count
    }

    pub(super) fn client_port(&self, id: u16) -> u16 {
        self.client_port + id - 1
    }

    pub(super) fn config(&self, id: u16) -> PathBuf {
        self.dir.join(format!("zoo{id}.cfg"))
    }

    pub(super) fn log(&self, id: u16) -> PathBuf {
        self.dir.join(format!("server{id}.log"))
    }

    pub(super) fn console_urls(&self) -> String {
        let urls = self.admin_ports.iter().map(|port| format!("http://127.0.0.1:{port}/console/"));
        urls.collect::<Vec<_>>().join(" ")
    }

    pub(super) fn connect_string(&self) -> String {
        let addresses = self.ids().map(|id| format!("127.0.0.1:{}", self.client_port(id)));
        addresses.collect::<Vec<_>>().join(",")
    }
}

/// Checks in advance, because a server would report a port conflict only in its log.
fn check_port(port: u16) -> io::Result<TcpListener> {
    match TcpListener::bind(("127.0.0.1", port)) {
        Ok(listener) => Ok(listener),
        Err(error) => {
            let owner = net::port_owner(port).map(|owner| format!(" by {owner}"));
            Err(io::Error::other(format!(
                "cannot bind port {port} ({error}{}); choose other ports with --client-port, \
                 --quorum-port and --election-port",
                owner.unwrap_or_default()
            )))
        }
    }
}
