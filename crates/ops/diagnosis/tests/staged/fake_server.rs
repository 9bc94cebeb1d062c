use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;

/// Answers four-letter words until the tests end.
pub struct FakeServer {
    pub port: u16,
}

impl FakeServer {
    pub fn start(responses: &[(&'static str, String)]) -> Self {
        let (listener, port) = listen();
        FakeServer::serve(listener, responses);
        FakeServer { port }
    }

    pub fn serve(listener: TcpListener, responses: &[(&'static str, String)]) {
        let responses: BTreeMap<&str, String> = responses.iter().cloned().collect();
        thread::spawn(move || {
            for mut socket in listener.incoming().flatten() {
                let mut word = [0; 4];
                // A port probe sends nothing.
                if socket.read_exact(&mut word).is_ok() {
                    let word = String::from_utf8_lossy(&word).into_owned();
                    let off =
                        format!("{word} is not executed because it is not in the whitelist.\n");
                    answer(&mut socket, responses.get(word.as_str()).unwrap_or(&off));
                }
            }
        });
    }
}

/// An admin server: the JSON by command, and one date for all.
pub fn start_admin(date: String, responses: &[(&'static str, String)]) -> u16 {
    let (listener, port) = listen();
    let responses: BTreeMap<&str, String> = responses.iter().cloned().collect();
    thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            let mut request = [0; 1024];
            let got = socket.read(&mut request).unwrap_or(0);
            let request = String::from_utf8_lossy(&request[..got]).into_owned();
            let command = request.split([' ', '/']).nth(3).unwrap_or_default();
            let json = responses.get(command).map_or("{}", String::as_str);
            answer(&mut socket, &format!("HTTP/1.1 200 OK\r\nDate: {date}\r\n\r\n{json}"));
        }
    });
    port
}

/// A caller that has gone does not matter.
fn answer(socket: &mut TcpStream, text: &str) {
    let _ = socket.write_all(text.as_bytes());
}

pub fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("an address").port();
    (listener, port)
}

/// The answer of `srvr`.
pub fn srvr(mode: &str, zxid: i64) -> String {
    format!(
        "Zookeeper version: 3.9.5-abc, built on 2026-01-01 00:00 UTC\n\
         Latency min/avg/max: 0/0.1/3\nReceived: 5\nSent: 4\nConnections: 1\nOutstanding: 0\n\
         Zxid: 0x{zxid:x}\nMode: {mode}\nNode count: 5\n"
    )
}

pub const NOT_SERVING: &str = "This ZooKeeper instance is not currently serving requests\n";
