//! The files that a site brings along from Java: environment, JAAS, logging, data.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use testkit::process::free_port;

use super::{Installed, wait_until};

const SASL: &str = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider";

/// An installation with a known client port.
struct Site {
    installed: Installed,
    address: String,
}

impl Site {
    /// `lines` are added to zoo.cfg.
    fn new(lines: &str) -> Self {
        let port = free_port().unwrap();
        let site = Site { installed: Installed::new(), address: format!("127.0.0.1:{port}") };
        let text = format!(
            "dataDir=@/data\nclientPort={port}\nclientPortAddress=127.0.0.1\n\
             admin.enableServer=false\n{lines}\n"
        );
        site.write("conf/zoo.cfg", &text);
        site
    }

    /// `@/` stands for the installation's directory.
    fn write(&self, name: &str, text: &str) {
        let text = text.replace("@/", self.installed.path("").to_str().unwrap());
        fs::write(self.installed.path(name), text).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.installed.path(name)).unwrap_or_default()
    }

    fn start(&self) {
        self.installed.succeed("zkServer.sh", &["start"]);
        wait_until("it serves", || self.installed.run("zkServer.sh", &["status"]).status.success());
    }

    /// Whether a command of the shell succeeds, and all that it prints.
    fn cli(&self, args: &[&str]) -> (bool, String) {
        let output = self.installed.run("zkCli.sh", &[&["-server", &self.address], args].concat());
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        (output.status.success(), printed)
    }

    fn out_file(&self) -> String {
        let files = fs::read_dir(self.installed.path("logs")).unwrap();
        let mut paths = files.map(|entry| entry.unwrap().path());
        fs::read_to_string(paths.find(|path| path.extension() == Some("out".as_ref())).unwrap())
            .unwrap()
    }
}

#[test]
fn the_variables_of_the_jvm_require_authentication() {
    for variable in ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"] {
        let site = Site::new(SASL);
        let line = format!("export {variable}=-Dzookeeper.sessionRequireClientSASLAuth=true\r\n");
        site.write("conf/java.env", &line);
        site.start();
        let (is_done, printed) = site.cli(&["create", "/a"]);
        assert!(!is_done && printed.contains("authenticat"), "{variable}: {printed}");
    }
}

#[test]
fn kafkas_login_module_authenticates_a_client() {
    let site = Site::new(SASL);
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let login = "username=\"admin\" password=\"pw\"";
    let jaas = format!(
        "Server {{ {module} {login} user_admin=\"pw\"; }};\nClient {{ {module} {login}; }};"
    );
    site.write("conf/jaas.conf", &jaas);
    site.write("conf/java.env", "JVMFLAGS=-Djava.security.auth.login.config=@/conf/jaas.conf");
    site.start();
    let (_, printed) = site.cli(&["whoami"]);
    assert!(printed.contains("sasl: admin"), "{printed}");
}

#[test]
fn all_scripts_find_the_data_directory_of_an_untidy_file() {
    let site = Site::new("dataDir : @/数 据 ");
    site.write(
        "conf/zoo.cfg",
        &format!("\u{feff}{}", site.read("conf/zoo.cfg").replace('\n', "\r\n")),
    );
    site.installed.succeed("zkServer-initialize.sh", &["--myid=1"]);
    site.start();
    site.installed.succeed("zkCleanup.sh", &["-n", "3"]);
    for name in ["myid", "zookeeper_server.pid", "version-2/snapshot.0"] {
        assert!(site.installed.path("数 据").join(name).exists(), "{name}");
    }
    assert!(!site.installed.path("data").exists());
}

#[test]
fn file_level_and_rotation_come_from_logback_or_log4j() {
    let logback = r#"<?xml version="1.0"?><!DOCTYPE configuration><configuration>
        <property name="dir" value="${unset:-@/own}"/>
        <!--appender name="F" class="ch.qos.logback.core.ConsoleAppender"/-->
        <appender name="F" class="ch.qos.logback.core.rolling.RollingFileAppender">
          <File>${dir}/zk.log</File>
          <rollingPolicy class="FixedWindowRollingPolicy"><maxIndex>2</maxIndex></rollingPolicy>
          <triggeringPolicy class="SizeBasedTriggeringPolicy"><MaxFileSize>1</MaxFileSize></triggeringPolicy>
        </appender>
        <root level="warn"><appender-ref ref="F"/></root></configuration>"#;
    let log4j = "dir=@/own\r\nlog4j.rootLogger=WARN, F\r\nlog4j.logger.kafka=${unset}\r\n\
                 log4j.appender.F=org.apache.log4j.RollingFileAppender\r\n\
                 log4j.appender.F.File=${dir}/zk.log\r\nlog4j.appender.F.MaxFileSize=1\r\n\
                 log4j.appender.F.maxBackupIndex=2\r\n";
    for (name, text) in [("conf/logback.xml", logback), ("conf/log4j.properties", log4j)] {
        // Each unknown key gives a warning, and each line fills a file.
        let site = Site::new("typo1=1\ntypo2=1\ntypo3=1\ntypo4=1");
        site.write(name, text);
        site.start();
        let files = ["own/zk.log", "own/zk.log.1", "own/zk.log.2"].map(|file| site.read(file));
        assert!(files.iter().all(|file| file.contains("WARN")), "{name}: {files:?}");
        assert!(!site.installed.path("own/zk.log.3").exists(), "{name}");
        assert_eq!(site.out_file(), "", "{name}");
    }
}

#[test]
fn a_logging_file_that_cannot_be_honoured_is_named_with_what_to_set() {
    let daily = "log4j.rootLogger=INFO, D, C\nlog4j.appender.C=org.apache.log4j.ConsoleAppender\n\
                 log4j.appender.D=org.apache.log4j.DailyRollingFileAppender\nlog4j.appender.D.File=@/d";
    for (name, text, cause) in [
        ("logback.xml", "<configuration><include file='x'/></configuration>", "<include>"),
        ("log4j.properties", "log4j.rootLogger=${a}\na=${a}", "refer to each other"),
        ("log4j.properties", daily, "rotates by time"),
    ] {
        let site = Site::new("");
        site.write(&format!("conf/{name}"), text);
        site.start();
        let out = site.out_file();
        let parts = ["WARN", name, cause, "log.maxfilesize"];
        assert!(out.lines().any(|line| parts.iter().all(|part| line.contains(part))), "{out}");
    }
}

/// A snapshot in which `/q` has had so many children.
fn snapshot_with_counter(counter: i32) -> Vec<u8> {
    let string = |text: &str| [&(text.len() as u32).to_be_bytes(), text.as_bytes()].concat();
    let mut bytes = [&b"ZKSN\0\0\0\x02"[..], &[0xff; 8], &[0; 8]].concat();
    for (path, counter) in [("", 0), ("/zookeeper", 0), ("/zookeeper/quota", 0), ("/q", counter)] {
        let stat = [&[0; 36][..], &counter.to_be_bytes(), &[0; 20]].concat();
        bytes.extend([string(path), string(""), vec![0xff; 8], stat].concat());
    }
    bytes.extend(string("/"));
    let (low, high) = bytes.iter().fold((1, 0), |(low, high), byte| {
        let low = (low + u64::from(*byte)) % 65521;
        (low, (high + low) % 65521)
    });
    [bytes, (high << 16 | low).to_be_bytes().into(), string("/")].concat()
}

#[test]
fn sequence_numbers_wrap_and_survive_a_restart() {
    let site = Site::new("");
    fs::create_dir_all(site.installed.path("data/version-2")).unwrap();
    let snapshot = snapshot_with_counter(i32::MAX - 1);
    fs::write(site.installed.path("data/version-2/snapshot.0"), snapshot).unwrap();
    for numbers in [&[i32::MAX - 1, i32::MAX, i32::MIN][..], &[i32::MIN + 1]] {
        site.start();
        for number in numbers {
            let (_, printed) = site.cli(&["create", "-s", "/q/n"]);
            assert!(printed.ends_with(&format!("Created /q/n{number}\n")), "{printed}");
        }
        assert!(!site.out_file().contains("digest"), "{}", site.out_file());
        site.installed.succeed("zkServer.sh", &["stop"]);
    }
}

#[test]
fn an_init_script_sources_the_environment_without_naming_its_folder() {
    let installed = Installed::new();
    fs::create_dir(installed.path("lib")).unwrap();
    symlink(testkit::program!(), installed.path("lib/oxkeeper")).unwrap();
    symlink(installed.path("bin/zkEnv.sh"), installed.path("link.sh")).unwrap();
    for file in ["bin/zkEnv.sh", "link.sh"] {
        let mut shell = Command::new("bash");
        shell.args(["-ec", r#". "$0"; echo on"#]).arg(installed.path(file));
        let output = shell.env_clear().env("PATH", "/usr/bin:/bin").output().unwrap();
        assert_eq!(output.stdout, b"on\n", "{output:?}");
    }
}

/// A running server with a TLS folder, which asks for no client certificate.
fn site_with_tls() -> Site {
    let site = Site::new("oxkeeper.tls.dir=@/tls/localhost\nssl.clientAuth=none");
    let dir = site.installed.path("tls");
    site.installed
        .succeed("oxkeeper", &["tls", "init", "--hosts", "localhost", dir.to_str().unwrap()]);
    site.start();
    site
}

#[test]
fn status_trusts_the_machine_if_the_folder_has_no_authority() {
    let site = site_with_tls();
    site.write("tls/localhost/ca.crt", "");
    let untrusted = site.installed.run("zkServer.sh", &["status"]);
    let notes = String::from_utf8_lossy(&untrusted.stderr);
    assert!(!untrusted.status.success() && notes.contains("certificate"), "{notes}");
    site.write("conf/java.env", "export SSL_CERT_FILE=@/tls/ca.crt");
    site.installed.succeed("zkServer.sh", &["status"]);
    fs::remove_file(site.installed.path("tls/localhost/ca.crt")).unwrap();
    site.installed.succeed("zkServer.sh", &["status"]);
}

#[test]
fn a_plain_word_at_a_tls_port_fails() {
    let site = site_with_tls();
    let (host, port) = site.address.split_once(':').unwrap();
    let output = site.installed.run("oxkeeper", &["4lw", host, port, "srvr"]);
    assert!(!output.status.success() && output.stdout.is_empty(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("uses TLS"), "{output:?}");
}
