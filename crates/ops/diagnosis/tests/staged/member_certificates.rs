//! Certificates that hostname verification between servers refuses.

use std::io::{Read, Write};
use std::thread;
use std::time::Duration;

use diagnosis::evidence::{Evidence, Request};
use diagnosis::{Finding, Report, Target};
use proto::jute::Put;
use proto::{ConnectResponse, ReplyHeader, SessionId, Zxid};
use testkit::keys::Keys;

use crate::fake_server::{FakeServer, listen, srvr, start_admin};
use crate::site::Site;
use crate::tls_ports::{serve, stores};

fn keys(test: &str) -> Option<Keys> {
    let keys = Keys::for_test(test)?;
    keys.issue("other", "/CN=other", &["subjectAltName=IP:192.0.2.1"]).unwrap();
    Some(keys)
}

fn findings(evidence: &Evidence) -> Vec<Finding> {
    let mut findings = Report::new(evidence).findings;
    findings.retain(|finding| finding.check == "certificate-host");
    findings
}

#[test]
fn the_key_store_of_a_stopped_server_is_checked_with_its_settings() {
    let Some(keys) = keys("the_key_store_of_a_stopped_server_is_checked") else { return };
    let site = Site::new();
    site.write("data/myid", "1\n");
    let diagnose = |store: &str, more: &str| {
        let stores = stores(&keys).replace("ssl.", "ssl.quorum.").replace("server.pem", store);
        findings(&site.config(&format!(
            "clientPort=1\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:2:3\n\
             server.2=127.0.0.1:4:5\nsslQuorum=true\n{stores}{more}"
        )))
    };
    let [found] = &diagnose("other.pem", "")[..] else { panic!("one finding") };
    assert!(found.what.contains("refuse server 1: "), "{found:?}");
    assert!(found.what.contains("has IP:192.0.2.1, but needs IP:127.0.0.1"), "{found:?}");
    assert!(found.fix.as_ref().unwrap().contains("ssl.quorum.hostnameVerification=false"));
    site.run_command(found).unwrap();
    assert_eq!(diagnose("server.pem", ""), []);
    for line in [
        "ssl.quorum.hostnameVerification=false",
        "oxkeeper.ssl.quorum.sharedCertificate=true",
        "sslQuorum=false",
    ] {
        assert_eq!(diagnose("other.pem", line), [], "{line}");
    }
}

#[test]
fn the_election_ports_of_running_servers_are_checked() {
    let Some(keys) = keys("the_election_ports_of_running_servers_are_checked") else { return };
    let right = serve(&stores(&keys));
    let wrong = serve(&stores(&keys).replace("server.pem", "other.pem"));
    let list =
        format!("membership: \nserver.1=127.0.0.1:2:{right}\nserver.2=127.0.0.1:3:{wrong}\n");
    let port = FakeServer::start(&[("srvr", srvr("leader", 5)), ("conf", list)]).port;
    let site = Site::new();
    let targets = vec![Target::Server { host: "127.0.0.1".to_owned(), port }];
    let [found] = &findings(&site.diagnose(&targets))[..] else { panic!("one finding") };
    assert_eq!(found.place, format!("127.0.0.1:{wrong}"));
    assert!(found.what.contains("server 2 with default settings"), "{found:?}");
    site.run_command(found).unwrap();

    // The admin server tells the real settings.
    for (is_on, count) in [(true, 1), (false, 0)] {
        let properties = format!(
            r#"{{"command": "system_properties", "error": null,
                "zookeeper.ssl.quorum.hostnameVerification": "{is_on}"}}"#
        );
        let admin_port = start_admin(String::new(), &[("system_properties", properties)]);
        let (targets, time) = (targets.clone(), Duration::from_secs(60));
        let request = Request { targets, admin_port, time, system: site.path("") };
        let found = findings(&Evidence::gather(&request).unwrap());
        assert_eq!(found.len(), count, "{found:?}");
        assert!(found.iter().all(|found| !found.what.contains("default settings")));
    }
}

/// A member that answers no four-letter word but `srvr`, and a read with this list or else NOAUTH.
fn serve_config_node(list: Option<String>) -> Target {
    let (listener, port) = listen();
    let (mut connected, mut reply) = (Vec::new(), Vec::new());
    ConnectResponse {
        timeout_ms: 4000,
        session_id: SessionId(1),
        password: [0; 16],
        read_only: None,
    }
    .encode(&mut connected);
    ReplyHeader { xid: 1, zxid: Zxid(5), err: if list.is_some() { 0 } else { -102 } }
        .encode(&mut reply);
    reply.put_buffer(list.as_ref().map(String::as_bytes));
    thread::spawn(move || {
        for mut socket in listener.incoming().flatten() {
            for (answer, expected) in [(&connected, ""), (&reply, "/zookeeper/config")] {
                let mut head = [0; 4];
                if socket.read_exact(&mut head).is_err() || head[0] != 0 {
                    let text = if &head == b"srvr" { srvr("leader", 5) } else { String::new() };
                    let _ = socket.write_all(text.as_bytes());
                    break;
                }
                let (mut request, mut frame) =
                    (vec![0; u32::from_be_bytes(head) as usize], Vec::new());
                socket.read_exact(&mut request).unwrap();
                assert!(String::from_utf8_lossy(&request).contains(expected));
                frame.put_buffer(Some(answer));
                socket.write_all(&frame).unwrap();
            }
        }
    });
    Target::Server { host: "127.0.0.1".to_owned(), port }
}

#[test]
fn the_list_comes_from_the_config_node_or_the_check_has_no_result() {
    let Some(keys) = keys("the_list_comes_from_the_config_node") else { return };
    let right = serve(&stores(&keys));
    let wrong = serve(&stores(&keys).replace("server.pem", "other.pem"));
    let report = |second: Option<u16>| {
        let list =
            second.map(|it| format!("server.1=127.0.0.1:2:{right}\nserver.2=127.0.0.1:3:{it}"));
        Report::of_check(&Site::new().diagnose(&[serve_config_node(list)]), "certificate-host")
    };
    let refused = report(Some(wrong));
    assert!(
        refused.exit_code() == 1 && refused.to_string().contains("refuse server 2"),
        "{refused}"
    );
    assert_eq!(report(Some(serve(&stores(&keys)))).exit_code(), 0);
    for (second, why) in [(None, "error -102"), (Some(1), "its election port cannot be reached")] {
        let skipped = report(second);
        let text = skipped.to_string();
        assert!(
            skipped.exit_code() == 2 && text.contains(why) && !text.contains("Healthy"),
            "{text}"
        );
    }
}

#[test]
fn a_server_that_lists_itself_as_a_wildcard_is_checked_by_the_host_in_another_list() {
    let Some(keys) = keys("a_server_that_lists_itself_as_a_wildcard") else { return };
    let right = serve(&stores(&keys));
    let list = |host: &str| format!("server.1={host}:2:3\nserver.2=127.0.0.1:4:{right}\n");
    let site = Site::new();
    site.write("data/myid", "1\n");
    for (store, other, code) in [("server", false, 2), ("server", true, 0), ("other", true, 1)] {
        let stores = stores(&keys).replace("ssl.", "ssl.quorum.");
        let text = format!(
            "dataDir={}\nclientPort=1\ninitLimit=5\nsyncLimit=2\nsslQuorum=true\n{}{}",
            site.path("data").display().to_string().replace('\\', "/"),
            list("0.0.0.0"),
            stores.replace("server.pem", &format!("{store}.pem")),
        );
        let mut targets = vec![Target::Config(site.write("zoo.cfg", &text))];
        targets.extend(other.then(|| serve_config_node(Some(list("127.0.0.1")))));
        let report = Report::of_check(&site.diagnose(&targets), "certificate-host");
        assert!(
            report.exit_code() == code && !report.to_string().contains("IP:0.0.0.0"),
            "{report}"
        );
    }
}

#[test]
fn a_missing_usage_and_each_mistyped_protection_are_found_in_the_files() {
    let Some(keys) = keys("a_missing_usage_and_each_mistyped_protection") else { return };
    keys.issue("server", "/CN=server", &["extendedKeyUsage=serverAuth"]).unwrap();
    let site = Site::new();
    site.write("data/myid", "1\n");
    let stores = stores(&keys).replace("ssl.", "ssl.quorum.");
    let count = |lines: &str, text: &str| {
        let evidence = site.config(&format!(
            "clientPort=1\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:2:3\n\
             server.2=127.0.0.1:4:5\n{stores}{lines}"
        ));
        Report::new(&evidence).findings.iter().filter(|found| found.what.contains(text)).count()
    };
    assert_eq!(count("sslQuorum=true", "extendedKeyUsage clientAuth"), 1);
    assert_eq!(count("sslquorum=true\nssl.quorum.crl=yes", "security setting"), 2);
}
