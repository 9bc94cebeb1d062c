//! A real Java server is one of three; this test is the other two.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::mpsc::Receiver;

use proto::{ServerId, Zxid};
use quorum_net::{ElectionEvent, HistorySource, LearnerEvent, LearnerPort, LearnerPortSettings};
use tempfile::TempDir;
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process::{Error, Readiness, ServerProcess};
use zab::leader::Item;
use zab::wire::{FromLeader, FromLearner, HostPort, Notification, PROTOCOL_VERSION};
use zab::{Epoch, ServerState};

use crate::common::*;

/// A Java server that looks for a leader, and its data.
fn start_java(
    id: i64,
    quorum: &BTreeMap<i64, HostPort>,
    election: &BTreeMap<i64, HostPort>,
) -> Result<(ServerProcess, TempDir), Error> {
    let data = tempfile::tempdir().unwrap();
    std::fs::write(data.path().join("myid"), id.to_string()).unwrap();
    let mut options = ServerOptions::new()
        .readiness(Readiness::Running)
        .data_dir(data.path())
        .config("initLimit", 30)
        .config("syncLimit", 30);
    for (id, endpoint) in quorum {
        let line = format!("{endpoint}:{}", election[id].port);
        options = options.config(&format!("server.{id}"), line);
    }
    Ok((options.start(ServerKind::Java)?, data))
}

/// A leader without history.
struct Nothing;

impl HistorySource for Nothing {
    fn entries(
        &self,
        _: zab::leader::LearnerId,
        _: Zxid,
        _: &[Zxid],
        _: &mut dyn FnMut(Zxid, &[u8]) -> io::Result<()>,
    ) -> Result<(), String> {
        Ok(())
    }

    fn tree(&self, _: &zab::history::Snapshot, _: &mut dyn Write) -> Result<(), String> {
        Err("there is none".to_owned())
    }

    fn snapshot(
        &self,
        _: zab::leader::LearnerId,
        _: Zxid,
        _: &mut dyn Write,
    ) -> Result<(), String> {
        Err("there is none".to_owned())
    }
}

#[test]
fn java_votes_with_us_and_follows_us() {
    let _spawning = lock_spawning();
    let [quorum, election] = [(); 2].map(|()| (1..4).map(|id| (id, endpoint())).collect());
    let (_java, _data) = match start_java(2, &quorum, &election) {
        Ok(java) => java,
        Err(missing @ Error::PeerMissing { .. }) => {
            return skip("java_votes_with_us_and_follows_us", &missing);
        }
        Err(error) => panic!("{error}"),
    };
    // Java connects to one server, and requests a callback from the other.
    let (_one, from_java_to_one) = start(1, &election);
    let (three, from_java_to_three) = start(3, &election);
    let (callback, from_learners) = events();
    let settings = LearnerPortSettings::new(vec![quorum[&3].clone()]);
    let leader = LearnerPort::start(settings, Arc::new(Nothing), callback).unwrap();

    let own = java_votes_for(&from_java_to_one, 2);
    assert_eq!((own.state, own.zxid), (ServerState::Looking, Zxid::ZERO));
    assert!(own.config.as_ref().is_some_and(|config| config.as_str().contains("server.3=")));
    java_votes_for(&from_java_to_three, 2);
    // Java ignores Oxkeeper's extensions.
    let proposed = own.config.clone();
    three.notify(ServerId(2), Notification { leader: ServerId(3), proposed, ..own });
    java_votes_for(&from_java_to_one, 3);
    java_votes_for(&from_java_to_three, 3);

    let learner = wait_for(&from_learners, |event| match event {
        LearnerEvent::Connected(learner, _) => Some(learner),
        _ => None,
    });
    let hear = || {
        wait_for(&from_learners, |event| match event {
            LearnerEvent::Packets(_, packets) => Some(packets),
            LearnerEvent::Disconnected(_, why) => panic!("{why}"),
            _ => None,
        })
    };
    let say = |packets: &[FromLeader]| {
        leader.send(learner, packets.iter().cloned().map(Item::Packet).collect());
    };
    let hello = hear();
    assert!(
        matches!(&hello[..], [FromLearner::FollowerInfo { info, .. }]
            if info.server == Some(ServerId(2)) && info.protocol_version == PROTOCOL_VERSION),
        "{hello:?}"
    );
    let epoch = Epoch(1);
    say(&[FromLeader::LeaderInfo { epoch, protocol_version: PROTOCOL_VERSION, extension: None }]);
    let (current_epoch, last_zxid) = (Some(Epoch(0)), Zxid::ZERO);
    assert_eq!(hear(), [FromLearner::AckEpoch { current_epoch, last_zxid }]);
    let zxid = Zxid::ZERO;
    say(&[FromLeader::Diff { zxid }, FromLeader::NewLeader { epoch, config: None }]);
    assert_eq!(hear(), [FromLearner::Ack { zxid: epoch.start() }]);
    say(&[FromLeader::UpToDate]);
    assert_eq!(hear(), [FromLearner::Ack { zxid: epoch.start() }]);
}

/// Waits until Java wants this server to lead.
fn java_votes_for(events: &Receiver<ElectionEvent>, leader: i64) -> Notification {
    wait_for(events, |event| match event {
        ElectionEvent::Notification { from: ServerId(2), notification } => {
            (notification.leader == ServerId(leader)).then_some(notification)
        }
        _ => None,
    })
}
