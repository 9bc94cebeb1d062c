//! HTTPS of the admin server and of the page for Prometheus, as `curl` sees it.

use std::net::SocketAddr;
use std::process::Command;
use std::time::UNIX_EPOCH;

use testkit::http::get;
use testkit::java::has_program;
use testkit::keys::{Keys, PASSWORD};

use crate::common::Running;

/// Test keys; `None` if a required tool is missing.
fn keys(test: &str) -> Option<Keys> {
    if has_program("curl") { Keys::for_test_with_java(test) } else { None }
}

/// The answer with its head, or curl's exit code.
fn curl(keys: &Keys, address: SocketAddr, path: &str, more: &[&str]) -> Result<String, i32> {
    let output = Command::new("curl")
        .args(["-s", "-i", "--max-time", "30", "--cacert", &keys.text("ca.pem")])
        .args(more)
        .arg(format!("https://localhost:{}{path}", address.port()))
        .output()
        .unwrap();
    match output.status.code() {
        Some(0) => Ok(String::from_utf8(output.stdout).unwrap()),
        code => Err(code.unwrap_or(-1)),
    }
}

/// A server with these lines and a quorum key store.
fn start(keys: &Keys, lines: &[&str]) -> Running {
    keys.pkcs12("server", &[]).unwrap();
    keys.trust_store("jks", "JKS").unwrap();
    let stores = [
        format!("ssl.quorum.keyStore.location={}", keys.text("server.p12")),
        format!("ssl.quorum.keyStore.password={PASSWORD}"),
        format!("ssl.quorum.trustStore.location={}", keys.text("trust.jks")),
        format!("ssl.quorum.trustStore.password={PASSWORD}"),
    ];
    let stores: Vec<&str> = stores.iter().map(String::as_str).collect();
    Running::start(&[&stores, lines].concat(), "")
}

const STAY: &str = "strict-transport-security: max-age=86400; includeSubDomains";

#[test]
fn one_admin_port_serves_http_and_https() {
    let Some(keys) = keys("one_admin_port_serves_http_and_https") else { return };
    let server = start(&keys, &["admin.portUnification=true"]);
    let address = server.server().admin_address().unwrap();
    for version in [&["--tlsv1.3"][..], &["--tls-max", "1.2"]] {
        let answer = curl(&keys, address, "/commands/ruok", version).unwrap();
        assert!(answer.starts_with("HTTP/1.1 200") && answer.contains(STAY), "{answer}");
        assert!(answer.contains("\"command\" : \"ruok\""), "{answer}");
    }
    let plain = get(address, "/commands/monitor");
    assert_eq!(plain.header("strict-transport-security"), None);
    assert_eq!(plain.json()["insecure_admin_count"], 1);
}

#[test]
fn the_https_admin_port_can_require_client_certificates() {
    let Some(keys) = keys("the_https_admin_port_can_require_client_certificates") else { return };
    let server = start(&keys, &["admin.forceHttps=true", "admin.needClientAuth=true"]);
    let address = server.server().admin_address().unwrap();
    let client = keys.text("client.pem");
    let answer = curl(&keys, address, "/commands/ruok", &["--cert", &client]).unwrap();
    assert!(answer.contains("\"error\" : null"), "{answer}");
    assert!(curl(&keys, address, "/commands/ruok", &[]).is_err());
    let others = Keys::make().unwrap();
    let anonymous = others.text("client.pem");
    assert!(curl(&keys, address, "/commands/ruok", &["--cert", &anonymous]).is_err());
    // Plain text gets no answer.
    let mut socket = std::net::TcpStream::connect(address).unwrap();
    let mut answer = Vec::new();
    std::io::Write::write_all(&mut socket, b"GET /commands/ruok HTTP/1.0\r\n\r\n").unwrap();
    let _ = std::io::Read::read_to_end(&mut socket, &mut answer);
    assert!(!String::from_utf8_lossy(&answer).contains("HTTP"), "{answer:?}");
}

#[test]
fn a_certificate_authenticates_if_the_trust_store_for_clients_has_its_authority() {
    let Some(keys) = keys("a_certificate_authenticates") else { return };
    let others = Keys::make().unwrap();
    for (trusted, status) in [(&keys, "200"), (&others, "401")] {
        let lines = [
            "admin.forceHttps=true",
            "admin.needClientAuth=true",
            "oxkeeper.admin.openRoot=true",
            "authProvider.1=org.apache.zookeeper.server.auth.X509AuthenticationProvider",
            &format!("ssl.trustStore.location={}", trusted.text("ca.pem")),
        ];
        let _ = std::fs::remove_file(keys.path("trust.jks"));
        let server = start(&keys, &lines);
        let address = server.server().admin_address().unwrap();
        let login = ["--cert", &keys.text("client.pem"), "-H", "Authorization: x509"];
        let answer = curl(&keys, address, "/commands/snapshot?streaming=false", &login).unwrap();
        assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{answer}");
    }
}

#[test]
fn without_a_usable_key_clients_are_served_all_the_same() {
    let server = Running::start(&["admin.forceHttps=true"], "");
    assert_eq!(server.server().admin_address(), None);
    assert_eq!(server.word("ruok"), "imok");
}

#[test]
fn metrics_have_a_plain_and_a_secure_port() {
    let Some(keys) = keys("metrics_have_a_plain_and_a_secure_port") else { return };
    let lines = [
        "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        "metricsProvider.httpHost=127.0.0.1",
        "metricsProvider.httpPort=0",
        "metricsProvider.httpsPort=0",
        &format!("metricsProvider.ssl.keyStore.location={}", keys.text("server.pem")),
        &format!("metricsProvider.ssl.trustStore.location={}", keys.text("ca.pem")),
    ];
    let server = Running::start(&lines, "");
    let [plain, secure] = *server.server().metrics_addresses() else { panic!("two ports") };
    assert!(get(plain, "/metrics").text().contains("\nznode_count "));
    assert!(curl(&keys, secure, "/metrics", &[]).is_err());
    let page = curl(&keys, secure, "/metrics", &["--cert", &keys.text("client.pem")]).unwrap();
    assert!(page.contains("\nznode_count ") && page.contains(STAY), "{page}");
}

#[test]
fn the_admin_port_follows_enabled_protocols_and_ciphersuites_but_not_protocol() {
    let Some(keys) = keys("the_admin_port_follows_enabled_protocols") else { return };
    let (old, new) = (["--tls-max", "1.2"], ["--tlsv1.3"]);
    for (line, expected) in [
        ("ssl.quorum.enabledProtocols=TLSv1.3", [false, true]),
        ("ssl.quorum.enabledProtocols=TLSv1.2", [true, false]),
        ("ssl.quorum.ciphersuites=TLS_AES_256_GCM_SHA384", [false, true]),
        ("ssl.quorum.protocol=TLSv1.2", [true, true]),
    ] {
        let store = format!("ssl.quorum.keyStore.location={}", keys.text("server.pem"));
        let server = Running::start(&["admin.forceHttps=true", &store, line], "");
        let address = server.server().admin_address().unwrap();
        let works = [&old[..], &new].map(|version| curl(&keys, address, "/livez", version).is_ok());
        assert_eq!(works, expected, "{line}");
    }
}

#[test]
fn renewed_stores_reach_every_port_and_the_expiry_metric() {
    let Some(keys) = keys("renewed_stores_reach_every_port") else { return };
    let mut lines = [
        "admin.forceHttps=true",
        "admin.needClientAuth=true",
        "secureClientPort=0",
        "secureClientPortAddress=127.0.0.1",
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        "client.certReload=true",
        "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        "metricsProvider.httpHost=127.0.0.1",
        "metricsProvider.httpsPort=0",
    ]
    .map(str::to_owned)
    .to_vec();
    for prefix in ["ssl", "ssl.quorum", "metricsProvider.ssl"] {
        lines.push(format!("{prefix}.keyStore.location={}", keys.text("server.pem")));
        lines.push(format!("{prefix}.trustStore.location={}", keys.text("ca.pem")));
    }
    let server = Running::start(&Vec::from_iter(lines.iter().map(String::as_str)), "");
    let ports = [server.server().admin_address().unwrap(), server.server().metrics_addresses()[0]];
    // Both HTTPS ports accept the client, and report this many days for each of the three ports.
    let shows = |keys: &Keys, days: f64| {
        let has_days = |page: String| {
            let now = UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
            ["admin", "client", "metrics"].iter().all(|port| {
                let name = format!("certificate_expiry_timestamp_seconds{{key=\"{port}\"");
                let line = page.lines().find(|line| line.starts_with(&name)).expect(&name);
                let end: f64 = line.rsplit(' ').next().unwrap().parse().unwrap();
                ((end - now) / 86_400.0).round() == days
            })
        };
        let identity = ["--cert", &keys.text("client.pem")];
        ports.iter().all(|port| curl(keys, *port, "/metrics", &identity).is_ok_and(has_days))
    };
    assert!(shows(&keys, 30.0));

    let next = Keys::make().unwrap();
    let issue = "req -x509 -key server.key -subj /CN=localhost -CA ca.pem -CAkey ca.key -days 7 \
                 -out short.crt";
    next.openssl(&Vec::from_iter(issue.split(' '))).unwrap();
    let read = |file| std::fs::read_to_string(next.path(file)).unwrap();
    keys.write("server.pem", &(read("server.key") + &read("short.crt"))).unwrap();
    keys.write("ca.pem", &read("ca.pem")).unwrap();
    testkit::poll::wait_until("all ports have the new stores", || shows(&next, 7.0));
}
