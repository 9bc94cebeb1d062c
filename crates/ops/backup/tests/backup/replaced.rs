//! A server's history is replaced, and backup and change feed notice.

use super::*;

/// A server with a backup, and the position of the last change that a consumer has seen.
struct Site {
    shell: Shell,
    server: ServerProcess,
    early: Zxid,
    /// Without its time.
    position: String,
    checked_position: String,
}

impl Site {
    fn new() -> Self {
        Self::with(ServerOptions::new())
    }

    fn with(options: ServerOptions) -> Self {
        let mut shell = Shell::new();
        let options = options.config("dataLogDir", shell.path("logs").display());
        let server = shell.start("data", options);
        let mut client = connect(server.client_addr());
        let early = create(&mut client, "/a");
        shell.run("backup --to b");
        for dir in ["data", "logs"] {
            copy(&shell.path(dir), &shell.path(&format!("early-{dir}")));
        }
        create(&mut client, "/b /c");
        shell.run("backup --to b");
        let line = shell.json("changes /c");
        let [position, checked_position] =
            ["zxid", "position"].map(|field| line[field].as_str().unwrap().to_owned());
        Site { shell, server, early, position, checked_position }
    }

    fn remove(&self, dirs: &[&str]) {
        dirs.iter().for_each(|dir| fs::remove_dir_all(self.shell.path(dir)).unwrap());
    }

    /// Starts the server and takes it beyond the consumer's position.
    fn go_on(&mut self) {
        self.server.start_again().unwrap();
        self.shell.await_admin();
        create(&mut connect(self.server.client_addr()), "/w /x /y /z");
    }

    #[track_caller]
    fn assert_noticed(&self, since: &str) {
        let before = files(&self.shell.path("b"));
        self.shell.fails("backup --to b --keep 1h", "another history");
        self.shell.fails("backup --to b --follow", "another history");
        assert!(files(&self.shell.path("b")) == before);
        self.shell.run("backup verify b");
        self.shell.fails(&format!("changes / --since {since}"), "restore");
        assert!(self.shell.run("changes / --since oldest").contains("/z"));
        self.shell.run("backup --to new");
        self.shell.run("backup verify new");
    }

    /// Stops the server, and adds the snapshot of another one that has created these nodes.
    fn take_foreign_snapshot(&mut self, paths: &str) -> Zxid {
        let mut other = Shell::new();
        let server = other.start("data", ServerOptions::new());
        let zxid = create(&mut connect(server.client_addr()), paths);
        other.run("backup --to b");
        self.server.kill();
        let name = format!("data/version-2/snapshot.{:x}", zxid.0);
        fs::copy(other.path(&name), self.shell.path(&name)).unwrap();
        zxid
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to.join("version-2")).unwrap();
    for entry in fs::read_dir(from.join("version-2")).unwrap().map(Result::unwrap) {
        fs::copy(entry.path(), to.join("version-2").join(entry.file_name())).unwrap();
    }
}

#[test]
fn a_restart_is_no_replacement() {
    let mut site = Site::new();
    site.server.kill();
    // As after a move to another host with only Java's files.
    fs::remove_file(site.shell.path("data/version-2/oxkeeper.history")).unwrap();
    site.go_on();
    site.shell.run("backup --to b");
    site.shell.run("backup verify b");
    let changes = site.shell.run(&format!("changes / --since {}", site.checked_position));
    assert_eq!(changes.lines().count(), 4);
}

#[test]
fn a_restored_directory_beside_old_files() {
    for (is_early, epoch, keeps_snapshots) in
        [(true, "", false), (false, " --epoch 1", false), (true, " --epoch 1", true)]
    {
        let mut site = Site::new();
        site.server.kill();
        let at = if is_early { site.early.to_string() } else { site.position.clone() };
        site.shell.run(&format!("restore --from b --at {at} --data-dir restored{epoch}"));
        site.remove(if keeps_snapshots { &[] } else { &["data"] });
        copy(&site.shell.path("restored"), &site.shell.path("data"));
        site.go_on();
        site.assert_noticed(&site.position);
    }
}

#[test]
fn a_wiped_server_and_older_files() {
    for has_copy in [false, true] {
        let mut site = Site::new();
        let mut command = site.shell.command("changes /c --follow --since oldest");
        command.stdout(File::create(site.shell.path("seen")).unwrap()).stderr(Stdio::null());
        let mut consumer = Running(command.spawn().unwrap());
        eventually(|| fs::read_to_string(site.shell.path("seen")).unwrap().contains("/c"));
        // The consumer of a quiet subtree learns the time from a progress line.
        let quiet = site.shell.get("/changes?path=/quiet&since=now&progress=true");
        assert!(quiet.contains(&site.checked_position), "{quiet}");
        site.server.kill();
        site.remove(&["data", "logs"]);
        for dir in ["data", "logs"].iter().filter(|_| has_copy) {
            copy(&site.shell.path(&format!("early-{dir}")), &site.shell.path(dir));
        }
        site.go_on();
        site.assert_noticed(&site.checked_position);
        eventually(|| consumer.0.try_wait().unwrap().is_some());
        assert_eq!(consumer.0.wait().unwrap().code(), Some(1));
    }
}

#[test]
fn a_snapshot_of_another_server_beside_old_logs() {
    let (mut site, mut other) = (Site::new(), Shell::new());
    let server = other.start("data", ServerOptions::new());
    assert_eq!(create(&mut connect(server.client_addr()), "/other"), site.early);
    other.run("backup --to b");
    site.server.kill();
    site.remove(&["data"]);
    let name = format!("data/version-2/snapshot.{:x}", site.early.0);
    fs::create_dir_all(site.shell.path("data/version-2")).unwrap();
    fs::copy(other.path(&name), site.shell.path(&name)).unwrap();
    site.go_on();
    site.shell.fails("backup --to b", "digest mismatch");
    site.shell.fails(&format!("changes / --since {}", site.checked_position), "restore");
    site.shell.run("backup verify b");
    site.shell.run("backup --to new");
    site.shell.run("backup --to new");
}

#[test]
fn a_snapshot_of_another_server_at_the_end_of_the_backup() {
    for keeps_logs in [true, false] {
        let mut site = Site::new();
        assert_eq!(site.take_foreign_snapshot("/o /p /q").to_string(), site.position);
        site.remove(if keeps_logs { &[] } else { &["logs"] });
        site.go_on();
        site.assert_noticed(&site.checked_position);
    }
}

#[test]
fn a_snapshot_of_another_server_beyond_the_end_of_the_backup() {
    let mut site = Site::new();
    let last = create(&mut connect(site.server.client_addr()), "/d");
    assert_eq!(site.take_foreign_snapshot("/o /p /q /r /s"), last);
    site.go_on();
    site.shell.fails("backup --to b", "gap in the backup");
    site.shell.run("backup verify b --allow-gaps");
    site.shell.fails(&format!("changes / --since {}", site.position), "restore");
}

#[test]
fn a_restore_over_http() {
    let site = Site::new();
    let mut follower = site.shell.spawn("backup --to b --follow");
    let last = create(&mut connect(site.server.client_addr()), "/d");
    site.shell.await_backup("b", last);
    let snapshot = site.shell.path(&format!("data/version-2/snapshot.{:x}", site.early.0));
    let mut curl = site.shell.curl("/commands/restore");
    curl.args(["-H", "Content-Type: application/octet-stream", "--data-binary"]);
    assert!(curl.arg(format!("@{}", snapshot.display())).output().unwrap().status.success());
    let applied: Value = serde_json::from_str(&site.shell.get("/backup/status")).unwrap();
    assert_eq!(zxid_in(&applied["applied"]), last.next());
    eventually(|| follower.0.try_wait().unwrap().is_some());
    assert!(fs::read_to_string(site.shell.path("errors")).unwrap().contains("another history"));
    create(&mut connect(site.server.client_addr()), "/z");
    site.assert_noticed(&site.position);
}

#[test]
fn accepted_data_loss() {
    let mut site = Site::new();
    site.server.kill();
    let logs = site.shell.path("logs/version-2");
    fs::remove_file(logs.join(format!("log.{:x}", site.early.next().0))).unwrap();
    let (data, logs) = (site.shell.path("data"), site.shell.path("logs"));
    let config = format!("clientPort=1\ndataDir={}\ndataLogDir={}", data.display(), logs.display());
    fs::write(site.shell.path("zoo.cfg"), config).unwrap();
    site.shell.run("accept-data-loss zoo.cfg --yes");
    site.go_on();
    site.assert_noticed(&site.checked_position);
}

#[test]
fn a_snapshot_of_another_server_without_comparable_digests() {
    for (has_digests, paths) in [(true, "/o /é /q"), (false, "/o /p /q")] {
        for keeps_logs in [true, false] {
            let mut site = Site::with(ServerOptions::new().config("digest.enabled", has_digests));
            assert_eq!(site.take_foreign_snapshot(paths).to_string(), site.position);
            site.remove(if keeps_logs { &[] } else { &["logs"] });
            site.go_on();
            site.assert_noticed(&site.checked_position);
        }
    }
}

#[test]
fn an_event_id_from_a_snapshot_alone_notices_a_wipe() {
    let mut site = Site::new();
    let mut other = Shell::new();
    let server = other.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let written = create(&mut client, "/o");
    // A new session is a transaction that leaves no time in the tree.
    let _session = connect(server.client_addr());
    other.run("backup --to b");
    site.server.kill();
    site.remove(&["data", "logs"]);
    let name = format!("data/version-2/snapshot.{:x}", written.next().0);
    fs::create_dir_all(site.shell.path("data/version-2")).unwrap();
    fs::copy(other.path(&name), site.shell.path(&name)).unwrap();
    site.server.start_again().unwrap();
    site.shell.await_admin();
    let events = |site: &Site, since: &str| {
        let mut curl = site.shell.curl(&format!("/changes?path=/&since={since}"));
        let output = curl.args(["-H", "Accept: text/event-stream", "-w", "%{http_code}"]).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    let first = events(&site, "now");
    let id = first.lines().find_map(|line| line.strip_prefix("id: ")).unwrap();
    assert!(id.ends_with(&format!("@{written}")), "{id}");
    assert!(events(&site, id).ends_with("200"), "{id}");
    site.server.kill();
    site.remove(&["data", "logs"]);
    site.go_on();
    assert!(events(&site, id).ends_with("409"), "{id}");
}

#[test]
fn an_earlier_snapshot_of_another_server_without_digests() {
    for paths in ["/o", "/o /p"] {
        let mut site = Site::with(ServerOptions::new().config("digest.enabled", false));
        site.take_foreign_snapshot(paths);
        site.go_on();
        site.assert_noticed(&site.checked_position);
    }
}
