//! Command lines that were written for `java`: a wrapper's `JAVA` may be this program.

use std::fs;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use testkit::java::{java_class_path, skip};
use testkit::process::free_port;

const PACKAGE: &str = "org.apache.zookeeper.";

fn ours(flags: &[&str], class: &str, args: &[&str]) -> Command {
    let mut command = Command::new(testkit::program!());
    command.args(flags).args(["-cp", "/no/such.jar"]).arg(format!("{PACKAGE}{class}")).args(args);
    command.env_remove("JVMFLAGS").env_remove("SERVER_JVMFLAGS").env_remove("CLIENT_JVMFLAGS");
    command
}

/// Exit code, standard output and standard error.
fn texts(output: &Output) -> (i32, String, String) {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code().unwrap(), text(&output.stdout), text(&output.stderr))
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn java_command_lines_start_and_query_a_server() {
    let folder = tempfile::tempdir().unwrap();
    let port = free_port().unwrap();
    let data = folder.path().join("data");
    let text = format!(
        "dataDir={}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n",
        data.display()
    );
    let file = folder.path().join("zoo.cfg");
    fs::write(&file, text).unwrap();
    let flags =
        ["-Xmx1G", "-Dzookeeper.4lw.commands.whitelist=conf", "--add-opens", "java.base/java.io=x"];
    let args = [file.to_str().unwrap()];
    let server = ours(&flags, "server.quorum.QuorumPeerMain", &args)
        .stdout(Stdio::null())
        .spawn()
        .map(Running)
        .unwrap();
    let end = Instant::now() + Duration::from_secs(60);
    let answer = loop {
        let args = ["127.0.0.1", &port.to_string(), "conf"];
        let asked = ours(&[], "client.FourLetterWordMain", &args).output().unwrap();
        match texts(&asked) {
            (0, answer, _) if !answer.contains("not currently serving") => break answer,
            refused => assert!(Instant::now() < end, "{refused:?}"),
        }
        std::thread::sleep(Duration::from_millis(20));
    };
    let command_line = fs::read_to_string(format!("/proc/{}/cmdline", server.0.id())).unwrap();
    assert!(command_line.contains("QuorumPeerMain"), "{command_line}");
    // The property has allowed the word.
    assert!(answer.starts_with(&format!("clientPort={port}\n")), "{answer}");
    let server_name = format!("127.0.0.1:{port}");
    let listed = ours(&[], "ZooKeeperMain", &["-server", &server_name, "ls", "/"]).output();
    assert!(texts(&listed.unwrap()).1.ends_with("[zookeeper]\n"));
}

/// Compares output and exit codes, in the cases where Java prints no stack trace.
#[test]
fn main_classes_match_javas_output() {
    let class_path = match java_class_path() {
        Ok(path) => path,
        Err(why) => return skip("main_classes_match_javas_output", &why),
    };
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_str().unwrap();
    for (class, args) in [
        ("Version", &["--short"][..]),
        ("Version", &["--none"]),
        ("Version", &["--short", "--full"]),
        ("client.FourLetterWordMain", &["localhost"]),
        ("server.PurgeTxnLog", &[]),
        ("server.PurgeTxnLog", &[path, "-n", "2"]),
        ("server.PurgeTxnLog", &[path, "-n", "3"]),
        ("server.SnapshotFormatter", &[]),
        ("server.SnapshotComparer", &[]),
        ("server.SnapshotRecursiveSummary", &[]),
        ("server.persistence.TxnLogToolkit", &["-h"]),
        ("server.util.LogChopper", &[]),
        ("server.TraceFormatter", &[]),
        ("server.quorum.QuorumPeerMain", &[]),
        ("server.quorum.QuorumPeerMain", &["/no/such/zoo.cfg"]),
        ("server.ZooKeeperServerMain", &["2181"]),
        ("server.auth.DigestAuthenticationProvider", &["super:test", "a:b:c"]),
    ] {
        let theirs = Command::new("java")
            .args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", &class_path])
            .arg(format!("{PACKAGE}{class}"))
            .args(args)
            .output()
            .unwrap();
        let (mut theirs, mut ours) =
            (texts(&theirs), texts(&ours(&["-Xmx1G"], class, args).output().unwrap()));
        // Log lines are not compared, nor is the reason that Oxkeeper prints first.
        for (_, out, _) in [&mut theirs, &mut ours] {
            *out = without_log(out).trim_end().to_owned();
        }
        ours.2 = ours.2.lines().filter(|line| !line.starts_with("oxkeeper: ")).collect();
        theirs.2 = theirs.2.lines().collect();
        assert_eq!(ours, theirs, "{class} {args:?}");
    }
}

/// A text up to where its first log line begins: `2026-12-17 20:41:28,943 ERROR [main:...`.
fn without_log(text: &str) -> &str {
    let is_time = |at: &usize| {
        let rest = &text.as_bytes()[*at..];
        rest.starts_with(b"20") && rest.get(19) == Some(&b',') && rest.get(10) == Some(&b' ')
    };
    (0..text.len()).find(is_time).map_or(text, |at| &text[..at])
}

#[test]
fn unknown_classes_and_the_version_flag_are_handled() {
    let (code, out, err) = texts(&ours(&[], "server.Nothing", &[]).output().unwrap());
    assert_eq!((code, out.as_str()), (1, ""));
    let start = "Error: Could not find or load main class org.apache.zookeeper.server.Nothing: ";
    assert!(err.starts_with(start) && err.lines().count() == 1, "{err}");
    // Start scripts parse the Java version like this.
    let asked = Command::new(testkit::program!()).arg("-version").output().unwrap();
    let (code, _, err) = texts(&asked);
    assert_eq!((code, err.split('"').nth(1)), (0, Some("17.0.0")), "{err}");
}

/// The server reports the missing file only if it has seen the flag that names it.
#[test]
fn no_flag_is_lost_behind_an_option_with_a_value() {
    let folder = tempfile::tempdir().unwrap();
    let flags = "--add-opens a/b=c -XX:VMOptionsFile=missing";
    fs::write(folder.path().join("flags"), flags).unwrap();
    let port = free_port().unwrap().to_string();
    for (line, kafka_opts) in [
        (format!("@flags {PACKAGE}server.ZooKeeperServerMain {port} data"), ""),
        (format!("server {flags} {port} data"), ""),
        (format!("server @flags {port} data"), ""),
        ("server --from-env".to_owned(), flags),
        ("server --from-env".to_owned(), "@flags"),
    ] {
        let errors = folder.path().join("errors");
        let mut command = Command::new(testkit::program!());
        command.args(line.split(' ')).current_dir(&folder);
        command.envs(
            ["ZOO_DATA_DIR", "ZOO_DATA_LOG_DIR", "ZOO_CONF_DIR"].map(|name| (name, folder.path())),
        );
        command.env("ZOO_PORT", &port).env("KAFKA_OPTS", kafka_opts);
        command.stdout(Stdio::null()).stderr(fs::File::create(&errors).unwrap());
        let mut server = Running(command.spawn().unwrap());
        testkit::poll::eventually(|| server.0.try_wait().unwrap().is_some());
        let errors = fs::read_to_string(errors).unwrap();
        assert!(errors.contains("\"missing\" cannot be read"), "{line} {kafka_opts}: {errors}");
    }
}
