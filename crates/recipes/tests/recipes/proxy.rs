//! A TCP proxy between one client and a server that injects faults.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

pub const CREATE2: i32 = 15;
pub const DELETE: i32 = 2;
pub const MULTI: i32 = 14;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    None,
    /// The server gets the next request with this opcode, and the connection drops.
    LoseReply(i32),
    /// The connection drops instead of delivering the next request with this opcode.
    LoseRequest(i32),
    /// No request arrives.
    Partition,
}

pub struct Proxy {
    pub address: String,
    fault: Arc<Mutex<Fault>>,
}

impl Proxy {
    pub async fn start(server: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, fault) = (listener.local_addr().unwrap(), Arc::new(Mutex::new(Fault::None)));
        let shared = fault.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(relay(client, server, shared.clone()));
            }
        });
        Proxy { address: address.to_string(), fault }
    }

    pub fn inject(&self, fault: Fault) {
        *self.fault.lock().unwrap() = fault;
    }

    /// Whether a one-time fault has happened.
    pub fn has_fired(&self) -> bool {
        *self.fault.lock().unwrap() == Fault::None
    }
}

async fn relay(
    mut client: TcpStream,
    server: SocketAddr,
    fault: Arc<Mutex<Fault>>,
) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    let ((mut requests, mut to_client), (mut replies, mut to_server)) =
        (client.split(), server.split());
    let upstream = async {
        loop {
            let mut frame = requests.read_u32().await?.to_be_bytes().to_vec();
            frame.resize(4 + u32::from_be_bytes(frame[..].try_into().unwrap()) as usize, 0);
            requests.read_exact(&mut frame[4..]).await?;
            let op = i32::from_be_bytes(frame[8..12].try_into().unwrap());
            let current = *fault.lock().unwrap();
            if current == Fault::LoseReply(op) || current == Fault::LoseRequest(op) {
                *fault.lock().unwrap() = Fault::None;
                return Ok((current == Fault::LoseReply(op)).then_some(frame));
            }
            if current != Fault::Partition {
                to_server.write_all(&frame).await?;
            }
        }
    };
    let last: std::io::Result<Option<Vec<u8>>> = tokio::select! {
        last = upstream => last,
        _ = tokio::io::copy(&mut replies, &mut to_client) => Ok(None),
    };
    if let Some(frame) = last? {
        server.write_all(&frame).await?;
        server.read_u8().await?;
    }
    Ok(())
}
