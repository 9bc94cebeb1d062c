//! One session. Each of its connections creates a sequential node, with the same xid.

use peer::auth::Rules;
use peer::{ConnId, Connect, Forwarded, Input, IoBatch, IoItem, RequestBatch};
use proto::jute::{Put, Reader};
use proto::{AclList, ConnectResponse, OpCode, ReplyHeader, SessionId, Zxid};

use crate::network::Id;

const XID: i32 = 1;
const PERSISTENT_SEQUENTIAL: i32 = 2;
/// The prefix of the node that each connection creates.
pub const PREFIXES: [&str; 2] = ["/old", "/new"];

#[derive(Debug, Default)]
pub struct Connection {
    pub server: Id,
    pub is_accepted: bool,
    pub is_closed: bool,
    pub has_sent: bool,
    /// The path that was created, or an error code.
    pub replies: Vec<Result<String, i32>>,
}

#[derive(Default)]
pub struct Client {
    pub connections: Vec<Connection>,
    session: SessionId,
    password: [u8; 16],
}

impl Client {
    pub fn has_session(&self) -> bool {
        self.session != SessionId(0)
    }

    pub fn connect(&mut self, server: Id) -> Input {
        let conn = ConnId(self.connections.len() as u64);
        self.connections.push(Connection { server, ..Connection::default() });
        Input::Connect(Connect {
            conn,
            session: self.session,
            password: Some(self.password.into()),
            timeout_ms: 30_000,
            last_zxid_seen: Zxid::ZERO,
            with_read_only: true,
            accepts_read_only: false,
            received_us: 0,
        })
    }

    pub fn create(&mut self, connection: usize) -> Input {
        self.connections[connection].has_sent = true;
        let mut body = Vec::new();
        body.put_string(Some(PREFIXES[connection]));
        body.put_buffer(None);
        AclList::open().encode(&mut body);
        body.put_i32(PERSISTENT_SEQUENTIAL);
        let request = Forwarded {
            conn: ConnId(connection as u64),
            session: self.session,
            xid: XID,
            op: OpCode::Create,
            ids: Rules::initial_ids([127, 0, 0, 1].into()).into(),
            has_read_features: false,
            received_us: 0,
            body: 0..0,
        };
        let mut batch = RequestBatch::default();
        batch.push(request, &body);
        Input::Requests(batch)
    }

    pub fn close_at(&mut self, server: Id) {
        for connection in self.connections.iter_mut().filter(|it| it.server == server) {
            connection.is_closed = true;
        }
    }

    /// Returns what the I/O thread reports back.
    pub fn receive(&mut self, batch: IoBatch) -> Vec<Input> {
        let mut frames = Reader::new(&batch.bytes);
        let mut next_frame = || Reader::new(frames.buffer().unwrap().unwrap());
        let mut closed = Vec::new();
        for item in batch.items {
            match item {
                IoItem::Session { conn, session, .. } => {
                    self.session = session.expect("the session does not expire");
                    self.password = ConnectResponse::decode(&mut next_frame()).unwrap().password;
                    self.connections[conn.0 as usize].is_accepted = true;
                }
                IoItem::Reply { conn, len: 0, .. } | IoItem::Close { conn, .. } => {
                    closed.extend(self.close(conn))
                }
                IoItem::Reply { conn, close, .. } => {
                    let reply = read_reply(next_frame());
                    let connection = &mut self.connections[conn.0 as usize];
                    if !connection.is_closed {
                        connection.replies.push(reply);
                    }
                    if close {
                        closed.extend(self.close(conn));
                    }
                }
                _ => {}
            }
        }
        closed
    }

    fn close(&mut self, conn: ConnId) -> Option<Input> {
        let was_closed = std::mem::replace(&mut self.connections[conn.0 as usize].is_closed, true);
        (!was_closed).then_some(Input::Closed { conn, last_seen_ms: 0 })
    }
}

fn read_reply(mut frame: Reader<'_>) -> Result<String, i32> {
    let header = ReplyHeader::decode(&mut frame).unwrap();
    assert_eq!(header.xid, XID);
    match header.err {
        0 => Ok(frame.string().unwrap().unwrap().into_owned()),
        code => Err(code),
    }
}
