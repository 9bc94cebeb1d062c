//! What `oxkeeper.tls.dir` switches on, and how Java's settings override it.

use super::common::{Server, loaded};

/// What the client, quorum, admin and metrics ports accept, and whether servers connect with TLS.
fn ports(lines: &str) -> String {
    let text = format!("clientPort=2181\noxkeeper.tls.dir=/tls\n{}", lines.replace(' ', "\n"));
    let config = loaded(Server::new().load(&text));
    let (admin, quorum, listeners) = (&config.admin, &config.ensemble.tls, &config.listeners);
    let word = |is_tls, is_both| match (is_tls, is_both) {
        (_, true) => "both",
        (true, _) => "tls",
        _ => "plain",
    };
    let is_unified = config.properties.is_true("zookeeper.client.portUnification");
    let has_metrics = |name| config.metrics.settings.contains_key(name);
    [
        word(listeners.plain.is_none(), is_unified),
        word(quorum.enabled, quorum.port_unification),
        word(admin.force_https, admin.port_unification && !admin.force_https),
        word(
            !has_metrics("httpPort"),
            has_metrics("httpPort")
                && has_metrics("httpsPort")
                && config.metrics.settings["httpsPort"] != "-1",
        ),
        word(quorum.enabled, false),
    ]
    .join(" ")
}

#[test]
fn the_mode_gives_the_defaults_and_each_java_setting_overrides_its_own() {
    for (lines, wanted) in [
        ("", "tls tls tls tls tls"),
        ("metricsProvider.httpPort=7070", "tls tls tls tls tls"),
        ("oxkeeper.tls.mode=Prefer", "both both both both tls"),
        ("oxkeeper.tls.mode=allow", "both both both both plain"),
        ("secureClientPort=2281 client.portUnification=true", "both tls tls tls tls"),
        ("secureClientPort=2281 oxkeeper.tls.mode=prefer", "plain both both both tls"),
        ("client.portUnification=true", "both tls tls tls tls"),
        ("sslQuorum=false", "tls plain tls tls plain"),
        ("portUnification=true", "tls both tls tls tls"),
        ("admin.forceHttps=false", "tls tls plain tls tls"),
        ("admin.portUnification=true", "tls tls both tls tls"),
        ("metricsProvider.httpPort=7070 metricsProvider.httpsPort=-1", "tls tls tls plain tls"),
    ] {
        assert_eq!(ports(lines), wanted, "{lines}");
    }
}

#[test]
fn the_client_port_of_the_server_list_requires_tls_too() {
    let server = Server::new();
    server.write("myid", "1");
    let list = "server.1=a:1:2;2182\nserver.2=b:1:2;2183\ninitLimit=5\nsyncLimit=5";
    let listeners = loaded(server.load(&format!("oxkeeper.tls.dir=/tls\n{list}"))).listeners;
    assert_eq!((listeners.plain, listeners.secure.map(|it| it.port)), (None, Some(2182)));
}

#[test]
fn a_mistake_does_not_start_a_server_without_tls() {
    for (lines, wanted) in [
        ("oxkeeper.tls.dir=", "must be the folder"),
        ("oxkeeper.tls.mode=require", "it needs oxkeeper.tls.dir"),
        ("oxkeeper.tls.mode=on\noxkeeper.tls.dir=/tls", "must be allow, prefer or require"),
    ] {
        let error = Server::new().load(lines).unwrap_err().to_string();
        assert!(error.contains("line 2") && error.contains(wanted), "{error}");
    }
}

#[test]
fn a_second_port_does_not_leave_the_client_port_plain() {
    let server = Server::new();
    server.write("myid", "1");
    let member = "oxkeeper.tls.dir=/tls\ninitLimit=5\nsyncLimit=5";
    let list = "server.1=a:1:2;2181;2281\nserver.2=b:1:2";
    for lines in ["clientPort=2181\nsecureClientPort=2281", list] {
        let error = server.load(&format!("{member}\n{lines}")).unwrap_err().to_string();
        assert!(error.contains("clientPort would accept plain text"), "{error}");
    }
    // A client has committed the second port, which must not keep the server from starting.
    server.write("zoo.cfg.dynamic.100000001", list);
    let config =
        loaded(server.load(&format!("{member}\ndynamicConfigFile=%/zoo.cfg.dynamic.100000001")));
    let listeners = config.listeners;
    assert_eq!((listeners.plain, listeners.secure.map(|it| it.port)), (None, Some(2181)));
}
