//! `--keep`, wrong clocks and full destinations.

use std::collections::BTreeSet;

use testkit::faults::Faults;

use super::*;

const MONTH_SECONDS: i64 = 30 * 24 * 3600;

fn snapshots(shell: &Shell, location: &str) -> usize {
    let listed = shell.json(&format!("backup list {location}"));
    listed["ranges"][0]["snapshots"].as_array().unwrap().len()
}

fn last_time(shell: &Shell) -> jiff::Timestamp {
    shell.json("backup list b")["ranges"][0]["last_time"].as_str().unwrap().parse().unwrap()
}

fn errors(shell: &Shell) -> String {
    fs::read_to_string(shell.path("errors")).unwrap_or_default()
}

#[test]
fn keep_needs_a_unit_unless_it_is_large() {
    let mut shell = Shell::new();
    for keep in ["3", "30", "3599", "1.5", "1e3"] {
        let output = shell.command(&format!("backup --to b --keep {keep}")).output().unwrap();
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && said.contains(&format!("{keep}d")), "{said}");
    }
    assert!(!shell.path("b").exists());
    let _server = shell.start("data", ServerOptions::new());
    let output = shell.command("backup --to b --keep 3600").output().unwrap();
    assert!(output.status.success() && String::from_utf8_lossy(&output.stderr).contains("3600s"));
    shell.fails("backup --to other list b", "name one backup");
}

#[test]
fn no_clock_step_removes_a_point_or_causes_a_snapshot() {
    let (mut shell, server_faults, host_faults) =
        (Shell::new(), Faults::new().unwrap(), Faults::new().unwrap());
    let mut server = shell.start("data", server_on(&server_faults));
    shell.run_on(&host_faults, "b");
    let first = create(&mut connect(server.client_addr()), "/a");
    shell.run("backup --to b --keep 7d");
    let steps = [(1, 0), (0, 1), (1, 1), (2, 2), (-1, -1), (-1, 0), (0, 0)];
    for (follows, restarts) in [(false, false), (false, true), (true, false)] {
        let _follower = follows.then(|| shell.spawn("backup --to b --keep 7d --follow"));
        for (server_months, host_months) in steps {
            server_faults.set_clock(server_months * MONTH_SECONDS).unwrap();
            host_faults.set_clock(host_months * MONTH_SECONDS).unwrap();
            if restarts {
                server.kill();
                server.start_again().unwrap();
                shell.await_admin();
            }
            let mut client = connect(server.client_addr());
            client.create("/a/n", b"", 2).unwrap();
            if follows {
                shell.await_backup("b", client.last_zxid());
            } else {
                drop(shell.run("backup --to b --keep 7d"));
            }
            // The end of the range is the server's time, so the step has taken effect.
            eventually(|| {
                let ahead = last_time(&shell).as_second() - jiff::Timestamp::now().as_second();
                (ahead - server_months * MONTH_SECONDS).abs() < 3600
            });
        }
    }
    let verified = shell.json("backup verify b");
    assert_eq!(verified["ranges"][0]["snapshots"], serde_json::json!([first.to_string()]));
}

#[test]
fn retention_goes_on_after_a_lasting_step_backwards() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", server_on(&faults));
    shell.run_on(&faults, "b");
    let mut client = connect(server.client_addr());
    let first = create(&mut client, "/a");
    shell.run("backup --to b --keep 1s");
    faults.set_clock(-MONTH_SECONDS).unwrap();
    eventually(|| {
        client.create("/a/n", b"", 2).unwrap();
        let result = shell.json("backup --to b --keep 1s");
        let has_pruned = zxid_in(&result["ranges"][0]["first_zxid"]) > first;
        assert_eq!(result["removed"]["snapshots"] != 0, has_pruned);
        has_pruned
    });
    shell.run("backup verify b");
}

#[test]
fn a_much_shorter_keep_needs_consent_or_a_full_destination() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", ServerOptions::new());
    shell.run_on(&faults, "b");
    let mut client = connect(server.client_addr());
    client.create("/a", &[1; 50_000], 0).unwrap();
    shell.run("backup --to b --keep 1h");
    for count in [2, 3] {
        client.create("/a/n", b"", 2).unwrap();
        age(&shell.path("b"), 900_000);
        // The server pauses between two snapshots.
        eventually(|| {
            shell.run("backup --to b --keep 1h");
            snapshots(&shell, "b") == count
        });
    }
    let before = files(&shell.path("b"));
    for command in ["backup --to b --keep 1m", "backup --to b --keep 1m --follow"] {
        shell.fails(command, "1 of 3 snapshots");
        shell.fails(command, "--yes");
    }
    assert!(files(&shell.path("b")) == before);
    fs::create_dir(shell.path("copy")).unwrap();
    before.iter().for_each(|(name, it)| fs::write(shell.path("copy").join(name), it).unwrap());
    assert_eq!(shell.json("backup --to copy --keep 1m --yes")["removed"]["snapshots"], 1);
    // A service is restarted with the same period, also after a run without one and a long pause.
    shell.run("backup --to copy");
    age(&shell.path("copy"), 1000 * MONTH_SECONDS);
    shell.run("backup --to copy --keep 1m");

    // Other files take whatever is freed.
    faults.set_capacity(0).unwrap();
    shell.fails("backup --to b --keep 1h", "pass a shorter --keep");
    shell.run("backup verify b");
    shell.fails("backup --to b --keep 1m", "No space left");
    assert_eq!(snapshots(&shell, "b"), 2);
    shell.run("backup verify b");

    age(&shell.path("b"), 120_000);
    faults.set_capacity(files(&shell.path("b")).values().map(|it| it.len() as i64).sum()).unwrap();
    assert_eq!(shell.json("backup --to b --keep 1m")["removed"]["snapshots"], 1);
    shell.run("backup verify b");
    assert_eq!(shell.restored("--from b"), tree(&mut client));
}

#[test]
fn a_log_that_does_not_fit_is_skipped_once_every_snapshot_has_expired() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", ServerOptions::new());
    shell.run_on(&faults, "b");
    let mut client = connect(server.client_addr());
    create(&mut client, "/a");
    shell.run("backup --to b --keep 1h");
    for _ in 0..10 {
        client.set_data("/a", &[1; 10_000], -1).unwrap();
    }
    faults.set_capacity(50_000).unwrap();
    shell.fails("backup --to b --keep 1h", "No space left");
    shell.run("backup verify b");
    age(&shell.path("b"), 3_600_000);
    // The server pauses between two snapshots.
    eventually(|| {
        let output = shell.command("backup --to b --keep 1h").output().unwrap();
        assert!(!output.status.success(), "{output:?}");
        String::from_utf8_lossy(&output.stderr).contains("gap in the backup: b has no room")
    });
    shell.run("backup --to b --keep 1h");
    assert_eq!(shell.restored("--from b"), tree(&mut client));
}

#[test]
fn expired_files_stay_if_their_space_is_too_small_for_the_manifest() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", ServerOptions::new());
    shell.run_on(&faults, "b");
    shell.run("backup --to b --keep 1h");
    create(&mut connect(server.client_addr()), "/a");
    age(&shell.path("b"), 900_000);
    eventually(|| {
        shell.run("backup --to b --keep 1h");
        snapshots(&shell, "b") == 2
    });
    age(&shell.path("b"), 3_600_000);
    // As large as one that lists many files.
    edit_manifest(&shell.path("b"), |manifest| manifest["history"] = "0".repeat(20_000).into());
    faults.set_capacity(0).unwrap();
    shell.fails("backup --to b --keep 1h", "No space left");
    shell.run("backup verify b");
}

#[test]
fn a_backup_stays_whole_if_the_pruning_of_a_full_destination_is_interrupted() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", ServerOptions::new());
    shell.run_on(&faults, "b");
    let mut client = connect(server.client_addr());
    shell.run("backup --to b --keep 1h");
    create(&mut client, "/a");
    age(&shell.path("b"), 900_000);
    eventually(|| {
        shell.run("backup --to b --keep 1h");
        snapshots(&shell, "b") == 2
    });
    age(&shell.path("b"), 3_600_000);
    // The expired files are smaller than their blocks, so the manifest fails after they are gone.
    edit_manifest(&shell.path("b"), |manifest| manifest["history"] = "0".repeat(3000).into());
    let manifest = fs::read(shell.path("b/manifest")).unwrap();
    faults.set_capacity(0).unwrap();
    for _ in 0..2 {
        shell.fails("backup --to b --keep 1h", "No space left");
        assert_eq!(fs::read(shell.path("b/manifest")).unwrap(), manifest);
        assert_eq!(snapshots(&shell, "b"), 1);
        shell.run("backup verify b");
        assert_eq!(shell.restored("--from b"), tree(&mut client));
    }
    faults.set_capacity(i64::MAX).unwrap();
    shell.run("backup --to b --keep 7d");
    assert!(files(&shell.path("b")).keys().all(|name| !name.starts_with("expired")));
    shell.run("backup verify b");
}

/// Advances the backup's own clock.
fn age(backup: &Path, by_ms: i64) {
    edit_manifest(backup, |manifest| {
        manifest["elapsed"]["ms"] = (manifest["elapsed"]["ms"].as_i64().unwrap() + by_ms).into();
    });
}

fn edit_manifest(backup: &Path, edit: impl FnOnce(&mut Value)) {
    let text = fs::read_to_string(backup.join("manifest")).unwrap();
    let mut manifest: Value = serde_json::from_str(text.split_once('\n').unwrap().1).unwrap();
    edit(&mut manifest);
    let json = manifest.to_string();
    let head = format!("oxkeeper-backup 1 {:08x}", crc32fast::hash(json.as_bytes()));
    fs::write(backup.join("manifest"), format!("{head}\n{json}")).unwrap();
}

#[test]
fn a_failing_backup_backs_off_and_recovers() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", ServerOptions::new());
    shell.run_on(&faults, "b");
    let mut client = connect(server.client_addr());
    client.create("/a", &[1; 50_000], 0).unwrap();
    faults.set_capacity(10_000).unwrap();
    let mut stopped = shell.spawn("backup --to b --follow");
    eventually(|| errors(&shell).contains("Retrying in 1 s"));
    Command::new("kill").arg(stopped.0.id().to_string()).status().unwrap();
    assert_eq!(stopped.0.wait().unwrap().code(), Some(1));
    assert!(!shell.get("/metrics").contains("backup_age_seconds"));

    let _follower = shell.spawn("backup --to b --follow");
    eventually(|| errors(&shell).contains("Retrying in 2 s"));
    faults.set_capacity(i64::MAX).unwrap();
    shell.await_backup("b", create(&mut client, "/b"));
    eventually(|| shell.get("/metrics").contains("\nbackup_age_seconds "));
}

#[test]
fn the_age_of_a_backup_grows_by_the_monotonic_clock() {
    let (mut shell, faults) = (Shell::new(), Faults::new().unwrap());
    let _server = shell.start("data", server_on(&faults));
    shell.run("backup --to b");
    faults.set_clock(MONTH_SECONDS).unwrap();
    eventually(|| {
        let metrics = shell.get("/metrics");
        let age = metrics.lines().find_map(|line| line.strip_prefix("backup_age_seconds "));
        (1.0..3600.0).contains(&age.unwrap().parse::<f64>().unwrap())
    });
}

#[test]
fn requests_for_snapshots_leave_only_those_that_the_server_would_have() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new().property("zookeeper.snapCount", 2000));
    let mut client = connect(server.client_addr());
    let on_server = || {
        let names = fs::read_dir(shell.path("data/version-2")).unwrap();
        let names = names.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        BTreeSet::from_iter(names.filter(|name| name.starts_with("snapshot.")))
    };
    let mut seen = BTreeSet::new();
    eventually(|| {
        client.create("/n", b"", 2).unwrap();
        assert!(shell.get("/backup/snapshot").contains("snapshot."));
        let present = on_server();
        assert!(present.len() == 2 && present.contains("snapshot.0"), "{present:?}");
        seen.extend(present);
        seen.len() > 3
    });
    // The server's own snapshot stays, and the history has no gap.
    while on_server().len() == 2 {
        client.create("/n", b"", 2).unwrap();
    }
    let own = on_server().difference(&seen).next().unwrap().clone();
    eventually(|| {
        client.create("/n", b"", 2).unwrap();
        !shell.get("/backup/snapshot").contains(&own)
    });
    assert!(on_server().contains(&own) && on_server().len() == 3);
    assert!(shell.run("changes /").starts_with("0x2 "));
}
