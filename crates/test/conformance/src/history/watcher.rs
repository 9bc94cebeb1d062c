use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use proto::{OpCode, Zxid};

use super::{NODES, Node, node, path};
use testkit::client::{Client, Error, Hello, Packet, request};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
const RETRY_PAUSE: Duration = Duration::from_millis(30);

/// What arrives on a connection, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Seen {
    /// A read answered at this zxid; it set a watch if `armed` names a node.
    Reply {
        /// The zxid in its header.
        zxid: Zxid,
        /// The node that is watched from now on.
        armed: Option<Node>,
    },
    /// A watch fired.
    Event {
        /// The zxid in its header.
        zxid: Zxid,
        /// The node.
        node: Node,
    },
}

/// A client that watches every node and reads them all the time.
#[derive(Debug)]
pub struct Watcher {
    servers: Vec<SocketAddr>,
    server: usize,
    timeout_ms: i32,
    /// One list per connection; the watches of an earlier one are gone.
    pub connections: Vec<Vec<Seen>>,
}

impl Watcher {
    /// Begins at the server with this number.
    pub fn new(servers: &[SocketAddr], server: usize, timeout_ms: i32) -> Self {
        Watcher { servers: servers.to_vec(), server, timeout_ms, connections: Vec::new() }
    }

    /// Watches until it is told to stop.
    pub fn run(&mut self, stop: &AtomicBool) {
        while !stop.load(Ordering::Relaxed) {
            // However a connection ends, the watcher fails over to the next server.
            let _ = self.watch(stop);
            self.server += 1;
            thread::sleep(RETRY_PAUSE);
        }
    }

    fn watch(&mut self, stop: &AtomicBool) -> Result<(), Error> {
        let server = self.servers[self.server % self.servers.len()];
        let hello = Hello::with_timeout_ms(self.timeout_ms);
        let mut line = Client::connect_within(server, &hello, ANSWER_TIMEOUT)?;
        if line.greeting().timeout_ms <= 0 {
            return Err(Error::SessionRefused);
        }
        self.connections.push(Vec::new());
        while !stop.load(Ordering::Relaxed) {
            let bodies: Vec<_> =
                (0..NODES).map(|node| request::path_watch(Some(&path(node)), true)).collect();
            line.send_all(bodies.iter().map(|body| (OpCode::GetData, body.as_slice())))?;
            let mut asked = 0..NODES;
            while !asked.is_empty() {
                let seen = match line.receive()? {
                    Packet::Reply(reply) => {
                        let node = asked.next();
                        // There is no watch on a node that is not there.
                        let armed = node.filter(|_| reply.header.err == 0);
                        Seen::Reply { zxid: reply.header.zxid, armed }
                    }
                    Packet::Event(event) => {
                        let path = event.event.path;
                        let Some(node) = node(&path) else { continue };
                        Seen::Event { zxid: event.zxid, node }
                    }
                };
                self.connections.last_mut().expect("pushed above").push(seen);
            }
        }
        line.close_session()
    }
}
