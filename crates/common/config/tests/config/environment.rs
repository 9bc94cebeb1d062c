//! The variables of the three container images.

use std::fs;

use config::environment::{Variables, prepare};
use config::{Config, ServerId, SystemProperties};

use super::common::Server;

const LIST: &str = "server.1=zk-0.zk:2888:3888;2181 server.2=zk-1.zk:2888:3888;2181 \
                    server.3=zk-2.zk:2888:3888;2181";

/// The configuration and the warnings on the host `zk-1`, or the error.
pub fn start(root: &Server, variables: &[(&str, &str)]) -> Result<(Config, Vec<String>), String> {
    let variables = variables.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let prepared = prepare(&Variables::new(variables), "zk-1", &root.path(""));
    let prepared = prepared.map_err(|error| error.to_string())?;
    let properties = SystemProperties::new(None, None, prepared.options.iter().map(String::as_str));
    let config = Config::from_file(prepared.file, &properties).map_err(|it| it.to_string())?;
    let is_other = |line: &String| !line.starts_with("The admin port");
    Ok((config, prepared.warnings.into_iter().filter(is_other).collect()))
}

fn ids(config: &Config) -> (i64, Vec<i64>) {
    let listed = config.ensemble.membership.members.keys().map(|id| id.0).collect();
    (config.ensemble.my_id.unwrap().0, listed)
}

fn port(config: &Config) -> u16 {
    config.listeners.plain.as_ref().unwrap().port
}

#[test]
fn each_image_has_its_syntax_and_directories() {
    let root = Server::new();
    let (official, warnings) = start(&root, &[("ZOO_MY_ID", "3"), ("ZOO_SERVERS", LIST)]).unwrap();
    assert_eq!((ids(&official), port(&official), warnings), ((3, vec![1, 2, 3]), 2181, vec![]));
    assert_eq!(
        (official.data_log_dir, official.ensemble.init_limit_ticks),
        (root.path("datalog"), 5)
    );

    let list = "a:2888:3888::2,0.0.0.0:2888:3888::4;c:2888:3888:observer::7";
    let variables = [("ZOO_SERVER_ID", "4"), ("ZOO_SERVERS", list), ("ZOO_PORT_NUMBER", "2182")];
    let (bitnami, _) = start(&root, &variables).unwrap();
    assert_eq!((ids(&bitnami), port(&bitnami)), ((4, vec![2, 4, 7]), 2182));
    assert_eq!(bitnami.data_log_dir, root.path("bitnami/zookeeper/data"));

    let variables = [
        ("ZOOKEEPER_SERVER_ID", "1"),
        ("ZOOKEEPER_SERVERS", "a:2888:3888;b:2888:3888;c:2888:3888"),
        ("ZOOKEEPER_CLIENT_PORT", "22181"),
        ("ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT", "7"),
        ("KAFKA_OPTS", "-Dzookeeper.admin.serverPort=9"),
    ];
    let (confluent, warnings) = start(&root, &variables).unwrap();
    assert_eq!((ids(&confluent), port(&confluent), warnings), ((1, vec![1, 2, 3]), 22181, vec![]));
    assert_eq!(
        (confluent.admin.port, confluent.data_log_dir),
        (9, root.path("var/lib/zookeeper/log"))
    );
    assert!(confluent.file_text.contains("autopurge.snapRetainCount=7\n"));
}

#[test]
fn untidy_values_and_service_variables_do_no_harm() {
    let list = format!("\"{}\"\r", LIST.replace(' ', " \r\n\t"));
    let variables = [
        ("ZOO_SERVERS", list.as_str()),
        ("ZOO_MY_ID", ""),
        ("ZOO_TICK_TIME", " '500'\r"),
        ("ZOO_ADMINSERVER_ENABLED", "False "),
        ("ZOO_CFG_EXTRA", "\"4lw.commands.whitelist=ruok, mntr\" \"syncLimit=9\""),
        ("ZOO_PORT", "tcp://10.0.0.1:2181"),
        ("ZOOKEEPER_CLIENT_PORT", "tcp://10.0.0.1:2181"),
        ("ZOO_TLS_SERVICE_HOST", "10.0.0.1"),
        ("ZOOKEEPER_PORT_2181_TCP_PORT", "2181"),
        ("ZOO_LOG_DIR", "/logs"),
        ("ZOO_TICKTIME", "1"),
    ];
    let (config, warnings) = start(&Server::new(), &variables).unwrap();
    assert_eq!((ids(&config), config.tick_time_ms), ((2, vec![1, 2, 3]), 500));
    assert_eq!((config.admin.enabled, config.ensemble.sync_limit_ticks), (false, 9));
    assert!(config.file_text.contains("whitelist=ruok,mntr\n"), "{}", config.file_text);
    assert_eq!(warnings, ["The variable ZOO_TICKTIME is unknown and has no effect"]);
}

#[test]
fn mounted_files_and_existing_data_win() {
    let root = Server::new();
    fs::create_dir_all(root.path("data/version-2")).unwrap();
    fs::create_dir(root.path("conf")).unwrap();
    root.write("data/myid", "3\r\n");
    for tick in [100, 200] {
        let tick_text = tick.to_string();
        let variables = [("ZOO_SERVER_ID", "1"), ("ZOO_TICK_TIME", tick_text.as_str())];
        let (config, _) = start(&root, &variables).unwrap();
        assert_eq!((ids(&config).0, config.tick_time_ms), (3, tick));
    }
    root.write("conf/zoo.cfg", "dataDir=%/data\nclientPort=9\ntickTime=300\n");
    assert_eq!(start(&root, &[("ZOO_TICK_TIME", "100")]).unwrap().0.tick_time_ms, 300);
    let tls = [("ZOO_TLS_CLIENT_ENABLE", "true"), ("ZOO_TLS_CLIENT_KEYSTORE_FILE", "/k.jks")];
    assert!(start(&root, &tls).unwrap_err().contains("zoo.cfg wins over it"));
}

#[test]
fn a_reconfigured_list_wins_while_it_has_this_server() {
    let root = Server::new();
    let variables = [("ZOO_SERVERS", LIST), ("ZOO_RECONFIG_ENABLED", "yes")];
    start(&root, &variables).unwrap();
    root.write("data/conf/zoo.cfg", "dynamicConfigFile=%/data/conf/zoo.cfg.dynamic.a\n");
    root.write("data/conf/zoo.cfg.dynamic.a", "server.2=b:1:2;3\nserver.4=d:1:2;3\n");
    for _ in 0..2 {
        let (config, _) = start(&root, &variables).unwrap();
        assert_eq!((ids(&config).1, config.ensemble.membership.version), (vec![2, 4], 10));
    }
    root.write("data/conf/zoo.cfg.dynamic.a", "server.1=a:1:2;3\nserver.4=d:1:2;3\n");
    let (config, _) = start(&root, &variables).unwrap();
    assert!(config.ensemble.membership.members.contains_key(&ServerId(2)));
}

#[test]
fn a_removed_server_starts_empty_and_keeps_its_old_files() {
    let root = Server::new();
    let extra = "reconfigEnabled=true oxkeeper.bootstrapNeedsAllVoters=true";
    let variables = [("ZOO_SERVERS", LIST), ("ZOO_CFG_EXTRA", extra)];
    start(&root, &variables).unwrap();
    for (other, is_removed) in [(2, false), (4, true), (5, true)] {
        let files = ["data/version-2/snapshot.1", "datalog/version-2/log.1"];
        for file in files {
            fs::create_dir_all(root.path(file).parent().unwrap()).unwrap();
            root.write(file, &other.to_string());
        }
        root.write("data/conf/zoo.cfg", "dynamicConfigFile=%/data/conf/zoo.cfg.dynamic.a\n");
        root.write(
            "data/conf/zoo.cfg.dynamic.a",
            &format!("server.1=a:1:2;3\nserver.{other}=b:1:2;3"),
        );
        let (config, warnings) = start(&root, &variables).unwrap();
        assert_eq!(config.ensemble.membership.version == 0, is_removed);
        assert_eq!(warnings.concat().contains("starts empty"), is_removed);
        for file in files {
            assert_eq!(root.path(file).exists(), !is_removed);
            let kept = fs::read_to_string(root.path(&file.replace("/version", "/removed/version")));
            assert_eq!(kept.ok(), is_removed.then(|| other.to_string()));
        }
    }
}

#[test]
fn the_anonymous_volumes_of_the_image_do_not_choose_the_directory() {
    let root = Server::new();
    fs::create_dir_all(root.path("proc/self")).unwrap();
    let mount = |name: &str, at| format!("9 8 8:1 /docker/volumes/{name}/_data {at} rw - ext4\n");
    let mounts = mount(&"a1".repeat(32), "/data") + &mount("zk_data", "/bitnami");
    root.write("proc/self/mountinfo", &mounts);
    let (config, _) = start(&root, &[("ZOO_MY_ID", "1")]).unwrap();
    assert_eq!(config.data_dir, root.path("bitnami/zookeeper/data"));
}

#[test]
fn a_super_password_protects_the_admin_port_and_its_absence_is_a_warning() {
    let root = Server::new();
    let (config, _) = start(&root, &[("ZOO_SUPER_PASSWORD", "secret")]).unwrap();
    let digest = config.properties.value("zookeeper.DigestAuthenticationProvider.superDigest");
    assert_eq!(digest, Some("super:lK75jTNcA+U9vtVEw5vB51mj/w4="));
    assert!(config.properties.is_true("zookeeper.oxkeeper.admin.superUserOnly"));
    let error = start(&root, &[("ZOO_SUPER_PASSWORD", "two words")]).unwrap_err();
    assert!(error.starts_with("ZOO_SUPER_PASSWORD") && !error.contains("two"), "{error}");
    let warnings = prepare(&Variables::new([]), "zk", &root.path("")).unwrap().warnings;
    assert!(warnings.concat().contains("Set ZOO_SUPER_PASSWORD"), "{warnings:?}");
}

#[test]
fn security_variables_are_honoured_or_refused() {
    let root = Server::new();
    root.write("secret", "p\"w\n");
    let file = root.path("secret").display().to_string();
    let auth = [
        ("ZOO_ENABLE_AUTH", "yes"),
        ("ZOO_SERVER_USERS", "kafka"),
        ("ZOO_SERVER_PASSWORDS_FILE", file.as_str()),
        ("ZOO_CFG_EXTRA", "ssl.keyStore.password=hidden"),
    ];
    let (config, _) = start(&root, &auth).unwrap();
    assert!(config.properties.is_true("zookeeper.sessionRequireClientSASLAuth"));
    assert!(config::login_config(&config.properties).unwrap().is_some());
    assert_eq!(config.properties.value("zookeeper.ssl.keyStore.password"), Some("hidden"));
    assert!(!config.file_text.contains("hidden"));
    for (name, value) in [
        ("ZOO_ENABLE_AUTH", "yes"),
        ("ZOO_ENABLE_AUTH", "ja"),
        ("ZOO_ENABLE_QUORUM_AUTH", "yes"),
        ("ZOO_TLS_QUORUM_ENABLE", "true"),
        ("ZOO_TLS_ENABLED", "true"),
        ("ZOOKEEPER_SASL_ENABLED", "true"),
        ("ALLOW_ANONYMOUS_LOGIN", "no"),
        ("ALLOW_EMPTY_PASSWORD", "no"),
        ("ZOO_ADMIN_SERVER_ENABLED", "false"),
        ("ZOO_DISABLE_ADMIN_SERVER", "yes"),
        ("ZOO_ADMINSERVER_HOST", "localhost"),
        ("ZOO_CLIENT_PORT_ADDRESS", "127.0.0.1"),
    ] {
        let error = start(&root, &[(name, value)]).unwrap_err();
        assert!(error.starts_with(name), "{error}");
    }
}

/// The options about the admin port, whose address is otherwise a wildcard.
fn admin_defaults(variables: &[(&str, &str)]) -> String {
    let variables = variables.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let prepared = prepare(&Variables::new(variables), "zk", &Server::new().path("")).unwrap();
    prepared.options.iter().filter_map(|it| it.strip_prefix("-Dzookeeper.admin.")).collect()
}

#[test]
fn bitnamis_admin_server_is_off_or_on_loopback_unless_configured() {
    for marker in [("ALLOW_EMPTY_PASSWORD", "yes"), ("ALLOW_ANONYMOUS_LOGIN", "yes")] {
        assert_eq!(admin_defaults(&[marker]), "enableServer=false");
        let (config, _) = start(&Server::new(), &[marker]).unwrap();
        assert!(config.data_dir.ends_with("bitnami/zookeeper/data") && !config.admin.enabled);
        for (variable, expected) in [
            (("ZOO_ENABLE_ADMIN_SERVER", "yes"), "serverAddress=127.0.0.1"),
            (("ZOO_ADMIN_SERVER_PORT_NUMBER", "9"), "serverAddress=127.0.0.1"),
            (("ZOO_ADMIN_SERVER_ADDRESS", "0.0.0.0"), ""),
            (("JVMFLAGS", "-Dzookeeper.admin.serverAddress=192.0.2.1"), ""),
            (("ZOO_SUPER_PASSWORD", "secret"), ""),
            (("ZOO_CFG_EXTRA", "oxkeeper.admin.superUserOnly=false"), "enableServer=false"),
            (("ZOO_CFG_EXTRA", "oxkeeper.admin.superUserOnly=true"), "enableServer=false"),
        ] {
            assert_eq!(admin_defaults(&[marker, variable]), expected, "{variable:?}");
        }
    }
    assert_eq!(admin_defaults(&[("ZOO_MY_ID", "1")]), "");
    let (config, _) = start(&Server::new(), &[("ZOO_ADMIN_SERVER_ADDRESS", "192.0.2.1")]).unwrap();
    assert_eq!(config.properties.value("zookeeper.admin.serverAddress"), Some("192.0.2.1"));
}

#[test]
fn allowing_an_empty_password_does_not_lift_required_sasl() {
    let auth =
        [("ZOO_ENABLE_AUTH", "yes"), ("ZOO_SERVER_USERS", "a"), ("ZOO_SERVER_PASSWORDS", "b")];
    let contradictory = [("ALLOW_EMPTY_PASSWORD", "no"), ("ALLOW_ANONYMOUS_LOGIN", "yes")];
    for more in [&[("ALLOW_EMPTY_PASSWORD", "yes")][..], &contradictory] {
        let (config, _) = start(&Server::new(), &[&auth, more].concat()).unwrap();
        assert!(config.properties.is_true("zookeeper.sessionRequireClientSASLAuth"));
    }
}

#[test]
fn bitnamis_tls_closes_the_plaintext_port_unless_it_is_named() {
    let tls = [("ZOO_TLS_CLIENT_ENABLE", "true"), ("ZOO_TLS_CLIENT_KEYSTORE_FILE", "/k.jks")];
    assert!(start(&Server::new(), &tls).unwrap().0.listeners.plain.is_none());
    let named = [&tls[..], &[("ZOO_PORT_NUMBER", "9")]].concat();
    let (config, warnings) = start(&Server::new(), &named).unwrap();
    assert!(port(&config) == 9 && warnings.concat().contains("Port 9 serves clients without TLS"));
}

#[test]
fn a_restriction_is_added_to_a_mounted_file_or_stops_the_start() {
    let root = Server::new();
    fs::create_dir(root.path("conf")).unwrap();
    let mount =
        |line: &str| root.write("conf/zoo.cfg", &format!("dataDir=%/data\nclientPort=9\n{line}"));
    for (variable, key, strict, open) in [
        (("ZOO_ENABLE_ADMIN_SERVER", "no"), "admin.enableServer", "false", "True"),
        (("ZOOKEEPER_ADMIN_ENABLE_SERVER", "No"), "admin.enableServer", "false", "true"),
        (("ZOO_ADMIN_SERVER_ADDRESS", "::1"), "admin.serverAddress", "::1", "0.0.0.0"),
        (
            ("ZOO_CFG_EXTRA", "admin.snapshot.enabled=off"),
            "admin.snapshot.enabled",
            "false",
            "true",
        ),
        (("ZOO_SUPER_PASSWORD", "secret"), "oxkeeper.admin.superUserOnly", "true", "false"),
        (("ZOOKEEPER_SSL_QUORUM_CRL", "yes"), "ssl.quorum.crl", "true", "false"),
        (("ZOO_CFG_oxkeeper_console", "off"), "oxkeeper.console", "off", "read-only"),
    ] {
        for line in [String::new(), format!("{key}={strict}")] {
            mount(&line);
            let (config, _) = start(&root, &[variable]).unwrap();
            assert_eq!(config.properties.value(&format!("zookeeper.{key}")), Some(strict));
        }
        mount(&format!("{key}={open}"));
        let error = start(&root, &[variable]).unwrap_err();
        assert!(error.starts_with(variable.0) && error.contains("zoo.cfg wins"), "{error}");
    }
    let words = [("ZOO_4LW_COMMANDS_WHITELIST", "ruok, mntr")];
    for (line, starts) in
        [("", true), ("4lw.commands.whitelist=ruok", true), ("4lw.commands.whitelist=*", false)]
    {
        mount(line);
        let allows_mntr =
            start(&root, &words).map(|(config, _)| config.four_letter_words.allows("mntr"));
        assert_eq!(allows_mntr.ok(), starts.then_some(false), "{line}");
    }
    mount("");
    let error = start(&root, &[("ZOOKEEPER_CLIENT_PORT_ADDRESS", "127.0.0.1")]).unwrap_err();
    assert!(error.contains("lacks that key"), "{error}");
}

#[test]
fn one_variable_cannot_open_what_another_closes() {
    let variables = [("ZOO_ADMINSERVER_ENABLED", "false"), ("ZOO_ENABLE_ADMIN_SERVER", "yes")];
    let error = start(&Server::new(), &variables).unwrap_err();
    assert!(error.starts_with("ZOO_ADMINSERVER_ENABLED: it asks for admin.enableServer=false"));
    let (config, _) = start(&Server::new(), &[("ZOOKEEPER_ADMIN_ENABLE_SERVER", "no")]).unwrap();
    assert!(!config.admin.enabled);
}

/// A root with a mounted file that has this line.
fn mounted(line: &str) -> Server {
    let root = Server::new();
    fs::create_dir(root.path("conf")).unwrap();
    root.write("conf/zoo.cfg", &format!("dataDir=%/data\nclientPort=9\n{line}"));
    root
}

#[test]
fn the_defaults_of_the_admin_port_hold_beside_a_mounted_file() {
    let bitnami = ("ALLOW_ANONYMOUS_LOGIN", "yes");
    for (line, variables, expected) in [
        ("", &[bitnami][..], (false, None)),
        ("", &[bitnami, ("ZOO_ENABLE_ADMIN_SERVER", "yes")], (true, Some("127.0.0.1"))),
        ("admin.enableServer=true", &[bitnami], (true, Some("127.0.0.1"))),
        ("admin.serverAddress=0.0.0.0", &[bitnami], (true, Some("0.0.0.0"))),
        ("", &[bitnami, ("ZOO_SUPER_PASSWORD", "secret")], (true, None)),
    ] {
        let (config, _) = start(&mounted(line), variables).unwrap();
        let address = config.properties.value("zookeeper.admin.serverAddress");
        assert_eq!((config.admin.enabled, address), expected, "{line} {variables:?}");
    }
    for (line, warns) in [
        ("", true),
        ("admin.enableServer=false", false),
        ("admin.serverAddress=::1", false),
        // As in Java, the comment is part of the value, so the port is open.
        ("admin.enableServer=false # off", true),
    ] {
        let warnings =
            prepare(&Variables::new([]), "zk", &mounted(line).path("")).unwrap().warnings;
        assert_eq!(warnings.concat().contains("listens on all addresses"), warns, "{line}");
    }
}

#[test]
fn a_closing_flag_or_password_is_honoured_or_stops_the_start() {
    let off = ("JVMFLAGS", "-Dzookeeper.admin.enableServer=false");
    let checked = ("ZOO_CFG_EXTRA", "ssl.quorum.hostnameVerification=yes");
    let extra = ("ZOO_CFG_EXTRA", "oxkeeper.admin.superUserOnly=false");
    for (root, variables) in [
        (mounted("admin.enableServer=true"), &[off][..]),
        (mounted("admin.enableServer=true"), &[("KAFKA_OPTS", off.1)]),
        (Server::new(), &[off, ("ZOO_ADMINSERVER_ENABLED", "true")]),
        (Server::new(), &[("ZOO_SUPER_PASSWORD", "secret"), extra]),
        (mounted("ssl.quorum.hostnameVerification=false"), &[checked]),
        (
            mounted(""),
            &[checked, ("JVMFLAGS", "-Dzookeeper.ssl.quorum.hostnameVerification=false")],
        ),
    ] {
        let error = start(&root, variables).unwrap_err();
        assert!(error.starts_with(variables[0].0) && error.contains("wins over it"), "{error}");
    }
    let (config, _) =
        start(&mounted(""), &[("KAFKA_OPTS", "-Dzookeeper.admin.enableServer=no")]).unwrap();
    assert!(!config.admin.enabled);
    let words = [("ZOO_SERVER_ID", "1"), ("KAFKA_OPTS", "-Dzookeeper.4lw.commands.whitelist=ruok")];
    assert!(!start(&Server::new(), &words).unwrap().0.four_letter_words.allows("mntr"));
}

#[test]
fn a_restriction_in_another_spelling_stops_the_start() {
    for variable in [
        ("ZOOKEEPER_ADMIN_ENABLE_SERVER", "disabled"),
        ("ZOO_CFG_ADMIN_SERVER_ENABLED", "false"),
        ("ZOO_CFG_EXTRA", "admin.enableserver=false"),
        ("ZOO_CFG_EXTRA", "zookeeper.admin.enableServer=false"),
        ("ZOO_CFG_EXTRA", "clientPortAdress=zk1"),
        ("JVMFLAGS", "-Dzookeeper.admin.enableserver=false"),
        ("ZOO_ADMIN_SERVER", "off"),
        ("ZOO_ADMIN_ADDRESS", "10.1.2.3"),
        ("ZOO_ADMIN_HOST", "zk1.internal"),
        ("ZOO_OXKEEPER_CONSOLE", "off"),
    ] {
        let error = start(&Server::new(), &[variable]).unwrap_err();
        assert!(error.starts_with(variable.0), "{error}");
    }
    let harmless = [
        ("ZOO_ADMIN_SERVICE_HOST", "10.1.2.3"),
        ("ZOO_ADMIN_PORT", "tcp://10.1.2.3:8080"),
        ("ZOOKEEPER_ADMIN_SERVER_PORT_8080_TCP_ADDR", "10.1.2.3"),
        ("ZOO_ADMIN_ADDRESS", "0.0.0.0"),
        ("ZOO_ADMIN_SERVER", "on"),
        ("ZOO_ADMIN_DEBUG", "false"),
        ("ZOO_CFG_EXTRA", "admin.enableserver=true"),
    ];
    assert!(start(&Server::new(), &harmless).unwrap().0.admin.enabled);
}

#[test]
fn neither_an_error_nor_the_written_file_shows_a_password() {
    for variable in [
        ("ZOO_ENABLE_AUTH", "yes ZOO_SERVER_PASSWORDS=hush"),
        ("ZOO_TICK_TIME", "2000 ZOO_SUPER_PASSWORD=hush"),
        ("ZOO_MY_ID", "1 ZOO_SUPER_PASSWORD=hush"),
        ("ZOOKEEPER_ADMIN_ENABLE_SERVER", "no ZOO_SUPER_PASSWORD=hush"),
        ("ZOO_SUPER_PASSWORD_FILE", "hush"),
    ] {
        let error = start(&Server::new(), &[variable]).unwrap_err();
        assert!(error.starts_with(variable.0) && !error.contains("hush"), "{error}");
    }
    let extra = ("ZOO_CFG_EXTRA", "ssl.keystore.pasword=hush my.token=hush");
    let (config, _) = start(&Server::new(), &[extra]).unwrap();
    assert!(!config.file_text.contains("hush"), "{}", config.file_text);
}

#[test]
fn the_last_entry_of_one_variable_wins() {
    let extra = ("ZOO_CFG_EXTRA", "sslQuorum=true\nportUnification=true\nsslQuorum=false");
    assert!(!start(&Server::new(), &[extra]).unwrap().0.ensemble.tls.enabled);
    let error = start(&Server::new(), &[("ZOOKEEPER_SSL_QUORUM", "true"), extra]).unwrap_err();
    assert!(error.starts_with("ZOOKEEPER_SSL_QUORUM"), "{error}");
}

#[test]
fn a_comment_after_false_stops_the_start_and_the_error_says_why() {
    let root = mounted("admin.enableServer=false # off");
    assert!(start(&root, &[]).unwrap_err().contains("A comment after a value is part of it"));
    let error = start(&root, &[("ZOO_ADMINSERVER_ENABLED", "false")]).unwrap_err();
    assert!(error.contains("A comment after a value is part of it"), "{error}");
}

#[test]
fn each_image_reaches_the_disk_limit() {
    for variables in [
        &[("ZOO_CFG_EXTRA", "oxkeeper.diskLimit=80%")][..],
        &[("ZOO_CFG_OXKEEPER_DISKLIMIT", "80%")],
        &[("ZOOKEEPER_CLIENT_PORT", "2181"), ("ZOOKEEPER_OXKEEPER_DISK_LIMIT", "80%")],
    ] {
        let (config, _) = start(&Server::new(), variables).unwrap();
        assert_eq!(config.purge.disk_limit, Some(config::Size::Percent(80)), "{variables:?}");
    }
}

#[test]
fn the_port_of_the_own_line_wins_over_a_leftover_variable() {
    for name in ["ZOO_PORT", "ZOO_PORT_NUMBER", "ZOOKEEPER_CLIENT_PORT"] {
        let variables = [("ZOO_MY_ID", "1"), ("ZOO_SERVERS", LIST), (name, "2199")];
        let (config, warnings) = start(&Server::new(), &variables).unwrap();
        assert_eq!(port(&config), 2181);
        assert!(warnings[0].starts_with(&format!("{name} has no effect")), "{warnings:?}");
    }
    let only_tls = [("ZOO_SERVERS", "server.1=a:2888:3888;;2281"), ("ZOO_PORT", "2181")];
    assert_eq!(start(&Server::new(), &only_tls).unwrap().0.listeners.plain, None);
}

#[test]
fn the_ordinal_of_a_host_is_its_id_only_in_a_list_that_it_may_belong_to() {
    let id_with = |name, lines| start(&Server::new(), &[(name, lines)]).map(|(it, _)| ids(&it).0);
    for name in ["ZOO_SERVERS", "ZOO_CFG_EXTRA"] {
        assert_eq!(id_with(name, "server.1=a:1:2;2181"), Ok(1));
        assert_eq!(id_with(name, "server.1=127.0.0.1:1:2;2181 server.3=b:1:2;2181"), Ok(1));
        assert_eq!(id_with(name, "server.1=a:1:2;2181 server.2=b:1:2;2181"), Ok(2));
        assert_eq!(id_with(name, "server.1=0.0.0.0:1:2;2181 server.2=b:1:2;2181"), Ok(1));
        assert_eq!(id_with(name, "server.1=zk-0.zk-hs:1:2;2181"), Ok(2));
        assert_eq!(id_with(name, "server.1=zk-0:1:2;2181 server.3=zk-2:1:2;2181"), Ok(2));
        assert_eq!(id_with(name, "server.1=192.0.2.77:1:2;2181 server.3=b:1:2;2181"), Ok(2));
    }
}

#[test]
fn variables_that_the_official_image_starts_with_are_accepted() {
    let variables = [
        ("ZOO_CFG_EXTRA", "maxClientCnxns:7 standaloneEnabled=False admin.enableServer=FALSE"),
        ("ZOOKEEPER_SSL_CLIENT_ENABLE", "true"),
        ("ZOOKEEPER_SASL_CLIENTCONFIG", "Client"),
    ];
    let (config, _) = start(&Server::new(), &variables).unwrap();
    assert_eq!(config.listeners.max_client_cnxns, Some(7));
    assert!(!config.admin.enabled && config.ensemble.own_member().is_some());
}
