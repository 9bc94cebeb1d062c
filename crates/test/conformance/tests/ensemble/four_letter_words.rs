//! Four-letter words and diagnostics of ensemble members, compared with Java's.

use std::collections::BTreeMap;

use proto::OpCode;
use testkit::client::{TIMEOUT, request};
use testkit::ensemble::{Ensemble, EnsembleOptions, MyId};
use testkit::java::ServerKind::{self, Java, Ox};
use testkit::process::four_letter_word;

use super::mixed::{has_java, start_led_by_second};

const EPHEMERAL: i32 = 1;
/// `hash` is empty after so few transactions.
const WORDS: [&str; 13] = [
    "cons", "conf", "dirs", "dump", "envi", "isro", "mntr", "ruok", "srvr", "stat", "wchc", "wchp",
    "wchs",
];
/// Metrics whose value is no accident.
const CERTAIN: [&str; 14] = [
    "ephemerals_count",
    "global_sessions",
    "learners",
    "local_sessions",
    "num_alive_connections",
    "observer_master_id",
    "peer_state",
    "pending_syncs",
    "quorum_size",
    "server_state",
    "synced_followers",
    "synced_observers",
    "watch_count",
    "znode_count",
];

/// Java keeps groups of sessions in which there are none any more, measures one ack in a thousand,
/// and counts the configuration as a write.
const ACCIDENTS: [&str; 4] =
    ["Zookeeper version", "expire at", "ack_latency", "zookeeper_write_per_namespace"];

/// What Java does not have.
const ADDITIONS: &[&str] = &[
    "zk_data_repairs",
    "zk_non_ascii_path_count",
    "zk_data_needs_repair",
    "zk_data_differs",
    "zk_clickhouse_",
    "zk_connections_kept_",
    "zk_connections_not_kept_",
    "zk_tenant_",
    "zk_memory_",
    "zk_data_dir_free_bytes",
    "zk_data_dir_total_bytes",
    "zk_disk_limit_bytes",
    "zk_disk_used_bytes",
    "zk_history_age_seconds",
    "zk_log_dir_free_bytes",
    "zk_log_dir_total_bytes",
    "zk_current_epoch",
    "zk_has_leader",
    "zk_is_leader",
    "zk_is_starved",
    "zk_gave_way_count",
    "zk_stalled_leaders_count",
    "zk_last_zxid",
    "zk_leader_id",
    "zk_linearizable_reads",
    "zk_read_barrier",
    "zk_server_id",
    "zk_settings_checksum",
    "server_role",
    "follower_lag",
    "zk_watch_replays",
    "zk_op_count_",
    "zk_ttl_node_",
    "zk_log_lines_dropped",
    "zk_audit_records_dropped",
];

/// The lines of an answer, without what differs from one second or port to the next.
fn shape(word: &str, answer: &str) -> Vec<String> {
    let line = |line: &str| match word {
        "conf" | "envi" => without_numbers(line.split('=').next().unwrap_or_default()),
        "mntr" => {
            let (key, value) = line.split_once('\t').unwrap_or_default();
            let is_certain = CERTAIN.contains(&key.trim_start_matches("zk_"));
            if is_certain { format!("{key} {value}") } else { key.to_owned() }
        }
        _ => without_numbers(line),
    };
    let is_accident =
        |line: &&str| ACCIDENTS.iter().chain(ADDITIONS).any(|text| line.contains(text));
    let mut lines: Vec<String> = answer.lines().filter(|one| !is_accident(one)).map(line).collect();
    lines.sort();
    lines
}

/// Every number becomes `#`, hexadecimal ones too.
fn without_numbers(line: &str) -> String {
    let mut shape = String::new();
    let mut rest = line;
    while let Some(next) = rest.chars().next() {
        let hex = rest.strip_prefix("0x");
        let is_digit = |c: char| c.is_ascii_digit() || hex.is_some() && c.is_ascii_hexdigit();
        if next.is_ascii_digit() {
            shape.push('#');
            rest = hex.unwrap_or(rest).trim_start_matches(is_digit);
        } else {
            shape.push(next);
            rest = &rest[next.len_utf8()..];
        }
    }
    shape
}

/// The answers of a follower, the leader and an observer that did the same.
fn answers(kind: ServerKind) -> BTreeMap<(MyId, &'static str), Vec<String>> {
    let options = EnsembleOptions::voters([kind; 2]).observers([kind]);
    let mut ensemble = start_led_by_second(&options);
    let mut clients = Vec::new();
    for id in ensemble.ids() {
        let mut client = ensemble.client(id).unwrap();
        client.create(&format!("/mine{id}"), b"", EPHEMERAL).unwrap();
        client.get_data("/", true).unwrap();
        client.ask(OpCode::GetChildren, &request::path_watch(Some("/"), false)).unwrap();
        clients.push(client);
    }
    ensemble.wait_until_equal().unwrap();
    // A member counts what it logs, which may be later than it answers.
    let last = ensemble.ids().into_iter().next_back().unwrap();
    let counted = format!("zk_cnt_mine{last}_write_per_namespace");
    let has_counted = |ensemble: &Ensemble, id| {
        four_letter_word(ensemble.addr(id), "mntr", TIMEOUT).unwrap().contains(&counted)
    };
    ensemble
        .wait_until("all have counted the writes", |ensemble| {
            ensemble.ids().into_iter().all(|id| has_counted(ensemble, id))
        })
        .unwrap();
    let ask = |id, word| {
        let answer = four_letter_word(ensemble.addr(id), word, TIMEOUT).unwrap();
        ((id, word), shape(word, &answer))
    };
    ensemble.ids().into_iter().flat_map(|id| WORDS.map(|word| ask(id, word))).collect()
}

#[test]
fn members_answer_four_letter_words_like_java() {
    if !has_java("members_answer_four_letter_words_like_java") {
        return;
    }
    let (ours, theirs) = (answers(Ox), answers(Java));
    for (question, theirs) in &theirs {
        let ours = &ours[question];
        let missing: Vec<_> = theirs.iter().filter(|line| !ours.contains(line)).collect();
        let surplus: Vec<_> = ours.iter().filter(|line| !theirs.contains(line)).collect();
        assert!(
            missing.is_empty() && surplus.is_empty(),
            "{question:?}: missing {missing:#?}, surplus {surplus:#?}"
        );
    }
}

#[test]
fn a_lost_leader_logs_its_last_packets_and_observers_back_off() {
    let options = EnsembleOptions::voters([Ox; 2])
        .observers([Ox])
        .property("zookeeper.messageTracker.Enabled", true)
        .property("zookeeper.messageTracker.BufferSize", 3)
        .property("zookeeper.observer.election.DelayMs", 50);
    let mut ensemble = start_led_by_second(&options);
    ensemble.kill(1);
    ensemble.wait_until("nobody leads", |ensemble| ensemble.leader().is_none()).unwrap();
    ensemble.start(1).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    let leader = ensemble.output(2);
    assert!(leader.contains("Last packets to learner 1: "), "{leader}");
    assert!(leader.contains("Last packets from learner 1: "), "{leader}");
    let observer = ensemble.output(3);
    assert!(observer.contains("Last packets from the leader: "), "{observer}");
    assert!(observer.contains(" ms before looking for a leader"), "{observer}");
    assert!(!leader.contains(" ms before looking for a leader"), "only observers rest: {leader}");
}
