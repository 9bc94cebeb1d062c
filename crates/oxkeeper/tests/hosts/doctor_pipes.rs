//! `oxkeeper doctor` with a trust store that is a named pipe, set by flags.

use testkit::keys::Keys;

use super::host::{Host, Server};

const TRUST: &str = "-Dzookeeper.ssl.trustStore.location";
/// Exit code 1 reports a finding; any other failure, such as the time limit, fails the test.
const DOCTOR: &str =
    "doctor() { timeout 120 ./oxkeeper doctor --seconds 20 \"$@\" || [ $? = 1 ]; }";

fn serving_tls(name: &str) -> Option<(Server, Host, Keys)> {
    let (host, keys) = (Host::new()?, Keys::for_test(name)?);
    host.configure(&format!(
        "secureClientPort=2281 ssl.keyStore.location={} ssl.clientAuth=none \
         serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        keys.text("server.pem")
    ));
    host.run("mkfifo pipe.pem");
    let mut server = host.start("", "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    Some((server, host, keys))
}

#[test]
fn a_pipe_that_the_server_shares_is_left_unread() {
    let Some((_server, host, _keys)) = serving_tls("a_pipe_that_the_server_shares") else { return };
    let output = host.run(&format!(
        "{DOCTOR}; exec 3<>pipe.pem; echo unread >&3; export JVMFLAGS={TRUST}=pipe.pem
         doctor zoo.cfg; doctor --brief zoo.cfg; doctor 127.0.0.1:2281
         read -t 1 line <&3; echo \"left: $line\""
    ));
    assert!(output.contains("left: unread") && output.contains("named pipe"), "{output}");
}

#[test]
fn a_pipe_of_the_client_is_read_once() {
    let Some((_server, host, keys)) = serving_tls("a_pipe_of_the_client") else { return };
    let _writer = host.spawn(&format!("exec cp {} pipe.pem", keys.text("ca.pem")));
    let output = host.run(&format!(
        "{DOCTOR}; export CLIENT_JVMFLAGS={TRUST}=pipe.pem; mkfifo other.pem
         export SERVER_JVMFLAGS=-Dzookeeper.ssl.quorum.keyStore.location=other.pem
         sed /^clientPort=/d zoo.cfg > secure.cfg
         doctor data; doctor --brief secure.cfg; doctor 127.0.0.1:2281"
    ));
    assert!(output.contains("2281.\nHealthy") && !output.contains("be queried"), "{output}");
}

#[test]
fn a_pipe_without_a_writer_is_reported() {
    let Some((_server, host, _keys)) = serving_tls("a_pipe_without_a_writer") else { return };
    let output = host
        .run(&format!("{DOCTOR}; export CLIENT_JVMFLAGS={TRUST}=pipe.pem; doctor 127.0.0.1:2281"));
    assert!(output.contains("named pipe"), "{output}");
}
