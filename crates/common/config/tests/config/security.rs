//! A security setting that cannot be honoured stops the start.

use super::common::{Server, loaded};

const NETTY: &str = "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory";

#[test]
fn a_foreign_class_for_tls_clients_is_refused_on_every_tls_port() {
    for port in ["secureClientPort=2281", "clientPort=2181\nclient.portUnification=true"] {
        for provider in [
            "ssl.authProvider=own\nauthProvider.own=com.example.Own",
            "authProvider.x509=com.example.Own",
        ] {
            let error = Server::new().load(&format!("{NETTY}\n{port}\n{provider}")).unwrap_err();
            assert!(error.to_string().contains("=com.example.Own: TLS clients"), "{error}");
        }
        let error = Server::new().load(&format!("{NETTY}\n{port}\nssl.authProvider=own"));
        assert!(error.unwrap_err().to_string().contains("No auth provider configured"));
    }
}

#[test]
fn guards_of_the_jvm_are_refused_where_they_would_apply() {
    let server = Server::new();
    server.write("dns", "networkaddress.cache.ttl=5");
    server.write("tls", "jdk.tls.disabledAlgorithms=TLSv1.2");
    server.write("login", "login.config.url.1=file:/jaas");
    let file = |name| format!("-Djava.security.properties={}", server.path(name).display());
    let with_tls = format!("dataDir=%\n{NETTY}\nsecureClientPort=2281");
    for (flag, starts_plain, starts_with_tls) in [
        ("-Dcom.sun.net.ssl.checkRevocation=true".to_owned(), true, false),
        ("-Djava.security.manager".to_owned(), false, false),
        ("-Djava.security.manager=allow".to_owned(), true, true),
        (file("dns"), true, true),
        (file("tls"), true, false),
        (file("login"), false, false),
    ] {
        assert_eq!(server.load_with(&[&flag]).is_ok(), starts_plain, "{flag}");
        assert_eq!(server.load_raw(&with_tls, &[&flag]).is_ok(), starts_with_tls, "{flag}");
    }
}

#[test]
fn an_options_file_counts_or_stops_the_start() {
    let server = Server::new();
    for prefix in ["@", "-XX:VMOptionsFile="] {
        let flag = |name| format!("{prefix}{}", server.path(name).display());
        server.write("options", "-Xmx1g\r\n-Dzookeeper.superUser='a b'\r\n");
        assert_eq!(loaded(server.load_with(&[&flag("options")])).auth.sasl_super_users, ["a b"]);
        let error = server.load_with(&[&flag("missing")]).unwrap_err().to_string();
        assert!(error.contains("missing\" cannot be read"), "{error}");
    }
}

#[test]
fn require_client_auth_scheme_is_said_to_protect_nothing() {
    let server = Server::new();
    for config in [
        server.load("requireClientAuthScheme=sasl"),
        server.load("zookeeper.requireClientAuthScheme=sasl"),
        server.load_with(&["-Dzookeeper.requireClientAuthScheme=sasl"]),
        server.load_with(&["-DrequireClientAuthScheme=sasl"]),
    ] {
        let warnings = loaded(config).warnings();
        let [warning] = &warnings[..] else { panic!("{warnings:?}") };
        assert!(warning.contains("protects nothing"), "{warning}");
        assert!(warning.ends_with("sessionRequireClientSASLAuth=true"), "{warning}");
    }
}

#[test]
fn a_password_of_the_jvm_stays_out_of_the_log() {
    let config = loaded(Server::new().load_with(&["-Djavax.net.ssl.keyStorePassword=hunter2"]));
    assert_eq!(
        config.infos(),
        ["command line: -Djavax.net.ssl.keyStorePassword is ignored: JVM only"]
    );
}
