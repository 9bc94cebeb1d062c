//! Which state `--at` names, and what is refused as not whole.

use testkit::ensemble::EnsembleOptions;
use testkit::faults::Faults;

use super::*;

/// Copies of the snapshots and logs of a member, which has one log for each of three epochs.
fn three_epochs(shell: &Shell, has_digests: bool) -> [Zxid; 3] {
    three_epochs_of(shell, has_digests, ["/a", "/a/b", "/a/b/c"])
}

fn three_epochs_of(shell: &Shell, has_digests: bool, paths: [&str; 3]) -> [Zxid; 3] {
    let options = EnsembleOptions::voters([ServerKind::Ox; 2])
        .property("zookeeper.digest.enabled", has_digests)
        .property("zookeeper.preAllocSize", 16);
    let mut ensemble = options.start().unwrap();
    let ends = paths.map(|path| {
        ensemble.start_all().unwrap();
        ensemble.wait_until_all_serve().unwrap();
        let end = create(&mut ensemble.client(2).unwrap(), path);
        ensemble.wait_until_equal().unwrap();
        [1, 2].into_iter().for_each(|id| ensemble.kill(id));
        end
    });
    let (vfs, dir) = (storage::vfs::OsVfs, ensemble.data_dir(2).join("version-2"));
    let first = storage::snapshots(&vfs, &dir).unwrap().into_iter().take(1);
    fs::create_dir(shell.path("copy")).unwrap();
    for file in first.chain(storage::logs(&vfs, &dir).unwrap()) {
        fs::copy(&file.path, shell.path("copy").join(file.name())).unwrap();
    }
    ends
}

fn remove_logs_of(shell: &Shell, epoch: u32) {
    let logs = storage::logs(&storage::vfs::OsVfs, &shell.path("copy")).unwrap();
    let logs = logs.iter().filter(|log| log.zxid.epoch() == epoch);
    logs.for_each(|log| fs::remove_file(&log.path).unwrap());
}

#[test]
fn a_point_must_exist() {
    let shell = Shell::new();
    let ends = three_epochs(&shell, true);
    let restore = |at: &str| format!("restore --from copy --data-dir r --dry-run --at {at}");
    shell.fails(&restore("0x10000002"), "there is no transaction 0x10000002");
    shell.fails(&restore(&Zxid(ends[0].0 + 500).to_string()), &format!("nearest are {}", ends[0]));
    shell.fails(&restore("1234567890"), "@SECONDS");
    shell.fails(&restore("2999-01-01T00:00:00Z"), "outside the restorable range");
    shell.fails(&restore("@86400"), "outside the restorable range");
    let start = Zxid::new(ends[1].epoch(), 0);
    assert_eq!(shell.json(&restore(&start.to_string()))["zxid"], ends[0].to_string());

    fs::create_dir(shell.path("member")).unwrap();
    fs::write(shell.path("member/myid"), "1").unwrap();
    let by_age = "restore --from copy --data-dir member --at 0s";
    shell.fails(by_age, &format!("Pass --at {} on every host", ends[2]));
    assert!(!shell.path("member/version-2").exists());
}

#[test]
fn a_missing_epoch_is_noticed_with_and_without_digests() {
    for (has_digests, missing) in [(true, 0), (true, 1), (false, 0), (false, 1)] {
        let shell = Shell::new();
        let ends = three_epochs(&shell, has_digests);
        let restore = "restore --from copy --data-dir r --dry-run";
        let before = shell.json(&format!("{restore} --at {} --allow-unverified", ends[0]));
        remove_logs_of(&shell, ends[missing].epoch());
        shell.fails(restore, "seem to be missing");
        shell.run(&format!("{restore} --allow-unverified"));
        if missing == 1 {
            // The lost log may have had writes of that same time.
            shell.fails(&format!("{restore} --at {}", before["time"].as_str().unwrap()), "missing");
        }
    }
}

#[test]
fn the_missing_end_of_an_epoch_shows_in_the_next_create() {
    let shell = Shell::new();
    let ends = three_epochs_of(&shell, false, ["/a", "/b /c", "/d"]);
    let (vfs, restore) = (storage::vfs::OsVfs, "restore --from copy --data-dir r --dry-run");
    let logs = storage::logs(&vfs, &shell.path("copy")).unwrap();
    let log = &logs.iter().rfind(|log| log.zxid <= ends[1]).unwrap().path;
    let mut reader = storage::log::LogReader::open(&vfs, log).unwrap();
    let mut records = std::iter::from_fn(|| reader.next().unwrap().map(|it| (it.zxid, it.offset)));
    let (_, offset) = records.find(|(zxid, _)| *zxid == ends[1]).unwrap();
    File::options().write(true).open(log).unwrap().set_len(offset).unwrap();
    shell.fails(restore, "seem to be missing");
}

#[test]
fn a_time_between_the_last_log_and_a_newer_snapshot_is_refused() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    create(&mut client, "/wanted");
    let time_ms = client.get_data("/wanted", false).unwrap().1.mtime_ms;
    fs::create_dir(shell.path("copy")).unwrap();
    let copy = |files: Vec<storage::NamedFile>| {
        for file in files {
            fs::copy(&file.path, shell.path("copy").join(file.name())).unwrap();
        }
    };
    let (vfs, dir) = (storage::vfs::OsVfs, shell.path("data/version-2"));
    copy(storage::logs(&vfs, &dir).unwrap());
    create(&mut client, "/mistake");
    shell.run("backup --to b");
    copy(storage::snapshots(&vfs, &dir).unwrap());
    let at = format!("@{}.{:03}", time_ms / 1000, time_ms % 1000);
    shell.fails(&format!("restore --from copy --data-dir r --at {at}"), "before the snapshot");
}

#[test]
fn a_time_that_the_clock_showed_twice_is_refused() {
    let (mut shell, clock) = (Shell::new(), Faults::new().unwrap());
    let server = shell.start("data", server_on(&clock));
    let mut client = connect(server.client_addr());
    create(&mut client, "/v");
    shell.run("backup --to b");
    let mut set = |offset_s, value: &str| {
        clock.set_clock(offset_s).unwrap();
        sleep(Duration::from_millis(3));
        let stat = client.set_data("/v", value.as_bytes(), -1).unwrap();
        (stat.mzxid, format!("@{}.{:03}", stat.mtime_ms / 1000, stat.mtime_ms % 1000))
    };
    set(86_400, "tomorrow");
    let (first, after_spike) = set(0, "wanted");
    set(0, "mistake");
    shell.run("backup --to b");
    let commands = |at: &str| {
        let restore = |from| format!("restore --from {from} --path /v --dry-run --at {at}");
        [restore("b"), restore("data"), format!("undelete /v --dry-run --at {at}")]
    };
    for command in commands(&after_spike) {
        assert_eq!(shell.json(&command)["zxid"], first.to_string());
    }
    let (second, _) = set(-3600, "an hour ago");
    set(0, "now");
    shell.run("backup --to b");
    for command in commands(&after_spike) {
        shell.fails(&command, &format!("Pass --at {first} ("));
        shell.fails(&command, &format!("or --at {second} ("));
    }
}

#[test]
fn a_prune_of_most_nodes_needs_consent_and_spares_ephemerals() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let at = create(&mut client, "/app");
    create(&mut client, "/app/a /app/b /app/locks");
    client.create("/app/locks/held", b"", 1).unwrap();
    let (now, prune) =
        (tree(&mut client), format!("restore --from data --at {at} --path /app --prune"));
    shell.fails(&prune, "would delete 2 of the 3 nodes");
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let closed = shell.command(&format!("{prune} --yes")).stdout(writer).status().unwrap();
    assert_eq!((closed.code(), tree(&mut client)), (Some(1), now));
    assert_eq!(shell.json(&format!("{prune} --yes"))["deleted"], 2);
    assert_eq!(client.get_children("/app", false).unwrap(), ["locks"]);
}

#[test]
fn a_prune_deletes_only_what_its_plan_has_shown() {
    let mut shell = Shell::new();
    let server = shell.start("data", ServerOptions::new());
    let mut client = connect(server.client_addr());
    let at = create(&mut client, "/app /app/a");
    client.delete("/app/a", -1).unwrap();
    // The plan does not fit into the pipe, so the command waits for its reader.
    create(&mut client, &format!("/app/{}", "x".repeat(300_000)));
    let mut prune = shell.command(&format!("restore --from data --at {at} --path /app --prune"));
    let mut running = Running(prune.stdout(Stdio::piped()).spawn().unwrap());
    let mut plan = running.0.stdout.take().unwrap();
    std::io::Read::read_exact(&mut plan, &mut [0]).unwrap();
    create(&mut client, "/app/a /app/new");
    std::io::copy(&mut plan, &mut std::io::sink()).unwrap();
    assert!(running.0.wait().unwrap().success());
    assert_eq!(client.get_children("/app", false).unwrap(), ["a", "new"]);
}

#[test]
fn commands_give_the_result_of_the_model_or_change_nothing() {
    // Timing decides how many commands meet a fault, so one run may have too few that succeed.
    let mut successes = BTreeMap::<_, usize>::new();
    let has_enough = (1..=5).any(|seed| {
        let counts = conformance::recovery::run(seed, 80).unwrap_or_else(|error| panic!("{error}"));
        for (command, [ok, _]) in counts {
            *successes.entry(command).or_default() += ok;
        }
        successes.len() == 3 && successes.values().all(|ok| *ok > 2)
    });
    assert!(has_enough, "{successes:?}");
}
