//! A container's data stays on its volume, and edits of a generated `zoo.cfg` count.

use std::fs;

use super::common::Server;
use super::environment::start;

fn with_volumes(points: &[&str]) -> Server {
    let root = Server::new();
    points.iter().chain(&["proc/self"]).for_each(|at| fs::create_dir_all(root.path(at)).unwrap());
    let line = |at: &&str| format!("9 8 8:1 /docker/volumes/named/_data /{at} rw - ext4\n");
    root.write("proc/self/mountinfo", &points.iter().map(line).collect::<String>());
    root
}

#[test]
fn a_variable_that_the_image_ignores_does_not_move_data_off_the_volume() {
    let root = with_volumes(&["var/lib/zookeeper/data", "var/lib/zookeeper/log"]);
    let scratch = root.path("scratch").display().to_string();
    let variables = [("ZOOKEEPER_CLIENT_PORT", "2181"), ("ZOOKEEPER_DATA_DIR", &scratch)];
    let (config, warnings) = start(&root, &variables).unwrap();
    assert_eq!(config.data_dir, root.path("var/lib/zookeeper/data"));
    assert!(warnings.concat().contains("ZOOKEEPER_DATA_DIR has no effect"), "{warnings:?}");
}

#[test]
fn an_empty_tree_is_not_served_beside_a_volume_with_data() {
    for volume in ["mnt/zookeeper", "mnt/storage", "var/lib/confluent/zk"] {
        let root = with_volumes(&[volume]);
        let outside = root.path(&format!("{volume}/../other")).display().to_string();
        for variables in [&[][..], &[("ZOO_DATA_DIR", &*outside)]] {
            let (_, warnings) = start(&root, variables).unwrap();
            assert!(warnings.concat().contains("dataDir /"), "{volume}: {warnings:?}");
        }
        fs::create_dir_all(root.path(&format!("{volume}/data/version-2"))).unwrap();
        root.write(&format!("{volume}/data/version-2/snapshot.0"), "");
        let error = start(&root, &[]).unwrap_err();
        assert!(error.contains(&format!("{volume}/data")), "{error}");
    }
}

#[test]
fn data_in_memory_beside_an_unused_volume_is_reported() {
    let root = with_volumes(&["data"]);
    let mounts = fs::read_to_string(root.path("proc/self/mountinfo")).unwrap();
    root.write("proc/self/mountinfo", &format!("{mounts}10 8 0:9 / /fast rw - tmpfs tmpfs rw\n"));
    let fast = root.path("fast").display().to_string();
    let (_, warnings) = start(&root, &[("ZOO_DATA_DIR", &fast)]).unwrap();
    assert!(warnings.concat().contains(&format!("dataDir {fast} is not on")), "{warnings:?}");
}

#[test]
fn a_directory_that_loses_to_another_variable_is_reported() {
    let root = Server::new();
    let [first, second] = ["a", "b"].map(|name| root.path(name).display().to_string());
    let variables = [("ZOOKEEPER_DATA_DIR", &*first), ("ZOO_DATA_DIR", &*second)];
    let (config, warnings) = start(&root, &variables).unwrap();
    assert_eq!(config.data_dir, root.path("b"));
    assert!(warnings.concat().contains("ZOOKEEPER_DATA_DIR has no effect"), "{warnings:?}");
}

#[test]
fn an_empty_whitelist_is_accepted() {
    let variables = [("ZOO_CFG_EXTRA", "4lw.commands.whitelist=")];
    let (config, _) = start(&Server::new(), &variables).unwrap();
    assert!(config.file_text.contains("4lw.commands.whitelist=\n"), "{}", config.file_text);
}

#[test]
fn edits_outlast_starts_and_the_other_lines_follow_the_variables() {
    for file in ["conf/zoo.cfg", "data/conf/zoo.cfg"] {
        let root = Server::new();
        fs::create_dir_all(root.path("conf")).unwrap();
        start(&root, &[("ZOO_TICK_TIME", "1000")]).unwrap();
        let text = fs::read_to_string(root.path(file)).unwrap();
        root.write(file, &format!("{text}maxSessionTimeout=77000\n"));
        for tick in [1000, 1500, 1700] {
            let (config, _) = start(&root, &[("ZOO_TICK_TIME", &tick.to_string())]).unwrap();
            assert_eq!(
                (config.tick_time_ms, config.max_session_timeout_ms),
                (tick, 77000),
                "{file}"
            );
        }
    }
}

#[test]
fn a_property_can_be_given_as_a_key() {
    let variables = [("ZOO_CFG_EXTRA", "jute.maxbuffer=3000000")];
    let (config, warnings) = start(&Server::new(), &variables).unwrap();
    assert_eq!((config.limits.jute_max_buffer_bytes, warnings), (3_000_000, vec![]));
}
