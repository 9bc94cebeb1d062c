//! Checks of TLS ports.

use std::io::{Read, Write};
use std::sync::Arc;
use std::thread;

use diagnosis::{Report, Target};
use testkit::keys::Keys;
use tls::rustls::{ServerConfig, ServerConnection, StreamOwned};
use tls::{Family, Settings};

use crate::fake_server::{listen, srvr};
use crate::site::Site;

/// Answers `srvr` over TLS, whatever is asked. `settings` are those of a `zoo.cfg`.
pub fn serve(settings: &str) -> u16 {
    let value = |name: &str| {
        let name = name.strip_prefix("zookeeper.")?;
        settings.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='))
    };
    let config: Arc<ServerConfig> =
        tls::server_config(&Settings::read(Family::Clients, value).unwrap()).unwrap();
    let (listener, port) = listen();
    thread::spawn(move || {
        for socket in listener.incoming().flatten() {
            let session = ServerConnection::new(config.clone()).unwrap();
            let mut stream = StreamOwned::new(session, socket);
            let mut word = [0; 4];
            if stream.read_exact(&mut word).is_ok() {
                let _ = stream.write_all(srvr("standalone", 7).as_bytes());
                stream.conn.send_close_notify();
                let _ = stream.flush();
            }
        }
    });
    port
}

const NETTY: &str = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory";

pub fn stores(keys: &Keys) -> String {
    let (key, trust) = (keys.text("server.pem"), keys.text("ca.pem"));
    format!("ssl.keyStore.location={key}\nssl.trustStore.location={trust}\n")
}

#[test]
fn a_tls_port_is_queried_with_the_configured_stores() {
    let Some(keys) = Keys::for_test("a_tls_port_is_queried_with_the_configured_stores") else {
        return;
    };
    let stores = stores(&keys);
    let port = serve(&stores);
    let lines =
        format!("secureClientPort={port}\nsecureClientPortAddress=127.0.0.1\n{NETTY}\n{stores}");
    let evidence = Site::new().config(&lines);
    let [server] = &evidence.servers[..] else { panic!("{:?}", evidence.servers) };
    assert_eq!(server.mode(), Some("standalone"), "{server:?}");
    assert_eq!(server.tls.as_ref().unwrap().owner.as_deref(), Some("CN=server,O=Oxkeeper"));
    assert!(server.four_letter_command("srvr").ends_with("srvr true"));
    let report = Report::new(&evidence);
    let names: Vec<&str> = report.findings.iter().map(|finding| finding.check).collect();
    assert!(!names.contains(&"server-silent") && !names.contains(&"tls-closed"), "{report}");
}

#[test]
fn the_tls_port_is_queried_if_the_plain_port_is_0() {
    let site = Site::new();
    let evidence = site.config(&format!("clientPort=0\nsecureClientPort=1\n{NETTY}\n"));
    assert_eq!(Vec::from_iter(evidence.servers.iter().map(|server| server.port)), [1]);
}

#[test]
fn a_rejecting_tls_port_is_reported_with_its_subject() {
    let Some(keys) = Keys::for_test("a_rejecting_tls_port_is_reported_with_its_subject") else {
        return;
    };
    let port = serve(&stores(&keys));
    let target = Target::Server { host: "127.0.0.1".to_owned(), port };
    let site = Site::new();
    let report = Report::new(&site.diagnose(&[target]));
    let found = |name: &str| report.findings.iter().find(|finding| finding.check == name);
    let tls_rejected = found("tls-closed").unwrap_or_else(|| panic!("{report}"));
    assert!(
        tls_rejected.what.contains("TLS with the certificate of CN=server,O=Oxkeeper"),
        "{report}"
    );
    assert!(tls_rejected.fix.as_ref().unwrap().contains("CLIENT_JVMFLAGS"), "{report}");
    site.run_command(tls_rejected).unwrap();
    assert!(found("server-silent").is_none(), "{report}");
}

#[test]
fn an_expiring_certificate_is_reported() {
    let Some(keys) = Keys::for_test("an_expiring_certificate_is_reported") else { return };
    let new = ["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "3", "-subj", "/CN=old"];
    keys.openssl(&[&new[..], &["-keyout", "old.key", "-out", "old.crt"]].concat()).unwrap();
    let read = |name: &str| std::fs::read_to_string(keys.path(name)).unwrap();
    keys.write("old.pem", &(read("old.key") + &read("old.crt"))).unwrap();
    let port = serve(&stores(&keys).replace("server.pem", "old.pem"));
    // Beside a plain port, which is the one that is asked.
    let lines =
        format!("clientPort=1\nsecureClientPort={port}\nsecureClientPortAddress=127.0.0.1\n");
    let site = Site::new();
    let report = Report::new(&site.config(&lines));
    let found = report.findings.iter().find(|finding| finding.check == "certificate-ends");
    let found = found.unwrap_or_else(|| panic!("{report}"));
    assert!(found.what.contains("CN=old expires in "), "{report}");
    assert!(found.next.contains("openssl s_client"), "{report}");
    site.run_command(found).unwrap();
}

#[test]
fn plaintext_on_a_tls_port_is_reported() {
    let site = Site::new();
    let responses = [("srvr", srvr("standalone", 7))];
    let port = crate::fake_server::FakeServer::start(&responses).port;
    let lines =
        format!("clientPort=1\nsecureClientPort={port}\nsecureClientPortAddress=127.0.0.1\n");
    let report = Report::new(&site.config(&lines));
    let found = report.findings.iter().find(|finding| finding.check == "tls-missing");
    site.run_command(found.unwrap_or_else(|| panic!("{report}"))).unwrap();
}

#[test]
fn an_expired_revocation_list_is_reported_unless_a_current_one_replaces_it() {
    let Some(keys) = Keys::for_test("an_expired_revocation_list_is_reported") else { return };
    keys.write("ca.cnf", "[ca]\ndefault_ca=a\n[a]\ndatabase=index\ndefault_md=sha256\n").unwrap();
    keys.write("index", "").unwrap();
    let read = |name| std::fs::read_to_string(keys.path(name)).unwrap();
    let list = |end: &str| {
        let ca = ["ca", "-config", "ca.cnf", "-cert", "ca.pem", "-keyfile", "ca.key", "-gencrl"];
        let dates = ["-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", end];
        keys.openssl(&[&ca[..], &dates, &["-out", "list.pem"]].concat()).unwrap();
        read("list.pem")
    };
    let (old, current) = (list("20200201000000Z"), list("29990101000000Z"));
    let stores = stores(&keys).replace("ca.pem", "trust.pem");
    for (more, is_on, count) in [("", true, 1), ("", false, 0), (current.as_str(), true, 0)] {
        keys.write("trust.pem", &(read("ca.pem") + &old + more)).unwrap();
        let site = Site::new();
        let evidence = site.config(&format!("clientPort=1\nssl.crl={is_on}\n{stores}"));
        let findings = Report::of_check(&evidence, "certificate-ends").findings;
        assert_eq!(findings.len(), count, "{findings:?}");
        for found in findings {
            assert!(found.what.contains("expired on") && found.place.ends_with("trust.pem"));
            site.run_command(&found).unwrap();
        }
    }
}
