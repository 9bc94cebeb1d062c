use testkit::keys::{Keys, PASSWORD};

use super::host::Host;

#[test]
fn a_refused_handshake_is_logged_with_its_reason_once() {
    let (Some(host), Some(keys)) = (Host::new(), Keys::for_test("a_refused_handshake")) else {
        return;
    };
    keys.issue("other", "/CN=other", &["extendedKeyUsage=serverAuth"]).unwrap();
    keys.trust_store("p12", "PKCS12").unwrap();
    host.configure(&format!(
        "secureClientPort=2281 ssl.keyStore.location={} ssl.trustStore.location={} \
         serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        keys.text("server.pem"),
        keys.text("ca.pem")
    ));
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    // The client trusts by the JVM's own property.
    let ask = |key: &str| {
        host.try_run(&format!(
            "CLIENT_JVMFLAGS='-Djavax.net.ssl.trustStore={} -Dzookeeper.ssl.keyStore.location={} \
             -Djavax.net.ssl.trustStorePassword={PASSWORD}' ./oxkeeper 4lw localhost 2281 ruok true",
            keys.text("trust.p12"),
            keys.text(key)
        ))
    };
    for _ in 0..3 {
        assert!(!ask("other.pem").is_ok_and(|answer| answer.contains("imok")));
    }
    assert!(ask("client.pem").unwrap().contains("imok"));
    host.run("echo plain text > /dev/tcp/127.0.0.1/2281");
    server.wait_until(|server| server.log().contains("the peer does not use TLS"));
    let reason = "certificate \"CN=other\" lacks extendedKeyUsage clientAuth";
    assert_eq!(server.log().matches(reason).count(), 1, "{}", server.log());
}

#[test]
fn a_refused_renewal_is_an_event() {
    let Some(host) = Host::new() else { return };
    host.run("./oxkeeper tls init --hosts localhost,elsewhere certs");
    host.configure("oxkeeper.tls.dir=certs/localhost oxkeeper.tls.mode=prefer");
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.run("cp certs/elsewhere/tls.crt certs/localhost");
    server.wait_until(|_| host.run("./oxkeeper events").contains("Cannot reload the TLS files"));
}
