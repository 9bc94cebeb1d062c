//! Certificates that have expired or are not valid yet, wherever a server has them.

use std::fs;

use diagnosis::evidence::Evidence;
use diagnosis::{Finding, Report, Severity, Target};
use testkit::keys::{Keys, PASSWORD};
use testkit::process::Error;

use crate::fake_server::{FakeServer, srvr};
use crate::site::Site;
use crate::tls_ports::{serve, stores};

/// Adds `NAME.pem` for each row below: a key, its certificate and the issuer's.
fn keys(test: &str) -> Option<Keys> {
    let keys = Keys::for_test(test)?;
    let authority = "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\n\
                     default_md=sha256\npolicy=names\n[names]\ncommonName=supplied\n";
    keys.write("dates.cnf", authority).unwrap();
    keys.write("index", "").unwrap();
    let read = |name: &str, ending| fs::read_to_string(keys.path(&format!("{name}.{ending}")));
    for (name, issuer, start, end) in [
        ("root", "root", 2000, 2001),
        ("old-root", "root", 2000, 2200),
        ("early-root", "early-root", 2200, 2201),
        ("early", "root", 2200, 2201),
        ("late", "root", 2000, 2001),
        ("below-early", "early", 2000, 2300),
        ("below-late", "late", 2000, 2300),
        ("late-below-late", "late", 2000, 2002),
    ] {
        let signer =
            if name == issuer { "-selfsign".into() } else { format!("-cert {issuer}.crt") };
        for command in [
            format!(
                "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} \
                 -keyout {name}.key -out new.csr"
            ),
            format!(
                "ca -batch -notext -config dates.cnf {signer} -keyfile {issuer}.key -in new.csr \
                 -out {name}.crt -startdate {start}0101000000Z -enddate {end}0101000000Z"
            ),
        ] {
            keys.openssl(&command.split(' ').collect::<Vec<_>>()).unwrap();
        }
        let parts = [read(name, "key"), read(name, "crt"), read(issuer, "crt")];
        keys.write(&format!("{name}.pem"), &parts.map(Result::unwrap).concat()).unwrap();
    }
    Some(keys)
}

fn findings(evidence: &Evidence) -> Vec<Finding> {
    Report::of_check(evidence, "certificate-ends").findings
}

fn local(port: u16) -> [Target; 1] {
    [Target::Server { host: "127.0.0.1".to_owned(), port }]
}

#[test]
fn every_certificate_of_a_chain_counts_but_its_root() {
    let Some(keys) = keys("every_certificate_of_a_chain_counts_but_its_root") else { return };
    let site = Site::new();
    let presenting = |store| {
        findings(&site.diagnose(&local(serve(&stores(&keys).replace("server.pem", store)))))
    };
    for (store, what, fix, severity) in [
        ("early.pem", "CN=early is not valid yet", "clock", Severity::Broken),
        ("late-below-late.pem", "CN=late-below-late expired", "Renew", Severity::Broken),
        // Peers may not need these, or not check their dates.
        ("below-early.pem", "CN=early is not valid yet", "clock", Severity::Risk),
        ("below-late.pem", "CN=late expired", "remove", Severity::Risk),
        ("root.pem", "CN=root expired", "Renew", Severity::Risk),
        ("early-root.pem", "CN=early-root is not valid yet", "clock", Severity::Risk),
    ] {
        let [found] = &presenting(store)[..] else { panic!("one finding for {store}") };
        assert_eq!(found.weight, severity, "{found:?}");
        assert!(
            found.what.contains(what) && found.fix.as_ref().unwrap().contains(fix),
            "{found:?}"
        );
        site.run_command(found).unwrap();
    }
    assert_eq!(presenting("old-root.pem"), []);
}

#[test]
fn an_election_port_is_checked() {
    let Some(keys) = keys("an_election_port_is_checked") else { return };
    let right = serve(&stores(&keys));
    let wrong = serve(&stores(&keys).replace("server.pem", "late.pem"));
    let list =
        format!("membership: \nserver.1=127.0.0.1:2:{right}\nserver.2=127.0.0.1:3:{wrong}\n");
    let port = FakeServer::start(&[("srvr", srvr("leader", 5)), ("conf", list)]).port;
    let [found] = &findings(&Site::new().diagnose(&local(port)))[..] else { panic!("one finding") };
    assert_eq!(found.place, format!("127.0.0.1:{wrong}"));
    assert!(found.what.contains("CN=late expired"), "{found:?}");
}

#[test]
fn a_key_store_of_a_stopped_server_is_checked_if_it_is_used() {
    let Some(keys) = keys("a_key_store_of_a_stopped_server_is_checked") else { return };
    let site = Site::new();
    site.write("data/myid", "1\n");
    let ensemble = "clientPort=1\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:2:3\n\
                    server.2=127.0.0.1:4:5\n";
    let prometheus = "metricsProvider.className=\
                      org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n\
                      metricsProvider.httpsPort=6";
    let netty = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory";
    for (prefix, usage) in [
        ("ssl", "secureClientPort=6\nsecureClientPortAddress=127.0.0.1"),
        ("ssl", &format!("{netty}\nclient.portUnification=true")),
        ("ssl.quorum", "sslQuorum=true"),
        ("ssl.quorum", "admin.enableServer=true\nadmin.serverPort=6\nadmin.forceHttps=true"),
        (
            "ssl.quorum",
            "admin.enableServer=true\nadmin.serverPort=6\n\
             admin.forceHttps=true\nssl.quorum.protocol=TLSv1.1",
        ),
        (
            "ssl",
            "secureClientPort=6\nsecureClientPortAddress=127.0.0.1\n\
             ssl.keyStore.passwordPath=/dev/null",
        ),
        ("metricsProvider.ssl", prometheus),
    ] {
        let store = keys.text("below-late.pem");
        let unused = format!("{ensemble}{prefix}.keyStore.location={store}\n");
        assert_eq!(findings(&site.config(&unused)), [], "{prefix}");
        let [found] = &findings(&site.config(&(unused + usage)))[..] else { panic!("{usage}") };
        assert!(found.what.contains("CN=late expired") && found.place == store, "{found:?}");
        site.run_command(found).unwrap();
    }
    let store = keys.text("late.pem");
    let standalone = format!("clientPort=1\nsslQuorum=true\nssl.quorum.keyStore.location={store}");
    assert_eq!(findings(&site.config(&standalone)), []);
    let without_netty =
        format!("clientPort=1\nclient.portUnification=true\nssl.keyStore.location={store}");
    assert_eq!(findings(&site.config(&without_netty)), []);
}

#[test]
fn an_expired_key_counts_unless_one_of_its_type_replaces_it() {
    if !testkit::java::has_program("keytool") {
        return;
    }
    let Some(keys) = keys("an_expired_key_counts_unless_one_of_its_type_replaces_it") else {
        return;
    };
    let run = |tool: fn(&Keys, &[&str]) -> Result<(), Error>, words: &str| {
        tool(&keys, &words.split(' ').collect::<Vec<_>>()).unwrap();
    };
    for (kind, expected) in [("RSA", &[Severity::Risk][..]), ("EC", &[])] {
        run(
            Keys::openssl,
            &format!("pkcs12 -export -in late.pem -passout pass:{PASSWORD} -out {kind}.p12"),
        );
        let store = format!("-keystore {kind}.p12");
        run(Keys::keytool, &format!("-genkeypair {store} -alias new -keyalg {kind} -dname CN=new"));
        let lines = format!(
            "secureClientPort=1\nsecureClientPortAddress=127.0.0.1\n\
             ssl.keyStore.location={}\nssl.keyStore.password={PASSWORD}",
            keys.text(&format!("{kind}.p12"))
        );
        let found = findings(&Site::new().config(&lines));
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.weight)), expected, "{found:?}");
    }
}

#[test]
fn a_key_store_is_not_reported_beside_the_port_that_presents_it() {
    let Some(keys) = keys("a_key_store_is_not_reported_beside_the_port") else { return };
    let stores = stores(&keys).replace("server.pem", "late.pem");
    let port = serve(&stores);
    let lines = format!("secureClientPort={port}\nsecureClientPortAddress=127.0.0.1\n{stores}");
    let [found] = &findings(&Site::new().config(&lines))[..] else { panic!("one finding") };
    assert_eq!(found.place, format!("127.0.0.1:{port}"));
}
