//! A command that outlives its certificates.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::{fs, thread};

use ops::admin_port::{Options, parse_url};
use testkit::keys::Keys;
use tls::rustls::{ServerConnection, StreamOwned};
use tls::{Family, Settings};

/// An HTTPS port that requires a client certificate, and answers every request with `true`.
fn serve(keys: &Keys) -> u16 {
    let (own, trust) = (keys.text("server.pem"), keys.text("ca.pem"));
    let value = |name: &str| match name {
        "zookeeper.ssl.keyStore.location" => Some(&*own),
        "zookeeper.ssl.trustStore.location" => Some(&*trust),
        _ => None,
    };
    let config = tls::server_config(&Settings::read(Family::Clients, value).unwrap()).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            let mut stream =
                StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), socket);
            if BufReader::new(&mut stream).lines().map_while(Result::ok).any(|it| it.is_empty()) {
                let response =
                    "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 4\r\n\r\ntrue";
                let _ = stream.write_all(response.as_bytes()).and_then(|()| stream.flush());
            }
        }
    });
    port
}

#[tokio::test]
async fn requests_use_renewed_files_and_survive_broken_ones() {
    let Some(keys) = Keys::for_test("requests_use_renewed_files") else { return };
    let next = Keys::make().unwrap();
    let url = parse_url(&format!("https://127.0.0.1:{}", serve(&next))).unwrap();
    let options = Options {
        cacert: Some(keys.path("ca.pem")),
        cert: Some(keys.path("client.crt")),
        key: Some(keys.path("client.key")),
        ..Options::default()
    };
    let client = options.open(vec![url]).unwrap();
    let works = async || client.get_json::<bool>("/", &[]).await.is_ok();
    assert!(!works().await);
    for file in ["ca.pem", "client.crt", "client.key"] {
        fs::copy(next.path(file), keys.path(file)).unwrap();
    }
    assert!(works().await);
    // The key is renewed before its certificate.
    next.issue("client", "/CN=later", &[]).unwrap();
    fs::copy(next.path("client.key"), keys.path("client.key")).unwrap();
    assert!(works().await);
}
