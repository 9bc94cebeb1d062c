//! Secrets are hidden however they were written.

use config::secrets::{hide_in_file, hide_value, is_secret};
use config::{Config, SystemProperties, keys};

use super::common::Server;

const SECRET: &str = "hush";

/// Entries with [`SECRET`].
const FORMS: &[&str] = &[
    "ssl.keyStore.password=hush",
    "ssl.keyStore.password: hush",
    "  ssl.keyStore.password\thush",
    "ssl.keyStore.password hush=hush",
    "ssl.keyStore.password=\"hush\" # hush",
    "ssl.keyStore.password=hush\nssl.keyStore.password=hush",
    "ssl.keyStore.password=\\\n  hush\\\n  # hush",
    "ssl.keyStore.pass\\\n  word=hush",
    "\\\nssl.keyStore.password hush",
    "ssl.keyStore.pass\\word=hush",
    "ssl.keyStore.\\u0070assword hush",
    "\u{feff}\u{a0}ssl.keyStore.password\u{a0}=hush",
    "ssl.keystore.PASSWORD2=hush",
    "ssl.keystore.pasword=hush",
    "zookeeper.ssl.keyStore.password=hush",
    "javax.net.ssl.trustStorePassword=hush",
    "metricsProvider.ssl.keyStore.password=hush",
    "DigestAuthenticationProvider.superDigest super:hush",
    "#ssl.keyStore.password=hush",
    " ! ## ssl.keyStore.\\u0070assword hush",
    "#ssl.keyStore.pass\\word=C:\\users\\hush",
    "#ssl.keyStore.password=\\\n#  hush",
    "#ssl.keyStore.password=\\\n  hush",
    "# the old password: hush",
    "# before May: ssl.keyStore.password hush",
    "# in C:\\conf\\\nssl.keyStore.\\u0070assword hush",
    "\\\n# password=hush",
    "initLimit=5 # password=hush",
    "snapCount=5\\\nssl.keyStore.password=hush",
    "initLimit=5\\\nssl.keyStore.password=hush",
    "server.1=a:1:2\\\nssl.keyStore.password=hush",
    "4lw.commands.whitelist=\"srvr\" # -Dx.password=hush",
    "JVMFLAGS=-Xmx1g \\\n -Dzookeeper.ssl.keyStore.pass\\u0077ord=hush hush",
    "export JVMFLAGS=\"-Da.password='hush -Dhush'\"",
    "-Dzookeeper.ssl.keyStore.password=hush",
    "login=DigestLoginModule required user_bob=\"hush\";",
    "auth=digest:bob:hush",
    "url=https://bob:hush@example.org/",
    "url=s3://KEY:hush/hush@bucket/x",
    "ssl.keyStore.password=\n  hush",
    "ssl.keyStore.password=\nsecret-hush",
    "ssl.keyStore.passwordhush",
    "ssl.keyStore.password-hush!hush",
    "ssl.keystore.pw=hush",
    "# addauth digest bob:hush",
    "# the keystore password is hush",
];

/// Everything that is logged or shown after loading a file.
fn shown(bytes: &[u8], flags: &str) -> String {
    let server = Server::new();
    std::fs::write(server.path("zoo.cfg"), bytes).unwrap();
    match Config::from_file(server.path("zoo.cfg"), &SystemProperties::new(Some(flags), None, [])) {
        Err(error) => error.to_string(),
        Ok(config) => {
            let values = config.properties.iter();
            let values = values.map(|(name, it)| format!("{name}={}", hide_value(name, &it.value)));
            let notes = config.notes.iter().map(ToString::to_string);
            values.chain(notes).chain([hide_in_file(&config.file_text)]).collect()
        }
    }
}

#[test]
fn no_form_of_an_entry_shows_its_secret() {
    for form in FORMS {
        for ending in ["\n", "\r\n", "\r"] {
            let text = format!("dataDir=./d\n{form}\nclientPort=2181\n").replace('\n', ending);
            let hidden = hide_in_file(&text);
            assert!(!hidden.contains(SECRET), "{form:?}: {hidden}");
            assert!(hidden.ends_with(&format!("{ending}clientPort=2181{ending}")), "{hidden}");
            let utf16 = format!("\u{feff}{text}");
            let utf16: Vec<u8> = utf16.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let latin1: Vec<u8> = text.replace('\u{feff}', "").chars().map(|c| c as u8).collect();
            for bytes in [text.as_bytes(), &utf16, &latin1] {
                let shown = shown(bytes, "").replace('\0', "");
                assert!(!shown.contains(SECRET), "{form:?}: {shown}");
            }
        }
    }
}

#[test]
fn a_full_width_equals_sign_shows_no_secret() {
    let shown = shown("dataDir=./d\nclientPort=2181\nssl.keyStore.password＝hush".as_bytes(), "");
    assert!(shown.contains("unknown setting") && !shown.contains(SECRET), "{shown}");
}

#[test]
fn no_flag_shows_its_secret() {
    for flags in [
        "-Dzookeeper.ssl.keyStore.password=hush hush hush",
        "-Djavax.net.ssl.keyStorePassword=hush",
        "-Dcom.sun.management.jmxremote.secretKey=hush",
        "-Dzookeeper.ssl.keyStore.password:hush",
        "-Dzookeeper.ssl.keyStore.password hush",
        "-Dzookeeper.ssl.keyStore.passwordhush",
        "-javaagent:agent.jar=port=1,password=hush",
        "\"-Dextra=-Xmx1g -Da.password=hush\"",
        "-Dzookeeper.snapCount=5,password=hush",
    ] {
        let shown = shown(b"dataDir=./d\nclientPort=2181", flags);
        let has_stray_word = flags.ends_with(" hush");
        let expected = if has_stray_word { "word 2 is no option" } else { "clientPort=2181" };
        assert!(shown.contains(expected) && !shown.contains(SECRET), "{flags}: {shown}");
    }
}

#[test]
fn everything_else_stays_as_written() {
    let text = "# Keep the password in a file. See C:\\users\\\r\ndataDir : /run/secrets/\\\n  zk\r\
                ssl.keyStore.passwordPath=/p\nserver.1=zk.secrets.svc:2888:3888\n\nlast=\\";
    assert_eq!(hide_in_file(text), text);
    assert_eq!(hide_in_file("# a.password : x\r\nb=1"), "# a.password=(hidden)\r\nb=1");
    assert_eq!(hide_value("url", "https://host:8080/a@b"), "https://host:8080/a@b");
    assert!(hide_in_file("ssl.keyStore.password=\nother=1").ends_with("\nother=1"));
    let flags = hide_value("flags", "-Da=1 -Db.password=x y -Dc=2");
    assert_eq!(flags, "-Da=1 -Db.password=(hidden) -Dc=2");
    for name in keys::all().map(keys::KeySpec::name) {
        let lower = name.to_ascii_lowercase();
        assert_eq!(
            is_secret(name),
            lower.ends_with("password") || lower.ends_with("superdigest"),
            "{name}"
        );
    }
}
