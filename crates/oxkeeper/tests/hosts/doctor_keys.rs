//! `oxkeeper doctor` with a trust store from flags, options or variables, which may be a named pipe.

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
         CLIENT_JVMFLAGS=-Dzookeeper.client.secure=true doctor zoo.cfg -Dzookeeper.sasl.client=false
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
         printf 'dataDir=other\\nclientPort=2281\\n' > secure.cfg
         doctor data; doctor --brief secure.cfg; doctor 127.0.0.1:2281"
    ));
    assert!(
        output.contains("2281.\nNot checked: the ")
            && output.contains("\nHealthy")
            && !output.contains("be queried"),
        "{output}"
    );
}

#[test]
fn a_pipe_without_a_writer_is_reported() {
    let Some((_server, host, _keys)) = serving_tls("a_pipe_without_a_writer") else { return };
    for command in [
        format!("CLIENT_JVMFLAGS={TRUST}=pipe.pem doctor 127.0.0.1:2281"),
        "timeout 120 ./oxkeeper doctor --cacert pipe.pem 127.0.0.1:2281 || [ $? = 2 ]".to_owned(),
        "timeout 120 ./oxkeeper doctor --client-configuration pipe.pem || [ $? = 2 ]".to_owned(),
    ] {
        let output = host.run(&format!("{DOCTOR}; {command}"));
        assert!(output.contains("named pipe") && output.contains("not written"), "{output}");
    }
}

#[test]
fn a_pipe_of_the_server_is_known_under_any_name_and_in_any_configuration() {
    let Some((_server, host, _keys)) = serving_tls("a_pipe_of_the_server") else { return };
    host.run("ln pipe.pem link.pem; mkdir keys; ln pipe.pem keys/ca.crt");
    for lines in [
        "ssl.trustStore.location=link.pem",
        "ssl.trustStore.location=pipe.pem tickTime=2ooo",
        "ssl.quorum.keyStore.passwordPath=pipe.pem ssl.quorum.clientAuth=nede",
        "metricsProvider.ssl.trustStore.location=pipe.pem",
        "oxkeeper.tls.dir=keys",
    ] {
        let output = host.run(&format!(
            "{DOCTOR}; exec 3<>pipe.pem; echo unread >&3; export CLIENT_JVMFLAGS={TRUST}=pipe.pem
             printf '%s\\n' dataDir=other clientPort=2281 {lines} > other.cfg; doctor other.cfg
             read -t 1 line <&3; echo \"left: $line\""
        ));
        assert!(output.contains("left: unread"), "{lines}: {output}");
    }
}

#[test]
fn a_missing_store_is_not_called_a_pipe() {
    let Some((_server, host, keys)) = serving_tls("a_missing_store") else { return };
    let _writer = host.spawn(&format!("exec cp {} pipe.pem", keys.text("ca.pem")));
    let output = host.run(&format!(
        "{DOCTOR}; export CLIENT_JVMFLAGS={TRUST}=pipe.pem
         JVMFLAGS=-Dzookeeper.ssl.keyStore.location=typo.pem doctor 127.0.0.1:2281"
    ));
    assert!(output.contains("typo.pem") && !output.contains("named pipe"), "{output}");
}

#[test]
fn a_pipe_of_an_option_is_read_once() {
    let Some((_server, host, keys)) = serving_tls("a_pipe_of_an_option") else { return };
    let _writer = host.spawn(&format!("exec cp {} pipe.pem", keys.text("ca.pem")));
    let output = host.run(&format!(
        "{DOCTOR}; doctor --cacert pipe.pem --brief zoo.cfg
         doctor --cacert pipe.pem --servers localhost:2281 --bundle help.tar.gz"
    ));
    assert!(
        output.contains("2281.\nNot checked: the ")
            && output.contains("\nHealthy")
            && !output.contains("be queried"),
        "{output}"
    );
    assert!(output.contains("events: they need a second reading of a named pipe"), "{output}");
}

#[test]
fn a_client_configuration_in_a_pipe_is_read_once() {
    let Some((_server, host, keys)) = serving_tls("a_client_configuration_in") else { return };
    let trust = format!("zookeeper.ssl.trustStore.location={}", keys.text("ca.pem"));
    host.run(&format!("printf '%s\\n' zookeeper.client.secure=true {trust} > client.properties"));
    for (command, expected) in [
        ("doctor --bundle help.tar.gz", "host.\nHealthy"),
        ("timeout 120 ./oxkeeper status", "standalone"),
        ("timeout 120 ./oxkeeper ls /", "zookeeper"),
    ] {
        let _writer = host.spawn("exec cp client.properties pipe.pem");
        let output = host.run(&format!(
            "{DOCTOR}; {command} --servers localhost:2281 --client-configuration pipe.pem"
        ));
        assert!(output.contains(expected) && !output.contains("be queried"), "{output}");
    }
}

#[test]
fn a_missing_client_configuration_is_refused() {
    let Some(host) = Host::new() else { return };
    let output = host.run("./oxkeeper doctor --client-configuration gone localhost || [ $? = 2 ]");
    assert!(output.contains("client configuration gone cannot be read"), "{output}");
}

#[test]
fn the_variables_name_the_keys_for_an_address_unless_the_flags_do() {
    let Some((_server, host, keys)) = serving_tls("the_variables_name_the_keys") else { return };
    let authority = keys.text("ca.pem");
    host.run(&format!("mkdir keys; cp {authority} keys/ca.crt"));
    for variables in [
        "OXKEEPER_TLS_DIR=keys".to_owned(),
        format!("OXKEEPER_CACERT={authority}"),
        format!("CLIENT_JVMFLAGS={TRUST}={authority}"),
    ] {
        let output =
            host.run(&format!("{DOCTOR}; {variables} doctor localhost:2281 --bundle help.tar.gz"));
        assert!(
            output.contains("2281.\nNot checked: the ")
                && output.contains("\nHealthy")
                && !output.contains("be queried"),
            "{output}"
        );
        assert!(!output.contains("in the bundle's events"), "{variables}: {output}");
        host.run("rm help.tar.gz");
    }
    let output = host.run(&format!(
        "{DOCTOR}; OXKEEPER_CACERT=zoo.cfg CLIENT_JVMFLAGS={TRUST}={authority} doctor localhost:2281"
    ));
    assert!(
        output.contains("2281.\nNot checked: the ")
            && output.contains("\nHealthy")
            && !output.contains("be queried"),
        "{output}"
    );
}

#[test]
fn an_unusable_variable_does_not_stop_the_diagnosis() {
    let Some((_server, host, _keys)) = serving_tls("an_unusable_variable") else { return };
    for variables in ["OXKEEPER_TLS_DIR=gone", "OXKEEPER_CACERT=gone"] {
        let output = host.run(&format!("{DOCTOR}; {variables} doctor 127.0.0.1:2181"));
        assert!(output.contains("Healthy") && output.contains("are not used"), "{output}");
    }
}
