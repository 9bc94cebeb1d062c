//! `oxkeeper settings`

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;
use testkit::client::{Client, Hello};
use testkit::poll::eventually;
use testkit::process::{four_letter_word, free_port, loopback};

use crate::cluster::{Cluster, SUPER, SUPER_DIGEST};
use crate::program::{Server, oxkeeper, texts};

/// A standalone server with a file of its own.
struct Single {
    server: Server,
    folder: TempDir,
}

impl Single {
    fn start(lines: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self::start_in(folder, lines)
    }

    fn start_in(folder: TempDir, lines: &str) -> Self {
        let text = format!(
            "dataDir={}/data\nclientPort={}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
             forceSync=no\npreAllocSize=64\n{lines}\n",
            folder.path().display(),
            free_port().unwrap()
        );
        fs::write(folder.path().join("zoo.cfg"), text).unwrap();
        Single { server: Server::start(&["server", "zoo.cfg"], folder.path()), folder }
    }

    fn add(&self, lines: &str) {
        append(&self.folder.path().join("zoo.cfg"), lines);
    }

    fn run(&self, arguments: &[&str]) -> (i32, String, String) {
        let servers = format!("--servers=localhost:{}", self.server.port);
        texts(&oxkeeper(arguments).arg(servers).output().unwrap())
    }

    #[track_caller]
    fn reload(&self) -> String {
        let (code, out, err) = self.run(&["settings", "reload"]);
        assert_eq!(code, 0, "{err}");
        out
    }

    #[track_caller]
    fn setting(&self, key: &str) -> Value {
        let (code, out, err) = self.run(&["settings", "show", key, "--json"]);
        assert_eq!(code, 0, "{err}");
        serde_json::from_str::<Value>(&out).unwrap()["settings"][0].take()
    }

    fn client(&self) -> Result<Client, testkit::client::Error> {
        Client::connect(loopback(self.server.port), &Hello::with_timeout_ms(40_000))
    }

    fn word(&self, word: &str) -> String {
        four_letter_word(loopback(self.server.port), word, std::time::Duration::from_secs(30))
            .unwrap()
    }
}

fn append(file: &Path, lines: &str) {
    fs::write(file, fs::read_to_string(file).unwrap() + lines + "\n").unwrap();
}

#[test]
fn a_reload_applies_what_it_can_and_names_the_rest() {
    let single = Single::start(&format!("DigestAuthenticationProvider.superDigest={SUPER_DIGEST}"));
    assert!(single.word("conf").contains("not in the whitelist"));
    single.add("4lw.commands.whitelist=conf\nmaxClientCnxns=77\ntickTime=1234");
    assert_eq!(single.setting("maxClientCnxns")["state"], "reload pending");

    let out = single.reload();
    assert!(out.contains("applied maxClientCnxns: 60 -> 77"), "{out}");
    assert!(out.contains("needs a restart for tickTime: 3000 -> 1234"), "{out}");
    assert!(single.word("conf").contains("tickTime=3000\nmaxClientCnxns=77\n"));
    let limit = single.setting("maxClientCnxns");
    assert_eq!((&limit["value"], &limit["state"]), (&"77".into(), &"applied".into()));
    assert_eq!(limit["origin"], "zoo.cfg line 9");
    assert_eq!(single.setting("tickTime")["state"], "restart pending");

    let (_, all, _) = single.run(&["settings", "show"]);
    assert!(all.contains("superDigest") && !all.contains(SUPER_DIGEST), "{all}");
    assert!(single.run(&["events"]).1.contains("maxClientCnxns=77"));
}

#[test]
fn a_file_with_an_error_changes_nothing() {
    let single = Single::start("maxCnxns=500");
    let file = single.folder.path().join("zoo.cfg");
    let sound = fs::read_to_string(&file).unwrap();
    for mistake in [
        "maxCnxns=many",
        "oxkeeper.memoryLimit=4",
        "oxkeeper.console=readonly",
        "console.threshold=LOUD",
        "oxkeeper.preferredLeaders=zk1",
        "tickTime=soon",
    ] {
        fs::write(&file, format!("{sound}maxClientCnxns=77\n{mistake}\n")).unwrap();
        let (code, _, err) = single.run(&["settings", "reload"]);
        let key = mistake.split('=').next().unwrap();
        assert!(code == 1 && err.contains("nothing was changed") && err.contains(key), "{err}");
        assert_eq!(single.setting("maxClientCnxns")["value"], "60");
    }
}

#[test]
fn a_full_memory_limit_is_raised_without_a_disconnect() {
    let single = Single::start("oxkeeper.memoryLimit=8m");
    let mut client = single.client().unwrap();
    let value = vec![0; 200_000];
    assert!((0..100).any(|_| client.create("/node-", &value, 2).is_err()));
    single.add("oxkeeper.memoryLimit=64m");
    assert!(single.reload().contains("oxkeeper.memoryLimit: 8m -> 64m"));
    for _ in 0..100 {
        client.create("/node-", &value, 2).unwrap();
    }
}

#[test]
fn a_reload_begins_to_purge() {
    let single = Single::start("snapCount=10");
    let snapshots = || {
        let files = fs::read_dir(single.folder.path().join("data/version-2")).unwrap().flatten();
        files.filter(|file| file.file_name().to_string_lossy().starts_with("snapshot.")).count()
    };
    let mut client = single.client().unwrap();
    eventually(|| {
        (0..20).for_each(|_| drop(client.create("/node-", b"", 2).unwrap()));
        snapshots() > 6
    });
    single.add("autopurge.purgeInterval=1s\nautopurge.snapRetainCount=4");
    single.reload();
    eventually(|| snapshots() == 4);
}

#[test]
fn a_reload_of_the_tls_mode_ends_plain_text_and_allows_it_again() {
    let folder = tempfile::tempdir().unwrap();
    let certificates = folder.path().join("certs");
    let mut init = oxkeeper(&["tls", "init", "--hosts", "zk1"]);
    assert!(init.arg(&certificates).output().unwrap().status.success());
    let lines =
        format!("oxkeeper.tls.dir={}/zk1\noxkeeper.tls.mode=prefer", certificates.display());
    let single = Single::start_in(folder, &lines);
    let tls = format!("--tls-dir={}/client", certificates.display());
    let mut plain = single.client().unwrap();
    let (_, sessions, err) = single.run(&["session", "list", &tls]);
    assert!(sessions.contains(" plain"), "{sessions}{err}");

    single.add("oxkeeper.tls.mode=require");
    let (code, out, err) = single.run(&["settings", "reload", &tls]);
    assert!(code == 0 && out.contains("applied oxkeeper.tls.mode"), "{out}{err}");
    plain.wait_closed().unwrap();
    assert!(single.client().is_err());

    single.add("oxkeeper.tls.mode=prefer");
    assert_eq!(single.run(&["settings", "reload", &tls]).0, 0);
    single.client().unwrap();
}

#[test]
fn members_are_compared_and_reloaded_through_one_of_them() {
    let cluster = Cluster::start(false);
    let servers = format!("--servers=127.0.0.1:{}", cluster.ports[0][0]);
    let run = |arguments: &[&str]| {
        texts(&oxkeeper(&["settings", &servers, SUPER]).args(arguments).output().unwrap())
    };
    let file = |id: usize| {
        let (_, out, _) = run(&["show", "tickTime", "--json", &format!("--member={id}")]);
        let report: Value = serde_json::from_str(&out).unwrap();
        PathBuf::from(
            report["settings"][0]["origin"].as_str().unwrap().split(" line").next().unwrap(),
        )
    };
    let (code, out, err) = run(&["diff"]);
    assert!(code == 0 && out.contains("No running value differs"), "{out}{err}");

    let checksum = |id| {
        let page = cluster.http(id, "GET /metrics", "");
        page.lines().find(|line| line.starts_with("settings_checksum ")).unwrap().to_owned()
    };
    assert_eq!(checksum(1), checksum(2));

    append(&file(2), "maxCnxns=900");
    let (code, out, _) = run(&["diff"]);
    assert!(code == 0 && out.contains("server 2: reload pending: maxCnxns=900"), "{out}");
    append(&file(2), "oxkeeper.memoryLimit=300m");
    assert!(run(&["reload", "--all"]).1.contains("server 2: applied oxkeeper.memoryLimit"));
    let (code, out, err) = run(&["diff"]);
    assert!(code == 1 && out.contains("300m") && out.contains("900"), "{out}");
    assert!(err.contains("should not differ in oxkeeper.memoryLimit\n"), "{err}");
    assert!(checksum(1) != checksum(2) && checksum(1) == checksum(3));

    append(&file(3), &cluster.line(1).replacen("127.0.0.1", "127.0.0.9", 1));
    assert!(run(&["diff"]).1.contains("server 3: restart pending: server.1=127.0.0.9"));

    append(&file(2), "maxCnxns=many");
    assert!(run(&["diff"]).2.contains("the file of server 2 has an error"));
    append(&file(3), "maxCnxns=900");
    let (code, _, err) = run(&["reload", "--all"]);
    assert!(code == 1 && err.contains("Server 3 was not asked"), "{err}");
    assert!(run(&["show", "maxCnxns", "--member=3"]).1.contains("reload pending"));
}

#[test]
fn sessions_are_listed_by_user() {
    let single = Single::start("");
    let [mut named, _other] = [(); 2].map(|()| single.client().unwrap());
    named.auth("digest", b"kafka:secret").unwrap();
    let (_, out, err) = single.run(&["session", "list", "--user", "kafka"]);
    assert!(out.lines().count() == 1 && out.contains(" user=kafka plain"), "{out}{err}");
}
