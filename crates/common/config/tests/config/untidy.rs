//! Files as people save them give the same result as clean ones, in the server and the scripts.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use config::{Config, Error, ServerId, SystemProperties, parse_properties};

use super::common::{Server, loaded};

const CLEAN: &str = "dataDir=%\ninitLimit=10\nsyncLimit=5\nstandaloneEnabled=false\n\
                     clientPortAddress=0::1\nclientPort=2181\nserver.1=[::1]:2888:3888;[::1]:2181\n\
                     server.2=zk2:2888:3888:observer\n";

/// The same text as different editors and authors leave it.
fn variants(text: &str) -> Vec<Vec<u8>> {
    let crlf = text.replace('\n', "\r\n");
    let texts = [
        text.to_owned(),
        crlf.clone(),
        text.replace('\n', "\r"),
        format!("\u{feff}{crlf}"),
        text.replace('\n', " \t\n"),
        text.replace('\n', "\u{a0}\n\u{3000}"),
        format!("\n\n{}", text.replace('\n', "\n \n")),
        text.trim_end().to_owned(),
        text.replace('=', " = "),
        text.replace('=', ": "),
        text.replace('=', " "),
        text.replace('=', "=\\\r\n   "),
    ];
    let utf16 = format!("\u{feff}{crlf}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    texts.into_iter().map(String::into_bytes).chain([utf16]).collect()
}

fn load(server: &Server, bytes: &[u8]) -> Result<Config, Error> {
    fs::write(server.path("zoo.cfg"), bytes).unwrap();
    Config::from_file(server.path("zoo.cfg"), &SystemProperties::default())
}

/// Runs a command after `zkEnv.sh`, with the server's directory as that of the configuration.
fn shell(server: &Server, command: &str) -> String {
    let scripts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../bin");
    let output = Command::new("bash")
        .args(["-c", &format!(". \"$ZOOBINDIR/zkEnv.sh\"; {command}")])
        .envs([("OXKEEPER_BIN", "/bin/sh"), ("LC_ALL", "C.UTF-8")])
        .envs([("ZOOBINDIR", scripts), ("ZOOCFGDIR", server.path(""))])
        .output()
        .unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_scripts_agree(server: &Server) {
    let bytes = fs::read(server.path("zoo.cfg")).unwrap();
    let entries = parse_properties(&bytes).unwrap();
    let want: String = entries.iter().map(|e| format!("{}={}\n", e.key, e.value)).collect();
    assert_eq!(shell(server, "config_entries"), want, "{:?}", String::from_utf8_lossy(&bytes));
}

#[test]
fn zoo_cfg_is_read_alike_however_it_was_saved() {
    let server = Server::new();
    server.write("myid", "1");
    let text = CLEAN.replace('%', server.path("").to_str().unwrap());
    let essence = |c: Config| (c.data_dir, c.listeners, c.ensemble);
    let clean = essence(loaded(load(&server, text.as_bytes())));
    let respelled = [
        text.replace("=0::1", "=[0::1]"),
        text.replace(":2888:3888", " : 2888 : 3888 "),
        text.replace("dataDir=", "dataDir=\\u002f"),
    ];
    for bytes in variants(&text).into_iter().chain(respelled.map(String::into_bytes)) {
        let read = essence(loaded(load(&server, &bytes)));
        assert_eq!(read, clean, "{:?}", String::from_utf8_lossy(&bytes));
        assert_scripts_agree(&server);
    }
}

#[test]
fn myid_is_read_alike_however_it_was_saved() {
    let server = Server::new();
    for bytes in variants("2\n").into_iter().chain([b"02".to_vec()]) {
        fs::write(server.path("myid"), &bytes).unwrap();
        assert_eq!(loaded(server.load("")).ensemble.my_id, Some(ServerId(2)), "{bytes:?}");
        assert_eq!(shell(&server, "read_myid \"$ZOOCFGDIR\""), "2\n", "{bytes:?}");
    }
}

#[test]
fn env_files_are_read_alike_however_they_were_saved() {
    let server = Server::new();
    let text = "JVMFLAGS='-Da=1'\nif true; then\n  ZOO_LOG_DIR=/日志\nfi\nreturn\n";
    let crlf = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16 = crlf.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.into(), format!("\u{feff}{text}").into(), crlf.into_bytes(), utf16] {
        for name in ["java.env", "zookeeper-env.sh"] {
            fs::write::<_, &Vec<u8>>(server.path(name), &bytes).unwrap();
            let printed = shell(&server, "printenv JVMFLAGS; echo \"$ZOO_LOG_DIR\"");
            assert_eq!(printed, "-Da=1\n/日志\n", "{name}: {bytes:?}");
            fs::remove_file(server.path(name)).unwrap();
        }
    }
}

#[test]
fn an_ambiguous_directory_is_javas_with_a_warning() {
    for (written, used, cause) in [
        ("/data # snapshots", "/data # snapshots", "after #"),
        ("\"/data\"", "\"/data\"", "quotes"),
        ("/zk\\data", "/zkdata", "backslash"),
    ] {
        let server = Server::new();
        let config = loaded(server.load_raw(&format!("dataDir={written}"), &[]));
        assert_eq!(config.data_dir, Path::new(used));
        let warning = &config.warnings()[0];
        assert!(warning.contains("line 1: dataDir") && warning.contains(cause), "{warning}");
        assert_scripts_agree(&server);
    }
}

#[test]
fn a_utf_8_directory_is_used_unless_java_has_made_its_own() {
    let server = Server::new();
    let config = loaded(server.load_raw("dataDir=%/数据", &[]));
    assert_eq!(config.data_dir, server.path("数据"));
    assert!(config.warnings()[0].ends_with("/\\u6570\\u636e"), "{:?}", config.warnings());
    assert_scripts_agree(&server);

    let javas = server.path(&"数据".bytes().map(char::from).collect::<String>());
    fs::create_dir(&javas).unwrap();
    let config = loaded(server.load_raw("dataDir=%/数据", &[]));
    assert_eq!(config.data_dir, javas);
    assert!(config.warnings()[0].contains("ISO-8859-1"), "{:?}", config.warnings());
    assert_scripts_agree(&server);

    for (bytes, used) in [
        (&b"dataDir=/\\u6570\\ud83d\\ude00"[..], "/数\u{1f600}"),
        (b"dataDir=/d\xe4ten", "/däten"),
        (b"dataDir=/old\ndataDir=/a\\ b\\\\c=d", "/a b\\c=d"),
    ] {
        assert_eq!(loaded(load(&server, bytes)).data_dir, Path::new(used));
        assert_scripts_agree(&server);
    }
}

#[test]
fn a_comment_or_quotes_that_java_refuses_are_dropped_with_a_warning() {
    let server = Server::new();
    let config = loaded(server.load("clientPort=\"2181\"\nserver.1=a:1:2 # first"));
    assert_eq!(config.listeners.plain.as_ref().unwrap().port, 2181);
    assert!(config.warnings()[1].contains("line 3: server.1 is read as \"a:1:2\""));
    assert_scripts_agree(&server);
}

#[test]
fn a_warning_about_a_password_does_not_show_it() {
    let config = loaded(Server::new().load("ssl.keyStore.password=\"hunter2\""));
    assert_eq!(config.properties.value("zookeeper.ssl.keyStore.password"), Some("\"hunter2\""));
    let [warning] = &config.warnings()[..] else { panic!("{:?}", config.warnings()) };
    assert!(warning.contains("quotes") && !warning.contains("hunter2"), "{warning}");
}

#[test]
fn a_word_that_java_takes_in_lower_case_only_is_named() {
    let config = loaded(Server::new().load("forceSync=NO"));
    assert!(config.storage.force_sync);
    assert!(config.warnings()[0].contains("=NO is not no in lower case"));
}

#[test]
fn a_missing_myid_shows_the_directory_as_it_was_read() {
    let error = Server::new().load(&CLEAN.replace('%', "/data # snapshots")).unwrap_err();
    assert!(error.to_string().contains("\"/data # snapshots\""), "{error}");
}

#[test]
fn the_purge_interval_takes_units() {
    let load = |value| Server::new().load(&format!("autopurge.purgeInterval={value}"));
    for (value, ms) in [
        ("2", 7_200_000),
        ("500ms", 500),
        ("30S", 30_000),
        ("5m", 300_000),
        ("1h", 3_600_000),
        ("30d", 2_592_000_000),
    ] {
        assert_eq!(loaded(load(value)).purge.interval, Some(Duration::from_millis(ms)), "{value}");
    }
    for value in ["0", "0m", "-1"] {
        assert_eq!(loaded(load(value)).purge.interval, None, "{value}");
    }
    for value in ["", "h", "1w", "1.5h"] {
        assert!(load(value).unwrap_err().to_string().contains("ms, s, m, h or d"), "{value}");
    }
}

#[test]
fn a_jaas_file_is_read_alike_however_it_was_saved() {
    let server = Server::new();
    let text = "// Kafka\nServer {\norg.apache.kafka.common.security.plain.PlainLoginModule REQUIRED\n\
                user_admin=\"ä\\\"${user.home}\";\n};\n";
    let flag = format!("-Djava.security.auth.login.config={}", server.path("jaas").display());
    let properties = SystemProperties::new(None, None, [flag.as_str(), "-Duser.home=/h"]);
    // Only properties files have other separators than `=`.
    let files = variants(&text.replace('=', "\u{1}"));
    for mut bytes in files {
        bytes.iter_mut().filter(|byte| **byte == 1).for_each(|byte| *byte = b'=');
        fs::write(server.path("jaas"), &bytes).unwrap();
        let (_, sections) = config::login_config(&properties).unwrap().unwrap();
        let users = sasl::Users::of_section(&sections, "Server").unwrap();
        assert_eq!(users.password("admin"), Some("ä\"/h"), "{bytes:?}");
    }
}
