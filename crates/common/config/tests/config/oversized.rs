//! A file that is far too large gets a short refusal, and a long line is not repeated.

use std::fs::File;

use super::common::{Server, loaded};

#[test]
fn each_file_of_a_start_has_a_limit() {
    for (name, line, flag) in [
        ("myid", "", ""),
        ("list", "dynamicConfigFile=%/list", ""),
        ("options", "", "@%"),
        ("options", "", "-XX:VMOptionsFile=%"),
        ("security", "", "-Djava.security.properties=%"),
        ("krb5.conf", "", "-Djava.security.krb5.conf=%"),
        ("jaas", "", "-Djava.security.auth.login.config=%"),
    ] {
        let server = Server::new();
        let path = server.path(name);
        File::create(&path).unwrap().set_len(40 << 20).unwrap();
        let flag = flag.replace('%', path.to_str().unwrap());
        let error = match server.load_raw(&format!("dataDir=%\n{line}"), &[&flag]) {
            Ok(config) => config::login_config(&config.properties).unwrap_err().to_string(),
            Err(error) => error.to_string(),
        };
        assert!(error.contains(name) && error.contains("larger than the limit"), "{error}");
    }
    let error = Server::new().load(&"#\n".repeat(1 << 20)).unwrap_err().to_string();
    assert!(error.contains("zoo.cfg: it is larger than the limit of 1 MiB"), "{error}");
}

#[test]
fn no_message_repeats_a_long_line() {
    let long = "x".repeat(50_000);
    for key in ["tickTime", "audit.enable", "server.1", "authProvider.1", "serverCnxnFactory"] {
        let error = Server::new().load(&format!("{key}={long}")).unwrap_err().to_string();
        assert!(error.len() < 2000, "{key}: {} bytes", error.len());
    }
    let warnings = loaded(Server::new().load(&format!("{long}=1\nsnapCount={long}"))).warnings();
    assert!(warnings.len() == 2 && warnings.concat().len() < 4000);
    let server = Server::new();
    server.write("myid", &long);
    assert!(server.load("").unwrap_err().to_string().len() < 2000);
}
