use proto::{ServerId, Zxid};
use zab::disk::{DiskCommand, Durable};
use zab::learner::{Ended, Input, Kind, Learner, Output};
use zab::wire::{CUMULATIVE_ACKS_VERSION, FromLeader, FromLearner, LearnerInfo};
use zab::{Epoch, Limits, PeerMisbehaved};

use super::{info, position, txn};

const LAST: Zxid = Zxid(0x1_0000_0003);

struct Script(Learner);

impl Script {
    /// Server 2 with epochs 1 and a history up to (1,3).
    fn new(kind: Kind) -> Self {
        let own = Some(position(1, 1, LAST));
        let limits = Limits::default();
        Script(Learner::new(0, ServerId(2), kind, limits, 0, Epoch(1), own))
    }

    /// A follower that promised epoch 2 and waits for DIFF, TRUNC or SNAP.
    fn waiting() -> Self {
        Script::waiting_for(0x10000)
    }

    /// The same, with a leader that speaks this version.
    fn waiting_for(protocol_version: i32) -> Self {
        let mut script = Script::new(Kind::Follower);
        script.feed(Input::Connected);
        script.hear(FromLeader::LeaderInfo { epoch: Epoch(2), protocol_version, extension: None });
        script.durable(Durable::AcceptedEpoch(Epoch(2)));
        script
    }

    fn feed(&mut self, input: Input) -> Vec<Output> {
        self.0.handle(0, input);
        std::iter::from_fn(|| self.0.poll_output()).collect()
    }

    fn hear(&mut self, message: FromLeader) -> Vec<Output> {
        self.feed(Input::Packet(message))
    }

    fn durable(&mut self, durable: Durable) -> Vec<Output> {
        self.feed(Input::Durable(durable))
    }
}

fn newleader() -> FromLeader {
    FromLeader::NewLeader { epoch: Epoch(2), config: None }
}

fn say(message: FromLearner) -> Output {
    Output::ToLeader(message)
}

fn ack(zxid: Zxid) -> Output {
    say(FromLearner::Ack { zxid })
}

fn misbehaved(outputs: &[Output]) -> Option<&PeerMisbehaved> {
    match outputs {
        [Output::Ended(Ended::Misbehaved(misbehaved))] => Some(misbehaved),
        _ => None,
    }
}

#[test]
fn a_promise_is_durable_before_it_is_given() {
    let mut script = Script::new(Kind::Follower);
    let got = script.feed(Input::Connected);
    let accepted_epoch = Epoch(1);
    let info = LearnerInfo { protocol_version: CUMULATIVE_ACKS_VERSION, ..info(2) };
    assert_eq!(got, [say(FromLearner::FollowerInfo { accepted_epoch, info })]);
    let got = script.hear(FromLeader::LeaderInfo {
        epoch: Epoch(2),
        protocol_version: 0x10000,
        extension: None,
    });
    assert_eq!(got, [Output::Disk(DiskCommand::PersistAcceptedEpoch(Epoch(2)))]);
    let got = script.durable(Durable::AcceptedEpoch(Epoch(2)));
    let current_epoch = Some(Epoch(1));
    assert_eq!(got, [say(FromLearner::AckEpoch { current_epoch, last_zxid: LAST })]);
}

#[test]
fn an_epoch_promised_before_does_not_count_again() {
    let mut script = Script::new(Kind::Follower);
    script.feed(Input::Connected);
    let got = script.hear(FromLeader::LeaderInfo {
        epoch: Epoch(1),
        protocol_version: 0x10000,
        extension: None,
    });
    assert_eq!(got, [say(FromLearner::AckEpoch { current_epoch: None, last_zxid: LAST })]);
}

#[test]
fn a_lower_epoch_is_refused() {
    let mut script = Script::new(Kind::Follower);
    script.feed(Input::Connected);
    let got = script.hear(FromLeader::LeaderInfo {
        epoch: Epoch(0),
        protocol_version: 0x10000,
        extension: None,
    });
    let (proposed, accepted) = (Epoch(0), Epoch(1));
    assert_eq!(misbehaved(&got), Some(&PeerMisbehaved::EpochTooLow { proposed, accepted }));
}

/// ZOOKEEPER-3911, 4643, 4646, 4785: history, then epoch, then ACK; each from the disk's answer.
#[test]
fn history_then_epoch_then_ack() {
    let mut script = Script::waiting();
    assert_eq!(script.hear(FromLeader::Diff { zxid: Zxid::new(1, 4) }), []);
    let got = script.hear(FromLeader::Proposal(txn(1, 4)));
    assert_eq!(got, [Output::Disk(DiskCommand::Append(txn(1, 4)))]);
    assert_eq!(script.hear(FromLeader::Commit { zxid: Zxid::new(1, 4) }), []);
    assert_eq!(script.hear(newleader()), []);
    let got = script.durable(Durable::Log { upto: Zxid::new(1, 4) });
    assert_eq!(got, [Output::Disk(DiskCommand::PersistCurrentEpoch(Epoch(2)))]);
    let got = script.durable(Durable::CurrentEpoch(Epoch(2)));
    assert_eq!(got, [ack(Zxid::new(2, 0))]);
    // Nothing was applied so far.
    let got = script.hear(FromLeader::UpToDate);
    let want = [
        Output::Established { epoch: Epoch(2) },
        ack(Zxid::new(2, 0)),
        Output::Commit { upto: Zxid::new(1, 4) },
        Output::Serve,
    ];
    assert_eq!(got, want);
}

/// ZOOKEEPER-4685: no ack overtakes that of NEWLEADER. ZOOKEEPER-4394: a commit between
/// NEWLEADER and UPTODATE finds its proposal.
#[test]
fn proposals_during_synchronization_are_acknowledged_behind_newleader() {
    let mut script = Script::waiting();
    script.hear(FromLeader::Diff { zxid: LAST });
    script.hear(FromLeader::Proposal(txn(2, 1)));
    script.hear(newleader());
    script.durable(Durable::Log { upto: Zxid::new(2, 1) });
    let got = script.durable(Durable::CurrentEpoch(Epoch(2)));
    assert_eq!(got, [ack(Zxid::new(2, 0)), ack(Zxid::new(2, 1))]);
    script.hear(FromLeader::Proposal(txn(2, 2)));
    for zxid in [Zxid::new(2, 1), Zxid::new(2, 2)] {
        assert_eq!(script.hear(FromLeader::Commit { zxid }), [Output::Commit { upto: zxid }]);
    }
    // ZOOKEEPER-3023: it serves when it has applied what UPTODATE stands for. A quorum has that on
    // its disks, this one need not.
    let got = script.hear(FromLeader::UpToDate);
    assert_eq!(got[2..], [Output::Serve]);
    assert_eq!(script.durable(Durable::Log { upto: Zxid::new(2, 2) }), [ack(Zxid::new(2, 2))]);
}

#[test]
fn a_truncation_is_durable_before_the_epoch() {
    let mut script = Script::waiting();
    let to = Zxid::new(1, 2);
    assert_eq!(
        script.hear(FromLeader::Trunc { zxid: to }),
        [Output::Disk(DiskCommand::Truncate { to })]
    );
    assert_eq!(script.hear(newleader()), []);
    let got = script.durable(Durable::Truncated { to });
    assert_eq!(got, [Output::Disk(DiskCommand::PersistCurrentEpoch(Epoch(2)))]);
}

/// ZOOKEEPER-3642, 5094: the old history stays in effect until snapshot and tail replace it at
/// once.
#[test]
fn a_snapshot_is_installed_together_with_the_log_after_it() {
    let mut script = Script::waiting();
    let zxid = Zxid::new(1, 9);
    assert_eq!(script.hear(FromLeader::Snap { zxid }), [Output::ReceiveSnapshot { zxid }]);
    // ZOOKEEPER-3104: NEWLEADER cannot come before the snapshot is there.
    assert_eq!(script.feed(Input::SnapshotReceived { digest: 0 }), []);
    script.hear(FromLeader::Proposal(txn(1, 10)));
    let upto = Zxid::new(1, 10);
    assert_eq!(script.durable(Durable::Log { upto }), []);
    assert_eq!(
        script.hear(newleader()),
        [Output::Disk(DiskCommand::InstallSnapshot { zxid, upto, origin: Default::default() })]
    );
    let got = script.durable(Durable::Snapshot { upto });
    assert_eq!(got, [Output::Disk(DiskCommand::PersistCurrentEpoch(Epoch(2)))]);
}

/// A busy Java leader begins to queue before it decides where its snapshot ends.
#[test]
fn what_a_snapshot_holds_may_come_again() {
    let mut script = Script::waiting();
    let zxid = Zxid::new(1, 9);
    script.hear(FromLeader::Snap { zxid });
    script.feed(Input::SnapshotReceived { digest: 0 });
    assert_eq!(script.hear(FromLeader::Proposal(txn(1, 8))), []);
    assert_eq!(script.hear(FromLeader::Commit { zxid: Zxid::new(1, 8) }), []);
    assert_eq!(script.hear(FromLeader::Proposal(txn(1, 9))), []);
    let got = script.hear(FromLeader::Proposal(txn(1, 10)));
    assert_eq!(got, [Output::Disk(DiskCommand::Append(txn(1, 10)))]);
    assert_eq!(script.hear(FromLeader::Commit { zxid }), []);
    assert_eq!(script.hear(FromLeader::Commit { zxid: Zxid::new(1, 10) }), []);
    let upto = Zxid::new(1, 10);
    assert_eq!(
        script.hear(newleader()),
        [Output::Disk(DiskCommand::InstallSnapshot { zxid, upto, origin: Default::default() })]
    );
    // After NEWLEADER nothing can be old.
    let got = script.hear(FromLeader::Proposal(txn(1, 9)));
    assert!(misbehaved(&got).is_some(), "{got:?}");
}

#[test]
fn newleader_inside_of_a_snapshot_is_refused() {
    let mut script = Script::waiting();
    script.hear(FromLeader::Snap { zxid: Zxid::new(1, 9) });
    let got = script.hear(newleader());
    assert!(matches!(misbehaved(&got), Some(PeerMisbehaved::UnexpectedPacket { .. })), "{got:?}");
}

/// ZOOKEEPER-4925: a hole is never logged.
#[test]
fn a_hole_is_refused() {
    let mut script = Script::waiting();
    script.hear(FromLeader::Diff { zxid: LAST });
    let got = script.hear(FromLeader::Proposal(txn(1, 5)));
    let want = PeerMisbehaved::ProposalOutOfOrder { last: LAST, got: Zxid::new(1, 5) };
    assert_eq!(misbehaved(&got), Some(&want));
}

#[test]
fn a_commit_of_something_else_is_refused() {
    let mut script = Script::waiting();
    script.hear(FromLeader::Diff { zxid: LAST });
    script.hear(FromLeader::Proposal(txn(1, 4)));
    let got = script.hear(FromLeader::Commit { zxid: Zxid::new(1, 5) });
    let expected = Some(Zxid::new(1, 4));
    let want = PeerMisbehaved::CommitOutOfOrder { expected, got: Zxid::new(1, 5) };
    assert_eq!(misbehaved(&got), Some(&want));
}

#[test]
fn an_observer_logs_what_it_is_informed_of_and_acknowledges_nothing() {
    let mut script = Script::new(Kind::Observer);
    script.feed(Input::Connected);
    script.hear(FromLeader::LeaderInfo {
        epoch: Epoch(2),
        protocol_version: 0x10000,
        extension: None,
    });
    script.durable(Durable::AcceptedEpoch(Epoch(2)));
    script.hear(FromLeader::Diff { zxid: LAST });
    script.hear(newleader());
    script.durable(Durable::CurrentEpoch(Epoch(2)));
    script.hear(FromLeader::UpToDate);
    let got = script.hear(FromLeader::Inform(txn(2, 1)));
    let upto = Zxid::new(2, 1);
    assert_eq!(got, [Output::Disk(DiskCommand::Append(txn(2, 1))), Output::Commit { upto }]);
    assert_eq!(script.durable(Durable::Log { upto }), []);
    let got = script.hear(FromLeader::Proposal(txn(2, 2)));
    assert!(matches!(misbehaved(&got), Some(PeerMisbehaved::UnexpectedPacket { .. })), "{got:?}");
}

/// A leader that announces it uses cumulative ACKs and COMMITs. With a Java leader, a skipped
/// COMMIT is a loss.
#[test]
fn acks_and_commits_are_cumulative_with_an_oxkeeper_leader() {
    let zxid = |counter| Zxid::new(2, counter);
    for version in [0x10000, CUMULATIVE_ACKS_VERSION] {
        let mut script = Script::waiting_for(version);
        script.hear(FromLeader::Diff { zxid: LAST });
        script.hear(newleader());
        script.durable(Durable::CurrentEpoch(Epoch(2)));
        script.hear(FromLeader::UpToDate);
        (1..=4).for_each(|counter| drop(script.hear(FromLeader::Proposal(txn(2, counter)))));
        let acks = script.durable(Durable::Log { upto: zxid(3) });
        let got = script.hear(FromLeader::Commit { zxid: zxid(2) });
        if version == CUMULATIVE_ACKS_VERSION {
            assert_eq!(acks, [ack(zxid(3))]);
            assert_eq!(got, [Output::Commit { upto: zxid(2) }]);
        } else {
            assert_eq!(acks, [ack(zxid(1)), ack(zxid(2)), ack(zxid(3))]);
            let lost = PeerMisbehaved::CommitOutOfOrder { expected: Some(zxid(1)), got: zxid(2) };
            assert_eq!(misbehaved(&got), Some(&lost));
        }
    }
}

/// An untrusted history is neither reported nor counted.
#[test]
fn a_server_without_history_observes() {
    let limits = Limits::default();
    let learner = Learner::new(0, ServerId(2), Kind::Follower, limits, 0, Epoch::ZERO, None);
    let mut script = Script(learner);
    let got = script.feed(Input::Connected);
    assert!(matches!(got[..], [Output::ToLeader(FromLearner::ObserverInfo { .. })]), "{got:?}");
    script.hear(FromLeader::LeaderInfo {
        epoch: Epoch(2),
        protocol_version: 0x10000,
        extension: None,
    });
    let got = script.durable(Durable::AcceptedEpoch(Epoch(2)));
    assert!(
        matches!(got[..], [Output::ToLeader(FromLearner::AckEpoch { last_zxid: Zxid(-1), .. })]),
        "{got:?}"
    );
    // Part of an earlier repair may be there.
    let got = script.hear(FromLeader::Diff { zxid: LAST });
    assert_eq!(got, [Output::Disk(DiskCommand::Truncate { to: Zxid::ZERO })]);
}

/// ZOOKEEPER-2678, 4766: see the leader's side.
#[test]
fn zk2678_receiving_a_snapshot_does_not_time_out() {
    let mut script = Script::waiting();
    script.hear(FromLeader::Snap { zxid: LAST });
    for now_ms in [19_999, 39_998, 59_997] {
        script.0.handle(now_ms, Input::TransferProgress);
        script.0.handle(now_ms, Input::Timeout);
        assert_eq!(script.0.poll_output(), None);
    }
    assert_eq!(script.0.poll_timeout(), Some(79_997));
}

#[test]
fn silence_ends_it() {
    let mut script = Script::waiting();
    assert_eq!(script.0.poll_timeout(), Some(20_000));
    script.0.handle(19_999, Input::Timeout);
    assert_eq!(script.0.poll_output(), None);
    script.0.handle(20_000, Input::Timeout);
    assert_eq!(script.0.poll_output(), Some(Output::Ended(Ended::Timeout)));
    assert_eq!(script.0.poll_timeout(), None);
}

#[test]
fn nothing_is_applied_to_a_tree_that_is_about_to_be_replaced() {
    let first = Zxid::new(2, 1);
    for (begin, done) in [
        (FromLeader::Snap { zxid: LAST }, Durable::Snapshot { upto: first }),
        (FromLeader::Trunc { zxid: LAST }, Durable::Truncated { to: LAST }),
    ] {
        let mut script = Script::waiting();
        script.hear(begin);
        script.feed(Input::SnapshotReceived { digest: 0 });
        script.hear(FromLeader::Proposal(txn(2, 1)));
        assert_eq!(script.hear(FromLeader::Commit { zxid: first }), []);
        script.hear(newleader());
        script.durable(done);
        script.hear(FromLeader::Proposal(txn(2, 2)));
        let zxid = first.next();
        assert_eq!(script.hear(FromLeader::Commit { zxid }), [Output::Commit { upto: zxid }]);
    }
}

#[test]
fn an_observer_leaves_when_its_disk_is_behind_for_longer_than_sync_limit() {
    let (zxid, sync_ms) = (Zxid::new(2, 1), Limits::default().sync_ms());
    for (is_written, at_ms, leaves) in
        [(false, sync_ms, false), (false, sync_ms + 1, true), (true, sync_ms + 1, false)]
    {
        let mut script = Script::new(Kind::Observer);
        script.feed(Input::Connected);
        script.hear(FromLeader::LeaderInfo {
            epoch: Epoch(2),
            protocol_version: CUMULATIVE_ACKS_VERSION,
            extension: None,
        });
        script.durable(Durable::AcceptedEpoch(Epoch(2)));
        script.hear(FromLeader::Diff { zxid: LAST });
        script.hear(newleader());
        script.durable(Durable::CurrentEpoch(Epoch(2)));
        script.hear(FromLeader::UpToDate);
        script.hear(FromLeader::Inform(txn(2, 1)));
        if is_written {
            script.durable(Durable::Log { upto: zxid });
        }
        script.0.handle(at_ms, Input::Packet(FromLeader::Ping { zxid }));
        let last = std::iter::from_fn(|| script.0.poll_output()).last();
        assert_eq!(last == Some(Output::Ended(Ended::SlowDisk { zxid })), leaves);
    }
}
