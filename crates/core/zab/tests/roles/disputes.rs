//! What a member keeps while its tree differs from another.

use proto::Zxid;
use zab::ServerState::{Following, Leading};
use zab::disk::{DiskCommand, Durable};
use zab::integrity::Integrity;
use zab::member::{Digests, Input, Output};
use zab::wire::{FromLeader, PROTOCOL_VERSION, Status};
use zab::{Epoch, learner};

use super::ensemble_id::Script;

/// A member with `digests` that is about to join server 3.
fn joining(digests: Digests) -> Script {
    let mut script = Script::new(1, Integrity::Intact, None);
    script.feed(0, Input::Digests(digests));
    script.notify(3, Leading, 3, 2, None);
    script.notify(2, Following, 3, 2, None);
    script
}

/// Lets the leader send a snapshot. Returns whether the member sets its files aside for it.
fn sets_files_aside(mut script: Script) -> bool {
    let packet = |packet| Input::Learner(learner::Input::Packet(packet));
    let epoch = Epoch(2);
    let inputs = [
        Input::Learner(learner::Input::Connected),
        packet(FromLeader::LeaderInfo {
            epoch,
            protocol_version: PROTOCOL_VERSION,
            extension: None,
        }),
        Input::Durable(Durable::AcceptedEpoch(epoch)),
        packet(FromLeader::Snap { zxid: Zxid::new(1, 9) }),
        Input::Learner(learner::Input::SnapshotReceived { digest: 0 }),
        packet(FromLeader::NewLeader { epoch, config: None }),
    ];
    let mut outputs = inputs.into_iter().flat_map(|input| script.feed(0, input));
    let origin = outputs.find_map(|output| match output {
        Output::Disk(DiskCommand::InstallSnapshot { origin, .. }) => Some(origin),
        _ => None,
    });
    origin.expect("the snapshot is installed").is_disputed
}

#[test]
fn a_snapshot_sets_the_files_aside_after_a_digest_mismatch() {
    for differs in [false, true] {
        assert_eq!(sets_files_aside(joining(Digests { differs, ..Digests::default() })), differs);
    }
}

#[test]
fn a_snapshot_sets_the_files_aside_after_a_voter_has_had_another_tree() {
    let zxid = Zxid::new(1, 5);
    for (their_digest, differs) in [(1, false), (2, true)] {
        let mut script = joining(Digests { recent: vec![(zxid, 1)], ..Digests::default() });
        let digests = vec![(zxid, their_digest)];
        let status = Status { digests, digest_differs: true, ..Status::default() };
        let outputs = script.notify(2, Following, 3, 2, Some(status));
        let is_mark =
            |it: &Output| matches!(it, Output::Disk(DiskCommand::PersistDispute(Some(_))));
        assert_eq!(outputs.iter().any(is_mark), differs);
        // The dispute ends with that voter's report, although no quorum has decided it.
        script.notify(2, Following, 3, 2, Some(Status::default()));
        assert_eq!(sets_files_aside(script), differs);
    }
}

#[test]
fn a_stored_dispute_lasts_until_a_quorum_has_the_same_tree_at_its_zxid() {
    let (earlier, zxid) = (Zxid::new(1, 4), Zxid::new(1, 5));
    for (agreed, is_decided) in [(earlier, false), (zxid, true)] {
        let recent = vec![(zxid, 1), (earlier, 1)];
        let mut script = joining(Digests { recent, ..Digests::default() });
        script.feed(0, Input::Durable(Durable::Dispute(Some(zxid))));
        let digests = vec![(agreed, 1)];
        let status = Status { digests, integrity: Integrity::Intact, ..Status::default() };
        script.notify(2, Following, 3, 2, Some(status));
        assert_eq!(sets_files_aside(script), !is_decided);
    }
}
