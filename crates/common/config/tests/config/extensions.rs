//! The settings that Java does not have, and what a mistyped value of each means.

use config::ConsoleMode;

use super::common::{Server, loaded};

#[test]
fn a_mistyped_switch_opens_nothing_and_leaves_protections_on() {
    let keys = ["admin.superUserOnly", "admin.openRoot", "changeFeed", "keepClients", "console"];
    let lines = keys.map(|key| format!("oxkeeper.{key}=yes\n")).concat();
    let config = loaded(Server::new().load(&lines));
    assert!(config.admin.super_user_only);
    assert!(config.admin.is_super_user_only_mistyped);
    assert!(!config.admin.open_root);
    assert!(!config.extensions.change_feed);
    assert!(config.extensions.keep_clients);
    assert_eq!(config.admin.console.mode, ConsoleMode::Off);
    assert!(config.admin.console.warning.unwrap().contains("is \"yes\", but must be"));
}

#[test]
fn the_name_with_the_prefix_comes_first() {
    let config = loaded(Server::new().load_with(&[
        "-Dzookeeper.oxkeeper.watchReplay=false",
        "-Doxkeeper.watchReplay=true",
        "-Doxkeeper.clickhouse=TRUE",
    ]));
    assert!(!config.extensions.watch_replay);
    assert!(config.extensions.clickhouse);
}

#[test]
fn blanks_around_a_number_are_ignored() {
    let config = loaded(Server::new().load_with(&[
        "-Dzookeeper.nio.numSelectorThreads= 4 ",
        "-Doxkeeper.heartbeatTimeoutMs= 900 ",
    ]));
    assert_eq!(config.listeners.io_threads, Some(4));
    assert_eq!(config.extensions.heartbeat_timeout_ms, 900);
}
