//! `oxkeeper doctor` judges a file together with the flags of its running server.

use super::host::Host;

#[test]
fn a_flag_that_would_stop_the_next_start_is_found() {
    let Some(host) = Host::new() else { return };
    // These lines override the flags, so that the server starts.
    host.configure("audit.enable=false ssl.crl=false");
    let mut server =
        host.start("env JVMFLAGS=-Dzookeeper.ssl.crl=on", "-Dzookeeper.audit.enable=yes");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.configure("");
    let output = host.try_run("./oxkeeper doctor zoo.cfg").unwrap_err();
    assert!(output.contains("enable=yes: must") && output.contains("crl=on: must"), "{output}");
}
